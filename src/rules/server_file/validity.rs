//! What Kafka refuses in a file, whatever the cluster is (`KafkaConfig.validateValues`, Kafka 3.9 to 4.4).
//!
//! `references` first reports the values that kraft-check couldn't resolve. The other rules run in three `GROUPS`:
//!
//! 1. Each value has a form that Kafka can parse.
//! 2. The file has the settings that its mode needs, and none that the mode or the container image forbids.
//! 3. The listeners agree with each other and with their SASL mechanisms.
//!
//! A group relies on what the earlier groups check, so it only runs if no certain flaw has been found. A doubt doesn't
//! stop it. Each rule is listed with the settings that it needs, and is skipped if one of them is unresolved.

use std::collections::BTreeSet;

use crate::facts::truth::Truth;
use crate::kafka::NodeId;
use crate::kafka::dynamic_settings::READ_WITH_BLANKS;
use crate::kafka::model::controller;
use crate::kafka::releases::{Refused, is_removed};
use crate::kafka::server_properties::Obstacle;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, ADVERTISED_LISTENERS, AUTHORIZER, BOOTSTRAP_SERVERS, BROKER_ID, BROKER_MECHANISM,
    CONTROL_PLANE_LISTENER, CONTROLLER_LISTENERS, CONTROLLER_MECHANISM, EARLY_LISTENERS, ID_GENERATION,
    INTER_BROKER_LISTENER, INTER_BROKER_SECURITY, LISTENERS, Line, Listener, MECHANISMS, METADATA_DIR, MIGRATION_FLAG,
    Mode, NODE_ID, PROTOCOL_MAP, PROTOCOL_VERSION, PROTOCOLS, RESERVED_ID_MAX, ROLES, STANDARD_AUTHORIZER, SUPER_USERS,
    VOTERS, ZOOKEEPER, is_needed, of_listener,
};
use crate::probe::ConnectString;
use crate::probe::snapshot::trial::Trait;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::server_file::listener_names::clash;
use crate::rules::server_file::other_nodes::{of_controllers, of_other_nodes, protocol_elsewhere};
use crate::rules::server_file::{
    ADDRESSES, DIRECTORIES, IDS, NAMES, NextFile, QUORUM, Rule, SASL, images, values, variables,
};

type IsValid = fn(&str) -> bool;

const GROUPS: [&[Rule]; 3] = [
    &[
        (values::flaws, &[]),
        (blanks, &[]),
        (roles, &[]),
        (lists, &[]),
        (empty_values, &[]),
        (spellings, &[]),
        (jaas_file, &[]),
    ],
    &[
        (images::flaws, &[]),
        (ids, &[IDS]),
        (zookeeper, &[&[ZOOKEEPER]]),
        (quorum, &[QUORUM]),
        (controller_listeners, &[NAMES, &[LISTENERS]]),
        (protocols, &[NAMES]),
        (authorizer, &[]),
        (directories, &[DIRECTORIES]),
    ],
    &[
        (broker_listeners, &[NAMES, ADDRESSES]),
        (early_listeners, &[NAMES, &[LISTENERS]]),
        (wildcards, &[ADDRESSES]),
        (mechanisms, &[NAMES, SASL]),
    ],
];

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = variables::ambiguous_lines(file);
    flaws.extend(file.with_control(references));
    for group in GROUPS {
        if flaws.iter().all(|flaw| flaw.is_doubt) {
            flaws.extend(file.apply(group));
        }
    }
    flaws
}

/// Reports the lines whose values kraft-check couldn't resolve.
fn references(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let lines = file.settings.lines.iter();
    lines.filter_map(|line| unresolved_reference(file, line)).collect()
}

/// If a rule needs the value, it is enough that the line might have changed.
fn unresolved_reference(file: NextFile<'_, '_>, line: &Line) -> Option<Flaw> {
    let lacks_needed_value = is_needed(&line.name) && line.value.is_none();
    let flaw = match file.trial.unresolved.get(&line.name) {
        Some(Obstacle::Fault(reason)) if file.trial.host.is_some() => return Some(Flaw::new(reason)),
        Some(Obstacle::Fault(reason) | Obstacle::NotTried(reason)) => Flaw::new(reason).cure(Cure::AskOnHost),
        // The line of a container that hides a value has its own doubt.
        None if file.container().is_some_and(|it| !it.ambiguities.is_empty()) => return None,
        None if lacks_needed_value => file.flaw(&line.name, "has a value that can't be read"),
        None => return None,
    };
    let is_unsure = lacks_needed_value && file.is_new(&line.name) == Truth::Unknown;
    Some(if is_unsure {
        flaw.doubt().unless_proven()
    } else {
        flaw.doubt()
    })
}

