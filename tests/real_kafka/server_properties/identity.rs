//! A file or a disk that doesn't belong to the node is named as such, and its repair brings the node back.

use std::fs;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};

/// Empty for an error, as while no directory has an id.
fn summary(answer: &Value) -> &str {
    answer["summary"].as_str().unwrap_or_default()
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn foreign_file_and_lost_id_are_named() {
    let mut lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &[1_001, 1_002], "broker.id=-1\n");
    lab.start(ZOOKEEPER_IDS[0]);
    for id in [1_001, 1_002] {
        lab.start(id);
        lab.await_brokers();
    }
    lab.create_topics(&[("orders".to_owned(), vec![vec![1_001]], None)]);
    assert!(lab.write("orders"));
    lab.stop(&[1_001]);
    let status = format!("status --server-properties {}", lab.file(1_001).display());

    let own = fs::read_to_string(lab.file(1_001)).expect("a file");
    lab.append(1_001, "node.id=1001\nbroker.id=1001\nprocess.roles=broker,controller");
    let answer = lab.ask(&status.replace("status", "gate restart 1001"));
    assert!(
        summary(&answer).contains("this isn't the file that broker 1001 ran with"),
        "{answer:#}"
    );
    fs::write(lab.file(1_001), own).expect("a written file");

    fs::remove_file(lab.data(1_001).join("meta.properties")).expect("a removed file");
    lab.start(1_001);
    let answer = lab.eventually(|| {
        let answer = lab.ask(&status);
        let is_named = summary(&answer).contains("broker 1003 has the partitions of broker 1001");
        if is_named {
            Ok(answer)
        } else {
            Err(format!("{answer:#}"))
        }
    });
    lab.stop(&[1_001]);
    let action = &answer["next_actions"][0];
    assert_eq!(action["id"], "restore-broker-id", "{answer:#}");
    lab.run_commands(1_001, &action["cautions"][0]);
    lab.start(1_001);
    lab.until("health", 0);
    assert_eq!(lab.records("orders"), 1);
}
