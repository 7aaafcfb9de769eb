//! Why a node that is down might not start. Only its host shows the reason.

use crate::facts::mode::is_on_zookeeper;
use crate::facts::releases::{NEWEST_LEVEL_FINALIZED, metadata_version};
use crate::facts::subject::count_nodes;
use crate::kafka::releases::metadata_version::{level_name, release};
use crate::rules::brokers::members::finish_removal;
use crate::rules::prelude::*;
use crate::rules::replicas::lost_disk;
use crate::rules::replicas::placement::HAS_REPLICAS;
use crate::rules::server_file::NextFile;

/// What to beware of when these nodes start. `mode` is `None` if they keep their mode.
pub(crate) fn obstacles(nodes: &[Subject], mode: Option<Mode>, view: &ClusterView<'_>) -> Vec<Caution> {
    // If several nodes are down at once, they have a common cause, such as a power failure.
    let single = if count_nodes(nodes) == 1 {
        nodes.first().and_then(|node| node.id())
    } else {
        None
    };
    let mut cautions = lost_disk::before_start(nodes, mode, view);
    let may_be_full = !cautions.is_empty() && single.is_some_and(|id| view.knows_broker(id));
    cautions.extend(single.and_then(|_| older_release(view)));
    cautions.extend(single.and_then(|id| lost_host(id, view)));
    cautions.extend(single.and_then(|id| damaged_metadata(id, view)));
    cautions.extend(single.and_then(|id| former_session(id, view)));
    // A broker that is down doesn't report its free space.
    let full_disk = Caution::background("check-free-space", "If it exits again, check whether its disk is full.");
    cautions.extend(may_be_full.then(|| full_disk.when(When::StartFails)));
    cautions
}

/// A node that exits looks like one that was stopped. Only its host shows the difference.
pub(crate) fn if_start_fails(nodes: &[Subject], view: &ClusterView<'_>) -> Caution {
    let caution = if nodes.iter().all(|node| NextFile::of(view, *node).is_some()) {
        Caution::repair(
            "read-log",
            "If its log shows why the node has failed, repair that first.",
        )
    } else {
        let template = "If a node doesn't come up, run {question} on its host, which quotes its error.";
        Caution::repair("check-file", template).refers_to(Question::status_of_file())
    };
    caution.when(When::StartFails)
}

/// The other brokers list a broker that was killed until its session in ZooKeeper has expired.
fn former_session(id: NodeId, view: &ClusterView<'_>) -> Option<Caution> {
    let broker = Subject::Broker(id);
    let is_listed = view.standing(broker).is_listed.is_proven();
    if !is_listed || !view.contact(broker).is_vacant() || !is_on_zookeeper(view, id).is_proven() {
        return None;
    }
    let template = "If it exits with NodeExists, ZooKeeper still has its former session. That expires after \
        zookeeper.session.timeout.ms, so then start it again.";
    Some(Caution::repair("await-former-session", template).when(When::StartFails))
}

/// Only an answer on the host of the controller quotes the error. A leader proves that the others have a majority.
fn damaged_metadata(id: NodeId, view: &ClusterView<'_>) -> Option<Caution> {
    let node = Subject::Controller(id);
    if !view.voters.contains(&id) || view.live_leader().is_err() || NextFile::of(view, node).is_none() {
        return None;
    }
    let template = "If it can't load its metadata log, every start fails. The other controllers have that log, so \
        follow {question}.";
    let question = Question::gate("replace-controller").about_id(Some(node));
    let caution = Caution::repair("replace-damaged-controller", template);
    Some(caution.when(When::StartFails).refers_to(question))
}

/// The way out for a broker that never comes back. Only `--expect-brokers` can suggest that.
fn lost_host(id: NodeId, view: &ClusterView<'_>) -> Option<Caution> {
    let broker = Subject::Broker(id);
    let bearing = if view.expected_brokers.contains(&id) {
        Bearing::Background
    } else {
        Bearing::Repair
    };
    let removal = finish_removal("If a broker with another id replaces it, follow {question}.")
        .refers_to(Question::gate("remove-broker").about_id(Some(broker)));
    HAS_REPLICAS
        .truth(view, broker)
        .is_proven()
        .then_some(Caution { bearing, ..removal })
}

/// Warns against a release that is too old for `metadata.version`. During an upgrade, the former release still works.
fn older_release(view: &ClusterView<'_>) -> Option<Caution> {
    let may_have_upgraded = matches!(view.phase(), Phase::Finalized | Phase::OnKraft | Phase::Unknown)
        && NEWEST_LEVEL_FINALIZED.truth(view, Subject::Quorum).is_proven();
    if !may_have_upgraded {
        return None;
    }
    let level = metadata_version(view)?;
    let template = "If it was installed again, it needs Kafka {release} or later for metadata.version {level}.";
    let caution = Caution::repair("install-release", template).when(When::Reinstalled);
    Some(
        caution
            .with("release", release(level)?.to_string())
            .with("level", level_name(level)),
    )
}
