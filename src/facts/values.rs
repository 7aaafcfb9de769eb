//! The values that signals can have, besides truths and numbers.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use foldhash::HashMap;
use strum::Display;
use strum::IntoStaticStr;

use crate::facts::subject::{Subject, list};
use crate::kafka::error::Seconds;
use crate::probe::controller_settings::ControllerSetting;
use crate::probe::snapshot::{Error, MinIsr, NodeId};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum BrokerMode {
    Zookeeper,
    /// Still on ZooKeeper, with the migration flag on.
    Migration,
    Kraft,
}

impl fmt::Display for BrokerMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Zookeeper => "ZooKeeper",
            Self::Migration => "migration mode",
            Self::Kraft => "KRaft",
        })
    }
}

/// The active controller in repeated `Metadata` responses of a ZooKeeper broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum ReportedController {
    /// No controller, or an empty broker list. No controller has updated the broker yet.
    Nobody,
    /// The same broker in every response, which is therefore the ZooKeeper controller.
    OneBroker,
    /// A random live broker in each response, because a KRaft controller is active.
    AnyBroker,
}

impl fmt::Display for ReportedController {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Nobody => "no controller",
            Self::OneBroker => "always the same broker",
            Self::AnyBroker => "a random broker",
        })
    }
}

/// Ordered by progress, so that a check can require a state or any later one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr, strum::EnumIter)]
#[strum(serialize_all = "snake_case")]
pub enum ZkMigrationState {
    /// NONE with a broker on ZooKeeper. The quorum was first started without the migration flag and can never migrate.
    None,
    /// The controllers wait for every ZooKeeper broker to register.
    PreMigration,
    /// The metadata has been migrated, and changes are written to both KRaft and ZooKeeper.
    Migration,
    PostMigration,
    /// NONE without any broker on ZooKeeper. The cluster never needed a migration.
    BornInKraft,
    /// Kafka 4 has no migration state, regardless of what the log contains.
    #[strum(serialize = "kafka_4")]
    Kafka4,
}

impl fmt::Display for ZkMigrationState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "NONE",
            Self::PreMigration => "PRE_MIGRATION",
            Self::Migration => "MIGRATION",
            Self::PostMigration => "POST_MIGRATION",
            Self::BornInKraft => "NONE (never on ZooKeeper)",
            Self::Kafka4 => "none (Kafka 4)",
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// Every broker uses ZooKeeper, and no KRaft controller has been running.
    OnZookeeper,
    /// From the first KRaft controller until the migration is finalized.
    Migrating,
    /// A broker is the controller again, so the KRaft controllers must stay stopped.
    GoingBack,
    Finalized,
    /// Created in KRaft mode, or nothing reports a migration.
    OnKraft,
    /// Without ZooKeeper, and a node runs a newer release than `metadata.version`. Until a migration is finalized,
    /// `metadata.version` should not change.
    Upgrading {
        has_migrated: bool,
    },
    /// The responses don't show the phase, so a migration could be in progress.
    Unknown,
}

impl Phase {
    pub(crate) fn is_after_migration(self) -> bool {
        matches!(self, Self::Finalized | Self::Upgrading { has_migrated: true })
    }

    /// Whether only ZooKeeper has the metadata that counts.
    pub(crate) fn is_without_controllers(self) -> bool {
        matches!(self, Self::OnZookeeper | Self::GoingBack)
    }

    pub(crate) fn is_without_zookeeper(self) -> bool {
        matches!(self, Self::Finalized | Self::OnKraft | Self::Upgrading { .. })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Display, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum QuorumRole {
    Absent,
    Observer,
    Voter,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum ClusterMatch {
    Other,
    Same,
}

impl fmt::Display for ClusterMatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Other => "different clusters",
            Self::Same => "the same cluster",
        })
    }
}

/// Cluster ids with the nodes that report them. `None` is an address whose node id is unknown.
pub(crate) type ClusterIds<'a> = BTreeMap<&'a str, BTreeSet<Option<Subject>>>;

/// The placeholder for a value that Kafka hides.
pub(crate) const AS_ON_BROKERS: &str = "<as on the brokers>";

/// A setting that brokers have in their files, or that was set for a single broker. KRaft controllers get what was set
/// for all brokers with the metadata.
#[derive(Debug)]
pub(crate) struct BrokerSetting<'a> {
    pub(crate) setting: &'static ControllerSetting,
    /// The brokers that have each value, including Kafka's default. The key is `None` if Kafka hides the value.
    pub(crate) values: BTreeMap<Option<&'a str>, Vec<Subject>>,
    /// Whether the brokers have the value under another name. A controller without it then only causes a warning.
    pub(crate) is_renamed: bool,
}

impl BrokerSetting<'_> {
    /// The value for a properties file, or a placeholder if a person must look it up or choose it.
    pub(crate) fn value(&self) -> String {
        match self.values.keys().collect::<Vec<_>>().as_slice() {
            [Some(value)] => (*value).to_owned(),
            [None] => AS_ON_BROKERS.to_owned(),
            _ => {
                let choices = self
                    .values
                    .iter()
                    .map(|(value, brokers)| format!("{} as on {}", value.unwrap_or("the value"), list(brokers)));
                format!("<{}>", choices.collect::<Vec<_>>().join(", or "))
            }
        }
    }

    /// The value that all brokers have. `None` if Kafka hides it, or if the brokers differ.
    pub(crate) fn known_value(&self) -> Option<String> {
        let mut values = self.values.keys();
        let first = values.next().copied().flatten()?;
        values.next().is_none().then(|| first.to_owned())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Millis(pub u64);

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", Seconds(Duration::from_millis(self.0)))
    }
}

/// An index of the responses, because a cluster can have 200,000 partitions.
pub(crate) struct MinIsrs<'a> {
    pub(crate) of_topics: HashMap<&'a str, &'a MinIsr>,
    /// The last one of these that was looked up. The partitions of a topic follow each other.
    pub(crate) last: Cell<Option<&'a MinIsr>>,
    /// Why the settings of the topics weren't read.
    pub(crate) failure: Option<&'a Error>,
    /// The `min.insync.replicas` of each broker that responds.
    pub(crate) of_brokers: BTreeMap<NodeId, Result<Option<u32>, &'a Error>>,
}

/// The brokers that have replicas, each with some of its topics.
pub(crate) type Assigned<'a> = BTreeMap<NodeId, Vec<&'a Arc<str>>>;

/// Who elects the leaders of the partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Control {
    Broker,
    /// The KRaft controllers. Their `/controller` outlives them, so they might not be running.
    Controllers,
    /// `/controller` doesn't exist, as during an election among the brokers.
    Nobody,
}

/// Whether the ZooKeeper that this host has read belongs to the cluster. Each text is a clause that says why not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ZookeeperIdentity {
    Unread,
    /// It has the id of the cluster. If no node reports an id, it has at least had a working cluster.
    Own,
    /// The nodes use this ZooKeeper, but it no longer has their cluster. No broker can start with it.
    Lost(String),
    /// `--zookeeper` doesn't lead to the cluster, and nothing shows that the nodes use this address.
    WrongAddress(String),
    /// It belongs to another cluster, and says nothing about the ZooKeeper of this one.
    Unrelated(String),
}
