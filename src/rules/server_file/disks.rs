//! Whether the node finds its data in its log directories, and can use them.
//!
//! The rules run in three rounds. The first round that finds a flaw is the last, because the later rules say nothing
//! useful about wrong directories.
//!
//! 1. `lost_directories`: the file keeps each directory that the running node reports. Any host can check this.
//! 2. `lost_id` and `identities`: the `meta.properties` in each directory belongs to this cluster, this node and this mode.
//! 3. The directories have the records that only this broker has (`missing_records.rs`), and the node can use them:
//!    permissions, free space, damaged files (`damage.rs`), duplicates, and the place of the metadata log.
//!
//! The last two rounds need the host of the node. An empty directory is expected in two cases: a new node
//! (`may_be_empty`), and a move that the operator has accepted (`is_move_accepted`).
//!
//! A disk changes while its node runs, so the node only rebuts the doubt about a directory that couldn't be read.

use std::path::Path;
use std::slice;

use crate::facts::cluster::trusted_cluster_ids;
use crate::facts::control::all_running_without_flag;
use crate::facts::listed::Listed;
use crate::facts::statements::is_data_moved;
use crate::facts::zookeeper::znodes;
use crate::kafka::server_properties::settings::{LOG_DIRS, METADATA_DIR, Mode};
use crate::kafka::server_properties::{Meta, Obstacle};
use crate::probe::snapshot::NodeKind;
use crate::probe::snapshot::trial::{Directory, DirectoryContent, DiskUsage, Host};
use crate::rules::replicas::last_copy::may_start_empty;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::server_file::{DIRECTORIES, NextFile, damage, lost_id, missing_records};

/// A node needs some blocks for its checkpoints and the first records.
const FREE_BYTES_MIN: u64 = 1024 * 1024;

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    for rule in [lost_directories, lost_id::flaws, identities] {
        let wrong = file.apply_to_file(&[(rule, &[DIRECTORIES])]);
        if !wrong.is_empty() {
            return wrong;
        }
    }
    let mut flaws = file.apply_to_file(&[
        (missing_records::flaws, &[DIRECTORIES]),
        (usage, &[]),
        (damage::flaws, &[DIRECTORIES]),
        (duplicates, &[]),
        (metadata_log, &[DIRECTORIES]),
        (earlier_attempt, &[]),
        (missing_data, &[DIRECTORIES]),
        (owner, &[]),
    ]);
    flaws.splice(0..0, file.apply(&[(unread, &[])]));
    flaws
}

pub(super) fn dropped_directories(file: NextFile<'_, '_>) -> Vec<Flaw> {
    file.apply_to_file(&[(lost_directories, &[DIRECTORIES])])
}

/// Whether a directory has the data of another node or cluster, or the file names none of the node's own.
pub(super) fn are_of_other_node(file: NextFile<'_, '_>) -> bool {
    let is_foreign = |meta: &Meta| owner_of_meta(file, meta).is_some();
    let keeps_none = |running: RunningDirectories| !running.logs.iter().any(|path| keeps_directory(file, path));
    let has_other_data = directories(file).filter_map(Directory::meta).any(is_foreign) || lost_id::find(file).is_some();
    !file.is_new_controller()
        && (has_other_data || running_directories(file).is_some_and(keeps_none))
        && flaws(file).iter().any(|flaw| flaw.is_final)
}

fn directories<'a>(file: NextFile<'a, '_>) -> impl Iterator<Item = &'a Directory> {
    file.trial.host.iter().flat_map(|host| &host.directories)
}

/// A flaw in the setting that names this directory. In the message, `rest` follows the path.
fn flaw(file: NextFile<'_, '_>, directory: &Directory, rest: &str) -> Flaw {
    let is_of_logs = file.settings.log_directories().contains(&directory.path.as_str());
    let name = if is_of_logs {
        file.settings.directories_name()
    } else {
        METADATA_DIR
    };
    file.flaw(name, format!("names {}, {rest}", directory.path))
}

fn loss(file: NextFile<'_, '_>, kind: &str, directory: &Directory) -> Listed {
    file.loss_on_disk(kind, slice::from_ref(&directory.path))
}

