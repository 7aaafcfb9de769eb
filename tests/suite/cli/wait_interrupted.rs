//! Signals during `wait`: one document, and the process dies by that signal at once. Includes PID 1 of a
//! container, and hooks that hang.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::cli::signals::{AT_ONCE, send, with_default_signals};
use crate::harness::schema;
use crate::simulator::rehearsed::HeldRehearsal;

const RUNS: usize = 100;
/// Number of parallel runs.
const ABREAST: usize = 4;

struct RunningWait {
    process: Child,
    stderr: BufReader<std::process::ChildStderr>,
}

impl RunningWait {
    fn with(held: &HeldRehearsal, flags: &[&str], runner: &[&str]) -> Self {
        let words = ["wait", "brokers-migrated", "--interval", "50ms", "-o", "json"];
        let mut process = with_default_signals()
            .args(runner)
            .arg(env!("CARGO_BIN_EXE_kraft-check"))
            .args(words)
            .args(flags)
            .current_dir(held.host.path("work"))
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("it starts");
        let stderr = BufReader::new(process.stderr.take().expect("standard error"));
        Self { process, stderr }
    }

    /// Signal handlers are installed before the first line is written.
    fn has_begun(&mut self) -> bool {
        let mut line = String::new();
        self.stderr.read_line(&mut line).expect("a line");
        line.contains("waiting for up to 15m")
    }

    /// Sends a signal to process `id`. Returns the exit status, the document and the duration.
    fn stop(mut self, signal: &str, id: u32) -> (std::process::ExitStatus, Value, Duration) {
        let then = Instant::now();
        send(signal, id);
        let mut text = String::new();
        self.process
            .stdout
            .take()
            .expect("its output")
            .read_to_string(&mut text)
            .expect("text");
        let status = self.process.wait().expect("an end");
        let took = then.elapsed();
        let document: Value = serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}"));
        schema::holds(&document);
        (status, document, took)
    }
}

#[test]
fn signal_ends_a_wait_at_once_with_one_document() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 3");
    let run = |number: usize| {
        let mut begun = RunningWait::with(&held, &[], &[]);
        assert!(begun.has_begun());
        sleep(Duration::from_micros(fastrand::u64(
            0..if number.is_multiple_of(2) { 5_000 } else { 300_000 },
        )));
        let (signal, code) = [("-INT", 130), ("-TERM", 143), ("-HUP", 129)][number % 3];
        let id = begun.process.id();
        let (status, document, took) = begun.stop(signal, id);
        assert_eq!(status.signal(), Some(code - 128));
        assert_eq!(
            (&document["exit_code"], &document["retryable"]),
            (&code.into(), &false.into())
        );
        let has_looked = document["kind"] == "report";
        if has_looked {
            assert_eq!(
                (&document["verdict"], &document["wait"]["ended_by"]),
                (&"not_yet".into(), &"interrupted".into())
            );
        } else {
            assert_eq!(document["kind"], "error");
        }
        (took, has_looked)
    };
    let mut ended: Vec<(Duration, bool)> = std::thread::scope(|scope| {
        let some = |first: usize| (first..RUNS).step_by(ABREAST).map(run).collect::<Vec<_>>();
        let all: Vec<_> = (0..ABREAST).map(|first| scope.spawn(move || some(first))).collect();
        all.into_iter()
            .flat_map(|some| some.join().expect("no failed run"))
            .collect()
    });
    ended.sort();
    let at = |percent: usize| ended[(RUNS - 1) * percent / 100].0;
    let before = ended.iter().filter(|it| !it.1).count();
    println!(
        "{RUNS} runs, {before} before the first look was over: min {:?}, median {:?}, p99 {:?}, max {:?}",
        at(0),
        at(50),
        at(99),
        at(100)
    );
    assert_eq!(ended.len(), RUNS);
    assert!(at(100) < AT_ONCE, "{:?}", at(100));
}

#[test]
fn signal_kills_a_hanging_hook_and_its_children() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 3");
    let file = held.host.path("child");
    let hook = format!("sh -c 'sleep 1000 & echo $! > {}; wait'", file.display());
    let mut begun = RunningWait::with(&held, &["--slow-after", "1ms", "--on-slow", &hook], &[]);
    assert!(begun.has_begun());
    let child = loop {
        match fs::read_to_string(&file) {
            Ok(text) if text.ends_with('\n') => break text.trim().to_owned(),
            _ => sleep(Duration::from_millis(5)),
        }
    };
    let lives = || fs::read_to_string(format!("/proc/{child}/stat")).is_ok_and(|stat| !stat.contains(") Z "));
    assert!(lives());
    let id = begun.process.id();
    let (status, document, took) = begun.stop("-TERM", id);
    assert_eq!((status.signal(), &document["exit_code"]), (Some(15), &143.into()));
    assert!(took < AT_ONCE, "{took:?}");
    let ended = Instant::now();
    while lives() {
        assert!(
            ended.elapsed() < AT_ONCE,
            "a child process of the hook is still running"
        );
        sleep(Duration::from_millis(5));
    }
}

/// `nohup` starts programs with SIGHUP ignored.
#[test]
fn inherited_ignored_signals_stay_ignored() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 3");
    let mut begun = RunningWait::with(&held, &[], &["env", "--ignore-signal=HUP"]);
    assert!(begun.has_begun());
    let id = begun.process.id();
    send("-HUP", id);
    sleep(Duration::from_millis(200));
    assert!(
        begun.process.try_wait().expect("the process status").is_none(),
        "the wait continues"
    );
    assert_eq!(begun.stop("-TERM", id).0.signal(), Some(15));
}

#[test]
#[ignore = "needs a PID namespace: sh tests/run.sh runs it"]
fn wait_as_pid_1_exits_on_signals() {
    // The kernel doesn't apply the default action of signals to PID 1, so the tool has to exit explicitly.
    let runner = ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc"];
    let held = HeldRehearsal::at("metadata-copied", "--brokers 3");
    for (signal, code) in [("-TERM", 143), ("-INT", 130)] {
        let mut begun = RunningWait::with(&held, &[], &runner);
        assert!(begun.has_begun());
        let children = format!("/proc/{0}/task/{0}/children", begun.process.id());
        let id = fs::read_to_string(children)
            .expect("the list of child processes")
            .trim()
            .parse()
            .expect("one child");
        let (status, document, took) = begun.stop(signal, id);
        assert_eq!((status.code(), &document["exit_code"]), (Some(code), &code.into()));
        assert!(took < AT_ONCE, "{took:?}");
    }
}
