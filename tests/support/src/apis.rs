//! Builds and reads every response in every supported version. The fuzzer in `tests/fuzz` also includes this file.

use std::sync::{LazyLock, Mutex};

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey};
use kafka_protocol::messages::describe_cluster_response::DescribeClusterBroker;
use kafka_protocol::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use kafka_protocol::messages::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use kafka_protocol::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use kafka_protocol::messages::describe_quorum_response::{Listener, Node, PartitionData, ReplicaState, TopicData};
use kafka_protocol::messages::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use kafka_protocol::messages::list_groups_response::ListedGroup;
use kafka_protocol::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use kafka_protocol::messages::list_partition_reassignments_response::{
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use kafka_protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_protocol::messages::{
    ApiVersionsRequest, ApiVersionsResponse, BrokerId, DescribeClusterRequest, DescribeClusterResponse,
    DescribeConfigsRequest, DescribeConfigsResponse, DescribeGroupsRequest, DescribeGroupsResponse,
    DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeQuorumRequest, DescribeQuorumResponse,
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, FetchRequest, FetchSnapshotRequest, GroupId,
    ListGroupsRequest, ListGroupsResponse, ListOffsetsRequest, ListOffsetsResponse, ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse, MetadataRequest, MetadataResponse, ResponseHeader, SaslAuthenticateRequest,
    SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse, TopicName,
};
use kafka_protocol::protocol::{Encodable, HeaderVersion, StrBytes};
use kraft_check::kafka::model::Metadata;
use kraft_check::kafka::protocol::{
    ApiRequest, LastBrokers, Reader, decode, fetch, groups, metadata, partitions, read_response,
};
use kraft_check::kafka::{Error, sasl};

use crate::fetches::{make_fetch, make_fetch_snapshot};

pub const CORRELATION_ID: i32 = 7;

pub fn frame<A: ApiRequest>(response: &A::Response, version: i16) -> Bytes {
    let mut frame = BytesMut::new();
    let header = ResponseHeader::default().with_correlation_id(CORRELATION_ID);
    header
        .encode(&mut frame, A::Response::header_version(version))
        .expect("a header");
    response.encode(&mut frame, version).expect("an answer");
    frame.freeze()
}

pub fn text(numbers: &[u8]) -> StrBytes {
    StrBytes::from_string(numbers.iter().map(|number| char::from(b'a' + number % 26)).collect())
}

/// An address must have a host.
pub fn host(numbers: &[u8]) -> StrBytes {
    StrBytes::from_string(format!("h{}", text(numbers).as_str()))
}

fn make_api_versions(n: &[u8], version: i16) -> Bytes {
    let api = |key: &u8| ApiVersion::default().with_api_key(i16::from(*key)).with_max_version(3);
    let mut response = ApiVersionsResponse::default().with_api_keys(n.iter().map(api).collect());
    if version >= 3 {
        let feature = |number: &u8| match number % 3 {
            1 => StrBytes::from_static_str("metadata.version"),
            _ => text(n),
        };
        let supported = |it: &u8| {
            SupportedFeatureKey::default()
                .with_name(feature(it))
                .with_max_version(2)
        };
        let finalized = |it: &u8| {
            FinalizedFeatureKey::default()
                .with_name(feature(it))
                .with_max_version_level(2)
        };
        response = response
            .with_supported_features(n.iter().take(3).map(supported).collect())
            .with_finalized_features(n.iter().take(2).map(finalized).collect())
            .with_finalized_features_epoch(5)
            .with_zk_migration_ready(n.len() % 2 == 1);
    }
    frame::<ApiVersionsRequest>(&response, version)
}

fn make_metadata(n: &[u8], version: i16) -> Bytes {
    let ids = || n.iter().map(|id| BrokerId(i32::from(*id))).collect::<Vec<_>>();
    let rack = (n.len().is_multiple_of(2)).then(|| text(n));
    let broker = |id: &u8| {
        let broker = MetadataResponseBroker::default()
            .with_node_id(BrokerId(i32::from(*id)))
            .with_host(host(n));
        broker.with_port(9092).with_rack(rack.clone())
    };
    // Covers healthy partitions, and partitions with an error, a missing in-sync replica or offline replicas.
    let partition = |number: &u8| {
        let leader = i32::from(*number);
        let in_sync = ids().into_iter().skip(usize::from(number % 3 == 1));
        let partition = MetadataResponsePartition::default()
            .with_replica_nodes(ids())
            .with_leader_id(BrokerId(leader));
        let partition = partition
            .with_isr_nodes(in_sync.collect())
            .with_error_code(i16::from(number % 7 == 1));
        if version >= 5 && number % 5 == 1 {
            partition.with_offline_replicas(ids())
        } else {
            partition
        }
    };
    let topic = |number: &u8| {
        let partitions = n.iter().take(2).map(partition).collect();
        let topic = MetadataResponseTopic::default()
            .with_name(Some(TopicName(text(n))))
            .with_partitions(partitions);
        topic.with_error_code(i16::from(number % 5 == 2))
    };
    let mut response = MetadataResponse::default().with_brokers(n.iter().map(broker).collect());
    response = response.with_topics(n.iter().take(3).map(topic).collect());
    if version >= 2 && n.len() > 2 {
        response = response.with_cluster_id(Some(text(n)));
    }
    frame::<MetadataRequest>(&response, version)
}

fn make_quorum(n: &[u8], version: i16) -> Bytes {
    let replica = |id: &u8| {
        ReplicaState::default()
            .with_replica_id(BrokerId(i32::from(*id)))
            .with_log_end_offset(9)
    };
    let replicas: Vec<ReplicaState> = n.iter().map(replica).collect();
    let mut partition = PartitionData::default()
        .with_current_voters(replicas.clone())
        .with_observers(replicas);
    let mut response = DescribeQuorumResponse::default();
    if version >= 2 {
        partition = partition.with_error_message((n.len().is_multiple_of(2)).then(|| text(n)));
        let listener = |_: &u8| {
            Listener::default()
                .with_name(text(n))
                .with_host(host(n))
                .with_port(9093)
        };
        let node = |id: &u8| {
            let listeners = n.iter().take(2).map(listener).collect();
            Node::default()
                .with_node_id(BrokerId(i32::from(*id)))
                .with_listeners(listeners)
        };
        response = response.with_nodes(n.iter().map(node).collect());
    }
    let topic = TopicData::default()
        .with_topic_name(TopicName(text(n)))
        .with_partitions(vec![partition]);
    frame::<DescribeQuorumRequest>(&response.with_topics(vec![topic]), version)
}

fn make_cluster(n: &[u8], version: i16) -> Bytes {
    let broker = |id: &u8| {
        let broker = DescribeClusterBroker::default()
            .with_broker_id(BrokerId(i32::from(*id)))
            .with_host(host(n));
        broker
            .with_port(9093)
            .with_rack((n.len().is_multiple_of(2)).then(|| text(n)))
    };
    let response = DescribeClusterResponse::default()
        .with_cluster_id(text(n))
        .with_error_message(Some(text(n)));
    frame::<DescribeClusterRequest>(&response.with_brokers(n.iter().map(broker).collect()), version)
}

fn make_configs(n: &[u8], version: i16) -> Bytes {
    let value = (n.len().is_multiple_of(2)).then(|| text(n));
    // The value in the file, behind the one that replaces it.
    let synonym = |source: &u8| {
        let value = value.clone().map(|_| StrBytes::from_string(source.to_string()));
        let source = i8::try_from(source % 6).expect("below six");
        DescribeConfigsSynonym::default()
            .with_name(text(n))
            .with_value(value)
            .with_source(source)
    };
    let property = |index: &u8| {
        let name = if index.is_multiple_of(2) {
            StrBytes::from_static_str("min.insync.replicas")
        } else {
            text(n)
        };
        let property = DescribeConfigsResourceResult::default()
            .with_name(name)
            .with_value(value.clone());
        let property = property.with_synonyms(n.iter().take(2).map(synonym).collect());
        if version >= 3 {
            property.with_documentation(value.clone())
        } else {
            property
        }
    };
    // A node rejects all ids except its own.
    let result = |(place, id): (usize, &u8)| {
        let name = StrBytes::from_string(id.to_string());
        let result = DescribeConfigsResult::default()
            .with_resource_name(name)
            .with_error_message(value.clone());
        result
            .with_error_code(if place == 0 { 0 } else { 42 })
            .with_configs(n.iter().take(3).map(property).collect())
    };
    let response = DescribeConfigsResponse::default().with_results(n.iter().take(3).enumerate().map(result).collect());
    frame::<DescribeConfigsRequest>(&response, version)
}

fn make_reassignments(n: &[u8], version: i16) -> Bytes {
    let ids = || n.iter().map(|id| BrokerId(i32::from(*id))).collect::<Vec<_>>();
    let partition = |index: &u8| {
        let partition = OngoingPartitionReassignment::default().with_partition_index(i32::from(*index));
        partition
            .with_replicas(ids())
            .with_adding_replicas(ids())
            .with_removing_replicas(Vec::new())
    };
    let topic = |_: &u8| {
        let partitions = n.iter().take(2).map(partition).collect();
        OngoingTopicReassignment::default()
            .with_name(TopicName(text(n)))
            .with_partitions(partitions)
    };
    let response = ListPartitionReassignmentsResponse::default().with_topics(n.iter().take(3).map(topic).collect());
    let message = (n.len().is_multiple_of(2)).then(|| text(n));
    frame::<ListPartitionReassignmentsRequest>(&response.with_error_message(message), version)
}

fn make_log_dirs(n: &[u8], version: i16) -> Bytes {
    let partition = |index: &u8| {
        let partition = DescribeLogDirsPartition::default().with_partition_index(i32::from(*index));
        partition
            .with_partition_size(i64::from(*index) - 1)
            .with_is_future_key(index % 5 == 4)
    };
    let topic = |number: &u8| {
        let topic = DescribeLogDirsTopic::default().with_name(TopicName(text(&[*number])));
        topic.with_partitions(n.iter().take(2).map(partition).collect())
    };
    let directory = |number: &u8| {
        let directory = DescribeLogDirsResult::default()
            .with_log_dir(text(n))
            .with_error_code(i16::from(number % 3));
        let directory = directory
            .with_total_bytes(i64::from(*number) - 1)
            .with_usable_bytes(i64::from(number / 4) - 1);
        directory.with_topics(n.iter().take(4).map(topic).collect())
    };
    let response = DescribeLogDirsResponse::default().with_results(n.iter().take(3).map(directory).collect());
    frame::<DescribeLogDirsRequest>(&response, version)
}

fn make_offsets(n: &[u8], version: i16) -> Bytes {
    let partition = |number: &u8| {
        ListOffsetsPartitionResponse::default()
            .with_partition_index(i32::from(*number))
            .with_error_code(i16::from(*number > 250))
            .with_timestamp(i64::from(*number) - 1)
            .with_offset(7)
    };
    let topic = |_: &u8| {
        let partitions = n.iter().take(5).map(partition).collect();
        ListOffsetsTopicResponse::default()
            .with_name(TopicName(text(n)))
            .with_partitions(partitions)
    };
    let response = ListOffsetsResponse::default().with_topics(n.iter().take(3).map(topic).collect());
    frame::<ListOffsetsRequest>(&response, version)
}

fn make_partitions(n: &[u8], version: i16) -> Bytes {
    let ids = |count: u8| (0..i32::from(count)).map(BrokerId).collect::<Vec<_>>();
    let partition = |number: &u8| {
        DescribeTopicPartitionsResponsePartition::default()
            .with_partition_index(i32::from(*number))
            .with_replica_nodes(ids(3))
            .with_isr_nodes(ids(number % 2))
            .with_eligible_leader_replicas((!number.is_multiple_of(5)).then(|| ids(number % 3)))
            .with_last_known_elr((!number.is_multiple_of(7)).then(|| ids(number % 4)))
    };
    let topic = |number: &u8| {
        DescribeTopicPartitionsResponseTopic::default()
            .with_error_code(i16::from(*number > 250))
            .with_name(Some(TopicName(text(n))))
            .with_partitions(n.iter().take(5).map(partition).collect())
    };
    let cursor = Cursor::default()
        .with_topic_name(TopicName(text(n)))
        .with_partition_index(4);
    let response = DescribeTopicPartitionsResponse::default()
        .with_topics(n.iter().take(3).map(topic).collect())
        .with_next_cursor((n.len() % 2 == 1).then_some(cursor));
    frame::<DescribeTopicPartitionsRequest>(&response, version)
}

fn make_groups(n: &[u8], version: i16) -> Bytes {
    let group = |number: &u8| {
        let protocol_type = if number.is_multiple_of(2) {
            "consumer"
        } else {
            "connect"
        };
        let group = ListedGroup::default()
            .with_group_id(GroupId(text(n)))
            .with_protocol_type(protocol_type.into());
        if version >= 5 {
            group.with_group_type("classic".into())
        } else {
            group
        }
    };
    frame::<ListGroupsRequest>(
        &ListGroupsResponse::default().with_groups(n.iter().map(group).collect()),
        version,
    )
}

fn make_members(n: &[u8], version: i16) -> Bytes {
    let member = |number: &u8| {
        let metadata = Bytes::copy_from_slice(&[&[0, number % 4][..], n].concat());
        let member = DescribedGroupMember::default()
            .with_client_id(text(n))
            .with_client_host(host(n));
        member
            .with_member_metadata(metadata)
            .with_member_assignment(Bytes::copy_from_slice(n))
    };
    let group = |number: &u8| {
        let group = DescribedGroup::default()
            .with_group_id(GroupId(text(n)))
            .with_error_code(i16::from(number % 5 == 4));
        group.with_members(n.iter().take(3).map(member).collect())
    };
    let response = DescribeGroupsResponse::default().with_groups(n.iter().take(3).map(group).collect());
    frame::<DescribeGroupsRequest>(&response, version)
}

fn make_sasl_handshake(n: &[u8], version: i16) -> Bytes {
    let mechanisms = n.iter().take(4).map(|_| text(n)).collect();
    frame::<SaslHandshakeRequest>(&SaslHandshakeResponse::default().with_mechanisms(mechanisms), version)
}

fn make_sasl_authenticate(n: &[u8], version: i16) -> Bytes {
    let message = (n.len().is_multiple_of(2)).then(|| text(n));
    let response = SaslAuthenticateResponse::default().with_auth_bytes(Bytes::copy_from_slice(n));
    let response = response.with_error_message(message);
    let lifetime_ms = i64::from(version >= 1) * 3_600_000;
    frame::<SaslAuthenticateRequest>(&response.with_session_lifetime_ms(lifetime_ms), version)
}

type Read = fn(&Bytes, i16) -> Result<(), Error>;

pub struct Api {
    pub name: &'static str,
    pub key: i16,
    pub version: i16,
    make: fn(&[u8], i16) -> Bytes,
    read: Read,
}

impl Api {
    /// Returns a response that starts at the correlation id. `numbers` determines its sizes and values.
    pub fn make(&self, numbers: &[u8]) -> Bytes {
        (self.make)(numbers, self.version)
    }

    pub fn read(&self, frame: &Bytes) -> Result<(), Error> {
        (self.read)(frame, self.version)
    }
}

/// Returns a wrong id if the frame is too short.
pub fn correlation_id(frame: &[u8]) -> i32 {
    frame.first_chunk().copied().map_or(0, i32::from_be_bytes)
}

pub fn read_metadata(frame: &Bytes, version: i16) -> Result<Metadata, Error> {
    /// Of any earlier test case.
    static LAST: LazyLock<Mutex<LastBrokers>> = LazyLock::new(Mutex::default);
    let read = |last| {
        read_response::<MetadataRequest, _>(frame, version, correlation_id(frame), |reader, version| {
            metadata::metadata(reader, version, last)
        })
    };
    let no_list = Mutex::default();
    let metadata = read(&no_list);
    for _ in 0..2 {
        assert_eq!(read(&LAST), metadata, "another list can't change the result");
    }
    metadata
}

pub fn read_fetch(frame: &Bytes, version: i16) -> Result<fetch::FetchBody, Error> {
    read_response::<FetchRequest, _>(frame, version, correlation_id(frame), |reader, _| {
        fetch::fetch(reader, frame)
    })
}

pub fn read_fetch_snapshot(frame: &Bytes, version: i16) -> Result<fetch::FetchSnapshotBody, Error> {
    let read = |reader: &mut Reader<'_>, _| fetch::fetch_snapshot(reader, frame);
    read_response::<FetchSnapshotRequest, _>(frame, version, correlation_id(frame), read)
}

macro_rules! read {
    ($request:ty, $read:path) => {
        |frame, version| read_response::<$request, _>(frame, version, correlation_id(frame), $read).map(drop)
    };
}

pub fn all() -> Vec<Api> {
    let all = [
        in_all_versions::<ApiVersionsRequest>(make_api_versions, read!(ApiVersionsRequest, decode::api_versions)),
        in_all_versions::<MetadataRequest>(make_metadata, |frame, version| {
            let with_topics = read!(MetadataRequest, metadata::topics)(frame, version);
            let without_topics = read_metadata(frame, version).map(drop);
            let partitions = read!(MetadataRequest, metadata::led_partitions)(frame, version);
            with_topics.and(without_topics).and(partitions)
        }),
        in_all_versions::<DescribeQuorumRequest>(make_quorum, read!(DescribeQuorumRequest, decode::quorum)),
        in_all_versions::<DescribeClusterRequest>(make_cluster, read!(DescribeClusterRequest, decode::cluster)),
        in_all_versions::<DescribeConfigsRequest>(make_configs, read!(DescribeConfigsRequest, decode::min_isr)),
        in_all_versions::<ListPartitionReassignmentsRequest>(
            make_reassignments,
            read!(ListPartitionReassignmentsRequest, decode::reassignments),
        ),
        in_all_versions::<DescribeLogDirsRequest>(
            make_log_dirs,
            read!(DescribeLogDirsRequest, kraft_check::kafka::protocol::log_dirs::log_dirs),
        ),
        in_all_versions::<ListOffsetsRequest>(make_offsets, read!(ListOffsetsRequest, partitions::highest_timestamps)),
        in_all_versions::<DescribeTopicPartitionsRequest>(
            make_partitions,
            read!(DescribeTopicPartitionsRequest, partitions::eligible_leaders),
        ),
        in_all_versions::<ListGroupsRequest>(make_groups, read!(ListGroupsRequest, groups::consumer_groups)),
        in_all_versions::<DescribeGroupsRequest>(make_members, read!(DescribeGroupsRequest, groups::old_members)),
        in_all_versions::<SaslHandshakeRequest>(make_sasl_handshake, read!(SaslHandshakeRequest, sasl::handshake)),
        in_all_versions::<SaslAuthenticateRequest>(
            make_sasl_authenticate,
            read!(SaslAuthenticateRequest, sasl::authentication),
        ),
        in_all_versions::<FetchRequest>(make_fetch, |frame, version| read_fetch(frame, version).map(drop)),
        in_all_versions::<FetchSnapshotRequest>(make_fetch_snapshot, |frame, version| {
            read_fetch_snapshot(frame, version).map(drop)
        }),
    ];
    all.into_iter().flatten().collect()
}

fn in_all_versions<A: ApiRequest>(make: fn(&[u8], i16) -> Bytes, read: Read) -> Vec<Api> {
    A::SUPPORTED_VERSIONS
        .map(|version| Api {
            name: A::NAME,
            key: A::KEY,
            version,
            make,
            read,
        })
        .collect()
}
