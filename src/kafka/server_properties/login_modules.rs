//! What a node needs in its JAAS login modules, beyond what a client needs.

use std::path::Path;

use super::Obstacle;
use crate::kafka::client_properties::jaas::Module;
use crate::kafka::client_properties::kafka_opts::JvmOptions;

const CLASSES: [&str; 5] = [
    "org.apache.kafka.common.security.plain.PlainLoginModule",
    "org.apache.kafka.common.security.scram.ScramLoginModule",
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
    "com.sun.security.auth.module.Krb5LoginModule",
    "com.ibm.security.auth.module.Krb5LoginModule",
];

/// The maximum edit distance of a misspelled class name. A name that differs more can be a plug-in.
const TYPO_MAX: usize = 2;

pub(super) fn is_of_kafka(module: &Module) -> bool {
    CLASSES.contains(&module.full_class.as_str())
}

pub(super) fn require_classes(modules: &[Module], place: &str) -> Result<(), Obstacle> {
    let Some(other) = modules.iter().find(|module| !is_of_kafka(module)) else {
        return Ok(());
    };
    let is_meant =
        |class: &&str| strsim::levenshtein(&class.to_lowercase(), &other.full_class.to_lowercase()) <= TYPO_MAX;
    Err(match CLASSES.into_iter().find(is_meant) {
        Some(class) => Obstacle::Fault(format!("{place} misspells {class}")),
        None => Obstacle::NotTried(format!("{place} names a plug-in")),
    })
}

/// Unlike kraft-check, Java doesn't take the principal from the keytab.
pub(super) fn require_principal(modules: &[Module], jvm: &JvmOptions, place: &str) -> Result<(), Obstacle> {
    let lacks_principal = |module: &Module| {
        is_true(module, "useKeyTab") && !is_true(module, "useTicketCache") && module.option("principal").is_none()
    };
    if !jvm.has_principal() && modules.iter().any(lacks_principal) {
        return Err(Obstacle::Fault(format!(
            "{place} needs the option principal for its keytab"
        )));
    }
    Ok(())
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
    let keeps_keys = is_true(module, "useKeyTab") && is_true(module, "storeKey");
    (!keeps_keys).then_some("needs useKeyTab=true and storeKey=true to accept logins")
}

fn is_true(module: &Module, name: &str) -> bool {
    module
        .option(name)
        .is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kafka::client_properties::jaas;

    #[test]
    fn keytab_of_a_node_needs_a_principal() {
        let is_accepted = |option: &str, of_jvm: &str| {
            let line = format!("Krb5LoginModule required useKeyTab=true keyTab=\"k\" {option};");
            let module = jaas::line(&line).expect("a module");
            require_principal(&[module], &JvmOptions::among(&[of_jvm.to_owned()]), "line 1").is_ok()
        };
        assert!(!is_accepted("", ""));
        assert!(!is_accepted("pricipal=\"kafka/b1\"", ""));
        assert!(is_accepted("principal=\"kafka/b1\"", ""));
        assert!(is_accepted("useTicketCache=true", ""));
        assert!(is_accepted("", "-Dsun.security.krb5.principal=kafka/b1"));
    }
}
