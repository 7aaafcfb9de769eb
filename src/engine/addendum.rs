//! What doesn't come from the checks of a question: the soak period, `--since` and old clients.

use std::rc::Rc;
use std::time::Duration;

use crate::engine::check_result::{CheckResult, evaluate_subject, finding};
use crate::engine::reliance::Reliance;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::loss::Loss;
use crate::framework::notice::{Notice, Occasion, WarningText};
use crate::framework::question::QuestionKind;
use crate::framework::severity::Severity;
use crate::framework::tool_command::ToolCommand;
use crate::probe::snapshot::{Timestamp, Waiver};
use crate::report::action::Action;
use crate::report::comparison::Comparison;
use crate::report::{Finding, FindingStatus, Problem, Verdict, Warning};
use crate::rules::migration::remedies::ACCEPT_RISK;
use crate::rules::protective::protecting;
use crate::rules::purposes;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::installed::changes_by_file;

/// A question hands in its addendum before the conclusion, so that no report is changed afterward.
#[derive(Debug, Clone, Default)]
pub struct Addendum {
    pub(crate) objections: Vec<Objection>,
    pub(crate) soak: Option<SoakState>,
    pub(crate) soak_receipt: Option<String>,
    pub(crate) warnings: Vec<Warning>,
    pub(crate) comparisons: Vec<Comparison>,
}

impl Addendum {
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.objections.extend(other.objections);
        self.soak = self.soak.or(other.soak);
        self.soak_receipt = self.soak_receipt.or(other.soak_receipt);
        self.warnings.extend(other.warnings);
        self.comparisons.extend(other.comparisons);
        self
    }

    /// How long the soak period keeps the gate closed at least.
    pub(super) fn opens_in(&self, now: Timestamp) -> Option<Duration> {
        match self.soak {
            Some(SoakState::Until(end)) if !self.objections.is_empty() => Some(end.since(now)),
            _ => None,
        }
    }

    /// Objects to a next file that is installed, if its step must not be taken. Waiting wouldn't protect the cluster then.
    pub(super) fn object_to_installed_file(&mut self, results: &[CheckResult], view: &ClusterView<'_>) {
        let Some(file) = NextFile::of_question(view) else {
            return;
        };
        let changes = changes_by_file(file);
        let mut protective = changes.iter().copied().flat_map(protecting);
        let has_failed = |id| {
            results
                .iter()
                .any(|it| it.check.id == id && it.finding.status < FindingStatus::Unknown)
        };
        let stands = |it: &Objection| {
            let is_accepted = it.waiver.is_some_and(|waiver| view.accepted.covering(waiver).is_some());
            it.weight == Weight::Last && it.finding.status < FindingStatus::Unknown && !is_accepted
        };
        if protective.any(|check| has_failed(check.id)) || !changes.is_empty() && self.objections.iter().any(stands) {
            let result = evaluate_subject(purposes::of_installed_file(), view, file.node);
            self.objections
                .extend(Objection::of_failure(&result, Weight::First, view));
        }
    }

    /// Moves the objections that a person has accepted to `reliance`. No warning repeats an objection that remains.
    pub(super) fn waive_accepted(&mut self, reliance: &mut Reliance, view: &ClusterView<'_>) {
        for objection in std::mem::take(&mut self.objections) {
            if let Some(acceptance) = objection.waiver.and_then(|waiver| view.accepted.covering(waiver)) {
                reliance.add(acceptance, Rc::new(objection.finding));
            } else {
                self.warnings.retain(|warning| warning.id != objection.finding.id);
                self.objections.push(objection);
            }
        }
    }
}

