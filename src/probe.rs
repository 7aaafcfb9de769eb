//! One pass over the cluster.
//!
//! A probe never fails as a whole: each value is either a response or the error that prevented it.

pub mod cluster_identity;
pub mod controller_settings;
pub mod discovery;
pub mod groups;
pub mod history;
pub mod leaderless;
pub mod log_dirs;
pub mod metadata_log;
pub mod metrics;
pub mod network;
pub mod node;
pub mod pool;
pub mod rejections;
pub mod security;
pub mod snapshot;
pub mod topic_configs;
pub mod topics;
pub mod upgrade;
pub mod zookeeper;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::task::{self, JoinSet};
use tokio::time::{Instant, timeout, timeout_at};

use crate::kafka::connection::Limits;
use crate::kafka::model::SharedLists;
use crate::kafka::security::secret::redact_url;
use crate::probe::metrics::Requests;
use crate::probe::network::Network;
use crate::probe::node::probe_node;
use crate::probe::pool::{ConnectionPool, ProbeContext};
use crate::probe::rejections::Audience;
use crate::probe::snapshot::{
    BrokerLists, Depth, DiscoveredVia, Endpoint, Error, ErrorKind, MetricName, MetricsPage, Node, NodeId, NodeKind,
    Page, PageOwner, Probe, Response, Timestamp,
};
use crate::probe::topic_configs::TopicConfigs;

pub(crate) use crate::kafka::response::Stopwatch;
pub use crate::probe::zookeeper::ConnectString;

/// Limits how many brokers and metrics endpoints a faulty or malicious peer can make a probe contact.
const LISTED_BROKERS_MAX: usize = 5_000;
/// Several times the size of any quorum.
const DISCOVERED_CONTROLLERS_MAX: usize = 50;
/// A silent node delays the rest of the probe. ZooKeeper then seems to have more records than the leader, because an idle
/// quorum writes two per second.
const LEADER_AGE_MAX: Duration = Duration::from_secs(1);
/// For a node that has just used up a whole timeout. Otherwise, a frozen node would delay each of its ports in each probe.
const SECOND_CHANCE: Duration = Duration::from_millis(250);
/// A discovered controller can report further controllers that the broker doesn't know.
const DISCOVERY_ROUNDS_MAX: usize = 3;

#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "each adds or omits some requests")]
pub struct Plan {
    pub depth: Depth,
    /// Bootstrap addresses. Other brokers are discovered through `Metadata`.
    pub brokers: Vec<Address>,
    pub controllers: Vec<Address>,
    /// Metrics endpoints with a configured URL.
    pub pages: BTreeMap<PageOwner, String>,
    /// For all other brokers, at health depth only.
    pub broker_pages: Option<PageTemplate>,
    /// For discovered controllers.
    pub controller_pages: Option<PageTemplate>,
    pub metric_names: Vec<MetricName>,
    /// Sends `DescribeCluster` to every controller, even if other responses already identify the cluster.
    pub prove_cluster_id: bool,
    /// Reads when the newest broker registered, even if the metadata log starts with a snapshot. The response can have
    /// 8 MiB.
    pub registration_time: bool,
    /// Reads `min.insync.replicas` of all topics, so that those can be named which a restart interrupts.
    pub interruptions: bool,
    /// Reads the request metrics of all brokers, as at upgrade depth, and old members of consumer groups.
    pub clients: bool,
    /// Probes only the configured addresses and the leader that they name, and reads neither topics nor the metadata log.
    pub alone: bool,
    /// Replaces `zookeeper.connect` of the nodes.
    pub zookeeper: Option<ConnectString>,
    /// For connecting, and for each request.
    pub request_timeout: Duration,
    pub page_timeout: Duration,
    /// For connecting to a node and for its first response, instead of `request_timeout`. Set for one of several clusters,
    /// so that a silent one doesn't delay the report.
    pub first_response_timeout: Option<Duration>,
    pub concurrency: usize,
}

