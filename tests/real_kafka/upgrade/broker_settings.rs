//! Settings that a restart or an upgrade loses, and settings with which clients can't work. Each printed cure is
//! applied.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use crate::KAFKA;
use crate::harness::advice::run_commands;
use crate::harness::answers::{asked, ids, is_yes, until};
use crate::harness::binary::kraft_check;
use crate::harness::cluster::{Cluster, SMALLEST};
use crate::harness::distribution::Distribution;
use crate::harness::jvm::Jvm;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::operator::{self, Action};
use crate::harness::{ask, tools};

const ALL_BROKERS: &str = "brokers --entity-default";
const BROKER_1: &str = "brokers --entity-name 1";
/// A longer retention than that of the file would need its own line.
const RETENTION: &str = "log.retention.ms=259200000";
const GATE: &str = "gate restart 1";

fn alter(server: impl std::fmt::Display, entity: &str, settings: &str) -> String {
    format!("kafka-configs.sh --bootstrap-server {server} --alter --entity-type {entity} --add-config '{settings}'")
}

fn configure(lab: &Lab, entity: &str, settings: &str) {
    lab.paste(1, &alter(lab.broker(1), entity, settings));
}

fn restart_node(lab: &mut Lab, id: i32) {
    lab.stop(&[id]);
    lab.start(id);
    lab.await_brokers();
}

fn warnings(answer: &Value, id: &str) -> Vec<String> {
    let warnings = answer["warnings"]
        .as_array()
        .expect("a list")
        .iter()
        .filter(|it| it["id"] == id);
    warnings
        .map(|it| it["message"].as_str().expect("a text").to_owned())
        .collect()
}

/// Adds the lines of the configuration, and those that the text names.
fn add_lines(lab: &Lab, action: &Value) {
    lab.configure(1, &action["config"]);
    if let Some((_, line)) = action["text"].as_str().expect("a text").split_once("Also set ") {
        lab.append(1, line.trim_end_matches('.'));
    }
}

/// Returns the first action of `health`.
fn has_dropped_settings(lab: &Lab) -> Result<Value, String> {
    let answer = lab.ask("health");
    let has_dropped = ids(&answer["problems"]) == ["dynamic-settings-applied"];
    if has_dropped {
        Ok(answer["next_actions"][0].clone())
    } else {
        Err(format!("{answer:#}"))
    }
}

/// The broker restarts in spite of the gate, which proves that Kafka refuses each of these thread counts.
#[test]
#[ignore = "restarts a broker 20 times, so only a slice runs it"]
fn every_refused_thread_count_is_found_before_and_after_the_restart() {
    let counts = [
        (ALL_BROKERS, "num.replica.fetchers", [2, 4]),
        (BROKER_1, "num.io.threads", [4, 2]),
        (BROKER_1, "background.threads", [5, 2]),
        (BROKER_1, "num.recovery.threads.per.data.dir", [4, 8]),
        (BROKER_1, "num.network.threads", [4, 5]),
        (BROKER_1, "log.cleaner.threads", [2, 3]),
        (BROKER_1, "remote.log.reader.threads", [5, 2]),
        (BROKER_1, "remote.log.manager.copier.thread.pool.size", [5, 2]),
        (BROKER_1, "remote.log.manager.expiration.thread.pool.size", [5, 2]),
        (BROKER_1, "remote.log.manager.follower.thread.pool.size", [4, 8]),
    ];
    let cleaner = |_| "log.cleaner.enable=true\nlog.cleaner.dedupe.buffer.size=10000000\n".to_owned();
    let mut lab = Lab::with_lines(&Distribution::fetch("4.4.0"), &[1], &[9], Quorum::Static, cleaner);
    configure(&lab, ALL_BROKERS, RETENTION);
    for (entity, name, steps) in counts {
        lab.until(GATE, 0);
        for threads in steps {
            configure(&lab, entity, &format!("{name}={threads}"));
        }
        let lines = json!({ name: steps[1].to_string() });
        assert_eq!(lab.until(GATE, 2)["next_actions"][0]["config"]["set"], lines);
        restart_node(&mut lab, 1);
        let cure = lab.eventually(|| has_dropped_settings(&lab));
        assert_eq!(cure["config"]["set"], lines);
        operator::await_precondition(&lab, &Action::from(&cure));
        add_lines(&lab, &cure);
        restart_node(&mut lab, 1);
        lab.until("health", 0);
    }
}

