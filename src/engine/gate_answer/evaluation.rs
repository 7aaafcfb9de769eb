//! Evaluates the checks that decide whether a gate is open.

use std::rc::Rc;

use crate::engine::check_result::{CheckResult, evaluate_subject, unknown_node, verdict, worst_first};
use crate::engine::gate::{GateQuery, Parameter, Steps};
use crate::engine::gate_answer::server_file::check_file;
use crate::engine::gate_answer::way_out::{excuse_guards, is_in_the_way, waive_accepted};
use crate::engine::summary::stage_clause;
use crate::facts::outages::{Outage, outages};
use crate::facts::roles::roles;
use crate::facts::subject::Subject;
use crate::facts::values::Phase;
use crate::facts::view::ClusterView;
use crate::framework::check::Check;
use crate::framework::scope::Scope;
use crate::framework::step::{Stage, Step};
use crate::probe::snapshot::NodeKind;
use crate::report::{FindingStatus, Verdict, Warning};
use crate::rules::purposes;
use crate::rules::restarts::turn::{all_nodes, head};

pub(super) struct GateEvaluation {
    /// Worst result first.
    pub(super) results: Vec<CheckResult>,
    pub(super) outages: Vec<Outage>,
    /// What the nodes have done, if the step has been taken.
    pub(super) done: Option<String>,
    /// False while it is the turn of another node. Then there is nothing to do but to wait.
    pub(super) is_next: bool,
    /// The node that stops if the gate is open. It stands for all nodes that stop together, and the cluster for
    /// those that restart in turn.
    pub(super) stopping: Option<Subject>,
    /// What would close the gate without `--accept`.
    pub(super) accepted: Vec<Warning>,
}

impl GateEvaluation {
    pub(super) fn new(query: &GateQuery<'_>) -> Self {
        let view = query.view();
        let mut evaluation = match query.node() {
            _ if query.gate.parameter == Parameter::Nodes => evaluate_stop(query),
            Some(node) if query.gate.parameter.is_member() => evaluate_member(query, node),
            _ => evaluate_cluster(query, &query.step.requirements(), find_done(query)),
        };
        if query.step.way_out.is_some() {
            evaluation
                .outages
                .retain(|outage| is_in_the_way(outage, &evaluation.results, view));
        }
        let is_due = evaluation.is_next && evaluation.done.is_none();
        evaluation.stopping = query
            .node()
            .or(view.proposal.stop.is_in_turn().then_some(Subject::Cluster))
            .filter(|_| is_due && purposes::stops_node(query.step));
        evaluation.results.extend(
            evaluation
                .stopping
                .into_iter()
                .flat_map(|node| check_interruptions(node, view)),
        );
        if let Some(node) = evaluation.stopping {
            let mut failures = check_connections(node, view);
            // Health can have found the same.
            failures.retain(|new| {
                !evaluation
                    .results
                    .iter()
                    .any(|it| it.closes_gate() && it.check.id == new.check.id)
            });
            evaluation.results.extend(failures);
        }
        evaluation.try_file(query);
        worst_first(&mut evaluation.results);
        evaluation
    }

    /// A flaw counts before it is the turn of the node. Controllers that run need their file again for the next step.
    fn try_file(&mut self, query: &GateQuery<'_>) {
        let is_needed = query.gate.starts_controllers || self.done.is_none() && !self.awaits_earlier_stage(query);
        let mut results = if is_needed {
            check_file(query.view())
        } else {
            Vec::new()
        };
        self.accepted.extend(waive_accepted(&mut results, query.view()));
        if results.iter().any(CheckResult::closes_gate) {
            (self.done, self.is_next) = (None, true);
        }
        self.results.splice(0..0, results);
    }

