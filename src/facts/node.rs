//! The facts about one node. `mode.rs`, `standing.rs` and `life.rs` decide them.

use crate::facts::truth::Truth;
use crate::facts::values::BrokerMode;

/// The mode of a broker, by its best source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KnownMode {
    /// The broker responds.
    Reported(BrokerMode),
    /// The broker responds and uses ZooKeeper, but doesn't report its migration flag.
    WithUnknownFlag,
    /// The broker doesn't respond, and can only run KRaft. It is a combined node, or the cluster needs Kafka 4.
    OnlyKraft,
    /// The broker doesn't respond, but the controllers still get the heartbeats of this registration.
    Registered(BrokerMode),
    /// The registration is fenced. The broker can have returned to ZooKeeper since.
    Former(BrokerMode),
    /// `ClusterView::broker` has the reason.
    Unknown,
}

impl KnownMode {
    /// Whether the broker runs in this mode now, which only its response shows.
    pub fn is(self, wanted: BrokerMode) -> Truth {
        match self {
            Self::Reported(mode) => (mode == wanted).into(),
            Self::WithUnknownFlag if wanted == BrokerMode::Kraft => Truth::False,
            _ => Truth::Unknown,
        }
    }

    /// Also for a broker that is down. `None` if nothing shows the mode.
    pub(crate) fn last(self) -> Option<BrokerMode> {
        match self {
            Self::Reported(mode) | Self::Registered(mode) | Self::Former(mode) => Some(mode),
            Self::OnlyKraft => Some(BrokerMode::Kraft),
            Self::WithUnknownFlag | Self::Unknown => None,
        }
    }
}
