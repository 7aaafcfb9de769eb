//! The brokers run in migration mode, and Kafka migrates the metadata.

use crate::checks::conditions::{CONFIGURATION_REPORTED, DUAL_WRITE_CHECKED};
use crate::checks::controller_settings::CONTROLLER_HAS_SETTINGS;
use crate::checks::health::Health;
use crate::checks::manual_steps::{
    BROKER_CONFIGURATION, BROKER_FLAG, CONTROLLER_CONFIGURATION, MIGRATION_ZNODE, NEW_CONFIGURATION, REPLICATION,
    STATUS, ZOOKEEPER_LOG,
};
use crate::checks::next_start::LISTENER_NAMES_FIT;
use crate::checks::registration::BROKER_REGISTERED;
use crate::checks::remedies::shared::{
    FORMAT_CONTROLLERS, FORMAT_FOR_RELEASE, RESTART_IN_MIGRATION_MODE, UPGRADE_BROKERS,
};
use crate::checks::remedies::{Alternative, Pace, Remedy, Targets};
use crate::checks::scope::Scope::{Controllers, ExpectedBrokers, Quorum};
use crate::checks::shared::root_causes::BROKER_FOLLOWS_QUORUM;
use crate::checks::shared::{
    BROKER_IN_EXPECTED_CLUSTER, BROKER_LISTS_OTHERS, BROKERS_KNOWN, DUAL_WRITE_WORKS, NO_BROKER_FORGOTTEN,
    NO_UNEXPECTED_BROKER, QUORUM_HAS_LEADER, SAME_CLUSTER,
};
use crate::checks::step::{Milestone, Omission, Stage, Step, Turn, turn};
use crate::checks::stray_directories::NO_STRAY_DIRECTORY;
use crate::checks::zookeeper::MIGRATION_ZNODE_NOT_CHECKED;
use crate::checks::zookeeper::obstacles::ZOOKEEPER_NOT_RESTORED;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::facts::cluster::is_one_cluster;
use crate::facts::mode::BROKER_MODE;
use crate::facts::releases::metadata_version;
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::CONTROLLERS_USE_ZOOKEEPER;
use crate::kafka::server_properties::settings::Mode;
use crate::probe::snapshot::{NodeId, Release};
use crate::questions::migration::checks::METADATA_MIGRATED;
use crate::questions::migration::conditions::{
    AWAITS_MIGRATION, BEFORE_FIRST_BROKER, NO_BROKER_IN_MIGRATION, PROTOCOL_COMPARABLE,
};
use crate::questions::migration::driver::CONNECT_TO_ZOOKEEPER;
use crate::questions::migration::notices::{CONTROLLERS_NOT_CHECKED, PROTOCOL_NOT_COMPARED, SECRET_NOT_COMPARED};
use crate::questions::migration::prerequisites::{
    LOG_DIRS_SUPPORTED, PROTOCOL_IS_NEW_ENOUGH, RELEASE_KEEPS_ALL, RELEASE_MIGRATES,
};
use crate::questions::migration::signals::{
    HAS_AUTHORIZER_OF_BROKERS, IN_MIGRATION_MODE, INTER_BROKER_LISTENER_MATCHES, PROTOCOL_MATCHES_CONTROLLERS,
    TURN_TO_ENTER_MIGRATION, queue_to_enter_migration,
};
use crate::questions::migration::stages::quorum_provisioned::QUORUM_PROVISIONED;
use crate::questions::migration::stored_values::{NO_PADDED_VALUE, VALUES_NOT_CHECKED, ZNODES_CAN_MIGRATE};
use crate::questions::upgrade::to_kafka_3_9::PROTOCOL_FITS;
use crate::signals::inter_broker_protocol::is_above_a_release;
use crate::signals::quorum::REPLACED_CONTROLLERS;

