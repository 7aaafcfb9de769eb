//! Topics and partitions as reported by brokers, and running reassignments and deletions.
//! Two brokers are queried and the worse response counts, because one can be stale.
//! Kafka silently omits topics that the user can't describe, so the controllers' topic count is needed too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::facts::brokers::REPORTED_CONTROLLER;
use crate::facts::brokers::any_on_zookeeper;
use crate::facts::evidence::Evidence;
use crate::facts::life::require_reached;
use crate::facts::migration_state::migration_state;
use crate::facts::mode::{all_without_flag, reports_kraft, uses_plain_zookeeper};
use crate::facts::standing::is_fenced;
use crate::facts::subject::{Subject, list};
use crate::facts::truth::{all, not};
use crate::facts::unlisted::rule_out_unlisted_brokers;
use crate::facts::values::ReportedController;
use crate::facts::values::{MinIsrs, Phase, ZkMigrationState};
use crate::facts::view::{ClusterView, earlier};
use crate::facts::zookeeper::znodes;
use crate::facts::{
    EXAMPLES_MAX, Known, Measurement, Signal, SignalResult, Unavailable, broker_id, is_hidden, measured, read_response,
    response_evidence, signal, unavailable, unknown,
};
use crate::probe::snapshot::{Error, ErrorKind, Gauge, Node, NodeId, NodeKind, Partition, Reassignment, Topics};

pub const REASSIGNMENTS: Signal<u64> = signal("number of partitions being reassigned", |view, _| reassignments(view));

/// Known only after the metadata migration.
pub const TOPIC_COUNT: Signal<u64> = signal("GlobalTopicCount", |view, _| topic_count(view));

/// A KRaft broker registers before it opens its port. It keeps its topics in memory, and ignores a leader with a lower epoch.
pub const TOPICS_ONLY_ON_BROKERS: Signal<u64> = signal("topics that only the brokers have", |view, _| {
    let leader = view.live_leader()?;
    let is_detached =
        |node: &Node| reports_kraft(node).is_proven() && node.own_id().is_some_and(|id| !leader.is_followed_by(id));
    let detached = reported_topics(view).0.into_iter().filter(|(node, _)| is_detached(node));
    let Some(topics) = detached.map(|(_, topics)| topics.topics).max() else {
        return measured(0, leader.evidence("Observers"));
    };
    let log = view.log()?;
    measured(if log.is_new() { topics.into() } else { 0 }, log.evidence("RegisterBrokerRecord"))
});

pub const OFFLINE_PARTITIONS: Signal<u64> =
    signal("number of partitions without a leader", |view, _| count_partitions(view, |partition| partition.leader < 0));

pub const UNDER_REPLICATED: Signal<u64> = signal("number of under-replicated partitions", |view, _| {
    worst_response(view, |node, topics| Ok(under_replicated(node, topics)))
});

/// The in-sync replicas of these partitions can change at any moment.
pub const CATCHING_UP: Signal<u64> = signal("number of partitions for which a running broker catches up", |view, _| {
    worst_response(view, |node, topics| {
        let (mut partitions, mut examples) = (Vec::new(), Vec::new());
        for partition in topics.degraded.iter().filter(|partition| has_commanded_leader(view, partition)) {
            if let Some(broker) = partition.replicas.iter().find(|id| is_catching_up(view, partition, **id)) {
                partitions.push(partition);
                examples.push(format!("{partition} on broker {broker}"));
            }
        }
        Ok(tally(node, topics, &partitions).with_examples(examples))
    })
});

/// If the KRaft controllers have never reached the leader, it changes no state through them, and waiting doesn't help.
fn has_commanded_leader(view: &ClusterView<'_>, partition: &Partition) -> bool {
    let follows_quorum =
        REPORTED_CONTROLLER.is(ReportedController::AnyBroker).truth(view, Subject::Broker(partition.leader));
    partition.leader >= 0 && follows_quorum.may_be()
}

