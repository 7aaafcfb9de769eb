//! Evaluates the checks that decide whether a gate is open.
//!
//! The parameter of the gate selects one of three evaluations:
//!
//! - `evaluate_stop` is for nodes that stop together. It evaluates no guards, because a restart can be their remedy.
//! - `evaluate_member` is for a node that joins or leaves. The health checks are only about the other nodes.
//! - `evaluate_cluster` is for the whole cluster, or for the turn of one node in a rolling restart. If that node is
//!   down, the question is about its start, and the results that this start excuses are left out.
//!
//! If the step is due, its stop checks follow, and the checks for what else its starts change. The file in `--server-properties` is evaluated last, but its results
//! come first among those with the same status.
//!
//! The verdict is "done" whenever `done` is set, whatever the results are. So whatever forbids that answer must unset
//! `done`: a danger in `evaluate_cluster`, and a flaw of the file in `try_file`.

use std::collections::BTreeSet;
use std::rc::Rc;

use crate::engine::absence::{Absence, lacks_response};
use crate::engine::changes::{harms, obstacles, require_data};
use crate::engine::check_result::{CheckResult, evaluate_subject, fails, unknown_node, verdict, worst_first};
use crate::engine::gate::{GateQuery, Parameter, Steps};
use crate::engine::gate_answer::server_file::check_file;
use crate::engine::gate_answer::way_out::{excuse_guards, is_in_the_way};
use crate::engine::summary::stage_clause;
use crate::facts::change::Change;
use crate::facts::outages::{Outage, outages};
use crate::facts::roles::roles;
use crate::facts::start::has_no_process;
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::view::ClusterView;
use crate::framework::check::Check;
use crate::framework::scope::Scope;
use crate::framework::step::{Progress, Queue, Stage, Step, Turn};
use crate::framework::stop_check::{About, StopCheck};
use crate::probe::snapshot::NodeKind;
use crate::report::{FindingStatus, Verdict};
use crate::rules::protective::protecting;
use crate::rules::purposes;
use crate::rules::restarts::start::START_CHECKS;
use crate::rules::restarts::turn::{all_nodes, head};

pub(super) struct GateEvaluation {
    /// Worst result first.
    pub(super) results: Vec<CheckResult>,
    pub(super) outages: Vec<Outage>,
    /// What the nodes have done, if the step has been taken.
    pub(super) done: Option<String>,
    /// False while it is the turn of another node. Then there is nothing to do but to wait.
    pub(super) is_next: bool,
    /// The node that stops if the gate is open. If several nodes stop together, this is the first one. If they
    /// restart in turn, this is `Subject::Cluster`.
    pub(super) stopping: Option<Subject>,
}

impl GateEvaluation {
    pub(super) fn new(query: &GateQuery<'_>) -> Self {
        let view = query.view();
        let mut evaluation = match query.node() {
            _ if query.gate.parameter == Parameter::Nodes => evaluate_stop(query),
            Some(node) if query.gate.parameter.is_member() => evaluate_member(query, node),
            _ => evaluate_cluster(query, &query.requirements(), find_done(query)),
        };
        if query.step.way_out.is_some() {
            evaluation
                .outages
                .retain(|outage| is_in_the_way(outage, &evaluation.results, view));
        }
        let is_due = evaluation.is_next && evaluation.done.is_none();
        if is_due && !query.step.stop_checks.is_empty() {
            evaluation.stopping = stopping_subject(query);
        }
        if let Some(node) = evaluation.stopping {
            evaluation.add_stop_failures(node, query);
        }
        if evaluation.done.is_none() && query.gate.takes_file() {
            evaluation.add_start_failures(query);
        }
        if let Some(node) = view.proposal.file_of.filter(|_| query.gate.starts_controllers) {
            evaluation.await_process(node, view);
        }
        // An earlier step can end the harm, so a wait for that step must continue.
        let awaits_step = evaluation.results.iter().any(CheckResult::is_step_due);
        let changes = if is_due && !awaits_step {
            query.further_changes()
        } else {
            Vec::new()
        };
        evaluation.add_harms(&changes, query);
        evaluation.try_file(query);
        if is_due && evaluation.verdict() == Verdict::Complete {
            let of_mode = changes.iter().filter(|(change, node)| !change.is_everyday(*node));
            let checks = of_mode.flat_map(|(change, _)| protecting(*change));
            evaluation
                .results
                .extend(require_data(checks.chain(query.needing_data()), view));
        }
        worst_first(&mut evaluation.results);
        evaluation
    }

