//! Parses the metadata records with topics, settings, ACLs, quotas and users. Credentials and the values of secrets
//! are skipped here, so they never reach a snapshot.

use std::borrow::Cow;
use std::sync::Arc;

use crate::kafka::NodeId;
use crate::kafka::content::{
    Acl, DEFAULT_ENTITY, Item, OPERATIONS, PERMISSIONS, PartitionState, RESOURCE_TYPES, Value,
};
use crate::kafka::model::topics::Replicas;
use crate::kafka::protocol::batches::RawRecord;
use crate::kafka::protocol::reader::{Malformed, Reader};

// The API keys of the records.
pub(crate) const TOPIC: u32 = 2;
pub(crate) const PARTITION: u32 = 3;
pub(crate) const CONFIG: u32 = 4;
const PARTITION_CHANGE: u32 = 5;
pub(crate) const REMOVE_TOPIC: u32 = 9;
pub(crate) const SCRAM_CREDENTIAL: u32 = 11;
pub(crate) const CLIENT_QUOTA: u32 = 14;
pub(crate) const ACL: u32 = 18;
const REMOVE_ACL: u32 = 19;
const REMOVE_SCRAM_CREDENTIAL: u32 = 22;

// `ConfigResource.Type`
pub(crate) const TOPIC_RESOURCE: i8 = 2;
const BROKER_RESOURCE: i8 = 4;
const CLIENT_METRICS_RESOURCE: i8 = 16;
/// `PatternType.PREFIXED`
const PREFIXED: i8 = 4;
// The tags of `PartitionChangeRecord`.
const ISR_TAG: u32 = 0;
const LEADER_TAG: u32 = 1;
const REPLICAS_TAG: u32 = 2;

/// Ids are numbers, because musl compares arrays byte by byte.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ContentRecord {
    Topic {
        id: u128,
        name: Arc<str>,
    },
    /// Removes the topic with this id, and its settings.
    RemoveTopic(u128),
    Partition {
        topic: u128,
        index: i32,
        replicas: Replicas,
        state: PartitionState,
    },
    /// `None` leaves a value as it is.
    PartitionChange {
        topic: u128,
        index: i32,
        replicas: Option<Replicas>,
        isr: Option<Replicas>,
        leader: Option<NodeId>,
    },
    /// `None` removes the item.
    Set(Item, Option<Value>),
    Acl(u128, Item),
    RemoveAcl(u128),
}

impl ContentRecord {
    /// `None` for any other record. `raw` must not be a control record. Later fields of a record aren't read.
    pub fn read(raw: &RawRecord<'_>) -> Result<Option<Self>, Malformed> {
        let fields = &mut Reader::flexible(raw.value.unwrap_or_default());
        let (key, version) = key_and_version(fields)?;
        let (newest, read): (u32, ReadFields) = match key {
            TOPIC => (0, topic),
            PARTITION => (2, partition),
            CONFIG => (0, config),
            PARTITION_CHANGE => (2, partition_change),
            REMOVE_TOPIC => (0, |fields| Ok(Some(Self::RemoveTopic(id(fields)?)))),
            SCRAM_CREDENTIAL => (0, |fields| {
                Ok(Some(Self::Set(scram_user(fields)?, Some(Value::salt(fields.bytes()?)))))
            }),
            CLIENT_QUOTA => (0, quota),
            ACL => (0, acl),
            REMOVE_ACL => (0, |fields| Ok(Some(Self::RemoveAcl(id(fields)?)))),
            REMOVE_SCRAM_CREDENTIAL => (0, |fields| Ok(Some(Self::Set(scram_user(fields)?, None)))),
            _ => return Ok(None),
        };
        if version > newest {
            return Err(fields.wrong(format!(
                "version {version} of record {key}, which kraft-check doesn't support"
            )));
        }
        read(fields)
    }

    /// Whether the record can create or delete something that ZooKeeper can't store. This copies no text.
    pub(crate) fn concerns_unstorable(raw: &RawRecord<'_>) -> Result<bool, Malformed> {
        let fields = &mut Reader::flexible(raw.value.unwrap_or_default());
        Ok(match key_and_version(fields)? {
            (CONFIG, 0) => fields.byte()? == CLIENT_METRICS_RESOURCE,
            (ACL, 0) => {
                fields.take(17)?; // Id, ResourceType
                let resource = fields.text()?;
                fields.take(1)?; // PatternType
                !Acl::fits_in_zookeeper(resource, fields.text()?)
            }
            (key, _) => [CONFIG, ACL, REMOVE_ACL].contains(&key),
        })
    }
}

