//! Finds clients that stop working on Kafka 4, by the requests that brokers have counted.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::facts::is_hidden;
use crate::kafka::TargetRelease;
use crate::probe::snapshot::{
    Endpoint, Error, ErrorKind, Generation, GroupMember, MetricsOwner, Node, NodeId, NodeKind, Probe, RequestMetrics,
    Scrape, Snapshot, Software, Timestamp,
};
use crate::report::exit::{COMPLETE, DENIED, Exit, NOT_YET, UNKNOWN};

/// The default of `--observed`.
pub const OBSERVED: Duration = Duration::from_hours(7 * 24);

/// A request with versions that Kafka 4 removed (KIP-896).
#[derive(Debug, PartialEq, Eq)]
pub struct RemovedRequest {
    /// The name of the request in the metric `RequestsPerSec`.
    pub name: &'static str,
    /// The highest removed version. All lower versions were removed, too.
    pub highest: i16,
    pub sender: Sender,
    pub effect: &'static str,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sender {
    Producer,
    Consumer,
    AdminTool,
}

/// From the classes of 4.0.1 to 4.4.0. `ApiVersions` of Kafka 4 still lists `Produce` from 0 (KAFKA-18659).
///
/// `Fetch` also counts followers, so only `FetchConsumer` matters. `OffsetForLeaderEpoch` is missing, because only
/// brokers with an old `inter.broker.protocol.version` send 0 and 1. Consumers start with 3
/// (`OffsetFetcherUtils.java`).
pub static REMOVED: [RemovedRequest; 17] = [
    removed("Produce", 2, Sender::Producer, "Producers fail."),
    removed(
        "FetchConsumer",
        3,
        Sender::Consumer,
        "Consumers get no records, often without an error.",
    ),
    removed(
        "ListOffsets",
        0,
        Sender::Consumer,
        "Consumers can't find the start or end of a partition.",
    ),
    removed(
        "OffsetCommit",
        1,
        Sender::Consumer,
        "Offsets are never committed, often without an error.",
    ),
    removed(
        "OffsetFetch",
        0,
        Sender::Consumer,
        "Consumers can't read their committed offsets.",
    ),
    removed("CreateTopics", 1, Sender::AdminTool, "The tool can't create topics."),
    removed("DeleteTopics", 0, Sender::AdminTool, "The tool can't delete topics."),
    removed(
        "DescribeConfigs",
        0,
        Sender::AdminTool,
        "The tool can't read configurations.",
    ),
    removed("DescribeAcls", 0, Sender::AdminTool, "The tool can't read ACLs."),
    removed("CreateAcls", 0, Sender::AdminTool, "The tool can't create ACLs."),
    removed("DeleteAcls", 0, Sender::AdminTool, "The tool can't delete ACLs."),
    removed(
        "DescribeLogDirs",
        0,
        Sender::AdminTool,
        "The tool can't read log directories.",
    ),
    removed(
        "AlterReplicaLogDirs",
        0,
        Sender::AdminTool,
        "The tool can't move replicas between log directories.",
    ),
    removed(
        "CreateDelegationToken",
        0,
        Sender::AdminTool,
        "The tool can't create delegation tokens.",
    ),
    removed(
        "RenewDelegationToken",
        0,
        Sender::AdminTool,
        "The tool can't renew delegation tokens.",
    ),
    removed(
        "ExpireDelegationToken",
        0,
        Sender::AdminTool,
        "The tool can't expire delegation tokens.",
    ),
    removed(
        "DescribeDelegationToken",
        0,
        Sender::AdminTool,
        "The tool can't read delegation tokens.",
    ),
];

/// 4.0.1 supports these versions again (KAFKA-19444).
static REMOVED_IN_4_0_0: RemovedRequest =
    removed("JoinGroup", 1, Sender::Consumer, "Consumers can't join their group.");

const fn removed(name: &'static str, highest: i16, sender: Sender, effect: &'static str) -> RemovedRequest {
    RemovedRequest {
        name,
        highest,
        sender,
        effect,
    }
}

/// Returns `None` if the target supports the request in this version.
fn find_removed(target: TargetRelease, name: &str, version: i16) -> Option<&'static RemovedRequest> {
    let is_first = (target.minor(), target.patch) == ((4, 0), Some(0));
    let mut all = REMOVED.iter().chain(is_first.then_some(&REMOVED_IN_4_0_0));
    all.find(|request| target.minor() >= (4, 0) && request.name == name && version <= request.highest)
}

