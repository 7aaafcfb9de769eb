//! Every partition is online, in sync and at rest.

use crate::checks::catching_up::NO_THROTTLED_REPLICA;
use crate::checks::conditions::TOPICS_COMPARED;
use crate::checks::manual_steps::{
    CLUSTER_DEFAULTS, GAUGES, LOG_DIRS, REASSIGNMENTS_LISTED, REPLICATION, TOPICS, TOPICS_LISTED,
};
use crate::checks::question::Question;
use crate::checks::remedies::caution::Caution;
use crate::checks::remedies::rescue::{ELECT_ONLY_REPLICA, unelected};
use crate::checks::remedies::shared::{KEEP_MIN_ISR, WAIT_FOR_REASSIGNMENT};
use crate::checks::remedies::{Alternative, Remedy};
use crate::checks::scope::Scope::Cluster;
use crate::checks::shared::root_causes::BROKERS_NOT_COMMANDED;
use crate::checks::span::Span;
use crate::checks::stop::REPLACE_REMOVED_REPLICA;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::signals::configuration::MIN_ISR_OF_FILE_APPLIES;
use crate::signals::inter_broker_protocol::has_misunderstood_protocol;
use crate::signals::topics::{
    ALL_TOPICS_SHOWN, FAILED_LOG_DIRS, OFFLINE_PARTITIONS, REASSIGNMENTS, REPLICAS_ON_REMOVED_BROKERS, TOPICS_SHOWN,
    TOPICS_TO_DELETE, UNDER_MIN_ISR, UNDER_REPLICATED,
};

pub(crate) const WAIT_FOR_REPLICAS: Remedy = Remedy::new("wait-for-replicas", "Wait until all replicas are in sync.").cautions(|_, _| {
    let advice = "If the number of affected partitions doesn't fall, check for slow brokers, and whether the brokers reach each other.";
    vec![Caution::repair("check-connections", advice)]
});

/// Waiting doesn't help then.
const CORRECT_PROTOCOL: Remedy = Remedy::new(
    "correct-protocol",
    "Correct inter.broker.protocol.version, because some brokers don't understand the others, so that their replicas never \
     catch up. {question} shows the change.",
).refers_to(|_| Question::status());

const GRANT_DESCRIBE: &str = "Grant this user the permission Describe on all topics.";

pub(crate) const NO_REASSIGNMENT: Check = check(Definition {
    id: "no-reassignment",
    scope: Cluster,
    span: Span::Always,
    assertion: REASSIGNMENTS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no partition reassignment",
    passed: "no partition is being reassigned",
    failed: "partitions being reassigned[: {value}]{examples}",
    unknown: "can't tell whether a partition is being reassigned",
    because: "A reassignment during a step of the migration can leave stray replicas, and restarts delay it.",
    source: "KIP-455: ListPartitionReassignments; KAFKA-16120",
    manual_steps: &[REASSIGNMENTS_LISTED],
    remedy: WAIT_FOR_REASSIGNMENT,
})
.never("Don't restart a broker that takes part in a reassignment.");

pub(super) static PARTITIONS: &[Check] = &[
    USER_SEES_TOPICS,
    USER_SEES_ALL_TOPICS,
    NO_FAILED_DISK,
    MIN_ISR_OF_FILES,
    NO_OFFLINE_PARTITION,
    NO_REPLICA_ON_REMOVED_BROKER,
    NO_THROTTLED_REPLICA,
    NO_UNDER_REPLICATED,
    NO_UNDER_MIN_ISR,
    NO_TOPIC_DELETION,
];

const USER_SEES_TOPICS: Check = check(Definition {
    id: "topics-shown",
    scope: Cluster,
    span: Span::Always,
    assertion: TOPICS_SHOWN.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "shows topics to this user",
    passed: "this user sees the topics",
    failed: "this user doesn't see any topic",
    unknown: "can't check the topics",
    because: "Kafka silently leaves out topics that a user isn't allowed to describe, so problems stay hidden.",
    source: "KafkaApis.scala: handleTopicMetadataRequest filters by Describe",
    manual_steps: &[TOPICS_LISTED],
    remedy: Remedy::new("grant-describe", GRANT_DESCRIBE),
});

const USER_SEES_ALL_TOPICS: Check = check(Definition {
    id: "all-topics-shown",
    scope: Cluster,
    span: Span::Always,
    assertion: ALL_TOPICS_SHOWN.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "shows all topics to this user",
    passed: "this user sees all topics",
    failed: "this user doesn't see all topics",
    unknown: "can't check all topics",
    because: "Topics that this user isn't allowed to describe can have problems that stay hidden.",
    source: "KafkaApis.scala: handleTopicMetadataRequest; DescribeLogDirs lists every topic; \
        ControllerMetadataMetrics.java: GlobalTopicCount",
    manual_steps: &[TOPICS_LISTED, GAUGES],
    remedy: Remedy::new("grant-describe", GRANT_DESCRIBE),
})
.when(&TOPICS_COMPARED);

const NO_FAILED_DISK: Check = check(Definition {
    id: "no-failed-disk",
    scope: Cluster,
    span: Span::Always,
    assertion: FAILED_LOG_DIRS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "can use every log directory",
    passed: "the brokers can use their log directories",
    failed: "failed log directories[: {value}]{examples}",
    unknown: "can't tell whether a log directory has failed",
    because: "The broker keeps running without the replicas in this directory.",
    source: "DescribeLogDirs: KAFKA_STORAGE_ERROR",
    manual_steps: &[LOG_DIRS],
    remedy: Remedy::new(
        "replace-disk",
        "Check whether the disk is full or broken, and the owner of the directory. If the directory works again, \
         restart the broker. Replace the disk only while other brokers have in-sync replicas of all its partitions, \
         because they would delete their copies otherwise (kraft-check explain lost-disk).",
    ),
})
.optional();

