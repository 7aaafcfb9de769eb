//! Finds what to do next, from the remedies of the failed checks.
//!
//! The first case that applies decides:
//!
//! 1. There is a danger, and the advice is its remedy. If that is a restart and no node may stop now, the repairs that
//!    make the restart harmless replace it.
//! 2. No node responds, so no check has advice.
//! 3. Nodes can't be queried. The advice is to start those that are down, after the repairs that can't wait for them.
//! 4. Checks with a severity have failed, and the advice is their remedies.
//! 5. Otherwise, the advice lists the steps that are due.
//!
//! A repair that stops nodes is limited to the nodes that may stop now, and names `gate restart` as its precondition.
//! `postponed_restarts` and `recover_nodes` make an exception if there is no other repair. If ZooKeeper is down, its
//! start comes before the repairs. A symptom gets no action while its cause remains, except for the advice to wait.

use std::collections::BTreeSet;

use crate::engine::advice::actions::{ChooseRemedy, merge_chosen, merge_remedies};
use crate::engine::advice::recovery::{after_zookeeper, start_nodes};
use crate::engine::check_result::CheckResult;
use crate::engine::outages::outages_explain;
use crate::engine::problems::dangers;
use crate::engine::symptoms::{faulty_checks, possible_causes};
use crate::facts::node::Life;
use crate::facts::outages::Outage;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::cause::DriverCondition;
use crate::framework::caution::Caution;
use crate::framework::question::Question;
use crate::framework::remedy::{Pace, RemedyKind};
use crate::framework::severity::Severity;
use crate::probe::snapshot::ErrorKind;
use crate::report::action::Action;
use crate::rules::migration::flag::RESTART_WITH_FLAG;
use crate::rules::purposes;
use crate::rules::replicas::rescue;
use crate::rules::restarts::harms::{MAY_STOP, controllers_without_flag};
use crate::rules::restarts::permission::gate_restart;

/// The topic of `explain` for the actions of a rescue.
const LOST_DISK: &str = "lost-disk";

/// What comes before any step, in three parts.
#[derive(Default)]
struct Urgent {
    /// These actions come even before the start of ZooKeeper.
    first: Vec<Action>,
    /// What makes the cluster healthy, which needs ZooKeeper. `None` if that isn't the goal now.
    repairs: Option<Vec<Action>>,
    /// The remedies of dangers that stop no node.
    last: Vec<Action>,
}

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
    let has_danger = dangers(results).next().is_some();
    let urgent = if has_danger {
        avert_dangers(results, outages, view)
    } else if view.any_response() {
        restore_health(results, outages, view)
    } else {
        Urgent::default()
    };
    let repairs = urgent.repairs.map(|repairs| after_zookeeper(repairs, results, view));
    let mut actions = [urgent.first, repairs.unwrap_or_default(), urgent.last].concat();
    let is_calm = !has_danger && view.any_response() && outages.is_empty();
    if actions.is_empty() && is_calm {
        return None;
    }
    actions.extend(rescues(results, view));
    Some(actions)
}

/// The steps that rescue partitions whose last copy was on a lost disk.
pub(crate) fn rescues(results: &[CheckResult], view: &ClusterView<'_>) -> Vec<Action> {
    // While a danger has other remedies, the metadata that the brokers report might be wrong.
    if dangers(results).any(|danger| danger.check.remedy.for_cluster(view).kind != RemedyKind::StartWithDisk) {
        return Vec::new();
    }
    let solves: Vec<&str> = purposes::SOLVED_BY_RESCUE.iter().map(|check| check.id).collect();
    let mut actions = Vec::new();
    for (broker, remedy) in rescue::steps(view) {
        let action = Action {
            solves: solves.clone(),
            ..Action::new(remedy, &[broker], view)
        };
        actions.push(action.explained_by(LOST_DISK));
    }
    actions
}

