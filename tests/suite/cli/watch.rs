//! `status --watch` prints a line whenever the report changes.

use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};

use support::ports::blocking_listener;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::cli::signals;
use crate::harness::binary::run;
use crate::simulator::rehearsed::HeldRehearsal;

#[test]
fn watch_prints_each_change_once_and_ends_quietly() {
    let mut held = HeldRehearsal::at("broker-1-on-kraft", "--brokers 3");
    let file = held.host.path("status.json");
    let mut watch = Command::new(env!("CARGO_BIN_EXE_kraft-check"));
    watch
        .current_dir(held.host.path("work"))
        .env_clear()
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    watch.args([
        "status",
        "--watch",
        "--request-timeout",
        "20s",
        "-o",
        &format!("json={}", file.display()),
    ]);
    let mut watch = watch.spawn().expect("the binary starts");
    let mut lines = BufReader::new(watch.stdout.take().expect("a pipe"))
        .lines()
        .map(|line| line.expect("text"));
    assert!(
        lines
            .next()
            .is_some_and(|line| line.contains(" UTC  ") && line.ends_with("1 of 3 brokers run KRaft."))
    );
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
    watch
        .stderr
        .take()
        .expect("a pipe")
        .read_to_string(&mut errors)
        .expect("text");
    assert_eq!(
        (watch.wait().expect("an end").signal(), errors.as_str()),
        (Some(15), "")
    );
}

#[tokio::test]
async fn watch_asks_the_other_brokers_once_its_address_fails() {
    let held = HeldRehearsal::at("broker-1-on-kraft", "--brokers 3");
    let broker = held.ask("health 1")["nodes"][0]["endpoint"]
        .as_str()
        .expect("an address")
        .to_owned();
    let listener = blocking_listener();
    listener.set_nonblocking(true).expect("a socket");
    let address = listener.local_addr().expect("an address").to_string();
    let tunnel = tokio::spawn(async move {
        let listener = TcpListener::from_std(listener).expect("a socket");
        let mut connections = JoinSet::new();
        while let Ok((mut client, _)) = listener.accept().await {
            let mut server = TcpStream::connect(&broker).await.expect("a broker");
            connections.spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
        }
    });
    let mut watch = Command::new(env!("CARGO_BIN_EXE_kraft-check"));
    watch.env_clear().stdout(Stdio::piped());
    watch.args([
        "status",
        "--watch",
        "--request-timeout=20s",
        "-b",
        &format!("1@{address}"),
    ]);
    let second_line = tokio::task::spawn_blocking(move || {
        let mut watch = watch.spawn().expect("the binary starts");
        let lines = BufReader::new(watch.stdout.take().expect("a pipe")).lines();
        let line = lines.inspect(|_| tunnel.abort()).nth(1);
        watch.kill().and_then(|()| watch.wait()).expect("an end");
        line.expect("a change").expect("text")
    });
    let line = second_line.await.expect("no panic");
    assert!(
        line.contains(&format!("Broker 1 ({address})")) && line.contains("all 3 brokers"),
        "{line}"
    );
}

#[test]
fn watch_ends_at_a_wrong_setting() {
    for args in ["status --watch", "status --watch --from recording.json"] {
        assert_eq!(run(args).code, 64, "{args}");
    }
}
