//! Whether a partition needs the replica on a broker that stops: as its last in-sync replica, or for
//! `min.insync.replicas`.
//!
//! A partition that has all its replicas in sync needs none of them in this sense. If a restart interrupts it, so does
//! every later one, and `interruptions.rs` names it. The replica on a broker that a person has given up is out of sync,
//! although the controller lists it until the session of that broker ends.

use std::collections::BTreeSet;

use crate::facts::standing::unsettled_brokers;
use crate::facts::statements::{is_any_silent_broker_given_up, is_given_up, may_each_restart_stop_writes};
use crate::facts::values::MinIsrs;
use crate::probe::snapshot::{Partition, ReplicaSet, Topics};
use crate::rules::prelude::*;
use crate::rules::replicas::placement::on_removed_brokers;
use crate::rules::restarts::interruptions::WITHOUT_PLACEMENT;
use crate::rules::restarts::{cut_off_leader, do_both_hang, harmful, stuck_leader};
use crate::rules::topics::reported::{degraded_partitions, reported_topics};
use crate::rules::topics::visibility::ALL_TOPICS_SHOWN;

/// True with the partition or the topic as an example.
pub(super) fn replicas_are_needed(view: &ClusterView<'_>, broker: NodeId) -> SignalResult<bool> {
    // A broker that has lost the controllers returns old metadata, so every response counts.
    let (responses, failure) = reported_topics(view);
    let of_degraded = degraded_partitions(view).map(|partition| partition_needs(view, partition, broker));
    let of_others = responses
        .into_iter()
        .map(|(_, topics)| partitions_of_given_up_brokers_need(view, topics, broker));
    any(of_degraded
        .chain(of_others)
        .chain(failure.map(Err))
        .chain([not(ALL_TOPICS_SHOWN.read(view, Subject::Cluster))]))
}

/// Topics that keep this broker from stopping for good, because a missing replica is on a broker that no longer exists.
pub const NEEDED_FOR_GOOD: Signal<u64> = signal("topics that wait for a removed broker", |view, subject| {
    let needs_broker = |partition: &Partition| {
        subject
            .id()
            .is_some_and(|id| partition_needs(view, partition, id).is_ok_and(|needs| needs.value))
    };
    // This only decides between waiting and acting. `MAY_STOP` keeps the gate closed if something is unknown.
    on_removed_brokers(view, needs_broker).or_else(|_| measured(0, None))
});

/// The topics that keep this broker from stopping for good, because a person has given up all their missing replicas.
pub(crate) const NEEDED_INSTEAD_OF_DEAD: Signal<u64> = signal("topics that wait for a dead broker", |view, subject| {
    let sets = needed_instead_of_dead(view, broker_id(subject)?);
    let topics: BTreeSet<_> = sets.iter().map(|set| set.topic.clone()).collect();
    Ok(Measurement::count(&Vec::from_iter(&topics), None).with_topics(topics))
});

/// Whether the restart of this broker would also take such a partition offline.
pub(crate) fn is_last_living_replica(view: &ClusterView<'_>, broker: NodeId) -> bool {
    let is_alone = |set: &ReplicaSet<'_>| set.in_sync.iter().all(|id| *id == broker || is_given_up(view, *id));
    needed_instead_of_dead(view, broker).iter().any(is_alone)
}

/// `MAY_STOP` keeps the gate closed if something is unknown. Without ids in the acceptance, a broker that only restarts
/// counts as given up, too.
fn needed_instead_of_dead<'a>(view: &ClusterView<'a>, broker: NodeId) -> Vec<ReplicaSet<'a>> {
    let dead = other_given_up_brokers(view, broker);
    if dead.is_empty() || is_any_silent_broker_given_up(view) {
        return Vec::new();
    }
    let waits_for_dead = |set: &ReplicaSet<'_>| {
        set.replicas.iter().any(|id| dead.contains(id))
            && set
                .replicas
                .iter()
                .all(|id| dead.contains(id) || set.in_sync.contains(id))
    };
    let sets = reported_topics(view)
        .0
        .into_iter()
        .flat_map(|(_, topics)| topics.replica_sets());
    sets.filter(|set| waits_for_dead(set) && is_needed(view, *set, broker).is_ok_and(|it| it))
        .collect()
}

fn partition_needs(view: &ClusterView<'_>, partition: &Partition, broker: NodeId) -> SignalResult<bool> {
    let is_excused =
        || cut_off_leader::is_excused(view, partition, broker) || stuck_leader::is_excused(view, partition, broker);
    if !partition.isr.contains(&broker) || is_excused() || !is_needed(view, partition.replica_set(), broker)? {
        return measured(false, None);
    }
    harmful(format!("{partition} has too few other in-sync replicas"))
}

/// The brokers report these partitions as complete, so a response only has their sets of replicas.
fn partitions_of_given_up_brokers_need(view: &ClusterView<'_>, topics: &Topics, broker: NodeId) -> SignalResult<bool> {
    let given_up = other_given_up_brokers(view, broker);
    if given_up.is_empty() {
        return measured(false, None);
    }
    let needs = |set: ReplicaSet<'_>| match set.in_sync.iter().find(|id| given_up.contains(id)) {
        Some(lost) if is_needed(view, set, broker)? => harmful(format!(
            "without broker {lost}, {} has too few other in-sync replicas",
            set.topic
        )),
        _ => measured(false, None),
    };
    let may_be_listed = |id: &NodeId| view.standing(Subject::Broker(*id)).is_member.may_be();
    let is_unread = !topics.has_all_replicas() && given_up.iter().any(may_be_listed);
    let unread = is_unread.then(|| unavailable(WITHOUT_PLACEMENT, None));
    any(topics.healthy_replica_sets().map(needs).chain(unread))
}

pub(super) fn other_given_up_brokers(view: &ClusterView<'_>, broker: NodeId) -> Vec<NodeId> {
    let unsettled = unsettled_brokers(view).iter().copied();
    unsettled.filter(|id| *id != broker && is_given_up(view, *id)).collect()
}

/// A restart keeps the disk, so a partition without a leader has nothing to lose.
fn is_needed(view: &ClusterView<'_>, set: ReplicaSet<'_>, broker: NodeId) -> Known<bool> {
    if !set.in_sync.contains(&broker) || is_confirmed_dead(view, broker) {
        return Ok(false);
    }
    let others = set.in_sync.iter().copied().filter(|id| *id != broker);
    let (lost, remaining): (Vec<_>, Vec<_>) = others.partition(|id| is_given_up(view, *id));
    if remaining.is_empty() {
        return Ok(true);
    }
    if may_refuse_writes(view, set) {
        return Ok(false);
    }
    // Two brokers that hang would wait for each other forever. So writes may fail then, which the answer names.
    let hanging = lost.iter().filter(|id| do_both_hang(view, broker, **id)).count();
    let required = MinIsrs::of(view).required(set, remaining.iter().copied())?;
    Ok(required == remaining.len() + hanging + 1)
}

/// Whether this host sees the broker fail, and a person confirms that. Its restart then takes no replica away.
fn is_confirmed_dead(view: &ClusterView<'_>, broker: NodeId) -> bool {
    is_given_up(view, broker) && view.observed_life(Subject::Broker(broker)).seems_failed()
}

/// Waiting can't bring back the replica of a dead broker, but the gate still waits for every other one.
fn may_refuse_writes(view: &ClusterView<'_>, set: ReplicaSet<'_>) -> bool {
    let mut missing = set.replicas.iter().filter(|id| !set.in_sync.contains(id));
    may_each_restart_stop_writes(view) && missing.all(|id| is_given_up(view, *id))
}
