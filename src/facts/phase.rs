//! Where the cluster is between ZooKeeper and KRaft.

use crate::facts::course::Sign;
use crate::facts::migration_state::{may_be_migrating, migration_state};
use crate::facts::mode::{BROKER_MODE, any_in_mode, uses_plain_zookeeper};
use crate::facts::releases::NEWEST_LEVEL_FINALIZED;
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, Phase, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::znodes;
use crate::probe::snapshot::{NodeId, NodeKind};

impl ClusterView<'_> {
    pub(crate) fn phase(&self) -> Phase {
        *self.once.phase.get_or_init(|| determine(self))
    }
}

fn determine(view: &ClusterView<'_>) -> Phase {
    if has_not_started(view) {
        return Phase::OnZookeeper;
    }
    if view.direction().shows(Sign::ZnodesDeleted) {
        return Phase::GoingBack;
    }
    let has_migrated = match migration_state(view) {
        Ok(state) if state.value >= ZkMigrationState::PostMigration => state.value == ZkMigrationState::PostMigration,
        Ok(state) if state.upper_bound() < ZkMigrationState::PostMigration => return Phase::Migrating,
        _ if !may_be_migrating(view) && any_in_mode(view, BrokerMode::Kraft).is_proven() => false,
        _ => return Phase::Unknown,
    };
    match NEWEST_LEVEL_FINALIZED.read(view, Subject::Quorum) {
        Ok(is_finalized) if !is_finalized.value => Phase::Upgrading { has_migrated },
        _ if has_migrated => Phase::Finalized,
        _ => Phase::OnKraft,
    }
}

/// Whether every broker uses ZooKeeper without the migration flag, no controller responds, and none has been running.
/// A broker that is down counts only if its mode could be another one.
fn has_not_started(view: &ClusterView<'_>) -> bool {
    // This cheap test comes first, because the rest reads the mode of every broker.
    if view.any_responds(NodeKind::Controller) {
        return false;
    }
    let has_controllers = view.probe.nodes_of(NodeKind::Controller).next().is_some();
    let (responding, others): (Vec<&NodeId>, Vec<&NodeId>) = view
        .known_brokers
        .iter()
        .partition(|id| BROKER_MODE.read(view, Subject::Broker(**id)).is_ok());
    // Controllers create this znode when they start, and brokers can't run KRaft without them.
    let migration_znode = znodes(view, "/migration").map(|(znodes, _)| znodes.migration);
    let is_excluded = !has_controllers || matches!(migration_znode, Ok(None));
    // An offset means that an earlier attempt has migrated the metadata.
    let have_started = has_controllers && matches!(migration_znode, Ok(Some(znode)) if znode.offset == Some(-1));
    !responding.is_empty()
        && responding
            .into_iter()
            .all(|id| uses_plain_zookeeper(view, *id).is_proven())
        && (others.is_empty() || is_excluded)
        && !have_started
}
