//! The soak period before the migration is finalized.

pub mod receipt;

use std::sync::Arc;
use std::time::Duration;

use crate::engine::addendum::{Addendum, Objection, SoakState, Weight};
use crate::engine::check_result::{evaluate_subject, finding};
use crate::engine::coverage::find_warnings;
use crate::engine::failed_requests::cluster_id;
use crate::facts::migration_state::has_finalization_begun;
use crate::facts::statements::may_shorten_soak;
use crate::facts::view::earlier;
use crate::probe::snapshot::Timestamp;
use crate::questions::migration::complete::evaluate;
use crate::questions::migration::soak::receipt::Receipt;
use crate::questions::migration::stages::brokers_migrated::BROKERS_MIGRATED;
use crate::report::action::Action;
use crate::report::text::{format_age, minute};
use crate::report::{FindingStatus, Verdict};
use crate::rules::documentation;
use crate::rules::manual_steps::{MIGRATION_ZNODE, STATE};
use crate::rules::migration::attempt::has_broker_returned;
use crate::rules::prelude::*;

/// The time before the migration is finalized. Restarts don't matter, but a return to ZooKeeper does.
#[derive(Debug, Clone)]
pub struct SoakPeriod {
    required: Duration,
    /// A snapshot which shows that all brokers ran KRaft.
    proof: Arc<Snapshot>,
    began: Timestamp,
    pub cluster_id: String,
}

impl SoakPeriod {
    /// # Errors
    /// Returns the reason if the recording proves nothing.
    pub fn since(recorded: &Snapshot, required: Duration) -> Result<Self, String> {
        let baseline = evaluate(&BROKERS_MIGRATED, recorded);
        if baseline.verdict != Verdict::Complete {
            return Err(format!(
                "{} wasn't complete at the time of this snapshot",
                BROKERS_MIGRATED.id
            ));
        }
        let cluster_id = baseline
            .cluster_id
            .ok_or("this snapshot doesn't contain the id of its cluster")?;
        Ok(Self {
            required,
            proof: Arc::new(recorded.clone()),
            began: baseline.ended,
            cluster_id,
        })
    }

    /// Whether the proof belongs to an earlier attempt of this cluster.
    pub fn is_stale(&self, snapshot: &Snapshot) -> bool {
        let now = ClusterView::latest(snapshot);
        cluster_id(&now).is_some_and(|id| id == self.cluster_id)
            && has_broker_returned(&ClusterView::latest(&self.proof), &now).is_proven()
    }

    /// Keeps an open gate closed until the soak period ends, and mentions its end in the advice to finalize. `renewal`
    /// replaces a stale proof.
    ///
    /// # Errors
    /// Returns the reason if the proof belongs to another cluster.
    pub fn addendum(&self, snapshot: &Snapshot, renewal: &ToolCommand) -> Result<Addendum, String> {
        let view = ClusterView {
            earlier: Some(Box::new(ClusterView::latest(&self.proof))),
            ..ClusterView::latest(snapshot)
        };
        if cluster_id(&view).is_some_and(|current| current != self.cluster_id) {
            return Err(format!("this is a snapshot of another cluster, {}", self.cluster_id));
        }
        if self.is_stale(snapshot) {
            let reason = format!(
                "a broker has used ZooKeeper since the snapshot of {}",
                minute(self.began)
            );
            return Ok(with_useless_proof(&reason, renewal.clone()));
        }
        let of_period = before_end(self.required, self.began, view.probe.ended).unwrap_or_else(|| after_end(&view));
        Ok(with_receipt(of_period, self.required, Some(self.began), snapshot))
    }

    #[must_use]
    pub(crate) fn lasting(&self, required: Duration) -> Self {
        Self {
            required,
            ..self.clone()
        }
    }
}

