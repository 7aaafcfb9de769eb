//! Text output. The first line is the answer.
//!
//! `report` writes the sections in the order in which an operator needs them, and omits those that are empty:
//!
//! 1. The headline, the completion table of `stage -v`, the error in the log of the node, a warning that must be read
//!    before an open gate is used, and the rounds of a restart.
//! 2. If something is wrong: the other problems, and what to do about them.
//! 3. The rest of the answer, the cluster and its nodes.
//! 4. If there is no problem: the next step.
//! 5. The steps of a plan, the assumptions, the file that was tried, the cost of a rollback, and possible upgrades.
//! 6. The other warnings, the comparisons, the summary of a wait, and the details that `-v` adds.
//!
//! Text can come from a cluster, so `Text::line` and `Text::literal` escape it. Lines are wrapped only on a
//! terminal.

mod actions;
mod checks;
mod comparison;
pub mod event;
pub mod nodes;
mod roadmap;
mod server_log;

use std::collections::BTreeSet;

use anstyle::AnsiColor;
use textwrap::WordSplitter;
use textwrap::core::display_width;

use crate::facts::subject::{self, Subject, list as list_nodes};
use crate::facts::values::{BrokerMode, Phase};
use crate::framework::bearing::Bearing;
use crate::framework::question::QuestionKind;
use crate::kafka::releases::metadata_version::level_name;
use crate::kafka::server_properties::edit::Difference;
use crate::questions::every_notice;
use crate::questions::health::releases::{RELEASE_WITH_DEFECTS, UPGRADE_UNFINISHED};
use crate::questions::migration::stages::STAGES;
use crate::questions::restart;
use crate::render::advice::Wording;
use crate::render::headline::{self, headline, tag};
use crate::render::human::actions::next;
use crate::render::layout::{aligned, short_time};
use crate::render::{Row, Style, about_settings, completion, escape, impact, sanitize};
use crate::report::text::{capitalize, sentence};
use crate::report::{Assumption, Fix, NodeLatency, NodeStatus, Problem, Report, TriedFile, Verdict, Warning};
use crate::rules::migration::formatted_disks::DISK_FORMAT_NOT_READ;
use crate::rules::migration::reversibility::Rollback;
use crate::rules::quorum::releases::UpgradeLimit;
use crate::rules::server_file::checks::FILE_DIFFERS;

pub(crate) use crate::render::human::actions::instructions;
pub use crate::render::human::event::event;
pub(crate) use crate::render::human::event::wait_failure;

/// The width of reference texts, which are wrapped even if the output isn't a terminal.
const WIDTH: usize = 80;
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
    let headline = headline(report);
    let cluster = cluster(report);
    let first_line = first_line(report, &headline.text(), headline.cause, cluster.is_some());
    text.line("", &first_line);
    if style.times {
        completion_table(&mut text, report);
    }
    if let Some(log) = &report.server_log {
        server_log::write(&mut text, log);
    }
    let (changes, shown): (Vec<&Warning>, Vec<&Warning>) = shown_warnings(report, style)
        .filter(|warning| !is_in_advice(warning, report))
        .partition(|warning| is_purpose_of_restart(warning, report));
    let (urgent_warnings, other_warnings): (Vec<&Warning>, Vec<&Warning>) =
        shown.into_iter().partition(|warning| is_urgent(warning, report));
    warnings(&mut text, &urgent_warnings, LINES_MAX);
    for (number, round) in (1..).zip(report.rounds.iter().flatten()) {
        text.line("", &format!("Round {number}: {}", subject::list(round)));
    }
    let has_problem = report.faults().next().is_some();
    if has_problem {
        let problems = headline.other_problems(report).collect();
        if report.roadmap.is_some() {
            roadmap::obstacles(&mut text, report, problems, style);
        } else {
            next(&mut text, report, problems, style);
        }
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
        if has_nodes && !report.actions.is_empty() {
            text.text.push('\n');
        }
        next(&mut text, report, Vec::new(), style);
    }
    if let Some(plan) = report.roadmap.as_ref().filter(|_| !report.access_denied) {
        roadmap::steps(&mut text, plan, Wording::of(report), style);
    }
    for Assumption { id, message, .. } in report.stated_assumptions(has_nodes) {
        text.line("", &format!("{message} [{id}]"));
    }
    tried_file(&mut text, report, style);
    for change in changes {
        text.line("", &change.message);
    }
    not_tried(&mut text, report, style);
    rollback(&mut text, report);
    upgrades(&mut text, report);
    let warnings_max = if style.times { usize::MAX } else { LINES_MAX };
    warnings(&mut text, &other_warnings, warnings_max);
    for compared in &report.comparisons {
        comparison::write(&mut text, compared);
    }
    if let Some(wait) = report.wait {
        text.line("", &event::wait_summary(wait));
    }
    if style.findings {
        checks::write(&mut text, &report.findings, style);
    }
    if style.times {
        response_times(&mut text, report, style);
    }
    if style.coloured {
        coloured(&text.text, report)
    } else {
        text.text
    }
}

