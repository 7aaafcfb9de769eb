//! What kraft-check answers, with a folder for each area. The command line, its help, MCP and `explain` read [`GATES`].

pub(crate) mod cold_start;
pub mod doctor;
pub mod health;
pub mod membership;
pub mod migration;
pub mod other_restarts;
pub mod plan;
pub mod restart;
pub mod rollback;
pub mod rolling_restart;

pub mod second_probe;
pub mod since;
#[cfg(test)]
mod tests;
mod unattended_start;
pub mod upgrade;
pub mod wait;

use std::collections::BTreeSet;

use crate::engine::addendum::Addendum;
use crate::engine::coverage::Coverage;
use crate::engine::gate::{Arguments, Gate, GateQuery};
use crate::engine::gate_answer::answer;
use crate::framework::check::{Check, unique};
use crate::framework::notice::{self, Notice};
use crate::framework::step::{Stage, Step};
use crate::probe::ContentPlan;
use crate::probe::snapshot::{Snapshot, Waiver};
use crate::questions::health::cluster::health_coverage;
use crate::questions::health::node::NODE_CHECKS;
use crate::questions::health::restarted::RESTARTED_CHECKS;
use crate::questions::membership::dynamic_quorum::QUORUM_DYNAMIC;
use crate::questions::migration::position::stage_status;
use crate::questions::migration::stages::STAGES;
use crate::questions::since::RECORDED_TOPICS_KEPT;
use crate::questions::upgrade::patch::PATCH_KNOWN;
use crate::report::Report;
use crate::rules::brokers::other_listeners::LISTENERS_NOT_CHECKED;
use crate::rules::guards::GUARDS;
use crate::rules::health::health_checks;
use crate::rules::lasting::lasting_checks;
use crate::rules::notices::NOTICES;
use crate::rules::protective::PROTECTIVE;
use crate::rules::purposes;
use crate::rules::replicas::stray_records::NO_REPLACED_PARTITION;
use crate::rules::restarts::interruptions::STOP_NOTICES;
use crate::rules::restarts::start::START_CHECKS;
use crate::rules::restarts::turn::STEP_RESTARTS;
use crate::rules::server_file::checks as server_file;
use crate::rules::server_file::delivery;

/// All gates, in the order in which the help lists them.
pub static GATES: &[&Gate] = &[
    &migration::gates::QUORUM_PROVISIONED,
    &migration::gates::BROKERS_IN_MIGRATION,
    &migration::gates::BROKERS_MIGRATED,
    &migration::gates::FINALIZED,
    &rollback::gate::GATE,
    &restart::GATE,
    &upgrade::gates::UPGRADE,
    &upgrade::gates::FINALIZE_UPGRADE,
    &membership::controllers::ADD,
    &membership::controllers::REMOVE,
    &membership::controllers::REPLACE,
    &membership::remove_broker::GATE,
];

/// Whether the step of this gate may be taken now.
pub fn ask(gate: &'static Gate, arguments: &Arguments, snapshot: &Snapshot) -> Report {
    ask_with(gate, arguments, Addendum::default(), snapshot)
}

pub fn ask_with(gate: &'static Gate, arguments: &Arguments, addendum: Addendum, snapshot: &Snapshot) -> Report {
    let query = GateQuery::new(gate, arguments, snapshot);
    let coverage = gate.stage.map(|stage| Coverage {
        stage: stage_status(stage, &query.evaluator),
        ..health_coverage().after(stage.checks)
    });
    answer(&query, arguments, coverage.unwrap_or_default(), addendum)
}

/// What a probe must read for this question, beyond the last one.
pub fn content_for_gate(gate: &'static Gate, arguments: &Arguments, snapshot: &Snapshot) -> ContentPlan {
    GateQuery::new(gate, arguments, snapshot).missing_content()
}

/// The stages of the migration, and then the others.
pub fn every_stage() -> impl Iterator<Item = &'static Stage> {
    STAGES.iter().copied().chain([&QUORUM_DYNAMIC])
}

/// Every check of a stage, of health and of a gate, once. A check that has the id of a guard is left out.
pub fn every_check() -> Vec<&'static Check> {
    unique(every_variant().filter(|check| GUARDS.iter().all(|guard| guard.id != check.id)))
}

/// The values of `--accept` that name no node and no flaw.
pub fn every_waiver() -> impl Iterator<Item = Waiver> {
    /// These belong to an objection, or only state a fact.
    const WITHOUT_CHECK: [&str; 8] = [
        "broker-has-session",
        "directories-moved",
        "may-restart",
        "metadata-lost",
        "old-clients",
        "restart-anyway",
        "soak-attempt-not-checked",
        "soak-shortened",
    ];
    let of_checks = every_variant().filter_map(Check::waiver);
    BTreeSet::from_iter(of_checks.chain(WITHOUT_CHECK.map(Waiver::Id))).into_iter()
}

/// Several lists can have a check with the same id, each with its own condition and risk.
pub(crate) fn every_variant() -> impl Iterator<Item = &'static Check> {
    let of_stages = STAGES
        .iter()
        .flat_map(|stage| stage.checks)
        .chain(health_checks())
        .chain(QUORUM_DYNAMIC.checks);
    let of_steps = every_step().flat_map(|step| {
        step.done
            .iter()
            .chain(step.own_checks())
            .chain(step.turn.iter().flat_map(|turn| turn.checks()))
    });
    let before_stops = every_step().flat_map(Step::stop_checks).map(|it| it.check);
    let others = [
        &RECORDED_TOPICS_KEPT,
        purposes::of_missing_data(),
        &STEP_RESTARTS,
        &PATCH_KNOWN,
        &other_restarts::NO_OTHER_RESTART,
        &migration::soak::SOAK_PERIOD_SET,
        &NO_REPLACED_PARTITION,
        purposes::of_installed_file(),
    ];
    let others = others
        .into_iter()
        .chain(START_CHECKS)
        .chain(PROTECTIVE)
        .chain(server_file::GROUPS.into_iter().flatten());
    of_stages
        .chain(NODE_CHECKS)
        .chain(RESTARTED_CHECKS)
        .chain(of_steps)
        .chain(before_stops)
        .chain(others)
        .chain(delivery::CHECKS)
        .chain(lasting_checks())
}

/// Every notice, once.
pub fn every_notice() -> Vec<&'static Notice> {
    let of_questions = health_coverage()
        .notices
        .into_iter()
        .chain(every_step().flat_map(|step| step.notices));
    let of_snapshots = since::NOTICES.iter().chain([
        &migration::soak::ATTEMPT_NOT_CHECKED,
        &other_restarts::RESTARTS_NOT_WATCHED,
    ]);
    notice::unique(
        NOTICES
            .iter()
            .chain(of_questions)
            .chain(STOP_NOTICES)
            .chain([&LISTENERS_NOT_CHECKED])
            .chain(server_file::NOTICES)
            .chain(of_snapshots),
    )
}

fn every_step() -> impl Iterator<Item = &'static Step> {
    GATES
        .iter()
        .copied()
        .chain([&rolling_restart::GATE])
        .flat_map(|gate| gate.steps.all())
        .copied()
}
