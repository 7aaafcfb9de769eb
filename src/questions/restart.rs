//! Whether a node may restart now, whatever the restart is for. A danger that the restart cures doesn't matter.

use crate::engine::addendum::Addendum;
use crate::engine::advice::gate::actions_while_closed;
use crate::engine::advice::recovery::start_nodes;
use crate::engine::advice::rounds::Rounds;
use crate::engine::gate::{Arguments, Gate, GateQuery, Parameter, Refusal, Steps};
use crate::engine::gate_answer::answer_in_rounds;
use crate::facts::brokers::zookeeper_controller;
use crate::facts::control::BROKER_TOOK_OVER;
use crate::facts::mode::{any_in_mode, is_on_zookeeper};
use crate::facts::outages::outages;
use crate::facts::retired::is_new_broker;
use crate::facts::roles::roles;
use crate::facts::standing::{is_fenced, is_useless};
use crate::questions::migration::comparison::comparison_of_start;
use crate::questions::migration::starts::{ask_with_old_file, start_with_old_file, step_by_start};
use crate::questions::unattended_start;
use crate::report::Report;
use crate::report::action::Action;
use crate::rules::brokers::epochs::{CONTROLLER_EPOCH_FITS, CONTROLLER_IS_OBEYED, WITHOUT_QUORUM};
use crate::rules::brokers::first_start::{START_NEW_BROKER, first_mode};
use crate::rules::documentation;
use crate::rules::manual_steps::{CONTROLLER_ZNODE, REPLICATION, TOPIC_REPLICAS};
use crate::rules::migration::skipped::TOPICS_MIGRATED;
use crate::rules::migration::takeover::CONTROLLERS_OUTDATED;
use crate::rules::prelude::*;
use crate::rules::restarts::cut_off_leader::FOLLOWERS_CONNECT;
use crate::rules::restarts::interruptions::NO_SHARED_PARTITION;
use crate::rules::restarts::majority::MAJORITY_REMAINS;
use crate::rules::restarts::permission::{MAY_RESTART, REPLICAS_CAN_RETURN};
use crate::rules::restarts::stop_checks::{CLIENTS_ARE_BACK, CLUSTER_COPES, NODE_CAN_RESTART};
use crate::rules::restarts::stuck_leader::STUCK_LEADER_HANDS_OVER;
use crate::rules::settings::dynamic::{DYNAMIC_SETTINGS_KEPT, DYNAMIC_SETTINGS_UNCONFIRMED};
use crate::rules::topics::ids::{
    ALL_IDS_COMPARED, CONTROLLER_STOPS, REPLICAS_HAVE_TOPIC_ID, TOPIC_IDS_NOT_CHECKED, ZOOKEEPER_HAS_TOPIC_IDS,
};
use crate::rules::zookeeper::availability::ZOOKEEPER_RUNS;
use crate::rules::zookeeper::dual_write::{
    COMPARISON_DONE, DUAL_WRITE_CHECKED, DUAL_WRITE_WORKS, ZOOKEEPER_NOT_REACHED, are_in_charge,
};
use crate::rules::zookeeper::identity::{STARTS_WITH_ZOOKEEPER, ZOOKEEPER_HAS_CLUSTER};
use crate::rules::zookeeper::obstacles::ZOOKEEPER_NOT_RESTORED;

pub static GATE: Gate = Gate {
    parameter: Parameter::Nodes,
    documentation: documentation::RESTARTS,
    addendum: comparison_of_start,
    other_actions: Some(other_actions),
    unattended_start: unattended_start::judge,
    ..Gate::new(
        "gate:restart",
        Steps::Variants {
            all: &[&RESTART, &FIRST_START],
            choose: |view, _| if is_first_start(view) { &FIRST_START } else { &RESTART },
        },
        actions,
    )
};

/// The operator knows what a restart is for, so only a new broker gets an action.
fn actions(query: &GateQuery<'_>) -> Vec<Action> {
    let view = query.view();
    Vec::from_iter(is_first_start(view).then(|| Action::new(&START_NEW_BROKER, &query.nodes, view)))
}

/// A stopped broker needn't wait for the repairs that a step requires, because it can start without taking the step.
fn other_actions(query: &GateQuery<'_>, refusal: Refusal<'_>) -> Vec<Action> {
    let nodes = || query.nodes.iter().copied();
    let starts = nodes().filter_map(|node| start_with_old_file(node, &query.evaluator));
    let starts: Vec<Action> = starts.collect();
    if !starts.is_empty() {
        return [start_controllers(query.view()), starts].concat();
    }
    let mut actions = actions_while_closed(query, refusal, |_| true);
    actions.extend(nodes().filter_map(|node| ask_with_old_file(node, &query.evaluator)));
    actions
}

