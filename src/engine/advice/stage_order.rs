//! Keeps the advice in the order of the stages.
//!
//! A stage's advice is only safe once all earlier stages are complete: finalizing too early cuts off brokers.

use crate::engine::advice::actions::gate_for;
use crate::engine::advice::plan::{due_steps, urgent_actions};
use crate::engine::check_result::{CheckResult, verdict};
use crate::engine::evaluator::Evaluator;
use crate::facts::outages::Outage;
use crate::facts::subject::join;
use crate::facts::values::Phase;
use crate::facts::view::ClusterView;
use crate::framework::caution::Caution;
use crate::framework::question::Question;
use crate::framework::remedy::{Remedy, RemedyKind};
use crate::framework::step::{Health, Stage};
use crate::probe::snapshot::NodeKind;
use crate::report::Verdict;
use crate::report::action::Action;
use crate::rules::brokers::protocol::release_to_replace;
use crate::rules::health::{HEALTH, health_checks, health_checks_except};
use crate::rules::migration::remedies::{PROVISION_CONTROLLERS, UPGRADE_BROKERS};
use crate::rules::restarts::permission::gate_restart;

/// The actions for the failed checks of this stage. If health or an earlier stage must come first, one action says so.
/// `stage` is `None` outside the migration.
pub(crate) fn advise_in_order(
    stage: Option<&'static Stage>,
    with_health: bool,
    results: &[CheckResult],
    outages: &[Outage],
    evaluator: &Evaluator<'_>,
) -> Vec<Action> {
    let view = &evaluator.view;
    if let Some(urgent) = urgent_actions(results, outages, view) {
        return urgent;
    }
    let needs_controllers =
        stage.is_some() && view.phase() == Phase::OnZookeeper && verdict(results) != Verdict::Complete;
    if needs_controllers
        && (!with_health || evaluator.verdict(health_checks_except(Health::OF_CONTROLLERS)) == Verdict::Complete)
    {
        return vec![provision_hint(view)];
    }
    let steps = due_steps(results, view);
    if steps.is_empty() {
        return steps;
    }
    if with_health && evaluator.verdict(health_checks()) != Verdict::Complete {
        return vec![Action::plain(&CHECK_HEALTH_FIRST).explained_by(HEALTH)];
    }
    if let Some(first) = stage.and_then(|stage| first_incomplete_before(stage, evaluator)) {
        return vec![first];
    }
    steps
        .into_iter()
        .map(|action| with_precondition(action, stage))
        .collect()
}

/// The only action of a stage while health or an earlier stage isn't complete.
pub const EARLIER_STAGE_FIRST: &str = "earlier-stage-first";

const CHECK_HEALTH_FIRST: Remedy = Remedy::new(
    EARLIER_STAGE_FIRST,
    "Find out first whether the cluster is healthy ({question}).",
)
.kind(RemedyKind::Referral)
.refers_to(|_| Question::health());
const CHECK_STAGE_FIRST: Remedy = Remedy::new(
    EARLIER_STAGE_FIRST,
    "Find out first whether {stage} is complete ({question}).",
)
.kind(RemedyKind::Referral);
const COMPLETE_STAGE_FIRST: Remedy =
    Remedy::new(EARLIER_STAGE_FIRST, "Complete {stage} first.").kind(RemedyKind::Referral);

/// The action for the earliest stage before this one that isn't complete.
fn first_incomplete_before(stage: &Stage, evaluator: &Evaluator<'_>) -> Option<Action> {
    let verdicts = stage
        .earlier()
        .map(|earlier| (earlier.id, evaluator.verdict(earlier.checks)));
    let (id, verdict) = verdicts.filter(|(_, verdict)| *verdict != Verdict::Complete).last()?;
    let remedy = if verdict == Verdict::Unknown {
        &CHECK_STAGE_FIRST
    } else {
        &COMPLETE_STAGE_FIRST
    };
    let action = Action::plain(remedy).with("stage", id).explained_by(id);
    Some(Action {
        refers_to: Some(Question::stage(id)),
        ..action
    })
}

/// The first action for a cluster without KRaft controllers.
pub(crate) fn provision_hint(view: &ClusterView<'_>) -> Action {
    if release_to_replace(view).is_some() {
        return Action::plain(&UPGRADE_BROKERS);
    }
    let controllers = view.probe.nodes_of(NodeKind::Controller);
    let addresses: Vec<String> = controllers.map(|node| node.endpoint.to_string()).collect();
    let template = if addresses.is_empty() {
        "If they are running already, add one with -C HOST:PORT."
    } else {
        "If they are running already, correct -C, because no controller responds at {addresses}."
    };
    let hint = Caution::repair("name-controllers", template).with("addresses", join(&addresses));
    Action::plain(&PROVISION_CONTROLLERS).with_cautions([hint])
}

/// Each restart requires an open gate. Any other action that can't be undone requires a healthy cluster.
fn with_precondition(action: Action, stage: Option<&Stage>) -> Action {
    if action.loss.is_irreversible() && !action.stops_nodes {
        return Action {
            only_if: Some(Question::health()),
            ..action
        };
    }
    // The gate of the first stage is about controllers that don't exist yet, so it has no turns.
    if !action.stops_nodes || stage.is_some_and(|stage| stage.previous().is_none()) {
        return action;
    }
    let only_if = match stage {
        Some(Stage {
            id,
            milestone: Some(milestone),
            ..
        }) if milestone
            .step
            .done
            .iter()
            .any(|check| action.solves.contains(&check.id)) =>
        {
            gate_for(id, &action.nodes)
        }
        _ => gate_restart(&action.nodes),
    };
    Action {
        only_if: Some(only_if),
        ..action
    }
}
