//! Identifies controllers, and proves that brokers and controllers belong to the same cluster.
//!
//! Requests are sent only if needed, because a node logs an error for every request that it denies.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::probe::collector::store_updates;
use crate::probe::discovery::is_quorum_complete;
use crate::probe::network::Network;
use crate::probe::node::configs;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{
    Configs, DiscoveredVia, Endpoint, Generation, Node, NodeId, NodeKind, QuorumInfo, Response, Role,
};
use crate::probe::{NodeKey, Nodes, Plan, has_leader};

/// Of the timeout of a request. A broker that reaches no leader doesn't respond, which would delay every answer in an outage.
const FORWARD_SHARE: f32 = 0.3;
/// A node that reaches the leader fetches twice per second.
const FETCH_AGE_MAX_MS: i64 = 3_000;

/// The requests that tie one broker to the quorum.
pub(crate) struct BrokerProof {
    broker: NodeKey,
    /// The configured addresses might not include the leader or all voters.
    is_quorum_incomplete: bool,
    follows_leader: bool,
    /// Whether a leader has responded while another controller hangs. The broker can still forward to that one for 30 s.
    may_use_former_leader: bool,
}

/// Returns the requests that are left, because they can't lead to further controllers.
pub(crate) async fn read<N: Network>(context: &Arc<ProbeContext<N>>, nodes: &mut Nodes) -> Option<BrokerProof> {
    let plan = &context.plan;
    let is_quorum_incomplete = !is_quorum_complete(nodes);
    let is_silent = |node: &Node| {
        node.api_versions
            .result
            .as_ref()
            .is_err_and(|error| error.kind.is_timeout())
    };
    let may_use_former_leader = has_leader(nodes)
        && nodes
            .values()
            .any(|node| node.node_kind == NodeKind::Controller && is_silent(node));
    let mut proof = reference_broker(nodes, plan).map(|(key, node)| BrokerProof {
        broker: key.clone(),
        may_use_former_leader,
        is_quorum_incomplete,
        follows_leader: node.role() == Some(Role::KraftBroker)
            && node.own_id().is_some_and(|id| followers(nodes).contains(&id)),
    });
    let left = proof.take_if(|proof| proof.follows_leader && !is_quorum_incomplete);
    let needs_proof = match proof {
        Some(proof) => !proof.read(context, nodes).await,
        None => left.is_none() && !plan.brokers.is_empty(),
    };
    let any_without_id = plan.controllers.iter().any(|controller| controller.id.is_none());
    if needs_proof || any_without_id || is_quorum_incomplete || plan.prove_cluster_id {
        read_from_controllers(context, nodes, |node| node.found.is_none()).await;
    }
    left
}

/// If an advertised address doesn't work, its broker might be the one that responds at an address in `-b`.
pub(crate) async fn identify_aliases<N: Network>(context: &Arc<ProbeContext<N>>, nodes: &mut Nodes) {
    if !nodes
        .values()
        .any(|node| node.found == Some(DiscoveredVia::Metadata) && node.versions().is_none())
    {
        return;
    }
    let is_alias = |node: &&Node| node.found.is_none() && node.metadata.result.is_ok() && node.own_id().is_none();
    let tasks = nodes
        .values()
        .filter(is_alias)
        .map(|node| read_id(Arc::clone(context), node.clone()))
        .collect();
    store_updates(context, nodes, tasks).await;
}

async fn read_id<N: Network>(context: Arc<ProbeContext<N>>, mut node: Node) -> Node {
    let response = context
        .with_connection(&node, async |connection| connection.broker_id().await)
        .await;
    node.reported_id = response.unwrap_or_default();
    node
}

