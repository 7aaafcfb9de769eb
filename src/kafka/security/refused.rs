//! Secrets that a KDC or a token endpoint has refused. Each further attempt would count towards a lockout, so this
//! process never sends them again.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Mutex, PoisonError};

static REFUSED: Mutex<BTreeMap<Fingerprint, String>> = Mutex::new(BTreeMap::new());

/// A fingerprint shows whether credentials have changed. It never leaves the process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fingerprint(u64);

impl Fingerprint {
    pub(crate) fn of(credentials: impl Hash) -> Self {
        let mut hasher = DefaultHasher::new();
        credentials.hash(&mut hasher);
        Self(hasher.finish())
    }

    /// The message of an earlier refusal.
    pub(crate) fn refusal(self) -> Option<String> {
        REFUSED
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .get(&self)
            .cloned()
    }

    pub(crate) fn set_refused(self, message: &str) {
        REFUSED
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(self, message.to_owned());
    }
}
