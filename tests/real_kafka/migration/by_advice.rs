//! Migrates a cluster, and takes it back to ZooKeeper, by following the advice literally.

use std::collections::BTreeMap;
use std::thread::sleep;
use std::time::Duration;

use serde_json::{Value, json};

use crate::KAFKA;
use crate::harness::advice::{next_restart, next_step_back, provisioning, replace_controller};
use crate::harness::answers::asked;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::BrokerMode;
use crate::harness::{ask, settings, tools};

const RECORDS: u32 = 5_000;

/// The test knows no property: every change comes from `next_actions`. Users notice nothing, although the controllers
/// take over settings of the brokers.
#[test]
fn advice_followed_literally_finalizes_the_migration() {
    let kafka = Distribution::fetch(KAFKA);
    let shape = Shape {
        brokers: 3,
        controllers: 3,
        topics: true,
        authorizer: true,
        settings: true,
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&kafka, shape);
    let produced = topics(&cluster);
    assert!(!produced.is_empty());
    for name in produced.keys() {
        tools::produce(&kafka, &cluster, name, RECORDS);
    }
    settings::prepare(&kafka, &cluster);
    let before = settings::observe(&kafka, &cluster, "before");
    println!("{before:#?}");
    let actions = provisioning(&cluster);
    let is_forgotten = |line: &&str| {
        ["delete.topic.enable", "num.partitions"]
            .iter()
            .any(|name| line.starts_with(name))
    };
    cluster.provision_controllers_with(|id, data| {
        let file = settings::printed_file(&actions, id, data);
        if id == 3003 {
            file.lines()
                .filter(|line| !is_forgotten(line))
                .collect::<Vec<_>>()
                .join("\n")
        } else {
            file
        }
    });
    let output = asked(&cluster, &["gate", "brokers-in-migration", "-o", "json"]);
    let document: Value = serde_json::from_slice(&output.stdout).expect("one document");
    assert_eq!(output.status.code(), Some(2), "{document:#}");
    let action = &document["next_actions"][0];
    assert_eq!(
        action["config"]["set"],
        json!({"delete.topic.enable": "false", "num.partitions": "6"}),
        "{action:#}"
    );
    assert_eq!(cluster.perform(action), [3003]);

    let mut restarts = Vec::new();
    while let Some(action) = next_restart(&cluster) {
        restarts.extend(cluster.perform(&action));
        if restarts.len() == 4 {
            // Kafka 3.9 can't change the voters, but a controller can get a new disk.
            assert_eq!(
                replace_controller(&mut cluster, 3002),
                ["stop-controller", "format-again"]
            );
        }
    }
    restarts.sort_unstable();
    assert_eq!(
        restarts,
        [1, 1, 2, 2, 3, 3, 3001, 3002, 3003],
        "each broker twice, each controller once"
    );

    assert_eq!(settings::observe(&kafka, &cluster, "after"), before);
    let mut topics = topics(&cluster);
    topics.retain(|name, _| !name.starts_with("plain-"));
    assert_eq!(topics, produced);
    for name in produced.keys() {
        assert_eq!(tools::consume(&kafka, &cluster, name, RECORDS), RECORDS, "{name}");
    }
}

/// Migrates to KRaft, and goes back with the actions of `gate rollback` alone. One script stops the controllers and
/// deletes the znodes. Before that, a broker gets a new disk.
#[test]
#[ignore = "the full tier has another real rollback, so only a slice runs it"]
fn advice_followed_literally_goes_back_to_zookeeper() {
    let kafka = Distribution::fetch(KAFKA);
    let shape = Shape {
        brokers: 2,
        controllers: 3,
        topics: true,
        authorizer: true,
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&kafka, shape);
    let produced = topics(&cluster);
    for name in produced.keys() {
        tools::produce(&kafka, &cluster, name, RECORDS);
    }
    cluster.provision_controllers();
    let too_early = saved(&cluster, "too-early.json");
    while let Some(action) = next_restart(&cluster).filter(|action| action["id"] != "finalize") {
        _ = cluster.perform(&action);
    }
    tools::produce(&kafka, &cluster, "orders", RECORDS);

    let soak = saved(&cluster, "soak.json");
    sleep(Duration::from_secs(1));
    let elsewhere = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/protocol-fixtures/3.9.2/forward/10-all-brokers-on-kraft.json"
    );
    for (recording, pause, expected) in [
        (&*soak, "72h", 1),
        (&soak, "1s", 0),
        (&too_early, "1s", 64),
        (elsewhere, "1s", 64),
    ] {
        let output = asked(&cluster, &["gate", "finalized", "--since", recording, "--soak", pause]);
        assert_eq!(
            output.status.code(),
            Some(expected),
            "{recording}: {}",
            String::from_utf8_lossy(&output.stdout)
        );
    }
    cluster.replace_disk(2);
    let output = asked(&cluster, &["gate", "rollback", "--since", &soak]);
    assert!(
        String::from_utf8_lossy(&output.stdout).contains("broker 2 replaced"),
        "{output:?}"
    );

    let mut steps = Vec::new();
    while let Some(action) = next_step_back(&cluster) {
        let id = action["id"].as_str().expect("an id").to_owned();
        match id.as_str() {
            "stop-controllers" => {
                let leader = cluster.leader();
                ask::create_topic(cluster.endpoint(leader), "at-the-last-moment", 2, 2).expect("a topic");
                assert_eq!(next_step_back(&cluster).expect("a step")["id"], "stop-controllers");
                cluster.stop_controllers();
            }
            _ => {
                cluster.perform(&action);
            }
        }
        steps.push(id);
    }
    let rolls = [["return-to-migration-mode"; 2], ["leave-migration-mode"; 2]];
    let expected = [&rolls[0][..], &["stop-controllers", "delete-znodes"], &rolls[1]].concat();
    assert_eq!(steps, expected);

    let mut topics = topics(&cluster);
    assert_eq!(topics.remove("at-the-last-moment"), Some(2));
    assert_eq!(topics, produced);
    for name in produced.keys() {
        let records = if name == "orders" { 2 * RECORDS } else { RECORDS };
        assert_eq!(tools::consume(&kafka, &cluster, name, records), records, "{name}");
    }
}

/// Without a controller, Kafka can't migrate the metadata while a broker restarts.
#[test]
#[ignore = "the full tier has another real rollback, so only a slice runs it"]
fn advice_rolls_back_before_the_metadata_migration() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            brokers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    let before = topics(&cluster);
    cluster.provision_controllers();
    for id in [1, 2] {
        cluster.restart_broker(id, BrokerMode::Migration);
    }
    let mut steps = Vec::new();
    while let Some(action) = next_step_back(&cluster) {
        let id = action["id"].as_str().expect("an id").to_owned();
        cluster.perform(&action);
        steps.push(id);
    }
    assert_eq!(
        steps,
        ["stop-controllers", "leave-migration-mode", "leave-migration-mode"]
    );
    assert_eq!(topics(&cluster), before);
}

/// Records the cluster, and returns the name of the file.
fn saved(cluster: &Cluster, name: &str) -> String {
    let file = cluster.folder().join(name).display().to_string();
    asked(cluster, &["status", "--snapshot", &file]);
    file
}

/// Names and numbers of partitions, without Kafka's own topics.
fn topics(cluster: &Cluster) -> BTreeMap<String, usize> {
    let metadata = ask::metadata(cluster.any_broker()).expect("metadata");
    let topics = metadata.topics.iter().filter(|topic| !topic.is_internal);
    topics
        .map(|topic| (topic.name.as_ref().expect("a name").to_string(), topic.partitions.len()))
        .collect()
}
