//! One process of a cluster, with its folder, configuration and command line.

use std::ffi::OsStr;
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::harness::distribution::{Distribution, last_lines};
use crate::harness::exporter::Flavour;
use crate::harness::jolokia::Jolokia;
use crate::harness::jvm::Jvm;
use crate::harness::properties::properties;
use crate::harness::security::ExtraListeners;
use crate::harness::security::certificates::Certificates;
use crate::harness::security::properties::first_scram_user;
use crate::harness::security::zookeeper::{Access, jaas};
use crate::harness::settings;

/// Node id of the ZooKeeper server within the test harness.
pub(crate) const ZOOKEEPER: i32 = 0;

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
    /// Takes effect at the next start.
    pub(crate) software: Distribution,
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
    pub(crate) jvm: Option<Jvm>,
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

    pub(crate) fn is_running_broker(&self) -> bool {
        self.jvm.is_some() && matches!(self.role, Role::Broker(_))
    }

    pub(crate) fn is_running_controller(&self) -> bool {
        self.jvm.is_some() && matches!(self.role, Role::Controller(_))
    }

    /// Whether the exporter reports `ZkMigrationState` if the node is a controller.
    pub(crate) fn tells_migration_state(&self) -> bool {
        self.software.tells_migration_state() && self.flavour != Flavour::WithoutState
    }

    /// Doesn't wait until the node is ready.
    pub(crate) fn start(&mut self, neighbours: &Neighbours) {
        self.write_configuration(neighbours);
        let mut java = match self.role {
            Role::ZooKeeper => self.software.java(128),
            Role::Broker(_) | Role::Controller(_) => {
                let exporter = self.folder.join("exporter.yml");
                write(&exporter, &self.flavour.configuration());
                let mut java = self.software.java(256);
                java.arg(format!(
                    "-javaagent:{}={}:{}",
                    self.software.agent(self.flavour.agent()).display(),
                    self.exporter,
                    exporter.display()
                ));
                let jolokia = self
                    .jolokia
                    .map(|agent| agent.argument(&self.software, &self.folder, self.second_listener));
                java.args(jolokia);
                if self.jmx {
                    let (host, port) = (self.second_listener.ip(), self.second_listener.port());
                    java.arg(format!("-Dcom.sun.management.jmxremote.port={port}"));
                    java.arg(format!("-Dcom.sun.management.jmxremote.rmi.port={port}"));
                    java.arg(format!("-Dcom.sun.management.jmxremote.host={host}"));
                    java.arg(format!("-Djava.rmi.server.hostname={host}"));
                    java.args(["authenticate", "ssl"].map(|it| format!("-Dcom.sun.management.jmxremote.{it}=false")));
                }
                java
            }
        };
        self.add_classes(&mut java);
        if neighbours.zookeeper_access == Access::Login && self.knows_zookeeper_login {
            java.arg(jaas(&self.folder));
        }
        java.arg(match self.role {
            Role::ZooKeeper => "org.apache.zookeeper.server.quorum.QuorumPeerMain",
            Role::Broker(_) | Role::Controller(_) => "kafka.Kafka",
        });
        java.arg(self.configuration());
        self.jvm = Some(Jvm::start(java, &self.log()));
    }

    /// Returns the running format command.
    pub(crate) fn format(&self, neighbours: &Neighbours, cluster_id: &str, option: Option<&str>) -> Jvm {
        self.write_configuration(neighbours);
        let mut java = self.software.java(128);
        self.add_classes(&mut java);
        // One cluster id in 64 starts with a dash and would look like an option without the `=`.
        java.args(["kafka.tools.StorageTool", "format"])
            .arg(format!("--cluster-id={cluster_id}"))
            .arg("--config")
            .arg(self.configuration())
            .args(option);
        if self.doors.is_some() {
            java.args(["--add-scram", &first_scram_user()]);
        }
        Jvm::start(java, &self.log())
    }

    /// Includes the output from before restarts.
    pub(crate) fn log_text(&self) -> String {
        let log = fs::read(self.log()).unwrap_or_default();
        String::from_utf8_lossy(&log).into_owned()
    }

    /// The last errors and the last lines, because a shutdown can log many lines after an error.
    pub(crate) fn last_log_lines(&self, lines: usize) -> String {
        let log = self.log_text();
        let is_error = |line: &&str| line.contains("] ERROR ") || line.contains("] FATAL ");
        let errors: Vec<_> = log.lines().filter(is_error).collect();
        format!("{}\n…\n{}", last_lines(&errors.join("\n"), 5), last_lines(&log, lines))
    }

    fn add_classes(&self, java: &mut Command) {
        java.arg(configure_logging(&self.software, &self.folder));
        let mut class_path = self.software.class_path().into_os_string();
        class_path.extend([
            OsStr::new(":"),
            settings::classes(&self.folder.with_file_name("")).as_os_str(),
        ]);
        java.arg("-cp").arg(class_path);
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

    fn write_configuration(&self, neighbours: &Neighbours) {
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

    fn log(&self) -> PathBuf {
        self.folder.join("server.log")
    }
}

/// Writes a file into the folder, and returns the option of the JVM that names it.
pub(crate) fn configure_logging(kafka: &Distribution, folder: &Path) -> String {
    let file = folder.join("log4j.properties");
    let (property, text) = if kafka.is_four() {
        ("log4j2.configurationFile", LOGGING_OF_FOUR)
    } else {
        ("log4j.configuration", LOGGING)
    };
    write(&file, text);
    format!("-D{property}=file:{}", file.display())
}

/// Kafka 3.4 and 3.5 log the steps of a takeover only at level DEBUG.
const LOGGING: &str = "\
log4j.rootLogger=INFO, stdout
log4j.logger.kafka.request.logger=WARN
log4j.logger.org.apache.kafka.metadata.migration=DEBUG
log4j.appender.stdout=org.apache.log4j.ConsoleAppender
log4j.appender.stdout.layout=org.apache.log4j.PatternLayout
log4j.appender.stdout.layout.ConversionPattern=[%d] %p %m (%c)%n
";

const LOGGING_OF_FOUR: &str = "\
appender.stdout.type=Console
appender.stdout.name=stdout
appender.stdout.layout.type=PatternLayout
appender.stdout.layout.pattern=[%d] %p %m (%c)%n
rootLogger.level=INFO
rootLogger.appenderRef.stdout.ref=stdout
";

fn write(path: &Path, text: &str) {
    fs::write(path, text).unwrap_or_else(|error| panic!("can't write {}: {error}", path.display()));
}
