//! The topics of a simulated cluster, and how leaders and in-sync replicas change when brokers stop or start.

use std::collections::BTreeSet;

use crate::probe::snapshot::NodeId;

/// Topic names with their `min.insync.replicas`.
const NAMES: [(&str, usize); 4] = [("audit", 1), ("orders", 1), ("payments", 2), ("__consumer_offsets", 1)];
const PARTITIONS: usize = 3;
/// Replicas per partition, limited by the number of brokers.
const REPLICAS: usize = 3;

#[derive(Debug, Clone)]
pub struct Topic {
    pub name: &'static str,
    pub min_in_sync: usize,
    pub partitions: Vec<Partition>,
}

#[derive(Debug, Clone, Default)]
pub struct Partition {
    pub leader: Option<NodeId>,
    pub epoch: i32,
    /// All replicas, including those in `adding` and `removing`.
    pub replicas: Vec<NodeId>,
    /// The in-sync replicas. Without a leader, the list keeps the last in-sync replica.
    pub in_sync: Vec<NodeId>,
    pub adding: Vec<NodeId>,
    pub removing: Vec<NodeId>,
}

pub(crate) fn initial_topics(brokers: &[NodeId]) -> Vec<Topic> {
    let partition = |number: usize| {
        let replicas = brokers
            .iter()
            .copied()
            .cycle()
            .skip(number)
            .take(REPLICAS.min(brokers.len()));
        let replicas: Vec<NodeId> = replicas.collect();
        Partition {
            leader: replicas.first().copied(),
            in_sync: replicas.clone(),
            replicas,
            ..Partition::default()
        }
    };
    let topic = |(number, (name, min_in_sync)): (usize, (&'static str, usize))| Topic {
        name,
        min_in_sync: min_in_sync.min(brokers.len()),
        partitions: (number * PARTITIONS..(number + 1) * PARTITIONS)
            .map(partition)
            .collect(),
    };
    NAMES.into_iter().enumerate().map(topic).collect()
}

impl Partition {
    pub fn is_moving(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }

    /// Updates the in-sync replicas and elects a leader among them if necessary. `synced` are the replicas that have
    /// all data. The last in-sync replica stays in the list, because only it has all the data.
    pub(crate) fn settle(&mut self, synced: &[NodeId]) {
        let may_lead = |id: &NodeId| self.in_sync.contains(id) && synced.contains(id);
        let leader = self
            .leader
            .filter(may_lead)
            .or_else(|| synced.iter().copied().find(may_lead));
        self.in_sync = if leader.is_some() {
            synced.iter().copied().filter(|id| !self.adding.contains(id)).collect()
        } else {
            let last = self
                .leader
                .filter(|id| self.in_sync.contains(id))
                .or(self.in_sync.first().copied());
            last.into_iter().collect()
        };
        self.epoch += i32::from(leader != self.leader);
        self.leader = leader;
    }

    pub(crate) fn begin_reassignment(&mut self, targets: &[NodeId]) {
        self.adding = targets
            .iter()
            .copied()
            .filter(|id| !self.replicas.contains(id))
            .collect();
        self.removing = self
            .replicas
            .iter()
            .copied()
            .filter(|id| !targets.contains(id))
            .collect();
        self.replicas = targets.iter().chain(&self.removing).copied().collect();
    }

    /// Completes the reassignment. All replicas are in sync afterwards.
    pub(crate) fn end_reassignment(&mut self) {
        self.replicas.retain(|id| !self.removing.contains(id));
        self.in_sync.clone_from(&self.replicas);
        self.adding.clear();
        self.removing.clear();
    }
}

/// The state of the changes that `life.rs` makes.
#[derive(Debug, Clone, Default)]
pub struct Life {
    /// The chance of a change before each request.
    pub percent: u8,
    pub seed: u64,
    /// The brokers that are loading their groups.
    pub loading: BTreeSet<NodeId>,
    /// Topics that only have directories, and until when.
    pub former: Vec<(Topic, u64)>,
    pub changes: u64,
}

impl Life {
    pub(crate) fn former_topics(&self, now: u64) -> impl Iterator<Item = &Topic> {
        self.former
            .iter()
            .filter(move |(_, end)| now < *end)
            .map(|(topic, _)| topic)
    }
}
