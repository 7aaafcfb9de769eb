//! Verifies server certificates with webpki. Hostname verification is optional.

use std::collections::HashSet;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, SignatureScheme};
use x509_cert::Certificate;
use x509_cert::der::Decode;

use crate::kafka::security::early_certificates::{OnlyJava, Version1, common_name, is_name_of};
use crate::kafka::security::observed::{Observation, Observations};
use crate::kafka::security::stores::chains::Names;
use crate::kafka::security::stores::der;

/// Adds the issuer's name, which rustls doesn't report.
#[derive(Debug, thiserror::Error)]
#[error("issued by {}", issuer.as_deref().unwrap_or("an unknown issuer"))]
pub struct UntrustedIssuer {
    /// Distinguished name, escaped, at most 200 characters. `None` if the certificate can't be parsed.
    pub issuer: Option<String>,
    pub is_self_signed: bool,
}

/// rustls reports such a key as a wrong signature.
#[derive(Debug, thiserror::Error)]
#[error("{owner} has an RSA key with {bits} bits, but kraft-check requires {RSA_BITS_MIN}")]
pub struct ShortKey {
    owner: &'static str,
    bits: usize,
}

const NAME_MAX: usize = 200;
const RSA_BITS_MIN: usize = 2048;

#[derive(Debug)]
pub(crate) struct Verifier {
    pub(crate) chain: Arc<WebPkiServerVerifier>,
    /// Certificates from the truststore. As in Java (`PKIXValidator.java`), they are trusted without a chain,
    /// even if they have expired.
    pub(crate) trusted: HashSet<CertificateDer<'static>>,
    pub(crate) verifies_hostname: bool,
    pub(crate) observations: Observations,
}

impl Verifier {
    /// Verifies everything except the name.
    pub(super) fn verify_trust(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<(), Error> {
        if self.trusted.contains(end_entity) {
            return Ok(());
        }
        let result = match Version1::of(end_entity) {
            Some(certificate) => certificate
                .verify(&self.trusted, intermediates, now)
                .map_err(|error| with_issuer(error, end_entity, &[])),
            None => self.verify_chain(end_entity, intermediates, server_name, ocsp_response, now),
        };
        result.map_err(|error| {
            let chain: Vec<_> = std::iter::once(end_entity).chain(intermediates).collect();
            with_short_key(error, "the certificate's issuer", self.issuers(&chain))
        })
    }

    /// Ignores a wrong name, which webpki compares last.
    fn verify_chain(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<(), Error> {
        match self
            .chain
            .verify_server_cert(end_entity, intermediates, server_name, ocsp_response, now)
        {
            Ok(_)
            | Err(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) => Ok(()),
            Err(error) => Err(with_issuer(error, end_entity, intermediates)),
        }
    }

    /// The trusted and presented certificates that have the name of an issuer in the chain.
    fn issuers<'a>(&'a self, chain: &'a [&'a CertificateDer<'a>]) -> impl Iterator<Item = &'a CertificateDer<'a>> {
        let issuers: Vec<_> = chain
            .iter()
            .filter_map(|certificate| Some(Names::of(certificate)?.issuer))
            .collect();
        let candidates = self.trusted.iter().chain(chain.iter().copied());
        candidates.filter(move |candidate| Names::of(candidate).is_some_and(|names| issuers.contains(&names.subject)))
    }

    pub(super) fn verify_name(
        &self,
        end_entity: &CertificateDer<'_>,
        server_name: &ServerName<'_>,
    ) -> Result<(), Error> {
        if !self.verifies_hostname {
            return Ok(());
        }
        match self.compare_names(end_entity, server_name) {
            Err(error) if has_wildcard_for(&error, &server_name.to_str()) => {
                Err(OnlyJava("the certificate has a wildcard that only Java matches with this host").into())
            }
            result => result,
        }
    }

    fn compare_names(&self, end_entity: &CertificateDer<'_>, server_name: &ServerName<'_>) -> Result<(), Error> {
        if let ServerName::DnsName(host) = server_name
            && let Some(name) = common_name(end_entity)
        {
            if is_name_of(&name, host) {
                self.observations
                    .add(Observation::CommonNameUsed(host.as_ref().to_owned()));
                return Ok(());
            }
            let expected = server_name.to_owned();
            return Err(CertificateError::NotValidForNameContext {
                expected,
                presented: vec![name],
            }
            .into());
        }
        verify_server_name(&ParsedCertificate::try_from(end_entity)?, server_name)
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.verify_trust(end_entity, intermediates, server_name, ocsp_response, now)?;
        self.verify_name(end_entity, server_name)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match Version1::of(cert) {
            Some(version_1) => version_1
                .verify_handshake(message, dss, false)
                .map(|()| HandshakeSignatureValid::assertion()),
            None => self.chain.verify_tls12_signature(message, cert, dss),
        }
        .map_err(|error| with_short_key(error, "the certificate", [cert]))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match Version1::of(cert) {
            Some(version_1) => version_1
                .verify_handshake(message, dss, true)
                .map(|()| HandshakeSignatureValid::assertion()),
            None => self.chain.verify_tls13_signature(message, cert, dss),
        }
        .map_err(|error| with_short_key(error, "the certificate", [cert]))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chain.supported_verify_schemes()
    }
}

/// Whether Java accepts one of the names that webpki has refused. For a private authority, Java allows a `*` in any
/// label, and for a part of a label (`HostnameChecker.java`).
fn has_wildcard_for(error: &Error, host: &str) -> bool {
    let Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. }) = error else {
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

fn with_issuer(error: Error, end_entity: &CertificateDer<'_>, intermediates: &[CertificateDer<'_>]) -> Error {
    match error {
        Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
            let mut issuer = untrusted(intermediates.last().unwrap_or(end_entity));
            // A chain can end with its root, which signs itself.
            issuer.is_self_signed &= intermediates.is_empty();
            CertificateError::Other(OtherError(Arc::new(issuer))).into()
        }
        error => error,
    }
}

