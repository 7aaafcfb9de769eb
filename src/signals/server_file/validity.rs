//! What Kafka refuses in a file, whatever the cluster is (`KafkaConfig.validateValues`, Kafka 3.9 to 4.4).

use std::collections::BTreeSet;

use crate::kafka::NodeId;
use crate::kafka::dynamic_settings::READ_WITH_BLANKS;
use crate::kafka::model::controller;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, ADVERTISED_LISTENERS, AUTHORIZER, BOOTSTRAP_SERVERS, BROKER_ID, BROKER_MECHANISM,
    CONTROL_PLANE_LISTENER, CONTROLLER_LISTENERS, CONTROLLER_MECHANISM, ID_GENERATION, INTER_BROKER_LISTENER,
    INTER_BROKER_SECURITY, LISTENERS, Listener, MECHANISMS, MIGRATION_FLAG, Mode, NODE_ID, PROTOCOL_MAP, PROTOCOLS,
    RESERVED_ID_MAX, ROLES, STANDARD_AUTHORIZER, VOTERS, ZOOKEEPER, of_listener,
};
use crate::probe::ConnectString;
use crate::signals::server_file::cluster::{of_controllers, of_other_nodes, protocol_elsewhere};
use crate::signals::server_file::{FindFlaws, Flaw, NextFile};

type IsValid = fn(&str) -> bool;

/// A later group needs what the earlier ones check.
const GROUPS: [&[FindFlaws]; 3] = [
    &[types, blanks, roles, lists],
    &[ids, zookeeper, quorum, controller_listeners, protocols, authorizer, directories],
    &[broker_listeners, wildcards, mechanisms],
];

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let of_group = |group: &[FindFlaws]| group.iter().flat_map(|rule| rule(file)).collect::<Vec<_>>();
    GROUPS.into_iter().map(of_group).find(|flaws| !flaws.is_empty()).unwrap_or_default()
}

fn types(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = Vec::new();
    for line in &file.settings.lines {
        let needed = file.trial.reported(&line.name).zip(line.value.as_ref()).and_then(|(it, value)| it.refuses(value));
        flaws.extend(needed.map(|needed| file.flaw(&line.name, format!("must be {needed}"))));
    }
    flaws
}

fn blanks(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let lines = READ_WITH_BLANKS.into_iter().filter_map(|name| file.settings.line(name));
    let padded = lines.filter(|line| line.is_padded && file.settings.mode().is_controller());
    let reason = "must not end with a blank, because a controller doesn't remove it";
    padded.map(|line| file.flaw(&line.name, reason).set(&line.name, line.value.clone())).collect()
}

fn roles(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let roles = file.settings.list(ROLES);
    let is_valid =
        matches!(roles[..], [] | ["broker" | "controller"] | ["broker", "controller"] | ["controller", "broker"]);
    Vec::from_iter((!is_valid).then(|| file.flaw(ROLES, "must be broker, controller or broker,controller")))
}

fn lists(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let is_protocol = |entry: &str| {
        entry.rsplit_once(':').is_some_and(|(_, name)| PROTOCOLS.iter().any(|it| it.eq_ignore_ascii_case(name.trim())))
    };
    let is_listener = |entry: &str| Listener::parse(entry).is_some();
    let forms: [(&str, &str, IsValid); 5] = [
        (LISTENERS, "NAME://HOST:PORT", is_listener),
        (ADVERTISED_LISTENERS, "NAME://HOST:PORT", is_listener),
        (PROTOCOL_MAP, "NAME:PLAINTEXT, NAME:SSL, NAME:SASL_PLAINTEXT or NAME:SASL_SSL", is_protocol),
        (VOTERS, "ID@HOST:PORT", |entry| matches!(controller(entry), Some((Some(_), _)))),
        (BOOTSTRAP_SERVERS, "HOST:PORT", |entry| matches!(controller(entry), Some((None, _)))),
    ];
    let mut flaws = Vec::new();
    for (name, form, is_valid) in forms {
        let invalid = file.settings.list(name).into_iter().find(|entry| !is_valid(entry));
        flaws.extend(invalid.map(|entry| file.flaw(name, format!("must have entries such as {form}, not {entry}"))));
    }
    let listeners = file.settings.listeners();
    if listeners.is_empty() && flaws.is_empty() {
        flaws.push(file.flaw(LISTENERS, "must not be empty"));
    }
    // One IPv4 and one IPv6 address can share a port.
    let ports = listeners.iter().filter(|it| it.port > 0).map(|it| (it.port, it.host.contains(':')));
    if has_duplicate(listeners.iter().map(|it| &it.name)) || has_duplicate(ports) {
        flaws.push(file.flaw(LISTENERS, "must have another name and another port for each listener"));
    }
    flaws
}

fn has_duplicate<T: Ord>(mut items: impl Iterator<Item = T>) -> bool {
    let mut known = BTreeSet::new();
    items.any(|item| !known.insert(item))
}

