//! What every start of a node needs. A stopped node's process and its session in ZooKeeper must have ended, and its disk
//! must have been read if other brokers depend on it.

use crate::facts::retired::is_new_broker;
use crate::facts::standing::are_lists_kept;
use crate::facts::start::{has_ended, has_no_process};
use crate::facts::zookeeper::znodes;
use crate::rules::manual_steps::{TOPICS, ZOOKEEPER_BROKERS};
use crate::rules::prelude::*;
use crate::rules::replicas::last_copy::held_by;
use crate::rules::replicas::outdated::NO_OUTDATED_LEADER;
use crate::rules::restarts::transition::{LOCK_HOLDER, PROCESS_SETTLED};
use crate::rules::server_file::NextFile;
use crate::rules::server_file::missing_records::disk_of_stopped_broker;
use crate::rules::settings::retention::RETENTION_APPLIED;

/// Every gate that starts a node evaluates these checks for it.
pub(crate) static START_CHECKS: &[Check] = &[
    RETENTION_APPLIED,
    NO_OUTDATED_LEADER,
    LAST_REPLICA_ON_DISK,
    PROCESS_SETTLED.when(&HAS_STARTED_WITH_NEXT_FILE),
    PROCESS_ENDED,
    FORMER_SESSION_ENDED,
];

/// Even a way out waits for such a process, because its restart would change nothing.
static HAS_STARTED_WITH_NEXT_FILE: Condition = applies("to a process that has the file of the step", |view, node| {
    let is_in_use = |file: NextFile<'_, '_>| {
        let is_unchanged = file.trial.process().is_some_and(|process| process.has_next_file);
        is_unchanged && view.proposal.mode == Some(file.settings.mode())
    };
    measured(NextFile::of(view, node).is_some_and(is_in_use), None)
});

const PROCESS_ENDED: Check = check(Definition {
    id: "process-ended",
    scope: Scope::Nodes,
    span: Span::Only(Moment::Start),
    assertion: HAS_NO_PROCESS.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "have no process",
    passed: "{node} has no process",
    failed: "{node} is down or starting, and only its host can tell which",
    unknown: "can't tell whether {node} has a process",
    because: "To other hosts, a node that recovers its logs looks like a stopped one. A restart would begin the \
        recovery again.",
    source: "LogManager.scala: lockLogDirs",
    manual_steps: &[LOCK_HOLDER],
    remedy: Remedy::new(
        "ask-on-host",
        "Repeat this command on the host of {nodes}, with --server-properties and its next file. If you know that \
         the node has no process, add --accept process-ended instead.",
    ),
})
.when(&SEEMS_STOPPED)
.acceptable(Risk::in_remedy(Loss::Reversible, Covers::Failure));

const HAS_NO_PROCESS: Signal<bool> = signal("log directories without a lock", |view, node| {
    measured(has_no_process(view, node), None)
});

/// `process-settled` reports a process that is known to exist.
static SEEMS_STOPPED: Condition = applies("if a stopped node takes a step of a rolling restart", |view, node| {
    let is_start = view.proposal.start_of == Some(node);
    measured(is_start && view.life(node) != Life::StartsOrStops, None)
});

pub(crate) const FORMER_SESSION_ENDED: Check = check(Definition {
    id: "former-session-ended",
    scope: Scope::KnownBrokers,
    span: Span::Only(Moment::Start),
    assertion: HAS_SESSION.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "have no former session in ZooKeeper",
    passed: "{node} has no former session in ZooKeeper",
    failed: "{node} has ended, but ZooKeeper still has its session",
    unknown: "can't tell whether ZooKeeper still has the session of {node}",
    because: "ZooKeeper keeps the registration of a killed broker until its session expires. A start before that \
        exits with NodeExists.",
    source: "/brokers/ids in ZooKeeper; KafkaZkClient.scala: checkedEphemeralCreate",
    manual_steps: &[ZOOKEEPER_BROKERS],
    remedy: Remedy::new(
        "wait-for-session",
        "Ask again before you start {nodes}. The session expires after zookeeper.session.timeout.ms.",
    ),
})
.when(&RETURNS_TO_ZOOKEEPER);

