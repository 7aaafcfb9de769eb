//! The table of nodes: where each one is, and what it runs.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::cluster::kafka_versions;
use crate::facts::mode::BROKER_MODE;
use crate::facts::node::Life;
use crate::facts::outages::is_planned;
use crate::facts::roles::roles;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::probe::contact::Contact;
use crate::probe::snapshot::{Node, NodeId, NodeKind};
use crate::report::{ControllerRole, NodeStatus, Presence};
use crate::rules::restarts::process::rack;

/// Brokers come first, then controllers, then addresses without a known id. A combined node is one entry.
pub(crate) fn nodes(view: &ClusterView<'_>) -> Vec<NodeStatus> {
    let mut versions: BTreeMap<Subject, String> = BTreeMap::new();
    for (version, subjects) in kafka_versions(view) {
        versions.extend(subjects.into_iter().map(|subject| (subject, version.clone())));
    }
    let version = |subject: Subject| versions.get(&subject).cloned();
    let controllers: BTreeSet<NodeId> = view
        .known_controllers
        .union(&view.expected_controllers)
        .copied()
        .collect();
    let only_controllers = controllers.into_iter().filter(|id| !view.known_brokers.contains(id));
    let brokers = view
        .known_brokers
        .iter()
        .map(|id| broker_status(*id, version(Subject::Broker(*id)), view));
    let controllers = only_controllers.map(|id| controller_status(id, version(Subject::Controller(id)), view));
    // ZooKeeper forgets the address of a stopped broker. Its problem then names the silent address in `-b`.
    let without_address = view
        .known_brokers
        .iter()
        .filter(|id| !view.index.brokers.contains_key(id));
    let silent = view.unidentified_brokers().filter(|node| !node.responds());
    let are_explained = silent.count() <= without_address.count();
    let unidentified = view
        .index
        .unidentified
        .iter()
        .filter(|(node, _)| node.node_kind != NodeKind::Broker || !is_listed(node, are_explained, view))
        .map(|(node, _)| unidentified_status(node, view));
    brokers.chain(controllers).chain(unidentified).collect()
}

fn broker_status(id: NodeId, kafka_version: Option<String>, view: &ClusterView<'_>) -> NodeStatus {
    let subject = Subject::Broker(id);
    let found = view.broker(id).ok().map(|(node, _)| node);
    let node = found.or_else(|| view.index.brokers.get(&id)?.first().copied());
    NodeStatus {
        node: Some(subject),
        endpoint: node.map(|node| node.endpoint.clone()),
        reachable: node.is_some_and(Node::responds),
        presence: presence(view, subject),
        is_planned: false,
        mode: BROKER_MODE
            .read(view, subject)
            .ok()
            .filter(|mode| mode.upper.is_none())
            .map(|mode| mode.value),
        role: if roles(view, id).is_combined() {
            role(view, id)
        } else {
            None
        },
        kafka_version,
        rack: rack(view, id).ok().flatten().map(ToOwned::to_owned),
    }
}

fn controller_status(id: NodeId, kafka_version: Option<String>, view: &ClusterView<'_>) -> NodeStatus {
    let node = view.index.controllers.get(&id).copied();
    NodeStatus {
        node: Some(Subject::Controller(id)),
        endpoint: node.map(|node| node.endpoint.clone()),
        reachable: node.is_some_and(Node::responds),
        presence: presence(view, Subject::Controller(id)),
        is_planned: node.is_some_and(|node| is_planned(node, view)),
        mode: None,
        role: role(view, id),
        kafka_version,
        rack: None,
    }
}

fn unidentified_status(node: &Node, view: &ClusterView<'_>) -> NodeStatus {
    NodeStatus {
        node: None,
        endpoint: Some(node.endpoint.clone()),
        reachable: node.responds(),
        presence: Presence::of(Life::without_witness(Contact::of(node))),
        is_planned: is_planned(node, view),
        mode: None,
        role: None,
        kafka_version: None,
        rack: None,
    }
}

/// An address that responds belongs to a listed broker, such as one behind a load balancer.
fn is_listed(broker: &Node, is_silence_explained: bool, view: &ClusterView<'_>) -> bool {
    if broker.responds() {
        !view.known_brokers.is_empty()
    } else {
        is_silence_explained
    }
}

fn role(view: &ClusterView<'_>, id: NodeId) -> Option<ControllerRole> {
    let leader = view.live_leader().ok()?;
    let is_observer = || leader.quorum_info.observers.iter().any(|observer| observer.id == id);
    if leader.id() == id {
        Some(ControllerRole::Leader)
    } else if view.voters.contains(&id) {
        Some(ControllerRole::Voter)
    } else {
        is_observer().then_some(ControllerRole::Observer)
    }
}

fn presence(view: &ClusterView<'_>, node: Subject) -> Presence {
    match Presence::of(view.life(node)) {
        Presence::Responds if view.standing(node).is_fenced.is_proven() => Presence::Fenced,
        presence => presence,
    }
}
