//! A minimal blocking Kafka client that is independent of the code under test.
//! The tests use it to verify the state of a cluster. It supports only PLAINTEXT and uses one connection per request.

pub(crate) mod admin;
pub(crate) mod content;
pub(crate) mod groups;
pub(crate) mod log;
pub(crate) mod strangers;

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, UNIX_EPOCH};

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::add_raft_voter_request::Listener;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_quorum_request::{PartitionData, TopicData};
pub(crate) use kafka_protocol::messages::describe_quorum_response::PartitionData as Quorum;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::metadata_response::MetadataResponsePartition;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{
    AddRaftVoterRequest, ApiVersionsRequest, ApiVersionsResponse, BrokerId, CreateAclsRequest, CreateTopicsRequest,
    DeleteTopicsRequest, DescribeClusterRequest, DescribeConfigsRequest, DescribeQuorumRequest, FetchRequest,
    ListOffsetsRequest, MetadataRequest, MetadataResponse, ProduceRequest, RemoveRaftVoterRequest, RequestHeader,
    ResponseHeader, TopicName,
};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Request, StrBytes};
use kafka_protocol::records::{
    Compression, NO_PRODUCER_EPOCH, NO_PRODUCER_ID, NO_SEQUENCE, Record, RecordBatchDecoder, RecordBatchEncoder,
    RecordEncodeOptions, TimestampType,
};

/// A topic with the replicas of each partition, and its own `min.insync.replicas`.
pub(crate) type Layout = (String, Vec<Vec<i32>>, Option<i32>);

const CONNECT_LIMIT: Duration = Duration::from_secs(2);
const ANSWER_LIMIT: Duration = Duration::from_secs(10);
const CORRELATION: i32 = 1;

/// API key of `Vote`, which only KRaft controllers serve.
const VOTE: i16 = 52;

const REQUEST_TIMED_OUT: i16 = 7;

/// `TOPIC` and `CLUSTER` of `ResourceType`.
pub(crate) const TOPIC: i8 = 2;
pub(crate) const CLUSTER: i8 = 4;
/// `LITERAL` of `PatternType`.
const LITERAL: i8 = 3;
/// `ALL`, `DESCRIBE` and `DESCRIBE_CONFIGS` of `AclOperation`.
pub(crate) const ALL: i8 = 2;
pub(crate) const DESCRIBE: i8 = 8;
pub(crate) const DESCRIBE_CONFIGS: i8 = 10;
/// `DENY` and `ALLOW` of `AclPermissionType`.
const DENY: i8 = 2;
const ALLOW: i8 = 3;

/// `BROKER` of `ConfigResource.Type`, which also stands for controllers.
pub(crate) const BROKER: i8 = 4;

/// Properties that matter for the migration.
const MIGRATION_PROPERTIES: [&str; 7] = [
    "node.id",
    "broker.id",
    "process.roles",
    "controller.quorum.voters",
    "controller.quorum.bootstrap.servers",
    "zookeeper.metadata.migration.enable",
    "inter.broker.protocol.version",
];

pub(crate) fn api_versions(node: SocketAddr) -> io::Result<ApiVersionsResponse> {
    ask(node, 3, &api_versions_request(3))
}

pub(crate) fn metadata(broker: SocketAddr) -> io::Result<MetadataResponse> {
    // The latest versions of Kafka 2.8 and 2.5. A broker closes the connection after a version that it doesn't know.
    ask(broker, 11, &every_topic(11)).or_else(|error| match error.kind() {
        io::ErrorKind::UnexpectedEof => ask(broker, 9, &every_topic(9)),
        _ => Err(error),
    })
}

/// Omits the topics that the broker doesn't know.
pub(crate) fn metadata_of<'a>(
    broker: SocketAddr,
    topics: impl IntoIterator<Item = &'a str>,
) -> io::Result<MetadataResponse> {
    let topic = |name: &str| MetadataRequestTopic::default().with_name(Some(TopicName(name.to_owned().into())));
    let mut answer = ask(
        broker,
        11,
        &every_topic(11).with_topics(Some(topics.into_iter().map(topic).collect())),
    )?;
    answer.topics.retain(|topic| !topic.partitions.is_empty());
    Ok(answer)
}

/// Controllers other than the leader return an error.
pub(crate) fn quorum(controller: SocketAddr) -> io::Result<Quorum> {
    quorum_in(controller, 1)
}

