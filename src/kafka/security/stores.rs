//! Opens truststores and keystores.
//! The content determines the format: since Java 9, `keytool` writes PKCS#12 even to `.jks` files.

mod ber;
pub(crate) mod chains;
pub mod der;
pub mod jks;
mod passwords;
pub mod pem;
pub mod pkcs12;

use std::fmt;

use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use strum::IntoStaticStr;

use crate::kafka::security::Secret;
use crate::kafka::security::secret::MASK;
use crate::kafka::security::stores::chains::Names;
use crate::kafka::security::stores::passwords::ROUNDS_MAX;

/// The maximum size of a store, in bytes. The root certificates of an operating system have about 250,000.
pub const STORE_LIMIT: u64 = 1024 * 1024;

const ENTRIES_MAX: usize = 5_000;

/// The integer 3. It follows the first tag and length, which have at most 6 bytes.
const PKCS12_VERSION: &[u8] = &[der::INTEGER, 1, 3];

#[derive(Clone)]
pub struct Store {
    /// The content of the store, at most [`STORE_LIMIT`] bytes. Inline PEM properties are concatenated.
    pub bytes: Vec<u8>,
    /// `ssl.truststore.type` or `ssl.keystore.type`.
    pub declared: Option<String>,
    pub password: Option<Secret>,
    /// Defaults to the store's password.
    pub key_password: Option<Secret>,
}

impl Store {
    pub(crate) fn is_pem(&self) -> bool {
        Format::of(&self.bytes) == Some(Format::Pem)
    }

    /// As in Kafka, only one password is tried.
    fn password_of_key(&self) -> &str {
        let password = self.key_password.as_ref().or(self.password.as_ref());
        password.map_or_default(Secret::expose)
    }

    /// The error for a private key in a JKS or PKCS12 store that no password unlocks.
    fn wrong_key_password(&self) -> StoreError {
        let (source, message) = match (&self.key_password, &self.password) {
            (Some(_), _) => (StoreErrorSource::KeyPassword, "wrong password for the private key"),
            (None, Some(_)) => (
                StoreErrorSource::Password,
                "wrong password for the private key, so correct it or set ssl.key.password",
            ),
            (None, None) => (
                StoreErrorSource::Password,
                "required, because the private key is encrypted",
            ),
        };
        StoreError(source, message.to_owned())
    }
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The bytes can contain an unencrypted private key.
        f.debug_struct("Store")
            .field("bytes", &MASK)
            .field("declared", &self.declared)
            .finish_non_exhaustive()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StoreErrorSource {
    /// kraft-check can't read the store, but Java might.
    Contents,
    /// Kafka can't read the store either.
    Damage,
    Password,
    KeyPassword,
}

/// The message has one line and contains no secret.
#[derive(Debug)]
pub(crate) struct StoreError(pub(crate) StoreErrorSource, pub(crate) String);

/// Creates an error that isn't about a password.
fn unusable(message: impl Into<String>) -> StoreError {
    StoreError(StoreErrorSource::Contents, message.into())
}

/// Like [`unusable`], if Kafka is known to fail too.
fn broken(message: impl Into<String>) -> StoreError {
    StoreError(StoreErrorSource::Damage, message.into())
}

fn too_many_rounds() -> StoreError {
    unusable(format!(
        "needs more than {ROUNDS_MAX} key derivation rounds, so export it again with fewer"
    ))
}

#[derive(Default)]
pub(crate) struct Contents {
    pub(crate) trusted: Vec<CertificateDer<'static>>,
    /// Certificates that aren't marked as trusted.
    pub(crate) others: Vec<CertificateDer<'static>>,
    /// Private keys with their certificate chains. The leaf comes first if the store defines an order.
    pub(crate) keys: Vec<(PrivateKeyDer<'static>, Vec<CertificateDer<'static>>)>,
    /// How many of the keys Java ignores, because a PKCS12 store has them without encryption.
    pub(crate) unencrypted_keys: usize,
    /// In a truststore, the certificate of each private key.
    pub(crate) own: Vec<CertificateDer<'static>>,
    pub(crate) warnings: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "UPPERCASE")]
