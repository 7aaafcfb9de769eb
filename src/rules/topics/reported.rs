//! Reads the topics and partitions that the brokers report. If brokers disagree, the worst response counts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::facts::values::Assigned;
use crate::facts::{Unavailable, response_evidence};
use crate::probe::snapshot::{Partition, Topics};
use crate::rules::prelude::*;

/// The brokers whose replicas are missing: those that are out of sync, or the last ones of a partition without a
/// leader.
pub(crate) fn brokers_without_replicas(view: &ClusterView<'_>) -> impl Iterator<Item = NodeId> {
    let brokers = view.once.without_replicas.get_or_init(|| {
        let mut brokers = BTreeSet::new();
        for partition in degraded_partitions(view) {
            if partition.leader < 0 {
                brokers.extend(holders(view, partition));
            } else {
                brokers.extend(partition.replicas.iter().filter(|id| !partition.isr.contains(id)));
            }
        }
        brokers
    });
    brokers.iter().copied()
}

/// The brokers with all committed records. Up to Kafka 3.9, the last one stays in the ISR. With eligible leader
/// replicas, the ISR can be empty (KIP-966). If those weren't read, any offline replica can be the last one.
pub(crate) fn holders(view: &ClusterView<'_>, partition: &Partition) -> Vec<NodeId> {
    if !partition.isr.is_empty() {
        return partition.isr.to_vec();
    }
    let reported = view
        .brokers()
        .flat_map(|node| &node.eligible_leaders.result)
        .find_map(|partitions| {
            let found =
                partitions.binary_search_by(|it| (&it.topic, it.index).cmp(&(&partition.topic, partition.index)));
            partitions.get(found.ok()?)
        });
    let replicas = partition.replicas.iter().copied();
    match reported {
        Some(it) if !it.eligible.is_empty() || !it.last_known.is_empty() => replicas
            .filter(|id| it.eligible.contains(id) || it.last_known.contains(id))
            .collect(),
        _ => replicas.filter(|id| !is_online(view, partition, *id)).collect(),
    }
}

pub(crate) fn is_online(view: &ClusterView<'_>, partition: &Partition, broker: NodeId) -> bool {
    !partition.offline.contains(&broker) && view.broker(broker).is_ok()
}

/// The brokers that are missing in the ISR of any partition.
pub(crate) fn out_of_sync<'v>(view: &'v ClusterView<'_>) -> &'v BTreeSet<NodeId> {
    view.once.out_of_sync.get_or_init(|| {
        let missing = degraded_partitions(view).flat_map(|it| it.replicas.iter().filter(|id| !it.isr.contains(id)));
        // Collecting would sort all replicas first.
        let mut brokers = BTreeSet::new();
        brokers.extend(missing);
        brokers
    })
}

/// If no running broker is out of sync, a rule needn't search the partitions for one that catches up.
pub(crate) fn is_any_running_out_of_sync(view: &ClusterView<'_>) -> bool {
    out_of_sync(view).iter().any(|id| view.broker(*id).is_ok())
}

/// One broker is enough to prove a problem. Zero problems must be confirmed by every queried broker. `count` only
/// reads the degraded partitions.
pub(crate) fn worst_response(
    view: &ClusterView<'_>,
    count: impl Fn(&Node, &Topics) -> SignalResult<u64>,
) -> SignalResult<u64> {
    let (mut responses, failure) = reported_topics(view);
    responses.dedup_by_key(|(_, topics)| Arc::as_ptr(&topics.degraded));
    let counts: Result<Vec<_>, _> = responses
        .into_iter()
        .map(|(node, topics)| count(node, topics))
        .collect();
    match (counts?.into_iter().reduce(worse), failure) {
        (Some(worst), failure) if worst.value > 0 || failure.is_none() => Ok(worst),
        (_, failure) => Err(failure.unwrap_or_else(no_broker_queried)),
    }
}

/// The topics that each queried broker returned, and the error of one that didn't return all of them.
pub(crate) fn reported_topics<'a>(view: &ClusterView<'a>) -> (Vec<(&'a Node, &'a Topics)>, Option<Box<Unavailable>>) {
    let mut responses = Vec::new();
    let mut failure = None;
    for node in view.brokers().filter(|node| !node.topics.was_skipped()) {
        responses.extend(node.topics.result.iter().map(|topics| (node, topics)));
        let result = node.topics.result.as_ref();
        if let Some(error) = result.map_or_else(|error| Some(error.clone()), Topics::omission) {
            let evidence = Some(topics_evidence(node));
            failure = Some(Box::new(Unavailable { error, evidence }));
        }
    }
    (responses, failure)
}

