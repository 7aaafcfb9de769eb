//! The next step of an answer for which the plan has none.

use crate::engine::check_result::CheckResult;
use crate::engine::safe_remedy::fix;
use crate::facts::view::ClusterView;
use crate::framework::question::Question;
use crate::framework::remedy::Remedy;
use crate::report::action::{Action, Instruction};
use crate::report::{Fix, Problem};

/// `solve` replaces this text with the problem's own fix.
pub(crate) const SOLVE_PROBLEM: Remedy = Remedy::fix("Apply the fix of the problem, and ask again.");

pub(crate) const ASK_STATUS: Remedy =
    Remedy::new("ask-status", "Run {question}, which shows what must be done first.").refers_to(|_| Question::status());

/// Turns the fix of a problem into an action. It has no commands, because the plan has found nothing that a script may
/// do now.
pub(crate) fn solve(problem: &Problem) -> Action {
    let action = Action::plain(&SOLVE_PROBLEM).solving(problem.id);
    match &problem.fix {
        Fix::Error(kind) => Action {
            instruction: Instruction::Error(*kind),
            ..action
        },
        Fix::Advice(fix) if is_withheld(fix) => Action::plain(&ASK_STATUS).solving(problem.id),
        Fix::Advice(fix) => Action {
            id: action.id,
            explain: action.explain,
            solves: action.solves,
            operation: action.operation,
            ..(**fix).clone()
        },
    }
}

/// The action for a check that only fails because a step is due.
pub(crate) fn await_step(pending: &CheckResult, view: &ClusterView<'_>) -> Action {
    let action = fix(pending, view);
    if is_withheld(&action) {
        Action::plain(&ASK_STATUS)
    } else {
        action
    }
    .solving(pending.finding.id)
}

/// A restart or an irreversible action that the plan has left out isn't safe now.
fn is_withheld(action: &Action) -> bool {
    action.stops_nodes || action.loss.is_irreversible()
}
