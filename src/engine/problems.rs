//! Finds the root causes that a person must fix. A node that is down explains many other findings, which are left out.
//!
//! `find_problems` collects the problems in this order:
//!
//! 1. Outages. Nodes that can't be queried for the same reason share one problem.
//! 2. Dangers, which are the heaviest of the blocked results.
//! 3. Failed checks and, if the verdict is unknown, the reasons for unknown values, unless an outage explains them.
//! 4. A ZooKeeper that is wrong or can't be read, if there is any other problem.
//!
//! From step 2 on, a problem is merged into an earlier one with the same id. At the end, mere consequences are removed,
//! and the rest is sorted: dangers first, then by severity. The sort is stable, so the order above breaks ties.

use std::collections::BTreeSet;

use crate::engine::check_result::CheckResult;
use crate::engine::outages::outages_explain;
use crate::engine::safe_remedy::fix;
use crate::facts::control::BROKER_NEEDS_QUORUM;
use crate::facts::course::Leadership;
use crate::facts::evidence::Source;
use crate::facts::node::Life;
use crate::facts::outages::{Outage, lone_rejection};
use crate::facts::statements::is_given_up;
use crate::facts::subject::{Subject, count_nodes, join, list, list_processes};
use crate::facts::users::{nodes_of, own_user_at};
use crate::facts::values::Phase;
use crate::facts::view::ClusterView;
use crate::framework::remedy::RemedyKind;
use crate::framework::severity::Severity;
use crate::kafka::security::user::Identity;
use crate::probe::contact::Contact;
use crate::probe::snapshot::{Error, ErrorKind, Node, NodeId, NodeKind};
use crate::report::action::Action;
use crate::report::summary::Clause;
use crate::report::text::sentence;
use crate::report::{Blame, FindingStatus, Fix, Presence, Problem, Verdict};
use crate::rules::purposes::{self, MixUp};
use crate::rules::restarts::outages::{
    CHECK_METRICS_ENDPOINT, CHECK_SLOW_NODE, CHECK_START_OR_FIREWALL, CONFIGURE_FOR_CONTROLLERS, CORRECT_ID_OF_ADDRESS,
    CORRECT_LISTENER, FIND_OTHER_PROCESS, NAME_BROKER_ADDRESSES, REACH_CONTROLLER_PORT, RESTART_HANGING_NODE,
    SEPARATE_ADDRESSES, START,
};
use crate::rules::restarts::start_obstacles::if_start_fails;
use crate::rules::restarts::transition::WAIT_FOR_PROCESS;
use crate::rules::topics::reported::brokers_without_replicas;
use crate::text::shell;

/// Returns the dangers first, and then the other problems by severity.
pub(crate) fn find_problems(
    verdict: Verdict,
    results: &[CheckResult],
    outages: &[Outage],
    view: &ClusterView<'_>,
) -> Vec<Problem> {
    let mut problems = outage_problems(results, outages, view);
    let outage_count = problems.len();
    for danger in dangers(results) {
        let severity = danger.check.severity().unwrap_or(Severity::Critical);
        add(&mut problems, finding_problem(danger, severity, fix(danger, view)));
    }
    for result in without_outages(results, outages) {
        let problem = match result.finding.status {
            FindingStatus::NotYet if verdict == Verdict::Blocked && result.check.remedy.kind == RemedyKind::Wait => {
                None
            }
            FindingStatus::NotYet => failure_problem(result, outages, view),
            FindingStatus::Unknown if verdict == Verdict::Unknown => unknown_problem(result, outages, view),
            _ => None,
        };
        if let Some(problem) = problem {
            add(&mut problems, problem);
        }
    }
    // Without ZooKeeper, the other problems can't be repaired.
    if !problems.is_empty() {
        for result in results.iter().filter(|result| lacks_zookeeper(result)) {
            if let Some(problem) = unknown_problem(result, &[], view) {
                add(&mut problems, problem);
            }
        }
    }
    problems.iter_mut().skip(outage_count).for_each(mention_other_nodes);
    keep_root_causes(&mut problems);
    raise_causes(&mut problems, results);
    let dangers: BTreeSet<&str> = dangers(results).map(|danger| danger.finding.id).collect();
    problems.sort_by_key(|problem| std::cmp::Reverse((dangers.contains(problem.id), problem.severity)));
    problems
}