/// A replica on a failed disk is offline, and never catches up. So is every replica of a broker that has just started, until
/// the controllers unfence that broker.
fn is_catching_up(view: &ClusterView<'_>, partition: &Partition, broker: NodeId) -> bool {
    let is_starting = view.broker(broker).is_ok() && is_fenced(view, broker).is_proven();
    !partition.isr.contains(&broker) && (is_online(view, partition, broker) || is_starting)
}

pub const UNDER_MIN_ISR: Signal<u64> = signal("number of partitions under min.insync.replicas", |view, _| {
    worst_response(view, |node, topics| under_min_isr(view, node, topics))
});

pub const REPLICAS_ON_REMOVED_BROKERS: Signal<u64> =
    signal("topics with a replica on a removed broker", |view, _| on_removed_brokers(view, |_| true));

/// Kafka unregisters a broker even if it has replicas, and these never return. ZooKeeper keeps no registration of a
/// stopped broker, so only `--expect-brokers` distinguishes it from a removed one.
pub(crate) fn on_removed_brokers(view: &ClusterView<'_>, is_counted: impl Fn(&Partition) -> bool) -> SignalResult<u64> {
    view.topics()?;
    let log = view.log().ok().filter(|log| view.phase().is_without_zookeeper() && !log.is_new());
    let are_all_declared = view.phase() == Phase::OnZookeeper && view.declared.brokers.is_some();
    if log.is_none() && !are_all_declared {
        return unknown(ErrorKind::NotShown, "no metadata log shows which brokers are registered", None);
    }
    let is_removed =
        |id: &&NodeId| !view.known_brokers.contains(id) && log.as_ref().is_none_or(|log| log.broker(**id).is_none());
    let mut topics = BTreeMap::new();
    for partition in reported_topics(view).0.into_iter().flat_map(|(_, topics)| &topics.degraded) {
        if let Some(id) = partition.replicas.iter().find(is_removed).filter(|_| is_counted(partition)) {
            topics.insert(format!("{} on broker {id}", partition.topic), partition.topic.clone());
        }
    }
    Ok(Measurement::count(&topics.keys().collect::<Vec<_>>(), log.map(|log| log.evidence("UnregisterBrokerRecord")))
        .with_topics(topics.into_values()))
}

/// Kafka stops using a log directory after an error of its disk.
pub const FAILED_LOG_DIRS: Signal<u64> = signal("failed log directories", |view, _| {
    let (mut failed, mut evidence, mut failure) = (Vec::new(), None, None);
    for (id, node) in view.known_brokers.iter().filter_map(|id| Some((id, view.broker(*id).ok()?.0))) {
        match read_response(node, &node.log_dirs, "DescribeLogDirs", "ErrorCode") {
            Ok((log_dirs, of_broker)) => {
                if !log_dirs.failed.is_empty() || evidence.is_none() {
                    evidence = Some(of_broker);
                }
                failed.extend(log_dirs.failed.iter().map(|directory| format!("{directory} on broker {id}")));
            }
            Err(error) => failure = Some(error),
        }
    }
    match (evidence, failure) {
        (Some(evidence), failure) if failure.is_none() || !failed.is_empty() => {
            Ok(Measurement::count(&failed, evidence))
        }
        (_, failure) => Err(failure.unwrap_or_else(no_broker_queried)),
    }
});

/// Read from the metadata log, or else from the live leader's gauge (Kafka 3.3 and later).
pub const FENCED_BROKERS: Signal<u64> = signal("FencedBrokerCount", |view, _| match view.log() {
    Ok(log) => Ok(log.fenced_brokers(|id| uses_plain_zookeeper(view, id).is_proven())),
    Err(_) => view.leader_gauge(Gauge::FencedBrokerCount),
});

/// Kafka 3.3 and later.
pub const METADATA_ERRORS: Signal<u64> =
    signal("MetadataErrorCount", |view, _| view.leader_gauge(Gauge::MetadataErrorCount));

