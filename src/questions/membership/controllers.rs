//! Whether a controller may be added, removed or replaced now (KIP-853).

use crate::engine::gate::{Gate, GateQuery, Parameter, Steps};
use crate::facts::leader::FETCH_MAX;
use crate::facts::roles::roles;
use crate::facts::subject::Member;
use crate::questions::membership::changes::{
    add_voter, format_again, format_observer, lacks_other_controller, new_member,
};
use crate::questions::membership::copied_file::with_file;
use crate::questions::membership::removal::{
    CAN_CHANGE, DEAD_NODES_MAY_LEAVE, LEFT_QUORUM, NO_ONLY_REPLICA, NOT_THE_ONLY_VOTER, REMOVE_VOTER, STOPS_FIRST,
};
use crate::questions::membership::remove_broker;
use crate::questions::membership::signals::{FETCHES, IS_KNOWN, IS_NO_BROKER, OBSERVES, VOTES};
use crate::report::action::Action;
use crate::rules::brokers::controller_lists::list_all_voters;
use crate::rules::commands::after_format;
use crate::rules::documentation;
use crate::rules::manual_steps::{REPLICATION, STATUS, TOPICS};
use crate::rules::prelude::*;
use crate::rules::quorum::dynamic::is_dynamic;
use crate::rules::quorum::lag::VOTER_LAG;
use crate::rules::quorum::leader::QUORUM_HAS_LEADER;
use crate::rules::quorum::voters::VOTER_HAS_DISK;
use crate::rules::replicas::last_copy::LAST_COPIES;
use crate::rules::restarts::majority::MAJORITY_REMAINS;
use crate::rules::restarts::outages::KEEP_DISK;
use crate::rules::restarts::permission::{MAY_RESTART, gate_restart};
use crate::rules::restarts::stop_checks::CLUSTER_COPES;
use crate::rules::settings::dynamic::{DYNAMIC_SETTINGS_KEPT, DYNAMIC_SETTINGS_UNCONFIRMED};

pub static ADD: Gate = Gate {
    starts_controllers: true,
    parameter: Parameter::Controller,
    documentation: documentation::CONTROLLER_CHANGES,
    ..Gate::new("gate:add-controller", Steps::One(&ADD_CONTROLLER), |query| {
        apply([Some(&ADD_VOTER)], query)
    })
};

pub static REMOVE: Gate = Gate {
    parameter: Parameter::Controller,
    for_combined_node: Some(&remove_broker::GATE),
    documentation: documentation::CONTROLLER_CHANGES,
    ..Gate::new("gate:remove-controller", Steps::One(&REMOVE_CONTROLLER), removal_steps)
};

pub static REPLACE: Gate = Gate {
    starts_controllers: true,
    parameter: Parameter::Controller,
    documentation: documentation::CONTROLLER_CHANGES,
    ..Gate::new(
        "gate:replace-controller",
        Steps::One(&REPLACE_CONTROLLER),
        replacement_steps,
    )
};

/// The topic that explains all steps.
const GUIDE: &str = "controllers";

fn removal_steps(query: &GateQuery<'_>) -> Vec<Action> {
    let stop = is_true(FETCHES, query).then_some(&STOP_CONTROLLER);
    number(apply([Some(&REMOVE_VOTER), stop], query))
}

