//! The brokers and the controllers have the same metadata.

use crate::checks::conditions::{BROKER_ANSWERS, CONTROLLERS_EXPECTED, USES_QUORUM};
use crate::checks::dynamic_settings::DYNAMIC_SETTINGS_APPLIED;
use crate::checks::lasting::protocols::PROTOCOL_ACCEPTED;
use crate::checks::manual_steps::{BROKERS, GAUGES, REPLICATION, STATUS, TOPICS_LISTED};
use crate::checks::registration::BROKER_REGISTERED;
use crate::checks::remedies::Remedy;
use crate::checks::remedies::caution::{Caution, When};
use crate::checks::remedies::shared::{CHECK_BROKER, RESTORE_METADATA, finish_removal};
use crate::checks::scope::Scope::{Cluster, ExpectedBrokers, Quorum};
use crate::checks::shared::root_causes::{BROKER_LISTS_TOPICS, CONTROLLER_HAS_MECHANISM};
use crate::checks::span::Span;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::signals::deltas::{APPLIED_LATE_MAX, LOST_RECORDS, METADATA_EXISTS, METADATA_LAG};
use crate::signals::topics::{FENCED_BROKERS, TOPICS_ONLY_ON_BROKERS};

pub(super) static METADATA: &[Check] = &[
    BROKER_REGISTERED,
    CONTROLLER_HAS_MECHANISM,
    BROKER_LISTS_TOPICS,
    NO_FENCED_BROKER,
    BROKER_APPLIES_METADATA,
    CONTROLLERS_HAVE_METADATA,
    NO_LOST_TOPICS,
    NO_LOST_METADATA,
    DYNAMIC_SETTINGS_APPLIED,
];

const NO_FENCED_BROKER: Check = check(Definition {
    id: "no-fenced-broker",
    scope: Cluster,
    span: Span::Always,
    assertion: FENCED_BROKERS.at_most(0),
    failure: Failure::Symptom(Severity::Error),
    predicate: "has no fenced broker",
    passed: "no broker is fenced",
    failed: "fenced brokers[: {value}]{examples}",
    unknown: "can't tell whether a broker is fenced",
    because: "A fenced broker can't lead partitions. It is down, or can't reach the controllers.",
    source: "BrokerRegistrationChangeRecord of the metadata log; ControllerMetadataMetrics.java: \
        FencedBrokerCount, Kafka 3.3 and newer",
    manual_steps: &[GAUGES, BROKERS],
    remedy: Remedy::new(
        "find-fenced-broker",
        "Start fenced brokers that are down, and restore the connection of the others to the controllers.",
    )
    .cautions(|_, _| vec![finish_removal("If you have removed a broker, follow {question}.")]),
})
.optional()
.when(&CONTROLLERS_EXPECTED)
.symptom_of(&[PROTOCOL_ACCEPTED]);

const BROKER_APPLIES_METADATA: Check = check(Definition {
    id: "broker-applies-metadata",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: METADATA_LAG.at_most(APPLIED_LATE_MAX),
    failure: Failure::Problem(Severity::Error),
    predicate: "have up-to-date metadata",
    passed: "{node} has up-to-date metadata",
    failed: "{node} is {value} metadata records behind the controllers",
    unknown: "can't tell whether {node} has up-to-date metadata",
    because: "A broker that no longer applies the metadata log sends clients to the wrong partition leaders.",
    source: "ApiVersions: FinalizedFeaturesEpoch of a KRaft broker is what it serves from, \
        KRaftMetadataCache.scala; DescribeQuorum: HighWatermark",
    manual_steps: &[REPLICATION],
    remedy: CHECK_BROKER,
})
.optional()
.when(&BROKER_ANSWERS)
.never("Don't restart another broker before this one has up-to-date metadata.");

const CONTROLLERS_HAVE_METADATA: Check = check(Definition {
    id: "controllers-have-metadata",
    scope: Quorum,
    span: Span::Always,
    assertion: METADATA_EXISTS.is(true),
    failure: Failure::Problem(Severity::Critical),
    predicate: "has the metadata of the brokers",
    passed: "the controllers have the metadata of the brokers",
    failed: "the controllers have no metadata, because no broker has ever registered",
    unknown: "can't tell whether the controllers have metadata",
    because: "With formatted controllers, no topic exists any more. Brokers up to Kafka 3.6 delete all their \
        replicas, and later ones rename them to *-stray.",
    source: "KAFKA-14205; KAFKA-14616; observed on 3.9.1: all partitions end in -stray",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new(
        "restore-or-begin",
        "If this cluster has data, don't start any broker. Restore the disk of a controller first (kraft-check \
         explain controllers).",
    )
    .when(When::ClusterHasData)
    .cautions(|_, _| {
        vec![Caution::repair("start-brokers", "If the cluster is new, start the brokers.").when(When::Otherwise)]
    }),
})
.optional()
.never("Don't start a broker with data before the controllers have their metadata again.");

const NO_LOST_TOPICS: Check = check(Definition {
    id: "no-lost-topics",
    scope: Quorum,
    span: Span::Always,
    assertion: TOPICS_ONLY_ON_BROKERS.at_most(0),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "has the topics of the brokers",
    passed: "the controllers have the topics of the brokers",
    failed: "the controllers have lost all metadata[. Topics that only the running brokers still know: {value}]",
    unknown: "can't tell whether the controllers have the topics of the brokers",
    because: "The controllers have started with empty disks. A broker that restarts deletes all its replicas, \
        or renames them to *-stray from Kafka 3.7 on.",
    source: "KAFKA-14205; observed on 3.9.2: no broker is registered, but the brokers list topics",
    manual_steps: &[REPLICATION, TOPICS_LISTED],
    remedy: RESTORE_METADATA,
})
.optional()
.never("Don't create topics, and don't delete any data.");

const NO_LOST_METADATA: Check = check(Definition {
    id: "no-lost-metadata",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: LOST_RECORDS.at_most(0),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "have no metadata that the controllers have lost",
    passed: "the controllers have all metadata of {node}",
    failed: "the controllers have lost {value} metadata records that {node} has applied",
    unknown: "can't tell whether the controllers have all metadata of {node}",
    because: "A majority of the controllers started with empty or old data, and elected a leader. Topics and \
        configurations can be missing.",
    source: "observed on 3.9.1: brokers stop with The leader requested truncation below the current high \
        watermark",
    manual_steps: &[REPLICATION, STATUS],
    remedy: RESTORE_METADATA,
})
.optional()
.when(&USES_QUORUM)
.never("Don't format another controller, and don't delete any data.");
