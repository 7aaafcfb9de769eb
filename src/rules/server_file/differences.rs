//! How the file differs from the one with which the node has started, apart from the changes of the step.

use crate::facts::mode::running_mode;
use crate::facts::values::BrokerSetting;
use crate::kafka::model::ReportedSetting;
use crate::kafka::server_properties::image::is_of_jvm;
use crate::kafka::server_properties::is_name;
use crate::kafka::server_properties::settings::{
    AUTHORIZER, BROKER_ID, CLUSTER_ID, CONTROL_PLANE_LISTENER, CONTROLLER_LISTENERS, CONTROLLER_MECHANISM, FROM_IMAGE,
    ID_GENERATION, Line, NODE_ID, PROTOCOL_MAP, RESERVED_ID_MAX, STANDARD_AUTHORIZER, items, of_listener, place,
};
use crate::probe::snapshot::trial::Trait;
use crate::rules::prelude::*;
use crate::rules::server_file::access::other_values;
use crate::rules::server_file::logins::default_scram_user;
use crate::rules::server_file::same_effect::has_same_effect;
use crate::rules::server_file::{NextFile, QUORUM};
use crate::rules::settings::controllers::broker_settings;
use crate::rules::settings::reported::broker_configs;

/// Kafka reports both of these settings, whichever of them the file has.
const SYNONYMS: [&str; 2] = [NODE_ID, BROKER_ID];

/// The edit of the step lacks these settings if the controllers don't report them.
const OF_CONTROLLERS: [&str; 3] = [CONTROLLER_LISTENERS, PROTOCOL_MAP, CONTROLLER_MECHANISM];

/// The settings in the file of the running node. Empty if the node hasn't reported its file.
fn running<'a>(file: NextFile<'a, '_>) -> Vec<&'a ReportedSetting> {
    let reported = file.trial.reported.result.iter().flatten();
    reported
        .filter(|setting| file.trial.is_running && setting.is_in_file)
        .collect()
}

/// Describes each difference in one clause.
pub(crate) fn differences(file: NextFile<'_, '_>) -> Vec<String> {
    let running = running(file);
    let Some(before) = file.running_settings() else {
        return other_values(file, false)
            .iter()
            .map(ToString::to_string)
            .chain(default_scram_user(file))
            .collect();
    };
    let matters = |name: &str| !is_of_step(file, name) && !has_same_effect(file, &before, name);
    let changed = file
        .settings
        .lines
        .iter()
        .filter(|line| matters(&line.name) && !follows_brokers(file, line))
        .filter_map(|line| describe_change(file, &running, line));
    let removed = running
        .iter()
        .filter(|it| is_name(&it.name) && !file.settings.has(&it.name) && matters(&it.name))
        .filter(|it| !(file.is_of_container() && is_of_jvm(&it.name)));
    let hint = if file.trial.traits.contains(&Trait::OverridesKnown) {
        ""
    } else {
        ", unless it comes from --override"
    };
    let mut nameless = file
        .settings
        .lines
        .iter()
        .filter(|line| line.name.is_empty())
        .collect::<Vec<_>>();
    // Such a line can be part of a secret, so only its existence can be compared.
    if nameless.len() <= running.iter().filter(|it| !is_name(&it.name)).count() {
        nameless.clear();
    }
    changed
        .chain(removed.map(|setting| format!("{} is gone{hint}", file.name_in_file(&setting.name))))
        .chain(
            nameless
                .iter()
                .map(|line| format!("line {} isn't a setting", line.number)),
        )
        .collect()
}

/// `None` if the running node has the same line, or if no change is known.
fn describe_change(file: NextFile<'_, '_>, running: &[&ReportedSetting], line: &Line) -> Option<String> {
    let Line {
        number, name, value, ..
    } = line;
    let before = running
        .iter()
        .find(|setting| setting.name == *name)
        .map(|setting| setting.in_file.as_deref());
    let place = place(*number);
    let name = file.name_in_file(name);
    match (before, value.as_deref()) {
        _ if line.name.is_empty() => None,
        // The variable from which the image derives this setting has its own line.
        (None, _) if *number == FROM_IMAGE => None,
        (None, Some(value)) => Some(format!("{place} adds {name}={value}")),
        (None, None) => Some(format!("{place} adds {name}")),
        (Some(Some(before)), Some(value)) if items(before) != items(value) => {
            Some(format!("{place} changes {name} from {before} to {value}"))
        }
        (Some(None), _) | (_, None) if file.is_new(&line.name).is_proven() => Some(format!("{place} changes {name}")),
        (Some(_), _) => None,
    }
}

