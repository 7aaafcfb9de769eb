//! Signals for an upgrade to Kafka 4.
//!
//! The signals cover what the new release needs from the cluster (no ZooKeeper, a supported `metadata.version`), from a
//! node (its settings and Java) and from the topics (segment sizes and timestamps), and which node is next.
//!
//! The target is the release that the question names, or else the newest one that a node runs. Kafka reports no patch
//! release, and a node's release can be a range. The signals then use the oldest release of that range.

use std::collections::BTreeSet;

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::migration_state::quorum_has_left_zookeeper;
use crate::facts::releases::{metadata_version, newest_level, running, target};
use crate::facts::{api_versions_evidence, response_evidence};
use crate::framework::step::Queue;
use crate::kafka::TargetRelease;
use crate::kafka::releases::Minor;
use crate::kafka::releases::changed_settings::{Change, Effect, changes, is_set};
use crate::kafka::releases::defects::{Defects, Reach, defects};
use crate::kafka::releases::metadata_version::{level, level_name};
use crate::probe::snapshot::{ApiVersions, TopicSetting};
use crate::probe::upgrade::{SEGMENT_BYTES, TIMESTAMP_AFTER_MAX, TIMESTAMP_TYPE};
use crate::rules::prelude::*;
use crate::rules::restarts::turn::{all_nodes, node_progress, queue, turn};
use crate::rules::settings::reported::{configs, upgrade_responses};
use crate::rules::topics::min_isr::min_isr_change;

/// The lowest value of `segment.bytes` with which Kafka 4.1 starts (KIP-1030).
pub(crate) const SEGMENT_BYTES_MIN: i64 = 1024 * 1024;
/// In milliseconds. The default of `message.timestamp.after.max.ms` from Kafka 4.0 on (KIP-1030).
const TIMESTAMP_AFTER_MAX_MS: i64 = 3_600_000;
const JAVA_MIN: u32 = 17;
/// `metadata.version` 3.3-IV3, the lowest that Kafka 4 supports (`MetadataVersion.java`: `MINIMUM_VERSION`).
const LEVEL_MIN: i16 = 7;

/// A broker that uses ZooKeeper makes this signal false, even if no controller is known.
pub const LEFT_ZOOKEEPER: Signal<bool> = signal("end of the migration from ZooKeeper", |view, _| {
    let brokers_have_left = not(BROKER_ON_ZOOKEEPER.read(view, Subject::Cluster));
    all([brokers_have_left, quorum_has_left_zookeeper(view)])
});

/// Whether the target release has no known serious defect. The signal is also true if the question names no patch
/// release.
pub const TARGET_IS_SOUND: Signal<bool> = signal("release without a serious defect", |view, _| {
    let of_target = |to: TargetRelease| defects(to.minor(), to.patch?, |reach| reach == Reach::Upgraded);
    let found = view.proposal.upgrade_to.and_then(of_target);
    let describe = |Defects { effects, fixed }| format!("{effects}. Use {fixed} or later");
    Ok(Measurement::new(found.is_none(), None).with_examples(found.map(describe)))
});

pub const RUNS_TARGET: Signal<bool> = signal("release of the upgrade", |view, subject| {
    let node = view.node(subject)?;
    let releases = node.versions().and_then(ApiVersions::releases);
    let Some((oldest, _)) = releases else {
        return unknown(ErrorKind::NotShown, "the node doesn't report its release", None);
    };
    let is_new = target(view).is_some_and(|target| oldest.minor() >= target);
    measured(is_new, api_versions_evidence(node, "SupportedFeatures"))
});

pub const LEVEL_ALLOWS_UPGRADE: Signal<bool> = signal("metadata.version that Kafka 4 supports", |view, _| {
    let Some(level) = metadata_version(view) else {
        return unknown(ErrorKind::NotLoaded, "no node reports the metadata.version", None);
    };
    Ok(Measurement::new(level >= LEVEL_MIN, None).with_examples([level_name(level)]))
});

pub const LIMITING_CONTROLLERS: Signal<u64> = signal("number of registered controllers that are gone", |view, _| {
    let limiting: Vec<Subject> = limiting_controllers(view)?
        .into_iter()
        .map(Subject::Controller)
        .collect();
    Ok(Measurement::count(
        &limiting,
        view.log()?.evidence("RegisterControllerRecord"),
    ))
});

/// Registered controllers that don't support the newest `metadata.version`, and no longer run. Kafka refuses the
/// upgrade because of them.
pub(crate) fn limiting_controllers(view: &ClusterView<'_>) -> Known<Vec<NodeId>> {
    let log = view.log()?;
    let limiting = log
        .records
        .controllers
        .iter()
        .filter(|registration| view.controller(registration.id).is_err())
        .filter(|registration| {
            registration
                .metadata_version
                .is_some_and(|(_, highest)| is_below_newest_level(view, highest))
        });
    Ok(limiting.map(|registration| registration.id).collect())
}

