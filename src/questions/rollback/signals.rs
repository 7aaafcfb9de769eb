//! Signals for the steps of a rollback.

use std::time::Duration;

use crate::probe::snapshot::ErrorKind;
use crate::signals::brokers::BROKER_MODE;
use crate::signals::rollback_step::{RollbackStep, belongs_to_controllers, controllers_stopped, rollback_step};
use crate::signals::turn::{
    HasTaken, Progress, Queue, broker_progress, declared_brokers, queue, registered_brokers, turn,
};
use crate::signals::values::BrokerMode;
use crate::signals::view::{ClusterView, earlier};
use crate::signals::zookeeper::znodes;
use crate::signals::{Known, Measurement, Signal, broker_id, measured, signal, unknown};

pub const ROLLBACK_STEP_KNOWN: Signal<bool> = signal("next step in a rollback", |view, _| {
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

/// Nothing in the cluster tells controllers that were stopped in a rollback from those that have failed.
pub const STOPPED_ON_PURPOSE: Signal<bool> =
    signal("--controllers-stopped", |view, _| measured(view.declared.controllers_stopped, None));

/// Between two probes, at least five seconds apart. A active controller writes twice a second.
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

/// In the rollback, in the rolling restart that is due.
pub const TURN_TO_GO_BACK: Signal<bool> = signal("turn to restart in a rollback", |view, subject| {
    if matches!(rollback_step(view)?, RollbackStep::StopControllers | RollbackStep::DeleteZnodes) {
        let reason = "the controllers and their znodes come first".to_owned();
        return Ok(Measurement::new(false, None).with_examples([reason]));
    }
    turn(view, subject, &queue_to_go_back(view)?)
});

pub(crate) fn queue_to_go_back(view: &ClusterView<'_>) -> Known<Queue> {
    match rollback_step(view)? {
        RollbackStep::LeaveKraft => {
            queue(registered_brokers(view)?, |node| broker_progress(view, broker_id(node)?, HAS_LEFT_KRAFT))
        }
        RollbackStep::StopControllers | RollbackStep::DeleteZnodes => Ok(Queue::new()),
        RollbackStep::LeaveMigration | RollbackStep::Done => queue(declared_brokers(view)?, |node| {
            Ok(match ON_PLAIN_ZOOKEEPER.read(view, node) {
                Ok(is_done) if is_done.value => Progress::Taken,
                Ok(_) => Progress::NotTaken,
                Err(_) => Progress::Restarting,
            })
        }),
    }
}

const HAS_LEFT_KRAFT: HasTaken = |mode| mode <= BrokerMode::Migration;