fn quorum_in(controller: SocketAddr, version: i16) -> io::Result<Quorum> {
    let answer = ask(controller, version, &describe_quorum_request())?;
    let partition = answer.topics.into_iter().flat_map(|topic| topic.partitions).next();
    match (answer.error_code, partition) {
        (0, Some(quorum)) if quorum.error_code == 0 => Ok(quorum),
        (0, Some(quorum)) => Err(io::Error::other(format!("DescribeQuorum error {}", quorum.error_code))),
        (error, _) => Err(io::Error::other(format!("DescribeQuorum error {error}"))),
    }
}

/// Promotes an observer of a dynamic quorum to a voter.
pub(crate) fn add_voter(leader: SocketAddr, id: i32, address: SocketAddr) -> io::Result<()> {
    let observers = quorum_in(leader, 2)?.observers;
    // With a new disk, the controller is listed twice.
    let observer = observers
        .iter()
        .filter(|it| it.replica_id.0 == id)
        .max_by_key(|it| it.last_fetch_timestamp);
    let observer = observer.ok_or_else(|| io::Error::other("no such observer"))?;
    let listener = Listener::default()
        .with_name(StrBytes::from_static_str("CONTROLLER"))
        .with_host(StrBytes::from_string(address.ip().to_string()))
        .with_port(address.port());
    let question = AddRaftVoterRequest::default()
        .with_cluster_id(None)
        .with_timeout_ms(10_000)
        .with_voter_id(id)
        .with_voter_directory_id(observer.replica_directory_id)
        .with_listeners(vec![listener]);
    match ask(leader, 0, &question)?.error_code {
        0 => Ok(()),
        error => Err(io::Error::other(format!("AddRaftVoter error {error}"))),
    }
}

/// Another controller must be the leader.
pub(crate) fn remove_voter(leader: SocketAddr, id: i32) -> io::Result<()> {
    let voters = quorum_in(leader, 2)?.current_voters;
    let voter = voters
        .iter()
        .find(|voter| voter.replica_id.0 == id)
        .ok_or_else(|| io::Error::other("no such voter"))?;
    let question = RemoveRaftVoterRequest::default()
        .with_cluster_id(None)
        .with_voter_id(id)
        .with_voter_directory_id(voter.replica_directory_id);
    match ask(leader, 0, &question)?.error_code {
        0 => Ok(()),
        error => Err(io::Error::other(format!("RemoveRaftVoter error {error}"))),
    }
}

/// The broker must be the active controller.
pub(crate) fn create_topic(
    controller: SocketAddr,
    name: &'static str,
    partitions: i32,
    replicas: i16,
) -> io::Result<()> {
    create_topic_with(controller, name, partitions, replicas, None)
}

pub(crate) fn create_topic_with(
    controller: SocketAddr,
    name: &'static str,
    partitions: i32,
    replicas: i16,
    min_isr: Option<i32>,
) -> io::Result<()> {
    create_topics(controller, vec![new_topic(name, partitions, replicas, min_isr)])
}

pub(crate) fn create_placed_topics(controller: SocketAddr, topics: &[Layout]) -> io::Result<()> {
    let topics = topics.iter().map(|(name, partitions, min_isr)| {
        let assignments = (0..).zip(partitions).map(|(index, replicas)| {
            let replicas = replicas.iter().copied().map(BrokerId).collect();
            CreatableReplicaAssignment::default()
                .with_partition_index(index)
                .with_broker_ids(replicas)
        });
        new_topic(name, -1, -1, *min_isr).with_assignments(assignments.collect())
    });
    create_topics(controller, topics.collect())
}

fn new_topic(name: &str, partitions: i32, replicas: i16, min_isr: Option<i32>) -> CreatableTopic {
    let config = |min_isr: i32| {
        let value = StrBytes::from_string(min_isr.to_string());
        let name = StrBytes::from_static_str("min.insync.replicas");
        CreatableTopicConfig::default().with_name(name).with_value(Some(value))
    };
    CreatableTopic::default()
        .with_name(TopicName(StrBytes::from_string(name.to_owned())))
        .with_num_partitions(partitions)
        .with_replication_factor(replicas)
        .with_configs(min_isr.map(config).into_iter().collect())
}

fn create_topics(controller: SocketAddr, topics: Vec<CreatableTopic>) -> io::Result<()> {
    let answer = ask(
        controller,
        5,
        &CreateTopicsRequest::default()
            .with_topics(topics)
            .with_timeout_ms(10_000),
    )?;
    match answer.topics.iter().find(|topic| topic.error_code != 0) {
        None => Ok(()),
        Some(topic) => Err(io::Error::other(format!("CreateTopics error {}", topic.error_code))),
    }
}