fn jaas_file(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let flaw = |error| Flaw::new(format!("Java refuses the JAAS file {error}")).cure(Cure::CorrectJaasFile);
    file.trial.jaas_error.iter().map(flaw).collect()
}

fn empty_values(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let mut names = vec![CONTROL_PLANE_LISTENER, INTER_BROKER_LISTENER, PROTOCOL_VERSION];
    if settings.mode().uses_quorum() {
        names.push(METADATA_DIR);
    }
    if settings.uses_sasl(&settings.inter_broker_listener()) {
        names.push(BROKER_MECHANISM);
    }
    if settings
        .controller_listeners()
        .iter()
        .any(|name| settings.uses_sasl(name))
    {
        names.push(CONTROLLER_MECHANISM);
    }
    names
        .into_iter()
        .filter(|name| has_empty_value(file, name) && !is_removed(name, file.release()))
        .map(|name| file.must_go(name, ", because an empty value isn't the default"))
        .collect()
}

fn has_empty_value(file: NextFile<'_, '_>, name: &str) -> bool {
    file.settings
        .line(name)
        .is_some_and(|line| line.value.as_deref() == Some(""))
}

/// Kafka reads these lists more strictly than the others.
fn spellings(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let mut flaws = Vec::new();
    for name in [ROLES, VOTERS, BOOTSTRAP_SERVERS] {
        if settings
            .value(name)
            .is_some_and(|value| Refused::EmptyEntry.contains(value))
        {
            flaws.push(file.must_be(name, settings.list(name).join(","), ", without an empty entry"));
        }
    }
    if let Some(value) = settings.value(CONTROLLER_LISTENERS) {
        let has_blank = value.contains(char::is_whitespace) && file.release() < (4, 2) && settings.mode().is_kraft();
        if has_blank || value.contains(char::is_lowercase) || value.starts_with(',') {
            flaws.push(file.must_be(CONTROLLER_LISTENERS, settings.controller_listeners().join(","), ""));
        }
    }
    if !settings.mode().is_broker() && has_duplicate(distinct(file, settings.controller_listeners()).into_iter()) {
        flaws.push(file.flaw(CONTROLLER_LISTENERS, "must name each listener once"));
    }
    let advertised = distinct(file, settings.list(ADVERTISED_LISTENERS))
        .into_iter()
        .filter_map(Listener::parse);
    if has_duplicate(advertised.map(|it| it.name)) {
        flaws.push(file.flaw(ADVERTISED_LISTENERS, "must have another name for each listener"));
    }
    flaws
}

fn early_listeners(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let is_unknown = |name: &&str| file.settings.listeners().iter().all(|it| it.name != *name);
    let unknown = file.settings.list(EARLY_LISTENERS).into_iter().filter(is_unknown);
    unknown
        .map(|name| {
            file.flaw(
                EARLY_LISTENERS,
                format!("must not contain {name}, which isn't in listeners"),
            )
        })
        .collect()
}

fn blanks(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let lines = READ_WITH_BLANKS.into_iter().filter_map(|name| file.settings.line(name));
    let padded = lines.filter(|line| line.is_padded && file.settings.mode().is_controller());
    let reason = "must not end with a blank, because a controller doesn't remove it";
    padded
        .map(|line| file.flaw(&line.name, reason).set(&line.name, line.value.clone()))
        .collect()
}

fn roles(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let roles = distinct(file, file.settings.list(ROLES));
    let is_valid = matches!(
        roles[..],
        [] | ["broker" | "controller"] | ["broker", "controller"] | ["controller", "broker"]
    );
    if is_valid {
        return Vec::new();
    }
    vec![file.flaw(ROLES, "must be broker, controller or broker,controller")]
}

