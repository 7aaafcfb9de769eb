//! Whose turn it is in a rolling restart: the node with the lowest id that has not taken the step.
//!
//! All nodes read the same registrations, so they agree without a coordinator.

use std::collections::BTreeSet;

use crate::probe::snapshot::{ErrorKind, NodeId};
use crate::questions::upgrade::signals::RUNS_TARGET;
use crate::signals::brokers::BrokerMode;
use crate::signals::leader::Leader;
use crate::signals::log::LeaderLog;
use crate::signals::phase::Phase;
use crate::signals::rollback_step::{ON_PLAIN_ZOOKEEPER, RollbackStep, rollback_step};
use crate::signals::subject::{Subject, ranges};
use crate::signals::view::ClusterView;
use crate::signals::{
    BROKER_MODE, Known, Measurement, Signal, SignalResult, ZK_MIGRATION_READY, broker_id, controller_id, is_caught_up,
    measured, signal, unknown,
};

/// How far a node is with a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    NotTaken,
    /// Stopping, down or starting.
    Restarting,
    Taken,
}

pub const IN_MIGRATION_MODE: Signal<bool> = signal("registration in migration mode", |view, subject| {
    has_taken(broker_progress(view, broker_id(subject)?, HAS_LEFT_ZOOKEEPER)?)
});

pub const IN_KRAFT_MODE: Signal<bool> = signal("registration in KRaft mode", |view, subject| {
    has_taken(broker_progress(view, broker_id(subject)?, RUNS_KRAFT)?)
});

pub const WITHOUT_MIGRATION_FLAG: Signal<bool> = signal("no migration flag, and caught up", |view, subject| {
    has_taken(controller_progress(view, controller_id(subject)?)?)
});

pub const TURN_TO_ENTER_MIGRATION: Signal<bool> = signal("turn to restart in migration mode", |view, subject| {
    turn(subject, declared_brokers(view)?, |node| broker_progress(view, broker_id(node)?, HAS_LEFT_ZOOKEEPER))
});

pub const TURN_TO_RUN_KRAFT: Signal<bool> = signal("turn to restart in KRaft mode", |view, subject| {
    turn(subject, registered_brokers(view)?, |node| broker_progress(view, broker_id(node)?, RUNS_KRAFT))
});

/// On the way back to ZooKeeper, in the rolling restart that is due.
pub const TURN_TO_GO_BACK: Signal<bool> =
    signal("turn to restart on the way back", |view, subject| match rollback_step(view)? {
        RollbackStep::LeaveKraft => {
            turn(subject, registered_brokers(view)?, |node| broker_progress(view, broker_id(node)?, HAS_LEFT_KRAFT))
        }
        RollbackStep::StopControllers | RollbackStep::DeleteZnodes => {
            let reason = "the controllers and their znodes come first".to_owned();
            Ok(Measurement::new(false, None).with_examples([reason]))
        }
        RollbackStep::LeaveMigration | RollbackStep::Done => turn(subject, declared_brokers(view)?, |node| {
            Ok(match ON_PLAIN_ZOOKEEPER.read(view, node) {
                Ok(is_done) if is_done.value => Progress::Taken,
                Ok(_) => Progress::NotTaken,
                Err(_) => Progress::Restarting,
            })
        }),
    });

/// The leader comes last: its restart causes an election, which finalizes the migration.
pub const TURN_TO_FINALIZE: Signal<bool> = signal("turn to restart without the migration flag", |view, subject| {
    let leader = view.live_leader()?.id();
    let mut controllers: Vec<NodeId> = view.voters.union(&view.expected_controllers).copied().collect();
    controllers.sort_by_key(|id| (*id == leader, *id));
    turn(subject, controllers.into_iter().map(Subject::Controller), |node| {
        controller_progress(view, controller_id(node)?)
    })
});

/// In the order of the printed steps: controllers before brokers. The leader is the last of the controllers, so that there is
/// a single election.
pub const TURN_TO_UPGRADE: Signal<bool> = signal("turn to get the new release", |view, subject| {
    let leader = view.live_leader().ok().map(Leader::id);
    // Before the migration, the addresses in `-C` can belong to controllers that don't exist yet.
    let mut controllers: Vec<NodeId> =
        view.known_controllers.iter().copied().filter(|_| view.phase() != Phase::OnZookeeper).collect();
    controllers.sort_by_key(|id| (Some(*id) == leader, *id));
    let brokers = view.known_brokers.iter().copied().filter(|id| !controllers.contains(id)).map(Subject::Broker);
    let nodes: Vec<Subject> = controllers.iter().copied().map(Subject::Controller).chain(brokers).collect();
    let own = match subject {
        Subject::Broker(id) if controllers.contains(&id) => Subject::Controller(id),
        subject => subject,
    };
    turn(own, nodes, |node| upgrade_progress(view, node))
});

