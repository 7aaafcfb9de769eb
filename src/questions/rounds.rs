//! What `--at-once` adds to a gate: the plan of the rounds, and a turn while other brokers are restarting.

use std::collections::BTreeSet;

use crate::checks::remedy::Remedy;
use crate::checks::scope::Scope;
use crate::judge::answer::Coverage;
use crate::judge::check_result::evaluate_subject;
use crate::judge::gate::answer;
use crate::judge::question::{Arguments, GateQuery, Parameter};
use crate::probe::snapshot::{Endpoint, NodeId, Snapshot};
use crate::questions::restart;
use crate::report::action::Action;
use crate::report::{Report, Verdict};
use crate::signals::Known;
use crate::signals::subject::{Subject, list};
use crate::signals::turn::rounds::{Line, Place};
use crate::signals::turn::{Progress, Queue, all_nodes};
use crate::signals::view::ClusterView;

pub(crate) const RESTART_IN_ROUNDS: Remedy = Remedy::new(
    "restart-in-rounds",
    "Before each round, ask for its nodes: kraft-check gate restart ID,ID. After it, wait until the cluster is healthy.",
);

/// The rounds of an everyday restart, and whether the first one may begin. The cluster doesn't show who has restarted,
/// so the plan always has every node.
pub fn restart_in_rounds(at_once: usize, snapshot: &Snapshot) -> Known<Report> {
    let view = ClusterView::latest(snapshot);
    let queue: Queue = all_nodes(&view).into_iter().map(|node| (node, Progress::NotTaken)).collect();
    let rounds = if view.any_response() { Line::new(&view, &queue, at_once)?.into_rounds(&view)? } else { Vec::new() };
    let arguments = Arguments { nodes: rounds.first().map(|it| nodes(it)).unwrap_or_default(), ..Arguments::default() };
    let mut report =
        Report { only: None, ..answer(&GateQuery::new(&restart::GATE, &arguments, snapshot), Coverage::default()) };
    if report.verdict == Verdict::Complete {
        add_plan(&mut report, &rounds);
        report.actions.push(Action { explain: restart::GATE.id, ..Action::advise(&RESTART_IN_ROUNDS) });
    }
    Ok(report)
}

/// Adds the plan to a gate that is open for the whole cluster. Without a plan, the nodes can still restart one at a time.
pub(super) fn with_rounds(mut report: Report, query: &GateQuery<'_>) -> Report {
    let view = query.view();
    let (Some(at_once), Some(turn), Verdict::Complete) = (view.declared.at_once, query.step.turn, report.verdict)
    else {
        return report;
    };
    if query.gate.parameter == Parameter::Turn(Scope::Voters) {
        // Controllers restart one at a time anyway.
        return report;
    }
    let rounds = (turn.queue)(view).and_then(|queue| {
        let mut rounds = Line::new(view, &queue, at_once)?.into_rounds(view)?;
        let is_due = |place: &Place<'_>| queue.contains(&(place.node, Progress::NotTaken));
        for round in &mut rounds {
            round.retain(is_due);
        }
        rounds.retain(|round| !round.is_empty());
        Ok(rounds)
    });
    match rounds.as_deref() {
        Ok([]) => {}
        Ok(rounds @ [first, ..]) => {
            report.summary.clause.text = report.summary.clause.text.replace(", one at a time", "");
            report.summary.append(&format!("The next round has {}", describe(first)));
            add_plan(&mut report, rounds);
            let order: Vec<Subject> = rounds.iter().flat_map(|round| nodes(round)).collect();
            report.actions.iter_mut().for_each(|action| follow_order(action, &order, at_once));
        }
        Err(failure) => {
            report.summary.append(&format!("kraft-check can't plan rounds, because {}", failure.error.message));
        }
    }
    report
}

