//! What a restart changes in the properties file of a node.
//!
//! Values come from the nodes' own configurations, never from the command line.

use std::collections::BTreeMap;

use crate::facts::start::settings_of_start;
use crate::kafka::model::DEFAULT_CONFIG;
use crate::kafka::server_properties::settings::{
    AUTHORIZER, BROKER_MECHANISM, CONTROLLER_LISTENERS, CONTROLLER_MECHANISM, ListenerLogin, MECHANISMS,
    MIGRATION_FLAG, PROTOCOL_MAP, Settings, TRUSTSTORE, ZOOKEEPER, of_listener,
};
use crate::probe::node::ZOOKEEPER_PROPERTIES;
use crate::rules::prelude::*;
use crate::rules::security::sasl::Accepted;
use crate::rules::server_file::NextFile;
use crate::rules::settings::reported::{BOOTSTRAP_SERVERS, VOTERS};

/// The name that Kafka's documentation gives to the listener of the controllers.
pub(crate) const CONTROLLER_LISTENER: &str = "CONTROLLER";

const DEFAULT_PROTOCOL_MAP: &str = "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL";

/// Kafka never shows this value. The brokers' passwords in ZooKeeper are encrypted with it.
pub(crate) const ENCODER_SECRET: &str = "password.encoder.secret";

pub(crate) const EXIT_WITH_OTHER_SECRET: &str = "all controllers exit when the metadata migration starts";

/// What the node's file has for a secured ZooKeeper. `None` if Kafka hides the value.
pub(crate) fn zookeeper_properties(configs: &Configs) -> impl Iterator<Item = (&'static str, Option<&str>)> {
    ZOOKEEPER_PROPERTIES
        .into_iter()
        .filter(|name| is_set(configs, name))
        .map(|name| (name, configs.value(name)))
}

fn is_set(configs: &Configs, name: &str) -> bool {
    configs.source(name).is_some_and(|source| source != DEFAULT_CONFIG)
}

/// The changes with which a ZooKeeper broker enters migration mode.
pub fn enter_migration_mode(view: &ClusterView<'_>, broker: Subject) -> ConfigChange {
    join_quorum(view, broker, quorum_member(view))
}

/// `member` is the configuration of a node that knows the controllers, or that of a planned controller.
pub(crate) fn join_quorum(view: &ClusterView<'_>, broker: Subject, member: Option<&Configs>) -> ConfigChange {
    let listener = member.and_then(controller_listener);
    let (quorum_property, quorum) = quorum_addresses(view, member);
    let mut change = ConfigChange {
        set: Assignments::from_iter([
            (MIGRATION_FLAG, Some("true".to_owned())),
            (quorum_property, quorum),
            (CONTROLLER_LISTENERS, listener.map(|(name, _)| name.to_owned())),
        ]),
        ..ConfigChange::default()
    };
    match (protocol_map(view, broker), listener) {
        (Some(map), Some((name, protocol))) => {
            let entry = format!("{name}:{protocol}");
            if !map.split(',').any(|own| own.trim().eq_ignore_ascii_case(&entry)) {
                change.set.insert(PROTOCOL_MAP, Some(with_entry(map, name, &entry)));
            }
        }
        _ => change.set.insert(PROTOCOL_MAP, None),
    }
    // Kafka refuses a generated id in migration mode, and a configured id in the generated range.
    if let Some(id) = broker.id()
        && has_generated_id(view, broker)
    {
        change.set.insert("broker.id", Some(id.to_string()));
        change
            .set
            .insert("broker.id.generation.enable", Some("false".to_owned()));
    }

    if let Some((name, protocol)) = listener {
        change
            .cautions
            .extend(protocol.ends_with("SSL").then(|| tls_at_controllers(name)));
        if let Some(file) = NextFile::of(view, broker)
            && protocol.ends_with("SSL")
            && !file.settings.has(&file.settings.name_for(name, TRUSTSTORE))
        {
            change.copy = copies_for_listener(file.settings, name, |setting| setting.starts_with("ssl."));
        }
        if protocol.starts_with("SASL") {
            add_login_at_controllers(&mut change, view, broker, name, member);
        }
    }
    if own_value(view, broker, AUTHORIZER).is_some_and(|class| !class.is_empty()) {
        let template = "Add the users of the controllers to super.users, unless an ACL allows them \
            ClusterAction. Otherwise, the broker gets no metadata after the metadata migration.";
        let mut caution = Caution::requirement("authorize-controllers", "node-login-works", template);
        // The controllers usually share these users. The gate with the file of a controller tests that.
        if NextFile::of(view, broker).is_some_and(|file| !file.trial.super_users.is_empty()) {
            caution.bearing = Bearing::Background;
        }
        change.cautions.push(caution.about(Scope::Controllers.resolve(view)));
    }
    change
}

