//! The start of a stopped node that takes a step of the migration needs the checks of that step.

use std::collections::BTreeSet;

use kraft_check::engine::addendum::Addendum;
use kraft_check::facts::subject::Subject;
use kraft_check::framework::step::Stage;
use kraft_check::kafka::server_properties::ServerProperties;
use kraft_check::probe::snapshot::trial::Trial;
use kraft_check::probe::snapshot::{NodeId, Snapshot, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::{status, status_with_file};
use kraft_check::report::{FindingStatus, Report};
use kraft_check::simulator::{Cluster, Fault, Mode};
use support::random::all_or_some;
use support::simulated::situations::{Addresses, clusters, happen, snapshot};

use crate::harness::acceptance::accepting;
use crate::harness::gates::{gate, restart};
use crate::harness::worded::Worded;
use crate::unknown::hidden::every_fault;

const LAST: NodeId = 3;
const BROKER: Subject = Subject::Broker(LAST);
const FLAG: &str = "zookeeper.metadata.migration.enable";

const ZOOKEEPER: &str = "broker.id=3\nzookeeper.connect=simulated.example:2181\n";
const MIGRATION: &str =
    "broker.id=3\nzookeeper.connect=simulated.example:2181\nzookeeper.metadata.migration.enable=true\n";
const KRAFT: &str = "node.id=3\nprocess.roles=broker\n";

/// A phase in which broker 3 still has to take a step, the stage of that step, and the file that takes it.
const STEPS: [(&str, &Stage, &str); 3] = [
    ("broker-2-in-migration-mode", STAGES[1], MIGRATION),
    ("metadata-copied", STAGES[2], KRAFT),
    ("broker-2-on-kraft", STAGES[2], KRAFT),
];

pub(crate) fn in_phase(phase: &str) -> Cluster {
    clusters().into_iter().find(|(id, _)| id == phase).expect("a phase").1
}

pub(crate) async fn observe(cluster: &Cluster) -> Snapshot {
    snapshot(cluster, Addresses::All, None).await.expect("a snapshot")
}

fn with_file(mut snapshot: Snapshot, id: NodeId, lines: &str) -> Snapshot {
    let file = ServerProperties::parse(lines.into()).expect("a file");
    let trial = Trial {
        id,
        settings: file.settings(|_| true),
        ..Trial::default()
    };
    snapshot.probes.last_mut().expect("a probe").trial = Some(trial.into());
    snapshot
}

/// The checks that have failed for the cluster or for another node.
fn failures(report: &Report) -> BTreeSet<&'static str> {
    let failed = report.findings.iter().filter(|it| it.status < FindingStatus::Unknown);
    failed.filter(|it| it.subject != BROKER).map(|it| it.id).collect()
}

fn status_of_file(snapshot: &Snapshot) -> Report {
    status_with_file(snapshot, Some(BROKER), None, Addendum::default())
}

/// Whether the broker is told to start in the mode that it had.
fn advises_old_file(report: &Report) -> bool {
    let mut starts = report.actions.iter().filter(|action| action.id == "start-node");
    starts.any(|start| start.nodes == [BROKER] && start.config.is_some())
}

/// The files only have the lines for the mode, so the test compares findings instead of verdicts.
#[tokio::test(start_paused = true)]
async fn start_fails_what_the_gate_of_its_step_fails() {
    let mut refusals = 0;
    for (phase, stage, file) in STEPS {
        let cluster = in_phase(phase);
        let own_checks = stage.milestone.as_ref().expect("a step").step.own_checks();
        let of_others = every_fault().into_iter().filter(|(node, _)| *node != LAST);
        for fault in all_or_some(of_others).chain([(1, Fault::OtherTopicId), (2, Fault::OtherTopicId)]) {
            let running = happen(&[fault], &cluster);
            let mut required = failures(&gate(stage, None, &observe(&running).await));
            required.retain(|id| own_checks.iter().any(|check| check.id == *id));
            if required.is_empty() {
                continue;
            }
            refusals += 1;
            let stopped = with_file(observe(&happen(&[(LAST, Fault::Down)], &running)).await, LAST, file);
            let answer = restart(&[BROKER], &stopped);
            assert!(
                required.is_subset(&failures(&answer)) && advises_old_file(&answer),
                "{phase} with {fault:?} requires {required:?}: {} {:?}",
                answer.summary,
                failures(&answer)
            );
            let mut starts = status_of_file(&stopped).actions;
            starts.retain(|action| action.id == "start-node" && action.nodes.contains(&BROKER));
            assert!(starts.iter().all(|it| it.config.is_some()), "{phase} with {fault:?}");
        }
    }
    assert!(refusals >= 5, "only {refusals} faults close a gate");
}

