//! Every broker needs a controller in its list that keeps running. Every gate that stops a node checks this.

use std::collections::BTreeMap;

use crate::checks::bearing::Bearing;
use crate::checks::manual_steps::{CONTROLLER_LIST, STATUS};
use crate::checks::notice::{Notice, warn};
use crate::checks::question::Question;
use crate::checks::remedies::caution::When;
use crate::checks::remedies::config_changes::own_value;
use crate::checks::remedies::{Assignments, ConfigChange, Pace, Remedy};
use crate::checks::scope::Scope::KnownBrokers;
use crate::checks::span::{Moment, Span};
use crate::checks::{Check, Definition, Failure, Severity, check, documentation};
use crate::facts::subject::{Subject, list};
use crate::facts::view::ClusterView;
use crate::signals::quorum::{BOOTSTRAP_SERVERS, VOTERS};
use crate::signals::stop::controller_lists::{
    Entry, LISTS_ONLY_GONE, LISTS_ONLY_STOPPING, complete_list, controller_list, dependent_brokers, stops_controller,
};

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
    remedy: Remedy::new("extend-controller-list", "First restart {nodes} with {config}{in_turn} ({question}).")
        .config(list_all_voters)
        .stops(Pace::InTurn)
        .refers_to(|node| Question::gate("restart").about_id(node)),
});

/// The restart with a corrected file is the repair. So the remedy has no precondition, which would never be met.
pub(crate) const KNOWS_RUNNING_CONTROLLER: Check = check(Definition {
    id: "knows-running-controller",
    scope: KnownBrokers,
    span: Span::Only(Moment::Stop),
    assertion: LISTS_ONLY_GONE.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "know a running controller",
    passed: "{node} knows a running controller",
    failed: "{node} can't find the quorum after a restart or an election, because its list has no running \
        controller{examples}",
    unknown: "can't tell whether {node} knows a running controller",
    because: "A broker that can't find the leader is fenced, and exits a minute after its start.",
    source: SOURCE,
    manual_steps: &[CONTROLLER_LIST, STATUS],
    remedy: Remedy::new(
        "correct-controller-list",
        "Start a controller of this list, unless you have removed it. Otherwise, restart {nodes} with \
         {config}{in_turn}. The gate stays closed until then, so check that it reports no other problem.",
    )
    .config(list_all_voters)
    .when(When::Removed)
    .pace(Pace::InTurn),
});

pub(crate) fn list_all_voters(view: &ClusterView<'_>, node: Subject) -> ConfigChange {
    let (property, value) = complete_list(view);
    let has_static_list = own_value(view, node, VOTERS).is_some_and(|voters| !voters.is_empty());
    let remove = if property != VOTERS && has_static_list { vec![VOTERS] } else { Vec::new() };
    ConfigChange { set: Assignments::from_iter([(property, value)]), remove, ..ConfigChange::default() }
}

/// The brokers whose best entry is one of these, and the entries of the first.
fn with_best(view: &ClusterView<'_>, brokers: Vec<Subject>, best: &[Entry]) -> Option<(String, String)> {
    let lists = brokers.into_iter().filter_map(|broker| Some((broker, controller_list(view, broker).ok()??)));
    let (brokers, names): (Vec<_>, Vec<_>) =
        lists.filter(|(_, list)| best.contains(&list.best)).map(|(broker, list)| (broker, list.names)).unzip();
    Some((list(&brokers), names.into_iter().next()?))
}

pub(crate) static CONTROLLER_LIST_NOT_CHECKED: Notice = Notice {
    id: "controller-list-not-checked",
    bearing: Bearing::Requirement("node-reaches-peers"),
    find: |view, _| {
        let unidentified = stops_controller(view).then_some(Entry::Unidentified);
        let doubtful: Vec<Entry> = unidentified.into_iter().chain([Entry::Unconfirmed]).collect();
        let Some((brokers, names)) = with_best(view, dependent_brokers(view), &doubtful) else { return Vec::new() };
        warn(format!("make sure that {brokers} can reach a controller that keeps running through {names}"))
    },
    meaning: "No controller advertises this address in the list of a broker. It can be a load balancer, or outdated.",
    manual_steps: &[CONTROLLER_LIST, STATUS],
    advice: "Make sure that the address leads to all voters. Or list each voter in controller.quorum.bootstrap.servers.",
    documentation: documentation::KRAFT_TOOLS,
};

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
        let Some((brokers, names)) = with_best(view, brokers, &[Entry::Gone]) else { return Vec::new() };
        warn(format!("{brokers} can't find a new leader of the quorum, because no listed controller runs ({names})"))
    },
    meaning: "No controller in the list of this broker is running. The broker is fenced after the next election.",
    manual_steps: &[CONTROLLER_LIST, STATUS],
    advice: "Start a listed controller, or correct the list. kraft-check gate restart ID prints the value.",
    documentation: documentation::KRAFT_TOOLS,
};
