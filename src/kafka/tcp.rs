//! TCP connections, with TLS where it is configured.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::str::FromStr;
use std::sync::Arc;

use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, lookup_host};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::kafka::io_errors::{from_io_error, not_tls, with_client_cert_hint};
use crate::kafka::read_tracker::ReadTracker;
use crate::kafka::security::Security;
use crate::kafka::security::expiry::Expiry;
use crate::kafka::{Endpoint, Error, ErrorKind};

pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send {
    fn peer(&self) -> Option<SocketAddr>;

    /// Of the peer's certificates. `None` without TLS.
    fn expiry(&self) -> Option<Expiry> {
        None
    }
}

impl Stream for TcpStream {
    fn peer(&self) -> Option<SocketAddr> {
        self.peer_addr().ok()
    }
}

impl Stream for TlsStream<ReadTracker<Box<dyn Stream>>> {
    fn peer(&self) -> Option<SocketAddr> {
        self.get_ref().0.tcp.peer()
    }

    fn expiry(&self) -> Option<Expiry> {
        Expiry::of(self.get_ref().1.peer_certificates()?)
    }
}

/// Adds TLS if it is configured.
pub(crate) async fn secure(
    tcp: Box<dyn Stream>,
    endpoint: &Endpoint,
    security: &Security,
) -> Result<Box<dyn Stream>, Error> {
    let Some(tls) = &security.tls else { return Ok(tcp) };
    let name = match IpAddr::from_str(&endpoint.host) {
        Ok(address) => ServerName::from(address),
        Err(_) => ServerName::try_from(endpoint.host.clone())
            .map_err(|error| Error::new(ErrorKind::TlsWrongHostname, error.to_string()))?,
    };
    let tracker = ReadTracker { tcp, read_any: false };
    match TlsConnector::from(Arc::clone(tls)).connect(name, tracker).into_fallible().await {
        Ok(tls) => Ok(Box::new(tls)),
        Err((error, tracker)) => match from_io_error(&error) {
            Error { kind: ErrorKind::Closed, .. } if !tracker.read_any => Err(not_tls()),
            error => Err(with_client_cert_hint(error, security)),
        },
    }
}

/// Tries every address of the host.
pub(crate) async fn connect_tcp(endpoint: &Endpoint) -> Result<TcpStream, Error> {
    let addresses = lookup_host((endpoint.host.as_str(), endpoint.port)).await;
    let mut last_error = None;
    for address in addresses.map_err(|error| unknown_host(&error))? {
        match TcpStream::connect(address).await.and_then(|tcp| tcp.set_nodelay(true).map(|()| tcp)) {
            Ok(tcp) => return Ok(tcp),
            Err(error) => last_error = Some(from_io_error(&error)),
        }
    }
    Err(last_error.unwrap_or_else(|| Error::new(ErrorKind::UnknownHost, "unknown host")))
}

/// Connecting a UDP socket only chooses the route, and sends nothing.
pub(crate) async fn source_address(endpoint: &Endpoint) -> io::Result<IpAddr> {
    let address = lookup_host((endpoint.host.as_str(), endpoint.port)).await?.next().ok_or(io::ErrorKind::NotFound)?;
    let any: IpAddr = if address.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0))?;
    socket.connect(address)?;
    Ok(socket.local_addr()?.ip())
}

/// Whether a server on this host can listen at the address. `None` if the resolver fails.
pub(crate) async fn is_own_address(endpoint: &Endpoint) -> Option<bool> {
    match lookup_host((endpoint.host.as_str(), 0)).await {
        Ok(mut addresses) => Some(addresses.any(|address| UdpSocket::bind(address).is_ok())),
        Err(error) => (unknown_host(&error).kind == ErrorKind::UnknownHost).then_some(false),
    }
}

/// The host is only unknown if the resolver says so (glibc and musl). Any other error can be temporary.
fn unknown_host(error: &io::Error) -> Error {
    let text = error.to_string();
    match text.rsplit(": ").next().unwrap_or_default() {
        "Name or service not known"
        | "No address associated with hostname"
        | "Name does not resolve"
        | "Name has no usable address" => Error::new(ErrorKind::UnknownHost, "unknown host"),
        reason => Error::new(ErrorKind::DnsFailed, format!("can't resolve the host name ({reason})")),
    }
}
