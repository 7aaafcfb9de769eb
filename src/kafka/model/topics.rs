//! Topics and reassignments.

mod by_topic;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use foldhash::HashSet;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::kafka::{Error, ErrorKind, NodeId};

/// Brokers of one partition. The usual lists need no allocation, because a cluster can have a million partitions.
pub type Replicas = SmallVec<NodeId, 4>;

/// `Metadata` with all topics. Only degraded partitions are kept one by one: no in-sync leader, a replica out of sync
/// or offline, or an error.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Topics {
    /// Topics for which the user lacks permission are missing.
    pub topics: u32,
    pub partitions: u32,
    /// The partitions of a topic follow each other. Equal lists share their memory.
    #[serde(rename = "not_whole", with = "by_topic")]
    pub degraded: Arc<Vec<Partition>>,
    /// Recordings up to format 13 have at most 10,000 degraded partitions, and the number of the others.
    #[serde(rename = "more_not_whole", default, skip_serializing_if = "is_zero")]
    pub degraded_omitted: u32,
    /// Every broker that has replicas, with the first few of their topics. `None` in older recordings, like the fields
    /// below.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assigned: Option<BTreeMap<NodeId, Vec<Arc<str>>>>,
    /// The load of each broker that has replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loads: Option<BTreeMap<NodeId, Load>>,
    /// Topics that brokers have in their log directories, but that this user isn't allowed to describe. The number of
    /// names is bounded. The field is also `None` if the brokers have no authorizer, because they hide nothing then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hidden: Option<Vec<Arc<str>>>,
    /// The replicas of all partitions that aren't degraded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placement: Option<Arc<[Placement]>>,
    /// Whether `placement` only has the topics that one broker is known to make unavailable.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_placement_partial: bool,
    /// The number of partitions that a broker should lead, because it has their first replica in sync, but doesn't.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub led_by_others: BTreeMap<NodeId, u32>,
}

impl Topics {
    /// Why `degraded` lacks partitions.
    pub(crate) fn omission(&self) -> Option<Error> {
        let message = "this snapshot has only the first degraded partitions";
        (self.degraded_omitted > 0).then(|| Error::new(ErrorKind::NotConfirmed, message))
    }

    /// Whether [`Topics::replica_sets`] is complete.
    pub fn has_all_replicas(&self) -> bool {
        self.placement.is_some() && !self.is_placement_partial && self.omission().is_none()
    }

    /// Whether both lists share their memory, so that it is enough to read one.
    pub(crate) fn shares_partitions(&self, other: &Self) -> bool {
        let placement = |topics: &Self| topics.placement.as_ref().map(|it| it.as_ptr());
        Arc::ptr_eq(&self.degraded, &other.degraded) && placement(self) == placement(other)
    }

    /// Removes the partitions of the other topics. The counts and the loads stay.
    pub(crate) fn retain(&mut self, is_kept: impl Fn(&str) -> bool) {
        self.retain_degraded(|partition| is_kept(&partition.topic));
        let placement = self.placement.take();
        self.placement = placement.map(|all| all.iter().filter(|it| is_kept(&it.topic)).cloned().collect());
    }

    pub fn retain_degraded(&mut self, is_kept: impl Fn(&Partition) -> bool) {
        self.degraded = Arc::new(self.degraded.iter().filter(|it| is_kept(it)).cloned().collect());
    }

    /// The replicas of every partition. Equal sets of one topic can be a single item.
    pub fn replica_sets(&self) -> impl Iterator<Item = ReplicaSet<'_>> {
        let degraded = self.degraded.iter().map(Partition::replica_set);
        self.healthy_replica_sets().chain(degraded)
    }

    /// The distinct sets of replicas of the partitions that aren't degraded, for each topic.
    pub fn healthy_replica_sets(&self) -> impl Iterator<Item = ReplicaSet<'_>> {
        let placements = self.placement.iter().flat_map(|placement| placement.iter());
        placements.flat_map(Placement::replica_sets)
    }

    /// Like [`Self::replica_sets`], if only the numbers of replicas matter. One set stands for similar partitions of a topic.
    pub fn typical_replica_sets(&self) -> impl Iterator<Item = ReplicaSet<'_>> {
        let placements = self.placement.iter().flat_map(|placement| placement.iter());
        let healthy = placements.filter_map(|placement| placement.replica_sets().next());
        let numbers = |it: &Partition| (it.replicas.len(), it.replica_set().in_sync.len());
        let is_similar =
            move |one: &Partition, other: &Partition| one.has_topic_of(other) && numbers(one) == numbers(other);
        let degraded = self.degraded.chunk_by(is_similar).filter_map(<[Partition]>::first);
        healthy.chain(degraded.map(Partition::replica_set))
    }
}

/// The partitions of one topic that are in sync and have the same number of replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Placement {
    pub topic: Arc<str>,
    /// The number of replicas of each partition.
    pub width: usize,
    /// The distinct sets of replicas, one after the other. A list for each set would need five times the memory.
    pub brokers: Box<[NodeId]>,
}

impl Placement {
    fn replica_sets(&self) -> impl Iterator<Item = ReplicaSet<'_>> {
        let sets = self.brokers.chunks(self.width.max(1));
        sets.map(|replicas| ReplicaSet {
            topic: &self.topic,
            replicas,
            in_sync: replicas,
        })
    }
}

/// One or more partitions of a topic.
#[derive(Debug, Clone, Copy)]
pub struct ReplicaSet<'a> {
    pub topic: &'a Arc<str>,
    pub replicas: &'a [NodeId],
    /// Empty without a leader.
    pub in_sync: &'a [NodeId],
}

/// What a broker knows about some topics. Brokers with the same metadata return the same numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LeaderEpochs {
    pub partitions: u32,
    /// The sum of the leader epochs, which every change of a leader increases. `None` before Kafka 2.1.
    pub sum: Option<i64>,
}

