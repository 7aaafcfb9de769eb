//! The second stage: the brokers run in migration mode, and Kafka migrates the metadata.

use crate::facts::control::any_broker_uses_quorum;
use crate::facts::mode::BROKER_MODE;
use crate::framework::check::LastKnown;
use crate::questions::migration::checks::METADATA_MIGRATED;
use crate::questions::migration::conditions::BEFORE_FIRST_BROKER;
use crate::questions::migration::notices::{CONTROLLERS_NOT_CHECKED, PROTOCOL_NOT_COMPARED, SECRET_NOT_COMPARED};
use crate::questions::migration::prerequisites::{
    LOG_DIRS_SUPPORTED, PROTOCOL_IS_NEW_ENOUGH, RELEASE_KEEPS_ALL, RELEASE_MIGRATES,
};
use crate::questions::migration::signals::{IN_MIGRATION_MODE, TURN_TO_ENTER_MIGRATION, queue_to_enter_migration};
use crate::questions::migration::stages::quorum_provisioned::QUORUM_PROVISIONED;
use crate::rules::brokers::control::BROKER_FOLLOWS_QUORUM;
use crate::rules::brokers::listing::BROKER_LISTS_OTHERS;
use crate::rules::brokers::members::{BROKERS_KNOWN, NO_BROKER_FORGOTTEN, NO_UNEXPECTED_BROKER};
use crate::rules::brokers::protocol::{NO_BROKER_IN_MIGRATION, PROTOCOL_FITS, PROTOCOL_FITS_CONTROLLERS};
use crate::rules::brokers::registration::BROKER_REGISTERED;
use crate::rules::cluster_id::{BROKER_IN_EXPECTED_CLUSTER, SAME_CLUSTER};
use crate::rules::manual_steps::{BROKER_FLAG, NEW_CONFIGURATION, REPLICATION, STATUS};
use crate::rules::migration::connections::{
    CONTROLLER_KNOWS_LISTENER, CONTROLLER_USES_OTHER_LISTENER, CONTROLLERS_REACH_ZOOKEEPER, MIGRATION_ZNODE_USABLE,
};
use crate::rules::migration::joining::{BROKER_HAS_CONTROLLER_PROTOCOL, BROKER_HAS_VOTERS};
use crate::rules::migration::remedies::{FORMAT_CONTROLLERS, RESTART_IN_MIGRATION_MODE};
use crate::rules::migration::stored_values::VALUES_NOT_CHECKED;
use crate::rules::prelude::*;
use crate::rules::quorum::leader::QUORUM_HAS_LEADER;
use crate::rules::quorum::temporary::TEMPORARY_METADATA;
use crate::rules::quorum::voters::REPLACED_CONTROLLERS;
use crate::rules::restarts::next_start::LISTENER_NAMES_FIT;
use crate::rules::restarts::stop_checks::{CLUSTER_COPES, NODE_CAN_RESTART};
use crate::rules::restarts::turn::turn_check;
use crate::rules::security::passwords::CONTROLLER_HAS_SECRET;
use crate::rules::topics::ids::TOPIC_IDS_NOT_CHECKED;
use crate::rules::zookeeper::dual_write::{
    COMPARISON_DONE, DUAL_WRITE_CHECKED, DUAL_WRITE_WORKS, MIGRATION_ZNODE_NOT_CHECKED,
};
use crate::rules::zookeeper::obstacles::ZOOKEEPER_NOT_RESTORED;

pub(crate) const BROKER_IN_MIGRATION: Check = check(Definition {
    id: "broker-in-migration",
    scope: ExpectedBrokers,
    span: Span::SinceStage,
    assertion: BROKER_MODE.at_least(BrokerMode::Migration),
    failure: Failure::StepDue,
    predicate: "have joined the migration",
    passed: "{node} has joined the migration",
    failed: "{node} isn't in migration mode yet",
    unknown: "can't tell whether {node} is in migration mode",
    because: "Kafka migrates the metadata after every broker in migration mode has registered.",
    source: "KIP-866; ApiVersionsResponse tag 3 (ZkMigrationReady), Kafka 3.5 to 3.9",
    manual_steps: &[BROKER_FLAG, REPLICATION, NEW_CONFIGURATION],
    remedy: RESTART_IN_MIGRATION_MODE,
})
.start_excuses(Excuse::Doubt)
.remembers(LastKnown {
    // A registration outlives a rollback, so it only counts while other brokers use these controllers.
    has_passed: |view, id| Truth::proven_if(view.mode(id).last().is_some() && any_broker_uses_quorum(view).is_proven()),
    predicate: "have joined the migration",
})
.never(
    "Don't set process.roles yet. Before the metadata has been migrated, the broker would delete \
     all its replicas, or rename them to *-stray from Kafka 3.7 on. Topics with a single replica \
     could lose their data.",
);

