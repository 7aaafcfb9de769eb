//! The process of a node: whether it has restarted, and its rack.

use crate::facts::life::require_reached;
use crate::facts::mode::{is_on_zookeeper, uses_plain_zookeeper};
use crate::probe::node::BROKER_RACK;
use crate::probe::snapshot::Incarnation;
use crate::probe::zookeeper::as_zookeeper_error;
use crate::rules::prelude::*;
use crate::rules::settings::reported::configs;

/// What identifies the running process of a node. Unknown if neither ZooKeeper nor the metadata log shows it.
pub(crate) fn incarnation(view: &ClusterView<'_>, id: NodeId) -> Known<Incarnation> {
    let znodes = view.probe.zookeeper.result.as_ref();
    let in_zookeeper = znodes
        .ok()
        .and_then(|znodes| znodes.brokers.as_ref()?.get(&id).cloned());
    // A broker without the migration flag doesn't renew the registration that it may still have.
    let log = if uses_plain_zookeeper(view, id).is_proven() {
        None
    } else {
        view.log().ok()
    };
    let of_broker = match &log {
        Some(log) if view.knows_broker(id) => log.broker(id).map(|broker| broker.incarnation.clone()),
        _ => None,
    };
    let in_log = of_broker.or_else(|| log?.controller(id)?.incarnation.clone());
    if in_zookeeper.is_some() || in_log.is_some() {
        return Ok(Incarnation { in_zookeeper, in_log });
    }
    if view.broker(id).is_err() && view.controller(id).is_err() {
        // Only a node that is down has no process. Otherwise, its old process would later look like a new one.
        let node = if view.knows_broker(id) {
            Subject::Broker(id)
        } else {
            Subject::Controller(id)
        };
        return require_reached(view, node).map(|()| Incarnation::default());
    }
    if is_on_zookeeper(view, id).is_proven() {
        znodes
            .map_err(as_zookeeper_error)
            .or_else(|error| unavailable(error, None))?;
        return unknown(ErrorKind::NotShown, "its registration in ZooKeeper wasn't read", None);
    }
    view.log()?;
    unknown(
        ErrorKind::NotShown,
        "it isn't registered, which controllers are only from metadata.version 3.7 on",
        None,
    )
}

/// The nodes of `--restarted-since` that still run the same process.
pub const NOT_RESTARTED: Signal<u64> = signal("number of nodes that haven't restarted", |view, _| {
    let mut unchanged = Vec::new();
    for (id, former) in &view.declared.former_processes {
        if !has_restarted(view, *id, former)? {
            unchanged.push(format!("node {id}"));
        }
    }
    Ok(Measurement::count(&unchanged, None))
});

pub(crate) fn has_restarted(view: &ClusterView<'_>, id: NodeId, former: &Incarnation) -> Known<bool> {
    let now = incarnation(view, id)?;
    // The metadata log comes first, because a new session in ZooKeeper needs no restart.
    let pairs = [(&former.in_log, &now.in_log), (&former.in_zookeeper, &now.in_zookeeper)];
    match pairs.iter().find_map(|(former, now)| former.as_ref().zip(now.as_ref())) {
        Some((former, now)) => Ok(former != now),
        None if *former == Incarnation::default() || now == Incarnation::default() => Ok(now != Incarnation::default()),
        None => unknown(
            ErrorKind::NotShown,
            "only ZooKeeper shows one process, and only the metadata log the other",
            None,
        ),
    }
}

pub(crate) fn rack<'a>(view: &ClusterView<'a>, broker: NodeId) -> Known<Option<&'a str>> {
    Ok(configs(view, Subject::Broker(broker))?.0.value(BROKER_RACK))
}

/// The brokers with this `broker.rack`. A broker that is down closes the gate for the others anyway.
pub(crate) fn brokers_in_rack(view: &ClusterView<'_>, name: &str) -> Known<Vec<Subject>> {
    let mut brokers = Vec::new();
    for id in view.known_brokers.iter().copied().filter(|id| view.broker(*id).is_ok()) {
        if rack(view, id)? == Some(name) {
            brokers.push(Subject::Broker(id));
        }
    }
    Ok(brokers)
}