/// A further reason why the answer isn't yes. Unlike a blocked check, it doesn't hide what else is missing.
#[derive(Debug, Clone)]
pub(crate) struct Objection {
    pub(crate) finding: Finding,
    pub(crate) problem: Problem,
    pub(crate) action: Action,
    pub(crate) weight: Weight,
    /// What a person can accept instead. The action offers it.
    pub(crate) waiver: Option<Waiver>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Weight {
    /// The objection only closes a gate that is otherwise open.
    Last,
    /// The objection joins the other reasons, unless the step is done.
    Equal,
    /// The same, but the answer and its advice begin with the objection.
    First,
    /// The objection replaces every other answer and its advice.
    Overriding,
}

impl Objection {
    pub(crate) fn new(finding: Finding, severity: Severity, action: Action, weight: Weight) -> Self {
        let mut problem = Problem::new(&finding, severity, action.clone());
        problem.nodes.clone_from(&action.nodes);
        Self {
            action: Action {
                solves: vec![finding.id],
                ..action
            },
            finding,
            problem,
            weight,
            waiver: None,
        }
    }

    /// The objection of a check that no step lists, because it needs an argument. `None` unless the check blocks.
    pub(crate) fn of_failure(result: &CheckResult, weight: Weight, view: &ClusterView<'_>) -> Option<Self> {
        if result.finding.status != FindingStatus::Blocked {
            return None;
        }
        let severity = result.check.severity()?;
        let action = Action::new(&result.check.remedy, &[], view).explained_by(result.finding.id);
        let mut objection = Self::new((*result.finding).clone(), severity, action, weight);
        objection.problem.check = Some(result.check.id);
        Some(objection)
    }

    /// Closes an open gate over what the notice finds, because a script reads no warning. `advice` offers the
    /// acceptance in `{ids}`.
    pub(crate) fn of_notice(
        notice: &Notice,
        status: FindingStatus,
        loss: Loss,
        advice: &'static str,
        view: &ClusterView<'_>,
    ) -> Vec<Self> {
        let object = |text: WarningText| Self::acceptable(notice.id, notice.id, status, text.clause, loss, advice);
        let texts = (notice.find)(view, Occasion::default());
        texts.into_iter().map(object).collect()
    }

    /// Closes an open gate until a person accepts `waiver`. The finding has `id`.
    pub(crate) fn acceptable(
        id: &'static str,
        waiver: &'static str,
        status: FindingStatus,
        clause: String,
        loss: Loss,
        advice: &'static str,
    ) -> Self {
        // A `Question` can't name the snapshots and files of the command, so the action prints no command.
        let mut action = Action {
            refers_to: None,
            ..Action::plain(&ACCEPT_RISK.worded(advice)).with("ids", waiver)
        };
        action.accept(loss);
        let finding = Finding {
            says_unknown: status == FindingStatus::Unknown,
            ..finding(id, status, Subject::Cluster, clause)
        };
        Self {
            waiver: Some(Waiver::Id(waiver)),
            ..Self::new(finding, Severity::Error, action, Weight::Last)
        }
    }

    /// Whether the objection affects the answer, given the `verdict` of the checks.
    pub(crate) fn counts(&self, topic: QuestionKind, verdict: Verdict) -> bool {
        match self.weight {
            Weight::Last => matches!(topic, QuestionKind::Gate(_)) && verdict == Verdict::Complete,
            Weight::Equal | Weight::First => verdict != Verdict::Done,
            Weight::Overriding => true,
        }
    }

    pub(crate) fn verdict(&self) -> Verdict {
        match self.finding.status {
            FindingStatus::Blocked => Verdict::Blocked,
            FindingStatus::NotYet => Verdict::NotYet,
            _ => Verdict::Unknown,
        }
    }

    /// Whether this is the main reason. Only a check that blocks comes before it.
    pub(crate) fn leads(&self, verdict: Verdict) -> bool {
        matches!(self.weight, Weight::First | Weight::Overriding) || verdict != Verdict::Blocked
    }
}

#[derive(Debug, Clone)]
pub(crate) enum SoakState {
    /// Nothing proves when the period began. The command creates the proof.
    Unproved(ToolCommand),
    Until(Timestamp),
    Over,
}