fn lacks_meta(directory: &Directory) -> bool {
    matches!(
        directory.content,
        DirectoryContent::Missing | DirectoryContent::WithoutMeta
    )
}

fn is_empty(directory: &Directory) -> bool {
    lacks_meta(directory) && !directory.usage.has_data
}

/// The directories that have data, but have lost their `meta.properties`.
pub(crate) fn without_meta<'a>(file: NextFile<'a, '_>) -> Vec<&'a Directory> {
    directories(file).filter(|it| lacks_meta(it) && !is_empty(it)).collect()
}

/// Whether a directory of a stopped node is empty, and no other one is wrong.
pub(crate) fn has_empty_directory(file: NextFile<'_, '_>) -> bool {
    let is_own = |it: &Directory| it.meta().is_some_and(|meta| problem_of_meta(file, meta).is_none());
    !file.trial.is_running && directories(file).any(is_empty) && directories(file).all(|it| is_empty(it) || is_own(it))
}

/// Whether a KRaft broker keeps all the directories of its last start, and gets an empty one.
pub(super) fn adds_disk(file: NextFile<'_, '_>) -> bool {
    let (empty, kept): (Vec<_>, Vec<_>) = directories(file).partition(|it| is_empty(it));
    let is_own = |it: &&Directory| it.meta().is_some_and(|meta| problem_of_meta(file, meta).is_none());
    let is_kept = |id: &String| {
        kept.iter()
            .any(|it| it.meta().is_some_and(|it| it.directory_id.as_ref() == Some(id)))
    };
    let keeps_all = match running_directories(file) {
        Some(running) => running.logs.iter().all(|path| empty.iter().all(|it| it.path != *path)),
        None => file
            .view
            .log()
            .ok()
            .and_then(|log| log.broker(file.id()))
            .is_some_and(|registration| !registration.log_dirs.is_empty() && registration.log_dirs.iter().all(is_kept)),
    };
    let is_kraft_broker = file.settings.mode().is_kraft() && file.settings.mode().is_broker();
    let has_both = !empty.is_empty() && !kept.is_empty() && kept.iter().all(is_own);
    is_kraft_broker && has_both && keeps_all && dropped_directories(file).is_empty()
}

/// The format command needs the written file, so it belongs to the step. A container runs it at its start.
pub(crate) fn awaits_format(file: NextFile<'_, '_>) -> bool {
    let is_first_start =
        file.is_new_controller() && file.is_provisioning() || file.is_new_broker() || file.is_replacement();
    is_first_start
        && (file.is_of_container() || file.trial.changes.as_ref().is_some_and(|it| !it.is_empty()))
        && directories(file).all(is_empty)
}

/// A broker that uses ZooKeeper prepares its empty directories itself.
fn may_be_empty(file: NextFile<'_, '_>) -> bool {
    awaits_format(file) || file.is_new_broker() && !file.settings.mode().is_kraft()
}

/// The node must keep each directory that it uses now. It reports them, so any host can check this. Kafka's own check
/// doesn't protect a container, because the image formats an empty directory.
fn lost_directories(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let running = match running_directories(file) {
        Some(running) if !is_move_accepted(file) => running,
        _ => return Vec::from_iter(unknown_default_of_image(file)),
    };
    let needs_metadata = file.settings.mode().uses_quorum();
    let (name, paths) = match running.metadata {
        Some(path) if needs_metadata && !keeps_directory(file, &path) => (METADATA_DIR, path),
        _ if running.logs.iter().all(|path| keeps_directory(file, path)) => return Vec::new(),
        _ => (file.settings.directories_name(), running.logs.join(",")),
    };
    vec![
        file.must_be(name, paths, ", where the node has its data")
            .cure(Cure::AcceptMove)
            .without_way_past(),
    ]
}

struct RunningDirectories {
    logs: Vec<String>,
    /// `None` if the node keeps the metadata log in its first log directory, or has no such log.
    metadata: Option<String>,
}

