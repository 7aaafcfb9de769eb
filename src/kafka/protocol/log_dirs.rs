//! Decodes `DescribeLogDirs`.

use std::cell::LazyCell;
use std::sync::Arc;

use foldhash::HashSet;
use kafka_protocol::messages::DescribeLogDirsRequest;

use crate::kafka::Error;
use crate::kafka::model::topics::{Disk, LogDirs, PartitionDirectory, ReplicaSize};
use crate::kafka::protocol::metadata::topic_name;
use crate::kafka::protocol::reader::{Malformed, Reader};
use crate::kafka::protocol::{self, ApiRequest};

/// A response with more topics is an error, which bounds memory.
const TOPICS_ON_BROKER_MAX: usize = 100_000;
/// The `OffsetLag` of a log that belongs to no partition of the broker (`ReplicaManager.getLogEndOffsetLag`).
const WITHOUT_PARTITION: i64 = -1;

pub fn log_dirs(reader: &mut Reader<'_>, version: i16) -> Result<LogDirs, Error> {
    replicas(reader, version, true)
}

/// Like [`log_dirs`], but without the names of all topics, which take most of the time.
pub(crate) fn unused_directories(reader: &mut Reader<'_>, version: i16) -> Result<LogDirs, Error> {
    replicas(reader, version, false)
}

fn replicas(reader: &mut Reader<'_>, version: i16, keeps_topics: bool) -> Result<LogDirs, Error> {
    let mut topics = HashSet::default();
    let mut unused = Vec::new();
    let log_dirs = directories(reader, version, |log_dir, name, partitions| {
        let topic = LazyCell::new(|| topic_name(name));
        partitions.array(|partition| {
            let index = partition.int()?;
            let _size = partition.long()?;
            let lag = partition.long()?;
            let is_future = partition.byte()? != 0;
            if lag == WITHOUT_PARTITION && !is_future {
                unused.push(PartitionDirectory {
                    log_dir: Arc::clone(log_dir),
                    topic: Arc::clone(&topic),
                    index,
                });
            }
            Ok(())
        })?;
        if keeps_topics && topics.len() <= TOPICS_ON_BROKER_MAX {
            topics.insert(Arc::clone(&topic));
        }
        Ok(())
    })?;
    if topics.len() > TOPICS_ON_BROKER_MAX {
        return Err(Error::above_limit("the broker has", TOPICS_ON_BROKER_MAX, "topics"));
    }
    Ok(LogDirs {
        topics,
        unused,
        ..log_dirs
    })
}

/// Skips the incomplete copy of a replica that is moving to another directory.
pub fn replica_sizes(reader: &mut Reader<'_>, version: i16) -> Result<Vec<ReplicaSize>, Error> {
    let mut sizes = Vec::new();
    directories(reader, version, |_, name, partitions| {
        let topic = topic_name(name);
        let read = |partition: &mut Reader<'_>| {
            let index = partition.int()?;
            let bytes = partition.long()?;
            partition.take(8)?; // OffsetLag
            if let (0, Ok(bytes)) = (partition.byte()?, u64::try_from(bytes)) {
                sizes.push(ReplicaSize {
                    topic: Arc::clone(&topic),
                    index,
                    bytes,
                });
            }
            Ok(())
        };
        partitions.array(read).map(drop)
    })?;
    Ok(sizes)
}

/// `read` gets the directory and the name of each topic, and reads its partitions. Before version 3, a user without the
/// permission gets an empty response.
fn directories<'a>(
    reader: &mut Reader<'a>,
    version: i16,
    mut read: impl FnMut(&Arc<str>, Option<&'a [u8]>, &mut Reader<'a>) -> Result<(), Malformed>,
) -> Result<LogDirs, Error> {
    reader.take(4)?; // ThrottleTimeMs
    if version >= 3 {
        DescribeLogDirsRequest::check(reader.short()?)?;
    }
    let mut log_dirs = LogDirs::default();
    let directories = reader.array(|directory| {
        let error_code = directory.short()?;
        let path = directory.text()?;
        let log_dir = Arc::from(path);
        directory.array(|topic| read(&log_dir, topic.raw_text()?, topic))?;
        let (total, usable) = if version >= 4 {
            (directory.long()?, directory.long()?)
        } else {
            (-1, -1)
        };
        if error_code != protocol::NO_ERROR {
            log_dirs.failed.push(path.to_owned());
        } else if let (Ok(total @ 1..), Ok(usable)) = (u64::try_from(total), u64::try_from(usable)) {
            log_dirs.disks.push(Disk {
                path: path.to_owned(),
                total,
                usable,
            });
        }
        Ok(())
    })?;
    reader.tags()?;
    if directories.is_empty() {
        return Err(DescribeLogDirsRequest::error(protocol::CLUSTER_AUTHORIZATION_FAILED));
    }
    Ok(log_dirs)
}