    /// Adds the results of the step's stop checks that close the gate.
    fn add_stop_failures(&mut self, node: Subject, query: &GateQuery<'_>) {
        let mut of_nodes = Vec::new();
        let mut of_others = Vec::new();
        for stop_check in query.step.stop_checks() {
            let mut results = evaluate_stop_check(stop_check, node, query);
            results.retain(CheckResult::closes_gate);
            if matches!(stop_check.about, About::NamedNodes) {
                of_nodes.extend(results);
            } else if !self.is_closed_by(stop_check.check) {
                // Otherwise, the health checks have reported the same failure.
                of_others.extend(results);
            }
        }
        self.results.splice(0..0, of_nodes);
        self.results.extend(of_others);
    }

    /// Adds the results about the former process and the disk of a named node, if they close the gate.
    fn add_start_failures(&mut self, query: &GateQuery<'_>) {
        let unreported: Vec<&Check> = START_CHECKS.iter().filter(|it| !self.is_closed_by(it)).collect();
        for check in unreported {
            let results = query
                .nodes
                .iter()
                .map(|node| evaluate_subject(check, query.view(), *node));
            self.results.splice(0..0, results.filter(CheckResult::closes_gate));
        }
    }

    /// A controller that doesn't listen yet must not be started again.
    fn await_process(&mut self, node: Subject, view: &ClusterView<'_>) {
        let result = evaluate_subject(purposes::of_transition(), view, node);
        self.results.splice(0..0, Some(result).filter(CheckResult::closes_gate));
    }

    fn add_harms(&mut self, changes: &[(Change, Subject)], query: &GateQuery<'_>) {
        for (change, node) in changes.iter().copied() {
            let mut results = harms(change, node, &query.evaluator);
            results.retain(|result| !self.is_closed_by(result.check));
            self.results.extend(results);
        }
    }

    fn is_closed_by(&self, check: &Check) -> bool {
        self.results
            .iter()
            .any(|result| result.closes_gate() && result.check.id == check.id)
    }

    /// Evaluates the file in `--server-properties`. A flaw closes the gate even before it is the turn of the node.
    fn try_file(&mut self, query: &GateQuery<'_>) {
        // Controllers that are already running need their file again for the next step.
        let is_needed = query.gate.starts_controllers || (self.done.is_none() && !self.awaits_earlier_stage(query));
        let results = if is_needed {
            check_file(query.view())
        } else {
            Vec::new()
        };
        if results.iter().any(CheckResult::closes_gate) {
            // The gate would be open despite these outages, so they must not hide the flaw.
            if verdict(&self.results) == Verdict::Complete {
                self.outages.clear();
            }
            self.done = None;
            self.is_next = true;
        }
        self.results.splice(0..0, results);
    }

    /// The next file builds on the earlier stage. For example, it needs the voters that the controllers report.
    fn awaits_earlier_stage(&self, query: &GateQuery<'_>) -> bool {
        // A node that has exited leaves the stage unknown, and its file can show why.
        let stopped = query.node().filter(|node| query.view().life(*node).seems_offline());
        self.verdict() != Verdict::Complete
            && query
                .step
                .after
                .is_some_and(|stage| is_incomplete(stage, stopped, query))
    }

    pub(super) fn verdict(&self) -> Verdict {
        if self.done.is_some() {
            Verdict::Done
        } else {
            verdict(&self.results)
        }
    }

    /// The results that close the gate. Empty if the step is done.
    pub(super) fn reasons(&self) -> impl Iterator<Item = &CheckResult> {
        self.results.iter().filter(|it| self.done.is_none() && it.closes_gate())
    }

    pub(super) fn has_failed(&self, check: &Check) -> bool {
        self.results
            .iter()
            .any(|result| result.check.id == check.id && result.has_failed())
    }
}

