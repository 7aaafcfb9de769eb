//! Creates a rustls client configuration from `ssl.*` settings. The only crypto provider is ring.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::digest::{SHA256, digest};
use rustls::client::WebPkiServerVerifier;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::CertificateDer;
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, RootCertStore, SupportedCipherSuite, SupportedProtocolVersion};

use crate::kafka::security::client_keys::ClientKeys;
use crate::kafka::security::expiry::Expiry;
use crate::kafka::security::observed::Observations;
use crate::kafka::security::provider::provider;
use crate::kafka::security::stores;
use crate::kafka::security::stores::{Contents, StoreError, StoreErrorSource, StorePurpose};
pub use crate::kafka::security::stores::{STORE_LIMIT, Store};
use crate::kafka::security::subject::subject;
use crate::kafka::security::verifier::Verifier;

const TRUSTSTORE: &str = "ssl.truststore.location";
const KEYSTORE: &str = "ssl.keystore.location";
const PROTOCOLS: &str = "ssl.enabled.protocols";
const CIPHERS: &str = "ssl.cipher.suites";

#[derive(Debug, Clone)]
pub struct TlsSettings {
    /// Defaults to the operating system's root certificates.
    pub truststore: Option<Store>,
    pub keystore: Option<Store>,
    /// If false, the certificate chain and validity are still verified.
    pub verifies_hostname: bool,
    /// `None` or empty enables `TLSv1.3` and `TLSv1.2`.
    pub enabled_protocols: Option<Vec<String>>,
    /// IANA names, as in Java. `None` or empty enables all cipher suites of ring.
    pub cipher_suites: Option<Vec<String>>,
    pub observations: Observations,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsConfigError {
    pub property: &'static str,
    /// One line without secrets, to be printed after the property.
    pub why: String,
    /// Whether Kafka is known to fail too. Any other error can be a limit of kraft-check.
    pub stops_kafka: bool,
}

/// Returns the configuration and warnings. Each warning is one line that starts with the property.
pub fn client_config(settings: &TlsSettings) -> Result<(ClientConfig, Vec<String>), TlsConfigError> {
    let mut warnings = Vec::new();
    let mut provider = provider();
    provider.cipher_suites = ciphers(settings.cipher_suites.as_deref(), provider.cipher_suites, &mut warnings)?;
    let provider = Arc::new(provider);
    let versions = versions(settings.enabled_protocols.as_deref(), &mut warnings)?;
    let verifier = verifier(settings, &provider, &mut warnings)?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&versions)
        .map_err(|_| {
            tls_error(
                CIPHERS,
                "must include a cipher suite of a version in ssl.enabled.protocols",
            )
        })?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let Some(keystore) = &settings.keystore else {
        return Ok((builder.with_no_client_auth(), warnings));
    };
    let to_config_error = |error: StoreError| blame(error, KEYSTORE, "ssl.keystore.password");
    let mut contents = stores::open(keystore, StorePurpose::Key).map_err(to_config_error)?;
    let keys = ClientKeys::of(&contents).map_err(|reason| tls_error(KEYSTORE, reason))?;
    if keys.has_several_users() {
        contents
            .warnings
            .push("has keys of several users, so each node gets the first one whose issuer it accepts".to_owned());
    }
    warnings.extend(
        contents
            .warnings
            .into_iter()
            .map(|warning| format!("{KEYSTORE}: {warning}")),
    );
    Ok((builder.with_client_cert_resolver(Arc::new(keys)), warnings))
}

pub(super) fn verifier(
    settings: &TlsSettings,
    provider: &Arc<CryptoProvider>,
    warnings: &mut Vec<String>,
) -> Result<Verifier, TlsConfigError> {
    let (chain, trusted) = trust(settings.truststore.as_ref(), provider, warnings)?;
    Ok(Verifier {
        chain,
        trusted,
        verifies_hostname: settings.verifies_hostname,
        observations: settings.observations.clone(),
    })
}

