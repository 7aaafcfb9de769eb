//! TCP connections, with TLS where it is configured.

use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{timeout, timeout_at};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::kafka::connection::Limits;
use crate::kafka::dns::resolve;
use crate::kafka::io_errors::{from_io_error, not_tls, with_client_cert_hint};
use crate::kafka::read_tracker::ReadTracker;
use crate::kafka::security::Security;
use crate::kafka::security::expiry::Expiry;
use crate::kafka::{Endpoint, Error, ErrorKind};

const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(250);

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

/// Resolves the name within the limits of a request. Connecting then has `connect_timeout`.
pub(crate) async fn connect_within(
    endpoint: &Endpoint,
    limits: Limits,
    connect_timeout: Duration,
) -> Result<TcpStream, Error> {
    let addresses = timeout_at(limits.request_deadline(), resolve(&endpoint.host, endpoint.port)).await;
    let addresses =
        addresses.map_err(|_| Error::new(ErrorKind::DnsFailed, limits.timeout_reason("answer from DNS")))??;
    let limits = Limits { request_timeout: connect_timeout, ..limits };
    timeout_at(limits.request_deadline(), connect_any(addresses)).await.map_err(|_| limits.no_connection())?
}

/// Returns the first connection. The next address gets its turn when an attempt fails or takes long (RFC 8305).
pub async fn connect_any(addresses: Vec<SocketAddr>) -> Result<TcpStream, Error> {
    if let [only] = *addresses {
        return connect_to(only).await;
    }
    let (mut waiting, mut attempts) = (addresses.into_iter(), JoinSet::new());
    let mut failure = Error::new(ErrorKind::UnknownHost, "unknown host");
    loop {
        if let Some(address) = waiting.next() {
            attempts.spawn(connect_to(address));
        }
        match timeout(NEXT_ADDRESS_AFTER, attempts.join_next()).await {
            Ok(Some(Ok(Ok(tcp)))) => return Ok(tcp),
            // A refusal says more than a missing route for IPv6.
            Ok(Some(Ok(Err(error)))) if failure.kind != ErrorKind::Refused => failure = error,
            Ok(None) => return Err(failure),
            Ok(Some(_)) | Err(_) => {}
        }
    }
}

async fn connect_to(address: SocketAddr) -> Result<TcpStream, Error> {
    let tcp = TcpStream::connect(address).await;
    tcp.and_then(|tcp| tcp.set_nodelay(true).map(|()| tcp)).map_err(|error| from_io_error(&error))
}

/// Whether the name or address is one of this host. `None` if the resolver fails.
pub(crate) async fn is_own_host(host: &str) -> Option<bool> {
    /// Any port would do.
    const DISCARD: u16 = 9;
    match resolve(host, DISCARD).await {
        Ok(addresses) => Some(addresses.into_iter().any(is_own_address)),
        Err(error) => (error.kind == ErrorKind::UnknownHost).then_some(false),
    }
}

/// Binding alone works for any address with `ip_nonlocal_bind`. Connecting a UDP socket needs a route from the address,
/// and sends nothing.
fn is_own_address(address: SocketAddr) -> bool {
    UdpSocket::bind((address.ip(), 0)).and_then(|socket| socket.connect(address)).is_ok()
}
