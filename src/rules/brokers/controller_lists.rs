//! Every broker has a controller in its list that keeps running. Every gate that stops a node checks this.
//!
//! The list is `controller.quorum.bootstrap.servers`, or else `controller.quorum.voters`. A broker finds the active
//! controller only through this list: at its start, and after each election.
//!
//! `controller_list` judges a list in three steps:
//!
//! 1. Find the controller behind each entry: by its id in a static quorum, and otherwise by its address.
//! 2. Rate the entry as an `Entry`, from `Gone` to `Running`.
//! 3. Keep the best rating, because one working entry is enough for the broker.
//!
//! The best rating decides what is reported:
//!
//! - `Gone` fails `knows-running-controller`, and causes the warning `controller-list-outdated`.
//! - `Stopping` fails `knows-other-controller`.
//! - `Unconfirmed` and `Unidentified` prove nothing, so they can only cause the warning `controller-list-not-checked`.
//! - `Running` needs no action.

use std::collections::BTreeMap;

use crate::facts::identity::is_one_name;
use crate::facts::is_hidden;
use crate::facts::leader::Leader;
use crate::facts::mode::uses_plain_zookeeper;
use crate::probe::contact::Contact;
use crate::rules::documentation;
use crate::rules::manual_steps::{CONTROLLER_LIST, STATUS};
use crate::rules::prelude::*;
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
})
.start_excuses(Excuse::Doubt);

/// Whether the question stops the last running controller in the list of the node. The example names the entries.
pub const LISTS_ONLY_STOPPING: Signal<bool> = signal("list with only controllers that stop", |view, node| {
    has_best_entry(view, node, Entry::Stopping)
});

