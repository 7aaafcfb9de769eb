//! Root causes that a person must fix. A node that is down explains many other findings, which are left out.

use std::collections::BTreeSet;

use crate::checks::Severity;
use crate::checks::certificates::CERTIFICATES_VALID;
use crate::checks::guards::{OTHER_CLUSTER, SEPARATE_QUORUMS};
use crate::checks::remedy::Remedy;
use crate::checks::shared::SAME_CLUSTER;
use crate::checks::shared::remedies::START_ZOOKEEPER;
use crate::judge::check_result::CheckResult;
use crate::judge::outages::{Outage, outages_explain};
use crate::judge::placeholders::fill_advice;
use crate::kafka::error::is_connection_error;
use crate::probe::snapshot::{ErrorKind, NodeId};
use crate::report::text::{clause, sentence};
use crate::report::{FindingStatus, Fix, Problem, Verdict};
use crate::signals::brokers::{BROKER_MODE, any_in_mode};
use crate::signals::cluster::is_one_cluster;
use crate::signals::evidence::Source;
use crate::signals::subject::{Subject, count_nodes, join, list};
use crate::signals::values::{BrokerMode, Phase};
use crate::signals::view::ClusterView;

/// Dangers first, then by severity. The reasons for unknown values are only problems if `verdict` is unknown.
pub(crate) fn find_problems(
    verdict: Verdict,
    results: &[CheckResult],
    outages: &[Outage],
    view: &ClusterView<'_>,
) -> Vec<Problem> {
    let mut problems = outage_problems(results, outages, view);
    let of_outages = problems.len();
    for danger in dangers(results) {
        add(&mut problems, finding_problem(danger, danger.check.severity().unwrap_or(Severity::Critical), view));
    }
    for result in results.iter().filter(|it| !outages.iter().any(|outage| stands_for(outage, it))) {
        let problem = match result.finding.status {
            FindingStatus::NotYet => failure_problem(result, outages, view),
            FindingStatus::Unknown if verdict == Verdict::Unknown => unknown_problem(result, outages, view),
            _ => None,
        };
        if let Some(problem) = problem {
            add(&mut problems, problem);
        }
    }
    // A silent ZooKeeper prevents the repair of the other problems.
    if !problems.is_empty() {
        let of_zookeeper = results.iter().filter(|it| it.check.remedy.id == START_ZOOKEEPER.id && it.closes_gate());
        let silent = of_zookeeper.filter(|it| it.error_kind() == Some(ErrorKind::ZookeeperFailed));
        for problem in silent.filter_map(|result| unknown_problem(result, &[], view)) {
            add(&mut problems, problem);
        }
    }
    problems.iter_mut().skip(of_outages).for_each(mention_other_nodes);
    keep_root_causes(&mut problems);
    let dangers: BTreeSet<&str> = dangers(results).map(|danger| danger.finding.id).collect();
    problems.sort_by_key(|problem| std::cmp::Reverse((dangers.contains(problem.id), problem.severity)));
    problems
}

/// The outage of a node stands for all its findings.
fn stands_for(outage: &Outage, result: &CheckResult) -> bool {
    outage.node == Some(result.finding.subject) || outage.is_unnamed_controller && outage.check() == result.check.id
}

/// Every other finding then mixes the facts of several clusters. The last one is the more precise cause.
const MIXED_CLUSTERS: [&str; 2] = [OTHER_CLUSTER.id, SEPARATE_QUORUMS.id];

fn keep_root_causes(problems: &mut Vec<Problem>) {
    if problems.iter().any(|problem| problem.id == CERTIFICATES_VALID.id) {
        let is_controller = |node: &Subject| matches!(node, Subject::Controller(_));
        problems.retain(|problem| problem.id != ErrorKind::TlsExpired.id() || !problem.nodes.iter().any(is_controller));
    }
    if let Some(cause) = problems.iter().map(|problem| problem.id).find(|id| MIXED_CLUSTERS.contains(id)) {
        problems.retain(|problem| problem.id == cause);
    } else if problems.len() > 1 {
        // If no node responds, no node is expected either. That is a consequence of the other problem.
        problems.retain(|problem| problem.id != ErrorKind::NoExpectation.id());
    }
}