/// If ZooKeeper can't be read, the brokers show the session: they list a ZooKeeper broker no longer than it lasts.
const HAS_SESSION: Signal<bool> = signal("session in ZooKeeper", |view, broker| {
    let id = broker_id(broker)?;
    if let Ok((znodes, evidence)) = znodes(view, "/brokers/ids")
        && let Some(sessions) = &znodes.brokers
    {
        let has_session = sessions.contains_key(&id) || znodes.other_brokers.contains_key(&id);
        return measured(has_session, evidence);
    }
    let is_listed = view.standing(broker).is_listed.is_proven() && are_lists_kept(view).is_proven();
    measured(is_listed && view.mode(id).last() != Some(BrokerMode::Kraft), None)
});

static RETURNS_TO_ZOOKEEPER: Condition = applies("to the start of a broker that uses ZooKeeper", |view, node| {
    measured(has_ended(view, node) && starts_with_zookeeper(view, node), None)
});

fn starts_with_zookeeper(view: &ClusterView<'_>, node: Subject) -> bool {
    let in_file = NextFile::of(view, node).map(|file| file.settings.mode());
    let mode = view.proposal.mode.or(in_file);
    matches!(node, Subject::Broker(_)) && mode.is_none_or(|mode| !mode.is_kraft())
}

/// On the host of the broker, `disk-fits` compares the disk with these partitions instead.
const LAST_REPLICA_ON_DISK: Check = check(Definition {
    id: "last-replica-on-disk",
    scope: Scope::KnownBrokers,
    span: Span::Only(Moment::Start),
    assertion: IS_DISK_UNNEEDED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "have no last in-sync replica on a disk that wasn't read",
    passed: "no other broker depends on the disk of {node}",
    failed: "other brokers depend on the disk of {node}",
    unknown: "can't tell whether {node} still has its records",
    because: "Kafka elects the last in-sync replica even if its directory is gone. The other brokers then delete \
        their copies to match it.",
    source: "Metadata: IsrNodes; KIP-966; observed on 3.9.2: consumers got no record",
    manual_steps: &[TOPICS],
    remedy: PROCESS_ENDED
        .remedy
        .worded("Repeat this command on the host of {nodes}, with --server-properties and its next file."),
})
.when(&HAS_UNREAD_DISK)
.advises_on_doubt()
.acceptable(Risk::of_doubt(
    Loss::Data,
    "If the disk lacks one of these partitions, the other brokers delete their copies of it.",
));

const IS_DISK_UNNEEDED: Signal<bool> = signal("no last in-sync replica", |view, node| {
    // A question can name a combined node as a controller.
    let id = node.id().map_or_else(|| broker_id(node), Ok)?;
    let partitions: Vec<String> = held_by(view, id)?.iter().map(ToString::to_string).collect();
    if partitions.is_empty() {
        return measured(true, None);
    }
    let reason = format!(
        "it has the last in-sync replica of {}, and its disk wasn't read",
        join_first(&partitions, 3)
    );
    let unread = Measurement {
        upper: Some((true, Error::new(ErrorKind::NotTried, reason))),
        ..Measurement::new(false, None)
    };
    Ok(unread.listing(Listed::new(
        partitions.iter().map(|it| format!("{id} {it}")),
        &partitions,
    )))
});

static HAS_UNREAD_DISK: Condition = applies("to a stopped broker, unless the gate reads its disk", |view, node| {
    let Some(id) = node
        .id()
        .filter(|id| view.knows_broker(*id) && !is_new_broker(view, *id))
    else {
        return measured(false, None);
    };
    let is_read = NextFile::of(view, node).and_then(disk_of_stopped_broker).is_some();
    measured(
        view.observed_life(Subject::Broker(id)).seems_stopped() && !is_read,
        None,
    )
});
