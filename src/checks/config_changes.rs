//! What a restart changes in the properties file of a node.
//!
//! Values come from the nodes' own configurations, never from the command line.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::checks::ConfigChange;
use crate::kafka::endpoint::is_local;
use crate::kafka::model::{DEFAULT_CONFIG, DYNAMIC_BROKER_CONFIG};
use crate::kafka::releases::metadata_version::level_name;
use crate::probe::node::{ADVERTISED_LISTENERS, ZOOKEEPER_PROPERTIES};
use crate::probe::snapshot::{Configs, Endpoint, NodeId};
use crate::questions::membership::signals::VOTERS;
use crate::questions::migration::driver::signals::metadata_version;
use crate::signals::cluster::cluster_ids;
use crate::signals::configuration::{broker_configs, inter_broker_listener};
use crate::signals::controller_settings::{AS_ON_BROKERS, BrokerSetting, broker_settings, differences};
use crate::signals::subject::{Subject, join};
use crate::signals::view::ClusterView;

const MIGRATION_FLAG: &str = "zookeeper.metadata.migration.enable";
const ZOOKEEPER: &str = "zookeeper.connect";
pub(crate) const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";
const CONTROLLER_LISTENERS: &str = "controller.listener.names";
const PROTOCOL_MAP: &str = "listener.security.protocol.map";
const CONTROL_PLANE_LISTENER: &str = "control.plane.listener.name";
const AUTHORIZER: &str = "authorizer.class.name";
const SUPER_USERS: &str = "super.users";

/// As in Kafka's documentation.
pub(crate) const CONTROLLER_LISTENER: &str = "CONTROLLER";

const ACL_AUTHORIZER: &str = "kafka.security.authorizer.AclAuthorizer";
const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// A listener accepts the `user_` options. The controller itself logs in with the others.
const PLAIN_LOGIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"<user>\" \
    password=\"<password>\" user_<user>=\"<password of each controller and broker>\";";

/// Kafka never shows this value. The brokers' passwords in ZooKeeper are encrypted with it.
pub(crate) const ENCODER_SECRET: &str = "password.encoder.secret";
pub(crate) const EXIT_WITH_OTHER_SECRET: &str = "all controllers exit when the metadata migration starts";