/// The leader epoch of a partition in `Metadata`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PartitionEpoch {
    pub topic: Arc<str>,
    pub index: i32,
    pub leader_epoch: i32,
}

impl fmt::Display for PartitionEpoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.index)
    }
}

/// The topics with a replica on a broker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Load {
    pub topics: u32,
    /// The topic that needs the most brokers.
    pub widest: Arc<str>,
    /// The number of replicas of each partition of the widest topic.
    pub replicas: u32,
}

/// The response to `DescribeLogDirs`, which also lists the topics that this user isn't allowed to describe.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LogDirs {
    /// Log directories with an error, such as those on a failed disk.
    pub failed: Vec<String>,
    /// The file systems of the directories without an error. Empty before Kafka 3.3, and in older recordings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub disks: Vec<Disk>,
    /// Topics with a replica on this broker. Not recorded, because [`Topics::hidden`] has what matters.
    #[serde(skip)]
    pub topics: HashSet<Arc<str>>,
    /// The directories of partitions that aren't assigned to this broker. They are only read from ZooKeeper brokers,
    /// for the migration.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub strays: Vec<PartitionDirectory>,
    /// Directories that the broker has loaded, but doesn't use as replicas. Not recorded: they are candidates for
    /// `strays`.
    #[serde(skip)]
    pub unused: Vec<PartitionDirectory>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PartitionDirectory {
    pub log_dir: Arc<str>,
    pub topic: Arc<str>,
    pub index: i32,
}

impl fmt::Display for PartitionDirectory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}-{}", self.log_dir, self.topic, self.index)
    }
}

/// The file system of a log directory, in bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disk {
    pub path: String,
    pub total: u64,
    pub usable: u64,
}

/// The replicas of a broker that is to be removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LeavingBroker {
    pub id: NodeId,
    pub partitions: Vec<Partition>,
    /// The sizes of the replicas. Each size is read from an in-sync replica.
    pub sizes: Vec<ReplicaSize>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplicaSize {
    pub topic: Arc<str>,
    pub index: i32,
    pub bytes: u64,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "required by serde")]
fn is_zero(value: &u32) -> bool {
    *value == 0
}

/// One partition of a topic. The index −1 without replicas stands for an error of the whole topic.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Partition {
    pub topic: Arc<str>,
    pub index: i32,
    /// 0 if there is no error.
    pub error_code: i16,
    /// −1 if the partition has no leader.
    pub leader: NodeId,
    pub replicas: Replicas,
    pub isr: Replicas,
    pub offline: Replicas,
}

impl Partition {
    /// The partitions of a response share the name of their topic, which saves most comparisons of text.
    pub(crate) fn has_topic_of(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.topic, &other.topic) || self.topic == other.topic
    }

    pub fn replica_set(&self) -> ReplicaSet<'_> {
        let in_sync = if self.leader < 0 { &[] } else { self.isr.as_slice() };
        ReplicaSet {
            topic: &self.topic,
            replicas: &self.replicas,
            in_sync,
        }
    }
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.index < 0 {
            f.write_str(&self.topic)
        } else {
            write!(f, "{}-{}", self.topic, self.index)
        }
    }
}

/// A reassignment in progress, from `ListPartitionReassignments`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reassignment {
    pub topic: Arc<str>,
    pub index: i32,
    /// Includes `adding` and `removing`.
    pub replicas: Vec<NodeId>,
    pub adding: Vec<NodeId>,
    pub removing: Vec<NodeId>,
}

impl fmt::Display for Reassignment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.index)
    }
}

/// The partitions that each broker leads, each with its topic and index.
pub type LedPartitions = BTreeMap<NodeId, Vec<(Arc<str>, i32)>>;

/// A topic with the id that the brokers give to their clients (KIP-516).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdentifiedTopic {
    pub name: Arc<str>,
    pub id: [u8; 16],
    pub replicas: Box<[AssignedReplica]>,
}

/// One replica of a partition of some topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AssignedReplica {
    pub broker: NodeId,
    pub index: i32,
    pub is_in_sync: bool,
}

/// A setting that was changed for a single topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TopicSetting {
    pub topic: Arc<str>,
    pub name: String,
    pub value: String,
}

/// The highest timestamp in a partition, in milliseconds since the epoch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HighestTimestamp {
    pub topic: Arc<str>,
    pub index: i32,
    pub timestamp: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MinIsr {
    pub topic: Arc<str>,
    /// Replicas that must be in sync for a write with `acks=all`. `None` if this user isn't allowed to read the value.
    pub min_isr: Option<u32>,
    /// Whether the topic has no override, so that the value of each partition's leader applies.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_inherited: bool,
}

/// The replicas that can become the leader of a partition without in-sync replicas, from `DescribeTopicPartitions`
/// (KIP-966, Kafka 4).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EligibleLeaders {
    pub topic: Arc<str>,
    pub index: i32,
    /// `EligibleLeaderReplicas`: they have every committed record, and the first one that returns is elected.
    pub eligible: Vec<NodeId>,
    /// `LastKnownElr`: the last leader. Without eligible replicas, Kafka elects it even if its disk is empty.
    pub last_known: Vec<NodeId>,
}

/// The end of the log of one replica on one broker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LogEnd {
    pub topic: Arc<str>,
    pub index: i32,
    /// The offset after the last record.
    pub offset: i64,
    /// `None` for an empty replica, and in recordings of format 8 and older.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newest: Option<NewestRecord>,
}

/// The record with the highest timestamp.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewestRecord {
    /// The epoch of the leader that wrote the record. Older releases return the last epoch of the replica.
    pub leader_epoch: i32,
    pub timestamp: i64,
}
