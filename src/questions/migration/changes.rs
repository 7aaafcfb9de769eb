//! What the steps of the migration change in the properties file of a node.

use crate::facts::values::AS_ON_BROKERS;
use crate::kafka::endpoint::is_local;
use crate::kafka::releases::changed_settings;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, ADVERTISED_LISTENERS, AUTHORIZER, BOOTSTRAP_SERVERS, BROKER_ID, BROKER_MECHANISM,
    CONTROLLER_LISTENERS, CONTROLLER_MECHANISM, FROM_IMAGE, INTER_BROKER_LISTENER, INTER_BROKER_SECURITY, LISTENERS,
    LOG_DIRS, MECHANISMS, MIGRATION_FLAG, NODE_ID, PROTOCOL_MAP, ROLES, STANDARD_AUTHORIZER, SUPER_USERS, ZOOKEEPER,
    of_listener, without_listener,
};
use crate::probe::listeners::inter_broker_listener;
use crate::questions::migration::broker_copy;
use crate::rules::commands::format_storage;
use crate::rules::prelude::*;
use crate::rules::security::sasl::{Accepted, mechanism_for_controllers};
use crate::rules::security::templates::{PLAIN_LISTENER_TEMPLATE, SUPER_USERS_TEMPLATE};
use crate::rules::server_file::NextFile;
use crate::rules::settings::changes::{
    CONTROLLER_LISTENER, ENCODER_SECRET, EXIT_WITH_OTHER_SECRET, is_listener, mechanism_of_brokers, with_entry,
    zookeeper_properties,
};
use crate::rules::settings::controllers::broker_settings;
use crate::rules::settings::reported::{VOTERS, broker_configs};

/// The properties file of a new controller, with placeholders for values that no node reports. `controllers` are those
/// with a known address.
pub fn new_controller(
    view: &ClusterView<'_>,
    own: Option<(NodeId, &Endpoint)>,
    controllers: &[(NodeId, &Endpoint)],
) -> ConfigChange {
    let broker = broker_configs(view).ok();
    let value = |name| broker.and_then(|configs| configs.value(name)).map(ToOwned::to_owned);
    let listener = broker.map_or("PLAINTEXT", inter_broker_listener);
    let map = value(PROTOCOL_MAP).unwrap_or_else(|| "PLAINTEXT:PLAINTEXT".to_owned());
    let mut entries = map.split(',').filter_map(|entry| entry.trim().split_once(':'));
    let protocol = entries
        .find(|(name, _)| name.eq_ignore_ascii_case(listener))
        .map_or(listener, |(_, it)| it);
    // Brokers can already have a listener with the usual name, such as that of the control plane.
    let names = [CONTROLLER_LISTENER, "KRAFT_CONTROLLER"];
    let is_free = |name: &&str| map.split(',').all(|entry| !is_listener(entry, name));
    let name = names.into_iter().find(is_free).unwrap_or(CONTROLLER_LISTENER);
    let voters = controllers
        .iter()
        .map(|(id, endpoint)| format!("{id}@{endpoint}"))
        .collect::<Vec<_>>()
        .join(",");
    let voters = if voters.is_empty() {
        "<id>@<host>:9093,...".to_owned()
    } else {
        voters
    };
    let placeholder = |text: &str| text.to_owned();
    let mut set = Assignments::from_iter([
        ("process.roles", Some(placeholder("controller"))),
        (
            "node.id",
            Some(own.map_or_else(|| placeholder("<id that no broker has>"), |(id, _)| id.to_string())),
        ),
        (VOTERS, Some(voters)),
        (CONTROLLER_LISTENERS, Some(name.to_owned())),
        (
            "listeners",
            Some(own.map_or_else(
                || format!("{name}://<host>:9093"),
                |(_, endpoint)| format!("{name}://{endpoint}"),
            )),
        ),
        (
            PROTOCOL_MAP,
            Some(with_entry(&map, name, &format!("{name}:{protocol}"))),
        ),
        ("inter.broker.listener.name", Some(listener.to_owned())),
        (ZOOKEEPER, zookeeper_address(view, controllers)),
        (MIGRATION_FLAG, Some(placeholder("true"))),
        ("log.dirs", Some(placeholder("<empty directory>"))),
    ]);
    let mut cautions = Vec::new();
    add_authorizer(view, &mut set, &mut cautions);
    for broker_setting in broker_settings(view) {
        if !set.contains_key(broker_setting.setting.name) {
            set.insert(broker_setting.setting.name, Some(broker_setting.value()));
        }
    }
    add_class_caution(&set, &mut cautions);
    add_zookeeper_login(view, &mut set, &mut cautions);
    if set.values().flatten().any(|value| value == AS_ON_BROKERS) {
        cautions.push(
            Caution::requirement(
                "copy-hidden-values",
                "file-fits-cluster",
                "Kafka hides some values: copy those marked {mark} from server.properties of a broker.",
            )
            .with("mark", AS_ON_BROKERS),
        );
    }
    add_listener_security(view, name, protocol, &mut set, &mut cautions);
    if !cautions.is_empty() {
        cautions.insert(0, start_from_copy());
    }
    ConfigChange {
        set,
        is_new_file: true,
        cautions,
        ..ConfigChange::default()
    }
}

