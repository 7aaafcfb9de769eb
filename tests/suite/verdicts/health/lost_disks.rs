//! No answer advises an empty disk for a broker that has the last in-sync replica of a partition.

use std::sync::Arc;

use kraft_check::probe::snapshot::{
    DiscoveredVia, EligibleLeaders, LogEnd, NewestRecord, Node, NodeId, NodeKind, Partition, Placement, Snapshot,
};
use kraft_check::questions::migration::status::status;
use kraft_check::report::Report;
use kraft_check::simulator::Fault;

use crate::harness::worded::{Worded, conditional_commands};
use crate::verdicts::upgrade::to_kafka_4::snapshot;

fn nodes(snapshot: &mut Snapshot) -> impl Iterator<Item = &mut Node> {
    snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes)
}

/// `ledger-0` has no leader, and these brokers are down.
async fn without_leader(down: &[NodeId], replicas: &[NodeId], isr: &[NodeId]) -> Snapshot {
    let faults: Vec<_> = down.iter().map(|id| (*id, Fault::Down)).collect();
    let mut snapshot = snapshot("upgrade-finalized", &faults).await;
    add_leaderless(&mut snapshot, down, replicas, isr);
    snapshot
}

pub(crate) fn add_leaderless(snapshot: &mut Snapshot, down: &[NodeId], replicas: &[NodeId], isr: &[NodeId]) {
    for topics in nodes(snapshot).flat_map(|node| &mut node.topics.result) {
        let replicas = replicas.into();
        let isr = isr.into();
        let offline = down.into();
        Arc::make_mut(&mut topics.degraded).push(Partition {
            topic: "ledger".into(),
            index: 0,
            error_code: 5,
            leader: -1,
            replicas,
            isr,
            offline,
        });
    }
}

fn steps(report: &Report) -> Vec<&str> {
    assert!(
        !format!("{:?}", report.actions).contains("kafka-storage.sh"),
        "{:?}",
        report.actions
    );
    report.actions.iter().map(|action| action.id).collect()
}

#[tokio::test(start_paused = true)]
async fn format_command_needs_all_partitions_and_a_leader_for_each() {
    let mut snapshot = snapshot("upgrade-finalized", &[(3, Fault::Down)]).await;
    assert!(conditional_commands(&status(&snapshot, None).actions[0])[0].starts_with("kafka-storage.sh format"));
    nodes(&mut snapshot)
        .flat_map(|node| &mut node.topics.result)
        .for_each(|topics| topics.degraded_omitted = 1);
    assert_eq!(steps(&status(&snapshot, None)), ["start-node"]);
    let report = status(&without_leader(&[3], &[3, 2], &[3]).await, None);
    assert_eq!(steps(&report), ["start-node", "save-copies"]);
    assert!(
        report.actions[0]
            .text()
            .contains("Don't start broker 3 with an empty disk"),
        "{:?}",
        report.actions
    );
}

