//! Upgrades clusters by following the gates literally.

use std::process::Output;
use std::time::Duration;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::advice::{next_restart, provisioning, run_commands};
use crate::harness::answers::asked;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::jvm::Jvm;
use crate::harness::polling::eventually;
use crate::harness::{settings, tools};

const TO: &str = "4.4.0";
const RECORDS: u32 = 5_000;
/// For a broker to catch up after its restart.
const PATIENCE: Duration = Duration::from_mins(3);

/// From Kafka 2.8 with ZooKeeper to all features of Kafka 4.4. A producer runs all the time, and loses no record.
#[test]
#[ignore = "takes ten minutes, so only a slice runs it"]
fn advice_followed_literally_leads_from_kafka_2_8_to_4_4() {
    let [kafka_2, kafka_3, kafka_4] = ["2.8.2", KAFKA, TO].map(Distribution::fetch);
    let mut cluster = Cluster::start(
        &kafka_2,
        Shape {
            brokers: 3,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    for id in cluster.controller_ids() {
        cluster.set_software(id, &kafka_3);
    }
    let mut traffic = Traffic::start(&kafka_2, &cluster);

    // Somebody upgrades the first broker without its changes. It can't replicate with the others.
    cluster.set_software(1, &kafka_3);
    cluster.begin_restart_edited(1, |properties| {
        let others = properties
            .lines()
            .filter(|line| !line.starts_with("inter.broker.protocol.version="));
        others.collect::<Vec<_>>().join("\n")
    });
    let steps = follow(&["upgrade", "3.9"], &kafka_3, &mut cluster, &mut traffic);
    let expected = [&["lower-protocol"][..], &["install-3-9"; 2], &["raise-protocol"; 3]].concat();
    assert_eq!(steps, expected);

    let files = provisioning(&cluster);
    cluster.provision_controllers_with(|id, data| settings::printed_file(&files, id, data));
    while let Some(action) = next_restart(&cluster) {
        cluster.perform(&action);
        traffic.keep_going(&cluster);
    }

    let steps = follow(&["upgrade", TO], &kafka_4, &mut cluster, &mut traffic);
    assert_eq!(steps, ["upgrade-node"; 6]);
    let steps = follow(&["finalize-upgrade"], &kafka_4, &mut cluster, &mut traffic);
    assert_eq!(steps, ["raise-features"]);

    let records = traffic.finish();
    // The additional record reveals one that was written twice.
    assert_eq!(tools::consume(&kafka_4, &cluster, "orders", records + 1), records);
}

/// Takes the steps that a gate prints, until nothing is left to do. Returns their ids.
fn follow(gate: &[&str], new: &Distribution, cluster: &mut Cluster, traffic: &mut Traffic) -> Vec<String> {
    let mut steps = Vec::new();
    while let Some(action) = next_step(gate, cluster) {
        let id = action["id"].as_str().expect("an id");
        if action["commands"]
            .as_array()
            .is_some_and(|commands| !commands.is_empty())
        {
            run_commands(new, cluster, &action);
        } else {
            if ["install-3-9", "upgrade-node"].contains(&id) {
                cluster.set_software(first_node(&action), new);
            }
            cluster.perform(&action);
        }
        steps.push(id.to_owned());
        traffic.keep_going(cluster);
    }
    steps
}

/// Waits while a gate isn't open yet. None if everything is done.
fn next_step(gate: &[&str], cluster: &Cluster) -> Option<Value> {
    eventually(PATIENCE, || {
        let output = asked(cluster, &[&["gate"], gate, &["-o", "json"]].concat());
        let document: Value = serde_json::from_slice(&output.stdout).expect("one document");
        match output.status.code() {
            Some(0 | 2) => Ok(Some(document["next_actions"][0].clone())),
            Some(4) => Ok(None),
            Some(1 | 3) => Err(format!("the gate stays closed: {document:#}")),
            code => panic!("{code:?}: {document:#}"),
        }
    })
}

fn first_node(action: &Value) -> i32 {
    let node = action["nodes"][0]
        .as_str()
        .and_then(|node| node.split_once('/'))
        .expect("a node");
    node.1.parse().expect("an id")
}

/// A producer with the client of the oldest release, which begins again whenever it has written its records.
struct Traffic<'a> {
    client: &'a Distribution,
    producer: Jvm,
    rounds: u32,
}

impl<'a> Traffic<'a> {
    const RECORDS: u32 = 2_000;

    fn start(client: &'a Distribution, cluster: &Cluster) -> Self {
        Self {
            client,
            producer: Self::produce(client, cluster),
            rounds: 1,
        }
    }

    fn produce(client: &Distribution, cluster: &Cluster) -> Jvm {
        tools::load(client, cluster, "orders", Self::RECORDS, 50)
    }

    fn keep_going(&mut self, cluster: &Cluster) {
        if self.producer.ended().is_some() {
            self.producer = Self::produce(self.client, cluster);
            self.rounds += 1;
        }
    }

    /// Returns the number of records.
    fn finish(self) -> u32 {
        self.producer.finish(PATIENCE).expect("a producer that succeeds");
        self.rounds * Self::RECORDS
    }
}

/// A small segment would stop every broker, and the last command would lower `min.insync.replicas`. Both are cured by
/// the printed commands.
#[test]
#[ignore = "takes minutes and isn't about the migration, so only a slice runs it"]
fn advice_followed_literally_upgrades_to_kafka_4() {
    let kafka = Distribution::fetch(KAFKA);
    let kafka_4 = Distribution::fetch(TO);
    let mut cluster = Cluster::born_in_kraft(
        &kafka,
        Shape {
            brokers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    for id in cluster.broker_ids() {
        cluster.restart_edited(id, |properties| format!("{properties}\nmin.insync.replicas=2\n"));
    }
    tools::produce(&kafka, &cluster, "orders", RECORDS);
    let small = "--alter --entity-type topics --entity-name payments --add-config segment.bytes=1000000";
    tools::run(
        &kafka,
        &cluster,
        &format!(
            "kafka-configs.sh --bootstrap-server {} {small}",
            cluster.bootstrap_servers()
        ),
    );

    let upgrade = ["gate", "upgrade", TO, "-o", "json"];
    let document = expect(&asked(&cluster, &upgrade), 2);
    let problems = document["problems"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|problem| &problem["id"]);
    assert_eq!(
        problems.collect::<Vec<_>>(),
        ["segments-large-enough", "min-isr-kept"],
        "{document:#}"
    );
    for action in document["next_actions"].as_array().expect("a list") {
        run_commands(&kafka, &cluster, action);
    }

    let document = expect(&asked(&cluster, &upgrade), 0);
    let nodes = document["next_actions"][0]["nodes"].as_array().expect("a list");
    let ids = nodes
        .iter()
        .map(|node| node.as_str().and_then(|node| node.split_once('/')).expect("a node").1);
    let ids: Vec<i32> = ids.map(|id| id.parse().expect("an id")).collect();
    assert_eq!(ids, [3001, 1, 2, 3]);
    for id in ids {
        expect(
            &asked(&cluster, &["wait", "gate", "upgrade", TO, "-t", "2m", "-o", "json"]),
            0,
        );
        cluster.set_software(id, &kafka_4);
        cluster.restart_edited(id, ToOwned::to_owned);
    }
    expect(&asked(&cluster, &upgrade), 4);

    let status = expect(&asked(&cluster, &["status", "-o", "json"]), 0);
    assert!(status.to_string().contains("upgrade-unfinished"), "{status:#}");
    let finalize = ["gate", "finalize-upgrade", "-o", "json"];
    let document = expect(&asked(&cluster, &finalize), 0);
    run_commands(&kafka_4, &cluster, &document["next_actions"][0]);
    expect(&asked(&cluster, &finalize), 4);

    for topic in ["orders", "payments"] {
        let words = [
            "--bootstrap-server",
            &cluster.bootstrap_servers(),
            "--describe",
            "--all",
            "--entity-type",
            "topics",
        ];
        let words = [&words[..], &["--entity-name", topic]].concat();
        let configuration = tools::output(&kafka, &cluster, "kafka.admin.ConfigCommand", &words);
        assert!(configuration.contains("min.insync.replicas=2 "), "{configuration}");
    }
    assert_eq!(tools::consume(&kafka_4, &cluster, "orders", RECORDS), RECORDS);
}

fn expect(output: &Output, code: i32) -> Value {
    let document: Value = serde_json::from_slice(&output.stdout).expect("one document");
    assert_eq!(output.status.code(), Some(code), "{document:#}");
    document
}
