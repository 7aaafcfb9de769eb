//! Replays metadata records into the migration states, registrations and features that they define.
//!
//! A transaction takes effect at its end, and an aborted transaction has no effect (KIP-868).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use crate::kafka::protocol;
use crate::kafka::protocol::records::content::{
    ACL, CLIENT_QUOTA, CONFIG, ContentRecord, REMOVE_TOPIC, SCRAM_CREDENTIAL, TOPIC,
};
use crate::kafka::protocol::{Batch, RawRecord, Record, RecordEndpoint, SnapshotId};
use crate::probe::metadata_log::content::ContentImage;
use crate::probe::snapshot::content::{KraftContent, check_size};
use crate::probe::snapshot::log::MIGRATION;
use crate::probe::snapshot::{
    ControllerRegistration, Endpoint, Error, ErrorKind, Listener, MetadataLog, NodeId, Registration, StateRecord,
};

/// The limit applies to brokers and to controllers separately. No cluster has that many.
const REGISTRATIONS_MAX: usize = 10_000;
/// Memory for registrations and features, in bytes. Enough for 10,000 brokers with three listeners each. An open
/// transaction and a report each need the same amount again.
const IMAGE_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Only this many of the newest state records are kept. A migration has three.
const STATES_MAX: usize = 16;

#[derive(Debug, Default)]
pub(crate) struct Replay {
    /// Set if all content is replayed. ZooKeeper has got the records up to this offset.
    pub(crate) content_written: Option<i64>,
    /// Whether the content includes the states of the partitions.
    pub(crate) has_states: bool,
    image: Image,
    /// First offset of the open transaction, and the image before it.
    open: Option<(i64, Box<Image>)>,
    snapshot_end: Option<i64>,
    snapshot_footer: bool,
    /// Timestamp of the last record that the snapshot covers. Its own records have the time of its creation.
    snapshot_timestamp: Option<i64>,
    /// Timestamps of the last record and of the last record other than `NoOpRecord`. Both include aborted transactions.
    last_append: i64,
    last_change: Option<i64>,
    /// See [`MetadataLog::newest_registration`].
    pub(crate) newest_registration: Option<i64>,
    next: i64,
    last_epoch: i32,
    /// Timestamp of the first record in this epoch, or of the last one that the snapshot covers.
    epoch_began: Option<i64>,
}

/// State at an offset, similar to Kafka's `MetadataImage`.
#[derive(Debug, Clone, Default)]
struct Image {
    states: Vec<StateRecord>,
    features: BTreeMap<String, i16>,
    brokers: BTreeMap<NodeId, Registration>,
    controllers: BTreeMap<NodeId, ControllerRegistration>,
    /// See [`MetadataLog::last_migrating_registration`].
    last_migrating_registration: Option<i64>,
    /// See [`MetadataLog::new_disks_in_kraft`].
    new_disks_in_kraft: BTreeSet<NodeId>,
    topics: u32,
    other_items: u32,
    /// Unless all content is replayed, this has only the items that ZooKeeper can't store.
    content: ContentImage,
    /// Size of `features`, `brokers` and `controllers`, in bytes.
    memory_bytes: usize,
}

impl Replay {
    /// Starts again from the first record.
    pub(crate) fn clear(&mut self) {
        *self = Self {
            content_written: self.content_written,
            has_states: self.has_states,
            ..Self::default()
        };
    }

    pub(crate) fn next(&self) -> i64 {
        self.next
    }

    pub(crate) fn last_epoch(&self) -> i32 {
        self.last_epoch
    }

    /// Excludes the records of an open transaction.
    fn committed(&self) -> &Image {
        self.open.as_ref().map_or(&self.image, |(_, previous)| previous)
    }

    pub(crate) fn to_content(&self) -> KraftContent {
        self.committed()
            .content
            .to_content(self.content_written.unwrap_or(i64::MAX))
    }