/// The properties file of a new controller, with placeholders for values that no node reports. `controllers` are those
/// with a known address.
pub(crate) fn new_controller(
    view: &ClusterView<'_>,
    own: Option<(NodeId, &Endpoint)>,
    controllers: &[(NodeId, &Endpoint)],
) -> ConfigChange {
    let broker = broker_configs(view).ok();
    let value = |name| broker.and_then(|configs| configs.value(name)).map(ToOwned::to_owned);
    let listener = broker.map_or("PLAINTEXT", inter_broker_listener);
    let map = value(PROTOCOL_MAP).unwrap_or_else(|| "PLAINTEXT:PLAINTEXT".to_owned());
    let mut entries = map.split(',').filter_map(|entry| entry.trim().split_once(':'));
    let protocol = entries.find(|(name, _)| name.eq_ignore_ascii_case(listener)).map_or(listener, |(_, it)| it);
    // Brokers can already have a listener with the usual name, such as that of the control plane.
    let names = [CONTROLLER_LISTENER, "KRAFT_CONTROLLER"];
    let is_free = |name: &&str| map.split(',').all(|entry| !is_listener(entry, name));
    let name = names.into_iter().find(is_free).unwrap_or(CONTROLLER_LISTENER);
    let voters = controllers.iter().map(|(id, endpoint)| format!("{id}@{endpoint}")).collect::<Vec<_>>().join(",");
    let voters = if voters.is_empty() { "<id>@<host>:9093,...".to_owned() } else { voters };
    let placeholder = |text: &str| text.to_owned();
    let mut set: BTreeMap<&'static str, Option<String>> = BTreeMap::from([
        ("process.roles", Some(placeholder("controller"))),
        ("node.id", Some(own.map_or_else(|| placeholder("<id that no broker has>"), |(id, _)| id.to_string()))),
        (VOTERS, Some(voters)),
        (CONTROLLER_LISTENERS, Some(name.to_owned())),
        (
            "listeners",
            Some(own.map_or_else(|| format!("{name}://<host>:9093"), |(_, endpoint)| format!("{name}://{endpoint}"))),
        ),
        (PROTOCOL_MAP, Some(with_entry(&map, name, &format!("{name}:{protocol}")))),
        ("inter.broker.listener.name", Some(listener.to_owned())),
        (ZOOKEEPER, zookeeper_address(view, controllers)),
        (MIGRATION_FLAG, Some(placeholder("true"))),
        ("log.dirs", Some(placeholder("<empty directory>"))),
    ]);
    let mut notes = Vec::new();
    match value(AUTHORIZER).as_deref() {
        None => {}
        Some(ACL_AUTHORIZER) => _ = set.insert(AUTHORIZER, Some(STANDARD_AUTHORIZER.to_owned())),
        Some(other) => _ = set.insert(AUTHORIZER, Some(format!("<the KRaft version of {other}>"))),
    }
    if set.contains_key(AUTHORIZER) {
        let users = value(SUPER_USERS).unwrap_or_else(|| "<users of the controllers and brokers>".to_owned());
        set.insert(SUPER_USERS, Some(users));
        // Until the controllers have a leader, they accept only super users, also from each other.
        notes.push(format!(
            "{SUPER_USERS} must contain the users of all controllers and brokers. Without a login, that is User:ANONYMOUS."
        ));
    }
    for broker_setting in broker_settings(view) {
        set.entry(broker_setting.setting.name).or_insert_with(|| Some(broker_setting.value()));
    }
    if set.iter().any(|(name, value)| name.ends_with(".class.name") && !is_from_kafka(value.as_deref())) {
        notes.push("Install the classes of these settings on the controllers, too.".to_owned());
    }
    add_zookeeper_login(view, &mut set, &mut notes);
    if set.values().flatten().any(|value| value == AS_ON_BROKERS) {
        notes.push(format!("Kafka hides some values: copy those marked {AS_ON_BROKERS} from the file of a broker."));
    }
    if protocol != "PLAINTEXT" {
        notes.push("Also copy the ssl and sasl properties of the listener between the brokers.".to_owned());
        notes.push(format!("Set them for the listener {name}, too."));
    }
    if protocol.starts_with("SASL") {
        add_login(name, &mut set);
        notes.push(
            "Set sasl.mechanism.controller.protocol, but not to SCRAM: the controllers would never elect a leader."
                .to_owned(),
        );
    }
    ConfigChange {
        set,
        is_new_file: true,
        note: (!notes.is_empty()).then(|| notes.join(" ")),
        ..ConfigChange::default()
    }
}

/// On another host, localhost is another ZooKeeper or none.
fn zookeeper_address(view: &ClusterView<'_>, controllers: &[(NodeId, &Endpoint)]) -> Option<String> {
    let addresses = broker_configs(view).ok()?.value(ZOOKEEPER)?;
    let nodes = view.brokers().map(|node| &node.endpoint).chain(controllers.iter().map(|(_, endpoint)| *endpoint));
    let is_elsewhere = { nodes }.any(|endpoint| !is_local(&endpoint.host));
    let is_localhost = addresses.contains("localhost") || addresses.contains("127.0.0.1");
    Some(if is_elsewhere && is_localhost {
        format!("<host of ZooKeeper instead of {addresses}>")
    } else {
        addresses.to_owned()
    })
}

/// A template for the login between controllers and brokers.
fn add_login(listener: &str, set: &mut BTreeMap<&'static str, Option<String>>) {
    let login = if listener == CONTROLLER_LISTENER {
        "listener.name.controller.plain.sasl.jaas.config"
    } else {
        "listener.name.kraft_controller.plain.sasl.jaas.config"
    };
    set.insert("sasl.mechanism.controller.protocol", Some("PLAIN".to_owned()));
    set.insert(login, Some(PLAIN_LOGIN.to_owned()));
}

