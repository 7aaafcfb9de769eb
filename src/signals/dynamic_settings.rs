//! Whether a broker uses its dynamic settings, and keeps them when it starts in KRaft mode.

use crate::facts::evidence::Evidence;
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::values::BrokerMode;
use crate::facts::view::ClusterView;
use crate::facts::{Known, Measurement, Signal, node_id, signal};
use crate::kafka::dynamic_settings::{CLEANER_ENABLE, CLEANER_THREADS, DynamicSetting};
use crate::kafka::server_properties::settings::without_listener;
use crate::probe::snapshot::{Configs, Waiver};
use crate::signals::configuration::configs;
use crate::signals::server_file::NextFile;

pub const DROPPED_SETTINGS: Signal<u64> = signal("number of dynamic settings that aren't in effect", |view, node| {
    let (configs, evidence) = broker_configs(view, node)?;
    let describe = |DynamicSetting { name, value, applied, .. }: &DynamicSetting| match applied {
        Some(applied) => format!("{name} is {applied} instead of {value}"),
        None => format!("{name} isn't {value}"),
    };
    let dropped: Vec<String> = configs.dynamic.iter().filter(|it| !it.is_applied()).map(describe).collect();
    Ok(Measurement::count(&dropped, evidence))
});

/// Zero with `--accept`, because a running broker doesn't report changes of its file. With the next file of one node,
/// only this node counts.
pub const MISSING_LINES: Signal<u64> = signal("number of dynamic settings that the file needs", |view, node| {
    let (_, evidence) = broker_configs(view, node)?;
    let is_other_node = view.proposal.file_of.is_some_and(|own| own.id() != node.id());
    let lines = if is_other_node || view.declared.accepted.contains(&Waiver::DynamicSettingsKept) {
        Vec::new()
    } else {
        missing_lines(view, node)
    };
    let lines: Vec<String> = lines.iter().map(|(name, value)| format!("{name}={value}")).collect();
    Ok(Measurement::count(&lines, evidence))
});

/// What the file needs for a start in KRaft mode. Empty if the broker doesn't report its settings.
pub(crate) fn missing_lines<'a>(view: &ClusterView<'a>, node: Subject) -> Vec<(&'a str, String)> {
    let Ok((configs, _)) = broker_configs(view, node) else { return Vec::new() };
    let needed_value = |setting: &DynamicSetting| {
        let setting = &DynamicSetting { at_start: at_next_start(view, node, setting), ..setting.clone() };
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
    configs.dynamic.iter().filter_map(|setting| Some((setting.name.as_str(), needed_value(setting)?))).collect()
}

/// The value in the next file if it is known, or else in the present one.
fn at_next_start(view: &ClusterView<'_>, node: Subject, setting: &DynamicSetting) -> Option<String> {
    let Some(file) = NextFile::of(view, node) else { return setting.at_start.clone() };
    let names = || [setting.name.as_str()].into_iter().chain(without_listener(&setting.name));
    if let Some(value) = names().find_map(|name| file.settings.value(name)) {
        return Some(value.to_owned());
    }
    match names().find_map(|name| file.trial.reported(name).filter(|it| it.is_in_file)) {
        Some(removed) => removed.default.clone(),
        None => setting.at_start.clone(),
    }
}

/// A combined node counts under both its names.
pub(crate) fn is_kraft_broker(view: &ClusterView<'_>, node: Subject) -> Truth {
    node.id().map_or(Truth::Unknown, |id| view.mode(id).is(BrokerMode::Kraft))
}

fn broker_configs<'a>(view: &ClusterView<'a>, node: Subject) -> Known<(&'a Configs, Evidence)> {
    configs(view, Subject::Broker(node_id(node)?))
}
