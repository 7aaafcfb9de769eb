//! Whether a valid file fits what the other nodes report.
//!
//! Each of the `RULES` compares one topic with the running cluster: ids, voters, ZooKeeper, listeners, logins,
//! versions, or the settings that a new mode needs. The order of the rules is the order of the flaws.
//!
//! A comparison finds no flaw if no node reports the value. Two values can't be compared at all, so their rules return
//! a doubt: the protocol version of Confluent Server, and `password.encoder.secret`.

use std::collections::BTreeSet;

use crate::facts::control::all_running_without_flag;
use crate::facts::migration_state::is_migrated;
use crate::facts::mode::running_mode;
use crate::facts::releases::{has_confluent_level, metadata_version};
use crate::facts::values::{BrokerSetting, ZookeeperIdentity};
use crate::kafka::NodeId;
use crate::kafka::model::{DEFAULT_CONFIG, controller};
use crate::kafka::releases::metadata_version::{level, name};
use crate::kafka::server_properties::settings::{
    ADVERTISED_LISTENERS, AUTHORIZER, CLUSTER_ID, CONTROLLER_MECHANISM, INTER_BROKER_LISTENER, LISTENERS, Listener,
    NODE_ID, PROTOCOL_MAP, PROTOCOL_VERSION, STANDARD_AUTHORIZER, SUPER_USERS, VOTERS, ZOOKEEPER, without_listener,
};
use crate::probe::ConnectString;
use crate::probe::listeners::{address, inter_broker_listener};
use crate::rules::migration::open_listeners::is_open_on_all_brokers;
use crate::rules::prelude::*;
use crate::rules::security::sasl::{Accepted, property};
use crate::rules::security::templates::SUPER_USERS_TEMPLATE;
use crate::rules::server_file::flaw::Flaw;
use crate::rules::server_file::other_nodes::{
    configurations, map_with, of_controllers, of_other_nodes, protocol_elsewhere,
};
use crate::rules::server_file::{
    ADDRESSES, NAMES, NextFile, QUORUM, Rule, SASL, image_format, listener_names, super_users,
};
use crate::rules::settings::controllers::broker_settings;
use crate::rules::settings::reported::{broker_configs, dynamic_passwords};

const RULES: &[Rule] = &[
    (free_id, &[]),
    (free_address, &[ADDRESSES]),
    (image_format::cluster_id, &[&[CLUSTER_ID]]),
    (image_format::version, &[&[PROTOCOL_VERSION]]),
    (voters, &[QUORUM]),
    (own_port, &[]),
    (zookeeper_path, &[]),
    (zookeeper_cluster, &[]),
    (inter_broker, &[NAMES]),
    (protocols, &[NAMES]),
    (listener_names::flaws, &[NAMES]),
    (mechanism, &[NAMES, SASL]),
    (controller_login, &[NAMES, SASL]),
    (protocol_version, &[&[PROTOCOL_VERSION]]),
    (vendor_protocol, &[]),
    (settings_of_brokers, &[]),
    (super_users::missing_users, &[NAMES, SASL, &[AUTHORIZER]]),
    (super_users::unmapped_certificate, &[NAMES]),
    (encoder_secret, &[]),
    (passwords, &[]),
];

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    file.apply(RULES)
}

fn free_id(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let is_taken = file.settings.mode() == Mode::MigratingController && file.view.knows_broker(file.id());
    Vec::from_iter(is_taken.then(|| {
        file.flaw(NODE_ID, format!("must not be {}, the id of a broker", file.id()))
            .without_way_past()
    }))
}

