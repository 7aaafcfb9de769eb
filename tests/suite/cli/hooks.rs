//! Hooks that succeed, fail, hang or don't exist.
//! The binary runs them on a simulated cluster, and some tests call them directly.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use kraft_check::commands::hooks::{Hooks, LIMIT};
use kraft_check::questions::wait::event::{HookResult, Trigger};
use serde_json::Value;
use tokio::time::Instant;

use crate::harness::host::Host;
use crate::harness::schema;
use crate::simulator::rehearsed::HeldRehearsal;

/// Each flag is one element, so hooks can contain spaces.
pub(crate) fn waiting(held: &HeldRehearsal, stage: &str, flags: &[&str]) -> Child {
    Command::new(env!("CARGO_BIN_EXE_kraft-check"))
        .current_dir(held.host.path("work"))
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap_or_default())
        .args(["wait", stage, "--interval", "200ms"])
        .args(flags)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary starts")
}

/// Returns the exit code, the JSON documents on standard output, and standard error.
fn wait_for_exit(child: Child) -> (i32, Vec<Value>, String) {
    let output = child.wait_with_output().expect("the binary exits");
    let stdout = String::from_utf8(output.stdout).expect("text");
    let lines = stdout
        .lines()
        .map(|line| serde_json::from_str(line).expect("one JSON document per line"));
    let lines = lines.inspect(schema::holds).collect();
    (
        output.status.code().expect("a code"),
        lines,
        String::from_utf8(output.stderr).expect("text"),
    )
}

fn named<'a>(events: &'a [Value], name: &str) -> Vec<&'a Value> {
    events.iter().filter(|event| event["event"] == name).collect()
}

fn read_event(file: &Path) -> Value {
    let document = serde_json::from_slice(&fs::read(file).expect("the event")).expect("JSON");
    schema::holds(&document);
    document
}

#[test]
fn hook_receives_its_event_and_its_output_goes_to_stderr() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    let file = held.host.path("complete.json");
    let hook = format!("sh -c 'cat > \"$1\"; echo told; exit 3' hook '{}'", file.display());
    let (code, lines, stderr) = wait_for_exit(waiting(
        &held,
        "brokers-in-migration",
        &["--on-complete", &hook, "-o", "jsonl"],
    ));
    assert_eq!(code, 0, "a failed hook doesn't change the exit code: {stderr}");
    assert!(
        stderr.contains("told\n") && stderr.contains(" --on-complete: exit code 3\n"),
        "{stderr}"
    );
    let told = read_event(&file);
    assert_eq!(
        named(&lines, "sample").last(),
        Some(&&told),
        "the same event as on standard output"
    );
    assert_eq!(
        (&told["ended_by"], &told["verdict"]),
        (&"complete".into(), &"complete".into())
    );
    let hook = &named(&lines, "hook")[0]["hook"];
    assert_eq!(
        (&hook["name"], &hook["outcome"], &hook["exit_code"]),
        (&"on-complete".into(), &"ended".into(), &3.into())
    );
    assert_eq!(lines.last().expect("a report")["kind"], "report");
}

#[test]
fn on_change_and_on_slow_run_for_their_own_events() {
    let mut held = HeldRehearsal::at("broker-1-on-kraft", "--brokers 2");
    let change = held.host.path("change.json");
    let slow = held.host.path("slow.json");
    let [on_change, on_slow] = [&change, &slow].map(|file| format!("tee '{}'", file.display()));
    let flags = [
        "--on-change",
        &on_change,
        "--on-slow",
        &on_slow,
        "--slow-after",
        "300ms",
        "-o",
        "jsonl",
    ];
    let child = waiting(&held, "brokers-migrated", &flags);
    let began = std::time::Instant::now();
    while !slow.exists() {
        assert!(began.elapsed() < Duration::from_mins(2), "no hook has run");
        std::thread::sleep(Duration::from_millis(20));
    }
    held.go_on_to("broker-2-on-kraft");
    let (code, lines, _) = wait_for_exit(child);
    assert_eq!(code, 0);
    assert_eq!(
        (&read_event(&slow)["event"], &read_event(&slow)["verdict"]),
        (&"slow".into(), &"not_yet".into())
    );
    let change = read_event(&change);
    assert_eq!((&change["event"], &change["changed"]), (&"sample".into(), &true.into()));
    assert_eq!(change["verdict"], "complete");
    assert_eq!(named(&lines, "slow").len(), 1, "reported once");
}

