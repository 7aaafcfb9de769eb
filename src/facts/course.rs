//! The facts about the whole cluster: who leads it, and where it is heading.

use crate::facts::node::Witness;
use crate::facts::truth::Truth;
use crate::probe::snapshot::NodeId;

/// Whether the KRaft controllers have a leader. `leadership.rs` decides it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leadership {
    Leader(NodeId, Witness),
    /// A majority responds, and none of them leads. Without a witness, one of the others is assumed not to lead.
    Vacant(Option<Witness>),
    /// Too many controllers have failed. Without a witness, a firewall can hide a quorum that works.
    NoMajority(Option<Witness>),
    /// `ClusterView::live_leader` has the reason.
    Unknown,
}

impl Leadership {
    pub fn has_leader(self) -> Truth {
        match self {
            Self::Leader(..) => Truth::True,
            Self::Vacant(Some(_)) | Self::NoMajority(Some(_)) => Truth::False,
            Self::Vacant(None) | Self::NoMajority(None) | Self::Unknown => Truth::Unknown,
        }
    }

    /// Whether the lack of a leader is proven or assumed.
    pub(crate) fn seems_lost(self) -> bool {
        matches!(self, Self::Vacant(_) | Self::NoMajority(_))
    }
}
