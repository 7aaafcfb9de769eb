//! The rollback of broken clusters, on recordings of real emergencies.

use std::collections::BTreeSet;

use kraft_check::facts::subject::Subject;
use kraft_check::framework::caution::When;
use kraft_check::probe::snapshot::{Error, ErrorKind, Snapshot, Waiver};
use kraft_check::questions::every_waiver;
use kraft_check::questions::health::node::node_health;
use kraft_check::questions::migration::status::status;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::Fault;
use support::recordings::snapshots;

use crate::harness::acceptance::{accepting, closing_checks, with_code, without_later_data};
use crate::harness::gates::rollback;
use crate::harness::worded::Worded;
use crate::verdicts::migration::gates::{matches_schema, snapshot as in_phase};
use crate::verdicts::networks::kill;
use crate::verdicts::partial_views::observe;
use crate::verdicts::upgrade::to_kafka_4;

pub(super) fn recording(name: &str) -> Snapshot {
    let found = snapshots()
        .iter()
        .find(|(path, _)| path.ends_with(&format!("/emergencies/{name}")));
    found.unwrap_or_else(|| panic!("no recording {name}")).1.clone()
}

pub(super) fn steps(report: &Report) -> Vec<&'static str> {
    report.actions.iter().map(|action| action.id).collect()
}

/// What the action `accept-risk` proposes.
pub(super) fn risks(report: &Report) -> BTreeSet<Waiver> {
    let Some(action) = report.actions.iter().find(|action| action.id == "accept-risk") else {
        return BTreeSet::new();
    };
    assert_eq!(action.when, Some(When::Approved));
    action.refers_to.clone().expect("a question").accepted
}

#[test]
fn status_begins_with_the_cause_and_names_the_way_out() {
    for (name, cause, last_step) in [
        ("resigning-status", "no-padded-value", "roll-back"),
        ("no-majority-status", "connection-refused", "roll-back"),
        ("no-commands-status", "broker-follows-quorum", "roll-back"),
        ("same-id-status", "controller-has-broker-id", "roll-back"),
        ("reverted-status", "cluster-has-controller", "finish-rollback"),
        ("come-back-status", "cluster-has-controller", "finish-rollback"),
        ("early-status", "finalized-over-zookeeper", "join-finalized-controllers"),
    ] {
        let report = status(&recording(name), None);
        assert_eq!(report.problems[0].id, cause, "{name}: {:#?}", report.problems);
        assert!(steps(&report).contains(&last_step), "{name}: {:?}", steps(&report));
        let is_down = |message: &str| message.starts_with("Broker") && message.contains(" down");
        assert!(
            !report.problems.iter().any(|it| is_down(&it.message)),
            "{name}: {:#?}",
            report.problems
        );
    }
}

#[test]
fn fault_that_only_a_rollback_cures_does_not_close_the_gate() {
    for name in ["no-commands-stop-controllers", "same-id-stop-controllers"] {
        let report = rollback(None, &without_later_data(recording(name)));
        assert_eq!(
            (report.verdict_word(), steps(&report)[0]),
            ("open", "stop-controllers"),
            "{name}"
        );
    }
}

#[test]
fn each_risk_must_be_accepted_and_is_repeated_as_a_warning() {
    for (name, step) in [
        ("resigning-stop-controllers", "stop-controllers"),
        ("no-majority-stop-controllers", "stop-controllers"),
        ("no-writes-stop-controllers", "stop-controllers"),
        ("come-back-stop-controllers", "stop-controllers"),
        ("lost-return-together", "return-together"),
        ("reverted-delete-znodes", "delete-znodes"),
    ] {
        let closed = rollback(None, &recording(name));
        let risks = risks(&closed);
        assert!(
            !closed.verdict.is_yes() && !risks.is_empty(),
            "{name}: {}",
            closed.summary
        );
        matches_schema(&closed, "rollback");

        let open = rollback(None, &accepting(without_later_data(recording(name)), risks.clone()));
        assert_eq!(
            (open.verdict_word(), steps(&open)[0]),
            ("open", step),
            "{name}: {}",
            open.summary
        );
        assert!(
            open.warnings.iter().any(|warning| warning.id == "risk-accepted"),
            "{name}"
        );
        for risk in &risks {
            let others = risks.iter().copied().filter(|other| other != risk);
            assert!(
                !rollback(None, &accepting(without_later_data(recording(name)), others))
                    .verdict
                    .is_yes(),
                "{name} without {risk:?}"
            );
        }
    }
}

