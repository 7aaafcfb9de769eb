//! One pass over the cluster, and the plan that says what it reads.
//!
//! A probe never fails as a whole: each value is either a response or the error that prevented it.

pub mod certificates;
pub mod cluster_identity;
mod collector;
pub mod contact;
mod content;
mod controller_epochs;
pub mod controller_settings;
pub mod discovery;
mod followers;
mod former_zookeeper;
pub mod groups;
pub mod history;
pub mod internal_topics;
mod leader_epochs;
pub mod leaderless;
mod leaving;
pub(crate) mod listeners;
pub mod log_dirs;
mod mechanisms;
pub mod metadata_log;
pub mod metrics;
pub mod network;
pub mod node;
mod nodes;
pub(crate) mod open_files;
mod own_rights;
pub mod pool;
mod protocols;
mod reassignments;
pub mod rejections;
pub mod security;
mod sequence;
pub(crate) mod silences;
pub mod snapshot;
mod strangers;
pub mod throttles;
pub mod topic_configs;
pub(crate) mod topic_ids;
pub mod topics;
pub mod trial;
pub mod upgrade;
pub mod zookeeper;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::kafka::connection::Limits;
use crate::probe::pool::{ConnectionPool, ProbeContext};
use crate::probe::snapshot::{Depth, Endpoint, MetricName, MetricsOwner, NodeId, NodeKind, Probe};

pub(crate) use crate::kafka::response::Stopwatch;
pub(crate) use crate::probe::nodes::{NodeKey, Nodes};
pub use crate::probe::zookeeper::ConnectString;

#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "each adds or omits some requests")]
pub struct Plan {
    pub depth: Depth,
    /// Bootstrap addresses. Other brokers are discovered through `Metadata`.
    pub brokers: Vec<Address>,
    pub controllers: Vec<Address>,
    /// `--expect-brokers`. If another broker is registered, even a stage reads the topics, to see whether it is retired.
    pub expected_brokers: Option<BTreeSet<NodeId>>,
    /// Metrics endpoints with a configured URL.
    pub scrapes: BTreeMap<MetricsOwner, String>,
    /// The metrics URL of all other brokers. It is only used from health depth on, or with `clients`.
    pub broker_metrics_url: Option<UrlTemplate>,
    /// The metrics URL of discovered controllers.
    pub controller_metrics_url: Option<UrlTemplate>,
    pub metric_names: Vec<MetricName>,
    /// Sends `DescribeCluster` to every controller, even if other responses already identify the cluster.
    pub prove_cluster_id: bool,
    /// Reads when the newest broker registered, even if the metadata log starts with a snapshot. The response can have
    /// 8 MiB.
    pub registration_time: bool,
    /// Reads `min.insync.replicas` of all topics, so that the topics that a restart interrupts can be named. Also
    /// reads the certificates of all brokers.
    pub interruptions: bool,
    pub content: ContentPlan,
    /// At health depth, compares the ids of all topics with ZooKeeper and with the replicas.
    pub topic_ids: bool,
    /// Tries every ZooKeeper server. One that hangs delays the probe, so gates and waits leave that out.
    pub ensemble: bool,
    /// Reads the whole configuration of each broker, because any dynamic setting can be lost in a restart.
    pub all_settings: bool,
    /// Reads the partitions of this broker and their sizes, to plan its removal.
    pub leaving: Option<NodeId>,
    /// Whether the question is about new controllers, whose absence must not hide a reassignment.
    pub starts_controllers: bool,
    /// Reads the request metrics of all brokers, as at upgrade depth, and old members of consumer groups.
    pub clients: bool,
    /// Probes only the configured addresses and the leader that they name, and reads neither topics nor the metadata
    /// log.
    pub alone: bool,
    /// Replaces `zookeeper.connect` of the nodes.
    pub zookeeper: Option<ConnectString>,
    /// The timeout for connecting, and for each request.
    pub request_timeout: Duration,
    /// The timeout for reading one metrics endpoint.
    pub page_timeout: Duration,
    /// Replaces `request_timeout` for connecting to a node and for its first response. It is set for one of several
    /// clusters, so that a silent one doesn't delay the report.
    pub first_response_timeout: Option<Duration>,
    pub concurrency: usize,
    /// Whether only an untrusted config file names some of the addresses.
    pub has_untrusted_hosts: bool,
}

