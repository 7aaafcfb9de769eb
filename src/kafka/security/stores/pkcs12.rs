//! PKCS#12 (RFC 7292), the default format of `keytool` since Java 9 and the format of `openssl pkcs12 -export`.

mod crypto;

use std::borrow::Cow;

use pkcs8::PrivateKeyInfoRef;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};

use crate::kafka::security::Secret;
use crate::kafka::security::stores::der::{self, INTEGER, OCTET_STRING, SEQUENCE, ZEROTH};
use crate::kafka::security::stores::pkcs12::crypto::{decrypt, verify};
use crate::kafka::security::stores::{CONVERT, Contents, ENTRIES_MAX, Store, StoreError, StoreErrorSource, unusable};

/// Total for one store. About 300 times the number in stores from `keytool`.
const ROUNDS_MAX: u64 = 10_000_000;

/// Maximum nesting depth. The cipher parameters of a key are at level 14.
const DEPTH_MAX: u8 = 24;

/// OID `1.3.6.1.4.1.11591.4.11`. The store chooses how much memory scrypt needs, and no tool uses it.
const SCRYPT: &[u8] = &[0x06, 0x09, 0x2b, 0x06, 0x01, 0x04, 0x01, 0xda, 0x47, 0x04, 0x0b];

const OID: u8 = 0x06;
const SET: u8 = 0x31;
/// Context-specific tag `[0]` of an implicit octet string.
const CIPHERTEXT: u8 = 0x80;

// Object identifiers of RFC 5652 and RFC 7292, without tag and length.
const DATA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01";
const ENCRYPTED_DATA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x07\x06";
const KEY_BAG: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x01";
const SHROUDED_KEY_BAG: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x02";
const CERTIFICATE_BAG: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x03";
const X509_CERTIFICATE: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x16\x01";
const LOCAL_KEY_ID: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x15";

/// Java's attribute of a trusted certificate, and its value `anyExtendedKeyUsage` with tag and length.
const TRUSTED_KEY_USAGE: (&[u8], &[u8]) =
    (b"\x60\x86\x48\x01\x86\xf9\x66\xad\xca\x7b\x01\x01", b"\x06\x04\x55\x1d\x25\x00");

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pkcs12Error {
    /// The MAC doesn't match.
    Mac,
    /// An entry can't be decrypted with the password.
    Password,
    /// An unsupported algorithm, or too many rounds.
    Unsupported,
    Malformed,
}

