//! Text output. The first line is the answer.

mod actions;
mod comparison;
pub mod event;
pub mod nodes;
mod roadmap;

use std::collections::BTreeSet;

use crate::facts::subject::{self, Subject, list as list_nodes};
use crate::facts::values::{BrokerMode, Phase};
use crate::framework::bearing::Bearing;
use crate::framework::question::QuestionKind;
use crate::kafka::releases::metadata_version::level_name;
use crate::kafka::server_properties::edit::Difference;
use crate::questions::every_notice;
use crate::questions::health::releases::{RELEASE_WITH_DEFECTS, UPGRADE_UNFINISHED};
use crate::questions::migration::stages::STAGES;
use crate::render::advice::Wording;
use crate::render::headline::{headline, tag};
use crate::render::json::minute;
use crate::render::{Row, Style, about_settings, escape, sanitize};
use crate::report::text::sentence;
use crate::report::{
    Assumption, Finding, FindingStatus, Fix, NodeLatency, NodeStatus, Problem, Report, TriedFile, Verdict, Warning,
};
use crate::rules::migration::reversibility::Rollback;
use crate::rules::quorum::releases::UpgradeLimit;

use crate::render::human::actions::next;

pub(crate) use crate::render::human::actions::instructions;
pub use crate::render::human::event::event;
pub(crate) use crate::render::human::event::wait_failure;

/// For reference texts, which are wrapped everywhere.
const WIDTH: usize = 80;
const GREEN: &str = "\u{1b}[32m";
const YELLOW: &str = "\u{1b}[33m";
const RED: &str = "\u{1b}[31m";
const MAGENTA: &str = "\u{1b}[35m";
const NO_COLOUR: &str = "\u{1b}[0m";
/// `metadata.version` 4.0-IV0.
const FIRST_LEVEL_OF_4: i16 = 22;
/// The limit for problems and warnings each, so that a report fits on one screen.
const LINES_MAX: usize = 8;

/// What is wrong and what to do come first, then the stage and the nodes.
pub(crate) fn report(report: &Report, style: Style) -> String {
    if style.one_line {
        return log_line(report, style);
    }
    let mut text = Text {
        text: String::new(),
        width: style.width,
    };
    let name = report.summary.name();
    let headline = headline(report);
    let cluster = cluster(report);
    let id = headline
        .cause
        .map_or_else(String::new, |problem| format!(" {}", tag(problem)));
    let recorded = if cluster.is_none() {
        recording_suffix(report)
    } else {
        String::new()
    };
    text.line("", &format!("{name}{}{recorded}{id}", headline.text));
    // A step that damages metadata must not hide its warning behind the configuration.
    let (important, warnings): (Vec<&Warning>, Vec<&Warning>) = shown_warnings(report, style)
        .partition(|warning| report.is_open_gate() && warning.id == RELEASE_WITH_DEFECTS.id);
    let messages = |warnings: Vec<&Warning>| {
        warnings
            .into_iter()
            .map(|warning| warning.message.clone())
            .collect::<Vec<_>>()
    };
    text.list("Warning: ", &messages(important), LINES_MAX);
    for (number, round) in (1..).zip(report.rounds.iter().flatten()) {
        text.line("", &format!("Round {number}: {}", subject::list(round)));
    }
    let has_problem = report.faults().next().is_some();
    if has_problem {
        let write = if report.roadmap.is_some() {
            roadmap::obstacles
        } else {
            next
        };
        write(&mut text, report, headline.other_problems(report).collect(), style);
    }
    let has_nodes = report.any_response && (report.is_status() || style.times);
    if has_problem && has_nodes {
        text.text.push('\n');
    }
    if let Some(answer) = &headline.answer {
        text.line("", answer);
    }
    if let Some(cluster) = &cluster {
        text.line("", cluster);
    }
    if has_nodes {
        nodes(&mut text, report, style);
    }
    if !has_problem {
        text.text += if has_nodes && !report.actions.is_empty() {
            "\n"
        } else {
            ""
        };
        next(&mut text, report, Vec::new(), style);
    }
    if let Some(plan) = &report.roadmap {
        roadmap::steps(&mut text, plan, Wording::of(report), style);
    }
    for Assumption { id, message, .. } in report.stated_assumptions(has_nodes) {
        text.line("", &format!("{message} [{id}]"));
    }
    reach(&mut text, report, style);
    rollback(&mut text, report);
    upgrades(&mut text, report);
    text.list(
        "Warning: ",
        &messages(warnings),
        if style.times { usize::MAX } else { LINES_MAX },
    );
    report
        .comparisons
        .iter()
        .for_each(|it| comparison::write(&mut text, it));
    if let Some(wait) = report.wait {
        text.line("", &event::wait_summary(wait));
    }
    details(&mut text, report, style);
    if style.coloured {
        coloured(&text.text, report)
    } else {
        text.text
    }
}

