//! The lines of a `server.properties` without its secrets, and what Kafka derives from them (`KafkaConfig.scala`).

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::kafka::server_properties::by_name::{ByName, Named};
use crate::kafka::{Endpoint, NodeId};

pub const ROLES: &str = "process.roles";
pub const NODE_ID: &str = "node.id";
pub const BROKER_ID: &str = "broker.id";
pub const ID_GENERATION: &str = "broker.id.generation.enable";
pub const RESERVED_ID_MAX: &str = "reserved.broker.max.id";
pub const MIGRATION_FLAG: &str = "zookeeper.metadata.migration.enable";
pub const ZOOKEEPER: &str = "zookeeper.connect";
pub const ZOOKEEPER_TLS: &str = "zookeeper.ssl.client.enable";
pub const TIERED_STORAGE: &str = "remote.log.storage.system.enable";
pub const ZOOKEEPER_ACLS: &str = "zookeeper.set.acl";
pub const VOTERS: &str = "controller.quorum.voters";
pub const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";
pub const LISTENERS: &str = "listeners";
pub const ADVERTISED_LISTENERS: &str = "advertised.listeners";
pub const PROTOCOL_MAP: &str = "listener.security.protocol.map";
pub const CONTROLLER_LISTENERS: &str = "controller.listener.names";
pub const CONTROL_PLANE_LISTENER: &str = "control.plane.listener.name";
pub const INTER_BROKER_LISTENER: &str = "inter.broker.listener.name";
pub const INTER_BROKER_SECURITY: &str = "security.inter.broker.protocol";
pub const PROTOCOL_VERSION: &str = "inter.broker.protocol.version";
pub const AUTHORIZER: &str = "authorizer.class.name";
pub const SUPER_USERS: &str = "super.users";
pub const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";
pub const EARLY_LISTENERS: &str = "early.start.listeners";
pub const LOG_DIRS: &str = "log.dirs";
pub const LOG_DIR: &str = "log.dir";
pub const METADATA_DIR: &str = "metadata.log.dir";
pub const MECHANISMS: &str = "sasl.enabled.mechanisms";
pub const BROKER_MECHANISM: &str = "sasl.mechanism.inter.broker.protocol";
pub const CONTROLLER_MECHANISM: &str = "sasl.mechanism.controller.protocol";
pub const CLIENT_AUTH: &str = "ssl.client.auth";
pub const KEYSTORE: &str = "ssl.keystore.location";
pub const KEYSTORE_PASSWORD: &str = "ssl.keystore.password";
pub const TRUSTSTORE: &str = "ssl.truststore.location";

pub const ACL_AUTHORIZER: &str = "kafka.security.authorizer.AclAuthorizer";
pub const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
pub const PROTOCOLS: [&str; 4] = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
pub const DEFAULT_LISTENERS: &str = "PLAINTEXT://:9092";
pub const DEFAULT_MECHANISM: &str = "GSSAPI";

/// This isn't a setting of Kafka. It stands for the variable with which a container image formats its disk.
pub const CLUSTER_ID: &str = "cluster.id";

const NEEDED: [&str; 28] = [
    CLUSTER_ID,
    EARLY_LISTENERS,
    ROLES,
    NODE_ID,
    BROKER_ID,
    ID_GENERATION,
    RESERVED_ID_MAX,
    MIGRATION_FLAG,
    ZOOKEEPER,
    ZOOKEEPER_TLS,
    ZOOKEEPER_ACLS,
    VOTERS,
    BOOTSTRAP_SERVERS,
    LISTENERS,
    ADVERTISED_LISTENERS,
    PROTOCOL_MAP,
    CONTROLLER_LISTENERS,
    CONTROL_PLANE_LISTENER,
    INTER_BROKER_LISTENER,
    INTER_BROKER_SECURITY,
    PROTOCOL_VERSION,
    AUTHORIZER,
    LOG_DIRS,
    LOG_DIR,
    METADATA_DIR,
    TIERED_STORAGE,
    BROKER_MECHANISM,
    CONTROLLER_MECHANISM,
];

/// Whether the methods of [`Settings`] read the value.
pub(crate) fn is_needed(name: &str) -> bool {
    NEEDED.contains(&name) || name.ends_with(MECHANISMS)
}

