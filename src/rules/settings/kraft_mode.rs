//! What a node needs in its properties file to run in KRaft mode.

use crate::facts::mode::running_mode;
use crate::kafka::model::DYNAMIC_BROKER_CONFIG;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, AUTHORIZER, CONTROL_PLANE_LISTENER, LISTENERS, MIGRATION_FLAG, STANDARD_AUTHORIZER, ZOOKEEPER,
};
use crate::probe::node::ADVERTISED_LISTENERS;
use crate::rules::commands::{alter, bootstrap_server};
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;
use crate::rules::settings::changes::{
    controller_listener, enter_migration_mode, own_configs, own_value, quorum_member, replace_unknown_authorizer,
    without_entry,
};
use crate::rules::settings::dynamic::add_lines;
use crate::rules::settings::reported::dynamic_passwords;
use crate::rules::settings::retention::{add_retention, replace_units};

/// The changes with which a broker in migration mode moves to KRaft.
pub fn move_to_kraft(view: &ClusterView<'_>, broker: Subject) -> ConfigChange {
    let mut change = leave_zookeeper(view, broker);
    change.set.insert("process.roles", Some("broker".to_owned()));
    change.rename.insert("broker.id", "node.id");
    change.remove.push("inter.broker.protocol.version");
    // Kafka refuses this property in KRaft mode. Removing a property that isn't there does no harm.
    if own_value(view, broker, CONTROL_PLANE_LISTENER) != Some("") {
        change.remove.push(CONTROL_PLANE_LISTENER);
    }
    change.set.extend(add_lines(view, broker).set);
    replace_units(&mut change, view, broker);
    change.set.extend(add_retention(view, broker).set);
    let configs = own_configs(view, broker);
    if let Some(configs) = configs.filter(|it| it.source(ADVERTISED_LISTENERS) == Some(DYNAMIC_BROKER_CONFIG)) {
        change.set.insert(
            ADVERTISED_LISTENERS,
            configs.value(ADVERTISED_LISTENERS).map(ToOwned::to_owned),
        );
        change
            .cautions
            .extend(broker.id().map(|id| delete_dynamic_listeners(view, id)));
    }
    drop_shared_control_plane(&mut change, view, broker);
    change.cautions.push(add_passwords(view, broker));
    change
}

/// The control plane can have the name of the controllers' listener, as with Strimzi. A KRaft broker exits if it still
/// listens under that name.
fn drop_shared_control_plane(change: &mut ConfigChange, view: &ClusterView<'_>, broker: Subject) {
    let Some((name, _)) = quorum_member(view).and_then(controller_listener) else {
        return;
    };
    if !own_value(view, broker, CONTROL_PLANE_LISTENER).is_some_and(|own| own.eq_ignore_ascii_case(name)) {
        return;
    }
    for setting in [LISTENERS, ADVERTISED_LISTENERS] {
        let current = match (change.set.get(setting), NextFile::of(view, broker)) {
            (Some(changed), _) => changed.as_deref(),
            (None, Some(file)) => file.settings.value(setting),
            (None, None) => own_value(view, broker, setting),
        };
        if let Some(current) = current.filter(|it| !it.is_empty()) {
            change.set.insert(setting, Some(without_entry(current, name)));
        }
    }
}

/// The changes with which a broker moves to KRaft after the finalization, even if its file is from before the
/// migration.
pub(crate) fn skip_to_kraft(view: &ClusterView<'_>, broker: Subject) -> ConfigChange {
    let mut change = move_to_kraft(view, broker);
    if running_mode(view, broker) == Some(Mode::Zookeeper) {
        let ConfigChange { mut set, cautions, .. } = enter_migration_mode(view, broker);
        set.remove(MIGRATION_FLAG);
        change.set.extend(set);
        change
            .cautions
            .extend(cautions.into_iter().filter(|caution| caution.nodes.is_empty()));
    }
    change
}

fn add_passwords(view: &ClusterView<'_>, broker: Subject) -> Caution {
    const ID: &str = "add-dynamic-passwords";
    let names: Vec<String> = dynamic_passwords(view, broker)
        .into_iter()
        .map(ToOwned::to_owned)
        .collect();
    if names.is_empty() {
        return Caution::background(
            ID,
            "A KRaft broker needs its passwords in the file, also those from kafka-configs.sh.",
        );
    }
    let template = "Make sure that the file has {names}, because a KRaft broker starts without its dynamic passwords.";
    Caution::requirement(ID, "file-fits-cluster", template).with("names", join_first(&names, usize::MAX))
}

fn delete_dynamic_listeners(view: &ClusterView<'_>, id: NodeId) -> Caution {
    let template = "First delete the dynamic advertised.listeners with {command}, because KRaft \
        would discard all dynamic settings of this broker.";
    let command = alter(bootstrap_server(view), "brokers").args(["--entity-name", &id.to_string()]);
    Caution::requirement("delete-dynamic-listeners", "dynamic-settings-kept", template)
        .command(command.args(["--delete-config", ADVERTISED_LISTENERS]))
}

/// The changes that remove ZooKeeper from a KRaft broker, or from a controller that still has the migration flag.
pub fn leave_zookeeper(view: &ClusterView<'_>, node: Subject) -> ConfigChange {
    without_zookeeper(own_value(view, node, AUTHORIZER))
}

/// `authorizer` is empty if the node has none, and `None` if that is unknown.
pub(crate) fn without_zookeeper(authorizer: Option<&str>) -> ConfigChange {
    let mut change = ConfigChange {
        remove: vec![MIGRATION_FLAG, ZOOKEEPER],
        ..ConfigChange::default()
    };
    // `AclAuthorizer` needs ZooKeeper: without `zookeeper.connect`, the node doesn't start.
    match authorizer {
        Some("" | STANDARD_AUTHORIZER) => {}
        Some(ACL_AUTHORIZER) => change.set.insert(AUTHORIZER, Some(STANDARD_AUTHORIZER.to_owned())),
        Some(other) => {
            let caution = Caution::requirement(
                "replace-authorizer",
                "authorizer-fits",
                "The authorizer {class} must work without ZooKeeper.",
            );
            change.cautions.push(caution.with("class", other));
        }
        None => replace_unknown_authorizer(&mut change, "AclAuthorizer", "StandardAuthorizer"),
    }
    change
}
