//! The records of the metadata log (`__cluster_metadata`) that matter for a migration.
//!
//! Topics, settings and ACLs are in [`crate::probe::snapshot::content`].

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::kafka::content::Item;
use crate::probe::snapshot::{Endpoint, NodeId};

/// Read from the active controller, up to its high watermark. Times are in milliseconds since the epoch, by the
/// leader's clock.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MetadataLog {
    pub leader: NodeId,
    pub epoch: i32,
    /// The end offset of the committed records, exclusive.
    pub high_watermark: i64,
    /// End offset of the snapshot, exclusive. `None` if the log was read from its first record.
    pub snapshot_end: Option<i64>,
    /// Bytes read in this probe.
    pub bytes: u64,
    pub last_append: i64,
    /// When the leader was elected, or a later time. `None` if unknown, as in older recordings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub epoch_began: Option<i64>,
    /// Timestamp of the last record other than `NoOpRecord`. For a snapshot, the timestamp of the last record that it
    /// covers. `None` if unknown.
    pub last_change: Option<i64>,
    /// Offset of the transaction that is open at the high watermark (KIP-868). The metadata migration is one
    /// transaction, and takes effect at its end.
    pub transaction: Option<i64>,
    /// `ZkMigrationStateRecord`s, oldest first. A snapshot contains only the last one before its end offset.
    pub states: Vec<StateRecord>,
    /// Finalized features by name, from `FeatureLevelRecord`.
    pub features: Vec<(String, i16)>,
    /// Ordered by id. Includes fenced and dead brokers.
    pub brokers: Vec<Registration>,
    /// Ordered by id. Requires Kafka 3.7 and `metadata.version` 3.7-IV0 or newer.
    pub controllers: Vec<ControllerRegistration>,
    /// The number of topics. `None` in older recordings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topics: Option<u32>,
    /// The records that set a setting, an ACL, a quota or a SCRAM credential. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_items: Option<u32>,
    /// When the newest broker in the snapshot registered, from a separate `Fetch`. If this record is deleted, the time
    /// of the oldest remaining one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newest_registration: Option<i64>,
    /// When a broker in migration mode last registered, even if it runs KRaft now. `None` if the records that were read
    /// have no such registration, and in recordings of format 10 and older.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_migrating_registration: Option<i64>,
    /// The brokers that have registered a new log directory in KRaft mode during the dual write. A snapshot of the log
    /// hides earlier registrations, so there can be more.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub new_disks_in_kraft: BTreeSet<NodeId>,
    /// The ACLs and subscriptions that ZooKeeper can't store. `None` unless the last state is [`MIGRATION`], and in
    /// older recordings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unstorable: Option<Vec<Item>>,
}

/// Values of `ZkMigrationState` in Kafka 3.5 to 3.9 (`ZkMigrationState.java`). The migration goes 2, 1, 3. Kafka 3.4
/// swaps 1 and 2.
pub const NONE: i8 = 0;
pub const MIGRATION: i8 = 1;
pub const PRE_MIGRATION: i8 = 2;
pub const POST_MIGRATION: i8 = 3;

impl MetadataLog {
    /// Whether the metadata has not been migrated yet.
    pub fn awaits_migration(&self) -> bool {
        self.states.last().is_some_and(|record| record.state == PRE_MIGRATION)
    }

    /// Whether the controllers must write every change to ZooKeeper.
    pub fn is_dual_write(&self) -> bool {
        self.states.last().is_some_and(|record| record.state == MIGRATION)
    }

    /// The time since the last restart of a broker, or a shorter time.
    pub fn newest_registration_age(&self) -> Option<Duration> {
        let age = self.last_append.checked_sub(self.newest_registration_at()?)?;
        u64::try_from(age).ok().map(Duration::from_millis)
    }

    /// When the newest broker registered, or a later time. `None` if unknown, and without a broker.
    pub fn newest_registration_at(&self) -> Option<i64> {
        let newest = self.brokers.iter().max_by_key(|broker| broker.epoch)?;
        let is_in_snapshot = self.snapshot_end.is_some_and(|end| newest.epoch < end);
        if is_in_snapshot {
            self.newest_registration
        } else {
            Some(newest.at)
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StateRecord {
    /// `None` if the record is in the snapshot.
    pub offset: Option<i64>,
    /// Timestamp of the record. In a snapshot, the timestamp of the last record that it covers.
    pub at: i64,
    /// [`NONE`], [`MIGRATION`], [`PRE_MIGRATION`] or [`POST_MIGRATION`].
    pub state: i8,
}

/// A broker's `RegisterBrokerRecord` with all later changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Registration {
    pub id: NodeId,
    /// Broker epoch: the offset of the registration.
    pub epoch: i64,
    /// Id of the broker process, in the format of `Uuid.java`.
    pub incarnation: String,
    /// `IsMigratingZkBroker`: registered as a ZooKeeper broker in migration mode.
    pub migrating: bool,
    /// Missing heartbeats, or not caught up yet.
    pub fenced: bool,
    pub in_controlled_shutdown: bool,
    /// Time of the registration, with the same exception for snapshots as [`StateRecord::at`].
    pub at: i64,
    pub listeners: Vec<Listener>,
    /// Supported range of `metadata.version`. For a broker in migration mode, both ends are its
    /// `inter.broker.protocol.version`.
    pub metadata_version: Option<(i16, i16)>,
    /// Ids of the log directories (3.7 and newer), in the format of `Uuid.java`.
    pub log_dirs: Vec<String>,
}

/// From `RegisterControllerRecord`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ControllerRegistration {
    pub id: NodeId,
    /// Id of the controller process, in the format of `Uuid.java`. `None` in older recordings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incarnation: Option<String>,
    /// Whether the controller was started with `zookeeper.metadata.migration.enable`.
    pub zk_migration_ready: bool,
    /// See [`Registration::at`].
    pub at: i64,
    pub listeners: Vec<Listener>,
    /// Supported range of `metadata.version`. `None` in older recordings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata_version: Option<(i16, i16)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listener {
    pub name: String,
    pub endpoint: Endpoint,
    /// From `SecurityProtocol.java`: 0 `PLAINTEXT`, 1 `SSL`, 2 `SASL_PLAINTEXT`, 3 `SASL_SSL`.
    pub security_protocol: i16,
}