/// The cause and the answer, and the ids of everything else that is wrong.
fn log_line(report: &Report, style: Style) -> String {
    let headline = headline(report);
    let mut parts = vec![format!("{}{}", report.summary.name(), headline.text)];
    parts.extend(headline.cause.map(tag).into_iter().chain(headline.answer.clone()));
    let problems = headline.other_problems(report).map(|problem| problem.id);
    let others: BTreeSet<&str> = problems
        .chain(shown_warnings(report, style).map(|warning| warning.id))
        .collect();
    parts.extend((!others.is_empty()).then(|| format!("Also: {}.", Vec::from_iter(others).join(", "))));
    let line = format!("{}\n", sanitize(&parts.join(" ")));
    if style.coloured { coloured(&line, report) } else { line }
}

/// Only `-v` prints the warnings that need no action.
fn shown_warnings(report: &Report, style: Style) -> impl Iterator<Item = &Warning> {
    let is_background = |id| {
        every_notice()
            .iter()
            .any(|it| it.id == id && it.bearing == Bearing::Background)
    };
    report
        .warnings
        .iter()
        .filter(move |warning| style.times || !is_background(warning.id))
}

/// The changes of the file as a diff, and the parts that weren't tried.
fn reach(text: &mut Text, report: &Report, style: Style) {
    if let Some(TriedFile { path, fits, changes }) = &report.reach.file {
        match changes.as_deref() {
            Some([]) if report.is_open_gate() => text.line("", &format!("Wrote {path}, without any change.")),
            Some([_, ..]) if report.is_open_gate() => text.line("", &format!("Wrote {path} with these changes:")),
            Some([_, ..]) => text.line("", &format!("Once the gate is open, {path} gets these changes:")),
            _ => {}
        }
        for Difference { name, before, after } in changes.iter().flatten() {
            for (sign, value) in [("  - ", before), ("  + ", after)] {
                if let Some(value) = value {
                    text.literal(sign, &format!("{name}={value}"));
                }
            }
        }
        if *fits == Some(true) && !report.is_open_gate() {
            text.line("", &format!("No flaw was found in {path}."));
        }
    }
    for part in report
        .reach
        .not_tried
        .iter()
        .chain(report.reach.background.iter().filter(|_| style.times))
    {
        text.line("Not tried: ", &format!("{part}."));
    }
}

fn describe(problem: &Problem) -> String {
    format!("{} {}", problem.message, tag(problem))
}

fn nodes(text: &mut Text, report: &Report, style: Style) {
    let mut groups = if style.times && report.nodes.len() <= nodes::NODES_MAX {
        text.text += &nodes::table(&report.nodes);
        Vec::new()
    } else {
        let down = if style.coloured {
            format!("{RED}{}{NO_COLOUR}", nodes::DOWN)
        } else {
            nodes::DOWN.to_owned()
        };
        nodes::groups(&report.nodes, &down)
    };
    groups.extend(
        report
            .metadata_state
            .map(|state| ("metadata".to_owned(), state.words().to_owned())),
    );
    let width = groups.iter().map(|(state, _)| visible_width(state)).max().unwrap_or(0);
    for (state, members) in groups {
        let padding = " ".repeat(width - visible_width(&state));
        text.literal_words(&format!("  {state}{padding}   "), &members);
    }
}

/// The line in a report of several clusters.
pub(crate) fn row(report: &Report) -> Row {
    let warnings = about_settings(&report.warnings);
    let cause = headline(report).cause;
    let message = cause.map_or_else(|| sentence(report.summary.clause.text.as_str()), describe);
    let has_timed_out = |problem: &Problem| matches!(problem.fix, Fix::Error(kind) if kind.is_timeout());
    Row {
        version: report.kafka_versions.join(", "),
        stage: if report.any_response { stage(report) } else { "" },
        message: sanitize(&message),
        problem: cause.map(|problem| problem.id),
        notes: report
            .warnings
            .iter()
            .filter(|it| !warnings.contains(it))
            .cloned()
            .collect(),
        has_timed_out: report.problems.first().is_some_and(has_timed_out),
        cluster_id: report.cluster_id.clone(),
        warnings,
    }
}

