//! The events of a wait as JSON documents, one per line.

use serde::Serialize;

use crate::facts::subject::Subject;
use crate::questions::wait::event::{Event, EventKind, HookResult, ProgressChange, Trigger};
use crate::questions::wait::{Next, Rules};
use crate::render::json::{line, object, sanitize, time, whole_ms};

pub fn event(event: &Event, command: &[String]) -> String {
    let probe = event.last_probe.as_ref();
    let next = match event.kind {
        EventKind::Sample { next, .. } => Some(next),
        EventKind::Interrupted(ended_by) | EventKind::Deadline(ended_by) => Some(Next::End(ended_by)),
        _ => None,
    };
    let body = object! {
        event: <&str>::from(&event.kind),
        elapsed_ms: whole_ms(event.elapsed),
        probes: probe.map_or(0, |probe| probe.probes),
        verdict: probe.map(|probe| probe.verdict.word()),
        summary: probe.map(|probe| sanitize(&probe.summary)),
        stable_ms: probe.map_or(0, |probe| whole_ms(probe.stable)),
        probed_at: probe.map(|probe| time(probe.at)),
        rules: if let EventKind::Started(started) = &event.kind { Some(rules(started)) } else { None },
        changed: if let EventKind::Sample { changed, .. } = event.kind { Some(changed) } else { None },
        next_probe_ms: if let Some(Next::Probe(pause)) = next { Some(whole_ms(pause)) } else { None },
        ended_by: if let Some(Next::End(ended_by)) = next { Some(ended_by.word()) } else { None },
        moved: if let EventKind::Progress(changes) = &event.kind { Some(moved(changes)) } else { None },
        hook: if let EventKind::Hook(trigger, result) = &event.kind { Some(hook(*trigger, result)) } else { None },
    };
    line(command, None, "event", body)
}

fn rules(rules: &Rules) -> impl Serialize {
    object! {
        timeout_ms: whole_ms(rules.timeout),
        interval_ms: whole_ms(rules.interval),
        stable_for_ms: whole_ms(rules.stable_for),
        samples: rules.samples,
        blocked_samples: rules.blocked_samples,
        no_progress_ms: rules.no_progress.map(whole_ms),
        slow_after_ms: rules.slow_after.map(whole_ms),
        slow_repeat_ms: rules.slow_repeat.map(whole_ms),
    }
}

fn moved(changes: &[ProgressChange]) -> impl Serialize {
    let to_signed = |count: u64| i64::try_from(count).ok();
    let to_json = |change: &ProgressChange| {
        let (what, subject, from, to) = match *change {
            ProgressChange::Situation => ("situation", None, None, None),
            ProgressChange::HighWatermark { from, to } => {
                ("high_watermark", Some(Subject::Quorum), Some(from), Some(to))
            }
            ProgressChange::Voter { id, from, to } => (
                "records_behind",
                Some(Subject::Controller(id)),
                to_signed(from),
                to_signed(to),
            ),
        };
        object! { what, subject, from, to }
    };
    changes.iter().map(to_json).collect::<Vec<_>>()
}

fn hook(trigger: Trigger, result: &HookResult) -> impl Serialize {
    let (outcome, exit_code, message) = match result {
        HookResult::Code(code) => ("ended", Some(*code), None),
        HookResult::Killed => ("killed", None, None),
        HookResult::TimedOut => ("timed_out", None, None),
        HookResult::NotStarted(error) => ("not_started", None, Some(sanitize(error))),
    };
    object! { name: trigger.flag(), outcome, exit_code, message }
}
