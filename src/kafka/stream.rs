//! What a connection reads from and writes to: TCP, TLS, or the memory of a test.

use std::cell::Cell;
use std::net::SocketAddr;

use tokio::io::{AsyncRead, AsyncWrite, DuplexStream};

use crate::kafka::security::expiry::Expiry;

pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send {
    fn peer(&self) -> Option<SocketAddr>;

    /// When the peer's certificates expire. `None` without TLS.
    fn expiry(&self) -> Option<Expiry> {
        None
    }

    /// The subject of the peer's certificate. `None` without TLS.
    fn subject(&self) -> Option<String> {
        None
    }
}

impl Stream for DuplexStream {
    fn peer(&self) -> Option<SocketAddr> {
        None
    }
}

thread_local! {
    /// All connections of a cluster are served by one thread.
    static RECEIVED: Cell<usize> = const { Cell::new(0) };
}

pub(crate) fn count_received(bytes: usize) {
    RECEIVED.set(RECEIVED.get().wrapping_add(bytes));
}

/// The bytes from Kafka and ZooKeeper so far.
pub(crate) fn received() -> usize {
    RECEIVED.get()
}
