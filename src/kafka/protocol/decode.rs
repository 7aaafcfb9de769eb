//! Reads responses into the types of a snapshot. The fields are in wire order.
//! Source: `clients/src/main/resources/common/message/*Response.json` (Kafka 3.4 to 4.1).

use std::sync::Arc;

use kafka_protocol::messages::{
    ApiVersionsRequest, DescribeClusterRequest, DescribeConfigsRequest, DescribeQuorumRequest,
    ListPartitionReassignmentsRequest,
};

use crate::kafka::dynamic_settings::DynamicSetting;
use crate::kafka::model::topics::{MinIsr, Reassignment, TopicSetting};
use crate::kafka::model::{
    ApiVersions, Cluster, Configs, DEFAULT_CONFIG, DYNAMIC_BROKER_CONFIG, DYNAMIC_DEFAULT_BROKER_CONFIG, Features,
    Quorum, QuorumInfo, Replica, ReportedSetting, STATIC_BROKER_CONFIG, TOPIC_CONFIG,
};
use crate::kafka::protocol::metadata::{endpoints, topic_name};
use crate::kafka::protocol::reader::{Malformed, Reader};
use crate::kafka::protocol::{self, ApiRequest};
use crate::kafka::{Error, ErrorKind, NodeId};

/// Returns `None` if the node doesn't support this version of the request.
pub fn api_versions(reader: &mut Reader<'_>, version: i16) -> Result<Option<ApiVersions>, Error> {
    let error_code = reader.short()?;
    if error_code == protocol::UNSUPPORTED_VERSION {
        // The rest has the format of version 0 (KIP-511).
        reader.take(reader.left())?;
        return Ok(None);
    }
    ApiVersionsRequest::check(error_code)?;
    let apis = reader.array(|api| Ok((api.short()?, api.short()?, api.short()?)))?;
    if version >= 1 {
        reader.take(4)?; // ThrottleTimeMs
    }
    // `SupportedFeatures`, `FinalizedFeaturesEpoch`, `FinalizedFeatures` (KIP-584), `ZkMigrationReady` (KIP-866)
    let [supported, epoch, finalized, zk_migration_ready] = reader.tagged([0, 1, 2, 3])?;
    let zk_migration_ready = Reader::field(zk_migration_ready, Reader::bool)?.unwrap_or_default();
    // `FinalizedFeatures` has the maximum level first.
    let finalized = Reader::field(finalized, features)?.unwrap_or_default();
    let supported = Reader::field(supported, features)?.unwrap_or_default();
    let of_metadata = |all: &[Feature<'_>]| all.iter().find(|it| it.0 == "metadata.version").map(|it| it.1);
    Ok(Some(ApiVersions {
        apis: apis.into(),
        zk_migration_ready: (version >= 3).then_some(zk_migration_ready),
        features: Features {
            supported: of_metadata(&supported),
            finalized: of_metadata(&finalized).map(|(highest, _)| highest),
            epoch: Reader::field(epoch, Reader::long)?.filter(|epoch| *epoch >= 0),
        },
        finalized_features: finalized
            .iter()
            .map(|(name, (highest, _))| ((*name).to_owned(), *highest))
            .collect(),
    }))
}

/// The name, and the two levels in wire order.
type Feature<'a> = (&'a str, (i16, i16));

fn features<'a>(reader: &mut Reader<'a>) -> Result<Vec<Feature<'a>>, Malformed> {
    reader.array(|feature| Ok((feature.text()?, (feature.short()?, feature.short()?))))
}

pub fn quorum(reader: &mut Reader<'_>, version: i16) -> Result<Quorum, Error> {
    DescribeQuorumRequest::check(reader.short()?)?;
    if version >= 2 {
        reader.raw_text()?; // ErrorMessage
    }
    let topics = reader.array(|topic| {
        topic.raw_text()?; // TopicName
        topic.array(|partition| quorum_partition(partition, version))
    })?;
    let mut nodes = Vec::new();
    if version >= 2 {
        reader.array(|node| {
            let id = node.int()?;
            node.array(|listener| {
                listener.raw_text()?; // Name
                nodes.push((id, listener.text()?, i32::from(listener.short()?.cast_unsigned())));
                Ok(())
            })
        })?;
    }
    reader.tags()?;
    let mut partitions = topics.into_iter().flatten();
    let (Some((error_code, quorum)), None) = (partitions.next(), partitions.next()) else {
        let message = "DescribeQuorum didn't return exactly one partition";
        return Err(Error::new(ErrorKind::Malformed, message));
    };
    if error_code == protocol::NOT_LEADER_OR_FOLLOWER {
        return Ok(Quorum::NotLeader);
    }
    DescribeQuorumRequest::check(error_code)?;
    Ok(Quorum::Leader(QuorumInfo {
        nodes: endpoints::<DescribeQuorumRequest>(nodes)?,
        ..quorum
    }))
}

