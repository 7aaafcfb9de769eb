//! Reads the metrics with `promtool` and a real `node_exporter`, and tests the alerts in `docs/recipes/prometheus.yml`.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{fs, thread};

use support::ports::blocking_listener;
use support::programs::prometheus;
use support::project;

use crate::recorded::{BLOCKED, COMPLETE, Recorded, UNKNOWN, recording};

const RULES: &str = "docs/recipes/prometheus.yml";
const PATIENCE: Duration = Duration::from_secs(20);

#[test]
fn the_alerts_fire() {
    let site = Recorded::absent();
    let tests = fs::read_to_string(project("tests/consumers/prometheus-rules.yml")).expect("the tests of the rules");
    let tests = tests.replace("RECIPE", &project(RULES).display().to_string());
    fs::write(site.file("tests.yml"), tests).expect("a written file");
    let mut promtool = Command::new(prometheus("promtool"));
    promtool.args(["test", "rules"]).arg(site.file("tests.yml"));
    let ran = site.run(promtool);
    assert_eq!(ran.code, 0, "{ran:?}");
}

#[test]
fn promtool_accepts_the_metrics() {
    for name in [COMPLETE, BLOCKED, UNKNOWN] {
        let mut promtool = Command::new(prometheus("promtool"));
        promtool
            .args(["check", "metrics"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut promtool = promtool.spawn().expect("promtool starts");
        promtool
            .stdin
            .take()
            .expect("a pipe")
            .write_all(metrics(name).as_bytes())
            .expect("promtool reads");
        let output = promtool.wait_with_output().expect("promtool ends");
        assert!(
            output.status.success() && output.stdout.is_empty() && output.stderr.is_empty(),
            "{output:?}"
        );
    }
}

fn metrics(name: &str) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kraft-check"));
    command
        .args(["status", "-o", "prometheus", "--from"])
        .arg(recording(name));
    Recorded::absent().run(command).stdout
}

#[test]
fn node_exporter_collects_the_file() {
    let site = Recorded::absent();
    let file = site.file("kraft-check.prom").display().to_string();
    let status = |flags: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kraft-check"));
        command
            .args(["status", "-q", "-o", &format!("prometheus={file}")])
            .args(flags);
        site.run(command)
    };
    let ran = status(&["--from", &recording(UNKNOWN).display().to_string()]);
    assert_eq!((ran.code, ran.stdout.as_str()), (1, ""), "{ran:?}");
    let written = fs::read_to_string(&file).expect("the metrics");
    // After an error the old metrics stay, so that the alert for stale metrics fires.
    assert_eq!(status(&["--from", "/no/such/recording"]).code, 78);
    assert_eq!(fs::read_to_string(&file).expect("the metrics"), written);

    let port = blocking_listener().local_addr().expect("an address").port();
    let address = format!("127.0.0.1:{port}");
    let mut exporter = Command::new("setpriv")
        .args(["--pdeathsig", "KILL"])
        .arg(prometheus("prometheus-node-exporter"))
        .args(["--collector.disable-defaults", "--collector.textfile"])
        .arg(format!("--collector.textfile.directory={}", site.file("").display()))
        .arg(format!("--web.listen-address={address}"))
        .stderr(Stdio::null())
        .spawn()
        .expect("setpriv starts");
    let deadline = Instant::now() + PATIENCE;
    let collected = loop {
        match get(&address) {
            Ok(collected) => break collected,
            Err(error) => assert!(Instant::now() < deadline, "node_exporter doesn't respond: {error}"),
        }
        thread::sleep(Duration::from_millis(50));
    };
    let _ = exporter.kill();
    let _ = exporter.wait();
    assert!(collected.contains("node_textfile_scrape_error 0"), "{collected}");
    for sample in written
        .lines()
        .filter(|line| !line.starts_with('#') && !line.contains("timestamp"))
    {
        assert!(collected.contains(sample), "{sample} is missing in:\n{collected}");
    }
}

fn get(address: &str) -> std::io::Result<String> {
    let mut stream = TcpStream::connect(address)?;
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n")?;
    let mut text = String::new();
    stream.read_to_string(&mut text)?;
    Ok(text)
}
