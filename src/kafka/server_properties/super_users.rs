//! The users that a file gives all rights without an ACL. Kafka hides these values, so only the file shows them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::kafka::client_properties::jaas::Module;
use crate::kafka::security::secret::{MASK, embeds_secret};
use crate::kafka::security::user::User;
use crate::kafka::server_properties::ServerProperties;
use crate::kafka::server_properties::login_modules::is_of_kafka;
use crate::kafka::server_properties::settings::{
    ALLOW_EVERYONE, AUTHORIZER, Listener, ListenerLogin, STANDARD_AUTHORIZER, SUPER_USERS, Settings,
};

/// What the next file allows, but the former one didn't.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Gains {
    pub super_users: BTreeSet<String>,
    pub allows_everyone: bool,
    /// The users that a line for PLAIN newly accepts.
    pub logins: BTreeSet<String>,
    /// The names of the lines whose logins get another module, or other options that can admit users. Since format 15.
    #[serde(default)]
    pub other_modules: BTreeSet<String>,
}

/// The options that only say how the node itself logs in.
const HARMLESS_OPTIONS: [&str; 19] = [
    "clientId",
    "clientSecret",
    "debug",
    "doNotPrompt",
    "isInitiator",
    "keyTab",
    "password",
    "principal",
    "refreshKrb5Config",
    "renewTGT",
    "renewTicket",
    "scope",
    "serviceName",
    "storeKey",
    "ticketCache",
    "tokenauth",
    "useKeyTab",
    "useTicketCache",
    "username",
];
/// The beginnings of more such options, and of the users, which are compared by name.
const HARMLESS_PREFIXES: [&str; 3] = ["extension_", "unsecuredLogin", "user_"];

impl ServerProperties {
    pub(crate) fn gains_in(&self, next: &Self) -> Gains {
        let mut gains = Gains {
            super_users: &next.named_super_users() - &self.named_super_users(),
            allows_everyone: next.allows_everyone() && !self.allows_everyone(),
            ..Gains::default()
        };
        let settings = next.settings(|_| false);
        for Listener { name, .. } in settings.listeners().iter().filter(|it| settings.uses_sasl(&it.name)) {
            for mechanism in settings.enabled_mechanisms(name) {
                let [before, after] = [self, next].map(|file| file.login_modules(name, mechanism));
                if mechanism == "PLAIN" {
                    gains.logins.extend(&plain_users(&after) - &plain_users(&before));
                }
                if !before.is_empty() && !after.is_empty() && rules(&before) != rules(&after) {
                    gains
                        .other_modules
                        .insert(ListenerLogin::new(name, mechanism).property());
                }
            }
        }
        gains
    }

    /// A missing line end can join a secret to an entry, so such an entry is masked.
    pub(crate) fn named_super_users(&self) -> BTreeSet<String> {
        let mask = |user| if embeds_secret(user) { MASK } else { user };
        self.super_users()
            .into_iter()
            .map(|user| mask(user).to_owned())
            .collect()
    }

    /// Whether `next` gives any user fewer rights without an ACL.
    pub(crate) fn loses_rights_in(&self, next: &Self) -> bool {
        !self.super_users().is_subset(&next.super_users()) || self.allows_everyone() && !next.allows_everyone()
    }

    /// An authorizer throws an exception for such a user (`SecurityUtils.parseKafkaPrincipal`).
    pub(crate) fn has_user_without_type(&self) -> bool {
        self.super_users().iter().any(|user| !user.contains(':'))
    }

    /// Only Kafka's own authorizer is known to read `super.users`.
    pub(crate) fn has_standard_authorizer(settings: &Settings) -> bool {
        settings.mode().is_controller() && settings.value(AUTHORIZER) == Some(STANDARD_AUTHORIZER)
    }

    /// The entry that `super.users` of this controller is known to lack for the user.
    pub(crate) fn unprivileged(&self, settings: &Settings, user: &User) -> Option<String> {
        let entries = self
            .entry(SUPER_USERS)
            .map_or(Ok(String::new()), |entry| self.resolve(entry))
            .ok()?;
        let principal = user.principal().filter(|_| Self::has_standard_authorizer(settings))?;
        entries
            .split(';')
            .all(|entry| entry.trim() != principal)
            .then_some(principal)
    }