/// Returns the headline with the id of its cause. It also has the time of a recording, unless the line about the
/// cluster has that time.
fn first_line(report: &Report, headline: &str, cause: Option<&Problem>, has_cluster_line: bool) -> String {
    let name = report.summary.name();
    let id = cause.map_or_else(String::new, |problem| format!(" {}", tag(problem)));
    let recorded = if has_cluster_line {
        String::new()
    } else {
        headline::recorded(report)
    };
    format!("{name}{headline}{recorded}{id}")
}

fn completion_table(text: &mut Text, report: &Report) {
    let mut rows = completion::rows(report);
    if rows.is_empty() {
        return;
    }
    rows.insert(0, completion::HEADER.map(String::from));
    text.text.push('\n');
    for row in aligned(&rows) {
        text.literal("", row.join("  ").trim_end());
    }
    text.text.push('\n');
}

/// Whether the warning follows the first line. A step that damages metadata must not hide its warning behind the
/// configuration.
fn is_urgent(warning: &Warning, report: &Report) -> bool {
    report.is_open_gate() && warning.id == RELEASE_WITH_DEFECTS.id
}

/// A loop only logs the warnings, so this one repeats a caution of the step.
fn is_in_advice(warning: &Warning, report: &Report) -> bool {
    warning.id == DISK_FORMAT_NOT_READ.id && report.is_open_gate()
}

fn is_purpose_of_restart(warning: &Warning, report: &Report) -> bool {
    warning.id == FILE_DIFFERS.id && report.question.kind == QuestionKind::Gate(restart::GATE.name())
}

fn warnings(text: &mut Text, warnings: &[&Warning], limit: usize) {
    let messages: Vec<String> = warnings.iter().map(|warning| warning.message.clone()).collect();
    text.list("Warning: ", &messages, limit);
}

/// Returns the report as one line for `--watch`: the cause, the answer, and the ids of everything else that is wrong.
fn log_line(report: &Report, style: Style) -> String {
    let headline = headline(report);
    let mut parts = vec![format!("{}{}", report.summary.name(), headline.text())];
    parts.extend(headline.cause.map(tag).into_iter().chain(headline.answer.clone()));
    let problems = headline.other_problems(report).map(|problem| problem.id);
    let others: BTreeSet<&str> = problems
        .chain(shown_warnings(report, style).map(|warning| warning.id))
        .collect();
    if !others.is_empty() {
        parts.push(format!("Also: {}.", Vec::from_iter(others).join(", ")));
    }
    let line = format!("{}\n", sanitize(&parts.join(" ")));
    if style.coloured { coloured(&line, report) } else { line }
}

/// Only `-v` prints the warnings that need no action.
pub(super) fn shown_warnings(report: &Report, style: Style) -> impl Iterator<Item = &Warning> {
    report
        .warnings
        .iter()
        .filter(move |warning| style.times || !is_background(warning.id))
}

fn is_background(warning_id: &str) -> bool {
    every_notice()
        .iter()
        .any(|notice| notice.id == warning_id && notice.bearing == Bearing::Background)
}

