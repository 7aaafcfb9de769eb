//! Whether a broker may be removed for good. A combined node leaves the quorum in the same list of steps.

mod commands;
mod notices;
mod plan;

use crate::engine::advice::gate::actions_while_closed;
use crate::engine::gate::{Gate, GateQuery, Parameter, Refusal, Steps};
use crate::facts::control::any_broker_uses_quorum;
use crate::facts::mode::{is_on_zookeeper, uses_plain_zookeeper};
use crate::facts::retired::is_only_expected;
use crate::facts::roles::roles;
use crate::questions::membership::removal::{
    CAN_CHANGE, DEAD_NODES_MAY_LEAVE, LEFT_QUORUM, NO_ONLY_REPLICA, NOT_THE_ONLY_VOTER, REMOVE_VOTER, STOPS_FIRST,
    is_one_of_two_voters,
};
use crate::questions::membership::remove_broker::commands::{move_replicas, other_kraft_broker, remove_own_throttle};
use crate::questions::membership::remove_broker::notices::NOTICES;
use crate::questions::membership::remove_broker::plan::{
    Outcome, cordoned_brokers, is_reassigning, plan, remaining_brokers,
};
use crate::report::Verdict;
use crate::report::action::Action;
use crate::rules::brokers::members::IS_REGISTERED;
use crate::rules::documentation;
use crate::rules::manual_steps::{BROKER_APIS, REPLICATION, STATUS, TOPICS};
use crate::rules::prelude::*;
use crate::rules::quorum::leader::QUORUM_HAS_LEADER;
use crate::rules::replicas::disks::FREE_SPACE;
use crate::rules::replicas::placement::HAS_REPLICAS;
use crate::rules::replicas::reassignments::{ACTIVE_REASSIGNMENTS, WAIT_FOR_REASSIGNMENT};
use crate::rules::replicas::throttles::REMOVE_THROTTLE;
use crate::rules::restarts::START_NODE;
use crate::rules::restarts::permission::MAY_RESTART;
use crate::rules::restarts::stop_checks::CLUSTER_COPES;
use crate::rules::topics::ids::{ALL_IDS_COMPARED, CONTROLLER_STOPS, ZOOKEEPER_HAS_TOPIC_IDS};
use crate::rules::topics::reported::reported_topics;
use crate::rules::zookeeper::availability::ZOOKEEPER_RUNS;

pub static GATE: Gate = Gate {
    parameter: Parameter::Broker,
    other_actions: Some(preparations),
    warns_while: Some(&EMPTY),
    documentation: documentation::BROKER_REMOVAL,
    ..Gate::new(
        "gate:remove-broker",
        Steps::Variants {
            all: &[&REMOVE_BROKER, &REMOVE_NODE],
            choose: |view, node| {
                if node.is_some_and(|node| votes(view, node)) {
                    &REMOVE_NODE
                } else {
                    &REMOVE_BROKER
                }
            },
        },
        steps,
    )
};

static REMOVE_BROKER: Step = Step {
    done: &[UNREGISTERED, EMPTY, NOT_A_CONTROLLER],
    checks: &[
        NOT_A_CONTROLLER,
        EXISTS,
        ZOOKEEPER_RUNS,
        ZOOKEEPER_HAS_TOPIC_IDS.when(&CONTROLLER_STOPS),
        ALL_IDS_COMPARED,
        QUORUM_HAS_LEADER.when(&NEEDS_QUORUM),
        NO_ONLY_REPLICA.when(&IS_DOWN),
        CAN_UNREGISTER,
        REPLACEABLE,
        FITS,
        EMPTY,
        MAY_RESTART,
    ],
    stop_checks: &[CLUSTER_COPES],
    notices: NOTICES,
    omits: &[DEAD_NODES_MAY_LEAVE],
    ..Step::new("remove {node}")
};

/// The step for a combined node that is still a voter.
static REMOVE_NODE: Step = Step {
    done: &[UNREGISTERED, EMPTY, LEFT_QUORUM],
    checks: &[
        CAN_CHANGE,
        QUORUM_HAS_LEADER,
        NOT_THE_ONLY_VOTER,
        NO_ONLY_REPLICA.when(&IS_DOWN),
        REPLACEABLE,
        FITS,
        EMPTY,
        MAY_RESTART.when(&STOPS_FIRST),
    ],
    stop_checks: &[CLUSTER_COPES],
    notices: NOTICES,
    omits: &[DEAD_NODES_MAY_LEAVE],
    ..Step::new("remove {node}")
};

