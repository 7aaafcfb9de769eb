//! Whether nodes have really restarted. A restart command can return before the node gets its signal, and the cluster
//! looks healthy until then.

use std::collections::BTreeMap;

use crate::probe::snapshot::Incarnation;
use crate::rules::manual_steps::REPLICATION;
use crate::rules::prelude::*;
use crate::rules::restarts::process::{NOT_RESTARTED, incarnation};

pub(crate) static RESTARTED_CHECKS: &[Check] = &[check(Definition {
    id: "nodes-restarted",
    scope: Scope::Cluster,
    span: Span::Only(Moment::Argument),
    assertion: NOT_RESTARTED.at_most(0),
    failure: Failure::UnlessOutage(Severity::Error),
    predicate: "has restarted the nodes",
    passed: "the nodes have restarted",
    failed: "nodes that haven't restarted yet[: {value}]{examples}",
    unknown: "can't tell whether the nodes have restarted",
    because: "If the next node stops before this one has even begun its restart, both are down together.",
    source: "RegisterBrokerRecord, RegisterControllerRecord: IncarnationId; /brokers/ids in ZooKeeper",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new(
        "wait-for-restart",
        "Wait. If nothing changes, make sure that the restart command has reached the node.",
    ),
})];

/// The error says why the snapshot can't prove a later restart.
pub(crate) fn former_processes(nodes: &[Subject], before: &Snapshot) -> Result<BTreeMap<NodeId, Incarnation>, String> {
    let view = &ClusterView::latest(before);
    let ids = nodes.iter().filter_map(|node| Some((node, node.id()?)));
    ids.map(|(node, id)| match incarnation(view, id) {
        _ if !view.knows_broker(id) && !view.known_controllers.contains(&id) => Err(format!("it has no {node}")),
        Ok(incarnation) => Ok((id, incarnation)),
        Err(failure) => Err(format!(
            "it doesn't show the process of {node}: {}",
            failure.error.message
        )),
    })
    .collect()
}
