//! Whether a broker may be removed for good. A combined node leaves the quorum in the same list of steps.

use crate::checks::commands::{bootstrap_server, other_bootstrap_server};
use crate::checks::conditions::{Condition, applies};
use crate::checks::health::partitions::NO_REASSIGNMENT;
use crate::checks::manual_steps::{REPLICATION, STATUS, TOPICS};
use crate::checks::remedy::Remedy;
use crate::checks::scope::Scope;
use crate::checks::shared::remedies::{START_NODE, WAIT_FOR_REASSIGNMENT};
use crate::checks::shared::{MAY_RESTART, QUORUM_HAS_LEADER};
use crate::checks::step::Step;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::judge::actions::apply_remedy;
use crate::judge::question::{Gate, GateQuery, Parameter, Steps};
use crate::kafka::releases::metadata_version::level;
use crate::probe::snapshot::{ErrorKind, NodeId};
use crate::questions::membership::removal::{
    CAN_CHANGE, DEAD_NODES_MAY_LEAVE, LEFT_QUORUM, NO_ONLY_REPLICA, NOT_THE_ONLY_VOTER, REMOVE_VOTER, STOPS_FIRST,
    is_one_of_two_voters,
};
use crate::report::Report;
use crate::report::action::Action;
use crate::signals::process::has_both_roles;
use crate::signals::releases::metadata_version;
use crate::signals::subject::Subject;
use crate::signals::topics::{HAS_REPLICAS, IS_REGISTERED, REASSIGNMENTS, reported_topics};
use crate::signals::truth::{all, not};
use crate::signals::values::Phase;
use crate::signals::view::ClusterView;
use crate::signals::{Measurement, Signal, broker_id, measured, signal, unknown};

pub static GATE: Gate = Gate {
    parameter: Parameter::Broker,
    amend: Some(without_impossible_move),
    ..Gate::new(
        "gate:remove-broker",
        Steps::Variants {
            all: &[&REMOVE_BROKER, &REMOVE_NODE],
            choose: |view, node| if node.is_some_and(|node| votes(view, node)) { &REMOVE_NODE } else { &REMOVE_BROKER },
        },
        steps,
    )
};

static REMOVE_BROKER: Step = Step {
    done: &[UNREGISTERED, EMPTY, NOT_A_CONTROLLER],
    checks: &[NOT_A_CONTROLLER, EXISTS, NO_ONLY_REPLICA.when(&IS_DOWN), REPLACEABLE, EMPTY, MAY_RESTART],
    omits: &[DEAD_NODES_MAY_LEAVE],
    ..Step::new("remove {node}")
};

/// For a combined node that still votes.
static REMOVE_NODE: Step = Step {
    done: &[UNREGISTERED, EMPTY, LEFT_QUORUM],
    checks: &[
        CAN_CHANGE,
        QUORUM_HAS_LEADER,
        NOT_THE_ONLY_VOTER,
        NO_ONLY_REPLICA.when(&IS_DOWN),
        REPLACEABLE,
        EMPTY,
        MAY_RESTART.when(&STOPS_FIRST),
    ],
    omits: &[DEAD_NODES_MAY_LEAVE],
    ..Step::new("remove {node}")
};

/// A reassignment away from a stopped broker with the only replica never ends.
static IS_DOWN: Condition =
    applies("while the broker is down", |view, node| measured(view.broker(broker_id(node)?).is_err(), None));

/// Operators often pass the id of a controller by mistake.
const IS_NO_CONTROLLER: Signal<bool> = signal("id that no controller has", |view, subject| {
    let id = broker_id(subject)?;
    let is_registered = view.log().is_ok_and(|log| log.broker(id).is_some());
    measured(!view.known_controllers.contains(&id) || view.has_broker_role(id) || is_registered, None)
});

const NOT_A_CONTROLLER: Check = check(Definition {
    id: "broker-not-a-controller",
    scope: Scope::KnownBrokers,
    assertion: IS_NO_CONTROLLER.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "aren't controllers",
    passed: "{node} isn't a controller",
    failed: "there is no {node}, because a controller has this id",
    unknown: "can't tell whether {node} is a controller",
    because: "Brokers and controllers share one range of ids.",
    source: "KIP-631: node.id",
    manual_steps: &[STATUS],
    remedy: Remedy::new("correct-broker-id", "Correct the id of the broker in the command."),
})
.never("Don't stop the controller.");