fn lacks_zookeeper(result: &CheckResult) -> bool {
    match result.error_kind() {
        Some(ErrorKind::WrongZookeeper) => true,
        Some(ErrorKind::ZookeeperFailed) => {
            result.check.remedy.kind == RemedyKind::StartZookeeper && result.closes_gate()
        }
        _ => false,
    }
}

/// A cause is as severe as its worst symptom, so that it stays ahead of it.
fn raise_causes(problems: &mut [Problem], results: &[CheckResult]) {
    for symptom in results.iter().filter(|result| result.has_failed()) {
        let Some(severity) = symptom.check.severity() else {
            continue;
        };
        for cause in problems.iter_mut().filter(|problem| is_cause_of(problem, symptom)) {
            cause.severity = cause.severity.max(severity);
        }
    }
}

fn is_cause_of(problem: &Problem, symptom: &CheckResult) -> bool {
    symptom.check.symptom_of.iter().any(|cause| cause.id == problem.id)
}

/// The outage of a node stands for all its findings, except for the doubts about its file and its disk.
fn without_outages<'r>(
    results: &'r [CheckResult],
    outages: &[Outage],
) -> impl Iterator<Item = &'r CheckResult> + use<'r> {
    let nodes: BTreeSet<Subject> = outages.iter().filter_map(|outage| outage.node).collect();
    let unnamed = outages.iter().filter(|outage| outage.is_unnamed_controller);
    let checks: BTreeSet<&'static str> = unnamed.map(Outage::check).collect();
    results.iter().filter(move |result| {
        let is_about_node = nodes.contains(&result.finding.subject) && result.error_kind() != Some(ErrorKind::NotTried);
        !is_about_node && !checks.contains(result.check.id)
    })
}

/// Removes the problems that only follow from another one. A mix-up of clusters replaces all other problems.
fn keep_root_causes(problems: &mut Vec<Problem>) {
    let explains_expiry = problems
        .iter()
        .any(|problem| purposes::explains_expired_certificate(problem.id));
    if explains_expiry {
        problems.retain(|problem| !is_expired_controller_certificate(problem));
    }
    let mix_up = problems
        .iter()
        .map(|problem| problem.id)
        .find(|id| MixUp::of(id) != MixUp::None);
    if let Some(cause) = mix_up {
        problems.retain(|problem| problem.id == cause);
    } else if problems.len() > 1 {
        // If no node responds, no node is expected either. That is a consequence of the other problem.
        problems.retain(|problem| problem.id != ErrorKind::NoExpectation.id());
    }
}

fn is_expired_controller_certificate(problem: &Problem) -> bool {
    problem.id == ErrorKind::TlsExpired.id() && problem.nodes.iter().any(|node| matches!(node, Subject::Controller(_)))
}

/// The message of a check only names the first node that has failed it, so this adds the others.
fn mention_other_nodes(problem: &mut Problem) {
    if let (Fix::Advice(_), [_, others @ ..]) = (&problem.fix, problem.nodes.as_slice())
        && !others.is_empty()
    {
        problem.message = format!("{} The same applies to {}.", problem.message, list(others));
    }
}

/// The blocked results with the highest weight.
pub(crate) fn dangers(results: &[CheckResult]) -> impl Iterator<Item = &CheckResult> {
    let blocked = || {
        results
            .iter()
            .filter(|result| result.finding.status == FindingStatus::Blocked)
    };
    let heaviest = blocked().map(danger_weight).max();
    blocked().filter(move |result| Some(danger_weight(result)) == heaviest)
}

