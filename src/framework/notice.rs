//! Notices: what deserves a warning. A script reads no warning, so harm that can't be undone belongs in a check.

use std::collections::BTreeSet;

use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::bearing::Bearing;
use crate::framework::check::Check;
use crate::framework::manual_step::ManualStep;
use crate::probe::snapshot::Waiver;

#[derive(Debug)]
pub struct Notice {
    pub id: &'static str,
    pub bearing: Bearing,
    /// Returns nothing if a value is unknown, unless the notice is about exactly that.
    pub find: fn(&ClusterView<'_>, Occasion<'_>) -> Vec<WarningText>,
    /// The first sentence of `explain`.
    pub meaning: &'static str,
    pub manual_steps: &'static [&'static ManualStep],
    pub advice: &'static str,
    /// The URL of a page in Kafka's documentation.
    pub documentation: Option<&'static str>,
}

/// The answer that a notice is added to.
#[derive(Debug, Clone, Copy, Default)]
pub struct Occasion<'a> {
    /// The nodes that the question is about. Empty for the whole cluster.
    pub nodes: &'a [Subject],
    /// The checks of the stages that the answer is about.
    pub checks: &'a [&'static Check],
    /// The ids of the problems, which a warning doesn't repeat.
    pub problems: &'a [&'static str],
    /// The acceptances that the answer rests on.
    pub accepted: &'a [Waiver],
}

/// What a notice has found.
#[derive(Debug)]
pub struct WarningText {
    pub node: Option<Subject>,
    pub clause: String,
}

impl WarningText {
    pub(crate) fn new(node: Option<Subject>, clause: impl Into<String>) -> Self {
        Self {
            node,
            clause: clause.into(),
        }
    }
}

pub(crate) fn warn(clause: impl Into<String>) -> Vec<WarningText> {
    vec![WarningText::new(None, clause)]
}

/// Keeps the first notice with each id.
pub(crate) fn unique(notices: impl IntoIterator<Item = &'static Notice>) -> Vec<&'static Notice> {
    let mut ids = BTreeSet::new();
    notices.into_iter().filter(|notice| ids.insert(notice.id)).collect()
}
