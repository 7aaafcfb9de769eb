//! What was found out about the next `server.properties` of one node. It contains no secrets.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::kafka::model::ReportedSetting;
use crate::kafka::model::topics::AssignedReplica;
use crate::kafka::response::{Response, Timestamp};
use crate::kafka::security::expiry::Expiry;
use crate::kafka::security::user::User;
use crate::kafka::server_properties::edit::Difference;
use crate::kafka::server_properties::settings::{BROKER_MECHANISM, CONTROLLER_MECHANISM, Settings};
pub use crate::kafka::server_properties::super_users::Gains;
use crate::kafka::server_properties::variables::Container;
use crate::kafka::server_properties::{Meta, Obstacle};
use crate::kafka::{Endpoint, Error, ErrorKind, NodeId};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Trial {
    pub id: NodeId,
    /// The file with which the node will start.
    pub path: String,
    pub settings: Settings,
    /// `None` for a properties file, and before format 11.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<Container>,
    /// What `-o properties` has changed. `None` without that output.
    pub changes: Option<Vec<Difference>>,
    /// The properties that either file has. If the node doesn't run, they are from a broker, which knows their types.
    pub reported: Response<Vec<ReportedSetting>>,
    /// The lines that stand in for a file that the node doesn't report: those of its last start, or else those of a
    /// broker if it doesn't run. Since format 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former: Option<Settings>,
    /// The dynamic values that replace the lines of any file. Since format 14.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub dynamic: Settings,
    /// The entries of `super.users`. Since format 14.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub super_users: BTreeSet<String>,
    pub is_running: bool,
    /// The listeners that take a login from the JAAS file.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub in_jaas_file: BTreeSet<String>,
    /// The results on the node's host. `None` if kraft-check runs on another host.
    pub host: Option<Host>,
    /// Whether this can be the host of the node, although `host` is `None`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_host_unknown: bool,
    /// `None` unless this host still has the file with which the node has started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since_start: Option<SinceStart>,
    /// Why the file in `--former-properties` doesn't count. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unused_former_file: Option<String>,
    /// Only tested without `since_start`. Since format 15.
    #[serde(default)]
    pub privileges: Privileges,
    /// The settings with a reference to a config provider that fails on this host.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unresolved: BTreeMap<String, Obstacle>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub traits: BTreeSet<Trait>,
    /// For a controller, the user of the nodes if `super.users` lacks it. `None` before format 12.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unprivileged_user: Option<String>,
    /// For a controller that must be a super user: who it is to the others. Since format 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controller_user: Option<User>,
    /// For a controller: the likely users of the other nodes that `super.users` lacks. Since format 14.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unprivileged_peers: BTreeSet<String>,
    /// Why Java refuses the JAAS file of the node. Since format 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jaas_error: Option<String>,
    /// `None` before format 12.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own_login: Option<OwnLogin>,
}

/// The rights without an ACL that the running nodes have shown to the logins of the gate.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Privileges {
    pub super_users: BTreeSet<String>,
    pub allows_everyone: bool,
    /// For a controller: the user of kraft-check at the brokers, if it may neither create ACLs nor act as a node there.
    pub weak_user: Option<String>,
    /// Why a test has failed.
    pub error: Option<Error>,
}

/// How kraft-check logs in at the controllers.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OwnLogin {
    /// Empty without SASL.
    pub mechanism: String,
    /// The entry that `super.users` in the file of a controller lacks.
    pub unprivileged_user: Option<String>,
}

/// A fact that follows from secrets and other files, which the trial itself doesn't contain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trait {
    SuperUserWithoutType,
    /// The JAAS file is that of the running process, and this user may read it.
    JaasFileOfNode,
    /// `KAFKA_OPTS` names another JAAS file than that of the running process. Since format 12.
    OtherJaasFile,
    /// The JAAS file has a section for ZooKeeper.
    ZookeeperLogin,
    /// The overrides are known, from `--override` or from the running process.
    OverridesKnown,
    /// The file has the environment variables of a container.
    Container,
    /// The file has `allow.everyone.if.no.acl.found=true`. Since format 13.
    AllowsEveryone,
    /// The running node has started with other lines, and will read this very file at its next start. Since format 15.
    Installed,
    /// The next file of a stopped node hasn't changed since its last start, and no other file is known to be installed.
    /// Since format 15.
    OlderThanStart,
    /// Since format 15.
    ByteOrderMark,
}

