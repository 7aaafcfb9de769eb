//! Exit codes. They are a stable API: a code never changes its meaning.
//!
//! Codes above 63 follow BSD's `sysexits.h` where it has an equivalent.

use crate::framework::severity::Severity;
use crate::probe::contact::Contact;
use crate::probe::snapshot::ErrorKind;
use crate::report::diagnosis::Diagnosis;
use crate::report::wait::{WaitEnd, WaitSummary};
use crate::report::{Fix, Problem, Report, Verdict};

#[derive(Debug, PartialEq, Eq)]
pub struct Exit {
    pub code: u8,
    pub name: &'static str,
    /// Whether the same command can succeed later.
    pub retryable: bool,
    pub when: &'static str,
}

pub static COMPLETE: Exit = exit(0, "complete", false, "every required check passed; a gate is open");
pub static NOT_YET: Exit = exit(
    1,
    "not yet",
    true,
    "a check failed; waiting or the next step can change it",
);
pub static BLOCKED: Exit = exit(
    2,
    "blocked",
    false,
    "a dangerous situation, or something that a person must change or rule out first",
);
pub static UNKNOWN: Exit = exit(
    3,
    "unknown",
    true,
    "something that decides the answer could not be read",
);
pub static DONE: Exit = exit(4, "done", false, "only gate: the steps have been taken, so skip them");
pub static USAGE: Exit = exit(
    64,
    "usage",
    false,
    "bad flag or value, or a missing address or flag that decides the answer",
);
pub static INTERNAL: Exit = exit(70, "internal", false, "a bug in kraft-check");
pub static OUTPUT: Exit = exit(74, "output", false, "the report could not be written");
pub static DENIED: Exit = exit(
    77,
    "denied",
    false,
    "credentials rejected, or a permission is missing for a request that decides",
);
pub static CONFIG: Exit = exit(
    78,
    "config",
    false,
    "configuration invalid, contradictory or not trustworthy; input above a size limit",
);
pub static TIMEOUT: Exit = exit(124, "timeout", true, "only a wait: --timeout or --no-progress expired");

pub static HUNG_UP: Exit = exit(129, "hangup", false, "SIGHUP; the process ends by it");
pub static INTERRUPTED: Exit = exit(130, "interrupted", false, "SIGINT; the process ends by it");
pub static TERMINATED: Exit = exit(143, "terminated", false, "SIGTERM; the process ends by it");

/// Every exit code except those of signals, in ascending order.
pub static EXITS: [&Exit; 11] = [
    &COMPLETE, &NOT_YET, &BLOCKED, &UNKNOWN, &DONE, &USAGE, &INTERNAL, &OUTPUT, &DENIED, &CONFIG, &TIMEOUT,
];

impl Exit {
    /// Monitoring plugins only use 0 to 3, so every higher code becomes 3 (UNKNOWN).
    pub fn nagios_code(&self) -> u8 {
        self.code.min(UNKNOWN.code)
    }

    /// The signal that the process raises to terminate itself. A shell reports it as 128+n.
    pub fn signal(&self) -> Option<i32> {
        self.code.checked_sub(128).map(i32::from)
    }
}

const fn exit(code: u8, name: &'static str, retryable: bool, when: &'static str) -> Exit {
    Exit {
        code,
        name,
        retryable,
        when,
    }
}

/// An unknown verdict that no retry can change has another code than 3. After a wait, only the reason for its end counts.
pub fn for_report(report: &Report) -> &'static Exit {
    if let Some(WaitSummary { ended_by, .. }) = report.wait {
        return for_wait(ended_by);
    }
    match report.verdict {
        Verdict::Complete => &COMPLETE,
        Verdict::Done => &DONE,
        Verdict::NotYet => &NOT_YET,
        Verdict::Blocked => &BLOCKED,
        Verdict::Unknown if report.access_denied => &DENIED,
        Verdict::Unknown if report.lacks_flag => &USAGE,
        Verdict::Unknown if report.is_too_large => &CONFIG,
        Verdict::Unknown if report.needs_person => &BLOCKED,
        Verdict::Unknown => &UNKNOWN,
    }
}

pub fn for_wait(ended_by: WaitEnd) -> &'static Exit {
    match ended_by {
        WaitEnd::Complete => &COMPLETE,
        WaitEnd::Done => &DONE,
        WaitEnd::Blocked => &BLOCKED,
        WaitEnd::Deadline | WaitEnd::OpensLater | WaitEnd::NoProgress => &TIMEOUT,
        WaitEnd::Refused => &DENIED,
        WaitEnd::FlagMissing => &USAGE,
        WaitEnd::TooLarge => &CONFIG,
        WaitEnd::HungUp => &HUNG_UP,
        WaitEnd::Interrupted => &INTERRUPTED,
        WaitEnd::Terminated => &TERMINATED,
    }
}

/// What a cluster contributes to the exit code for several clusters. Except for the impact on clients, this is also
/// the state of a monitoring plugin.
pub fn for_monitoring(report: &Report) -> &'static Exit {
    match for_report(report) {
        _ if report.is_status() => for_status(report),
        // A doubt is no reason to page.
        exit if exit == &BLOCKED && report.needs_person => &UNKNOWN,
        // Monitoring plugins have no code for "done".
        exit if exit == &DONE => &COMPLETE,
        exit => exit,
    }
}

/// The state of a monitoring plugin. If the report covers health, the state follows what clients lose.
pub fn for_plugin(report: &Report) -> &'static Exit {
    let state = for_monitoring(report);
    let is_critical = report.faults().any(|problem| problem.urgency() == Severity::Critical);
    match &report.impact {
        _ if state == &BLOCKED || state.signal().is_some() => state,
        Some(impact) if is_critical || impact.affects_clients() => &BLOCKED,
        Some(impact) if impact.may_hide_outage() && !report.verdict.is_yes() => &UNKNOWN,
        Some(_) if report.alerts_only_outages => &COMPLETE,
        // A snapshot of `stage` has no partitions.
        None if report.alerts_only_outages => &UNKNOWN,
        None if report.is_status() && are_all_down(report) => &BLOCKED,
        _ => state,
    }
}

/// The guidelines for monitoring plugins call a service that isn't running critical.
fn are_all_down(report: &Report) -> bool {
    let is_down =
        |problem: &Problem| matches!(problem.fix, Fix::Error(kind) if Contact::after(kind).is_connection_failure());
    !report.any_response && !report.problems.is_empty() && report.problems.iter().all(is_down)
}

/// The migration may take weeks, so an incomplete stage is fine.
fn for_status(report: &Report) -> &'static Exit {
    match report.problems.iter().map(|problem| problem.severity).max() {
        _ if report.verdict == Verdict::Unknown => for_report(report),
        Some(Severity::Critical) => &BLOCKED,
        Some(Severity::Error | Severity::Pending) => &NOT_YET,
        None => &COMPLETE,
    }
}

/// Denied access takes precedence over other failures.
pub fn for_diagnosis(diagnosis: &Diagnosis) -> &'static Exit {
    match diagnosis
        .failed()
        .map(|hop| hop.error_kind.is_some_and(ErrorKind::is_access_denied))
        .max()
    {
        Some(true) => &DENIED,
        Some(false) => &UNKNOWN,
        None if diagnosis.nodes.is_empty() => &UNKNOWN,
        None => &COMPLETE,
    }
}

pub const RULE: &str = "0: yes. 4: already done, skip it. 1, 3, 124: not yet, retry. Anything \
    else: stop and investigate.";
