//! Verifies the certificate in a keystore like a peer that has the same truststore and settings.
//!
//! Java accepts more certificates than webpki. So only a wrong name, an unknown issuer, wrong dates and a wrong purpose
//! count as a rejection. Every other error has the kind `NotTried`.

use std::sync::Arc;

use rustls::CertificateError;
use rustls::crypto::ring::default_provider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};

use crate::kafka::io_errors::from_tls_error;
use crate::kafka::security::client_keys::ClientKeys;
use crate::kafka::security::early_certificates::Version1;
use crate::kafka::security::stores::chains::is_self_signed;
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
    let verifier = tls::verifier(settings, &Arc::new(default_provider()), &mut Vec::new())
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
            match self.verifier.verify_name(leaf, name) {
                Err(error) if !has_wildcard_for(&error, &name.to_str()) => return Err(classify(&error)),
                _ => {}
            }
        }
        if !self.has_truststore {
            return Err(not_tried("only the JVM knows the truststore"));
        }
        if Version1::of(leaf).is_some() && !issuers.iter().all(|issuer| is_self_signed(issuer)) {
            return Err(not_tried("only Java can verify this chain of X.509 version 1"));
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

/// Whether Java accepts one of the names that webpki has refused. For a private authority, Java allows a `*` in any
/// label, and for a part of a label (`HostnameChecker.java`).
fn has_wildcard_for(error: &rustls::Error, host: &str) -> bool {
    let rustls::Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. }) = error else {
        return false;
    };
    // webpki formats a name as `DnsName("b1.example")`.
    let mut names = presented.iter().map(|name| name.split('"').nth(1).unwrap_or(name));
    names.any(|name| name.contains('*') && matches(&name.to_ascii_lowercase(), &host.to_ascii_lowercase()))
}

fn matches(pattern: &str, host: &str) -> bool {
    let fits = |(pattern, label): (&str, &str)| match pattern.split_once('*') {
        Some((start, end)) => label.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
        None => pattern == label,
    };
    pattern.split('.').count() == host.split('.').count() && pattern.split('.').zip(host.split('.')).all(fits)
}

fn not_tried(reason: impl Into<std::borrow::Cow<'static, str>>) -> Error {
    Error::new(ErrorKind::NotTried, reason)
}

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn wildcard_stands_for_a_part_of_one_label() {
        for pattern in ["*.kafka", "b*.kafka", "*1.kafka", "*.*"] {
            assert!(matches(pattern, "b1.kafka"), "{pattern}");
        }
        for pattern in ["*", "c*.kafka", "*.b1.kafka", "*.other"] {
            assert!(!matches(pattern, "b1.kafka"), "{pattern}");
        }
    }
}