fn is_below_newest_level(view: &ClusterView<'_>, level: i16) -> bool {
    newest_level(view).is_some_and(|newest| level < newest)
}

/// Kafka can unregister a controller from `metadata.version` 4.4 on (KIP-1312).
pub(crate) fn can_unregister_controllers(view: &ClusterView<'_>) -> bool {
    metadata_version(view) >= level("4.4")
}

/// False if the release of a controller lacks `DescribeConfigs`, as before Kafka 3.7. Other checks report any other error.
pub const CAN_REPORT_SETTINGS: Signal<bool> = signal("release that reports its settings", |view, controller| {
    let is_too_old = configs(view, controller).is_err_and(|failure| failure.error.kind == ErrorKind::NotListed);
    measured(!is_too_old, None)
});

/// Settings with which the node can't start.
pub const REFUSED_SETTINGS: Signal<u64> = signal("number of settings that the new release refuses", |view, subject| {
    count_settings(view, subject, Effect::Refused)
});

/// Settings that no longer have an effect.
pub const IGNORED_SETTINGS: Signal<u64> = signal("number of settings that the new release ignores", |view, subject| {
    count_settings(view, subject, Effect::Ignored)
});

/// Settings that no node reports, such as a Java property. Only a person can know whether they are right.
pub const UNCONFIRMED_SETTINGS: Signal<u64> = signal("number of settings to confirm", |view, subject| {
    count_settings(view, subject, Effect::Unreadable)
});

fn count_settings(view: &ClusterView<'_>, subject: Subject, effect: Effect) -> SignalResult<u64> {
    let (configs, evidence) = configs(view, subject)?;
    let changes = changed_settings(view, subject);
    let messages: Vec<String> = changes
        .into_iter()
        .filter(|change| change.effect == effect)
        .map(|change| change.message)
        .collect();
    if messages.is_empty() && !configs.is_whole {
        return unknown(ErrorKind::NotAsked, "this snapshot doesn't have all settings", evidence);
    }
    Ok(Measurement::count(&messages, evidence))
}

/// The settings that the new release treats differently. Empty if the node doesn't report its settings.
pub(crate) fn changed_settings(view: &ClusterView<'_>, subject: Subject) -> Vec<Change> {
    let Ok((configs, _)) = configs(view, subject) else {
        return Vec::new();
    };
    let Some(target) = target(view) else {
        return Vec::new();
    };
    changes(configs, running(view, subject), target)
}

/// Topics with which no broker can start. Kafka 4.0 still accepts them.
pub const SMALL_SEGMENTS: Signal<u64> = signal("number of topics with small segments", |view, _| {
    let (settings, evidence) = topic_settings(view)?;
    let topics: Vec<String> = small_segments(view, settings)
        .map(|setting| format!("{}: {}", setting.topic, setting.value))
        .collect();
    Ok(Measurement::count(&topics, evidence).with_topics(topics_with_small_segments(view)))
});

fn small_segments<'a>(view: &ClusterView<'_>, settings: &'a [TopicSetting]) -> impl Iterator<Item = &'a TopicSetting> {
    let is_refused = target(view).is_some_and(|target| target >= (4, 1));
    settings
        .iter()
        .filter(move |setting| is_refused && is_small_segment_size(setting))
}

fn is_small_segment_size(setting: &TopicSetting) -> bool {
    setting.name == SEGMENT_BYTES
        && setting
            .value
            .parse::<i64>()
            .is_ok_and(|bytes| bytes < SEGMENT_BYTES_MIN)
}

pub(crate) fn topics_with_small_segments<'a>(view: &ClusterView<'a>) -> Vec<&'a str> {
    let settings = topic_settings(view).map_or(&[][..], |(settings, _)| settings);
    small_segments(view, settings).map(|setting| &*setting.topic).collect()
}

/// Topics with records more than an hour in the future. Kafka 3 accepts them, Kafka 4 doesn't.
pub const FUTURE_TOPICS: Signal<u64> = signal("number of topics with records from the future", |view, _| {
    let topics = future_topics(view)?;
    let (_, evidence) = topic_settings(view)?;
    Ok(Measurement::count(&Vec::from_iter(&topics), evidence).with_topics(topics))
});

pub(crate) fn future_topics<'a>(view: &ClusterView<'a>) -> Known<BTreeSet<&'a str>> {
    let (settings, _) = topic_settings(view)?;
    let mut topics = BTreeSet::new();
    let broker_limit = format!("log.{TIMESTAMP_AFTER_MAX}");
    for node in view.brokers() {
        // The default only changes for a broker that still runs Kafka 3, and doesn't set the limit itself.
        if !runs_release_before(node, (4, 0)) || has_setting(node, &broker_limit) {
            continue;
        }
        let Some(responses) = &node.upgrade else { continue };
        let response = &responses.future_timestamps;
        let latest = i64::try_from(response.at.0)
            .unwrap_or(i64::MAX)
            .saturating_add(TIMESTAMP_AFTER_MAX_MS);
        match &response.result {
            Ok(timestamps) => {
                let refused = timestamps
                    .iter()
                    .filter(|highest| highest.timestamp > latest && !ignores_default_limit(&highest.topic, settings));
                topics.extend(refused.map(|highest| &*highest.topic));
            }
            Err(_) if response.was_skipped() => {}
            Err(error) => {
                return unavailable(
                    error.clone(),
                    response_evidence(node, response, "ListOffsets", "Timestamp"),
                );
            }
        }
    }
    Ok(topics)
}

