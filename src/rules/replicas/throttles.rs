//! A throttle that is left over from a reassignment keeps a broker from catching up after a restart.
//!
//! A throttle (KIP-73) has two sides: the leader that sends, and the follower that fetches. Each side has two settings:
//!
//! - a rate, which is a setting of a broker, and
//! - a list of throttled replicas, which is a setting of a topic: `PARTITION:BROKER,...`, or `*` for all replicas.
//!
//! A side limits a replica only if the list includes that replica and its broker has a rate. If both sides limit the
//! transfer, the lower rate counts.
//!
//! A throttle only applies while a replica is out of sync, so a healthy cluster doesn't show it. That is why there are
//! two rules: the check `no-throttled-replica` finds the replicas that are slow now, and the notice `throttle-left`
//! warns of those that would be slow after a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde_json::json;

use crate::framework::tool_command::Target;
use crate::kafka::protocol::REPLICAS_MAX;
use crate::probe::snapshot::{Partition, ReplicaSet, TopicSetting};
use crate::probe::throttles::{FOLLOWER, LEADER, Side, has_rate};
use crate::rules::commands::{alter, bootstrap_server, reassign};
use crate::rules::documentation;
use crate::rules::prelude::*;
use crate::rules::replicas::disks::Size;
use crate::rules::settings::reported::{broker_configs, configs};
use crate::rules::topics::reported::is_any_running_out_of_sync;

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
    let (_, topics) = view.topics()?;
    let is_any_catching_up = is_any_running_out_of_sync(view)
        && topics
            .degraded
            .iter()
            .any(|partition| catching_up(view, partition).next().is_some());
    if !is_any_catching_up {
        return unknown(ErrorKind::NotApplicable, "no replica is catching up", None);
    }
    let slowed = Throttles::of(view)?.slowed_replicas();
    let texts: Vec<String> = slowed
        .iter()
        .map(|(partition, id, rate)| format!("broker {id} copies {partition} at {rate}"))
        .collect();
    Ok(Measurement::count(&texts, None).with_topics(slowed.iter().map(|(partition, ..)| partition.topic.clone())))
});

/// The running brokers whose replica of this partition is out of sync, but not offline.
fn catching_up(view: &ClusterView<'_>, partition: &Partition) -> impl Iterator<Item = NodeId> {
    partition
        .replicas
        .iter()
        .copied()
        .take(REPLICAS_MAX)
        .filter(move |id| view.broker(*id).is_ok())
        .filter(move |id| !partition.isr.contains(id) && !partition.offline.contains(id))
}

/// The rate tells a short wait for a reassignment from an endless one.
pub(crate) fn name_lowest_rate(view: &ClusterView<'_>) -> Option<Caution> {
    let rates = view.brokers().filter_map(|node| {
        let configs = node.configs.result.as_ref().ok()?;
        let sides = [LEADER, FOLLOWER].into_iter().filter(|side| side.is_limited(configs));
        sides.map(|side| Rate(side.limit(configs))).min()
    });
    let caution = Caution::repair(
        "reassignment-throttled",
        "The lowest throttle of a broker lets it copy at {rate}.",
    );
    Some(caution.with("rate", rates.min()?.to_string()))
}

/// The lists of throttled replicas of all topics.
pub(crate) struct Throttles<'v, 'a> {
    view: &'v ClusterView<'a>,
    /// The key is the topic and the name of the setting.
    lists: BTreeMap<(&'a str, &'a str), ThrottledReplicas>,
}

impl<'v, 'a> Throttles<'v, 'a> {
    /// A probe only reads the lists of the topics if a broker has a rate, and no partition is being reassigned.
    pub(crate) fn of(view: &'v ClusterView<'a>) -> Known<Self> {
        let Some(node) = view.brokers().find(|node| !node.throttled_replicas.was_skipped()) else {
            return unknown(ErrorKind::NotAsked, "the throttled replicas weren't read", None);
        };
        let (settings, _) = read_response(node, &node.throttled_replicas, "DescribeConfigs", "Configs")?;
        let lists = settings
            .iter()
            .map(|TopicSetting { topic, name, value }| ((&**topic, name.as_str()), ThrottledReplicas::parse(value)))
            .collect();
        Ok(Self { view, lists })
    }

    /// The topics whose replicas on this broker would catch up slowly after a restart, and the lowest of their rates.
    /// `None` if there is no such topic.
    pub(crate) fn after_restart(&self, broker: NodeId) -> Option<(BTreeSet<&'a str>, Rate)> {
        let (_, reported) = self.view.topics().ok()?;
        let mut topics = BTreeSet::new();
        let mut rates = BTreeSet::new();
        for set in reported.replica_sets() {
            let has_to_catch_up = set.replicas.contains(&broker) && set.replicas.len() > 1;
            if !has_to_catch_up {
                continue;
            }
            if let Some(rate) = self.rate_after_restart(broker, set) {
                topics.insert(&**set.topic);
                rates.insert(rate);
            }
        }
        let lowest = *rates.first()?;
        Some((topics, lowest))
    }

    /// After its restart, the broker is a follower, and any other replica of the set can be the leader.
    fn rate_after_restart(&self, broker: NodeId, set: ReplicaSet<'a>) -> Option<Rate> {
        let rates = set.replicas.iter().filter_map(|&id| {
            let side = if id == broker { FOLLOWER } else { LEADER };
            self.rate(side, id, set.topic, None)
        });
        rates.min()
    }

