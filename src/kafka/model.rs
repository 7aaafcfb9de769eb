//! Responses to the requests of a probe.

pub mod topics;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, LazyLock};

use serde::{Deserialize, Serialize};
use strum::Display;

use crate::kafka::dynamic_settings::DynamicSetting;
use crate::kafka::releases::{self, Minor, metadata_version};
use crate::kafka::response::Response;
use crate::kafka::security::user::{self, Identity, User};
use crate::kafka::server_properties::settings::of_listener;
use crate::kafka::{Endpoint, NodeId};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApiVersions {
    /// Key, lowest and highest version of each API. Nodes of the same release share one list.
    pub apis: Arc<[(i16, i16, i16)]>,
    /// The node's own `zookeeper.metadata.migration.enable` (3.5 to 3.9, always false in 3.4 and 4.x). `None` before
    /// version 3 of the response.
    pub zk_migration_ready: Option<bool>,
    /// Empty before version 3 of the response.
    #[serde(default, skip_serializing_if = "Features::is_silent")]
    pub features: Features,
    /// The finalized level of each feature that is above 0, including `metadata.version`. Empty before format 13.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub finalized_features: Vec<(String, i16)>,
}

/// Whether the coordinators of a broker are reading their partitions. They refuse their clients until then.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Coordinators {
    pub loads_groups: Response<bool>,
    pub loads_transactions: Response<bool>,
}

/// The feature `metadata.version` in `ApiVersions` (KIP-584, KIP-778).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Features {
    /// Lowest and highest level that the software supports. `None` for ZooKeeper brokers.
    pub supported: Option<(i16, i16)>,
    /// `None` for ZooKeeper brokers, and for controllers before 3.6.
    pub finalized: Option<i16>,
    /// `FinalizedFeaturesEpoch`, or `None` for −1 (unknown). For KRaft brokers, the last offset of the metadata in use.
    /// For controllers, the offset of the last feature change. For ZooKeeper brokers, the version of a znode.
    pub epoch: Option<i64>,
}

