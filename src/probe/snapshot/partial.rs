//! A snapshot without the topics or brokers that a question leaves out.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use crate::probe::snapshot::{BrokerList, Endpoint, MetricsOwner, Node, NodeId, NodeKind, Partition, Probe, Snapshot};

impl Snapshot {
    /// The snapshot as if the partitions of the ignored topics didn't exist. A broker still counts them as its
    /// replicas.
    pub fn without_ignored_topics(&self) -> Cow<'_, Self> {
        if self.expected.ignored_topics.is_empty() {
            return Cow::Borrowed(self);
        }
        let is_kept = |topic: &str| !self.expected.ignored_topics.contains(topic);
        let mut snapshot = self.clone();
        for node in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes) {
            if let Ok(topics) = &mut node.topics.result {
                topics.retain(is_kept);
            }
            if let Ok(reassignments) = &mut node.reassignments.result {
                reassignments.retain(|reassignment| is_kept(&reassignment.topic));
            }
            if let Some(upgrade) = &mut node.upgrade {
                if let Ok(settings) = &mut upgrade.topic_settings.result {
                    settings.retain(|setting| is_kept(&setting.topic));
                }
                if let Ok(timestamps) = &mut upgrade.future_timestamps.result {
                    timestamps.retain(|timestamp| is_kept(&timestamp.topic));
                }
            }
        }
        Cow::Owned(snapshot)
    }

    /// The snapshot as if these brokers didn't exist, nor the partitions that lack only one of them. Every other fault
    /// remains. `endpoints` are the addresses of these brokers.
    pub(crate) fn without_brokers(&self, ids: &BTreeSet<NodeId>, endpoints: &[&Endpoint]) -> Self {
        let mut snapshot = self.clone();
        if let Some(expected) = &mut snapshot.expected.brokers {
            expected.retain(|id| !ids.contains(id));
        }
        for probe in &mut snapshot.probes {
            probe
                .nodes
                .retain(|node| node.node_kind != NodeKind::Broker || !endpoints.contains(&&node.endpoint));
            probe
                .scrapes
                .retain(|scrape| !matches!(&scrape.owner, MetricsOwner::Id(id) if ids.contains(id)));
            unlist(probe, ids);
            probe.nodes.iter_mut().for_each(|node| forget(node, ids));
        }
        snapshot
    }
}

/// Identical lists still share one allocation afterwards.
fn unlist(probe: &mut Probe, ids: &BTreeSet<NodeId>) {
    let mut shortened: HashMap<_, (BrokerList, BrokerList)> = HashMap::new();
    for list in probe.broker_lists_mut() {
        // The original is kept alive, so that no other list gets its address.
        let (_, short) = shortened.entry(Arc::as_ptr(list)).or_insert_with(|| {
            (
                Arc::clone(list),
                list.iter().filter(|(id, _)| !ids.contains(id)).cloned().collect(),
            )
        });
        *list = Arc::clone(short);
    }
}

fn forget(node: &mut Node, ids: &BTreeSet<NodeId>) {
    if let Ok(log) = &mut node.log.result {
        log.brokers.retain(|registration| !ids.contains(&registration.id));
    }
    if let Ok(topics) = &mut node.topics.result {
        topics.retain_degraded(|partition| !lacks_only_one_of(partition, ids));
        topics
            .assigned
            .iter_mut()
            .for_each(|assigned| assigned.retain(|id, _| !ids.contains(id)));
        topics
            .loads
            .iter_mut()
            .for_each(|loads| loads.retain(|id, _| !ids.contains(id)));
    }
}

fn lacks_only_one_of(partition: &Partition, ids: &BTreeSet<NodeId>) -> bool {
    let (absent, others): (Vec<NodeId>, Vec<NodeId>) = partition.replicas.iter().partition(|id| ids.contains(id));
    let is_in_sync = |id: &NodeId| partition.replica_set().in_sync.contains(id) && !partition.offline.contains(id);
    absent.len() == 1 && others.iter().all(is_in_sync)
}
