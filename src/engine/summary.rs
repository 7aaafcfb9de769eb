//! Chooses the clause for the answer in one sentence, such as `Not yet: 2 of 3 brokers run KRaft`.
//!
//! The summary of a node quotes one finding whose status has decided the verdict, or the first problem if the verdict
//! is unknown. The summary of a stage describes one check: a step that is due, or else the first check with several
//! subjects. It counts the nodes that pass this check, and quotes the worst finding if a count would say nothing.
//!
//! To find the worst finding of a check, `describe` relies on results that are sorted worst first.

use std::collections::BTreeMap;

use crate::engine::check_result::CheckResult;
use crate::facts::subject::{Subject, list};
use crate::facts::truth::Truth;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::ZOOKEEPER_LOST_CLUSTER;
use crate::framework::check::{Check, Failure};
use crate::probe::snapshot::{NodeId, NodeKind};
use crate::report::summary::{Clause, Label, Summary};
use crate::report::{FindingStatus, Problem, Progress, Verdict};

/// The summary for a single node.
pub(crate) fn summarize_node(
    node: Subject,
    verdict: Verdict,
    results: &[CheckResult],
    problems: &[Problem],
) -> Summary {
    let clause = match first_clause(problems) {
        Some(problem) if verdict == Verdict::Unknown => Some(problem),
        _ => headline_result(node, verdict, results).map(|result| result.finding.clause()),
    };
    summarize(verdict, clause.unwrap_or_default())
}

/// The result that the summary of a node quotes. It has the status that has decided the verdict.
fn headline_result(node: Subject, verdict: Verdict, results: &[CheckResult]) -> Option<&CheckResult> {
    let status = decisive(verdict);
    let mut deciding = results.iter().filter(|result| result.finding.status == status);
    if verdict == Verdict::Blocked {
        return deciding.next();
    }
    // Health checks come first in the results, but they cover the whole cluster. So a step of the node is preferred.
    let own_step = deciding
        .clone()
        .find(|result| result.finding.subject == node && result.check.severity().is_none());
    own_step.or_else(|| deciding.find(|result| !result.check.is_guard()))
}

pub(crate) fn first_clause(problems: &[Problem]) -> Option<Clause> {
    problems.first().map(|problem| problem.clause.clone())
}

pub(crate) fn summarize(verdict: Verdict, clause: Clause) -> Summary {
    let label = match verdict {
        Verdict::Unknown if clause.says_unknown => return Summary::new(None, clause),
        Verdict::Complete | Verdict::Done => "Complete",
        Verdict::NotYet => "Not yet",
        Verdict::Blocked => "Blocked",
        Verdict::Unknown => "Unknown",
    };
    Summary::new(Some(Label::Verdict(label)), clause)
}

pub(crate) fn summarize_health(verdict: Verdict, clause: Clause) -> Summary {
    match verdict {
        Verdict::Complete => Summary::new(Some(Label::Verdict("Healthy")), clause),
        Verdict::NotYet => Summary::new(Some(Label::Verdict("Not healthy")), clause),
        _ => summarize(verdict, clause),
    }
}

/// The summary for a probe in which no node has responded. `None` if any node has.
pub(crate) fn no_response(view: &ClusterView<'_>) -> Option<Summary> {
    if view.any_response() {
        return None;
    }
    let has_brokers = view.probe.nodes_of(NodeKind::Broker).next().is_some();
    let noun = if has_brokers { "broker" } else { "controller" };
    let is_lost = ZOOKEEPER_LOST_CLUSTER.truth(view, Subject::Cluster).is_proven();
    let cause = if is_lost {
        ", and ZooKeeper has lost this cluster"
    } else {
        ""
    };
    Some(Summary::new(
        None,
        Clause::new(format!("can't reach any {noun}{cause}")),
    ))
}

/// The status of the findings that lead to this verdict.
fn decisive(verdict: Verdict) -> FindingStatus {
    match verdict {
        Verdict::Complete | Verdict::Done => FindingStatus::Pass,
        Verdict::NotYet => FindingStatus::NotYet,
        Verdict::Unknown => FindingStatus::Unknown,
        Verdict::Blocked => FindingStatus::Blocked,
    }
}

/// Describes how far the stage is: the first step that is due, or else the number of nodes that have taken it.
pub(crate) fn stage_clause(checks: &[Check], verdict: Verdict, results: &[CheckResult]) -> Option<Clause> {
    if verdict == Verdict::NotYet
        && let Some(due) = failing_clause(checks, results)
    {
        return Some(due);
    }
    let headline = checks.iter().find(|check| !check.scope.is_singleton())?;
    describe(headline, results)
}

pub(crate) fn failing_clause(checks: &[Check], results: &[CheckResult]) -> Option<Clause> {
    describe(due_step(checks, results)?, results)
}