pub(crate) const BROKER_IN_MIGRATION: Check = check(Definition {
    id: "broker-in-migration",
    scope: ExpectedBrokers,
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
.never(
    "Don't set process.roles yet. Before the metadata has been migrated, the broker would delete all its replicas, or \
     rename them to *-stray from Kafka 3.7 on. Topics with a single replica could lose their data.",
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
        BROKER_REGISTERED.symptom_of(&[METADATA_MIGRATED]),
        ZOOKEEPER_NOT_RESTORED.when(&DUAL_WRITE_CHECKED),
        DUAL_WRITE_WORKS,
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
    done: &[BROKER_IN_MIGRATION, NO_UNEXPECTED_BROKER, BROKER_LISTS_OTHERS, BROKERS_KNOWN, NO_BROKER_FORGOTTEN],
    checks: &[
        RELEASE_MIGRATES.when(&BEFORE_FIRST_BROKER),
        RELEASE_KEEPS_ALL.when(&BEFORE_FIRST_BROKER),
        PROTOCOL_IS_NEW_ENOUGH.when(&BEFORE_FIRST_BROKER),
        LOG_DIRS_SUPPORTED.when(&BEFORE_FIRST_BROKER),
        PROTOCOL_FITS.optional(),
        NO_PADDED_VALUE,
        ZNODES_CAN_MIGRATE,
        NO_STRAY_DIRECTORY,
        check(Definition {
            id: "protocol-matches-controllers",
            scope: ExpectedBrokers,
            assertion: PROTOCOL_MATCHES_CONTROLLERS.is(true),
            failure: Failure::Blocker(Severity::Error),
            predicate: "have the protocol version of the controllers",
            passed: "{node} has the protocol version of the controllers",
            failed: "{node} has another protocol version than the controllers{examples}",
            unknown: "can't compare the protocol version of {node} with the controllers",
            because: "The controllers register only brokers that support their metadata.version. Before the first \
                broker is in migration mode, it is easier to format the controllers again, with the release of the \
                brokers.",
            source: "ClusterControlManager.java; observed on 3.9.1",
            manual_steps: &[BROKER_CONFIGURATION],
            remedy: Remedy::new(
                "match-protocol-version",
                "Set inter.broker.protocol.version of {nodes} to the release of metadata.version, and {restart}. \
                 Otherwise, the controllers reject the broker: Unable to register because the broker does not support \
                 finalized version of metadata.version.",
            )
            .stops(Pace::InTurn)
            .unless(&[Alternative { only_where: is_level_too_new, remedy: UPGRADE_BROKERS }]),
        })
        .when(&PROTOCOL_COMPARABLE)
        .or_cheaper(differ_from_most_brokers, FORMAT_FOR_RELEASE),
        check(Definition {
            id: "controller-knows-listener",
            scope: Controllers,
            assertion: INTER_BROKER_LISTENER_MATCHES.is(true),
            failure: Failure::Blocker(Severity::Error),
            predicate: "have inter.broker.listener.name of the brokers",
            passed: "{node} has the same inter.broker.listener.name as the brokers",
            failed: "{node} has another inter.broker.listener.name{examples}",
            unknown: "can't read inter.broker.listener.name of {node}",
            because: "The controllers connect to the brokers through this listener.",
            source: "ClusterControlManager.java; observed on 3.9.1: the migration never begins",
            manual_steps: &[CONTROLLER_CONFIGURATION],
            remedy: Remedy::new(
                "correct-listener",
                "Copy inter.broker.listener.name and its entry in listener.security.protocol.map from a broker to \
                 {nodes}. Then {restart}. Otherwise, the controllers reject every \
                 broker: Broker does not have the current inter.broker.listener.",
            )
            .stops(Pace::LeaderLast),
        })
        .when(&CONFIGURATION_REPORTED),
        check(Definition {
            id: "controller-has-authorizer",
            scope: Controllers,
            assertion: HAS_AUTHORIZER_OF_BROKERS.is(true),
            failure: Failure::Blocker(Severity::Error),
            predicate: "have an authorizer if the brokers have one",
            passed: "{node} has an authorizer if the brokers have one",
            failed: "{node} has no authorizer, but the brokers have one",
            unknown: "can't read authorizer.class.name of {node}",
            because: "After the migration, the controllers manage the ACLs.",
            source: "AclControlManager.java; KafkaConfig.scala",
            manual_steps: &[CONTROLLER_CONFIGURATION],
            remedy: Remedy::new(
                "add-authorizer",
                "Set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users on \
                 {nodes}. Then {restart}. Otherwise, every change of an ACL fails \
                 after the migration: Security features are disabled.",
            )
            .stops(Pace::LeaderLast),
        })
        .when(&CONFIGURATION_REPORTED),
        CONTROLLER_HAS_SETTINGS,
        LISTENER_NAMES_FIT,
        check(Definition {
            id: "controllers-use-zookeeper",
            scope: Quorum,
            assertion: CONTROLLERS_USE_ZOOKEEPER.is(true),
            failure: Failure::Problem(Severity::Error),
            predicate: "can write to ZooKeeper",
            passed: "the controllers can write to ZooKeeper",
            failed: "the controllers can't write to ZooKeeper",
            unknown: "can't tell whether the controllers can write to ZooKeeper",
            because: "Controllers that can't write to ZooKeeper never migrate the metadata.",
            source: "KRaftMigrationDriver.java: RecoverMigrationStateFromZKEvent; observed on 3.9.2: NoAuth",
            manual_steps: &[MIGRATION_ZNODE, ZOOKEEPER_LOG],
            remedy: Remedy::new("connect-controllers", CONNECT_TO_ZOOKEEPER)
                .stops(Pace::LeaderLast)
                .on(Targets::Controllers),
        })
        .optional()
        .when(&AWAITS_MIGRATION),
        check(Definition {
            id: "no-replaced-controller",
            scope: Quorum,
            assertion: REPLACED_CONTROLLERS.at_most(0),
            failure: Failure::Blocker(Severity::Error),
            predicate: "has no replaced controller",
            passed: "no replaced controller is registered",
            failed: "replaced controllers that are still registered[: {value}]{examples}",
            unknown: "can't tell whether a replaced controller is still registered",
            because: "A replaced controller prevents later upgrades of metadata.version. Now the repair takes seconds. \
                After the migration, it is difficult.",
            source: "RegisterControllerRecord; observed on 3.9.1 and 4.1.2: Controller 3003 only supports versions \
                1-21",
            manual_steps: &[REPLICATION, STATUS],
            remedy: FORMAT_CONTROLLERS,
        })
        .optional()
        .when(&NO_BROKER_IN_MIGRATION),
    ],
    notices: &[
        CONTROLLERS_NOT_CHECKED,
        SECRET_NOT_COMPARED,
        PROTOCOL_NOT_COMPARED,
        MIGRATION_ZNODE_NOT_CHECKED,
        VALUES_NOT_CHECKED,
    ],
    omits: &[Omission { groups: &[Health::DualWrite], because: "these begin after the last restart of this step" }],
    turn: Some(Turn {
        done: IN_MIGRATION_MODE,
        queue: queue_to_enter_migration,
        next: &[turn(
            "turn-to-enter-migration",
            ExpectedBrokers,
            TURN_TO_ENTER_MIGRATION.is(true),
            "{node} must not enter migration mode yet{examples}",
        )
        .symptom_of(&[BROKER_REGISTERED])],
    }),
    mode: |_| Some(Mode::Migration),
    ..Step::new("restart the brokers in migration mode[, one at a time]")
};

/// Whether it is easier to format the controllers again than to restart most brokers.
fn differ_from_most_brokers(view: &ClusterView<'_>) -> bool {
    let differs = |id: &&NodeId| PROTOCOL_MATCHES_CONTROLLERS.truth(view, Subject::Broker(**id)).is_ruled_out();
    let differing = view.known_brokers.iter().filter(differs).count();
    differing * 2 > view.known_brokers.len()
        && is_one_cluster(view).is_proven()
        && (NO_BROKER_IN_MIGRATION.holds)(view, Subject::Quorum).is_ok_and(|holds| holds.value)
}

/// A broker exits if its protocol version is above its release.
fn is_level_too_new(view: &ClusterView<'_>) -> bool {
    metadata_version(view).is_some_and(|level| is_above_a_release(view, Release::of_level(level).minor()).is_proven())
}