#[tokio::test(start_paused = true)]
async fn absence_of_stopped_brokers_doesnt_forbid_their_start() {
    for (phase, _, file) in STEPS {
        for stopped in [&[(LAST, Fault::Down)][..], &[(2, Fault::Down), (LAST, Fault::Down)]] {
            let snapshot = observe(&happen(stopped, &in_phase(phase))).await;
            // Only its disk shows the topic ids of the broker that begins the metadata migration.
            let snapshot = accepting(
                snapshot,
                (file == MIGRATION).then_some(Waiver::Id("replicas-have-topic-id")),
            );
            let without_file = restart(&[BROKER], &snapshot);
            assert!(without_file.verdict.is_yes(), "{phase}: {}", without_file.summary);
            let answer = restart(&[BROKER], &with_file(snapshot, LAST, file));
            assert!(
                !advises_old_file(&answer),
                "{phase}, {stopped:?}: {:?}",
                answer.problems
            );
        }
    }
}

/// Otherwise, its advice would wait for a gate that advises the opposite.
#[tokio::test(start_paused = true)]
async fn status_advises_the_old_file_whenever_the_gate_does() {
    let mut refusals = 0;
    for (phase, cluster) in clusters() {
        for stopped in [&[(LAST, Fault::Down)][..], &[(2, Fault::Down), (LAST, Fault::Down)]] {
            let snapshot = observe(&happen(stopped, &cluster)).await;
            if advises_old_file(&restart(&[BROKER], &snapshot)) {
                refusals += 1;
                assert!(advises_old_file(&status(&snapshot, None)), "{phase}: {stopped:?}");
            }
        }
    }
    assert!(refusals >= 2, "only {refusals} starts are refused");
}

#[tokio::test(start_paused = true)]
async fn last_broker_starts_without_the_flag_while_a_topic_has_lost_its_id() {
    let faults = [(1, Fault::OtherTopicId), (LAST, Fault::Down)];
    let snapshot = observe(&happen(&faults, &in_phase("broker-2-in-migration-mode"))).await;
    let gate = restart(&[BROKER], &snapshot);
    assert_eq!(gate.verdict.word(), "blocked", "{}", gate.summary);
    for report in [gate, status(&snapshot, None)] {
        let start = &report.actions[0];
        let removed = &start.config.as_ref().expect("a change").remove;
        assert!(start.id == "start-node" && removed.contains(&FLAG), "{start:?}");
    }
    // A question that doesn't check the step refers to the gate.
    assert!(health(&snapshot).actions[0].only_if.is_some());

    let with_old_file = restart(&[BROKER], &with_file(snapshot, LAST, ZOOKEEPER));
    assert!(!failures(&with_old_file).contains("replicas-have-topic-id"));
}

#[tokio::test(start_paused = true)]
async fn controller_that_would_begin_the_migration_needs_the_checks_of_that_step() {
    let mut cluster = happen(
        &[(3002, Fault::Down), (3003, Fault::Down)],
        &in_phase("broker-2-in-migration-mode"),
    );
    cluster.restart_broker(LAST, Mode::Migration);
    for (faults, advice) in [
        (&[][..], "start-node"),
        (&[(1, Fault::TopicIdLost)], "restore-topic-ids"),
    ] {
        let snapshot = observe(&happen(faults, &cluster)).await;
        let actions: Vec<&str> = status(&snapshot, None).actions.iter().map(|it| it.id).collect();
        assert!(
            actions[0] == advice && !actions[1..].contains(&"start-node"),
            "{actions:?}"
        );
        let gate = restart(&[Subject::Controller(3002)], &snapshot);
        assert_eq!(failures(&gate).contains("zookeeper-has-topic-ids"), !faults.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn start_of_a_controller_never_finalizes() {
    for phase in ["metadata-copied", "broker-1-on-kraft", "broker-3-on-kraft"] {
        let stopped = observe(&happen(&[(3001, Fault::Down)], &in_phase(phase))).await;
        let snapshot = with_file(stopped, 3001, "node.id=3001\nprocess.roles=controller\n");
        let answer = restart(&[Subject::Controller(3001)], &snapshot);
        assert_eq!(answer.problems[0].id, "file-fits-step", "{phase}: {}", answer.summary);
    }
}

#[tokio::test(start_paused = true)]
async fn last_broker_that_hangs_needs_the_same_checks_as_one_that_is_down() {
    let faults = [(1, Fault::TopicIdLost), (LAST, Fault::Silent)];
    let snapshot = observe(&happen(&faults, &in_phase("broker-2-in-migration-mode"))).await;
    let gate = restart(&[BROKER], &snapshot);
    assert_eq!(gate.verdict.word(), "blocked", "{}", gate.summary);
    assert!(gate.actions.iter().any(|it| it.text().contains("keep its old file")));

    let with_old_file = restart(&[BROKER], &with_file(snapshot, LAST, ZOOKEEPER));
    assert!(!failures(&with_old_file).contains("zookeeper-has-topic-ids"));
}

#[tokio::test(start_paused = true)]
async fn advice_for_the_last_broker_starts_a_controller_that_is_down() {
    let faults = [(3001, Fault::Down), (LAST, Fault::Down)];
    let snapshot = observe(&happen(&faults, &in_phase("broker-2-in-migration-mode"))).await;
    let actions = restart(&[BROKER], &snapshot).actions;
    let starts: Vec<_> = actions.iter().map(|it| (it.id, it.nodes.clone())).collect();
    let expected = [Subject::Controller(3001), BROKER].map(|node| ("start-node", vec![node]));
    assert_eq!(starts[..2], expected);
}
