//! Broker signals: applied metadata, reported controller, and completeness of the broker list.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::facts::mode::{BROKER_MODE, has_stopped_in_kraft, reported_mode, uses_plain_zookeeper};
use crate::facts::node::KnownMode;
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, ReportedController};
use crate::facts::view::ClusterView;
use crate::facts::{
    Measurement, Signal, SignalResult, Unavailable, api_versions_evidence, broker_id, brokers, measured, read_response,
    response_evidence, signal, unknown,
};
use crate::kafka::endpoint::is_local;
use crate::probe::listeners::{address, inter_broker_listener};
use crate::probe::snapshot::{BrokerList, Endpoint, ErrorKind, Node, NodeId, Role};

/// Fewer identical responses could be a coincidence, see [`ReportedController::AnyBroker`].
const SAME_CONTROLLER_CALLS: usize = 12;

/// `FinalizedFeaturesEpoch` is the last offset of the metadata log that a KRaft broker has applied.
pub(crate) fn applied(view: &ClusterView<'_>, id: NodeId) -> SignalResult<i64> {
    let (node, role) = view.broker(id)?;
    let evidence = api_versions_evidence(node, "FinalizedFeaturesEpoch");
    let message = match node.versions().and_then(|api_versions| api_versions.features.epoch) {
        _ if role != Role::KraftBroker => "a ZooKeeper broker doesn't use the metadata log",
        Some(epoch) => return measured(epoch, evidence),
        None => "the broker doesn't report its metadata offset",
    };
    unknown(ErrorKind::NotListed, message, evidence)
}

/// The number of committed records that aren't applied yet. The high watermark is exclusive, the applied offset
/// inclusive.
pub(crate) fn behind(high_watermark: i64, applied: i64) -> u64 {
    u64::try_from(high_watermark.saturating_sub(1).saturating_sub(applied)).unwrap_or(0)
}

/// KRaft brokers with their lag behind the metadata log, in records. A lag of one or two is normal.
pub(crate) fn metadata_lags(view: &ClusterView<'_>) -> Vec<(NodeId, u64)> {
    let Ok(leader) = view.live_leader() else {
        return Vec::new();
    };
    let lag = |id: NodeId| {
        Some((
            id,
            behind(leader.quorum_info.high_watermark, applied(view, id).ok()?.value),
        ))
    };
    view.known_brokers.iter().copied().filter_map(lag).collect()
}

pub(crate) fn any_on_zookeeper(view: &ClusterView<'_>) -> SignalResult<bool> {
    view.once
        .broker_on_zookeeper
        .get_or_init(|| find_broker_on_zookeeper(view))
        .clone()
}

/// An address without a known id still counts as a broker.
fn find_broker_on_zookeeper(view: &ClusterView<'_>) -> SignalResult<bool> {
    let uses_zookeeper = |node: &&Node| {
        node.versions()
            .is_some_and(|it| it.role() == Some(Role::ZookeeperBroker))
    };
    if let Some(node) = view.unidentified_brokers().find(uses_zookeeper) {
        return measured(true, api_versions_evidence(node, "ApiKeys"));
    }
    let mut missing: Option<Box<Unavailable>> = None;
    for id in &view.known_brokers {
        match view.broker(*id) {
            Ok((node, Role::ZookeeperBroker)) => return measured(true, api_versions_evidence(node, "ApiKeys")),
            Ok(_) => {}
            Err(_) if has_stopped_in_kraft(view, *id) => {}
            Err(mut failure) => {
                failure.error.message =
                    format!("the mode of broker {id} is unknown ({})", failure.error.message).into();
                missing.get_or_insert(failure);
            }
        }
    }
    match missing {
        Some(failure) => Err(failure),
        None if !view.expected_brokers.is_empty() => measured(false, None),
        None => unknown(ErrorKind::NoExpectation, "no brokers are known, so set -b", None),
    }
}

