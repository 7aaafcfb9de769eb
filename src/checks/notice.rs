//! Notices: what deserves a warning, but affects no verdict.

use crate::checks::scope::Subjects;
use crate::checks::{Check, Severity, check};
use crate::signals::assertion::Assertion;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

/// The answer that a notice is added to.
#[derive(Debug, Clone, Copy, Default)]
pub struct Occasion<'a> {
    /// The nodes that the question is about. Empty for the whole cluster.
    pub nodes: &'a [Subject],
    /// Those of the stages that the answer is about.
    pub checks: &'a [&'static Check],
    /// The ids of the problems, which a warning doesn't repeat.
    pub problems: &'a [&'static str],
}

/// What a notice has found.
#[derive(Debug)]
pub struct Remark {
    pub node: Option<Subject>,
    pub clause: String,
}

impl Remark {
    pub(crate) fn new(node: Option<Subject>, clause: impl Into<String>) -> Self {
        Self { node, clause: clause.into() }
    }
}

pub(crate) fn remark(clause: impl Into<String>) -> Vec<Remark> {
    vec![Remark::new(None, clause)]
}

/// A check whose failure is only a warning. If a fixed text is enough, [`Check::warns`] makes any check a notice.
pub(crate) const fn notice(id: &'static str, find: fn(&ClusterView<'_>, Occasion<'_>) -> Vec<Remark>) -> Check {
    check(id, Subjects::Cluster, Assertion::Nothing(find)).severity(Severity::Notice)
}
