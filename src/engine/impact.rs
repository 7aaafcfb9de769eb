//! Relates what clients lose to the problems that cause it.

use crate::facts::outages::Outage;
use crate::facts::subject::Subject;
use crate::report::{Blame, Problem};
use crate::rules::impact::Impact;

/// Marks the problems of the nodes that cause the losses. If no node does, the first problem stands for the cause.
pub(crate) fn blame(problems: &mut [Problem], impact: &Impact, outages: &[Outage]) {
    if !impact.affects_clients() {
        return;
    }
    for problem in problems.iter_mut().filter(|problem| problem.is_fault()) {
        if explains_all(problem, impact, outages) {
            problem.blame = Blame::Whole;
        } else if problem.nodes.iter().any(|node| impact.culprits.contains(node)) {
            problem.blame = Blame::Part;
        }
    }
    if problems.iter().all(|problem| problem.blame == Blame::None)
        && let Some(first) = problems.iter_mut().find(|problem| problem.is_fault())
    {
        first.blame = Blame::Part;
    }
}

/// Whether the problem is about nodes that have failed, and every loss is due to them.
fn explains_all(problem: &Problem, impact: &Impact, outages: &[Outage]) -> bool {
    let has_failed = |node: &Subject| {
        let mut of_problem = outages.iter().filter(|outage| outage.id() == problem.id);
        problem.nodes.contains(node) && of_problem.any(|it| it.node == Some(*node) && it.life.may_have_failed())
    };
    !impact.culprits.is_empty() && impact.culprits.iter().all(has_failed)
}