/// Whether every address in `-b` belongs to a known broker. An address that no broker lists could be an additional
/// broker. It certainly is an additional broker if its mode is behind that of all known brokers.
pub const BOOTSTRAP_BROKERS_IDENTIFIED: Signal<bool> = signal("node id of every -b address", |view, _| {
    let min_mode = view
        .known_brokers
        .iter()
        .filter_map(|id| BROKER_MODE.read(view, Subject::Broker(*id)).ok())
        .map(|mode| mode.value)
        .min();
    let is_behind = |node: &&Node| match reported_mode(node) {
        KnownMode::Reported(mode) => Some(mode) < min_mode,
        KnownMode::WithUnknownFlag => min_mode == Some(BrokerMode::Kraft),
        _ => false,
    };
    if let Some(node) = view.unidentified_brokers().find(is_behind) {
        let example = node.endpoint.to_string();
        return Ok(Measurement::new(false, api_versions_evidence(node, "ApiKeys")).with_examples([example]));
    }
    let Some((node, error)) = view.unidentified_silent_brokers().next() else {
        return measured(true, None);
    };
    let (kind, reason) = error.map_or((ErrorKind::NotLoaded, "its broker list is empty"), |error| {
        (error.kind, &error.message)
    });
    let message = format!(
        "no broker lists {}, and its node id is unknown ({reason})",
        node.endpoint
    );
    unknown(kind, message, api_versions_evidence(node, "ApiKeys"))
});

pub(crate) fn lists_brokers(node: &Node) -> SignalResult<bool> {
    measured(true, read_response(node, &node.metadata, "Metadata", "Brokers")?.1)
}

pub(crate) fn listed(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    let has_id = |list: &BrokerList| list.iter().any(|(listed, _)| *listed == id);
    let lists = &view.broker_lists;
    let is_listed = view
        .once
        .listed_by_all
        .get_or_init(|| listed_by_all(view))
        .contains(&id);
    let Some(list) = lists.iter().find(|list| is_listed || !has_id(list)) else {
        return unknown(ErrorKind::NoAddress, "no broker returned a broker list", None);
    };
    let has_list = |node: &&Node| {
        node.metadata
            .result
            .as_ref()
            .is_ok_and(|metadata| Arc::ptr_eq(&metadata.brokers, list))
    };
    let mut nodes = view.probe.nodes.iter().filter(has_list).peekable();
    let evidence = nodes
        .peek()
        .map(|node| response_evidence(node, &node.metadata, "Metadata", "Brokers"));
    if is_listed {
        return measured(true, evidence);
    }
    Ok(Measurement::new(false, evidence).with_examples(nodes.map(|node| format!("not {}", node.endpoint))))
}

/// The brokers that are in every list. An expected broker with an empty list has no metadata, so only that broker
/// counts as unlisted. The other brokers are not at fault.
fn listed_by_all(view: &ClusterView<'_>) -> BTreeSet<NodeId> {
    let without_metadata = view.brokers().filter(|node| node.lists_no_broker());
    let culprits: Option<BTreeSet<NodeId>> = without_metadata
        .map(|node| node.own_id().filter(|id| view.expected_brokers.contains(id)))
        .collect();
    let Some(culprits) = culprits else {
        return BTreeSet::new();
    };
    let lists = view.broker_lists.iter().filter(|list| !list.is_empty());
    let ids = lists.map(|list| list.iter().map(|(id, _)| *id).collect::<BTreeSet<NodeId>>());
    &ids.reduce(|all, ids| &all & &ids).unwrap_or_default() - &culprits
}

/// The address at which the other brokers and the controllers connect to this broker.
pub(crate) fn inner_address(view: &ClusterView<'_>, id: NodeId) -> Option<Endpoint> {
    let (node, _) = view.broker(id).ok()?;
    let configs = node.configs.result.as_ref().ok()?;
    address(node, configs, inter_broker_listener(configs))
}

