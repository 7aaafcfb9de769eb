//! Conditions under which the checks of the migration apply.

use crate::checks::conditions::{AppliesWhen, applies};
use crate::probe::snapshot::NodeId;
use crate::signals::brokers::{BROKER_MODE, BROKER_ON_ZOOKEEPER, ZK_MIGRATION_READY};
use crate::signals::measured;
use crate::signals::migration_state::MIGRATION_STATE;
use crate::signals::subject::Subject;
use crate::signals::truth::{all, any, holds, not};
use crate::signals::values::{BrokerMode, ZkMigrationState};

/// Controllers only need the migration flag while there is something to migrate.
pub(crate) const MIGRATION_UNFINISHED: AppliesWhen =
    applies("while a broker uses ZooKeeper and the migration isn't finalized", |view, subject| {
        let is_finalized = holds(MIGRATION_STATE.at_least(ZkMigrationState::PostMigration), view, subject);
        all([BROKER_ON_ZOOKEEPER.read(view, subject), not(is_finalized)])
    });

/// A ZooKeeper broker needs the migration flag, and a combined node reports the flag of its controller.
pub(crate) const RUNS_KRAFT_AND_NOT_COMBINED: AppliesWhen = AppliesWhen {
    reported_by: &["broker-runs-kraft"],
    ..applies("to brokers that run KRaft and aren't controllers", |view, subject| {
        let is_combined = matches!(subject, Subject::Broker(id) if view.is_combined(id));
        all([measured(!is_combined, None), holds(BROKER_MODE.is(BrokerMode::Kraft), view, subject)])
    })
};

pub(crate) const CONTROLLERS_CONFIGURED: AppliesWhen = AppliesWhen {
    allows_no_subjects: true,
    ..applies("with an address in -C", |view, _| measured(view.has_controllers(), None))
};

/// Before the metadata migration, brokers correctly follow the ZooKeeper controller.
pub(crate) const MIGRATED_AND_ON_ZOOKEEPER: AppliesWhen =
    applies("to brokers in migration mode, once the metadata has been migrated", |view, subject| {
        all([
            holds(BROKER_MODE.is(BrokerMode::Migration), view, subject),
            holds(MIGRATION_STATE.at_least(ZkMigrationState::Migration), view, subject),
        ])
    });

pub(crate) const ON_ZOOKEEPER: AppliesWhen = applies("to brokers that use ZooKeeper", |view, subject| {
    holds(BROKER_MODE.at_most(BrokerMode::Migration), view, subject)
});

/// Afterwards, the controllers can't be set up again without going back.
pub(crate) const NO_BROKER_IN_MIGRATION: AppliesWhen =
    applies("before the first broker is in migration mode", |view, _| {
        let has_joined = |id: &NodeId| holds(BROKER_MODE.at_least(BrokerMode::Migration), view, Subject::Broker(*id));
        not(any(view.known_brokers.iter().map(has_joined)))
    });

pub(crate) const AWAITS_MIGRATION: AppliesWhen = applies("before the metadata has been migrated", |view, subject| {
    holds(MIGRATION_STATE.at_most(ZkMigrationState::PreMigration), view, subject)
});

/// `zookeeper-runs` is about the time before.
pub(crate) const CONTROLLER_NEEDS_ZOOKEEPER: AppliesWhen = AppliesWhen {
    allows_no_subjects: true,
    ..applies("once all brokers run KRaft, while a controller has the migration flag", |view, subject| {
        let has_flag = |id: &NodeId| ZK_MIGRATION_READY.read(view, Subject::Controller(*id));
        all([not(BROKER_ON_ZOOKEEPER.read(view, subject)), any(view.known_controllers.iter().map(has_flag))])
    })
};