fn is_from_kafka(class: Option<&str>) -> bool {
    class.is_none_or(|class| class.starts_with("org.apache.kafka.") || class.starts_with("kafka."))
}

/// The controllers open their own connection to ZooKeeper, with the properties and the login of the brokers.
fn add_zookeeper_login(
    view: &ClusterView<'_>,
    set: &mut BTreeMap<&'static str, Option<String>>,
    notes: &mut Vec<String>,
) {
    let Ok(broker) = broker_configs(view) else { return };
    if broker.sources.is_empty() {
        notes.push("If a broker has password.encoder.secret or further zookeeper properties, copy them.".to_owned());
        return;
    }
    for (name, value) in zookeeper_properties(broker) {
        set.insert(name, Some(value.unwrap_or(AS_ON_BROKERS).to_owned()));
    }
    if set.contains_key(ENCODER_SECRET) {
        notes.push(format!("With another {ENCODER_SECRET}, {EXIT_WITH_OTHER_SECRET}."));
    }
    if broker.value("zookeeper.set.acl") == Some("true") {
        notes.push(
            "ZooKeeper requires a login: start the controllers with -Djava.security.auth.login.config as on the brokers, \
             because they also need the section Client. Otherwise the migration never starts."
                .to_owned(),
        );
    }
    if set.keys().any(|name| name.starts_with("zookeeper.ssl.") && name.ends_with(".location")) {
        notes.push("Copy the files that zookeeper.ssl properties name to the host of each controller.".to_owned());
    }
}

/// What the node's file has for a secured ZooKeeper. `None` if Kafka hides the value.
fn zookeeper_properties(configs: &Configs) -> impl Iterator<Item = (&'static str, Option<&str>)> {
    ZOOKEEPER_PROPERTIES.into_iter().filter(|name| is_set(configs, name)).map(|name| (name, configs.value(name)))
}

fn is_set(configs: &Configs, name: &str) -> bool {
    configs.source(name).is_some_and(|source| source != DEFAULT_CONFIG)
}

/// For a controller that lacks settings of the brokers.
pub(crate) fn add_settings(view: &ClusterView<'_>, controller: Subject) -> ConfigChange {
    let missing = differences(view, controller).unwrap_or_default().into_iter().filter(|it| it.is_missing);
    let settings: Vec<&BrokerSetting<'_>> = missing.map(|it| it.broker).collect();
    let mut effects: Vec<String> = settings.iter().map(|it| it.setting.effect.to_owned()).collect();
    effects.dedup();
    ConfigChange {
        set: settings.iter().map(|it| (it.setting.name, it.known_value())).collect(),
        note: (!effects.is_empty()).then(|| format!("Otherwise, {}.", join(&effects))),
        ..ConfigChange::default()
    }
}

/// Formats the data directory of a new controller. People and agents run this command, so it contains no other text from
/// the cluster than an id and a release.
pub(crate) fn format_command(view: &ClusterView<'_>) -> String {
    let version = broker_configs(view).ok().and_then(|configs| configs.value("inter.broker.protocol.version"));
    // The option needs the release: `3.9-IV0` is the default of 3.9.
    let release = version.and_then(|version| version.split('-').next());
    let is_release = |release: &&str| release.bytes().all(|it| it.is_ascii_digit() || it == b'.');
    let release = release.filter(is_release).unwrap_or("<release of the brokers>");
    format!("kafka-storage.sh format {} -c NEW_FILE --release-version {release}", cluster_id_option(view))
}

/// For `kafka-storage.sh format`.
pub(crate) fn cluster_id_option(view: &ClusterView<'_>) -> String {
    let is_id = |id: &&str| id.len() <= 64 && id.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it));
    let id = cluster_ids(view).keys().copied().next().filter(is_id).unwrap_or("<cluster id of the brokers>");
    // One generated id in 64 starts with a dash, and would otherwise be taken for an option.
    if id.starts_with('-') { format!("--cluster-id={id}") } else { format!("-t {id}") }
}

