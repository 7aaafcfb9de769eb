//! Decodes `Metadata`, with and without topics.

mod summary;

use std::hash::BuildHasher;
use std::sync::{Arc, Mutex, PoisonError};

use foldhash::quality::RandomState;
use kafka_protocol::messages::MetadataRequest;

use crate::kafka::model::topics::{
    AssignedReplica, IdentifiedTopic, LeaderEpochs, LedPartitions, Partition, PartitionEpoch, Topics,
};
use crate::kafka::model::{BrokerList, Metadata};
use crate::kafka::protocol::metadata::summary::Summary;
use crate::kafka::protocol::reader::{Malformed, Reader};
use crate::kafka::protocol::{ApiRequest, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION};
use crate::kafka::{Endpoint, Error, ErrorKind, NodeId};

/// The maximum number of brokers, more than any cluster has. It bounds the size of reports if a peer is faulty or
/// malicious.
pub(crate) const BROKERS_MAX: usize = 10_000;
/// The maximum size of a response with topics in bytes, without the length prefix. A partition with three replicas takes
/// 42 bytes, and a topic 26 and its name.
pub const TOPICS_LIMIT: usize = 128 * 1024 * 1024;
/// Bounds memory, because a degraded partition takes 104 bytes, however short it is on the wire.
pub const PARTITIONS_MAX: usize = 2_000_000;
/// The first version of `Metadata` with leader epochs (Kafka 2.1, KIP-320).
const FIRST_WITH_EPOCH: i16 = 7;
/// The first version of `Metadata` with topic ids (Kafka 2.8, KIP-516).
pub(crate) const FIRST_WITH_TOPIC_ID: i16 = 10;
const NO_TOPIC_ID: [u8; 16] = [0; 16];
/// A broker with more replicas is an error in [`partitions_of`], which bounds memory.
const PARTITIONS_ON_BROKER_MAX: usize = 200_000;
/// Maximum length of a topic name in bytes (`Topic.java`). Longer names are truncated.
pub const TOPIC_NAME_MAX: usize = 249;
/// More replicas than any partition has. Bounds the search for each replica in the ISR.
pub const REPLICAS_MAX: usize = 1_000;

/// The last list of brokers that any node returned. Every broker returns the same bytes, so each probe parses them only
/// once.
#[derive(Debug, Default)]
pub struct LastBrokers {
    /// Version of the response.
    version: i16,
    bytes: Box<[u8]>,
    list: BrokerList,
}

impl LastBrokers {
    fn read(&mut self, reader: &mut Reader<'_>, version: i16) -> Result<BrokerList, Error> {
        if self.version != version || self.bytes.is_empty() || !reader.skip(&self.bytes) {
            let start = *reader;
            let brokers = brokers(reader)?;
            if brokers.len() > BROKERS_MAX {
                return Err(Error::above_limit("the cluster has", BROKERS_MAX, "brokers"));
            }
            let list = endpoints::<MetadataRequest>(brokers)?.into();
            *self = Self {
                version,
                bytes: reader.since(&start).into(),
                list,
            };
        }
        Ok(Arc::clone(&self.list))
    }
}

/// Reads a response without topics.
pub fn metadata(reader: &mut Reader<'_>, version: i16, last: &Mutex<LastBrokers>) -> Result<Metadata, Error> {
    reader.take(4)?; // ThrottleTimeMs
    let brokers = last
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .read(reader, version)?;
    let cluster_id = reader.nullable_text()?;
    let controller_id = reader.int()?;
    topics_after_controller_id(reader, version)?;
    Ok(Metadata {
        brokers,
        cluster_id: cluster_id.map(ToOwned::to_owned),
        controller_ids: vec![controller_id],
    })
}

/// `nodes` are ids, hosts and ports.
pub(crate) fn endpoints<A: ApiRequest>(nodes: Vec<(NodeId, &str, i32)>) -> Result<Vec<(NodeId, Endpoint)>, Error> {
    let to_endpoint = |(id, host, port): (NodeId, &str, i32)| {
        let endpoint = u16::try_from(port).ok().and_then(|port| Endpoint::of_peer(host, port));
        endpoint.map(|endpoint| (id, endpoint)).ok_or_else(|| {
            let host: String = host.chars().take(TOPIC_NAME_MAX).collect();
            let message = format!(
                "{} returned an invalid address of node {id} (host '{host}', port {port})",
                A::NAME
            );
            Error::new(ErrorKind::Malformed, message)
        })
    };
    nodes.into_iter().map(to_endpoint).collect()
}

fn brokers<'a>(reader: &mut Reader<'a>) -> Result<Vec<(NodeId, &'a str, i32)>, Malformed> {
    reader.array(|broker| {
        let endpoint = (broker.int()?, broker.text()?, broker.int()?);
        broker.raw_text()?; // Rack
        Ok(endpoint)
    })
}

/// Reads a response with all topics.
pub fn topics(reader: &mut Reader<'_>, version: i16) -> Result<Topics, Error> {
    LastTopics::default().read(reader, version)
}

