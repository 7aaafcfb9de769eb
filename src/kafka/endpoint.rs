//! Node ids and addresses.

use std::fmt;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::text::shell;

/// `node.id` or `broker.id`: brokers and controllers share one namespace.
pub type NodeId = i32;

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Endpoint {
    /// A host name or address in lower case, IPv6 without brackets.
    pub host: String,
    /// Never 0.
    pub port: u16,
}

impl Endpoint {
    /// Validates a host and port from a peer, because they become part of URLs and printed commands.
    pub fn of_peer(host: &str, port: u16) -> Option<Self> {
        const HOST_MAX: usize = 255;
        let is_host = |c: char| c.is_ascii_alphanumeric() || ".-_:%".contains(c);
        let is_valid = (1..=HOST_MAX).contains(&host.len()) && host.chars().all(is_host) && port > 0;
        is_valid.then(|| Self {
            host: host.to_ascii_lowercase(),
            port,
        })
    }

    /// The endpoint, quoted as an argument of a printed command. The host can come from an edited snapshot, or be an
    /// IPv6 address in brackets.
    pub(crate) fn quoted(&self) -> String {
        shell::quote(&self.to_string())
    }
}

/// Whether a host name or address is this machine.
pub fn is_local(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

impl Endpoint {
    /// Whether both can be the same listener. A host has addresses, a short name and a long one.
    pub(crate) fn may_be(&self, other: &Self) -> bool {
        let may_be_host = match (self.host.parse::<IpAddr>(), other.host.parse::<IpAddr>()) {
            (Ok(one), Ok(other)) => one == other,
            (Err(_), Err(_)) if !is_local(&self.host) && !is_local(&other.host) => {
                self.host.split('.').next() == other.host.split('.').next()
            }
            _ => true,
        };
        self.port == other.port && may_be_host
    }
}
