//! What the brokers need for the migration. The first two gates check it, because some operators begin with the second.

use crate::kafka::server_properties::settings::PROTOCOL_VERSION;
use crate::questions::migration::signals::{
    LOG_DIRS_ALLOW_MIGRATION, PROTOCOL_ALLOWS_MIGRATION, RELEASE_CAN_MIGRATE, RELEASE_KEEPS_METADATA,
};
use crate::rules::brokers::protocol::{HAS_HIGHEST_PROTOCOL, highest_protocol, uses_zookeeper};
use crate::rules::manual_steps::{BROKER_CONFIGURATION, KAFKA_VERSION};
use crate::rules::migration::remedies::UPGRADE_BROKERS;
use crate::rules::prelude::*;

pub(crate) const RELEASE_MIGRATES: Check = check(Definition {
    id: "release-can-migrate",
    scope: ExpectedBrokers,
    span: Span::Only(Moment::Entry),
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
})
.start_excuses(Excuse::Doubt);

pub(crate) const RELEASE_KEEPS_ALL: Check = check(Definition {
    id: "release-keeps-metadata",
    scope: ExpectedBrokers,
    span: Span::Only(Moment::Entry),
    assertion: RELEASE_KEEPS_METADATA.is(true),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "run a release that migrates all metadata",
    passed: "{node} runs a release that migrates all metadata",
    failed: "{node} can damage metadata during the migration{examples}",
    unknown: "can't tell whether the release of {node} migrates all metadata",
    because: "Kafka 3.4 doesn't migrate ACLs. Kafka 3.5 to 3.6.1 migrate quotas under wrong names.",
    source: "KAFKA-16222, KAFKA-16411",
    manual_steps: &[KAFKA_VERSION],
    remedy: Remedy::new(
        "upgrade-or-accept",
        "Upgrade to Kafka 3.9 first. If all nodes run 3.6.2, or the cluster doesn't need this metadata, add \
         --accept release-keeps-metadata.",
    ),
})
.start_excuses(Excuse::Doubt)
.advises_on_doubt()
.acceptable(Risk::in_remedy(Loss::Data, Covers::Both));

pub(crate) const PROTOCOL_IS_NEW_ENOUGH: Check = check(Definition {
    id: "protocol-allows-migration",
    scope: ExpectedBrokers,
    span: Span::Only(Moment::Entry),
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
        "Set inter.broker.protocol.version to the oldest release among the brokers, and {restart}. \
         Otherwise, the controllers or brokers can't start in migration mode.",
    )
    .stops(Pace::InTurn),
})
.start_excuses(Excuse::Doubt)
.when(&CAN_MIGRATE);

pub(crate) const LOG_DIRS_SUPPORTED: Check = check(Definition {
    id: "log-dirs-allow-migration",
    scope: ExpectedBrokers,
    span: Span::Only(Moment::Entry),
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
        "Upgrade the brokers to Kafka 3.9, and set inter.broker.protocol.version to 3.9. \
         Otherwise, brokers can't start in migration mode: Cannot enable ZooKeeper migration with \
         multiple log directories (aka JBOD) without setting 'inter.broker.protocol.version' to \
         3.7-IV2 or higher.",
    ),
})
.start_excuses(Excuse::Doubt)
.when(&CAN_MIGRATE);

pub(crate) const ONE_PROTOCOL: Check = check(Definition {
    id: "one-protocol-version",
    scope: ExpectedBrokers,
    span: Span::Only(Moment::Entry),
    assertion: HAS_HIGHEST_PROTOCOL.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have the same inter.broker.protocol.version",
    passed: "no broker has a higher inter.broker.protocol.version than {node}",
    failed: "{node} has a lower inter.broker.protocol.version than other brokers{examples}",
    unknown: "can't compare inter.broker.protocol.version of {node} with the other brokers",
    because: "The controllers only register brokers with one version, so the metadata migration would never start.",
    source: "ClusterControlManager.java; observed on 3.9.1",
    manual_steps: &[BROKER_CONFIGURATION],
    remedy: Remedy::new(
        "align-protocol",
        "Raise inter.broker.protocol.version of {nodes} to that of the other brokers, as in {config}, and {restart}.",
    )
    .config(raise_protocol)
    .stops(Pace::InTurn),
})
.start_excuses(Excuse::Doubt)
.when(&HIGHEST_IS_UNDERSTOOD);

fn raise_protocol(view: &ClusterView<'_>, _: Subject) -> ConfigChange {
    let version = highest_protocol(view).map(|(major, minor)| format!("{major}.{minor}"));
    ConfigChange {
        set: [(PROTOCOL_VERSION, version)].into_iter().collect(),
        ..ConfigChange::default()
    }
}

/// If a broker doesn't understand the highest version, `protocol-understood` fails instead, and the other brokers must
/// lower their version.
static HIGHEST_IS_UNDERSTOOD: Condition = applies(
    "to ZooKeeper brokers, if all brokers understand the highest version",
    |view, node| {
        measured(
            uses_zookeeper(view, node).is_proven() && highest_protocol(view).is_some(),
            None,
        )
    },
);

/// A release that can't migrate must be upgraded first, and that upgrade changes the other prerequisites.
static CAN_MIGRATE: Condition = Condition {
    // `release-can-migrate` reports why the condition is unknown.
    is_reported_elsewhere: true,
    ..applies("to releases that can migrate", |view, node| {
        RELEASE_CAN_MIGRATE.read(view, node)
    })
};
