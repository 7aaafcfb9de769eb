//! Whether a KRaft broker applies its retention from the first second on.
//!
//! It starts with its file, and later applies the dynamic settings as a change. That can delete records in two ways:
//!
//! - Before Kafka 4.1, the first check of the retention doesn't wait for that change.
//! - Some releases forget a retention in hours or minutes during the change (KAFKA-17584). No response has the patch
//!   release, so the whole minor release counts.

use crate::facts::mode::running_mode;
use crate::facts::releases::running;
use crate::kafka::dynamic_settings::{RETENTION, is_of_logs};
use crate::kafka::model::STATIC_BROKER_CONFIG;
use crate::kafka::releases::Minor;
use crate::kafka::releases::defects::FORGETS_RETENTION;
use crate::kafka::server_properties::settings::{Line, Settings};
use crate::rules::manual_steps::DYNAMIC_SETTINGS;
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;
use crate::rules::settings::dynamic::dynamic_settings;
use crate::rules::settings::protections::{protecting_lines, retention_ms, weakenings};
use crate::rules::settings::reported::configs;

pub(crate) const MILLISECONDS: &str = "log.retention.ms";
pub(crate) const OTHER_UNITS: [&str; 2] = ["log.retention.minutes", "log.retention.hours"];
const DEFAULT_MS: i64 = 7 * 24 * 3_600_000;
/// This release reads the dynamic settings from a snapshot before it loads its logs.
const FIRST_WITH_EARLY_SETTINGS: Minor = (4, 1);

pub(crate) const RETENTION_APPLIED: Check = check(Definition {
    id: "retention-applied",
    scope: KnownBrokers,
    span: Span::Only(Moment::Start),
    assertion: LINES_FOR_RETENTION.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "apply their retention from their start on",
    passed: "{node} applies its retention from its start on",
    failed: "{node} can delete records when it starts in KRaft mode, because server.properties lacks its \
        retention{examples}",
    unknown: "can't tell whether {node} applies its retention from its start on",
    because: "A KRaft broker applies its dynamic settings late. Before Kafka 4.1, a slow start deletes records with \
        the retention of the file. Before 3.7.2 and in 3.8.0, any dynamic setting of the logs replaces a retention in \
        hours or minutes by 7 days.",
    source: "BrokerMetadataPublisher.scala; KAFKA-17584; observed on 3.7.1 and 3.9.2",
    manual_steps: &[DYNAMIC_SETTINGS],
    remedy: Remedy::new(
        "add-retention",
        "Add {settings} to the properties file of {nodes}, which keeps the present retention. Then ask again with \
         --server-properties FILE.",
    )
    .config(add_retention),
})
.when(&STARTS_IN_KRAFT)
.acceptable(Risk::of_failure(
    Loss::Data,
    "Unless the file has these lines, the broker can delete the older records of all topics without a retention of \
     their own.",
));

static STARTS_IN_KRAFT: Condition = applies("to a broker that starts in KRaft mode", |view, node| {
    let in_file = NextFile::of(view, node).map(|file| file.settings.mode());
    let mode = view.proposal.mode.or(in_file).or_else(|| running_mode(view, node));
    measured(mode.is_some_and(|mode| mode.is_kraft() && mode.is_broker()), None)
});

const LINES_FOR_RETENTION: Signal<u64> = signal("number of lines that the retention needs", |view, node| {
    let lines = missing_lines(view, node).into_iter();
    let lines: Vec<String> = lines.map(|(name, value)| format!("{name}={value}")).collect();
    Ok(Measurement::losses(&lines, String::clone, None))
});

pub(crate) fn add_retention(view: &ClusterView<'_>, node: Subject) -> ConfigChange {
    let lines = missing_lines(view, node).into_iter();
    ConfigChange {
        set: lines.map(|(name, value)| (name, Some(value))).collect(),
        ..ConfigChange::default()
    }
}

