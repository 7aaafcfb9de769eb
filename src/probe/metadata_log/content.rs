//! Replays the records with topics, settings, ACLs, quotas and users.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::kafka::content::replicas_checksum;
use crate::kafka::model::topics::Replicas;
use crate::kafka::protocol;
use crate::kafka::protocol::records::content::ContentRecord;
use crate::probe::snapshot::NodeId;
use crate::probe::snapshot::content::{Item, KraftContent, PartitionState, Value};

/// The estimated memory of an entry in a map with small keys and values.
const ENTRY_BYTES: usize = 24;

#[derive(Debug, Clone, Default)]
pub(crate) struct ContentImage {
    topics: BTreeMap<u128, Topic>,
    acls: BTreeMap<u128, Item>,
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
    states: BTreeMap<i32, PartitionState>,
}

impl ContentImage {
    /// `pending_at` is the offset of the record, if ZooKeeper might not have it yet. The states of the partitions are
    /// optional, because they need four times the memory of their replicas.
    pub(crate) fn apply(&mut self, record: ContentRecord, pending_at: Option<i64>, with_states: bool) {
        let item = match record {
            ContentRecord::Topic { id, name } => Some(self.add_topic(id, name)),
            ContentRecord::RemoveTopic(id) => self.remove_topic(id),
            ContentRecord::Partition {
                topic,
                index,
                replicas,
                state,
            } => {
                if with_states {
                    self.set_state(topic, index, state);
                }
                self.set_replicas(topic, index, &replicas)
            }
            ContentRecord::PartitionChange {
                topic,
                index,
                replicas,
                isr,
                leader,
            } => {
                if let Some(state) = self.topics.get(&topic).and_then(|topic| topic.states.get(&index)) {
                    self.set_state(topic, index, changed(state, isr, leader));
                }
                replicas.and_then(|replicas| self.set_replicas(topic, index, &replicas))
            }
            ContentRecord::Set(item, value) => {
                self.set(&item, value);
                Some(item)
            }
            ContentRecord::Acl(id, item) => {
                self.memory_bytes += item.memory_bytes(&Value::Present);
                self.acls.insert(id, item.clone());
                Some(item)
            }
            ContentRecord::RemoveAcl(id) => self
                .acls
                .remove(&id)
                .inspect(|item| self.release(item, &Value::Present)),
        };
        if let Some((item, offset)) = item.zip(pending_at) {
            let bytes = item.memory_bytes(&Value::Present);
            self.memory_bytes += if self.changes.insert(item, offset).is_none() {
                bytes
            } else {
                0
            };
        }
    }

    fn add_topic(&mut self, id: u128, name: Arc<str>) -> Item {
        let item = Item::Topic(Arc::clone(&name));
        self.memory_bytes += item.memory_bytes(&Value::Present);
        self.topics.insert(
            id,
            Topic {
                name,
                partitions: BTreeMap::new(),
                states: BTreeMap::new(),
            },
        );
        item
    }

    fn set_replicas(&mut self, topic: u128, index: i32, replicas: &[NodeId]) -> Option<Item> {
        let topic = self.topics.get_mut(&topic)?;
        let is_new = topic
            .partitions
            .insert(index, replicas_checksum(index, replicas))
            .is_none();
        self.memory_bytes += usize::from(is_new) * ENTRY_BYTES;
        Some(Item::Topic(Arc::clone(&topic.name)))
    }

    fn set_state(&mut self, topic: u128, index: i32, state: PartitionState) {
        let Some(topic) = self.topics.get_mut(&topic) else {
            return;
        };
        self.memory_bytes += state.memory_bytes();
        let previous = topic.states.insert(index, state);
        self.memory_bytes = self
            .memory_bytes
            .saturating_sub(previous.as_ref().map_or(0, PartitionState::memory_bytes));
    }

