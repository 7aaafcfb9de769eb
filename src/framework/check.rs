//! A check is one requirement: what is compared, the sentence for each outcome, and what to do about a failure.

use std::collections::BTreeSet;

use crate::facts::assertion::Assertion;
use crate::facts::change::Change;
use crate::facts::data::Data;
use crate::facts::truth::Truth;
use crate::facts::view::ClusterView;
use crate::framework::cause::Cause;
use crate::framework::condition::Condition;
use crate::framework::excuse::Excuse;
use crate::framework::manual_step::ManualStep;
use crate::framework::remedy::{Alternative, Remedy};
use crate::framework::risk::Risk;
use crate::framework::scope::Scope;
use crate::framework::severity::Severity;
use crate::framework::span::Span;
use crate::probe::snapshot::{NodeId, Probe, Waiver};

/// What every check must state. [`check`] turns it into a [`Check`], whose methods add the optional parts.
///
/// `passed`, `failed` and `unknown` are sentences without the final period. `{node}` becomes a name such as `broker 2`,
/// `{value}` the observed value, and `{examples}` the first few items behind that value. `explain` leaves out
/// the text in square brackets.
pub(crate) struct Definition {
    /// Scripts use the id, so it never changes and is never reused.
    pub(crate) id: &'static str,
    pub(crate) scope: Scope,
    pub(crate) span: Span,
    pub(crate) assertion: Assertion,
    pub(crate) failure: Failure,
    /// The words that follow a count in summaries, such as `run KRaft` in `2 of 3 brokers run KRaft`.
    pub(crate) predicate: &'static str,
    pub(crate) passed: &'static str,
    pub(crate) failed: &'static str,
    /// The error that hides the value follows after a colon.
    pub(crate) unknown: &'static str,
    /// Why the check matters.
    pub(crate) because: &'static str,
    /// A KIP, JIRA number, Kafka source file or protocol field.
    pub(crate) source: &'static str,
    pub(crate) manual_steps: &'static [&'static ManualStep],
    pub(crate) remedy: Remedy,
}

/// What every guard must state. A guard finds a state in which waiting doesn't help, and blocks every stage.
#[derive(Clone, Copy)]
pub(crate) struct Danger {
    pub(crate) id: &'static str,
    pub(crate) scope: Scope,
    /// The danger exists if all of these hold for one subject, in two probes.
    pub(crate) conditions: &'static [Assertion],
    pub(crate) message: &'static str,
    pub(crate) because: &'static str,
    pub(crate) source: &'static str,
    pub(crate) manual_steps: &'static [&'static ManualStep],
    pub(crate) remedy: Remedy,
}

/// A requirement of a stage, a gate or health. `Definition` describes the fields that no method sets.
#[derive(Debug)]
pub struct Check {
    pub id: &'static str,
    pub scope: Scope,
    pub span: Span,
    pub assertion: Assertion,
    pub failure: Failure,
    pub predicate: &'static str,
    pub passed: &'static str,
    pub failed: &'static str,
    pub unknown: &'static str,
    pub because: &'static str,
    pub source: &'static str,
    pub manual_steps: &'static [&'static ManualStep],
    pub remedy: Remedy,
    pub is_optional: bool,
    pub is_about_set: bool,
    pub advises_on_doubt: bool,
    pub when: Option<&'static Condition>,
    pub causes: &'static [Cause],
    /// The checks whose failure can make this one fail.
    pub symptom_of: &'static [Check],
    pub alternative: Option<Alternative>,
    pub never: Option<&'static str>,
    pub risk: Option<Risk>,
    pub last_known: Option<LastKnown>,
    pub excuse: Excuse,
    pub protects: &'static [Change],
    pub reads: Option<Data>,
}

/// How a summary counts a broker that doesn't respond. The verdict still needs the response of that broker.
#[derive(Debug, Clone, Copy)]
pub struct LastKnown {
    /// Whether the broker passed the check when it last ran.
    pub(crate) has_passed: fn(&ClusterView<'_>, NodeId) -> Truth,
    /// Replaces the `predicate` of the check, and is also true of a broker that has stopped since.
    pub(crate) predicate: &'static str,
}

/// What it means if a check fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failure {
    /// The verdict is "not yet", but the cluster has no fault. The remedy is the next step.
    StepDue,
    /// The verdict is "not yet", and the failure is reported as a problem.
    Problem(Severity),
    /// Like `Problem`, but not reported separately if a node that is down explains it.
    UnlessOutage(Severity),
    /// The verdict is "blocked", because waiting doesn't help. A person must apply the remedy first.
    Blocker(Severity),
}

#[expect(clippy::needless_pass_by_value, reason = "runs at compile time")]
pub(crate) const fn check(definition: Definition) -> Check {
    Check {
        id: definition.id,
        scope: definition.scope,
        span: definition.span,
        assertion: definition.assertion,
        failure: definition.failure,
        predicate: definition.predicate,
        passed: definition.passed,
        failed: definition.failed,
        unknown: definition.unknown,
        because: definition.because,
        source: definition.source,
        manual_steps: definition.manual_steps,
        remedy: definition.remedy,
        is_optional: false,
        is_about_set: false,
        advises_on_doubt: false,
        when: None,
        causes: &[],
        symptom_of: &[],
        alternative: None,
        never: None,
        risk: None,
        last_known: None,
        excuse: Excuse::Nothing,
        protects: &[],
        reads: None,
    }
}

