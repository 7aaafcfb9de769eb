//! When an answer about the migration points to the rollback.

use crate::checks::question::{Question, Topic};
use crate::checks::remedies::caution::{Caution, When};
use crate::checks::remedies::shared::ROLL_BACK;
use crate::checks::remedies::{Remedy, RemedyKind};
use crate::checks::shared::root_causes::{BROKER_FOLLOWS_QUORUM, LEADER_STAYS};
use crate::facts::log::LeaderLog;
use crate::facts::migration_state::may_be_migrating;
use crate::facts::mode::{all_in_mode, any_in_mode};
use crate::facts::values::{BrokerMode, Phase};
use crate::facts::view::ClusterView;
use crate::probe::snapshot::NodeId;
use crate::probe::snapshot::log::MIGRATION;
use crate::report::Problem;
use crate::report::action::Action;

/// Whether somebody might be rolling back to ZooKeeper, while both directions are safe. Brokers move to KRaft in the order
/// of their ids, so it is a sign if a broker entered migration mode after one with a higher id had moved to KRaft, or if
/// all brokers entered it after the metadata migration.
pub fn rollback_may_have_begun(view: &ClusterView<'_>) -> bool {
    let log = view.log().ok();
    let registered = |id: NodeId| log.as_ref().and_then(|log| log.broker(id)).map(|registration| registration.epoch);
    let in_mode = |wanted: BrokerMode| {
        let brokers = view.known_brokers.iter().copied();
        brokers.filter(move |id| view.mode(*id).is(wanted).is_proven())
    };
    let on_kraft: Vec<NodeId> = in_mode(BrokerMode::Kraft).collect();
    let is_back = |id: NodeId| on_kraft.iter().any(|other| *other > id && registered(id) >= registered(*other));
    let migrated = log.as_ref().and_then(|log| log.records.states.last()).filter(|record| record.state == MIGRATION);
    // The offset of a record in a snapshot is unknown, but lower than the end of the snapshot.
    let snapshot_end = log.as_ref().and_then(|log| log.records.snapshot_end);
    let migrated = migrated.and_then(|record| record.offset.or(snapshot_end));
    let is_late = |id: &NodeId| migrated.is_some_and(|offset| registered(*id).is_some_and(|epoch| epoch > offset));
    in_mode(BrokerMode::Migration).any(is_back)
        || on_kraft.is_empty() && view.known_brokers.len() > 1 && view.known_brokers.iter().all(is_late)
}

/// Whether a snapshot of the metadata log hides if the brokers entered migration mode after the metadata migration.
pub fn direction_is_hidden(view: &ClusterView<'_>) -> bool {
    let is_hidden =
        |log: LeaderLog<'_>| log.records.states.last().is_some_and(|it| it.state == MIGRATION && it.offset.is_none());
    all_in_mode(view, BrokerMode::Migration).is_proven() && view.log_shows(is_hidden).is_proven()
}

/// Only a person knows the direction.
pub(crate) fn forward_or_back(actions: Vec<Action>, view: &ClusterView<'_>) -> Vec<Action> {
    if !actions.iter().any(is_towards_kraft) {
        return actions;
    }
    if rollback_may_have_begun(view) {
        return vec![Action::new(&FORWARD_OR_BACK, &[], view)];
    }
    if direction_is_hidden(view) { actions.into_iter().map(mention_rollback).collect() } else { actions }
}

fn is_towards_kraft(action: &Action) -> bool {
    action.kind == RemedyKind::RestartInKraft
}

pub(crate) fn mention_rollback(action: Action) -> Action {
    if !is_towards_kraft(&action) {
        return action;
    }
    let caution = Caution::new("ask-rollback", "If you are rolling back to ZooKeeper, run {question} instead.");
    action.with_cautions([caution.when(When::RollingBack).refers_to(Question::gate("rollback"))])
}

/// Replaces a step towards KRaft if the cluster might be in a rollback.
pub(crate) const FORWARD_OR_BACK: Remedy =
    Remedy::new("forward-or-back", "If you are rolling back to ZooKeeper, continue with {question}.")
        .when(When::RollingBack)
        .cautions(|_, _| vec![continue_forward()])
        .refers_to(|_| Question::gate("rollback"));

fn continue_forward() -> Caution {
    let caution = Caution::new("continue-forward", "Otherwise continue with {question}.");
    caution.when(When::Otherwise).refers_to(Question::gate("brokers-migrated"))
}

/// The rollback, if the controllers fail a cluster that still has ZooKeeper, and no other action refers to it.
pub(crate) fn way_out(actions: &[Action], problems: &[Problem], view: &ClusterView<'_>) -> Option<Action> {
    let is_unfinished = matches!(view.phase(), Phase::Migrating | Phase::Unknown) && may_be_migrating(view);
    let is_named = actions.iter().flat_map(|it| &it.refers_to).any(|it| it.topic == Topic::Gate("rollback"));
    let is_of_controllers = |problem: &Problem| [LEADER_STAYS.id, BROKER_FOLLOWS_QUORUM.id].contains(&problem.id);
    let has_failed = problems.iter().any(is_of_controllers) || !problems.is_empty() && view.leadership().seems_lost();
    let has_begun =
        any_in_mode(view, BrokerMode::Migration).is_proven() || any_in_mode(view, BrokerMode::Kraft).is_proven();
    (is_unfinished && has_begun && has_failed && !is_named && !actions.is_empty()).then(|| Action::plain(&ROLL_BACK))
}