fn ids(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let (settings, id) = (file.settings, file.id());
    let number = |name| settings.value(name).and_then(|value| value.parse::<NodeId>().ok());
    if number(NODE_ID).zip(number(BROKER_ID)).is_some_and(|(node, broker)| node != broker) {
        return vec![file.must_be(BROKER_ID, id, ", like node.id")];
    }
    let mode = settings.mode();
    let generates = mode != Mode::KraftBroker && (!settings.has(ID_GENERATION) || settings.is_true(ID_GENERATION));
    let mut flaws = Vec::new();
    if settings.id().is_none() && !(mode == Mode::Zookeeper && generates) {
        flaws.push(file.must_be(if mode.is_kraft() { NODE_ID } else { BROKER_ID }, id, ""));
    }
    let has_id = settings.id().is_some() || mode == Mode::Migration;
    if !mode.is_kraft() && generates && has_id && id > number(RESERVED_ID_MAX).unwrap_or(1_000) {
        flaws.push(file.must_be(ID_GENERATION, "false", ", because the id is above reserved.broker.max.id"));
    }
    flaws
}

fn zookeeper(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mode = file.settings.mode();
    let flaw = match file.settings.value(ZOOKEEPER) {
        _ if file.release() >= (4, 0) => None,
        None if mode.uses_zookeeper() => {
            Some(file.flaw(ZOOKEEPER, "is missing").set(ZOOKEEPER, of_other_nodes(file, ZOOKEEPER)))
        }
        None if file.settings.is_true(MIGRATION_FLAG) => Some(file.must_go(MIGRATION_FLAG, " with zookeeper.connect")),
        Some(address) if mode.uses_zookeeper() && ConnectString::parse(address).is_none() => {
            Some(file.flaw(ZOOKEEPER, "must be such as zk1:2181,zk2:2181/kafka"))
        }
        _ => None,
    };
    Vec::from_iter(flaw)
}

fn quorum(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let (settings, mode) = (file.settings, file.settings.mode());
    let voters: Vec<NodeId> = settings.list(VOTERS).into_iter().filter_map(|entry| controller(entry)?.0).collect();
    let flaw = if !mode.uses_quorum() {
        None
    } else if settings.value(settings.quorum_name()).is_none() {
        let name = if of_controllers(file, BOOTSTRAP_SERVERS).is_some() { BOOTSTRAP_SERVERS } else { VOTERS };
        Some(file.flaw(name, "is missing").set(name, of_controllers(file, name)))
    } else if !mode.is_controller() && voters.contains(&file.id()) {
        Some(file.flaw(VOTERS, format!("must not contain {}, which is the id of this broker", file.id())))
    } else if mode.is_controller() && !voters.is_empty() && !voters.contains(&file.id()) {
        Some(file.flaw(VOTERS, format!("must contain {}, which is the id of this controller", file.id())))
    } else {
        None
    };
    Vec::from_iter(flaw)
}

fn controller_listeners(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let (settings, mode) = (file.settings, file.settings.mode());
    let (names, listeners) = (settings.controller_listeners(), settings.listeners());
    let is_own = |name: &String| listeners.iter().any(|listener| listener.name == *name);
    let mut flaws = Vec::new();
    if mode.is_kraft() && settings.has(CONTROL_PLANE_LISTENER) && file.release() < (4, 0) {
        flaws.push(file.must_go(CONTROL_PLANE_LISTENER, ", because KRaft refuses it"));
    }
    if mode.uses_quorum() && names.is_empty() {
        let of_controllers = of_controllers(file, CONTROLLER_LISTENERS);
        flaws.push(file.flaw(CONTROLLER_LISTENERS, "is missing").set(CONTROLLER_LISTENERS, of_controllers));
    } else if !mode.uses_quorum() && !names.is_empty() {
        flaws.push(file.must_go(CONTROLLER_LISTENERS, " together with the migration flag"));
    } else if let Some(name) = names.iter().find(|name| is_own(name)).filter(|_| mode == Mode::KraftBroker) {
        flaws.push(
            file.flaw(LISTENERS, format!("must not contain {name}, because only controllers have this listener")),
        );
    } else if let Some(name) = names.iter().find(|name| !is_own(name)).filter(|_| mode.is_controller()) {
        flaws.push(file.flaw(LISTENERS, format!("must contain {name}, which is in {CONTROLLER_LISTENERS}")));
    } else if let Some(other) = listeners.iter().find(|it| !names.contains(&it.name)).filter(|_| !mode.is_broker()) {
        flaws.push(file.flaw(LISTENERS, format!("must not contain {}, because the node isn't a broker", other.name)));
    }
    flaws
}

