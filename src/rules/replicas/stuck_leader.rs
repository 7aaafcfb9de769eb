//! A leader that adds no follower to the in-sync replicas until it restarts.
//!
//! When the controllers take over, a broker in migration mode drops its connection to the old controller
//! (`NodeToControllerChannelManager.scala`: `maybeResetNetworkClient`). If an `AlterPartition` request is pending, the
//! broker never sends another one (observed on 3.9.2).
//!
//! A working leader adds a follower as soon as it fetches at the end of the log. So the proof is one partition whose
//! follower stays outside, although two probes that are `PROOF_TIME` apart show both of these:
//!
//! - It has all records of the leader. A slow or throttled follower doesn't.
//! - It has got new records in between. A follower that can't connect doesn't.
//!
//! Without new records, a stuck leader looks like a disconnected follower. The advice then only refers to the guide.
//!
//! A partition below `min.insync.replicas` refuses those records. That is the state of the second of two stuck leaders,
//! once the first one has restarted. There, the acceptance for the restart of a stuck leader replaces the new records.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::facts::mode::BROKER_MODE;
use crate::facts::statements::may_stuck_leader_interrupt;
use crate::facts::values::MinIsrs;
use crate::facts::view::earlier;
use crate::facts::zookeeper::DUAL_WRITE_ACTIVE;
use crate::probe::snapshot::{LogEnd, Partition, Response};
use crate::rules::manual_steps::TOPICS;
use crate::rules::prelude::*;
use crate::rules::replicas::followers::{has_commanded_leader, is_catching_up};
use crate::rules::topics::reported::{degraded_partitions, is_any_running_out_of_sync, reported_topics};

/// A change of the in-sync replicas reaches all brokers within a second, unless the controllers wait for ZooKeeper.
pub(crate) const PROOF_TIME: Duration = Duration::from_secs(10);

pub(crate) const LEADER_ADDS_FOLLOWERS: Check = check(Definition {
    id: "leader-adds-followers",
    scope: Cluster,
    span: Span::Always,
    assertion: STUCK_LEADERS.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has no leader that is known to be stuck",
    passed: "no leader is known to be stuck",
    failed: "a leader is stuck, and adds no follower to the in-sync replicas{examples}",
    unknown: "can't tell whether a leader is stuck",
    because: "A broker that loses the response to a change of the in-sync replicas, as when the controllers take over, \
        sends no further change until it restarts.",
    source: "ListOffsets of the follower and the leader; AlterPartitionManager.scala; observed on 3.9.2",
    manual_steps: &[TOPICS],
    remedy: RESTART_STUCK_LEADER,
})
.when(&FOLLOWER_LAGS);

static FOLLOWER_LAGS: Condition = applies(
    "while a running follower of a broker in migration mode is out of sync",
    |view, _| measured(!suspects(view).is_empty(), None),
);

const STUCK_LEADERS: Signal<u64> = signal("number of stuck leaders", |view, _| {
    let proofs = proofs(view);
    let examples = proofs.iter().map(|Lagging { partition, follower }| {
        let leader = partition.leader;
        format!("broker {leader} leads {partition}, and broker {follower} has all its records")
    });
    Ok(Measurement::new(proofs.len() as u64, None).with_examples(examples))
});

pub(super) const RESTART_STUCK_LEADER: Remedy = Remedy::new(
    "restart-stuck-leader",
    "Restart {nodes}{in_turn}, because waiting doesn't free a stuck leader. Keep the configuration. During the \
     restart, partitions without enough other in-sync replicas are offline or refuse writes.",
)
.on(Targets::Brokers(stuck_leaders))
.stops(Pace::InTurn);

/// A running follower that isn't in sync.
#[derive(Clone, Copy)]
struct Lagging<'a> {
    partition: &'a Partition,
    follower: NodeId,
}

pub(crate) fn stuck_leaders(view: &ClusterView<'_>) -> Vec<NodeId> {
    proofs(view).iter().map(|it| it.partition.leader).collect()
}

/// Whether only the time between the probes is too short for a proof.
pub(crate) fn needs_later_probe(view: &ClusterView<'_>) -> bool {
    !are_probes_far_apart(view) && !followers_that_keep_up(view).is_empty()
}

/// One partition for each stuck leader.
fn proofs<'a>(view: &ClusterView<'a>) -> Vec<Lagging<'a>> {
    if !are_probes_far_apart(view) {
        return Vec::new();
    }
    let mut proofs = followers_that_keep_up(view);
    proofs.sort_by_key(|it| it.partition.leader);
    proofs.dedup_by_key(|it| it.partition.leader);
    proofs
}

