//! Schedules one task for each node and each metrics endpoint, and collects the results.
//!
//! The `add` methods only put targets into a queue. [`Collector::collect`] starts them in that order, at most
//! `ProbeContext::running_max` at a time, and stores each result when it arrives. A response can list further nodes,
//! which join the queue at once, so a slow node doesn't delay their discovery.
//!
//! - Every target gets a result. If its task panics, is aborted or can't start before the deadline, that is an error.
//! - A discovered address is requested only once for each kind of node, and the number of such addresses is limited.
//! - A node that has used up a whole timeout only gets a short second chance (see `silences.rs`).

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::task::{self, JoinSet};
use tokio::time::{Instant, timeout, timeout_at};

use crate::kafka::connection::Limits;
use crate::kafka::model::SharedLists;
use crate::kafka::protocol::metadata::BROKERS_MAX;
use crate::kafka::security::secret::redact_url;
use crate::probe::contact::Contact;
use crate::probe::metrics::{self, Requests};
use crate::probe::node::probe_node;
use crate::probe::pool::ProbeContext;
use crate::probe::rejections::Audience;
use crate::probe::snapshot::{
    BrokerLists, Configs, Depth, DiscoveredVia, Endpoint, Error, ErrorKind, Metrics, MetricsOwner, Node, NodeId,
    NodeKind, Response, Scrape,
};
use crate::probe::{Address, NodeKey, Nodes, Stopwatch, discovery, has_leader};

/// Limits how many brokers and metrics endpoints faulty or malicious peers can make a probe contact, in all their lists.
const LISTED_BROKERS_MAX: usize = BROKERS_MAX;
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

pub(super) struct Collector<'a> {
    pub(super) context: &'a Arc<ProbeContext>,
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

impl<'a> Collector<'a> {
    pub(super) fn new(context: &'a Arc<ProbeContext>) -> Self {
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
            nodes: Nodes::default(),
            scrapes: Vec::new(),
        }
    }

    pub(super) fn add(&mut self, target: Target) {
        if let Target::Node(kind, address, _) = &target {
            self.requested_nodes.insert((*kind, address.endpoint.clone()));
            let history = &self.context.pool.history;
            let id = address
                .id
                .or_else(|| history.bootstrap_ids().get(&address.endpoint).copied());
            if let Some(id) = id {
                self.ids.insert(address.endpoint.clone(), id);
            }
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
        if self.listed_brokers < LISTED_BROKERS_MAX
            && !self.configured_ids.contains(&id)
            && !self.requested_nodes.contains(&(NodeKind::Broker, endpoint.clone()))
        {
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
        if let Some(template) = &self.context.plan.controller_metrics_url {
            let url = template.of(id, &endpoint);
            // Skip a URL whose `{id}` could not be replaced.
            if !url.contains("{id}") {
                let owner = id.map_or_else(|| MetricsOwner::Endpoint(endpoint.clone()), MetricsOwner::Id);
                self.add_scrape(owner, url);
            }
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

    /// Reads the metrics of configured brokers that refuse connections, and that no other node lists. A broker that
    /// recovers its logs already exports its state. Any other result is dropped, because the address can be outdated.
    pub(super) async fn read_unlisted_metrics(&mut self) {
        let plan = &self.context.plan;
        let is_needed = plan.depth >= Depth::Health && self.nodes.values().any(Node::responds);
        if !is_needed {
            return;
        }
        let Some(template) = plan.broker_metrics_url.as_ref() else {
            return;
        };
        let regular = std::mem::take(&mut self.scrapes);
        for Address { endpoint, .. } in &plan.brokers {
            let node = self.nodes.get(&(NodeKind::Broker, endpoint.clone()));
            let id = self.ids.get(endpoint).copied();
            let url = template.of(id, endpoint);
            if node.map(Contact::of) == Some(Contact::Refused) && !url.contains("{id}") {
                let owner = id.map_or_else(|| MetricsOwner::Endpoint(endpoint.clone()), MetricsOwner::Id);
                self.add_scrape(owner, url);
            }
        }
        self.collect().await;
        self.scrapes.retain(|scrape| {
            scrape
                .metrics
                .result
                .as_ref()
                .is_ok_and(|it| it.broker_state().is_some())
        });
        self.scrapes.extend(regular);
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
            if self.are_running_tasks_needless() {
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

    /// Whether the remaining responses can't change the result. A probe of one node ends with the leader's response.
    /// One of several clusters doesn't wait for its metrics endpoints if none of its nodes responds.
    fn are_running_tasks_needless(&self) -> bool {
        let plan = &self.context.plan;
        let is_one_of_several_clusters = plan.first_response_timeout.is_some();
        (is_one_of_several_clusters && self.can_skip_scrapes()) || (plan.alone && has_leader(&self.nodes))
    }

    /// Whether no node has responded, and only metrics endpoints are left. Metrics alone decide nothing, except for the
    /// command `clients`.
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
                    let node = probe_with_its_protocol(&context, kind, address, discovered_via, id).await;
                    TargetResult::Node(Box::new(node))
                })
            }
            Target::Metrics(owner, url) => self.running.spawn(async move {
                let metrics = read_metrics(&context, &url).await;
                TargetResult::Metrics(Scrape {
                    owner,
                    url: redact_url(&url),
                    metrics,
                })
            }),
        };
        self.running_targets.insert(handle.id(), target);
    }

    fn store(&mut self, outcome: TargetResult) {
        match outcome {
            TargetResult::Node(node) => self.store_node(*node),
            TargetResult::Metrics(scrape) => self.scrapes.push(scrape),
        }
    }

    /// Stores a node, and adds the nodes that it reports to the queue.
    fn store_node(&mut self, mut node: Node) {
        self.update_silences(&node);
        let protocols = &self.context.pool.history.protocols;
        protocols.learn(&node);
        let mut pending = self.waiting.iter().chain(self.running_targets.values());
        if !pending.any(|target| matches!(target, Target::Node(NodeKind::Broker, ..))) {
            protocols.end_wait();
        }
        if let Ok(api_versions) = &mut node.api_versions.result {
            self.api_lists.share(&mut api_versions.apis);
        }
        // Every broker returns the same list. Without sharing, N brokers would hold N² endpoints.
        if let Ok(metadata) = &mut node.metadata.result {
            let is_new_list = self.lists.share(&mut metadata.brokers);
            if is_new_list && !self.context.plan.alone {
                for (id, endpoint) in &*metadata.brokers {
                    self.add_broker(*id, endpoint.clone(), DiscoveredVia::Metadata);
                }
            }
        }
        if node.node_kind == NodeKind::Controller && node.responds() {
            self.first_controller.get_or_insert_with(Instant::now);
        }
        if node.found.is_none()
            && node.configured_id.is_none()
            && let Some(id) = node.own_id()
        {
            self.context
                .pool
                .history
                .bootstrap_ids()
                .insert(node.endpoint.clone(), id);
        }
        // With `-C`, the configured controllers decide whether the list of a broker is needed.
        let reports_first_controllers =
            self.context.plan.must_find_controllers() && self.discovered_controllers == 0 && names_controllers(&node);
        self.nodes.insert(node);
        if reports_first_controllers {
            self.add_reported_controllers();
        }
    }

    /// A node only counts as silent after a whole timeout, not if the deadline of the probe cut the request short.
    fn update_silences(&self, node: &Node) {
        let history = &self.context.pool.history;
        let latency_us = node.api_versions.latency_us;
        match &node.api_versions.result {
            Ok(_) => history
                .silences()
                .note_response(&node.endpoint, Duration::from_micros(latency_us)),
            Err(error) => {
                let took_whole_timeout = u128::from(latency_us) >= self.context.plan.request_timeout.as_micros();
                if error.kind.is_timeout() && took_whole_timeout {
                    let id = self.ids.get(&node.endpoint).copied();
                    history.silences().add(id, &node.endpoint, error);
                }
            }
        }
    }
}

