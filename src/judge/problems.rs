//! Root causes that a person must fix. A node that is down explains many other findings, which are left out.

use std::collections::BTreeSet;

use crate::checks::cause::CauseStatus;
use crate::checks::remedy::Remedy;
use crate::checks::shared::SAME_CLUSTER;
use crate::checks::{Check, Severity};
use crate::judge::check_result::CheckResult;
use crate::judge::outages::{Outage, outages_explain};
use crate::judge::placeholders::fill_advice;
use crate::kafka::error::is_connection_error;
use crate::probe::snapshot::{ErrorKind, NodeId};
use crate::report::text::{clause, sentence};
use crate::report::{FindingStatus, Fix, Problem};
use crate::signals::brokers::{BROKER_MODE, any_in_mode};
use crate::signals::cluster::is_one_cluster;
use crate::signals::evidence::Source;
use crate::signals::subject::{Subject, count_nodes, join, list};
use crate::signals::values::{BrokerMode, Phase};
use crate::signals::view::ClusterView;

/// The guard against nodes of two clusters.
const OTHER_CLUSTER: &str = "other-cluster";

/// Dangers first, then by severity. `outages_explain_unknown` adds the reasons for unknown values, which matter only if they decide.
pub(crate) fn problems(
    explain_unknown: bool,
    results: &[CheckResult],
    outages: &[Outage],
    view: &ClusterView<'_>,
) -> Vec<Problem> {
    let mut problems = outage_problems(outages);
    let has_outage = !outages.is_empty();
    let is_down = outages.iter().any(Outage::is_down);
    // With a wrong id, the node that has this id is missing.
    let is_explained = is_down || outages.iter().any(|outage| outage.error.kind == ErrorKind::Ambiguous);
    let explains = |check: &Check| is_explained && outages_explain(outages, check, view);
    let is_consequence = |it: &&CheckResult| {
        it.finding.status == FindingStatus::NotYet
            && it.check.severity() == Some(Severity::Critical)
            && explains(it.check)
    };
    let consequences: Vec<&CheckResult> = results.iter().filter(|it| is_down && is_consequence(it)).collect();
    if let Some(first) = problems.first_mut() {
        for consequence in &consequences {
            first.severity = Severity::Critical;
            first.message = format!("{} {}", first.message, consequence.finding.message);
        }
        if consequences.is_empty() && has_lost_quorum(outages, view) {
            first.severity = Severity::Critical;
            first.message += " The controller quorum has no majority.";
        }
        if has_lost_all_brokers(outages, view) {
            first.severity = Severity::Critical;
        }
    }
    let is_unreachable = |node: Subject| outages.iter().any(|outage| outage.node == Some(node));
    for danger in dangers(results) {
        add(&mut problems, finding_problem(danger, danger.check.severity().unwrap_or(Severity::Critical), view));
    }
    for result in results.iter().filter(|it| !is_unreachable(it.finding.subject)) {
        match result.finding.status {
            FindingStatus::NotYet => {
                if let Some(problem) = failure_problem(result, is_explained, explains, view) {
                    add(&mut problems, problem);
                }
            }
            FindingStatus::Unknown if explain_unknown && !(has_outage && can_follow_outage(result.error_kind())) => {
                add(&mut problems, unknown_problem(result, view));
            }
            _ => {}
        }
    }
    if problems.iter().any(|problem| problem.id == OTHER_CLUSTER) {
        problems.retain(|problem| problem.id == OTHER_CLUSTER);
    } else if problems.len() > 1 {
        // Without an answer, no node is expected.
        problems.retain(|problem| problem.id != ErrorKind::NoExpectation.id());
    }
    for problem in problems.iter_mut().filter(|problem| matches!(problem.fix, Fix::Text(_))) {
        if let [_, others @ ..] = problem.nodes.as_slice()
            && !others.is_empty()
        {
            problem.message = format!("{} The same applies to {}.", problem.message, list(others));
        }
    }
    let dangers: BTreeSet<&str> = dangers(results).map(|danger| danger.finding.id).collect();
    problems.sort_by_key(|problem| std::cmp::Reverse((dangers.contains(problem.id), problem.severity)));
    problems
}

const CONTROLLER_PORT: &str = "Run kraft-check where the controller port can be reached, such as in a container of the \
    same network. Or publish this port, and add -C ID@HOST:PORT.";

