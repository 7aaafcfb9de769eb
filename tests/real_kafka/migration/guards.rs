//! Safety checks on real clusters. Each dangerous condition blocks every stage until it is resolved.

use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases::{Expected, LATER, PhaseTable, STAGES, ask, brokers, by_id, findings, run, waits, whole};
use crate::harness::verdict::Verdict::{Blocked, Complete, NotYet};
use crate::{KAFKA, MIGRATION, POST_MIGRATION};

const LOST_FLAGS: &[Expected] = &[
    Expected {
        phase: "all in migration mode",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "the migration is regular so far",
    },
    Expected {
        phase: "a standby without its flag",
        verdicts: [Blocked; 4],
        why: "its election would finalize the migration while brokers use ZooKeeper",
    },
    Expected {
        phase: "its flag is back",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "nothing was lost",
    },
    Expected {
        phase: "a broker without its flag",
        verdicts: [Blocked; 4],
        why: "the broker left the migration, or the quorum is from an earlier attempt",
    },
    Expected {
        phase: "the broker's flag is back",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "nothing was lost",
    },
    Expected {
        phase: "finalized by accident",
        verdicts: [Blocked; 4],
        why: "the state is POST_MIGRATION while brokers use ZooKeeper, so the cluster is split",
    },
    Expected {
        phase: "the flag put back too late",
        verdicts: [Blocked; 4],
        why: "POST_MIGRATION can't be undone",
    },
];

