//! The plan of a rolling restart with `--at-once`.

use std::collections::BTreeSet;

use crate::engine::gate::{GateQuery, Parameter};
use crate::facts::Known;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::remedy::Pace;
use crate::framework::scope::Scope;
use crate::framework::step::{Progress, Queue};
use crate::probe::snapshot::NodeId;
use crate::report::action::Action;
use crate::rules::restarts::turn::all_nodes;
use crate::rules::restarts::turn::rounds::{Line, Place};

/// The rounds that remain. There is always at least one.
#[derive(Debug, Clone)]
pub(crate) struct Rounds {
    pub(crate) nodes: Vec<Vec<Subject>>,
    /// Set if all nodes of the next round are in one rack.
    pub(crate) rack: Option<String>,
    /// `None` if some brokers restart together, or if too few are left to tell.
    pub(crate) obstacle: Option<Obstacle>,
}

/// Why each broker restarts alone.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Obstacle {
    NoRacks,
    SharedPartitions,
}

impl Rounds {
    /// The cluster doesn't show who has restarted, so the plan of an everyday restart always has every node.
    pub(crate) fn of_all_nodes(at_once: usize, view: &ClusterView<'_>) -> Known<Option<Self>> {
        if !view.any_response() {
            return Ok(None);
        }
        let queue: Queue = all_nodes(view)
            .into_iter()
            .map(|node| (node, Progress::NotTaken))
            .collect();
        Self::of_queue(&queue, at_once, view)
    }

    /// `None` without `--at-once`, and if the step restarts no brokers.
    pub(crate) fn of_step(query: &GateQuery<'_>) -> Known<Option<Self>> {
        let view = query.view();
        let (Some(at_once), Some(turn)) = (view.declared.at_once, query.step.turn) else {
            return Ok(None);
        };
        if query.gate.parameter == Parameter::Turn(Scope::Voters) {
            // Controllers restart one at a time anyway.
            return Ok(None);
        }
        Self::of_queue(&(turn.queue)(view)?, at_once, view)
    }

    pub(crate) fn of_queue(queue: &Queue, at_once: usize, view: &ClusterView<'_>) -> Known<Option<Self>> {
        let mut rounds = Line::new(view, queue, at_once)?.into_rounds(view)?;
        for round in &mut rounds {
            round.retain(|place| queue.contains(&(place.node, Progress::NotTaken)));
        }
        rounds.retain(|round| !round.is_empty());
        let Some(next) = rounds.first() else { return Ok(None) };
        Ok(Some(Self {
            rack: common_rack(next),
            obstacle: obstacle(&rounds),
            nodes: rounds
                .iter()
                .map(|round| round.iter().map(|place| place.node).collect())
                .collect(),
        }))
    }

    pub(crate) fn next(&self) -> &[Subject] {
        self.nodes.first().map_or(&[], Vec::as_slice)
    }

    /// Limits the restarts of an open gate to the next round.
    pub(crate) fn limit(&self, actions: Vec<Action>, view: &ClusterView<'_>) -> Vec<Action> {
        actions
            .into_iter()
            .filter_map(|action| self.limit_one(action, view))
            .collect()
    }

    /// `None` if the action is only for later rounds.
    fn limit_one(&self, mut action: Action, view: &ClusterView<'_>) -> Option<Action> {
        let planned: BTreeSet<_> = self.nodes.iter().flatten().map(|node| node.id()).collect();
        let is_planned = action.stops_nodes && action.nodes.iter().all(|node| planned.contains(&node.id()));
        if !is_planned {
            return Some(action);
        }
        let Some(only_if) = action.only_if.as_mut() else {
            return Some(action);
        };
        only_if.at_once = view.declared.at_once;
        let own = |place: &Subject| action.nodes.iter().copied().find(|node| node.id() == place.id());
        action.nodes = self.next().iter().filter_map(own).collect();
        if self.next().len() > 1 {
            action.pace = Pace::Together;
        }
        (!action.nodes.is_empty()).then_some(action)
    }
}

fn common_rack(round: &[Place<'_>]) -> Option<String> {
    let rack = round.first()?.rack?;
    round
        .iter()
        .all(|place| place.rack == Some(rack))
        .then(|| rack.to_owned())
}

fn obstacle(rounds: &[Vec<Place<'_>>]) -> Option<Obstacle> {
    let brokers: Vec<&Place<'_>> = rounds.iter().flatten().filter(|place| !place.restarts_alone).collect();
    if brokers.len() < 3 || rounds.iter().any(|round| round.len() > 1) {
        None
    } else if brokers.iter().all(|place| place.rack.is_none()) {
        Some(Obstacle::NoRacks)
    } else {
        Some(Obstacle::SharedPartitions)
    }
}

/// The brokers of the current round that are already down. Empty without `--at-once`.
pub(crate) fn restarting(query: &GateQuery<'_>) -> BTreeSet<NodeId> {
    let view = query.view();
    let (Some(at_once), Some(turn)) = (view.declared.at_once, query.step.turn) else {
        return BTreeSet::new();
    };
    let line = (turn.queue)(view).and_then(|queue| Line::new(view, &queue, at_once));
    let places = line.into_iter().flat_map(|line| line.places);
    places
        .filter(|place| place.is_restarting)
        .filter_map(|place| place.node.id())
        .collect()
}
