//! Whether the brokers use the dynamic settings from `kafka-configs.sh`, and still have them after a restart.

use std::collections::BTreeMap;

use crate::facts::node_id;
use crate::kafka::content::{Item, Value};
use crate::kafka::dynamic_settings::{CLEANER_ENABLE, CLEANER_THREADS, DynamicSetting};
use crate::kafka::server_properties::settings::without_listener;
use crate::rules::documentation;
use crate::rules::manual_steps::DYNAMIC_SETTINGS;
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;
use crate::rules::settings::reported::{configs, reports_configuration};

pub(crate) const DYNAMIC_SETTINGS_APPLIED: Check = check(Definition {
    id: "dynamic-settings-applied",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: DROPPED_SETTINGS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "use their dynamic settings",
    passed: "{node} uses its dynamic settings",
    failed: "{node} ignores its dynamic settings{examples}",
    unknown: "can't tell whether {node} uses its dynamic settings",
    because: "A broker that refuses one dynamic setting drops the others, too. With the retention \
        of its file, it can delete records.",
    source: "KAFKA-20890; DescribeConfigs: Synonyms; observed on 3.9.2 and 4.4.0",
    manual_steps: &[DYNAMIC_SETTINGS],
    remedy: Remedy::new(
        "find-refused-setting",
        "Search the log of {nodes} for \"configs could not be applied\". Write the setting that it \
         names into the properties file, and {restart}. Until then, the retention of the file \
         applies.",
    )
    .pace(Pace::InTurn)
    .does(Operation::None),
})
.start_excuses(Excuse::Doubt)
.when(&SETTINGS_REPORTED)
.unless(are_causes_known, RESTORE_SETTINGS);

pub const DROPPED_SETTINGS: Signal<u64> = signal("number of dynamic settings that aren't in effect", |view, node| {
    let (configs, evidence) = broker_configs(view, node)?;
    let describe = |DynamicSetting {
                        name, value, applied, ..
                    }: &DynamicSetting| match applied {
        Some(applied) => format!("{name} is {applied} instead of {value}"),
        None => format!("{name} isn't {value}"),
    };
    let dropped: Vec<String> = configs
        .dynamic
        .iter()
        .filter(|it| !it.is_applied())
        .map(describe)
        .collect();
    Ok(Measurement::count(&dropped, evidence))
});

fn broker_configs<'a>(view: &ClusterView<'a>, node: Subject) -> Known<(&'a Configs, Evidence)> {
    configs(view, Subject::Broker(node_id(node)?))
}

static SETTINGS_REPORTED: Condition = applies("to brokers that respond", reports_configuration);

fn are_causes_known(view: &ClusterView<'_>) -> bool {
    let has_dropped = |node: &Subject| {
        DROPPED_SETTINGS
            .satisfies(view, *node, |dropped| dropped.value > 0)
            .is_proven()
    };
    let has_cause = |node| is_kraft_broker(view, node).is_proven() && !missing_lines(view, node).is_empty();
    ExpectedBrokers
        .resolve(view)
        .into_iter()
        .filter(has_dropped)
        .all(has_cause)
}

/// Only the id matters, so a combined node counts both as a broker and as a controller.
pub(crate) fn is_kraft_broker(view: &ClusterView<'_>, node: Subject) -> Truth {
    node.id()
        .map_or(Truth::Unknown, |id| view.mode(id).is(BrokerMode::Kraft))
}

