//! What a person can accept with `--accept`, so that the result of a check no longer counts.

use crate::facts::listed::Listed;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::loss::Loss;
use crate::probe::snapshot::Waiver;

#[derive(Debug, Clone, Copy)]
pub struct Risk {
    /// `None` if the acceptance has the id of its check.
    pub shared: Option<Waiver>,
    /// Marks the action that offers the acceptance.
    pub loss: Loss,
    /// `None` if a person can only accept single flaws.
    pub covers: Option<Covers>,
    /// What is at stake. `{since}` is the time of the last write to ZooKeeper. `None` if the remedy of the check offers
    /// the acceptance itself, because it is a usual repair and no last resort.
    pub stake: Option<&'static str>,
    /// The flaws of a file that a person can accept one by one, and what is at stake with each.
    pub flaws: Option<(FindCodes, &'static str)>,
}

/// Returns the flaws that close the check with this id, each with its clause. Empty if one of them can't be accepted.
type FindCodes = fn(&ClusterView<'_>, Subject, &'static str) -> Vec<(Listed, String)>;

/// Which results `--accept` covers. They are distinct, because accepting a doubt must not accept a loss that becomes
/// known later.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Covers {
    Failure,
    Doubt,
    Both,
}

impl Risk {
    const fn new(loss: Loss, covers: Option<Covers>, stake: Option<&'static str>) -> Self {
        Self {
            shared: None,
            loss,
            covers,
            stake,
            flaws: None,
        }
    }

    pub(crate) const fn in_remedy(loss: Loss, covers: Covers) -> Self {
        Self::new(loss, Some(covers), None)
    }

    pub(crate) const fn of_failure(loss: Loss, stake: &'static str) -> Self {
        Self::new(loss, Some(Covers::Failure), Some(stake))
    }

    pub(crate) const fn of_doubt(loss: Loss, stake: &'static str) -> Self {
        Self::new(loss, Some(Covers::Doubt), Some(stake))
    }

    pub(crate) const fn of_both(loss: Loss, stake: &'static str) -> Self {
        Self::new(loss, Some(Covers::Both), Some(stake))
    }

    pub(crate) const fn of_flaws(loss: Loss, codes: FindCodes, stake: &'static str) -> Self {
        Self::new(loss, None, None).or_flaws(codes, stake)
    }

    /// Shares the acceptance of another check, because a person decides about both at once.
    pub(crate) const fn under(self, waiver: Waiver) -> Self {
        Self {
            shared: Some(waiver),
            ..self
        }
    }

    /// Also lets a person accept each flaw with its code, which leaves the rest of the check in force.
    pub(crate) const fn or_flaws(self, codes: FindCodes, stake: &'static str) -> Self {
        Self {
            flaws: Some((codes, stake)),
            ..self
        }
    }
}
