//! The requests that a probe sends to every node.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::{LazyLock, Mutex};
use std::time::Duration;

use tokio::time::{Instant, interval_at, timeout};

use crate::kafka::connection::Connection;
use crate::kafka::dynamic_settings::{CLEANER_ENABLE, LISTENERS, RETENTION, THREAD_COUNTS};
use crate::kafka::model::STATIC_BROKER_CONFIG;
use crate::kafka::protocol::LastBrokers;
use crate::kafka::releases::changed_settings;
use crate::kafka::security::kerberos::local_name;
use crate::kafka::security::user::{Identity, User};
use crate::kafka::server_properties::settings::{Listener, items};
use crate::kafka::tcp::with_client_cert_hint;
use crate::probe::controller_settings::CONTROLLER_SETTINGS;
use crate::probe::internal_topics::{self, INTERNAL_TOPICS};
use crate::probe::pool::{PooledConnection, ProbeContext};
use crate::probe::snapshot::{
    ApiVersions, Configs, Depth, DiscoveredVia, Endpoint, Error, ErrorKind, Metadata, Node, NodeId, NodeKind, Peer,
    Response, Role,
};
use crate::probe::throttles::{FOLLOWER, LEADER};
use crate::probe::{Address, Plan, Stopwatch};

/// A ZooKeeper broker in migration mode reports a random live broker as the controller. With 24 requests, two live
/// brokers look like one only once in eight million probes.
const CONTROLLER_ID_REQUESTS: usize = 24;

/// How often to try a new connection while a node is silent.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// The interval is longer with TLS. A busy node also pays for abandoned handshakes, so frequent ones would keep it from
/// responding.
const TLS_RETRY_INTERVAL: Duration = Duration::from_millis(1_750);

/// Kafka omits properties that the release doesn't know, and the values of secrets.
const PROPERTIES: [&str; 21] = [
    "node.id",
    BROKER_RACK,
    "process.roles",
    "controller.quorum.voters",
    "controller.quorum.bootstrap.servers",
    "controller.listener.names",
    "listener.security.protocol.map",
    "control.plane.listener.name",
    "zookeeper.connect",
    "zookeeper.set.acl",
    "zookeeper.ssl.client.enable",
    "zookeeper.metadata.migration.enable",
    "inter.broker.protocol.version",
    "log.dirs",
    "log.dir",
    "metadata.log.dir",
    "authorizer.class.name",
    "inter.broker.listener.name",
    "security.inter.broker.protocol",
    "sasl.mechanism.inter.broker.protocol",
    "sasl.mechanism.controller.protocol",
];

/// KRaft refuses a dynamic value for this setting.
pub const ADVERTISED_LISTENERS: &str = "advertised.listeners";
pub const CONTROLLED_SHUTDOWN: &str = "controlled.shutdown.enable";
pub const BROKER_RACK: &str = "broker.rack";
/// This setting exists in Kafka 4.3 and newer.
pub const CORDONED_LOG_DIRS: &str = "cordoned.log.dirs";

/// The settings that decide where replicas can go, and how fast.
const REPLICA_PROPERTIES: [&str; 3] = [LEADER.rate, FOLLOWER.rate, CORDONED_LOG_DIRS];

/// What a controller needs to connect to a secured ZooKeeper, and to read passwords there. The names
/// of the TLS settings are those of Kafka, with the prefix `zookeeper.`.
pub const ZOOKEEPER_PROPERTIES: [&str; 16] = [
    "zookeeper.set.acl",
    "zookeeper.clientCnxnSocket",
    "zookeeper.ssl.client.enable",
    "zookeeper.ssl.truststore.location",
    "zookeeper.ssl.truststore.password",
    "zookeeper.ssl.truststore.type",
    "zookeeper.ssl.keystore.location",
    "zookeeper.ssl.keystore.password",
    "zookeeper.ssl.keystore.type",
    "zookeeper.ssl.protocol",
    "zookeeper.ssl.enabled.protocols",
    "zookeeper.ssl.cipher.suites",
    "zookeeper.ssl.endpoint.identification.algorithm",
    "zookeeper.ssl.crl.enable",
    "zookeeper.ssl.ocsp.enable",
    "password.encoder.secret",
];

