//! All advice about a disk that is lost, or might be. `rescue.rs` has the commands that elect other replicas.
//!
//! From another host, an empty disk is only a possibility, which the advice for a start mentions. On the host of the node,
//! `disk-fits` has seen it. Both print the format command only if no other broker would delete a record.

use std::collections::BTreeSet;

use crate::facts::cluster::required_cluster_id;
use crate::facts::generation;
use crate::facts::mode::is_registered_in;
use crate::facts::subject::count_nodes;
use crate::kafka::server_properties::settings::VOTERS;
use crate::probe::snapshot::Generation;
use crate::probe::snapshot::trial::{Directory, cluster_id_of};
use crate::rules::commands::{file_of_question, format_storage, is_cluster_id};
use crate::rules::migration::formatted_disks::effect_on_rollback;
use crate::rules::prelude::*;
use crate::rules::replicas::last_copy::{
    LastCopy, Rescue, held_by, last_copies, may_start_empty, rule_out_unseen_copies,
};
use crate::rules::server_file::missing_records::missing_last_copies;
use crate::rules::server_file::{NextFile, disks};

const READ_LOST_DISK: &str = "read-lost-disk";

/// The arguments of this script are the file, and then its lines. It never overwrites a file.
const WRITE_NEW_FILE: &str = r#"set -C; file=$1; shift; printf "%s\n" "$@" >"$file""#;

/// What to beware of when these nodes start. `mode` is `None` if they keep their mode.
pub(crate) fn before_start(nodes: &[Subject], mode: Option<Mode>, view: &ClusterView<'_>) -> Vec<Caution> {
    let controllers = &view.known_controllers;
    let has_all_controllers = controllers.iter().all(|id| nodes.contains(&Subject::Controller(*id)));
    let mut cautions = if has_all_controllers && !controllers.is_empty() {
        without_controllers(view)
    } else {
        Vec::new()
    };
    let copies = last_copies(view);
    let last_replicas = last_replicas(nodes, &copies);
    // If several nodes are down at once, they have a common cause, such as a power failure.
    let single = nodes.first().and_then(|node| node.id());
    let single = single.filter(|_| count_nodes(nodes) == 1 && last_replicas.is_empty());
    match single.and_then(|id| if_replaced(id, mode, view)) {
        Some(new_disk) => cautions.extend(new_disk),
        None => cautions.extend(last_replicas.into_iter().chain(unknown_replicas(nodes, &copies, view))),
    }
    if nodes.iter().all(|node| has_intact_disk(*node, view)) {
        cautions.retain(|caution| caution.when != Some(When::DiskLost));
    }
    cautions
}

/// `None` if the node only needs its start, or if a format isn't known to be safe.
fn if_replaced(id: NodeId, mode: Option<Mode>, view: &ClusterView<'_>) -> Option<Vec<Caution>> {
    if view.known_controllers.contains(&id) {
        return replace_controller(id, view).map(|caution| vec![caution]);
    }
    // A ZooKeeper broker needs no format, and a directory that is formatted for KRaft would break the end of a rollback.
    let runs_kraft = is_registered_in(view, id, BrokerMode::Kraft).is_proven() || view.phase().is_without_zookeeper();
    let needs_format = runs_kraft && mode.is_none_or(Mode::is_kraft);
    let is_safe = is_only_broker(id, view) || held_by(view, id).is_ok();
    (needs_format && is_safe).then(|| format(view, "FILE", Bearing::Background))
}

fn is_only_broker(id: NodeId, view: &ClusterView<'_>) -> bool {
    view.log().is_ok() && view.known_brokers.iter().all(|other| *other == id)
}

fn replace_controller(id: NodeId, view: &ClusterView<'_>) -> Option<Caution> {
    let question = Question::gate("replace-controller").about_id(Some(Subject::Controller(id)));
    let follow = Caution::repair("replace-controller", "If its disk was replaced, follow {question}.");
    let has_other_copy = view.live_leader().is_ok();
    has_other_copy.then(|| follow.when(When::DiskLost).refers_to(question))
}

/// The command and its effect have the same bearing, so that no answer shows one without the other.
fn format(view: &ClusterView<'_>, file: &str, bearing: Bearing) -> Vec<Caution> {
    let template = "If a disk was replaced, first run {command}, and chown -R the directory to the user of Kafka.";
    let command = format_storage(view, file).arg("--ignore-formatted");
    let cautions = [
        Some(Caution::repair("format-disk", template).command(command)),
        effect_on_rollback(view),
    ];
    let in_case_of_loss = |caution: Caution| Caution {
        bearing,
        ..caution.when(When::DiskLost)
    };
    cautions.into_iter().flatten().map(in_case_of_loss).collect()
}

/// The repair of `disk-fits` for a node whose directory is empty, or lacks last copies.
pub(crate) const BRING_DISK_BACK: Remedy = Remedy::new(
    "correct-directories",
    "Mount the right disk of {nodes} with all its data, or correct its log directories.",
)
.kind(RemedyKind::StartWithDisk)
.cautions(|view, _| NextFile::of_question(view).map_or_default(if_really_lost));

/// Whether the host of a node that has run before shows that its data is gone.
pub(crate) fn is_data_missing(file: NextFile<'_, '_>) -> bool {
    let is_first_start = file.is_new_broker() || file.is_new_controller() || file.is_replacement();
    !is_first_start && (disks::has_empty_directory(file) || !missing_last_copies(file).is_empty())
}