#[test]
fn lost_migration_flags_block_every_stage() {
    let kafka = Distribution::fetch(KAFKA);
    let mut walk = PhaseTable::along("lost-flags", LOST_FLAGS, by_id);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            brokers: 2,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.provision_controllers();
    cluster.restart_brokers(BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    walk.judge("all in migration mode", &cluster);

    let leader = cluster.leader();
    let forgetful = cluster
        .controller_ids()
        .find(|id| *id != leader)
        .expect("three controllers");
    cluster.restart_controller(forgetful, ControllerMode::Finalized);
    walk.watch("a standby has no flag", &mut cluster, &STAGES, |_| ());
    walk.judge("a standby without its flag", &cluster);
    let document = ask("brokers-in-migration", &by_id(&cluster));
    assert_eq!(
        findings(&document, "voter-without-flag"),
        [format!("controller {forgetful} blocked")]
    );
    assert_hidden_controllers_keep_the_leader_running(&mut cluster, forgetful);
    cluster.restart_controller(forgetful, ControllerMode::Flagged);
    walk.judge("its flag is back", &cluster);

    // The controllers keep the broker fenced, so its replicas never get back in sync.
    cluster.restart_broker_that_cannot_rejoin(2, BrokerMode::Zookeeper);
    walk.judge("a broker without its flag", &cluster);
    let document = ask("brokers-in-migration", &by_id(&cluster));
    assert_eq!(findings(&document, "broker-lost-migration-flag"), ["broker 2 blocked"]);
    let by_address = ask("brokers-in-migration", &whole(&cluster));
    assert_eq!(
        findings(&by_address, "broker-lost-migration-flag"),
        ["broker 2 blocked"],
        "the broker is also found without its id in the address"
    );
    cluster.restart_broker(2, BrokerMode::Migration);
    walk.judge("the broker's flag is back", &cluster);

    cluster.restart_controller(forgetful, ControllerMode::Finalized);
    walk.watch("an election finalizes", &mut cluster, &STAGES, |cluster| {
        cluster.elect(forgetful);
        cluster.await_state(POST_MIGRATION);
    });
    walk.judge("finalized by accident", &cluster);
    let document = ask("finalized", &by_id(&cluster));
    assert_eq!(
        findings(&document, "finalized-over-zookeeper"),
        ["broker 1 blocked", "broker 2 blocked"]
    );
    walk.watch("the flag is put back too late", &mut cluster, &STAGES, |cluster| {
        cluster.restart_controller(forgetful, ControllerMode::Flagged);
    });
    walk.judge("the flag put back too late", &cluster);
    walk.end(6);
}

/// A restart of the leader would elect the controller without its flag, which finalizes the migration. The gate stays
/// closed if this host can't reach this controller, or any.
fn assert_hidden_controllers_keep_the_leader_running(cluster: &mut Cluster, forgetful: i32) {
    let leader = format!("controller/{}", cluster.leader());
    let hidden = |is_hidden: &dyn Fn(i32) -> bool| {
        let address = |id: i32| {
            // No program listens on ports 1 to 3, and a configured address has precedence.
            if is_hidden(id) {
                format!("{id}@127.0.0.1:{}", id % 10)
            } else {
                format!("{id}@{}", cluster.endpoint(id))
            }
        };
        let controllers: Vec<String> = cluster.controller_ids().map(address).collect();
        let flags = [brokers(cluster), vec!["-C".to_owned(), controllers.join(",")]].concat();
        run(&["gate", "restart", &leader], &flags)["exit_code"].clone()
    };
    assert_eq!(
        hidden(&|_| false),
        1,
        "the election of controller {forgetful} would finalize the migration"
    );
    assert_eq!(
        hidden(&|id| id == forgetful),
        1,
        "its registration shows the missing flag"
    );
    assert_eq!(hidden(&|_| true), 3);
}

const NEVER_FLAGGED: &[Expected] = &[Expected {
    phase: "quorum started without the flag",
    verdicts: [Blocked; 4],
    why: "the state in its log is NONE, so it can never migrate and must be formatted again",
}];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn quorum_first_started_without_migration_flag_blocks() {
    let kafka = Distribution::fetch(KAFKA);
    let mut walk = PhaseTable::along("never-flagged", NEVER_FLAGGED, by_id);
    let mut cluster = Cluster::start(&kafka, SMALLEST);
    walk.watch("controllers start without the flag", &mut cluster, &STAGES, |cluster| {
        cluster.provision_controllers_as(ControllerMode::Finalized);
    });
    walk.judge("quorum started without the flag", &cluster);
    // The broker doesn't know the controllers, so its address alone isn't enough.
    let told = "quorum-began-with-flag";
    assert_eq!(waits(&cluster), [told, told, told, "", ""]);
    let document = ask("quorum-provisioned", &by_id(&cluster));
    assert_eq!(findings(&document, "quorum-without-migration"), ["broker 1 blocked"]);
    walk.end(0);
}

const EARLIER_ATTEMPT: &[Expected] = &[
    Expected {
        phase: "left over, brokers not flagged",
        verdicts: [Blocked; 4],
        why: "the state in its log is MIGRATION, but the brokers are not in migration mode",
    },
    Expected {
        phase: "left over, all flagged",
        verdicts: [Blocked; 4],
        why: "every metric looks healthy, but /controller in ZooKeeper still belongs to a broker",
    },
];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn quorum_left_over_from_an_earlier_attempt_blocks() {
    let kafka = Distribution::fetch(KAFKA);
    let mut walk = PhaseTable::along("earlier-attempt", EARLIER_ATTEMPT, whole);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            brokers: 2,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.provision_controllers();
    cluster.restart_brokers(BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    cluster.stop_controllers();
    cluster.return_to_zookeeper(&["/controller", "/migration"]);
    cluster.restart_brokers(BrokerMode::Zookeeper);
    cluster.start_controllers();
    walk.judge("left over, brokers not flagged", &cluster);
    walk.watch(
        "brokers join a quorum that was left over",
        &mut cluster,
        LATER,
        |cluster| {
            cluster.restart_brokers(BrokerMode::Migration);
        },
    );
    assert_eq!(cluster.gauge(3001, "ZkMigrationState"), Some(f64::from(MIGRATION)));
    assert_eq!(cluster.gauge(3001, "MigratingZkBrokerCount"), Some(2.0));
    walk.judge("left over, all flagged", &cluster);
    let document = ask("brokers-in-migration", &whole(&cluster));
    assert_eq!(
        findings(&document, "broker-follows-quorum"),
        ["broker 1 not_yet", "broker 2 not_yet"]
    );
    walk.end(0);
}