/// Returns the error code and the quorum without the endpoints of its nodes.
fn quorum_partition(reader: &mut Reader<'_>, version: i16) -> Result<(i16, QuorumInfo), Malformed> {
    reader.take(4)?; // PartitionIndex
    let error_code = reader.short()?;
    if version >= 2 {
        reader.raw_text()?; // ErrorMessage
    }
    let leader = reader.int()?;
    let epoch = reader.int()?;
    let high_watermark = reader.long()?;
    let mut directories = Vec::new();
    let voters = reader.array(|voter| replica(voter, version, &mut directories))?;
    let observers = reader.array(|observer| replica(observer, version, &mut Vec::new()))?;
    let directories = directories.into_iter().collect();
    Ok((
        error_code,
        QuorumInfo {
            leader,
            epoch,
            high_watermark,
            voters,
            observers,
            nodes: Vec::new(),
            directories,
        },
    ))
}

fn replica(
    reader: &mut Reader<'_>,
    version: i16,
    directories: &mut Vec<(NodeId, String)>,
) -> Result<Replica, Malformed> {
    let id = reader.int()?;
    if version >= 2 {
        let directory = reader.uuid()?;
        if directory != [0; 16] {
            directories.push((id, protocol::uuid(directory)));
        }
    }
    let log_end_offset = reader.long()?;
    let (last_fetch, last_caught_up) = if version >= 1 {
        (reader.long()?, reader.long()?)
    } else {
        (-1, -1)
    };
    let known = |timestamp: i64| (timestamp >= 0).then_some(timestamp);
    Ok(Replica {
        id,
        log_end_offset,
        last_fetch: known(last_fetch),
        last_caught_up: known(last_caught_up),
    })
}

pub fn cluster(reader: &mut Reader<'_>, version: i16) -> Result<Cluster, Error> {
    Ok(cluster_and_operations(reader, version)?.0)
}

/// The number has a bit for each `AclOperation` that the user is allowed on the cluster.
pub fn cluster_and_operations(reader: &mut Reader<'_>, version: i16) -> Result<(Cluster, i32), Error> {
    reader.take(4)?; // ThrottleTimeMs
    DescribeClusterRequest::check(reader.short()?)?;
    reader.raw_text()?; // ErrorMessage
    if version >= 1 {
        reader.take(1)?; // EndpointType
    }
    let cluster_id = reader.text()?.to_owned();
    reader.take(4)?; // ControllerId
    let controllers = reader.array(|node| {
        let controller = (node.int()?, node.text()?, node.int()?);
        node.raw_text()?; // Rack
        if version >= 2 {
            node.take(1)?; // IsFenced
        }
        Ok(controller)
    })?;
    let operations = reader.int()?;
    reader.tags()?;
    Ok((
        Cluster {
            cluster_id,
            controllers: endpoints::<DescribeClusterRequest>(controllers)?,
        },
        operations,
    ))
}

/// A node or topic in a response to `DescribeConfigs`.
struct Resource<'a> {
    error_code: i16,
    error_message: &'a [u8],
    name: &'a str,
    properties: Vec<Property<'a>>,
}

struct Property<'a> {
    name: &'a str,
    value: Option<&'a str>,
    source: i8,
    /// `ConfigType`. 0 is unknown.
    kind: i8,
    own_line: Option<OwnLine<'a>>,
    /// The default of a synonym doesn't count, because it can have another unit.
    own_default: Option<&'a str>,
    /// The dynamic values under the name of the property itself.
    own_dynamic: Synonyms<'a>,
    synonyms: Synonyms<'a>,
}

/// A line of the file with the name of the property itself. Kafka hides the value of a secret.
struct OwnLine<'a>(Option<&'a str>);

/// The first value from each source, if the request asked for synonyms.
#[derive(Default)]
struct Synonyms<'a> {
    for_broker: Option<&'a str>,
    for_cluster: Option<&'a str>,
    in_file: Option<&'a str>,
    default: Option<&'a str>,
}

impl Property<'_> {
    fn dynamic(&self) -> Option<DynamicSetting> {
        let Synonyms {
            for_broker,
            for_cluster,
            in_file,
            default,
        } = self.synonyms;
        let value = match self.source {
            DYNAMIC_BROKER_CONFIG => for_broker?,
            DYNAMIC_DEFAULT_BROKER_CONFIG => for_cluster?,
            _ => return None,
        };
        Some(DynamicSetting {
            name: self.name.to_owned(),
            value: value.to_owned(),
            applied: self.value.map(ToOwned::to_owned),
            cluster_default: for_cluster.map(ToOwned::to_owned),
            at_start: in_file.or(default).map(ToOwned::to_owned),
            in_file: self
                .own_line
                .as_ref()
                .and_then(|OwnLine(value)| value.map(ToOwned::to_owned)),
        })
    }
}