/// The last stage that any node has begun, whatever the question was.
fn stage(report: &Report) -> &'static str {
    let has = |mode| report.nodes.iter().any(|node| node.mode == Some(mode));
    match report.phase {
        Phase::OnZookeeper => "not started",
        Phase::GoingBack => "rollback",
        Phase::Migrating if has(BrokerMode::Kraft) => "brokers-migrated",
        Phase::Migrating if has(BrokerMode::Migration) => "brokers-in-migration",
        Phase::Migrating => "quorum-provisioned",
        Phase::Finalized | Phase::Upgrading { has_migrated: true } => "finalized",
        Phase::OnKraft | Phase::Upgrading { has_migrated: false } => "KRaft",
        Phase::Unknown => "unknown",
    }
}

pub(crate) fn in_colour(text: &str, verdict: Verdict) -> String {
    let colour = match verdict {
        Verdict::Complete | Verdict::Done => GREEN,
        Verdict::NotYet => YELLOW,
        Verdict::Blocked => RED,
        Verdict::Unknown => MAGENTA,
    };
    format!("{colour}{text}{NO_COLOUR}")
}

/// Colours the first clause, after the name of the cluster.
fn coloured(text: &str, report: &Report) -> String {
    // In green, the name of an unfinished stage would read like its completion.
    let is_under_way = report.phase == Phase::Migrating && report.stage.is_some_and(|it| !it.verdict.is_yes());
    if report.is_status() && report.verdict.is_yes() && is_under_way {
        return text.to_owned();
    }
    let (name, text) = text.split_at(report.summary.name().len());
    // Addresses contain colons and periods.
    let ends = [": ", ". ", ".\n", "\n"].into_iter().filter_map(|end| text.find(end));
    let (head, rest) = text.split_at(ends.min().unwrap_or(text.len()));
    format!("{name}{}{rest}", in_colour(head, report.verdict))
}

/// In characters, without the codes for colours.
fn visible_width(text: &str) -> usize {
    let mut pieces = text.split('\u{1b}');
    let first = pieces.next().unwrap_or_default();
    let after_codes = pieces.filter_map(|piece| Some(piece.split_once('m')?.1));
    [first]
        .into_iter()
        .chain(after_codes)
        .map(|piece| piece.chars().count())
        .sum()
}

/// Marks recorded snapshots in the first line.
fn recording_suffix(report: &Report) -> String {
    report
        .recorded
        .map_or_else(String::new, |at| format!(" Recorded {} UTC.", minute(at)))
}

pub(crate) fn word(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::NotYet => "not yet",
        verdict => verdict.word(),
    }
}

/// Only for `status` and `plan`, and if the config file or a variable selected a cluster that the command line doesn't name.
fn cluster(report: &Report) -> Option<String> {
    let is_named = report.is_status() || report.roadmap.is_some() || report.cluster_name.is_some();
    let name = match (&report.cluster_name, &report.cluster_id) {
        (Some(name), Some(id)) => Some(format!("Cluster {name} ({id})")),
        (Some(name), None) | (None, Some(name)) => Some(format!("Cluster {name}")),
        (None, None) => None,
    };
    let versions =
        (!report.kafka_versions.is_empty()).then(|| format!("Kafka {}", report.kafka_versions.join(" and ")));
    let recorded = report.recorded.map(|at| format!("recorded {} UTC", minute(at)));
    let parts: Vec<String> = name.into_iter().chain(versions).collect();
    (is_named && report.any_response && !parts.is_empty())
        .then(|| parts.into_iter().chain(recorded).collect::<Vec<_>>().join(", "))
}

/// What the rollback costs now. Each KRaft broker restarts twice, because it needs migration mode in between.
fn rollback(text: &mut Text, report: &Report) {
    let is_possible = matches!(report.rollback, Some(Rollback::Possible | Rollback::Lossy));
    let count = |mode| report.nodes.iter().filter(|node| node.mode == Some(mode)).count();
    let restarts = 2 * count(BrokerMode::Kraft) + count(BrokerMode::Migration);
    if report.is_status() && is_possible && restarts > 0 {
        let is_broker = |node: &&NodeStatus| matches!(node.node, Some(Subject::Broker(_)));
        let at_least = if report.nodes.iter().filter(is_broker).any(|node| node.mode.is_none()) {
            "at least "
        } else {
            ""
        };
        let plural = if restarts == 1 { "" } else { "s" };
        text.line(
            "",
            &format!("Rollback to ZooKeeper: {at_least}{restarts} broker restart{plural} (kraft-check gate rollback)."),
        );
    }
}

