//! What a consumer group needs from the brokers.

use std::io;
use std::net::SocketAddr;

use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::{FindCoordinatorRequest, GroupId, OffsetCommitRequest, TopicName};

use super::admin::{succeed, text};
use super::ask;

/// The first call creates `__consumer_offsets`, and fails.
pub(crate) fn coordinator(broker: SocketAddr, group: &str) -> io::Result<i32> {
    let answer = ask(broker, 3, &FindCoordinatorRequest::default().with_key(text(group)))?;
    succeed("FindCoordinator", [answer.error_code]).map(|()| answer.node_id.0)
}

/// Commits an offset for the first partition of the topic.
pub(crate) fn commit(coordinator: SocketAddr, group: &str, topic: &str) -> io::Result<()> {
    let topic = OffsetCommitRequestTopic::default()
        .with_name(TopicName(text(topic)))
        .with_partitions(vec![OffsetCommitRequestPartition::default()]);
    let question = OffsetCommitRequest::default().with_group_id(GroupId(text(group))).with_topics(vec![topic]);
    let answer = ask(coordinator, 8, &question)?;
    succeed("OffsetCommit", answer.topics.iter().flat_map(|topic| &topic.partitions).map(|it| it.error_code))
}
