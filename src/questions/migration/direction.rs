//! When an answer about the migration points to the rollback.

use crate::facts::course::Sign;
use crate::facts::migration_state::may_be_migrating;
use crate::facts::mode::{ZK_MIGRATION_READY, any_in_mode};
use crate::framework::question::QuestionKind;
use crate::report::Problem;
use crate::report::action::Action;
use crate::rules::brokers::control::BROKER_FOLLOWS_QUORUM;
use crate::rules::content::is_comparing;
use crate::rules::migration::remedies::ROLL_BACK;
use crate::rules::prelude::*;
use crate::rules::quorum::leader::LEADER_STAYS;

/// Replaces or qualifies steps towards KRaft if a rollback might have begun, because only a person knows the direction.
pub(crate) fn forward_or_back(actions: Vec<Action>, view: &ClusterView<'_>) -> Vec<Action> {
    if !actions.iter().any(is_towards_kraft) {
        return actions;
    }
    if view.direction().shows(Sign::BrokersReturned) {
        return vec![Action::new(&FORWARD_OR_BACK, &[], view)];
    }
    if view.direction().shows(Sign::HistoryHidden) {
        actions.into_iter().map(mention_rollback).collect()
    } else {
        actions
    }
}

fn is_towards_kraft(action: &Action) -> bool {
    action.kind == RemedyKind::RestartInKraft
}

pub(crate) fn mention_rollback(action: Action) -> Action {
    if !is_towards_kraft(&action) {
        return action;
    }
    let caution = Caution::effect(
        "ask-rollback",
        "If you are rolling back to ZooKeeper, run {question} instead.",
    );
    action.with_cautions([caution.when(When::RollingBack).refers_to(Question::gate("rollback"))])
}

/// Replaces a step towards KRaft if the cluster might be in a rollback.
pub(crate) const FORWARD_OR_BACK: Remedy = Remedy::new(
    "forward-or-back",
    "If you are rolling back to ZooKeeper, continue with {question}.",
)
.when(When::RollingBack)
.cautions(|_, _| vec![continue_forward()])
.refers_to(|_| Question::gate("rollback"));

fn continue_forward() -> Caution {
    let caution = Caution::repair("continue-forward", "Otherwise continue with {question}.");
    caution
        .when(When::Otherwise)
        .refers_to(Question::gate("brokers-migrated"))
}

/// The rollback, if the controllers fail a cluster that still has ZooKeeper, and no other action refers to it.
pub(crate) fn way_out(actions: &[Action], problems: &[Problem], view: &ClusterView<'_>) -> Option<Action> {
    let is_unfinished = matches!(view.phase(), Phase::Migrating | Phase::Unknown)
        && may_be_migrating(view)
        && !would_any_leader_finalize(view);
    let is_named = actions
        .iter()
        .flat_map(|it| &it.refers_to)
        .any(|it| it.kind == QuestionKind::Gate("rollback"));
    let is_of_controllers = |problem: &Problem| [LEADER_STAYS.id, BROKER_FOLLOWS_QUORUM.id].contains(&problem.id);
    let has_failed = problems.iter().any(is_of_controllers) && !is_comparing(view)
        || !problems.is_empty() && view.leadership().seems_lost();
    let has_begun =
        any_in_mode(view, BrokerMode::Migration).is_proven() || any_in_mode(view, BrokerMode::Kraft).is_proven();
    (is_unfinished && has_begun && has_failed && !is_named && !actions.is_empty()).then(|| Action::plain(&ROLL_BACK))
}

/// Whether controllers respond, and none of them has the migration flag. Without a leader, nothing reports that they
/// have finalized the migration.
fn would_any_leader_finalize(view: &ClusterView<'_>) -> bool {
    let controllers = view.known_controllers.iter().copied().map(Subject::Controller);
    let mut responding = controllers.filter(|node| view.node(*node).is_ok()).peekable();
    responding.peek().is_some() && responding.all(|node| ZK_MIGRATION_READY.truth(view, node).is_ruled_out())
}
