//! People name the release that they have downloaded, with its patch number.

use std::fs;
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use support::project;

use crate::KAFKA;
use crate::harness::bench::{Bench, Login};
use crate::harness::binary;
use crate::harness::distribution::Distribution;

const TO: &str = "4.0.2";
/// Leaves the restart to the test, and returns when the test has deleted the file.
const RESTART: &str = r#"echo "${NODE#*/}" >part && mv part due && while [ -e due ]; do sleep 1; done"#;

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn loop_succeeds_after_an_upgrade_to_a_patch_release() {
    let mut bench = Bench::on_kraft(KAFKA, Login::None);
    let mut roll = Command::new("timeout")
        .arg("8m")
        .arg(project("scripts/roll.sh"))
        .args([&format!("upgrade {TO}"), RESTART, "--accept=old-clients"])
        .arg(format!("-b={},{}", bench.lab.broker(1), bench.lab.broker(2)))
        .env("PATH", format!("{}:/usr/bin:/bin", binary::folder().display()))
        .env("ROLL_WATCH", "0")
        .current_dir(bench.lab.folder())
        .spawn()
        .expect("the script starts");
    let due = bench.lab.folder().join("due");
    let mut restarts = 0;
    let status = loop {
        if let Some(status) = roll.try_wait().expect("a child") {
            break status;
        }
        if let Ok(id) = fs::read_to_string(&due) {
            let id = id.trim().parse().expect("an id");
            bench.lab.install(id, &Distribution::fetch(TO));
            bench.restart_with(id, &bench.file(id));
            restarts += 1;
            fs::remove_file(&due).expect("a file");
        }
        sleep(Duration::from_millis(200));
    };
    assert_eq!((status.code(), restarts), (Some(0), 3));
}
