//! Nodes that can't be queried, and why.

use crate::facts::identity::{is_login_error, node_error, unusable, wrong_id};
use crate::facts::life::{alias, beside_hidden_writer, witness_of_life};
use crate::facts::node::{Life, Witness};
use crate::facts::subject::Subject;
use crate::facts::transition;
use crate::facts::values::Phase;
use crate::facts::view::ClusterView;
use crate::probe::contact::Contact;
use crate::probe::snapshot::{Endpoint, Error, ErrorKind, Node, NodeId, NodeKind};

/// A node that can't be queried.
#[derive(Debug, Clone)]
pub(crate) struct Outage {
    /// `None` if the id is unknown.
    pub(crate) node: Option<Subject>,
    pub(crate) kind: NodeKind,
    /// `None` if the address is unknown.
    pub(crate) endpoint: Option<Endpoint>,
    pub(crate) error: Error,
    pub(crate) life: Life,
    /// Where the broker responds instead.
    pub(crate) alias: Option<Endpoint>,
    /// Where the controllers have a working broker with this id, although its own address refuses connections.
    pub(crate) registered_at: Option<Endpoint>,
    /// Whether only the settings of the brokers name this controller, as an address without an id.
    pub(crate) is_unnamed_controller: bool,
    /// Whether its process can still exist. The cluster drops a frozen node, and its port times out like a dead host.
    pub(crate) may_hang: bool,
}

impl Outage {
    fn new(node: Option<Subject>, kind: NodeKind, endpoint: Option<Endpoint>, error: Error) -> Self {
        let may_hang = error.kind.is_timeout() || error.kind == ErrorKind::NoAddress;
        let life = Life::without_witness(Contact::after(error.kind));
        Self {
            node,
            kind,
            endpoint,
            error,
            life,
            alias: None,
            registered_at: None,
            is_unnamed_controller: false,
            may_hang,
        }
    }

    /// Adds what the rest of the cluster knows about the node.
    fn seen_by_cluster(mut self, view: &ClusterView<'_>) -> Self {
        let Some(node) = self.node else { return self };
        let beside_writer = beside_hidden_writer(view, node);
        match (view.contact(node), node) {
            // The node has failed after its first response, so that response proves nothing.
            (Contact::Responds, Subject::Broker(_)) => {}
            (Contact::Responds, _) => {
                self.life = beside_writer
                    .or(witness_of_life(view, node).map(Life::Runs))
                    .unwrap_or(self.life);
            }
            (_, Subject::Broker(id)) => (self.life, self.alias) = (view.life(node), alias(view, id).cloned()),
            _ => self.life = view.life(node),
        }
        if self.contact() == Contact::Refused && self.alias.is_none() {
            self.registered_at = self
                .endpoint
                .as_ref()
                .and_then(|own| other_registration(view, node, own));
        }
        let contradiction = match self.life {
            _ if let Some(other) = &self.registered_at => &format!(", and the controllers have it at {other}"),
            Life::Hangs => return self,
            Life::StartsOrStops => {
                let error = Error::new(self.error.kind, transition::describe(view, node));
                return Self { error, ..self };
            }
            _ if !self.contact().is_network_failure() || self.responds_as_broker() => return self,
            _ if beside_writer.is_some() => ", but a controller writes to ZooKeeper",
            Life::Runs(Witness::Brokers) => ", but the brokers follow it",
            Life::Runs(_) | Life::SeemsToRun if self.contact() == Contact::Refused => " for this host",
            _ => return self,
        };
        // The advice for the original error would be to start the node.
        Self {
            error: Error::new(ErrorKind::Unreachable, format!("{}{contradiction}", self.error.message)),
            ..self
        }
    }

    pub(crate) fn contact(&self) -> Contact {
        Contact::after(self.error.kind)
    }

    /// Whether a known node seems offline. An address in `-b` or `-C` that no node confirms doesn't count, because it
    /// can be a typing error.
    pub(crate) fn is_stopped_node(&self) -> bool {
        (self.node.is_some() || self.is_unnamed_controller) && self.life.seems_offline()
    }

    /// Whether only the route to its controller port fails. An error of TLS or of the login has its own advice.
    pub(crate) fn responds_as_broker(&self) -> bool {
        self.life == Life::Runs(Witness::BrokerPort) && self.contact().is_network_failure()
    }
}

fn other_registration(view: &ClusterView<'_>, node: Subject, own: &Endpoint) -> Option<Endpoint> {
    let Subject::Broker(id) = node else { return None };
    let registration = view.log().ok()?.broker(id)?;
    let addresses = || registration.listeners.iter().map(|listener| &listener.endpoint);
    let is_working = !registration.fenced && !registration.in_controlled_shutdown;
    let is_elsewhere = is_working && !addresses().any(|other| other.may_be(own));
    addresses().next().filter(|_| is_elsewhere).cloned()
}

