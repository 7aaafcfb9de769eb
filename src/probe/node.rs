//! The requests that a probe sends to every node.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::{LazyLock, Mutex};
use std::time::Duration;

use tokio::time::{Instant, interval_at, timeout};

use crate::kafka::connection::{ByteStream, Connection};
use crate::kafka::dynamic_settings::{CLEANER_ENABLE, LISTENERS, RETENTION, THREAD_COUNTS};
use crate::kafka::io_errors::with_client_cert_hint;
use crate::kafka::protocol::LastBrokers;
use crate::kafka::releases::changed_settings;
use crate::probe::controller_settings::CONTROLLER_SETTINGS;
use crate::probe::internal_topics::{self, INTERNAL_TOPICS};
use crate::probe::network::Network;
use crate::probe::pool::{PooledConnection, ProbeContext};
use crate::probe::snapshot::{
    ApiVersions, Configs, Depth, DiscoveredVia, Endpoint, Error, ErrorKind, Metadata, Node, NodeId, NodeKind, Peer,
    Response, Role,
};
use crate::probe::throttles::{FOLLOWER, LEADER};
use crate::probe::{Address, Stopwatch};

/// A ZooKeeper broker in migration mode reports a random live broker as the controller. With 24 requests, two live
/// brokers look like one only once in eight million probes.
const CONTROLLER_ID_REQUESTS: usize = 24;

/// How often to try a new connection while a node is silent.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// A busy node also pays for the handshakes that we give up, so frequent ones would keep it from responding.
const TLS_RETRY_INTERVAL: Duration = Duration::from_millis(1_750);

/// Kafka omits properties that the release doesn't know, and the values of secrets.
const PROPERTIES: [&str; 17] = [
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
    "authorizer.class.name",
    "inter.broker.listener.name",
    "security.inter.broker.protocol",
];

/// KRaft refuses a dynamic value.
pub const ADVERTISED_LISTENERS: &str = "advertised.listeners";
pub const BROKER_RACK: &str = "broker.rack";
/// Kafka 4.3 and newer.
pub const CORDONED_LOG_DIRS: &str = "cordoned.log.dirs";

/// What decides where replicas can go, and how fast.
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
        let settings = CONTROLLER_SETTINGS.iter().flat_map(|setting| [Some(setting.name), setting.former_name]);
        let others = ZOOKEEPER_PROPERTIES.into_iter().chain([ADVERTISED_LISTENERS]).chain(settings.flatten());
        let dynamic = THREAD_COUNTS.into_iter().chain(LISTENERS).chain(RETENTION).chain([CLEANER_ENABLE]);
        let of_topics = INTERNAL_TOPICS.iter().flat_map(|topic| [Some(topic.factor), topic.min_isr]).flatten();
        let names = PROPERTIES.into_iter().chain(others).chain(REPLICA_PROPERTIES).chain(dynamic).chain(of_topics);
        Vec::from_iter(names.collect::<BTreeSet<_>>())
    });
    if depth == Depth::Stage { &PROPERTIES } else { &ALL }
}

/// For an upgrade, reads the whole configuration, because any line can stop the new release.
pub(crate) async fn configs<S: ByteStream>(
    connection: &mut Connection<S>,
    ids: impl IntoIterator<Item = NodeId>,
    depth: Depth,
) -> Response<Configs> {
    if depth < Depth::Upgrade {
        return connection.configs(ids, properties(depth)).await;
    }
    whole_configs(connection, ids).await
}