/// What blocks the next step. Guards outweigh checks, and nodes of two clusters outweigh every other danger.
pub(crate) fn dangers(results: &[CheckResult]) -> impl Iterator<Item = &CheckResult> {
    let weight = |it: &CheckResult| (it.finding.id == OTHER_CLUSTER, it.check.is_guard());
    let blocked = || results.iter().filter(|it| it.finding.status == FindingStatus::Blocked);
    let heaviest = blocked().map(weight).max();
    blocked().filter(move |it| Some(weight(it)) == heaviest)
}

/// One problem for all nodes with the same kind of error.
fn outage_problems(outages: &[Outage]) -> Vec<Problem> {
    let mut groups: Vec<Vec<&Outage>> = Vec::new();
    for outage in outages {
        let is_alike = |other: &&Outage| {
            other.error.kind == outage.error.kind
                && other.node.is_some() == outage.node.is_some()
                && other.responds_as_broker() == outage.responds_as_broker()
        };
        match groups.iter_mut().find(|group| group.first().is_some_and(is_alike)) {
            Some(group) => group.push(outage),
            None => groups.push(vec![outage]),
        }
    }
    groups.iter().filter_map(|group| Some(group_problem(group.first()?.error.kind, group))).collect()
}

fn group_problem(kind: ErrorKind, group: &[&Outage]) -> Problem {
    let nodes: Vec<Subject> = group.iter().filter_map(|outage| outage.node).collect();
    let addresses = group.iter().filter_map(|outage| Some(outage.endpoint.as_ref()?.to_string()));
    let names = if nodes.is_empty() { join(&addresses.collect::<Vec<_>>()) } else { list(&nodes) };
    let (one, several) = state(kind);
    let state = if group.len() == 1 || count_nodes(&nodes) == 1 { one } else { several };
    let is_running = group.iter().all(|outage| outage.responds_as_broker());
    let clause = if is_running {
        format!("this host reaches only the broker port of {}", names.replacen("controller", "node", 1))
    } else {
        format!("{names} {state}")
    };
    let reason = group.first().map_or("", |outage| &*outage.error.message);
    let message = match group {
        [Outage { node: Some(node), endpoint: Some(endpoint), .. }] if !is_running => {
            format!("{node} ({endpoint}) {state}: {reason}")
        }
        _ if nodes.is_empty() => format!("{names}: {reason}"),
        _ => format!("{clause}: {reason}"),
    };
    Problem {
        id: kind.id(),
        check: None,
        error: group.first().map(|outage| outage.error.clone()),
        severity: Severity::Error,
        nodes,
        clause,
        message: sentence(message),
        fix: match kind {
            _ if is_running => Fix::Text(CONTROLLER_PORT.to_owned()),
            ErrorKind::Ambiguous => Fix::Text("Correct the id before the @ of this address.".to_owned()),
            kind => Fix::Error(kind),
        },
    }
}

/// The predicate for one and for several nodes.
fn state(kind: ErrorKind) -> (&'static str, &'static str) {
    match kind {
        ErrorKind::NoAddress => ("isn't in the cluster", "aren't in the cluster"),
        ErrorKind::Ambiguous => ("has the wrong id", "have the wrong ids"),
        ErrorKind::Refused => ("is down", "are down"),
        ErrorKind::ConnectTimedOut | ErrorKind::TimedOut | ErrorKind::Closed => {
            ("isn't responding", "aren't responding")
        }
        ErrorKind::WrongTarget => ("is the wrong address", "are the wrong addresses"),
        ErrorKind::UnknownHost | ErrorKind::DnsFailed | ErrorKind::Unreachable => {
            ("can't be reached", "can't be reached")
        }
        _ => ("can't be queried", "can't be queried"),
    }
}

/// Whether too many controllers are down for a majority, in a cluster that depends on them.
fn has_lost_quorum(outages: &[Outage], view: &ClusterView<'_>) -> bool {
    let is_controller = |outage: &&Outage| matches!(outage.node, Some(Subject::Controller(_))) && outage.is_down();
    let down = outages.iter().filter(is_controller).count();
    let uses_quorum =
        |id: &NodeId| BROKER_MODE.read(view, Subject::Broker(*id)).is_ok_and(|mode| mode.value > BrokerMode::Zookeeper);
    view.live_leader().is_err()
        && view.phase() != Phase::GoingBack
        && down * 2 >= view.expected_controllers.len().max(1)
        && view.known_brokers.iter().any(uses_quorum)
}

fn has_lost_all_brokers(outages: &[Outage], view: &ClusterView<'_>) -> bool {
    let is_down = |id: &NodeId| outages.iter().any(|it| it.node == Some(Subject::Broker(*id)) && it.is_down());
    !view.known_brokers.is_empty() && view.known_brokers.iter().all(is_down)
}

