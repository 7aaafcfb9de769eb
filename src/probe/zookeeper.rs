//! Reads the znodes of the migration, the registration of a broker, and the content.
//!
//! Opening and closing a session is its only effect.

mod content;
mod ensemble;
mod node_hosts;
mod registrations;
pub mod session;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::sync::{Semaphore, SetOnce};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::kafka::endpoint::is_local;
use crate::kafka::model::topics::IdentifiedTopic;
use crate::kafka::stream::Stream;
use crate::probe::history::NodeLogin;
use crate::probe::network::INNER_CONNECT_TIMEOUT;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::content::{StateZnode, ZookeeperContent};
use crate::probe::snapshot::topic_ids::TopicZnode;
use crate::probe::snapshot::{
    ApiVersions, ControllerEpochs, ControllerZnode, Depth, Endpoint, Error, ErrorKind, MigrationZnode, Node, NodeId,
    NodeKind, Reassignment, Response, Role, StateEpoch, Znodes,
};
use crate::probe::zookeeper::node_hosts::NodeHosts;
use crate::probe::zookeeper::session::{Session, Stored, ZNODES_AT_ONCE, Znode, malformed};
use crate::probe::{ContentPlan, Nodes, Plan, Stopwatch, has_leader};

/// How long one server may be silent before the others get a session, too. Each session is a write for the ensemble.
const NEXT_SERVER_AFTER: Duration = Duration::from_millis(500);
/// The longest time for which a session stays idle. An idle session can expire after twice this time.
const SESSION_IDLE_MAX: Duration = Duration::from_secs(2);
/// More servers than any ensemble has.
const SERVERS_MAX: usize = 9;
/// The limit for a cluster id, in characters. Kafka generates 22.
const CLUSTER_ID_MAX: usize = 64;
/// The default of `--request-timeout`.
const DEFAULT_REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const DEFAULT_PORT: u16 = 2181;

/// Parsed `zookeeper.connect`, such as `zk1:2181,zk2:2181/kafka`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectString {
    pub servers: Vec<Endpoint>,
    /// The chroot, without a final slash. Empty for the root.
    pub chroot: String,
}

impl ConnectString {
    pub fn parse(text: &str) -> Option<Self> {
        let (servers, chroot) = text.split_once('/').unwrap_or((text, ""));
        let server = |text: &str| {
            let text = text.trim();
            let (host, port) = match text.rsplit_once(':') {
                Some((host, port)) if !text.ends_with(']') => (host, port.parse().ok()?),
                _ => (text, DEFAULT_PORT),
            };
            Endpoint::of_peer(host.trim_start_matches('[').trim_end_matches(']'), port)
        };
        // ZooKeeper's client skips empty entries, which templates often write.
        let entries = servers.split(',').filter(|entry| !entry.trim().is_empty());
        let servers = entries
            .map(server)
            .collect::<Option<Vec<Endpoint>>>()
            .filter(|servers| !servers.is_empty())?;
        let chroot = chroot.trim_matches([' ', '/']);
        let chroot = if chroot.is_empty() {
            String::new()
        } else {
            format!("/{chroot}")
        };
        Some(Self { servers, chroot })
    }

    /// `localhost` in the configuration of a node is the host of that node. On that host, ZooKeeper might listen on no
    /// other address.
    fn relative_to(mut self, node: &Node) -> Self {
        if node.peer_ip().is_some_and(|ip| ip.is_loopback()) {
            return self;
        }
        for server in self.servers.iter_mut().filter(|server| is_local(&server.host)) {
            server.host.clone_from(&node.endpoint.host);
        }
        self
    }
}

impl fmt::Display for ConnectString {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let servers: Vec<String> = self.servers.iter().map(ToString::to_string).collect();
        write!(f, "{}{}", servers.join(","), self.chroot)
    }
}

#[derive(Clone)]
pub(crate) struct Target {
    pub(crate) address: ConnectString,
    /// Whether the brokers connect to this address with TLS.
    uses_tls: bool,
    /// Whether reassignments are read from ZooKeeper. Brokers don't report them before Kafka 2.4 (KIP-455).
    has_reassignments: bool,
    /// The brokers whose registrations are read.
    brokers: Option<Vec<NodeId>>,
    /// The hosts of the nodes that use ZooKeeper.
    clients: Arc<NodeHosts>,
}

