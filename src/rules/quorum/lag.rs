//! Every voter follows the metadata log of the leader.

use crate::facts::controller_id;
use crate::facts::leader::{FETCH_MAX, Leader, is_same};
use crate::facts::values::Millis;
use crate::facts::view::earlier;
use crate::rules::conditions::CONTROLLERS_EXPECTED;
use crate::rules::manual_steps::REPLICATION;
use crate::rules::prelude::*;

pub(crate) const ONE_VOTER_AT_A_TIME: &str = "Don't restart another controller until this one has \
    caught up, because the quorum could lose its majority.";

/// Twice the time between two fetches of an idle follower.
pub(crate) const FETCHED_JUST_NOW: Millis = Millis(1_000);

pub(crate) const VOTER_KEEPS_FETCHING: Check = check(Definition {
    id: "voter-fetches",
    scope: Voters,
    span: Span::Always,
    assertion: VOTER_FETCHES.is(true),
    failure: Failure::UnlessOutage(Severity::Error),
    predicate: "fetch from the leader",
    passed: "{node} fetches from the leader",
    failed: "{node} no longer fetches from the leader",
    unknown: "can't tell whether {node} fetches from the leader",
    because: "This check finds a failed voter ten seconds earlier than voter-caught-up.",
    source: "KIP-836: LastFetchTimestamp, twice; RaftConfig.java: a fetch waits for half a second at most",
    manual_steps: &[REPLICATION],
    remedy: CHECK_VOTER,
})
.start_excuses(Excuse::Failure)
.when(&CONTROLLERS_EXPECTED)
.never(ONE_VOTER_AT_A_TIME);

/// A healthy follower fetches at least every 500 ms.
pub const VOTER_FETCHES: Signal<bool> = signal("fetch between the two probes", |view, subject| {
    let id = controller_id(subject)?;
    let current = view.live_leader()?;
    if view.earlier.is_none() && current.fetched_within(id, FETCHED_JUST_NOW) {
        return measured(true, current.evidence("LastFetchTimestamp"));
    }
    let previous = earlier(view)?.live_leader()?;
    if !is_same(previous, current) {
        return unknown(
            ErrorKind::NotConfirmed,
            "the quorum leader changed between the two probes",
            None,
        );
    }
    let last_fetch = |leader: &Leader<'_>| leader.quorum_info.voter(id)?.last_fetch;
    // `voter-has-disk` reports a new disk.
    let is_fetching = id == current.id() || current.has_new_disk(id) || last_fetch(current) > last_fetch(previous);
    measured(is_fetching, current.evidence("LastFetchTimestamp"))
});

pub(crate) const CHECK_VOTER: Remedy = Remedy::new(
    "check-voter",
    "Check the log of {nodes} for errors, and the connection to the leader. If you find no reason, \
     {restart} without changing its configuration.",
)
.stops(Pace::InTurn)
.when(When::NoCauseFound);

pub(crate) const VOTER_CAUGHT_UP: Check = check(Definition {
    id: "voter-caught-up",
    scope: Voters,
    span: Span::Always,
    assertion: VOTER_LAG.at_most(FETCH_MAX),
    failure: Failure::UnlessOutage(Severity::Error),
    predicate: "keep up with the leader",
    passed: "{node} keeps up with the leader",
    failed: "{node} is {value} behind the leader",
    unknown: "can't tell whether {node} keeps up with the leader",
    because: "A voter that lags behind can't replace a failed controller, so the next failure can stop the quorum.",
    source: "KIP-836: LastFetchTimestamp and LastCaughtUpTimestamp, by the leader's clock",
    manual_steps: &[REPLICATION],
    remedy: CHECK_VOTER,
})
.start_excuses(Excuse::Failure)
.never(ONE_VOTER_AT_A_TIME);

/// Time since the voter last fetched or was last caught up, whichever is longer, by the leader's clock.
pub const VOTER_LAG: Signal<Millis> = signal("lag behind the leader", |view, subject| {
    view.live_leader()?.lag(controller_id(subject)?)
});

pub(crate) fn is_caught_up(view: &ClusterView<'_>, voter: NodeId) -> Truth {
    VOTER_LAG.at_most(FETCH_MAX).truth(view, Subject::Controller(voter))
}
