//! Kerberos in GSS-API tokens (RFC 4121), as SASL uses them (RFC 4752).

use subtle::ConstantTimeEq;

use crate::kafka::security::kerberos::clock::unique_now;
use crate::kafka::security::kerberos::crypto::{Key, random_number};
use crate::kafka::security::kerberos::messages::{Authenticator, Ticket, ap_request};
use crate::kafka::security::stores::der::write;

/// The object identifier 1.2.840.113554.1.2.2 and the type of the first token.
pub const START: &[u8] = &[
    0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x12, 0x01, 0x02, 0x02, 0x01, 0x00,
];
pub const START_TAG: u8 = 0x60;
/// The type of a checksum that contains the flags of GSS-API.
const GSS_CHECKSUM: i32 = 0x8003;
/// Length and value of the channel bindings (none), and the flag for integrity.
const CHECKSUM: [u8; 24] = [16, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 32, 0, 0, 0];

/// Key usages.
pub const AP_REQUEST: u32 = 11;
pub const WRAPPED_BY_NODE: u32 = 22;
pub const WRAPPED_BY_CLIENT: u32 = 24;

/// The first two bytes of a wrapped message.
const WRAPPED: [u8; 2] = [5, 4];
const HEADER_BYTES: usize = 16;
/// The flag in messages of the node.
pub const SENT_BY_NODE: u8 = 1;
const ENCRYPTED: u8 = 2;

/// In the first byte of the node's offer and the client's choice: later messages are neither signed nor encrypted.
pub const NO_LAYER: u8 = 1;

/// A login that waits for the node's offer.
pub struct Context {
    /// This key is new for each login. The node proves its identity by using the key, which only the node can read in
    /// the ticket.
    key: Key,
    sequence_number: u32,
}

impl Context {
    /// Starts a login, and returns its context and the first token.
    pub fn start(ticket: &Ticket) -> Result<(Self, Vec<u8>), String> {
        let context = Self {
            key: Key::random(ticket.key.kind)?,
            sequence_number: random_number()?,
        };
        let authenticator = Authenticator {
            checksum: (GSS_CHECKSUM, CHECKSUM.to_vec()),
            time: unique_now(),
            key: Some(&context.key),
            sequence_number: Some(context.sequence_number),
        };
        let token = write(START_TAG, &[START, &ap_request(ticket, &authenticator, AP_REQUEST)?]);
        Ok((context, token))
    }

    /// Answers the node's offer of security layers.
    pub fn answer(&self, offer: &[u8]) -> Result<Vec<u8>, &'static str> {
        let offer = unwrap(&self.key, WRAPPED_BY_NODE, SENT_BY_NODE, offer)
            .ok_or("an invalid GSSAPI token, so the ticket could be for another node")?;
        match offer.first() {
            // The other three bytes are the maximum length of a signed message. No authorization identity follows.
            Some(layers) if layers & NO_LAYER != 0 => Ok(wrap(
                &self.key,
                WRAPPED_BY_CLIENT,
                0,
                self.sequence_number,
                &[NO_LAYER, 0, 0, 0],
            )),
            _ => Err("no login without signed messages"),
        }
    }
}

pub fn wrap(key: &Key, usage: u32, flags: u8, sequence_number: u32, text: &[u8]) -> Vec<u8> {
    let number = u64::from(sequence_number).to_be_bytes();
    let checksum = checksum(key, usage, text, flags, number);
    let length = u16::try_from(checksum.len()).unwrap_or_default().to_be_bytes();
    [
        &WRAPPED,
        &[flags, 0xff],
        length.as_slice(),
        &[0, 0],
        &number,
        text,
        &checksum,
    ]
    .concat()
}

/// Returns `None` if the message is encrypted, or not signed with this key by the expected side.
pub fn unwrap(key: &Key, usage: u32, sender: u8, token: &[u8]) -> Option<Vec<u8>> {
    let (header, data) = token.split_first_chunk::<HEADER_BYTES>()?;
    let [5, 4, flags, 0xff, e1, e2, r1, r2, number @ ..] = *header else {
        return None;
    };
    if flags & (SENT_BY_NODE | ENCRYPTED) != sender || data.is_empty() {
        return None;
    }
    let mut data = data.to_owned();
    let rotation = usize::from(u16::from_be_bytes([r1, r2])) % data.len();
    data.rotate_left(rotation);
    let length = data.len().checked_sub(usize::from(u16::from_be_bytes([e1, e2])))?;
    let (text, sum) = data.split_at_checked(length)?;
    bool::from(checksum(key, usage, text, flags, number).ct_eq(sum)).then(|| text.to_owned())
}

/// The checksum covers the text and the header, in which the lengths count as 0.
fn checksum(key: &Key, usage: u32, text: &[u8], flags: u8, number: [u8; 8]) -> Vec<u8> {
    key.checksum(usage, &[text, &WRAPPED, &[flags, 0xff, 0, 0, 0, 0], &number].concat())
}
