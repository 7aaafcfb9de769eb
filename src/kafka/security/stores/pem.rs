//! Certificates and private keys in PEM.
//! As in Kafka, line breaks are optional: a property can contain a certificate in one line.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs1KeyDer, PrivatePkcs8KeyDer, PrivateSec1KeyDer};

use crate::kafka::security::stores::passwords::{Failure, Rounds, private_key};
use crate::kafka::security::stores::{
    Contents, ENTRIES_MAX, Store, StoreError, StoreErrorSource, StorePurpose, der, too_many_rounds, unusable,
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
            return Err(damaged(&format!("more than {ENTRIES_MAX} sections")));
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

    /// Omits the trust settings that `openssl x509 -trustout` appends.
    fn certificate(&self) -> Option<Vec<u8>> {
        let mut bytes = self.bytes()?;
        let appended = der::read(&bytes, der::SEQUENCE).map_or(0, |(_, appended)| appended.len());
        bytes.truncate(bytes.len() - appended);
        Some(bytes)
    }
}

fn damaged(problem: &str) -> StoreError {
    unusable(format!("isn't valid PEM ({problem})"))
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
    store.unlock_key(|password| private_key(bytes, password, rounds)).map_err(|failure| match failure {
        Failure::WrongPassword => {
            let (source, message) = match (&store.key_password, &store.password) {
                (Some(_), _) => (StoreErrorSource::KeyPassword, "wrong password for the private key"),
                (None, Some(_)) => (StoreErrorSource::Password, "wrong password for the private key"),
                (None, None) => (StoreErrorSource::KeyPassword, "required, because the private key is encrypted"),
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
