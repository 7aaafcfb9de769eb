//! What the probes of one command remember, so that a loop neither burdens a broker nor locks an account.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;

use crate::probe::rejections::Rejections;
use crate::probe::snapshot::{Endpoint, Error, MinIsr, NodeId, TopicSetting};

/// Covers the other port of a combined node, and the second probe.
const SILENCE_LIFETIME: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(crate) struct History {
    pub(crate) rejections: Rejections,
    timed_out: Mutex<BTreeMap<Endpoint, Bytes>>,
    min_isr: Mutex<Option<(Instant, Vec<MinIsr>)>>,
    throttled_replicas: Mutex<Option<(Instant, Vec<TopicSetting>)>>,
    silent: Mutex<BTreeMap<Endpoint, Silence>>,
    bootstrap_ids: Mutex<BTreeMap<Endpoint, NodeId>>,
}

/// A node that has used up a whole timeout.
struct Silence {
    id: Option<NodeId>,
    ended: Instant,
    error: Error,
}

impl History {
    /// The error of a node that has just used up a whole timeout, on this port or on its other one.
    pub(crate) fn silence(&self, id: Option<NodeId>, endpoint: &Endpoint) -> Option<Error> {
        let mut silent = self.silent.lock().unwrap_or_else(PoisonError::into_inner);
        silent.retain(|_, silence| silence.ended.elapsed() < SILENCE_LIFETIME);
        let of_other_port =
            || silent.iter().find(|(other, it)| id.is_some() && it.id == id && other.host == endpoint.host);
        silent.get(endpoint).or_else(|| Some(of_other_port()?.1)).map(|silence| silence.error.clone())
    }

    pub(crate) fn add_silence(&self, id: Option<NodeId>, endpoint: &Endpoint, error: &Error) {
        let silence = Silence { id, ended: Instant::now(), error: error.clone() };
        self.silent.lock().unwrap_or_else(PoisonError::into_inner).insert(endpoint.clone(), silence);
    }

    /// `wait` asks every node in every round.
    pub(crate) fn forget_silence(&self) {
        self.silent.lock().unwrap_or_else(PoisonError::into_inner).clear();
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

    /// Like [`History::min_isr`].
    pub(crate) fn throttled_replicas(&self) -> MutexGuard<'_, Option<(Instant, Vec<TopicSetting>)>> {
        self.throttled_replicas.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// `min.insync.replicas` of all topics, and until when the values are reused.
    pub(crate) fn min_isr(&self) -> MutexGuard<'_, Option<(Instant, Vec<MinIsr>)>> {
        self.min_isr.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
