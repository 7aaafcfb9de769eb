//! Nodes that can't be queried, and why.

use crate::checks::health::brokers::BROKER_RESPONDS;
use crate::checks::scope::Scope;
use crate::checks::shared::CONTROLLER_ANSWERS;
use crate::checks::{Check, Failure};
use crate::facts::control::is_controlled_by;
use crate::facts::identity::{node_error, unusable, wrong_id};
use crate::facts::presence::{Presence, alias, is_member, presence};
use crate::facts::subject::Subject;
use crate::facts::values::{Control, Phase};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::ZOOKEEPER_REFUSES;
use crate::kafka::error::{is_connection_error, is_network_error};
use crate::probe::snapshot::{Endpoint, Error, ErrorKind, NodeId, NodeKind, Role};
use crate::signals::topics::brokers_without_replicas;

/// What shows that the node is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SignOfLife {
    /// It responds as a broker, so only its controller port can't be reached.
    BrokerPort,
    /// The other nodes count on it, so only this host can't reach it.
    Membership,
}

/// A node that can't be queried.
#[derive(Debug, Clone)]
pub(crate) struct Outage {
    /// `None` if the id is unknown.
    pub(crate) node: Option<Subject>,
    pub(crate) kind: NodeKind,
    /// `None` if the address is unknown.
    pub(crate) endpoint: Option<Endpoint>,
    pub(crate) error: Error,
    pub(crate) presence: Presence,
    /// Where the broker responds instead.
    pub(crate) alias: Option<Endpoint>,
    pub(crate) sign_of_life: Option<SignOfLife>,
    /// Whether only the settings of the brokers name this controller, as an address without an id.
    pub(crate) is_unnamed_controller: bool,
    /// Whether its process can still exist. The cluster drops a frozen node, and its port times out like a dead host.
    pub(crate) may_hang: bool,
}

impl Outage {
    fn new(node: Option<Subject>, kind: NodeKind, endpoint: Option<Endpoint>, error: Error) -> Self {
        let may_hang = error.kind.is_timeout() || error.kind == ErrorKind::NoAddress;
        let presence = Presence::of_error(error.kind);
        Self {
            node,
            kind,
            endpoint,
            error,
            presence,
            alias: None,
            sign_of_life: None,
            is_unnamed_controller: false,
            may_hang,
        }
    }

    /// Adds what the rest of the cluster knows about the node.
    fn seen_by_cluster(mut self, view: &ClusterView<'_>) -> Self {
        let Some(node) = self.node.filter(|node| view.node(*node).is_err()) else { return self };
        self.presence = presence(view, node);
        if let Subject::Broker(id) = node {
            self.alias = alias(view, id).cloned();
        }
        let is_running = self.presence == Presence::NotReached
            && is_member(view, node) == Some(true)
            && (self.error.kind == ErrorKind::Refused || notices_failures(view));
        if is_running && self.sign_of_life.is_none() && is_network_error(self.error.kind) {
            self.sign_of_life = Some(SignOfLife::Membership);
            // The advice for a refused connection would be to start the node.
            if self.error.kind == ErrorKind::Refused {
                self.error = Error::new(ErrorKind::Unreachable, format!("{} for this host", self.error.message));
            }
        }
        self
    }

    /// The check that the node fails by not responding.
    pub(crate) fn check(&self) -> &'static str {
        if self.kind == NodeKind::Broker { BROKER_RESPONDS.id } else { CONTROLLER_ANSWERS.id }
    }

    /// Whether the cluster has lost the node. Its address isn't missing by mistake then.
    pub(crate) fn is_missing(&self) -> bool {
        self.error.kind == ErrorKind::NoAddress
    }

    /// The topic of `explain`.
    pub(crate) fn id(&self) -> &'static str {
        if self.is_missing() { self.check() } else { self.error.kind.id() }
    }

    /// Whether a node of the cluster is known to have stopped. One that is only silent might be behind a firewall.
    pub(crate) fn has_stopped(&self) -> bool {
        let is_of_cluster = self.node.is_some() || self.is_unnamed_controller;
        is_of_cluster && self.is_down() && self.presence == Presence::Down
    }

    /// Whether the node itself is probably down, instead of its address or the credentials being wrong.
    pub(crate) fn is_down(&self) -> bool {
        self.sign_of_life.is_none() && (self.presence == Presence::Down || is_connection_error(self.error.kind))
    }

    /// Whether only the route to its controller port fails. An error of TLS or of the login has its own advice.
    pub(crate) fn responds_as_broker(&self) -> bool {
        self.sign_of_life == Some(SignOfLife::BrokerPort) && is_network_error(self.error.kind)
    }

    /// Whether the node accepts connections, but doesn't respond.
    pub(crate) fn has_hung(&self) -> bool {
        self.presence == Presence::Hangs
    }

    /// A broker that is down doesn't explain why the controllers have a problem, and a controller doesn't explain why
    /// replicas are missing.
    fn explains(&self, check: &Check) -> bool {
        matches!(check.failure, Failure::Symptom(_))
            && (self.kind == NodeKind::Controller) == check.scope.is_about_controllers()
    }
}

