//! Finds the error among the entries from one start up to the next one.
//!
//! The error is the first fatal entry, because later ones come from the shutdown. Otherwise, it is a failure that only
//! systemd has seen, or else the last error. A fatal entry is often only a timeout, so an earlier error and a repeated
//! complaint come with it. If Kafka has logged nothing, the output of the start script comes with it instead.

use std::time::Duration;

use crate::kafka::server_log::entries::{Entry, Role};
use crate::kafka::server_log::lines::seconds;

/// An entry counts as repeated if it occurs this often among the last [`RECENT_ENTRIES`] of its kind.
const REPEATS_MIN: usize = 3;
const RECENT_ENTRIES: usize = 50;
/// The restart of another node causes errors, too, but only for a moment.
const LASTING_SECONDS_MIN: u64 = 15;
/// An error that has paused for longer has ended, or has come back for a new reason.
const PAUSE_SECONDS_MAX: u64 = 60;
/// A script reports the cause first, and its consequences afterward.
const OUTPUT_LINES_MAX: usize = 3;

#[derive(Clone, Copy)]
pub(super) struct Run<'a>(&'a [Entry<'a>]);

impl<'a> Run<'a> {
    pub(super) fn all(entries: &'a [Entry<'a>]) -> impl DoubleEndedIterator<Item = Self> {
        entries.chunk_by(|_, next| !next.begins_run).map(Run)
    }

    pub(super) fn beginning(self) -> Option<&'a Entry<'a>> {
        self.0
            .first()
            .filter(|entry| entry.begins_run || entry.role == Role::JvmFailure)
    }

    pub(super) fn has(self, role: Role) -> bool {
        self.0.iter().any(|entry| entry.role == role)
    }

    /// Whether systemd has refused the start, as after too many failed ones.
    pub(super) fn is_refused(self) -> bool {
        self.beginning().is_some_and(Entry::is_failure_of_service)
    }

    /// systemd and Kafka both announce a start, so the first of these two runs is empty.
    pub(super) fn says_something(self) -> bool {
        let is_telling = |entry: &Entry<'_>| entry.level.is_some() || entry.is_error() || entry.is_failure_of_service();
        self.0.iter().any(is_telling)
    }

    fn is_unfinished_start(self) -> bool {
        self.beginning().is_some() && !self.has(Role::Ready)
    }

    pub(super) fn later_output(self) -> Option<&'a str> {
        self.0.iter().rfind(|entry| entry.role != Role::Exit)?.foreign_line()
    }

    pub(super) fn last_error(self) -> Option<&'a Entry<'a>> {
        self.0.iter().rfind(|entry| entry.is_error())
    }

    /// The one entry that best explains why the process has ended.
    pub(super) fn failure(self) -> Option<&'a Entry<'a>> {
        let (error, context) = self.outcome();
        let error = error?;
        let has_failed = error.is_fatal() || self.0.iter().any(Entry::is_failure_of_service);
        if !has_failed && !self.is_unfinished_start() {
            return None;
        }
        let candidates = || [error].into_iter().chain(context.iter().copied());
        let with_cause = candidates().find(|it| !it.causes().is_empty());
        let output = candidates().find(|it| it.role == Role::Output);
        with_cause.or(output).or(Some(error))
    }

    /// Returns the error and its context.
    pub(super) fn outcome(self) -> (Option<&'a Entry<'a>>, Vec<&'a Entry<'a>>) {
        let signal = self.0.iter().rfind(|entry| entry.role == Role::Signal);
        let of_service = self.0.iter().find(|entry| entry.is_failure_of_service());
        let has_failed = self.is_unfinished_start() || self.has(Role::Fatal) || of_service.is_some();
        if !has_failed && let Some(signal) = signal {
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
        let mut context = self.output_of_start();
        context.extend(earlier.into_iter().chain(complaint).chain(signal));
        if !error.is_failure_of_service() {
            context.extend(of_service);
        }
        (Some(error), context)
    }

    fn error_position(self) -> Option<usize> {
        let first = |role: Role| self.0.iter().position(|entry| entry.role == role);
        let fatal = if self.beginning().is_some() {
            self.0.iter().position(Entry::is_fatal)
        } else {
            // A log without the level INFO shows no starts, so these entries can be from several.
            self.0.iter().rposition(Entry::is_fatal)
        };
        fatal
            .or_else(|| first(Role::ServiceFailure))
            .or_else(|| self.0.iter().rposition(Entry::is_error))
            .or_else(|| first(Role::FailedExit))
    }

    /// The first lines and the last one. Empty once Kafka has logged something, because the script has then worked.
    fn output_of_start(self) -> Vec<&'a Entry<'a>> {
        if self.0.iter().any(|entry| entry.level.is_some()) {
            return Vec::new();
        }
        let mut lines = self.0.iter().filter(|entry| entry.role == Role::Output);
        let last = lines.next_back();
        lines.take(OUTPUT_LINES_MAX - 1).chain(last).collect()
    }

    pub(super) fn repeats(self, error: &Entry<'a>) -> bool {
        let errors = self.recent(|entry| entry.role == Role::Error).take(RECENT_ENTRIES);
        errors.filter(|other| other.resembles(error)).count() >= REPEATS_MIN
    }

    /// The latest error that has kept coming back until now. The times of a log have no zone, so they are only compared
    /// with each other.
    pub(super) fn lasting_error(self, silence: Duration) -> Option<&'a Entry<'a>> {
        let time_of = |entry: &Entry<'_>| seconds(entry.time?);
        let now = self.0.iter().rev().find_map(time_of)? + silence.as_secs();
        let errors: Vec<(u64, &Entry<'_>)> = self
            .recent(|entry| entry.role == Role::Error)
            .filter_map(|entry| Some((time_of(entry)?, entry)))
            .collect();
        let lasts = |error: &Entry<'_>| {
            let mut times: Vec<u64> = Vec::new();
            for (time, _) in errors.iter().filter(|(_, other)| other.resembles(error)) {
                if times.last().unwrap_or(&now).saturating_sub(*time) > PAUSE_SECONDS_MAX {
                    break;
                }
                times.push(*time);
            }
            // A single cause can fail many partitions in one second.
            times.dedup();
            let ends = times.first().zip(times.last());
            times.len() >= REPEATS_MIN && ends.is_some_and(|(newest, oldest)| *newest >= oldest + LASTING_SECONDS_MIN)
        };
        let latest = errors.iter().take(RECENT_ENTRIES);
        latest.map(|(_, error)| *error).find(|error| lasts(error))
    }

    /// The entries of one kind since the start was complete, with the latest first.
    fn recent(self, is_wanted: impl Fn(&Entry<'a>) -> bool) -> impl Iterator<Item = &'a Entry<'a>> {
        let current = self.0.iter().rev().take_while(|entry| entry.role != Role::Ready);
        current.filter(move |entry| is_wanted(entry))
    }
}

/// A node logs a failure below the level ERROR if it tries again. A complete start has overcome the earlier ones.
fn repeated_complaint<'a>(entries: &'a [Entry<'a>]) -> Option<&'a Entry<'a>> {
    let complaints = Run(entries).recent(|entry| entry.role == Role::Complaint);
    let recent: Vec<&Entry<'_>> = complaints.take(RECENT_ENTRIES).collect();
    let repeats = |entry: &Entry<'_>| recent.iter().filter(|other| other.resembles(entry)).count();
    recent.iter().copied().find(|entry| repeats(entry) >= REPEATS_MIN)
}
