//! A KDC for the realm LAB.TEST on 127.0.0.1, and the node's side of a login with its tickets.
//! All keys and tickets contain the mark of `secrets`.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use kraft_check::kafka::security::kerberos::asn1::{
    Fields, bytes, elements, field, integer, message, sequence, text, time,
};
use kraft_check::kafka::security::kerberos::client::{FIRST_TICKET, NEXT_TICKET, REQUEST, REQUEST_CHECKSUM, TIMESTAMP};
use kraft_check::kafka::security::kerberos::crypto::{EncryptionType, Key};
use kraft_check::kafka::security::kerberos::gss::{
    AP_REQUEST, NO_LAYER, SENT_BY_NODE, START, WRAPPED_BY_CLIENT, WRAPPED_BY_NODE, unwrap, wrap,
};
use kraft_check::kafka::security::kerberos::messages::{
    AP_REQ, AS_REP, AS_REQ, AUTHENTICATOR, ENCRYPTED_PARTS, KRB_ERROR, PA_ENC_TIMESTAMP, PA_ETYPE_INFO2, PA_TGS_REQ,
    TGS_REP, TGS_REQ, encrypted, names, read_encrypted, read_names, read_typed, typed,
};
use kraft_check::kafka::security::kerberos::principal::Principal;

use crate::wire::hostile_peers::peer;

pub(crate) const REALM: &str = "LAB.TEST";
const LIFETIME: Duration = Duration::from_hours(1);
/// The message type of a ticket, and of its encrypted part.
const TICKET: u8 = 1;
const TICKET_PART: u8 = 3;
/// The key usage of tickets.
const TICKET_KEY: u32 = 2;
const PREAUTH_REQUIRED: i32 = 25;
const PREAUTH_FAILED: i32 = 24;

pub(crate) struct Kdc {
    pub(crate) port: u16,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Kdc {
    /// `error` returns the error code for a request, such as `AS probe` or `TGS kafka/b1.example`.
    pub(crate) fn start(error: impl Fn(&str) -> Option<i32> + Send + Sync + 'static) -> Self {
        let requests = Arc::new(Mutex::new(Vec::new()));
        let kept = Arc::clone(&requests);
        let port = peer(move |mut stream| {
            let Ok(request) = receive(&mut stream) else { return };
            let (name, response) = respond(&request, &error).expect("a valid request");
            kept.lock().expect("the requests").push(name);
            let length = u32::try_from(response.len()).expect("a small response").to_be_bytes();
            let _ = stream.write_all(&[&length[..], &response].concat());
        });
        Self { port, requests }
    }

    pub(crate) fn requests(&self) -> Vec<String> {
        self.requests.lock().expect("the requests").clone()
    }
}

/// The `krb5.conf` for KDCs on these ports. Without a port, the realm has no KDC.
pub(crate) fn krb5_conf(ports: &[u16]) -> String {
    let kdcs = ports
        .iter()
        .map(|port| format!("  kdc = 127.0.0.1:{port}\n"))
        .collect::<Vec<_>>()
        .concat();
    format!(
        "[libdefaults]\n default_realm = {REALM}\n dns_lookup_kdc = false\n[realms]\n {REALM} = {{\n{kdcs} }}\n\
         [domain_realm]\n .ad.test = AD.TEST\n"
    )
}

pub(crate) fn receive(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut request = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut request)?;
    Ok(request)
}

/// The key of a user, node or KDC.
pub(crate) fn key_bytes(name: &str) -> Vec<u8> {
    format!("{}{name:.<8.8}", "hushhush".repeat(3)).into_bytes()
}

fn key(name: &str) -> Key {
    Key::new(EncryptionType::Aes256Sha1.number(), &key_bytes(name)).expect("32 bytes")
}