/// The properties that a recording has of each node.
fn properties(depth: Depth) -> &'static [&'static str] {
    static ALL: LazyLock<Vec<&str>> = LazyLock::new(|| {
        let settings = CONTROLLER_SETTINGS.iter().flat_map(|setting| {
            [
                Some(setting.name),
                setting.former_name,
                setting.with_zookeeper.map(|(name, _)| name),
            ]
        });
        let others = ZOOKEEPER_PROPERTIES
            .into_iter()
            .chain([ADVERTISED_LISTENERS, CONTROLLED_SHUTDOWN, local_name::RULES])
            .chain(settings.flatten());
        let dynamic = THREAD_COUNTS.into_iter().chain(LISTENERS).chain(RETENTION).chain([
            CLEANER_ENABLE,
            "log.retention.minutes",
            "log.retention.hours",
        ]);
        let of_topics = INTERNAL_TOPICS
            .iter()
            .flat_map(|topic| [Some(topic.factor), topic.min_isr])
            .flatten();
        let names = PROPERTIES
            .into_iter()
            .chain(others)
            .chain(REPLICA_PROPERTIES)
            .chain(dynamic)
            .chain(of_topics);
        Vec::from_iter(names.collect::<BTreeSet<_>>())
    });
    if depth == Depth::Stage { &PROPERTIES } else { &ALL }
}

/// How much of its configuration a node is asked for.
#[derive(Clone, Copy)]
struct ConfigRequest {
    depth: Depth,
    is_whole: bool,
}

impl ConfigRequest {
    /// An upgrade needs the whole configuration, because any line can stop the new release.
    fn new(depth: Depth, all_settings: bool) -> Self {
        Self {
            depth,
            is_whole: all_settings || depth == Depth::Upgrade,
        }
    }

    fn names(self) -> &'static [&'static str] {
        if self.is_whole { &[] } else { properties(self.depth) }
    }

    /// Keeps only what a snapshot needs.
    fn shorten(self, response: Response<Configs>) -> Response<Configs> {
        if !self.is_whole {
            return response;
        }
        let names = properties(Depth::Upgrade);
        let result = response
            .result
            .map(|configs| configs.with_changes_only(names, keeps_value));
        Response { result, ..response }
    }
}

/// Whether a snapshot has the value of this setting, if a node that reports all settings has changed it.
pub(crate) fn keeps_value(name: &str) -> bool {
    const DEFAULTS_OF_TOPICS: [&str; 7] = [
        "log.retention.minutes",
        "log.retention.hours",
        "log.cleaner.min.compaction.lag.ms",
        "log.cleaner.delete.retention.ms",
        "log.message.timestamp.type",
        "min.insync.replicas",
        "unclean.leader.election.enable",
    ];
    RETENTION.contains(&name) || DEFAULTS_OF_TOPICS.contains(&name) || changed_settings::needs_value(name)
}

pub(crate) async fn configs(
    connection: &mut Connection,
    ids: impl IntoIterator<Item = NodeId>,
    depth: Depth,
) -> Response<Configs> {
    let request = ConfigRequest::new(depth, false);
    request.shorten(connection.configs(ids, request.names()).await)
}

impl Node {
    pub(crate) fn skipped(
        kind: NodeKind,
        address: Address,
        discovered_via: Option<DiscoveredVia>,
        reason: &Error,
    ) -> Self {
        let stopwatch = Stopwatch::start();
        Self {
            node_kind: kind,
            configured_id: address.id,
            endpoint: address.endpoint,
            found: discovered_via,
            api_versions: stopwatch.error(reason.clone()),
            metadata: stopwatch.error(reason.clone()),
            quorum: stopwatch.error(reason.clone()),
            cluster: stopwatch.error(reason.clone()),
            configs: stopwatch.error(reason.clone()),
            ..Self::default()
        }
    }

    /// The configured id, or the id that the broker itself reports for this endpoint.
    pub(crate) fn own_id(&self) -> Option<NodeId> {
        let brokers = self.metadata.result.iter().flat_map(|metadata| &*metadata.brokers);
        let mut ids = brokers
            .filter(|(_, endpoint)| *endpoint == self.endpoint)
            .map(|(id, _)| *id);
        self.configured_id.or_else(|| ids.next()).or_else(|| self.unlisted_id())
    }

