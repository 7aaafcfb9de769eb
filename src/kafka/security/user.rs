//! Who a login is to Kafka (`DefaultKafkaPrincipalBuilder.java`). ACLs and `super.users` only know this name, which
//! follows from what the login presents and from the settings of the listener.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::kafka::security::kerberos::local_name::{RULES, local_name};
use crate::kafka::security::mapping_rules::{MAPPING_RULES, MappingRules, Unmapped};

pub(crate) const ANONYMOUS: &str = "User:ANONYMOUS";

const CLIENT_AUTH: &str = "ssl.client.auth";
const BUILDER: &str = "principal.builder.class";
const DEFAULT_BUILDER: &str = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder";

/// The settings of a listener that decide the name, with their defaults.
const NAMING: [(&str, &str); 4] = [
    (BUILDER, DEFAULT_BUILDER),
    (CLIENT_AUTH, "none"),
    (MAPPING_RULES, "DEFAULT"),
    (RULES, "DEFAULT"),
];

/// What a login presents to a listener.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Identity {
    Anonymous,
    /// The user name of PLAIN or SCRAM, or the subject of an unsigned token.
    Name(String),
    /// The subject of a client certificate.
    Certificate(String),
    /// The principal, with its realm.
    Kerberos(String),
    /// Only the node can tell, as for a signed token or a keystore with several users.
    Hidden,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct User {
    pub identity: Identity,
    pub name: Name,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Name {
    /// The text after `User:`.
    Known(String),
    /// No rule applies to the certificate, so the listener closes the connection.
    Refused,
    Unknown,
}

impl Identity {
    /// `setting` returns the value for the listener, or `None` if it is unknown. Plug-ins that build the
    /// name are rare, so only one that is known counts.
    pub(crate) fn user(self, setting: impl Fn(&str) -> Option<String>) -> User {
        let name = match &self {
            _ if setting(BUILDER).is_some_and(|class| class != DEFAULT_BUILDER) => Name::Unknown,
            Self::Anonymous => anonymous(),
            Self::Name(name) => Name::Known(name.clone()),
            Self::Certificate(subject) => of_certificate(subject, &setting).unwrap_or(Name::Unknown),
            Self::Kerberos(principal) => {
                let name = setting(RULES).and_then(|rules| local_name(principal, &rules));
                name.map_or(Name::Unknown, Name::Known)
            }
            Self::Hidden => Name::Unknown,
        };
        User { identity: self, name }
    }

    /// Whether each host usually has its own.
    pub(crate) fn is_of_host(&self) -> bool {
        matches!(self, Self::Certificate(_) | Self::Kerberos(_))
    }
}

/// The default of a setting that decides the name. `None` for any other setting.
pub(crate) fn default(name: &str) -> Option<String> {
    let (_, value) = NAMING.into_iter().find(|(known, _)| *known == name)?;
    Some(value.to_owned())
}

fn anonymous() -> Name {
    Name::Known("ANONYMOUS".to_owned())
}

fn of_certificate(subject: &str, setting: impl Fn(&str) -> Option<String>) -> Option<Name> {
    if !["required", "requested"].contains(&setting(CLIENT_AUTH)?.to_ascii_lowercase().as_str()) {
        return Some(anonymous());
    }
    match MappingRules::parse(&setting(MAPPING_RULES)?).ok()?.name(subject) {
        Ok(name) => Some(Name::Known(name)),
        Err(Unmapped::Refused) => Some(Name::Refused),
        Err(Unmapped::Unknown) => None,
    }
}

impl User {
    /// The entry for `super.users` or an ACL, such as `User:b1`.
    pub(crate) fn principal(&self) -> Option<String> {
        match &self.name {
            Name::Known(name) => Some(format!("User:{name}")),
            Name::Refused | Name::Unknown => None,
        }
    }
}

impl fmt::Display for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.name, &self.identity) {
            (Name::Known(name), Identity::Certificate(origin) | Identity::Kerberos(origin)) if name != origin => {
                write!(f, "User:{name} ({origin})")
            }
            (Name::Known(name), _) => write!(f, "User:{name}"),
            (_, Identity::Certificate(subject)) => write!(f, "the user of the certificate {subject}"),
            (_, Identity::Kerberos(name) | Identity::Name(name)) => write!(f, "the user of the login {name}"),
            (_, Identity::Anonymous | Identity::Hidden) => f.write_str("the user of its login"),
        }
    }
}
