//! Tests the error for each kind of TLS failure, for brokers and controllers, over real sockets.

use std::sync::Arc;
use std::time::Duration;

use kraft_check::kafka::security::Security;
use kraft_check::kafka::security::tls::{Store, TlsSettings, client_config};
use kraft_check::probe::network::{Network, TcpNetwork};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::security::{ClientSecurity, ZookeeperSecurity};
use kraft_check::probe::snapshot::{ApiVersions, Endpoint, Error, ErrorKind, Response};
use kraft_check::probe::{Address, Plan, probe};
use rcgen::{BasicConstraints, ExtendedKeyUsagePurpose, IsCa, date_time_ymd};
use rustls::version::{TLS12, TLS13};
use support::ports::{async_listener, blocking_listener};
use support::simulated::empty_plan;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;

use crate::harness::authority::{Authority, Leaf, builder, listen, mutual, server, store};
use crate::harness::loopback::limits;

const HOST: &str = "127.0.0.1";

/// Probes the listener once as a broker and once as a controller.
async fn ask(settings: &TlsSettings, port: u16) -> [Response<ApiVersions>; 2] {
    let (config, warnings) = client_config(settings).expect("settings");
    assert_eq!(warnings, Vec::<String>::new());
    let security = Security {
        tls: Some(Arc::new(config)),
        ..Security::default()
    };
    let access = ClientSecurity {
        brokers: security.clone(),
        controllers: security,
        ..ClientSecurity::default()
    };
    let network = Arc::new(ConnectionPool::new(TcpNetwork::new(access)));
    let address = |id| Address {
        id: Some(id),
        endpoint: Endpoint {
            host: HOST.to_owned(),
            port,
        },
    };
    let plan = Plan {
        brokers: vec![address(1)],
        controllers: vec![address(3001)],
        ..empty_plan(Duration::from_secs(5), 4)
    };
    let probe = probe(&network, &plan, Instant::now() + Duration::from_secs(10)).await;
    let answers: Vec<_> = probe.nodes.into_iter().map(|node| node.api_versions).collect();
    answers.try_into().expect("two nodes")
}

/// The error must be the same for both roles.
async fn error(settings: &TlsSettings, port: u16) -> Error {
    let [broker, controller] = ask(settings, port)
        .await
        .map(|answer| answer.result.expect_err("no answer"));
    assert_eq!(broker, controller);
    broker
}

async fn assert_probe_error(settings: &TlsSettings, port: u16, why: ErrorKind, words: &str) {
    let error = error(settings, port).await;
    assert_eq!(error.kind, why, "{error:?}");
    assert!(error.message.contains(words), "{error:?}");
}

async fn assert_responds(settings: &TlsSettings, port: u16) {
    for answer in ask(settings, port).await {
        assert!(answer.result.is_ok(), "{answer:?}");
    }
}

/// A listener whose certificate is modified by `change`, and its authority.
async fn listen_with_certificate(change: impl FnOnce(&mut rcgen::CertificateParams)) -> (Authority, u16) {
    let authority = Authority::new("Test CA");
    let leaf = authority.issue_with(&[HOST], change);
    let port = listen(server(&leaf)).await;
    (authority, port)
}

#[tokio::test]
async fn trusted_certificate_is_accepted_in_every_tls_version() {
    let (authority, port) = listen_with_certificate(|_| {}).await;
    assert_responds(&authority.trusted(), port).await;
    for protocol in ["TLSv1.2", "TLSv1.3"] {
        let only = TlsSettings {
            enabled_protocols: Some(vec![protocol.to_owned()]),
            ..authority.trusted()
        };
        assert_responds(&only, port).await;
    }
}

/// `uses_tls` is what the brokers do.
#[tokio::test]
async fn zookeeper_gets_its_own_tls_settings() {
    let (authority, port) = listen_with_certificate(|_| {}).await;
    let (config, _) = client_config(&authority.trusted()).expect("settings");
    let tls = Some(Arc::new(config));
    let server = Endpoint {
        host: HOST.to_owned(),
        port,
    };
    let connect = async |is_enabled, tls: &Option<_>, uses_tls| {
        let zookeeper = ZookeeperSecurity {
            is_enabled,
            tls: tls.clone(),
        };
        let network = TcpNetwork::new(ClientSecurity {
            zookeeper,
            ..ClientSecurity::default()
        });
        let connection = network
            .zookeeper(&server, uses_tls, limits(), Duration::from_secs(1))
            .await;
        let mut stream = connection.map_err(|error| error.kind)?;
        // Without TLS, the server sends an alert or nothing.
        stream
            .write_all(&[0, 0, 1, 0, 0, 0, 0, 0])
            .await
            .expect("an open connection");
        Ok::<_, ErrorKind>(())
    };
    for (is_enabled, uses_tls) in [(None, true), (Some(true), false)] {
        assert_eq!(connect(is_enabled, &tls, uses_tls).await, Ok(()));
        assert_eq!(connect(is_enabled, &None, uses_tls).await, Err(ErrorKind::TlsExpected));
    }
    // Connects without TLS, so no truststore is necessary.
    for (is_enabled, uses_tls) in [(None, false), (Some(false), true)] {
        assert_eq!(connect(is_enabled, &None, uses_tls).await, Ok(()));
    }
}

