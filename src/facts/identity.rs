//! Maps endpoints to node ids. A response counts for an id only if its endpoint is claimed for that id alone.
//! An id with a configured address has no other endpoint, unless that endpoint is configured for another id.

use std::collections::{BTreeMap, BTreeSet};

use crate::probe::snapshot::{
    Configs, Endpoint, Error, ErrorKind, MetadataLog, MetricsOwner, Node, NodeId, NodeKind, Peer, Probe, Role, Scrape,
};

pub(crate) struct NodeIndex<'a> {
    pub(crate) brokers: BTreeMap<NodeId, Vec<&'a Node>>,
    pub(crate) controllers: BTreeMap<NodeId, &'a Node>,
    /// Nodes without a unique id, with the ids claimed for their endpoint.
    pub(crate) unidentified: Vec<(&'a Node, BTreeSet<NodeId>)>,
}

impl<'a> NodeIndex<'a> {
    pub(crate) fn new(probe: &'a Probe) -> Self {
        let configured = controllers_in_settings(probe);
        let (broker_claims, controller_claims) = (broker_claims(probe), controller_claims(probe, &configured));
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
            match (ids.first(), ids.len(), node.node_kind) {
                (Some(id), 1, NodeKind::Broker) => index.brokers.entry(*id).or_default().push(node),
                (Some(id), 1, NodeKind::Controller) => {
                    let known = index.controllers.entry(*id).or_insert(node);
                    // A configured address has precedence over a discovered one, and a current one over a former one.
                    if node.found.is_none() || known.found.is_some() && !known.responds() && node.responds() {
                        *known = node;
                    }
                }
                _ => index.unidentified.push((node, ids)),
            }
        }
        index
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

type Claims<'a> = BTreeMap<&'a Endpoint, BTreeSet<NodeId>>;

fn broker_claims(probe: &Probe) -> Claims<'_> {
    let endpoints = probe.broker_lists().flat_map(|list| &**list);
    let claims = claims(probe, NodeKind::Broker, endpoints.map(|(id, endpoint)| (*id, endpoint)));
    let registrations = logs(probe).flat_map(|log| &log.brokers);
    let registrations =
        registrations.flat_map(|broker| broker.listeners.iter().map(|listener| (broker.id, &listener.endpoint)));
    // One address for each id, because a broker can have several in `-b`.
    let self_reported = probe
        .nodes_of(NodeKind::Broker)
        .filter_map(|node| Some((node.unlisted_id()?, &node.endpoint)));
    let self_reported: BTreeMap<NodeId, &Endpoint> = self_reported.collect();
    let in_zookeeper = probe.zookeeper.result.iter().flat_map(|znodes| &znodes.other_brokers);
    let in_zookeeper = in_zookeeper.filter_map(|(id, endpoint)| Some((*id, endpoint.as_ref()?)));
    with_registered(
        with_registered(with_registered(claims, self_reported.into_iter()), registrations),
        in_zookeeper,
    )
}

/// A controller knows its id better than the file of a broker does. `broker-has-voters` reports that broker.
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
    let of_brokers = named_by(NodeKind::Broker).filter(|(id, endpoint)| {
        own_ids
            .iter()
            .all(|(own, address)| *address != endpoint || *id == Some(*own))
    });
    of_brokers.chain(named_by(NodeKind::Controller)).collect()
}

fn controller_claims<'a>(probe: &'a Probe, configured: &'a [(Option<NodeId>, Endpoint)]) -> Claims<'a> {
    let quorums = probe
        .nodes
        .iter()
        .filter_map(Node::quorum_info)
        .map(|quorum_info| &quorum_info.nodes);
    let endpoints = quorums.flatten().map(|(id, endpoint)| (*id, endpoint));
    let endpoints = endpoints.chain(configured.iter().filter_map(|(id, endpoint)| Some(((*id)?, endpoint))));
    let controllers = probe
        .nodes_of(NodeKind::Controller)
        .filter(|node| node.configured_id.is_none());
    let own_endpoints = controllers.filter_map(|node| Some((self_reported_id(node)?, &node.endpoint)));
    let claims = claims(probe, NodeKind::Controller, endpoints.chain(own_endpoints));
    // `DescribeCluster` on a controller lists registrations, not live controllers.
    let clusters = probe
        .nodes
        .iter()
        .flat_map(|node| &node.cluster.result)
        .flat_map(|cluster| &cluster.controllers);
    let registrations = logs(probe).flat_map(|log| &log.controllers);
    let registrations = registrations.flat_map(|controller| {
        controller
            .listeners
            .iter()
            .map(|listener| (controller.id, &listener.endpoint))
    });
    let registrations: Vec<(NodeId, &Endpoint)> = clusters
        .map(|(id, endpoint)| (*id, endpoint))
        .chain(registrations)
        .collect();
    let is_voter = |id: &NodeId| {
        probe
            .nodes
            .iter()
            .filter_map(Node::quorum_info)
            .any(|quorum_info| quorum_info.voter(*id).is_some())
    };
    // If several controllers registered the same address, the voter has replaced the others.
    let is_replaced = |(id, endpoint): &(NodeId, &Endpoint)| {
        !is_voter(id)
            && registrations
                .iter()
                .any(|(other_id, other_endpoint)| other_endpoint == endpoint && other_id != id && is_voter(other_id))
    };
    with_registered(
        claims,
        registrations
            .iter()
            .copied()
            .filter(|registration| !is_replaced(registration)),
    )
}