    /// Who a login is to the listener at this address.
    pub(crate) fn user(&self, identity: Identity) -> User {
        let Ok(configs) = &self.configs.result else {
            return identity.user(|_| None);
        };
        let lists = [ADVERTISED_LISTENERS, "listeners"].map(|name| items(configs.value(name).unwrap_or_default()));
        let mut listeners = lists.into_iter().flatten().filter_map(Listener::parse);
        let listener = listeners.find(|it| it.port == self.endpoint.port);
        configs.user(identity, listener.as_ref().map(|it| it.name.as_str()))
    }

    /// The id that a broker without metadata has reported.
    pub(crate) fn unlisted_id(&self) -> Option<NodeId> {
        let configs = self.configs.result.as_ref().ok()?;
        self.lists_no_broker().then_some(configs.id)
    }

    /// The IP address that the connection has reached.
    pub(crate) fn peer_ip(&self) -> Option<IpAddr> {
        Some(self.peer.as_ref()?.address.parse::<SocketAddr>().ok()?.ip())
    }

    /// The error, if the address of this broker leads to another one.
    pub(crate) fn misdirection(&self) -> Option<&Error> {
        let error = self.configs.result.as_ref().err()?;
        (self.node_kind == NodeKind::Broker && error.kind == ErrorKind::Ambiguous).then_some(error)
    }

    /// Whether this is a controller that has responded and denied no request.
    pub(crate) fn is_usable_controller(&self) -> bool {
        let is_denied = self
            .quorum
            .result
            .as_ref()
            .is_err_and(|error| error.kind == ErrorKind::Denied);
        self.node_kind == NodeKind::Controller && self.accepts_requests() && !is_denied
    }

    /// Each ZooKeeper broker reports only its own protocol version. A node with the migration flag has properties to
    /// remove. Health compares the settings of all nodes.
    pub(crate) fn needs_configs(&self, depth: Depth) -> bool {
        depth >= Depth::Health
            || self.role() == Some(Role::ZookeeperBroker)
            || self.versions().is_some_and(ApiVersions::has_migration_flag)
    }

    pub(crate) fn lists_no_broker(&self) -> bool {
        self.metadata
            .result
            .as_ref()
            .is_ok_and(|metadata| metadata.brokers.is_empty())
    }

    /// The controllers that this node reports with an id, including itself if it is the leader.
    pub(crate) fn named_controllers(&self) -> Vec<(NodeId, Endpoint)> {
        let configured = self.configs.result.iter().flat_map(Configs::voters);
        let quorum = self.quorum_info();
        let own_quorum = if self.node_kind == NodeKind::Controller {
            quorum
        } else {
            None
        };
        let leader = own_quorum.map(|quorum| (quorum.leader, self.endpoint.clone()));
        let voters = quorum.iter().flat_map(|quorum| &quorum.nodes);
        let controllers = voters.chain(self.cluster.result.iter().flat_map(|cluster| &cluster.controllers));
        configured.chain(controllers.cloned()).chain(leader).collect()
    }

    /// The error of the request that identifies the node.
    pub(crate) fn identity_error(&self) -> Option<&Error> {
        match self.node_kind {
            NodeKind::Broker => self.metadata.result.as_ref().err(),
            NodeKind::Controller => self.quorum.result.as_ref().err(),
        }
    }

    /// Whether further requests make sense: the node has the expected role, and its last response was not lost.
    pub(crate) fn accepts_requests(&self) -> bool {
        self.identity_error().is_none_or(|error| {
            matches!(
                error.kind,
                ErrorKind::Denied
                    | ErrorKind::AuthorizerNotReady
                    | ErrorKind::ErrorCode
                    | ErrorKind::Malformed
                    | ErrorKind::NotListed
            )
        })
    }
}

