//! Reads topics, settings, ACLs, quotas and users from their znodes (`ZkData.scala`).

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::kafka::connection::Limits;
use crate::kafka::content::{DEFAULT_ENTITY, OPERATIONS, PERMISSIONS, RESOURCE_TYPES, replicas_checksum};
use crate::kafka::model::topics::{IdentifiedTopic, Replicas};
use crate::probe::ContentPlan;
use crate::probe::snapshot::content::{
    Acl, Item, Kind, PartitionState, StateZnode, Value, ZookeeperContent, check_size,
};
use crate::probe::snapshot::topic_ids::TopicZnode;
use crate::probe::snapshot::{Error, ErrorKind, NodeId};
use crate::probe::zookeeper::session::{Operation, Session, Stored, Znode, malformed};

/// The limit for one response, in bytes. It can have 50 znodes, of up to 1 MiB each.
const RESPONSE_MAX: usize = 64 * 1024 * 1024;
/// The memory that a name needs in addition to its bytes.
const NAME_BYTES: usize = 48;
/// The memory of a parsed assignment, for each character of its JSON.
const BYTES_PER_CHARACTER: usize = 8;

pub(crate) async fn read(
    session: &mut Session,
    chroot: &str,
    limits: Limits,
    plan: ContentPlan,
) -> Result<ZookeeperContent, Error> {
    session.response_max = RESPONSE_MAX;
    let mut reader = ContentReader {
        session,
        chroot,
        limits,
        found: Found::default(),
    };
    let partition_counts = reader.topics().await?;
    // The znodes of the partitions take a third of the requests, and only the comparison with KRaft needs them.
    if plan != ContentPlan::BeforeMigration {
        reader.partition_znodes(&partition_counts).await?;
    }
    reader.broker_settings().await?;
    reader.acls().await?;
    reader.quotas().await?;
    if plan == ContentPlan::Rollback {
        reader.states(&partition_counts).await?;
    }
    let Found {
        items,
        denied,
        partition_znodes,
        states,
        ..
    } = reader.found;
    Ok(ZookeeperContent {
        items: items.into_iter().collect(),
        denied,
        partition_znodes,
        states,
    })
}

/// See [`super::topic_znodes`].
pub(crate) async fn topic_znodes(
    session: &mut Session,
    chroot: &str,
    limits: Limits,
    topics: &[IdentifiedTopic],
    is_wanted: impl Fn(&IdentifiedTopic, Option<&str>) -> bool,
) -> Result<BTreeMap<Arc<str>, TopicZnode>, Error> {
    session.response_max = RESPONSE_MAX;
    let mut reader = ContentReader {
        session,
        chroot,
        limits,
        found: Found::default(),
    };
    let mut znodes = BTreeMap::new();
    let path = |topic: &IdentifiedTopic| format!("/brokers/topics/{}", topic.name);
    let reading = reader.request_each(Operation::Data, topics, path, &[Kind::Topics], |found, topic, znode| {
        let Some(Stored { data, version, .. }) = znode.stored()?.filter(|it| !it.data.is_empty()) else {
            return Ok(());
        };
        let TopicIdData { topic_id } = serde_json::from_slice(&data).map_err(|_| malformed())?;
        if is_wanted(topic, topic_id.as_deref()) {
            found.count(data.len() * BYTES_PER_CHARACTER)?;
            let data = serde_json::from_slice(&data).map_err(|_| malformed())?;
            znodes.insert(Arc::clone(&topic.name), TopicZnode { version, data });
        }
        Ok(())
    });
    reading.await?;
    if reader.found.denied.is_empty() {
        Ok(znodes)
    } else {
        Err(Error::new(
            ErrorKind::Denied,
            "ZooKeeper requires a login for the topics",
        ))
    }
}

struct ContentReader<'a> {
    session: &'a mut Session,
    chroot: &'a str,
    limits: Limits,
    found: Found,
}

#[derive(Default)]
struct Found {
    items: Vec<(Item, Value)>,
    denied: BTreeSet<Kind>,
    partition_znodes: BTreeMap<Arc<str>, Option<BTreeSet<u32>>>,
    states: Vec<(Arc<str>, i32, StateZnode)>,
    /// How many were read.
    znodes: usize,
    memory_bytes: usize,
}

impl Found {
    fn add(&mut self, item: Item, value: Value) -> Result<(), Error> {
        self.count(item.memory_bytes(&value))?;
        self.items.push((item, value));
        Ok(())
    }

