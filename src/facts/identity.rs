//! Maps endpoints to node ids. A response counts for an id only if its endpoint is claimed for that id alone.
//!
//! A claim says that an endpoint belongs to an id. Brokers and controllers have separate claims, from these sources:
//!
//! 1. The configured addresses, such as `-C ID@HOST:PORT`. If two of them lead to the same peer, both get both ids.
//! 2. What the nodes report now: the broker lists, the endpoints of the quorum, the controllers in the settings, and a
//!    controller's own id. An id with a configured address gets no other endpoint, unless that endpoint is configured
//!    for another id.
//! 3. Fallbacks, which only count for ids and endpoints without any earlier claim. For brokers, these are the own id of
//!    a broker without metadata, then the metadata log, then ZooKeeper. For controllers, these are the registrations.
//!
//! The first two sources can contradict each other. Their endpoint then has several ids and stays unidentified, like an
//! endpoint without a claim.

use std::collections::{BTreeMap, BTreeSet};

use crate::probe::snapshot::{
    Configs, Endpoint, Error, ErrorKind, MetadataLog, MetricsOwner, Node, NodeId, NodeKind, Peer, Probe, Role, Scrape,
};

pub(crate) struct NodeIndex<'a> {
    /// A broker can be listed at several endpoints, such as after a change of its port.
    pub(crate) brokers: BTreeMap<NodeId, Vec<&'a Node>>,
    pub(crate) controllers: BTreeMap<NodeId, &'a Node>,
    /// Nodes without a unique id, with the ids claimed for their endpoint.
    pub(crate) unidentified: Vec<(&'a Node, BTreeSet<NodeId>)>,
}

impl<'a> NodeIndex<'a> {
    pub(crate) fn new(probe: &'a Probe) -> Self {
        let in_settings = controllers_in_settings(probe);
        let broker_claims = broker_claims(probe);
        let controller_claims = controller_claims(probe, &in_settings);
        let mut index = Self {
            brokers: BTreeMap::new(),
            controllers: BTreeMap::new(),
            unidentified: Vec::new(),
        };
        for node in &probe.nodes {
            let claims = match node.node_kind {
                NodeKind::Broker => &broker_claims,
                NodeKind::Controller => &controller_claims,
            };
            let ids = claims.get(&node.endpoint).cloned().unwrap_or_default();
            match ids.first() {
                Some(id) if ids.len() == 1 => index.insert(*id, node),
                _ => index.unidentified.push((node, ids)),
            }
        }
        index
    }

    fn insert(&mut self, id: NodeId, node: &'a Node) {
        match node.node_kind {
            NodeKind::Broker => self.brokers.entry(id).or_default().push(node),
            NodeKind::Controller => {
                let known = self.controllers.entry(id).or_insert(node);
                if has_precedence(node, known) {
                    *known = node;
                }
            }
        }
    }

    pub(crate) fn scrape_owner(&self, scrape: &Scrape) -> Option<NodeId> {
        match &scrape.owner {
            MetricsOwner::Id(id) => Some(*id),
            MetricsOwner::Endpoint(endpoint) => self
                .controllers
                .iter()
                .find(|(_, node)| node.endpoint == *endpoint)
                .map(|(id, _)| *id),
        }
    }
}

/// Whether `node` replaces `known` as the address of a controller. A configured address always does. A discovered
/// address only replaces another discovered one, and only if it responds while the other one doesn't.
fn has_precedence(node: &Node, known: &Node) -> bool {
    let is_configured = node.found.is_none();
    is_configured || (known.found.is_some() && !known.responds() && node.responds())
}

/// The ids that are claimed for each endpoint.
type Claims<'a> = BTreeMap<&'a Endpoint, BTreeSet<NodeId>>;

fn broker_claims(probe: &Probe) -> Claims<'_> {
    let listed = probe
        .broker_lists()
        .flat_map(|list| &**list)
        .map(|(id, endpoint)| (*id, endpoint));
    let mut claims = current_claims(probe, NodeKind::Broker, listed);
    add_fallbacks(&mut claims, brokers_without_metadata(probe).into_iter());
    add_fallbacks(&mut claims, brokers_in_log(probe));
    add_fallbacks(&mut claims, brokers_in_zookeeper(probe));
    claims
}

