//! Everything that one or two probes recorded. A snapshot can be saved and evaluated again.
//!
//! It contains responses and errors but no conclusions, so new checks also work with old recordings.

pub mod content;
pub mod log;
pub mod metrics;
mod partial;
pub mod recording;
pub mod requests;
pub mod topic_ids;
pub mod trial;
mod waiver;
mod znodes;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use crate::kafka::model::topics::{
    Disk, EligibleLeaders, HighestTimestamp, LeaderEpochs, LeavingBroker, Load, LogDirs, LogEnd, MinIsr, NewestRecord,
    Partition, PartitionEpoch, Placement, Reassignment, ReplicaSet, TopicSetting, Topics,
};
pub use crate::kafka::model::{
    ApiVersions, BrokerList, BrokerLists, Cluster, ClusterCheck, Configs, Coordinators, Features, Generation,
    GroupMember, Metadata, Quorum, QuorumInfo, Release, Replica, Role,
};
pub use crate::kafka::response::{Response, Timestamp};
pub use crate::kafka::security::expiry::Expiry;
use crate::kafka::security::user::Identity;
pub use crate::kafka::{Endpoint, Error, ErrorKind, NodeId};
pub use crate::probe::snapshot::log::{ControllerRegistration, Listener, MetadataLog, Registration, StateRecord};
pub use crate::probe::snapshot::metrics::{Gauge, MetricName, Metrics, Sample};
pub use crate::probe::snapshot::requests::{RequestCount, RequestMetrics, Software};
pub use crate::probe::snapshot::waiver::{ShortCode, Waiver};
pub use crate::probe::snapshot::znodes::{
    ControllerEpochs, ControllerZnode, FormerZookeeper, MigrationZnode, StateEpoch, Znodes,
};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Snapshot {
    pub depth: Depth,
    pub expected: Expected,
    pub metric_names: Vec<MetricName>,
    /// The probes, oldest first. There are two at health depth, or if a guard had to be confirmed. The last one is
    /// evaluated.
    #[serde(rename = "looks")]
    pub probes: Vec<Probe>,
}

/// How much a probe reads. All stages use the same depth, so one recording can be evaluated for every stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Depth {
    /// Everything that the four stages need.
    Stage,
    /// Also reads topics, reassignments and the metrics endpoints of brokers.
    #[serde(rename = "content")]
    Health,
    /// Also reads [`UpgradeResponses`].
    Upgrade,
}

/// Expected nodes. `None` means not declared, which differs from an empty set.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct Expected {
    pub brokers: Option<BTreeSet<NodeId>>,
    pub controllers: Option<BTreeSet<NodeId>>,
    pub cluster_id: Option<String>,
    /// Whether ZooKeeper must respond: it has an address in `--zookeeper`, or it responded earlier in the same wait.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub zookeeper: bool,
    /// The values of `--accept`. They aren't recorded, because they are a person's decision.
    #[serde(skip)]
    pub accepted: BTreeSet<Waiver>,
    /// `--controllers-stopped`. It isn't recorded, because it is a person's decision.
    #[serde(skip)]
    pub controllers_stopped: bool,
    /// Whether clients must be able to use every topic during a restart.
    #[serde(skip)]
    pub without_interruption: bool,
    /// `--at-once`, if it is more than 1.
    #[serde(skip)]
    pub at_once: Option<usize>,
    /// `--any-order`.
    #[serde(skip)]
    pub any_order: bool,
    /// `--ignore-topic`.
    #[serde(skip)]
    pub ignored_topics: BTreeSet<String>,
    /// The nodes that must have restarted, as in the snapshot of `--restarted-since`.
    #[serde(skip)]
    pub former_processes: BTreeMap<NodeId, Incarnation>,
    /// The nodes that a rolling restart leaves out.
    #[serde(skip)]
    pub skipped: BTreeSet<NodeId>,
    #[serde(skip)]
    pub leaders_back: bool,
    /// With `-o next`, a gate is only open if it can name a node.
    #[serde(skip)]
    pub needs_next: bool,
    /// `--wait`.
    #[serde(skip)]
    pub waits: bool,
    /// `--strict`.
    #[serde(skip)]
    pub is_strict: bool,
    /// Whether a loop asks again on the host of each node, before it restarts that node.
    #[serde(skip)]
    pub is_repeated_on_hosts: bool,
    /// `--installed-as`, with all symbolic links resolved.
    #[serde(skip)]
    pub installed_as: Option<String>,
    /// The brokers in the snapshot of `--since`, except those whose disks were formatted during the migration.
    #[serde(skip)]
    pub old_disks: Option<BTreeSet<NodeId>>,
    /// `--own-restarts`.
    #[serde(skip)]
    pub own_restarts: BTreeSet<NodeId>,
}

