//! Finds out whether a user has `ClusterAction`, which nodes need for each other, without acting as a node. Also
//! whether it has `Alter`.

use kafka_protocol::messages::{DescribeClusterRequest, FetchRequest};
use kafka_protocol::protocol::StrBytes;

use crate::kafka::connection::Connection;
use crate::kafka::protocol::{self, ApiRequest, decode, fetch_request};
use crate::kafka::{Error, ErrorKind};

/// The bits of `AclOperation`.
const ALTER: i32 = 1 << 7;
const CLUSTER_ACTION: i32 = 1 << 9;
/// Kafka generates its topic ids at random.
const NO_TOPIC: [u8; 16] = *b"kraft-check acls";

#[derive(Debug, Clone, Copy)]
pub(crate) struct ClusterRights {
    /// Such a user can create any ACL.
    pub(crate) may_alter: bool,
    pub(crate) may_act_as_node: bool,
}

impl Connection {
    /// A broker reports no right to a user who lacks `Describe`.
    pub(crate) async fn cluster_rights(&mut self, cluster_id: Option<&str>) -> Result<ClusterRights, Error> {
        let request = DescribeClusterRequest::default().with_include_cluster_authorized_operations(true);
        let (cluster, operations) = self.request(&request, decode::cluster_and_operations).await.result?;
        if cluster_id.is_some_and(|id| id != cluster.cluster_id) {
            return Err(other_cluster());
        }
        Ok(ClusterRights {
            may_alter: operations & ALTER != 0,
            may_act_as_node: operations & CLUSTER_ACTION != 0,
        })
    }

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
            protocol::UNKNOWN_SERVER_ERROR => Err(Error::new(
                ErrorKind::AuthorizerNotReady,
                "the controller only admits super users until it has a leader",
            )),
            code => FetchRequest::check(code),
        }
    }

    pub(crate) async fn require_action_at_broker(&mut self, cluster_id: Option<&str>) -> Result<(), Error> {
        let request = DescribeClusterRequest::default().with_include_cluster_authorized_operations(true);
        match self.request(&request, decode::cluster_and_operations).await.result {
            Ok((cluster, _)) if cluster_id.is_some_and(|id| id != cluster.cluster_id) => Err(other_cluster()),
            Ok((_, operations)) if operations & CLUSTER_ACTION != 0 => Ok(()),
            Ok((_, 1..)) => Err(denied()),
            Err(error) if error.kind != ErrorKind::NotListed => Err(error),
            // Without Describe on the cluster, a broker reports no operations.
            _ => self.fetch_as_follower().await,
        }
    }

    /// A broker checks the permission of a follower before it looks for the topic (`KafkaApis.handleFetchRequest`).
    async fn fetch_as_follower(&mut self) -> Result<(), Error> {
        match self.refused_ids(&[(NO_TOPIC, 0)]).await.result {
            Err(error) if error.kind == ErrorKind::Denied => Err(denied()),
            result => result.map(drop),
        }
    }
}

fn denied() -> Error {
    Error::new(ErrorKind::Denied, "the user of this file lacks ClusterAction")
}

fn other_cluster() -> Error {
    Error::new(ErrorKind::WrongTarget, "the node belongs to another cluster")
}
