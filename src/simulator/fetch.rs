//! Responses to `Fetch` and `FetchSnapshot` for the metadata log, based on `KafkaRaftClient.java`
//! (`handleFetchRequest`, `handleFetchSnapshotRequest`). They omit the leader's endpoint (KIP-853).

use std::cmp::Ordering;

use bytes::Bytes;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::fetch_response::{
    EpochEndOffset, FetchableTopicResponse, LeaderIdAndEpoch, PartitionData, SnapshotId as FetchedId,
};
use kafka_protocol::messages::fetch_snapshot_response::{
    LeaderIdAndEpoch as LeaderOfSnapshot, PartitionSnapshot, SnapshotId as PartId, TopicSnapshot,
};
use kafka_protocol::messages::{
    BrokerId, FetchRequest, FetchResponse, FetchSnapshotRequest, FetchSnapshotResponse, TopicName,
    fetch_snapshot_request,
};

use crate::kafka::protocol;
use crate::kafka::protocol::SnapshotId;
use crate::kafka::protocol::fetch::METADATA_TOPIC_ID;
use crate::probe::snapshot::{NodeId, Role};
use crate::simulator::cluster::Cluster;
use crate::simulator::content::topic_id;
use crate::simulator::fault::Fault;
use crate::simulator::quorum::Controller;
use crate::simulator::types::NO_NODE;
use crate::simulator::version::Version;

/// Brokers return this error code, because they don't serve the metadata log.
const UNKNOWN_TOPIC_ID: i16 = 100;

/// The current epoch and its leader, as this controller knows them.
fn known_leader(cluster: &Cluster, id: NodeId) -> (i32, Option<NodeId>) {
    let quorum = &cluster.quorum;
    let (epoch, leader) = match quorum.controllers.get(&id) {
        Some(&Controller { leads: Some(epoch), .. }) => (epoch, Some(id)),
        Some(controller) if controller.isolated => (controller.epoch, None),
        _ => (quorum.epoch, quorum.active_id()),
    };
    let claims_leadership = cluster.faults.has(id, Fault::TwoLeaders);
    (epoch, if claims_leadership { Some(id) } else { leader })
}

/// Only the leader accepts requests, and only in its epoch.
fn epoch_error(cluster: &Cluster, id: NodeId, requested_epoch: i32) -> i16 {
    let (epoch, leader) = known_leader(cluster, id);
    match requested_epoch.cmp(&epoch) {
        Ordering::Less => protocol::FENCED_LEADER_EPOCH,
        Ordering::Greater => protocol::UNKNOWN_LEADER_EPOCH,
        Ordering::Equal if leader != Some(id) => protocol::NOT_LEADER_OR_FOLLOWER,
        Ordering::Equal => protocol::NO_ERROR,
    }
}

pub(crate) fn fetch(cluster: &Cluster, id: NodeId, role: Role, request: &FetchRequest) -> FetchResponse {
    if request
        .cluster_id
        .as_ref()
        .is_some_and(|requested| *requested != cluster.reported_cluster_id(id))
    {
        return FetchResponse::default().with_error_code(protocol::INCONSISTENT_CLUSTER_ID);
    }
    // A request for the metadata log, as `protocol::fetch_request` builds it.
    if let [topic] = &request.topics[..]
        && let [partition] = &topic.partitions[..]
        && topic.topic_id == METADATA_TOPIC_ID
    {
        let data = if role == Role::Controller {
            partition_data(cluster, id, request.max_wait_ms, partition)
        } else {
            PartitionData::default()
                .with_error_code(UNKNOWN_TOPIC_ID)
                .with_high_watermark(-1)
        };
        let topic = FetchableTopicResponse::default()
            .with_topic_id(METADATA_TOPIC_ID)
            .with_partitions(vec![data]);
        return FetchResponse::default().with_responses(vec![topic]);
    }
    if role == Role::ZookeeperBroker {
        let topics = request.topics.iter().map(|topic| refuse_epochs(cluster, id, topic));
        return FetchResponse::default().with_responses(topics.collect());
    }
    FetchResponse::default().with_error_code(protocol::INVALID_REQUEST)
}

/// The response to the request of `protocol::replica_ids`. A broker compares the id before the epoch.
fn refuse_epochs(cluster: &Cluster, id: NodeId, topic: &FetchTopic) -> FetchableTopicResponse {
    let has_other_id = cluster.faults.has(id, Fault::OtherTopicId)
        && cluster
            .topics
            .first()
            .is_some_and(|first| *topic.topic_id.as_bytes() == topic_id(first.name));
    let code = if has_other_id {
        protocol::INCONSISTENT_TOPIC_ID
    } else {
        protocol::UNKNOWN_LEADER_EPOCH
    };
    let refusal = PartitionData::default().with_error_code(code).with_high_watermark(-1);
    let partitions = topic
        .partitions
        .iter()
        .map(|it| refusal.clone().with_partition_index(it.partition));
    FetchableTopicResponse::default()
        .with_topic_id(topic.topic_id)
        .with_partitions(partitions.collect())
}