/// Where to read the znodes. `None` unless the controllers write to ZooKeeper, or brokers need it for their next
/// restart. The address is unknown if the nodes don't report their settings.
pub(crate) fn target(nodes: &Nodes, plan: &Plan) -> Option<Result<Target, Error>> {
    let writes_to_zookeeper = |node: &Node| {
        node.node_kind == NodeKind::Controller && node.versions().is_some_and(ApiVersions::has_migration_flag)
    };
    let is_on_zookeeper = |node: &Node| node.role() == Some(Role::ZookeeperBroker);
    // KRaft brokers don't reveal whether their lost controllers wrote to ZooKeeper.
    let may_be_needed = plan.zookeeper.is_some()
        && ![ContentPlan::Never, ContentPlan::BeforeMigration].contains(&plan.content)
        && !has_leader(nodes);
    let is_only_witness =
        plan.zookeeper.is_some() && plan.depth >= Depth::Health && !nodes.values().any(Node::responds);
    let is_needed = may_be_needed
        || is_only_witness
        || nodes.values().any(writes_to_zookeeper)
        || plan.depth >= Depth::Health && nodes.values().any(is_on_zookeeper);
    if !is_needed {
        return None;
    }
    let mut releases = nodes.values().filter_map(|node| node.versions()?.releases());
    let has_reassignments = releases.any(|(oldest, _)| oldest.minor() < (2, 4));
    let on_zookeeper = || {
        nodes
            .values()
            .filter(|node| is_on_zookeeper(node))
            .filter_map(Node::own_id)
            .collect()
    };
    let checks_sessions = is_only_witness || plan.depth >= Depth::Health && nodes.values().any(writes_to_zookeeper);
    let brokers = || (plan.interruptions || checks_sessions || plan.content == ContentPlan::Always).then(on_zookeeper);
    let users = nodes
        .values()
        .filter(|node| writes_to_zookeeper(node) || is_on_zookeeper(node));
    let clients = Arc::new(NodeHosts::new(users));
    let target = |address, uses_tls| Target {
        address,
        uses_tls,
        has_reassignments,
        brokers: brokers(),
        clients: Arc::clone(&clients),
    };
    let unknown = || Error::new(ErrorKind::NoAddress, "no node reports zookeeper.connect");
    Some(
        address(nodes, plan)
            .map(|(address, uses_tls)| target(address, uses_tls))
            .ok_or_else(unknown),
    )
}

/// The target for a ZooKeeper that no node needs any more. `None` if its address is unknown.
pub(crate) fn former_target(nodes: &Nodes, plan: &Plan) -> Option<Target> {
    let (address, uses_tls) = address(nodes, plan)?;
    let clients = Arc::new(NodeHosts::new(std::iter::empty()));
    Some(Target {
        address,
        uses_tls,
        has_reassignments: false,
        brokers: None,
        clients,
    })
}

/// The address of ZooKeeper, and whether it needs TLS. The address in `--zookeeper` doesn't inherit TLS from the nodes,
/// because it can belong to a port without TLS.
fn address(nodes: &Nodes, plan: &Plan) -> Option<(ConnectString, bool)> {
    let configured = |node: &Node| {
        let configs = node.configs.result.as_ref().ok()?;
        let address = ConnectString::parse(configs.value("zookeeper.connect")?)?.relative_to(node);
        Some((address, configs.value("zookeeper.ssl.client.enable") == Some("true")))
    };
    plan.zookeeper
        .clone()
        .map(|address| (address, false))
        .or_else(|| nodes.values().find_map(configured))
}

pub(crate) async fn read(context: &Arc<ProbeContext>, target: Option<&Result<Target, Error>>) -> Response<Znodes> {
    read_after(&Arc::new(SetOnce::new_with(Some(()))), context, target).await
}

/// Opens the session at once, but reads the znodes that can change only after `start` is set.
pub(crate) async fn read_after(
    start: &Arc<SetOnce<()>>,
    context: &Arc<ProbeContext>,
    target: Option<&Result<Target, Error>>,
) -> Response<Znodes> {
    let target = match target {
        Some(Ok(target)) => target,
        Some(Err(error)) => return Stopwatch::start().error(error.clone()),
        None => return Response::default(),
    };
    let (mut response, failing) = tokio::join!(
        read_any_server(start, context, target),
        ensemble::failing_servers(context, target)
    );
    if let Ok(znodes) = &mut response.result {
        znodes.failing_servers = failing
            .into_iter()
            .filter(|(server, _)| *server != znodes.server)
            .collect();
    }
    response
}