pub static BROKERS_IN_MIGRATION: Stage = Stage {
    id: "brokers-in-migration",
    title: "Brokers in migration mode",
    complete_when: "every expected broker is in migration mode or runs KRaft, and Kafka has migrated the metadata",
    checks: &[
        BROKER_IN_MIGRATION,
        NO_UNEXPECTED_BROKER,
        BROKER_LISTS_OTHERS,
        BROKERS_KNOWN,
        NO_BROKER_FORGOTTEN.optional(),
        BROKER_IN_EXPECTED_CLUSTER,
        QUORUM_HAS_LEADER,
        SAME_CLUSTER,
        METADATA_MIGRATED,
        BROKER_REGISTERED.symptom_of(&[
            PROTOCOL_FITS_CONTROLLERS.outside_gate(),
            CONTROLLER_KNOWS_LISTENER.outside_gate(),
            BROKER_HAS_VOTERS,
            BROKER_HAS_CONTROLLER_PROTOCOL,
            METADATA_MIGRATED,
        ]),
        ZOOKEEPER_NOT_RESTORED.when(&DUAL_WRITE_CHECKED),
        DUAL_WRITE_WORKS,
        COMPARISON_DONE,
        BROKER_FOLLOWS_QUORUM,
    ],
    milestone: Some(Milestone {
        step: &ENTER_MIGRATION,
        brokers: BrokerMode::Migration,
        state: ZkMigrationState::Migration,
    }),
};

pub static ENTER_MIGRATION: Step = Step {
    after: Some(&QUORUM_PROVISIONED),
    done: &[
        BROKER_IN_MIGRATION,
        NO_UNEXPECTED_BROKER,
        BROKER_LISTS_OTHERS,
        BROKERS_KNOWN,
        NO_BROKER_FORGOTTEN,
    ],
    makes: &[Change::BeginsMigration],
    checks: &[
        RELEASE_MIGRATES.when(&BEFORE_FIRST_BROKER),
        RELEASE_KEEPS_ALL.when(&BEFORE_FIRST_BROKER),
        PROTOCOL_IS_NEW_ENOUGH.when(&BEFORE_FIRST_BROKER),
        LOG_DIRS_SUPPORTED.when(&BEFORE_FIRST_BROKER),
        PROTOCOL_FITS.optional(),
        PROTOCOL_FITS_CONTROLLERS,
        CONTROLLER_KNOWS_LISTENER,
        LISTENER_NAMES_FIT,
        CONTROLLER_HAS_SECRET,
        BROKER_HAS_VOTERS,
        BROKER_HAS_CONTROLLER_PROTOCOL,
        MIGRATION_ZNODE_USABLE,
        CONTROLLERS_REACH_ZOOKEEPER,
        check(Definition {
            id: "no-replaced-controller",
            scope: Quorum,
            span: Span::Only(Moment::Entry),
            assertion: REPLACED_CONTROLLERS.at_most(0),
            failure: Failure::Blocker(Severity::Error),
            predicate: "has no replaced controller",
            passed: "no replaced controller is registered",
            failed: "replaced controllers that are still registered[: {value}]{examples}",
            unknown: "can't tell whether a replaced controller is still registered",
            because: "A replaced controller prevents later upgrades of metadata.version. Now the \
                repair takes seconds. After the migration, it is difficult.",
            source: "RegisterControllerRecord; observed on 3.9.1 and 4.1.2: Controller 3003 only \
                supports versions 1-21",
            manual_steps: &[REPLICATION, STATUS],
            remedy: FORMAT_CONTROLLERS,
        })
        .optional()
        .when(&NO_BROKER_IN_MIGRATION),
    ],
    notices: &[
        TEMPORARY_METADATA,
        CONTROLLERS_NOT_CHECKED,
        CONTROLLER_USES_OTHER_LISTENER,
        SECRET_NOT_COMPARED,
        PROTOCOL_NOT_COMPARED,
        MIGRATION_ZNODE_NOT_CHECKED,
        VALUES_NOT_CHECKED,
        TOPIC_IDS_NOT_CHECKED,
    ],
    omits: &[Omission {
        groups: &[Health::DualWrite],
        because: "these begin after the last restart of this step",
    }],
    stop_checks: &[CLUSTER_COPES, NODE_CAN_RESTART],
    turn: Some(Turn {
        done: IN_MIGRATION_MODE,
        outcome: &BROKER_IN_MIGRATION,
        queue: queue_to_enter_migration,
        requires: &[],
        order: &turn_check(
            "turn-to-enter-migration",
            ExpectedBrokers,
            TURN_TO_ENTER_MIGRATION.is(true),
            "{node} must not enter migration mode yet{examples}",
        )
        .symptom_of(&[BROKER_REGISTERED]),
    }),
    mode: |_| Some(Mode::Migration),
    ..Step::new("restart the brokers in migration mode[, one at a time]")
};