#[test]
#[ignore = "the suite covers its verdicts, so only a slice runs it"]
fn broker_keeps_its_dynamic_settings_with_the_printed_lines() {
    let mut lab = Lab::on_kraft(&Distribution::fetch(KAFKA), &[1], &[9], Quorum::Static);
    let spellings = "log.cleanup.policy=[compact, delete],log.preallocate=FALSE,log.cleaner.min.cleanable.ratio=.40";
    configure(
        &lab,
        ALL_BROKERS,
        &format!("{RETENTION},{spellings},num.replica.fetchers=2"),
    );
    configure(
        &lab,
        BROKER_1,
        "follower.replication.throttled.rate=100000000,num.io.threads=16,log.retention.bytes=1000000",
    );
    lab.until("gate upgrade 4.0", 0);
    restart_node(&mut lab, 1);
    lab.until("health", 0);

    // The threads of the listener are too many for the file, and the I/O threads are too many for the cluster default.
    let of_listener = "listener.name.plaintext.num.network.threads";
    configure(&lab, BROKER_1, &format!("{of_listener}=4"));
    configure(&lab, BROKER_1, &format!("{of_listener}=8"));
    configure(&lab, ALL_BROKERS, "num.io.threads=4");
    let cure = lab.until(GATE, 2)["next_actions"][0].clone();
    assert_eq!(
        cure["config"]["set"],
        json!({ "num.io.threads": "16", of_listener: "8" })
    );
    assert_eq!(
        ids(&lab.until("gate upgrade 4.0", 2)["problems"]),
        ["dynamic-settings-kept"]
    );
    add_lines(&lab, &cure);
    let open = lab.until(&format!("{GATE} --accept dynamic-settings-kept"), 0);
    assert!(
        warnings(&open, "dynamic-settings-unconfirmed")
            .concat()
            .contains(of_listener),
        "{open:#}"
    );
    restart_node(&mut lab, 1);
    lab.until("gate upgrade 4.0", 0);

    // Without the line for the listener, Kafka refuses its threads.
    lab.configure(1, &json!({ "set": {}, "rename": {}, "remove": [of_listener] }));
    restart_node(&mut lab, 1);
    lab.eventually(|| has_dropped_settings(&lab));
}

#[test]
#[ignore = "the suite covers its verdicts, so only a slice runs it"]
fn broker_moves_to_kraft_with_its_dynamic_settings() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::migrating(&kafka, SMALLEST);
    until(&cluster, &["gate", "brokers-migrated"], is_yes);
    for settings in [RETENTION, "num.replica.fetchers=2", "num.replica.fetchers=4"] {
        tools::run(&kafka, &cluster, &alter(cluster.any_broker(), ALL_BROKERS, settings));
    }
    let advertised = format!("PLAINTEXT://localhost:{}", cluster.any_broker().port());
    tools::run(
        &kafka,
        &cluster,
        &alter(
            cluster.any_broker(),
            BROKER_1,
            &format!("advertised.listeners={advertised}"),
        ),
    );
    let lines = json!({ "advertised.listeners": advertised, "num.replica.fetchers": "4" });
    let has_lines = |answer: &Value| answer["exit_code"] == 2 && answer["next_actions"][0]["config"]["set"] == lines;
    until(&cluster, &["gate", "brokers-migrated"], has_lines);
    assert!(
        asked(&cluster, &["gate", "restart", "1"]).status.success(),
        "ZooKeeper mode accepts them"
    );

    let open = until(
        &cluster,
        &["gate", "brokers-migrated", "--accept=dynamic-settings-kept"],
        is_yes,
    );
    cluster.perform(&open["next_actions"][0]);
    until(&cluster, &["gate", "finalized"], is_yes);
}

