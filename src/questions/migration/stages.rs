//! Defines what each stage of the migration requires.
//!
//! Checks use lower bounds, so a stage stays complete after the cluster has moved on.

pub mod brokers_in_migration;
pub mod brokers_migrated;
pub mod finalized;
pub mod quorum_provisioned;

use crate::checks::health::HEALTH;
use crate::checks::step::{Stage, Step};
use crate::checks::{Check, unique};
use crate::questions::membership::dynamic_quorum::QUORUM_DYNAMIC;
use crate::questions::migration::stages::brokers_in_migration::BROKERS_IN_MIGRATION;
use crate::questions::migration::stages::brokers_migrated::BROKERS_MIGRATED;
use crate::questions::migration::stages::finalized::FINALIZED;
use crate::questions::migration::stages::quorum_provisioned::QUORUM_PROVISIONED;

/// In the order of a migration.
pub static STAGES: &[Stage] = &[QUORUM_PROVISIONED, BROKERS_IN_MIGRATION, BROKERS_MIGRATED, FINALIZED];

pub fn all() -> impl Iterator<Item = &'static Stage> {
    STAGES.iter().chain([&HEALTH, &QUORUM_DYNAMIC])
}

/// The stages that come before this one.
pub(crate) fn earlier(stage: &Stage) -> &'static [Stage] {
    let index = STAGES.iter().position(|other| other.id == stage.id);
    STAGES.split_at(index.unwrap_or_default()).0
}

/// The stage that follows this one.
pub(crate) fn next(stage: &Stage) -> Option<&'static Stage> {
    STAGES.iter().skip_while(|other| other.id != stage.id).nth(1)
}

/// Removes duplicate ids. The first check wins, so a condition in a later stage doesn't narrow it.
#[must_use]
pub fn checks_of(tables: impl IntoIterator<Item = &'static Stage>) -> Vec<&'static Check> {
    unique(tables.into_iter().flat_map(|table| table.checks))
}

/// The previous checks, those of the gate, and the health checks that its steps need.
#[must_use]
pub fn checks_of_gate(previous: Option<&'static Stage>, gate: &'static Step) -> Vec<&'static Check> {
    let is_needed = |check: &&Check| gate.health.iter().any(|ids| ids.contains(&check.id));
    let health = HEALTH.checks.iter().filter(is_needed);
    unique(previous.into_iter().flat_map(|stage| stage.checks).chain(gate.checks).chain(health))
}