/// The file of a new broker is a copy. With the address of its model, it would get none of its requests.
fn free_address(file: NextFile<'_, '_>) -> Vec<Flaw> {
    if !file.is_new_broker() {
        return Vec::new();
    }
    let name = if file.settings.has(ADVERTISED_LISTENERS) {
        ADVERTISED_LISTENERS
    } else {
        LISTENERS
    };
    let own: Vec<Endpoint> = file
        .settings
        .advertised_listeners()
        .iter()
        .filter_map(Listener::endpoint)
        .collect();
    let mut listed = file.view.broker_lists.iter().flat_map(|list| list.iter());
    let taken = listed.find(|(id, endpoint)| own.contains(endpoint) && file.view.known_brokers.contains(id));
    Vec::from_iter(
        taken.map(|(id, endpoint)| file.flaw(name, format!("must not have {endpoint}, the address of broker {id}"))),
    )
}

fn voters(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let is_static = file
        .view
        .live_leader()
        .is_ok_and(|leader| !leader.quorum_info.is_dynamic());
    if !is_static || !file.settings.mode().uses_quorum() {
        return Vec::new();
    }
    let own: Vec<_> = file.settings.list(VOTERS).into_iter().filter_map(controller).collect();
    let ids: BTreeSet<NodeId> = own.iter().filter_map(|(id, _)| *id).collect();
    let running: Vec<_> = configurations(file, NodeKind::Controller)
        .flat_map(Configs::voters)
        .collect();
    let is_swapped = own
        .iter()
        .any(|(id, own)| running.iter().any(|(other, it)| it == own && Some(*other) != *id));
    if !is_swapped && ids == file.view.voters {
        return Vec::new();
    }
    let flaw = file.flaw(VOTERS, "must list the same controllers as the running quorum");
    vec![Flaw {
        // Controllers with different lists can elect two leaders.
        is_final: file.settings.mode().is_controller(),
        ..flaw.set(VOTERS, of_controllers(file, VOTERS))
    }]
}

/// A voter must listen on the port in its own entry. If the entry has another host than the listeners, that address can
/// be forwarded to any port.
fn own_port(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut voters = file.settings.list(VOTERS).into_iter().filter_map(controller);
    let Some((_, own)) = voters.find(|(id, _)| *id == Some(file.id())) else {
        return Vec::new();
    };
    let listeners = file.settings.listeners();
    let is_wrong = listeners.iter().any(|it| it.host == own.host) && listeners.iter().all(|it| it.port != own.port);
    Vec::from_iter(is_wrong.then(|| file.flaw(LISTENERS, format!("must have the address {own}, like {VOTERS}"))))
}

fn zookeeper_path(file: NextFile<'_, '_>) -> Vec<Flaw> {
    if !file.settings.mode().uses_zookeeper() {
        return Vec::new();
    }
    let own = file.settings.value(ZOOKEEPER);
    let Some((own, running)) = own.and_then(ConnectString::parse).zip(of_other_nodes(file, ZOOKEEPER)) else {
        return Vec::new();
    };
    let differs = ConnectString::parse(&running).is_some_and(|running| running.chroot != own.chroot);
    Vec::from_iter(differs.then(|| {
        file.must_be(ZOOKEEPER, running, ", because the cluster has this path")
            .without_way_past()
    }))
}

/// The ZooKeeper in the file must have this cluster. If the running nodes use the same ZooKeeper, it has lost the
/// cluster, and the file is right.
fn zookeeper_cluster(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let is_lost = matches!(file.view.zookeeper_identity(), ZookeeperIdentity::Lost(_));
    let Some(refusal) = file.trial.wrong_zookeeper() else {
        return Vec::new();
    };
    if is_lost || !zookeeper_path(file).is_empty() {
        return Vec::new();
    }
    let flaw = file.flaw(ZOOKEEPER, format!("names a ZooKeeper that {}", refusal.message));
    vec![
        flaw.set(ZOOKEEPER, of_other_nodes(file, ZOOKEEPER))
            .despite_running_node()
            .without_way_past(),
    ]
}

