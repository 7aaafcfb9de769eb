//! Quotes the log of a node. Every quoted line has a mark, so that none can pass for advice of kraft-check.

use crate::kafka::server_log::Quote;
use crate::render::human::Text;
use crate::report::{ServerLog, UnreadLog};

const LABEL: &str = "Log: ";
const INDENT: &str = "     ";
const MARK: &str = "     | ";

pub(super) fn write(text: &mut Text, log: &ServerLog) {
    let start = match &log.start {
        Ok(start) => start,
        Err(unread) => return write_unread(text, unread),
    };
    let name = ServerLog::name(log.path.as_deref().unwrap_or_default());
    let heading = match (&start.error, &start.started_at) {
        (Some(_), Some(time)) => format!("{name} has this error since its latest start, at {time}:"),
        (Some(_), None) => format!("{name} doesn't show when the node has started. Its last error is:"),
        (None, Some(time)) => format!("{name} shows no failure since its latest start, at {time}. It last reports:"),
        (None, None) => format!("the end of {name} shows no failure. It last reports:"),
    };
    text.line(LABEL, &heading);
    if let Some(error) = &start.error {
        quote(text, error);
        if !start.context.is_empty() {
            text.line(INDENT, "It also reports:");
        }
    }
    for entry in &start.context {
        quote(text, entry);
    }
    if let Some(id) = start.other_node {
        text.line(
            INDENT,
            &format!("Node {id} writes to this log, too, so an entry can be from that node."),
        );
    }
    if start.error_repeats {
        text.line(
            INDENT,
            "This error repeats, so don't just wait or start the node again. Fix its cause first.",
        );
    }
    if let Some(error) = &start.previous_error {
        text.line(INDENT, "The start before that one has failed:");
        quote(text, error);
    }
    if let Some(line) = &start.later_output {
        text.line(
            INDENT,
            "A later start might have failed before Kafka ran, because the log ends with:",
        );
        text.literal(MARK, line);
    } else if log.may_lack_a_start && !log.has_error() {
        text.line(
            INDENT,
            "If Java itself fails, pipe the journal or the log of the container into --server-log -",
        );
    }
}

fn write_unread(text: &mut Text, UnreadLog { reason, last_lines }: &UnreadLog) {
    let end = if last_lines.is_empty() { "" } else { " It ends with:" };
    text.line(LABEL, &format!("{reason}.{end}"));
    for line in last_lines {
        quote(text, line);
    }
}

fn quote(text: &mut Text, quote: &Quote) {
    let time = quote.time.as_ref().map(|time| format!("[{time}]"));
    let parts = [time.as_deref(), quote.level, Some(&quote.message)];
    let parts: Vec<_> = parts.into_iter().flatten().collect();
    text.literal(MARK, &parts.join(" "));
    for cause in &quote.causes {
        text.literal(MARK, &format!("Caused by: {cause}"));
    }
}
