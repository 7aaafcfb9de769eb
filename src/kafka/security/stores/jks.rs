//! JKS, the default store format before Java 9 (magic number `feedfeed`).
//! Implements `sun.security.provider.JavaKeyStore` and `KeyProtector`, which protects keys only with SHA-1.

use ring::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use subtle::ConstantTimeEq;

use crate::kafka::security::binary::Reader;
use crate::kafka::security::stores::{
    CONVERT, Contents, ENTRIES_MAX, Store, StoreError, StoreErrorSource, StorePurpose, broken, der, unusable,
};

/// Java adds this constant to the password in the store's digest.
const WHITENER: &[u8] = b"Mighty Aphrodite";

/// OID `1.3.6.1.4.1.42.2.17.1.1` in DER, for keys protected by `KeyProtector`.
const KEY_PROTECTOR: &[u8] = &[0x06, 0x0a, 0x2b, 0x06, 0x01, 0x04, 0x01, 0x2a, 0x02, 0x11, 0x01, 0x01];

const KEY: u32 = 1;
const TRUSTED: u32 = 2;

/// As in Java, integrity is verified only if a password is set.
pub(crate) fn open(store: &Store, purpose: StorePurpose) -> Result<Contents, StoreError> {
    let (body, digest) = store.bytes.split_last_chunk::<SHA1_OUTPUT_LEN>().ok_or_else(damaged)?;
    if let Some(password) = &store.password
        && bool::from(sha1(&[&utf16(password.expose()), WHITENER, body]).ct_ne(digest))
    {
        // The digest covers the password and the content, so the cause is unknown.
        let message = "wrong password, or the store is damaged";
        return Err(StoreError(StoreErrorSource::Password, message.to_owned()));
    }
    let mut reader = Reader(body);
    let mut contents = Contents::default();
    reader.take(4).ok_or_else(damaged)?;
    let version = reader.number(4).ok_or_else(damaged)?;
    if version != 1 && version != 2 {
        return Err(unusable(format!("has the unsupported JKS version {version}")));
    }
    let entries = reader.number(4).ok_or_else(damaged)?;
    if entries as usize > ENTRIES_MAX {
        return Err(unusable(format!(
            "has {entries} entries, more than the limit of {ENTRIES_MAX}"
        )));
    }
    for _ in 0..entries {
        let tag = reader.number(4).ok_or_else(damaged)?;
        let _alias = reader.data(2).ok_or_else(damaged)?;
        let _created = reader.take(8).ok_or_else(damaged)?;
        match tag {
            TRUSTED => contents
                .trusted
                .push(certificate(&mut reader, version).ok_or_else(damaged)?),
            KEY => {
                let protected_key = reader.data(4).ok_or_else(damaged)?;
                let count = reader.number(4).ok_or_else(damaged)?;
                let chain: Option<Vec<_>> = (0..count).map(|_| certificate(&mut reader, version)).collect();
                let chain = chain.ok_or_else(damaged)?;
                if purpose == StorePurpose::Key {
                    contents.keys.push((key(protected_key, store)?, chain));
                } else {
                    contents.own.extend(chain.first().cloned());
                    contents.others.extend(chain);
                }
            }
            _ => return Err(damaged()),
        }
    }
    if reader.0.is_empty() {
        Ok(contents)
    } else {
        Err(damaged())
    }
}

fn damaged() -> StoreError {
    broken("is a damaged or incomplete JKS store")
}

fn key(protected_key: &[u8], store: &Store) -> Result<PrivateKeyDer<'static>, StoreError> {
    let protected_key = encrypted_key(protected_key)
        .ok_or_else(|| unusable(format!("has a private key with unsupported encryption, so {CONVERT}")))?;
    let key = decrypt(protected_key, store.password_of_key());
    Ok(PrivatePkcs8KeyDer::from(key.ok_or_else(|| store.wrong_key_password())?).into())
}

/// Layout: salt, encrypted key, SHA-1 of password and key. The cipher is an XOR with a chain of SHA-1 digests.
/// Each digest covers the password and the previous digest, starting with the salt.
fn decrypt(protected_key: &[u8], password: &str) -> Option<Vec<u8>> {
    let (salt, rest) = protected_key.split_first_chunk::<SHA1_OUTPUT_LEN>()?;
    let (encrypted, expected_digest) = rest.split_last_chunk::<SHA1_OUTPUT_LEN>()?;
    let password = utf16(password);
    let mut digest = *salt;
    let mut decrypted = Vec::with_capacity(encrypted.len());
    for block in encrypted.chunks(SHA1_OUTPUT_LEN) {
        digest = sha1(&[&password, &digest]);
        decrypted.extend(block.iter().zip(digest).map(|(byte, mask)| byte ^ mask));
    }
    bool::from(sha1(&[&password, &decrypted]).ct_eq(expected_digest)).then_some(decrypted)
}

/// Returns the encrypted key from an `EncryptedPrivateKeyInfo`, or `None` if it doesn't use `KeyProtector`.
fn encrypted_key(info: &[u8]) -> Option<&[u8]> {
    let (content, after_info) = der::read(info, der::SEQUENCE)?;
    let (algorithm, after_algorithm) = der::read(content, der::SEQUENCE)?;
    let (encrypted, after_key) = der::read(after_algorithm, der::OCTET_STRING)?;
    (after_info.is_empty() && after_key.is_empty() && algorithm.starts_with(KEY_PROTECTOR)).then_some(encrypted)
}

/// Java hashes passwords as big-endian UTF-16.
fn utf16(password: &str) -> Vec<u8> {
    password.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

fn sha1(parts: &[&[u8]]) -> [u8; SHA1_OUTPUT_LEN] {
    let mut context = Context::new(&SHA1_FOR_LEGACY_USE_ONLY);
    for part in parts {
        context.update(part);
    }
    let mut digest = [0; SHA1_OUTPUT_LEN];
    digest
        .iter_mut()
        .zip(context.finish().as_ref())
        .for_each(|(to, from)| *to = *from);
    digest
}

/// Version 2 stores the certificate type. In version 1, all certificates are X.509.
fn certificate(reader: &mut Reader<'_>, version: u32) -> Option<CertificateDer<'static>> {
    // cert-manager writes X509.
    if version == 2 && !matches!(reader.data(2)?.to_ascii_uppercase().as_slice(), b"X.509" | b"X509") {
        return None;
    }
    reader.data(4).map(|bytes| CertificateDer::from(bytes.to_vec()))
}