async fn read_any_server(start: &Arc<SetOnce<()>>, context: &Arc<ProbeContext>, target: &Target) -> Response<Znodes> {
    let stopwatch = Stopwatch::start();
    let mut attempts = JoinSet::new();
    let turn = Arc::new(Semaphore::new(1));
    for server in target.address.servers.iter().take(SERVERS_MAX).cloned() {
        let context = Arc::clone(context);
        let target = target.clone();
        let turn = Arc::clone(&turn);
        let start = Arc::clone(start);
        attempts.spawn(async move { (read_server(&context, &server, &target, &turn, &start).await, server) });
    }
    let mut errors = Vec::new();
    while let Some(Ok((result, server))) = attempts.join_next().await {
        match result {
            Ok(znodes) => return stopwatch.finish(0, Ok(znodes)),
            Err(error) => errors.push((server, error)),
        }
    }
    stopwatch.error(main_error(&errors))
}

/// `/brokers/ids/ID`, which exists while the broker has a session in ZooKeeper. Each new session has other data.
pub(crate) async fn registration(
    context: &ProbeContext,
    server: &Endpoint,
    target: &Target,
    broker: NodeId,
) -> Result<Option<Bytes>, Error> {
    let stream = connect(context, server, target).await?;
    let data = get(context, server, stream, target, &[&format!("/brokers/ids/{broker}")]).await?;
    Ok(data.into_iter().next().flatten().map(|stored| stored.data))
}

/// `server` must have just responded.
pub(crate) async fn content(
    context: &ProbeContext,
    server: &Endpoint,
    target: &Target,
    plan: ContentPlan,
) -> Result<ZookeeperContent, Error> {
    let opening = async {
        match Box::pin(open_as_node(context, server, target)).await {
            Some(session) => Ok(session),
            None => open_again(context, server, target).await,
        }
    };
    let mut session = for_many_znodes(opening, context, server, target).await?;
    let stored = content::read(&mut session, &target.address.chroot, context.limits, plan).await?;
    // If closing fails, the session expires.
    let _ = timeout_at(context.limits.request_deadline(), session.close()).await;
    Ok(stored)
}

async fn open_again(context: &ProbeContext, server: &Endpoint, target: &Target) -> Result<Session, Error> {
    let stream = connect(context, server, target).await?;
    Ok(open_first(context, server, stream, target).await?.0)
}

/// Asks for the release of the server while the session opens, so that it costs no round trip.
async fn for_many_znodes(
    opening: impl Future<Output = Result<Session, Error>>,
    context: &ProbeContext,
    server: &Endpoint,
    target: &Target,
) -> Result<Session, Error> {
    let release = ensemble::has_multi_read(context, server, target);
    let (session, has_multi_read) = tokio::join!(Box::pin(opening), Box::pin(release));
    let mut session = session.map_err(|error| context.limits.or_out_of_time(error, "before the first znode"))?;
    session.has_multi_read = has_multi_read;
    Ok(session)
}

/// A session that may read the users. `None` unless this host has the login of a node of the cluster in this ZooKeeper.
/// A login that fails isn't sent again.
async fn open_as_node(context: &ProbeContext, server: &Endpoint, target: &Target) -> Option<Session> {
    let history = &context.pool.history;
    let NodeLogin { cluster_id, login } = history.zookeeper_login.get().filter(|_| !history.is_login_refused())?;
    let stream = connect(context, server, target).await.ok()?;
    let (mut session, data) = open_first(context, server, stream, target).await.ok()?;
    let stored: ClusterIdData = parse(&data.first()?.as_ref()?.data).ok()?;
    if stored.id != *cluster_id {
        return None;
    }
    let deadline = context.limits.request_deadline();
    let log_in = async {
        session
            .log_in(login.begin_at_zookeeper(&server.host, deadline).await?)
            .await
    };
    let result = within_limit(context, log_in).await;
    if result.as_ref().is_err_and(|error| !error.kind.is_timeout()) {
        history.refuse_login();
    }
    result.ok().map(|()| session)
}