/// What a start of this broker applies. A stopped broker reports nothing, so with its file, the settings for all brokers
/// are used instead, and its own ones if the probe has read the content of KRaft.
pub(crate) fn dynamic_settings(view: &ClusterView<'_>, node: Subject) -> Vec<DynamicSetting> {
    if let Ok((configs, _)) = broker_configs(view, node) {
        return configs.dynamic.clone();
    }
    let Some(file) = NextFile::of(view, node).filter(|file| !file.trial.is_running) else {
        return Vec::new();
    };
    let mut of_others = view.brokers().flat_map(|broker| &broker.configs.result);
    let shared = of_others.next().into_iter().flat_map(|configs| &configs.dynamic);
    let defaults: BTreeMap<&str, &str> = shared
        .filter_map(|it| Some((it.name.as_str(), it.cluster_default.as_deref()?)))
        .collect();
    let mut values = defaults.clone();
    let content = view.probe.content.iter().flat_map(|it| &it.kraft.result);
    for (item, value) in content.flat_map(|it| it.items.0.iter()) {
        if let (Item::BrokerSetting { broker, name }, Value::Text(value)) = (item, value)
            && broker.parse() == Ok(file.id())
        {
            values.insert(name, value);
        }
    }
    let setting = |(name, value): (&str, &str)| DynamicSetting {
        name: name.to_owned(),
        value: value.to_owned(),
        cluster_default: defaults.get(name).map(|it| (*it).to_owned()),
        ..DynamicSetting::default()
    };
    values.into_iter().map(setting).collect()
}

/// What the file needs for a start in KRaft mode. Empty if the broker doesn't report its settings.
pub(crate) fn missing_lines<'a>(view: &ClusterView<'a>, node: Subject) -> Vec<(&'a str, String)> {
    let Ok((configs, _)) = broker_configs(view, node) else {
        return Vec::new();
    };
    let needed_value = |setting: &DynamicSetting| {
        let setting = &DynamicSetting {
            at_start: at_next_start(view, node, setting),
            ..setting.clone()
        };
        if setting.name == CLEANER_THREADS && configs.value(CLEANER_ENABLE) == Some("false") {
            return None;
        }
        if setting.changes_login() {
            return Some(setting.value.clone());
        }
        // A KRaft broker has already accepted the listeners that it uses.
        if setting.changes_listeners() && (!is_kraft_broker(view, node).is_proven() || !setting.is_applied()) {
            return Some(setting.value.clone());
        }
        setting.threads_for_file().map(|threads| threads.to_string())
    };
    configs
        .dynamic
        .iter()
        .filter_map(|setting| Some((setting.name.as_str(), needed_value(setting)?)))
        .collect()
}

/// The value in the next file if it is known, or else in the present one.
fn at_next_start(view: &ClusterView<'_>, node: Subject, setting: &DynamicSetting) -> Option<String> {
    let Some(file) = NextFile::of(view, node) else {
        return setting.at_start.clone();
    };
    let names = || {
        [setting.name.as_str()]
            .into_iter()
            .chain(without_listener(&setting.name))
    };
    if let Some(value) = names().find_map(|name| file.settings.value(name)) {
        return Some(value.to_owned());
    }
    match names().find_map(|name| file.trial.reported(name).filter(|it| it.is_in_file)) {
        Some(removed) => removed.default.clone(),
        None => setting.at_start.clone(),
    }
}

const RESTORE_SETTINGS: Remedy = Remedy::new(
    "restore-dynamic-settings",
    "Add {settings} to the properties file of {nodes}, and {restart}. Until then, the retention of \
     the file applies, which can delete records.",
)
.config(add_lines)
.stops(Pace::InTurn)
.cures(Waiver::Id("dynamic-settings-kept"));

pub(crate) fn add_lines(view: &ClusterView<'_>, node: Subject) -> ConfigChange {
    let set = missing_lines(view, node)
        .into_iter()
        .map(|(name, value)| (name, Some(value)))
        .collect();
    ConfigChange {
        set,
        ..ConfigChange::default()
    }
}

/// The variant of the check for a step that doesn't change the mode of a broker.
pub(crate) const DYNAMIC_SETTINGS_KEPT: Check = KEPT.when(&RUNS_KRAFT);

/// A ZooKeeper broker loads its dynamic settings before it starts any thread.
static RUNS_KRAFT: Condition = applies("to KRaft brokers that respond", |view, node| {
    reports_if(is_kraft_broker(view, node), view, node)
});

fn reports_if(has_mode: Truth, view: &ClusterView<'_>, node: Subject) -> SignalResult<bool> {
    match node.id() {
        Some(id) if has_mode.is_proven() => reports_configuration(view, Subject::Broker(id)),
        _ => measured(false, None),
    }
}