/// The name of a setting that only applies to this listener.
pub fn of_listener(listener: &str, name: &str) -> String {
    format!("listener.name.{}.{name}", listener.to_ascii_lowercase())
}

/// `ssl.keystore.type` for `listener.name.ssl.ssl.keystore.type`.
pub(crate) fn without_listener(name: &str) -> Option<&str> {
    Some(name.strip_prefix("listener.name.")?.split_once('.')?.1)
}

/// The prefix of a listener, and of its mechanism, and the name without them.
pub(crate) fn split_prefix(name: &str) -> (&str, &str) {
    let rest = without_listener(name).unwrap_or(name);
    let mechanisms = ["gssapi.", "plain.", "scram-sha-256.", "scram-sha-512.", "oauthbearer."];
    let base = if rest.len() < name.len() {
        mechanisms.iter().find_map(|it| rest.strip_prefix(it))
    } else {
        None
    };
    name.split_at(name.len() - base.unwrap_or(rest).len())
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Settings {
    pub lines: ByName<Line>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Line {
    pub number: usize,
    /// Empty if it doesn't look like the name of a setting.
    pub name: String,
    /// `None` if it could be a secret, or if only the node can resolve it.
    pub value: Option<String>,
    /// Whether blanks follow the value.
    pub is_padded: bool,
}

impl Named for Line {
    fn name(&self) -> &str {
        &self.name
    }
}

/// The line number of a value from `--override`.
pub const OVERRIDE: usize = 0;

/// The line number of a value that a container image adds.
pub const FROM_IMAGE: usize = u32::MAX as usize;

/// The line number of a value that `-o properties` adds.
pub const ADDED: usize = FROM_IMAGE - 1;

pub(crate) fn place(number: usize) -> String {
    match number {
        OVERRIDE => "--override".to_owned(),
        FROM_IMAGE => "the image".to_owned(),
        ADDED => "a line that this step adds".to_owned(),
        _ => format!("line {number}"),
    }
}

/// How a node starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
pub enum Mode {
    #[strum(to_string = "a ZooKeeper broker")]
    Zookeeper,
    #[strum(to_string = "a broker in migration mode")]
    Migration,
    #[strum(to_string = "a KRaft broker")]
    KraftBroker,
    #[strum(to_string = "a controller with the migration flag")]
    MigratingController,
    #[strum(to_string = "a controller without the migration flag")]
    Controller,
    #[strum(to_string = "a node that is both broker and controller")]
    Combined,
}

impl Mode {
    pub fn is_kraft(self) -> bool {
        !matches!(self, Self::Zookeeper | Self::Migration)
    }

    pub fn is_broker(self) -> bool {
        !matches!(self, Self::MigratingController | Self::Controller)
    }

    pub fn is_controller(self) -> bool {
        !self.is_broker() || self == Self::Combined
    }

    pub fn uses_zookeeper(self) -> bool {
        !self.is_kraft() || self == Self::MigratingController
    }

    pub fn uses_quorum(self) -> bool {
        self != Self::Zookeeper
    }

    /// The value of `process.roles`.
    pub fn roles(self) -> Option<&'static str> {
        match self {
            Self::Zookeeper | Self::Migration => None,
            Self::KraftBroker => Some("broker"),
            Self::MigratingController | Self::Controller => Some("controller"),
            Self::Combined => Some("broker,controller"),
        }
    }

    pub fn has_flag(self) -> bool {
        matches!(self, Self::Migration | Self::MigratingController)
    }
}

/// An entry of `listeners` or `advertised.listeners`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listener {
    /// The name of the listener, in upper case.
    pub name: String,
    /// Empty for all addresses of the host.
    pub host: String,
    pub port: u16,
}

impl Listener {
    pub fn parse(text: &str) -> Option<Self> {
        let (name, address) = text.split_once("://")?;
        let (host, port) = address.rsplit_once(':')?;
        let host = host.trim_start_matches('[').trim_end_matches(']');
        let port = port.parse().ok()?;
        if !host.is_empty() && Endpoint::of_peer(host, 1).is_none() {
            return None;
        }
        Some(Self {
            name: name.to_ascii_uppercase(),
            host: host.to_ascii_lowercase(),
            port,
        })
    }