fn lists(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let forms: [(&str, &str, IsValid); 6] = [
        ("max.connections.per.ip.overrides", "HOST:NUMBER", is_connection_limit),
        (LISTENERS, "NAME://HOST:PORT", is_listener),
        (ADVERTISED_LISTENERS, "NAME://HOST:PORT", is_listener),
        (
            PROTOCOL_MAP,
            "NAME:PLAINTEXT, NAME:SSL, NAME:SASL_PLAINTEXT or NAME:SASL_SSL",
            is_protocol_entry,
        ),
        (VOTERS, "ID@HOST:PORT", is_voter),
        (BOOTSTRAP_SERVERS, "HOST:PORT", is_bootstrap_server),
    ];
    let mut flaws = Vec::new();
    for (name, form, is_valid) in forms {
        let invalid = file.settings.list(name).into_iter().find(|entry| !is_valid(entry));
        flaws.extend(invalid.map(|entry| file.flaw(name, format!("must have entries such as {form}, not {entry}"))));
    }
    let listeners = distinct(file, file.settings.listeners());
    if listeners.is_empty() && flaws.is_empty() && file.settings.unresolved().all(|line| line.name != LISTENERS) {
        flaws.push(file.flaw(LISTENERS, "must not be empty"));
    }
    // One IPv4 and one IPv6 address can share a port.
    let ports = listeners
        .iter()
        .filter(|it| it.port > 0)
        .map(|it| (it.port, it.host.contains(':')));
    if has_duplicate(listeners.iter().map(|it| &it.name)) || has_duplicate(ports) {
        flaws.push(file.flaw(LISTENERS, "must have another name and another port for each listener"));
    }
    flaws
}

fn is_connection_limit(entry: &str) -> bool {
    entry
        .rsplit_once(':')
        .is_some_and(|(_, count)| count.trim().parse::<i32>().is_ok())
}

fn is_listener(entry: &str) -> bool {
    Listener::parse(entry).is_some()
}

fn is_protocol_entry(entry: &str) -> bool {
    entry
        .rsplit_once(':')
        .is_some_and(|(_, name)| PROTOCOLS.iter().any(|known| known.eq_ignore_ascii_case(name.trim())))
}

fn is_voter(entry: &str) -> bool {
    matches!(controller(entry), Some((Some(_), _)))
}

fn is_bootstrap_server(entry: &str) -> bool {
    matches!(controller(entry), Some((None, _)))
}

fn has_listener(listeners: &[Listener], name: &str) -> bool {
    listeners.iter().any(|listener| listener.name == name)
}

/// From Kafka 4.2 on, a list ignores an entry that it already has (KIP-1161).
fn distinct<T: PartialEq>(file: NextFile<'_, '_>, entries: Vec<T>) -> Vec<T> {
    let mut kept = Vec::new();
    for entry in entries {
        if file.release() < (4, 2) || !kept.contains(&entry) {
            kept.push(entry);
        }
    }
    kept
}

fn has_duplicate<T: Ord>(mut items: impl Iterator<Item = T>) -> bool {
    let mut known = BTreeSet::new();
    items.any(|item| !known.insert(item))
}

fn ids(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let id = file.id();
    let number = |name| settings.value(name).and_then(|value| value.parse::<NodeId>().ok());
    if number(NODE_ID)
        .zip(number(BROKER_ID))
        .is_some_and(|(node, broker)| node != broker)
    {
        return vec![if number(BROKER_ID) == Some(id) {
            file.must_be(NODE_ID, id, ", like broker.id")
        } else {
            file.must_be(BROKER_ID, id, ", like node.id")
        }];
    }
    let mode = settings.mode();
    let generates = !mode.is_kraft() && (!settings.has(ID_GENERATION) || settings.is_true(ID_GENERATION));
    let name = if mode.is_kraft() || settings.has(NODE_ID) {
        NODE_ID
    } else {
        BROKER_ID
    };
    // Only the default of -1 asks for a generated id. Kafka refuses other negative ids.
    let is_generated = mode == Mode::Zookeeper && generates && number(name).is_none_or(|written| written == -1);
    let mut flaws = Vec::new();
    if settings.id().is_none() && !is_generated {
        flaws.push(file.must_be(name, id, ""));
    }
    if generates && !is_generated && id > number(RESERVED_ID_MAX).unwrap_or(1_000) {
        flaws.push(file.must_be(
            ID_GENERATION,
            "false",
            ", because the id is above reserved.broker.max.id",
        ));
    }
    flaws
}

