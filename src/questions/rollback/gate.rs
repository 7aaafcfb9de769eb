//! The rollback to ZooKeeper.

use crate::advice::actions::gate_for;
use crate::advice::gate::remaining_actions;
use crate::checks::conditions::{Condition, applies};
use crate::checks::health::Health;
use crate::checks::manual_steps::{
    BROKER_APIS, BROKER_FLAG, CONTROLLER_ZNODE, DIRECTORY_VERSION, MIGRATION_ZNODE, STATE, STATUS,
};
use crate::checks::notice::{Notice, warn};
use crate::checks::scope::Scope::{ExpectedBrokers, Quorum};
use crate::checks::step::{Omission, Step, Turn, turn};
use crate::checks::zookeeper::ZOOKEEPER_GETS_CHANGES;
use crate::checks::zookeeper::content::{DELETED_COMES_BACK, ZOOKEEPER_HAS_CONTENT};
use crate::checks::zookeeper::obstacles::{ZOOKEEPER_CAN_STORE, ZOOKEEPER_HAS_PARTITIONS};
use crate::checks::{Check, Definition, Failure, Severity, check, documentation};
use crate::judge::question::{Gate, GateQuery, Parameter, Steps};
use crate::probe::snapshot::{ErrorKind, NodeKind};
use crate::questions::migration::comparison::comparison_with_zookeeper;
use crate::questions::migration::status_checks::CONTROLLER_KEEPS_FLAG;
use crate::questions::rollback::changes::{
    commands_to_leave_controllers, return_to_migration_mode, return_to_zookeeper,
};
use crate::questions::rollback::signals::{
    CONTROLLERS_STOPPED, MIGRATION_ZNODE_UNCHANGED, MISSING_IN_ZOOKEEPER, ON_PLAIN_ZOOKEEPER, ROLLBACK_STEP_KNOWN,
    STOPPED_ON_PURPOSE, TURN_TO_GO_BACK, WITHOUT_KRAFT_CONTROLLER, queue_to_go_back,
};
use crate::remedies::caution::{Caution, Phrase, When};
use crate::remedies::question::Question;
use crate::remedies::zookeeper::{zookeeper_login, zookeeper_shell};
use crate::remedies::{Pace, Remedy, Targets};
use crate::report::Verdict;
use crate::report::action::{Action, Instruction};
use crate::signals::brokers::BROKER_MODE;
use crate::signals::migration_state::MIGRATION_STATE;
use crate::signals::rollback_step::{RollbackStep, has_unused_migration_znode, rollback_step};
use crate::signals::subject::Subject;
use crate::signals::truth::not;
use crate::signals::values::{BrokerMode, ZkMigrationState};
use crate::signals::view::ClusterView;
use crate::signals::zookeeper::needs_broker_settings;

pub static GATE: Gate = Gate {
    parameter: Parameter::Turn(ExpectedBrokers),
    compares_content: true,
    addendum: comparison_with_zookeeper,
    other_actions,
    documentation: documentation::MIGRATION,
    ..Gate::new(
        "gate:rollback",
        Steps::Sequence {
            text: "take the next step of the rollback to ZooKeeper",
            all: &[&UNKNOWN_STEP, &LEAVE_KRAFT, &STOP_CONTROLLERS, &DELETE_ZNODES, &LEAVE_MIGRATION, &FINISH],
            choose: due_step,
        },
        actions,
    )
};

