//! The listeners of the brokers that the controllers can use during a migration.

use crate::kafka::server_properties::settings::{ADVERTISED_LISTENERS, AUTHORIZER, LISTENERS, ROLES};
use crate::probe::listeners::{entry, protocol};
use crate::rules::prelude::*;

/// Whether controllers can command the brokers through a listener that the brokers don't use between them. Each broker
/// must advertise it, and no authorizer may depend on the user that the controllers get there. A KRaft broker gets
/// no commands.
pub(crate) fn is_open_on_all_brokers(view: &ClusterView<'_>, listener: &str, own_protocol: &str) -> bool {
    let is_open = |broker: &Configs| {
        let advertised = broker
            .value(ADVERTISED_LISTENERS)
            .map_or(LISTENERS, |_| ADVERTISED_LISTENERS);
        entry(broker, advertised, "://", listener).is_some()
            && protocol(broker, listener) == own_protocol
            && (broker.value(AUTHORIZER).is_none() || broker.value(ROLES).is_some())
    };
    let mut brokers = view.brokers().flat_map(|node| &node.configs.result).peekable();
    brokers.peek().is_some() && brokers.all(is_open)
}