fn respond(request: &[u8], error: &dyn Fn(&str) -> Option<i32>) -> Option<(String, Vec<u8>)> {
    let kind = [AS_REQ, TGS_REQ]
        .into_iter()
        .find(|kind| Fields::of_message(request, *kind).is_some())?;
    let fields = Fields::of_message(request, kind)?;
    let body = Fields::of_sequence(fields.get(4)?)?;
    let server = Principal {
        names: read_names(body.get(3)?)?,
        realm: body.text(2)?,
    };
    let nonce = body.number(7)?;
    let proof = fields.get(3).map(proof);
    let failed = |name: String, code: i32| Some((name, krb_error(code)));
    if kind == AS_REQ {
        let user = Principal {
            names: read_names(body.get(1)?)?,
            realm: body.text(2)?,
        };
        let name = format!("AS {}", user.names.join("/"));
        let user_key = key(&user.names.join("/"));
        if let Some(code) = error(&name) {
            return failed(name, code);
        }
        let Some(proof) = proof else {
            return failed(name, PREAUTH_REQUIRED);
        };
        let (kind, proof) = proof?;
        assert_eq!(kind, PA_ENC_TIMESTAMP);
        if user_key.decrypt(TIMESTAMP, &read_encrypted(&proof)?.1).is_none() {
            return failed(name, PREAUTH_FAILED);
        }
        return Some((
            name,
            kdc_reply(AS_REP, &user, &server, nonce, (&user_key, FIRST_TICKET)),
        ));
    }
    let name = format!("TGS {}", server.names.join("/"));
    let (kind, proof) = proof??;
    assert_eq!(kind, PA_TGS_REQ);
    let (user, session_key, authenticator) = open_request(&proof, REQUEST)?;
    let (_, checksum) = read_typed(Fields::of_message(&authenticator, AUTHENTICATOR)?.get(3)?)
        .map(|(kind, checksum)| (kind, checksum.to_vec()))?;
    assert_eq!(checksum, session_key.checksum(REQUEST_CHECKSUM, fields.get(4)?));
    match error(&name) {
        Some(code) => failed(name, code),
        None => Some((
            name,
            kdc_reply(TGS_REP, &user, &server, nonce, (&session_key, NEXT_TICKET)),
        )),
    }
}

/// The type and value of the only element of pre-authentication data.
fn proof(data: &[u8]) -> Option<(i32, Vec<u8>)> {
    let fields = Fields::of_sequence(elements(data)?.first()?)?;
    Some((fields.number(1)?, fields.bytes(2)?.to_vec()))
}

fn kdc_reply(kind: u8, user: &Principal, server: &Principal, nonce: i32, (seal, usage): (&Key, u32)) -> Vec<u8> {
    let part = message(
        ENCRYPTED_PARTS[usize::from(kind == TGS_REP)],
        &[
            field(0, &session_key()),
            field(2, &integer(nonce)),
            field(7, &time(SystemTime::now() + LIFETIME)),
            field(9, &text(&server.realm)),
            field(10, &names(server)),
        ],
    );
    let sealed = seal.encrypt(usage, &part).expect("an encrypted part");
    message(
        kind,
        &[
            field(3, &text(&user.realm)),
            field(4, &names(user)),
            field(5, &ticket(user, server)),
            field(6, &encrypted(seal.kind, &sealed)),
        ],
    )
}

/// The KDC's response to a login.
pub(crate) fn first_ticket(user: &str) -> Vec<u8> {
    kdc_reply(
        AS_REP,
        &Principal::new(&[user], REALM),
        &Principal::kdc(REALM, REALM),
        1,
        (&key(user), FIRST_TICKET),
    )
}

fn session_key() -> Vec<u8> {
    typed(EncryptionType::Aes256Sha1.number(), &key_bytes("session"))
}

fn ticket(user: &Principal, server: &Principal) -> Vec<u8> {
    let part = message(
        TICKET_PART,
        &[
            field(1, &session_key()),
            field(2, &text(&user.realm)),
            field(3, &names(user)),
        ],
    );
    let seal = key(&server.names.join("/"));
    let sealed = seal.encrypt(TICKET_KEY, &part).expect("an encrypted part");
    // Real tickets have no field 9. This one contains the mark of a secret.
    let mark = field(9, &bytes(b"hushhush"));
    message(
        TICKET,
        &[field(2, &names(server)), field(3, &encrypted(seal.kind, &sealed)), mark],
    )
}

/// Returns the user, the session key and the decrypted authenticator.
fn open_request(request: &[u8], usage: u32) -> Option<(Principal, Key, Vec<u8>)> {
    let request = Fields::of_message(request, AP_REQ)?;
    let ticket = Fields::of_message(request.get(3)?, TICKET)?;
    let part = key(&read_names(ticket.get(2)?)?.join("/")).decrypt(TICKET_KEY, &read_encrypted(ticket.get(3)?)?.1)?;
    let part = Fields::of_message(&part, TICKET_PART)?;
    let (kind, session_key) = read_typed(part.get(1)?)?;
    let session_key = Key::new(kind, session_key)?;
    let authenticator = session_key.decrypt(usage, &read_encrypted(request.get(4)?)?.1)?;
    Some((
        Principal {
            names: read_names(part.get(3)?)?,
            realm: part.text(2)?,
        },
        session_key,
        authenticator,
    ))
}

