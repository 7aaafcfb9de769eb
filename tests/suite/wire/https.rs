//! Metrics over HTTPS: certificate validation, and which servers receive our credentials.

use std::sync::Arc;

use kraft_check::kafka::security::Secret;
use kraft_check::probe::security::{ClientSecurity, Hosts, MetricsSecurity};
use kraft_check::probe::snapshot::{ErrorKind, recording};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::render::{Format, Style, render};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore, ServerConfig};

use crate::harness::loopback::{ReceivedRequest, Server, error_of, probe_at, scrape, snapshot};

const METRICS: &str = "kafka_controller_kafkacontroller_zkmigrationstate 1.0\n";
const AGENT: &str = "{\"request\":{\"mbean\":\"kafka.controller:name=ZkMigrationState,type=KafkaController\",\
                     \"attribute\":\"Value\",\"type\":\"read\"},\"value\":1,\"status\":200}";
/// `kafka:hushhush` in Basic authentication.
const BASIC: &str = "Basic a2Fma2E6aHVzaGh1c2g=";
const BEARER: &str = "Bearer hushhush.token";

fn provider() -> Arc<CryptoProvider> {
    Arc::new(kraft_check::kafka::security::provider::provider())
}

fn authority(name: &str, host: &str) -> (CertificateDer<'static>, Arc<ServerConfig>) {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("an authority");
    let key = KeyPair::generate().expect("a key");
    let leaf = CertificateParams::new([host.to_owned()])
        .expect("a name")
        .signed_by(&key, &issuer)
        .expect("a certificate");
    let secret = PrivateKeyDer::try_from(key.serialize_der()).expect("a key");
    let config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("versions");
    let config = config
        .with_no_client_auth()
        .with_single_cert(vec![leaf.der().clone()], secret)
        .expect("a server");
    (issuer.der().clone(), Arc::new(config))
}

fn trusting(authority: CertificateDer<'static>) -> ClientSecurity {
    let mut roots = RootCertStore::empty();
    roots.add(authority).expect("an authority");
    let config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("versions");
    let tls = Arc::new(config.with_root_certificates(roots).with_no_client_auth());
    ClientSecurity {
        scrapes: MetricsSecurity {
            tls: Some(tls),
            ..MetricsSecurity::default()
        },
        ..ClientSecurity::default()
    }
}

fn with(access: ClientSecurity, authorization: &str) -> ClientSecurity {
    let scrapes = MetricsSecurity {
        authorization: Some(Secret::new(authorization)),
        hosts: Hosts(vec!["127.0.0.1".to_owned()]),
        ..access.scrapes
    };
    ClientSecurity { scrapes, ..access }
}

fn metrics(_: &ReceivedRequest) -> (u16, String) {
    (200, METRICS.to_owned())
}

fn https(server: &Server) -> String {
    server.url("/metrics").replace("http:", "https:")
}

/// Returns the id and message of the error in the report.
fn error(access: ClientSecurity, url: &str) -> (&'static str, String) {
    let report = evaluate(STAGES[1], &snapshot(probe_at(url, access)));
    let (id, message) = error_of(url, &report).expect("an error for the metrics endpoint");
    (id, message.to_owned())
}

#[test]
fn metrics_are_read_if_the_issuer_is_trusted() {
    let (authority, config) = authority("ours", "127.0.0.1");
    let server = Server::behind(Some(config), metrics);
    let probe = probe_at(&https(&server), trusting(authority));
    assert_eq!(scrape(&probe).expect("a page").samples[0].value, "1.0");
}

#[test]
fn untrusted_issuers_and_wrong_hostnames_are_rejected() {
    let (_, config) = authority("ours", "127.0.0.1");
    let (stranger, _) = authority("a stranger", "127.0.0.1");
    let server = Server::behind(Some(config), metrics);
    let (id, message) = error(trusting(stranger), &https(&server));
    assert_eq!(id, "tls-unknown-issuer", "{message}");
    // Without a configured authority, only the operating system's root certificates are trusted.
    assert!(scrape(&probe_at(&https(&server), ClientSecurity::default())).is_err());

    let (authority, config) = authority("ours", "another.example");
    let server = Server::behind(Some(config), metrics);
    let (id, message) = error(trusting(authority), &https(&server));
    assert_eq!(id, "tls-wrong-hostname", "{message}");
    assert!(server.questions().is_empty(), "an untrusted server receives no request");
}

