//! The position of each stage: whether the cluster has passed it, is in it, or hasn't started it.
//!
//! The position depends only on the modes of the brokers, on the migration state, and on which controllers respond. It
//! never depends on a verdict, so a failed check doesn't move the cluster to another stage.
//!
//! A node doesn't always reveal its exact mode or state, so each value is a range (`Bounds`). A comparison with the
//! [`Milestone`] of a stage only counts if it holds for the whole range. In this file, an `Option<bool>` is `None` if
//! the answer is unknown.

use crate::engine::check_result::{CheckResult, verdict};
use crate::engine::evaluator::Evaluator;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::BROKER_MODE;
use crate::questions::migration::stages::{STAGES, next_stage};
use crate::report::{Position, StageStatus, Verdict};
use crate::rules::prelude::*;
use crate::rules::quorum::voters::ANSWERS_AS_CONTROLLER;

/// Where the stage is, seen from the cluster:
///
/// - `Past`: a subject is ahead of the stage's milestone, and none is behind.
/// - `Current`: the stage has started, and the next one hasn't.
/// - `Future`: the stage hasn't started.
/// - `None`: unknown.
pub(crate) fn position(stage: &Stage, view: &ClusterView<'_>) -> Option<Position> {
    let milestone = stage.milestone.as_ref()?;
    let progress = ObservedProgress::read(view);
    if progress.is_any_ahead_of(milestone) && !progress.is_any_behind(milestone) {
        return Some(Position::Past);
    }
    if !progress.has_started(milestone)? {
        return Some(Position::Future);
    }
    let has_next_started = match next_stage(stage).and_then(|next| next.milestone.as_ref()) {
        Some(next) => progress.has_started(next)?,
        None => false,
    };
    if has_next_started {
        None
    } else {
        Some(Position::Current)
    }
}

/// The last stage that has certainly started.
pub(crate) fn last_started(view: &ClusterView<'_>) -> Option<&'static Stage> {
    let progress = ObservedProgress::read(view);
    STAGES
        .iter()
        .copied()
        .rev()
        .find(|stage| progress.has_certainly_started(stage))
}

/// The lowest and the highest value that a mode or a state can have.
#[derive(Clone, Copy)]
struct Bounds<T> {
    lower: T,
    upper: T,
}

impl<T: Copy + PartialOrd> Bounds<T> {
    /// `None` if the range has values on both sides of `target`.
    fn has_reached(self, target: T) -> Option<bool> {
        if self.lower >= target {
            Some(true)
        } else if self.upper < target {
            Some(false)
        } else {
            None
        }
    }
}

struct ObservedProgress {
    /// The mode of each expected broker. `None` if unknown.
    brokers: Vec<Option<Bounds<BrokerMode>>>,
    /// The migration state of the quorum. `None` if unknown.
    state: Option<Bounds<ZkMigrationState>>,
    /// Whether each known controller responds as a controller.
    controllers: Vec<Option<bool>>,
}

impl ObservedProgress {
    fn read(view: &ClusterView<'_>) -> Self {
        Self {
            brokers: Scope::ExpectedBrokers
                .resolve(view)
                .into_iter()
                .map(|broker| broker_mode(view, broker))
                .collect(),
            state: migration_state(view),
            controllers: Scope::Controllers
                .resolve(view)
                .into_iter()
                .map(|controller| responds_as_controller(view, controller))
                .collect(),
        }
    }

    /// Whether a broker or the quorum is certainly further than the milestone.
    fn is_any_ahead_of(&self, milestone: &Milestone) -> bool {
        self.brokers.iter().flatten().any(|mode| mode.lower > milestone.brokers)
            || self.state.is_some_and(|state| state.lower > milestone.state)
    }

    /// Whether a broker or the quorum has certainly not reached the milestone.
    fn is_any_behind(&self, milestone: &Milestone) -> bool {
        self.brokers.iter().flatten().any(|mode| mode.upper < milestone.brokers)
            || self.state.is_some_and(|state| state.upper < milestone.state)
    }

    /// Whether any subject has taken the step that leads to the milestone.
    fn has_started(&self, milestone: &Milestone) -> Option<bool> {
        if milestone.state == ZkMigrationState::PostMigration {
            // The last stage changes no broker, so only the state shows it.
            self.state?.has_reached(ZkMigrationState::PostMigration)
        } else if milestone.brokers == BrokerMode::Zookeeper {
            // The first stage changes no broker either. It starts with the first controller.
            any(self.controllers.iter().copied())
        } else {
            any(self.brokers.iter().map(|&mode| mode?.has_reached(milestone.brokers)))
        }
    }

    fn has_certainly_started(&self, stage: &Stage) -> bool {
        stage
            .milestone
            .as_ref()
            .is_some_and(|milestone| self.has_started(milestone) == Some(true))
    }
}

fn broker_mode(view: &ClusterView<'_>, broker: Subject) -> Option<Bounds<BrokerMode>> {
    let mode = BROKER_MODE.read(view, broker).ok()?;
    Some(Bounds {
        lower: mode.value,
        upper: mode.upper_bound(),
    })
}

fn migration_state(view: &ClusterView<'_>) -> Option<Bounds<ZkMigrationState>> {
    let state = MIGRATION_STATE.read(view, Subject::Quorum).ok()?;
    Some(Bounds {
        lower: state.value,
        upper: state.upper_bound(),
    })
}

fn responds_as_controller(view: &ClusterView<'_>, controller: Subject) -> Option<bool> {
    let response = ANSWERS_AS_CONTROLLER.read(view, controller).ok()?;
    Some(response.value)
}

/// One true value decides. Otherwise all values must be known, and there must be at least one.
fn any(values: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let values: Vec<Option<bool>> = values.collect();
    if values.contains(&Some(true)) {
        Some(true)
    } else if values.is_empty() || values.contains(&None) {
        None
    } else {
        Some(false)
    }
}

/// Evaluates the checks of the stage. `None` for a stage outside the migration.
pub(crate) fn stage_status(stage: &'static Stage, evaluator: &Evaluator<'_>) -> Option<StageStatus> {
    stage_status_from(stage, &evaluator.evaluate(stage.checks), &evaluator.view)
}

/// Like [`stage_status`], from results that can include other checks. Only the guards and the stage's checks count.
pub(crate) fn stage_status_from(stage: &Stage, results: &[CheckResult], view: &ClusterView<'_>) -> Option<StageStatus> {
    stage.milestone.as_ref()?;
    let decisive = results
        .iter()
        .filter(|result| counts_for(stage, result) && !result.may_hide_danger);
    let verdict = match verdict(decisive) {
        // A failed health check has skipped these doubts, but it doesn't count here.
        Verdict::Complete if results.iter().any(|result| result.may_hide_danger) => Verdict::Unknown,
        verdict => verdict,
    };
    Some(StageStatus {
        id: stage.id,
        number: stage.earlier().count() + 1,
        verdict,
        position: position(stage, view),
        next: next_stage(stage).map(|next| next.id),
    })
}

fn counts_for(stage: &Stage, result: &CheckResult) -> bool {
    result.check.is_guard() || stage.checks.iter().any(|check| check.id == result.check.id)
}