/// `server` must have just responded. Returns the znodes of those topics that `is_wanted` selects by the id in the
/// znode.
pub(crate) async fn topic_znodes(
    context: &ProbeContext,
    server: &Endpoint,
    target: &Target,
    topics: &[IdentifiedTopic],
    is_wanted: impl Fn(&IdentifiedTopic, Option<&str>) -> bool,
) -> Result<BTreeMap<Arc<str>, TopicZnode>, Error> {
    let mut session = for_many_znodes(open_again(context, server, target), context, server, target).await?;
    let znodes = content::topic_znodes(&mut session, &target.address.chroot, context.limits, topics, is_wanted).await?;
    // If closing fails, the session expires.
    let _ = timeout_at(context.limits.request_deadline(), session.close()).await;
    Ok(znodes)
}

/// `server` must have just responded. The states are read before `/controller_epoch`, so that an election between two
/// reads doesn't look like a fault.
pub(crate) async fn controller_epochs(
    context: &ProbeContext,
    server: &Endpoint,
    target: &Target,
    partitions: BTreeSet<(Arc<str>, i32)>,
) -> Result<ControllerEpochs, Error> {
    let states: Vec<String> = partitions
        .iter()
        .map(|(topic, index)| StateZnode::path(topic, *index))
        .collect();
    let paths: Vec<&str> = states
        .iter()
        .map(String::as_str)
        .chain(["/controller_epoch", "/controller"])
        .collect();
    let mut data = get(context, server, connect(context, server, target).await?, target, &paths).await?;
    let controller = data.pop().flatten();
    let epoch = data.pop().flatten().ok_or_else(malformed)?;
    let found = partitions.into_iter().zip(data).filter_map(|((topic, index), stored)| {
        Some(StateEpoch {
            topic,
            index,
            epoch: content::state_znode(&stored?).ok()?.controller_epoch,
        })
    });
    Ok(ControllerEpochs {
        current: parse(&epoch.data)?,
        epoch_zxid: epoch.zxid,
        controller_zxid: controller.map(|stored| stored.zxid),
        highest: found.max_by_key(|state| state.epoch),
    })
}

/// Whether `/zookeeper/config` exists, which is outside the chroot. The command `srvr` would name the release, but a
/// server can refuse it.
pub(crate) async fn has_config(context: &ProbeContext, server: &Endpoint, target: &Target) -> Result<bool, Error> {
    let mut root = target.clone();
    root.address.chroot.clear();
    let stream = connect(context, server, &root).await?;
    Ok(get(context, server, stream, &root, &["/zookeeper/config"])
        .await?
        .iter()
        .any(Option::is_some))
}

/// Reads `/cluster/id`, and closes the session. `None` if there is no such znode.
pub(crate) async fn cluster_id_in(mut session: Session, chroot: &str) -> Result<Option<String>, Error> {
    let stored = session.get(&[format!("{chroot}/cluster/id")]).await?;
    session.close().await;
    stored
        .into_iter()
        .flatten()
        .next()
        .map(|it| Ok(parse::<ClusterIdData>(&it.data)?.bounded_id()))
        .transpose()
}

