//! What the start of a stopped node requires if it takes a step: the same as the gate of that step, except for the
//! health that the start restores.

use crate::engine::check_result::CheckResult;
use crate::engine::evaluator::Evaluator;
use crate::engine::outages::outages_explain;
use crate::facts::outages::{Outage, outages};
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::step::Step;
use crate::probe::snapshot::{ErrorKind, NodeKind};
use crate::report::FindingStatus;

/// The results that forbid the step.
///
/// A broker can start with its old file instead, so an unknown result forbids the step, too. A controller has no such
/// choice, and without a leader much is unknown. So only a failed check of the step itself forbids its start, and
/// only if its repair needs no controller.
pub(crate) fn obstacles(step: &'static Step, node: Subject, evaluator: &Evaluator<'_>) -> Vec<CheckResult> {
    let view = &evaluator.view;
    let mut stopped_brokers = outages(view);
    stopped_brokers.retain(|it| it.kind == NodeKind::Broker && (it.life.may_have_failed() || it.node == Some(node)));
    let is_obstacle = |result: &CheckResult| {
        let is_own = step.checks.iter().any(|own| own.id == result.check.id);
        let has_failed = result.finding.status < FindingStatus::Unknown;
        if !matches!(node, Subject::Broker(_)) {
            return is_own && has_failed && !result.check.scope.is_about_controllers();
        }
        match result.finding.status {
            FindingStatus::Pass | FindingStatus::Skipped => false,
            _ if is_own && has_failed => true,
            _ if result.finding.subject == node => false,
            // A snapshot of a stage lacks what only gates read, and the second probe.
            _ if result.error_kind() == Some(ErrorKind::NotAsked) || result.is_unconfirmed && !is_own => false,
            _ => !is_due_to(&stopped_brokers, result, view),
        }
    };
    let mut results = evaluator.evaluate(step.requirements());
    results.retain(is_obstacle);
    results
}

/// Whether the result is about one of these brokers, lacks its response, or fails whenever a broker is down.
fn is_due_to(stopped_brokers: &[Outage], result: &CheckResult, view: &ClusterView<'_>) -> bool {
    let needs = |broker: Subject| {
        let error = view.node(broker).err().map(|failure| failure.error);
        result.finding.subject == broker || error.is_some() && error.as_ref() == result.error.as_deref()
    };
    stopped_brokers.iter().filter_map(|outage| outage.node).any(needs)
        || outages_explain(stopped_brokers, result.check, view)
}