/// `None` if the node doesn't run, or doesn't report its settings.
fn running_directories(file: NextFile<'_, '_>) -> Option<RunningDirectories> {
    let Some(running) = file.running_settings() else {
        // Without the permission for its settings, a broker still reports its log directories.
        let disks = &file.view.node(file.node).ok()?.log_dirs.result.as_ref().ok()?.disks;
        let logs: Vec<String> = disks.iter().map(|disk| as_in_file(file, &disk.path)).collect();
        return (!logs.is_empty()).then_some(RunningDirectories { logs, metadata: None });
    };
    Some(RunningDirectories {
        logs: running.log_directories().into_iter().map(ToOwned::to_owned).collect(),
        metadata: if running.mode().uses_quorum() {
            running.value(METADATA_DIR).map(ToOwned::to_owned)
        } else {
            None
        },
    })
}

/// A broker reports absolute paths, so a relative path in the file stands for the one that ends with it.
fn as_in_file(file: NextFile<'_, '_>, reported: &str) -> String {
    let is_same = |own: &&str| Path::new(reported).ends_with(own.trim_start_matches("./"));
    let own = file.settings.log_directories().into_iter().find(is_same);
    own.unwrap_or(reported).to_owned()
}

/// On the host of the node, a link can give the directory another name.
fn keeps_directory(file: NextFile<'_, '_>, path: &str) -> bool {
    let mut former = file.trial.host.iter().flat_map(|host| &host.former_directories);
    let real_path = former
        .find(|it| it.path == path)
        .and_then(|it| it.usage.real_path.as_ref());
    let has_other_name = real_path.is_some() && directories(file).any(|it| it.usage.real_path.as_ref() == real_path);
    has_other_name
        || file
            .settings
            .directories()
            .into_iter()
            .any(|kept| Path::new(kept) == Path::new(path))
}

/// The operator moves the data while the node is stopped, so the new directories can still be empty.
fn is_move_accepted(file: NextFile<'_, '_>) -> bool {
    file.trial.is_running && is_data_moved(file.view)
}

/// Whether a file of variables leaves `log.dirs` to the image. Each image has another default.
pub(crate) fn relies_on_image(file: NextFile<'_, '_>) -> bool {
    file.settings.is_from_image(LOG_DIRS)
}

/// The value of `log.dirs` for a written file that would rely on the image. `None` if nothing shows where the data is.
pub(crate) fn directories_for_image(file: NextFile<'_, '_>) -> Option<String> {
    if let Some(running) = running_directories(file) {
        return Some(running.logs.join(","));
    }
    // A running broker stands in for a stopped node, and confirms the default that kraft-check assumes.
    let assumed = file.settings.value(LOG_DIRS)?;
    let of_broker = file.trial.reported(LOG_DIRS)?;
    (of_broker.in_file.as_deref() == Some(assumed)).then(|| assumed.to_owned())
}

/// A written file must name the directories, and a wrong guess would hide the data.
fn unknown_default_of_image(file: NextFile<'_, '_>) -> Option<Flaw> {
    let is_written = file.trial.changes.is_some();
    let flaw = Flaw::new("KAFKA_LOG_DIRS must name the volume of the node, because each image has another default");
    (is_written && relies_on_image(file)).then(|| flaw.set(LOG_DIRS, None).without_way_past())
}

fn identities(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(host) = &file.trial.host else {
        return Vec::new();
    };
    let judge = |directory: &Directory| {
        let flaw = flaw(file, directory, &problem(file, host, directory)?);
        Some(if is_empty(directory) && can_be_refilled(file) {
            flaw.losing(loss(file, "empty", directory))
        } else {
            flaw.without_way_past()
        })
    };
    host.directories.iter().filter_map(judge).collect()
}

/// A broker that uses ZooKeeper prepares a new disk itself, and copies its partitions from their leaders.
fn can_be_refilled(file: NextFile<'_, '_>) -> bool {
    !file.trial.is_running && !file.settings.mode().is_kraft() && may_start_empty(file.view, file.id())
}

