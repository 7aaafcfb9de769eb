//! What clients notice while a set of nodes is down. Every gate that stops a node reports this.

use std::borrow::Cow;
use std::cell::LazyCell;
use std::collections::BTreeSet;

use crate::facts::response_evidence;
use crate::facts::standing::is_useless;
use crate::facts::statements::{can_sessions_be_renewed, is_given_up};
use crate::facts::values::MinIsrs;
use crate::probe::node::CONTROLLED_SHUTDOWN;
use crate::probe::snapshot::{MinIsr, ReplicaSet, Topics};
use crate::rules::brokers::controller_lists::CONTROLLER_LIST_NOT_CHECKED;
use crate::rules::documentation;
use crate::rules::manual_steps::{BROKER_CONFIGURATION, TOPIC_REPLICAS, TOPICS};
use crate::rules::prelude::*;
use crate::rules::replicas::outdated::ORDER_OF_STARTS_UNKNOWN;
use crate::rules::restarts::stopping;
use crate::rules::security::certificates::CERTIFICATE_NOT_CHECKED;
use crate::rules::settings::reported::configs;
use crate::rules::topics::reported::reported_topics;
use crate::rules::topics::visibility::ALL_TOPICS_SHOWN;

/// More names make a warning unreadable. The JSON report has all of them.
const NAMES_MAX: usize = 50;

pub(crate) const NO_SHARED_PARTITION: Check = check(Definition {
    id: "no-shared-partition",
    scope: Nodes,
    span: Span::Only(Moment::Stop),
    assertion: SHARED_TOPICS.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "share no partition",
    passed: "no partition has two replicas on these nodes",
    failed: "topics with two replicas of a partition on these nodes[: {value}]{examples}",
    unknown: "can't tell whether these nodes share a partition",
    because: "A partition that loses two replicas at once refuses writes, or survives no further failure.",
    source: "Metadata: ReplicaNodes",
    manual_steps: &[TOPICS],
    remedy: Remedy::new(
        "restart-separately",
        "Restart these nodes one at a time, and ask for each of them before its restart.",
    )
    .pace(Pace::InTurn)
    .does(Operation::None),
})
.start_excuses(Excuse::Doubt)
.about_set();

/// Counts the topics with a partition that has several replicas on the stopping nodes. Racks don't matter, because
/// Kafka doesn't enforce them.
pub const SHARED_TOPICS: Signal<u64> = signal("topics with several replicas on these nodes", |view, subject| {
    let stopping = stopping(view, subject);
    let brokers: Vec<_> = stopping.iter().filter(|id| view.knows_broker(**id)).collect();
    // Brokers that are all down can start together.
    if brokers.len() < 2 || brokers.iter().all(|id| is_useless(view, **id).is_proven()) {
        return measured(0, None);
    }
    let (node, topics) = view.topics()?;
    let sets = reported_topics(view)
        .0
        .into_iter()
        .flat_map(|(_, topics)| topics.replica_sets());
    let shared = sets.filter(|set| set.replicas.iter().filter(|id| stopping.contains(id)).count() > 1);
    let shared: BTreeSet<&str> = shared.map(|set| &**set.topic).collect();
    let known = Measurement::count(
        &Vec::from_iter(&shared),
        response_evidence(node, &node.topics, "Metadata", "ReplicaNodes"),
    )
    .with_topics(shared);
    Ok(Measurement {
        upper: (!topics.has_all_replicas()).then_some((u64::MAX, WITHOUT_PLACEMENT)),
        ..known
    })
});

pub(crate) const WITHOUT_PLACEMENT: Error = Error {
    kind: ErrorKind::NotShown,
    message: Cow::Borrowed("the snapshot doesn't have the replicas of all topics"),
};

/// A gate only has this check with `--without-interruption`.
pub(crate) const NO_TOPIC_INTERRUPTED: Check = check(Definition {
    id: "no-topic-interrupted",
    scope: Nodes,
    span: Span::Only(Moment::Stop),
    assertion: INTERRUPTED_TOPICS.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have no topic that needs them",
    passed: "every topic can be used without {node}",
    failed: "topics that can't be used while {node} is down[: {value}]{examples}",
    unknown: "can't tell whether a topic needs {node}",
    because: "Waiting doesn't help a topic that has a single replica, or as many as min.insync.replicas.",
    source: "Metadata: ReplicaNodes; min.insync.replicas",
    manual_steps: &[TOPICS],
    remedy: Remedy::new(
        "add-replicas",
        "Add a replica to these topics first (kafka-reassign-partitions.sh).",
    ),
})
.start_excuses(Excuse::Doubt);

pub(crate) const NO_TOPIC_INTERRUPTED_IN_TURN: Check = Check {
    failed: "topics that can't be used during some of the restarts[: {value}]{examples}",
    unknown: "can't tell whether a topic needs one of the nodes that restart",
    ..NO_TOPIC_INTERRUPTED
};

