//! How far ZooKeeper is behind the metadata log, and whether the two can be compared.

use crate::facts::brokers;
use crate::facts::control::is_controlled_by;
use crate::facts::leadership::LIVE_LEADER;
use crate::facts::mode::any_in_mode;
use crate::facts::view::earlier;
use crate::facts::zookeeper::{DUAL_WRITE_ACTIVE, MIGRATION_ZNODE_LEFT, znodes};
use crate::rules::content::with_zookeeper;
use crate::rules::prelude::*;
use crate::rules::quorum::elections::stable_log;

pub(crate) const METADATA_LOST: &str = "the controllers have lost their metadata log";

/// How many records ZooKeeper is behind the KRaft brokers. `None` without a KRaft broker, or if `/migration` has no
/// offset.
pub(crate) fn lag_behind_brokers(view: &ClusterView<'_>) -> Option<u64> {
    let written = znodes(view, "/migration").ok()?.0.written_offset()?;
    let applied = view
        .known_brokers
        .iter()
        .filter_map(|id| Some(brokers::applied(view, *id).ok()?.value))
        .max()?;
    Some(u64::try_from(applied.saturating_sub(written)).unwrap_or(0))
}

/// Whether ZooKeeper has every change that the KRaft brokers have applied. Only an election can be missing then.
pub(crate) fn is_zookeeper_current(view: &ClusterView<'_>) -> Truth {
    DUAL_WRITE_ACTIVE
        .truth(view, Subject::Quorum)
        .or(|| lag_behind_brokers(view).map(|lag| lag == 0).into())
}

/// Whether the brokers may have got changes from the controllers that ZooKeeper doesn't have.
pub(crate) fn are_changes_at_stake(view: &ClusterView<'_>) -> bool {
    let is_running = view.any_responds(NodeKind::Controller);
    if view.declared.controllers_stopped && !is_running {
        return false;
    }
    let is_waiting = view.log_shows(|log| log.records.awaits_migration()).is_proven()
        && !MIGRATION_ZNODE_LEFT.truth(view, Subject::Quorum).is_proven();
    any_in_mode(view, BrokerMode::Kraft).is_proven()
        || !is_waiting && !is_controlled_by(view, Control::Broker).is_proven()
}

/// True if both the metadata log and ZooKeeper were read, and otherwise unknown. The signal is never false.
pub const BOTH_SIDES_READ: Signal<bool> = signal("metadata log and ZooKeeper", |view, _| {
    let (_, evidence) = znodes(view, "/migration")?;
    // Metrics can replace a log that this user isn't allowed to read, but only in snapshots without the content.
    if view.probe.content.is_none() {
        view.live_leader()?;
        // This is unknown if only the brokers report the leader.
        LIVE_LEADER.read(view, Subject::Quorum)?;
    } else if stable_log(view)?.records.awaits_migration() {
        return unknown(ErrorKind::NotLoaded, METADATA_LOST, evidence);
    } else {
        with_zookeeper(view)?;
    }
    measured(true, evidence)
});

/// Counts only records that were already committed in the first probe, at least a second ago.
pub const MISSING_IN_ZOOKEEPER: Signal<u64> =
    signal("number of metadata changes that ZooKeeper doesn't have", |view, _| {
        let (znodes, evidence) = znodes(view, "/migration")?;
        let committed = earlier(view)?
            .live_leader()?
            .quorum_info
            .high_watermark
            .saturating_sub(1);
        let written = znodes.migration.and_then(|znode| znode.offset).unwrap_or(-1);
        measured(u64::try_from(committed.saturating_sub(written)).unwrap_or(0), evidence)
    });
