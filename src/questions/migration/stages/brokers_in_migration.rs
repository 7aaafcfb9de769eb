//! The brokers run in migration mode, and Kafka migrates the metadata.

use crate::checks::conditions::CONFIGURATION_REPORTED;
use crate::checks::config_changes::enter_migration_mode;
use crate::checks::controller_settings::CONTROLLER_HAS_SETTINGS;
use crate::checks::manual_steps::{
    BROKER_CONFIGURATION, BROKER_FLAG, CONTROLLER_CONFIGURATION, CONTROLLER_ZNODE, MIGRATION_ZNODE, NEW_CONFIGURATION,
    REPLICATION, STATUS, TO_BROKERS_LOG, ZOOKEEPER_LOG,
};
use crate::checks::scope::Subjects::{Controllers, ExpectedBrokers, Quorum};
use crate::checks::shared::causes::{BROKER_NOT_FOLLOWING, any_broker_uses_quorum};
use crate::checks::shared::remedies::{CHECK_BROKER, FORMAT_CONTROLLERS, FORMAT_FOR_RELEASE};
use crate::checks::shared::{
    BROKER_IN_EXPECTED_CLUSTER, BROKER_LISTS_OTHERS, BROKERS_KNOWN, DUAL_WRITE_WORKS, NO_BROKER_FORGOTTEN,
    NO_UNEXPECTED_BROKER, QUORUM_HAS_LEADER, SAME_CLUSTER,
};
use crate::checks::step::{BROKERS, CONTROLLERS, Gate, Stage, Step, Turn, turn};
use crate::checks::zookeeper::MIGRATION_ZNODE_NOT_CHECKED;
use crate::checks::{Check, Severity, check};
use crate::probe::snapshot::NodeId;
use crate::questions::migration::checks::METADATA_MIGRATED;
use crate::questions::migration::conditions::{
    AWAITS_MIGRATION, MIGRATED_AND_ON_ZOOKEEPER, NO_BROKER_IN_MIGRATION, ON_ZOOKEEPER,
};
use crate::questions::migration::driver::CONNECT_TO_ZOOKEEPER;
use crate::questions::migration::notices::{CONTROLLERS_NOT_CHECKED, SECRET_NOT_COMPARED};
use crate::questions::migration::signals::{
    HAS_AUTHORIZER_OF_BROKERS, IN_MIGRATION_MODE, INTER_BROKER_LISTENER_MATCHES, PROTOCOL_MATCHES_CONTROLLERS,
    TURN_TO_ENTER_MIGRATION,
};
use crate::signals::assertion::Assertion;
use crate::signals::brokers::{BROKER_MODE, REPORTED_CONTROLLER};
use crate::signals::cluster::is_one_cluster;
use crate::signals::quorum::REPLACED_CONTROLLERS;
use crate::signals::subject::Subject;
use crate::signals::values::{BrokerMode, ReportedController, ZkMigrationState};
use crate::signals::view::ClusterView;
use crate::signals::zookeeper::CONTROLLERS_USE_ZOOKEEPER;

pub(crate) const BROKER_IN_MIGRATION: Check =
    check("broker-in-migration", ExpectedBrokers, Assertion::Broker(BROKER_MODE.at_least(BrokerMode::Migration)))
        .predicate("have joined the migration")
        .texts(
            "{node} has joined the migration",
            "{node} isn't in migration mode yet",
            "can't tell whether {node} is in migration mode",
        )
        .because("Kafka migrates the metadata after every broker in migration mode has registered.")
        .source("KIP-866; ApiVersionsResponse tag 3 (ZkMigrationReady), Kafka 3.5 to 3.9")
        .manual_steps(&[BROKER_FLAG, REPLICATION, NEW_CONFIGURATION])
        .remedy(
            "restart-in-migration-mode",
            "Restart {nodes} in migration mode with the configuration below. Restart one broker at a time, and \
                 wait until all replicas are in sync before the next restart. Create or change topics before or after \
                 this rolling restart, not during it.",
        )
        .config(enter_migration_mode)
        .one_at_a_time()
        .never(
            "Don't set process.roles yet. Before the metadata has been migrated, the broker would delete all its \
                 replicas, or rename them to *-stray from Kafka 3.7 on. Topics with a single replica could lose their data.",
        );

