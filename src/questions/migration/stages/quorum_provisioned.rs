//! The first stage: the controllers are set up.

use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::ZK_MIGRATION_READY;
use crate::questions::migration::conditions::{CONTROLLERS_CONFIGURED, MIGRATION_UNFINISHED};
use crate::questions::migration::notices::{BROKER_ID_GENERATED, OLD_PROTOCOL};
use crate::questions::migration::prerequisites::{
    LOG_DIRS_SUPPORTED, ONE_PROTOCOL, PROTOCOL_IS_NEW_ENOUGH, RELEASE_KEEPS_ALL, RELEASE_MIGRATES,
};
use crate::questions::migration::signals::ID_IS_FREE;
use crate::rules::brokers::members::ABSENT_BROKERS_WITH_REPLICAS;
use crate::rules::brokers::protocol::PROTOCOL_FITS;
use crate::rules::cluster_id::SAME_CLUSTER;
use crate::rules::manual_steps::{CONTROLLER_FLAG, REPLICATION, STATE, STATE_RECORDS, TOPICS, ZOOKEEPER_BROKERS};
use crate::rules::migration::connections::CONTROLLER_USES_OTHER_LISTENER;
use crate::rules::migration::connections::NO_MIGRATION_ZNODE;
use crate::rules::migration::flag::RESTART_WITH_FLAG;
use crate::rules::migration::remedies::{FORMAT_CONTROLLERS, KEEP_CONTROLLER_DATA};
use crate::rules::migration::stored_values::{NO_PADDED_VALUE, VALUES_NOT_CHECKED, ZNODES_CAN_MIGRATE};
use crate::rules::migration::takeover::CHANGE_CONTROLLER_ID;
use crate::rules::prelude::*;
use crate::rules::quorum::lag::VOTER_CAUGHT_UP;
use crate::rules::quorum::leader::QUORUM_HAS_LEADER;
use crate::rules::quorum::temporary::TEMPORARY_METADATA;
use crate::rules::quorum::voters::{
    CONTROLLER_ANSWERS, CONTROLLER_VOTES, CONTROLLERS_KNOWN, NO_UNEXPECTED_VOTER, QUORUM_IS_WHOLE, VOTER_HAS_DISK,
};
use crate::rules::replicas::stray_directories::NO_STRAY_DIRECTORY;
use crate::rules::topics::ids::{REPLICAS_HAVE_TOPIC_ID, TOPIC_IDS_NOT_CHECKED, ZOOKEEPER_HAS_TOPIC_IDS};
use crate::rules::zookeeper::dual_write::MIGRATION_ZNODE_NOT_CHECKED;

pub(crate) const QUORUM_CAN_MIGRATE: Check = check(Definition {
    id: "quorum-can-migrate",
    scope: Quorum,
    span: Span::SinceStage,
    assertion: MIGRATION_STATE.at_least(ZkMigrationState::PreMigration),
    failure: Failure::Problem(Severity::Error),
    predicate: "can migrate from ZooKeeper",
    passed: "ZkMigrationState is {value}",
    failed: "the controller quorum was first started without the migration flag",
    unknown: "can't tell whether the controller quorum was first started with the migration flag",
    because: "Controllers that were first started without the migration flag can never migrate the metadata.",
    source: "KIP-866; ActivationRecordsGenerator.java: empty log, flag off",
    manual_steps: &[STATE, STATE_RECORDS],
    remedy: FORMAT_CONTROLLERS,
})
.never(KEEP_CONTROLLER_DATA);

