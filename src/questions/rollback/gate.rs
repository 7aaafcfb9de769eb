//! The rollback to ZooKeeper. It starts from a broken cluster, so only a harm of the step itself closes the gate.

use crate::engine::gate::{Gate, Parameter, Steps};
use crate::facts::course::RollbackStep;
use crate::facts::rollback_step::{needs_migration_mode, rollback_step};
use crate::framework::step::WayOut;
use crate::questions::cold_start;
use crate::questions::rollback::advice::{START_IN_ROLLBACK, actions, other_actions};
use crate::questions::rollback::checks::{
    ALL_CONTROLLERS_STOPPED, BROKER_CAN_TAKE_OVER, BROKER_IS_BACK, BROKER_IS_NEXT, BROKER_LEFT_KRAFT,
    BROKER_LEFT_MIGRATION, BROKER_OF_CLUSTER, BROKERS_LEFT_KRAFT_TOGETHER, CANDIDATE_ACCEPTS_BROKER,
    CANDIDATE_KEEPS_FLAG, CONTROLLERS_WORK, DUE_BROKER_MAY_STOP, JOINS_CONTROLLERS, NO_BROKER_HIDDEN,
    NO_CONTROLLER_HIDDEN, NOT_GIVEN_UP, ROLLBACK_ALLOWED, STEP_KNOWN, STOP_ENDS_CONTROL, STOPPED_ON_PURPOSE,
    ZNODES_DELETED, ZOOKEEPER_IS_QUIET,
};
use crate::questions::rollback::comparison::comparison;
use crate::questions::rollback::dead_brokers::REPLICAS_SUFFICE;
use crate::questions::rollback::partition_states::{HAS_EPOCHS, REPLICAS_CAUGHT_UP};
use crate::questions::rollback::signals::{
    BACK_WITH_FILE, ON_PLAIN_ZOOKEEPER, asks_about_start, must_return_together, queue_to_go_back,
};
use crate::rules::brokers::epochs::{CONTROLLER_EPOCH_FITS, CONTROLLER_IS_OBEYED, LEADER_OBEYS};
use crate::rules::brokers::members::{BROKERS_KNOWN, NO_BROKER_FORGOTTEN, NO_UNEXPECTED_BROKER};
use crate::rules::documentation;
use crate::rules::migration::flag::BROKER_LOST_MIGRATION_FLAG;
use crate::rules::migration::formatted_disks::{
    BROKER_FORMATTED, DISK_FORMAT_NOT_READ, FORMATTED_DIRECTORIES, NEW_DISK_CHECKED,
};
use crate::rules::migration::skipped::{QUORUM_WITHOUT_MIGRATION, TOPICS_MIGRATED, is_migration_skipped};
use crate::rules::migration::takeover::{CONTROLLER_HAS_BROKER_ID, CONTROLLERS_OUTDATED};
use crate::rules::prelude::*;
use crate::rules::restarts::stop_checks::CLUSTER_COPES;
use crate::rules::topics::ids::ZOOKEEPER_HAS_TOPIC_IDS;
use crate::rules::zookeeper::availability::ZOOKEEPER_NEEDED;
use crate::rules::zookeeper::differences::DELETED_COMES_BACK;
use crate::rules::zookeeper::identity::ZOOKEEPER_HAS_CLUSTER;
use crate::rules::zookeeper::losses::{
    CAN_STORE, DUAL_WRITE_CONTINUES, HAS_CONTENT, HAS_PARTITIONS, HAS_TOPICS, KNOWS_REPLICAS, NOT_RESTORED,
    NOTHING_IS_REASSIGNED, ZOOKEEPER_COMPARED, ZOOKEEPER_HAS_CHANGES,
};

pub static GATE: Gate = Gate {
    parameter: Parameter::Turn(ExpectedBrokers),
    addendum: comparison,
    other_actions: Some(other_actions),
    cold_start: Some(cold_start::advise),
    documentation: documentation::MIGRATION,
    ..Gate::new(
        "gate:rollback",
        Steps::Sequence {
            text: "take the next step of the rollback to ZooKeeper",
            all: &[
                &UNKNOWN_STEP,
                &UNDO_MOVE,
                &LEAVE_KRAFT,
                &LEAVE_KRAFT_TOGETHER,
                &START_BROKER,
                &STOP_CONTROLLERS,
                &DELETE_ZNODES,
                &LEAVE_MIGRATION,
                &FINISH,
            ],
            choose: due_step,
        },
        actions,
    )
};

