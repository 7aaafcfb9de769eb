//! SCRAM-SHA-256 and SCRAM-SHA-512 client (RFC 5802, RFC 7677) without channel binding.
//! Deriving keys takes a millisecond or more, so they are cached by salt.
//! Kafka stores one salt per user, so a whole cluster needs one derivation.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::{digest, hmac, pbkdf2};

use crate::kafka::security::{Secret, random};

/// No channel binding and no authorization identity.
const GS2_HEADER: &str = "n,,";
/// 16 random bytes are enough to avoid collisions.
const NONCE_BYTES: usize = 24;
/// Kafka's minimum for brokers and clients (`ScramMechanism.java`).
/// With fewer iterations, a fake server could guess the password from the client's proof.
const ITERATIONS_MIN: u32 = 4_096;
/// Kafka allows at most 16,384 (KIP-554), but credentials written directly to ZooKeeper can have more.
/// One million iterations take a third of a second.
const ITERATIONS_MAX: u32 = 1_000_000;
/// The maximum length of a salt, in bytes. Kafka's salts and nonces have about 26.
const SALT_MAX: usize = 1_024;
const MESSAGE_MAX: usize = 4_096;
/// Brokers and controllers can have different salts, and a password change creates a new salt.
const KEYS_MAX: usize = 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScramHash {
    Sha256,
    Sha512,
}

impl ScramHash {
    pub(crate) fn mechanism(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    fn digest(self) -> &'static digest::Algorithm {
        match self {
            Self::Sha256 => &digest::SHA256,
            Self::Sha512 => &digest::SHA512,
        }
    }

    fn hmac(self) -> hmac::Algorithm {
        match self {
            Self::Sha256 => hmac::HMAC_SHA256,
            Self::Sha512 => hmac::HMAC_SHA512,
        }
    }

    fn pbkdf2(self) -> pbkdf2::Algorithm {
        match self {
            Self::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
            Self::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
        }
    }
}

pub(crate) struct Scram {
    pub(crate) hash: ScramHash,
    pub(crate) user: String,
    pub(crate) password: Secret,
    /// If true, the user and password are the ID and HMAC of a delegation token (KIP-48).
    pub(super) is_token: bool,
    derived_keys: Mutex<DerivedKeys>,
}

/// The derived keys, oldest first. Concurrent logins with the same salt wait for a single derivation.
#[derive(Default)]
struct DerivedKeys {
    keys: VecDeque<(Salt, Arc<OnceLock<Arc<Keys>>>)>,
    count: usize,
}

#[derive(Clone, PartialEq, Eq)]
struct Salt {
    salt: Vec<u8>,
    iterations: NonZeroU32,
}

struct Keys {
    client: Vec<u8>,
    stored: hmac::Key,
    server: hmac::Key,
}

impl Scram {
    pub(crate) fn new(hash: ScramHash, user: String, password: Secret, is_token: bool) -> Self {
        Self {
            hash,
            user,
            password,
            is_token,
            derived_keys: Mutex::default(),
        }
    }

    pub(crate) fn derivations(&self) -> usize {
        self.derived_keys().count
    }

    fn derived_keys(&self) -> MutexGuard<'_, DerivedKeys> {
        self.derived_keys.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn keys(&self, salt: &Salt) -> Arc<Keys> {
        let mut derived_keys = self.derived_keys();
        let cached = derived_keys
            .keys
            .iter()
            .find(|(other, _)| other == salt)
            .map(|(_, keys)| Arc::clone(keys));
        let keys = cached.unwrap_or_else(|| {
            let keys = Arc::default();
            derived_keys.count += 1;
            if derived_keys.keys.len() >= KEYS_MAX {
                derived_keys.keys.pop_front();
            }
            derived_keys.keys.push_back((salt.clone(), Arc::clone(&keys)));
            keys
        });
        drop(derived_keys);
        Arc::clone(keys.get_or_init(|| Arc::new(self.derive(salt))))
    }