/// Whether the step explains a change of this setting. That includes the login at the controllers, which no edit has
/// because only the operator can write it.
fn is_of_step(file: NextFile<'_, '_>, name: &str) -> bool {
    let is_to_controllers = |listener: &String| name.starts_with(&of_listener(listener, ""));
    let joins_quorum = running_mode(file.view, file.node) == Some(Mode::Zookeeper);
    let returns = running_mode(file.view, file.node).is_some_and(|mode| !mode.uses_zookeeper());
    SYNONYMS.contains(&name)
        || name == CLUSTER_ID
        || file.view.proposal.edits.iter().any(|edit| edit.touches(name))
        || file.trial.changes.iter().flatten().any(|change| change.name == name)
        || joins_quorum && file.settings.controller_listeners().iter().any(is_to_controllers)
        || joins_quorum && (QUORUM.contains(&name) || OF_CONTROLLERS.contains(&name))
        || file.settings.mode().is_kraft() && former_control_plane(file).as_ref().is_some_and(is_to_controllers)
        || !file.settings.mode().uses_quorum() && former_controller_listeners(file).iter().any(is_to_controllers)
        || !file.settings.mode().uses_quorum() && name == CONTROLLER_MECHANISM
        || file.settings.mode().is_kraft() && [ID_GENERATION, RESERVED_ID_MAX].contains(&name)
        || name.starts_with("zookeeper.") && (returns || !file.settings.mode().uses_zookeeper())
}

/// Whether the line gives a controller what the brokers have, as kraft-check asks for.
fn follows_brokers(file: NextFile<'_, '_>, line: &Line) -> bool {
    let is_same = |it: &BrokerSetting<'_>| it.setting.name == line.name && it.known_value() == line.value;
    let adds_authorizer = line.name == AUTHORIZER
        && line.value.as_deref() == Some(STANDARD_AUTHORIZER)
        && broker_configs(file.view).is_ok_and(|it| it.value(AUTHORIZER).is_some_and(|class| !class.is_empty()));
    matches!(file.node, Subject::Controller(_)) && (adds_authorizer || broker_settings(file.view).iter().any(is_same))
}

fn former_control_plane(file: NextFile<'_, '_>) -> Option<String> {
    file.trial.reported(CONTROL_PLANE_LISTENER)?.in_file.clone()
}

fn former_controller_listeners(file: NextFile<'_, '_>) -> Vec<String> {
    let names = file
        .trial
        .reported(CONTROLLER_LISTENERS)
        .and_then(|it| it.in_file.as_deref());
    items(names.unwrap_or_default())
        .into_iter()
        .map(ToOwned::to_owned)
        .collect()
}

/// The rules about lost listeners, rights and settings find nothing if a running node doesn't report its file. The text
/// follows `Not checked:`.
pub(crate) fn unreported_file(file: NextFile<'_, '_>) -> Option<String> {
    let text =
        "whether the file drops a listener, a right or a setting, because the node doesn't report its former file";
    (file.trial.is_running && running(file).is_empty()).then(|| text.to_owned())
}

/// Describes what else couldn't be compared. The text follows `Not checked:`.
pub(crate) fn not_compared(file: NextFile<'_, '_>) -> Option<String> {
    if running(file).is_empty() {
        let text = "a comparison with the former file, because the node doesn't report that file";
        return (!file.trial.is_running && file.trial.since_start.is_none()).then(|| text.to_owned());
    }
    let is_hidden = |line: &&Line| {
        file.trial.changes.is_none() && line.number != FROM_IMAGE && file.is_new(&line.name) == Truth::Unknown
    };
    let numbers: Vec<String> = file
        .settings
        .lines
        .iter()
        .filter(is_hidden)
        .map(|line| line.number.to_string())
        .collect();
    let lines = if numbers.len() == 1 { "line" } else { "lines" };
    (!numbers.is_empty()).then(|| {
        format!(
            "changes in {lines} {}, whose values Kafka hides",
            join_first(&numbers, usize::MAX)
        )
    })
}
