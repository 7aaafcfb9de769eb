//! The one function that answers every gate: open, done, or closed with the reason.

pub mod evaluation;

use crate::checks::shared::{MAY_RESTART, ZOOKEEPER_RUNS};
use crate::checks::step::Stage;
use crate::checks::stop::STOP_NOTICES;
use crate::checks::{Check, Failure};
use crate::judge::actions::merge_remedies;
use crate::judge::answer::{Coverage, ReportParts, build_report};
use crate::judge::check_result::{CheckResult, evaluate_subject, verdict};
use crate::judge::gate::evaluation::GateEvaluation;
use crate::judge::outages::{Outage, outages};
use crate::judge::plan::{failures, next_actions};
use crate::judge::problems::{dangers, find_problems};
use crate::judge::question::{GateQuery, Parameter};
use crate::judge::recovery::{after_zookeeper, start_nodes};
use crate::judge::stage_order::advise_in_order;
use crate::judge::summary::{finding_clause, first_clause, no_response, stage_clause, summarize};
use crate::report::action::Action;
use crate::report::summary::{Clause, Label, Summary};
use crate::report::{InterruptedTopics, Problem, Report, ReportKind, StageStatus, Verdict};
use crate::signals::stop::interruptions::Interruptions;
use crate::signals::subject::{Subject, list};
use crate::signals::view::ClusterView;

/// `coverage` is what the report shows in addition to the gate, such as the stage that the step leads to.
pub(crate) fn answer(query: &GateQuery<'_>, mut coverage: Coverage) -> Report {
    let view = query.view();
    let evaluation = GateEvaluation::new(query);
    let verdict = if evaluation.done.is_some() { Verdict::Done } else { verdict(&evaluation.results) };
    let (mut problems, mut interruptions) = (Vec::new(), None);
    let (summary, actions) = if let Some(done) = &evaluation.done {
        (summarize_done(done, query, coverage.stage), Vec::new())
    } else if verdict == Verdict::Complete {
        interruptions = evaluation.stopping.map(|node| Interruptions::of(view, node));
        coverage.notices.extend(STOP_NOTICES.into_iter().filter(|_| interruptions.is_some()));
        coverage.notices.extend(query.step.notices);
        (summarize_open(query, interruptions.as_ref()), (query.gate.actions)(query))
    } else {
        problems = find_problems(verdict, &evaluation.results, &evaluation.outages, view);
        let reason = || summarize(verdict, reason(query, verdict, &evaluation.results, &problems));
        (no_response(view).unwrap_or_else(reason), actions_while_closed(query, verdict, &evaluation))
    };
    let parts = ReportParts { kind: ReportKind::Gate, verdict, summary, problems, actions };
    let report = Report {
        interrupted: interruptions.map(|interruptions| InterruptedTopics {
            offline: interruptions.offline.iter().map(ToString::to_string).collect(),
            read_only: interruptions.read_only.iter().map(ToString::to_string).collect(),
            is_complete: interruptions.unread.is_none(),
        }),
        ..build_report(parts, coverage, &query.nodes, evaluation.results, &query.evaluator)
    };
    match query.gate.amend {
        Some(amend) => amend(report, query),
        None => report,
    }
}

/// Why the gate is closed: the worst problem, what fails for the node, the earlier stage, or else the first failed check.
fn reason(query: &GateQuery<'_>, verdict: Verdict, results: &[CheckResult], problems: &[Problem]) -> Clause {
    let mut failed = results.iter().filter(|it| it.closes_gate());
    let of_node = failed.clone().find(|it| query.nodes.contains(&it.finding.subject));
    let incomplete = query.step.after.filter(|stage| query.evaluator.verdict(stage.checks) != Verdict::Complete);
    first_clause(problems)
        .or_else(|| of_node.map(|it| finding_clause(&it.finding)))
        .or_else(|| stage_clause(incomplete?.checks, verdict, results))
        .or_else(|| failed.next().map(|it| finding_clause(&it.finding)))
        .unwrap_or_default()
}

