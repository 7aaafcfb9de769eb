//! Reads topics and reassignments for `health`, and for a stage that must find the brokers by their replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::kafka::connection::{ByteStream, Connection};
use crate::kafka::model::ApiVersions;
use crate::probe::collector::store_updates;
use crate::probe::network::Network;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{BrokerLists, Depth, Endpoint, Error, ErrorKind, Metadata, Node, NodeId, NodeKind, Role};
use crate::probe::{ContentPlan, NodeKey, Nodes, Stopwatch, has_leader, log_dirs};

/// The metadata of a single broker can be stale.
const BROKERS_MAX: usize = 2;
/// With the longest names, the response stays below its limit.
const TOPICS_PER_REQUEST: usize = 1_000;
/// A broker without a controller never responds to `ListPartitionReassignments`.
const REASSIGNMENTS_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, Clone, Copy, Default)]
struct RequestPlan {
    topics: bool,
    reassignments: bool,
}

pub(crate) async fn read<N: Network>(context: &Arc<ProbeContext<N>>, nodes: &mut Nodes) {
    let plans = match context.plan.depth {
        Depth::Stage => {
            let has_metrics = !context.plan.pages.is_empty() || context.plan.controller_pages.is_some();
            let broker = waiting_broker(nodes).or_else(|| witness(nodes).filter(|_| has_metrics));
            BTreeMap::from_iter(broker.map(|key| (key.clone(), RequestPlan { topics: true, reassignments: false })))
        }
        Depth::Health | Depth::Upgrade => plan_for_health(nodes),
    };
    // Read before the topics, so that a new topic isn't taken for a hidden one.
    let existing = match context.plan.depth {
        Depth::Stage => None,
        Depth::Health | Depth::Upgrade => log_dirs::read(context, nodes).await,
    };
    let planned = plans.into_iter().filter_map(|(key, plan)| Some((nodes.get(&key)?.clone(), plan)));
    let mut tasks: Vec<_> =
        planned.map(|(node, plan)| read_node(Arc::clone(context), node, plan, existing.clone())).collect();
    while !tasks.is_empty() {
        let at_once = if context.plan.content == ContentPlan::Kept { 1 } else { tasks.len() };
        store_updates(context, nodes, tasks.drain(..at_once).collect()).await;
    }
    share_placement(nodes);
}

/// The brokers usually agree, and one copy needs 200 bytes for each topic.
fn share_placement(nodes: &mut Nodes) {
    let mut lists = nodes.values_mut().flat_map(|node| &mut node.topics.result).flat_map(|it| &mut it.placement);
    if let (Some(first), Some(second)) = (lists.next(), lists.next())
        && first == second
    {
        *second = Arc::clone(first);
    }
}

pub(crate) fn has_reassignment(nodes: &Nodes) -> bool {
    nodes.values().flat_map(|node| &node.reassignments.result).any(|reassignments| !reassignments.is_empty())
}

/// While the metadata migration waits for brokers, a ZooKeeper broker reports which of them have replicas.
fn waiting_broker(nodes: &Nodes) -> Option<&NodeKey> {
    let on_zookeeper = |node: &Node| node.role() == Some(Role::ZookeeperBroker);
    let in_migration = |node: &Node| {
        let flag = node.versions().and_then(|versions| versions.zk_migration_ready);
        on_zookeeper(node) && flag == Some(true)
    };
    let is_done = nodes.values().flat_map(|node| &node.log.result).any(|log| !log.awaits_migration());
    let broker = nodes.iter().find(|(_, node)| on_zookeeper(node) && broker_metadata(node).is_some());
    let broker = broker.filter(|_| !is_done && nodes.values().any(in_migration));
    broker.map(|(key, _)| key)
}

/// Without the metadata log, metrics claim that no broker is missing. The replicas that a KRaft broker reports can
/// contradict them.
fn witness(nodes: &Nodes) -> Option<&NodeKey> {
    let has_log = nodes.values().any(|node| node.log.result.is_ok());
    let is_on_zookeeper = nodes.values().any(|node| node.role() == Some(Role::ZookeeperBroker));
    let broker = nodes.iter().find(|(_, node)| broker_metadata(node).is_some());
    broker.filter(|_| !has_log && !is_on_zookeeper).map(|(key, _)| key)
}

