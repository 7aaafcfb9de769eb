//! The first line of a report: what is wrong, before the answer that follows from it.

use crate::facts::subject::Subject;
use crate::probe::snapshot::ErrorKind;
use crate::render::impact;
use crate::render::layout::{lowercase_first, short_time};
use crate::report::summary::{Label, Summary};
use crate::report::text::{capitalize, sentence};
use crate::report::{Problem, Report, Verdict};
use crate::rules::guards::GUARDS;

pub(crate) struct Headline<'a> {
    /// The first line up to the impact, without the name of the cluster.
    pub(crate) lead: String,
    /// The rest of the first line: what clients lose, with the punctuation before it.
    pub(crate) impact: String,
    /// The problem that the first line describes.
    pub(crate) cause: Option<&'a Problem>,
    /// The rest of the answer, if the cause took its place in the first line.
    pub(crate) answer: Option<String>,
}

impl Headline<'_> {
    /// The first line, without the name of the cluster.
    pub(crate) fn text(&self) -> String {
        format!("{}{}", self.lead, self.impact)
    }

    /// Returns the problems that neither the first line nor the answer describes.
    pub(crate) fn other_problems<'a>(&'a self, report: &'a Report) -> impl Iterator<Item = &'a Problem> {
        let is_cause = |it: &Problem| self.cause.is_some_and(|cause| std::ptr::eq(cause, it));
        let has_answer = self.answer.is_some() || self.cause.is_none();
        let is_described = move |it: &Problem| has_answer && it.is_described_by(&report.summary.clause);
        report.faults().filter(move |it| !is_cause(it) && !is_described(it))
    }
}

pub(crate) fn headline(report: &Report) -> Headline<'_> {
    let Summary { label, clause, .. } = &report.summary;
    let only_answer = Headline {
        lead: report.summary.answer(),
        impact: impact::without_cause(report),
        cause: None,
        answer: None,
    };
    let Some(cause) = cause(report) else {
        return only_answer;
    };
    if report.verdict.is_yes() {
        return only_answer;
    }
    if !report.any_response {
        // The answer is about the brokers.
        let is_about_brokers = |it: &&Problem| !matches!(it.nodes.first(), Some(Subject::Controller(_)));
        let cause = report.problems.iter().find(is_about_brokers).unwrap_or(cause);
        return Headline {
            lead: format!("{}: {}", capitalize(&clause.text), lowercase_first(&cause.message)),
            cause: Some(cause),
            ..only_answer
        };
    }
    let is_described = cause.is_described_by(clause);
    let (label, rest) = match label {
        Some(Label::Verdict(word)) if !report.is_status() || report.verdict == Verdict::Blocked => {
            let is_problem = report.problems.iter().any(|problem| problem.is_described_by(clause));
            (Some(word), (!is_problem).then(|| sentence(clause.text.as_str())))
        }
        // The stage isn't part of the cause.
        Some(Label::Position(position)) if is_described => (None, Some(sentence(position.as_str()))),
        _ if is_described => (None, None),
        _ if report.is_status() => (None, Some(only_answer.lead)),
        _ => return only_answer,
    };
    let (lead, impact) = impact::cause_and_impact(cause, report);
    let lead = match label {
        Some(label) => format!("{label}: {}", lowercase_first(&lead)),
        None => capitalize(lead),
    };
    Headline {
        lead,
        impact,
        cause: Some(cause),
        answer: rest,
    }
}

/// The answer for a program that shows only one text. In a report on health, it leads with the cause and the impact.
pub(crate) fn summary(report: &Report) -> String {
    let headline = headline(report);
    let name = report.summary.name();
    match &headline.answer {
        Some(answer) if report.impact.is_some() => format!("{name}{} {answer}", headline.text()),
        _ if !headline.impact.is_empty() => format!("{name}{}", headline.text()),
        _ => report.summary.to_string(),
    }
}

/// Follows the answer, so that nobody takes a snapshot for the cluster as it is now.
pub(crate) fn recorded(report: &Report) -> String {
    report
        .recorded
        .map_or_default(|at| format!(" Recorded {} UTC.", short_time(at)))
}

/// The problem that the next step solves, because others can be its consequences. A danger always comes first.
fn cause(report: &Report) -> Option<&Problem> {
    let solved = if report.verdict == Verdict::Blocked {
        None
    } else {
        report.actions.first()
    };
    let solved = solved.and_then(|action| report.faults().find(|problem| action.solves.contains(&problem.id)));
    solved.or(report.faults().next())
}

/// The id for `explain`, as it follows a message. The id of a check names what must be true, so it is marked as failed.
pub(crate) fn tag(problem: &Problem) -> String {
    let Problem { id, check, .. } = *problem;
    let names_fault = GUARDS.iter().any(|guard| guard.id == id) || ErrorKind::all().any(|kind| kind.id() == id);
    if check.is_none() || names_fault {
        format!("[{id}]")
    } else {
        format!("[failed: {id}]")
    }
}