    pub(crate) fn to_metadata_log(&self) -> MetadataLog {
        let image = self.committed();
        MetadataLog {
            high_watermark: self.next,
            snapshot_end: self.snapshot_end,
            last_append: self.last_append,
            epoch_began: self.epoch_began,
            last_change: self.last_change,
            transaction: self.open.as_ref().map(|(offset, _)| *offset),
            states: image.states.clone(),
            features: image.features.clone().into_iter().collect(),
            brokers: image.brokers.values().cloned().collect(),
            controllers: image.controllers.values().cloned().collect(),
            topics: Some(image.topics),
            other_items: Some(image.other_items),
            newest_registration: self.newest_registration,
            last_migrating_registration: image.last_migrating_registration,
            new_disks_in_kraft: image.new_disks_in_kraft.clone(),
            unstorable: image.is_dual_write().then(|| image.content.unstorable()),
            ..MetadataLog::default()
        }
    }

    /// Applies complete batches up to the high watermark. `bytes` must start at or before the next offset. After an
    /// error, the replay must be discarded.
    pub(crate) fn apply_log(&mut self, bytes: &[u8], high_watermark: i64) -> Result<(), Error> {
        let mut remaining = bytes;
        while let Some(batch) = next_batch(&mut remaining)? {
            for raw in batch.records() {
                let raw = raw.map_err(malformed)?;
                if raw.offset >= high_watermark {
                    return Ok(());
                }
                // The metadata log is never compacted, so a gap means lost records. The CRC doesn't cover offsets.
                if raw.offset > self.next {
                    let message = format!("the records from offset {} to {} are missing", self.next, raw.offset);
                    return Err(malformed(message));
                }
                if raw.offset == self.next {
                    self.take(&batch, &raw, Some(raw.offset))?;
                    if self.epoch_began.is_none() || self.last_epoch != batch.leader_epoch {
                        self.epoch_began = Some(raw.timestamp);
                    }
                    (self.next, self.last_epoch) = (raw.offset.saturating_add(1), batch.leader_epoch);
                }
            }
        }
        Ok(())
    }

    /// Applies complete batches and returns their size in bytes. After an error, the replay must be discarded.
    pub(crate) fn apply_snapshot(&mut self, bytes: &[u8]) -> Result<usize, Error> {
        let mut remaining = bytes;
        while let Some(batch) = next_batch(&mut remaining)? {
            for raw in batch.records() {
                self.take(&batch, &raw.map_err(malformed)?, None)?;
            }
        }
        Ok(bytes.len() - remaining.len())
    }

    /// The log continues at the end offset of the snapshot.
    pub(crate) fn end_snapshot(&mut self, snapshot: SnapshotId) -> Result<(), Error> {
        if !self.snapshot_footer {
            return Err(malformed("the snapshot has no footer"));
        }
        self.snapshot_end = Some(snapshot.end_offset);
        (self.next, self.last_epoch) = (snapshot.end_offset, snapshot.epoch);
        self.epoch_began = self.snapshot_timestamp;
        Ok(())
    }

