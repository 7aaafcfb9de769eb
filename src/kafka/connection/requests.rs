//! The requests of a probe, after `ApiVersions` and the login.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_log_dirs_request::DescribableLogDirTopic;
use kafka_protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use kafka_protocol::messages::describe_topic_partitions_request::{Cursor, TopicRequest};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{
    BrokerId, DescribeClusterRequest, DescribeConfigsRequest, DescribeGroupsRequest, DescribeLogDirsRequest,
    DescribeQuorumRequest, DescribeTopicPartitionsRequest, FetchRequest, FetchSnapshotRequest, GroupId,
    ListGroupsRequest, ListOffsetsRequest, ListPartitionReassignmentsRequest, ListTransactionsRequest, MetadataRequest,
    TopicName,
};
use kafka_protocol::protocol::StrBytes;

use crate::kafka::connection::{Connection, Pending, common_version};
use crate::kafka::model::topics::{
    HighestTimestamp, IdentifiedTopic, LeaderEpochs, LedPartitions, LogDirs, LogEnd, MinIsr, Partition, PartitionEpoch,
    Reassignment, ReplicaSize, TopicSetting, Topics,
};
use crate::kafka::model::{Cluster, Configs, Coordinators, GroupMember, Metadata, Quorum, ReportedSetting};
use crate::kafka::protocol::partitions::{self, EligibleLeadersPage};
use crate::kafka::protocol::records::content::TOPIC_RESOURCE;
use crate::kafka::protocol::replica_ids::{self, PartitionId};
use crate::kafka::protocol::{
    self, ApiRequest, FetchBody, FetchSnapshotBody, LastBrokers, LastTopics, Reader, decode, fetch, groups, log_dirs,
    metadata,
};
use crate::kafka::releases::metadata_version::level;
use crate::kafka::response::{Response, Stopwatch};
use crate::kafka::{Error, ErrorKind, NodeId};

/// `BROKER` of `org.apache.kafka.common.config.ConfigResource.Type`. Also used for controllers.
const NODE_RESOURCE: i8 = 4;
/// The timestamp in `ListOffsets` that asks for the highest one (`ListOffsetsRequest.MAX_TIMESTAMP`).
const HIGHEST_TIMESTAMP: i64 = -3;
/// `ListOffsetsRequest.LATEST_TIMESTAMP`, which asks for the end of the log.
const LATEST_TIMESTAMP: i64 = -1;
/// `ListOffsetsRequest.EARLIEST_TIMESTAMP`, which a broker answers from memory.
const EARLIEST_TIMESTAMP: i64 = -2;
/// `ListOffsetsRequest.CONSUMER_REPLICA_ID`: only the leader of a partition responds.
const CONSUMER: BrokerId = BrokerId(-1);
/// `ListOffsetsRequest.DEBUGGING_REPLICA_ID`: every replica responds, and none takes the sender for a follower.
const DEBUGGER: BrokerId = BrokerId(-2);
/// `CONTROLLER` of `org.apache.kafka.clients.admin.EndpointType`.
const CONTROLLER_ENDPOINTS: i8 = 2;

/// What `DescribeLogDirs` returns next to the state of the disks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogDirContent {
    Nothing,
    UnusedDirectories,
    /// The unused directories, and the names of all topics.
    Everything,
}

impl LogDirContent {
    fn request(self) -> DescribeLogDirsRequest {
        DescribeLogDirsRequest::default().with_topics((self == Self::Nothing).then(Vec::new))
    }

    fn decoder(self) -> fn(&mut Reader<'_>, i16) -> Result<LogDirs, Error> {
        match self {
            Self::UnusedDirectories => log_dirs::unused_directories,
            Self::Nothing | Self::Everything => log_dirs::log_dirs,
        }
    }
}

impl Connection {
    /// Requests no topics, so the response is small and requires no permission.
    pub async fn metadata(&mut self, last: &Mutex<LastBrokers>) -> Response<Metadata> {
        let pending = self.queue(&named_topics(&[]));
        self.receive_metadata(pending, last).await
    }

    /// Sends `Metadata` several times in one round trip. Returns the ids in the valid responses.
    pub async fn controller_ids(&mut self, count: usize, last: &Mutex<LastBrokers>) -> Vec<NodeId> {
        let requests: Vec<_> = (0..count).map(|_| self.queue(&named_topics(&[]))).collect();
        let mut ids = Vec::new();
        for pending in requests {
            ids.extend(
                self.receive_metadata(pending, last)
                    .await
                    .result
                    .into_iter()
                    .flat_map(|it| it.controller_ids),
            );
        }
        ids
    }

