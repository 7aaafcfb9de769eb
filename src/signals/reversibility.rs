//! Whether the cluster can still roll back to ZooKeeper.

use strum::IntoStaticStr;

use crate::facts::course::RollbackStep;
use crate::facts::migration_state::{MIGRATION_STATE, POST_MIGRATION_OBSERVED};
use crate::facts::rollback_step::rollback_step;
use crate::facts::subject::Subject;
use crate::facts::values::ZkMigrationState;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{DUAL_WRITE_ACTIVE, znodes};
use crate::signals::content::{LACKING_IN_ZOOKEEPER, unstorable};

/// Whether the cluster can roll back to ZooKeeper.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Rollback {
    Possible,
    /// ZooKeeper doesn't have the latest changes.
    Lossy,
    Impossible,
}

/// `None` if unknown, or if the migration hasn't begun.
pub fn rollback(view: &ClusterView<'_>) -> Option<Rollback> {
    if POST_MIGRATION_OBSERVED.truth(view, Subject::Quorum).is_proven() {
        return Some(Rollback::Impossible);
    }
    let Ok(state) = MIGRATION_STATE.read(view, Subject::Quorum) else {
        let is_on_the_way = znodes(view, "/migration").is_ok()
            && matches!(rollback_step(view), Ok(RollbackStep::DeleteZnodes | RollbackStep::LeaveMigration));
        return is_on_the_way.then_some(Rollback::Possible);
    };
    match (state.value, state.upper_bound()) {
        (ZkMigrationState::PreMigration, ZkMigrationState::PreMigration) => Some(Rollback::Possible),
        (ZkMigrationState::Migration, ZkMigrationState::Migration) => {
            let is_active = DUAL_WRITE_ACTIVE.read(view, Subject::Quorum).ok()?.value;
            let lacks_content =
                LACKING_IN_ZOOKEEPER.satisfies(view, Subject::Quorum, |count| count.value > 0).is_proven();
            let cannot_store = unstorable(view).is_some_and(|items| !items.is_empty());
            Some(if is_active && !lacks_content && !cannot_store { Rollback::Possible } else { Rollback::Lossy })
        }
        (ZkMigrationState::None | ZkMigrationState::PreMigration | ZkMigrationState::Migration, _) => None,
        (ZkMigrationState::PostMigration | ZkMigrationState::BornInKraft | ZkMigrationState::Kafka4, _) => {
            Some(Rollback::Impossible)
        }
    }
}