/// The variant of the check for the step from ZooKeeper to KRaft.
pub(crate) const DYNAMIC_SETTINGS_KEPT_IN_KRAFT: Check = KEPT.when(&USES_ZOOKEEPER);

static USES_ZOOKEEPER: Condition = applies("to ZooKeeper brokers that respond", |view, node| {
    reports_if(!is_kraft_broker(view, node), view, node)
});

const KEPT: Check = check(Definition {
    id: "dynamic-settings-kept",
    scope: ExpectedBrokers,
    span: Span::Only(Moment::Start),
    assertion: MISSING_LINES.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "keep their dynamic settings",
    passed: "{node} keeps its dynamic settings when it starts",
    failed: "{node} can lose all its dynamic settings when it starts, because server.properties \
        lacks some of them{examples}",
    unknown: "can't tell whether {node} keeps its dynamic settings when it starts",
    because: "A KRaft broker that starts refuses more than twice or less than half the threads of \
        its file, and other advertised listeners. It then drops its other dynamic settings, too, \
        such as the retention.",
    source: "KAFKA-20890; DynamicBrokerConfig.scala; observed on 3.9.2 and 4.4.0",
    manual_steps: &[DYNAMIC_SETTINGS],
    remedy: Remedy::new(
        "add-dynamic-settings",
        "Add {settings} to the properties file of {nodes}. A running broker doesn't report changes \
         of its file, so ask again with --server-properties FILE or --accept \
         dynamic-settings-kept.",
    )
    .config(add_lines),
})
.start_excuses(Excuse::Doubt)
.acceptable(Risk::in_remedy(Loss::Data, Covers::Failure));

/// If the next file of one node is given, only that node counts.
pub const MISSING_LINES: Signal<u64> = signal("number of dynamic settings that the file needs", |view, node| {
    let (_, evidence) = broker_configs(view, node)?;
    let is_other_node = view.proposal.file_of.is_some_and(|own| own.id() != node.id());
    let lines = if is_other_node {
        Vec::new()
    } else {
        missing_lines(view, node)
    };
    let lines: Vec<String> = lines.iter().map(|(name, value)| format!("{name}={value}")).collect();
    Ok(Measurement::count(&lines, evidence))
});

/// The person who passed `--accept` might have changed the files of only some brokers.
pub(crate) const DYNAMIC_SETTINGS_UNCONFIRMED: Notice = Notice {
    id: "dynamic-settings-unconfirmed",
    bearing: Bearing::Requirement("dynamic-settings-kept"),
    find: |view, occasion| {
        if !occasion.accepted.contains(&Waiver::Id("dynamic-settings-kept")) {
            return Vec::new();
        }
        let nodes = if occasion.nodes.is_empty() {
            Nodes.resolve(view)
        } else {
            occasion.nodes.to_vec()
        };
        let mut groups: Vec<(Vec<String>, Vec<Subject>)> = Vec::new();
        for node in nodes {
            let lines = missing_lines(view, node)
                .iter()
                .map(|(name, value)| format!("{name}={value}"))
                .collect();
            match groups.iter_mut().find(|(known, _)| *known == lines) {
                Some((_, nodes)) => nodes.push(node),
                None => groups.push((lines, vec![node])),
            }
        }
        let describe = |(lines, nodes): &(Vec<String>, Vec<Subject>)| {
            let nodes = list(nodes);
            let lines = join(lines);
            WarningText::new(
                None,
                format!("before a start in KRaft mode, server.properties of {nodes} must have {lines}"),
            )
        };
        groups
            .iter()
            .filter(|(lines, _)| !lines.is_empty())
            .map(describe)
            .collect()
    },
    meaning: "With --accept dynamic-settings-kept, kraft-check assumes that server.properties has \
        these lines. Without them, the broker can lose all its dynamic settings when it starts.",
    manual_steps: &[DYNAMIC_SETTINGS],
    advice: "Make sure that the properties file has the lines before you restart the broker.",
    documentation: documentation::DYNAMIC_SETTINGS,
};
