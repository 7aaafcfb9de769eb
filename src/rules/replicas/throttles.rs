//! A throttle that is left over from a reassignment keeps a broker from catching up after a restart.
//!
//! Replicas only feel a throttle while they are out of sync, so a healthy cluster doesn't show it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde_json::json;

use crate::facts::subject::{Subject, join, list};
use crate::facts::view::ClusterView;
use crate::facts::{Known, Measurement, Signal, read_response, signal, unknown};
use crate::framework::bearing::Bearing;
use crate::framework::caution::When;
use crate::framework::check::{Check, Definition, Failure, check};
use crate::framework::manual_step::ManualStep;
use crate::framework::notice::{Notice, Occasion, WarningText, warn};
use crate::framework::remedy::Remedy;
use crate::framework::scope::Scope::Cluster;
use crate::framework::severity::Severity;
use crate::framework::span::Span;
use crate::framework::tool_command::{Target, ToolCommand};
use crate::kafka::protocol::REPLICAS_MAX;
use crate::probe::snapshot::{ErrorKind, NodeId, Partition, TopicSetting};
use crate::probe::throttles::{FOLLOWER, LEADER, Side, has_rate};
use crate::rules::commands::{alter, bootstrap_server, reassign};
use crate::rules::documentation;
use crate::rules::replicas::disks::Size;
use crate::rules::settings::reported::{broker_configs, configs};

pub(crate) const NO_THROTTLED_REPLICA: Check = check(Definition {
    id: "no-throttled-replica",
    scope: Cluster,
    span: Span::Always,
    assertion: THROTTLED_REPLICAS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no throttle that delays a replica",
    passed: "no throttle delays a replica",
    failed: "replicas that a leftover throttle delays[: {value}]{examples}",
    unknown: "can't tell whether a throttle delays a replica",
    because: "A replica never catches up if producers write faster than its throttle allows.",
    source: "KIP-73; DescribeConfigs: follower.replication.throttled.replicas, leader.replication.throttled.replicas",
    manual_steps: &[THROTTLES],
    remedy: REMOVE_THROTTLE,
})
.optional();

pub const THROTTLED_REPLICAS: Signal<u64> = signal("number of throttled replicas that are out of sync", |view, _| {
    if !view
        .topics()?
        .1
        .degraded
        .iter()
        .any(|partition| catching_up(view, partition).next().is_some())
    {
        return unknown(ErrorKind::NotAsked, "no replica is catching up", None);
    }
    let slowed = Throttles::of(view)?.slowed_replicas();
    let texts: Vec<String> = slowed
        .iter()
        .map(|(partition, id, rate)| format!("broker {id} copies {partition} at {rate}"))
        .collect();
    Ok(Measurement::count(&texts, None).with_topics(slowed.iter().map(|(partition, ..)| partition.topic.clone())))
});

