//! What a probe only reads for the checks that need it.

use crate::probe::ContentPlan;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Data {
    /// The ids of the topics, in ZooKeeper and on the replicas.
    TopicIds,
    /// The content of ZooKeeper before the metadata migration.
    Zookeeper,
    /// The content of ZooKeeper and of the metadata log.
    BothSides,
    /// Like `BothSides`, with the state of each partition.
    PartitionStates,
}

impl Data {
    /// Every gate reads the ids of the topics.
    pub(crate) fn plan(self) -> ContentPlan {
        match self {
            Self::TopicIds => ContentPlan::Never,
            Self::Zookeeper => ContentPlan::BeforeMigration,
            Self::BothSides => ContentPlan::DuringDualWrite,
            Self::PartitionStates => ContentPlan::Rollback,
        }
    }
}
