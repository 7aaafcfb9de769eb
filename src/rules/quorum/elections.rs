//! Whether the controllers keep a leader. An active controller resigns after every unexpected exception.
//!
//! Every election increases the epoch of the quorum, so two probes reveal the elections between them:
//!
//! - [`LEADER_UNCHANGED`] is false after any election. A single probe is enough if the metadata log shows that the
//!   leader has led for `STABLE_MS`.
//! - [`REPEATED_ELECTIONS`] is true after more elections than one restart explains. It also uses the epochs that the
//!   other controllers report, because a probe can fall between two leaders.

use crate::facts::leader::{Leader, is_same};
use crate::facts::log::LeaderLog;
use crate::facts::view::earlier;
use crate::rules::prelude::*;

/// A leader that was elected longer ago counts as stable.
const STABLE_MS: i64 = 10_000;

/// A restart of the active controller causes one election, which is no reason for alarm.
const ELECTIONS_MAX: i32 = 1;

/// Candidates that can't win also increase the epoch. So the increase only counts if at least one probe has found a
/// leader, and the same number of controllers has responded to both.
pub const REPEATED_ELECTIONS: Signal<bool> = signal("repeated elections between the two probes", |view, _| {
    let Some(earlier) = view.earlier.as_deref() else {
        return epochs_not_compared();
    };
    let (Some(first), Some(last)) = (highest_epoch(earlier), highest_epoch(view)) else {
        return epochs_not_compared();
    };
    let Some(leader) = named_leader(view).or_else(|| named_leader(earlier)) else {
        return measured(false, None);
    };
    if view.responding(NodeKind::Controller).count() != earlier.responding(NodeKind::Controller).count() {
        return measured(false, None);
    }

    let elections = last.saturating_sub(first);
    let example = format!("epoch {first} to {last}, last with controller {leader}");
    Ok(Measurement::new(elections > ELECTIONS_MAX, None).with_examples([example]))
});

fn epochs_not_compared() -> Known<Measurement<bool>> {
    unknown(
        ErrorKind::NotAsked,
        "no controller has reported its epoch in two probes",
        None,
    )
}

/// The highest epoch that any controller reports. Only a leader describes the quorum, so the epochs of the other
/// controllers come from the cluster check.
fn highest_epoch(view: &ClusterView<'_>) -> Option<i32> {
    let leader_epochs = view
        .responding(NodeKind::Controller)
        .filter_map(|node| Some(node.quorum_info()?.epoch));
    let other_epochs = view
        .responding(NodeKind::Controller)
        .filter_map(|node| node.cluster_check.result.as_ref().ok()?.epoch);
    leader_epochs.chain(other_epochs).max()
}

/// The first leader that a controller names, even if that leader is down or has resigned.
fn named_leader(view: &ClusterView<'_>) -> Option<NodeId> {
    view.responding(NodeKind::Controller)
        .find_map(|node| match node.quorum_info() {
            Some(quorum) => Some(quorum.leader),
            None => leader_in_cluster_check(node),
        })
}

fn leader_in_cluster_check(node: &Node) -> Option<NodeId> {
    node.cluster_check.result.as_ref().ok()?.leader
}

/// Whether the quorum has no leader because the active controller has resigned.
pub(crate) fn has_resigned(view: &ClusterView<'_>) -> bool {
    let controllers = &view.index.controllers;
    view.live_leader().is_err() && controllers.iter().any(|(id, node)| is_resigned_leader(*id, node))
}

/// Until the next election, a controller that has resigned still names itself as the leader, but no longer describes
/// the quorum.
fn is_resigned_leader(id: NodeId, node: &Node) -> bool {
    leader_in_cluster_check(node) == Some(id) && node.quorum_info().is_none()
}

/// The metadata log of the leader. If there are two probes, both must have found this leader in the same epoch.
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
    if view.earlier.is_none() && has_led_for_long(view) {
        return measured(true, current.evidence("LeaderEpoch"));
    }
    let previous = earlier(view)?.live_leader()?;
    let is_unchanged = is_same(previous, current);
    let measurement = Measurement::new(is_unchanged, current.evidence("LeaderEpoch"));
    if is_unchanged {
        return Ok(measurement);
    }
    Ok(measurement.with_examples([describe_leader(previous), describe_leader(current)]))
});

/// Whether the records of the current epoch span at least [`STABLE_MS`].
fn has_led_for_long(view: &ClusterView<'_>) -> bool {
    let Ok(log) = view.log() else { return false };
    let Some(epoch_began) = log.records.epoch_began else {
        return false;
    };
    log.records.last_append.saturating_sub(epoch_began) >= STABLE_MS
}

fn describe_leader(leader: &Leader<'_>) -> String {
    format!("controller {} in epoch {}", leader.id(), leader.quorum_info.epoch)
}
