//! Decides which results don't count against the start of a stopped node.
//!
//! A result is excused only if its check declares that ([`Excuse`]), and if the nodes that are absent have caused it.

use crate::engine::check_result::CheckResult;
use crate::engine::outages::outages_explain;
use crate::facts::outages::{Outage, outages};
use crate::facts::start::has_no_process;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::excuse::Excuse;
use crate::probe::contact::Contact;
use crate::probe::snapshot::{ErrorKind, NodeKind};
use crate::report::FindingStatus;
use crate::rules::purposes;

/// Whether the check allows the start of this node despite the result, provided that absent nodes are its cause.
pub(crate) fn is_excusable(result: &CheckResult, starting: Subject, view: &ClusterView<'_>) -> bool {
    let excuse = result.check.excuse;
    match result.finding.status {
        // One of the two probes has found this danger.
        FindingStatus::Unknown if result.check.is_guard() && !result.may_hide_danger => false,
        FindingStatus::Unknown => excuse != Excuse::Nothing,
        FindingStatus::NotYet if excuse == Excuse::FailureForBroker => {
            matches!(starting, Subject::Broker(_)) && view.life(starting).seems_stopped()
        }
        FindingStatus::NotYet => excuse == Excuse::Failure,
        FindingStatus::Blocked | FindingStatus::Pass | FindingStatus::Skipped => false,
    }
}

/// The nodes whose absence doesn't count against a start.
pub(crate) struct Absence<'v, 'a> {
    view: &'v ClusterView<'a>,
    starting: Subject,
    outages: Vec<Outage>,
}

impl<'v, 'a> Absence<'v, 'a> {
    /// `None` unless the question is about the start of a node in a rolling step.
    pub(crate) fn of_round(view: &'v ClusterView<'a>) -> Option<Self> {
        let starting = view.proposal.start_of?;
        let mut outages = outages(view);
        outages.retain(|outage| outage.node.is_some_and(|node| view.proposal.starts(node)));
        Some(Self {
            view,
            starting,
            outages,
        })
    }

    /// `gate restart` also brings back one broker after the other if several have failed.
    pub(super) fn of_failed_brokers(view: &'v ClusterView<'a>, starting: Subject) -> Self {
        let mut outages = outages(view);
        outages.retain(|it| it.kind == NodeKind::Broker && (it.life.may_have_failed() || it.node == Some(starting)));
        Self {
            view,
            starting,
            outages,
        }
    }

    pub(crate) fn excuses(&self, result: &CheckResult) -> bool {
        result.closes_gate() && self.causes(result) && is_excusable(result, self.starting, self.view)
    }

    /// Whether the result is about one of these nodes, lacks its response, or fails whenever such a node is down.
    fn causes(&self, result: &CheckResult) -> bool {
        let needs = |node: Subject| result.finding.subject.id() == node.id() || lacks_response(result, node, self.view);
        result.finding.subject == self.starting
            || self.outages.iter().filter_map(|outage| outage.node).any(needs)
            || outages_explain(&self.outages, result.check, self.view)
            || self.leaves_addresses_unnamed(result)
            || self.leaves_no_broker()
    }

    /// Whatever the brokers report is unknown until the first one has started.
    fn leaves_no_broker(&self) -> bool {
        matches!(self.starting, Subject::Broker(_))
            && has_no_process(self.view, self.starting)
            && self
                .view
                .known_brokers
                .iter()
                .all(|id| self.outages.iter().any(|it| it.node == Some(Subject::Broker(*id))))
    }

    fn leaves_addresses_unnamed(&self, result: &CheckResult) -> bool {
        result.check.id == purposes::of_wrong_id(NodeKind::Broker).id && self.owns_unnamed_address(result.error_kind())
    }

    /// Whether this is the outage of one of these nodes.
    pub(crate) fn includes(&self, outage: &Outage) -> bool {
        match outage.node {
            Some(node) => self.outages.iter().any(|it| it.node == Some(node)),
            None => outage.kind == NodeKind::Broker && self.owns_unnamed_address(Some(outage.error.kind)),
        }
    }

    /// ZooKeeper forgets the address of a stopped broker, and `-b` can have another name for it than the cluster. So each
    /// of these brokers can own one address in `-b` that refuses connections.
    fn owns_unnamed_address(&self, error: Option<ErrorKind>) -> bool {
        let without_address = self.outages.iter().filter(|it| lacks_configured_address(self.view, it));
        error.map(Contact::after) == Some(Contact::Refused)
            && self.view.unidentified_silent_brokers().count() <= without_address.count()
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
pub(crate) fn lacks_response(result: &CheckResult, node: Subject, view: &ClusterView<'_>) -> bool {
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
