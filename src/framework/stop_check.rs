//! The checks that a step only has while the stop of a node is due.

use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::check::Check;

/// Unlike the other checks of a step, its subjects depend on the nodes that stop. It only appears in an answer if it
/// closes the gate.
#[derive(Debug, Clone, Copy)]
pub struct StopCheck {
    pub check: &'static Check,
    pub about: About,
}

#[derive(Debug, Clone, Copy)]
pub enum About {
    /// Each node in the question, in each of its roles. Only a known failure counts, and it comes first in the answer.
    NamedNodes,
    /// The subjects that the function chooses. Its argument is the node that stops, or the cluster if the nodes restart
    /// in turn.
    Chosen(fn(&ClusterView<'_>, Subject) -> Vec<Subject>),
    /// The new connections of the node that stops. Any node can be at fault, so the finding is about the cluster.
    Connections,
}