#[test]
fn http_urls_never_use_tls_and_https_urls_always_do() {
    let (authority, config) = authority("ours", "127.0.0.1");
    let plain = Server::new(metrics);
    assert!(scrape(&probe_at(&plain.url("/metrics"), trusting(authority.clone()))).is_ok());
    let error = probe_at(&https(&plain), trusting(authority));
    assert!(scrape(&error).is_err(), "the port doesn't use TLS");
    let tls = Server::behind(Some(config), metrics);
    let error = probe_at(&tls.url("/metrics"), ClientSecurity::default());
    assert!(scrape(&error).is_err(), "the port speaks TLS");
}

#[test]
fn credentials_are_sent_but_never_printed() {
    let (authority, config) = authority("ours", "127.0.0.1");
    for (wanted, path) in [
        (BASIC, "/metrics"),
        (BEARER, "/metrics"),
        (BASIC, "/jolokia"),
        (BEARER, "/v1/kraft-migration/"),
    ] {
        let closed = move |asked: &ReceivedRequest| match (asked.authorization.as_deref(), asked.path.as_str()) {
            (Some(given), _) if given != wanted => (403, format!("not {given}")),
            (None, _) => (401, String::new()),
            (_, "/metrics") => (200, METRICS.to_owned()),
            (_, "/jolokia/") => (200, format!("[{AGENT}]")),
            _ => (200, "{\"state\":1}".to_owned()),
        };
        let server = Server::behind(Some(Arc::clone(&config)), closed);
        let url = server.url(path).replace("http:", "https:");
        let without = trusting(authority.clone());
        let (id, message) = error(without.clone(), &url);
        assert_eq!(id, "not-authorized");
        assert!(message.contains("HTTP 401"), "{message}");
        let wrong = with(without.clone(), "Basic hushhush");
        let access = with(without, wanted);
        assert!(scrape(&probe_at(&url, access.clone())).is_ok(), "{wanted} {path}");
        for access in [wrong, access] {
            let shown = format!("{access:?}");
            let snapshot = snapshot(probe_at(&url, access));
            let report = evaluate(STAGES[1], &snapshot);
            let json = render(&report, Format::Json, Style::default(), &[]);
            for text in [shown, recording::write(&snapshot), json, format!("{snapshot:?}")] {
                assert!(!text.contains("hushhush") && !text.contains("a2Fma2E6"), "{text}");
            }
        }
    }
}

#[test]
fn credentials_are_not_sent_to_redirect_targets() {
    let server = Server::new(|asked| match asked.path.as_str() {
        "/metrics" => (302, String::new()),
        _ => (200, METRICS.to_owned()),
    });
    let probe = probe_at(&server.url("/metrics"), with(ClientSecurity::default(), BASIC));
    assert_eq!(scrape(&probe).expect_err("moved").kind, ErrorKind::NotMetrics);
    assert_eq!(server.questions(), ["GET /metrics"], "a redirect is not followed");
    let probe = probe_at(
        &server.url("/metrics"),
        with(ClientSecurity::default(), "Basic hush\nhush"),
    );
    let error = scrape(&probe).expect_err("no header");
    assert!(
        error.message.contains("HTTP headers don't allow") && !error.message.contains("hush"),
        "{}",
        error.message
    );
}

#[test]
fn old_metrics_from_a_proxy_cache_are_rejected() {
    let server = Server::new(|_| (200, METRICS.to_owned()));
    assert!(scrape(&probe_at(&server.url("/metrics"), ClientSecurity::default())).is_ok());
    let cached = probe_at(&server.url("/cached/metrics"), ClientSecurity::default());
    let error = scrape(&cached).expect_err("outdated metrics");
    assert_eq!(
        (error.kind, &*error.message),
        (ErrorKind::NotMetrics, "a proxy returned metrics that are 3600 s old")
    );
}