/// In a dynamic quorum, the controller leaves and joins again, because two voters can't have the same id.
fn replacement_steps(query: &GateQuery<'_>) -> Vec<Action> {
    let view = query.view();
    let Some(node @ Subject::Controller(id)) = query.node() else {
        return Vec::new();
    };
    let is_running = is_true(FETCHES, query);
    let is_new = is_true(OBSERVES, query);
    let votes = is_true(VOTES, query);
    // The leader still reports a recent fetch of a controller that has just exited.
    let seems_replaced = votes && !view.contact(node).is_vacant();
    let stop = is_running.then_some(if seems_replaced {
        &STOP_UNLESS_REPLACED
    } else {
        &STOP_CONTROLLER
    });
    let member = Member {
        id,
        endpoint: view.proposal.stop.new_address().cloned(),
    };
    let behind = |only_if, remedy| Action {
        only_if,
        ..Action::new(remedy, &[node], view).explained_by(GUIDE)
    };
    // A combined node stays a broker, and can become the last in-sync replica while it stops.
    let ask_again = roles(view, id)
        .is_combined()
        .then(|| Question::gate(REPLACE.name()).about_member(member.clone()));
    let stop = stop.map(|remedy| behind(Some(gate_restart(&[node])), remedy));
    if !is_dynamic(view).is_proven() {
        let start = with_file(behind(ask_again, &FORMAT_AGAIN), node, view);
        return number(stop.into_iter().chain([start]).collect());
    }
    let may_leave = ask_again
        .clone()
        .unwrap_or_else(|| Question::gate(REMOVE.name()).about_id(Some(node)));
    let remove = votes.then(|| behind(Some(may_leave), &REMOVE_VOTER));
    let start = match member.endpoint {
        _ if is_new => None,
        Some(_) => Some(behind(ask_again, &START_OBSERVER)),
        None => Some(with_other_controllers(behind(ask_again, &FORMAT_AGAIN), node, view)),
    };
    let start = start.map(|start| with_file(start, node, view));
    let add = behind(Some(Question::gate(ADD.name()).about_member(member)), &ADD_VOTER);
    number(
        [if is_new { None } else { stop }, remove, start, Some(add)]
            .into_iter()
            .flatten()
            .collect(),
    )
}

/// The first controller of a quorum often lists only itself. The file of a controller that is down is unknown.
fn with_other_controllers(mut action: Action, node: Subject, view: &ClusterView<'_>) -> Action {
    if view.node(node).is_err() || lacks_other_controller(view, node) {
        action.config = Some(list_all_voters(view, node));
        action.cautions.push(Caution::requirement(
            "list-controllers",
            "file-fits-cluster",
            "Its file must list the other controllers, as in {config}.",
        ));
    }
    action
}

fn is_true(signal: Signal<bool>, query: &GateQuery<'_>) -> bool {
    query
        .node()
        .is_some_and(|node| signal.truth(query.view(), node).is_proven())
}

/// Applies the remedies that are needed to the controller in the question.
fn apply<const N: usize>(remedies: [Option<&Remedy>; N], query: &GateQuery<'_>) -> Vec<Action> {
    let actions = remedies
        .into_iter()
        .flatten()
        .map(|remedy| Action::new(remedy, &query.nodes, query.view()));
    actions.map(|action| action.explained_by(GUIDE)).collect()
}

/// Numbers the actions, unless there is only one.
fn number(mut actions: Vec<Action>) -> Vec<Action> {
    let count = actions.len();
    if count > 1 {
        for (index, action) in actions.iter_mut().enumerate() {
            action.step = Some((index + 1, count));
        }
    }
    actions
}

pub(crate) const STOP_CONTROLLER: Remedy = Remedy::new("stop-controller", "Stop {nodes}.")
    .stops(Pace::InTurn)
    .does(Operation::Stop);

/// A voter looks the same before and after its replacement, so the advice covers both cases.
const STOP_UNLESS_REPLACED: Remedy = Remedy {
    advice: "If you have just replaced {nodes}, you are done, because it votes. Otherwise, stop {nodes}.",
    ..STOP_CONTROLLER.when(When::NotReplacedYet)
};

pub(crate) const START_OBSERVER: Remedy = Remedy::new(
    "start-observer",
    "Copy the properties file of another controller for {nodes}, and change it as in {config}. \
     Then format an empty directory with {command}, and start the controller. It fetches the \
     metadata, but doesn't vote yet.",
)
.config(new_member)
.commands(format_observer)
.cautions(after_format)
.does(Operation::Start);

