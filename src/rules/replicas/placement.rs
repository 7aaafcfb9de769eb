//! Which brokers have replicas. A replica on a removed broker never returns.

use std::collections::BTreeMap;

use crate::facts::EXAMPLES_MAX;
use crate::probe::snapshot::Partition;
use crate::rules::manual_steps::{REPLICATION, TOPICS};
use crate::rules::prelude::*;
use crate::rules::topics::reported::{assigned, degraded_partitions};
use crate::rules::topics::visibility::ALL_TOPICS_SHOWN;

pub(crate) const NO_REPLICA_ON_REMOVED_BROKER: Check = check(Definition {
    id: "no-replica-on-removed-broker",
    scope: Cluster,
    span: Span::Always,
    assertion: REPLICAS_ON_REMOVED_BROKERS.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has no replica on a removed broker",
    passed: "no replica is on a removed broker",
    failed: "topics with a replica on a broker that no longer exists[: {value}]{examples}",
    unknown: "can't tell whether a replica is on a removed broker",
    because: "A replica on an unregistered broker never returns, so waiting doesn't help.",
    source: "Metadata: ReplicaNodes; UnregisterBrokerRecord",
    manual_steps: &[TOPICS, REPLICATION],
    remedy: REPLACE_REMOVED_REPLICA,
})
.optional();

pub const REPLICAS_ON_REMOVED_BROKERS: Signal<u64> = signal("topics with a replica on a removed broker", |view, _| {
    on_removed_brokers(view, |_| true)
});

/// Kafka unregisters a broker even if it has replicas, and these never return. ZooKeeper keeps no registration of a
/// stopped broker, so only `--expect-brokers` distinguishes it from a removed one.
pub(crate) fn on_removed_brokers(view: &ClusterView<'_>, is_counted: impl Fn(&Partition) -> bool) -> SignalResult<u64> {
    view.topics()?;
    let log = view
        .log()
        .ok()
        .filter(|log| view.phase().is_without_zookeeper() && !log.is_new());
    let awaits_migration = view.log_shows(|log| log.records.awaits_migration()).is_proven();
    let are_all_declared = (view.phase() == Phase::OnZookeeper || awaits_migration) && view.declared.brokers.is_some();
    if log.is_none() && !are_all_declared {
        return unknown(
            ErrorKind::NotShown,
            "no metadata log shows which brokers are registered",
            None,
        );
    }
    let is_removed =
        |id: &&NodeId| !view.known_brokers.contains(id) && log.as_ref().is_none_or(|log| log.broker(**id).is_none());
    let mut topics = BTreeMap::new();
    for partition in degraded_partitions(view) {
        if let Some(id) = partition.replicas.iter().find(is_removed)
            && is_counted(partition)
        {
            topics.insert(format!("{} on broker {id}", partition.topic), partition.topic.clone());
        }
    }
    Ok(Measurement::count(
        &topics.keys().collect::<Vec<_>>(),
        log.map(|log| log.evidence("UnregisterBrokerRecord")),
    )
    .with_topics(topics.into_values()))
}

pub(crate) const REPLACE_REMOVED_REPLICA: Remedy = Remedy::new(
    "replace-removed-replica",
    "Move these replicas to other brokers ({question}), or delete the topics. If these topics \
     don't matter, add --ignore-topic NAME.",
)
.refers_to(|_| Question::gate("remove-broker").about_id(None));

/// Whether the broker has replicas. The examples name their topics.
pub const HAS_REPLICAS: Signal<bool> = signal("replicas of the broker", |view, subject| {
    let id = broker_id(subject)?;
    let Some(assigned) = assigned(view) else {
        return unknown(ErrorKind::NotAsked, "not in this snapshot", None);
    };
    match assigned.get(&id) {
        Some(topics) => {
            let mut names: Vec<String> = topics.iter().take(EXAMPLES_MAX).map(ToString::to_string).collect();
            let load = view
                .topics()
                .ok()
                .and_then(|(_, topics)| topics.loads.as_ref()?.get(&id));
            let total = load.map_or(0, |load| usize::try_from(load.topics).unwrap_or(usize::MAX));
            if let (Some(last), others @ 1..) = (names.last_mut(), total.saturating_sub(topics.len().min(EXAMPLES_MAX)))
            {
                *last = format!("{last} and {others} more");
            }
            Ok(Measurement::new(true, None).with_examples(names))
        }
        None => not(ALL_TOPICS_SHOWN.read(view, Subject::Cluster)),
    }
});
