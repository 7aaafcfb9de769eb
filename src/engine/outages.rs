//! Relates the nodes that can't be queried to the checks that fail because of them.

use crate::facts::node::Life;
use crate::facts::outages::Outage;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::check::{Check, Failure};
use crate::framework::scope::Scope;
use crate::probe::contact::Contact;
use crate::probe::snapshot::{NodeId, NodeKind};
use crate::rules::purposes;
use crate::rules::topics::reported::brokers_without_replicas;

impl Outage {
    /// The check that the node fails by not responding.
    pub(crate) fn check(&self) -> &'static str {
        purposes::of_silent_node(self.kind).id
    }

    /// The topic of `explain`.
    pub(crate) fn id(&self) -> &'static str {
        self.naming_check().unwrap_or_else(|| self.error.kind.id())
    }

    /// The check that describes the outage better than its error. For example, if the cluster has lost the node, its
    /// address isn't missing by mistake.
    pub(crate) fn naming_check(&self) -> Option<&'static str> {
        if self.life == Life::StartsOrStops {
            return Some(purposes::of_transition().id);
        }
        (self.contact() == Contact::NoAddress).then(|| self.check())
    }

    /// A broker that is down doesn't explain why the controllers have a problem, and a controller doesn't explain why
    /// replicas are missing.
    fn explains(&self, check: &Check) -> bool {
        matches!(check.failure, Failure::UnlessOutage(_))
            && (self.kind == NodeKind::Controller) == check.scope.is_about_controllers()
    }
}

/// Whether the failed nodes explain why the check has failed. They don't explain a check of the cluster if a broker
/// that isn't among them lacks its replicas.
pub(crate) fn outages_explain(outages: &[Outage], check: &Check, view: &ClusterView<'_>) -> bool {
    let is_down = |id: NodeId| outages.iter().any(|outage| outage.node == Some(Subject::Broker(id)));
    outages.iter().any(|outage| outage.explains(check))
        && (check.scope != Scope::Cluster || brokers_without_replicas(view).all(is_down))
}
