//! The advice for an unknown answer that only another flag can decide.

use crate::engine::check_result::CheckResult;
use crate::facts::view::ClusterView;
use crate::framework::question::Question;
use crate::probe::snapshot::ErrorKind;
use crate::report::action::Action;
use crate::rules::quorum::missing_flags::missing_flag;

/// The action that repeats the question with that flag. `None` if the answer can change without one.
pub(crate) fn add_flag(question: &Question, results: &[CheckResult], view: &ClusterView<'_>) -> Option<Action> {
    let lacks_input = |result: &&CheckResult| {
        matches!(
            result.error_kind(),
            Some(ErrorKind::NoAddress | ErrorKind::NoExpectation)
        )
    };
    let unknown = results.iter().filter(|result| result.closes_gate()).find(lacks_input)?;
    let (flag, remedy) = missing_flag(question.kind, view)?;
    Some(Action {
        refers_to: Some(Question {
            further_flag: Some(flag),
            needs_file: view.proposal.file_of.is_some(),
            ..question.clone()
        }),
        solves: Vec::from_iter(unknown.error_kind().map(ErrorKind::id)),
        ..Action::plain(&remedy)
    })
}
