//! Signs of a broker that no broker lists.

use std::collections::BTreeMap;

use crate::facts::view::ClusterView;
use crate::facts::{Known, unknown};
use crate::probe::snapshot::{ErrorKind, NodeId};

/// Confirms metrics that count no unlisted broker. Metrics have no cluster id, so they only count if no node
/// contradicts them.
pub(crate) fn rule_out_unlisted_brokers(view: &ClusterView<'_>) -> Known<()> {
    let is_unlisted = |id: &NodeId| !view.known_brokers.contains(id);
    let contradiction = |id: NodeId, sign: &str| {
        let message = format!("node {id} {sign}, but no broker lists it, so --metrics might belong to another cluster");
        unknown(ErrorKind::Ambiguous, message, None)
    };
    let assigned = view
        .brokers()
        .flat_map(|node| &node.topics.result)
        .flat_map(|topics| &topics.assigned);
    if let Some(id) = assigned.flat_map(BTreeMap::keys).copied().find(is_unlisted) {
        return contradiction(id, "has replicas");
    }
    let leader = view.live_leader()?;
    let mut observers = leader.quorum_info.observers.iter().map(|observer| observer.id);
    let is_fetching = |id: &NodeId| leader.is_live_observer(*id) && !view.index.controllers.contains_key(id);
    match observers.find(|id| is_unlisted(id) && is_fetching(id)) {
        Some(id) => contradiction(id, "fetches the metadata"),
        None => Ok(()),
    }
}
