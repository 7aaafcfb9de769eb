//! After the metadata migration and after each election, the active controller compares all of ZooKeeper with KRaft
//! (`SYNC_KRAFT_TO_ZK`, KAFKA-15010). It only reads then, so the wire shows no progress.

use std::time::Duration;

use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{LAG_MAX, znodes};

/// Kafka reads one item after the other. On an overloaded host, that took 15 ms each (observed on 3.9.2), and the
/// latency of ZooKeeper comes on top.
const TIME_PER_ITEM: Duration = Duration::from_millis(100);
/// The assignment, the states of the partitions, and the settings.
const ITEMS_PER_TOPIC: u32 = 3;
/// The repair of a restored ZooKeeper writes this offset, which no comparison follows.
pub(crate) const RESTORED_OFFSET: i64 = 1;

/// Whether the time for a comparison hasn't ended yet.
pub(crate) fn may_be_comparing(view: &ClusterView<'_>) -> bool {
    silence_before_first_change(view).is_some_and(|silence| silence <= TIME_PER_ITEM * items(view))
}

/// The time since the last write to `/migration`. `None` unless the leader has claimed ZooKeeper, and might not have
/// written a change since its election, or since the metadata migration.
fn silence_before_first_change(view: &ClusterView<'_>) -> Option<Duration> {
    let (znodes, _) = znodes(view, "/migration").ok()?;
    let leader = view.live_leader().ok()?;
    let epoch = leader.quorum_info.epoch;
    let written = znodes.written_offset().filter(|offset| *offset > RESTORED_OFFSET)?;
    let has_claimed = (znodes.controller).is_some_and(|it| it.id == leader.id() && it.kraft_epoch == epoch);
    let follows_election = znodes.migration?.record_epoch.is_some_and(|it| it < epoch);
    let log = view.log().ok().map(|log| log.records);
    let migrated_at = log.and_then(|log| log.states.last()?.offset.or(log.snapshot_end));
    let follows_migration = migrated_at.is_none_or(|offset| written <= offset.saturating_add_unsigned(LAG_MAX));
    let silence = view.probe.zookeeper.at.since(znodes.last_write?);
    (has_claimed && (follows_election || follows_migration)).then_some(silence)
}

/// Without the metadata log, only the topics are known.
fn items(view: &ClusterView<'_>) -> u32 {
    let log = view.log().ok().map(|log| log.records);
    let listed = || {
        view.brokers()
            .flat_map(|node| &node.topics.result)
            .map(|it| it.topics)
            .max()
    };
    let topics = log.and_then(|log| log.topics).or_else(listed).unwrap_or(0);
    let others = log.and_then(|log| log.other_items).unwrap_or(0);
    topics.saturating_mul(ITEMS_PER_TOPIC).saturating_add(others)
}
