//! Reads the topic ids in the partition directories of a broker.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::disks::{entries, name, segment_bytes};
use crate::kafka::model::topics::IdentifiedTopic;
use crate::kafka::protocol::uuid;
use crate::probe::snapshot::trial::{ForeignReplica, Stray};
use crate::probe::snapshot::{NodeId, Partition};

/// The limit for `partition.metadata`, in bytes. Kafka writes 43.
const FILE_MAX: u64 = 256;
/// The name of a stray directory ends with a dot, this many hexadecimal digits, and `-stray`
/// (`LocalLog.logStrayDirName`).
const RANDOM_DIGITS: usize = 32;

/// `topics` are sorted by name. A directory that isn't assigned to this broker isn't a replica, whatever its id.
pub(super) fn foreign_replicas(log_dirs: &[&str], broker: NodeId, topics: &[IdentifiedTopic]) -> Vec<ForeignReplica> {
    let mut foreign = Vec::new();
    for directory in subdirectories(log_dirs) {
        let name = name(&directory);
        let Some((topic, index)) = partition(&name) else {
            continue;
        };
        let position = topics.binary_search_by(|other| (*other.name).cmp(topic)).ok();
        let Some(topic) = position.and_then(|position| topics.get(position)) else {
            continue;
        };
        let Some(replica) = topic
            .replicas
            .iter()
            .find(|it| (it.broker, it.index) == (broker, index))
        else {
            continue;
        };
        let id_of_topic = uuid(topic.id);
        if let Some(id_on_disk) = topic_id(&directory).filter(|id| *id != id_of_topic) {
            foreign.push(ForeignReplica {
                topic: Arc::clone(&topic.name),
                replica: *replica,
                id_on_disk,
                id_of_topic,
            });
        }
    }
    foreign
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
        strays.push(Stray {
            path: directory.display().to_string(),
            topic: topic.into(),
            id: topic_id(&directory),
            id_of_successor: log_dirs
                .iter()
                .find_map(|log_dir| topic_id(&Path::new(log_dir).join(former_name))),
        });
    }
    strays
}

fn subdirectories(log_dirs: &[&str]) -> Vec<PathBuf> {
    let mut directories: Vec<PathBuf> = log_dirs
        .iter()
        .flat_map(|log_dir| entries(Path::new(log_dir)))
        .collect();
    directories.sort();
    directories
}

/// Parses `TOPIC-INDEX`.
fn partition(name: &str) -> Option<(&str, i32)> {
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
fn topic_id(directory: &Path) -> Option<String> {
    let mut text = String::new();
    File::open(directory.join("partition.metadata"))
        .ok()?
        .take(FILE_MAX)
        .read_to_string(&mut text)
        .ok()?;
    let id = text.lines().find_map(|line| line.strip_prefix("topic_id:"))?.trim();
    let is_valid = id.len() == 22 && id.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it));
    is_valid.then(|| id.to_owned())
}