    fn count(&mut self, bytes: usize) -> Result<(), Error> {
        self.memory_bytes += bytes;
        check_size(self.memory_bytes)
    }

    fn add_settings(&mut self, data: ConfigData, item: impl Fn(Arc<str>) -> Item) -> Result<(), Error> {
        data.settings().try_for_each(|(name, text)| {
            let item = item(name.into());
            let value = item.setting_value(&text);
            self.add(item, value)
        })
    }

    /// The znode of a user has its quotas, and a credential under the name of each SCRAM mechanism.
    fn add_quotas(&mut self, entity: &[(&str, &str)], data: ConfigData) -> Result<(), Error> {
        let names: Vec<_> = entity.iter().map(|(kind, znode)| (*kind, entity_name(znode))).collect();
        let entity: Vec<_> = names.iter().map(|(kind, name)| (*kind, name.as_deref())).collect();
        data.settings().try_for_each(|(name, text)| match entity.as_slice() {
            [("user", user)] if name.starts_with("SCRAM-") => {
                let user = user.unwrap_or(DEFAULT_ENTITY).into();
                self.add(
                    Item::ScramUser {
                        user,
                        mechanism: name.into(),
                    },
                    salt(&text).map_or(Value::Present, |salt| Value::salt(&salt)),
                )
            }
            _ => self.add(
                Item::quota(&entity, &name),
                text.trim().parse().map_or(Value::Present, Value::quota),
            ),
        })
    }
}

