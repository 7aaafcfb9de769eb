//! Converts socket and TLS errors.
//!
//! In TLS 1.3, the peer verifies our certificate after our handshake, so TLS can also fail on the first read.

use std::io;
use std::time::Duration;

use rustix::io::Errno;
use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, InvalidMessage};

use crate::kafka::security::early_certificates::OnlyJava;
use crate::kafka::security::verifier::{ShortKey, UntrustedIssuer};
use crate::kafka::{Error, ErrorKind};
use crate::text::time::instant;

const NAMES_MAX: usize = 5;

pub(crate) fn from_io_error(error: &io::Error) -> Error {
    if let Some(error) = find_tls_error(error) {
        return from_tls_error(error);
    }
    if is_exhaustion(error) {
        return Error::new(
            ErrorKind::HostExhausted,
            format!("this host can't open a connection: {error}"),
        );
    }
    match error.kind() {
        io::ErrorKind::ConnectionRefused => Error::new(ErrorKind::Refused, "connection refused"),
        io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => Error::new(
            ErrorKind::Closed,
            "the connection was closed before the response was complete",
        ),
        io::ErrorKind::HostUnreachable => Error::new(ErrorKind::Unreachable, "no route to host"),
        io::ErrorKind::NetworkUnreachable => Error::new(ErrorKind::Unreachable, "network unreachable"),
        _ => Error::new(ErrorKind::Unreachable, error.to_string()),
    }
}

fn is_exhaustion(error: &io::Error) -> bool {
    let errno = Errno::from_io_error(error);
    matches!(errno, Some(Errno::MFILE | Errno::NFILE | Errno::NOBUFS | Errno::NOMEM))
}

/// The peer closed the connection during the handshake, without a TLS alert.
pub(crate) fn not_tls() -> Error {
    Error::new(
        ErrorKind::TlsNotSpoken,
        "the port doesn't seem to speak TLS, but kraft-check connects with TLS",
    )
}

/// Finds the rustls error at any depth. reqwest wraps it several times.
pub(crate) fn find_tls_error(error: &io::Error) -> Option<&rustls::Error> {
    let mut cause: Option<&(dyn std::error::Error + 'static)> = error.get_ref().map(|inner| inner as _);
    while let Some(inner) = cause {
        if let Some(error) = inner.downcast_ref() {
            return Some(error);
        }
        // `io::Error::source` skips the wrapped error and returns the source of that error.
        cause = match inner.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
            Some(wrapped) => Some(wrapped),
            None => inner.source(),
        };
    }
    None
}

pub(crate) fn from_tls_error(error: &rustls::Error) -> Error {
    match error {
        rustls::Error::InvalidCertificate(error) => from_certificate_error(error),
        rustls::Error::AlertReceived(alert) => from_alert(*alert),
        rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType | InvalidMessage::UnknownProtocolVersion) => {
            Error::new(
                ErrorKind::TlsNotSpoken,
                "the port doesn't speak TLS, but kraft-check connects with TLS",
            )
        }
        rustls::Error::PeerIncompatible(rustls::PeerIncompatible::NoCertificateRequestSignatureSchemesInCommon) => {
            Error::new(
                ErrorKind::TlsUnsupportedKey,
                "the server and kraft-check have no common signature algorithm",
            )
        }
        // These messages come from rustls and contain no text from the peer.
        other => Error::new(ErrorKind::TlsFailed, format!("the TLS handshake failed ({other})")),
    }
}

fn from_certificate_error(error: &CertificateError) -> Error {
    match error {
        CertificateError::ExpiredContext { not_after, .. } => {
            let message = format!("the certificate, or one in its chain, expired at {}", time(*not_after));
            Error::new(ErrorKind::TlsExpired, message)
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            let message = format!(
                "the certificate, or one in its chain, isn't valid before {}",
                time(*not_before)
            );
            Error::new(ErrorKind::TlsExpired, message)
        }
        CertificateError::Expired => {
            Error::new(ErrorKind::TlsExpired, "the certificate has an invalid validity period")
        }
        CertificateError::NotValidForNameContext { expected, presented } => {
            let message = format!(
                "the certificate isn't valid for {} ({})",
                expected.to_str(),
                names(presented)
            );
            Error::new(ErrorKind::TlsWrongHostname, message)
        }
        // The issuer has a trusted name but another key, for example because the CA was recreated.
        CertificateError::BadSignature => Error::new(
            ErrorKind::TlsUnknownIssuer,
            "the certificate's issuer has the name of a trusted one, but another key",
        ),
        CertificateError::UnknownIssuer => {
            Error::new(ErrorKind::TlsUnknownIssuer, "the certificate's issuer isn't trusted")
        }
        CertificateError::UnsupportedSignatureAlgorithmContext {
            signature_algorithm_id: signature,
            ..
        } => unsupported(signature, &[]),
        CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext {
            signature_algorithm_id: signature,
            public_key_algorithm_id: key,
        } => unsupported(signature, key),
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => Error::new(
            ErrorKind::TlsFailed,
            "the certificate isn't for servers (extendedKeyUsage has no serverAuth)",
        ),
        CertificateError::Other(other) => from_other_error(other),
        other => Error::new(
            ErrorKind::TlsFailed,
            format!("the certificate can't be verified ({other})"),
        ),
    }
}

