//! An everyday restart of all nodes. A snapshot from its start shows which nodes remain.

use std::collections::BTreeMap;

use crate::engine::advice::rounds::Rounds;
use crate::engine::gate::{Gate, GateQuery, Parameter, Steps};
use crate::facts::brokers::zookeeper_controller;
use crate::facts::proposal::Stop;
use crate::facts::releases::metadata_version;
use crate::framework::step::Queue;
use crate::kafka::releases::metadata_version::level;
use crate::probe::snapshot::Incarnation;
use crate::questions::restart::{self, ELECT_PREFERRED};
use crate::report::action::Action;
use crate::rules::brokers::members::NO_BROKER_FORGOTTEN;
use crate::rules::manual_steps::REPLICATION;
use crate::rules::prelude::*;
use crate::rules::restarts::permission::MAY_RESTART;
use crate::rules::restarts::process::{has_restarted, incarnation};
use crate::rules::restarts::stop_checks::{CLUSTER_COPES, NODE_CAN_RESTART};
use crate::rules::restarts::turn::{all_nodes, head, node_progress, queue, turn, turn_check};
use crate::rules::settings::dynamic::{DYNAMIC_SETTINGS_KEPT, DYNAMIC_SETTINGS_UNCONFIRMED};
use crate::rules::topics::ids::{REPLICAS_HAVE_TOPIC_ID, ZOOKEEPER_HAS_TOPIC_IDS};

/// `gate restart` with `--restarted-since`. This restart repairs nothing, so it needs a healthy cluster.
pub static GATE: Gate = Gate {
    parameter: Parameter::Turn(Nodes),
    documentation: restart::GATE.documentation,
    ..Gate::new(restart::GATE.id, Steps::One(&ROLL), actions)
};

static ROLL: Step = Step {
    done: &[NODE_RESTARTED, NO_BROKER_FORGOTTEN],
    checks: &[
        START_KNOWN,
        DYNAMIC_SETTINGS_KEPT,
        ZOOKEEPER_HAS_TOPIC_IDS,
        REPLICAS_HAVE_TOPIC_ID,
        LEADERS_BACK,
    ],
    notices: &[DYNAMIC_SETTINGS_UNCONFIRMED],
    omits: &[Omission {
        groups: &[Health::Authorizer],
        because: "this restart can add it",
    }],
    stop_checks: &[CLUSTER_COPES, NODE_CAN_RESTART],
    turn: Some(Turn {
        done: IS_FINISHED,
        outcome: &NODE_RESTARTED,
        queue: queue_to_restart,
        requires: &[MAY_RESTART],
        order: &TURN,
    }),
    ..Step::new("restart the remaining nodes[, one at a time]")
};

/// The action of the whole cluster is the next restart, because a question in `only_if` can't name the snapshot.
fn actions(query: &GateQuery<'_>) -> Vec<Action> {
    let view = query.view();
    let rounds = || Some(Rounds::of_step(query).ok()??.next().to_vec());
    let first = || Vec::from_iter(queue_to_restart(view).ok().and_then(|queue| head(view, &queue)));
    let nodes = query
        .node()
        .map(|node| vec![node])
        .or_else(rounds)
        .unwrap_or_else(first);
    let pace = if nodes.len() > 1 { Pace::Together } else { Pace::InTurn };
    let action = Action {
        pace,
        ..Action::new(&NODE_RESTARTED.remedy, &nodes, view).solving(NODE_RESTARTED.id)
    };
    Vec::from_iter((!nodes.is_empty()).then_some(action))
}

/// A node that wasn't read at the start is left out, because any later process would look new.
pub fn running_processes(start: &Snapshot) -> BTreeMap<NodeId, Incarnation> {
    let view = &ClusterView::latest(start);
    let ids = all_nodes(view).into_iter().filter_map(Subject::id);
    let processes = ids.filter_map(|id| Some((id, incarnation(view, id).ok()?)));
    processes
        .filter(|(_, process)| *process != Incarnation::default())
        .collect()
}

/// Before the migration, the addresses in `-C` can belong to controllers that don't exist yet.
fn takes_part(view: &ClusterView<'_>, node: Subject) -> bool {
    node.id().is_some_and(|id| !view.declared.skipped.contains(&id))
        && (matches!(node, Subject::Broker(_)) || view.phase() != Phase::OnZookeeper)
}

const IS_FINISHED: Signal<bool> = signal("restart since the snapshot", |view, node| {
    let Some(id) = node.id() else {
        return measured(true, None);
    };
    if !takes_part(view, node) {
        return measured(true, None);
    }
    match view.declared.former_processes.get(&id) {
        Some(former) => view
            .node(node)
            .and_then(|_| measured(has_restarted(view, id, former)?, None)),
        None => measured(false, None),
    }
});

/// With ZooKeeper, the active controller comes last, so that it moves only once.
fn queue_to_restart(view: &ClusterView<'_>) -> Known<Queue> {
    let mut nodes = all_nodes(view);
    let controller = zookeeper_controller(view);
    nodes.retain(|node| takes_part(view, *node));
    nodes.sort_by_key(|node| node.id() == controller);
    queue(view, nodes, |node| {
        Ok(node_progress(view, node, IS_FINISHED.read(view, node)?.value))
    })
}