#[test]
#[ignore = "the suite covers its verdicts, so only a slice runs it"]
fn clients_work_after_the_settings_in_the_warnings() {
    let kafka = Distribution::fetch("4.4.0");
    let lines = |_| {
        "default.replication.factor=3\noffsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\n"
            .to_owned()
    };
    let mut lab = Lab::with_lines(&kafka, &[1, 2], &[1], Quorum::Static, lines);
    let texts = warnings(&lab.until("health", 0), "too-few-brokers");
    assert_eq!(texts.len(), 3, "{texts:?}");
    let alone = format!("health broker/1 -o json -b {}", lab.broker(1));
    let alone = kraft_check(&alone.split(' ').map(ToOwned::to_owned).collect::<Vec<_>>());
    assert_eq!(
        warnings(
            &serde_json::from_slice(&alone.stdout).expect("a report"),
            "too-few-brokers"
        )
        .len(),
        3
    );
    assert!(ask::create_topic(lab.broker(1), "orders", 1, -1).is_err());

    let outside = lab.ports.take_local();
    for id in [1, 2] {
        let lines = texts
            .iter()
            .flat_map(|text| text.split(' '))
            .filter(|word| word.contains('='));
        lines.for_each(|line| lab.append(id, line.trim_end_matches('.')));
        let own = format!("PLAINTEXT://{}", lab.broker(id));
        let bound = lab.ports.take_local();
        let controller = if id == 1 {
            format!(",CONTROLLER://{}", lab.controller(1))
        } else {
            String::new()
        };
        lab.append(
            id,
            &format!("listeners={own},OUT://{bound}{controller}\nadvertised.listeners={own},OUT://{outside}"),
        );
        lab.append(
            id,
            "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,OUT:PLAINTEXT",
        );
        restart_node(&mut lab, id);
    }
    let healthy = lab.until("health", 0);
    assert_eq!(warnings(&healthy, "too-few-brokers"), [""; 0]);
    let same = format!("Brokers 1 and 2 advertise the same address, OUT://{outside}. Correct advertised.listeners.");
    assert_eq!(warnings(&healthy, "same-advertised-address"), [same]);
    ask::create_topic(lab.broker(1), "orders", 1, -1).expect("a topic with default settings");
    lab.eventually(|| lab.write("orders").then_some(()).ok_or_else(|| "no leader".to_owned()));
    let mut consumer = kafka.java(128);
    consumer
        .arg("-cp")
        .arg(kafka.class_path())
        .arg("org.apache.kafka.tools.consumer.ConsoleConsumer");
    consumer.args([
        "--topic",
        "orders",
        "--from-beginning",
        "--max-messages",
        "1",
        "--timeout-ms",
        "60000",
    ]);
    let output = run(consumer.args(["--bootstrap-server", &lab.broker(1).to_string()]));
    assert!(output.contains("Processed a total of 1 messages"), "{output}");
    let mut producer = kafka.java(128);
    producer
        .arg("-cp")
        .arg(kafka.class_path())
        .arg("org.apache.kafka.tools.ProducerPerformance");
    producer.args("--topic orders --num-records 1 --throughput -1 --record-size 1 --transactional-id t".split(' '));
    let output = run(producer.args(["--bootstrap-server", &lab.broker(1).to_string()]));
    // The record of the transaction, and its commit marker.
    lab.eventually(|| (lab.records("orders") == 3).then_some(()).ok_or_else(|| output.clone()));
}

fn run(command: &mut Command) -> String {
    String::from_utf8_lossy(&command.output().expect("a process").stderr).into_owned()
}