fn due_step(view: &ClusterView<'_>, _: Option<Subject>) -> &'static Step {
    match rollback_step(view) {
        Err(_) => &UNKNOWN_STEP,
        Ok(RollbackStep::LeaveKraft) => &LEAVE_KRAFT,
        Ok(RollbackStep::StopControllers) => &STOP_CONTROLLERS,
        Ok(RollbackStep::DeleteZnodes) => &DELETE_ZNODES,
        Ok(RollbackStep::LeaveMigration) => &LEAVE_MIGRATION,
        Ok(RollbackStep::Done) => &FINISH,
    }
}

fn actions(query: &GateQuery<'_>) -> Vec<Action> {
    let mut actions = remaining_actions(query);
    // With `--only`, this gate is the precondition, so it isn't added again.
    for restart in actions.iter_mut().filter(|action| action.stops_nodes && query.nodes.is_empty()) {
        restart.only_if = Some(gate_for(GATE.name(), &restart.nodes, query.view().declared.brokers.is_some()));
    }
    actions.into_iter().map(|action| with_commands(action, query.view())).collect()
}

fn other_actions(query: &GateQuery<'_>, verdict: Verdict, remedies: Vec<Action>) -> Vec<Action> {
    let action = match verdict {
        _ if !query.nodes.is_empty() => None,
        Verdict::Done => remove_controllers(query.view()),
        Verdict::Unknown => by_hand(query.view()),
        _ => None,
    };
    action.map_or(remedies, |action| vec![action])
}

/// Going back without a look at ZooKeeper can lose topics.
fn by_hand(view: &ClusterView<'_>) -> Option<Action> {
    let kind = needs_broker_settings(view)?;
    let advice = if kind == ErrorKind::ZookeeperLogin { ZOOKEEPER_LOGIN } else { ZOOKEEPER_TLS };
    let commands = ["/controller", "/migration"].map(|path| zookeeper_shell(view, &["get", path])).into();
    Some(Action { commands, ..Action::plain(&Remedy { advice, ..READ_ZOOKEEPER }).solving(kind.id()) })
}

/// The cluster has no controller until these commands have run, so they are printed before the controllers stop.
fn with_commands(action: Action, view: &ClusterView<'_>) -> Action {
    let template = match action.id {
        STOP_CONTROLLERS_ID => STOP_AND_DELETE,
        DELETE_ZNODES_ID => DELETE_AT_ONCE,
        _ => return action,
    };
    let commands = commands_to_leave_controllers(view);
    if commands.is_empty() {
        return action;
    }
    let instruction = Instruction::Phrase(Phrase::new(template));
    Action { instruction, commands, irreversible: true, refers_to: None, ..action }.with_cautions(zookeeper_login(view))
}

const STOP_AND_DELETE: &str = "Stop all automation of the migration. Then stop {controllers}, and leave {them} \
    stopped. After that, run these commands at once, in this order. Until then, the cluster has no controller.";
const DELETE_AT_ONCE: &str = "Run these commands at once, in this order. Until then, the cluster has no controller.";

/// Controllers with the metadata of this attempt would prevent the next one.
fn remove_controllers(view: &ClusterView<'_>) -> Option<Action> {
    view.probe.nodes_of(NodeKind::Controller).next()?;
    let mut action = Action { deletes_data: true, ..Action::plain(&REMOVE_CONTROLLERS) };
    if has_unused_migration_znode(view) {
        action.cautions.push(Caution::new("delete-migration-znode", "After that, delete their znode with {command}."));
        action.cautions.extend(zookeeper_login(view));
        action.commands.push(zookeeper_shell(view, &["delete", "/migration"]));
    }
    Some(action)
}

fn confirm_stop() -> Caution {
    let template = "If you stopped them after step 2 was open, run {question}, which prints the commands.";
    let question = Question { controllers_stopped: true, ..Question::gate(GATE.name()) };
    Caution::new("confirm-stop", template).when(When::Otherwise).refers_to(question)
}

pub(crate) const STOP_CONTROLLERS_ID: &str = "stop-controllers";
pub(crate) const DELETE_ZNODES_ID: &str = "delete-znodes";

pub(crate) const READ_ZOOKEEPER: Remedy = Remedy::new(
    "read-zookeeper",
    "Check /controller and /migration by hand, with the settings of a broker. kraft-check can't read them.",
);

// What to do if ZooKeeper needs settings that kraft-check doesn't have.
pub(crate) const ZOOKEEPER_TLS: &str = "Copy the zookeeper.ssl.* properties of a broker to the file for \
    --command-config. Until then, check /controller and /migration by hand.";
pub(crate) const ZOOKEEPER_LOGIN: &str = "Check /controller and /migration by hand, with the login of a broker: export \
    KAFKA_OPTS=-Djava.security.auth.login.config=FILE.";

const OWN_DUAL_WRITE_CHECKS: Omission =
    Omission { groups: &[Health::DualWrite], because: "steps 1 and 2 require more: ZooKeeper must have every change" };

/// Never open, because its only check is unknown.
static UNKNOWN_STEP: Step = Step {
    checks: &[STEP_KNOWN],
    omits: &[Omission { groups: Health::ALL, because: "the step is unknown" }],
    controllers_stay_down: true,
    ..LEAVE_KRAFT
};

/// No broker has the migration flag any more.
static FINISH: Step = Step { ..LEAVE_MIGRATION };

static LEAVE_KRAFT: Step = Step {
    done: &[BROKER_LEFT_KRAFT],
    checks: &[
        check(Definition {
            id: "rollback-allowed",
            scope: Quorum,
            assertion: MIGRATION_STATE.is(ZkMigrationState::Migration),
            failure: Failure::Blocker(Severity::Error),
            predicate: "can roll back to ZooKeeper",
            passed: "the migration isn't finalized",
            failed: "the migration is finalized or never took place, so the cluster can't roll back to ZooKeeper[: \
                {value}]",
            unknown: "can't tell whether the cluster can roll back to ZooKeeper",
            because: "After the migration has been finalized, the controllers don't accept ZooKeeper brokers.",
            source: "ClusterControlManager.java; observed on 3.9.1: Controller does not support registering ZK brokers",
            manual_steps: &[STATE],
            remedy: Remedy::new(
                "stay-on-kraft",
                "Stay on KRaft. If a broker runs in migration mode, restart it in KRaft mode.",
            ),
        })
        .never("Don't restart a broker in migration mode, because it would know no topic."),
        CONTROLLER_KEEPS_FLAG.when(&NOT_FINALIZED),
        CAN_STORE,
        HAS_PARTITIONS,
        DUAL_WRITE_CONTINUES,
        ZOOKEEPER_HAS_CHANGES,
        ZOOKEEPER_HAS_CONTENT,
    ],
    notices: &[DELETED_COMES_BACK, FORMATTED_DIRECTORIES],
    omits: &[OWN_DUAL_WRITE_CHECKS],
    turn: Some(TURN),
    ..Step::new("take step 1 of 4 of the rollback: restart the KRaft brokers in migration mode")
};

static STOP_CONTROLLERS: Step = Step {
    done: &[ALL_CONTROLLERS_STOPPED],
    checks: &[CAN_STORE, HAS_PARTITIONS, DUAL_WRITE_CONTINUES, ZOOKEEPER_HAS_CHANGES, ZOOKEEPER_HAS_CONTENT],
    notices: &[DELETED_COMES_BACK, FORMATTED_DIRECTORIES],
    omits: &[
        OWN_DUAL_WRITE_CHECKS,
        Omission {
            groups: &[Health::Metadata, Health::Controllers, Health::Quorum],
            because: "step 2 stops the controllers anyway",
        },
    ],
    turn: Some(TURN),
    ..Step::new("take step 2 of 4 of the rollback: stop all controllers")
};

static DELETE_ZNODES: Step = Step {
    done: &[check(Definition {
        id: "znodes-deleted",
        scope: Quorum,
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
            DELETE_ZNODES_ID,
            "Delete /controller and /migration in ZooKeeper with the commands of {question}.",
        )
        .irreversible()
        .refers_to(|_| Question::gate("rollback")),
    })
    .never("Don't start the controllers again, because the cluster would then have two controllers.")],
    checks: &[
        ALL_CONTROLLERS_STOPPED,
        check(Definition {
            id: "controllers-stopped-on-purpose",
            scope: Quorum,
            assertion: STOPPED_ON_PURPOSE.is(true),
            failure: Failure::Blocker(Severity::Critical),
            predicate: "was stopped on purpose",
            passed: "somebody stopped the controllers on purpose",
            failed: "all controllers are down, and only a person knows whether they were stopped on purpose",
            unknown: "can't tell whether the controllers were stopped on purpose",
            because: "After a failure of the controllers, ZooKeeper can lack the latest changes. Without the \
                controllers, these are lost, such as new topics.",
            source: "observed on 3.9.1: a topic was lost after a crash of all controllers",
            manual_steps: &[MIGRATION_ZNODE],
            remedy: Remedy::new("confirm-stop", "If the controllers have failed, start them.")
                .on(Targets::Nobody)
                .when(When::ControllersFailed)
                .cautions(|_, _| vec![confirm_stop()]),
        })
        .never("Don't delete /controller or /migration after a failure of the controllers."),
        check(Definition {
            id: "zookeeper-is-quiet",
            scope: Quorum,
            assertion: MIGRATION_ZNODE_UNCHANGED.is(true),
            failure: Failure::Problem(Severity::Error),
            predicate: "doesn't write to ZooKeeper",
            passed: "no controller writes to ZooKeeper",
            failed: "a controller still writes to ZooKeeper",
            unknown: "can't tell whether a controller still writes to ZooKeeper",
            because: "If /controller is deleted while a controller is running, the cluster has two controllers.",
            source: "observed on 3.9.1: the controller went on writing /migration",
            manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
            remedy: Remedy::new("find-controller", "Stop the controller whose id is in /controller in ZooKeeper."),
        }),
    ],
    notices: &[FORMATTED_DIRECTORIES],
    omits: &[Omission { groups: Health::ALL, because: "the cluster has no controller before step 3 is done" }],
    turn: Some(TURN),
    controllers_stay_down: true,
    ..Step::new("take step 3 of 4 of the rollback: delete /controller and /migration")
};

