//! Finds the keys or tickets of a user in a keytab or a ticket cache.

use std::collections::BTreeSet;
use std::path::PathBuf;

use crate::kafka::Error;
use crate::kafka::files::read_limited;
use crate::kafka::security::kerberos::client::{no_ticket, unsupported};
use crate::kafka::security::kerberos::keytab::{self, Entry};
use crate::kafka::security::kerberos::krb5_conf::Krb5Conf;
use crate::kafka::security::kerberos::messages::Ticket;
use crate::kafka::security::kerberos::principal::Principal;
use crate::kafka::security::kerberos::ticket_cache;
use crate::text::shell::quote;

/// The maximum number of principals that a message lists.
const PRINCIPALS_MAX: usize = 3;

#[derive(Debug, Clone)]
pub struct Credentials {
    pub source: Source,
    pub file: PathBuf,
    /// `None` selects the first one in the file.
    pub principal: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    Keytab,
    /// Written by `kinit`.
    TicketCache,
}

impl Credentials {
    /// The user and its entries in the keytab. `default` applies if no principal is configured.
    pub(crate) fn keys(&self, default: Option<&str>, conf: &Krb5Conf) -> Result<(Principal, Vec<Entry>), Error> {
        let display = self.file.display();
        let entries: Vec<Entry> = self.read(keytab::read).map_err(|reason| {
            // Kafka can run as another user, and in another working directory.
            let is_missing = self.file.is_absolute() && self.file.try_exists().is_ok_and(|exists| !exists);
            if is_missing {
                no_ticket(reason)
            } else {
                unsupported(reason)
            }
        })?;
        let first = entries
            .first()
            .ok_or_else(|| no_ticket(format!("the keytab {display} is empty, so replace it")))?;
        let user = match self.principal.as_deref().or(default) {
            Some(text) => Principal::parse(text, conf.setting("default_realm")).ok_or_else(|| {
                let advice = format!("write {text}@REALM or set default_realm in {}", conf.name());
                unsupported(conf.explain(&format!("the principal {text} needs a realm"), &advice))
            })?,
            None => first.principal.clone(),
        };
        let entries = select(entries, |entry| &entry.principal, &user).map_err(|others| {
            no_ticket(format!(
                "the keytab {display} has no key for {user}, only for {others}, so check the principal"
            ))
        })?;
        if entries.iter().all(|entry| entry.key.is_none()) {
            return Err(unsupported(format!(
                "the keytab {display} has no AES key for {user}, so create one with AES"
            )));
        }
        Ok((user, entries))
    }

    /// The ticket for the KDC of the user's realm.
    pub(crate) fn first_ticket(&self) -> Result<Ticket, String> {
        let display = self.file.display();
        let kinit = self.kinit();
        let is_first = |ticket: &Ticket| ticket.server.kdc_realm() == Some(&ticket.client.realm);
        match self.tickets()?.into_iter().rfind(is_first) {
            Some(ticket) if ticket.is_valid() => Ok(ticket),
            Some(_) => Err(format!("the ticket in {display} has expired, so run {kinit}")),
            None => Err(format!("{display} has no ticket, so run {kinit}")),
        }
    }

    /// The tickets of the configured principal.
    pub(crate) fn tickets(&self) -> Result<Vec<Ticket>, String> {
        let tickets: Vec<Ticket> = self.read(ticket_cache::read)?;
        let configured = self.principal.as_deref().zip(tickets.first());
        let Some(user) = configured.and_then(|(text, first)| Principal::parse(text, Some(&first.client.realm))) else {
            return Ok(tickets);
        };
        select(tickets, |ticket| &ticket.client, &user).map_err(|others| {
            format!(
                "{} has tickets of {others}, not of {user}, so run {}",
                self.file.display(),
                self.kinit()
            )
        })
    }

    fn kinit(&self) -> String {
        let principal = self
            .principal
            .as_deref()
            .map(|principal| format!(" {}", quote(principal)));
        format!(
            "kinit -c {}{}",
            quote(&self.file.to_string_lossy()),
            principal.unwrap_or_default()
        )
    }

    fn read<T>(&self, read: fn(&[u8]) -> Result<T, &'static str>) -> Result<T, String> {
        let content = read_limited(&self.file).and_then(|bytes| read(&bytes).map_err(ToOwned::to_owned));
        content.map_err(|reason| {
            let display = self.file.display();
            match self.source {
                Source::Keytab => format!("can't read the keytab {display} ({reason}), so check its path and owner"),
                Source::TicketCache => {
                    format!(
                        "can't read the ticket cache {display} ({reason}), so run {}",
                        self.kinit()
                    )
                }
            }
        })
    }
}

/// The items of the user. Like Java and Active Directory, accepts a name in another case. The error lists the owners.
fn select<T>(mut items: Vec<T>, owner: fn(&T) -> &Principal, user: &Principal) -> Result<Vec<T>, String> {
    for is_same in [Principal::eq, Principal::eq_ignore_case] {
        if items.iter().any(|item| is_same(owner(item), user)) {
            items.retain(|item| is_same(owner(item), user));
            return Ok(items);
        }
    }
    let owners: BTreeSet<String> = items.iter().map(|item| owner(item).to_string()).collect();
    let more = owners.len().saturating_sub(PRINCIPALS_MAX);
    let listed = owners.into_iter().take(PRINCIPALS_MAX).collect::<Vec<_>>().join(", ");
    Err(if more > 0 {
        format!("{listed} and {more} more")
    } else {
        listed
    })
}
