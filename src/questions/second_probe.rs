//! Whether a second probe must follow the first one, and when.

use std::time::Duration;

use crate::engine::check_result::verdict;
use crate::engine::dangers;
use crate::engine::evaluator::Evaluator;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::zookeeper::DUAL_WRITE_ACTIVE;
use crate::probe::snapshot::Depth;
use crate::questions::rollback::signals::MIGRATION_ZNODE_UNCHANGED;
use crate::report::Verdict;
use crate::rules::guards::GUARDS;
use crate::rules::health::health_checks;
use crate::rules::prelude::*;
use crate::rules::quorum::elections::{REPEATED_ELECTIONS, has_resigned};
use crate::rules::replicas::stuck_leader;

/// Delay before the second probe, which confirms a guard.
const CONFIRM_GUARD_AFTER: Duration = Duration::from_secs(2);
/// In this time, the metadata log of an idle quorum grows by ten records, and each is written to ZooKeeper. A
/// controller that always resigns is elected at least twice.
const CONFIRM_ZOOKEEPER_AFTER: Duration = Duration::from_secs(5);
/// In this time, every healthy follower fetches twice.
const CHECK_HEALTH_AFTER: Duration = Duration::from_secs(1);

/// When a second probe must follow the only one. `None` if the first one decides: it shows no danger, and if it
/// contains health, a healthy cluster. With `always_twice`, health needs two probes in any case. If no node responded,
/// a second probe would only double the time until the timeout.
pub fn second_probe_delay(snapshot: &Snapshot, always_twice: bool) -> Option<Duration> {
    confirmation_delay(snapshot).or_else(|| health_delay(snapshot, always_twice))
}

fn health_delay(snapshot: &Snapshot, always_twice: bool) -> Option<Duration> {
    let mut nodes = snapshot.probes.iter().flat_map(|probe| &probe.nodes);
    let can_decide = snapshot.depth >= Depth::Health && nodes.any(Node::responds);
    if can_decide && (always_twice || !is_certainly_healthy(snapshot)) {
        Some(CHECK_HEALTH_AFTER)
    } else {
        None
    }
}

fn is_certainly_healthy(snapshot: &Snapshot) -> bool {
    let results = Evaluator::new(snapshot).evaluate(health_checks());
    verdict(&results) == Verdict::Complete && !results.iter().any(|result| result.is_unconfirmed)
}

/// When a second probe must confirm a danger that the only probe shows. `None` if there is no danger.
pub fn confirmation_delay(snapshot: &Snapshot) -> Option<Duration> {
    let [only] = snapshot.probes.as_slice() else {
        return None;
    };
    let view = ClusterView::new(snapshot, only);
    if awaits_dual_write(&view) || has_resigned(&view) {
        return Some(CONFIRM_ZOOKEEPER_AFTER);
    }
    if is_unconfirmed(MIGRATION_ZNODE_UNCHANGED, &view) {
        // A controller whose host is off has already delayed the first probe.
        return Some(
            CONFIRM_ZOOKEEPER_AFTER
                .saturating_sub(only.ended.since(only.began))
                .max(CONFIRM_GUARD_AFTER),
        );
    }
    has_danger(&view).then_some(CONFIRM_GUARD_AFTER)
}

/// The pause between attempts at the second probe, if the first one only leaves open whether changes reach ZooKeeper.
/// That they don't takes the whole delay to prove. That they do often shows a moment after an election.
pub fn early_probe_delay(snapshot: &Snapshot) -> Option<Duration> {
    let view = ClusterView::new(snapshot, snapshot.probes.first()?);
    let needs_whole_delay = || is_unconfirmed(MIGRATION_ZNODE_UNCHANGED, &view) || has_danger(&view);
    (awaits_dual_write(&view) && !needs_whole_delay()).then_some(CHECK_HEALTH_AFTER)
}

/// Whether the last probe shows that changes reach ZooKeeper, or that they needn't.
pub fn is_dual_write_settled(snapshot: &Snapshot) -> bool {
    let view = ClusterView::latest(snapshot);
    let is_active = DUAL_WRITE_ACTIVE.read(&view, Subject::Quorum);
    is_finalized(&view)
        || is_active.map_or_else(
            |it| matches!(it.error.kind, ErrorKind::NotAsked | ErrorKind::NotApplicable),
            |it| it.value,
        )
}

fn awaits_dual_write(view: &ClusterView<'_>) -> bool {
    is_unconfirmed(DUAL_WRITE_ACTIVE, view) && !is_finalized(view)
}

fn is_finalized(view: &ClusterView<'_>) -> bool {
    MIGRATION_STATE
        .satisfies(view, Subject::Quorum, |state| {
            state.value == ZkMigrationState::PostMigration
        })
        .is_proven()
}

fn is_unconfirmed(signal: Signal<bool>, view: &ClusterView<'_>) -> bool {
    signal
        .read(view, Subject::Quorum)
        .is_err_and(|it| it.error.kind == ErrorKind::NotConfirmed)
}

fn has_danger(view: &ClusterView<'_>) -> bool {
    GUARDS.iter().any(|guard| dangers::triggers_for_any(guard, view))
}

/// How long after the second probe another one must replace it, to confirm a stuck leader. `None` without a sign of one.
pub(crate) fn later_probe_delay(snapshot: &Snapshot) -> Option<Duration> {
    stuck_leader::needs_later_probe(&ClusterView::latest(snapshot)).then_some(stuck_leader::PROOF_TIME)
}

/// A migrated value can make every leader resign, and only ZooKeeper still shows that value.
pub(crate) fn lacks_cause_of_elections(snapshot: &Snapshot) -> bool {
    let can_read = snapshot
        .probes
        .last()
        .is_some_and(|it| it.content.is_none() && it.zookeeper.result.is_ok());
    can_read
        && snapshot.depth >= Depth::Health
        && REPEATED_ELECTIONS
            .truth(&ClusterView::latest(snapshot), Subject::Quorum)
            .is_proven()
}