/// Identifies one run of a node: each value changes when the node starts. Both are `None` for a node that is down and
/// isn't registered.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Incarnation {
    /// The time in `/brokers/ids`.
    pub in_zookeeper: Option<String>,
    /// `IncarnationId` of the registration in the metadata log.
    pub in_log: Option<String>,
}

/// The results of one pass over the cluster. The fields of [`Node`] describe which node receives which request.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Probe {
    pub began: Timestamp,
    pub ended: Timestamp,
    pub nodes: Vec<Node>,
    #[serde(rename = "pages")]
    pub scrapes: Vec<Scrape>,
    /// Requested while the controllers write to ZooKeeper, and before the migration at health depth.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub zookeeper: Response<Znodes>,
    /// Requested if KRaft brokers have registered without a migration, and the address of a ZooKeeper is known.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub former_zookeeper: Response<FormerZookeeper>,
    /// Requested at health depth, while a broker is the controller.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub controller_epochs: Response<ControllerEpochs>,
    /// Requested as [`crate::probe::ContentPlan`] says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<content::Contents>,
    /// Requested while a node needs ZooKeeper, if [`crate::probe::Plan::topic_ids`] is set.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub topic_ids: Response<topic_ids::TopicIds>,
    /// What kraft-check presents to each kind of node. Since format 14.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub identities: BTreeMap<NodeKind, Identity>,
    /// Whether a broker has reported that kraft-check may not change the cluster. Since format 14.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_alter: bool,
    /// Requested if the controllers admit an anonymous user, or the next file of one would. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub open_listener: Option<OpenListener>,
    /// The trial of a node's next file. `None` without `--server-properties`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trial: Option<Box<trial::Trial>>,
}

/// A listener at which a broker with an authorizer requires no login.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OpenListener {
    pub name: String,
    /// Whether its clients may create ACLs, so that they have no right to gain.
    pub may_alter: Result<bool, Error>,
}

