//! Partitions whose last in-sync replica is offline. If that replica returns with an empty disk, Kafka elects it, and
//! the other replicas delete their records to match it.

use std::collections::BTreeMap;

use crate::facts::releases::running;
use crate::facts::{controller_id, response_evidence};
use crate::kafka::model::topics::LogEnd;
use crate::kafka::releases::Minor;
use crate::probe::snapshot::{Partition, ReplicaSet};
use crate::rules::brokers::old_metadata::MISSES_UPDATES;
use crate::rules::prelude::*;
use crate::rules::topics::reported::{degraded_partitions, holders, is_online, reported_topics};
use crate::rules::topics::visibility::ALL_TOPICS_SHOWN;

/// A partition of which other brokers still have older copies.
pub(crate) struct LastCopy<'a> {
    pub(crate) partition: &'a Partition,
    /// The brokers that Kafka would elect when they return.
    pub(crate) holders: Vec<NodeId>,
    pub(crate) rescue: Rescue,
}

/// What keeps the other copies if the disk of the holder is lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rescue {
    /// This broker has the newest copy.
    Elect(NodeId),
    /// Another replica is offline, too, or Kafka hasn't noticed the outage yet.
    Later,
    /// The newest copy is unknown, a replica has old metadata, or the release lacks the tool for an election.
    ByHand,
}

/// The partitions whose last in-sync replicas are all offline, ordered by topic and index.
pub(crate) fn last_copies<'a>(view: &ClusterView<'a>) -> Vec<LastCopy<'a>> {
    let partitions = view
        .once
        .without_online_holder
        .get_or_init(|| without_online_holder(view));
    let copy = |partition: &&'a Partition| {
        let holders = holders(view, partition);
        LastCopy {
            partition,
            rescue: rescue(view, partition, &holders),
            holders,
        }
    };
    partitions.iter().map(copy).collect()
}

fn without_online_holder<'a>(view: &ClusterView<'a>) -> Vec<&'a Partition> {
    let mut partitions = BTreeMap::new();
    for partition in degraded_partitions(view).filter(|partition| partition.replicas.len() > 1) {
        let has_online = |ids: &[NodeId]| ids.iter().any(|id| is_online(view, partition, *id));
        if !has_online(&partition.isr) && !has_online(&holders(view, partition)) {
            partitions
                .entry((&partition.topic, partition.index))
                .or_insert(partition);
        }
    }
    partitions.into_values().collect()
}

/// The partitions that would lose the copies of other brokers if this broker started with an empty disk.
pub(crate) fn held_by<'a>(view: &ClusterView<'a>, broker: NodeId) -> Known<Vec<&'a Partition>> {
    let copies = last_copies(view)
        .into_iter()
        .filter(|copy| copy.holders.contains(&broker));
    let partitions: Vec<&Partition> = copies.map(|copy| copy.partition).collect();
    if partitions.is_empty() {
        rule_out_unseen_copies(view, &[broker])?;
    }
    Ok(partitions)
}

/// Whether [`last_copies`] has every partition that depends on the disk of this broker. A replica that is still listed
/// as in sync can become the leader, too.
pub(crate) fn are_copies_known(view: &ClusterView<'_>, broker: NodeId) -> bool {
    let (responses, _) = reported_topics(view);
    let mut sets = responses.iter().flat_map(|(_, topics)| topics.replica_sets());
    let has_successor =
        |set: ReplicaSet<'_>| set.in_sync.contains(&broker) && set.in_sync.iter().any(|id| view.broker(*id).is_ok());
    rule_out_unseen_copies(view, &[broker]).is_ok() && !sets.any(has_successor)
}

/// Whether other brokers keep all their copies if this broker starts with an empty disk.
pub(crate) fn may_start_empty(view: &ClusterView<'_>, broker: NodeId) -> bool {
    let mut copies = last_copies(view).into_iter();
    are_copies_known(view, broker) && !copies.any(|copy| copy.holders.contains(&broker))
}

