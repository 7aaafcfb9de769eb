//! The users that a file gives all rights without an ACL. Kafka hides these values, so only the file shows them.

use std::collections::BTreeSet;

use crate::kafka::server_properties::ServerProperties;
use crate::kafka::server_properties::settings::{
    ALLOW_EVERYONE, AUTHORIZER, CONTROLLER_MECHANISM, STANDARD_AUTHORIZER, SUPER_USERS, Settings,
};

const PRINCIPAL_BUILDER: &str = "principal.builder.class";

impl ServerProperties {
    /// Whether `next` gives any user fewer rights without an ACL.
    pub(crate) fn loses_rights_in(&self, next: &Self) -> bool {
        !self.super_users().is_subset(&next.super_users()) || self.allows_everyone() && !next.allows_everyone()
    }

    /// An authorizer throws an exception for such a user (`SecurityUtils.parseKafkaPrincipal`).
    pub(crate) fn has_user_without_type(&self) -> bool {
        self.super_users().iter().any(|user| !user.contains(':'))
    }

    /// The user with which nodes log in at this controller, if it is known and isn't a super user.
    pub(crate) fn unprivileged_node_user(&self, settings: &Settings) -> Option<String> {
        self.unprivileged(settings, &self.user_at_controllers(settings)?)
    }

    /// The entry that `super.users` of this controller lacks for the user.
    pub(crate) fn unprivileged(&self, settings: &Settings, user: &str) -> Option<String> {
        let is_enforced = settings.mode().is_controller()
            && settings.value(AUTHORIZER) == Some(STANDARD_AUTHORIZER)
            && !self.allows_everyone();
        let listener = settings.controller_listeners().into_iter().next()?;
        let has_plug_in = settings.has(&settings.name_for(&listener, PRINCIPAL_BUILDER));
        if !is_enforced || has_plug_in || self.entry(SUPER_USERS).is_some_and(|entry| entry.is_unknown) {
            return None;
        }
        let user = format!("User:{user}");
        (!self.super_users().contains(user.as_str())).then_some(user)
    }

    /// `None` if rules derive the name, as from a certificate or a Kerberos principal.
    fn user_at_controllers(&self, settings: &Settings) -> Option<String> {
        let listener = settings.controller_listeners().into_iter().next()?;
        let mechanism = settings.mechanism(CONTROLLER_MECHANISM);
        if settings.protocol(&listener)? == "PLAINTEXT" {
            Some("ANONYMOUS".to_owned())
        } else if settings.uses_sasl(&listener) && (mechanism == "PLAIN" || mechanism.starts_with("SCRAM-")) {
            self.username(&listener, mechanism)
        } else {
            None
        }
    }

    pub(crate) fn allows_everyone(&self) -> bool {
        self.entry(ALLOW_EVERYONE)
            .is_some_and(|entry| entry.value.eq_ignore_ascii_case("true"))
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
