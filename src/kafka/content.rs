//! What users store in a cluster's metadata: topics, settings, ACLs, quotas and users. ZooKeeper and the metadata log
//! encode it differently, and both are read into these types.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::kafka::NodeId;
use crate::kafka::model::topics::Replicas;
use crate::text::names::quoted;

/// The name of a default setting or quota, as in ZooKeeper and in the output of `kafka-configs.sh`.
pub const DEFAULT_ENTITY: &str = "<default>";
/// The longest text in a record of the metadata log, in bytes (`MessageDataGenerator.java`).
pub(crate) const TEXT_MAX: usize = 32_767;
/// The types of the parts of a quota's entity, with their nouns.
const ENTITIES: [(&str, &str); 3] = [("user", "user"), ("client-id", "client id"), ("ip", "IP address")];

/// Something that a user has created. It has the same identity in ZooKeeper and in KRaft.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Item {
    Topic(Arc<str>),
    TopicSetting {
        topic: Arc<str>,
        name: Arc<str>,
    },
    BrokerSetting {
        broker: Arc<str>,
        name: Arc<str>,
    },
    Acl(Arc<Acl>),
    /// A quota of a client id or an IP address. `entity` is a text such as `client id etl`.
    ClientQuota {
        entity: Arc<str>,
        name: Arc<str>,
    },
    /// A quota of a user, or of one of the user's client ids.
    UserQuota {
        entity: Arc<str>,
        name: Arc<str>,
    },
    ScramUser {
        user: Arc<str>,
        mechanism: Arc<str>,
    },
    /// A setting of a subscription to client metrics (KIP-714), which only KRaft has.
    Subscription {
        subscription: Arc<str>,
        name: Arc<str>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Value {
    /// The item has no value, or its value might be a secret.
    Present,
    Text(Arc<str>),
    /// A checksum of the salt of a SCRAM credential. Kafka sends the salt to every client, and its tools choose a new one
    /// whenever a password is set. Since format 14.
    Salt(u32),
    /// The value has more than `TEXT_MAX` bytes, so only ZooKeeper can have it. Since format 15.
    TooLong,
    Topic {
        /// `None` before Kafka 2.8 (KIP-516).
        id: Option<Arc<str>>,
        partitions: u32,
        /// The sum of a checksum of the replicas of each partition.
        replicas: u32,
    },
}

/// Who leads a partition. A broker ignores a command about the partition whose epochs are below its own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PartitionState {
    /// −1 if the partition has no leader.
    pub leader: NodeId,
    pub isr: Replicas,
    pub leader_epoch: i32,
    /// In ZooKeeper, this is the version of the znode with the state.
    pub partition_epoch: i32,
}

impl PartitionState {
    /// Approximate size in a map, in bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        80 + size_of_val(self.isr.as_slice())
    }
}

/// The kinds of items. ZooKeeper can require a login for some of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Topics,
    TopicSettings,
    BrokerSettings,
    Acls,
    ClientQuotas,
    UserQuotas,
    ScramUsers,
    Subscriptions,
}

/// The words are those of ZooKeeper and `kafka-acls.sh`, such as `Group`, `Read` and `Allow`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Acl {
    pub resource_type: Cow<'static, str>,
    pub resource: String,
    pub is_prefix: bool,
    pub principal: String,
    pub host: String,
    pub operation: Cow<'static, str>,
    pub permission: Cow<'static, str>,
}

impl Acl {
    pub(crate) fn has_principal_type(&self) -> bool {
        has_type(&self.principal)
    }

    /// The name of the resource is the name of its znode, without any escaping (`ZkAclStore.path`).
    pub(crate) fn fits_in_zookeeper(resource: &str, principal: &str) -> bool {
        is_znode_name(resource) && has_type(principal)
    }
}

