//! The steps of the rollback as checks, and what each needs from the nodes.

use crate::facts::control::{control, is_controlled_by, must_give_up_controllers};
use crate::facts::life::seems_out_of_service;
use crate::facts::migration_state::POST_MIGRATION_OBSERVED;
use crate::facts::mode::{BROKER_MODE, any_in_mode, is_on_zookeeper};
use crate::facts::proposal::Stop;
use crate::facts::rollback_step::needs_migration_mode;
use crate::facts::statements::{is_given_up, is_restart_forced};
use crate::questions::rollback::signals::{
    BROKER_RUNS, CONTROLLERS_STOPPED, MIGRATION_ZNODE_UNCHANGED, ROLLBACK_STEP_KNOWN, ROLLING_RESTART_POSSIBLE,
    STATE_FOR_ROLLBACK, STOP_CONFIRMED, TURN_TO_GO_BACK, WITHOUT_KRAFT_CONTROLLER, are_kraft_brokers_stuck,
    queue_to_go_back,
};
use crate::rules::brokers::members::BROKER_RESPONDS;
use crate::rules::cluster_id::BROKER_IN_EXPECTED_CLUSTER;
use crate::rules::conditions::BROKER_ANSWERS;
use crate::rules::manual_steps::{BROKER_APIS, BROKER_FLAG, CONTROLLER_ZNODE, MIGRATION_ZNODE, STATE, STATUS};
use crate::rules::migration::flag::REGISTERED_MIGRATION_FLAG;
use crate::rules::migration::reversibility::CONTROLLER_KEEPS_FLAG;
use crate::rules::prelude::*;
use crate::rules::quorum::leader::LEADER_STAYS;
use crate::rules::restarts::permission::MAY_RESTART;
use crate::rules::restarts::turn::{own_order, turn_check};
use crate::rules::settings::zookeeper_mode::{return_to_migration_mode, return_to_zookeeper};
use crate::rules::zookeeper::losses::{LATER_CHANGES_LOST, SAVE_CHANGES};
use crate::rules::zookeeper::sessions::{BROKER_HAS_SESSION, RENEW_TOGETHER};

/// This check keeps the gate from opening while the next step of the rollback is unknown.
pub(super) const STEP_KNOWN: Check = check(Definition {
    id: "rollback-step-known",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: ROLLBACK_STEP_KNOWN.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "has a known position in the rollback",
    passed: "the next step of the rollback is known",
    failed: "the next step of the rollback is unknown",
    unknown: "can't tell which step of the rollback is next",
    because: "The next step depends on the mode of the brokers and on /controller in ZooKeeper.",
    source: "KIP-866",
    manual_steps: &[BROKER_APIS, CONTROLLER_ZNODE],
    remedy: Remedy::new(
        "make-zookeeper-readable",
        "Open the port of ZooKeeper for this host, or set --zookeeper.",
    ),
});

pub(super) const ROLLBACK_ALLOWED: Check = check(Definition {
    id: "rollback-allowed",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: STATE_FOR_ROLLBACK.is(ZkMigrationState::Migration),
    failure: Failure::Blocker(Severity::Error),
    predicate: "can roll back to ZooKeeper",
    passed: "the migration isn't finalized",
    failed: "the migration is finalized or never took place, so the cluster can't roll back to \
        ZooKeeper[: {value}]",
    unknown: "can't tell whether the cluster can roll back to ZooKeeper",
    because: "After the migration has been finalized, the controllers don't accept ZooKeeper brokers.",
    source: "ClusterControlManager.java; observed on 3.9.1: Controller does not support registering ZK brokers",
    manual_steps: &[STATE],
    remedy: Remedy::new(
        "stay-on-kraft",
        "Stay on KRaft. If a broker runs in migration mode, restart it in KRaft mode.",
    ),
})
.never("Don't restart a broker in migration mode, because it would know no topic.")
.acceptable(Risk::of_doubt(
    Loss::Data,
    "Make sure that no controller has led without the migration flag, because ZooKeeper is outdated after that.",
));