/// Like [`failing_clause`], and names the nodes that remain if others have taken the step.
pub(crate) fn clause_with_remaining(checks: &[Check], results: &[CheckResult]) -> Option<Clause> {
    let check = due_step(checks, results)?;
    let clause = describe(check, results)?;
    if !is_partly_done(check, results) {
        return Some(clause);
    }
    let open = results
        .iter()
        .filter(|result| result.finding.id == check.id && result.closes_gate())
        .filter(|result| result.before_outage.is_none_or(Truth::is_ruled_out));
    let mut remaining: Vec<Subject> = open.map(|result| result.finding.subject).collect();
    remaining.sort_unstable();
    Some(Clause::new(format!("{}. Remaining: {}", clause.text, list(&remaining))))
}

/// The first step that some nodes have already taken, or else the first step that is due.
fn due_step<'a>(checks: &'a [Check], results: &[CheckResult]) -> Option<&'a Check> {
    let due = || checks.iter().filter(|check| is_due_step(check, results));
    due()
        .find(|check| is_partly_done(check, results))
        .or_else(|| due().next())
}

/// Whether the check has failed, and its failure isn't a problem.
fn is_due_step(check: &Check, results: &[CheckResult]) -> bool {
    check.severity().is_none()
        && results
            .iter()
            .any(|result| result.finding.id == check.id && result.has_failed())
}

fn is_partly_done(check: &Check, results: &[CheckResult]) -> bool {
    !check.scope.is_singleton() && count_passed(check, results).passed > 0
}

/// Counts the nodes that have taken the step, or else those that pass the first check with several subjects.
pub(crate) fn progress(checks: &[&Check], results: &[CheckResult]) -> Option<Progress> {
    let node_checks = || checks.iter().filter(|check| !check.scope.is_singleton());
    let check = node_checks()
        .find(|check| check.failure == Failure::StepDue)
        .or_else(|| node_checks().next())?;
    let progress = count_passed(check, results);
    if progress.of == 0 || has_no_subjects(check, results) {
        return None;
    }
    Some(progress)
}

/// If no node is known for a check about nodes, its only result is about the quorum.
fn has_no_subjects(check: &Check, results: &[CheckResult]) -> bool {
    results
        .iter()
        .any(|result| result.finding.id == check.id && result.finding.subject == Subject::Quorum)
}

fn count_passed(check: &Check, results: &[CheckResult]) -> Progress {
    // A combined node counts once, and passes if both its roles do.
    let mut passes: BTreeMap<Option<NodeId>, bool> = BTreeMap::new();
    for result in results {
        let finding = &result.finding;
        if finding.id == check.id && finding.status != FindingStatus::Skipped {
            let has_passed = result.has_passed() || result.before_outage == Some(Truth::True);
            *passes.entry(finding.subject.id()).or_insert(true) &= has_passed;
        }
    }
    Progress {
        passed: passes.values().filter(|passes| **passes).count(),
        of: passes.len(),
    }
}

/// Counts the nodes that pass the check, or quotes its worst finding if a count would say nothing.
fn describe(check: &Check, results: &[CheckResult]) -> Option<Clause> {
    // Findings are sorted worst first.
    let worst = results
        .iter()
        .map(|result| &result.finding)
        .find(|finding| finding.id == check.id)?;
    let Progress { passed, of: total } = count_passed(check, results);
    let is_unknown = passed == 0 && worst.status == FindingStatus::Unknown;
    if is_unknown || check.scope.is_singleton() || worst.subject == Subject::Quorum || total == 1 {
        return Some(worst.clause());
    }
    let count_absent = |before| {
        let of_check = results.iter().filter(|result| result.finding.id == check.id);
        of_check.filter(|result| result.before_outage == Some(before)).count()
    };
    let predicate = match check.last_known {
        Some(last_known) if count_absent(Truth::True) > 0 => last_known.predicate,
        _ => check.predicate,
    };
    let noun = check.scope.noun();
    let text = if count_absent(Truth::Unknown) == 0 {
        format!("{} {noun} {predicate}", count(passed, total))
    } else {
        let absent = [Truth::True, Truth::Unknown, Truth::False].map(count_absent);
        let responding = count(passed - count_absent(Truth::True), total - absent.iter().sum::<usize>());
        format!("{responding} responding {noun} {}", check.predicate)
    };
    Some(Clause::new(text))
}

/// Words a count, such as `2 of 3`, `both` or `all 3`.
pub(crate) fn count(passed: usize, total: usize) -> String {
    if passed != total || total < 2 {
        format!("{passed} of {total}")
    } else if total == 2 {
        "both".to_owned()
    } else {
        format!("all {total}")
    }
}
