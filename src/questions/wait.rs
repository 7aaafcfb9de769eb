//! Decides after each probe whether a wait continues, and reports what happened.
//!
//! Performs no I/O: time, randomness and reports are arguments.

pub mod addresses;
pub mod event;
pub mod former_brokers;
pub mod movement;

use std::time::Duration;

use crate::probe::snapshot::{Probe, Timestamp};
use crate::questions::wait::event::{Event, EventKind, ProbeSummary, WaitProgress};
use crate::questions::wait::movement::ProgressTracker;
use crate::report::wait::{WaitEnd, WaitSummary};
use crate::report::{Report, Verdict, exit};

/// The default pause between two probes.
pub const INTERVAL: Duration = Duration::from_secs(1);
/// The default pause after a probe whose [`size`] is above `SMALL_CLUSTER_MAX`.
pub const LARGE_CLUSTER_INTERVAL: Duration = Duration::from_secs(5);
const SMALL_CLUSTER_MAX: usize = 20;
/// The default pause while the next probe can be the first complete one.
pub const SHORT_PAUSE: Duration = Duration::from_millis(500);
/// The short pause lasts at least as long as this many probes, so that a slow cluster gets no more load.
const PROBES_PER_PAUSE: u32 = 5;
/// The longest backoff while no node responds. A longer `--interval` takes precedence.
pub const BACK_OFF_MAX: Duration = Duration::from_secs(5);
/// A gap between two probes that is longer than this many intervals restarts the stable time.
const GAP_INTERVALS: u32 = 3;
/// The tolerance for late wake-ups on a busy machine. Longer delays don't count as stable time.
pub const WAKES_LATE_MAX: Duration = Duration::from_millis(500);
/// Consecutive denied probes that end a wait. A node that starts might not have loaded its users and ACLs yet.
const REFUSED_SAMPLES: u16 = 2;
/// The lower bound of the jitter factor. The upper bound is 1.2. Jitter keeps parallel waits from probing in step.
const JITTER_LEAST: f64 = 0.8;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Rules {
    /// The time limit for the whole wait.
    pub timeout: Duration,
    /// The pause between two probes.
    pub interval: Duration,
    /// Whether `--interval` is set. Otherwise, large clusters are probed less often.
    pub is_interval_fixed: bool,
    /// How long the stage must stay complete.
    pub stable_for: Duration,
    /// Consecutive complete probes that are required.
    pub samples: u16,
    /// Consecutive blocked probes that end the wait.
    pub blocked_samples: u16,
    /// Ends the wait if nothing changes for this long.
    pub no_progress: Option<Duration>,
    /// When to emit the first [`EventKind::Slow`].
    pub slow_after: Option<Duration>,
    /// How often to repeat [`EventKind::Slow`]. `None` means never.
    pub slow_repeat: Option<Duration>,
}

/// A finished probe. Times are relative to the start of the wait.
#[derive(Debug, Clone, Copy)]
pub struct ProbeTaken<'a> {
    pub began: Duration,
    pub ended: Duration,
    /// How long the process was suspended during the probe.
    pub suspended: Duration,
    pub report: &'a Report,
    /// See [`size`].
    pub size: usize,
    /// A random number from 0 to 1, for the jitter.
    pub chance: f64,
}

/// What a probe has cost the cluster: one for each node, and one for each 1,000 partitions that a broker has listed.
pub fn size(probe: &Probe) -> usize {
    let lists = probe.nodes.iter().flat_map(|node| &node.topics.result);
    probe.nodes.len() + lists.map(|topics| topics.partitions as usize / 1_000).sum::<usize>()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// Probe again after this pause.
    Probe(Duration),
    End(WaitEnd),
}

/// The state of a wait. Its size is bounded.
#[derive(Debug, Default)]
pub struct Wait {
    rules: Rules,
    probes: u64,
    /// The [`size`] of the last probe.
    size: usize,
    /// The end of the last probe, by the monotonic clock and by the wall clock.
    last: Option<(Duration, Timestamp)>,
    /// The planned pause after the last probe.
    pause: Duration,
    series: Option<CompleteStreak>,
    /// Consecutive blocked probes.
    blocked: u16,
    /// Consecutive denied probes.
    refused: u16,
    unanswered_in_a_row: u32,
    movement: ProgressTracker,
    /// When to emit the next [`EventKind::Slow`].
    slow_at: Option<Duration>,
    last_probe: Option<ProbeSummary>,
}