fn problem(file: NextFile<'_, '_>, host: &Host, directory: &Directory) -> Option<String> {
    let mode = file.settings.mode();
    match &directory.content {
        DirectoryContent::Meta(meta) => problem_of_meta(file, meta),
        DirectoryContent::Obstacle(Obstacle::Fault(reason)) => {
            Some(format!("whose meta.properties is damaged: {reason}"))
        }
        DirectoryContent::Obstacle(Obstacle::NotTried(_)) => None,
        _ if may_be_empty(file) || is_move_accepted(file) => None,
        // A ZooKeeper broker writes `meta.properties` into an additional directory when it starts.
        _ if !mode.is_kraft() && host.directories.iter().any(|other| other.meta().is_some()) => None,
        _ if !is_empty(directory) => Some("which has data, but no meta.properties".to_owned()),
        _ if adds_disk(file) => Some("which is new, and isn't formatted".to_owned()),
        _ if file.is_new_broker() => Some("which isn't formatted".to_owned()),
        _ if !mode.is_broker() && !file.trial.is_running => Some("which isn't formatted".to_owned()),
        _ => Some("which has no meta.properties, so it isn't the data of this node".to_owned()),
    }
}

fn problem_of_meta(file: NextFile<'_, '_>, meta: &Meta) -> Option<String> {
    match owner_of_meta(file, meta) {
        Some(owner) => Some(format!("which belongs to {owner}")),
        None => is_refused_without_flag(file, meta).then(|| "which was formatted for KRaft".to_owned()),
    }
}

/// `None` if the directory can be that of the node.
fn owner_of_meta(file: NextFile<'_, '_>, meta: &Meta) -> Option<String> {
    let known = trusted_cluster_ids(file.view);
    if let Some(id) = meta
        .cluster_id
        .as_deref()
        .filter(|id| !known.is_empty() && !known.contains(id))
    {
        return Some(format!("the cluster {id}"));
    }
    meta.node_id
        .filter(|id| *id != file.id())
        .map(|id| format!("node {id}"))
}

fn is_refused_without_flag(file: NextFile<'_, '_>, meta: &Meta) -> bool {
    meta.version > 0 && file.settings.mode() == Mode::Zookeeper
}

/// Whether the broker only starts after a change of `meta.properties`.
pub(crate) fn needs_old_format(file: NextFile<'_, '_>) -> bool {
    directories(file)
        .filter_map(Directory::meta)
        .any(|meta| is_refused_without_flag(file, meta))
}

/// The directories that would stop the last restart of a rollback.
pub(crate) fn formatted_directories<'a>(file: NextFile<'a, '_>) -> Vec<&'a str> {
    let can_return = matches!(file.settings.mode(), Mode::Migration | Mode::KraftBroker)
        && !file.view.phase().is_without_zookeeper();
    if !can_return {
        return Vec::new();
    }
    directories(file)
        .filter(|it| it.meta().is_some_and(|meta| meta.version > 0))
        .map(|it| it.path.as_str())
        .collect()
}

fn usage(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(host) = &file.trial.host else {
        return Vec::new();
    };
    let judge = |directory: &Directory| match (&host.user, &host.likely_user, &directory.usage.denied) {
        (Some(_), Some(usual), Some(path)) => Some(left_by_root(file, directory, usual, path)),
        (user, ..) => unusable_directory(file, directory, user.as_deref().unwrap_or("root")),
    };
    directories(file).filter_map(judge).collect()
}

/// The node runs as root now, but has run as `user`. Nothing shows which of them starts it next.
fn left_by_root(file: NextFile<'_, '_>, directory: &Directory, user: &str, path: &str) -> Flaw {
    let clause = format!("but Kafka runs as root now, and its former user {user} can't use {path}");
    flaw(file, directory, &clause)
        .doubt()
        .cure(Cure::GiveDirectoryAfterStop {
            user: user.to_owned(),
            path: directory.path.clone(),
        })
}

/// Whether the directories are the right ones, and only their owner or mode is wrong.
pub(crate) fn only_lack_rights(file: NextFile<'_, '_>) -> bool {
    let flaws = flaws(file);
    let is_about_rights = |it: &Flaw| {
        matches!(
            it.cure,
            Some(Cure::GiveDirectory { .. } | Cure::GiveDirectoryAfterStop { .. } | Cure::AllowReading { .. })
        )
    };
    !flaws.is_empty() && flaws.iter().all(is_about_rights)
}

