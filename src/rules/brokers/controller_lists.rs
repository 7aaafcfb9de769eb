//! A broker finds the active controller only through the controllers in its own list: at its start, and after each election.
//!
//! So every broker needs a controller in that list that keeps running. Every gate that stops a node checks this.

use std::collections::BTreeMap;

use crate::facts::identity::is_one_name;
use crate::facts::leader::Leader;
use crate::facts::mode::uses_plain_zookeeper;
use crate::facts::subject::{Subject, join, list};
use crate::facts::view::ClusterView;
use crate::facts::{Known, Measurement, Signal, is_hidden, measured, signal};
use crate::framework::bearing::Bearing;
use crate::framework::caution::When;
use crate::framework::check::{Check, Definition, Failure, check};
use crate::framework::config_change::{Assignments, ConfigChange};
use crate::framework::notice::{Notice, warn};
use crate::framework::question::Question;
use crate::framework::remedy::{Pace, Remedy};
use crate::framework::scope::Scope::KnownBrokers;
use crate::framework::severity::Severity;
use crate::framework::span::{Moment, Span};
use crate::probe::contact::Contact;
use crate::probe::snapshot::{Configs, Endpoint, NodeId, NodeKind};
use crate::rules::documentation;
use crate::rules::manual_steps::{CONTROLLER_LIST, STATUS};
use crate::rules::settings::changes::own_value;
use crate::rules::settings::reported::{BOOTSTRAP_SERVERS, VOTERS, configs};

const SOURCE: &str = "KafkaRaftClient.java: observers fetch from the bootstrap servers; KAFKA-18149";

pub(crate) const KNOWS_OTHER_CONTROLLER: Check = check(Definition {
    id: "knows-other-controller",
    scope: KnownBrokers,
    span: Span::Only(Moment::Stop),
    assertion: LISTS_ONLY_STOPPING.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "know a controller that keeps running",
    passed: "{node} knows a controller that keeps running",
    failed: "{node} would lose the quorum, because its list has no controller that keeps running{examples}",
    unknown: "can't tell whether {node} knows a controller that keeps running",
    because: "A broker finds a new leader only through the controllers in its own list. Otherwise, it is fenced.",
    source: SOURCE,
    manual_steps: &[CONTROLLER_LIST, STATUS],
    remedy: Remedy::new(
        "extend-controller-list",
        "First restart {nodes} with {config}{in_turn} ({question}).",
    )
    .config(list_all_voters)
    .stops(Pace::InTurn)
    .refers_to(|node| Question::gate("restart").about_id(node)),
});

/// The example names the entries.
pub const LISTS_ONLY_STOPPING: Signal<bool> = signal("list with only controllers that stop", |view, node| {
    has_best(view, node, Entry::Stopping)
});

fn has_best(view: &ClusterView<'_>, node: Subject, best: Entry) -> Known<Measurement<bool>> {
    match controller_list(view, node)? {
        Some(list) if list.best == best => Ok(Measurement::new(true, None).with_examples([list.names])),
        _ => measured(false, None),
    }
}

/// What is behind an entry of a list. The best entry decides, which is the last one in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Entry {
    /// A controller that is down, was removed, or has another address now.
    Gone,
    /// A controller that the question stops.
    Stopping,
    /// No controller advertises this address, and this probe has no response from it.
    Unconfirmed,
    /// A controller responds at this address, but doesn't advertise it. It can belong to a load balancer.
    Unidentified,
    Running,
}

/// `None` if the node has no list, or while the quorum has no leader, which other checks report.
pub(crate) fn controller_list(view: &ClusterView<'_>, node: Subject) -> Known<Option<ControllerList>> {
    let Ok(leader) = view.live_leader() else {
        return Ok(None);
    };
    if view.node(node).is_err() || node.id().is_some_and(|id| uses_plain_zookeeper(view, id).is_proven()) {
        return Ok(None);
    }
    let configs = match configs(view, node) {
        Err(failure) if !is_hidden(failure.error.kind) => return Ok(None),
        configs => configs?.0,
    };
    let (mut best, mut stopping, mut names) = (None, None, Vec::new());
    for (id, address) in entries(configs) {
        // A dynamic quorum ignores the ids in the list.
        let id = id
            .filter(|_| !leader.quorum_info.is_dynamic())
            .or_else(|| advertised_by(view, leader, &address));
        let contact = id.map_or_else(|| of_address(view, leader, &address), |id| of_id(view, leader, id));
        let take_turns = view.proposal.stop.is_in_turn()
            && contact == Entry::Stopping
            && stopping.replace(id).is_some_and(|it| it != id);
        best = best.max(Some(if take_turns { Entry::Running } else { contact }));
        if best == Some(Entry::Running) {
            break;
        }
        names.push(id.map_or_else(|| address.to_string(), |id| Subject::Controller(id).to_string()));
    }
    Ok(best.map(|best| ControllerList {
        best,
        names: join(&names),
    }))
}

