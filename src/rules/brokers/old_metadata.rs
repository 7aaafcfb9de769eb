//! Whether a broker has missed changes of the metadata. Such a broker doesn't learn that it leads a partition.

use std::collections::BTreeMap;

use crate::facts::Unavailable;
use crate::facts::brokers::zookeeper_controller;
use crate::facts::cluster::is_one_cluster;
use crate::facts::migration_state::is_migrated;
use crate::facts::mode::{is_on_zookeeper, reports_kraft};
use crate::facts::view::earlier;
use crate::probe::snapshot::{LeaderEpochs, PartitionEpoch};
use crate::rules::prelude::*;
use crate::rules::quorum::metadata_log::{APPLIED_LATE_MAX, METADATA_LAG};

/// A change reaches the brokers at slightly different times. So a broker must differ in two probes, and learn nothing
/// in between.
pub const MISSES_UPDATES: Signal<bool> = signal("missed updates of the metadata", |view, subject| {
    let id = broker_id(subject)?;
    let (node, _) = view.broker(id)?;
    // After a rollback, brokers that haven't restarted yet still know the topics that ZooKeeper never got.
    if reports_kraft(node).may_be() || view.phase() == Phase::GoingBack {
        return unknown(
            ErrorKind::NotApplicable,
            "only ZooKeeper brokers are compared, and not during a rollback",
            None,
        );
    }
    let (own, evidence) = read_response(node, &node.leader_epochs, "Metadata", "LeaderEpoch")?;
    let Some(difference) = difference(view, *own) else {
        return measured(false, evidence);
    };
    let earlier = earlier(view)?;
    let was_the_same = epochs(earlier, id) == Some(*own);
    let is_stuck = was_the_same && self::difference(earlier, *own).is_some();
    Ok(Measurement::new(is_stuck, evidence).with_examples(is_stuck.then_some(difference)))
});

pub const IGNORED_PARTITIONS: Signal<u64> =
    signal("number of partitions with another leader epoch", |view, subject| {
        let id = broker_id(subject)?;
        let (node, _) = view.broker(id)?;
        let (_, evidence) = read_response(node, &node.refused_epochs, "ListOffsets", "ErrorCode")?;
        let ignored = ignored_partitions(view, id)?;
        Ok(Measurement::count(&ignored, evidence).with_topics(ignored.iter().map(|it| it.topic.clone())))
    });

/// A broker accepts every `UpdateMetadata`, but only a `LeaderAndIsr` with higher epochs. Both arrive one after the
/// other, so the broker must refuse the same epoch in two probes.
pub(crate) fn ignored_partitions<'a>(view: &ClusterView<'a>, id: NodeId) -> Known<Vec<&'a PartitionEpoch>> {
    let (node, _) = view.broker(id)?;
    let (refused, _) = read_response(node, &node.refused_epochs, "ListOffsets", "ErrorCode")?;
    if refused.is_empty() {
        return Ok(Vec::new());
    }
    let (before, _) = earlier(view)?.broker(id)?;
    let (before, _) = read_response(before, &before.refused_epochs, "ListOffsets", "ErrorCode")?;
    Ok(refused.iter().filter(|it| before.contains(it)).collect())
}

/// The number of topics in the metadata log if the broker lists none, and otherwise 0. Unlike `broker-gets-metadata`,
/// this needs no second broker. The first topic of a cluster can be on its way, so two probes must agree.
pub const UNLISTED_TOPICS: Signal<u64> = signal(
    "topics of the metadata log while the broker lists none",
    |view, subject| {
        let id = broker_id(subject)?;
        let count = unlisted_topics(view, id)?;
        if count.value > 0 && unlisted_topics(earlier(view)?, id)?.value == 0 {
            return measured(0, count.evidence);
        }
        Ok(count)
    },
);

fn unlisted_topics(view: &ClusterView<'_>, id: NodeId) -> SignalResult<u64> {
    let (node, _) = view.broker(id)?;
    let (listed, evidence) = read_response(node, &node.topics, "Metadata", "Topics")?;
    if listed.topics > 0 {
        return measured(0, evidence);
    }
    let hides_nothing = node.has_no_authorizer() || listed.hidden.as_ref().is_some_and(Vec::is_empty);
    let is_log_current =
        is_migrated(view).is_proven() && is_one_cluster(view).is_proven() && view.phase() != Phase::GoingBack;
    if !hides_nothing || !is_log_current {
        return unknown(
            ErrorKind::NotShown,
            "the topics of the broker can't be compared with the metadata log",
            evidence,
        );
    }
    match view.log()?.records.topics {
        Some(topics) => measured(topics.into(), evidence),
        None => unknown(ErrorKind::NotAsked, "not in this snapshot", evidence),
    }
}

