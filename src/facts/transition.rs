//! What shows that a node without an open port still has a process: the lock of its log directory, or its metrics.
//!
//! A broker opens its port only after it has recovered its logs, which can take hours. It closes the port before it
//! flushes them. In both periods, the network and the rest of the cluster can't tell it from a stopped broker.

use std::time::Duration;

use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::probe::snapshot::trial::NodeProcess;
use crate::probe::snapshot::{Metrics, MetricsOwner, NodeId};
use crate::text::time::exact_duration;

/// The process of the node, if kraft-check runs on its host and has its file.
pub(crate) fn process<'a>(view: &ClusterView<'a>, node: Subject) -> Option<&'a NodeProcess> {
    let trial = view.probe.trial.as_deref().filter(|it| Some(it.id) == node.id())?;
    trial.process()
}

/// What the broker is doing according to its metrics. `None` unless it starts or stops (`BrokerState.java`).
pub(super) fn activity(view: &ClusterView<'_>, node: Subject) -> Option<String> {
    let Subject::Broker(id) = node else { return None };
    let metrics = metrics(view, id)?;
    let state = match metrics.broker_state()? {
        1 => "STARTING",
        2 => "RECOVERY",
        6 => "PENDING_CONTROLLED_SHUTDOWN",
        7 => "SHUTTING_DOWN",
        _ => return None,
    };
    Some(match metrics.remaining_logs() {
        0 => format!("its BrokerState is {state}"),
        1 => format!("its BrokerState is {state}, with 1 log left to recover"),
        count => format!("its BrokerState is {state}, with {count} logs left to recover"),
    })
}

/// ZooKeeper forgets the address of a broker. If only one broker lacks an address, an unlisted one in `-b` is its own.
fn metrics<'a>(view: &ClusterView<'a>, id: NodeId) -> Option<&'a Metrics> {
    let is_only_one_without_address = || {
        let brokers = view.known_brokers.iter();
        brokers.filter(|it| !view.index.brokers.contains_key(it)).eq([&id])
    };
    let own = view.probe.scrapes.iter().find(|scrape| match &scrape.owner {
        MetricsOwner::Id(owner) => *owner == id,
        MetricsOwner::Endpoint(address) => {
            view.unidentified_brokers().any(|node| node.endpoint == *address) && is_only_one_without_address()
        }
    });
    own?.metrics.result.as_ref().ok()
}

/// The evidence for a node that starts or stops, as a clause.
pub(crate) fn describe(view: &ClusterView<'_>, node: Subject) -> String {
    let lock = process(view, node).map(|process| match process.pid.zip(process.started) {
        Some((pid, started)) => {
            let age = format_minutes(view.probe.ended.since(started));
            format!("process {pid}, started {age} ago, holds its log directory but doesn't listen")
        }
        None => "a process holds the lock of its log directory".to_owned(),
    });
    let evidence: Vec<_> = lock.into_iter().chain(activity(view, node)).collect();
    evidence.join(", and ")
}

/// With seconds, `--watch` and `--wait` would print a new line for each probe.
fn format_minutes(age: Duration) -> String {
    match age.as_secs() / 60 {
        0 => "less than a minute".to_owned(),
        minutes => exact_duration(Duration::from_mins(minutes)),
    }
}
