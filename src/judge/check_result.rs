//! The result of one check for one subject.

use std::rc::Rc;

use crate::checks::Check;
use crate::checks::cause::{Cause, CauseStatus};
use crate::checks::conditions::Condition;
use crate::judge::compare::compare;
use crate::judge::placeholders::fill_finding;
use crate::probe::snapshot::{Error, ErrorKind};
use crate::report::text::sentence;
use crate::report::{Finding, FindingCause, FindingStatus, Verdict};
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;
use crate::signals::{is_hidden, measured};

#[derive(Clone)]
pub(crate) struct CheckResult {
    /// Shared, because large clusters have thousands of findings.
    pub(crate) finding: Rc<Finding>,
    pub(crate) check: &'static Check,
    /// Why the value is unknown.
    pub(crate) error: Option<Rc<Error>>,
    /// Set if a hidden value or a wrong id might conceal a danger. Only counts if everything else is complete.
    pub(crate) is_doubt: bool,
    /// Whether a second probe could show the value.
    pub(crate) is_unconfirmed: bool,
}

impl CheckResult {
    pub(crate) fn set_status(&mut self, status: FindingStatus) {
        Rc::make_mut(&mut self.finding).status = status;
    }

    pub(crate) fn skip(&mut self) {
        self.set_status(FindingStatus::Skipped);
        self.error = None;
    }

    pub(crate) fn has_passed(&self) -> bool {
        self.finding.status == FindingStatus::Pass
    }

    /// Whether the check has failed, or is unknown.
    pub(crate) fn closes_gate(&self) -> bool {
        self.finding.status < FindingStatus::Skipped
    }

    pub(crate) fn error_kind(&self) -> Option<ErrorKind> {
        self.error.as_ref().map(|error| error.kind)
    }
}

pub(crate) fn evaluate_scope(check: &'static Check, view: &ClusterView<'_>) -> Vec<CheckResult> {
    let subjects = check.scope.resolve(view);
    if subjects.is_empty() {
        let is_excused = |when: &Condition| {
            when.allows_no_subjects && (when.holds)(view, Subject::Quorum).is_ok_and(|applies| !applies.value)
        };
        let applies = !check.when.is_some_and(is_excused);
        return vec![no_subjects(check, applies)];
    }
    subjects.into_iter().map(|subject| evaluate_subject(check, view, subject)).collect()
}

