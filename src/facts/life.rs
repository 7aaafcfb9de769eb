//! Decides whether a node runs. What this host sees is only one witness, and the rest of the cluster is the other.
//!
//! A failed connection proves nothing alone, because a firewall looks like a stopped node. The first rule that applies
//! decides:
//!
//! 1. A node that responds runs. A node that accepts the connection and stays silent hangs.
//! 2. A node runs if a witness sees it work: ZooKeeper, another address of the node, the brokers or the controllers.
//! 3. A node seems to run if the route from this host explains the failure, or if only ZooKeeper knows the broker.
//! 4. A node that refuses connections is stopped if the cluster has lost it too. Otherwise it only seems stopped.
//! 5. After any other error, the membership in the cluster can suggest an answer. Otherwise the life is unknown.
//!
//! The process of the node and its metrics then correct this result: a node that has a process isn't stopped.
//! Last, a broker that a person has given up seems stopped, and so does the controller in the same process.
//!
//! `Life::Runs` and `Life::Stopped` are proofs, and each names its witness. `Life::Stopped` always needs both a refused
//! connection and a cluster that notices failures.

use crate::facts::mode::any_in_mode;
use crate::facts::node::{Life, Witness};
use crate::facts::standing::are_lists_kept;
use crate::facts::statements::is_given_up;
use crate::facts::subject::Subject;
use crate::facts::transition;
use crate::facts::values::BrokerMode;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{ZOOKEEPER_REFUSES, hidden_writer, znodes};
use crate::facts::{Known, unknown};
use crate::probe::contact::Contact;
use crate::probe::snapshot::{Endpoint, Error, ErrorKind, Node, NodeId};

impl ClusterView<'_> {
    pub fn life(&self, node: Subject) -> Life {
        match self.observed_life(node) {
            life @ (Life::Runs(Witness::Response) | Life::StartsOrStops | Life::Stopped(_)) => life,
            _ if has_given_up_process(self, node) => Life::SeemsStopped,
            life => life,
        }
    }

    /// The life without the word of a person. The rules about the node that stops use it, so that an acceptance alone
    /// never makes the stop of a working node look harmless.
    pub(crate) fn observed_life(&self, node: Subject) -> Life {
        self.once.lives.get_or_init(node, || decide(self, node))
    }
}

fn has_given_up_process(view: &ClusterView<'_>, node: Subject) -> bool {
    let is_broker = |id: &NodeId| node == Subject::Broker(*id) || view.known_brokers.contains(id);
    node.id().filter(is_broker).is_some_and(|id| is_given_up(view, id))
}

fn decide(view: &ClusterView<'_>, node: Subject) -> Life {
    let life = seen_from_outside(view, node);
    let contact = view.contact(node);
    // A KRaft broker already fetches the metadata log while it recovers its logs. The other witnesses see it work.
    let works = matches!(life, Life::Runs(witness) if witness != Witness::Controllers);
    if works || contact == Contact::Unusable {
        return life;
    }
    if transition::activity(view, node).is_some() {
        return Life::StartsOrStops;
    }
    let Some(process) = transition::process(view, node) else {
        return life;
    };
    let seems_closed = life.seems_stopped() || contact == Contact::Refused;
    match process.listens {
        Some(false) => Life::StartsOrStops,
        None if seems_closed && !view.standing(node).is_member.is_proven() => Life::StartsOrStops,
        _ if !life.seems_stopped() => life,
        // The cluster has dropped the node, although its port is open.
        _ if contact == Contact::NoAddress => Life::Hangs,
        _ => Life::SeemsToRun,
    }
}