fn protocols(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    if settings.has(INTER_BROKER_LISTENER) && settings.has(INTER_BROKER_SECURITY) {
        return vec![file.must_go(INTER_BROKER_SECURITY, ", because inter.broker.listener.name is set")];
    }
    let listeners = [settings.listeners(), settings.advertised_listeners()].concat();
    let mut names: BTreeSet<String> = listeners.into_iter().map(|listener| listener.name).collect();
    names.extend(settings.controller_listeners());
    names.extend(settings.has(INTER_BROKER_LISTENER).then(|| settings.inter_broker_listener()));
    let missing: Vec<String> = names.into_iter().filter(|name| settings.protocol(name).is_none()).collect();
    if missing.is_empty() {
        return Vec::new();
    }
    let defaults = || PROTOCOLS.map(|protocol| format!("{protocol}:{protocol}")).join(",");
    let map = settings.value(PROTOCOL_MAP).map_or_else(defaults, ToOwned::to_owned);
    let with_entry = |map: String, name: &String| Some(format!("{map},{name}:{}", protocol_elsewhere(file, name)?));
    let flaw = file.flaw(PROTOCOL_MAP, format!("needs an entry for {}", missing.join(" and ")));
    vec![flaw.set(PROTOCOL_MAP, missing.iter().try_fold(map, with_entry))]
}

fn authorizer(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let is_kraft = file.settings.mode().is_kraft();
    let has_zookeeper = file.settings.has(ZOOKEEPER) && file.release() < (4, 0);
    match file.settings.value(AUTHORIZER) {
        Some(ACL_AUTHORIZER) if is_kraft && !has_zookeeper => {
            vec![file.must_be(AUTHORIZER, STANDARD_AUTHORIZER, " without ZooKeeper")]
        }
        Some(STANDARD_AUTHORIZER) if !is_kraft => vec![file.must_be(AUTHORIZER, ACL_AUTHORIZER, " with ZooKeeper")],
        _ => Vec::new(),
    }
}

fn directories(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let directories = file.settings.log_directories();
    let is_valid = !directories.is_empty() && !has_duplicate(directories.iter().map(|it| it.trim_end_matches('/')));
    Vec::from_iter(
        (!is_valid).then(|| file.flaw(file.settings.directories_name(), "must name each log directory once")),
    )
}

fn broker_listeners(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let is_empty = settings.has(ADVERTISED_LISTENERS) && settings.value(ADVERTISED_LISTENERS).is_none();
    if is_empty && (settings.mode().is_broker() || file.release() >= (4, 2)) {
        return vec![file.must_go(ADVERTISED_LISTENERS, ", because Kafka refuses an empty value")];
    }
    if !settings.mode().is_broker() {
        return Vec::new();
    }
    let (listeners, advertised) = (settings.listeners(), settings.advertised_listeners());
    let name = if settings.has(ADVERTISED_LISTENERS) { ADVERTISED_LISTENERS } else { LISTENERS };
    let control_plane = settings.value(CONTROL_PLANE_LISTENER).filter(|_| !settings.mode().is_kraft());
    let needed = [settings.inter_broker_listener()].into_iter().chain(control_plane.map(str::to_ascii_uppercase));
    let missing = needed.filter(|needed| advertised.iter().all(|listener| listener.name != *needed));
    let mut flaws: Vec<Flaw> =
        missing.map(|it| file.flaw(name, format!("must contain {it}, over which the nodes connect"))).collect();
    for unknown in advertised.iter().filter(|it| listeners.iter().all(|listener| listener.name != it.name)) {
        flaws.push(file.flaw(name, format!("must not contain {}, which isn't in listeners", unknown.name)));
    }
    flaws
}

/// Of the controllers, only Kafka 3.9.0 refuses the address in `listeners` (KAFKA-18281).
fn wildcards(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let is_3_9_0 = file.view.proposal.upgrade_to.is_some_and(|to| to.minor() == (3, 9) && to.patch == Some(0));
    let mut advertised: Vec<Listener> =
        settings.list(ADVERTISED_LISTENERS).into_iter().filter_map(Listener::parse).collect();
    advertised.extend(settings.advertised_listeners());
    let of_controller = settings.listeners().into_iter().filter(|_| is_3_9_0 && settings.mode().is_controller());
    let unadvertised: Vec<Listener> =
        of_controller.filter(|it| advertised.iter().all(|own| own.name != it.name)).collect();
    let wildcard = advertised.iter().chain(&unadvertised).find(|listener| listener.host == "0.0.0.0");
    let needs_host =
        |it: &Listener| file.flaw(ADVERTISED_LISTENERS, format!("needs a host for {}, not 0.0.0.0", it.name));
    Vec::from_iter(wildcard.map(needs_host))
}

fn mechanisms(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let of_controller = settings.controller_listeners().into_iter().next().filter(|_| settings.mode().is_controller());
    let of_brokers = [(settings.inter_broker_listener(), BROKER_MECHANISM)];
    let mut flaws = Vec::new();
    for (listener, name) in of_brokers.into_iter().chain(of_controller.map(|it| (it, CONTROLLER_MECHANISM))) {
        let (mechanism, enabled) = (settings.mechanism(name), settings.enabled_mechanisms(&listener));
        if !settings.protocol(&listener).is_some_and(|it| it.starts_with("SASL")) || enabled.contains(&mechanism) {
            continue;
        }
        flaws.push(match enabled.first() {
            Some(first) if !settings.has(name) => file.must_be(name, first, &format!(" for the listener {listener}")),
            _ => file.must_be(&of_listener(&listener, MECHANISMS), mechanism, &format!(", like {name}")),
        });
    }
    flaws
}
