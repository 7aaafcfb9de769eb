//! What each stage of the migration requires.
//!
//! Checks use lower bounds, so a stage stays complete after the cluster has moved on.

pub mod brokers_in_migration;
pub mod brokers_migrated;
pub mod finalized;
pub mod quorum_provisioned;

use crate::framework::step::Stage;
use crate::questions::migration::stages::brokers_in_migration::BROKERS_IN_MIGRATION;
use crate::questions::migration::stages::brokers_migrated::BROKERS_MIGRATED;
use crate::questions::migration::stages::finalized::FINALIZED;
use crate::questions::migration::stages::quorum_provisioned::QUORUM_PROVISIONED;

/// The stages, in the order of a migration.
pub static STAGES: &[&Stage] = &[
    &QUORUM_PROVISIONED,
    &BROKERS_IN_MIGRATION,
    &BROKERS_MIGRATED,
    &FINALIZED,
];

pub(crate) fn next_stage(stage: &Stage) -> Option<&'static Stage> {
    STAGES.iter().copied().skip_while(|other| other.id != stage.id).nth(1)
}