impl Features {
    fn is_silent(&self) -> bool {
        *self == Self::default()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Generation {
    /// 3.4 or older. Reports neither the migration flag nor the migration state.
    BeforeMigrationFlag,
    /// 3.5 to 3.9.
    Migrating,
    /// 4.0 or newer, without ZooKeeper support.
    KraftOnly,
}

/// A minor release, or several that can't be distinguished.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release {
    minor: Minor,
    others: Others,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Others {
    Older,
    None,
    Newer,
}

impl Release {
    const fn new(major: u8, minor: u8) -> Self {
        Self {
            minor: (major, minor),
            others: Others::None,
        }
    }

    /// The release with this level of `metadata.version`, or one that came after the newest known release.
    pub fn of_level(level: i16) -> Self {
        let (major, minor) = releases::newest();
        let after = Self {
            minor: (major, minor + 1),
            others: Others::Newer,
        };
        let known = metadata_version::release(level).and_then(releases::minor);
        known.map_or(after, |minor| Self {
            minor,
            others: Others::None,
        })
    }

    /// Major and minor version.
    pub fn minor(self) -> Minor {
        self.minor
    }

    /// Minor version of 3.x. `None` for other releases.
    pub fn minor_of_3(self) -> Option<u8> {
        (self.minor.0 == 3).then_some(self.minor.1)
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (major, minor) = self.minor;
        let others = match self.others {
            Others::Older => " or older",
            Others::None => "",
            Others::Newer => " or newer",
        };
        write!(f, "{major}.{minor}{others}")
    }
}

/// Role of a listener, derived from the APIs that it lists.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Display)]
pub enum Role {
    /// Accepts requests from the ZooKeeper controller.
    #[strum(to_string = "a ZooKeeper broker")]
    ZookeeperBroker,
    #[strum(to_string = "a KRaft broker")]
    KraftBroker,
    #[strum(to_string = "a controller")]
    Controller,
}

const ADD_PARTITIONS_TO_TXN: i16 = 24;
const CREATE_DELEGATION_TOKEN: i16 = 38;
const PRODUCE: i16 = 0;
const LIST_OFFSETS: i16 = 2;
const JOIN_GROUP: i16 = 11;
const OFFSET_FETCH: i16 = 9;
const LIST_GROUPS: i16 = 16;
const CREATE_ACLS: i16 = 30;
const ELECT_LEADERS: i16 = 43;
const INCREMENTAL_ALTER_CONFIGS: i16 = 44;
const ALTER_PARTITION_REASSIGNMENTS: i16 = 45;
const FETCH: i16 = 1;
const METADATA: i16 = 3;
const LEADER_AND_ISR: i16 = 4;
const STOP_REPLICA: i16 = 5;
const UPDATE_METADATA: i16 = 6;
const VOTE: i16 = 52;

impl ApiVersions {
    /// Whether the migration flag is on. Returns false if the node doesn't report the flag.
    pub(crate) fn has_migration_flag(&self) -> bool {
        self.zk_migration_ready == Some(true)
    }

    /// The lowest and the highest version of an API.
    pub(crate) fn range(&self, key: i16) -> Option<(i16, i16)> {
        self.apis
            .iter()
            .find(|api| api.0 == key)
            .map(|(_, lowest, highest)| (*lowest, *highest))
    }

    fn highest(&self, key: i16) -> Option<i16> {
        self.range(key).map(|(_, highest)| highest)
    }

    /// Derived from the versions of `Fetch`, which every broker and controller lists and never forwards. 3.4 supports
    /// up to 13 and 3.5 up to 15 (KIP-405, KIP-903). 4.0 starts at 4 (KIP-896). Without `Fetch`, returns the generation
    /// that reports the least.
    pub fn generation(&self) -> Generation {
        match self.range(FETCH) {
            Some((4.., _)) => Generation::KraftOnly,
            Some((_, 14..)) => Generation::Migrating,
            _ => Generation::BeforeMigrationFlag,
        }
    }

    /// Oldest and newest release that match the listed APIs. `None` without `Fetch`.
    ///
    /// `Fetch` got new versions in 3.5, 3.7, 3.9 and 4.1. Brokers of 3.6 have a newer `AddPartitionsToTxn`, and brokers
    /// of 3.8 a newer `Produce`. Controllers of 3.6 list delegation tokens. Controllers of 3.7 and 3.8 list the same
    /// APIs, and so do the nodes of 4.1 and newer: their highest `metadata.version` distinguishes them. The source is
    /// Kafka's `*Request.json` and `MetadataVersion.java`, tested with recordings of every release.
    pub fn releases(&self) -> Option<(Release, Release)> {
        let by_level = || self.features.supported.map(|(_, highest)| Release::of_level(highest));
        let release = match self.range(FETCH)? {
            (4.., ..=17) => Release::new(4, 0),
            // Old recordings don't contain the features of the nodes.
            (4.., _) => by_level().unwrap_or(Release {
                minor: (4, 1),
                others: Others::Newer,
            }),
            (_, ..=13) => by_level().unwrap_or_else(|| self.release_before_3_5()),
            (_, 14..=15) => match (
                self.highest(ADD_PARTITIONS_TO_TXN),
                self.highest(CREATE_DELEGATION_TOKEN),
            ) {
                (Some(..=3), _) | (None, None) => Release::new(3, 5),
                _ => Release::new(3, 6),
            },
            (_, 16) => match self.highest(PRODUCE) {
                Some(..=10) => Release::new(3, 7),
                Some(_) => Release::new(3, 8),
                None => match by_level() {
                    Some(release) => release,
                    None => return Some((Release::new(3, 7), Release::new(3, 8))),
                },
            },
            _ => Release::new(3, 9),
        };
        Some((release, release))
    }

    /// ZooKeeper brokers don't report levels, so this looks for the first API, or version of an API, that only newer
    /// releases have. The source is the schemas of each release.
    fn release_before_3_5(&self) -> Release {
        let signs = [
            ((3, 4), STOP_REPLICA, 4),
            ((3, 3), CREATE_ACLS, 3),
            ((3, 2), JOIN_GROUP, 9),
            ((3, 1), FETCH, 13),
            ((3, 0), LIST_OFFSETS, 7),
            ((2, 8), METADATA, 11),
            ((2, 7), FETCH, 12),
            ((2, 6), LIST_GROUPS, 4),
            ((2, 5), OFFSET_FETCH, 7),
            ((2, 4), ALTER_PARTITION_REASSIGNMENTS, 0),
            ((2, 3), INCREMENTAL_ALTER_CONFIGS, 0),
            ((2, 2), ELECT_LEADERS, 0),
            ((2, 1), FETCH, 10),
        ];
        let has_zookeeper = self.role() == Some(Role::ZookeeperBroker);
        let sign = signs
            .into_iter()
            .find(|(_, key, version)| self.highest(*key) >= Some(*version));
        match sign {
            Some(((major, minor), ..)) if has_zookeeper => Release::new(major, minor),
            None if has_zookeeper => Release {
                minor: (2, 0),
                others: Others::Older,
            },
            _ => Release {
                minor: (3, 4),
                others: Others::Older,
            },
        }
    }

    /// The release of a ZooKeeper broker before 3.4, the first that can migrate.
    pub fn release_before_migration(&self) -> Option<Release> {
        let (release, _) = self.releases()?;
        if self.role() != Some(Role::ZookeeperBroker) {
            return None;
        }
        (release.minor() < (3, 4)).then_some(release)
    }

    /// Only controllers list `Vote`. Only ZooKeeper brokers list `LeaderAndIsr`, `StopReplica` and `UpdateMetadata`.
    /// The `listeners` in Kafka's `*Request.json` are the same from 2.8 to 3.9. Returns `None` for any other
    /// combination.
    pub fn role(&self) -> Option<Role> {
        // One bit per API key. This function is called often, and a node lists about 60 APIs.
        let api_keys = self.apis.iter().fold(0_u64, |bits, api| match api.0 {
            key @ 0..64 => bits | 1 << key,
            _ => bits,
        });
        let has_api = |key: i16| api_keys & (1 << key) != 0;
        let zookeeper_apis = [LEADER_AND_ISR, STOP_REPLICA, UPDATE_METADATA].map(has_api);
        if has_api(VOTE) {
            Some(Role::Controller)
        } else if !has_api(PRODUCE) || !has_api(METADATA) {
            None
        } else if zookeeper_apis == [true; 3] {
            Some(Role::ZookeeperBroker)
        } else if zookeeper_apis == [false; 3] {
            Some(Role::KraftBroker)
        } else {
            None
        }
    }
}

/// Identical lists are shared, because each of 1,000 brokers lists all 1,000.
pub type BrokerList = Arc<[(NodeId, Endpoint)]>;

pub type BrokerLists = SharedLists<(NodeId, Endpoint)>;

/// Distinct lists. Most nodes of a cluster return the same ones.
#[derive(Debug)]
pub struct SharedLists<T>(Vec<Arc<[T]>>);

impl<T> Default for SharedLists<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: PartialEq> SharedLists<T> {
    /// Replaces `list` with an identical known list. Returns whether the list is new. A cluster has few distinct lists,
    /// so a linear search is enough.
    pub fn share(&mut self, list: &mut Arc<[T]>) -> bool {
        if self.0.iter().any(|known| Arc::ptr_eq(known, list)) {
            return false;
        }
        if let Some(same) = self.0.iter().find(|known| known == &list) {
            *list = Arc::clone(same);
            return false;
        }
        self.0.push(Arc::clone(list));
        true
    }
}

impl BrokerLists {
    /// The brokers of all lists, including duplicates.
    pub fn brokers(&self) -> impl Iterator<Item = &(NodeId, Endpoint)> {
        self.0.iter().flat_map(|list| &**list)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Metadata {
    /// `None` if the version lacks the field or the node doesn't know the id.
    pub cluster_id: Option<String>,
    /// The brokers, with their endpoints for the listener that received the request.
    #[serde(default = "as_before", skip_serializing_if = "is_as_before")]
    pub brokers: BrokerList,
    /// The reported controller, −1 for none. With an active KRaft controller, a broker reports a random live broker. A
    /// ZooKeeper broker in migration mode therefore receives several requests, until two responses differ.
    pub controller_ids: Vec<NodeId>,
}

/// Marks a list that a recording omits, because the previous node returned the same one. Otherwise, the size would grow
/// with the square of the number of brokers.
fn as_before() -> BrokerList {
    static AS_BEFORE: LazyLock<BrokerList> = LazyLock::new(|| {
        Arc::new([(
            NodeId::MIN,
            Endpoint {
                host: String::new(),
                port: 0,
            },
        )])
    });
    Arc::clone(&AS_BEFORE)
}

fn is_as_before(list: &BrokerList) -> bool {
    Arc::ptr_eq(list, &as_before())
}

/// Leaves out each list that equals the previous one.
pub(crate) fn omit_repeated<'a>(lists: impl Iterator<Item = &'a mut BrokerList>) {
    let mut previous: Option<BrokerList> = None;
    for list in lists {
        if previous.as_ref() == Some(&*list) {
            *list = as_before();
        } else {
            previous = Some(Arc::clone(list));
        }
    }
}

pub(crate) fn restore_omitted<'a>(lists: impl Iterator<Item = &'a mut BrokerList>) {
    let mut previous = BrokerList::default();
    for list in lists {
        if is_as_before(list) {
            *list = Arc::clone(&previous);
        } else {
            previous = Arc::clone(list);
        }
    }
}

/// `DescribeCluster` of a controller, with endpoint type 2 (3.7 and newer).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    pub cluster_id: String,
    pub controllers: Vec<(NodeId, Endpoint)>,
}

/// Identity of a controller, from its response to a `Fetch` of the metadata log. Every controller compares the cluster
/// id, not only the leader (`KafkaRaftClient.handleFetchRequest`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterCheck {
    /// The cluster id in the request. `None` if the brokers report none, or different ones.
    pub cluster_id: Option<String>,
    /// False for `INCONSISTENT_CLUSTER_ID`. `None` if the request contained no cluster id.
    pub matches: Option<bool>,
    /// Leader of the quorum, according to this controller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<NodeId>,
    /// The epoch of the quorum, which each election increases. Recordings of format 8 and older don't have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub epoch: Option<i32>,
}

