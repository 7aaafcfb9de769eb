//! Rules about nodes that stop and start again.
//!
//! Every gate that stops a node, and all advice for a restart, uses this one model of a stop.

pub(crate) mod cut_off_leader;
pub mod harms;
pub mod interruptions;
pub mod majority;
pub mod needed_replicas;
pub mod next_start;
pub(crate) mod old_file;
pub mod outages;
pub mod permission;
pub mod process;
mod silent_nodes;
pub(crate) mod start;
pub mod start_obstacles;
pub(crate) mod stop_checks;
pub mod stuck_leader;
pub mod transition;
pub mod turn;

use std::collections::BTreeSet;

use crate::facts::proposal::Stop;
use crate::rules::prelude::*;

pub(crate) const START_NODE: Remedy = Remedy::new("start-node", "Bring {nodes} back before you restart another node.")
    .kind(RemedyKind::Start)
    .does(Operation::Start);

/// The ids of this node and of the nodes that the question stops at the same time. If the subject is the cluster, the
/// ids of the nodes that restart in turn.
pub(crate) fn stopping(view: &ClusterView<'_>, node: Subject) -> BTreeSet<NodeId> {
    match (&view.proposal.stop, node.id()) {
        (Stop::InTurn(ids), None) => ids.clone(),
        (Stop::Together(ids), id) if ids.len() > 1 => ids.iter().copied().chain(id).collect(),
        (_, id) => BTreeSet::from_iter(id),
    }
}

/// Whether both brokers accept connections, but don't respond to this host.
fn do_both_hang(view: &ClusterView<'_>, one: NodeId, other: NodeId) -> bool {
    [one, other].map(|id| view.observed_life(Subject::Broker(id))) == [Life::Hangs; 2]
}

/// The result of a rule that finds a harm. The reason is its example.
#[expect(clippy::unnecessary_wraps, reason = "one of several results")]
fn harmful(reason: impl Into<String>) -> SignalResult<bool> {
    Ok(Measurement::new(true, None).with_examples([reason.into()]))
}
