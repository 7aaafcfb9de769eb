//! kafka-protocol and our reader must read the same values.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;

use bytes::Bytes;
use kafka_protocol::messages::describe_configs_response::DescribeConfigsResourceResult;
use kafka_protocol::messages::describe_quorum_response::{DescribeQuorumResponse, ReplicaState};
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::metadata_response::{MetadataResponsePartition, MetadataResponseTopic};
use kafka_protocol::messages::{
    ApiVersionsRequest, ApiVersionsResponse, BrokerId, DescribeClusterRequest, DescribeClusterResponse,
    DescribeConfigsRequest, DescribeConfigsResponse, DescribeGroupsRequest, DescribeGroupsResponse,
    DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeQuorumRequest, DescribeTopicPartitionsRequest,
    DescribeTopicPartitionsResponse, FetchRequest, FetchSnapshotRequest, ListGroupsRequest, ListOffsetsRequest,
    ListOffsetsResponse, ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, MetadataRequest,
    MetadataResponse, SaslAuthenticateRequest, SaslHandshakeRequest,
};
use kafka_protocol::protocol::Request;
use kraft_check::kafka::dynamic_settings::DynamicSetting;
use kraft_check::kafka::model::topics::PartitionDirectory;

use kraft_check::kafka::model::topics::{
    Disk, EligibleLeaders, HighestTimestamp, LedPartitions, LogDirs, LogEnd, MinIsr, Reassignment, ReplicaSize,
    TopicSetting, Topics,
};
use kraft_check::kafka::model::{
    ApiVersions, Cluster, Configs, Features, GroupMember, Quorum, QuorumInfo, Replica, STATIC_BROKER_CONFIG,
    TOPIC_CONFIG,
};
use kraft_check::kafka::protocol::partitions::{self, EligibleLeadersPage};
use kraft_check::kafka::protocol::{
    self, ApiRequest, FetchPartitionBody, Leader, NO_ERROR, NOT_LEADER_OR_FOLLOWER, REPLICAS_MAX, Reader, SnapshotId,
    SnapshotPartition, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION, decode, groups, metadata, read_response,
};
use kraft_check::kafka::sasl::{self, Authentication, Handshake};
use kraft_check::kafka::{Endpoint, Error, NodeId};
use support::apis::{Api, correlation_id, read_fetch, read_fetch_snapshot, read_metadata};
use support::recordings::decode;

