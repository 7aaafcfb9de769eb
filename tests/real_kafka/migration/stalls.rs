//! Migrations that are stuck although the controllers run and every reachable node has the migration flag.
//! Also a lost quorum, whose gauges all look healthy.
//! No safety check blocks these cases, and no stage that needs the metadata migration is complete.

use std::thread::sleep;
use std::time::Duration;

use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases;
use crate::harness::phases::{Expected, LATER, MIGRATES_METADATA, PhaseTable, STAGES, ask, waits, waits_for, whole};
use crate::harness::verdict::Verdict::{Complete, NotYet, Unknown};
use crate::monitoring::waiting::assert_wait_ends_without_progress;
use crate::{KAFKA, MIGRATION, PRE_MIGRATION};

/// Longer than a metadata migration takes on such a small cluster.
const NO_COPY_COMES: Duration = Duration::from_secs(8);

const DEAD_BROKER: &[Expected] = &[Expected {
    phase: "a dead broker owns replicas",
    verdicts: [Complete, NotYet, NotYet, NotYet],
    why: "the metadata migration waits for a dead broker, and PRE_MIGRATION proves that it has not started",
}];

#[test]
fn dead_broker_with_replicas_stalls_the_metadata_migration() {
    let mut walk = PhaseTable::along("dead-broker", DEAD_BROKER, whole);
    let mut cluster = Cluster::start(
        &Distribution::fetch(KAFKA),
        Shape {
            brokers: 2,
            controllers: 1,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.kill(2);
    walk.watch("a broker is dead", &mut cluster, LATER, |cluster| {
        cluster.provision_controllers();
        cluster.restart_broker(1, BrokerMode::Migration);
        sleep(NO_COPY_COMES);
    });
    walk.judge("a dead broker owns replicas", &cluster);
    assert_eq!(causes(&cluster), ["shown: assigned-brokers-registered"]);
    assert_eq!(waits(&cluster), expected_waits("assigned-brokers-registered broker/2"));
    walk.end(1);
}

const OTHER_PROTOCOL: &[Expected] = &[Expected {
    phase: "brokers of another IBP",
    verdicts: [Complete, NotYet, NotYet, NotYet],
    why: "the controllers register only brokers whose inter.broker.protocol.version matches metadata.version",
}];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn wrong_inter_broker_protocol_version_stalls_the_migration() {
    let mut walk = PhaseTable::along("other-protocol", OTHER_PROTOCOL, whole);
    let mut cluster = Cluster::start(&Distribution::fetch(KAFKA), SMALLEST);
    cluster.provision_controllers();
    cluster.set_protocol_version("3.8");
    walk.watch("a broker of another IBP joins", &mut cluster, LATER, |cluster| {
        cluster.restart_broker(1, BrokerMode::Migration);
        sleep(NO_COPY_COMES);
    });
    walk.judge("brokers of another IBP", &cluster);
    assert_eq!(
        causes(&cluster),
        ["shown: brokers-protocol-version", "shown: brokers-registered"]
    );
    assert_eq!(waits(&cluster), expected_waits("brokers-protocol-version broker/1"));
    assert_wait_ends_without_progress(&mut cluster);
    walk.end(1);
}

const STALE_MIGRATION: &[Expected] = &[Expected {
    phase: "a stale migration znode",
    verdicts: [Complete, NotYet, NotYet, NotYet],
    why: "the migration driver finds the old znode, assumes that the metadata has been migrated, and waits forever",
}];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn stale_migration_znode_stalls_the_second_migration() {
    let mut walk = PhaseTable::along("stale-migration", STALE_MIGRATION, whole);
    let mut cluster = Cluster::start(
        &Distribution::fetch(KAFKA),
        Shape {
            brokers: 1,
            controllers: 1,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.provision_controllers();
    cluster.restart_broker(1, BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    cluster.remove_controllers();
    cluster.return_to_zookeeper(&["/controller"]);
    cluster.restart_broker(1, BrokerMode::Zookeeper);
    walk.watch("a stale znode keeps the copy away", &mut cluster, LATER, |cluster| {
        cluster.provision_controllers();
        cluster.restart_broker(1, BrokerMode::Migration);
        sleep(NO_COPY_COMES);
        // The controller skips the copy, and sends its empty metadata to the broker.
        cluster.await_no_topics();
        cluster.await_state(PRE_MIGRATION);
    });
    // Check this first, because the cause changes a minute after the last broker has registered.
    assert_eq!(causes(&cluster), ["shown: driver-polls"]);
    walk.judge("a stale migration znode", &cluster);
    // The broker no longer lists topics, so undeclared brokers can't be ruled out.
    let told = waits(&cluster);
    assert!(
        told[0].starts_with("driver-") && told[1].starts_with("driver-"),
        "{told:?}"
    );
    assert_eq!(told[2..], ["", "", ""]);
    walk.end(1);
}

const LOST_RACE: &[Expected] = &[
    Expected {
        phase: "a driver that polls no more",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "the migration driver of the leader is stuck",
    },
    Expected {
        phase: "all controllers started anew",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "all migration drivers poll again",
    },
];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn leader_with_a_stuck_driver_stalls_the_migration() {
    let mut walk = PhaseTable::on("3.5.2", "lost-race", LOST_RACE, whole);
    let mut cluster = Cluster::start(
        &Distribution::fetch("3.5.2"),
        Shape {
            brokers: 1,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.provision_controllers();
    // On a busy machine, only every third race has a loser.
    let stuck = (0..25).find_map(|_race| {
        cluster.stop_controllers();
        Some(cluster.race_for_migration()).filter(|stuck| !stuck.is_empty())
    });
    cluster.elect_without_restart(&stuck.expect("a stuck migration driver in 25 attempts"));
    cluster.restart_broker(1, BrokerMode::Migration);
    // A working driver polls at least once a minute. The rest is the duration of a probe.
    sleep(Duration::from_secs(62));
    walk.judge("a driver that polls no more", &cluster);
    // Only the log shows since when all conditions are met.
    assert_eq!(
        waits(&cluster),
        ["driver-stalled", "driver-stalled", "", "", "driver-stalled"]
    );
    assert_eq!(causes(&cluster), ["shown: driver-stalled"]);

    // Restarting only the leader doesn't help, because the next leader is elected while it is down.
    let leader = cluster.leader();
    cluster.restart_controller(leader, ControllerMode::Flagged);
    sleep(NO_COPY_COMES);
    let next = cluster.leader();
    let last = cluster.last_driver_log_line(next);
    assert!(
        last.ends_with(&format!(
            "Missing apiVersion from nodes: [{leader}] (org.apache.kafka.metadata.migration.KRaftMigrationDriver)"
        )) || last.contains("PollEvent"),
        "controller {next}: {last}"
    );

    cluster.stop_controllers();
    cluster.start_controllers();
    cluster.await_state(MIGRATION);
    walk.judge("all controllers started anew", &cluster);
    walk.end(1 + 2);
}

const UNREADY: &[Expected] = &[
    Expected {
        phase: "nobody has begun",
        verdicts: [NotYet; 4],
        why: "a controller doesn't have the migration flag",
    },
    Expected {
        phase: "one broker flagged",
        verdicts: [NotYet; 4],
        why: "the same",
    },
    Expected {
        phase: "all flagged",
        verdicts: [NotYet; 4],
        why: "the metadata migration waits for the controller without the migration flag",
    },
    Expected {
        phase: "a broker finds no controller",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "the metadata migration waits for the broker with a wrong controller address",
    },
];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn misconfigured_controller_or_broker_stalls_the_migration() {
    let mut walk = PhaseTable::along("unready", UNREADY, whole);
    let mut cluster = Cluster::start(
        &Distribution::fetch(KAFKA),
        Shape {
            brokers: 2,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.provision_controllers_with_unflagged_last();
    let unready = *cluster.controller_ids().end();
    let controller = format!("controllers-ready controller/{unready}");
    walk.judge("nobody has begun", &cluster);
    // No broker knows the controllers yet, so one address isn't enough to find them.
    assert_eq!(waits(&cluster)[..4], expected_waits(&controller)[..4]);
    cluster.restart_broker(1, BrokerMode::Migration);
    walk.judge("one broker flagged", &cluster);
    assert_eq!(waits(&cluster), expected_waits(&controller));
    cluster.restart_broker_that_cannot_rejoin(2, BrokerMode::MigrationAstray);
    sleep(NO_COPY_COMES);
    walk.judge("all flagged", &cluster);
    assert_eq!(waits(&cluster)[..4], expected_waits(&controller)[..4]);

    cluster.restart_controller(unready, ControllerMode::Flagged);
    sleep(NO_COPY_COMES);
    walk.judge("a broker finds no controller", &cluster);
    let astray = "brokers-reach-controllers broker/2";
    assert_eq!(waits(&cluster)[..4], expected_waits(astray)[..4]);
    // Broker 2 has a wrong controller address, so use broker 1.
    let other = ["-b".to_owned(), cluster.endpoint(1).to_string()];
    assert_eq!(waits_for(&ask(MIGRATES_METADATA, &other)), astray);
    walk.end(1);
}

const LOST_QUORUM: &[Expected] = &[Expected {
    phase: "the quorum is lost",
    verdicts: [Unknown, Unknown, NotYet, NotYet],
    why: "only one of three controllers responds, and its healthy gauges prove nothing",
}];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn quorum_lost_during_dual_write_is_reported_as_unknown() {
    let mut walk = PhaseTable::along("lost-quorum", LOST_QUORUM, whole);
    let mut cluster = Cluster::start(
        &Distribution::fetch(KAFKA),
        Shape {
            brokers: 1,
            controllers: 3,
            topics: false,
            ..SMALLEST
        },
    );
    cluster.provision_controllers();
    cluster.restart_broker(1, BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    // Keep the leader, whose metrics are the most credible.
    let leader = cluster.leader();
    for id in cluster.controller_ids().filter(|id| *id != leader) {
        cluster.kill(id);
    }
    sleep(Duration::from_secs(12));
    walk.watch("the quorum is lost", &mut cluster, &STAGES, |_| ());
    walk.judge("the quorum is lost", &cluster);
    walk.end(0);
}

/// Expected result of `waits`. Without both metrics and the log, the state of the migration is unknown.
fn expected_waits(clause: &str) -> [&str; 5] {
    [clause, clause, clause, "", clause]
}

/// Causes of the missing metadata migration, each with its status.
fn causes(cluster: &Cluster) -> Vec<String> {
    let word = |value: &serde_json::Value| value.as_str().expect("a word").to_owned();
    let causes = phases::causes(&ask(MIGRATES_METADATA, &whole(cluster)));
    causes
        .iter()
        .map(|cause| format!("{}: {}", word(&cause["status"]), word(&cause["id"])))
        .collect()
}
