//! Whether the cluster can still roll back to ZooKeeper. That must stay possible during the soak period.

use strum::IntoStaticStr;

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::course::RollbackStep;
use crate::facts::migration_state::{MIGRATION_STATE, POST_MIGRATION_OBSERVED};
use crate::facts::mode::ZK_MIGRATION_READY;
use crate::facts::rollback_step::rollback_step;
use crate::facts::zookeeper::{DUAL_WRITE_ACTIVE, ZOOKEEPER_REFUSES, is_readable, znodes};
use crate::rules::content::{LACKING_IN_ZOOKEEPER, unstorable};
use crate::rules::manual_steps::{CONTROLLER_FLAG, CONTROLLER_ZNODE};
use crate::rules::migration::flag::RESTART_WITH_FLAG;
use crate::rules::prelude::*;
use crate::rules::zookeeper::availability::START_ZOOKEEPER;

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

/// While a broker still uses ZooKeeper, `zookeeper-runs` reports that ZooKeeper is down.
static CONTROLLER_NEEDS_ZOOKEEPER: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "once all brokers run KRaft, while a controller has the migration flag",
        |view, subject| {
            let has_flag = |id: &NodeId| ZK_MIGRATION_READY.read(view, Subject::Controller(*id));
            all([
                not(BROKER_ON_ZOOKEEPER.read(view, subject)),
                any(view.known_controllers.iter().map(has_flag)),
            ])
        },
    )
};

pub(crate) static WAY_BACK_CHECKED: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "once all brokers run KRaft, until the migration is finalized, if ZooKeeper can be reached",
        |view, subject| all([(WAY_BACK_OPEN.holds)(view, subject), is_readable(view)]),
    )
};

/// While a broker is known to use ZooKeeper, the guard `voter-without-flag` reports a missing migration flag. This
/// condition covers the rest of the dual write, also if it is unknown whether a broker uses ZooKeeper.
pub(crate) static WAY_BACK_OPEN: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "once all brokers run KRaft, until the migration is finalized",
        |view, subject| {
            let is_danger = BROKER_ON_ZOOKEEPER.truth(view, subject).is_proven();
            all([
                MIGRATION_STATE.is(ZkMigrationState::Migration).holds(view, subject),
                measured(!is_danger, None),
            ])
        },
    )
};

/// Whether a rollback is still possible. `None` if unknown, or if the migration hasn't begun.
pub fn rollback(view: &ClusterView<'_>) -> Option<Rollback> {
    if POST_MIGRATION_OBSERVED.truth(view, Subject::Quorum).is_proven() {
        return Some(Rollback::Impossible);
    }
    let Ok(state) = MIGRATION_STATE.read(view, Subject::Quorum) else {
        let is_on_the_way = znodes(view, "/migration").is_ok()
            && matches!(
                rollback_step(view),
                Ok(RollbackStep::DeleteZnodes | RollbackStep::LeaveMigration)
            );
        return is_on_the_way.then_some(Rollback::Possible);
    };
    match (state.value, state.upper_bound()) {
        (ZkMigrationState::PreMigration, ZkMigrationState::PreMigration) => Some(Rollback::Possible),
        (ZkMigrationState::Migration, ZkMigrationState::Migration) => {
            let is_active = DUAL_WRITE_ACTIVE.read(view, Subject::Quorum).ok()?.value;
            let lacks_content = LACKING_IN_ZOOKEEPER
                .satisfies(view, Subject::Quorum, |count| count.value > 0)
                .is_proven();
            let cannot_store = unstorable(view).is_some_and(|items| !items.is_empty());
            Some(if is_active && !lacks_content && !cannot_store {
                Rollback::Possible
            } else {
                Rollback::Lossy
            })
        }
        (ZkMigrationState::None | ZkMigrationState::PreMigration | ZkMigrationState::Migration, _) => None,
        (ZkMigrationState::PostMigration | ZkMigrationState::BornInKraft | ZkMigrationState::Kafka4, _) => {
            Some(Rollback::Impossible)
        }
    }
}

/// Whether the cluster can roll back to ZooKeeper.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Rollback {
    Possible,
    /// ZooKeeper doesn't have the latest changes.
    Lossy,
    Impossible,
}
