//! Whether a controller may be added, removed or replaced now (KIP-853).

use crate::checks::manual_steps::{REPLICATION, STATUS, TOPICS};
use crate::checks::remedy::Remedy;
use crate::checks::scope::Scope::Controllers;
use crate::checks::shared::remedies::KEEP_DISK;
use crate::checks::shared::{MAY_RESTART, QUORUM_HAS_LEADER, VOTER_HAS_DISK};
use crate::checks::step::Step;
use crate::checks::stop::MAJORITY_REMAINS;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::judge::actions::{apply_remedy, gate_command, gate_restart};
use crate::judge::evaluator::Evaluator;
use crate::judge::gate::Judged;
use crate::judge::plan::next_actions;
use crate::probe::snapshot::Snapshot;
use crate::questions::membership::changes::{add_voter, format_again, format_observer, new_member};
use crate::questions::membership::removal::{
    CAN_CHANGE, LEFT_QUORUM, NO_ONLY_REPLICA, NOT_THE_ONLY_VOTER, REMOVE_VOTER, STOPS_FIRST,
};
use crate::questions::membership::remove_broker::remove_broker;
use crate::questions::membership::signals::{FETCHES, IS_KNOWN, IS_NO_BROKER, OBSERVES, VOTES};
use crate::questions::{Answer, Gate};
use crate::report::text::lowercase_first;
use crate::report::{Action, Report, Verdict};
use crate::signals::Signal;
use crate::signals::leader::FETCH_MAX;
use crate::signals::process::has_both_roles;
use crate::signals::quorum::{VOTER_LAG, is_dynamic};
use crate::signals::stop::last_copy::LAST_COPIES;
use crate::signals::subject::{Member, Subject};
use crate::signals::view::ClusterView;

pub static ADD: Gate =
    Gate::new(&ADD_CONTROLLER, Answer::Controller(|member, snapshot| membership(&ADD_CONTROLLER, member, snapshot)));
pub static REMOVE: Gate = Gate::new(
    &REMOVE_CONTROLLER,
    Answer::Controller(|member, snapshot| {
        let is_combined = has_both_roles(&Evaluator::of(snapshot), member.id);
        if is_combined { remove_broker(member.id, snapshot) } else { membership(&REMOVE_CONTROLLER, member, snapshot) }
    }),
);
pub static REPLACE: Gate = Gate::new(
    &REPLACE_CONTROLLER,
    Answer::Controller(|member, snapshot| membership(&REPLACE_CONTROLLER, member, snapshot)),
);

/// The topic that explains all steps.
const GUIDE: &str = "controllers";

pub fn membership(gate: &'static Step, member: &Member, snapshot: &Snapshot) -> Report {
    let view = &Evaluator::of(snapshot).for_address(member.endpoint.clone());
    let node = Subject::Controller(member.id);
    let judged = Judged::about(gate, node, view);
    judged.report(&[], |verdict, judged| match verdict {
        Verdict::Done => Vec::new(),
        Verdict::Complete => steps(gate, member, view),
        _ => next_actions(&judged.results, &judged.outages, view),
    })
}

/// A replaced controller leaves the quorum and joins again, because two voters can't have the same id.
fn steps(gate: &'static Step, member: &Member, view: &ClusterView<'_>) -> Vec<Action> {
    let node = Subject::Controller(member.id);
    let holds = |signal: Signal<bool>| signal.read(view, node).is_ok_and(|it| it.value);
    let (is_running, is_new) = (holds(FETCHES), holds(OBSERVES));
    let remedies = match gate.id {
        id if id == ADD_CONTROLLER.id => vec![(true, &ADD_VOTER)],
        id if id == REMOVE_CONTROLLER.id => vec![(true, &REMOVE_VOTER), (is_running, &STOP_CONTROLLER)],
        _ if !is_dynamic(view) => vec![(is_running, &STOP_CONTROLLER), (true, &FORMAT_AGAIN)],
        _ => vec![
            (is_running && !is_new, &STOP_CONTROLLER),
            (holds(VOTES), &REMOVE_VOTER),
            (!is_new, if member.endpoint.is_some() { &START_OBSERVER } else { &FORMAT_AGAIN }),
            (true, &ADD_VOTER),
        ],
    };
    let is_sequence = gate.id == REPLACE_CONTROLLER.id;
    let needed: Vec<&Remedy> = remedies.into_iter().filter_map(|(is_needed, it)| is_needed.then_some(it)).collect();
    let action = |(index, remedy): (usize, &&Remedy)| {
        let mut action = apply_remedy(remedy, GUIDE, node, view);
        if remedy.id == STOP_CONTROLLER.id && gate.id == REPLACE_CONTROLLER.id && holds(VOTES) {
            let text = lowercase_first(&action.text);
            action.text =
                format!("If you have just replaced {node}, you are done, because it votes. Otherwise, {text}");
        }
        if needed.len() > 1 {
            action.text = format!("Step {} of {}: {}", index + 1, needed.len(), lowercase_first(&action.text));
        }
        Action { only_if: precondition(remedy, member, view).filter(|_| is_sequence), ..action }
    };
    needed.iter().enumerate().map(action).collect()
}

