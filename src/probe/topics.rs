//! Reads topics for `health`, and for a stage that must find the brokers by their replicas.

use std::sync::Arc;

use foldhash::{HashSet, HashSetExt};

use crate::kafka::connection::Connection;
use crate::probe::collector::store_updates;
use crate::probe::log_dirs::TopicNames;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Error, Metadata, Node, NodeKind, Response, Role, Topics};
use crate::probe::{Nodes, Plan, Stopwatch, log_dirs};

/// With the longest names, the response stays below its limit.
const TOPICS_PER_REQUEST: usize = 1_000;
/// A response with more partitions has over 1 MB. A later probe receives one at a time, because the results of the first
/// one are still in memory.
const LONG_LIST: u32 = 20_000;
const FEW_BROKERS: usize = 20;

pub(crate) async fn read_for_stage(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    if has_unexpected_broker(nodes, &context.plan) {
        return read_for_health(context, nodes).await;
    }
    let has_metrics = !context.plan.scrapes.is_empty() || context.plan.controller_metrics_url.is_some();
    let broker = waiting_broker(nodes).or_else(|| if has_metrics { witness(nodes) } else { None });
    let task = broker.map(|node| read_node(Arc::clone(context), node.clone(), None));
    store_updates(context, nodes, task.into_iter().collect()).await;
}

fn has_unexpected_broker(nodes: &Nodes, plan: &Plan) -> bool {
    let Some(expected) = &plan.expected_brokers else {
        return false;
    };
    let logs = nodes.values().flat_map(|node| &node.log.result);
    let registered = logs.flat_map(|log| &log.brokers).map(|broker| broker.id);
    let configured = plan.brokers.iter().filter_map(|address| address.id);
    registered.chain(configured).any(|id| !expected.contains(&id))
}

/// Replaces the topics that an earlier call has read.
pub(crate) async fn read_for_health(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    for node in nodes.values_mut() {
        node.topics = Response::default();
    }
    // Read before the topics, so that a new topic isn't taken for a hidden one.
    let existing = log_dirs::read(context, nodes).await;
    let mut tasks: Vec<_> = sources(nodes, context.pool.history.chance())
        .map(|node| read_node(Arc::clone(context), node.clone(), existing.clone()))
        .collect();
    let has_long_lists = context.pool.history.partitions() > LONG_LIST;
    while !tasks.is_empty() {
        let at_once = if has_long_lists { 1 } else { tasks.len() };
        store_updates(context, nodes, tasks.drain(..at_once).collect()).await;
    }
}

/// While the metadata migration waits for brokers, a ZooKeeper broker reports which of them have replicas.
fn waiting_broker(nodes: &Nodes) -> Option<&Node> {
    let on_zookeeper = |node: &Node| node.role() == Some(Role::ZookeeperBroker);
    let in_migration = |node: &Node| {
        let flag = node.versions().and_then(|versions| versions.zk_migration_ready);
        on_zookeeper(node) && flag == Some(true)
    };
    let is_done = nodes
        .values()
        .flat_map(|node| &node.log.result)
        .any(|log| !log.awaits_migration());
    let broker = nodes
        .values()
        .find(|node| on_zookeeper(node) && broker_metadata(node).is_some());
    if !is_done && nodes.values().any(in_migration) {
        broker
    } else {
        None
    }
}

/// Without the metadata log, metrics claim that no broker is missing. The replicas that a KRaft broker reports can
/// contradict them.
fn witness(nodes: &Nodes) -> Option<&Node> {
    let has_log = nodes.values().any(|node| node.log.result.is_ok());
    let is_on_zookeeper = nodes.values().any(|node| node.role() == Some(Role::ZookeeperBroker));
    let broker = nodes.values().find(|node| broker_metadata(node).is_some());
    if !has_log && !is_on_zookeeper { broker } else { None }
}

/// Selects two brokers, because the metadata of one can be stale. If possible, the second broker gets its metadata from
/// another source: it has the other role, or is the controller.
///
/// In a large cluster, `chance` decides, so that the hosts of a rolling restart don't all ask the same brokers.
fn sources(nodes: &Nodes, chance: usize) -> impl Iterator<Item = &Node> {
    let brokers = nodes.values().filter(|node| broker_metadata(node).is_some());
    let count = brokers.clone().count();
    let skipped = if count > FEW_BROKERS { chance % count } else { 0 };
    let mut brokers = brokers.cycle().skip(skipped).take(count);
    let first = brokers.next();
    let has_other_role = |node: &&Node| first.is_some_and(|first| node.role() != first.role());
    let second = brokers
        .clone()
        .find(has_other_role)
        .or_else(|| brokers.clone().find(|node| is_zookeeper_controller(node)));
    first.into_iter().chain(second.or_else(|| brokers.next()))
}

fn is_zookeeper_controller(node: &Node) -> bool {
    let names_itself = |metadata: &Metadata| metadata.controller_ids.iter().all(|id| Some(*id) == node.own_id());
    node.role() == Some(Role::ZookeeperBroker) && node.metadata.result.as_ref().is_ok_and(names_itself)
}

/// Returns `None` if the broker's own id is unknown.
pub(super) fn broker_metadata(node: &Node) -> Option<&Metadata> {
    let metadata = node.metadata.result.as_ref().ok()?;
    let is_known = node.own_id().is_some();
    (node.node_kind == NodeKind::Broker && is_known && !metadata.brokers.is_empty()).then_some(metadata)
}

/// The lists of topics that the brokers have returned. Equal ones usually count once.
pub(super) fn lists(nodes: &Nodes) -> Vec<&Topics> {
    let mut lists: Vec<&Topics> = nodes.values().flat_map(|node| &node.topics.result).collect();
    lists.dedup_by(|one, other| one.shares_partitions(other));
    lists
}

/// `existing` are the topics in the brokers' log directories, if these were read.
async fn read_node(context: Arc<ProbeContext>, mut node: Node, existing: Option<TopicNames>) -> Node {
    let stopwatch = Stopwatch::start();
    let response = context
        .with_connection(&node, async |connection| topics(&context, connection, existing).await)
        .await;
    node.topics = response.unwrap_or_else(|error| stopwatch.error(error));
    node
}

async fn topics(context: &ProbeContext, connection: &mut Connection, existing: Option<TopicNames>) -> Response<Topics> {
    let mut response = connection.topics(&context.pool.history.last_topics).await;
    if let (Ok(topics), Some(existing)) = (&mut response.result, existing) {
        let mut listed = HashSet::with_capacity(existing.len());
        listed.extend(topics.typical_replica_sets().map(|set| set.topic));
        let mut unlisted: Vec<_> = existing.iter().filter(|it| !listed.contains(it)).cloned().collect();
        unlisted.sort_unstable();
        match hidden_topics(connection, &unlisted).await {
            Ok(hidden) => topics.hidden = Some(hidden),
            Err(error) => response.result = Err(error),
        }
    }
    response
}

/// `unlisted` are in log directories, but not in `Metadata`. A ZooKeeper broker keeps the directory of a topic that was
/// deleted while it was down (KAFKA-7362), so only a denied request proves that a permission is missing.
async fn hidden_topics(connection: &mut Connection, unlisted: &[Arc<str>]) -> Result<Vec<Arc<str>>, Error> {
    for topics in unlisted.chunks(TOPICS_PER_REQUEST) {
        let denied = connection.denied_topics(topics).await.result?;
        // One hidden topic decides, and the broker logs each denial.
        if !denied.is_empty() {
            return Ok(denied);
        }
    }
    Ok(Vec::new())
}