    /// `None` if the listener accepts connections at every address.
    pub fn endpoint(&self) -> Option<Endpoint> {
        if ["0.0.0.0", "::"].contains(&self.host.as_str()) {
            None
        } else {
            Endpoint::of_peer(&self.host, self.port)
        }
    }
}

/// One SASL mechanism on one listener. A node needs a JAAS login module for each, as a server and as a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListenerLogin {
    /// The name of the listener, in upper case.
    pub listener: String,
    pub mechanism: String,
}

impl ListenerLogin {
    pub fn new(listener: &str, mechanism: &str) -> Self {
        Self {
            listener: listener.to_ascii_uppercase(),
            mechanism: mechanism.to_owned(),
        }
    }

    /// The name of the line with the login module.
    pub fn property(&self) -> String {
        of_listener(
            &self.listener,
            &format!("{}.sasl.jaas.config", self.mechanism.to_ascii_lowercase()),
        )
    }
}

impl Settings {
    /// Creates settings from the values that a node has reported.
    pub(crate) fn of_values<'a>(values: impl IntoIterator<Item = (&'a str, Option<&'a str>)>) -> Self {
        let lines = values.into_iter().map(|(name, value)| Line {
            number: OVERRIDE,
            name: name.to_owned(),
            value: value.map(ToOwned::to_owned),
            is_padded: false,
        });
        Self { lines: lines.collect() }
    }

    /// These settings with the lines of `other` instead of their own.
    pub(crate) fn overridden_by(&self, other: &Self) -> Self {
        let own = self.lines.iter().filter(|line| !other.has(&line.name));
        Self {
            lines: own.chain(other.lines.iter()).cloned().collect(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    pub fn line(&self, name: &str) -> Option<&Line> {
        self.lines.named(name)
    }

    pub fn has(&self, name: &str) -> bool {
        self.line(name).is_some()
    }

    /// Whether the setting has a line that no container image has added.
    pub(crate) fn is_explicit(&self, name: &str) -> bool {
        self.line(name).is_some_and(|line| line.number != FROM_IMAGE)
    }

    /// Whether a container image has added the setting.
    pub(crate) fn is_from_image(&self, name: &str) -> bool {
        self.line(name).is_some_and(|line| line.number == FROM_IMAGE)
    }

    /// Whether the setting has a line that isn't known to be empty.
    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.line(name).is_some_and(|line| line.value.as_deref() != Some(""))
    }

    /// `None` if the value is missing, empty or hidden.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.line(name)?.value.as_deref().filter(|value| !value.is_empty())
    }

    pub fn list(&self, name: &str) -> Vec<&str> {
        items(self.value(name).unwrap_or_default())
    }

    pub fn is_true(&self, name: &str) -> bool {
        self.value(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// The lines that the other methods need, but whose values are unknown.
    pub fn unresolved(&self) -> impl Iterator<Item = &Line> {
        self.lines
            .iter()
            .filter(|line| line.value.is_none() && is_needed(&line.name))
    }

    pub fn mode(&self) -> Mode {
        let roles = self.list(ROLES);
        match (roles.contains(&"broker"), roles.contains(&"controller")) {
            (true, true) => Mode::Combined,
            (true, false) => Mode::KraftBroker,
            (false, true) if self.is_true(MIGRATION_FLAG) => Mode::MigratingController,
            (false, true) => Mode::Controller,
            (false, false) if self.is_true(MIGRATION_FLAG) => Mode::Migration,
            (false, false) => Mode::Zookeeper,
        }
    }

    /// `None` if Kafka generates the id.
    pub fn id(&self) -> Option<NodeId> {
        self.value(NODE_ID)
            .or_else(|| self.value(BROKER_ID))?
            .parse()
            .ok()
            .filter(|id| *id >= 0)
    }

    /// Skips invalid entries.
    pub fn listeners(&self) -> Vec<Listener> {
        let entries = if self.has(LISTENERS) {
            self.list(LISTENERS)
        } else {
            vec![DEFAULT_LISTENERS]
        };
        entries.into_iter().filter_map(Listener::parse).collect()
    }

    /// The listeners that the broker advertises, without the controller listeners.
    pub fn advertised_listeners(&self) -> Vec<Listener> {
        let own = self.list(ADVERTISED_LISTENERS).into_iter().filter_map(Listener::parse);
        let mut listeners = if self.has(ADVERTISED_LISTENERS) {
            own.collect()
        } else {
            self.listeners()
        };
        listeners.retain(|it| !self.controller_listeners().contains(&it.name) || self.is_control_plane(&it.name));
        listeners
    }

    /// Whether a ZooKeeper broker gets the commands of its controller on this listener (KIP-291).
    pub(crate) fn is_control_plane(&self, listener: &str) -> bool {
        let name = self.value(CONTROL_PLANE_LISTENER);
        name.is_some_and(|name| name.eq_ignore_ascii_case(listener))
    }

    /// Whether other nodes connect to this listener of the node.
    pub(crate) fn is_between_nodes(&self, listener: &str) -> bool {
        let mode = self.mode();
        let is_of_brokers = listener == self.inter_broker_listener() || self.is_control_plane(listener);
        let is_of_controllers = self.controller_listeners().first().is_some_and(|it| it == listener);
        mode.is_broker() && is_of_brokers || mode.is_controller() && is_of_controllers
    }

    /// The names of the controller listeners. Nodes connect to the first one.
    pub fn controller_listeners(&self) -> Vec<String> {
        self.list(CONTROLLER_LISTENERS)
            .into_iter()
            .map(str::to_ascii_uppercase)
            .collect()
    }

    pub fn inter_broker_listener(&self) -> String {
        let name = self
            .value(INTER_BROKER_LISTENER)
            .or_else(|| self.value(INTER_BROKER_SECURITY));
        name.unwrap_or("PLAINTEXT").to_ascii_uppercase()
    }

    /// One of [`PROTOCOLS`]. `None` if the map has no valid entry for the listener.
    pub fn protocol(&self, listener: &str) -> Option<&'static str> {
        let known = |name: &str| {
            PROTOCOLS
                .into_iter()
                .find(|protocol| protocol.eq_ignore_ascii_case(name.trim()))
        };
        if self.has(PROTOCOL_MAP) {
            let mut entries = self
                .list(PROTOCOL_MAP)
                .into_iter()
                .filter_map(|entry| entry.rsplit_once(':'));
            return known(entries.find(|(name, _)| name.trim().eq_ignore_ascii_case(listener))?.1);
        }
        let is_secured = |it: &Listener| known(&it.name).is_some_and(|protocol| protocol != "PLAINTEXT");
        let is_of_controller = self.mode().is_kraft() && self.controller_listeners().iter().any(|it| it == listener);
        known(listener)
            .or_else(|| (is_of_controller && !self.listeners().iter().any(is_secured)).then_some("PLAINTEXT"))
    }

    /// The name of the line that has the value for this listener.
    pub fn name_for(&self, listener: &str, name: &str) -> String {
        Some(of_listener(listener, name))
            .filter(|own| self.has(own))
            .unwrap_or_else(|| name.to_owned())
    }

    /// Whether the name has the prefix of a listener that the node opens or connects to.
    pub(crate) fn is_of_used_listener(&self, name: &str) -> bool {
        if without_listener(name).is_none() {
            return false;
        }
        let own = self.listeners().into_iter().map(|it| it.name);
        let of_quorum = self.controller_listeners().into_iter().take(1);
        let of_brokers = self.mode().uses_zookeeper().then(|| self.inter_broker_listener());
        own.chain(of_quorum)
            .chain(of_brokers)
            .any(|listener| name.starts_with(&of_listener(&listener, "")))
    }

    pub fn enabled_mechanisms(&self, listener: &str) -> Vec<&str> {
        let name = self.name_for(listener, MECHANISMS);
        if self.has(&name) {
            self.list(&name)
        } else {
            vec![DEFAULT_MECHANISM]
        }
    }

    /// `name` is [`BROKER_MECHANISM`] or [`CONTROLLER_MECHANISM`].
    pub fn mechanism(&self, name: &str) -> &str {
        self.value(name).unwrap_or(DEFAULT_MECHANISM)
    }

    pub(crate) fn opens(&self, listener: &str) -> bool {
        self.listeners().iter().any(|it| it.name == listener)
    }

    /// With SASL, only the line of the listener itself counts (KIP-684).
    pub(crate) fn client_auth(&self, listener: &str) -> Option<&str> {
        match self.protocol(listener)? {
            "SSL" => self.value(&self.name_for(listener, CLIENT_AUTH)),
            "SASL_SSL" => self.value(&of_listener(listener, CLIENT_AUTH)),
            _ => None,
        }
    }

    pub(crate) fn asks_for_certificate(&self, listener: &str) -> bool {
        self.client_auth(listener)
            .is_some_and(|it| !it.eq_ignore_ascii_case("none"))
    }

    pub(crate) fn uses_tls(&self, listener: &str) -> bool {
        self.protocol(listener)
            .is_some_and(|protocol| protocol.ends_with("SSL"))
    }

    pub fn uses_sasl(&self, listener: &str) -> bool {
        self.protocol(listener)
            .is_some_and(|protocol| protocol.starts_with("SASL"))
    }

    /// The logins in this mode that have no line, so that Kafka looks for them in the JAAS file of its JVM.
    pub fn logins_without_line(&self, mode: Mode) -> Vec<ListenerLogin> {
        let mut logins = Vec::new();
        for Listener { name, .. } in self.listeners().iter().filter(|it| self.uses_sasl(&it.name)) {
            logins.extend(
                self.enabled_mechanisms(name)
                    .into_iter()
                    .map(|it| ListenerLogin::new(name, it)),
            );
        }
        logins.extend(self.login_at_other_role(mode));
        logins.retain(|login| !self.has(&login.property()));
        logins
    }

    /// The login of a broker at the controllers, or of a controller at the ZooKeeper brokers. The node has no such
    /// listener itself.
    pub fn login_at_other_role(&self, mode: Mode) -> Option<ListenerLogin> {
        let (listener, name) = match mode {
            Mode::Migration | Mode::KraftBroker => {
                (self.controller_listeners().into_iter().next()?, CONTROLLER_MECHANISM)
            }
            Mode::MigratingController => (self.inter_broker_listener(), BROKER_MECHANISM),
            Mode::Zookeeper | Mode::Controller | Mode::Combined => return None,
        };
        self.uses_sasl(&listener)
            .then(|| ListenerLogin::new(&listener, self.mechanism(name)))
    }

    /// The name of the line that lists the controllers. Kafka connects to the bootstrap servers if it has both.
    pub fn quorum_name(&self) -> &'static str {
        if self.value(BOOTSTRAP_SERVERS).is_some() {
            BOOTSTRAP_SERVERS
        } else {
            VOTERS
        }
    }

    /// The name of the line that lists the log directories.
    pub fn directories_name(&self) -> &'static str {
        if self.has(LOG_DIR) && !self.has(LOG_DIRS) {
            LOG_DIR
        } else {
            LOG_DIRS
        }
    }

    pub fn log_directories(&self) -> Vec<&str> {
        let name = self.directories_name();
        if self.has(name) {
            self.list(name)
        } else {
            vec!["/tmp/kafka-logs"]
        }
    }

    pub fn metadata_directory(&self) -> Option<&str> {
        self.value(METADATA_DIR)
            .or_else(|| self.log_directories().first().copied())
    }

    /// The log directories and, in KRaft mode, the metadata directory. Each of them needs a `meta.properties`.
    pub fn directories(&self) -> Vec<&str> {
        let mut directories = self.log_directories();
        let of_metadata = self
            .value(METADATA_DIR)
            .filter(|it| self.mode().uses_quorum() && !directories.contains(it));
        directories.extend(of_metadata);
        directories
    }
}

/// The entries of a list.
pub fn items(text: &str) -> Vec<&str> {
    text.split(',').map(str::trim).filter(|item| !item.is_empty()).collect()
}

/// Whether a reboot, a cleaner or a new container empties this directory.
pub(crate) fn is_temporary(directory: &str) -> bool {
    let roots = ["/tmp", "/var/tmp", "/dev/shm", "/run", "/var/run"];
    roots.iter().any(|root| Path::new(directory).starts_with(root))
}
