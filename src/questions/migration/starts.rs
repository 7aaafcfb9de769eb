//! The starts of stopped nodes that take a step of the migration.

use crate::engine::advice::actions::merge_remedies;
use crate::engine::changes::{missing_content, obstacles};
use crate::engine::check_result::CheckResult;
use crate::engine::evaluator::Evaluator;
use crate::facts::change::next_leader_migrates_again;
use crate::probe::ContentPlan;
use crate::questions::migration::stages::brokers_in_migration::ENTER_MIGRATION;
use crate::questions::migration::stages::brokers_migrated::RUN_KRAFT;
use crate::report::action::Action;
use crate::rules::prelude::*;
use crate::rules::protective::protecting;
use crate::rules::restarts::old_file::{SHOW_OLD_FILE, start_without};
use crate::rules::restarts::permission::gate_restart;

pub(crate) fn step_by_start(view: &ClusterView<'_>, node: Subject) -> Option<&'static Step> {
    known_changes(node, view).into_iter().find_map(|change| match change {
        Change::BeginsMigration => Some(&ENTER_MIGRATION),
        Change::LeavesZookeeper => Some(&RUN_KRAFT),
        _ => None,
    })
}

/// The changes of a node that doesn't respond. A broker whose last mode is unknown might already have changed sides, so
/// no advice may give it the file of the other side.
fn known_changes(node: Subject, view: &ClusterView<'_>) -> Vec<Change> {
    let has_known_mode = node.id().is_some_and(|id| view.mode(id).last().is_some());
    let mut changes = Change::of_start(node, view);
    changes.retain(|change| view.node(node).is_err() && (has_known_mode || *change == Change::BeginsMigration));
    changes
}

/// The results that forbid the start of this node.
fn obstacles_of(node: Subject, evaluator: &Evaluator<'_>) -> Vec<CheckResult> {
    obstacles(node, step_by_start(&evaluator.view, node), evaluator)
}

/// What a probe must read, beyond the last one, before `status` advises the start of the node with this file.
pub fn content_for_start(node: Subject, snapshot: &Snapshot) -> ContentPlan {
    let mut view = ClusterView::latest(snapshot);
    view.proposal.file_of = Some(node);
    missing_content(known_changes(node, &view).into_iter().flat_map(protecting), &view)
}

/// `None` unless the node is a stopped broker whose start would take a step that isn't safe.
pub(crate) fn start_with_old_file(node: Subject, evaluator: &Evaluator<'_>) -> Option<Action> {
    let life = evaluator.view.life(node);
    // A node that hangs or runs needs a restart, which has more checks.
    let is_stopped = life.may_have_failed() && !matches!(life, Life::Hangs | Life::StartsOrStops);
    if !matches!(node, Subject::Broker(_)) || !is_stopped {
        return None;
    }
    let remedy = known_changes(node, &evaluator.view)
        .into_iter()
        .find_map(start_without)?;
    let check = obstacles_of(node, evaluator).first()?.check.id;
    let start = Action::new(remedy, &[node], &evaluator.view);
    Some(start.with("check", check).solving(check))
}

/// `None` unless the node is a broker that hangs, and only its unknown file keeps the gate from allowing its restart.
pub(crate) fn ask_with_old_file(node: Subject, evaluator: &Evaluator<'_>) -> Option<Action> {
    let view = &evaluator.view;
    if !matches!(node, Subject::Broker(_)) || view.life(node) != Life::Hangs || view.proposal.file_of.is_some() {
        return None;
    }
    let check = obstacles_of(node, evaluator).first()?.check.id;
    Some(Action::new(&SHOW_OLD_FILE, &[node], view).solving(check))
}

/// Replaces each start that would take a step that isn't safe.
pub(crate) fn with_safe_starts(actions: Vec<Action>, evaluator: &Evaluator<'_>) -> Vec<Action> {
    let replace = |action: Action| match action.kind {
        RemedyKind::Start => {
            repairs_before(&action.nodes, evaluator).unwrap_or_else(|| with_old_files(action, evaluator))
        }
        _ => vec![action],
    };
    let has_start = actions.iter().any(|action| action.kind == RemedyKind::Start);
    // A person who chooses between a rollback and the start of the controllers must know why they have exited.
    let is_choice = !has_start && next_leader_migrates_again(&evaluator.view);
    let exited = is_choice.then(|| Controllers.resolve(&evaluator.view));
    let mut safe = exited.and_then(|it| repairs_before(&it, evaluator)).unwrap_or_default();
    safe.extend(actions.into_iter().flat_map(replace));
    safe
}

/// The brokers work without the controllers until the metadata migration, so these can wait for the repairs.
fn repairs_before(starting: &[Subject], evaluator: &Evaluator<'_>) -> Option<Vec<Action>> {
    let controller = starting.iter().find(|node| matches!(node, Subject::Controller(_)))?;
    let repairs = merge_remedies(obstacles_of(*controller, evaluator).iter(), &evaluator.view);
    (!repairs.is_empty()).then_some(repairs)
}

/// Gives each broker that needs its old file a separate action, after the start of the other nodes.
fn with_old_files(start: Action, evaluator: &Evaluator<'_>) -> Vec<Action> {
    let mut others = Vec::new();
    let mut own_starts = Vec::new();
    for node in start.nodes.iter().copied() {
        match start_with_old_file(node, evaluator) {
            Some(own) => own_starts.push(Action {
                solves: start.solves.clone(),
                cautions: start.cautions.clone(),
                when: start.when,
                ..own
            }),
            None => others.push(node),
        }
    }
    if own_starts.is_empty() {
        return vec![start];
    }
    let rest = (!others.is_empty()).then(|| Action {
        only_if: start.only_if.is_some().then(|| gate_restart(&others)),
        nodes: others,
        ..start
    });
    rest.into_iter().chain(own_starts).collect()
}
