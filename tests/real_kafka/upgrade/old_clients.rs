//! Clients of several ages on Kafka 3.9 and on Kafka 4. `clients` must find those that stop working.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};
use std::{fs, thread};

use serde_json::{Value, json};
use support::programs::{cache_folder, java_17, python};
use support::project;

use crate::KAFKA;
use crate::harness::by_hand;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::{Distribution, client_class_path};
use crate::harness::exporter::Flavour;
use crate::harness::jvm::{Jvm, java, mortal};
use crate::harness::phases::run;
use crate::harness::polling::{eventually, require, within};

const SOURCES: &str = "tests/real_kafka/upgrade/old_clients";
const LIMIT: Duration = Duration::from_secs(40);
const TOPIC: &str = "payments";

const CURRENT: [&str; 3] = ["java-3.9.2", "java-2.0.1", "python-1.4.7"];
const OLD: [&str; 2] = ["java-0.10.2.2", "sarama-1.38.1"];

/// Whether a client could produce, consume and commit.
type Outcome = [bool; 3];

/// A client that has finished its work, and stays in its group until it is dropped.
struct Client {
    name: &'static str,
    outcome: Outcome,
    _process: Jvm,
}

/// Runs the clients at the same time.
fn start(names: &[&'static str], cluster: &Cluster) -> Vec<Client> {
    // A group waits for members that were killed, so every run has its own groups.
    static RUNS: AtomicU32 = AtomicU32::new(1);
    let run = RUNS.fetch_add(1, Ordering::Relaxed);
    let started: Vec<(&str, Jvm, PathBuf)> = names
        .iter()
        .map(|name| {
            let log = cluster.folder().join(format!("{name}.log"));
            let _ = fs::remove_file(&log);
            let mut command = command(name, &cluster.folder().join("client"));
            command.args([&cluster.bootstrap_servers(), TOPIC, *name, &format!("{name}-{run}")]);
            (*name, Jvm::start(command, &log), log)
        })
        .collect();
    started
        .into_iter()
        .map(|(name, process, log)| finished(name, process, &log))
        .collect()
}

fn command(name: &str, classes: &Path) -> Command {
    match name.split_once('-').expect("a library and its version") {
        ("java", version) => {
            let jars = if version == KAFKA {
                Distribution::fetch(KAFKA).class_path()
            } else {
                client_class_path(version)
            };
            let mut command = java(64);
            // A busy machine must not fail a current client. An old client uses up its patience on Kafka 4.
            command.arg(if CURRENT.contains(&name) {
                "-Dpatience.ms=18000"
            } else {
                "-Dpatience.ms=8000"
            });
            command
                .arg("-cp")
                .arg(format!("{}:{}", jars.display(), classes.display()))
                .arg("Client");
            command
        }
        ("python", _) => {
            let python = python("kafka-python", "../real_kafka/upgrade/old_clients/requirements.txt").join("python");
            let mut command = mortal(python);
            command.arg(project(SOURCES).join("client.py"));
            command
        }
        _ => {
            let program = cache_folder().join("sarama/client");
            assert!(
                program.is_file(),
                "the Sarama client is missing; install it with: sh tests/install.sh full"
            );
            mortal(program)
        }
    }
}

fn finished(name: &'static str, mut process: Jvm, log: &Path) -> Client {
    let began = Instant::now();
    let text = eventually(LIMIT, || {
        let has_ended = process.ended().is_some();
        let text = fs::read_to_string(log).unwrap_or_default();
        require(has_ended || text.lines().any(|line| line == "done"), || {
            format!("{name} doesn't finish:\n{text}")
        })?;
        Ok(text)
    });
    let outcome = ["produced", "consumed", "committed"].map(|it| text.contains(&format!("{it}=true")));
    println!("{name}: {outcome:?} after {:?}", began.elapsed());
    Client {
        name,
        outcome,
        _process: process,
    }
}

fn compile(folder: &Path) {
    let mut compiler = Command::new(java_17("javac"));
    compiler
        .arg("-cp")
        .arg(client_class_path("0.10.2.2"))
        .arg("-d")
        .arg(folder.join("client"));
    let output = compiler
        .arg(project(SOURCES).join("Client.java"))
        .output()
        .expect("javac starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

fn clients(cluster: &Cluster, more: &[&str]) -> Value {
    let scrapes = cluster
        .broker_ids()
        .map(|id| format!("{id}={}", cluster.scrape(id)))
        .collect::<Vec<_>>()
        .join(",");
    let flags = ["-b", &cluster.bootstrap_servers(), "--metrics", &scrapes].map(ToOwned::to_owned);
    run(&[&["clients", "4.4"], more].concat(), &flags)
}

fn requests(document: &Value) -> Vec<String> {
    let requests = document["requests"].as_array().expect("requests").iter();
    requests
        .map(|old| format!("{} {}", old["request"].as_str().expect("a name"), old["version"]))
        .collect()
}

/// The client id of each request that the brokers have logged.
fn logged(cluster: &Cluster) -> Vec<String> {
    let log = |id| cluster.lab().log_text(id);
    let logs: String = cluster.broker_ids().map(log).collect();
    let ids = logs
        .lines()
        .filter_map(|line| line.split_once("\"clientId\":\"")?.1.split('"').next());
    ids.map(ToOwned::to_owned).collect()
}

#[test]
#[ignore = "takes minutes and isn't about the migration, so only a slice runs it"]
fn clients_that_fail_on_kafka_4_are_found_before() {
    let kafka = Distribution::fetch(KAFKA);
    let broker_metrics_url = &[Flavour::CpAnsible, Flavour::Strimzi, Flavour::Ungated];
    let cluster = Cluster::start(
        &kafka,
        Shape {
            brokers: 3,
            topics: true,
            broker_metrics_url,
            ..SMALLEST
        },
    );
    compile(cluster.folder());

    let current = start(&CURRENT, &cluster);
    assert!(current.iter().all(|client| client.outcome == [true; 3]));
    let healthy = clients(&cluster, &["--observed", "1s"]);
    assert_eq!(
        (&healthy["exit_code"], requests(&healthy)),
        (&json!(0), vec![]),
        "{healthy:#}"
    );
    let too_short = clients(&cluster, &[]);
    assert_eq!(too_short["exit_code"], 3, "{too_short:#}");

    let old = start(&OLD, &cluster);
    assert!(old.iter().all(|client| client.outcome == [true; 3]));
    let found = clients(&cluster, &["--observed", "1s"]);
    assert_eq!(found["exit_code"], 1, "{found:#}");
    assert_eq!(requests(&found), ["Produce 2", "FetchConsumer 3", "OffsetCommit 1"]);
    assert_eq!(
        found["requests"][0]["brokers"],
        json!(["broker/1", "broker/2", "broker/3"]),
        "every exporter"
    );
    let senders = found["possible_senders"].as_array().expect("senders");
    assert!(
        OLD.iter()
            .all(|name| senders.iter().any(|sender| sender["client_id"] == *name)),
        "{found:#}"
    );

    assert!(logged(&cluster).is_empty(), "the log is off");
    let commands = found["next_actions"][0]["commands"].as_array().expect("commands");
    let [on, _, off] = [0, 1, 2].map(|index| commands[index].as_str().expect("a command"));
    by_hand::run(on, &kafka, cluster.folder());
    // Sarama only commits after it has received a record.
    let producer = start(&["java-2.0.1"], &cluster);
    // The commit waits behind a fetch on the same connection.
    _ = within(LIMIT, || {
        OLD.iter()
            .all(|name| logged(&cluster).iter().any(|id| id == name))
            .then_some(())
            .ok_or(())
    });
    by_hand::run(off, &kafka, cluster.folder());
    let logged_requests = logged(&cluster);
    thread::sleep(Duration::from_secs(1));
    assert_eq!(
        logged(&cluster).len(),
        logged_requests.len(),
        "the log is off again, although old clients still poll"
    );
    let logged_clients: BTreeSet<String> = logged_requests.into_iter().collect();
    drop((current, old, producer));
    // A broker counts a fetch when it answers it, which takes up to 500 ms without new records.
    thread::sleep(Duration::from_secs(1));

    let recording = cluster.folder().join("earlier.json").display().to_string();
    clients(&cluster, &["--snapshot", &recording]);
    let unchanged = clients(&cluster, &["--since", &recording]);
    assert!(unchanged["requests"][0]["none_since"].is_string(), "{unchanged:#}");
    thread::sleep(Duration::from_secs(1));
    let upgraded = clients(&cluster, &["--since", &recording, "--observed", "1s"]);
    assert_eq!(
        (&upgraded["exit_code"], requests(&upgraded)),
        (&json!(0), vec![]),
        "{upgraded:#}"
    );

    let kafka_4 = Cluster::born_in_kraft(
        &Distribution::fetch("4.4.0"),
        Shape {
            topics: true,
            ..SMALLEST
        },
    );
    compile(kafka_4.folder());
    let all = start(&[&CURRENT[..], &OLD].concat(), &kafka_4);
    let failed = all
        .iter()
        .filter(|client| client.outcome != [true; 3])
        .map(|client| client.name.to_owned());
    assert_eq!(failed.collect::<BTreeSet<_>>(), logged_clients);
    let outcomes = all
        .iter()
        .map(|client| (client.name, client.outcome))
        .collect::<Vec<_>>();
    assert!(outcomes.contains(&("java-0.10.2.2", [false; 3])), "{outcomes:?}");
    assert!(
        outcomes.contains(&("sarama-1.38.1", [true, true, false])),
        "{outcomes:?}"
    );
}

/// Kafka 3.7 to 3.9.0 count requests as deprecated that Kafka 4 supports, such as `Produce` 3 of Java 0.11 to 2.0. With
/// 3.9.1, only `JoinGroup` remains.
#[test]
#[ignore = "needs further releases"]
fn current_clients_cause_no_false_alarm_on_earlier_releases() {
    for (version, has_own_alarm) in [("3.7.2", true), ("3.9.1", false)] {
        let cluster = Cluster::start(
            &Distribution::fetch(version),
            Shape {
                topics: true,
                ..SMALLEST
            },
        );
        compile(cluster.folder());
        let current = start(&CURRENT, &cluster);
        assert!(current.iter().all(|client| client.outcome == [true; 3]), "{version}");
        let scrape = cluster.page_text(1).expect("metrics");
        assert_eq!(
            scrape.contains("name=\"DeprecatedRequestsPerSec\""),
            has_own_alarm,
            "{version}"
        );
        let document = clients(&cluster, &["--observed", "1s"]);
        assert_eq!(
            (&document["exit_code"], requests(&document)),
            (&json!(0), vec![]),
            "{version}: {document:#}"
        );
    }
}
