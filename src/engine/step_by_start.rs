//! What the start of a stopped node requires if it takes a step: the same as the gate of that step, except for the
//! health that the start restores.

use crate::engine::check_result::CheckResult;
use crate::engine::evaluator::Evaluator;
use crate::engine::outages::outages_explain;
use crate::facts::outages::{Outage, outages};
use crate::facts::start::is_excused;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::step::Step;
use crate::probe::contact::Contact;
use crate::probe::snapshot::{ErrorKind, NodeKind};
use crate::report::FindingStatus;
use crate::rules::purposes;

/// The nodes whose absence doesn't count against a start.
pub(crate) struct Absence<'v, 'a> {
    view: &'v ClusterView<'a>,
    outages: Vec<Outage>,
}

impl<'v, 'a> Absence<'v, 'a> {
    /// Explains nothing unless the question is about the start of a node in a rolling step.
    pub(crate) fn of_start(view: &'v ClusterView<'a>) -> Self {
        let mut outages = view.proposal.start_of.map(|_| outages(view)).unwrap_or_default();
        outages.retain(|outage| outage.node.is_some_and(|node| is_excused(view, node)));
        Self { view, outages }
    }

    /// Whether the result only closes the gate of this step because these nodes are down.
    pub(crate) fn explains(&self, result: &CheckResult, step: &Step) -> bool {
        match result.finding.status {
            // One of the two probes has found this danger.
            FindingStatus::Unknown if result.check.is_guard() && !result.may_hide_danger => false,
            FindingStatus::Unknown => self.causes(result) || self.leaves_addresses_unnamed(result),
            FindingStatus::NotYet => !step.lists(result.check) && self.causes(result),
            FindingStatus::Blocked | FindingStatus::Pass | FindingStatus::Skipped => false,
        }
    }

    /// ZooKeeper forgets the address of a stopped broker, and `-b` can have another name for it than the cluster. So each
    /// of these brokers can own one address in `-b` that refuses connections.
    fn leaves_addresses_unnamed(&self, result: &CheckResult) -> bool {
        let without_address = self
            .outages
            .iter()
            .filter(|it| lacks_configured_address(self.view, it))
            .count();
        result.check.id == purposes::of_wrong_id(NodeKind::Broker).id
            && result.error_kind().map(Contact::after) == Some(Contact::Refused)
            && self.view.unidentified_silent_brokers().count() <= without_address
    }

    /// Whether the result is about one of these nodes, lacks its response, or fails whenever such a node is down.
    fn causes(&self, result: &CheckResult) -> bool {
        let needs = |node: Subject| result.finding.subject.id() == node.id() || lacks_response(result, node, self.view);
        self.outages.iter().filter_map(|outage| outage.node).any(needs)
            || purposes::is_restored_by_start(result.check) && outages_explain(&self.outages, result.check, self.view)
    }
}

fn lacks_configured_address(view: &ClusterView<'_>, outage: &Outage) -> bool {
    let Some(Subject::Broker(id)) = outage.node else {
        return false;
    };
    let mut addresses = view.index.brokers.get(&id).into_iter().flatten();
    addresses.all(|node| node.found.is_some())
}

/// Another node, ZooKeeper or a metrics endpoint can fail with the same error, so the source must fit too.
fn lacks_response(result: &CheckResult, node: Subject, view: &ClusterView<'_>) -> bool {
    let Err(failure) = view.node(node) else { return false };
    let subject = result.finding.subject;
    let has_own_error = subject.id().is_some() && view.node(subject).is_err();
    let address = failure.evidence.as_ref().and_then(|it| it.endpoint.as_ref());
    let has_same_source = result
        .finding
        .evidence
        .as_ref()
        .is_none_or(|it| it.endpoint.as_ref() == address);
    result.error.as_deref() == Some(&failure.error) && has_same_source && !has_own_error
}

/// The results that forbid the step, if `gate restart` is asked.
///
/// A broker can start with its old file instead, so an unknown result forbids the step, too. A controller has no such
/// choice, and without a leader much is unknown. So only a failed check of the step itself forbids its start, and
/// only if its repair needs no controller.
pub(crate) fn obstacles(step: &'static Step, node: Subject, evaluator: &Evaluator<'_>) -> Vec<CheckResult> {
    let view = &evaluator.view;
    let mut outages = outages(view);
    outages.retain(|it| it.kind == NodeKind::Broker && (it.life.may_have_failed() || it.node == Some(node)));
    let stopped_brokers = Absence { view, outages };
    let is_obstacle = |result: &CheckResult| {
        let is_own = step.lists(result.check);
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
            _ => !stopped_brokers.causes(result),
        }
    };
    let mut results = evaluator.evaluate(step.requirements());
    results.retain(is_obstacle);
    results
}
