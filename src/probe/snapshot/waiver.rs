//! The findings that a person can waive with `--accept`.

use strum::{EnumIter, IntoEnumIterator, IntoStaticStr};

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
    /// The brokers without a session can reach ZooKeeper, so their restart gives them one.
    BrokerHasSession,
    AuthorizerFits,
    ListenerNamesFit,
    ZookeeperHasTopicIds,
    ReplicasHaveTopicId,
    NoReplacedPartition,
    /// The next file drops a directory of the running node on purpose.
    DirectoriesMoved,
    /// The process of the node hangs in its start or in its shutdown.
    ProcessSettled,
    OnlyChangesOfStep,
    FileInUse,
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
    BrokerAnswers,
    ControllersStopped,
    ControllersStoppedOnPurpose,
    ZookeeperIsQuiet,
    NewDiskChecked,
    /// This waiver counts only for the one broker that the question names.
    MayRestart,
}

impl Waiver {
    pub fn id(self) -> &'static str {
        self.into()
    }

    /// What `--accept-known-defects` waives. It can be left over in a config file, so it never covers more than these.
    pub fn known_defects() -> impl Iterator<Item = Self> {
        Self::iter().filter(|waiver| *waiver <= Self::AddressAdvertised)
    }
}