fn start_from_copy() -> Caution {
    let template = "The gate writes most of this file if you pass the copy of a broker's file on the host of the \
        controller: kraft-check gate quorum-provisioned ID --server-properties COPY -o properties=FILE.";
    Caution::requirement("start-from-copy", "file-fits-cluster", template)
}

/// Classes that don't come with Kafka must also be installed on the controllers.
fn add_class_caution(set: &Assignments, cautions: &mut Vec<Caution>) {
    if set
        .iter()
        .any(|(name, value)| name.ends_with(".class.name") && !is_from_kafka(value.as_deref()))
    {
        cautions.push(Caution::requirement(
            "install-classes",
            "plug-ins-load",
            "Install the classes of these settings on the controllers, too.",
        ));
    }
    if set.contains_key("alter.config.policy.class.name") {
        cautions.push(Caution::effect(
            "policy-sees-result",
            "In KRaft, the policy gets the whole list after an APPEND or SUBTRACT, so it can refuse a change \
             that it has allowed so far (KAFKA-19026).",
        ));
    }
}

/// What the controller listener `name` needs for its security protocol.
fn add_listener_security(
    view: &ClusterView<'_>,
    name: &str,
    protocol: &str,
    set: &mut Assignments,
    cautions: &mut Vec<Caution>,
) {
    if protocol != "PLAINTEXT" {
        let template = "Also copy the ssl and sasl properties of the listener between the brokers. \
            Set them for the listener {name}, too.";
        cautions.push(Caution::requirement("copy-listener-security", "listeners-open", template).with("name", name));
    }
    if protocol.starts_with("SASL") {
        add_login(view, name, set, cautions);
        add_login_at_brokers(view, set, cautions);
    }
}

fn add_authorizer(view: &ClusterView<'_>, set: &mut Assignments, cautions: &mut Vec<Caution>) {
    let value = |name| broker_configs(view).ok()?.value(name).map(ToOwned::to_owned);
    match value(AUTHORIZER).as_deref() {
        None => {}
        Some(ACL_AUTHORIZER) => set.insert(AUTHORIZER, Some(STANDARD_AUTHORIZER.to_owned())),
        Some(other) => set.insert(AUTHORIZER, Some(format!("<the KRaft version of {other}>"))),
    }
    if set.contains_key(AUTHORIZER) {
        let users = value(SUPER_USERS).unwrap_or_else(|| SUPER_USERS_TEMPLATE.to_owned());
        set.insert(SUPER_USERS, Some(users));
        // Until the controllers have a leader, they accept only super users, also from each other.
        cautions.push(Caution::requirement(
            "set-super-users",
            "file-fits-cluster",
            "super.users must keep all super users of the brokers, or your administrators lose their rights. \
             It also needs the user of every controller and of every broker. Only add User:ANONYMOUS if the brokers have it.",
        ));
    }
}