const UNREGISTERED: Check = check(Definition {
    id: "broker-removed",
    scope: Scope::KnownBrokers,
    assertion: IS_REGISTERED.is(false),
    failure: Failure::StepDue,
    predicate: "are removed",
    passed: "{node} isn't registered",
    failed: "{node} is registered",
    unknown: "can't tell whether {node} is registered",
    because: "The registration of a removed broker prevents later upgrades of metadata.version.",
    source: "UnregisterBrokerRecord; KAFKA-20395",
    manual_steps: &[REPLICATION],
    remedy: UNREGISTER,
});

const EMPTY: Check = check(Definition {
    id: "broker-empty",
    scope: Scope::KnownBrokers,
    assertion: HAS_REPLICAS.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "have no replicas",
    passed: "{node} has no replicas",
    failed: "{node} still has replicas{examples}",
    unknown: "can't tell whether {node} has replicas",
    because: "The replicas of a removed broker are lost.",
    source: "Metadata: ReplicaNodes",
    manual_steps: &[TOPICS],
    remedy: MOVE_REPLICAS,
});

/// The replicas of a partition are on different brokers.
const OTHERS_SUFFICE: Signal<bool> = signal("enough other brokers for the replicas", |view, subject| {
    let id = broker_id(subject)?;
    let (responses, failure) = reported_topics(view);
    if let Some(failure) = failure.filter(|_| responses.is_empty()) {
        return Err(failure);
    }
    let remaining = others(view, id).count();
    all(responses.into_iter().map(|(_, topics)| {
        let Some(loads) = &topics.loads else { return unknown(ErrorKind::NotAsked, "not in this recording", None) };
        let is_too_wide = |replicas: u32| usize::try_from(replicas).is_ok_and(|replicas| replicas > remaining);
        match loads.get(&id).filter(|load| is_too_wide(load.replicas)) {
            Some(load) => {
                let (topic, needed) = (&load.widest, load.replicas);
                let reason = format!("{topic} needs {needed} replicas, but only {remaining} brokers would remain");
                Ok(Measurement::new(false, None).with_examples([reason]))
            }
            None => measured(true, None),
        }
    }))
});

/// Until a reassignment ends, its partitions have additional replicas.
const REPLACEABLE: Check = check(Definition {
    id: "broker-replaceable",
    scope: Scope::KnownBrokers,
    assertion: OTHERS_SUFFICE.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "can be replaced by the other brokers",
    passed: "the other brokers can take the replicas of {node}",
    failed: "the other brokers can't take the replicas of {node}{examples}",
    unknown: "can't tell whether the other brokers can take the replicas of {node}",
    because: "Kafka keeps the replicas of a partition on different brokers.",
    source: "kafka-reassign-partitions.sh: Replication factor larger than available brokers",
    manual_steps: &[TOPICS],
    remedy: Remedy::new(
        "add-broker",
        "Add a broker first. Or reassign these topics to fewer brokers, which makes them less safe \
         (kafka-reassign-partitions.sh).",
    ),
})
.optional()
.when(&applies("while no partition is being reassigned", |view, _| {
    not(REASSIGNMENTS.at_least(1).holds(view, Subject::Cluster))
}));

/// Without its registration, the broker is removed or down.
const EXISTS: Check = check(Definition {
    id: "broker-exists",
    scope: Scope::KnownBrokers,
    assertion: IS_REGISTERED.is(true),
    failure: Failure::StepDue,
    predicate: "exist",
    passed: "{node} exists",
    failed: "{node} isn't registered, but has replicas",
    unknown: "can't tell whether {node} exists",
    because: "Only a broker that exists can be removed.",
    source: "RegisterBrokerRecord; Metadata: Brokers",
    manual_steps: &[REPLICATION],
    remedy: START_NODE,
});

const MOVE_REPLICAS: Remedy = Remedy::new(
    "move-replicas",
    "Move the replicas of {nodes} to other brokers with the commands below. Before the last one, read plan.json, and \
     make sure that these brokers have enough free disk space.",
)
.commands(move_replicas);
const STOP: Remedy = Remedy::new("stop-broker", "Stop {nodes}, and leave it stopped.");
const UNREGISTER: Remedy =
    Remedy::new("unregister-broker", "Once {nodes} is stopped, remove its registration with the command below.")
        .commands(unregister);

