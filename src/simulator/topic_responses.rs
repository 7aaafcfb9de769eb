//! Responses of a simulated node about topics: metadata, configuration, offsets, log directories and reassignments.
//!
//! The responses have different sources, so they can disagree. `Metadata` and `DescribeConfigs` come from the broker's
//! metadata cache, and faults can hide topics from the user. `DescribeLogDirs` shows the current replicas of all
//! topics. `ListPartitionReassignments` shows the state of a controller, so a broker has to be that controller or
//! forward the request.

use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_configs_response::DescribeConfigsResourceResult;
use kafka_protocol::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use kafka_protocol::messages::list_partition_reassignments_response::{
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use kafka_protocol::messages::metadata_response::{MetadataResponsePartition, MetadataResponseTopic};
use kafka_protocol::messages::{
    BrokerId, DescribeLogDirsRequest, DescribeLogDirsResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListPartitionReassignmentsResponse, MetadataRequest, TopicName,
};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use crate::kafka::model::TOPIC_CONFIG;
use crate::kafka::protocol;
use crate::probe::snapshot::NodeId;
use crate::simulator::cluster::{Cluster, MetadataCache};
use crate::simulator::content::topic_id;
use crate::simulator::fault::Fault;
use crate::simulator::topics::{Partition, Topic};
use crate::simulator::types::{MetadataSource, Mode, NO_NODE};

/// From `org.apache.kafka.common.protocol.Errors`.
const LEADER_NOT_AVAILABLE: i16 = 5;
const KAFKA_STORAGE_ERROR: i16 = 56;
const LOG_DIR: StrBytes = StrBytes::from_static_str("/var/lib/kafka");
const DISK_BYTES: i64 = 1_000_000_000_000;
const REPLICA_BYTES: i64 = 2_000_000_000;
/// How far a wrong clock is ahead.
const AHEAD_MS: u64 = 48 * 3_600_000;
/// How long a broker in migration mode tries to forward a request to the controller.
const FORWARDING_FROM_ZOOKEEPER: Duration = Duration::from_secs(30);
/// How long a KRaft broker tries to forward a request to the controller.
const FORWARDING_FROM_KRAFT: Duration = Duration::from_mins(1);

fn ids(ids: &[NodeId]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

/// Topics that the user is allowed to describe.
fn visible_topics<'a>(cluster: &Cluster, id: NodeId, cache: &'a MetadataCache) -> &'a [Topic] {
    if cluster.faults.has(id, Fault::TopicsHidden) {
        &[]
    } else if cluster.faults.has(id, Fault::SomeTopicsHidden) {
        cache.topics.get(1..).unwrap_or_default()
    } else {
        &cache.topics
    }
}

pub(crate) fn metadata(
    cluster: &Cluster,
    id: NodeId,
    cache: &MetadataCache,
    request: &MetadataRequest,
) -> Vec<MetadataResponseTopic> {
    let visible = visible_topics(cluster, id, cache);
    let found = visible
        .iter()
        .filter(|topic| is_metadata_requested(request, topic))
        .map(|topic| topic_metadata(cache, topic));
    let requested_names = request.topics.iter().flatten().map(|requested| requested.name.as_ref());
    let errors = requested_names
        .filter(|name| !visible.iter().any(|topic| has_name(topic, *name)))
        .map(|name| topic_error(cache, name));
    found.chain(errors).collect()
}

fn has_name(topic: &Topic, name: Option<&TopicName>) -> bool {
    name.is_some_and(|name| name.as_str() == topic.name)
}

/// A request without a list of topics asks for all of them.
fn is_metadata_requested(request: &MetadataRequest, topic: &Topic) -> bool {
    let Some(topics) = &request.topics else { return true };
    topics.iter().any(|requested| has_name(topic, requested.name.as_ref()))
}

