//! Whether the controllers keep a leader. An active controller resigns after every unexpected exception.

use crate::facts::leader::{Leader, is_same};
use crate::facts::log::LeaderLog;
use crate::facts::subject::Subject;
use crate::facts::view::{ClusterView, earlier};
use crate::facts::{Known, Measurement, Signal, measured, signal, unknown};
use crate::probe::snapshot::{ErrorKind, Node, NodeId, NodeKind};

/// A leader that was elected longer ago counts as stable.
const STABLE_MS: i64 = 10_000;

/// A restart of the active controller causes one.
const ELECTIONS_MAX: i32 = 1;

/// Candidates that can't win also increase the epoch. So both probes need the same number of controllers, and one a leader.
pub const REPEATED_ELECTIONS: Signal<bool> = signal("repeated elections between the two probes", |view, _| {
    let not_compared = || {
        unknown(
            ErrorKind::NotAsked,
            "no controller has reported its epoch in two probes",
            None,
        )
    };
    let Some(earlier) = view.earlier.as_deref() else {
        return not_compared();
    };
    let (Some(first), Some(last)) = (epoch(earlier), epoch(view)) else {
        return not_compared();
    };
    let leader = named_leader(view).or_else(|| named_leader(earlier));
    let Some(leader) = leader
        .filter(|_| view.responding(NodeKind::Controller).count() == earlier.responding(NodeKind::Controller).count())
    else {
        return measured(false, None);
    };

    let example = format!("epoch {first} to {last}, last with controller {leader}");
    Ok(Measurement::new(last.saturating_sub(first) > ELECTIONS_MAX, None).with_examples([example]))
});

fn epoch(view: &ClusterView<'_>) -> Option<i32> {
    let of_leader = view
        .responding(NodeKind::Controller)
        .filter_map(|node| Some(node.quorum_info()?.epoch));
    let of_others = view
        .responding(NodeKind::Controller)
        .filter_map(|node| node.cluster_check.result.as_ref().ok()?.epoch);
    of_leader.chain(of_others).max()
}

fn named_leader(view: &ClusterView<'_>) -> Option<NodeId> {
    view.responding(NodeKind::Controller).find_map(|node| {
        node.quorum_info()
            .map(|quorum| quorum.leader)
            .or_else(|| leader_of(node))
    })
}

fn leader_of(node: &Node) -> Option<NodeId> {
    node.cluster_check.result.as_ref().ok()?.leader
}

/// Until the next election, a controller that has resigned still names itself as the leader.
pub(crate) fn has_resigned(view: &ClusterView<'_>) -> bool {
    let names_itself = |(id, node): (&NodeId, &&Node)| leader_of(node) == Some(*id) && node.quorum_info().is_none();
    view.live_leader().is_err() && view.index.controllers.iter().any(names_itself)
}

/// The log of a leader that both probes have found.
pub(crate) fn stable_log<'a>(view: &ClusterView<'a>) -> Known<LeaderLog<'a>> {
    let log = view.log()?;
    match LEADER_UNCHANGED.read(view, Subject::Quorum) {
        Ok(is_unchanged) if is_unchanged.value => Ok(log),
        Err(_) if view.earlier.is_none() => Ok(log),
        _ => unknown(
            ErrorKind::NotConfirmed,
            "the controllers have just elected another leader",
            None,
        ),
    }
}

pub const LEADER_UNCHANGED: Signal<bool> = signal("same leader and epoch in both probes", |view, _| {
    let current = view.live_leader()?;
    let led_ms = |log: LeaderLog<'_>| Some(log.records.last_append.saturating_sub(log.records.epoch_began?));
    let leads_for_long = || {
        view.log()
            .ok()
            .and_then(led_ms)
            .is_some_and(|led_ms| led_ms >= STABLE_MS)
    };
    if view.earlier.is_none() && leads_for_long() {
        return measured(true, current.evidence("LeaderEpoch"));
    }
    let previous = earlier(view)?.live_leader()?;
    let is_unchanged = is_same(previous, current);
    let describe = |leader: &Leader<'_>| format!("controller {} in epoch {}", leader.id(), leader.quorum_info.epoch);
    let examples = (!is_unchanged).then(|| [describe(previous), describe(current)]);
    Ok(Measurement::new(is_unchanged, current.evidence("LeaderEpoch")).with_examples(examples.into_iter().flatten()))
});
