//! Why a node that is down might not start. Only its host shows the reason.

use std::collections::BTreeSet;

use crate::facts::generation;
use crate::facts::mode::{is_on_zookeeper, is_registered_in};
use crate::facts::releases::{NEWEST_LEVEL_FINALIZED, metadata_version};
use crate::facts::subject::{Subject, count_nodes, join};
use crate::facts::values::{BrokerMode, Phase};
use crate::facts::view::ClusterView;
use crate::framework::bearing::Bearing;
use crate::framework::caution::{Caution, When};
use crate::framework::question::Question;
use crate::kafka::releases::metadata_version::{level_name, release};
use crate::kafka::server_properties::settings::Mode;
use crate::probe::snapshot::{Generation, NodeId};
use crate::rules::brokers::members::finish_removal;
use crate::rules::commands::format_storage;
use crate::rules::migration::formatted_disks::effect_on_rollback;
use crate::rules::replicas::last_copy::{LastCopy, Rescue, held_by, last_copies, rule_out_unseen_copies};
use crate::rules::replicas::placement::HAS_REPLICAS;
use crate::rules::server_file::NextFile;

const READ_LOST_DISK: &str = "read-lost-disk";

/// What to beware of when these nodes start. `mode` is `None` if they keep their mode.
pub(crate) fn obstacles(nodes: &[Subject], mode: Option<Mode>, view: &ClusterView<'_>) -> Vec<Caution> {
    // If several nodes are down at once, they have a common cause, such as a power failure.
    let single = if count_nodes(nodes) == 1 {
        nodes.first().and_then(|node| node.id())
    } else {
        None
    };
    let mut cautions = disk_obstacles(nodes, single, view);
    let may_be_full = !cautions.is_empty() && single.is_some_and(|id| view.knows_broker(id));
    if nodes.iter().all(|node| has_intact_disk(*node, view)) {
        cautions.retain(|caution| caution.when != Some(When::DiskLost));
    } else if mode.is_some_and(|mode| !mode.is_kraft()) {
        // A ZooKeeper broker can start with an empty directory. A directory that is formatted for KRaft would break the
        // end of a rollback.
        cautions.retain(|caution| !formats_disk(caution));
    } else if cautions.iter().any(formats_disk) {
        cautions.extend(effect_on_rollback(view).map(|caution| caution.when(When::DiskLost)));
    }
    cautions.extend(single.and_then(|_| older_release(view)));
    cautions.extend(single.and_then(|id| lost_host(id, view)));
    cautions.extend(single.and_then(|id| damaged_metadata(id, view)));
    cautions.extend(single.and_then(|id| former_session(id, view)));
    // A broker that is down doesn't report its free space.
    let full_disk = Caution::background("check-free-space", "If it exits again, check whether its disk is full.");
    cautions.extend(may_be_full.then(|| full_disk.when(When::StartFails)));

    cautions
}

/// Whether the host of the node shows its id in every log directory.
fn has_intact_disk(node: Subject, view: &ClusterView<'_>) -> bool {
    let Some(host) = NextFile::of(view, node).and_then(|file| file.trial.host.as_ref()) else {
        return false;
    };
    let mut ids = host.directories.iter().map(|directory| directory.meta()?.node_id);
    !host.directories.is_empty() && ids.all(|id| id == node.id())
}