/// The step that the start of a broker would take needs all controllers.
fn start_controllers(view: &ClusterView<'_>) -> Vec<Action> {
    let mut stopped = outages(view);
    stopped.retain(|outage| outage.kind == NodeKind::Controller && outage.is_stopped_node());
    start_nodes(&stopped, view)
}

/// A broker whose disk is already prepared starts like any stopped broker.
fn is_first_start(view: &ClusterView<'_>) -> bool {
    let host = view.probe.trial.as_ref().and_then(|trial| trial.host.as_ref());
    let has_disk = host.is_some_and(|host| host.directories.iter().any(|directory| directory.meta().is_some()));
    let ids = view.proposal.stop.ids();
    ids.len() == 1 && !has_disk && ids.iter().all(|id| is_new_broker(view, *id)) && first_mode(view).is_some()
}

/// The rounds of an everyday restart, and whether the first one may begin.
pub fn restart_in_rounds(at_once: usize, addendum: Addendum, snapshot: &Snapshot) -> Known<Report> {
    let rounds = Rounds::of_all_nodes(at_once, &ClusterView::latest(snapshot))?;
    let nodes = rounds.as_ref().map_or_default(|rounds| rounds.next().to_vec());
    let arguments = Arguments {
        nodes,
        ..Arguments::default()
    };
    Ok(answer_in_rounds(
        &GateQuery::new(&GATE, &arguments, snapshot),
        rounds,
        addendum,
    ))
}

static RESTART: Step = Step {
    checks: &[
        CONTROLLERS_CURRENT,
        TOPICS_MIGRATED,
        ZOOKEEPER_HAS_CLUSTER.when(&STARTS_WITH_ZOOKEEPER),
        FOLLOWERS_CONNECT,
        STUCK_LEADER_HANDS_OVER,
        MAY_RESTART,
        ZOOKEEPER_NOT_RESTORED.when(&LEADERS_MOVE_THROUGH_ZOOKEEPER),
        DUAL_WRITE_WORKS.when(&LEADERS_MOVE_THROUGH_ZOOKEEPER),
        COMPARISON_DONE.when(&LEADERS_MOVE_THROUGH_ZOOKEEPER),
        ZOOKEEPER_RUNS.when(&KRAFT_BROKER_HANDS_OVER),
        CONTROLLER_EPOCH_FITS.when(&LEADERS_MOVE),
        CONTROLLER_IS_OBEYED.when(&BROKERS_ELECT_LEADERS),
        ZOOKEEPER_HAS_TOPIC_IDS.when(&CONTROLLER_STOPS),
        ALL_IDS_COMPARED,
        REPLICAS_HAVE_TOPIC_ID.when(&BROKER_RUNS),
        REPLICAS_CAN_RETURN,
        DYNAMIC_SETTINGS_KEPT,
        NO_SHARED_PARTITION,
        MAJORITY_REMAINS,
    ],
    stop_checks: &[CLUSTER_COPES, NODE_CAN_RESTART, CLIENTS_ARE_BACK],
    notices: &[
        ONLY_METADATA_COPY,
        LEADERS_NOT_BACK,
        ACTIVE_CONTROLLER,
        ZOOKEEPER_NOT_REACHED,
        DYNAMIC_SETTINGS_UNCONFIRMED,
        TOPIC_IDS_NOT_CHECKED,
    ],
    omits: &[Omission {
        groups: Health::ALL,
        because: "a restart is often the repair of an unhealthy cluster",
    }],
    takes: step_by_start,
    ..Step::new("restart a node")
};

static FIRST_START: Step = Step {
    text: "start {node}",
    notices: &[],
    mode: first_mode,
    ..RESTART
};

/// No restart cures outdated controllers, and it is the start of such a controller that does the harm.
const CONTROLLERS_CURRENT: Check = Check {
    id: "controllers-current",
    span: Span::Only(Moment::Start),
    assertion: BROKER_TOOK_OVER.is(false),
    predicate: "has controllers with the current metadata",
    passed: "no broker is known to have become the controller after the metadata migration",
    failed: "a KRaft controller would start with outdated metadata, because a broker has become \
        the controller after the metadata migration",
    unknown: "can't tell whether a broker has become the controller after the metadata migration",
    ..CONTROLLERS_OUTDATED.when(&CONTROLLER_STARTS)
};

static CONTROLLER_STARTS: Condition = applies("to the restart of a controller", |view, _| {
    measured(
        view.proposal
            .stop
            .ids()
            .into_iter()
            .any(|id| roles(view, id).is_controller),
        None,
    )
});

static LEADERS_MOVE: Condition = applies("to the restart of a running broker", |view, _| {
    measured(stopping_brokers(view).next().is_some(), None)
});

/// A broker that is down has already lost what only its process knew.
static BROKER_RUNS: Condition = applies("to a running broker", |view, node| {
    measured(matches!(node, Subject::Broker(_)) && view.node(node).is_ok(), None)
});

