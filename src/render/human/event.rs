//! The events of a wait as text, one line each.

use std::time::Duration;

use crate::questions::wait::event::{Event, EventKind, HookResult, ProgressChange};
use crate::render::layout::format_duration;
use crate::render::sanitize;
use crate::report::wait::{WaitEnd, WaitSummary};

pub fn event(event: &Event) -> String {
    let state = event
        .last_probe
        .as_ref()
        .map_or_else(String::new, |probe| probe.summary.clone());
    let message = match &event.kind {
        EventKind::Started(rules) if rules.is_interval_fixed => {
            let timeout = format_duration(rules.timeout);
            let interval = format_duration(rules.interval);
            format!("waiting for up to {timeout}, one probe every {interval}")
        }
        EventKind::Started(rules) => format!("waiting for up to {}", format_duration(rules.timeout)),
        EventKind::Sample { .. } => state,
        EventKind::Progress(changes) => {
            format!(
                "progress: {}",
                changes.iter().map(moving).collect::<Vec<_>>().join(", ")
            )
        }
        EventKind::Slow => format!("slow: still {state}"),
        EventKind::Hook(trigger, result) => format!("--{}: {}", trigger.flag(), hook(result)),
        EventKind::Interrupted(ended_by) | EventKind::Deadline(ended_by) => reason(*ended_by).to_owned(),
    };
    timed_line(event.elapsed, &message)
}

/// Begins with the time since the start, such as `[0:04]`. The messages of the first 100 minutes are aligned.
pub(crate) fn timed_line(elapsed: Duration, message: &str) -> String {
    let time = format!("[{}:{:02}]", elapsed.as_secs() / 60, elapsed.as_secs() % 60);
    format!("{time:<7} {}\n", sanitize(message))
}

fn moving(change: &ProgressChange) -> String {
    match change {
        ProgressChange::Situation => "the failing checks changed".to_owned(),
        ProgressChange::HighWatermark { from, to } => format!("the high watermark rose from {from} to {to}"),
        ProgressChange::Voter { id, from, to } => format!("controller {id} is {to} records behind instead of {from}"),
    }
}

fn hook(result: &HookResult) -> String {
    match result {
        HookResult::Code(code) => format!("exit code {code}"),
        HookResult::Killed => "killed by a signal".to_owned(),
        HookResult::TimedOut => "killed after its timeout".to_owned(),
        HookResult::NotStarted(error) => format!("not started: {error}"),
    }
}

pub(crate) fn wait_summary(wait: WaitSummary) -> String {
    let WaitSummary {
        ended_by,
        probes,
        elapsed,
        ..
    } = wait;
    let probes = if probes == 1 {
        "1 probe".to_owned()
    } else {
        format!("{probes} probes")
    };
    let is_yes = matches!(ended_by, WaitEnd::Complete | WaitEnd::Done);
    let reason = if is_yes {
        String::new()
    } else {
        format!(": {}", reason(ended_by))
    };
    format!("Waited {} ({probes}){reason}.", format_duration(elapsed))
}

/// Why a wait ended without a result.
pub(crate) fn wait_failure(wait: WaitSummary) -> Option<&'static str> {
    (!matches!(wait.ended_by, WaitEnd::Complete | WaitEnd::Done | WaitEnd::Blocked)).then(|| reason(wait.ended_by))
}

pub(crate) fn reason(ended_by: WaitEnd) -> &'static str {
    match ended_by {
        WaitEnd::Complete => "complete",
        WaitEnd::Done => "done",
        WaitEnd::Blocked => "waiting doesn't help",
        WaitEnd::Deadline => "timed out",
        WaitEnd::OpensLater => "opens after the timeout",
        WaitEnd::NoProgress => "no progress",
        WaitEnd::Refused => "access denied",
        WaitEnd::FlagMissing => "a flag is missing",
        WaitEnd::TooLarge => "a response is too large",
        WaitEnd::Interrupted => "interrupted by SIGINT",
        WaitEnd::Terminated => "interrupted by SIGTERM",
        WaitEnd::HungUp => "interrupted by SIGHUP",
    }
}
