//! Finds the authorities whose clients a node would newly admit.

use std::collections::BTreeMap;

use crate::kafka::server_properties::ServerProperties;
use crate::kafka::server_properties::settings::{Settings, TRUSTSTORE, of_listener};

/// `before` are the lines of the last start, and `started` is their file. Without that file, the former truststore is
/// opened with the password of the next one. A store that can't be read shows no change.
pub(super) fn newly_trusted(
    before: &Settings,
    started: Option<&ServerProperties>,
    after: &Settings,
    next: &ServerProperties,
) -> BTreeMap<String, String> {
    let former = |listener: &str| {
        if let Some(started) = started {
            return started.authorities(listener);
        }
        let location = before.value(&before.name_for(listener, TRUSTSTORE))?;
        let line = (of_listener(listener, TRUSTSTORE), location.to_owned());
        next.clone().with_overrides(&[line]).authorities(listener)
    };
    let mut found = BTreeMap::new();
    for listener in with_certificates(after) {
        // A new listener may trust what any other one does.
        let mut peers = with_certificates(before);
        peers.retain(|other| *other == listener || !before.opens(&listener));
        let known: Option<Vec<_>> = peers.iter().map(|it| former(it)).collect();
        if let Some(known) = known.filter(|it| !it.is_empty()) {
            let own = next.authorities(&listener).into_iter().flatten();
            found.extend(own.filter(|(key, _)| known.iter().all(|it| !it.contains_key(key))));
        }
    }
    found
}

fn with_certificates(settings: &Settings) -> Vec<String> {
    let names = settings.listeners().into_iter().map(|it| it.name);
    names.filter(|name| settings.asks_for_certificate(name)).collect()
}