#[derive(Default)]
struct Entries {
    certificates: Vec<Certificate>,
    /// With the `localKeyId`.
    keys: Vec<(PrivatePkcs8KeyDer<'static>, Option<Vec<u8>>)>,
}

struct Certificate {
    der: CertificateDer<'static>,
    key_id: Option<Vec<u8>>,
    is_trusted: bool,
}

pub(crate) fn open(store: &Store) -> Result<Contents, StoreError> {
    let has_password = store.password.is_some();
    if store.bytes.windows(SCRYPT.len()).any(|window| window == SCRYPT) {
        return Err(store_error(Pkcs12Error::Unsupported, has_password));
    }
    if der::kdf_iterations(&store.bytes, DEPTH_MAX) > ROUNDS_MAX {
        let message = format!("needs more than {ROUNDS_MAX} key derivation rounds");
        return Err(unusable(message));
    }
    let password = store.password.as_ref().map(Secret::expose);
    let Entries { certificates, keys } =
        entries(&store.bytes, password).map_err(|error| store_error(error, has_password))?;
    if certificates.len() + keys.len() > ENTRIES_MAX {
        return Err(unusable(format!("has more than {ENTRIES_MAX} entries")));
    }
    let mut contents = Contents { has_key: !keys.is_empty(), ..Contents::default() };
    for (key, key_id) in keys {
        let leaf = certificates.iter().find(|it| it.key_id.is_some() && it.key_id == key_id);
        contents.keys.push((key.into(), leaf.map(|leaf| chain(leaf, &certificates)).unwrap_or_default()));
    }
    for Certificate { der, is_trusted, .. } in certificates {
        if is_trusted { &mut contents.trusted } else { &mut contents.others }.push(der);
    }
    Ok(contents)
}

fn store_error(error: Pkcs12Error, has_password: bool) -> StoreError {
    match error {
        Pkcs12Error::Mac | Pkcs12Error::Password if !has_password => {
            StoreError(StoreErrorSource::Password, "required, because the store is encrypted".to_owned())
        }
        Pkcs12Error::Mac => {
            StoreError(StoreErrorSource::Password, "wrong password, or the store is damaged".to_owned())
        }
        Pkcs12Error::Password => unusable(format!("has an entry with a different password, so {CONVERT}")),
        Pkcs12Error::Unsupported => unusable(format!("has unsupported encryption, so {CONVERT}")),
        Pkcs12Error::Malformed => unusable(format!("isn't a valid PKCS12 store (if Java can read it, {CONVERT})")),
    }
}

/// Sorts the chain from leaf to root. A store can contain certificates in any order.
fn chain(leaf: &Certificate, certificates: &[Certificate]) -> Vec<CertificateDer<'static>> {
    let mut chain = vec![leaf.der.clone()];
    let mut last = names(&leaf.der);
    while let Some((issuer, subject)) = &last
        && issuer != subject
    {
        let is_issuer = |it: &&Certificate| names(&it.der).is_some_and(|(_, subject)| subject == *issuer);
        match certificates.iter().find(is_issuer).filter(|issuer| !chain.contains(&issuer.der)) {
            Some(issuer) => {
                chain.push(issuer.der.clone());
                last = names(&issuer.der);
            }
            None => break,
        }
    }
    chain
}

/// The values in a distinguished name, because the string types of an issuer and its subject can differ.
type Name<'a> = Vec<&'a [u8]>;

/// A name consists of sets of sequences.
const NAME_DEPTH: u8 = 2;

/// The issuer and the subject.
fn names(certificate: &[u8]) -> Option<(Name<'_>, Name<'_>)> {
    let (certificate, _) = der::read(certificate, SEQUENCE)?;
    let (content, _) = der::read(certificate, SEQUENCE)?;
    // Missing in X.509 version 1.
    let content = der::read(content, ZEROTH).map_or(content, |(_version, rest)| rest);
    let (_serial_number, rest) = der::read(content, INTEGER)?;
    let (_signature, rest) = der::read(rest, SEQUENCE)?;
    let (issuer, rest) = der::read(rest, SEQUENCE)?;
    let (_validity, rest) = der::read(rest, SEQUENCE)?;
    let (subject, _) = der::read(rest, SEQUENCE)?;
    Some((der::values(issuer, NAME_DEPTH), der::values(subject, NAME_DEPTH)))
}

/// Decrypts `EncryptedPrivateKeyInfo` (RFC 5958), also with the encryption of PKCS#12.
pub(crate) fn key(encrypted: &[u8], password: &str) -> Result<PrivatePkcs8KeyDer<'static>, Pkcs12Error> {
    let (encrypted, _) = read(encrypted, SEQUENCE)?;
    let (algorithm, encrypted) = read(encrypted, SEQUENCE)?;
    let (encrypted, _) = read(encrypted, OCTET_STRING)?;
    checked_key(decrypt(algorithm, encrypted, password)?)
}

/// A wrong password can decrypt a key to random bytes.
fn checked_key(key: Vec<u8>) -> Result<PrivatePkcs8KeyDer<'static>, Pkcs12Error> {
    PrivateKeyInfoRef::try_from(key.as_slice()).map_err(|_| Pkcs12Error::Malformed)?;
    Ok(key.into())
}

fn read(bytes: &[u8], tag: u8) -> Result<(&[u8], &[u8]), Pkcs12Error> {
    der::read(bytes, tag).ok_or(Pkcs12Error::Malformed)
}