/// The node's own configuration, from `DescribeConfigs`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Configs {
    pub id: NodeId,
    /// Kafka reports secrets without their value.
    pub properties: Vec<(String, Option<String>)>,
    /// `ConfigSource` of each property, in the same order. Empty in recordings of format 4 and older.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<i8>,
    /// Whether the list contains every property that isn't a default. Otherwise, it only has the requested ones.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_whole: bool,
    /// `min.insync.replicas` in the properties file, which a dynamic setting can replace. Older recordings don't have
    /// it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_isr_in_file: Option<u32>,
    /// The properties with a value from `kafka-configs.sh`. Older recordings don't have them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub dynamic: Vec<DynamicSetting>,
}

/// What a node reports about one property, for a comparison with its next file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReportedSetting {
    pub name: String,
    /// `DescribeConfigsResponse.ConfigType`. It is 0 for the settings of plug-ins, and before Kafka 2.6.
    pub kind: i8,
    /// Whether the node started with this property in its file.
    pub is_in_file: bool,
    /// The value in the file. `None` if the file doesn't have the property, or if Kafka hides the value.
    pub in_file: Option<String>,
    pub default: Option<String>,
    /// The dynamic values for this node and for all brokers. A trial keeps the one that applies.
    #[serde(skip)]
    pub for_node: Option<String>,
    #[serde(skip)]
    pub for_cluster: Option<String>,
}