impl Probe {
    pub fn nodes_of(&self, kind: NodeKind) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(move |node| node.node_kind == kind)
    }

    /// The brokers with their own ids. Each distinct list is indexed once, because every broker lists all others.
    pub(crate) fn brokers(&self) -> impl Iterator<Item = (Option<NodeId>, &Node)> {
        let mut lists: HashMap<_, HashMap<&Endpoint, NodeId>> = HashMap::new();
        self.nodes_of(NodeKind::Broker).map(move |node| {
            let listed = node.metadata.result.as_ref().ok().and_then(|Metadata { brokers, .. }| {
                let index = || brokers.iter().rev().map(|(id, endpoint)| (endpoint, *id)).collect();
                lists
                    .entry(Arc::as_ptr(brokers))
                    .or_insert_with(index)
                    .get(&node.endpoint)
                    .copied()
            });
            (node.configured_id.or(listed), node)
        })
    }

    /// Distinct lists only: identical lists share one allocation.
    pub fn broker_lists(&self) -> impl Iterator<Item = &BrokerList> {
        let mut known_lists = HashSet::new();
        let lists = self
            .nodes
            .iter()
            .flat_map(|node| &node.metadata.result)
            .map(|metadata| &metadata.brokers);
        lists.filter(move |list| known_lists.insert(Arc::as_ptr(list)))
    }

    fn broker_lists_mut(&mut self) -> impl Iterator<Item = &mut BrokerList> {
        self.nodes
            .iter_mut()
            .flat_map(|node| &mut node.metadata.result)
            .map(|metadata| &mut metadata.brokers)
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Node {
    /// The expected kind. [`ApiVersions::role`] returns the actual role.
    #[serde(rename = "asked_as")]
    pub node_kind: NodeKind,
    #[serde(rename = "given")]
    pub configured_id: Option<NodeId>,
    pub endpoint: Endpoint,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer: Option<Peer>,
    /// When the certificate of the listener at `endpoint` expires. `None` without TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<Expiry>,
    /// Read at health depth if the listener uses TLS. In a cluster with many brokers, it is only read from some of
    /// them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inner_listener: Option<Box<InnerListener>>,
    /// How the endpoint was discovered. `None` for configured addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub found: Option<DiscoveredVia>,
    pub api_versions: Response<ApiVersions>,
    /// Requested from brokers.
    pub metadata: Response<Metadata>,
    /// Requested from controllers, and from one KRaft broker, which forwards the request to the leader.
    pub quorum: Response<Quorum>,
    /// Requested from controllers, unless other responses identify them.
    pub cluster: Response<Cluster>,
    /// The node's own configuration. Requested from ZooKeeper brokers, from nodes with the migration flag, and from
    /// other nodes unless other responses identify them and their quorum.
    pub configs: Response<Configs>,
    /// Requested from one ZooKeeper broker and from one controller next to it, if they require SASL from other nodes.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub mechanisms: Response<Mechanisms>,
    /// Whether the node belongs to the brokers' cluster. Requested from the leader and all configured controllers.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub cluster_check: Response<ClusterCheck>,
    /// Read from the active controller only.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub log: Response<Box<MetadataLog>>,
    /// Requested from two brokers at health depth. At stage depth, requested from one broker while the metadata
    /// migration waits. A dead broker that has replicas blocks the migration.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub topics: Response<Topics>,
    /// Requested from ZooKeeper brokers at health depth, and from a KRaft broker next to them. All get the same topics.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub leader_epochs: Response<LeaderEpochs>,
    /// Requested with `leader_epochs`, for the partitions that a ZooKeeper broker leads.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub refused_epochs: Response<Vec<PartitionEpoch>>,
    /// Requested at an address that no broker advertises, if an advertised address doesn't work.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub reported_id: Response<NodeId>,
    /// Requested at health depth, for Kafka's own topics that need more brokers than this broker lists.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub missing_topics: Response<Vec<Arc<str>>>,
    /// Requested from one broker at health depth, for under-replicated topics. Before a stop, for all replicated
    /// topics.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub min_isr: Response<Vec<MinIsr>>,
    /// Requested from one KRaft broker at health depth, for partitions without in-sync replicas. Sorted.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub eligible_leaders: Response<Vec<EligibleLeaders>>,
    /// Requested at health depth, for this broker's replicas of partitions without a leader.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub log_ends: Response<Vec<LogEnd>>,
    /// Requested at health depth during a migration, for this broker's replicas that aren't in sync. Since format 12.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub ends_as_follower: Response<Vec<LogEnd>>,
    /// The same partitions on their leader, which is asked after the followers.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub ends_as_leader: Response<Vec<LogEnd>>,
    /// Requested from the active controller and from the ZooKeeper controller, at health depth.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub reassignments: Response<Vec<Reassignment>>,
    /// Requested from brokers at health depth.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub log_dirs: Response<LogDirs>,
    /// Requested with `log_dirs`. Since format 13.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub coordinators: Option<Box<Coordinators>>,
    /// Requested from one broker like `min_isr`, if a broker has a throttle and no partition is being reassigned.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub throttled_replicas: Response<Vec<TopicSetting>>,
    /// Requested from one broker at health depth, for the topics with a partition that has no leader and several replicas. Since
    /// format 15.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub unclean_elections: Response<Vec<TopicSetting>>,
    /// Requested from one broker, for [`crate::probe::Plan::leaving`].
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub leaving: Response<LeavingBroker>,
    /// Requested from brokers at upgrade depth.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<Box<UpgradeResponses>>,
    /// The old members of the consumer groups that this broker coordinates. Only if [`crate::probe::Plan::clients`] is
    /// set.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub old_members: Response<Vec<GroupMember>>,
}

/// The SASL mechanisms of the listener to which other nodes connect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mechanisms {
    /// The name of the listener, in upper case.
    pub listener: String,
    pub enabled: Vec<String>,
}