pub(crate) fn assert_same_values(api: &Api, frame: &Bytes) {
    let version = api.version;
    match api.key {
        ApiVersionsRequest::KEY => compare::<ApiVersionsRequest, _>(frame, version, decode::api_versions, |it| {
            Some(Some(api_versions(it, version)))
        }),
        MetadataRequest::KEY => {
            assert_same_brokers(frame, version);
            let own = read_response::<MetadataRequest, _>(frame, version, correlation_id(frame), metadata::topics);
            assert_same_topics(&own.expect("topics"), &decode::<MetadataRequest>(frame, version));
            compare::<MetadataRequest, _>(frame, version, metadata::led_partitions, |it| Some(led_partitions(it)));
            compare::<MetadataRequest, _>(frame, version, metadata::denied_topics, |it| {
                let denied = it
                    .topics
                    .iter()
                    .filter(|topic| topic.error_code == TOPIC_AUTHORIZATION_FAILED);
                Some(
                    denied
                        .map(|topic| topic.name.as_ref().map_or("", |name| name.as_str()).into())
                        .collect(),
                )
            });
        }
        DescribeQuorumRequest::KEY => {
            compare::<DescribeQuorumRequest, _>(frame, version, decode::quorum, quorum);
        }
        DescribeClusterRequest::KEY => {
            compare::<DescribeClusterRequest, _>(frame, version, decode::cluster, cluster);
        }
        DescribeConfigsRequest::KEY => {
            compare::<DescribeConfigsRequest, _>(frame, version, decode::configs, configs);
            compare::<DescribeConfigsRequest, _>(frame, version, decode::min_isr, min_isr);
            compare::<DescribeConfigsRequest, _>(frame, version, decode::topic_settings, topic_settings);
        }
        ListPartitionReassignmentsRequest::KEY => {
            compare::<ListPartitionReassignmentsRequest, _>(frame, version, decode::reassignments, reassignments);
        }
        DescribeLogDirsRequest::KEY => {
            compare::<DescribeLogDirsRequest, _>(frame, version, protocol::log_dirs::log_dirs, log_dirs);
            compare::<DescribeLogDirsRequest, _>(frame, version, protocol::log_dirs::replica_sizes, replica_sizes);
        }
        ListOffsetsRequest::KEY => {
            compare::<ListOffsetsRequest, _>(frame, version, partitions::highest_timestamps, highest_timestamps);
            compare::<ListOffsetsRequest, _>(frame, version, partitions::log_ends, log_ends);
        }
        DescribeTopicPartitionsRequest::KEY => {
            compare::<DescribeTopicPartitionsRequest, _>(
                frame,
                version,
                partitions::eligible_leaders,
                eligible_leaders,
            );
        }
        ListGroupsRequest::KEY => compare::<ListGroupsRequest, _>(frame, version, groups::consumer_groups, |it| {
            let old = it
                .groups
                .iter()
                .filter(|group| &*group.protocol_type == "consumer" && &*group.group_type != "consumer");
            Some(old.map(|group| group.group_id.to_string()).collect())
        }),
        DescribeGroupsRequest::KEY => {
            compare::<DescribeGroupsRequest, _>(frame, version, groups::old_members, old_members);
        }
        FetchRequest::KEY => assert_same_fetch(frame, version),
        FetchSnapshotRequest::KEY => assert_same_snapshot(frame, version),
        SaslHandshakeRequest::KEY => compare::<SaslHandshakeRequest, _>(frame, version, sasl::handshake, |it| {
            let mechanisms = it.mechanisms.iter().map(ToString::to_string).collect();
            Some(Handshake {
                error_code: it.error_code,
                mechanisms,
            })
        }),
        SaslAuthenticateRequest::KEY => {
            compare::<SaslAuthenticateRequest, _>(frame, version, sasl::authentication, |it| {
                Some(Authentication {
                    error_code: it.error_code,
                    error_message: it.error_message.as_ref().map(ToString::to_string),
                    auth_bytes: it.auth_bytes.to_vec(),
                    session_lifetime_ms: it.session_lifetime_ms,
                })
            });
        }
        _ => panic!("{} has no second opinion", api.name),
    }
}

fn old_members(response: &DescribeGroupsResponse) -> Option<Vec<GroupMember>> {
    let groups = &response.groups;
    let members = groups
        .iter()
        .flat_map(|group| group.members.iter().map(move |member| (group, member)));
    let old = members.filter(|(_, member)| member.member_metadata.starts_with(&[0, 0]));
    let old = old.map(|(group, member)| GroupMember {
        group: group.group_id.as_str().into(),
        client_id: member.client_id.to_string(),
        address: member.client_host.to_string(),
    });
    (groups.is_empty() || groups.iter().any(|group| group.error_code == NO_ERROR)).then(|| old.collect())
}