static LEAVE_MIGRATION: Step = Step {
    done: &[check(Definition {
        id: "broker-left-migration",
        scope: ExpectedBrokers,
        assertion: BROKER_MODE.is(BrokerMode::Zookeeper),
        failure: Failure::StepDue,
        predicate: "use ZooKeeper without the migration flag",
        passed: "{node} uses ZooKeeper without the migration flag",
        failed: "{node} still has the migration flag",
        unknown: "can't tell whether {node} still has the migration flag",
        because: "A broker with the migration flag looks for KRaft controllers.",
        source: "KIP-866",
        manual_steps: &[BROKER_FLAG],
        remedy: Remedy::new(
            "leave-migration-mode",
            "Stop all automation of the migration. Then restart {nodes} with {config}. {pace_in_sync} (kraft-check \
             gate rollback --wait). Without the controllers, kraft-check health can't succeed.",
        )
        .config(return_to_zookeeper)
        .stops(Pace::InTurn),
    })],
    notices: &[FORMATTED_DIRECTORIES],
    omits: &[
        Omission { groups: Health::OF_CONTROLLERS, because: "the controllers are gone in step 4" },
        Omission {
            groups: &[Health::Reassignments],
            because: "brokers in migration mode can't report them without the controllers",
        },
    ],
    turn: Some(TURN),
    controllers_stay_down: true,
    ..Step::new("take the last step of the rollback: restart the brokers without the migration flag")
};