enum Format {
    Jks,
    Jceks,
    Pkcs12,
    Pem,
    Der,
    Bcfks,
}

impl Format {
    fn of(bytes: &[u8]) -> Option<Self> {
        match bytes {
            [0xfe, 0xed, 0xfe, 0xed, ..] => Some(Self::Jks),
            [0xce, 0xce, 0xce, 0xce, ..] => Some(Self::Jceks),
            [der::SEQUENCE, ..]
                if bytes
                    .windows(PKCS12_VERSION.len())
                    .take(7)
                    .any(|it| it == PKCS12_VERSION) =>
            {
                Some(Self::Pkcs12)
            }
            // PEM files can start with other text, also with the digit 0, which is the tag of a sequence.
            _ if bytes
                .windows(pem::BEGIN.len())
                .any(|window| window == pem::BEGIN.as_bytes()) =>
            {
                Some(Self::Pem)
            }
            _ if Names::of(bytes).is_some() => Some(Self::Der),
            _ if is_bcfks(bytes) => Some(Self::Bcfks),
            [der::SEQUENCE, ..] => Some(Self::Pkcs12),
            _ => None,
        }
    }

    fn name(self) -> &'static str {
        self.into()
    }

    /// Java opens JKS and PKCS12 stores even if the other of the two types is declared.
    fn is_declared_by(self, declared: &str) -> bool {
        let keystores = [Self::Jks, Self::Pkcs12];
        let is_declared = |format: &Self| format.name().eq_ignore_ascii_case(declared.trim());
        is_declared(&self) || keystores.contains(&self) && keystores.iter().any(is_declared)
    }
}

/// The format of Bouncy Castle's FIPS provider starts with three nested sequences, and then the identifier of its
/// cipher.
fn is_bcfks(bytes: &[u8]) -> bool {
    let algorithm = (0..3).try_fold(bytes, |bytes, _| Some(der::read(bytes, der::SEQUENCE)?.0));
    algorithm.is_some_and(|algorithm| algorithm.first() == Some(&der::OID))
}

/// Private keys in truststores aren't decrypted, so they need no password.
pub(crate) fn open(store: &Store, purpose: StorePurpose) -> Result<Contents, StoreError> {
    if store.bytes.len() as u64 > STORE_LIMIT {
        let message = format!("has {} bytes, more than the limit of {STORE_LIMIT}", store.bytes.len());
        return Err(unusable(message));
    }
    let Some(format) = Format::of(&store.bytes) else {
        return Err(broken("isn't a JKS, PKCS12 or PEM file"));
    };
    let mut contents = match format {
        Format::Jks => jks::open(store, purpose),
        Format::Jceks => Err(unusable(format!("is a JCEKS store, so {CONVERT}"))),
        Format::Pkcs12 => pkcs12::open(store, purpose),
        Format::Der => Err(broken(
            "is a DER certificate, so convert it with openssl x509 -inform der -in FILE -out FILE.pem",
        )),
        Format::Bcfks => Err(unusable(format!("is a BCFKS store, so {CONVERT} {BCFKS_OPTIONS}"))),
        Format::Pem => pem::open(store, purpose),
    }?;
    if let Some(declared) = store
        .declared
        .as_deref()
        .filter(|declared| !format.is_declared_by(declared))
    {
        let declared: String = declared.chars().filter(|c| !c.is_control()).take(20).collect();
        contents.warnings.push(format!(
            "is read as {}, although its type is set to {declared}",
            format.name()
        ));
    }
    Ok(contents)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StorePurpose {
    Trust,
    Key,
}

const CONVERT: &str = "convert it with keytool -importkeystore -srckeystore STORE -destkeystore \
    STORE.p12 -deststoretype PKCS12";
const BCFKS_OPTIONS: &str = "-srcstoretype BCFKS -providerpath BC_FIPS_JAR -providerclass \
    org.bouncycastle.jcajce.provider.BouncyCastleFipsProvider";
