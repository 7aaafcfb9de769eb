//! Finds out from `server.log` what became of the latest start of a node. It knows the form of a log, but no errors.
//!
//! 1. `lines.rs` removes what journald or a container runtime has put before each line.
//! 2. `entries.rs` joins each message with its stack trace.
//! 3. The entries are split into runs, one for each start. Only the last run of this node is current.
//! 4. The error of a run is its first fatal entry, because later ones come from the shutdown. Otherwise, it is the last
//!    error. A fatal entry is often only a timeout, so an earlier error and a repeated complaint come with it.
//!
//! Text only leaves this module as a [`Quote`], after `masking.rs` has removed the secrets.

mod entries;
mod lines;
pub mod masking;
#[cfg(test)]
mod tests;

use serde::Serialize;

use crate::kafka::NodeId;
use crate::kafka::server_log::entries::{Entry, Role};
use crate::kafka::server_log::masking::Secrets;

/// The limit for each text of a quote, in characters.
pub const TEXT_MAX: usize = 500;
/// A quote keeps the outermost exception and the deepest ones.
pub const CAUSES_MAX: usize = 4;
/// A complaint counts as repeated if it occurs this often among the last [`RECENT_COMPLAINTS`].
const REPEATS_MIN: usize = 3;
const RECENT_COMPLAINTS: usize = 50;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct LatestStart {
    /// `None` if the text doesn't have the time of the start, as after a rotation of the log.
    pub started_at: Option<String>,
    pub error: Option<Quote>,
    /// The entries that have led to the error. Without an error, they show what the node did last.
    pub context: Vec<Quote>,
    /// Why the start before has failed, while the latest one has no result. A node in a crash loop is mostly starting.
    pub previous_error: Option<Quote>,
    /// The last line, if it isn't from Kafka. A start script that fails leaves no other trace of a later start.
    pub later_output: Option<String>,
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

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unusable {
    UnknownLayout,
    OfOtherNode(NodeId),
}

/// `ids` are the ids that the node can have used. There are two if its file and its disk disagree.
pub fn latest_start(text: &str, ids: &[NodeId], secrets: &Secrets) -> Result<LatestStart, Unusable> {
    let entries = entries::parse(text);
    let runs = entries.chunk_by(|_, next| !next.begins_run()).rev().map(Run);
    let mut own_runs = runs.filter(|run| run.node_id().is_none_or(|id| ids.contains(&id)));
    let Some(latest) = own_runs.next() else {
        return Err(Run(&entries)
            .node_id()
            .map_or(Unusable::UnknownLayout, Unusable::OfOtherNode));
    };
    let (error, context) = latest.outcome();
    let is_undecided = error.is_none() && !latest.has(Role::Ready);
    let previous = own_runs.find(|run| run.has_output_of_node()).filter(|_| is_undecided);
    let quote = |entry: &Entry<'_>| Quote::of(entry, secrets);
    Ok(LatestStart {
        started_at: latest.beginning().and_then(|entry| quote(entry).time),
        error: error.map(quote),
        context: context.into_iter().map(quote).collect(),
        previous_error: previous.and_then(Run::failure).map(quote),
        later_output: latest.later_output().map(|line| shortened(secrets.mask(line))),
    })
}

/// The entries from one start up to the next one.
#[derive(Clone, Copy)]
struct Run<'a>(&'a [Entry<'a>]);

impl<'a> Run<'a> {
    fn beginning(self) -> Option<&'a Entry<'a>> {
        self.0.first().filter(|entry| entry.begins_run())
    }

    fn has(self, role: Role) -> bool {
        self.0.iter().any(|entry| entry.role == role)
    }

    fn has_output_of_node(self) -> bool {
        self.0.iter().any(|entry| entry.level.is_some() || entry.is_error())
    }

    fn node_id(self) -> Option<NodeId> {
        self.0.iter().find_map(Entry::node_id)
    }

    fn is_unfinished_start(self) -> bool {
        self.beginning().is_some() && !self.has(Role::Ready)
    }

    fn later_output(self) -> Option<&'a str> {
        self.0.iter().rfind(|entry| entry.role != Role::Exit)?.foreign_line()
    }

    /// The one entry that best explains why the process has ended.
    fn failure(self) -> Option<&'a Entry<'a>> {
        let (error, context) = self.outcome();
        let error = error.filter(|error| error.is_fatal() || self.is_unfinished_start())?;
        let mut candidates = [error].into_iter().chain(context);
        candidates.find(|it| !it.causes().is_empty()).or(Some(error))
    }

    /// Returns the error and its context.
    fn outcome(self) -> (Option<&'a Entry<'a>>, Vec<&'a Entry<'a>>) {
        let signal = self.0.iter().rfind(|entry| entry.role == Role::Signal);
        if let Some(signal) = signal.filter(|_| !self.is_unfinished_start() && !self.has(Role::Fatal)) {
            // The node has survived all errors of this run, until a signal stopped it.
            let last = self.0.last().filter(|last| last.role != Role::Signal);
            return (None, [signal].into_iter().chain(last).collect());
        }
        let Some((error, before)) = self.error_position().and_then(|it| self.0.get(..=it)?.split_last()) else {
            let mut context: Vec<_> = repeated_complaint(self.0).into_iter().chain(self.0.last()).collect();
            context.dedup_by(|one, other| one.resembles(other));
            return (None, context);
        };
        let mut others = before.iter().filter(|it| it.is_error() && !it.resembles(error));
        let earlier = if self.is_unfinished_start() {
            others.next()
        } else {
            others.next_back()
        };
        // Only a fatal error ends the complaints.
        let complaint = repeated_complaint(if error.is_fatal() { before } else { self.0 });
        (
            Some(error),
            earlier.into_iter().chain(complaint).chain(signal).collect(),
        )
    }

    fn error_position(self) -> Option<usize> {
        let fatal = if self.beginning().is_some() {
            self.0.iter().position(Entry::is_fatal)
        } else {
            // A log without the level INFO shows no starts, so these entries can be from several.
            self.0.iter().rposition(Entry::is_fatal)
        };
        fatal.or_else(|| self.0.iter().rposition(Entry::is_error))
    }
}

/// A node logs a failure below the level ERROR if it tries again. A complete start has overcome the earlier ones.
fn repeated_complaint<'a>(entries: &'a [Entry<'a>]) -> Option<&'a Entry<'a>> {
    let current = entries.iter().rev().take_while(|entry| entry.role != Role::Ready);
    let complaints = current.filter(|entry| entry.role == Role::Complaint);
    let recent: Vec<&Entry<'_>> = complaints.take(RECENT_COMPLAINTS).collect();
    let repeats = |entry: &Entry<'_>| recent.iter().filter(|other| other.resembles(entry)).count();
    recent.iter().copied().find(|entry| repeats(entry) >= REPEATS_MIN)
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
    let (head, tail) = (
        text.chars().take(TEXT_MAX / 2 - 1),
        text.chars().skip(count - TEXT_MAX / 2),
    );
    head.chain(['…']).chain(tail).collect()
}
