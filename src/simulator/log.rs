//! The metadata log of the simulated quorum, encoded as record batches or as a snapshot.
//! All records are committed. The log end of a controller is always the end of a batch.

use std::collections::BTreeMap;

use crate::kafka::protocol;
use crate::kafka::protocol::{Record, RegisterBroker, RegisterController, SnapshotId};
use crate::probe::snapshot::NodeId;
use crate::simulator::types::{METADATA_VERSION, MigrationState, STEP_MS};

/// Contains all records from offset 0, even if the controllers have deleted them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Log {
    batches: Vec<Batch>,
    /// The metadata at the end of the log.
    pub(crate) image: Image,
}

#[derive(Debug, Clone)]
struct Batch {
    offset: i64,
    epoch: i32,
    at: u64,
    records: Vec<Record>,
}

/// The metadata up to an offset, without the topics, which would be slow to copy.
#[derive(Debug, Clone, Default)]
pub(crate) struct Image {
    /// The `metadata.version` that determines the record format. 0 until the first record sets it.
    pub(crate) level: i16,
    pub(crate) state: Option<MigrationState>,
    pub(crate) brokers: BTreeMap<NodeId, RegisterBroker>,
    pub(crate) controllers: BTreeMap<NodeId, RegisterController>,
    last_append: u64,
}

impl Log {
    pub(crate) fn end(&self) -> i64 {
        self.batches.last().map_or(0, Batch::end)
    }

    pub(crate) fn append(&mut self, epoch: i32, at: u64, records: Vec<Record>) {
        let batch = Batch {
            offset: self.end(),
            epoch,
            at,
            records,
        };
        self.image.apply(&batch);
        self.batches.push(batch);
    }

    pub(crate) fn contains(&self, record: &Record) -> bool {
        self.batches.iter().any(|batch| batch.records.contains(record))
    }

    pub(crate) fn image_at(&self, end: i64) -> Image {
        let mut image = Image::default();
        self.batches
            .iter()
            .take_while(|batch| batch.offset < end)
            .for_each(|batch| image.apply(batch));
        image
    }

    /// Same as `ReplicatedLog.endOffsetForEpoch`, for a log that ends at `log_end`.
    pub(crate) fn end_of_epoch(&self, epoch: i32, log_end: i64) -> SnapshotId {
        let last = self
            .batches
            .iter()
            .rfind(|batch| batch.epoch <= epoch && batch.offset < log_end);
        last.map_or(SnapshotId { end_offset: 0, epoch }, |batch| SnapshotId {
            end_offset: batch.end(),
            epoch: batch.epoch,
        })
    }

    /// Returns at most `most` bytes, starting with the batch that contains `from`. The last batch can be truncated, but
    /// never the first.
    pub(crate) fn bytes(&self, from: i64, log_end: i64, most: usize) -> Vec<u8> {
        let batches = self
            .batches
            .iter()
            .filter(|batch| batch.offset < log_end && batch.end() > from);
        let mut batches = batches.map(|batch| self.encode(batch.offset, batch.epoch, batch.at, &batch.records));
        let mut bytes = batches.next().unwrap_or_default();
        let most = most.max(bytes.len());
        while bytes.len() < most
            && let Some(batch) = batches.next()
        {
            bytes.extend(batch);
        }
        bytes.truncate(most);
        bytes
    }

    /// Contains the metadata before `id.end_offset`, in the order of `MetadataImage.java`.
    pub(crate) fn snapshot(&self, id: SnapshotId) -> Vec<u8> {
        let image = self.image_at(id.end_offset);
        let mut records = vec![
            Record::FeatureLevel {
                name: METADATA_VERSION.to_owned(),
                level: image.level,
            },
            Record::ZkMigrationState(image.state.map_or(0, |state| state as i8)),
        ];
        records.extend(image.brokers.into_values().map(Record::RegisterBroker));
        records.extend(image.controllers.into_values().map(Record::RegisterController));
        let covered = self.batches.iter().take_while(|batch| batch.offset < id.end_offset);
        records.extend(
            covered
                .flat_map(|batch| &batch.records)
                .filter(|it| matches!(it, Record::Content(..)))
                .cloned(),
        );
        let header = Record::SnapshotHeader {
            last_contained: i64::try_from(image.last_append).unwrap_or(i64::MAX),
        };
        let end = 1 + i64::try_from(records.len()).unwrap_or(i64::MAX);
        let batches = [(0, vec![header]), (1, records), (end, vec![Record::SnapshotFooter])];
        let at = image.last_append + STEP_MS;
        batches
            .into_iter()
            .flat_map(|(offset, records)| self.encode(offset, id.epoch, at, &records))
            .collect()
    }

    fn encode(&self, offset: i64, epoch: i32, at: u64, records: &[Record]) -> Vec<u8> {
        let at = i64::try_from(at).unwrap_or(i64::MAX);
        protocol::encode_batch(offset, epoch, at, records, self.image.level)
    }
}

impl Batch {
    fn end(&self) -> i64 {
        self.offset + i64::try_from(self.records.len()).unwrap_or(i64::MAX)
    }
}

impl Image {
    fn apply(&mut self, batch: &Batch) {
        self.last_append = batch.at;
        for record in &batch.records {
            match record {
                // The log has no other features.
                Record::FeatureLevel { level, .. } => self.level = *level,
                Record::ZkMigrationState(state) => {
                    self.state = MigrationState::ALL.into_iter().find(|other| *other as i8 == *state);
                }
                Record::RegisterBroker(broker) => {
                    self.brokers.insert(broker.id, broker.clone());
                }
                Record::RegisterController(controller) => {
                    self.controllers.insert(controller.id, controller.clone());
                }
                Record::BrokerRegistrationChange(change) => {
                    if let Some(broker) = self.brokers.get_mut(&change.id) {
                        broker.fenced = change.fenced.unwrap_or(broker.fenced);
                        broker.in_controlled_shutdown |= change.in_controlled_shutdown.unwrap_or_default();
                    }
                }
                _ => {}
            }
        }
    }
}
