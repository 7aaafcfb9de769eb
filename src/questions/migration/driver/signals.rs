//! Inputs of Kafka's migration driver (`KRaftMigrationDriver.java`) that are visible from outside.
//! `None` always means unknown.

use crate::kafka::releases::metadata_version::level;
use crate::rules::prelude::*;

/// Minor release of a Kafka 3.x leader, from 4 to 9.
pub(crate) fn leaders_minor(view: &ClusterView<'_>) -> Option<u8> {
    let api_versions = view.live_leader().ok()?.node.versions()?;
    let (oldest, newest) = api_versions.releases()?;
    if oldest == newest { oldest.minor_of_3() } else { None }
}

/// Kafka 3.9 also allows `controller.quorum.bootstrap.servers` without `controller.quorum.voters`.
pub(crate) fn voters_are_configured(view: &ClusterView<'_>) -> Option<bool> {
    if leaders_minor(view).is_some_and(|minor| minor < 9) {
        return Some(true);
    }
    let has_voters = |configs: &Configs| configs.value("controller.quorum.voters").is_some();
    // A broker without the migration flag has neither property, because it doesn't connect to controllers.
    let has_quorum =
        |configs: &&Configs| has_voters(configs) || configs.value("controller.quorum.bootstrap.servers").is_some();
    let mut configs = view
        .probe
        .nodes
        .iter()
        .flat_map(|node| &node.configs.result)
        .filter(has_quorum)
        .peekable();
    configs.peek()?;
    Some(configs.any(has_voters))
}

/// The configured `inter.broker.protocol.version` and the matching level of `metadata.version`.
pub fn protocol_version<'a>(view: &ClusterView<'a>, id: NodeId) -> Option<(&'a str, i16)> {
    let value = view
        .broker(id)
        .ok()?
        .0
        .configs
        .result
        .as_ref()
        .ok()?
        .value("inter.broker.protocol.version")?;
    Some((value, level(value)?))
}

/// Milliseconds since the last change, by the log's own timestamps.
pub(crate) fn unchanged_for(view: &ClusterView<'_>) -> Option<i64> {
    let log = view.log().ok()?.records;
    Some(log.last_append.saturating_sub(log.last_change?))
}

/// Milliseconds since the last broker registration or later change, by the log's own timestamps. A new leader is also a
/// change, because its migration driver starts from the beginning.
pub(crate) fn since_last_registration(view: &ClusterView<'_>) -> Option<i64> {
    let log = view.log().ok()?.records;
    let since_registration = log
        .last_append
        .saturating_sub(log.brokers.iter().map(|broker| broker.at).max()?);
    Some(unchanged_for(view).map_or(since_registration, |since_change| since_change.min(since_registration)))
}
