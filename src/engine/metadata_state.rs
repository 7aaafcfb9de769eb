//! Where the metadata of a migration is, and whether ZooKeeper still gets a copy.

use crate::engine::check_result::fails;
use crate::facts::migration_state::migration_state;
use crate::facts::subject::Subject;
use crate::facts::values::{Phase, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::framework::check::Check;
use crate::report::metadata_state::MetadataState;
use crate::report::summary::Clause;
use crate::rules::purposes;
use crate::rules::zookeeper::dual_write::WRITES_ADVANCE;

/// `None` if the state is unknown, or if the cluster isn't in a migration.
pub(crate) fn metadata_state(view: &ClusterView<'_>) -> Option<MetadataState> {
    let state = migration_state(view)
        .ok()
        .filter(|state| state.value == state.upper_bound())?;
    match (view.phase(), state.value) {
        (Phase::Migrating, ZkMigrationState::PreMigration) => Some(MetadataState::NotMigrated),
        (Phase::Migrating, ZkMigrationState::Migration) => Some(dual_write(view)),
        (Phase::Migrating | Phase::Finalized, ZkMigrationState::PostMigration) => Some(MetadataState::Finalized),
        _ => None,
    }
}

/// Appends the state of the metadata, because a count of nodes doesn't say whether Kafka has done its part.
pub(crate) fn with_state(clause: Clause, state: Option<MetadataState>) -> Clause {
    match state.and_then(MetadataState::sentence) {
        Some(sentence) => Clause::new(format!("{}. {sentence}", clause.text)),
        None => clause,
    }
}

fn dual_write(view: &ClusterView<'_>) -> MetadataState {
    if !failures_of_dual_write(view).is_empty() {
        MetadataState::DualWriteFails
    } else if WRITES_ADVANCE.truth(view, Subject::Quorum).is_proven() {
        MetadataState::DualWriteWorks
    } else {
        MetadataState::DualWriteUnknown
    }
}

/// The failing checks behind [`MetadataState::DualWriteFails`].
pub(crate) fn failures_of_dual_write(view: &ClusterView<'_>) -> Vec<&'static Check> {
    let has_failed = |check: &&'static Check| {
        let mut subjects = check.scope.resolve(view).into_iter();
        subjects.any(|subject| fails(check, view, subject))
    };
    purposes::OF_DUAL_WRITE.iter().filter(has_failed).collect()
}
