//! Identifies controllers, and proves that brokers and controllers belong to the same cluster.
//!
//! The preferred proof comes from one reference broker (`BrokerProof`). Either it forwards `DescribeQuorum` to its
//! own active controller, or its configuration names every configured controller. If that fails, or if the id of a
//! controller or a voter is missing, the controllers receive `DescribeCluster` (`read_from_controllers`).
//!
//! This module only stores the responses that a proof needs. It sends a request only if earlier responses aren't
//! enough, because a node logs an error for every request that it denies.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::probe::collector::store_updates;
use crate::probe::discovery::is_quorum_complete;
use crate::probe::node::configs;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{
    Configs, DiscoveredVia, Endpoint, Generation, Node, NodeId, NodeKind, QuorumInfo, Response, Role,
};
use crate::probe::{NodeKey, Nodes, Plan, has_leader};

/// The share of the request timeout that a broker gets to forward `DescribeQuorum`. A broker that reaches no leader
/// doesn't respond, so the whole timeout would delay every answer in an outage.
const FORWARD_SHARE: f32 = 0.3;
/// A node with an older fetch doesn't count as a follower. A node that reaches the leader fetches twice per second.
const FETCH_AGE_MAX_MS: i64 = 3_000;

/// The requests that tie one broker to the quorum.
pub(crate) struct BrokerProof {
    broker: NodeKey,
    /// The configured addresses might not include the leader or all voters.
    is_quorum_incomplete: bool,
    /// Whether the broker runs KRaft and has just fetched from a leader.
    follows_leader: bool,
    /// Whether a leader has responded while another controller hangs. The broker can still forward requests to the
    /// hanging controller for 30 s.
    may_use_former_leader: bool,
}

/// Sends the requests that tie the brokers to the quorum.
///
/// If the quorum is complete and the reference broker follows its leader, the requests to that broker can't lead to
/// further controllers. They are then returned, so that the caller can send them in parallel with others.
pub(crate) async fn read(context: &Arc<ProbeContext>, nodes: &mut Nodes) -> Option<BrokerProof> {
    let plan = &context.plan;
    let is_quorum_incomplete = !is_quorum_complete(nodes);
    let may_use_former_leader = has_leader(nodes) && nodes.values().any(is_silent_controller);
    let proof = reference_broker(nodes, plan).map(|(key, broker)| BrokerProof {
        broker: key.clone(),
        may_use_former_leader,
        is_quorum_incomplete,
        follows_leader: follows_leader(broker, nodes),
    });
    let mut postponed = None;
    let needs_proof = match proof {
        Some(proof) if proof.follows_leader && !is_quorum_incomplete => {
            postponed = Some(proof);
            false
        }
        Some(proof) => !proof.read(context, nodes).await,
        None => !plan.brokers.is_empty(),
    };
    let any_without_id = plan.controllers.iter().any(|controller| controller.id.is_none());
    if needs_proof || any_without_id || is_quorum_incomplete || plan.prove_cluster_id {
        read_from_controllers(context, nodes, |node| node.found.is_none()).await;
    }
    postponed
}

fn is_silent_controller(node: &Node) -> bool {
    let response = node.api_versions.result.as_ref();
    node.node_kind == NodeKind::Controller && response.is_err_and(|error| error.kind.is_timeout())
}

fn follows_leader(broker: &Node, nodes: &Nodes) -> bool {
    broker.role() == Some(Role::KraftBroker) && broker.own_id().is_some_and(|id| followers(nodes).contains(&id))
}

/// If an advertised address doesn't work, its broker might be the one that responds at an address in `-b`.
pub(crate) async fn identify_aliases(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    let has_unreachable_listed_broker = nodes
        .values()
        .any(|node| node.found == Some(DiscoveredVia::Metadata) && node.versions().is_none());
    if !has_unreachable_listed_broker {
        return;
    }
    let tasks = nodes
        .values()
        .filter(|node| is_alias(node))
        .map(|node| read_id(Arc::clone(context), node.clone()))
        .collect();
    store_updates(context, nodes, tasks).await;
}

/// Whether a broker responds at this configured address, but its id is unknown.
fn is_alias(node: &Node) -> bool {
    node.found.is_none() && node.metadata.result.is_ok() && node.own_id().is_none()
}

async fn read_id(context: Arc<ProbeContext>, mut node: Node) -> Node {
    let response = context
        .with_connection(&node, async |connection| connection.broker_id().await)
        .await;
    node.reported_id = response.unwrap_or_default();
    node
}

/// Reads the ids of discovered controllers, unless another node already reports them.
pub(crate) async fn identify_discovered(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    let reported_endpoints: BTreeSet<Endpoint> = nodes
        .values()
        .flat_map(Node::named_controllers)
        .map(|(_, endpoint)| endpoint)
        .collect();
    let is_reported = |node: &Node| !context.plan.prove_cluster_id && reported_endpoints.contains(&node.endpoint);
    read_from_controllers(context, nodes, |node| node.found.is_some() && !is_reported(node)).await;
}

