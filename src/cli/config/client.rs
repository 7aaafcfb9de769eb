//! Reads Kafka client properties from files and `-X`.
//! Brokers, controllers and metrics endpoints can have separate files.

pub mod metrics;
pub mod trust;
pub mod zookeeper;

use std::collections::BTreeSet;
use std::env;
use std::path::Path;
use std::time::Duration;

use crate::cli::args::ProbeArgs;
use crate::cli::config::client::trust::Logins;
use crate::cli::config::file::local::scope;
use crate::cli::config::{CliError, config_error, error_at};
use crate::cli::values::{InvalidValue, ListedAddress, merge_duplicates};
use crate::kafka::client_properties::config_providers::Scope;
use crate::kafka::client_properties::notes::{PropertiesError, PropertyNotes, PropertyWarning};
use crate::kafka::client_properties::{ClientProperties, Overrides, read_as_utf8, resolve_path};
use crate::kafka::security::observed::{Observation, Observations};
use crate::probe::Address;
use crate::probe::security::ClientSecurity;
use crate::report::Warning;
use crate::report::settings::{Origin, PROPERTY, Settings};
use crate::report::warning::SettingsWarning;

const CONTROLLERS: &str = "bootstrap.controllers";

/// The first request is `ApiVersions`, which a broker answers from memory. TCP repeats a lost SYN after one second.
const FIRST_RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, Default)]
pub struct ConfigMessages {
    pub warnings: Vec<Warning>,
    /// Messages for standard error, each with the number of `-v` that it requires.
    pub remarks: Vec<(u8, String)>,
    /// Environment variables that contain secrets. Hooks don't inherit them.
    pub secret_variables: BTreeSet<String>,
    /// What the connections reveal. It grows while kraft-check connects.
    pub observations: Observations,
}

impl ConfigMessages {
    /// Includes what the connections have revealed so far.
    pub fn all_warnings(&self) -> Vec<Warning> {
        let mut all = self.clone();
        let mut hosts = Vec::new();
        for observation in self.observations.all() {
            match observation {
                Observation::ReadAsUtf8(file) => {
                    all.warn(
                        SettingsWarning::Properties(PropertyWarning::FileNotAscii),
                        read_as_utf8(&file) + ".",
                    );
                }
                Observation::CommonNameUsed(host) => hosts.push(host),
            }
        }
        if !hosts.is_empty() {
            let hosts = hosts.join(", ");
            let message = format!("Certificates without subjectAltName, accepted by their common name (CN): {hosts}.");
            all.warn(SettingsWarning::Properties(PropertyWarning::CommonNameUsed), message);
        }
        all.warnings
    }

    pub(crate) fn warn(&mut self, kind: SettingsWarning, message: String) {
        self.warnings.push(kind.with(message));
    }
}

impl From<PropertyNotes> for ConfigMessages {
    fn from(notes: PropertyNotes) -> Self {
        let PropertyNotes {
            warnings,
            remarks,
            secret_variables,
            observations,
        } = notes;
        let mut config = Self {
            warnings: Vec::new(),
            remarks,
            secret_variables,
            observations,
        };
        for (kind, message) in warnings {
            // These messages begin with the name of a file, which keeps its first letter.
            config.warn(SettingsWarning::Properties(kind), message + ".");
        }
        config
    }
}

impl From<PropertiesError> for CliError {
    fn from(PropertiesError(message): PropertiesError) -> Self {
        config_error(message)
    }
}

/// Client properties, and the settings that they can replace.
pub(crate) struct Client {
    pub(crate) access: ClientSecurity,
    pub(crate) notices: ConfigMessages,
    pub(crate) brokers: Vec<Address>,
    pub(crate) controllers: Vec<Address>,
    pub(crate) request_timeout: Duration,
    pub(crate) first_response_timeout: Option<Duration>,
    pub(crate) probe_timeout: Duration,
    /// Whether only an untrusted file names some of the addresses.
    pub(crate) has_untrusted_hosts: bool,
    /// Whether the metrics endpoints need a certificate of the user's own CA.
    pub(crate) has_metrics_truststore: bool,
}

