//! Gates before each step: wrong settings, and a dual write that has stopped although every metric looks healthy.

use std::thread::sleep;
use std::time::Duration;

use serde_json::Value;

use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ZOOKEEPER};
use crate::harness::phases::{run, whole, without};
use crate::harness::polling::{eventually, require, within};
use crate::harness::{ask, tools};
use crate::{KAFKA, MIGRATION};

/// Longer than `zookeeper.session.timeout.ms` of the nodes.
const SESSION_EXPIRES: Duration = Duration::from_secs(9);
/// For replicas to be in sync again, and for the controllers to catch up with ZooKeeper.
const PATIENCE: Duration = Duration::from_mins(1);
/// A healthy cluster must pass a gate this many times in a row.
const TIMES: usize = 20;

#[test]
fn gates_report_all_wrong_settings_at_once() {
    let kafka = Distribution::fetch(KAFKA);
    let shape = Shape {
        brokers: 2,
        topics: true,
        authorizer: true,
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&kafka, shape);
    let only_brokers = |cluster: &Cluster| without(&without(&whole(cluster), "--metrics"), "-C");
    assert_eq!(exit(&open("quorum-provisioned", &only_brokers(&cluster))), 0);

    let two_disks = cluster.lab().home(1).join("second-disk").display().to_string();
    cluster.restart_edited(1, |text| {
        let text = text.replace("inter.broker.protocol.version=3.9", "inter.broker.protocol.version=3.3");
        text.replace("\nnum.network", &format!(",{two_disks}\nnum.network"))
    });
    let closed = run(&["gate", "quorum-provisioned"], &only_brokers(&cluster));
    assert_eq!(exit(&closed), 2, "{closed:#}");
    assert_problem(&closed, "protocol-allows-migration", "can't start in migration mode");
    assert_problem(
        &closed,
        "log-dirs-allow-migration",
        "multiple log directories (aka JBOD)",
    );

    cluster.restart_edited(1, |text| {
        let text = text.replace("inter.broker.protocol.version=3.3", "inter.broker.protocol.version=3.8");
        text.replace(&format!(",{two_disks}"), "")
    });
    until(|| run(&["health"], &only_brokers(&cluster)), 0);
    let closed = run(&["gate", "quorum-provisioned"], &only_brokers(&cluster));
    assert_eq!(
        (exit(&closed), &closed["problems"][0]["id"]),
        (2, &"one-protocol-version".into()),
        "{closed:#}"
    );
    cluster.provision_controllers();
    cluster.restart_edited(3001, |text| {
        let kept = |line: &&str| !line.starts_with("authorizer") && !line.starts_with("inter.broker.listener");
        let rest: Vec<&str> = text.lines().filter(kept).collect();
        rest.join("\n") + "\ninter.broker.listener.name=OUTSIDE\n"
    });
    assert_eq!(exit(&run(&["gate", "quorum-provisioned"], &whole(&cluster))), 4);
    let closed = run(&["gate", "brokers-in-migration"], &whole(&cluster));
    assert_eq!(exit(&closed), 2, "{closed:#}");
    assert_problem(
        &closed,
        "protocol-matches-controllers",
        "does not support finalized version",
    );
    assert_problem(
        &closed,
        "controller-knows-listener",
        "does not have the current inter.broker.listener",
    );
    assert_problem(&closed, "controller-has-authorizer", "Security features are disabled");
}

