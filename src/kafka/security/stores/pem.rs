//! Certificates and private keys in PEM.
//! As in Kafka, line breaks are optional: a property can contain a certificate in one line.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use pkcs8::EncryptedPrivateKeyInfoRef;
use pkcs8::pkcs5::EncryptionScheme;
use pkcs8::pkcs5::pbes2::Kdf;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs1KeyDer, PrivatePkcs8KeyDer, PrivateSec1KeyDer};

use crate::kafka::security::stores::pkcs12::Pkcs12Error;
use crate::kafka::security::stores::{
    Contents, ENTRIES_MAX, Store, StoreError, StoreErrorSource, StorePurpose, pkcs12, unusable,
};

pub(crate) const BEGIN: &str = "-----BEGIN ";

/// More than a thousand times OpenSSL's default.
const ITERATIONS_MAX: u32 = 5_000_000;
/// In bytes. Twice OpenSSL's default.
const SCRYPT_MEMORY_MAX: u64 = 32 * 1024 * 1024;

const CONVERT: &str = "convert it with openssl pkcs8 -topk8 -v2 aes-256-cbc -in KEY -out NEW";

pub(crate) fn open(store: &Store, purpose: StorePurpose) -> Result<Contents, StoreError> {
    let mut contents = Contents::default();
    let text = String::from_utf8_lossy(&store.bytes);
    let mut rest = text.as_ref();
    let mut count = 0;
    while let Some((_, after)) = rest.split_once(BEGIN) {
        let section = Section::of(after).ok_or_else(|| damaged("incomplete section"))?;
        rest = section.after;
        count += 1;
        if count > ENTRIES_MAX {
            return Err(damaged(&format!("more than {ENTRIES_MAX} sections")));
        }
        match section.label {
            "CERTIFICATE" | "X509 CERTIFICATE" | "TRUSTED CERTIFICATE" => match section.bytes() {
                Some(bytes) if purpose == StorePurpose::Trust => contents.trusted.push(bytes.into()),
                Some(bytes) => contents.others.push(bytes.into()),
                None if purpose == StorePurpose::Key => return Err(damaged("a certificate isn't base64")),
                // An empty certificate is counted as unreadable when the truststore is evaluated.
                None => contents.trusted.push(CertificateDer::from(Vec::new())),
            },
            label if label.ends_with("PRIVATE KEY") && purpose == StorePurpose::Key => {
                contents.keys.push((key(&section, store)?, Vec::new()));
            }
            // Public keys, curve parameters and revocation lists aren't needed.
            _ => {}
        }
    }
    Ok(contents)
}

struct Section<'a> {
    label: &'a str,
    body: &'a str,
    after: &'a str,
}

impl<'a> Section<'a> {
    fn of(text: &'a str) -> Option<Self> {
        let (label, rest) = text.split_once("-----")?;
        let (body, rest) = rest.split_once("-----END ")?;
        let (end, after) = rest.split_once("-----")?;
        (label == end).then_some(Self { label, body, after })
    }

    fn bytes(&self) -> Option<Vec<u8>> {
        let base64: String = self.body.split_ascii_whitespace().collect();
        STANDARD.decode(base64).ok().filter(|bytes| !bytes.is_empty())
    }
}

fn damaged(problem: &str) -> StoreError {
    unusable(format!("isn't valid PEM ({problem})"))
}

fn key(section: &Section, store: &Store) -> Result<PrivateKeyDer<'static>, StoreError> {
    // OpenSSL's encryption before PKCS#8, with a Proc-Type header.
    if section.body.contains("ENCRYPTED") {
        let message = format!("has a private key with unsupported encryption (Proc-Type), so {CONVERT}");
        return Err(unusable(message));
    }
    let bytes = section.bytes().ok_or_else(|| damaged("the private key isn't base64"))?;
    match section.label {
        "PRIVATE KEY" => Ok(PrivatePkcs8KeyDer::from(bytes).into()),
        "RSA PRIVATE KEY" => Ok(PrivatePkcs1KeyDer::from(bytes).into()),
        "EC PRIVATE KEY" => Ok(PrivateSec1KeyDer::from(bytes).into()),
        "ENCRYPTED PRIVATE KEY" => decrypted(&bytes, store),
        _ => Err(unusable(format!("has a private key of an unsupported type, so {CONVERT}"))),
    }
}

fn decrypted(bytes: &[u8], store: &Store) -> Result<PrivateKeyDer<'static>, StoreError> {
    let Some(password) = store.key_password() else {
        let message = "required, because the private key is encrypted".to_owned();
        return Err(StoreError(StoreErrorSource::KeyPassword, message));
    };
    let unreadable = |reason: &str| unusable(format!("has a private key with {reason}, so {CONVERT}"));
    let source = if store.key_password.is_some() { StoreErrorSource::KeyPassword } else { StoreErrorSource::Password };
    let Ok(info) = EncryptedPrivateKeyInfoRef::try_from(bytes) else {
        // PKCS#12 encryption, for example from `openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES`.
        // Java 17 and earlier can't open any other encryption, so keystores of Kafka 3 use it.
        return pkcs12::key(bytes, password.expose()).map(Into::into).map_err(|error| match error {
            Pkcs12Error::Unsupported => unreadable("unsupported encryption"),
            _ if !uses_pkcs12_encryption(bytes) => unreadable("unsupported encryption"),
            // A wrong password decrypts the key to random bytes, which can cause any error.
            _ => StoreError(source, "wrong password for the private key".to_owned()),
        });
    };
    match &info.encryption_algorithm {
        EncryptionScheme::Pbes2(parameters) if !is_bounded(&parameters.kdf) => {
            return Err(unreadable("too many key derivation rounds"));
        }
        EncryptionScheme::Pbes2(_) => {}
        _ => return Err(unreadable("unsupported PBES1 encryption")),
    }
    let key = info.decrypt(password.expose()).map_err(|error| match error {
        pkcs8::Error::EncryptedPrivateKey(pkcs8::pkcs5::Error::UnsupportedAlgorithm { .. }) => {
            unreadable("an unsupported cipher")
        }
        _ => StoreError(source, "wrong password for the private key".to_owned()),
    })?;
    Ok(PrivatePkcs8KeyDer::from(key.as_bytes().to_vec()).into())
}

/// Searches for the OID prefix of PKCS#12 encryption schemes (`pkcs-12PbeIds`, RFC 7292).
fn uses_pkcs12_encryption(key: &[u8]) -> bool {
    let oid_prefix: &[u8] = &[0x06, 0x0a, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x0c, 0x01];
    key.windows(oid_prefix.len()).any(|window| window == oid_prefix)
}

fn is_bounded(kdf: &Kdf) -> bool {
    match kdf {
        Kdf::Pbkdf2(pbkdf2) => pbkdf2.iteration_count <= ITERATIONS_MAX,
        Kdf::Scrypt(scrypt) => {
            let memory = scrypt.cost_parameter.checked_mul(128 * u64::from(scrypt.block_size));
            memory.is_some_and(|memory| memory <= SCRYPT_MEMORY_MAX) && scrypt.parallelization <= 16
        }
        _ => false,
    }
}
