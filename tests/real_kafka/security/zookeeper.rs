//! Migrates clusters with a secured ZooKeeper and takes them back, by following the advice while a producer is running.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::advice::{next_restart, next_step_back, provisioning};
use crate::harness::answers::asked;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::jvm::Jvm;
use crate::harness::polling::{eventually, require};
use crate::harness::security::zookeeper::Access;
use crate::harness::settings::printed_file;
use crate::harness::tools;

const SHAPE: Shape = Shape {
    brokers: 2,
    topics: true,
    ..SMALLEST
};
/// The longest time that a record may take. Partitions without a leader accept no records.
const LATENCY_MAX: Duration = Duration::from_secs(10);
const PATIENCE: Duration = Duration::from_mins(1);

/// Before that, the controllers have no login, and can't begin the migration.
#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn zookeeper_with_a_login_there_and_back() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            zookeeper: Access::Login,
            ..SHAPE
        },
    );
    let actions = provisioning(&cluster);
    assert!(
        actions[0]["text"]
            .as_str()
            .is_some_and(|text| text.contains("java.security.auth.login.config"))
    );
    let login = "zookeeper.set.acl=true\n";
    cluster.provision_controllers_with(|id, data| (printed_file(&actions, id, data) + "\n").replace(login, ""));
    let gate = asked(&cluster, &["gate", "brokers-in-migration", "-o", "json"]);
    let document: Value = serde_json::from_slice(&gate.stdout).expect("JSON");
    assert_eq!(
        document["problems"][0]["id"], "controllers-use-zookeeper",
        "{document:#}"
    );

    cluster.stop(3001);
    // More elections than ZooKeeper has seen: its controller can only continue with a higher epoch.
    cluster.set_epoch(3001, 50);
    cluster.let_controllers_log_in_to_zookeeper();
    cluster.restart_edited(3001, |properties| properties.to_owned() + login);
    let commands = there_and_back(&kafka, &mut cluster);
    assert!(commands[0].contains(" set /controller_epoch "), "{commands:?}");
}

#[test]
#[ignore = "takes five minutes, so only a slice runs it"]
fn zookeeper_with_tls_there_and_back() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            zookeeper: Access::Certificate,
            ..SHAPE
        },
    );
    let actions = provisioning(&cluster);
    cluster.provision_controllers_with(|id, data| printed_file(&actions, id, data));
    there_and_back(&kafka, &mut cluster);
}

/// Returns the commands that make a broker the controller again.
fn there_and_back(kafka: &Distribution, cluster: &mut Cluster) -> Vec<String> {
    let producer = Producer::start(kafka, cluster);
    while let Some(action) = next_restart(cluster).filter(|action| action["id"] != "finalize") {
        cluster.perform(&action);
    }
    let gate = asked(cluster, &["wait", "gate", "finalized", "-t", "1m"]);
    let text = String::from_utf8_lossy(&gate.stdout);
    let hidden = "No difference. Not compared: broker settings, user quotas and SCRAM users (ZooKeeper only shows them to the brokers)";
    assert!(
        text.contains(if cluster.zookeeper_login().is_some() {
            hidden
        } else {
            "No difference"
        }),
        "{text}"
    );
    let mut commands = Vec::new();
    while let Some(action) = next_step_back(cluster) {
        cluster.perform(&action);
        if action["id"] == "stop-controllers" {
            commands = serde_json::from_value(action["commands"].clone()).expect("commands");
        }
    }
    let (records, latency) = producer.stop();
    println!("{records} records, the slowest after {latency:?}");
    assert!(latency < LATENCY_MAX, "a record took {latency:?}");
    assert!(
        tools::consume(kafka, cluster, "orders", records) >= records,
        "lost records"
    );
    for id in cluster.broker_ids() {
        let log = cluster.lab().log_text(id);
        // A broker that restarts quickly hides that its partitions had no leader.
        let refusal = log.lines().find(|line| line.contains("written by another controller"));
        assert_eq!(refusal, None, "broker {id}");
    }
    commands
}

struct Producer {
    jvm: Jvm,
    log: PathBuf,
}

impl Producer {
    fn start(kafka: &Distribution, cluster: &Cluster) -> Self {
        let log = cluster.folder().join("producer.log");
        let servers = format!("bootstrap.servers={}", cluster.bootstrap_servers());
        let mut java = kafka.java(128);
        java.arg("-cp")
            .arg(kafka.class_path())
            .arg("org.apache.kafka.tools.ProducerPerformance");
        java.args([
            "--topic",
            "orders",
            "--num-records",
            "1000000",
            "--throughput",
            "100",
            "--record-size",
            "100",
        ]);
        java.args(["--producer-props", "acks=all", "linger.ms=0", &servers]);
        Self {
            jvm: Jvm::start(java, &log),
            log,
        }
    }

    /// The number of acknowledged records, and the longest time that one took.
    fn stop(self) -> (u32, Duration) {
        let before = self.windows().len();
        // The first window can have begun before the last restart.
        eventually(PATIENCE, || {
            require(self.windows().len() >= before + 2, || "the producer is stuck".into())
        });
        let windows = self.windows();
        self.jvm.stop();
        let slowest = windows.iter().map(|(_, latency)| *latency).max().expect("a window");
        (windows.iter().map(|(records, _)| records).sum(), slowest)
    }

    /// Every five seconds, the producer prints a line such as `501 records sent, 100.2 records/sec (0.01 MB/sec), 1.2
    /// ms avg latency, 15.0 ms max latency.`
    fn windows(&self) -> Vec<(u32, Duration)> {
        let log = fs::read_to_string(&self.log).expect("the producer's log");
        let window = |line: &str| {
            let (records, rest) = line.split_once(" records sent, ")?;
            let latency = rest.strip_suffix(" ms max latency.")?.rsplit(", ").next()?;
            Some((
                records.parse().ok()?,
                Duration::from_secs_f64(latency.parse::<f64>().ok()? / 1000.0),
            ))
        };
        log.lines().filter_map(window).collect()
    }
}