/// The server that connects first gets the first session.
async fn read_server(
    context: &ProbeContext,
    server: &Endpoint,
    target: &Target,
    turn: &Semaphore,
    start: &SetOnce<()>,
) -> Result<Znodes, Error> {
    let stream = connect(context, server, target).await?;
    let patience = async {
        start.wait().await;
        sleep(NEXT_SERVER_AFTER).await;
    };
    let permit = tokio::select! {
        biased;
        permit = turn.acquire() => permit.ok(),
        () = patience => None,
    };
    let (mut session, mut data) = open_first(context, server, stream, target).await?;
    if timeout(SESSION_IDLE_MAX, start.wait()).await.is_err() {
        _ = timeout(SESSION_IDLE_MAX, session.close()).await;
        start.wait().await;
        (session, data) = open_first(context, server, connect(context, server, target).await?, target).await?;
    }
    let registrations: Vec<String> = target
        .brokers
        .iter()
        .flatten()
        .map(|id| format!("/brokers/ids/{id}"))
        .collect();
    let mut paths = vec!["/controller", "/migration", "/controller_epoch", "/brokers/ids"];
    paths.extend(target.has_reassignments.then_some("/admin/reassign_partitions"));
    let common = data.len() + paths.len();
    paths.extend(registrations.iter().map(String::as_str));
    let list = target
        .brokers
        .as_ref()
        .map(|_| format!("{}/brokers/ids", target.address.chroot));
    let (children, stored) = within_limit(context, finish(session, target, list, &paths)).await?;
    data.extend(stored);
    let other_brokers = other_brokers(context, server, target, children).await?;
    let registrations = data.split_off(common.min(data.len()));
    let brokers = target.brokers.as_ref().map(|ids| {
        let registered = ids
            .iter()
            .zip(registrations)
            .filter_map(|(id, data)| Some((*id, data?)));
        registered
            .map(|(id, data)| Ok((id, parse::<BrokerData>(&data.data)?.timestamp)))
            .collect::<Result<_, Error>>()
    });
    let given_address = context.plan.zookeeper.as_ref().map(ToString::to_string);
    let znodes = Znodes {
        brokers: brokers.transpose()?,
        other_brokers,
        given_address,
        ..znodes(server.clone(), data)?
    };
    if let Some(permit) = permit {
        // No other server is needed.
        permit.forget();
    }
    Ok(znodes)
}

/// Reads the entries of `/brokers/ids` that the target doesn't know. If there are none, no further session is needed.
async fn other_brokers(
    context: &ProbeContext,
    server: &Endpoint,
    target: &Target,
    children: Znode,
) -> Result<BTreeMap<NodeId, Option<Endpoint>>, Error> {
    let others = registrations::others(children, target.brokers.as_deref().unwrap_or_default())?;
    if others.is_empty() {
        return Ok(BTreeMap::new());
    }
    let paths: Vec<&str> = others.values().map(String::as_str).collect();
    let data = get(context, server, connect(context, server, target).await?, target, &paths).await?;
    let security = context.pool.network.security(NodeKind::Broker);
    Ok(others
        .into_keys()
        .zip(data)
        .filter_map(|(id, stored)| Some((id, registrations::endpoint(&stored?.data, security))))
        .collect())
}

async fn connect(context: &ProbeContext, server: &Endpoint, target: &Target) -> Result<Box<dyn Stream>, Error> {
    let network = &context.pool.network;
    let error = match network
        .zookeeper(server, target.uses_tls, context.limits, connect_timeout(&context.plan))
        .await
    {
        Ok(stream) => return Ok(stream),
        Err(error) => error,
    };
    let is_on_node = async || {
        let is_on_node = timeout_at(
            context.limits.request_deadline(),
            target.clients.include_own(network.as_ref(), server),
        );
        is_on_node.await.unwrap_or(false)
    };
    let may_be_tunnel = context.plan.zookeeper.is_none() && (is_local(&server.host) || target.clients.are_mixed_up);
    Err(match error.kind {
        // A firewall admits the hosts of the nodes. So the server's host is down, or its queue of connections is full.
        ErrorKind::ConnectTimedOut | ErrorKind::Unreachable if is_on_node().await => Error::new(
            ErrorKind::TimedOut,
            format!("{}, from the host of a Kafka node", error.message),
        ),
        ErrorKind::Refused if may_be_tunnel && !is_on_node().await => Error::new(
            ErrorKind::Unreachable,
            "this address leads to ZooKeeper only on the hosts of the nodes",
        ),
        _ => error,
    })
}

/// Without `--zookeeper`, a firewall is normal, and must not cost a long timeout in every probe.
fn connect_timeout(plan: &Plan) -> Duration {
    if plan.zookeeper.is_some() && plan.request_timeout > DEFAULT_REQUEST_TIMEOUT {
        plan.request_timeout
    } else {
        INNER_CONNECT_TIMEOUT.min(plan.request_timeout)
    }
}

/// The error that says most about the ensemble. A server that requires a login has opened a session, which needs a
/// majority. Servers that a firewall hides say nothing. Otherwise, the most common error counts.
fn main_error(errors: &[(Endpoint, Error)]) -> Error {
    let weight = |kind: ErrorKind| {
        let count = errors.iter().filter(|(_, error)| error.kind == kind).count();
        (
            kind == ErrorKind::Denied,
            kind.is_lost() || kind == ErrorKind::Refused && count * 2 > errors.len(),
            count,
        )
    };
    match errors.iter().max_by_key(|(_, error)| weight(error.kind)) {
        Some((server, Error { kind, message })) => Error::new(*kind, format!("{server}: {message}")),
        None => Error::new(ErrorKind::Internal, "internal error in kraft-check"),
    }
}