/// Gives `listener` the lines that the file only has for the listener between the brokers. `is_wanted` gets their names
/// without the prefix of the listener.
pub(crate) fn copies_for_listener(
    settings: &Settings,
    listener: &str,
    is_wanted: impl Fn(&str) -> bool,
) -> BTreeMap<String, String> {
    let prefix = of_listener(&settings.inter_broker_listener(), "");
    let mut copies = BTreeMap::new();
    for line in settings.lines.iter() {
        if let Some(setting) = line.name.strip_prefix(&prefix).filter(|it| is_wanted(it)) {
            copies.insert(of_listener(listener, setting), line.name.clone());
        }
    }
    copies
}

fn tls_at_controllers(listener: &str) -> Caution {
    let template = "The controllers require TLS. If the ssl properties are set for single \
        listeners, also set them with the prefix {prefix}.";
    let prefix = format!("listener.name.{}", listener.to_ascii_lowercase());
    Caution::requirement("controller-tls", "node-login-works", template).with("prefix", prefix)
}

/// Only the operator has the password, so the login module is a caution.
fn add_login_at_controllers(
    change: &mut ConfigChange,
    view: &ClusterView<'_>,
    broker: Subject,
    listener: &str,
    member: Option<&Configs>,
) {
    let chosen = chosen_mechanism(view, broker);
    let of_controllers = Accepted::by(view, NodeKind::Controller)
        .ok()
        .map(|it| it.preferred.mechanism);
    let of_controllers = of_controllers
        .as_deref()
        .or_else(|| member?.value(CONTROLLER_MECHANISM));
    if let (None, Some(mechanism)) = (chosen, of_controllers) {
        change.set.insert(CONTROLLER_MECHANISM, Some(mechanism.to_owned()));
    }
    let lines = match chosen.or(of_controllers) {
        Some(mechanism) => ListenerLogin::new(listener, mechanism).property(),
        None => format!("{CONTROLLER_MECHANISM} and its JAAS configuration"),
    };
    let template =
        "The controllers require a login. Also set {lines}, unless the JAAS file of the broker has this login.";
    change
        .cautions
        .push(Caution::requirement("controller-login", "node-has-logins", template).with("lines", lines));
}

/// The controllers can enable several mechanisms, so the choice in the file of the broker stays.
fn chosen_mechanism<'a>(view: &'a ClusterView<'_>, broker: Subject) -> Option<&'a str> {
    match NextFile::of(view, broker) {
        Some(file) => file.settings.value(CONTROLLER_MECHANISM),
        None => own_configs(view, broker)
            .filter(|it| is_set(it, CONTROLLER_MECHANISM))?
            .value(CONTROLLER_MECHANISM),
    }
}

/// The lines with which a controller chooses its mechanism at the brokers. Kafka requires that its file also enables
/// the mechanism, although the controller has no such listener.
pub(crate) fn mechanism_of_brokers(login: &ListenerLogin) -> [(String, Option<String>); 2] {
    [BROKER_MECHANISM.to_owned(), of_listener(&login.listener, MECHANISMS)]
        .map(|it| (it, Some(login.mechanism.clone())))
}

/// Repairs a controller that logs in with a mechanism that the brokers don't enable.
pub(crate) fn log_in_at_brokers(view: &ClusterView<'_>, _: Subject) -> ConfigChange {
    let Ok(Accepted { preferred, .. }) = Accepted::by(view, NodeKind::Broker) else {
        return ConfigChange::default();
    };
    let set = mechanism_of_brokers(&preferred)
        .into_iter()
        .chain([(preferred.property(), None)])
        .collect();
    ConfigChange {
        set,
        ..ConfigChange::default()
    }
}

pub(crate) fn replace_unknown_authorizer(change: &mut ConfigChange, old: &str, new: &str) {
    change.set.insert(AUTHORIZER, None);
    let caution = Caution::requirement(
        "replace-authorizer",
        "file-is-valid",
        "If the node uses {old}, replace it by {new}.",
    );
    change.cautions.push(caution.with("old", old).with("new", new));
}

/// A caution that lists properties whose names depend on the cluster. Each line has the form `name=value`.
pub(crate) fn further_lines(lines: &[String]) -> Option<Caution> {
    let caution = Caution::requirement("set-further-properties", "file-is-valid", "Also set {lines}.");
    (!lines.is_empty()).then(|| caution.with("lines", join_first(lines, usize::MAX)))
}

/// Repairs a controller that has lost the migration flag before the migration is finalized.
pub fn restore_migration_flag(view: &ClusterView<'_>, controller: Subject) -> ConfigChange {
    let zookeeper = configurations(view).find_map(|configs| configs.value(ZOOKEEPER));
    let set = [
        (MIGRATION_FLAG, Some("true".to_owned())),
        (ZOOKEEPER, zookeeper.map(ToOwned::to_owned)),
    ];
    let mut change = ConfigChange {
        set: Assignments::from_iter(set),
        ..ConfigChange::default()
    };
    restore_zookeeper_login(&mut change, view, controller);
    change
}