    fn derive(&self, salt: &Salt) -> Keys {
        let mut salted_password = vec![0; self.hash.digest().output_len()];
        // Kafka doesn't apply SASLprep (`ScramFormatter.normalize`), which wouldn't change ASCII.
        let password = self.password.expose().as_bytes();
        pbkdf2::derive(
            self.hash.pbkdf2(),
            salt.iterations,
            &salt.salt,
            password,
            &mut salted_password,
        );
        let salted_password = hmac::Key::new(self.hash.hmac(), &salted_password);
        let client_key = hmac::sign(&salted_password, b"Client Key").as_ref().to_vec();
        let stored_key = digest::digest(self.hash.digest(), &client_key);
        Keys {
            stored: hmac::Key::new(self.hash.hmac(), stored_key.as_ref()),
            server: hmac::Key::new(self.hash.hmac(), hmac::sign(&salted_password, b"Server Key").as_ref()),
            client: client_key,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ScramError {
    /// The server violated the protocol or doesn't know the password.
    InvalidMessage(String),
    /// The server's error message, not sanitized.
    Rejected(String),
}

pub(crate) fn nonce() -> Result<String, String> {
    Ok(STANDARD.encode(random(NONCE_BYTES)?))
}

pub(crate) struct ScramExchange {
    scram: Arc<Scram>,
    nonce: String,
    step: Step,
}

/// The expected server message.
enum Step {
    Challenge,
    Proof { server: Arc<Keys>, auth_message: String },
    Over,
}

impl ScramExchange {
    /// The nonce must never be reused.
    pub(crate) fn new(scram: Arc<Scram>, nonce: String) -> Self {
        Self {
            scram,
            nonce,
            step: Step::Challenge,
        }
    }

    pub(crate) fn first(&self) -> Vec<u8> {
        format!("{GS2_HEADER}{}", self.first_bare()).into_bytes()
    }

    fn first_bare(&self) -> String {
        let user = self.scram.user.replace('=', "=3D").replace(',', "=2C");
        // Kafka extension (`ScramExtensions.java`).
        let extension = if self.scram.is_token { ",tokenauth=true" } else { "" };
        format!("n={user},r={}{extension}", self.nonce)
    }

    /// Returns `None` after the server has proved that it knows the password.
    pub(crate) fn next(&mut self, message: &[u8]) -> Result<Option<Vec<u8>>, ScramError> {
        let step = std::mem::replace(&mut self.step, Step::Over);
        let message = std::str::from_utf8(message)
            .ok()
            .filter(|message| message.len() <= MESSAGE_MAX);
        let Some(message) = message else {
            return Err(invalid_message("an invalid message"));
        };
        match step {
            Step::Challenge => self.answer(message).map(Some),
            Step::Proof { server, auth_message } => {
                verify_server_signature(&server, &auth_message, message).map(|()| None)
            }
            Step::Over => Err(invalid_message("an unexpected message")),
        }
    }

    fn answer(&mut self, challenge: &str) -> Result<Vec<u8>, ScramError> {
        let mut attributes = challenge.split(',');
        let mut read_value = |name: &str, label: &str| match attributes.next().and_then(|part| part.split_once('=')) {
            Some((key, value)) if key == name => Ok(value),
            // RFC 5802 requires clients to reject mandatory extensions that they don't support.
            Some(("m", _)) => Err(invalid_message("an unsupported mandatory extension (m=)")),
            Some(("e", error)) => Err(ScramError::Rejected(error.to_owned())),
            _ => Err(invalid_message(&format!("a challenge without {label} ({name}=)"))),
        };
        let nonce = read_value("r", "the nonce")?;
        let salt = read_value("s", "the salt")?;
        let iterations = read_value("i", "the number of iterations")?;
        if !nonce.starts_with(&self.nonce) || nonce.len() == self.nonce.len() {
            return Err(invalid_message("a nonce that doesn't start with ours"));
        }
        let salt = STANDARD
            .decode(salt)
            .ok()
            .filter(|salt| !salt.is_empty() && salt.len() <= SALT_MAX);
        let salt = salt.ok_or_else(|| invalid_message("an invalid salt"))?;
        let is_allowed = |count: &NonZeroU32| (ITERATIONS_MIN..=ITERATIONS_MAX).contains(&count.get());
        let iterations = iterations.parse().ok().filter(is_allowed).ok_or_else(|| {
            invalid_message(&format!(
                "an iteration count outside {ITERATIONS_MIN} to {ITERATIONS_MAX}"
            ))
        })?;
        let keys = self.scram.keys(&Salt { salt, iterations });
        let without_proof = format!("c={},r={nonce}", STANDARD.encode(GS2_HEADER));
        let auth_message = format!("{},{challenge},{without_proof}", self.first_bare());
        let signature = hmac::sign(&keys.stored, auth_message.as_bytes());
        let proof: Vec<u8> = keys
            .client
            .iter()
            .zip(signature.as_ref())
            .map(|(key, sign)| key ^ sign)
            .collect();
        self.step = Step::Proof {
            server: keys,
            auth_message,
        };
        Ok(format!("{without_proof},p={}", STANDARD.encode(proof)).into_bytes())
    }
}

fn verify_server_signature(keys: &Keys, auth_message: &str, message: &str) -> Result<(), ScramError> {
    let attribute = message.split(',').next().unwrap_or_default();
    match attribute.split_once('=') {
        Some(("e", error)) => Err(ScramError::Rejected(error.to_owned())),
        Some(("v", signature)) => {
            let signature = STANDARD
                .decode(signature)
                .map_err(|_| invalid_message("an invalid signature"))?;
            // Constant-time comparison.
            hmac::verify(&keys.server, auth_message.as_bytes(), &signature).map_err(|_| {
                invalid_message("a wrong signature, so it doesn't know the password and might be an impostor")
            })
        }
        _ => Err(invalid_message("no signature (v=)")),
    }
}

fn invalid_message(description: &str) -> ScramError {
    ScramError::InvalidMessage(description.to_owned())
}