/// In records. Kafka 3.6 to 3.9, only with the migration flag on.
pub const ZK_WRITE_BEHIND: Signal<u64> =
    signal("ZkWriteBehindLag", |view, _| view.leader_gauge(Gauge::ZkWriteBehindLag));

/// Also true if the cluster has no topics.
pub const TOPICS_SHOWN: Signal<bool> = signal("topic list", |view, _| {
    let (count, node) = most_topics(view)?;
    let evidence = topics_evidence(node);
    // The log directories list the topics that this user isn't allowed to see.
    let hides_nothing = node.topics.result.as_ref().is_ok_and(|it| it.hidden.as_ref().is_some_and(Vec::is_empty));
    let has_no_replicas = || hides_nothing && all_log_dirs_read(view).is_ok();
    let has_no_topics = || topic_count(view).map_or_else(|_| has_no_replicas(), |total| total.value == 0);
    if count > 0 || has_no_topics() || node.has_no_authorizer() {
        return measured(true, evidence);
    }
    unknown(ErrorKind::NotShown, "the cluster has no topics, or this user lacks Describe on all topics", evidence)
});

/// Never false. If topics are missing, the result is unknown.
pub const ALL_TOPICS_SHOWN: Signal<bool> = signal("complete topic list", |view, _| {
    let (_, node) = most_topics(view)?;
    let evidence = topics_evidence(node);
    if let Some(message) = missing_topics(view) {
        // A topic that has just been deleted can still be in a log directory.
        earlier(view)?;
        return unknown(ErrorKind::Denied, message, evidence);
    }
    let is_complete = node.has_no_authorizer() || topic_count(view).is_ok();
    if is_complete { measured(true, evidence) } else { all_log_dirs_read(view) }
});

/// What this user isn't allowed to see.
pub(crate) fn missing_topics(view: &ClusterView<'_>) -> Option<String> {
    let (count, node) = most_topics(view).ok()?;
    let uncounted = || {
        let total = topic_count(view).ok()?.value;
        let hidden = total.checked_sub(u64::from(count)).filter(|hidden| *hidden > 0)?;
        Some(format!("this user lacks Describe on {hidden} topics"))
    };
    if node.has_no_authorizer() { None } else { hidden_topics(view).or_else(uncounted) }
}

/// Topics that neither probe has shown, although a broker has replicas of them.
fn hidden_topics(view: &ClusterView<'_>) -> Option<String> {
    let hidden_in = |view: &ClusterView<'_>| -> Option<BTreeSet<Arc<str>>> {
        let topics = reported_topics(view).0.into_iter();
        let topics = topics.filter_map(|(_, topics)| Some(topics.hidden.as_ref()?.iter().cloned().collect()));
        topics.reduce(|one: BTreeSet<Arc<str>>, other| &one & &other)
    };
    let hidden = hidden_in(view)?;
    let before = view.earlier.as_ref().and_then(|earlier| hidden_in(earlier));
    let hidden = before.map_or_else(|| hidden.clone(), |before| &hidden & &before);
    let first = hidden.first()?;
    let others = if hidden.len() > 1 { format!(" and {} others", hidden.len() - 1) } else { String::new() };
    Some(format!("this user lacks Describe on topic {first}{others}"))
}

/// Every broker that responds has listed its topics.
fn all_log_dirs_read(view: &ClusterView<'_>) -> SignalResult<bool> {
    let read = |node: &Node| {
        let (_, evidence) = read_response(node, &node.log_dirs, "DescribeLogDirs", "Topics")?;
        measured(true, evidence)
    };
    all(view.brokers().filter(|node| node.responds()).map(read))
}

