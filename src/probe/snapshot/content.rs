//! The topics, settings, ACLs, quotas and users that KRaft and ZooKeeper have.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use crate::kafka::content::{Acl, Item, Kind, PartitionState, Value};
use crate::kafka::response::Response;
use crate::kafka::{Error, ErrorKind};

/// The memory limit for each side, in bytes. It is enough for about 500,000 topics, settings and ACLs.
const MEMORY_MAX: usize = 128 * 1024 * 1024;

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Contents {
    /// Read first, so that KRaft's side has every change that ZooKeeper's side has.
    pub zookeeper: Response<ZookeeperContent>,
    /// From the metadata log. Not requested before the metadata migration.
    pub kraft: Response<KraftContent>,
    /// Sorted. `None` unless a rollback has read the states of both sides.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outdated_states: Option<Vec<OutdatedState>>,
}

/// A partition whose state in ZooKeeper is behind that in the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutdatedState {
    pub topic: Arc<str>,
    pub index: i32,
    pub zookeeper: StateZnode,
    pub kraft: PartitionState,
}

impl fmt::Display for OutdatedState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.index)
    }
}

/// `/brokers/topics/TOPIC/partitions/INDEX/state`
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StateZnode {
    pub state: PartitionState,
    /// The epoch of the controller that wrote the state. KRaft controllers write the epoch of their quorum.
    pub controller_epoch: i32,
}

impl StateZnode {
    /// The path of the znode, without the chroot.
    pub(crate) fn path(topic: &str, index: i32) -> String {
        format!("/brokers/topics/{topic}/partitions/{index}/state")
    }
}

impl Contents {
    /// Whether both sides were read, and ZooKeeper has exactly what KRaft has.
    pub(crate) fn are_equal(&self) -> bool {
        let (Ok(zookeeper), Ok(kraft)) = (&self.zookeeper.result, &self.kraft.result) else {
            return false;
        };
        zookeeper.items == kraft.items
            && zookeeper.partition_znodes.is_empty()
            && self.outdated_states.as_ref().is_none_or(Vec::is_empty)
    }
}

/// Sorted by item.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Items(pub Arc<[(Item, Value)]>);

impl Items {
    pub fn get(&self, item: &Item) -> Option<&Value> {
        let index = self.0.binary_search_by(|(other, _)| other.cmp(item)).ok()?;
        self.0.get(index).map(|(_, value)| value)
    }
}

impl FromIterator<(Item, Value)> for Items {
    fn from_iter<I: IntoIterator<Item = (Item, Value)>>(items: I) -> Self {
        let mut items: Vec<_> = items.into_iter().collect();
        items.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
        items.dedup_by(|(one, _), (other, _)| one == other);
        Self(items.into())
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ZookeeperContent {
    pub items: Items,
    /// The kinds with a znode that requires a login. Their items are incomplete.
    pub denied: BTreeSet<Kind>,
    /// The children of `/brokers/topics/TOPIC/partitions`, if they aren't exactly the partitions of the topic's znode.
    /// `None` if there is no such znode. Only valid together with the content of KRaft.
    pub partition_znodes: BTreeMap<Arc<str>, Option<BTreeSet<u32>>>,
    /// Sorted by topic and index. Not recorded, because [`Contents::outdated_states`] has what matters.
    #[serde(skip)]
    pub states: Vec<(Arc<str>, i32, StateZnode)>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KraftContent {
    pub items: Items,
    /// What was created, changed or deleted after the offset in `/migration`, so ZooKeeper might still get it.
    pub pending: BTreeSet<Item>,
    /// The states of the partitions aren't recorded, because [`Contents::outdated_states`] has what matters.
    #[serde(skip)]
    pub states: BTreeMap<Arc<str>, BTreeMap<i32, PartitionState>>,
}

pub(crate) fn check_size(memory_bytes: usize) -> Result<(), Error> {
    if memory_bytes <= MEMORY_MAX {
        return Ok(());
    }
    let message = format!("the topics, settings and ACLs are larger than {} MiB", MEMORY_MAX >> 20);
    Err(Error::new(ErrorKind::TooLarge, message))
}
