//! The changes that take a broker back to ZooKeeper.

use std::collections::BTreeMap;

use crate::facts::releases::metadata_version;
use crate::facts::zookeeper::given_address;
use crate::kafka::releases::metadata_version::level_name;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, AUTHORIZER, CONTROLLER_LISTENERS, MIGRATION_FLAG, PROTOCOL_MAP, PROTOCOL_VERSION,
    STANDARD_AUTHORIZER, ZOOKEEPER,
};
use crate::rules::prelude::*;
use crate::rules::settings::changes::{
    configurations, own_value, protocol_map, replace_unknown_authorizer, restore_zookeeper_login, with_entry,
};
use crate::rules::settings::duties::lines_for_duties;
use crate::rules::settings::reported::{BOOTSTRAP_SERVERS, VOTERS, broker_configs};

/// The default of `reserved.broker.max.id`. A ZooKeeper broker refuses a higher id while it could generate one.
const RESERVED_ID_MAX: NodeId = 1_000;

/// The changes with which a KRaft broker returns to migration mode in a rollback.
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
        let template = "No node reports zookeeper.connect, so compare it with a former properties \
            file. Also restore the TLS settings and the login for ZooKeeper from there.";
        change.cautions.push(Caution::requirement(
            "restore-zookeeper-settings",
            "node-reaches-peers",
            template,
        ));
    }
    restore_zookeeper_login(&mut change, view, broker);
    change.set.extend(lines_for_duties(view, broker));
    // A probe for stages doesn't read the configuration of KRaft brokers, but all nodes have the same authorizer.
    let authorizer = own_value(view, broker, AUTHORIZER);
    match authorizer.or_else(|| configurations(view).find_map(|configs| configs.reported(AUTHORIZER))) {
        Some("") => {}
        Some(ACL_AUTHORIZER | STANDARD_AUTHORIZER) => {
            change.set.insert(AUTHORIZER, Some(ACL_AUTHORIZER.to_owned()));
        }
        Some(other) => {
            let caution = Caution::requirement(
                "replace-authorizer",
                "plug-ins-load",
                "Replace {class} by its version for ZooKeeper.",
            );
            change.cautions.push(caution.with("class", other));
        }
        None => replace_unknown_authorizer(&mut change, "StandardAuthorizer", "AclAuthorizer"),
    }
    change
}

/// Like [`return_to_migration_mode`], for a broker that is down. Its file can be that of any mode.
pub(crate) fn start_in_migration_mode(view: &ClusterView<'_>, id: NodeId) -> ConfigChange {
    let mut change = return_to_migration_mode(view, Subject::Broker(id));
    change.rename.clear();
    change.remove.push("node.id");
    change.set.insert("broker.id", Some(id.to_string()));
    if id > RESERVED_ID_MAX {
        change
            .set
            .insert("broker.id.generation.enable", Some("false".to_owned()));
    }
    change
}

/// The change for a broker in migration mode that leaves the migration.
pub(crate) fn return_to_zookeeper(view: &ClusterView<'_>, broker: Subject) -> ConfigChange {
    let mut change = ConfigChange {
        remove: vec![MIGRATION_FLAG, VOTERS, CONTROLLER_LISTENERS],
        ..ConfigChange::default()
    };
    if own_value(view, broker, BOOTSTRAP_SERVERS).is_some_and(|servers| !servers.is_empty()) {
        change.remove.push(BOOTSTRAP_SERVERS);
    }
    let (Some(map), Some(listeners)) = (
        protocol_map(view, broker),
        own_value(view, broker, CONTROLLER_LISTENERS),
    ) else {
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