fn add_plan(report: &mut Report, rounds: &[Vec<Place<'_>>]) {
    let remaining =
        if rounds.len() == 1 { "It is the last one".to_owned() } else { format!("{} rounds remain", rounds.len()) };
    report.summary.append(&remaining);
    if let Some(reason) = why_no_batches(rounds) {
        report.summary.append(reason);
    }
    report.rounds = Some(rounds.iter().map(|round| nodes(round)).collect());
}

/// `None` if some brokers restart together, or if too few are left to tell.
fn why_no_batches(rounds: &[Vec<Place<'_>>]) -> Option<&'static str> {
    let brokers: Vec<&Place<'_>> = rounds.iter().flatten().filter(|place| !place.restarts_alone).collect();
    if brokers.len() < 3 || rounds.iter().any(|round| round.len() > 1) {
        None
    } else if brokers.iter().all(|place| place.rack.is_none()) {
        Some("No brokers can restart together, because they share partitions. They have no broker.rack")
    } else {
        Some("No brokers can restart together, because they share partitions, or are all in different racks")
    }
}

/// Somebody who follows the action must get the same order as from the gate.
fn follow_order(action: &mut Action, order: &[Subject], at_once: usize) {
    let position = |node: &Subject| order.iter().position(|other| other.id() == node.id());
    let is_planned = action.one_at_a_time && action.nodes.iter().all(|node| position(node).is_some());
    let Some(only_if) = action.only_if.as_mut().filter(|_| is_planned) else { return };
    only_if.push(format!("--at-once={at_once}"));
    action.nodes.sort_by_cached_key(position);
    if action.nodes.len() > 1 {
        action
            .text
            .push_str(" With --at-once, a round counts as one restart: restart the nodes of the next round together.");
    }
}

fn nodes(round: &[Place<'_>]) -> Vec<Subject> {
    round.iter().map(|place| place.node).collect()
}

fn describe(round: &[Place<'_>]) -> String {
    let racks: BTreeSet<Option<&str>> = round.iter().map(|place| place.rack).collect();
    match Vec::from_iter(racks).as_slice() {
        [Some(rack)] => format!("{} of rack {rack}", list(&nodes(round))),
        _ => list(&nodes(round)),
    }
}

/// A broker that has its turn shares no partition with those that are restarting, so their absence doesn't close its gate.
/// `answer` judges the rest of the cluster. What blocks the gate for the whole cluster still blocks it.
pub(super) fn beside_restarts(
    report: Report,
    node: Subject,
    query: &GateQuery<'_>,
    answer: impl Fn(&Snapshot) -> Report,
) -> Report {
    if !matches!(report.verdict, Verdict::NotYet | Verdict::Unknown) {
        return report;
    }
    let (view, ids) = (query.view(), restarting(query));
    if ids.is_empty() {
        return report;
    }
    let addresses = ids.iter().filter_map(|id| view.index.brokers.get(id)).flatten();
    let endpoints: Vec<&Endpoint> = addresses.map(|node| &node.endpoint).collect();
    let last_check = query.step.turn.and_then(|turn| turn.next.last());
    if !last_check.is_some_and(|check| evaluate_subject(check, view, node).has_passed()) {
        return report;
    }
    let mut rest = answer(&query.snapshot.without_brokers(&ids, &endpoints));
    if rest.verdict != Verdict::Complete {
        return report;
    }
    let others: Vec<Subject> = ids.into_iter().map(Subject::Broker).collect();
    rest.summary.append(&format!("It shares no partition with {}, which must still come back", list(&others)));
    Report { nodes: report.nodes, progress: report.progress, stage: report.stage, stages: report.stages, ..rest }
}

/// Empty without `--at-once`.
fn restarting(query: &GateQuery<'_>) -> BTreeSet<NodeId> {
    let view = query.view();
    let (Some(at_once), Some(turn)) = (view.declared.at_once, query.step.turn) else { return BTreeSet::new() };
    let line = (turn.queue)(view).and_then(|queue| Line::new(view, &queue, at_once));
    let places = line.into_iter().flat_map(|line| line.places);
    places.filter(|place| place.is_restarting).filter_map(|place| place.node.id()).collect()
}