/// The broker that proves most about its quorum. Ties go to the first address, so that probes pick the same broker.
fn reference_broker<'a>(nodes: &'a Nodes, plan: &Plan) -> Option<(&'a NodeKey, &'a Node)> {
    // Each pass ends with the first match, usually the first broker, because `Node::own_id` is slow.
    (0..=2).find_map(|rank| {
        nodes.iter().find(|(_, node)| {
            node.node_kind == NodeKind::Broker && node.accepts_requests() && proof_rank(node, plan) == Some(rank)
        })
    })
}

/// How much a broker proves about its quorum, from 0 (most) to 2 (least). `None` if it proves nothing.
fn proof_rank(broker: &Node, plan: &Plan) -> Option<u8> {
    let is_controller = |id| plan.controllers.iter().any(|controller| controller.id == Some(id));
    let versions = broker.versions()?;
    match versions.role()? {
        // A combined node belongs to the quorum whether or not it has registered.
        Role::KraftBroker if broker.own_id().is_some_and(is_controller) => Some(2),
        // This broker fetches the metadata log, so the quorum has accepted its registration.
        Role::KraftBroker => Some(0),
        // This broker has the quorum in its configuration. Kafka 3.4 doesn't report the migration flag, so any 3.4
        // broker qualifies.
        Role::ZookeeperBroker
            if versions.has_migration_flag() || versions.generation() == Generation::BeforeMigrationFlag =>
        {
            Some(1)
        }
        _ => None,
    }
}

/// The nodes that have just fetched from a leader.
fn followers(nodes: &Nodes) -> BTreeSet<NodeId> {
    nodes
        .values()
        .filter_map(Node::quorum_info)
        .flat_map(recent_fetchers)
        .collect()
}

/// The newest fetch of a voter serves as the current time. A replica without a fetch time counts as recent.
fn recent_fetchers(quorum: &QuorumInfo) -> Vec<NodeId> {
    let now = quorum.voters.iter().filter_map(|voter| voter.last_fetch).max();
    let is_recent = |last_fetch: i64| now.is_none_or(|now| now.saturating_sub(last_fetch) <= FETCH_AGE_MAX_MS);
    let replicas = quorum.voters.iter().chain(&quorum.observers);
    replicas
        .filter(|replica| replica.last_fetch.is_none_or(is_recent))
        .map(|replica| replica.id)
        .collect()
}

impl BrokerProof {
    /// The timeout for the forwarded `DescribeQuorum`. It is shorter if the broker is unlikely to reach a leader.
    fn forwarding_timeout(&self, context: &ProbeContext) -> Duration {
        let silences = context.pool.history.silences();
        let usual = if self.follows_leader {
            context.plan.request_timeout
        } else {
            context.plan.request_timeout.mul_f32(FORWARD_SHARE)
        };
        let is_still_stuck = silences.is_forwarding_stuck && !self.follows_leader;
        if self.may_use_former_leader || is_still_stuck {
            usual.min(silences.second_chance())
        } else {
            usual
        }
    }

    /// Returns whether the responses tie the broker to the quorum.
    pub(crate) async fn read(self, context: &ProbeContext, nodes: &mut Nodes) -> bool {
        let Some(node) = nodes.get_mut(&self.broker) else {
            return false;
        };
        let own_id = node.own_id();
        let plan = &context.plan;
        let Ok(mut pooled) = context.connection(node).await else {
            return false;
        };
        let connection = &mut pooled.connection;
        let is_kraft = node.role() == Some(Role::KraftBroker);
        // The configuration is read first, because the broker forwards `DescribeQuorum` to the leader, which can time
        // out and break the connection.
        if let Some(id) = own_id
            && is_kraft
            && self.is_quorum_incomplete
            && node.configs.was_skipped()
        {
            node.configs = configs(connection, [id], plan.depth).await;
        }
        if is_kraft && connection.is_usable() {
            connection.limits.request_timeout = self.forwarding_timeout(context);
            node.quorum = connection.quorum().await;
            connection.limits = context.limits;
            let is_stuck = node.quorum.result.as_ref().is_err_and(|error| error.kind.is_timeout());
            context.pool.history.silences().is_forwarding_stuck = is_stuck && !self.follows_leader;
            if is_stuck && self.may_use_former_leader {
                // Such a short timeout shows no fault of the broker, and the leader compares the cluster id itself.
                node.quorum = Response::default();
            }
        }
        let has_quorum = node.quorum_info().is_some();
        let has_voter_endpoints = node.quorum_info().is_some_and(|quorum| !quorum.nodes.is_empty());
        if let Some(id) = own_id
            && !has_voter_endpoints
            && node.configs.was_skipped()
            && connection.is_usable()
        {
            node.configs = configs(connection, [id], plan.depth).await;
        }
        let own_configs = node.configs.result.as_ref();
        let proves_cluster = has_quorum || own_configs.is_ok_and(|configs| names_all_controllers(configs, plan));
        context.release(node, pooled);
        proves_cluster
    }
}

