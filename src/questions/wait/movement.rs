//! Detects progress: a new situation, a metadata log that outgrows an idle one, or a voter that catches up.

use std::collections::{BTreeMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use crate::probe::snapshot::NodeId;
use crate::questions::wait::event::ProgressChange;
use crate::report::{FindingStatus, Report, Value};

/// This limit bounds memory. Further situations don't count as progress.
const FINGERPRINTS_MAX: usize = 65_536;
/// An idle quorum writes two records per second. Only faster growth counts as progress.
const IDLE_RECORDS_PER_SECOND: f64 = 5.0;
/// The tolerance for records that are written at once, such as by an election.
const IDLE_RECORDS: f64 = 10.0;

#[derive(Debug, Default)]
pub(crate) struct ProgressTracker {
    /// The hashes of all situations so far.
    fingerprints: HashSet<u64>,
    /// The hash of the situation in the last probe.
    last: Option<u64>,
    /// The last known high watermark, and when it was read.
    high_watermark: Option<(i64, Duration)>,
    /// The lowest lag of each voter in records, since the voter last kept up.
    nearest: BTreeMap<NodeId, u64>,
    since: Duration,
}

impl ProgressTracker {
    /// When the last progress was detected.
    pub(crate) fn since(&self) -> Duration {
        self.since
    }

    /// Returns whether the situation differs from the previous probe, and the progress since then. The first probe is
    /// never progress.
    pub(crate) fn after(&mut self, ended: Duration, report: &Report) -> (bool, Vec<ProgressChange>) {
        let situation = fingerprint(report);
        let is_first = self.last.is_none();
        let changed = self.last.replace(situation) != Some(situation);
        let is_new = self.fingerprints.len() < FINGERPRINTS_MAX && self.fingerprints.insert(situation);
        let mut progress = Vec::new();
        progress.extend((is_new && !is_first).then_some(ProgressChange::Situation));
        progress.extend(self.log(ended, report));
        progress.extend(self.voters(report));
        if is_first || !progress.is_empty() {
            self.since = ended;
        }
        (changed, progress)
    }

    fn log(&mut self, ended: Duration, report: &Report) -> Option<ProgressChange> {
        let to = report.high_watermark?;
        let (from, at) = self.high_watermark.replace((to, ended))?;
        let idle_growth = IDLE_RECORDS + IDLE_RECORDS_PER_SECOND * ended.saturating_sub(at).as_secs_f64();
        let growth = u32::try_from(to.saturating_sub(from).max(0)).unwrap_or(u32::MAX);
        (f64::from(growth) > idle_growth).then_some(ProgressChange::HighWatermark { from, to })
    }

    fn voters(&mut self, report: &Report) -> Vec<ProgressChange> {
        let lagging = &report.lagging;
        self.nearest
            .retain(|id, _| lagging.iter().any(|(other, _)| other == id));
        let detect_progress = |(id, to): &(NodeId, u64)| {
            let nearest = self.nearest.entry(*id).or_insert(*to);
            let from = std::mem::replace(nearest, (*nearest).min(*to));
            (*to < from).then_some(ProgressChange::Voter { id: *id, from, to: *to })
        };
        lagging.iter().filter_map(detect_progress).collect()
    }
}

/// Hashes the verdict and the failing findings. Durations are left out, because they differ in every probe.
fn fingerprint(report: &Report) -> u64 {
    let mut hasher = DefaultHasher::new();
    report.verdict.hash(&mut hasher);
    for finding in &report.findings {
        if !matches!(finding.status, FindingStatus::Pass | FindingStatus::Skipped) {
            let observed = finding.observed.filter(|value| !matches!(value, Value::Millis(_)));
            (finding.id, finding.status, finding.subject, observed).hash(&mut hasher);
        }
    }
    hasher.finish()
}