/// In ZooKeeper, the registration of a broker ends when the broker stops.
pub const IS_REGISTERED: Signal<bool> = signal("registration of the broker", |view, subject| {
    let id = broker_id(subject)?;
    let is_listed = view.broker_lists.iter().any(|list| list.iter().any(|(listed, _)| *listed == id));
    match view.broker(id) {
        Ok(_) => return measured(true, None),
        Err(_) if is_listed => return measured(true, None),
        // Its address is in `-b`, or its id in `--expect-brokers`.
        Err(failure)
            if view.phase() == Phase::OnZookeeper
                && (view.known_brokers.contains(&id) || view.broker_lists.is_empty()) =>
        {
            return Err(failure);
        }
        Err(_) if view.phase() == Phase::OnZookeeper => return measured(false, None),
        Err(_) => {}
    }
    let log = view.log()?;
    measured(log.broker(id).is_some(), log.evidence("RegisterBrokerRecord"))
});

/// The examples are topics.
pub const HAS_REPLICAS: Signal<bool> = signal("replicas of the broker", |view, subject| {
    let id = broker_id(subject)?;
    let Some(assigned) = assigned(view) else { return unknown(ErrorKind::NotAsked, "not in this snapshot", None) };
    match assigned.get(&id) {
        Some(topics) => {
            let mut names: Vec<String> = topics.iter().take(EXAMPLES_MAX).map(ToString::to_string).collect();
            let load = view.topics().ok().and_then(|(_, topics)| topics.loads.as_ref()?.get(&id));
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

fn topic_count(view: &ClusterView<'_>) -> SignalResult<u64> {
    let state = migration_state(view)?;
    if state.value < ZkMigrationState::Migration {
        let message = "controllers don't count topics before the metadata migration";
        return unknown(ErrorKind::NotLoaded, message, state.evidence);
    }
    view.leader_gauge(Gauge::GlobalTopicCount)
}

fn is_under_replicated(partition: &Partition) -> bool {
    partition.isr.len() < partition.replicas.len()
}

/// Only partitions with an out-of-sync replica can be below `min.insync.replicas`.
fn under_min_isr(view: &ClusterView<'_>, node: &Node, topics: &Topics) -> SignalResult<u64> {
    let (mut under_min, mut failure) = (Vec::new(), None);
    for partition in topics.degraded.iter().filter(|partition| is_under_replicated(partition)) {
        match MinIsrs::of(view).required(partition.replica_set(), [partition.leader].into_iter()) {
            Ok(required) if partition.isr.len() < required => under_min.push(partition),
            Ok(_) => {}
            Err(unread) => failure = failure.or(Some(unread)),
        }
    }
    match failure {
        Some(failure) if under_min.is_empty() => Err(failure),
        _ => Ok(tally(node, topics, &under_min)),
    }
}

/// Before the metadata migration, only the ZooKeeper controller knows the reassignments. Afterwards the KRaft
/// controllers know them, and brokers forward the request. If the state is unknown, both must respond.
fn reassignments(view: &ClusterView<'_>) -> SignalResult<u64> {
    let read_leader = || count_reassignments(view.live_leader()?.node);
    let read_brokers = || {
        let mut result = unknown(ErrorKind::NotAsked, "no responding broker is the active controller", None);
        for node in view.brokers().filter(|node| !node.reassignments.was_skipped()) {
            result = count_reassignments(node);
            if result.is_ok() {
                return result;
            }
        }
        let in_zookeeper = || {
            let (znodes, evidence) = znodes(view, "/admin/reassign_partitions").ok()?;
            Some(tally_reassignments(znodes.reassignments.as_ref()?, evidence))
        };
        in_zookeeper().map_or(result, Ok)
    };
    // The worse result counts, because a quorum left over from an earlier attempt reports no reassignments.
    let read_either = || match (read_leader(), read_brokers()) {
        (Ok(leader), Ok(broker)) => Ok(worse(leader, broker)),
        (Ok(measurement), Err(_)) | (Err(_), Ok(measurement)) => Ok(measurement),
        (Err(leader), Err(broker)) => Err(if broker.error.kind == ErrorKind::NotAsked { leader } else { broker }),
    };
    let has_no_zookeeper_broker = || any_on_zookeeper(view).is_ok_and(|observed| !observed.value);
    match migration_state(view) {
        Ok(state) if state.value >= ZkMigrationState::Migration => read_either(),
        Ok(state) if state.upper_bound() < ZkMigrationState::Migration => read_brokers(),
        Err(_) if !view.has_controllers() || all_without_flag(view).is_proven() => read_brokers(),
        _ if has_no_zookeeper_broker() => read_either(),
        _ => Ok(worse(read_leader()?, read_brokers()?)),
    }
}

fn count_reassignments(node: &Node) -> SignalResult<u64> {
    let (reassignments, evidence) = read_response(node, &node.reassignments, "ListPartitionReassignments", "Topics")?;
    Ok(tally_reassignments(reassignments, evidence))
}

/// Only the ZooKeeper controller counts deletions, so the highest value of all brokers is used.
pub const TOPICS_TO_DELETE: Signal<u64> = signal("TopicsToDeleteCount", |view, _| {
    let responds = |id: &NodeId| view.broker(*id).is_ok();
    let ids = view.known_brokers.iter().filter(|id| view.gauges.has_page(**id) && responds(id));
    let counts = ids.map(|id| view.gauges.count(*id, Gauge::TopicsToDeleteCount));
    let worst = counts.reduce(|one, other| match (one, other) {
        (Ok(one), Ok(other)) => Ok(worse(one, other)),
        // Only one broker counts deletions, and its response might be the lost one.
        (Ok(count), Err(failure)) | (Err(failure), Ok(count)) if count.value == 0 && is_hidden(failure.error.kind) => {
            Err(failure)
        }
        (Ok(count), Err(_)) | (Err(_), Ok(count)) => Ok(count),
        (Err(one), Err(other)) => Err(if is_hidden(one.error.kind) { one } else { other }),
    });
    let no_page = || Error::new(ErrorKind::NoAddress, "no metrics endpoint of a broker is known (--broker-metrics)");
    worst.unwrap_or_else(|| unavailable(no_page(), None))
});

/// Brokers that have replicas but aren't running. Kafka doesn't migrate the metadata before they are back.
pub const ABSENT_BROKERS_WITH_REPLICAS: Signal<u64> =
    signal("number of brokers that have replicas and aren't running", |view, _| {
        let (_, node) = most_topics(view)?;
        let Some(assigned) = assigned(view) else {
            return unknown(ErrorKind::NotAsked, "not in this snapshot", topics_evidence(node));
        };
        let absent = assigned.into_iter().filter(|(id, _)| view.broker(*id).is_err());
        let describe = |(id, topics): (NodeId, Vec<&Arc<str>>)| match topics.first() {
            Some(topic) => format!("broker {id}, which has replicas of {topic}"),
            None => format!("broker {id}"),
        };
        let (absent, unreached): (Vec<_>, Vec<_>) =
            absent.partition(|(id, _)| !view.life(Subject::Broker(*id)).is_out_of_reach());
        if let (true, Some((id, _))) = (absent.is_empty(), unreached.first()) {
            require_reached(view, Subject::Broker(*id))?;
        }
        let absent: Vec<String> = absent.into_iter().map(describe).collect();
        Ok(Measurement::count(&absent, topics_evidence(node)))
    });

fn tally_reassignments(reassignments: &[Reassignment], evidence: Evidence) -> Measurement<u64> {
    Measurement::count(reassignments, evidence).with_topics(reassignments.iter().map(|it| it.topic.clone()))
}

fn count_partitions(view: &ClusterView<'_>, is_counted: fn(&Partition) -> bool) -> SignalResult<u64> {
    worst_response(view, |node, topics| {
        let partitions: Vec<&Partition> = topics.degraded.iter().filter(|partition| is_counted(partition)).collect();
        let example = |partition: &&Partition| match holders(view, partition)
            .into_iter()
            .map(Subject::Broker)
            .collect::<Vec<_>>()
        {
            last if last.is_empty() => partition.to_string(),
            last => format!("{partition} on {}", list(&last)),
        };
        Ok(tally(node, topics, &partitions).with_examples(partitions.iter().map(example)))
    })
}

/// The examples name the brokers whose replicas are out of sync.
fn under_replicated(node: &Node, topics: &Topics) -> Measurement<u64> {
    let partitions: Vec<&Partition> =
        topics.degraded.iter().filter(|partition| is_under_replicated(partition)).collect();
    let example = |partition: &&Partition| {
        if partition.leader < 0 {
            return format!("{partition} without a leader");
        }
        let missing = partition.replicas.iter().filter(|id| !partition.isr.contains(id));
        let missing: Vec<Subject> = missing.map(|id| Subject::Broker(*id)).collect();
        format!("{partition} without {}", list(&missing))
    };
    tally(node, topics, &partitions).with_examples(partitions.iter().map(example))
}

/// The brokers whose replicas are missing: those that are out of sync, or the last ones of a partition without a leader.
pub(crate) fn brokers_without_replicas(view: &ClusterView<'_>) -> impl Iterator<Item = NodeId> {
    let degraded = reported_topics(view).0.into_iter().flat_map(|(_, topics)| &topics.degraded);
    degraded.flat_map(|partition| {
        let is_missing = |id: &&NodeId| !partition.isr.contains(id);
        if partition.leader < 0 {
            holders(view, partition)
        } else {
            partition.replicas.iter().filter(is_missing).copied().collect()
        }
    })
}

/// The brokers with all committed records. Up to Kafka 3.9, the last one stays in the ISR. With eligible leader
/// replicas, the ISR can be empty (KIP-966). If those weren't read, any offline replica can be the last one.
pub(crate) fn holders(view: &ClusterView<'_>, partition: &Partition) -> Vec<NodeId> {
    if !partition.isr.is_empty() {
        return partition.isr.clone();
    }
    let reported = view.brokers().flat_map(|node| &node.eligible_leaders.result).find_map(|partitions| {
        let found = partitions.binary_search_by(|it| (&it.topic, it.index).cmp(&(&partition.topic, partition.index)));
        partitions.get(found.ok()?)
    });
    let replicas = partition.replicas.iter().copied();
    match reported {
        Some(it) if !it.eligible.is_empty() || !it.last_known.is_empty() => {
            replicas.filter(|id| it.eligible.contains(id) || it.last_known.contains(id)).collect()
        }
        _ => replicas.filter(|id| !is_online(view, partition, *id)).collect(),
    }
}

pub(crate) fn is_online(view: &ClusterView<'_>, partition: &Partition, broker: NodeId) -> bool {
    view.broker(broker).is_ok() && !partition.offline.contains(&broker)
}

/// One broker is enough to prove a problem. Zero problems must be confirmed by every queried broker.
fn worst_response(view: &ClusterView<'_>, count: impl Fn(&Node, &Topics) -> SignalResult<u64>) -> SignalResult<u64> {
    let (responses, failure) = reported_topics(view);
    let counts: Result<Vec<_>, _> = responses.into_iter().map(|(node, topics)| count(node, topics)).collect();
    match (counts?.into_iter().reduce(worse), failure) {
        (Some(worst), failure) if worst.value > 0 || failure.is_none() => Ok(worst),
        (_, failure) => Err(failure.unwrap_or_else(no_broker_queried)),
    }
}

/// The topics that each queried broker returned, and the error of one that returned none.
pub(crate) fn reported_topics<'a>(view: &ClusterView<'a>) -> (Vec<(&'a Node, &'a Topics)>, Option<Box<Unavailable>>) {
    let (mut responses, mut failure) = (Vec::new(), None);
    for node in view.brokers().filter(|node| !node.topics.was_skipped()) {
        match &node.topics.result {
            Ok(topics) => responses.push((node, topics)),
            Err(error) => {
                failure = Some(Box::new(Unavailable { error: error.clone(), evidence: Some(topics_evidence(node)) }));
            }
        }
    }
    (responses, failure)
}

fn most_topics<'a>(view: &ClusterView<'a>) -> Known<(u32, &'a Node)> {
    let (responses, failure) = reported_topics(view);
    let counts = responses.into_iter().map(|(node, topics)| (topics.topics, node));
    counts.max_by_key(|(count, _)| *count).ok_or_else(|| failure.unwrap_or_else(no_broker_queried))
}

/// A snapshot keeps only the first degraded partitions, so the omitted ones raise the upper bound.
fn tally(node: &Node, topics: &Topics, partitions: &[&Partition]) -> Measurement<u64> {
    let known =
        Measurement::count(partitions, topics_evidence(node)).with_topics(partitions.iter().map(|it| it.topic.clone()));
    let omitted = u64::from(topics.degraded_omitted);
    let error = || Error::new(ErrorKind::TooLarge, "only the first degraded partitions were recorded");
    Measurement { upper: (omitted > 0).then(|| (known.value + omitted, error())), ..known }
}

fn worse(one: Measurement<u64>, other: Measurement<u64>) -> Measurement<u64> {
    if (one.value, one.upper_bound()) >= (other.value, other.upper_bound()) { one } else { other }
}

fn topics_evidence(node: &Node) -> Evidence {
    response_evidence(node, &node.topics, "Metadata", "Topics")
}

fn no_broker_queried() -> Box<Unavailable> {
    let error = Error::new(ErrorKind::NotAsked, "no broker responded");
    Box::new(Unavailable { error, evidence: None })
}

/// Brokers that have replicas, with their topics. `None` if unknown, as in older recordings.
pub(crate) fn assigned<'a>(view: &ClusterView<'a>) -> Option<BTreeMap<NodeId, Vec<&'a Arc<str>>>> {
    let topic_lists: Vec<&Topics> = view.brokers().flat_map(|node| &node.topics.result).collect();
    let lists = topic_lists.iter().map(|topics| topics.assigned.as_ref()).collect::<Option<Vec<_>>>()?;
    let mut assigned: BTreeMap<NodeId, BTreeSet<&Arc<str>>> = BTreeMap::new();
    for (id, topics) in lists.into_iter().flatten() {
        assigned.entry(*id).or_default().extend(topics);
    }
    let collect_topics = || assigned.into_iter().map(|(id, topics)| (id, topics.into_iter().collect())).collect();
    (!topic_lists.is_empty()).then(collect_topics)
}

/// Only the registrations list a broker that is down. A broker that uses ZooKeeper without the migration flag has none.
pub const EVERY_BROKER_FOUND: Signal<bool> = signal("every registered broker", |view, subject| {
    if view.declared.brokers.is_some() {
        return measured(true, None);
    }
    // Without controllers, the view knows a broker that is down by its replicas.
    let has_controllers = view.any_responds(NodeKind::Controller);
    if view.phase() == Phase::OnZookeeper && !has_controllers && assigned(view).is_some() {
        return ALL_TOPICS_SHOWN.read(view, Subject::Cluster);
    }
    let failure = match view.log() {
        Ok(log) => {
            let is_found = log.records.brokers.iter().all(|broker| view.known_brokers.contains(&broker.id));
            return measured(is_found, log.evidence("RegisterBrokerRecord"));
        }
        Err(failure) => failure,
    };
    match FENCED_BROKERS.read(view, subject) {
        Ok(fenced) if fenced.value == 0 => {
            rule_out_unlisted_brokers(view)?;
            measured(true, fenced.evidence)
        }
        _ => Err(failure),
    }
});
