//! Finds what to do next, from the remedies of the failed rules.

use crate::checks::shared::remedies::{KEEP_DISK, RESTART_WITH_FLAG};
use crate::checks::{Severity, rescue};
use crate::judge::actions::{apply_remedy, gate_restart, merge_remedies, order_and_describe, prepare};
use crate::judge::check_result::CheckResult;
use crate::judge::outages::{Outage, outages_explain};
use crate::judge::placeholders::fill_advice;
use crate::judge::problems::dangers;
use crate::judge::recovery::{after_zookeeper, start_nodes};
use crate::probe::snapshot::ErrorKind;
use crate::report::FindingStatus;
use crate::report::action::Action;
use crate::signals::stop::harms::{MAY_STOP, controllers_without_flag};
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

/// What is urgent, or else the steps that are due. This ignores the order of the stages, which `stage_order` adds.
pub(crate) fn next_actions(results: &[CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    urgent_actions(results, outages, view).unwrap_or_else(|| due_steps(results, view))
}

/// What comes before any step: dangers, failed nodes and failed checks. `None` if there is nothing urgent.
///
/// Unknown findings yield no action, because the problems name what is missing.
pub(crate) fn urgent_actions(
    results: &[CheckResult],
    outages: &[Outage],
    view: &ClusterView<'_>,
) -> Option<Vec<Action>> {
    let mut actions = repairs(results, outages, view)?;
    // While a danger has other remedies, the metadata that the brokers report might be wrong.
    if dangers(results).all(|danger| danger.check.remedy.id == KEEP_DISK.id) {
        actions.extend(
            rescue::steps(view).into_iter().map(|(broker, remedy)| apply_remedy(remedy, LOST_DISK, broker, view)),
        );
    }
    Some(actions)
}

/// The topic of `explain`.
const LOST_DISK: &str = "lost-disk";

fn repairs(results: &[CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Option<Vec<Action>> {
    if dangers(results).next().is_some() {
        return Some(avert_dangers(results, outages, view));
    }
    if !view.any_response() {
        return Some(Vec::new());
    }
    let restored = restore_flags(view);
    // Every step requires a healthy cluster.
    if outages.is_empty() {
        let cures = restored.into_iter().chain(after_zookeeper(cure_failures(results, view), results, view));
        return Some(cures.collect()).filter(|cures: &Vec<Action>| !cures.is_empty());
    }
    // What the failed nodes don't explain, and an election that can end the migration, don't wait for them.
    let is_urgent = |it: &&CheckResult| {
        let is_critical = it.check.severity() == Some(Severity::Critical) && !outages_explain(outages, it.check, view);
        is_critical || it.check.remedy.id == RESTART_WITH_FLAG.id
    };
    let urgent = restarts_first(merge_remedies(failures(results).filter(is_urgent), view), view);
    let repairs = [urgent, recover_nodes(results, outages, view)].concat();
    Some([restored, after_zookeeper(repairs, results, view)].concat())
}

/// Without a leader, the next election decides whether the migration ends.
fn restore_flags(view: &ClusterView<'_>) -> Vec<Action> {
    let controllers = if view.live_leader().is_err() { controllers_without_flag(view) } else { Vec::new() };
    let controllers: Vec<Subject> = controllers.into_iter().map(Subject::Controller).collect();
    if controllers.is_empty() {
        return Vec::new();
    }
    let action = prepare(&RESTART_WITH_FLAG, RESTART_WITH_FLAG.id, controllers, view);
    harmless_restarts(&[order_and_describe(action, &RESTART_WITH_FLAG, view)], view)
}

/// The steps that the failed checks stand for.
pub(crate) fn due_steps(results: &[CheckResult], view: &ClusterView<'_>) -> Vec<Action> {
    let has_condition =
        |it: &&CheckResult| it.finding.causes.iter().any(|cause| cause.cause.driver_condition.is_some());
    let mut steps = merge_remedies(failures(results).filter(|it| !has_condition(it)), view);
    if steps.is_empty() {
        steps = failures(results).filter(has_condition).map(|it| advise_driver_condition(it, view)).collect();
    }
    match steps.iter().position(|action| action.irreversible) {
        // The restarts that finalize the migration also remove the migration flags.
        Some(last) => vec![steps.swap_remove(last)],
        None => steps,
    }
}

pub(crate) fn failures(results: &[CheckResult]) -> impl Iterator<Item = &CheckResult> {
    results.iter().filter(|it| it.finding.status == FindingStatus::NotYet)
}

fn avert_dangers(results: &[CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    let (restarts, others): (Vec<_>, Vec<_>) =
        merge_remedies(dangers(results), view).into_iter().partition(|action| action.one_at_a_time);
    let permitted = harmless_restarts(&restarts, view);
    if restarts.is_empty() || !permitted.is_empty() {
        return permitted.into_iter().chain(others).collect();
    }
    let mut needed = needed_for_restart(results, outages, view);
    if let Some(last) = needed.last_mut()
        && dangers(results).any(|danger| danger.check.is_guard())
    {
        // The danger stays until then, and its repair depends on the situation.
        last.text += " Then run kraft-check status again without delay.";
    }
    needed.into_iter().chain(others).collect()
}

/// The restarts that do no harm now, each limited to the nodes that may stop. The other gates are closed while the node
/// has a problem.
fn harmless_restarts(restarts: &[Action], view: &ClusterView<'_>) -> Vec<Action> {
    let may_stop = |node: &Subject| match MAY_STOP.read(view, *node) {
        Ok(may_stop) => may_stop.value,
        // A probe for a stage doesn't read topics.
        Err(unavailable) => unavailable.error.kind == ErrorKind::NotAsked,
    };
    let limited = restarts.iter().map(|action| {
        let nodes: Vec<Subject> = action.nodes.iter().copied().filter(may_stop).collect();
        Action { only_if: Some(gate_restart(&nodes)), nodes, ..action.clone() }
    });
    limited.filter(|action| !action.nodes.is_empty()).collect()
}

/// What must be right before a node may stop.
fn needed_for_restart(results: &[CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    let start = start_nodes(outages, view);
    after_zookeeper(if start.is_empty() { cure_failures(results, view) } else { start }, results, view)
}

/// Restarts that do no harm come first, because the other failures can be their consequences.
fn cure_failures(results: &[CheckResult], view: &ClusterView<'_>) -> Vec<Action> {
    let is_failure = |it: &&CheckResult| it.finding.status == FindingStatus::NotYet && it.check.severity().is_some();
    restarts_first(merge_remedies(results.iter().filter(is_failure), view), view)
}

fn restarts_first(actions: Vec<Action>, view: &ClusterView<'_>) -> Vec<Action> {
    let (restarts, others): (Vec<_>, Vec<_>) = actions.into_iter().partition(|action| action.one_at_a_time);
    harmless_restarts(&restarts, view).into_iter().chain(others).collect()
}

/// Starts the nodes that are down. A node that is running but doesn't respond may still have the last replicas.
fn recover_nodes(results: &[CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    let start = start_nodes(outages, view);
    let has_hung = !outages.is_empty() && outages.iter().filter(|outage| outage.is_down()).all(Outage::has_hung);
    let (restarts, others): (Vec<_>, Vec<_>) = start.into_iter().partition(|action| has_hung && action.one_at_a_time);
    let permitted = harmless_restarts(&restarts, view);
    let needed = if restarts.is_empty() || !permitted.is_empty() { permitted } else { cure_failures(results, view) };
    if needed.is_empty() && !restarts.is_empty() { restarts } else { needed.into_iter().chain(others).collect() }
}

/// The advice for the first unmet condition of Kafka's metadata migration, or else the remedy of the check.
fn advise_driver_condition(result: &CheckResult, view: &ClusterView<'_>) -> Action {
    let Some((condition, nodes)) = result.finding.unmet_driver_condition() else {
        let remedy = &result.check.remedy;
        return Action::new(remedy.id, result.finding.id, fill_advice(remedy.advice, &[], view));
    };
    Action {
        nodes: nodes.to_vec(),
        ..Action::new(condition.id, condition.id, fill_advice(condition.advice, nodes, view))
    }
}