fn topic_metadata(cache: &MetadataCache, topic: &Topic) -> MetadataResponseTopic {
    let id = topic_id(topic.name);
    let partitions = topic
        .partitions
        .iter()
        .enumerate()
        .map(|(index, partition)| partition_metadata(cache, index, partition));
    MetadataResponseTopic::default()
        .with_name(Some(TopicName(topic.name.into())))
        .with_topic_id(Uuid::from_bytes(id))
        .with_is_internal(topic.name.starts_with("__"))
        .with_partitions(partitions.collect())
}

fn partition_metadata(cache: &MetadataCache, index: usize, partition: &Partition) -> MetadataResponsePartition {
    let error_code = if partition.leader.is_some() {
        protocol::NO_ERROR
    } else {
        LEADER_NOT_AVAILABLE
    };
    let replicas = partition.replicas.iter().copied();
    let offline: Vec<NodeId> = replicas.filter(|id| !is_online(cache, partition, *id)).collect();
    MetadataResponsePartition::default()
        .with_error_code(error_code)
        .with_partition_index(i32::try_from(index).unwrap_or(i32::MAX))
        .with_leader_id(partition.leader.map_or(NO_NODE, BrokerId))
        .with_leader_epoch(partition.epoch)
        .with_replica_nodes(ids(&partition.replicas))
        .with_isr_nodes(ids(&partition.in_sync))
        .with_offline_replicas(ids(&offline))
}

/// A replica is online if its broker is live. Without a leader, the last in-sync replica is offline even then.
fn is_online(cache: &MetadataCache, partition: &Partition, replica: NodeId) -> bool {
    cache.brokers.contains(&replica) && (partition.leader.is_some() || !partition.in_sync.contains(&replica))
}

/// The entry for a requested topic that is hidden from the user, or doesn't exist.
fn topic_error(cache: &MetadataCache, name: Option<&TopicName>) -> MetadataResponseTopic {
    let exists = cache.topics.iter().any(|topic| has_name(topic, name));
    let error_code = if exists {
        protocol::TOPIC_AUTHORIZATION_FAILED
    } else {
        protocol::UNKNOWN_TOPIC_OR_PARTITION
    };
    MetadataResponseTopic::default()
        .with_name(name.cloned())
        .with_error_code(error_code)
}

fn position(cache: &MetadataCache, topic: &str) -> Option<usize> {
    let positions = cache
        .positions
        .get_or_init(|| cache.topics.iter().map(|topic| topic.name).zip(0..).collect());
    positions.get(topic).copied()
}

/// The `min.insync.replicas` of a topic, or an error code.
pub(crate) fn min_in_sync(cluster: &Cluster, id: NodeId, name: &str) -> Result<usize, i16> {
    let cache = cluster.metadata_cache(id).ok_or(protocol::UNKNOWN_TOPIC_OR_PARTITION)?;
    let position = position(cache, name).ok_or(protocol::UNKNOWN_TOPIC_OR_PARTITION)?;
    let visible = visible_topics(cluster, id, cache);
    // The hidden topics come first in the cache.
    let hidden_count = cache.topics.len() - visible.len();
    let topic = position
        .checked_sub(hidden_count)
        .and_then(|position| visible.get(position));
    topic
        .map(|topic| topic.min_in_sync)
        .ok_or(protocol::TOPIC_AUTHORIZATION_FAILED)
}

/// The requested settings of a topic, or an error code. The simulator only has the settings that kraft-check reads.
pub(crate) fn configs(
    cluster: &Cluster,
    id: NodeId,
    resource: &DescribeConfigsResource,
) -> Result<Vec<DescribeConfigsResourceResult>, i16> {
    let min_in_sync = min_in_sync(cluster, id, &resource.resource_name)?;
    let has_small_segments = cluster.faults.any(Fault::SmallSegments).is_some() && resource.resource_name == *"audit";
    let config = |key: &StrBytes| {
        let (value, source) = match key.as_str() {
            "min.insync.replicas" => (min_in_sync.to_string(), TOPIC_CONFIG),
            "segment.bytes" if has_small_segments => ("1000000".to_owned(), TOPIC_CONFIG),
            _ => return None,
        };
        let config = DescribeConfigsResourceResult::default()
            .with_name(key.clone())
            .with_value(Some(value.into()));
        Some(config.with_config_source(source))
    };
    Ok(resource
        .configuration_keys
        .iter()
        .flatten()
        .filter_map(config)
        .collect())
}