    /// The topics whose reassignment has copied from this broker.
    pub(crate) fn topics_moved_from(&self, broker: NodeId) -> BTreeSet<&'a str> {
        self.lists
            .iter()
            .filter(|((_, name), replicas)| *name == LEADER.replicas && replicas.names_broker(broker))
            .map(|((topic, _), _)| *topic)
            .collect()
    }

    /// The replicas on running brokers that catch up through a throttle now.
    pub(crate) fn slowed_replicas(&self) -> Vec<(&'a Partition, NodeId, Rate)> {
        let mut slowed = Vec::new();
        let degraded = self
            .view
            .topics()
            .into_iter()
            .flat_map(|(_, topics)| topics.degraded.iter());
        for partition in degraded.filter(|partition| partition.leader >= 0) {
            for follower in catching_up(self.view, partition) {
                if let Some(rate) = self.current_rate(partition, follower) {
                    slowed.push((partition, follower, rate));
                }
            }
        }
        slowed
    }

    /// The lower one of the limits on this follower and on the leader of the partition.
    fn current_rate(&self, partition: &'a Partition, follower: NodeId) -> Option<Rate> {
        let index = Some(partition.index);
        let follower_rate = self.rate(FOLLOWER, follower, &partition.topic, index);
        let leader_rate = self.rate(LEADER, partition.leader, &partition.topic, index);
        follower_rate.into_iter().chain(leader_rate).min()
    }

    /// The limit that one side puts on the replica of this broker, if any. Without an index, any partition of the topic
    /// counts.
    fn rate(&self, side: Side, broker: NodeId, topic: &'a str, index: Option<i32>) -> Option<Rate> {
        let replicas = self.lists.get(&(topic, side.replicas))?;
        if !replicas.includes(broker, index) {
            return None;
        }
        let (configs, _) = configs(self.view, Subject::Broker(broker)).ok()?;
        if !side.is_limited(configs) {
            return None;
        }
        Some(Rate(side.limit(configs)))
    }
}

/// The value of `leader.replication.throttled.replicas` or `follower.replication.throttled.replicas`.
enum ThrottledReplicas {
    /// The value is `*`.
    All,
    /// Each entry is a broker and the index of a partition.
    Listed(BTreeSet<(NodeId, i32)>),
}

impl ThrottledReplicas {
    fn parse(value: &str) -> Self {
        if value.trim() == "*" {
            Self::All
        } else {
            Self::Listed(value.split(',').filter_map(parse_replica).collect())
        }
    }

    /// Whether the list includes the replica of this broker. Without an index, any partition counts.
    fn includes(&self, broker: NodeId, index: Option<i32>) -> bool {
        let Self::Listed(replicas) = self else { return true };
        match index {
            Some(index) => replicas.contains(&(broker, index)),
            None => replicas.range((broker, 0)..=(broker, i32::MAX)).next().is_some(),
        }
    }

    /// Whether an entry has the id of this broker. `*` names no broker.
    fn names_broker(&self, broker: NodeId) -> bool {
        let Self::Listed(replicas) = self else { return false };
        replicas.iter().any(|(id, _)| *id == broker)
    }
}

/// Parses `PARTITION:BROKER`.
fn parse_replica(entry: &str) -> Option<(NodeId, i32)> {
    let (index, broker) = entry.trim().split_once(':')?;
    Some((broker.parse().ok()?, index.parse().ok()?))
}

/// The limit of a throttle, in bytes per second. `None` if the broker hides the value.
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

const THROTTLES: &ManualStep = &ManualStep {
    command: "kafka-configs.sh --bootstrap-server $BROKER --describe \\\n  --entity-type topics | grep -e '^Dynamic' -e throttled",
    shows: "Shows the throttled replicas below the name of each topic. With --entity-type brokers, it shows the rates.",
};

pub(crate) const REMOVE_THROTTLE: Remedy = Remedy::new(
    "remove-throttle",
    "Remove the throttle with {command}, unless it is intended. Replicas then catch up at full speed.",
)
.commands(|view, _| {
    let slowed = Throttles::of(view).map_or_default(|throttles| throttles.slowed_replicas());
    let topics = slowed.iter().map(|(partition, ..)| &*partition.topic).collect();
    remove_throttle(view, bootstrap_server(view), &topics)
})
.when(When::Unintended);

/// The commands that remove the throttle of these topics.
///
/// `kafka-reassign-partitions.sh --verify` removes the rates of all brokers and the lists of the topics in its file,
/// unless a reassignment is running. The file has no replicas, so `--execute` would refuse it.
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
    let has_old_broker = view
        .brokers()
        .filter_map(|node| node.versions()?.release_before_migration())
        .any(|release| release.minor() < (2, 6));
    if !has_old_broker {
        return None;
    }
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
            let brokers = list(&brokers_with_rate(view));
            let reason = &failure.error.message;
            return warn(format!(
                "a throttle is left over on {brokers}, but its topics are unknown: {reason}"
            ));
        }
    };
    brokers
        .into_iter()
        .filter_map(|id| slow_restart_warning(&throttles, id))
        .collect()
}

fn slow_restart_warning(throttles: &Throttles<'_, '_>, id: NodeId) -> Option<WarningText> {
    let (topics, rate) = throttles.after_restart(id)?;
    let topics = join(&topics.into_iter().map(ToOwned::to_owned).collect::<Vec<_>>());
    let clause = format!(
        "a throttle is left over, so broker {id} would copy {topics} at {rate} after a restart \
         (kraft-check explain throttle-left)"
    );
    Some(WarningText::new(Some(Subject::Broker(id)), clause))
}

pub(crate) fn brokers_with_rate(view: &ClusterView<'_>) -> Vec<Subject> {
    let brokers = view.known_brokers.iter().copied().map(Subject::Broker);
    brokers
        .filter(|broker| configs(view, *broker).is_ok_and(|(configs, _)| has_rate(configs)))
        .collect()
}