fn unusable_directory(file: NextFile<'_, '_>, directory: &Directory, user: &str) -> Option<Flaw> {
    let DiskUsage {
        denied,
        free_bytes,
        foreign,
        ..
    } = &directory.usage;
    if let Some(path) = denied {
        let cure = if path.starts_with(&directory.path) {
            Cure::GiveDirectory {
                user: user.to_owned(),
                path: directory.path.clone(),
            }
        } else {
            Cure::AllowReading {
                user: user.to_owned(),
                path: path.clone(),
            }
        };
        return Some(flaw(file, directory, &format!("but the user {user} can't use {path}")).cure(cure));
    }
    if free_bytes.is_some_and(|bytes| bytes < FREE_BYTES_MIN) {
        return Some(flaw(file, directory, "whose disk is full").cure(Cure::FreeSpace));
    }
    let has_partitions =
        file.settings.mode().is_broker() && file.settings.log_directories().contains(&directory.path.as_str());
    if !has_partitions {
        return None;
    }
    let name = foreign.as_ref()?;
    Some(flaw(file, directory, &format!("whose subdirectory {name} isn't a partition")).cure(Cure::MoveDirectory))
}

fn duplicates(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = Vec::new();
    for (index, later) in directories(file).enumerate() {
        let mut before = directories(file).take(index);
        flaws.extend(before.find_map(|earlier| duplicate(file, later, earlier)));
    }
    flaws
}

/// Finds a second name for the same directory, or a copied `meta.properties`.
fn duplicate(file: NextFile<'_, '_>, later: &Directory, earlier: &Directory) -> Option<Flaw> {
    if later.usage.real_path.is_some() && later.usage.real_path == earlier.usage.real_path {
        if Path::new(&later.path) == Path::new(&earlier.path) {
            return None;
        }
        return Some(flaw(
            file,
            later,
            &format!("which is the same directory as {}", earlier.path),
        ));
    }
    if later.meta()?.directory_id.as_ref()? != earlier.meta()?.directory_id.as_ref()? {
        return None;
    }
    Some(flaw(file, later, &format!("which has the directory.id of {}", earlier.path)).cure(Cure::RemoveDirectoryId))
}

/// `KafkaRaftServer.initializeLogDirs` refuses the log in any other directory.
fn metadata_log(file: NextFile<'_, '_>) -> Vec<Flaw> {
    if !file.settings.mode().is_kraft() {
        return Vec::new();
    }
    let Some(place) = file.settings.metadata_directory() else {
        return Vec::new();
    };
    let (right, wrong): (Vec<_>, Vec<_>) = directories(file)
        .filter(|it| it.usage.metadata_bytes.is_some())
        .partition(|it| Path::new(&it.path) == Path::new(place));
    let describe = |it: &Directory| {
        if right.is_empty() {
            file.must_be(METADATA_DIR, &it.path, ", where the node has its metadata log")
        } else {
            flaw(file, it, "which has a second __cluster_metadata-0").cure(Cure::MoveDirectory)
        }
    };
    wrong.into_iter().map(describe).map(Flaw::without_way_past).collect()
}

/// A new controller must not start with the metadata log of an earlier attempt to migrate.
pub(super) fn earlier_attempt(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let is_due = file.is_new_controller()
        && file.is_provisioning()
        && is_outside_present_attempt(file)
        && all_running_without_flag(file.view).is_proven();
    if !is_due {
        return Vec::new();
    }
    directories(file)
        .filter(|directory| directory.usage.metadata_bytes.is_some_and(|bytes| bytes > 0))
        .map(|directory| {
            flaw(file, directory, "which has the metadata of an earlier attempt")
                .cure(Cure::FormatAgain)
                .without_way_past()
        })
        .collect()
}

