//! Asks a broker whether its replicas have the id of their topic. No API returns the id in `partition.metadata`.
//!
//! For a `Fetch`, a broker first compares the topic id with that of its log, and then the leader epoch
//! (`ReplicaManager.readFromLog`). The request has an epoch that no partition ever reaches, so it always fails, and the
//! error says whether the id is right. The broker reads no record, and updates no follower.

use bytes::Bytes;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use kafka_protocol::messages::{BrokerId, FetchRequest};
use uuid::Uuid;

use crate::kafka::Error;
use crate::kafka::protocol::fetch::fetch_partition;
use crate::kafka::protocol::reader::Reader;
use crate::kafka::protocol::{
    ApiRequest, CLUSTER_AUTHORIZATION_FAILED, INCONSISTENT_TOPIC_ID, TOPIC_AUTHORIZATION_FAILED,
};

/// A follower needs `ClusterAction`, like a reader of the metadata log. A consumer would need `Read` on every topic.
const NO_SUCH_FOLLOWER: BrokerId = BrokerId(i32::MAX);
const NO_SUCH_EPOCH: i32 = i32::MAX;
/// From this version on, the id of the follower is in `ReplicaState` (KIP-903).
const FIRST_WITH_REPLICA_STATE: i16 = 15;

/// The id of a topic, and the index of a partition.
pub type PartitionId = ([u8; 16], i32);

/// The partitions of each topic must follow each other.
pub fn request(partitions: &[PartitionId], version: i16) -> FetchRequest {
    let mut topics = Vec::new();
    for of_topic in partitions.chunk_by(|(one, _), (other, _)| one == other) {
        let mut topic = FetchTopic::default();
        for (id, index) in of_topic {
            topic.topic_id = Uuid::from_bytes(*id);
            let partition = FetchPartition::default().with_partition(*index);
            topic
                .partitions
                .push(partition.with_current_leader_epoch(NO_SUCH_EPOCH));
        }
        topics.push(topic);
    }
    // The epoch −1 asks for no fetch session, which would displace that of a client.
    let request = FetchRequest::default()
        .with_max_wait_ms(0)
        .with_max_bytes(0)
        .with_session_epoch(-1)
        .with_topics(topics);
    if version >= FIRST_WITH_REPLICA_STATE {
        request.with_replica_state(ReplicaState::default().with_replica_id(NO_SUCH_FOLLOWER))
    } else {
        request.with_replica_id(NO_SUCH_FOLLOWER)
    }
}

/// Returns the partitions whose log has another topic id.
pub fn refused(reader: &mut Reader<'_>, frame: &Bytes) -> Result<Vec<PartitionId>, Error> {
    reader.take(4)?; // ThrottleTimeMs
    FetchRequest::check(reader.short()?)?;
    reader.take(4)?; // SessionId
    let mut refused = Vec::new();
    let mut is_denied = false;
    reader.array(|topic| {
        let id = topic.uuid()?;
        let partitions = topic.tagged_array(|partition| {
            let index = partition.int()?;
            match fetch_partition(partition, frame)?.error_code {
                INCONSISTENT_TOPIC_ID => refused.push((id, index)),
                TOPIC_AUTHORIZATION_FAILED => is_denied = true,
                _ => {}
            }
            Ok(())
        });
        partitions.map(drop)
    })?;
    reader.tags()?; // NodeEndpoints
    if is_denied {
        Err(FetchRequest::error(CLUSTER_AUTHORIZATION_FAILED))
    } else {
        Ok(refused)
    }
}