#[derive(Debug, Clone, Copy)]
struct CompleteStreak {
    since: Duration,
    probes: u16,
}

impl Wait {
    pub fn new(rules: Rules) -> Self {
        Self {
            rules,
            slow_at: rules.slow_after,
            ..Self::default()
        }
    }

    /// Records a finished probe. Returns the next step and the events to report.
    pub fn after(&mut self, probe: &ProbeTaken<'_>) -> (Next, Vec<Event>) {
        let ProbeTaken { ended, report, .. } = *probe;
        let is_first = self.probes == 0;
        self.probes += 1;
        self.count(probe);
        let (changed, progress) = self.movement.after(ended, report);
        let next = self.next(probe);
        self.last = Some((ended, report.ended));
        self.pause = if let Next::Probe(pause) = next {
            pause
        } else {
            Duration::ZERO
        };
        let streak = self.series.map_or(self.blocked, |series| series.probes);
        self.last_probe = Some(ProbeSummary::of(report, self.probes, streak, self.stable(ended)));
        let mut events = vec![EventKind::Sample {
            changed: changed && !is_first,
            next,
        }];
        if !progress.is_empty() {
            events.push(EventKind::Progress(progress));
        }
        match next {
            Next::Probe(_) if self.slow_at.is_some_and(|at| at <= ended) => {
                self.slow_at = self.rules.slow_repeat.map(|repeat| ended + repeat);
                events.push(EventKind::Slow);
            }
            Next::End(ended_by @ (WaitEnd::Deadline | WaitEnd::OpensLater | WaitEnd::NoProgress)) => {
                events.push(EventKind::Deadline(ended_by));
            }
            _ => {}
        }
        (next, events.into_iter().map(|kind| self.event(ended, kind)).collect())
    }

    /// Whether the wait ends if a probe is complete at this time.
    pub(crate) fn ends_if_complete(&self, elapsed: Duration) -> bool {
        let probes = self.series.map_or(0, |series| series.probes);
        probes.saturating_add(1) >= self.rules.samples && self.stable(elapsed) >= self.rules.stable_for
    }

    /// Adds the summary of the last probe to an event.
    pub fn event(&self, elapsed: Duration, kind: EventKind) -> Event {
        Event {
            elapsed,
            kind,
            last_probe: self.last_probe.clone(),
        }
    }

