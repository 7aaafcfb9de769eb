//! Signals for the steps of a rollback.

use std::time::Duration;

use crate::facts::brokers::{ANSWERS_AS_BROKER, REPORTED_CONTROLLER};
use crate::facts::control::is_controlled_by;
use crate::facts::course::RollbackStep;
use crate::facts::generation;
use crate::facts::life::seems_out_of_service;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::{BROKER_MODE, any_in_mode};
use crate::facts::rollback_step::{belongs_to_controllers, controllers_stopped, rollback_step};
use crate::facts::standing::{is_fenced, is_shutting_down};
use crate::facts::statements::{are_controllers_given_up, are_znodes_read_by_hand, is_given_up, is_restart_forced};
use crate::facts::values::ReportedController;
use crate::facts::view::earlier;
use crate::facts::zookeeper::{LAG_MAX, MIGRATION_ZNODE_LEFT, znodes};
use crate::framework::step::{Progress, Queue};
use crate::kafka::model::Generation;
use crate::rules::brokers::old_metadata::MISSES_UPDATES;
use crate::rules::content::{have_writes_stopped, is_comparing};
use crate::rules::prelude::*;
use crate::rules::quorum::elections::REPEATED_ELECTIONS;
use crate::rules::restarts::turn::{queue, registered_brokers, turn, zookeeper_brokers};
use crate::rules::server_file::NextFile;
use crate::rules::topics::reported::out_of_sync;
use crate::rules::zookeeper::dual_write::is_in_large_change;
use crate::rules::zookeeper::lag::{METADATA_LOST, lag_behind_brokers};

pub const ROLLBACK_STEP_KNOWN: Signal<bool> = signal("next step in a rollback", |view, _| {
    rollback_step(view)?;
    measured(true, None)
});

/// If the znodes can't be read and a person has checked them by hand, a KRaft controller is assumed to own
/// `/controller`.
pub const WITHOUT_KRAFT_CONTROLLER: Signal<bool> = signal("no KRaft controller in ZooKeeper", |view, _| {
    match znodes(view, "/controller") {
        Ok((znodes, evidence)) => measured(!belongs_to_controllers(znodes), evidence),
        Err(_) if are_znodes_read_by_hand(view) => measured(false, None),
        Err(failure) => Err(failure),
    }
});

/// The state of the migration, also if the controllers have lost it or don't respond. After the finalization, they
/// write nothing to ZooKeeper. So it isn't finalized if ZooKeeper is as far as the KRaft brokers.
pub const STATE_FOR_ROLLBACK: Signal<ZkMigrationState> = signal("ZkMigrationState", |view, subject| {
    let state = MIGRATION_STATE.read(view, subject);
    let was_migrated = MIGRATION_ZNODE_LEFT.truth(view, subject).is_proven();
    let is_lost = was_migrated
        && state
            .as_ref()
            .is_ok_and(|it| it.upper_bound() == ZkMigrationState::PreMigration);
    if !is_lost && state.as_ref().is_ok_and(|state| state.upper.is_none()) {
        return state;
    }
    if view
        .brokers()
        .any(|node| generation(node) == Some(Generation::KraftOnly))
    {
        return measured(ZkMigrationState::Kafka4, None);
    }
    let is_in_migration_mode =
        any_in_mode(view, BrokerMode::Migration).is_proven() && !any_in_mode(view, BrokerMode::Kraft).is_proven();
    match lag_behind_brokers(view) {
        _ if is_in_migration_mode => measured(ZkMigrationState::Migration, None),
        Some(lag) if lag <= LAG_MAX => measured(ZkMigrationState::Migration, znodes(view, "/migration")?.1),
        Some(lag) => unknown(
            ErrorKind::NotLoaded,
            format!("ZooKeeper is {lag} metadata records behind the brokers"),
            None,
        ),
        None if is_lost => unknown(ErrorKind::NotLoaded, METADATA_LOST, None),
        None => state,
    }
});

/// If a rolling restart is impossible, the example of the measurement gives the reason.
pub const ROLLING_RESTART_POSSIBLE: Signal<bool> =
    signal(
        "controllers that command the brokers",
        |view, _| match obstacle_to_rolling_restart(view) {
            Some(reason) => Ok(Measurement::new(false, None).with_examples([reason])),
            None => measured(true, view.live_leader()?.evidence("LeaderId")),
        },
    );