/// The same error with a kind whose explanation is about ZooKeeper, instead of Kafka's listeners.
pub(crate) fn as_zookeeper_error(error: &Error) -> Error {
    let kind = match error.kind {
        ErrorKind::NoAddress
        | ErrorKind::Refused
        | ErrorKind::ConnectTimedOut
        | ErrorKind::UnknownHost
        | ErrorKind::DnsFailed
        | ErrorKind::Unreachable => ErrorKind::ZookeeperUnreachable,
        kind @ (ErrorKind::HostExhausted | ErrorKind::OutOfTime | ErrorKind::NotAsked) => kind,
        ErrorKind::Denied | ErrorKind::ZookeeperLogin => ErrorKind::ZookeeperLogin,
        kind if kind.is_lost() => ErrorKind::ZookeeperFailed,
        _ => ErrorKind::ZookeeperTls,
    };
    Error::new(kind, error.message.clone())
}

/// Returns the data of each znode, in one session.
async fn get(
    context: &ProbeContext,
    server: &Endpoint,
    stream: Box<dyn Stream>,
    target: &Target,
    paths: &[&str],
) -> Result<Vec<Option<Stored>>, Error> {
    let Some((first, others)) = paths.split_first() else {
        return Ok(Vec::new());
    };
    let read = async {
        let (session, mut data) = open(context, server, stream, target, first).await?;
        data.extend(finish(session, target, None, others).await?.1);
        Ok(data)
    };
    within_limit(context, read).await
}

/// Returns the children of `parent` and the data of each znode, and closes the session.
async fn finish(
    mut session: Session,
    target: &Target,
    parent: Option<String>,
    paths: &[&str],
) -> Result<(Znode, Vec<Option<Stored>>), Error> {
    let paths: Vec<String> = paths
        .iter()
        .map(|path| format!("{}{path}", target.address.chroot))
        .collect();
    let mut batches = paths.chunks(ZNODES_AT_ONCE);
    let mut data = Vec::new();
    let last = batches.next_back().unwrap_or_default();
    for paths in batches {
        data.extend(session.get(paths).await?);
    }
    let (children, stored) = session.get_and_close(parent, last).await?;
    data.extend(stored);
    Ok((children, data))
}

/// Returns a session, and the data of `/cluster/id`. A server that has timed out keeps that error, unless it responds
/// at once.
async fn open_first(
    context: &ProbeContext,
    server: &Endpoint,
    stream: Box<dyn Stream>,
    target: &Target,
) -> Result<(Session, Vec<Option<Stored>>), Error> {
    let history = &context.pool.history;
    let began = Instant::now();
    let opening = within_limit(context, open(context, server, stream, target, "/cluster/id"));
    let silence = history.silences().error(None, server);
    let limit = history.silences().second_chance();
    let result = match silence {
        Some(error) => timeout(limit, opening).await.unwrap_or(Err(error)),
        None => opening.await,
    };
    match &result {
        Ok(_) => history.silences().note_response(server, began.elapsed()),
        Err(error) if error.kind.is_timeout() && began.elapsed() >= context.plan.request_timeout => {
            history.silences().add(None, server, error);
        }
        Err(_) => {}
    }
    result
}

async fn within_limit<T>(context: &ProbeContext, requests: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    context.limits.unless_silent(Box::pin(requests)).await?
}

/// Opens a session and reads the first znode alone, because ZooKeeper closes the connection after it has asked for a
/// login. Only then, logs in with Kerberos. Without SASL, ZooKeeper would reject the login.
async fn open(
    context: &ProbeContext,
    server: &Endpoint,
    stream: Box<dyn Stream>,
    target: &Target,
    path: &str,
) -> Result<(Session, Vec<Option<Stored>>), Error> {
    let network = &context.pool.network;
    let paths = [format!("{}{path}", target.address.chroot)];
    let mut session = Session::open(stream).await?;
    let login = network
        .security(NodeKind::Broker)
        .login
        .as_ref()
        .filter(|login| login.is_kerberos());
    let data = match (session.get(&paths).await, login) {
        (Err(error), Some(login)) if error.kind == ErrorKind::Denied => {
            session = Session::open(connect(context, server, target).await?).await?;
            session
                .log_in(
                    login
                        .begin_at_zookeeper(&server.host, context.limits.request_deadline())
                        .await?,
                )
                .await?;
            session.get(&paths).await
        }
        (data, _) => data,
    };
    Ok((session, data?))
}

