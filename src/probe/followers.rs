//! Reads how far the running followers are behind that aren't in sync. Only a ZooKeeper broker under KRaft controllers
//! can be a stuck leader, so no other cluster gets a request.
//!
//! The leaders are asked last. So a follower with the same end as its leader has really caught up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::probe::collector::store_updates;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{LogEnd, Node, NodeId, Response, Role};
use crate::probe::{Nodes, Stopwatch, has_leader};

/// One partition is enough as a proof, but it must get records.
const PARTITIONS_PER_BROKER_MAX: usize = 1_000;

type Replicas = BTreeMap<NodeId, BTreeSet<(Arc<str>, i32)>>;
type Field = fn(&mut Node) -> &mut Response<Vec<LogEnd>>;

pub(crate) async fn read(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    let (followers, leaders) = lagging_replicas(nodes);
    read_ends(context, nodes, followers, |node| &mut node.ends_as_follower).await;
    read_ends(context, nodes, leaders, |node| &mut node.ends_as_leader).await;
}

/// The partitions by follower, and by leader.
fn lagging_replicas(nodes: &Nodes) -> (Replicas, Replicas) {
    let mut followers = Replicas::new();
    let mut leaders = Replicas::new();
    let lists = || nodes.values().flat_map(|node| &node.topics.result);
    if lists().all(|it| it.degraded.is_empty()) || !has_leader(nodes) {
        return (followers, leaders);
    }
    let running = nodes.values().filter(|node| node.metadata.result.is_ok());
    let roles: BTreeMap<NodeId, Role> = running.filter_map(|node| node.own_id().zip(node.role())).collect();
    if roles.values().all(|role| *role != Role::ZookeeperBroker) {
        return (followers, leaders);
    }
    let degraded = lists().flat_map(|it| it.degraded.iter());
    for partition in degraded.filter(|it| roles.get(&it.leader) == Some(&Role::ZookeeperBroker)) {
        let is_lagging = |id: &&NodeId| roles.contains_key(id) && !partition.isr.contains(id);
        for follower in partition.replicas.iter().filter(is_lagging) {
            let key = (Arc::clone(&partition.topic), partition.index);
            followers.entry(*follower).or_default().insert(key.clone());
            leaders.entry(partition.leader).or_default().insert(key);
        }
    }
    (followers, leaders)
}

async fn read_ends(context: &Arc<ProbeContext>, nodes: &mut Nodes, mut replicas: Replicas, field: Field) {
    if replicas.is_empty() {
        return;
    }
    let brokers = nodes.values().filter(|node| node.metadata.result.is_ok());
    let tasks = brokers.filter_map(|broker| {
        let partitions = replicas.remove(&broker.own_id()?)?;
        let partitions = partitions.into_iter().take(PARTITIONS_PER_BROKER_MAX).collect();
        Some(read_from(Arc::clone(context), broker.clone(), partitions, field))
    });
    let tasks = tasks.collect();
    store_updates(context, nodes, tasks).await;
}

async fn read_from(
    context: Arc<ProbeContext>,
    mut broker: Node,
    partitions: Vec<(Arc<str>, i32)>,
    field: Field,
) -> Node {
    let stopwatch = Stopwatch::start();
    let response = context
        .with_connection(&broker, async |connection| connection.log_ends(&partitions).await)
        .await;
    *field(&mut broker) = response.unwrap_or_else(|error| stopwatch.error(error));
    broker
}
