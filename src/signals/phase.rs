//! Where the cluster is between ZooKeeper and KRaft.

use crate::signals::brokers::any_in_mode;
use crate::signals::configuration::has_not_started;
use crate::signals::migration_state::{may_be_migrating, migration_state};
use crate::signals::releases::NEWEST_LEVEL_FINALIZED;
use crate::signals::rollback_step::has_left_controllers;
use crate::signals::subject::Subject;
use crate::signals::values::{BrokerMode, Phase, ZkMigrationState};
use crate::signals::view::ClusterView;

impl ClusterView<'_> {
    pub(crate) fn phase(&self) -> Phase {
        *self.once.phase.get_or_init(|| determine(self))
    }
}

fn determine(view: &ClusterView<'_>) -> Phase {
    if has_not_started(view) {
        return Phase::OnZookeeper;
    }
    if has_left_controllers(view) {
        return Phase::GoingBack;
    }
    let has_migrated = match migration_state(view) {
        Ok(state) if state.value >= ZkMigrationState::PostMigration => state.value == ZkMigrationState::PostMigration,
        Ok(state) if state.upper_bound() < ZkMigrationState::PostMigration => return Phase::Migrating,
        _ if !may_be_migrating(view) && any_in_mode(view, BrokerMode::Kraft) => false,
        _ => return Phase::Unknown,
    };
    match NEWEST_LEVEL_FINALIZED.read(view, Subject::Quorum) {
        Ok(is_finalized) if !is_finalized.value => Phase::Upgrading { has_migrated },
        _ if has_migrated => Phase::Finalized,
        _ => Phase::OnKraft,
    }
}
