//! Evaluates guards. A guard only blocks if two probes find it on the same subject.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::rc::Rc;

use crate::engine::check_result::{CheckResult, causes, finding, without_value};
use crate::engine::compare::{Outcome, compare};
use crate::engine::placeholders::fill_finding;
use crate::facts::identity::node_error;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::check::Check;
use crate::probe::snapshot::{Error, ErrorKind, Node};
use crate::report::{Finding, FindingStatus};

const ONE_PROBE: Error = Error {
    kind: ErrorKind::NotConfirmed,
    message: Cow::Borrowed("only one probe reported this"),
};

/// Evaluates the guard for its subjects, including those that only the earlier probe found. If the guard rules out
/// every subject, a single result says so.
pub(crate) fn find_danger(guard: &'static Check, last: &ClusterView<'_>) -> Vec<CheckResult> {
    let mut subjects: BTreeSet<Subject> = guard.scope.resolve(last).into_iter().collect();
    subjects.extend(last.earlier.iter().flat_map(|view| guard.scope.resolve(view)));
    let findings: Vec<CheckResult> = subjects
        .iter()
        .filter_map(|subject| evaluate_guard(guard, last, *subject))
        .collect();
    if findings.is_empty() && !subjects.is_empty() {
        let passed = without_value(guard, FindingStatus::Pass, Subject::Cluster, guard.passed);
        return vec![CheckResult { error: None, ..passed }];
    }
    findings
}

pub(crate) fn triggers_for_any(guard: &Check, view: &ClusterView<'_>) -> bool {
    guard
        .scope
        .resolve(view)
        .into_iter()
        .any(|subject| has_triggered(&compare(&guard.assertion, view, subject)))
}

fn has_triggered(outcome: &Outcome) -> bool {
    outcome.holds == Some(false)
}

/// `None` if the guard rules this subject out.
fn evaluate_guard(guard: &'static Check, last: &ClusterView<'_>, subject: Subject) -> Option<CheckResult> {
    let now = compare(&guard.assertion, last, subject);
    let before = last
        .earlier
        .as_ref()
        .map(|view| compare(&guard.assertion, view, subject))
        .filter(has_triggered);
    let danger = |outcome: &Outcome| fill_finding(guard.failed, subject, outcome);
    let unconfirmed = |outcome: &Outcome| format!("{} ({})", danger(outcome), ONE_PROBE.message);
    let may_hide_danger = now.holds.is_none() && before.is_none() && now.is_hidden && !is_declared_gone(subject, last);
    let (status, message, evidence) = match (before, now.holds) {
        (Some(_), Some(false)) => (FindingStatus::Blocked, danger(&now), now.evidence),
        (None, Some(false)) => (FindingStatus::Unknown, unconfirmed(&now), now.evidence),
        (Some(before), None) => (FindingStatus::Unknown, unconfirmed(&before), before.evidence),
        (_, Some(true)) => return None,
        (None, None) if may_hide_danger => (
            FindingStatus::Unknown,
            format!(
                "{}: {}",
                fill_finding(guard.unknown, subject, &now),
                reason(&now, subject, last)
            ),
            None,
        ),
        _ => (
            FindingStatus::Skipped,
            format!("not checked for {subject}: a required value is unknown"),
            None,
        ),
    };
    let is_unknown = status == FindingStatus::Unknown;
    let has_causes = !may_hide_danger && status != FindingStatus::Skipped;
    Some(CheckResult {
        finding: Rc::new(Finding {
            evidence: evidence.map(Box::new),
            says_unknown: may_hide_danger,
            topics: now.topics.into_iter().collect(),
            causes: if has_causes {
                causes(guard.causes, last, subject)
            } else {
                Vec::new()
            },
            ..finding(guard.id, status, subject, message)
        }),
        check: guard,
        listed: None,
        before_outage: None,
        accepted_by: None,
        error: is_unknown.then(|| match now.error {
            Some(error) if may_hide_danger => Rc::new(error),
            _ => Rc::new(ONE_PROBE),
        }),
        may_hide_danger,
        is_unconfirmed: false,
    })
}

/// Names the node that didn't respond, if that isn't the subject of the guard.
fn reason(outcome: &Outcome, subject: Subject, view: &ClusterView<'_>) -> String {
    let is_source = |node: &Node| outcome.error.is_some() && node_error(node) == outcome.error;
    let source = view.nodes().find(|(_, node)| is_source(node));
    match source {
        Some((Some(other), _)) if view.node(subject).is_ok() => format!("{other}: {}", outcome.reason()),
        _ => outcome.reason().to_owned(),
    }
}

/// A broker that was removed can be registered forever, and doesn't respond any more.
fn is_declared_gone(subject: Subject, view: &ClusterView<'_>) -> bool {
    let declared = view.declared.brokers.as_ref();
    matches!(subject, Subject::Broker(id) if declared.is_some_and(|declared| !declared.contains(&id)))
}
