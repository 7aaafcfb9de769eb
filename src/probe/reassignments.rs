//! Reads the running reassignments from the active controller, and from the ZooKeeper controller.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{ApiVersions, Node, NodeId, NodeKind, Reassignment, Response, Role};
use crate::probe::topics::broker_metadata;
use crate::probe::{NodeKey, Nodes, Plan, Stopwatch, has_leader};

/// A broker without a controller never responds to `ListPartitionReassignments`.
const TIMEOUT: Duration = Duration::from_secs(3);

type Responses = Vec<(NodeKey, Response<Vec<Reassignment>>)>;

pub(crate) fn has_reassignment(nodes: &Nodes) -> bool {
    nodes
        .values()
        .flat_map(|node| &node.reassignments.result)
        .any(|reassignments| !reassignments.is_empty())
}

/// A former leader can still claim to lead.
pub(super) fn leaders(nodes: &Nodes) -> impl Iterator<Item = &Node> {
    nodes
        .values()
        .filter(|node| node.node_kind == NodeKind::Controller && node.quorum_info().is_some())
}

/// The broker that is reported as the controller. A KRaft broker only forwards the request to the leader, so it is used
/// if no leader responded.
pub(super) fn broker<'a>(nodes: &'a Nodes, plan: &Plan) -> Option<&'a Node> {
    let metadata = nodes.values().flat_map(|node| &node.metadata.result);
    let controller_ids: BTreeSet<NodeId> = metadata.filter_map(|it| it.controller_ids.first().copied()).collect();
    // Without a leader, a broker that forwards the request doesn't respond.
    let is_quorum_down = !has_leader(nodes) && nodes.values().any(|node| node.node_kind == NodeKind::Controller);
    let is_leader_hidden = !is_quorum_down && leaders(nodes).next().is_none();
    // In a rollback, a broker with the migration flag can be the controller. Only a removal or a new controller
    // is worth waiting for it.
    let asks_despite_flag = !is_quorum_down || plan.leaving.is_some() || plan.starts_controllers;
    let knows_reassignments = |node: &&Node| match node.role() {
        Some(Role::ZookeeperBroker) => {
            asks_despite_flag || !node.versions().is_some_and(ApiVersions::has_migration_flag)
        }
        _ => is_leader_hidden,
    };
    let mut brokers = nodes
        .values()
        .filter(knows_reassignments)
        .filter(|node| broker_metadata(node).is_some());
    brokers.find(|node| node.own_id().is_some_and(|id| controller_ids.contains(&id)))
}

/// A missing response breaks the connection, so other requests to these nodes come first.
pub(super) async fn read(context: &ProbeContext, sources: Vec<Node>) -> Responses {
    let mut responses = Vec::new();
    for node in sources {
        let stopwatch = Stopwatch::start();
        let response = context
            .with_connection(&node, async |connection| connection.reassignments(TIMEOUT).await)
            .await;
        responses.push((
            (node.node_kind, node.endpoint),
            response.unwrap_or_else(|error| stopwatch.error(error)),
        ));
    }
    responses
}

pub(super) fn store(nodes: &mut Nodes, responses: Responses) {
    for (key, response) in responses {
        if let Some(node) = nodes.get_mut(&key) {
            node.reassignments = response;
        }
    }
}
