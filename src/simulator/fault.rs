//! Faults of simulated nodes, and their names on the command line.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::time::Duration;

use crate::probe::snapshot::NodeId;
use FaultTarget::{Any, Brokers, Controllers, Strangers};
use strum::IntoStaticStr;

/// [`Fault::ALL`] describes each fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Fault {
    Refuse,
    Silent,
    Slow(Duration),
    Cut,
    /// Sends one byte at a time, with this pause in between.
    Drip(Duration),
    /// The length and the correlation id are valid, the rest is unreadable.
    Garbage,
    OtherCorrelationId,
    Huge,
    LyingCounts,
    #[strum(serialize = "error-35")]
    Error35,
    ClosesAfterFirst,
    OtherCluster,
    FlagOff,
    Lagging,
    TwoLeaders,
    NoLeader,
    EarlyFinalization,
    Unexpected,
    ControllerIdStuck,
    PageRefused,
    PageWithoutMetric,
    PageNotLoaded,
    PageTwoValues,
    PageEndless,
    PageRedirect,
    PageHtml,
    Reassigning,
    /// The broker's replicas are out of sync wherever another replica is in sync.
    UnderReplicated,
    /// The broker lost its disk but still responds. Partitions with this preferred leader are offline.
    Offline,
    /// The broker is running but fenced, so KRaft controllers omit it from the metadata.
    Fenced,
    TopicsHidden,
    SomeTopicsHidden,
    /// A topic can't be deleted. The metrics of the ZooKeeper-based controller count it.
    TopicDeletion,
    /// The node runs the previous release, or 3.6 in a 3.5 cluster.
    OtherRelease,
    ReassignmentsSilent,
    ReassignmentsDenied,
    MetadataErrors,
    /// The controller writes to ZooKeeper too slowly. `ZkWriteBehindLag` grows while it leads.
    WriteBehind,
    EpochMoves,
    NotFetching,
    DualWriteStopped,
    ZookeeperDown,
    /// Topics that are created without options have a single replica.
    SettingsMissing,
    /// A topic prevents the start of Kafka 4.1 and newer.
    SmallSegments,
    FutureRecords,
    /// The broker has clients with Java 0.10.2 and Sarama 1.38, which stop working on Kafka 4.
    OldClients,
    /// The controller runs as an observer of a dynamic quorum.
    NotAdded,
    /// The directory of the controller isn't the one that votes.
    NewDisk,
    /// The file has `controller.quorum.bootstrap.servers` instead of `controller.quorum.voters`.
    NoStaticList,
    /// The file has no `advertised.listeners`, and no node can resolve the own name of the host.
    OtherAddress,
    /// The broker's replicas of the first topic have another id than that topic.
    OtherTopicId,
    /// The znode of the first topic has no id.
    TopicIdLost,
    LongRetentionInZookeeper,
    ShortRetentionInZookeeper,
    ShortRetentionInKraft,
    AclInZookeeper,
    /// The node stops only in the held phase, because a broker that is down earlier prevents the migration.
    Down,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultTarget {
    Any,
    Brokers,
    Controllers,
    /// The fault adds a broker to the cluster.
    Strangers,
}

/// Default delay. Longer than the request timeout of a rehearsal with this fault.
const SLOW: Duration = Duration::from_secs(2);
const DRIP: Duration = Duration::from_millis(10);