fn if_really_lost(file: NextFile<'_, '_>) -> Vec<Caution> {
    let (view, id) = (file.view, file.id());
    if file.settings.mode().is_controller() {
        let template = "If the disk is lost, start the other controllers first. If no controller has its disk, read \
            kraft-check explain controllers before you format one.";
        let without_leader = || Caution::repair("read-controllers", template).when(When::DiskLost);
        return vec![replace_controller(id, view).unwrap_or_else(without_leader)];
    }
    let copies = last_copies(view);
    let own: Vec<_> = copies.iter().filter(|copy| copy.holders.contains(&id)).collect();
    if !own.is_empty() {
        return Vec::from_iter(after_loss(&own).map(|caution| Caution {
            bearing: Bearing::Repair,
            ..caution
        }));
    }
    if !may_start_empty(view, id) && !is_only_broker(id, view) {
        let template = "If the disk is lost, start all other nodes, and ask again a minute later, as a user who may \
            describe all topics. Until then, an empty disk could make the other brokers delete their copies.";
        return vec![Caution::repair("start-others-first", template).when(When::DiskLost)];
    }
    if file.settings.mode().is_kraft() {
        return format(view, file_of_question(view), Bearing::Repair);
    }
    let template =
        "If the disk is new, add the acceptance below. The broker then copies its partitions, and needs no format.";
    vec![Caution::repair("start-empty", template).when(When::DiskLost)]
}

/// The repair of `disk-fits` for directories that only lack their `meta.properties`, as after a cleanup of `/tmp`.
pub(crate) const RESTORE_META: Remedy = Remedy::new(
    "restore-meta-properties",
    "If this is the data of {nodes}, write its meta.properties again with {commands}. Then ask again.",
)
.when(When::DiskIntact)
.commands(|view, _| NextFile::of_question(view).and_then(restore_meta).unwrap_or_default());

/// `None` unless a directory has lost the file, and all its values are known. `kafka-storage.sh format` would give the
/// directory another id, and a broker the format that a rollback can't use.
pub(crate) fn restore_meta(file: NextFile<'_, '_>) -> Option<Vec<ToolCommand>> {
    let directories = disks::without_meta(file);
    if directories.is_empty() || file.is_new_broker() || file.is_new_controller() {
        return None;
    }
    let all = &file.trial.host.as_ref()?.directories;
    let cluster = required_cluster_id(file.view).or_else(|| cluster_id_of(all));
    let cluster = cluster.filter(|id| is_cluster_id(id))?;
    let mode = file.settings.mode();
    let can_return = !mode.is_kraft() || !mode.is_controller() && !file.view.phase().is_without_zookeeper();
    let (version, key) = if can_return { (0, "broker.id") } else { (1, "node.id") };
    let write = |directory: &&Directory| {
        let lines = [
            format!("version={version}"),
            format!("{key}={}", file.id()),
            format!("cluster.id={cluster}"),
        ];
        let former_id = former_directory_id(file, directory, all).filter(|id| is_cluster_id(id));
        if former_id.is_none() && needs_directory_id(file) {
            return None;
        }
        let command = ToolCommand::local(Tool::Shell).args(["-c", WRITE_NEW_FILE, "sh"]);
        let command = command.arg(format!("{}/meta.properties", directory.path)).args(lines);
        Some(command.args(former_id.map(|id| format!("directory.id={id}"))))
    };
    directories.iter().map(write).collect()
}

/// A dynamic quorum knows a voter by the id of its directory.
fn needs_directory_id(file: NextFile<'_, '_>) -> bool {
    let leader = file.view.live_leader();
    let is_dynamic = leader.map_or(!file.settings.has(VOTERS), |it| it.quorum_info.is_dynamic());
    file.settings.mode().is_controller() && is_dynamic
}

/// The id of this directory in the quorum, or the only one in the broker's registration that no other directory has.
fn former_directory_id<'a>(file: NextFile<'_, 'a>, directory: &Directory, all: &[Directory]) -> Option<&'a str> {
    let of_voter = file.view.live_leader().ok()?.quorum_info.directories.get(&file.id());
    if of_voter.is_some() && directory.usage.metadata_bytes.is_some() {
        return of_voter.map(String::as_str);
    }
    let known: Vec<&String> = all.iter().filter_map(|it| it.meta()?.directory_id.as_ref()).collect();
    let registered = &file.view.log().ok()?.broker(file.id())?.log_dirs;
    match *registered.iter().filter(|id| !known.contains(id)).collect::<Vec<_>>() {
        [id] if disks::without_meta(file).len() == 1 => Some(id),
        _ => None,
    }
}

/// Whether the host of the node shows its id in every log directory.
fn has_intact_disk(node: Subject, view: &ClusterView<'_>) -> bool {
    let Some(host) = NextFile::of(view, node).and_then(|file| file.trial.host.as_ref()) else {
        return false;
    };
    let mut ids = host.directories.iter().map(|directory| directory.meta()?.node_id);
    !host.directories.is_empty() && ids.all(|id| id == node.id())
}

/// Whether none of these nodes may start with an empty disk.
pub(crate) fn need_their_disks(nodes: &[Subject], view: &ClusterView<'_>) -> bool {
    let holders: BTreeSet<NodeId> = last_copies(view).into_iter().flat_map(|copy| copy.holders).collect();
    nodes
        .iter()
        .filter_map(|node| node.id())
        .all(|id| holders.contains(&id))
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
        let template = "If a disk is lost, start the other brokers, wait a minute, and ask again.";
        Caution::requirement("start-others-first", "disk-fits", template)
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