    fn take(&mut self, batch: &Batch<'_>, raw: &RawRecord<'_>, offset: Option<i64>) -> Result<(), Error> {
        let at = if offset.is_none() {
            self.snapshot_timestamp.unwrap_or(raw.timestamp)
        } else {
            raw.timestamp
        };
        self.last_append = self.last_append.max(at);
        let record = Record::read(batch, raw).map_err(malformed)?;
        if !matches!(record, Record::NoOp) {
            self.last_change = Some(self.last_append);
        }
        let image = &mut self.image;
        match record {
            Record::ZkMigrationState(state) => {
                image.states.push(StateRecord { offset, at, state });
                if image.states.len() > STATES_MAX {
                    image.states.remove(0);
                }
            }
            Record::FeatureLevel { name, level } => image.finalize(name, level),
            Record::RegisterBroker(broker) => {
                let registration = registration(broker, at);
                if offset.is_some() && image.has_new_disk_in_kraft(&registration) {
                    image.new_disks_in_kraft.insert(registration.id);
                }
                image.register_broker(registration);
            }
            Record::UnregisterBroker { id, .. } => {
                image.new_disks_in_kraft.remove(&id);
                image.memory_bytes -= image.brokers.remove(&id).as_ref().map_or(0, broker_bytes);
            }
            Record::UnregisterController(id) => {
                image.memory_bytes -= image.controllers.remove(&id).as_ref().map_or(0, controller_bytes);
            }
            Record::FenceBroker { id, .. } => image.change(id, Some(true), None),
            Record::UnfenceBroker { id, .. } => image.change(id, Some(false), None),
            Record::BrokerRegistrationChange(change) => {
                image.change(change.id, change.fenced, change.in_controlled_shutdown);
            }
            Record::RegisterController(controller) => {
                image.register_controller(ControllerRegistration {
                    id: controller.id,
                    incarnation: Some(protocol::uuid(controller.incarnation)),
                    zk_migration_ready: controller.zk_migration_ready,
                    at,
                    metadata_version: metadata_version(&controller.features),
                    listeners: listeners(controller.endpoints),
                });
            }
            Record::BeginTransaction if self.open.is_some() => {
                return Err(malformed("a transaction starts inside another one"));
            }
            Record::BeginTransaction => {
                self.open = Some((offset.unwrap_or_default(), Box::new(self.image.clone())));
            }
            Record::EndTransaction => self.open = None,
            Record::AbortTransaction => {
                if let Some((_, previous)) = self.open.take() {
                    self.image = *previous;
                }
            }
            Record::SnapshotHeader { last_contained } => {
                self.snapshot_timestamp = Some(last_contained);
                (self.last_append, self.last_change) = (last_contained, Some(last_contained));
            }
            Record::SnapshotFooter => self.snapshot_footer = true,
            Record::Other(key) if !batch.is_control => self.take_content(key, raw, offset)?,
            Record::NoOp
            | Record::Content(..)
            | Record::LeaderChange { .. }
            | Record::KraftVersion(_)
            | Record::Voters(_)
            | Record::Other(_) => {}
        }
        self.image.check_limits()
    }

    /// A snapshot has the migration state before all content (`MetadataImage.write`).
    fn take_content(&mut self, key: u32, raw: &RawRecord<'_>, offset: Option<i64>) -> Result<(), Error> {
        match key {
            TOPIC => self.image.topics = self.image.topics.saturating_add(1),
            REMOVE_TOPIC => self.image.topics = self.image.topics.saturating_sub(1),
            CONFIG | ACL | CLIENT_QUOTA | SCRAM_CREDENTIAL => {
                self.image.other_items = self.image.other_items.saturating_add(1);
            }
            _ => {}
        }
        let is_needed = self.content_written.is_some()
            || self.image.is_dual_write() && ContentRecord::concerns_unstorable(raw).map_err(malformed)?;
        if !is_needed {
            return Ok(());
        }
        let Some(record) = ContentRecord::read(raw).map_err(malformed)? else {
            return Ok(());
        };
        let pending_at = offset.filter(|offset| self.content_written.is_some_and(|written| *offset > written));
        self.image.content.apply(record, pending_at, self.has_states);
        check_size(self.image.content.memory_bytes)
    }
}

impl Image {
    fn is_dual_write(&self) -> bool {
        self.states.last().is_some_and(|record| record.state == MIGRATION)
    }

    fn change(&mut self, id: NodeId, fenced: Option<bool>, in_controlled_shutdown: Option<bool>) {
        if let Some(broker) = self.brokers.get_mut(&id) {
            broker.fenced = fenced.unwrap_or(broker.fenced);
            broker.in_controlled_shutdown = in_controlled_shutdown.unwrap_or(broker.in_controlled_shutdown);
        }
    }

    /// Before `metadata.version` 3.7, registrations have no directories, so only a new broker shows.
    fn has_new_disk_in_kraft(&self, registration: &Registration) -> bool {
        if registration.migrating || !self.is_dual_write() {
            return false;
        }
        self.brokers.get(&registration.id).is_none_or(|previous| {
            let known: BTreeSet<&String> = previous.log_dirs.iter().collect();
            !known.is_empty() && registration.log_dirs.iter().any(|id| !known.contains(id))
        })
    }

    fn register_broker(&mut self, registration: Registration) {
        if registration.migrating {
            self.last_migrating_registration = Some(registration.at);
        }
        self.memory_bytes += broker_bytes(&registration);
        let previous = self.brokers.insert(registration.id, registration);
        self.memory_bytes -= previous.as_ref().map_or(0, broker_bytes);
    }

