//! Whose turn it is in a rolling restart: the first node that has not taken the step, or with `--at-once` several.
//!
//! All nodes read the same registrations, so they agree without a coordinator.

pub mod rounds;

use std::collections::BTreeSet;

use crate::facts::leader::Leader;
use crate::facts::life::require_reached;
use crate::facts::mode::BROKER_MODE;
use crate::facts::subject::{Subject, ranges};
use crate::facts::values::{BrokerMode, Phase};
use crate::facts::view::ClusterView;
use crate::facts::{Known, Measurement, SignalResult, unknown};
use crate::probe::snapshot::{ErrorKind, NodeId};
use crate::signals::turn::rounds::Line;

/// How far a node is with a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    NotTaken,
    /// Stopping, down or starting.
    Restarting,
    Taken,
}

/// The nodes of a rolling restart, in the order in which they restart one at a time.
pub type Queue = Vec<(Subject, Progress)>;

pub(crate) type HasTaken = fn(BrokerMode) -> bool;

/// ZooKeeper brokers aren't registered with the controllers, so nothing shows a broker that is down.
pub(crate) fn declared_brokers(view: &ClusterView<'_>) -> Known<Vec<Subject>> {
    let Some(declared) = &view.declared.brokers else {
        let message = format!(
            "--expect-brokers is required, because a ZooKeeper broker that is down isn't listed (listed now: {})",
            ranges(&view.known_brokers).join(",")
        );
        return unknown(ErrorKind::NoExpectation, message, None);
    };
    Ok(declared.iter().copied().map(Subject::Broker).collect())
}

pub(crate) fn registered_brokers(view: &ClusterView<'_>) -> Known<Vec<Subject>> {
    let registered = view.log()?.records.brokers.iter().map(|broker| broker.id);
    let brokers: BTreeSet<NodeId> = match &view.declared.brokers {
        Some(declared) => declared.clone(),
        None => registered.chain(view.known_brokers.iter().copied()).collect(),
    };
    Ok(brokers.into_iter().map(Subject::Broker).collect())
}

pub(crate) fn queue(
    nodes: impl IntoIterator<Item = Subject>,
    progress: impl Fn(Subject) -> Known<Progress>,
) -> Known<Queue> {
    nodes.into_iter().map(|node| Ok((node, progress(node)?))).collect()
}

/// The controllers before the brokers. The leader is the last of the controllers, so that there is a single election.
pub(crate) fn all_nodes(view: &ClusterView<'_>) -> Vec<Subject> {
    let leader = view.live_leader().ok().map(Leader::id);
    // Before the migration, the addresses in `-C` can belong to controllers that don't exist yet.
    let mut controllers: Vec<NodeId> =
        view.known_controllers.iter().copied().filter(|_| view.phase() != Phase::OnZookeeper).collect();
    controllers.sort_by_key(|id| (Some(*id) == leader, *id));
    let brokers = view.known_brokers.iter().copied().filter(|id| !controllers.contains(id)).map(Subject::Broker);
    controllers.iter().copied().map(Subject::Controller).chain(brokers).collect()
}

/// If it isn't the turn of the node, the reason is the example.
pub(crate) fn turn(view: &ClusterView<'_>, subject: Subject, queue: &Queue) -> SignalResult<bool> {
    if queue.iter().all(|(node, _)| *node != subject) {
        return unknown(ErrorKind::NoExpectation, format!("{subject} isn't one of the expected nodes"), None);
    }
    let obstacle = match view.declared.at_once {
        Some(at_once) => Line::new(view, queue, at_once)?.obstacle(view, subject)?,
        None => obstacle_in_single_file(subject, queue),
    };
    Ok(Measurement::new(obstacle.is_none(), None).with_examples(obstacle))
}

fn obstacle_in_single_file(subject: Subject, queue: &Queue) -> Option<String> {
    let first = |wanted| queue.iter().find(|(_, progress)| *progress == wanted).map(|(node, _)| *node);
    match (first(Progress::Restarting), first(Progress::NotTaken)) {
        (Some(node), _) => Some(format!("{node} is down or starting")),
        (None, Some(node)) => (node != subject).then(|| format!("{node} comes first")),
        (None, None) => Some(NOTHING_DUE.to_owned()),
    }
}

const NOTHING_DUE: &str = "no restart is due";

/// A broker counts only with its current registration, because the controllers fence it until it has caught up.
pub(crate) fn broker_progress(view: &ClusterView<'_>, id: NodeId, has_taken: HasTaken) -> Known<Progress> {
    let log = view.log()?;
    let Ok(mode) = BROKER_MODE.read(view, Subject::Broker(id)) else {
        return require_reached(view, Subject::Broker(id)).map(|()| Progress::Restarting);
    };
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
