//! What ZooKeeper says about the controller and the migration.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::kafka::model::Metadata;
use crate::kafka::model::topics::Reassignment;
use crate::kafka::response::{Response, Timestamp};
use crate::kafka::{Endpoint, Error, NodeId};

/// The znodes of the migration. Every format has `controller` and `migration`, so a recording without them is damaged.
/// Otherwise, it would claim that these znodes are deleted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Znodes {
    /// The ZooKeeper server that responded.
    pub server: Endpoint,
    /// The other servers of the ensemble that don't work. Only read with [`crate::probe::Plan::ensemble`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failing_servers: Vec<(Endpoint, Error)>,
    /// From `/cluster/id`. `None` if there is no such znode.
    pub cluster_id: Option<String>,
    /// `None` without an active controller.
    #[serde(deserialize_with = "Option::deserialize")]
    pub controller: Option<ControllerZnode>,
    /// `None` before the first migration.
    #[serde(deserialize_with = "Option::deserialize")]
    pub migration: Option<MigrationZnode>,
    /// From `/controller_epoch`, which every election increases. `None` in recordings of format 4 and older.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controller_epoch: Option<i32>,
    /// From `/admin/reassign_partitions`. `None` if the brokers report reassignments, which they do from Kafka 2.4 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reassignments: Option<Vec<Reassignment>>,
    /// When each broker registered, from `/brokers/ids`. It is only read before a stop, while a wait looks for the end
    /// of a stop, and at health depth during a migration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub brokers: Option<BTreeMap<NodeId, String>>,
    /// The other entries of `/brokers/ids`, each with its first listener that has our security protocol.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub other_brokers: BTreeMap<NodeId, Option<Endpoint>>,
    /// When `/migration` was last written, by the clock of ZooKeeper. `None` without that znode, and in recordings of
    /// format 8 and older.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_write: Option<Timestamp>,
    /// When `/migration` was created, by the clock of ZooKeeper. `None` without that znode, and in recordings of format
    /// 10 and older.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub migration_created: Option<Timestamp>,
    /// How often a broker has ever registered in `/brokers/ids`. `None` if unknown, as in recordings of format 10 and
    /// older.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broker_sessions: Option<i64>,
    /// The value of `--zookeeper`, which is all there is if no node reports `zookeeper.connect`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub given_address: Option<String>,
}

impl Znodes {
    /// Whether ZooKeeper has the id that this broker reports. A probe only sends further requests to such a ZooKeeper.
    pub(crate) fn has_cluster_of(&self, broker: &Response<Metadata>) -> bool {
        self.cluster_id.is_some()
            && broker
                .result
                .as_ref()
                .is_ok_and(|metadata| metadata.cluster_id == self.cluster_id)
    }

    /// `None` if `/controller` doesn't exist, or belongs to the KRaft controllers.
    pub(crate) fn controlling_broker(&self) -> Option<NodeId> {
        self.controller
            .filter(|znode| znode.kraft_epoch < 0)
            .map(|znode| znode.id)
    }

    /// Whether the KRaft controllers have taken `/controller`, but haven't finished the metadata migration.
    pub(crate) fn is_migration_interrupted(&self) -> bool {
        let has_taken_over = self.controller.is_some() && self.controlling_broker().is_none();
        has_taken_over && self.migration.is_some() && self.written_offset().is_none()
    }

    /// The last offset of the metadata log that ZooKeeper has. `None` if it has got nothing from KRaft controllers.
    pub(crate) fn written_offset(&self) -> Option<i64> {
        self.migration?.offset.filter(|offset| *offset >= 0)
    }
}

/// `/controller`, which belongs to the active controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ControllerZnode {
    pub id: NodeId,
    /// −1 if a ZooKeeper broker is the controller.
    pub kraft_epoch: i32,
}

/// `/migration`, in which the controllers note their progress.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MigrationZnode {
    /// The last offset of the metadata log that was written to ZooKeeper. −1 before the metadata migration, `None` if
    /// the znode is empty.
    pub offset: Option<i64>,
    /// Epoch of the KRaft controller that wrote last, which is also the epoch of the partitions in ZooKeeper.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controller_epoch: Option<i32>,
    /// The epoch of the record at `offset`. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub record_epoch: Option<i32>,
}

/// The epoch of the broker that is the controller, next to those in the states of some partitions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ControllerEpochs {
    /// From `/controller_epoch`, which is read after the states.
    pub current: i32,
    /// The transaction that wrote `/controller_epoch`.
    pub epoch_zxid: i64,
    /// The transaction that wrote `/controller`. An election writes both znodes at once. `None` during an election.
    pub controller_zxid: Option<i64>,
    /// The state with the highest epoch. `None` if no state was found.
    pub highest: Option<StateEpoch>,
}

/// `controller_epoch` in the state of a partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StateEpoch {
    pub topic: Arc<str>,
    pub index: i32,
    pub epoch: i32,
}

/// A ZooKeeper next to controllers whose metadata log has no migration. The topics are only compared if it has the id
/// of the cluster, and no offset in `/migration`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FormerZookeeper {
    /// The address in the format of `zookeeper.connect`.
    pub address: String,
    pub znodes: Znodes,
    /// The topics that the controllers have with the same id.
    pub shared_topics: u32,
    /// The other topics, sorted.
    pub own_topics: Vec<Arc<str>>,
}
