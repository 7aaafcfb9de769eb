//! The commands that grant a permission to the user of kraft-check.

use crate::facts::view::ClusterView;
use crate::kafka::security::kerberos::local_name::{RULES, local_name};
use crate::kafka::security::{Login, Security};
use crate::probe::snapshot::Node;
use crate::questions::doctor::permissions::Permission;
use crate::text::shell;

pub(super) struct Grantee {
    /// The name after `User:`. It is unknown for client certificates and for OAuth tokens.
    pub(super) name: Option<String>,
    /// Whether the name assumes the default rule for Kerberos principals.
    is_assumed: bool,
    bootstrap_server: String,
}

impl Grantee {
    pub(super) fn of(security: &Security, view: &ClusterView<'_>) -> Self {
        let login = security.login.as_deref().filter(|it| it.mechanism() != "OAUTHBEARER");
        let mut name = login.and_then(Login::user).map(ToOwned::to_owned);
        let mut is_assumed = false;
        if let Some(principal) = name.as_deref().filter(|_| login.is_some_and(Login::is_kerberos)) {
            let rules = view
                .brokers()
                .find_map(|node| node.configs.result.as_ref().ok()?.value(RULES));
            let mapped = rules.and_then(|rules| local_name(principal, rules));
            is_assumed = mapped.is_none();
            name = mapped.or_else(|| principal.split(['/', '@']).next().map(ToOwned::to_owned));
        }
        // ACLs apply to the whole cluster, so any broker that responds will do.
        let broker = view.brokers().find(|node| Node::responds(node));
        Self {
            name,
            is_assumed,
            bootstrap_server: broker.map_or_else(|| "HOST:PORT".to_owned(), |node| node.endpoint.quoted()),
        }
    }

    fn principal(&self) -> String {
        format!("User:{}", self.name.as_deref().unwrap_or("NAME"))
    }

    pub(super) fn grant(&self, permission: &Permission) -> String {
        format!(
            "kafka-acls.sh --bootstrap-server {} --command-config admin.properties \
             --add --allow-principal {} --operation {} {}",
            self.bootstrap_server,
            shell::quote(&self.principal()),
            permission.operation,
            permission.resource.flag()
        )
    }

    /// A user who lacks permissions usually can't read the rules of the brokers either.
    pub(super) fn reservation(&self) -> Option<String> {
        self.is_assumed
            .then(|| format!(" (as {}, unless {RULES} gives it another name)", self.principal()))
    }
}