impl Plan {
    /// Limits the probe to one node. `None` unless a single address can belong to it.
    #[must_use]
    pub fn of_node(&self, kind: Option<NodeKind>, id: NodeId) -> Option<Self> {
        let of_kind = |other: NodeKind, addresses: &'_ [Address]| -> Vec<(NodeKind, Address)> {
            let is_possible = |address: &&Address| {
                kind.is_none_or(|kind| kind == other) && address.id.is_none_or(|configured| configured == id)
            };
            addresses.iter().filter(is_possible).map(|address| (other, address.clone())).collect()
        };
        let mut possible = of_kind(NodeKind::Broker, &self.brokers);
        possible.extend(of_kind(NodeKind::Controller, &self.controllers));
        if possible.iter().any(|(_, address)| address.id.is_some()) {
            possible.retain(|(_, address)| address.id.is_some());
        }
        let [(kind, address)] = possible.as_slice() else { return None };
        let address = vec![Address { id: Some(id), endpoint: address.endpoint.clone() }];
        let is_broker = *kind == NodeKind::Broker;
        let (brokers, controllers) = if is_broker { (address, Vec::new()) } else { (Vec::new(), address) };
        let (pages, broker_pages, controller_pages) = (BTreeMap::new(), None, None);
        Some(Self { alone: true, brokers, controllers, pages, broker_pages, controller_pages, ..self.clone() })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    pub id: Option<NodeId>,
    pub endpoint: Endpoint,
}

/// A URL with the placeholders `{host}`, `{id}` and `{port}`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PageTemplate(pub String);

impl PageTemplate {
    /// Without an id, `{id}` is left in place.
    pub fn of(&self, id: Option<NodeId>, endpoint: &Endpoint) -> String {
        let host = if endpoint.host.contains(':') { format!("[{}]", endpoint.host) } else { endpoint.host.clone() };
        let page = self.0.replace("{host}", &host).replace("{port}", &endpoint.port.to_string());
        id.map_or(page.clone(), |id| page.replace("{id}", &id.to_string()))
    }
}

pub(crate) type NodeKey = (NodeKind, Endpoint);
pub(crate) type Nodes = BTreeMap<NodeKey, Node>;

pub async fn probe<N: Network>(pool: &Arc<ConnectionPool<N>>, plan: &Plan, deadline: Instant) -> Probe {
    pool.evict_stale();
    let (began, first_request) = (Timestamp::now(), Instant::now());
    let limits = Limits { deadline, request_timeout: plan.request_timeout };
    let context = &Arc::new(ProbeContext { pool: Arc::clone(pool), plan: plan.clone(), limits });
    let mut collector = Collector::new(context);
    for address in &plan.brokers {
        collector.add(Target::Node(NodeKind::Broker, address.clone(), None));
    }
    for address in &plan.controllers {
        collector.add(Target::Node(NodeKind::Controller, address.clone(), None));
    }
    for (owner, url) in &plan.pages {
        collector.add_page(owner.clone(), url.clone());
    }
    collector.collect().await;
    if plan.alone {
        metadata_log::check_controllers(context, &mut collector.nodes, None).await;
        cluster_identity::read_controller_configs(context, &mut collector.nodes).await;
        probe_named_leader(&mut collector).await;
        let (nodes, ended) = (collector.nodes.into_values().collect(), Timestamp::now());
        return Probe { began, ended, nodes, ..Probe::default() };
    }
    cluster_identity::read(context, &mut collector.nodes).await;
    discover_controllers(&mut collector).await;
    if first_request.elapsed() > LEADER_AGE_MAX {
        metadata_log::refresh_leader(context, &mut collector.nodes).await;
    }
    metadata_log::read(context, &mut collector.nodes).await;
    cluster_identity::read_controller_configs(context, &mut collector.nodes).await;
    let security = pool.network.security(NodeKind::Broker);
    for (id, endpoint) in discovery::brokers(&collector.nodes, &collector.lists, security) {
        collector.add_broker(id, endpoint, DiscoveredVia::Log);
    }
    let target = zookeeper::target(&collector.nodes, plan);
    let brokers = async {
        collector.collect().await;
        topics::read(context, &mut collector.nodes).await;
    };
    // ZooKeeper is compared with the leader, so it doesn't wait for a silent broker.
    let ((), zookeeper) = tokio::join!(brokers, zookeeper::read(context, target.as_ref()));
    let Collector { mut nodes, mut pages, .. } = collector;
    let configs = TopicConfigs { context, zookeeper: target.iter().flatten().next(), znodes: &zookeeper };
    if plan.depth >= Depth::Health {
        configs.read_min_isr(&mut nodes).await;
        leaderless::read(context, &mut nodes).await;
    }
    if plan.depth == Depth::Upgrade {
        upgrade::read(context, &configs, &mut nodes).await;
    }
    if plan.clients {
        groups::read(context, &mut nodes).await;
    }
    pages.sort_by(|a, b| a.owner.cmp(&b.owner));
    Probe { began, ended: Timestamp::now(), nodes: nodes.into_values().collect(), pages, zookeeper }
}

