//! Text output. The first line is the answer.

mod comparison;
pub mod event;
pub mod nodes;

use crate::checks::remedy::ConfigChange;
use crate::kafka::releases::metadata_version::level_name;
use crate::kafka::shell;
use crate::questions::health::releases::{RELEASE_WITH_DEFECTS, UPGRADE_UNFINISHED};
use crate::questions::migration::stages::STAGES;
use crate::render::headline::headline;
use crate::render::json::minute;
use crate::render::{Row, Style, about_settings, escape, explain, sanitize};
use crate::report::action::Action;
use crate::report::text::{lowercase_first, sentence};
use crate::report::{
    Finding, FindingStatus, Fix, NodeLatency, NodeStatus, Problem, Report, ReportKind, Verdict, Warning,
};
use crate::signals::quorum::UpgradeLimit;
use crate::signals::rollback_step::Rollback;
use crate::signals::subject;
use crate::signals::subject::{Subject, list as list_nodes};
use crate::signals::values::BrokerMode;

pub use crate::render::human::event::event;
pub(crate) use crate::render::human::event::{format_duration, wait_failure};

use std::collections::BTreeMap;

/// The settings of a new properties file.
type NewFile = BTreeMap<&'static str, Option<String>>;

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
    let mut text = Text { text: String::new(), width: style.width };
    let name = report.summary.name();
    let headline = headline(report);
    let cluster = cluster(report);
    let id = headline.cause.map_or_else(String::new, |problem| format!(" [{}]", problem.id));
    let recorded = if cluster.is_none() { recording_suffix(report) } else { String::new() };
    text.line("", &format!("{name}{}{recorded}{id}", headline.text));
    // A step that damages metadata must not hide its warning behind the configuration.
    let (important, warnings): (Vec<&Warning>, Vec<&Warning>) = report.warnings.iter().partition(|warning| {
        report.kind == ReportKind::Gate && report.verdict == Verdict::Complete && warning.id == RELEASE_WITH_DEFECTS.id
    });
    let messages =
        |warnings: Vec<&Warning>| warnings.into_iter().map(|warning| warning.message.clone()).collect::<Vec<_>>();
    text.list("Warning: ", &messages(important), LINES_MAX);
    for (number, round) in (1..).zip(report.rounds.iter().flatten()) {
        text.line("", &format!("Round {number}: {}", subject::list(round)));
    }
    let has_problem = !report.problems.is_empty();
    if has_problem {
        next(&mut text, report);
        let others = headline.other_problems(report).map(|it| format!("{} [{}]", it.message, it.id));
        text.list("Problem: ", &others.collect::<Vec<_>>(), LINES_MAX);
    }
    let has_nodes = report.any_response && (report.kind == ReportKind::Status || style.times);
    if has_problem && has_nodes {
        text.text.push('\n');
    }
    if let Some(answer) = &headline.answer {
        text.line("", answer);
    }
    if let Some(wait) = report.wait {
        text.line("", &event::wait_summary(wait, report.verdict_word()));
    }
    if let Some(cluster) = &cluster {
        text.line("", cluster);
    }
    if has_nodes {
        nodes(&mut text, report, style);
    }
    if !has_problem {
        text.text += if has_nodes && !report.actions.is_empty() { "\n" } else { "" };
        next(&mut text, report);
    }
    way_back(&mut text, report);
    upgrades(&mut text, report);
    text.list("Warning: ", &messages(warnings), if style.times { usize::MAX } else { LINES_MAX });
    report.comparisons.iter().for_each(|it| comparison::write(&mut text, it));
    details(&mut text, report, style);
    if style.coloured { coloured(&text.text, report) } else { text.text }
}

fn nodes(text: &mut Text, report: &Report, style: Style) {
    if style.times && report.nodes.len() <= nodes::NODES_MAX {
        text.text += &nodes::table(&report.nodes);
        return;
    }
    let groups = nodes::groups(&report.nodes);
    let width = groups.iter().map(|(state, _)| state.chars().count()).max().unwrap_or(0);
    for (state, members) in groups {
        text.literal_words(&format!("  {state:width$}   "), &members);
    }
}