const MIN_ISR_OF_FILES: Check = check(Definition {
    id: "min-isr-of-files",
    scope: Cluster,
    span: Span::Always,
    assertion: MIN_ISR_OF_FILE_APPLIES.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "applies min.insync.replicas of server.properties",
    passed: "min.insync.replicas isn't lower than in server.properties",
    failed: "min.insync.replicas is lower than in server.properties{examples}",
    unknown: "can't tell whether min.insync.replicas is that of server.properties",
    because: "Writes with acks=all succeed with fewer replicas than the files require, and can be lost.",
    source: "KIP-966; observed on 4.4.0 after the upgrade of metadata.version",
    manual_steps: &[CLUSTER_DEFAULTS],
    remedy: KEEP_MIN_ISR,
})
.optional();

pub(crate) const NO_OFFLINE_PARTITION: Check = check(Definition {
    id: "no-offline-partition",
    scope: Cluster,
    span: Span::Always,
    assertion: OFFLINE_PARTITIONS.at_most(0),
    failure: Failure::Symptom(Severity::Critical),
    predicate: "has a leader for every partition",
    passed: "every partition has a leader",
    failed: "partitions without a leader[: {value}]{examples}",
    unknown: "can't tell whether every partition has a leader",
    because: "Clients can't read or write a partition without a leader.",
    source: "Metadata: LeaderId",
    manual_steps: &[TOPICS],
    remedy: Remedy::new(
        "bring-replicas-back",
        "Start the brokers that have the last in-sync replicas of these partitions. If they are running, check \
         their logs and disks.",
    )
    .unless(&[Alternative { only_where: |view| unelected(view).next().is_some(), remedy: ELECT_ONLY_REPLICA }]),
})
.symptom_of(BROKERS_NOT_COMMANDED)
.never(
    "Don't start such a broker with an empty disk, because the other brokers would delete their copies \
     (kraft-check explain lost-disk). While its disk is intact, don't elect an unclean leader, because records \
     that only this broker has would be lost.",
);

const NO_REPLICA_ON_REMOVED_BROKER: Check = check(Definition {
    id: "no-replica-on-removed-broker",
    scope: Cluster,
    span: Span::Always,
    assertion: REPLICAS_ON_REMOVED_BROKERS.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has no replica on a removed broker",
    passed: "no replica is on a removed broker",
    failed: "topics with a replica on a broker that no longer exists[: {value}]{examples}",
    unknown: "can't tell whether a replica is on a removed broker",
    because: "A replica on an unregistered broker never returns, so waiting doesn't help.",
    source: "Metadata: ReplicaNodes; UnregisterBrokerRecord",
    manual_steps: &[TOPICS, REPLICATION],
    remedy: REPLACE_REMOVED_REPLICA,
})
.optional();

const NO_UNDER_REPLICATED: Check = check(Definition {
    id: "no-under-replicated",
    scope: Cluster,
    span: Span::Always,
    assertion: UNDER_REPLICATED.at_most(0),
    failure: Failure::Symptom(Severity::Error),
    predicate: "has all replicas in sync",
    passed: "all replicas are in sync",
    failed: "under-replicated partitions[: {value}]{examples}",
    unknown: "can't tell whether all replicas are in sync",
    because: "Every restart takes another replica offline, so these partitions can lose their last one.",
    source: "Metadata: ReplicaNodes, IsrNodes",
    manual_steps: &[TOPICS],
    remedy: WAIT_FOR_REPLICAS,
})
.symptom_of(BROKERS_NOT_COMMANDED)
.or_cheaper(|view| has_misunderstood_protocol(view).is_proven(), CORRECT_PROTOCOL)
.never("Don't restart another broker before all replicas are in sync.");

const NO_UNDER_MIN_ISR: Check = check(Definition {
    id: "no-under-min-isr",
    scope: Cluster,
    span: Span::Always,
    assertion: UNDER_MIN_ISR.at_most(0),
    failure: Failure::Symptom(Severity::Error),
    predicate: "has enough in-sync replicas of every partition",
    passed: "every partition has enough in-sync replicas",
    failed: "partitions below min.insync.replicas[: {value}]{examples}",
    unknown: "can't tell whether every partition has enough in-sync replicas",
    because: "Producers with acks=all can't write to a partition below min.insync.replicas.",
    source: "Partition.scala: isUnderMinIsr; DescribeConfigs: min.insync.replicas",
    manual_steps: &[TOPICS],
    remedy: WAIT_FOR_REPLICAS,
})
.symptom_of(BROKERS_NOT_COMMANDED)
.never("Don't lower min.insync.replicas to continue with the migration.");

const NO_TOPIC_DELETION: Check = check(Definition {
    id: "no-topic-deletion",
    scope: Cluster,
    span: Span::Always,
    assertion: TOPICS_TO_DELETE.at_most(0),
    failure: Failure::Symptom(Severity::Error),
    predicate: "has no topic that waits for deletion",
    passed: "no topic is waiting for deletion",
    failed: "topics waiting for deletion[: {value}]{examples}",
    unknown: "can't tell whether a topic is waiting for deletion",
    because: "Kafka doesn't migrate a topic whose deletion waits for a failed broker, and no longer lists it.",
    source: "KafkaController.scala: TopicsToDeleteCount of ZooKeeper's controller; KAFKA-15605",
    manual_steps: &[GAUGES],
    remedy: Remedy::new(
        "wait-for-deletion",
        "Start the brokers that have replicas of these topics, and wait until the deletion has finished.",
    ),
})
.optional();
