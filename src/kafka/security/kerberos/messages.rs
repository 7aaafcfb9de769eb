//! Messages between the client, the KDC and the nodes (RFC 4120, section 5).

use std::time::{Duration, SystemTime};

use crate::kafka::security::kerberos::asn1::{
    Fields, bytes, elements, field, flags, integer, message, sequence, text, time,
};
use crate::kafka::security::kerberos::crypto::{EncryptionType, Key};
use crate::kafka::security::kerberos::principal::Principal;

/// Message types.
pub const AS_REQ: u8 = 10;
pub const AS_REP: u8 = 11;
pub const TGS_REQ: u8 = 12;
pub const TGS_REP: u8 = 13;
pub const AP_REQ: u8 = 14;
pub const KRB_ERROR: u8 = 30;
pub const TICKET: u8 = 1;
pub const AUTHENTICATOR: u8 = 2;
/// The encrypted parts of `AS_REP` and `TGS_REP`. MIT's KDC uses the second one for both.
pub const ENCRYPTED_PARTS: [u8; 2] = [25, 26];

/// Pre-authentication data.
pub const PA_TGS_REQ: i32 = 1;
pub const PA_ENC_TIMESTAMP: i32 = 2;
pub const PA_ETYPE_INFO2: i32 = 19;

const VERSION: i32 = 5;
/// Types of names.
const USER: i32 = 1;
const SERVICE: i32 = 2;
/// A ticket is replaced this long before it expires.
const EXPIRY_MARGIN: Duration = Duration::from_secs(10);
/// Lets the KDC refer the client to the realm of a host.
const CANONICALIZE: u32 = 0x0001_0000;

/// A ticket with its session key. Only the node or KDC that it is for can read it.
#[derive(Debug, Clone)]
pub struct Ticket {
    pub client: Principal,
    pub server: Principal,
    pub key: Key,
    pub ends: SystemTime,
    pub encoded: Vec<u8>,
}

impl Ticket {
    pub(crate) fn is_valid(&self) -> bool {
        self.ends > SystemTime::now() + EXPIRY_MARGIN
    }

    /// Whether a node with one of these keys can read the ticket. `None` for an encryption that only Java has.
    pub(crate) fn opens_with<'a>(&self, mut keys: impl Iterator<Item = &'a Key>) -> Option<bool> {
        const USAGE: u32 = 2;
        let (kind, sealed) = read_encrypted(Fields::of_message(&self.encoded, TICKET)?.get(3)?)?;
        Some(keys.any(|key| key.kind == kind && key.decrypt(USAGE, &sealed).is_some()))
    }
}

pub(crate) struct KdcRequest<'a> {
    pub(crate) kind: u8,
    /// Only a request for the first ticket names the client.
    pub(crate) client: Option<&'a Principal>,
    pub(crate) server: &'a Principal,
    pub(crate) until: SystemTime,
    pub(crate) nonce: u32,
    pub(crate) encryption: &'a [EncryptionType],
}

impl KdcRequest<'_> {
    pub(crate) fn body(&self) -> Vec<u8> {
        let encryption: Vec<Vec<u8>> = self.encryption.iter().map(|kind| integer(kind.number())).collect();
        let options = if self.kind == TGS_REQ { CANONICALIZE } else { 0 };
        sequence(&[
            field(0, &flags(options)),
            self.client
                .map_or_default(|client| field(1, &typed_names(USER, client))),
            field(2, &text(&self.server.realm)),
            field(3, &names(self.server)),
            field(5, &time(self.until)),
            field(7, &integer(self.nonce)),
            field(8, &sequence(&encryption)),
        ])
    }

    /// `proof` is the type and value of the pre-authentication data.
    pub(crate) fn encode(&self, proof: Option<(i32, &[u8])>) -> Vec<u8> {
        let proof = proof.map(|(kind, value)| {
            field(
                3,
                &sequence(&[sequence(&[field(1, &integer(kind)), field(2, &bytes(value))])]),
            )
        });
        let kind = field(2, &integer(self.kind));
        message(
            self.kind,
            &[
                field(1, &integer(VERSION)),
                kind,
                proof.unwrap_or_default(),
                field(4, &self.body()),
            ],
        )
    }
}

/// Proves that the client has the key of the ticket.
pub(crate) struct Authenticator<'a> {
    /// The type and the value of the checksum.
    pub(crate) checksum: (i32, Vec<u8>),
    /// Two logins with the same time are a replay.
    pub(crate) time: SystemTime,
    pub(crate) key: Option<&'a Key>,
    pub(crate) sequence_number: Option<u32>,
}

impl Authenticator<'_> {
    fn encode(&self, client: &Principal) -> Vec<u8> {
        let (kind, checksum) = &self.checksum;
        message(
            AUTHENTICATOR,
            &[
                field(0, &integer(VERSION)),
                field(1, &text(&client.realm)),
                field(2, &typed_names(USER, client)),
                field(3, &typed(*kind, checksum)),
                field(4, &integer(microseconds(self.time))),
                field(5, &time(self.time)),
                self.key
                    .map_or_default(|key| field(6, &typed(key.kind.number(), key.bytes()))),
                self.sequence_number.map_or_default(|number| field(7, &integer(number))),
            ],
        )
    }
}

