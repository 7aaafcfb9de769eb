//! A SASL listener in front of simulated nodes, with the server side of SCRAM. Like Kafka, it answers only
//! `ApiVersions` before authentication.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use bytes::Bytes;
use kafka_protocol::messages::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use kafka_protocol::protocol::StrBytes;
use kraft_check::kafka::protocol::{
    ILLEGAL_SASL_STATE, RawRequest, SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM,
};
use kraft_check::probe::snapshot::NodeId;
use kraft_check::simulator::{SharedCluster, serve_connection};
use ring::{digest, hmac, pbkdf2};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, duplex};
use tokio::time::{Instant, sleep};

const API_VERSIONS: i16 = 18;
const SASL_HANDSHAKE: i16 = 17;
const SASL_AUTHENTICATE: i16 = 36;
/// Kafka delays the response to a failed authentication.
const FAILED_AUTHENTICATION_DELAY: Duration = Duration::from_millis(250);

type Hashes = (&'static digest::Algorithm, hmac::Algorithm, pbkdf2::Algorithm);

fn hashes(mechanism: &str) -> Hashes {
    match mechanism {
        "SCRAM-SHA-256" => (&digest::SHA256, hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256),
        _ => (&digest::SHA512, hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512),
    }
}

/// Returns the node's answer to the client's first message, or to both messages. `None` rejects the login.
pub(crate) type AcceptTicket = fn(first: &[u8], second: Option<&[u8]>) -> Option<Vec<u8>>;

#[derive(Debug)]
pub(crate) struct Guard {
    /// Empty means that the listeners don't use SASL.
    pub(crate) mechanisms: Vec<&'static str>,
    pub(crate) users: BTreeMap<&'static str, String>,
    /// Valid tokens. An unsecured token is also valid if its subject is a user.
    pub(crate) tokens: Mutex<BTreeSet<String>>,
    pub(crate) iterations: u32,
    pub(crate) own_salts: bool,
    /// `connections.max.reauth.ms`. 0 means that sessions don't expire.
    pub(crate) session_ms: u32,
    /// Replaces Kafka's message for a failed authentication.
    pub(crate) words: Option<String>,
    pub(crate) gssapi: Option<AcceptTicket>,
    /// The node closes the connection on the first request after a login, as if no rule maps the user.
    pub(crate) closes_after_login: bool,
    pub(crate) stats: Mutex<ListenerStats>,
    pub(crate) keys: Mutex<BTreeMap<String, Arc<Keys>>>,
}

#[derive(Debug, Default)]
pub(crate) struct ListenerStats {
    pub(crate) connections: usize,
    /// Requests by node and API key.
    pub(crate) requests: BTreeMap<(NodeId, i16), usize>,
    pub(crate) accepted: usize,
    pub(crate) rejected: usize,
    pub(crate) client_ids: BTreeSet<String>,
}

/// The SCRAM keys that a server stores instead of the password.
#[derive(Debug)]
pub(crate) struct Keys {
    stored: Vec<u8>,
    server: Vec<u8>,
}

impl Guard {
    /// The only user is `probe` with the password `hushhush`.
    pub(crate) fn with(mechanisms: &[&'static str]) -> Self {
        Self {
            mechanisms: mechanisms.to_vec(),
            users: BTreeMap::from([("probe", "hushhush".to_owned())]),
            tokens: Mutex::default(),
            iterations: 4_096,
            own_salts: false,
            session_ms: 0,
            words: None,
            gssapi: None,
            closes_after_login: false,
            stats: Mutex::default(),
            keys: Mutex::default(),
        }
    }

    pub(crate) fn with_stats<T>(&self, probe: impl FnOnce(&mut ListenerStats) -> T) -> T {
        probe(&mut self.stats.lock().expect("the listener statistics"))
    }

    /// Derives a user's keys in advance, as Kafka does.
    pub(crate) fn prepare(&self, mechanism: &str, user: &str, id: NodeId) {
        assert!(self.keys(mechanism, user, id).is_some(), "no user {user}");
    }

    fn salt(&self, id: NodeId) -> String {
        if self.own_salts {
            format!("salt of {id}")
        } else {
            "salt of all".to_owned()
        }
    }

    fn keys(&self, mechanism: &str, user: &str, id: NodeId) -> Option<Arc<Keys>> {
        let password = self.users.get(user)?;
        let name = format!("{mechanism} {user} {}", self.salt(id));
        let mut keys = self.keys.lock().expect("the keys");
        let keys = keys.entry(name).or_insert_with(|| {
            let (digest, hmac, pbkdf2) = hashes(mechanism);
            let mut salted = vec![0; digest.output_len()];
            let iterations = NonZeroU32::new(self.iterations).expect("iterations");
            pbkdf2::derive(
                pbkdf2,
                iterations,
                self.salt(id).as_bytes(),
                password.as_bytes(),
                &mut salted,
            );
            let key = hmac::Key::new(hmac, &salted);
            let client = hmac::sign(&key, b"Client Key");
            Arc::new(Keys {
                stored: digest::digest(digest, client.as_ref()).as_ref().to_vec(),
                server: hmac::sign(&key, b"Server Key").as_ref().to_vec(),
            })
        });
        Some(Arc::clone(keys))
    }
}

enum Step {
    Fresh,
    Handshaken(&'static str),
    Challenged {
        mechanism: &'static str,
        keys: Arc<Keys>,
        first_bare: String,
        challenge: String,
    },
    Doubted,
    /// The client's first message with GSSAPI.
    Offered(Vec<u8>),
    /// Authenticated until the session expires, if it does.
    In(Option<Instant>),
}

enum Outcome {
    Goes(Vec<u8>, Step),
    Fails(String),
}

pub(crate) async fn serve<S>(mut stream: S, guard: Arc<Guard>, cluster: SharedCluster, id: NodeId) -> io::Result<()>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    guard.with_stats(|heard| heard.connections += 1);
    let (mut inner, node) = duplex(64 * 1024);
    tokio::spawn(serve_connection(node, cluster, id));
    let mut step = if guard.mechanisms.is_empty() {
        Step::In(None)
    } else {
        Step::Fresh
    };
    loop {
        let frame = read(&mut stream).await?;
        let asked = RawRequest::read(frame.clone()).expect("a request");
        guard.with_stats(|heard| {
            let length = usize::from(u16::from_be_bytes([frame[8], frame[9]]));
            heard
                .client_ids
                .insert(String::from_utf8_lossy(&frame[10..10 + length]).into_owned());
            *heard.requests.entry((id, asked.key)).or_default() += 1;
        });
        match (&mut step, asked.key) {
            (Step::In(Some(until)), _) if *until <= Instant::now() => return Ok(()),
            (Step::In(_), _) if guard.closes_after_login => return Ok(()),
            (Step::In(_), _) | (_, API_VERSIONS) => {
                write(&mut inner, &frame).await?;
                write(&mut stream, &read(&mut inner).await?).await?;
            }
            (Step::Fresh, SASL_HANDSHAKE) => {
                let mechanism = asked
                    .decode_body::<SaslHandshakeRequest>()
                    .expect("a handshake")
                    .mechanism;
                let known = guard.mechanisms.iter().find(|known| **known == &*mechanism);
                let names = guard
                    .mechanisms
                    .iter()
                    .map(|name| StrBytes::from_static_str(name))
                    .collect();
                let answer = SaslHandshakeResponse::default().with_mechanisms(names);
                let answer = answer.with_error_code(if known.is_some() { 0 } else { UNSUPPORTED_SASL_MECHANISM });
                let bytes = asked.encode_response::<SaslHandshakeRequest>(&answer);
                stream.write_all(&bytes.expect("an answer")).await?;
                match known {
                    Some(mechanism) => step = Step::Handshaken(mechanism),
                    None => return Ok(()),
                }
            }
            (_, SASL_AUTHENTICATE) => {
                let said = asked
                    .decode_body::<SaslAuthenticateRequest>()
                    .expect("a login")
                    .auth_bytes;
                let lifetime = i64::from(asked.version >= 1) * i64::from(guard.session_ms);
                let answer = SaslAuthenticateResponse::default();
                let answer = match next(&guard, std::mem::replace(&mut step, Step::Doubted), &said, id) {
                    Outcome::Goes(bytes, next) => {
                        step = next;
                        answer.with_auth_bytes(bytes.into()).with_session_lifetime_ms(lifetime)
                    }
                    Outcome::Fails(words) => {
                        sleep(FAILED_AUTHENTICATION_DELAY).await;
                        guard.with_stats(|heard| heard.rejected += 1);
                        let words = guard.words.clone().unwrap_or(words);
                        let answer = answer.with_error_code(SASL_AUTHENTICATION_FAILED);
                        let answer = answer.with_error_message(Some(StrBytes::from_string(words)));
                        let bytes = asked.encode_response::<SaslAuthenticateRequest>(&answer);
                        stream.write_all(&bytes.expect("an answer")).await?;
                        return Ok(());
                    }
                };
                let bytes = asked.encode_response::<SaslAuthenticateRequest>(&answer);
                stream.write_all(&bytes.expect("an answer")).await?;
            }
            (_, SASL_HANDSHAKE) => {
                let answer = SaslHandshakeResponse::default().with_error_code(ILLEGAL_SASL_STATE);
                let bytes = asked.encode_response::<SaslHandshakeRequest>(&answer);
                stream.write_all(&bytes.expect("an answer")).await?;
                return Ok(());
            }
            _ => {
                sleep(FAILED_AUTHENTICATION_DELAY).await;
                return Ok(());
            }
        }
    }
}

fn next(guard: &Guard, step: Step, said: &[u8], id: NodeId) -> Outcome {
    let step = match (guard.gssapi, step) {
        (Some(accept), Step::Handshaken("GSSAPI")) => {
            let answer = accept(said, None).map(|offer| Outcome::Goes(offer, Step::Offered(said.to_vec())));
            return answer.unwrap_or_else(|| invalid("GSSAPI"));
        }
        (Some(accept), Step::Offered(first)) => {
            let answer = accept(&first, Some(said)).map(|bytes| accepted(guard, bytes));
            return answer.unwrap_or_else(|| invalid("GSSAPI"));
        }
        (_, step) => step,
    };
    let text = String::from_utf8(said.to_vec()).expect("text");
    match step {
        Step::Handshaken("PLAIN") => {
            let [_, user, password] = text.split('\0').collect::<Vec<_>>()[..] else {
                panic!("PLAIN has three parts")
            };
            if guard.users.get(user).is_some_and(|known| known == password) {
                return accepted(guard, Vec::new());
            }
            Outcome::Fails("Authentication failed: Invalid username or password".to_owned())
        }
        Step::Handshaken("OAUTHBEARER") => bearer(guard, &text),
        Step::Handshaken(mechanism) => {
            let bare = text.strip_prefix("n,,").expect("no channel binding").to_owned();
            let [user, nonce] = bare.split(',').collect::<Vec<_>>()[..] else {
                panic!("user and nonce: {bare}")
            };
            let user = user[2..].replace("=2C", ",").replace("=3D", "=");
            let Some(keys) = guard.keys(mechanism, &user, id) else {
                return invalid(mechanism);
            };
            let salt = STANDARD.encode(guard.salt(id));
            let count = guard.iterations;
            let challenge = format!("{nonce}of-the-server,s={salt},i={count}");
            let bytes = challenge.clone().into_bytes();
            Outcome::Goes(
                bytes,
                Step::Challenged {
                    mechanism,
                    keys,
                    first_bare: bare,
                    challenge,
                },
            )
        }
        Step::Challenged {
            mechanism,
            keys,
            first_bare,
            challenge,
        } => {
            let (digest, hmac, _) = hashes(mechanism);
            let (without, proof) = text.split_once(",p=").expect("a proof");
            let auth = format!("{first_bare},{challenge},{without}");
            let signature = hmac::sign(&hmac::Key::new(hmac, &keys.stored), auth.as_bytes());
            let proof = STANDARD.decode(proof).expect("base64");
            let client: Vec<u8> = proof
                .iter()
                .zip(signature.as_ref())
                .map(|(proof, sign)| proof ^ sign)
                .collect();
            if digest::digest(digest, &client).as_ref() != keys.stored {
                return invalid(mechanism);
            }
            let own = hmac::sign(&hmac::Key::new(hmac, &keys.server), auth.as_bytes());
            accepted(guard, format!("v={}", STANDARD.encode(own)).into_bytes())
        }
        Step::Doubted if said == b"\x01" => Outcome::Fails("{\"status\":\"invalid_token\"}".to_owned()),
        _ => Outcome::Fails("SaslAuthenticate request received after successful authentication".to_owned()),
    }
}

fn accepted(guard: &Guard, bytes: Vec<u8>) -> Outcome {
    guard.with_stats(|heard| heard.accepted += 1);
    let lifetime = Duration::from_millis(u64::from(guard.session_ms));
    Outcome::Goes(
        bytes,
        Step::In((!lifetime.is_zero()).then(|| Instant::now() + lifetime)),
    )
}

fn invalid(mechanism: &str) -> Outcome {
    let words = "Authentication failed during authentication due to invalid credentials with SASL mechanism";
    Outcome::Fails(format!("{words} {mechanism}"))
}

/// Accepts known tokens, and unsecured tokens whose subject is a user.
fn bearer(guard: &Guard, said: &str) -> Outcome {
    let token = said
        .strip_prefix("n,,\u{1}auth=Bearer ")
        .and_then(|rest| rest.strip_suffix("\u{1}\u{1}"));
    let token = token.expect("a token").split('\u{1}').next().expect("a token");
    let is_users = |claims: &str| {
        let claims = URL_SAFE_NO_PAD.decode(claims).unwrap_or_default();
        let claims = String::from_utf8(claims).unwrap_or_default();
        guard
            .users
            .keys()
            .any(|user| claims.contains(&format!("\"sub\":\"{user}\"")))
    };
    if guard.tokens.lock().expect("the tokens").contains(token) || token.split('.').nth(1).is_some_and(is_users) {
        return accepted(guard, Vec::new());
    }
    Outcome::Goes(b"{\"status\":\"invalid_token\"}".to_vec(), Step::Doubted)
}

async fn read(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Bytes> {
    let mut frame = vec![0; stream.read_u32().await? as usize];
    stream.read_exact(&mut frame).await?;
    Ok(frame.into())
}

async fn write(stream: &mut (impl AsyncWrite + Unpin), frame: &[u8]) -> io::Result<()> {
    let length = u32::try_from(frame.len()).expect("a small frame");
    stream.write_all(&[&length.to_be_bytes(), frame].concat()).await?;
    stream.flush().await
}