    /// The next file builds on the earlier stage. For example, it needs the voters that the controllers report.
    fn awaits_earlier_stage(&self, query: &GateQuery<'_>) -> bool {
        // A node that has exited leaves the stage unknown, and its file can show why.
        let stopped = query.node().filter(|node| query.view().life(*node).seems_stopped());
        let is_incomplete = |stage: &Stage| {
            verdict(
                query
                    .evaluator
                    .results(stage.checks)
                    .iter()
                    .filter(|it| Some(it.finding.subject) != stopped),
            ) != Verdict::Complete
        };
        self.verdict() != Verdict::Complete && query.step.after.is_some_and(is_incomplete)
    }

    pub(super) fn verdict(&self) -> Verdict {
        if self.done.is_some() {
            Verdict::Done
        } else {
            verdict(&self.results)
        }
    }

    pub(super) fn has_failed(&self, check: &Check) -> bool {
        self.results.iter().any(|it| it.check.id == check.id && it.has_failed())
    }
}

/// For the whole cluster, or for the turn of one node. While another node has its turn, only the guards are evaluated.
fn evaluate_cluster(query: &GateQuery<'_>, checks: &[&'static Check], done: Option<String>) -> GateEvaluation {
    let turn = query
        .node()
        .and_then(|node| evaluate_turn(query.step, node, query.view()));
    // A problem forbids any restart, so it is reported whichever node is next.
    let is_next = turn
        .as_ref()
        .is_none_or(|turn| turn.has_passed() || turn.check.severity().is_some());
    let mut results = query.evaluator.results(checks.iter().copied().filter(|_| is_next));
    let accepted = waive_accepted(&mut results, query.view());
    let mut results = query.evaluator.add_guards(results, None);
    if let Some(way_out) = query.step.way_out {
        excuse_guards(way_out, &mut results, query.view());
    }
    let done = if let Some(done) = done {
        (!outweighs_done(&mut results)).then_some(done)
    } else {
        if query.nodes.is_empty() {
            let unread = unread_proofs(query).into_iter();
            results.extend(unread.filter(|it| checks.iter().all(|check| check.id != it.finding.id)));
        }
        results.extend(turn);
        if query.view().proposal.stop.is_in_turn() && verdict(&results) == Verdict::Complete {
            results.extend(first_obstacle(query.step, query.view()));
        }
        if query.view().declared.needs_next && query.nodes.is_empty() && verdict(&results) == Verdict::Complete {
            results.push(require_next(query.step, query.view()));
        }
        None
    };
    let outages = if is_next {
        outages(query.view())
    } else {
        blind_spots(&results, query.view())
    };
    GateEvaluation {
        results,
        outages,
        done,
        is_next,
        stopping: None,
        accepted,
    }
}

/// For a node that joins or leaves. The step's checks are about this node, and the health checks about the others.
fn evaluate_member(query: &GateQuery<'_>, node: Subject) -> GateEvaluation {
    let (step, view) = (query.step, query.view());
    let (of_node, of_others): (Vec<_>, Vec<_>) = step
        .requirements()
        .into_iter()
        .partition(|check| !check.scope.is_singleton() && step.checks.iter().any(|own| own.id == check.id));
    let GateEvaluation {
        mut results,
        mut outages,
        accepted,
        ..
    } = evaluate_cluster(query, &of_others, None);
    let names = names(node, view);
    results.retain(|it| !names.contains(&it.finding.subject));
    results.extend(of_node.into_iter().map(|check| evaluate_subject(check, view, node)));
    let kind = if matches!(node, Subject::Broker(_)) {
        NodeKind::Broker
    } else {
        NodeKind::Controller
    };
    let needs_quorum = results
        .iter()
        .any(|it| it.closes_gate() && purposes::needs_quorum(it.check));
    outages.retain(|outage| {
        let closes_gate = results
            .iter()
            .any(|it| it.closes_gate() && Some(it.finding.subject) == outage.node);
        let is_needed = outage.kind == kind || closes_gate || needs_quorum && outage.kind == NodeKind::Controller;
        is_needed && !outage.node.is_some_and(|down| names.contains(&down))
    });
    let proofs: Vec<CheckResult> = step
        .done
        .iter()
        .map(|check| evaluate_subject(check, view, node))
        .collect();
    let done = proofs
        .first()
        .filter(|_| verdict(&proofs) == Verdict::Complete)
        .map(|it| it.finding.text.clone());
    GateEvaluation {
        results,
        outages,
        done,
        is_next: true,
        stopping: None,
        accepted,
    }
}