fn are_probes_far_apart(view: &ClusterView<'_>) -> bool {
    earlier(view).is_ok_and(|earlier| view.probe.began.since(earlier.probe.ended) >= PROOF_TIME)
}

fn followers_that_keep_up<'a>(view: &ClusterView<'a>) -> Vec<Lagging<'a>> {
    let mut lagging = suspects(view);
    // The brokers learn of a change only after ZooKeeper has it.
    if lagging.is_empty() || DUAL_WRITE_ACTIVE.truth(view, Subject::Quorum).is_ruled_out() {
        return Vec::new();
    }
    lagging.retain(|it| keeps_up(view, *it));
    lagging
}

fn keeps_up(view: &ClusterView<'_>, lagging: Lagging<'_>) -> bool {
    let Ok(earlier) = earlier(view) else { return false };
    let Some((before, now)) = common_end(earlier, lagging).zip(common_end(view, lagging)) else {
        return false;
    };
    let is_connected = now > before || may_stuck_leader_interrupt(view) && refuses_writes(view, lagging.partition);
    is_connected && may_join(earlier, lagging) && may_join(view, lagging) && is_missing_everywhere(view, lagging)
}

fn refuses_writes(view: &ClusterView<'_>, partition: &Partition) -> bool {
    let required = MinIsrs::of(view).required(partition.replica_set(), [partition.leader].into_iter());
    required.is_ok_and(|required| partition.isr.len() < required)
}

/// The controllers add no follower that is fenced or shutting down (`ReplicationControlManager.java`:
/// `ineligibleReplicasForIsr`), and none for a leader in that state.
fn may_join(view: &ClusterView<'_>, Lagging { partition, follower }: Lagging<'_>) -> bool {
    let is_active = |id| view.standing(Subject::Broker(id)).is_in_transit.is_ruled_out();
    is_active(follower) && is_active(partition.leader)
}

/// The end of the log, if the follower has the same as the leader.
fn common_end(view: &ClusterView<'_>, Lagging { partition, follower }: Lagging<'_>) -> Option<i64> {
    let offset = |response: &Response<Vec<LogEnd>>| {
        let mut ends = response.result.iter().flatten();
        let end = ends.find(|it| it.index == partition.index && it.topic == partition.topic)?;
        Some(end.offset)
    };
    let of_follower = offset(&view.broker(follower).ok()?.0.ends_as_follower)?;
    let of_leader = offset(&view.broker(partition.leader).ok()?.0.ends_as_leader)?;
    (of_follower == of_leader).then_some(of_leader)
}

/// One broker can have old metadata.
fn is_missing_everywhere(view: &ClusterView<'_>, Lagging { partition, follower }: Lagging<'_>) -> bool {
    let agrees =
        |it: &Partition| it.index == partition.index && it.topic == partition.topic && !it.isr.contains(&follower);
    let (responses, _) = reported_topics(view);
    responses.iter().all(|(_, topics)| topics.degraded.iter().any(agrees))
}

fn suspects<'a>(view: &ClusterView<'a>) -> Vec<Lagging<'a>> {
    let mut lagging = Vec::new();
    if !is_any_running_out_of_sync(view) {
        return lagging;
    }
    let mut leaders = BTreeMap::new();
    let can_be_stuck = |it: &&Partition| *leaders.entry(it.leader).or_insert_with(|| can_be_stuck(view, it));
    for partition in degraded_partitions(view).filter(can_be_stuck) {
        // The brokers that respond are few, while a response can list any number of replicas.
        let running = partition.replicas.iter().filter(|id| view.broker(**id).is_ok());
        let followers = running.filter(|id| is_catching_up(view, partition, **id));
        lagging.extend(followers.map(|&follower| Lagging { partition, follower }));
    }
    lagging
}

fn can_be_stuck(view: &ClusterView<'_>, partition: &Partition) -> bool {
    let mode = BROKER_MODE.is(BrokerMode::Migration);
    has_commanded_leader(view, partition) && mode.truth(view, Subject::Broker(partition.leader)).is_proven()
}

/// A needless restart of the leader can take partitions offline. So without a proof, the guide confirms the cause first.
pub(super) fn read_about_stuck_leader(view: &ClusterView<'_>) -> Option<Caution> {
    let leaders: BTreeSet<NodeId> = suspects(view).iter().map(|it| it.partition.leader).collect();
    if leaders.is_empty() {
        return None;
    }
    let template = "If you find no cause, check {nodes} for a stuck leader (kraft-check explain stuck-leader).";
    let caution = Caution::repair("read-stuck-leader", template).when(When::NoCauseFound);
    Some(caution.about(leaders.into_iter().map(Subject::Broker).collect()))
}
