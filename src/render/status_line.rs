//! The state of a wait, as one line at the bottom of a terminal.
//!
//! ASCII only, so that every character takes one column in all locales, fonts and serial consoles.

use std::time::Duration;

use crate::facts::subject::Subject;
use crate::questions::wait::Rules;
use crate::questions::wait::event::{FailingCheck, ProbeSummary, ReadProgress, WaitProgress};
use crate::render::human::word;
use crate::render::layout::{format_duration, list};
use crate::report::{Progress, Verdict};

/// The width of the progress bar, in characters.
const BAR: usize = 10;
const BETWEEN: &str = " | ";
const ELLIPSIS: &str = "...";

/// Lists as many node ids as fit into `room` characters. A line that is too long without ids is truncated.
pub fn status_line(progress: WaitProgress<'_>, room: usize) -> String {
    let WaitProgress {
        rules,
        elapsed,
        last_probe: probe,
    } = progress;
    let bar = probe.and_then(|probe| probe.progress).map(bar);
    let time = format!("{} of {}", seconds(elapsed), format_duration(rules.timeout));
    let node_count = probe
        .and_then(|probe| probe.failing_check.as_ref())
        .map_or(0, |check| check.nodes.len());
    let format_line = |names: usize| {
        let state = probe.map_or_else(
            || "first probe".to_owned(),
            |probe| describe_state(probe, &rules, names),
        );
        bar.iter()
            .cloned()
            .chain([time.clone(), state])
            .collect::<Vec<_>>()
            .join(BETWEEN)
    };
    (0..=node_count)
        .rev()
        .map(format_line)
        .find(|line| fits(line, room))
        .unwrap_or_else(|| cut(&format_line(0), room))
}

pub(crate) fn reading_line(ReadProgress { elapsed, bytes }: ReadProgress, room: usize) -> String {
    let megabytes = format!("{}.{}", bytes / 1_000_000, bytes / 100_000 % 10);
    cut(
        &format!("{}{BETWEEN}reading the cluster: {megabytes} MB", seconds(elapsed)),
        room,
    )
}

fn bar(Progress { passed, of: total }: Progress) -> String {
    // The division rounds down, so that the bar is full only if all nodes pass.
    let full = (passed * BAR).checked_div(total).unwrap_or(0);
    format!(
        "[{}{}] {passed}/{total}",
        "#".repeat(full),
        "-".repeat(BAR.saturating_sub(full))
    )
}

/// `names` is the number of nodes to list by id.
fn describe_state(probe: &ProbeSummary, rules: &Rules, names: usize) -> String {
    if !probe.any_response {
        return "no node responds".to_owned();
    }
    let word = word(probe.verdict);
    let describe_probes = |required: u16| format!("{word} in {} of {required} probes", probe.in_a_row);
    match (probe.verdict, &probe.failing_check) {
        (Verdict::Complete, _) if probe.stable < rules.stable_for => {
            format!(
                "{word} for {} of {}",
                seconds(probe.stable),
                format_duration(rules.stable_for)
            )
        }
        (Verdict::Complete, _) => describe_probes(rules.samples),
        (Verdict::Blocked, Some(check)) if rules.blocked_samples > 1 => {
            format!("{}: {}", describe_probes(rules.blocked_samples), by(check, names))
        }
        (_, Some(check)) => format!("{word}: {}", by(check, names)),
        (_, None) => word.to_owned(),
    }
}

/// The failing nodes, or the id of the check if the finding is about the quorum or the cluster.
fn by(check: &FailingCheck, names: usize) -> String {
    let noun = match check.nodes.first() {
        Some(Subject::Broker(_)) => "broker",
        Some(Subject::Controller(_)) => "controller",
        _ => return check.by.to_owned(),
    };
    let plural = if check.count == 1 { "" } else { "s" };
    if names == 0 {
        return format!("{} {noun}{plural}", check.count);
    }
    let ids = check.nodes.iter().filter_map(|node| match node {
        Subject::Broker(id) | Subject::Controller(id) => Some(id.to_string()),
        Subject::Quorum | Subject::Cluster => None,
    });
    format!("{noun}{plural} {}", list(&ids.collect::<Vec<_>>(), names, check.count))
}

/// Formats whole seconds, so that the line changes once per second.
fn seconds(time: Duration) -> String {
    format_duration(Duration::from_secs(time.as_secs()))
}

fn fits(line: &str, room: usize) -> bool {
    line.chars().count() <= room
}

fn cut(line: &str, room: usize) -> String {
    if fits(line, room) {
        return line.to_owned();
    }
    let start = line.chars().take(room.saturating_sub(ELLIPSIS.len()));
    start.chain(ELLIPSIS.chars()).take(room).collect()
}