/// When a probe reads all topics, settings, ACLs, quotas and users.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ContentPlan {
    Never,
    /// An earlier probe has read the content, and this probe takes it over.
    Kept,
    /// If a broker has no authorizer, to find the ACLs that a new one would enforce.
    WithoutAuthorizer,
    /// Before the migration, to find values in ZooKeeper that the controllers can't read. It also compares the topic ids.
    BeforeMigration,
    /// During dual-write, to compare ZooKeeper with KRaft.
    DuringDualWrite,
    /// In every phase, to compare two snapshots.
    Always,
    /// Like `Always`, and compares the state of each partition, which is one more znode.
    Rollback,
}

impl Plan {
    fn must_find_controllers(&self) -> bool {
        self.controllers.is_empty() && !self.alone
    }

    /// Limits the probe to one node. `None` unless a single address can belong to it.
    pub fn of_node(&self, kind: Option<NodeKind>, id: NodeId) -> Option<Self> {
        let of_kind = |other: NodeKind, addresses: &'_ [Address]| -> Vec<(NodeKind, Address)> {
            let is_possible = |address: &&Address| {
                kind.is_none_or(|kind| kind == other) && address.id.is_none_or(|configured| configured == id)
            };
            addresses
                .iter()
                .filter(is_possible)
                .map(|address| (other, address.clone()))
                .collect()
        };
        let mut possible = of_kind(NodeKind::Broker, &self.brokers);
        possible.extend(of_kind(NodeKind::Controller, &self.controllers));
        if possible.iter().any(|(_, address)| address.id.is_some()) {
            possible.retain(|(_, address)| address.id.is_some());
        }
        let [(kind, address)] = possible.as_slice() else {
            return None;
        };
        let address = vec![Address {
            id: Some(id),
            endpoint: address.endpoint.clone(),
        }];
        let is_broker = *kind == NodeKind::Broker;
        let (brokers, controllers) = if is_broker {
            (address, Vec::new())
        } else {
            (Vec::new(), address)
        };
        let scrapes = BTreeMap::new();
        let broker_metrics_url = None;
        let controller_metrics_url = None;
        Some(Self {
            alone: true,
            brokers,
            controllers,
            scrapes,
            broker_metrics_url,
            controller_metrics_url,
            ..self.clone()
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    pub id: Option<NodeId>,
    pub endpoint: Endpoint,
}

/// A URL with the placeholders `{host}`, `{id}` and `{port}`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UrlTemplate(pub String);

impl UrlTemplate {
    /// Without an id, `{id}` is left in place.
    pub fn of(&self, id: Option<NodeId>, endpoint: &Endpoint) -> String {
        let host = if endpoint.host.contains(':') {
            format!("[{}]", endpoint.host)
        } else {
            endpoint.host.clone()
        };
        let url = self
            .0
            .replace("{host}", &host)
            .replace("{port}", &endpoint.port.to_string());
        id.map_or(url.clone(), |id| url.replace("{id}", &id.to_string()))
    }
}

pub async fn probe(pool: &Arc<ConnectionPool>, plan: &Plan, deadline: Instant) -> Probe {
    pool.evict_stale();
    let limits = Limits {
        deadline,
        request_timeout: plan.request_timeout,
    };
    sequence::run(&Arc::new(ProbeContext {
        pool: Arc::clone(pool),
        plan: plan.clone(),
        limits,
    }))
    .await
}

/// Whether the leader has responded, itself or through a broker.
fn has_leader(nodes: &Nodes) -> bool {
    nodes.values().any(|node| node.quorum_info().is_some())
}