#[test]
fn doubt_says_since_when_and_compares_the_topics_of_the_brokers() {
    let report = rollback(None, &recording("lost-return-together"));
    let text = report.actions.last().expect("an action").text();
    assert!(text.contains("ZooKeeper got its last change at 20"), "{text}");
    assert_eq!(
        report.comparisons[0]
            .compared
            .iter()
            .flatten()
            .map(|(_, count)| *count)
            .sum::<usize>(),
        2
    );
}

#[test]
fn accepted_doubt_does_not_cover_a_known_loss() {
    let others = every_waiver().filter(|waiver| *waiver != Waiver::Id("zookeeper-has-topics"));
    let report = rollback(None, &accepting(recording("come-back-stop-controllers"), others));
    assert_eq!(report.verdict, Verdict::Blocked, "{}", report.summary);
    let lost: Vec<_> = report
        .comparisons
        .iter()
        .flat_map(|it| &it.differences)
        .map(|it| &it.item)
        .collect();
    assert_eq!(lost, ["topic late"]);
}

#[test]
fn only_the_broker_that_is_down_may_start() {
    let snapshot = recording("no-start-start-node");
    assert_eq!(rollback(None, &snapshot).verdict, Verdict::NotYet);
    assert_eq!(rollback(Some(Subject::Broker(1)), &snapshot).verdict, Verdict::NotYet);
    let start = rollback(Some(Subject::Broker(2)), &snapshot);
    assert_eq!((start.verdict_word(), steps(&start)), ("open", vec!["start-node"]));
    let change = start.actions[0].config.as_ref().expect("a configuration");
    assert_eq!(
        change.set["zookeeper.metadata.migration.enable"].as_deref(),
        Some("true")
    );
    assert!(change.remove.contains(&"process.roles"));
}

#[test]
fn closed_gate_of_a_broker_that_is_down_advises_its_repair_and_not_the_start() {
    let mut snapshot = recording("no-start-start-node");
    for probe in &mut snapshot.probes {
        probe.zookeeper.result = Err(Error::new(ErrorKind::Refused, "connection refused"));
    }
    let report = rollback(Some(Subject::Broker(2)), &snapshot);
    assert_eq!(
        (report.verdict, steps(&report)),
        (Verdict::NotYet, vec!["start-zookeeper"]),
        "{}",
        report.summary
    );
}

#[test]
fn running_controller_keeps_the_znodes_whatever_is_accepted() {
    let snapshot = accepting(recording("come-back-find-controller"), every_waiver());
    let losses = risks(&rollback(None, &snapshot));
    let report = rollback(None, &accepting(snapshot, losses));
    assert_eq!(
        (report.verdict_word(), steps(&report)),
        ("not_yet", vec!["find-controller"])
    );
}

#[tokio::test(start_paused = true)]
async fn finalization_and_a_lagging_zookeeper_cannot_be_accepted() {
    for snapshot in [in_phase("finalized").await, recording("early-status")] {
        assert_eq!(
            risks(&rollback(None, &snapshot)),
            BTreeSet::new(),
            "no --accept is offered"
        );
        assert_eq!(
            rollback(None, &accepting(snapshot, every_waiver())).verdict,
            Verdict::Blocked
        );
    }
    let mut lagging = accepting(in_phase("broker-3-back-in-migration-mode").await, every_waiver());
    for znodes in lagging.probes.iter_mut().flat_map(|probe| &mut probe.zookeeper.result) {
        let migration = znodes.migration.as_mut().expect("/migration");
        migration.offset = migration.offset.map(|offset| offset - 5);
    }
    assert_eq!(steps(&rollback(None, &lagging)), ["wait-for-zookeeper"]);
}

#[tokio::test(start_paused = true)]
async fn broker_that_has_just_stopped_starts_before_the_next_restart() {
    let mut snapshot = in_phase("broker-1-on-kraft").await;
    kill(&mut snapshot, 2);
    let report = rollback(None, &snapshot);
    assert_eq!(
        (report.verdict, steps(&report)[0]),
        (Verdict::NotYet, "start-node"),
        "{}",
        report.summary
    );
    assert!(!steps(&report).contains(&"restart-anyway"));
}

fn is_closed_by(waiver: Waiver, snapshot: &Snapshot) -> bool {
    closing_checks(&rollback(None, snapshot)).contains(&waiver.id())
}