fn inter_broker(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let own = file.settings.inter_broker_listener();
    let protocol = file.settings.protocol(&own).unwrap_or("PLAINTEXT");
    let needed = match file.settings.mode() {
        Mode::MigratingController if is_open_on_all_brokers(file.view, &own, protocol) => None,
        Mode::MigratingController => broker_configs(file.view)
            .ok()
            .map(|it| inter_broker_listener(it).to_owned()),
        Mode::Controller => None,
        _ => file
            .view
            .brokers()
            .find_map(|broker| listener_instead_of(file, broker, &own)),
    };
    let needed = needed.filter(|needed| !needed.eq_ignore_ascii_case(&own));
    Vec::from_iter(needed.map(|needed| file.must_be(INTER_BROKER_LISTENER, needed, ", as on the running brokers")))
}

/// The inter-broker listener of another broker, if that broker has no address for the listener `own`.
fn listener_instead_of(file: NextFile<'_, '_>, broker: &Node, own: &str) -> Option<String> {
    let configs = broker.configs.result.as_ref().ok()?;
    if configs.id == file.id() || configs.value(LISTENERS).is_none() || address(broker, configs, own).is_some() {
        return None;
    }
    Some(inter_broker_listener(configs).to_owned())
}

fn protocols(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let mode = file.settings.mode();
    let to_brokers = (mode != Mode::Controller).then(|| settings.inter_broker_listener());
    let mut flaws = Vec::new();
    for listener in settings.controller_listeners().into_iter().take(1).chain(to_brokers) {
        let Some((own, needed)) = settings.protocol(&listener).zip(protocol_elsewhere(file, &listener)) else {
            continue;
        };
        if own != needed {
            let flaw = file.flaw(
                PROTOCOL_MAP,
                format!("must have {listener}:{needed}, as on the running nodes"),
            );
            flaws.push(flaw.set(
                PROTOCOL_MAP,
                settings.has(PROTOCOL_MAP).then(|| map_with(file, &listener, &needed)),
            ));
        }
    }
    flaws
}

fn mechanism(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mode = file.settings.mode();
    let (kind, peers) = if mode.is_broker() {
        (NodeKind::Controller, "controllers")
    } else {
        (NodeKind::Broker, "brokers")
    };
    let Some((own, accepted)) = file
        .settings
        .login_at_other_role(mode)
        .zip(Accepted::by(file.view, kind).ok())
    else {
        return Vec::new();
    };
    if !accepted.excludes(&own) {
        return Vec::new();
    }
    let reason = format!(", because the {peers} don't enable {}", own.mechanism);
    vec![file.must_be(property(kind), accepted.preferred.mechanism, &reason)]
}

/// The controllers get the SCRAM users with the metadata migration, which needs their logins first.
fn controller_login(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let protocol = settings
        .controller_listeners()
        .first()
        .and_then(|listener| settings.protocol(listener));
    let is_scram = protocol.is_some_and(|it| it.starts_with("SASL"))
        && settings.mechanism(CONTROLLER_MECHANISM).starts_with("SCRAM");
    let is_new = settings.mode() == Mode::MigratingController && file.view.live_leader().is_err();
    if !is_scram || !is_new {
        return Vec::new();
    }
    vec![file.flaw(
        CONTROLLER_MECHANISM,
        "must not be SCRAM, because new controllers have no SCRAM users",
    )]
}

fn protocol_version(file: NextFile<'_, '_>) -> Vec<Flaw> {
    if file.settings.mode() != Mode::Migration {
        return Vec::new();
    }
    let default = || file.trial.reported(PROTOCOL_VERSION)?.default.as_deref();
    let own = file.settings.value(PROTOCOL_VERSION).or_else(default);
    let Some((own, finalized)) = own.zip(metadata_version(file.view)) else {
        return Vec::new();
    };
    if level(own) == Some(finalized) {
        return Vec::new();
    }
    let reason = ", like metadata.version of the controllers";
    Vec::from_iter(name(finalized).map(|needed| file.must_be(PROTOCOL_VERSION, needed, reason)))
}