const TURN: Turn = Turn {
    done: ON_PLAIN_ZOOKEEPER,
    queue: queue_to_go_back,
    next: &[turn(
        "turn-to-go-back",
        ExpectedBrokers,
        TURN_TO_GO_BACK.is(true),
        "{node} must not be restarted yet{examples}",
    )],
};

/// For a cluster whose next step is unknown.
const STEP_KNOWN: Check = check(Definition {
    id: "rollback-step-known",
    scope: Quorum,
    assertion: ROLLBACK_STEP_KNOWN.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "has a known position in the rollback",
    passed: "the next step of the rollback is known",
    failed: "the next step of the rollback is unknown",
    unknown: "can't tell which step of the rollback is next",
    because: "The next step depends on the mode of the brokers and on /controller in ZooKeeper.",
    source: "KIP-866",
    manual_steps: &[BROKER_APIS, CONTROLLER_ZNODE],
    remedy: Remedy::new("make-zookeeper-readable", "Open the port of ZooKeeper for this host, or set --zookeeper."),
});

const BROKER_LEFT_KRAFT: Check = check(Definition {
    id: "broker-left-kraft",
    scope: ExpectedBrokers,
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
        "Stop all automation of the migration. Then restart {nodes} in migration mode with {config}. \
         {pace_in_sync}.",
    )
    .config(return_to_migration_mode)
    .stops(Pace::InTurn),
})
.never("Don't delete or format the broker's log directories, because they contain the topics.");

