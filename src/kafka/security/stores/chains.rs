//! Finds the issuers of a certificate. A store can contain certificates in any order.

use rustls::pki_types::CertificateDer;
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::der::asn1::OctetString;
use x509_cert::ext::pkix::{AuthorityKeyIdentifier, SubjectKeyIdentifier};

use crate::kafka::security::stores::der::{self, INTEGER, SEQUENCE, ZEROTH};

/// A name consists of sets of sequences.
const NAME_DEPTH: u8 = 2;
/// Java's servers accept 10 certificates.
const CHAIN_MAX: usize = 32;

/// The values in a distinguished name, because the string types of an issuer and its subject can differ.
#[derive(PartialEq, Eq)]
pub(crate) struct Name<'a>(Vec<&'a [u8]>);

impl<'a> Name<'a> {
    /// Returns the name and the remaining bytes.
    pub(crate) fn read(bytes: &'a [u8]) -> Option<(Self, &'a [u8])> {
        let (name, rest) = der::read(bytes, SEQUENCE)?;
        Some((Self(der::values(name, NAME_DEPTH)), rest))
    }
}

pub(crate) struct Names<'a> {
    pub(crate) issuer: Name<'a>,
    pub(crate) subject: Name<'a>,
    /// The subject with its tag and length.
    pub(crate) encoded_subject: &'a [u8],
    /// The dates between both names, with their tag and length.
    pub(crate) validity: &'a [u8],
}

impl<'a> Names<'a> {
    /// Reads even the certificates that the crate `x509-cert` rejects, for example for a long serial number.
    pub(crate) fn of(certificate: &'a [u8]) -> Option<Self> {
        let (certificate, _) = der::read(certificate, SEQUENCE)?;
        let (content, _) = der::read(certificate, SEQUENCE)?;
        // X.509 version 1 has no version field.
        let content = der::read(content, ZEROTH).map_or(content, |(_version, rest)| rest);
        let (_serial_number, rest) = der::read(content, INTEGER)?;
        let (_signature, rest) = der::read(rest, SEQUENCE)?;
        let (issuer, rest) = Name::read(rest)?;
        let (_, after) = der::read(rest, SEQUENCE)?;
        let (subject, key) = Name::read(after)?;
        Some(Self {
            issuer,
            subject,
            encoded_subject: after.get(..after.len() - key.len())?,
            validity: rest.get(..rest.len() - after.len())?,
        })
    }
}

/// An authority can also issue a certificate with its own name, for another key.
pub(crate) fn is_self_signed(certificate: &[u8]) -> bool {
    Names::of(certificate).is_some_and(|names| names.issuer == names.subject)
        && issuer_key_id(certificate).is_none_or(|id| key_id(certificate) == Some(id))
}

pub(crate) struct Issuers<'a>(Vec<(&'a CertificateDer<'static>, Names<'a>)>);

impl<'a> Issuers<'a> {
    pub(crate) fn among(certificates: impl Iterator<Item = &'a CertificateDer<'static>>) -> Self {
        Self(
            certificates
                .filter_map(|certificate| Some((certificate, Names::of(certificate)?)))
                .collect(),
        )
    }

    /// Returns the chain from the leaf to the root.
    pub(crate) fn chain(&self, leaf: &CertificateDer<'static>) -> Vec<CertificateDer<'static>> {
        let mut chain = vec![leaf.clone()];
        while let Some(issuer) = chain.last().and_then(|last| self.issuer_of(last))
            && !chain.contains(issuer)
            && chain.len() < CHAIN_MAX
        {
            chain.push(issuer.clone());
        }
        chain
    }

    /// An authority that is renewed with a new key usually keeps its name. As in Java, the key identifier then decides
    /// (`PKCS12KeyStore.findIssuer`).
    fn issuer_of(&self, certificate: &CertificateDer<'_>) -> Option<&'a CertificateDer<'static>> {
        let names = Names::of(certificate).filter(|names| names.issuer != names.subject)?;
        let mut candidates = self
            .0
            .iter()
            .filter(|(_, other)| other.subject == names.issuer)
            .map(|(issuer, _)| *issuer);
        let by_key =
            issuer_key_id(certificate).and_then(|id| candidates.clone().find(|it| key_id(it).as_ref() == Some(&id)));
        by_key.or_else(|| candidates.next())
    }
}

fn issuer_key_id(certificate: &[u8]) -> Option<OctetString> {
    let certificate = Certificate::from_der(certificate).ok()?;
    certificate
        .tbs_certificate()
        .get_extension::<AuthorityKeyIdentifier>()
        .ok()??
        .1
        .key_identifier
}

fn key_id(certificate: &[u8]) -> Option<OctetString> {
    let certificate = Certificate::from_der(certificate).ok()?;
    Some(
        certificate
            .tbs_certificate()
            .get_extension::<SubjectKeyIdentifier>()
            .ok()??
            .1
            .0,
    )
}
