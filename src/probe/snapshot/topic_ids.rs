//! The topics whose id differs between the brokers, ZooKeeper and the replicas.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::kafka::model::topics::{AssignedReplica, IdentifiedTopic};
use crate::kafka::{Error, NodeId};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TopicIds {
    /// Sorted by name. All other topics have the same id wherever it was read.
    pub suspects: Vec<SuspectTopic>,
    /// Why the znodes of the topics weren't read.
    pub zookeeper_error: Option<Error>,
    /// The ZooKeeper brokers that were asked about their replicas.
    pub brokers: BTreeMap<NodeId, Result<(), Error>>,
    /// All topics, sorted by name, for the comparison with the disks of a node. Not recorded.
    #[serde(skip)]
    pub topics: Arc<[IdentifiedTopic]>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SuspectTopic {
    pub name: Arc<str>,
    /// The id that the brokers return in `Metadata`.
    pub id: String,
    /// `None` if it wasn't read.
    pub znode: Option<TopicZnode>,
    /// The number of replicas that were asked for their id.
    pub asked: usize,
    /// The replicas that have another id.
    pub refusing: Vec<AssignedReplica>,
}

/// `/brokers/topics/TOPIC`
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TopicZnode {
    /// The version of the znode. A repair only overwrites this version.
    pub version: i32,
    pub data: TopicAssignment,
}

/// `TopicZNode` in `ZkData.scala`. Tools before Kafka 2.8 write only the partitions.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TopicAssignment {
    #[serde(default)]
    pub topic_id: Option<String>,
    #[serde(default)]
    pub partitions: BTreeMap<i32, Vec<NodeId>>,
    #[serde(default)]
    pub adding_replicas: BTreeMap<i32, Vec<NodeId>>,
    #[serde(default)]
    pub removing_replicas: BTreeMap<i32, Vec<NodeId>>,
}
