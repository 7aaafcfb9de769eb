//! Decryption and integrity checks with a password, for PKCS#12 (RFC 7292) and for private keys in PEM (RFC 8018).

use std::cell::Cell;

use aes::{Aes128, Aes192, Aes256};
use cbc::Decryptor;
use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{BlockCipherDecrypt, BlockModeDecrypt, KeyInit, KeyIvInit};
use der::asn1::{ObjectIdentifier, OctetString};
use der::{Any, Decode, DecodeOwned, Encode, Sequence};
use des::{TdesEde2, TdesEde3};
use hmac::digest::{Digest, FixedOutputReset};
use hmac::{EagerHash, Hmac, Mac};
use pbkdf2::pbkdf2_hmac;
use pkcs8::pkcs5::pbes2::{self, Kdf};
use pkcs12::MacData;
use pkcs12::kdf::{Pkcs12KeyType, derive_key};
use pkcs12::pbe_params::{EncryptedPrivateKeyInfo, Pbes2Params, Pkcs12PbeParams};
use rc2::Rc2;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use sha1::Sha1;
use sha2::{Sha224, Sha256, Sha384, Sha512, Sha512_224, Sha512_256};
use x509_cert::spki::AlgorithmIdentifierOwned;

use crate::kafka::security::stores::ber;

/// The limit for the rounds of all key derivations of a store. A store usually has three derivations, and Java allows
/// 5,000,000 rounds for each.
pub(crate) const ROUNDS_MAX: u64 = 15_000_000;
/// The memory limit for scrypt in bytes, which is twice OpenSSL's default.
const SCRYPT_MEMORY_MAX: u64 = 32 * 1024 * 1024;
const SCRYPT_PARALLELIZATION_MAX: u16 = 16;
/// scrypt needs about as much time for this many bytes as PBKDF2 for a round.
const SCRYPT_BYTES_PER_ROUND: u64 = 128;

const PBMAC1: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.5.14");
const MD5_AND_DES: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.5.3");

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Failure {
    WrongPassword,
    /// The text is the name of the unsupported algorithm.
    Unsupported(String),
    TooManyRounds,
    Malformed,
}

impl From<der::Error> for Failure {
    fn from(_: der::Error) -> Self {
        Self::Malformed
    }
}

/// Reads DER or BER.
pub(crate) fn decode<T: DecodeOwned<Error = der::Error>>(bytes: &[u8]) -> Result<T, Failure> {
    Ok(T::from_der(&ber::to_der(bytes).ok_or(Failure::Malformed)?)?)
}

/// The rounds that a store has used so far. The file chooses their number, and thereby how long it takes to open.
#[derive(Default)]
pub(crate) struct Rounds(Cell<u64>);

impl Rounds {
    fn add(&self, rounds: u64) -> Result<(), Failure> {
        self.0.set(self.0.get().saturating_add(rounds));
        if self.0.get() > ROUNDS_MAX {
            Err(Failure::TooManyRounds)
        } else {
            Ok(())
        }
    }

    pub(crate) fn verify(&self, mac: &MacData, content: &[u8], password: &str) -> Result<(), Failure> {
        let algorithm = mac.mac.algorithm.oid;
        let is_authentic = match algorithm.to_string().as_str() {
            "1.3.14.3.2.26" => is_authentic::<Sha1>,
            "2.16.840.1.101.3.4.2.1" => is_authentic::<Sha256>,
            "2.16.840.1.101.3.4.2.2" => is_authentic::<Sha384>,
            "2.16.840.1.101.3.4.2.3" => is_authentic::<Sha512>,
            "2.16.840.1.101.3.4.2.4" => is_authentic::<Sha224>,
            "2.16.840.1.101.3.4.2.5" => is_authentic::<Sha512_224>,
            "2.16.840.1.101.3.4.2.6" => is_authentic::<Sha512_256>,
            _ => return Err(unsupported(algorithm)),
        };
        for password in encodings(password) {
            self.add(mac.iterations.unsigned_abs().into())?;
            if is_authentic(mac, content, &password)? {
                return Ok(());
            }
        }
        Err(Failure::WrongPassword)
    }

