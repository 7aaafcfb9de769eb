//! A condition limits a check to the clusters and nodes for which it makes sense.

use crate::facts::SignalResult;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;

#[derive(Debug, Clone, Copy)]
pub struct Condition {
    /// The words that follow `applies only` in a finding.
    pub text: &'static str,
    pub holds: fn(&ClusterView<'_>, Subject) -> SignalResult<bool>,
    /// If the condition is false, a check without subjects is skipped instead of unknown.
    pub allows_no_subjects: bool,
    /// Whether another check fails or is unknown whenever this condition is unknown. Then this check is skipped.
    pub is_reported_elsewhere: bool,
}

pub(crate) const fn applies(
    text: &'static str,
    holds: fn(&ClusterView<'_>, Subject) -> SignalResult<bool>,
) -> Condition {
    Condition {
        text,
        holds,
        allows_no_subjects: false,
        is_reported_elsewhere: false,
    }
}
