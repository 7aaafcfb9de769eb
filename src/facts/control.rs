//! Who controls the cluster while it can still use ZooKeeper.

use crate::facts::brokers::{REPORTED_CONTROLLER, zookeeper_controller};
use crate::facts::migration_state::{is_migrated, migration_state};
use crate::facts::mode::{any_broker, any_in_mode, is_on_zookeeper, uses_plain_zookeeper};
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::values::{BrokerMode, Control, ReportedController, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{DUAL_WRITE_ACTIVE, znodes};
use crate::facts::{Known, Measurement, Signal, measured, signal, unknown};
use crate::probe::snapshot::trial::{Directory, DirectoryContent};
use crate::probe::snapshot::{ErrorKind, NodeKind};

/// `/controller` decides. If ZooKeeper can't be read, the controller id that the brokers report decides.
pub(crate) fn control(view: &ClusterView<'_>) -> Known<Control> {
    view.once.control.get_or_init(|| determine(view)).clone()
}

fn determine(view: &ClusterView<'_>) -> Known<Control> {
    match znodes(view, "/controller").map(|(znodes, _)| znodes.controller) {
        Ok(Some(znode)) if znode.kraft_epoch < 0 => Ok(Control::Broker),
        Ok(Some(_)) => Ok(Control::Controllers),
        Ok(None) => Ok(Control::Nobody),
        Err(_) if any_broker_uses_quorum(view).is_proven() => Ok(Control::Controllers),
        Err(_) if zookeeper_controller(view).is_some() => Ok(Control::Broker),
        Err(mut failure) => {
            let reason = &failure.error.message;
            failure.error.message = format!("no broker reports one, and ZooKeeper can't be read ({reason})").into();
            Err(failure)
        }
    }
}

pub(crate) fn is_controlled_by(view: &ClusterView<'_>, expected: Control) -> Truth {
    Truth::of(control(view), |control| control == expected)
}

pub const BROKER_IS_CONTROLLER: Signal<bool> = signal("broker as the active controller", |view, _| {
    let evidence = znodes(view, "/controller").ok().map(|(_, evidence)| evidence);
    match control(view)? {
        Control::Nobody => unknown(ErrorKind::NotLoaded, "the brokers haven't elected one yet", evidence),
        control => measured(control == Control::Broker, evidence),
    }
});

/// Whether any broker runs KRaft, or follows the KRaft controllers in ZooKeeper mode.
/// Then the controllers aren't left over from an earlier attempt.
pub(crate) fn any_broker_uses_quorum(view: &ClusterView<'_>) -> Truth {
    let follows = |id| {
        REPORTED_CONTROLLER
            .is(ReportedController::AnyBroker)
            .truth(view, Subject::Broker(id))
    };
    any_in_mode(view, BrokerMode::Kraft).or(|| any_broker(view, follows))
}

/// Whether the running brokers still follow the KRaft controllers, and have accepted no command from a broker since. A
/// broker can hold `/controller` even then, if ZooKeeper was restored and has an old epoch.
pub(crate) fn all_follow_quorum(view: &ClusterView<'_>) -> Truth {
    let follows_broker = |id| {
        REPORTED_CONTROLLER
            .is(ReportedController::OneBroker)
            .truth(view, Subject::Broker(id))
    };
    let on_zookeeper = view
        .known_brokers
        .iter()
        .copied()
        .filter(|id| is_on_zookeeper(view, *id).is_proven());
    any_broker_uses_quorum(view).and(|| !Truth::any(on_zookeeper.map(follows_broker)))
}

/// Whether a broker has become the controller after the metadata migration. From then on, the KRaft controllers miss
/// every change, and would overwrite it. The example is that broker.
pub const BROKER_TOOK_OVER: Signal<bool> =
    signal("broker as the controller after the metadata migration", |view, _| {
        let Ok((znodes, evidence)) = znodes(view, "/controller") else {
            return measured(false, None);
        };
        let Some(broker) = znodes.controlling_broker() else {
            return measured(false, evidence);
        };
        let has_offset = znodes.written_offset().is_some();
        let is_migrated = match migration_state(view) {
            Ok(state) => state.value == ZkMigrationState::Migration,
            Err(_) => has_offset || any_in_mode(view, BrokerMode::Kraft).is_proven(),
        };
        let took_over = is_migrated && (has_offset || !all_follow_quorum(view).is_proven());
        Ok(Measurement::new(took_over, evidence).with_examples(took_over.then(|| Subject::Broker(broker).to_string())))
    });

pub(crate) fn has_broker_taken_over(view: &ClusterView<'_>) -> Truth {
    znodes(view, "/controller").map_or(Truth::Unknown, |_| BROKER_TOOK_OVER.truth(view, Subject::Cluster))
}

/// Whether the controllers have migrated the metadata, but ZooKeeper has no trace of it. Each new active controller
/// then gives up. After the metadata migration, `/migration` gets its offset within a moment.
pub const MIGRATION_FORGOTTEN: Signal<bool> =
    signal("metadata migration that ZooKeeper doesn't know", |view, subject| {
        let is_dual_write = migration_state(view).is_ok_and(|state| state.value == ZkMigrationState::Migration);
        let Ok((znodes, evidence)) = znodes(view, "/migration") else {
            return measured(false, None);
        };
        let lacks_offset = is_dual_write && znodes.written_offset().is_none();
        measured(
            lacks_offset && DUAL_WRITE_ACTIVE.truth(view, subject).is_ruled_out(),
            evidence,
        )
    });

pub(crate) fn is_migration_forgotten(view: &ClusterView<'_>) -> Truth {
    znodes(view, "/migration").map_or(Truth::Unknown, |_| MIGRATION_FORGOTTEN.truth(view, Subject::Quorum))
}

/// Whether the controllers may write their metadata to a ZooKeeper that has forgotten them. It is the current metadata
/// as long as every broker still follows them.
pub(crate) fn can_refill_zookeeper(view: &ClusterView<'_>) -> bool {
    is_migration_forgotten(view).is_proven() && all_follow_quorum(view).is_proven()
}

/// Whether a restart of the active controller would do harm, or would never help.
pub(crate) fn must_give_up_controllers(view: &ClusterView<'_>) -> bool {
    has_broker_taken_over(view).is_proven()
        || is_migration_forgotten(view).is_proven() && !all_follow_quorum(view).is_proven()
}

/// Whether a running broker has the migration flag, or runs KRaft.
pub const BROKER_NEEDS_QUORUM: Signal<bool> = signal("broker in migration mode or KRaft mode", |view, _| {
    measured(
        any_in_mode(view, BrokerMode::Migration).is_proven() || any_in_mode(view, BrokerMode::Kraft).is_proven(),
        None,
    )
});

/// Whether brokers respond, and none of them would accept the KRaft controllers.
pub(crate) fn all_running_without_flag(view: &ClusterView<'_>) -> Truth {
    let mut running = view
        .known_brokers
        .iter()
        .filter(|id| view.broker(**id).is_ok())
        .peekable();
    if running.peek().is_none() {
        return Truth::Unknown;
    }
    Truth::all(running.map(|id| uses_plain_zookeeper(view, *id)))
}

/// Whether the question tries the file of a controller that isn't running yet, while the controllers have no metadata
/// to lose. The first controllers can already be running, and a broker can have joined them.
pub(crate) fn sets_up_controller(view: &ClusterView<'_>) -> bool {
    let is_new = |node: Subject| matches!(node, Subject::Controller(_)) && view.node(node).is_err();
    view.proposal.file_of.is_some_and(is_new)
        && (all_running_without_flag(view).is_proven() || is_migrated(view).is_ruled_out() || follows_brokers(view))
}

/// Whether the brokers have got the migration flag first, and the file is that of a controller that has never run. The
/// last step of a rollback looks the same, but such a controller has no metadata that could undo a change.
pub(crate) fn follows_brokers(view: &ClusterView<'_>) -> bool {
    let is_new = |it: &Directory| {
        !matches!(it.content, DirectoryContent::Obstacle(_)) && it.usage.metadata_bytes.unwrap_or(0) == 0
    };
    let host = view
        .proposal
        .file_of
        .and(view.probe.trial.as_ref())
        .and_then(|it| it.host.as_ref());
    host.is_some_and(|host| host.directories.iter().all(is_new))
        && !view.any_responds(NodeKind::Controller)
        && znodes(view, "/migration").is_ok_and(|(it, _)| it.migration.is_none() && it.controlling_broker().is_some())
        && any_in_mode(view, BrokerMode::Migration).is_proven()
        && any_in_mode(view, BrokerMode::Kraft).is_ruled_out()
}