/// The node in the question, or else the cluster if its nodes restart in turn.
fn stopping_subject(query: &GateQuery<'_>) -> Option<Subject> {
    match query.node() {
        Some(node) => Some(node),
        None if query.view().proposal.stop.is_in_turn() => Some(Subject::Cluster),
        None => None,
    }
}

/// Whether the stage is incomplete even without the results of the `ignored` node.
fn is_incomplete(stage: &Stage, ignored: Option<Subject>, query: &GateQuery<'_>) -> bool {
    let results = query.evaluator.results(stage.checks);
    let relevant = results.iter().filter(|result| Some(result.finding.subject) != ignored);
    verdict(relevant) != Verdict::Complete
}

/// Evaluates the gate for the whole cluster, or for the turn of one node. While another node has its turn, the guards
/// are evaluated, but `checks` are not.
fn evaluate_cluster(query: &GateQuery<'_>, checks: &[&'static Check], mut done: Option<String>) -> GateEvaluation {
    let turn = query
        .node()
        .and_then(|node| evaluate_turn(query.step, node, query.view()));
    // A problem forbids any restart, so it is reported whichever node is next.
    let is_next = query
        .node()
        .is_some_and(|node| awaits_itself(query.step, node, query.view()))
        || is_way_out_blocked(query)
        || turn
            .as_ref()
            .is_none_or(|turn| turn.has_passed() || turn.check.severity().is_some());
    let absence = Absence::of_round(query.view());
    let is_excused = |result: &CheckResult| absence.as_ref().is_some_and(|it| it.excuses(result));
    let mut results = if is_next {
        query.evaluator.results(checks.iter().copied())
    } else {
        Vec::new()
    };
    // A failed result would skip the guards that may hide a danger.
    results.retain(|result| !is_excused(result));
    let mut results = query.evaluator.add_guards(results, None);
    results.retain(|result| !is_excused(result));
    if let Some(way_out) = query.step.way_out {
        excuse_guards(way_out, &mut results, query.view());
    }
    if done.is_some() && (!query.nodes.is_empty() || query.view().proposal.file_of.is_some()) {
        // A play must get past the nodes that are done, to reach the one that is down.
        drop_dangers_hidden_by_offline_nodes(&mut results, query);
    }
    if done.is_none() {
        add_results_of_due_step(&mut results, turn, checks, query);
    } else if outweighs_done(&mut results) {
        done = None;
    }
    let mut outages = if is_next {
        outages(query.view())
    } else {
        blind_spots(&results, query.view())
    };
    outages.retain(|outage| !absence.as_ref().is_some_and(|it| it.includes(outage)));
    GateEvaluation {
        results,
        outages,
        done,
        is_next,
        stopping: None,
    }
}

/// Whether the node is the obstacle to its own turn. Waiting for that turn might never end, so the answer must say
/// what is wrong with the node.
pub(crate) fn awaits_itself(step: &Step, node: Subject, view: &ClusterView<'_>) -> bool {
    let is_restarting = |queue: Queue| queue.contains(&(node, Progress::Restarting));
    let is_own_obstacle = |turn: Turn| view.life(node).seems_failed() || (turn.queue)(view).is_ok_and(is_restarting);
    step.way_out.is_none() && step.turn.is_some_and(is_own_obstacle)
}

/// Whether no broker can take its restart in a way out, as after the finalization. No turn would then come.
fn is_way_out_blocked(query: &GateQuery<'_>) -> bool {
    let of_cluster = query.step.checks.iter().filter(|check| check.scope.is_singleton());
    let restarts_brokers = query.step.way_out.is_some() && query.step.start.is_some();
    restarts_brokers && query.evaluator.verdict(of_cluster) == Verdict::Blocked
}

/// Next to a failed check, such a guard is skipped and has no error. So its cause is taken from the guards alone.
fn drop_dangers_hidden_by_offline_nodes(results: &mut Vec<CheckResult>, query: &GateQuery<'_>) {
    let key = |result: &CheckResult| (result.check.id, result.finding.subject);
    let guards = query.evaluator.add_guards(Vec::new(), None);
    let hidden = guards.iter().filter(|result| is_hidden_by_offline_node(result, query));
    let hidden: BTreeSet<_> = hidden.map(key).collect();
    results.retain(|result| !result.may_hide_danger || !hidden.contains(&key(result)));
}