/// Requests in one removed version, from all brokers.
#[derive(Debug)]
pub struct OldRequests {
    pub request: &'static RemovedRequest,
    pub version: i16,
    /// The number of requests since each broker started.
    pub count: u64,
    pub brokers: BTreeSet<NodeId>,
    /// The client libraries that introduced themselves, which old ones don't do.
    pub software: BTreeSet<Software>,
    /// No broker has received such a request since this time, so the client might have been upgraded.
    pub none_since: Option<Timestamp>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClientVerdict {
    /// No broker received an old request for the required time.
    NoneFound,
    Found,
    /// No old request is known, but a broker was observed for a shorter time or not at all.
    Unknown,
}

#[derive(Debug)]
pub struct OldClients {
    /// Why no broker could be queried. `None` if one responded.
    pub outage: Option<(Endpoint, Error)>,
    pub target: TargetRelease,
    pub required: Duration,
    /// The old requests, with those of producers first, and then by version.
    pub requests: Vec<OldRequests>,
    /// How long each broker has counted requests, or why that is unknown.
    pub observed: BTreeMap<NodeId, Result<Duration, Error>>,
    /// Members of consumer groups that might have sent the requests. Empty if consumers sent none.
    pub members: Result<BTreeSet<GroupMember>, Error>,
    /// Open connections of each client library that might send old requests. Java clients since 2.4 and this one don't.
    pub connections: BTreeMap<Software, u64>,
    /// Kafka 3.9.1 and later log old requests. Holds the address of a broker if all brokers in `requests` run 3.9.
    pub log_via: Option<Endpoint>,
}

impl OldClients {
    pub fn answer(&self) -> ClientVerdict {
        let is_long_enough =
            |observed: &Result<Duration, Error>| observed.as_ref().is_ok_and(|it| *it >= self.required);
        if !self.requests.is_empty() {
            ClientVerdict::Found
        } else if !self.observed.is_empty() && self.observed.values().all(is_long_enough) {
            ClientVerdict::NoneFound
        } else {
            ClientVerdict::Unknown
        }
    }

    /// The broker that was observed for the shortest time. `None` if the time is unknown for any broker.
    pub fn shortest(&self) -> Option<(NodeId, Duration)> {
        let times: Option<Vec<_>> = self
            .observed
            .iter()
            .map(|(id, time)| Some((*id, *time.as_ref().ok()?)))
            .collect();
        times?.into_iter().min_by_key(|(_, time)| *time)
    }

    /// Why the metrics of a broker can't be read, although its endpoint is configured.
    pub fn lost_metrics(&self) -> Option<(NodeId, &Error)> {
        let mut errors = self
            .observed
            .iter()
            .filter_map(|(id, time)| Some((*id, time.as_ref().err()?)));
        errors.find(|(_, error)| match error.kind {
            ErrorKind::NotShown => true,
            // Kafka 4 doesn't count old requests.
            ErrorKind::WrongTarget => false,
            kind => is_hidden(kind),
        })
    }

    /// The number of old requests.
    pub fn count(&self) -> u64 {
        self.requests
            .iter()
            .fold(0, |sum, requests| sum.saturating_add(requests.count))
    }