/// A controller of Kafka 4 keeps naming its last leader until another one is elected (KIP-996).
async fn probe_named_leader<N: Network>(collector: &mut Collector<'_, N>) {
    let followers = collector.nodes.values().filter(|node| node.quorum_info().is_none());
    let Some(leader) = followers.flat_map(|node| &node.cluster_check.result).find_map(|check| check.leader) else {
        return;
    };
    for (address, discovered_via) in discovery::controllers(&collector.nodes, &collector.context.plan) {
        if address.id.is_none_or(|id| id == leader) {
            collector.add_controller(address, discovered_via);
        }
    }
    collector.collect().await;
}

async fn discover_controllers<N: Network>(collector: &mut Collector<'_, N>) {
    for _ in 0..DISCOVERY_ROUNDS_MAX {
        let before = collector.nodes.len();
        for (address, discovered_via) in discovery::controllers(&collector.nodes, &collector.context.plan) {
            collector.add_controller(address, discovered_via);
        }
        collector.collect().await;
        if collector.nodes.len() == before {
            return;
        }
        cluster_identity::identify_discovered(collector.context, &mut collector.nodes).await;
    }
}

#[derive(Debug, Clone)]
enum Target {
    Node(NodeKind, Address, Option<DiscoveredVia>),
    Page(PageOwner, String),
}

enum TargetResult {
    Node(Box<Node>),
    Page(MetricsPage),
}

struct Collector<'a, N: Network> {
    context: &'a Arc<ProbeContext<N>>,
    waiting: VecDeque<Target>,
    running: JoinSet<TargetResult>,
    running_targets: HashMap<task::Id, Target>,
    requested_pages: BTreeSet<PageOwner>,
    requested_nodes: HashSet<NodeKey>,
    /// For these ids, the configured address takes precedence over the one that other nodes list.
    configured_ids: BTreeSet<NodeId>,
    /// The id under which each address was configured or listed.
    ids: HashMap<Endpoint, NodeId>,
    lists: BrokerLists,
    api_lists: SharedLists<(i16, i16, i16)>,
    listed_brokers: usize,
    discovered_controllers: usize,
    nodes: Nodes,
    pages: Vec<MetricsPage>,
}

impl<'a, N: Network> Collector<'a, N> {
    fn new(context: &'a Arc<ProbeContext<N>>) -> Self {
        Self {
            context,
            waiting: VecDeque::new(),
            running: JoinSet::new(),
            running_targets: HashMap::new(),
            requested_pages: BTreeSet::new(),
            requested_nodes: HashSet::new(),
            configured_ids: context.plan.brokers.iter().filter_map(|address| address.id).collect(),
            ids: HashMap::new(),
            lists: BrokerLists::default(),
            api_lists: SharedLists::default(),
            listed_brokers: 0,
            discovered_controllers: 0,
            nodes: Nodes::new(),
            pages: Vec::new(),
        }
    }

    fn add(&mut self, target: Target) {
        if let Target::Node(kind, address, _) = &target {
            self.requested_nodes.insert((*kind, address.endpoint.clone()));
            self.ids.extend(address.id.map(|id| (address.endpoint.clone(), id)));
        }
        self.waiting.push_back(target);
    }

    fn add_broker(&mut self, id: NodeId, endpoint: Endpoint, discovered_via: DiscoveredVia) {
        if let Some(template) = self.context.plan.broker_pages.as_ref()
            && (self.context.plan.depth >= Depth::Health || self.context.plan.clients)
            && self.requested_pages.len() < LISTED_BROKERS_MAX
        {
            self.add_page(PageOwner::Id(id), template.of(Some(id), &endpoint));
        }
        self.note_id(&endpoint, id);
        let is_new = || !self.requested_nodes.contains(&(NodeKind::Broker, endpoint.clone()));
        if self.listed_brokers < LISTED_BROKERS_MAX && !self.configured_ids.contains(&id) && is_new() {
            self.listed_brokers += 1;
            self.add(Target::Node(NodeKind::Broker, Address { id: None, endpoint }, Some(discovered_via)));
        }
    }