/// Reads the ids of discovered controllers, unless another node already reports them.
pub(crate) async fn identify_discovered<N: Network>(context: &Arc<ProbeContext<N>>, nodes: &mut Nodes) {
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
    let is_controller = |id| plan.controllers.iter().any(|controller| controller.id == Some(id));
    let rank = |node: &Node| {
        let versions = node.versions()?;
        match versions.role()? {
            // A combined node belongs to the quorum whether or not it has registered.
            Role::KraftBroker if node.own_id().is_some_and(is_controller) => Some(2),
            // Fetches the metadata log, so the quorum has accepted its registration.
            Role::KraftBroker => Some(0),
            // Has the quorum in its configuration. 3.4 doesn't report the migration flag, so any 3.4 broker qualifies.
            Role::ZookeeperBroker
                if versions.has_migration_flag() || versions.generation() == Generation::BeforeMigrationFlag =>
            {
                Some(1)
            }
            _ => None,
        }
    };
    let is_usable = |node: &Node| node.node_kind == NodeKind::Broker && node.accepts_requests();
    // Each pass ends with the first match, usually the first broker, because finding the own id takes long.
    let find = |best| {
        nodes
            .iter()
            .find(|(_, node)| is_usable(node) && rank(node) == Some(best))
    };
    (0..=2).find_map(find)
}

/// The nodes that have just fetched from a leader.
fn followers(nodes: &Nodes) -> BTreeSet<NodeId> {
    let of_quorum = |quorum: &QuorumInfo| -> Vec<NodeId> {
        let now = quorum.voters.iter().filter_map(|voter| voter.last_fetch).max();
        let is_recent = |last_fetch: i64| now.is_none_or(|now| now.saturating_sub(last_fetch) <= FETCH_AGE_MAX_MS);
        let replicas = quorum.voters.iter().chain(&quorum.observers);
        replicas
            .filter(|replica| replica.last_fetch.is_none_or(is_recent))
            .map(|replica| replica.id)
            .collect()
    };
    nodes
        .values()
        .filter_map(Node::quorum_info)
        .flat_map(of_quorum)
        .collect()
}

impl BrokerProof {
    fn forwarding_timeout<N: Network>(&self, context: &ProbeContext<N>) -> Duration {
        let (silences, whole) = (context.pool.history.silences(), context.plan.request_timeout);
        let usual = if self.follows_leader {
            whole
        } else {
            whole.mul_f32(FORWARD_SHARE)
        };
        if self.may_use_former_leader || silences.is_forwarding_stuck && !self.follows_leader {
            usual.min(silences.second_chance())
        } else {
            usual
        }
    }

