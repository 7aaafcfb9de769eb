//! Position of the cluster relative to a stage. Depends on broker modes and the migration state, never on a verdict.

use crate::engine::check_result::{CheckResult, verdict};
use crate::engine::evaluator::Evaluator;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::BROKER_MODE;
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::framework::scope::Scope;
use crate::framework::step::{Milestone, Stage};
use crate::questions::migration::stages::{STAGES, next_stage};
use crate::report::{Position, StageStatus, Verdict};
use crate::rules::quorum::voters::ANSWERS_AS_CONTROLLER;

/// - `Past`: a subject is ahead of the stage's targets, and none is behind.
/// - `Current`: the stage has started, and the next one hasn't.
/// - `Future`: the stage hasn't started.
/// - `None`: unknown.
pub(crate) fn position(stage: &Stage, view: &ClusterView<'_>) -> Option<Position> {
    let step = stage.milestone.as_ref()?;
    let progress = ObservedProgress::read(view);
    let (is_ahead, is_behind) = progress.around(step);
    if is_ahead && !is_behind {
        return Some(Position::Past);
    }
    let next_started = next_stage(stage)
        .and_then(|next| next.milestone.as_ref())
        .map_or(Some(false), |step| progress.begun(step));
    match (progress.begun(step), next_started) {
        (Some(true), Some(false)) => Some(Position::Current),
        (Some(false), _) => Some(Position::Future),
        _ => None,
    }
}

/// The last stage that has certainly started.
pub(crate) fn last_started(view: &ClusterView<'_>) -> Option<&'static Stage> {
    let progress = ObservedProgress::read(view);
    let has_started = |stage: &&Stage| {
        stage
            .milestone
            .as_ref()
            .is_some_and(|step| progress.begun(step) == Some(true))
    };
    STAGES.iter().copied().rev().find(has_started)
}

struct ObservedProgress {
    /// Lowest and highest possible mode of each expected broker. `None` if unknown.
    brokers: Vec<Option<(BrokerMode, BrokerMode)>>,
    state: Option<(ZkMigrationState, ZkMigrationState)>,
    /// Whether each known controller responds as a controller.
    controllers: Vec<Option<bool>>,
}

impl ObservedProgress {
    fn read(view: &ClusterView<'_>) -> Self {
        let mode = |subject| {
            BROKER_MODE
                .read(view, subject)
                .ok()
                .map(|mode| (mode.value, mode.upper_bound()))
        };
        let responds = |subject| {
            ANSWERS_AS_CONTROLLER
                .read(view, subject)
                .ok()
                .map(|response| response.value)
        };
        Self {
            brokers: Scope::ExpectedBrokers.resolve(view).into_iter().map(mode).collect(),
            state: MIGRATION_STATE
                .read(view, Subject::Quorum)
                .ok()
                .map(|state| (state.value, state.upper_bound())),
            controllers: Scope::Controllers.resolve(view).into_iter().map(responds).collect(),
        }
    }

    /// Whether any known subject is ahead of this step, and whether any is behind.
    fn around(&self, step: &Milestone) -> (bool, bool) {
        let (broker, state) = (step.brokers, step.state);
        let modes = || self.brokers.iter().flatten();
        let is_ahead = modes().any(|(lower, _)| *lower > broker) || self.state.is_some_and(|(lower, _)| lower > state);
        let is_behind = modes().any(|(_, upper)| *upper < broker) || self.state.is_some_and(|(_, upper)| upper < state);
        (is_ahead, is_behind)
    }

    /// Whether any subject has taken this step.
    fn begun(&self, step: &Milestone) -> Option<bool> {
        let has_mode = |mode: &Option<_>| mode.and_then(|(lower, upper)| reached(lower, upper, step.brokers));
        match (step.state, step.brokers) {
            (ZkMigrationState::PostMigration, _) => self
                .state
                .and_then(|(lower, upper)| reached(lower, upper, ZkMigrationState::PostMigration)),
            (_, BrokerMode::Zookeeper) => any(self.controllers.iter().copied()),
            _ => any(self.brokers.iter().map(has_mode)),
        }
    }
}

fn reached<T: Copy + PartialOrd>(lower: T, upper: T, target: T) -> Option<bool> {
    if lower >= target {
        Some(true)
    } else {
        (upper < target).then_some(false)
    }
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

/// `None` for a stage outside the migration.
pub(crate) fn stage_status(stage: &'static Stage, evaluator: &Evaluator<'_>) -> Option<StageStatus> {
    stage_status_from(stage, &evaluator.evaluate(stage.checks), &evaluator.view)
}

/// Like [`stage_status`], from results that can include other checks. Only the guards and the stage's checks count.
pub(crate) fn stage_status_from(stage: &Stage, results: &[CheckResult], view: &ClusterView<'_>) -> Option<StageStatus> {
    stage.milestone.as_ref()?;
    let own = results
        .iter()
        .filter(|it| it.check.is_guard() || stage.checks.iter().any(|check| check.id == it.check.id));
    let verdict = match verdict(own.filter(|it| !it.is_doubt)) {
        // A failed health check has skipped these doubts, but it doesn't count here.
        Verdict::Complete if results.iter().any(|it| it.is_doubt) => Verdict::Unknown,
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
