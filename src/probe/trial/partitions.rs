//! Reads the topic ids in the partition directories of a broker.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::checkpoints::{self, LEADER_EPOCHS};
use super::disks::{entries, name, segment_bytes};
use crate::kafka::files::read_start;
use crate::kafka::model::topics::{AssignedReplica, IdentifiedTopic};
use crate::kafka::protocol::uuid;
use crate::probe::snapshot::trial::{DamagedPath, ForeignReplica, Stray};
use crate::probe::snapshot::{NodeId, Partition};

pub(super) const TOPIC_ID: &str = "partition.metadata";
/// The limit for `partition.metadata`, in bytes. Kafka writes 43.
const FILE_MAX: u64 = 256;
/// The name of a stray directory ends with a dot, this many hexadecimal digits, and `-stray`
/// (`LocalLog.logStrayDirName`).
const RANDOM_DIGITS: usize = 32;

/// `topics` are sorted by name. A directory that isn't assigned to this broker isn't a replica, whatever its id.
pub(super) fn foreign_replicas(log_dirs: &[&str], broker: NodeId, topics: &[IdentifiedTopic]) -> Vec<ForeignReplica> {
    let mut foreign = Vec::new();
    for directory in subdirectories(log_dirs) {
        let Some((topic, Some(replica))) = assignment(&directory, broker, topics) else {
            continue;
        };
        let id_of_topic = uuid(topic.id);
        if let Some(id_on_disk) = topic_id(&directory).ok().filter(|id| *id != id_of_topic) {
            foreign.push(ForeignReplica {
                topic: Arc::clone(&topic.name),
                replica,
                id_on_disk,
                id_of_topic,
            });
        }
    }
    foreign
}

/// The topic of a partition directory, and the replica if it is assigned to this broker.
fn assignment<'a>(
    directory: &Path,
    broker: NodeId,
    topics: &'a [IdentifiedTopic],
) -> Option<(&'a IdentifiedTopic, Option<AssignedReplica>)> {
    let name = name(directory);
    let (topic, index) = partition(&name)?;
    let topic = topics.get(topics.binary_search_by(|other| (*other.name).cmp(topic)).ok()?)?;
    let mut replicas = topic.replicas.iter().copied();
    Some((topic, replicas.find(|it| (it.broker, it.index) == (broker, index))))
}

/// Adds what the cluster knows about the partition of each damaged directory.
pub(super) fn identify(damaged: &mut [DamagedPath], broker: NodeId, topics: &[IdentifiedTopic]) {
    for found in damaged {
        if let Some((topic, replica)) = assignment(Path::new(&found.path), broker, topics) {
            found.topic_id = Some(uuid(topic.id));
            found.is_unassigned = replica.is_none();
        }
    }
}

pub(super) fn with_directory(log_dirs: &[&str], partitions: &[Partition]) -> BTreeSet<String> {
    if partitions.is_empty() {
        return BTreeSet::new();
    }
    let directories: BTreeSet<String> = subdirectories(log_dirs).iter().map(|it| name(it)).collect();
    let names = partitions.iter().map(Partition::to_string);
    names.filter(|name| directories.contains(name)).collect()
}

pub(super) fn strays(log_dirs: &[&str]) -> Vec<Stray> {
    let mut strays = Vec::new();
    for directory in subdirectories(log_dirs) {
        let name = name(&directory);
        let Some(former_name) = former_name(&name) else {
            continue;
        };
        if segment_bytes(&directory) == 0 {
            continue;
        }
        let Some((topic, _)) = partition(former_name) else {
            continue;
        };
        let id = topic_id(&directory).ok();
        let successors = log_dirs.iter().map(|log_dir| Path::new(log_dir).join(former_name));
        let mut comparable = successors.filter(|successor| id.is_some() || begins_again(successor, &directory));
        strays.push(Stray {
            path: directory.display().to_string(),
            topic: topic.into(),
            id_of_successor: comparable.find_map(|successor| topic_id(&successor).ok()),
            id,
        });
    }
    strays
}

/// Whether the log begins at offset 0 in a later leader epoch than the stray one. A copy of the same log begins with the
/// same epoch, or at a later offset.
fn begins_again(successor: &Path, stray: &Path) -> bool {
    let first_epoch = |directory: &Path| {
        let (epoch, offset) = checkpoints::read(&directory.join(LEADER_EPOCHS))
            .ok()?
            .into_iter()
            .next()?;
        Some((epoch.parse::<i32>().ok()?, offset))
    };
    let epochs = first_epoch(successor).zip(first_epoch(stray));
    epochs.is_some_and(|((epoch, offset), (former, _))| offset == 0 && epoch > former)
}

pub(super) fn subdirectories(log_dirs: &[&str]) -> Vec<PathBuf> {
    let mut directories: Vec<PathBuf> = log_dirs
        .iter()
        .flat_map(|log_dir| entries(Path::new(log_dir)))
        .collect();
    directories.sort();
    directories
}

/// Parses `TOPIC-INDEX`.
pub(super) fn partition(name: &str) -> Option<(&str, i32)> {
    let (topic, index) = name.rsplit_once('-')?;
    Some((topic, index.parse().ok()?))
}

/// The name of a stray directory before it was renamed. `None` unless Kafka itself has renamed the directory.
fn former_name(name: &str) -> Option<&str> {
    let (former, random) = name.strip_suffix("-stray")?.rsplit_once('.')?;
    (random.len() == RANDOM_DIGITS).then_some(former)
}

/// Reads the id from `partition.metadata` (`PartitionMetadataFile.java`). Commands contain the id, so it must have the
/// form of `Uuid.java`.
pub(super) fn topic_id(directory: &Path) -> io::Result<String> {
    let text = read_start(&directory.join(TOPIC_ID), FILE_MAX)?;
    let id = text.lines().find_map(|line| line.strip_prefix("topic_id:"));
    let is_valid = |id: &&str| id.len() == 22 && id.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it));
    let id = id.map(str::trim).filter(is_valid).ok_or(io::ErrorKind::InvalidData)?;
    Ok(id.to_owned())
}