/// Returns when the certificate expires. `None` without a keystore, or if it has several keys.
pub(crate) fn open_stores(
    truststore: Option<&Store>,
    keystore: Option<&Store>,
) -> Result<Option<Expiry>, TlsConfigError> {
    truststore.map(|store| trusted(store, &mut Vec::new())).transpose()?;
    let Some(keystore) = keystore else { return Ok(None) };
    if keystore.is_pem() {
        stores::pem::require_key_for_kafka(keystore)
            .map_err(|error| blame(error, KEYSTORE, "ssl.keystore.password"))?;
    }
    let contents = stores::open(keystore, StorePurpose::Key);
    let contents = contents.map_err(|error| blame(error, KEYSTORE, "ssl.keystore.password"))?;
    match contents.keys.as_slice() {
        [] => Err(TlsConfigError {
            stops_kafka: true,
            ..tls_error(KEYSTORE, "contains no private key")
        }),
        keys if keys.len() == contents.unencrypted_keys => Err(TlsConfigError {
            stops_kafka: true,
            ..tls_error(
                KEYSTORE,
                "has no encrypted private key, so export it again without -keypbe NONE",
            )
        }),
        [_] => Ok(ClientKeys::of(&contents).ok().and_then(|keys| keys.expiry())),
        _ => Ok(None),
    }
}

fn tls_error(property: &'static str, reason: impl Into<String>) -> TlsConfigError {
    TlsConfigError {
        property,
        why: reason.into(),
        stops_kafka: false,
    }
}

fn blame(StoreError(source, reason): StoreError, location: &'static str, password: &'static str) -> TlsConfigError {
    let property = match source {
        StoreErrorSource::Contents | StoreErrorSource::Damage => location,
        StoreErrorSource::Password => password,
        StoreErrorSource::KeyPassword => "ssl.key.password",
    };
    TlsConfigError {
        property,
        why: reason,
        stops_kafka: source != StoreErrorSource::Contents,
    }
}

/// Returns the verifier of chains, and the truststore's certificates, which are trusted without a chain.
fn trust(
    truststore: Option<&Store>,
    provider: &Arc<CryptoProvider>,
    warnings: &mut Vec<String>,
) -> Result<(Arc<WebPkiServerVerifier>, HashSet<CertificateDer<'static>>), TlsConfigError> {
    let certificates = match truststore {
        Some(store) => trusted(store, warnings)?,
        None => rustls_native_certs::load_native_certs().certs,
    };
    let mut roots = RootCertStore::empty();
    let distinct_certificates: HashSet<CertificateDer> = certificates.into_iter().collect();
    let (_, unreadable_count) = roots.add_parsable_certificates(distinct_certificates.iter().cloned());
    if roots.is_empty() {
        let reason = if truststore.is_none() {
            "required, because this system has no root certificates (package ca-certificates)"
        } else if unreadable_count > 0 {
            "contains no valid certificate"
        } else {
            "contains no certificate"
        };
        return Err(tls_error(TRUSTSTORE, reason));
    }
    if truststore.is_some() && unreadable_count > 0 {
        warnings.push(format!(
            "{TRUSTSTORE}: ignored invalid certificates ({unreadable_count})"
        ));
    }
    let chain = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(provider)).build();
    let chain = chain.map_err(|error| tls_error(TRUSTSTORE, error.to_string()))?;
    Ok((
        chain,
        if truststore.is_some() {
            distinct_certificates
        } else {
            HashSet::new()
        },
    ))
}

/// The subjects in a truststore, by a digest of their names and keys. A renewed certificate keeps both.
pub(crate) fn authorities(truststore: &Store) -> Option<BTreeMap<String, String>> {
    let describe = |certificate: &CertificateDer<'_>| {
        let mut roots = RootCertStore::empty();
        roots.add(certificate.clone()).ok()?;
        let root = roots.roots.first()?;
        let key = digest(&SHA256, &[&*root.subject, &*root.subject_public_key_info].concat());
        let name = subject(certificate).unwrap_or_else(|| "an authority without a name".to_owned());
        Some((STANDARD.encode(key), name))
    };
    trusted(truststore, &mut Vec::new())
        .ok()?
        .iter()
        .map(describe)
        .collect()
}