/// `None` if the failure only means that the next step is due, or if a node that is down explains it.
fn failure_problem(
    result: &CheckResult,
    is_explained: bool,
    explains: impl Fn(&Check) -> bool,
    view: &ClusterView<'_>,
) -> Option<Problem> {
    let severity = result.check.severity().filter(|_| !explains(result.check));
    if let Some(severity) = severity {
        return Some(finding_problem(result, severity, view));
    }
    let mut causes = result.finding.causes.iter().filter_map(|cause| match &cause.status {
        CauseStatus::Confirmed(_, nodes) => Some((cause.cause.driver_condition?, nodes)),
        _ => None,
    });
    let (condition, nodes) = causes.next().filter(|_| !is_explained)?;
    let problem = finding_problem(result, condition.severity?, view);
    let fix = Fix::Text(fill_advice(condition.advice, nodes, view));
    Some(Problem { id: condition.id, nodes: nodes.clone(), fix, ..problem })
}

fn finding_problem(result: &CheckResult, severity: Severity, view: &ClusterView<'_>) -> Problem {
    let finding = &result.finding;
    let (remedy, _, subject) = safe_advice(result, view);
    let fix = fill_advice(remedy.advice, &nodes_of(subject), view);
    Problem {
        id: finding.id,
        check: Some(finding.id),
        error: result.error.as_deref().cloned(),
        severity,
        nodes: nodes_of(finding.subject),
        clause: clause(&finding.message),
        message: finding.message.clone(),
        fix: Fix::Text(fix),
    }
}

fn unknown_problem(result: &CheckResult, view: &ClusterView<'_>) -> Problem {
    let problem = finding_problem(result, Severity::Error, view);
    let Some(kind) = result.error_kind() else { return problem };
    let fix = match result.finding.evidence.as_ref().map(|evidence| &evidence.source) {
        // The text of the error is about Kafka's listeners.
        Some(Source::Page { url, .. }) if is_connection_error(kind) => {
            Fix::Text(format!("Make sure that {url} returns metrics within --page-timeout."))
        }
        _ => Fix::Error(kind),
    };
    Problem { id: kind.id(), fix, ..problem }
}

pub(crate) fn nodes_of(subject: Subject) -> Vec<Subject> {
    if matches!(subject, Subject::Quorum | Subject::Cluster) { Vec::new() } else { vec![subject] }
}

/// Whether an outage can explain why a value is unknown.
fn can_follow_outage(error_kind: Option<ErrorKind>) -> bool {
    !matches!(error_kind, Some(ErrorKind::Ambiguous | ErrorKind::Denied | ErrorKind::NotListed))
}

/// Merges problems with the same id. The first message stands for all of them.
fn add(problems: &mut Vec<Problem>, problem: Problem) {
    match problems.iter_mut().find(|other| other.id == problem.id) {
        Some(other) => add_new(&mut other.nodes, problem.nodes),
        None => problems.push(problem),
    }
}

pub(crate) fn add_new(nodes: &mut Vec<Subject>, others: Vec<Subject>) {
    for node in others {
        if !nodes.contains(&node) {
            nodes.push(node);
        }
    }
}

/// The remedy that applies, its topic for `outages_explain`, and the subject. With a mistyped `-C`, some advice would delete
/// another cluster's data.
pub(crate) fn safe_advice(result: &CheckResult, view: &ClusterView<'_>) -> (&'static Remedy, &'static str, Subject) {
    let CheckResult { finding, check, .. } = result;
    let cheaper = check.cheaper.as_ref().filter(|cheaper| (cheaper.only_where)(view));
    let remedy = cheaper.map_or(&check.remedy, |cheaper| &cheaper.remedy);
    if !remedy.deletes_data || !has_kraft_broker(view) && is_one_cluster(view) {
        (remedy, finding.id, finding.subject)
    } else {
        (&SAME_CLUSTER.remedy, SAME_CLUSTER.id, Subject::Quorum)
    }
}

/// Such a broker loses its replicas with the controllers' data, also if it is down now.
fn has_kraft_broker(view: &ClusterView<'_>) -> bool {
    let is_stopped = |id: &NodeId| {
        view.broker(*id).is_err() && view.log().is_ok_and(|log| log.broker(*id).is_some_and(|broker| !broker.migrating))
    };
    any_in_mode(view, BrokerMode::Kraft) || view.known_brokers.iter().any(is_stopped)
}
