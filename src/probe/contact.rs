//! Sorts the errors of a connection by what they say about the peer.

use crate::probe::snapshot::{ErrorKind, Node};

/// The outcome of an attempt to reach an address from this host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Contact {
    Responds,
    Refused,
    /// The address accepts connections, but doesn't respond.
    Silent,
    /// The connection ended before the response was complete.
    Cut,
    /// The host is off, or a firewall drops the packets.
    NoRoute,
    UnknownHost,
    /// The resolver or this host has failed, so nothing was sent to the address.
    Unresolved,
    NoAddress,
    /// Something responds, but TLS, the login or the role is wrong.
    Unusable,
}

impl Contact {
    pub(crate) fn of(node: &Node) -> Self {
        node.api_versions
            .result
            .as_ref()
            .map_or_else(|error| Self::after(error.kind), |_| Self::Responds)
    }

    pub(crate) fn after(error: ErrorKind) -> Self {
        match error {
            ErrorKind::Refused => Self::Refused,
            ErrorKind::TimedOut => Self::Silent,
            ErrorKind::Closed => Self::Cut,
            ErrorKind::ConnectTimedOut | ErrorKind::Unreachable => Self::NoRoute,
            ErrorKind::UnknownHost => Self::UnknownHost,
            ErrorKind::DnsFailed | ErrorKind::HostExhausted => Self::Unresolved,
            ErrorKind::NoAddress => Self::NoAddress,
            _ => Self::Unusable,
        }
    }

    pub(crate) fn is_connection_failure(self) -> bool {
        matches!(self, Self::Refused | Self::Silent | Self::Cut | Self::NoRoute)
    }

    pub(crate) fn is_network_failure(self) -> bool {
        self.is_connection_failure() || matches!(self, Self::UnknownHost | Self::Unresolved)
    }

    /// Whether the network reports that nothing has this address. A timeout doesn't prove that.
    pub(crate) fn is_vacant(self) -> bool {
        matches!(self, Self::Refused | Self::UnknownHost)
    }
}