/// `data` has the order of the paths in [`read_server`].
fn znodes(server: Endpoint, data: Vec<Option<Stored>>) -> Result<Znodes, Error> {
    let mut data = data.into_iter();
    let [cluster_id, controller, migration, controller_epoch, broker_ids] =
        std::array::from_fn(|_| data.next().flatten());
    let cluster_id = cluster_id.map(|it| parse::<ClusterIdData>(&it.data)).transpose()?;
    let controller = controller.map(|it| parse::<ControllerData>(&it.data)).transpose()?;
    let (migration_created, last_write) = migration.as_ref().map_or_default(|it| (it.created, it.modified));
    let migration = migration.map(|it| {
        if it.data.is_empty() {
            Ok(None)
        } else {
            parse(&it.data).map(Some)
        }
    });
    let controller_epoch = controller_epoch.map(|it| parse::<i32>(&it.data)).transpose()?;
    // Without a reassignment, there is no such znode.
    let reassignments = data
        .next()
        .map(|it| it.map_or_else(|| Ok(ReassignmentData::default()), |it| parse(&it.data)));
    Ok(Znodes {
        server,
        cluster_id: cluster_id.map(|data| data.bounded_id()),
        controller: controller.map(|data| ControllerZnode {
            id: data.brokerid,
            kraft_epoch: data.kraft_controller_epoch.unwrap_or(-1),
        }),
        migration: migration
            .transpose()?
            .map(|data: Option<MigrationData>| MigrationZnode {
                offset: data.as_ref().map(|data| data.kraft_metadata_offset),
                record_epoch: data.as_ref().and_then(|data| data.record_epoch),
                controller_epoch: data.and_then(|data| data.kraft_controller_epoch),
            }),
        controller_epoch,
        brokers: None,
        other_brokers: BTreeMap::new(),
        last_write,
        migration_created,
        broker_sessions: broker_ids.map(|it| it.children_created),
        given_address: None,
        failing_servers: Vec::new(),
        reassignments: reassignments
            .transpose()?
            .map(|it| it.partitions.into_iter().map(Reassignment::from).collect()),
    })
}

#[derive(Deserialize)]
struct ClusterIdData {
    id: String,
}

impl ClusterIdData {
    fn bounded_id(&self) -> String {
        self.id.chars().take(CLUSTER_ID_MAX).collect()
    }
}

#[derive(Deserialize)]
struct BrokerData {
    timestamp: String,
}

#[derive(Deserialize)]
struct ControllerData {
    brokerid: NodeId,
    /// This field exists since Kafka 3.4.
    #[serde(rename = "kraftControllerEpoch")]
    kraft_controller_epoch: Option<i32>,
}

#[derive(Deserialize)]
struct MigrationData {
    kraft_metadata_offset: i64,
    #[serde(rename = "kraft_metadata_epoch")]
    record_epoch: Option<i32>,
    kraft_controller_epoch: Option<i32>,
}

/// `/admin/reassign_partitions`, without the partitions that are done.
#[derive(Default, Deserialize)]
struct ReassignmentData {
    partitions: Vec<ReassignedPartition>,
}

#[derive(Deserialize)]
struct ReassignedPartition {
    topic: Arc<str>,
    partition: i32,
    /// The replicas after the reassignment.
    replicas: Vec<NodeId>,
}

impl From<ReassignedPartition> for Reassignment {
    fn from(
        ReassignedPartition {
            topic,
            partition: index,
            replicas,
        }: ReassignedPartition,
    ) -> Self {
        Self {
            topic,
            index,
            replicas,
            adding: Vec::new(),
            removing: Vec::new(),
        }
    }
}

fn parse<T: DeserializeOwned>(data: &[u8]) -> Result<T, Error> {
    serde_json::from_slice(data).map_err(|_| malformed())
}