fn votes(view: &ClusterView<'_>, node: Subject) -> bool {
    node.id().is_some_and(|id| view.voters.contains(&id) && has_both_roles(view, id))
}

/// One of two voters leaves the quorum while it runs, because the change needs a majority.
fn steps(query: &GateQuery<'_>) -> Vec<Action> {
    let view = query.view();
    let Some(node @ Subject::Broker(id)) = query.node() else { return Vec::new() };
    let stop = view.broker(id).is_ok().then_some(&STOP);
    let leave = votes(view, node).then_some(&REMOVE_VOTER);
    let is_registered = view.phase() != Phase::OnZookeeper && IS_REGISTERED.read(view, node).is_ok_and(|it| it.value);
    let first = if is_one_of_two_voters(view, node) { [leave, stop] } else { [stop, leave] };
    let remedies = first.into_iter().flatten().chain(is_registered.then_some(&UNREGISTER));
    remedies.map(|remedy| apply_remedy(remedy, UNREGISTERED.id, node, view)).collect()
}

/// Replicas can't be moved while a reassignment is running, or while too few other brokers exist.
fn without_impossible_move(mut report: Report, query: &GateQuery<'_>) -> Report {
    let Some(node) = query.node() else { return report };
    if REASSIGNMENTS.at_least(1).holds(query.view(), node).is_ok_and(|is_moving| is_moving.value) {
        for action in report.actions.iter_mut().filter(|action| action.id == MOVE_REPLICAS.id) {
            *action = apply_remedy(&WAIT_FOR_REASSIGNMENT, NO_REASSIGNMENT.id, node, query.view());
        }
    } else if report.actions.iter().any(|action| action.id == REPLACEABLE.remedy.id) {
        report.actions.retain(|action| action.id != MOVE_REPLICAS.id);
    }
    report
}

/// Those that can get the replicas.
fn others<'a>(view: &'a ClusterView<'_>, id: NodeId) -> impl Iterator<Item = NodeId> + 'a {
    let is_listed = |id: &NodeId| view.broker_lists.iter().any(|list| list.iter().any(|(listed, _)| listed == id));
    view.known_brokers.iter().copied().filter(move |other| *other != id && is_listed(other))
}

/// Kafka 4.3 and newer can keep new replicas away from the broker.
fn move_replicas(view: &ClusterView<'_>, broker: Subject) -> Vec<String> {
    let (Ok(id), server) = (broker_id(broker), bootstrap_server(view)) else { return Vec::new() };
    let can_cordon = metadata_version(view) >= level("4.3");
    let cordon = format!(
        "kafka-configs.sh --bootstrap-server {server} --alter --entity-type brokers --entity-name {id} --add-config \
         'cordoned.log.dirs=*'"
    );
    let topics = format!(
        "kafka-topics.sh --bootstrap-server {server} --describe | sed -nE 's/.*Topic: ([^[:space:]]+).*Replicas: \
         ([0-9]+,)*{id}[^0-9].*/{{\"topic\":\"\\1\"}}/p' | sort -u | paste -sd, | sed 's/.*/{{\"version\":1,\"topics\":[&]}}/' \
         >topics.json"
    );
    let others = others(view, id).map(|other| other.to_string()).collect::<Vec<_>>().join(",");
    let reassign = format!("kafka-reassign-partitions.sh --bootstrap-server {server}");
    let plan = format!(
        "{reassign} --generate --topics-to-move-json-file topics.json --broker-list {others} | tee /dev/stderr | tail -n 1 >plan.json"
    );
    let execute = format!("{reassign} --execute --reassignment-json-file plan.json");
    can_cordon.then_some(cordon).into_iter().chain([topics, plan, execute]).collect()
}

fn unregister(view: &ClusterView<'_>, broker: Subject) -> Vec<String> {
    let Ok(id) = broker_id(broker) else { return Vec::new() };
    vec![format!("kafka-cluster.sh unregister --bootstrap-server {} --id {id}", other_bootstrap_server(view, id))]
}
