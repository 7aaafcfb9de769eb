//! Tests `health` on real clusters in every phase of a migration, under load, and with each kind of problem.

use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::harness::binary::{Snapshot, without_connection};
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases::{brokers, findings, run, whole};
use crate::harness::polling::poll;
use crate::harness::record::Recordings;
use crate::harness::tools::Move;
use crate::harness::verdict::Verdict::{Complete, NotYet};
use crate::harness::{ask, tools};
use crate::migration::node_identity::{assert_silent_broker_is_expected, verdicts_by_addresses};
use crate::{KAFKA, MIGRATION, POST_MIGRATION};

const RECORDINGS: Recordings = Recordings {
    version: KAFKA,
    series: "health",
};

/// How long a cluster may take to become healthy again after a change.
const PATIENCE: Duration = Duration::from_secs(40);
/// Number of probes under load, and how many run in parallel.
const LOOKS: usize = 40;
const ATTEMPTS: usize = 3;
const AT_ONCE: usize = 4;

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn every_phase_of_a_migration_is_healthy() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            brokers: 2,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    // There are no controllers yet, and `health` must not require any.
    let without_controllers = [brokers(&cluster), with_pages(&cluster)].concat();
    healthy("pure ZooKeeper", &without_controllers);

    // Metadata responses omit a topic whose deletion is pending.
    let controller = ask::metadata(cluster.endpoint(1)).expect("metadata").controller_id.0;
    let other = cluster.broker_ids().find(|id| *id != controller).expect("two brokers");
    cluster.stop(other);
    ask::delete_topic(cluster.endpoint(controller), "payments").expect("a deletion");
    let document = ails("a deletion that waits", "not_yet", &without_controllers);
    assert_eq!(findings(&document, "no-topic-deletion"), ["cluster not_yet"]);
    cluster.start_again(other);
    await_report("the topic is deleted", &without_controllers, |document| {
        document["verdict"] == "complete"
    });

    cluster.provision_controllers();
    healthy("controllers up", &everything(&cluster));
    assert_eq!(verdicts_by_addresses(&cluster), [Complete, NotYet, NotYet, NotYet]);
    cluster.restart_broker(1, BrokerMode::Migration);
    healthy("one broker flagged", &everything(&cluster));
    cluster.restart_broker(2, BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    let document = healthy("all in migration mode", &everything(&cluster));
    assert_eq!(document["cluster"]["kafka_versions"], serde_json::json!(["3.9"]));
    assert_eq!(verdicts_by_addresses(&cluster), [Complete, Complete, NotYet, NotYet]);
    cluster.restart_broker(1, BrokerMode::Kraft);
    healthy("one broker on KRaft", &everything(&cluster));
    let both = run(&["stage", "brokers-migrated", "--health"], &everything(&cluster));
    assert_eq!(both["verdict"], "not_yet");
    let findings_of_both = both["findings"].as_array().expect("findings");
    assert!(
        findings_of_both
            .iter()
            .any(|finding| finding["id"] == "no-offline-partition"),
        "{both:#}"
    );
    assert_eq!(findings(&both, "broker-runs-kraft"), ["broker 2 not_yet"]);
    cluster.restart_broker(2, BrokerMode::Kraft);
    healthy("all brokers on KRaft", &everything(&cluster));
    healthy("without metrics", &whole(&cluster)[..6]);
    let both = run(&["stage", "brokers-migrated", "--health"], &everything(&cluster));
    assert_eq!(both["verdict"], "complete");
    assert_eq!(verdicts_by_addresses(&cluster), [Complete, Complete, Complete, NotYet]);
    assert_silent_broker_is_expected(&cluster);
    await_healthy("a suspended broker continues", &cluster);
    for id in cluster.controller_ids() {
        cluster.restart_controller(id, ControllerMode::Finalized);
    }
    cluster.await_state(POST_MIGRATION);
    healthy("finalized", &everything(&cluster));

    let load = tools::load(&kafka, &cluster, "orders", 1_000_000, 1_000);
    let began = Instant::now();
    thread::scope(|scope| {
        for _ in 0..AT_ONCE {
            scope.spawn(|| {
                for _ in 0..LOOKS / AT_ONCE {
                    without_election(|| run(&["health"], &everything(&cluster)));
                }
            });
        }
    });
    println!(
        "under load: {LOOKS} looks complete in {:.1} s",
        began.elapsed().as_secs_f64()
    );
    drop(load);
}