/// Guards outweigh checks, and nodes of two clusters outweigh every other danger.
fn danger_weight(result: &CheckResult) -> (MixUp, bool) {
    (MixUp::of(result.finding.id), result.check.is_guard())
}

/// One problem for all nodes with the same kind of error. The first one also names what the outages do to clients.
fn outage_problems(results: &[CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Vec<Problem> {
    let mut problems: Vec<Problem> = group_alike(outages)
        .iter()
        .filter_map(|group| Some(group_problem(group.first()?, group, view)))
        .collect();
    let consequences = critical_consequences(results, outages, view);
    if let Some(first) = problems.first_mut()
        && (!consequences.is_empty() || has_lost_all_brokers(outages, view))
    {
        first.severity = Severity::Critical;
        for symptom in critical_symptoms(results, outages, view) {
            first.topics.extend(symptom.finding.topics.iter().cloned());
        }
        for consequence in &consequences {
            first.message.push(' ');
            first.message.push_str(consequence);
        }
    }
    problems
}

fn group_alike(outages: &[Outage]) -> Vec<Vec<&Outage>> {
    let mut groups: Vec<Vec<&Outage>> = Vec::new();
    for outage in outages {
        let alike = groups
            .iter_mut()
            .find(|group| group.first().is_some_and(|other| is_alike(outage, other)));
        match alike {
            Some(group) => group.push(outage),
            None => groups.push(vec![outage]),
        }
    }
    groups
}

fn is_alike(one: &Outage, other: &Outage) -> bool {
    one.id() == other.id()
        && one.is_unnamed_controller == other.is_unnamed_controller
        && Presence::of(one.life) == Presence::of(other.life)
        && one.node.is_some() == other.node.is_some()
        && one.registered_at.is_some() == other.registered_at.is_some()
        && one.responds_as_broker() == other.responds_as_broker()
}

/// The sentences about critical failures that the nodes which are down explain, such as offline partitions.
fn critical_consequences(results: &[CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Vec<String> {
    if !outages.iter().any(|outage| outage.life.may_have_failed()) {
        return Vec::new();
    }
    let messages: Vec<String> = critical_symptoms(results, outages, view)
        .map(|result| result.finding.message())
        .collect();
    if messages.is_empty() && has_lost_quorum(outages, view) {
        vec!["The controller quorum has no majority.".to_owned()]
    } else {
        messages
    }
}

fn critical_symptoms<'a>(
    results: &'a [CheckResult],
    outages: &[Outage],
    view: &ClusterView<'_>,
) -> impl Iterator<Item = &'a CheckResult> {
    results.iter().filter(|result| {
        result.finding.status == FindingStatus::NotYet
            && result.check.severity() == Some(Severity::Critical)
            && outages_explain(outages, result.check, view)
    })
}

/// A ZooKeeper broker registers before it opens its port.
fn may_hang_in_start(node: Subject, view: &ClusterView<'_>) -> bool {
    view.contact(node) == Contact::Refused && brokers_without_replicas(view).any(|id| node == Subject::Broker(id))
}

/// The problem of outages that are alike. `first` is the first outage of `group`.
fn group_problem(first: &Outage, group: &[&Outage], view: &ClusterView<'_>) -> Problem {
    let nodes: Vec<Subject> = group.iter().filter_map(|outage| outage.node).collect();
    let (clause, message) = describe_group(first, group, &nodes);
    let fix = group_fix(first, group, &nodes, view);
    Problem {
        id: first.id(),
        check: first.naming_check(),
        error: Some(first.error.clone()),
        severity: Severity::Error,
        nodes,
        topics: BTreeSet::new(),
        clause: Clause {
            about: Some(first.id()),
            ..Clause::new(clause)
        },
        message: sentence(message),
        fix,
        blame: Blame::None,
    }
}

/// Names the nodes of the group, or their addresses if no id is known.
fn name_group(first: &Outage, group: &[&Outage], nodes: &[Subject]) -> String {
    let names = if nodes.is_empty() {
        let addresses = group
            .iter()
            .filter_map(|outage| Some(outage.endpoint.as_ref()?.to_string()));
        join(&addresses.collect::<Vec<_>>())
    } else {
        list(nodes)
    };
    if !first.is_unnamed_controller {
        names
    } else if group.len() == 1 {
        format!("the controller at {names}")
    } else {
        format!("the controllers at {names}")
    }
}

/// Returns the clause for the summary, and the message, which also has the error.
fn describe_group(first: &Outage, group: &[&Outage], nodes: &[Subject]) -> (String, String) {
    let names = name_group(first, group, nodes);
    let (one, several) = state(first);
    let state = if group.len() == 1 || count_nodes(nodes) == 1 {
        one
    } else {
        several
    };
    let is_running = group.iter().all(|outage| outage.responds_as_broker());
    let clause = if is_running {
        format!("this host reaches only the broker port of {}", list_processes(nodes))
    } else {
        format!("{names} {state}")
    };
    let reason = &first.error.message;
    let message = if let (Some(node), Some(endpoint)) = (&first.node, &first.endpoint)
        && !is_running
    {
        if group.len() == 1 {
            format!("{node} ({endpoint}) {state}: {reason}")
        } else if first.life.is_out_of_reach() && first.contact().is_network_failure() {
            format!("{clause}: {reason} (for example {endpoint})")
        } else {
            format!("{clause}: {reason}")
        }
    } else if nodes.is_empty() && !first.is_unnamed_controller {
        format!("{names}: {reason}")
    } else {
        format!("{clause}: {reason}")
    };
    (clause, message)
}

fn group_fix(first: &Outage, group: &[&Outage], nodes: &[Subject], view: &ClusterView<'_>) -> Fix {
    let alias = group
        .iter()
        .find_map(|outage| Some((outage.node?.id()?, outage.alias.as_ref()?)));
    if let Some((id, address)) = alias {
        let example = format!("{id}@{address}");
        return Action::plain(&NAME_BROKER_ADDRESSES)
            .with("example", shell::quote(&example))
            .into();
    }
    if group.iter().all(|outage| outage.responds_as_broker()) {
        return Action::plain(&REACH_CONTROLLER_PORT).into();
    }
    let rejects_alone = |node: &Subject| matches!(node, Subject::Controller(id) if lone_rejection(view, *id).is_some());
    match first.error.kind {
        _ if first.registered_at.is_some() => Action::new(&FIND_OTHER_PROCESS, nodes, view).into(),
        _ if first.life == Life::StartsOrStops => Action::new(&WAIT_FOR_PROCESS, nodes, view).into(),
        _ if nodes.first().is_some_and(rejects_alone) => Action::new(&CORRECT_LISTENER, nodes, view).into(),
        ErrorKind::Unreachable if first.node.is_some_and(|node| may_hang_in_start(node, view)) => {
            Action::plain(&CHECK_START_OR_FIREWALL)
                .with_cautions([if_start_fails(nodes, view).about(nodes.to_vec())])
                .into()
        }
        ErrorKind::NoAddress if first.life == Life::Hangs => Action::new(&RESTART_HANGING_NODE, nodes, view).into(),
        ErrorKind::NoAddress => Action::new(&START, nodes, view).into(),
        ErrorKind::Ambiguous if first.node.is_some() => Action::plain(&SEPARATE_ADDRESSES).into(),
        ErrorKind::Ambiguous => Action::plain(&CORRECT_ID_OF_ADDRESS).into(),
        ErrorKind::TlsExpected | ErrorKind::TlsNotSpoken | ErrorKind::SaslExpected | ErrorKind::SaslNotSpoken
            if first.kind == NodeKind::Controller && view.any_responds(NodeKind::Broker) =>
        {
            Action::plain(&CONFIGURE_FOR_CONTROLLERS).into()
        }
        kind => Fix::Error(kind),
    }
}

/// The predicate for one and for several nodes.
fn state(outage: &Outage) -> (&'static str, &'static str) {
    match outage.error.kind {
        _ if outage.registered_at.is_some() => {
            ("is registered at another address", "are registered at other addresses")
        }
        _ if outage.life.seems_stopped() => ("is down", "are down"),
        _ if outage.life == Life::StartsOrStops => ("is starting or stopping", "are starting or stopping"),
        ErrorKind::Ambiguous if outage.node.is_some() => ("has the wrong address", "have the wrong addresses"),
        ErrorKind::Ambiguous => ("has the wrong id", "have the wrong ids"),
        _ if matches!(outage.contact(), Contact::Silent | Contact::Cut) => ("isn't responding", "aren't responding"),
        ErrorKind::WrongTarget => ("is the wrong address", "are the wrong addresses"),
        _ if outage.contact().is_network_failure() => ("can't be reached", "can't be reached"),
        _ => ("can't be queried", "can't be queried"),
    }
}

/// Whether the controllers among these nodes have cost the majority, in a cluster that depends on them.
fn has_lost_quorum(outages: &[Outage], view: &ClusterView<'_>) -> bool {
    matches!(view.leadership(), Leadership::NoMajority(_))
        && outages.iter().any(|outage| outage.kind == NodeKind::Controller)
        && view.phase() != Phase::GoingBack
        && BROKER_NEEDS_QUORUM.truth(view, Subject::Cluster).is_proven()
}

fn has_lost_all_brokers(outages: &[Outage], view: &ClusterView<'_>) -> bool {
    !view.known_brokers.is_empty() && view.known_brokers.iter().all(|id| may_be_down(*id, outages))
}

fn may_be_down(broker: NodeId, outages: &[Outage]) -> bool {
    outages
        .iter()
        .any(|outage| outage.node == Some(Subject::Broker(broker)) && outage.life.may_have_failed())
}

/// `None` if the failure only means that the next step is due, or if a node that is down explains it.
fn failure_problem(result: &CheckResult, outages: &[Outage], view: &ClusterView<'_>) -> Option<Problem> {
    let lacks_node = is_node_missing(outages);
    if let Some(severity) = result.check.severity() {
        let is_explained = lacks_node && outages_explain(outages, result.check, view);
        if !is_explained {
            return Some(finding_problem(result, severity, fix(result, view)));
        }
    }
    if lacks_node {
        return None;
    }
    // The failure is still a problem if Kafka's migration driver waits for a condition that has a severity.
    let (condition, nodes) = result.finding.unmet_driver_condition()?;
    let problem = finding_problem(result, condition.severity?, Action::new(&condition.remedy, nodes, view));
    Some(Problem {
        nodes: nodes.to_vec(),
        ..problem.renamed(condition.remedy.id)
    })
}

pub(crate) fn finding_problem(result: &CheckResult, severity: Severity, fix: Action) -> Problem {
    Problem {
        check: Some(result.finding.id),
        error: result.error.as_deref().cloned(),
        ..Problem::new(&result.finding, severity, fix)
    }
}

/// `None` if an outage explains why the value is unknown.
pub(crate) fn unknown_problem(result: &CheckResult, outages: &[Outage], view: &ClusterView<'_>) -> Option<Problem> {
    let has_own_cause = matches!(
        result.error_kind(),
        Some(
            ErrorKind::Ambiguous
                | ErrorKind::Denied
                | ErrorKind::NotListed
                | ErrorKind::NotTried
                | ErrorKind::OutOfTime
                | ErrorKind::WrongZookeeper
        )
    );
    if !outages.is_empty() && !has_own_cause {
        return None;
    }
    let problem = finding_problem(result, Severity::Error, fix(result, view));
    let Some(kind) = result.error_kind() else {
        return Some(problem);
    };
    // The usual fix would be to start a broker that a person has given up.
    let has_given_up = view.known_brokers.iter().any(|id| is_given_up(view, *id));
    if has_given_up && result.finding.subject.id().is_none() && is_lost_broker(result, view) {
        return Some(problem);
    }
    if let Some(node) = slow_node(result, view) {
        return Some(Problem {
            nodes: vec![node],
            message: format!("{} {}", sentence(format!("{node} is slow")), problem.message),
            fix: Action::new(&CHECK_SLOW_NODE, &[node], view).into(),
            ..problem.renamed(kind.id())
        });
    }
    let fix = match result.finding.evidence.as_ref().map(|evidence| &evidence.source) {
        // The usual fix for this error is about Kafka's listeners, and doesn't fit a metrics endpoint.
        Some(Source::Metrics { url, .. }) if Contact::after(kind).is_connection_failure() => {
            Action::plain(&CHECK_METRICS_ENDPOINT).with("url", url).into()
        }
        _ => Fix::Error(kind),
    };
    let message = match refused_user(result, view) {
        Some(user) => format!("{} {user}", problem.message),
        None => problem.message.clone(),
    };
    Some(Problem {
        message,
        fix,
        ..problem.renamed(kind.id())
    })
}

fn is_lost_broker(result: &CheckResult, view: &ClusterView<'_>) -> bool {
    let endpoint = result.finding.evidence.as_ref().and_then(|it| it.endpoint.as_ref());
    let mut brokers = view.probe.nodes_of(NodeKind::Broker);
    brokers.any(|node| Some(&node.endpoint) == endpoint && Contact::of(node).is_connection_failure())
}

/// Names the user whom a node has denied a request. The sentence follows one about "this user".
fn refused_user(result: &CheckResult, view: &ClusterView<'_>) -> Option<String> {
    let place = match result.error_kind()? {
        ErrorKind::SuperUserRequired => NodeKind::Controller,
        ErrorKind::Denied => {
            let is_refusal = |error: Option<&Error>| error.is_some_and(|it| it.kind == ErrorKind::Denied);
            let endpoint = result.finding.evidence.as_ref().and_then(|it| it.endpoint.as_ref());
            let is_source = |node: &&Node| match endpoint {
                Some(endpoint) => *endpoint == node.endpoint,
                None => is_refusal(node.configs.result.as_ref().err()),
            };
            view.nodes().map(|(_, node)| node).find(is_source)?.node_kind
        }
        _ => return None,
    };
    let user = own_user_at(view, place).filter(|user| user.identity != Identity::Hidden)?;
    let name = user.principal().unwrap_or_else(|| user.to_string());
    Some(format!("At {}, that is {name}.", nodes_of(place)))
}

/// The node whose response came too late, although it has answered other requests. Its address is right, then.
fn slow_node(result: &CheckResult, view: &ClusterView<'_>) -> Option<Subject> {
    let evidence = result
        .finding
        .evidence
        .as_ref()
        .filter(|_| result.error_kind().map(Contact::after) == Some(Contact::Silent))?;
    let mut nodes = view.nodes().filter(|(_, node)| node.responds());
    nodes
        .find(|(_, node)| Some(&node.endpoint) == evidence.endpoint.as_ref())?
        .0
}

/// With a wrong id in an address, the node that has this id is missing too.
fn is_node_missing(outages: &[Outage]) -> bool {
    outages
        .iter()
        .any(|outage| outage.life.may_have_failed() || outage.error.kind == ErrorKind::Ambiguous)
}

/// Merges problems with the same id. The first message stands for all of them.
fn add(problems: &mut Vec<Problem>, problem: Problem) {
    match problems.iter_mut().find(|other| other.id == problem.id) {
        Some(other) => {
            add_new(&mut other.nodes, problem.nodes);
            other.topics.extend(problem.topics);
        }
        None => problems.push(problem),
    }
}

pub(crate) fn add_new<T: PartialEq>(items: &mut Vec<T>, new_items: impl IntoIterator<Item = T>) {
    for item in new_items {
        if !items.contains(&item) {
            items.push(item);
        }
    }
}