/// A controller of the present attempt has registered in the metadata log. Without a leader, the znode `/migration`
/// shows that an attempt has begun. If ZooKeeper wasn't read either, any controller that responds shows it.
fn is_outside_present_attempt(file: NextFile<'_, '_>) -> bool {
    if let Ok(log) = file.view.log() {
        return !log.records.controllers.is_empty() && log.controller(file.id()).is_none();
    }
    if file.view.live_leader().is_ok() {
        return false;
    }
    match znodes(file.view, "/migration") {
        Ok((znodes, _)) => znodes.migration.is_none(),
        Err(_) => !file.view.any_responds(NodeKind::Controller),
    }
}

/// Reports the directories that kraft-check couldn't read.
fn unread(file: NextFile<'_, '_>) -> Vec<Flaw> {
    if file.trial.is_host_unknown && !may_be_empty(file) {
        let clause = format!(
            "has no data of {} here, and nothing shows whether this is its host",
            file.node
        );
        return vec![
            file.flaw(file.settings.directories_name(), clause)
                .losing(file.loss_on_disk("elsewhere", &[]))
                .doubt()
                .cure(Cure::NameAddress),
        ];
    }
    let describe = |it: &Directory| match &it.content {
        DirectoryContent::Obstacle(Obstacle::NotTried(reason)) => Some(
            flaw(file, it, &format!("but {reason}"))
                .losing(loss(file, "unread", it))
                .doubt()
                .cure(Cure::AskOnHost),
        ),
        _ => None,
    };
    directories(file).filter_map(describe).collect()
}

/// A stopped broker doesn't report its directories. A failed disk looks like a typo, so a person decides.
fn missing_data(file: NextFile<'_, '_>) -> Vec<Flaw> {
    // `identities` reports a disk without any data.
    let has_disk = directories(file).any(|it| !is_empty(it));
    if file.trial.is_running || may_be_empty(file) || !has_disk || !file.settings.mode().is_broker() {
        return Vec::new();
    }
    let registered = file
        .view
        .log()
        .ok()
        .and_then(|log| Some(log.broker(file.id())?.log_dirs.len()))
        .unwrap_or_default();
    if let Some(empty) = directories(file).find(|directory| is_empty(directory)) {
        let flaw = flaw(file, empty, "which has no data, so it is new or misspelled");
        return vec![flaw.losing(loss(file, "new", empty)).doubt()];
    }
    if file.settings.log_directories().len() < registered {
        let clause = format!("has fewer than the {registered} directories of the last start");
        let kept = Vec::from_iter(directories(file).map(|it| it.path.clone()));
        let flaw = file.flaw(file.settings.directories_name(), clause);
        return vec![flaw.losing(file.loss_on_disk("fewer", &kept)).doubt()];
    }
    Vec::new()
}

/// The directory of a new controller that only root can use, as after `sudo kafka-storage.sh format`.
pub(crate) fn formatted_by_root<'a>(file: NextFile<'a, '_>) -> Option<&'a Directory> {
    if file.is_new_controller() {
        directory_of_root(file)
    } else {
        None
    }
}

pub(crate) fn directory_of_root<'a>(file: NextFile<'a, '_>) -> Option<&'a Directory> {
    let is_of_root = file.trial.host.as_ref()?.user.is_none();
    directories(file).find(|it| is_of_root && it.meta().is_some() && it.usage.real_path.is_some())
}

fn owner(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let user = file.trial.host.as_ref().and_then(|host| host.likely_user.clone());
    // If a node has already written to a directory of root, it runs as root.
    let is_unused =
        file.settings.mode().is_kraft() && directories(file).all(|it| it.usage.metadata_bytes.unwrap_or(0) == 0);
    let directory = if is_unused || file.is_new_controller() {
        directory_of_root(file)
    } else {
        None
    };
    let Some((directory, user)) = directory.zip(user) else {
        return Vec::new();
    };
    let clause = format!("which belongs to root, but Kafka might start as {user}");
    let cure = Cure::GiveDirectory {
        user,
        path: directory.path.clone(),
    };
    vec![flaw(file, directory, &clause).doubt().cure(cure)]
}

pub(super) fn has_no_data(file: NextFile<'_, '_>) -> bool {
    file.trial.host.is_some() && !file.trial.is_running && directories(file).all(is_empty)
}
