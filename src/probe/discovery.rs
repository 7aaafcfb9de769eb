//! Finds controllers and brokers without a configured address in the responses of other nodes.
//!
//! The functions send no request. They return the addresses that the caller probes next.
//!
//! - Controllers come from the configurations of the nodes, then from `DescribeQuorum`, then from `DescribeCluster`.
//!   The first address of an id wins. If all voters are configured, responses of brokers add no controllers, because a
//!   broker might belong to another cluster.
//! - Brokers come from the registrations in the metadata log and in ZooKeeper. The collector itself follows the lists
//!   in `Metadata`.

use std::collections::BTreeSet;

use crate::kafka::security::Security;
use crate::probe::snapshot::{
    BrokerLists, Configs, DiscoveredVia, Endpoint, Node, NodeId, NodeKind, QuorumInfo, Response, Znodes,
};
use crate::probe::{Address, Nodes, Plan};

/// Each new controller, at its first reported address. Configurations come first because they contain the address that
/// brokers use.
pub(crate) fn controllers(nodes: &Nodes, plan: &Plan) -> Vec<(Address, DiscoveredVia)> {
    let are_all_configured = !plan.controllers.is_empty() && is_quorum_complete(nodes);
    let sources = || {
        nodes
            .values()
            .filter(|node| !are_all_configured || node.node_kind == NodeKind::Controller)
    };
    let with_id = |(id, endpoint): (NodeId, Endpoint)| (Some(id), endpoint);
    let is_dynamic = nodes.values().filter_map(Node::quorum_info).any(QuorumInfo::is_dynamic);
    // Behind a tunnel, a controller with a configured id has other addresses in its own settings.
    let configured = sources()
        .filter(|node| !are_all_configured || node.configured_id.is_none())
        .flat_map(|node| &node.configs.result)
        .flat_map(Configs::controllers)
        // A dynamic quorum ignores `controller.quorum.voters`, which keeps the former address of a replaced controller.
        .filter(|(_, endpoint)| !(is_dynamic && has_failed_to_respond(nodes, endpoint)));
    let voters = sources()
        .filter_map(Node::quorum_info)
        .flat_map(|quorum| quorum.nodes.iter().cloned());
    let registered = sources()
        .flat_map(|node| &node.cluster.result)
        .flat_map(|cluster| cluster.controllers.iter().cloned());
    let candidates = configured
        .map(|controller| (controller, DiscoveredVia::Configuration))
        .chain(voters.map(|controller| (with_id(controller), DiscoveredVia::Quorum)))
        .chain(registered.map(|controller| (with_id(controller), DiscoveredVia::Cluster)));
    without_known_controllers(candidates, nodes, plan)
}

/// Whether a controller was probed at this address without a response.
fn has_failed_to_respond(nodes: &Nodes, endpoint: &Endpoint) -> bool {
    nodes
        .get(&(NodeKind::Controller, endpoint.clone()))
        .is_some_and(|node| node.versions().is_none())
}

/// Drops each candidate whose id or address is configured, was probed, or belongs to an earlier candidate.
fn without_known_controllers(
    candidates: impl Iterator<Item = ((Option<NodeId>, Endpoint), DiscoveredVia)>,
    nodes: &Nodes,
    plan: &Plan,
) -> Vec<(Address, DiscoveredVia)> {
    // Brokers are excluded: they forward the response of the leader, which might not have been probed yet.
    let controllers = || nodes.values().filter(|node| node.node_kind == NodeKind::Controller);
    let leaders = controllers().filter_map(Node::quorum_info).map(|quorum| quorum.leader);
    let mut known_ids: BTreeSet<NodeId> = plan
        .controllers
        .iter()
        .filter_map(|address| address.id)
        .chain(leaders)
        .collect();
    let mut known_endpoints: BTreeSet<Endpoint> = controllers().map(|node| node.endpoint.clone()).collect();
    let mut discovered = Vec::new();
    for ((id, endpoint), via) in candidates {
        // The id becomes known even if its address was already probed, so that no second address is tried for it.
        let has_new_id = id.is_none_or(|id| known_ids.insert(id));
        if has_new_id && known_endpoints.insert(endpoint.clone()) {
            discovered.push((Address { id, endpoint }, via));
        }
    }
    discovered
}