/// `probe_timeout` is the flag that `default.api.timeout.ms` can replace, and its value.
pub(crate) fn read_all(
    args: &ProbeArgs,
    probe_timeout: (&str, Duration),
    settings: &Settings,
) -> Result<Client, CliError> {
    let name = match settings.origin(PROPERTY) {
        Origin::Flag => "-X".to_owned(),
        origin => origin.name(PROPERTY),
    };
    let overrides = Overrides {
        name,
        properties: args.properties.clone(),
        scope: scope(settings, PROPERTY),
    };
    let mut logins = Logins::new(overrides, settings);
    let (brokers, broker_security) = logins.read("command-config", args.command_config.as_deref())?;
    let controllers = args.controller_command_config.as_deref();
    let controllers = controllers
        .map(|file| logins.read("controller-command-config", Some(file)))
        .transpose()?;
    let (controllers, controller_security) = controllers.unzip();
    let mut notes = std::mem::take(&mut logins.notes);
    let zookeeper = zookeeper::security(&brokers, &broker_security, &mut notes)?;
    let metrics_file = find(args.metrics_config.as_deref(), "metrics-config", settings)?;
    let (metrics_security, has_metrics_truststore) = metrics::security(metrics_file, &mut notes)?;
    let controllers = controllers.filter(|properties| properties.get(CONTROLLERS).is_some());
    let (controllers, file_flag) = match &controllers {
        Some(controllers) => (controllers, "controller-command-config"),
        None => (&brokers, "command-config"),
    };
    let source = if controllers.is_override(CONTROLLERS) {
        PROPERTY
    } else {
        file_flag
    };
    // Controllers of a weaker source could belong to another cluster.
    let is_replaced = rank(settings, "bootstrap-server") < rank(settings, source);
    // One timeout applies to connecting and to each request.
    let timeouts = ["request.timeout.ms", "socket.connection.setup.timeout.ms"];
    let request_timeout = timeouts
        .into_iter()
        .find(|key| brokers.get(key).is_some())
        .unwrap_or_default();
    let is_default = request_timeout.is_empty() && *settings.origin("request-timeout") == Origin::Default;
    let (broker_addresses, broker_scope) = addresses(
        Some(&brokers),
        "bootstrap.servers",
        "bootstrap-server",
        &args.bootstrap_servers,
        settings,
    )?;
    let (controller_addresses, controller_scope) = addresses(
        (!is_replaced).then_some(controllers),
        CONTROLLERS,
        "bootstrap-controller",
        &args.bootstrap_controllers,
        settings,
    )?;
    let has_untrusted_hosts = !broker_addresses.is_empty() && broker_scope == Scope::WorkingDirectory
        || !controller_addresses.is_empty() && controller_scope == Scope::WorkingDirectory;
    logins.refuse_readers(has_untrusted_hosts)?;
    Ok(Client {
        access: ClientSecurity {
            is_shared: controller_security.is_none(),
            controllers: controller_security.unwrap_or_else(|| broker_security.clone()),
            brokers: broker_security,
            zookeeper,
            scrapes: metrics_security,
        },
        brokers: broker_addresses,
        controllers: controller_addresses,
        request_timeout: timeout(
            &brokers,
            request_timeout,
            ("request-timeout", args.request_timeout),
            settings,
        )?,
        first_response_timeout: (settings.is_one_of_several && is_default).then_some(FIRST_RESPONSE_TIMEOUT),
        probe_timeout: timeout(&brokers, "default.api.timeout.ms", probe_timeout, settings)?,
        notices: logins.add_warning(notes.into()),
        has_untrusted_hosts,
        has_metrics_truststore,
    })
}