    /// The brokers that received old requests.
    pub fn brokers(&self) -> BTreeSet<NodeId> {
        self.requests
            .iter()
            .flat_map(|requests| &requests.brokers)
            .copied()
            .collect()
    }
}

/// Judges the last probe of a snapshot, which needs [`crate::probe::Plan::clients`]. Works with ZooKeeper and KRaft.
///
/// Counters that haven't changed since `earlier` are marked. Once that is `required` ago, they no longer count.
pub fn find_old_clients(
    snapshot: &Snapshot,
    earlier: Option<&Snapshot>,
    target: TargetRelease,
    required: Duration,
) -> OldClients {
    let none = Probe::default();
    let probe = snapshot.probes.last().unwrap_or(&none);
    let responses = Responses::new(probe);
    let earlier = earlier.and_then(|earlier| earlier.probes.last()).map(Responses::new);
    let mut requests: BTreeMap<(usize, i16), OldRequests> = BTreeMap::new();
    let mut observed = BTreeMap::new();
    let listed = probe.broker_lists().flat_map(|list| list.iter().map(|(id, _)| *id));
    let brokers: BTreeSet<NodeId> = listed
        .chain(snapshot.expected.brokers.iter().flatten().copied())
        .collect();
    for id in brokers {
        let (at, metrics) = match responses.request_metrics(id) {
            Ok(metrics) => metrics,
            Err(error) => {
                observed.insert(id, Err(error));
                continue;
            }
        };
        let before = earlier.as_ref().and_then(|earlier| earlier.request_metrics(id).ok());
        let before = before.filter(|(_, before)| before.started == metrics.started && metrics.started.is_some());
        let mut time = counting_time(responses.nodes.get(&id).copied(), at, metrics);
        for counted in metrics.requests.iter().filter(|counted| counted.count > 0) {
            let Some(request) = find_removed(target, &counted.request, counted.version) else {
                continue;
            };
            let none_since = before
                .filter(|(_, before)| before.requests.contains(counted))
                .map(|(at, _)| at);
            if let Some(quiet) = none_since
                .map(|since| at.since(since))
                .filter(|quiet| *quiet >= required)
            {
                time = time.map(|time| time.min(quiet));
                continue;
            }
            let position = REMOVED
                .iter()
                .position(|known| known == request)
                .unwrap_or(REMOVED.len());
            let old = requests
                .entry((position, counted.version))
                .or_insert_with(|| OldRequests {
                    request,
                    version: counted.version,
                    count: 0,
                    brokers: BTreeSet::new(),
                    software: BTreeSet::new(),
                    none_since,
                });
            old.count = old.count.saturating_add(counted.count);
            old.brokers.insert(id);
            old.software.extend(senders(metrics, request.name, counted.version));
            old.none_since = old.none_since.zip(none_since).map(|(one, other)| one.max(other));
        }
        observed.insert(id, time);
    }
    let requests: Vec<OldRequests> = requests.into_values().collect();
    let has_responded = probe.nodes_of(NodeKind::Broker).any(Node::responds);
    let failure = |node: &Node| Some((node.endpoint.clone(), node.api_versions.result.as_ref().err()?.clone()));
    OldClients {
        outage: if has_responded {
            None
        } else {
            probe.nodes_of(NodeKind::Broker).find_map(failure)
        },
        members: possible_members(probe, &requests),
        connections: connections(&responses, &requests),
        log_via: log_via(&responses, &requests),
        target,
        required,
        requests,
        observed,
    }
}

/// The responses of one probe by broker.
struct Responses<'a> {
    nodes: BTreeMap<NodeId, &'a Node>,
    scrapes: BTreeMap<NodeId, &'a Scrape>,
}

impl<'a> Responses<'a> {
    fn new(probe: &'a Probe) -> Self {
        let mut nodes = BTreeMap::new();
        let mut scrapes = BTreeMap::new();
        for (id, node) in probe.brokers() {
            if let Some(id) = id {
                nodes.entry(id).or_insert(node);
            }
        }
        // Only other brokers list the id of one that doesn't respond.
        let by_endpoint: BTreeMap<_, _> = probe
            .nodes_of(NodeKind::Broker)
            .map(|node| (&node.endpoint, node))
            .collect();
        for (id, endpoint) in probe.broker_lists().flat_map(|list| list.iter()) {
            if let Some(node) = by_endpoint.get(endpoint) {
                nodes.entry(*id).or_insert(*node);
            }
        }
        for scrape in &probe.scrapes {
            if let MetricsOwner::Id(id) = scrape.owner {
                scrapes.entry(id).or_insert(scrape);
            }
        }
        Self { nodes, scrapes }
    }

    /// Returns the metrics with the time of the response.
    fn request_metrics(&self, id: NodeId) -> Result<(Timestamp, &'a RequestMetrics), Error> {
        let scrape = self
            .scrapes
            .get(&id)
            .ok_or_else(|| Error::new(ErrorKind::NotAsked, "no metrics endpoint is known"))?;
        let metrics = scrape
            .metrics
            .result
            .as_ref()
            .map_err(Clone::clone)?
            .requests
            .as_deref();
        let metrics =
            metrics.ok_or_else(|| Error::new(ErrorKind::NotShown, "the request metrics aren't in this snapshot"))?;
        if metrics.requests.is_empty() {
            let message = "the metrics endpoint has no RequestsPerSec with versions";
            return Err(Error::new(ErrorKind::WithoutMetric, message));
        }
        // Every broker has at least counted the requests of this probe. Otherwise, the exporter leaves out requests, or
        // exports their rate.
        if !metrics
            .requests
            .iter()
            .any(|counted| counted.request == "ApiVersions" && counted.count > 0)
        {
            let message = "the metrics endpoint doesn't export the Count of RequestsPerSec for every request";
            return Err(Error::new(ErrorKind::NotShown, message));
        }
        Ok((scrape.metrics.at, metrics))
    }
}

