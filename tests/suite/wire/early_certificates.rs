//! Certificates without subjectAltName, which Java accepts by their common name (CN), in X.509 versions 3 and 1.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_check::kafka::security::observed::{Observation, Observations};
use kraft_check::kafka::security::tls::{TlsSettings, client_config};
use rcgen::{DnType, date_time_ymd};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConnection, ServerConnection, SupportedProtocolVersion};

use crate::harness::authority::{Authority, builder, provider, store};

const HOST: &str = "localhost";

struct Server {
    certificate: CertificateDer<'static>,
    key: PrivateKeyDer<'static>,
}

fn version_3(authority: &Authority, common_name: &str) -> Server {
    let leaf = authority.issue_with(&[], |params| {
        params.distinguished_name.push(DnType::CommonName, common_name);
    });
    Server {
        key: leaf.secret(),
        certificate: leaf.certificate,
    }
}

fn version_1(authority: &Authority, common_name: &str, last_year: i32) -> Server {
    let leaf = authority.issue_with(&[], |params| {
        params.distinguished_name.push(DnType::CommonName, common_name);
        params.not_after = date_time_ymd(last_year, 1, 1);
    });
    Server {
        key: leaf.secret(),
        certificate: authority.as_version_1(&leaf.certificate),
    }
}

fn shake_hands(
    settings: &TlsSettings,
    server: &Server,
    version: &'static SupportedProtocolVersion,
) -> Result<(), String> {
    let key = provider()
        .key_provider
        .load_private_key(server.key.clone_key())
        .expect("a key");
    let own = SingleCertAndKey::from(CertifiedKey::new(vec![server.certificate.clone()], key));
    let config = builder(&[version])
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(own));
    let mut server = ServerConnection::new(Arc::new(config)).expect("a server");
    let (config, _) = client_config(settings).expect("settings");
    let mut client =
        ClientConnection::new(Arc::new(config), ServerName::try_from(HOST).expect("a name")).expect("a client");
    while client.is_handshaking() {
        let mut bytes = Vec::new();
        client.write_tls(&mut bytes).expect("memory");
        server.read_tls(&mut bytes.as_slice()).expect("memory");
        server.process_new_packets().map_err(|error| error.to_string())?;
        let mut bytes = Vec::new();
        server.write_tls(&mut bytes).expect("memory");
        client.read_tls(&mut bytes.as_slice()).expect("memory");
        client.process_new_packets().map_err(|error| error.to_string())?;
    }
    Ok(())
}

#[test]
fn common_name_counts_without_subject_alt_name() {
    let authority = Authority::new("Test CA");
    for server in [version_3(&authority, HOST), version_1(&authority, HOST, 2090)] {
        for version in [&TLS12, &TLS13] {
            let observations = Observations::default();
            let settings = TlsSettings {
                observations: observations.clone(),
                ..authority.trusted()
            };
            assert_eq!(shake_hands(&settings, &server, version), Ok(()));
            assert_eq!(
                observations.all(),
                [Observation::CommonNameUsed(HOST.to_owned())].into()
            );
        }
    }
}

#[test]
fn certificate_of_another_host_or_authority_is_rejected() {
    let authority = Authority::new("Test CA");
    let same_name = Authority::new("Test CA");
    let other = Authority::new("Other CA");
    for (server, other_host, expired) in [
        (version_3(&authority, HOST), version_3(&authority, "b1.example"), None),
        (
            version_1(&authority, HOST, 2090),
            version_1(&authority, "b1.example", 2090),
            Some(2020),
        ),
    ] {
        for version in [&TLS12, &TLS13] {
            let error = shake_hands(&authority.trusted(), &other_host, version).expect_err("another host");
            assert!(error.contains("b1.example"), "{error}");
            let any_host = TlsSettings {
                verifies_hostname: false,
                ..authority.trusted()
            };
            assert_eq!(shake_hands(&any_host, &other_host, version), Ok(()));
            for authority in [&same_name, &other] {
                shake_hands(&authority.trusted(), &server, version).expect_err("another authority");
            }
            // As in Java, a certificate in the truststore needs no authority.
            let pinned = TlsSettings {
                truststore: Some(store(pem(&server))),
                ..authority.trusted()
            };
            assert_eq!(shake_hands(&pinned, &server, version), Ok(()));
            // The server doesn't have the private key of its certificate.
            let stolen = Server {
                certificate: server.certificate.clone(),
                key: other_host.key.clone_key(),
            };
            shake_hands(&authority.trusted(), &stolen, version).expect_err("another key");
        }
        if let Some(last_year) = expired {
            let error = shake_hands(&authority.trusted(), &version_1(&authority, HOST, last_year), &TLS13);
            assert!(error.expect_err("expired").contains("expired"));
        }
    }
}

fn pem(server: &Server) -> String {
    format!(
        "-----BEGIN CERTIFICATE-----{}-----END CERTIFICATE-----",
        STANDARD.encode(&server.certificate)
    )
}
