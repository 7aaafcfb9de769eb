//! Output of a running `wait`: events on standard output or for files, and progress on standard error.

use std::time::Duration;

use crate::cli::output_flag::OutputArgs;
use crate::cli::streams::LiveOutput;
use crate::questions::wait::Next;
use crate::questions::wait::event::{Event, EventKind, HookResult, Listener, ReadProgress, WaitProgress};
use crate::render::human::event::timed_line;
use crate::render::status_line::reading_line;
use crate::render::{human, json, remark, status_line};
use crate::report::Verdict;

/// Maximum time without a line on standard error. A long probe can exceed it.
const SILENCE_MAX: Duration = Duration::from_mins(1);

/// Minimum time between two updates of the status line.
const REDRAW_AFTER: Duration = Duration::from_millis(250);

pub(crate) struct WaitReporter<'a> {
    live_output: &'a mut dyn LiveOutput,
    command: Vec<String>,
    verbose: u8,
    on_stdout: bool,
    /// Events for jsonl files. None if there is no such file.
    pub(crate) buffer: Option<String>,
    on_stderr: OnStderr,
    /// The last answer that was written to standard error.
    last_summary: Option<String>,
}

enum OnStderr {
    /// Prints nothing, because of `--quiet`.
    Nothing,
    /// Prints a line for each change, and at least one per [`SILENCE_MAX`].
    Lines { last_line_at: Duration },
    /// Prints a line for each change, and a status line below.
    Terminal { drawn: Option<Duration> },
}

impl<'a> WaitReporter<'a> {
    pub(crate) fn new(live_output: &'a mut dyn LiveOutput, output: &OutputArgs, command: Vec<String>) -> Self {
        let takes_events = |to_file: bool| {
            output
                .output
                .iter()
                .any(|output| output.format.has_events() && output.file.is_some() == to_file)
        };
        let on_stderr = match live_output.line_width() {
            _ if output.quiet => OnStderr::Nothing,
            Some(_) => OnStderr::Terminal { drawn: None },
            None => OnStderr::Lines {
                last_line_at: Duration::ZERO,
            },
        };
        Self {
            live_output,
            command,
            verbose: output.verbose,
            on_stdout: takes_events(false) && !output.quiet,
            buffer: takes_events(true).then(String::new),
            on_stderr,
            last_summary: None,
        }
    }

    /// `None` if the event tells a person nothing new.
    fn progress_line(&mut self, event: &Event) -> Option<String> {
        let summary = event.last_probe.as_ref().map(|probe| &probe.summary);
        let is_sample = matches!(event.kind, EventKind::Sample { .. });
        let is_repeated = is_sample && summary == self.last_summary.as_ref();
        let is_overdue = match (&self.on_stderr, &event.kind) {
            (OnStderr::Nothing, _) => return None,
            // Standard error would be silent for too long before the next probe.
            (
                OnStderr::Lines { last_line_at },
                EventKind::Sample {
                    next: Next::Probe(pause),
                    ..
                },
            ) => event.elapsed + *pause > *last_line_at + SILENCE_MAX,
            _ => false,
        };
        if is_repeated {
            return is_overdue.then(|| timed_line(event.elapsed, "no change"));
        }
        // The final document has the result.
        let is_printed = is_overdue || is_new(event) && !is_complete(event);
        if is_printed && is_sample {
            self.last_summary = summary.cloned();
        }
        is_printed.then(|| human::event(event))
    }
}

impl Drop for WaitReporter<'_> {
    /// Removes the status line, so that later output starts at the beginning of a line.
    fn drop(&mut self) {
        if matches!(self.on_stderr, OnStderr::Terminal { .. }) {
            self.live_output.status_line("");
        }
    }
}

impl Listener for WaitReporter<'_> {
    fn note(&mut self, level: u8, line: &str) {
        if level <= self.verbose && !matches!(self.on_stderr, OnStderr::Nothing) {
            self.live_output.remark(&remark(line));
        }
    }

    fn on_event(&mut self, event: &Event) {
        if self.on_stdout || self.buffer.is_some() {
            let line = json::event(event, &self.command);
            if self.on_stdout {
                self.live_output.stdout(&line);
            }
            self.buffer.iter_mut().for_each(|events| events.push_str(&line));
        }
        if let Some(line) = self.progress_line(event) {
            self.live_output.remark(&line);
            if let OnStderr::Lines { last_line_at } = &mut self.on_stderr {
                *last_line_at = event.elapsed;
            }
        }
    }

    fn on_read(&mut self, progress: ReadProgress) {
        if let (OnStderr::Terminal { .. }, Some(width)) = (&self.on_stderr, self.live_output.line_width()) {
            self.live_output.status_line(&reading_line(progress, width));
        }
    }

    fn on_tick(&mut self, progress: WaitProgress<'_>) {
        if let OnStderr::Terminal { drawn } = &mut self.on_stderr
            && drawn.is_none_or(|drawn| progress.elapsed >= drawn + REDRAW_AFTER)
            && let Some(width) = self.live_output.line_width()
        {
            *drawn = Some(progress.elapsed);
            self.live_output.status_line(&status_line(progress, width));
        }
    }
}

fn is_complete(event: &Event) -> bool {
    let is_complete = event
        .last_probe
        .as_ref()
        .is_some_and(|probe| probe.verdict == Verdict::Complete);
    matches!(event.kind, EventKind::Sample { .. }) && is_complete
}

/// Returns false for the end of the wait, because the final document reports it.
fn is_new(event: &Event) -> bool {
    let is_first = event.last_probe.as_ref().is_some_and(|summary| summary.probes == 1);
    match &event.kind {
        EventKind::Started(_) | EventKind::Slow => true,
        EventKind::Sample {
            changed,
            next: Next::Probe(_),
        } => *changed || is_first,
        EventKind::Hook(_, result) => *result != HookResult::Code(0),
        EventKind::Sample { next: Next::End(_), .. }
        | EventKind::Progress(_)
        | EventKind::Interrupted(_)
        | EventKind::Deadline(_) => false,
    }
}