pub(super) const CONTROLLERS_WORK: Check = check(Definition {
    id: "controllers-work",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: ROLLING_RESTART_POSSIBLE.is(true),
    failure: Failure::Problem(Severity::Critical),
    predicate: "can take brokers back one at a time",
    passed: "the controllers can take the brokers back one at a time",
    failed: "the controllers can't take the brokers back one at a time{examples}",
    unknown: "can't tell whether the controllers can take the brokers back one at a time",
    because: "A broker in migration mode gets its partitions from the active controller, through \
        ZooKeeper. Otherwise, every restart takes more partitions offline.",
    source: "KRaftMigrationDriver.java; observed on 3.9.2",
    manual_steps: &[STATUS],
    remedy: Remedy::new(
        "repair-controllers",
        "Repair the controllers if you can. {question} shows what is wrong.",
    )
    .refers_to(|_| Question::status()),
})
.symptom_of(&[LEADER_STAYS])
.unless(must_give_up_controllers, SAVE_CHANGES)
.when(&KRAFT_BROKER_RUNS)
.acceptable(Risk::of_both(
    Loss::Data,
    "All KRaft brokers then restart at the same time, and all topics are unavailable until step 3 is done.",
));

pub(super) const BROKER_LEFT_KRAFT: Check = check(Definition {
    id: "broker-left-kraft",
    scope: ExpectedBrokers,
    span: Span::Only(Moment::Progress),
    assertion: BROKER_MODE.at_most(BrokerMode::Migration),
    failure: Failure::StepDue,
    predicate: "have left KRaft",
    passed: "{node} uses ZooKeeper",
    failed: "{node} runs KRaft",
    unknown: "can't tell whether {node} runs KRaft",
    because: "Only a broker in migration mode can return to ZooKeeper.",
    source: "KIP-866; observed on 3.7.2 and 3.9.1",
    manual_steps: &[BROKER_APIS],
    remedy: Remedy::new(
        "return-to-migration-mode",
        "Stop all automation of the migration, and restart {nodes} in migration mode with {config}. {pace_in_sync}.",
    )
    .config(return_to_migration_mode)
    .stops(Pace::InTurn),
})
.never("Don't delete or format the broker's log directories, because they contain the topics.");

pub(super) const BROKERS_LEFT_KRAFT_TOGETHER: Check = Check {
    remedy: RETURN_TOGETHER,
    ..BROKER_LEFT_KRAFT.when(&BROKER_ANSWERS)
};

pub(crate) const RETURN_TOGETHER: Remedy = Remedy::new(
    "return-together",
    "Restart {nodes} in migration mode with {config}, all at the same time. Then continue at once with {question}.",
)
.config(return_to_migration_mode)
.pace(Pace::Together)
.refers_to(|_| Question {
    controllers_stopped: true,
    ..Question::gate("rollback")
})
.cautions(|_, _| {
    let kill = "Without controllers, a KRaft broker waits 5 minutes before it stops, so end it with SIGKILL.";
    vec![Caution::effect("kill-brokers", kill)]
});

/// A rolling restart waits for a broker that is down, unless the question is about this broker.
pub(super) const BROKER_IS_BACK: Check = Check {
    assertion: BROKER_RUNS.is(true),
    ..BROKER_RESPONDS
}
.when(&NAMES_NO_BROKER)
.acceptable(BROKER_IS_GONE);

/// A KRaft broker that only this host can't reach would keep serving its clients, without any controller.
pub(super) const NO_BROKER_HIDDEN: Check = BROKER_IS_BACK.when(&NOT_DOWN);

const BROKER_IS_GONE: Risk = Risk::of_both(
    Loss::Data,
    "Make sure that each broker that doesn't respond is stopped, and starts only with a file from this gate.",
)
.under(Waiver::BrokerAnswers(None));

