//! How far the cluster is on the way back to ZooKeeper, and whether that way is open.

use std::collections::BTreeSet;
use std::time::Duration;

use strum::IntoStaticStr;

use crate::probe::snapshot::log::MIGRATION;
use crate::probe::snapshot::{Configs, Error, ErrorKind, Node, NodeId, NodeKind, Znodes};
use crate::signals::brokers::{self, BrokerMode};
use crate::signals::deltas::earlier;
use crate::signals::log::LeaderLog;
use crate::signals::migration_state::{POST_MIGRATION_OBSERVED, ZkMigrationState};
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;
use crate::signals::zookeeper::{DUAL_WRITE_ACTIVE, shell, znodes};
use crate::signals::{
    BROKER_MODE, Known, MIGRATION_STATE, Measurement, Signal, SignalResult, Unavailable, measured, signal, unknown,
};

/// Whether the cluster can go back to ZooKeeper.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Rollback {
    Possible,
    /// ZooKeeper doesn't have the latest changes.
    Lossy,
    Impossible,
}

/// The next step on the way back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RollbackStep {
    /// Restart the KRaft brokers in migration mode.
    LeaveKraft,
    StopControllers,
    /// Delete `/controller` and `/migration`, so that a broker becomes the controller.
    DeleteZnodes,
    /// Restart the brokers without the migration flag.
    LeaveMigration,
    /// Every broker uses ZooKeeper without the migration flag.
    Done,
}

pub const ROLLBACK_STEP_KNOWN: Signal<bool> = signal("next step on the way back", |view, _| {
    rollback_step(view)?;
    measured(true, None)
});

pub const WITHOUT_KRAFT_CONTROLLER: Signal<bool> = signal("no KRaft controller in ZooKeeper", |view, _| {
    let (znodes, evidence) = znodes(view, "/controller")?;
    measured(!belongs_to_controllers(znodes), evidence)
});

/// Records that were committed in the first probe, at least a second ago.
pub const MISSING_IN_ZOOKEEPER: Signal<u64> =
    signal("number of metadata changes that ZooKeeper doesn't have", |view, _| {
        let (znodes, evidence) = znodes(view, "/migration")?;
        let committed = earlier(view)?.live_leader()?.quorum_info.high_watermark.saturating_sub(1);
        let written = znodes.migration.and_then(|znode| znode.offset).unwrap_or(-1);
        measured(u64::try_from(committed.saturating_sub(written)).unwrap_or(0), evidence)
    });

/// Every controller that a broker knows refuses connections, or has no DNS record. A timeout proves nothing.
pub const CONTROLLERS_STOPPED: Signal<bool> = signal("stopped controllers", |view, _| controllers_stopped(view));

/// Nothing in the cluster tells controllers that were stopped on the way back from those that have failed.
pub const STOPPED_ON_PURPOSE: Signal<bool> =
    signal("--controllers-stopped", |view, _| measured(view.declared.controllers_stopped, None));

/// Between two probes, at least five seconds apart. A leading controller writes twice a second.
pub const MIGRATION_ZNODE_UNCHANGED: Signal<bool> = signal("unchanged /migration", |view, _| {
    if rollback_step(view)? != RollbackStep::DeleteZnodes {
        return unknown(ErrorKind::NotAsked, "the controllers are running", None);
    }
    let (current, evidence) = znodes(view, "/migration")?;
    let earlier = earlier(view)?;
    let (previous, _) = znodes(earlier, "/migration")?;
    if view.probe.began.since(earlier.probe.began) < STANDSTILL {
        return unknown(ErrorKind::NotConfirmed, "the two probes are less than 5 s apart", evidence);
    }
    measured(current.migration == previous.migration, evidence)
});

/// Slightly less than the delay of the second probe, because clocks are adjusted.
const STANDSTILL: Duration = Duration::from_millis(4_900);

/// Registrations don't matter, so a broker in migration mode isn't done.
pub const ON_PLAIN_ZOOKEEPER: Signal<bool> = signal("ZooKeeper mode without the migration flag", |view, subject| {
    let mode = BROKER_MODE.read(view, subject)?;
    measured(mode.upper_bound() == BrokerMode::Zookeeper, mode.evidence)
});

