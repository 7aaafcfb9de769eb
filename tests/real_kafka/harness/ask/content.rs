//! Changes settings, quotas, ACLs and partitions. Kafka's own tools would take seconds for each change.

use std::io;
use std::net::SocketAddr;

use kafka_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use kafka_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::{
    AlterClientQuotasRequest, AlterUserScramCredentialsRequest, CreateAclsRequest, CreatePartitionsRequest,
    ElectLeadersRequest, IncrementalAlterConfigsRequest, TopicName,
};
use kafka_protocol::protocol::StrBytes;

use super::{ALLOW, DENY, DESCRIBE, TOPIC, ask, new_acl};

/// `GROUP` of `ResourceType`.
pub(crate) const GROUP: i8 = 3;
/// `BROKER` and `CLIENT_METRICS` of `ConfigResource.Type`.
pub(crate) const OF_BROKER: i8 = 4;
pub(crate) const OF_SUBSCRIPTION: i8 = 16;
/// `PREFIXED` of `PatternType`.
const PREFIXED: i8 = 4;

fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

pub(crate) fn set(broker: SocketAddr, kind: i8, resource: &str, name: &str, value: &str) {
    let config = AlterableConfig::default()
        .with_name(text(name))
        .with_value(Some(text(value)));
    let resource = AlterConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(text(resource));
    let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource.with_configs(vec![config])]);
    let answer = ask(broker, 1, &request).expect("a response");
    assert_eq!(answer.responses[0].error_code, 0, "{answer:?}");
}

/// A part of the entity without a name is the default. Without a limit, the quota is deleted.
pub(crate) fn set_quota(broker: SocketAddr, entity: &[(&str, Option<&str>)], name: &str, limit: Option<f64>) {
    let part = |(kind, name): &(&str, Option<&str>)| {
        EntityData::default()
            .with_entity_type(text(kind))
            .with_entity_name(name.map(text))
    };
    let change = OpData::default()
        .with_key(text(name))
        .with_value(limit.unwrap_or(0.0))
        .with_remove(limit.is_none());
    let entry = EntryData::default()
        .with_entity(entity.iter().map(part).collect())
        .with_ops(vec![change]);
    let answer = ask(
        broker,
        1,
        &AlterClientQuotasRequest::default().with_entries(vec![entry]),
    )
    .expect("a response");
    assert_eq!(answer.entries[0].error_code, 0, "{answer:?}");
}

/// Denies Describe on the groups with this prefix.
pub(crate) fn deny_prefix(broker: SocketAddr, principal: &str, host: &str, prefix: &str) {
    let acl = AclCreation::default()
        .with_resource_type(GROUP)
        .with_resource_name(text(prefix))
        .with_resource_pattern_type(PREFIXED)
        .with_principal(text(principal))
        .with_host(text(host))
        .with_operation(DESCRIBE)
        .with_permission_type(DENY);
    let answer = ask(broker, 3, &CreateAclsRequest::default().with_creations(vec![acl])).expect("a response");
    assert_eq!(answer.results[0].error_code, 0, "{answer:?}");
}

pub(crate) fn add_partitions(broker: SocketAddr, topic: &str, total: i32) {
    let topic = CreatePartitionsTopic::default()
        .with_name(TopicName(text(topic)))
        .with_count(total);
    let request = CreatePartitionsRequest::default().with_topics(vec![topic.with_assignments(None)]);
    let answer = ask(broker, 3, &request.with_timeout_ms(10_000)).expect("a response");
    assert_eq!(answer.results[0].error_code, 0, "{answer:?}");
}

/// Allows Describe on each topic for each of the users.
pub(crate) fn allow_all(broker: SocketAddr, topics: &[String], users: &[String]) {
    let acl = |topic: &String, user: &String| new_acl(&format!("User:{user}"), TOPIC, topic, DESCRIBE, ALLOW).creations;
    let acls = topics
        .iter()
        .flat_map(|topic| users.iter().flat_map(move |user| acl(topic, user)));
    let answer = ask(broker, 3, &CreateAclsRequest::default().with_creations(acls.collect())).expect("a response");
    assert!(answer.results.iter().all(|it| it.error_code == 0), "{answer:?}");
}

/// Asks for the preferred leaders. Only `Metadata` shows the result.
pub(crate) fn elect_leaders(broker: SocketAddr, topics: &[String], partitions: i32) -> io::Result<()> {
    let of_topic = |name: &String| {
        TopicPartitions::default()
            .with_topic(TopicName(text(name)))
            .with_partitions((0..partitions).collect())
    };
    let request = ElectLeadersRequest::default().with_topic_partitions(Some(topics.iter().map(of_topic).collect()));
    ask(broker, 2, &request).map(drop)
}

/// No client can log in with these credentials.
pub(crate) fn add_scram_users(controller: SocketAddr, users: &[String]) {
    let credential = |user: &String| {
        ScramCredentialUpsertion::default()
            .with_name(text(user))
            .with_mechanism(1)
            .with_iterations(4_096)
            .with_salt(vec![1; 26].into())
            .with_salted_password(vec![2; 32].into())
    };
    let request = AlterUserScramCredentialsRequest::default().with_upsertions(users.iter().map(credential).collect());
    let answer = ask(controller, 0, &request).expect("a response");
    assert!(answer.results.iter().all(|it| it.error_code == 0), "{answer:?}");
}
