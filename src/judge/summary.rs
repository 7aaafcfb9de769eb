//! Clauses about the results of checks, for the answer in one sentence.

use std::collections::BTreeMap;

use crate::checks::Check;
use crate::judge::evaluated::Evaluated;
use crate::probe::snapshot::{NodeId, NodeKind};
use crate::report::summary::{Clause, Label, Summary};
use crate::report::text::clause;
use crate::report::{Finding, FindingStatus, Problem, Progress, Verdict};
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

/// The summary for a single node.
pub(crate) fn of_node(node: Subject, verdict: Verdict, evaluated: &[Evaluated], problems: &[Problem]) -> Summary {
    let status = decisive(verdict);
    let is_check = |evaluated: &&Evaluated| !evaluated.check.is_guard();
    let findings = || evaluated.iter().filter(|it| it.finding.status == status);
    // Health checks cover the whole cluster, and come first.
    let is_headline = |it: &&Evaluated| it.finding.subject == node && it.check.severity().is_none();
    let finding = match verdict {
        Verdict::Blocked => findings().next(),
        _ => findings().find(is_headline).or(findings().find(is_check)),
    };
    let problem = first_clause(problems).filter(|_| verdict == Verdict::Unknown);
    let clause = problem.or_else(|| finding.map(|evaluated| of_finding(&evaluated.finding)));
    labelled(false, verdict, clause.unwrap_or_default())
}

pub(crate) fn first_clause(problems: &[Problem]) -> Option<Clause> {
    problems.first().map(|problem| Clause { text: problem.clause.clone(), about: Some(problem.id) })
}

pub(crate) fn of_finding(finding: &Finding) -> Clause {
    Clause { text: clause(&finding.message), about: Some(finding.id) }
}

pub(crate) fn labelled(is_health: bool, verdict: Verdict, clause: Clause) -> Summary {
    let label = match verdict {
        // The text already says that something is unknown.
        Verdict::Unknown if clause.text.starts_with("can't") => return Summary::new(None, clause),
        Verdict::Complete if is_health => "Healthy",
        Verdict::NotYet if is_health => "Not healthy",
        Verdict::Complete | Verdict::Done => "Complete",
        Verdict::NotYet => "Not yet",
        Verdict::Blocked => "Blocked",
        Verdict::Unknown => "Unknown",
    };
    Summary::new(Some(Label::Verdict(label)), clause)
}

pub(crate) fn nothing_reached(view: &ClusterView<'_>) -> Option<Summary> {
    let has_brokers = view.probe.nodes_of(NodeKind::Broker).next().is_some();
    let noun = if has_brokers { "broker" } else { "controller" };
    (!view.any_response()).then(|| Summary::new(None, Clause::new(format!("can't reach any {noun}"))))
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
pub(crate) fn stage_clause(checks: &[Check], verdict: Verdict, evaluated: &[Evaluated]) -> Option<Clause> {
    let due = failing_clause(checks, evaluated).filter(|_| verdict == Verdict::NotYet);
    let headline =
        || checks.iter().find(|check| !check.scope.is_singleton()).and_then(|check| describe(check, evaluated));
    due.or_else(headline)
}

/// The first failed check that isn't a problem.
pub(crate) fn failing_clause(checks: &[Check], evaluated: &[Evaluated]) -> Option<Clause> {
    let has_failed = |check: &&Check| {
        let mut findings = evaluated.iter().map(|evaluated| &evaluated.finding);
        check.severity().is_none()
            && findings.any(|finding| finding.id == check.id && finding.status == FindingStatus::NotYet)
    };
    let is_partly_done = |check: &&Check| !check.scope.is_singleton() && of_subjects(check, evaluated).passed > 0;
    let failed = || checks.iter().filter(has_failed);
    failed().find(is_partly_done).or(failed().next()).and_then(|check| describe(check, evaluated))
}

/// Counts the nodes that pass the first check with several subjects.
pub(crate) fn progress(checks: &[&Check], evaluated: &[Evaluated]) -> Option<Progress> {
    let check = checks.iter().find(|check| !check.scope.is_singleton())?;
    let has_no_subjects =
        |evaluated: &Evaluated| evaluated.finding.id == check.id && evaluated.finding.subject == Subject::Quorum;
    let progress = of_subjects(check, evaluated);
    (progress.of > 0 && !evaluated.iter().any(has_no_subjects)).then_some(progress)
}

fn of_subjects(check: &Check, evaluated: &[Evaluated]) -> Progress {
    // A combined node counts once, and passes if both its roles do.
    let mut passes: BTreeMap<Option<NodeId>, bool> = BTreeMap::new();
    for finding in evaluated.iter().map(|evaluated| &evaluated.finding) {
        if finding.id == check.id && finding.status != FindingStatus::Skipped {
            *passes.entry(finding.subject.id()).or_insert(true) &= finding.status == FindingStatus::Pass;
        }
    }
    Progress { passed: passes.values().filter(|passes| **passes).count(), of: passes.len() }
}

fn describe(check: &Check, evaluated: &[Evaluated]) -> Option<Clause> {
    // Findings are sorted worst first.
    let worst = evaluated.iter().map(|evaluated| &evaluated.finding).find(|finding| finding.id == check.id)?;
    let Progress { passed, of: total } = of_subjects(check, evaluated);
    let is_unknown = passed == 0 && worst.status == FindingStatus::Unknown;
    if is_unknown || check.scope.is_singleton() || worst.subject == Subject::Quorum || total == 1 {
        return Some(of_finding(worst));
    }
    Some(Clause::new(format!("{} {} {}", count(passed, total), check.scope.noun(), check.predicate)))
}

/// Such as `2 of 3` or `all 3`.
pub(crate) fn count(passed: usize, total: usize) -> String {
    match (passed == total, total) {
        (true, 2) => "both".to_owned(),
        (true, _) => format!("all {total}"),
        (false, _) => format!("{passed} of {total}"),
    }
}
