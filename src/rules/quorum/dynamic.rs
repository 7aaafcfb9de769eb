//! Whether the quorum is static or dynamic (KIP-853), and whether it can become dynamic.

use crate::probe::snapshot::ApiVersions;
use crate::rules::brokers::members::EVERY_BROKER_FOUND;
use crate::rules::prelude::*;
use crate::rules::settings::reported::{VOTERS, configs};

pub const HAS_STATIC_LIST: Signal<bool> = signal(VOTERS, |view, subject| {
    let (configs, evidence) = configs(view, subject)?;
    measured(configs.value(VOTERS).is_some(), evidence)
});

pub(crate) fn is_dynamic(view: &ClusterView<'_>) -> Truth {
    QUORUM_IS_DYNAMIC.truth(view, Subject::Quorum)
}

/// Only voters of a dynamic quorum have directory ids. The finalized `kraft.version` proves nothing, because Kafka 3.9
/// accepts 1 without an effect.
pub const QUORUM_IS_DYNAMIC: Signal<bool> = signal("directory ids of all voters", |view, _| {
    let leader = view.live_leader()?;
    measured(leader.quorum_info.is_dynamic(), leader.evidence("CurrentVoters"))
});

/// Kafka 4.1 and newer can turn a static quorum into a dynamic one.
pub(crate) fn can_become_dynamic(view: &ClusterView<'_>) -> bool {
    let is_new_enough = |node: &Node| {
        let releases = node.versions().and_then(ApiVersions::releases);
        releases.is_some_and(|(oldest, _)| oldest.minor() >= (4, 1))
    };
    let all_known = EVERY_BROKER_FOUND.truth(view, Subject::Quorum).is_proven();
    view.live_leader().is_ok() && all_known && view.nodes().all(|(_, node)| is_new_enough(node))
}

/// Whether the question is about a step that adds a voter. Further controllers can then follow.
pub(crate) fn is_growing(view: &ClusterView<'_>, occasion: Occasion<'_>) -> bool {
    let is_no_voter = |node: &Subject| matches!(node, Subject::Controller(id) if !view.voters.contains(id));
    view.proposal.is_provisioning() || occasion.nodes.iter().chain(&view.proposal.file_of).any(is_no_voter)
}