/// The list of a node.
pub(crate) struct ControllerList {
    pub(crate) best: Entry,
    /// Such as `controller 3001 and c4:9093`.
    pub(crate) names: String,
}

/// Kafka prefers `controller.quorum.bootstrap.servers`, whose entries have no id.
fn entries(configs: &Configs) -> impl Iterator<Item = (Option<NodeId>, Endpoint)> {
    let has_servers = configs.value(BOOTSTRAP_SERVERS).is_some();
    configs.controllers().filter(move |(id, _)| id.is_none() == has_servers)
}

/// Voters come first, because a registration outlives its controller.
fn advertised_by(view: &ClusterView<'_>, leader: &Leader<'_>, address: &Endpoint) -> Option<NodeId> {
    let voters = leader.quorum_info.nodes.iter().map(|(id, endpoint)| (*id, endpoint));
    let registrations = view.log().into_iter().flat_map(|log| &log.records.controllers);
    let registered = registrations.flat_map(|it| it.listeners.iter().map(|listener| (it.id, &listener.endpoint)));
    let is_same = |other: &Endpoint| other.port == address.port && is_one_name(&other.host, &address.host);
    voters
        .chain(registered)
        .find(|(_, endpoint)| is_same(endpoint))
        .map(|(id, _)| id)
}

/// A refused connection only proves something if this host reaches the leader at the address that the nodes use.
fn of_address(view: &ClusterView<'_>, leader: &Leader<'_>, address: &Endpoint) -> Entry {
    let is_in_same_network = !view.is_leader_hidden() && advertised_by(view, leader, &leader.node.endpoint).is_some();
    let node = view
        .probe
        .nodes_of(NodeKind::Controller)
        .find(|node| node.endpoint == *address);
    match node.map(Contact::of) {
        Some(Contact::Responds) => Entry::Unidentified,
        Some(contact) if contact.is_vacant() && is_in_same_network => Entry::Gone,
        _ => Entry::Unconfirmed,
    }
}

/// A controller that doesn't vote also names the leader.
fn of_id(view: &ClusterView<'_>, leader: &Leader<'_>, id: NodeId) -> Entry {
    let is_down = view.life(Subject::Controller(id)).seems_stopped();
    let votes = view.standing(Subject::Controller(id)).is_member.is_proven() && !leader.has_new_disk(id);
    let observes = leader.is_live_observer(id) && view.known_controllers.contains(&id) && !is_down;
    if !votes && !observes {
        Entry::Gone
    } else if view.proposal.stop.includes(id) {
        Entry::Stopping
    } else {
        Entry::Running
    }
}

pub(crate) fn list_all_voters(view: &ClusterView<'_>, node: Subject) -> ConfigChange {
    let (property, value) = complete_list(view);
    let has_static_list = own_value(view, node, VOTERS).is_some_and(|voters| !voters.is_empty());
    let remove = if property != VOTERS && has_static_list {
        vec![VOTERS]
    } else {
        Vec::new()
    };
    ConfigChange {
        set: Assignments::from_iter([(property, value)]),
        remove,
        ..ConfigChange::default()
    }
}

/// The property for the list of a node, and a value with all voters.
pub(crate) fn complete_list(view: &ClusterView<'_>) -> (&'static str, Option<String>) {
    let Ok(leader) = view.live_leader() else {
        return (BOOTSTRAP_SERVERS, None);
    };
    if !leader.quorum_info.is_dynamic() {
        let of_leader = configs(view, Subject::Controller(leader.id())).ok();
        return (
            VOTERS,
            of_leader.and_then(|(configs, _)| Some(configs.value(VOTERS)?.to_owned())),
        );
    }
    let address = |voter: &NodeId| leader.quorum_info.nodes.iter().find(|(id, _)| id == voter);
    let addresses: Option<Vec<String>> = view.voters.iter().map(|id| Some(address(id)?.1.to_string())).collect();
    (BOOTSTRAP_SERVERS, addresses.map(|addresses| addresses.join(",")))
}