/// A comparison of two files, which includes the values that Kafka hides.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SinceStart {
    pub changed: BTreeSet<String>,
    /// Whether `super.users` or `allow.everyone.if.no.acl.found` allow less.
    pub loses_rights: bool,
    /// Since format 14.
    #[serde(default)]
    pub gains: Gains,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Host {
    pub directories: Vec<Directory>,
    /// The directories of the running node.
    pub former_directories: Vec<Directory>,
    pub listeners: Vec<OwnListener>,
    /// The subjects that only the next truststore of a listener has, by the digests of their keys. Since format 15.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub new_authorities: BTreeMap<String, String>,
    pub attempts: Vec<Attempt>,
    /// The connection of a follower to the running broker. `None` unless a partition has lost all its followers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempt_at_itself: Option<Attempt>,
    /// The user of the running process, or else the owner of the data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// If root runs the node, or owns the data of a stopped node: the user that this host suggests instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub likely_user: Option<String>,
    /// The stores and other files that `user` can't read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<String>,
    /// The properties file of the process, or else the tried file, if `user` can't read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unreadable_file: Option<UnreadableFile>,
    /// The replicas of the broker whose `partition.metadata` has another id than their topic.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub foreign_replicas: Vec<ForeignReplica>,
    /// The degraded partitions that have a directory here, each as `TOPIC-INDEX`. Since format 13.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub degraded_partitions: BTreeSet<String>,
    /// For a broker without a process: the partitions that had records at its stop, and have none now. Since format 14.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub lost_partitions: BTreeSet<String>,
    /// Since format 15.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub damaged: Vec<DamagedPath>,
    /// The last state of the migration in the metadata log of a stopped node, if it can matter. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub migration_state: Option<i8>,
    /// The `*-stray` directories with records.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub strays: Vec<Stray>,
    /// `None` unless a process is known to hold the lock of a log directory of the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<NodeProcess>,
    /// For a node without a process: `LOG_DIR` of its service. Since format 13.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logs_of_service: Option<String>,
    /// `None` without `--restart-command`, and before format 12.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<RestartEffect>,
    /// Whether a file has been written, replaced or given other rights since the start of the process. The key is the
    /// name of the listener that needs the files, or one of the constants below. It is missing if the answer is
    /// unknown. Since format 13.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files_changed: BTreeMap<String, bool>,
}

pub(crate) const METADATA_LOG: &str = "__cluster_metadata-0";

// The names of listeners are in upper case.
pub(crate) const ZOOKEEPER_STORES: &str = "zookeeper";
pub(crate) const PROVIDER_FILES: &str = "providers";
pub(crate) const JAAS_FILE: &str = "jaas";

/// What the command in `--restart-command` would stop.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestartEffect {
    pub target: RestartTarget,
    pub neighbours: Vec<Neighbour>,
}

/// Whether a restart command reaches the process of the node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum RestartTarget {
    /// The command stops this service, which has the process.
    Own(Service),
    /// The command names `unit`, but the process is in `service_of_node`, or in no service.
    Other {
        unit: String,
        service_of_node: Option<String>,
    },
    /// systemd has no such unit.
    Missing(String),
    /// The command names no unit, systemd doesn't respond, or this host doesn't show the process.
    Unknown,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Service {
    pub name: String,
    /// `TimeoutStopSec` as systemd prints it, such as `1min 30s`. `None` without a limit.
    pub stop_limit: Option<String>,
    /// Whether the stop of the service can return while the process still runs. Since format 13.
    #[serde(default)]
    pub stop_returns_early: bool,
}