/// The names of this process. A combined node has two.
fn names(node: Subject, view: &ClusterView<'_>) -> Vec<Subject> {
    match node.id() {
        Some(id) if roles(view, id).is_combined() => vec![Subject::Broker(id), Subject::Controller(id)],
        _ => vec![node],
    }
}

/// For nodes that stop together. Each must be able to stop alone, and the set must keep its partitions and the quorum.
fn evaluate_stop(query: &GateQuery<'_>) -> GateEvaluation {
    let (step, view) = (query.step, query.view());
    let (of_set, of_each): (Vec<_>, Vec<_>) = step
        .checks
        .iter()
        .partition(|check| purposes::is_about_whole_set(check));
    let known = [Scope::KnownBrokers, Scope::Controllers]
        .map(|scope| scope.resolve(view))
        .concat();
    let mut results = Vec::new();
    for node in query.nodes.iter().copied() {
        let of_node = of_each.iter().map(|check| evaluate_subject(check, view, node));
        if known.contains(&node) || names(node, view).len() > 1 {
            results.extend(of_node);
        } else {
            // No node is known while the whole cluster is down, but a danger still forbids the start.
            results.extend(of_node.filter(|it| it.finding.status == FindingStatus::Blocked));
            results.push(unknown_node(purposes::of_unknown_node(), node));
        }
    }
    results.extend(
        of_set
            .into_iter()
            .filter_map(|check| Some(evaluate_subject(check, view, query.node()?))),
    );
    let of_cluster = step
        .requirements()
        .into_iter()
        .filter(|check| step.checks.iter().all(|own| own.id != check.id));
    results.extend(query.evaluator.results(of_cluster));
    let accepted = waive_accepted(&mut results, view);
    if verdict(&results) == Verdict::Blocked {
        // What waiting would cure has the same cause, or doesn't matter yet.
        results.retain(|it| it.finding.status != FindingStatus::NotYet);
    }
    let is_about_controller = query
        .nodes
        .iter()
        .filter_map(|node| node.id())
        .any(|id| roles(view, id).is_controller);
    // The state of the quorum is unknown because controllers are down.
    let lacks_quorum = is_about_controller && verdict(&results) == Verdict::Unknown && view.live_leader().is_err();
    let outages = if lacks_quorum {
        outages(view)
    } else {
        blind_spots(&results, view)
    };
    GateEvaluation {
        results,
        outages,
        done: None,
        is_next: true,
        stopping: None,
        accepted,
    }
}

/// The nodes that this host can't reach, if the answer is unknown. Nodes that are down have their own checks.
fn blind_spots(results: &[CheckResult], view: &ClusterView<'_>) -> Vec<Outage> {
    let mut outages = if verdict(results) == Verdict::Unknown {
        outages(view)
    } else {
        Vec::new()
    };
    outages.retain(|outage| outage.life.is_out_of_reach() || !view.any_response());
    outages
}

/// The first requirement of the turn that doesn't pass, or else its order. `None` if the step isn't a rolling restart, or if
/// the controllers that it builds on don't exist yet.
pub(crate) fn evaluate_turn(step: &'static Step, node: Subject, view: &ClusterView<'_>) -> Option<CheckResult> {
    if step.after.is_some() && view.phase() == Phase::OnZookeeper {
        return None;
    }
    let turn = step.turn?;
    let failed = turn
        .requires
        .iter()
        .map(|check| evaluate_subject(check, view, node))
        .find(|it| !it.has_passed());
    Some(failed.unwrap_or_else(|| evaluate_subject(turn.order, view, node)))
}

