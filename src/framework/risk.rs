//! What a person can accept to open a gate: a risk of a way out, or something that kraft-check can't try.

use crate::probe::snapshot::Waiver;

#[derive(Debug, Clone, Copy)]
pub struct Risk {
    pub waiver: Waiver,
    pub covers: Covers,
    /// What is at stake. `{since}` is the time of the last write to ZooKeeper.
    pub stake: &'static str,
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
    pub(crate) const fn of_failure(waiver: Waiver, stake: &'static str) -> Self {
        Self {
            waiver,
            covers: Covers::Failure,
            stake,
        }
    }

    pub(crate) const fn of_doubt(waiver: Waiver, stake: &'static str) -> Self {
        Self {
            waiver,
            covers: Covers::Doubt,
            stake,
        }
    }

    pub(crate) const fn of_both(waiver: Waiver, stake: &'static str) -> Self {
        Self {
            waiver,
            covers: Covers::Both,
            stake,
        }
    }
}
