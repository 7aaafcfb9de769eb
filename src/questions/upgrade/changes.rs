//! Commands and configuration changes for an upgrade.

use crate::facts::releases::newest_level;
use crate::kafka::model::STATIC_BROKER_CONFIG;
use crate::kafka::releases::changed_settings::{Change, known_name};
use crate::kafka::releases::metadata_version;
use crate::probe::snapshot::Release;
use crate::probe::upgrade::{SEGMENT_BYTES, TIMESTAMP_AFTER_MAX};
use crate::questions::upgrade::signals::{
    SEGMENT_BYTES_MIN, changed_settings, future_topics, limiting_controllers, topics_with_small_segments,
};
use crate::rules::commands::{alter, bootstrap_server};
use crate::rules::prelude::*;
use crate::rules::settings::changes::further_lines;
use crate::rules::settings::reported::configs;

/// This limit accepts every timestamp, as Kafka 3 does.
const NO_LIMIT: i64 = i64::MAX;

/// An illegal topic name could contain shell syntax, so no command includes such a name.
pub(crate) fn is_legal_topic(name: &str) -> bool {
    name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
}

/// One command for each topic.
fn configure_topics<'a>(
    view: &ClusterView<'_>,
    topics: impl IntoIterator<Item = &'a str>,
    setting: &str,
    value: i64,
) -> Vec<ToolCommand> {
    let topics = topics.into_iter().filter(|topic| is_legal_topic(topic));
    let line = format!("{setting}={value}");
    let alter = alter(bootstrap_server(view), "topics");
    topics
        .map(|topic| alter.clone().args(["--entity-name", topic, "--add-config", &line]))
        .collect()
}

pub(crate) fn enlarge_segments(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    configure_topics(view, topics_with_small_segments(view), SEGMENT_BYTES, SEGMENT_BYTES_MIN)
}

pub(crate) fn accept_future_timestamps(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    configure_topics(
        view,
        future_topics(view).unwrap_or_default(),
        TIMESTAMP_AFTER_MAX,
        NO_LIMIT,
    )
}

pub(crate) fn unregister_controllers(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    let command = ToolCommand::new(Tool::Cluster, bootstrap_server(view)).subcommand("unregister-controller");
    let unregister = |id: NodeId| command.clone().args(["--id", &id.to_string()]);
    limiting_controllers(view)
        .unwrap_or_default()
        .into_iter()
        .map(unregister)
        .collect()
}

/// `kafka-features.sh` has `--release-version` from Kafka 4.0 on.
pub(crate) fn raise_features(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    // The operator must fill in a release that is newer than kraft-check.
    let release = newest_level(view)
        .and_then(metadata_version::release)
        .unwrap_or("RELEASE");
    let option = if runs_kafka_3(view) {
        "--metadata"
    } else {
        "--release-version"
    };
    vec![ToolCommand::new(Tool::Features, bootstrap_server(view)).args(["upgrade", option, release])]
}

/// Whether the newest node runs Kafka 3.
pub(crate) fn runs_kafka_3(view: &ClusterView<'_>) -> bool {
    newest_level(view).is_some_and(|level| Release::of_level(level).minor() < (4, 0))
}

/// Corrects only the settings that come from the properties file.
pub(crate) fn correct_settings(view: &ClusterView<'_>, node: Subject) -> ConfigChange {
    let mut correction = ConfigChange::default();
    let Ok((configs, _)) = configs(view, node) else {
        return correction;
    };
    let mut lines = Vec::new();
    let is_in_file = |change: &Change| configs.source(&change.name) == Some(STATIC_BROKER_CONFIG);
    for change in changed_settings(view, node).into_iter().filter(is_in_file) {
        if change.set.is_empty() && change.remove {
            correction
                .cautions
                .push(Caution::effect("removed-setting", "{effect}.").with("effect", &change.message));
        }
        for (name, value) in change.set {
            match known_name(&name) {
                Some(name) => correction.set.insert(name, value),
                None => lines.push(format!("{name}={}", value.as_deref().unwrap_or("<value>"))),
            }
        }
        let Some(name) = known_name(&change.name) else { continue };
        match change.rename {
            Some(new) => {
                correction.rename.insert(name, new);
            }
            None if change.remove => correction.remove.push(name),
            None => {}
        }
    }
    correction.cautions.extend(further_lines(&lines));
    correction
}