fn obstacle_to_rolling_restart(view: &ClusterView<'_>) -> Option<String> {
    view.once
        .obstacle_to_rolling_restart
        .get_or_init(|| find_obstacle(view))
        .clone()
}

fn find_obstacle(view: &ClusterView<'_>) -> Option<String> {
    let running = || {
        view.known_brokers
            .iter()
            .copied()
            .filter(|id| !view.life(Subject::Broker(*id)).may_have_failed())
    };
    let reason = if is_controlled_by(view, Control::Broker).is_proven() {
        "a broker is already the controller"
    } else if REPEATED_ELECTIONS.truth(view, Subject::Quorum).is_proven() {
        "they elect a new leader every few seconds"
    } else if view.leadership().seems_lost() {
        "they have no leader"
    } else if view.log_shows(|log| log.records.awaits_migration()).is_proven() {
        "they have lost their metadata log"
    } else if is_comparing(view) {
        "they are comparing ZooKeeper with their metadata"
    } else if is_in_large_change(view) {
        "they are still writing one change to ZooKeeper"
    } else if have_writes_stopped(view).is_proven() {
        "they no longer write to ZooKeeper"
    } else if running().all(|id| is_fenced(view, id).is_proven()) {
        "every broker is fenced"
    } else if let Some(broker) = running().find(|id| is_without_commands(view, *id)) {
        return Some(format!("broker {broker} has got no metadata from them"));
    } else {
        let broker = running().find(|id| misses_commands(view, *id))?;
        return Some(format!("broker {broker} no longer gets metadata from them"));
    };
    Some(reason.to_owned())
}

/// Whether a broker in migration mode reports no controller. A fenced broker doesn't count, because it may just have
/// started.
fn is_without_commands(view: &ClusterView<'_>, id: NodeId) -> bool {
    let reported = REPORTED_CONTROLLER.read(view, Subject::Broker(id));
    view.mode(id).is(BrokerMode::Migration).is_proven()
        && !is_fenced(view, id).is_proven()
        && reported.is_ok_and(|reported| reported.value == ReportedController::Nobody)
}

/// Whether a broker in migration mode misses the controller's updates. Such a broker would never learn that it leads
/// the partitions of the next broker that stops.
fn misses_commands(view: &ClusterView<'_>, id: NodeId) -> bool {
    view.mode(id).is(BrokerMode::Migration).is_proven()
        && !is_fenced(view, id).is_proven()
        && MISSES_UPDATES.truth(view, Subject::Broker(id)).is_proven()
}

/// Whether a person has accepted that the KRaft brokers restart at the same time, and that is necessary.
pub(super) fn must_return_together(view: &ClusterView<'_>) -> bool {
    are_controllers_given_up(view) && are_kraft_brokers_stuck(view)
}

/// Whether brokers run KRaft, but can't return one at a time.
pub(super) fn are_kraft_brokers_stuck(view: &ClusterView<'_>) -> bool {
    any_in_mode(view, BrokerMode::Kraft).is_proven()
        && !ROLLING_RESTART_POSSIBLE.truth(view, Subject::Quorum).is_proven()
}

/// A question about a broker that is down is about its start, whichever step the rollback has reached.
pub(super) fn asks_about_start(view: &ClusterView<'_>, node: Option<Subject>) -> bool {
    node.and_then(Subject::id)
        .is_some_and(|id| seems_out_of_service(view, id))
}

pub const BROKER_RUNS: Signal<bool> = signal("running broker", |view, subject| {
    if view.life(subject).seems_failed() {
        measured(false, None)
    } else {
        ANSWERS_AS_BROKER.read(view, subject)
    }
});

/// Every controller that a broker knows refuses connections, or has no DNS record. A timeout proves nothing.
pub const CONTROLLERS_STOPPED: Signal<bool> = signal("stopped controllers", |view, _| controllers_stopped(view));

/// Nothing in the cluster tells controllers that were stopped in a rollback from those that have failed.
pub const STOP_CONFIRMED: Signal<bool> = signal("--controllers-stopped", |view, _| {
    measured(view.declared.controllers_stopped, None)
});

