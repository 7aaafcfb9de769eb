//! Detects addresses and node ids that are probably wrong, while a wait continues.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::facts::subject::Subject;
use crate::probe::contact::Contact;
use crate::probe::snapshot::{Node, NodeId, Probe, Snapshot};
use crate::questions::wait::event::NAMES_MAX;

/// A wait ends after this time if no configured host can be resolved. Containers can start before their DNS records
/// exist.
const UNRESOLVED_MAX: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub struct AddressCheck {
    has_response: bool,
    /// Whether any configured host could be resolved.
    has_resolved: bool,
    reported: BTreeSet<String>,
}

impl AddressCheck {
    /// Returns new problems, up to and including the first probe with a response. Later, a missing node is probably
    /// restarting.
    pub fn after(&mut self, snapshot: &Snapshot, only: Option<Subject>) -> Vec<String> {
        if self.has_response {
            return Vec::new();
        }
        let Some(probe) = snapshot.probes.last() else {
            return Vec::new();
        };
        self.has_response = probe.nodes.iter().any(Node::responds);
        self.has_resolved |= probe
            .nodes
            .iter()
            .any(|node| node.found.is_none() && !is_unresolved(node));
        let hosts = probe.nodes.iter().filter(|node| is_unresolved(node));
        let mut problems: Vec<String> = hosts.map(|node| format!("{}: unknown host", node.endpoint)).collect();
        problems.extend(
            unknown_nodes(probe, snapshot, only)
                .into_iter()
                .map(|node| format!("waiting for {node} to join the cluster")),
        );
        problems.retain(|problem| self.reported.len() < NAMES_MAX && self.reported.insert(problem.clone()));
        problems
    }

    /// Whether every configured host has been unknown for so long that waiting doesn't help.
    pub fn are_unusable(&self, elapsed: Duration) -> bool {
        !self.has_resolved && elapsed >= UNRESOLVED_MAX
    }
}

fn is_unresolved(node: &Node) -> bool {
    Contact::of(node) == Contact::UnknownHost
}

/// Expected nodes that neither a broker nor the quorum lists.
fn unknown_nodes(probe: &Probe, snapshot: &Snapshot, only: Option<Subject>) -> Vec<Subject> {
    let brokers: BTreeSet<NodeId> = probe
        .broker_lists()
        .flat_map(|list| list.iter())
        .map(|(id, _)| *id)
        .collect();
    let quorums = probe.nodes.iter().filter_map(Node::quorum_info);
    let voters: BTreeSet<NodeId> = quorums
        .flat_map(|quorum| &quorum.voters)
        .map(|voter| voter.id)
        .collect();
    let expected = &snapshot.expected;
    let expected_brokers = expected.brokers.iter().flatten().copied().map(Subject::Broker);
    let expected_controllers = expected.controllers.iter().flatten().copied().map(Subject::Controller);
    let nodes: BTreeSet<Subject> = expected_brokers.chain(expected_controllers).chain(only).collect();
    let is_unknown = |node: &Subject| match node {
        Subject::Broker(id) => !brokers.is_empty() && !brokers.contains(id),
        Subject::Controller(id) => !voters.is_empty() && !voters.contains(id),
        Subject::Quorum | Subject::Cluster => false,
    };
    nodes.into_iter().filter(is_unknown).collect()
}
