//! Schedules one task for each node and each metrics endpoint, and collects the results.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::task::{self, JoinSet};
use tokio::time::{Instant, timeout, timeout_at};

use crate::kafka::connection::Limits;
use crate::kafka::model::SharedLists;
use crate::kafka::security::secret::redact_url;
use crate::probe::metrics::{self, Requests};
use crate::probe::network::Network;
use crate::probe::node::probe_node;
use crate::probe::pool::ProbeContext;
use crate::probe::rejections::Audience;
use crate::probe::snapshot::{
    BrokerLists, Configs, Depth, DiscoveredVia, Endpoint, Error, ErrorKind, Metrics, MetricsOwner, Node, NodeId,
    NodeKind, Response, Scrape,
};
use crate::probe::{Address, NodeKey, Nodes, Stopwatch, discovery, has_leader};

/// Limits how many brokers and metrics endpoints a faulty or malicious peer can make a probe contact.
const LISTED_BROKERS_MAX: usize = 5_000;
/// Several times the size of any quorum.
const DISCOVERED_CONTROLLERS_MAX: usize = 50;

#[derive(Debug, Clone)]
pub(super) enum Target {
    Node(NodeKind, Address, Option<DiscoveredVia>),
    Metrics(MetricsOwner, String),
}

enum TargetResult {
    Node(Box<Node>),
    Metrics(Scrape),
}

pub(super) struct Collector<'a, N: Network> {
    pub(super) context: &'a Arc<ProbeContext<N>>,
    waiting: VecDeque<Target>,
    running: JoinSet<TargetResult>,
    running_targets: HashMap<task::Id, Target>,
    requested_scrapes: BTreeSet<MetricsOwner>,
    requested_nodes: HashSet<NodeKey>,
    /// For these ids, the configured address takes precedence over the one that other nodes list.
    configured_ids: BTreeSet<NodeId>,
    /// The id under which each address was configured or listed.
    ids: HashMap<Endpoint, NodeId>,
    pub(super) lists: BrokerLists,
    api_lists: SharedLists<(i16, i16, i16)>,
    listed_brokers: usize,
    discovered_controllers: usize,
    /// When the first controller responded.
    pub(super) first_controller: Option<Instant>,
    pub(super) nodes: Nodes,
    pub(super) scrapes: Vec<Scrape>,
}

impl<'a, N: Network> Collector<'a, N> {
    pub(super) fn new(context: &'a Arc<ProbeContext<N>>) -> Self {
        Self {
            context,
            waiting: VecDeque::new(),
            running: JoinSet::new(),
            running_targets: HashMap::new(),
            requested_scrapes: BTreeSet::new(),
            requested_nodes: HashSet::new(),
            configured_ids: context.plan.brokers.iter().filter_map(|address| address.id).collect(),
            ids: HashMap::new(),
            lists: BrokerLists::default(),
            api_lists: SharedLists::default(),
            listed_brokers: 0,
            discovered_controllers: 0,
            first_controller: None,
            nodes: Nodes::new(),
            scrapes: Vec::new(),
        }
    }

    pub(super) fn add(&mut self, target: Target) {
        if let Target::Node(kind, address, _) = &target {
            self.requested_nodes.insert((*kind, address.endpoint.clone()));
            let id = address.id.or_else(|| {
                self.context
                    .pool
                    .history
                    .bootstrap_ids()
                    .get(&address.endpoint)
                    .copied()
            });
            self.ids.extend(id.map(|id| (address.endpoint.clone(), id)));
        }
        self.waiting.push_back(target);
    }

    pub(super) fn add_broker(&mut self, id: NodeId, endpoint: Endpoint, discovered_via: DiscoveredVia) {
        if let Some(template) = self.context.plan.broker_metrics_url.as_ref()
            && (self.context.plan.depth >= Depth::Health || self.context.plan.clients)
            && self.requested_scrapes.len() < LISTED_BROKERS_MAX
        {
            self.add_scrape(MetricsOwner::Id(id), template.of(Some(id), &endpoint));
        }
        self.note_id(&endpoint, id);
        let is_new = || !self.requested_nodes.contains(&(NodeKind::Broker, endpoint.clone()));
        if self.listed_brokers < LISTED_BROKERS_MAX && !self.configured_ids.contains(&id) && is_new() {
            self.listed_brokers += 1;
            self.add(Target::Node(
                NodeKind::Broker,
                Address { id: None, endpoint },
                Some(discovered_via),
            ));
        }
    }

