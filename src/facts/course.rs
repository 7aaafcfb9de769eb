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

/// The next step in a rollback.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RollbackStep {
    /// Restart the KRaft brokers in migration mode.
    LeaveKraft,
    StopControllers,
    /// Delete `/controller` and `/migration`, so that a broker becomes the controller.
    DeleteZnodes,
    /// Restart the brokers without the migration flag.
    LeaveMigration,
    /// Every broker uses ZooKeeper without the migration flag, and one of them is the controller.
    Done,
}

/// Whether a rollback has begun. `direction.rs` decides it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Direction {
    /// Empty if nothing suggests a rollback.
    pub(super) signs: Vec<Sign>,
}

/// What a rollback leaves behind. Except for the last one, each sign can have another cause, which only a person knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sign {
    /// All brokers are in migration mode, and a snapshot of the metadata log hides since when.
    HistoryHidden,
    /// Brokers have entered migration mode later than a migration would have made them.
    BrokersReturned,
    /// No controller shows any activity, and no broker is known to run KRaft.
    ControllersGone,
    /// The brokers are back on ZooKeeper, but `/migration` is left. Removed controllers then look like stopped ones.
    ZnodeLeft,
    /// `/controller` and `/migration` have been deleted, so the controllers must stay stopped.
    ZnodesDeleted,
}

impl Direction {
    pub fn shows(&self, sign: Sign) -> bool {
        self.signs.contains(&sign)
    }
}
