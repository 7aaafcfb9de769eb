//! Evaluates notices.

use crate::checks::notice::{Notice, Occasion, WarningText};
use crate::report::Warning;
use crate::report::text::sentence;
use crate::signals::view::ClusterView;

pub(crate) fn warnings(
    notices: impl IntoIterator<Item = &'static Notice>,
    occasion: Occasion<'_>,
    view: &ClusterView<'_>,
) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for notice in notices {
        for WarningText { node, clause } in (notice.find)(view, occasion) {
            warnings.push(Warning { id: notice.id, subject: node, message: sentence(clause) });
        }
    }
    warnings
}
