//! Conditions under which the checks of the migration apply.

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::{BROKER_MODE, any_in_mode};
use crate::facts::roles::roles;
use crate::rules::prelude::*;

/// Controllers only need the migration flag while there is something to migrate.
pub(crate) static MIGRATION_UNFINISHED: Condition = applies(
    "while a broker uses ZooKeeper and the migration isn't finalized",
    |view, subject| {
        let is_finalized = MIGRATION_STATE
            .at_least(ZkMigrationState::PostMigration)
            .holds(view, subject);
        all([BROKER_ON_ZOOKEEPER.read(view, subject), not(is_finalized)])
    },
);

/// A ZooKeeper broker needs the migration flag, and a combined node reports the flag of its controller.
pub(crate) static RUNS_KRAFT_AND_NOT_COMBINED: Condition = Condition {
    // `broker-runs-kraft` reports why the condition is unknown.
    is_reported_elsewhere: true,
    ..applies("to brokers that run KRaft and aren't controllers", |view, subject| {
        let is_combined = matches!(subject, Subject::Broker(id) if roles(view, id).is_combined());
        all([
            measured(!is_combined, None),
            BROKER_MODE.is(BrokerMode::Kraft).holds(view, subject),
        ])
    })
};

pub(crate) static CONTROLLERS_CONFIGURED: Condition = Condition {
    allows_no_subjects: true,
    ..applies("with an address in -C", |view, _| {
        measured(view.has_controllers(), None)
    })
};

/// These checks stop applying after the first broker, because a closed gate would leave the rolling restart half done.
pub(crate) static BEFORE_FIRST_BROKER: Condition = applies(
    "to brokers that respond, before the first one is in migration mode",
    |view, broker| {
        let has_begun = view.once.any_broker_has_joined.get_or_init(|| {
            any_in_mode(view, BrokerMode::Migration).is_proven() || any_in_mode(view, BrokerMode::Kraft).is_proven()
        });
        measured(!has_begun && view.node(broker).is_ok(), None)
    },
);