fn logs(probe: &Probe) -> impl Iterator<Item = &MetadataLog> {
    probe.nodes.iter().filter_map(|node| node.log.result.as_deref().ok())
}

/// Registrations outlive their nodes, so they count only for ids and endpoints without any other claim.
fn with_registered<'a>(
    mut claims: Claims<'a>,
    registrations: impl Iterator<Item = (NodeId, &'a Endpoint)>,
) -> Claims<'a> {
    let known_ids: BTreeSet<NodeId> = claims.values().flatten().copied().collect();
    let known_endpoints: BTreeSet<&Endpoint> = claims.keys().copied().collect();
    for (id, endpoint) in
        registrations.filter(|(id, endpoint)| !known_ids.contains(id) && !known_endpoints.contains(endpoint))
    {
        claims.entry(endpoint).or_default().insert(id);
    }
    claims
}

/// Only the leader responds to `DescribeQuorum`, and each node describes only its own configuration.
fn self_reported_id(node: &Node) -> Option<NodeId> {
    let configured_id = || node.configs.result.as_ref().ok().map(|configs| configs.id);
    node.quorum_info()
        .map(|quorum_info| quorum_info.leader)
        .or_else(configured_id)
}

fn claims<'a>(probe: &'a Probe, kind: NodeKind, endpoints: impl Iterator<Item = (NodeId, &'a Endpoint)>) -> Claims<'a> {
    let configured_nodes: Vec<(NodeId, &Node)> = probe
        .nodes_of(kind)
        .filter_map(|node| Some((node.configured_id?, node)))
        .collect();
    let mut claims: Claims<'_> = BTreeMap::new();
    let address = |node: &'a Node| node.peer.as_ref().map(|peer| peer.address.as_str());
    let mut by_address = configured_nodes.clone();
    by_address.sort_by_key(|(_, node)| address(node));
    for (id, node) in &configured_nodes {
        let first = by_address.partition_point(|(_, other)| address(other) < address(node));
        let others = by_address
            .iter()
            .skip(first)
            .take_while(|(_, other)| address(other).is_some_and(|it| Some(it) == address(node)));
        let others = others.filter(|(_, other)| is_one_peer(node.peer.as_ref(), other.peer.as_ref()));
        claims
            .entry(&node.endpoint)
            .or_default()
            .extend(others.map(|(other, _)| *other).chain([*id]));
    }
    let configured_endpoints: BTreeMap<NodeId, &Endpoint> = configured_nodes
        .iter()
        .map(|(id, node)| (*id, &node.endpoint))
        .collect();
    let all_configured: BTreeSet<&Endpoint> = configured_endpoints.values().copied().collect();
    for (id, endpoint) in endpoints {
        let has_other_endpoint = configured_endpoints
            .get(&id)
            .is_some_and(|configured| *configured != endpoint);
        if !has_other_endpoint || all_configured.contains(endpoint) {
            claims.entry(endpoint).or_default().insert(id);
        }
    }
    claims
}

/// A proxy can route by TLS server name, so different names can lead to different nodes.
fn is_one_peer(one: Option<&Peer>, other: Option<&Peer>) -> bool {
    let (Some(one), Some(other)) = (one, other) else {
        return false;
    };
    let has_other_name =
        one.server_name.is_some() && other.server_name.is_some() && one.server_name != other.server_name;
    one.address == other.address && !has_other_name
}

/// An IP address and a host name could always be the same host.
pub(crate) fn is_one_host(one: &str, other: &str) -> bool {
    let is_address = |host: &str| host.contains(':') || host.chars().all(|c| c.is_ascii_digit() || c == '.');
    is_address(one) != is_address(other) || is_one_name(one, other)
}

/// A short name can stand for a long one.
pub(crate) fn is_one_name(one: &str, other: &str) -> bool {
    let is_short = |short: &str, long: &str| long.strip_prefix(short).is_some_and(|rest| rest.starts_with('.'));
    one == other || is_short(one, other) || is_short(other, one)
}

/// The configured id of an address contradicts the id that the nodes report for it.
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
        Err(error) => return Some(error.clone()).filter(|error| error.kind != ErrorKind::NotAsked),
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
    let is_login_error = |error: &&Error| error.kind.is_access_denied() && error.kind != ErrorKind::Denied;
    main_error
        .filter(|error| error.kind.is_lost() || is_login_error(error))
        .or(node.misdirection())
        .cloned()
}

/// Why an address without a unique id is of no use.
pub(crate) fn unusable(node: &Node, ids: &BTreeSet<NodeId>) -> Option<Error> {
    match wrong_id(node, ids) {
        Some(error) if node.misdirection().is_some() => Some(error),
        wrong_id => node_error(node).or(wrong_id),
    }
}
