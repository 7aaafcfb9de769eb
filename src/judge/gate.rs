//! The answer of a gate: open, done, or closed with the reason.

use crate::checks::Check;
use crate::checks::shared::MAY_RESTART;
use crate::checks::step::{Stage, Step};
use crate::checks::stop::{INTERRUPTIONS_CHECKED, NO_TOPIC_INTERRUPTED, TOPICS_UNAVAILABLE};
use crate::judge::actions::merge_remedies;
use crate::judge::answer::{ReportParts, report, single};
use crate::judge::check_result::{CheckResult, evaluate_subject, verdict, worst_first};
use crate::judge::evaluator::{Evaluator, evaluate_checks};
use crate::judge::outages::{Outage, outages};
use crate::judge::plan::failures;
use crate::judge::problems::problems;
use crate::judge::summary::{finding_clause, first_clause, no_response, stage_clause, summarize};
use crate::probe::snapshot::NodeKind;
use crate::questions::migration::position::status_of;
use crate::questions::migration::stages::checks_of_gate;
use crate::report::summary::{Clause, Label, Summary};
use crate::report::text::clause;
use crate::report::{Action, Finding, FindingStatus, InterruptedTopics, Problem, Report, ReportKind, Verdict};
use crate::signals::process::has_both_roles;
use crate::signals::stop::interruptions::Interruptions;
use crate::signals::stop::stopping;
use crate::signals::subject::{Subject, list};
use crate::signals::view::ClusterView;

/// A gate with the results that decide whether it is open.
pub(crate) struct Judged<'a> {
    pub(crate) gate: &'static Step,
    /// The nodes that the answer is about. Empty for the whole cluster.
    pub(crate) nodes: Vec<Subject>,
    /// Whether it is the turn of this node. Otherwise, there is nothing to do but to wait.
    pub(crate) is_next: bool,
    /// The stage that must be complete first.
    pub(crate) earlier: Option<&'static Stage>,
    /// What the nodes have done, if the step has been taken.
    pub(crate) done: Option<String>,
    /// Worst result first.
    pub(crate) results: Vec<CheckResult>,
    pub(crate) outages: Vec<Outage>,
    pub(crate) view: &'a Evaluator<'a>,
}