/// The format is the only command among the [`disk_obstacles`].
fn formats_disk(caution: &Caution) -> bool {
    !caution.commands.is_empty()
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

/// Whether none of these nodes may start with an empty disk.
pub(crate) fn need_their_disks(nodes: &[Subject], view: &ClusterView<'_>) -> bool {
    let holders: BTreeSet<NodeId> = last_copies(view).into_iter().flat_map(|copy| copy.holders).collect();
    nodes
        .iter()
        .filter_map(|node| node.id())
        .all(|id| holders.contains(&id))
}

fn disk_obstacles(nodes: &[Subject], single: Option<NodeId>, view: &ClusterView<'_>) -> Vec<Caution> {
    let controllers = &view.known_controllers;
    let has_all_controllers = controllers.iter().all(|id| nodes.contains(&Subject::Controller(*id)));
    let mut cautions = if has_all_controllers && !controllers.is_empty() {
        without_controllers(view)
    } else {
        Vec::new()
    };
    let copies = last_copies(view);
    let last_replicas = last_replicas(nodes, &copies);
    if last_replicas.is_empty()
        && let Some(new_disk) = single.and_then(|id| new_disk(id, view))
    {
        cautions.push(new_disk);
    } else {
        cautions.extend(last_replicas);
        cautions.extend(unknown_replicas(nodes, &copies, view));
    }
    cautions
}

/// The cautions for the start of all controllers. Only the controllers know the address of ZooKeeper once every broker
/// runs KRaft.
pub(crate) fn without_controllers(view: &ClusterView<'_>) -> Vec<Caution> {
    // With formatted controllers, the brokers drop all their replicas.
    let lost = "If the disks of all controllers are lost, read kraft-check explain controllers before you format one.";
    let mut cautions = vec![Caution::repair("read-controllers", lost).when(When::DiskLost)];
    let may_migrate = view
        .brokers()
        .any(|node| generation(node).is_some_and(|it| it != Generation::KraftOnly));
    if may_migrate && view.probe.zookeeper.result.is_err() {
        let template = "A controller with the migration flag exits unless ZooKeeper responds.";
        cautions.push(Caution::repair("needs-zookeeper", template));
    }
    cautions
}

/// The cautions for nodes that have the last copy of a partition. They also apply to a broker that uses ZooKeeper,
/// which starts with an empty disk without any command.
fn last_replicas(nodes: &[Subject], copies: &[LastCopy<'_>]) -> Vec<Caution> {
    let is_starting = |id: &NodeId| nodes.iter().any(|node| node.id() == Some(*id));
    let copies: Vec<_> = copies
        .iter()
        .filter(|copy| copy.holders.iter().any(is_starting))
        .collect();
    if copies.is_empty() {
        return Vec::new();
    }
    let holders: BTreeSet<NodeId> = copies
        .iter()
        .flat_map(|copy| &copy.holders)
        .copied()
        .filter(is_starting)
        .collect();
    let partitions: Vec<String> = copies.iter().map(|copy| copy.partition.to_string()).collect();
    let template =
        "Don't start {nodes} with an empty disk, because the other brokers would delete their copies of {partitions}.";
    let keep_disk = Caution::requirement("keep-disk", "disk-fits", template).with("partitions", join(&partitions));
    let keep_disk = keep_disk.about(holders.into_iter().map(Subject::Broker).collect());
    [Some(keep_disk), after_loss(&copies)].into_iter().flatten().collect()
}

/// What to do if the disk with a last copy is lost. `None` if a separate action rescues the partitions.
fn after_loss(copies: &[&LastCopy<'_>]) -> Option<Caution> {
    if copies.iter().any(|copy| matches!(copy.rescue, Rescue::Elect(_))) {
        return None;
    }
    let caution = if copies.iter().any(|copy| copy.rescue == Rescue::Later) {
        let template = "If a disk is lost, start the other brokers, wait a minute, and run {question} again.";
        Caution::requirement("start-others-first", "disk-fits", template).refers_to(Question::status())
    } else {
        Caution::requirement(
            READ_LOST_DISK,
            "disk-fits",
            "If the disk is lost, follow kraft-check explain lost-disk.",
        )
    };
    Some(caution.when(When::DiskLost))
}

/// While the partitions aren't known, any broker can have the last in-sync replica of one.
fn unknown_replicas(nodes: &[Subject], copies: &[LastCopy<'_>], view: &ClusterView<'_>) -> Option<Caution> {
    let holders: BTreeSet<&NodeId> = copies.iter().flat_map(|copy| &copy.holders).collect();
    let brokers = nodes
        .iter()
        .filter(|node| matches!(node, Subject::Broker(_)))
        .filter_map(|node| node.id());
    let others: Vec<NodeId> = brokers.filter(|id| !holders.contains(id)).collect();
    let is_unknown = !others.is_empty() && rule_out_unseen_copies(view, &others).is_err();
    let caution = Caution::requirement(
        READ_LOST_DISK,
        "disk-fits",
        "If a disk was replaced, first read kraft-check explain lost-disk.",
    );
    is_unknown.then(|| caution.when(When::DiskLost))
}

/// What to do if the disk of the node was replaced. A broker that uses ZooKeeper needs no formatted disk.
fn new_disk(id: NodeId, view: &ClusterView<'_>) -> Option<Caution> {
    if view.known_controllers.contains(&id) {
        let question = Question::gate("replace-controller").about_id(Some(Subject::Controller(id)));
        let follow = Caution::repair("replace-controller", "If its disk was replaced, follow {question}.");
        return view
            .live_leader()
            .is_ok()
            .then(|| follow.when(When::DiskLost).refers_to(question));
    }
    let is_registered = is_registered_in(view, id, BrokerMode::Kraft).is_proven();
    if !is_registered && !view.phase().is_without_zookeeper() {
        return None;
    }
    let is_only_broker = view.log().is_ok() && view.known_brokers.iter().all(|other| *other == id);
    let format = Caution::background(
        "format-disk",
        "If a disk was replaced, first run {command}, and chown -R the directory to the user of Kafka.",
    );
    let format = format
        .when(When::DiskLost)
        .command(format_storage(view, "FILE").arg("--ignore-formatted"));
    (is_only_broker || held_by(view, id).is_ok()).then_some(format)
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
