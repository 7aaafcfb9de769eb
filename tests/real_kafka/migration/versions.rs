//! The same migration on every Kafka version that supports it. 3.4 reports neither migration flags nor the state.
//! Use `-- --include-ignored` to run all versions.

use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases::{Expected, PhaseTable, STAGES, ask, brokers, controllers, whole};
use crate::harness::verdict::Verdict;
use crate::harness::verdict::Verdict::{Blocked, Complete, NotYet, Unknown};
use crate::{MIGRATION, POST_MIGRATION};

const FORWARD: &[Expected] = &[
    Expected {
        phase: "pure ZooKeeper",
        verdicts: [Unknown, NotYet, NotYet, NotYet],
        why: "no controller answers",
    },
    Expected {
        phase: "controllers up",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "no broker is in migration mode",
    },
    Expected {
        phase: "one broker flagged",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "the other broker is not in migration mode",
    },
    Expected {
        phase: "all in migration mode",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "Kafka has migrated the metadata",
    },
    Expected {
        phase: "one broker on KRaft",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "the other broker doesn't run KRaft",
    },
    Expected {
        phase: "all brokers on KRaft",
        verdicts: [Complete, Complete, Complete, NotYet],
        why: "only the controllers are left",
    },
    Expected {
        phase: "one controller without the flag",
        verdicts: [Complete, Complete, Complete, NotYet],
        why: "the other controllers still have the migration flag",
    },
    Expected {
        phase: "finalized",
        verdicts: [Complete, Complete, Complete, Complete],
        why: "the migration is finalized",
    },
];

const FORWARD_BLIND: &[[Verdict; 4]] = &[
    [Unknown, NotYet, NotYet, NotYet],
    [Complete, NotYet, NotYet, NotYet],
    [Complete, NotYet, NotYet, NotYet],
    [Complete, Unknown, NotYet, NotYet],
    [Complete, Complete, NotYet, NotYet],
    [Complete, Complete, Complete, NotYet],
    [Complete, Complete, Complete, NotYet],
    [Complete, Complete, Complete, Unknown],
];

/// The limit is low enough for a few snapshots during the migration.
const SHAPE: Shape = Shape {
    brokers: 2,
    controllers: 3,
    topics: true,
    jmx: true,
    snapshot_bytes: Some(4_000),
    ..SMALLEST
};

fn forward(version: &'static str) {
    let kafka = Distribution::fetch(version);
    let walk = PhaseTable::on(version, "forward", FORWARD, whole)
        .blind(FORWARD_BLIND)
        .by_hand(&kafka);
    let mut walk = walk.by_one_address("one broker flagged");
    let cluster = walk_forward(version, &mut walk);
    walk.end(1 + 1 + 2 + 2 + 3 + 3 + 4);
    assert_only_foreign_controllers_block(&cluster, &Cluster::born_in_kraft(&kafka, SMALLEST));
}

/// Controllers of another cluster block every stage. Metrics of another cluster change nothing.
fn assert_only_foreign_controllers_block(own: &Cluster, other: &Cluster) {
    let scrapes = ["--metrics".to_owned(), other.scrapes()];
    let strange = [&brokers(own)[..], &controllers(other), &scrapes].concat();
    let own_controllers = [&brokers(own)[..], &controllers(own), &scrapes].concat();
    for stage in STAGES {
        assert_eq!(
            Verdict::of(&ask(stage, &strange)),
            Blocked,
            "{stage} with another cluster's controllers"
        );
        let document = ask(stage, &own_controllers);
        assert_eq!(
            Verdict::of(&document),
            Complete,
            "{stage} with another cluster's metrics: {document:#}"
        );
    }
}

fn walk_forward(version: &'static str, walk: &mut PhaseTable) -> Cluster {
    let kafka = Distribution::fetch(version);
    let mut cluster = Cluster::start(&kafka, SHAPE);
    walk.judge("pure ZooKeeper", &cluster);
    cluster.provision_controllers();
    walk.judge("controllers up", &cluster);
    cluster.restart_broker(1, BrokerMode::Migration);
    walk.judge("one broker flagged", &cluster);
    cluster.restart_broker(2, BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    walk.judge("all in migration mode", &cluster);
    cluster.restart_broker(1, BrokerMode::Kraft);
    walk.judge("one broker on KRaft", &cluster);
    cluster.restart_broker(2, BrokerMode::Kraft);
    walk.judge("all brokers on KRaft", &cluster);
    // Restart the leader first. It returns as a follower without the migration flag, and the state doesn't change.
    let leader = cluster.leader();
    cluster.restart_controller(leader, ControllerMode::Finalized);
    walk.judge("one controller without the flag", &cluster);
    for id in cluster.controller_ids().filter(|id| *id != leader) {
        cluster.restart_controller(id, ControllerMode::Finalized);
    }
    cluster.await_state(POST_MIGRATION);
    walk.judge("finalized", &cluster);
    walk.hold_log(&mut cluster, &kafka);
    cluster
}

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn forward_on_3_5() {
    forward("3.5.2");
}

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn forward_on_3_6() {
    forward("3.6.2");
}

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn forward_on_3_7() {
    forward("3.7.2");
}

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn forward_on_3_8() {
    forward("3.8.1");
}

/// 3.4 reports only the API versions and the quorum.
const ON_3_4: &[Expected] = &[
    Expected {
        phase: "pure ZooKeeper",
        verdicts: [Unknown, NotYet, NotYet, NotYet],
        why: "no controller answers, and no broker has joined the migration",
    },
    Expected {
        phase: "controllers up",
        verdicts: [Unknown, NotYet, NotYet, NotYet],
        why: "the controllers don't report the migration flag, and no broker has joined",
    },
    Expected {
        phase: "one broker flagged",
        verdicts: [Unknown, NotYet, NotYet, NotYet],
        why: "the other broker hasn't joined the migration",
    },
    Expected {
        phase: "all in migration mode",
        verdicts: [Unknown, Unknown, NotYet, NotYet],
        why: "3.4 doesn't report the migration state",
    },
    Expected {
        phase: "one broker on KRaft",
        verdicts: [Unknown, Unknown, NotYet, NotYet],
        why: "the other broker uses ZooKeeper",
    },
    Expected {
        phase: "all brokers on KRaft",
        verdicts: [Complete, Unknown, Unknown, Unknown],
        why: "the API versions show KRaft brokers, but not leftover flags or the metadata migration",
    },
    Expected {
        phase: "one controller without the flag",
        verdicts: [Complete, Unknown, Unknown, Unknown],
        why: "as before",
    },
    Expected {
        phase: "finalized",
        verdicts: [Complete, Unknown, Unknown, Unknown],
        why: "3.4 doesn't report whether the migration is finalized",
    },
];

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn forward_on_3_4() {
    let mut walk = PhaseTable::on("3.4.1", "forward", ON_3_4, whole);
    walk_forward("3.4.1", &mut walk);
    walk.end(3);
}