pub static QUORUM_PROVISIONED: Stage = Stage {
    id: "quorum-provisioned",
    title: "KRaft controller quorum provisioned",
    complete_when: "every expected controller is a voter, keeps up with the leader and, until the \
        migration is finalized, has the migration flag",
    checks: &[
        CONTROLLER_VOTES,
        QUORUM_HAS_LEADER,
        CONTROLLER_ANSWERS,
        VOTER_CAUGHT_UP,
        VOTER_HAS_DISK,
        CONTROLLERS_KNOWN,
        NO_UNEXPECTED_VOTER,
        check(Definition {
            id: "controller-flag-on",
            scope: Controllers,
            span: Span::SinceStage,
            assertion: ZK_MIGRATION_READY.is(true),
            failure: Failure::Problem(Severity::Error),
            predicate: "have the migration flag",
            passed: "{node} has the migration flag",
            failed: "{node} doesn't have the migration flag",
            unknown: "can't tell whether {node} has the migration flag",
            because: "Only a controller with the migration flag can migrate the metadata. The \
                election of a controller without the migration flag finalizes a running migration.",
            source: "KIP-866; ActivationRecordsGenerator.java; ApiVersionsResponse tag 3, Kafka 3.5 to 3.9",
            manual_steps: &[CONTROLLER_FLAG],
            remedy: RESTART_WITH_FLAG,
        })
        .start_excuses(Excuse::Doubt)
        .when(&MIGRATION_UNFINISHED)
        .never("Don't restart a broker or the active controller while a voter doesn't have the migration flag."),
        QUORUM_CAN_MIGRATE,
        check(Definition {
            id: "quorum-whole",
            scope: Quorum,
            span: Span::SinceStage,
            assertion: QUORUM_IS_WHOLE.is(true),
            failure: Failure::Problem(Severity::Error),
            predicate: "has all its voters",
            passed: "the controller quorum has all its voters",
            failed: "the controller quorum doesn't have all its voters",
            unknown: "can't tell whether the controller quorum has all its voters",
            because: "A dynamic quorum starts with one voter, and doesn't know how many will be added.",
            source: "KIP-853: kafka-storage format --standalone, kafka-metadata-quorum add-controller",
            manual_steps: &[REPLICATION],
            remedy: Remedy::new(
                "declare-controllers",
                "List the ids of all controllers in --expect-controllers.",
            ),
        }),
        SAME_CLUSTER,
    ],
    milestone: Some(Milestone {
        step: &PROVISION_QUORUM,
        brokers: BrokerMode::Zookeeper,
        state: ZkMigrationState::PreMigration,
    }),
};

pub static PROVISION_QUORUM: Step = Step {
    checks: &[
        RELEASE_MIGRATES,
        RELEASE_KEEPS_ALL,
        PROTOCOL_IS_NEW_ENOUGH,
        LOG_DIRS_SUPPORTED,
        PROTOCOL_FITS.optional(),
        ONE_PROTOCOL,
        NO_PADDED_VALUE,
        ZNODES_CAN_MIGRATE,
        NO_STRAY_DIRECTORY,
        ZOOKEEPER_HAS_TOPIC_IDS,
        REPLICAS_HAVE_TOPIC_ID,
        check(Definition {
            id: "no-absent-broker-with-replicas",
            scope: Cluster,
            span: Span::Only(Moment::Entry),
            assertion: ABSENT_BROKERS_WITH_REPLICAS.at_most(0),
            failure: Failure::Problem(Severity::Error),
            predicate: "has no absent broker with replicas",
            passed: "every broker that has replicas is running",
            failed: "brokers that have replicas but aren't running[: {value}]{examples}",
            unknown: "can't tell whether every broker that has replicas is running",
            because: "Kafka doesn't migrate the metadata before every broker that has replicas is registered.",
            source: "KRaftMigrationDriver.java: areZkBrokersReadyForMigration",
            manual_steps: &[TOPICS, ZOOKEEPER_BROKERS],
            remedy: Remedy::new(
                "restore-or-reassign",
                "Start these brokers. If a broker was removed, move its replicas to other brokers \
                 with kafka-reassign-partitions.sh.",
            ),
        }),
        check(Definition {
            id: "controller-id-free",
            scope: Controllers,
            span: Span::Only(Moment::Entry),
            assertion: ID_IS_FREE.is(true),
            failure: Failure::Blocker(Severity::Error),
            predicate: "have ids that no broker has",
            passed: "no broker has the id of {node}",
            failed: "a broker has the same id as {node}",
            unknown: "can't tell whether a broker has the same id as {node}",
            because: "Brokers and controllers share one range of ids. The migration begins, but never ends.",
            source: "observed on 3.9.1: the broker is missing among the observers of the quorum",
            manual_steps: &[ZOOKEEPER_BROKERS],
            remedy: CHANGE_CONTROLLER_ID,
        })
        .when(&CONTROLLERS_CONFIGURED),
        NO_MIGRATION_ZNODE,
    ],
    notices: &[
        TEMPORARY_METADATA,
        OLD_PROTOCOL,
        BROKER_ID_GENERATED,
        CONTROLLER_USES_OTHER_LISTENER,
        MIGRATION_ZNODE_NOT_CHECKED,
        VALUES_NOT_CHECKED,
        TOPIC_IDS_NOT_CHECKED,
    ],
    omits: &[Omission {
        groups: Health::OF_CONTROLLERS,
        because: "the controllers don't exist yet",
    }],
    mode: |_| Some(Mode::MigratingController),
    ..Step::new("set up the controllers")
};