/// How long the broker has counted old requests. Kafka 4 refuses them without counting.
fn counting_time(node: Option<&Node>, at: Timestamp, metrics: &RequestMetrics) -> Result<Duration, Error> {
    let node = node.ok_or_else(|| Error::new(ErrorKind::NoAddress, "no responding broker lists this broker"))?;
    if node.api_versions.result.as_ref().map_err(Clone::clone)?.generation() == Generation::KraftOnly {
        let message = "the broker already runs Kafka 4, which doesn't count old requests";
        return Err(Error::new(ErrorKind::WrongTarget, message));
    }
    let started = metrics.started.ok_or_else(|| {
        Error::new(
            ErrorKind::WithoutMetric,
            "the metrics endpoint has no process_start_time_seconds",
        )
    })?;
    Ok(at.since(started))
}

/// The client libraries that have sent this request. Kafka replaces missing names by `unknown`.
fn senders(metrics: &RequestMetrics, name: &str, version: i16) -> impl Iterator<Item = Software> {
    let deprecated = metrics.deprecated.iter().filter(move |(software, counted)| {
        // Some exporters write the request in lower case.
        let is_same = counted.request.eq_ignore_ascii_case(name) && counted.version == version;
        is_same && software.name != "unknown"
    });
    deprecated.map(|(software, _)| software.clone())
}

/// Offsets and groups are managed by the coordinator of the group, but any broker can have records.
fn possible_members(probe: &Probe, requests: &[OldRequests]) -> Result<BTreeSet<GroupMember>, Error> {
    let mut members = BTreeSet::new();
    for (id, node) in probe.brokers() {
        let is_possible = requests
            .iter()
            .filter(|old| old.request.sender == Sender::Consumer)
            .any(|old| {
                let is_for_coordinator = !["FetchConsumer", "ListOffsets"].contains(&old.request.name);
                !is_for_coordinator || id.is_some_and(|id| old.brokers.contains(&id))
            });
        if is_possible && node.metadata.result.is_ok() {
            members.extend(node.old_members.result.clone()?);
        }
    }
    Ok(members)
}

fn connections(responses: &Responses<'_>, requests: &[OldRequests]) -> BTreeMap<Software, u64> {
    let mut connections = BTreeMap::new();
    for id in requests
        .iter()
        .flat_map(|requests| &requests.brokers)
        .collect::<BTreeSet<&NodeId>>()
    {
        let metrics = responses.request_metrics(*id);
        for (software, count) in metrics.iter().flat_map(|(_, metrics)| &metrics.connections) {
            if *count > 0 && !["apache-kafka-java", "kraft-check"].contains(&software.name.as_str()) {
                let sum: &mut u64 = connections.entry(software.clone()).or_default();
                *sum = sum.saturating_add(*count);
            }
        }
    }
    connections
}

fn log_via(responses: &Responses<'_>, requests: &[OldRequests]) -> Option<Endpoint> {
    let mut brokers = requests
        .iter()
        .flat_map(|requests| &requests.brokers)
        .map(|id| responses.nodes.get(id).copied());
    let can_log = |node: Option<&Node>| {
        let releases = node.and_then(|node| node.versions()?.releases());
        releases.is_some_and(|(oldest, _)| oldest.minor() == (3, 9))
    };
    let first = brokers.clone().next()??;
    brokers.all(can_log).then(|| first.endpoint.clone())
}

/// An unknown answer gets the exit code for denied access if a broker has denied access.
pub fn for_clients(clients: &OldClients) -> &'static Exit {
    let mut errors = clients.observed.values().filter_map(|time| time.as_ref().err());
    match clients.answer() {
        ClientVerdict::NoneFound => &COMPLETE,
        ClientVerdict::Found => &NOT_YET,
        ClientVerdict::Unknown if errors.any(|error| error.kind.is_access_denied()) => &DENIED,
        ClientVerdict::Unknown => &UNKNOWN,
    }
}