#[test]
fn on_blocked_runs_if_the_wait_ends_as_blocked() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2 --fault 2=flag-off");
    let file = held.host.path("blocked.json");
    let hook = format!("tee '{}'", file.display());
    let (code, ..) = wait_for_exit(waiting(
        &held,
        "brokers-migrated",
        &["--on-blocked", &hook, "-o", "json"],
    ));
    assert_eq!((code, &read_event(&file)["ended_by"]), (2, &"blocked".into()));
}

#[test]
fn missing_hook_program_does_not_change_the_exit_code() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    let flags = ["--on-complete", "no-such-program at all", "-o", "jsonl"];
    let (code, lines, stderr) = wait_for_exit(waiting(&held, "brokers-in-migration", &flags));
    let hook = &named(&lines, "hook")[0]["hook"];
    assert_eq!((code, &hook["outcome"]), (0, &"not_started".into()));
    assert!(
        hook["message"].as_str().is_some_and(|why| why.contains("No such file")),
        "{hook}"
    );
    assert!(stderr.contains(" --on-complete: not started: No such file"), "{stderr}");
}

/// Calls a hook once. Returns its result and its duration on the runtime's clock.
fn run_hook(words: &[&str], paused: bool) -> (Option<(Trigger, HookResult)>, Duration) {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .start_paused(paused)
        .build();
    runtime.expect("an event loop").block_on(async {
        let mut hooks = Hooks::new(
            &[(Trigger::Slow, words.iter().map(ToString::to_string).collect())],
            &BTreeSet::new(),
        );
        let began = Instant::now();
        hooks.call(|trigger| trigger == Trigger::Slow, "{}\n");
        hooks.close();
        let came_to = hooks.next().await;
        assert_eq!(hooks.next().await, None, "called once, run once");
        (came_to, began.elapsed())
    })
}

#[test]
fn slow_hook_is_stopped_at_the_time_limit() {
    // The paused clock only advances while the runtime is idle, so it jumps to the time limit.
    let (came_to, took) = run_hook(&["sleep", "1000"], true);
    assert_eq!(came_to, Some((Trigger::Slow, HookResult::TimedOut)));
    assert!(took >= LIMIT && took < LIMIT + Duration::from_secs(1), "{took:?}");
}

#[test]
fn hook_result_reports_exit_code_kill_or_failed_start() {
    let of = |words: &[&str]| run_hook(words, false).0.map(|(_, came_to)| came_to);
    assert_eq!(of(&["true"]), Some(HookResult::Code(0)), "a hook may ignore its input");
    assert_eq!(of(&["sh", "-c", "exit 77"]), Some(HookResult::Code(77)));
    assert_eq!(of(&["sh", "-c", "kill -9 $$"]), Some(HookResult::Killed));
    assert!(matches!(of(&["/etc/passwd"]), Some(HookResult::NotStarted(_))));
}

#[test]
fn busy_hook_receives_only_the_newest_event() {
    let host = Host::new();
    let file = host.path("told");
    let go = host.path("go");
    let script = format!(
        "cat >> '{}'; until test -e '{}'; do sleep 0.05; done",
        file.display(),
        go.display()
    );
    let words = ["sh", "-c", &script].map(ToOwned::to_owned).to_vec();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("an event loop");
    runtime.block_on(async {
        let mut hooks = Hooks::new(&[(Trigger::Change, words)], &BTreeSet::new());
        let call = |number| hooks.call(|trigger| trigger == Trigger::Change, &format!("{number}\n"));
        call(1);
        while fs::read_to_string(&file).unwrap_or_default() != "1\n" {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        (2..=5).for_each(call);
        fs::write(go, "").expect("a file");
        hooks.close();
        while hooks.next().await.is_some() {}
    });
    assert_eq!(fs::read_to_string(file).expect("the events"), "1\n5\n");
}
