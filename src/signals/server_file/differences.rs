//! How the file differs from the one with which the node has started, apart from the changes of the step.

use crate::facts::mode::running_mode;
use crate::facts::subject::join_first;
use crate::kafka::model::ReportedSetting;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, AUTHORIZER, BOOTSTRAP_SERVERS, BROKER_ID, CONTROL_PLANE_LISTENER, CONTROLLER_LISTENERS,
    CONTROLLER_MECHANISM, ID_GENERATION, Line, MIGRATION_FLAG, NODE_ID, PROTOCOL_MAP, PROTOCOL_VERSION, ROLES,
    STANDARD_AUTHORIZER, VOTERS, ZOOKEEPER, items, of_listener,
};
use crate::signals::server_file::NextFile;

/// The checks cover every value of these.
const CHECKED: [&str; 8] =
    [ROLES, NODE_ID, BROKER_ID, ID_GENERATION, MIGRATION_FLAG, VOTERS, BOOTSTRAP_SERVERS, ZOOKEEPER];

/// Empty if the node hasn't reported its file.
fn running<'a>(file: NextFile<'_, 'a>) -> Vec<&'a ReportedSetting> {
    let reported = file.trial.reported.result.iter().flatten();
    reported.filter(|setting| file.trial.is_running && setting.is_in_file).collect()
}

/// Each text is a clause.
pub(crate) fn differences(file: NextFile<'_, '_>) -> Vec<String> {
    let running = running(file);
    if running.is_empty() || !file.is_readable() {
        return Vec::new();
    }
    let describe = |Line { number, name, value, .. }: &Line| {
        let before = running.iter().find(|setting| setting.name == *name).map(|setting| setting.in_file.as_deref());
        match (before, value.as_deref()) {
            _ if name.is_empty() => None,
            (None, Some(value)) => Some(format!("line {number} adds {name}={value}")),
            (None, None) => Some(format!("line {number} adds {name}")),
            (Some(Some(before)), Some(value)) if !is_equivalent(file, name, before, value) => {
                Some(format!("line {number} changes {name} from {before} to {value}"))
            }
            (Some(_), _) => None,
        }
    };
    let changed = file.settings.lines.iter().filter(|line| !is_of_step(file, &line.name)).filter_map(describe);
    let removed = running.iter().filter(|it| !file.settings.has(&it.name) && !is_of_step(file, &it.name));
    let nameless = file.settings.lines.iter().filter(|line| line.name.is_empty());
    changed
        .chain(removed.map(|setting| format!("{} is gone", setting.name)))
        .chain(nameless.map(|line| format!("line {} isn't a setting", line.number)))
        .collect()
}

fn is_of_step(file: NextFile<'_, '_>, name: &str) -> bool {
    let mode = file.settings.mode();
    let is_to_controllers = |listener: &String| name.starts_with(&of_listener(listener, ""));
    let is_of_new_mode = [CONTROLLER_LISTENERS, CONTROLLER_MECHANISM, CONTROL_PLANE_LISTENER].contains(&name)
        || name == PROTOCOL_VERSION && mode.uses_quorum()
        || name == PROTOCOL_MAP && file.trial.reported(name).is_none_or(|it| !it.is_in_file)
        || name.starts_with("zookeeper.") && !mode.uses_zookeeper()
        || !mode.is_controller() && file.settings.controller_listeners().iter().any(is_to_controllers);
    CHECKED.contains(&name) || is_of_new_mode && running_mode(file.view, file.node) != Some(mode)
}

/// Kafka reports a normalized value.
fn is_equivalent(file: NextFile<'_, '_>, name: &str, before: &str, after: &str) -> bool {
    let of_own_listeners = |map: &str| -> Vec<String> {
        let entries = items(map).into_iter().map(str::to_ascii_uppercase);
        let is_own =
            |entry: &String| file.settings.listeners().iter().any(|it| entry.starts_with(&format!("{}:", it.name)));
        entries.filter(is_own).collect::<std::collections::BTreeSet<_>>().into_iter().collect()
    };
    match name {
        PROTOCOL_MAP => of_own_listeners(before) == of_own_listeners(after),
        AUTHORIZER if [before, after].iter().all(|it| [ACL_AUTHORIZER, STANDARD_AUTHORIZER].contains(it)) => true,
        _ => items(before) == items(after),
    }
}

/// What no comparison covers. The text follows `Not tried:`.
pub(crate) fn not_compared(file: NextFile<'_, '_>) -> Option<String> {
    let running = running(file);
    if running.is_empty() {
        return Some("the other values and the plug-ins, because no running node reports its present file".to_owned());
    }
    let is_hidden =
        |line: &&Line| running.iter().any(|it| it.name == line.name && (it.in_file.is_none() || line.value.is_none()));
    let numbers: Vec<String> =
        file.settings.lines.iter().filter(is_hidden).map(|line| line.number.to_string()).collect();
    let lines = if numbers.len() == 1 { "line" } else { "lines" };
    (!numbers.is_empty())
        .then(|| format!("changes in {lines} {}, whose values Kafka hides", join_first(&numbers, usize::MAX)))
}