/// Brokers that are registered with the quorum but missing from `Metadata`, for example because they are down. Uses the
/// first listener with our security protocol.
pub(crate) fn brokers(nodes: &Nodes, lists: &BrokerLists, security: &Security) -> Vec<(NodeId, Endpoint)> {
    let protocol = security_protocol_id(security);
    let listed_ids: BTreeSet<NodeId> = lists.brokers().map(|(id, _)| *id).collect();
    let registrations = nodes
        .values()
        .flat_map(|node| &node.log.result)
        .flat_map(|log| &log.brokers);
    let unlisted = registrations.filter(|registration| !listed_ids.contains(&registration.id));
    let endpoints = unlisted.filter_map(|registration| {
        let listener = registration
            .listeners
            .iter()
            .find(|listener| listener.security_protocol == protocol)?;
        Some((registration.id, listener.endpoint.clone()))
    });
    endpoints.collect()
}

/// The id from `SecurityProtocol.java`.
fn security_protocol_id(security: &Security) -> i16 {
    const PLAINTEXT: i16 = 0;
    const SSL: i16 = 1;
    const SASL_PLAINTEXT: i16 = 2;
    const SASL_SSL: i16 = 3;

    let uses_tls = security.tls.is_some();
    if security.login.is_some() {
        if uses_tls { SASL_SSL } else { SASL_PLAINTEXT }
    } else if uses_tls {
        SSL
    } else {
        PLAINTEXT
    }
}

/// Brokers that only ZooKeeper knows: `Metadata` doesn't list them, and they have never registered with the KRaft
/// controllers. Empty while a broker is the controller, and if ZooKeeper belongs to another cluster.
pub(crate) fn brokers_in_zookeeper(
    nodes: &Nodes,
    lists: &BrokerLists,
    zookeeper: &Response<Znodes>,
) -> Vec<(NodeId, Endpoint)> {
    let Ok(znodes) = &zookeeper.result else {
        return Vec::new();
    };
    if znodes.controlling_broker().is_some() || !is_same_cluster(nodes, znodes) {
        return Vec::new();
    }
    znodes
        .other_brokers
        .iter()
        .filter(|(id, _)| !is_listed_or_registered(**id, nodes, lists))
        .filter_map(|(id, endpoint)| Some((*id, endpoint.clone()?)))
        .collect()
}

/// Whether any broker reports the cluster id that ZooKeeper has.
fn is_same_cluster(nodes: &Nodes, znodes: &Znodes) -> bool {
    nodes
        .values()
        .flat_map(|node| &node.metadata.result)
        .any(|metadata| metadata.cluster_id == znodes.cluster_id)
}

/// Whether `Metadata` or the metadata log has a broker with this id.
fn is_listed_or_registered(id: NodeId, nodes: &Nodes, lists: &BrokerLists) -> bool {
    if lists.brokers().any(|(listed_id, _)| *listed_id == id) {
        return true;
    }
    nodes
        .values()
        .flat_map(|node| &node.log.result)
        .flat_map(|log| &log.brokers)
        .any(|registration| registration.id == id)
}

/// Whether a leader responded and the probed controllers can account for all of its voters.
pub(crate) fn is_quorum_complete(nodes: &Nodes) -> bool {
    let controllers = || nodes.values().filter(|node| node.node_kind == NodeKind::Controller);
    let ids: BTreeSet<NodeId> = controllers().filter_map(|node| node.configured_id).collect();
    let unidentified_count = controllers().filter(|node| node.configured_id.is_none()).count();
    controllers().filter_map(Node::quorum_info).any(|quorum| {
        let unknown_voters = quorum.voters.iter().filter(|voter| !ids.contains(&voter.id));
        unknown_voters.count() <= unidentified_count
    })
}
