//! A restart has failed. On the host of the node, `status` shows the cause, from the process, the disk or the log.

mod journal;
mod permissions;
mod processes;
mod restarts;
mod without_rule;

use std::fs;

use serde_json::Value;

use super::rescuer::Rescuer;
use crate::KAFKA;
use crate::harness::bench::{Bench, CONTROLLER, Login};
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::polling::require;

/// Two brokers that log as in production, and don't run yet.
fn planned_on_zookeeper(login: Login) -> Bench {
    let lines = "controlled.shutdown.retry.backoff.ms=500\n";
    let mut lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &[1, 2], lines);
    lab.is_verbose = true;
    Bench::new(lab, login, "", "")
}

fn on_zookeeper(login: Login) -> Rescuer {
    Rescuer::new(planned_on_zookeeper(login).boot())
}

fn on_kafka_4() -> Bench {
    let kafka = Distribution::fetch("4.4.0");
    let mut lab = Lab::plan_kraft(&kafka, &[1, 2], &[CONTROLLER], Quorum::Static, |_| String::new());
    lab.is_verbose = true;
    Bench::new(lab, Login::None, "", ",CONTROLLER:PLAINTEXT").boot()
}

fn with_file(bench: &Bench, question: &str, id: i32) -> String {
    format!("{question} --server-properties {}", bench.lab.file(id).display())
}

/// Waits until the answer isn't yes, and has these words above its advice. Prints its text.
#[track_caller]
fn shows(bench: &Bench, question: &str, words: &str) -> Value {
    let page = bench.lab.folder().join("answer.txt");
    bench.lab.eventually(|| {
        let answer = bench.ask(&format!("{question} -o human={}", page.display()));
        let text = fs::read_to_string(&page).expect("the text");
        let (cause, _) = text.split_once("\nNext: ").unwrap_or_default();
        require(answer["exit_code"] != 0 && cause.contains(words), || {
            format!("no {words:?} in {text}")
        })?;
        println!("{text}");
        Ok(answer)
    })
}

#[track_caller]
fn status_shows(bench: &Bench, id: i32, words: &str) -> Value {
    shows(bench, &with_file(bench, "status", id), words)
}
