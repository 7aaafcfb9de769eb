//! Checks that brokers and controllers belong to the same cluster, by cluster id and by quorum.
//!
//! A cloned cluster keeps the cluster id of the original, so a contradiction outweighs any match. `compare_clusters`
//! takes three steps:
//!
//! 1. The clusters differ if the cluster ids differ, if a controller rejects the brokers' cluster id, or if the brokers
//!    use another quorum or another ZooKeeper than the live leader.
//! 2. The result is unknown if a contradiction could be hidden: there is no live leader, the two sides report different
//!    quorum states, or a response about the cluster of a node was lost.
//! 3. The cluster is the same if one proof connects the brokers with the leader. Otherwise the result is unknown.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::identity::is_one_host;
use crate::facts::leader::Leader;
use crate::facts::log::LeaderLog;
use crate::facts::roles::roles;
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::values::{ClusterIds, ClusterMatch};
use crate::facts::view::ClusterView;
use crate::facts::{
    Measurement, Signal, SignalResult, cluster, measured, not_applicable, response_evidence, signal, unavailable,
    unknown,
};
use crate::probe::snapshot::{Configs, DiscoveredVia, Endpoint, Error, ErrorKind, Node, NodeId, NodeKind, QuorumInfo};

/// Upper bound for records committed during one probe. Migrating 20,000 partitions writes 22,000 records.
const RECORDS_PER_PROBE_MAX: u64 = 100_000;

pub fn cluster_ids<'v, 'a>(view: &'v ClusterView<'a>) -> &'v ClusterIds<'a> {
    view.once.cluster_ids.get_or_init(|| {
        let mut ids = ClusterIds::new();
        for (subject, node) in view.nodes() {
            if let Some(id) = cluster_id(node) {
                ids.entry(id).or_default().insert(subject);
            }
        }
        ids
    })
}

/// The cluster ids that the brokers report, or else those of the controllers. The brokers decide, because a controller
/// runs with any id that its disk was formatted with.
pub(crate) fn trusted_cluster_ids<'a>(view: &ClusterView<'a>) -> Vec<&'a str> {
    let ids = cluster_ids(view);
    let of_brokers: Vec<&str> = ids
        .iter()
        .filter(|(_, nodes)| nodes.iter().any(|it| matches!(it, Some(Subject::Broker(_)))))
        .map(|(id, _)| *id)
        .collect();
    if of_brokers.is_empty() {
        ids.keys().copied().collect()
    } else {
        of_brokers
    }
}

/// The id that disks, files and ZooKeeper must have. `None` unless there is exactly one of [`trusted_cluster_ids`].
pub(crate) fn required_cluster_id<'a>(view: &ClusterView<'a>) -> Option<&'a str> {
    match trusted_cluster_ids(view)[..] {
        [id] => Some(id),
        _ => None,
    }
}

/// Whether the nodes report several cluster ids, or another one than `--expect-cluster-id`.
pub fn cluster_ids_differ(view: &ClusterView<'_>) -> bool {
    let ids = cluster_ids(view);
    ids.len() > 1
        || view
            .declared
            .cluster_id
            .as_ref()
            .is_some_and(|declared| ids.keys().any(|id| id != declared))
}

/// Kafka releases with their nodes, derived from the API lists. If a list fits two releases, the node counts for the
/// one that another node certainly runs.
pub fn kafka_versions(view: &ClusterView<'_>) -> BTreeMap<String, Vec<Subject>> {
    let releases = |node: &Node| node.versions()?.releases();
    let nodes_with_releases = || {
        view.nodes()
            .filter_map(|(subject, node)| Some((subject, releases(node)?)))
    };
    let exact: BTreeSet<_> = nodes_with_releases()
        .filter(|(_, (oldest, newest))| oldest == newest)
        .map(|(_, range)| range.0)
        .collect();
    let mut versions: BTreeMap<String, Vec<Subject>> = BTreeMap::new();
    for (subject, (oldest, newest)) in nodes_with_releases() {
        let name = match exact.range(oldest..=newest).next() {
            Some(release) => release.to_string(),
            None => format!("{oldest} or {newest}"),
        };
        versions.entry(name).or_default().extend(subject);
    }
    versions
}

