//! Mistakes that no safety check covers, such as leftover migration flags and registrations of dead brokers.
//! Also controllers that can't reach the brokers or have no vote, and combined nodes.

use std::time::Duration;

use crate::harness::cluster::{Cluster, SMALLEST, Shape, Voters};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases::{Expected, LAST, LATER, PhaseTable, STAGES, ask, brokers, findings, run, whole, without};
use crate::harness::polling::{eventually, require};
use crate::harness::sampling::ask_without_log;
use crate::harness::verdict::Verdict;
use crate::harness::verdict::Verdict::{Complete, NotYet, Unknown};
use crate::{KAFKA, MIGRATION, POST_MIGRATION};

const LEFTOVER_FLAG: &[Expected] = &[
    Expected {
        phase: "on KRaft with its flag",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "a KRaft broker doesn't need the migration flag, and with it a disk failure is fatal",
    },
    Expected {
        phase: "its flag is gone",
        verdicts: [Complete, Complete, Complete, NotYet],
        why: "the migration flag was the only problem",
    },
];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn leftover_migration_flag_on_a_kraft_broker_is_reported() {
    let mut walk = PhaseTable::along("leftover-flag", LEFTOVER_FLAG, whole);
    let mut cluster = Cluster::migrating(&Distribution::fetch(KAFKA), SMALLEST);
    walk.watch("a broker takes its flag along", &mut cluster, LAST, |cluster| {
        cluster.restart_broker(1, BrokerMode::KraftFlagged);
    });
    walk.judge("on KRaft with its flag", &cluster);
    let document = ask("brokers-migrated", &whole(&cluster));
    assert_eq!(findings(&document, "broker-flag-off"), ["broker 1 not_yet"]);
    cluster.restart_broker(1, BrokerMode::Kraft);
    walk.judge("its flag is gone", &cluster);
    walk.end(5);
}

