//! The options of a JVM that decide about logins. Kafka's scripts take them from the variable `KAFKA_OPTS`.

use std::env;
use std::path::{Path, PathBuf};

const JAAS_FILE: &str = "-Djava.security.auth.login.config=";
const ZOOKEEPER_SECTION: &str = "-Dzookeeper.sasl.clientconfig=";
/// These options choose the principal of the server, or switch the login off.
const ZOOKEEPER_SERVER: [&str; 3] = [
    "-Dzookeeper.sasl.client=",
    "-Dzookeeper.sasl.client.",
    "-Dzookeeper.server.",
];
const KERBEROS: &str = "-Djava.security.krb5.";
const PRINCIPAL: &str = "-Dsun.security.krb5.principal=";

#[derive(Debug, Clone, Default)]
pub(crate) struct JvmOptions(Vec<String>);

impl JvmOptions {
    pub(crate) fn from_env() -> Self {
        let arguments = env::var("KAFKA_OPTS").ok().and_then(|text| shlex::split(&text));
        Self::among(&arguments.unwrap_or_default())
    }

    /// Drops all other arguments, which can be secrets.
    pub(crate) fn among(arguments: &[String]) -> Self {
        let is_known = |word: &&String| {
            [JAAS_FILE, ZOOKEEPER_SECTION, KERBEROS, PRINCIPAL]
                .iter()
                .chain(&ZOOKEEPER_SERVER)
                .any(|name| word.starts_with(name))
        };
        Self(arguments.iter().filter(is_known).cloned().collect())
    }

    /// A JVM uses the last occurrence of an option.
    fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().rev().find_map(|word| word.strip_prefix(name))
    }

    pub(crate) fn overridden_by(mut self, later: Self) -> Self {
        self.0.extend(later.0);
        self
    }

    pub(crate) fn jaas_file(&self) -> Option<PathBuf> {
        let file = self.get(JAAS_FILE)?;
        // A second = disables the JVM's default login configuration.
        let file = file.strip_prefix('=').unwrap_or(file);
        let path = file
            .strip_prefix("file:")
            .map_or(file, |rest| rest.strip_prefix("//").unwrap_or(rest));
        (!path.is_empty()).then(|| Path::new(path).to_owned())
    }

    pub(crate) fn with_jaas_file(mut self, file: Option<&str>) -> Self {
        self.0.retain(|word| !word.starts_with(JAAS_FILE));
        self.0.extend(file.map(|file| format!("{JAAS_FILE}{file}")));
        self
    }

    /// The name of the section that has the login at ZooKeeper.
    pub(crate) fn zookeeper_section(&self) -> &str {
        self.get(ZOOKEEPER_SECTION).unwrap_or("Client")
    }

    /// Whether the login at ZooKeeper has other options than the defaults.
    pub(crate) fn changes_zookeeper_login(&self) -> bool {
        let is_usual = |word: &str| {
            ["client=true", "client.username=zookeeper"]
                .iter()
                .any(|it| word.ends_with(it))
        };
        let mut changed = self.0.iter().filter(|word| !is_usual(word));
        changed.any(|word| ZOOKEEPER_SERVER.iter().any(|name| word.starts_with(name)))
    }

    /// Whether a `Krb5LoginModule` needs no option `principal`.
    pub(crate) fn has_principal(&self) -> bool {
        self.get(PRINCIPAL).is_some()
    }

    /// `name` is `conf`, `realm` or `kdc`.
    pub(crate) fn kerberos(&self, name: &str) -> Option<String> {
        self.get(&format!("{KERBEROS}{name}=")).map(ToOwned::to_owned)
    }
}
