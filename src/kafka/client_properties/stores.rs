//! Creates the TLS configuration from `ssl.*` properties.

use crate::kafka::client_properties::notes::{PropertiesError, PropertiesResult, PropertyNotes, PropertyWarning};
use std::path::Path;
use std::sync::Arc;

use rustls::ClientConfig;

use crate::kafka::client_properties::{ClientProperties, resolve_path};
use crate::kafka::files::read_limited;
use crate::kafka::security::Secret;
use crate::kafka::security::expiry::Expiry;
use crate::kafka::security::stores::pem::has_pbes2_key;
use crate::kafka::security::tls::{Store, TlsConfigError, TlsSettings, client_config, open_stores};

const LOCATION_OF_TRUST: &str = "ssl.truststore.location";
const CERTIFICATES: &str = "ssl.truststore.certificates";
const LOCATION_OF_KEY: &str = "ssl.keystore.location";
const KEY: &str = "ssl.keystore.key";
const CHAIN: &str = "ssl.keystore.certificate.chain";
const TYPE_OF_TRUST: &str = "ssl.truststore.type";
const TYPE_OF_KEY: &str = "ssl.keystore.type";
const ALGORITHM: &str = "ssl.endpoint.identification.algorithm";
const PROTOCOL: &str = "ssl.protocol";
const ENABLED: &str = "ssl.enabled.protocols";
pub(crate) const NEVER_EMPTY: [&str; 12] = [
    TYPE_OF_KEY,
    TYPE_OF_TRUST,
    LOCATION_OF_TRUST,
    CERTIFICATES,
    LOCATION_OF_KEY,
    KEY,
    CHAIN,
    PROTOCOL,
    "ssl.provider",
    "ssl.keymanager.algorithm",
    "ssl.trustmanager.algorithm",
    "ssl.secure.random.implementation",
];

/// Without a truststore, the operating system's root certificates are trusted.
pub(crate) fn tls(properties: &ClientProperties, notes: &mut PropertyNotes) -> PropertiesResult<Arc<ClientConfig>> {
    properties.in_either_encoding("ssl.", notes, read_settings)
}

pub(crate) fn settings(properties: &ClientProperties, notes: &mut PropertyNotes) -> PropertiesResult<TlsSettings> {
    Ok(TlsSettings {
        truststore: truststore(properties)?,
        keystore: keystore(properties)?,
        verifies_hostname: verifies_hostname(properties, notes)?,
        enabled_protocols: enabled_protocols(properties)?,
        cipher_suites: properties.list("ssl.cipher.suites"),
        observations: notes.observations.clone(),
    })
}

fn read_settings(properties: &ClientProperties, notes: &mut PropertyNotes) -> PropertiesResult<Arc<ClientConfig>> {
    let settings = settings(properties, notes)?;
    let (config, warnings) =
        client_config(&settings).map_err(|error| refuse(properties, error.property, &error.why))?;
    for warning in warnings {
        properties.warn(
            PropertyWarning::TlsNotAsWritten,
            &format!("{}{warning}", properties.prefix),
            notes,
        );
    }
    Ok(Arc::new(config))
}

/// Why kraft-check can't open the stores of a node.
pub(crate) enum Unopened {
    /// Kafka can't open them either.
    Fault(PropertiesError),
    /// Java might open them.
    Limit(PropertiesError),
}

impl From<PropertiesError> for Unopened {
    fn from(error: PropertiesError) -> Self {
        Self::Fault(error)
    }
}

/// Opens both stores without the tolerance of [`tls`] (`DefaultSslEngineFactory.java`). Returns when the certificate of
/// the keystore expires.
pub(crate) fn open_as_java(properties: &ClientProperties) -> Result<Option<Expiry>, Unopened> {
    let truststore = truststore(properties)?;
    let keystore = keystore(properties)?;
    require_type_and_password(properties, "ssl.truststore", truststore.as_ref())?;
    require_type_and_password(properties, "ssl.keystore", keystore.as_ref())?;
    if keystore
        .as_ref()
        .is_some_and(|store| !store.is_pem() && store.password.is_none())
    {
        let reason = "needs ssl.keystore.password in the file";
        return Err(properties.refuse(LOCATION_OF_KEY, reason).into());
    }
    open_stores(truststore.as_ref(), keystore.as_ref()).map_err(|error| unopened(properties, &error))
}