/// The line in a report of several clusters.
pub(crate) fn row(report: &Report) -> Row {
    let state = report.summary.label.as_ref().map_or_else(String::new, ToString::to_string);
    let cause = headline(report).cause;
    let message = cause.map_or_else(
        || sentence(report.summary.clause.text.as_str()),
        |problem| format!("{} [{}]", problem.message, problem.id),
    );
    let has_timed_out = |problem: &Problem| matches!(problem.fix, Fix::Error(kind) if kind.is_timeout());
    Row {
        version: report.kafka_versions.join(", "),
        state: sanitize(&state),
        message: sanitize(&message),
        has_timed_out: report.problems.first().is_some_and(has_timed_out),
        cluster_id: report.cluster_id.clone(),
        warnings: about_settings(&report.warnings),
    }
}

/// Colours the first clause, after the name of the cluster, and the nodes that are down.
fn coloured(text: &str, report: &Report) -> String {
    let (name, text) = text.split_at(report.summary.name().len());
    let verdict = report.verdict;
    let colour = match verdict {
        Verdict::Complete | Verdict::Done => GREEN,
        Verdict::NotYet => YELLOW,
        Verdict::Blocked => RED,
        Verdict::Unknown => MAGENTA,
    };
    // Addresses contain colons and periods.
    let ends = [": ", ". ", ".\n", "\n"].into_iter().filter_map(|end| text.find(end));
    let (head, rest) = text.split_at(ends.min().unwrap_or(text.len()));
    let rest = rest.replace("\n  down ", &format!("\n  {RED}down{NO_COLOUR} "));
    format!("{name}{colour}{head}{NO_COLOUR}{}", rest.replace("(down)", &format!("({RED}down{NO_COLOUR})")))
}

/// Marks recorded snapshots in the first line.
fn recording_suffix(report: &Report) -> String {
    report.recorded.map_or_else(String::new, |at| format!(" Recorded {} UTC.", minute(at)))
}

pub(crate) fn word(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::NotYet => "not yet",
        verdict => verdict.word(),
    }
}

