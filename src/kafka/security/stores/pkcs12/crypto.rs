//! The ciphers and the integrity check of PKCS#12.

use cbc::Decryptor;
use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{BlockCipherDecrypt, BlockModeDecrypt, KeyInit, KeyIvInit};
use des::TdesEde3;
use hmac::digest::Digest;
use hmac::{EagerHash, Hmac, Mac};
use pkcs8::der::Decode;
use pkcs8::pkcs5::pbes2;
use rc2::Rc2;
use sha1::Sha1;
use sha2::{Sha224, Sha256, Sha384, Sha512, Sha512_224, Sha512_256};

use crate::kafka::security::stores::der::{INTEGER, OCTET_STRING, SEQUENCE};
use crate::kafka::security::stores::pkcs12::{OID, Pkcs12Error, read};

/// For a single key.
const KEY_ROUNDS_MAX: u32 = 1_000_000;

// Object identifiers of RFC 7292 and RFC 8018, without tag and length.
const PBES2: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0d";
const PBE_3DES: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x01\x03";
const PBE_RC2_40: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x01\x06";
const SHA1: &[u8] = b"\x2b\x0e\x03\x02\x1a";
/// The last byte distinguishes the digests.
const SHA2: &[u8] = b"\x60\x86\x48\x01\x65\x03\x04\x02";

/// `algorithm` is an `AlgorithmIdentifier` without tag and length.
pub(super) fn decrypt(algorithm: &[u8], encrypted: &[u8], password: &str) -> Result<Vec<u8>, Pkcs12Error> {
    let (algorithm, parameters) = read(algorithm, OID)?;
    if algorithm == PBES2 {
        let parameters = pbes2::Parameters::from_der(parameters).map_err(|_| Pkcs12Error::Malformed)?;
        let rounds = parameters.kdf.pbkdf2().map(|kdf| kdf.iteration_count);
        if rounds.is_none_or(|rounds| rounds > KEY_ROUNDS_MAX) {
            return Err(Pkcs12Error::Unsupported);
        }
        return parameters.decrypt(password, encrypted).map_err(|_| Pkcs12Error::Password);
    }
    let (parameters, _) = read(parameters, SEQUENCE)?;
    let (salt, rounds) = read(parameters, OCTET_STRING)?;
    let rounds = read_rounds(rounds)?;
    let derive = |purpose, size| derive::<Sha1>(password, salt, rounds, purpose, size);
    let decrypted = match algorithm {
        PBE_3DES => decrypt_cbc::<TdesEde3>(encrypted, &derive(Purpose::Key, 24), &derive(Purpose::Iv, 8)),
        PBE_RC2_40 => decrypt_cbc::<Rc2>(encrypted, &derive(Purpose::Key, 5), &derive(Purpose::Iv, 8)),
        _ => return Err(Pkcs12Error::Unsupported),
    };
    decrypted.ok_or(Pkcs12Error::Password)
}

fn decrypt_cbc<C: BlockCipherDecrypt + KeyInit>(encrypted: &[u8], key: &[u8], iv: &[u8]) -> Option<Vec<u8>> {
    Decryptor::<C>::new_from_slices(key, iv).ok()?.decrypt_padded_vec::<Pkcs7>(encrypted).ok()
}

/// `mac` is `MacData` without tag and length.
pub(super) fn verify(mac: &[u8], password: &str, content: &[u8]) -> Result<(), Pkcs12Error> {
    let (digest, mac) = read(mac, SEQUENCE)?;
    let (salt, rounds) = read(mac, OCTET_STRING)?;
    let (algorithm, digest) = read(digest, SEQUENCE)?;
    let (algorithm, _) = read(algorithm, OID)?;
    let (digest, _) = read(digest, OCTET_STRING)?;
    let is_authentic = match (algorithm, algorithm.strip_prefix(SHA2)) {
        (SHA1, _) => is_authentic::<Sha1>,
        (_, Some([1])) => is_authentic::<Sha256>,
        (_, Some([2])) => is_authentic::<Sha384>,
        (_, Some([3])) => is_authentic::<Sha512>,
        (_, Some([4])) => is_authentic::<Sha224>,
        (_, Some([5])) => is_authentic::<Sha512_224>,
        (_, Some([6])) => is_authentic::<Sha512_256>,
        _ => return Err(Pkcs12Error::Unsupported),
    };
    // The default is one round.
    let rounds = if rounds.is_empty() { 1 } else { read_rounds(rounds)? };
    is_authentic(digest, content, password, salt, rounds).then_some(()).ok_or(Pkcs12Error::Mac)
}

fn is_authentic<D: EagerHash>(digest: &[u8], content: &[u8], password: &str, salt: &[u8], rounds: u32) -> bool {
    let key = derive::<D>(password, salt, rounds, Purpose::Mac, <D as Digest>::output_size());
    Hmac::<D>::new_from_slice(&key).is_ok_and(|mac| mac.chain_update(content).verify_slice(digest).is_ok())
}

fn read_rounds(bytes: &[u8]) -> Result<u32, Pkcs12Error> {
    let (rounds, _) = read(bytes, INTEGER)?;
    let rounds = rounds.iter().fold(0_u32, |sum, byte| sum.saturating_mul(256).saturating_add((*byte).into()));
    if rounds > KEY_ROUNDS_MAX { Err(Pkcs12Error::Unsupported) } else { Ok(rounds) }
}

/// The diversifier of the key derivation.
#[derive(Clone, Copy)]
enum Purpose {
    Key = 1,
    Iv = 2,
    Mac = 3,
}

/// The key derivation of PKCS#12 (RFC 7292, appendix B.2).
fn derive<D: EagerHash>(password: &str, salt: &[u8], rounds: u32, purpose: Purpose, size: usize) -> Vec<u8> {
    let block = D::block_size();
    let repeat = |bytes: &[u8], size: usize| bytes.iter().copied().cycle().take(size).collect::<Vec<u8>>();
    let fill = |bytes: &[u8]| repeat(bytes, bytes.len().next_multiple_of(block));
    let password: Vec<u8> = password.encode_utf16().chain([0]).flat_map(u16::to_be_bytes).collect();
    let mut input = [fill(salt), fill(&password)].concat();
    let mut key = Vec::new();
    while key.len() < size {
        let first = D::new().chain_update(vec![purpose as u8; block]).chain_update(&input).finalize();
        let hash = (1..rounds).fold(first, |hash, _| D::digest(hash));
        key.extend_from_slice(&hash);
        // Adds the hash and 1 to each block of the input.
        let addend = repeat(&hash, block);
        for part in input.chunks_exact_mut(block) {
            let mut carry = 1;
            for (byte, other) in part.iter_mut().zip(&addend).rev() {
                let [high, low] = (carry + u16::from(*byte) + u16::from(*other)).to_be_bytes();
                (*byte, carry) = (low, high.into());
            }
        }
    }
    key.truncate(size);
    key
}