/// How far `metadata.version` can be upgraded, which matters from the last step on.
fn upgrades(text: &mut Text, report: &Report) {
    let is_last_step = report.stage.is_some_and(|stage| match report.question.kind {
        QuestionKind::Status => stage.verdict == Verdict::Complete && stage.number + 1 >= STAGES.len(),
        QuestionKind::Gate(_) => report.verdict.is_yes() && stage.number == STAGES.len(),
        QuestionKind::Stage(_) | QuestionKind::Health | QuestionKind::Plan => false,
    });
    // The warning says the same.
    let is_unfinished = report
        .warnings
        .iter()
        .any(|warning| warning.id == UPGRADE_UNFINISHED.id);
    let Some(UpgradeLimit {
        current,
        highest,
        limited_by,
    }) = report
        .upgrade_limit
        .as_ref()
        .filter(|_| is_last_step && report.problems.is_empty() && !is_unfinished)
    else {
        return;
    };
    let supporters = match limited_by.as_slice() {
        [] => "all nodes support".to_owned(),
        [node] => format!("{node} supports"),
        nodes => format!("{} support", list_nodes(nodes)),
    };
    let limit = sentence(format!("{supporters} up to {}", level_name(*highest)));
    if current != highest {
        text.line(
            "",
            &format!("The metadata.version is {}. {limit}", level_name(*current)),
        );
    }
    if report.is_status() && *highest < FIRST_LEVEL_OF_4 {
        text.line("", "Before you upgrade to Kafka 4, run kraft-check gate upgrade 4.4.");
    }
}

/// Every check with its causes, and the latency of each node.
fn details(text: &mut Text, report: &Report, style: Style) {
    if style.findings {
        text.text += "\nChecks:\n";
        let say_the_same = |a: &Finding, b: &Finding| (a.status, &a.text) == (b.status, &b.text) && b.causes.is_empty();
        for alike in report.findings.chunk_by(say_the_same) {
            let Some(first @ Finding { status, causes, .. }) = alike.first() else {
                continue;
            };
            let word = if *status == FindingStatus::Pass {
                "ok"
            } else {
                status.word()
            }
            .replace('_', " ");
            let ids = alike.iter().map(|finding| finding.id).collect::<Vec<_>>().join(", ");
            text.line(&format!("  {word:<8} "), &format!("{} [{ids}]", first.message()));
            for cause in causes {
                let proof = cause
                    .status
                    .proof()
                    .map_or_else(String::new, |proof| format!(" ({proof})"));
                text.line(
                    "           ",
                    &format!("{}: {}{proof}", cause.status.word(), cause.cause.text),
                );
            }
        }
    }
    if style.times {
        text.text += "\nResponse times:\n";
        for NodeLatency { node, us } in &report.latencies {
            text.line("  ", &format!("{}.{} ms: {node}", us / 1000, us % 1000 / 100));
        }
        for (id, records) in report.metadata_lag.iter().filter(|(_, records)| *records > 0) {
            let plural = if *records == 1 { "" } else { "s" };
            text.line(
                "  ",
                &format!("broker {id} has to apply {records} more metadata record{plural}"),
            );
        }
    }
}

/// Text that is wrapped only on a terminal.
pub(crate) struct Text {
    pub(crate) text: String,
    pub(crate) width: Option<usize>,
}

impl Text {
    pub(crate) fn line(&mut self, prefix: &str, entry: &str) {
        wrapped_at(
            &mut self.text,
            prefix,
            &sanitize(entry),
            self.width.unwrap_or(usize::MAX),
        );
    }

    /// Wrapped, but never truncated. For lists whose items are sanitized.
    fn literal_words(&mut self, prefix: &str, words: &str) {
        wrapped_at(&mut self.text, prefix, words, self.width.unwrap_or(usize::MAX));
    }

    /// Neither wrapped nor truncated, so that it can be pasted.
    pub(crate) fn literal(&mut self, prefix: &str, entry: &str) {
        self.text.extend([prefix, &escape(entry), "\n"]);
    }

    fn list(&mut self, label: &str, entries: &[String], limit: usize) {
        for entry in entries.iter().take(limit) {
            self.line(label, entry);
        }
        if entries.len() > limit {
            self.line(label, &format!("{} more (-o json lists them).", entries.len() - limit));
        }
    }
}

pub(crate) fn wrapped(text: &mut String, prefix: &str, entry: &str) {
    wrapped_at(text, prefix, entry, WIDTH);
}

/// Indents continuation lines by the width of the prefix. Long words aren't split.
fn wrapped_at(text: &mut String, prefix: &str, entry: &str, width: usize) {
    let limit = width;
    let indent = if prefix.is_empty() { 2 } else { visible_width(prefix) };
    text.push_str(prefix);
    let mut column = visible_width(prefix);
    for word in entry.split_whitespace() {
        let width = visible_width(word);
        if column > indent && column + 1 + width > limit {
            text.push('\n');
            text.push_str(&" ".repeat(indent));
            column = indent;
        } else if column > visible_width(prefix) {
            text.push(' ');
            column += 1;
        }
        text.push_str(word);
        column += width;
    }
    text.push('\n');
}
