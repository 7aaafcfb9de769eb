//! The output of a monitoring plugin, as defined in the Monitoring Plugins Guidelines.
//!
//! Old receivers read only 4 KiB and display only the start of the first line.

use std::time::Duration;

use crate::facts::subject::Subject;
use crate::render::advice::{Medium, Wording};
use crate::render::headline::headline;
use crate::render::human::{nodes, wait_failure};
use crate::render::{escape, impact, sanitize};
use crate::report::exit::{self, Exit};
use crate::report::{Progress, Report};
use crate::rules::impact::Impact;
use crate::text::shell;

/// The maximum length of the first line, in characters, including performance data.
const FIRST_LINE_MAX: usize = 250;
/// The characters of the first line that the cause keeps next to a long loss.
const CAUSE_MIN: usize = 20;
const SEPARATOR: &str = " | ";
const ELLIPSIS: &str = "...";
/// The maximum size of the whole output, in bytes.
const TEXT_MAX: usize = 4096;
/// The number of bytes that are reserved for the line that counts omitted problems.
const REST_MAX: usize = 32;

/// The next step follows the first line, and with `-v` the nodes and warnings.
pub(crate) fn report(report: &Report, exit: &Exit, is_verbose: bool) -> String {
    let name = report.summary.name();
    // The pager doesn't judge anything else.
    if report.alerts_only_outages && exit == &exit::COMPLETE {
        return plugin_output(
            exit,
            &format!("{name}No outage."),
            &perfdata(report),
            std::iter::empty(),
        );
    }
    let failure = report.wait.and_then(wait_failure);
    let prefix = failure.map_or_default(|reason| format!("{reason}. "));
    // A pager shows only the first line.
    let headline = headline(report);
    let answer = headline
        .answer
        .as_ref()
        .map_or_else(String::new, |answer| format!(" {answer}"));
    let perfdata = perfdata(report);
    let lead = single_line(&format!("{name}{prefix}{}", headline.lead));
    let impact = single_line(&headline.impact);
    let mut room = room(&perfdata).saturating_sub(with_state(exit, "").len());
    if width(&lead) + width(&impact) + width(&answer) > room {
        room = room.saturating_sub(ELLIPSIS.len());
    }
    let is_cut = width(&lead) + width(&impact) > room;
    let summary = shortened(lead, impact, room) + &answer;
    let cut_cause = if is_cut { headline.cause } else { None };
    let problems = cut_cause.into_iter().chain(headline.other_problems(report));
    let problems = problems.map(|problem| format!("Problem: {}\n", plain(&problem.message)));
    let losses = impact::without_cause(report);
    let losses = (is_cut && !losses.is_empty()).then(|| format!("Impact:{}\n", plain(&losses)));
    let warnings = report
        .warnings
        .iter()
        .map(|warning| format!("Warning: {}\n", plain(&warning.message)));
    let nodes = nodes::groups(&report.nodes, nodes::DOWN)
        .into_iter()
        .map(|(state, nodes)| format!("{state}: {nodes}\n"));
    let details = if is_verbose {
        warnings.chain(nodes).collect()
    } else {
        Vec::new()
    };
    let assumptions = report
        .stated_assumptions(is_verbose)
        .map(|assumption| plain(&assumption.message) + "\n");
    let lines = next_steps(report)
        .into_iter()
        .chain(problems)
        .chain(losses)
        .chain(assumptions)
        .chain(details);
    plugin_output(exit, &summary, &perfdata, lines)
}

/// The loss and its numbers matter most. So the paths of the cause go first, then the names of the topics, then the
/// other details of the cause, and then its end.
fn shortened(mut cause: String, mut loss: String, room: usize) -> String {
    if loss.is_empty() {
        return cause;
    }
    if width(&cause) + width(&loss) > room {
        cause = without_paths(&cause);
    }
    if width(&cause) + width(&loss) > room {
        loss = without_details(&loss);
    }
    if width(&cause) + width(&loss) > room {
        cause = without_details(&cause);
    }
    truncated(&cause, room.saturating_sub(width(&loss)).max(CAUSE_MIN)) + &loss
}

fn without_paths(text: &str) -> String {
    let shorten = |word: &str| {
        let path = word.trim_start_matches('(').trim_end_matches([')', ',', '.']);
        if path.starts_with('/') {
            word.replacen(path, ELLIPSIS, 1)
        } else {
            word.to_owned()
        }
    };
    text.split(' ').map(shorten).collect::<Vec<_>>().join(" ")
}