pub const BROKERS_IN_MIGRATION: Stage = Stage {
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
        DUAL_WRITE_WORKS,
        check(
            "broker-follows-quorum",
            ExpectedBrokers,
            Assertion::Controller(REPORTED_CONTROLLER.is(ReportedController::AnyBroker)),
        )
        .optional()
        .when(MIGRATED_AND_ON_ZOOKEEPER)
        .severity(Severity::Error)
        .predicate("follow the KRaft controllers")
        .texts(
            "{node} follows the KRaft controllers",
            "{node} doesn't follow the KRaft controllers",
            "can't tell whether {node} follows the KRaft controllers",
        )
        .because(
            "No metric reveals a broker that doesn't follow the KRaft controllers. Its recent topics are lost when it \
             moves to KRaft.",
        )
        .source("MetadataCache.scala: getRandomAliveBrokerId; observed on 3.9.1 with controllers of an earlier attempt")
        .causes(BROKER_NOT_FOLLOWING)
        .manual_steps(&[CONTROLLER_ZNODE, TO_BROKERS_LOG])
        .remedy(
            "check-controllers",
            "Check the log of the leading controller for failed connections to {nodes}. If the controllers are left \
             over from an earlier attempt, set up new ones.",
        )
        .or_cheaper(any_broker_uses_quorum, CHECK_BROKER)
        .never(
            "Don't restart the broker in KRaft mode, because topics that the KRaft controllers don't know would be \
             lost.",
        ),
    ],
    notices: &[],
    step: Some(Step { gate: &ENTER_MIGRATION, brokers: BrokerMode::Migration, state: ZkMigrationState::Migration }),
};

