//! Types and builders for stages and checks.

pub mod cause;
pub mod commands;
pub mod conditions;
pub mod config_changes;
pub mod controller_settings;
pub mod documentation;
pub mod guards;
pub mod health;
pub mod known_defects;
pub mod manual_steps;
pub mod notice;
pub mod remedy;
pub mod rescue;
pub mod scope;
pub mod shared;
pub mod start_obstacles;
pub mod step;
pub mod stop;
pub mod zookeeper;

use strum::IntoStaticStr;

use crate::checks::cause::Cause;
use crate::checks::conditions::AppliesWhen;
use crate::checks::manual_steps::ManualStep;
use crate::checks::remedy::{Alternative, ConfigChange, EMPTY_REMEDY, Remedy, Targets};
use crate::checks::scope::Subjects;
use crate::signals::assertion::Assertion;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

#[derive(Debug)]
pub struct Check {
    pub id: &'static str,
    pub of: Subjects,
    pub demand: Assertion,
    /// If false, an unknown value doesn't prevent completion, unless a response was lost.
    pub required: bool,
    pub when: Option<AppliesWhen>,
    /// Predicate for summaries, such as `run KRaft` in `2 of 3 brokers run KRaft`.
    pub claim: &'static str,
    pub texts: Texts,
    /// `None` if a failure only means that the next step of the migration is due.
    pub severity: Option<Severity>,
    /// Whether a person must fix a failure before anything else, because waiting doesn't help.
    pub blocks: bool,
    /// Whether a node that is down explains a failure.
    pub follows_outage: bool,
    pub reason: Reason,
    pub causes: &'static [Cause],
}

/// One sentence for each result, without the final period. `{node}` is replaced by a name such as `broker 2`,
/// `{value}` by the observed value, and `{examples}` by the first few items behind it. The reason follows `unknown`
/// after a colon.
#[derive(Debug, Clone, Copy)]
pub struct Texts {
    pub passed: &'static str,
    pub failed: &'static str,
    pub unknown: &'static str,
}

/// How urgent a problem is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Severity {
    /// Deserves attention, but affects no verdict. Reports list it as a warning.
    Notice,
    /// A node is down, or the cluster isn't healthy.
    Error,
    /// Clients or data are affected: offline partitions, a lost quorum, or a dangerous situation.
    Critical,
}

#[derive(Debug, Clone, Copy)]
pub struct Reason {
    pub because: &'static str,
    /// KIP, JIRA number, Kafka source file or protocol field.
    pub source: &'static str,
    /// The URL of a page in Kafka's documentation.
    pub documentation: Option<&'static str>,
    pub manual_steps: &'static [&'static ManualStep],
    /// Cheaper than `remedy`, and applied instead where its facts are proven.
    pub cheaper: Option<Alternative>,
    pub remedy: Remedy,
    pub never: Option<&'static str>,
}

const EMPTY_REASON: Reason = Reason {
    because: "",
    source: "",
    documentation: None,
    manual_steps: &[],
    cheaper: None,
    remedy: EMPTY_REMEDY,
    never: None,
};

const EMPTY_TEXTS: Texts = Texts { passed: "", failed: "", unknown: "" };

pub(crate) const fn check(id: &'static str, of: Subjects, demand: Assertion) -> Check {
    Check {
        id,
        of,
        demand,
        required: true,
        when: None,
        claim: "",
        texts: EMPTY_TEXTS,
        severity: None,
        blocks: false,
        follows_outage: false,
        reason: EMPTY_REASON,
        causes: &[],
    }
}

/// A dangerous state in which waiting doesn't help. Blocks every stage.
pub(crate) const fn guard(
    id: &'static str,
    of: Subjects,
    conditions: &'static [Assertion],
    danger: &'static str,
) -> Check {
    check(id, of, Assertion::NotAll(conditions)).severity(Severity::Critical).blocks().texts(
        "no node is affected",
        danger,
        "can't complete the safety check for {node}",
    )
}

impl Check {
    pub(crate) const fn warns(self, failed: &'static str) -> Self {
        self.severity(Severity::Notice).texts("", failed, "")
    }

    /// For a notice, which leads to no action.
    pub(crate) const fn advice(self, advice: &'static str) -> Self {
        self.remedy("", advice)
    }

