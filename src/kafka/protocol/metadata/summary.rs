//! Summarizes the partitions of `Metadata` while they are decoded. Healthy partitions are reduced to their sets of
//! replicas, so that memory stays small. Nothing is left out: a response above a limit is refused as a whole.

use std::collections::BTreeMap;
use std::mem::take;
use std::sync::Arc;

use foldhash::HashMap;

use crate::kafka::model::topics::{Load, Partition, Placement, Replicas, Topics};
use crate::kafka::protocol::NO_ERROR;
use crate::kafka::protocol::metadata::{BROKERS_MAX, PARTITIONS_MAX, REPLICAS_MAX};
use crate::kafka::{Error, NodeId};

/// Maximum number of example topics per broker.
const EXAMPLES: usize = 3;

/// The topics that have been decoded so far.
#[derive(Default)]
pub(super) struct Summary {
    partitions: u32,
    /// The partitions, and the topics with an error.
    entries: usize,
    degraded: Vec<Partition>,
    placement: Vec<Placement>,
    brokers: HashMap<NodeId, Broker>,
    /// The topic that is being decoded, and its number.
    topic: Arc<str>,
    topic_number: usize,
    /// The sorted replicas of each healthy partition of that topic.
    replica_sets: Vec<Replicas>,
}

/// A broker that has replicas.
struct Broker {
    load: Load,
    /// The number of the last topic that the load includes.
    last_topic: usize,
    examples: Vec<Arc<str>>,
    led_by_others: u32,
}

impl Summary {
    /// An error of the whole topic counts as one degraded partition with the index −1.
    pub(super) fn begin_topic(&mut self, name: &Arc<str>, error_code: i16) -> Result<(), Error> {
        self.topic = Arc::clone(name);
        self.topic_number += 1;
        if error_code != NO_ERROR {
            self.count_entry()?;
            self.degraded.push(Partition {
                topic: Arc::clone(name),
                index: -1,
                error_code,
                leader: -1,
                ..Partition::default()
            });
        }
        Ok(())
    }

    /// Takes the lists out of the partition.
    pub(super) fn add_partition(&mut self, partition: &mut Partition) -> Result<(), Error> {
        self.count_entry()?;
        self.partitions += 1;
        let lists = [&partition.replicas, &partition.isr, &partition.offline];
        if lists.iter().any(|list| list.len() > REPLICAS_MAX) {
            return Err(Error::above_limit("a partition has", REPLICAS_MAX, "replicas"));
        }
        let displaced = displaced_leader(partition);
        let width = u32::try_from(partition.replicas.len()).unwrap_or(u32::MAX);
        for id in &partition.replicas {
            self.add_replica(*id, width).led_by_others += u32::from(displaced == Some(*id));
        }
        if self.brokers.len() > BROKERS_MAX {
            return Err(Error::above_limit("the cluster has", BROKERS_MAX, "brokers"));
        }
        if is_healthy(partition) {
            let mut replicas = take(&mut partition.replicas);
            replicas.sort_unstable();
            self.replica_sets.push(replicas);
        } else {
            self.degraded.push(Partition {
                topic: Arc::clone(&self.topic),
                replicas: take(&mut partition.replicas),
                isr: take(&mut partition.isr),
                offline: take(&mut partition.offline),
                ..*partition
            });
        }
        Ok(())
    }

    pub(super) fn end_topic(&mut self) {
        let sets = &mut self.replica_sets;
        sets.sort_unstable_by(|one, other| (one.len(), one.as_slice()).cmp(&(other.len(), other.as_slice())));
        sets.dedup();
        for sets in sets.chunk_by(|one, other| one.len() == other.len()) {
            let width = sets.first().map_or(0, Replicas::len);
            let mut brokers = Vec::with_capacity(width * sets.len());
            brokers.extend(sets.iter().flatten());
            self.placement.push(Placement {
                topic: Arc::clone(&self.topic),
                width,
                brokers: brokers.into(),
            });
        }
        sets.clear();
    }

    pub(super) fn into_topics(self, count: u32) -> Topics {
        let mut assigned = BTreeMap::new();
        let mut loads = BTreeMap::new();
        let mut led_by_others = BTreeMap::new();
        for (id, broker) in self.brokers {
            assigned.insert(id, broker.examples);
            loads.insert(id, broker.load);
            if broker.led_by_others > 0 {
                led_by_others.insert(id, broker.led_by_others);
            }
        }
        Topics {
            topics: count,
            partitions: self.partitions,
            degraded: Arc::new(self.degraded),
            assigned: Some(assigned),
            loads: Some(loads),
            placement: Some(self.placement.into()),
            led_by_others,
            ..Topics::default()
        }
    }

    fn count_entry(&mut self) -> Result<(), Error> {
        self.entries += 1;
        if self.entries > PARTITIONS_MAX {
            return Err(Error::above_limit("the cluster has", PARTITIONS_MAX, "partitions"));
        }
        Ok(())
    }

    /// Counts the topic once for the broker, and keeps it if it has more replicas per partition than the earlier
    /// topics.
    fn add_replica(&mut self, id: NodeId, width: u32) -> &mut Broker {
        let broker = self.brokers.entry(id).or_insert_with(|| Broker {
            load: Load {
                topics: 0,
                widest: Arc::clone(&self.topic),
                replicas: width,
            },
            last_topic: 0,
            examples: Vec::new(),
            led_by_others: 0,
        });
        if width > broker.load.replicas {
            (broker.load.widest, broker.load.replicas) = (Arc::clone(&self.topic), width);
        }
        if broker.last_topic != self.topic_number {
            broker.last_topic = self.topic_number;
            broker.load.topics += 1;
            if broker.examples.len() < EXAMPLES {
                broker.examples.push(Arc::clone(&self.topic));
            }
        }
        broker
    }
}

/// The preferred leader, if it is in sync but another broker leads the partition.
fn displaced_leader(partition: &Partition) -> Option<NodeId> {
    let preferred = *partition.replicas.first()?;
    (partition.leader >= 0 && partition.leader != preferred && partition.isr.contains(&preferred)).then_some(preferred)
}

fn is_healthy(partition: &Partition) -> bool {
    partition.error_code == NO_ERROR
        && partition.offline.is_empty()
        && partition.isr.len() == partition.replicas.len()
        && partition.isr.contains(&partition.leader)
        && partition.replicas.iter().all(|id| partition.isr.contains(id))
}