fn resources<'a>(reader: &mut Reader<'a>, version: i16) -> Result<Vec<Resource<'a>>, Malformed> {
    reader.take(4)?; // ThrottleTimeMs
    let resources = reader.array(|resource| {
        let error_code = resource.short()?;
        let error_message = resource.raw_text()?.unwrap_or_default();
        resource.take(1)?; // ResourceType
        let name = resource.text()?;
        Ok(Resource {
            error_code,
            error_message,
            name,
            properties: resource.array(|it| property(it, version))?,
        })
    })?;
    reader.tags()?;
    Ok(resources)
}

fn property<'a>(reader: &mut Reader<'a>, version: i16) -> Result<Property<'a>, Malformed> {
    let name = reader.text()?;
    let value = reader.nullable_text()?;
    reader.take(1)?; // ReadOnly
    let source = reader.byte()?;
    reader.take(1)?; // IsSensitive
    let mut synonyms = Synonyms::default();
    let mut own_line = None;
    let mut own_default = None;
    let mut own_dynamic = Synonyms::default();
    reader.array(|synonym| {
        let synonym_name = synonym.raw_text()?;
        let value = synonym.nullable_text()?;
        let source = synonym.byte()?;
        match source {
            _ if synonym_name != Some(name.as_bytes()) => {}
            STATIC_BROKER_CONFIG => own_line = Some(OwnLine(value)),
            DEFAULT_CONFIG => own_default = value,
            DYNAMIC_BROKER_CONFIG => own_dynamic.for_broker = value,
            DYNAMIC_DEFAULT_BROKER_CONFIG => own_dynamic.for_cluster = value,
            _ => {}
        }
        let first = match source {
            DYNAMIC_BROKER_CONFIG => &mut synonyms.for_broker,
            DYNAMIC_DEFAULT_BROKER_CONFIG => &mut synonyms.for_cluster,
            STATIC_BROKER_CONFIG => &mut synonyms.in_file,
            DEFAULT_CONFIG => &mut synonyms.default,
            _ => return Ok(()),
        };
        *first = first.or(value);
        Ok(())
    })?;
    let mut kind = 0;
    if version >= 3 {
        kind = reader.byte()?;
        reader.raw_text()?; // Documentation
    }
    Ok(Property {
        name,
        value,
        source,
        kind,
        own_line,
        own_default,
        own_dynamic,
        synonyms,
    })
}

/// Every property that the node knows or has in its file.
pub fn reported_settings(reader: &mut Reader<'_>, version: i16) -> Result<Vec<ReportedSetting>, Error> {
    let resources = resources(reader, version)?;
    resources
        .iter()
        .try_for_each(|resource| DescribeConfigsRequest::check(resource.error_code))?;
    let to_setting = |property: &Property<'_>| ReportedSetting {
        name: property.name.to_owned(),
        kind: property.kind,
        is_in_file: property.own_line.is_some(),
        in_file: property
            .own_line
            .as_ref()
            .and_then(|OwnLine(value)| value.map(ToOwned::to_owned)),
        default: property.own_default.map(ToOwned::to_owned),
        for_node: property.own_dynamic.for_broker.map(ToOwned::to_owned),
        for_cluster: property.own_dynamic.for_cluster.map(ToOwned::to_owned),
    };
    Ok(resources
        .iter()
        .flat_map(|resource| &resource.properties)
        .map(to_setting)
        .collect())
}

/// The request can contain several ids, but a node responds only for its own.
pub fn configs(reader: &mut Reader<'_>, version: i16) -> Result<Configs, Error> {
    let resources = resources(reader, version)?;
    let has_code = |code: i16| resources.iter().filter(move |resource| resource.error_code == code);
    let mut successes = has_code(protocol::NO_ERROR);
    match (successes.next(), successes.next()) {
        (Some(Resource { name, properties, .. }), None) => Ok(Configs {
            id: name.parse().map_err(|_| {
                Error::new(
                    ErrorKind::Malformed,
                    "DescribeConfigs returned a node id that isn't a number",
                )
            })?,
            properties: properties
                .iter()
                .map(|it| (it.name.to_owned(), it.value.map(ToOwned::to_owned)))
                .collect(),
            sources: properties.iter().map(|property| property.source).collect(),
            is_whole: false,
            min_isr_in_file: properties
                .iter()
                .find(|it| it.name == MIN_ISR)
                .and_then(|it| it.synonyms.in_file?.parse().ok()),
            dynamic: properties.iter().filter_map(Property::dynamic).collect(),
        }),
        (Some(_), Some(_)) => Err(Error::new(
            ErrorKind::Malformed,
            "DescribeConfigs returned several node ids",
        )),
        (None, _) => {
            has_code(protocol::CLUSTER_AUTHORIZATION_FAILED)
                .try_for_each(|denied| DescribeConfigsRequest::check(denied.error_code))?;
            if let [resource] = &*resources
                && let (Some(actual), Ok(asked)) = (expected_id(resource), resource.name.parse::<NodeId>())
            {
                return Err(Error::new(
                    ErrorKind::Ambiguous,
                    format!("the address of node {asked} leads to node {actual}"),
                ));
            }
            Err(Error::new(
                ErrorKind::ErrorCode,
                "DescribeConfigs rejected every known node id",
            ))
        }
    }
}

