//! The network interface of a probe. Tests replace it. It is a trait object, so that the probe is compiled only once.

use std::net::SocketAddr;
use std::sync::LazyLock;
use std::time::Duration;

use async_trait::async_trait;
use tokio::time::timeout_at;

use crate::kafka::connection::Limits;
use crate::kafka::security::Security;
use crate::kafka::security::expiry::{self, Expiry};
use crate::kafka::security::refused::Fingerprint;
use crate::kafka::stream::Stream;
use crate::kafka::tcp;
use crate::probe::metrics::http::Http;
pub use crate::probe::metrics::http::{HttpRequest, HttpResponse};
use crate::probe::security::{ClientSecurity, ZookeeperSecurity};
use crate::probe::snapshot::{Endpoint, Error, ErrorKind, NodeKind};

/// This timeout is short, because most clusters close the ports between their nodes to other hosts, and every probe
/// waits for these ports.
pub(crate) const INNER_CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const INNER_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);

/// The methods that connect return within their limits.
#[async_trait]
pub trait Network: Send + Sync + 'static {
    async fn connect(&self, node_kind: NodeKind, endpoint: &Endpoint, limits: Limits)
    -> Result<Box<dyn Stream>, Error>;

    /// Adds TLS to a new connection if it is configured for this kind of node.
    async fn secure(&self, stream: Box<dyn Stream>, _: NodeKind, _: &Endpoint) -> Result<Box<dyn Stream>, Error> {
        Ok(stream)
    }

    /// `uses_tls` is whether the brokers connect to ZooKeeper with TLS. The settings for ZooKeeper have precedence.
    async fn zookeeper(
        &self,
        _server: &Endpoint,
        _uses_tls: bool,
        _limits: Limits,
        _connect_timeout: Duration,
    ) -> Result<Box<dyn Stream>, Error> {
        Err(Error::new(ErrorKind::Refused, "connection refused"))
    }

    /// Whether this name or address is one of the host that kraft-check runs on.
    async fn is_own_host(&self, _host: &str) -> bool {
        false
    }

    /// Reads the certificates of a TLS listener, without trusting them and without a login.
    async fn certificate(&self, _listener: &Endpoint, _limits: Limits) -> Result<Expiry, Error> {
        Err(Error::new(ErrorKind::Refused, "connection refused"))
    }

    /// Returns responses with any HTTP status. The body has at most `RESPONSE_LIMIT` bytes.
    async fn scrape(&self, request: &HttpRequest) -> Result<HttpResponse, Error>;

    /// The fingerprint of what [`Network::scrape`] sends as `Authorization`.
    fn metrics_credentials(&self) -> Option<Fingerprint> {
        None
    }

    /// The address that a connection has reached.
    fn peer(&self, stream: &dyn Stream) -> Option<SocketAddr> {
        stream.peer()
    }

    fn security(&self, _: NodeKind) -> &Security {
        static PLAINTEXT: LazyLock<Security> = LazyLock::new(Security::default);
        &PLAINTEXT
    }

    /// Whether the controllers have the settings of the brokers, because the user has named no others.
    fn shares_security(&self) -> bool {
        false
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

#[async_trait]
impl Network for TcpNetwork {
    async fn connect(&self, _: NodeKind, endpoint: &Endpoint, limits: Limits) -> Result<Box<dyn Stream>, Error> {
        Ok(Box::new(
            tcp::connect_within(endpoint, limits, limits.request_timeout).await?,
        ))
    }

    async fn secure(
        &self,
        tcp: Box<dyn Stream>,
        node_kind: NodeKind,
        endpoint: &Endpoint,
    ) -> Result<Box<dyn Stream>, Error> {
        tcp::secure(tcp, endpoint, self.security.of(node_kind)).await
    }

    async fn zookeeper(
        &self,
        server: &Endpoint,
        uses_tls: bool,
        limits: Limits,
        connect_timeout: Duration,
    ) -> Result<Box<dyn Stream>, Error> {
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
        stream.map_err(|_| limits.no_handshake())?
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

    fn security(&self, node_kind: NodeKind) -> &Security {
        self.security.of(node_kind)
    }

    fn shares_security(&self) -> bool {
        self.security.is_shared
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