fn seen_from_outside(view: &ClusterView<'_>, node: Subject) -> Life {
    let contact = view.contact(node);
    // A leader that hangs can still write to ZooKeeper, and the brokers report it for some time.
    if matches!(contact, Contact::Responds | Contact::Silent) {
        return Life::without_witness(contact);
    }
    if let Some(life) = beside_hidden_writer(view, node) {
        return life;
    }
    if let Some(witness) = witness_of_life(view, node) {
        return Life::Runs(witness);
    }
    if matches!(node, Subject::Broker(id) if advertises_like_an_alias(view, id)) {
        return Life::SeemsToRun;
    }
    let is_member = view.standing(node).is_member;
    if contact != Contact::Refused && has_only_session(view, node) {
        return Life::SeemsToRun;
    }
    match contact {
        Contact::Refused => witness_of_stop(view, node).map_or(Life::SeemsStopped, Life::Stopped),
        _ if is_refused_without_id(view, node) => Life::SeemsStopped,
        // The cluster also drops a frozen node, and one that a firewall cuts off.
        Contact::NoRoute | Contact::UnknownHost | Contact::Unresolved | Contact::NoAddress
            if is_member.is_ruled_out() =>
        {
            Life::SeemsStopped
        }
        _ if contact.is_network_failure() && is_member.is_proven() && notices_failures(view) => Life::SeemsToRun,
        _ => Life::Unknown(contact),
    }
}

/// Who confirms that the node runs, although this host can't query it. A firewall, or a port that isn't forwarded,
/// refuses connections like a node that has stopped.
pub(super) fn witness_of_life(view: &ClusterView<'_>, node: Subject) -> Option<Witness> {
    // No broker lists a fenced broker, and only the metadata log has its address.
    let may_be_fenced = matches!(node, Subject::Broker(_)) && view.log().is_err();
    let may_listen = may_be_fenced || view.standing(node).is_member.is_proven();
    match node {
        Subject::Broker(id) if alias(view, id).is_some() => Some(Witness::OtherAddress),
        Subject::Controller(id) if view.mode(id).is(BrokerMode::Kraft).is_proven() => Some(Witness::BrokerPort),
        Subject::Controller(id) if view.is_leader_hidden() && view.live_leader().ok()?.id() == id => {
            Some(Witness::Brokers)
        }
        _ if may_listen && fetches_while_unreachable(view, node) => Some(Witness::Controllers),
        _ => None,
    }
}

/// Whether ZooKeeper has a session of a broker that has never registered with the KRaft controllers. The broker lists
/// say nothing about such a broker.
fn has_only_session(view: &ClusterView<'_>, node: Subject) -> bool {
    let (Subject::Broker(id), Ok((znodes, _))) = (node, znodes(view, "/brokers/ids")) else {
        return false;
    };
    znodes.other_brokers.contains_key(&id)
        && znodes.controlling_broker().is_none()
        && view.log_shows(|log| log.broker(id).is_none()).is_proven()
}

/// Who confirms that a node that refuses connections has stopped. A node that fetches the log hasn't stopped: a KRaft
/// broker that is starting already fetches, but is fenced and refuses connections.
fn witness_of_stop(view: &ClusterView<'_>, node: Subject) -> Option<Witness> {
    let standing = view.standing(node);
    if standing.is_member.may_be() || !notices_failures(view) || fetches_while_unreachable(view, node) {
        return None;
    }
    let is_only_unlisted = matches!(node, Subject::Broker(_)) && !standing.is_fenced.is_proven();
    if is_only_unlisted {
        Some(Witness::Brokers)
    } else {
        Some(Witness::Controllers)
    }
}

/// The life of a controller while only ZooKeeper shows the leader. The controller that writes to ZooKeeper runs. If
/// this host fails to reach another controller in the same way, the likely cause is the route.
pub(super) fn beside_hidden_writer(view: &ClusterView<'_>, node: Subject) -> Option<Life> {
    let Subject::Controller(id) = node else { return None };
    let writer = hidden_writer(view)?;
    if writer == id {
        Some(Life::Runs(Witness::Zookeeper))
    } else if view.contact(Subject::Controller(writer)) == view.contact(node) {
        Some(Life::SeemsToRun)
    } else {
        None
    }
}

/// Whether an active controller would drop a failed node. A broker that is the controller needs ZooKeeper for that.
fn notices_failures(view: &ClusterView<'_>) -> bool {
    let lacks_zookeeper = match ZOOKEEPER_REFUSES.read(view, Subject::Cluster) {
        Ok(refuses) => refuses.value,
        Err(failure) => failure.error.kind == ErrorKind::ZookeeperFailed,
    };
    view.live_leader().is_ok() || (are_lists_kept(view).is_proven() && !lacks_zookeeper)
}

