//! All replicas are in sync, and every partition accepts writes with `acks=all`.

use crate::facts::values::MinIsrs;
use crate::probe::snapshot::{Partition, Topics};
use crate::rules::brokers::control::BROKERS_NOT_COMMANDED;
use crate::rules::brokers::protocol::has_misunderstood_protocol;
use crate::rules::manual_steps::TOPICS;
use crate::rules::prelude::*;
use crate::rules::replicas::followers::{has_commanded_leader, is_catching_up};
use crate::rules::replicas::stuck_leader::{RESTART_STUCK_LEADER, read_about_stuck_leader, stuck_leaders};
use crate::rules::topics::reported::{brokers_without_replicas, is_any_running_out_of_sync, tally, worst_response};
use crate::rules::topics::visibility::{ALL_TOPICS_SHOWN, missing_topics};

pub(crate) const NO_UNDER_REPLICATED: Check = check(Definition {
    id: "no-under-replicated",
    scope: Cluster,
    span: Span::Always,
    assertion: UNDER_REPLICATED.at_most(0),
    failure: Failure::UnlessOutage(Severity::Error),
    predicate: "has all replicas in sync",
    passed: "all replicas are in sync",
    failed: "under-replicated partitions[: {value}]{examples}",
    unknown: "can't tell whether all replicas are in sync",
    because: "Every restart takes another replica offline, so these partitions can lose their last one.",
    source: "Metadata: ReplicaNodes, IsrNodes",
    manual_steps: &[TOPICS],
    remedy: WAIT_FOR_REPLICAS,
})
.start_excuses(Excuse::Failure)
.symptom_of(BROKERS_NOT_COMMANDED)
.unless(|view| has_misunderstood_protocol(view).is_proven(), CORRECT_PROTOCOL)
.never("Don't restart another broker before all replicas are in sync.");

pub const UNDER_REPLICATED: Signal<u64> = signal("number of under-replicated partitions", |view, _| {
    worst_response(view, |node, topics| Ok(under_replicated(node, topics)))
});

/// The examples name the brokers whose replicas are out of sync.
fn under_replicated(node: &Node, topics: &Topics) -> Measurement<u64> {
    let partitions: Vec<&Partition> = topics
        .degraded
        .iter()
        .filter(|partition| is_under_replicated(partition))
        .collect();
    let example = |partition: &&Partition| {
        if partition.leader < 0 {
            return format!("{partition} without a leader");
        }
        let missing = partition.replicas.iter().filter(|id| !partition.isr.contains(id));
        let missing: Vec<Subject> = missing.map(|id| Subject::Broker(*id)).collect();
        format!("{partition} without {}", list(&missing))
    };
    tally(node, &partitions).with_examples(partitions.iter().map(example))
}

fn is_under_replicated(partition: &Partition) -> bool {
    partition.isr.len() < partition.replicas.len()
}

pub(crate) const WAIT_FOR_REPLICAS: Remedy = Remedy::new("wait-for-replicas", "Wait until all replicas are in sync.")
    .cautions(|view, _| {
        let advice = "If the number of affected partitions doesn't fall, check for slow brokers, \
            and whether the brokers reach each other.";
        let general = Caution::repair("check-connections", advice);
        [general]
            .into_iter()
            .chain(ask_on_lagging_host(view))
            .chain(read_about_stuck_leader(view))
            .collect()
    })
    .unless(&[Alternative {
        only_where: |view| !stuck_leaders(view).is_empty(),
        remedy: RESTART_STUCK_LEADER,
    }]);

/// If all missing replicas are on one running broker, its file and its log are likely to show the cause.
fn ask_on_lagging_host(view: &ClusterView<'_>) -> Option<Caution> {
    let mut lagging = brokers_without_replicas(view);
    let id = lagging.next()?;
    let is_tried = view.proposal.file_of == Some(Subject::Broker(id));
    if is_tried || view.broker(id).is_err() || lagging.any(|other| other != id) {
        return None;
    }
    let template = "Only {nodes} is behind, so {question} on its host can show the cause.";
    let caution = Caution::repair("check-file", template).refers_to(Question::status_of_file());
    Some(caution.about(vec![Subject::Broker(id)]))
}

/// Replaces the advice to wait, because replicas never catch up if the brokers don't understand each other.
const CORRECT_PROTOCOL: Remedy = Remedy::new(
    "correct-protocol",
    "Correct inter.broker.protocol.version, because some brokers don't understand the others, so \
     that their replicas never catch up. {question} shows the change.",
)
.refers_to(|_| Question::status());

pub(crate) const NO_UNDER_MIN_ISR: Check = check(Definition {
    id: "no-under-min-isr",
    scope: Cluster,
    span: Span::Always,
    assertion: UNDER_MIN_ISR.at_most(0),
    failure: Failure::UnlessOutage(Severity::Error),
    predicate: "has enough in-sync replicas of every partition",
    passed: "every partition has enough in-sync replicas",
    failed: "partitions below min.insync.replicas[: {value}]{examples}",
    unknown: "can't tell whether every partition has enough in-sync replicas",
    because: "Producers with acks=all can't write to a partition below min.insync.replicas.",
    source: "Partition.scala: isUnderMinIsr; DescribeConfigs: min.insync.replicas",
    manual_steps: &[TOPICS],
    remedy: WAIT_FOR_REPLICAS,
})
.start_excuses(Excuse::Failure)
.symptom_of(BROKERS_NOT_COMMANDED)
.never("Don't lower min.insync.replicas to continue with the migration.");

pub const UNDER_MIN_ISR: Signal<u64> = signal("number of partitions under min.insync.replicas", |view, _| {
    worst_response(view, |node, topics| under_min_isr(view, node, topics))
});

/// Only partitions with an out-of-sync replica can be below `min.insync.replicas`.
fn under_min_isr(view: &ClusterView<'_>, node: &Node, topics: &Topics) -> SignalResult<u64> {
    let mut under_min = Vec::new();
    let mut failure = None;
    for partition in topics
        .degraded
        .iter()
        .filter(|partition| is_under_replicated(partition))
    {
        match MinIsrs::of(view).required(partition.replica_set(), [partition.leader].into_iter()) {
            Ok(required) if partition.isr.len() < required => under_min.push(partition),
            Ok(_) => {}
            Err(unread) => failure = failure.or(Some(unread)),
        }
    }
    match failure {
        Some(failure) if under_min.is_empty() => Err(failure),
        _ => Ok(tally(node, &under_min)),
    }
}

/// The in-sync replicas of these partitions can change at any moment. Unknown if topics are hidden from this user.
pub const CATCHING_UP: Signal<u64> = signal(
    "number of partitions for which a running broker catches up",
    |view, _| {
        if missing_topics(view).is_some() {
            ALL_TOPICS_SHOWN.read(view, Subject::Cluster)?;
        }
        worst_response(view, |node, topics| {
            let mut partitions = Vec::new();
            let mut brokers = Vec::new();
            let candidates = is_any_running_out_of_sync(view).then(|| topics.degraded.iter());
            for partition in candidates.into_iter().flatten() {
                if let Some(broker) = partition
                    .replicas
                    .iter()
                    .find(|id| is_catching_up(view, partition, **id))
                    && has_commanded_leader(view, partition)
                {
                    partitions.push(partition);
                    brokers.push(broker);
                }
            }
            let examples = partitions.iter().zip(brokers);
            let examples = examples.map(|(partition, broker)| format!("{partition} on broker {broker}"));
            Ok(tally(node, &partitions).with_examples(examples))
        })
    },
);
