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

use crate::kafka::security::early_certificates::{Version1, common_name, is_name_of};
use crate::kafka::security::observed::{Observation, Observations};

/// Adds the issuer's name, which rustls doesn't report.
#[derive(Debug, thiserror::Error)]
#[error("issued by {}", issuer.as_deref().unwrap_or("an unknown issuer"))]
pub struct UntrustedIssuer {
    /// Distinguished name, escaped, at most 200 characters. `None` if the certificate can't be parsed.
    pub issuer: Option<String>,
    pub is_self_signed: bool,
}

const NAME_MAX: usize = 200;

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
    /// Verifies everything except the name, which webpki compares last.
    fn verify_chain(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<(), Error> {
        match self.chain.verify_server_cert(end_entity, intermediates, server_name, ocsp_response, now) {
            Ok(_)
            | Err(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) => Ok(()),
            Err(error) => Err(with_issuer(error, intermediates.last().unwrap_or(end_entity))),
        }
    }

    fn verify_name(&self, end_entity: &CertificateDer<'_>, server_name: &ServerName<'_>) -> Result<(), Error> {
        if !self.verifies_hostname {
            return Ok(());
        }
        if let ServerName::DnsName(host) = server_name
            && let Some(name) = common_name(end_entity)
        {
            if is_name_of(&name, host) {
                self.observations.add(Observation::CommonNameUsed(host.as_ref().to_owned()));
                return Ok(());
            }
            let expected = server_name.to_owned();
            return Err(CertificateError::NotValidForNameContext { expected, presented: vec![name] }.into());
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
        let is_trusted = self.trusted.contains(end_entity);
        if !is_trusted && let Some(certificate) = Version1::of(end_entity) {
            certificate.verify(&self.trusted, now).map_err(|error| with_issuer(error, end_entity))?;
        } else if !is_trusted {
            self.verify_chain(end_entity, intermediates, server_name, ocsp_response, now)?;
        }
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
            Some(version_1) => {
                version_1.verify_handshake(message, dss, false).map(|()| HandshakeSignatureValid::assertion())
            }
            None => self.chain.verify_tls12_signature(message, cert, dss),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match Version1::of(cert) {
            Some(version_1) => {
                version_1.verify_handshake(message, dss, true).map(|()| HandshakeSignatureValid::assertion())
            }
            None => self.chain.verify_tls13_signature(message, cert, dss),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chain.supported_verify_schemes()
    }
}

fn with_issuer(error: Error, last: &CertificateDer<'_>) -> Error {
    match error {
        Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
            CertificateError::Other(OtherError(Arc::new(untrusted(last)))).into()
        }
        error => error,
    }
}

/// Reports the issuer of the last certificate in the chain, which is the missing authority.
fn untrusted(last: &CertificateDer<'_>) -> UntrustedIssuer {
    match Certificate::from_der(last) {
        Ok(certificate) => {
            let certificate = certificate.tbs_certificate();
            let issuer = certificate.issuer().iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
            UntrustedIssuer {
                issuer: Some(issuer.chars().flat_map(char::escape_debug).take(NAME_MAX).collect()),
                is_self_signed: certificate.issuer() == certificate.subject(),
            }
        }
        Err(_) => UntrustedIssuer { issuer: None, is_self_signed: false },
    }
}
