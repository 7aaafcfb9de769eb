//! Inputs of Kafka's migration driver (`KRaftMigrationDriver.java`) that are visible from outside.
//! `None` always means unknown.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::kafka::releases::metadata_version::level;
use crate::probe::snapshot::{ApiVersions, Configs, NodeId, Topics};
use crate::signals::view::ClusterView;

/// Minor release of a Kafka 3.x leader, from 4 to 9.
pub(crate) fn leaders_minor(view: &ClusterView<'_>) -> Option<u8> {
    let api_versions = view.live_leader().ok()?.node.versions()?;
    let (oldest, newest) = api_versions.releases()?;
    if oldest == newest { oldest.minor_of_3() } else { None }
}

/// Finalized level, from the metadata log or else from `ApiVersions`.
pub(crate) fn metadata_version(view: &ClusterView<'_>) -> Option<i16> {
    let finalized_level = |api_versions: &ApiVersions| api_versions.features.epoch.and(api_versions.features.finalized);
    let reported_level = || {
        let leader = view.live_leader().ok().map(|leader| leader.node);
        let nodes = leader.into_iter().chain(view.index.controllers.values().copied()).chain(view.brokers());
        nodes.flat_map(|node| &node.api_versions.result).find_map(finalized_level)
    };
    view.log().ok().and_then(|log| log.metadata_version()).or_else(reported_level)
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
    let mut configs = view.probe.nodes.iter().flat_map(|node| &node.configs.result).filter(has_quorum).peekable();
    configs.peek()?;
    Some(configs.any(has_voters))
}

/// The configured `inter.broker.protocol.version` and the matching level of `metadata.version`.
pub fn protocol_version<'a>(view: &ClusterView<'a>, id: NodeId) -> Option<(&'a str, i16)> {
    let value = view.broker(id).ok()?.0.configs.result.as_ref().ok()?.value("inter.broker.protocol.version")?;
    Some((value, level(value)?))
}

/// Brokers that have replicas, with their topics. `None` if unknown, as in older recordings.
pub(crate) fn assigned<'a>(view: &ClusterView<'a>) -> Option<BTreeMap<NodeId, Vec<&'a Arc<str>>>> {
    let topic_lists: Vec<&Topics> = view.brokers().flat_map(|node| &node.topics.result).collect();
    let lists = topic_lists.iter().map(|topics| topics.assigned.as_ref()).collect::<Option<Vec<_>>>()?;
    let mut assigned: BTreeMap<NodeId, BTreeSet<&Arc<str>>> = BTreeMap::new();
    for (id, topics) in lists.into_iter().flatten() {
        assigned.entry(*id).or_default().extend(topics);
    }
    let collect_topics = || assigned.into_iter().map(|(id, topics)| (id, topics.into_iter().collect())).collect();
    (!topic_lists.is_empty()).then(collect_topics)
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
    let since_registration = log.last_append.saturating_sub(log.brokers.iter().map(|broker| broker.at).max()?);
    Some(unchanged_for(view).map_or(since_registration, |since_change| since_change.min(since_registration)))
}
