//! Whose turn it is in a rolling restart: the node with the lowest id that has not taken the step.
//!
//! All nodes read the same registrations, so they agree without a coordinator.

use std::collections::BTreeSet;

use crate::probe::snapshot::{ErrorKind, NodeId};
use crate::signals::brokers::BROKER_MODE;
use crate::signals::subject::{Subject, ranges};
use crate::signals::values::BrokerMode;
use crate::signals::view::ClusterView;
use crate::signals::{Known, Measurement, SignalResult, measured, unknown};

/// How far a node is with a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    NotTaken,
    /// Stopping, down or starting.
    Restarting,
    Taken,
}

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

/// `nodes` are in the order of the restarts.
pub(crate) fn turn(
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
pub(crate) fn broker_progress(view: &ClusterView<'_>, id: NodeId, has_taken: HasTaken) -> Known<Progress> {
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