/// `convert` returns `None` for an error.
fn compare<A: ApiRequest, T: PartialEq + Debug>(
    frame: &Bytes,
    version: i16,
    read: fn(&mut Reader<'_>, i16) -> Result<T, Error>,
    convert: impl Fn(&A::Response) -> Option<T>,
) {
    let own = read_response::<A, _>(frame, version, correlation_id(frame), read);
    match convert(&decode::<A>(frame, version)) {
        Some(expected) => assert_eq!(own, Ok(expected), "{} version {version}", A::NAME),
        None => assert!(own.is_err(), "{} version {version}: {own:?}", A::NAME),
    }
}

fn api_versions(response: &ApiVersionsResponse, version: i16) -> ApiVersions {
    let supported = response
        .supported_features
        .iter()
        .find(|it| it.name.as_str() == "metadata.version");
    let finalized = response
        .finalized_features
        .iter()
        .find(|it| it.name.as_str() == "metadata.version");
    ApiVersions {
        apis: response
            .api_keys
            .iter()
            .map(|it| (it.api_key, it.min_version, it.max_version))
            .collect(),
        zk_migration_ready: (version >= 3).then_some(response.zk_migration_ready),
        features: Features {
            supported: supported.map(|it| (it.min_version, it.max_version)),
            finalized: finalized.map(|it| it.max_version_level),
            epoch: Some(response.finalized_features_epoch).filter(|epoch| *epoch >= 0),
        },
        finalized_features: response
            .finalized_features
            .iter()
            .map(|it| (it.name.to_string(), it.max_version_level))
            .collect(),
    }
}

fn endpoint(id: BrokerId, host: &str, port: i32) -> (NodeId, Endpoint) {
    (
        id.0,
        Endpoint {
            host: host.to_lowercase(),
            port: u16::try_from(port).expect("a port"),
        },
    )
}

fn assert_same_brokers(frame: &Bytes, version: i16) {
    let own = read_metadata(frame, version).expect("metadata");
    let other = decode::<MetadataRequest>(frame, version);
    let brokers: Vec<_> = other
        .brokers
        .iter()
        .map(|it| endpoint(it.node_id, &it.host, it.port))
        .collect();
    assert_eq!(*own.brokers, *brokers);
    assert_eq!(
        (own.cluster_id.as_deref(), own.controller_ids),
        (other.cluster_id.as_deref(), vec![other.controller_id.0])
    );
}

fn assert_same_topics(own: &Topics, other: &MetadataResponse) {
    let is_healthy = |it: &MetadataResponsePartition| {
        let in_sync = |id: &BrokerId| it.isr_nodes.contains(id);
        let as_many = it.isr_nodes.len() == it.replica_nodes.len() && it.replica_nodes.len() <= REPLICAS_MAX;
        let all_in_sync = as_many && it.replica_nodes.iter().all(in_sync);
        it.error_code == NO_ERROR && all_in_sync && in_sync(&it.leader_id) && it.offline_replicas.is_empty()
    };
    let partitions = || other.topics.iter().flat_map(|topic| &topic.partitions);
    let failed_topics = other.topics.iter().filter(|topic| topic.error_code != NO_ERROR).count();
    let degraded = failed_topics + partitions().filter(|partition| !is_healthy(partition)).count();
    let counts = [own.topics, own.partitions].map(|count| usize::try_from(count).expect("few"));
    assert_eq!(counts, [other.topics.len(), partitions().count()]);
    assert_eq!(own.degraded.len(), degraded);
    let mut assigned: Vec<NodeId> = partitions().flat_map(|it| &it.replica_nodes).map(|id| id.0).collect();
    assigned.sort_unstable();
    assigned.dedup();
    assert_eq!(
        own.assigned.iter().flatten().map(|(id, _)| *id).collect::<Vec<_>>(),
        assigned
    );
    let placed = own.placement.iter().flat_map(|placement| placement.iter());
    let placed: BTreeSet<Vec<NodeId>> = placed
        .flat_map(|it| it.brokers.chunks(it.width))
        .map(Vec::from)
        .collect();
    let healthy = partitions().filter(|partition| is_healthy(partition)).map(|partition| {
        let mut replicas: Vec<NodeId> = partition.replica_nodes.iter().map(|id| id.0).collect();
        replicas.sort_unstable();
        replicas
    });
    assert_eq!(placed, healthy.collect());
    for (id, load) in own.loads.iter().flatten() {
        let widest = |topic: &MetadataResponseTopic| {
            let replicas = topic
                .partitions
                .iter()
                .map(|it| &it.replica_nodes)
                .filter(|it| it.contains(&BrokerId(*id)));
            replicas.map(Vec::len).max()
        };
        let topics: Vec<usize> = other.topics.iter().filter_map(widest).collect();
        let counts = [load.topics, load.replicas].map(|count| usize::try_from(count).expect("few"));
        assert_eq!(Some(counts), topics.iter().max().map(|most| [topics.len(), *most]));
    }
}

fn quorum(response: &DescribeQuorumResponse) -> Option<Quorum> {
    let partition = &response.topics.first()?.partitions[0];
    let known = |timestamp: i64| (timestamp >= 0).then_some(timestamp);
    let replica = |it: &ReplicaState| Replica {
        id: it.replica_id.0,
        log_end_offset: it.log_end_offset,
        last_fetch: known(it.last_fetch_timestamp),
        last_caught_up: known(it.last_caught_up_timestamp),
    };
    let directories = partition
        .current_voters
        .iter()
        .filter(|it| !it.replica_directory_id.is_nil());
    let nodes = response.nodes.iter().flat_map(|node| {
        node.listeners
            .iter()
            .map(|listener| endpoint(node.node_id, &listener.host, i32::from(listener.port)))
    });
    match partition.error_code {
        NOT_LEADER_OR_FOLLOWER => Some(Quorum::NotLeader),
        NO_ERROR => Some(Quorum::Leader(QuorumInfo {
            leader: partition.leader_id.0,
            epoch: partition.leader_epoch,
            high_watermark: partition.high_watermark,
            voters: partition.current_voters.iter().map(replica).collect(),
            observers: partition.observers.iter().map(replica).collect(),
            nodes: nodes.collect(),
            directories: directories
                .map(|it| (it.replica_id.0, protocol::uuid(it.replica_directory_id.into_bytes())))
                .collect(),
        })),
        _ => None,
    }
}

fn cluster(response: &DescribeClusterResponse) -> Option<Cluster> {
    let controllers = response
        .brokers
        .iter()
        .map(|it| endpoint(it.broker_id, &it.host, it.port))
        .collect();
    (response.error_code == NO_ERROR).then(|| Cluster {
        cluster_id: response.cluster_id.to_string(),
        controllers,
    })
}

fn configs(response: &DescribeConfigsResponse) -> Option<Configs> {
    let own = response.results.iter().find(|result| result.error_code == NO_ERROR)?;
    let properties = own
        .configs
        .iter()
        .map(|it| (it.name.to_string(), it.value.as_ref().map(ToString::to_string)));
    Some(Configs {
        id: own.resource_name.parse().ok()?,
        properties: properties.collect(),
        sources: own.configs.iter().map(|it| it.config_source).collect(),
        min_isr_in_file: own
            .configs
            .iter()
            .find(|it| it.name.as_str() == "min.insync.replicas")
            .and_then(|it| {
                let in_file = it
                    .synonyms
                    .iter()
                    .find(|synonym| synonym.source == STATIC_BROKER_CONFIG)?;
                in_file.value.as_ref()?.parse().ok()
            }),
        dynamic: own.configs.iter().filter_map(dynamic_setting).collect(),
        ..Configs::default()
    })
}

fn dynamic_setting(config: &DescribeConfigsResourceResult) -> Option<DynamicSetting> {
    let from = |source: i8| {
        let mut synonyms = config.synonyms.iter().filter(|synonym| synonym.source == source);
        synonyms.find_map(|synonym| synonym.value.as_ref().map(ToString::to_string))
    };
    Some(DynamicSetting {
        name: config.name.to_string(),
        value: from(config.config_source).filter(|_| [2, 3].contains(&config.config_source))?,
        applied: config.value.as_ref().map(ToString::to_string),
        cluster_default: from(3),
        at_start: from(STATIC_BROKER_CONFIG).or_else(|| from(5)),
        in_file: config
            .synonyms
            .iter()
            .rfind(|synonym| synonym.source == STATIC_BROKER_CONFIG && synonym.name == config.name)
            .and_then(|synonym| synonym.value.as_ref().map(ToString::to_string)),
    })
}

fn min_isr(response: &DescribeConfigsResponse) -> Option<Vec<MinIsr>> {
    let values = response
        .results
        .iter()
        .filter(|it| it.error_code != UNKNOWN_TOPIC_OR_PARTITION)
        .filter_map(|result| {
            let topic = result.resource_name.as_str().into();
            if result.error_code == TOPIC_AUTHORIZATION_FAILED {
                return Some(MinIsr {
                    topic,
                    min_isr: None,
                    is_inherited: false,
                });
            }
            let property = result
                .configs
                .iter()
                .find(|it| it.name.as_str() == "min.insync.replicas")?;
            let min_isr = Some(property.value.as_ref()?.parse().ok()?);
            Some(MinIsr {
                topic,
                min_isr,
                is_inherited: property.config_source != TOPIC_CONFIG,
            })
        });
    let expected = [NO_ERROR, UNKNOWN_TOPIC_OR_PARTITION, TOPIC_AUTHORIZATION_FAILED];
    response
        .results
        .iter()
        .all(|result| expected.contains(&result.error_code))
        .then(|| values.collect())
}

fn log_ends(response: &ListOffsetsResponse) -> Option<Vec<LogEnd>> {
    let partitions = response
        .topics
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)));
    let ends = partitions.map(|(topic, it)| {
        let end = LogEnd {
            topic: topic.name.as_str().into(),
            index: it.partition_index,
            offset: it.offset,
            newest: None,
        };
        (it.error_code == NO_ERROR).then_some(end)
    });
    ends.collect()
}