fn with_short_key<'a>(
    error: Error,
    owner: &'static str,
    signers: impl IntoIterator<Item = &'a CertificateDer<'a>>,
) -> Error {
    if error != Error::InvalidCertificate(CertificateError::BadSignature) {
        return error;
    }
    let bits = signers
        .into_iter()
        .filter_map(|signer| rsa_bits(signer))
        .find(|bits| *bits < RSA_BITS_MIN);
    bits.map_or(error, |bits| {
        CertificateError::Other(OtherError(Arc::new(ShortKey { owner, bits }))).into()
    })
}

/// Only an RSA key is a sequence. Its first number is the modulus (RFC 8017).
fn rsa_bits(certificate: &[u8]) -> Option<usize> {
    let certificate = Certificate::from_der(certificate).ok()?;
    let key = certificate
        .tbs_certificate()
        .subject_public_key_info()
        .subject_public_key
        .as_bytes()?;
    let (modulus, _) = der::read(der::read(key, der::SEQUENCE)?.0, der::INTEGER)?;
    Some(modulus.iter().skip_while(|byte| **byte == 0).count() * 8)
}

/// Reports the issuer of the last certificate in the chain, which is the missing authority.
fn untrusted(last: &CertificateDer<'_>) -> UntrustedIssuer {
    match Certificate::from_der(last) {
        Ok(certificate) => {
            let certificate = certificate.tbs_certificate();
            let issuer = certificate
                .issuer()
                .iter()
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join(", ");
            UntrustedIssuer {
                issuer: Some(issuer.chars().flat_map(char::escape_debug).take(NAME_MAX).collect()),
                is_self_signed: certificate.issuer() == certificate.subject(),
            }
        }
        Err(_) => UntrustedIssuer {
            issuer: None,
            is_self_signed: false,
        },
    }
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
