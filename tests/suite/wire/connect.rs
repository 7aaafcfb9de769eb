//! Connections over TCP and TLS.

use std::sync::Arc;
use std::time::Duration;

use kraft_check::kafka::security::Security;
use kraft_check::probe::network::{HttpRequest, HttpResponse, Network, TcpNetwork};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::security::ClientSecurity;
use kraft_check::probe::snapshot::{Endpoint, ErrorKind, Probe};
use kraft_check::probe::{Address, Plan, probe};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use support::ports::async_listener;
use support::simulated::empty_plan;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep};
use tokio_rustls::TlsAcceptor;

use crate::harness::in_memory_network::{Behavior, serve};

fn provider() -> Arc<CryptoProvider> {
    Arc::new(kraft_check::kafka::security::provider::provider())
}

pub(crate) fn acceptor() -> (TlsAcceptor, CertificateDer<'static>) {
    let key = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    let certificate = key.cert.der().clone();
    let secret = PrivateKeyDer::try_from(key.signing_key.serialize_der()).expect("a key");
    let config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("versions");
    let config = config
        .with_no_client_auth()
        .with_single_cert(vec![certificate.clone()], secret)
        .expect("a certificate");
    (TlsAcceptor::from(Arc::new(config)), certificate)
}

fn broker_behind_tls() -> (u16, CertificateDer<'static>) {
    let (acceptor, certificate) = acceptor();
    let listener = async_listener();
    let port = listener.local_addr().expect("an address").port();
    tokio::spawn(async move {
        while let Ok((tcp, _)) = listener.accept().await {
            if let Ok(tls) = acceptor.accept(tcp).await {
                let _ = serve(tls, Behavior::Broker(Vec::new())).await;
            }
        }
    });
    (port, certificate)
}

fn network(tls: Option<ClientConfig>) -> TcpNetwork {
    let brokers = Security {
        tls: tls.map(Arc::new),
        ..Security::default()
    };
    TcpNetwork::new(ClientSecurity {
        brokers,
        ..ClientSecurity::default()
    })
}

async fn probe_with_tls(tls: Option<ClientConfig>, port: u16) -> Probe {
    probe_with_pool(&Arc::new(ConnectionPool::new(network(tls))), port).await
}

async fn probe_with_pool(network: &Arc<ConnectionPool>, port: u16) -> Probe {
    let endpoint = Endpoint {
        host: "127.0.0.1".to_owned(),
        port,
    };
    let plan = Plan {
        brokers: vec![Address { id: Some(1), endpoint }],
        ..empty_plan(Duration::from_secs(5), 4)
    };
    probe(network, &plan, Instant::now() + Duration::from_secs(10)).await
}

pub(crate) fn trusting(certificates: Vec<CertificateDer<'static>>) -> ClientConfig {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates);
    let config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("versions");
    config.with_root_certificates(roots).with_no_client_auth()
}

#[tokio::test]
async fn tls_broker_responds_if_its_certificate_is_trusted() {
    let (port, certificate) = broker_behind_tls();
    let probe = probe_with_tls(Some(trusting(vec![certificate])), port).await;
    assert!(probe.nodes[0].metadata.result.is_ok(), "{:?}", probe.nodes[0]);
}

#[tokio::test]
async fn tls_connections_are_reused() {
    // This broker serves one connection at a time, so a second connection would block.
    let (port, certificate) = broker_behind_tls();
    let network = Arc::new(ConnectionPool::new(network(Some(trusting(vec![certificate])))));
    for _ in 0..3 {
        let probe = probe_with_pool(&network, port).await;
        assert!(probe.nodes[0].metadata.result.is_ok(), "{:?}", probe.nodes[0]);
    }
}

#[tokio::test]
async fn untrusted_certificate_is_a_tls_error() {
    let (port, _) = broker_behind_tls();
    let stranger = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    let probe = probe_with_tls(Some(trusting(vec![stranger.cert.der().clone()])), port).await;
    let error = probe.nodes[0].api_versions.result.as_ref().expect_err("not trusted");
    assert_eq!(error.kind, ErrorKind::TlsUnknownIssuer);
    assert!(error.message.contains("certificate"), "{}", error.message);
}

#[tokio::test]
async fn plaintext_client_detects_a_tls_port() {
    let (port, _) = broker_behind_tls();
    let probe = probe_with_tls(None, port).await;
    let error = probe.nodes[0].api_versions.result.as_ref().expect_err("not Kafka");
    assert_eq!(error.kind, ErrorKind::TlsExpected);
    assert!(error.message.contains("the port speaks TLS"), "{}", error.message);
}

/// Serves metrics over persistent connections, and sends a handle for each connection's task.
fn exporter() -> (String, UnboundedReceiver<AbortHandle>) {
    let listener = async_listener();
    let port = listener.local_addr().expect("an address").port();
    let (sender, receiver) = unbounded_channel();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let serving = tokio::spawn(async move {
                let mut request = [0; 1024];
                while stream.read(&mut request).await.is_ok_and(|read| read > 0) {
                    let scrape = b"HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n[1.0]\n";
                    stream.write_all(scrape).await.expect("the client reads the response");
                }
            });
            sender
                .send(serving.abort_handle())
                .expect("the test counts the connections");
        }
    });
    (format!("http://127.0.0.1:{port}/metrics"), receiver)
}

#[tokio::test]
async fn metrics_connection_is_reused_until_the_exporter_restarts() {
    let (url, mut connections) = exporter();
    let network = network(None);
    for _ in 0..2 {
        assert_eq!(
            network.scrape(&HttpRequest::get(&url)).await,
            Ok(HttpResponse::ok("[1.0]\n"))
        );
        let connection = connections.recv().await.expect("a connection");
        assert_eq!(
            network.scrape(&HttpRequest::get(&url)).await,
            Ok(HttpResponse::ok("[1.0]\n"))
        );
        assert!(
            connections.try_recv().is_err(),
            "the second request reuses the connection"
        );
        connection.abort();
        sleep(Duration::from_millis(50)).await;
    }
}