fn eligible_leaders(response: &DescribeTopicPartitionsResponse) -> Option<EligibleLeadersPage> {
    let ids = |ids: &Option<Vec<BrokerId>>| ids.iter().flatten().map(|id| id.0).collect();
    let partitions = response.topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .filter(|it| it.isr_nodes.is_empty())
            .map(move |it| EligibleLeaders {
                topic: topic.name.as_ref().map_or("", |name| name.as_str()).into(),
                index: it.partition_index,
                eligible: ids(&it.eligible_leader_replicas),
                last_known: ids(&it.last_known_elr),
            })
    });
    let next = response
        .next_cursor
        .as_ref()
        .map(|it| (it.topic_name.as_str().into(), it.partition_index));
    let is_fine = response
        .topics
        .iter()
        .all(|topic| [NO_ERROR, UNKNOWN_TOPIC_OR_PARTITION].contains(&topic.error_code));
    is_fine.then(|| EligibleLeadersPage {
        partitions: partitions.collect(),
        next,
    })
}

fn topic_settings(response: &DescribeConfigsResponse) -> Option<Vec<TopicSetting>> {
    let topics = || {
        response
            .results
            .iter()
            .filter(|topic| topic.error_code != UNKNOWN_TOPIC_OR_PARTITION)
    };
    let settings = topics().flat_map(|topic| {
        let changed = topic.configs.iter().filter(|it| it.config_source == TOPIC_CONFIG);
        changed.filter_map(|it| {
            let name = it.name.to_string();
            let value = it.value.as_ref()?.to_string();
            Some(TopicSetting {
                topic: topic.resource_name.as_str().into(),
                name,
                value,
            })
        })
    });
    topics()
        .all(|topic| topic.error_code == NO_ERROR)
        .then(|| settings.collect())
}

