//! The facts about one node. `mode.rs`, `standing.rs` and `life.rs` decide them.

use crate::facts::truth::Truth;
use crate::facts::values::BrokerMode;
use crate::probe::contact::Contact;

/// The mode of a broker, from the most reliable source that is available.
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

    /// The last known mode, even of a broker that is down. `None` if nothing shows the mode.
    pub(crate) fn last(self) -> Option<BrokerMode> {
        match self {
            Self::Reported(mode) | Self::Registered(mode) | Self::Former(mode) => Some(mode),
            Self::OnlyKraft => Some(BrokerMode::Kraft),
            Self::WithUnknownFlag | Self::Unknown => None,
        }
    }
}

/// Who confirms a fact.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Witness {
    /// The node itself responds.
    Response,
    /// The broker responds at an address that it doesn't advertise.
    OtherAddress,
    /// A combined node responds on its broker port.
    BrokerPort,
    /// The brokers list each other, and KRaft brokers report the active controller.
    Brokers,
    /// The active controller knows who fetches its log, and who sends heartbeats.
    Controllers,
    /// The active controller changes `/migration` twice a second.
    Zookeeper,
}

/// Whether the process of a node runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Life {
    Runs(Witness),
    /// The cluster counts on the node. That lasts for some seconds after a failure.
    SeemsToRun,
    /// The address accepts connections, but doesn't respond to this host. A proxy for a stopped node can do that too.
    Hangs,
    /// The node has a process, but no open port. A start would fail, and a restart would interrupt a recovery.
    StartsOrStops,
    /// Only this host or only the cluster reports that the node is gone. An answer that relies on this states it.
    SeemsStopped,
    /// The node refuses connections, and the witness has lost it.
    Stopped(Witness),
    Unknown(Contact),
}

impl Life {
    /// The life that the contact alone suggests, without what the cluster reports about the node.
    pub(crate) fn without_witness(contact: Contact) -> Self {
        match contact {
            Contact::Responds => Self::Runs(Witness::Response),
            Contact::Refused => Self::SeemsStopped,
            Contact::Silent => Self::Hangs,
            _ => Self::Unknown(contact),
        }
    }

    pub fn is_stopped(self) -> Truth {
        match self {
            Self::Runs(_) | Self::StartsOrStops => Truth::False,
            Self::Stopped(_) => Truth::True,
            Self::SeemsToRun | Self::Hangs | Self::SeemsStopped | Self::Unknown(_) => Truth::Unknown,
        }
    }

    /// Whether the stop is proven or assumed. Answers call such a node "down".
    pub(crate) fn seems_stopped(self) -> bool {
        matches!(self, Self::Stopped(_) | Self::SeemsStopped)
    }

    /// Whether the node seems stopped, or is starting or stopping. The rest of the cluster notices no difference.
    pub(crate) fn seems_offline(self) -> bool {
        self.seems_stopped() || self == Self::StartsOrStops
    }

    /// Whether the node seems offline or hangs.
    pub(crate) fn seems_failed(self) -> bool {
        self.seems_offline() || self == Self::Hangs
    }

    /// Whether the node seems to have failed, or its host doesn't respond and the cluster doesn't count on the node.
    pub(crate) fn may_have_failed(self) -> bool {
        self.seems_failed() || matches!(self, Self::Unknown(contact) if contact.is_connection_failure())
    }

    /// Whether this host can't query the node, and nothing shows a failure.
    pub(crate) fn is_out_of_reach(self) -> bool {
        self != Self::Runs(Witness::Response) && !self.seems_failed()
    }
}

/// What the other nodes report about a node. A value is unknown if its witness wasn't read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Standing {
    /// Whether a broker is listed and not fenced, or a voter fetches from the leader. That lasts for some seconds after
    /// a stop.
    pub is_member: Truth,
    /// Whether any broker gives its clients the address of this broker.
    pub is_listed: Truth,
    /// Whether the controllers have the metadata, and keep this broker from leading partitions.
    pub is_fenced: Truth,
    /// Whether the broker is in its controlled shutdown. It still responds then, and its controller still votes.
    pub is_shutting_down: Truth,
    /// Whether the registration that the broker uses is fenced or shutting down, also before the metadata migration.
    pub is_in_transit: Truth,
}