/// What the file of a new controller lacks. Its own lines stay, unless they are the copy of another node's file.
pub(crate) fn complete_controller(file: NextFile<'_, '_>, controllers: &[(NodeId, &Endpoint)]) -> ConfigChange {
    let settings = file.settings;
    let id = file.id();
    let own = controllers.iter().copied().find(|(other, _)| *other == id);
    let mut whole = new_controller(file.view, own, controllers).set;
    whole.insert(NODE_ID, Some(id.to_string()));
    // Some container images add `log.dirs`. Apache's image has no such default, so the file must name the directory.
    let of_image = settings
        .line(LOG_DIRS)
        .filter(|line| line.number == FROM_IMAGE)
        .and_then(|line| line.value.clone());
    whole.insert(
        LOG_DIRS,
        Some(
            of_image
                .clone()
                .unwrap_or_else(|| format!("/var/lib/kafka/controller-{id}")),
        ),
    );
    // By default, Bitnami's image also enables SCRAM, and then creates SCRAM users in the cluster.
    if settings.is_from_image(MECHANISMS)
        && let Some(of_brokers) = whole.get(BROKER_MECHANISM).cloned()
    {
        whole.insert(
            MECHANISMS,
            settings.value(BROKER_MECHANISM).map(ToOwned::to_owned).or(of_brokers),
        );
    }
    let is_of_broker = broker_copy::is_of_broker(settings);
    let is_sample = is_of_broker || settings.id().is_some_and(|other| other != id);
    let is_due = |name: &str| match name {
        ROLES | NODE_ID | MIGRATION_FLAG => true,
        VOTERS | LISTENERS | CONTROLLER_LISTENERS if is_sample => true,
        VOTERS => !settings.has(settings.quorum_name()),
        LOG_DIRS => of_image.is_some() || !settings.has(settings.directories_name()),
        INTER_BROKER_LISTENER if settings.has(INTER_BROKER_SECURITY) => false,
        // A file that names its listener has also chosen the login for it.
        _ if name.starts_with("listener.name.") && name.contains("controller.") || name == CONTROLLER_MECHANISM => {
            !settings.has(name) && !settings.has(PROTOCOL_MAP)
        }
        _ => !settings.is_explicit(name) && without_listener(name).is_none_or(|name| !settings.is_explicit(name)),
    };
    let set = whole.clone().into_iter().filter(|(name, _)| is_due(name)).collect();
    let remove = if is_sample && own.is_some() {
        vec![BOOTSTRAP_SERVERS, ADVERTISED_LISTENERS, BROKER_ID]
    } else {
        Vec::new()
    };
    let mut change = ConfigChange {
        set,
        remove,
        ..ConfigChange::default()
    };
    if is_of_broker {
        broker_copy::adapt(file, &whole, &mut change);
    }
    change
}

/// Formats the data directory of a new controller. People and agents run this command, so it contains no other text
/// from the cluster than an id and a release.
pub fn format_command(view: &ClusterView<'_>) -> ToolCommand {
    let version = protocol_at_migration(view);
    // The option needs the release: `3.9-IV0` is the default of 3.9.
    let release = version.and_then(|version| version.split('-').next());
    let is_release = |release: &&str| release.bytes().all(|it| it.is_ascii_digit() || it == b'.');
    let release = release.filter(is_release).unwrap_or("<release of the brokers>");
    format_storage(
        view,
        NextFile::of_question(view).map_or("NEW_FILE", |file| &file.trial.path),
    )
    .args(["--release-version", release])
}

/// What differs for a dynamic quorum (KIP-853), which needs Kafka 3.9. `controllers` are those with a known address.
pub(crate) fn dynamic_quorum_option(view: &ClusterView<'_>, controllers: &[(NodeId, &Endpoint)]) -> Option<Caution> {
    let version = protocol_at_migration(view)?;
    if version.split(['.', '-']).take(2).ne(["3", "9"]) {
        return None;
    }
    let servers = controllers
        .iter()
        .map(|(_, endpoint)| endpoint.to_string())
        .collect::<Vec<_>>()
        .join(",");
    let servers = if servers.is_empty() {
        "<host>:9093,..."
    } else {
        &servers
    };
    let template = "For a dynamic quorum instead, replace controller.quorum.voters with \
        controller.quorum.bootstrap.servers={servers} in the file. Then add --standalone to the \
        format command of one controller only, and --no-initial-controllers for all others.";
    Some(Caution::background("dynamic-quorum", template).with("servers", servers))
}

/// The protocol version that the brokers will have at the migration. A plan can begin with the upgrade to Kafka 3.9.
fn protocol_at_migration<'a>(view: &ClusterView<'a>) -> Option<&'a str> {
    let after_upgrade = view.proposal.upgrade_to.map(|_| "3.9");
    after_upgrade.or_else(|| broker_configs(view).ok()?.value("inter.broker.protocol.version"))
}

