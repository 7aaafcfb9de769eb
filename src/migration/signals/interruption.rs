//! What clients notice while a set of brokers is down.

use std::collections::BTreeSet;

use crate::migration::signals::content::reported_topics;
use crate::migration::signals::min_isr::MinIsrs;
use crate::migration::signals::{ClusterView, Measurement, Signal, broker_id, evidence, measured, signal, unavailable};
use crate::probe::snapshot::{Error, ErrorKind, NodeId, ReplicaSet, Topics};

/// Each set contains names of topics.
#[derive(Debug, Default)]
pub(crate) struct Interruptions<'a> {
    /// A partition has no other in-sync replica.
    pub(crate) offline: BTreeSet<&'a str>,
    /// A partition falls below `min.insync.replicas`.
    pub(crate) read_only: BTreeSet<&'a str>,
    /// Why further topics might be interrupted.
    pub(crate) unread: Option<Error>,
}

impl<'a> Interruptions<'a> {
    pub(crate) fn of(view: &ClusterView<'a>, stopping: &BTreeSet<NodeId>) -> Self {
        let (responses, failure) = reported_topics(view);
        let mut interruptions = Self { unread: failure.map(|failure| failure.error), ..Self::default() };
        let min_isrs = MinIsrs::of(view);
        for (_, topics) in responses {
            interruptions.unread = interruptions.unread.or_else(|| incomplete(topics, min_isrs));
            for set in topics.replica_sets().filter(|set| set.in_sync.iter().any(|id| stopping.contains(id))) {
                interruptions.add(set, stopping, min_isrs);
            }
        }
        interruptions.read_only = &interruptions.read_only - &interruptions.offline;
        interruptions
    }

    fn add(&mut self, set: ReplicaSet<'a>, stopping: &BTreeSet<NodeId>, min_isrs: &MinIsrs<'_>) {
        let remaining = || set.in_sync.iter().copied().filter(|id| !stopping.contains(id));
        if remaining().next().is_none() {
            self.offline.insert(set.topic);
            return;
        }
        match min_isrs.required(set, remaining()) {
            Ok(required) if remaining().count() < required => _ = self.read_only.insert(set.topic),
            Ok(_) => {}
            Err(failure) => _ = self.unread.get_or_insert(failure.error),
        }
    }

    pub(crate) fn topics(&self) -> Vec<&'a str> {
        self.offline.iter().chain(&self.read_only).copied().collect()
    }
}

/// Why the response doesn't have the replicas of every partition that matters.
fn incomplete(topics: &Topics, min_isrs: &MinIsrs<'_>) -> Option<Error> {
    // Up to format 7, a recording lists a topic with three replicas only if its `min.insync.replicas` was read.
    let is_partial = topics.few_replicas.is_some() && min_isrs.topics() < topics.topics as usize;
    if topics.degraded_omitted > 0 {
        Some(Error::new(ErrorKind::TooLarge, "only the first degraded partitions were recorded"))
    } else if topics.placement.is_none() || is_partial {
        Some(Error::new(ErrorKind::NotShown, "the snapshot doesn't have the replicas of all topics"))
    } else {
        None
    }
}

/// A lower bound if something wasn't read.
pub const INTERRUPTED_TOPICS: Signal<u64> = signal("topics that need this broker", |view, subject| {
    let interruptions = Interruptions::of(view, &[broker_id(subject)?].into());
    let (node, _) = view.topics()?;
    let known = Measurement::count(&interruptions.topics(), evidence(node, &node.topics, "Metadata", "ReplicaNodes"));
    Ok(Measurement { upper: interruptions.unread.map(|error| (u64::MAX, error)), ..known })
});

/// Never false. Unknown if the request was lost, which a missing permission or a firewall doesn't explain.
pub const MIN_ISR_ARRIVED: Signal<bool> =
    signal("min.insync.replicas of the topics", |view, _| match MinIsrs::of(view).failure() {
        Some(error) if error.kind.is_lost() => unavailable(error.clone(), None),
        _ => measured(true, None),
    });