fn led_partitions(response: &MetadataResponse) -> LedPartitions {
    let mut led = LedPartitions::new();
    for topic in &response.topics {
        let name: Arc<str> = topic.name.as_ref().map_or("", |name| name.as_str()).into();
        for partition in &topic.partitions {
            led.entry(partition.leader_id.0)
                .or_default()
                .push((Arc::clone(&name), partition.partition_index));
        }
    }
    led
}

fn highest_timestamps(response: &ListOffsetsResponse) -> Option<Vec<HighestTimestamp>> {
    let partitions = || {
        response
            .topics
            .iter()
            .flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)))
    };
    let timestamps = partitions()
        .filter(|(_, it)| it.timestamp >= 0)
        .map(|(topic, it)| HighestTimestamp {
            topic: topic.name.as_str().into(),
            index: it.partition_index,
            timestamp: it.timestamp,
        });
    partitions()
        .all(|(_, it)| it.error_code == NO_ERROR)
        .then(|| timestamps.collect())
}

fn log_dirs(response: &DescribeLogDirsResponse) -> Option<LogDirs> {
    let failed = response
        .results
        .iter()
        .filter(|it| it.error_code != NO_ERROR)
        .map(|it| it.log_dir.to_string());
    let topics = response
        .results
        .iter()
        .flat_map(|it| &it.topics)
        .map(|topic| topic.name.as_str().into());
    let is_allowed = response.error_code == NO_ERROR && !response.results.is_empty();
    let disks = response
        .results
        .iter()
        .filter(|it| it.error_code == NO_ERROR && it.total_bytes > 0)
        .filter_map(|it| {
            let total = it.total_bytes.unsigned_abs();
            let usable = it.usable_bytes.try_into().ok()?;
            Some(Disk {
                path: it.log_dir.to_string(),
                total,
                usable,
            })
        });
    let mut unused = Vec::new();
    for (result, topic) in response
        .results
        .iter()
        .flat_map(|it| it.topics.iter().map(move |topic| (it, topic)))
    {
        for partition in topic
            .partitions
            .iter()
            .filter(|it| it.offset_lag == -1 && !it.is_future_key)
        {
            let log_dir = result.log_dir.as_str().into();
            let topic = topic.name.as_str().into();
            unused.push(PartitionDirectory {
                log_dir,
                topic,
                index: partition.partition_index,
            });
        }
    }
    let failed = failed.collect();
    let disks = disks.collect();
    let topics = topics.collect();
    is_allowed.then(|| LogDirs {
        failed,
        disks,
        topics,
        strays: Vec::new(),
        unused,
    })
}