/// A controller needs these settings of the brokers, because its file decides from the metadata migration on.
fn settings_of_brokers(file: NextFile<'_, '_>) -> Vec<Flaw> {
    const OF_ZOOKEEPER: [&str; 2] = ["password.encoder.secret", "zookeeper.set.acl"];
    let is_due = file.settings.mode() == Mode::MigratingController && !file.view.phase().is_without_zookeeper();
    if !is_due {
        return Vec::new();
    }
    let Ok(broker) = broker_configs(file.view) else {
        return Vec::new();
    };
    let is_set =
        |name: &&str| broker.source(name).is_some_and(|it| it != DEFAULT_CONFIG) && broker.value(name) != Some("false");
    let mut needed: Vec<(&str, Option<String>)> = OF_ZOOKEEPER
        .into_iter()
        .filter(is_set)
        .map(|name| (name, broker.value(name).map(ToOwned::to_owned)))
        .collect();
    if broker.value(AUTHORIZER).is_some() {
        needed.push((AUTHORIZER, Some(STANDARD_AUTHORIZER.to_owned())));
    }
    let lost = broker_settings(file.view).iter().filter(|it| would_be_lost(file, it));
    needed.extend(lost.map(|it| (it.setting.name, it.known_value())));
    let missing = needed.into_iter().filter(|(name, _)| !file.settings.has(name));
    let to_flaw = |(name, value): (&str, Option<String>)| {
        let flaw = file.flaw(name, "is missing, but the brokers have it");
        if name == SUPER_USERS && value.is_none() {
            flaw.fill_in(name, Some(SUPER_USERS_TEMPLATE))
        } else {
            flaw.set(name, value)
        }
    };
    missing.map(to_flaw).collect()
}

/// What `controller-has-settings` would report without a line for this setting. Before the metadata migration, it blocks
/// the next gate for any setting. Later, only a critical one is worth a closed gate.
fn would_be_lost(file: NextFile<'_, '_>, broker: &BrokerSetting<'_>) -> bool {
    let setting = broker.setting;
    let default = file.trial.reported(setting.name).and_then(|it| it.default.as_deref());
    let is_default = default.is_some() && broker.values.contains_key(&default);
    let has_former_name = setting.former_name.is_some_and(|name| file.settings.has(name));
    let blocks_next_gate = file.is_provisioning() && !is_migrated(file.view).is_proven();
    (setting.is_critical || blocks_next_gate) && !is_default && !has_former_name && !broker.is_renamed
}

/// A KRaft broker opens its listeners before it loads its dynamic settings.
fn passwords(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let is_due =
        file.settings.mode().is_kraft() && running_mode(file.view, file.node).is_some_and(|mode| !mode.is_kraft());
    if !is_due {
        return Vec::new();
    }
    let is_missing =
        |name: &&str| !file.settings.has(name) && without_listener(name).is_some_and(|name| !file.settings.has(name));
    let missing = dynamic_passwords(file.view, file.node).into_iter().filter(is_missing);
    missing
        .map(|name| {
            file.flaw(name, "is only a dynamic setting, but KRaft needs it in the file")
                .set(name, None)
        })
        .collect()
}

/// Confluent Server has its own levels, so only a broker that has joined proves the version.
fn vendor_protocol(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let is_first = file.settings.mode() == Mode::Migration && all_running_without_flag(file.view).is_proven();
    if !is_first || !has_confluent_level(file.view).is_proven() {
        return Vec::new();
    }
    let clause = "must be the release for which the controllers were formatted";
    vec![file.flaw(PROTOCOL_VERSION, clause).doubt()]
}

/// The controllers only need the secret if ZooKeeper has encrypted passwords.
fn encoder_secret(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let has_passwords = |id: &NodeId| !dynamic_passwords(file.view, Subject::Broker(*id)).is_empty();
    let is_needed =
        file.is_new_controller() && file.is_provisioning() && file.view.known_brokers.iter().any(has_passwords);
    if !is_needed {
        return Vec::new();
    }
    let clause = "must be that of the brokers, which Kafka hides";
    vec![file.flaw("password.encoder.secret", clause).doubt()]
}
