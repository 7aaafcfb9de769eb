//! What must be right before the first node gets Kafka 4, and before `metadata.version` is raised.

use crate::facts::releases::{NEWEST_LEVEL_FINALIZED, SUPPORTS_NEWEST_LEVEL, target};
use crate::questions::health::releases::UPGRADES_LIMITED;
use crate::questions::membership::dynamic_quorum::{ADDRESS_ADVERTISED, NAME_KNOWN};
use crate::questions::upgrade::changes::{
    accept_future_timestamps, correct_settings, enlarge_segments, raise_features, runs_kafka_3, unregister_controllers,
};
use crate::questions::upgrade::notices::{METRICS_LOST, PLUGINS};
use crate::questions::upgrade::signals::{
    CAN_REPORT_SETTINGS, FUTURE_TOPICS, HAS_JAVA_17, IGNORED_SETTINGS, LEFT_ZOOKEEPER, LEVEL_ALLOWS_UPGRADE,
    LIMITING_CONTROLLERS, MIN_ISR_KEPT, REFUSED_SETTINGS, RUNS_TARGET, SMALL_SEGMENTS, TARGET_IS_SOUND,
    TURN_TO_UPGRADE, UNCONFIRMED_SETTINGS, can_unregister_controllers, queue_to_upgrade, runs_only_kafka_4,
    runs_release_before_3_6,
};
use crate::questions::upgrade::topic_settings::TOPIC_SETTINGS_KNOWN;
use crate::rules::brokers::members::NO_BROKER_FORGOTTEN;
use crate::rules::brokers::retired::NO_RETIRED_BROKER;
use crate::rules::manual_steps::{
    CLUSTER_DEFAULTS, FEATURES, JAVA_VERSION, KAFKA_VERSION, NODE_SETTINGS, STATE, TIMESTAMPS, TOPIC_SETTINGS,
};
use crate::rules::prelude::*;
use crate::rules::restarts::majority::MAJORITY_REMAINS;
use crate::rules::restarts::permission::{MAY_RESTART, REPLICAS_CAN_RETURN};
use crate::rules::restarts::stop_checks::{CLUSTER_COPES, NODE_CAN_RESTART};
use crate::rules::restarts::turn::turn_check;
use crate::rules::settings::dynamic::{DYNAMIC_SETTINGS_KEPT, DYNAMIC_SETTINGS_UNCONFIRMED};
use crate::rules::topics::min_isr::KEEP_MIN_ISR;

const CURE_FIRST: &str =
    "Don't start a node with the new release before that, because its repair can need the old one.";

/// Until then, the end of the migration comes first.
static MIGRATION_IS_OVER: Condition = applies("after the migration", |view, _| {
    measured(LEFT_ZOOKEEPER.truth(view, Subject::Quorum).is_proven(), None)
});

