//! What the probes of one command remember, so that a loop doesn't burden a broker.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use tokio::time::Instant;

use crate::probe::snapshot::{Endpoint, MinIsr};

#[derive(Default)]
pub(crate) struct History {
    timed_out: Mutex<BTreeMap<Endpoint, Bytes>>,
    min_isr: Mutex<Option<(Instant, Vec<MinIsr>)>>,
}

impl History {
    /// ZooKeeper brokers that didn't return the settings of topics in time, with their registration in ZooKeeper. The
    /// request thread might still be blocked.
    pub(crate) fn timed_out(&self) -> MutexGuard<'_, BTreeMap<Endpoint, Bytes>> {
        self.timed_out.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// `min.insync.replicas` of all topics, and until when the values are reused.
    pub(crate) fn min_isr(&self) -> MutexGuard<'_, Option<(Instant, Vec<MinIsr>)>> {
        self.min_isr.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
