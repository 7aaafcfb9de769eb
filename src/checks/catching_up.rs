//! What keeps a broker from catching up after a restart: a throttle that is left over, and a disk that is almost full.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use crate::checks::bearing::Bearing;
use crate::checks::manual_steps::ManualStep;
use crate::checks::notice::{Notice, Occasion, WarningText, warn};
use crate::checks::remedies::Remedy;
use crate::checks::remedies::caution::When;
use crate::checks::remedies::commands::{alter, bootstrap_server, reassign};
use crate::checks::remedies::tool_command::{Target, ToolCommand};
use crate::checks::scope::Scope::Cluster;
use crate::checks::span::Span;
use crate::checks::{Check, Definition, Failure, Severity, check, documentation};
use crate::facts::subject::{Subject, join, list};
use crate::facts::view::ClusterView;
use crate::probe::snapshot::{Disk, ErrorKind, NodeId};
use crate::probe::throttles::{FOLLOWER, LEADER};
use crate::signals::configuration::broker_configs;
use crate::signals::disks::{almost_full, free_space};
use crate::signals::throttles::{THROTTLED_REPLICAS, Throttles, brokers_with_rate};

const THROTTLES: &ManualStep = &ManualStep {
    command: "kafka-configs.sh --bootstrap-server $BROKER --describe \\\n  --entity-type topics | grep -e '^Dynamic' -e throttled",
    shows: "Shows the throttled replicas below the name of each topic. With --entity-type brokers, it shows the rates.",
};

pub(crate) const FREE_SPACE: &ManualStep = &ManualStep {
    command: "df -h $DATA",
    shows: "Shows the free space of a log directory, on the host of the broker.",
};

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

pub(crate) const REMOVE_THROTTLE: Remedy = Remedy::new(
    "remove-throttle",
    "Remove the throttle with {command}, unless it is intended. Replicas then catch up at full speed.",
)
.commands(|view, _| {
    let slowed = Throttles::of(view).map(|throttles| throttles.slowed_replicas()).unwrap_or_default();
    remove_throttle(view, bootstrap_server(view), &slowed.iter().map(|(it, ..)| &*it.topic).collect())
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
    let partitions: Vec<_> =
        topics.iter().map(|topic| json!({"topic": topic, "partition": 0, "replicas": []})).collect();
    vec![reassign(server, &["--verify"], "throttled.json", &partitions)]
}

/// Before Kafka 2.6, the tools for reassignments and for the settings of topics write to ZooKeeper (KIP-455).
pub(crate) fn zookeeper_target(view: &ClusterView<'_>) -> Option<Target> {
    let mut releases = view.brokers().filter_map(|node| node.versions()?.release_before_migration());
    releases.find(|release| release.minor() < (2, 6))?;
    let address = broker_configs(view).ok().and_then(|configs| configs.value("zookeeper.connect"));
    Some(Target::Zookeeper(address.map(ToOwned::to_owned)))
}

pub(crate) const THROTTLE_LEFT: Notice = Notice {
    id: "throttle-left",
    bearing: Bearing::Effect,
    find: throttles_before_stop,
    meaning: "A throttle has outlived its reassignment. Replicas that are in sync don't feel it. After a restart, they \
        never catch up if producers write faster than the throttle allows.",
    manual_steps: &[THROTTLES],
    advice: "Run kafka-reassign-partitions.sh --verify with the file of that reassignment. Without the file, run this \
        for each topic: kafka-configs.sh --bootstrap-server $BROKER --alter --entity-type topics --entity-name TOPIC \
        --delete-config leader.replication.throttled.replicas,follower.replication.throttled.replicas before the restart.",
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
            return warn(format!("a throttle is left over on {brokers}, but its topics are unknown: {reason}"));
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

pub(crate) const DISK_ALMOST_FULL: Notice = Notice {
    id: "disk-almost-full",
    bearing: Bearing::Effect,
    find: |view, _| {
        let disks: BTreeMap<_, _> = almost_full(view).map(|(id, disk)| ((disk.usable, id, &disk.path), disk)).collect();
        let brokers: BTreeSet<Subject> = disks.keys().map(|(_, id, _)| Subject::Broker(*id)).collect();
        let Some(((_, id, _), fullest)) = disks.first_key_value() else { return Vec::new() };
        let others: Vec<Subject> = brokers.into_iter().filter(|other| *other != Subject::Broker(*id)).collect();
        let others = if others.is_empty() { String::new() } else { format!(". Also almost full: {}", list(&others)) };
        let clause = format!(
            "broker {id} has only {}. Free some space, because a full disk stops it{others}",
            free_space(fullest)
        );
        vec![WarningText::new(Some(Subject::Broker(*id)), clause)]
    },
    meaning: "A log directory has less than 2% of its disk free, or less than both 10% and 5 GB. If the disk fills up, \
        Kafka stops using the directory. Without another directory, the broker exits, also after its next start.",
    manual_steps: &[FREE_SPACE],
    advice: "Enlarge the disk, lower the retention of large topics, or move replicas to other brokers. Don't delete \
        Kafka's files by hand.",
    documentation: documentation::MONITORING,
};

/// For `--since`. Neither a broker that is down nor a failed directory reports its free space.
pub(crate) const DISK_WAS_ALMOST_FULL: Notice = Notice {
    id: "disk-was-almost-full",
    bearing: Bearing::Effect,
    find: |view, _| {
        let has_failed = |(id, disk): &(NodeId, &Disk)| match view.broker(*id) {
            Ok((node, _)) => node.log_dirs.result.as_ref().is_ok_and(|it| it.failed.contains(&disk.path)),
            Err(_) => view.knows_broker(*id),
        };
        let describe = |(id, disk): (NodeId, &Disk)| {
            let free = free_space(disk);
            let clause = format!("the disk of broker {id} is probably full, because the snapshot shows only {free}");
            WarningText::new(Some(Subject::Broker(id)), clause + ". Enlarge the disk before you start the broker")
        };
        view.earlier.iter().flat_map(|earlier| almost_full(earlier)).filter(has_failed).map(describe).collect()
    },
    meaning: "A broker is down, or has lost a log directory. The disk was almost full in the snapshot of --since.",
    manual_steps: &[FREE_SPACE],
    advice: "Enlarge the disk, or remove files that aren't Kafka's, and then start the broker. Don't format the disk.",
    documentation: documentation::MONITORING,
};
