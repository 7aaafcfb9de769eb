//! Reads the log directories as the node will use them.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::checkpoints::{HIGH_WATERMARKS, RECOVERY_POINTS};
use super::user::{READ, SEARCH, User, WRITE};
use crate::kafka::server_properties::{Meta, Obstacle};
use crate::probe::snapshot::trial::{Directory, DirectoryContent, DiskUsage, METADATA_LOG};

use rustix::process::{FlockType, fcntl_getlk};

/// Only reads `meta.properties`, and resolves links.
pub(super) fn identify(paths: &[&str]) -> Vec<Directory> {
    let read = |path: &&str| Directory {
        path: (*path).to_owned(),
        content: content(Path::new(path)),
        usage: DiskUsage {
            real_path: real_path(Path::new(path)),
            ..DiskUsage::default()
        },
    };
    paths.iter().map(read).collect()
}

fn content(directory: &Path) -> DirectoryContent {
    let file = directory.join("meta.properties");
    let not_tried = |reason: &str| DirectoryContent::Obstacle(Obstacle::NotTried(reason.to_owned()));
    match fs::File::open(&file).map_err(|error| error.kind()) {
        Ok(_) => Meta::read(&file).map_or_else(damaged, DirectoryContent::Meta),
        Err(io::ErrorKind::PermissionDenied) => not_tried("this user can't read it"),
        Err(_) if directory.is_relative() => not_tried("the path is relative"),
        Err(_) if directory.is_dir() => DirectoryContent::WithoutMeta,
        Err(_) => DirectoryContent::Missing,
    }
}

fn damaged(reason: String) -> DirectoryContent {
    DirectoryContent::Obstacle(Obstacle::Fault(reason))
}

/// The user who owns the data. `None` if root owns everything.
pub(super) fn owner(directory: &Directory) -> Option<User> {
    ["meta.properties", ""]
        .iter()
        .find_map(|name| User::owning(&Path::new(&directory.path).join(name)))
}

/// A user other than root who has run the node. The owner of the directory proves nothing, because it can be a volume.
pub(super) fn former_user(directory: &Directory) -> Option<User> {
    let children = entries(Path::new(&directory.path));
    children
        .iter()
        .filter(|it| needed_rights(it) != 0)
        .find_map(|it| User::owning(it))
}

/// Without `user`, the node is taken to run as root.
pub(super) fn usage(directory: &Path, user: Option<&User>) -> DiskUsage {
    // A ZooKeeper broker creates a missing directory.
    let Some(existing) = directory
        .ancestors()
        .find(|it| it.exists())
        .filter(|it| it.is_absolute() || *it == directory)
    else {
        return DiskUsage::default();
    };
    let children = entries(directory);
    let log = directory.join(METADATA_LOG);
    let denied = user.filter(|user| user.id != 0).and_then(|user| {
        user.obstacle(existing, READ | WRITE | SEARCH)
            .or_else(|| first_denied(&children, user))
    });
    DiskUsage {
        real_path: real_path(directory),
        free_bytes: free_bytes(existing, user),
        metadata_bytes: log.is_dir().then(|| segment_bytes(&log)),
        denied: denied.or_else(|| (!existing.is_dir()).then(|| existing.display().to_string())),
        foreign: (children.iter())
            .find(|it| !is_of_kafka(&name(it)) && it.is_dir())
            .map(|it| name(it)),
        has_data: children.iter().any(|it| is_of_kafka(&name(it)) && it.is_dir()),
        lacks_checkpoint: ![HIGH_WATERMARKS, RECOVERY_POINTS]
            .iter()
            .any(|it| directory.join(it).exists()),
        formatted_for: None,
    }
}

/// The first entry of a log directory, or else the first file of a partition, that the user can't use.
fn first_denied(children: &[PathBuf], user: &User) -> Option<String> {
    let is_denied = |file: &fs::DirEntry| {
        let rights = rights_for_file(&file.file_name().to_string_lossy());
        rights != 0 && user.lacks_entry(file, rights)
    };
    let in_partition = || {
        let partitions = children.iter().filter(|it| is_of_kafka(&name(it)));
        let mut files = partitions.flat_map(fs::read_dir).flatten().flatten();
        files.find(is_denied).map(|file| file.path())
    };
    let child = children.iter().find(|it| user.lacks(it, needed_rights(it)));
    let denied = child.cloned().or_else(in_partition)?;
    Some(denied.display().to_string())
}

fn real_path(directory: &Path) -> Option<String> {
    fs::canonicalize(directory).ok().map(|it| it.display().to_string())
}

pub(super) fn segment_bytes(partition: &Path) -> u64 {
    let segments = entries(partition)
        .into_iter()
        .filter(|it| it.extension().is_some_and(|end| end == "log"));
    segments.flat_map(fs::metadata).map(|file| file.len()).sum()
}

pub(super) fn entries(directory: &Path) -> Vec<PathBuf> {
    fs::read_dir(directory)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
        .collect()
}

pub(super) fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn needed_rights(child: &Path) -> u32 {
    match name(child) {
        name if is_of_kafka(&name) && child.is_dir() => READ | WRITE | SEARCH,
        name => rights_for_file(&name),
    }
}

/// Kafka replaces its other files, which only needs the rights for the directory.
fn rights_for_file(name: &str) -> u32 {
    match name {
        "partition.metadata" | "quorum-state" | "meta.properties" => READ,
        _ if name == ".lock" || is_segment_file(name) => READ | WRITE,
        _ if name.ends_with("checkpoint") => READ,
        _ => 0,
    }
}

/// Kafka opens every segment and its indexes for writing, not only the newest.
fn is_segment_file(name: &str) -> bool {
    name.split_once('.').is_some_and(|(offset, extension)| {
        offset.parse::<u64>().is_ok() && ["log", "index", "timeindex", "txnindex"].contains(&extension)
    })
}

/// `LogManager.loadLogs` throws an exception for any other subdirectory.
fn is_of_kafka(name: &str) -> bool {
    let is_suffix = |suffix: &str| suffix.parse::<u32>().is_ok() || ["delete", "future", "stray"].contains(&suffix);
    name == "remote-log-index-cache" || name.rsplit_once('-').is_some_and(|(_, suffix)| is_suffix(suffix))
}

/// A file system can reserve blocks for root, and some report no size or no inodes.
fn free_bytes(directory: &Path, user: Option<&User>) -> Option<u64> {
    let disk = rustix::fs::statvfs(directory).ok().filter(|disk| disk.f_blocks > 0)?;
    let blocks = if user.is_some_and(|user| user.id != 0) {
        disk.f_bavail
    } else {
        disk.f_bfree
    };
    Some(if disk.f_files > 0 && disk.f_ffree == 0 {
        0
    } else {
        blocks.saturating_mul(disk.f_frsize)
    })
}

/// Asks without taking the lock, and also finds a process in another container. `None` if this user can't ask.
pub(super) fn is_locked(directory: &Directory) -> Option<bool> {
    match fs::File::open(Path::new(&directory.path).join(".lock")) {
        Ok(file) => Some(fcntl_getlk(&file, &FlockType::WriteLock.into()).ok()?.is_some()),
        Err(error) => (error.kind() == io::ErrorKind::NotFound).then_some(false),
    }
}