static BROKERS_ELECT_LEADERS: Condition = applies(
    "to the restart of a running broker, if no KRaft controller leads",
    |view, subject| {
        all([
            (LEADERS_MOVE.holds)(view, subject),
            (WITHOUT_QUORUM.holds)(view, subject),
        ])
    },
);

/// The controllers tell ZooKeeper brokers about a new partition leader only after ZooKeeper has it.
static LEADERS_MOVE_THROUGH_ZOOKEEPER: Condition = applies(
    "to the restart of a running broker, while the KRaft controllers command ZooKeeper brokers",
    |view, subject| {
        let leaders_move = stopping_brokers(view).next().is_some() && are_in_charge(view);
        all([measured(leaders_move, None), (DUAL_WRITE_CHECKED.holds)(view, subject)])
    },
);

/// `may-restart` reports a ZooKeeper that the restarting broker needs itself.
static KRAFT_BROKER_HANDS_OVER: Condition = applies(
    "to the restart of a running KRaft broker, while another broker uses ZooKeeper",
    |view, _| {
        let is_kraft = stopping_brokers(view).any(|id| !is_on_zookeeper(view, id).is_proven());
        measured(is_kraft && any_in_mode(view, BrokerMode::Migration).is_proven(), None)
    },
);

/// The stopping brokers that can lead partitions. That includes a listed broker that this host can't query.
fn stopping_brokers(view: &ClusterView<'_>) -> impl Iterator<Item = NodeId> {
    let ids = view
        .proposal
        .stop
        .ids()
        .into_iter()
        .filter(|id| view.knows_broker(*id) && !is_fenced(view, *id).is_proven());
    ids.filter(|id| !is_useless(view, *id).is_proven() && !view.observed_life(Subject::Broker(*id)).seems_offline())
}

const ONLY_METADATA_COPY: Notice = Notice {
    id: "only-metadata-copy",
    bearing: Bearing::Effect,
    find: |view, occasion| match Voters.resolve(view).as_slice() {
        [voter] if occasion.nodes.iter().any(|node| node.id() == voter.id()) => {
            vec![WarningText::new(
                Some(*voter),
                format!("{voter} has the only copy of the metadata, so keep its disk"),
            )]
        }
        _ => Vec::new(),
    },
    meaning: "A single controller has the only copy of the metadata. Without its disk, the brokers \
        delete all their replicas, or rename them to *-stray from Kafka 3.7 on.",
    manual_steps: &[REPLICATION],
    advice: "Keep the disk of this controller. Add two controllers, so that one of them can fail.",
    documentation: documentation::CONTROLLERS,
};

/// The previous restart isn't over until the broker leads its partitions again.
pub(crate) const LEADERS_NOT_BACK: Notice = Notice {
    id: "leaders-not-back",
    bearing: Bearing::Background,
    find: |view, _| {
        let led_by_others = view.topics().into_iter().flat_map(|(_, topics)| &topics.led_by_others);
        let (brokers, counts): (Vec<Subject>, Vec<u32>) =
            led_by_others.map(|(id, count)| (Subject::Broker(*id), *count)).unzip();
        if brokers.is_empty() {
            return Vec::new();
        }
        let count: u32 = counts.iter().sum();
        let verb = if brokers.len() == 1 { "hasn't" } else { "haven't" };
        let plural = if count == 1 { "" } else { "s" };
        warn(format!(
            "{} {verb} regained the lead of {count} partition{plural}",
            list(&brokers)
        ))
    },
    meaning: "After a restart, other brokers still lead the partitions of this broker, and have its load.",
    manual_steps: &[TOPIC_REPLICAS, ELECT_PREFERRED],
    advice: "Wait 5 minutes, after which Kafka moves the leaders back unless \
        auto.leader.rebalance.enable is false. Or move them with kafka-leader-election.sh.",
    documentation: documentation::LEADERS,
};

pub(super) const ELECT_PREFERRED: &ManualStep = &ManualStep {
    command: "kafka-leader-election.sh --bootstrap-server $BROKER \\\n  --election-type preferred --all-topic-partitions",
    shows: "Moves the leaders back now. If Kafka requires a login, add --admin.config FILE.",
};

const ACTIVE_CONTROLLER: Notice = Notice {
    id: "active-controller",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let controller = if view.known_brokers.len() > 1 {
            zookeeper_controller(view)
        } else {
            None
        };
        let active = occasion
            .nodes
            .iter()
            .filter(|node| controller.is_some() && node.id() == controller);
        active
            .map(|node| {
                WarningText::new(
                    Some(*node),
                    format!("{node} is the active controller, so restart it last"),
                )
            })
            .collect()
    },
    meaning: "With ZooKeeper, each restart of the active controller moves it to a broker that might restart next.",
    manual_steps: &[CONTROLLER_ZNODE],
    advice: "In a rolling restart, restart this broker last. Then the controller moves only once.",
    documentation: documentation::RESTARTS,
};