impl Fault {
    /// Each fault with the nodes that can have it, and what such a node does.
    pub const ALL: [(Self, FaultTarget, &'static str); 57] = [
        (
            Self::Refuse,
            Any,
            "refuses connections, like a node that has just stopped",
        ),
        (Self::Silent, Any, "accepts connections but never responds"),
        (
            Self::Slow(SLOW),
            Any,
            "responds after 2 s, or after a given time as in slow:3s",
        ),
        (Self::Cut, Any, "closes the connection halfway through each response"),
        (
            Self::Drip(DRIP),
            Any,
            "sends one byte every 10 ms, or at a given interval as in drip:1s",
        ),
        (Self::Garbage, Any, "sends unreadable responses"),
        (Self::OtherCorrelationId, Any, "responds with a wrong correlation id"),
        (Self::Huge, Any, "announces a response of 2 GiB"),
        (
            Self::LyingCounts,
            Any,
            "announces more elements than a response can contain",
        ),
        (
            Self::Error35,
            Any,
            "rejects every version of ApiVersions with UNSUPPORTED_VERSION (35)",
        ),
        (
            Self::ClosesAfterFirst,
            Any,
            "closes the connection after the first response",
        ),
        (Self::OtherCluster, Any, "belongs to another cluster"),
        (Self::FlagOff, Any, "runs without zookeeper.metadata.migration.enable"),
        (
            Self::Lagging,
            Controllers,
            "fetches the metadata log but falls behind the leader",
        ),
        (
            Self::TwoLeaders,
            Controllers,
            "leads in the same epoch as the actual leader",
        ),
        (Self::NoLeader, Controllers, "prevents the election of a leader"),
        (
            Self::EarlyFinalization,
            Controllers,
            "is elected without the migration flag right after the metadata migration",
        ),
        (
            Self::Unexpected,
            Strangers,
            "is an additional broker that --expect-brokers doesn't list",
        ),
        (
            Self::ControllerIdStuck,
            Brokers,
            "always reports the same controller id, instead of a random broker",
        ),
        (
            Self::PageRefused,
            Controllers,
            "has a metrics endpoint that refuses connections",
        ),
        (
            Self::PageWithoutMetric,
            Controllers,
            "has no ZkMigrationState in its metrics",
        ),
        (Self::PageNotLoaded, Controllers, "reports -1 as ZkMigrationState"),
        (
            Self::PageTwoValues,
            Controllers,
            "reports two values of ZkMigrationState",
        ),
        (
            Self::PageEndless,
            Controllers,
            "has a metrics endpoint that never stops sending",
        ),
        (
            Self::PageRedirect,
            Controllers,
            "has a metrics endpoint that redirects to /login",
        ),
        (Self::PageHtml, Controllers, "has a metrics endpoint that returns HTML"),
        (
            Self::Reassigning,
            Brokers,
            "has a partition reassignment that never finishes. Requires two brokers",
        ),
        (Self::UnderReplicated, Brokers, "has replicas that are out of sync"),
        (
            Self::Offline,
            Brokers,
            "lost its disk, which makes partitions offline, but still responds",
        ),
        (Self::Fenced, Brokers, "is running but fenced"),
        (
            Self::TopicsHidden,
            Brokers,
            "returns no topics, as for a user without permissions",
        ),
        (Self::SomeTopicsHidden, Brokers, "omits the first topic"),
        (
            Self::TopicDeletion,
            Brokers,
            "can't delete a topic. Visible in its metrics",
        ),
        (Self::OtherRelease, Any, "runs the previous Kafka release"),
        (
            Self::ReassignmentsSilent,
            Any,
            "never responds to ListPartitionReassignments",
        ),
        (Self::ReassignmentsDenied, Any, "denies ListPartitionReassignments"),
        (Self::MetadataErrors, Controllers, "reports a MetadataErrorCount of 1"),
        (
            Self::WriteBehind,
            Controllers,
            "writes to ZooKeeper too slowly while it leads",
        ),
        (Self::EpochMoves, Controllers, "wins a new election every second"),
        (Self::NotFetching, Controllers, "doesn't fetch the metadata log"),
        (
            Self::DualWriteStopped,
            Controllers,
            "doesn't write changes to ZooKeeper while it leads, although its metrics look healthy",
        ),
        (Self::ZookeeperDown, Any, "uses a ZooKeeper that refuses connections"),
        (
            Self::SettingsMissing,
            Controllers,
            "has Kafka's default of a setting that the brokers have in their files",
        ),
        (
            Self::SmallSegments,
            Brokers,
            "has a topic whose segment.bytes Kafka 4.1 refuses",
        ),
        (
            Self::FutureRecords,
            Brokers,
            "has records from a producer whose clock is two days ahead",
        ),
        (Self::OldClients, Brokers, "has clients that stop working on Kafka 4"),
        (
            Self::NotAdded,
            Controllers,
            "was never added to the dynamic quorum, or was removed from it",
        ),
        (
            Self::NewDisk,
            Controllers,
            "has a new disk, but its old one is still a voter of the dynamic quorum",
        ),
        (
            Self::NoStaticList,
            Any,
            "has no controller.quorum.voters, as in a dynamic quorum",
        ),
        (
            Self::OtherAddress,
            Controllers,
            "advertises an address that isn't in controller.quorum.voters",
        ),
        (
            Self::OtherTopicId,
            Brokers,
            "has replicas with another id than their topic, while it uses ZooKeeper",
        ),
        (
            Self::TopicIdLost,
            Brokers,
            "has a topic whose id an old tool has dropped from ZooKeeper",
        ),
        (
            Self::LongRetentionInZookeeper,
            Brokers,
            "has a topic whose unlimited retention only ZooKeeper has",
        ),
        (
            Self::ShortRetentionInZookeeper,
            Brokers,
            "has a topic whose retention of one hour only ZooKeeper has",
        ),
        (
            Self::ShortRetentionInKraft,
            Brokers,
            "has a topic whose retention of one hour only KRaft has",
        ),
        (
            Self::AclInZookeeper,
            Brokers,
            "has a topic with an ACL that only ZooKeeper has",
        ),
        (
            Self::Down,
            Any,
            "is stopped in the held phase, so that its replicas are out of sync",
        ),
    ];

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether it only tests how kraft-check treats a faulty peer, so that an operator has nothing to rehearse.
    pub fn is_protocol_test(self) -> bool {
        matches!(
            self,
            Self::Cut
                | Self::Drip(_)
                | Self::Garbage
                | Self::OtherCorrelationId
                | Self::Huge
                | Self::LyingCounts
                | Self::Error35
                | Self::ClosesAfterFirst
                | Self::ControllerIdStuck
                | Self::PageNotLoaded
                | Self::PageTwoValues
                | Self::PageEndless
                | Self::PageRedirect
                | Self::PageHtml
                | Self::ReassignmentsSilent
                | Self::ReassignmentsDenied
        )
    }

    pub fn delays_responses(self) -> bool {
        matches!(
            self,
            Self::Silent | Self::Slow(_) | Self::Drip(_) | Self::PageEndless | Self::ReassignmentsSilent
        )
    }

    pub fn target(self) -> FaultTarget {
        Self::ALL
            .into_iter()
            .find(|(fault, ..)| fault.is_same_kind(self))
            .map_or(Any, |(_, target, _)| target)
    }

    /// Ignores the duration of [`Fault::Slow`] and [`Fault::Drip`].
    fn is_same_kind(self, other: Self) -> bool {
        discriminant(&self) == discriminant(&other)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NodeFault {
    pub node: NodeId,
    pub fault: Fault,
}

#[derive(Debug, Clone, Default)]
pub struct Faults(BTreeMap<NodeId, Vec<Fault>>);

impl Faults {
    pub fn add(&mut self, node_fault: NodeFault) {
        self.0.entry(node_fault.node).or_default().push(node_fault.fault);
    }

    /// Removes all faults of this node.
    pub fn clear(&mut self, id: NodeId) {
        self.0.remove(&id);
    }

    pub fn of(&self, id: NodeId) -> &[Fault] {
        self.0.get(&id).map_or(&[], Vec::as_slice)
    }

    /// Ignores the duration of [`Fault::Slow`] and [`Fault::Drip`].
    pub fn has(&self, id: NodeId, fault: Fault) -> bool {
        self.of(id).iter().any(|other| other.is_same_kind(fault))
    }

    /// The first node with this fault.
    pub fn any(&self, fault: Fault) -> Option<NodeId> {
        self.with(fault).next()
    }

    pub fn with(&self, fault: Fault) -> impl Iterator<Item = NodeId> {
        self.0.keys().copied().filter(move |id| self.has(*id, fault))
    }
}