/// Of the first partition.
pub(crate) fn high_watermark(leader: SocketAddr, topic: &str) -> io::Result<i64> {
    let topic = ListOffsetsTopic::default()
        .with_name(TopicName(StrBytes::from_string(topic.to_owned())))
        .with_partitions(vec![ListOffsetsPartition::default().with_timestamp(-1)]);
    let answer = ask(
        leader,
        7,
        &ListOffsetsRequest::default()
            .with_replica_id(BrokerId(-1))
            .with_topics(vec![topic]),
    )?;
    match answer.topics.first().and_then(|topic| topic.partitions.first()) {
        Some(partition) if partition.error_code == 0 => Ok(partition.offset),
        partition => Err(io::Error::other(format!("ListOffsets: {partition:?}"))),
    }
}

/// Writes a record with `acks=all`. Returns the error code.
pub(crate) fn produce(leader: SocketAddr, topic: &str, partition: i32) -> io::Result<i16> {
    produce_value(leader, topic, partition, Bytes::from_static(b"record"))
}

pub(crate) fn produce_value(leader: SocketAddr, topic: &str, partition: i32, value: Bytes) -> io::Result<i16> {
    produce_with_acks(leader, topic, partition, value, -1)
}

pub(crate) fn produce_with_acks(
    leader: SocketAddr,
    topic: &str,
    partition: i32,
    value: Bytes,
    acks: i16,
) -> io::Result<i16> {
    produce_record(leader, topic, partition, record(value)?, acks)
}

/// Writes a record with this age to the first partition, with `acks=all`.
pub(crate) fn produce_old(leader: SocketAddr, topic: &str, key: Bytes, value: Bytes, days: i64) -> io::Result<i16> {
    let mut record = record(value)?;
    record.key = Some(key);
    record.timestamp -= days * 24 * 3_600_000;
    produce_record(leader, topic, 0, record, -1)
}

fn record(value: Bytes) -> io::Result<Record> {
    Ok(Record {
        transactional: false,
        control: false,
        delete_horizon: false,
        partition_leader_epoch: 0,
        producer_id: NO_PRODUCER_ID,
        producer_epoch: NO_PRODUCER_EPOCH,
        timestamp_type: TimestampType::Creation,
        offset: 0,
        sequence: NO_SEQUENCE,
        // Retention would delete a record from 1970.
        timestamp: UNIX_EPOCH
            .elapsed()
            .map_err(io::Error::other)?
            .as_millis()
            .try_into()
            .map_err(io::Error::other)?,
        key: None,
        value: Some(value),
        headers: [].into_iter().collect(),
    })
}

fn produce_record(leader: SocketAddr, topic: &str, partition: i32, record: Record, acks: i16) -> io::Result<i16> {
    let mut records = BytesMut::new();
    let options = RecordEncodeOptions {
        version: 2,
        compression: Compression::None,
    };
    RecordBatchEncoder::encode(&mut records, &[record], &options).map_err(io::Error::other)?;
    let partition = PartitionProduceData::default()
        .with_index(partition)
        .with_records(Some(records.freeze()));
    let topic = TopicProduceData::default()
        .with_name(TopicName(StrBytes::from_string(topic.to_owned())))
        .with_partition_data(vec![partition]);
    let question = ProduceRequest::default()
        .with_acks(acks)
        .with_timeout_ms(2_000)
        .with_topic_data(vec![topic]);
    let answer = ask(leader, 8, &question)?;
    let partition = answer
        .responses
        .into_iter()
        .flat_map(|topic| topic.partition_responses)
        .next();
    partition
        .map(|partition| partition.error_code)
        .ok_or_else(|| io::Error::other("no partition in the response"))
}

/// The values of all committed records of a partition whose segments are smaller than 16 MB.
pub(crate) fn values(leader: SocketAddr, topic: &str, partition: i32) -> io::Result<Vec<Bytes>> {
    let (mut records, end) = fetch_segment(leader, topic, partition, 0)?;
    while let Some(next) = records.last().map(|last| last.offset + 1).filter(|next| *next < end) {
        let (further, _) = fetch_segment(leader, topic, partition, next)?;
        if further.last().is_none_or(|last| last.offset < next) {
            break;
        }
        records.extend(further);
    }
    Ok(records.into_iter().filter_map(|record| record.value).collect())
}