/// `listed_id` is the id that another node reports for the address.
pub(crate) async fn probe_node(
    context: &ProbeContext,
    kind: NodeKind,
    address: Address,
    discovered_via: Option<DiscoveredVia>,
    listed_id: Option<NodeId>,
) -> Node {
    let Address {
        id: configured_id,
        endpoint,
    } = address;
    let mut node = Node {
        node_kind: kind,
        configured_id,
        endpoint,
        found: discovered_via,
        ..Node::default()
    };
    let (api_versions, pooled) = connect(context, &node).await;
    node.api_versions = api_versions;
    node.certificate = pooled.as_ref().and_then(|pooled| pooled.connection.stream().expiry());
    let (Ok(versions), Some(mut pooled)) = (&node.api_versions.result, pooled) else {
        return node;
    };
    pooled.connection.limits = context.limits;
    let security = &context.security(&node);
    node.peer = context.pool.network.peer(pooled.connection.stream()).map(|address| {
        // SNI can't contain an IP address (RFC 6066).
        let has_name = security.tls.is_some() && node.endpoint.host.parse::<IpAddr>().is_err();
        Peer {
            address: address.to_string(),
            server_name: has_name.then(|| node.endpoint.host.clone()),
        }
    });
    let is_broker = match (kind, versions.role()) {
        (NodeKind::Broker, Some(Role::ZookeeperBroker | Role::KraftBroker)) => true,
        (NodeKind::Controller, Some(Role::Controller)) => false,
        _ => return node,
    };
    let is_new = pooled.connection.session.is_none();
    let stopwatch = Stopwatch::start();
    match context.log_in(&node, &mut pooled).await {
        Ok(()) if is_broker => read_broker(context, &mut pooled.connection, &mut node, listed_id).await,
        Ok(()) => read_controller(context, &mut pooled, &mut node, listed_id).await,
        Err(error) if is_broker => node.metadata = stopwatch.error(error),
        Err(error) => node.quorum = stopwatch.error(error),
    }
    if node
        .identity_error()
        .is_some_and(|error| error.kind == ErrorKind::Closed)
        && is_new
        && security.login.as_ref().is_none_or(|login| login.is_kerberos())
        && let Ok(mut new_pooled) = Box::pin(context.connect(&node)).await
        && let Some(reason) = new_pooled
            .connection
            .closing_reason(&node.endpoint.host, security)
            .await
    {
        match kind {
            NodeKind::Broker => node.metadata.result = Err(reason),
            NodeKind::Controller => node.quorum.result = Err(reason),
        }
    }
    context.release(&node, pooled);
    node
}

/// `DescribeConfigs` needs the id of the broker. If that is known, the request doesn't wait for `Metadata`.
async fn read_broker(context: &ProbeContext, connection: &mut Connection, node: &mut Node, listed_id: Option<NodeId>) {
    let plan = &context.plan;
    let last = &context.pool.last_brokers;
    let is_first = plan
        .brokers
        .first()
        .is_some_and(|first| first.endpoint == node.endpoint);
    let needs_configs = node.needs_configs(plan.depth)
        || is_first && plan.must_find_controllers()
        || node.found.is_none() && !plan.controllers.is_empty() && context.needs_protocol_of_controllers();
    let request = ConfigRequest::new(plan.depth, plan.all_settings);
    if needs_configs && let Some(id) = node.configured_id.or(listed_id) {
        let configs;
        (node.metadata, configs) = connection.metadata_and_configs(last, id, request.names()).await;
        // `listed_id` can be wrong, because the node that reported it can have an old list.
        let is_right_id = || configs.result.is_ok() || node.own_id() == Some(id) || !connection.is_usable();
        if node.accepts_requests() && is_right_id() {
            node.configs = request.shorten(configs);
        }
    } else {
        node.metadata = connection.metadata(last).await;
    }
    if let Ok(metadata) = &mut node.metadata.result {
        add_controller_ids(connection, metadata, last).await;
    }
    if needs_configs
        && node.configs.was_skipped()
        && connection.is_usable()
        && let Some(id) = broker_id(connection, node).await
    {
        node.configs = request.shorten(connection.configs([id], request.names()).await);
    }
    if !request.is_whole
        && let Some(id) = id_if_passwords_matter(node, plan)
    {
        node.configs = ConfigRequest::new(plan.depth, true).shorten(connection.configs([id], &[]).await);
    }
    node.missing_topics = internal_topics::read_missing(connection, node).await;
}

/// Only the whole configuration shows the dynamic passwords, which the controllers must decode.
fn id_if_passwords_matter(broker: &Node, plan: &Plan) -> Option<NodeId> {
    let configs = broker.configs.result.as_ref().ok()?;
    let has_secret = configs.source("password.encoder.secret") == Some(STATIC_BROKER_CONFIG);
    let may_migrate = !plan.controllers.is_empty() || configs.value("controller.listener.names").is_some();
    (has_secret && may_migrate).then_some(configs.id)
}