/// The restart with a corrected file is the repair. So the remedy has no precondition, which would never be met.
pub(crate) const KNOWS_RUNNING_CONTROLLER: Check = check(Definition {
    id: "knows-running-controller",
    scope: KnownBrokers,
    span: Span::Only(Moment::Stop),
    assertion: LISTS_ONLY_GONE.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "know a running controller",
    passed: "{node} knows a running controller",
    failed: "{node} can't find the quorum after a restart or an election, because its list has no \
        running controller{examples}",
    unknown: "can't tell whether {node} knows a running controller",
    because: "A broker that can't find the leader is fenced, and exits a minute after its start.",
    source: SOURCE,
    manual_steps: &[CONTROLLER_LIST, STATUS],
    remedy: Remedy::new(
        "correct-controller-list",
        "Start a controller of this list, unless you have removed it. Otherwise, restart {nodes} \
         with {config}{in_turn}. The gate stays closed until then, so check that it reports no \
         other problem.",
    )
    .config(list_all_voters)
    .when(When::Removed)
    .pace(Pace::InTurn),
});

pub const LISTS_ONLY_GONE: Signal<bool> = signal("list without a running controller", |view, node| {
    has_best(view, node, Entry::Gone)
});

pub(crate) static CONTROLLER_LIST_NOT_CHECKED: Notice = Notice {
    id: "controller-list-not-checked",
    bearing: Bearing::Requirement("node-reaches-peers"),
    find: |view, _| {
        let unidentified = stops_controller(view).then_some(Entry::Unidentified);
        let doubtful: Vec<Entry> = unidentified.into_iter().chain([Entry::Unconfirmed]).collect();
        let Some((brokers, names)) = with_best(view, dependent_brokers(view), &doubtful) else {
            return Vec::new();
        };
        warn(format!(
            "make sure that {brokers} can reach a controller that keeps running through {names}"
        ))
    },
    meaning: "No controller advertises this address in the list of a broker. It can be a load balancer, or outdated.",
    manual_steps: &[CONTROLLER_LIST, STATUS],
    advice: "Make sure that the address leads to all voters. Or list each voter in \
        controller.quorum.bootstrap.servers.",
    documentation: documentation::KRAFT_TOOLS,
};

pub(crate) fn stops_controller(view: &ClusterView<'_>) -> bool {
    let Ok(leader) = view.live_leader() else { return false };
    let stopping = view.proposal.stop.ids();
    let is_only_voter = view.voters.len() == 1 && view.voters.is_subset(&stopping);
    !is_only_voter && stopping.iter().any(|id| of_id(view, leader, *id) == Entry::Stopping)
}

/// The brokers whose best entry is one of these, and the entries of the first.
fn with_best(view: &ClusterView<'_>, brokers: Vec<Subject>, best: &[Entry]) -> Option<(String, String)> {
    let lists = brokers
        .into_iter()
        .filter_map(|broker| Some((broker, controller_list(view, broker).ok()??)));
    let (brokers, names): (Vec<_>, Vec<_>) = lists
        .filter(|(_, list)| best.contains(&list.best))
        .map(|(broker, list)| (broker, list.names))
        .unzip();
    Some((list(&brokers), names.into_iter().next()?))
}

/// The brokers whose list matters for the question: all if a running controller stops, or else those that restart.
/// Nothing helps a broker while the only voter restarts.
pub(crate) fn dependent_brokers(view: &ClusterView<'_>) -> Vec<Subject> {
    let stops_controller = stops_controller(view);
    let stop = &view.proposal.stop;
    let brokers = view.known_brokers.iter().filter(|id| !view.voters.contains(id));
    brokers
        .filter(|id| stop.restarts(**id) || stops_controller && !stop.removes(**id))
        .copied()
        .map(Subject::Broker)
        .collect()
}

pub(crate) const CONTROLLER_LIST_OUTDATED: Notice = Notice {
    id: "controller-list-outdated",
    bearing: Bearing::Effect,
    find: |view, _| {
        // Nearly all brokers have the same list.
        let mut outdated = BTreeMap::new();
        let mut brokers = KnownBrokers.resolve(view);
        brokers.retain(|broker| {
            let is_voter = broker.id().is_some_and(|id| view.voters.contains(&id));
            let key = [VOTERS, BOOTSTRAP_SERVERS].map(|name| own_value(view, *broker, name));
            let is_outdated = || LISTS_ONLY_GONE.truth(view, *broker).is_proven();
            !is_voter && *outdated.entry(key).or_insert_with(is_outdated)
        });
        let Some((brokers, names)) = with_best(view, brokers, &[Entry::Gone]) else {
            return Vec::new();
        };
        warn(format!(
            "{brokers} can't find a new leader of the quorum, because no listed controller runs ({names})"
        ))
    },
    meaning: "No controller in the list of this broker is running. The broker is fenced after the next election.",
    manual_steps: &[CONTROLLER_LIST, STATUS],
    advice: "Start a listed controller, or correct the list. kraft-check gate restart ID prints the value.",
    documentation: documentation::KRAFT_TOOLS,
};