/// Shows the ticket to a node or KDC.
pub(crate) fn ap_request(ticket: &Ticket, authenticator: &Authenticator<'_>, usage: u32) -> Result<Vec<u8>, String> {
    let sealed = ticket.key.encrypt(usage, &authenticator.encode(&ticket.client))?;
    Ok(message(
        AP_REQ,
        &[
            field(0, &integer(VERSION)),
            field(1, &integer(AP_REQ)),
            field(2, &flags(0)),
            field(3, &ticket.encoded),
            field(4, &encrypted(ticket.key.kind, &sealed)),
        ],
    ))
}

/// What a client encrypts to prove that it has its key.
pub(crate) fn timestamp(now: SystemTime) -> Vec<u8> {
    sequence(&[field(0, &time(now)), field(1, &integer(microseconds(now)))])
}

pub fn encrypted(kind: EncryptionType, sealed: &[u8]) -> Vec<u8> {
    sequence(&[field(0, &integer(kind.number())), field(2, &bytes(sealed))])
}

/// A key or a checksum.
pub fn typed(kind: i32, value: &[u8]) -> Vec<u8> {
    sequence(&[field(0, &integer(kind)), field(1, &bytes(value))])
}

/// The names of a principal without its realm.
pub fn names(principal: &Principal) -> Vec<u8> {
    typed_names(if principal.names.len() == 1 { USER } else { SERVICE }, principal)
}

/// For Java and `kinit`, a client is a user even if it has a name such as `kafka/b1`.
fn typed_names(kind: i32, principal: &Principal) -> Vec<u8> {
    let names: Vec<Vec<u8>> = principal.names.iter().map(|name| text(name)).collect();
    sequence(&[field(0, &integer(kind)), field(1, &sequence(&names))])
}

fn microseconds(time: SystemTime) -> u32 {
    time.duration_since(SystemTime::UNIX_EPOCH)
        .as_ref()
        .map_or(0, Duration::subsec_micros)
}

#[derive(Debug)]
pub enum KdcResponse {
    Ticket(SealedTicket),
    Error(KdcError),
}

/// The session key is still encrypted.
#[derive(Debug)]
pub struct SealedTicket {
    client: Principal,
    encoded: Vec<u8>,
    sealed: Vec<u8>,
    pub kind: EncryptionType,
}

#[derive(Debug)]
pub struct KdcError {
    pub code: i32,
    pub text: String,
    /// The KDC's clock.
    pub time: Option<SystemTime>,
    /// What the KDC accepts for pre-authentication, in its order, each with the salt of the key.
    pub encryption: Vec<(EncryptionType, Option<String>)>,
}

impl KdcResponse {
    /// Returns `None` if the response is malformed.
    pub fn read(bytes: &[u8], kind: u8) -> Option<Self> {
        if let Some(fields) = Fields::of_message(bytes, KRB_ERROR) {
            return Some(Self::Error(KdcError {
                code: fields.number(6)?,
                text: fields.text(11).unwrap_or_default(),
                time: fields.time(4),
                encryption: fields.bytes(12).and_then(encryption_types).unwrap_or_default(),
            }));
        }
        let fields = Fields::of_message(bytes, kind)?;
        let (kind, sealed) = read_encrypted(fields.get(6)?)?;
        let client = Principal {
            names: read_names(fields.get(4)?)?,
            realm: fields.text(3)?,
        };
        Some(Self::Ticket(SealedTicket {
            client,
            encoded: fields.get(5)?.to_owned(),
            sealed,
            kind,
        }))
    }
}

impl SealedTicket {
    /// Returns `None` if the key or nonce is wrong.
    pub fn open(self, key: &Key, usage: u32, nonce: u32) -> Option<Ticket> {
        let text = key.decrypt(usage, &self.sealed)?;
        let fields = ENCRYPTED_PARTS
            .into_iter()
            .find_map(|kind| Fields::of_message(&text, kind))?;
        if fields.number(2)?.cast_unsigned() != nonce {
            return None;
        }
        let (kind, key) = read_typed(fields.get(0)?)?;
        let server = Principal {
            names: read_names(fields.get(10)?)?,
            realm: fields.text(9)?,
        };
        let ends = fields.time(7)?;
        Some(Ticket {
            client: self.client,
            server,
            key: Key::new(kind, key)?,
            ends,
            encoded: self.encoded,
        })
    }
}

/// Reads `ETYPE-INFO2` in the pre-authentication data of an error.
fn encryption_types(data: &[u8]) -> Option<Vec<(EncryptionType, Option<String>)>> {
    let info = elements(data)?.into_iter().find_map(|element| {
        let fields = Fields::of_sequence(element)?;
        if fields.number(1) == Some(PA_ETYPE_INFO2) {
            fields.bytes(2)
        } else {
            None
        }
    })?;
    let entries = elements(info)?.into_iter().filter_map(Fields::of_sequence);
    Some(
        entries
            .filter_map(|entry| Some((EncryptionType::from_number(entry.number(0)?)?, entry.text(1))))
            .collect(),
    )
}

pub fn read_encrypted(bytes: &[u8]) -> Option<(EncryptionType, Vec<u8>)> {
    let fields = Fields::of_sequence(bytes)?;
    Some((
        EncryptionType::from_number(fields.number(0)?)?,
        fields.bytes(2)?.to_owned(),
    ))
}

pub fn read_typed(bytes: &[u8]) -> Option<(i32, &[u8])> {
    let fields = Fields::of_sequence(bytes)?;
    Some((fields.number(0)?, fields.bytes(1)?))
}

pub fn read_names(bytes: &[u8]) -> Option<Vec<String>> {
    Fields::of_sequence(bytes)?.texts(1)
}