pub(crate) fn krb_error(code: i32) -> Vec<u8> {
    let salt = field(1, &text("LAB.TESTprobe"));
    let info = sequence(&[sequence(&[
        field(0, &integer(EncryptionType::Aes256Sha1.number())),
        salt,
    ])]);
    let data = sequence(&[sequence(&[field(1, &integer(PA_ETYPE_INFO2)), field(2, &bytes(&info))])]);
    // The clock of this KDC is ten minutes behind.
    let clock = SystemTime::now() - Duration::from_mins(10);
    message(
        KRB_ERROR,
        &[
            field(4, &time(clock)),
            field(6, &integer(code)),
            field(11, &text("LOOKING_UP")),
            field(12, &bytes(&data)),
        ],
    )
}

/// The node's side of a login. Like Kafka, it rejects two logins with the same time.
pub(crate) fn accept_ticket(first: &[u8], second: Option<&[u8]>) -> Option<Vec<u8>> {
    static TIMES: Mutex<Vec<(SystemTime, i32)>> = Mutex::new(Vec::new());
    let start = first.windows(START.len()).position(|window| window == START)? + START.len();
    let (_, _, authenticator) = open_request(&first[start..], AP_REQUEST)?;
    let fields = Fields::of_message(&authenticator, AUTHENTICATOR)?;
    let (kind, key) = read_typed(fields.get(6)?)?;
    let key = Key::new(kind, key)?;
    if let Some(choice) = second {
        return (unwrap(&key, WRAPPED_BY_CLIENT, 0, choice)? == [NO_LAYER, 0, 0, 0]).then(Vec::new);
    }
    let time = (fields.time(5)?, fields.number(4)?);
    let mut times = TIMES.lock().expect("the times");
    if times.contains(&time) {
        return None;
    }
    times.push(time);
    Some(wrap(
        &key,
        WRAPPED_BY_NODE,
        SENT_BY_NODE,
        0,
        &[NO_LAYER, 0xff, 0xff, 0xff],
    ))
}

/// A keytab with one key.
pub(crate) fn keytab(user: &str, kind: EncryptionType, key: &[u8]) -> Vec<u8> {
    let number = u16::try_from(kind.number()).expect("a small number");
    keytab_with_type(user, number, key)
}

pub(crate) fn keytab_with_type(user: &str, kind: u16, key: &[u8]) -> Vec<u8> {
    let sized = |bytes: &[u8]| [&u16::try_from(bytes.len()).expect("a short text").to_be_bytes(), bytes].concat();
    let parts = [
        &[0, 1],
        &*sized(REALM.as_bytes()),
        &sized(user.as_bytes()),
        &[0; 8],
        &[2],
        &kind.to_be_bytes(),
        &sized(key),
    ];
    let entry = parts.concat();
    [
        &[5, 2],
        &u32::try_from(entry.len()).expect("a short entry").to_be_bytes()[..],
        &entry,
    ]
    .concat()
}

/// A ticket cache with the ticket for the KDC, as `kinit` writes it.
pub(crate) fn ticket_cache(user: &str, ends: SystemTime) -> Vec<u8> {
    let sized = |bytes: &[u8]| [&u32::try_from(bytes.len()).expect("a short text").to_be_bytes(), bytes].concat();
    let principal = |principal: &Principal| {
        let count = u32::try_from(principal.names.len()).expect("a few names").to_be_bytes();
        let names = principal.names.iter().flat_map(|name| sized(name.as_bytes()));
        [
            &[0, 0, 0, 1],
            &count[..],
            &sized(principal.realm.as_bytes()),
            &names.collect::<Vec<_>>(),
        ]
        .concat()
    };
    let user = Principal::new(&[user], REALM);
    let server = Principal::kdc(REALM, REALM);
    let ends = ends
        .duration_since(SystemTime::UNIX_EPOCH)
        .expect("a time after 1970")
        .as_secs();
    let parts = [
        vec![5, 4, 0, 0],
        principal(&user),
        principal(&user),
        principal(&server),
        vec![0, 18],
        sized(&key_bytes("session")),
        vec![0; 8],
        u32::try_from(ends).expect("a time before 2106").to_be_bytes().to_vec(),
        vec![0; 9 + 8],
        sized(&ticket(&user, &server)),
        sized(&[]),
    ];
    parts.concat()
}
