//! Certificate authorities, certificates and TLS listeners for tests.

use std::sync::Arc;

use kraft_check::kafka::security::kerberos::asn1::{elements, sequence};
use kraft_check::kafka::security::observed::Observations;
use kraft_check::kafka::security::tls::{Store, TlsSettings};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, SigningKey};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig, SupportedProtocolVersion};
use support::ports::async_listener;
use tokio_rustls::TlsAcceptor;

use crate::harness::in_memory_network::{Behavior, serve};

pub(crate) struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
}

pub(crate) struct Leaf {
    pub(crate) certificate: CertificateDer<'static>,
    pub(crate) certificate_pem: String,
    pub(crate) key: KeyPair,
}

impl Authority {
    pub(crate) fn new(name: &str) -> Self {
        let mut params = CertificateParams::new([]).expect("no names");
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        Self {
            issuer: CertifiedIssuer::self_signed(params, key).expect("a certificate"),
        }
    }

    /// Creates an intermediate authority.
    pub(crate) fn below(&self, name: &str) -> Self {
        let mut params = CertificateParams::new([]).expect("no names");
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        Self {
            issuer: CertifiedIssuer::signed_by(params, key, &self.issuer).expect("a certificate"),
        }
    }

    pub(crate) fn issue(&self, names: &[&str]) -> Leaf {
        self.issue_with(names, |_| {})
    }

    /// `change` edits the certificate's parameters.
    pub(crate) fn issue_with(&self, names: &[&str], change: impl FnOnce(&mut CertificateParams)) -> Leaf {
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let mut params = CertificateParams::new(names).expect("names");
        params.distinguished_name.push(DnType::CommonName, "a node");
        change(&mut params);
        let key = KeyPair::generate().expect("a key");
        let certificate = params.signed_by(&key, &self.issuer).expect("a certificate");
        Leaf {
            certificate: certificate.der().clone(),
            certificate_pem: certificate.pem(),
            key,
        }
    }

    pub(crate) fn certificate(&self) -> CertificateDer<'static> {
        self.issuer.der().clone()
    }

    pub(crate) fn pem(&self) -> String {
        self.issuer.pem()
    }

    /// Signs the certificate again, without its version and extensions.
    pub(crate) fn as_version_1(&self, certificate: &CertificateDer<'_>) -> CertificateDer<'static> {
        let parts = elements(certificate).expect("a certificate");
        let fields = elements(parts[0]).expect("its content");
        let content = sequence(&[fields[1..7].concat()]);
        let signature = self.issuer.key().sign(&content).expect("a signature");
        let bit_string = vec![0x03, u8::try_from(signature.len() + 1).expect("a short signature"), 0];
        sequence(&[content, parts[1].to_vec(), bit_string, signature]).into()
    }

    pub(crate) fn roots(&self) -> Arc<RootCertStore> {
        let mut roots = RootCertStore::empty();
        roots.add(self.certificate()).expect("a certificate");
        Arc::new(roots)
    }

    pub(crate) fn trusted(&self) -> TlsSettings {
        TlsSettings {
            truststore: Some(store(self.pem())),
            keystore: None,
            verifies_hostname: true,
            enabled_protocols: None,
            cipher_suites: None,
            observations: Observations::default(),
        }
    }
}

impl Leaf {
    pub(crate) fn secret(&self) -> PrivateKeyDer<'static> {
        PrivateKeyDer::try_from(self.key.serialize_der()).expect("a key")
    }

    /// An unencrypted keystore with the certificate and its key.
    pub(crate) fn keystore(&self) -> Store {
        store(format!("{}{}", self.certificate_pem, self.key.serialize_pem()))
    }
}

pub(crate) fn store(bytes: impl Into<Vec<u8>>) -> Store {
    Store {
        bytes: bytes.into(),
        declared: None,
        password: None,
        key_password: None,
    }
}

pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(kraft_check::kafka::security::provider::provider())
}

pub(crate) fn server(leaf: &Leaf) -> ServerConfig {
    builder(rustls::ALL_VERSIONS)
        .with_no_client_auth()
        .with_single_cert(vec![leaf.certificate.clone()], leaf.secret())
        .expect("a key")
}

/// A listener that requires a client certificate from this authority.
pub(crate) fn mutual(versions: &[&'static SupportedProtocolVersion], leaf: &Leaf, clients: &Authority) -> ServerConfig {
    let verifier = WebPkiClientVerifier::builder_with_provider(clients.roots(), provider())
        .build()
        .expect("a verifier");
    builder(versions)
        .with_client_cert_verifier(verifier)
        .with_single_cert(vec![leaf.certificate.clone()], leaf.secret())
        .expect("a key")
}

pub(crate) fn builder(
    versions: &[&'static SupportedProtocolVersion],
) -> rustls::ConfigBuilder<ServerConfig, rustls::WantsVerifier> {
    ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(versions)
        .expect("versions")
}

/// Serves a broker over TLS and returns the port.
pub(crate) async fn listen(config: ServerConfig) -> u16 {
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let listener = async_listener();
    let port = listener.local_addr().expect("an address").port();
    tokio::spawn(async move {
        while let Ok((tcp, _)) = listener.accept().await {
            let acceptor = acceptor.clone();
            tokio::spawn(async move {
                if let Ok(tls) = acceptor.accept(tcp).await {
                    let _ = serve(tls, Behavior::Broker(Vec::new())).await;
                }
            });
        }
    });
    port
}
