//! What a rollback changes in the properties files and in ZooKeeper.

use std::collections::BTreeMap;

use crate::kafka::releases::metadata_version::level_name;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, AUTHORIZER, CONTROLLER_LISTENERS, MIGRATION_FLAG, PROTOCOL_MAP, STANDARD_AUTHORIZER, ZOOKEEPER,
};
use crate::probe::snapshot::{NodeId, Znodes};
use crate::remedies::Assignments;
use crate::remedies::ConfigChange;
use crate::remedies::caution::Caution;
use crate::remedies::config_changes::{
    configurations, own_value, protocol_map, replace_unknown_authorizer, restore_zookeeper_login, with_entry,
};
use crate::remedies::tool_command::ToolCommand;
use crate::remedies::zookeeper::{ELECTIONS_MAX, epoch_above, zookeeper_shell};
use crate::signals::configuration::broker_configs;
use crate::signals::control::is_controlled_by;
use crate::signals::quorum::{BOOTSTRAP_SERVERS, VOTERS};
use crate::signals::releases::metadata_version;
use crate::signals::rollback_step::{belongs_to_controllers, needs_migration_mode};
use crate::signals::subject::Subject;
use crate::signals::values::Control;
use crate::signals::view::ClusterView;
use crate::signals::zookeeper::{given_address, znodes};

const PROTOCOL_VERSION: &str = "inter.broker.protocol.version";
/// The default of `reserved.broker.max.id`. A ZooKeeper broker refuses a higher id while it could generate one.
const RESERVED_ID_MAX: NodeId = 1_000;

/// For a KRaft broker in the rollback.
pub(crate) fn return_to_migration_mode(view: &ClusterView<'_>, broker: Subject) -> ConfigChange {
    let reported = configurations(view).find_map(|configs| configs.value(ZOOKEEPER));
    let zookeeper = reported.or_else(|| given_address(view)).map(ToOwned::to_owned);
    // The controllers reject a broker with another version.
    let version = metadata_version(view).map(|level| level_name(level).split(' ').take(1).collect());
    let version = version.or_else(|| Some(broker_configs(view).ok()?.value(PROTOCOL_VERSION)?.to_owned()));
    let mut change = ConfigChange {
        set: Assignments::from_iter([
            (MIGRATION_FLAG, Some("true".to_owned())),
            (ZOOKEEPER, zookeeper),
            (PROTOCOL_VERSION, version),
        ]),
        rename: BTreeMap::from([("node.id", "broker.id")]),
        remove: vec!["process.roles"],
        ..ConfigChange::default()
    };
    if reported.is_none() {
        let template = "No node reports zookeeper.connect, so compare it with a former properties file. Also restore \
            the TLS settings and the login for ZooKeeper from there.";
        change.cautions.push(Caution::new("restore-zookeeper-settings", template));
    }
    restore_zookeeper_login(&mut change, view, broker);
    // A probe for stages doesn't read the configuration of KRaft brokers, but all nodes have the same authorizer.
    let authorizer = own_value(view, broker, AUTHORIZER);
    match authorizer.or_else(|| configurations(view).find_map(|configs| configs.reported(AUTHORIZER))) {
        Some("") => {}
        Some(ACL_AUTHORIZER | STANDARD_AUTHORIZER) => {
            change.set.insert(AUTHORIZER, Some(ACL_AUTHORIZER.to_owned()));
        }
        Some(other) => {
            let caution = Caution::new("replace-authorizer", "Replace {class} by its version for ZooKeeper.");
            change.cautions.push(caution.with("class", other));
        }
        None => replace_unknown_authorizer(&mut change, "StandardAuthorizer", "AclAuthorizer"),
    }
    change
}

/// For a broker that is down. Its file can be that of any mode, so the result doesn't depend on it.
pub(crate) fn start_in_rollback(view: &ClusterView<'_>, id: NodeId) -> ConfigChange {
    let mut change = return_to_migration_mode(view, Subject::Broker(id));
    change.rename.clear();
    change.remove.push("node.id");
    change.set.insert("broker.id", Some(id.to_string()));
    if id > RESERVED_ID_MAX {
        change.set.insert("broker.id.generation.enable", Some("false".to_owned()));
    }
    if !needs_migration_mode(view) {
        change.set.remove(MIGRATION_FLAG);
        change.remove.extend([MIGRATION_FLAG, VOTERS, BOOTSTRAP_SERVERS, CONTROLLER_LISTENERS]);
    }
    change
}

/// For a broker in migration mode that leaves the migration.
pub(crate) fn return_to_zookeeper(view: &ClusterView<'_>, broker: Subject) -> ConfigChange {
    let mut change =
        ConfigChange { remove: vec![MIGRATION_FLAG, VOTERS, CONTROLLER_LISTENERS], ..ConfigChange::default() };
    if own_value(view, broker, BOOTSTRAP_SERVERS).is_some_and(|servers| !servers.is_empty()) {
        change.remove.push(BOOTSTRAP_SERVERS);
    }
    let (Some(map), Some(listeners)) = (protocol_map(view, broker), own_value(view, broker, CONTROLLER_LISTENERS))
    else {
        change.set.insert(PROTOCOL_MAP, None);
        return change;
    };
    let without = |map: String, listener: &str| with_entry(&map, listener.trim(), "").trim_end_matches(',').to_owned();
    match listeners.split(',').fold(map.to_owned(), without) {
        remaining if remaining.is_empty() => change.remove.push(PROTOCOL_MAP),
        remaining => change.set.insert(PROTOCOL_MAP, Some(remaining)),
    }
    change
}

/// The commands that make a broker the controller, once all KRaft controllers are stopped. Empty if a broker is the
/// controller.
pub fn commands_to_leave_controllers(view: &ClusterView<'_>) -> Vec<ToolCommand> {
    let delete = |path| zookeeper_shell(view, &["delete", path]);
    let znodes = match znodes(view, "/controller") {
        Ok((znodes, _)) if belongs_to_controllers(znodes) => znodes,
        Err(_) if !is_controlled_by(view, Control::Broker) => return vec![delete("/controller"), delete("/migration")],
        _ => return Vec::new(),
    };
    let epoch = higher_epoch(znodes, view).map(|epoch| epoch.to_string());
    let set_epoch = epoch.map(|epoch| zookeeper_shell(view, &["set", "/controller_epoch", &epoch]));
    let deletions = [znodes.controller.map(|_| delete("/controller")), znodes.migration.map(|_| delete("/migration"))];
    set_epoch.into_iter().chain(deletions.into_iter().flatten()).collect()
}

/// The new value of `/controller_epoch`, if the present one is too low. The state of each partition has the epoch of the
/// KRaft controller that changed it last, and a controller can't change the state of a later epoch (KAFKA-20488).
fn higher_epoch(znodes: &Znodes, view: &ClusterView<'_>) -> Option<i32> {
    let of_quorum = view.live_leader().ok().map(|leader| leader.quorum_info.epoch);
    let of_controller = znodes.controller.map(|znode| znode.kraft_epoch);
    let of_migration = znodes.migration.and_then(|znode| znode.controller_epoch);
    let newest = [of_quorum, of_controller, of_migration].into_iter().flatten().max()?;
    (znodes.controller_epoch? < newest.saturating_add(ELECTIONS_MAX)).then(|| epoch_above(newest))
}