/// Removes what is in parentheses.
fn without_details(text: &str) -> String {
    let mut kept = String::new();
    let mut depth = 0_usize;
    for character in text.chars() {
        match character {
            '(' => {
                kept.truncate(kept.trim_end().len());
                depth += 1;
            }
            ')' if depth > 0 => depth -= 1,
            _ if depth == 0 => kept.push(character),
            _ => {}
        }
    }
    kept
}

/// The configuration doesn't fit into the output, so the text names the command that prints it.
fn next_steps(report: &Report) -> Vec<String> {
    let wording = Wording::of(report).for_medium(Medium::Plugin(&report.question));
    if let Some(gate) = report.gate_with_steps() {
        let command = shell::command(&wording.tools.ask(gate));
        return vec![format!("Next: Ask the gate for the steps: {}\n", whole(&command))];
    }
    let mut lines = Vec::new();
    for action in &report.actions {
        lines.push(format!("Next: {}\n", plain(&wording.text(action))));
        let of_cautions = action
            .all_cautions()
            .flat_map(|caution| wording.tools.lines(&caution.commands));
        let commands = of_cautions.chain(wording.tools.lines(&action.commands));
        lines.extend(commands.map(|command| format!("  {}\n", whole(&command))));
    }
    lines
}

/// A command is never truncated, because a part of it could do harm.
fn whole(command: &str) -> String {
    escape(command).replace('|', " ")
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
    let summary = truncated(&single_line(summary), room(perfdata));
    if perfdata.is_empty() {
        summary + "\n"
    } else {
        format!("{summary}{SEPARATOR}{perfdata}\n")
    }
}

fn truncated(text: &str, limit: usize) -> String {
    if width(text) <= limit {
        return text.to_owned();
    }
    let start = text.chars().take(limit.saturating_sub(ELLIPSIS.len()));
    start.chain(ELLIPSIS.chars()).collect()
}

fn width(text: &str) -> usize {
    text.chars().count()
}

/// Returns how many characters of the first line remain for the summary.
fn room(perfdata: &str) -> usize {
    let used = if perfdata.is_empty() {
        0
    } else {
        SEPARATOR.len() + perfdata.len()
    };
    FIRST_LINE_MAX.saturating_sub(used)
}

/// Nagios Core displays a semicolon in the first line as a colon.
fn single_line(text: &str) -> String {
    plain(text).replace(';', ",")
}

/// Returns the performance data. Unknown values are omitted.
fn perfdata(report: &Report) -> String {
    let mut data = Vec::new();
    // Before the migration, status has no stage to measure.
    let is_measured = !report.is_status() || report.stage.is_some();
    if is_measured && let Some(Progress { passed, of: total }) = report.progress {
        data.push(format!(
            "{}={passed};{total}:;;0;{total}",
            report.subject_id().replace('-', "_")
        ));
    }
    let brokers = || {
        report
            .nodes
            .iter()
            .filter(|node| matches!(node.node, Some(Subject::Broker(_))))
    };
    if brokers().next().is_some() {
        let down = brokers().filter(|node| node.presence.has_failed()).count();
        data.push(format!("brokers_down={down};0;;0;{}", brokers().count()));
    }
    for (name, count) in report.impact.iter().flat_map(Impact::known_counts) {
        data.push(format!("{name}={count}"));
    }
    if let Some(lag) = report.voters_lag_max {
        data.push(format!("voters_lag_max={lag};;;0"));
    }
    data.push(format!("duration={}s;;;0", seconds(report.ended.since(report.began))));
    data.join(" ")
}

/// Has five characters for up to 999 seconds, so the speed of a check doesn't change where the summary is cut.
fn seconds(duration: Duration) -> String {
    let whole = duration.as_secs().to_string();
    let fraction = format!("{:03}", duration.subsec_millis());
    let decimals = 4_usize.saturating_sub(whole.len()).max(1);
    format!("{whole}.{}", &fraction[..decimals])
}

/// A pipe character would start performance data, and a line feed would end the line.
pub(crate) fn plain(text: &str) -> String {
    sanitize(text).replace('|', " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_check_leaves_the_same_room_for_the_summary() {
        let texts = [25, 9_999, 10_000, 123_456, 1_234_567].map(|millis| seconds(Duration::from_millis(millis)));
        assert_eq!(texts, ["0.025", "9.999", "10.00", "123.4", "1234.5"]);
    }
}