/// The brokers' `zookeeper.connect`, or a placeholder if it names localhost and a node runs on another host. There,
/// localhost would be another ZooKeeper, or none.
pub(crate) fn zookeeper_address(view: &ClusterView<'_>, controllers: &[(NodeId, &Endpoint)]) -> Option<String> {
    let addresses = broker_configs(view).ok()?.value(ZOOKEEPER)?;
    let nodes = view
        .brokers()
        .map(|node| &node.endpoint)
        .chain(controllers.iter().map(|(_, endpoint)| *endpoint));
    let is_elsewhere = { nodes }.any(|endpoint| !is_local(&endpoint.host));
    let is_localhost = addresses.contains("localhost") || addresses.contains("127.0.0.1");
    Some(if is_elsewhere && is_localhost {
        format!("<host of ZooKeeper instead of {addresses}>")
    } else {
        addresses.to_owned()
    })
}

/// The login between controllers and brokers. Only PLAIN needs a new line, because it lists the users.
fn add_login(view: &ClusterView<'_>, listener: &str, set: &mut Assignments, cautions: &mut Vec<Caution>) {
    let of_brokers = broker_configs(view).ok().and_then(|it| it.value(BROKER_MECHANISM));
    let mechanism = of_brokers.map_or("PLAIN", mechanism_for_controllers);
    set.insert(CONTROLLER_MECHANISM, Some(mechanism.to_owned()));
    // Otherwise, the listener would enable the mechanisms that are copied from the brokers, such as SCRAM.
    set.insert(of_listener(listener, MECHANISMS), Some(mechanism.to_owned()));
    let template = match mechanism {
        "PLAIN" => {
            let name = of_listener(listener, "plain.sasl.jaas.config");
            set.insert(name, Some(PLAIN_LISTENER_TEMPLATE.to_owned()));
            "Set sasl.mechanism.controller.protocol, but not to SCRAM: the controllers would never elect a leader."
        }
        "GSSAPI" => {
            "Give each controller a Kerberos login like that of a broker, with the principal and the keytab for its host."
        }
        _ => "Give each controller the login and the callback handlers of a broker.",
    };
    cautions.push(Caution::requirement("controller-login", "node-has-logins", template));
}

fn add_login_at_brokers(view: &ClusterView<'_>, set: &mut Assignments, cautions: &mut Vec<Caution>) {
    let Ok(Accepted { preferred, .. }) = Accepted::by(view, NodeKind::Broker) else {
        return;
    };
    set.extend(mechanism_of_brokers(&preferred));
    let template = "Also set {line} as on the brokers, unless the JAAS file of the controller has this login.";
    cautions
        .push(Caution::requirement("login-at-brokers", "node-has-logins", template).with("line", preferred.property()));
}

pub(crate) fn is_from_kafka(class: Option<&str>) -> bool {
    class.is_none_or(changed_settings::is_from_kafka)
}

/// The controllers open their own connection to ZooKeeper, with the properties and the login of the brokers.
pub(crate) fn add_zookeeper_login(view: &ClusterView<'_>, set: &mut Assignments, cautions: &mut Vec<Caution>) {
    let Ok(broker) = broker_configs(view) else { return };
    if broker.sources.is_empty() {
        cautions.push(Caution::requirement(
            "copy-zookeeper-properties",
            "file-fits-cluster",
            "If a broker has password.encoder.secret or further zookeeper properties, copy them.",
        ));
        return;
    }
    for (name, value) in zookeeper_properties(broker) {
        set.insert(name, Some(value.unwrap_or(AS_ON_BROKERS).to_owned()));
    }
    if set.contains_key(ENCODER_SECRET) {
        cautions.push(
            Caution::requirement(
                "keep-encoder-secret",
                "file-fits-cluster",
                "With another password.encoder.secret, {effect}.",
            )
            .with("effect", EXIT_WITH_OTHER_SECRET),
        );
    }
    if broker.value("zookeeper.set.acl") == Some("true") {
        cautions.push(Caution::requirement(
            "zookeeper-login",
            "node-has-logins",
            "ZooKeeper requires a login: start the controllers with \
             -Djava.security.auth.login.config as on the brokers, because they also need the \
             section Client. Otherwise the migration never starts.",
        ));
    }
    if set
        .keys()
        .any(|name| name.starts_with("zookeeper.ssl.") && name.ends_with(".location"))
    {
        cautions.push(Caution::requirement(
            "copy-zookeeper-files",
            "node-login-works",
            "Copy the files that zookeeper.ssl properties name to the host of each controller.",
        ));
    }
}
