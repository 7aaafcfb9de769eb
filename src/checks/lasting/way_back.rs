//! The rollback stays possible during the soak period.

use crate::checks::conditions::{Condition, applies};
use crate::checks::manual_steps::{CONTROLLER_FLAG, CONTROLLER_ZNODE};
use crate::checks::remedies::shared::{RESTART_WITH_FLAG, START_ZOOKEEPER};
use crate::checks::scope::Scope::{Controllers, Quorum};
use crate::checks::span::Span;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::measured;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::ZK_MIGRATION_READY;
use crate::facts::period::Period;
use crate::facts::subject::Subject;
use crate::facts::truth::{all, any, not};
use crate::facts::values::ZkMigrationState;
use crate::facts::zookeeper::{ZOOKEEPER_REFUSES, is_readable};
use crate::probe::snapshot::NodeId;

pub(crate) const CONTROLLER_KEEPS_FLAG: Check = check(Definition {
    id: "controller-keeps-flag",
    scope: Controllers,
    span: Span::Between(Period::DualWrite, Period::DualWrite),
    assertion: ZK_MIGRATION_READY.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "still have the migration flag",
    passed: "{node} still has the migration flag",
    failed: "{node} doesn't have the migration flag, so its election would finalize the migration",
    unknown: "can't tell whether {node} still has the migration flag",
    because: "The first elected controller without the migration flag finalizes the migration.",
    source: "ActivationRecordsGenerator.java; observed on 3.9.1",
    manual_steps: &[CONTROLLER_FLAG],
    remedy: RESTART_WITH_FLAG,
});

pub(super) static WAY_BACK_CHECKED: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "once all brokers run KRaft, until the migration is finalized, if ZooKeeper can be reached",
        |view, subject| all([(WAY_BACK_OPEN.holds)(view, subject), is_readable(view)]),
    )
};

/// While a broker uses ZooKeeper, a missing flag is a danger that blocks every stage. It also matters if that is unknown.
pub(super) static WAY_BACK_OPEN: Condition = Condition {
    allows_no_subjects: true,
    ..applies("once all brokers run KRaft, until the migration is finalized", |view, subject| {
        let is_danger = BROKER_ON_ZOOKEEPER.truth(view, subject).is_proven();
        all([MIGRATION_STATE.is(ZkMigrationState::Migration).holds(view, subject), measured(!is_danger, None)])
    })
};

pub(crate) const CONTROLLERS_HAVE_ZOOKEEPER: Check = check(Definition {
    id: "controllers-have-zookeeper",
    scope: Quorum,
    span: Span::Between(Period::DualWrite, Period::Kraft),
    assertion: ZOOKEEPER_REFUSES.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "has a running ZooKeeper",
    passed: "ZooKeeper doesn't refuse connections",
    failed: "ZooKeeper is down, so a controller that stops can't start again, and the rollback is \
        closed{examples}",
    unknown: "can't tell whether ZooKeeper is down",
    because: "Until the migration is finalized, a controller exits 30 s after its start if ZooKeeper is down.",
    source: "observed on 3.9.1: Encountered fatal fault; after two restarts, the quorum has no majority",
    manual_steps: &[CONTROLLER_ZNODE],
    remedy: START_ZOOKEEPER,
})
.optional()
.when(&CONTROLLER_NEEDS_ZOOKEEPER)
.never("Don't restart a controller before that, except to finalize the migration.");

/// `zookeeper-runs` is about the time before.
static CONTROLLER_NEEDS_ZOOKEEPER: Condition = Condition {
    allows_no_subjects: true,
    ..applies("once all brokers run KRaft, while a controller has the migration flag", |view, subject| {
        let has_flag = |id: &NodeId| ZK_MIGRATION_READY.read(view, Subject::Controller(*id));
        all([not(BROKER_ON_ZOOKEEPER.read(view, subject)), any(view.known_controllers.iter().map(has_flag))])
    })
};