    pub(crate) fn allows_everyone(&self) -> bool {
        let value = self.entry(ALLOW_EVERYONE).and_then(|entry| self.resolve(entry).ok());
        value.is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    fn super_users(&self) -> BTreeSet<&str> {
        let users = self
            .entry(SUPER_USERS)
            .filter(|entry| !entry.is_unknown)
            .into_iter()
            .flat_map(|entry| entry.value.split(';'));
        users.map(str::trim).filter(|user| !user.is_empty()).collect()
    }
}

fn plain_users(modules: &[Module]) -> BTreeSet<String> {
    let users = modules.iter().flat_map(|module| module.options("user_"));
    users.map(|(user, _)| user.to_owned()).collect()
}

/// The plug-ins, and the options that can decide about a login. A JAAS file can have Kafka's modules for several mechanisms.
fn rules(modules: &[Module]) -> BTreeSet<(&str, &str)> {
    let plug_ins = modules
        .iter()
        .filter(|it| !is_of_kafka(it))
        .map(|it| ("", it.full_class.as_str()));
    let options = modules.iter().flat_map(|module| module.options(""));
    plug_ins.chain(options.filter(|(name, _)| !is_harmless(name))).collect()
}

fn is_harmless(option: &str) -> bool {
    HARMLESS_OPTIONS.contains(&option) || HARMLESS_PREFIXES.iter().any(|it| option.starts_with(it))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gains(before: &str, after: &str) -> (Vec<String>, bool, Vec<String>) {
        let [before, after] = [before, after].map(|it| ServerProperties::parse(it.into()).expect("a file"));
        let gains = before.gains_in(&after);
        (
            Vec::from_iter(gains.super_users),
            gains.allows_everyone,
            Vec::from_iter(gains.logins),
        )
    }

    fn file(users: &str, allows_everyone: &str, logins: &str) -> String {
        format!(
            "super.users={users}\nallow.everyone.if.no.acl.found={allows_everyone}\nlisteners=IN://:1,OUT://:2\n\
             listener.security.protocol.map=IN:SASL_SSL,OUT:SASL_SSL,CONTROLLER:SASL_SSL\nsasl.enabled.mechanisms=PLAIN\n\
             listener.name.in.plain.sasl.jaas.config=a.PlainLoginModule required {logins};"
        )
    }

    #[test]
    fn only_what_the_next_file_adds_is_a_gain() {
        let narrow = file("User:a", "false", r#"user_a="x""#);
        let wide = file("User:a; User:b", "TRUE", r#"user_a="y" user_c="x""#);
        assert_eq!(
            gains(&narrow, &wide),
            (vec!["User:b".to_owned()], true, vec!["c".to_owned()])
        );
        let new_line = |listener: &str| {
            let line =
                format!("listener.name.{listener}.plain.sasl.jaas.config=a.PlainLoginModule required user_d=\"x\";");
            gains(
                &narrow,
                &format!("{narrow}\ncontroller.listener.names=CONTROLLER\n{line}"),
            )
            .2
        };
        assert_eq!(
            (new_line("out"), new_line("controller")),
            (vec!["d".to_owned()], vec![])
        );
        let modules = |after: &str| {
            let [before, after] = [&narrow, after].map(|it| ServerProperties::parse(it.into()).expect("a file"));
            before.gains_in(&after).other_modules.len()
        };
        let other = [
            narrow.replace("a.Plain", "b.Plain"),
            narrow.replace("user_a", "directory"),
            wide.clone(),
        ];
        assert_eq!(other.map(|it| modules(&it)), [1, 1, 0]);
        for option in ["userProvider", "userFilter", "useSSL", "passwordFile", "principalClass"] {
            assert_eq!(modules(&narrow.replace("user_a", option)), 1, "{option}");
        }
        for option in ["username", "password", "useKeyTab", "clientSecret", "extension_a"] {
            assert_eq!(modules(&narrow.replace("user_a", option)), 0, "{option}");
        }
        for (before, after) in [(&wide, &narrow), (&wide, &wide), (&narrow, &narrow)] {
            assert_eq!(gains(before, after), (vec![], false, vec![]));
        }
    }
}
