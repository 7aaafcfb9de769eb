//! The controllers are set up.

use crate::checks::conditions::{Condition, applies};
use crate::checks::health::Health;
use crate::checks::manual_steps::{
    BROKER_CONFIGURATION, CONTROLLER_FLAG, KAFKA_VERSION, MIGRATION_ZNODE, REPLICATION, STATE, STATE_RECORDS, TOPICS,
    ZOOKEEPER_BROKERS,
};
use crate::checks::scope::Scope::{Cluster, Controllers, ExpectedBrokers, Quorum};
use crate::checks::shared::{
    CONTROLLER_ANSWERS, CONTROLLER_VOTES, CONTROLLERS_KNOWN, KEEP_CONTROLLER_DATA, NO_UNEXPECTED_VOTER,
    QUORUM_HAS_LEADER, SAME_CLUSTER, VOTER_CAUGHT_UP, VOTER_HAS_DISK,
};
use crate::checks::step::{Milestone, Omission, Stage, Step};
use crate::checks::zookeeper::MIGRATION_ZNODE_NOT_CHECKED;
use crate::checks::{Definition, Failure, Severity, check};
use crate::kafka::server_properties::settings::Mode;
use crate::questions::migration::conditions::{CONTROLLERS_CONFIGURED, MIGRATION_UNFINISHED};
use crate::questions::migration::notices::BROKER_ID_GENERATED;
use crate::questions::migration::signals::{
    ID_IS_FREE, LOG_DIRS_ALLOW_MIGRATION, PROTOCOL_ALLOWS_MIGRATION, RELEASE_CAN_MIGRATE, RELEASE_KEEPS_METADATA,
};
use crate::remedies::shared::{CHANGE_CONTROLLER_ID, FORMAT_CONTROLLERS, RESTART_WITH_FLAG, UPGRADE_BROKERS};
use crate::remedies::zookeeper::{zookeeper_login, zookeeper_shell};
use crate::remedies::{Pace, Remedy};
use crate::signals::brokers::ZK_MIGRATION_READY;
use crate::signals::migration_state::MIGRATION_STATE;
use crate::signals::quorum::QUORUM_IS_WHOLE;
use crate::signals::topics::ABSENT_BROKERS_WITH_REPLICAS;
use crate::signals::values::{BrokerMode, ZkMigrationState};
use crate::signals::zookeeper::MIGRATION_ZNODE_LEFT;

pub static QUORUM_PROVISIONED: Stage = Stage {
    id: "quorum-provisioned",
    title: "KRaft controller quorum provisioned",
    complete_when: "every expected controller is a voter, keeps up with the leader and, until the migration is \
        finalized, has the migration flag",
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
            assertion: ZK_MIGRATION_READY.is(true),
            failure: Failure::Problem(Severity::Error),
            predicate: "have the migration flag",
            passed: "{node} has the migration flag",
            failed: "{node} doesn't have the migration flag",
            unknown: "can't tell whether {node} has the migration flag",
            because: "Only a controller with the migration flag can migrate the metadata. The election of a controller \
                without the migration flag finalizes a running migration.",
            source: "KIP-866; ActivationRecordsGenerator.java; ApiVersionsResponse tag 3, Kafka 3.5 to 3.9",
            manual_steps: &[CONTROLLER_FLAG],
            remedy: RESTART_WITH_FLAG,
        })
        .when(&MIGRATION_UNFINISHED)
        .never("Don't restart a broker or the active controller while a voter doesn't have the migration flag."),
        check(Definition {
            id: "quorum-can-migrate",
            scope: Quorum,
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
        .never(KEEP_CONTROLLER_DATA),
        check(Definition {
            id: "quorum-whole",
            scope: Quorum,
            assertion: QUORUM_IS_WHOLE.is(true),
            failure: Failure::Problem(Severity::Error),
            predicate: "has all its voters",
            passed: "the controller quorum has all its voters",
            failed: "the controller quorum doesn't have all its voters",
            unknown: "can't tell whether the controller quorum has all its voters",
            because: "A dynamic quorum starts with one voter, and doesn't know how many will be added.",
            source: "KIP-853: kafka-storage format --standalone, kafka-metadata-quorum add-controller",
            manual_steps: &[REPLICATION],
            remedy: Remedy::new("declare-controllers", "List the ids of all controllers in --expect-controllers."),
        }),
        SAME_CLUSTER,
    ],
    milestone: Some(Milestone {
        step: &PROVISION_QUORUM,
        brokers: BrokerMode::Zookeeper,
        state: ZkMigrationState::PreMigration,
    }),
};

/// Otherwise, the upgrade comes first, and changes the rest.
static CAN_MIGRATE: Condition = Condition {
    // `release-can-migrate` reports why the condition is unknown.
    is_reported_elsewhere: true,
    ..applies("to releases that can migrate", |view, node| RELEASE_CAN_MIGRATE.read(view, node))
};

