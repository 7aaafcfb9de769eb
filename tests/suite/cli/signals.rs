//! SIGINT and SIGTERM during a probe: one document, and the process dies by that signal at once.

use std::fs::File;
use std::io::Read;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;
use support::ports::blocking_listener;

use crate::harness::host::Host;
use crate::harness::schema;

/// Much longer than needed, because the machine can be busy.
pub(crate) const AT_ONCE: Duration = Duration::from_secs(5);

/// Uses the shell's `kill`, because minimal systems don't have the program.
pub(crate) fn send(signal: &str, process: u32) {
    let sent = Command::new("sh")
        .args(["-c", &format!("kill {signal} {process}")])
        .status()
        .expect("sh starts");
    assert!(sent.success(), "kill {signal} {process}");
}

/// Starts the program in its arguments. Tests that run in the background or under `nohup` would pass on ignored
/// signals.
pub(crate) fn with_default_signals() -> Command {
    let mut env = Command::new("env");
    env.arg("--default-signal");
    env
}

/// Sends the signal once the binary has connected to a node that never responds.
fn interrupted(signal: &str, format: &[&str]) -> (Option<i32>, String) {
    let silent = blocking_listener();
    let address = silent.local_addr().expect("an address").to_string();
    let child = with_default_signals()
        .arg(env!("CARGO_BIN_EXE_kraft-check"))
        .args(["stage", "finalized", "-b", &address])
        .args(format)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    let connection = silent.accept().expect("a connection");
    let then = Instant::now();
    send(signal, child.id());
    let output = child.wait_with_output().expect("an end");
    assert!(then.elapsed() < AT_ONCE, "{signal}: {:?}", then.elapsed());
    drop(connection);
    // An error in human format is on standard error.
    (
        output.status.signal(),
        String::from_utf8([output.stdout, output.stderr].concat()).expect("text"),
    )
}

#[test]
fn interrupted_probe_reports_an_error_and_dies_by_the_signal() {
    for (name, number, id) in [("-INT", 2, "interrupted"), ("-TERM", 15, "terminated")] {
        let (signal, text) = interrupted(name, &["-o", "json"]);
        assert_eq!(signal, Some(number));
        let document: Value = serde_json::from_str(&text).expect("one document");
        schema::holds(&document);
        assert_eq!(document["exit_code"], 128 + number);
        assert_eq!(document["error"]["id"], id);
        assert_eq!(document["command"], serde_json::json!(["stage", "finalized"]));
        let (signal, text) = interrupted(name, &[]);
        assert_eq!(
            (signal, text),
            (Some(number), format!("kraft-check: {id} before the first result\n"))
        );
        let (signal, text) = interrupted(name, &["-o", "nagios"]);
        let line = format!("KRAFT UNKNOWN - {id}: {id} before the first result\n");
        assert_eq!((signal, text), (Some(number), line));
    }
}

#[test]
fn sigterm_ends_a_blocked_write() {
    // The report exceeds the pipe buffer. The signal handlers were installed during the probe.
    let mut child = with_default_signals()
        .arg(env!("CARGO_BIN_EXE_kraft-check"))
        .args([
            "stage",
            "brokers-migrated",
            "-b",
            "127.0.0.1:1",
            "--expect-brokers",
            "1-2000",
            "-o",
            "json",
        ])
        .stdout(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    let mut first = [0];
    child
        .stdout
        .as_mut()
        .expect("a pipe")
        .read_exact(&mut first)
        .expect("a beginning");
    send("-TERM", child.id());
    assert_eq!(child.wait().expect("an end").signal(), Some(15));
}

#[test]
fn sigterm_ends_a_probe_that_never_returns_to_the_event_loop() {
    let host = Host::new();
    let pipe = host.path("work/pipe");
    assert!(
        Command::new("mkfifo")
            .arg(&pipe)
            .status()
            .expect("mkfifo starts")
            .success()
    );
    host.write(
        "work/next",
        "config.providers=file\nlog.dirs=${file:pipe:key}\n\
         config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n",
    );
    let mut child = with_default_signals()
        .arg(env!("CARGO_BIN_EXE_kraft-check"))
        .args("gate restart 1 -b 127.0.0.1:1 --server-properties next".split(' '))
        .current_dir(host.path("work"))
        .spawn()
        .expect("the binary starts");
    // This returns once the probe has opened the pipe. The probe then blocks, because nothing is written.
    let _writer = File::create(pipe).expect("an open pipe");
    send("-TERM", child.id());
    assert_eq!(child.wait().expect("an end").signal(), Some(15));
}