fn due_step(view: &ClusterView<'_>, node: Option<Subject>) -> &'static Step {
    match rollback_step(view) {
        _ if is_migration_skipped(view).is_proven() => &UNDO_MOVE,
        Err(_) => &UNKNOWN_STEP,
        Ok(_) if asks_about_start(view, node) => &START_BROKER,
        Ok(RollbackStep::LeaveKraft) if node.is_none() && must_return_together(view) => &LEAVE_KRAFT_TOGETHER,
        Ok(RollbackStep::LeaveKraft) => &LEAVE_KRAFT,
        Ok(RollbackStep::StopControllers) => &STOP_CONTROLLERS,
        Ok(RollbackStep::DeleteZnodes) => &DELETE_ZNODES,
        Ok(RollbackStep::LeaveMigration) => &LEAVE_MIGRATION,
        Ok(RollbackStep::Done) => &FINISH,
    }
}

const TURN: Turn = Turn {
    done: ON_PLAIN_ZOOKEEPER,
    outcome: &BROKER_LEFT_MIGRATION,
    queue: queue_to_go_back,
    requires: &[],
    order: &BROKER_IS_NEXT,
};

/// Each broker restarts twice, so only its file shows which restart a question is about.
const FIRST_TURN: Turn = Turn {
    done: BACK_WITH_FILE,
    outcome: &BROKER_LEFT_KRAFT,
    ..TURN
};

/// What all steps have in common.
const fn step(text: &'static str) -> Step {
    const HEALTH: Omission = Omission {
        groups: Health::ALL,
        because: "a rollback starts from a broken cluster",
    };
    const CURES: &[Check] = &[
        BROKER_LOST_MIGRATION_FLAG,
        QUORUM_WITHOUT_MIGRATION,
        CONTROLLER_HAS_BROKER_ID,
        CONTROLLERS_OUTDATED,
    ];
    Step {
        notices: &[FORMATTED_DIRECTORIES],
        omits: &[HEALTH],
        stop_checks: &[CLUSTER_COPES],
        turn: Some(TURN),
        way_out: Some(WayOut { cures: CURES }),
        mode: |view| {
            Some(if needs_migration_mode(view) {
                Mode::Migration
            } else {
                Mode::Zookeeper
            })
        },
        ..Step::new(text)
    }
}

/// The gate never opens for this step, because the result of `STEP_KNOWN` is unknown.
static UNKNOWN_STEP: Step = Step {
    checks: &[STEP_KNOWN, ZOOKEEPER_HAS_CLUSTER],
    ..step("take the next step of the rollback")
};

/// The gate never opens for this step. Without a migration, the remedy of `TOPICS_MIGRATED` describes the rollback.
static UNDO_MOVE: Step = Step {
    checks: &[TOPICS_MIGRATED],
    stop_checks: &[],
    turn: None,
    ..step("return to ZooKeeper without a migration")
};

static LEAVE_KRAFT: Step = Step {
    done: &[BROKER_LEFT_KRAFT.when(&NOT_GIVEN_UP)],
    makes: &[Change::ReturnsToZookeeper],
    checks: &[
        ROLLBACK_ALLOWED,
        ZOOKEEPER_NEEDED,
        CANDIDATE_KEEPS_FLAG,
        CONTROLLERS_WORK,
        ZOOKEEPER_COMPARED,
        NOT_RESTORED,
        ZOOKEEPER_HAS_CLUSTER,
        CAN_STORE,
        HAS_PARTITIONS,
        DUAL_WRITE_CONTINUES,
        ZOOKEEPER_HAS_CHANGES,
        HAS_CONTENT,
        HAS_TOPICS,
        ZOOKEEPER_HAS_TOPIC_IDS,
        NOTHING_IS_REASSIGNED,
        NO_UNEXPECTED_BROKER,
        BROKER_OF_CLUSTER,
        BROKER_IS_BACK,
        REPLICAS_SUFFICE,
        DUE_BROKER_MAY_STOP,
    ],
    notices: &[DELETED_COMES_BACK, FORMATTED_DIRECTORIES, BROKER_FORMATTED],
    // A broker without the migration flag serves no partition during this rolling restart.
    way_out: Some(WayOut {
        cures: &[CONTROLLER_HAS_BROKER_ID, CONTROLLERS_OUTDATED],
    }),
    turn: Some(FIRST_TURN),
    start: Some(&START_IN_ROLLBACK),
    ..step("take step 1 of 4 of the rollback: restart the KRaft brokers in migration mode")
};

/// The controllers stop first. Otherwise, they would remove replicas from the in-sync replicas behind ZooKeeper's back.
static LEAVE_KRAFT_TOGETHER: Step = Step {
    done: &[ALL_CONTROLLERS_STOPPED, BROKERS_LEFT_KRAFT_TOGETHER],
    makes: &[Change::ReturnsToZookeeper, Change::BrokersTakeOver],
    checks: &[
        ROLLBACK_ALLOWED,
        ZOOKEEPER_NEEDED,
        CONTROLLERS_WORK,
        ZOOKEEPER_COMPARED,
        NOT_RESTORED,
        ZOOKEEPER_HAS_CLUSTER,
        CAN_STORE,
        HAS_PARTITIONS,
        DUAL_WRITE_CONTINUES,
        HAS_CONTENT,
        HAS_TOPICS,
        ZOOKEEPER_HAS_TOPIC_IDS,
        HAS_EPOCHS,
        KNOWS_REPLICAS,
        NO_CONTROLLER_HIDDEN,
        NO_BROKER_HIDDEN,
        NO_UNEXPECTED_BROKER,
        BROKER_OF_CLUSTER,
    ],
    notices: &[DELETED_COMES_BACK, FORMATTED_DIRECTORIES, BROKER_FORMATTED],
    stop_checks: &[],
    turn: None,
    start: Some(&START_IN_ROLLBACK),
    ..step(
        "take step 1 of 4 of the rollback without the controllers, but all topics are unavailable until step 3 is done",
    )
};

/// Starting a stopped broker interrupts no client, so only its mode must be safe.
static START_BROKER: Step = Step {
    checks: &[
        ROLLBACK_ALLOWED.when(&JOINS_CONTROLLERS),
        ZOOKEEPER_NEEDED,
        CANDIDATE_ACCEPTS_BROKER,
        ZOOKEEPER_HAS_CLUSTER,
        NEW_DISK_CHECKED,
    ],
    notices: &[DISK_FORMAT_NOT_READ],
    stop_checks: &[],
    turn: None,
    start: Some(&START_IN_ROLLBACK),
    ..step("start {node}")
};

static STOP_CONTROLLERS: Step = Step {
    done: &[ALL_CONTROLLERS_STOPPED],
    makes: &[Change::BrokersTakeOver],
    checks: &[
        ZOOKEEPER_NEEDED,
        ZOOKEEPER_COMPARED,
        NOT_RESTORED,
        ZOOKEEPER_HAS_CLUSTER,
        CAN_STORE,
        HAS_PARTITIONS,
        DUAL_WRITE_CONTINUES,
        ZOOKEEPER_HAS_CHANGES,
        HAS_CONTENT,
        HAS_TOPICS,
        ZOOKEEPER_HAS_TOPIC_IDS.when(&STOP_ENDS_CONTROL),
        HAS_EPOCHS,
        REPLICAS_CAUGHT_UP,
        BROKER_CAN_TAKE_OVER,
        NOTHING_IS_REASSIGNED,
        NO_CONTROLLER_HIDDEN,
        NO_BROKER_HIDDEN,
        BROKER_OF_CLUSTER,
    ],
    notices: &[DELETED_COMES_BACK, FORMATTED_DIRECTORIES, BROKER_FORMATTED],
    turn: Some(FIRST_TURN),
    ..step("take step 2 of 4 of the rollback: stop all controllers")
};

/// Brokers start after this step, because the cluster has no controller until then.
static DELETE_ZNODES: Step = Step {
    done: &[ZNODES_DELETED],
    checks: &[
        ALL_CONTROLLERS_STOPPED,
        STOPPED_ON_PURPOSE,
        ZOOKEEPER_IS_QUIET,
        ZOOKEEPER_HAS_CLUSTER,
        HAS_TOPICS,
        ZOOKEEPER_HAS_TOPIC_IDS,
        NO_BROKER_HIDDEN,
        BROKER_OF_CLUSTER,
    ],
    ..step("take step 3 of 4 of the rollback: delete /controller and /migration")
};

static LEAVE_MIGRATION: Step = Step {
    done: &[BROKER_LEFT_MIGRATION],
    checks: &[
        ZOOKEEPER_NEEDED,
        ZOOKEEPER_HAS_CLUSTER,
        CONTROLLER_EPOCH_FITS,
        CONTROLLER_IS_OBEYED,
        BROKER_CAN_TAKE_OVER,
        HAS_TOPICS,
        ZOOKEEPER_HAS_TOPIC_IDS,
        NO_UNEXPECTED_BROKER,
        BROKERS_KNOWN,
        BROKER_OF_CLUSTER,
        BROKER_IS_BACK,
        REPLICAS_SUFFICE,
        DUE_BROKER_MAY_STOP,
        NEW_DISK_CHECKED,
    ],
    notices: &[FORMATTED_DIRECTORIES, DISK_FORMAT_NOT_READ],
    start: Some(&START_IN_ROLLBACK),
    ..step("take the last step of the rollback: restart the brokers without the migration flag")
};

/// The step once no known broker has the migration flag any more.
static FINISH: Step = Step {
    done: &[
        BROKER_LEFT_MIGRATION,
        BROKERS_KNOWN,
        NO_BROKER_FORGOTTEN,
        CONTROLLER_EPOCH_FITS,
        LEADER_OBEYS,
    ],
    checks: &[
        ZOOKEEPER_NEEDED,
        ZOOKEEPER_HAS_CLUSTER,
        CONTROLLER_EPOCH_FITS,
        LEADER_OBEYS,
        NO_UNEXPECTED_BROKER,
        BROKERS_KNOWN,
        BROKER_OF_CLUSTER,
        BROKER_IS_BACK,
        REPLICAS_SUFFICE,
        DUE_BROKER_MAY_STOP,
    ],
    ..LEAVE_MIGRATION
};
