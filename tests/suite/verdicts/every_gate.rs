//! What holds for every gate, also for one that its author wrote without knowing the others.

use kraft_check::engine::gate::{Arguments, Gate, Steps};
use kraft_check::framework::check::Failure;
use kraft_check::framework::step::Step;
use kraft_check::probe::snapshot::Snapshot;
use kraft_check::questions::ask;
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::stages::finalized::FINALIZED;
use kraft_check::report::{Report, Verdict};
use support::simulated::situations::{Addresses, clusters, snapshot};

use crate::harness::gates::gate;
use crate::harness::worded::Worded;
use crate::unknown::hidden::questions;

/// The ids of the steps that come after the first stage that isn't complete.
fn premature_actions(snapshot: &Snapshot) -> Vec<&'static str> {
    let due = STAGES
        .iter()
        .position(|stage| evaluate(stage, snapshot).verdict != Verdict::Complete);
    let later = STAGES.iter().skip(due.map_or(STAGES.len(), |due| due + 1));
    let steps = later
        .flat_map(|stage| &stage.milestone)
        .flat_map(|milestone| milestone.step.done);
    steps
        .filter(|check| check.failure == Failure::StepDue)
        .map(|check| check.remedy.id)
        .collect()
}

fn assert_closed_safely(report: &Report, premature: &[&str], context: &str) {
    assert!(!report.summary.clause.text.is_empty(), "{context}: no reason");
    for action in &report.actions {
        assert!(!premature.contains(&action.id), "{context}: {}", action.text());
    }
}

#[tokio::test(start_paused = true)]
async fn closed_gates_name_a_reason_and_no_step_of_a_later_stage() {
    let mut closed = 0;
    for (name, cluster) in clusters() {
        let snapshot = snapshot(&cluster, Addresses::All, None).await.expect("a snapshot");
        let premature = premature_actions(&snapshot);
        for question in questions()
            .iter()
            .filter(|question| question.command.starts_with("gate "))
        {
            let report = (question.ask)(&snapshot);
            if report.verdict > Verdict::Complete {
                assert_closed_safely(&report, &premature, &format!("{name}: {}", question.command));
                closed += 1;
            }
        }
    }
    assert!(closed > 100, "only {closed} closed gates");
}

static ORDERLY: Gate = Gate::new("gate:orderly", Steps::One(&AFTER_FINALIZED), |_| Vec::new());
static AFTER_FINALIZED: Step = Step {
    after: Some(&FINALIZED),
    ..Step::new("stop ZooKeeper")
};
/// Takes the checks of a stage, without saying that it follows this stage.
static CARELESS: Gate = Gate::new("gate:careless", Steps::One(&WITH_ITS_CHECKS), |_| Vec::new());
static WITH_ITS_CHECKS: Step = Step {
    checks: FINALIZED.checks,
    ..Step::new("stop ZooKeeper")
};

#[tokio::test(start_paused = true)]
async fn new_gate_is_safe_without_further_code() {
    let mut open = 0;
    for (name, cluster) in clusters() {
        let snapshot = snapshot(&cluster, Addresses::All, None).await.expect("a snapshot");
        let is_ready = [evaluate(&FINALIZED, &snapshot), health(&snapshot)]
            .iter()
            .all(|it| it.verdict == Verdict::Complete);
        for gate in [&ORDERLY, &CARELESS] {
            let report = ask(gate, &Arguments::default(), &snapshot);
            let context = format!("{name}: {}", gate.id);
            assert_eq!(
                report.verdict == Verdict::Complete,
                is_ready,
                "{context}: {}",
                report.summary
            );
            assert_closed_safely(&report, &premature_actions(&snapshot), &context);
        }
        open += usize::from(is_ready);
    }
    assert!(open > 0, "the gates never opened");
}

#[tokio::test(start_paused = true)]
async fn failed_log_directory_closes_the_gate() {
    let mut open = None;
    for (_, cluster) in clusters() {
        let snapshot = snapshot(&cluster, Addresses::All, None).await.expect("a snapshot");
        open = open.or((gate(STAGES[2], None, &snapshot).verdict == Verdict::Complete).then_some(snapshot));
    }
    let mut snapshot = open.expect("a cluster with an open gate");
    for log_dirs in snapshot
        .probes
        .iter_mut()
        .flat_map(|probe| &mut probe.nodes)
        .flat_map(|node| &mut node.log_dirs.result)
    {
        log_dirs.failed.push("/data/2".into());
    }
    let report = gate(STAGES[2], None, &snapshot);
    assert_eq!(
        (report.verdict, report.problems[0].id),
        (Verdict::NotYet, "no-failed-disk")
    );
}