/// The degraded partitions in any response. A partition can appear twice if the responses differ.
pub(crate) fn degraded_partitions<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a Partition> + use<'a> {
    let (mut responses, _) = reported_topics(view);
    responses.dedup_by_key(|(_, topics)| Arc::as_ptr(&topics.degraded));
    responses.into_iter().flat_map(|(_, topics)| topics.degraded.iter())
}

pub(crate) fn most_topics<'a>(view: &ClusterView<'a>) -> Known<(u32, &'a Node)> {
    let (responses, failure) = reported_topics(view);
    let counts = responses.into_iter().map(|(node, topics)| (topics.topics, node));
    counts
        .max_by_key(|(count, _)| *count)
        .ok_or_else(|| failure.unwrap_or_else(no_broker_queried))
}

pub(crate) fn tally(node: &Node, partitions: &[&Partition]) -> Measurement<u64> {
    let topics = partitions.chunk_by(|one, other| one.has_topic_of(other));
    let names = topics.filter_map(|of_topic| Some(Arc::clone(&of_topic.first()?.topic)));
    Measurement::count(partitions, topics_evidence(node)).with_topics(names)
}

pub(crate) fn worse(one: Measurement<u64>, other: Measurement<u64>) -> Measurement<u64> {
    if (one.value, one.upper_bound()) >= (other.value, other.upper_bound()) {
        one
    } else {
        other
    }
}

pub(crate) fn topics_evidence(node: &Node) -> Evidence {
    response_evidence(node, &node.topics, "Metadata", "Topics")
}

pub(crate) fn no_broker_queried() -> Box<Unavailable> {
    let error = Error::new(ErrorKind::NotAsked, "no broker responded");
    Box::new(Unavailable { error, evidence: None })
}

/// `None` if unknown, as in older recordings.
pub(crate) fn assigned<'v, 'a>(view: &'v ClusterView<'a>) -> Option<&'v Assigned<'a>> {
    view.once.assigned.get_or_init(|| merge_assigned(view)).as_ref()
}

fn merge_assigned<'a>(view: &ClusterView<'a>) -> Option<Assigned<'a>> {
    let topic_lists: Vec<&Topics> = view.brokers().flat_map(|node| &node.topics.result).collect();
    let lists = topic_lists
        .iter()
        .map(|topics| topics.assigned.as_ref())
        .collect::<Option<Vec<_>>>()?;
    let mut assigned: BTreeMap<NodeId, BTreeSet<&Arc<str>>> = BTreeMap::new();
    for (id, topics) in lists.into_iter().flatten() {
        assigned.entry(*id).or_default().extend(topics);
    }
    let collect_topics = || {
        assigned
            .into_iter()
            .map(|(id, topics)| (id, topics.into_iter().collect()))
            .collect()
    };
    (!topic_lists.is_empty()).then(collect_topics)
}

/// The topics of which this broker has no in-sync replica, and could copy each of its replicas from a running broker.
pub(crate) fn supplied_topics<'a>(view: &ClusterView<'a>, id: NodeId) -> BTreeSet<&'a str> {
    let (responses, _) = reported_topics(view);
    let (mut supplied, mut others) = (BTreeSet::new(), BTreeSet::new());
    let sets = responses.iter().flat_map(|(_, topics)| topics.replica_sets());
    for set in sets.filter(|set| set.replicas.contains(&id)) {
        let has_source = !set.in_sync.contains(&id) && set.in_sync.iter().any(|other| view.broker(*other).is_ok());
        if has_source { &mut supplied } else { &mut others }.insert(&**set.topic);
    }
    &supplied - &others
}

/// Whether the broker is the only in-sync replica of a partition whose followers run.
pub(crate) fn leads_alone(view: &ClusterView<'_>, id: NodeId) -> bool {
    degraded_partitions(view).any(|partition| is_led_alone(view, partition, id))
}

pub(crate) fn is_led_alone(view: &ClusterView<'_>, partition: &Partition, id: NodeId) -> bool {
    let mut followers = partition.replicas.iter().filter(|other| **other != id);
    partition.leader == id && partition.isr.as_slice() == [id] && followers.any(|other| view.broker(*other).is_ok())
}