    /// A wrong password can decrypt to random bytes, which `read` must reject.
    pub(crate) fn decrypt<T>(
        &self,
        algorithm: &AlgorithmIdentifierOwned,
        encrypted: &[u8],
        password: &str,
        read: impl Fn(&[u8]) -> Option<T>,
    ) -> Result<T, Failure> {
        if algorithm.oid == pbes2::PBES2_OID {
            let decrypted = self.pbes2(algorithm, encrypted, password)?;
            return decrypted.as_deref().and_then(read).ok_or(Failure::WrongPassword);
        }
        let (cipher, key_bytes): (Cipher, _) = match algorithm.oid {
            pkcs12::PKCS_12_PBE_WITH_SHAAND3_KEY_TRIPLE_DES_CBC => (cbc::<TdesEde3>, 24),
            pkcs12::PKCS_12_PBE_WITH_SHAAND2_KEY_TRIPLE_DES_CBC => (cbc::<TdesEde2>, 16),
            pkcs12::PKCS_12_PBE_WITH_SHAAND128_BIT_RC2_CBC => (cbc::<Rc2>, 16),
            pkcs12::PKCS_12_PBEWITH_SHAAND40_BIT_RC2_CBC => (cbc::<Rc2>, 5),
            other => return Err(unsupported(other)),
        };
        let Pkcs12PbeParams { salt, iterations } = parameters(algorithm)?;
        for password in encodings(password) {
            self.add(iterations.unsigned_abs().into())?;
            let derive = |purpose, size| derive_key::<Sha1>(&password, salt.as_bytes(), purpose, iterations, size);
            let key = derive(Pkcs12KeyType::EncryptionKey, key_bytes)?;
            let iv = derive(Pkcs12KeyType::Iv, 8)?;
            if let Some(value) = cipher(encrypted, &key, &iv).as_deref().and_then(&read) {
                return Ok(value);
            }
        }
        Err(Failure::WrongPassword)
    }

    /// Returns `None` for a wrong password.
    fn pbes2(
        &self,
        algorithm: &AlgorithmIdentifierOwned,
        encrypted: &[u8],
        password: &str,
    ) -> Result<Option<Vec<u8>>, Failure> {
        let Ok(scheme) = parameters::<pbes2::Parameters>(algorithm) else {
            return self.rare_pbes2(&parameters(algorithm)?, encrypted, password);
        };
        self.add(match &scheme.kdf {
            Kdf::Pbkdf2(pbkdf2) => pbkdf2.iteration_count.into(),
            Kdf::Scrypt(scrypt) => {
                let memory = scrypt.cost_parameter.saturating_mul(128 * u64::from(scrypt.block_size));
                if memory > SCRYPT_MEMORY_MAX || scrypt.parallelization > SCRYPT_PARALLELIZATION_MAX {
                    return Err(Failure::Unsupported("scrypt with a high cost".to_owned()));
                }
                memory / SCRYPT_BYTES_PER_ROUND * u64::from(scrypt.parallelization)
            }
            other => return Err(unsupported(other.oid())),
        })?;
        match scheme.decrypt(password, encrypted) {
            Err(pkcs8::pkcs5::Error::UnsupportedAlgorithm { oid }) => Err(unsupported(oid)),
            result => Ok(result.ok()),
        }
    }

    /// Java also reads what the crate `pkcs5` doesn't: salts above 32 bytes, SHA-512/224 and SHA-512/256.
    fn rare_pbes2(&self, scheme: &Pbes2Params, encrypted: &[u8], password: &str) -> Result<Option<Vec<u8>>, Failure> {
        if scheme.kdf.oid != pbes2::PBKDF2_OID {
            return Err(unsupported(scheme.kdf.oid));
        }
        let (cipher, key_bytes): (Cipher, _) = match scheme.encryption.oid {
            pbes2::AES_128_CBC_OID => (cbc::<Aes128>, 16),
            pbes2::AES_192_CBC_OID => (cbc::<Aes192>, 24),
            pbes2::AES_256_CBC_OID => (cbc::<Aes256>, 32),
            other => return Err(unsupported(other)),
        };
        let Pbkdf2 {
            salt, rounds, function, ..
        } = parameters(&scheme.kdf)?;
        let function = function.map_or(pbes2::HMAC_WITH_SHA1_OID, |function| function.oid);
        let derive = match function.to_string().as_str() {
            "1.2.840.113549.2.7" => pbkdf2_hmac::<Sha1>,
            "1.2.840.113549.2.8" => pbkdf2_hmac::<Sha224>,
            "1.2.840.113549.2.9" => pbkdf2_hmac::<Sha256>,
            "1.2.840.113549.2.10" => pbkdf2_hmac::<Sha384>,
            "1.2.840.113549.2.11" => pbkdf2_hmac::<Sha512>,
            "1.2.840.113549.2.12" => pbkdf2_hmac::<Sha512_224>,
            "1.2.840.113549.2.13" => pbkdf2_hmac::<Sha512_256>,
            _ => return Err(unsupported(function)),
        };
        self.add(rounds.into())?;
        let mut key = vec![0; key_bytes];
        derive(password.as_bytes(), salt.as_bytes(), rounds, &mut key);
        Ok(cipher(
            encrypted,
            &key,
            parameters::<OctetString>(&scheme.encryption)?.as_bytes(),
        ))
    }
}

