//! Minimal DER reader and writer.
//! Also adds the missing public key to elliptic curve keys from Java.

use ::der::{Encode, Length};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};

pub(crate) const INTEGER: u8 = 0x02;
pub(crate) const OCTET_STRING: u8 = 0x04;
const BIT_STRING: u8 = 0x03;
pub(crate) const OID: u8 = 0x06;
pub(crate) const SEQUENCE: u8 = 0x30;
/// Context-specific tag `[0]`, constructed.
pub(crate) const ZEROTH: u8 = 0xa0;
/// Context-specific tag `[1]`, constructed.
const FIRST: u8 = 0xa1;

/// OID `id-ecPublicKey`. The curve's OID follows in a key.
const EC_PUBLIC_KEY: &[u8] = &[0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01];

/// Returns the content of the first value and the remaining bytes, or `None` if the tag differs.
pub(crate) fn read(bytes: &[u8], tag: u8) -> Option<(&[u8], &[u8])> {
    let (first, rest) = bytes.split_first()?;
    let (length, rest) = rest.split_first()?;
    let (length, rest) = match length {
        0..=0x7f => (usize::from(*length), rest),
        0x81..=0x84 => {
            let (length, rest) = rest.split_at_checked(usize::from(length & 0x7f))?;
            (length.iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte)), rest)
        }
        _ => return None,
    };
    (*first == tag).then(|| rest.split_at_checked(length)).flatten()
}

/// The contents of all values that contain no others, or that are nested `depth` levels deep.
pub(crate) fn values(bytes: &[u8], depth: u8) -> Vec<&[u8]> {
    let mut values = Vec::new();
    let mut rest = bytes;
    while let Some((tag, (content, after))) = rest.first().and_then(|tag| Some((*tag, read(rest, *tag)?))) {
        let is_constructed = tag & 0x20 != 0;
        if is_constructed && depth > 0 {
            values.extend(self::values(content, depth - 1));
        } else {
            values.push(content);
        }
        rest = after;
    }
    values
}

/// Returns an empty vector if the content is larger than 4 GiB.
pub(crate) fn write(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
    let content = parts.concat();
    let length = Length::try_from(content.len()).and_then(|length| length.to_der());
    length.map_or_default(|length| [vec![tag], length, content].concat())
}

/// Java omits the public key from elliptic curve private keys, but ring requires it.
/// Yields a candidate for each certificate on the same curve. ring rejects a public key that doesn't match.
pub(crate) fn with_public_key<'a>(
    key: &'a PrivateKeyDer,
    certificates: &'a [CertificateDer],
) -> impl Iterator<Item = PrivateKeyDer<'static>> + 'a {
    let parts = match key {
        PrivateKeyDer::Pkcs8(key) => elliptic(key.secret_pkcs8_der()),
        _ => None,
    };
    parts.into_iter().flat_map(move |(algorithm, private_key)| {
        let algorithm = write(SEQUENCE, &[algorithm]);
        certificates.iter().filter_map(move |certificate| {
            let public_key = public(certificate, &algorithm)?;
            // 0 (no unused bits), 4 (uncompressed point) and two coordinates.
            let size = public_key.len().checked_sub(2)? / 2;
            let start = private_key.iter().take_while(|byte| **byte == 0).count();
            let private_key = private_key.get(start..)?;
            let zeros = vec![0; size.checked_sub(private_key.len())?];
            let private_key = write(OCTET_STRING, &[&zeros, private_key]);
            let public_key = write(FIRST, &[&write(BIT_STRING, &[public_key])]);
            let key = write(SEQUENCE, &[&write(INTEGER, &[&[1]]), &private_key, &public_key]);
            let key_info = [write(INTEGER, &[&[0]]), algorithm.clone(), write(OCTET_STRING, &[&key])].concat();
            Some(PrivatePkcs8KeyDer::from(write(SEQUENCE, &[&key_info])).into())
        })
    })
}

/// Returns the algorithm with its curve, and the private key (RFC 5915) from PKCS#8 (RFC 5958).
fn elliptic(pkcs8: &[u8]) -> Option<(&[u8], &[u8])> {
    let (content, _) = read(pkcs8, SEQUENCE)?;
    let (_, rest) = read(content, INTEGER)?;
    let (algorithm, rest) = read(rest, SEQUENCE)?;
    let (key, _) = read(rest, OCTET_STRING)?;
    let (key, _) = read(key, SEQUENCE)?;
    let (_, rest) = read(key, INTEGER)?;
    let (private_key, _) = read(rest, OCTET_STRING)?;
    algorithm.starts_with(EC_PUBLIC_KEY).then_some((algorithm, private_key))
}

/// In a certificate, the public key directly follows its algorithm.
fn public<'a>(certificate: &'a [u8], algorithm: &[u8]) -> Option<&'a [u8]> {
    let offset = certificate
        .windows(algorithm.len())
        .position(|window| window == algorithm)?;
    let (public_key, _) = read(certificate.get(offset + algorithm.len()..)?, BIT_STRING)?;
    public_key.starts_with(&[0, 4]).then_some(public_key)
}
