//! Whether a node is down. What this host sees is only one witness, and the rest of the cluster is the other.

use strum::IntoStaticStr;

use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::{any_in_mode, uses_plain_zookeeper};
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::{Known, unknown};
use crate::kafka::error::is_network_error;
use crate::probe::snapshot::{Endpoint, Error, ErrorKind, Node, NodeId};

#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Presence {
    Responds,
    /// A broker that responds, but may lead no partition.
    Fenced,
    /// It accepts connections, but doesn't respond.
    Hangs,
    /// Its port refuses connections, or both this host and the cluster have lost it.
    Down,
    /// This host can't query it, and nothing shows that it has stopped.
    NotReached,
}

impl Presence {
    /// For an address that the cluster says nothing about.
    pub(crate) fn of_error(kind: ErrorKind) -> Self {
        match kind {
            ErrorKind::Refused => Self::Down,
            ErrorKind::TimedOut => Self::Hangs,
            _ => Self::NotReached,
        }
    }

    /// What monitoring counts as down.
    pub fn has_failed(self) -> bool {
        matches!(self, Self::Down | Self::Hangs)
    }
}

pub(crate) fn presence(view: &ClusterView<'_>, node: Subject) -> Presence {
    let kind = match (view.node(node), node) {
        (Ok(_), Subject::Broker(id)) if is_fenced(view, id) => return Presence::Fenced,
        (Ok(_), _) => return Presence::Responds,
        (Err(failure), _) => failure.error.kind,
    };
    let is_silent = is_network_error(kind) && kind != ErrorKind::Closed || kind == ErrorKind::NoAddress;
    match Presence::of_error(kind) {
        Presence::Hangs => Presence::Hangs,
        _ if is_proven_to_run(view, node) => Presence::NotReached,
        _ if is_silent && is_member(view, node) == Some(false) || is_refused_without_id(view, node) => Presence::Down,
        presence => presence,
    }
}

/// Unknown, with the address and the error, if only this host misses the broker.
pub(crate) fn require_reached(view: &ClusterView<'_>, id: NodeId) -> Known<()> {
    let broker = Subject::Broker(id);
    let (Err(failure), Presence::NotReached) = (view.broker(id), presence(view, broker)) else { return Ok(()) };
    let Error { kind, message } = &failure.error;
    let address = failure.evidence.iter().flat_map(|evidence| &evidence.endpoint).next();
    let address = address.map(|address| format!("{address}: ")).unwrap_or_default();
    unknown(*kind, format!("{broker} can't be queried ({address}{message})"), failure.evidence)
}

/// Whether the other nodes count on this one. That lasts for some seconds after it has stopped. `None` if unknown.
pub(crate) fn is_member(view: &ClusterView<'_>, node: Subject) -> Option<bool> {
    match node {
        Subject::Broker(id) if is_fenced(view, id) => Some(false),
        Subject::Broker(id) => view.has_broker_list().then(|| is_listed(view, id)),
        Subject::Controller(id) => {
            let leader = view.live_leader().ok().filter(|_| view.voters.contains(&id))?;
            Some(!leader.has_lost(id) || leader.has_new_disk(id))
        }
        Subject::Quorum | Subject::Cluster => None,
    }
}

pub(crate) fn is_listed(view: &ClusterView<'_>, id: NodeId) -> bool {
    view.broker_lists.iter().any(|list| list.iter().any(|(listed, _)| *listed == id))
}

/// No client can use a broker that neither responds nor is listed. If no broker has a list, the controllers decide.
pub(crate) fn is_useless(view: &ClusterView<'_>, id: NodeId) -> bool {
    view.broker(id).is_err() && if view.has_broker_list() { !is_listed(view, id) } else { is_fenced(view, id) }
}

/// Only controllers that have the metadata decide about in-sync replicas.
pub(crate) fn is_fenced(view: &ClusterView<'_>, id: NodeId) -> bool {
    view.log_shows(|log| log.broker(id).is_some_and(|registration| registration.fenced)).is_proven()
        && !uses_plain_zookeeper(view, id).is_proven()
        && MIGRATION_STATE.at_least(ZkMigrationState::Migration).truth(view, Subject::Quorum).is_proven()
}

/// An address in `-b` at which this broker responds, although it advertises another one.
pub(crate) fn alias<'a>(view: &ClusterView<'a>, id: NodeId) -> Option<&'a Endpoint> {
    view.unidentified_brokers().find(|node| node.reported_id.result == Ok(id)).map(|node| &node.endpoint)
}

/// A firewall, or a port that isn't forwarded, refuses connections like a node that has stopped.
fn is_proven_to_run(view: &ClusterView<'_>, node: Subject) -> bool {
    let is_proven = match node {
        Subject::Broker(id) => alias(view, id).is_some() || advertises_like_an_alias(view, id),
        Subject::Controller(id) => view.leads_out_of_reach(id),
        Subject::Quorum | Subject::Cluster => false,
    };
    // No broker lists a fenced one, and only the metadata log has its address.
    let may_be_fenced = matches!(node, Subject::Broker(_)) && view.log().is_err();
    is_proven || (may_be_fenced || is_member(view, node) == Some(true)) && fetches_unreached(view, node)
}

/// Whether no other node can confirm that this node has stopped. The leader knows who fetches its log, and only KRaft
/// brokers report a leader.
pub(crate) fn lacks_witness(view: &ClusterView<'_>, node: Subject) -> bool {
    match node {
        Subject::Broker(id) => is_listed(view, id) && !view.live_leader().is_ok_and(|it| it.is_followed_by(id)),
        _ => view.live_leader().is_err() && view.has_broker_list() && !any_in_mode(view, BrokerMode::Kraft).is_proven(),
    }
}

/// If no advertised address works, although one of the brokers responds elsewhere, all these addresses are wrong here.
fn advertises_like_an_alias(view: &ClusterView<'_>, id: NodeId) -> bool {
    view.unidentified_brokers().any(|node| node.reported_id.result.is_ok())
        && is_listed(view, id)
        && view.index.brokers.values().flatten().all(|node| node.versions().is_none())
}

/// Whether the node has fetched the metadata log between two probes that both couldn't connect. A broker that shuts down
/// does that too.
fn fetches_unreached(view: &ClusterView<'_>, node: Subject) -> bool {
    let (Some(id), Some(earlier)) = (node.id(), view.earlier.as_deref()) else { return false };
    let (Ok(before), Ok(now)) = (earlier.live_leader(), view.live_leader()) else { return false };
    let is_stopping = view.log_shows(|log| log.broker(id).is_some_and(|it| it.in_controlled_shutdown)).is_proven();
    earlier.node(node).is_err() && !is_stopping && now.has_heard_since(before, id)
}

/// Whether the broker has no known address, and as many addresses in `-b` refuse connections as brokers have none.
fn is_refused_without_id(view: &ClusterView<'_>, node: Subject) -> bool {
    let has_no_address = |id: &NodeId| !view.index.brokers.contains_key(id);
    let refuses = |node: &&Node| node.api_versions.result.as_ref().is_err_and(|it| it.kind == ErrorKind::Refused);
    let missing = || view.known_brokers.iter().filter(|id| has_no_address(id)).count();
    matches!(node, Subject::Broker(id) if has_no_address(&id))
        && view.any_response()
        && view.unidentified_brokers().filter(refuses).count() >= missing().max(1)
}
