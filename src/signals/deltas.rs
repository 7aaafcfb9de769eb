//! Signals that compare two probes: a stable quorum and growing lags. The first probe is enough if it shows no lag.
//! All quorum timestamps are from the leader's clock.

use crate::facts::leader::{Leader, is_same};
use crate::facts::log::LeaderLog;
use crate::facts::subject::Subject;
use crate::facts::values::Millis;
use crate::facts::view::{ClusterView, earlier};
use crate::facts::zookeeper::MIGRATION_ZNODE_LEFT;
use crate::facts::{Known, Measurement, Signal, broker_id, brokers, controller_id, measured, signal, unknown};
use crate::probe::snapshot::{ErrorKind, Gauge, NodeId, NodeKind};

/// Records that a broker had applied in the first probe, but that the quorum doesn't have in the second. Committed
/// records are never lost, unless controllers lost their data.
pub const LOST_RECORDS: Signal<u64> =
    signal("number of applied metadata records that the controllers have lost", |view, subject| {
        let (id, last_offset) = (broker_id(subject)?, view.live_leader()?.quorum_info.high_watermark.saturating_sub(1));
        let lost = |applied: i64| u64::try_from(applied.saturating_sub(last_offset)).unwrap_or(0);
        let applied = brokers::applied(view, id)?;
        // The quorum can write some records between the two responses.
        if view.earlier.is_none() && lost(applied.value) <= APPLIED_LATE_MAX + written_between(view, id)? {
            return measured(0, applied.evidence);
        }
        let applied = brokers::applied(earlier(view)?, id)?;
        measured(lost(applied.value), applied.evidence)
    });

/// Formatted controllers have an empty log. A broker that registers with them drops all its replicas.
pub const METADATA_EXISTS: Signal<bool> = signal("registered brokers", |view, _| {
    let log = view.log()?;
    let mut brokers = view.probe.nodes_of(NodeKind::Broker).peekable();
    let are_down = brokers.peek().is_some() && brokers.all(|node| !node.responds());
    // Before the first migration, ZooKeeper has the metadata.
    let is_in_zookeeper =
        || log.records.awaits_migration() && MIGRATION_ZNODE_LEFT.truth(view, Subject::Quorum).is_ruled_out();
    measured(!(log.is_new() && are_down) || is_in_zookeeper(), log.evidence("RegisterBrokerRecord"))
});

/// Records committed in the first probe that a broker hasn't applied in the second, about a second later.
/// Brokers are always one or two records behind, and an idle quorum writes two records per second.
pub const APPLIED_LATE_MAX: u64 = 2;

/// A leader that was elected longer ago counts as stable.
const STABLE_MS: i64 = 10_000;
/// Twice the time between two fetches of an idle follower.
pub(crate) const FETCHED_JUST_NOW: Millis = Millis(1_000);

/// In records. An idle quorum writes two records per second, and each write to ZooKeeper follows a moment later.
const WRITE_BEHIND_NOISE: u64 = 10;

pub const LEADER_UNCHANGED: Signal<bool> = signal("same leader and epoch in both probes", |view, _| {
    let current = view.live_leader()?;
    let led_ms = |log: LeaderLog<'_>| Some(log.records.last_append.saturating_sub(log.records.epoch_began?));
    let leads_for_long = || view.log().ok().and_then(led_ms).is_some_and(|led_ms| led_ms >= STABLE_MS);
    if view.earlier.is_none() && leads_for_long() {
        return measured(true, current.evidence("LeaderEpoch"));
    }
    let previous = earlier(view)?.live_leader()?;
    let is_unchanged = is_same(previous, current);
    let describe = |leader: &Leader<'_>| format!("controller {} in epoch {}", leader.id(), leader.quorum_info.epoch);
    let examples = (!is_unchanged).then(|| [describe(previous), describe(current)]);
    Ok(Measurement::new(is_unchanged, current.evidence("LeaderEpoch")).with_examples(examples.into_iter().flatten()))
});

/// A healthy follower fetches at least every 500 ms.
pub const VOTER_FETCHES: Signal<bool> = signal("fetch between the two probes", |view, subject| {
    let id = controller_id(subject)?;
    let current = view.live_leader()?;
    if view.earlier.is_none() && current.fetched_within(id, FETCHED_JUST_NOW) {
        return measured(true, current.evidence("LastFetchTimestamp"));
    }
    let previous = earlier(view)?.live_leader()?;
    if !is_same(previous, current) {
        return unknown(ErrorKind::NotConfirmed, "the quorum leader changed between the two probes", None);
    }
    let last_fetch = |leader: &Leader<'_>| leader.quorum_info.voter(id)?.last_fetch;
    // `voter-has-disk` reports a new disk.
    let is_fetching = id == current.id() || current.has_new_disk(id) || last_fetch(current) > last_fetch(previous);
    measured(is_fetching, current.evidence("LastFetchTimestamp"))
});

pub const ZK_WRITE_BEHIND_GROWS: Signal<bool> = signal("growing ZkWriteBehindLag", |view, _| {
    let current = view.leader_gauge(Gauge::ZkWriteBehindLag)?;
    if view.earlier.is_none() && current.value <= WRITE_BEHIND_NOISE {
        return measured(false, current.evidence);
    }
    let previous = earlier(view)?.leader_gauge(Gauge::ZkWriteBehindLag)?;
    let grows = previous.value > WRITE_BEHIND_NOISE && current.value > previous.value;
    let example = grows.then(|| format!("from {} to {}", previous.value, current.value));
    Ok(Measurement::new(grows, current.evidence).with_examples(example))
});

/// Records committed in the first probe, at least a second ago, that the broker hasn't applied in the second.
/// The high watermark never decreases, even with a new leader.
pub const METADATA_LAG: Signal<u64> =
    signal("number of metadata records not applied after a second", |view, subject| {
        let id = broker_id(subject)?;
        let applied = brokers::applied(view, id)?;
        let behind = brokers::behind(view.live_leader()?.quorum_info.high_watermark, applied.value);
        if view.earlier.is_none() && behind <= APPLIED_LATE_MAX + written_between(view, id)? {
            return measured(behind.min(APPLIED_LATE_MAX), applied.evidence);
        }
        let previous = earlier(view)?.live_leader()?;
        measured(brokers::behind(previous.quorum_info.high_watermark, applied.value), applied.evidence)
    });

/// How many records an idle quorum has written between the responses of this broker and of the leader. In a distant
/// cluster, they are several round trips apart.
fn written_between(view: &ClusterView<'_>, broker: NodeId) -> Known<u64> {
    /// `metadata.max.idle.interval.ms`.
    const IDLE_INTERVAL_MS: u64 = 500;
    /// A longer gap has another cause than distance, so a second probe decides.
    const GAP_MAX_MS: u64 = 3_000;
    let gap = view.broker(broker)?.0.api_versions.at.0.abs_diff(view.live_leader()?.node.quorum.at.0);
    Ok((gap.min(GAP_MAX_MS) + IDLE_INTERVAL_MS * 4 / 5) / IDLE_INTERVAL_MS)
}