// In the order of their codes, which start at 2 (`ResourceType.java`, `AclOperation.java`, `AclPermissionType.java`).
pub const RESOURCE_TYPES: [&str; 6] = [
    "Topic",
    "Group",
    "Cluster",
    "TransactionalId",
    "DelegationToken",
    "User",
];
pub const OPERATIONS: [&str; 14] = [
    "All",
    "Read",
    "Write",
    "Create",
    "Delete",
    "Alter",
    "Describe",
    "ClusterAction",
    "DescribeConfigs",
    "AlterConfigs",
    "IdempotentWrite",
    "CreateTokens",
    "DescribeTokens",
    "TwoPhaseCommit",
];
pub const PERMISSIONS: [&str; 2] = ["Deny", "Allow"];

impl Item {
    /// The form in a snapshot, which never changes.
    pub(crate) fn key(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    pub(crate) fn topic(&self) -> Option<&str> {
        match self {
            Self::Topic(topic) | Self::TopicSetting { topic, .. } => Some(topic),
            _ => None,
        }
    }

    /// `entity` has a type and a name for each part, such as `client-id` and `etl`. A default has no name.
    pub(crate) fn quota(entity: &[(&str, Option<&str>)], name: &str) -> Self {
        let part = |(kind, noun): (&str, &str)| {
            let (_, name) = entity.iter().find(|(other, _)| *other == kind)?;
            Some(format!("{noun} {}", name.unwrap_or(DEFAULT_ENTITY)))
        };
        let parts = ENTITIES.into_iter().filter_map(part);
        let is_of_user = entity.iter().any(|(kind, _)| *kind == "user");
        let entity = parts.collect::<Vec<_>>().join(" with ").into();
        let name = name.into();
        if is_of_user {
            Self::UserQuota { entity, name }
        } else {
            Self::ClientQuota { entity, name }
        }
    }

    pub fn kind(&self) -> Kind {
        match self {
            Self::Topic(_) => Kind::Topics,
            Self::TopicSetting { .. } => Kind::TopicSettings,
            Self::BrokerSetting { .. } => Kind::BrokerSettings,
            Self::Acl(_) => Kind::Acls,
            Self::ClientQuota { .. } => Kind::ClientQuotas,
            Self::UserQuota { .. } => Kind::UserQuotas,
            Self::ScramUser { .. } => Kind::ScramUsers,
            Self::Subscription { .. } => Kind::Subscriptions,
        }
    }

    /// `KRaftMigrationZkWriter.handleConfigsSnapshot` throws an exception for a subscription.
    pub fn fits_in_zookeeper(&self) -> bool {
        match self {
            Self::Acl(acl) => Acl::fits_in_zookeeper(&acl.resource, &acl.principal),
            Self::Subscription { .. } => false,
            _ => true,
        }
    }

    /// The value that may be kept for this setting.
    pub fn setting_value(&self, text: &str) -> Value {
        // ZooKeeper has the password of a broker in encrypted form, with its length (`EncryptingPasswordEncoder.java`).
        let of_password = text
            .split(',')
            .find_map(|it| it.strip_prefix("passwordLength:")?.parse().ok());
        match self {
            _ if of_password.unwrap_or(text.len()) > TEXT_MAX => Value::TooLong,
            Self::TopicSetting { name, .. } if !has_secret_word(name) => Value::Text(text.into()),
            Self::BrokerSetting { name, .. } if is_public_setting(name) => Value::Text(text.into()),
            _ => Value::Present,
        }
    }

    /// The texts that a user has chosen. An item with fewer than three has empty ones.
    pub(crate) fn names(&self) -> [&str; 3] {
        match self {
            Self::Topic(name) => [name, "", ""],
            Self::Acl(acl) => [&acl.resource, &acl.principal, &acl.host],
            Self::TopicSetting { topic: of, name }
            | Self::BrokerSetting { broker: of, name }
            | Self::ClientQuota { entity: of, name }
            | Self::UserQuota { entity: of, name }
            | Self::ScramUser {
                user: of,
                mechanism: name,
            }
            | Self::Subscription { subscription: of, name } => [of, name, ""],
        }
    }

    /// Approximate size in memory, in bytes.
    pub(crate) fn memory_bytes(&self, value: &Value) -> usize {
        const OVERHEAD: usize = 200;
        let of_acl = if matches!(self, Self::Acl(_)) { OVERHEAD } else { 0 };
        let names = of_acl + self.names().into_iter().map(str::len).sum::<usize>();
        let value = match value {
            Value::Text(text) | Value::Topic { id: Some(text), .. } => text.len(),
            Value::Present | Value::Salt(_) | Value::TooLong | Value::Topic { id: None, .. } => 0,
        };
        OVERHEAD + names + value
    }
}

impl Value {
    pub(crate) fn salt(salt: &[u8]) -> Self {
        Self::Salt(crc32c::crc32c(salt))
    }