    /// Sends `Metadata` and `DescribeConfigs` in one round trip.
    pub async fn metadata_and_configs(
        &mut self,
        last: &Mutex<LastBrokers>,
        id: NodeId,
        properties: &[&'static str],
    ) -> (Response<Metadata>, Response<Configs>) {
        let metadata = self.queue(&named_topics(&[]));
        let configs = self.queue(&node_configs([id], properties));
        (
            self.receive_metadata(metadata, last).await,
            self.receive(configs, decode::configs).await,
        )
    }

    async fn receive_metadata(
        &mut self,
        pending: Pending<MetadataRequest>,
        last: &Mutex<LastBrokers>,
    ) -> Response<Metadata> {
        self.receive(pending, |reader, version| metadata::metadata(reader, version, last))
            .await
    }

    pub async fn quorum(&mut self) -> Response<Quorum> {
        self.request(&describe_quorum(), decode::quorum).await
    }

    /// Sends `DescribeQuorum` and `DescribeConfigs` in one round trip.
    pub async fn quorum_and_configs(
        &mut self,
        id: NodeId,
        properties: &[&'static str],
    ) -> (Response<Quorum>, Response<Configs>) {
        let quorum = self.queue(&describe_quorum());
        let configs = self.queue(&node_configs([id], properties));
        (
            self.receive(quorum, decode::quorum).await,
            self.receive(configs, decode::configs).await,
        )
    }

    /// Returns the controllers that a controller knows. Below 3.7-IV0, it would refuse the request with a stack trace in
    /// its log (`ControllerApis.handleDescribeCluster`).
    pub async fn cluster(&mut self) -> Response<Cluster> {
        let finalized = self.versions.features.finalized;
        if finalized.is_some() && finalized < level("3.7-IV0") {
            return Stopwatch::start().error(DescribeClusterRequest::error(protocol::UNSUPPORTED_VERSION));
        }
        let request = DescribeClusterRequest::default().with_endpoint_type(CONTROLLER_ENDPOINTS);
        self.request(&request, decode::cluster).await
    }

    /// Reads the node's own configuration. `ids` are the candidates for its id, because a node rejects every other id.
    pub async fn configs(
        &mut self,
        ids: impl IntoIterator<Item = NodeId>,
        properties: &[&'static str],
    ) -> Response<Configs> {
        self.request(&node_configs(ids, properties), decode::configs).await
    }

    pub async fn reported_settings(&mut self, id: NodeId) -> Response<Vec<ReportedSetting>> {
        self.request(&node_configs([id], &[]), decode::reported_settings).await
    }

    /// A broker names its id when it is asked for the configuration of another one.
    pub async fn broker_id(&mut self) -> Response<NodeId> {
        let request = describe_configs(NODE_RESOURCE, [NodeId::MAX.to_string()], &["node.id"]);
        self.request(&request, decode::broker_id).await
    }

    /// Returns all topics that this user is allowed to describe.
    pub async fn topics(&mut self, last: &Mutex<LastTopics>) -> Response<Topics> {
        self.all_topics(|reader, version| {
            last.lock()
                .unwrap_or_else(PoisonError::into_inner)
                .read(reader, version)
        })
        .await
    }

    /// Returns those of the topics that this user isn't allowed to describe.
    pub async fn denied_topics(&mut self, topics: &[Arc<str>]) -> Response<Vec<Arc<str>>> {
        self.request(&named_topics(topics), metadata::denied_topics).await
    }

    /// Returns those of the topics that don't exist.
    pub async fn missing_topics(&mut self, topics: &[Arc<str>]) -> Response<Vec<Arc<str>>> {
        self.request(&named_topics(topics), metadata::missing_topics).await
    }

    /// `visit` gets the leader and the epoch of each partition.
    pub async fn leader_epochs(
        &mut self,
        topics: &[Arc<str>],
        visit: impl FnMut(NodeId, PartitionEpoch),
    ) -> Response<LeaderEpochs> {
        self.send(&named_topics(topics), protocol::TOPICS_LIMIT, |reader, version, _| {
            metadata::leader_epochs(reader, version, visit)
        })
        .await
    }

    /// Asks as a consumer does. Returns the partitions for which the broker has another leader epoch.
    pub async fn refused_epochs(&mut self, led: &[PartitionEpoch]) -> Response<Vec<PartitionEpoch>> {
        let names: Vec<(Arc<str>, i32)> = led.iter().map(|it| (Arc::clone(&it.topic), it.index)).collect();
        let mut request = list_offsets(CONSUMER, EARLIEST_TIMESTAMP, &names);
        for (partition, epoch) in request
            .topics
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions)
            .zip(led)
        {
            partition.current_leader_epoch = epoch.leader_epoch;
        }
        self.send(&request, ListOffsetsRequest::MAX_RESPONSE_BYTES, |reader, _, _| {
            partitions::refused_epochs(reader, led)
        })
        .await
    }

    /// `cursor` comes from the previous response.
    pub async fn eligible_leaders(
        &mut self,
        topics: &[Arc<str>],
        cursor: Option<(Arc<str>, i32)>,
    ) -> Response<EligibleLeadersPage> {
        let topics = topics
            .iter()
            .map(|name| TopicRequest::default().with_name(topic_name(name)));
        let cursor = cursor.map(|(name, index)| {
            Cursor::default()
                .with_topic_name(topic_name(&name))
                .with_partition_index(index)
        });
        let request = DescribeTopicPartitionsRequest::default()
            .with_topics(topics.collect())
            .with_cursor(cursor);
        self.request(&request, partitions::eligible_leaders).await
    }

    pub async fn log_dirs(&mut self, content: LogDirContent) -> Response<LogDirs> {
        let pending = self.queue(&content.request());
        self.receive(pending, content.decoder()).await
    }

    /// Sends `DescribeLogDirs`, `ListGroups` and `ListTransactions` in one round trip.
    ///
    /// The filters match nothing, so the lists are empty, and need no permission. Before version 4, `ListGroups` has no
    /// filter, and isn't sent.
    pub async fn log_dirs_and_coordinators(&mut self, content: LogDirContent) -> (Response<LogDirs>, Coordinators) {
        let no_state = || vec![StrBytes::from_static_str("Dead")];
        let log_dirs = self.queue(&content.request());
        let has_filter = common_version::<ListGroupsRequest>(&self.versions) >= Some(4);
        let of_groups = has_filter.then(|| self.queue(&ListGroupsRequest::default().with_states_filter(no_state())));
        let of_transactions = self.queue(&ListTransactionsRequest::default().with_state_filters(no_state()));
        let log_dirs = self.receive(log_dirs, content.decoder()).await;
        let mut coordinators = Coordinators::default();
        if let Some(pending) = of_groups {
            coordinators.loads_groups = self.receive(pending, groups::is_loading::<ListGroupsRequest>).await;
        }
        let decode = groups::is_loading::<ListTransactionsRequest>;
        coordinators.loads_transactions = self.receive(of_transactions, decode).await;
        (log_dirs, coordinators)
    }

    /// The partitions of a topic must follow each other.
    pub async fn replica_sizes(&mut self, replicas: &[(Arc<str>, i32)]) -> Response<Vec<ReplicaSize>> {
        let topics = replicas
            .chunk_by(|(one, _), (other, _)| one == other)
            .filter_map(|of_topic| {
                let topic = DescribableLogDirTopic::default().with_topic(topic_name(&of_topic.first()?.0));
                Some(topic.with_partitions(of_topic.iter().map(|(_, index)| *index).collect()))
            });
        let request = DescribeLogDirsRequest::default().with_topics(Some(topics.collect()));
        self.request(&request, log_dirs::replica_sizes).await
    }

    /// Returns the partitions with a replica on this broker, of the topics that this user is allowed to describe.
    pub async fn partitions_of(&mut self, broker: NodeId) -> Response<Vec<Partition>> {
        self.all_topics(|reader, version| metadata::partitions_of(reader, version, broker))
            .await
    }

    /// Returns the partitions of all topics that this user is allowed to describe.
    pub async fn led_partitions(&mut self) -> Response<LedPartitions> {
        self.all_topics(metadata::led_partitions).await
    }

    /// Returns the topics that have an id, and that this user is allowed to describe.
    pub async fn identified_topics(&mut self) -> Response<Vec<IdentifiedTopic>> {
        self.all_topics(metadata::identified_topics).await
    }

    /// Returns those of the partitions whose replica on this broker has another topic id.
    pub async fn refused_ids(&mut self, partitions: &[PartitionId]) -> Response<Vec<PartitionId>> {
        let version = common_version::<FetchRequest>(&self.versions).unwrap_or_default();
        // The request needs more memory than its encoding, so it is dropped before all brokers are awaited.
        let pending = self.queue(&replica_ids::request(partitions, version));
        self.receive_up_to(pending, FetchRequest::MAX_RESPONSE_BYTES, |reader, _, frame| {
            replica_ids::refused(reader, frame)
        })
        .await
    }

    async fn all_topics<T>(&mut self, read: impl FnOnce(&mut Reader<'_>, i16) -> Result<T, Error>) -> Response<T> {
        let request = MetadataRequest::default()
            .with_topics(None)
            .with_allow_auto_topic_creation(false);
        let decode = |reader: &mut Reader<'_>, version, _: &_| read(reader, version);
        let mut response = self.send(&request, protocol::TOPICS_LIMIT, decode).await;
        if self.is_broken {
            let limit = Error::above_limit("the list of partitions has", protocol::TOPICS_LIMIT >> 20, "MiB");
            response.result = response
                .result
                .map_err(|it| it.replace_too_large(limit.kind, limit.message));
        }
        response
    }

    /// A ZooKeeper broker blocks a request thread until ZooKeeper responds. Only `probe/topic_configs.rs` knows when
    /// this request and [`Connection::topic_settings`] are safe.
    pub async fn min_isr(&mut self, topics: &[Arc<str>]) -> Response<Vec<MinIsr>> {
        self.request(&topic_configs(topics, &[decode::MIN_ISR]), decode::min_isr)
            .await
    }

    pub async fn topic_settings(&mut self, topics: &[Arc<str>], names: &[&'static str]) -> Response<Vec<TopicSetting>> {
        // A list of throttled replicas grows with the partitions of its topic.
        const BYTES_MAX: usize = 8 * 1024 * 1024;
        self.send(&topic_configs(topics, names), BYTES_MAX, |reader, version, _| {
            decode::topic_settings(reader, version)
        })
        .await
    }

    pub async fn cluster_defaults(&mut self, names: &[&'static str]) -> Response<Vec<(String, String)>> {
        let request = describe_configs(NODE_RESOURCE, [String::new()], names);
        self.request(&request, decode::cluster_defaults).await
    }

    /// Only the leader of a partition responds. It reads one batch of each partition from disk.
    pub async fn highest_timestamps(&mut self, led: &[(Arc<str>, i32)]) -> Response<Vec<HighestTimestamp>> {
        self.request(
            &list_offsets(CONSUMER, HIGHEST_TIMESTAMP, led),
            partitions::highest_timestamps,
        )
        .await
    }

    /// Returns the end offsets of these replicas on this broker, even for partitions without a leader.
    pub async fn log_ends(&mut self, replicas: &[(Arc<str>, i32)]) -> Response<Vec<LogEnd>> {
        self.request(
            &list_offsets(DEBUGGER, LATEST_TIMESTAMP, replicas),
            partitions::log_ends,
        )
        .await
    }

    /// Returns the newest record of each of these replicas on this broker, even for partitions without a leader.
    pub async fn newest_records(&mut self, replicas: &[(Arc<str>, i32)]) -> Response<partitions::NewestRecords> {
        self.request(
            &list_offsets(DEBUGGER, HIGHEST_TIMESTAMP, replicas),
            partitions::newest_records,
        )
        .await
    }

    /// A broker without a controller responds after a minute or never, hence the timeout.
    pub async fn reassignments(&mut self, timeout: Duration) -> Response<Vec<Reassignment>> {
        self.limits.request_timeout = self.limits.request_timeout.min(timeout);
        let timeout_ms = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
        let request = ListPartitionReassignmentsRequest::default()
            .with_timeout_ms(timeout_ms)
            .with_topics(None);
        let mut response = self.request(&request, decode::reassignments).await;
        // Unlike the size of the cluster, this changes by itself.
        let message = "too many partitions are being reassigned to list them";
        response.result = response
            .result
            .map_err(|it| it.replace_too_large(ErrorKind::NotConfirmed, message));
        response
    }

    /// Returns the groups that this broker coordinates, and that this user is allowed to describe.
    pub async fn consumer_groups(&mut self) -> Response<Vec<String>> {
        self.request(&ListGroupsRequest::default(), groups::consumer_groups)
            .await
    }

    pub async fn old_members(&mut self, groups: &[String]) -> Response<Vec<GroupMember>> {
        let ids = groups.iter().map(|id| GroupId(StrBytes::from_string(id.clone())));
        self.request(
            &DescribeGroupsRequest::default().with_groups(ids.collect()),
            groups::old_members,
        )
        .await
    }

    pub async fn fetch(&mut self, request: &FetchRequest) -> Response<FetchBody> {
        let pending = self.queue(request);
        self.receive_fetch(pending).await
    }

    /// Fetches a part of a snapshot, and sends the request `then` in the same round trip.
    pub async fn fetch_snapshot(
        &mut self,
        request: &FetchSnapshotRequest,
        then: Option<&FetchRequest>,
    ) -> (Response<FetchSnapshotBody>, Option<Response<FetchBody>>) {
        let part = self.queue(request);
        let then = then.map(|request| self.queue(request));
        let limit = FetchSnapshotRequest::MAX_RESPONSE_BYTES;
        let part = self
            .receive_up_to(part, limit, |reader, _, frame| fetch::fetch_snapshot(reader, frame))
            .await;
        match then {
            Some(pending) => (part, Some(self.receive_fetch(pending).await)),
            None => (part, None),
        }
    }

    async fn receive_fetch(&mut self, pending: Pending<FetchRequest>) -> Response<FetchBody> {
        self.receive_up_to(pending, FetchRequest::MAX_RESPONSE_BYTES, |reader, _, frame| {
            fetch::fetch(reader, frame)
        })
        .await
    }
}

fn topic_name(name: &str) -> TopicName {
    TopicName(StrBytes::from_string(name.to_owned()))
}

fn describe_quorum() -> DescribeQuorumRequest {
    let partition = PartitionData::default().with_partition_index(0);
    let topic = TopicData::default().with_topic_name(topic_name(protocol::METADATA_TOPIC));
    DescribeQuorumRequest::default().with_topics(vec![topic.with_partitions(vec![partition])])
}

fn node_configs(ids: impl IntoIterator<Item = NodeId>, names: &[&'static str]) -> DescribeConfigsRequest {
    describe_configs(NODE_RESOURCE, ids.into_iter().map(|id| id.to_string()), names).with_include_synonyms(true)
}

fn named_topics(topics: &[Arc<str>]) -> MetadataRequest {
    let topics = topics
        .iter()
        .map(|name| MetadataRequestTopic::default().with_name(Some(topic_name(name))));
    MetadataRequest::default()
        .with_topics(Some(topics.collect()))
        .with_allow_auto_topic_creation(false)
}

/// The partitions of a topic must follow each other.
fn list_offsets(sender: BrokerId, timestamp: i64, partitions: &[(Arc<str>, i32)]) -> ListOffsetsRequest {
    let topics = partitions
        .chunk_by(|(one, _), (other, _)| one == other)
        .filter_map(|of_topic| {
            let indexes = of_topic.iter().map(|(_, index)| *index);
            let partitions = indexes.map(|index| {
                ListOffsetsPartition::default()
                    .with_partition_index(index)
                    .with_timestamp(timestamp)
            });
            Some(
                ListOffsetsTopic::default()
                    .with_name(topic_name(&of_topic.first()?.0))
                    .with_partitions(partitions.collect()),
            )
        });
    ListOffsetsRequest::default()
        .with_replica_id(sender)
        .with_topics(topics.collect())
}

fn topic_configs(topics: &[Arc<str>], names: &[&'static str]) -> DescribeConfigsRequest {
    describe_configs(TOPIC_RESOURCE, topics.iter().map(ToString::to_string), names)
}

/// Without names, the response contains everything.
fn describe_configs(kind: i8, of: impl IntoIterator<Item = String>, names: &[&'static str]) -> DescribeConfigsRequest {
    let keys: Vec<StrBytes> = names.iter().copied().map(StrBytes::from_static_str).collect();
    let resource = |name: String| {
        DescribeConfigsResource::default()
            .with_resource_type(kind)
            .with_resource_name(StrBytes::from_string(name))
            .with_configuration_keys((!keys.is_empty()).then(|| keys.clone()))
    };
    DescribeConfigsRequest::default().with_resources(of.into_iter().map(resource).collect())
}
