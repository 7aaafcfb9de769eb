//! Opens a TCP connection to one of the addresses of a host.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::kafka::io_errors::from_io_error;
use crate::kafka::{Error, ErrorKind};

const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(250);

/// Returns the first connection. The next address gets its turn when an attempt fails or takes long (RFC 8305).
pub async fn connect_any(addresses: Vec<SocketAddr>) -> Result<TcpStream, Error> {
    if let [only] = *addresses {
        return connect_to(only).await;
    }
    let mut waiting = addresses.into_iter();
    let mut attempts = JoinSet::new();
    let mut failure = Error::new(ErrorKind::UnknownHost, "unknown host");
    loop {
        if let Some(address) = waiting.next() {
            attempts.spawn(connect_to(address));
        }
        match timeout(NEXT_ADDRESS_AFTER, attempts.join_next()).await {
            Ok(Some(Ok(Ok(tcp)))) => return Ok(tcp),
            // A refused connection is kept as the error, because it explains more than a missing route for IPv6.
            Ok(Some(Ok(Err(error)))) if failure.kind != ErrorKind::Refused => failure = error,
            Ok(None) => return Err(failure),
            Ok(Some(_)) | Err(_) => {}
        }
    }
}

async fn connect_to(address: SocketAddr) -> Result<TcpStream, Error> {
    let tcp = TcpStream::connect(address).await;
    tcp.and_then(|tcp| tcp.set_nodelay(true).map(|()| tcp))
        .map_err(|error| from_io_error(&error))
}