/// The brokers that list no broker, by the id that each reports for itself. The map keeps one address for each id,
/// because a broker can have several in `-b`.
fn brokers_without_metadata(probe: &Probe) -> BTreeMap<NodeId, &Endpoint> {
    probe
        .nodes_of(NodeKind::Broker)
        .filter_map(|node| Some((node.unlisted_id()?, &node.endpoint)))
        .collect()
}

/// Every listener of every broker that is registered in the metadata log.
fn brokers_in_log(probe: &Probe) -> impl Iterator<Item = (NodeId, &Endpoint)> {
    logs(probe)
        .flat_map(|log| &log.brokers)
        .flat_map(|broker| broker.listeners.iter().map(|listener| (broker.id, &listener.endpoint)))
}

fn brokers_in_zookeeper(probe: &Probe) -> impl Iterator<Item = (NodeId, &Endpoint)> {
    let brokers = probe.zookeeper.result.iter().flat_map(|znodes| &znodes.other_brokers);
    brokers.filter_map(|(id, endpoint)| Some((*id, endpoint.as_ref()?)))
}

/// The controllers that the settings of the nodes name. A controller knows its id better than the file of a broker
/// does, so a broker's entry is dropped if the controller contradicts it. `broker-has-voters` reports that broker.
fn controllers_in_settings(probe: &Probe) -> Vec<(Option<NodeId>, Endpoint)> {
    let named_by = |kind| {
        probe
            .nodes_of(kind)
            .flat_map(|node| &node.configs.result)
            .flat_map(Configs::controllers)
    };
    let own_ids: Vec<(NodeId, &Endpoint)> = probe
        .nodes_of(NodeKind::Controller)
        .filter_map(|node| Some((self_reported_id(node)?, &node.endpoint)))
        .collect();
    named_by(NodeKind::Broker)
        .filter(|(id, endpoint)| agrees_with_own_ids(*id, endpoint, &own_ids))
        .chain(named_by(NodeKind::Controller))
        .collect()
}

/// Whether every controller that responds at this endpoint reports this id for itself.
fn agrees_with_own_ids(id: Option<NodeId>, endpoint: &Endpoint, own_ids: &[(NodeId, &Endpoint)]) -> bool {
    own_ids
        .iter()
        .filter(|(_, own_endpoint)| *own_endpoint == endpoint)
        .all(|(own_id, _)| id == Some(*own_id))
}

fn controller_claims<'a>(probe: &'a Probe, in_settings: &'a [(Option<NodeId>, Endpoint)]) -> Claims<'a> {
    let from_quorum = probe
        .nodes
        .iter()
        .filter_map(Node::quorum_info)
        .flat_map(|quorum_info| &quorum_info.nodes)
        .map(|(id, endpoint)| (*id, endpoint));
    let from_settings = in_settings.iter().filter_map(|(id, endpoint)| Some(((*id)?, endpoint)));
    let self_reported = probe
        .nodes_of(NodeKind::Controller)
        .filter(|node| node.configured_id.is_none())
        .filter_map(|node| Some((self_reported_id(node)?, &node.endpoint)));
    let reported = from_quorum.chain(from_settings).chain(self_reported);
    let mut claims = current_claims(probe, NodeKind::Controller, reported);

    let registrations = controller_registrations(probe);
    let not_replaced = registrations
        .iter()
        .copied()
        .filter(|(id, endpoint)| !is_replaced(probe, *id, endpoint, &registrations));
    add_fallbacks(&mut claims, not_replaced);
    claims
}

