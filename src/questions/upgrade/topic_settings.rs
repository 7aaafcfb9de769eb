//! Settings of topics that Kafka 4 no longer knows.

use std::collections::BTreeMap;

use crate::probe::snapshot::TopicSetting;
use crate::probe::upgrade::{REMOVED_IN_4, TIMESTAMP_AFTER_MAX, TIMESTAMP_BEFORE_MAX, TIMESTAMP_DIFFERENCE_MAX};
use crate::questions::upgrade::changes::is_legal_topic;
use crate::questions::upgrade::signals::{runs_only_kafka_4, runs_release_before_3_6, topic_settings};
use crate::rules::commands::{alter, bootstrap_server};
use crate::rules::manual_steps::REMOVED_TOPIC_SETTINGS;
use crate::rules::prelude::*;

pub(crate) const TOPIC_SETTINGS_KNOWN: Check = check(Definition {
    id: "topic-settings-known",
    scope: Cluster,
    span: Span::Only(Moment::Upgrade),
    assertion: REMOVED_SETTINGS.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has no topic with a removed setting",
    passed: "Kafka 4 knows the settings of all topics",
    failed: "topics have settings that Kafka 4 has removed{examples}",
    unknown: "can't tell whether a topic has a setting that Kafka 4 has removed",
    because: "Kafka 4 ignores these settings, and can refuse every change of a topic that has one.",
    source: "KAFKA-19851; observed on 4.0.2: Unknown topic config name",
    manual_steps: &[REMOVED_TOPIC_SETTINGS],
    remedy: Remedy::new(
        "remove-topic-settings",
        "Remove these settings with {commands}. Limits for timestamps stay, with their new names.",
    )
    .commands(remove_settings),
})
.start_excuses(Excuse::Doubt)
.when(&COMES_FROM_KAFKA_3)
.unless(lacks_new_names, UPGRADE_FIRST);

const UPGRADE_FIRST: Remedy = Remedy::new(
    "upgrade-for-topic-settings",
    "Upgrade to Kafka 3.9 first, because releases before 3.6 have no replacement for \
     message.timestamp.difference.max.ms.",
);

static COMES_FROM_KAFKA_3: Condition = applies("while a node runs Kafka 3", |view, _| {
    measured(!runs_only_kafka_4(view), None)
});

const REMOVED_SETTINGS: Signal<u64> = signal("number of removed settings of topics", |view, _| {
    let (settings, evidence) = topic_settings(view)?;
    let removed = settings.iter().filter(|it| is_removed(it));
    let (texts, topics): (Vec<_>, Vec<_>) = removed
        .map(|it| (format!("{}: {}", it.topic, it.name), &*it.topic))
        .unzip();
    Ok(Measurement::count(&texts, evidence).with_topics(topics))
});

fn is_removed(setting: &TopicSetting) -> bool {
    REMOVED_IN_4.contains(&setting.name.as_str())
}

fn lacks_new_names(view: &ClusterView<'_>) -> bool {
    let mut settings = topic_settings(view).into_iter().flat_map(|(settings, _)| settings);
    runs_release_before_3_6(view) && settings.any(|it| it.name == TIMESTAMP_DIFFERENCE_MAX)
}

/// One command for each topic, because Kafka 4 refuses a change that leaves one of these settings.
fn remove_settings(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    let mut of_topics: BTreeMap<&str, Vec<&TopicSetting>> = BTreeMap::new();
    for setting in topic_settings(view).into_iter().flat_map(|(settings, _)| settings) {
        of_topics.entry(&setting.topic).or_default().push(setting);
    }
    of_topics.retain(|topic, settings| is_legal_topic(topic) && settings.iter().any(|it| is_removed(it)));
    let server = bootstrap_server(view);
    let command = |(topic, settings): (&str, Vec<&TopicSetting>)| {
        let removed: Vec<&str> = settings
            .iter()
            .filter(|it| is_removed(it))
            .map(|it| it.name.as_str())
            .collect();
        let limits = new_limits(&settings);
        let mut command = alter(server.clone(), "topics").args(["--entity-name", topic]);
        if !limits.is_empty() {
            command = command.args(["--add-config", &limits.join(",")]);
        }
        command.args(["--delete-config", &removed.join(",")])
    };
    of_topics.into_iter().map(command).collect()
}

/// The old limit applies to the past and to the future, unless the topic has a new one (KIP-937).
fn new_limits(settings: &[&TopicSetting]) -> Vec<String> {
    let find = |name: &str| settings.iter().find(|it| it.name == name);
    let Some(limit) = find(TIMESTAMP_DIFFERENCE_MAX).and_then(|it| it.value.parse::<i64>().ok()) else {
        return Vec::new();
    };
    let names = [TIMESTAMP_BEFORE_MAX, TIMESTAMP_AFTER_MAX]
        .into_iter()
        .filter(|name| find(name).is_none());
    names.map(|name| format!("{name}={limit}")).collect()
}