pub fn rollback_step(view: &ClusterView<'_>) -> Known<RollbackStep> {
    let mode = |id: &NodeId| BROKER_MODE.read(view, Subject::Broker(*id)).ok();
    let modes: Vec<BrokerMode> = view.known_brokers.iter().filter_map(|id| Some(mode(id)?.value)).collect();
    if modes.contains(&BrokerMode::Kraft) {
        return Ok(RollbackStep::LeaveKraft);
    }
    if brokers::all_without_flag(view) {
        return Ok(RollbackStep::Done);
    }
    if modes.is_empty() {
        return unknown(ErrorKind::NotLoaded, "no broker has responded", None);
    }
    if responding_controllers(view).next().is_some() {
        return Ok(RollbackStep::StopControllers);
    }
    let (znodes, _) = znodes(view, "/controller")?;
    if belongs_to_controllers(znodes) {
        return Ok(RollbackStep::DeleteZnodes);
    }
    if znodes.migration.is_some() {
        // Controllers that are still running could migrate the metadata while a broker restarts.
        controllers_stopped(view).map_err(|unavailable| {
            let Error { kind, message } = &unavailable.error;
            let message = format!("{message}. If all controllers are stopped, delete /migration in ZooKeeper");
            Unavailable { error: Error::new(*kind, message), ..*unavailable }
        })?;
    }
    Ok(RollbackStep::LeaveMigration)
}

/// Whether somebody might be going back to ZooKeeper, while both directions are safe. Brokers move to KRaft in the order
/// of their ids, so it is a sign if a broker entered migration mode after one with a higher id had moved to KRaft, or if
/// all brokers entered it after the metadata migration.
pub fn may_have_begun(view: &ClusterView<'_>) -> bool {
    let log = view.log().ok();
    let registered = |id: NodeId| log.as_ref().and_then(|log| log.broker(id)).map(|registration| registration.epoch);
    let in_mode = |wanted: BrokerMode| {
        let brokers = view.known_brokers.iter().copied();
        brokers.filter(move |id| brokers::has_mode(view, *id, wanted))
    };
    let on_kraft: Vec<NodeId> = in_mode(BrokerMode::Kraft).collect();
    let is_back = |id: NodeId| on_kraft.iter().any(|other| *other > id && registered(id) >= registered(*other));
    let migrated = log.as_ref().and_then(|log| log.records.states.last()).filter(|record| record.state == MIGRATION);
    // The offset of a record in a snapshot is unknown, but lower than the end of the snapshot.
    let snapshot_end = log.as_ref().and_then(|log| log.records.snapshot_end);
    let migrated = migrated.and_then(|record| record.offset.or(snapshot_end));
    let is_late = |id: &NodeId| migrated.is_some_and(|offset| registered(*id).is_some_and(|epoch| epoch > offset));
    in_mode(BrokerMode::Migration).any(is_back)
        || on_kraft.is_empty() && view.known_brokers.len() > 1 && view.known_brokers.iter().all(is_late)
}

/// Whether a snapshot of the metadata log hides if the brokers entered migration mode after the metadata migration.
pub fn direction_is_hidden(view: &ClusterView<'_>) -> bool {
    let is_hidden =
        |log: LeaderLog<'_>| log.records.states.last().is_some_and(|it| it.state == MIGRATION && it.offset.is_none());
    brokers::all_in_mode(view, BrokerMode::Migration) && view.log().is_ok_and(is_hidden)
}

/// The commands that make a broker the controller, once all KRaft controllers are stopped. Empty if a broker is the
/// controller.
pub fn commands_to_leave_controllers(view: &ClusterView<'_>) -> Vec<String> {
    let Ok((znodes, _)) = znodes(view, "/controller") else { return Vec::new() };
    if !belongs_to_controllers(znodes) {
        return Vec::new();
    }
    let epoch = higher_epoch(znodes, view).map(|epoch| format!("set /controller_epoch {epoch}"));
    let deletions = ["/controller", "/migration"].map(|path| format!("delete {path}"));
    epoch.into_iter().chain(deletions).map(|command| shell(view, &command)).collect()
}

/// More elections than there can be while the controllers are stopped.
const ELECTIONS_MAX: i32 = 20;

