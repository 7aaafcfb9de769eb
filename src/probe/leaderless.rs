//! Reads which replicas of a partition without a leader still have records. A healthy cluster gets no request.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::kafka::connection::Connection;
use crate::kafka::model::topics::LogEnd;
use crate::kafka::protocol::PARTITIONS_MAX;
use crate::kafka::response::Response;
use crate::probe::collector::store_updates;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{EligibleLeaders, Error, Node, NodeId, Partition, Role};
use crate::probe::{Nodes, Stopwatch};

/// With the longest names, the response stays below its limit.
const TOPICS_PER_REQUEST: usize = 500;
/// Kafka returns 2,000 partitions at a time, and needs further pages for each list of topics.
const PAGES_MAX: usize = 2 * PARTITIONS_MAX / TOPICS_PER_REQUEST;
/// The limit for the log ends that are read. It is enough for several answers, each of which repairs some partitions.
const LOG_ENDS_MAX: usize = 1_000;

pub(crate) async fn read(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    let kraft_broker = nodes
        .values_mut()
        .find(|node| node.role() == Some(Role::KraftBroker) && node.topics.result.is_ok());
    if let Some(broker) = kraft_broker {
        read_eligible_leaders(context, broker).await;
    }
    // The ends of the logs only matter if there is a choice between two replicas.
    let mut replicas: BTreeMap<NodeId, BTreeSet<(Arc<str>, i32)>> = BTreeMap::new();
    for partition in nodes
        .values()
        .flat_map(leaderless)
        .filter(|partition| partition.replicas.len() > 2)
    {
        for id in partition.replicas.iter().filter(|id| !partition.offline.contains(id)) {
            replicas
                .entry(*id)
                .or_default()
                .insert((Arc::clone(&partition.topic), partition.index));
        }
    }
    if replicas.is_empty() {
        return;
    }
    let brokers = nodes.values().filter(|node| node.metadata.result.is_ok());
    let tasks = brokers.filter_map(|broker| {
        let partitions = replicas
            .remove(&broker.own_id()?)?
            .into_iter()
            .take(LOG_ENDS_MAX)
            .collect();
        Some(read_log_ends(Arc::clone(context), broker.clone(), partitions))
    });
    let tasks = tasks.collect();
    store_updates(context, nodes, tasks).await;
}

pub(super) fn leaderless(node: &Node) -> impl Iterator<Item = &Partition> {
    let degraded = node.topics.result.iter().flat_map(|topics| topics.degraded.iter());
    degraded.filter(|partition| partition.leader < 0 && !partition.replicas.is_empty())
}

/// Only with eligible leader replicas can a partition have no in-sync replica at all (KIP-966).
async fn read_eligible_leaders(context: &ProbeContext, broker: &mut Node) {
    let without_isr = leaderless(broker).filter(|partition| partition.isr.is_empty());
    let topics: BTreeSet<Arc<str>> = without_isr.map(|partition| Arc::clone(&partition.topic)).collect();
    if topics.is_empty() {
        return;
    }
    let stopwatch = Stopwatch::start();
    let topics = Vec::from_iter(topics);
    let result = context
        .with_connection(broker, async |connection| eligible_leaders(connection, &topics).await)
        .await;
    broker.eligible_leaders = stopwatch.finish(0, result.flatten());
}

async fn eligible_leaders(connection: &mut Connection, topics: &[Arc<str>]) -> Result<Vec<EligibleLeaders>, Error> {
    let mut partitions = Vec::new();
    let mut pages = 0;
    for topics in topics.chunks(TOPICS_PER_REQUEST) {
        let mut cursor = None;
        loop {
            let page = connection.eligible_leaders(topics, cursor).await.result?;
            partitions.extend(page.partitions);
            pages += 1;
            if pages > PAGES_MAX || partitions.len() > PARTITIONS_MAX {
                return Err(Error::above_limit("the cluster has", PARTITIONS_MAX, "partitions"));
            }
            cursor = page.next;
            if cursor.is_none() {
                break;
            }
        }
    }
    partitions.sort_by(|one, other| (&one.topic, one.index).cmp(&(&other.topic, other.index)));
    Ok(partitions)
}

async fn read_log_ends(context: Arc<ProbeContext>, mut broker: Node, partitions: Vec<(Arc<str>, i32)>) -> Node {
    let stopwatch = Stopwatch::start();
    let response = context
        .with_connection(&broker, async |connection| log_ends(connection, &partitions).await)
        .await;
    broker.log_ends = response.unwrap_or_else(|error| stopwatch.error(error));
    broker
}

async fn log_ends(connection: &mut Connection, partitions: &[(Arc<str>, i32)]) -> Response<Vec<LogEnd>> {
    let mut response = connection.log_ends(partitions).await;
    if let Ok(ends) = &mut response.result {
        let newest = connection.newest_records(partitions).await.result.unwrap_or_default();
        for end in ends {
            end.newest = newest.get(&(Arc::clone(&end.topic), end.index)).copied();
        }
    }
    response
}
