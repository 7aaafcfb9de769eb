//! The network interface of a probe. Tests replace it.

use std::net::SocketAddr;
use std::sync::LazyLock;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout_at;

use crate::kafka::connection::Limits;
use crate::kafka::security::Security;
use crate::kafka::security::expiry::{self, Expiry};
use crate::kafka::security::refused::Fingerprint;
use crate::kafka::tcp::{self, Stream};
use crate::probe::metrics::http::Http;
pub use crate::probe::metrics::http::{HttpRequest, HttpResponse};
use crate::probe::security::{ClientSecurity, ZookeeperSecurity};
use crate::probe::snapshot::{Endpoint, Error, ErrorKind, NodeKind};

/// This timeout is short, because most clusters close the ports between their nodes to other hosts, and every probe
/// waits for these ports.
pub(crate) const INNER_CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const INNER_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);

/// The methods that connect return within their limits.
pub trait Network: Send + Sync + 'static {
    type Stream: AsyncRead + AsyncWrite + Unpin + Send;

    fn connect(
        &self,
        node_kind: NodeKind,
        endpoint: &Endpoint,
        limits: Limits,
    ) -> impl Future<Output = Result<Self::Stream, Error>> + Send;

    /// Adds TLS to a new connection if it is configured for this kind of node.
    fn secure(
        &self,
        stream: Self::Stream,
        _: NodeKind,
        _: &Endpoint,
    ) -> impl Future<Output = Result<Self::Stream, Error>> + Send {
        std::future::ready(Ok(stream))
    }

    /// `uses_tls` is whether the brokers connect to ZooKeeper with TLS. The settings for ZooKeeper have precedence.
    fn zookeeper(
        &self,
        _server: &Endpoint,
        _uses_tls: bool,
        _limits: Limits,
        _connect_timeout: Duration,
    ) -> impl Future<Output = Result<Self::Stream, Error>> + Send {
        std::future::ready(Err(Error::new(ErrorKind::Refused, "connection refused")))
    }

    /// Whether this name or address is one of the host that kraft-check runs on.
    fn is_own_host(&self, _host: &str) -> impl Future<Output = bool> + Send {
        std::future::ready(false)
    }

    /// Reads the certificates of a TLS listener, without trusting them and without a login.
    fn certificate(&self, _listener: &Endpoint, _limits: Limits) -> impl Future<Output = Result<Expiry, Error>> + Send {
        std::future::ready(Err(Error::new(ErrorKind::Refused, "connection refused")))
    }

    /// Returns responses with any HTTP status. The body has at most `RESPONSE_LIMIT` bytes.
    fn scrape(&self, request: &HttpRequest) -> impl Future<Output = Result<HttpResponse, Error>> + Send;

    /// The fingerprint of what [`Network::scrape`] sends as `Authorization`.
    fn metrics_credentials(&self) -> Option<Fingerprint> {
        None
    }

    fn peer(_: &Self::Stream) -> Option<SocketAddr> {
        None
    }

    fn expiry(_: &Self::Stream) -> Option<Expiry> {
        None
    }

    fn security(&self, _: NodeKind) -> &Security {
        static PLAINTEXT: LazyLock<Security> = LazyLock::new(Security::default);
        &PLAINTEXT
    }
}

pub struct TcpNetwork {
    security: ClientSecurity,
    http: Http,
}

impl TcpNetwork {
    pub fn new(security: ClientSecurity) -> Self {
        let http = Http::new(security.scrapes.clone());
        Self { security, http }
    }
}

impl Network for TcpNetwork {
    type Stream = Box<dyn Stream>;

    async fn connect(&self, _: NodeKind, endpoint: &Endpoint, limits: Limits) -> Result<Self::Stream, Error> {
        Ok(Box::new(
            tcp::connect_within(endpoint, limits, limits.request_timeout).await?,
        ))
    }

    async fn secure(&self, tcp: Self::Stream, node_kind: NodeKind, endpoint: &Endpoint) -> Result<Self::Stream, Error> {
        tcp::secure(tcp, endpoint, self.security.of(node_kind)).await
    }

    async fn zookeeper(
        &self,
        server: &Endpoint,
        uses_tls: bool,
        limits: Limits,
        connect_timeout: Duration,
    ) -> Result<Self::Stream, Error> {
        let ZookeeperSecurity { is_enabled, tls } = &self.security.zookeeper;
        let tls = if is_enabled.unwrap_or(uses_tls) {
            tls.clone()
        } else {
            None
        };
        if tls.is_none() && is_enabled.unwrap_or(uses_tls) {
            let message =
                "ZooKeeper requires TLS, so set zookeeper.ssl.truststore.location in the file for --command-config";
            return Err(Error::new(ErrorKind::TlsExpected, message));
        }
        // A firewall drops the connection, while a server that hangs accepts it at first. So the two timeouts differ.
        let tcp = Box::new(tcp::connect_within(server, limits, connect_timeout).await?);
        let security = Security {
            tls,
            ..Security::default()
        };
        let limits = Limits {
            request_timeout: INNER_HANDSHAKE_TIMEOUT.max(connect_timeout),
            ..limits
        };
        let stream = timeout_at(limits.request_deadline(), tcp::secure(tcp, server, &security)).await;
        stream.map_err(|_| Error::new(ErrorKind::TimedOut, limits.timeout_reason("TLS handshake")))?
    }

    async fn is_own_host(&self, host: &str) -> bool {
        tcp::is_own_host(host).await == Some(true)
    }

    async fn certificate(&self, listener: &Endpoint, limits: Limits) -> Result<Expiry, Error> {
        let tcp = tcp::connect_within(listener, limits, INNER_CONNECT_TIMEOUT).await?;
        let limits = Limits {
            request_timeout: INNER_HANDSHAKE_TIMEOUT.min(limits.request_timeout),
            ..limits
        };
        let expiry = timeout_at(limits.request_deadline(), expiry::read(tcp, &listener.host)).await;
        expiry.map_err(|_| Error::new(ErrorKind::TimedOut, "the TLS handshake timed out"))?
    }

    fn expiry(stream: &Self::Stream) -> Option<Expiry> {
        stream.expiry()
    }

    fn peer(stream: &Self::Stream) -> Option<SocketAddr> {
        stream.peer()
    }

    fn security(&self, node_kind: NodeKind) -> &Security {
        self.security.of(node_kind)
    }

    fn metrics_credentials(&self) -> Option<Fingerprint> {
        self.security
            .scrapes
            .authorization
            .as_ref()
            .map(|secret| Fingerprint::of(secret.expose()))
    }

    async fn scrape(&self, request: &HttpRequest) -> Result<HttpResponse, Error> {
        self.http.send(request).await
    }
}
