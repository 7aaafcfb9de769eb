//! What the probes of one command remember, so that a loop neither burdens a broker nor locks an account.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use bytes::Bytes;
use tokio::time::Instant;

use crate::kafka::model::topics::PartitionDirectory;
use crate::kafka::protocol::LastTopics;
use crate::kafka::security::Login;
use crate::probe::protocols::Protocols;
use crate::probe::rejections::Rejections;
use crate::probe::silences::Silences;
use crate::probe::snapshot::topic_ids::TopicIds;
use crate::probe::snapshot::{Endpoint, MinIsr, NodeId, OpenListener, Response, TopicSetting};

/// The values of all topics are reused for this many times as long as they took to read. So a loop keeps a request
/// thread busy for at most a twentieth of the time.
pub(crate) const REUSE_FACTOR: u32 = 20;

#[derive(Default)]
pub(crate) struct History {
    pub(crate) rejections: Rejections,
    pub(super) protocols: Protocols,
    timed_out: Mutex<BTreeMap<Endpoint, Bytes>>,
    min_isr: Mutex<Option<(Instant, Vec<MinIsr>)>>,
    throttled_replicas: Mutex<Option<(Instant, Vec<TopicSetting>)>>,
    topic_ids: Mutex<Option<(Instant, Response<TopicIds>)>>,
    strays: Mutex<BTreeMap<NodeId, Vec<PartitionDirectory>>>,
    silences: Mutex<Silences>,
    bootstrap_ids: Mutex<BTreeMap<Endpoint, NodeId>>,
    pub(super) last_topics: Mutex<LastTopics>,
    state_read_at: Mutex<Option<Instant>>,
    /// Set once the file of a node has been tried on its host.
    pub(crate) zookeeper_login: OnceLock<NodeLogin>,
    is_login_refused: AtomicBool,
    pub(super) open_listener: OnceLock<OpenListener>,
    chance: OnceLock<usize>,
}

/// The login of a node at the ZooKeeper of this cluster.
pub(crate) struct NodeLogin {
    pub(crate) cluster_id: String,
    pub(crate) login: Arc<Login>,
}

impl History {
    /// A random number that is the same in all probes.
    pub(super) fn chance(&self) -> usize {
        *self.chance.get_or_init(|| fastrand::usize(..))
    }

    pub(crate) fn is_login_refused(&self) -> bool {
        self.is_login_refused.load(Ordering::Relaxed)
    }

    pub(crate) fn refuse_login(&self) {
        self.is_login_refused.store(true, Ordering::Relaxed);
    }

    pub(crate) fn silences(&self) -> MutexGuard<'_, Silences> {
        self.silences.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// ZooKeeper brokers that didn't return the settings of topics in time, with their registration in ZooKeeper. The
    /// request thread might still be blocked.
    pub(crate) fn timed_out(&self) -> MutexGuard<'_, BTreeMap<Endpoint, Bytes>> {
        self.timed_out.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The ids that the addresses in `-b` had in the last probe. With its id, a broker needs one round trip less.
    pub(crate) fn bootstrap_ids(&self) -> MutexGuard<'_, BTreeMap<Endpoint, NodeId>> {
        self.bootstrap_ids.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The stray directories of each broker that have outlasted the deletion of a topic.
    pub(super) fn strays(&self) -> MutexGuard<'_, BTreeMap<NodeId, Vec<PartitionDirectory>>> {
        self.strays.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The number of partitions in the last list that any broker has returned.
    pub(super) fn partitions(&self) -> u32 {
        let last = self.last_topics.lock().unwrap_or_else(PoisonError::into_inner);
        last.topics.partitions
    }

    pub(super) fn note_state_read(&self) {
        *self.state_read_at.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }

    /// When the last probe had read the state of the nodes and the partitions, which can change at any moment.
    pub(crate) fn state_read_at(&self) -> Instant {
        let at = self.state_read_at.lock().unwrap_or_else(PoisonError::into_inner);
        at.unwrap_or_else(Instant::now)
    }

    /// The throttled replicas of all topics, and until when the values are reused.
    pub(crate) fn throttled_replicas(&self) -> MutexGuard<'_, Option<(Instant, Vec<TopicSetting>)>> {
        self.throttled_replicas.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A comparison that has found no difference, and until when it is reused.
    pub(crate) fn topic_ids(&self) -> MutexGuard<'_, Option<(Instant, Response<TopicIds>)>> {
        self.topic_ids.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// `min.insync.replicas` of all topics, and until when the values are reused.
    pub(crate) fn min_isr(&self) -> MutexGuard<'_, Option<(Instant, Vec<MinIsr>)>> {
        self.min_isr.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
