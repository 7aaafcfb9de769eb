//! When the certificates of a listener expire. Needs neither a truststore nor a client certificate.

use std::io;
use std::net::IpAddr;
use std::sync::{Arc, LazyLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, OtherError, SignatureScheme};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use x509_cert::der::Decode;
use x509_cert::time::Validity;

use crate::kafka::io_errors::{from_io_error, from_tls_error};
use crate::kafka::response::Timestamp;
use crate::kafka::security::provider::provider;
use crate::kafka::security::stores::chains::{Names, is_self_signed};
use crate::kafka::{Error, ErrorKind};

/// The number of days that it takes to order and install a certificate.
pub const WARNING_DAYS: u64 = 14;
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// The earliest expiry in a chain of certificates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Expiry {
    At(Timestamp),
    /// A self-signed certificate only works if it is in the truststore, and then Java ignores its dates
    /// (`PKIXValidator.java`).
    Never,
}

impl Expiry {
    /// `None` if a certificate can't be parsed.
    pub fn of<'a>(chain: impl IntoIterator<Item = &'a CertificateDer<'a>>) -> Option<Self> {
        let issued = chain.into_iter().filter(|certificate| !is_self_signed(certificate));
        let ends: Vec<Timestamp> = issued
            .map(|certificate| not_after(certificate))
            .collect::<Option<_>>()?;
        Some(ends.into_iter().min().map_or(Self::Never, Self::At))
    }

    /// The time of the expiry, if it is less than this many days after `now`, or has passed.
    pub fn within(self, days: u64, now: Timestamp) -> Option<Timestamp> {
        match self {
            Self::At(end) if end.0 < now.0.saturating_add(days * DAY_MS) => Some(end),
            Self::At(_) | Self::Never => None,
        }
    }
}

fn not_after(certificate: &[u8]) -> Option<Timestamp> {
    let validity: Validity = Validity::from_der(Names::of(certificate)?.validity).ok()?;
    u64::try_from(validity.not_after.to_unix_duration().as_millis())
        .ok()
        .map(Timestamp)
}

/// Begins a handshake, and closes the connection as soon as the certificates have arrived. It sends no alert, because
/// Kafka would count that as a failed authentication (`Selector.java`).
pub(crate) async fn read(mut tcp: TcpStream, host: &str) -> Result<Expiry, Error> {
    let name = host
        .parse::<IpAddr>()
        .map(ServerName::from)
        .or_else(|_| ServerName::try_from(host.to_owned()));
    let name = name.map_err(|error| Error::new(ErrorKind::TlsWrongHostname, error.to_string()))?;
    let tls = CONFIG.clone().and_then(|config| ClientConnection::new(config, name));
    let mut tls = tls.map_err(|error| from_tls_error(&error))?;
    let mut buffer = vec![0; 4096];
    loop {
        let mut output = Vec::new();
        while tls.wants_write() {
            tls.write_tls(&mut output).map_err(|error| from_io_error(&error))?;
        }
        let mut input = exchange(&mut tcp, &output, &mut buffer)
            .await
            .map_err(|error| from_io_error(&error))?;
        while !input.is_empty() {
            if tls.read_tls(&mut input).map_err(|error| from_io_error(&error))? == 0 {
                return Err(from_io_error(&io::ErrorKind::UnexpectedEof.into()));
            }
            if let Err(error) = tls.process_new_packets() {
                return found_in(&error).ok_or_else(|| from_tls_error(&error));
            }
        }
    }
}

/// Returns at least one byte.
async fn exchange<'a>(tcp: &mut TcpStream, output: &[u8], buffer: &'a mut [u8]) -> io::Result<&'a [u8]> {
    tcp.write_all(output).await?;
    let count = tcp.read(buffer).await?;
    buffer
        .get(..count)
        .filter(|input| !input.is_empty())
        .ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
}

static CONFIG: LazyLock<Result<Arc<ClientConfig>, rustls::Error>> = LazyLock::new(|| {
    let builder = ClientConfig::builder_with_provider(Arc::new(provider()));
    let builder = builder.with_safe_default_protocol_versions()?.dangerous();
    Ok(Arc::new(
        builder
            .with_custom_certificate_verifier(Arc::new(RejectAll))
            .with_no_client_auth(),
    ))
});

/// Trusts no certificate, so the handshake never completes. Its error carries the dates.
#[derive(Debug)]
struct RejectAll;

#[derive(Debug, thiserror::Error)]
#[error("only the dates were needed")]
struct Found(Expiry);

fn found_in(error: &rustls::Error) -> Option<Expiry> {
    let rustls::Error::InvalidCertificate(CertificateError::Other(other)) = error else {
        return None;
    };
    other.0.downcast_ref().map(|Found(expiry)| *expiry)
}

impl ServerCertVerifier for RejectAll {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let expiry = Expiry::of(std::iter::once(end_entity).chain(intermediates));
        let expiry = expiry.ok_or(CertificateError::BadEncoding)?;
        Err(CertificateError::Other(OtherError(Arc::new(Found(expiry)))).into())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(CertificateError::BadSignature.into())
    }

    /// No signature is verified, so this includes a key that ring doesn't support.
    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let mut schemes = provider().signature_verification_algorithms.supported_schemes();
        schemes.push(SignatureScheme::ECDSA_NISTP521_SHA512);
        schemes
    }
}
