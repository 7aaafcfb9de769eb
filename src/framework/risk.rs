//! What a person can accept with `--accept`, so that the result of a check no longer counts.

use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::probe::snapshot::{FlawCode, Waiver};

#[derive(Debug, Clone, Copy)]
pub struct Risk {
    pub waiver: Waiver,
    pub covers: Covers,
    /// What is at stake. `{since}` is the time of the last write to ZooKeeper. `None` if the remedy of the check offers
    /// the acceptance itself, because it is a usual repair and no last resort.
    pub stake: Option<&'static str>,
}

/// How a person accepts single flaws of a file, which leaves the rest of their check in force.
#[derive(Debug, Clone, Copy)]
pub struct SingleFlaws {
    /// The flaws that close the check with this id. Empty if one of them can't be accepted.
    pub(crate) codes: fn(&ClusterView<'_>, Subject, &'static str) -> Vec<FlawCode>,
    pub(crate) stake: &'static str,
}

/// Which results `--accept` covers. They are distinct, because accepting a doubt must not accept a loss that becomes
/// known later.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Covers {
    Failure,
    Doubt,
    Both,
}

impl Risk {
    pub(crate) const fn in_remedy(waiver: Waiver, covers: Covers) -> Self {
        Self {
            waiver,
            covers,
            stake: None,
        }
    }

    pub(crate) const fn of_failure(waiver: Waiver, stake: &'static str) -> Self {
        Self {
            waiver,
            covers: Covers::Failure,
            stake: Some(stake),
        }
    }

    pub(crate) const fn of_doubt(waiver: Waiver, stake: &'static str) -> Self {
        Self {
            waiver,
            covers: Covers::Doubt,
            stake: Some(stake),
        }
    }

    pub(crate) const fn of_both(waiver: Waiver, stake: &'static str) -> Self {
        Self {
            waiver,
            covers: Covers::Both,
            stake: Some(stake),
        }
    }
}