type HasTaken = fn(BrokerMode) -> bool;
const HAS_LEFT_ZOOKEEPER: HasTaken = |mode| mode >= BrokerMode::Migration;
const RUNS_KRAFT: HasTaken = |mode| mode == BrokerMode::Kraft;
const HAS_LEFT_KRAFT: HasTaken = |mode| mode <= BrokerMode::Migration;

/// ZooKeeper brokers aren't registered with the controllers, so nothing shows a broker that is down.
fn declared_brokers(view: &ClusterView<'_>) -> Known<Vec<Subject>> {
    let Some(declared) = &view.declared.brokers else {
        let message = format!(
            "--expect-brokers is required, because a ZooKeeper broker that is down isn't listed (listed now: {})",
            ranges(&view.known_brokers).join(",")
        );
        return unknown(ErrorKind::NoExpectation, message, None);
    };
    Ok(declared.iter().copied().map(Subject::Broker).collect())
}

fn registered_brokers(view: &ClusterView<'_>) -> Known<Vec<Subject>> {
    let registered = view.log()?.records.brokers.iter().map(|broker| broker.id);
    let brokers: BTreeSet<NodeId> = match &view.declared.brokers {
        Some(declared) => declared.clone(),
        None => registered.chain(view.known_brokers.iter().copied()).collect(),
    };
    Ok(brokers.into_iter().map(Subject::Broker).collect())
}

fn has_taken(progress: Progress) -> SignalResult<bool> {
    measured(progress == Progress::Taken, None)
}

/// `nodes` are in the order of the restarts.
fn turn(
    subject: Subject,
    nodes: impl IntoIterator<Item = Subject>,
    progress: impl Fn(Subject) -> Known<Progress>,
) -> SignalResult<bool> {
    let (mut first, mut restarting, mut is_known) = (None, None, false);
    for node in nodes {
        is_known |= node == subject;
        match progress(node)? {
            Progress::Taken => {}
            Progress::NotTaken => _ = first.get_or_insert(node),
            Progress::Restarting => _ = restarting.get_or_insert(node),
        }
    }
    if !is_known {
        return unknown(ErrorKind::NoExpectation, format!("{subject} isn't one of the expected nodes"), None);
    }
    let reason = match (restarting, first) {
        (Some(node), _) => format!("{node} is down or starting"),
        (None, Some(node)) if node == subject => return measured(true, None),
        (None, Some(node)) => format!("{node} comes first"),
        (None, None) => "no restart is due".to_owned(),
    };
    Ok(Measurement::new(false, None).with_examples([reason]))
}

/// A broker counts only with its current registration, because the controllers fence it until it has caught up.
fn broker_progress(view: &ClusterView<'_>, id: NodeId, has_taken: HasTaken) -> Known<Progress> {
    let log = view.log()?;
    let Ok(mode) = BROKER_MODE.read(view, Subject::Broker(id)) else { return Ok(Progress::Restarting) };
    // Without the migration flag, a broker doesn't use the registration that it may still have.
    let registration = log.broker(id).filter(|_| mode.upper_bound() > BrokerMode::Zookeeper);
    if registration.is_some_and(|it| it.fenced || it.in_controlled_shutdown) {
        return Ok(Progress::Restarting);
    }
    if !has_taken(mode.value) {
        return Ok(Progress::NotTaken);
    }
    let is_current = registration.is_some_and(|it| it.migrating == (mode.value == BrokerMode::Migration));
    Ok(if is_current { Progress::Taken } else { Progress::Restarting })
}

/// A node that responds with the new release must also have caught up.
fn upgrade_progress(view: &ClusterView<'_>, node: Subject) -> Known<Progress> {
    if view.node(node).is_err() {
        return Ok(Progress::Restarting);
    }
    if !RUNS_TARGET.read(view, node)?.value {
        return Ok(Progress::NotTaken);
    }
    let is_ready = match node {
        Subject::Controller(id) if view.voters.contains(&id) => is_caught_up(view, id),
        Subject::Broker(id) => {
            let registration = |log: LeaderLog<'_>| log.broker(id).map(|it| it.fenced || it.in_controlled_shutdown);
            view.log().ok().and_then(registration) != Some(true)
        }
        _ => true,
    };
    Ok(if is_ready { Progress::Taken } else { Progress::Restarting })
}

fn controller_progress(view: &ClusterView<'_>, id: NodeId) -> Known<Progress> {
    let subject = Subject::Controller(id);
    view.live_leader()?;
    Ok(match ZK_MIGRATION_READY.read(view, subject) {
        Ok(flag) if is_caught_up(view, id) => {
            if flag.value {
                Progress::NotTaken
            } else {
                Progress::Taken
            }
        }
        _ => Progress::Restarting,
    })
}