#[tokio::test]
async fn untrusted_issuer_is_named_in_the_error() {
    let (_, port) = listen_with_certificate(|_| {}).await;
    let stranger = Authority::new("Other CA");
    assert_probe_error(
        &stranger.trusted(),
        port,
        ErrorKind::TlsUnknownIssuer,
        "issued by CN=Test CA, which isn't trusted",
    )
    .await;
    // A recreated authority has the same name but a different key.
    let namesake = Authority::new("Test CA");
    assert_probe_error(&namesake.trusted(), port, ErrorKind::TlsUnknownIssuer, "").await;
}

#[tokio::test]
async fn certificate_in_the_truststore_needs_no_trusted_issuer() {
    let authority = Authority::new("Test CA");
    let trusting = |leaf: &Leaf| TlsSettings {
        truststore: Some(store(leaf.certificate_pem.clone())),
        ..authority.trusted()
    };
    let leaf = authority.issue(&[HOST]);
    assert_responds(&trusting(&leaf), listen(server(&leaf)).await).await;
    // By default, openssl creates a CA certificate. Java ignores the expiry date of certificates in the truststore.
    let own = authority.issue_with(&[HOST], |params| {
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.not_after = date_time_ymd(2020, 1, 2);
    });
    assert_responds(&trusting(&own), listen(server(&own)).await).await;
    let other = authority.issue(&["b1.example"]);
    let port = listen(server(&other)).await;
    assert_probe_error(&trusting(&other), port, ErrorKind::TlsWrongHostname, "b1.example").await;
    assert_probe_error(&trusting(&leaf), port, ErrorKind::TlsUnknownIssuer, "Test CA").await;
}

#[tokio::test]
async fn hostname_error_lists_the_names_in_the_certificate() {
    let authority = Authority::new("Test CA");
    let port = listen(server(&authority.issue(&["b1.example", "192.0.2.7"]))).await;
    let words = "isn't valid for 127.0.0.1 (only for b1.example, 192.0.2.7)";
    assert_probe_error(&authority.trusted(), port, ErrorKind::TlsWrongHostname, words).await;
    let port = listen(server(&authority.issue(&[]))).await;
    assert_probe_error(
        &authority.trusted(),
        port,
        ErrorKind::TlsWrongHostname,
        "has no subjectAltName",
    )
    .await;
}

#[tokio::test]
async fn disabled_hostname_check_keeps_other_verification() {
    let authority = Authority::new("Test CA");
    let nameless = |authority: &Authority| TlsSettings {
        verifies_hostname: false,
        ..authority.trusted()
    };
    let other_host = listen(server(&authority.issue(&["b1.example"]))).await;
    assert_responds(&nameless(&authority), other_host).await;
    assert_probe_error(
        &nameless(&Authority::new("Other CA")),
        other_host,
        ErrorKind::TlsUnknownIssuer,
        "CN=Test CA",
    )
    .await;
    let expired = authority.issue_with(&["b1.example"], |params| params.not_after = date_time_ymd(2020, 1, 2));
    assert_probe_error(
        &nameless(&authority),
        listen(server(&expired)).await,
        ErrorKind::TlsExpired,
        "2020-01-02",
    )
    .await;
}

#[tokio::test]
async fn expired_and_future_certificates_are_rejected() {
    let (authority, port) = listen_with_certificate(|params| params.not_after = date_time_ymd(2020, 1, 2)).await;
    assert_probe_error(
        &authority.trusted(),
        port,
        ErrorKind::TlsExpired,
        "expired at 2020-01-02T00:00:00Z",
    )
    .await;
    let (authority, port) = listen_with_certificate(|params| params.not_before = date_time_ymd(2090, 3, 4)).await;
    assert_probe_error(
        &authority.trusted(),
        port,
        ErrorKind::TlsExpired,
        "isn't valid before 2090-03-04T00:00:00Z",
    )
    .await;
}

#[tokio::test]
async fn ca_certificate_is_rejected_as_server_certificate() {
    let (authority, port) =
        listen_with_certificate(|params| params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained)).await;
    assert_probe_error(&authority.trusted(), port, ErrorKind::TlsCaAsServer, "CA:TRUE").await;
}

#[tokio::test]
async fn client_certificate_is_rejected_as_server_certificate() {
    let (authority, port) =
        listen_with_certificate(|params| params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth]).await;
    assert_probe_error(&authority.trusted(), port, ErrorKind::TlsFailed, "serverAuth").await;
}