    pub(crate) const fn documentation(self, documentation: Option<&'static str>) -> Self {
        Self { reason: Reason { documentation, ..self.reason }, ..self }
    }

    pub(crate) const fn optional(self) -> Self {
        Self { required: false, ..self }
    }

    pub(crate) const fn when(self, when: AppliesWhen) -> Self {
        Self { when: Some(when), ..self }
    }

    pub(crate) const fn predicate(self, claim: &'static str) -> Self {
        Self { claim, ..self }
    }

    pub(crate) const fn texts(self, passed: &'static str, failed: &'static str, unknown: &'static str) -> Self {
        Self { texts: Texts { passed, failed, unknown }, ..self }
    }

    pub(crate) const fn severity(self, severity: Severity) -> Self {
        Self { severity: Some(severity), ..self }
    }

    pub(crate) const fn blocks(self) -> Self {
        Self { blocks: true, ..self }
    }

    pub(crate) const fn follows_outage(self) -> Self {
        Self { follows_outage: true, ..self }
    }

    /// Whether a failure is a danger that a second probe must confirm.
    pub fn is_guard(&self) -> bool {
        matches!(self.demand, Assertion::NotAll(_))
    }

    pub(crate) const fn because(self, because: &'static str) -> Self {
        Self { reason: Reason { because, ..self.reason }, ..self }
    }

    pub(crate) const fn source(self, source: &'static str) -> Self {
        Self { reason: Reason { source, ..self.reason }, ..self }
    }

    pub(crate) const fn manual_steps(self, manual_steps: &'static [&'static ManualStep]) -> Self {
        Self { reason: Reason { manual_steps, ..self.reason }, ..self }
    }

    pub(crate) const fn causes(self, causes: &'static [Cause]) -> Self {
        Self { causes, ..self }
    }

    /// The methods below describe this remedy further.
    pub(crate) const fn remedy(self, id: &'static str, advice: &'static str) -> Self {
        self.cured_by(Remedy::new(id, advice))
    }

    pub(crate) const fn cured_by(self, remedy: Remedy) -> Self {
        Self { reason: Reason { remedy, ..self.reason }, ..self }
    }

    /// Applied instead of the remedy where the fact is proven.
    pub(crate) const fn or_cheaper(self, only_where: fn(&ClusterView<'_>) -> bool, remedy: Remedy) -> Self {
        let cheaper = Some(Alternative { only_where, remedy });
        Self { reason: Reason { cheaper, ..self.reason }, ..self }
    }

    pub(crate) const fn never(self, never: &'static str) -> Self {
        Self { reason: Reason { never: Some(never), ..self.reason }, ..self }
    }

    pub(crate) const fn one_at_a_time(self) -> Self {
        let remedy = self.reason.remedy.one_at_a_time();
        self.cured_by(remedy)
    }
}

/// Describe the remedy further.
impl Check {
    pub(crate) const fn on(self, on: Targets) -> Self {
        let remedy = Remedy { on, ..self.reason.remedy };
        self.cured_by(remedy)
    }

    pub(crate) const fn after_pause(self, advice: &'static str) -> Self {
        let remedy = Remedy { after_pause: Some(advice), ..self.reason.remedy };
        self.cured_by(remedy)
    }

    pub(crate) const fn config(self, config: fn(&ClusterView<'_>, Subject) -> ConfigChange) -> Self {
        let remedy = Remedy { config: Some(config), ..self.reason.remedy };
        self.cured_by(remedy)
    }

    pub(crate) const fn commands(self, commands: fn(&ClusterView<'_>, Subject) -> Vec<String>) -> Self {
        let remedy = Remedy { commands: Some(commands), ..self.reason.remedy };
        self.cured_by(remedy)
    }

    pub(crate) const fn irreversible(self) -> Self {
        let remedy = Remedy { irreversible: true, ..self.reason.remedy };
        self.cured_by(remedy)
    }
}

pub(crate) fn unique(checks: impl Iterator<Item = &'static Check>) -> Vec<&'static Check> {
    let mut unique: Vec<&'static Check> = Vec::new();
    for check in checks {
        if unique.iter().all(|other| other.id != check.id) {
            unique.push(check);
        }
    }
    unique
}