/// While a broker is the active controller, the stop of the KRaft controllers changes nothing in ZooKeeper.
pub(super) static STOP_ENDS_CONTROL: Condition = applies("unless a broker is the active controller", |view, _| {
    measured(!is_controlled_by(view, Control::Broker).is_proven(), None)
});

/// A broker that a person has given up can't report its cluster.
pub(super) const BROKER_OF_CLUSTER: Check = BROKER_IN_EXPECTED_CLUSTER.when(&DECLARED_AND_NOT_GIVEN_UP);

/// Some steps are for the whole cluster, so waiting alone doesn't bring the turn of a broker.
pub(super) const BROKER_IS_NEXT: Check = Check {
    remedy: Remedy::new(
        "wait-for-turn",
        "Follow {question} until it is the turn of this node, and ask again.",
    )
    .refers_to(|_| Question::gate("rollback"))
    .cautions(|view, _| {
        let restarts_brokers = queue_to_go_back(view).is_ok_and(|queue| !queue.is_empty());
        Vec::from_iter(restarts_brokers.then(|| own_order(view)).flatten())
    }),
    ..turn_check(
        "turn-to-go-back",
        ExpectedBrokers,
        TURN_TO_GO_BACK.is(true),
        "{node} must not be restarted yet{examples}",
    )
};

pub(super) const DUE_BROKER_MAY_STOP: Check = MAY_RESTART.when(&RESTART_IS_DUE);

pub(super) const ALL_CONTROLLERS_STOPPED: Check = check(Definition {
    id: "controllers-stopped",
    scope: Quorum,
    span: Span::Only(Moment::Progress),
    assertion: CONTROLLERS_STOPPED.is(true),
    failure: Failure::StepDue,
    predicate: "is stopped",
    passed: "all controllers are stopped",
    failed: "a controller is still running{examples}",
    unknown: "can't tell whether all controllers are stopped",
    because: "A running controller would go on writing to ZooKeeper.",
    source: "observed on 3.9.1: two controllers at the same time",
    manual_steps: &[STATUS],
    remedy: Remedy::new(
        "stop-controllers",
        "Stop all automation of the migration. Then stop {controllers}, and leave {them} stopped.",
    )
    .on(Targets::Controllers)
    .does(Operation::Stop),
})
.never("Don't delete /controller while a controller is running, because the cluster would have two.")
.acceptable(Risk::of_doubt(
    Loss::Irreversible,
    "Make sure that every controller is stopped or its host is off, and that it never starts again with its data.",
));

/// Stopping the controllers is part of the step, so this check only applies if this host can't tell whether they are
/// running.
pub(super) const NO_CONTROLLER_HIDDEN: Check = ALL_CONTROLLERS_STOPPED.when(&NO_CONTROLLER_RESPONDS);

/// If no broker has a session in ZooKeeper, the cluster would stay without a controller.
pub(super) const BROKER_CAN_TAKE_OVER: Check = BROKER_HAS_SESSION
    .when(&NEEDS_SESSION)
    .unless(lacks_working_controller, RENEW_TOGETHER);

fn lacks_working_controller(view: &ClusterView<'_>) -> bool {
    !ROLLING_RESTART_POSSIBLE.truth(view, Subject::Quorum).is_proven()
}

static NEEDS_SESSION: Condition = applies(
    "to running brokers that use ZooKeeper, until one of them is the controller",
    |view, subject| {
        measured(
            is_on_zookeeper(view, broker_id(subject)?).is_proven()
                && !is_controlled_by(view, Control::Broker).is_proven(),
            None,
        )
    },
);