fn controller_registrations(probe: &Probe) -> Vec<(NodeId, &Endpoint)> {
    // `DescribeCluster` on a controller lists registrations, not live controllers.
    let described = probe
        .nodes
        .iter()
        .flat_map(|node| &node.cluster.result)
        .flat_map(|cluster| &cluster.controllers)
        .map(|(id, endpoint)| (*id, endpoint));
    let in_log = logs(probe).flat_map(|log| &log.controllers).flat_map(|controller| {
        controller
            .listeners
            .iter()
            .map(|listener| (controller.id, &listener.endpoint))
    });
    described.chain(in_log).collect()
}

/// If several controllers have registered the same address, the voter has replaced the others.
fn is_replaced(probe: &Probe, id: NodeId, endpoint: &Endpoint, registrations: &[(NodeId, &Endpoint)]) -> bool {
    !is_voter(probe, id)
        && registrations
            .iter()
            .filter(|(other_id, other_endpoint)| *other_endpoint == endpoint && *other_id != id)
            .any(|(other_id, _)| is_voter(probe, *other_id))
}

fn is_voter(probe: &Probe, id: NodeId) -> bool {
    probe
        .nodes
        .iter()
        .filter_map(Node::quorum_info)
        .any(|quorum_info| quorum_info.voter(id).is_some())
}

fn logs(probe: &Probe) -> impl Iterator<Item = &MetadataLog> {
    probe.nodes.iter().filter_map(|node| node.log.result.as_deref().ok())
}

/// Adds the claims of a weaker source, such as registrations, which outlive their nodes. They count only for ids and
/// endpoints that had no claim before this call.
fn add_fallbacks<'a>(claims: &mut Claims<'a>, fallbacks: impl Iterator<Item = (NodeId, &'a Endpoint)>) {
    let known_ids: BTreeSet<NodeId> = claims.values().flatten().copied().collect();
    let known_endpoints: BTreeSet<&Endpoint> = claims.keys().copied().collect();
    for (id, endpoint) in fallbacks {
        if !known_ids.contains(&id) && !known_endpoints.contains(endpoint) {
            claims.entry(endpoint).or_default().insert(id);
        }
    }
}

/// Only the leader responds to `DescribeQuorum`, and each node describes only its own configuration.
fn self_reported_id(node: &Node) -> Option<NodeId> {
    let configured_id = || node.configs.result.as_ref().ok().map(|configs| configs.id);
    node.quorum_info()
        .map(|quorum_info| quorum_info.leader)
        .or_else(configured_id)
}

/// The claims of the configured addresses, and those of the `reported` endpoints that may count next to them.
fn current_claims<'a>(
    probe: &'a Probe,
    kind: NodeKind,
    reported: impl Iterator<Item = (NodeId, &'a Endpoint)>,
) -> Claims<'a> {
    let configured_nodes: Vec<(NodeId, &Node)> = probe
        .nodes_of(kind)
        .filter_map(|node| Some((node.configured_id?, node)))
        .collect();
    let mut claims = configured_claims(&configured_nodes);
    let configured_endpoints: BTreeMap<NodeId, &Endpoint> = configured_nodes
        .iter()
        .map(|(id, node)| (*id, &node.endpoint))
        .collect();
    let all_configured: BTreeSet<&Endpoint> = configured_endpoints.values().copied().collect();
    for (id, endpoint) in reported {
        let has_other_endpoint = configured_endpoints
            .get(&id)
            .is_some_and(|configured| *configured != endpoint);
        if !has_other_endpoint || all_configured.contains(endpoint) {
            claims.entry(endpoint).or_default().insert(id);
        }
    }
    claims
}

/// Claims each configured endpoint for its own id, and for every other id whose address leads to the same peer.
fn configured_claims<'a>(configured_nodes: &[(NodeId, &'a Node)]) -> Claims<'a> {
    // A binary search finds the nodes with the same address, so that not every pair is compared.
    let mut by_address = configured_nodes.to_vec();
    by_address.sort_by_key(|&(_, node)| peer_address(node));
    let mut claims = Claims::new();
    for &(id, node) in configured_nodes {
        let address = peer_address(node);
        let first = by_address.partition_point(|(_, other)| peer_address(other) < address);
        let ids_of_same_peer = by_address
            .iter()
            .skip(first)
            .take_while(|(_, other)| address.is_some() && peer_address(other) == address)
            .filter(|(_, other)| is_one_peer(node.peer.as_ref(), other.peer.as_ref()))
            .map(|(other_id, _)| *other_id);
        let ids = claims.entry(&node.endpoint).or_default();
        ids.extend(ids_of_same_peer);
        ids.insert(id);
    }
    claims
}