/// Expected nodes and configured addresses that can't be queried.
pub(crate) fn outages(view: &ClusterView<'_>) -> Vec<Outage> {
    let mut outages: Vec<Outage> = view
        .known_brokers
        .iter()
        .filter_map(|id| broker_outage(view, *id))
        .collect();
    let has_missing_broker = outages.iter().any(|outage| outage.endpoint.is_none());
    if view.phase() != Phase::OnZookeeper {
        let controllers = view.known_controllers.union(&view.expected_controllers);
        outages.extend(controllers.filter_map(|id| controller_outage(view, *id)));
    }
    let has_controller = view.any_responds(NodeKind::Controller);
    for (node, ids) in &view.index.unidentified {
        let is_broker = node.node_kind == NodeKind::Broker;
        // While another controller responds, the address can be outdated.
        let is_unnamed_controller =
            node.found.is_some() && !is_broker && !has_controller && view.known_controllers.is_empty();
        if node.found.is_some() && !is_unnamed_controller {
            continue;
        }
        // The address probably belongs to a missing broker, or the controllers aren't set up yet.
        let is_explained = if is_broker {
            has_missing_broker
        } else {
            view.phase() == Phase::OnZookeeper
        };
        let error = if is_explained {
            wrong_id(node, ids)
        } else {
            unusable(node, ids)
        };
        if let Some(error) = error {
            let outage = Outage::new(None, node.node_kind, Some(node.endpoint.clone()), error);
            outages.push(Outage {
                is_unnamed_controller,
                ..outage
            });
        }
    }
    // The advice begins with the unnamed controllers, because no broker starts without them.
    outages.sort_by_key(|outage| !outage.is_unnamed_controller);
    outages.into_iter().map(|outage| outage.seen_by_cluster(view)).collect()
}

fn broker_outage(view: &ClusterView<'_>, id: NodeId) -> Option<Outage> {
    let nodes = view.index.brokers.get(&id).map_or_default(Vec::as_slice);
    let node = Some(Subject::Broker(id));
    let kind = NodeKind::Broker;
    let is_ambiguous = view
        .index
        .unidentified
        .iter()
        .any(|(_, ids)| ids.len() > 1 && ids.contains(&id));
    if is_ambiguous {
        return None;
    }
    let Some(first) = nodes.first() else {
        // Brokers list only live brokers, but an empty list comes from a broker without metadata.
        let is_listed_by_none = view.has_broker_list();
        let silent: Vec<_> = view
            .unidentified_brokers()
            .filter_map(|node| Some((&node.endpoint, node_error(node)?)))
            .collect();
        let may_hang = silent.is_empty() || silent.iter().any(|(_, error)| error.kind.is_timeout());
        let message = match silent.first() {
            Some((endpoint, error)) => format!("not listed by any broker ({endpoint}: {})", error.message),
            None => "not listed by any broker".to_owned(),
        };
        let error = Error::new(ErrorKind::NoAddress, message);
        return is_listed_by_none.then_some(Outage {
            may_hang,
            ..Outage::new(node, kind, None, error)
        });
    };
    if nodes.iter().any(|node| node_error(node).is_none()) {
        return None;
    }
    Some(Outage::new(
        node,
        kind,
        Some(first.endpoint.clone()),
        node_error(first)?,
    ))
}

fn controller_outage(view: &ClusterView<'_>, id: NodeId) -> Option<Outage> {
    let node = Some(Subject::Controller(id));
    let kind = NodeKind::Controller;
    if view.replaced_controllers().any(|(replaced, ..)| replaced == id) {
        return None;
    }
    if let Some(controller) = view.index.controllers.get(&id) {
        return Some(Outage::new(
            node,
            kind,
            Some(controller.endpoint.clone()),
            node_error(controller)?,
        ));
    }
    let has_lost = view.live_leader().is_ok_and(|leader| leader.has_lost(id));
    let error = Error::new(ErrorKind::NoAddress, "it no longer fetches from the leader");
    has_lost.then_some(Outage::new(node, kind, None, error))
}

/// Whether this is a controller that hasn't been set up yet. The config file can name the controllers before their
/// first start.
pub(crate) fn is_planned(node: &Node, view: &ClusterView<'_>) -> bool {
    let is_absent = node
        .api_versions
        .result
        .as_ref()
        .is_err_and(|error| Contact::after(error.kind).is_network_failure());
    node.node_kind == NodeKind::Controller && is_absent && view.phase() == Phase::OnZookeeper
}

/// The error of a controller that rejects a login which another controller accepts. The user isn't the cause then.
pub(crate) fn lone_rejection(view: &ClusterView<'_>, id: NodeId) -> Option<String> {
    let error =
        node_error(view.controller(id).ok()?).filter(|it| is_login_error(it) && it.kind != ErrorKind::NoTicket)?;
    let mut others = view.probe.nodes_of(NodeKind::Controller);
    others
        .any(|node| node.quorum.result.is_ok())
        .then(|| error.message.into_owned())
}

/// The same for a broker.
pub(crate) fn lone_rejection_of_broker(view: &ClusterView<'_>, id: NodeId) -> Option<Error> {
    let error = node_error(view.broker(id).ok()?.0).filter(is_login_error)?;
    view.brokers().any(|node| node.metadata.result.is_ok()).then_some(error)
}