/// The newest record of each partition is as old as the response, or comes from a producer with a wrong clock.
pub(crate) fn offsets(cluster: &Cluster, id: NodeId, request: &ListOffsetsRequest) -> ListOffsetsResponse {
    let is_ahead = cluster.faults.has(id, Fault::FutureRecords);
    let timestamp = cluster.now + if is_ahead { AHEAD_MS } else { 0 };
    let partition = |partition: &ListOffsetsPartition| {
        ListOffsetsPartitionResponse::default()
            .with_partition_index(partition.partition_index)
            .with_timestamp(i64::try_from(timestamp).unwrap_or(i64::MAX))
            .with_offset(0)
    };
    let topic = |topic: &ListOffsetsTopic| {
        let partitions = topic.partitions.iter().map(partition).collect();
        ListOffsetsTopicResponse::default()
            .with_name(topic.name.clone())
            .with_partitions(partitions)
    };
    ListOffsetsResponse::default().with_topics(request.topics.iter().map(topic).collect())
}

/// Lists every topic, also those that the user isn't allowed to describe.
pub(crate) fn log_dirs(cluster: &Cluster, id: NodeId, request: &DescribeLogDirsRequest) -> DescribeLogDirsResponse {
    if cluster.faults.has(id, Fault::Offline) {
        let failed = DescribeLogDirsResult::default()
            .with_error_code(KAFKA_STORAGE_ERROR)
            .with_log_dir(LOG_DIR);
        return DescribeLogDirsResponse::default().with_results(vec![failed]);
    }
    let has_request = request.topics.as_ref().is_none_or(|topics| !topics.is_empty());
    let topics = if has_request {
        let used = cluster
            .topics
            .iter()
            .filter_map(|topic| topic_in_log_dir(id, topic, request));
        let former = cluster.life.former_topics(cluster.now);
        let unused = former
            .filter_map(|topic| topic_in_log_dir(id, topic, request))
            .map(without_replica);
        used.chain(unused).collect()
    } else {
        Vec::new()
    };
    let directory = DescribeLogDirsResult::default()
        .with_log_dir(LOG_DIR)
        .with_topics(topics)
        .with_total_bytes(DISK_BYTES)
        .with_usable_bytes(DISK_BYTES / 2);
    DescribeLogDirsResponse::default().with_results(vec![directory])
}

/// The requested replicas of the topic on this broker. `None` if there are none.
fn topic_in_log_dir(id: NodeId, topic: &Topic, request: &DescribeLogDirsRequest) -> Option<DescribeLogDirsTopic> {
    let mut partitions = Vec::new();
    for (index, partition) in (0..).zip(&topic.partitions) {
        if partition.replicas.contains(&id) && is_replica_requested(request, topic, index) {
            let replica = DescribeLogDirsPartition::default()
                .with_partition_index(index)
                .with_partition_size(REPLICA_BYTES);
            partitions.push(replica);
        }
    }
    if partitions.is_empty() {
        return None;
    }
    let found = DescribeLogDirsTopic::default().with_name(TopicName(topic.name.into()));
    Some(found.with_partitions(partitions))
}

/// A directory has no lag if the broker doesn't use it.
fn without_replica(mut topic: DescribeLogDirsTopic) -> DescribeLogDirsTopic {
    topic
        .partitions
        .iter_mut()
        .for_each(|partition| partition.offset_lag = -1);
    topic
}

/// A request without a list of topics asks for all replicas.
fn is_replica_requested(request: &DescribeLogDirsRequest, topic: &Topic, index: i32) -> bool {
    let Some(topics) = &request.topics else { return true };
    topics
        .iter()
        .any(|requested| requested.topic.as_str() == topic.name && requested.partitions.contains(&index))
}