fn cluster_id(node: &Node) -> Option<&str> {
    let metadata_id = node
        .metadata
        .result
        .iter()
        .find_map(|metadata| metadata.cluster_id.as_deref());
    let mut controller_ids = node.cluster.result.iter().map(|cluster| cluster.cluster_id.as_str());
    metadata_id.or_else(|| controller_ids.next())
}

/// Whether the node reports the cluster id from `--expect-cluster-id`.
pub(crate) fn is_declared(view: &ClusterView<'_>, node: &Node) -> SignalResult<bool> {
    let Some(declared) = &view.declared.cluster_id else {
        return unknown(ErrorKind::NoExpectation, "--expect-cluster-id isn't set", None);
    };
    let evidence = response_evidence(node, &node.metadata, "Metadata", "ClusterId");
    match (cluster_id(node), &node.metadata.result) {
        (Some(id), _) => measured(id == declared, evidence),
        (None, Err(error)) => unavailable(error.clone(), evidence),
        (None, Ok(_)) => unknown(
            ErrorKind::NotLoaded,
            "the broker doesn't know its cluster id yet",
            evidence,
        ),
    }
}

/// Whether brokers and controllers are proved to belong to the same cluster.
pub(crate) fn is_one_cluster(view: &ClusterView<'_>) -> Truth {
    Truth::of(cluster_match(view), |cluster| cluster.value == ClusterMatch::Same)
}

pub(crate) fn cluster_match(view: &ClusterView<'_>) -> SignalResult<ClusterMatch> {
    view.once.cluster_match.get_or_init(|| compare_clusters(view)).clone()
}

fn compare_clusters(view: &ClusterView<'_>) -> SignalResult<ClusterMatch> {
    if cluster_ids_differ(view) {
        return measured(ClusterMatch::Other, None);
    }
    if let Some((_, node)) = nodes_in_other_cluster(view).next() {
        let name = |(subject, node): (Option<Subject>, &Node)| {
            subject.map_or_else(|| node.endpoint.to_string(), |subject| subject.to_string())
        };
        let evidence = response_evidence(node, &node.cluster_check, "Fetch", "ErrorCode");
        return Ok(
            Measurement::new(ClusterMatch::Other, evidence).with_examples(nodes_in_other_cluster(view).map(name))
        );
    }
    let leader = view.live_leader()?;
    if let Some(contradiction) = contradiction(view, leader) {
        return Ok(Measurement::new(ClusterMatch::Other, leader.evidence("LeaderId")).with_examples([contradiction]));
    }
    let broker_quorum = broker_quorum(view).map(|(_, quorum_info)| quorum_info);
    if broker_quorum.is_some_and(|quorum| !is_same_quorum(quorum, leader.quorum_info)) {
        let message = "brokers and controllers report different quorum states, as during an election";
        return unknown(ErrorKind::NotConfirmed, message, leader.evidence("LeaderEpoch"));
    }
    if let Some(error) = lost_cluster_check(view) {
        return unavailable(error, None);
    }
    prove_same_cluster(view, leader, broker_quorum.is_some())
}

/// Returns the first proof that connects the brokers with the leader. The caller has ruled out every contradiction, so
/// a quorum that a broker reports is the leader's quorum.
fn prove_same_cluster(
    view: &ClusterView<'_>,
    leader: &Leader<'_>,
    broker_reports_quorum: bool,
) -> SignalResult<ClusterMatch> {
    let check = &leader.node.cluster_check;
    if check.result.as_ref().is_ok_and(|check| check.matches == Some(true)) {
        return measured(
            ClusterMatch::Same,
            response_evidence(leader.node, check, "Fetch", "ErrorCode"),
        );
    }
    let has_broker_cluster_id = view.brokers().any(|node| cluster_id(node).is_some());
    let both_report_cluster_id = has_broker_cluster_id && leader.node.cluster.result.is_ok();
    if broker_reports_quorum || both_report_cluster_id {
        return measured(ClusterMatch::Same, leader.evidence("LeaderId"));
    }
    if let Ok(log) = view.log()
        && registers_responding_broker(&log, view)
    {
        return measured(ClusterMatch::Same, log.evidence("RegisterBrokerRecord"));
    }
    if is_in_broker_settings(view, leader) {
        return measured(ClusterMatch::Same, leader.evidence("LeaderId"));
    }
    unavailable(why_unproved(view, leader), None)
}