const ALL_CONTROLLERS_STOPPED: Check = check(Definition {
    id: "controllers-stopped",
    scope: Quorum,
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
        STOP_CONTROLLERS_ID,
        "Stop all automation of the migration. Then stop {controllers}, and leave {them} stopped.",
    )
    .on(Targets::Controllers),
})
.never("Don't delete /controller while a controller is running, because the cluster would have two.");

// In `status`, these are only problems, because the migration can continue.
const BLOCKS: Failure = Failure::Blocker(Severity::Error);
const CAN_STORE: Check = Check { failure: BLOCKS, ..ZOOKEEPER_CAN_STORE };
const HAS_PARTITIONS: Check = Check { failure: BLOCKS, ..ZOOKEEPER_HAS_PARTITIONS };
const DUAL_WRITE_CONTINUES: Check = Check { failure: BLOCKS, ..ZOOKEEPER_GETS_CHANGES.when(&MIGRATED).optional() };

const ZOOKEEPER_HAS_CHANGES: Check = check(Definition {
    id: "zookeeper-has-changes",
    scope: Quorum,
    assertion: MISSING_IN_ZOOKEEPER.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has written all changes to ZooKeeper",
    passed: "ZooKeeper has all metadata changes",
    failed: "ZooKeeper doesn't have the latest metadata changes yet[: {value}]",
    unknown: "can't tell whether ZooKeeper has all metadata changes",
    because: "Changes that ZooKeeper doesn't have are lost in a rollback, such as new topics.",
    source: "KRaftMigrationDriver.java; observed on 3.9.1",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE, STATUS],
    remedy: Remedy::new(
        "wait-for-zookeeper",
        "Wait until ZooKeeper has all changes. If the number grows, check ZooKeeper, and then restart {leader} without \
         changing its configuration.",
    )
    .on(Targets::Nobody),
})
.when(&MIGRATED)
.never("Don't stop the controllers before that, because new topics would be lost.");

const FORMATTED_DIRECTORIES: Notice = Notice {
    id: "formatted-directories",
    find: |_, occasion| {
        let clause = "brokers whose log directories were formatted during the migration need a manual change before the last \
                      restart (kraft-check explain rollback)";
        if occasion.nodes.is_empty() { warn(clause) } else { Vec::new() }
    },
    meaning: "A broker can't return to ZooKeeper if its log directories were formatted during the migration. Only the \
        disk shows this.",
    manual_steps: &[DIRECTORY_VERSION],
    advice: "Before the last restart of such a broker, change version=1 to version=0 and node.id to broker.id in \
        meta.properties (kraft-check explain rollback).",
    documentation: documentation::MIGRATION,
};

pub(crate) static NOT_FINALIZED: Condition = applies("until the migration is finalized", |view, subject| {
    not(MIGRATION_STATE.at_least(ZkMigrationState::PostMigration).holds(view, subject))
});

pub(crate) static MIGRATED: Condition = applies("once the metadata has been migrated", |view, subject| {
    MIGRATION_STATE.at_least(ZkMigrationState::Migration).holds(view, subject)
});

pub(crate) const REMOVE_CONTROLLERS: Remedy = Remedy::new(
    "remove-controllers",
    "If you no longer need the KRaft controllers, stop them and delete their data. A new migration needs controllers with \
     empty data directories.",
).when(When::ControllersUnneeded);
