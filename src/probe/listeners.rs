//! The listeners in the settings that a node has reported.

use crate::kafka::server_properties::settings::ADVERTISED_LISTENERS;
use crate::probe::snapshot::{Configs, Endpoint, Node};

/// The name of the listener, or else its security protocol.
pub(crate) fn inter_broker_listener(configs: &Configs) -> &str {
    let name = configs
        .value("inter.broker.listener.name")
        .or_else(|| configs.value("security.inter.broker.protocol"));
    name.unwrap_or("PLAINTEXT")
}

/// The security protocol of the listener, in upper case.
pub(crate) fn protocol(configs: &Configs, listener: &str) -> String {
    entry(configs, "listener.security.protocol.map", ":", listener)
        .unwrap_or(listener)
        .to_ascii_uppercase()
}

/// A listener without a host accepts connections at every address of the node.
pub(crate) fn address(node: &Node, configs: &Configs, listener: &str) -> Option<Endpoint> {
    let address = [ADVERTISED_LISTENERS, "listeners"]
        .iter()
        .find_map(|name| entry(configs, name, "://", listener))?;
    let (host, port) = address.rsplit_once(':')?;
    let host = match host.trim_matches(['[', ']']) {
        "" | "0.0.0.0" | "::" => &node.endpoint.host,
        host => host,
    };
    Endpoint::of_peer(host, port.parse().ok()?)
}

/// What follows the name of this listener in a property that has an entry for each listener.
pub(crate) fn entry<'a>(configs: &'a Configs, property: &str, separator: &str, listener: &str) -> Option<&'a str> {
    let mut entries = configs
        .value(property)?
        .split(',')
        .filter_map(|entry| entry.split_once(separator));
    entries
        .find(|(name, _)| name.trim().eq_ignore_ascii_case(listener))
        .map(|(_, value)| value.trim())
}
