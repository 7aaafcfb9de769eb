//! Finds out from `server.log` what became of the latest start of a node. It knows the form of a log, but no errors.
//!
//! 1. `lines.rs` removes what journald or a container runtime has put before each line.
//! 2. `entries.rs` joins each message with its stack trace. `systemd.rs` reads the messages of systemd.
//! 3. The entries are split into runs, one for each start. Only the last run of this node is current. Two nodes can
//!    share a log, so the start of another node doesn't end that run.
//! 4. `run.rs` finds the error of a run, and the entries that explain it.
//!
//! Text only leaves this module as a [`Quote`], after `masking.rs` has removed the secrets.

mod entries;
mod lines;
pub mod masking;
mod run;
mod systemd;
#[cfg(test)]
mod tests;

use std::time::Duration;

use serde::Serialize;

use crate::kafka::NodeId;
use crate::kafka::server_log::entries::{Entry, Role};
use crate::kafka::server_log::masking::Secrets;
use crate::kafka::server_log::run::Run;

/// The limit for each text of a quote, in characters.
pub const TEXT_MAX: usize = 500;
/// A quote keeps the outermost exception and the deepest ones.
pub const CAUSES_MAX: usize = 4;
const LAST_LINES_MAX: usize = 5;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct LatestStart {
    /// `None` if the text doesn't have the time of the start, as after a rotation of the log.
    pub started_at: Option<String>,
    pub error: Option<Quote>,
    /// Whether the error keeps coming back, in this run or at each start.
    pub error_repeats: bool,
    /// The entries that have led to the error. Without an error, they show what the node did last.
    pub context: Vec<Quote>,
    /// Why the start before has failed, while the latest one has no result. A node in a crash loop is mostly starting.
    pub previous_error: Option<Quote>,
    /// The last line, if it isn't from Kafka. A start script that fails leaves no other trace of a later start.
    pub later_output: Option<String>,
    /// Another node that writes to this log. An entry without an id can be from that node.
    pub other_node: Option<NodeId>,
}

/// One entry of the log, without secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Quote {
    /// As in the log, so usually in the time zone of the node.
    pub time: Option<String>,
    /// `None` for a line of the JVM or of systemd.
    pub level: Option<&'static str>,
    pub message: String,
    /// The exceptions, with the deepest cause last.
    pub causes: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unusable {
    /// Has the last lines.
    UnknownLayout(Vec<Quote>),
    OfOtherNode(NodeId),
}

/// `ids` are the ids that the node can have used. There are two if its file and its disk disagree.
pub fn latest_start(text: &str, ids: &[NodeId], secrets: &Secrets) -> Result<LatestStart, Unusable> {
    let text = with_tabs(text);
    let (entries, other_node) = entries_of_node(entries::parse(&text), ids)?;
    let quote = |entry: &Entry<'_>| Quote::of(entry, secrets);
    let mut runs = Run::all(&entries).rev();
    let Some(latest) = runs.next().filter(|_| !is_unknown_layout(&entries)) else {
        let last_lines = entries.iter().skip(entries.len().saturating_sub(LAST_LINES_MAX));
        return Err(Unusable::UnknownLayout(last_lines.map(quote).collect()));
    };
    let (error, mut context) = latest.outcome();
    if other_node.is_some() {
        // The first fatal entry can be that of the other node.
        let is_new = |last: &&Entry<'_>| error.iter().chain(&context).all(|it| !it.resembles(last));
        let last_error = latest.last_error().filter(is_new);
        context.extend(last_error);
    }
    let previous = runs.find(|run| run.says_something()).and_then(Run::failure);
    let fails_again = latest
        .failure()
        .zip(previous)
        .is_some_and(|(one, other)| one.resembles(other));
    let is_undecided = error.is_none() && !latest.has(Role::Ready) || latest.is_refused();
    Ok(LatestStart {
        started_at: latest.beginning().and_then(|entry| quote(entry).time),
        error: error.map(quote),
        error_repeats: fails_again || error.is_some_and(|error| latest.repeats(error)),
        context: context.into_iter().map(quote).collect(),
        previous_error: if is_undecided { previous.map(quote) } else { None },
        later_output: latest.later_output().map(|line| shortened(secrets.mask(line))),
        other_node,
    })
}

/// For a node that seems to work: an error that it still repeats. `silence` is the time since the end of the log.
pub fn lasting_error(text: &str, ids: &[NodeId], secrets: &Secrets, silence: Duration) -> Option<LatestStart> {
    let text = with_tabs(text);
    let (entries, other_node) = entries_of_node(entries::parse(&text), ids).ok()?;
    let latest = Run::all(&entries).next_back()?;
    let quote = |entry: &Entry<'_>| Quote::of(entry, secrets);
    Some(LatestStart {
        started_at: latest.beginning().and_then(|entry| quote(entry).time),
        error: Some(quote(latest.lasting_error(silence)?)),
        error_repeats: true,
        other_node,
        ..LatestStart::default()
    })
}

/// Syslog writes a tab in octal.
fn with_tabs(text: &str) -> String {
    text.replace("#011", "\t")
}

/// The start and the end of a service say nothing about the lines in between.
fn is_unknown_layout(entries: &[Entry<'_>]) -> bool {
    !Run::all(entries).any(Run::says_something)
}

/// Removes the entries that are known to be from another node, and returns its id. Also removes the errors
/// about requests of kraft-check.
fn entries_of_node<'a>(
    mut entries: Vec<Entry<'a>>,
    ids: &[NodeId],
) -> Result<(Vec<Entry<'a>>, Option<NodeId>), Unusable> {
    entries.retain(|entry| !entry.is_about_own_request());
    let other_id = |entry: &Entry<'_>| entry.node_id().filter(|id| !ids.contains(id));
    let Some(other) = entries.iter().rev().find_map(other_id) else {
        return Ok((entries, None));
    };
    let mut has_own_run = false;
    for run in entries.chunk_by_mut(|_, next| !next.begins_run) {
        let names_this_node = run.iter().filter_map(Entry::node_id).any(|id| ids.contains(&id));
        if names_this_node || run.iter().all(|entry| entry.node_id().is_none()) {
            has_own_run = true;
        } else if let Some(start) = run.first_mut() {
            start.begins_run = false;
        }
    }
    if !has_own_run {
        return Err(Unusable::OfOtherNode(other));
    }
    // A signal has no id, and would excuse all errors before it.
    entries.retain(|entry| other_id(entry).is_none() && entry.role != Role::Signal);
    Ok((entries, Some(other)))
}

impl Quote {
    fn of(entry: &Entry<'_>, secrets: &Secrets) -> Self {
        // A secret that is cut off would no longer be found, so masking comes first.
        let clean = |text: &str| shortened(secrets.mask(text));
        let mut causes = entry.causes();
        if causes.len() > CAUSES_MAX {
            causes.drain(1..=causes.len() - CAUSES_MAX);
        }
        Self {
            time: entry.time.map(clean),
            level: entry.level,
            message: clean(&entry.whole_message()),
            causes: causes.iter().map(|cause| clean(cause)).collect(),
        }
    }
}

/// Omits the middle of a long text, because Kafka often puts the reason after a long description of a request.
fn shortened(text: String) -> String {
    let count = text.chars().count();
    if count <= TEXT_MAX {
        return text;
    }
    let head = text.chars().take(TEXT_MAX / 2 - 1);
    let tail = text.chars().skip(count - TEXT_MAX / 2);
    head.chain(['…']).chain(tail).collect()
}
