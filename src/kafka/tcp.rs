//! TCP connections, with TLS where it is configured.

use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio::time::timeout_at;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::kafka::connection::Limits;
use crate::kafka::dial::connect_any;
use crate::kafka::dns::resolve;
use crate::kafka::io_errors::{from_io_error, not_tls};
use crate::kafka::read_tracker::ReadTracker;
use crate::kafka::security::Security;
use crate::kafka::security::expiry::Expiry;
use crate::kafka::security::subject::subject;
use crate::kafka::stream::Stream;
use crate::kafka::{Endpoint, Error, ErrorKind};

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

    fn subject(&self) -> Option<String> {
        subject(self.get_ref().1.peer_certificates()?.first()?)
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
    match TlsConnector::from(Arc::clone(tls))
        .connect(name, tracker)
        .into_fallible()
        .await
    {
        Ok(tls) => Ok(Box::new(tls)),
        Err((error, tracker)) => match from_io_error(&error) {
            Error {
                kind: ErrorKind::Closed,
                ..
            } if !tracker.read_any => Err(not_tls()),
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
    let limits = Limits {
        request_timeout: connect_timeout,
        ..limits
    };
    timeout_at(limits.request_deadline(), connect_any(addresses))
        .await
        .map_err(|_| limits.no_connection())?
}

/// Whether the name or address is one of this host. `None` if the resolver fails.
pub(crate) async fn is_own_host(host: &str) -> Option<bool> {
    /// The port of the discard service. Any other port would work too.
    const DISCARD: u16 = 9;
    match resolve(host, DISCARD).await {
        Ok(addresses) => Some(addresses.into_iter().any(is_own_address)),
        Err(error) => (error.kind == ErrorKind::UnknownHost).then_some(false),
    }
}

/// Binding alone works for any address with `ip_nonlocal_bind`. Connecting a UDP socket needs a route from the address,
/// and sends nothing.
fn is_own_address(address: SocketAddr) -> bool {
    UdpSocket::bind((address.ip(), 0))
        .and_then(|socket| socket.connect(address))
        .is_ok()
}

/// Adds whether we sent a certificate, because the peer's alert doesn't always make that clear.
pub(crate) fn with_client_cert_hint(error: Error, security: &Security) -> Error {
    if error.kind != ErrorKind::TlsClientRefused {
        return error;
    }
    let has_certificate = security
        .tls
        .as_ref()
        .is_some_and(|tls| tls.client_auth_cert_resolver.has_certs());
    let reason = if has_certificate {
        "the server rejected our certificate"
    } else {
        "the server requires a client certificate, but no keystore is configured"
    };
    Error {
        message: format!("{reason} ({})", error.message).into(),
        ..error
    }
}