#[test]
#[ignore = "the suite covers its verdicts, so only a slice runs it"]
fn topics_can_be_changed_after_the_upgrade() {
    let kafka_3 = Distribution::fetch(KAFKA);
    let kafka_4 = Distribution::fetch("4.0.2");
    let mut cluster = Cluster::born_in_kraft(&kafka_3, SMALLEST);
    let server = cluster.any_broker();
    let topics = [
        (
            "old",
            "message.format.version=3.0-IV1,message.downconversion.enable=true",
        ),
        (
            "strict",
            "message.timestamp.difference.max.ms=60000,message.timestamp.before.max.ms=5000",
        ),
    ];
    for (topic, settings) in topics {
        ask::create_topic(server, topic, 1, 1).expect("a topic");
        tools::run(
            &kafka_3,
            &cluster,
            &alter(server, &format!("topics --entity-name {topic}"), settings),
        );
    }
    let gate = ["gate", "upgrade", "4.0.2"];
    let blocked = until(&cluster, &gate, |answer| answer["exit_code"] == 2);
    assert_eq!(ids(&blocked["problems"]), ["topic-settings-known"]);
    run_commands(&kafka_3, &cluster, &blocked["next_actions"][0]);
    assert_eq!(
        warnings(&until(&cluster, &gate, is_yes), "third-party-plugins"),
        [""; 0]
    );

    for id in [3001, 1] {
        cluster.set_software(id, &kafka_4);
        cluster.restart_edited(id, ToOwned::to_owned);
    }
    for (topic, _) in topics {
        tools::run(
            &kafka_4,
            &cluster,
            &alter(server, &format!("topics --entity-name {topic}"), "retention.ms=1000"),
        );
    }
    let describe = format!("kafka-configs.sh --bootstrap-server {server} --describe --topic strict");
    for limit in ["before.max.ms=5000", "after.max.ms=60000"] {
        tools::run(
            &kafka_4,
            &cluster,
            &format!("{describe} | grep message.timestamp.{limit}"),
        );
    }
}

#[test]
#[ignore = "needs the jars of Kafka 2.0, so only a slice runs it"]
fn old_zookeeper_and_plugins_are_named_before_the_upgrade() {
    let kafka = Distribution::fetch("2.8.2");
    // The broker never uses this class, because it has no listener with SASL.
    let mut lab = Lab::on_zookeeper(&kafka, 1, &[1], "sasl.login.class=java.lang.Object\n");
    let open = lab.until("gate upgrade 3.9", 0);
    assert_eq!(warnings(&open, "old-zookeeper"), [""; 0]);
    assert!(
        warnings(&open, "third-party-plugins")
            .concat()
            .contains("java.lang.Object"),
        "{open:#}"
    );

    // Kafka 2.0 comes with ZooKeeper 3.4.
    let download = Command::new("sh")
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .args(["tests/jars.sh", "2.0.1"])
        .status();
    assert!(download.expect("a shell").success());
    let address = lab.ports.take_local();
    let file = lab.file(1).with_file_name("zookeeper.properties");
    let data = file.with_extension("data").display().to_string();
    let lines = format!(
        "dataDir={data}\nclientPortAddress=127.0.0.1\nclientPort={}\ntickTime=1000\n",
        address.port()
    );
    fs::write(&file, &lines).expect("a written file");
    let start_zookeeper = |jars: &str| {
        let mut java = kafka.java(128);
        java.arg("-cp")
            .arg(kafka.class_path().display().to_string().replace("jars-2.8.2", jars));
        java.args([
            "-Dzookeeper.jmx.log4j.disable=true",
            "org.apache.zookeeper.server.ZooKeeperServerMain",
        ])
        .arg(&file);
        Jvm::start(java, &file.with_extension("log"))
    };
    let zookeeper = start_zookeeper("jars-2.0.1");
    lab.lose_disk(1);
    lab.append(1, &format!("zookeeper.connect={address}/kafka"));
    lab.start(1);
    lab.await_brokers();
    lab.create_topics(&[("orders".to_owned(), vec![vec![1]], None)]);
    let texts = warnings(&lab.until("gate upgrade 3.9", 0), "old-zookeeper");
    assert!(texts.concat().starts_with("ZooKeeper is older than 3.5"), "{texts:?}");

    zookeeper.stop();
    fs::write(&file, lines + "snapshot.trust.empty=true\n").expect("a written file");
    let _zookeeper = start_zookeeper("jars-2.8.2");
    lab.configure(1, &json!({ "set": {}, "rename": {}, "remove": ["sasl.login.class"] }));
    restart_node(&mut lab, 1);
    let open = lab.until("gate upgrade 3.9", 0);
    assert_eq!(
        [warnings(&open, "old-zookeeper"), warnings(&open, "third-party-plugins")].concat(),
        [""; 0]
    );
    lab.configure(1, &open["next_actions"][0]["config"]);
    lab.install(1, &Distribution::fetch(KAFKA));
    restart_node(&mut lab, 1);
    lab.eventually(|| lab.write("orders").then_some(()).ok_or_else(|| "no leader".to_owned()));
}
