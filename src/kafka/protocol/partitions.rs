//! `ListOffsets` and `DescribeTopicPartitions`, which describe single partitions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kafka_protocol::messages::{DescribeTopicPartitionsRequest, ListOffsetsRequest};

use crate::kafka::model::topics::{EligibleLeaders, HighestTimestamp, LogEnd, NewestRecord, PartitionEpoch};
use crate::kafka::protocol::metadata::topic_name;
use crate::kafka::protocol::reader::{Malformed, Reader};
use crate::kafka::protocol::{ApiRequest, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, UNKNOWN_TOPIC_OR_PARTITION};
use crate::kafka::{Error, NodeId};

struct Listed {
    topic: Arc<str>,
    index: i32,
    error_code: i16,
    timestamp: i64,
    offset: i64,
    leader_epoch: i32,
}

/// Skips empty partitions and deleted topics.
pub fn highest_timestamps(reader: &mut Reader<'_>, _: i16) -> Result<Vec<HighestTimestamp>, Error> {
    let offsets = offsets(reader)?.into_iter().filter(|it| it.timestamp >= 0);
    Ok(offsets
        .map(
            |Listed {
                 topic,
                 index,
                 timestamp,
                 ..
             }| HighestTimestamp {
                topic,
                index,
                timestamp,
            },
        )
        .collect())
}

/// Skips deleted topics.
pub fn log_ends(reader: &mut Reader<'_>, _: i16) -> Result<Vec<LogEnd>, Error> {
    let to_end = |Listed {
                      topic, index, offset, ..
                  }| LogEnd {
        topic,
        index,
        offset,
        newest: None,
    };
    Ok(offsets(reader)?.into_iter().map(to_end).collect())
}

/// Returns the newest records by topic and partition index. Skips empty replicas and deleted topics.
pub fn newest_records(reader: &mut Reader<'_>, _: i16) -> Result<NewestRecords, Error> {
    let offsets = offsets(reader)?.into_iter().filter(|it| it.timestamp >= 0);
    let to_entry = |Listed {
                        topic,
                        index,
                        timestamp,
                        leader_epoch,
                        ..
                    }| {
        (
            (topic, index),
            NewestRecord {
                leader_epoch,
                timestamp,
            },
        )
    };
    Ok(offsets.map(to_entry).collect())
}

pub type NewestRecords = BTreeMap<(Arc<str>, i32), NewestRecord>;

/// Returns the `asked` partitions for which the broker has another leader epoch. Other errors are ignored, because they
/// have other causes.
pub fn refused_epochs(reader: &mut Reader<'_>, asked: &[PartitionEpoch]) -> Result<Vec<PartitionEpoch>, Error> {
    let is_refused = |it: &Listed| matches!(it.error_code, FENCED_LEADER_EPOCH | UNKNOWN_LEADER_EPOCH);
    let refused: BTreeSet<_> = listed(reader)?
        .filter(is_refused)
        .map(|it| (it.topic, it.index))
        .collect();
    Ok(asked
        .iter()
        .filter(|it| refused.contains(&(Arc::clone(&it.topic), it.index)))
        .cloned()
        .collect())
}

fn offsets(reader: &mut Reader<'_>) -> Result<Vec<Listed>, Error> {
    let existing = listed(reader)?.filter(|it| it.error_code != UNKNOWN_TOPIC_OR_PARTITION);
    existing
        .map(|it| ListOffsetsRequest::check(it.error_code).map(|()| it))
        .collect()
}

fn listed(reader: &mut Reader<'_>) -> Result<impl Iterator<Item = Listed> + use<>, Malformed> {
    reader.take(4)?; // ThrottleTimeMs
    let topics = reader.array(|topic| {
        let name = topic_name(topic.raw_text()?);
        topic.array(|partition| {
            let index = partition.int()?;
            let error_code = partition.short()?;
            let timestamp = partition.long()?;
            let offset = partition.long()?;
            Ok(Listed {
                topic: Arc::clone(&name),
                index,
                error_code,
                timestamp,
                offset,
                leader_epoch: partition.int()?,
            })
        })
    })?;
    reader.tags()?;
    Ok(topics.into_iter().flatten())
}

/// One response to `DescribeTopicPartitions`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct EligibleLeadersPage {
    /// Contains only the partitions without in-sync replicas.
    pub partitions: Vec<EligibleLeaders>,
    /// The topic and index at which the next request continues.
    pub next: Option<(Arc<str>, i32)>,
}

/// Skips deleted topics.
pub fn eligible_leaders(reader: &mut Reader<'_>, _: i16) -> Result<EligibleLeadersPage, Error> {
    reader.take(4)?; // ThrottleTimeMs
    let mut partitions = Vec::new();
    let errors = reader.array(|topic| {
        let error_code = topic.short()?;
        let name = topic_name(topic.raw_text()?);
        topic.take(17)?; // TopicId, IsInternal
        topic.array(|partition| {
            partition.short()?; // ErrorCode, which only repeats that there is no leader
            let index = partition.int()?;
            partition.take(8)?; // LeaderId, LeaderEpoch
            partition.ints()?; // ReplicaNodes
            let isr = partition.ints()?;
            let eligible = nullable_ids(partition)?;
            let last_known = nullable_ids(partition)?;
            partition.ints()?; // OfflineReplicas
            if isr.is_empty() {
                partitions.push(EligibleLeaders {
                    topic: Arc::clone(&name),
                    index,
                    eligible,
                    last_known,
                });
            }
            Ok(())
        })?;
        topic.take(4)?; // TopicAuthorizedOperations
        Ok(error_code)
    })?;
    let next = if reader.byte()? < 0 {
        None
    } else {
        let cursor = (topic_name(reader.raw_text()?), reader.int()?);
        reader.tags()?;
        Some(cursor)
    };
    reader.tags()?;
    let mut errors = errors.into_iter().filter(|code| *code != UNKNOWN_TOPIC_OR_PARTITION);
    errors.try_for_each(DescribeTopicPartitionsRequest::check)?;
    Ok(EligibleLeadersPage { partitions, next })
}

fn nullable_ids(reader: &mut Reader<'_>) -> Result<Vec<NodeId>, Malformed> {
    (0..reader.nullable_count()?.unwrap_or(0))
        .map(|_| reader.int())
        .collect()
}