/// Whether the settings of a broker name the leader's address, with the leader's id or without an id.
fn is_in_broker_settings(view: &ClusterView<'_>, leader: &Leader<'_>) -> bool {
    view.brokers()
        .flat_map(|node| &node.configs.result)
        .flat_map(Configs::controllers)
        .any(|(id, endpoint)| id.is_none_or(|id| id == leader.id()) && endpoint == leader.node.endpoint)
}

/// The error of the first responding node whose cluster is unknown because a response was lost.
fn lost_cluster_check(view: &ClusterView<'_>) -> Option<Error> {
    let (endpoint, error) = view
        .nodes()
        .filter(|(_, node)| node.responds())
        .find_map(|(_, node)| Some((&node.endpoint, lost_response(node)?)))?;
    let message = format!("{endpoint} doesn't report its cluster ({})", error.message);
    Some(Error::new(error.kind, message))
}

/// The first lost response among those that show the cluster of the node.
fn lost_response(node: &Node) -> Option<&Error> {
    let check_error = node.cluster_check.result.as_ref().err();
    let log_error = match &node.log.result {
        // The node has accepted the cluster id of the request for its log, even if a record is unreadable.
        Err(error) if error.kind == ErrorKind::Malformed => None,
        // The log only matters if the check has no result.
        Err(error) if check_error.is_some() => Some(error),
        _ => None,
    };
    [node.identity_error(), check_error, log_error]
        .into_iter()
        .flatten()
        .find(|error| error.kind.is_lost())
}

/// Why no proof was found. A missing permission for the settings of a broker comes first.
fn why_unproved(view: &ClusterView<'_>, leader: &Leader<'_>) -> Error {
    let denied = view
        .brokers()
        .filter_map(|node| node.configs.result.as_ref().err())
        .find(|error| error.kind == ErrorKind::Denied);
    if let Some(error) = denied {
        return error.clone();
    }
    match &leader.node.log.result {
        Err(error) if error.kind != ErrorKind::NotAsked => error.clone(),
        _ => Error::new(ErrorKind::NotAsked, "no broker reports its controllers"),
    }
}

/// Describes the first sign that the brokers don't use the leader's quorum, whatever the cluster ids are.
fn contradiction(view: &ClusterView<'_>, leader: &Leader<'_>) -> Option<String> {
    quorum_contradiction(view, leader)
        .or_else(|| address_contradiction(view, leader))
        .or_else(|| zookeeper_contradiction(view, leader))
}

/// Compares the leader and the voters that both sides report. In different epochs, an election can explain a
/// difference.
fn quorum_contradiction(view: &ClusterView<'_>, leader: &Leader<'_>) -> Option<String> {
    let (_, broker_quorum) = broker_quorum(view)?;
    if broker_quorum.epoch != leader.quorum_info.epoch {
        return None;
    }
    if broker_quorum.leader != leader.id() {
        let broker_leader = broker_quorum.leader;
        let leader_id = leader.id();
        return Some(format!(
            "controller {broker_leader} leads the brokers' quorum, but controller {leader_id} leads the probed one"
        ));
    }
    if broker_quorum.voter_ids() != view.voters {
        return Some("the brokers' quorum has different voters".to_owned());
    }
    None
}

/// Compares the addresses of the controllers that both sides report. If any address matches, the others come from a
/// misconfigured broker and not from another cluster.
fn address_contradiction(view: &ClusterView<'_>, leader: &Leader<'_>) -> Option<String> {
    let own_controllers = self_reported_controllers(view, leader);
    let used_controllers = controllers_of_brokers(view);
    let (id, endpoint) = used_controllers.first()?;
    let has_match = used_controllers
        .iter()
        .any(|used| own_controllers.iter().any(|own| is_same_controller(own, used)));
    if own_controllers.is_empty() || has_match {
        return None;
    }
    Some(format!(
        "the brokers use controller {id} at {endpoint}, which isn't in the probed quorum"
    ))
}

fn is_same_controller((id, endpoint): &(NodeId, Endpoint), (other_id, other): &(NodeId, Endpoint)) -> bool {
    id == other_id && endpoint.port == other.port && is_one_host(&endpoint.host, &other.host)
}