/// The new value of `/controller_epoch`, if the present one is too low. The state of each partition has the epoch of the
/// KRaft controller that changed it last, and a controller can't change the state of a later epoch (KAFKA-20488).
fn higher_epoch(znodes: &Znodes, view: &ClusterView<'_>) -> Option<i32> {
    let of_quorum = view.live_leader().ok().map(|leader| leader.quorum_info.epoch);
    let of_controller = znodes.controller.map(|znode| znode.kraft_epoch);
    let of_migration = znodes.migration.and_then(|znode| znode.controller_epoch);
    let newest = [of_quorum, of_controller, of_migration].into_iter().flatten().max()?;
    let required = newest.saturating_add(ELECTIONS_MAX);
    (znodes.controller_epoch? < required).then(|| required.saturating_add(ELECTIONS_MAX))
}

/// Whether `/controller` and `/migration` have been deleted on the way back, so the controllers must stay stopped.
pub fn has_left_controllers(view: &ClusterView<'_>) -> bool {
    let are_deleted = znodes(view, "/migration").is_ok_and(|(znodes, _)| znodes.migration.is_none());
    are_deleted && matches!(rollback_step(view), Ok(RollbackStep::LeaveMigration))
}

/// `None` if unknown, or if the migration hasn't begun.
pub fn rollback(view: &ClusterView<'_>) -> Option<Rollback> {
    if POST_MIGRATION_OBSERVED.read(view, Subject::Quorum).is_ok_and(|observed| observed.value) {
        return Some(Rollback::Impossible);
    }
    let Ok(state) = MIGRATION_STATE.read(view, Subject::Quorum) else {
        let is_on_the_way =
            matches!(rollback_step(view), Ok(RollbackStep::DeleteZnodes | RollbackStep::LeaveMigration));
        return is_on_the_way.then_some(Rollback::Possible);
    };
    match (state.value, state.upper_bound()) {
        (ZkMigrationState::PreMigration, ZkMigrationState::PreMigration) => Some(Rollback::Possible),
        (ZkMigrationState::Migration, ZkMigrationState::Migration) => {
            let is_active = DUAL_WRITE_ACTIVE.read(view, Subject::Quorum).ok()?.value;
            Some(if is_active { Rollback::Possible } else { Rollback::Lossy })
        }
        (ZkMigrationState::None | ZkMigrationState::PreMigration | ZkMigrationState::Migration, _) => None,
        (ZkMigrationState::PostMigration | ZkMigrationState::BornInKraft | ZkMigrationState::Kafka4, _) => {
            Some(Rollback::Impossible)
        }
    }
}

/// Whether brokers can't elect a controller among themselves yet, or a new attempt would not migrate the metadata.
fn belongs_to_controllers(znodes: &Znodes) -> bool {
    let has_kraft_controller = znodes.controller.is_some_and(|controller| controller.kraft_epoch >= 0);
    has_kraft_controller || znodes.migration.is_some_and(|znode| znode.offset.is_none_or(|offset| offset > -1))
}

fn responding_controllers<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a Node> {
    view.probe.nodes_of(NodeKind::Controller).filter(|node| node.versions().is_some())
}

fn controllers_stopped(view: &ClusterView<'_>) -> SignalResult<bool> {
    if let Some(node) = responding_controllers(view).next() {
        return Ok(Measurement::new(false, None).with_examples([node.endpoint.to_string()]));
    }
    let configured: BTreeSet<_> =
        view.brokers().flat_map(|node| &node.configs.result).flat_map(Configs::controllers).collect();
    if configured.is_empty() {
        return unknown(ErrorKind::NotAsked, "no broker has reported controller.quorum.voters", None);
    }
    for (id, endpoint) in configured {
        let mut controllers = view.probe.nodes_of(NodeKind::Controller);
        let node = controllers.find(|node| id.is_some() && node.configured_id == id || node.endpoint == endpoint);
        let error = node.and_then(|node| node.api_versions.result.as_ref().err());
        let kind = error.map_or(ErrorKind::NotAsked, |error| error.kind);
        if kind != ErrorKind::Refused && kind != ErrorKind::UnknownHost {
            let reason = error.map_or("it wasn't asked", |error| &*error.message);
            return unknown(kind, format!("{endpoint} could still be running ({reason})"), None);
        }
    }
    measured(true, None)
}
