//! The role of a node in a cluster, from which its properties file and the options of its JVM follow.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use crate::harness::distribution::Distribution;
use crate::harness::exporter::Flavour;
use crate::harness::jolokia::Jolokia;
use crate::harness::lab::ZOOKEEPER_IDS;
use crate::harness::properties::properties;
use crate::harness::security::ExtraListeners;
use crate::harness::security::certificates::Certificates;
use crate::harness::security::zookeeper::{Access, jaas};

/// Node id of the ZooKeeper server within the test harness.
pub(crate) const ZOOKEEPER: i32 = ZOOKEEPER_IDS[0];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    ZooKeeper,
    Broker(BrokerMode),
    Controller(ControllerMode),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BrokerMode {
    Zookeeper,
    /// With `zookeeper.metadata.migration.enable`.
    Migration,
    /// Like `Migration`, with a controller address that refuses connections.
    MigrationAstray,
    /// `process.roles=broker`, without any ZooKeeper settings.
    Kraft,
    /// `process.roles=broker`, with a leftover migration flag and `zookeeper.connect`.
    KraftFlagged,
}

impl BrokerMode {
    pub(crate) fn is_on_zookeeper(self) -> bool {
        matches!(self, Self::Zookeeper | Self::Migration | Self::MigrationAstray)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ControllerMode {
    /// With ZooKeeper and `zookeeper.metadata.migration.enable`.
    Flagged,
    /// Without ZooKeeper and without the migration flag.
    Finalized,
    /// `process.roles=broker,controller` with ZooKeeper and the migration flag.
    Combined,
    /// Like `Flagged`, but can't reach the brokers because it uses TLS for their PLAINTEXT listeners.
    Unheard,
}

/// Settings of the cluster that the configuration of each node needs.
pub(crate) struct Neighbours {
    /// The address for Kafka.
    pub(crate) zookeeper: SocketAddr,
    pub(crate) zookeeper_access: Access,
    /// The line with `controller.quorum.voters` or `controller.quorum.bootstrap.servers`.
    pub(crate) quorum: String,
    /// See [`crate::harness::cluster::Shape`].
    pub(crate) racks: &'static [&'static str],
    pub(crate) replication_factor: i32,
    pub(crate) protocol_version: String,
    pub(crate) authorizer: bool,
    /// See [`crate::harness::cluster::Shape`].
    pub(crate) settings: bool,
    /// Size of new records after which a controller writes a snapshot. None keeps Kafka's default.
    pub(crate) snapshot_bytes: Option<u32>,
    /// Only in a secured cluster.
    pub(crate) certificates: Option<Certificates>,
}

pub(crate) struct Node {
    pub(crate) id: i32,
    pub(crate) role: Role,
    pub(crate) address: SocketAddr,
    /// The external listener of a broker, or the broker listener of a combined controller.
    /// In a secured cluster, the listener that requires a client certificate.
    pub(crate) second_listener: SocketAddr,
    pub(crate) doors: Option<ExtraListeners>,
    pub(crate) exporter: SocketAddr,
    pub(crate) flavour: Flavour,
    /// Uses the address of the second listener.
    pub(crate) jolokia: Option<Jolokia>,
    /// Uses the address of the second listener.
    pub(crate) jmx: bool,
    pub(crate) folder: PathBuf,
    /// Whether a test has edited the configuration. If so, the role no longer determines it.
    pub(crate) is_edited: bool,
    pub(crate) knows_zookeeper_login: bool,
}

impl Node {
    pub(crate) fn name(&self) -> String {
        match self.role {
            Role::ZooKeeper => "ZooKeeper".to_owned(),
            Role::Broker(_) => format!("broker {}", self.id),
            Role::Controller(_) => format!("controller {}", self.id),
        }
    }

    /// The address that the test harness uses.
    pub(crate) fn harness_address(&self) -> SocketAddr {
        self.doors.map_or(self.address, |doors| doors.harness)
    }

    pub(crate) fn is_broker(&self) -> bool {
        matches!(self.role, Role::Broker(_))
    }

    pub(crate) fn is_controller(&self) -> bool {
        matches!(self.role, Role::Controller(_))
    }

    /// Also writes the files that the options name.
    pub(crate) fn jvm_options(&self, kafka: &Distribution, neighbours: &Neighbours) -> Vec<String> {
        let mut options = Vec::new();
        if self.role != Role::ZooKeeper {
            let agent = kafka.agent(self.flavour.agent());
            let rules = self.folder.join("exporter.yml");
            write(&rules, &self.flavour.configuration());
            options.push(format!(
                "-javaagent:{}={}:{}",
                agent.display(),
                self.exporter,
                rules.display()
            ));
        }
        if let Some(agent) = self.jolokia {
            options.push(agent.argument(kafka, &self.folder, self.second_listener));
        }
        if self.jmx {
            let host = self.second_listener.ip();
            let port = self.second_listener.port();
            options.extend([
                format!("-Dcom.sun.management.jmxremote.port={port}"),
                format!("-Dcom.sun.management.jmxremote.rmi.port={port}"),
                format!("-Dcom.sun.management.jmxremote.host={host}"),
                format!("-Djava.rmi.server.hostname={host}"),
            ]);
            options.extend(["authenticate", "ssl"].map(|it| format!("-Dcom.sun.management.jmxremote.{it}=false")));
        }
        if neighbours.zookeeper_access == Access::Login && self.knows_zookeeper_login {
            options.push(jaas(&self.folder));
        }
        options
    }

    /// Takes effect at the next start.
    pub(crate) fn edit_configuration(&mut self, edit: impl FnOnce(&str) -> String) {
        let old = fs::read_to_string(self.configuration()).expect("the node has run before");
        self.set_configuration(&edit(&old));
    }

    /// Takes effect at the next start.
    pub(crate) fn set_configuration(&mut self, text: &str) {
        write(&self.configuration(), text);
        self.is_edited = true;
    }

    pub(crate) fn write_configuration(&self, neighbours: &Neighbours) {
        if self.is_edited {
            return;
        }
        let data = self.folder.join("data");
        fs::create_dir_all(&data).expect("a folder for the data");
        write(&self.configuration(), &properties(self, &data, neighbours));
    }

    pub(crate) fn configuration(&self) -> PathBuf {
        self.folder.join("server.properties")
    }
}

fn write(path: &Path, text: &str) {
    fs::write(path, text).unwrap_or_else(|error| panic!("can't write {}: {error}", path.display()));
}