/// The last response with all topics that any broker returned. Brokers with the same metadata return the same bytes, so
/// a command decodes them only once.
#[derive(Debug, Default)]
pub struct LastTopics {
    hasher: RandomState,
    /// Of the version and the bytes of the response, which are too many to keep.
    hash: Option<u64>,
    pub(crate) topics: Topics,
}

impl LastTopics {
    /// Equal lists share their memory, so that rules read only one of them.
    pub(crate) fn read(&mut self, reader: &mut Reader<'_>, version: i16) -> Result<Topics, Error> {
        skip_to_topics(reader)?;
        let hash = Some(self.hasher.hash_one((version, reader.rest())));
        if hash == self.hash {
            reader.take(reader.left())?;
            return Ok(self.topics.clone());
        }
        let mut topics = topics_after_controller_id(reader, version)?;
        reader.end(())?;
        if topics.placement == self.topics.placement {
            topics.placement = self.topics.placement.take();
        }
        if topics.degraded == self.topics.degraded {
            topics.degraded = Arc::clone(&self.topics.degraded);
        }
        (self.hash, self.topics) = (hash, topics.clone());
        Ok(topics)
    }
}

/// Reads the same response as [`topics`]. The leader −1 stands for none.
pub fn led_partitions(reader: &mut Reader<'_>, version: i16) -> Result<LedPartitions, Error> {
    skip_to_topics(reader)?;
    let mut led = LedPartitions::new();
    each_topic(reader, version, |reader| {
        let (_, name) = topic_start(reader, version)?;
        let name = topic_name(name);
        for _ in 0..reader.count()? {
            let Partition { leader, index, .. } = partition(reader, version)?;
            led.entry(leader).or_default().push((Arc::clone(&name), index));
        }
        Ok(())
    })?;
    Ok(led)
}

/// Reads the same response as [`topics`], and returns the partitions with a replica on this broker.
pub fn partitions_of(reader: &mut Reader<'_>, version: i16, broker: NodeId) -> Result<Vec<Partition>, Error> {
    skip_to_topics(reader)?;
    let mut partitions = Vec::new();
    each_topic(reader, version, |reader| {
        let topic = topic_name(topic_start(reader, version)?.1);
        for _ in 0..reader.count()? {
            let partition = partition(reader, version)?;
            if partition.replicas.contains(&broker) && partitions.len() <= PARTITIONS_ON_BROKER_MAX {
                partitions.push(Partition {
                    topic: Arc::clone(&topic),
                    ..partition
                });
            }
        }
        Ok(())
    })?;
    if partitions.len() > PARTITIONS_ON_BROKER_MAX {
        let subject = format!("broker {broker} has");
        return Err(Error::above_limit(&subject, PARTITIONS_ON_BROKER_MAX, "replicas"));
    }
    Ok(partitions)
}

/// Reads the same response as [`topics`], sorted by name. Topics have no id before `inter.broker.protocol.version` 2.8.
pub fn identified_topics(reader: &mut Reader<'_>, version: i16) -> Result<Vec<IdentifiedTopic>, Error> {
    skip_to_topics(reader)?;
    let mut topics = Vec::new();
    each_topic(reader, version, |reader| {
        let (_, name, id) = topic_start_with_id(reader, version)?;
        let mut replicas = Vec::new();
        for _ in 0..reader.count()? {
            let Partition {
                index,
                replicas: brokers,
                isr,
                ..
            } = partition(reader, version)?;
            for broker in brokers.into_iter().take(REPLICAS_MAX) {
                let is_in_sync = isr.iter().take(REPLICAS_MAX).any(|id| *id == broker);
                replicas.push(AssignedReplica {
                    broker,
                    index,
                    is_in_sync,
                });
            }
        }
        if id != NO_TOPIC_ID {
            topics.push(IdentifiedTopic {
                name: topic_name(name),
                id,
                replicas: replicas.into(),
            });
        }
        Ok(())
    })?;
    topics.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    Ok(topics)
}

/// Of the requested topics, returns those that this user isn't allowed to describe. Kafka checks the permission first,
/// so they might not exist.
pub fn denied_topics(reader: &mut Reader<'_>, version: i16) -> Result<Vec<Arc<str>>, Error> {
    topics_with_error(reader, version, TOPIC_AUTHORIZATION_FAILED)
}

pub fn missing_topics(reader: &mut Reader<'_>, version: i16) -> Result<Vec<Arc<str>>, Error> {
    topics_with_error(reader, version, UNKNOWN_TOPIC_OR_PARTITION)
}

