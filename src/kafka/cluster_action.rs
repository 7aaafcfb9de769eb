//! Finds out whether a user has `ClusterAction`, which nodes need for each other, without acting as a node.

use kafka_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use kafka_protocol::messages::{
    BrokerId, DescribeClusterRequest, FetchRequest, OffsetForLeaderEpochRequest, TopicName,
};
use kafka_protocol::protocol::StrBytes;

use crate::kafka::connection::Connection;
use crate::kafka::protocol::{self, ApiRequest, decode, fetch_request};
use crate::kafka::{Error, ErrorKind};

/// The bit of `AclOperation.CLUSTER_ACTION`.
const CLUSTER_ACTION: i32 = 1 << 9;
/// The space makes this topic name illegal, so no topic and no ACL for a single topic has this name.
const NO_TOPIC: &str = "kraft-check permission";

impl Connection {
    /// A controller checks the permission, then the cluster id, and then refuses the epoch. So it sends no records.
    pub(crate) async fn require_action_at_controller(&mut self, cluster_id: Option<&str>) -> Result<(), Error> {
        let cluster_id = cluster_id.map(|id| StrBytes::from_string(id.to_owned()));
        let response = self
            .fetch(&fetch_request(0, 0, 0).with_cluster_id(cluster_id))
            .await
            .result?;
        match response.error_code {
            protocol::INCONSISTENT_CLUSTER_ID => Err(other_cluster()),
            protocol::CLUSTER_AUTHORIZATION_FAILED => Err(denied()),
            code => FetchRequest::check(code),
        }
    }

    /// The error has the kind `NotShown` if the responses prove nothing.
    pub(crate) async fn require_action_at_broker(&mut self, cluster_id: Option<&str>) -> Result<(), Error> {
        let request = DescribeClusterRequest::default().with_include_cluster_authorized_operations(true);
        match self.request(&request, decode::cluster_and_operations).await.result {
            Ok((cluster, _)) if cluster_id.is_some_and(|id| id != cluster.cluster_id) => Err(other_cluster()),
            Ok((_, operations)) if operations & CLUSTER_ACTION != 0 => Ok(()),
            Ok((_, 1..)) => Err(denied()),
            Err(error) if error.kind != ErrorKind::NotListed => Err(error),
            // Without Describe on the cluster, a broker reports no operations.
            _ => self.exclude_action().await,
        }
    }

    /// This request needs either `ClusterAction` or `Describe` on the topic (`KafkaApis.scala`).
    async fn exclude_action(&mut self) -> Result<(), Error> {
        let topic = OffsetForLeaderTopic::default()
            .with_topic(TopicName(StrBytes::from_static_str(NO_TOPIC)))
            .with_partitions(vec![OffsetForLeaderPartition::default()]);
        let request = OffsetForLeaderEpochRequest::default()
            .with_replica_id(BrokerId(-1))
            .with_topics(vec![topic]);
        if self
            .request(&request, decode::epoch_errors)
            .await
            .result?
            .contains(&protocol::TOPIC_AUTHORIZATION_FAILED)
        {
            return Err(denied());
        }
        Err(Error::new(
            ErrorKind::NotShown,
            "the broker doesn't report whether this user has ClusterAction",
        ))
    }
}

fn denied() -> Error {
    Error::new(ErrorKind::Denied, "the user of this file lacks ClusterAction")
}

fn other_cluster() -> Error {
    Error::new(ErrorKind::WrongTarget, "the node belongs to another cluster")
}
