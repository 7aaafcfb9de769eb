//! Finds controllers and brokers without a configured address in the responses of other nodes.
//!
//! If all voters are configured, responses of brokers add no controllers: a broker might belong to another cluster.

use std::collections::BTreeSet;

use crate::kafka::security::Security;
use crate::probe::snapshot::{
    BrokerLists, Configs, DiscoveredVia, Endpoint, Node, NodeId, NodeKind, QuorumInfo, Response, Znodes,
};
use crate::probe::{Address, Nodes, Plan};

/// Each new controller, at its first reported address. Configurations come first because they contain the address that
/// brokers use.
pub(crate) fn controllers(nodes: &Nodes, plan: &Plan) -> Vec<(Address, DiscoveredVia)> {
    let is_complete = !plan.controllers.is_empty() && is_quorum_complete(nodes);
    let sources = || {
        nodes
            .values()
            .filter(|node| !is_complete || node.node_kind == NodeKind::Controller)
    };
    let with_id = |(id, endpoint): (NodeId, Endpoint)| (Some(id), endpoint);
    // A dynamic quorum ignores `controller.quorum.voters`, which keeps the former address of a replaced controller.
    let is_dynamic = nodes.values().filter_map(Node::quorum_info).any(QuorumInfo::is_dynamic);
    let is_outdated = |endpoint: &Endpoint| {
        is_dynamic
            && nodes
                .get(&(NodeKind::Controller, endpoint.clone()))
                .is_some_and(|node| node.versions().is_none())
    };
    // Behind a tunnel, a controller with a configured id has other addresses in its own settings.
    let configured = sources().filter(|node| !is_complete || node.configured_id.is_none());
    let configured = configured
        .flat_map(|node| &node.configs.result)
        .flat_map(Configs::controllers);
    let configured = configured.filter(|(_, endpoint)| !is_outdated(endpoint));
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
    // Brokers are excluded: they forward the response of the leader, which might not have been probed yet.
    let controllers = || sources().filter(|node| node.node_kind == NodeKind::Controller);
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
        let is_probed = known_endpoints.contains(&endpoint);
        let is_new = id.is_none_or(|id| known_ids.insert(id)) && known_endpoints.insert(endpoint.clone());
        if is_new && !is_probed {
            discovered.push((Address { id, endpoint }, via));
        }
    }
    discovered
}

/// Brokers that are registered with the quorum but missing from `Metadata`, for example because they are down. Uses the
/// first listener with our security protocol.
pub(crate) fn brokers(nodes: &Nodes, lists: &BrokerLists, security: &Security) -> Vec<(NodeId, Endpoint)> {
    // Ids from `SecurityProtocol.java`.
    let protocol = match (security.tls.is_some(), security.login.is_some()) {
        (false, false) => 0,
        (true, false) => 1,
        (false, true) => 2,
        (true, true) => 3,
    };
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

/// Brokers that have never registered with the KRaft controllers, although these are in charge.
pub(crate) fn brokers_in_zookeeper(
    nodes: &Nodes,
    lists: &BrokerLists,
    zookeeper: &Response<Znodes>,
) -> Vec<(NodeId, Endpoint)> {
    let is_own = |znodes: &&Znodes| {
        nodes
            .values()
            .flat_map(|node| &node.metadata.result)
            .any(|it| it.cluster_id == znodes.cluster_id)
    };
    let znodes = zookeeper
        .result
        .iter()
        .filter(|znodes| znodes.controlling_broker().is_none())
        .filter(is_own);
    let registered = || {
        nodes
            .values()
            .flat_map(|node| &node.log.result)
            .flat_map(|log| &log.brokers)
    };
    let is_known = |id: NodeId| lists.brokers().any(|it| it.0 == id) || registered().any(|it| it.id == id);
    let others = znodes
        .flat_map(|znodes| &znodes.other_brokers)
        .filter(|(id, _)| !is_known(**id));
    others
        .filter_map(|(id, endpoint)| Some((*id, endpoint.clone()?)))
        .collect()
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