async fn read_controller(
    context: &ProbeContext,
    pooled: &mut PooledConnection,
    node: &mut Node,
    listed_id: Option<NodeId>,
) {
    let depth = context.plan.depth;
    if let Some(id) = node.configured_id.or(listed_id)
        && node.needs_configs(depth)
        && !pooled.is_denied
    {
        // Only the whole configuration has the rules with which a listener names the user of a certificate.
        let has_tls = context.security(node).tls.is_some();
        let request = ConfigRequest::new(depth, context.plan.all_settings && has_tls);
        let configs;
        (node.quorum, configs) = pooled.connection.quorum_and_configs(id, request.names()).await;
        if node.is_usable_controller() {
            node.configs = request.shorten(configs);
        }
    } else {
        node.quorum = pooled.connection.quorum().await;
    }
    pooled.is_denied = !node.is_usable_controller();
}

/// A broker that has no metadata doesn't even list itself, so it is asked for its id.
async fn broker_id(connection: &mut Connection, node: &Node) -> Option<NodeId> {
    match node.own_id() {
        None if node.lists_no_broker() => connection.broker_id().await.result.ok(),
        id => id,
    }
}

/// The response to `ApiVersions`, and the connection if there is one.
type Opened = (Response<ApiVersions>, Option<PooledConnection>);

/// Sends `ApiVersions`.
///
/// A node that restarts may never respond on a connection that came too early. While a node is silent, newer
/// connections are tried as well. The first one keeps the whole timeout, because a slow node needs it.
async fn connect(context: &ProbeContext, node: &Node) -> Opened {
    let newer = async {
        let interval = if context.security(node).tls.is_some() {
            TLS_RETRY_INTERVAL
        } else {
            RETRY_INTERVAL
        };
        let mut attempts = interval_at(Instant::now() + interval, interval);
        loop {
            attempts.tick().await;
            // The future is boxed, because few nodes need it.
            if let Ok(found) = timeout(interval, Box::pin(open(context, node))).await
                && found.0.result.is_ok()
            {
                return found;
            }
        }
    };
    // Without a fixed order, the seed of a random test wouldn't repeat it.
    tokio::select! {
        biased;
        found = reuse_or_open(context, node) => found,
        found = newer => found,
    }
}

/// Uses an idle connection if there is one.
async fn reuse_or_open(context: &ProbeContext, node: &Node) -> Opened {
    let stopwatch = Stopwatch::start();
    if let Some(mut pooled) = context.acquire(node) {
        let response = stopwatch.answer(pooled.connection.api_versions().await);
        // An error can be due to the old connection, so retry on a new one. After a timeout, don't wait again.
        if response
            .result
            .as_ref()
            .err()
            .is_none_or(|error| error.kind == ErrorKind::TimedOut)
        {
            return (response, Some(pooled));
        }
    }
    open(context, node).await
}

async fn open(context: &ProbeContext, node: &Node) -> Opened {
    let stopwatch = Stopwatch::start();
    let mut pooled = match context.connect(node).await {
        Ok(pooled) => pooled,
        Err(error) => return (stopwatch.error(error), None),
    };
    let mut response = pooled.connection.api_versions().await;
    response.result = response
        .result
        .map_err(|error| with_client_cert_hint(error, &context.security(node)));
    (stopwatch.answer(response), Some(pooled))
}

/// Repeats `Metadata` for a ZooKeeper broker in migration mode, until the controller id changes or is −1. In a large
/// cluster, the first repetition usually decides. The others need one round trip together.
async fn add_controller_ids(connection: &mut Connection, metadata: &mut Metadata, last: &Mutex<LastBrokers>) {
    let versions = &connection.versions;
    if versions.role() != Some(Role::ZookeeperBroker) || !versions.has_migration_flag() || metadata.brokers.len() < 2 {
        return;
    }
    let ids = &mut metadata.controller_ids;
    for count in [1, CONTROLLER_ID_REQUESTS - 2] {
        if ids.iter().all(|id| *id != -1 && Some(id) == ids.first()) {
            ids.extend(connection.controller_ids(count, last).await);
        }
    }
}