/// Kafka doesn't take an empty value for the default. A type only matters for a store.
pub(crate) fn refuse_empty_values(properties: &ClientProperties) -> PropertiesResult<()> {
    let is_used = |name: &str| match name {
        TYPE_OF_KEY => properties.text(LOCATION_OF_KEY).or(properties.text(KEY)).is_some(),
        TYPE_OF_TRUST => properties
            .text(LOCATION_OF_TRUST)
            .or(properties.text(CERTIFICATES))
            .is_some(),
        _ => true,
    };
    match NEVER_EMPTY
        .into_iter()
        .find(|name| properties.text(name) == Some("") && is_used(name))
    {
        Some(name) => Err(properties.refuse(name, "must be removed, because an empty value isn't the default")),
        None => Ok(()),
    }
}

/// ZooKeeper's client has its own rules for types and passwords, so only the content of the stores counts.
pub(crate) fn open_for_zookeeper(properties: &ClientProperties) -> Result<Arc<ClientConfig>, Unopened> {
    let settings = settings(properties, &mut PropertyNotes::default())?;
    let (config, _) = client_config(&settings).map_err(|error| unopened(properties, &error))?;
    Ok(Arc::new(config))
}

fn unopened(properties: &ClientProperties, error: &TlsConfigError) -> Unopened {
    let refusal = refuse(properties, error.property, &error.why);
    if error.stops_kafka {
        Unopened::Fault(refusal)
    } else {
        Unopened::Limit(refusal)
    }
}

/// Fails if the version of Java decides whether Kafka can load the key.
pub(crate) fn require_key_for_any_java(properties: &ClientProperties) -> PropertiesResult<()> {
    if keystore(properties)?.as_ref().is_some_and(has_pbes2_key) {
        let reason = "not every Java can decrypt a PEM key with PBES2, so use a PKCS12 store";
        return Err(refuse(properties, LOCATION_OF_KEY, reason));
    }
    Ok(())
}

/// `prefix` is `ssl.keystore` or `ssl.truststore`.
fn require_type_and_password(
    properties: &ClientProperties,
    prefix: &str,
    store: Option<&Store>,
) -> PropertiesResult<()> {
    let [location, password, kind] = ["location", "password", "type"].map(|name| format!("{prefix}.{name}"));
    let has_password = properties.text(&password).is_some();
    match store.map(Store::is_pem) {
        None if has_password => Err(properties.refuse(&password, &format!("needs {location}"))),
        Some(true) if properties.get(&kind) != Some("PEM") => {
            Err(refuse(properties, &location, &format!("needs {kind}=PEM")))
        }
        Some(true) if has_password => Err(properties.refuse(&password, "must be removed, because the store is PEM")),
        Some(false) if properties.get(&kind).is_some_and(|it| it.eq_ignore_ascii_case("PEM")) => {
            Err(properties.refuse(&kind, "must be JKS or PKCS12"))
        }
        _ => Ok(()),
    }
}

/// Reports the property that is set: a store is either a file or inline PEM.
fn refuse(properties: &ClientProperties, property: &str, reason: &str) -> PropertiesError {
    let inline_property = match property {
        LOCATION_OF_TRUST => CERTIFICATES,
        LOCATION_OF_KEY => KEY,
        other => other,
    };
    match (properties.get(property), properties.get(inline_property)) {
        (None, Some(_)) => properties.refuse(inline_property, reason),
        (Some(file), _) if inline_property != property => properties.refuse(property, &format!("{file}: {reason}")),
        _ => properties.refuse(property, reason),
    }
}

pub(crate) fn truststore(properties: &ClientProperties) -> PropertiesResult<Option<Store>> {
    let password = secret(properties, "ssl.truststore.password");
    let declared = properties.get(TYPE_OF_TRUST).map(ToOwned::to_owned);
    let bytes = match (properties.get(CERTIFICATES), properties.get(LOCATION_OF_TRUST)) {
        (Some(_), Some(_)) => {
            return Err(properties.refuse(CERTIFICATES, "can't be combined with ssl.truststore.location"));
        }
        (Some(pem), None) => {
            inline(properties, CERTIFICATES, pem, declared.as_deref(), TYPE_OF_TRUST)?;
            pem.as_bytes().to_vec()
        }
        (None, Some(file)) => read(properties, LOCATION_OF_TRUST, file)?,
        (None, None) => return Ok(None),
    };
    Ok(Some(Store {
        bytes,
        declared,
        password,
        key_password: None,
    }))
}

