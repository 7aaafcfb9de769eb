//! The differences between two files that have no effect on the node, such as a line with Kafka's default.

use crate::kafka::releases::metadata_version::level;
use crate::kafka::server_properties::settings::{
    ADVERTISED_LISTENERS, INTER_BROKER_LISTENER, INTER_BROKER_SECURITY, LISTENERS, LOG_DIR, LOG_DIRS, Listener,
    METADATA_DIR, PROTOCOL_MAP, PROTOCOL_VERSION, Settings, items,
};
use crate::rules::server_file::NextFile;
use crate::rules::server_file::listener_names::is_former_control_plane;
use crate::rules::settings::protections::retention_ms;
use crate::rules::settings::retention::{MILLISECONDS, OTHER_UNITS};

const MESSAGE_FORMAT: &str = "log.message.format.version";

/// Whether this setting has the same effect in the next file as in the file with which the node has started.
pub(super) fn has_same_effect(file: NextFile<'_, '_>, before: &Settings, name: &str) -> bool {
    let after = file.settings;
    let is_hidden = |settings: &Settings| settings.line(name).is_some_and(|line| line.value.is_none());
    if is_hidden(before) || is_hidden(after) {
        return false;
    }
    let for_clients = |mut listeners: Vec<Listener>| {
        listeners.retain(|it| !is_former_control_plane(file, &it.name));
        listeners
    };
    match name {
        LISTENERS => for_clients(before.listeners()) == for_clients(after.listeners()),
        ADVERTISED_LISTENERS => for_clients(before.advertised_listeners()) == for_clients(after.advertised_listeners()),
        INTER_BROKER_LISTENER | INTER_BROKER_SECURITY => {
            before.inter_broker_listener() == after.inter_broker_listener()
        }
        PROTOCOL_MAP => used_listeners(after).all(|it| before.protocol(&it) == after.protocol(&it)),
        LOG_DIRS | LOG_DIR => before.log_directories() == after.log_directories(),
        METADATA_DIR => before.metadata_directory() == after.metadata_directory(),
        _ if name == MILLISECONDS || OTHER_UNITS.contains(&name) => retention_ms(before) == retention_ms(after),
        _ => has_same_value(file, before, name),
    }
}

fn used_listeners(settings: &Settings) -> impl Iterator<Item = String> {
    let own = settings.listeners().into_iter().map(|it| it.name);
    own.chain(settings.controller_listeners())
        .chain([settings.inter_broker_listener()])
}

fn has_same_value(file: NextFile<'_, '_>, before: &Settings, name: &str) -> bool {
    // Without its own line, a listener gets the value of the line for all listeners, and not the default.
    let reported = if name.starts_with("listener.name.") {
        None
    } else {
        file.trial.reported(name)
    };
    let default = reported.and_then(|it| it.default.as_deref());
    // A newer release can have another default.
    let next_default = if file.view.proposal.upgrade_to.is_none() {
        default
    } else {
        None
    };
    let effective = |settings: &Settings, default: Option<&str>| match settings.line(name) {
        Some(line) => line.value.clone(),
        None => default.map(ToOwned::to_owned),
    };
    match (effective(before, default), effective(file.settings, next_default)) {
        (Some(old), Some(new)) => are_equal(name, &old, &new),
        _ => false,
    }
}

fn are_equal(name: &str, old: &str, new: &str) -> bool {
    match name {
        PROTOCOL_VERSION if level(old).is_some() => level(old) == level(new),
        // Every release from 3.0 on has a level, and the same format.
        MESSAGE_FORMAT if level(old).is_some() => level(new).is_some(),
        _ if ["true", "false"].iter().any(|it| it.eq_ignore_ascii_case(old)) => old.eq_ignore_ascii_case(new),
        _ => items(old) == items(new),
    }
}
