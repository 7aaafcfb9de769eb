//! The checks and notices that every gate gets if it stops a node.

use crate::checks::bearing::Bearing;
use crate::checks::certificates::CERTIFICATE_NOT_CHECKED;
use crate::checks::controller_lists::CONTROLLER_LIST_NOT_CHECKED;
use crate::checks::manual_steps::{BROKER_CONFIGURATION, REPLICATION, TOPIC_REPLICAS, TOPICS};
use crate::checks::notice::{Notice, WarningText, warn};
use crate::checks::question::Question;
use crate::checks::remedies::{Pace, Remedy};
use crate::checks::scope::Scope::Nodes;
use crate::checks::span::{Moment, Span};
use crate::checks::{Check, Definition, Failure, Severity, check, documentation};
use crate::facts::subject::{Subject, list};
use crate::facts::values::MinIsrs;
use crate::probe::node::CONTROLLED_SHUTDOWN;
use crate::signals::configuration::configs;
use crate::signals::stop::harms::NEEDED_FOR_GOOD;
use crate::signals::stop::interruptions::{INTERRUPTED_TOPICS, Interruptions, MIN_ISR_ARRIVED, SHARED_TOPICS};
use crate::signals::stop::majority::ENOUGH_VOTERS_REMAIN;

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
    .pace(Pace::InTurn),
});

pub(crate) const MAJORITY_REMAINS: Check = check(Definition {
    id: "majority-remains",
    scope: Nodes,
    span: Span::Only(Moment::Stop),
    assertion: ENOUGH_VOTERS_REMAIN.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "leave a majority of the voters",
    passed: "the other voters are a majority",
    failed: "the controller quorum would lose its majority{examples}",
    unknown: "can't tell whether the other voters are a majority",
    because: "Without a majority, no partition gets a new leader, and no broker can register.",
    source: "KIP-595: DescribeQuorum CurrentVoters",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new(
        "keep-majority",
        "Stop fewer than half of the voters at a time. If the quorum has two voters, add a third one first \
         (kraft-check explain controllers).",
    ),
});

pub(crate) const REPLACE_REMOVED_REPLICA: Remedy = Remedy::new(
    "replace-removed-replica",
    "Move these replicas to other brokers ({question}), or delete the topics. If these topics \
     don't matter, add --ignore-topic NAME.",
)
.refers_to(|_| Question::gate("remove-broker").about_id(None));

pub(crate) const REPLICAS_CAN_RETURN: Check = check(Definition {
    id: "replicas-can-return",
    scope: Nodes,
    span: Span::Only(Moment::Stop),
    assertion: NEEDED_FOR_GOOD.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "aren't needed in place of a removed broker",
    passed: "no topic needs {node} in place of a removed broker",
    failed: "topics that need {node}, because another replica is on a broker that no longer exists[: \
        {value}]{examples}",
    unknown: "can't tell whether a topic needs {node} in place of a removed broker",
    because: "A replica on an unregistered broker never returns, so waiting doesn't help.",
    source: "Metadata: ReplicaNodes; UnregisterBrokerRecord",
    manual_steps: &[TOPICS, REPLICATION],
    remedy: REPLACE_REMOVED_REPLICA,
});

/// Only with `--without-interruption`.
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
    remedy: Remedy::new("add-replicas", "Add a replica to these topics first (kafka-reassign-partitions.sh)."),
});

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
});

/// What every open gate warns about if it stops a node.
pub(crate) static STOP_NOTICES: [&Notice; 4] =
    [&TOPICS_UNAVAILABLE, &NO_CONTROLLED_SHUTDOWN, &CERTIFICATE_NOT_CHECKED, &CONTROLLER_LIST_NOT_CHECKED];

static NO_CONTROLLED_SHUTDOWN: Notice = Notice {
    id: "no-controlled-shutdown",
    bearing: Bearing::Effect,
    find: |view, _| {
        let is_off = |broker: &Subject| {
            configs(view, *broker).is_ok_and(|(configs, _)| configs.value(CONTROLLED_SHUTDOWN) == Some("false"))
        };
        let brokers: Vec<Subject> = view.proposal.stop.ids().into_iter().map(Subject::Broker).filter(is_off).collect();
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
    advice: "Remove controlled.shutdown.enable=false from server.properties. The change only helps from the next restart on.",
    documentation: documentation::RESTARTS,
};

static TOPICS_UNAVAILABLE: Notice = Notice {
    id: "topics-unavailable",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let first = occasion.nodes.first().copied();
        let Interruptions { offline, read_only, unread } = Interruptions::of(view, first.unwrap_or(Subject::Cluster));
        let nodes = list(occasion.nodes);
        let (while_down, holder) = match occasion.nodes {
            [] => ("during some of the restarts".to_owned(), "a broker has"),
            [_] => (format!("while {nodes} is down"), "it has"),
            _ => (format!("while {nodes} are down"), "they have"),
        };
        let mut clauses = Vec::new();
        if !offline.is_empty() {
            let topics = names(offline.iter().copied());
            clauses
                .push(format!("{while_down}, clients can't read or write {topics}, because {holder} an only replica"));
        }
        if !read_only.is_empty() {
            let topics = names(read_only.iter().copied());
            clauses.push(format!(
                "{while_down}, clients can't write to {topics} with acks=all, because min.insync.replicas requires all replicas"
            ));
        }
        for (topic, users) in [("__consumer_offsets", "consumer groups"), ("__transaction_state", "transactions")] {
            if offline.contains(topic) || read_only.contains(topic) {
                clauses.push(format!("{while_down}, some {users} stop, because they need {topic}"));
            }
        }
        // A failed request has a separate warning.
        if let Some(error) = unread.filter(|error| MinIsrs::of(view).failure() != Some(error)) {
            let of_nodes = first.map(|_| format!(" of {nodes}")).unwrap_or_default();
            clauses.push(format!("can't check all topics{of_nodes}: {}", error.message));
        }
        clauses
            .into_iter()
            .map(|clause| WarningText::new(first.filter(|_| occasion.nodes.len() == 1), clause))
            .collect()
    },
    meaning: "A topic with a single replica is offline while its broker is down. A topic with too few in-sync replicas \
        refuses writes with acks=all. From Kafka 3.7 on, its consumers get no new records either.",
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