pub fn broker_id(reader: &mut Reader<'_>, version: i16) -> Result<NodeId, Error> {
    let id = resources(reader, version)?.iter().find_map(expected_id);
    id.ok_or_else(|| Error::new(ErrorKind::NotShown, "the broker doesn't report its id"))
}

/// Reads the id from `Unexpected broker id, expected 1 or empty string, but received 2` (`ConfigHelper.scala`).
fn expected_id(resource: &Resource<'_>) -> Option<NodeId> {
    let rest = resource
        .error_message
        .strip_prefix(b"Unexpected broker id, expected ")?;
    let digits = rest.split(|byte| !byte.is_ascii_digit()).next()?;
    str::from_utf8(digits).ok()?.parse().ok()
}

/// From `TopicConfig.java`.
pub(crate) const MIN_ISR: &str = "min.insync.replicas";

/// Skips topics that have been deleted.
pub fn min_isr(reader: &mut Reader<'_>, version: i16) -> Result<Vec<MinIsr>, Error> {
    let mut values = Vec::new();
    for topic in resources(reader, version)?
        .iter()
        .filter(|it| it.error_code != protocol::UNKNOWN_TOPIC_OR_PARTITION)
    {
        if topic.error_code == protocol::TOPIC_AUTHORIZATION_FAILED {
            values.push(MinIsr {
                topic: topic.name.into(),
                min_isr: None,
                is_inherited: false,
            });
            continue;
        }
        DescribeConfigsRequest::check(topic.error_code)?;
        let property = topic.properties.iter().find(|property| property.name == MIN_ISR);
        values.extend(property.and_then(|property| {
            let min_isr = Some(property.value?.parse().ok()?);
            Some(MinIsr {
                topic: topic.name.into(),
                min_isr,
                is_inherited: property.source != TOPIC_CONFIG,
            })
        }));
    }
    Ok(values)
}

/// Returns only the settings that were changed for a single topic. Skips topics that have been deleted.
pub fn topic_settings(reader: &mut Reader<'_>, version: i16) -> Result<Vec<TopicSetting>, Error> {
    let mut settings = Vec::new();
    for topic in resources(reader, version)?
        .iter()
        .filter(|it| it.error_code != protocol::UNKNOWN_TOPIC_OR_PARTITION)
    {
        DescribeConfigsRequest::check(topic.error_code)?;
        let changed = topic
            .properties
            .iter()
            .filter(|property| property.source == TOPIC_CONFIG);
        settings.extend(changed.filter_map(|property| {
            let name = property.name.to_owned();
            let value = property.value?.to_owned();
            Some(TopicSetting {
                topic: topic.name.into(),
                name,
                value,
            })
        }));
    }
    Ok(settings)
}

/// What `kafka-configs.sh --entity-default` has set for all brokers.
pub fn cluster_defaults(reader: &mut Reader<'_>, version: i16) -> Result<Vec<(String, String)>, Error> {
    let resources = resources(reader, version)?;
    resources
        .iter()
        .try_for_each(|resource| DescribeConfigsRequest::check(resource.error_code))?;
    let properties = resources.iter().flat_map(|resource| &resource.properties);
    Ok(properties
        .filter_map(|it| Some((it.name.to_owned(), it.value?.to_owned())))
        .collect())
}

pub fn reassignments(reader: &mut Reader<'_>, _: i16) -> Result<Vec<Reassignment>, Error> {
    reader.take(4)?; // ThrottleTimeMs
    let error_code = reader.short()?;
    if error_code == protocol::NOT_CONTROLLER {
        return Err(Error::new(
            ErrorKind::ErrorCode,
            "the broker isn't the active controller (error 41)",
        ));
    }
    ListPartitionReassignmentsRequest::check(error_code)?;
    reader.raw_text()?; // ErrorMessage
    let topics = reader.array(|topic| {
        let name = topic_name(topic.raw_text()?);
        topic.array(|partition| {
            Ok(Reassignment {
                topic: Arc::clone(&name),
                index: partition.int()?,
                replicas: partition.ints()?,
                adding: partition.ints()?,
                removing: partition.ints()?,
            })
        })
    })?;
    reader.tags()?;
    Ok(topics.into_iter().flatten().collect())
}
