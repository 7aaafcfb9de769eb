//! Gets tickets from KDCs (RFC 4120, section 3).

use std::cmp::Reverse;
use std::path::Path;
use std::time::{Duration, SystemTime};

use tokio::time::Instant;

use crate::kafka::security::kerberos::clock::unique_now;
use crate::kafka::security::kerberos::crypto::{EncryptionType, Key, random_number};
use crate::kafka::security::kerberos::kdc::Kdcs;
use crate::kafka::security::kerberos::keytab::Entry;
use crate::kafka::security::kerberos::krb5_conf::Krb5Conf;
use crate::kafka::security::kerberos::messages::{
    AS_REP, AS_REQ, Authenticator, KdcError, KdcRequest, KdcResponse, PA_ENC_TIMESTAMP, PA_TGS_REQ, TGS_REP, TGS_REQ,
    Ticket, ap_request, encrypted, timestamp,
};
use crate::kafka::security::kerberos::principal::Principal;
use crate::kafka::security::kerberos::refusal::{
    BAD_INTEGRITY, NO_COMMON_ENCRYPTION, PREAUTH_FAILED, PREAUTH_REQUIRED, describe, old_key,
};
use crate::kafka::security::refused::Fingerprint;
use crate::kafka::{Error, ErrorKind};

/// The lifetime that is requested for a ticket. KDCs shorten it to their own limit.
const LIFETIME: Duration = Duration::from_hours(10);
/// The maximum number of realms between the user's realm and the node's realm.
const REALMS_MAX: usize = 6;

/// Key usages.
pub const TIMESTAMP: u32 = 1;
pub const FIRST_TICKET: u32 = 3;
pub const REQUEST_CHECKSUM: u32 = 6;
pub const REQUEST: u32 = 7;
pub const NEXT_TICKET: u32 = 8;

pub(crate) fn no_ticket(message: impl Into<String>) -> Error {
    Error::new(ErrorKind::NoTicket, message.into())
}

/// kraft-check gets no ticket, but Java might.
pub(crate) fn unsupported(message: impl Into<String>) -> Error {
    Error::new(ErrorKind::NotTried, message.into())
}

fn refused(error: &KdcError, client: &Principal, server: &Principal) -> Error {
    let message = describe(error, client, server);
    if error.code == NO_COMMON_ENCRYPTION {
        unsupported(message)
    } else {
        no_ticket(message)
    }
}

pub(crate) struct Client<'a> {
    pub(crate) conf: &'a Krb5Conf,
    pub(crate) kdcs: &'a Kdcs,
    pub(crate) deadline: Instant,
}

enum Outcome {
    Ticket(Box<Ticket>),
    /// The KDC rejected the key of this type. The text is the salt that the KDC reported.
    WrongKey(EncryptionType, Option<String>),
}