const HAS_TURN: Signal<bool> = signal("turn to restart", |view, node| {
    let queue = queue_to_restart(view)?;
    // The queue has a combined node as a controller.
    let listed = queue
        .iter()
        .map(|(other, _)| *other)
        .find(|other| other.id() == node.id());
    turn(view, listed.unwrap_or(node), &queue)
});

const TURN: Check = turn_check(
    "turn-to-restart",
    Nodes,
    HAS_TURN.is(true),
    "it isn't the turn of {node} yet{examples}",
);

const NODE_RESTARTED: Check = check(Definition {
    id: "restart-finished",
    scope: Nodes,
    span: Span::Only(Moment::Progress),
    assertion: IS_FINISHED.is(true),
    failure: Failure::StepDue,
    predicate: "need no further restart",
    passed: "{node} needs no further restart",
    failed: "{node} hasn't restarted since the snapshot",
    unknown: "can't tell whether {node} has restarted since the snapshot",
    because: "Each start has its own registration, so an interrupted rolling restart can continue.",
    source: "RegisterBrokerRecord, RegisterControllerRecord: IncarnationId; /brokers/ids in ZooKeeper",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new("restart-next", "Restart {nodes}, and ask again with the same snapshot.").stops(Pace::InTurn),
});

const UNRECORDED: Signal<u64> = signal("number of nodes that the snapshot lacks", |view, _| {
    Ok(Measurement::count(&unrecorded(view), None))
});

/// With `--any-order`, no other node decides the turn of the one in the question.
fn unrecorded(view: &ClusterView<'_>) -> Vec<Subject> {
    let matters = |id| match &view.proposal.stop {
        Stop::Together(asked) if view.declared.any_order => asked.contains(&id),
        _ => true,
    };
    let is_unrecorded = |id| matters(id) && !view.declared.former_processes.contains_key(&id);
    let mut nodes = all_nodes(view);
    nodes.retain(|it| takes_part(view, *it) && view.node(*it).is_ok() && it.id().is_some_and(is_unrecorded));
    nodes
}

fn lacks_only_old_controllers(view: &ClusterView<'_>) -> bool {
    let is_old = metadata_version(view)
        .zip(level("3.7"))
        .is_some_and(|(own, first)| own < first);
    is_old
        && view.log_shows(|log| log.records.controllers.is_empty()).is_proven()
        && unrecorded(view)
            .iter()
            .all(|node| matches!(node, Subject::Controller(_)))
}

const SKIP_CONTROLLERS: Remedy = Remedy::new(
    "record-start",
    "Leave the controllers out with --skip, and restart each after gate restart NODE. Below metadata.version 3.7, no \
     snapshot shows their processes.",
);

const START_KNOWN: Check = check(Definition {
    id: "start-recorded",
    scope: Cluster,
    span: Span::Only(Moment::Progress),
    assertion: UNRECORDED.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has a snapshot with every process",
    passed: "the snapshot shows the process of every node",
    failed: "the snapshot in --restarted-since doesn't show the process of every node{examples}",
    unknown: "can't tell whether the snapshot shows every process",
    because: "Without the former process, nothing proves a restart. Controllers only register from \
        metadata.version 3.7 on.",
    source: "the snapshot in --restarted-since",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new(
        "record-start",
        "Save a new snapshot with status --snapshot, from a host that can read ZooKeeper or the \
         metadata log. Or leave these nodes out with --skip, and restart each after gate restart \
         NODE.",
    ),
})
.unless(lacks_only_old_controllers, SKIP_CONTROLLERS);

/// Brokers that haven't restarted yet don't count, so an old imbalance doesn't keep the first node waiting.
const WITHOUT_LEAD: Signal<u64> = signal("number of restarted brokers without their leaders", |view, _| {
    let brokers = view.topics()?.1.led_by_others.keys().copied().map(Subject::Broker);
    let running = brokers.filter(|it| !view.proposal.starts(*it));
    let restarted = running.filter(|it| takes_part(view, *it) && IS_FINISHED.truth(view, *it).may_be());
    Ok(Measurement::count(&restarted.collect::<Vec<_>>(), None))
});

static IS_REQUIRED: Condition = applies("with --leaders-back", |view, _| {
    measured(view.declared.leaders_back, None)
});

const LEADERS_BACK: Check = check(Definition {
    id: "leaders-back",
    scope: Cluster,
    span: Span::Only(Moment::Progress),
    assertion: WITHOUT_LEAD.at_most(0),
    failure: Failure::StepDue,
    predicate: "has its preferred leaders",
    passed: "the restarted brokers lead their partitions again",
    failed: "a restarted broker doesn't lead all its partitions yet{examples}",
    unknown: "can't tell whether the restarted brokers lead their partitions",
    because: "Until the leaders have returned, the other brokers have their load, too.",
    source: "Metadata: LeaderId, ReplicaNodes",
    manual_steps: &[ELECT_PREFERRED],
    remedy: Remedy::new(
        "wait-for-leaders",
        "Wait 5 minutes for Kafka to move the leaders back. If auto.leader.rebalance.enable is \
         false, or some partitions remain, elect the preferred leaders (kraft-check explain \
         leaders-back).",
    ),
})
.when(&IS_REQUIRED);
