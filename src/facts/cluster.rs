//! Checks that brokers and controllers belong to the same cluster, by cluster id and by quorum.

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

/// A contradiction outweighs any match, because a cloned cluster keeps the cluster id of the original.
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
    if broker_quorum.is_some_and(|quorum| !is_one(quorum, leader.quorum_info)) {
        let message = "brokers and controllers report different quorum states, as during an election";
        return unknown(ErrorKind::NotConfirmed, message, leader.evidence("LeaderEpoch"));
    }
    if let Some(error) = unchecked(view) {
        return unavailable(error, None);
    }
    let check = &leader.node.cluster_check;
    if check.result.as_ref().is_ok_and(|check| check.matches == Some(true)) {
        return measured(
            ClusterMatch::Same,
            response_evidence(leader.node, check, "Fetch", "ErrorCode"),
        );
    }
    let has_broker_cluster_id = view.brokers().any(|node| cluster_id(node).is_some());
    if broker_quorum.is_some() || has_broker_cluster_id && leader.node.cluster.result.is_ok() {
        return measured(ClusterMatch::Same, leader.evidence("LeaderId"));
    }
    if let Ok(log) = view.log()
        && registers_responding_broker(&log, view)
    {
        return measured(ClusterMatch::Same, log.evidence("RegisterBrokerRecord"));
    }
    let mut configured = view
        .brokers()
        .flat_map(|node| &node.configs.result)
        .flat_map(Configs::controllers);
    if configured.any(|(id, endpoint)| id.is_none_or(|id| id == leader.id()) && endpoint == leader.node.endpoint) {
        return measured(ClusterMatch::Same, leader.evidence("LeaderId"));
    }
    unavailable(unproved(view, leader), None)
}

/// Finds a responding node whose cluster is unknown because a response was lost.
fn unchecked(view: &ClusterView<'_>) -> Option<Error> {
    let responding = view.nodes().filter(|(_, node)| node.responds());
    let errors = responding.flat_map(|(_, node)| {
        let check = node.cluster_check.result.as_ref().err();
        // The node has accepted the cluster id of the request for its log, even if a record is unreadable.
        let log = node
            .log
            .result
            .as_ref()
            .err()
            .filter(|error| error.kind != ErrorKind::Malformed);
        let checks = [node.identity_error(), check, check.and(log)];
        checks
            .into_iter()
            .flatten()
            .filter(|error| error.kind.is_lost())
            .map(move |error| (&node.endpoint, error))
    });
    let (endpoint, error) = { errors }.next()?;
    Some(Error::new(
        error.kind,
        format!("{endpoint} doesn't report its cluster ({})", error.message),
    ))
}

/// Returns the missing permission if there is one.
fn unproved(view: &ClusterView<'_>, leader: &Leader<'_>) -> Error {
    let is_denied = |error: &&Error| error.kind == ErrorKind::Denied;
    let configs_error = view
        .brokers()
        .find_map(|node| node.configs.result.as_ref().err().filter(is_denied));
    let log_error = leader.node.log.result.as_ref().err();
    match (configs_error, log_error) {
        (Some(error), _) => error.clone(),
        (None, Some(error)) if error.kind != ErrorKind::NotAsked => error.clone(),
        _ => Error::new(ErrorKind::NotAsked, "no broker reports its controllers"),
    }
}

fn contradiction(view: &ClusterView<'_>, leader: &Leader<'_>) -> Option<String> {
    if let Some((_, broker_quorum)) = broker_quorum(view).filter(|(_, quorum)| quorum.epoch == leader.quorum_info.epoch)
    {
        if broker_quorum.leader != leader.id() {
            let (broker_leader, leader_id) = (broker_quorum.leader, leader.id());
            return Some(format!(
                "controller {broker_leader} leads the brokers' quorum, but controller {leader_id} leads the probed one"
            ));
        }
        if broker_quorum.voter_ids() != view.voters {
            return Some("the brokers' quorum has different voters".to_owned());
        }
    }
    let own_controllers = self_reported_controllers(view, leader);
    let is_own = |(id, endpoint): &(NodeId, Endpoint)| {
        own_controllers
            .iter()
            .any(|(own_id, own)| own_id == id && own.port == endpoint.port && is_one_host(&own.host, &endpoint.host))
    };
    let brokers = || {
        view.known_brokers
            .iter()
            .filter_map(|id| Some((*id, view.broker(*id).ok()?.0)))
    };
    let quorum_nodes: Vec<(NodeId, Endpoint)> = brokers()
        .flat_map(|(_, node)| {
            let configured_voters = node.configs.result.iter().flat_map(Configs::voters);
            configured_voters.chain(
                node.quorum_info()
                    .into_iter()
                    .flat_map(|quorum_info| quorum_info.nodes.clone()),
            )
        })
        .collect();
    // If any address matches, the others are a misconfigured broker and not another cluster.
    if let Some((id, endpoint)) = quorum_nodes.first()
        && !own_controllers.is_empty()
        && !quorum_nodes.iter().any(is_own)
    {
        return Some(format!(
            "the brokers use controller {id} at {endpoint}, which isn't in the probed quorum"
        ));
    }
    let controller_zookeeper = leader.node.configs.result.as_ref().ok()?.value(ZOOKEEPER)?;
    let describe_difference = |(id, node): (NodeId, &Node)| {
        let broker_zookeeper = node.configs.result.as_ref().ok()?.value(ZOOKEEPER)?;
        is_other_zookeeper(broker_zookeeper, controller_zookeeper).then(|| {
            format!(
                "zookeeper.connect is {broker_zookeeper} on broker {id} and {controller_zookeeper} on controller {}",
                leader.id()
            )
        })
    };
    brokers().find_map(describe_difference)
}

