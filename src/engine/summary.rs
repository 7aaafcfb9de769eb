//! Clauses about the results of checks, for the answer in one sentence.

use std::collections::BTreeMap;

use crate::engine::check_result::CheckResult;
use crate::facts::subject::Subject;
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
    let status = decisive(verdict);
    let is_check = |it: &&CheckResult| !it.check.is_guard();
    let findings = || results.iter().filter(|it| it.finding.status == status);
    // Health checks cover the whole cluster, and come first.
    let is_headline = |it: &&CheckResult| it.finding.subject == node && it.check.severity().is_none();
    let finding = match verdict {
        Verdict::Blocked => findings().next(),
        _ => findings().find(is_headline).or(findings().find(is_check)),
    };
    let problem = first_clause(problems).filter(|_| verdict == Verdict::Unknown);
    let clause = problem.or_else(|| finding.map(|it| it.finding.clause()));
    summarize(verdict, clause.unwrap_or_default())
}

pub(crate) fn first_clause(problems: &[Problem]) -> Option<Clause> {
    problems.first().map(|problem| problem.clause.clone())
}

pub(crate) fn summarize(verdict: Verdict, clause: Clause) -> Summary {
    let label = match verdict {
        Verdict::Unknown if clause.names_doubt => return Summary::new(None, clause),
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

pub(crate) fn no_response(view: &ClusterView<'_>) -> Option<Summary> {
    let has_brokers = view.probe.nodes_of(NodeKind::Broker).next().is_some();
    let noun = if has_brokers { "broker" } else { "controller" };
    let is_lost = ZOOKEEPER_LOST_CLUSTER.truth(view, Subject::Cluster).is_proven();
    let cause = if is_lost {
        ", and ZooKeeper has lost this cluster"
    } else {
        ""
    };
    (!view.any_response()).then(|| Summary::new(None, Clause::new(format!("can't reach any {noun}{cause}"))))
}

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
    let due = failing_clause(checks, results).filter(|_| verdict == Verdict::NotYet);
    let headline = || {
        checks
            .iter()
            .find(|check| !check.scope.is_singleton())
            .and_then(|check| describe(check, results))
    };
    due.or_else(headline)
}

/// The first failed check that isn't a problem.
pub(crate) fn failing_clause(checks: &[Check], results: &[CheckResult]) -> Option<Clause> {
    let has_failed = |check: &&Check| {
        let mut findings = results.iter().map(|it| &it.finding);
        check.severity().is_none()
            && findings.any(|finding| finding.id == check.id && finding.status == FindingStatus::NotYet)
    };
    let is_partly_done = |check: &&Check| !check.scope.is_singleton() && count_passed(check, results).passed > 0;
    let failed = || checks.iter().filter(has_failed);
    failed()
        .find(is_partly_done)
        .or(failed().next())
        .and_then(|check| describe(check, results))
}

/// Counts the nodes that have taken the step, or else those that pass the first check with several subjects.
pub(crate) fn progress(checks: &[&Check], results: &[CheckResult]) -> Option<Progress> {
    let of_nodes = || checks.iter().filter(|check| !check.scope.is_singleton());
    let check = of_nodes()
        .find(|check| check.failure == Failure::StepDue)
        .or_else(|| of_nodes().next())?;
    let has_no_subjects = |it: &CheckResult| it.finding.id == check.id && it.finding.subject == Subject::Quorum;
    let progress = count_passed(check, results);
    (progress.of > 0 && !results.iter().any(has_no_subjects)).then_some(progress)
}

fn count_passed(check: &Check, results: &[CheckResult]) -> Progress {
    // A combined node counts once, and passes if both its roles do.
    let mut passes: BTreeMap<Option<NodeId>, bool> = BTreeMap::new();
    for finding in results.iter().map(|it| &it.finding) {
        if finding.id == check.id && finding.status != FindingStatus::Skipped {
            *passes.entry(finding.subject.id()).or_insert(true) &= finding.status == FindingStatus::Pass;
        }
    }
    Progress {
        passed: passes.values().filter(|passes| **passes).count(),
        of: passes.len(),
    }
}

fn describe(check: &Check, results: &[CheckResult]) -> Option<Clause> {
    // Findings are sorted worst first.
    let worst = results
        .iter()
        .map(|it| &it.finding)
        .find(|finding| finding.id == check.id)?;
    let Progress { passed, of: total } = count_passed(check, results);
    let is_unknown = passed == 0 && worst.status == FindingStatus::Unknown;
    if is_unknown || check.scope.is_singleton() || worst.subject == Subject::Quorum || total == 1 {
        return Some(worst.clause());
    }
    Some(Clause::new(format!(
        "{} {} {}",
        count(passed, total),
        check.scope.noun(),
        check.predicate
    )))
}

/// Such as `2 of 3` or `all 3`.
pub(crate) fn count(passed: usize, total: usize) -> String {
    match (passed == total, total) {
        (true, 2) => "both".to_owned(),
        (true, _) => format!("all {total}"),
        (false, _) => format!("{passed} of {total}"),
    }
}
