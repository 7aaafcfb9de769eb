//! Reads the partitions of a broker that is to be removed, and their sizes.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::probe::pool::ProbeContext;
use crate::probe::reassignments::has_reassignment;
use crate::probe::snapshot::{Error, LeavingBroker, Node, NodeId, Partition};
use crate::probe::{Nodes, Stopwatch};

pub(crate) async fn read(context: &ProbeContext, nodes: &mut Nodes, id: NodeId) {
    let has_replicas = |node: &Node| {
        let assigned = node
            .topics
            .result
            .as_ref()
            .ok()
            .and_then(|topics| topics.assigned.as_ref());
        assigned.is_some_and(|assigned| assigned.contains_key(&id))
    };
    // The broker that leaves might have lost the controllers, and return old metadata.
    let source = nodes
        .iter()
        .filter(|(_, node)| has_replicas(node))
        .min_by_key(|(_, node)| node.own_id() == Some(id));
    let Some((key, source)) = source else {
        return;
    };
    if has_reassignment(nodes) {
        return;
    }
    let stopwatch = Stopwatch::start();
    let key = key.clone();
    let result = partitions_with_sizes(context, nodes, source, id).await;
    if let Some(node) = nodes.get_mut(&key) {
        node.leaving = stopwatch.finish(0, result);
    }
}

async fn partitions_with_sizes(
    context: &ProbeContext,
    nodes: &Nodes,
    source: &Node,
    id: NodeId,
) -> Result<LeavingBroker, Error> {
    let partitions = context
        .with_connection(source, async |connection| connection.partitions_of(id).await)
        .await?;
    let partitions = partitions.result?;
    let mut sizes = Vec::new();
    let responding = nodes.values().filter(|node| node.metadata.result.is_ok());
    let brokers: BTreeMap<NodeId, &Node> = responding.filter_map(|node| Some((node.own_id()?, node))).collect();
    let mut requests: BTreeMap<NodeId, Vec<(Arc<str>, i32)>> = BTreeMap::new();
    for Partition {
        topic,
        index,
        leader,
        isr,
        ..
    } in &partitions
    {
        let holder = if isr.contains(&id) && brokers.contains_key(&id) {
            id
        } else {
            *leader
        };
        requests.entry(holder).or_default().push((Arc::clone(topic), *index));
    }
    for (broker, replicas) in requests
        .iter()
        .filter_map(|(id, replicas)| Some((brokers.get(id)?, replicas)))
    {
        let response = context.with_connection(broker, async |connection| connection.replica_sizes(replicas).await);
        sizes.extend(response.await?.result?);
    }
    Ok(LeavingBroker { id, partitions, sizes })
}
