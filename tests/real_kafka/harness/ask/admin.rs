//! Changes and reads settings, quotas, ACLs and replicas, without the start of a JVM that Kafka's tools need.

use std::io;
use std::net::SocketAddr;

use kafka_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use kafka_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::{
    AlterClientQuotasRequest, AlterPartitionReassignmentsRequest, BrokerId, DeleteAclsRequest,
    DescribeClientQuotasRequest, DescribeConfigsRequest, IncrementalAlterConfigsRequest, TopicName,
    UnregisterBrokerRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::{BROKER, DENY, TOPIC, ask, rule};

/// `ANY` of `ResourceType`, `PatternType` and `AclOperation`.
const ANY: i8 = 1;
/// `SET` and `DELETE` of `AlterConfigOp.OpType`.
const SET: i8 = 0;
const DELETE: i8 = 1;

/// What a setting belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    AllBrokers,
    /// Only this broker accepts the requests.
    Broker(i32),
    Topic(String),
}

impl Owner {
    fn resource(&self) -> (i8, StrBytes) {
        match self {
            Self::AllBrokers => (BROKER, text("")),
            Self::Broker(id) => (BROKER, text(&id.to_string())),
            Self::Topic(name) => (TOPIC, text(name)),
        }
    }
}

/// Without a value, the setting is deleted.
pub(crate) fn configure(broker: SocketAddr, owner: &Owner, name: &str, value: Option<&str>) -> io::Result<()> {
    let change = AlterableConfig::default()
        .with_name(text(name))
        .with_config_operation(if value.is_some() { SET } else { DELETE })
        .with_value(value.map(text));
    let (kind, owner) = owner.resource();
    let resource = AlterConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(owner)
        .with_configs(vec![change]);
    let answer = ask(
        broker,
        1,
        &IncrementalAlterConfigsRequest::default().with_resources(vec![resource]),
    )?;
    succeed(
        "IncrementalAlterConfigs",
        answer.responses.iter().map(|it| it.error_code),
    )
}

pub(crate) fn setting(broker: SocketAddr, owner: &Owner, name: &str) -> io::Result<Option<String>> {
    let (kind, owner) = owner.resource();
    let resource = DescribeConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(owner)
        .with_configuration_keys(Some(vec![text(name)]));
    let answer = ask(
        broker,
        4,
        &DescribeConfigsRequest::default().with_resources(vec![resource]),
    )?;
    succeed("DescribeConfigs", answer.results.iter().map(|it| it.error_code))?;
    Ok(answer
        .results
        .iter()
        .flat_map(|it| &it.configs)
        .find_map(|it| it.value.as_ref().map(ToString::to_string)))
}

pub(crate) fn limit_producer(broker: SocketAddr, client_id: &str, bytes_per_second: f64) -> io::Result<()> {
    let entity = EntityData::default()
        .with_entity_type(text("client-id"))
        .with_entity_name(Some(text(client_id)));
    let change = OpData::default()
        .with_key(text("producer_byte_rate"))
        .with_value(bytes_per_second);
    let entry = EntryData::default().with_entity(vec![entity]).with_ops(vec![change]);
    let answer = ask(
        broker,
        1,
        &AlterClientQuotasRequest::default().with_entries(vec![entry]),
    )?;
    succeed("AlterClientQuotas", answer.entries.iter().map(|it| it.error_code))
}

/// The users and client ids that have a quota.
pub(crate) fn limited_clients(broker: SocketAddr) -> io::Result<Vec<String>> {
    let answer = ask(broker, 1, &DescribeClientQuotasRequest::default())?;
    succeed("DescribeClientQuotas", [answer.error_code])?;
    let entities = answer.entries.into_iter().flatten().flat_map(|entry| entry.entity);
    Ok(entities
        .filter_map(|entity| Some(entity.entity_name?.to_string()))
        .collect())
}

pub(crate) fn deny(broker: SocketAddr, principal: &str, resource: i8, name: &str, operation: i8) -> io::Result<()> {
    rule(broker, principal, resource, name, operation, DENY)
}

pub(crate) fn delete_denials(broker: SocketAddr) -> io::Result<()> {
    let filter = DeleteAclsFilter::default()
        .with_resource_type_filter(ANY)
        .with_resource_name_filter(None)
        .with_pattern_type_filter(ANY)
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_operation(ANY)
        .with_permission_type(DENY);
    let answer = ask(broker, 3, &DeleteAclsRequest::default().with_filters(vec![filter]))?;
    succeed("DeleteAcls", answer.filter_results.iter().map(|it| it.error_code))
}

/// Moves the first partition. With ZooKeeper, the broker must be the active controller.
pub(crate) fn reassign(broker: SocketAddr, topic: &str, replicas: &[i32]) -> io::Result<()> {
    let partition =
        ReassignablePartition::default().with_replicas(Some(replicas.iter().map(|id| BrokerId(*id)).collect()));
    let topic = ReassignableTopic::default()
        .with_name(TopicName(text(topic)))
        .with_partitions(vec![partition]);
    let answer = ask(
        broker,
        0,
        &AlterPartitionReassignmentsRequest::default().with_topics(vec![topic]),
    )?;
    let partitions = answer.responses.iter().flat_map(|topic| &topic.partitions);
    succeed(
        "AlterPartitionReassignments",
        partitions.map(|it| it.error_code).chain([answer.error_code]),
    )
}

pub(crate) fn unregister(broker: SocketAddr, id: i32) -> io::Result<()> {
    let answer = ask(
        broker,
        0,
        &UnregisterBrokerRequest::default().with_broker_id(BrokerId(id)),
    )?;
    succeed("UnregisterBroker", [answer.error_code])
}

pub(super) fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

pub(super) fn succeed(api: &str, error_codes: impl IntoIterator<Item = i16>) -> io::Result<()> {
    match error_codes.into_iter().find(|code| *code != 0) {
        None => Ok(()),
        Some(code) => Err(io::Error::other(format!("{api} error {code}"))),
    }
}

/// The settings that `kafka-configs.sh` can change for this broker, with their values unless they have none.
pub(crate) fn changeable_settings(broker: SocketAddr, id: i32) -> io::Result<Vec<(String, Option<String>)>> {
    let (kind, owner) = Owner::Broker(id).resource();
    let resource = DescribeConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(owner)
        .with_configuration_keys(None);
    let answer = ask(
        broker,
        4,
        &DescribeConfigsRequest::default().with_resources(vec![resource]),
    )?;
    let settings = answer
        .results
        .iter()
        .flat_map(|it| &it.configs)
        .filter(|it| !it.read_only);
    Ok(settings
        .map(|it| (it.name.to_string(), it.value.as_ref().map(ToString::to_string)))
        .collect())
}