fn catching_up(view: &ClusterView<'_>, partition: &Partition) -> impl Iterator<Item = NodeId> {
    let is_missing = |id: &NodeId| !partition.isr.contains(id) && !partition.offline.contains(id);
    partition
        .replicas
        .iter()
        .copied()
        .take(REPLICAS_MAX)
        .filter(move |id| view.broker(*id).is_ok() && is_missing(id))
}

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
        Ok(Self {
            view,
            lists: settings.iter().map(list).collect(),
        })
    }

    /// The topics whose replicas on this broker would catch up slowly after a restart, with the lowest rate.
    pub(crate) fn after_restart(&self, broker: NodeId) -> Option<(BTreeSet<&'a str>, Rate)> {
        let sets = self
            .view
            .topics()
            .ok()?
            .1
            .replica_sets()
            .filter(|set| set.replicas.contains(&broker));
        let (mut topics, mut rates) = (BTreeSet::new(), BTreeSet::new());
        for set in sets.filter(|set| set.replicas.len() > 1) {
            let side = |id: NodeId| if id == broker { FOLLOWER } else { LEADER };
            if let Some(rate) = set
                .replicas
                .iter()
                .filter_map(|id| self.rate(side(*id), *id, set.topic, None))
                .min()
            {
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
                let lowest = [(FOLLOWER, id), (LEADER, partition.leader)]
                    .into_iter()
                    .filter_map(rate)
                    .min();
                slowed.extend(lowest.map(|rate| (partition, id, rate)));
            }
        }
        slowed
    }

    /// Without an index, any partition of the topic counts.
    fn rate(&self, side: Side, broker: NodeId, topic: &'a str, index: Option<i32>) -> Option<Rate> {
        let range = (broker, index.unwrap_or(0))..=(broker, index.unwrap_or(i32::MAX));
        let replicas = self.lists.get(&(topic, side.replicas))?;
        if replicas
            .as_ref()
            .is_some_and(|replicas| replicas.range(range).next().is_none())
        {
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

const THROTTLES: &ManualStep = &ManualStep {
    command: "kafka-configs.sh --bootstrap-server $BROKER --describe \\\n  --entity-type topics | grep -e '^Dynamic' -e throttled",
    shows: "Shows the throttled replicas below the name of each topic. With --entity-type brokers, it shows the rates.",
};

pub(crate) const REMOVE_THROTTLE: Remedy = Remedy::new(
    "remove-throttle",
    "Remove the throttle with {command}, unless it is intended. Replicas then catch up at full speed.",
)
.commands(|view, _| {
    let slowed = Throttles::of(view)
        .map(|throttles| throttles.slowed_replicas())
        .unwrap_or_default();
    remove_throttle(
        view,
        bootstrap_server(view),
        &slowed.iter().map(|(it, ..)| &*it.topic).collect(),
    )
})
.when(When::Unintended);

/// `--verify` removes the rates of all brokers and the lists of the topics in its file, unless a reassignment is running.
/// The file has no replicas, so `--execute` would refuse it.
pub(crate) fn remove_throttle(view: &ClusterView<'_>, server: Target, topics: &BTreeSet<&str>) -> Vec<ToolCommand> {
    if let Some(zookeeper) = zookeeper_target(view) {
        let lists = format!("{},{}", LEADER.replicas, FOLLOWER.replicas);
        let alter = alter(zookeeper, "topics");
        return topics
            .iter()
            .map(|topic| alter.clone().args(["--entity-name", topic, "--delete-config", &lists]))
            .collect();
    }
    let partitions: Vec<_> = topics
        .iter()
        .map(|topic| json!({"topic": topic, "partition": 0, "replicas": []}))
        .collect();
    vec![reassign(server, &["--verify"], "throttled.json", &partitions)]
}

/// Before Kafka 2.6, the tools for reassignments and for the settings of topics write to ZooKeeper (KIP-455).
pub(crate) fn zookeeper_target(view: &ClusterView<'_>) -> Option<Target> {
    let mut releases = view
        .brokers()
        .filter_map(|node| node.versions()?.release_before_migration());
    releases.find(|release| release.minor() < (2, 6))?;
    let address = broker_configs(view)
        .ok()
        .and_then(|configs| configs.value("zookeeper.connect"));
    Some(Target::Zookeeper(address.map(ToOwned::to_owned)))
}

pub(crate) const THROTTLE_LEFT: Notice = Notice {
    id: "throttle-left",
    bearing: Bearing::Effect,
    find: throttles_before_stop,
    meaning: "A throttle has outlived its reassignment. Replicas that are in sync don't feel it. \
        After a restart, they never catch up if producers write faster than the throttle allows.",
    manual_steps: &[THROTTLES],
    advice: "Run kafka-reassign-partitions.sh --verify with the file of that reassignment. Without \
        the file, run this for each topic: kafka-configs.sh --bootstrap-server $BROKER --alter \
        --entity-type topics --entity-name TOPIC --delete-config \
        leader.replication.throttled.replicas,follower.replication.throttled.replicas before the \
        restart.",
    documentation: documentation::THROTTLES,
};

fn throttles_before_stop(view: &ClusterView<'_>, occasion: Occasion<'_>) -> Vec<WarningText> {
    let ids = occasion.nodes.iter().filter_map(|node| node.id());
    let brokers: BTreeSet<NodeId> = ids.filter(|id| view.knows_broker(*id)).collect();
    if brokers.is_empty() || occasion.problems.contains(&NO_THROTTLED_REPLICA.id) {
        return Vec::new();
    }
    let throttles = match Throttles::of(view) {
        Ok(throttles) => throttles,
        Err(failure) if failure.error.kind == ErrorKind::NotAsked => return Vec::new(),
        Err(failure) => {
            let (brokers, reason) = (list(&brokers_with_rate(view)), &failure.error.message);
            return warn(format!(
                "a throttle is left over on {brokers}, but its topics are unknown: {reason}"
            ));
        }
    };
    let describe = |id: NodeId| {
        let (topics, rate) = throttles.after_restart(id)?;
        let topics = join(&topics.into_iter().map(ToOwned::to_owned).collect::<Vec<_>>());
        let clause = format!(
            "a throttle is left over, so broker {id} would copy {topics} at {rate} after a restart \
             (kraft-check explain throttle-left)"
        );
        Some(WarningText::new(Some(Subject::Broker(id)), clause))
    };
    brokers.into_iter().filter_map(describe).collect()
}

pub(crate) fn brokers_with_rate(view: &ClusterView<'_>) -> Vec<Subject> {
    let brokers = view.known_brokers.iter().copied().map(Subject::Broker);
    brokers
        .filter(|broker| configs(view, *broker).is_ok_and(|(configs, _)| has_rate(configs)))
        .collect()
}
