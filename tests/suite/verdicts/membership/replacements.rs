//! A retired broker closes no gate that works without it, and a formatted disk doesn't surprise a rollback.

use std::collections::BTreeSet;

use kraft_check::facts::subject::{Member, Subject};
use kraft_check::probe::snapshot::{Snapshot, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::membership::remove_broker;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::Mode;

use super::histories::World;
use crate::harness::gates::{ask_for, membership, restart, rollback};
use crate::simulator::rehearsed::HeldRehearsal;
use crate::verdicts::migration::gates::matches_schema;

/// Broker 4 has taken over the replicas of broker 1, whose host is lost.
async fn replaced(phase: &str) -> World {
    let mut world = World::at(phase);
    world.add_broker().await;
    world.lose_host(1);
    world.move_replicas(1, 4);
    world
}

fn warns(report: &Report, id: &str) -> bool {
    report.warnings.iter().any(|warning| warning.id == id)
}

fn assert_not_retired(snapshot: &Snapshot) {
    for report in [health(snapshot), ask_for("finalized", &[], None, snapshot)] {
        assert!(
            report.verdict != Verdict::Complete && !warns(&report, "broker-retired"),
            "{}",
            report.summary
        );
    }
}

#[tokio::test(start_paused = true)]
async fn retired_broker_only_causes_a_warning_in_both_directions() {
    for (phase, forward) in [
        ("broker-1-in-migration-mode", "brokers-in-migration"),
        ("metadata-copied", "brokers-migrated"),
        ("broker-3-on-kraft", "finalized"),
    ] {
        let mut world = replaced(phase).await;
        world.brokers.remove(&1);
        let snapshot = world.look(None).await;
        for gate in [forward, "rollback"] {
            let report = ask_for(gate, &[], None, &snapshot);
            assert!(
                report.verdict == Verdict::Complete && warns(&report, "broker-retired"),
                "{phase}: {}",
                report.summary
            );
            matches_schema(&report, gate);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn retired_broker_must_be_unregistered_before_an_upgrade_is_finalized() {
    let mut world = replaced("kafka-4-installed").await;
    world.brokers.remove(&1);
    let report = ask_for("finalize-upgrade", &[], None, &world.look(None).await);
    assert_eq!(
        (report.problems[0].id, report.actions[0].id),
        ("no-retired-broker", "finish-removal")
    );
}

#[tokio::test(start_paused = true)]
async fn broker_that_is_expected_or_has_replicas_or_runs_is_not_retired() {
    assert_not_retired(&replaced("broker-3-on-kraft").await.look(None).await);

    let mut with_replicas = World::at("broker-3-on-kraft");
    with_replicas.lose_host(1);
    with_replicas.brokers.remove(&1);
    assert_not_retired(&with_replicas.look(None).await);

    let mut running = World::at("broker-3-on-kraft");
    running.add_broker().await;
    running.brokers.remove(&4);
    assert_not_retired(&running.look(None).await);
}

#[tokio::test(start_paused = true)]
async fn removal_of_an_emptied_broker_that_is_lost_asks_to_retire_it() {
    let member = Member { id: 1, endpoint: None };
    for (phase, afterward) in [
        ("nothing-begun", Verdict::Done),
        ("controllers-removed", Verdict::Done),
        ("broker-3-on-kraft", Verdict::Complete),
    ] {
        let mut world = replaced(phase).await;
        if afterward == Verdict::Complete {
            // The finalization has begun.
            world.cluster.restart_controller(3001, false);
        }
        let closed = membership(&remove_broker::GATE, &member, &world.look(Some(1)).await);
        assert_eq!(closed.actions[0].id, "retire-broker", "{phase}");

        world.brokers.remove(&1);
        let report = membership(&remove_broker::GATE, &member, &world.look(Some(1)).await);
        assert_eq!(report.verdict, afterward, "{phase}: {}", report.summary);
    }
}

#[tokio::test(start_paused = true)]
async fn new_broker_starts_in_the_mode_of_the_stage() {
    for (phase, mode) in [
        ("nothing-begun", Mode::Zookeeper),
        ("broker-1-in-migration-mode", Mode::Migration),
        ("broker-2-on-kraft", Mode::Migration),
        ("broker-3-on-kraft", Mode::Kraft),
        ("finalized", Mode::Kraft),
        ("upgrade-finalized", Mode::Kraft),
        ("controllers-removed", Mode::Zookeeper),
        ("broker-1-back-on-zookeeper", Mode::Zookeeper),
    ] {
        let mut world = World::at(phase);
        let id = world.add_broker().await;
        assert_eq!(world.cluster.brokers[&id].mode, mode, "{phase}");
    }
}

#[tokio::test(start_paused = true)]
async fn stopped_broker_with_replicas_is_not_new() {
    let mut world = World::at("nothing-begun");
    world.lose_host(1);
    let report = restart(&[Subject::Broker(1)], &world.look(None).await);
    assert!(report.verdict == Verdict::Complete && report.actions.is_empty());
}

#[tokio::test(start_paused = true)]
async fn formatted_disk_is_named_early_and_needs_its_file_in_the_last_step() {
    let mut world = World::at("broker-3-on-kraft");
    // A snapshot of the metadata log only has the latest registration.
    world.cluster.quorum.snapshot_every = 1_000_000;
    assert!(!warns(&rollback(None, &world.look(None).await), "broker-formatted"));
    world.add_broker().await;
    assert!(warns(&rollback(None, &world.look(None).await), "broker-formatted"));

    let mut snapshot = World::at("controllers-removed").look(None).await;
    let broker = Some(Subject::Broker(1));
    snapshot.expected.old_disks = Some(BTreeSet::from([1]));
    assert_eq!(rollback(broker, &snapshot).verdict, Verdict::Complete);
    snapshot.expected.old_disks = Some(BTreeSet::from([2, 3]));
    let blocked = rollback(broker, &snapshot);
    assert_eq!(
        (blocked.verdict_word(), blocked.problems[0].id, blocked.actions[0].id),
        ("blocked", "new-disk-checked", "check-new-disk")
    );
    snapshot.expected.accepted.insert(Waiver::Id("new-disk-checked"));
    assert_eq!(rollback(broker, &snapshot).verdict, Verdict::Complete);
}

#[test]
fn plan_is_not_ready_in_the_last_step_of_a_rollback() {
    for phase in [
        "controllers-removed",
        "broker-1-back-on-zookeeper",
        "broker-2-back-on-zookeeper",
    ] {
        let output = HeldRehearsal::at(phase, "--brokers 3").host.run(&[], "plan").stdout;
        assert!(
            output.contains("finish the rollback") && !output.contains("Ready"),
            "{phase}: {output}"
        );
    }
}

#[test]
fn last_step_of_a_rollback_names_the_formatted_disk_in_every_format() {
    let held = HeldRehearsal::at("controllers-removed", "--brokers 3");
    for gate in ["gate rollback", "gate rollback 1"] {
        for format in ["human", "json", "markdown", "nagios", "lines"] {
            let output = held.host.run(&[], &format!("{gate} -o {format}")).stdout;
            assert!(output.contains("formatted for KRaft"), "{gate} -o {format}: {output}");
        }
    }
}
