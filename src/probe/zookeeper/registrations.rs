//! Finds brokers that only ZooKeeper knows, such as one without the migration flag after the metadata migration.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::kafka::security::Security;
use crate::kafka::server_properties::settings::Listener;
use crate::probe::snapshot::{Endpoint, Error, NodeId};
use crate::probe::zookeeper::session::{ZNODES_AT_ONCE, Znode};

#[derive(Deserialize)]
struct Listeners {
    #[serde(default)]
    endpoints: Vec<String>,
    #[serde(default)]
    listener_security_protocol_map: BTreeMap<String, String>,
}

/// The paths of the entries in `/brokers/ids` that aren't `known`.
pub(super) fn others(children: Znode, known: &[NodeId]) -> Result<BTreeMap<NodeId, String>, Error> {
    let ids = children
        .children()?
        .into_iter()
        .flatten()
        .filter_map(|name| name.parse().ok());
    Ok(ids
        .filter(|id| !known.contains(id))
        .take(ZNODES_AT_ONCE)
        .map(|id| (id, format!("/brokers/ids/{id}")))
        .collect())
}

pub(super) fn endpoint(registration: &[u8], security: &Security) -> Option<Endpoint> {
    let Listeners {
        endpoints,
        listener_security_protocol_map: protocols,
    } = serde_json::from_slice(registration).ok()?;
    let is_ours = |protocol: &String| {
        protocol.ends_with("SSL") == security.tls.is_some() && protocol.starts_with("SASL") == security.login.is_some()
    };
    endpoints
        .iter()
        .filter_map(|it| Listener::parse(it))
        .find(|it| protocols.get(&it.name).is_some_and(is_ours))?
        .endpoint()
}