/// Another server on the host that a restart command would or might stop.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Neighbour {
    pub pid: u32,
    /// The properties file of a Kafka node. `None` for ZooKeeper.
    pub file: Option<String>,
    pub link: Link,
}

/// Why a restart command stops a [`Neighbour`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Link {
    /// It runs in this service, which the command names or which also has the node.
    SameService(String),
    /// It runs in this service, which depends on one that stops.
    DependentService(String),
    /// This program selects processes by their name.
    ProcessName(String),
    /// Nothing shows which processes this program signals. Since format 13.
    UnknownReach(String),
}

impl Link {
    pub(crate) const fn is_certain(&self) -> bool {
        !matches!(self, Self::UnknownReach(_))
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UnreadableFile {
    /// The file itself, or a directory above it.
    pub obstacle: String,
    pub purpose: FilePurpose,
}

/// Whether the node reads a properties file where it is now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FilePurpose {
    /// The process of the node has started with this file.
    Installed,
    /// The file gets its place, owner and mode later, like the temporary files of Ansible and Puppet.
    Draft,
    Unknown,
}

/// The process of a node. If it runs in another container, only its lock is visible, and all fields are `None`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeProcess {
    pub pid: Option<u32>,
    /// The start time can be up to two seconds late.
    pub started: Option<Timestamp>,
    /// The canonical path of the properties file on the command line. `None` unless this host has that file.
    pub file: Option<String>,
    /// The directory of `server.log`, from `-Dkafka.logs.dir`.
    pub server_logs: Option<String>,
    /// Whether a port of the node is open. For a combined node, only the ports of the broker count.
    pub listens: Option<bool>,
    /// The version of its Java. Since format 13.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub java: Option<String>,
    /// Whether it has started with the lines of the file that is tried. Since format 14.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_next_file: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ForeignReplica {
    pub topic: Arc<str>,
    pub replica: AssignedReplica,
    pub id_on_disk: String,
    /// The id that the brokers return in `Metadata`.
    pub id_of_topic: String,
}

/// The directory of a log, or a small file, that Kafka wouldn't load as the node has left it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DamagedPath {
    pub path: String,
    pub damage: Damage,
    /// The id that the brokers return in `Metadata`. `None` unless the path is a partition of a topic that they list.
    pub topic_id: Option<String>,
    /// Whether the brokers list the topic, but no such replica on this broker.
    pub is_unassigned: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Damage {
    /// The log ends below an offset that the node had flushed.
    Shortened,
    /// The log only lacks records above that offset, as after a power failure.
    UnflushedTail,
    /// A segment is missing or empty.
    Gap,
    /// The directory has records, but no `partition.metadata`.
    MissingId,
    /// Kafka can't parse its `partition.metadata`.
    MalformedId,
    /// Kafka can't parse this file, but would write it again.
    Malformed,
    /// Another log directory has the same partition.
    Duplicate,
    /// The user of kraft-check can't read it.
    NotRead,
}

impl DamagedPath {
    pub fn new(path: &Path, damage: Damage) -> Self {
        Self {
            path: path.display().to_string(),
            damage,
            topic_id: None,
            is_unassigned: false,
        }
    }

    /// The last part of the path, such as `TOPIC-INDEX`.
    pub(crate) fn name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    pub(crate) fn is_metadata_log(&self) -> bool {
        self.name() == METADATA_LOG
    }
}

/// A partition directory that Kafka has renamed, because the controllers don't know it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Stray {
    pub path: String,
    pub topic: Arc<str>,
    /// The topic id in the directory's `partition.metadata`.
    pub id: Option<String>,
    /// The id in the directory that the same partition has now. `None` without such a directory. If `id` is `None`, also
    /// unless that directory has begun a new log.
    pub id_of_successor: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Directory {
    pub path: String,
    pub content: DirectoryContent,
    #[serde(default)]
    pub usage: DiskUsage,
}