fn key_and_version(fields: &mut Reader<'_>) -> Result<(u32, u32), Malformed> {
    let _frame_version = fields.varint()?;
    Ok((fields.varint()?, fields.varint()?))
}

type Parsed = Result<Option<ContentRecord>, Malformed>;
type ReadFields = fn(&mut Reader<'_>) -> Parsed;

fn id(fields: &mut Reader<'_>) -> Result<u128, Malformed> {
    fields.uuid().map(u128::from_be_bytes)
}

fn topic(fields: &mut Reader<'_>) -> Parsed {
    Ok(Some(ContentRecord::Topic {
        name: fields.text()?.into(),
        id: id(fields)?,
    }))
}

fn partition(fields: &mut Reader<'_>) -> Parsed {
    let index = fields.int()?;
    let topic = id(fields)?;
    let replicas = fields.replicas()?;
    let isr = fields.replicas()?;
    fields.replicas()?; // RemovingReplicas
    fields.replicas()?; // AddingReplicas
    let state = PartitionState {
        leader: fields.int()?,
        isr,
        leader_epoch: fields.int()?,
        partition_epoch: fields.int()?,
    };
    Ok(Some(ContentRecord::Partition {
        topic,
        index,
        replicas,
        state,
    }))
}

fn partition_change(fields: &mut Reader<'_>) -> Parsed {
    let index = fields.int()?;
    let topic = id(fields)?;
    let [isr, leader, replicas] = fields.tagged([ISR_TAG, LEADER_TAG, REPLICAS_TAG])?;
    let isr = Reader::field(isr, Reader::replicas)?;
    let replicas = Reader::field(replicas, Reader::replicas)?;
    Ok(Some(ContentRecord::PartitionChange {
        topic,
        index,
        replicas,
        isr,
        leader: Reader::field(leader, Reader::int)?,
    }))
}

fn config(fields: &mut Reader<'_>) -> Parsed {
    let kind = fields.byte()?;
    let resource = fields.text()?;
    let name = fields.text()?.into();
    let item = match kind {
        TOPIC_RESOURCE => Item::TopicSetting {
            topic: resource.into(),
            name,
        },
        BROKER_RESOURCE if resource.is_empty() => Item::BrokerSetting {
            broker: DEFAULT_ENTITY.into(),
            name,
        },
        BROKER_RESOURCE => Item::BrokerSetting {
            broker: resource.into(),
            name,
        },
        CLIENT_METRICS_RESOURCE => Item::Subscription {
            subscription: resource.into(),
            name,
        },
        // The settings of groups came with Kafka 4.
        _ => return Ok(None),
    };
    let value = fields.nullable_text()?.map(|text| item.setting_value(text));
    Ok(Some(ContentRecord::Set(item, value)))
}

fn scram_user(fields: &mut Reader<'_>) -> Result<Item, Malformed> {
    let user = fields.text()?.into();
    let mechanism = match fields.byte()? {
        1 => "SCRAM-SHA-256",
        2 => "SCRAM-SHA-512",
        other => return Err(fields.wrong(format!("the SCRAM mechanism {other}"))),
    };
    Ok(Item::ScramUser {
        user,
        mechanism: mechanism.into(),
    })
}

fn quota(fields: &mut Reader<'_>) -> Parsed {
    let entity = fields.array(|part| Ok((part.text()?, part.nullable_text()?)))?;
    let name = fields.text()?;
    let limit = f64::from_bits(fields.long()?.cast_unsigned());
    let is_removed = fields.bool()?;
    Ok(Some(ContentRecord::Set(
        Item::quota(&entity, name),
        (!is_removed).then(|| Value::quota(limit)),
    )))
}

fn acl(fields: &mut Reader<'_>) -> Parsed {
    let id = id(fields)?;
    let acl = Acl {
        resource_type: word(fields, &RESOURCE_TYPES)?,
        resource: fields.text()?.to_owned(),
        is_prefix: fields.byte()? == PREFIXED,
        principal: fields.text()?.to_owned(),
        host: fields.text()?.to_owned(),
        operation: word(fields, &OPERATIONS)?,
        permission: word(fields, &PERMISSIONS)?,
    };
    Ok(Some(ContentRecord::Acl(id, Item::Acl(Arc::new(acl)))))
}

/// A code that a later release has added stays a number.
fn word(fields: &mut Reader<'_>, words: &[&'static str]) -> Result<Cow<'static, str>, Malformed> {
    let code = fields.byte()?;
    let word = usize::try_from(code)
        .ok()
        .and_then(|code| words.get(code.checked_sub(2)?));
    Ok(word.map_or_else(|| code.to_string().into(), |word| Cow::Borrowed(*word)))
}