/// Plans the repairs of a cluster without dangers. They are urgent, because every step requires a healthy cluster.
fn restore_health(results: &[CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Urgent {
    let repairs = if outages.is_empty() {
        let cures = cure_failures(results, view);
        if cures.is_empty() {
            postponed_restarts(results, view)
        } else {
            cures
        }
    } else {
        let pressing = failures(results).filter(|result| is_pressing(result, outages, view));
        let pressing = restarts_first(merge_remedies(pressing, view), view);
        [pressing, recover_nodes(results, outages, view)].concat()
    };
    Urgent {
        first: restore_flags(view),
        repairs: Some(repairs),
        last: Vec::new(),
    }
}

/// Whether the repair can't wait for the nodes that are down. That applies to a critical failure that these nodes don't
/// explain, and to an urgent restart, such as one before an election that can end the migration.
fn is_pressing(failure: &CheckResult, outages: &[Outage], view: &ClusterView<'_>) -> bool {
    let is_critical = failure.check.severity() == Some(Severity::Critical);
    let is_unexplained = is_critical && !outages_explain(outages, failure.check, view);
    is_unexplained || failure.check.remedy.kind == RemedyKind::UrgentRestart
}

/// Restarts the controllers that lack the migration flag if there is no leader, because the next election then decides
/// whether the migration ends.
fn restore_flags(view: &ClusterView<'_>) -> Vec<Action> {
    if view.live_leader().is_ok() {
        return Vec::new();
    }
    let controllers: Vec<Subject> = controllers_without_flag(view)
        .into_iter()
        .map(Subject::Controller)
        .collect();
    harmless_restarts(vec![Action::new(&RESTART_WITH_FLAG, &controllers, view)], view)
}

/// The steps that the failed checks stand for.
pub(crate) fn due_steps(results: &[CheckResult], view: &ClusterView<'_>) -> Vec<Action> {
    let (driver_failures, others): (Vec<_>, Vec<_>) =
        failures(results).partition(|result| has_driver_condition(result));
    let mut steps = merge_remedies(others.into_iter(), view);
    if steps.is_empty() {
        steps = driver_failures
            .into_iter()
            .map(|result| advise_driver_condition(result, view))
            .collect();
    }
    match steps.iter().position(|action| action.loss.is_irreversible()) {
        // The restarts that finalize the migration also remove the migration flags.
        Some(last) => vec![steps.swap_remove(last)],
        None => steps,
    }
}

/// Plans the advice for a question about the restart of some nodes. The cures of causes come first, and a restart among
/// them needs its own permission.
pub(crate) fn before_restart(results: &[CheckResult], choose: ChooseRemedy<'_>, view: &ClusterView<'_>) -> Vec<Action> {
    let cause_ids = possible_causes(results);
    let (causes, others): (Vec<_>, Vec<_>) = failures(results).partition(|result| cause_ids.contains(result.check.id));
    let cures = restarts_first(merge_remedies(causes.into_iter(), view), view);
    [cures, merge_chosen(others.into_iter(), choose, view)].concat()
}

fn has_driver_condition(result: &CheckResult) -> bool {
    result
        .finding
        .causes
        .iter()
        .any(|cause| cause.cause.driver_condition.is_some())
}

/// The failures that deserve an action. Nothing cures a symptom while its cause remains. So a symptom only keeps the
/// advice to wait, and only if its node doesn't have to restart anyway.
pub(crate) fn failures(results: &[CheckResult]) -> impl Iterator<Item = &CheckResult> {
    let faulty = faulty_checks(results);
    let restarting = must_restart_anyway(results);
    results
        .iter()
        .filter(|result| result.has_failed())
        .filter(move |failure| {
            let is_symptom = failure.check.symptom_of.iter().any(|cause| faulty.contains(cause.id));
            !is_symptom
                || failure.check.remedy.kind == RemedyKind::Wait && !restarting.contains(&failure.finding.subject)
        })
}

/// The nodes with a failure whose remedy is a restart that no gate can allow. Such a remedy has a pace, but doesn't set
/// `stops_nodes`.
fn must_restart_anyway(results: &[CheckResult]) -> BTreeSet<Subject> {
    results
        .iter()
        .filter(|result| {
            result.has_failed() && result.check.remedy.pace != Pace::Any && !result.check.remedy.stops_nodes
        })
        .map(|result| result.finding.subject)
        .collect()
}

fn avert_dangers(results: &[CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Urgent {
    let (restarts, last) = split_restarts(merge_remedies(dangers(results), view));
    let needs_restart = !restarts.is_empty();
    let first = harmless_restarts(restarts.clone(), view);
    if !needs_restart || !first.is_empty() {
        return Urgent {
            first,
            repairs: None,
            last,
        };
    }
    // The remedy is a restart, but no node may stop now. So the cluster must be repaired first.
    let mut repairs = start_nodes(outages, view);
    let mut nodes = restarts.iter().flat_map(|restart| &restart.nodes);
    if repairs.is_empty() && nodes.any(|node| MAY_STOP.truth(view, *node).is_ruled_out()) {
        repairs = cure_failures(results, view);
    }
    if repairs.is_empty() {
        // No other repair is known to help.
        repairs = restarts
            .into_iter()
            .filter(|it| !it.nodes.is_empty())
            .map(postpone)
            .collect();
    }
    if let Some(repair) = repairs.last_mut()
        && dangers(results).any(|danger| danger.check.is_guard())
    {
        // The danger remains after these repairs, and its remedy depends on the situation at that time.
        let ask_again = Caution::repair("ask-again", "Then run {question} again without delay.");
        repair.cautions.push(ask_again.refers_to(Question::status()));
    }
    Urgent {
        first,
        repairs: Some(repairs),
        last,
    }
}

/// The actions that stop nodes, and the others.
fn split_restarts(actions: Vec<Action>) -> (Vec<Action>, Vec<Action>) {
    actions.into_iter().partition(|action| action.stops_nodes)
}

/// The restarts that do no harm now, each limited to the nodes that may stop. Their precondition is `gate restart`,
/// because the other gates are closed while the node has a problem.
fn harmless_restarts(mut restarts: Vec<Action>, view: &ClusterView<'_>) -> Vec<Action> {
    for restart in &mut restarts {
        restart.nodes.retain(|node| may_stop(*node, view));
        restart.only_if = Some(gate_restart(&restart.nodes));
    }
    restarts.retain(|restart| !restart.nodes.is_empty());
    restarts
}

fn may_stop(node: Subject, view: &ClusterView<'_>) -> bool {
    match MAY_STOP.read(view, node) {
        Ok(may_stop) => may_stop.value,
        // A probe for a stage doesn't read topics.
        Err(unavailable) => unavailable.error.kind == ErrorKind::NotAsked,
    }
}

fn cure_failures(results: &[CheckResult], view: &ClusterView<'_>) -> Vec<Action> {
    restarts_first(all_cures(results, view), view)
}

fn all_cures(results: &[CheckResult], view: &ClusterView<'_>) -> Vec<Action> {
    merge_remedies(
        failures(results).filter(|result| result.check.severity().is_some()),
        view,
    )
}

/// If every cure is a restart that would do harm now, as in a quorum of two, only its gate knows what comes first.
fn postponed_restarts(results: &[CheckResult], view: &ClusterView<'_>) -> Vec<Action> {
    all_cures(results, view)
        .into_iter()
        .filter(|restart| !restart.nodes.is_empty())
        .map(postpone)
        .collect()
}

fn postpone(mut restart: Action) -> Action {
    let caution = Caution::repair(
        "follow-gate-first",
        "The gate for this restart is closed, so follow its advice first.",
    );
    restart.only_if = Some(gate_restart(&restart.nodes));
    restart.with_cautions([caution])
}

/// Restarts that do no harm come first, because the other failures can be their consequences.
fn restarts_first(actions: Vec<Action>, view: &ClusterView<'_>) -> Vec<Action> {
    let (restarts, others) = split_restarts(actions);
    [harmless_restarts(restarts, view), others].concat()
}

/// Starts the nodes that are down. A node that is running but doesn't respond may still have the last replicas.
fn recover_nodes(results: &[CheckResult], outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    let starts = start_nodes(outages, view);
    let mut down = outages.iter().filter(|outage| outage.life.may_have_failed());
    if !down.all(|outage| matches!(outage.life, Life::Hangs | Life::StartsOrStops)) {
        return starts;
    }
    // A node that hangs needs a restart. If that would do harm now, any other cure replaces it.
    let (restarts, others) = split_restarts(starts);
    if restarts.is_empty() {
        return others;
    }
    let permitted = harmless_restarts(restarts.clone(), view);
    if !permitted.is_empty() {
        return [permitted, others].concat();
    }
    let cures = cure_failures(results, view);
    if cures.is_empty() {
        restarts
    } else {
        [cures, others].concat()
    }
}

/// The advice for the first unmet condition of Kafka's metadata migration, or else the remedy of the check.
fn advise_driver_condition(result: &CheckResult, view: &ClusterView<'_>) -> Action {
    let id = result.finding.id;
    match result.finding.unmet_driver_condition() {
        Some((DriverCondition { remedy, .. }, nodes)) => {
            Action::new(remedy, nodes, view).solving(id).solving(remedy.id)
        }
        None => Action::new(&result.check.remedy, &[], view).solving(id),
    }
}
