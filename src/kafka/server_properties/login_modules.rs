//! What a node needs in its JAAS login modules, beyond what a client needs.

use std::path::Path;

use super::Obstacle;
use crate::kafka::client_properties::jaas::Module;

const CLASSES: [&str; 5] = [
    "org.apache.kafka.common.security.plain.PlainLoginModule",
    "org.apache.kafka.common.security.scram.ScramLoginModule",
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
    "com.sun.security.auth.module.Krb5LoginModule",
    "com.ibm.security.auth.module.Krb5LoginModule",
];

/// The maximum edit distance of a misspelled class name. A name that differs more can be a plug-in.
const TYPO_MAX: usize = 2;

pub(super) fn require_classes(modules: &[Module], place: &str) -> Result<(), Obstacle> {
    let Some(other) = modules
        .iter()
        .find(|module| !CLASSES.contains(&module.full_class.as_str()))
    else {
        return Ok(());
    };
    let is_meant =
        |class: &&str| strsim::levenshtein(&class.to_lowercase(), &other.full_class.to_lowercase()) <= TYPO_MAX;
    Err(match CLASSES.into_iter().find(is_meant) {
        Some(class) => Obstacle::Fault(format!("{place} misspells {class}")),
        None => Obstacle::NotTried(format!("{place} names a plug-in")),
    })
}

/// A broker also connects to itself, as the controller and as the coordinator of transactions.
pub(super) fn refusal_of_own_user(modules: &[Module]) -> Option<&'static str> {
    let (user, password) = modules
        .iter()
        .find_map(|it| it.option("username").zip(it.option("password")))?;
    let is_accepted = modules
        .iter()
        .any(|module| module.option(&format!("user_{user}")) == Some(password));
    (!is_accepted).then_some("has no option user_NAME with its own username and password")
}

pub(super) fn fault_of_keytab(module: &Module) -> Option<&'static str> {
    let keytab = Path::new(module.option("keyTab")?);
    if keytab.is_absolute() && keytab.try_exists().is_ok_and(|exists| !exists) {
        return Some("names a keyTab that doesn't exist");
    }
    let is_true = |name| {
        module
            .option(name)
            .is_some_and(|value| value.eq_ignore_ascii_case("true"))
    };
    (!is_true("useKeyTab") || !is_true("storeKey")).then_some("needs useKeyTab=true and storeKey=true to accept logins")
}
