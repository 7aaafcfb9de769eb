//! Judges what a start or a restart changes, in the same way for every question.
//!
//! [`Change::of_start`] says what changes, and `rules/protective.rs` has the checks for each change. From these follow
//! the obstacles to the start, what the probe must read, and whether a snapshot lacks it.

use crate::engine::absence::Absence;
use crate::engine::check_result::{CheckResult, evaluate_subject, worst_first};
use crate::engine::evaluator::Evaluator;
use crate::facts::change::Change;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::check::Check;
use crate::framework::step::Step;
use crate::probe::ContentPlan;
use crate::probe::snapshot::ErrorKind;
use crate::report::FindingStatus;
use crate::rules::protective::protecting;
use crate::rules::purposes;

/// The results that forbid this change. A broker can start with its old file instead, so a doubt forbids a change of
/// its mode, too.
pub(crate) fn harms(change: Change, node: Subject, evaluator: &Evaluator<'_>) -> Vec<CheckResult> {
    let view = &evaluator.view;
    let mut results = evaluator.results(protecting(change));
    if change.is_everyday(node) {
        results.retain(|result| is_proven_obstacle(result, node, view));
    } else {
        let absence = Absence::of_failed_brokers(view, node);
        results.retain(|result| result.closes_gate() && !absence.excuses(result));
    }
    results
}

/// The repair of a result about the controllers can need the one that is about to start.
fn is_proven_obstacle(result: &CheckResult, node: Subject, view: &ClusterView<'_>) -> bool {
    let needs_node = view.node(node).is_err() && result.check.scope.is_about_controllers();
    result.finding.status < FindingStatus::Unknown && !needs_node
}

/// The results that forbid the start of a node, if no gate of a step is asked. A start that takes a step of the migration
/// also needs what the gate of that step requires of the cluster.
pub(crate) fn obstacles(node: Subject, taken: Option<&'static Step>, evaluator: &Evaluator<'_>) -> Vec<CheckResult> {
    let mut results = taken.map_or_default(|step| unmet_requirements(step, node, evaluator));
    for change in Change::of_start(node, &evaluator.view) {
        results.extend(harms(change, node, evaluator));
    }
    worst_first(&mut results);
    results
}

/// Leaves the protective checks to [`harms`].
fn unmet_requirements(step: &'static Step, node: Subject, evaluator: &Evaluator<'_>) -> Vec<CheckResult> {
    let absence = Absence::of_failed_brokers(&evaluator.view, node);
    let is_obstacle = |result: &CheckResult| {
        let is_own = step.lists(result.check);
        if !matches!(node, Subject::Broker(_)) {
            return is_own && is_proven_obstacle(result, node, &evaluator.view);
        }
        // A snapshot of a stage lacks what only gates read, and the second probe.
        let has_no_value = matches!(
            result.error_kind(),
            Some(ErrorKind::NotAsked | ErrorKind::NotApplicable)
        );
        let is_undecided = has_no_value || result.is_unconfirmed && !is_own;
        result.closes_gate() && !is_undecided && !absence.excuses(result)
    };
    let checks = step.requirements().into_iter();
    let mut results = evaluator.evaluate(checks.filter(|check| !step.is_protected_by(check)));
    results.retain(is_obstacle);
    results
}

/// What another probe must read for these checks. It is `Never` if this probe has all their data.
pub(crate) fn missing_content(checks: impl IntoIterator<Item = &'static Check>, view: &ClusterView<'_>) -> ContentPlan {
    let lacking = checks.into_iter().filter(|check| check.lacks_data(view.probe));
    let plans = lacking.filter_map(|check| Some(check.reads?.plan()));
    plans.max().unwrap_or(ContentPlan::Never)
}

/// An unknown result if one of these checks lacks its data.
pub(crate) fn require_data(
    checks: impl IntoIterator<Item = &'static Check>,
    view: &ClusterView<'_>,
) -> Option<CheckResult> {
    let is_lacking = checks.into_iter().any(|check| check.lacks_data(view.probe));
    is_lacking.then(|| evaluate_subject(purposes::of_missing_data(), view, Subject::Cluster))
}