/// Whether a guard is only unknown because a node is down. That node needn't be the subject of the guard. The first
/// controllers also have no leader until a majority has started, and that hides most dangers.
fn is_hidden_by_offline_node(result: &CheckResult, query: &GateQuery<'_>) -> bool {
    if !result.may_hide_danger {
        return false;
    }
    let view = query.view();
    let awaits_majority = query.gate.starts_controllers && view.leadership().seems_lost();
    let is_offline = |node: Subject| node.id().is_some() && view.life(node).seems_offline();
    let mut controllers = view.known_controllers.iter().copied().map(Subject::Controller);
    awaits_majority
        || is_offline(result.finding.subject)
        || controllers.any(|node| is_offline(node) && lacks_response(result, node, view))
}

/// Adds the results that only matter while the step hasn't been taken. `checks` have been evaluated already.
fn add_results_of_due_step(
    results: &mut Vec<CheckResult>,
    turn: Option<CheckResult>,
    checks: &[&'static Check],
    query: &GateQuery<'_>,
) {
    let view = query.view();
    let is_about_cluster = query.nodes.is_empty();
    if is_about_cluster {
        let unread = unread_proofs(query).into_iter();
        results.extend(unread.filter(|proof| checks.iter().all(|check| check.id != proof.finding.id)));
    }
    results.extend(turn);
    if view.proposal.stop.is_in_turn() && verdict(results.iter()) == Verdict::Complete {
        results.extend(first_obstacle(query.step, view));
    }
    if view.declared.needs_next && is_about_cluster && verdict(results.iter()) == Verdict::Complete {
        results.push(require_next(query.step, view));
    }
}

/// Evaluates the gate for a node that joins or leaves. The step's checks are about this node, and the health checks
/// about the others.
fn evaluate_member(query: &GateQuery<'_>, node: Subject) -> GateEvaluation {
    let step = query.step;
    let view = query.view();
    let (node_checks, other_checks): (Vec<_>, Vec<_>) = step
        .requirements()
        .into_iter()
        .partition(|check| !check.scope.is_singleton() && step.lists(check));
    let GateEvaluation {
        mut results,
        mut outages,
        ..
    } = evaluate_cluster(query, &other_checks, None);
    let names = names(node, view);
    results.retain(|result| !names.contains(&result.finding.subject));
    results.extend(node_checks.into_iter().map(|check| evaluate_subject(check, view, node)));
    keep_relevant_outages(&mut outages, node, &names, &results);
    GateEvaluation {
        results,
        outages,
        done: find_member_done(step, node, view),
        is_next: true,
        stopping: None,
    }
}

/// Keeps the outages that matter to a node that joins or leaves: those of other nodes of its kind, of nodes that close
/// the gate, and of controllers if a check that closes the gate needs the quorum. `names` are the names of `member`.
fn keep_relevant_outages(outages: &mut Vec<Outage>, member: Subject, names: &[Subject], results: &[CheckResult]) {
    let kind = if matches!(member, Subject::Broker(_)) {
        NodeKind::Broker
    } else {
        NodeKind::Controller
    };
    let closing = || results.iter().filter(|result| result.closes_gate());
    let needs_quorum = closing().any(|result| purposes::needs_quorum(result.check));
    outages.retain(|outage| {
        let closes_gate = closing().any(|result| Some(result.finding.subject) == outage.node);
        let is_needed = outage.kind == kind || closes_gate || (needs_quorum && outage.kind == NodeKind::Controller);
        let is_member = outage.node.is_some_and(|down| names.contains(&down));
        is_needed && !is_member
    });
}

/// What the node has done, if it has already joined or left.
fn find_member_done(step: &'static Step, node: Subject, view: &ClusterView<'_>) -> Option<String> {
    let proofs: Vec<CheckResult> = step
        .done
        .iter()
        .map(|check| evaluate_subject(check, view, node))
        .collect();
    if verdict(&proofs) != Verdict::Complete {
        return None;
    }
    Some(proofs.first()?.finding.text.clone())
}

/// The names of this process. A combined node has two.
fn names(node: Subject, view: &ClusterView<'_>) -> Vec<Subject> {
    match node.id() {
        Some(id) if roles(view, id).is_combined() => vec![Subject::Broker(id), Subject::Controller(id)],
        _ => vec![node],
    }
}

/// Evaluates the gate for nodes that stop together. Each node must be able to stop alone, and the cluster must keep its
/// partitions and its quorum without all of them.
fn evaluate_stop(query: &GateQuery<'_>) -> GateEvaluation {
    let step = query.step;
    let view = query.view();
    let (set_checks, node_checks): (Vec<_>, Vec<_>) = step.checks.iter().partition(|check| check.is_about_set);
    let known = [Scope::KnownBrokers, Scope::Controllers]
        .map(|scope| scope.resolve(view))
        .concat();
    let mut results = Vec::new();
    for node in query.nodes.iter().copied() {
        let node_results = node_checks.iter().map(|check| evaluate_subject(check, view, node));
        if known.contains(&node) || names(node, view).len() > 1 || has_no_process(view, node) {
            results.extend(node_results);
            results.extend(obstacles(node, (step.takes)(view, node), &query.evaluator));
        } else {
            // No node is known while the whole cluster is down, but a danger still forbids the start.
            results.extend(node_results.filter(|result| result.finding.status == FindingStatus::Blocked));
            results.push(unknown_node(purposes::of_unknown_node(), node));
        }
    }
    if let Some(first) = query.node() {
        results.extend(set_checks.into_iter().map(|check| evaluate_subject(check, view, first)));
    }
    let cluster_checks = step.requirements().into_iter().filter(|check| !step.lists(check));
    results.extend(query.evaluator.results(cluster_checks));
    if verdict(&results) == Verdict::Blocked {
        // A failure that waiting would cure has the same cause as the blocker, or doesn't matter yet.
        results.retain(|result| result.finding.status != FindingStatus::NotYet);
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
    }
}

/// The nodes that this host can't reach, if the answer is unknown. Nodes that are down have their own checks.
fn blind_spots(results: &[CheckResult], view: &ClusterView<'_>) -> Vec<Outage> {
    if verdict(results) != Verdict::Unknown {
        return Vec::new();
    }
    let mut outages = outages(view);
    outages.retain(|outage| outage.life.is_out_of_reach() || !view.any_response());
    outages
}

/// The result of the first requirement of the turn that closes the gate, or else the result of its order check. `None` if
/// the step isn't a rolling restart, or if the controllers that it builds on don't exist yet.
pub(crate) fn evaluate_turn(step: &'static Step, node: Subject, view: &ClusterView<'_>) -> Option<CheckResult> {
    if step.lacks_controllers(view) {
        return None;
    }
    let turn = step.turn?;
    let failed = turn
        .requires
        .iter()
        .map(|check| evaluate_subject(check, view, node))
        .find(CheckResult::closes_gate);
    Some(failed.unwrap_or_else(|| evaluate_subject(turn.order, view, node)))
}

/// `-o next` requires that the first node has its turn. If the order is unknown, any node shows the reason.
fn require_next(step: &'static Step, view: &ClusterView<'_>) -> CheckResult {
    let node = step.turn.and_then(|turn| match (turn.queue)(view) {
        Ok(queue) => head(view, &queue),
        Err(_) => all_nodes(view)
            .into_iter()
            .find(|node| turn.checks().all(|check| check.scope.includes(*node))),
    });
    node.and_then(|node| evaluate_turn(step, node, view))
        .unwrap_or_else(|| evaluate_subject(purposes::of_step_without_restart(), view, Subject::Cluster))
}

/// The first requirement of a turn, apart from the order, that closes the gate for a node that is due. The cluster is
/// healthy, so one broker stands for all.
fn first_obstacle(step: &'static Step, view: &ClusterView<'_>) -> Option<CheckResult> {
    let checks = step.turn?.requires;
    let due = all_nodes(view)
        .into_iter()
        .filter(|node| node.id().is_some_and(|id| view.proposal.stop.includes(id)));
    let nodes = due.take(view.known_controllers.len() + 1);
    let mut results = nodes.flat_map(|node| checks.iter().map(move |check| evaluate_subject(check, view, node)));
    results.find(CheckResult::closes_gate)
}

/// What the node has done, or all nodes, if the gate's last step has been taken. A node can also be done with the step
/// that is due.
fn find_done(query: &GateQuery<'_>) -> Option<String> {
    let last = if let Steps::Sequence { all, .. } = query.gate.steps {
        all.last()?
    } else {
        query.step
    };
    if let Some(node) = query.node() {
        let mut turns = last.turn.into_iter().chain(query.step.turn);
        let turn = turns.find(|turn| turn.done.truth(query.view(), node).is_proven())?;
        return Some(evaluate_subject(turn.outcome, query.view(), node).finding.text.clone());
    }
    if !std::ptr::eq(query.step, last) {
        return None;
    }
    let mut proofs = query.evaluator.results(last.done);
    worst_first(&mut proofs);
    if verdict(&proofs) != Verdict::Complete {
        return (last.done_by_node)(query.view(), query.view().proposal.file_of?);
    }
    let first = proofs.first()?;
    match stage_clause(last.done, Verdict::Complete, &proofs) {
        Some(clause) => Some(clause.text),
        None => Some(first.finding.text.clone()),
    }
}

/// Whether a danger, even a possible one, forbids the answer that the step is done. For a possible danger, only
/// its results remain in `results`, because what the step needed no longer matters.
fn outweighs_done(results: &mut Vec<CheckResult>) -> bool {
    if results
        .iter()
        .any(|result| result.check.is_guard() && result.finding.status == FindingStatus::Blocked)
    {
        return true;
    }
    let is_danger_hidden = results.iter().any(|result| result.may_hide_danger);
    if is_danger_hidden {
        results.retain(|result| result.may_hide_danger);
        for result in results {
            result.set_status(FindingStatus::Unknown);
        }
    }
    is_danger_hidden
}

/// The unknown results of the checks in `Step::done`, which leave open whether the step has been taken. Empty if one of
/// these checks fails, because that proves that the step is still due.
fn unread_proofs(query: &GateQuery<'_>) -> Vec<CheckResult> {
    let mut proofs = query.evaluator.results(query.step.done);
    let is_decided = proofs
        .iter()
        .any(|result| result.finding.status < FindingStatus::Unknown);
    if is_decided {
        return Vec::new();
    }
    proofs.retain(|result| result.finding.status == FindingStatus::Unknown);
    proofs
}

/// Whether the nodes that can't be read might have taken the step, and no other node shows that it is due. A node that
/// is proven to be stopped must start through this gate in any case.
pub(super) fn may_be_done(query: &GateQuery<'_>) -> bool {
    let view = query.view();
    let Some(turn) = query.step.turn else {
        return false;
    };
    let unread: Vec<Subject> = match query.node() {
        Some(node) if turn.done.truth(view, node) == Truth::Unknown => vec![node],
        Some(_) => Vec::new(),
        None => unread_proofs(query).iter().map(|it| it.finding.subject).collect(),
    };
    let is_stopped = |node: &Subject| {
        node.id().is_some() && view.life(*node).is_stopped().is_proven() || has_no_process(view, *node)
    };
    !unread.is_empty() && !unread.iter().any(is_stopped)
}

/// `stopping` is the node that stops, or the cluster if its nodes restart in turn.
fn evaluate_stop_check(stop_check: &StopCheck, stopping: Subject, query: &GateQuery<'_>) -> Vec<CheckResult> {
    let view = query.view();
    let evaluate = |subject| evaluate_subject(stop_check.check, view, subject);
    match stop_check.about {
        About::NamedNodes => {
            let nodes = query.nodes.iter().flat_map(|node| names(*node, view));
            let failing = nodes.filter(|node| fails(stop_check.check, view, *node));
            failing.map(evaluate).collect()
        }
        About::Chosen(choose) => choose(view, stopping).into_iter().map(evaluate).collect(),
        About::Connections => {
            let mut result = evaluate(stopping);
            Rc::make_mut(&mut result.finding).subject = Subject::Cluster;
            vec![result]
        }
    }
}