pub static UPGRADE_TO_4: Step = Step {
    done: &[NODE_UPGRADED, NO_BROKER_FORGOTTEN],
    checks: &[
        check(Definition {
            id: "migration-over",
            scope: Quorum,
            span: Span::Only(Moment::Upgrade),
            assertion: LEFT_ZOOKEEPER.is(true),
            failure: Failure::Blocker(Severity::Critical),
            predicate: "has left ZooKeeper",
            passed: "the cluster doesn't use ZooKeeper",
            failed: "the cluster needs ZooKeeper, which Kafka 4 doesn't have",
            unknown: "can't tell whether the migration from ZooKeeper is finished",
            because: "Kafka 4 can't use ZooKeeper.",
            source: "KIP-833",
            manual_steps: &[STATE],
            // The other repairs are for KRaft nodes, and can stop a ZooKeeper broker.
            remedy: Remedy::new(
                "finish-migration",
                "Finish the migration first. {question} shows the next step.",
            )
            .kind(RemedyKind::Exclusive)
            .refers_to(|_| Question::status()),
        }),
        check(Definition {
            id: "controller-reports-settings",
            scope: Controllers,
            span: Span::Only(Moment::Upgrade),
            assertion: CAN_REPORT_SETTINGS.is(true),
            failure: Failure::Blocker(Severity::Error),
            predicate: "aren't too old to report their settings",
            passed: "{node} isn't too old to report its settings",
            failed: "{node} runs a release before 3.7, which can't report its settings",
            unknown: "can't tell whether {node} can report its settings",
            because: "Without the settings of a controller, nothing shows whether it starts with Kafka 4.",
            source: "KIP-919; observed on 3.6.2",
            manual_steps: &[KAFKA_VERSION],
            remedy: Remedy::new(
                "upgrade-to-3-9-first",
                "Upgrade to Kafka 3.9 first. {question} shows how.",
            )
            .refers_to(|_| Question::upgrade_to("3.9"))
            .kind(RemedyKind::Exclusive),
        })
        .start_excuses(Excuse::Doubt)
        .when(&MIGRATION_IS_OVER),
        check(Definition {
            id: "metadata-version-supported",
            scope: Quorum,
            span: Span::Only(Moment::Upgrade),
            assertion: LEVEL_ALLOWS_UPGRADE.is(true),
            failure: Failure::Blocker(Severity::Critical),
            predicate: "has a metadata.version that Kafka 4 supports",
            passed: "Kafka 4 supports the metadata.version",
            failed: "Kafka 4 doesn't support the metadata.version{examples}",
            unknown: "can't tell whether Kafka 4 supports the metadata.version",
            because: "A node with Kafka 4 doesn't start if metadata.version is below 3.3.",
            source: "MetadataVersion.java: MINIMUM_VERSION",
            manual_steps: &[FEATURES],
            remedy: RAISE_METADATA_VERSION,
        }),
        check(Definition {
            id: "segments-large-enough",
            scope: Cluster,
            span: Span::Only(Moment::Upgrade),
            assertion: SMALL_SEGMENTS.at_most(0),
            failure: Failure::Blocker(Severity::Critical),
            predicate: "has no topic that prevents the start of brokers",
            passed: "no topic prevents the start of brokers",
            failed: "no broker could start with the new release, because segment.bytes is below 1048576{examples}",
            unknown: "can't read segment.bytes of the topics",
            because: "From Kafka 4.1 on, one topic with segment.bytes below 1048576 prevents the \
                start of every broker.",
            source: "KIP-1030; observed on 4.1.2 and 4.4.0: Error starting LogManager",
            manual_steps: &[TOPIC_SETTINGS],
            remedy: Remedy::new(
                "enlarge-segments",
                "Raise segment.bytes of these topics with {commands}.",
            )
            .commands(enlarge_segments),
        })
        .start_excuses(Excuse::Doubt)
        .never(CURE_FIRST),
        TOPIC_SETTINGS_KNOWN,
        DYNAMIC_SETTINGS_KEPT,
        min_isr_check(),
        check(Definition {
            id: "timestamps-accepted",
            scope: Cluster,
            span: Span::Only(Moment::Upgrade),
            assertion: FUTURE_TOPICS.at_most(0),
            failure: Failure::Blocker(Severity::Error),
            predicate: "has no records from the future",
            passed: "no topic has records from the future",
            failed: "topics with records that are more than an hour in the future[: {value}]{examples}",
            unknown: "can't read the timestamps of all topics",
            because: "From Kafka 4.0 on, brokers refuse records that are more than an hour in the \
                future, unless message.timestamp.after.max.ms allows them.",
            source: "KIP-1030; observed on 4.0.2: InvalidTimestampException",
            manual_steps: &[TIMESTAMPS],
            remedy: Remedy::new(
                "allow-timestamps",
                "Correct the clock or the program that writes these records. If they are intended, \
                 or until they expire, allow them with {commands}.",
            )
            .commands(accept_future_timestamps)
            .when(When::Intended),
        })
        .start_excuses(Excuse::Doubt)
        .unless(runs_release_before_3_6, UPGRADE_FOR_TIMESTAMPS),
        check(Definition {
            id: "settings-accepted",
            scope: Nodes,
            span: Span::Only(Moment::Upgrade),
            assertion: REFUSED_SETTINGS.at_most(0),
            failure: Failure::Blocker(Severity::Critical),
            predicate: "have no setting that the new release refuses",
            passed: "the new release accepts all settings of {node}",
            failed: "{node} can't start with the new release{examples}",
            unknown: "can't read the settings of {node}",
            because: "A node doesn't start if a setting has a value that its release refuses.",
            source: "KIP-1030; observed on 4.0.2, 4.1.2 and 4.4.0",
            manual_steps: &[NODE_SETTINGS],
            remedy: Remedy::new("correct-settings", CORRECT_SETTINGS)
                .config(correct_settings)
                .stops(Pace::InTurn),
        })
        .start_excuses(Excuse::Doubt),
        check(Definition {
            id: "settings-effective",
            scope: Nodes,
            span: Span::Only(Moment::Upgrade),
            assertion: IGNORED_SETTINGS.at_most(0),
            failure: Failure::Blocker(Severity::Error),
            predicate: "have no setting that the new release ignores",
            passed: "the new release applies all settings of {node}",
            failed: "{node} has settings that the new release ignores{examples}",
            unknown: "can't read the settings of {node}",
            because: "Without the new names, delegation tokens are off, and limits for timestamps don't apply.",
            source: "observed on 4.0.2, 4.1.2 and 4.4.0",
            manual_steps: &[NODE_SETTINGS],
            remedy: Remedy::new("correct-settings", CORRECT_SETTINGS)
                .config(correct_settings)
                .stops(Pace::InTurn),
        })
        .start_excuses(Excuse::Doubt),
        check(Definition {
            id: "settings-confirmed",
            scope: Nodes,
            span: Span::Only(Moment::Upgrade),
            assertion: UNCONFIRMED_SETTINGS.at_most(0),
            failure: Failure::Blocker(Severity::Critical),
            predicate: "have no setting that only a person can check",
            passed: "{node} has no setting that only a person can check",
            failed: "{node} only starts with the new release if a person has checked its settings{examples}",
            unknown: "can't read the settings of {node}",
            because: "No request returns Java properties and hidden values. Kafka 4 exits if they are wrong.",
            source: "observed on 4.0.2 and 4.4.0: ConfigException: ... is not allowed. Update system property",
            manual_steps: &[NODE_SETTINGS],
            remedy: Remedy::new(
                "confirm-settings",
                "Check the settings that the report lists on {nodes}. Kafka 3.9.2 accepts the Java \
                 property, too. Then add --accept settings-confirmed.",
            ),
        })
        .start_excuses(Excuse::Doubt)
        .acceptable(Risk::in_remedy(Loss::Reversible, Covers::Both)),
        check(Definition {
            id: "release-sound",
            scope: Cluster,
            span: Span::Only(Moment::Upgrade),
            assertion: TARGET_IS_SOUND.is(true),
            failure: Failure::Blocker(Severity::Critical),
            predicate: "can be upgraded to this release without harm",
            passed: "no serious defect of the new release is known",
            failed: "the new release has a serious defect{examples}",
            unknown: "can't tell which release is the new one",
            because: "Some patch releases harm a cluster while it is upgraded. The next ones don't.",
            source: "KAFKA-20322, KAFKA-19444",
            manual_steps: &[KAFKA_VERSION],
            remedy: Remedy::new(
                "choose-later-release",
                "Upgrade to a later patch release. If the defect doesn't matter to you, add --accept release-sound.",
            ),
        })
        .start_excuses(Excuse::Doubt)
        .acceptable(Risk::in_remedy(Loss::Irreversible, Covers::Failure)),
        check(Definition {
            id: "java-supported",
            scope: Nodes,
            span: Span::Only(Moment::Upgrade),
            assertion: HAS_JAVA_17.is(true),
            failure: Failure::Blocker(Severity::Critical),
            predicate: "have Java 17 or later",
            passed: "{node} has Java 17 or later",
            failed: "{node} has a version of Java that Kafka 4 doesn't support{examples}",
            unknown: "can't tell which version of Java {node} has",
            because: "Kafka 4 requires Java 17.",
            source: "KIP-1013",
            manual_steps: &[JAVA_VERSION],
            remedy: Remedy::new(
                "install-java",
                "Install Java 17 or later on the hosts of {nodes}. Kafka 3.9 supports Java 17, too. If the service \
                 already starts Kafka with it, add --accept java-supported.",
            ),
        })
        .start_excuses(Excuse::Doubt)
        .optional()
        .acceptable(Risk::in_remedy(Loss::Reversible, Covers::Failure)),
    ],
    notices: &[UPGRADES_LIMITED, METRICS_LOST, PLUGINS, DYNAMIC_SETTINGS_UNCONFIRMED],
    stop_checks: &[CLUSTER_COPES, NODE_CAN_RESTART],
    turn: Some(Turn {
        done: RUNS_TARGET,
        outcome: &NODE_UPGRADED,
        queue: queue_to_upgrade,
        requires: &[MAJORITY_REMAINS, REPLICAS_CAN_RETURN, MAY_RESTART],
        order: &TURN,
    }),
    ..Step::new("start the nodes with {release}")
};

