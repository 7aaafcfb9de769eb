//! A regular migration, judged in every stage and phase, including outages.
//! The expected verdicts follow from how Kafka migrates, not from the output of kraft-check.

use std::thread::sleep;
use std::time::Duration;

use serde_json::Value;

use crate::harness::binary;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases::{Expected, PhaseTable, STAGES, ask, findings, whole, without};
use crate::harness::sampling::ask_without_log;
use crate::harness::verdict::Verdict;
use crate::harness::verdict::Verdict::{Complete, NotYet, Unknown};
use crate::{KAFKA, MIGRATION, POST_MIGRATION};

const WHOLE_WAY: &[Expected] = &[
    Expected {
        phase: "pure ZooKeeper",
        verdicts: [Unknown, NotYet, NotYet, NotYet],
        why: "no controller responds, and all brokers use ZooKeeper",
    },
    Expected {
        phase: "controllers up",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "the quorum has a leader, and no broker is in migration mode",
    },
    Expected {
        phase: "one broker flagged",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "two brokers are not in migration mode",
    },
    Expected {
        phase: "one broker held back",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "the metadata migration waits for the last broker",
    },
    Expected {
        phase: "all in migration mode",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "the last broker has started the metadata migration",
    },
    Expected {
        phase: "a voter just stopped",
        verdicts: [Unknown, Complete, NotYet, NotYet],
        why: "one controller doesn't respond but fetched recently, and the other two have a majority",
    },
    Expected {
        phase: "a voter stopped for 12 s",
        verdicts: [NotYet, Complete, NotYet, NotYet],
        why: "a voter no longer fetches",
    },
    Expected {
        phase: "a broker stopped",
        verdicts: [Unknown, Unknown, NotYet, NotYet],
        why: "the stopped broker could have lost its migration flag, and the other brokers don't run KRaft",
    },
    Expected {
        phase: "one broker on KRaft",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "two brokers are still in migration mode",
    },
    Expected {
        phase: "all brokers on KRaft",
        verdicts: [Complete, Complete, Complete, NotYet],
        why: "only the controllers are left",
    },
    Expected {
        phase: "a KRaft broker stopped",
        verdicts: [Unknown, Unknown, Unknown, NotYet],
        why: "the mode of the stopped broker is unknown, and the state is not POST_MIGRATION",
    },
    Expected {
        phase: "one controller without the flag",
        verdicts: [Complete, Complete, Complete, NotYet],
        why: "no broker uses ZooKeeper, and two controllers still have the migration flag",
    },
    Expected {
        phase: "finalized",
        verdicts: [Complete, Complete, Complete, Complete],
        why: "completed stages stay complete",
    },
    Expected {
        phase: "nobody answers",
        verdicts: [Unknown, Unknown, Unknown, Unknown],
        why: "no node responds",
    },
];

/// The same phases without metrics and log, judged by migration flags and registered brokers alone.
const WHOLE_WAY_BLIND: &[[Verdict; 4]] = &[
    [Unknown, NotYet, NotYet, NotYet],
    // A leader with the migration flag can still migrate.
    [Complete, NotYet, NotYet, NotYet],
    [Complete, NotYet, NotYet, NotYet],
    [Complete, NotYet, NotYet, NotYet],
    // All nodes have the migration flag, but nothing shows whether the metadata has been migrated.
    [Complete, Unknown, NotYet, NotYet],
    [Unknown, Unknown, NotYet, NotYet],
    [NotYet, Unknown, NotYet, NotYet],
    [Unknown, Unknown, NotYet, NotYet],
    // A KRaft broker that is registered proves it.
    [Complete, Complete, NotYet, NotYet],
    [Complete, Complete, Complete, NotYet],
    [Unknown, Unknown, Unknown, NotYet],
    [Complete, Complete, Complete, NotYet],
    // Only the log and the gauge show that the migration is finalized.
    [Complete, Complete, Complete, Unknown],
    [Unknown, Unknown, Unknown, Unknown],
];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn migration_with_three_brokers_and_three_controllers() {
    let kafka = Distribution::fetch(KAFKA);
    let walk = PhaseTable::along("forward", WHOLE_WAY, whole)
        .blind(WHOLE_WAY_BLIND)
        .by_hand(&kafka);
    let mut walk = walk.by_one_address("one broker flagged");
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            brokers: 3,
            controllers: 3,
            topics: true,
            jmx: true,
            ..SMALLEST
        },
    );
    walk.judge("pure ZooKeeper", &cluster);

    cluster.provision_controllers();
    walk.judge("controllers up", &cluster);
    cluster.restart_broker(1, BrokerMode::Migration);
    walk.judge("one broker flagged", &cluster);
    cluster.restart_broker(2, BrokerMode::Migration);
    walk.judge("one broker held back", &cluster);
    cluster.restart_broker(3, BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    walk.judge("all in migration mode", &cluster);

    let leader = cluster.leader();
    let standby = cluster
        .controller_ids()
        .find(|id| *id != leader)
        .expect("three controllers");
    cluster.kill(standby);
    walk.judge("a voter just stopped", &cluster);
    sleep(Duration::from_secs(12));
    walk.judge("a voter stopped for 12 s", &cluster);
    cluster.start_again(standby);
    cluster.stop(2);
    walk.judge("a broker stopped", &cluster);
    cluster.start_again(2);

    cluster.restart_broker(1, BrokerMode::Kraft);
    walk.judge("one broker on KRaft", &cluster);
    assert_rolling_restart_proceeds_node_by_node(&cluster);
    cluster.restart_broker(2, BrokerMode::Kraft);
    cluster.restart_broker(3, BrokerMode::Kraft);
    walk.judge("all brokers on KRaft", &cluster);
    let next = &ask("finalized", &whole(&cluster))["next_actions"][0];
    assert_eq!(
        (&next["id"], &next["irreversible"]),
        (&"finalize".into(), &true.into()),
        "{next:#}"
    );
    assert_omitted_flags_affect_only_related_verdicts(&cluster);
    cluster.stop(3);
    walk.judge("a KRaft broker stopped", &cluster);
    cluster.start_again(3);

    let [first, others @ ..] = &cluster.controller_ids().collect::<Vec<_>>()[..] else {
        panic!("no controllers")
    };
    cluster.restart_controller(*first, ControllerMode::Finalized);
    walk.judge("one controller without the flag", &cluster);
    for id in others {
        cluster.restart_controller(*id, ControllerMode::Finalized);
    }
    cluster.await_state(POST_MIGRATION);
    walk.judge("finalized", &cluster);
    walk.hold_log(&mut cluster, &kafka);
    assert_eq!(ask("brokers-migrated", &whole(&cluster))["stage"]["position"], "past");

    for id in cluster.broker_ids().chain(cluster.controller_ids()) {
        cluster.kill(id);
    }
    walk.judge("nobody answers", &cluster);
    walk.end(19);
}