    pub fn progress(&self, elapsed: Duration) -> WaitProgress<'_> {
        WaitProgress {
            rules: self.rules,
            elapsed,
            last_probe: self.last_probe.as_ref(),
        }
    }

    pub fn ended(&self, ended_by: WaitEnd, elapsed: Duration) -> WaitSummary {
        let stable = self.last_probe.as_ref().map_or(Duration::ZERO, |probe| probe.stable);
        WaitSummary {
            ended_by,
            probes: self.probes,
            elapsed,
            stable,
        }
    }

    fn count(&mut self, probe: &ProbeTaken<'_>) {
        let ProbeTaken {
            ended,
            suspended,
            report,
            ..
        } = *probe;
        self.unanswered_in_a_row = if report.any_response {
            0
        } else {
            self.unanswered_in_a_row.saturating_add(1)
        };
        self.blocked = if report.verdict == Verdict::Blocked {
            self.blocked.saturating_add(1)
        } else {
            0
        };
        let is_refused = exit::for_report(report) == &exit::DENIED;
        self.refused = if is_refused { self.refused.saturating_add(1) } else { 0 };
        let gap = self.gap(probe);
        let is_unbroken = gap <= self.interval() * GAP_INTERVALS;
        self.size = probe.size;
        // Time in which the process or the machine was suspended doesn't count as stable.
        let suspended_time = gap.saturating_sub(self.pause + WAKES_LATE_MAX) + suspended;
        self.series = match self.series {
            _ if report.verdict != Verdict::Complete => None,
            Some(CompleteStreak { since, probes }) if is_unbroken => Some(CompleteStreak {
                since: (since + suspended_time).min(ended),
                probes: probes.saturating_add(1),
            }),
            _ => Some(CompleteStreak {
                since: ended,
                probes: 1,
            }),
        };
    }

    /// The time between the last two probes. The monotonic clock stops while the machine sleeps, so the surplus of the
    /// wall clock is added. Adjusting the wall clock can only prolong the wait.
    fn gap(&self, probe: &ProbeTaken<'_>) -> Duration {
        let Some((last_ended, last_wall)) = self.last else {
            return Duration::ZERO;
        };
        let wall_elapsed = Duration::from_millis(probe.report.ended.0.saturating_sub(last_wall.0));
        let sleep_time = wall_elapsed.saturating_sub(probe.ended.saturating_sub(last_ended));
        probe.began.saturating_sub(last_ended) + sleep_time
    }

    fn stable(&self, now: Duration) -> Duration {
        self.series
            .map_or(Duration::ZERO, |series| now.saturating_sub(series.since))
    }

    fn next(&self, probe: &ProbeTaken<'_>) -> Next {
        let ended = probe.ended;
        let Rules {
            timeout,
            stable_for,
            samples,
            blocked_samples,
            no_progress,
            ..
        } = self.rules;
        // A complete stage only needs to stay complete, so missing progress doesn't matter.
        let stalls_at = match no_progress {
            Some(time) if self.series.is_none() => Some(self.movement.since() + time),
            _ => None,
        };
        let remaining = stalls_at.map(|at| at.saturating_sub(ended));
        let pause = self.pause(probe).min(remaining.unwrap_or(Duration::MAX));
        if probe.report.verdict == Verdict::Done {
            Next::End(WaitEnd::Done)
        } else if exit::for_report(probe.report) == &exit::USAGE {
            Next::End(WaitEnd::FlagMissing)
        } else if exit::for_report(probe.report) == &exit::CONFIG {
            Next::End(WaitEnd::TooLarge)
        } else if self.refused >= REFUSED_SAMPLES {
            Next::End(WaitEnd::Refused)
        } else if self.series.is_some_and(|series| series.probes >= samples) && self.stable(ended) >= stable_for {
            Next::End(WaitEnd::Complete)
        } else if self.blocked >= blocked_samples
            || probe.report.needs_person && exit::for_report(probe.report) == &exit::BLOCKED
        {
            Next::End(WaitEnd::Blocked)
        } else if probe
            .report
            .opens_in
            .is_some_and(|time| ended.saturating_add(time) >= timeout)
        {
            Next::End(WaitEnd::OpensLater)
        } else if remaining == Some(Duration::ZERO) {
            Next::End(WaitEnd::NoProgress)
        } else if ended.saturating_add(pause) >= timeout {
            // The next probe would start after the timeout, so the wait can end now.
            Next::End(WaitEnd::Deadline)
        } else {
            Next::Probe(pause)
        }
    }

    /// Without `--interval`, large clusters are probed less often, except to confirm that a stage is complete.
    fn interval(&self) -> Duration {
        if self.rules.is_interval_fixed || self.size <= SMALL_CLUSTER_MAX || self.is_confirming() {
            self.rules.interval
        } else {
            LARGE_CLUSTER_INTERVAL
        }
    }

    fn is_confirming(&self) -> bool {
        self.series.is_some_and(|series| series.probes < self.rules.samples)
    }

    fn pause(&self, probe: &ProbeTaken<'_>) -> Duration {
        let ProbeTaken {
            began,
            ended,
            report,
            chance,
            ..
        } = *probe;
        let interval = self.interval();
        let backoff = interval.saturating_mul(2_u32.saturating_pow(self.unanswered_in_a_row.saturating_sub(1)));
        let pause = backoff.min(BACK_OFF_MAX.max(interval));
        let has_last_node = report
            .progress
            .is_some_and(|progress| progress.passed + 1 >= progress.of);
        let may_end_soon = self.series.is_none() && (self.size <= SMALL_CLUSTER_MAX || has_last_node);
        let pause = match self.rules.is_interval_fixed {
            false if self.is_confirming() => return pause,
            false if may_end_soon => (ended.saturating_sub(began) * PROBES_PER_PAUSE)
                .max(SHORT_PAUSE)
                .min(pause),
            _ => pause,
        };
        pause.mul_f64(JITTER_LEAST + 2.0 * (1.0 - JITTER_LEAST) * chance.clamp(0.0, 1.0))
    }
}