/// Without a working controller, the brokers keep listing one whose host is off.
fn notices_failures(view: &ClusterView<'_>) -> bool {
    let lacks_zookeeper = ZOOKEEPER_REFUSES
        .read(view, Subject::Cluster)
        .map_or_else(|it| it.error.kind == ErrorKind::ZookeeperFailed, |it| it.value);
    view.live_leader().is_ok() || is_controlled_by(view, Control::Broker).is_proven() && !lacks_zookeeper
}

/// Whether the failed nodes explain why the check has failed. Replicas of another broker need a reason of their own.
pub(crate) fn outages_explain(outages: &[Outage], check: &Check, view: &ClusterView<'_>) -> bool {
    let is_down = |id: NodeId| outages.iter().any(|outage| outage.node == Some(Subject::Broker(id)));
    outages.iter().any(|outage| outage.explains(check))
        && (check.scope != Scope::Cluster || brokers_without_replicas(view).all(is_down))
}

/// Expected nodes and configured addresses that can't be queried.
pub(crate) fn outages(view: &ClusterView<'_>) -> Vec<Outage> {
    let mut outages: Vec<Outage> = view.known_brokers.iter().filter_map(|id| broker_outage(view, *id)).collect();
    let has_missing_broker = outages.iter().any(|outage| outage.endpoint.is_none());
    if view.phase() != Phase::OnZookeeper {
        let controllers = view.known_controllers.union(&view.expected_controllers);
        outages.extend(controllers.filter_map(|id| controller_outage(view, *id)));
    }
    let has_controller = view.probe.nodes_of(NodeKind::Controller).any(|node| node.versions().is_some());
    for (node, ids) in &view.index.unidentified {
        let is_broker = node.node_kind == NodeKind::Broker;
        // While another controller responds, the address can be outdated.
        let is_unnamed_controller =
            node.found.is_some() && !is_broker && !has_controller && view.known_controllers.is_empty();
        if node.found.is_some() && !is_unnamed_controller {
            continue;
        }
        // The address probably belongs to a missing broker, or the controllers aren't set up yet.
        let is_explained = if is_broker { has_missing_broker } else { view.phase() == Phase::OnZookeeper };
        let error = if is_explained { wrong_id(node, ids) } else { unusable(node, ids) };
        if let Some(error) = error {
            let outage = Outage::new(None, node.node_kind, Some(node.endpoint.clone()), error);
            outages.push(Outage { is_unnamed_controller, ..outage });
        }
    }
    // The advice begins with them, because no broker starts without them.
    outages.sort_by_key(|outage| !outage.is_unnamed_controller);
    outages.into_iter().map(|outage| outage.seen_by_cluster(view)).collect()
}

fn broker_outage(view: &ClusterView<'_>, id: NodeId) -> Option<Outage> {
    let nodes = view.index.brokers.get(&id).map(Vec::as_slice).unwrap_or_default();
    let (node, kind) = (Some(Subject::Broker(id)), NodeKind::Broker);
    let is_ambiguous = view.index.unidentified.iter().any(|(_, ids)| ids.len() > 1 && ids.contains(&id));
    if is_ambiguous {
        return None;
    }
    let Some(first) = nodes.first() else {
        // Brokers list only live brokers, but an empty list comes from a broker without metadata.
        let is_listed_by_none = view.has_broker_list();
        let silent: Vec<_> =
            view.unidentified_brokers().filter_map(|node| Some((&node.endpoint, node_error(node)?))).collect();
        let may_hang = silent.is_empty() || silent.iter().any(|(_, error)| error.kind.is_timeout());
        let message = match silent.first() {
            Some((endpoint, error)) => format!("not listed by any broker ({endpoint}: {})", error.message),
            None => "not listed by any broker".to_owned(),
        };
        let error = Error::new(ErrorKind::NoAddress, message);
        return is_listed_by_none.then_some(Outage { may_hang, ..Outage::new(node, kind, None, error) });
    };
    if nodes.iter().any(|node| node_error(node).is_none()) {
        return None;
    }
    Some(Outage::new(node, kind, Some(first.endpoint.clone()), node_error(first)?))
}

fn controller_outage(view: &ClusterView<'_>, id: NodeId) -> Option<Outage> {
    let (node, kind) = (Some(Subject::Controller(id)), NodeKind::Controller);
    if view.replaced_controllers().any(|(replaced, ..)| replaced == id) {
        return None;
    }
    if let Some(controller) = view.index.controllers.get(&id) {
        let (endpoint, error) = (Some(controller.endpoint.clone()), node_error(controller)?);
        let is_combined = view.broker(id).is_ok_and(|(_, role)| role == Role::KraftBroker);
        let sign_of_life = is_combined.then_some(SignOfLife::BrokerPort);
        if sign_of_life.is_none() && is_network_error(error.kind) && view.leads_out_of_reach(id) {
            let message = format!("{}, but the brokers follow it", error.message);
            let error = Error::new(ErrorKind::Unreachable, message);
            return Some(Outage {
                sign_of_life: Some(SignOfLife::Membership),
                ..Outage::new(node, kind, endpoint, error)
            });
        }
        return Some(Outage { sign_of_life, ..Outage::new(node, kind, endpoint, error) });
    }
    let has_lost = view.live_leader().is_ok_and(|leader| leader.has_lost(id));
    let error = Error::new(ErrorKind::NoAddress, "it no longer fetches from the leader");
    has_lost.then_some(Outage::new(node, kind, None, error))
}
