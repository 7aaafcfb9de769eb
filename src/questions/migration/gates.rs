//! The steps towards a stage of the migration.

use crate::checks::health::HEALTH;
use crate::checks::scope::Scope;
use crate::checks::step::{Milestone, Stage};
use crate::judge::evaluator::Evaluator;
use crate::judge::gate::{Judged, done_by, done_by_all, remaining, turn};
use crate::judge::stage_order;
use crate::probe::snapshot::Snapshot;
use crate::questions::migration::complete::evaluate_tables;
use crate::questions::migration::direction::{may_have_begun, mention_way_back};
use crate::questions::migration::next_step::{next_actions, provision};
use crate::questions::migration::stages::{
    brokers_in_migration, brokers_migrated, checks_of, checks_of_gate, earlier, finalized, quorum_provisioned,
};
use crate::questions::{Answer, Gate};
use crate::report::{Action, FindingStatus, Report, Verdict};
use crate::signals::subject::Subject;
use crate::signals::values::Phase;
use crate::signals::view::ClusterView;

pub static QUORUM_PROVISIONED: Gate = Gate::new(
    &quorum_provisioned::PROVISION_QUORUM,
    Answer::Cluster(|only, snapshot| gate(&quorum_provisioned::QUORUM_PROVISIONED, only, snapshot)),
);
pub static BROKERS_IN_MIGRATION: Gate = Gate {
    only: Some(Scope::ExpectedBrokers),
    ..Gate::new(
        &brokers_in_migration::ENTER_MIGRATION,
        Answer::Cluster(|only, snapshot| gate(&brokers_in_migration::BROKERS_IN_MIGRATION, only, snapshot)),
    )
};
pub static BROKERS_MIGRATED: Gate = Gate {
    only: Some(Scope::ExpectedBrokers),
    ..Gate::new(
        &brokers_migrated::RUN_KRAFT,
        Answer::Cluster(|only, snapshot| gate(&brokers_migrated::BROKERS_MIGRATED, only, snapshot)),
    )
};
pub static FINALIZED: Gate = Gate {
    only: Some(Scope::Voters),
    ..Gate::new(&finalized::FINALIZE, Answer::Cluster(|only, snapshot| gate(&finalized::FINALIZED, only, snapshot)))
};

/// `only` asks whether this node may be stopped now.
#[must_use]
pub fn gate(stage: &'static Stage, only: Option<Subject>, snapshot: &Snapshot) -> Report {
    let Some(Milestone { gate, .. }) = &stage.step else { return evaluate_tables(&[stage], only, snapshot) };
    let view = &Evaluator::of(snapshot);
    let previous = earlier(stage).last();
    // Controllers that respond have been set up, so only the stage itself is left to check.
    let is_provisioned = previous.is_none() && view.phase() != Phase::OnZookeeper;
    let required = if is_provisioned { Some(stage) } else { previous };
    let (checks, done) =
        if is_provisioned { (checks_of([stage]), stage.checks) } else { (checks_of_gate(previous, gate), gate.done) };
    let done = match only {
        Some(node) => done_by(gate, node, view),
        None => done_by_all(done, view),
    };
    let judged = Judged { earlier: required, ..Judged::of(gate, only, &checks, done, view) };
    judged.report(&[stage, &HEALTH], |verdict, judged| match (verdict, only) {
        (Verdict::Done, _) => Vec::new(),
        (Verdict::Complete, Some(_)) => {
            remaining(gate, only, view).into_iter().map(|it| unless_back(it, view)).collect()
        }
        (Verdict::Complete, None) if previous.is_none() => provision(view),
        (Verdict::Complete, None) => {
            next_actions(stage, &[], &[], view).into_iter().map(|it| unless_back(it, view)).collect()
        }
        _ => stage_order::actions(required, true, &judged.results, &judged.outages, view),
    })
}

/// Whether a probe at health depth must follow: only the next node depends on the cluster's health.
#[must_use]
pub fn needs_health(stage: &'static Stage, only: Subject, snapshot: &Snapshot) -> bool {
    let view = &Evaluator::of(snapshot);
    let is_next =
        |step: &Milestone| turn(step.gate, only, view).is_none_or(|it| it.finding.status == FindingStatus::Pass);
    stage.step.as_ref().is_some_and(is_next)
}

/// Both directions are safe, so the gate stays open.
fn unless_back(action: Action, view: &ClusterView<'_>) -> Action {
    if may_have_begun(view) { mention_way_back(action) } else { action }
}
