//! Decides whether a node runs. What this host sees is only one witness, and the rest of the cluster is the other.

use crate::facts::mode::any_in_mode;
use crate::facts::node::{Life, Witness};
use crate::facts::standing::are_lists_kept;
use crate::facts::subject::Subject;
use crate::facts::values::BrokerMode;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{ZOOKEEPER_REFUSES, hidden_writer, znodes};
use crate::facts::{Known, unknown};
use crate::probe::contact::Contact;
use crate::probe::snapshot::{Endpoint, Error, ErrorKind, Node, NodeId};

impl ClusterView<'_> {
    pub fn life(&self, node: Subject) -> Life {
        self.once.lives.get_or_init(node, || decide(self, node))
    }
}

fn decide(view: &ClusterView<'_>, node: Subject) -> Life {
    let contact = view.contact(node);
    // A leader that hangs can still write to ZooKeeper, and the brokers report it for some time.
    if matches!(contact, Contact::Responds | Contact::Silent) {
        return Life::without_witness(contact);
    }
    if let Some(life) = beside_hidden_writer(view, node).or_else(|| witness_of_life(view, node).map(Life::Runs)) {
        return life;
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

/// A firewall, or a port that isn't forwarded, refuses connections like a node that has stopped.
pub(super) fn witness_of_life(view: &ClusterView<'_>, node: Subject) -> Option<Witness> {
    // No broker lists a fenced one, and only the metadata log has its address.
    let may_be_fenced = matches!(node, Subject::Broker(_)) && view.log().is_err();
    let may_listen = may_be_fenced || view.standing(node).is_member.is_proven();
    match node {
        Subject::Broker(id) if alias(view, id).is_some() => Some(Witness::OtherAddress),
        Subject::Controller(id) if view.mode(id).is(BrokerMode::Kraft).is_proven() => Some(Witness::BrokerPort),
        Subject::Controller(id) if view.is_leader_hidden() && view.live_leader().ok()?.id() == id => {
            Some(Witness::Brokers)
        }

        _ => (may_listen && fetches_unreached(view, node)).then_some(Witness::Controllers),
    }
}

/// Whether ZooKeeper has a session of a broker that the KRaft controllers have never known, so no list says anything.
fn has_only_session(view: &ClusterView<'_>, node: Subject) -> bool {
    let (Subject::Broker(id), Ok((znodes, _))) = (node, znodes(view, "/brokers/ids")) else {
        return false;
    };
    znodes.other_brokers.contains_key(&id)
        && znodes.controlling_broker().is_none()
        && view.log_shows(|log| log.broker(id).is_none()).is_proven()
}

/// A KRaft broker that starts already fetches the log, but is fenced and refuses connections.
fn witness_of_stop(view: &ClusterView<'_>, node: Subject) -> Option<Witness> {
    let standing = view.standing(node);
    if standing.is_member.may_be() || !notices_failures(view) || fetches_unreached(view, node) {
        return None;
    }
    let is_only_unlisted = matches!(node, Subject::Broker(_)) && !standing.is_fenced.is_proven();
    Some(if is_only_unlisted {
        Witness::Brokers
    } else {
        Witness::Controllers
    })
}

/// A controller that writes to ZooKeeper works. If this host misses another one in the same way, the cause is the route.
pub(super) fn beside_hidden_writer(view: &ClusterView<'_>, node: Subject) -> Option<Life> {
    let Subject::Controller(id) = node else { return None };
    match hidden_writer(view)? {
        writer if writer == id => Some(Life::Runs(Witness::Zookeeper)),
        writer => (view.contact(Subject::Controller(writer)) == view.contact(node)).then_some(Life::SeemsToRun),
    }
}

/// A broker that is the controller learns from ZooKeeper who has failed.
fn notices_failures(view: &ClusterView<'_>) -> bool {
    let refuses = ZOOKEEPER_REFUSES.read(view, Subject::Cluster);
    let lacks_zookeeper = refuses.map_or_else(|it| it.error.kind == ErrorKind::ZookeeperFailed, |it| it.value);
    view.live_leader().is_ok() || are_lists_kept(view).is_proven() && !lacks_zookeeper
}

/// Whether the broker has failed, and the cluster has dropped it or can't drop it. Its start then interrupts no client.
pub(crate) fn seems_out_of_service(view: &ClusterView<'_>, id: NodeId) -> bool {
    let (life, standing) = (view.life(Subject::Broker(id)), view.standing(Subject::Broker(id)));
    if !life.seems_failed() || !view.known_brokers.contains(&id) {
        return false;
    }
    if view.has_broker_list() && are_lists_kept(view).is_proven() {
        standing.is_member.is_ruled_out()
    } else {
        life.seems_stopped() || standing.is_fenced.is_proven()
    }
}

/// Unknown, with the address and the error, if only this host misses the node.
pub(crate) fn require_reached(view: &ClusterView<'_>, node: Subject) -> Known<()> {
    let Some(failure) = view.node(node).err().filter(|_| view.life(node).is_out_of_reach()) else {
        return Ok(());
    };
    let Error { kind, message } = &failure.error;
    let address = failure.evidence.iter().flat_map(|evidence| &evidence.endpoint).next();
    let address = address.map(|address| format!("{address}: ")).unwrap_or_default();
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
                && !view.live_leader().is_ok_and(|it| it.is_followed_by(id))
        }
        _ => view.live_leader().is_err() && view.has_broker_list() && !any_in_mode(view, BrokerMode::Kraft).is_proven(),
    }
}

/// If no advertised address works, although one of the brokers responds elsewhere, all these addresses are wrong here.
fn advertises_like_an_alias(view: &ClusterView<'_>, id: NodeId) -> bool {
    view.unidentified_brokers().any(|node| node.reported_id.result.is_ok())
        && view.standing(Subject::Broker(id)).is_listed.is_proven()
        && view.index.brokers.values().flatten().all(|node| !node.responds())
}

/// Whether the node has fetched the metadata log between two probes that both couldn't connect. A broker that shuts down
/// does that too.
fn fetches_unreached(view: &ClusterView<'_>, node: Subject) -> bool {
    let (Some(id), Some(earlier)) = (node.id(), view.earlier.as_deref()) else {
        return false;
    };
    let (Ok(before), Ok(now)) = (earlier.live_leader(), view.live_leader()) else {
        return false;
    };
    let is_stopping = view
        .log_shows(|log| log.broker(id).is_some_and(|it| it.in_controlled_shutdown))
        .is_proven();
    earlier.node(node).is_err() && !is_stopping && now.has_heard_since(before, id)
}

/// Whether the broker has no known address, and as many addresses in `-b` refuse connections as brokers have none.
fn is_refused_without_id(view: &ClusterView<'_>, node: Subject) -> bool {
    let has_no_address = |id: &NodeId| !view.index.brokers.contains_key(id);
    let refuses = |node: &&Node| Contact::of(node) == Contact::Refused;
    let missing = || view.known_brokers.iter().filter(|id| has_no_address(id)).count();
    matches!(node, Subject::Broker(id) if has_no_address(&id))
        && view.any_response()
        && view.unidentified_brokers().filter(refuses).count() >= missing().max(1)
}