/// `None` if the period has ended.
fn before_end(required: Duration, began: Timestamp, now: Timestamp) -> Option<Addendum> {
    let end = Timestamp(
        began
            .0
            .saturating_add(u64::try_from(required.as_millis()).unwrap_or(u64::MAX)),
    );
    let reason = format!(
        "all brokers have run KRaft for {}, and the soak period lasts {}. Opens on {}",
        format_age(now.since(began)),
        format_age(required),
        minute(end)
    );
    (now < end).then(|| addendum(SoakState::Until(end), FindingStatus::NotYet, reason))
}

pub(crate) fn over() -> Addendum {
    Addendum {
        soak: Some(SoakState::Over),
        ..Addendum::default()
    }
}

/// The loop has read the proof, and has ruled out a rollback since then.
pub(crate) fn by_receipt(receipt: Receipt, required: Duration, snapshot: &Snapshot) -> Result<Addendum, String> {
    let view = ClusterView::latest(snapshot);
    if cluster_id(&view).is_some_and(|id| !receipt.is_valid(&id, view.probe.ended)) {
        return Err("it is from another cluster, or older than a day".to_owned());
    }
    Ok(before_end(required, receipt.began, receipt.issued).unwrap_or_else(over))
}

/// `began` is `None` if nothing proves it.
pub(crate) fn with_receipt(
    addendum: Addendum,
    required: Duration,
    began: Option<Timestamp>,
    snapshot: &Snapshot,
) -> Addendum {
    let view = ClusterView::latest(snapshot);
    let now = view.probe.ended;
    let receipt = cluster_id(&view).map(|id| Receipt::new(required, began.unwrap_or(now), now, &id));
    Addendum {
        soak_receipt: receipt.map(|it| it.to_string()),
        ..addendum
    }
}

/// A period below the floor only counts if a person accepts that. `of_floor` is `None` if no proof is named, so that
/// waiting doesn't help.
pub(crate) fn shortened(
    clause: String,
    of_chosen: Addendum,
    of_floor: Option<Addendum>,
    snapshot: &Snapshot,
) -> Addendum {
    let status = match of_floor {
        Some(Addendum {
            soak: Some(SoakState::Over),
            ..
        }) => return of_floor.unwrap_or_default(),
        Some(_) => FindingStatus::NotYet,
        None => FindingStatus::Blocked,
    };
    let advice = "To finalize before the whole period has passed, repeat this command with --accept {ids}. You can't \
        roll back from a problem that shows later.";
    let objection = Objection::acceptable(
        SOAK_PERIOD,
        "soak-shortened",
        status,
        clause,
        Loss::Irreversible,
        advice,
    );
    let is_accepted = may_shorten_soak(&ClusterView::latest(snapshot));
    let mut addendum = if is_accepted {
        of_chosen
    } else {
        of_floor.unwrap_or_default()
    };
    addendum.objections.push(objection);
    addendum
}

/// The earlier probe of `view` is the proof.
fn after_end(view: &ClusterView<'_>) -> Addendum {
    let advice = "If no broker has used ZooKeeper since the snapshot, repeat this command with --accept {ids}. \
        Otherwise, delete the snapshot, and save a new one, because finalizing can't be undone.";
    let status = FindingStatus::Unknown;
    Addendum {
        objections: Objection::of_notice(&ATTEMPT_NOT_CHECKED, status, Loss::Irreversible, advice, view),
        warnings: find_warnings([&ATTEMPT_NOT_CHECKED], Occasion::default(), view),
        ..over()
    }
}

/// This notice is evaluated on a view whose earlier probe is the proof of the soak period.
pub(crate) const ATTEMPT_NOT_CHECKED: Notice = Notice {
    id: "soak-attempt-not-checked",
    bearing: Bearing::Effect,
    find: |view, _| {
        let is_unknown = earlier(view).is_ok_and(|proof| has_broker_returned(proof, view) == Truth::Unknown);
        let is_dual_write = view.log_shows(|log| log.records.is_dual_write()).is_proven();
        if !is_unknown || !is_dual_write || has_finalization_begun(view) {
            return Vec::new();
        }
        warn("can't check whether a broker has returned to ZooKeeper during the soak period")
    },
    meaning: "The metadata log no longer reaches back to the proof of the soak period. ZooKeeper \
        would show a rollback, but kraft-check can't read it now, or the proof lacks its data.",
    manual_steps: &[MIGRATION_ZNODE],
    advice: "If you have rolled back since you saved the proof, delete the proof, and save a new one.",
    documentation: documentation::MIGRATION,
};