fn replica_sizes(response: &DescribeLogDirsResponse) -> Option<Vec<ReplicaSize>> {
    let topics = response.results.iter().flat_map(|it| &it.topics);
    let partitions = topics.flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)));
    let sizes = partitions
        .filter(|(_, it)| !it.is_future_key)
        .filter_map(|(topic, it)| {
            let bytes = it.partition_size.try_into().ok()?;
            Some(ReplicaSize {
                topic: topic.name.as_str().into(),
                index: it.partition_index,
                bytes,
            })
        });
    log_dirs(response).map(|_| sizes.collect())
}

fn reassignments(response: &ListPartitionReassignmentsResponse) -> Option<Vec<Reassignment>> {
    let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect();
    let partitions = response
        .topics
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)));
    let reassignments = partitions.map(|(topic, it)| Reassignment {
        topic: topic.name.as_str().into(),
        index: it.partition_index,
        replicas: ids(&it.replicas),
        adding: ids(&it.adding_replicas),
        removing: ids(&it.removing_replicas),
    });
    (response.error_code == NO_ERROR).then(|| reassignments.collect())
}

fn assert_same_fetch(frame: &Bytes, version: i16) {
    let own = read_fetch(frame, version).expect("a response");
    let other = decode::<FetchRequest>(frame, version);
    // The codec represents a missing structure by −1 in every field.
    let snapshot = |end_offset, epoch| (end_offset >= 0 || epoch >= 0).then_some(SnapshotId { end_offset, epoch });
    let partition = |it: &PartitionData| FetchPartitionBody {
        error_code: it.error_code,
        high_watermark: it.high_watermark,
        log_start_offset: it.log_start_offset,
        diverging: snapshot(it.diverging_epoch.end_offset, it.diverging_epoch.epoch),
        leader: Some(Leader {
            id: it.current_leader.leader_id.0,
            epoch: it.current_leader.leader_epoch,
        })
        .filter(|leader| leader.id >= 0 || leader.epoch >= 0),
        snapshot: snapshot(it.snapshot_id.end_offset, it.snapshot_id.epoch),
        records: it.records.clone().unwrap_or_default(),
    };
    let expected = other.responses.first().map(|topic| partition(&topic.partitions[0]));
    assert_eq!((own.error_code, own.partition), (other.error_code, expected));
}

fn assert_same_snapshot(frame: &Bytes, version: i16) {
    let own = read_fetch_snapshot(frame, version).expect("a response");
    let other = decode::<FetchSnapshotRequest>(frame, version);
    let expected = other
        .topics
        .first()
        .map(|topic| &topic.partitions[0])
        .map(|it| SnapshotPartition {
            error_code: it.error_code,
            snapshot: SnapshotId {
                end_offset: it.snapshot_id.end_offset,
                epoch: it.snapshot_id.epoch,
            },
            // The codec represents a missing leader by 0 in both fields.
            leader: Some(Leader {
                id: it.current_leader.leader_id.0,
                epoch: it.current_leader.leader_epoch,
            })
            .filter(|leader| leader.id != 0 || leader.epoch != 0),
            size: it.size,
            position: it.position,
            bytes: it.unaligned_records.clone(),
        });
    assert_eq!((own.error_code, own.partition), (other.error_code, expected));
}
