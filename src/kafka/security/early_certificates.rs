//! Certificates without subjectAltName, and of X.509 version 1. Java accepts both, but webpki doesn't.
//! Kafka's guide created such certificates until 2.4, with `openssl x509 -req` and without extensions.

use std::collections::HashSet;
use std::sync::Arc;

use rustls::crypto::verify_tls13_signature_with_raw_key;
use rustls::pki_types::{CertificateDer, DnsName, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError};
use x509_cert::Certificate;
use x509_cert::certificate::Version;
use x509_cert::der::asn1::ObjectIdentifier;
use x509_cert::der::{Decode, Encode};
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::spki::{AlgorithmIdentifierOwned, SubjectPublicKeyInfoOwned};

use crate::kafka::security::provider::provider;
use crate::kafka::security::stores::chains::is_self_signed;
use crate::kafka::security::stores::der;

const COMMON_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.3");

/// What Java accepts in a certificate, but kraft-check can't verify.
#[derive(Debug, thiserror::Error)]
#[error("{0}, which kraft-check doesn't support")]
pub(crate) struct OnlyJava(pub(crate) &'static str);

impl From<OnlyJava> for Error {
    fn from(limit: OnlyJava) -> Self {
        CertificateError::Other(OtherError(Arc::new(limit))).into()
    }
}

/// Returns the common name (CN) if it counts: only without a host name in subjectAltName (`HostnameChecker.java`).
pub(crate) fn common_name(certificate: &CertificateDer<'_>) -> Option<String> {
    let certificate = Certificate::from_der(certificate).ok()?;
    let certificate = certificate.tbs_certificate();
    let names = certificate.get_extension::<SubjectAltName>().ok()?;
    if names.is_some_and(|(_, names)| names.0.iter().any(|name| matches!(name, GeneralName::DnsName(_)))) {
        return None;
    }
    let common_name = certificate
        .subject()
        .iter()
        .filter(|attribute| attribute.oid == COMMON_NAME)
        .last()?;
    String::from_utf8(common_name.value.value().to_vec()).ok()
}

/// A `*` can replace the first label of a name with at least three labels.
pub(crate) fn is_name_of(name: &str, host: &DnsName<'_>) -> bool {
    let host = host.as_ref();
    let parent = name.strip_prefix("*.").filter(|parent| parent.contains('.'));
    name.eq_ignore_ascii_case(host)
        || parent
            .zip(host.split_once('.'))
            .is_some_and(|(parent, (_, rest))| parent.eq_ignore_ascii_case(rest))
}

/// A server certificate of X.509 version 1. Without extensions, only its dates, issuer and signature can be verified.
pub(crate) struct Version1<'a> {
    certificate: Certificate,
    der: &'a CertificateDer<'a>,
}

impl<'a> Version1<'a> {
    pub(crate) fn of(der: &'a CertificateDer<'a>) -> Option<Self> {
        let certificate = Certificate::from_der(der).ok()?;
        (certificate.tbs_certificate().version() == Version::V1).then_some(Self { certificate, der })
    }

    /// Requires that one of the trusted certificates has issued this one. `intermediates` only explain a failure.
    pub(crate) fn verify(
        &self,
        trusted: &HashSet<CertificateDer<'_>>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let to_time = |time: x509_cert::time::Time| UnixTime::since_unix_epoch(time.to_unix_duration());
        let validity = self.certificate.tbs_certificate().validity();
        let not_before = to_time(validity.not_before);
        let not_after = to_time(validity.not_after);
        if now < not_before {
            return Err(CertificateError::NotValidYetContext { time: now, not_before }.into());
        }
        if now > not_after {
            return Err(CertificateError::ExpiredContext { time: now, not_after }.into());
        }
        let issuers = trusted.iter().filter_map(|trusted| Certificate::from_der(trusted).ok());
        let mut issuers = issuers
            .filter(|issuer| issuer.tbs_certificate().subject() == self.certificate.tbs_certificate().issuer())
            .peekable();
        if issuers.peek().is_none() {
            return Err(if intermediates.iter().all(|it| is_self_signed(it)) {
                CertificateError::UnknownIssuer.into()
            } else {
                OnlyJava("the certificate has X.509 version 1 and an intermediate authority").into()
            });
        }
        let results = issuers.map(|issuer| self.verify_signature(&issuer));
        results
            .min_by_key(Result::is_err)
            .unwrap_or(Err(CertificateError::UnknownIssuer))
            .map_err(Error::from)
    }

    fn verify_signature(&self, issuer: &Certificate) -> Result<(), CertificateError> {
        let key = issuer.tbs_certificate().subject_public_key_info();
        let method = content_of(self.certificate.signature_algorithm()).unwrap_or_default();
        let key_type = content_of(&key.algorithm).unwrap_or_default();
        let algorithms = provider().signature_verification_algorithms.all.iter();
        let mut algorithms = algorithms
            .filter(|it| *it.signature_alg_id() == *method && *it.public_key_alg_id() == *key_type)
            .copied()
            .peekable();
        if algorithms.peek().is_none() {
            return Err(CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext {
                signature_algorithm_id: method.clone(),
                public_key_algorithm_id: key_type.clone(),
            });
        }
        match self.signed_part().zip(self.certificate.signature().as_bytes()) {
            Some((message, signature)) if is_valid(&mut algorithms, key, message, signature) => Ok(()),
            _ => Err(CertificateError::BadSignature),
        }
    }

    fn signed_part(&self) -> Option<&[u8]> {
        let (content, _) = der::read(self.der, der::SEQUENCE)?;
        let (_, after) = der::read(content, der::SEQUENCE)?;
        content.get(..content.len() - after.len())
    }

    /// Proves that the server has the private key.
    pub(crate) fn verify_handshake(
        &self,
        message: &[u8],
        signed: &DigitallySignedStruct,
        is_tls13: bool,
    ) -> Result<(), Error> {
        let key = self.certificate.tbs_certificate().subject_public_key_info();
        let algorithms = provider().signature_verification_algorithms;
        if is_tls13 {
            let key = key.to_der().map_err(|_| Error::from(CertificateError::BadEncoding))?;
            let key = SubjectPublicKeyInfoDer::from(key);
            return verify_tls13_signature_with_raw_key(message, &key, signed, &algorithms).map(|_| ());
        }
        let mapping = algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        let mut algorithms = mapping.flat_map(|(_, algorithms)| algorithms.iter().copied());
        if is_valid(&mut algorithms, key, message, signed.signature()) {
            Ok(())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }
}

/// Tries the algorithms for this type of key.
fn is_valid(
    algorithms: &mut dyn Iterator<Item = &'static dyn SignatureVerificationAlgorithm>,
    key: &SubjectPublicKeyInfoOwned,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let (Some(key_type), Some(key)) = (content_of(&key.algorithm), key.subject_public_key.as_bytes()) else {
        return false;
    };
    algorithms
        .filter(|algorithm| *algorithm.public_key_alg_id() == *key_type)
        .any(|algorithm| algorithm.verify_signature(key, message, signature).is_ok())
}

/// The encoding without the tag and length of its sequence, as rustls compares it.
fn content_of(algorithm: &AlgorithmIdentifierOwned) -> Option<Vec<u8>> {
    let encoded = algorithm.to_der().ok()?;
    der::read(&encoded, der::SEQUENCE).map(|(content, _)| content.to_vec())
}