fn zookeeper(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mode = file.settings.mode();
    if file.release() >= (4, 0) {
        return Vec::new();
    }
    let flaw = match file.settings.value(ZOOKEEPER) {
        None if mode.uses_zookeeper() => Some(
            file.flaw(ZOOKEEPER, "is missing")
                .set(ZOOKEEPER, of_other_nodes(file, ZOOKEEPER)),
        ),
        None if file.settings.is_true(MIGRATION_FLAG) => Some(file.must_go(MIGRATION_FLAG, " with zookeeper.connect")),
        Some(address) if mode.uses_zookeeper() && ConnectString::parse(address).is_none() => {
            Some(file.flaw(ZOOKEEPER, "must be such as zk1:2181,zk2:2181/kafka"))
        }
        _ => None,
    };
    Vec::from_iter(flaw)
}

fn quorum(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    if !settings.mode().uses_quorum() {
        return Vec::new();
    }
    if settings.value(settings.quorum_name()).is_none() {
        let name = if of_controllers(file, BOOTSTRAP_SERVERS).is_some() {
            BOOTSTRAP_SERVERS
        } else {
            VOTERS
        };
        return vec![file.flaw(name, "is missing").set(name, of_controllers(file, name))];
    }
    Vec::from_iter(own_id_in_voters(file))
}

/// A list of voters must contain the id of the node if the node is a controller, and only then.
fn own_id_in_voters(file: NextFile<'_, '_>) -> Option<Flaw> {
    let voters: Vec<NodeId> = file
        .settings
        .list(VOTERS)
        .into_iter()
        .filter_map(|entry| controller(entry)?.0)
        .collect();
    let is_controller = file.settings.mode().is_controller();
    let is_voter = voters.contains(&file.id());
    if !is_controller && is_voter {
        let flaw = file.flaw(
            VOTERS,
            format!("must not contain {}, which is the id of this broker", file.id()),
        );
        // If a controller has the same id, the list of the controllers is no repair.
        if file.view.known_controllers.contains(&file.id()) {
            return Some(flaw);
        }
        return Some(flaw.set(VOTERS, of_controllers(file, VOTERS)));
    }
    if is_controller && !voters.is_empty() && !is_voter {
        return Some(file.flaw(
            VOTERS,
            format!("must contain {}, which is the id of this controller", file.id()),
        ));
    }
    None
}

fn controller_listeners(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let mode = file.settings.mode();
    let names = settings.controller_listeners();
    let listeners = settings.listeners();
    let mut flaws = Vec::new();
    if mode.is_kraft() && settings.has(CONTROL_PLANE_LISTENER) && file.release() < (4, 0) {
        flaws.push(file.must_go(CONTROL_PLANE_LISTENER, ", because KRaft refuses it"));
    }
    if mode.uses_quorum() && names.is_empty() {
        let of_controllers = of_controllers(file, CONTROLLER_LISTENERS);
        flaws.push(
            file.flaw(CONTROLLER_LISTENERS, "is missing")
                .set(CONTROLLER_LISTENERS, of_controllers),
        );
    } else if !mode.uses_quorum() && !names.is_empty() {
        flaws.push(file.must_go(CONTROLLER_LISTENERS, " together with the migration flag"));
    } else if mode == Mode::KraftBroker {
        flaws.extend(clash(file));
    } else if mode.is_controller()
        && let Some(name) = names.iter().find(|name| !has_listener(&listeners, name))
    {
        let flaw = file.flaw(
            LISTENERS,
            format!("must contain {name}, which is in {CONTROLLER_LISTENERS}"),
        );
        flaws.push(
            match of_controllers(file, CONTROLLER_LISTENERS).filter(|it| has_listener(&listeners, it)) {
                Some(name_in_use) => flaw.set(CONTROLLER_LISTENERS, Some(name_in_use)),
                None => flaw.set(LISTENERS, None),
            },
        );
    } else if !mode.is_broker()
        && let Some(other) = listeners.iter().find(|listener| !names.contains(&listener.name))
    {
        flaws.push(file.flaw(
            LISTENERS,
            format!("must not contain {}, because the node isn't a broker", other.name),
        ));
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
    // A broker in migration mode only reads the first name.
    names.extend(
        settings
            .controller_listeners()
            .into_iter()
            .take(if settings.mode().is_kraft() { usize::MAX } else { 1 }),
    );
    if settings.has(INTER_BROKER_LISTENER) {
        names.insert(settings.inter_broker_listener());
    }
    let missing: Vec<String> = names
        .into_iter()
        .filter(|name| settings.protocol(name).is_none())
        .collect();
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
        Some(_) if file.trial.traits.contains(&Trait::SuperUserWithoutType) => {
            vec![file.flaw(
                SUPER_USERS,
                "must have entries such as User:NAME, with semicolons between them",
            )]
        }
        Some(STANDARD_AUTHORIZER) if !is_kraft => vec![file.must_be(AUTHORIZER, ACL_AUTHORIZER, " with ZooKeeper")],
        _ => Vec::new(),
    }
}

