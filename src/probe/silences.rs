//! The peers that have used up a whole timeout during one question. A node that hangs costs that timeout only once.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::probe::snapshot::{Endpoint, Error, NodeId};

/// The second chance of a node without network latency. [`Silences::second_chance`] adds the round trips.
const SECOND_CHANCE: Duration = Duration::from_millis(250);
/// A new connection with TLS and a login needs about this many round trips.
const ROUND_TRIPS: u32 = 8;

#[derive(Default)]
pub(crate) struct Silences {
    /// The silent nodes with their ids, and the silent ZooKeeper servers.
    peers: BTreeMap<Endpoint, (Option<NodeId>, Error)>,
    /// Whether a broker got no response to a request that it forwards to the controllers.
    pub(super) is_forwarding_stuck: bool,
    fastest_response: Option<Duration>,
}

impl Silences {
    /// The earlier error of this peer, on this port or on the other port of a combined node.
    pub(super) fn error(&self, id: Option<NodeId>, endpoint: &Endpoint) -> Option<Error> {
        let of_other_port = || {
            self.peers
                .iter()
                .find(|(other, it)| id.is_some() && it.0 == id && other.host == endpoint.host)
        };
        self.peers
            .get(endpoint)
            .or_else(|| Some(of_other_port()?.1))
            .map(|(_, error)| error.clone())
    }

    pub(super) fn add(&mut self, id: Option<NodeId>, endpoint: &Endpoint, error: &Error) {
        self.peers.insert(endpoint.clone(), (id, error.clone()));
    }

    pub(super) fn note_response(&mut self, endpoint: &Endpoint, latency: Duration) {
        self.peers.remove(endpoint);
        self.fastest_response = Some(self.fastest_response.map_or(latency, |fastest| fastest.min(latency)));
    }

    /// The short timeout for a peer that has already timed out once.
    pub(super) fn second_chance(&self) -> Duration {
        SECOND_CHANCE + self.fastest_response.unwrap_or_default() * ROUND_TRIPS
    }
}