/// For `-o next`: whether the first node has its turn. If the order is unknown, any node shows the reason.
fn require_next(step: &'static Step, view: &ClusterView<'_>) -> CheckResult {
    let node = step.turn.and_then(|turn| match (turn.queue)(view) {
        Ok(queue) => head(view, &queue),
        Err(_) => all_nodes(view)
            .into_iter()
            .find(|node| turn.checks().all(|it| it.scope.includes(*node))),
    });
    node.and_then(|node| evaluate_turn(step, node, view))
        .unwrap_or_else(|| evaluate_subject(purposes::of_step_without_restart(), view, Subject::Cluster))
}

/// What the turn of a node requires, apart from the order. The cluster is healthy, so one broker stands for all.
fn first_obstacle(step: &'static Step, view: &ClusterView<'_>) -> Option<CheckResult> {
    let checks = step.turn?.requires;
    let due = all_nodes(view)
        .into_iter()
        .filter(|node| node.id().is_some_and(|id| view.proposal.stop.includes(id)));
    let nodes = due.take(view.known_controllers.len() + 1);
    let mut results = nodes.flat_map(|node| checks.iter().map(move |check| evaluate_subject(check, view, node)));
    results.find(CheckResult::closes_gate)
}

/// What the node has done, or all nodes, if the gate's last step has been taken.
fn find_done(query: &GateQuery<'_>) -> Option<String> {
    let last = if let Steps::Sequence { all, .. } = query.gate.steps {
        all.last()?
    } else {
        query.step
    };
    if let Some(node) = query.node() {
        let is_done = last.turn.as_ref()?.done.truth(query.view(), node).is_proven();
        let check = last.done.first().filter(|_| is_done)?;
        return Some(evaluate_subject(check, query.view(), node).finding.text.clone());
    }
    if !std::ptr::eq(query.step, last) {
        return None;
    }
    let mut proofs = query.evaluator.results(last.done);
    worst_first(&mut proofs);
    let first = proofs.first().filter(|_| verdict(&proofs) == Verdict::Complete)?;
    Some(stage_clause(last.done, Verdict::Complete, &proofs).map_or_else(|| first.finding.text.clone(), |it| it.text))
}

/// Whether a danger, even a possible one, forbids the answer that the step is done. For a possible danger, only the
/// doubts remain in `results`, because what the step needed no longer matters.
fn outweighs_done(results: &mut Vec<CheckResult>) -> bool {
    if results
        .iter()
        .any(|it| it.check.is_guard() && it.finding.status == FindingStatus::Blocked)
    {
        return true;
    }
    let has_doubts = results.iter().any(|it| it.is_doubt);
    if has_doubts {
        results.retain(|it| it.is_doubt);
        for doubt in results {
            doubt.set_status(FindingStatus::Unknown);
        }
    }
    has_doubts
}

/// The unknown results in `done`, if they leave open whether the step has been taken. One failure decides that it hasn't.
fn unread_proofs(query: &GateQuery<'_>) -> Vec<CheckResult> {
    let mut proofs = query.evaluator.results(query.step.done);
    let is_decided = proofs.iter().any(|it| it.finding.status < FindingStatus::Unknown);
    proofs.retain(|it| !is_decided && it.finding.status == FindingStatus::Unknown);
    proofs
}

/// Returns the checks about interrupted topics that don't pass.
fn check_interruptions(node: Subject, view: &ClusterView<'_>) -> Vec<CheckResult> {
    let checks = purposes::of_interruptions(node, view);
    let results = checks.into_iter().map(|check| evaluate_subject(check, view, node));
    results.filter(|result| !result.has_passed()).collect()
}

/// Every gate that stops a node must know that the nodes can connect again afterwards.
fn check_connections(node: Subject, view: &ClusterView<'_>) -> Vec<CheckResult> {
    let mut results = Vec::new();
    for (check, broker) in purposes::of_controller_lists(view) {
        results.push(evaluate_subject(check, view, broker));
    }
    for check in purposes::OF_NEW_CONNECTIONS {
        let mut result = evaluate_subject(check, view, node);
        // The message names the nodes that are at fault, which can be others than this one.
        Rc::make_mut(&mut result.finding).subject = Subject::Cluster;
        results.push(result);
    }
    results.retain(CheckResult::closes_gate);
    results
}
