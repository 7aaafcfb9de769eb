//! Finds what the commands in a report need to reach the same cluster with the same login.

use std::path::Path;

use crate::kafka::client_properties::resolve_path;
use crate::probe::snapshot::Expected;
use crate::report::connection::{Connection, Login};
use crate::report::settings::{PROPERTY, Settings, Value};

pub(super) fn connection(expected: &Expected, settings: &Settings) -> Connection {
    Connection {
        flags: settings.connection_flags(),
        soak_flags: settings.soak_flags(),
        ignored_topics: expected.ignored_topics.iter().cloned().collect(),
        login: login(settings),
    }
}

fn login(settings: &Settings) -> Login {
    if overrides_login(settings) {
        return Login::NotInFile;
    }
    let brokers = file(settings, "command-config");
    match file(settings, "controller-command-config").or_else(|| brokers.clone()) {
        Some(controllers) => Login::Files { brokers, controllers },
        None => Login::None,
    }
}

fn file(settings: &Settings, key: &str) -> Option<String> {
    let Value::Text(file) = value(settings, key)? else {
        return None;
    };
    Some(resolve_path(Path::new(file)).display().to_string())
}

fn value<'a>(settings: &'a Settings, key: &str) -> Option<&'a Value> {
    settings.all.iter().find(|setting| setting.key == key)?.value.as_ref()
}

fn overrides_login(settings: &Settings) -> bool {
    matches!(value(settings, PROPERTY), Some(Value::List(lines)) if lines.iter().any(|line| is_about_login(line)))
}

fn is_about_login(property: &str) -> bool {
    ["security.", "sasl.", "ssl."]
        .iter()
        .any(|prefix| property.starts_with(prefix))
}
