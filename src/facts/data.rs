//! What a probe only reads for the checks that need it.

use crate::probe::ContentPlan;
use crate::probe::snapshot::{MetadataLog, Probe};
use crate::probe::topic_ids::has_topic_ids;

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
    /// Whether the probe has left out this data, although the cluster has it. A read that failed has its own error.
    pub(crate) fn is_missing(self, probe: &Probe) -> bool {
        let log = probe.nodes.iter().find_map(|node| node.log.result.as_deref().ok());
        match (self, &probe.content) {
            (Self::TopicIds, _) => {
                probe.topic_ids.was_skipped() && !probe.zookeeper.was_skipped() && probe.nodes.iter().any(has_topic_ids)
            }
            (Self::PartitionStates, Some(content)) => {
                let has_both_sides = content.zookeeper.result.is_ok() && content.kraft.result.is_ok();
                has_both_sides && log.is_some_and(MetadataLog::is_dual_write) && content.outdated_states.is_none()
            }
            (_, Some(_)) => false,
            (_, None) => self.plan().is_due(&probe.zookeeper, log),
        }
    }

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