/// Before each step, while a producer writes as fast as it can.
#[test]
#[ignore = "takes three minutes, so only a slice runs it"]
fn gates_stay_open_under_load() {
    let kafka = Distribution::fetch(KAFKA);
    let shape = Shape {
        brokers: 3,
        controllers: 3,
        topics: true,
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&kafka, shape);
    passes(&kafka, &cluster, "quorum-provisioned");
    cluster.provision_controllers();
    passes(&kafka, &cluster, "brokers-in-migration");
    cluster.restart_brokers(BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    passes(&kafka, &cluster, "brokers-migrated");
    cluster.restart_brokers(BrokerMode::Kraft);
    passes(&kafka, &cluster, "finalized");
}

fn passes(kafka: &Distribution, cluster: &Cluster, stage: &str) {
    let flags = whole(cluster);
    open(stage, &flags);
    let producer = tools::load(kafka, cluster, "orders", 100_000_000, -1);
    for time in 0..TIMES {
        let document = run(&["gate", stage], &flags);
        assert_eq!(exit(&document), 0, "{stage}, time {time}: {document:#}");
    }
    producer.stop();
}

#[test]
fn stopped_dual_write_closes_the_gate_until_it_is_fixed() {
    let kafka = Distribution::fetch(KAFKA);
    let shape = Shape {
        brokers: 2,
        controllers: 3,
        topics: true,
        ..SMALLEST
    };
    let mut cluster = Cluster::migrating(&kafka, shape);
    let flags = whole(&cluster);
    open("brokers-migrated", &flags);

    let closed = stop_dual_write(&mut cluster, &flags);
    assert_problem(&closed, "dual-write-active", "without changing its configuration");
    assert_eq!(exit(&run(&["stage", "brokers-in-migration"], &flags)), 2);
    assert_eq!(exit(&run(&["health"], &flags)), 2);

    let restarted = closed["next_actions"][0]["nodes"][0]
        .as_str()
        .expect("a node")
        .to_owned();
    let id = restarted
        .strip_prefix("controller/")
        .expect("a controller")
        .parse()
        .expect("an id");
    cluster.stop(id);
    cluster.start_again(id);
    until(|| run(&["gate", "brokers-migrated"], &flags), 0);
    let leader = cluster.leader();
    ask::create_topic(cluster.endpoint(leader), "later", 1, 2).expect("a topic");
    until(|| Value::from(u8::from(!knows(&cluster, "later"))), 0);
}

/// ZooKeeper is away for longer than its session timeout while the controllers elect another leader. Kafka doesn't stop
/// in every attempt. Returns the closed gate.
fn stop_dual_write(cluster: &mut Cluster, flags: &[String]) -> Value {
    for _attempt in 0..5 {
        cluster.hold(ZOOKEEPER, true);
        let leader = cluster.leader();
        cluster.kill(leader);
        assert_ne!(cluster.leader(), leader);
        sleep(SESSION_EXPIRES);
        cluster.hold(ZOOKEEPER, false);
        cluster.start_again(leader);
        let blocked = within(PATIENCE / 3, || {
            let document = run(&["gate", "brokers-migrated"], flags);
            if exit(&document) == 2 { Ok(document) } else { Err(()) }
        });
        if let Ok(document) = blocked {
            return document;
        }
    }
    panic!("the controllers write to ZooKeeper after five elections without it");
}

fn knows(cluster: &Cluster, topic: &str) -> bool {
    let metadata = ask::metadata(cluster.any_broker()).expect("metadata");
    metadata
        .topics
        .iter()
        .any(|it| it.name.as_ref().is_some_and(|name| name.as_str() == topic))
}

/// The cluster was changed a moment ago, so the gate may take some time to open.
fn open(stage: &str, flags: &[String]) -> Value {
    until(|| run(&["gate", stage], flags), 0)
}

pub(crate) fn until(look: impl Fn() -> Value, expected: u64) -> Value {
    eventually(PATIENCE, || {
        let document = look();
        require(exit(&document) == expected, || {
            format!("expected exit code {expected}: {document:#}")
        })?;
        Ok(document)
    })
}

pub(crate) fn exit(document: &Value) -> u64 {
    document
        .as_u64()
        .unwrap_or_else(|| document["exit_code"].as_u64().expect("a code"))
}

pub(crate) fn assert_problem(document: &Value, id: &str, kafkas_error: &str) {
    let problems = document["problems"].as_array().expect("problems");
    let problem = problems.iter().find(|problem| problem["id"] == id);
    let fix = problem.unwrap_or_else(|| panic!("no {id}: {document:#}"))["fix"]
        .as_str()
        .expect("a fix");
    assert!(fix.contains(kafkas_error), "{id}: {fix}");
}