/// `PBKDF2-params`. In the type of the crate `pkcs12`, the function isn't optional.
#[derive(Sequence)]
struct Pbkdf2 {
    salt: OctetString,
    rounds: u32,
    key_bytes: Option<u16>,
    function: Option<AlgorithmIdentifierOwned>,
}

fn parameters<T: DecodeOwned<Error = der::Error>>(algorithm: &AlgorithmIdentifierOwned) -> Result<T, Failure> {
    let parameters: &Any = algorithm.parameters.as_ref().ok_or(Failure::Malformed)?;
    Ok(T::from_der(&parameters.to_der()?)?)
}

fn unsupported(algorithm: ObjectIdentifier) -> Failure {
    Failure::Unsupported(match algorithm {
        PBMAC1 => "PBMAC1".to_owned(),
        MD5_AND_DES => "DES".to_owned(),
        pkcs12::PKCS_12_PBE_WITH_SHAAND128_BIT_RC4 | pkcs12::PKCS_12_PBE_WITH_SHAAND40_BIT_RC4 => "RC4".to_owned(),
        other => format!("the algorithm {other}"),
    })
}

/// UTF-16 with a final zero. For an empty password, .NET and OpenSSL can omit the zero.
fn encodings(password: &str) -> impl Iterator<Item = Vec<u8>> {
    let terminated = password.encode_utf16().chain([0]).flat_map(u16::to_be_bytes).collect();
    std::iter::once(terminated).chain(password.is_empty().then(Vec::new))
}

fn is_authentic<D: EagerHash + FixedOutputReset>(mac: &MacData, content: &[u8], password: &[u8]) -> der::Result<bool> {
    let size = <D as Digest>::output_size();
    let key = derive_key::<D>(
        password,
        mac.mac_salt.as_bytes(),
        Pkcs12KeyType::Mac,
        mac.iterations,
        size,
    )?;
    let hmac = Hmac::<D>::new_from_slice(&key);
    Ok(hmac.is_ok_and(|hmac| {
        hmac.chain_update(content)
            .verify_slice(mac.mac.digest.as_bytes())
            .is_ok()
    }))
}

/// Takes the encrypted bytes, the key and the initialization vector.
type Cipher = fn(&[u8], &[u8], &[u8]) -> Option<Vec<u8>>;

fn cbc<C: BlockCipherDecrypt + KeyInit>(encrypted: &[u8], key: &[u8], iv: &[u8]) -> Option<Vec<u8>> {
    Decryptor::<C>::new_from_slices(key, iv)
        .ok()?
        .decrypt_padded_vec::<Pkcs7>(encrypted)
        .ok()
}

/// Decrypts `EncryptedPrivateKeyInfo` (RFC 5958).
pub(crate) fn private_key(
    encrypted: &[u8],
    password: &str,
    rounds: &Rounds,
) -> Result<PrivateKeyDer<'static>, Failure> {
    let info: EncryptedPrivateKeyInfo = decode(encrypted)?;
    rounds.decrypt(
        &info.encryption_algorithm,
        info.encrypted_data.as_bytes(),
        password,
        plain_key,
    )
}

/// Reads `PrivateKeyInfo`.
pub(crate) fn plain_key(bytes: &[u8]) -> Option<PrivateKeyDer<'static>> {
    let key = ber::to_der(bytes)?;
    pkcs8::PrivateKeyInfoRef::from_der(&key).ok()?;
    Some(PrivatePkcs8KeyDer::from(key).into())
}