/// Names the setting and the directory of a missing file. Paths in a config file aren't relative to that file.
fn find<'a>(
    file: Option<&'a Path>,
    key: &str,
    settings: &Settings,
) -> Result<Option<(&'a Path, Scope)>, PropertiesError> {
    let Some(file) = file else { return Ok(None) };
    resolve_path(file).metadata().map_err(|error| {
        let directory = match env::current_dir() {
            Ok(directory) if file.is_relative() => format!(" in {}", directory.display()),
            _ => String::new(),
        };
        let name = settings.origin(key).name(key);
        let file = file.display();
        PropertiesError(format!("{name}: can't read the file {file}{directory} ({error})"))
    })?;
    Ok(Some((file, scope(settings, key))))
}

/// Returns the addresses of the property if it takes precedence over the flag, and whether their source is trusted.
fn addresses(
    properties: Option<&ClientProperties>,
    key: &str,
    flag: &str,
    addresses: &[ListedAddress],
    settings: &Settings,
) -> Result<(Vec<Address>, Scope), CliError> {
    let error = |name: &str, reason: &str| config_error(format!("{name}: {reason}"));
    let properties = properties.filter(|properties| beats_flag(properties, key, flag, settings));
    let Some((properties, texts)) = properties.and_then(|properties| Some((properties, properties.list(key)?))) else {
        let listed: Vec<Address> = addresses.iter().flatten().cloned().collect();
        if listed.is_empty() && !addresses.is_empty() {
            let origin = settings.origin(flag);
            return Err(error_at(
                origin,
                format!("{}: '' has no port. Use [ID@]HOST:PORT", origin.name(flag)),
            ));
        }
        let addresses = merge_duplicates(&listed);
        let addresses = addresses.map_err(|reason| error(&settings.origin(flag).name(flag), &reason));
        return addresses.map(|addresses| (addresses, scope(settings, flag)));
    };
    // Kafka ignores a protocol such as `PLAINTEXT://`.
    let addresses = texts.iter().map(|text| {
        text.rsplit_once("://")
            .map_or(text.as_str(), |(_, address)| address)
            .parse()
    });
    let addresses = addresses
        .collect::<Result<Vec<Address>, _>>()
        .map_err(|InvalidValue(reason)| reason);
    addresses
        .and_then(|addresses| merge_duplicates(&addresses))
        .map(|addresses| (addresses, properties.scope(key)))
        .map_err(|reason| error(&properties.place(key), &reason))
}

/// Returns the timeout of the property if it takes precedence over the flag.
fn timeout(
    properties: &ClientProperties,
    key: &str,
    (flag, timeout): (&str, Duration),
    settings: &Settings,
) -> Result<Duration, CliError> {
    let Some(text) = properties.get(key) else {
        return Ok(timeout);
    };
    let time = text.parse::<i32>().ok().and_then(|time| u64::try_from(time).ok());
    let time = time.ok_or_else(|| {
        properties.refuse(
            key,
            &format!("'{text}' is not a number of milliseconds from 0 to {}", i32::MAX),
        )
    })?;
    // In Kafka's clients, no request can succeed within 0 ms.
    let is_used = time > 0 && beats_flag(properties, key, flag, settings);
    Ok(if is_used { Duration::from_millis(time) } else { timeout })
}

/// `-X` only wins if its origin ranks higher than that of the flag. A properties file only overrides defaults.
fn beats_flag(properties: &ClientProperties, key: &str, flag: &str, settings: &Settings) -> bool {
    let property_rank = if properties.is_override(key) {
        rank(settings, PROPERTY)
    } else {
        3
    };
    property_rank < rank(settings, flag)
}

/// Lower ranks take precedence. A properties file has rank 3.
fn rank(settings: &Settings, flag: &str) -> u8 {
    match settings.origin(flag) {
        Origin::Flag => 0,
        Origin::Environment(_) => 1,
        Origin::File(_) => 2,
        Origin::Default => 4,
    }
}