/// What decides whether the node can use a directory.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskUsage {
    /// The path with all symbolic links resolved.
    pub real_path: Option<String>,
    /// The space that the user of the node can use. Zero without a free inode.
    pub free_bytes: Option<u64>,
    /// The bytes of the segments in `__cluster_metadata-0`. `None` without that directory.
    pub metadata_bytes: Option<u64>,
    /// The first path that the user of the node can't use.
    pub denied: Option<String>,
    /// The first subdirectory that isn't a partition.
    pub foreign: Option<String>,
    /// Whether a subdirectory is a partition or the metadata log. Since format 14.
    #[serde(default)]
    pub has_data: bool,
    /// Whether the checkpoints are missing that a broker creates at each start. Since format 14.
    #[serde(default)]
    pub lacks_checkpoint: bool,
    /// The level of `metadata.version` with which the directory was formatted. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub formatted_for: Option<i16>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DirectoryContent {
    Missing,
    WithoutMeta,
    Meta(Meta),
    Obstacle(Obstacle),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OwnListener {
    pub name: String,
    pub obstacle: Option<Obstacle>,
    /// When the certificate of the listener expires.
    pub expiry: Option<Expiry>,
    /// For a listener between the nodes: why a node with the same truststore rejects the certificate. Since format 12.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_error: Option<Error>,
    /// For a listener between the nodes: why the node can't read the Kerberos tickets of its peers. Since format 13.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal_error: Option<Error>,
}

/// One connection that the node will need.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Attempt {
    pub peer: Peer,
    pub endpoint: Endpoint,
    pub outcome: Outcome,
    /// Who the node is to this peer. Since format 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<User>,
    /// The subject of the peer's certificate. Since format 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Peer {
    Broker(NodeId),
    /// The id is `None` for an address from `controller.quorum.bootstrap.servers`, which has no ids.
    Controller(Option<NodeId>),
    Zookeeper,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    Works,
    /// ZooKeeper works, and has also accepted the login of the node. Since format 13.
    LoggedIn,
    Failed(Error),
    /// The peer was reached, but the file has no usable login.
    Obstacle(Obstacle),
}

impl Trial {
    pub(crate) fn process(&self) -> Option<&NodeProcess> {
        self.host.as_ref()?.process.as_ref()
    }

    pub fn reported(&self, name: &str) -> Option<&ReportedSetting> {
        self.reported
            .result
            .iter()
            .flatten()
            .find(|setting| setting.name == name)
    }

    pub(crate) fn cluster_id_on_disk(&self) -> Option<&str> {
        cluster_id_of(&self.host.as_ref()?.directories)
    }

    /// The error, if the ZooKeeper in the file responds, but doesn't have the cluster.
    pub(crate) fn wrong_zookeeper(&self) -> Option<&Error> {
        self.host
            .as_ref()?
            .attempts
            .iter()
            .find_map(|attempt| match &attempt.outcome {
                Outcome::Failed(error) if error.kind == ErrorKind::WrongZookeeper => Some(error),
                _ => None,
            })
    }
}

impl Peer {
    /// The SASL mechanism with which a node with these settings logs in.
    pub(crate) fn mechanism(self, settings: &Settings) -> &str {
        settings.mechanism(match self {
            Self::Broker(_) => BROKER_MECHANISM,
            Self::Controller(_) | Self::Zookeeper => CONTROLLER_MECHANISM,
        })
    }

    /// The name of the listener to which a node with these settings connects. `None` for ZooKeeper.
    pub(crate) fn listener(self, settings: &Settings) -> Option<String> {
        match self {
            Self::Broker(_) => Some(settings.inter_broker_listener()),
            Self::Controller(_) => Some(settings.controller_listeners().into_iter().next().unwrap_or_default()),
            Self::Zookeeper => None,
        }
    }
}

impl Directory {
    pub(crate) fn meta(&self) -> Option<&Meta> {
        if let DirectoryContent::Meta(meta) = &self.content {
            Some(meta)
        } else {
            None
        }
    }
}

pub(crate) fn cluster_id_of(directories: &[Directory]) -> Option<&str> {
    directories
        .iter()
        .find_map(|directory| directory.meta()?.cluster_id.as_deref())
}
