//! The controllers need a majority of the voters: to keep a leader, and to commit any change.

use std::collections::BTreeSet;

use crate::facts::course::Leadership;
use crate::facts::leader::Leader;
use crate::facts::leadership::{knows_no_leader, possible_leaders};
use crate::facts::standing::{is_shutting_down, is_useless};
use crate::probe::snapshot::Replica;
use crate::rules::manual_steps::REPLICATION;
use crate::rules::prelude::*;
use crate::rules::quorum::lag::VOTER_FETCHES;
use crate::rules::restarts::{harmful, stopping};
use crate::rules::settings::reported::{VOTERS, configs};

const WITHOUT_MAJORITY: &str = "the quorum would lose its majority";

pub(crate) const MAJORITY_REMAINS: Check = check(Definition {
    id: "majority-remains",
    scope: Nodes,
    span: Span::Only(Moment::Stop),
    assertion: ENOUGH_VOTERS_REMAIN.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "leave a majority of the voters",
    passed: "the other voters are a majority",
    failed: "the controller quorum would lose its majority{examples}",
    unknown: "can't tell whether the other voters are a majority",
    because: "Without a majority, no partition gets a new leader, and no broker can register.",
    source: "KIP-595: DescribeQuorum CurrentVoters",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new(
        "keep-majority",
        "Stop fewer than half of the voters at a time. If the quorum has two voters, add a third \
         one first (kraft-check explain controllers).",
    ),
})
.start_excuses(Excuse::Doubt)
.about_set();

/// Whether the other voters are a majority if all of them run. If not, waiting doesn't help. A single voter can't be
/// restarted in any other way, so it may stop alone.
pub const ENOUGH_VOTERS_REMAIN: Signal<bool> = signal("majority of the other voters", |view, subject| {
    let stopping = stopping(view, subject);
    let voters = view.voters.len();
    let down = view.voters.intersection(&stopping).count();
    let is_only_voter_alone = voters == 1
        && stopping
            .difference(&view.voters)
            .all(|id| is_useless(view, *id).is_proven());
    let is_enough = down == 0 || is_only_voter_alone || is_majority(voters - down, voters);
    Ok(Measurement::new(is_enough, None).with_examples([format!("{down} of {voters} voters would be down")]))
});

fn is_majority(count: usize, voters: usize) -> bool {
    count * 2 > voters
}

/// Whether the voters that work now lose their majority if this controller stops, together with the other nodes.
pub(crate) fn majority_is_lost(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    let stopping = stopping(view, Subject::Controller(id));
    match view.live_leader() {
        Ok(leader) => with_leader(view, leader, id, &stopping),
        Err(_) if matches!(view.leadership(), Leadership::Vacant(_)) => without_leader(view, id, &stopping),
        Err(_) if is_replaceable_leader(view, id, &stopping) => measured(false, None),
        // A controller that responds and knows no leader belongs to no majority.
        Err(_) if knows_no_leader(view, id).is_proven() => measured(false, None),
        Err(_) if has_failed(view, id) && has_no_majority_to_lose(view, id) => measured(false, None),
        Err(failure) => Err(failure),
    }
}

/// The stop does harm if the majority is lost even when every voter in an unknown state is running. The result is
/// unknown if the majority depends on these voters.
fn with_leader(
    view: &ClusterView<'_>,
    leader: &Leader<'_>,
    id: NodeId,
    stopping: &BTreeSet<NodeId>,
) -> SignalResult<bool> {
    let voters = &leader.quorum_info.voters;
    let mut running = BTreeSet::new();
    let mut maybe_running = BTreeSet::new();
    let mut failure = None;
    for voter in voters {
        match keeps_running(view, leader, voter, id) {
            Ok(runs) => running.extend(runs.value.then_some(voter.id)),
            Err(unknown) => {
                maybe_running.insert(voter.id);
                failure.get_or_insert(unknown);
            }
        }
    }
    if voters.len() == 1 {
        // The only voter can't be restarted in any other way.
        measured(false, None)
    } else if is_needed(leader, &(&running | &maybe_running), id, stopping) {
        harmful(WITHOUT_MAJORITY)
    } else if let Some(failure) = failure
        && is_needed(leader, &running, id, stopping)
    {
        Err(failure)
    } else {
        measured(false, None)
    }
}