fn peer_address(node: &Node) -> Option<&str> {
    node.peer.as_ref().map(|peer| peer.address.as_str())
}

/// Whether two connections lead to the same node. A proxy can route by TLS server name, so different names at one
/// address can lead to different nodes.
fn is_one_peer(one: Option<&Peer>, other: Option<&Peer>) -> bool {
    let (Some(one), Some(other)) = (one, other) else {
        return false;
    };
    let has_other_name =
        one.server_name.is_some() && other.server_name.is_some() && one.server_name != other.server_name;
    one.address == other.address && !has_other_name
}

/// Whether both can be the same host. An IP address and a host name always can.
pub(crate) fn is_one_host(one: &str, other: &str) -> bool {
    is_ip_address(one) != is_ip_address(other) || is_one_name(one, other)
}

fn is_ip_address(host: &str) -> bool {
    host.contains(':') || host.chars().all(|c| c.is_ascii_digit() || c == '.')
}

/// Whether the names are equal, or one is short for the other, such as `b1` for `b1.example.com`.
pub(crate) fn is_one_name(one: &str, other: &str) -> bool {
    one == other || is_short_for(one, other) || is_short_for(other, one)
}

fn is_short_for(short: &str, long: &str) -> bool {
    long.strip_prefix(short).is_some_and(|rest| rest.starts_with('.'))
}

/// The error if the configured id of an address contradicts another id that is claimed for it.
pub(crate) fn wrong_id(node: &Node, ids: &BTreeSet<NodeId>) -> Option<Error> {
    let configured = node.configured_id?;
    let actual = ids.iter().find(|id| **id != configured)?;
    let noun = if node.node_kind == NodeKind::Broker {
        "broker"
    } else {
        "controller"
    };
    let message = format!("it belongs to {noun} {actual}, not to {noun} {configured}");
    Some(Error::new(ErrorKind::Ambiguous, message))
}

/// Why the node can't be queried. A missing permission for a single request isn't an outage.
pub(crate) fn node_error(node: &Node) -> Option<Error> {
    let role = match &node.api_versions.result {
        Err(error) if error.kind == ErrorKind::NotAsked => return None,
        Err(error) => return Some(error.clone()),
        Ok(api_versions) => api_versions.role(),
    };
    let wrong_target = |reason| Some(Error::new(ErrorKind::WrongTarget, reason));
    let main_error = match (node.node_kind, role) {
        (NodeKind::Broker, Some(Role::Controller)) => {
            return wrong_target("it belongs to a controller, so pass it with -C");
        }
        (NodeKind::Controller, Some(Role::ZookeeperBroker | Role::KraftBroker)) => {
            return wrong_target("it belongs to a broker, so pass it with -b");
        }
        (_, None) => return wrong_target("it is neither a broker nor a controller"),
        (NodeKind::Broker, _) => node.metadata.result.as_ref().err(),
        (NodeKind::Controller, _) => node.quorum.result.as_ref().err(),
    };
    main_error
        .filter(|error| error.kind.is_lost() || is_login_error(error))
        .or(node.misdirection())
        .cloned()
}

/// `ErrorKind::Denied` is a missing permission after a successful login.
pub(crate) fn is_login_error(error: &Error) -> bool {
    error.kind.is_access_denied() && error.kind != ErrorKind::Denied
}

/// Why an address without a unique id is of no use.
pub(crate) fn unusable(node: &Node, ids: &BTreeSet<NodeId>) -> Option<Error> {
    match wrong_id(node, ids) {
        Some(error) if node.misdirection().is_some() => Some(error),
        wrong_id => node_error(node).or(wrong_id),
    }
}
