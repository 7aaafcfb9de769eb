//! The nodes that may restart now. Every loop takes its order from here.

use crate::engine::advice::rounds::Rounds;
use crate::engine::gate::{GateQuery, Parameter};
use crate::engine::gate_answer::evaluation::evaluate_turn;
use crate::facts::subject::Subject;
use crate::framework::step::Queue;
use crate::rules::restarts::turn::head;

/// The nodes that an open gate allows to restart. Empty if the step restarts no node, or if the order is unknown.
pub(super) fn next_nodes(query: &GateQuery<'_>, rounds: Option<&Rounds>) -> Vec<Subject> {
    if query.gate.parameter.is_member() {
        return Vec::new();
    }
    if !query.nodes.is_empty() || query.gate.parameter == Parameter::Nodes {
        return query.nodes.clone();
    }
    let step = query.step;
    let view = query.view();
    let first = || Vec::from_iter(step.turn.and_then(|turn| head(view, &(turn.queue)(view).ok()?)));
    let mut nodes = rounds.map_or_else(first, |rounds| rounds.next().to_vec());
    // The other nodes of a round share no partition with the first one, so one turn stands for all.
    let has_turn = nodes
        .first()
        .and_then(|node| evaluate_turn(step, *node, view))
        .is_some_and(|it| it.has_passed());
    nodes.retain(|node| has_turn && node.id().is_some_and(|id| view.proposal.stop.includes(id)));
    nodes
}

/// All nodes of the step with their progress. Only a loop needs them.
pub(super) fn queue(query: &GateQuery<'_>) -> Queue {
    let view = query.view();
    match query.step.turn {
        Some(turn) if view.declared.needs_next => (turn.queue)(view).unwrap_or_default(),
        _ => Queue::new(),
    }
}