const DEAD_REGISTRATION: &[Expected] = &[
    Expected {
        phase: "dead, and the other on KRaft",
        verdicts: [Unknown, Unknown, Unknown, NotYet],
        why: "the mode of the dead broker is unknown",
    },
    Expected {
        phase: "nobody declared it",
        verdicts: [Unknown, Unknown, Unknown, NotYet],
        why: "a registered broker is expected even without --expect-brokers",
    },
    Expected {
        phase: "it was declared as gone",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "the controllers still have a registration of broker 2, which --expect-brokers omits",
    },
    Expected {
        phase: "finalized over it",
        verdicts: [Unknown, Unknown, Unknown, Unknown],
        why: "the dead broker could return in ZooKeeper mode and split the cluster",
    },
    Expected {
        phase: "finalized, nobody declared it",
        verdicts: [Unknown, Unknown, Unknown, Unknown],
        why: "the dead broker is still registered",
    },
];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn dead_registered_broker_prevents_later_stages() {
    let mut walk = PhaseTable::along("dead-registration", DEAD_REGISTRATION, whole);
    let mut cluster = Cluster::migrating(
        &Distribution::fetch(KAFKA),
        Shape {
            brokers: 2,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.kill(2);
    walk.watch("the other moves to KRaft", &mut cluster, LAST, |cluster| {
        cluster.restart_broker(1, BrokerMode::Kraft);
    });
    walk.judge("dead, and the other on KRaft", &cluster);
    let undeclared = without(&whole(&cluster), "--expect-brokers");
    walk.judge_with("nobody declared it", &undeclared);
    let document = ask("brokers-migrated", &undeclared);
    assert_eq!(findings(&document, "broker-set-complete"), ["quorum unknown"]);
    let one = [&undeclared[..], &["--expect-brokers".to_owned(), "1".to_owned()]].concat();
    walk.judge_with("it was declared as gone", &one);
    assert_eq!(
        findings(&ask("brokers-migrated", &one), "no-registration-left"),
        ["quorum unknown"]
    );
    cluster.restart_controller(3001, ControllerMode::Finalized);
    cluster.await_state(POST_MIGRATION);
    walk.judge("finalized over it", &cluster);
    walk.judge_with("finalized, nobody declared it", &undeclared);
    walk.end(1);
}

const UNHEARD: &[Expected] = &[Expected {
    phase: "controllers that no broker hears",
    verdicts: [Complete, NotYet, NotYet, NotYet],
    why: "all metrics look healthy, but the brokers follow no KRaft controller",
}];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn controllers_that_cannot_reach_brokers_are_detected() {
    let mut walk = PhaseTable::along("unheard-controllers", UNHEARD, whole);
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            brokers: 2,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.provision_controllers_as(ControllerMode::Unheard);
    walk.watch(
        "brokers join controllers that they do not hear",
        &mut cluster,
        LATER,
        |cluster| {
            for id in cluster.broker_ids() {
                cluster.restart_broker_that_cannot_rejoin(id, BrokerMode::Migration);
            }
            cluster.await_state(MIGRATION);
        },
    );
    let green = [
        "MigratingZkBrokerCount",
        "ActiveControllerCount",
        "FencedBrokerCount",
        "OfflinePartitionsCount",
    ];
    assert_eq!(
        green.map(|name| cluster.gauge(3001, name)),
        [Some(2.0), Some(1.0), Some(0.0), Some(0.0)]
    );
    walk.judge("controllers that no broker hears", &cluster);
    let document = ask("brokers-in-migration", &whole(&cluster));
    assert_eq!(
        findings(&document, "broker-follows-quorum"),
        ["broker 1 not_yet", "broker 2 not_yet"]
    );
    for question in [&["status"][..], &["health"], &["gate", "brokers-migrated"]] {
        let answer = run(question, &whole(&cluster));
        assert_eq!(answer["problems"][0]["id"], "broker-follows-quorum", "{answer:#}");
        assert_eq!(
            answer["next_actions"][0]["cautions"][0]["id"], "reach-brokers",
            "{answer:#}"
        );
    }
    walk.end(1);
}

const COMBINED: &[Expected] = &[
    Expected {
        phase: "combined controller up",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "the broker has not begun",
    },
    Expected {
        phase: "broker in migration mode",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "the broker in the combined controller runs KRaft, but broker 1 doesn't",
    },
    Expected {
        phase: "broker on KRaft",
        verdicts: [Complete, Complete, Complete, NotYet],
        why: "the controller in the combined node still needs the migration flag",
    },
];

#[test]
fn combined_controller_does_not_count_as_a_migrated_broker() {
    let mut walk = PhaseTable::along("combined-controller", COMBINED, whole);
    let mut cluster = Cluster::start(&Distribution::fetch(KAFKA), SMALLEST);
    cluster.provision_controllers_as(ControllerMode::Combined);
    walk.judge("combined controller up", &cluster);
    walk.watch("a combined controller takes over", &mut cluster, LAST, |cluster| {
        cluster.restart_broker(1, BrokerMode::Migration);
        cluster.await_state(MIGRATION);
        cluster.await_combined(3001);
    });
    walk.judge("broker in migration mode", &cluster);
    // A combined node also registers a KRaft broker, so this doesn't prove the metadata migration.
    let blind = without(&whole(&cluster), "--metrics");
    assert_eq!(
        ask_without_log(&blind)("brokers-in-migration")["verdict"],
        "unknown",
        "a combined node registers before the metadata migration"
    );
    cluster.restart_broker(1, BrokerMode::Kraft);
    walk.judge("broker on KRaft", &cluster);
    walk.end(1 + 2 + 3);
}

const OBSERVERS: &[Expected] = &[
    Expected {
        phase: "two only observe",
        verdicts: [NotYet, NotYet, NotYet, NotYet],
        why: "two of three controllers have no vote",
    },
    Expected {
        phase: "broker in migration mode",
        verdicts: [NotYet, Complete, NotYet, NotYet],
        why: "Kafka migrates the metadata with a single voter",
    },
    Expected {
        phase: "all of them vote",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "the observers are now voters",
    },
];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn controllers_without_a_vote_are_reported() {
    let mut walk = PhaseTable::along("observers", OBSERVERS, whole);
    let shape = Shape {
        controllers: 3,
        voters: Voters::Dynamic,
        topics: true,
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&Distribution::fetch(KAFKA), shape);
    walk.watch(
        "a quorum of one is formed",
        &mut cluster,
        &STAGES,
        Cluster::provision_controllers,
    );
    walk.judge("two only observe", &cluster);
    cluster.restart_broker(1, BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    walk.judge("broker in migration mode", &cluster);
    let votes = findings(&ask("quorum-provisioned", &whole(&cluster)), "controller-votes");
    assert_eq!(votes, ["controller 3002 not_yet", "controller 3003 not_yet"]);
    cluster.add_voter(3002);
    cluster.add_voter(3003);
    walk.judge("all of them vote", &cluster);
    walk.end(1 + 2);
    assert_removed_controller_is_ignored(&mut cluster);
}

/// A removed controller stays registered. Verdicts ignore it unless the user lists it.
fn assert_removed_controller_is_ignored(cluster: &mut Cluster) {
    let leader = cluster.leader();
    let removed = cluster
        .controller_ids()
        .find(|id| *id != leader)
        .expect("three controllers");
    cluster.remove_controller(removed);
    let leader = cluster.leader();
    let cluster = &*cluster;
    let verdict = |stage: &str, controllers: &[i32], more: &[&str]| {
        let places = controllers
            .iter()
            .map(|id| format!("{id}@{}", cluster.endpoint(*id)))
            .collect::<Vec<_>>()
            .join(",");
        let more = more.iter().map(ToString::to_string);
        let flags = brokers(cluster)
            .into_iter()
            .chain(["-C".to_owned(), places])
            .chain(more)
            .collect::<Vec<_>>();
        let document = if stage == "health" {
            run(&["health"], &flags)
        } else {
            ask(stage, &flags)
        };
        (Verdict::of(&document), document)
    };
    let left: Vec<i32> = cluster.controller_ids().filter(|id| *id != removed).collect();
    let standby = *left.iter().find(|id| **id != leader).expect("a standby");
    for controllers in [&left[..], &[standby], &[leader]] {
        for stage in ["quorum-provisioned", "health"] {
            let (is, document) = verdict(stage, controllers, &[]);
            assert_eq!(is, Complete, "{stage} by {controllers:?}: {document:#}");
        }
    }
    let (is, document) = verdict("quorum-provisioned", &[leader, removed], &[]);
    assert!(
        is == Complete && document.to_string().contains("Remove its address if it was replaced"),
        "{document:#}"
    );
    let expected = format!(
        "--expect-controllers={}-{}",
        cluster.controller_ids().start(),
        cluster.controller_ids().end()
    );
    assert_eq!(
        verdict("quorum-provisioned", &left, &[&expected]).0,
        NotYet,
        "it was declared"
    );
    // For half a minute, it still counts as an observer.
    eventually(Duration::from_mins(1), || {
        let warns = verdict("health", &left, &[])
            .1
            .to_string()
            .contains("can't be upgraded beyond 3.9-IV0");
        require(warns, || format!("no warning about controller {removed}"))
    });
}