/// For a ZooKeeper broker that enters migration mode.
pub(crate) fn enter_migration_mode(view: &ClusterView<'_>, broker: Subject) -> ConfigChange {
    let member = quorum_member(view);
    let listener = member.and_then(controller_listener);
    let (quorum_property, quorum) = quorum_addresses(view, member);
    let mut change = ConfigChange {
        set: BTreeMap::from([
            (MIGRATION_FLAG, Some("true".to_owned())),
            (quorum_property, quorum),
            (CONTROLLER_LISTENERS, listener.map(|(name, _)| name.to_owned())),
        ]),
        ..ConfigChange::default()
    };
    match (own_value(view, broker, PROTOCOL_MAP), listener) {
        (Some(map), Some((name, protocol))) => {
            let entry = format!("{name}:{protocol}");
            if !map.split(',').any(|own| own.trim().eq_ignore_ascii_case(&entry)) {
                change.set.insert(PROTOCOL_MAP, Some(with_entry(map, name, &entry)));
            }
        }
        _ => _ = change.set.insert(PROTOCOL_MAP, None),
    }
    // Kafka refuses a generated id in migration mode, and a configured id in the generated range.
    if let (Some("-1"), Subject::Broker(id)) = (own_value(view, broker, "node.id"), broker) {
        change.set.insert("broker.id", Some(id.to_string()));
        change.set.insert("broker.id.generation.enable", Some("false".to_owned()));
    }
    let mut notes = Vec::new();
    if listener.is_some_and(|(name, _)| own_value(view, broker, CONTROL_PLANE_LISTENER) == Some(name)) {
        notes.push(
            "First give the listener of the controllers another name: control.plane.listener.name already has it, and the \
             broker couldn't start in KRaft mode.",
        );
    }
    if listener.is_some_and(|(_, protocol)| protocol.starts_with("SASL")) {
        notes.push(
            "Also set sasl.mechanism.controller.protocol and its JAAS configuration: the controllers require a login.",
        );
    }
    change.note = (!notes.is_empty()).then(|| notes.join(" "));
    change
}

/// For a broker in migration mode that moves to KRaft.
pub(crate) fn move_to_kraft(view: &ClusterView<'_>, broker: Subject) -> ConfigChange {
    let mut change = leave_zookeeper(view, broker);
    change.set.insert("process.roles", Some("broker".to_owned()));
    change.rename.insert("broker.id", "node.id");
    change.remove.push("inter.broker.protocol.version");
    // Kafka refuses this property in KRaft mode. Removing a property that isn't there does no harm.
    if own_value(view, broker, CONTROL_PLANE_LISTENER) != Some("") {
        change.remove.push(CONTROL_PLANE_LISTENER);
    }
    let configs = own_configs(view, broker);
    if let Some(configs) = configs.filter(|it| it.source(ADVERTISED_LISTENERS) == Some(DYNAMIC_BROKER_CONFIG)) {
        change.set.insert(ADVERTISED_LISTENERS, configs.value(ADVERTISED_LISTENERS).map(ToOwned::to_owned));
        let dynamic = "First delete the dynamic advertised.listeners (kafka-configs.sh --alter --delete-config), because \
                       KRaft would discard all dynamic settings of this broker.";
        change.note = Some(change.note.map_or_else(|| dynamic.to_owned(), |note| format!("{note} {dynamic}")));
    }
    let passwords = "Add passwords that are set only with kafka-configs.sh to the file, because the broker can't start \
                     without them.";
    change.note = Some(change.note.map_or_else(|| passwords.to_owned(), |note| format!("{note} {passwords}")));
    change
}