pub static ENTER_MIGRATION: Gate = Gate {
    id: "gate:brokers-in-migration",
    step: "restart the brokers in migration mode, one at a time",
    done: &[BROKER_IN_MIGRATION, NO_UNEXPECTED_BROKER, BROKER_LISTS_OTHERS, BROKERS_KNOWN, NO_BROKER_FORGOTTEN],
    checks: &[
        check(
            "protocol-matches-controllers",
            ExpectedBrokers,
            Assertion::Truth(PROTOCOL_MATCHES_CONTROLLERS.is(true)),
        )
        .when(ON_ZOOKEEPER)
        .severity(Severity::Error)
        .blocks()
        .predicate("have the protocol version of the controllers")
        .texts(
            "{node} has the protocol version of the controllers",
            "{node} has another protocol version than the controllers{examples}",
            "can't compare the protocol version of {node} with the controllers",
        )
        .because(
            "The controllers register only brokers that support their metadata.version. Before the first broker is in \
             migration mode, it is easier to format the controllers again, with the release of the brokers.",
        )
        .source("ClusterControlManager.java; observed on 3.9.1")
        .manual_steps(&[BROKER_CONFIGURATION])
        .remedy(
            "match-protocol-version",
            "Set inter.broker.protocol.version of {nodes} to the release of metadata.version, and restart one broker \
             at a time. Otherwise, the controllers reject the broker: Unable to register because the broker does not \
             support finalized version of metadata.version.",
        )
        .one_at_a_time()
        .or_cheaper(differ_from_most_brokers, FORMAT_FOR_RELEASE),
        check(
            "controller-knows-listener",
            Controllers,
            Assertion::Truth(INTER_BROKER_LISTENER_MATCHES.is(true)),
        )
        .when(CONFIGURATION_REPORTED)
        .severity(Severity::Error)
        .blocks()
        .predicate("have inter.broker.listener.name of the brokers")
        .texts(
            "{node} has the same inter.broker.listener.name as the brokers",
            "{node} has another inter.broker.listener.name{examples}",
            "can't read inter.broker.listener.name of {node}",
        )
        .because("The controllers connect to the brokers through this listener.")
        .source("ClusterControlManager.java; observed on 3.9.1: the migration never begins")
        .manual_steps(&[CONTROLLER_CONFIGURATION])
        .remedy(
            "correct-listener",
            "Copy inter.broker.listener.name and its entry in listener.security.protocol.map from a broker to {nodes}. \
             Restart one controller at a time, the leader last. Otherwise, the controllers reject every broker: Broker \
             does not have the current inter.broker.listener.",
        )
        .one_at_a_time(),
        check("controller-has-authorizer", Controllers, Assertion::Truth(HAS_AUTHORIZER_OF_BROKERS.is(true)))
            .when(CONFIGURATION_REPORTED)
            .severity(Severity::Error)
            .blocks()
            .predicate("have an authorizer if the brokers have one")
            .texts(
                "{node} has an authorizer if the brokers have one",
                "{node} has no authorizer, but the brokers have one",
                "can't read authorizer.class.name of {node}",
            )
            .because("After the migration, the controllers manage the ACLs.")
            .source("AclControlManager.java; KafkaConfig.scala")
            .manual_steps(&[CONTROLLER_CONFIGURATION])
            .remedy(
                "add-authorizer",
                "Set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users \
                 on {nodes}. Restart one controller at a time, the leader last. Otherwise, every change of an ACL \
                 fails after the migration: Security features are disabled.",
            )
            .one_at_a_time(),
        CONTROLLER_HAS_SETTINGS,
        check("controllers-use-zookeeper", Quorum, Assertion::Truth(CONTROLLERS_USE_ZOOKEEPER.is(true)))
            .optional()
            .when(AWAITS_MIGRATION)
            .severity(Severity::Error)
            .predicate("can write to ZooKeeper")
            .texts(
                "the controllers can write to ZooKeeper",
                "the controllers can't write to ZooKeeper",
                "can't tell whether the controllers can write to ZooKeeper",
            )
            .because("Controllers that can't write to ZooKeeper never migrate the metadata.")
            .source("KRaftMigrationDriver.java: RecoverMigrationStateFromZKEvent; observed on 3.9.2: NoAuth")
            .manual_steps(&[MIGRATION_ZNODE, ZOOKEEPER_LOG])
            .remedy("connect-controllers", CONNECT_TO_ZOOKEEPER)
            .one_at_a_time(),
        check("no-replaced-controller", Quorum, Assertion::Count(REPLACED_CONTROLLERS.at_most(0)))
            .optional()
            .when(NO_BROKER_IN_MIGRATION)
            .severity(Severity::Error)
            .blocks()
            .predicate("has no replaced controller")
            .texts(
                "no replaced controller is registered",
                "replaced controllers that are still registered: {value}{examples}",
                "can't tell whether a replaced controller is still registered",
            )
            .because(
                "A replaced controller prevents later upgrades of metadata.version. Now the repair takes seconds. \
                 After the migration, it is difficult.",
            )
            .source("RegisterControllerRecord; observed on 3.9.1 and 4.1.2: Controller 3003 only supports versions 1-21")
            .manual_steps(&[REPLICATION, STATUS])
            .cured_by(FORMAT_CONTROLLERS),
    ],
    notices: &[CONTROLLERS_NOT_CHECKED, SECRET_NOT_COMPARED, MIGRATION_ZNODE_NOT_CHECKED],
    health: &[BROKERS, CONTROLLERS],
    turn: Some(Turn {
        done: IN_MIGRATION_MODE,
        next: &[turn(
            "turn-to-enter-migration",
            ExpectedBrokers,
            Assertion::Truth(TURN_TO_ENTER_MIGRATION.is(true)),
            "{node} must not enter migration mode yet{examples}",
        )],
    }),
};

/// Whether it is easier to format the controllers again than to restart most brokers.
fn differ_from_most_brokers(view: &ClusterView<'_>) -> bool {
    let differs = |id: &&NodeId| {
        PROTOCOL_MATCHES_CONTROLLERS.read(view, Subject::Broker(**id)).is_ok_and(|matches| !matches.value)
    };
    let differing = view.known_brokers.iter().filter(differs).count();
    differing * 2 > view.known_brokers.len()
        && is_one_cluster(view)
        && (NO_BROKER_IN_MIGRATION.holds)(view, Subject::Quorum).is_ok_and(|holds| holds.value)
}
