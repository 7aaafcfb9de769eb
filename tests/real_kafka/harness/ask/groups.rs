//! What a consumer group needs from the brokers.

use std::io;
use std::net::SocketAddr;

use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::{FindCoordinatorRequest, GroupId, OffsetCommitRequest, OffsetFetchRequest, TopicName};

use super::admin::{succeed, text};
use super::ask;

/// The first call creates `__consumer_offsets`, and fails.
pub(crate) fn coordinator(broker: SocketAddr, group: &str) -> io::Result<i32> {
    let answer = ask(broker, 3, &FindCoordinatorRequest::default().with_key(text(group)))?;
    succeed("FindCoordinator", [answer.error_code]).map(|()| answer.node_id.0)
}

/// Commits an offset for the first partition of the topic.
pub(crate) fn commit(coordinator: SocketAddr, group: &str, topic: &str) -> io::Result<()> {
    commit_at(coordinator, group, topic, 0)
}

pub(crate) fn commit_at(coordinator: SocketAddr, group: &str, topic: &str, offset: i64) -> io::Result<()> {
    let topic = OffsetCommitRequestTopic::default()
        .with_name(TopicName(text(topic)))
        .with_partitions(vec![
            OffsetCommitRequestPartition::default().with_committed_offset(offset),
        ]);
    let question = OffsetCommitRequest::default()
        .with_group_id(GroupId(text(group)))
        .with_topics(vec![topic]);
    let answer = ask(coordinator, 8, &question)?;
    succeed(
        "OffsetCommit",
        answer
            .topics
            .iter()
            .flat_map(|topic| &topic.partitions)
            .map(|it| it.error_code),
    )
}

/// The offset of the first partition of the topic.
pub(crate) fn committed(coordinator: SocketAddr, group: &str, topic: &str) -> io::Result<i64> {
    let topic = OffsetFetchRequestTopic::default()
        .with_name(TopicName(text(topic)))
        .with_partition_indexes(vec![0]);
    let question = OffsetFetchRequest::default()
        .with_group_id(GroupId(text(group)))
        .with_topics(Some(vec![topic]));
    let answer = ask(coordinator, 7, &question)?;
    succeed("OffsetFetch", [answer.error_code])?;
    let partition = answer.topics.iter().flat_map(|topic| &topic.partitions).next();
    partition
        .map(|it| it.committed_offset)
        .ok_or_else(|| io::Error::other("no partition in the response"))
}