/// A rolling restart can continue with broker 2 while `brokers-migrated` isn't complete.
fn assert_rolling_restart_proceeds_node_by_node(cluster: &Cluster) {
    let only = |node: &str| {
        let flags = [whole(cluster), vec![node.to_owned()]].concat();
        Verdict::of(&ask("brokers-migrated", &flags))
    };
    assert_eq!(
        (only("broker/1"), only("broker/2"), only("broker/9")),
        (Complete, NotYet, Unknown)
    );
    let output = binary::output(binary::command().args(["status", "-o", "json"]).args(whole(cluster)));
    let document: Value = serde_json::from_slice(&output.stdout).expect("one document");
    assert_eq!(
        (output.status.code(), document["stage"]["id"].as_str()),
        (Some(0), Some("brokers-migrated")),
        "{document:#}"
    );
}

/// Missing flags make only the verdicts that need them unknown.
fn assert_omitted_flags_affect_only_related_verdicts(cluster: &Cluster) {
    let verdicts =
        |flags: &[String]| STAGES.map(|stage| ask(stage, flags)["verdict"].as_str().unwrap_or("?").to_owned());
    let all = whole(cluster);
    let undeclared = without(&all, "--expect-brokers");
    assert_eq!(
        verdicts(&undeclared),
        ["complete", "complete", "complete", "not_yet"],
        "the log shows that no other broker is registered"
    );
    let discovered = ask("brokers-migrated", &undeclared);
    assert_eq!(discovered["nodes"].as_array().map(Vec::len), Some(6), "{discovered:#}");
    let fewer = without(&undeclared, "--metrics");
    assert_eq!(
        verdicts(&fewer),
        ["complete", "complete", "complete", "not_yet"],
        "the log also shows the migration state"
    );
    let replayed = STAGES.map(ask_without_log(&fewer));
    let said = replayed.each_ref().map(Verdict::of);
    assert_eq!(
        said,
        [Complete, Complete, Unknown, NotYet],
        "without --expect-brokers, metrics and log, a broker could be missing"
    );
    assert!(
        replayed[2].to_string().contains("--expect-brokers isn't set"),
        "{:#}",
        replayed[2]
    );

    // One controller address also leads to the brokers.
    let controller = cluster.endpoint(*cluster.controller_ids().start());
    let one_controller = ["-C".to_owned(), controller.to_string()];
    assert_eq!(
        verdicts(&one_controller),
        ["complete", "complete", "complete", "not_yet"],
        "one controller is enough"
    );
}

const SMALLEST_WAY: &[Expected] = &[
    Expected {
        phase: "pure ZooKeeper",
        verdicts: [Unknown, NotYet, NotYet, NotYet],
        why: "no controller answers",
    },
    Expected {
        phase: "controller up",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "the broker has not begun",
    },
    Expected {
        phase: "broker in migration mode",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "Kafka has migrated the metadata",
    },
    Expected {
        phase: "broker on KRaft",
        verdicts: [Complete, Complete, Complete, NotYet],
        why: "only the controller is left",
    },
    Expected {
        phase: "finalized",
        verdicts: [Complete, Complete, Complete, Complete],
        why: "all stages are complete",
    },
];

#[test]
fn smallest_migration() {
    let kafka = Distribution::fetch(KAFKA);
    let mut walk = PhaseTable::along("smallest", SMALLEST_WAY, whole);
    let mut cluster = Cluster::start(&kafka, SMALLEST);
    walk.judge("pure ZooKeeper", &cluster);
    cluster.provision_controllers();
    walk.judge("controller up", &cluster);
    cluster.restart_broker(1, BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    walk.judge("broker in migration mode", &cluster);
    cluster.restart_broker(1, BrokerMode::Kraft);
    walk.judge("broker on KRaft", &cluster);
    let leftover = ask("brokers-migrated", &whole(&cluster));
    assert_eq!(findings(&leftover, "broker-flag-off"), Vec::<String>::new());
    cluster.restart_controller(3001, ControllerMode::Finalized);
    cluster.await_state(POST_MIGRATION);
    walk.judge("finalized", &cluster);
    walk.end(10);
}