const ZOOKEEPER: &str = "zookeeper.connect";

/// Addresses that the controllers themselves report. A controller can have several listeners.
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

/// `zookeeper.connect` has the form `host:port,host:port/chroot`. One common host means the same ensemble.
pub(super) fn is_other_zookeeper(one: &str, other: &str) -> bool {
    let parse = |text: &str| {
        let (hosts, chroot) = text.split_once('/').unwrap_or((text, ""));
        let host = |text: &str| {
            let text = text.trim().to_ascii_lowercase();
            let (host, port) = text.rsplit_once(':').unwrap_or((&text, "2181"));
            (host.trim_matches(['[', ']']).to_owned(), port.to_owned())
        };
        (
            hosts.split(',').map(host).collect::<Vec<_>>(),
            chroot.trim_matches([' ', '/']).to_owned(),
        )
    };
    let ((hosts, chroot), (other_hosts, other_chroot)) = (parse(one), parse(other));
    // `localhost` is a different host on each node, so it matches any host.
    let is_same = |(host, port): &(String, String), (other_host, other_port): &(String, String)| {
        let is_local = |host: &str| host == "localhost" || host.starts_with("127.");
        port == other_port && (is_one_host(host, other_host) || is_local(host) || is_local(other_host))
    };
    chroot != other_chroot
        || !hosts
            .iter()
            .any(|host| other_hosts.iter().any(|other| is_same(host, other)))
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
    Truth::proven_if(is_one(quorum_info, leader.quorum_info) && !roles(view, id).is_combined())
}

/// Whether the log registers a responding broker at the probed address. An unfenced broker sends heartbeats to this
/// quorum.
fn registers_responding_broker(log: &LeaderLog<'_>, view: &ClusterView<'_>) -> bool {
    log.records
        .brokers
        .iter()
        .filter(|broker| !broker.fenced)
        .any(|broker| {
            view.broker(broker.id)
                .is_ok_and(|(node, _)| broker.listeners.iter().any(|it| it.endpoint == node.endpoint))
        })
}

/// Leader and epoch aren't enough, because small clusters usually start with the same leader and epoch.
fn is_one(one: &QuorumInfo, other: &QuorumInfo) -> bool {
    let growth = one.high_watermark.abs_diff(other.high_watermark);
    let is_same_epoch = (one.leader, one.epoch) == (other.leader, other.epoch);
    is_same_epoch && one.voter_ids() == other.voter_ids() && growth <= RECORDS_PER_PROBE_MAX
}

/// The quorum information that a broker reports.
fn broker_quorum<'a>(view: &ClusterView<'a>) -> Option<(NodeId, &'a QuorumInfo)> {
    view.known_brokers
        .iter()
        .find_map(|id| Some((*id, view.broker(*id).ok()?.0.quorum_info()?)))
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

pub const BOOTSTRAP_CONTROLLERS_IDENTIFIED: Signal<bool> = signal("node id of every -C address", |view, _| {
    // Nodes keep the address of a replaced controller until they restart. The leader of a dynamic quorum lists all voters.
    let is_outdated = |node: &Node| {
        node.found == Some(DiscoveredVia::Configuration)
            && !node.responds()
            && view.live_leader().is_ok_and(|leader| leader.quorum_info.is_dynamic())
    };
    let mut unidentified = view
        .index
        .unidentified
        .iter()
        .filter(|(node, ids)| !(ids.is_empty() && is_outdated(node)));
    let Some((node, ids)) = unidentified.find(|(node, _)| node.node_kind == NodeKind::Controller) else {
        return measured(true, None);
    };
    let endpoint = &node.endpoint;
    let message = match (ids.is_empty(), &node.api_versions.result) {
        (true, Ok(_)) => format!("the node id of controller {endpoint} is unknown, so use -C ID@{endpoint}"),
        (true, Err(error)) => {
            format!(
                "the node id of controller {endpoint} is unknown ({}), so use -C ID@{endpoint}",
                error.message
            )
        }
        (false, _) => {
            let ids = ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and ");
            format!("controllers {ids} have the same address {endpoint}")
        }
    };
    unknown(ErrorKind::NoAddress, message, None)
});
