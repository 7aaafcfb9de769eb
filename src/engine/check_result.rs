//! The result of one check for one subject.

use std::rc::Rc;
use std::sync::Arc;

use crate::engine::compare::{Outcome, compare};
use crate::engine::placeholders::fill_finding;
use crate::facts::is_hidden;
use crate::facts::listed::Listed;
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::view::ClusterView;
use crate::framework::cause::{Cause, CauseStatus, Proof};
use crate::framework::check::{Check, Failure};
use crate::framework::condition::Condition;
use crate::framework::risk::Covers;
use crate::probe::snapshot::{Error, ErrorKind, Waiver};
use crate::report::{Finding, FindingCause, FindingStatus, Verdict};
use crate::rules::purposes;

#[derive(Clone)]
pub(crate) struct CheckResult {
    /// The answers share each finding, because large clusters have thousands of them.
    pub(crate) finding: Rc<Finding>,
    pub(crate) check: &'static Check,
    /// Why the value is unknown.
    pub(crate) error: Option<Rc<Error>>,
    /// Whether a hidden value or a wrong id might conceal a danger. That only counts if everything else is complete.
    pub(crate) may_hide_danger: bool,
    /// Whether a second probe could show the value.
    pub(crate) is_unconfirmed: bool,
    /// Whether a broker that doesn't respond passed the check before. `None` for any other subject, and for a check
    /// without [`Check::last_known`].
    pub(crate) before_outage: Option<Truth>,
    /// What an acceptance of this result would cover.
    pub(crate) listed: Option<Arc<Listed>>,
    /// The value of `--accept` because of which this result is skipped.
    pub(crate) accepted_by: Option<Waiver>,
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

    /// Whether the check has failed in a way that waiting or a step can change.
    pub(crate) fn has_failed(&self) -> bool {
        self.finding.status == FindingStatus::NotYet
    }

    /// Whether the check only fails because an earlier step hasn't been taken.
    pub(crate) fn is_step_due(&self) -> bool {
        self.has_failed() && self.check.failure == Failure::StepDue
    }

    /// Whether the check has failed, or is unknown.
    pub(crate) fn closes_gate(&self) -> bool {
        self.finding.status < FindingStatus::Skipped
    }

    /// What a person must accept, so that this result no longer closes the gate.
    pub(crate) fn waiver(&self) -> Option<Waiver> {
        waiver(
            self.check,
            self.finding.status,
            self.finding.subject,
            self.listed.as_deref(),
        )
    }

    pub(crate) fn error_kind(&self) -> Option<ErrorKind> {
        self.error.as_ref().map(|error| error.kind)
    }

    /// Whether the value is only unknown because `--zookeeper` names another cluster, or `--timeout` is too short. So
    /// neither the remedy nor the acceptance of the check applies.
    pub(crate) fn has_wrong_flag(&self) -> bool {
        matches!(
            self.error_kind(),
            Some(ErrorKind::WrongZookeeper | ErrorKind::OutOfTime)
        )
    }
}

fn waiver(check: &Check, status: FindingStatus, subject: Subject, listed: Option<&Listed>) -> Option<Waiver> {
    let uncovered = match status {
        FindingStatus::Blocked | FindingStatus::NotYet => Covers::Doubt,
        FindingStatus::Unknown => Covers::Failure,
        FindingStatus::Skipped | FindingStatus::Pass => return None,
    };
    let whole = check.waiver()?.of_node(subject.id());
    let waiver = listed.map_or(whole, |it| Waiver::Coded {
        check: whole.id(),
        code: it.code,
    });
    (check.risk?.covers != Some(uncovered)).then_some(waiver)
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
    subjects
        .into_iter()
        .map(|subject| evaluate_subject(check, view, subject))
        .collect()
}