/// Fails if one of these brokers can have a last copy that [`last_copies`] doesn't list.
pub(crate) fn rule_out_unseen_copies(view: &ClusterView<'_>, brokers: &[NodeId]) -> Known<()> {
    ALL_TOPICS_SHOWN.read(view, Subject::Cluster)?;
    if !view.has_broker_list() {
        return unknown(ErrorKind::NotConfirmed, "no running broker has metadata", None);
    }
    let (responses, failure) = reported_topics(view);
    // Without a controller, partitions look healthy although all their brokers are down.
    let is_deserted = |set: ReplicaSet<'_>| {
        set.in_sync.len() > 1
            && set.in_sync.iter().any(|id| brokers.contains(id))
            && set.in_sync.iter().all(|id| view.broker(*id).is_err())
    };
    if responses
        .iter()
        .flat_map(|(_, topics)| topics.replica_sets())
        .any(is_deserted)
    {
        return unknown(
            ErrorKind::NotConfirmed,
            "no in-sync replica of a partition responds",
            None,
        );
    }
    failure.map_or(Ok(()), Err)
}

/// Counts the last copies on a controller that is also a broker. The count is 0 for any other controller.
pub const LAST_COPIES: Signal<u64> = signal(
    "number of partitions with their last in-sync replica",
    |view, subject| {
        let id = controller_id(subject)?;
        if !view.knows_broker(id) {
            return measured(0, None);
        }
        let partitions = held_by(view, id)?;
        let (node, _) = view.topics()?;
        Ok(Measurement::count(
            &partitions,
            response_evidence(node, &node.topics, "Metadata", "IsrNodes"),
        )
        .with_topics(partitions.iter().map(|it| it.topic.clone())))
    },
);

fn rescue(view: &ClusterView<'_>, partition: &Partition, holders: &[NodeId]) -> Rescue {
    let others: Vec<NodeId> = partition
        .replicas
        .iter()
        .copied()
        .filter(|id| !holders.contains(id))
        .collect();
    if partition.leader >= 0 || holders.len() > 1 || !others.iter().all(|id| is_online(view, partition, *id)) {
        return Rescue::Later;
    }
    // Such a broker can report an outdated state of the partition, and wouldn't learn the result of an election.
    let misses_updates = |id: &NodeId| MISSES_UPDATES.truth(view, Subject::Broker(*id)).is_proven();
    if others.iter().any(misses_updates) {
        return Rescue::ByHand;
    }
    let winner = match others.as_slice() {
        [only] => Some(*only),
        _ => newest_copy(view, partition, &others),
    };
    winner
        .filter(|id| running(view, Subject::Broker(*id)) >= FIRST_WITH_ELECTION)
        .map_or(Rescue::ByHand, Rescue::Elect)
}

/// The release that added `kafka-leader-election.sh` (KIP-460).
const FIRST_WITH_ELECTION: Minor = (2, 4);

/// A former leader can have a long tail that was never committed, so the leader epoch counts before the length
/// (KIP-966).
fn newest_copy(view: &ClusterView<'_>, partition: &Partition, brokers: &[NodeId]) -> Option<NodeId> {
    let ends: Vec<&LogEnd> = brokers
        .iter()
        .map(|id| log_end(view, partition, *id))
        .collect::<Option<_>>()?;
    let is_newest = |end: &LogEnd| ends.iter().all(|other| supersedes(end, other));
    // Among equal copies, the first one wins, because its election needs no reassignment.
    brokers
        .iter()
        .zip(&ends)
        .find(|(_, end)| is_newest(end))
        .map(|(id, _)| *id)
}

/// Whether `end` has every committed record of `other`. A replica only reveals the epoch of its highest timestamp,
/// which a producer chooses. So the timestamps must confirm the order.
fn supersedes(end: &LogEnd, other: &LogEnd) -> bool {
    if end == other || other.offset == 0 {
        return true;
    }
    let (Some(own), Some(others)) = (end.newest, other.newest) else {
        return false;
    };
    own.timestamp > others.timestamp && (own.leader_epoch, end.offset) > (others.leader_epoch, other.offset)
}

fn log_end<'a>(view: &ClusterView<'a>, partition: &Partition, broker: NodeId) -> Option<&'a LogEnd> {
    let ends = view.broker(broker).ok()?.0.log_ends.result.as_ref().ok()?;
    ends.iter()
        .find(|end| end.index == partition.index && end.topic == partition.topic)
}
