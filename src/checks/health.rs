//! Health checks, which must pass before every step of the migration.
//!
//! They need a probe at health depth, and a second probe to detect changes.

use crate::checks::conditions::{
    BROKER_ANSWERS, CONFIGURATION_REPORTED, CONTROLLERS_DECLARED_IF_ANY, CONTROLLERS_EXPECTED, TOPICS_COMPARED,
    USES_QUORUM,
};
use crate::checks::manual_steps::{
    BROKERS, CLUSTER_DEFAULTS, CONTROLLER_CONFIGURATION, GAUGES, LOG_DIRS, REASSIGNMENTS_LISTED, REPLICATION, STATUS,
    TOPICS, TOPICS_LISTED,
};
use crate::checks::remedy::Remedy;
use crate::checks::scope::Scope::{Cluster, Controllers, ExpectedBrokers, Quorum, Voters};
use crate::checks::shared::remedies::{
    CHECK_BROKER, CHECK_VOTER, KEEP_MIN_ISR, RESTORE_METADATA, START_NODE, WAIT_FOR_REASSIGNMENT,
};
use crate::checks::shared::{
    BROKER_IN_EXPECTED_CLUSTER, BROKER_LISTS_OTHERS, BROKERS_KNOWN, CONTROLLER_ANSWERS, CONTROLLER_VOTES,
    CONTROLLERS_KNOWN, DUAL_WRITE_WORKS, NO_UNEXPECTED_BROKER, NO_UNEXPECTED_VOTER, ONE_VOTER_AT_A_TIME,
    QUORUM_HAS_LEADER, SAME_CLUSTER, VOTER_CAUGHT_UP, VOTER_HAS_DISK, ZOOKEEPER_RUNS,
};
use crate::checks::step::Stage;
use crate::checks::stop::REPLACE_REMOVED_REPLICA;
use crate::checks::zookeeper::ZOOKEEPER_NOT_REACHED;
use crate::checks::{Definition, Failure, Severity, check};
use crate::questions::health::quorum::{EVEN_VOTERS, QUORUM_STILL_STATIC, STATIC_LIST_LEFT};
use crate::questions::health::releases::{MIXED_VERSIONS, RELEASE_WITH_DEFECTS, UPGRADE_UNFINISHED, UPGRADES_LIMITED};
use crate::questions::health::settings::{MIN_ISR_DIFFERS, SETTINGS_DIFFER, TOPICS_WITH_ONE_REPLICA};
use crate::signals::brokers::{ANSWERS_AS_BROKER, LISTED_BY_ALL_BROKERS};
use crate::signals::configuration::{KNOWS_VOTERS, MIN_ISR_OF_FILE_APPLIES};
use crate::signals::deltas::{
    APPLIED_LATE_MAX, LEADER_UNCHANGED, LOST_RECORDS, METADATA_EXISTS, METADATA_LAG, VOTER_FETCHES,
    ZK_WRITE_BEHIND_GROWS,
};
use crate::signals::inter_broker_protocol::has_misunderstood_protocol;
use crate::signals::topics::{
    ALL_TOPICS_SHOWN, FAILED_LOG_DIRS, FENCED_BROKERS, METADATA_ERRORS, OFFLINE_PARTITIONS, REASSIGNMENTS,
    REPLICAS_ON_REMOVED_BROKERS, TOPICS_ONLY_ON_BROKERS, TOPICS_SHOWN, TOPICS_TO_DELETE, UNDER_MIN_ISR,
    UNDER_REPLICATED, ZK_WRITE_BEHIND,
};

/// In records. On an idle cluster, the dual write to ZooKeeper lags by fewer than ten records.
/// Without ZooKeeper, the lag grows by two records per second.
const WRITE_BEHIND_MAX: u64 = 50;

const WAIT_FOR_REPLICAS: &str = "Wait until all replicas are in sync. If the number of affected partitions doesn't \
    fall, check for slow or failed brokers.";
/// Waiting doesn't help then.
const CORRECT_PROTOCOL: Remedy = Remedy::new(
    "correct-protocol",
    "Correct inter.broker.protocol.version, because some brokers don't understand the others, so that their replicas never \
     catch up. kraft-check status shows the change.",
);
const GRANT_DESCRIBE: &str = "Grant this user the permission Describe on all topics.";
const CHECK_ZOOKEEPER: &str = "Make sure that ZooKeeper is running, and that the leading controller can reach it.";
const ZOOKEEPER_IS_BEHIND: &str = "Changes that are missing in ZooKeeper are lost if you go back to ZooKeeper. Brokers \
    that still use ZooKeeper don't get them either.";
