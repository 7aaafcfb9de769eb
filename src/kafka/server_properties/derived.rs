//! The settings that the entry script of an image adds to those of the variables. They follow from the next file,
//! because the running node can't have those of the next step.

use super::image::{Image, SOCKET};
use super::settings::{
    ADVERTISED_LISTENERS, CONTROLLER_MECHANISM, FROM_IMAGE, INTER_BROKER_LISTENER, KEYSTORE, KEYSTORE_PASSWORD,
    LISTENERS, LOG_DIRS, Listener, ListenerLogin, MECHANISMS, PROTOCOL_MAP, Settings, TRUSTSTORE, items, of_listener,
};
use super::{Entry, ServerProperties};

/// The mechanisms that Bitnami's image enables by default. It writes logins only for these.
const BITNAMI_MECHANISMS: &str = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512";

/// The beginnings of names that Bitnami's image takes from Kafka's sample file, or from mounted certificates.
const FROM_BITNAMI_FILES: [&str; 12] = [
    "num.",
    "socket.",
    "log.retention.",
    "log.segment.",
    "offsets.topic.",
    "transaction.state.",
    "share.coordinator.",
    "ssl.key",
    "ssl.truststore.",
    "sasl.jaas.config",
    "zookeeper.ssl.",
    SOCKET,
];

/// The variables that name a file in `/etc/kafka/secrets`, as settings, each with the setting that it leads to.
const SECRET_FILES: [(&str, &str); 5] = [
    ("ssl.keystore.filename", KEYSTORE),
    ("ssl.keystore.credentials", KEYSTORE_PASSWORD),
    ("ssl.key.credentials", "ssl.key.password"),
    ("ssl.truststore.filename", TRUSTSTORE),
    ("ssl.truststore.credentials", "ssl.truststore.password"),
];

/// The entries of `SECRET_FILES` that Apache's and Confluent's images require and expand. The images search for a
/// text, so the name of a listener decides, not its protocol.
pub(crate) fn secret_files(settings: &Settings) -> impl Iterator<Item = (&'static str, &'static str)> {
    let has_tls = settings
        .value(ADVERTISED_LISTENERS)
        .is_some_and(|it| it.contains("SSL://"));
    let verifies_clients = matches!(settings.value("ssl.client.auth"), Some("required" | "requested"));
    SECRET_FILES
        .into_iter()
        .filter(move |(name, _)| has_tls && (verifies_clients || !name.contains("truststore")))
}

impl ServerProperties {
    pub(super) fn entries_of_image(&self) -> Vec<Entry> {
        let Some(file) = &self.variable_file else {
            return Vec::new();
        };
        let settings = self.settings(|_| false);
        let mut entries = vec![known(LOG_DIRS, file.image.data_directory())];
        if file.image == Image::Bitnami {
            entries.push(known(MECHANISMS, BITNAMI_MECHANISMS));
            entries.extend(bitnami_logins(&settings));
            entries.extend(bitnami_stores(&settings));
        } else {
            entries.extend(listeners_like_advertised(&settings));
            let expanded = secret_files(&settings).filter(|(source, _)| settings.has(source));
            entries.extend(expanded.map(|(_, name)| unknown(name)));
        }
        entries.retain(|entry| !settings.has(&entry.name));
        entries.extend(file.computed_settings().map(unknown));
        entries
    }

    /// Whether the image can take this setting from a file that kraft-check doesn't read. The running node then shows
    /// its value.
    pub(crate) fn may_come_from_image(&self, name: &str) -> bool {
        self.variable_file.as_ref().is_some_and(|it| it.image == Image::Bitnami)
            && (name.ends_with("ssl.client.auth") || FROM_BITNAMI_FILES.iter().any(|it| name.starts_with(it)))
    }
}

fn known(name: &str, value: &str) -> Entry {
    Entry::new(name.to_owned(), value, FROM_IMAGE, 0..0)
}

fn unknown(name: &str) -> Entry {
    Entry {
        is_unknown: true,
        ..known(name, "")
    }
}

fn listeners_like_advertised(settings: &Settings) -> Option<Entry> {
    let Some(advertised) = &settings.line(ADVERTISED_LISTENERS)?.value else {
        return Some(unknown(LISTENERS));
    };
    let listeners = items(advertised).into_iter().filter_map(Listener::parse);
    let listeners: Vec<String> = listeners
        .map(|it| format!("{}://0.0.0.0:{}", it.name, it.port))
        .collect();
    (settings.mode().is_broker() && !listeners.is_empty()).then(|| known(LISTENERS, &listeners.join(",")))
}

fn bitnami_stores(settings: &Settings) -> Vec<Entry> {
    if !settings.listeners().iter().any(|it| settings.uses_tls(&it.name)) {
        return Vec::new();
    }
    [KEYSTORE, KEYSTORE_PASSWORD, TRUSTSTORE].map(unknown).into()
}

/// Bitnami's image writes logins for the SASL listeners in the protocol map. A login only has a user if its listener is
/// that of the controllers, or that between the brokers.
fn bitnami_logins(settings: &Settings) -> Vec<Entry> {
    let own = settings.listeners();
    let of_controllers = settings.controller_listeners();
    let between_brokers = settings.value(INTER_BROKER_LISTENER).unwrap_or("INTERNAL");
    let mapped = settings
        .list(PROTOCOL_MAP)
        .into_iter()
        .filter_map(|it| it.split_once(':'));
    let mut entries = Vec::new();
    for (listener, _) in mapped.filter(|(_, protocol)| protocol.starts_with("SASL")) {
        let mechanisms = if of_controllers.iter().any(|name| name == listener) {
            let Some(mechanism) = settings.value(CONTROLLER_MECHANISM) else {
                continue;
            };
            entries.push(known(&of_listener(listener, MECHANISMS), mechanism));
            mechanism
        } else if listener == between_brokers || own.iter().any(|it| it.name == listener) {
            settings.value(MECHANISMS).unwrap_or(BITNAMI_MECHANISMS)
        } else {
            continue;
        };
        let enabled = items(BITNAMI_MECHANISMS)
            .into_iter()
            .filter(|it| items(mechanisms).contains(it));
        entries.extend(enabled.map(|mechanism| unknown(&ListenerLogin::new(listener, mechanism).property())));
    }
    entries
}
