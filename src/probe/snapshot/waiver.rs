//! The findings that a person can waive with `--accept`.

use std::fmt;

use ring::digest::{SHA256, digest};
use strum::{EnumIter, IntoStaticStr};

use crate::kafka::NodeId;

/// Each waiver is named like the id that a report shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Waiver {
    ReleaseKeepsMetadata,
    ReleaseSound,
    OldClients,
    SettingsConfirmed,
    AddressAdvertised,
    DynamicSettingsKept,
    NoStrayDirectory,
    CoordinatorsLoaded,
    /// The service starts the node with a newer Java than that of its process.
    JavaSupported,
    BrokerFlagOff,
    /// The brokers without a session can reach ZooKeeper, so their restart gives them one.
    BrokerHasSession,
    AuthorizerFits,
    ListenerNamesFit,
    ControllerIsAsStrict,
    ControllersCompared,
    ZookeeperHasTopicIds,
    ZookeeperWasRead,
    ReplicasHaveTopicId,
    SameAccess,
    SameRetention,
    AccessCompared,
    BrokersHaveAuthorizer,
    NoReplacedPartition,
    /// The next file drops a directory of the running node on purpose.
    DirectoriesMoved,
    /// The process of the node hangs in its start or in its shutdown.
    ProcessSettled,
    /// The stopped node in the question has no process.
    ProcessEnded,
    /// The stopped broker in the question still has the records of its last in-sync replicas.
    LastReplicaOnDisk,
    /// The broker is the last in-sync replica, because its followers can't connect to it.
    FollowersConnect,
    StuckLeaderHandsOver,
    /// The controllers have an older metadata log than in the snapshot in `--since` on purpose.
    MetadataLost,
    SoakAttemptNotChecked,
    MetadataIsDurable,
    OnlyChangesOfStep,
    FileInUse,
    RestartReachesNode,
    RestartStopsOneNode,
    // The following waivers cover doubts about a `server.properties`.
    FileFitsStep,
    FileIsValid,
    FileFitsCluster,
    DiskFits,
    FileReadable,
    ListenersOpen,
    NodeLoginWorks,
    PlugInsLoad,
    ClientsKeepAccess,
    NodeHasLogins,
    // The following waivers cover the risks of a rollback.
    RollbackAllowed,
    ControllersWork,
    ZookeeperCompared,
    ZookeeperGetsChanges,
    ZookeeperHasContent,
    ZookeeperHasTopics,
    ZookeeperCanStore,
    ZookeeperHasPartitions,
    ZookeeperHasEpochs,
    ZookeeperKnowsReplicas,
    NoReassignment,
    ReplicasCaughtUp,
    /// The broker counts as stopped. Without an id, this waiver covers every broker that doesn't respond, except
    /// those in `--own-restarts`.
    BrokerAnswers(Option<NodeId>),
    /// This waiver only counts with an id.
    ControllerAnswers(Option<NodeId>),
    ControllersStopped,
    ControllersStoppedOnPurpose,
    ZookeeperIsQuiet,
    NewDiskChecked,
    /// Writes may fail during each restart, for lack of a broker that has been given up.
    MayRestart,
    /// The restart of the one broker that the question names may take partitions offline.
    RestartAnyway,
    /// One flaw in the next file of a node.
    #[strum(disabled)]
    Flaw {
        check: &'static str,
        code: FlawCode,
    },
}

/// Stands for what a flaw says, so that it stays the same from one question to the next.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct FlawCode(u32);

impl FlawCode {
    const DIGITS: usize = 6;

    pub(crate) fn of(text: &str) -> Self {
        let digest = digest(&SHA256, text.as_bytes());
        let bytes = digest.as_ref().iter().take(Self::DIGITS / 2);
        Self(bytes.fold(0, |code, byte| code << 8 | u32::from(*byte)))
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let is_code = text.len() == Self::DIGITS && text.bytes().all(|it| it.is_ascii_hexdigit());
        u32::from_str_radix(text, 16).ok().filter(|_| is_code).map(Self)
    }
}

impl fmt::Display for FlawCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:0digits$x}", self.0, digits = Self::DIGITS)
    }
}

impl Waiver {
    pub fn id(self) -> &'static str {
        match self {
            Self::Flaw { check, .. } => check,
            _ => self.into(),
        }
    }

    /// Limits the waiver to this node, if it can name one.
    #[must_use]
    pub fn of_node(self, node: Option<NodeId>) -> Self {
        match self {
            Self::BrokerAnswers(_) => Self::BrokerAnswers(node),
            Self::ControllerAnswers(_) => Self::ControllerAnswers(node),
            other => other,
        }
    }
}

/// The value of `--accept`.
impl fmt::Display for Waiver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::BrokerAnswers(Some(node)) | Self::ControllerAnswers(Some(node)) => write!(f, "{}:{node}", self.id()),
            Self::Flaw { check, code } => write!(f, "{check}:{code}"),
            _ => f.write_str(self.id()),
        }
    }
}
