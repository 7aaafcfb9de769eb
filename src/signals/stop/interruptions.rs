//! What clients notice while a set of nodes is down.

use std::borrow::Cow;
use std::cell::LazyCell;
use std::collections::BTreeSet;

use crate::facts::standing::is_useless;
use crate::facts::subject::Subject;
use crate::facts::values::MinIsrs;
use crate::facts::view::ClusterView;
use crate::facts::{Measurement, Signal, measured, response_evidence, signal, unavailable};
use crate::probe::snapshot::{Error, ErrorKind, MinIsr, NodeId, ReplicaSet, Topics, Waiver};
use crate::signals::stop::stopping;
use crate::signals::topics::{ALL_TOPICS_SHOWN, reported_topics};

pub(crate) const WITHOUT_PLACEMENT: Error =
    Error { kind: ErrorKind::NotShown, message: Cow::Borrowed("the snapshot doesn't have the replicas of all topics") };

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
    pub(crate) fn of(view: &ClusterView<'a>, node: Subject) -> Self {
        let stopping = &stopping(view, node);
        if !stopping.iter().any(|id| view.knows_broker(*id)) {
            return Self::default();
        }
        let (mut responses, failure) = reported_topics(view);
        responses.dedup_by_key(|(_, topics)| *topics);
        let mut interruptions = Self { unread: failure.map(|failure| failure.error), ..Self::default() };
        let min_isrs = MinIsrs::of(view);
        if let Err(hidden) = ALL_TOPICS_SHOWN.read(view, Subject::Cluster) {
            interruptions.unread.get_or_insert(hidden.error);
        }
        for (_, topics) in responses {
            interruptions.unread = interruptions.unread.or_else(|| incomplete(topics, min_isrs));
            for set in topics.replica_sets() {
                let setting = LazyCell::new(|| min_isrs.of_topic(set.topic));
                for id in set.in_sync.iter().filter(|id| stopping.contains(id)) {
                    let is_down =
                        |other: &NodeId| other == id || !view.proposal.stop.is_in_turn() && stopping.contains(other);
                    interruptions.add(set, is_down, *setting, min_isrs);
                }
            }
        }
        interruptions.read_only = &interruptions.read_only - &interruptions.offline;
        interruptions
    }

    fn add(
        &mut self,
        set: ReplicaSet<'a>,
        is_down: impl Fn(&NodeId) -> bool,
        setting: Option<&MinIsr>,
        min_isrs: &MinIsrs<'_>,
    ) {
        let remaining = || set.in_sync.iter().copied().filter(|id| !is_down(id));
        if remaining().next().is_none() {
            self.offline.insert(set.topic);
            return;
        }
        match min_isrs.required_by(setting, set, remaining()) {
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
        Some(WITHOUT_PLACEMENT)
    } else {
        None
    }
}

/// A lower bound if something wasn't read.
pub const INTERRUPTED_TOPICS: Signal<u64> = signal("topics that need these nodes", |view, subject| {
    let interruptions = Interruptions::of(view, subject);
    let evidence =
        view.topics().ok().map(|(node, _)| response_evidence(node, &node.topics, "Metadata", "ReplicaNodes"));
    let known = Measurement::count(&interruptions.topics(), evidence)
        .with_topics(interruptions.topics().iter().map(ToString::to_string));
    Ok(Measurement { upper: interruptions.unread.map(|error| (u64::MAX, error)), ..known })
});

/// Topics with a partition that has several replicas on the nodes. Racks don't matter, because Kafka doesn't enforce them.
pub const SHARED_TOPICS: Signal<u64> = signal("topics with several replicas on these nodes", |view, subject| {
    let stopping = stopping(view, subject);
    let brokers: Vec<_> = stopping.iter().filter(|id| view.knows_broker(**id)).collect();
    // Brokers that are all down can start together.
    if brokers.len() < 2 || brokers.iter().all(|id| is_useless(view, **id).is_proven()) {
        return measured(0, None);
    }
    let (node, topics) = view.topics()?;
    let sets = reported_topics(view).0.into_iter().flat_map(|(_, topics)| topics.replica_sets());
    let shared = sets.filter(|set| set.replicas.iter().filter(|id| stopping.contains(id)).count() > 1);
    let shared: BTreeSet<&str> = shared.map(|set| &**set.topic).collect();
    let known =
        Measurement::count(&Vec::from_iter(&shared), response_evidence(node, &node.topics, "Metadata", "ReplicaNodes"))
            .with_topics(shared);
    Ok(Measurement { upper: (!topics.has_all_replicas()).then_some((u64::MAX, WITHOUT_PLACEMENT)), ..known })
});

/// Never false. Unknown if the request was lost, which a missing permission or a firewall doesn't explain.
pub const MIN_ISR_ARRIVED: Signal<bool> =
    signal("min.insync.replicas of the topics", |view, _| match MinIsrs::of(view).failure() {
        // A broker without a session isn't asked, and only its restart gives it one.
        Some(_) if view.declared.accepts(Waiver::BrokerHasSession) && view.probe.zookeeper.result.is_ok() => {
            measured(true, None)
        }
        Some(error) if error.kind.is_lost() => unavailable(error.clone(), None),
        _ => measured(true, None),
    });