fn actions_while_closed(query: &GateQuery<'_>, verdict: Verdict, evaluation: &GateEvaluation) -> Vec<Action> {
    let (view, after) = (query.view(), query.step.after);
    if !evaluation.is_next {
        return Vec::new();
    }
    let results: Vec<CheckResult> =
        evaluation.results.iter().filter(|it| !is_step_out_of_order(it.check, after)).cloned().collect();
    match query.gate.parameter {
        // The question is only about these nodes, so the advice doesn't repair the rest of the cluster.
        Parameter::Nodes if verdict == Verdict::Blocked => merge_remedies(dangers(&results), view),
        Parameter::Nodes => after_starts(merge_remedies(failures(&results), view), view),
        _ if after.is_some() => advise_in_order(after, true, &results, &evaluation.outages, &query.evaluator),
        _ => next_actions(&results, &evaluation.outages, view),
    }
}

/// Other nodes that have stopped are the usual reason to wait with a restart.
fn after_starts(mut actions: Vec<Action>, view: &ClusterView<'_>) -> Vec<Action> {
    let is_other = |outage: &Outage| outage.node.and_then(Subject::id).is_none_or(|id| !view.in_question.contains(&id));
    let stopped: Vec<Outage> = outages(view).into_iter().filter(|it| it.has_stopped() && is_other(it)).collect();
    let wait = actions.iter().position(|action| action.id == MAY_RESTART.remedy.id);
    // Without the ids of the controllers, the answer is unknown, and no check has advice.
    let lacks_controllers = actions.is_empty() && stopped.iter().any(|outage| outage.is_unnamed_controller);
    let is_reason = !stopped.is_empty() && (wait.is_some() || lacks_controllers);
    let starts = if is_reason { start_nodes(&stopped, view) } else { Vec::new() };
    if starts.is_empty() {
        return actions;
    }
    if let Some(wait) = wait.and_then(|index| actions.get_mut(index)) {
        wait.text = format!("Ask again before you restart {}.", list(&wait.nodes));
    }
    [after_zookeeper(starts, &[evaluate_subject(&ZOOKEEPER_RUNS, view, Subject::Cluster)], view), actions].concat()
}

/// A step that restarts nodes or can't be undone is only safe in the order of the stages. So a closed gate advises such
/// a step only for the stage in `after`, even if it has the check of another stage.
fn is_step_out_of_order(check: &Check, after: Option<&Stage>) -> bool {
    check.failure == Failure::StepDue
        && (check.remedy.one_at_a_time || check.remedy.irreversible)
        && !after.is_some_and(|stage| stage.checks.iter().any(|other| other.id == check.id))
}

/// A stage can be incomplete after its step. For example, Kafka migrates the metadata after the last restart.
fn summarize_done(done: &str, query: &GateQuery<'_>, stage: Option<StageStatus>) -> Summary {
    let is_incomplete = query.nodes.is_empty() && stage.is_some_and(|stage| stage.verdict != Verdict::Complete);
    let next = if is_incomplete { "The stage isn't complete yet (kraft-check status)" } else { "Skip this step" };
    Summary::new(Some(Label::Verdict("Done")), Clause::new(format!("{done}. {next}")))
}

fn summarize_open(query: &GateQuery<'_>, interruptions: Option<&Interruptions<'_>>) -> Summary {
    let of_nodes = if query.gate.parameter.is_member() { query.step.text } else { "restart {node}" };
    let of_nodes = of_nodes.replace("{node}", &list(&query.nodes));
    let release = query.view().upgrade_to.map(|to| format!("Kafka {to}"));
    let text = match query.nodes.as_slice() {
        [] => format!("you can {}", query.step.text.replace("{release}", &release.unwrap_or_default())),
        [_] => format!("you can {of_nodes} now"),
        _ => format!("you can {of_nodes} together now"),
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