/// The records from `offset` to the end of their segment, and the high watermark.
fn fetch_segment(leader: SocketAddr, topic: &str, partition: i32, offset: i64) -> io::Result<(Vec<Record>, i64)> {
    let partition = FetchPartition::default()
        .with_partition(partition)
        .with_fetch_offset(offset)
        .with_partition_max_bytes(16 << 20);
    let topic = FetchTopic::default()
        .with_topic(TopicName(StrBytes::from_string(topic.to_owned())))
        .with_partitions(vec![partition]);
    // From version 11 on, a follower would respond, too.
    let answer = ask(leader, 10, &FetchRequest::default().with_topics(vec![topic]))?;
    let partition = answer.responses.into_iter().flat_map(|topic| topic.partitions).next();
    let partition = partition.ok_or_else(|| io::Error::other("no partition in the response"))?;
    if partition.error_code != 0 {
        return Err(io::Error::other(format!("Fetch error {}", partition.error_code)));
    }
    let batches =
        RecordBatchDecoder::decode_all(&mut partition.records.unwrap_or_default()).map_err(io::Error::other)?;
    Ok((
        batches.into_iter().flat_map(|batch| batch.records).collect(),
        partition.high_watermark,
    ))
}

/// The broker must be the active controller.
pub(crate) fn delete_topic(controller: SocketAddr, name: &'static str) -> io::Result<()> {
    let question = DeleteTopicsRequest::default()
        .with_topic_names(vec![TopicName(StrBytes::from_static_str(name))])
        .with_timeout_ms(1_000);
    // The deletion continues after the timeout, for example while a broker is down.
    let answer = ask(controller, 5, &question)?;
    match answer.responses.first().map(|response| response.error_code) {
        Some(0 | REQUEST_TIMED_OUT) => Ok(()),
        error => Err(io::Error::other(format!("DeleteTopics error {error:?}"))),
    }
}

/// Denies Describe on this topic to unauthenticated users, or on all topics with `*`.
/// The controller must be the leader.
pub(crate) fn deny_describe(controller: SocketAddr, topic: &str) -> io::Result<()> {
    rule(controller, "User:ANONYMOUS", TOPIC, topic, DESCRIBE, DENY)
}

/// Also works on ZooKeeper brokers.
pub(crate) fn allow(node: SocketAddr, principal: &str, resource: i8, name: &str, operation: i8) -> io::Result<()> {
    rule(node, principal, resource, name, operation, ALLOW)
}

fn rule(node: SocketAddr, principal: &str, resource: i8, name: &str, operation: i8, permission: i8) -> io::Result<()> {
    let answer = ask(node, 3, &new_acl(principal, resource, name, operation, permission))?;
    match answer.results.first().map(|result| result.error_code) {
        Some(0) => Ok(()),
        error => Err(io::Error::other(format!("CreateAcls error {error:?}"))),
    }
}

fn new_acl(principal: &str, resource: i8, name: &str, operation: i8, permission: i8) -> CreateAclsRequest {
    let rule = AclCreation::default()
        .with_resource_type(resource)
        .with_resource_name(StrBytes::from_string(name.to_owned()))
        .with_resource_pattern_type(LITERAL)
        .with_principal(StrBytes::from_string(principal.to_owned()))
        .with_host(StrBytes::from_static_str("*"))
        .with_operation(operation)
        .with_permission_type(permission);
    CreateAclsRequest::default().with_creations(vec![rule])
}

pub(crate) fn broker_ids(answer: &MetadataResponse) -> BTreeSet<i32> {
    ids(answer.brokers.iter().map(|broker| &broker.node_id))
}

pub(crate) fn partitions(answer: &MetadataResponse) -> impl Iterator<Item = &MetadataResponsePartition> {
    answer.topics.iter().flat_map(|topic| &topic.partitions)
}

pub(crate) fn ids<'a>(nodes: impl IntoIterator<Item = &'a BrokerId>) -> BTreeSet<i32> {
    nodes.into_iter().map(|id| id.0).collect()
}