pub(super) const STOPPED_ON_PURPOSE: Check = check(Definition {
    id: "controllers-stopped-on-purpose",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: STOP_CONFIRMED.is(true),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "was stopped on purpose",
    passed: "somebody stopped the controllers on purpose",
    failed: "no controller responds, and only a person knows whether they were stopped on purpose",
    unknown: "can't tell whether the controllers were stopped on purpose",
    because: "After a failure of the controllers, ZooKeeper can lack the latest changes. Without \
        the controllers, these are lost, such as new topics.",
    source: "observed on 3.9.1: a topic was lost after a crash of all controllers",
    manual_steps: &[MIGRATION_ZNODE],
    remedy: Remedy::new("confirm-stop", "If the controllers have failed, start them.")
        .on(Targets::Nobody)
        .when(When::ControllersFailed)
        .cautions(|_, _| vec![confirm_stop()]),
})
.never("Don't delete /controller or /migration after a failure of the controllers.")
.when(&CONTROLLERS_WERE_IN_CHARGE)
.acceptable(Risk::of_failure(Loss::Data, LATER_CHANGES_LOST));

fn confirm_stop() -> Caution {
    let template = "If you stopped them after this gate said so, run {question}, which prints the commands.";
    let question = Question {
        controllers_stopped: true,
        ..Question::gate("rollback")
    };
    Caution::repair("confirm-stop", template)
        .when(When::Otherwise)
        .refers_to(question)
}

pub(super) const ZOOKEEPER_IS_QUIET: Check = check(Definition {
    id: "zookeeper-is-quiet",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: MIGRATION_ZNODE_UNCHANGED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "doesn't write to ZooKeeper",
    passed: "no controller writes to ZooKeeper",
    failed: "a controller still writes to ZooKeeper",
    unknown: "can't tell whether a controller still writes to ZooKeeper",
    because: "If /controller is deleted while a controller is running, the cluster has two controllers.",
    source: "observed on 3.9.1: the controller went on writing /migration",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
    remedy: Remedy::new(
        "find-controller",
        "Find the controller whose id is in /controller in ZooKeeper, and ask again with -C and \
         its address. If this host can't reach the controllers, stop them all, but ZooKeeper can \
         then lack their latest changes.",
    ),
})
.acceptable(Risk::of_doubt(
    Loss::Irreversible,
    "Read /migration twice by hand, 5 seconds apart. If it changes, a controller is still running.",
));

pub(super) const ZNODES_DELETED: Check = check(Definition {
    id: "znodes-deleted",
    scope: Quorum,
    span: Span::Only(Moment::Progress),
    assertion: WITHOUT_KRAFT_CONTROLLER.is(true),
    failure: Failure::StepDue,
    predicate: "has left ZooKeeper",
    passed: "a broker can be the controller",
    failed: "/controller and /migration in ZooKeeper still belong to the KRaft controllers",
    unknown: "can't tell whether /controller in ZooKeeper belongs to a KRaft controller",
    because: "Brokers elect a controller among themselves after /controller has been deleted.",
    source: "KafkaController.scala; observed on 3.9.1: a broker is the controller 7 s later",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
    remedy: Remedy::new(
        "delete-znodes",
        "Delete /controller and /migration in ZooKeeper with the commands of {question}.",
    )
    .irreversible()
    .refers_to(|_| Question::gate("rollback")),
})
.never("Don't start the controllers again, because the cluster would then have two controllers.");

pub(super) const BROKER_LEFT_MIGRATION: Check = check(Definition {
    id: "broker-left-migration",
    scope: ExpectedBrokers,
    span: Span::Only(Moment::Progress),
    assertion: BROKER_MODE.is(BrokerMode::Zookeeper),
    failure: Failure::StepDue,
    predicate: "use ZooKeeper without the migration flag",
    passed: "{node} uses ZooKeeper without the migration flag",
    failed: "{node} still has the migration flag",
    unknown: "can't tell whether {node} still has the migration flag",
    because: "A broker with the migration flag looks for KRaft controllers.",
    source: "KIP-866",
    manual_steps: &[BROKER_FLAG],
    remedy: Remedy::new("leave-migration-mode", "Restart {nodes} with {config}. {pace_in_sync}.")
        .cautions(|_, _| {
            let template =
                "Wait with kraft-check gate rollback --wait, because health can't succeed without the controllers.";
            vec![Caution::background("wait-with-gate", template)]
        })
        .config(return_to_zookeeper)
        .stops(Pace::InTurn),
})
.when(&NOT_GIVEN_UP);