/// Whether the topic has its own limit for timestamps, or lets the broker set them.
fn ignores_default_limit(topic: &str, settings: &[TopicSetting]) -> bool {
    settings
        .iter()
        .filter(|setting| &*setting.topic == topic)
        .any(|setting| {
            setting.name == TIMESTAMP_AFTER_MAX || (setting.name == TIMESTAMP_TYPE && setting.value == "LogAppendTime")
        })
}

fn has_setting(node: &Node, name: &str) -> bool {
    node.configs.result.as_ref().is_ok_and(|configs| is_set(configs, name))
}

/// False if the node doesn't report its release.
fn runs_release_before(node: &Node, release: Minor) -> bool {
    let releases = node.versions().and_then(ApiVersions::releases);
    releases.is_some_and(|(oldest, _)| oldest.minor() < release)
}

pub(crate) fn runs_only_kafka_4(view: &ClusterView<'_>) -> bool {
    let mut nodes = view.nodes().peekable();
    nodes.peek().is_some() && nodes.all(|(node, _)| node.is_some_and(|node| running(view, node) >= (4, 0)))
}

/// `message.timestamp.after.max.ms` exists from Kafka 3.6 on (KIP-937).
pub(crate) fn runs_release_before_3_6(view: &ClusterView<'_>) -> bool {
    view.brokers().any(|node| runs_release_before(node, (3, 6)))
}

pub(crate) fn topic_settings<'a>(view: &ClusterView<'a>) -> Known<(&'a Vec<TopicSetting>, Evidence)> {
    let (node, responses) = upgrade_responses(view)?;
    read_response(node, &responses.topic_settings, "DescribeConfigs", "Configs")
}

pub const MIN_ISR_KEPT: Signal<bool> = signal("min.insync.replicas after the upgrade", |view, _| {
    let (now, after) = min_isr_change(view)?;
    Ok(Measurement::new(after >= now, None).with_examples([format!("from {now} to {after}")]))
});

/// A version of Java that can't be parsed counts as new enough.
pub const HAS_JAVA_17: Signal<bool> = signal("Java 17 or later", |view, subject| {
    let trial = view.probe.trial.as_deref().filter(|it| Some(it.id) == subject.id());
    let of_process = trial.and_then(|trial| trial.process()?.java.as_deref());
    let Some(version) = of_process.or_else(|| java_version(view, subject)) else {
        return unknown(
            ErrorKind::NotAsked,
            "neither a metrics endpoint nor the process on this host shows the version of Java",
            None,
        );
    };
    let is_new_enough = java_major(version).is_none_or(|major| major >= JAVA_MIN);
    Ok(Measurement::new(is_new_enough, None).with_examples([format!("Java {version}")]))
});

/// Reads the metric `jvm_info` or `jvm_runtime_info`, which every Prometheus JMX exporter has.
fn java_version<'a>(view: &ClusterView<'a>, subject: Subject) -> Option<&'a str> {
    view.probe
        .scrapes
        .iter()
        .filter(|scrape| view.scrape_owner(scrape) == Some(subject))
        .flat_map(|scrape| &scrape.metrics.result)
        .flat_map(|metrics| &metrics.samples)
        .filter(|sample| sample.is_java_version())
        .flat_map(|sample| &sample.labels)
        .find(|(name, _)| name == "version")
        .map(|(_, version)| version.as_str())
}

fn java_major(version: &str) -> Option<u32> {
    // Java 8 calls itself 1.8.
    let version = version.strip_prefix("1.").unwrap_or(version);
    let major = version.split(['.', '+', '-', '_']).next()?;
    major.parse().ok()
}

pub const TURN_TO_UPGRADE: Signal<bool> = signal("turn to get the new release", |view, subject| {
    let queue = queue_to_upgrade(view)?;
    // The queue lists a combined node as a controller.
    let as_controller = queue
        .iter()
        .map(|(node, _)| *node)
        .find(|node| Some(*node) == subject.id().map(Subject::Controller));
    turn(view, as_controller.unwrap_or(subject), &queue)
});

/// All nodes with their progress, in the order of the printed steps.
pub(crate) fn queue_to_upgrade(view: &ClusterView<'_>) -> Known<Queue> {
    queue(view, all_nodes(view), |node| {
        Ok(node_progress(view, node, RUNS_TARGET.read(view, node)?.value))
    })
}
