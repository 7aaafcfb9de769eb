//! The soak period before the migration is finalized.

use std::time::Duration;

use crate::checks::Severity;
use crate::checks::remedies::tool_command::ToolCommand;
use crate::engine::addendum::{Addendum, Objection, SoakState, Weight};
use crate::engine::check_result::finding;
use crate::engine::failed_requests::cluster_id;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::probe::snapshot::{Snapshot, Timestamp};
use crate::questions::migration::complete::evaluate;
use crate::questions::migration::stages::brokers_migrated::BROKERS_MIGRATED;
use crate::report::text::{format_age, minute};
use crate::report::{FindingStatus, Verdict};

/// The time before the migration is finalized. Restarts don't matter.
#[derive(Debug, Clone)]
pub struct SoakPeriod {
    pub required: Duration,
    /// When all brokers ran KRaft, and the id of their cluster.
    pub proof: (Timestamp, String),
}

impl SoakPeriod {
    /// # Errors
    /// Returns the reason if the recording proves nothing.
    pub fn since(recorded: &Snapshot, required: Duration) -> Result<Self, String> {
        let baseline = evaluate(&BROKERS_MIGRATED, recorded);
        if baseline.verdict != Verdict::Complete {
            return Err(format!("{} wasn't complete at the time of this snapshot", BROKERS_MIGRATED.id));
        }
        let id = baseline.cluster_id.ok_or("this snapshot doesn't contain the id of its cluster")?;
        Ok(Self { required, proof: (baseline.ended, id) })
    }

    /// Keeps an open gate closed until the soak period ends, and mentions its end in the advice to finalize.
    ///
    /// # Errors
    /// Returns the reason if the proof belongs to another cluster.
    pub fn addendum(&self, snapshot: &Snapshot) -> Result<Addendum, String> {
        let view = ClusterView::latest(snapshot);
        let (began, id) = &self.proof;
        if cluster_id(&view).is_some_and(|current| current != *id) {
            return Err(format!("this is a snapshot of another cluster, {id}"));
        }
        let required = u64::try_from(self.required.as_millis()).unwrap_or(u64::MAX);
        let end = Timestamp(began.0.saturating_add(required));
        let state = if view.probe.ended < end { SoakState::Until(end) } else { SoakState::Over };
        let age = format_age(view.probe.ended.since(*began));
        let required = format_age(self.required);
        let reason = format!("all brokers have run KRaft for {age}, and --soak requires {required}");
        Ok(addendum(state, format!("{reason}. Opens on {}", minute(end))))
    }
}

/// The id of the finding, and the topic for `explain`.
pub(crate) const SOAK_PERIOD: &str = "soak-period";

/// Nothing proves when the soak period began, so the gate stays closed. `command` creates the proof.
pub fn without_proof(reason: &str, command: ToolCommand) -> Addendum {
    addendum(SoakState::Unproved(command), format!("nothing proves how long all brokers have run KRaft ({reason})"))
}

/// `reason` is only used while the period isn't over.
fn addendum(state: SoakState, reason: String) -> Addendum {
    let objection = state.action().map(|action| {
        let finding = finding(SOAK_PERIOD, FindingStatus::NotYet, Subject::Cluster, reason);
        Objection::new(finding, Severity::Pending, action, Weight::Last)
    });
    Addendum { objections: Vec::from_iter(objection), soak: Some(state), ..Addendum::default() }
}