/// Writes the changes to the file of `--server-properties` as a diff.
fn tried_file(text: &mut Text, report: &Report, style: Style) {
    let Some(TriedFile {
        path,
        fits,
        image,
        changes,
        checked,
        ..
    }) = &report.reach.file
    else {
        return;
    };
    if let Some(image) = image {
        text.line("", &format!("The variables were read for {image}."));
    }
    let is_written = report.is_open_gate();
    let changes = changes.as_deref().filter(|_| is_written || style.times);
    match changes {
        Some([]) if is_written => text.line("", &format!("Wrote {path}, without any change.")),
        Some([_, ..]) if is_written => text.line("", &format!("Wrote {path} with these changes:")),
        Some([_, ..]) => text.line("", &format!("Once the gate is open, {path} gets these changes:")),
        _ => {}
    }
    for line in changes.into_iter().flatten().flat_map(Difference::lines) {
        text.literal("  ", &line);
    }
    if *fits != Some(true) || report.is_open_gate() {
        return;
    }
    text.line("", &format!("Checked in {path}: {checked}."));
}

/// Lists the parts that weren't tried. Only `-v` includes those that are background information.
fn not_tried(text: &mut Text, report: &Report, style: Style) {
    let background: &[_] = if style.times { &report.reach.background } else { &[] };
    for part in report.reach.not_tried.iter().chain(background) {
        text.line("Not checked: ", &format!("{part}."));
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
            in_colour(nodes::DOWN, Verdict::Blocked)
        } else {
            nodes::DOWN.to_owned()
        };
        nodes::groups(&report.nodes, &down)
    };
    if let Some(state) = report.metadata_state {
        groups.push(("metadata".to_owned(), state.words().to_owned()));
    }
    let width = groups.iter().map(|(state, _)| display_width(state)).max().unwrap_or(0);
    for (state, members) in groups {
        let padding = " ".repeat(width - display_width(&state));
        text.literal_words(&format!("  {state}{padding}   "), &members);
    }
}

/// Returns the line of this cluster in a report of several clusters.
pub(crate) fn row(report: &Report) -> Row {
    let warnings = about_settings(&report.warnings);
    let cause = headline(report).cause;
    let message = match cause {
        Some(cause) if report.any_response => {
            let (lead, impact) = impact::cause_and_impact(cause, report);
            format!("{}{impact} {}", capitalize(lead), tag(cause))
        }
        Some(cause) => describe(cause),
        None => sentence(report.summary.clause.text.as_str()) + &impact::without_cause(report),
    };
    let has_timed_out = |problem: &Problem| matches!(problem.fix, Fix::Error(kind) if kind.is_timeout());
    Row {
        version: report.kafka_versions.join(", "),
        stage: if report.any_response { stage(report) } else { "" },
        message: sanitize(&message),
        problem: cause.map(|problem| problem.id),
        notes: report
            .warnings
            .iter()
            .filter(|warning| !warnings.contains(warning))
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
        Verdict::Complete | Verdict::Done => AnsiColor::Green,
        Verdict::NotYet => AnsiColor::Yellow,
        Verdict::Blocked => AnsiColor::Red,
        Verdict::Unknown => AnsiColor::Magenta,
    };
    let style = colour.on_default();
    format!("{style}{text}{style:#}")
}

/// Colours the first clause, after the name of the cluster.
fn coloured(text: &str, report: &Report) -> String {
    // In green, the name of an unfinished stage would read like its completion.
    let is_under_way = report.phase == Phase::Migrating && report.stage.is_some_and(|stage| !stage.verdict.is_yes());
    if report.is_status() && report.verdict.is_yes() && is_under_way {
        return text.to_owned();
    }
    let (name, text) = text.split_at(report.summary.name().len());
    // Addresses contain colons and periods.
    let ends = [": ", ". ", ".\n", "\n"].into_iter().filter_map(|end| text.find(end));
    let (head, rest) = text.split_at(ends.min().unwrap_or(text.len()));
    format!("{name}{}{rest}", in_colour(head, report.verdict))
}

pub(crate) fn word(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::NotYet => "not yet",
        verdict => verdict.word(),
    }
}

