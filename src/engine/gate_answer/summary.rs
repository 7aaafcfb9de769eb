//! The answer of a gate in a few sentences.

use crate::engine::advice::rounds::{Obstacle, Rounds};
use crate::engine::conclusion::{Case, Judgement};
use crate::engine::gate::GateQuery;
use crate::engine::gate_answer::{GateInquiry, Schedule};
use crate::engine::summary::{first_clause, no_response, stage_clause, summarize};
use crate::facts::subject::list;
use crate::report::summary::{Clause, Label, Summary};
use crate::report::{StageStatus, Verdict};
use crate::rules::restarts::interruptions::Interruptions;
use crate::text::names::quoted;
use crate::text::template::{Details, fill, uses};

pub(super) fn summarize_closed(query: &GateQuery<'_>, case: &Case<'_>, judgement: &Judgement) -> Summary {
    no_response(query.view()).unwrap_or_else(|| summarize(judgement.verdict, reason(query, case, judgement)))
}

/// Why the gate is closed: the worst problem, a failure of the node, the earlier stage, or else the first failed check.
fn reason(query: &GateQuery<'_>, case: &Case<'_>, judgement: &Judgement) -> Clause {
    let mut failed = case.results.iter().filter(|it| it.closes_gate());
    let of_node = failed.clone().find(|it| query.nodes.contains(&it.finding.subject));
    let incomplete = query
        .step
        .after
        .filter(|stage| query.evaluator.verdict(stage.checks) != Verdict::Complete);
    first_clause(&judgement.problems)
        .or_else(|| of_node.map(|it| it.finding.clause()))
        .or_else(|| stage_clause(incomplete?.checks, judgement.verdict, &case.results))
        .or_else(|| failed.next().map(|it| it.finding.clause()))
        .unwrap_or_default()
}

/// A stage can be incomplete after its step. For example, Kafka migrates the metadata after the last restart.
pub(super) fn summarize_done(done: &str, query: &GateQuery<'_>, stage: Option<StageStatus>) -> Summary {
    let is_incomplete = query.nodes.is_empty() && stage.is_some_and(|stage| stage.verdict != Verdict::Complete);
    let next = if is_incomplete {
        "The stage isn't complete yet (kraft-check status)"
    } else if query.nodes.is_empty() && query.step.way_out.is_some() {
        "These brokers need no further step"
    } else {
        "Skip this step"
    };
    Summary::new(Some(Label::Verdict("Done")), Clause::new(format!("{done}. {next}")))
}

pub(super) fn summarize_open(inquiry: &GateInquiry<'_>) -> Summary {
    let exception = inquiry.interruptions.as_ref().and_then(describe_interruptions);
    let exception = exception.map_or_else(String::new, |exception| format!(", but {exception}"));
    let mut sentences = vec![format!("you can {}{exception}", describe_step(inquiry))];
    match &inquiry.schedule {
        Schedule::InTurn => {}
        Schedule::Step(rounds) => {
            sentences.push(describe_next_round(rounds));
            sentences.extend(describe_rounds(rounds));
        }
        Schedule::Restart(rounds) => sentences.extend(describe_rounds(rounds)),
        Schedule::Unplanned(error) => {
            sentences.push(format!("kraft-check can't plan rounds, because {}", error.message));
        }
    }
    if let Some(whole) = &inquiry.whole {
        sentences.push(format!(
            "It shares no partition with {}, which must still come back",
            list(&whole.restarting)
        ));
    }
    Summary::new(Some(Label::Verdict("Open")), Clause::new(sentences.join(". ")))
}

fn describe_step(inquiry: &GateInquiry<'_>) -> String {
    let query = inquiry.query;
    let is_restart = !query.nodes.is_empty() && !query.gate.parameter.is_member() && !uses(query.step.text, "node");
    let template = match query.view().proposal.start_of {
        Some(_) => "start {node}",
        None if is_restart => "restart {node}",
        None => query.step.text,
    };
    let details = if matches!(inquiry.schedule, Schedule::Step(_)) {
        Details::Omit
    } else {
        Details::Keep
    };
    let step = fill(template, details, |name, text| match name {
        "node" => text.push_str(&list(&query.nodes)),
        _ => text.extend(query.view().proposal.upgrade_to.map(|to| format!("Kafka {to}"))),
    });
    match query.nodes.len() {
        0 => step,
        1 => step + " now",
        _ => step + " together now",
    }
}

fn describe_interruptions(interruptions: &Interruptions<'_>) -> Option<String> {
    let is_incomplete = interruptions.unread.is_some();
    let at_least = if is_incomplete { "at least " } else { "" };
    match interruptions.topics().len() {
        0 => is_incomplete.then(|| "kraft-check can't tell which topics will be interrupted".to_owned()),
        1 => Some(format!("{at_least}1 topic will be interrupted")),
        count => Some(format!("{at_least}{count} topics will be interrupted")),
    }
}

fn describe_next_round(rounds: &Rounds) -> String {
    let rack = rounds
        .rack
        .as_ref()
        .map_or_else(String::new, |rack| format!(" of rack {}", quoted(rack)));
    format!("The next round has {}{rack}", list(rounds.next()))
}

fn describe_rounds(rounds: &Rounds) -> Vec<String> {
    let remaining = match rounds.nodes.len() {
        1 => "It is the last one".to_owned(),
        count => format!("{count} rounds remain"),
    };
    let obstacle = rounds.obstacle.map(|obstacle| match obstacle {
        Obstacle::NoRacks => "No brokers can restart together, because they share partitions. They have no broker.rack",
        Obstacle::SharedPartitions => {
            "No brokers can restart together, because they share partitions, or are all in different racks"
        }
    });
    [remaining].into_iter().chain(obstacle.map(ToOwned::to_owned)).collect()
}