/// Compares two probes that are at least five seconds apart. An active controller writes `/migration` twice a second.
pub const MIGRATION_ZNODE_UNCHANGED: Signal<bool> = signal("unchanged /migration", |view, _| {
    if rollback_step(view)? != RollbackStep::DeleteZnodes {
        return unknown(ErrorKind::NotApplicable, "the controllers are running", None);
    }
    let (current, evidence) = znodes(view, "/migration")?;
    let earlier = earlier(view)?;
    let (previous, _) = znodes(earlier, "/migration")?;
    if view.probe.began.since(earlier.probe.began) < STANDSTILL {
        return unknown(
            ErrorKind::NotConfirmed,
            "the two probes are less than 5 s apart",
            evidence,
        );
    }
    measured(current.migration == previous.migration, evidence)
});

/// How long `/migration` must stay unchanged. It is slightly less than the delay of the second probe, because clocks
/// are adjusted.
const STANDSTILL: Duration = Duration::from_millis(4_900);

/// Registrations don't matter, so a broker in migration mode isn't done. Neither is one without a controller.
pub const ON_PLAIN_ZOOKEEPER: Signal<bool> = signal("ZooKeeper mode without the migration flag", |view, subject| {
    let mode = BROKER_MODE.read(view, subject)?;
    measured(
        mode.upper_bound() == BrokerMode::Zookeeper && is_controlled_by(view, Control::Broker).is_proven(),
        mode.evidence,
    )
});

/// Whether the question has a finished file for migration mode, and the broker already runs in that mode.
pub const BACK_WITH_FILE: Signal<bool> = signal("migration mode, as in the file", |view, subject| {
    let is_for_first_step =
        |file: NextFile<'_, '_>| file.trial.changes.is_none() && file.settings.mode() == Mode::Migration;
    let has_file = NextFile::of(view, subject).is_some_and(is_for_first_step);
    let is_back = view.mode(broker_id(subject)?).is(BrokerMode::Migration).is_proven();
    measured(
        has_file && is_back && !view.standing(subject).is_in_transit.is_proven(),
        None,
    )
});

/// Whether the broker is next in the rolling restart that the rollback has reached.
pub const TURN_TO_GO_BACK: Signal<bool> = signal("turn to restart in a rollback", |view, subject| {
    let reason = match rollback_step(view)? {
        RollbackStep::StopControllers | RollbackStep::DeleteZnodes => "the controllers and their znodes come first",
        _ if must_return_together(view) => "all KRaft brokers restart together, so ask without a node",
        _ if is_restart_forced(view) && queue_to_go_back(view)?.contains(&(subject, Progress::NotTaken)) => {
            return measured(true, None);
        }
        _ => return turn(view, subject, &queue_to_go_back(view)?),
    };
    Ok(Measurement::new(false, None).with_examples([reason.to_owned()]))
});

/// Brokers with replicas out of sync come first, because the others might not be allowed to stop before.
pub(crate) fn queue_to_go_back(view: &ClusterView<'_>) -> Known<Queue> {
    let (mut brokers, goal) = match rollback_step(view)? {
        RollbackStep::LeaveKraft if view.log().is_ok() => (registered_brokers(view)?, BrokerMode::Migration),
        RollbackStep::LeaveKraft => (Scope::ExpectedBrokers.resolve(view), BrokerMode::Migration),
        RollbackStep::StopControllers | RollbackStep::DeleteZnodes => return Ok(Queue::new()),
        RollbackStep::LeaveMigration | RollbackStep::Done => (zookeeper_brokers(view)?, BrokerMode::Zookeeper),
    };
    let out_of_sync = out_of_sync(view);
    brokers.retain(|node| node.id().is_some_and(|id| !is_given_up(view, id)));
    brokers.sort_by_key(|node| !node.id().is_some_and(|id| out_of_sync.contains(&id)));
    queue(view, brokers, |node| {
        Ok(match BROKER_MODE.read(view, node) {
            Ok(_) if goal == BrokerMode::Migration && is_shutting_down(view, broker_id(node)?).is_proven() => {
                Progress::Restarting
            }
            Ok(mode) if mode.upper_bound() <= goal => Progress::Taken,
            Ok(_) => Progress::NotTaken,
            Err(_) => Progress::Restarting,
        })
    })
}