pub(crate) const ADD_VOTER: Remedy = Remedy::new(
    "add-voter",
    "Run {command} on the host of {nodes}, with a copy of its properties file that has log.dirs \
     and your client properties for that address. If it reports BROKER_NOT_AVAILABLE, repeat it. \
     Then add the address of the controller to controller.quorum.bootstrap.servers of all nodes, \
     for their next restart. From Kafka 4.2 on, the controller joins without the command if it has \
     controller.quorum.auto.join.enable=true.",
)
.commands(add_voter);

/// The remedy for a controller that keeps its id and its address.
pub(crate) const FORMAT_AGAIN: Remedy = Remedy::new(
    "format-again",
    "Format an empty directory with {command}, and start {nodes} at its former address. \
        It fetches the metadata from the other controllers.",
)
.commands(format_again)
.cautions(after_format)
.does(Operation::Start);

pub static ADD_CONTROLLER: Step = Step {
    done: &[VOTES_NOW, VOTER_HAS_DISK],
    checks: &[
        NOT_A_BROKER,
        CAN_CHANGE,
        QUORUM_HAS_LEADER,
        VOTER_HAS_DISK,
        NO_LAST_REPLICA,
        check(Definition {
            id: "controller-fetches",
            scope: Controllers,
            span: Span::Only(Moment::Membership),
            assertion: OBSERVES.is(true),
            failure: Failure::Problem(Severity::Error),
            predicate: "fetch the metadata",
            passed: "{node} fetches the metadata",
            failed: "{node} isn't running yet",
            unknown: "can't tell whether {node} fetches the metadata",
            because: "Kafka refuses a voter that isn't running.",
            source: "KIP-853; observed on 3.9.1: BROKER_NOT_AVAILABLE",
            manual_steps: &[REPLICATION],
            remedy: START_OBSERVER,
        })
        .never("Don't format the controller with --standalone, because this creates a separate quorum."),
        check(Definition {
            id: "controller-has-metadata",
            scope: Controllers,
            span: Span::Only(Moment::Progress),
            assertion: VOTER_LAG.at_most(FETCH_MAX),
            failure: Failure::StepDue,
            predicate: "have all metadata",
            passed: "{node} has all metadata",
            failed: "{node} lacks metadata, because it is {value} behind the leader",
            unknown: "can't tell whether {node} has all metadata",
            because: "A voter without the metadata can't replace a failed one.",
            source: "KIP-836: LastCaughtUpTimestamp",
            manual_steps: &[REPLICATION],
            remedy: Remedy::new(
                "wait-for-metadata",
                "Wait until {nodes} has fetched all metadata, and ask again.",
            ),
        }),
    ],
    omits: &[ONLY_QUORUM_MATTERS],
    ..Step::new("add {node}")
};

pub static REMOVE_CONTROLLER: Step = Step {
    done: &[LEFT_QUORUM, STOPPED],
    checks: &[
        NOT_A_BROKER,
        CAN_CHANGE,
        QUORUM_HAS_LEADER,
        NOT_THE_ONLY_VOTER,
        MAY_RESTART.when(&STOPS_FIRST),
        STOPPED.when(&STOPS_FIRST),
    ],
    stop_checks: &[CLUSTER_COPES],
    omits: &[DEAD_NODES_MAY_LEAVE],
    ..Step::new("remove {node}")
};

