//! What a connection reads from and writes to: TCP, TLS, or the memory of a test.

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