pub static PROVISION_QUORUM: Step = Step {
    checks: &[
        check(Definition {
            id: "release-can-migrate",
            scope: ExpectedBrokers,
            assertion: RELEASE_CAN_MIGRATE.is(true),
            failure: Failure::Blocker(Severity::Critical),
            predicate: "run a release that can migrate",
            passed: "{node} runs a release that can migrate",
            failed: "{node} can't migrate to KRaft{examples}",
            unknown: "can't tell whether {node} runs a release that can migrate",
            because: "Only Kafka 3.4 to 3.9 can migrate from ZooKeeper to KRaft.",
            source: "KIP-866; highest versions of StopReplica and other requests in ApiVersions",
            manual_steps: &[KAFKA_VERSION],
            remedy: UPGRADE_BROKERS,
        }),
        check(Definition {
            id: "release-keeps-metadata",
            scope: ExpectedBrokers,
            assertion: RELEASE_KEEPS_METADATA.is(true),
            failure: Failure::Blocker(Severity::Critical),
            predicate: "run a release that migrates all metadata",
            passed: "{node} runs a release that migrates all metadata",
            failed: "{node} would damage metadata during the migration{examples}",
            unknown: "can't tell whether the release of {node} migrates all metadata",
            because: "Kafka 3.4 doesn't migrate ACLs. Kafka 3.5 and 3.6 migrate quotas under wrong names.",
            source: "KAFKA-16222, KAFKA-16411",
            manual_steps: &[KAFKA_VERSION],
            remedy: Remedy::new(
                "upgrade-or-accept",
                "Upgrade to Kafka 3.9 first. If the cluster doesn't need this metadata, add --accept \
                 release-keeps-metadata.",
            ),
        }),
        check(Definition {
            id: "protocol-allows-migration",
            scope: ExpectedBrokers,
            assertion: PROTOCOL_ALLOWS_MIGRATION.is(true),
            failure: Failure::Blocker(Severity::Error),
            predicate: "have a new enough inter.broker.protocol.version",
            passed: "inter.broker.protocol.version of {node} allows the migration",
            failed: "inter.broker.protocol.version of {node} is too old{examples}",
            unknown: "can't read inter.broker.protocol.version of {node}",
            because: "The migration needs the protocol of Kafka 3.4 or later, and Kafka 3.9 needs that of 3.6.",
            source: "KafkaConfig.scala, 3.4 to 3.9; KAFKA-17457",
            manual_steps: &[BROKER_CONFIGURATION],
            remedy: Remedy::new(
                "raise-protocol-version",
                "Set inter.broker.protocol.version to the installed release, and {restart}. \
                 Otherwise, the controllers or brokers can't start in migration mode.",
            )
            .stops(Pace::InTurn),
        })
        .when(&CAN_MIGRATE),
        check(Definition {
            id: "log-dirs-allow-migration",
            scope: ExpectedBrokers,
            assertion: LOG_DIRS_ALLOW_MIGRATION.is(true),
            failure: Failure::Blocker(Severity::Error),
            predicate: "have log directories that the migration supports",
            passed: "the migration supports the log directories of {node}",
            failed: "{node} has several log directories, which this version can't migrate{examples}",
            unknown: "can't read log.dirs of {node}",
            because: "Kafka 3.7 and later can migrate brokers with several log directories.",
            source: "KIP-858; KafkaConfig.scala, 3.4 to 3.9",
            manual_steps: &[BROKER_CONFIGURATION],
            remedy: Remedy::new(
                "upgrade-for-log-dirs",
                "Upgrade the brokers to Kafka 3.9, and set inter.broker.protocol.version to 3.9. Otherwise, brokers \
                 can't start in migration mode: Cannot enable ZooKeeper migration with multiple log directories (aka \
                 JBOD) without setting 'inter.broker.protocol.version' to 3.7-IV2 or higher.",
            ),
        })
        .when(&CAN_MIGRATE),
        check(Definition {
            id: "no-absent-broker-with-replicas",
            scope: Cluster,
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
                "Start these brokers. If a broker was removed, move its replicas to other brokers with \
                 kafka-reassign-partitions.sh.",
            ),
        }),
        check(Definition {
            id: "controller-id-free",
            scope: Controllers,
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
        check(Definition {
            id: "no-migration-znode",
            scope: Quorum,
            assertion: MIGRATION_ZNODE_LEFT.is(false),
            failure: Failure::Blocker(Severity::Error),
            predicate: "finds no progress of an earlier attempt in ZooKeeper",
            passed: "ZooKeeper has no /migration of an earlier attempt",
            failed: "/migration in ZooKeeper is left over from an earlier attempt",
            unknown: "can't tell whether /migration is left over from an earlier attempt",
            because: "New controllers would assume that the metadata has been migrated, and would never migrate it.",
            source: "KAFKA-17146, KAFKA-19480",
            manual_steps: &[MIGRATION_ZNODE],
            remedy: Remedy::new("delete-migration-znode", "Delete /migration with {command}.")
                .commands(|view, _| vec![zookeeper_shell(view, &["delete", "/migration"])])
                .cautions(|view, _| Vec::from_iter(zookeeper_login(view))),
        })
        .optional()
        .never("Don't delete /controller, because it belongs to a running broker."),
    ],
    notices: &[BROKER_ID_GENERATED, MIGRATION_ZNODE_NOT_CHECKED],
    omits: &[Omission { groups: Health::OF_CONTROLLERS, because: "the controllers don't exist yet" }],
    mode: |_| Some(Mode::MigratingController),
    ..Step::new("set up the controllers")
};
