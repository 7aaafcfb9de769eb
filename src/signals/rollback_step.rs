//! How far the cluster is in the rollback, and whether that way is open.

use std::collections::BTreeSet;

use strum::IntoStaticStr;

use crate::probe::snapshot::{Configs, Error, ErrorKind, Node, NodeId, NodeKind, Znodes};
use crate::signals::brokers::{self, BROKER_MODE};
use crate::signals::content::{LACKING_IN_ZOOKEEPER, unstorable};
use crate::signals::migration_state::{MIGRATION_STATE, POST_MIGRATION_OBSERVED};
use crate::signals::subject::Subject;
use crate::signals::values::{BrokerMode, ZkMigrationState};
use crate::signals::view::ClusterView;
use crate::signals::zookeeper::{DUAL_WRITE_ACTIVE, znodes};
use crate::signals::{Known, Measurement, SignalResult, Unavailable, measured, unknown};

/// Whether the cluster can roll back to ZooKeeper.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Rollback {
    Possible,
    /// ZooKeeper doesn't have the latest changes.
    Lossy,
    Impossible,
}

/// The next step in a rollback.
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

/// Whether `/controller` and `/migration` have been deleted in a rollback, so the controllers must stay stopped.
pub fn has_left_controllers(view: &ClusterView<'_>) -> bool {
    let are_deleted = znodes(view, "/migration").is_ok_and(|(znodes, _)| znodes.migration.is_none());
    are_deleted && matches!(rollback_step(view), Ok(RollbackStep::LeaveMigration))
}

/// Whether no broker migrates, but controllers that never migrated the metadata have left `/migration` behind. With it,
/// controllers that don't exist any more look like controllers that are down.
pub(crate) fn has_unused_migration_znode(view: &ClusterView<'_>) -> bool {
    let is_unused = |znodes: &Znodes| znodes.migration.is_some() && !belongs_to_controllers(znodes);
    znodes(view, "/migration").is_ok_and(|(znodes, _)| is_unused(znodes)) && brokers::all_without_flag(view)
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
            let lacks_content = LACKING_IN_ZOOKEEPER.read(view, Subject::Quorum).is_ok_and(|count| count.value > 0);
            let cannot_store = unstorable(view).is_some_and(|items| !items.is_empty());
            Some(if is_active && !lacks_content && !cannot_store { Rollback::Possible } else { Rollback::Lossy })
        }
        (ZkMigrationState::None | ZkMigrationState::PreMigration | ZkMigrationState::Migration, _) => None,
        (ZkMigrationState::PostMigration | ZkMigrationState::BornInKraft | ZkMigrationState::Kafka4, _) => {
            Some(Rollback::Impossible)
        }
    }
}

/// Whether brokers can't elect a controller among themselves yet, or a new attempt would not migrate the metadata.
pub(crate) fn belongs_to_controllers(znodes: &Znodes) -> bool {
    let has_kraft_controller = znodes.controller.is_some_and(|controller| controller.kraft_epoch >= 0);
    has_kraft_controller || znodes.migration.is_some_and(|znode| znode.offset.is_none_or(|offset| offset > -1))
}

fn responding_controllers<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a Node> {
    view.probe.nodes_of(NodeKind::Controller).filter(|node| node.versions().is_some())
}

pub(crate) fn controllers_stopped(view: &ClusterView<'_>) -> SignalResult<bool> {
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