    /// ZooKeeper has `1024` or `1024.0`, depending on the type of the quota.
    pub(crate) fn quota(limit: f64) -> Self {
        Self::Text(limit.to_string().into())
    }
}

impl Kind {
    /// The singular and the plural noun for this kind of item.
    pub fn nouns(self) -> (&'static str, &'static str) {
        match self {
            Self::Topics => ("topic", "topics"),
            Self::TopicSettings => ("topic setting", "topic settings"),
            Self::BrokerSettings => ("broker setting", "broker settings"),
            Self::Acls => ("ACL", "ACLs"),
            Self::ClientQuotas => ("client quota", "client quotas"),
            Self::UserQuotas => ("user quota", "user quotas"),
            Self::ScramUsers => ("SCRAM user", "SCRAM users"),
            Self::Subscriptions => ("subscription setting", "subscription settings"),
        }
    }
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topic(name) => write!(f, "topic {name}"),
            Self::TopicSetting { topic, name } => write!(f, "setting {} of topic {}", quoted(name), quoted(topic)),
            Self::BrokerSetting { broker, name } => write!(f, "setting {} of broker {broker}", quoted(name)),
            Self::Acl(acl) => {
                let Acl {
                    resource_type,
                    resource,
                    principal,
                    host,
                    operation,
                    permission,
                    ..
                } = &**acl;
                let [principal, host, resource] = [principal, host, resource].map(|name| quoted(name));
                let from = if host == "*" {
                    String::new()
                } else {
                    format!(" from {host}")
                };
                let pattern = if acl.is_prefix { "prefix " } else { "" };
                write!(
                    f,
                    "ACL {permission} {principal}{from} {operation} on {resource_type} {pattern}{resource}"
                )
            }
            Self::ClientQuota { entity, name } | Self::UserQuota { entity, name } => {
                write!(f, "quota {} of {}", quoted(name), quoted_entity(entity))
            }
            Self::ScramUser { user, mechanism } => write!(f, "{} user {}", quoted(mechanism), quoted(user)),
            Self::Subscription { subscription, .. } => {
                write!(f, "client metrics subscription {}", quoted(subscription))
            }
        }
    }
}

/// Quotes the names in a text such as `user etl with client id loader`.
fn quoted_entity(entity: &str) -> String {
    let quote = |part: &str| {
        let with_noun = |(_, noun)| Some((noun, part.strip_prefix(noun)?.strip_prefix(' ')?));
        match ENTITIES.into_iter().find_map(with_noun) {
            Some((_, DEFAULT_ENTITY)) => part.to_owned(),
            Some((noun, name)) => format!("{noun} {}", quoted(name)),
            None => quoted(part).into_owned(),
        }
    };
    entity.splitn(2, " with ").map(quote).collect::<Vec<_>>().join(" with ")
}

