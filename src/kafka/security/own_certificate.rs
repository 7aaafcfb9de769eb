//! Verifies the certificate in a keystore like a peer that has the same truststore and settings.
//!
//! Java accepts more certificates than webpki. So only a wrong name, an unknown issuer, wrong dates and a wrong purpose
//! count as a rejection. Every other error has the kind `NotTried`.

use std::sync::Arc;

use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};

use crate::kafka::io_errors::from_tls_error;
use crate::kafka::security::client_keys::ClientKeys;
use crate::kafka::security::provider::provider;
use crate::kafka::security::stores::{self, StoreError, StorePurpose};
use crate::kafka::security::tls::{self, TlsSettings};
use crate::kafka::security::verifier::Verifier;
use crate::kafka::{Error, ErrorKind};

/// `host` is the name under which the peers connect, or `None` if it is unknown. A keystore can have one key for
/// servers and one for clients, so one valid certificate is enough.
pub(crate) fn verify(settings: &TlsSettings, host: Option<&str>) -> Result<(), Error> {
    let Some(keystore) = &settings.keystore else {
        return Ok(());
    };
    let contents = stores::open(keystore, StorePurpose::Key).map_err(|StoreError(_, reason)| not_tried(reason))?;
    let keys = ClientKeys::of(&contents).map_err(|reason| not_tried(format!("the keystore {reason}")))?;
    let verifier = tls::verifier(settings, &Arc::new(provider()), &mut Vec::new())
        .map_err(|error| not_tried(format!("{} {}", error.property, error.why)))?;
    let peer = Peer {
        verifier,
        name: host.and_then(|host| ServerName::try_from(host).ok()),
        has_truststore: settings.truststore.is_some(),
    };
    let results = keys.chains().map(|chain| peer.verify(chain));
    let best = results.min_by_key(|result| result.as_ref().err().map(|error| error.kind != ErrorKind::NotTried));
    best.unwrap_or(Ok(()))
}

struct Peer<'a> {
    verifier: Verifier,
    name: Option<ServerName<'a>>,
    /// Otherwise, the JVM has its own authorities, which aren't those of the operating system.
    has_truststore: bool,
}

impl Peer<'_> {
    fn verify(&self, chain: &[CertificateDer<'_>]) -> Result<(), Error> {
        let Some((leaf, issuers)) = chain.split_first() else {
            return Ok(());
        };
        if let Some(name) = &self.name {
            let result = self.verifier.verify_name(leaf, name).map_err(|error| classify(&error));
            // A wrong issuer is worse than a name that only Java can compare.
            if result.as_ref().is_err_and(|error| error.kind != ErrorKind::NotTried) {
                return result;
            }
        }
        if !self.has_truststore {
            return Err(not_tried("only the JVM knows the truststore"));
        }
        let any_name = ServerName::from(std::net::Ipv4Addr::LOCALHOST);
        let trust = self
            .verifier
            .verify_trust(leaf, issuers, &any_name, &[], UnixTime::now());
        trust.map_err(|error| classify(&error))
    }
}

fn classify(error: &rustls::Error) -> Error {
    let has_wrong_purpose = matches!(
        error,
        rustls::Error::InvalidCertificate(
            CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. }
        )
    );
    let error = from_tls_error(error);
    match error.kind {
        ErrorKind::TlsWrongHostname | ErrorKind::TlsUnknownIssuer | ErrorKind::TlsExpired => error,
        _ if has_wrong_purpose => error,
        _ => not_tried(error.message),
    }
}

fn not_tried(reason: impl Into<std::borrow::Cow<'static, str>>) -> Error {
    Error::new(ErrorKind::NotTried, reason)
}