#[expect(clippy::large_types_passed_by_value, reason = "only called at compile time")]
pub(crate) const fn guard(danger: Danger) -> Check {
    check(Definition {
        id: danger.id,
        scope: danger.scope,
        span: Span::Always,
        assertion: Assertion::NotAll(danger.conditions),
        failure: Failure::Blocker(Severity::Critical),
        predicate: "aren't affected",
        passed: "no node is affected",
        failed: danger.message,
        unknown: "can't complete the safety check for {node}",
        because: danger.because,
        source: danger.source,
        manual_steps: danger.manual_steps,
        remedy: danger.remedy,
    })
}

impl Check {
    /// Skips the check if its value can't exist in this setup. A lost response still makes the verdict unknown.
    pub(crate) const fn optional(self) -> Self {
        Self {
            is_optional: true,
            ..self
        }
    }

    /// Evaluates the check once for all nodes that stop together, instead of once for each.
    pub(crate) const fn about_set(self) -> Self {
        Self {
            is_about_set: true,
            ..self
        }
    }

    /// Advises the remedy for an unknown result, too, because it also settles the doubt.
    pub(crate) const fn advises_on_doubt(self) -> Self {
        Self {
            advises_on_doubt: true,
            ..self
        }
    }

    /// Names the changes whose lasting harm the check prevents. Every question that permits one of them evaluates the
    /// check, once it is in `rules/protective.rs`.
    pub(crate) const fn protects(self, protects: &'static [Change]) -> Self {
        Self { protects, ..self }
    }

    /// Lets the probe of a gate read this data.
    pub(crate) const fn reads(self, data: Data) -> Self {
        Self {
            reads: Some(data),
            ..self
        }
    }

    /// Skips the check where the condition is false.
    pub(crate) const fn when(self, condition: &'static Condition) -> Self {
        Self {
            when: Some(condition),
            ..self
        }
    }

    /// Lists the possible causes of a failure, if there are several.
    pub(crate) const fn causes(self, causes: &'static [Cause]) -> Self {
        Self { causes, ..self }
    }

    /// If one of these checks also fails, every answer names it first, and advises nothing for this one.
    pub(crate) const fn symptom_of(self, symptom_of: &'static [Self]) -> Self {
        Self { symptom_of, ..self }
    }

    /// Advises another remedy in the clusters for which `only_where` holds. This comes before the alternatives in
    /// [`Remedy::unless`], which apply to every check that shares the remedy.
    pub(crate) const fn unless(self, only_where: fn(&ClusterView<'_>) -> bool, remedy: Remedy) -> Self {
        Self {
            alternative: Some(Alternative { only_where, remedy }),
            ..self
        }
    }

    /// Names a tempting action that does harm.
    pub(crate) const fn never(self, never: &'static str) -> Self {
        Self {
            never: Some(never),
            ..self
        }
    }

    /// Adapts a check that blocks a gate to other questions. There, its failure is a problem that the printed step
    /// solves.
    pub(crate) const fn outside_gate(self) -> Self {
        Self {
            failure: Failure::Problem(Severity::Error),
            ..self.optional()
        }
    }

    /// Lets a person open the gate with `--accept`.
    pub(crate) const fn acceptable(self, risk: Risk) -> Self {
        Self {
            risk: Some(risk),
            ..self
        }
    }

    /// Keeps an outage from looking like a lack of progress.
    pub(crate) const fn remembers(self, last_known: LastKnown) -> Self {
        Self {
            last_known: Some(last_known),
            ..self
        }
    }

    /// Lets a stopped node start despite a result that its absence causes.
    pub(crate) const fn start_excuses(self, excuse: Excuse) -> Self {
        Self { excuse, ..self }
    }

    /// `None` if a failure only means that the next step is due.
    pub fn severity(&self) -> Option<Severity> {
        match self.failure {
            Failure::StepDue => None,
            Failure::Problem(severity) | Failure::UnlessOutage(severity) | Failure::Blocker(severity) => Some(severity),
        }
    }

    /// The acceptance for a whole result of this check.
    pub fn waiver(&self) -> Option<Waiver> {
        let risk = self.risk.filter(|risk| risk.covers.is_some())?;
        Some(risk.shared.unwrap_or(Waiver::Id(self.id)))
    }

    pub(crate) fn lacks_data(&self, probe: &Probe) -> bool {
        self.reads.is_some_and(|data| data.is_missing(probe))
    }

    pub fn blocks(&self) -> bool {
        matches!(self.failure, Failure::Blocker(_))
    }

    pub fn is_guard(&self) -> bool {
        matches!(self.assertion, Assertion::NotAll(_))
    }
}

/// Keeps the first check with each id, so a condition in a later list doesn't narrow it.
pub(crate) fn unique(checks: impl IntoIterator<Item = &'static Check>) -> Vec<&'static Check> {
    let mut ids = BTreeSet::new();
    checks.into_iter().filter(|check| ids.insert(check.id)).collect()
}
