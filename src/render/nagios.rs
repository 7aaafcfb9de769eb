//! The output of a monitoring plugin, as defined in the Monitoring Plugins Guidelines.
//!
//! Old receivers read only 4 KiB and display only the start of the first line.

use crate::kafka::shell;
use crate::render::headline::headline;
use crate::render::human::{nodes, wait_failure};
use crate::render::{escape, explain, sanitize};
use crate::report::exit::Exit;
use crate::report::{Problem, Progress, Report, ReportKind};
use crate::signals::subject::Subject;

/// In characters, including performance data.
const FIRST_LINE_MAX: usize = 250;
/// In bytes, for the whole output.
const TEXT_MAX: usize = 4096;
/// Reserved for the line that counts omitted problems, in bytes.
const REST_MAX: usize = 32;

/// The next step follows the first line, and with `-v` the nodes and warnings.
pub(crate) fn report(report: &Report, exit: &Exit, is_verbose: bool) -> String {
    let prefix = report.wait.and_then(wait_failure).map_or_else(String::new, |reason| format!("{reason}. "));
    let name = report.summary.name();
    // A pager shows only the first line.
    let headline = headline(report);
    let answer = headline.answer.as_ref().map_or_else(String::new, |answer| format!(" {answer}"));
    let summary = format!("{name}{prefix}{}{answer}", headline.text);
    // The configuration doesn't fit into the output.
    let action =
        |text: &str| plain(text).replace("the configuration below", "the configuration from kraft-check status");
    let fix = report.problems.first().filter(|_| report.actions.is_empty()).map(explain::fix_of);
    let fix = fix.map(|fix| format!("Next: {}\n", plain(fix)));
    let gate = report.gate_with_steps().map(shell::command);
    let fix = fix
        .or_else(|| Some(format!("Next: Ask the gate for the steps: {}\n", escape(gate.as_ref()?).replace('|', " "))));
    let actions = report.actions.iter().filter(|_| gate.is_none()).flat_map(|it| {
        // Never truncated, because a part of a command could do harm.
        let commands = it.commands.iter().map(|command| format!("  {}\n", escape(command).replace('|', " ")));
        [format!("Next: {}\n", action(&it.text))].into_iter().chain(commands)
    });
    let perfdata = perfdata(report);
    let first_line = first_line(&with_state(exit, &summary), &perfdata);
    let is_cut = |_: &&Problem| !first_line.contains(&single_line(&headline.text));
    let problems = headline.cause.filter(is_cut).into_iter().chain(headline.other_problems(report));
    let problems = problems.map(|problem| format!("Problem: {}\n", plain(&problem.message)));
    let warnings = report.warnings.iter().map(|warning| format!("Warning: {}\n", plain(&warning.message)));
    let nodes = nodes::groups(&report.nodes).into_iter().map(|(state, nodes)| format!("{state}: {nodes}\n"));
    let details = warnings.chain(nodes).filter(|_| is_verbose);
    let lines = fix.into_iter().chain(actions).chain(problems).chain(details);
    plugin_output(exit, &summary, &perfdata, lines)
}

/// `lines` end in a line feed. Those that no longer fit are only counted.
pub(crate) fn plugin_output(exit: &Exit, summary: &str, perfdata: &str, lines: impl Iterator<Item = String>) -> String {
    let mut text = first_line(&with_state(exit, summary), perfdata);
    let mut lines = lines.peekable();
    while let Some(line) = lines.next_if(|line| text.len() + line.len() + REST_MAX <= TEXT_MAX) {
        text.push_str(&line);
    }
    match lines.count() {
        0 => text,
        rest => format!("{text}[...] and {rest} more\n"),
    }
}

fn with_state(exit: &Exit, summary: &str) -> String {
    let state = match exit.nagios_code() {
        0 => "OK",
        1 => "WARNING",
        2 => "CRITICAL",
        _ => "UNKNOWN",
    };
    format!("KRAFT {state} - {summary}")
}

pub(crate) fn error(name: &str, message: &str) -> String {
    first_line(&format!("KRAFT UNKNOWN - {name}: {message}"), "")
}

/// Truncates the summary, so that the performance data fits.
fn first_line(summary: &str, perfdata: &str) -> String {
    let perfdata = if perfdata.is_empty() { String::new() } else { format!(" | {perfdata}") };
    let room = FIRST_LINE_MAX - perfdata.len().min(FIRST_LINE_MAX);
    let summary = single_line(summary);
    let summary = match summary.char_indices().nth(room) {
        None => summary,
        Some(_) => summary.chars().take(room.saturating_sub(3)).chain("...".chars()).collect(),
    };
    format!("{summary}{perfdata}\n")
}

/// Nagios Core displays a semicolon in the first line as a colon.
fn single_line(text: &str) -> String {
    plain(text).replace(';', ",")
}

/// Unknown values are omitted.
fn perfdata(report: &Report) -> String {
    let mut data = Vec::new();
    // Before the migration, status has no stage to measure.
    let is_measured = report.kind != ReportKind::Status || report.stage.is_some();
    if let Some(Progress { passed, of: total }) = report.progress.filter(|_| is_measured) {
        data.push(format!("{}={passed};{total}:;;0;{total}", report.subject_id().replace('-', "_")));
    }
    let brokers = || report.nodes.iter().filter(|node| matches!(node.node, Some(Subject::Broker(_))));
    if brokers().next().is_some() {
        let down = brokers().filter(|node| node.is_down).count();
        data.push(format!("brokers_down={down};0;;0;{}", brokers().count()));
    }
    if let Some(lag) = report.voters_lag_max {
        data.push(format!("voters_lag_max={lag};;;0"));
    }
    data.push(format!("duration={:.3}s;;;0", report.ended.since(report.began).as_secs_f64()));
    data.join(" ")
}

/// A pipe character would start performance data, and a line feed would end the line.
pub(crate) fn plain(text: &str) -> String {
    sanitize(text).replace('|', " ")
}
