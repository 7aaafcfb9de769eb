//! Clusters without a migration: outages, new disks, a power failure and a removed broker, all by the printed steps.

use std::fs;
use std::process::Command;

use crate::KAFKA;
use crate::harness::advice::run_commands;
use crate::harness::answers::{ask, asked, ids, is_yes, until};
use crate::harness::binary::{self, format_command, kraft_check};
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::{ask as client, tools};

const RECORDS: u32 = 1_000;

#[test]
#[ignore = "takes minutes and isn't about the migration, so only a slice runs it"]
fn kraft_cluster_is_operated_by_the_printed_steps() {
    let kafka = Distribution::fetch("4.4.0");
    let mut cluster = Cluster::born_in_kraft(
        &kafka,
        Shape {
            brokers: 4,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    tools::produce(&kafka, &cluster, "orders", RECORDS);
    replace_disks(&kafka, &mut cluster);
    fail_power(&mut cluster);
    remove_broker(&kafka, &mut cluster);
    assert_eq!(tools::consume(&kafka, &cluster, "orders", RECORDS), RECORDS);
}

/// Broker 2 gets two new disks, and one of them fails later. Its file also gets a `min.insync.replicas` that doesn't
/// apply.
fn replace_disks(kafka: &Distribution, cluster: &mut Cluster) {
    cluster.stop(2);
    cluster.replace_data(2);
    let first = cluster.lab().data(2);
    let second = cluster.lab().home(2).join("second");
    fs::create_dir(&second).expect("a second directory");
    cluster.edit(2, |file| {
        format!(
            "{file}\nlog.dirs={},{}\nmin.insync.replicas=2\n",
            first.display(),
            second.display()
        )
    });
    assert_eq!(recipes(cluster), [0, 0, 0], "other nodes don't depend on broker 2");
    format_as_advised(kafka, cluster);

    let document = until(cluster, &["health"], |document| {
        ids(&document["problems"]) == ["min-isr-of-files"]
    });
    run_commands(kafka, cluster, &document["next_actions"][0]);
    until(cluster, &["health"], is_yes);

    fs::remove_dir_all(&second).expect("a failed disk");
    let document = until(cluster, &["health"], |document| {
        ids(&document["problems"]).contains(&"no-failed-disk")
    });
    assert!(
        document["problems"].to_string().contains("/2/second on broker 2"),
        "{document:#}"
    );
    cluster.stop(2);
    fs::create_dir(&second).expect("a new disk");
    format_as_advised(kafka, cluster);
    until(cluster, &["health"], is_yes);
}

fn format_as_advised(kafka: &Distribution, cluster: &mut Cluster) {
    assert!(cluster.fail_to_start(2).contains("meta.properties"));
    let (code, document) = ask(cluster, &["status"]);
    assert_eq!(
        (code, &document["summary"]),
        (1, &"Not healthy: broker 2 is down.".into())
    );
    let command = format_command(&document).unwrap_or_else(|| panic!("no command: {document:#}"));
    tools::run(
        kafka,
        cluster,
        &command.replace("FILE", &cluster.configuration(2).display().to_string()),
    );
    cluster.start_again(2);
}

fn fail_power(cluster: &mut Cluster) {
    for id in cluster.broker_ids().chain(cluster.controller_ids()) {
        cluster.kill(id);
    }
    cluster.start_alone(3001);
    let [_, of_controller, _] = recipes(cluster);
    assert_eq!(
        of_controller, 1,
        "one of three controllers has an open port, but no leader"
    );
    cluster.start_alone(3002);
    cluster.start_again(3003);
    let alone = kraft_check(&["status", "-C", &cluster.controllers()].map(ToOwned::to_owned));
    let alone = String::from_utf8_lossy(&alone.stdout);
    assert!(!alone.contains("migration") && !alone.contains("Stage"), "{alone}");
    let (_, document) = ask(cluster, &["status"]);
    let [start] = document["next_actions"].as_array().expect("a list").as_slice() else {
        panic!("{document:#}")
    };
    assert_eq!(
        (&start["id"], start["nodes"].as_array().map(Vec::len)),
        (&"start-node".into(), Some(4))
    );
    assert_ne!(start["one_at_a_time"], true);
    cluster.start_brokers();
    until(cluster, &["health"], is_yes);
}

fn remove_broker(kafka: &Distribution, cluster: &mut Cluster) {
    let question = ["gate", "remove-broker", "4"];
    let (code, document) = ask(cluster, &question);
    assert_eq!(
        (code, ids(&document["next_actions"])),
        (1, vec!["move-replicas"]),
        "{document:#}"
    );
    run_commands(kafka, cluster, &document["next_actions"][0]);
    let document = until(cluster, &question, is_yes);
    assert_eq!(
        ids(&document["next_actions"]),
        ["remove-throttle", "stop-broker", "unregister-broker"]
    );
    run_commands(kafka, cluster, &document["next_actions"][0]);
    cluster.stop(4);
    let (_, status) = ask(cluster, &["status"]);
    assert!(
        status["next_actions"][0]["text"]
            .to_string()
            .contains("gate remove-broker 4"),
        "{status:#}"
    );
    until(cluster, &["gate", "restart", "broker/1"], is_yes);
    run_commands(kafka, cluster, &document["next_actions"][2]);
    until(cluster, &question, |document| document["exit_code"] == 4);
    let health = kraft_check(&["wait", "health", "-t", "1m", "-b", &cluster.endpoint(1).to_string()].map(String::from));
    assert!(health.status.success(), "{health:?}");
}

/// The exit codes of the commands for Compose, Kubernetes and systemd, on broker 1 and controller 3001.
fn recipes(cluster: &Cluster) -> [i32; 3] {
    let page = include_str!("../../../src/render/explain/readiness.md").replace("\\\n", "");
    let between = |start, end| {
        page.split_once(start)
            .and_then(|(_, rest)| rest.split(end).next())
            .expect(start)
    };
    let commands = [
        between("test: [CMD, ", "]").replace(", ", " "),
        between("- -c\n        - ", "\n").to_owned(),
        between("ExecStartPost=-/usr/bin/", "\n").replace("5m", "5s"),
    ];
    commands.map(|command| {
        let command = command.replace("localhost:9092", &cluster.endpoint(1).to_string());
        let command = command.replace("localhost:9093", &cluster.endpoint(3001).to_string());
        let mut sh = Command::new("/bin/sh");
        sh.args(["-c", &command])
            .current_dir(cluster.folder())
            .env_clear()
            .env("PATH", binary::folder())
            .env("HOSTNAME", "kafka-3001");
        binary::output(&mut sh).status.code().expect("an exit code")
    })
}

/// No broker lists a ZooKeeper broker that has stopped.
#[test]
fn stopped_broker_on_zookeeper_is_found_by_its_replicas() {
    let mut cluster = Cluster::start(
        &Distribution::fetch(KAFKA),
        Shape {
            brokers: 2,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.stop(2);
    cluster.await_fenced(2);
    assert_eq!(
        client::broker_ids(&client::metadata(cluster.endpoint(1)).expect("metadata")),
        [1].into()
    );
    let run = |words: &str| {
        let words = format!("{words} -b {}", cluster.endpoint(1));
        let output = kraft_check(&words.split(' ').map(String::from).collect::<Vec<_>>());
        (
            output.status.code(),
            String::from_utf8_lossy(&output.stdout).into_owned(),
        )
    };
    let (code, status) = run("status");
    assert!(
        code == Some(1) && status.contains("Next: start broker 2 before you restart another node.\n"),
        "{status}"
    );
    assert_eq!(
        [run("gate restart broker/1").0, run("gate restart broker/2").0],
        [Some(1), Some(0)]
    );
}

#[test]
#[ignore = "needs a further release, so only a slice runs it"]
fn older_release_cant_start_after_the_upgrade() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::born_in_kraft(&kafka, SMALLEST);
    // A broker tries to register until this time is over.
    cluster.edit(1, |file| {
        format!("{file}\ninitial.broker.registration.timeout.ms=15000\n")
    });
    for (id, reason) in [(1, "UNSUPPORTED_VERSION"), (3001, "metadata.version")] {
        cluster.stop(id);
        cluster.set_software(id, &Distribution::fetch("3.8.1"));
        let log = cluster.fail_to_start(id);
        assert!(log.contains(reason), "{log}");
        let status = String::from_utf8_lossy(&asked(&cluster, &["status"]).stdout).into_owned();
        assert!(
            status.contains("it needs Kafka 3.9 or later for metadata.version 3.9-IV0"),
            "{status}"
        );
        cluster.set_software(id, &kafka);
        cluster.start_again(id);
    }
}
