//! How far the cluster is in the rollback.

use std::collections::BTreeSet;

use crate::facts::control::{all_running_without_flag, is_controlled_by};
use crate::facts::course::RollbackStep;
use crate::facts::migration_state::{MIGRATION_STATE, is_migrated};
use crate::facts::mode::{BROKER_MODE, any_in_mode};
use crate::facts::statements::{are_silent_controllers_stopped, is_given_up};
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, Control, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{ZOOKEEPER_REFUSES, znodes};
use crate::facts::{Known, Measurement, SignalResult, measured, unknown};
use crate::probe::contact::Contact;
use crate::probe::snapshot::{Configs, ErrorKind, NodeId, NodeKind, Znodes};

/// The next step of the rollback. The running brokers decide it. A broker that is down must start first only while the
/// controllers can take it back.
pub fn rollback_step(view: &ClusterView<'_>) -> Known<RollbackStep> {
    view.once.rollback_step.get_or_init(|| decide(view)).clone()
}

fn decide(view: &ClusterView<'_>) -> Known<RollbackStep> {
    let (running, missing): (Vec<NodeId>, Vec<NodeId>) = view
        .known_brokers
        .iter()
        .partition(|id| BROKER_MODE.read(view, Subject::Broker(**id)).is_ok());
    let has_controller = view.any_responds(NodeKind::Controller);
    let awaits_broker = missing.iter().any(|id| !is_given_up(view, *id));
    if any_in_mode(view, BrokerMode::Kraft).is_proven() || awaits_broker && has_controller && needs_migration_mode(view)
    {
        return Ok(RollbackStep::LeaveKraft);
    }
    if running.is_empty() && !has_controller {
        return unknown(ErrorKind::NotLoaded, "no broker has responded", None);
    }
    let has_migrated =
        is_migrated(view).is_proven() || znodes(view, "/migration").is_ok_and(|(it, _)| belongs_to_controllers(it));
    let is_back = all_running_without_flag(view).is_proven() && is_controlled_by(view, Control::Broker).is_proven();
    if is_back && !(has_controller && has_migrated) {
        return Ok(if awaits_broker {
            RollbackStep::LeaveMigration
        } else {
            RollbackStep::Done
        });
    }
    if all_running_without_flag(view).is_proven()
        && is_controlled_by(view, Control::Nobody).is_proven()
        && !has_migrated
    {
        return unknown(
            ErrorKind::NotLoaded,
            "the brokers haven't elected a controller yet",
            None,
        );
    }
    if has_controller {
        Ok(RollbackStep::StopControllers)
    } else {
        step_without_controllers(view)
    }
}

fn step_without_controllers(view: &ClusterView<'_>) -> Known<RollbackStep> {
    let may_be_running = match znodes(view, "/controller") {
        Ok((znodes, _)) if belongs_to_controllers(znodes) => return Ok(RollbackStep::DeleteZnodes),
        Ok((znodes, _)) => znodes.migration.is_some(),
        // No step works without ZooKeeper, unless only this host can't read it.
        Err(failure) if ZOOKEEPER_REFUSES.truth(view, Subject::Cluster).may_be() => {
            return Err(failure);
        }
        Err(_) if is_controlled_by(view, Control::Broker).is_proven() => true,
        Err(_) => return Ok(RollbackStep::DeleteZnodes),
    };
    // Controllers that are still running could migrate the metadata while a broker restarts.
    let is_unproved = may_be_running && controllers_stopped(view).is_err();
    let is_stopped = !is_unproved || are_silent_controllers_stopped(view);
    Ok(if is_stopped {
        RollbackStep::LeaveMigration
    } else {
        RollbackStep::StopControllers
    })
}

/// Whether a broker must start in migration mode during a rollback. Before the metadata migration it must not, because
/// its registration would trigger that migration.
pub(crate) fn needs_migration_mode(view: &ClusterView<'_>) -> bool {
    let is_waiting = MIGRATION_STATE
        .satisfies(view, Subject::Quorum, |it| {
            it.upper_bound() < ZkMigrationState::Migration
        })
        .is_proven();
    !is_controlled_by(view, Control::Broker).is_proven() && !is_waiting && !all_running_without_flag(view).is_proven()
}

/// Whether brokers can't elect a controller among themselves yet, or a new attempt would not migrate the metadata.
pub(crate) fn belongs_to_controllers(znodes: &Znodes) -> bool {
    let has_kraft_controller = znodes.controller.is_some_and(|controller| controller.kraft_epoch >= 0);
    has_kraft_controller
        || znodes
            .migration
            .is_some_and(|znode| znode.offset.is_none_or(|offset| offset > -1))
}

pub(crate) fn controllers_stopped(view: &ClusterView<'_>) -> SignalResult<bool> {
    if let Some(node) = view.responding(NodeKind::Controller).next() {
        return Ok(Measurement::new(false, None).with_examples([node.endpoint.to_string()]));
    }
    let mut configured: BTreeSet<_> = view
        .brokers()
        .flat_map(|node| &node.configs.result)
        .flat_map(Configs::controllers)
        .collect();
    if configured.is_empty() {
        // Brokers without the migration flag don't name the controllers.
        configured.extend(
            view.probe
                .nodes_of(NodeKind::Controller)
                .map(|it| (it.configured_id, it.endpoint.clone())),
        );
    }
    if configured.is_empty() {
        return unknown(
            ErrorKind::NotAsked,
            "no broker has reported controller.quorum.voters",
            None,
        );
    }
    for (id, endpoint) in configured {
        let mut controllers = view.probe.nodes_of(NodeKind::Controller);
        let node = controllers.find(|node| id.is_some() && node.configured_id == id || node.endpoint == endpoint);
        let error = node.and_then(|node| node.api_versions.result.as_ref().err());
        let kind = error.map_or(ErrorKind::NotAsked, |error| error.kind);
        if !Contact::after(kind).is_vacant() {
            let reason = error.map_or("it wasn't asked", |error| &*error.message);
            return unknown(kind, format!("{endpoint} could still be running ({reason})"), None);
        }
    }
    measured(true, None)
}