pub(crate) fn reassignments(cluster: &Cluster, id: NodeId) -> ListPartitionReassignmentsResponse {
    let (_, error_code) = reassignments_delay_and_error(cluster, id);
    let response = ListPartitionReassignmentsResponse::default().with_error_code(error_code);
    if error_code != protocol::NO_ERROR {
        return response;
    }
    // A controller reports its own state, a broker that of the active controller.
    let topics = match (cluster.quorum.controllers.get(&id), cluster.active_controller()) {
        (Some(controller), _) => cluster.topics_at(controller.published.unwrap_or(0)),
        (None, Some(MetadataSource::Broker(_))) => Arc::clone(&cluster.topics),
        (None, _) => cluster.topics_at(i64::MAX),
    };
    response.with_topics(topics.iter().filter_map(topic_reassignment).collect())
}

/// `None` if no partition of the topic is moving.
fn topic_reassignment(topic: &Topic) -> Option<OngoingTopicReassignment> {
    let partitions: Vec<_> = topic
        .partitions
        .iter()
        .enumerate()
        .filter(|(_, partition)| partition.is_moving())
        .map(|(index, partition)| partition_reassignment(index, partition))
        .collect();
    if partitions.is_empty() {
        return None;
    }
    let reassignment = OngoingTopicReassignment::default().with_name(TopicName(topic.name.into()));
    Some(reassignment.with_partitions(partitions))
}

fn partition_reassignment(index: usize, partition: &Partition) -> OngoingPartitionReassignment {
    OngoingPartitionReassignment::default()
        .with_partition_index(i32::try_from(index).unwrap_or(i32::MAX))
        .with_replicas(ids(&partition.replicas))
        .with_adding_replicas(ids(&partition.adding))
        .with_removing_replicas(ids(&partition.removing))
}

/// When the node responds to `ListPartitionReassignments`, and with which error code. A delay of `None` means that the
/// node never responds.
pub(crate) fn reassignments_delay_and_error(cluster: &Cluster, id: NodeId) -> (Option<Duration>, i16) {
    let respond = |error_code| (Some(Duration::ZERO), error_code);
    let time_out = |delay| (Some(delay), protocol::REQUEST_TIMED_OUT);
    if cluster.faults.has(id, Fault::ReassignmentsSilent) {
        return (None, protocol::REQUEST_TIMED_OUT);
    }
    if cluster.faults.has(id, Fault::ReassignmentsDenied) {
        return respond(protocol::CLUSTER_AUTHORIZATION_FAILED);
    }
    let mode = |id: NodeId| cluster.brokers.get(&id).map(|broker| broker.mode);
    match (mode(id), cluster.active_controller()) {
        // A node without a broker mode is a KRaft controller.
        (None, _) => respond(protocol::NO_ERROR),
        (Some(Mode::Zookeeper | Mode::Migration), Some(MetadataSource::Broker(controller))) if controller == id => {
            respond(protocol::NO_ERROR)
        }
        (Some(Mode::Zookeeper), _) => respond(protocol::NOT_CONTROLLER),
        (Some(Mode::Migration), Some(MetadataSource::Broker(controller))) => match mode(controller) {
            Some(Mode::Migration) => respond(protocol::NO_ERROR),
            // The controller closes the connection on forwarded requests, and the broker retries forever.
            _ => (None, protocol::REQUEST_TIMED_OUT),
        },
        (Some(Mode::Migration), _) if cluster.is_kraft_controlled() => respond(protocol::NO_ERROR),
        (Some(Mode::Migration), _) => time_out(FORWARDING_FROM_ZOOKEEPER),
        (Some(Mode::Kraft), _) if cluster.quorum.active().is_some() => respond(protocol::NO_ERROR),
        (Some(Mode::Kraft), _) => time_out(FORWARDING_FROM_KRAFT),
    }
}