/// A broker that uses ZooKeeper starts with an empty disk without any command.
#[tokio::test(start_paused = true)]
async fn start_advice_warns_of_an_empty_disk_until_other_leaders_are_known() {
    let warns = |snapshot: &Snapshot| {
        let actions = status(snapshot, None).actions;
        actions
            .iter()
            .find(|it| it.id == "start-node")
            .expect("advice")
            .text()
            .contains("explain lost-disk")
    };
    for phase in ["nothing-begun", "upgrade-finalized"] {
        let mut snapshot = snapshot(phase, &[(3, Fault::Down)]).await;
        assert!(!warns(&snapshot), "{phase}");
        nodes(&mut snapshot)
            .flat_map(|node| &mut node.topics.result)
            .for_each(|topics| topics.degraded_omitted = 1);
        assert!(warns(&snapshot), "{phase}: some partitions are unknown");

        for (replicas, expected) in [([1, 3], false), ([2, 3], true)] {
            let mut unnoticed = self::snapshot(phase, &[(2, Fault::Refuse), (3, Fault::Refuse)]).await;
            for topics in nodes(&mut unnoticed).flat_map(|node| &mut node.topics.result) {
                let placement = Placement {
                    topic: "ledger".into(),
                    width: 2,
                    brokers: replicas.into(),
                };
                (topics.degraded, topics.placement) = (Arc::default(), Some([placement].into()));
            }
            assert_eq!(
                warns(&unnoticed),
                expected,
                "{phase}: Kafka still lists {replicas:?} as in sync"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn election_waits_for_a_copy_on_another_stopped_broker() {
    let report = status(&without_leader(&[2, 3], &[3, 1, 2], &[3]).await, None);
    assert_eq!(steps(&report), ["start-node"]);
    assert!(
        report.actions[0]
            .text()
            .contains("If a disk is lost, start the other brokers"),
        "{:?}",
        report.actions
    );
}

/// Each copy has a length, and the leader epoch and the timestamp of its newest record.
#[tokio::test(start_paused = true)]
async fn newest_copy_is_elected() {
    let mut snapshot = without_leader(&[3], &[3, 1, 2], &[3]).await;
    assert_eq!(
        steps(&status(&snapshot, None)),
        ["start-node"],
        "the copies weren't read"
    );
    let first = &["save-copies"][..];
    let second = &["save-copies", "restore-replicas"][..];
    for (case, copies, expected) in [
        ("equal", [(9, 1, 90), (9, 1, 90)], first),
        ("longer", [(8, 1, 80), (9, 1, 90)], second),
        ("shorter, but of a later leader", [(50, 1, 80), (9, 2, 90)], second),
        ("longer, but of an earlier leader", [(9, 2, 90), (50, 1, 80)], first),
        ("the timestamps contradict the epochs", [(9, 2, 80), (50, 1, 90)], &[]),
    ] {
        for (node, copy) in snapshot
            .probes
            .iter_mut()
            .flat_map(|probe| probe.nodes.iter_mut().zip(copies))
        {
            let (offset, leader_epoch, timestamp) = copy;
            let newest = Some(NewestRecord {
                leader_epoch,
                timestamp,
            });
            node.log_ends.result = Ok(vec![LogEnd {
                topic: "ledger".into(),
                index: 0,
                offset,
                newest,
            }]);
        }
        let report = status(&snapshot, None);
        assert_eq!(steps(&report)[1..], *expected, "{case}");
        let commands: Vec<_> = report.actions.iter().flat_map(Worded::command_lines).collect();
        assert_eq!(
            commands.concat().contains(r#""replicas":[2,1]"#),
            expected == second,
            "{case}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn eligible_leader_replicas_name_the_broker_with_the_records() {
    let mut snapshot = without_leader(&[2, 3], &[2, 3], &[]).await;
    assert!(
        status(&snapshot, None).problems[0]
            .message
            .contains("ledger-0 on brokers 2 and 3")
    );
    for node in nodes(&mut snapshot) {
        let eligible = EligibleLeaders {
            topic: "ledger".into(),
            index: 0,
            eligible: vec![],
            last_known: vec![3],
        };
        node.eligible_leaders.result = Ok(vec![eligible]);
    }
    let report = status(&snapshot, None);
    assert!(
        report.problems[0].message.contains("ledger-0 on broker 3"),
        "{:?}",
        report.problems
    );
    assert!(
        report.actions[0].text().contains("Don't start broker 3 with"),
        "{:?}",
        report.actions
    );
}

#[tokio::test(start_paused = true)]
async fn only_replica_on_a_running_broker_is_elected() {
    let report = status(&without_leader(&[], &[3], &[]).await, None);
    assert_eq!(steps(&report)[0], "elect-only-replica");
    assert!(
        report.actions[0].command_lines()[0].contains(r#"[{"partition":0,"topic":"ledger"}]"#),
        "{:?}",
        report.actions
    );
    // Another replica can have records that the elected one lacks.
    assert_eq!(
        steps(&status(&without_leader(&[], &[3, 2], &[3]).await, None))[0],
        "bring-replicas-back"
    );
}

/// In a dynamic quorum, the settings of a broker have only the addresses of the controllers.
#[tokio::test(start_paused = true)]
async fn controllers_without_ids_come_before_brokers() {
    let mut snapshot = snapshot("upgrade-finalized", &[3, 3001, 3002, 3003].map(|id| (id, Fault::Down))).await;
    for node in nodes(&mut snapshot) {
        (node.quorum, node.configs) = Default::default();
        if node.node_kind == NodeKind::Controller {
            (node.configured_id, node.found) = (None, Some(DiscoveredVia::Configuration));
        }
    }
    let report = status(&snapshot, None);
    assert!(
        report.problems[0].message.starts_with("The controllers at "),
        "{:?}",
        report.problems
    );
    assert!(
        report.actions[0].text().starts_with("Start the controllers at "),
        "{:?}",
        report.actions
    );

    for probe in &mut snapshot.probes {
        let is_kept = |node: &Node| node.node_kind == NodeKind::Broker || node.endpoint.port == 3001;
        probe.nodes.retain(is_kept);
    }
    let advice = status(&snapshot, None).actions[0].text();
    assert!(advice.starts_with("Start the controller at "), "{advice}");
}
