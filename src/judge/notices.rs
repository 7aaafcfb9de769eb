//! Evaluates notices: checks whose failure is a warning. An unknown value isn't one.

use crate::checks::Check;
use crate::checks::notice::{Occasion, Remark};
use crate::judge::compare::compare;
use crate::judge::problems::nodes_of;
use crate::judge::sentences::fill;
use crate::report::Note;
use crate::report::text::sentence;
use crate::signals::assertion::Assertion;
use crate::signals::view::ClusterView;

pub(crate) fn warnings(
    notices: impl IntoIterator<Item = &'static Check>,
    occasion: Occasion<'_>,
    view: &ClusterView<'_>,
) -> Vec<Note> {
    let mut warnings = Vec::new();
    for notice in notices {
        for Remark { node, clause } in remarks(notice, occasion, view) {
            warnings.push(Note { id: notice.id, subject: node, message: sentence(clause) });
        }
    }
    warnings
}

fn remarks(notice: &Check, occasion: Occasion<'_>, view: &ClusterView<'_>) -> Vec<Remark> {
    if let Assertion::Nothing(find) = notice.demand {
        return find(view, occasion);
    }
    let remarks = notice.of.resolve(view).into_iter().filter_map(|subject| {
        let applies = notice.when.is_none_or(|when| (when.holds)(view, subject).is_ok_and(|applies| applies.value));
        let comparison = applies.then(|| compare(&notice.demand, view, subject))?;
        let clause = (comparison.holds == Some(false)).then(|| fill(notice.texts.failed, subject, &comparison))?;
        Some(Remark::new(nodes_of(subject).pop(), clause))
    });
    remarks.collect()
}