/// Whether the broker has failed, and the cluster has dropped it or can't drop it. Its start then interrupts no client.
pub(crate) fn seems_out_of_service(view: &ClusterView<'_>, id: NodeId) -> bool {
    let life = view.life(Subject::Broker(id));
    let standing = view.standing(Subject::Broker(id));
    if !life.seems_failed() || !view.known_brokers.contains(&id) {
        return false;
    }
    if view.has_broker_list() && are_lists_kept(view).is_proven() {
        standing.is_member.is_ruled_out()
    } else {
        life.seems_offline() || standing.is_fenced.is_proven()
    }
}

/// Fails with the address and the error if this host can't query the node, and nothing shows that the node has failed.
pub(crate) fn require_reached(view: &ClusterView<'_>, node: Subject) -> Known<()> {
    let Err(failure) = view.node(node) else {
        return Ok(());
    };
    if !view.life(node).is_out_of_reach() {
        return Ok(());
    }
    let Error { kind, message } = &failure.error;
    let address = failure.evidence.iter().flat_map(|evidence| &evidence.endpoint).next();
    let address = address.map_or_default(|address| format!("{address}: "));
    unknown(
        *kind,
        format!("{node} can't be queried ({address}{message})"),
        failure.evidence,
    )
}

/// An address in `-b` at which this broker responds, although it advertises another one.
pub(crate) fn alias<'a>(view: &ClusterView<'a>, id: NodeId) -> Option<&'a Endpoint> {
    view.unidentified_brokers()
        .find(|node| node.reported_id.result == Ok(id))
        .map(|node| &node.endpoint)
}

/// Whether no other node can confirm that this node has stopped. The leader knows who fetches its log, and only KRaft
/// brokers report a leader.
pub(crate) fn lacks_witness(view: &ClusterView<'_>, node: Subject) -> bool {
    match node {
        Subject::Broker(id) => {
            view.standing(Subject::Broker(id)).is_listed.is_proven()
                && !view.live_leader().is_ok_and(|leader| leader.is_followed_by(id))
        }
        _ => view.live_leader().is_err() && view.has_broker_list() && !any_in_mode(view, BrokerMode::Kraft).is_proven(),
    }
}

/// Whether the broker is listed, no advertised address of any broker responds, and a broker responds at another
/// address. The advertised addresses then don't work from this host, so their errors say nothing about the brokers.
fn advertises_like_an_alias(view: &ClusterView<'_>, id: NodeId) -> bool {
    view.unidentified_brokers().any(|node| node.reported_id.result.is_ok())
        && view.standing(Subject::Broker(id)).is_listed.is_proven()
        && view.index.brokers.values().flatten().all(|node| !node.responds())
}

/// Whether the node has fetched the metadata log between two probes that both couldn't connect. A broker in its
/// controlled shutdown also fetches, so it doesn't count.
fn fetches_while_unreachable(view: &ClusterView<'_>, node: Subject) -> bool {
    let (Some(id), Some(earlier)) = (node.id(), view.earlier.as_deref()) else {
        return false;
    };
    let (Ok(before), Ok(now)) = (earlier.live_leader(), view.live_leader()) else {
        return false;
    };
    let is_stopping = view
        .log_shows(|log| log.broker(id).is_some_and(|broker| broker.in_controlled_shutdown))
        .is_proven();
    earlier.node(node).is_err() && !is_stopping && now.has_heard_since(before, id)
}

/// Whether the broker has no known address, but probably owns an address in `-b` that refuses connections. That needs
/// at least one refusing address without an id for each broker without an address.
fn is_refused_without_id(view: &ClusterView<'_>, node: Subject) -> bool {
    let has_no_address = |id: &NodeId| !view.index.brokers.contains_key(id);
    let refuses = |node: &&Node| Contact::of(node) == Contact::Refused;
    let refusing = view.unidentified_brokers().filter(refuses).count();
    let mut without_address = view.known_brokers.iter().filter(|id| has_no_address(id));
    matches!(node, Subject::Broker(id) if has_no_address(&id))
        && view.any_response()
        && refusing > 0
        && without_address.nth(refusing).is_none()
}