impl<'a> Judged<'a> {
    /// While another node has its turn, only guards are checked.
    pub(crate) fn of(
        gate: &'static Step,
        only: Option<Subject>,
        checks: &[&'static Check],
        done: Option<String>,
        view: &'a Evaluator<'a>,
    ) -> Self {
        let turn = only.and_then(|node| turn(gate, node, view));
        // A reason against any restart is a problem, and has nothing to do with the other nodes' turns.
        let is_next =
            |turn: &CheckResult| turn.finding.status == FindingStatus::Pass || turn.check.severity().is_some();
        let is_next = turn.as_ref().is_none_or(is_next);
        let mut results = evaluate_checks(if is_next { checks } else { &[] }, false, view, None);
        if only.is_none() && done.is_none() {
            let is_new = |it: &CheckResult| checks.iter().all(|check| check.id != it.finding.id);
            results.extend(undecided(gate.done, view).into_iter().filter(is_new));
            worst_first(&mut results);
        }
        let done = unless_dangerous(done, turn, &mut results);
        let outages = if is_next { outages(view) } else { Vec::new() };
        Self { gate, nodes: Vec::from_iter(only), is_next, earlier: None, done, results, outages, view }
    }

    /// For a question about one node, which can be new or gone. Health checks are about the others.
    pub(crate) fn about(gate: &'static Step, node: Subject, view: &'a Evaluator<'a>) -> Self {
        let (own, common): (Vec<_>, Vec<_>) = checks_of_gate(None, gate)
            .into_iter()
            .partition(|check| !check.scope.is_singleton() && gate.checks.iter().any(|own| own.id == check.id));
        let mut judged = Self::of(gate, Some(node), &common, None, view);
        // Both roles of a combined node.
        let is_combined = node.id().is_some_and(|id| has_both_roles(view, id));
        let is_own = |subject: Subject| subject == node || is_combined && subject.id() == node.id();
        judged.results.retain(|it| !is_own(it.finding.subject));
        judged.results.extend(own.iter().map(|check| evaluate_subject(check, view, node)));
        worst_first(&mut judged.results);
        let kind = if matches!(node, Subject::Broker(_)) { NodeKind::Broker } else { NodeKind::Controller };
        let failed = judged.results.iter().filter(|it| it.finding.status < FindingStatus::Skipped);
        let closes_gate = |outage: &Outage| failed.clone().any(|it| Some(it.finding.subject) == outage.node);
        judged
            .outages
            .retain(|outage| !outage.node.is_some_and(is_own) && (outage.kind == kind || closes_gate(outage)));
        let done: Vec<CheckResult> = gate.done.iter().map(|check| evaluate_subject(check, view, node)).collect();
        let is_done = verdict(done.iter().map(|it| it.finding.status)) == Verdict::Complete;
        judged.done = done.first().filter(|_| is_done).map(|it| clause(&it.finding.message));
        judged
    }

    /// `actions` gets the verdict.
    pub(crate) fn report(
        mut self,
        tables: &[&'static Stage],
        actions: impl FnOnce(Verdict, &Self) -> Vec<Action>,
    ) -> Report {
        let (gate, only, view) = (self.gate, single(&self.nodes), self.view);
        let stopping = self.nodes.first().copied().filter(|_| self.is_next && self.done.is_none() && stops_node(gate));
        if let Some(node) = stopping {
            self.results.extend(failures_of_stop(node, view));
            worst_first(&mut self.results);
        }
        let verdict = match self.done {
            Some(_) => Verdict::Done,
            None => verdict(self.results.iter().map(|it| it.finding.status)),
        };
        let stage = tables.first().and_then(|stage| status_of(stage, view));
        let problems = match verdict {
            Verdict::Done | Verdict::Complete => Vec::new(),
            verdict => problems(verdict == Verdict::Unknown, &self.results, &self.outages, view),
        };
        let interruptions = stopping.filter(|_| verdict == Verdict::Complete).map(|node| Interruptions::of(view, node));
        let summary = match (&self.done, verdict) {
            (Some(done), _) => {
                // Kafka migrates the metadata after the last restart, for example.
                let is_incomplete = only.is_none() && stage.is_some_and(|stage| stage.verdict != Verdict::Complete);
                let next =
                    if is_incomplete { "The stage isn't complete yet (kraft-check status)" } else { "Skip this step" };
                Summary::new(Some(Label::Verdict("Done")), Clause::new(format!("{done}. {next}")))
            }
            (None, Verdict::Complete) => open(gate, &self.nodes, interruptions.as_ref()),
            _ => self.closed(verdict, &problems),
        };
        let actions = if self.is_next { actions(verdict, &self) } else { Vec::new() };
        let stages = stage.iter().map(|stage| (stage.id, stage.verdict)).collect();
        let is_open = verdict == Verdict::Complete;
        let notices =
            stopping.map(|_| &TOPICS_UNAVAILABLE).into_iter().chain(gate.notices).filter(|_| is_open).collect();
        let answer =
            ReportParts { question: ReportKind::Gate, verdict, summary, stage, stages, problems, actions, notices };
        let interrupted = interruptions.map(|interruptions| InterruptedTopics {
            offline: interruptions.offline.iter().map(ToString::to_string).collect(),
            read_only: interruptions.read_only.iter().map(ToString::to_string).collect(),
            is_complete: interruptions.unread.is_none(),
        });
        Report { interrupted, ..report(answer, tables, &self.nodes, self.results, view) }
    }

    /// Why the gate isn't open: the worst problem, another node that comes first, or an earlier stage.
    fn closed(&self, verdict: Verdict, problems: &[Problem]) -> Summary {
        if let Some(summary) = no_response(self.view) {
            return summary;
        }
        let has_failed =
            |finding: &&Finding| self.nodes.contains(&finding.subject) && finding.status < FindingStatus::Skipped;
        let finding = || self.results.iter().map(|it| &*it.finding).find(has_failed);
        let checks = self.earlier.map_or(&[][..], |stage| stage.checks);
        let clause = first_clause(problems).or_else(|| finding().map(finding_clause));
        let clause = clause.or_else(|| stage_clause(checks, verdict, &self.results));
        summarize(false, verdict, clause.unwrap_or_default())
    }
}

/// A danger outweighs a step that is done, even if it is only possible. `turn` matters only for a step that isn't done.
fn unless_dangerous(done: Option<String>, turn: Option<CheckResult>, results: &mut Vec<CheckResult>) -> Option<String> {
    if done.is_none() {
        results.extend(turn);
        worst_first(results);
        return None;
    }
    if results.iter().any(|it| it.check.is_guard() && it.finding.status == FindingStatus::Blocked) {
        return None;
    }
    if results.iter().any(|it| it.is_doubt) {
        // What the next step needs doesn't matter for a step that is done.
        results.retain(|it| it.is_doubt);
        for doubt in results.iter_mut() {
            doubt.set_status(FindingStatus::Unknown);
        }
        return None;
    }
    done
}

/// `None` if the gate restarts no node.
pub(crate) fn turn(gate: &'static Step, node: Subject, view: &ClusterView<'_>) -> Option<CheckResult> {
    let mut checks = gate.turn.as_ref()?.next.iter();
    let mut result = evaluate_subject(checks.next()?, view, node);
    while result.finding.status == FindingStatus::Pass
        && let Some(check) = checks.next()
    {
        result = evaluate_subject(check, view, node);
    }
    Some(result)
}

/// What the nodes have done, if all of them have taken the step.
pub(crate) fn done_by_all(checks: &'static [Check], view: &Evaluator<'_>) -> Option<String> {
    let mut results: Vec<CheckResult> = checks.iter().flat_map(|check| view.of_check(check)).collect();
    worst_first(&mut results);
    let is_done = verdict(results.iter().map(|it| it.finding.status)) == Verdict::Complete;
    let first = || results.first().map(|it| clause(&it.finding.message));
    is_done.then(|| {
        stage_clause(checks, Verdict::Complete, &results).map(|clause| clause.text).or_else(first).unwrap_or_default()
    })
}

/// Why it is unknown whether the nodes have taken the step: no node must act, but a required value wasn't read.
fn undecided(checks: &'static [Check], view: &Evaluator<'_>) -> Vec<CheckResult> {
    let mut results: Vec<CheckResult> = checks.iter().flat_map(|check| view.of_check(check)).collect();
    let is_decided = results.iter().any(|it| it.finding.status < FindingStatus::Unknown);
    results.retain(|it| !is_decided && it.finding.status == FindingStatus::Unknown);
    results
}

pub(crate) fn done_by(gate: &'static Step, node: Subject, view: &ClusterView<'_>) -> Option<String> {
    let is_done = gate.turn.as_ref()?.done.read(view, node).is_ok_and(|done| done.value);
    let check = gate.done.first().filter(|_| is_done)?;
    Some(clause(&evaluate_subject(check, view, node).finding.message))
}

/// What is left to do, or only the step of one node.
pub(crate) fn remaining(gate: &'static Step, only: Option<Subject>, view: &Evaluator<'_>) -> Vec<Action> {
    let results: Vec<CheckResult> = match only {
        Some(node) => {
            let checks = gate.done.iter().filter(|check| check.scope.includes(node));
            checks.map(|check| evaluate_subject(check, view, node)).collect()
        }
        None => gate.done.iter().flat_map(|check| view.of_check(check)).collect(),
    };
    merge_remedies(failures(&results), view)
}

/// Whether the step of the gate begins with the stop of a node.
fn stops_node(gate: &Step) -> bool {
    gate.turn.is_some() || gate.checks.iter().any(|check| check.id == MAY_RESTART.id)
}

/// What the interrupted topics mean for every gate that stops a node. `node` stands for all that stop together.
fn failures_of_stop(node: Subject, view: &ClusterView<'_>) -> Vec<CheckResult> {
    let has_broker = stopping(view, node).iter().any(|id| view.has_broker_role(*id));
    let checks = [(&INTERRUPTIONS_CHECKED, has_broker), (&NO_TOPIC_INTERRUPTED, view.declared.without_interruption)];
    let results =
        checks.into_iter().filter(|(_, applies)| *applies).map(|(check, _)| evaluate_subject(check, view, node));
    results.filter(|it| it.finding.status != FindingStatus::Pass).collect()
}

fn open(gate: &Step, nodes: &[Subject], interruptions: Option<&Interruptions<'_>>) -> Summary {
    let step = if gate.step.contains("{node}") { gate.step } else { "restart {node}" };
    let text = match nodes {
        [] => format!("you can {}", gate.step),
        [_] => format!("you can {} now", step.replace("{node}", &list(nodes))),
        _ => format!("you can {} together now", step.replace("{node}", &list(nodes))),
    };
    let is_incomplete = interruptions.is_some_and(|interruptions| interruptions.unread.is_some());
    let at_least = if is_incomplete { "at least " } else { "" };
    let but = match interruptions.map_or(0, |interruptions| interruptions.topics().len()) {
        0 if is_incomplete => ", but kraft-check can't tell which topics will be interrupted".to_owned(),
        0 => String::new(),
        1 => format!(", but {at_least}1 topic will be interrupted"),
        count => format!(", but {at_least}{count} topics will be interrupted"),
    };
    Summary::new(Some(Label::Verdict("Open")), Clause::new(text + &but))
}