/// The id of the finding, and the topic for `explain`.
pub(crate) const SOAK_PERIOD: &str = "soak-period";

/// Another host can still write the file of the proof, so the gate waits for it. `command` creates the proof.
pub fn without_proof(reason: &str, command: ToolCommand) -> Addendum {
    unproved(FindingStatus::NotYet, reason, command)
}

/// No time makes this proof count. `command` replaces it.
pub fn with_useless_proof(reason: &str, command: ToolCommand) -> Addendum {
    unproved(FindingStatus::Blocked, reason, command)
}

fn unproved(status: FindingStatus, reason: &str, command: ToolCommand) -> Addendum {
    let reason = format!("nothing proves how long all brokers have run KRaft ({reason})");
    addendum(SoakState::Unproved(command), status, reason)
}

/// The file in which the printed command saves the start of the soak period.
pub(crate) const USUAL_PROOF: &str = "soak.json";

/// Finalizing can't begin without a soak period that a person has chosen. `save` writes `USUAL_PROOF`.
pub fn without_period(snapshot: &Snapshot, save: ToolCommand) -> Addendum {
    let result = evaluate_subject(&SOAK_PERIOD_SET, &ClusterView::latest(snapshot), Subject::Cluster);
    let action = Action {
        commands: vec![save],
        ..Action::plain(&SOAK_PERIOD_SET.remedy).explained_by(SOAK_PERIOD_SET.id)
    };
    let objection = Objection::new((*result.finding).clone(), Severity::Error, action, Weight::Last);
    Addendum {
        objections: Vec::from_iter(result.closes_gate().then_some(objection)),
        ..Addendum::default()
    }
}

/// This check is only evaluated if no soak period is set. A finalization that has begun must be able to end.
pub(crate) static SOAK_PERIOD_SET: Check = check(Definition {
    id: "soak-period-set",
    scope: Scope::Cluster,
    span: Span::Only(Moment::Argument),
    assertion: FINALIZATION_BEGUN.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has a soak period",
    passed: "the finalization has already begun",
    failed: "finalizing can't be undone, and no soak period is set",
    unknown: "can't tell whether the finalization has begun",
    because: "You can't roll back from a problem that only shows after the finalization, so a person chooses how \
        long the cluster runs before it.",
    source: "--soak, or soak in the config file",
    manual_steps: &[STATE],
    remedy: Remedy::new(
        "set-soak-period",
        "Start a soak period with {command}, and ask again with --since soak.json --soak 72h. For a test cluster, or \
         if you have kept the time yourself, ask again with --soak 0 instead.",
    )
    .commands(|_, _| vec![ToolCommand::local(Tool::KraftCheck).args(["status", "--snapshot", USUAL_PROOF])]),
});

const FINALIZATION_BEGUN: Signal<bool> = signal("begun finalization", |view, _| {
    measured(has_finalization_begun(view), None)
});

fn addendum(state: SoakState, status: FindingStatus, reason: String) -> Addendum {
    let severity = if status == FindingStatus::Blocked {
        Severity::Error
    } else {
        Severity::Pending
    };
    let objection = state.action().map(|action| {
        let finding = finding(SOAK_PERIOD, status, Subject::Cluster, reason);
        Objection::new(finding, severity, action, Weight::Last)
    });
    Addendum {
        objections: Vec::from_iter(objection),
        soak: Some(state),
        ..Addendum::default()
    }
}
