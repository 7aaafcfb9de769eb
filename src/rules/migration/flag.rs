//! Brokers and controllers keep `zookeeper.metadata.migration.enable` for as long as they need it.

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::control::any_broker_uses_quorum;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::{LAST_KNOWN_BROKER_MODE, ZK_MIGRATION_READY};
use crate::framework::cause::{Cause, CauseStatus, confirmed_for};
use crate::framework::scope::Scope::PossibleVoters;
use crate::rules::manual_steps::{BROKER_FLAG, CONTROLLER_FLAG, CONTROLLER_ZNODE, MIGRATION_ZNODE, STATUS};
use crate::rules::migration::remedies::{RESTART_IN_MIGRATION_MODE, WITH_USELESS_CONTROLLERS};
use crate::rules::prelude::*;
use crate::rules::settings::changes::restore_migration_flag;

pub(crate) const OTHERS_FOLLOW_QUORUM: &str = "another broker follows the KRaft controllers";

pub(crate) const BROKER_LOST_MIGRATION_FLAG: Check = guard(Danger {
    id: "broker-lost-migration-flag",
    scope: KnownBrokers,
    conditions: &[
        LAST_KNOWN_BROKER_MODE.is(BrokerMode::Zookeeper),
        MIGRATION_STATE.lower_bound_is(ZkMigrationState::Migration),
    ],
    message: "{node} doesn't have the migration flag, although Kafka has migrated the metadata",
    because: "The broker lost the migration flag, or the controllers are left over from an earlier \
        attempt and have outdated metadata.",
    source: "KIP-866; observed on 3.9.1: such controllers never migrate the metadata again, and \
        newer topics are lost",
    manual_steps: &[BROKER_FLAG, CONTROLLER_ZNODE, MIGRATION_ZNODE],
    remedy: FLAG_OR_FORMAT,
})
.start_excuses(Excuse::Doubt)
.causes(BROKER_LOST_FLAG)
.unless(
    |view| any_broker_uses_quorum(view).is_proven(),
    RESTART_IN_MIGRATION_MODE,
)
.never(
    "Don't set the migration flag before you know the cause. With controllers of an earlier \
     attempt, every check would pass on outdated metadata. Don't delete data of controllers that a \
     KRaft broker uses.",
);

/// The broker needs its migration flag back, unless the controllers are left over from an earlier attempt.
pub(crate) const FLAG_OR_FORMAT: Remedy = Remedy::new(
    "flag-or-format",
    "If you are rolling back, or the controllers are left over from an earlier attempt, continue \
     with {question}. Only otherwise, restart {nodes} with the migration flag.",
)
.refers_to(|_| Question::gate("rollback"))
.when(When::ControllersLeftOver)
.unless(&[WITH_USELESS_CONTROLLERS]);

/// Why a ZooKeeper broker has no migration flag although the metadata has been migrated.
pub(crate) static BROKER_LOST_FLAG: &[Cause] = &[
    Cause {
        text: "the broker was restarted without the migration flag",
        identified_by: "other ZooKeeper brokers report a random controller each time, because a \
            KRaft controller is active",
        assess: |view, subject| {
            if any_broker_uses_quorum(view).is_proven() {
                confirmed_for(subject, "was restarted without the migration flag")
            } else {
                CauseStatus::Possible
            }
        },
        driver_condition: None,
    },
    Cause {
        text: "the controllers are left over from an earlier attempt, and their metadata is outdated",
        identified_by: "no broker has the migration flag, and somebody has rolled an earlier migration back",
        assess: |view, _| {
            if any_broker_uses_quorum(view).is_proven() {
                CauseStatus::RuledOut(OTHERS_FOLLOW_QUORUM)
            } else {
                CauseStatus::Possible
            }
        },
        driver_condition: None,
    },
];

pub(crate) const VOTER_WITHOUT_FLAG: Check = guard(Danger {
    id: "voter-without-flag",
    scope: PossibleVoters,
    conditions: &[
        REGISTERED_MIGRATION_FLAG.is(false),
        MIGRATION_STATE.lower_bound_is(ZkMigrationState::Migration),
        BROKER_ON_ZOOKEEPER.is(true),
    ],
    message: "{node} doesn't have the migration flag, so its election would finalize the migration \
        while a broker uses ZooKeeper",
    because: "The first elected controller without the migration flag finalizes the migration. \
        Brokers aren't checked.",
    source: "ActivationRecordsGenerator.java; observed on 3.9.1 within a second of the election",
    manual_steps: &[CONTROLLER_FLAG, STATUS],
    remedy: RESTART_WITH_FLAG,
})
.start_excuses(Excuse::Doubt)
.never("Don't stop or restart the active controller before that, because this causes an election.");

/// The migration flag that the controller reports, or else the one in its registration in the metadata log.
pub const REGISTERED_MIGRATION_FLAG: Signal<bool> = signal("zkMigrationReady", |view, subject| {
    match (ZK_MIGRATION_READY.read(view, subject), subject) {
        (Err(failure), Subject::Controller(id)) => registered_flag(view, id).ok_or(failure),
        (result, _) => result,
    }
});

/// The migration flag at the controller's last start (Kafka 3.7 and later).
pub(crate) fn registered_flag(view: &ClusterView<'_>, id: NodeId) -> Option<Measurement<bool>> {
    let log = view.log().ok()?;
    Some(Measurement::new(
        log.controller(id)?.zk_migration_ready,
        log.evidence("RegisterControllerRecord"),
    ))
}

pub(crate) const RESTART_WITH_FLAG: Remedy = Remedy::new(
    "restart-with-flag",
    "Restart {nodes} with the migration flag and {config}{in_turn}. Do this now, because an \
     election can end the migration.",
)
.kind(RemedyKind::UrgentRestart)
.stops(Pace::LeaderLast)
.config(restore_migration_flag);
