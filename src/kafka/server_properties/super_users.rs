//! The users that a file gives all rights without an ACL. Kafka hides these values, so only the file shows them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::kafka::client_properties::jaas::{self, JAAS};
use crate::kafka::security::secret::{MASK, embeds_secret};
use crate::kafka::security::user::User;
use crate::kafka::server_properties::settings::{
    ALLOW_EVERYONE, AUTHORIZER, STANDARD_AUTHORIZER, SUPER_USERS, Settings, of_listener,
};
use crate::kafka::server_properties::{Entry, ServerProperties};

/// What the next file allows, but the former one didn't.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Gains {
    pub super_users: BTreeSet<String>,
    pub allows_everyone: bool,
    /// The users that a line for PLAIN newly accepts.
    pub logins: BTreeSet<String>,
}

impl ServerProperties {
    pub(crate) fn gains_in(&self, next: &Self) -> Gains {
        // A step gives a broker the line for the controllers, on which it opens no listener.
        let of_controllers = next.settings(|_| false).controller_listeners();
        let admits = |entry: &&Entry| {
            let is_of_controllers = of_controllers
                .iter()
                .any(|it| entry.name.starts_with(&of_listener(it, "")));
            entry.name.ends_with(JAAS) && (self.entry(&entry.name).is_some() || !is_of_controllers)
        };
        let new_users = |line: &Entry| &plain_users(line) - &self.entry(&line.name).map_or_default(plain_users);
        Gains {
            super_users: &next.named_super_users() - &self.named_super_users(),
            allows_everyone: next.allows_everyone() && !self.allows_everyone(),
            logins: next.effective().filter(admits).flat_map(new_users).collect(),
        }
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

fn plain_users(entry: &Entry) -> BTreeSet<String> {
    let module = jaas::line(&entry.value).ok();
    let users = module.iter().flat_map(|module| module.options("user_"));
    users.map(|(user, _)| user.to_owned()).collect()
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
            "super.users={users}\nallow.everyone.if.no.acl.found={allows_everyone}\n\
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
        for (before, after) in [(&wide, &narrow), (&wide, &wide), (&narrow, &narrow)] {
            assert_eq!(gains(before, after), (vec![], false, vec![]));
        }
    }
}
