//! Certificates and private keys in PEM.
//! As in Kafka, line breaks are optional: a property can contain a certificate in one line.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use pkcs8::pkcs5::pbes2::PBES2_OID;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs1KeyDer, PrivatePkcs8KeyDer, PrivateSec1KeyDer};

use crate::kafka::security::stores::passwords::{Failure, Rounds, private_key};
use crate::kafka::security::stores::{
    Contents, ENTRIES_MAX, Store, StoreError, StoreErrorSource, StorePurpose, broken, der, too_many_rounds, unusable,
};

pub(crate) const BEGIN: &str = "-----BEGIN ";

const CONVERT: &str = "convert it with openssl pkcs8 -topk8 -v2 aes-256-cbc -in KEY -out NEW";

pub(crate) fn open(store: &Store, purpose: StorePurpose) -> Result<Contents, StoreError> {
    let mut contents = Contents::default();
    let text = String::from_utf8_lossy(&store.bytes);
    let mut rest = text.as_ref();
    let mut count = 0;
    let rounds = Rounds::default();
    while let Some((_, after)) = rest.split_once(BEGIN) {
        let section = Section::of(after).ok_or_else(|| damaged("incomplete section"))?;
        rest = section.after;
        count += 1;
        if count > ENTRIES_MAX {
            return Err(unusable(format!("isn't valid PEM (more than {ENTRIES_MAX} sections)")));
        }
        match section.label {
            "CERTIFICATE" | "X509 CERTIFICATE" | "TRUSTED CERTIFICATE" => match section.certificate() {
                Some(bytes) if purpose == StorePurpose::Trust => contents.trusted.push(bytes.into()),
                Some(bytes) => contents.others.push(bytes.into()),
                None if purpose == StorePurpose::Key => return Err(damaged("a certificate isn't base64")),
                // An empty certificate is counted as unreadable when the truststore is evaluated.
                None => contents.trusted.push(CertificateDer::from(Vec::new())),
            },
            label if label.ends_with("PRIVATE KEY") && purpose == StorePurpose::Key => {
                contents.keys.push((key(&section, store, &rounds)?, Vec::new()));
            }
            // Public keys, curve parameters and revocation lists aren't needed.
            _ => {}
        }
    }
    Ok(contents)
}

/// OIDs `rsaEncryption`, `id-dsa` and `id-ecPublicKey`. Kafka has no key factory for other algorithms.
const ALGORITHMS_OF_KAFKA: [&[u8]; 3] = [
    &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x01],
    &[0x2a, 0x86, 0x48, 0xce, 0x38, 0x04, 0x01],
    &[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01],
];

/// Fails if Kafka can't load the private key, although [`open`] might (`DefaultSslEngineFactory.PemStore`).
pub(crate) fn require_key_for_kafka(store: &Store) -> Result<(), StoreError> {
    let text = String::from_utf8_lossy(&store.bytes);
    let Some(key) = first_key(&text) else { return Ok(()) };
    match key.label {
        "PRIVATE KEY" if store.key_password.is_some() => Err(StoreError(
            StoreErrorSource::KeyPassword,
            "must be removed, because the private key isn't encrypted".to_owned(),
        )),
        "PRIVATE KEY"
            if key
                .algorithm()
                .is_some_and(|it| !ALGORITHMS_OF_KAFKA.contains(&it.as_slice())) =>
        {
            Err(broken("Kafka only loads RSA, DSA and EC keys from PEM"))
        }
        "PRIVATE KEY" | "ENCRYPTED PRIVATE KEY" => Ok(()),
        _ => Err(broken(
            "Kafka needs the key as PKCS#8, so convert it with openssl pkcs8 -topk8 -nocrypt -in KEY -out NEW",
        )),
    }
}

/// Whether the private key has OpenSSL's default encryption. On Java 17.0.15, Kafka can't decrypt such a key.
pub(crate) fn has_pbes2_key(store: &Store) -> bool {
    let text = String::from_utf8_lossy(&store.bytes);
    first_key(&text).and_then(|key| key.algorithm()).as_deref() == Some(PBES2_OID.as_bytes())
}

fn first_key(text: &str) -> Option<Section<'_>> {
    let mut sections = text.split(BEGIN).skip(1).filter_map(Section::of);
    sections.find(|section| section.label.ends_with("PRIVATE KEY"))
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

    /// The OID of the algorithm of a PKCS#8 key, or of its encryption. Only an unencrypted key begins with a version.
    fn algorithm(&self) -> Option<Vec<u8>> {
        let bytes = self.bytes()?;
        let (fields, _) = der::read(&bytes, der::SEQUENCE)?;
        let fields = der::read(fields, der::INTEGER).map_or(fields, |(_, rest)| rest);
        let (identifier, _) = der::read(fields, der::SEQUENCE)?;
        Some(der::read(identifier, der::OID)?.0.to_vec())
    }

    /// Omits the trust settings that `openssl x509 -trustout` appends.
    fn certificate(&self) -> Option<Vec<u8>> {
        let mut bytes = self.bytes()?;
        let appended = der::read(&bytes, der::SEQUENCE).map_or(0, |(_, appended)| appended.len());
        bytes.truncate(bytes.len() - appended);
        Some(bytes)
    }
}

fn damaged(problem: &str) -> StoreError {
    broken(format!("isn't valid PEM ({problem})"))
}

fn key(section: &Section, store: &Store, rounds: &Rounds) -> Result<PrivateKeyDer<'static>, StoreError> {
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
        "ENCRYPTED PRIVATE KEY" => decrypted(&bytes, store, rounds),
        _ => Err(unusable(format!(
            "has a private key of an unsupported type, so {CONVERT}"
        ))),
    }
}

fn decrypted(bytes: &[u8], store: &Store, rounds: &Rounds) -> Result<PrivateKeyDer<'static>, StoreError> {
    private_key(bytes, store.password_of_key(), rounds).map_err(|failure| match failure {
        Failure::WrongPassword => {
            let (source, message) = match (&store.key_password, &store.password) {
                (Some(_), _) => (StoreErrorSource::KeyPassword, "wrong password for the private key"),
                (None, Some(_)) => (StoreErrorSource::Password, "wrong password for the private key"),
                (None, None) => (
                    StoreErrorSource::KeyPassword,
                    "required, because the private key is encrypted",
                ),
            };
            StoreError(source, message.to_owned())
        }
        // OpenSSL 3 reads old ciphers only with its legacy provider.
        Failure::Unsupported(name) => unusable(format!(
            "has a private key with unsupported encryption ({name}), so {CONVERT} -provider legacy -provider default"
        )),
        Failure::TooManyRounds => too_many_rounds(),
        Failure::Malformed => damaged("the private key is damaged"),
    })
}
