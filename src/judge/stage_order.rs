//! Keeps the advice in the order of the stages.
//!
//! A stage's advice is only safe once all earlier stages are complete: finalizing too early cuts off brokers.

use crate::checks::health::{HEALTH, Health, health_checks, health_checks_except};
use crate::checks::shared::remedies::{PROVISION_CONTROLLERS, UPGRADE_BROKERS};
use crate::checks::step::Stage;
use crate::judge::actions::{gate_for, gate_restart, with_text};
use crate::judge::check_result::{CheckResult, verdict};
use crate::judge::evaluator::Evaluator;
use crate::judge::outages::Outage;
use crate::judge::plan::{due_steps, urgent_actions};
use crate::probe::snapshot::NodeKind;
use crate::report::Verdict;
use crate::report::action::Action;
use crate::signals::inter_broker_protocol::release_to_replace;
use crate::signals::subject::join;
use crate::signals::values::{BrokerMode, Phase};
use crate::signals::view::ClusterView;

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
        let text = "Find out first whether the cluster is healthy (kraft-check health).";
        return vec![Action::new(EARLIER_STAGE_FIRST, HEALTH, text)];
    }
    if let Some(first) = stage.and_then(|stage| first_incomplete_before(stage, evaluator)) {
        return vec![first];
    }
    steps.into_iter().map(|action| with_precondition(without_late_soak(action, results, view), stage, view)).collect()
}

/// The only action of a stage while health or an earlier stage isn't complete.
pub const EARLIER_STAGE_FIRST: &str = "earlier-stage-first";

/// The action for the earliest stage before this one that isn't complete.
fn first_incomplete_before(stage: &Stage, evaluator: &Evaluator<'_>) -> Option<Action> {
    let verdicts = stage.earlier().map(|earlier| (earlier.id, evaluator.verdict(earlier.checks)));
    let (id, verdict) = verdicts.filter(|(_, verdict)| *verdict != Verdict::Complete).last()?;
    let text = match verdict {
        Verdict::Unknown => format!("Find out first whether {id} is complete (kraft-check stage {id})."),
        _ => format!("Complete {id} first."),
    };
    Some(Action::new(EARLIER_STAGE_FIRST, id, text))
}

/// For a cluster without KRaft controllers.
pub(crate) fn provision_hint(view: &ClusterView<'_>) -> Action {
    if release_to_replace(view).is_some() {
        return Action::advise(&UPGRADE_BROKERS);
    }
    let controllers = view.probe.nodes_of(NodeKind::Controller);
    let addresses: Vec<String> = controllers.map(|node| node.endpoint.to_string()).collect();
    let hint = if addresses.is_empty() {
        "If they are running already, add one with -C HOST:PORT.".to_owned()
    } else {
        format!("If they are running already, correct -C, because no controller responds at {}.", join(&addresses))
    };
    Action { text: format!("{} {hint}", PROVISION_CONTROLLERS.advice), ..Action::advise(&PROVISION_CONTROLLERS) }
}

/// Leaves the soak period out of the advice once a node has taken the step.
fn without_late_soak(action: Action, results: &[CheckResult], view: &ClusterView<'_>) -> Action {
    let remedy = results.iter().map(|it| &it.check.remedy).find(|remedy| remedy.id == action.id);
    match remedy.and_then(|remedy| remedy.soak) {
        Some(soak) if (soak.has_begun)(view) => with_text(action, soak.once_begun, view),
        _ => action,
    }
}

/// Each restart requires an open gate. What can't be undone requires a healthy cluster.
fn with_precondition(action: Action, stage: Option<&Stage>, view: &ClusterView<'_>) -> Action {
    if action.irreversible && !action.one_at_a_time {
        return Action { only_if: Some(["kraft-check", "health"].map(ToOwned::to_owned).to_vec()), ..action };
    }
    // The gate of the first stage is about controllers that don't exist yet, so it has no turns.
    if !action.one_at_a_time || stage.is_some_and(|stage| stage.previous().is_none()) {
        return action;
    }
    let only_if = match stage {
        Some(Stage { id, milestone: Some(milestone), .. })
            if milestone.step.done.iter().any(|check| check.remedy.id == action.id) =>
        {
            // Without --expect-brokers, kraft-check misses a ZooKeeper broker that is down.
            let knows_brokers = view.declared.brokers.is_some() || milestone.brokers == BrokerMode::Kraft;
            gate_for(id, &action.nodes, knows_brokers)
        }
        _ => gate_restart(&action.nodes),
    };
    Action { only_if: Some(only_if), ..action }
}