/// Whether a broker's configuration has the address of every controller in the plan. False if the plan has none.
fn names_all_controllers(configs: &Configs, plan: &Plan) -> bool {
    let configured: BTreeSet<Endpoint> = configs.controllers().map(|(_, endpoint)| endpoint).collect();
    !plan.controllers.is_empty()
        && plan
            .controllers
            .iter()
            .all(|controller| configured.contains(&controller.endpoint))
}

/// Sends `DescribeCluster`, and `DescribeConfigs` to controllers whose id is still unknown.
pub(crate) async fn read_from_controllers(
    context: &Arc<ProbeContext>,
    nodes: &mut Nodes,
    is_selected: impl Fn(&Node) -> bool,
) {
    let ids = known_ids(nodes);
    let tasks = nodes
        .values()
        .filter(|node| node.is_usable_controller() && node.cluster.was_skipped() && is_selected(node))
        .map(|node| read_from_controller(Arc::clone(context), node.clone(), ids.clone()))
        .collect();
    store_updates(context, nodes, tasks).await;
}

async fn read_from_controller(context: Arc<ProbeContext>, mut node: Node, ids: BTreeSet<NodeId>) -> Node {
    let Ok(mut pooled) = context.connection(&node).await else {
        return node;
    };
    node.cluster = pooled.connection.cluster().await;
    if !is_identified(&node) && !ids.is_empty() && pooled.connection.is_usable() {
        node.configs = configs(&mut pooled.connection, ids, context.plan.depth).await;
    }
    context.release(&node, pooled);
    node
}

/// Whether the id of a controller is known: it is configured, or the controller is the leader, or `DescribeCluster`
/// lists its endpoint.
fn is_identified(controller: &Node) -> bool {
    if controller.configured_id.is_some() || controller.quorum_info().is_some() {
        return true;
    }
    let Ok(cluster) = &controller.cluster.result else {
        return false;
    };
    cluster
        .controllers
        .iter()
        .any(|(_, endpoint)| *endpoint == controller.endpoint)
}

/// Reads the configuration of every controller with the migration flag, because advice on finalizing depends on it.
/// For health checks, reads that of all controllers, to compare it with the brokers and with the quorum.
///
/// Also reads the leader's configuration if no other response distinguishes a cloned cluster with the same cluster id.
/// That is the case while every broker uses ZooKeeper, and before 3.9, where `DescribeQuorum` has no voter addresses.
pub(crate) async fn read_controller_configs(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    let has_broker_configs = nodes
        .values()
        .any(|node| node.node_kind == NodeKind::Broker && node.configs.result.is_ok());
    let has_kraft_broker = nodes.values().any(|node| node.role() == Some(Role::KraftBroker));
    let is_selected = |node: &Node| {
        let is_needed = node.needs_configs(context.plan.depth)
            || (has_broker_configs && is_needed_to_detect_clone(node, has_kraft_broker));
        node.is_usable_controller() && node.configs.was_skipped() && is_needed
    };
    if !nodes.values().any(is_selected) {
        return;
    }
    let reported_ids: BTreeMap<Endpoint, NodeId> = nodes
        .values()
        .flat_map(Node::named_controllers)
        .map(|(id, endpoint)| (endpoint, id))
        .collect();
    let id_of = |node: &Node| node.configured_id.or_else(|| reported_ids.get(&node.endpoint).copied());
    let selected = nodes
        .values()
        .filter(|node| is_selected(node))
        .filter_map(|node| Some((node.clone(), id_of(node)?)));
    let tasks = selected
        .map(|(node, id)| read_own_configs(Arc::clone(context), node, id))
        .collect();
    store_updates(context, nodes, tasks).await;
}

/// Whether this is the leader whose log was read, and only its configuration can distinguish a cloned cluster.
fn is_needed_to_detect_clone(node: &Node, has_kraft_broker: bool) -> bool {
    let Some(quorum) = node.quorum_info() else {
        return false;
    };
    let has_other_proof = has_kraft_broker && !quorum.nodes.is_empty();
    !has_other_proof && node.log.result.is_ok()
}

async fn read_own_configs(context: Arc<ProbeContext>, mut node: Node, id: NodeId) -> Node {
    let Ok(mut pooled) = context.connection(&node).await else {
        return node;
    };
    node.configs = configs(&mut pooled.connection, [id], context.plan.depth).await;
    context.release(&node, pooled);
    node
}

/// The ids that an unidentified controller might have: all voters and observers, and the configured ids.
fn known_ids(nodes: &Nodes) -> BTreeSet<NodeId> {
    let quorums = nodes.values().filter_map(Node::quorum_info);
    let replica_ids =
        quorums.flat_map(|quorum| quorum.voters.iter().chain(&quorum.observers).map(|replica| replica.id));
    let controllers = nodes.values().filter(|node| node.node_kind == NodeKind::Controller);
    replica_ids
        .chain(controllers.filter_map(|node| node.configured_id))
        .collect()
}
