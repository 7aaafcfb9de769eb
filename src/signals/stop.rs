//! What happens if a set of processes stops now, and starts again. Every gate that stops a node, and all advice, reads
//! the answer here. A combined node is one process, so the set has node ids without roles.

pub mod controller_lists;
pub mod harms;
pub mod interruptions;
pub mod last_copy;
pub mod majority;

use std::collections::BTreeSet;

use crate::facts::proposal::Stop;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::facts::{Measurement, SignalResult};
use crate::probe::snapshot::NodeId;

/// The node, and the others that the question stops at the same time. For the cluster, those that restart in turn.
pub(crate) fn stopping(view: &ClusterView<'_>, node: Subject) -> BTreeSet<NodeId> {
    match (&view.proposal.stop, node.id()) {
        (Stop::InTurn(ids), None) => ids.clone(),
        (Stop::Together(ids), id) if ids.len() > 1 => ids.iter().copied().chain(id).collect(),
        (_, id) => BTreeSet::from_iter(id),
    }
}

/// The result of a rule that finds a harm. The reason is its example.
#[expect(clippy::unnecessary_wraps, reason = "one of several results")]
fn harmful(reason: impl Into<String>) -> SignalResult<bool> {
    Ok(Measurement::new(true, None).with_examples([reason.into()]))
}