/// A loopback address only works if all brokers share a host. Several addresses can belong to one host, so the cluster
/// must also show the effect.
pub const ADVERTISES_LOOPBACK: Signal<bool> = signal("loopback address for other hosts", |view, subject| {
    let id = broker_id(subject)?;
    let (node, _) = view.broker(id)?;
    let Some(address) =
        inner_address(view, id).filter(|address| is_local(&address.host) && !is_local(&node.endpoint.host))
    else {
        return measured(false, None);
    };
    let mut hosts = view
        .index
        .brokers
        .values()
        .flatten()
        .filter_map(|other| other.peer_ip());
    let has_other_hosts = hosts.any(|host| Some(host) != node.peer_ip());
    let mut degraded = view
        .brokers()
        .flat_map(|node| &node.topics.result)
        .flat_map(|topics| topics.degraded.iter());
    let lacks_follower =
        degraded.any(|it| it.leader == id && it.isr.as_slice() == [id] && it.offline.len() + 1 < it.replicas.len());
    let is_wrong = has_other_hosts && (node.lists_no_broker() || lacks_follower);
    let evidence = response_evidence(node, &node.configs, "DescribeConfigs", "advertised.listeners");
    Ok(Measurement::new(is_wrong, evidence).with_examples(is_wrong.then(|| address.to_string())))
});

pub(crate) fn named_controller(node: &Node) -> SignalResult<ReportedController> {
    let (metadata, evidence) = read_response(node, &node.metadata, "Metadata", "ControllerId")?;
    let ids = &metadata.controller_ids;
    if metadata.brokers.is_empty() || ids.contains(&-1) {
        return measured(ReportedController::Nobody, evidence);
    }
    if ids.iter().any(|id| Some(id) != ids.first()) {
        return measured(ReportedController::AnyBroker, evidence);
    }
    if metadata.brokers.len() < 2 {
        let message = "a cluster with one live broker always reports the same controller";
        return unknown(ErrorKind::NotApplicable, message, evidence);
    }
    if ids.len() < SAME_CONTROLLER_CALLS {
        return unknown(ErrorKind::Closed, "the broker stopped responding", evidence);
    }
    measured(ReportedController::OneBroker, evidence)
}

pub const ANSWERS_AS_BROKER: Signal<bool> = signal("response as a broker", |view, subject| {
    measured(true, api_versions_evidence(view.node(subject)?, "ApiKeys"))
});

pub const BROKER_LIST_READ: Signal<bool> = signal("broker list", |view, subject| {
    brokers::lists_brokers(view.node(subject)?)
});

pub const REPORTED_CONTROLLER: Signal<ReportedController> = signal("reported controller", |view, subject| {
    brokers::named_controller(view.node(subject)?)
});

pub const BROKER_ON_ZOOKEEPER: Signal<bool> = signal("broker on ZooKeeper", |view, _| brokers::any_on_zookeeper(view));

/// KRaft brokers list only unfenced brokers.
pub const LISTED_BY_ALL_BROKERS: Signal<bool> = signal(
    "entry in the broker list of every responding broker",
    |view, subject| brokers::listed(view, broker_id(subject)?),
);

/// The broker that is the active controller. `None` once the KRaft controllers have taken over, because the brokers
/// then report a random one. A broker without the migration flag never does that, so it is asked only once.
pub(crate) fn zookeeper_controller(view: &ClusterView<'_>) -> Option<NodeId> {
    view.known_brokers.iter().find_map(|id| {
        let (node, _) = view.broker(*id).ok()?;
        let is_constant = || named_controller(node).is_ok_and(|it| it.value == ReportedController::OneBroker);
        let reported = node.metadata.result.as_ref().ok()?.controller_ids.first().copied();
        reported.filter(|controller| *controller >= 0 && (uses_plain_zookeeper(view, *id).is_proven() || is_constant()))
    })
}