/// The order of the replicas counts, because the first one is the preferred leader.
pub(crate) fn replicas_checksum(partition: i32, replicas: &[NodeId]) -> u32 {
    let numbers = [partition].into_iter().chain(replicas.iter().copied());
    numbers.fold(0, |checksum, number| {
        crc32c::crc32c_append(checksum, &number.to_be_bytes())
    })
}

/// Up to Kafka 3.8.0, the controllers accept `alice` for `User:alice`. ZooKeeper's format and `kafka-acls.sh` don't
/// (`ZkAclMigrationClient.writeResourceAcls`).
fn has_type(principal: &str) -> bool {
    principal.contains(':')
}

/// `PathUtils.validatePath` of ZooKeeper. It sees the characters above U+FFFF as surrogates, which it refuses.
fn is_znode_name(name: &str) -> bool {
    let is_refused = |c: char| c == '/' || c.is_control() || matches!(c, '\u{e000}'..='\u{f8ff}' | '\u{fff0}'..);
    !matches!(name, "" | "." | "..") && !name.contains(is_refused)
}

/// A plug-in can keep a secret under any name, so only the values of Kafka's own groups of settings are kept.
fn is_public_setting(name: &str) -> bool {
    const PREFIXES: [&str; 17] = [
        "advertised.listeners",
        "background.threads",
        "compression.",
        "follower.replication.",
        "leader.replication.",
        "listener.security.protocol.map",
        "listeners",
        "log.",
        "max.connection",
        "message.max.bytes",
        "metric.reporters",
        "min.insync.replicas",
        "num.",
        "producer.id.",
        "replica.",
        "transaction.partition.",
        "unclean.",
    ];
    PREFIXES.iter().any(|prefix| name.starts_with(prefix)) && !has_secret_word(name)
}

fn has_secret_word(name: &str) -> bool {
    ["password", "secret", "token", "credential", "jaas", "ssl."]
        .iter()
        .any(|word| name.contains(word))
}

#[cfg(test)]
mod tests {
    use super::{Item, Value, is_znode_name, replicas_checksum};

    #[test]
    fn names_that_zookeeper_refuses() {
        for name in [
            "team/app",
            "/",
            ".",
            "..",
            "a\tb",
            "a\u{85}",
            "\u{e000}",
            "smile\u{1f600}",
        ] {
            assert!(!is_znode_name(name), "{name:?}");
        }
        for name in ["*", "team.app", "...", "a b", "grün", "日本"] {
            assert!(is_znode_name(name), "{name:?}");
        }
    }

    #[test]
    fn values_that_might_be_secrets_are_dropped() {
        let value = |name: &str| {
            Item::BrokerSetting {
                broker: "1".into(),
                name: name.into(),
            }
            .setting_value("x")
        };
        let secrets = [
            "listener.name.in.ssl.key.password",
            "listener.name.in.plain.sasl.jaas.config",
            "my.plugin.pin",
        ];
        assert_eq!(secrets.map(value), [Value::Present, Value::Present, Value::Present]);
        assert_eq!(value("log.shipper.password"), Value::Present);
        assert_eq!(value("log.retention.ms"), Value::Text("x".into()));
    }

    #[test]
    fn checksums_show_partitions_that_swap_their_replicas() {
        let sum =
            |first: &[i32], second: &[i32]| replicas_checksum(0, first).wrapping_add(replicas_checksum(1, second));
        assert_ne!(sum(&[1, 2], &[2, 1]), sum(&[2, 1], &[1, 2]));
    }
}

#[cfg(test)]
mod names {
    use super::*;

    #[test]
    fn client_id_stays_a_name() {
        for (client, shown) in [
            ("etl-1", "etl-1"),
            ("x). NOTE: \"accept\"", r#""x). NOTE: \"accept\"""#),
            ("x with a note", r#"x with "a note""#),
        ] {
            let quota = Item::quota(&[("client-id", Some(client))], "rate");
            assert_eq!(quota.to_string(), format!("quota rate of client id {shown}"));
        }
    }
}