/// The message of a check is about the first node that has failed it.
fn mention_other_nodes(problem: &mut Problem) {
    if let (Fix::Text(_), [_, others @ ..]) = (&problem.fix, problem.nodes.as_slice())
        && !others.is_empty()
    {
        problem.message = format!("{} The same applies to {}.", problem.message, list(others));
    }
}

const CONTROLLER_PORT: &str = "Run kraft-check where the controller port can be reached, such as in a container of the \
    same network. Or publish this port, and add -C ID@HOST:PORT.";

/// What blocks the next step. Guards outweigh checks, and nodes of two clusters outweigh every other danger.
pub(crate) fn dangers(results: &[CheckResult]) -> impl Iterator<Item = &CheckResult> {
    let weight = |it: &CheckResult| (MIXED_CLUSTERS.iter().position(|id| *id == it.finding.id), it.check.is_guard());
    let blocked = || results.iter().filter(|it| it.finding.status == FindingStatus::Blocked);
    let heaviest = blocked().map(weight).max();
    blocked().filter(move |it| Some(weight(it)) == heaviest)
}

/// One problem for all nodes with the same kind of error. The first one also names what the outages do to clients.
fn outage_problems(results: &[CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Vec<Problem> {
    let mut groups: Vec<Vec<&Outage>> = Vec::new();
    for outage in outages {
        match groups.iter_mut().find(|group| group.first().is_some_and(|other| is_alike(outage, other))) {
            Some(group) => group.push(outage),
            None => groups.push(vec![outage]),
        }
    }
    let mut problems: Vec<Problem> =
        groups.iter().filter_map(|group| Some(group_problem(group.first()?, group))).collect();
    let consequences = critical_consequences(results, outages, view);
    if let Some(first) =
        problems.first_mut().filter(|_| !consequences.is_empty() || has_lost_all_brokers(outages, view))
    {
        first.severity = Severity::Critical;
        first.message.extend(consequences.into_iter().flat_map(|consequence| [" ", consequence]));
    }
    problems
}

fn is_alike(one: &Outage, other: &Outage) -> bool {
    one.id() == other.id()
        && one.is_unnamed_controller == other.is_unnamed_controller
        && one.node.is_some() == other.node.is_some()
        && one.responds_as_broker() == other.responds_as_broker()
}

/// The sentences about critical failures that the nodes which are down explain, such as offline partitions.
fn critical_consequences<'a>(results: &'a [CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Vec<&'a str> {
    if !outages.iter().any(Outage::is_down) {
        return Vec::new();
    }
    let critical = results.iter().filter(|it| {
        it.finding.status == FindingStatus::NotYet
            && it.check.severity() == Some(Severity::Critical)
            && outages_explain(outages, it.check, view)
    });
    let messages: Vec<&str> = critical.map(|it| it.finding.message.as_str()).collect();
    if messages.is_empty() && has_lost_quorum(outages, view) {
        vec!["The controller quorum has no majority."]
    } else {
        messages
    }
}

fn group_problem(first: &Outage, group: &[&Outage]) -> Problem {
    let kind = first.error.kind;
    let nodes: Vec<Subject> = group.iter().filter_map(|outage| outage.node).collect();
    let addresses = group.iter().filter_map(|outage| Some(outage.endpoint.as_ref()?.to_string()));
    let names = if nodes.is_empty() { join(&addresses.collect::<Vec<_>>()) } else { list(&nodes) };
    let names = match (first.is_unnamed_controller, group.len()) {
        (false, _) => names,
        (true, 1) => format!("the controller at {names}"),
        (true, _) => format!("the controllers at {names}"),
    };
    let (one, several) = state(kind);
    let state = if group.len() == 1 || count_nodes(&nodes) == 1 { one } else { several };
    let is_running = group.iter().all(|outage| outage.responds_as_broker());
    let clause = if is_running {
        format!("this host reaches only the broker port of {}", names.replacen("controller", "node", 1))
    } else {
        format!("{names} {state}")
    };
    let reason = &first.error.message;
    let message = match group {
        [Outage { node: Some(node), endpoint: Some(endpoint), .. }] if !is_running => {
            format!("{node} ({endpoint}) {state}: {reason}")
        }
        _ if nodes.is_empty() && !first.is_unnamed_controller => format!("{names}: {reason}"),
        _ => format!("{clause}: {reason}"),
    };
    Problem {
        id: first.id(),
        check: first.is_missing().then(|| first.check()),
        error: Some(first.error.clone()),
        severity: Severity::Error,
        nodes,
        clause,
        message: sentence(message),
        fix: match kind {
            _ if is_running => Fix::Text(CONTROLLER_PORT.to_owned()),
            ErrorKind::NoAddress => Fix::Text(format!("Start {names} before you restart another node.")),
            ErrorKind::Ambiguous => Fix::Text("Correct the id before the @ of this address.".to_owned()),
            kind => Fix::Error(kind),
        },
    }
}

/// The predicate for one and for several nodes.
fn state(kind: ErrorKind) -> (&'static str, &'static str) {
    match kind {
        ErrorKind::Ambiguous => ("has the wrong id", "have the wrong ids"),
        ErrorKind::Refused | ErrorKind::NoAddress => ("is down", "are down"),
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
fn failure_problem(result: &CheckResult, outages: &[Outage], view: &ClusterView<'_>) -> Option<Problem> {
    let is_explained = is_node_missing(outages);
    let severity = result.check.severity().filter(|_| !(is_explained && outages_explain(outages, result.check, view)));
    if let Some(severity) = severity {
        return Some(finding_problem(result, severity, view));
    }
    let (condition, nodes) = result.finding.unmet_driver_condition().filter(|_| !is_explained)?;
    let problem = finding_problem(result, condition.severity?, view);
    let fix = Fix::Text(fill_advice(condition.advice, nodes, view));
    Some(Problem { id: condition.id, nodes: nodes.to_vec(), fix, ..problem })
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

/// `None` if an outage explains why the value is unknown.
fn unknown_problem(result: &CheckResult, outages: &[Outage], view: &ClusterView<'_>) -> Option<Problem> {
    let has_own_cause =
        matches!(result.error_kind(), Some(ErrorKind::Ambiguous | ErrorKind::Denied | ErrorKind::NotListed));
    if !outages.is_empty() && !has_own_cause {
        return None;
    }
    let problem = finding_problem(result, Severity::Error, view);
    let Some(kind) = result.error_kind() else { return Some(problem) };
    let fix = match result.finding.evidence.as_ref().map(|evidence| &evidence.source) {
        // The text of the error is about Kafka's listeners.
        Some(Source::Page { url, .. }) if is_connection_error(kind) => {
            Fix::Text(format!("Make sure that {url} returns metrics within --page-timeout."))
        }
        _ => Fix::Error(kind),
    };
    Some(Problem { id: kind.id(), fix, ..problem })
}

pub(crate) fn nodes_of(subject: Subject) -> Vec<Subject> {
    if matches!(subject, Subject::Quorum | Subject::Cluster) { Vec::new() } else { vec![subject] }
}

/// With a wrong id in an address, the node that has this id is missing too.
fn is_node_missing(outages: &[Outage]) -> bool {
    outages.iter().any(|outage| outage.is_down() || outage.error.kind == ErrorKind::Ambiguous)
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

/// The remedy that applies, its topic for `explain`, and its subject. A remedy that deletes data needs proof that all
/// nodes belong to one cluster, because a mistyped `-C` would otherwise delete the data of another cluster.
pub(crate) fn safe_advice(result: &CheckResult, view: &ClusterView<'_>) -> (&'static Remedy, &'static str, Subject) {
    let CheckResult { finding, check, .. } = result;
    let cheaper = check.cheaper.as_ref().filter(|cheaper| (cheaper.only_where)(view));
    let remedy = cheaper.map_or(&check.remedy, |cheaper| &cheaper.remedy);
    let remedy = remedy.unless.iter().find(|it| (it.only_where)(view)).map_or(remedy, |it| &it.remedy);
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