/// Responses to the requests that kraft-check sends, without their length prefix.
/// Covers the relevant versions that the node supports. Empty if the node doesn't respond.
pub(crate) fn frames(node: SocketAddr, id: i32) -> Vec<(&'static str, i16, Bytes)> {
    let Ok(listed) = api_versions(node) else {
        return Vec::new();
    };
    let spoken = |key: i16, version: i16| {
        listed
            .api_keys
            .iter()
            .any(|api| api.api_key == key && (api.min_version..=api.max_version).contains(&version))
    };
    let mut frames = Vec::new();
    let mut keep = |api, version, frame: io::Result<Bytes>| frames.push((api, version, frame.expect("an answer")));
    for version in [0, 3, 4]
        .into_iter()
        .filter(|version| spoken(ApiVersionsRequest::KEY, *version))
    {
        keep(
            "ApiVersions",
            version,
            exchange(node, version, &api_versions_request(version)),
        );
    }
    for version in [1, 8, 9, 12, 13]
        .into_iter()
        .filter(|version| spoken(MetadataRequest::KEY, *version))
    {
        // kraft-check requests all topics or none.
        keep("Metadata", version, exchange(node, version, &every_topic(version)));
        let no_topic = every_topic(version).with_topics(Some(Vec::new()));
        keep("Metadata", version, exchange(node, version, &no_topic));
    }
    if spoken(DescribeClusterRequest::KEY, 1) {
        let controller = listed.api_keys.iter().any(|api| api.api_key == VOTE);
        let of_its_kind = DescribeClusterRequest::default().with_endpoint_type(if controller { 2 } else { 1 });
        keep("DescribeCluster", 1, exchange(node, 1, &of_its_kind));
    }
    for version in [1, 4]
        .into_iter()
        .filter(|version| spoken(DescribeConfigsRequest::KEY, *version))
    {
        keep(
            "DescribeConfigs",
            version,
            exchange(node, version, &own_configuration(id)),
        );
    }
    for version in [0, 1, 2]
        .into_iter()
        .filter(|version| spoken(DescribeQuorumRequest::KEY, *version))
    {
        // A KRaft broker forwards the request to the leader. Without a leader it doesn't respond for a minute.
        let answer = exchange(node, version, &describe_quorum_request());
        frames.extend(answer.ok().map(|frame| ("DescribeQuorum", version, frame)));
    }
    if listed.api_keys.iter().any(|api| api.api_key == VOTE) {
        frames.extend(log::frames(node, &listed));
    }
    frames
}

fn api_versions_request(version: i16) -> ApiVersionsRequest {
    let question = ApiVersionsRequest::default();
    if version < 3 {
        return question;
    }
    question
        .with_client_software_name(StrBytes::from_static_str("kraft-check-tests"))
        .with_client_software_version(StrBytes::from_static_str("0"))
}

fn every_topic(version: i16) -> MetadataRequest {
    let question = MetadataRequest::default().with_topics(None);
    if version < 4 {
        question
    } else {
        question.with_allow_auto_topic_creation(false)
    }
}

fn own_configuration(id: i32) -> DescribeConfigsRequest {
    let node = DescribeConfigsResource::default()
        .with_resource_type(BROKER)
        .with_resource_name(StrBytes::from_string(id.to_string()))
        .with_configuration_keys(Some(MIGRATION_PROPERTIES.map(StrBytes::from_static_str).into()));
    DescribeConfigsRequest::default().with_resources(vec![node])
}

fn describe_quorum_request() -> DescribeQuorumRequest {
    let log = TopicData::default()
        .with_topic_name(TopicName(StrBytes::from_static_str("__cluster_metadata")))
        .with_partitions(vec![PartitionData::default()]);
    DescribeQuorumRequest::default().with_topics(vec![log])
}

fn ask<Q: Request>(node: SocketAddr, version: i16, question: &Q) -> io::Result<Q::Response> {
    ask_on(&mut connect(node)?, version, question)
}

fn ask_on<Q: Request>(stream: &mut (impl Read + Write), version: i16, question: &Q) -> io::Result<Q::Response> {
    let mut frame = exchange_on(stream, version, question)?;
    let header = ResponseHeader::decode(&mut frame, Q::Response::header_version(version)).map_err(io::Error::other)?;
    if header.correlation_id != CORRELATION {
        return Err(io::Error::other("the response has the wrong correlation id"));
    }
    Q::Response::decode(&mut frame, version).map_err(io::Error::other)
}

fn connect(node: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&node, CONNECT_LIMIT)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(ANSWER_LIMIT))?;
    stream.set_write_timeout(Some(ANSWER_LIMIT))?;
    Ok(stream)
}

/// Returns the response without its length prefix.
fn exchange<Q: Request>(node: SocketAddr, version: i16, question: &Q) -> io::Result<Bytes> {
    exchange_on(&mut connect(node)?, version, question)
}

fn exchange_on<Q: Request>(stream: &mut (impl Read + Write), version: i16, question: &Q) -> io::Result<Bytes> {
    let header = RequestHeader::default()
        .with_request_api_key(Q::KEY)
        .with_request_api_version(version)
        .with_correlation_id(CORRELATION);
    let mut frame = BytesMut::zeroed(4);
    header
        .encode(&mut frame, Q::header_version(version))
        .and_then(|()| question.encode(&mut frame, version))
        .map_err(io::Error::other)?;
    let length = u32::try_from(frame.len() - 4).expect("a short request");
    frame[..4].copy_from_slice(&length.to_be_bytes());
    stream.write_all(&frame)?;

    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut frame)?;
    Ok(Bytes::from(frame))
}
