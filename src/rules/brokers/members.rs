//! The cluster has exactly the expected brokers, and each of them responds.

use std::sync::Arc;

use crate::facts::brokers::{ANSWERS_AS_BROKER, BOOTSTRAP_BROKERS_IDENTIFIED};
use crate::facts::cluster::DECLARED;
use crate::facts::life::require_reached;
use crate::facts::mode::uses_plain_zookeeper;
use crate::facts::unlisted::rule_out_unlisted_brokers;
use crate::probe::snapshot::Gauge;
use crate::rules::brokers::protocol::PROTOCOL_ACCEPTED;
use crate::rules::conditions::CONTROLLERS_EXPECTED;
use crate::rules::manual_steps::{BROKERS, GAUGES, STATUS, ZOOKEEPER_BROKERS};
use crate::rules::prelude::*;
use crate::rules::restarts::START_NODE;
use crate::rules::topics::reported::{assigned, most_topics, topics_evidence};
use crate::rules::topics::visibility::ALL_TOPICS_SHOWN;

pub(crate) const BROKER_RESPONDS: Check = check(Definition {
    id: "broker-answers",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: ANSWERS_AS_BROKER.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "respond",
    passed: "{node} responds",
    failed: "{node} doesn't respond",
    unknown: "can't connect to {node}",
    because: "A step of the migration that starts while a broker is down can be impossible to undo. With \
        --accept broker-answers:ID, a silent broker counts as stopped, and its replicas as out of sync.",
    source: "ApiVersions",
    manual_steps: &[BROKERS],
    remedy: START_NODE,
})
.start_excuses(Excuse::Failure);

pub(crate) const NO_FENCED_BROKER: Check = check(Definition {
    id: "no-fenced-broker",
    scope: Cluster,
    span: Span::Always,
    assertion: FENCED_BROKERS.at_most(0),
    failure: Failure::UnlessOutage(Severity::Error),
    predicate: "has no fenced broker",
    passed: "no broker is fenced",
    failed: "fenced brokers[: {value}]{examples}",
    unknown: "can't tell whether a broker is fenced",
    because: "A fenced broker can't lead partitions. It is down, or can't reach the controllers.",
    source: "BrokerRegistrationChangeRecord of the metadata log; ControllerMetadataMetrics.java: \
        FencedBrokerCount, Kafka 3.3 and newer",
    manual_steps: &[GAUGES, BROKERS],
    remedy: Remedy::new(
        "find-fenced-broker",
        "Start fenced brokers that are down, and restore the connection of the others to the controllers.",
    )
    .cautions(|_, _| vec![finish_removal("If you have removed a broker, follow {question}.")]),
})
.start_excuses(Excuse::Failure)
.optional()
.when(&CONTROLLERS_EXPECTED)
.symptom_of(&[PROTOCOL_ACCEPTED]);

/// The count comes from the metadata log, or else from the live leader's gauge (Kafka 3.3 and later).
pub const FENCED_BROKERS: Signal<u64> = signal("FencedBrokerCount", |view, _| match view.log() {
    Ok(log) => {
        Ok(log.fenced_brokers(|id| view.retired_brokers.contains(&id) || uses_plain_zookeeper(view, id).is_proven()))
    }
    Err(_) => view.leader_gauge(Gauge::FencedBrokerCount),
});

/// Refers to `gate remove-broker`, for a broker that was removed but is still registered.
pub(crate) fn finish_removal(template: &'static str) -> Caution {
    let question = Question::gate("remove-broker").about_id(None);
    Caution::repair("finish-removal", template)
        .when(When::Removed)
        .refers_to(question)
}

pub(crate) const BROKERS_KNOWN: Check = check(Definition {
    id: "broker-addresses-known",
    scope: Quorum,
    span: Span::Always,
    assertion: BOOTSTRAP_BROKERS_IDENTIFIED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no unidentified address in -b",
    passed: "every address in -b belongs to a known broker",
    failed: "an address in -b belongs to an unknown broker{examples}",
    unknown: "can't identify every broker in -b",
    because: "An unidentified address can belong to a broker that still uses ZooKeeper.",
    source: "Metadata: Brokers. KRaft brokers don't list a broker that left the migration",
    manual_steps: &[BROKERS, ZOOKEEPER_BROKERS],
    remedy: Remedy::new(
        "declare-or-leave-out",
        "List all brokers in --expect-brokers, and remove addresses of former brokers from -b.",
    ),
})
.start_excuses(Excuse::Doubt)
.when(&BROKER_LIST_INCOMPLETE);

/// Brokers in `--expect-brokers` are checked individually, but an unidentified address might be another broker.
pub(crate) static BROKER_LIST_INCOMPLETE: Condition = applies(
    "without --expect-brokers, or if an address in -b belongs to an unknown broker",
    |view, _| {
        let is_responding_broker = |node: &Node| node.node_kind == NodeKind::Broker && node.responds();
        let has_unknown = || {
            view.index
                .unidentified
                .iter()
                .any(|(node, _)| is_responding_broker(node))
        };
        measured(view.declared.brokers.is_none() || has_unknown(), None)
    },
);

/// A step only counts as done with this check, because the step could have missed a broker that is down.
pub(crate) const NO_BROKER_FORGOTTEN: Check = check(Definition {
    id: "every-broker-found",
    scope: Quorum,
    span: Span::SinceStage,
    assertion: EVERY_BROKER_FOUND.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "knows every registered broker",
    passed: "every registered broker is known",
    failed: "a registered broker is down, and no broker lists it",
    unknown: "can't rule out offline brokers",
    because: "No broker lists a broker that is down, so the step could miss it.",
    source: "RegisterBrokerRecord of the metadata log; ControllerMetadataMetrics.java: FencedBrokerCount",
    manual_steps: &[BROKERS, STATUS],
    remedy: Remedy::new(
        "declare-brokers",
        "List all brokers in --expect-brokers. Then start the missing broker, or unregister it if you have removed it.",
    ),
})
.start_excuses(Excuse::Doubt);

