//! Summarizes the partitions of `Metadata` while they are decoded. Healthy partitions are reduced to their sets of
//! replicas, so that memory stays small.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use crate::kafka::NodeId;
use crate::kafka::model::topics::{Load, Partition, Placement, Topics};
use crate::kafka::protocol::NO_ERROR;
use crate::kafka::protocol::metadata::{DEGRADED_MAX, REPLICAS_MAX, topic_name};

/// Maximum number of brokers in [`Topics::assigned`], more than any cluster has.
const ASSIGNED_MAX: usize = 10_000;
/// Maximum number of example topics per broker.
const EXAMPLES: u32 = 3;
/// Maximum number of example topics in total. Bounds memory if a malicious peer sends many long names.
const NAMES_MAX: usize = 10_000;

/// The topics that have been decoded so far.
#[derive(Default)]
pub(super) struct Summary {
    topics: Topics,
    placement: Vec<Placement>,
    /// The number of topic names in [`Topics::assigned`].
    examples: usize,
    /// The number of the topic that is being decoded. The first topic has the number 1.
    topic_number: usize,
    /// The load of each broker, with the number of the last topic that the load includes.
    loads: HashMap<NodeId, (Load, usize)>,
}

/// The topic whose partitions are being decoded.
pub(super) struct Topic<'a> {
    name: LazyName<'a>,
    /// The distinct sets of replicas of healthy partitions, ordered by their size.
    replica_sets: BTreeSet<(usize, Vec<NodeId>)>,
}

/// A topic name that is allocated only if it is needed, and then shared between partitions.
struct LazyName<'a> {
    raw: Option<&'a [u8]>,
    shared: Option<Arc<str>>,
}

impl LazyName<'_> {
    fn get(&mut self) -> Arc<str> {
        Arc::clone(self.shared.get_or_insert_with(|| topic_name(self.raw)))
    }
}

impl Summary {
    /// An error of the whole topic counts as one degraded partition with the index −1.
    pub(super) fn begin_topic<'a>(&mut self, name: Option<&'a [u8]>, error_code: i16) -> Topic<'a> {
        self.topic_number += 1;
        let mut name = LazyName {
            raw: name,
            shared: None,
        };
        if error_code != NO_ERROR {
            self.add_degraded(
                &mut name,
                Partition {
                    index: -1,
                    error_code,
                    leader: -1,
                    ..Partition::default()
                },
            );
        }
        Topic {
            name,
            replica_sets: BTreeSet::new(),
        }
    }

    pub(super) fn add_partition(&mut self, topic: &mut Topic<'_>, mut partition: Partition) {
        self.topics.partitions += 1;
        if let Some(id) = displaced_leader(&partition)
            && let Some(count) = bounded_entry(&mut self.topics.led_by_others, id)
        {
            *count.or_default() += 1;
        }
        let width = u32::try_from(partition.replicas.len()).unwrap_or(u32::MAX);
        for id in partition.replicas.iter().take(ASSIGNED_MAX) {
            self.add_load(&mut topic.name, *id, width);
        }
        if is_healthy(&partition) {
            partition.replicas.sort_unstable();
            topic
                .replica_sets
                .insert((partition.replicas.len(), partition.replicas));
        } else {
            self.add_degraded(&mut topic.name, partition);
        }
    }

    pub(super) fn end_topic(&mut self, Topic { mut name, replica_sets }: Topic<'_>) {
        let replica_sets: Vec<(usize, Vec<NodeId>)> = replica_sets.into_iter().collect();
        for sets in replica_sets.chunk_by(|(one, _), (other, _)| one == other) {
            let brokers: Box<[NodeId]> = sets.iter().flat_map(|(_, replicas)| replicas).copied().collect();
            self.placement.push(Placement {
                topic: name.get(),
                width: brokers.len() / sets.len(),
                brokers,
            });
        }
    }

    pub(super) fn into_topics(mut self, count: u32) -> Topics {
        // `None` would stand for an older recording, and not for a cluster without topics.
        self.topics.assigned.get_or_insert_default();
        self.topics.loads = Some(self.loads.into_iter().map(|(id, (load, _))| (id, load)).collect());
        Topics {
            topics: count,
            placement: Some(self.placement.into()),
            ..self.topics
        }
    }

    /// Notes that the broker has a replica, and keeps the topic as an example while there is room.
    fn assign(&mut self, name: &mut LazyName<'_>, id: NodeId) {
        let examples = self.topics.assigned.get_or_insert_default().entry(id).or_default();
        if self.examples < NAMES_MAX {
            examples.push(name.get());
            self.examples += 1;
        }
    }

    /// Counts the topic once for the broker, and keeps it if it has more replicas per partition than the earlier
    /// topics.
    fn add_load(&mut self, name: &mut LazyName<'_>, id: NodeId, replicas: u32) {
        if self.loads.len() >= ASSIGNED_MAX && !self.loads.contains_key(&id) {
            return;
        }
        let (load, last_topic) = self.loads.entry(id).or_insert_with(|| {
            (
                Load {
                    topics: 0,
                    widest: name.get(),
                    replicas,
                },
                0,
            )
        });
        if replicas > load.replicas {
            (load.widest, load.replicas) = (name.get(), replicas);
        }
        if *last_topic != self.topic_number {
            *last_topic = self.topic_number;
            load.topics = load.topics.saturating_add(1);
            if load.topics <= EXAMPLES {
                self.assign(name, id);
            }
        }
    }

    fn add_degraded(&mut self, name: &mut LazyName<'_>, partition: Partition) {
        if self.topics.degraded.len() < DEGRADED_MAX {
            self.topics.degraded.push(Partition {
                topic: name.get(),
                ..partition
            });
        } else {
            self.topics.degraded_omitted = self.topics.degraded_omitted.saturating_add(1);
        }
    }
}

/// Returns `None` for a new broker if the map already has [`ASSIGNED_MAX`] brokers.
fn bounded_entry<T>(map: &mut BTreeMap<NodeId, T>, id: NodeId) -> Option<Entry<'_, NodeId, T>> {
    (map.len() < ASSIGNED_MAX || map.contains_key(&id)).then(|| map.entry(id))
}

/// The preferred leader, if it is in sync but another broker leads the partition.
fn displaced_leader(partition: &Partition) -> Option<NodeId> {
    let preferred = *partition.replicas.first()?;
    (partition.leader >= 0 && partition.leader != preferred && partition.isr.contains(&preferred)).then_some(preferred)
}

fn is_healthy(partition: &Partition) -> bool {
    partition.error_code == NO_ERROR
        && partition.isr.contains(&partition.leader)
        && partition.offline.is_empty()
        && partition.isr.len() == partition.replicas.len()
        && partition.replicas.len() <= REPLICAS_MAX
        && partition.replicas.iter().all(|id| partition.isr.contains(id))
}