/// For a KRaft broker or a controller that still has the migration flag.
pub(crate) fn leave_zookeeper(view: &ClusterView<'_>, node: Subject) -> ConfigChange {
    let mut change = ConfigChange { remove: vec![MIGRATION_FLAG, ZOOKEEPER], ..ConfigChange::default() };
    // `AclAuthorizer` needs ZooKeeper: without `zookeeper.connect`, the node doesn't start.
    match own_value(view, node, AUTHORIZER) {
        Some("" | STANDARD_AUTHORIZER) => {}
        Some(ACL_AUTHORIZER) => _ = change.set.insert(AUTHORIZER, Some(STANDARD_AUTHORIZER.to_owned())),
        Some(other) => change.note = Some(format!("Ask the vendor of {other} for its KRaft version first.")),
        None => replace_unknown_authorizer(&mut change, "AclAuthorizer", "StandardAuthorizer"),
    }
    change
}

fn replace_unknown_authorizer(change: &mut ConfigChange, old: &str, new: &str) {
    change.set.insert(AUTHORIZER, None);
    change.note = Some(format!("If the node uses {old}, replace it by {new}."));
}

/// For a KRaft broker on the way back to ZooKeeper.
pub(crate) fn return_to_migration_mode(view: &ClusterView<'_>, broker: Subject) -> ConfigChange {
    let zookeeper = configurations(view).find_map(|configs| configs.value(ZOOKEEPER)).map(ToOwned::to_owned);
    // The controllers reject a broker with another version.
    let version = metadata_version(view).map(|level| level_name(level).split(' ').take(1).collect());
    let mut change = ConfigChange {
        set: BTreeMap::from([
            (MIGRATION_FLAG, Some("true".to_owned())),
            (ZOOKEEPER, zookeeper),
            ("inter.broker.protocol.version", version),
        ]),
        rename: BTreeMap::from([("node.id", "broker.id")]),
        remove: vec!["process.roles"],
        ..ConfigChange::default()
    };
    restore_zookeeper_login(&mut change, view, broker);
    // A probe for stages doesn't read the configuration of KRaft brokers, but all nodes have the same authorizer.
    let authorizer = own_value(view, broker, AUTHORIZER);
    match authorizer.or_else(|| configurations(view).find_map(|configs| configs.reported(AUTHORIZER))) {
        Some("") => {}
        Some(ACL_AUTHORIZER | STANDARD_AUTHORIZER) => {
            change.set.insert(AUTHORIZER, Some(ACL_AUTHORIZER.to_owned()));
        }
        Some(other) => change.note = Some(format!("Replace {other} by its version for ZooKeeper.")),
        None => replace_unknown_authorizer(&mut change, "StandardAuthorizer", "AclAuthorizer"),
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
    let (Some(map), Some(listeners)) =
        (own_value(view, broker, PROTOCOL_MAP), own_value(view, broker, CONTROLLER_LISTENERS))
    else {
        change.set.insert(PROTOCOL_MAP, None);
        return change;
    };
    let without = |map: String, listener: &str| with_entry(&map, listener.trim(), "").trim_end_matches(',').to_owned();
    match listeners.split(',').fold(map.to_owned(), without) {
        remaining if remaining.is_empty() => change.remove.push(PROTOCOL_MAP),
        remaining => _ = change.set.insert(PROTOCOL_MAP, Some(remaining)),
    }
    change
}

/// For a controller without the migration flag, before the migration is finalized.
pub(crate) fn restore_migration_flag(view: &ClusterView<'_>, controller: Subject) -> ConfigChange {
    let zookeeper = configurations(view).find_map(|configs| configs.value(ZOOKEEPER));
    let set = [(MIGRATION_FLAG, Some("true".to_owned())), (ZOOKEEPER, zookeeper.map(ToOwned::to_owned))];
    let mut change = ConfigChange { set: BTreeMap::from(set), ..ConfigChange::default() };
    restore_zookeeper_login(&mut change, view, controller);
    change
}

/// Adds what another node has for a secured ZooKeeper, unless the node still has it.
fn restore_zookeeper_login(change: &mut ConfigChange, view: &ClusterView<'_>, node: Subject) {
    let own = own_configs(view, node);
    let mut others = configurations(view).filter(|configs| own.is_none_or(|own| own.id != configs.id));
    let Some(other) = others.find(|configs| zookeeper_properties(configs).next().is_some()) else { return };
    let missing = zookeeper_properties(other).filter(|(name, _)| !own.is_some_and(|own| is_set(own, name)));
    change.set.extend(missing.map(|(name, value)| (name, value.map(ToOwned::to_owned))));
}

/// Empty if the property isn't set, `None` if it wasn't read.
fn own_value<'a>(view: &ClusterView<'a>, node: Subject, name: &str) -> Option<&'a str> {
    own_configs(view, node)?.reported(name)
}

