//! Whether the lines of a file give each TLS listener a keystore. Kafka also starts without one, and then fails every
//! handshake.

use crate::kafka::server_properties::settings::{KEYSTORE, KEYSTORE_PASSWORD, Settings, TRUSTSTORE};
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::server_file::{ADDRESSES, NAMES, NextFile, host};

/// With one of these settings, the key isn't in a keystore file.
const OTHER_SOURCES: [&str; 3] = ["ssl.keystore.key", "ssl.engine.factory.class", "security.providers"];

/// The flaws of the listeners. On the host of the node, opening a listener finds a missing keystore, too, but doesn't
/// know the variables of a container.
pub(crate) fn listener_flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = Vec::new();
    if file.trial.host.is_none() || file.is_of_container() {
        flaws = missing_stores(file);
    }
    flaws.extend(host::listener_flaws(file));
    flaws
}

pub(super) fn missing_stores(file: NextFile<'_, '_>) -> Vec<Flaw> {
    file.apply(&[(keystore, &[NAMES, ADDRESSES]), (truststore, &[NAMES, ADDRESSES])])
}

fn keystore(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let listeners = file.settings.listeners();
    listeners.iter().filter_map(|it| keystore_of(file, &it.name)).collect()
}

/// The keystore can be a dynamic setting, which only a ZooKeeper broker loads before it opens a listener.
fn keystore_of(file: NextFile<'_, '_>, listener: &str) -> Option<Flaw> {
    let name = missing_setting(file.settings, listener)?;
    let flaw = file
        .flaw(name, format!("is missing, but the listener {listener} uses TLS"))
        .set(name, None);
    let flaw = if file.settings.mode().is_kraft() {
        flaw.despite_running_node()
    } else if file.running_settings().is_some() {
        flaw.only_if_new()
    } else {
        flaw.doubt_on_any_host().unless_proven()
    };
    Some(if file.is_of_container() {
        flaw.cure(Cure::NameStores)
    } else if file.is_new_controller() {
        flaw
    } else {
        flaw.cure(Cure::PassOverrides)
    })
}

fn missing_setting(settings: &Settings, listener: &str) -> Option<&'static str> {
    let has = |name: &str| settings.is_set(&settings.name_for(listener, name));
    if !settings.uses_tls(listener) || OTHER_SOURCES.into_iter().any(has) {
        return None;
    }
    if !has(KEYSTORE) {
        return Some(KEYSTORE);
    }
    // The type can be PEM, which needs no password.
    (!has(KEYSTORE_PASSWORD) && !has("ssl.keystore.type")).then_some(KEYSTORE_PASSWORD)
}

/// A controller that was copied from a broker seems to have a truststore, but only has the default of its JVM.
fn truststore(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let lacks_truststore = settings
        .listeners()
        .iter()
        .any(|it| settings.uses_tls(&it.name) && !settings.has(&settings.name_for(&it.name, TRUSTSTORE)));
    if !file.is_new_controller() || !lacks_truststore || !settings.has("ssl.truststore.filename") {
        return Vec::new();
    }
    let flaw = file.flaw(TRUSTSTORE, "is missing, so the controller wouldn't use its truststore");
    vec![flaw.set(TRUSTSTORE, None).cure(Cure::NameStores)]
}
