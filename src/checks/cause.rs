//! The possible causes of a failed check.

use crate::checks::Severity;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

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

/// A condition that Kafka's `KRaftMigrationDriver` checks before it migrates the metadata.
#[derive(Debug, Clone, Copy)]
pub struct DriverCondition {
    pub id: &'static str,
    /// `{nodes}` is replaced by the nodes that the confirmed cause names.
    pub advice: &'static str,
    /// `None` if the condition is met by waiting, or by the next step of the migration.
    pub severity: Option<Severity>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CauseStatus {
    /// A clause that can follow "because", and the affected nodes if they differ from the finding's subject.
    Confirmed(String, Vec<Subject>),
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

    pub fn proof(&self) -> Option<&str> {
        match self {
            Self::Confirmed(proof, _) => Some(proof),
            Self::Possible => None,
            Self::RuledOut(proof) => Some(proof),
        }
    }

    pub fn subjects(&self) -> &[Subject] {
        if let Self::Confirmed(_, subjects) = self { subjects } else { &[] }
    }
}