/// What matters only for an upgrade to Kafka 4.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UpgradeResponses {
    /// What was set for all brokers with `kafka-configs.sh`. Requested from one broker, like the settings of topics.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub cluster_defaults: Response<Vec<(String, String)>>,
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub topic_settings: Response<Vec<TopicSetting>>,
    /// Of the partitions that this broker leads, those with a timestamp after the request.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub future_timestamps: Response<Vec<HighestTimestamp>>,
    /// Whether ZooKeeper has `/zookeeper/config`, as every release from 3.5 on does. Stored with the settings of
    /// topics.
    #[serde(default, skip_serializing_if = "Response::was_skipped")]
    pub zookeeper_has_config: Response<bool>,
}

impl Node {
    /// Without an authorizer, a broker hides nothing. Kafka reports an unset value as an empty one.
    pub fn has_no_authorizer(&self) -> bool {
        let configs = self.configs.result.as_ref().ok();
        configs
            .and_then(|configs| configs.reported("authorizer.class.name"))
            .is_some_and(str::is_empty)
    }

    /// `None` if the node did not respond.
    pub fn versions(&self) -> Option<&ApiVersions> {
        self.api_versions.result.as_ref().ok()
    }

    pub fn responds(&self) -> bool {
        self.api_versions.result.is_ok()
    }

    /// `None` if the node did not respond, or with unknown APIs.
    pub fn role(&self) -> Option<Role> {
        self.versions()?.role()
    }

    /// `None` unless the node is the leader, or a broker that forwarded the request to the leader.
    pub fn quorum_info(&self) -> Option<&QuorumInfo> {
        match &self.quorum.result {
            Ok(Quorum::Leader(info)) => Some(info),
            _ => None,
        }
    }
}

/// The listener to which the other nodes connect.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InnerListener {
    pub endpoint: Endpoint,
    pub expiry: Response<Expiry>,
}

/// The remote end of a connection. Different endpoints can lead to the same peer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Peer {
    /// IP address and port.
    pub address: String,
    /// Name sent in TLS (SNI), by which a proxy can distinguish nodes.
    pub server_name: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeKind {
    #[default]
    Broker,
    Controller,
}

/// Source of an endpoint that isn't configured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiscoveredVia {
    Metadata,
    /// `controller.quorum.voters` or `controller.quorum.bootstrap.servers` of a node.
    Configuration,
    /// `DescribeQuorum`, version 2 and newer.
    Quorum,
    /// `DescribeCluster` of a controller.
    Cluster,
    /// A registration in the metadata log.
    Log,
    /// A registration in `/brokers/ids`.
    Zookeeper,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MetricsOwner {
    Id(NodeId),
    /// A node whose id is unknown.
    Endpoint(Endpoint),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scrape {
    pub owner: MetricsOwner,
    pub url: String,
    #[serde(rename = "page")]
    pub metrics: Response<Metrics>,
}