/// Reads reassignments from the active controller and from the ZooKeeper controller. A KRaft broker only forwards the
/// request to the leader, so it is used if no leader responded.
fn plan_for_health(nodes: &Nodes) -> BTreeMap<NodeKey, RequestPlan> {
    let mut plans: BTreeMap<NodeKey, RequestPlan> = BTreeMap::new();
    let brokers: Vec<_> = nodes.iter().filter_map(|(key, node)| Some((key, node, broker_metadata(node)?))).collect();
    let brokers = || brokers.iter().copied();
    let first = brokers().next();
    // Prefer a broker in the other role, because its metadata has a different source.
    let has_other_role = |node: &Node| first.is_some_and(|(_, first, _)| node.role() != first.role());
    let second = brokers().find(|(_, node, _)| has_other_role(node)).or_else(|| brokers().nth(1));
    for (key, ..) in first.into_iter().chain(second).take(BROKERS_MAX) {
        plans.entry(key.clone()).or_default().topics = true;
    }
    let is_leader = |node: &Node| node.node_kind == NodeKind::Controller && node.quorum_info().is_some();
    let leaders: Vec<&NodeKey> = nodes.iter().filter(|(_, node)| is_leader(node)).map(|(key, _)| key).collect();
    for key in &leaders {
        plans.entry((*key).clone()).or_default().reassignments = true;
    }
    let controller_ids: BTreeSet<NodeId> =
        brokers().filter_map(|(.., metadata)| metadata.controller_ids.first().copied()).collect();
    let mut lists = BrokerLists::default();
    for (.., metadata) in brokers() {
        lists.share(&mut Arc::clone(&metadata.brokers));
    }
    let endpoints: BTreeSet<&Endpoint> =
        lists.brokers().filter(|(id, _)| controller_ids.contains(id)).map(|(_, endpoint)| endpoint).collect();
    let is_controller = |node: &Node| {
        node.configured_id.is_some_and(|id| controller_ids.contains(&id)) || endpoints.contains(&node.endpoint)
    };
    // Without a leader, a broker that forwards the request doesn't respond.
    let is_quorum_down = !has_leader(nodes) && nodes.values().any(|node| node.node_kind == NodeKind::Controller);
    let knows_reassignments = |node: &Node| match node.role() {
        Some(Role::ZookeeperBroker) => !is_quorum_down || !node.versions().is_some_and(ApiVersions::has_migration_flag),
        _ => leaders.is_empty() && !is_quorum_down,
    };
    if let Some((key, ..)) = brokers().find(|(_, node, _)| knows_reassignments(node) && is_controller(node)) {
        plans.entry(key.clone()).or_default().reassignments = true;
    }
    plans
}

/// Returns `None` if the broker's own id is unknown.
fn broker_metadata(node: &Node) -> Option<&Metadata> {
    let metadata = node.metadata.result.as_ref().ok()?;
    let is_known = node.own_id().is_some();
    (node.node_kind == NodeKind::Broker && is_known && !metadata.brokers.is_empty()).then_some(metadata)
}

/// `existing` are the topics in the brokers' log directories, if these were read.
async fn read_node<N: Network>(
    context: Arc<ProbeContext<N>>,
    mut node: Node,
    plan: RequestPlan,
    mut existing: Option<BTreeSet<Arc<str>>>,
) -> Node {
    let stopwatch = Stopwatch::start();
    let mut pooled = match context.connection(&node).await {
        Ok(pooled) => pooled,
        Err(error) => {
            if plan.topics {
                node.topics = stopwatch.error(error.clone());
            }
            if plan.reassignments {
                node.reassignments = stopwatch.error(error);
            }
            return node;
        }
    };
    let connection = &mut pooled.connection;
    if plan.topics {
        node.topics = connection.topics(existing.as_mut().unwrap_or(&mut BTreeSet::new())).await;
        if let (Ok(topics), Some(unlisted)) = (&mut node.topics.result, existing) {
            match hidden_topics(connection, &Vec::from_iter(unlisted)).await {
                Ok(hidden) => topics.hidden = Some(hidden),
                Err(error) => node.topics.result = Err(error),
            }
        }
    }
    // Sent last, because a missing response breaks the connection.
    if plan.reassignments {
        let stopwatch = Stopwatch::start();
        node.reassignments = if connection.is_usable() {
            stopwatch.answer(connection.reassignments(REASSIGNMENTS_TIMEOUT).await)
        } else {
            stopwatch.error(Error::new(ErrorKind::Closed, "the previous response was incomplete"))
        };
    }
    context.release(&node, pooled);
    node
}

/// `unlisted` are in log directories, but not in `Metadata`. A ZooKeeper broker keeps the directory of a topic that was
/// deleted while it was down (KAFKA-7362), so only a denied request proves that a permission is missing.
async fn hidden_topics<S: ByteStream>(
    connection: &mut Connection<S>,
    unlisted: &[Arc<str>],
) -> Result<Vec<Arc<str>>, Error> {
    for topics in unlisted.chunks(TOPICS_PER_REQUEST) {
        let denied = connection.denied_topics(topics).await.result?;
        // One hidden topic decides, and the broker logs each denial.
        if !denied.is_empty() {
            return Ok(denied);
        }
    }
    Ok(Vec::new())
}