#[test]
fn health_detects_each_problem() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::migrating(
        &kafka,
        Shape {
            brokers: 4,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    healthy("four brokers", &everything(&cluster));

    let mut three = everything(&cluster);
    three[3] = "1-3".to_owned();
    let document = ails("an unexpected fourth broker", "not_yet", &three);
    assert_eq!(findings(&document, "no-unexpected-broker"), ["broker 4 not_yet"]);

    tools::produce(&kafka, &cluster, "orders", 20_000);
    let moved = replica_move(&cluster);
    moved.begin(&kafka, &cluster, 1_000);
    let document = ails("a throttled reassignment", "not_yet", &everything(&cluster));
    assert_eq!(findings(&document, "no-reassignment"), ["cluster not_yet"]);
    assert!(
        message(&document, "no-reassignment").contains("orders-0"),
        "{document:#}"
    );
    let advice = document["next_actions"][0]["text"].to_string();
    assert!(advice.contains("copy at up to 1 kB/s"), "{document:#}");
    let document = run(&["stage", "brokers-in-migration", "--health"], &everything(&cluster));
    assert_eq!(findings(&document, "no-reassignment"), ["cluster not_yet"]);
    moved.cancel(&kafka, &cluster);
    await_healthy("the reassignment is cancelled", &cluster);

    cluster.stop(4);
    let document = ails("a stopped broker", "not_yet", &everything(&cluster));
    assert_eq!(findings(&document, "no-under-replicated"), ["cluster not_yet"]);
    // ZooKeeper brokers continue to list a broker that the controllers have fenced.
    assert_eq!(findings(&document, "no-fenced-broker"), ["cluster not_yet"]);
    assert_eq!(findings(&document, "broker-answers"), ["broker 4 not_yet"]);
    cluster.start_again(4);
    await_healthy("the broker is back", &cluster);

    let leader = cluster.leader();
    let held = cluster
        .controller_ids()
        .find(|id| *id != leader)
        .expect("three controllers");
    cluster.hold(held, true);
    // The last fetch may be pending at the leader for another half second.
    thread::sleep(Duration::from_secs(1));
    let document = ails("a voter that does not fetch", "not_yet", &everything(&cluster));
    let expected = format!("controller {held} not_yet");
    assert_eq!(findings(&document, "voter-fetches"), [expected.as_str()]);
    cluster.hold(held, false);
    await_healthy("the voter fetches again", &cluster);

    for id in cluster.controller_ids().filter(|id| *id != held).collect::<Vec<_>>() {
        cluster.kill(id);
    }
    let seen: Vec<String> = (0..5)
        .map(|_| assert_unhealthy_or_unknown("a lost quorum", &everything(&cluster)))
        .collect();
    println!("a lost quorum: {seen:?}");
}

#[test]
fn health_is_unknown_without_topic_permissions() {
    let kafka = Distribution::fetch(KAFKA);
    let cluster = Cluster::born_in_kraft(
        &kafka,
        Shape {
            topics: true,
            authorizer: true,
            ..SMALLEST
        },
    );
    healthy("all rights", &everything(&cluster));
    ask::deny_describe(cluster.endpoint(3001), "payments").expect("a rule");
    // An ACL takes a moment to reach the broker.
    let document = await_report("one topic hidden", &everything(&cluster), |document| {
        document["verdict"] == "unknown"
    });
    assert_eq!(findings(&document, "all-topics-shown"), ["cluster unknown"]);
    ask::deny_describe(cluster.endpoint(3001), "*").expect("a rule");
    let document = await_report("every topic hidden", &everything(&cluster), |document| {
        findings(document, "topics-shown") == ["cluster unknown"]
    });
    assert_eq!(document["verdict"], "unknown");
    // Without metrics the number of topics is unknown, so an empty list doesn't prove health.
    let document = run(&["health"], &whole(&cluster)[..6]);
    assert_eq!(
        (document["verdict"].as_str(), findings(&document, "topics-shown").len()),
        (Some("unknown"), 1)
    );
}

/// Includes the metrics endpoints of the brokers.
fn everything(cluster: &Cluster) -> Vec<String> {
    let mut flags = whole(cluster);
    let all = with_pages(cluster);
    let place = flags.iter().position(|flag| flag == "--metrics").expect("pages");
    flags.splice(place..place + 2, all);
    flags
}

fn with_pages(cluster: &Cluster) -> Vec<String> {
    let brokers = cluster.broker_ids().map(|id| format!("{id}={}", cluster.scrape(id)));
    let all: Vec<String> = brokers.chain([cluster.scrapes()]).collect();
    ["--metrics".to_owned(), all.join(",")].into()
}

fn healthy(phase: &str, flags: &[String]) -> Value {
    let document = without_election(|| run_and_record(phase, flags));
    println!("{phase}: {}", document["verdict"]);
    document
}

/// The cluster must be healthy. On a busy machine, the quorum can elect a leader between two probes, so the check is
/// then repeated.
fn without_election(check: impl Fn() -> Value) -> Value {
    for _ in 0..ATTEMPTS {
        let document = check();
        if findings(&document, "leader-unchanged") != ["quorum not_yet"] {
            assert_eq!(document["verdict"], "complete", "{document:#}");
            return document;
        }
        println!("  the quorum has elected meanwhile: checked again");
    }
    panic!("an election interfered with every attempt");
}

fn await_healthy(phase: &str, cluster: &Cluster) {
    await_report(phase, &everything(cluster), |document| {
        document["verdict"] == "complete"
    });
}

fn ails(phase: &str, verdict: &str, flags: &[String]) -> Value {
    let document = run_and_record(phase, flags);
    println!("{phase}: {}: {}", document["verdict"], document["summary"]);
    assert_eq!(document["verdict"], verdict, "{phase}: {document:#}");
    document
}

/// Accepts `unknown` and `not_yet`.
fn assert_unhealthy_or_unknown(phase: &str, flags: &[String]) -> String {
    let document = run_and_record(phase, flags);
    let verdict = document["verdict"].as_str().expect("a verdict").to_owned();
    assert!(
        ["unknown", "not_yet"].contains(&verdict.as_str()),
        "{phase}: {document:#}"
    );
    verdict
}

fn await_report(phase: &str, flags: &[String], is_so: impl Fn(&Value) -> bool) -> Value {
    let began = Instant::now();
    let document = poll(PATIENCE, Duration::ZERO, || {
        let document = run_and_record(phase, flags);
        if is_so(&document) { Ok(document) } else { Err(document) }
    });
    let document = document.unwrap_or_else(|document| panic!("{phase}: {document:#}"));
    println!(
        "{phase}: {} after {:.1} s",
        document["verdict"],
        began.elapsed().as_secs_f64()
    );
    document
}

/// Runs `health`, keeps the recording, and checks that its replay gives the same report.
fn run_and_record(phase: &str, flags: &[String]) -> Value {
    let snapshot = Snapshot::new();
    let document = run(&["health"], &[flags, &[snapshot.flag()]].concat());
    let replayed = snapshot.replay_health();
    assert_eq!(
        without_connection(replayed),
        without_connection(document.clone()),
        "the replay differs from the live report"
    );
    RECORDINGS.keep(&snapshot, phase);
    document
}

fn message(document: &Value, id: &str) -> String {
    let findings = document["findings"].as_array().expect("findings");
    findings
        .iter()
        .find(|finding| finding["id"] == id)
        .map_or_default(|it| it["message"].to_string())
}

/// Moves a replica of `orders-0` to the broker that has none.
fn replica_move(cluster: &Cluster) -> Move<'static> {
    let metadata = ask::metadata(cluster.endpoint(1)).expect("metadata");
    let topic = metadata
        .topics
        .iter()
        .find(|topic| topic.name.as_ref().is_some_and(|name| name.0.as_str() == "orders"));
    let partitions = &topic.expect("the topic").partitions;
    let first = partitions
        .iter()
        .find(|partition| partition.partition_index == 0)
        .expect("a partition");
    let mut replicas: Vec<i32> = first.replica_nodes.iter().map(|id| id.0).collect();
    let other = cluster
        .broker_ids()
        .find(|id| !replicas.contains(id))
        .expect("a broker without a replica");
    *replicas.last_mut().expect("replicas") = other;
    Move {
        topic: "orders",
        partition: 0,
        replicas,
    }
}