fn trusted(store: &Store, warnings: &mut Vec<String>) -> Result<Vec<CertificateDer<'static>>, TlsConfigError> {
    let to_config_error = |error| blame(error, TRUSTSTORE, "ssl.truststore.password");
    let Contents {
        trusted,
        others,
        own,
        warnings: store_warnings,
        ..
    } = stores::open(store, StorePurpose::Trust).map_err(to_config_error)?;
    warnings.extend(
        store_warnings
            .into_iter()
            .map(|warning| format!("{TRUSTSTORE}: {warning}")),
    );
    // Java also trusts the certificate of each private key.
    if !trusted.is_empty() || others.iter().all(|other| own.contains(other)) {
        return Ok([trusted, own].concat());
    }
    // By default, `openssl pkcs12` doesn't mark certificates as trusted.
    let by_java = if own.is_empty() {
        "Java would trust none"
    } else {
        "Java trusts only that of the private key"
    };
    warnings.push(format!(
        "{TRUSTSTORE}: no certificate is marked as trusted, so {by_java}, but kraft-check trusts all"
    ));
    Ok(others)
}

fn versions(
    enabled: Option<&[String]>,
    warnings: &mut Vec<String>,
) -> Result<Vec<&'static SupportedProtocolVersion>, TlsConfigError> {
    let Some(enabled) = enabled.filter(|enabled| !enabled.is_empty()) else {
        return Ok(vec![&TLS13, &TLS12]);
    };
    let mut versions = Vec::new();
    let mut unsupported = Vec::new();
    for name in enabled {
        match name.trim() {
            "TLSv1.3" => versions.push(&TLS13),
            "TLSv1.2" => versions.push(&TLS12),
            other => unsupported.push(escaped(other)),
        }
    }
    if versions.is_empty() {
        let reason = format!("must include TLSv1.3 or TLSv1.2, not only {}", unsupported.join(", "));
        return Err(tls_error(PROTOCOLS, reason));
    }
    if !unsupported.is_empty() {
        warnings.push(format!(
            "{PROTOCOLS}: ignored unsupported values ({})",
            unsupported.join(", ")
        ));
    }
    Ok(versions)
}

fn ciphers(
    configured: Option<&[String]>,
    supported: Vec<SupportedCipherSuite>,
    warnings: &mut Vec<String>,
) -> Result<Vec<SupportedCipherSuite>, TlsConfigError> {
    let Some(configured) = configured.filter(|configured| !configured.is_empty()) else {
        return Ok(supported);
    };
    let mut suites = Vec::new();
    let mut unsupported = Vec::new();
    for name in configured {
        // For TLS 1.3, rustls uses the prefix TLS13_ where IANA and Java use TLS_.
        let is_named = |suite: &&SupportedCipherSuite| {
            suite
                .suite()
                .as_str()
                .is_some_and(|suite_name| suite_name.replace("TLS13_", "TLS_") == name.trim())
        };
        match supported.iter().find(is_named) {
            Some(suite) => suites.push(*suite),
            None => unsupported.push(escaped(name)),
        }
    }
    let names = unsupported.iter().take(5).cloned().collect::<Vec<_>>().join(", ");
    let more = unsupported.len().checked_sub(5).filter(|more| *more > 0);
    let names = more.map_or_else(|| names.clone(), |more| format!("{names} and {more} more"));
    if suites.is_empty() {
        let reason = format!("must include a suite with AES-GCM or ChaCha20 (and ECDHE in TLS 1.2), not only {names}");
        return Err(tls_error(CIPHERS, reason));
    }
    if !unsupported.is_empty() {
        warnings.push(format!("{CIPHERS}: ignored unsupported values ({names})"));
    }
    Ok(suites)
}

fn escaped(name: &str) -> String {
    name.trim().chars().flat_map(char::escape_debug).take(60).collect()
}
