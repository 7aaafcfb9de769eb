//! When a check must hold. What a gate can prevent, `status` must be able to name afterward.

use crate::facts::period::{Period, possible_periods};
use crate::facts::view::ClusterView;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Span {
    /// The check must hold whenever its condition does. It is a part of health, or a guard.
    Always,
    /// The check must hold from the completion of its stage on. `status` evaluates every stage that has begun.
    SinceStage,
    /// The check must hold from the first period to the last. `rules/lasting.rs` lists these checks.
    Between(Period, Period),
    Only(Moment),
}

/// Why a check only belongs to the question that lists it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    Stop,
    Start,
    Progress,
    Entry,
    Upgrade,
    Membership,
    Rollback,
    Argument,
}

impl Span {
    /// Whether the cluster can be in this span. An unknown period switches no check off.
    pub(crate) fn may_apply(self, view: &ClusterView<'_>) -> bool {
        let Self::Between(first, last) = self else { return true };
        let possible = possible_periods(view);
        first <= *possible.end() && *possible.start() <= last
    }

    /// A sentence for `explain`. `None` if the condition of the check says it all.
    pub(crate) fn describe(self) -> Option<String> {
        Some(match self {
            Self::Always | Self::SinceStage => return None,
            Self::Between(first, last) => format!("It must hold from {} {}.", beginning(first), end(last)),
            Self::Only(moment) => format!("It isn't checked at other times, because {}.", moment.reason()),
        })
    }
}

fn beginning(period: Period) -> &'static str {
    match period {
        Period::Zookeeper => "before the migration",
        Period::Preparation => "the first start of the controllers",
        Period::DualWrite => "the metadata migration",
        Period::Kraft => "the finalization",
    }
}

fn end(period: Period) -> &'static str {
    match period {
        Period::Zookeeper => "until the controllers start",
        Period::Preparation => "until the metadata migration",
        Period::DualWrite => "until the finalization",
        Period::Kraft => "on",
    }
}

impl Moment {
    fn reason(self) -> &'static str {
        match self {
            Self::Stop => "only the stop of a node does the harm",
            Self::Start => "it is about the next start of a node",
            Self::Progress => "it only shows how far a step is",
            Self::Entry => "it decides whether the migration may begin",
            Self::Upgrade => "it is about the time after an upgrade",
            Self::Membership => "it is about a node that joins or leaves",
            Self::Rollback => "only a step of the rollback does the harm",
            Self::Argument => "it needs a node or a snapshot in the question",
        }
    }
}