#[tokio::test]
async fn x509_v1_server_certificate_is_rejected() {
    let authority = Authority::new("Test CA");
    let leaf = authority.issue(&[HOST]);
    let key = rustls::crypto::ring::sign::any_supported_type(&leaf.secret()).expect("a key");
    // No validation here, because rustls can't parse X.509 version 1.
    let own = rustls::sign::CertifiedKey::new(vec![authority.as_version_1(&leaf.certificate)], key);
    let resolver = Arc::new(rustls::sign::SingleCertAndKey::from(own));
    let port = listen(
        builder(rustls::ALL_VERSIONS)
            .with_no_client_auth()
            .with_cert_resolver(resolver),
    )
    .await;
    assert_probe_error(&authority.trusted(), port, ErrorKind::TlsFailed, "X.509 version 1").await;
}

fn showing(authority: &Authority, keystore: Store) -> TlsSettings {
    TlsSettings {
        keystore: Some(keystore),
        ..authority.trusted()
    }
}

#[tokio::test]
async fn rejected_client_certificate_error_shows_the_tls_alert() {
    let authority = Authority::new("Test CA");
    let stranger = Authority::new("Other CA");
    let node = authority.issue(&[HOST]);
    let expired = authority.issue_with(&["probe"], |params| params.not_after = date_time_ymd(2020, 1, 2));
    for versions in [[&TLS12], [&TLS13]] {
        let port = listen(mutual(&versions, &node, &authority)).await;
        let good: Leaf = authority.issue(&["probe"]);
        assert_responds(&showing(&authority, good.keystore()), port).await;
        let refused = ErrorKind::TlsClientRefused;
        let without = "no keystore is configured (TLS alert certificate_required)";
        assert_probe_error(&authority.trusted(), port, refused, without).await;
        let foreign = showing(&authority, stranger.issue(&["probe"]).keystore());
        assert_probe_error(
            &foreign,
            port,
            refused,
            "rejected our certificate (TLS alert unknown_ca)",
        )
        .await;
        let expired = showing(&authority, expired.keystore());
        assert_probe_error(
            &expired,
            port,
            refused,
            "rejected our certificate (TLS alert certificate_expired)",
        )
        .await;
    }
}

#[tokio::test]
async fn tls_version_or_cipher_mismatch_is_reported_as_an_alert() {
    let authority = Authority::new("Test CA");
    let leaf = authority.issue(&[HOST]);
    let config = builder(&[&TLS13]).with_no_client_auth();
    let port = listen(
        config
            .with_single_cert(vec![leaf.certificate.clone()], leaf.secret())
            .expect("a key"),
    )
    .await;
    let old = TlsSettings {
        enabled_protocols: Some(vec!["TLSv1.2".to_owned()]),
        ..authority.trusted()
    };
    assert_probe_error(&old, port, ErrorKind::TlsAlert, "protocol_version").await;
    let rsa = TlsSettings {
        cipher_suites: Some(vec!["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256".to_owned()]),
        enabled_protocols: Some(vec!["TLSv1.2".to_owned()]),
        ..authority.trusted()
    };
    assert_probe_error(
        &rsa,
        listen(server(&leaf)).await,
        ErrorKind::TlsAlert,
        "handshake_failure",
    )
    .await;
}

/// A listener without TLS that sends `answer` after the first bytes and closes the connection.
fn plain(answer: &'static [u8]) -> u16 {
    let listener = async_listener();
    let port = listener.local_addr().expect("an address").port();
    tokio::spawn(async move {
        while let Ok((mut tcp, _)) = listener.accept().await {
            let mut request = [0; 8];
            let _ = tcp.read_exact(&mut request).await;
            let _ = tcp.write_all(answer).await;
            if !answer.is_empty() {
                // Closing a socket with unread data sends a reset, and the client may lose the response.
                let _ = tcp.shutdown().await;
                let _ = tcp.read_to_end(&mut Vec::new()).await;
            }
        }
    });
    port
}

#[tokio::test]
async fn listener_without_tls_is_detected() {
    let trusting = Authority::new("Test CA").trusted();
    for (answer, words) in [
        (&b""[..], "doesn't seem to speak TLS"),
        (
            b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n",
            "doesn't speak TLS",
        ),
        (b"\0\0\0\x0a\0\0\0\x01\0\x23\0\0\0\0", "doesn't speak TLS"),
    ] {
        assert_probe_error(&trusting, plain(answer), ErrorKind::TlsNotSpoken, words).await;
    }
}

/// The kernel accepts connections for a frozen process.
#[tokio::test]
async fn node_without_handshake_hangs_and_gets_few_connections() {
    let frozen = blocking_listener();
    let port = frozen.local_addr().expect("an address").port();
    assert_probe_error(
        &Authority::new("Test CA").trusted(),
        port,
        ErrorKind::TimedOut,
        "no TLS handshake",
    )
    .await;
    frozen.set_nonblocking(true).expect("a socket");
    let connections = frozen.incoming().map_while(Result::ok).count();
    assert!(
        (2..=6).contains(&connections),
        "{connections} connections for two roles"
    );
}

#[tokio::test]
async fn aborted_handshake_is_not_reported_as_plaintext() {
    // The start of a TLS handshake record.
    let port = plain(b"\x16\x03\x03\0\x7a\x02\0\0");
    assert_probe_error(&Authority::new("Test CA").trusted(), port, ErrorKind::Closed, "closed").await;
}