/// The count is a lower bound if something wasn't read.
pub const INTERRUPTED_TOPICS: Signal<u64> = signal("topics that need these nodes", |view, subject| {
    let interruptions = Interruptions::of(view, subject);
    let evidence = view
        .topics()
        .ok()
        .map(|(node, _)| response_evidence(node, &node.topics, "Metadata", "ReplicaNodes"));
    let known = Measurement::count(&interruptions.topics(), evidence)
        .with_topics(interruptions.topics().iter().map(ToString::to_string));
    Ok(Measurement {
        upper: interruptions.unread.map(|error| (u64::MAX, error)),
        ..known
    })
});

/// The names of the topics that a stop interrupts.
#[derive(Debug, Default)]
pub(crate) struct Interruptions<'a> {
    /// Topics with a partition that has no other in-sync replica.
    pub(crate) offline: BTreeSet<&'a str>,
    /// Topics with a partition that falls below `min.insync.replicas`.
    pub(crate) read_only: BTreeSet<&'a str>,
    /// Why further topics might be interrupted.
    pub(crate) unread: Option<Error>,
}

impl<'a> Interruptions<'a> {
    pub(crate) fn of(view: &ClusterView<'a>, node: Subject) -> Self {
        let stopping = &stopping(view, node);
        if !stopping.iter().any(|id| view.knows_broker(*id)) {
            return Self::default();
        }
        let (mut responses, failure) = reported_topics(view);
        responses.dedup_by_key(|(_, topics)| *topics);
        let mut interruptions = Self {
            unread: failure.map(|failure| failure.error),
            ..Self::default()
        };
        let min_isrs = MinIsrs::of(view);
        if let Err(hidden) = ALL_TOPICS_SHOWN.read(view, Subject::Cluster) {
            interruptions.unread.get_or_insert(hidden.error);
        }
        for (_, topics) in responses {
            interruptions.unread = interruptions.unread.or_else(|| incomplete(topics, min_isrs));
            for set in topics.replica_sets() {
                let setting = LazyCell::new(|| min_isrs.of_topic(set.topic));
                for id in set.in_sync.iter().filter(|id| stopping.contains(id)) {
                    let stops_too = |other: &NodeId| !view.proposal.stop.is_in_turn() && stopping.contains(other);
                    let is_down = |other: &NodeId| other == id || stops_too(other) || is_given_up(view, *other);
                    interruptions.add(set, is_down, *setting, min_isrs);
                }
            }
        }
        interruptions.read_only = &interruptions.read_only - &interruptions.offline;
        interruptions
    }

    fn add(
        &mut self,
        set: ReplicaSet<'a>,
        is_down: impl Fn(&NodeId) -> bool,
        setting: Option<&MinIsr>,
        min_isrs: &MinIsrs<'_>,
    ) {
        let remaining = || set.in_sync.iter().copied().filter(|id| !is_down(id));
        if remaining().next().is_none() {
            self.offline.insert(set.topic);
            return;
        }
        match min_isrs.required_by(setting, set, remaining()) {
            Ok(required) if remaining().count() < required => {
                self.read_only.insert(set.topic);
            }
            Ok(_) => {}
            Err(failure) => {
                self.unread.get_or_insert(failure.error);
            }
        }
    }

    pub(crate) fn topics(&self) -> Vec<&'a str> {
        self.offline.iter().chain(&self.read_only).copied().collect()
    }
}

/// Why the response doesn't have the replicas of every partition that matters.
fn incomplete(topics: &Topics, min_isrs: &MinIsrs<'_>) -> Option<Error> {
    // A partial placement has a topic with three replicas only if its `min.insync.replicas` was read.
    let is_partial = topics.is_placement_partial && min_isrs.topics() < topics.topics as usize;
    (topics.placement.is_none() || is_partial).then_some(WITHOUT_PLACEMENT)
}

pub(crate) const INTERRUPTIONS_CHECKED: Check = check(Definition {
    id: "interruptions-checked",
    scope: Nodes,
    span: Span::Only(Moment::Stop),
    assertion: MIN_ISR_ARRIVED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "have known interruptions",
    passed: "a broker has reported min.insync.replicas of the topics",
    failed: "no broker has reported min.insync.replicas of the topics",
    unknown: "can't tell which topics will be interrupted",
    because: "A broker that doesn't answer this request is overloaded, or has lost its connection to ZooKeeper.",
    source: "DescribeConfigs: min.insync.replicas; ZkConfigRepository.scala",
    manual_steps: &[TOPICS],
    remedy: Remedy::new(
        "check-slow-broker",
        "Check the logs of the brokers, and of ZooKeeper if they use it. Then ask again.",
    ),
})
.start_excuses(Excuse::Doubt);

/// This signal is never false. It is unknown if the request was lost, which a missing permission or a firewall doesn't
/// explain.
pub const MIN_ISR_ARRIVED: Signal<bool> = signal("min.insync.replicas of the topics", |view, _| {
    match MinIsrs::of(view).failure() {
        // A broker without a session isn't asked, and only its restart gives it one.
        Some(_) if can_sessions_be_renewed(view) && view.probe.zookeeper.result.is_ok() => measured(true, None),
        Some(error) if error.kind.is_lost() => {
            let asked = view
                .brokers()
                .find(|node| node.min_isr.result.as_ref().err() == Some(error));
            let evidence = asked.map(|node| response_evidence(node, &node.min_isr, "DescribeConfigs", "Configs"));
            unavailable(error.clone(), evidence)
        }
        _ => measured(true, None),
    }
});