/// Whether this voter is running, and isn't about to stop. `asked` is the controller that the question is about.
fn keeps_running(view: &ClusterView<'_>, leader: &Leader<'_>, voter: &Replica, asked: NodeId) -> SignalResult<bool> {
    if !leader.fetched_recently(voter) || is_shutting_down(view, voter.id).is_proven() {
        return measured(false, None);
    }
    if voter.id == asked || voter.id == leader.id() {
        return measured(true, None);
    }
    // For some seconds, a controller that has stopped still seems to fetch.
    let has_vanished =
        view.controller(voter.id).is_err() && view.earlier.as_ref().is_some_and(|it| it.controller(voter.id).is_ok());
    let is_down = has_vanished || view.life(Subject::Controller(voter.id)).seems_offline();
    if is_down {
        measured(false, None)
    } else {
        VOTER_FETCHES.read(view, Subject::Controller(voter.id))
    }
}

/// Whether the stop leaves too few voters to keep the leader, or too few that have caught up to commit a change. A
/// controller that has failed counts towards neither majority, so its restart can only help.
fn is_needed(leader: &Leader<'_>, running: &BTreeSet<NodeId>, id: NodeId, stopping: &BTreeSet<NodeId>) -> bool {
    let voters = leader.quorum_info.voters.len();
    let caught_up: BTreeSet<NodeId> = running.iter().copied().filter(|id| leader.is_caught_up(*id)).collect();
    let still_running = (running - stopping).len();
    let still_caught_up = (&caught_up - stopping).len();
    let loses_leader = running.contains(&id) && !is_majority(still_running, voters);
    let stops_commits = caught_up.contains(&id) && !is_majority(still_caught_up, voters);
    loses_leader || stops_commits
}

/// Without a leader, the restart can be what the other controllers need to elect one. But they need a majority for
/// that, and must confirm that there is no leader.
fn without_leader(view: &ClusterView<'_>, id: NodeId, stopping: &BTreeSet<NodeId>) -> SignalResult<bool> {
    let all = &view.known_controllers;
    let running: BTreeSet<NodeId> = all.iter().copied().filter(|id| view.controller(*id).is_ok()).collect();
    let loses_majority = is_majority(running.len(), all.len()) && !is_majority((&running - stopping).len(), all.len());
    if all.len() > 1 && running.contains(&id) && loses_majority {
        return harmful(WITHOUT_MAJORITY);
    }
    // A controller that hangs is restarted to cure it.
    let possible_leader = possible_leaders(view).find(|other| *other != id || running.contains(&id));
    match possible_leader {
        Some(other) if view.leadership().has_leader().may_be() => {
            unknown(ErrorKind::Unreachable, format!("controller {other} might lead"), None)
        }
        _ => measured(false, None),
    }
}

/// The restart of a leader that hangs is the cure, if the other controllers can elect a new one.
fn is_replaceable_leader(view: &ClusterView<'_>, id: NodeId, stopping: &BTreeSet<NodeId>) -> bool {
    let others = view
        .known_controllers
        .difference(stopping)
        .filter(|other| view.controller(**other).is_ok());
    matches!(view.leadership(), Leadership::Leader(leader, _) if leader == id)
        && view.life(Subject::Controller(id)) == Life::Hangs
        && (is_majority(others.count(), view.known_controllers.len()) || is_only_voter_of_brokers(view, id))
}

fn is_only_voter_of_brokers(view: &ClusterView<'_>, id: NodeId) -> bool {
    let configs = view
        .known_brokers
        .iter()
        .flat_map(|broker| configs(view, Subject::Broker(*broker)));
    let lists: Vec<&str> = configs
        .filter_map(|(it, _)| it.value(VOTERS))
        .filter(|list| !list.is_empty())
        .collect();
    let mut voters = lists.iter().flat_map(|list| list.split(','));
    view.known_controllers.len() == 1 && !lists.is_empty() && voters.all(|voter| is_entry_of(id, voter))
}

/// Whether this entry of `controller.quorum.voters` has the id.
pub(crate) fn is_entry_of(id: NodeId, voter: &str) -> bool {
    voter
        .split_once('@')
        .is_some_and(|(listed, _)| listed.trim() == id.to_string())
}

fn has_failed(view: &ClusterView<'_>, controller: NodeId) -> bool {
    view.life(Subject::Controller(controller)).seems_failed()
}

/// Whether the quorum is known to have no majority. Behind a firewall, a quorum that works can look as if it had
/// failed, so another node must be the witness.
pub(crate) fn has_no_majority_to_lose(view: &ClusterView<'_>, id: NodeId) -> bool {
    match view.leadership() {
        Leadership::NoMajority(witness) => witness.is_some() || is_only_voter_of_brokers(view, id),
        Leadership::Leader(..) | Leadership::Vacant(_) | Leadership::Unknown => false,
    }
}