/// An unknown node yields a single finding.
pub(crate) fn evaluate_node(checks: &[&'static Check], view: &ClusterView<'_>, node: Subject) -> Vec<CheckResult> {
    let node_checks = || checks.iter().copied().filter(|check| check.scope.includes(node));
    let matching = node_checks().filter(|check| check.scope.resolve(view).contains(&node));
    let results: Vec<CheckResult> = matching.map(|check| evaluate_subject(check, view, node)).collect();
    if !results.is_empty() {
        return results;
    }
    node_checks().next().or(checks.first().copied()).map(|check| unknown_node(check, node)).into_iter().collect()
}

pub(crate) fn evaluate_subject(check: &'static Check, view: &ClusterView<'_>, subject: Subject) -> CheckResult {
    let comparison = compare(&check.assertion, view, subject);
    let applies = check.when.map_or_else(|| measured(true, None), |when| (when.holds)(view, subject));
    let applies = applies.map(|applies| applies.value);
    let condition = check.when.map_or("", |when| when.text);
    let is_reported = applies.is_err() && check.when.is_some_and(|when| when.is_reported_elsewhere);
    let unknown = |reason: &str| format!("{}: {reason}", fill_finding(check.unknown, subject, &comparison));
    let (status, message) = match (&applies, comparison.holds) {
        (Ok(false), _) => (FindingStatus::Skipped, format!("not checked for {subject}: applies only {condition}")),
        (_, Some(true)) => (FindingStatus::Pass, fill_finding(check.passed, subject, &comparison)),
        (Ok(true), Some(false)) => {
            let status = if check.blocks() { FindingStatus::Blocked } else { FindingStatus::NotYet };
            (status, fill_finding(check.failed, subject, &comparison))
        }
        (Err(failure), _) if is_reported => (FindingStatus::Skipped, unknown(&failure.error.message)),
        (Err(failure), Some(false)) => {
            let reason = format!("it matters only {condition}, and that is unknown ({})", failure.error.message);
            (FindingStatus::Unknown, unknown(&reason))
        }
        (Ok(true), None) if comparison.error_kind().is_some_and(|kind| is_needed(view, kind)) => {
            (FindingStatus::Unknown, unknown(comparison.reason()))
        }
        (_, None) if !check.is_optional => (FindingStatus::Unknown, unknown(comparison.reason())),
        (_, None) => (FindingStatus::Skipped, unknown(comparison.reason())),
    };
    let applies_or_unknown = !matches!(applies, Ok(false));
    let error = comparison.error.or(applies.err().map(|failure| failure.error));
    let causes = if status == FindingStatus::NotYet { causes(check.causes, view, subject) } else { Vec::new() };
    let confirmed = causes.iter().find_map(|cause| match &cause.status {
        CauseStatus::Confirmed(proof, _) => {
            let name = format!("{subject} ");
            let proof = proof.strip_prefix(&name).map_or_else(|| proof.clone(), |rest| format!("it {rest}"));
            Some(format!("{message}, because {proof}"))
        }
        _ => None,
    });
    CheckResult {
        finding: Rc::new(Finding {
            expected: comparison.expected,
            observed: comparison.observed,
            evidence: comparison.evidence.map(Box::new),
            causes,
            ..finding(check.id, status, subject, confirmed.unwrap_or(message))
        }),
        check,
        is_unconfirmed: applies_or_unknown && error.as_ref().is_some_and(|error| error.kind == ErrorKind::NotConfirmed),
        error: error.filter(|_| status == FindingStatus::Unknown).map(Rc::new),
        is_doubt: false,
    }
}

/// Whether an unreadable optional check makes the verdict unknown. For example, a metrics endpoint is
/// optional, but must respond if it is configured. `--expect-brokers` replaces what a user isn't allowed to read.
fn is_needed(view: &ClusterView<'_>, kind: ErrorKind) -> bool {
    match kind {
        // `quorum-has-leader` reports that no controller leads.
        ErrorKind::NotConfirmed | ErrorKind::NotLoaded | ErrorKind::Unreachable => false,
        ErrorKind::Denied => view.declared.brokers.is_none(),
        kind => is_hidden(kind),
    }
}

pub(crate) fn causes(table: &'static [Cause], view: &ClusterView<'_>, subject: Subject) -> Vec<FindingCause> {
    let assessments = table.iter().map(|cause| FindingCause { cause, status: (cause.assess)(view, subject) });
    let mut causes: Vec<FindingCause> = assessments.collect();
    let is_confirmed = |cause: &FindingCause| matches!(cause.status, CauseStatus::Confirmed(..));
    if causes.iter().any(is_confirmed) {
        causes.retain(is_confirmed);
    }
    causes
}

fn no_subjects(check: &'static Check, applies: bool) -> CheckResult {
    let status = if !check.is_optional && applies { FindingStatus::Unknown } else { FindingStatus::Skipped };
    without_value(check, status, Subject::Quorum, check.scope.no_subjects_message())
}

pub(crate) fn unknown_node(check: &'static Check, node: Subject) -> CheckResult {
    let message = format!("{node} is unknown: no node lists it, and no --expect-* flag names it");
    without_value(check, FindingStatus::Unknown, node, &message)
}

pub(crate) fn without_value(
    check: &'static Check,
    status: FindingStatus,
    subject: Subject,
    message: &str,
) -> CheckResult {
    CheckResult {
        finding: Rc::new(finding(check.id, status, subject, message)),
        check,
        error: Some(Rc::new(Error::new(ErrorKind::NoExpectation, message.to_owned()))),
        is_doubt: false,
        is_unconfirmed: false,
    }
}

/// Without a value.
pub(crate) fn finding(id: &'static str, status: FindingStatus, subject: Subject, clause: impl Into<String>) -> Finding {
    Finding {
        id,
        status,
        subject,
        expected: None,
        observed: None,
        evidence: None,
        message: sentence(clause),
        causes: Vec::new(),
    }
}

/// Results with the same status keep their order. Needs no buffer as large as the findings.
pub(crate) fn worst_first(results: &mut [CheckResult]) {
    results.sort_by_cached_key(|it| it.finding.status);
}

/// The worst status decides: blocked, not yet, unknown, complete. If every check was skipped, the verdict is unknown.
pub(crate) fn verdict<'a>(results: impl IntoIterator<Item = &'a CheckResult>) -> Verdict {
    let statuses = results.into_iter().map(|it| it.finding.status);
    match statuses.filter(|status| *status != FindingStatus::Skipped).min() {
        Some(FindingStatus::Blocked) => Verdict::Blocked,
        Some(FindingStatus::NotYet) => Verdict::NotYet,
        Some(FindingStatus::Pass) => Verdict::Complete,
        Some(FindingStatus::Unknown | FindingStatus::Skipped) | None => Verdict::Unknown,
    }
}