impl ContentReader<'_> {
    /// Returns the number of partitions of each topic.
    async fn topics(&mut self) -> Result<BTreeMap<Arc<str>, u32>, Error> {
        let kinds = &[Kind::Topics, Kind::TopicSettings];
        let mut counts: BTreeMap<Arc<str>, u32> = BTreeMap::new();
        let names = self.children("/brokers/topics", kinds).await?;
        self.parse_each("/brokers/topics", &names, kinds, |found, name, data: TopicData| {
            let partitions = u32::try_from(data.partitions.len()).unwrap_or(u32::MAX);
            let checksums = data
                .partitions
                .iter()
                .map(|(index, replicas)| replicas_checksum(*index, replicas));
            let replicas = checksums.fold(0, u32::wrapping_add);
            counts.insert(Arc::clone(name), partitions);
            found.add(
                Item::Topic(Arc::clone(name)),
                Value::Topic {
                    id: data.topic_id,
                    partitions,
                    replicas,
                },
            )
        })
        .await?;
        let names: Vec<Arc<str>> = counts.keys().cloned().collect();
        self.parse_each(
            "/config/topics",
            &names,
            &[Kind::TopicSettings],
            |found, topic, data| {
                found.add_settings(data, |name| Item::TopicSetting {
                    topic: Arc::clone(topic),
                    name,
                })
            },
        )
        .await?;
        Ok(counts)
    }

    async fn partition_znodes(&mut self, counts: &BTreeMap<Arc<str>, u32>) -> Result<(), Error> {
        let kinds = &[Kind::Topics, Kind::TopicSettings];
        let topics = Vec::from_iter(counts);
        let path = |(name, _): &(&Arc<str>, _)| format!("/brokers/topics/{name}/partitions");
        self.request_each(
            Operation::Children,
            &topics,
            path,
            kinds,
            |found, &(name, &count), znode| {
                let indexes: Option<BTreeSet<u32>> = znode
                    .children()?
                    .map(|names| names.iter().filter_map(|name| name.parse().ok()).collect());
                if !indexes
                    .as_ref()
                    .is_some_and(|indexes| indexes.iter().copied().eq(0..count))
                {
                    found.count(NAME_BYTES * (1 + indexes.as_ref().map_or(0, BTreeSet::len)))?;
                    found.partition_znodes.insert(Arc::clone(name), indexes);
                }
                Ok(())
            },
        )
        .await
    }

    async fn states(&mut self, counts: &BTreeMap<Arc<str>, u32>) -> Result<(), Error> {
        let partitions = counts
            .iter()
            .flat_map(|(topic, count)| (0..*count).map(move |index| (topic, index.cast_signed())));
        self.found
            .count(partitions.clone().count() * size_of::<(&Arc<str>, i32)>())?;
        let path = |(topic, index): &(&Arc<str>, i32)| StateZnode::path(topic, *index);
        let kinds = &[Kind::Topics, Kind::TopicSettings];
        self.request_each(
            Operation::Data,
            &partitions.collect::<Vec<_>>(),
            path,
            kinds,
            |found, (topic, index), znode| {
                let Some(znode) = znode.stored()?.as_ref().map(state_znode).transpose()? else {
                    return Ok(());
                };
                found.count(znode.state.memory_bytes())?;
                found.states.push((Arc::clone(topic), *index, znode));
                Ok(())
            },
        )
        .await
    }

    async fn broker_settings(&mut self) -> Result<(), Error> {
        let kinds = &[Kind::BrokerSettings];
        let brokers = self.children("/config/brokers", kinds).await?;
        self.parse_each("/config/brokers", &brokers, kinds, |found, broker, data| {
            found.add_settings(data, |name| Item::BrokerSetting {
                broker: Arc::clone(broker),
                name,
            })
        })
        .await
    }

    async fn acls(&mut self) -> Result<(), Error> {
        for (root, is_prefix) in [("/kafka-acl", false), ("/kafka-acl-extended/prefixed", true)] {
            let types = RESOURCE_TYPES.map(Arc::from);
            let resources = self.grandchildren(root, &types, &[Kind::Acls]).await?;
            self.parse_each(root, &resources, &[Kind::Acls], |found, path, data: AclData| {
                let (resource_type, resource) = path.split_once('/').unwrap_or_default();
                data.acls.into_iter().try_for_each(|entry| {
                    let acl = Acl {
                        resource_type: usual_spelling(resource_type, &RESOURCE_TYPES),
                        resource: resource.to_owned(),
                        is_prefix,
                        principal: entry.principal,
                        host: entry.host,
                        operation: usual_spelling(&entry.operation, &OPERATIONS),
                        permission: usual_spelling(&entry.permission_type, &PERMISSIONS),
                    };
                    found.add(Item::Acl(Arc::new(acl)), Value::Present)
                })
            })
            .await?;
        }
        Ok(())
    }

    async fn quotas(&mut self) -> Result<(), Error> {
        for (parent, kind) in [("/config/clients", "client-id"), ("/config/ips", "ip")] {
            let kinds = &[Kind::ClientQuotas];
            let names = self.children(parent, kinds).await?;
            self.parse_each(parent, &names, kinds, |found, name, data| {
                found.add_quotas(&[(kind, name)], data)
            })
            .await?;
        }
        let parent = "/config/users";
        let kinds = &[Kind::UserQuotas, Kind::ScramUsers];
        let users = self.children(parent, kinds).await?;
        self.parse_each(parent, &users, kinds, |found, user, data| {
            found.add_quotas(&[("user", user)], data)
        })
        .await?;
        let clients: Vec<Arc<str>> = users.iter().map(|user| format!("{user}/clients").into()).collect();
        let pairs = self.grandchildren(parent, &clients, kinds).await?;
        self.parse_each(parent, &pairs, kinds, |found, pair, data| {
            let (user, client) = pair.split_once("/clients/").unwrap_or_default();
            found.add_quotas(&[("user", user), ("client-id", client)], data)
        })
        .await
    }

    /// Returns the children of these znodes below `root`, each as `parent/child`.
    async fn grandchildren(
        &mut self,
        root: &str,
        parents: &[Arc<str>],
        kinds: &[Kind],
    ) -> Result<Vec<Arc<str>>, Error> {
        let mut paths = Vec::new();
        self.request_each(
            Operation::Children,
            parents,
            |name| format!("{root}/{name}"),
            kinds,
            |found, parent, znode| {
                znode.children()?.into_iter().flatten().try_for_each(|child| {
                    paths.push(format!("{parent}/{child}").into());
                    found.count(NAME_BYTES + parent.len() + child.len())
                })
            },
        )
        .await?;
        Ok(paths)
    }

    /// The children of a znode. Empty if the znode doesn't exist, or requires a login.
    async fn children(&mut self, path: &str, kinds: &[Kind]) -> Result<Vec<Arc<str>>, Error> {
        let mut children = Vec::new();
        self.request_each(
            Operation::Children,
            &[path],
            ToString::to_string,
            kinds,
            |found, _, znode| {
                children = znode.children()?.unwrap_or_default();
                found.count(children.iter().map(|name| NAME_BYTES + name.len()).sum())
            },
        )
        .await?;
        Ok(children)
    }

    /// Skips the znodes without data, and those that were deleted in between.
    async fn parse_each<T: DeserializeOwned>(
        &mut self,
        parent: &str,
        names: &[Arc<str>],
        kinds: &[Kind],
        mut add: impl FnMut(&mut Found, &Arc<str>, T) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let path = |name: &Arc<str>| format!("{parent}/{name}");
        self.request_each(Operation::Data, names, path, kinds, |found, name, znode| {
            let Some(data) = znode.stored()?.map(|it| it.data).filter(|data| !data.is_empty()) else {
                return Ok(());
            };
            // The parser's message could quote a credential.
            let invalid = |_| Error::new(ErrorKind::Malformed, format!("{} has invalid data", path(name)));
            add(found, name, serde_json::from_slice(&data).map_err(invalid)?)
        })
        .await
    }

    /// A znode that requires a login marks `kinds` as denied.
    async fn request_each<T>(
        &mut self,
        operation: Operation,
        names: &[T],
        path: impl Fn(&T) -> String,
        kinds: &[Kind],
        mut handle: impl FnMut(&mut Found, &T, Znode) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let Self {
            session,
            chroot,
            limits,
            found,
        } = self;
        let path = |name: &T| {
            if chroot.is_empty() {
                path(name)
            } else {
                format!("{chroot}{}", path(name))
            }
        };
        let known = found.znodes + names.len();
        let handle = |name: &T, znode| {
            found.znodes += 1;
            if let Znode::Denied = znode {
                found.denied.extend(kinds);
                return Ok(());
            }
            handle(found, name, znode)
        };
        let result = session.read_each(*limits, operation, names, path, handle).await;
        result.map_err(|error| {
            limits.or_out_of_time(error, &format!("after {} of at least {known} znodes", found.znodes))
        })
    }
}

