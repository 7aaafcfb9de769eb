//! The advice of a gate: the steps that remain, and what opens it.

use crate::engine::advice::actions::{ChooseRemedy, merge_chosen, merge_remedies};
use crate::engine::advice::plan::{before_restart, failures, next_actions, rescues};
use crate::engine::advice::recovery::{after_zookeeper, start_nodes};
use crate::engine::advice::stage_order::advise_in_order;
use crate::engine::check_result::{CheckResult, evaluate_subject};
use crate::engine::gate::{GateQuery, Parameter, Refusal};
use crate::engine::problems::dangers;
use crate::facts::course::Sign;
use crate::facts::outages::{Outage, outages};
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::check::{Check, Failure};
use crate::framework::remedy::RemedyKind;
use crate::framework::step::Stage;
use crate::report::action::Action;
use crate::report::{FindingStatus, Verdict};
use crate::rules::purposes;
use crate::rules::restarts::permission::ASK_AGAIN;

/// The remedies of the checks in `done` that still fail, for all nodes or only for the one in the question.
pub(crate) fn remaining_actions(query: &GateQuery<'_>) -> Vec<Action> {
    remaining_actions_as(query, &|usual| usual)
}

pub(crate) fn remaining_actions_as(query: &GateQuery<'_>, choose: ChooseRemedy<'_>) -> Vec<Action> {
    let mut results: Vec<CheckResult> = match query.node() {
        Some(node) => {
            let checks = query.step.done.iter().filter(|check| check.scope.includes(node));
            checks
                .map(|check| evaluate_subject(check, query.view(), node))
                .collect()
        }
        None => query.evaluator.results(query.step.done),
    };
    // A node that is down can't report whether it has taken the step, so it starts with the changes in any case.
    if let Some(step) = results.first_mut().filter(|_| query.view().proposal.start_of.is_some()) {
        step.set_status(FindingStatus::NotYet);
    }
    merge_chosen(failures(&results), choose, query.view())
}

/// Plans the remedies of the checks that `is_due` selects.
pub(crate) fn actions_while_closed(
    query: &GateQuery<'_>,
    refusal: Refusal<'_>,
    is_due: impl Fn(&Check) -> bool,
) -> Vec<Action> {
    let Refusal {
        verdict,
        results,
        outages,
        is_next,
    } = refusal;
    if verdict == Verdict::Done || !is_next {
        return Vec::new();
    }
    let view = query.view();
    let after = query.step.after;
    let in_order = results
        .iter()
        .filter(|it| is_due(it.check) && !is_step_out_of_order(it.check, after));
    let results: Vec<CheckResult> = in_order.cloned().collect();
    match query.gate.parameter {
        // The question is only about these nodes, so the advice doesn't repair the rest of the cluster.
        Parameter::Nodes if verdict == Verdict::Blocked => {
            [merge_remedies(dangers(&results), view), rescues(&results, view)].concat()
        }
        Parameter::Nodes
            if outages.iter().any(Outage::is_stopped_node) && view.direction().shows(Sign::ControllersGone) =>
        {
            next_actions(&results, outages, view)
        }
        Parameter::Nodes => towards_restart(&results, view),
        _ if after.is_some() => advise_in_order(after, true, &results, outages, &query.evaluator),
        _ if query.step.way_out.is_some() && view.any_response() => next_actions(&results, &[], view),
        _ => next_actions(&results, outages, view),
    }
}

/// Other nodes that have stopped are the usual reason to wait with a restart.
fn towards_restart(results: &[CheckResult], view: &ClusterView<'_>) -> Vec<Action> {
    let is_other = |outage: &Outage| {
        outage
            .node
            .and_then(Subject::id)
            .is_none_or(|id| !view.proposal.stop.includes(id))
    };
    let stopped: Vec<Outage> = outages(view)
        .into_iter()
        .filter(|it| it.is_stopped_node() && is_other(it))
        .collect();
    let must_wait = failures(results).any(|it| it.check.remedy.kind == RemedyKind::Wait);
    // Without the ids of the controllers, the answer is unknown, and no check has advice.
    let lacks_controllers =
        failures(results).next().is_none() && stopped.iter().any(|outage| outage.is_unnamed_controller);
    let is_reason = !stopped.is_empty() && (must_wait || lacks_controllers);
    let starts = if is_reason {
        start_nodes(&stopped, view)
    } else {
        Vec::new()
    };
    if starts.is_empty() {
        return before_restart(results, &|usual| usual, view);
    }
    let actions = before_restart(
        results,
        &|usual| {
            if usual.kind == RemedyKind::Wait {
                &ASK_AGAIN
            } else {
                usual
            }
        },
        view,
    );
    let prerequisites: Vec<CheckResult> = purposes::BEFORE_START
        .iter()
        .map(|check| evaluate_subject(check, view, Subject::Cluster))
        .collect();
    [after_zookeeper(starts, &prerequisites, view), actions].concat()
}

/// A step that restarts nodes or can't be undone is only safe in the order of the stages. So a closed gate advises such
/// a step only for the stage in `after`, even if it has the check of another stage.
fn is_step_out_of_order(check: &Check, after: Option<&Stage>) -> bool {
    check.failure == Failure::StepDue
        && (check.remedy.stops_nodes || check.remedy.loss.is_irreversible())
        && !after.is_some_and(|stage| stage.checks.iter().any(|other| other.id == check.id))
}