impl ReportedSetting {
    /// Kafka hides passwords, and every setting that it doesn't know.
    pub fn is_public(&self) -> bool {
        self.in_file.is_some() || (1..=8).contains(&self.kind)
    }

    /// Hides a password in a URL, because Kafka reports such a value unmasked.
    pub(crate) fn hide_secret(&mut self) {
        self.in_file
            .take_if(|value| crate::kafka::security::secret::embeds_secret(value));
    }
}

// From `DescribeConfigsResponse.ConfigSource`.
pub const TOPIC_CONFIG: i8 = 1;
pub const DYNAMIC_BROKER_CONFIG: i8 = 2;
pub const DYNAMIC_DEFAULT_BROKER_CONFIG: i8 = 3;
pub const STATIC_BROKER_CONFIG: i8 = 4;
pub const DEFAULT_CONFIG: i8 = 5;

impl Configs {
    /// Returns `None` if the property is unknown or empty.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.reported(name).filter(|value| !value.is_empty())
    }

    /// Returns an empty value if the node has reported that the property isn't set.
    pub fn reported(&self, name: &str) -> Option<&str> {
        let (_, value) = self.properties.iter().find(|(known, _)| known == name)?;
        Some(value.as_deref().unwrap_or_default())
    }

    /// Where the value comes from. Kafka omits properties that aren't in the file and that the release doesn't know.
    /// `None` if the sources are unknown.
    pub fn source(&self, name: &str) -> Option<i8> {
        let mut sources = self.properties.iter().zip(&self.sources);
        let source = sources.find(|((known, _), _)| known == name).map(|(_, source)| *source);
        (!self.sources.is_empty()).then(|| source.unwrap_or(DEFAULT_CONFIG))
    }

    /// Whether the node reports the setting with another source than Kafka's default, even if it hides the value.
    pub(crate) fn has_line(&self, name: &str) -> bool {
        self.source(name).is_some_and(|source| source != DEFAULT_CONFIG)
    }

    /// Parses `controller.quorum.voters` (`1@host:port,2@host:port`) and `controller.quorum.bootstrap.servers`
    /// (`host:port,host:port`, 3.9 and newer). Skips invalid entries.
    pub fn controllers(&self) -> impl Iterator<Item = (Option<NodeId>, Endpoint)> {
        let quorum = ["controller.quorum.voters", "controller.quorum.bootstrap.servers"];
        quorum
            .into_iter()
            .filter_map(|name| self.value(name))
            .flat_map(|value| value.split(','))
            .filter_map(controller)
    }

    /// Shortens a complete list. Defaults are left out unless `names` has them, and values unless `needs_value`.
    #[must_use]
    pub fn with_changes_only(mut self, names: &[&str], needs_value: fn(&str) -> bool) -> Self {
        let properties = std::mem::take(&mut self.properties)
            .into_iter()
            .zip(std::mem::take(&mut self.sources));
        for ((name, value), source) in properties {
            let is_named = names.contains(&name.as_str());
            if is_named || source != DEFAULT_CONFIG {
                let value = if is_named || needs_value(&name) { value } else { None };
                self.properties.push((name, value));
                self.sources.push(source);
            }
        }
        Self { is_whole: true, ..self }
    }

    /// Who a login is at this listener of the node. Only a whole configuration has the lines of single listeners.
    pub(crate) fn user(&self, identity: Identity, listener: Option<&str>) -> User {
        identity.user(|name| {
            let own = listener.map(|listener| of_listener(listener, name));
            match own.and_then(|own| self.reported(&own)).or_else(|| self.reported(name)) {
                Some(value) => (!value.is_empty()).then(|| value.to_owned()),
                None => user::default(name).filter(|_| self.is_whole),
            }
        })
    }

    /// Whether the file of a ZooKeeper broker has no id. Kafka 2 doesn't report `node.id`.
    pub fn has_generated_id(&self) -> bool {
        let lacks_broker_id = || self.is_whole && self.source("broker.id") == Some(DEFAULT_CONFIG);
        self.value("node.id").map_or_else(lacks_broker_id, |id| id == "-1")
    }

    pub fn voters(&self) -> impl Iterator<Item = (NodeId, Endpoint)> {
        self.controllers().filter_map(|(id, endpoint)| Some((id?, endpoint)))
    }
}