pub(crate) const TURN: Check = turn_check(
    "turn-to-upgrade",
    Nodes,
    TURN_TO_UPGRADE.is(true),
    "{node} isn't next{examples}",
);

const NODE_UPGRADED: Check = check(Definition {
    id: "node-upgraded",
    scope: Nodes,
    span: Span::Only(Moment::Progress),
    assertion: RUNS_TARGET.is(true),
    failure: Failure::StepDue,
    predicate: "run the new release",
    passed: "{node} runs the new release",
    failed: "{node} runs the old release",
    unknown: "can't tell which release {node} runs",
    because: "The upgrade replaces one node after the other.",
    source: "SupportedFeatures in ApiVersions",
    manual_steps: &[KAFKA_VERSION],
    remedy: Remedy::new(
        "upgrade-node",
        "Restart {nodes} with the new release.{pace} Wait until all replicas are in sync before the next restart.",
    )
    .cautions(|view, nodes| {
        let is_unknown = nodes.iter().any(|node| !HAS_JAVA_17.truth(view, *node).is_proven());
        let template = "Kafka 4 needs Java 17 or later on every host.";
        Vec::from_iter(is_unknown.then(|| Caution::requirement("install-java", "java-supported", template)))
    })
    .kind(RemedyKind::Install)
    .stops(Pace::ControllersFirst)
    .does(Operation::Install),
})
.start_excuses(Excuse::Doubt)
.unless(runs_only_kafka_4, INSTALL);