/// Errors of our own verifier, and webpki errors that only their text identifies.
fn from_other_error(other: &rustls::OtherError) -> Error {
    if let Some(UntrustedIssuer { issuer, is_self_signed }) = other.0.downcast_ref() {
        let issuer = issuer.as_deref().unwrap_or("an unknown issuer");
        let message = if *is_self_signed {
            format!("the certificate is self-signed by {issuer}, which isn't trusted")
        } else {
            format!("the certificate is issued by {issuer}, which isn't trusted")
        };
        return Error::new(ErrorKind::TlsUnknownIssuer, message);
    }
    if let Some(key) = other.0.downcast_ref::<ShortKey>() {
        return Error::new(ErrorKind::TlsUnsupportedKey, key.to_string());
    }
    if let Some(limit) = other.0.downcast_ref::<OnlyJava>() {
        return Error::new(ErrorKind::TlsUnsupportedKey, limit.to_string());
    }
    match other.0.to_string().as_str() {
        "CaUsedAsEndEntity" => Error::new(
            ErrorKind::TlsCaAsServer,
            "the certificate belongs to a certificate authority (CA:TRUE), not to a server",
        ),
        "UnsupportedCertVersion" => Error::new(
            ErrorKind::TlsFailed,
            "the certificate has X.509 version 1, but version 3 with subjectAltName is required",
        ),
        text => {
            let text: String = text.chars().flat_map(char::escape_debug).take(80).collect();
            Error::new(
                ErrorKind::TlsFailed,
                format!("the certificate can't be verified ({text})"),
            )
        }
    }
}

/// Recognizes unsupported signatures and keys by their DER object identifiers.
fn unsupported(signature: &[u8], key: &[u8]) -> Error {
    const KINDS: [(&[u8], &str); 7] = [
        (&[0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x38, 0x04], "with a DSA key"),
        (
            &[0x06, 0x09, 0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x03, 0x02],
            "with a DSA key",
        ),
        (&[0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x23], "with a P-521 key"),
        (
            &[0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x05],
            "with SHA-1",
        ),
        (&[0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x01], "with SHA-1"),
        (
            &[0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x04],
            "with ECDSA and SHA-512 (usual for P-521)",
        ),
        (
            &[0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x04],
            "with MD5",
        ),
    ];
    let has_oid = |oid: &[u8]| {
        [key, signature]
            .iter()
            .any(|id| id.windows(oid.len()).any(|window| window == oid))
    };
    let method = KINDS
        .iter()
        .find(|(oid, _)| has_oid(oid))
        .map_or("with an algorithm", |(_, method)| method);
    Error::new(
        ErrorKind::TlsUnsupportedKey,
        format!("the certificate is signed {method}, which kraft-check doesn't support"),
    )
}

fn from_alert(alert: AlertDescription) -> Error {
    let name = name(alert);
    match alert {
        AlertDescription::BadCertificate
        | AlertDescription::UnsupportedCertificate
        | AlertDescription::CertificateRevoked
        | AlertDescription::CertificateExpired
        | AlertDescription::CertificateUnknown
        | AlertDescription::UnknownCA
        | AlertDescription::AccessDenied
        | AlertDescription::CertificateRequired => Error::new(ErrorKind::TlsClientRefused, format!("TLS alert {name}")),
        _ => Error::new(
            ErrorKind::TlsAlert,
            format!("the server ended the TLS handshake with alert {name}"),
        ),
    }
}

/// Name from RFC 8446, section 6, for example `handshake_failure` for `HandshakeFailure`.
fn name(alert: AlertDescription) -> String {
    let Some(name) = alert.as_str() else {
        return u8::from(alert).to_string();
    };
    let mut snake_case = String::new();
    let mut previous = 'A';
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && previous.is_ascii_lowercase() {
            snake_case.push('_');
        }
        snake_case.push(letter.to_ascii_lowercase());
        previous = letter;
    }
    snake_case
}

/// webpki formats a name as `DnsName("b1.example")`. Only `b1.example` is kept, without control characters.
fn names(presented: &[String]) -> String {
    let extract = |name: &String| {
        let inner = name
            .split_once('(')
            .and_then(|(_, rest)| rest.strip_suffix(')'))
            .unwrap_or(name);
        inner
            .trim_matches('"')
            .chars()
            .filter(|c| !c.is_control())
            .take(100)
            .collect::<String>()
    };
    let names: Vec<String> = presented.iter().take(NAMES_MAX).map(extract).collect();
    match presented.len().checked_sub(NAMES_MAX) {
        _ if presented.is_empty() => "it has no subjectAltName".to_owned(),
        None | Some(0) => format!("only for {}", names.join(", ")),
        Some(omitted) => format!("only for {} and {omitted} more", names.join(", ")),
    }
}

fn time(time: UnixTime) -> String {
    format!("{:.0}", instant(Duration::from_secs(time.as_secs())))
}