/// What every open gate warns about if it stops a node.
pub(crate) static STOP_NOTICES: [&Notice; 5] = [
    &ORDER_OF_STARTS_UNKNOWN,
    &TOPICS_UNAVAILABLE,
    &NO_CONTROLLED_SHUTDOWN,
    &CERTIFICATE_NOT_CHECKED,
    &CONTROLLER_LIST_NOT_CHECKED,
];

static NO_CONTROLLED_SHUTDOWN: Notice = Notice {
    id: "no-controlled-shutdown",
    bearing: Bearing::Effect,
    find: |view, _| {
        let is_off = |broker: &Subject| {
            configs(view, *broker).is_ok_and(|(configs, _)| configs.value(CONTROLLED_SHUTDOWN) == Some("false"))
        };
        let brokers: Vec<Subject> = view
            .proposal
            .stop
            .ids()
            .into_iter()
            .map(Subject::Broker)
            .filter(is_off)
            .collect();
        if brokers.is_empty() {
            return Vec::new();
        }
        let brokers = list(&brokers);
        warn(format!(
            "{CONTROLLED_SHUTDOWN} is false on {brokers}, so a stop leaves partitions without a leader for seconds"
        ))
    },
    meaning: "Without a controlled shutdown, a broker keeps the lead of its partitions until the controller misses it.",
    manual_steps: &[BROKER_CONFIGURATION],
    advice: "Remove controlled.shutdown.enable=false from server.properties. The change only helps \
        from the next restart on.",
    documentation: documentation::RESTARTS,
};

static TOPICS_UNAVAILABLE: Notice = Notice {
    id: "topics-unavailable",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let first = occasion.nodes.first().copied();
        let Interruptions {
            offline,
            read_only,
            unread,
        } = Interruptions::of(view, first.unwrap_or(Subject::Cluster));
        let nodes = list(occasion.nodes);
        let (while_down, holder) = match occasion.nodes {
            [] => ("during some of the restarts".to_owned(), "a broker has"),
            [_] => (format!("while {nodes} is down"), "it has"),
            _ => (format!("while {nodes} are down"), "they have"),
        };
        let (replica, needed) = if view.known_brokers.iter().any(|id| is_given_up(view, *id)) {
            ("the only replica that works", "all replicas that work")
        } else {
            ("an only replica", "all replicas")
        };
        let mut clauses = Vec::new();
        if !offline.is_empty() {
            let topics = names(offline.iter().copied());
            clauses.push(format!(
                "{while_down}, clients can't read or write {topics}, because {holder} {replica}"
            ));
        }
        if !read_only.is_empty() {
            let topics = names(read_only.iter().copied());
            clauses.push(format!(
                "{while_down}, clients can't write to {topics} with acks=all, because \
                 min.insync.replicas requires {needed}"
            ));
        }
        for (topic, users) in [
            ("__consumer_offsets", "consumer groups"),
            ("__transaction_state", "transactions"),
        ] {
            if offline.contains(topic) || read_only.contains(topic) {
                clauses.push(format!("{while_down}, some {users} stop, because they need {topic}"));
            }
        }
        // A failed request has a separate warning.
        if let Some(error) = unread.filter(|error| MinIsrs::of(view).failure() != Some(error)) {
            let of_nodes = first.map_or_default(|_| format!(" of {nodes}"));
            clauses.push(format!("can't check all topics{of_nodes}: {}", error.message));
        }
        let only = if occasion.nodes.len() == 1 { first } else { None };
        clauses
            .into_iter()
            .map(|clause| WarningText::new(only, clause))
            .collect()
    },
    meaning: "A topic with a single replica is offline while its broker is down. A topic with too \
        few in-sync replicas refuses writes with acks=all. From Kafka 3.7 on, its consumers get no \
        new records either.",
    manual_steps: &[TOPIC_REPLICAS],
    advice: "Add replicas with kafka-reassign-partitions.sh before the restart, or tell the users of these topics.",
    documentation: documentation::REPLICATION_FACTOR,
};

fn names<'a>(topics: impl Iterator<Item = &'a str>) -> String {
    let topics: Vec<&str> = topics.collect();
    match (topics.split_at_checked(NAMES_MAX), topics.split_last()) {
        (Some((first, more @ [_, ..])), _) => {
            format!("{} and {} more (-o json lists all)", first.join(", "), more.len())
        }
        (_, Some((last, first @ [_, ..]))) => format!("{} and {last}", first.join(", ")),
        _ => topics.concat(),
    }
}

pub(super) fn name_interruptions(view: &ClusterView<'_>, nodes: &[Subject]) -> Vec<Caution> {
    let topics = nodes.iter().flat_map(|node| Interruptions::of(view, *node).topics());
    let topics: Vec<String> = topics.map(ToOwned::to_owned).collect();
    let caution = Caution::repair("restart-interrupts", "The restart interrupts {topics}.");
    Vec::from_iter((!topics.is_empty()).then(|| caution.with("topics", join(&topics))))
}