async fn whole_configs<S: ByteStream>(
    connection: &mut Connection<S>,
    ids: impl IntoIterator<Item = NodeId>,
) -> Response<Configs> {
    let names = properties(Depth::Upgrade);
    let response = connection.configs(ids, &[]).await;
    let result = response.result.map(|configs| configs.with_changes_only(names, changed_settings::needs_value));
    Response { result, ..response }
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
        let mut ids = brokers.filter(|(_, endpoint)| *endpoint == self.endpoint).map(|(id, _)| *id);
        self.configured_id.or_else(|| ids.next()).or_else(|| self.unlisted_id())
    }

    /// The id that a broker without metadata has reported.
    pub(crate) fn unlisted_id(&self) -> Option<NodeId> {
        self.configs.result.as_ref().ok().filter(|_| self.lists_no_broker()).map(|configs| configs.id)
    }

    fn lists_no_broker(&self) -> bool {
        self.metadata.result.as_ref().is_ok_and(|metadata| metadata.brokers.is_empty())
    }

    /// The controllers that this node reports with an id, including itself if it is the leader.
    pub(crate) fn named_controllers(&self) -> Vec<(NodeId, Endpoint)> {
        let configured = self.configs.result.iter().flat_map(Configs::voters);
        let quorum = self.quorum_info();
        let own_quorum = quorum.filter(|_| self.node_kind == NodeKind::Controller);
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
            matches!(error.kind, ErrorKind::Denied | ErrorKind::ErrorCode | ErrorKind::Malformed | ErrorKind::NotListed)
        })
    }
}

pub(crate) async fn probe_node<N: Network>(
    context: &ProbeContext<N>,
    kind: NodeKind,
    address: Address,
    discovered_via: Option<DiscoveredVia>,
) -> Node {
    let Address { id: configured_id, endpoint } = address;
    let mut node = Node { node_kind: kind, configured_id, endpoint, found: discovered_via, ..Node::default() };
    let (api_versions, pooled) = connect(context, &node).await;
    node.api_versions = api_versions;
    node.certificate = pooled.as_ref().and_then(|pooled| N::expiry(pooled.connection.stream()));
    let (Ok(versions), Some(mut pooled)) = (&node.api_versions.result, pooled) else { return node };
    pooled.connection.limits = context.limits;
    let security = context.security(&node);
    node.peer = N::peer(pooled.connection.stream()).map(|address| {
        // SNI can't contain an IP address (RFC 6066).
        let has_name = security.tls.is_some() && node.endpoint.host.parse::<IpAddr>().is_err();
        Peer { address: address.to_string(), server_name: has_name.then(|| node.endpoint.host.clone()) }
    });
    let is_broker = match (kind, versions.role()) {
        (NodeKind::Broker, Some(Role::ZookeeperBroker | Role::KraftBroker)) => true,
        (NodeKind::Controller, Some(Role::Controller)) => false,
        _ => return node,
    };
    let is_new = pooled.connection.session.is_none();
    let stopwatch = Stopwatch::start();
    match context.log_in(&node, &mut pooled).await {
        Ok(()) if is_broker => {
            node.metadata = metadata(&mut pooled.connection, &context.pool.last_brokers).await;
            // Each broker reports only its own protocol version. In migration mode, it also reports the quorum. A KRaft
            // broker with the migration flag has properties to remove. Health compares its settings with the controllers.
            let is_needed = context.plan.depth >= Depth::Health
                || versions.role() == Some(Role::ZookeeperBroker)
                || versions.has_migration_flag();
            if is_needed
                && pooled.connection.is_usable()
                && let Some(id) = broker_id(&mut pooled.connection, &node).await
            {
                let stopwatch = Stopwatch::start();
                let configs = if context.plan.all_settings {
                    whole_configs(&mut pooled.connection, [id]).await
                } else {
                    configs(&mut pooled.connection, [id], context.plan.depth).await
                };
                node.configs = stopwatch.answer(configs);
                node.missing_topics = internal_topics::read_missing(&mut pooled.connection, &node).await;
            }
        }
        Ok(()) => node.quorum = stopwatch.answer(pooled.connection.quorum().await),
        Err(error) if is_broker => node.metadata = stopwatch.error(error),
        Err(error) => node.quorum = stopwatch.error(error),
    }
    if node.identity_error().is_some_and(|error| error.kind == ErrorKind::Closed)
        && is_new
        && security.login.as_ref().is_none_or(|login| login.is_kerberos())
        && let Ok(mut new_pooled) = Box::pin(context.connect(&node)).await
        && let Some(reason) = new_pooled.connection.closing_reason(&node.endpoint.host, security).await
    {
        match kind {
            NodeKind::Broker => node.metadata.result = Err(reason),
            NodeKind::Controller => node.quorum.result = Err(reason),
        }
    }
    context.release(&node, pooled);
    node
}

