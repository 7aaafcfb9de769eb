//! Throttles that apply although no partition is being reassigned. Replicas only feel them while they are out of sync.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::facts::{Known, Measurement, Signal, read_response, signal, unknown};
use crate::kafka::protocol::REPLICAS_MAX;
use crate::probe::snapshot::{ErrorKind, NodeId, Partition, TopicSetting};
use crate::probe::throttles::{FOLLOWER, LEADER, Side, has_rate};
use crate::signals::configuration::configs;
use crate::signals::disks::Size;

/// In bytes per second. `None` if the broker hides the value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Rate(Option<u64>);

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(bytes) => write!(f, "up to {}/s", Size(bytes)),
            None => f.write_str("a limited rate"),
        }
    }
}

/// Each is a broker and the index of a partition.
type Replicas = BTreeSet<(NodeId, i32)>;

pub(crate) struct Throttles<'v, 'a> {
    view: &'v ClusterView<'a>,
    /// By topic and name of the setting. `None` stands for `*`.
    lists: BTreeMap<(&'a str, &'a str), Option<Replicas>>,
}

impl<'v, 'a> Throttles<'v, 'a> {
    /// A probe only reads the lists of the topics if a broker has a rate, and no partition is being reassigned.
    pub(crate) fn of(view: &'v ClusterView<'a>) -> Known<Self> {
        let Some(node) = view.brokers().find(|node| !node.throttled_replicas.was_skipped()) else {
            return unknown(ErrorKind::NotAsked, "the throttled replicas weren't read", None);
        };
        let (settings, _) = read_response(node, &node.throttled_replicas, "DescribeConfigs", "Configs")?;
        let list = |TopicSetting { topic, name, value }: &'a TopicSetting| {
            let replicas = (value.trim() != "*").then(|| value.split(',').filter_map(replica).collect());
            ((&**topic, name.as_str()), replicas)
        };
        Ok(Self { view, lists: settings.iter().map(list).collect() })
    }

    /// The topics whose replicas on this broker would catch up slowly after a restart, with the lowest rate.
    pub(crate) fn after_restart(&self, broker: NodeId) -> Option<(BTreeSet<&'a str>, Rate)> {
        let sets = self.view.topics().ok()?.1.replica_sets().filter(|set| set.replicas.contains(&broker));
        let (mut topics, mut rates) = (BTreeSet::new(), BTreeSet::new());
        for set in sets.filter(|set| set.replicas.len() > 1) {
            let side = |id: NodeId| if id == broker { FOLLOWER } else { LEADER };
            if let Some(rate) = set.replicas.iter().filter_map(|id| self.rate(side(*id), *id, set.topic, None)).min() {
                topics.insert(&**set.topic);
                rates.insert(rate);
            }
        }
        Some((topics, *rates.first()?))
    }

    /// The topics whose reassignment has copied from this broker.
    pub(crate) fn topics_moved_from(&self, broker: NodeId) -> BTreeSet<&'a str> {
        let names_broker = |replicas: &Replicas| replicas.iter().any(|(id, _)| *id == broker);
        let lists = self.lists.iter().filter(|((_, name), _)| *name == LEADER.replicas);
        lists
            .filter(|(_, replicas)| replicas.as_ref().is_some_and(names_broker))
            .map(|((topic, _), _)| *topic)
            .collect()
    }

    /// The replicas on running brokers that catch up through a throttle now.
    pub(crate) fn slowed_replicas(&self) -> Vec<(&'a Partition, NodeId, Rate)> {
        let mut slowed = Vec::new();
        let degraded = self.view.topics().into_iter().flat_map(|(_, topics)| &topics.degraded);
        for partition in degraded.filter(|partition| partition.leader >= 0) {
            for id in catching_up(self.view, partition) {
                let rate = |(side, broker)| self.rate(side, broker, &partition.topic, Some(partition.index));
                let lowest = [(FOLLOWER, id), (LEADER, partition.leader)].into_iter().filter_map(rate).min();
                slowed.extend(lowest.map(|rate| (partition, id, rate)));
            }
        }
        slowed
    }

    /// Without an index, any partition of the topic counts.
    fn rate(&self, side: Side, broker: NodeId, topic: &'a str, index: Option<i32>) -> Option<Rate> {
        let range = (broker, index.unwrap_or(0))..=(broker, index.unwrap_or(i32::MAX));
        let replicas = self.lists.get(&(topic, side.replicas))?;
        if replicas.as_ref().is_some_and(|replicas| replicas.range(range).next().is_none()) {
            return None;
        }
        let (configs, _) = configs(self.view, Subject::Broker(broker)).ok()?;
        side.is_limited(configs).then(|| Rate(side.limit(configs)))
    }
}

/// Parses `PARTITION:BROKER`.
fn replica(entry: &str) -> Option<(NodeId, i32)> {
    let (index, broker) = entry.trim().split_once(':')?;
    Some((broker.parse().ok()?, index.parse().ok()?))
}

fn catching_up(view: &ClusterView<'_>, partition: &Partition) -> impl Iterator<Item = NodeId> {
    let is_missing = |id: &NodeId| !partition.isr.contains(id) && !partition.offline.contains(id);
    partition.replicas.iter().copied().take(REPLICAS_MAX).filter(move |id| view.broker(*id).is_ok() && is_missing(id))
}

pub(crate) fn brokers_with_rate(view: &ClusterView<'_>) -> Vec<Subject> {
    let brokers = view.known_brokers.iter().copied().map(Subject::Broker);
    brokers.filter(|broker| configs(view, *broker).is_ok_and(|(configs, _)| has_rate(configs))).collect()
}

pub const THROTTLED_REPLICAS: Signal<u64> = signal("number of throttled replicas that are out of sync", |view, _| {
    if !view.topics()?.1.degraded.iter().any(|partition| catching_up(view, partition).next().is_some()) {
        return unknown(ErrorKind::NotAsked, "no replica is catching up", None);
    }
    let slowed = Throttles::of(view)?.slowed_replicas();
    let texts: Vec<String> =
        slowed.iter().map(|(partition, id, rate)| format!("broker {id} copies {partition} at {rate}")).collect();
    Ok(Measurement::count(&texts, None).with_topics(slowed.iter().map(|(partition, ..)| partition.topic.clone())))
});