#[test]
fn partitions_without_znodes_are_only_given_up_by_a_person() {
    let found = snapshots()
        .iter()
        .find(|(path, _)| path.ends_with("/03-partitions-without-znodes"));
    let snapshot = found.expect("a recording").1.clone();
    let waiver = Waiver::Id("zookeeper-has-partitions");
    assert!(is_closed_by(waiver, &accepting(snapshot.clone(), [waiver])));
    let printed = with_code(waiver, &rollback(None, &snapshot));
    assert!(!is_closed_by(waiver, &accepting(snapshot, [printed])));
}

#[tokio::test(start_paused = true)]
async fn replica_that_zookeeper_can_take_for_in_sync_is_a_risk() {
    let mut faults = [3001, 3002, 3003].map(|id| (id, Fault::DualWriteStopped)).to_vec();
    faults.push((2, Fault::UnderReplicated));
    let snapshot = to_kafka_4::snapshot("broker-1-on-kraft", &faults).await;
    let waiver = Waiver::Id("zookeeper-knows-replicas");
    let snapshot = accepting(snapshot, every_waiver().filter(|other| *other != waiver));
    assert!(is_closed_by(waiver, &snapshot), "{}", rollback(None, &snapshot).summary);
    assert_eq!(
        rollback(None, &accepting(snapshot, [waiver])).verdict,
        Verdict::Complete
    );
}

#[tokio::test(start_paused = true)]
async fn rollback_gives_up_a_reassignment_or_a_topic_id_only_if_a_person_says_so() {
    for (fault, waiver) in [
        (Fault::Reassigning, Waiver::Id("no-reassignment")),
        (Fault::TopicIdLost, Waiver::Id("zookeeper-has-topic-ids")),
    ] {
        let snapshot = observe("broker-1-back-in-migration-mode", &[(2, fault)], None).await;
        assert!(is_closed_by(waiver, &snapshot), "{waiver}");
        let printed = with_code(waiver, &rollback(None, &snapshot));
        assert!(!is_closed_by(waiver, &accepting(snapshot, [printed])), "{waiver}");
    }
}

#[test]
fn node_that_lists_no_broker_isnt_healthy() {
    let report = node_health(Subject::Broker(1), &recording("reverted-delete-znodes"));
    assert_eq!(closing_checks(&report), ["broker-not-fenced"]);
}

#[test]
fn person_reads_the_znodes_that_this_host_cant_read() {
    let mut snapshot = recording("reverted-delete-znodes");
    for probe in &mut snapshot.probes {
        probe.zookeeper.result = Err(Error::new(ErrorKind::ZookeeperLogin, "a login is required"));
    }
    snapshot.expected.controllers_stopped = true;
    let waiver = Waiver::Id("zookeeper-is-quiet");
    snapshot = accepting(snapshot, every_waiver().filter(|other| *other != waiver));
    assert!(is_closed_by(waiver, &snapshot));
    let open = rollback(None, &accepting(snapshot, [waiver]));
    assert_eq!((open.verdict, steps(&open)[0]), (Verdict::Complete, "delete-znodes"));
}

#[test]
fn person_rules_out_a_finalization_that_no_node_reports() {
    let mut snapshot = recording("lost-return-together");
    for probe in &mut snapshot.probes {
        probe.zookeeper.result = Err(Error::new(ErrorKind::TimedOut, "no answer"));
    }
    let waiver = Waiver::Id("rollback-allowed");
    assert!(is_closed_by(waiver, &snapshot));
    assert!(!is_closed_by(waiver, &accepting(snapshot, [waiver])));
}

/// A directory that is formatted for KRaft would break the last step of the rollback.
#[tokio::test(start_paused = true)]
async fn start_in_a_rollback_formats_no_disk() {
    let mut starts = 0;
    for phase in [
        "again-all-on-kraft",
        "broker-1-back-in-migration-mode",
        "controllers-removed",
    ] {
        let report = rollback(
            Some(Subject::Broker(2)),
            &observe(phase, &[(2, Fault::Down)], None).await,
        );
        starts += report
            .actions
            .iter()
            .filter(|it| it.nodes == [Subject::Broker(2)])
            .count();
        let mut cautions = report.actions.iter().flat_map(|action| &action.cautions);
        assert!(
            cautions.all(|it| it.id != "format-disk"),
            "{phase}: {:#?}",
            report.actions
        );
    }
    assert_eq!(starts, 3);
}