fn partition_data(cluster: &Cluster, id: NodeId, max_wait_ms: i32, requested: &FetchPartition) -> PartitionData {
    let quorum = &cluster.quorum;
    let (epoch, leader) = known_leader(cluster, id);
    let leader = leader.map_or(NO_NODE, BrokerId);
    let data = PartitionData::default()
        .with_current_leader(
            LeaderIdAndEpoch::default()
                .with_leader_id(leader)
                .with_leader_epoch(epoch),
        )
        .with_high_watermark(-1)
        .with_log_start_offset(quorum.log_start)
        .with_records(Some(Bytes::new()));
    let valid_epochs = 0..=requested.current_leader_epoch;
    if max_wait_ms < 0 || requested.fetch_offset < 0 || !valid_epochs.contains(&requested.last_fetched_epoch) {
        return data.with_error_code(protocol::INVALID_REQUEST);
    }
    let error_code = epoch_error(cluster, id, requested.current_leader_epoch);
    let Some(controller) = quorum.controllers.get(&id) else {
        return data.with_error_code(error_code);
    };
    if error_code != protocol::NO_ERROR {
        return data.with_error_code(error_code);
    }
    let data = data.with_high_watermark(quorum.high_watermark(id));
    // Before 3.6, controllers return the log from offset 0 if they still have it.
    let is_first = requested.fetch_offset == 0 && cluster.release(id) >= Version::V3_6;
    if let Some(SnapshotId { end_offset, epoch }) = controller.snapshot
        && (is_first || requested.fetch_offset < quorum.log_start)
    {
        return data.with_snapshot_id(FetchedId::default().with_end_offset(end_offset).with_epoch(epoch));
    }
    let SnapshotId { end_offset, epoch } = quorum
        .log
        .end_of_epoch(requested.last_fetched_epoch, controller.log_end);
    let is_common = epoch == requested.last_fetched_epoch && end_offset >= requested.fetch_offset;
    if requested.fetch_offset > 0 && !is_common {
        return data.with_diverging_epoch(EpochEndOffset::default().with_epoch(epoch).with_end_offset(end_offset));
    }
    data.with_records(Some(
        quorum
            .log
            .bytes(requested.fetch_offset, controller.log_end, quorum.fetch_max)
            .into(),
    ))
}

pub(crate) fn fetch_snapshot(cluster: &Cluster, id: NodeId, request: &FetchSnapshotRequest) -> FetchSnapshotResponse {
    if request
        .cluster_id
        .as_ref()
        .is_some_and(|requested| *requested != cluster.reported_cluster_id(id))
    {
        return FetchSnapshotResponse::default().with_error_code(protocol::INCONSISTENT_CLUSTER_ID);
    }
    let topic = request
        .topics
        .first()
        .filter(|topic| topic.name.0.as_str() == protocol::METADATA_TOPIC);
    let partition = topic.and_then(|topic| snapshot_part(cluster, id, topic.partitions.first()?, request.max_bytes));
    let Some(partition) = partition else {
        // Real controllers return this code for every snapshot error.
        return FetchSnapshotResponse::default().with_error_code(protocol::UNKNOWN_SERVER_ERROR);
    };
    let topic = TopicSnapshot::default().with_name(TopicName(protocol::METADATA_TOPIC.into()));
    FetchSnapshotResponse::default().with_topics(vec![topic.with_partitions(vec![partition])])
}

/// `None` if the leader, the epoch, the snapshot or the position is wrong.
fn snapshot_part(
    cluster: &Cluster,
    id: NodeId,
    requested: &fetch_snapshot_request::PartitionSnapshot,
    max_bytes: i32,
) -> Option<PartitionSnapshot> {
    let snapshot = cluster.quorum.controllers.get(&id)?.snapshot?;
    let SnapshotId { end_offset, epoch } = snapshot;
    let is_same = (requested.snapshot_id.end_offset, requested.snapshot_id.epoch) == (end_offset, epoch);
    if !is_same || epoch_error(cluster, id, requested.current_leader_epoch) != protocol::NO_ERROR {
        return None;
    }
    let bytes = cluster.quorum.log.snapshot(snapshot);
    let remaining = bytes
        .get(usize::try_from(requested.position).ok()?..)
        .filter(|remaining| !remaining.is_empty())?;
    let length = usize::try_from(max_bytes).unwrap_or(0).min(remaining.len());
    let leader = LeaderOfSnapshot::default()
        .with_leader_id(BrokerId(id))
        .with_leader_epoch(requested.current_leader_epoch);
    let part = PartitionSnapshot::default()
        .with_snapshot_id(PartId::default().with_end_offset(end_offset).with_epoch(epoch))
        .with_current_leader(leader)
        .with_size(i64::try_from(bytes.len()).unwrap_or(i64::MAX))
        .with_position(requested.position)
        .with_unaligned_records(Bytes::copy_from_slice(remaining.get(..length)?));
    Some(part)
}