pub(super) fn state_znode(stored: &Stored) -> Result<StateZnode, Error> {
    let StateData {
        leader,
        isr,
        leader_epoch,
        controller_epoch,
    } = serde_json::from_slice(&stored.data).map_err(|_| malformed())?;
    let state = PartitionState {
        leader,
        isr,
        leader_epoch,
        partition_epoch: stored.version,
    };
    Ok(StateZnode {
        state,
        controller_epoch,
    })
}

/// A credential has the form `salt=…,stored_key=…,server_key=…,iterations=…` (`ScramCredentialUtils.java`).
fn salt(credential: &str) -> Option<Vec<u8>> {
    let salt = credential.split(',').find_map(|part| part.strip_prefix("salt="))?;
    BASE64_STANDARD.decode(salt).ok()
}

/// The name of a quota entity, or `None` for the default entity. Names are URL-encoded (`Sanitizer.java`).
fn entity_name(znode: &str) -> Option<Cow<'_, str>> {
    if znode == DEFAULT_ENTITY {
        return None;
    }
    form_urlencoded::parse(znode.as_bytes()).next().map(|(name, _)| name)
}

/// Kafka also accepts these words in upper case (`SecurityUtils.java`).
fn usual_spelling(word: &str, words: &[&'static str]) -> Cow<'static, str> {
    let usual = words.iter().find(|usual| usual.eq_ignore_ascii_case(word));
    usual.map_or_else(|| word.to_owned().into(), |usual| Cow::Borrowed(*usual))
}

#[derive(Deserialize)]
struct TopicData {
    topic_id: Option<Arc<str>>,
    #[serde(default)]
    partitions: BTreeMap<i32, Replicas>,
}

#[derive(Deserialize)]
struct TopicIdData {
    topic_id: Option<String>,
}

#[derive(Deserialize)]
struct StateData {
    leader: NodeId,
    isr: Replicas,
    leader_epoch: i32,
    controller_epoch: i32,
}

#[derive(Deserialize)]
struct ConfigData {
    #[serde(default)]
    config: BTreeMap<String, Option<String>>,
}

impl ConfigData {
    fn settings(self) -> impl Iterator<Item = (String, String)> {
        self.config.into_iter().filter_map(|(name, value)| Some((name, value?)))
    }
}

#[derive(Deserialize)]
struct AclData {
    acls: Vec<AclEntry>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct AclEntry {
    principal: String,
    host: String,
    operation: String,
    permission_type: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn salt_is_decoded_from_a_credential() {
        let credential = "salt=c2FsdA==,stored_key=AA==,server_key=AA==,iterations=4096";
        assert_eq!(salt(credential), Some(b"salt".to_vec()));
        assert_eq!(salt("iterations=4096"), None);
    }
}