/// Compares `zookeeper.connect` of the leader with that of each broker.
fn zookeeper_contradiction(view: &ClusterView<'_>, leader: &Leader<'_>) -> Option<String> {
    let controller_zookeeper = zookeeper_connect(leader.node)?;
    let (id, broker_zookeeper) = responding_brokers(view)
        .filter_map(|(id, node)| Some((id, zookeeper_connect(node)?)))
        .find(|(_, broker_zookeeper)| is_other_zookeeper(broker_zookeeper, controller_zookeeper))?;
    Some(format!(
        "zookeeper.connect is {broker_zookeeper} on broker {id} and {controller_zookeeper} on controller {}",
        leader.id()
    ))
}

const ZOOKEEPER: &str = "zookeeper.connect";

fn zookeeper_connect(node: &Node) -> Option<&str> {
    node.configs.result.as_ref().ok()?.value(ZOOKEEPER)
}

fn responding_brokers<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = (NodeId, &'a Node)> {
    view.known_brokers
        .iter()
        .filter_map(|id| Some((*id, view.broker(*id).ok()?.0)))
}

/// The controllers that the brokers have in their settings, or report for their quorum.
fn controllers_of_brokers(view: &ClusterView<'_>) -> Vec<(NodeId, Endpoint)> {
    let mut controllers = Vec::new();
    for (_, node) in responding_brokers(view) {
        controllers.extend(node.configs.result.iter().flat_map(Configs::voters));
        if let Some(quorum_info) = node.quorum_info() {
            controllers.extend(quorum_info.nodes.iter().cloned());
        }
    }
    controllers
}

/// Addresses that the controllers themselves report. A controller can have several listeners. The probed addresses
/// are added only if the controllers report any address.
fn self_reported_controllers(view: &ClusterView<'_>, leader: &Leader<'_>) -> Vec<(NodeId, Endpoint)> {
    let nodes = || view.index.controllers.values();
    let mut controllers = leader.quorum_info.nodes.clone();
    controllers.extend(
        nodes()
            .flat_map(|node| &node.cluster.result)
            .flat_map(|cluster| cluster.controllers.clone()),
    );
    controllers.extend(nodes().flat_map(|node| &node.configs.result).flat_map(Configs::voters));
    for registration in leader.node.log.result.iter().flat_map(|log| &log.controllers) {
        controllers.extend(
            registration
                .listeners
                .iter()
                .map(|listener| (registration.id, listener.endpoint.clone())),
        );
    }
    if !controllers.is_empty() {
        controllers.extend(
            view.index
                .controllers
                .iter()
                .map(|(id, node)| (*id, node.endpoint.clone())),
        );
    }
    controllers
}

/// Whether two values of `zookeeper.connect` differ in their chroot or their ensemble. One common server means the same
/// ensemble.
pub(super) fn is_other_zookeeper(one: &str, other: &str) -> bool {
    let (servers, chroot) = parse_zookeeper_connect(one);
    let (other_servers, other_chroot) = parse_zookeeper_connect(other);
    let has_common_server = servers
        .iter()
        .any(|server| other_servers.iter().any(|other| server.may_be(other)));
    chroot != other_chroot || !has_common_server
}

/// Splits `host:port,host:port/chroot` into the servers and the chroot.
fn parse_zookeeper_connect(text: &str) -> (Vec<ZookeeperServer>, &str) {
    let (servers, chroot) = text.split_once('/').unwrap_or((text, ""));
    let servers = servers.split(',').map(ZookeeperServer::parse).collect();
    (servers, chroot.trim_matches([' ', '/']))
}

struct ZookeeperServer {
    host: String,
    port: String,
}

impl ZookeeperServer {
    fn parse(text: &str) -> Self {
        let text = text.trim().to_ascii_lowercase();
        let (host, port) = text.rsplit_once(':').unwrap_or((&text, "2181"));
        Self {
            host: host.trim_matches(['[', ']']).to_owned(),
            port: port.to_owned(),
        }
    }

    /// Whether both can be the same server. `localhost` is a different host on each node, so it matches any host.
    fn may_be(&self, other: &Self) -> bool {
        self.port == other.port && (is_one_host(&self.host, &other.host) || self.is_local() || other.is_local())
    }

    fn is_local(&self) -> bool {
        self.host == "localhost" || self.host.starts_with("127.")
    }
}

/// Controllers that rejected the brokers' cluster id.
pub fn nodes_in_other_cluster<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = (Option<Subject>, &'a Node)> {
    view.nodes().filter(|(_, node)| {
        node.cluster_check
            .result
            .as_ref()
            .is_ok_and(|check| check.matches == Some(false))
    })
}