/// The action for nodes that already run Kafka 4, and so have Java 17.
const INSTALL: Remedy = Remedy::new(
    "install-release",
    "Restart {nodes} with the new release{in_turn}. Wait until all replicas are in sync before the \
     next restart.",
)
.kind(RemedyKind::Install)
.stops(Pace::ControllersFirst)
.does(Operation::Install);

const METADATA_VERSION_NEWEST: Check = check(Definition {
    id: "metadata-version-newest",
    scope: Quorum,
    span: Span::Only(Moment::Progress),
    assertion: NEWEST_LEVEL_FINALIZED.is(true),
    failure: Failure::StepDue,
    predicate: "has the newest metadata.version",
    passed: "metadata.version is the highest that any node supports",
    failed: "metadata.version is lower than the nodes support{examples}",
    unknown: "can't tell whether metadata.version is the highest that the nodes support",
    because: "Until somebody raises metadata.version, the cluster can't use what is new in the release.",
    source: "KIP-584, KIP-778",
    manual_steps: &[FEATURES],
    remedy: Remedy::new(
        "raise-features",
        "Once the new release has soaked for a few days, run {command}. You can't roll back \
         afterward. It switches on new protocols for transactions and consumer groups. From Kafka 4.1 on, it also \
         turns a static quorum into a dynamic one (KAFKA-21426). To choose the features yourself, \
         use --feature instead of --release-version.",
    )
    .commands(raise_features)
    .irreversible()
    .when(When::Soaked),
})
.unless(runs_kafka_3, RAISE_METADATA_VERSION);

/// The remedy for Kafka 3, which has no other feature to raise than `metadata.version`.
const RAISE_METADATA_VERSION: Remedy = Remedy::new(
    "raise-metadata-version",
    "Raise metadata.version with {command}, which can't be undone.",
)
.irreversible()
.commands(raise_features);

