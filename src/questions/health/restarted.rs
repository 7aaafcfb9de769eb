//! Whether nodes have really restarted. A restart command can return before the node gets its signal, and the cluster
//! looks healthy until then.

use std::collections::BTreeMap;

use crate::checks::manual_steps::REPLICATION;
use crate::checks::scope::Subjects;
use crate::checks::step::Stage;
use crate::checks::{Severity, check};
use crate::judge::results::Results;
use crate::probe::snapshot::{Incarnation, NodeId, Snapshot};
use crate::signals::assertion::Assertion;
use crate::signals::process::{NOT_RESTARTED, incarnation};
use crate::signals::subject::Subject;

pub(crate) static RESTARTED: Stage = Stage {
    id: "restarted",
    title: "Nodes restarted",
    complete_when: "each node runs another process than in the snapshot",
    notices: &[],
    step: None,
    checks: &[check("nodes-restarted", Subjects::Cluster, Assertion::Count(NOT_RESTARTED.at_most(0)))
        .severity(Severity::Error)
        .follows_outage()
        .predicate("has restarted the nodes")
        .texts(
            "the nodes have restarted",
            "nodes that haven't restarted yet: {value}{examples}",
            "can't tell whether the nodes have restarted",
        )
        .because("If the next node stops before this one has even begun its restart, both are down together.")
        .source("RegisterBrokerRecord, RegisterControllerRecord: IncarnationId; /brokers/ids in ZooKeeper")
        .manual_steps(&[REPLICATION])
        .remedy(
            "wait-for-restart",
            "Wait. If nothing changes, make sure that the restart command has reached the node.",
        )],
};

/// The error says why the snapshot can't prove a later restart.
pub(crate) fn former_processes(nodes: &[Subject], before: &Snapshot) -> Result<BTreeMap<NodeId, Incarnation>, String> {
    let view = &Results::of(before);
    let ids = nodes.iter().filter_map(|node| Some((node, node.id()?)));
    ids.map(|(node, id)| match incarnation(view, id) {
        _ if !view.has_broker_role(id) && !view.known_controllers.contains(&id) => Err(format!("it has no {node}")),
        Ok(incarnation) => Ok((id, incarnation)),
        Err(failure) => Err(format!("it doesn't show the process of {node}: {}", failure.error.message)),
    })
    .collect()
}
