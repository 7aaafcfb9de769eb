//! Limits the logins with credentials that nodes reject, because a directory behind them can lock the account.
//!
//! A node that starts can reject valid credentials. So it is asked again after another node has accepted them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use crate::kafka::security::refused::Fingerprint;
use crate::probe::snapshot::{Error, NodeKind};

/// The limit for rejections in a row, for each audience. One node alone might be misconfigured. Directories usually
/// lock an account after five.
const REJECTIONS_MAX: usize = 2;
/// For this long after an accepted login, further logins run in parallel.
const PROOF_LIFETIME: Duration = Duration::from_secs(2);
/// A login that hangs delays the other logins by at most this time.
const TURN_MAX: Duration = Duration::from_secs(2);

/// The peers that check a login. Each audience can have its own users.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Audience {
    Nodes(NodeKind),
    MetricsEndpoints,
}

#[derive(Default)]
pub(crate) struct Rejections(Mutex<BTreeMap<(Audience, Fingerprint), Record>>);

#[derive(Default)]
struct Record {
    turn: Arc<tokio::sync::Mutex<()>>,
    accepted: Option<Instant>,
    /// The rejections since the last accepted login, by peer.
    errors: BTreeMap<String, Error>,
    /// Rejections that a recent login doesn't explain as a problem of the peer.
    strikes: usize,
}

impl Record {
    fn is_proven(&self) -> bool {
        self.accepted
            .is_some_and(|accepted| accepted.elapsed() < PROOF_LIFETIME)
    }

    fn objection(&self, peer: &str) -> Option<Error> {
        let of_others = if self.strikes >= REJECTIONS_MAX {
            self.errors.values().next()
        } else {
            None
        };
        let untried = |error: &Error| Error::new(error.kind, format!("not tried, because elsewhere {}", error.message));
        self.errors.get(peer).cloned().or_else(|| of_others.map(untried))
    }
}

impl Rejections {
    /// Runs `login`, unless an earlier rejection forbids it.
    pub(crate) async fn attempt<T>(
        &self,
        key: (Audience, Fingerprint),
        peer: &str,
        deadline: Instant,
        is_rejection: fn(&Error) -> bool,
        login: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let turn = Arc::clone(&self.records().entry(key).or_default().turn);
        let mut turn = timeout_at(deadline.min(Instant::now() + TURN_MAX), turn.lock_owned())
            .await
            .ok();
        let (objection, is_proven) = {
            let mut records = self.records();
            let record = records.entry(key).or_default();
            (record.objection(peer), record.is_proven())
        };
        objection.map_or(Ok(()), Err)?;
        turn.take_if(|_| is_proven);
        let result = login.await;
        let mut records = self.records();
        let record = records.entry(key).or_default();
        match &result {
            Ok(_) => (record.accepted, record.errors, record.strikes) = (Some(Instant::now()), BTreeMap::new(), 0),
            Err(error) if is_rejection(error) => {
                record.strikes += usize::from(!is_proven);
                record.errors.insert(peer.to_owned(), error.clone());
            }
            Err(_) => {}
        }
        result
    }

    /// Whether only a new login at another node can lift a rejection.
    pub(crate) fn need_proof(&self, kind: NodeKind, credentials: Fingerprint) -> bool {
        self.records()
            .get(&(Audience::Nodes(kind), credentials))
            .is_some_and(|record| !record.errors.is_empty())
    }

    fn records(&self) -> MutexGuard<'_, BTreeMap<(Audience, Fingerprint), Record>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