pub static RAISE_FEATURES: Step = Step {
    done: &[METADATA_VERSION_NEWEST, NO_BROKER_FORGOTTEN],
    checks: &[
        check(Definition {
            id: "newest-release-everywhere",
            scope: Nodes,
            span: Span::Only(Moment::Upgrade),
            assertion: SUPPORTS_NEWEST_LEVEL.is(true),
            failure: Failure::Problem(Severity::Error),
            predicate: "run the newest release",
            passed: "{node} runs the newest release in the cluster",
            failed: "{node} runs an older release than other nodes",
            unknown: "can't tell which release {node} runs",
            because: "Kafka refuses a metadata.version that one of the nodes doesn't support.",
            source: "KIP-584: SupportedFeatures in ApiVersions",
            manual_steps: &[KAFKA_VERSION],
            remedy: Remedy::new("finish-upgrade", "Upgrade {nodes} first ({question}).")
                .refers_to(|_| Question::gate("upgrade").about_any("RELEASE")),
        })
        .start_excuses(Excuse::Doubt),
        NO_RETIRED_BROKER,
        check(Definition {
            id: "no-limiting-controller",
            scope: Quorum,
            span: Span::Only(Moment::Upgrade),
            assertion: LIMITING_CONTROLLERS.at_most(0),
            failure: Failure::Blocker(Severity::Error),
            predicate: "has no former controller that limits metadata.version",
            passed: "no former controller limits metadata.version",
            failed: "former controllers that are still registered, and don't support the new \
                release[: {value}]{examples}",
            unknown: "can't tell whether a former controller limits metadata.version",
            because: "Kafka refuses a metadata.version that a registered controller doesn't support.",
            source: "observed on 4.1.2: Controller 3003 only supports versions 1-21",
            manual_steps: &[FEATURES],
            remedy: Remedy::new(
                "register-again",
                "Start a controller with this id and the new release on an empty directory. In a \
                 static quorum, its controller.quorum.voters must contain all voters and itself. \
                 Stop it after the upgrade.",
            ),
        })
        .optional()
        .unless(can_unregister_controllers, UNREGISTER),
        min_isr_check(),
        ADDRESS_ADVERTISED,
        NAME_KNOWN,
    ],
    ..Step::new("finalize the upgrade, which can't be undone")
};

const UNREGISTER: Remedy = Remedy::new(
    "unregister-controllers",
    "Remove these controllers with {commands}, unless they will return.",
)
.commands(unregister_controllers)
.when(When::Removed);

const UPGRADE_FOR_TIMESTAMPS: Remedy = Remedy::new(
    "upgrade-for-timestamps",
    "Correct the clock or the program that writes these records. If they are intended, upgrade to \
     Kafka 3.9 first, because older releases than 3.6 don't have message.timestamp.after.max.ms.",
);

const CORRECT_SETTINGS: &str = "Change the properties file of {nodes} as in {config}. Then \
    {restart}, still with the old release. What was set with kafka-configs.sh must be changed \
    there.";

/// In the default configuration, `kafka-features.sh` sets `min.insync.replicas` for all brokers.
const fn min_isr_check() -> Check {
    check(Definition {
        id: "min-isr-kept",
        scope: Cluster,
        span: Span::Only(Moment::Upgrade),
        assertion: MIN_ISR_KEPT.is(true),
        failure: Failure::Blocker(Severity::Critical),
        predicate: "keeps its min.insync.replicas",
        passed: "finalizing the upgrade doesn't change min.insync.replicas",
        failed: "finalizing the upgrade can lower min.insync.replicas{examples}",
        unknown: "can't tell whether finalizing the upgrade lowers min.insync.replicas",
        because: "From Kafka 4.1 on, the controllers decide about min.insync.replicas, and ignore \
            the files of the brokers. Writes with acks=all then succeed with fewer replicas, and \
            can be lost.",
        source: "KIP-966; observed on 4.1.2: Generating cluster-level min.insync.replicas of 1",
        manual_steps: &[CLUSTER_DEFAULTS],
        remedy: KEEP_MIN_ISR,
    })
    .start_excuses(Excuse::Doubt)
    .when(&REPLACES_MIN_ISR)
}

static REPLACES_MIN_ISR: Condition = applies("to upgrades to Kafka 4.1 or later", |view, _| match target(view) {
    Some(target) => measured(target >= (4, 1), None),
    None => unknown(
        ErrorKind::NotLoaded,
        "no node reports which metadata.version it supports",
        None,
    ),
});
