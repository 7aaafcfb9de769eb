//! `status --watch` prints a line whenever the report changes.

use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};

use crate::cli::signals;
use crate::harness::binary::run;
use crate::simulator::rehearsed::HeldRehearsal;

#[test]
fn watch_prints_each_change_once_and_ends_quietly() {
    let mut held = HeldRehearsal::at("broker-1-on-kraft", "--brokers 3");
    let file = held.host.path("status.json");
    let mut watch = Command::new(env!("CARGO_BIN_EXE_kraft-check"));
    watch.current_dir(held.host.path("work")).env_clear().stdout(Stdio::piped()).stderr(Stdio::piped());
    watch.args(["status", "--watch", "--request-timeout", "20s", "-o", &format!("json={}", file.display())]);
    let mut watch = watch.spawn().expect("the binary starts");
    let mut lines = BufReader::new(watch.stdout.take().expect("a pipe")).lines().map(|line| line.expect("text"));
    assert!(lines.next().is_some_and(|line| line.contains(" UTC  ") && line.ends_with("1 of 3 brokers run KRaft.")));
    // The file gets every report, also an unchanged one.
    std::fs::remove_file(&file).expect("the file of the first report");
    while !file.exists() {
        assert!(watch.try_wait().expect("a child").is_none());
        std::thread::sleep(std::time::Duration::from_millis(50));
    }
    held.go_on_to("broker-2-on-kraft");
    let next = lines.next().expect("another report");
    assert!(next.ends_with("2 of 3 brokers run KRaft."), "{next}");
    signals::send("-TERM", watch.id());
    let mut errors = String::new();
    watch.stderr.take().expect("a pipe").read_to_string(&mut errors).expect("text");
    assert_eq!((watch.wait().expect("an end").signal(), errors.as_str()), (Some(15), ""));
}

#[test]
fn watch_ends_at_a_wrong_setting() {
    for args in ["status --watch", "status --watch --from recording.json"] {
        assert_eq!(run(args).code, 64, "{args}");
    }
}