/// This step also supports a static quorum, so it works during a migration.
pub static REPLACE_CONTROLLER: Step = Step {
    checks: &[
        NOT_A_BROKER,
        check(Definition {
            id: "controller-exists",
            scope: Controllers,
            span: Span::Only(Moment::Membership),
            assertion: IS_KNOWN.is(true),
            failure: Failure::Blocker(Severity::Error),
            predicate: "are known",
            passed: "{node} is known",
            failed: "there is {no_node}{examples}",
            unknown: "can't tell whether there is a {node}",
            because: "Only a controller that exists can be replaced.",
            source: "KIP-853: CurrentVoters in DescribeQuorum; RegisterControllerRecord",
            manual_steps: &[STATUS],
            remedy: CORRECT_ID,
        }),
        QUORUM_HAS_LEADER,
        NOT_THE_ONLY_VOTER,
        NO_ONLY_REPLICA,
        NO_LAST_REPLICA,
        MAJORITY_REMAINS,
        MAY_RESTART,
        DYNAMIC_SETTINGS_KEPT,
    ],
    stop_checks: &[CLUSTER_COPES],
    notices: &[DYNAMIC_SETTINGS_UNCONFIRMED],
    omits: &[ONLY_QUORUM_MATTERS],
    ..Step::new("replace {node}")
};

/// Every gate needs this check if it prints a format command for a node that might also be a broker.
const NO_LAST_REPLICA: Check = check(Definition {
    id: "no-last-replica",
    scope: Controllers,
    span: Span::Only(Moment::Membership),
    assertion: LAST_COPIES.at_most(0),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "have no partition's last in-sync replica",
    passed: "no partition has its last in-sync replica on {node}",
    failed: "partitions whose last in-sync replica is on {node}[: {value}]{examples}",
    unknown: "can't tell whether a partition has its last in-sync replica on {node}",
    because: "If this replica returns empty, Kafka elects it, and the other brokers delete their copies.",
    source: "Metadata: IsrNodes; KIP-966: EligibleLeaderReplicas, LastKnownElr; observed on 3.9.2 and 4.4.0",
    manual_steps: &[TOPICS],
    remedy: KEEP_DISK,
})
.never("Don't format a disk of this node before every partition has a leader.");

const CORRECT_ID: Remedy = Remedy::new("correct-id", "Correct the id of the controller in the command.");

const NOT_A_BROKER: Check = check(Definition {
    id: "controller-not-a-broker",
    scope: Controllers,
    span: Span::Only(Moment::Membership),
    assertion: IS_NO_BROKER.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "aren't brokers",
    passed: "{node} isn't a broker",
    failed: "there is {no_node}, because a broker has this id",
    unknown: "can't tell whether {node} is a broker",
    because: "Brokers and controllers share one range of ids.",
    source: "observed on 4.0.2: process.roles did not contain 'controller'",
    manual_steps: &[STATUS],
    remedy: CORRECT_ID,
})
.never("Don't stop or format the broker.");

const ONLY_QUORUM_MATTERS: Omission = Omission {
    groups: &[
        Health::Brokers,
        Health::Reassignments,
        Health::Partitions,
        Health::Metadata,
        Health::Controllers,
        Health::Zookeeper,
        Health::DualWrite,
        Health::Authorizer,
    ],
    because: "the new controller can be the repair of an unhealthy cluster",
};

const VOTES_NOW: Check = check(Definition {
    id: "controller-added",
    scope: Controllers,
    span: Span::Only(Moment::Progress),
    assertion: VOTES.is(true),
    failure: Failure::StepDue,
    predicate: "already vote",
    passed: "{node} already votes",
    failed: "{node} doesn't vote yet",
    unknown: "can't tell whether {node} votes",
    because: "Only voters keep the quorum alive when a controller fails.",
    source: "KIP-853: CurrentVoters in DescribeQuorum",
    manual_steps: &[STATUS],
    remedy: ADD_VOTER,
});

const STOPPED: Check = check(Definition {
    id: "controller-stopped",
    scope: Controllers,
    span: Span::Only(Moment::Membership),
    assertion: FETCHES.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "are stopped",
    passed: "{node} no longer fetches the metadata",
    failed: "{node} still fetches the metadata",
    unknown: "can't tell whether {node} still fetches the metadata",
    because: "With controller.quorum.auto.join.enable=true, a running controller joins again at once.",
    source: "KIP-853; KafkaRaftClient.java: shouldSendAddOrRemoveVoterRequest",
    manual_steps: &[REPLICATION],
    remedy: STOP_CONTROLLER,
});
