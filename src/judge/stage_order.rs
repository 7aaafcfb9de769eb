//! The next action of the migration.
//!
//! A stage's advice is only safe once all earlier stages are complete: finalizing too early cuts off brokers.

use crate::checks::health::HEALTH;
use crate::checks::remedy::Remedy;
use crate::checks::shared::remedies::UPGRADE_BROKERS;
use crate::checks::step::{BROKERS, Milestone, Stage};
use crate::judge::actions::{gate_for, gate_restart, simple, with_text};
use crate::judge::check_result::{CheckResult, verdict};
use crate::judge::evaluator::Evaluator;
use crate::judge::outages::Outage;
use crate::judge::plan::{due_steps, urgent_actions};
use crate::probe::snapshot::NodeKind;
use crate::questions::migration::stages::earlier;
use crate::report::{Action, EARLIER_STAGE_FIRST, PROVISION_CONTROLLERS, Verdict};
use crate::signals::inter_broker_protocol::release_to_replace;
use crate::signals::subject::join;
use crate::signals::values::{BrokerMode, Phase};
use crate::signals::view::ClusterView;

pub(crate) fn actions(
    stage: Option<&'static Stage>,
    with_health: bool,
    results: &[CheckResult],
    outages: &[Outage],
    view: &Evaluator<'_>,
) -> Vec<Action> {
    if let Some(urgent) = urgent_actions(results, outages, view) {
        return urgent;
    }
    let steps = due_steps(results, view);
    let is_complete = || verdict(results.iter().map(|it| it.finding.status)) == Verdict::Complete;
    if stage.is_some() && view.phase() == Phase::OnZookeeper && !is_complete() {
        let brokers = HEALTH.checks.iter().filter(|check| BROKERS.contains(&check.id));
        let of_brokers = brokers.flat_map(|check| view.of_check(check)).map(|it| it.finding.status);
        if !with_health || verdict(of_brokers) == Verdict::Complete {
            return vec![provision_hint(view)];
        }
    }
    if steps.is_empty() {
        return steps;
    }
    let earlier_stages = || stage.into_iter().flat_map(earlier);
    let verdict_of = |earlier: &Stage| {
        verdict(earlier.checks.iter().flat_map(|check| view.of_check(check)).map(|it| it.finding.status))
    };
    let mut required_stages = with_health.then_some(&HEALTH).into_iter().chain(earlier_stages());
    if let Some(earlier) = required_stages.find(|earlier| verdict_of(earlier) != Verdict::Complete) {
        let id = earlier.id;
        let text = match verdict_of(earlier) {
            _ if id == HEALTH.id => "Find out first whether the cluster is healthy (kraft-check health).".to_owned(),
            Verdict::Unknown => format!("Find out first whether {id} is complete (kraft-check stage {id})."),
            _ => format!("Complete {id} first."),
        };
        return vec![simple(EARLIER_STAGE_FIRST, id, text)];
    }
    steps.into_iter().map(|action| with_precondition(without_late_soak(action, results, view), stage, view)).collect()
}

/// For a cluster without KRaft controllers.
pub(crate) fn provision_hint(view: &ClusterView<'_>) -> Action {
    if release_to_replace(view).is_some() {
        let Remedy { id, advice, .. } = UPGRADE_BROKERS;
        return simple(id, id, advice.to_owned());
    }
    let (id, text) = PROVISION_CONTROLLERS;
    let controllers = view.probe.nodes_of(NodeKind::Controller);
    let addresses: Vec<String> = controllers.map(|node| node.endpoint.to_string()).collect();
    let hint = if addresses.is_empty() {
        "If they are running already, add one with -C HOST:PORT.".to_owned()
    } else {
        format!("If they are running already, correct -C, because no controller responds at {}.", join(&addresses))
    };
    simple(id, id, format!("{text} {hint}"))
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
    if !action.one_at_a_time || stage.is_some_and(|stage| earlier(stage).is_empty()) {
        return action;
    }
    let is_step = |step: &&Milestone| step.gate.done.iter().any(|check| check.remedy.id == action.id);
    let Some((stage, step)) = stage.and_then(|stage| Some((stage, stage.step.as_ref().filter(is_step)?))) else {
        return Action { only_if: Some(gate_restart(&action.nodes)), ..action };
    };
    // Without --expect-brokers, kraft-check misses a ZooKeeper broker that is down.
    let knows_brokers = view.declared.brokers.is_some() || step.brokers == BrokerMode::Kraft;
    Action { only_if: Some(gate_for(stage.id, &action.nodes, knows_brokers)), ..action }
}
