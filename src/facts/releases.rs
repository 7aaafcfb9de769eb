//! The releases that the nodes run, and their `metadata.version`.

use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::view::ClusterView;
use crate::facts::{Measurement, Signal, api_versions_evidence, measured, signal, unknown};
use crate::kafka::TargetRelease;
use crate::kafka::releases::Minor;
use crate::kafka::releases::metadata_version::release;
use crate::probe::snapshot::{ApiVersions, ErrorKind, Node, Release};

/// Finalized level, from the metadata log or else from `ApiVersions`.
pub(crate) fn metadata_version(view: &ClusterView<'_>) -> Option<i16> {
    let finalized_level = |api_versions: &ApiVersions| api_versions.features.epoch.and(api_versions.features.finalized);
    let reported_level = || {
        let leader = view.live_leader().ok().map(|leader| leader.node);
        let nodes = leader
            .into_iter()
            .chain(view.index.controllers.values().copied())
            .chain(view.brokers());
        nodes
            .flat_map(|node| &node.api_versions.result)
            .find_map(finalized_level)
    };
    view.log()
        .ok()
        .and_then(|log| log.metadata_version())
        .or_else(reported_level)
}

/// Whether Confluent Server has finalized its own feature instead of `metadata.version`. No table of its levels is
/// public.
pub(crate) fn has_confluent_level(view: &ClusterView<'_>) -> Truth {
    view.log_shows(|log| {
        log.metadata_version().is_none()
            && log
                .records
                .features
                .iter()
                .any(|(name, _)| name == "confluent.metadata.version")
    })
}

/// The release of the question, or else the newest that any node runs.
pub(crate) fn target(view: &ClusterView<'_>) -> Option<Minor> {
    let newest = || newest_level(view).map(|level| Release::of_level(level).minor());
    view.proposal.upgrade_to.map(TargetRelease::minor).or_else(newest)
}

/// The oldest release that the node can have. Zero if unknown, so that every change since then counts.
pub(crate) fn running(view: &ClusterView<'_>, subject: Subject) -> Minor {
    let versions = view.node(subject).ok().and_then(Node::versions);
    versions
        .and_then(ApiVersions::releases)
        .map_or_default(|(oldest, _)| oldest.minor())
}

/// The highest `metadata.version` that any node supports.
pub(crate) fn newest_level(view: &ClusterView<'_>) -> Option<i16> {
    view.nodes().filter_map(|(_, node)| highest_level(node)).max()
}

fn highest_level(node: &Node) -> Option<i16> {
    node.versions()?.features.supported.map(|(_, highest)| highest)
}

/// Whether the node supports the highest `metadata.version` that any node supports.
pub const SUPPORTS_NEWEST_LEVEL: Signal<bool> = signal("highest metadata.version", |view, subject| {
    let node = view.node(subject)?;
    let evidence = api_versions_evidence(node, "SupportedFeatures");
    match highest_level(node) {
        Some(level) => measured(Some(level) == newest_level(view), evidence),
        None => unknown(ErrorKind::NotShown, "the node reports no metadata.version", evidence),
    }
});

pub const NEWEST_LEVEL_FINALIZED: Signal<bool> = signal("finalized metadata.version", |view, _| {
    let (Some(finalized), Some(newest)) = (metadata_version(view), newest_level(view)) else {
        return unknown(ErrorKind::NotLoaded, "no node reports its metadata.version", None);
    };
    let name = |level| release(level).map_or_else(|| level.to_string(), ToOwned::to_owned);
    let example = format!("{} instead of {}", name(finalized), name(newest));
    Ok(Measurement::new(finalized >= newest, None).with_examples([example]))
});