fn precondition(remedy: &Remedy, member: &Member, view: &ClusterView<'_>) -> Option<Vec<String>> {
    match remedy.id {
        // A combined node stays a broker, and can become the last in-sync replica while it stops.
        it if has_both_roles(view, member.id)
            && [REMOVE_VOTER.id, FORMAT_AGAIN.id, START_OBSERVER.id].contains(&it) =>
        {
            Some(gate_command([REPLACE.name(), &member.to_string()]))
        }
        it if it == STOP_CONTROLLER.id => Some(gate_restart(&[Subject::Controller(member.id)])),
        it if it == REMOVE_VOTER.id => Some(gate_command([REMOVE.name(), &member.id.to_string()])),
        it if it == ADD_VOTER.id => Some(gate_command([ADD.name(), &member.to_string()])),
        _ => None,
    }
}

pub(crate) const STOP_CONTROLLER: Remedy = Remedy::new("stop-controller", "Stop {nodes}.").one_at_a_time();

pub(crate) const START_OBSERVER: Remedy = Remedy::new(
    "start-observer",
    "Copy the properties file of another controller for {nodes}, and change it as below. Then format an empty \
     directory with the command below, and start the controller. It fetches the metadata, but doesn't vote yet.",
)
.config(new_member)
.commands(format_observer);

pub(crate) const ADD_VOTER: Remedy = Remedy::new(
    "add-voter",
    "Run the command below on the host of {nodes}, with a copy of its properties file that has log.dirs and your \
     client properties for that address. If it reports BROKER_NOT_AVAILABLE, repeat it. Then add the address of the \
     controller to controller.quorum.bootstrap.servers of all nodes, for their next restart. From Kafka 4.2 on, the \
     controller joins without the command if it has controller.quorum.auto.join.enable=true.",
)
.commands(add_voter);

/// For a controller that keeps its id and its address.
pub(crate) const FORMAT_AGAIN: Remedy = Remedy::new(
    "format-again",
    "Format an empty directory with the command below, and start {nodes} with its former properties file and \
     address. It fetches the metadata from the other controllers.",
)
.commands(format_again);

pub static ADD_CONTROLLER: Step = Step {
    id: "gate:add-controller",
    step: "add {node}",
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
            assertion: VOTER_LAG.at_most(FETCH_MAX),
            failure: Failure::StepDue,
            predicate: "have all metadata",
            passed: "{node} has all metadata",
            failed: "{node} is {value} behind the leader",
            unknown: "can't tell whether {node} has all metadata",
            because: "A voter without the metadata can't replace a failed one.",
            source: "KIP-836: LastCaughtUpTimestamp",
            manual_steps: &[REPLICATION],
            remedy: Remedy::new("wait-for-metadata", "Wait until {nodes} has fetched all metadata, and ask again."),
        }),
    ],
    notices: &[],
    health: OTHERS_HEALTHY,
    turn: None,
};

pub static REMOVE_CONTROLLER: Step = Step {
    id: "gate:remove-controller",
    step: "remove {node}",
    done: &[LEFT_QUORUM, STOPPED],
    checks: &[
        NOT_A_BROKER,
        CAN_CHANGE,
        QUORUM_HAS_LEADER,
        NOT_THE_ONLY_VOTER,
        MAY_RESTART.when(&STOPS_FIRST),
        STOPPED.when(&STOPS_FIRST),
    ],
    notices: &[],
    health: &[],
    turn: None,
};

/// Also for a static quorum, so this works during a migration.
pub static REPLACE_CONTROLLER: Step = Step {
    id: "gate:replace-controller",
    step: "replace {node}",
    done: &[],
    checks: &[
        NOT_A_BROKER,
        check(Definition {
            id: "controller-exists",
            scope: Controllers,
            assertion: IS_KNOWN.is(true),
            failure: Failure::Blocker(Severity::Error),
            predicate: "are known",
            passed: "{node} is known",
            failed: "there is no {node}{examples}",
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
    ],
    notices: &[],
    health: OTHERS_HEALTHY,
    turn: None,
};

/// For every gate that prints a format command for a node that might be a broker, too.
const NO_LAST_REPLICA: Check = check(Definition {
    id: "no-last-replica",
    scope: Controllers,
    assertion: LAST_COPIES.at_most(0),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "have no partition's last in-sync replica",
    passed: "no partition has its last in-sync replica on {node}",
    failed: "partitions whose last in-sync replica is on {node}: {value}{examples}",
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
    assertion: IS_NO_BROKER.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "aren't brokers",
    passed: "{node} isn't a broker",
    failed: "there is no {node}, because a broker has this id",
    unknown: "can't tell whether {node} is a broker",
    because: "Brokers and controllers share one range of ids.",
    source: "observed on 4.0.2: process.roles did not contain 'controller'",
    manual_steps: &[STATUS],
    remedy: CORRECT_ID,
})
.never("Don't stop or format the broker.");

/// Ids of health checks.
const OTHERS_HEALTHY: &[&[&str]] = &[&["voter-caught-up", "voter-fetches", "leader-unchanged", "no-metadata-error"]];

const VOTES_NOW: Check = check(Definition {
    id: "controller-added",
    scope: Controllers,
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
