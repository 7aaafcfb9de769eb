//! Turns the copy of a broker's file into the file of a controller.
//!
//! Only that file has what Kafka hides: super users, stores, principal rules and logins. They all stay. The listener of
//! the controllers gets the security of the listener between the brokers, except for SCRAM, whose users the controllers
//! only get with the metadata.

use std::path::Path;

use crate::framework::config_change::{Assignments, ConfigChange};
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, ADVERTISED_LISTENERS, AUTHORIZER, BROKER_MECHANISM, CONTROL_PLANE_LISTENER, CONTROLLER_LISTENERS,
    CONTROLLER_MECHANISM, EARLY_LISTENERS, LISTENERS, LOG_DIR, LOG_DIRS, MECHANISMS, METADATA_DIR, PROTOCOL_MAP,
    STANDARD_AUTHORIZER, Settings, ZOOKEEPER, of_listener,
};
use crate::rules::commands::log_directories;
use crate::rules::security::sasl::mechanism_for_controllers;
use crate::rules::server_file::NextFile;
use crate::rules::settings::changes::copies_for_listener;

/// Whether the file would start a ZooKeeper broker. Otherwise, it has some lines for a controller.
pub(super) fn is_of_broker(settings: &Settings) -> bool {
    let has_address = settings.has(LISTENERS) || settings.has(ADVERTISED_LISTENERS);
    let between_brokers = settings.inter_broker_listener();
    !settings.mode().is_kraft()
        && settings.has(ZOOKEEPER)
        && (has_address || settings.id().is_some())
        && settings.listeners().iter().any(|it| it.name == between_brokers)
}

/// Adds what differs from the broker, apart from the id, the role and the addresses. `whole` is the file that a
/// controller would get without the copy.
pub(super) fn adapt(file: NextFile<'_, '_>, whole: &Assignments, change: &mut ConfigChange) {
    let settings = file.settings;
    let value = |name: &str| whole.get(name).cloned().flatten();
    let Some(listener) = value(CONTROLLER_LISTENERS) else {
        return;
    };
    if settings.protocol(&listener).is_none() {
        change.set.insert(PROTOCOL_MAP, value(PROTOCOL_MAP));
    }
    if settings.value(AUTHORIZER) == Some(ACL_AUTHORIZER) {
        change.set.insert(AUTHORIZER, Some(STANDARD_AUTHORIZER.to_owned()));
    }
    // Each container has its own volume at that path.
    if !file.is_of_container() && has_directory_of_broker(file) {
        change.set.insert(LOG_DIRS, value(LOG_DIRS));
        change.remove.extend([LOG_DIR, METADATA_DIR]);
    }
    change.remove.extend([CONTROL_PLANE_LISTENER, EARLY_LISTENERS]);
    secure_listener(settings, &listener, change);
}

/// Any other directory is the operator's choice for the controller.
fn has_directory_of_broker(file: NextFile<'_, '_>) -> bool {
    let own = file.settings.log_directories();
    let brokers = file.view.known_brokers.iter();
    let mut used = brokers.flat_map(|id| log_directories(file.view, *id));
    used.any(|path| {
        own.iter()
            .any(|it| Path::new(path).ends_with(it.trim_start_matches("./")))
    })
}

fn secure_listener(settings: &Settings, listener: &str, change: &mut ConfigChange) {
    let between_brokers = settings.inter_broker_listener();
    let protocol = settings
        .protocol(listener)
        .or_else(|| settings.protocol(&between_brokers));
    let mechanism = mechanism(settings);
    if protocol.is_some_and(|it| it.starts_with("SASL")) {
        let enabled = of_listener(listener, MECHANISMS);
        change.set.insert(CONTROLLER_MECHANISM, Some(mechanism.to_owned()));
        if !settings.has(&enabled) {
            change.set.insert(enabled, Some(mechanism.to_owned()));
        }
    }
    let of_mechanism = format!("{}.", mechanism.to_ascii_lowercase());
    let prefixes = ["ssl.", "sasl.", "principal.", &of_mechanism];
    change.copy = copies_for_listener(settings, listener, |name| {
        name != MECHANISMS && prefixes.iter().any(|prefix| name.starts_with(prefix))
    });
}

fn mechanism(settings: &Settings) -> &str {
    let usual = mechanism_for_controllers(settings.mechanism(BROKER_MECHANISM));
    settings.value(CONTROLLER_MECHANISM).unwrap_or(usual)
}
