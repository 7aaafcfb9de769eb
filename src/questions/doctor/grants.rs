//! The commands that grant a permission to the user of kraft-check.

use crate::facts::users::own_user_at;
use crate::kafka::security::kerberos::local_name::RULES;
use crate::kafka::security::mapping_rules::MAPPING_RULES;
use crate::kafka::security::user::{self, Identity, User};
use crate::questions::doctor::permissions::Permission;
use crate::rules::prelude::*;
use crate::rules::security::rights::{Grant, Holder, grant};
use crate::text::shell;

/// The user of kraft-check at one kind of node.
pub(super) struct Grantee {
    /// `None` if only the node knows the name.
    principal: Option<String>,
    /// The rules whose default the name assumes.
    assumed_rules: Option<&'static str>,
    pub(super) needs: Grant,
    bootstrap_server: String,
}

impl Grantee {
    pub(super) fn at(place: NodeKind, view: &ClusterView<'_>) -> Self {
        let user = own_user_at(view, place);
        let known = user.as_ref().and_then(User::principal);
        let assumed = user
            .filter(|_| known.is_none())
            .and_then(|user| with_default_rules(user.identity));
        let (assumed, assumed_rules) = assumed.unzip();
        let awaits_acls = view
            .live_leader()
            .is_err_and(|it| it.error.kind == ErrorKind::SuperUserRequired);
        // ACLs apply to the whole cluster, so any broker that responds will do.
        let broker = view.brokers().find(|node| Node::responds(node));
        Self {
            principal: known.or(assumed),
            assumed_rules,
            needs: grant(Holder::KraftCheck, place, !awaits_acls),
            bootstrap_server: broker.map_or_else(|| "HOST:PORT".to_owned(), |node| node.endpoint.quoted()),
        }
    }

    pub(super) fn principal(&self) -> &str {
        self.principal.as_deref().unwrap_or("User:NAME")
    }

    pub(super) fn grant(&self, permission: &Permission) -> String {
        format!(
            "kafka-acls.sh --bootstrap-server {} --command-config admin.properties \
             --add --allow-principal {} --operation {} {}",
            self.bootstrap_server,
            shell::quote(self.principal()),
            permission.operation,
            permission.resource.flag()
        )
    }

    /// A user who lacks permissions usually can't read the rules of the brokers either.
    pub(super) fn reservation(&self) -> Option<String> {
        let rules = self.assumed_rules?;
        Some(format!(
            " (as {}, unless {rules} gives it another name)",
            self.principal()
        ))
    }
}

fn with_default_rules(identity: Identity) -> Option<(String, &'static str)> {
    match identity {
        Identity::Certificate(subject) => Some((format!("User:{subject}"), MAPPING_RULES)),
        Identity::Kerberos(_) => Some((identity.user(user::default).principal()?, RULES)),
        _ => None,
    }
}