/// A reassignment away from a stopped broker with the only replica never ends.
static IS_DOWN: Condition = applies("while the broker is down", |view, node| {
    measured(view.life(node).may_have_failed(), None)
});

/// The quorum is needed because the controllers must accept the commands of the removal.
static NEEDS_QUORUM: Condition = applies(
    "once a broker uses the controllers, if this host reaches them",
    |view, _| {
        measured(
            any_broker_uses_quorum(view).is_proven() && !view.is_leader_hidden(),
            None,
        )
    },
);

/// Operators often pass the id of a controller by mistake.
const IS_NO_CONTROLLER: Signal<bool> = signal("id that no controller has", |view, subject| {
    let id = broker_id(subject)?;
    let is_registered = view.log_shows(|log| log.broker(id).is_some()).is_proven();
    measured(
        !view.known_controllers.contains(&id) || view.knows_broker(id) || is_registered,
        None,
    )
});

const NOT_A_CONTROLLER: Check = check(Definition {
    id: "broker-not-a-controller",
    scope: Scope::KnownBrokers,
    span: Span::Only(Moment::Membership),
    assertion: IS_NO_CONTROLLER.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "aren't controllers",
    passed: "{node} isn't a controller",
    failed: "there is {no_node}, because a controller has this id",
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
    span: Span::Only(Moment::Progress),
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
    span: Span::Only(Moment::Membership),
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

/// Each replica of a partition needs its own broker, so enough brokers must remain.
const OTHERS_SUFFICE: Signal<bool> = signal("enough other brokers for the replicas", |view, subject| {
    let id = broker_id(subject)?;
    let (responses, failure) = reported_topics(view);
    if let Some(failure) = failure
        && responses.is_empty()
    {
        return Err(failure);
    }
    let remaining = remaining_brokers(view, id).len();
    let cordoned: Vec<Subject> = cordoned_brokers(view)
        .filter(|other| *other != id)
        .map(Subject::Broker)
        .collect();
    let apart = if cordoned.is_empty() {
        String::new()
    } else {
        format!(" apart from the cordoned {}", list(&cordoned))
    };
    all(responses.into_iter().map(|(_, topics)| {
        let Some(loads) = &topics.loads else {
            return unknown(ErrorKind::NotAsked, "not in this snapshot", None);
        };
        let is_too_wide = |replicas: u32| usize::try_from(replicas).is_ok_and(|replicas| replicas > remaining);
        match loads.get(&id).filter(|load| is_too_wide(load.replicas)) {
            Some(load) => {
                let topic = &load.widest;
                let needed = load.replicas;
                let brokers = if remaining == 1 { "broker" } else { "brokers" };
                let reason =
                    format!("{topic} needs {needed} replicas, but only {remaining} {brokers} would remain{apart}");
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
    span: Span::Only(Moment::Membership),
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
        "Add a broker first, or delete cordoned.log.dirs of a broker that stays. Or reassign these \
         topics to fewer brokers, which makes them less safe (kafka-reassign-partitions.sh).",
    ),
})
.optional()
.when(&applies("while no partition is being reassigned", |view, _| {
    not(ACTIVE_REASSIGNMENTS.at_least(1).holds(view, Subject::Cluster))
}));

const HAS_ROOM: Signal<bool> = signal("disk space for the replicas", |view, subject| {
    if !HAS_REPLICAS.read(view, subject)?.value {
        return measured(true, None);
    }
    match plan(view, broker_id(subject)?)? {
        Outcome::Fits(plan) if plan.is_space_checked => measured(true, None),
        Outcome::Fits(_) => unknown(
            ErrorKind::NotShown,
            "brokers only report their free space from Kafka 3.3 on",
            None,
        ),
        Outcome::TooLarge(reason) => Ok(Measurement::new(false, None).with_examples([reason])),
    }
});

const FITS: Check = check(Definition {
    id: "replicas-fit",
    scope: Scope::KnownBrokers,
    span: Span::Only(Moment::Membership),
    assertion: HAS_ROOM.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have replicas that fit on the other brokers",
    passed: "the replicas of {node} fit on the other brokers",
    failed: "the replicas of {node} don't fit on the other brokers{examples}",
    unknown: "can't tell whether the replicas of {node} fit on the other brokers",
    because: "A broker exits if its disk fills up. Only those brokers count that keep the racks apart.",
    source: "KIP-827: DescribeLogDirs UsableBytes, PartitionSize",
    manual_steps: &[FREE_SPACE],
    remedy: Remedy::new(
        "make-room",
        "Add a broker in the rack of {nodes}, enlarge the other disks, or lower the retention of \
         large topics. From Kafka 4.3 on, you can also exclude a full directory with \
         cordoned.log.dirs. Then ask again.",
    ),
})
.optional();

/// Whether the broker has a registration that will outlive it. A registration in ZooKeeper ends with the broker's
/// session.
fn is_registered_in_kraft(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    match view.log() {
        _ if view.phase().is_without_controllers() => measured(false, None),
        Ok(log) => measured(log.broker(id).is_some(), log.evidence("RegisterBrokerRecord")),
        Err(_) if uses_plain_zookeeper(view, id).is_proven() => measured(false, None),
        Err(_) if view.broker(id).is_ok() => measured(true, None),
        Err(failure) => Err(failure),
    }
}

/// Kafka's tool sends the request to any broker. For a broker that is already down, one KRaft broker is enough,
/// because the command can be repeated.
const IS_UNREGISTERING_POSSIBLE: Signal<bool> = signal("brokers that accept UnregisterBroker", |view, subject| {
    let id = broker_id(subject)?;

    let is_accepted = other_kraft_broker(view, id).is_some()
        && (view.life(subject).seems_stopped() || !other_uses_zookeeper(view, id).is_proven());
    any([
        measured(is_accepted || view.phase().is_without_zookeeper(), None),
        not(is_registered_in_kraft(view, id)),
    ])
});

const CAN_UNREGISTER: Check = check(Definition {
    id: "broker-can-unregister",
    scope: Scope::KnownBrokers,
    span: Span::Only(Moment::Membership),
    assertion: IS_UNREGISTERING_POSSIBLE.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "can be unregistered",
    passed: "{node} can be unregistered",
    failed: "{node} can't be unregistered while the other brokers use ZooKeeper",
    unknown: "can't tell whether {node} can be unregistered",
    because: "Only KRaft brokers accept the command.",
    source: "UnregisterBrokerRequest.json has no listener zkBroker; observed on 3.9.2",
    manual_steps: &[BROKER_APIS],
    remedy: Remedy::new(
        "migrate-brokers-first",
        "Continue with the migration until the other brokers run KRaft ({question}), and then ask again for \
            {nodes}. A stopped broker without replicas closes no gate if --expect-brokers omits it.",
    )
    .refers_to(|_| Question::status()),
})
.unless(awaits_retirement, RETIRE)
.when(&applies("unless the broker is down and has replicas", |view, node| {
    let must_be_emptied = view.life(node).seems_stopped() && HAS_REPLICAS.truth(view, node).is_proven();
    measured(!must_be_emptied, None)
}));

/// Whether the broker in the question is stopped, but the operator hasn't confirmed that it stays away.
fn awaits_retirement(view: &ClusterView<'_>) -> bool {
    let mut leaving = view.proposal.stop.ids().into_iter();
    leaving.any(|id| view.life(Subject::Broker(id)).seems_stopped() && view.expected_brokers.contains(&id))
}

const RETIRE: Remedy = Remedy::new(
    "retire-broker",
    "List all brokers except {nodes} in --expect-brokers. The migration and the rollback then continue without it. \
        Ask again once another broker runs KRaft.",
);

const RETIRE_FIRST: Remedy = Remedy::new(
    RETIRE.id,
    "Remove {nodes} from --expect-brokers, because it is stopped and has no replicas. Then ask again.",
);

/// Without its registration, the broker is removed or down. Only its replicas show the difference.
const IS_PRESENT: Signal<bool> = signal(IS_REGISTERED.label, |view, subject| {
    let is_registered = IS_REGISTERED.read(view, subject)?;
    if !is_registered.value {
        HAS_REPLICAS.read(view, subject)?;
    }
    Ok(is_registered)
});

const EXISTS: Check = check(Definition {
    id: "broker-exists",
    scope: Scope::KnownBrokers,
    span: Span::Only(Moment::Progress),
    assertion: IS_PRESENT.is(true),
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

const MOVE_REPLICAS: Remedy = Remedy {
    procedure: Some(reassignment),
    unless: &[Alternative {
        only_where: |view| is_reassigning(view).is_proven(),
        remedy: WAIT_FOR_REASSIGNMENT,
    }],
    ..Remedy::new("move-replicas", "Move the replicas of {nodes} to other brokers.")
};
pub(crate) const STOP: Remedy = Remedy::new("stop-broker", "Stop {nodes}, and leave it stopped.").does(Operation::Stop);
const UNREGISTER: Remedy = Remedy::new(
    "unregister-broker",
    "Once {nodes} is stopped, remove its registration with {commands}.",
)
.commands(commands::unregister)
.cautions(repeat_on_zookeeper);

fn repeat_on_zookeeper(view: &ClusterView<'_>, nodes: &[Subject]) -> Vec<Caution> {
    let mut ids = nodes.iter().filter_map(|node| node.id());
    let has_zookeeper_broker = ids.any(|id| other_uses_zookeeper(view, id).is_proven());
    let template = "Repeat the command until it succeeds, because the tool can pick a broker that uses ZooKeeper.";
    Vec::from_iter(has_zookeeper_broker.then(|| Caution::effect("repeat-command", template)))
}

fn votes(view: &ClusterView<'_>, node: Subject) -> bool {
    node.id()
        .is_some_and(|id| view.voters.contains(&id) && roles(view, id).is_combined())
}

/// One of two voters leaves the quorum while it runs, because the change needs a majority.
fn steps(query: &GateQuery<'_>) -> Vec<Action> {
    let view = query.view();
    let Some(node @ Subject::Broker(id)) = query.node() else {
        return Vec::new();
    };
    // A broker that this host can't query can still be running.
    let stop = (!view.life(node).seems_stopped()).then_some(&STOP);
    let leave = votes(view, node).then_some(&REMOVE_VOTER);
    let is_registered = is_registered_in_kraft(view, id).is_ok_and(|it| it.value);
    let first = if is_one_of_two_voters(view, node) {
        [leave, stop]
    } else {
        [stop, leave]
    };
    let remedies = first.into_iter().flatten().chain(is_registered.then_some(&UNREGISTER));
    let to_action = |remedy| Action::new(remedy, &[node], view).explained_by(UNREGISTERED.id);
    let mut actions: Vec<Action> = remedies.map(to_action).collect();
    let commands = remove_own_throttle(view, id);
    if !commands.is_empty() {
        actions.insert(
            0,
            Action {
                commands,
                ..Action::plain(&REMOVE_THROTTLE)
            },
        );
    }
    actions
}

fn preparations(query: &GateQuery<'_>, refusal: Refusal<'_>) -> Vec<Action> {
    // As long as a broker is expected, checks wait for its response.
    if let Some(node @ Subject::Broker(id)) = query.node()
        && refusal.verdict == Verdict::Unknown
        && is_only_expected(query.view(), id)
    {
        return vec![Action::new(&RETIRE_FIRST, &[node], query.view())];
    }
    // Replicas can only move if another broker can take them, and if a controller works.
    let needed = [REPLACEABLE.id, ZOOKEEPER_RUNS.id, QUORUM_HAS_LEADER.id];
    let mut results = refusal.results.iter().filter(|it| needed.contains(&it.check.id));
    let is_stuck = results.any(|it| it.has_failed() || it.error_kind() == Some(ErrorKind::ZookeeperFailed));
    actions_while_closed(query, refusal, |check| !is_stuck || check.id != EMPTY.id)
}

fn reassignment(view: &ClusterView<'_>, node: Subject) -> (Vec<ToolCommand>, Vec<Caution>) {
    let Subject::Broker(id) = node else {
        return Default::default();
    };
    match plan(view, id) {
        Ok(Outcome::Fits(plan)) => move_replicas(view, id, &plan),
        Ok(Outcome::TooLarge(_)) => Default::default(),
        Err(failure) => {
            let caution = Caution::repair("no-plan", "kraft-check has no plan: {reason}.");
            (Vec::new(), vec![caution.with("reason", failure.error.message)])
        }
    }
}

fn other_uses_zookeeper(view: &ClusterView<'_>, id: NodeId) -> Truth {
    Truth::any(
        view.known_brokers
            .iter()
            .filter(|other| **other != id)
            .map(|other| is_on_zookeeper(view, *other)),
    )
}