/// Evaluates the checks that apply to this node. If no response lists the node, a single result says so.
pub(crate) fn evaluate_node(checks: &[&'static Check], view: &ClusterView<'_>, node: Subject) -> Vec<CheckResult> {
    let node_checks = || checks.iter().copied().filter(|check| check.scope.includes(node));
    let matching = node_checks().filter(|check| check.scope.resolve(view).contains(&node));
    let mut results: Vec<CheckResult> = matching.map(|check| evaluate_subject(check, view, node)).collect();
    // Unless the step of the node is known to be due, the checks of the cluster say what comes first.
    let steps = || {
        results
            .iter()
            .map(|it| it.check)
            .filter(|check| check.failure == Failure::StepDue)
    };
    if steps().next().is_some() && !steps().any(|check| matches!(Applies::read(check, view, node), Applies::Yes)) {
        let of_cluster = checks.iter().filter(|check| check.scope.is_singleton());
        results.extend(of_cluster.flat_map(|check| evaluate_scope(check, view)));
    }
    if !results.is_empty() {
        return results;
    }
    node_checks()
        .next()
        .or(checks.first().copied())
        .map(|check| unknown_node(check, node))
        .into_iter()
        .collect()
}

/// A result that a person has accepted is skipped, whichever question evaluates the check.
pub(crate) fn evaluate_subject(check: &'static Check, view: &ClusterView<'_>, subject: Subject) -> CheckResult {
    let outcome = compare(&check.assertion, view, subject);
    let applies = Applies::read(check, view, subject);
    let (status, text) = decide(check, &applies, &outcome, view);
    let says_unknown = matches!(text, Text::Unknown(_));
    let message = match text {
        Text::Passed => fill_finding(check.passed, subject, &outcome),
        Text::Failed => fill_finding(check.failed, subject, &outcome),
        Text::Unknown(reason) => format!("{}: {reason}", fill_finding(check.unknown, subject, &outcome)),
        Text::NotApplicable(condition) => format!("not checked for {subject}: applies only {}", condition.text),
    };
    let causes = if status == FindingStatus::NotYet {
        causes(check.causes, view, subject)
    } else {
        Vec::new()
    };
    let is_known_to_apply = matches!(applies, Applies::Yes);
    let error = match applies {
        Applies::Yes => outcome.error,
        Applies::No(_) => None,
        Applies::Unknown(_, error) => outcome.error.or(Some(error)),
    };
    let message = with_confirmed_cause(message, &causes, subject);
    // A condition that is unknown leaves a mere doubt, whatever the signal lists.
    let listed = outcome.listed.filter(|_| is_known_to_apply);
    let accepted_by =
        waiver(check, status, subject, listed.as_deref()).and_then(|waiver| view.accepted.covering(waiver));
    let status = accepted_by.map_or(status, |_| FindingStatus::Skipped);
    CheckResult {
        finding: Rc::new(Finding {
            expected: outcome.expected,
            observed: outcome.observed,
            evidence: outcome.evidence.map(Box::new),
            says_unknown,
            causes,
            topics: outcome.topics.into_iter().collect(),
            ..finding(check.id, status, subject, message)
        }),
        check,
        is_unconfirmed: error
            .as_ref()
            .is_some_and(|error| error.kind == ErrorKind::NotConfirmed),
        error: if status == FindingStatus::Unknown {
            error.map(Rc::new)
        } else {
            None
        },
        may_hide_danger: false,
        before_outage: before_outage(check, view, subject),
        listed,
        accepted_by,
    }
}

fn before_outage(check: &Check, view: &ClusterView<'_>, subject: Subject) -> Option<Truth> {
    let (Some(last_known), Subject::Broker(id)) = (check.last_known, subject) else {
        return None;
    };
    view.broker(id).is_err().then(|| (last_known.has_passed)(view, id))
}

/// Whether the check applies, and has a failure that no person has accepted. This is cheaper than `evaluate_subject`,
/// because it words no finding.
pub(crate) fn fails(check: &Check, view: &ClusterView<'_>, subject: Subject) -> bool {
    if !matches!(Applies::read(check, view, subject), Applies::Yes) {
        return false;
    }
    let outcome = compare(&check.assertion, view, subject);
    let waiver = waiver(check, FindingStatus::NotYet, subject, outcome.listed.as_deref());
    outcome.holds == Some(false) && waiver.and_then(|waiver| view.accepted.covering(waiver)).is_none()
}

/// Whether the condition of a check holds for a subject.
enum Applies {
    Yes,
    No(&'static Condition),
    Unknown(&'static Condition, Error),
}

impl Applies {
    fn read(check: &Check, view: &ClusterView<'_>, subject: Subject) -> Self {
        let Some(condition) = check.when else { return Self::Yes };
        match (condition.holds)(view, subject) {
            Ok(holds) if holds.value => Self::Yes,
            Ok(_) => Self::No(condition),
            Err(failure) => Self::Unknown(condition, failure.error),
        }
    }
}

/// The sentence of the check that describes a result.
enum Text {
    Passed,
    Failed,
    /// Holds the reason why the value is unknown.
    Unknown(String),
    NotApplicable(&'static Condition),
}

fn decide(check: &Check, applies: &Applies, outcome: &Outcome, view: &ClusterView<'_>) -> (FindingStatus, Text) {
    match applies {
        Applies::No(condition) => (FindingStatus::Skipped, Text::NotApplicable(condition)),
        _ if outcome.holds == Some(true) => (FindingStatus::Pass, Text::Passed),
        Applies::Yes if outcome.holds == Some(false) => (
            if check.blocks() {
                FindingStatus::Blocked
            } else {
                FindingStatus::NotYet
            },
            Text::Failed,
        ),
        Applies::Unknown(condition, error) if condition.is_reported_elsewhere => {
            (FindingStatus::Skipped, Text::Unknown(error.message.to_string()))
        }
        Applies::Unknown(condition, error) if outcome.holds == Some(false) => {
            let reason = format!(
                "it matters only {}, and that is unknown ({})",
                condition.text, error.message
            );
            (FindingStatus::Unknown, Text::Unknown(reason))
        }
        // The value is unknown.
        Applies::Yes | Applies::Unknown(..) => {
            let is_lost =
                matches!(applies, Applies::Yes) && outcome.error_kind().is_some_and(|it| is_needed(check, view, it));
            // `engine/changes.rs` reports missing data once, and only if the question needs it.
            let is_unread = outcome.error_kind() == Some(ErrorKind::NotAsked) && check.lacks_data(view.probe);
            let status = if check.is_optional && !is_lost || is_unread {
                FindingStatus::Skipped
            } else {
                FindingStatus::Unknown
            };
            (status, Text::Unknown(outcome.reason().to_owned()))
        }
    }
}

fn with_confirmed_cause(message: String, causes: &[FindingCause], subject: Subject) -> String {
    let Some(CauseStatus::Confirmed(proof, _)) = causes.first().map(|cause| &cause.status) else {
        return message;
    };
    match proof {
        Proof::About(other, predicate) if *other == subject => format!("{message}, because it {predicate}"),
        _ => format!("{message}, because {proof}"),
    }
}

/// Whether an unreadable optional check makes the verdict unknown. For example, a metrics endpoint is
/// optional, but must respond if it is configured. `--expect-brokers` replaces what a user isn't allowed to read
/// about the nodes, but not the address of ZooKeeper.
fn is_needed(check: &Check, view: &ClusterView<'_>, kind: ErrorKind) -> bool {
    match kind {
        // `quorum-has-leader` reports that no controller leads.
        ErrorKind::NotConfirmed | ErrorKind::NotLoaded | ErrorKind::Unreachable => false,
        ErrorKind::Denied => view.declared.brokers.is_none() || purposes::needs_zookeeper_address(check),
        kind => is_hidden(kind),
    }
}

/// Assesses the causes in the table. Returns only the confirmed causes if there are any, and otherwise all.
pub(crate) fn causes(table: &'static [Cause], view: &ClusterView<'_>, subject: Subject) -> Vec<FindingCause> {
    let assessments = table.iter().map(|cause| FindingCause {
        cause,
        status: (cause.assess)(view, subject),
    });
    let mut causes: Vec<FindingCause> = assessments.collect();
    let is_confirmed = |cause: &FindingCause| matches!(cause.status, CauseStatus::Confirmed(..));
    if causes.iter().any(is_confirmed) {
        causes.retain(is_confirmed);
    }
    causes
}

fn no_subjects(check: &'static Check, applies: bool) -> CheckResult {
    let status = if !check.is_optional && applies {
        FindingStatus::Unknown
    } else {
        FindingStatus::Skipped
    };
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
        may_hide_danger: false,
        is_unconfirmed: false,
        before_outage: None,
        listed: None,
        accepted_by: None,
    }
}

/// A finding without a value or evidence.
pub(crate) fn finding(id: &'static str, status: FindingStatus, subject: Subject, clause: impl Into<String>) -> Finding {
    Finding {
        id,
        status,
        subject,
        expected: None,
        observed: None,
        evidence: None,
        text: clause.into(),
        says_unknown: false,
        causes: Vec::new(),
        topics: Box::default(),
    }
}

/// Results with the same status keep their order. Unlike `sort_by_key`, this needs no buffer as large as the results.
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