/// A broker that has no metadata doesn't even list itself, so it is asked for its id.
async fn broker_id<S: ByteStream>(connection: &mut Connection<S>, node: &Node) -> Option<NodeId> {
    match node.own_id() {
        None if node.lists_no_broker() => connection.broker_id().await.result.ok(),
        id => id,
    }
}

/// The response to `ApiVersions`, and the connection if there is one.
type Opened<S> = (Response<ApiVersions>, Option<PooledConnection<S>>);

/// Sends `ApiVersions`.
///
/// A node that restarts may never respond on a connection that came too early. While a node is silent, newer connections
/// are tried as well. The first one keeps the whole timeout, because a slow node needs it.
async fn connect<N: Network>(context: &ProbeContext<N>, node: &Node) -> Opened<N::Stream> {
    let newer = async {
        let interval = if context.security(node).tls.is_some() { TLS_RETRY_INTERVAL } else { RETRY_INTERVAL };
        let mut attempts = interval_at(Instant::now() + interval, interval);
        loop {
            attempts.tick().await;
            // In a box, because few nodes need it.
            if let Ok(found) = timeout(interval, Box::pin(open(context, node))).await
                && found.0.result.is_ok()
            {
                return found;
            }
        }
    };
    tokio::select! {
        found = reuse_or_open(context, node) => found,
        found = newer => found,
    }
}

/// Uses an idle connection if there is one.
async fn reuse_or_open<N: Network>(context: &ProbeContext<N>, node: &Node) -> Opened<N::Stream> {
    let stopwatch = Stopwatch::start();
    if let Some(mut pooled) = context.acquire(node) {
        let response = stopwatch.answer(pooled.connection.api_versions().await);
        // An error can be due to the old connection, so retry on a new one. After a timeout, don't wait again.
        if response.result.as_ref().err().is_none_or(|error| error.kind == ErrorKind::TimedOut) {
            return (response, Some(pooled));
        }
    }
    open(context, node).await
}

async fn open<N: Network>(context: &ProbeContext<N>, node: &Node) -> Opened<N::Stream> {
    let stopwatch = Stopwatch::start();
    let mut pooled = match context.connect(node).await {
        Ok(pooled) => pooled,
        Err(error) => return (stopwatch.error(error), None),
    };
    let mut response = pooled.connection.api_versions().await;
    response.result = response.result.map_err(|error| with_client_cert_hint(error, context.security(node)));
    (stopwatch.answer(response), Some(pooled))
}

/// Repeats the request for a ZooKeeper broker in migration mode, up to [`CONTROLLER_ID_REQUESTS`] times. Stops early if
/// the controller id changes or is −1.
async fn metadata<S: ByteStream>(connection: &mut Connection<S>, last: &Mutex<LastBrokers>) -> Response<Metadata> {
    let stopwatch = Stopwatch::start();
    let mut response = connection.metadata(last).await;
    if let Ok(metadata) = &mut response.result {
        let versions = &connection.versions;
        let in_migration = versions.role() == Some(Role::ZookeeperBroker) && versions.has_migration_flag();
        while in_migration && metadata.brokers.len() > 1 && metadata.controller_ids.len() < CONTROLLER_ID_REQUESTS {
            let first = metadata.controller_ids.first();
            if metadata.controller_ids.iter().any(|id| *id == -1 || Some(id) != first) {
                break;
            }
            match connection.metadata(last).await.result {
                Ok(next) => metadata.controller_ids.extend(next.controller_ids),
                Err(_) => break,
            }
        }
    }
    stopwatch.answer(response)
}