fn own_configs<'a>(view: &ClusterView<'a>, node: Subject) -> Option<&'a Configs> {
    let node = match node {
        Subject::Broker(id) => view.broker(id).ok()?.0,
        Subject::Controller(id) => view.controller(id).ok()?,
        Subject::Quorum | Subject::Cluster => return None,
    };
    node.configs.result.as_ref().ok()
}

/// Controllers first, because they know their own listeners.
fn configurations<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a Configs> {
    let controllers = view.index.controllers.values();
    controllers.chain(view.index.brokers.values().flatten()).flat_map(|node| &node.configs.result)
}

/// A controller, or else a broker that already connects to the controllers.
pub(crate) fn quorum_member<'a>(view: &ClusterView<'a>) -> Option<&'a Configs> {
    configurations(view).find(|configs| configs.value(CONTROLLER_LISTENERS).is_some())
}

/// The controller listener that brokers use, which is the first one, and its security protocol.
pub(crate) fn controller_listener(member: &Configs) -> Option<(&str, &str)> {
    let name = member.value(CONTROLLER_LISTENERS)?.split(',').next()?.trim();
    let mut entries = member.value(PROTOCOL_MAP)?.split(',').filter_map(|entry| entry.trim().split_once(':'));
    let protocol = entries.find(|(listener, _)| listener.eq_ignore_ascii_case(name)).map(|(_, protocol)| protocol);
    // The default if a controller doesn't set the map (`KafkaConfig.effectiveListenerSecurityProtocolMap`).
    Some((name, protocol.unwrap_or("PLAINTEXT")))
}

/// The property that names the controllers, and its value. A dynamic quorum has no `controller.quorum.voters`.
fn quorum_addresses(view: &ClusterView<'_>, member: Option<&Configs>) -> (&'static str, Option<String>) {
    let configured = |name| Some((name, Some(member?.value(name)?.to_owned())));
    let from_leader = || {
        let quorum = view.live_leader().ok()?.quorum_info;
        // A controller with several listeners has several addresses, and nothing shows which one brokers can use.
        let is_unique = !quorum.nodes.is_empty() && quorum.nodes.len() == quorum.voters.len();
        let address = |(id, endpoint): &(i32, Endpoint)| {
            if quorum.is_dynamic() { endpoint.to_string() } else { format!("{id}@{endpoint}") }
        };
        let addresses = || quorum.nodes.iter().map(address).collect::<Vec<_>>().join(",");
        let name = if quorum.is_dynamic() { BOOTSTRAP_SERVERS } else { VOTERS };
        Some((name, is_unique.then(addresses)))
    };
    configured(VOTERS).or_else(|| configured(BOOTSTRAP_SERVERS)).or_else(from_leader).unwrap_or((VOTERS, None))
}

/// Whether this entry of the protocol map is for the listener with this name.
fn is_listener(entry: &str, name: &str) -> bool {
    entry.split(':').next().is_some_and(|listener| listener.trim().eq_ignore_ascii_case(name))
}

/// Replaces the entry of this listener, or appends it.
fn with_entry(map: &str, name: &str, entry: &str) -> String {
    let others = map.split(',').filter(|own| !is_listener(own, name)).filter(|own| !own.is_empty());
    others.chain([entry]).collect::<Vec<_>>().join(",")
}
