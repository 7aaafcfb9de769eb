//! Advice for the cases in which the KDC refuses a ticket.

use std::time::SystemTime;

use crate::kafka::security::kerberos::messages::KdcError;
use crate::kafka::security::kerberos::principal::Principal;
use crate::kafka::security::secret::Secret;
use crate::kafka::security::token::sanitize_peer_text;
use crate::text::shell::quote;

/// Error codes of KDCs (RFC 4120, section 7.5.9).
pub(crate) const NO_COMMON_ENCRYPTION: i32 = 14;
pub(crate) const PREAUTH_FAILED: i32 = 24;
pub(crate) const PREAUTH_REQUIRED: i32 = 25;
pub(crate) const UNAVAILABLE: i32 = 29;
pub(crate) const BAD_INTEGRITY: i32 = 31;
pub(crate) const RESPONSE_TOO_BIG: i32 = 52;

/// The maximum length of a salt in a message, in bytes.
const SALT_MAX: usize = 200;

pub fn describe(error: &KdcError, client: &Principal, server: &Principal) -> String {
    match error.code {
        1 => format!("the account {client} has expired, so ask an administrator to extend it"),
        6 => format!("the KDC doesn't know the user {client}, so check the principal"),
        7 => unknown_server(server),
        NO_COMMON_ENCRYPTION => {
            format!("the KDC has no AES key for {server}, so enable AES for this account and renew its password")
        }
        18 => format!("the account {client} is disabled or locked, so ask an administrator to unlock it"),
        23 => format!("the password of {client} has expired, so change it and renew the keytab"),
        PREAUTH_FAILED | BAD_INTEGRITY => old_key(client, None),
        32 => "the ticket has expired, so run kinit".to_owned(),
        37 => clock_skew(error.time),
        code => {
            let text = sanitize_peer_text(&error.text, &Secret::new(""));
            let separator = if text.is_empty() { "" } else { ": " };
            format!("the KDC refuses a ticket for {server} (error {code}{separator}{text})")
        }
    }
}

/// `salt` is the KDC's salt, if `ktutil` would choose another one. Active Directory keeps the case of the account's
/// name.
pub(crate) fn old_key(client: &Principal, salt: Option<&str>) -> String {
    let problem = format!("the key for {client} in the keytab is wrong or older than the password");
    match salt.filter(|salt| salt.len() <= SALT_MAX) {
        Some(salt) => {
            format!(
                "{problem}, so renew the keytab with the KDC's salt (in ktutil, addent -s {})",
                quote(salt)
            )
        }
        None => format!("{problem}, so renew the keytab"),
    }
}

fn unknown_server(server: &Principal) -> String {
    match (server.kdc_realm(), server.names.last()) {
        (Some(realm), _) => {
            format!(
                "the realm {} doesn't trust the realm {realm}, so check domain_realm and capaths in krb5.conf",
                server.realm
            )
        }
        (None, Some(host)) if !host.contains('.') => {
            format!("the KDC doesn't know {server}, so use the full host name and check sasl.kerberos.service.name")
        }
        _ => format!("the KDC doesn't know {server}, so check the host name and sasl.kerberos.service.name"),
    }
}

fn clock_skew(kdc: Option<SystemTime>) -> String {
    let now = SystemTime::now();
    let (seconds, direction) = match now.duration_since(kdc.unwrap_or(now)) {
        Ok(ahead) => (ahead.as_secs(), "ahead of"),
        Err(behind) => (behind.duration().as_secs(), "behind"),
    };
    format!("the clock of this machine is {seconds} s {direction} that of the KDC, so synchronize both with NTP")
}
