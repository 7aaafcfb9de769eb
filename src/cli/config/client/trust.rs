//! Protects a login from an untrusted config file, which is `./kraft-check.toml` unless `--config` names it.
//!
//! Such a file must not send the login to hosts that only this file names, and must not weaken the login's settings.
//! Whatever comes from such a file has [`Scope::WorkingDirectory`].

use std::collections::BTreeMap;
use std::path::Path;

use crate::cli::config::client::{ConfigMessages, find};
use crate::cli::config::file::local::{LOCAL_FILE, ignored_keys, scope};
use crate::cli::config::{CliError, config_error, metrics_endpoints};
use crate::kafka::client_properties::config_providers::Scope;
use crate::kafka::client_properties::notes::{PropertiesError, PropertiesResult, PropertyNotes};
use crate::kafka::client_properties::{self, ClientProperties, Overrides};
use crate::kafka::security::Security;
use crate::kafka::server_properties::settings::{BROKER_MECHANISM, CONTROLLER_MECHANISM, Settings as NodeSettings};
use crate::probe::Plan;
use crate::probe::security::MetricsSecurity;
use crate::report::settings::{PROPERTY, Settings};
use crate::report::text::sentence;
use crate::report::warning::SettingsWarning;

const PROTOCOL: &str = "security.protocol";
const ALGORITHM: &str = "ssl.endpoint.identification.algorithm";
const TRUSTSTORE: &str = "ssl.truststore.";
const MECHANISM: &str = "sasl.mechanism";
const JAAS: &str = "sasl.jaas.config";
pub(crate) const TRUSTSTORES: [&str; 2] = ["ssl.truststore.location", "ssl.truststore.certificates"];
const TOKEN_ENDPOINT: &str = "sasl.oauthbearer.token.endpoint.url";
const METRICS_CONFIG: &str = "metrics-config";
const CLIENT_SECRET: &str = "sasl.oauthbearer.client.credentials.client.secret";

/// Who could read a login.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Readers {
    /// The login is safe, or it comes from the same file as the hosts.
    Nobody,
    Hosts,
    /// The untrusted file decides about the encryption, or about who receives the login.
    Anybody,
}

/// Reads the client properties for brokers and controllers.
pub(crate) struct Logins<'a> {
    overrides: Overrides,
    settings: &'a Settings,
    pub(crate) notes: PropertyNotes,
    /// Overrides that would weaken a login.
    ignored: Vec<String>,
    /// For each login, the name of the setting that provides it, and who could read it.
    readable: Vec<(String, Readers)>,
}

impl<'a> Logins<'a> {
    pub(crate) fn new(overrides: Overrides, settings: &'a Settings) -> Self {
        Self {
            overrides,
            settings,
            notes: PropertyNotes::default(),
            ignored: Vec::new(),
            readable: Vec::new(),
        }
    }

    /// `key` is the flag that names the file.
    pub(crate) fn read(&mut self, key: &str, file: Option<&Path>) -> PropertiesResult<(ClientProperties, Security)> {
        let file = find(file, key, self.settings)?;
        let mut overrides = self.overrides.clone();
        if overrides.scope == Scope::WorkingDirectory && file.is_some_and(|(_, scope)| scope == Scope::Everything) {
            let own = ClientProperties::read(file, &Overrides::default(), &mut PropertyNotes::default())?;
            self.ignored.extend(remove_weaker(&own, &mut overrides));
        }
        let properties = ClientProperties::read(file, &overrides, &mut self.notes)?;
        let security =
            client_properties::security(&properties, &mut self.notes).map_err(|PropertiesError(message)| {
                // An ignored override can be the reason for the error, so the message includes the warning about it.
                PropertiesError(
                    self.warning()
                        .map_or(message.clone(), |warning| format!("{message}. {warning}")),
                )
            })?;
        let key = if properties.is_override(JAAS) { PROPERTY } else { key };
        self.readable
            .push((self.settings.origin(key).name(key), readers(&properties, &security)));
        Ok((properties, security))
    }

    fn warning(&self) -> Option<String> {
        let mut keys = self.ignored.clone();
        keys.sort();
        keys.dedup();
        (!keys.is_empty()).then(|| ignored_keys(&keys))
    }

    pub(crate) fn add_warning(&self, mut notes: ConfigMessages) -> ConfigMessages {
        if let Some(message) = self.warning() {
            notes.warn(SettingsWarning::KeyIgnored, sentence(message));
        }
        notes
    }

    /// Rejects a login that the untrusted file would expose. Call this before anything is sent.
    pub(crate) fn refuse_readers(&self, has_untrusted_hosts: bool) -> Result<(), CliError> {
        for (login, readers) in &self.readable {
            match readers {
                Readers::Anybody => return Err(refusal("the security of the connection", login, "others")),
                Readers::Hosts if has_untrusted_hosts => return Err(refusal("the host", login, "this host")),
                _ => {}
            }
        }
        Ok(())
    }
}

fn refusal(named: &str, login: &str, reader: &str) -> CliError {
    config_error(format!(
        "{LOCAL_FILE} sets {named}, and {login} the login, which {reader} could read. If you trust \
         the file, set --config {LOCAL_FILE} or KRAFT_CHECK_CONFIG={LOCAL_FILE}"
    ))
}