fn missing_lines(view: &ClusterView<'_>, node: Subject) -> Vec<(&'static str, String)> {
    let settings = dynamic_settings(view, node);
    if settings.is_empty() {
        return Vec::new();
    }
    let Some(file) = lines_at_start(view, node) else {
        return Vec::new();
    };
    let dynamic = Settings::of_values(settings.iter().map(|it| (it.name.as_str(), Some(it.value.as_str()))));
    let release = release_of_start(view, node);
    let mut lines = Vec::new();
    if release < FIRST_WITH_EARLY_SETTINGS {
        let in_effect = file.overridden_by(&dynamic);
        let late = weakenings(&in_effect, &file).filter(|it| it.is_proven() && RETENTION.contains(&it.before.name));
        lines.extend(late.filter_map(|it| Some((it.before.name, it.before.value?.to_owned()))));
    }
    let mut changes = settings.iter().filter(|it| file.value(&it.name) != Some(&it.value));
    if changes.any(|it| is_of_logs(&it.name)) && !dynamic.has(MILLISECONDS) {
        let forgotten = forgettable_retention(&file, release).filter(|ms| *ms > DEFAULT_MS);
        lines.extend(forgotten.map(|ms| (MILLISECONDS, as_value(ms))));
    }
    lines
}

/// Writes the retention in milliseconds if the release can forget the other units, also after a later change.
pub(crate) fn replace_units(change: &mut ConfigChange, view: &ClusterView<'_>, broker: Subject) {
    let Some(file) = lines_at_start(view, broker) else {
        return;
    };
    if let Some(ms) = forgettable_retention(&file, release_of_start(view, broker)) {
        change.set.insert(MILLISECONDS, Some(as_value(ms)));
        change
            .remove
            .extend(OTHER_UNITS.into_iter().filter(|name| file.has(name)));
    }
}

/// The value of `--add-config` that gives all brokers this setting of the logs. It also has the longest retention that a
/// broker could forget because of that change.
pub(crate) fn for_all_brokers(view: &ClusterView<'_>, name: &str, value: impl std::fmt::Display) -> String {
    let mut is_at_risk = false;
    let mut longest = None;
    for broker in view.known_brokers.iter().copied().map(Subject::Broker) {
        let Ok((configs, _)) = configs(view, broker) else {
            continue;
        };
        // Kafka always applies a dynamic retention, and one for all brokers mustn't be replaced.
        if configs.dynamic.iter().all(|it| it.name != MILLISECONDS) {
            let lines = reported_lines(configs);
            is_at_risk |= forgettable_retention(&lines, running(view, broker)).is_some();
            longest = longest.max(retention_ms(&lines));
        }
    }
    match longest.filter(|_| is_at_risk) {
        Some(ms) => format!("{name}={value},{MILLISECONDS}={}", as_value(ms)),
        None => format!("{name}={value}"),
    }
}

/// The retention of these lines, if this release can replace it by the default.
fn forgettable_retention(file: &Settings, release: Minor) -> Option<i64> {
    FORGETS_RETENTION.fixed_after(release, 0)?;
    retention_ms(file).filter(|ms| *ms != DEFAULT_MS && !file.has(MILLISECONDS))
}

fn as_value(ms: i64) -> String {
    if ms == i64::MAX { -1 } else { ms }.to_string()
}

/// The next file, or else the lines with which the broker has started.
fn lines_at_start(view: &ClusterView<'_>, node: Subject) -> Option<Settings> {
    match NextFile::of(view, node) {
        Some(file) => Some(file.settings.clone()),
        None => Some(reported_lines(configs(view, Subject::Broker(node.id()?)).ok()?.0)),
    }
}

/// The lines about the retention, and those that a dynamic setting replaces.
fn reported_lines(configs: &Configs) -> Settings {
    let in_effect = protecting_lines(configs);
    let is_static = |line: &&Line| configs.source(&line.name) == Some(STATIC_BROKER_CONFIG);
    let kept = in_effect
        .lines
        .iter()
        .filter(is_static)
        .map(|it| (it.name.as_str(), it.value.as_deref()));
    let replaced = configs.dynamic.iter().filter(|it| it.in_file.is_some());
    Settings::of_values(kept.chain(replaced.map(|it| (it.name.as_str(), it.in_file.as_deref()))))
}

/// A stopped broker can have the oldest release among the running ones.
fn release_of_start(view: &ClusterView<'_>, node: Subject) -> Minor {
    let release = |id: &NodeId| view.broker(*id).ok().map(|_| running(view, Subject::Broker(*id)));
    let target = view.proposal.upgrade_to.map(crate::kafka::TargetRelease::minor);
    let of_others = || view.known_brokers.iter().filter_map(release).min();
    let own = || release(&node.id()?);
    target.or_else(own).or_else(of_others).unwrap_or_default()
}
