//! What only a connection reveals about the client properties.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Observation {
    /// A listener accepted the login in this file only when the file was read as UTF-8.
    ReadAsUtf8(String),
    /// The certificate of this host has no subjectAltName, so its common name (CN) was compared.
    CommonNameUsed(String),
}

/// Clones share their content.
#[derive(Debug, Clone, Default)]
pub struct Observations(Arc<Mutex<BTreeSet<Observation>>>);

impl Observations {
    pub(crate) fn add(&self, observation: Observation) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(observation);
    }

    pub fn all(&self) -> BTreeSet<Observation> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