/// Reads a response with named topics. `visit` gets the leader and the epoch of each partition.
pub fn leader_epochs(
    reader: &mut Reader<'_>,
    version: i16,
    mut visit: impl FnMut(NodeId, PartitionEpoch),
) -> Result<LeaderEpochs, Error> {
    skip_to_topics(reader)?;
    let mut partitions = 0;
    let mut sum = 0;
    let mut is_denied = false;
    let mut partition = Partition::default();
    each_topic(reader, version, |reader| {
        let (error_code, name) = topic_start(reader, version)?;
        let topic = topic_name(name);
        is_denied |= error_code == TOPIC_AUTHORIZATION_FAILED;
        for _ in 0..reader.count()? {
            partitions += 1;
            if let Some(leader_epoch) = read_partition(reader, version, &mut partition)? {
                let Partition { index, leader, .. } = partition;
                sum += i64::from(leader_epoch);
                visit(
                    leader,
                    PartitionEpoch {
                        topic: Arc::clone(&topic),
                        index,
                        leader_epoch,
                    },
                );
            }
        }
        Ok(())
    })?;
    if is_denied {
        return Err(Error::new(
            ErrorKind::NotShown,
            "this broker hides topics that another one shows",
        ));
    }
    Ok(LeaderEpochs {
        partitions,
        sum: (version >= FIRST_WITH_EPOCH).then_some(sum),
    })
}

fn topics_with_error(reader: &mut Reader<'_>, version: i16, code: i16) -> Result<Vec<Arc<str>>, Error> {
    skip_to_topics(reader)?;
    let mut topics = Vec::new();
    each_topic(reader, version, |reader| {
        let (error_code, name) = topic_start(reader, version)?;
        if error_code == code {
            topics.push(topic_name(name));
        }
        Ok((0..reader.count()?).try_for_each(|_| partition(reader, version).map(drop))?)
    })?;
    Ok(topics)
}

fn skip_to_topics(reader: &mut Reader<'_>) -> Result<(), Malformed> {
    reader.take(4)?; // ThrottleTimeMs
    brokers(reader)?;
    reader.raw_text()?; // ClusterId
    reader.take(4)?; // ControllerId
    Ok(())
}

fn topics_after_controller_id(reader: &mut Reader<'_>, version: i16) -> Result<Topics, Error> {
    let mut summary = Summary::default();
    let mut partition = Partition::default();
    let count = each_topic(reader, version, |reader| {
        let (error_code, name) = topic_start(reader, version)?;
        summary.begin_topic(&topic_name(name), error_code)?;
        for _ in 0..reader.count()? {
            read_partition(reader, version, &mut partition)?;
            summary.add_partition(&mut partition)?;
        }
        summary.end_topic();
        Ok(())
    })?;
    Ok(summary.into_topics(count))
}

/// Returns the number of topics. `read` reads the fields of one topic up to its partitions.
fn each_topic<'a>(
    reader: &mut Reader<'a>,
    version: i16,
    mut read: impl FnMut(&mut Reader<'a>) -> Result<(), Error>,
) -> Result<u32, Error> {
    let count = reader.count()?;
    for _ in 0..count {
        read(reader)?;
        if version >= 8 {
            reader.take(4)?; // TopicAuthorizedOperations
        }
        reader.tags()?;
    }
    if (8..=10).contains(&version) {
        reader.take(4)?; // ClusterAuthorizedOperations
    }
    if version >= 13 {
        MetadataRequest::check(reader.short()?)?;
    }
    reader.tags()?;
    Ok(count)
}

/// Returns the error code and the name.
fn topic_start<'a>(reader: &mut Reader<'a>, version: i16) -> Result<(i16, Option<&'a [u8]>), Malformed> {
    let (error_code, name, _) = topic_start_with_id(reader, version)?;
    Ok((error_code, name))
}

/// The error code, the name and the id of a topic.
type TopicStart<'a> = (i16, Option<&'a [u8]>, [u8; 16]);

fn topic_start_with_id<'a>(reader: &mut Reader<'a>, version: i16) -> Result<TopicStart<'a>, Malformed> {
    let error_code = reader.short()?;
    let name = reader.raw_text()?;
    let id = if version >= FIRST_WITH_TOPIC_ID {
        reader.uuid()?
    } else {
        NO_TOPIC_ID
    };
    reader.take(1)?; // IsInternal
    Ok((error_code, name, id))
}

/// Truncates the name, because a malicious peer could send one huge name.
pub(crate) fn topic_name(name: Option<&[u8]>) -> Arc<str> {
    let name = name.unwrap_or_default();
    String::from_utf8_lossy(name.get(..TOPIC_NAME_MAX).unwrap_or(name)).into()
}

/// The caller sets the topic name.
fn partition(reader: &mut Reader<'_>, version: i16) -> Result<Partition, Malformed> {
    let mut partition = Partition::default();
    read_partition(reader, version, &mut partition)?;
    Ok(partition)
}

/// Overwrites all fields except the topic. Returns the leader epoch.
fn read_partition(reader: &mut Reader<'_>, version: i16, partition: &mut Partition) -> Result<Option<i32>, Malformed> {
    partition.error_code = reader.short()?;
    partition.index = reader.int()?;
    partition.leader = reader.int()?;
    let epoch = (version >= FIRST_WITH_EPOCH).then(|| reader.int()).transpose()?;
    partition.replicas = reader.replicas()?;
    partition.isr = reader.replicas()?;
    if version >= 5 {
        partition.offline = reader.replicas()?;
    }
    reader.tags()?;
    Ok(epoch)
}