/// Rejects a login for metrics endpoints that the untrusted file would expose. `security` must have only the hosts that
/// the file of `--metrics-config` names.
pub(crate) fn refuse_readers_of_metrics(
    plan: &Plan,
    security: &MetricsSecurity,
    has_truststore: bool,
    settings: &Settings,
) -> Result<(), CliError> {
    let is_untrusted = |key: &str| scope(settings, key) == Scope::WorkingDirectory;
    let has_template = plan.broker_metrics_url.is_some() || plan.controller_metrics_url.is_some();
    let is_named_by_file =
        ["metrics", "broker-metrics"].into_iter().any(is_untrusted) || plan.has_untrusted_hosts && has_template;
    let is_private = metrics_endpoints::are_all_encrypted(plan)
        && (has_truststore
            || metrics_endpoints::hosts(plan)
                .iter()
                .all(|host| security.hosts.include(host)));
    if security.authorization.is_none() || is_untrusted(METRICS_CONFIG) || !is_named_by_file || is_private {
        return Ok(());
    }
    Err(refusal(
        "the metrics endpoints",
        &settings.origin(METRICS_CONFIG).name(METRICS_CONFIG),
        "their hosts",
    ))
}

/// Rejects a login in the file of a node that the untrusted file would expose. Call this before anything is sent.
pub(crate) fn refuse_readers_of_node(plan: &Plan, node: &NodeSettings) -> Result<(), CliError> {
    let of_controllers = node
        .controller_listeners()
        .into_iter()
        .take(1)
        .map(|it| (it, CONTROLLER_MECHANISM));
    let mut logins = of_controllers.chain([(node.inter_broker_listener(), BROKER_MECHANISM)]);
    let is_exposed = |(listener, mechanism): (String, &str)| {
        let has_truststore = TRUSTSTORES.iter().any(|it| node.is_set(&node.name_for(&listener, it)));
        node.uses_sasl(&listener)
            && is_readable(node.mechanism(mechanism))
            && !(node.uses_tls(&listener) && has_truststore)
    };
    if plan.has_untrusted_hosts && logins.any(is_exposed) {
        return Err(refusal("the host", "--server-properties", "this host"));
    }
    Ok(())
}

/// Removes the overrides that would weaken the login in `file`, and returns their keys.
fn remove_weaker(file: &ClientProperties, overrides: &mut Overrides) -> Vec<String> {
    // The last override of a key counts. An override that repeats the value in `file` changes nothing, so it doesn't
    // count as a decision of the untrusted file.
    let set: BTreeMap<String, String> = std::mem::take(&mut overrides.properties).into_iter().collect();
    let set: BTreeMap<_, _> = set
        .into_iter()
        .filter(|(key, value)| file.text(key) != Some(value))
        .collect();
    let mechanism = set.get(MECHANISM).map(String::as_str).or_else(|| file.get(MECHANISM));
    // Without `sasl.jaas.config`, the login is in the file that KAFKA_OPTS names.
    let has_login = file.get(CLIENT_SECRET).is_some()
        || !set.contains_key(JAAS) && [JAAS, MECHANISM].iter().any(|key| file.get(key).is_some());
    let is_readable = has_login && mechanism.is_some_and(is_readable);
    let is_weaker = |key: &str, value: &str| match key {
        PROTOCOL => {
            let (old_tls, old_sasl) = encryption_and_login(file.get(PROTOCOL).unwrap_or_default());
            let (tls, sasl) = encryption_and_login(value);
            value.contains("${") || old_tls && !tls || old_sasl && !sasl || is_readable && !old_sasl && !tls
        }
        // Kafka doesn't check host names if this is empty, and a reference can lead to nothing.
        ALGORITHM => value.is_empty() || value.contains("${"),
        TOKEN_ENDPOINT => has_login,
        // The options in `sasl.jaas.config` can turn off the checks for the token endpoint.
        JAAS => file.get(CLIENT_SECRET).is_some(),
        key => key.starts_with(TRUSTSTORE) && (is_readable || file.has_any(TRUSTSTORE)),
    };
    let (weaker, rest): (Vec<_>, Vec<_>) = set.iter().partition(|(key, value)| is_weaker(key, value));
    overrides.properties = rest
        .into_iter()
        .map(|(key, value)| (key.clone(), value.clone()))
        .collect();
    weaker.into_iter().map(|(key, _)| key.clone()).collect()
}

fn encryption_and_login(protocol: &str) -> (bool, bool) {
    let protocol = protocol.to_ascii_uppercase();
    (protocol.ends_with("SSL"), protocol.starts_with("SASL"))
}

/// Whether the receiver can read a login with this mechanism. SCRAM proves the password without sending it.
fn is_readable(mechanism: &str) -> bool {
    !mechanism.starts_with("SCRAM")
}

fn readers(properties: &ClientProperties, security: &Security) -> Readers {
    let comes_from = |scope: Scope, key: &str| properties.text(key).is_some() && properties.scope(key) == scope;
    let is_own = |key: &str| comes_from(Scope::Everything, key);
    let is_own_login = [JAAS, CLIENT_SECRET, TOKEN_ENDPOINT].into_iter().any(is_own)
        || properties.get(JAAS).is_none() && is_own(MECHANISM);
    let login = security
        .login
        .as_ref()
        .filter(|login| is_own_login && is_readable(login.mechanism()));
    if login.is_none() {
        return Readers::Nobody;
    }
    let is_set_by_file = |key: &str| comes_from(Scope::WorkingDirectory, key);
    let is_weakened = is_set_by_file(PROTOCOL) && security.tls.is_none()
        || is_set_by_file(ALGORITHM) && properties.get(ALGORITHM).is_none()
        || is_set_by_file(TOKEN_ENDPOINT)
        || TRUSTSTORES.into_iter().any(is_set_by_file);
    let has_own_truststore = security.tls.is_some() && TRUSTSTORES.into_iter().any(is_own);
    match (is_weakened, has_own_truststore) {
        (true, _) => Readers::Anybody,
        (false, false) => Readers::Hosts,
        (false, true) => Readers::Nobody,
    }
}