/// As in Java, integrity isn't verified without a password. Encrypted entries can't be read then.
fn entries(store: &[u8], password: Option<&str>) -> Result<Entries, Pkcs12Error> {
    let (store, _) = read(store, SEQUENCE)?;
    let (version, store) = read(store, INTEGER)?;
    let (content, mac) = read(store, SEQUENCE)?;
    let (kind, content) = read(content, OID)?;
    if (version, kind) != (&[3], DATA) {
        return Err(Pkcs12Error::Malformed);
    }
    let (content, _) = read(content, ZEROTH)?;
    let (content, _) = read(content, OCTET_STRING)?;
    if let (Some(password), Some((mac, _))) = (password, der::read(mac, SEQUENCE)) {
        verify(mac, password, content)?;
    }
    let password = password.unwrap_or_default();
    let mut entries = Entries::default();
    let (mut parts, _) = read(content, SEQUENCE)?;
    while !parts.is_empty() {
        let (part, rest) = read(parts, SEQUENCE)?;
        parts = rest;
        let (kind, content) = read(part, OID)?;
        let (content, _) = read(content, ZEROTH)?;
        let bags = match kind {
            DATA => Cow::Borrowed(read(content, OCTET_STRING)?.0),
            ENCRYPTED_DATA => {
                let (content, _) = read(content, SEQUENCE)?;
                let (_version, content) = read(content, INTEGER)?;
                let (content, _) = read(content, SEQUENCE)?;
                let (_kind, content) = read(content, OID)?;
                let (algorithm, content) = read(content, SEQUENCE)?;
                decrypt(algorithm, read(content, CIPHERTEXT)?.0, password)?.into()
            }
            _ => return Err(Pkcs12Error::Malformed),
        };
        let (mut bags, _) = read(&bags, SEQUENCE)?;
        while !bags.is_empty() {
            let (bag, rest) = read(bags, SEQUENCE)?;
            bags = rest;
            entries.add(bag, password)?;
        }
    }
    Ok(entries)
}

impl Entries {
    fn add(&mut self, bag: &[u8], password: &str) -> Result<(), Pkcs12Error> {
        let (kind, bag) = read(bag, OID)?;
        let (value, attributes) = read(bag, ZEROTH)?;
        let key_id = attribute(attributes, LOCAL_KEY_ID).and_then(|id| der::read(id, OCTET_STRING));
        let key_id = key_id.map(|(id, _)| id.to_vec());
        match kind {
            KEY_BAG => self.keys.push((checked_key(value.to_vec())?, key_id)),
            SHROUDED_KEY_BAG => self.keys.push((key(value, password)?, key_id)),
            CERTIFICATE_BAG => {
                let (value, _) = read(value, SEQUENCE)?;
                let (kind, value) = read(value, OID)?;
                let (value, _) = read(value, ZEROTH)?;
                let (der, _) = read(value, OCTET_STRING)?;
                if kind != X509_CERTIFICATE {
                    return Err(Pkcs12Error::Malformed);
                }
                let is_trusted = attribute(attributes, TRUSTED_KEY_USAGE.0) == Some(TRUSTED_KEY_USAGE.1);
                self.certificates.push(Certificate { der: der.to_vec().into(), key_id, is_trusted });
            }
            // Secret keys and revocation lists aren't needed.
            _ => {}
        }
        Ok(())
    }
}

/// The encoded values of an attribute.
fn attribute<'a>(attributes: &'a [u8], name: &[u8]) -> Option<&'a [u8]> {
    let (mut attributes, _) = der::read(attributes, SET)?;
    loop {
        let (attribute, rest) = der::read(attributes, SEQUENCE)?;
        let (found, values) = der::read(attribute, OID)?;
        if found == name {
            return der::read(values, SET).map(|(values, _)| values);
        }
        attributes = rest;
    }
}
