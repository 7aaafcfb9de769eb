//! Asks every ZooKeeper broker about the same topics. The controller pushes their metadata, and no offset shows that a
//! broker has missed it.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::probe::collector::store_updates;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Node, Role, Topics};
use crate::probe::topics::lists;
use crate::probe::{Nodes, Stopwatch};

/// The limit for the partitions in the responses of all brokers together, which then have about 2 MB.
const PARTITIONS_MAX: usize = 50_000;
/// Keeps the request small.
const TOPICS_MAX: usize = 1_000;
/// Keeps the response to `ListOffsets` below its limit.
const LED_MAX: usize = 2_000;
/// A topic can be deleted or get partitions between the responses of two brokers, so different counts are read again.
const ROUNDS_MAX: usize = 3;

pub(super) async fn read(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    let is_on_zookeeper = |node: &Node| node.role() == Some(Role::ZookeeperBroker);
    let is_asked = |node: &&Node| {
        let has_metadata = node.metadata.result.is_ok() && !node.lists_no_broker();
        is_on_zookeeper(node) && has_metadata || node.topics.result.is_ok()
    };
    let brokers: Vec<&Node> = nodes.values().filter(is_asked).collect();
    if brokers.len() < 2 || !brokers.iter().copied().any(is_on_zookeeper) {
        return;
    }
    let topics = sample(nodes, PARTITIONS_MAX / brokers.len());
    if topics.is_empty() {
        return;
    }
    let brokers: Vec<Node> = brokers.into_iter().cloned().collect();
    for _ in 0..ROUNDS_MAX {
        let tasks = brokers
            .iter()
            .map(|node| read_node(Arc::clone(context), node.clone(), Arc::clone(&topics)));
        store_updates(context, nodes, tasks.collect()).await;
        let responses = nodes
            .values()
            .map(|node| &node.leader_epochs)
            .filter(|it| !it.was_skipped());
        let counts: Result<BTreeSet<u32>, _> = responses.map(|it| it.result.as_ref().map(|it| it.partitions)).collect();
        if !counts.is_ok_and(|counts| counts.len() > 1) {
            return;
        }
    }
}

/// Whether the node uses ZooKeeper, in a release that accepts commands from KRaft controllers.
pub(super) fn may_have_migrated(node: &Node) -> bool {
    node.role() == Some(Role::ZookeeperBroker)
        && node
            .versions()
            .is_some_and(|it| it.release_before_migration().is_none())
}

/// Selects topics with about this many partitions in total. The checksums of the names decide, so that each probe
/// selects the same topics.
pub(super) fn sample(nodes: &Nodes, partitions: usize) -> Arc<[Arc<str>]> {
    let lists = lists(nodes);
    let per_topic = lists
        .iter()
        .map(|list| list.partitions.div_ceil(list.topics.max(1)))
        .max()
        .unwrap_or(1)
        .max(1);
    let mut names: Vec<(u32, &Arc<str>)> = lists
        .into_iter()
        .flat_map(Topics::typical_replica_sets)
        .map(|set| (crc32c::crc32c(set.topic.as_bytes()), set.topic))
        .collect();
    names.sort_unstable();
    names.dedup();
    let count = (partitions / per_topic as usize).clamp(1, TOPICS_MAX);
    names
        .into_iter()
        .take(count)
        .map(|(_, name)| Arc::clone(name))
        .collect()
}

async fn read_node(context: Arc<ProbeContext>, mut node: Node, topics: Arc<[Arc<str>]>) -> Node {
    let stopwatch = Stopwatch::start();
    let own_id = if may_have_migrated(&node) { node.own_id() } else { None };
    let mut led = Vec::new();
    let keep_led = |leader, epoch| led.extend((Some(leader) == own_id && led.len() < LED_MAX).then_some(epoch));
    let response = context
        .with_connection(&node, async |connection| {
            connection.leader_epochs(&topics, keep_led).await
        })
        .await;
    node.leader_epochs = response.unwrap_or_else(|error| stopwatch.error(error));
    if node.leader_epochs.result.is_ok() && !led.is_empty() {
        let response = context
            .with_connection(&node, async |connection| connection.refused_epochs(&led).await)
            .await;
        node.refused_epochs = response.unwrap_or_else(|error| stopwatch.error(error));
    }
    node
}