/// Whether a ZooKeeper broker or a KRaft broker has old metadata. False if this release or snapshot has no evidence.
pub(crate) fn has_old_metadata(view: &ClusterView<'_>, id: NodeId) -> Known<bool> {
    let broker = Subject::Broker(id);
    let is_open = |failure: &Unavailable| failure.error.kind.is_lost() || failure.error.kind == ErrorKind::NotConfirmed;
    let misses_updates = match MISSES_UPDATES.read(view, broker) {
        Ok(is_old) => is_old.value,
        Err(failure) if is_open(&failure) => return Err(failure),
        Err(_) => lag(view, id).is_some_and(|lag| lag > APPLIED_LATE_MAX),
    };
    match IGNORED_PARTITIONS.read(view, broker) {
        Err(failure) if !misses_updates && is_open(&failure) => Err(failure),
        ignored => Ok(misses_updates || ignored.is_ok_and(|count| count.value > 0)),
    }
}

/// Whether this probe alone shows that the broker knows fewer partitions than the broker with the current metadata.
pub(crate) fn lacks_partitions(view: &ClusterView<'_>, id: NodeId) -> bool {
    let current = *view.once.current_epochs.get_or_init(|| current(view));
    epochs(view, id)
        .zip(current)
        .is_some_and(|(own, (_, current))| own.partitions < current.partitions)
}

fn lag(view: &ClusterView<'_>, id: NodeId) -> Option<u64> {
    METADATA_LAG.read(view, Subject::Broker(id)).ok().map(|lag| lag.value)
}

fn difference(view: &ClusterView<'_>, own: LeaderEpochs) -> Option<String> {
    let (id, current) = (*view.once.current_epochs.get_or_init(|| current(view)))?;
    if own.partitions != current.partitions {
        return Some(format!("it knows other partitions than broker {id}"));
    }
    (own.sum? < current.sum?).then(|| format!("it knows older partition leaders than broker {id}"))
}

/// The broker with the current metadata: a KRaft broker that follows the log, or the ZooKeeper controller. Otherwise,
/// the majority decides.
fn current(view: &ClusterView<'_>) -> Option<(NodeId, LeaderEpochs)> {
    let all: BTreeMap<NodeId, LeaderEpochs> = view
        .known_brokers
        .iter()
        .filter_map(|id| Some((*id, epochs(view, *id)?)))
        .collect();
    let follows_log = all
        .keys()
        .copied()
        .find(|id| lag(view, *id).is_some_and(|lag| lag <= APPLIED_LATE_MAX));
    let on_zookeeper = all.iter().filter(|(id, _)| is_on_zookeeper(view, **id).is_proven());
    let id = follows_log
        .or_else(|| acting_controller(view))
        .or_else(|| most_common(on_zookeeper.map(|(id, epochs)| (*id, *epochs))))?;
    Some((id, *all.get(&id)?))
}

/// A broker with old metadata can name a former controller, so the named broker must agree.
fn acting_controller(view: &ClusterView<'_>) -> Option<NodeId> {
    let named = zookeeper_controller(view)?;
    view.broker(named)
        .ok()?
        .0
        .metadata
        .result
        .as_ref()
        .ok()?
        .controller_ids
        .iter()
        .all(|id| *id == named)
        .then_some(named)
}

/// In a tie, the broker that knows more wins.
fn most_common(brokers: impl Iterator<Item = (NodeId, LeaderEpochs)>) -> Option<NodeId> {
    let mut groups: BTreeMap<LeaderEpochs, Vec<NodeId>> = BTreeMap::new();
    for (id, epochs) in brokers {
        groups.entry(epochs).or_default().push(id);
    }
    groups.into_values().max_by_key(Vec::len)?.first().copied()
}

fn epochs(view: &ClusterView<'_>, id: NodeId) -> Option<LeaderEpochs> {
    view.broker(id).ok()?.0.leader_epochs.result.as_ref().ok().copied()
}
