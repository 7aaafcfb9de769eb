//! The chapter of Kafka's documentation that a check belongs to.

use crate::framework::check::Check;
use crate::framework::step::{Health, Stage};
use crate::questions::health::node::NODE_CHECKS;
use crate::questions::{GATES, every_stage, restart};
use crate::rules::cluster_id::OTHER_CLUSTER;
use crate::rules::documentation::{CONTROLLER_CHANGES, CONTROLLERS, MIGRATION, MONITORING, RESTARTS};
use crate::rules::health::health_checks_except;
use crate::rules::lasting::lasting_checks;
use crate::rules::quorum::split::SEPARATE_QUORUMS;

pub(super) fn of_stage(stage: &Stage) -> Option<&'static str> {
    if stage.milestone.is_some() {
        MIGRATION
    } else {
        CONTROLLER_CHANGES
    }
}

/// A check that several questions share belongs to the most general one.
pub(super) fn of_check(check: &Check) -> Option<&'static str> {
    let has_it = |checks: &[Check]| checks.iter().any(|other| other.id == check.id);
    if check.is_guard() {
        return if [OTHER_CLUSTER.id, SEPARATE_QUORUMS.id].contains(&check.id) {
            CONTROLLERS
        } else {
            MIGRATION
        };
    }
    if health_checks_except(&[Health::DualWrite]).any(|other| other.id == check.id) || has_it(NODE_CHECKS) {
        return MONITORING;
    }
    if let Some(stage) = every_stage().find(|stage| has_it(stage.checks)) {
        return of_stage(stage);
    }
    let gates = [&restart::GATE].into_iter().chain(GATES.iter().copied());
    let mut steps = gates.flat_map(|gate| gate.steps.all().iter().map(move |step| (gate, step)));
    let of_step = steps.find(|(_, step)| {
        step.lists(check)
            || has_it(step.done)
            || step
                .turn
                .is_some_and(|turn| turn.checks().any(|other| other.id == check.id))
    });
    let is_of_migration = lasting_checks()
        .chain(Health::DualWrite.checks())
        .any(|other| other.id == check.id);
    of_step.map_or(if is_of_migration { MIGRATION } else { RESTARTS }, |(gate, _)| {
        gate.documentation
    })
}
