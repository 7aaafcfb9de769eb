//! The events of a wait.

use std::time::Duration;

use strum::IntoStaticStr;

use crate::facts::subject::Subject;
use crate::probe::snapshot::{NodeId, Timestamp};
use crate::questions::wait::{Next, Rules};
use crate::report::wait::WaitEnd;
use crate::report::{Finding, Progress, Report, Verdict};

/// The number of failing nodes that an event lists by id. Further nodes are only counted.
pub const NAMES_MAX: usize = 8;

/// Receives the events of a wait as they happen.
pub trait Listener {
    /// A detail about the configuration, reported before the first probe. `_level` is the required number of `-v`
    /// flags.
    fn note(&mut self, _level: u8, _line: &str) {}

    /// Called several times per second, to refresh progress displays.
    fn on_tick(&mut self, _progress: WaitProgress<'_>) {}

    /// Replaces the ticks during a long read, also outside a wait.
    fn on_read(&mut self, _progress: ReadProgress) {}

    fn on_event(&mut self, event: &Event);
}

#[derive(Debug, Clone, Copy)]
pub struct ReadProgress {
    pub elapsed: Duration,
    pub bytes: usize,
}

#[derive(Debug, Clone)]
pub struct Event {
    /// The time since the start of the wait.
    pub elapsed: Duration,
    pub kind: EventKind,
    /// `None` before the first probe.
    pub last_probe: Option<ProbeSummary>,
}

/// The state of a wait between two events.
#[derive(Debug, Clone, Copy)]
pub struct WaitProgress<'a> {
    pub rules: Rules,
    /// The time since the start of the wait.
    pub elapsed: Duration,
    /// `None` before the first probe.
    pub last_probe: Option<&'a ProbeSummary>,
}

#[derive(Debug, Clone)]
pub struct ProbeSummary {
    /// The number of probes so far.
    pub probes: u64,
    /// Consecutive complete probes, or consecutive blocked probes.
    pub in_a_row: u16,
    /// How long the stage has been complete.
    pub stable: Duration,
    /// Whether any node responded.
    pub any_response: bool,
    pub verdict: Verdict,
    pub summary: String,
    pub progress: Option<Progress>,
    /// `None` if the stage is complete.
    pub failing_check: Option<FailingCheck>,
    /// The end of the probe.
    pub at: Timestamp,
}

impl ProbeSummary {
    pub(crate) fn of(report: &Report, probes: u64, in_a_row: u16, stable: Duration) -> Self {
        let Report {
            verdict,
            progress,
            any_response,
            ended: at,
            ..
        } = *report;
        Self {
            probes,
            in_a_row,
            stable,
            any_response,
            verdict,
            summary: report.summary.to_string(),
            progress,
            failing_check: FailingCheck::of(report),
            at,
        }
    }
}

/// The check or guard that keeps the stage from being complete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailingCheck {
    /// The id of the check or guard.
    pub by: &'static str,
    /// The first [`NAMES_MAX`] failing nodes. Empty if the finding is about the quorum or the cluster.
    pub nodes: Vec<Subject>,
    /// The number of all failing nodes.
    pub count: usize,
}

impl FailingCheck {
    fn of(report: &Report) -> Option<Self> {
        // Findings are sorted worst first.
        let first = report.findings.first()?;
        if matches!(report.verdict, Verdict::Complete | Verdict::Done) {
            return None;
        }
        let is_same_check = |finding: &&Finding| (finding.id, finding.status) == (first.id, first.status);
        let subjects = report
            .findings
            .iter()
            .filter(is_same_check)
            .map(|finding| finding.subject);
        let nodes = subjects.filter(|subject| matches!(subject, Subject::Broker(_) | Subject::Controller(_)));
        let mut nodes: Vec<Subject> = nodes.collect();
        let count = nodes.len();
        nodes.truncate(NAMES_MAX);
        Some(Self {
            by: first.id,
            nodes,
            count,
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum EventKind {
    Started(Rules),
    /// A probe finished.
    Sample {
        /// Whether the verdict or a failing finding differs from the previous probe.
        changed: bool,
        next: Next,
    },
    Progress(Vec<ProgressChange>),
    /// The wait takes longer than `--slow-after`.
    Slow,
    Hook(Trigger, HookResult),
    /// A signal ended the wait.
    Interrupted(WaitEnd),
    /// `--timeout` or `--no-progress` elapsed.
    Deadline(WaitEnd),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProgressChange {
    /// No earlier probe had the same verdict and failing findings.
    Situation,
    /// The metadata log grew faster than that of an idle quorum.
    HighWatermark { from: i64, to: i64 },
    /// The lag of a voter reached a new minimum, in records.
    Voter { id: NodeId, from: u64, to: u64 },
}

/// The event that starts a hook.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(prefix = "on-", serialize_all = "kebab-case")]
pub enum Trigger {
    Slow,
    Change,
    /// The wait ends because the stage is blocked.
    Blocked,
    /// The wait ends because the stage is complete.
    Complete,
}

impl Trigger {
    /// The flag without `--`.
    pub fn flag(self) -> &'static str {
        self.into()
    }

    pub fn matches(self, kind: &EventKind) -> bool {
        match (self, kind) {
            (Self::Slow, EventKind::Slow) => true,
            (Self::Change, EventKind::Sample { changed, .. }) => *changed,
            (Self::Blocked, EventKind::Sample { next, .. }) => *next == Next::End(WaitEnd::Blocked),
            (Self::Complete, EventKind::Sample { next, .. }) => *next == Next::End(WaitEnd::Complete),
            _ => false,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HookResult {
    Code(i32),
    /// Ended by a signal or for an unknown reason.
    Killed,
    TimedOut,
    NotStarted(String),
}