    /// Returns whether the responses tie the broker to the quorum.
    pub(crate) async fn read<N: Network>(self, context: &ProbeContext<N>, nodes: &mut Nodes) -> bool {
        let Some(node) = nodes.get_mut(&self.broker) else {
            return false;
        };
        let (own_id, plan) = (node.own_id(), &context.plan);
        let Ok(mut pooled) = context.connection(node).await else {
            return false;
        };
        let connection = &mut pooled.connection;
        let is_kraft = node.role() == Some(Role::KraftBroker);
        // Sent first: the broker forwards `DescribeQuorum` to the leader, which can time out and break the connection.
        if let Some(id) = own_id.filter(|_| is_kraft && self.is_quorum_incomplete && node.configs.was_skipped()) {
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
        let has_voter_endpoints = node.quorum_info().map(|quorum| !quorum.nodes.is_empty());
        if let Some(id) = own_id
            && has_voter_endpoints != Some(true)
            && node.configs.was_skipped()
            && connection.is_usable()
        {
            node.configs = configs(connection, [id], plan.depth).await;
        }
        let proves_cluster = has_voter_endpoints.is_some()
            || node
                .configs
                .result
                .as_ref()
                .is_ok_and(|configs| names_all(configs, plan));
        context.release(node, pooled);
        proves_cluster
    }
}

fn names_all(configs: &Configs, plan: &Plan) -> bool {
    let configured: BTreeSet<Endpoint> = configs.controllers().map(|(_, endpoint)| endpoint).collect();
    !plan.controllers.is_empty()
        && plan
            .controllers
            .iter()
            .all(|controller| configured.contains(&controller.endpoint))
}

/// Sends `DescribeCluster`, and `DescribeConfigs` to controllers whose id is still unknown.
pub(crate) async fn read_from_controllers<N: Network>(
    context: &Arc<ProbeContext<N>>,
    nodes: &mut Nodes,
    is_selected: impl Fn(&Node) -> bool,
) {
    let ids = known_ids(nodes);
    let is_selected = |node: &&Node| node.is_usable_controller() && node.cluster.was_skipped() && is_selected(node);
    let selected = nodes.values().filter(is_selected);
    let tasks = selected
        .map(|node| read_from_controller(Arc::clone(context), node.clone(), ids.clone()))
        .collect();
    store_updates(context, nodes, tasks).await;
}

async fn read_from_controller<N: Network>(
    context: Arc<ProbeContext<N>>,
    mut node: Node,
    ids: BTreeSet<NodeId>,
) -> Node {
    let Ok(mut pooled) = context.connection(&node).await else {
        return node;
    };
    node.cluster = pooled.connection.cluster().await;
    let has_endpoint =
        |controllers: &[(NodeId, Endpoint)]| controllers.iter().any(|(_, endpoint)| *endpoint == node.endpoint);
    let is_identified = node.configured_id.is_some()
        || node.quorum_info().is_some()
        || node
            .cluster
            .result
            .as_ref()
            .is_ok_and(|cluster| has_endpoint(&cluster.controllers));
    if !is_identified && !ids.is_empty() && pooled.connection.is_usable() {
        node.configs = configs(&mut pooled.connection, ids, context.plan.depth).await;
    }
    context.release(&node, pooled);
    node
}

/// Reads the configuration of every controller with the migration flag, because advice on finalizing depends on it.
/// For health checks, reads that of all controllers, to compare it with the brokers and with the quorum.
///
/// Also reads the leader's configuration if no other response distinguishes a cloned cluster with the same cluster id.
/// That is the case while every broker uses ZooKeeper, and before 3.9, where `DescribeQuorum` has no voter addresses.
pub(crate) async fn read_controller_configs<N: Network>(context: &Arc<ProbeContext<N>>, nodes: &mut Nodes) {
    let has_broker_configs = nodes
        .values()
        .any(|node| node.node_kind == NodeKind::Broker && node.configs.result.is_ok());
    let has_kraft_broker = nodes.values().any(|node| node.role() == Some(Role::KraftBroker));
    let identifies_cluster = |node: &Node| {
        let is_needed = node
            .quorum_info()
            .is_some_and(|quorum| !has_kraft_broker || quorum.nodes.is_empty());
        has_broker_configs && is_needed && node.log.result.is_ok()
    };
    let is_selected = |node: &&Node| {
        let is_needed = node.needs_configs(context.plan.depth) || identifies_cluster(node);
        node.is_usable_controller() && node.configs.was_skipped() && is_needed
    };
    if !nodes.values().any(|node| is_selected(&node)) {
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
        .filter(is_selected)
        .filter_map(|node| Some((node.clone(), id_of(node)?)));
    let tasks = selected
        .map(|(node, id)| read_own_configs(Arc::clone(context), node, id))
        .collect();
    store_updates(context, nodes, tasks).await;
}

async fn read_own_configs<N: Network>(context: Arc<ProbeContext<N>>, mut node: Node, id: NodeId) -> Node {
    let Ok(mut pooled) = context.connection(&node).await else {
        return node;
    };
    node.configs = configs(&mut pooled.connection, [id], context.plan.depth).await;
    context.release(&node, pooled);
    node
}

fn known_ids(nodes: &Nodes) -> BTreeSet<NodeId> {
    let quorums = nodes.values().filter_map(Node::quorum_info);
    let quorums = quorums.flat_map(|quorum| quorum.voters.iter().chain(&quorum.observers).map(|replica| replica.id));
    let controllers = nodes.values().filter(|node| node.node_kind == NodeKind::Controller);
    quorums
        .chain(controllers.filter_map(|node| node.configured_id))
        .collect()
}