fn has_best_entry(view: &ClusterView<'_>, node: Subject, best: Entry) -> Known<Measurement<bool>> {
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

/// Rates the list of this node. `None` if it has no list, or while the quorum has no leader, which other checks report.
pub(crate) fn controller_list(view: &ClusterView<'_>, node: Subject) -> Known<Option<ControllerList>> {
    let Ok(leader) = view.live_leader() else {
        return Ok(None);
    };
    if view.node(node).is_err() || node.id().is_some_and(|id| uses_plain_zookeeper(view, id).is_proven()) {
        return Ok(None);
    }
    let configs = match configs(view, node) {
        Ok((configs, _)) => configs,
        Err(failure) if is_hidden(failure.error.kind) => return Err(failure),
        Err(_) => return Ok(None),
    };
    Ok(rate_list(view, leader, configs))
}

/// `None` if the list is empty.
fn rate_list(view: &ClusterView<'_>, leader: &Leader<'_>, configs: &Configs) -> Option<ControllerList> {
    let mut best = None;
    let mut last_stopping = None;
    let mut names = Vec::new();
    for (listed_id, address) in entries(configs) {
        let id = controller_behind(view, leader, listed_id, &address);
        let mut entry = match id {
            Some(id) => rate_controller(view, leader, id),
            None => rate_address(view, leader, &address),
        };
        if view.proposal.stop.is_in_turn() && entry == Entry::Stopping {
            // If two controllers of the list stop one after the other, one of them is always running.
            if last_stopping.is_some_and(|other| other != id) {
                entry = Entry::Running;
            }
            last_stopping = Some(id);
        }
        best = best.max(Some(entry));
        if entry == Entry::Running {
            break;
        }
        names.push(match id {
            Some(id) => Subject::Controller(id).to_string(),
            None => address.to_string(),
        });
    }
    Some(ControllerList {
        best: best?,
        names: join(&names),
    })
}

/// The rating of a node's list of controllers.
pub(crate) struct ControllerList {
    pub(crate) best: Entry,
    /// The entries before the first running one, such as `controller 3001 and c4:9093`.
    pub(crate) names: String,
}

/// Kafka prefers `controller.quorum.bootstrap.servers`, whose entries have no id.
fn entries(configs: &Configs) -> impl Iterator<Item = (Option<NodeId>, Endpoint)> {
    let has_servers = configs.value(BOOTSTRAP_SERVERS).is_some();
    configs.controllers().filter(move |(id, _)| id.is_none() == has_servers)
}

/// The id of the controller that an entry leads to. A dynamic quorum ignores the ids in the list.
fn controller_behind(
    view: &ClusterView<'_>,
    leader: &Leader<'_>,
    listed_id: Option<NodeId>,
    address: &Endpoint,
) -> Option<NodeId> {
    match listed_id {
        Some(id) if !leader.quorum_info.is_dynamic() => Some(id),
        _ => advertised_by(view, leader, address),
    }
}

/// The controller that advertises this address. Voters come first, because a registration outlives its controller.
fn advertised_by(view: &ClusterView<'_>, leader: &Leader<'_>, address: &Endpoint) -> Option<NodeId> {
    let voters = leader.quorum_info.nodes.iter().map(|(id, endpoint)| (*id, endpoint));
    let registrations = view.log().into_iter().flat_map(|log| &log.records.controllers);
    let registered = registrations.flat_map(|controller| {
        let listeners = controller.listeners.iter();
        listeners.map(|listener| (controller.id, &listener.endpoint))
    });
    let is_same = |other: &Endpoint| other.port == address.port && is_one_name(&other.host, &address.host);
    voters
        .chain(registered)
        .find(|(_, endpoint)| is_same(endpoint))
        .map(|(id, _)| id)
}

/// Rates an address that no controller advertises. A refused connection only proves something if this host reaches the
/// leader at the address that the nodes use.
fn rate_address(view: &ClusterView<'_>, leader: &Leader<'_>, address: &Endpoint) -> Entry {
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

/// Rates a known controller. An observer is as good as a voter, because it also names the leader to a broker.
fn rate_controller(view: &ClusterView<'_>, leader: &Leader<'_>, id: NodeId) -> Entry {
    let is_down = view.life(Subject::Controller(id)).seems_offline();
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

/// The change that puts all voters into the list of this node.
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

/// The property in which a node lists the controllers, and a value with all voters. The value is `None` if unknown.
pub(crate) fn complete_list(view: &ClusterView<'_>) -> (&'static str, Option<String>) {
    let Ok(leader) = view.live_leader() else {
        return (BOOTSTRAP_SERVERS, None);
    };
    if leader.quorum_info.is_dynamic() {
        (BOOTSTRAP_SERVERS, voter_addresses(view, leader))
    } else {
        (VOTERS, static_voters(view, leader))
    }
}

/// The value of `controller.quorum.voters` on the leader.
fn static_voters(view: &ClusterView<'_>, leader: &Leader<'_>) -> Option<String> {
    let (configs, _) = configs(view, Subject::Controller(leader.id())).ok()?;
    configs.value(VOTERS).map(ToOwned::to_owned)
}

/// The addresses of all voters, separated by commas. `None` if the leader doesn't report one of them.
fn voter_addresses(view: &ClusterView<'_>, leader: &Leader<'_>) -> Option<String> {
    let mut addresses = Vec::new();
    for voter in &view.voters {
        let (_, address) = leader.quorum_info.nodes.iter().find(|(id, _)| id == voter)?;
        addresses.push(address.to_string());
    }
    Some(addresses.join(","))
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
})
.start_excuses(Excuse::Doubt);

pub const LISTS_ONLY_GONE: Signal<bool> = signal("list without a running controller", |view, node| {
    has_best_entry(view, node, Entry::Gone)
});

pub(crate) static CONTROLLER_LIST_NOT_CHECKED: Notice = Notice {
    id: "controller-list-not-checked",
    bearing: Bearing::Requirement("node-reaches-peers"),
    find: |view, _| warn_of_unchecked_lists(view),
    meaning: "No controller advertises this address in the list of a broker. It can be a load balancer, or outdated.",
    manual_steps: &[CONTROLLER_LIST, STATUS],
    advice: "Make sure that the address leads to all voters. Or list each voter in \
        controller.quorum.bootstrap.servers.",
    documentation: documentation::KRAFT_TOOLS,
};

fn warn_of_unchecked_lists(view: &ClusterView<'_>) -> Vec<WarningText> {
    // An unidentified address responds now. It only matters if it might lead to a controller that stops.
    let at_risk: &[Entry] = if stops_controller(view) {
        &[Entry::Unidentified, Entry::Unconfirmed]
    } else {
        &[Entry::Unconfirmed]
    };
    let Some(Affected { brokers, names }) = with_best_entry(view, dependent_brokers(view), at_risk) else {
        return Vec::new();
    };
    warn(format!(
        "make sure that {brokers} can reach a controller that keeps running through {names}"
    ))
}

/// Whether the question stops a running controller. The only voter doesn't count, because no list helps a broker then.
pub(crate) fn stops_controller(view: &ClusterView<'_>) -> bool {
    let Ok(leader) = view.live_leader() else { return false };
    let stopping = view.proposal.stop.ids();
    let is_only_voter = view.voters.len() == 1 && view.voters.is_subset(&stopping);
    !is_only_voter
        && stopping
            .iter()
            .any(|id| rate_controller(view, leader, *id) == Entry::Stopping)
}

/// The parts of a warning about the lists of some brokers.
struct Affected {
    /// The brokers, such as `brokers 1 and 2`.
    brokers: String,
    /// The entries in the list of the first broker.
    names: String,
}

/// Describes the candidates whose best entry has one of these ratings. `None` if there is no such broker.
fn with_best_entry(view: &ClusterView<'_>, candidates: Vec<Subject>, ratings: &[Entry]) -> Option<Affected> {
    let mut brokers = Vec::new();
    let mut first_names = None;
    for broker in candidates {
        let Ok(Some(ControllerList { best, names })) = controller_list(view, broker) else {
            continue;
        };
        if ratings.contains(&best) {
            brokers.push(broker);
            first_names.get_or_insert(names);
        }
    }
    Some(Affected {
        brokers: list(&brokers),
        names: first_names?,
    })
}

/// The brokers whose list matters for the question: those that restart and, if a running controller stops, all that
/// stay in the cluster. Brokers that are also voters are left out.
pub(crate) fn dependent_brokers(view: &ClusterView<'_>) -> Vec<Subject> {
    let stops_controller = stops_controller(view);
    let stop = &view.proposal.stop;
    view.known_brokers
        .iter()
        .copied()
        .filter(|id| !view.voters.contains(id))
        .filter(|id| stop.restarts(*id) || (stops_controller && !stop.removes(*id)))
        .map(Subject::Broker)
        .collect()
}

pub(crate) const CONTROLLER_LIST_OUTDATED: Notice = Notice {
    id: "controller-list-outdated",
    bearing: Bearing::Effect,
    find: |view, _| warn_of_outdated_lists(view),
    meaning: "No controller in the list of this broker is running. The broker is fenced after the next election.",
    manual_steps: &[CONTROLLER_LIST, STATUS],
    advice: "Start a listed controller, or correct the list. kraft-check gate restart ID prints the value.",
    documentation: documentation::KRAFT_TOOLS,
};

fn warn_of_outdated_lists(view: &ClusterView<'_>) -> Vec<WarningText> {
    let outdated = brokers_with_outdated_list(view);
    let Some(Affected { brokers, names }) = with_best_entry(view, outdated, &[Entry::Gone]) else {
        return Vec::new();
    };
    warn(format!(
        "{brokers} can't find a new leader of the quorum, because no listed controller runs ({names})"
    ))
}

/// The brokers whose list has no running controller. Brokers that are also voters are left out.
fn brokers_with_outdated_list(view: &ClusterView<'_>) -> Vec<Subject> {
    // Nearly all brokers have the same list, so each distinct list is rated only once.
    let mut is_outdated_by_list = BTreeMap::new();
    let mut outdated = Vec::new();
    for broker in KnownBrokers.resolve(view) {
        if broker.id().is_some_and(|id| view.voters.contains(&id)) {
            continue;
        }
        let own_list = [VOTERS, BOOTSTRAP_SERVERS].map(|name| own_value(view, broker, name));
        let is_outdated = *is_outdated_by_list
            .entry(own_list)
            .or_insert_with(|| LISTS_ONLY_GONE.truth(view, broker).is_proven());
        if is_outdated {
            outdated.push(broker);
        }
    }
    outdated
}