    pub(super) fn add_controller(&mut self, Address { id, endpoint }: Address, discovered_via: DiscoveredVia) {
        if self.discovered_controllers >= DISCOVERED_CONTROLLERS_MAX
            || self.requested_nodes.contains(&(NodeKind::Controller, endpoint.clone()))
        {
            return;
        }
        self.discovered_controllers += 1;
        if let Some(id) = id {
            self.note_id(&endpoint, id);
        }
        let url = self
            .context
            .plan
            .controller_metrics_url
            .as_ref()
            .map(|template| template.of(id, &endpoint));
        // Skip a URL whose `{id}` could not be replaced.
        if let Some(url) = url.filter(|url| !url.contains("{id}")) {
            self.add_scrape(
                id.map_or_else(|| MetricsOwner::Endpoint(endpoint.clone()), MetricsOwner::Id),
                url,
            );
        }
        self.add(Target::Node(
            NodeKind::Controller,
            Address { id: None, endpoint },
            Some(discovered_via),
        ));
    }

    fn note_id(&mut self, endpoint: &Endpoint, id: NodeId) {
        if self.ids.len() < LISTED_BROKERS_MAX && !self.ids.contains_key(endpoint) {
            self.ids.insert(endpoint.clone(), id);
        }
    }

    pub(super) fn add_scrape(&mut self, owner: MetricsOwner, url: String) {
        if self.requested_scrapes.insert(owner.clone()) {
            self.add(Target::Metrics(owner, url));
        }
    }

    /// Adds the controllers that the responses so far report.
    pub(super) fn add_reported_controllers(&mut self) {
        for (address, discovered_via) in discovery::controllers(&self.nodes, &self.context.plan) {
            self.add_controller(address, discovered_via);
        }
    }