fn keystore(properties: &ClientProperties) -> PropertiesResult<Option<Store>> {
    let password = secret(properties, "ssl.keystore.password");
    let key_password = secret(properties, "ssl.key.password");
    let declared = properties.get(TYPE_OF_KEY).map(ToOwned::to_owned);
    let bytes = match (
        properties.get(KEY),
        properties.get(CHAIN),
        properties.get(LOCATION_OF_KEY),
    ) {
        (Some(_), _, Some(_)) => {
            return Err(properties.refuse(KEY, "can't be combined with ssl.keystore.location"));
        }
        (_, Some(_), Some(_)) => {
            return Err(properties.refuse(CHAIN, "can't be combined with ssl.keystore.location"));
        }
        (Some(key), Some(chain), None) => {
            inline(properties, KEY, key, declared.as_deref(), TYPE_OF_KEY)?;
            inline(properties, CHAIN, chain, declared.as_deref(), TYPE_OF_KEY)?;
            format!("{key}\n{chain}\n").into_bytes()
        }
        (Some(_), None, None) => {
            return Err(properties.refuse(CHAIN, "required, because ssl.keystore.key is set"));
        }
        (None, Some(_), None) => {
            return Err(properties.refuse(KEY, "required, because ssl.keystore.certificate.chain is set"));
        }
        (None, None, Some(file)) => read(properties, LOCATION_OF_KEY, file)?,
        (None, None, None) => return Ok(None),
    };
    Ok(Some(Store {
        bytes,
        declared,
        password,
        key_password,
    }))
}

/// Kafka supports only PEM for inline certificates and keys.
fn inline(
    properties: &ClientProperties,
    key: &str,
    pem: &str,
    declared: Option<&str>,
    type_key: &str,
) -> PropertiesResult<()> {
    if !pem.contains("-----BEGIN ") {
        let is_path = pem.starts_with('/') || pem.contains('.');
        let location = type_key.replace(".type", ".location");
        let hint = if is_path {
            format!(". For a file, use {location}")
        } else {
            String::new()
        };
        let reason = format!("must be PEM that starts with -----BEGIN, with its lines joined by \\n{hint}");
        return Err(properties.refuse(key, &reason));
    }
    match declared {
        Some(declared) if !declared.eq_ignore_ascii_case("PEM") => {
            Err(properties.refuse(type_key, &format!("must be PEM if {key} is set, not '{declared}'")))
        }
        _ => Ok(()),
    }
}

fn read(properties: &ClientProperties, key: &str, file: &str) -> PropertiesResult<Vec<u8>> {
    let refuse = |reason: &str| properties.refuse(key, &format!("{file}: {reason}"));
    read_limited(&resolve_path(Path::new(file))).map_err(|reason| refuse(&reason))
}

/// For Kafka, an empty value is a password like any other.
fn secret(properties: &ClientProperties, key: &str) -> Option<Secret> {
    properties.text(key).map(Secret::new)
}

/// As in Kafka, an empty value disables hostname verification.
fn verifies_hostname(properties: &ClientProperties, notes: &mut PropertyNotes) -> PropertiesResult<bool> {
    match properties.text(ALGORITHM) {
        None => Ok(true),
        Some("") => {
            let message = format!(
                "host names aren't verified, because {}{ALGORITHM} is empty",
                properties.prefix
            );
            properties.warn(PropertyWarning::HostnameNotVerified, &message, notes);
            Ok(false)
        }
        Some(algorithm) if algorithm.eq_ignore_ascii_case("https") => Ok(true),
        Some(algorithm) => {
            let reason = format!("must be https, or empty to disable host name verification, not '{algorithm}'");
            Err(properties.refuse(ALGORITHM, &reason))
        }
    }
}

/// Applies `ssl.protocol` as the highest enabled version, as in Kafka.
fn enabled_protocols(properties: &ClientProperties) -> PropertiesResult<Option<Vec<String>>> {
    let enabled = properties.list(ENABLED);
    match properties.get(PROTOCOL) {
        // In Java, SSL is another name for TLS.
        None | Some("TLS" | "SSL" | "TLSv1.3") => Ok(enabled),
        Some("TLSv1.2") => {
            let enabled = enabled.unwrap_or_else(|| vec!["TLSv1.2".to_owned()]);
            let remaining: Vec<String> = enabled.into_iter().filter(|protocol| protocol != "TLSv1.3").collect();
            if remaining.is_empty() {
                return Err(properties.refuse(ENABLED, "must include TLSv1.2, because ssl.protocol is TLSv1.2"));
            }
            Ok(Some(remaining))
        }
        Some(other) => Err(properties.refuse(PROTOCOL, &format!("must be TLSv1.3 or TLSv1.2, not '{other}'"))),
    }
}
