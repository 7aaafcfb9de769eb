//! Rolls a migration back from KRaft brokers to plain ZooKeeper, then migrates again.

use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases::{Expected, PhaseTable, whole};
use crate::harness::verdict::Verdict::{Complete, NotYet, Unknown};
use crate::{KAFKA, MIGRATION, POST_MIGRATION};

const BACK_AND_AGAIN: &[Expected] = &[
    Expected {
        phase: "all brokers on KRaft",
        verdicts: [Complete, Complete, Complete, NotYet],
        why: "only the controllers are left, and a rollback is still possible",
    },
    Expected {
        phase: "one broker back",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "one broker runs KRaft, and the other is in migration mode",
    },
    Expected {
        phase: "all brokers back",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "all brokers are in migration mode, as before the switch to KRaft",
    },
    Expected {
        phase: "controllers removed",
        verdicts: [Unknown, Unknown, NotYet, NotYet],
        why: "the brokers still have the migration flag, but no controller reports the migration state",
    },
    Expected {
        phase: "a broker is the controller",
        verdicts: [Unknown, Unknown, NotYet, NotYet],
        why: "a broker is the controller again, and no KRaft controller responds",
    },
    Expected {
        phase: "one broker without the flag",
        verdicts: [Unknown, NotYet, NotYet, NotYet],
        why: "one broker is not in migration mode",
    },
    Expected {
        phase: "back on ZooKeeper",
        verdicts: [Unknown, NotYet, NotYet, NotYet],
        why: "the cluster is in the same state as before the first attempt",
    },
    Expected {
        phase: "second attempt: controllers",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "the new quorum has no data of the first attempt",
    },
    Expected {
        phase: "second attempt: copied",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "Kafka has migrated the metadata again",
    },
    Expected {
        phase: "second attempt: finalized",
        verdicts: [Complete, Complete, Complete, Complete],
        why: "the second migration is finalized",
    },
];

#[test]
fn rollback_to_zookeeper_and_second_migration() {
    let kafka = Distribution::fetch(KAFKA);
    let mut walk = PhaseTable::along("back", BACK_AND_AGAIN, whole);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            brokers: 2,
            controllers: 1,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.provision_controllers();
    cluster.restart_brokers(BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    cluster.restart_brokers(BrokerMode::Kraft);
    walk.judge("all brokers on KRaft", &cluster);

    cluster.restart_broker(1, BrokerMode::Migration);
    walk.judge("one broker back", &cluster);
    cluster.restart_broker(2, BrokerMode::Migration);
    walk.judge("all brokers back", &cluster);
    cluster.remove_controllers();
    walk.judge("controllers removed", &cluster);
    cluster.return_to_zookeeper(&["/controller", "/migration"]);
    walk.judge("a broker is the controller", &cluster);
    cluster.restart_broker(1, BrokerMode::Zookeeper);
    walk.judge("one broker without the flag", &cluster);
    cluster.restart_broker(2, BrokerMode::Zookeeper);
    walk.judge("back on ZooKeeper", &cluster);

    cluster.provision_controllers();
    walk.judge("second attempt: controllers", &cluster);
    cluster.restart_brokers(BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    walk.judge("second attempt: copied", &cluster);
    cluster.restart_brokers(BrokerMode::Kraft);
    cluster.restart_controller(3001, ControllerMode::Finalized);
    cluster.await_state(POST_MIGRATION);
    walk.judge("second attempt: finalized", &cluster);
    walk.end(3 + 2 + 2 + 1 + 2 + 4);
}