    /// Probes all added targets, and the nodes that their responses list.
    pub(super) async fn collect(&mut self) {
        loop {
            while self.running.len() < self.context.running_max()
                && let Some(target) = self.waiting.pop_front()
            {
                self.start(target);
            }
            let plan = &self.context.plan;
            if plan.first_response_timeout.is_some() && self.can_skip_scrapes() || plan.alone && has_leader(&self.nodes)
            {
                self.running.abort_all();
            }
            let Some(result) = self.running.join_next_with_id().await else {
                return;
            };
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
    fn can_skip_scrapes(&self) -> bool {
        let mut targets = self.waiting.iter().chain(self.running_targets.values());
        !self.context.plan.clients
            && self.nodes.values().all(|node| node.api_versions.result.is_err())
            && targets.all(|target| matches!(target, Target::Metrics(..)))
    }

    fn start(&mut self, target: Target) {
        if Instant::now() >= self.context.limits.deadline {
            let error = Error::new(ErrorKind::TimedOut, "the probe timed out before this request");
            return self.store(skipped(target, &error));
        }
        let context = Arc::clone(self.context);
        let handle = match target.clone() {
            Target::Node(kind, address, discovered_via) => {
                let id = self.ids.get(&address.endpoint).copied();
                self.running.spawn(async move {
                    TargetResult::Node(Box::new(
                        probe_unless_silent(&context, kind, address, discovered_via, id).await,
                    ))
                })
            }
            Target::Metrics(owner, url) => self.running.spawn(async move {
                let scrape = read_metrics(&context, &url).await;
                TargetResult::Metrics(Scrape {
                    owner,
                    url: redact_url(&url),
                    metrics: scrape,
                })
            }),
        };
        self.running_targets.insert(handle.id(), target);
    }

    fn store(&mut self, outcome: TargetResult) {
        let mut node = match outcome {
            TargetResult::Node(node) => *node,
            TargetResult::Metrics(scrape) => return self.scrapes.push(scrape),
        };
        // A node only counts as silent after a whole timeout, not if the deadline of the probe cut the request short.
        if let Err(error) = &node.api_versions.result
            && error.kind.is_timeout()
            && u128::from(node.api_versions.latency_us) >= self.context.plan.request_timeout.as_micros()
        {
            self.context
                .pool
                .history
                .silences()
                .add(self.ids.get(&node.endpoint).copied(), &node.endpoint, error);
        }
        if let Ok(api_versions) = &mut node.api_versions.result {
            self.api_lists.share(&mut api_versions.apis);
            self.context
                .pool
                .history
                .silences()
                .note_response(&node.endpoint, Duration::from_micros(node.api_versions.latency_us));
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
        if node.node_kind == NodeKind::Controller && node.responds() {
            self.first_controller.get_or_insert_with(Instant::now);
        }
        if node.found.is_none() && node.configured_id.is_none() {
            self.context
                .pool
                .history
                .bootstrap_ids()
                .extend(node.own_id().map(|id| (node.endpoint.clone(), id)));
        }
        // With `-C`, the configured controllers decide whether the list of a broker is needed.
        let names_controllers = self.context.plan.must_find_controllers()
            && self.discovered_controllers == 0
            && node
                .configs
                .result
                .iter()
                .flat_map(Configs::controllers)
                .next()
                .is_some();
        self.nodes.insert((node.node_kind, node.endpoint.clone()), node);
        if names_controllers {
            self.add_reported_controllers();
        }
    }
}

/// A node that has just used up a whole timeout keeps that error, unless it responds at once.
async fn probe_unless_silent<N: Network>(
    context: &ProbeContext<N>,
    kind: NodeKind,
    address: Address,
    found: Option<DiscoveredVia>,
    id: Option<NodeId>,
) -> Node {
    let silence = context.pool.history.silences().error(id, &address.endpoint);
    let Some(error) = silence else {
        return probe_node(context, kind, address, found, id).await;
    };
    let stopwatch = Stopwatch::start();
    let limit = context.pool.history.silences().second_chance();
    let node = timeout(limit, Box::pin(probe_node(context, kind, address.clone(), found, id))).await;
    node.unwrap_or_else(|_| Node {
        node_kind: kind,
        configured_id: address.id,
        endpoint: address.endpoint,
        found,
        api_versions: stopwatch.error(error),
        ..Node::default()
    })
}

async fn read_metrics<N: Network>(context: &ProbeContext<N>, url: &str) -> Response<Metrics> {
    let ProbeContext { pool, plan, limits } = context;
    let requests = match plan.depth {
        _ if plan.clients => Requests::Required,
        Depth::Upgrade => Requests::IfPossible,
        Depth::Stage | Depth::Health => Requests::No,
    };
    let stopwatch = Stopwatch::start();
    let limits = Limits {
        request_timeout: plan.page_timeout,
        ..*limits
    };
    let scrape = Box::pin(async {
        let scrape = metrics::read(&pool.network, url, &plan.metric_names, requests);
        let timed_out = |_| Err(Error::new(ErrorKind::TimedOut, limits.timeout_reason("answer")));
        timeout_at(limits.request_deadline(), scrape)
            .await
            .unwrap_or_else(timed_out)
    });
    let Some(credentials) = pool.network.metrics_credentials() else {
        return stopwatch.finish(0, scrape.await);
    };
    let (key, is_rejection) = ((Audience::MetricsEndpoints, credentials), |it: &Error| {
        *it == metrics::unauthorized()
    });
    stopwatch.finish(
        0,
        pool.history
            .rejections
            .attempt(key, url, limits.request_deadline(), is_rejection, scrape)
            .await,
    )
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
        Target::Metrics(owner, url) => {
            let scrape = Stopwatch::start().error(reason.clone());
            TargetResult::Metrics(Scrape {
                owner,
                url: redact_url(&url),
                metrics: scrape,
            })
        }
    }
}