impl Client<'_> {
    /// Gets the ticket for the KDC. `ktutil` can append a key with the version of an earlier one. Java then uses the
    /// last one, and `kinit` the first.
    pub(crate) async fn log_in(&self, client: &Principal, entries: &[Entry], keytab: &Path) -> Result<Ticket, Error> {
        let keys: Vec<_> = entries
            .iter()
            .map(|entry| (entry.version, entry.key.as_ref().map(Key::bytes)))
            .collect();
        let modified = keytab.metadata().and_then(|metadata| metadata.modified()).ok();
        let fingerprint = Fingerprint::of((client.to_string(), keys, keytab, modified));
        fingerprint
            .refusal()
            .map_or(Ok(()), |message| Err(no_ticket(message)))?;
        let last = newest_keys(entries.iter().rev());
        let first = newest_keys(entries.iter());
        let mut outcome = self.log_in_with(client, &last).await?;
        // A KDC counts each wrong key, so the same key isn't sent twice.
        if let Outcome::WrongKey(kind, _) = outcome
            && key_of(&first, kind).map(Key::bytes) != key_of(&last, kind).map(Key::bytes)
        {
            outcome = self.log_in_with(client, &first).await?;
        }
        match outcome {
            Outcome::Ticket(ticket) => Ok(*ticket),
            Outcome::WrongKey(_, salt) => {
                let salt = salt.filter(|salt| entries.iter().all(|entry| entry.principal.salt() != *salt));
                let message = old_key(client, salt.as_deref());
                fingerprint.set_refused(&message);
                Err(no_ticket(message))
            }
        }
    }

    async fn log_in_with(&self, client: &Principal, keys: &[&Key]) -> Result<Outcome, Error> {
        let kinds: Vec<EncryptionType> = EncryptionType::ALL
            .into_iter()
            .filter(|kind| key_of(keys, *kind).is_some())
            .collect();
        let server = Principal::kdc(&client.realm, &client.realm);
        let mut proof = None;
        let mut used = None;
        loop {
            let request = KdcRequest {
                kind: AS_REQ,
                client: Some(client),
                server: &server,
                until: SystemTime::now() + LIFETIME,
                nonce: random_number().map_err(unsupported)?,
                encryption: &kinds,
            };
            let message = request.encode(proof.as_deref().map(|proof| (PA_ENC_TIMESTAMP, proof)));
            match self.exchange(&client.realm, &message, AS_REP).await? {
                KdcResponse::Ticket(ticket) => {
                    let kind = ticket.kind;
                    let ticket = key_of(keys, kind).and_then(|key| ticket.open(key, FIRST_TICKET, request.nonce));
                    return Ok(ticket.map_or(Outcome::WrongKey(kind, None), |ticket| {
                        Outcome::Ticket(Box::new(ticket))
                    }));
                }
                KdcResponse::Error(error) if error.code == PREAUTH_REQUIRED && proof.is_none() => {
                    let mut accepted = error
                        .encryption
                        .into_iter()
                        .chain(kinds.iter().map(|kind| (*kind, None)));
                    let accepted = accepted.find_map(|(kind, salt)| Some((key_of(keys, kind)?, salt)));
                    let (key, salt) = accepted.ok_or_else(|| no_ticket(old_key(client, None)))?;
                    let sealed = key
                        .encrypt(TIMESTAMP, &timestamp(SystemTime::now()))
                        .map_err(unsupported)?;
                    proof = Some(encrypted(key.kind, &sealed));
                    used = Some(Outcome::WrongKey(key.kind, salt));
                }
                KdcResponse::Error(error) => {
                    let is_wrong_key = [PREAUTH_FAILED, BAD_INTEGRITY].contains(&error.code);
                    return match used {
                        Some(key) if is_wrong_key => Ok(key),
                        _ => Err(refused(&error, client, client)),
                    };
                }
            }
        }
    }

    /// Gets the ticket for a service, from one realm to the next if necessary. `first` is the ticket for the user's
    /// KDC.
    pub(crate) async fn ticket_for(&self, service: &str, host: &str, first: Ticket) -> Result<Ticket, Error> {
        let default_realm = self.conf.setting("default_realm").unwrap_or(&first.client.realm);
        let mut target = self.conf.realm_of(host).unwrap_or(default_realm).to_owned();
        let mut ticket = first;
        for _ in 0..REALMS_MAX {
            let Some(realm) = ticket.server.kdc_realm().map(ToOwned::to_owned) else {
                return Ok(ticket);
            };
            if realm != target {
                ticket = self.ticket_towards(&target, &realm, &ticket).await?;
                continue;
            }
            ticket = self
                .next_ticket(&ticket, &Principal::new(&[service, host], &realm))
                .await?;
            // The KDC knows that the host is in another realm.
            if let Some(referral) = ticket.server.kdc_realm() {
                referral.clone_into(&mut target);
            }
        }
        Err(unsupported(format!(
            "too many realms between {} and {host}, so check krb5.conf",
            ticket.client
        )))
    }

    /// As in Java, `capaths` applies if the KDC of `realm` doesn't know a way to the target.
    async fn ticket_towards(&self, target: &str, realm: &str, by: &Ticket) -> Result<Ticket, Error> {
        let error = match self.next_ticket(by, &Principal::kdc(target, realm)).await {
            Err(error) if error.kind != ErrorKind::KdcUnreachable => error,
            result => return result,
        };
        let path = self.conf.realms_between(&by.client.realm, target);
        let ahead = path.rsplit(|passed| *passed == realm).next().unwrap_or_default();
        for next in ahead {
            if let Ok(ticket) = self.next_ticket(by, &Principal::kdc(next, realm)).await {
                return Ok(ticket);
            }
        }
        Err(error)
    }

    /// Asks the KDC that `by` is for.
    async fn next_ticket(&self, by: &Ticket, server: &Principal) -> Result<Ticket, Error> {
        let request = KdcRequest {
            kind: TGS_REQ,
            client: None,
            server,
            until: by.ends,
            nonce: random_number().map_err(unsupported)?,
            encryption: &EncryptionType::ALL,
        };
        let checksum = by.key.checksum(REQUEST_CHECKSUM, &request.body());
        let authenticator = Authenticator {
            checksum: (by.key.kind.checksum_number(), checksum),
            time: unique_now(),
            key: None,
            sequence_number: None,
        };
        let proof = ap_request(by, &authenticator, REQUEST).map_err(unsupported)?;
        match self
            .exchange(&server.realm, &request.encode(Some((PA_TGS_REQ, &proof))), TGS_REP)
            .await?
        {
            KdcResponse::Ticket(ticket) => ticket
                .open(&by.key, NEXT_TICKET, request.nonce)
                .ok_or_else(|| malformed(&server.realm)),
            KdcResponse::Error(error) => Err(refused(&error, &by.client, server)),
        }
    }

    async fn exchange(&self, realm: &str, request: &[u8], expected: u8) -> Result<KdcResponse, Error> {
        let response = self.kdcs.exchange(self.conf, realm, request, self.deadline).await?;
        KdcResponse::read(&response, expected).ok_or_else(|| malformed(realm))
    }
}

/// Returns the keys sorted by version, and otherwise in the given order.
fn newest_keys<'a>(entries: impl Iterator<Item = &'a Entry>) -> Vec<&'a Key> {
    let mut entries: Vec<&Entry> = entries.collect();
    entries.sort_by_key(|entry| Reverse(entry.version));
    entries.into_iter().filter_map(|entry| entry.key.as_ref()).collect()
}

fn key_of<'a>(keys: &[&'a Key], kind: EncryptionType) -> Option<&'a Key> {
    keys.iter().copied().find(|key| key.kind == kind)
}

fn malformed(realm: &str) -> Error {
    unsupported(format!(
        "the KDC of the realm {realm} sent an invalid response, so check its address in krb5.conf"
    ))
}