/// A controller that doesn't respond can come back and be elected. It has registered its flag in the metadata log.
pub(super) const CANDIDATE_KEEPS_FLAG: Check = Check {
    assertion: REGISTERED_MIGRATION_FLAG.is(true),
    ..CONTROLLER_KEEPS_FLAG
}
.when(&MAY_BE_ELECTED);

/// Without the metadata log, `zookeeper-compared` closes the gate, which a person can accept.
static MAY_BE_ELECTED: Condition = applies(
    "to controllers that respond or have registered, until the migration is finalized",
    |view, subject| {
        let is_finalized = POST_MIGRATION_OBSERVED.truth(view, subject).is_proven();
        let is_readable = view.node(subject).is_ok() || REGISTERED_MIGRATION_FLAG.read(view, subject).is_ok();
        measured(is_readable && !is_finalized, None)
    },
);

/// The start would create the danger `voter-without-flag`. That guard can't prevent it, because it needs a broker that
/// already uses ZooKeeper, and the state of the migration.
pub(super) const CANDIDATE_ACCEPTS_BROKER: Check = CANDIDATE_KEEPS_FLAG.when(&MAY_LEAD_STARTED_BROKER);

/// A broker must be able to start while controllers are down.
static MAY_LEAD_STARTED_BROKER: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "to controllers that report their flag or have registered it, if the broker starts in migration mode",
        |view, subject| {
            let is_finalized = POST_MIGRATION_OBSERVED.truth(view, subject).is_proven();
            let is_read = REGISTERED_MIGRATION_FLAG.read(view, subject).is_ok();
            measured(is_read && !is_finalized && needs_migration_mode(view), None)
        },
    )
};

pub(super) static JOINS_CONTROLLERS: Condition = applies("if the broker starts in migration mode", |view, _| {
    measured(needs_migration_mode(view), None)
});

static KRAFT_BROKER_RUNS: Condition = applies("while a broker runs KRaft", |view, _| {
    measured(any_in_mode(view, BrokerMode::Kraft).is_proven(), None)
});

static NAMES_NO_BROKER: Condition = applies("if the question names no broker", |view, _| {
    measured(!matches!(view.proposal.stop, Stop::Together(_)), None)
});

static NOT_DOWN: Condition = applies("to brokers that clients might still use", |view, subject| {
    measured(!seems_out_of_service(view, broker_id(subject)?), None)
});

pub(super) static NOT_GIVEN_UP: Condition = applies("to brokers that no person has given up", |view, subject| {
    measured(!is_given_up(view, broker_id(subject)?), None)
});

static DECLARED_AND_NOT_GIVEN_UP: Condition = applies(
    "with --expect-cluster-id, to brokers that no person has given up",
    |view, subject| {
        let is_declared = view.declared.cluster_id.is_some();
        measured(is_declared && !is_given_up(view, broker_id(subject)?), None)
    },
);

static RESTART_IS_DUE: Condition = applies("to running brokers that the step restarts", |view, subject| {
    let id = broker_id(subject)?;
    let is_due = view.proposal.stop.includes(id) && view.broker(id).is_ok();
    measured(
        is_due && !is_restart_forced(view) && !are_kraft_brokers_stuck(view),
        None,
    )
});

static NO_CONTROLLER_RESPONDS: Condition = applies("if no controller responds", |view, _| {
    measured(!view.any_responds(NodeKind::Controller), None)
});

static CONTROLLERS_WERE_IN_CHARGE: Condition = applies(
    "unless a broker is the controller, or a controller still writes to ZooKeeper",
    |view, subject| {
        let is_writing = MIGRATION_ZNODE_UNCHANGED.truth(view, subject).is_ruled_out();
        measured(control(view)? != Control::Broker && !is_writing, None)
    },
);