/// Parses one entry of the list of controllers: `ID@HOST:PORT` or `HOST:PORT`.
pub(crate) fn controller(text: &str) -> Option<(Option<NodeId>, Endpoint)> {
    let (id, address) = match text.trim().split_once('@') {
        Some((id, address)) => (Some(id.parse().ok()?), address),
        None => (None, text.trim()),
    };
    let (host, port) = address.rsplit_once(':')?;
    let host = host.trim_start_matches('[').trim_end_matches(']');
    Some((id, Endpoint::of_peer(host, port.parse().ok()?)?))
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Quorum {
    /// Kafka fills the rest of this response with zeros, so it is discarded.
    NotLeader,
    Leader(QuorumInfo),
}

/// The leader's view of its quorum, from `DescribeQuorum`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QuorumInfo {
    pub leader: NodeId,
    pub epoch: i32,
    /// The offset after the last committed record, or −1 while it is unknown.
    pub high_watermark: i64,
    /// Includes voters that never fetched.
    pub voters: Vec<Replica>,
    /// Other nodes that fetched within the last five minutes, including brokers.
    pub observers: Vec<Replica>,
    /// Endpoints of the voters, one per listener (version 2, Kafka 3.9 and newer).
    pub nodes: Vec<(NodeId, Endpoint)>,
    /// Ids of the voters' data directories, in the format of `Uuid.java`. Empty in a static quorum (KIP-853).
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub directories: BTreeMap<NodeId, String>,
}

impl QuorumInfo {
    pub fn voter(&self, id: NodeId) -> Option<&Replica> {
        self.voters.iter().find(|voter| voter.id == id)
    }

    pub fn voter_ids(&self) -> BTreeSet<NodeId> {
        self.voters.iter().map(|voter| voter.id).collect()
    }

    /// Whether controllers are added and removed one at a time, by commands.
    pub fn is_dynamic(&self) -> bool {
        !self.directories.is_empty()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Replica {
    pub id: NodeId,
    /// Offset of the last fetch. −1 if the replica never fetched.
    pub log_end_offset: i64,
    /// In milliseconds since the epoch, by the leader's clock. `None` if the replica never fetched, and in version 0.
    pub last_fetch: Option<i64>,
    /// In the same format as `last_fetch`.
    pub last_caught_up: Option<i64>,
}

/// A member that only knows version 0 of the consumer protocol, as Java clients before 2.4 and most other libraries do.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupMember {
    pub group: Arc<str>,
    pub client_id: String,
    /// IP address.
    pub address: String,
}

/// Begins the id of every simulated cluster, so that no report about one is taken for a real one.
pub const SIMULATED_ID_PREFIX: &str = "simulated-";
