//! The soak period before the migration is finalized.

use std::time::Duration;

use crate::checks::remedy::Remedy;
use crate::judge::summary::summarize;
use crate::probe::snapshot::{Snapshot, Timestamp};
use crate::questions::migration::complete::evaluate;
use crate::questions::migration::stages::brokers_migrated::BROKERS_MIGRATED;
use crate::report::action::Action;
use crate::report::summary::Clause;
use crate::report::text::{format_age, lowercase_first, minute};
use crate::report::{Report, ReportKind, Verdict};

/// The pause before the migration is finalized. Restarts don't matter.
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
    pub fn enforce(&self, mut report: Report) -> Result<Report, String> {
        let (began, id) = &self.proof;
        if report.cluster_id.as_ref().is_some_and(|current| current != id) {
            return Err(format!("this is a snapshot of another cluster, {id}"));
        }
        let required = u64::try_from(self.required.as_millis()).unwrap_or(u64::MAX);
        let ends = Timestamp(began.0.saturating_add(required));
        let is_over = report.ended >= ends;
        for action in &mut report.actions {
            if let Some(text) = action.after_pause.take() {
                let wait = format!("Wait until {}, because this cluster requires a soak period.", minute(ends));
                action.text = if is_over { text } else { format!("{wait} Then {}", lowercase_first(&text)) };
            }
        }
        if is_open(&report) && !is_over {
            let age = format_age(report.ended.since(*began));
            let required = format_age(self.required);
            let reason = format!("all brokers have run KRaft for {age}, and --soak requires {required}");
            report = closed(report, format!("{reason}. Opens on {}", minute(ends)));
        }
        Ok(report)
    }
}

/// Nothing proves when the pause began, so the gate stays closed. `command` creates the proof.
pub fn without_proof(report: Report, reason: &str, command: String) -> Report {
    let is_next = report.actions.iter().any(|action| action.after_pause.is_some());
    let report = match is_open(&report) {
        true => closed(report, format!("nothing proves how long all brokers have run KRaft ({reason})")),
        false if is_next => report,
        false => return report,
    };
    Report { actions: vec![Action { commands: vec![command], ..Action::advise(&BEGIN_PAUSE) }], ..report }
}

/// A gate whose steps are done needs no pause any more.
fn is_open(report: &Report) -> bool {
    report.kind == ReportKind::Gate && report.verdict == Verdict::Complete
}

fn closed(report: Report, reason: String) -> Report {
    let summary = summarize(Verdict::NotYet, Clause::new(reason));
    Report { verdict: Verdict::NotYet, actions: Vec::new(), summary, ..report }
}

pub(crate) const BEGIN_PAUSE: Remedy =
    Remedy::new("begin-pause", "Save a snapshot with the command below. The soak period starts then.");