/// Whether the configuration of the node has the address of at least one controller.
fn names_controllers(node: &Node) -> bool {
    let mut controllers = node.configs.result.iter().flat_map(Configs::controllers);
    controllers.next().is_some()
}

/// Uses the protocol that a broker reports for a controller, and tries again if the controller rejects it.
async fn probe_with_its_protocol(
    context: &ProbeContext,
    kind: NodeKind,
    address: Address,
    found: Option<DiscoveredVia>,
    id: Option<NodeId>,
) -> Node {
    let protocols = &context.pool.history.protocols;
    let is_fitted = kind == NodeKind::Controller && context.needs_protocol_of_controllers();
    if is_fitted {
        protocols.await_brokers().await;
    }
    loop {
        let node = probe_unless_silent(context, kind, address.clone(), found, id).await;
        if !(is_fitted && protocols.refute(&node)) {
            return node;
        }
    }
}

/// A node that has just used up a whole timeout keeps that error, unless it responds at once.
async fn probe_unless_silent(
    context: &ProbeContext,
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

async fn read_metrics(context: &ProbeContext, url: &str) -> Response<Metrics> {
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
    let request = Box::pin(async {
        let reading = metrics::read(pool.network.as_ref(), url, &plan.metric_names, requests);
        let timed_out = |_| Err(Error::new(ErrorKind::TimedOut, limits.timeout_reason("answer")));
        timeout_at(limits.request_deadline(), reading)
            .await
            .unwrap_or_else(timed_out)
    });
    let Some(credentials) = pool.network.metrics_credentials() else {
        return stopwatch.finish(0, request.await);
    };
    let key = (Audience::MetricsEndpoints, credentials);
    let rejections = &pool.history.rejections;
    let result = rejections
        .attempt(key, url, limits.request_deadline(), is_unauthorized, request)
        .await;
    stopwatch.finish(0, result)
}

fn is_unauthorized(error: &Error) -> bool {
    *error == metrics::unauthorized()
}

/// Stores the nodes that these tasks return. If a task panics, its node stays unchanged.
pub(crate) async fn store_updates(
    context: &ProbeContext,
    nodes: &mut Nodes,
    tasks: Vec<impl Future<Output = Node> + Send + 'static>,
) {
    let mut waiting = tasks.into_iter();
    let mut running = JoinSet::new();
    loop {
        while running.len() < context.running_max()
            && let Some(task) = waiting.next()
        {
            running.spawn(task);
        }
        match running.join_next().await {
            Some(Ok(node)) => nodes.insert(node),
            Some(Err(_)) => {}
            None => return,
        }
    }
}

/// The result for a target whose task didn't start or didn't finish.
fn skipped(target: Target, reason: &Error) -> TargetResult {
    match target {
        Target::Node(kind, address, discovered_via) => {
            TargetResult::Node(Box::new(Node::skipped(kind, address, discovered_via, reason)))
        }
        Target::Metrics(owner, url) => {
            let metrics = Stopwatch::start().error(reason.clone());
            TargetResult::Metrics(Scrape {
                owner,
                url: redact_url(&url),
                metrics,
            })
        }
    }
}