/// Whether a KRaft broker without the controller role is registered with the live leader. The broker forwards
/// `DescribeQuorum` to its own leader, so a matching response proves the registration.
pub(crate) fn has_registered_broker(view: &ClusterView<'_>) -> Truth {
    let (Ok(leader), Some((id, quorum_info))) = (view.live_leader(), broker_quorum(view)) else {
        return Truth::Unknown;
    };
    Truth::proven_if(is_same_quorum(quorum_info, leader.quorum_info) && !roles(view, id).is_combined())
}

/// Whether the log registers a responding broker at the probed address. An unfenced broker sends heartbeats to this
/// quorum.
fn registers_responding_broker(log: &LeaderLog<'_>, view: &ClusterView<'_>) -> bool {
    log.records
        .brokers
        .iter()
        .filter(|broker| !broker.fenced)
        .any(|broker| {
            view.broker(broker.id).is_ok_and(|(node, _)| {
                broker
                    .listeners
                    .iter()
                    .any(|listener| listener.endpoint == node.endpoint)
            })
        })
}

/// Whether two responses describe the same quorum. Leader and epoch aren't enough, because small clusters usually start
/// with the same leader and epoch.
fn is_same_quorum(one: &QuorumInfo, other: &QuorumInfo) -> bool {
    let growth = one.high_watermark.abs_diff(other.high_watermark);
    let is_same_epoch = (one.leader, one.epoch) == (other.leader, other.epoch);
    is_same_epoch && one.voter_ids() == other.voter_ids() && growth <= RECORDS_PER_PROBE_MAX
}

/// The first broker that reports quorum information, with that information.
fn broker_quorum<'a>(view: &ClusterView<'a>) -> Option<(NodeId, &'a QuorumInfo)> {
    responding_brokers(view).find_map(|(id, node)| Some((id, node.quorum_info()?)))
}

/// Whether `--expect-brokers` or `--expect-controllers` lists the node. False means that the list is incomplete.
pub const DECLARED: Signal<bool> = signal("entry in --expect-brokers or --expect-controllers", |view, subject| {
    let (declared, id, unset) = match subject {
        Subject::Broker(id) if roles(view, id).is_combined() => return measured(true, None),
        Subject::Broker(id) => (&view.declared.brokers, id, "--expect-brokers isn't set"),
        Subject::Controller(id) => (&view.declared.controllers, id, "--expect-controllers isn't set"),
        Subject::Quorum | Subject::Cluster => return not_applicable(subject),
    };
    match declared {
        Some(declared) => measured(declared.contains(&id), None),
        None => unknown(ErrorKind::NoExpectation, unset, None),
    }
});

pub const CLUSTER_ID_MATCHES: Signal<bool> = signal("cluster id from --expect-cluster-id", |view, subject| {
    cluster::is_declared(view, view.node(subject)?)
});

pub const CLUSTER_MATCH: Signal<ClusterMatch> = signal("cluster of brokers and controllers", |view, _| {
    cluster::cluster_match(view)
});

/// Whether the address probably belonged to a replaced controller. Nodes keep such an address until they restart. The
/// leader of a dynamic quorum lists all voters, so no voter is overlooked.
fn is_outdated_address(view: &ClusterView<'_>, node: &Node) -> bool {
    node.found == Some(DiscoveredVia::Configuration)
        && !node.responds()
        && view.live_leader().is_ok_and(|leader| leader.quorum_info.is_dynamic())
}

pub const BOOTSTRAP_CONTROLLERS_IDENTIFIED: Signal<bool> = signal("node id of every -C address", |view, _| {
    let mut unidentified = view
        .index
        .unidentified
        .iter()
        .filter(|(node, ids)| !(ids.is_empty() && is_outdated_address(view, node)));
    let Some((node, ids)) = unidentified.find(|(node, _)| node.node_kind == NodeKind::Controller) else {
        return measured(true, None);
    };
    let endpoint = &node.endpoint;
    let message = if ids.is_empty() {
        match &node.api_versions.result {
            Ok(_) => format!("the node id of controller {endpoint} is unknown, so use -C ID@{endpoint}"),
            Err(error) => format!(
                "the node id of controller {endpoint} is unknown ({}), so use -C ID@{endpoint}",
                error.message
            ),
        }
    } else {
        let ids = ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and ");
        format!("controllers {ids} have the same address {endpoint}")
    };
    unknown(ErrorKind::NoAddress, message, None)
});