const KEEP_KRAFT: &str = "Don't go back to ZooKeeper before ZkWriteBehindLag is 0.";

pub static HEALTH: Stage = Stage {
    id: "health",
    title: "Cluster healthy",
    complete_when: "all expected nodes respond, all replicas are in sync, nothing is being reassigned or deleted, and \
        the quorum is stable",
    notices: &[
        SETTINGS_DIFFER,
        MIN_ISR_DIFFERS,
        TOPICS_WITH_ONE_REPLICA,
        MIXED_VERSIONS,
        RELEASE_WITH_DEFECTS,
        UPGRADES_LIMITED,
        UPGRADE_UNFINISHED,
        STATIC_LIST_LEFT,
        EVEN_VOTERS,
        QUORUM_STILL_STATIC,
        ZOOKEEPER_NOT_REACHED,
    ],
    step: None,
    checks: &[
        check(Definition {
            id: "broker-answers",
            scope: ExpectedBrokers,
            assertion: ANSWERS_AS_BROKER.is(true),
            failure: Failure::Problem(Severity::Error),
            predicate: "respond",
            passed: "{node} responds",
            failed: "{node} is down",
            unknown: "can't connect to {node}",
            because: "A step of the migration that starts while a broker is down can be impossible to undo.",
            source: "ApiVersions",
            manual_steps: &[BROKERS],
            remedy: START_NODE,
        }),
        check(Definition {
            id: "broker-listed",
            scope: ExpectedBrokers,
            assertion: LISTED_BY_ALL_BROKERS.is(true),
            failure: Failure::Symptom(Severity::Error),
            predicate: "are listed by every broker",
            passed: "every broker lists {node}",
            failed: "{node} is running, but not every broker lists it",
            unknown: "can't tell whether every broker lists {node}",
            because: "A broker that is missing in a list is fenced or not registered, or the network is split.",
            source: "Metadata: Brokers; KRaftMetadataCache.scala lists brokers that are not fenced",
            manual_steps: &[BROKERS],
            remedy: CHECK_BROKER,
        }),
        NO_UNEXPECTED_BROKER,
        BROKER_LISTS_OTHERS,
        BROKERS_KNOWN,
        BROKER_IN_EXPECTED_CLUSTER,
        check(Definition {
            id: "no-reassignment",
            scope: Cluster,
            assertion: REASSIGNMENTS.at_most(0),
            failure: Failure::Problem(Severity::Error),
            predicate: "has no partition reassignment",
            passed: "no partition is being reassigned",
            failed: "partitions being reassigned: {value}{examples}",
            unknown: "can't tell whether a partition is being reassigned",
            because: "A reassignment during a step of the migration can leave stray replicas, and restarts delay it.",
            source: "KIP-455: ListPartitionReassignments; KAFKA-16120",
            manual_steps: &[REASSIGNMENTS_LISTED],
            remedy: WAIT_FOR_REASSIGNMENT,
        })
        .never("Don't restart a broker that takes part in a reassignment."),
        check(Definition {
            id: "topics-shown",
            scope: Cluster,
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
        }),
        check(Definition {
            id: "all-topics-shown",
            scope: Cluster,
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
        .when(&TOPICS_COMPARED),
        check(Definition {
            id: "no-failed-disk",
            scope: Cluster,
            assertion: FAILED_LOG_DIRS.at_most(0),
            failure: Failure::Problem(Severity::Error),
            predicate: "can use every log directory",
            passed: "the brokers can use their log directories",
            failed: "failed log directories: {value}{examples}",
            unknown: "can't tell whether a log directory has failed",
            because: "The broker keeps running without the replicas in this directory.",
            source: "DescribeLogDirs: KAFKA_STORAGE_ERROR",
            manual_steps: &[LOG_DIRS],
            remedy: Remedy::new(
                "replace-disk",
                "Check the disk and the owner of the directory. If the directory works again, restart the broker. \
                 Replace the disk only while other brokers have in-sync replicas of all its partitions, because they \
                 would delete their copies otherwise (kraft-check explain lost-disk).",
            ),
        })
        .optional(),
        check(Definition {
            id: "min-isr-of-files",
            scope: Cluster,
            assertion: MIN_ISR_OF_FILE_APPLIES.is(true),
            failure: Failure::Problem(Severity::Error),
            predicate: "applies min.insync.replicas of the brokers' files",
            passed: "min.insync.replicas isn't lower than in the files of the brokers",
            failed: "min.insync.replicas is lower than in the files of the brokers{examples}",
            unknown: "can't tell whether min.insync.replicas is that of the brokers' files",
            because: "Writes with acks=all succeed with fewer replicas than the files require, and can be lost.",
            source: "KIP-966; observed on 4.4.0 after the upgrade of metadata.version",
            manual_steps: &[CLUSTER_DEFAULTS],
            remedy: KEEP_MIN_ISR,
        })
        .optional(),
        check(Definition {
            id: "no-offline-partition",
            scope: Cluster,
            assertion: OFFLINE_PARTITIONS.at_most(0),
            failure: Failure::Symptom(Severity::Critical),
            predicate: "has a leader for every partition",
            passed: "every partition has a leader",
            failed: "partitions without a leader: {value}{examples}",
            unknown: "can't tell whether every partition has a leader",
            because: "Clients can't read or write a partition without a leader.",
            source: "Metadata: LeaderId",
            manual_steps: &[TOPICS],
            remedy: Remedy::new(
                "bring-replicas-back",
                "Start the brokers that have the last in-sync replicas of these partitions. If they are running, check \
                 their logs and disks.",
            ),
        })
        .never(
            "Don't start such a broker with an empty disk, because the other brokers would delete their copies \
             (kraft-check explain lost-disk). While its disk is intact, don't elect an unclean leader, because records \
             that only this broker has would be lost.",
        ),
        check(Definition {
            id: "no-replica-on-removed-broker",
            scope: Cluster,
            assertion: REPLICAS_ON_REMOVED_BROKERS.at_most(0),
            failure: Failure::Blocker(Severity::Error),
            predicate: "has no replica on a removed broker",
            passed: "no replica is on a removed broker",
            failed: "topics with a replica on a broker that no longer exists: {value}{examples}",
            unknown: "can't tell whether a replica is on a removed broker",
            because: "A replica on an unregistered broker never returns, so waiting doesn't help.",
            source: "Metadata: ReplicaNodes; UnregisterBrokerRecord",
            manual_steps: &[TOPICS, REPLICATION],
            remedy: REPLACE_REMOVED_REPLICA,
        })
        .optional(),
        check(Definition {
            id: "no-under-replicated",
            scope: Cluster,
            assertion: UNDER_REPLICATED.at_most(0),
            failure: Failure::Symptom(Severity::Error),
            predicate: "has all replicas in sync",
            passed: "all replicas are in sync",
            failed: "under-replicated partitions: {value}{examples}",
            unknown: "can't tell whether all replicas are in sync",
            because: "Every restart takes another replica offline, so these partitions can lose their last one.",
            source: "Metadata: ReplicaNodes, IsrNodes",
            manual_steps: &[TOPICS],
            remedy: Remedy::new("wait-for-replicas", WAIT_FOR_REPLICAS),
        })
        .or_cheaper(has_misunderstood_protocol, CORRECT_PROTOCOL)
        .never("Don't restart another broker before all replicas are in sync."),
        check(Definition {
            id: "no-under-min-isr",
            scope: Cluster,
            assertion: UNDER_MIN_ISR.at_most(0),
            failure: Failure::Symptom(Severity::Error),
            predicate: "has enough in-sync replicas of every partition",
            passed: "every partition has enough in-sync replicas",
            failed: "partitions below min.insync.replicas: {value}{examples}",
            unknown: "can't tell whether every partition has enough in-sync replicas",
            because: "Producers with acks=all can't write to a partition below min.insync.replicas.",
            source: "Partition.scala: isUnderMinIsr; DescribeConfigs: min.insync.replicas",
            manual_steps: &[TOPICS],
            remedy: Remedy::new("wait-for-replicas", WAIT_FOR_REPLICAS),
        })
        .never("Don't lower min.insync.replicas to continue with the migration."),
        check(Definition {
            id: "no-topic-deletion",
            scope: Cluster,
            assertion: TOPICS_TO_DELETE.at_most(0),
            failure: Failure::Symptom(Severity::Error),
            predicate: "has no topic that waits for deletion",
            passed: "no topic is waiting for deletion",
            failed: "topics waiting for deletion: {value}{examples}",
            unknown: "can't tell whether a topic is waiting for deletion",
            because: "Kafka doesn't migrate a topic whose deletion waits for a failed broker, and no longer lists it.",
            source: "KafkaController.scala: TopicsToDeleteCount of ZooKeeper's controller; KAFKA-15605",
            manual_steps: &[GAUGES],
            remedy: Remedy::new(
                "wait-for-deletion",
                "Start the brokers that have replicas of these topics, and wait until the deletion has finished.",
            ),
        })
        .optional(),
        check(Definition {
            id: "no-fenced-broker",
            scope: Cluster,
            assertion: FENCED_BROKERS.at_most(0),
            failure: Failure::Symptom(Severity::Error),
            predicate: "has no fenced broker",
            passed: "no broker is fenced",
            failed: "fenced brokers: {value}{examples}",
            unknown: "can't tell whether a broker is fenced",
            because: "A fenced broker can't lead partitions. It is down, or can't reach the controllers.",
            source: "BrokerRegistrationChangeRecord of the metadata log; ControllerMetadataMetrics.java: \
                FencedBrokerCount, Kafka 3.3 and newer",
            manual_steps: &[GAUGES, BROKERS],
            remedy: Remedy::new(
                "find-fenced-broker",
                "Start fenced brokers that are down, and restore the connection of the others to the controllers. If \
                 you have removed a broker, move its replicas, and run kafka-cluster.sh unregister --bootstrap-server \
                 HOST:PORT --id ID.",
            ),
        })
        .optional()
        .when(&CONTROLLERS_EXPECTED),
        check(Definition {
            id: "broker-applies-metadata",
            scope: ExpectedBrokers,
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
        .never("Don't restart another broker before this one has up-to-date metadata."),
        check(Definition {
            id: "controllers-have-metadata",
            scope: Quorum,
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
                 explain controllers). If the cluster is new, start the brokers.",
            ),
        })
        .optional()
        .never("Don't start a broker with data before the controllers have their metadata again."),
        check(Definition {
            id: "no-lost-topics",
            scope: Quorum,
            assertion: TOPICS_ONLY_ON_BROKERS.at_most(0),
            failure: Failure::Blocker(Severity::Critical),
            predicate: "has the topics of the brokers",
            passed: "the controllers have the topics of the brokers",
            failed: "the controllers have lost all metadata. Topics that only the running brokers still know: {value}",
            unknown: "can't tell whether the controllers have the topics of the brokers",
            because: "The controllers have started with empty disks. A broker that restarts deletes all its replicas, \
                or renames them to *-stray from Kafka 3.7 on.",
            source: "KAFKA-14205; observed on 3.9.2: no broker is registered, but the brokers list topics",
            manual_steps: &[REPLICATION, TOPICS_LISTED],
            remedy: RESTORE_METADATA,
        })
        .optional()
        .never("Don't create topics, and don't delete any data."),
        check(Definition {
            id: "no-lost-metadata",
            scope: ExpectedBrokers,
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
        .never("Don't format another controller, and don't delete any data."),
        CONTROLLER_ANSWERS.when(&CONTROLLERS_EXPECTED),
        QUORUM_HAS_LEADER.when(&CONTROLLERS_EXPECTED),
        CONTROLLER_VOTES.when(&CONTROLLERS_EXPECTED),
        VOTER_CAUGHT_UP.when(&CONTROLLERS_EXPECTED),
        VOTER_HAS_DISK.when(&CONTROLLERS_EXPECTED),
        CONTROLLERS_KNOWN,
        NO_UNEXPECTED_VOTER.when(&CONTROLLERS_DECLARED_IF_ANY),
        SAME_CLUSTER,
        check(Definition {
            id: "leader-unchanged",
            scope: Quorum,
            assertion: LEADER_UNCHANGED.is(true),
            failure: Failure::Symptom(Severity::Error),
            predicate: "has a stable leader",
            passed: "the controller quorum has a stable leader",
            failed: "the leader of the controller quorum has changed{examples}",
            unknown: "can't tell whether the leader of the controller quorum is stable",
            because: "An unexpected election means that a controller is failing or that the network is unstable.",
            source: "KIP-595: DescribeQuorum LeaderEpoch, twice, at least a second apart",
            manual_steps: &[STATUS],
            remedy: Remedy::new(
                "stabilize-quorum",
                "Wait half a minute. If the leader changes again, check the logs of the controllers, and the network \
                 between them.",
            ),
        })
        .when(&CONTROLLERS_EXPECTED),
        check(Definition {
            id: "voter-fetches",
            scope: Voters,
            assertion: VOTER_FETCHES.is(true),
            failure: Failure::Symptom(Severity::Error),
            predicate: "fetch from the leader",
            passed: "{node} fetches from the leader",
            failed: "{node} no longer fetches from the leader",
            unknown: "can't tell whether {node} fetches from the leader",
            because: "This check finds a failed voter ten seconds earlier than voter-caught-up.",
            source: "KIP-836: LastFetchTimestamp, twice; RaftConfig.java: a fetch waits for half a second at most",
            manual_steps: &[REPLICATION],
            remedy: CHECK_VOTER,
        })
        .when(&CONTROLLERS_EXPECTED)
        .never(ONE_VOTER_AT_A_TIME),
        check(Definition {
            id: "controller-knows-voters",
            scope: Controllers,
            assertion: KNOWS_VOTERS.is(true),
            failure: Failure::Problem(Severity::Error),
            predicate: "have controller.quorum.voters if the quorum is static",
            passed: "{node} knows the voters of the quorum",
            failed: "{node} has no controller.quorum.voters, but the quorum is static",
            unknown: "can't read controller.quorum.voters of {node}",
            because: "Such a controller can't take part in an election, so the quorum can stop at the next failure. \
                Until then, everything looks healthy.",
            source: "KIP-853; observed on 3.9.1 and 4.1.2 with controller.quorum.bootstrap.servers before \
                kraft.version 1",
            manual_steps: &[CONTROLLER_CONFIGURATION],
            remedy: Remedy::new(
                "restore-voters",
                "Set controller.quorum.voters on {nodes} as on the other controllers. Restart one controller at a \
                 time, the leader last.",
            )
            .one_at_a_time(),
        })
        .when(&CONFIGURATION_REPORTED)
        .never("Don't restart the other controllers before that."),
        check(Definition {
            id: "no-metadata-error",
            scope: Quorum,
            assertion: METADATA_ERRORS.at_most(0),
            failure: Failure::Problem(Severity::Error),
            predicate: "has no metadata errors",
            passed: "the leading controller has no metadata errors",
            failed: "metadata errors on the leading controller: {value}",
            unknown: "can't tell whether the leading controller has metadata errors",
            because: "The leading controller could not apply a metadata record, so its metadata can be wrong.",
            source: "ControllerMetadataMetrics.java: MetadataErrorCount, Kafka 3.3 and newer",
            manual_steps: &[GAUGES],
            remedy: Remedy::new(
                "check-leader",
                "Find the error in the log of the leading controller before you change anything in the cluster.",
            ),
        })
        .optional(),
        DUAL_WRITE_WORKS,
        ZOOKEEPER_RUNS,
        check(Definition {
            id: "zookeeper-keeps-up",
            scope: Quorum,
            assertion: ZK_WRITE_BEHIND.at_most(WRITE_BEHIND_MAX),
            failure: Failure::Problem(Severity::Error),
            predicate: "keeps ZooKeeper up to date",
            passed: "ZooKeeper is up to date",
            failed: "ZooKeeper is {value} metadata records behind the controllers",
            unknown: "can't tell whether ZooKeeper is up to date",
            because: ZOOKEEPER_IS_BEHIND,
            source: "QuorumControllerMetrics.java: ZkWriteBehindLag, Kafka 3.6 to 3.9, of a leader with the flag",
            manual_steps: &[GAUGES],
            remedy: Remedy::new("check-zookeeper", CHECK_ZOOKEEPER),
        })
        .optional()
        .never(KEEP_KRAFT),
        check(Definition {
            id: "zookeeper-lag-steady",
            scope: Quorum,
            assertion: ZK_WRITE_BEHIND_GROWS.is(false),
            failure: Failure::Problem(Severity::Error),
            predicate: "isn't falling behind with writes to ZooKeeper",
            passed: "ZooKeeper isn't falling behind the controllers",
            failed: "ZooKeeper is falling further behind the controllers{examples}",
            unknown: "can't tell whether ZooKeeper is falling behind the controllers",
            because: ZOOKEEPER_IS_BEHIND,
            source: "QuorumControllerMetrics.java: ZkWriteBehindLag, Kafka 3.6 to 3.9, of a leader with the flag",
            manual_steps: &[GAUGES],
            remedy: Remedy::new("check-zookeeper", CHECK_ZOOKEEPER),
        })
        .optional()
        .never(KEEP_KRAFT),
    ],
};