fn directories(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let directories = distinct(file, file.settings.log_directories());
    let is_valid = !directories.is_empty() && !has_duplicate(directories.iter().map(|it| it.trim_end_matches('/')));
    if is_valid {
        return Vec::new();
    }
    vec![file.flaw(file.settings.directories_name(), "must name each log directory once")]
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
    let listeners = settings.listeners();
    let advertised = settings.advertised_listeners();
    let name = if settings.has(ADVERTISED_LISTENERS) {
        ADVERTISED_LISTENERS
    } else {
        LISTENERS
    };
    let mut needed = vec![settings.inter_broker_listener()];
    if !settings.mode().is_kraft() {
        needed.extend(settings.value(CONTROL_PLANE_LISTENER).map(str::to_ascii_uppercase));
    }
    let mut flaws = Vec::new();
    for missing in needed.iter().filter(|name| !has_listener(&advertised, name)) {
        flaws.push(file.flaw(name, format!("must contain {missing}, over which the nodes connect")));
    }
    for unknown in advertised
        .iter()
        .filter(|listener| !has_listener(&listeners, &listener.name))
    {
        flaws.push(file.flaw(
            name,
            format!("must not contain {}, which isn't in listeners", unknown.name),
        ));
    }
    flaws
}

/// A node must not advertise 0.0.0.0. On a controller, only Kafka 3.9.0 also refuses this address for a listener that
/// is only in `listeners` (KAFKA-18281).
fn wildcards(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let is_3_9_0 = file
        .view
        .proposal
        .upgrade_to
        .is_some_and(|to| to.minor() == (3, 9) && to.patch == Some(0));
    let mut advertised: Vec<Listener> = settings
        .list(ADVERTISED_LISTENERS)
        .into_iter()
        .filter_map(Listener::parse)
        .collect();
    advertised.extend(settings.advertised_listeners());
    let mut unadvertised = Vec::new();
    if is_3_9_0 && settings.mode().is_controller() {
        unadvertised = settings.listeners();
        unadvertised.retain(|listener| !has_listener(&advertised, &listener.name));
    }
    let mut listeners = advertised.iter().chain(&unadvertised);
    let Some(wildcard) = listeners.find(|listener| listener.host == "0.0.0.0") else {
        return Vec::new();
    };
    vec![file.flaw(
        ADVERTISED_LISTENERS,
        format!("needs a host for {}, not 0.0.0.0", wildcard.name),
    )]
}

/// A SASL listener between the nodes must enable the mechanism with which this node logs in there.
fn mechanisms(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let mut logins = vec![(settings.inter_broker_listener(), BROKER_MECHANISM)];
    if settings.mode().is_controller()
        && let Some(listener) = settings.controller_listeners().into_iter().next()
    {
        logins.push((listener, CONTROLLER_MECHANISM));
    }
    let mut flaws = Vec::new();
    for (listener, name) in logins {
        let mechanism = settings.mechanism(name);
        let enabled = settings.enabled_mechanisms(&listener);
        if !settings.protocol(&listener).is_some_and(|it| it.starts_with("SASL")) || enabled.contains(&mechanism) {
            continue;
        }
        flaws.push(match enabled.first() {
            Some(first) if !settings.has(name) => file.must_be(name, first, &format!(" for the listener {listener}")),
            _ => file.must_be(
                &of_listener(&listener, MECHANISMS),
                mechanism,
                &format!(", like {name}"),
            ),
        });
    }
    flaws
}
