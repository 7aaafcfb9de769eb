//! The conditions that rules of several subjects use.

use crate::facts::brokers::ANSWERS_AS_BROKER;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::BROKER_MODE;
use crate::rules::prelude::*;

/// A check can skip a broker that doesn't respond, because every list of checks has another one that fails, or is
/// unknown, for that broker.
pub(crate) static BROKER_ANSWERS: Condition = applies("to brokers that respond", |view, subject| {
    measured(ANSWERS_AS_BROKER.read(view, subject).is_ok(), None)
});

pub(crate) static CONTROLLERS_DECLARED: Condition = applies("with --expect-controllers", |view, _| {
    measured(view.declared.controllers.is_some(), None)
});

/// A cluster that hasn't started the migration has no controllers.
pub(crate) static CONTROLLERS_EXPECTED: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "once a controller is running or a broker has joined the migration",
        |view, _| {
            measured(
                view.declared.controllers.is_some() || view.phase() != Phase::OnZookeeper,
                None,
            )
        },
    )
};

/// Before the metadata migration, brokers correctly follow the ZooKeeper controller.
pub(crate) static MIGRATED_AND_ON_ZOOKEEPER: Condition = applies(
    "to brokers in migration mode, once the metadata has been migrated",
    |view, subject| {
        all([
            BROKER_MODE.is(BrokerMode::Migration).holds(view, subject),
            MIGRATION_STATE
                .at_least(ZkMigrationState::Migration)
                .holds(view, subject),
        ])
    },
);