    fn remove_topic(&mut self, id: u128) -> Option<Item> {
        let Topic {
            name,
            partitions,
            states,
        } = self.topics.remove(&id)?;
        let first = Item::TopicSetting {
            topic: Arc::clone(&name),
            name: "".into(),
        };
        let is_own = |item: &&Item| matches!(item, Item::TopicSetting { topic, .. } if *topic == name);
        let settings: Vec<Item> = self
            .others
            .range(first..)
            .map(|(item, _)| item)
            .take_while(is_own)
            .cloned()
            .collect();
        for setting in &settings {
            self.set(setting, None);
        }
        let of_states: usize = states.values().map(PartitionState::memory_bytes).sum();
        self.memory_bytes = self
            .memory_bytes
            .saturating_sub(partitions.len() * ENTRY_BYTES + of_states);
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
        let items = self
            .acls
            .values()
            .chain(self.others.keys())
            .filter(|item| !item.fits_in_zookeeper());
        let mut items: Vec<Item> = items.cloned().collect();
        items.sort();
        items
    }

    /// ZooKeeper has got the records up to the offset `written`.
    pub(crate) fn to_content(&self, written: i64) -> KraftContent {
        let topics = self.topics.iter().map(|(id, Topic { name, partitions, .. })| {
            let value = Value::Topic {
                id: Some(protocol::uuid(id.to_be_bytes()).into()),
                partitions: u32::try_from(partitions.len()).unwrap_or(u32::MAX),
                replicas: partitions.values().fold(0, |sum, checksum| sum.wrapping_add(*checksum)),
            };
            (Item::Topic(Arc::clone(name)), value)
        });
        let acls = self.acls.values().map(|item| (item.clone(), Value::Present));
        let others = self.others.iter().map(|(item, value)| (item.clone(), value.clone()));
        let pending = self
            .changes
            .iter()
            .filter(|(_, offset)| **offset > written)
            .map(|(item, _)| item.clone());
        let with_states = self.topics.values().filter(|topic| !topic.states.is_empty());
        KraftContent {
            items: topics.chain(acls).chain(others).collect(),
            pending: pending.collect(),
            states: with_states
                .map(|topic| (Arc::clone(&topic.name), topic.states.clone()))
                .collect(),
        }
    }
}

/// The record has no epochs, because every reader counts them (`PartitionRegistration.merge`).
fn changed(state: &PartitionState, isr: Option<Replicas>, leader: Option<NodeId>) -> PartitionState {
    PartitionState {
        leader: leader.unwrap_or(state.leader),
        isr: isr.unwrap_or_else(|| state.isr.clone()),
        leader_epoch: state.leader_epoch.saturating_add(leader.is_some().into()),
        partition_epoch: state.partition_epoch.saturating_add(1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_change_raises_the_partition_epoch_and_a_named_leader_the_leader_epoch() {
        let topic = 1;
        let index = 0;
        let state = PartitionState {
            leader: 1,
            isr: [1, 2].into(),
            leader_epoch: 4,
            partition_epoch: 9,
        };
        let change = |isr, leader| ContentRecord::PartitionChange {
            topic,
            index,
            replicas: None,
            isr,
            leader,
        };
        let mut image = ContentImage::default();
        for record in [
            ContentRecord::Topic {
                id: topic,
                name: "orders".into(),
            },
            ContentRecord::Partition {
                topic,
                index,
                replicas: [1, 2].into(),
                state,
            },
            change(Some([2].into()), Some(2)),
            change(Some([2, 1].into()), None),
            change(None, None),
        ] {
            image.apply(record, None, true);
        }
        let expected = PartitionState {
            leader: 2,
            isr: [2, 1].into(),
            leader_epoch: 5,
            partition_epoch: 12,
        };
        assert_eq!(image.to_content(0).states["orders"][&index], expected);
        image.apply(ContentRecord::RemoveTopic(topic), None, true);
        assert_eq!(image.memory_bytes, 0);
    }
}