    fn register_controller(&mut self, registration: ControllerRegistration) {
        self.memory_bytes += controller_bytes(&registration);
        let previous = self.controllers.insert(registration.id, registration);
        self.memory_bytes -= previous.as_ref().map_or(0, controller_bytes);
    }

    /// Level 0 removes the feature.
    fn finalize(&mut self, name: String, level: i16) {
        if let Some((key, _)) = self.features.remove_entry(&name) {
            self.memory_bytes -= feature_bytes(&key);
        }
        if level != 0 {
            self.memory_bytes += feature_bytes(&name);
            self.features.insert(name, level);
        }
    }

    fn check_limits(&self) -> Result<(), Error> {
        let too_large = |message: String| Err(Error::new(ErrorKind::TooLarge, message));
        if self.brokers.len().max(self.controllers.len()) > REGISTRATIONS_MAX {
            return too_large(format!(
                "the metadata log has more than {REGISTRATIONS_MAX} registrations"
            ));
        }
        if self.memory_bytes > IMAGE_BYTES_MAX {
            let limit = IMAGE_BYTES_MAX >> 20;
            return too_large(format!(
                "the registrations in the metadata log are larger than {limit} MiB"
            ));
        }
        Ok(())
    }
}

/// Size in memory, in bytes.
fn broker_bytes(registration: &Registration) -> usize {
    let log_dirs: usize = registration
        .log_dirs
        .iter()
        .map(|id| size_of::<String>() + id.len())
        .sum();
    size_of::<Registration>() + registration.incarnation.len() + listeners_bytes(&registration.listeners) + log_dirs
}

fn controller_bytes(registration: &ControllerRegistration) -> usize {
    let incarnation = registration.incarnation.as_ref().map_or(0, String::len);
    size_of::<ControllerRegistration>() + incarnation + listeners_bytes(&registration.listeners)
}

fn listeners_bytes(listeners: &[Listener]) -> usize {
    listeners
        .iter()
        .map(|listener| size_of::<Listener>() + listener.name.len() + listener.endpoint.host.len())
        .sum()
}

fn feature_bytes(name: &str) -> usize {
    size_of::<(String, i16)>() + name.len()
}

/// Splits off the next complete batch. Returns `None` if the batch is incomplete.
pub(crate) fn next_batch<'a>(remaining: &mut &'a [u8]) -> Result<Option<Batch<'a>>, Error> {
    let size = protocol::batch_size(remaining).map_err(malformed)?;
    let Some((batch, rest)) = size.and_then(|size| remaining.split_at_checked(size)) else {
        return Ok(None);
    };
    *remaining = rest;
    Batch::read(batch).map(Some).map_err(malformed)
}

pub(crate) fn malformed(reason: impl Display) -> Error {
    Error::new(
        ErrorKind::Malformed,
        format!("the metadata log is malformed ({reason})"),
    )
}

fn registration(record: protocol::RegisterBroker, at: i64) -> Registration {
    Registration {
        id: record.id,
        epoch: record.epoch,
        incarnation: protocol::uuid(record.incarnation),
        migrating: record.is_migrating_zk_broker,
        fenced: record.fenced,
        in_controlled_shutdown: record.in_controlled_shutdown,
        at,
        metadata_version: metadata_version(&record.features),
        listeners: listeners(record.endpoints),
        log_dirs: record.log_dirs.into_iter().map(protocol::uuid).collect(),
    }
}

fn metadata_version(features: &[(String, i16, i16)]) -> Option<(i16, i16)> {
    let range = features.iter().find(|(name, ..)| name == "metadata.version");
    range.map(|(_, lowest, highest)| (*lowest, *highest))
}

fn listeners(endpoints: Vec<RecordEndpoint>) -> Vec<Listener> {
    // Skip listeners without a valid address.
    let to_listener = |record: RecordEndpoint| {
        let endpoint = Endpoint::of_peer(&record.host, record.port)?;
        Some(Listener {
            name: record.name,
            endpoint,
            security_protocol: record.security_protocol,
        })
    };
    let mut listeners: Vec<Listener> = endpoints.into_iter().filter_map(to_listener).collect();
    // The memory limit counts elements, not spare capacity.
    listeners.shrink_to_fit();
    listeners
}
