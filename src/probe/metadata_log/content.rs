//! Replays the records with topics, settings, ACLs, quotas and users.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::kafka::content::replicas_checksum;
use crate::kafka::protocol;
use crate::kafka::protocol::records::content::ContentRecord;
use crate::probe::snapshot::content::{Item, KraftContent, Value};

/// For an entry in a map with small keys and values.
const ENTRY_BYTES: usize = 24;

#[derive(Debug, Clone, Default)]
pub(crate) struct ContentImage {
    topics: BTreeMap<[u8; 16], Topic>,
    acls: BTreeMap<[u8; 16], Item>,
    /// Settings, quotas and users.
    others: BTreeMap<Item, Value>,
    /// The offset of the last change, for the items that ZooKeeper might not have yet.
    changes: BTreeMap<Item, i64>,
    /// Approximate size in memory, in bytes.
    pub(crate) memory_bytes: usize,
}

#[derive(Debug, Clone)]
struct Topic {
    name: Arc<str>,
    /// The checksum of the replicas of each partition.
    partitions: BTreeMap<i32, u32>,
}

impl ContentImage {
    /// `pending_at` is the offset of the record, if ZooKeeper might not have it yet.
    pub(crate) fn apply(&mut self, record: ContentRecord, pending_at: Option<i64>) {
        let item = match record {
            ContentRecord::Topic { id, name } => Some(self.add_topic(id, name)),
            ContentRecord::RemoveTopic(id) => self.remove_topic(id),
            ContentRecord::Replicas { topic, partition, replicas } => self.topics.get_mut(&topic).map(|topic| {
                let is_new = topic.partitions.insert(partition, replicas_checksum(partition, &replicas)).is_none();
                self.memory_bytes += usize::from(is_new) * ENTRY_BYTES;
                Item::Topic(Arc::clone(&topic.name))
            }),
            ContentRecord::Set(item, value) => {
                self.set(&item, value);
                Some(item)
            }
            ContentRecord::Acl(id, item) => {
                self.memory_bytes += item.memory_bytes(&Value::Present);
                self.acls.insert(id, item.clone());
                Some(item)
            }
            ContentRecord::RemoveAcl(id) => self.acls.remove(&id).inspect(|item| self.release(item, &Value::Present)),
        };
        if let Some((item, offset)) = item.zip(pending_at) {
            let bytes = item.memory_bytes(&Value::Present);
            self.memory_bytes += if self.changes.insert(item, offset).is_none() { bytes } else { 0 };
        }
    }

    fn add_topic(&mut self, id: [u8; 16], name: Arc<str>) -> Item {
        let item = Item::Topic(Arc::clone(&name));
        self.memory_bytes += item.memory_bytes(&Value::Present);
        self.topics.insert(id, Topic { name, partitions: BTreeMap::new() });
        item
    }

    fn remove_topic(&mut self, id: [u8; 16]) -> Option<Item> {
        let Topic { name, partitions } = self.topics.remove(&id)?;
        let first = Item::TopicSetting { topic: Arc::clone(&name), name: "".into() };
        let is_own = |item: &&Item| matches!(item, Item::TopicSetting { topic, .. } if *topic == name);
        let settings: Vec<Item> =
            self.others.range(first..).map(|(item, _)| item).take_while(is_own).cloned().collect();
        for setting in &settings {
            self.set(setting, None);
        }
        self.memory_bytes = self.memory_bytes.saturating_sub(partitions.len() * ENTRY_BYTES);
        Some(Item::Topic(name)).inspect(|item| self.release(item, &Value::Present))
    }

    fn set(&mut self, item: &Item, value: Option<Value>) {
        if let Some(previous) = self.others.remove(item) {
            self.release(item, &previous);
        }
        if let Some(value) = value {
            self.memory_bytes += item.memory_bytes(&value);
            self.others.insert(item.clone(), value);
        }
    }

    fn release(&mut self, item: &Item, value: &Value) {
        self.memory_bytes = self.memory_bytes.saturating_sub(item.memory_bytes(value));
    }

    pub(crate) fn unstorable(&self) -> Vec<Item> {
        let items = self.acls.values().chain(self.others.keys()).filter(|item| !item.fits_in_zookeeper());
        let mut items: Vec<Item> = items.cloned().collect();
        items.sort();
        items
    }

    /// ZooKeeper has got the records up to the offset `written`.
    pub(crate) fn to_content(&self, written: i64) -> KraftContent {
        let topics = self.topics.iter().map(|(id, Topic { name, partitions })| {
            let value = Value::Topic {
                id: Some(protocol::uuid(*id).into()),
                partitions: u32::try_from(partitions.len()).unwrap_or(u32::MAX),
                replicas: partitions.values().fold(0, |sum, checksum| sum.wrapping_add(*checksum)),
            };
            (Item::Topic(Arc::clone(name)), value)
        });
        let acls = self.acls.values().map(|item| (item.clone(), Value::Present));
        let others = self.others.iter().map(|(item, value)| (item.clone(), value.clone()));
        let pending = self.changes.iter().filter(|(_, offset)| **offset > written).map(|(item, _)| item.clone());
        KraftContent { items: topics.chain(acls).chain(others).collect(), pending: pending.collect() }
    }
}

/// Whether the record can create or delete something that ZooKeeper can't store.
pub(crate) fn concerns_unstorable(record: &ContentRecord) -> bool {
    match record {
        ContentRecord::Set(item, _) | ContentRecord::Acl(_, item) => !item.fits_in_zookeeper(),
        ContentRecord::RemoveAcl(_) => true,
        ContentRecord::Topic { .. } | ContentRecord::RemoveTopic(_) | ContentRecord::Replicas { .. } => false,
    }
}
