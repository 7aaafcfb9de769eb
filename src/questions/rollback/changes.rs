//! What a rollback changes in the properties files and in ZooKeeper.

use crate::facts::control::is_controlled_by;
use crate::facts::rollback_step::{belongs_to_controllers, needs_migration_mode};
use crate::facts::zookeeper::znodes;
use crate::kafka::server_properties::settings::{CONTROLLER_LISTENERS, MIGRATION_FLAG};
use crate::probe::snapshot::Znodes;
use crate::rules::prelude::*;
use crate::rules::settings::reported::{BOOTSTRAP_SERVERS, VOTERS};
use crate::rules::settings::zookeeper_mode::start_in_migration_mode;
use crate::rules::zookeeper::commands::{ELECTIONS_MAX, epoch_above, zookeeper_shell};

/// The change for a broker that is down. Its file can be that of any mode, so the result doesn't depend on the file.
pub(crate) fn start_in_rollback(view: &ClusterView<'_>, id: NodeId) -> ConfigChange {
    let mut change = start_in_migration_mode(view, id);
    if !needs_migration_mode(view) {
        change.set.remove(MIGRATION_FLAG);
        change
            .remove
            .extend([MIGRATION_FLAG, VOTERS, BOOTSTRAP_SERVERS, CONTROLLER_LISTENERS]);
    }
    change
}

/// The commands that make a broker the controller, once all KRaft controllers are stopped. Empty if a broker is the
/// controller.
pub fn commands_to_leave_controllers(view: &ClusterView<'_>) -> Vec<ToolCommand> {
    let delete = |path| zookeeper_shell(view, &["delete", path]);
    let znodes = match znodes(view, "/controller") {
        Ok((znodes, _)) if belongs_to_controllers(znodes) => znodes,
        Err(_) if !is_controlled_by(view, Control::Broker).is_proven() => {
            return vec![delete("/controller"), delete("/migration")];
        }
        _ => return Vec::new(),
    };
    let epoch = higher_epoch(znodes, view).map(|epoch| epoch.to_string());
    let set_epoch = epoch.map(|epoch| zookeeper_shell(view, &["set", "/controller_epoch", &epoch]));
    let deletions = [
        znodes.controller.map(|_| delete("/controller")),
        znodes.migration.map(|_| delete("/migration")),
    ];
    set_epoch.into_iter().chain(deletions.into_iter().flatten()).collect()
}

/// The new value of `/controller_epoch`, if the present one is too low. The state of each partition has the epoch of
/// the KRaft controller that changed it last, and a controller can't change the state of a later epoch (KAFKA-20488).
fn higher_epoch(znodes: &Znodes, view: &ClusterView<'_>) -> Option<i32> {
    let of_quorum = view.live_leader().ok().map(|leader| leader.quorum_info.epoch);
    let of_controller = znodes.controller.map(|znode| znode.kraft_epoch);
    let of_migration = znodes.migration.and_then(|znode| znode.controller_epoch);
    let newest = [of_quorum, of_controller, of_migration].into_iter().flatten().max()?;
    (znodes.controller_epoch? < newest.saturating_add(ELECTIONS_MAX)).then(|| epoch_above(newest))
}