/// Returns the line that names the cluster and its Kafka versions. `status` and `plan` have this line.
/// Other commands have it if the config file or a variable selected a cluster that the command line doesn't name.
fn cluster(report: &Report) -> Option<String> {
    let needs_line = report.is_status() || report.roadmap.is_some() || report.cluster_name.is_some();
    if !needs_line || !report.any_response {
        return None;
    }
    let mut parts = Vec::new();
    match (&report.cluster_name, &report.cluster_id) {
        (Some(name), Some(id)) => parts.push(format!("Cluster {name} ({id})")),
        (Some(name), None) | (None, Some(name)) => parts.push(format!("Cluster {name}")),
        (None, None) => {}
    }
    if !report.kafka_versions.is_empty() {
        parts.push(format!("Kafka {}", report.kafka_versions.join(" and ")));
    }
    if parts.is_empty() {
        return None;
    }
    if let Some(at) = report.recorded {
        parts.push(format!("recorded {} UTC", short_time(at)));
    }
    Some(parts.join(", "))
}

/// Writes what a rollback costs now. Each KRaft broker restarts twice, because it needs migration mode in between.
fn rollback(text: &mut Text, report: &Report) {
    let is_possible = matches!(report.rollback, Some(Rollback::Possible | Rollback::Lossy));
    let count = |mode| report.nodes.iter().filter(|node| node.mode == Some(mode)).count();
    let restarts = 2 * count(BrokerMode::Kraft) + count(BrokerMode::Migration);
    if report.is_status() && is_possible && restarts > 0 {
        let at_least = if report.nodes.iter().any(is_broker_in_unknown_mode) {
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

fn is_broker_in_unknown_mode(node: &NodeStatus) -> bool {
    matches!(node.node, Some(Subject::Broker(_))) && node.mode.is_none()
}

/// Whether the last step of the migration may be taken, or has been taken.
fn has_reached_last_step(report: &Report) -> bool {
    report.stage.is_some_and(|stage| match report.question.kind {
        QuestionKind::Status => stage.verdict == Verdict::Complete && stage.number + 1 >= STAGES.len(),
        QuestionKind::Gate(_) => report.verdict.is_yes() && stage.number == STAGES.len(),
        QuestionKind::Stage(_) | QuestionKind::Health | QuestionKind::Plan => false,
    })
}

/// Writes how far `metadata.version` can be upgraded, which matters from the last step on.
fn upgrades(text: &mut Text, report: &Report) {
    // The warning about an unfinished upgrade already has this information.
    let has_warning = report
        .warnings
        .iter()
        .any(|warning| warning.id == UPGRADE_UNFINISHED.id);
    if !has_reached_last_step(report) || !report.problems.is_empty() || has_warning {
        return;
    }
    let Some(UpgradeLimit {
        current,
        highest,
        limited_by,
    }) = &report.upgrade_limit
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

/// Lists the latency of the slowest nodes, and the brokers that lag behind the metadata log.
fn response_times(text: &mut Text, report: &Report, style: Style) {
    let limit = if style.every_finding {
        usize::MAX
    } else {
        nodes::NODES_MAX
    };
    text.text += "\nResponse times:\n";
    for NodeLatency { node, us } in report.latencies.iter().take(limit) {
        text.line("  ", &format!("{}.{} ms: {node}", us / 1000, us % 1000 / 100));
    }
    if report.latencies.len() > limit {
        text.line(
            "  ",
            &format!("{} faster responses (-vv lists them)", report.latencies.len() - limit),
        );
    }
    for (id, records) in report
        .metadata_lag
        .iter()
        .filter(|(_, records)| *records > 0)
        .take(limit)
    {
        let plural = if *records == 1 { "" } else { "s" };
        text.line(
            "  ",
            &format!("broker {id} has to apply {records} more metadata record{plural}"),
        );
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

    /// Wraps the words, but never truncates them. The caller must have sanitized each item of the list.
    fn literal_words(&mut self, prefix: &str, words: &str) {
        wrapped_at(&mut self.text, prefix, words, self.width.unwrap_or(usize::MAX));
    }

    /// Writes the entry without wrapping or truncating it, so that it can be pasted.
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
fn wrapped_at(text: &mut String, prefix: &str, entry: &str, limit: usize) {
    let indent = " ".repeat(if prefix.is_empty() { 2 } else { display_width(prefix) });
    let options = textwrap::Options::new(limit)
        .initial_indent(prefix)
        .subsequent_indent(&indent)
        .break_words(false)
        .word_splitter(WordSplitter::NoHyphenation);
    let words: Vec<&str> = entry.split_whitespace().collect();
    text.push_str(&textwrap::fill(&words.join(" "), options));
    text.push('\n');
}
