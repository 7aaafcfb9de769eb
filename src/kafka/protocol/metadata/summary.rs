//! Summarizes the partitions of `Metadata` while they are decoded. Healthy partitions are reduced to their sets of
//! replicas, so that memory stays small.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::kafka::NodeId;
use crate::kafka::model::topics::{Load, Partition, Placement, Topics};
use crate::kafka::protocol::NO_ERROR;
use crate::kafka::protocol::metadata::{DEGRADED_MAX, REPLICAS_MAX, partition, topic_name, topic_start};
use crate::kafka::protocol::reader::{Malformed, Reader};

/// Maximum number of brokers in [`Topics::assigned`], more than any cluster has.
const ASSIGNED_MAX: usize = 10_000;
/// Maximum number of example topics per broker.
const EXAMPLES: usize = 3;
/// Maximum number of example topics in total. Bounds memory if a malicious peer sends many long names.
const NAMES_MAX: usize = 10_000;

/// Returns the name. `examples` counts the topics in [`Topics::assigned`].
pub(super) fn topic<'a>(
    reader: &mut Reader<'a>,
    version: i16,
    topics: &mut Topics,
    placement: &mut Vec<Placement>,
    examples: &mut usize,
) -> Result<Option<&'a [u8]>, Malformed> {
    let (error_code, raw_name) = topic_start(reader, version)?;
    // Allocate the name only if needed, and share it between partitions.
    let mut shared_name: Option<Arc<str>> = None;
    let mut name = || Arc::clone(shared_name.get_or_insert_with(|| topic_name(raw_name)));
    if error_code != NO_ERROR {
        topics.add_degraded(|| Partition {
            topic: name(),
            index: -1,
            error_code,
            leader: -1,
            replicas: Vec::new(),
            isr: Vec::new(),
            offline: Vec::new(),
        });
    }
    let mut healthy: BTreeSet<(usize, Vec<NodeId>)> = BTreeSet::new();
    let mut on_brokers: BTreeMap<NodeId, usize> = BTreeMap::new();
    for _ in 0..reader.count()? {
        let mut partition = partition(reader, version)?;
        topics.partitions += 1;
        if let Some(first) = partition.replicas.first()
            && partition.leader >= 0
            && partition.leader != *first
            && partition.isr.contains(first)
            && (topics.led_by_others.len() < ASSIGNED_MAX || topics.led_by_others.contains_key(first))
        {
            *topics.led_by_others.entry(*first).or_default() += 1;
        }
        topics.assign(&partition.replicas, &mut name, examples);
        for id in partition.replicas.iter().take(ASSIGNED_MAX) {
            let most = on_brokers.entry(*id).or_default();
            *most = partition.replicas.len().max(*most);
        }
        if partition.is_healthy() {
            partition.replicas.sort_unstable();
            healthy.insert((partition.replicas.len(), partition.replicas));
        } else {
            topics.add_degraded(|| Partition { topic: name(), ..partition });
        }
    }
    topics.add_loads(on_brokers, &mut name);
    let healthy: Vec<(usize, Vec<NodeId>)> = healthy.into_iter().collect();
    for sets in healthy.chunk_by(|(one, _), (other, _)| one == other) {
        let brokers: Box<[NodeId]> = sets.iter().flat_map(|(_, replicas)| replicas).copied().collect();
        placement.push(Placement { topic: name(), width: brokers.len() / sets.len(), brokers });
    }
    Ok(raw_name)
}

impl Topics {
    fn assign(&mut self, replicas: &[NodeId], mut topic_name: impl FnMut() -> Arc<str>, examples: &mut usize) {
        let assigned = self.assigned.get_or_insert_default();
        for id in replicas {
            let is_full = assigned.len() >= ASSIGNED_MAX;
            let topics = match assigned.entry(*id) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(_) if is_full => continue,
                Entry::Vacant(entry) => entry.insert(Vec::new()),
            };
            if topics.len() >= EXAMPLES || *examples >= NAMES_MAX {
                continue;
            }
            let name = topic_name();
            // The partitions of a topic are consecutive.
            if topics.last().is_none_or(|last| !Arc::ptr_eq(last, &name)) {
                topics.push(name);
                *examples += 1;
            }
        }
    }

    /// `on_brokers` has the number of replicas of a partition.
    fn add_loads(&mut self, on_brokers: BTreeMap<NodeId, usize>, mut topic_name: impl FnMut() -> Arc<str>) {
        let loads = self.loads.get_or_insert_default();
        for (id, replicas) in on_brokers {
            let replicas = u32::try_from(replicas).unwrap_or(u32::MAX);
            let is_full = loads.len() >= ASSIGNED_MAX;
            match loads.entry(id) {
                Entry::Occupied(entry) => {
                    let load = entry.into_mut();
                    load.topics = load.topics.saturating_add(1);
                    if replicas > load.replicas {
                        (load.widest, load.replicas) = (topic_name(), replicas);
                    }
                }
                Entry::Vacant(_) if is_full => {}
                Entry::Vacant(entry) => _ = entry.insert(Load { topics: 1, widest: topic_name(), replicas }),
            }
        }
    }

    fn add_degraded(&mut self, partition: impl FnOnce() -> Partition) {
        if self.degraded.len() < DEGRADED_MAX {
            self.degraded.push(partition());
        } else {
            self.degraded_omitted = self.degraded_omitted.saturating_add(1);
        }
    }
}

impl Partition {
    fn is_healthy(&self) -> bool {
        self.error_code == NO_ERROR
            && self.isr.contains(&self.leader)
            && self.offline.is_empty()
            && self.isr.len() == self.replicas.len()
            && self.replicas.len() <= REPLICAS_MAX
            && self.replicas.iter().all(|id| self.isr.contains(id))
    }
}