    fn add_controller(&mut self, Address { id, endpoint }: Address, discovered_via: DiscoveredVia) {
        if self.discovered_controllers >= DISCOVERED_CONTROLLERS_MAX
            || self.requested_nodes.contains(&(NodeKind::Controller, endpoint.clone()))
        {
            return;
        }
        self.discovered_controllers += 1;
        if let Some(id) = id {
            self.note_id(&endpoint, id);
        }
        let url = self.context.plan.controller_pages.as_ref().map(|template| template.of(id, &endpoint));
        // Skip a URL whose `{id}` could not be replaced.
        if let Some(url) = url.filter(|url| !url.contains("{id}")) {
            self.add_page(id.map_or_else(|| PageOwner::Endpoint(endpoint.clone()), PageOwner::Id), url);
        }
        self.add(Target::Node(NodeKind::Controller, Address { id: None, endpoint }, Some(discovered_via)));
    }

    fn note_id(&mut self, endpoint: &Endpoint, id: NodeId) {
        if self.ids.len() < LISTED_BROKERS_MAX && !self.ids.contains_key(endpoint) {
            self.ids.insert(endpoint.clone(), id);
        }
    }

    fn add_page(&mut self, owner: PageOwner, url: String) {
        if self.requested_pages.insert(owner.clone()) {
            self.add(Target::Page(owner, url));
        }
    }

    /// Probes all added targets, and the brokers that their responses list.
    async fn collect(&mut self) {
        loop {
            while self.running.len() < self.context.running_max()
                && let Some(target) = self.waiting.pop_front()
            {
                self.start(target);
            }
            let has_leader = || self.nodes.values().any(|node| node.quorum_info().is_some());
            let plan = &self.context.plan;
            if plan.first_response_timeout.is_some() && self.can_skip_pages() || plan.alone && has_leader() {
                self.running.abort_all();
            }
            let Some(result) = self.running.join_next_with_id().await else { return };
            match result {
                Ok((id, outcome)) => {
                    self.running_targets.remove(&id);
                    self.store(outcome);
                }
                // A panic in one task must not discard the results of the others.
                Err(reason) => {
                    if let Some(target) = self.running_targets.remove(&reason.id()) {
                        let error = if reason.is_cancelled() {
                            Error::new(ErrorKind::NotAsked, "the response was no longer needed")
                        } else {
                            Error::new(ErrorKind::Internal, "internal error in kraft-check")
                        };
                        self.store(skipped(target, &error));
                    }
                }
            }
        }
    }

    /// Whether no node has responded, and only metrics endpoints are left. They decide nothing then, except for `clients`.
    fn can_skip_pages(&self) -> bool {
        let mut targets = self.waiting.iter().chain(self.running_targets.values());
        !self.context.plan.clients
            && self.nodes.values().all(|node| node.api_versions.result.is_err())
            && targets.all(|target| matches!(target, Target::Page(..)))
    }

    fn start(&mut self, target: Target) {
        if Instant::now() >= self.context.limits.deadline {
            let error = Error::new(ErrorKind::TimedOut, "the probe timed out before this request");
            return self.store(skipped(target, &error));
        }
        let context = Arc::clone(self.context);
        let handle = match target.clone() {
            Target::Node(kind, address, discovered_via) => {
                let silence = context.pool.history.silence(self.ids.get(&address.endpoint).copied(), &address.endpoint);
                self.running.spawn(async move {
                    TargetResult::Node(Box::new(
                        probe_unless_silent(&context, kind, address, discovered_via, silence).await,
                    ))
                })
            }
            Target::Page(owner, url) => self.running.spawn(async move {
                let page = read_page(&context, &url).await;
                TargetResult::Page(MetricsPage { owner, url: redact_url(&url), page })
            }),
        };
        self.running_targets.insert(handle.id(), target);
    }