/// Only for `status`, and if the config file or a variable selected a cluster that the command line doesn't name.
fn cluster(report: &Report) -> Option<String> {
    let is_named = report.kind == ReportKind::Status || report.cluster_name.is_some();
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

/// Splits the text after each period that ends a sentence.
fn sentences(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = text;
    std::iter::from_fn(move || {
        let is_end = |(index, _): &(usize, &str)| rest[index + 2..].starts_with(char::is_uppercase);
        let end = rest.match_indices(". ").find(is_end).map_or(rest.len(), |(index, _)| index + 1);
        let (sentence, next) = rest.split_at(end);
        rest = next.trim_start();
        (!sentence.is_empty()).then_some(sentence)
    })
}

/// One line for each sentence.
pub(crate) fn advice(text: &mut Text, label: &str, advice: &str) {
    for (index, sentence) in sentences(advice).enumerate() {
        match (index, label) {
            (0, "Next: ") => text.line(label, &lowercase_first(sentence)),
            _ => text.line("      ", sentence),
        }
    }
}

fn next(text: &mut Text, report: &Report) {
    if let [first, _, ..] = report.actions.as_slice()
        && report.actions.iter().all(|action| new_file(action).is_some())
    {
        return new_files(text, first, &report.actions);
    }
    for (index, action) in report.actions.iter().enumerate() {
        advice(text, if index == 0 { "Next: " } else { "" }, &action.text);
        instructions(text, action);
    }
    if report.actions.is_empty()
        && let Some(problem) = report.problems.first()
    {
        advice(text, "Next: ", explain::fix_of(problem));
    }
}

fn new_file(action: &Action) -> Option<&NewFile> {
    action.config.as_ref().filter(|config| config.is_new_file).map(|config| &config.set)
}

/// The lines that all new nodes share, then those of each node.
fn new_files(text: &mut Text, first: &Action, actions: &[Action]) {
    let nodes: Vec<Subject> = actions.iter().flat_map(|action| action.nodes.clone()).collect();
    advice(text, "Next: ", &first.text.replacen(&list_nodes(&first.nodes), &list_nodes(&nodes), 1));
    let files = || actions.iter().filter_map(new_file);
    let lines = |text: &mut Text, file: &NewFile, shared: bool| {
        let is_shared = |line: &(&&'static str, &Option<String>)| files().all(|file| file.get(*line.0) == Some(line.1));
        for (key, value) in file.iter().filter(|line| is_shared(line) == shared) {
            text.literal("        ", &format!("{key}={}", value.as_deref().unwrap_or_default()));
        }
    };
    if let Some(file) = files().next() {
        lines(text, file, true);
    }
    for (action, file) in actions.iter().zip(files()) {
        text.line("      ", &format!("Add these lines on {}:", list_nodes(&action.nodes)));
        lines(text, file, false);
    }
}

/// What the way back costs now. Each KRaft broker restarts twice, because it needs migration mode in between.
fn way_back(text: &mut Text, report: &Report) {
    let is_possible = matches!(report.rollback, Some(Rollback::Possible | Rollback::Lossy));
    let count = |mode| report.nodes.iter().filter(|node| node.mode == Some(mode)).count();
    let restarts = 2 * count(BrokerMode::Kraft) + count(BrokerMode::Migration);
    if report.kind == ReportKind::Status && is_possible && restarts > 0 {
        let is_broker = |node: &&NodeStatus| matches!(node.node, Some(Subject::Broker(_)));
        let at_least =
            if report.nodes.iter().filter(is_broker).any(|node| node.mode.is_none()) { "at least " } else { "" };
        let plural = if restarts == 1 { "" } else { "s" };
        text.line(
            "",
            &format!("Way back to ZooKeeper: {at_least}{restarts} broker restart{plural} (kraft-check gate rollback)."),
        );
    }
}

/// How far `metadata.version` can be upgraded, which matters from the last step on.
fn upgrades(text: &mut Text, report: &Report) {
    let is_last_step = report.stage.is_some_and(|stage| match report.kind {
        ReportKind::Status => stage.verdict == Verdict::Complete && stage.number + 1 >= STAGES.len(),
        ReportKind::Gate => matches!(report.verdict, Verdict::Complete | Verdict::Done) && stage.number == STAGES.len(),
        ReportKind::Stage | ReportKind::Health => false,
    });
    // The warning says the same.
    let is_unfinished = report.warnings.iter().any(|warning| warning.id == UPGRADE_UNFINISHED.id);
    let Some(UpgradeLimit { current, highest, limited_by }) =
        report.upgrade_limit.as_ref().filter(|_| is_last_step && report.problems.is_empty() && !is_unfinished)
    else {
        return;
    };
    let supporters = match limited_by.as_slice() {
        [] => "all nodes support".to_owned(),
        [node] => format!("{node} supports"),
        nodes => format!("{} support", list_nodes(nodes)),
    };
    let limit = sentence(format!("{supporters} up to {}", level_name(*highest)));
    text.line("", &format!("The metadata.version is {}. {limit}", level_name(*current)));
    if report.kind == ReportKind::Status && *highest < FIRST_LEVEL_OF_4 {
        text.line("", "Before you upgrade to Kafka 4, run kraft-check gate upgrade --to 4.4.");
    }
}

/// The commands, the changes to the properties file, and what must be true before the restart.
pub(crate) fn instructions(text: &mut Text, action: &Action) {
    let Action { config, commands, only_if, one_at_a_time, .. } = action;
    for command in commands {
        text.literal("        ", command);
    }
    if let Some(ConfigChange { set, is_new_file: true, .. }) = config {
        for (key, value) in set {
            text.literal("        ", &format!("{key}={}", value.as_deref().unwrap_or_default()));
        }
    } else if let Some(ConfigChange { set, rename, remove, .. }) = config {
        // The text explains what to do about an unknown authorizer.
        for (key, value) in set.iter().filter(|(key, value)| value.is_some() || **key != "authorizer.class.name") {
            let entry = value.as_ref().map_or_else(
                || format!("{key} (unknown value: see the file of another node)"),
                |value| format!("{key}={value}"),
            );
            text.literal("        set     ", &entry);
        }
        for (from, to) in rename {
            text.literal("        rename  ", &format!("{from} to {to}, and keep the value"));
        }
        for key in remove {
            text.literal("        remove  ", key);
        }
        text.literal("      Check the new file before the restart: ", "kafka-storage.sh info -c NEW_FILE");
        // In KRaft mode, the command rejects the directories of every broker that comes from ZooKeeper.
        if rename.contains_key("broker.id") {
            text.line("      ", "Ignore \"formatted for legacy mode\" in its output, and don't format.");
        }
    }
    if let Some(command) = only_if {
        let is_for_first_node = action.nodes.len() > 1 && command.iter().any(|word| word == "--only");
        let (moment, node) = match (one_at_a_time, is_for_first_node) {
            (true, true) => ("Before each restart", " for that node"),
            (true, false) => ("Before each restart", ""),
            (false, _) => ("Before that", ""),
        };
        text.literal(&format!("      {moment}, this must return 0{node}: "), &shell::command(command));
    }
}

/// Every check with its causes, and the latency of each node.
fn details(text: &mut Text, report: &Report, style: Style) {
    if style.findings {
        text.text += "\nChecks:\n";
        let say_the_same =
            |a: &Finding, b: &Finding| (a.status, &a.message) == (b.status, &b.message) && b.causes.is_empty();
        for alike in report.findings.chunk_by(say_the_same) {
            let Some(Finding { status, message, causes, .. }) = alike.first() else { continue };
            let word = if *status == FindingStatus::Pass { "ok" } else { status.word() }.replace('_', " ");
            let ids = alike.iter().map(|finding| finding.id).collect::<Vec<_>>().join(", ");
            text.line(&format!("  {word:<8} "), &format!("{message} [{ids}]"));
            for cause in causes {
                let proof = cause.status.proof().map_or_else(String::new, |proof| format!(" ({proof})"));
                text.line("           ", &format!("{}: {}{proof}", cause.status.word(), cause.cause.text));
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
            text.line("  ", &format!("broker {id} has to apply {records} more metadata record{plural}"));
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
        wrapped_at(&mut self.text, prefix, &sanitize(entry), self.width.unwrap_or(usize::MAX));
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

/// Lists the first names, and counts the rest of `total`.
pub(crate) fn list(names: &[String], limit: usize, total: usize) -> String {
    let listed = names.iter().take(limit).map(String::as_str).collect::<Vec<_>>().join(", ");
    match total.saturating_sub(limit) {
        0 => listed,
        rest => format!("{listed} and {rest} more"),
    }
}

pub(crate) fn wrapped(text: &mut String, prefix: &str, entry: &str) {
    wrapped_at(text, prefix, entry, WIDTH);
}

/// Indents continuation lines by the width of the prefix. Long words aren't split.
fn wrapped_at(text: &mut String, prefix: &str, entry: &str, width: usize) {
    let limit = width;
    let indent = if prefix.is_empty() { 2 } else { prefix.chars().count() };
    text.push_str(prefix);
    let mut column = prefix.chars().count();
    for word in entry.split_whitespace() {
        let width = word.chars().count();
        if column > indent && column + 1 + width > limit {
            text.push('\n');
            text.push_str(&" ".repeat(indent));
            column = indent;
        } else if column > prefix.chars().count() {
            text.push(' ');
            column += 1;
        }
        text.push_str(word);
        column += width;
    }
    text.push('\n');
}
