//! Signals for a change of the controllers (KIP-853).

use std::collections::BTreeSet;

use crate::facts::identity::is_one_name;
use crate::facts::roles::roles;
use crate::facts::view::earlier;
use crate::facts::{controller_id, node_id, response_evidence};
use crate::rules::prelude::*;
use crate::rules::settings::reported::VOTERS;

/// Hosts are often numbered like their broker, so operators can pass the id of a broker by mistake.
pub const IS_NO_BROKER: Signal<bool> = signal("id that no broker has", |view, subject| {
    let id = controller_id(subject)?;
    measured(!view.known_brokers.contains(&id) || roles(view, id).is_controller, None)
});

/// A removed controller stays registered. The examples are the known controllers.
pub const IS_KNOWN: Signal<bool> = signal("known controller", |view, subject| {
    let id = controller_id(subject)?;
    let is_registered = || view.log_shows(|log| log.controller(id).is_some()).is_proven();
    let is_known = view.known_controllers.contains(&id) || is_registered();
    let known: Vec<Subject> = view
        .known_controllers
        .iter()
        .map(|id| Subject::Controller(*id))
        .collect();
    let leader = view.live_leader()?;
    Ok(Measurement::new(is_known, leader.evidence("CurrentVoters")).with_examples([format!("only {}", list(&known))]))
});

pub const VOTES: Signal<bool> = signal("vote in the quorum", |view, subject| {
    let id = node_id(subject)?;
    measured(view.voters.contains(&id), view.live_leader()?.evidence("CurrentVoters"))
});

/// Whether the controller fetches from the leader, or its former disk still seems to.
pub const FETCHES: Signal<bool> = signal("fetches from the leader", |view, subject| {
    let id = controller_id(subject)?;
    let leader = view.live_leader()?;
    let is_running = if view.voters.contains(&id) {
        view.standing(subject).is_member.is_proven() && !leader.has_new_disk(id)
    } else {
        leader.is_live_observer(id)
    };
    measured(is_running, leader.evidence("LastFetchTimestamp"))
});

/// Whether the controller could become a voter. The leader still lists a removed one after it has stopped, so only a
/// fetch between the two probes counts.
pub const OBSERVES: Signal<bool> = signal("fetches as an observer", |view, subject| {
    let id = controller_id(subject)?;
    let leader = view.live_leader()?;
    let observes = leader.is_live_observer(id) && leader.has_new_observer_fetch(earlier(view)?.live_leader()?, id);
    measured(observes, leader.evidence("Observers"))
});

pub const OTHER_VOTERS: Signal<u64> = signal("number of other voters", |view, subject| {
    let id = node_id(subject)?;
    let leader = view.live_leader()?;
    let others = view.voters.iter().filter(|voter| **voter != id).count();
    measured(
        u64::try_from(others).unwrap_or(u64::MAX),
        leader.evidence("CurrentVoters"),
    )
});

/// In a dynamic quorum, nodes use the address that a controller advertises, instead of the one in the static list.
pub const ADVERTISES_LISTED_ADDRESS: Signal<bool> = signal("advertised address", |view, subject| {
    let id = controller_id(subject)?;
    let log = view.log()?;
    let Some(listener) = log
        .controller(id)
        .and_then(|registration| registration.listeners.first())
    else {
        return unknown(ErrorKind::NotApplicable, "the controller isn't registered", None);
    };
    let Some(listed) = listed_address(view, id) else {
        return unknown(ErrorKind::NotAsked, format!("no node reports {VOTERS}"), None);
    };
    let advertised = &listener.endpoint;
    let is_same = advertised.port == listed.port && is_one_name(&advertised.host, &listed.host);
    let example = format!("{advertised} instead of {listed}");
    Ok(Measurement::new(is_same, log.evidence("RegisterControllerRecord")).with_examples([example]))
});

/// The address of a controller in `controller.quorum.voters` of any node.
pub(crate) fn listed_address(view: &ClusterView<'_>, id: NodeId) -> Option<Endpoint> {
    let configs = view.nodes().filter_map(|(_, node)| node.configs.result.as_ref().ok());
    configs
        .flat_map(Configs::voters)
        .find(|(voter, _)| *voter == id)
        .map(|(_, endpoint)| endpoint)
}

/// Topics that a combined node would lose with its disk.
pub const ONLY_REPLICAS: Signal<u64> = signal("number of topics with their only replica", |view, subject| {
    let id = node_id(subject)?;
    if !view.knows_broker(id) {
        return measured(0, None);
    }
    let (node, topics) = view.topics()?;
    if topics.placement.is_none() {
        return unknown(ErrorKind::NotAsked, "not in this snapshot", None);
    }
    let alone: BTreeSet<&str> = topics
        .replica_sets()
        .filter(|set| set.replicas == [id])
        .map(|set| &**set.topic)
        .collect();
    Ok(Measurement::count(
        &Vec::from_iter(&alone),
        response_evidence(node, &node.topics, "Metadata", "ReplicaNodes"),
    )
    .with_topics(alone))
});