    fn store(&mut self, outcome: TargetResult) {
        let mut node = match outcome {
            TargetResult::Node(node) => *node,
            TargetResult::Page(page) => return self.pages.push(page),
        };
        // A timeout that the deadline of the probe has cut short proves nothing.
        if let Err(error) = &node.api_versions.result
            && error.kind.is_timeout()
            && u128::from(node.api_versions.latency_us) >= self.context.plan.request_timeout.as_micros()
        {
            self.context.pool.history.add_silence(self.ids.get(&node.endpoint).copied(), &node.endpoint, error);
        }
        if let Ok(api_versions) = &mut node.api_versions.result {
            self.api_lists.share(&mut api_versions.apis);
        }
        // Every broker returns the same list. Without sharing, N brokers would hold N² endpoints.
        if let Ok(metadata) = &mut node.metadata.result
            && self.lists.share(&mut metadata.brokers)
            && !self.context.plan.alone
        {
            for (id, endpoint) in &*metadata.brokers {
                self.add_broker(*id, endpoint.clone(), DiscoveredVia::Metadata);
            }
        }
        self.nodes.insert((node.node_kind, node.endpoint.clone()), node);
    }
}

/// `silence` is the error of a node that has just used up a whole timeout. It stays unless the node responds at once.
async fn probe_unless_silent<N: Network>(
    context: &ProbeContext<N>,
    kind: NodeKind,
    address: Address,
    found: Option<DiscoveredVia>,
    silence: Option<Error>,
) -> Node {
    let Some(error) = silence else { return probe_node(context, kind, address, found).await };
    let stopwatch = Stopwatch::start();
    let node = timeout(SECOND_CHANCE, Box::pin(probe_node(context, kind, address.clone(), found))).await;
    node.unwrap_or_else(|_| Node {
        node_kind: kind,
        configured_id: address.id,
        endpoint: address.endpoint,
        found,
        api_versions: stopwatch.error(error),
        ..Node::default()
    })
}

async fn read_page<N: Network>(context: &ProbeContext<N>, url: &str) -> Response<Page> {
    let ProbeContext { pool, plan, limits } = context;
    let requests = match plan.depth {
        _ if plan.clients => Requests::Required,
        Depth::Upgrade => Requests::IfPossible,
        Depth::Stage | Depth::Health => Requests::No,
    };
    let stopwatch = Stopwatch::start();
    let limits = Limits { request_timeout: plan.page_timeout, ..*limits };
    let page = Box::pin(async {
        let page = metrics::read(&pool.network, url, &plan.metric_names, requests);
        let timed_out = |_| Err(Error::new(ErrorKind::TimedOut, limits.timeout_reason("answer")));
        timeout_at(limits.request_deadline(), page).await.unwrap_or_else(timed_out)
    });
    let Some(credentials) = pool.network.page_credentials() else { return stopwatch.finish(0, page.await) };
    let (key, is_rejection) = ((Audience::MetricsEndpoints, credentials), |it: &Error| *it == metrics::unauthorized());
    stopwatch.finish(0, pool.history.rejections.attempt(key, url, limits.request_deadline(), is_rejection, page).await)
}

/// Stores the nodes that these tasks return. If a task panics, its node stays unchanged.
pub(crate) async fn store_updates<N: Network>(
    context: &ProbeContext<N>,
    nodes: &mut Nodes,
    tasks: Vec<impl Future<Output = Node> + Send + 'static>,
) {
    let (mut waiting, mut running) = (tasks.into_iter(), JoinSet::new());
    loop {
        while running.len() < context.running_max()
            && let Some(task) = waiting.next()
        {
            running.spawn(task);
        }
        match running.join_next().await {
            Some(Ok(node)) => _ = nodes.insert((node.node_kind, node.endpoint.clone()), node),
            Some(Err(_)) => {}
            None => return,
        }
    }
}

fn skipped(target: Target, reason: &Error) -> TargetResult {
    match target {
        Target::Node(kind, address, discovered_via) => {
            TargetResult::Node(Box::new(Node::skipped(kind, address, discovered_via, reason)))
        }
        Target::Page(owner, url) => {
            let page = Stopwatch::start().error(reason.clone());
            TargetResult::Page(MetricsPage { owner, url: redact_url(&url), page })
        }
    }
}
