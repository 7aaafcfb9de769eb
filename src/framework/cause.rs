//! The possible causes of a failed check.

use std::fmt;

use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::remedy::Remedy;
use crate::framework::severity::Severity;

#[derive(Debug)]
pub struct Cause {
    /// A clause without names of nodes. The proof of a confirmed cause names them.
    pub text: &'static str,
    /// How to distinguish this cause from the others.
    pub identified_by: &'static str,
    pub assess: fn(&ClusterView<'_>, Subject) -> CauseStatus,
    /// Set if the cause is an unmet condition of Kafka's `KRaftMigrationDriver`.
    pub driver_condition: Option<DriverCondition>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CauseStatus {
    /// A clause that can follow "because", and the affected nodes if they differ from the finding's subject.
    Confirmed(Proof, Vec<Subject>),
    Possible,
    RuledOut(&'static str),
}

impl CauseStatus {
    pub fn word(&self) -> &'static str {
        match self {
            Self::Confirmed(..) => "shown",
            Self::Possible => "possible",
            Self::RuledOut(_) => "excluded",
        }
    }

    pub fn proof(&self) -> Option<String> {
        match self {
            Self::Confirmed(proof, _) => Some(proof.to_string()),
            Self::Possible => None,
            Self::RuledOut(proof) => Some((*proof).to_owned()),
        }
    }

    pub fn subjects(&self) -> &[Subject] {
        if let Self::Confirmed(_, subjects) = self {
            subjects
        } else {
            &[]
        }
    }
}

/// What confirms a cause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Proof {
    Clause(String),
    /// A subject and its predicate. A finding about the same subject doesn't repeat the name.
    About(Subject, &'static str),
}

impl fmt::Display for Proof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Clause(clause) => f.write_str(clause),
            Self::About(subject, predicate) => write!(f, "{subject} {predicate}"),
        }
    }
}

/// A condition that Kafka's `KRaftMigrationDriver` checks before it migrates the metadata.
#[derive(Debug, Clone, Copy)]
pub struct DriverCondition {
    /// The remedy has the id of the condition, and applies to the nodes that the confirmed cause names.
    pub remedy: Remedy,
    /// `None` if the condition is met by waiting, or by the next step of the migration.
    pub severity: Option<Severity>,
}

pub(crate) fn confirmed(proof: impl Into<String>) -> CauseStatus {
    CauseStatus::Confirmed(Proof::Clause(proof.into()), Vec::new())
}

pub(crate) fn confirmed_for(subject: Subject, predicate: &'static str) -> CauseStatus {
    CauseStatus::Confirmed(Proof::About(subject, predicate), Vec::new())
}