/// Only the registrations list a broker that is down. A broker that uses ZooKeeper without the migration flag has none.
pub const EVERY_BROKER_FOUND: Signal<bool> = signal("every registered broker", |view, subject| {
    if view.declared.brokers.is_some() {
        return measured(true, None);
    }
    // Without controllers, the view knows a broker that is down by its replicas.
    let has_controllers = view.any_responds(NodeKind::Controller);
    if view.phase() == Phase::OnZookeeper && !has_controllers && assigned(view).is_some() {
        return ALL_TOPICS_SHOWN.read(view, Subject::Cluster);
    }
    let failure = match view.log() {
        Ok(log) => {
            let is_found = log
                .records
                .brokers
                .iter()
                .all(|broker| view.known_brokers.contains(&broker.id));
            return measured(is_found, log.evidence("RegisterBrokerRecord"));
        }
        Err(failure) => failure,
    };
    match FENCED_BROKERS.read(view, subject) {
        Ok(fenced) if fenced.value == 0 => {
            rule_out_unlisted_brokers(view)?;
            measured(true, fenced.evidence)
        }
        _ => Err(failure),
    }
});

pub(crate) const NO_UNEXPECTED_BROKER: Check = check(Definition {
    id: "no-unexpected-broker",
    scope: KnownBrokers,
    span: Span::Always,
    assertion: DECLARED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "are in --expect-brokers",
    passed: "{node} is in --expect-brokers",
    failed: "{node} is in the cluster but not in --expect-brokers",
    unknown: "can't tell whether {node} is in --expect-brokers",
    because: "The checks of a stage leave out unexpected brokers, so such a broker can be left on ZooKeeper.",
    source: "Metadata: Brokers",
    manual_steps: &[BROKERS],
    remedy: Remedy::new(
        "declare-or-stop",
        "Add {nodes} to --expect-brokers. To remove a broker instead, move its replicas away before you stop it.",
    ),
})
.start_excuses(Excuse::Doubt)
.when(&BROKERS_DECLARED);

pub(crate) static BROKERS_DECLARED: Condition = applies("with --expect-brokers", |view, _| {
    measured(view.declared.brokers.is_some(), None)
});

pub(crate) const CHECK_BROKER: Remedy = Remedy::new(
    "check-broker",
    "Check the log of {nodes} for errors. On its host, {question} checks its file and its \
     connection to the controllers. If you find no reason, {restart} without changing its \
     configuration.",
)
.refers_to(|_| Question::status_of_file())
.stops(Pace::InTurn)
.when(When::NoCauseFound);

/// In ZooKeeper, the registration of a broker ends when the broker stops.
pub const IS_REGISTERED: Signal<bool> = signal("registration of the broker", |view, subject| {
    let id = broker_id(subject)?;
    let is_listed = view
        .broker_lists
        .iter()
        .any(|list| list.iter().any(|(listed, _)| *listed == id));
    match view.broker(id) {
        Ok(_) => return measured(true, None),
        Err(_) if is_listed => return measured(true, None),
        // The broker might still exist, for example if its address is in `-b`, or its id in `--expect-brokers`.
        Err(failure)
            if view.phase().is_without_controllers()
                && (view.known_brokers.contains(&id) || view.broker_lists.is_empty()) =>
        {
            return Err(failure);
        }
        Err(_) if view.phase().is_without_controllers() => {
            require_no_hanging_broker(view)?;
            return measured(false, None);
        }
        Err(_) => {}
    }
    let log = view.log()?;
    measured(log.broker(id).is_some(), log.evidence("RegisterBrokerRecord"))
});

/// A broker that hangs can be the only one that knows of controllers, which keep a registration.
fn require_no_hanging_broker(view: &ClusterView<'_>) -> Known<()> {
    let mut brokers = view.known_brokers.iter().copied().map(Subject::Broker);
    match brokers.find(|broker| view.life(*broker) == Life::Hangs) {
        Some(broker) => unknown(ErrorKind::NotAsked, format!("{broker} doesn't respond"), None),
        None => Ok(()),
    }
}

/// Brokers that have replicas but aren't running. Kafka doesn't migrate the metadata before they are back.
pub const ABSENT_BROKERS_WITH_REPLICAS: Signal<u64> =
    signal("number of brokers that have replicas and aren't running", |view, _| {
        let (_, node) = most_topics(view)?;
        let Some(assigned) = assigned(view).cloned() else {
            return unknown(ErrorKind::NotAsked, "not in this snapshot", topics_evidence(node));
        };
        let absent = assigned.into_iter().filter(|(id, _)| view.broker(*id).is_err());
        let describe = |(id, topics): (NodeId, Vec<&Arc<str>>)| match topics.first() {
            Some(topic) => format!("broker {id}, which has replicas of {topic}"),
            None => format!("broker {id}"),
        };
        let (absent, unreached): (Vec<_>, Vec<_>) =
            absent.partition(|(id, _)| !view.life(Subject::Broker(*id)).is_out_of_reach());
        if absent.is_empty()
            && let Some((id, _)) = unreached.first()
        {
            require_reached(view, Subject::Broker(*id))?;
        }
        let absent: Vec<String> = absent.into_iter().map(describe).collect();
        Ok(Measurement::count(&absent, topics_evidence(node)))
    });