/// Adds what another node has for a secured ZooKeeper, unless the node still has it.
pub(crate) fn restore_zookeeper_login(change: &mut ConfigChange, view: &ClusterView<'_>, node: Subject) {
    let own = own_configs(view, node);
    let with_login = view.once.with_zookeeper_login.get_or_init(|| {
        configurations(view)
            .filter(|configs| zookeeper_properties(configs).next().is_some())
            .collect()
    });
    let Some(other) = with_login
        .iter()
        .find(|configs| own.is_none_or(|own| own.id != configs.id))
    else {
        return;
    };
    let missing = zookeeper_properties(other).filter(|(name, _)| !own.is_some_and(|own| is_set(own, name)));
    change
        .set
        .extend(missing.map(|(name, value)| (name, value.map(ToOwned::to_owned))));
}

/// The value that the node reports, or has in its file if it is down. It is empty if the property isn't set, and `None`
/// if it wasn't read.
pub(crate) fn own_value<'a>(view: &ClusterView<'a>, node: Subject, name: &str) -> Option<&'a str> {
    match settings_of_start(view, node) {
        Some(file) if file.has(name) => file.value(name),
        Some(_) if name == PROTOCOL_MAP => Some(DEFAULT_PROTOCOL_MAP),
        Some(_) => Some(""),
        None => own_configs(view, node)?.reported(name),
    }
}

fn has_generated_id(view: &ClusterView<'_>, broker: Subject) -> bool {
    match settings_of_start(view, broker) {
        Some(file) => file.id().is_none(),
        None => own_configs(view, broker).is_some_and(Configs::has_generated_id),
    }
}

/// The protocol map of the node. The next file comes first, because it can have further entries that a change must
/// keep.
pub(crate) fn protocol_map<'a>(view: &'a ClusterView<'_>, node: Subject) -> Option<&'a str> {
    NextFile::of(view, node)
        .and_then(|file| file.settings.value(PROTOCOL_MAP))
        .or_else(|| own_value(view, node, PROTOCOL_MAP))
}

pub(crate) fn own_configs<'a>(view: &ClusterView<'a>, node: Subject) -> Option<&'a Configs> {
    let node = match node {
        Subject::Broker(id) => view.broker(id).ok()?.0,
        Subject::Controller(id) => view.controller(id).ok()?,
        Subject::Quorum | Subject::Cluster => return None,
    };
    node.configs.result.as_ref().ok()
}

/// The configurations of all nodes. The controllers come first, because they know their own listeners.
pub(crate) fn configurations<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a Configs> {
    let controllers = view.index.controllers.values();
    controllers
        .chain(view.index.brokers.values().flatten())
        .flat_map(|node| &node.configs.result)
}

/// The configuration of a controller, or else of a broker that already connects to the controllers.
pub(crate) fn quorum_member<'a>(view: &ClusterView<'a>) -> Option<&'a Configs> {
    configurations(view).find(|configs| configs.value(CONTROLLER_LISTENERS).is_some())
}

/// The controller listener that brokers use, which is the first one, and its security protocol.
pub(crate) fn controller_listener(member: &Configs) -> Option<(&str, &str)> {
    let name = member.value(CONTROLLER_LISTENERS)?.split(',').next()?.trim();
    let mut entries = member
        .value(PROTOCOL_MAP)?
        .split(',')
        .filter_map(|entry| entry.trim().split_once(':'));
    let protocol = entries
        .find(|(listener, _)| listener.eq_ignore_ascii_case(name))
        .map(|(_, protocol)| protocol);
    // PLAINTEXT is the default if a controller doesn't set the map
    // (`KafkaConfig.effectiveListenerSecurityProtocolMap`).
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
            if quorum.is_dynamic() {
                endpoint.to_string()
            } else {
                format!("{id}@{endpoint}")
            }
        };
        let addresses = || quorum.nodes.iter().map(address).collect::<Vec<_>>().join(",");
        let name = if quorum.is_dynamic() { BOOTSTRAP_SERVERS } else { VOTERS };
        Some((name, is_unique.then(addresses)))
    };
    configured(VOTERS)
        .or_else(|| configured(BOOTSTRAP_SERVERS))
        .or_else(from_leader)
        .unwrap_or((VOTERS, None))
}

/// Whether this entry of the protocol map is for the listener with this name.
pub(crate) fn is_listener(entry: &str, name: &str) -> bool {
    entry
        .split(':')
        .next()
        .is_some_and(|listener| listener.trim().eq_ignore_ascii_case(name))
}

/// Replaces the entry of this listener, or appends it.
pub(crate) fn with_entry(map: &str, name: &str, entry: &str) -> String {
    other_entries(map, name).chain([entry]).collect::<Vec<_>>().join(",")
}

/// Removes the entry of this listener from a protocol map or a list of listeners.
pub(crate) fn without_entry(list: &str, name: &str) -> String {
    other_entries(list, name).collect::<Vec<_>>().join(",")
}

fn other_entries<'a>(list: &'a str, name: &'a str) -> impl Iterator<Item = &'a str> {
    list.split(',')
        .filter(move |own| !own.is_empty() && !is_listener(own, name))
}
