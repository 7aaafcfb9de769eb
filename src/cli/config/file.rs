//! Finds and parses the config file, and selects one of its clusters.
//! A single invalid key rejects the whole file.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::fs::File;
use std::io::{ErrorKind, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, OnceLock};

use clap::ArgAction;
use toml::{Table, Value as Toml};

use crate::cli::config::{CliError, config_error};
use crate::cli::earlier_names::{self, KEY};
use crate::cli::every_flag;
use crate::cli::flags::Flag;
use crate::cli::values::{did_you_mean, is_bare_number};
use crate::kafka::client_properties::config_providers::{Scope, is_outside};
use crate::kafka::{shell, text};
use crate::render::settings::quoted;
use crate::report::Warning;
use crate::report::settings::{Origin, Setting, Settings, Value};
use crate::report::text::sentence;
use crate::report::warning::SettingsWarning;

/// In bytes.
const LIMIT: u64 = 1024 * 1024;
pub(crate) const ADDRESS: &str = "bootstrap-server";
pub(crate) const CONTROLLER_ADDRESS: &str = "bootstrap-controller";
const CLUSTERS: &str = "clusters";
const DEFAULT_CLUSTER: &str = "default-cluster";
const OUTPUT: &str = "output";
pub(crate) const PROOF: &str = "soak-proof";
/// Days long, so a number without a unit hardly means seconds.
pub(crate) const PAUSES: [&str; 2] = ["soak", "observed"];
const NODE_IDS: [&str; 2] = ["expect-brokers", "expect-controllers"];

/// Config file in the working directory, where another user could have created it.
pub(crate) const LOCAL_FILE: &str = "kraft-check.toml";

pub(crate) type Values = BTreeMap<String, Value>;

/// Only the command line sets them. A leftover value would silently change later runs.
pub(crate) const FOR_ONE_RUN: [&str; 14] = [
    "all",
    "watch",
    "from",
    "only",
    "to",
    "observed",
    "snapshot",
    "since",
    "controllers-stopped",
    "without-interruption",
    "restarted-since",
    "ignore-topic",
    "quiet",
    "no-hooks",
];

/// The top of the file sets them for the report of several clusters.
const FOR_REPORTS: [&str; 2] = [OUTPUT, "findings"];

pub(crate) const FOR_REHEARSE: [&str; 6] = ["hold", "kafka", "brokers", "controllers", "fault", "first-port"];

/// Returns false for flags that the config file can't set.
pub(crate) fn is_key(flag: &str) -> bool {
    let for_environment = ["config", "cluster", "health", "verbose"];
    ![&FOR_ONE_RUN[..], &for_environment, &FOR_REHEARSE].concat().contains(&flag)
}

/// The clusters that a command is about.
pub(crate) enum Selection {
    Default,
    All,
    /// A name, or a pattern for several.
    Pattern(String),
    /// One of several that the command checks.
    One(String),
}

impl Selection {
    pub(crate) fn text(&self) -> Option<&str> {
        match self {
            Self::Default => None,
            Self::All => Some("*"),
            Self::Pattern(text) | Self::One(text) => Some(text),
        }
    }
}

/// A parsed config file.
pub struct ConfigFile {
    source: Source,
    /// Whether it is [`LOCAL_FILE`] and `--config` doesn't name it.
    is_local: bool,
    /// The defaults of all clusters.
    values: Values,
    clusters: BTreeMap<String, Values>,
    default: Option<String>,
}

/// The config file of a command, which is read once for all clusters. `None` if there is none.
pub type ConfigCache = OnceLock<Option<ConfigFile>>;

/// Reads `file`, or the first config file found. `flags` are those of the command.
pub(crate) fn read<'a>(
    file: Option<&Path>,
    flags: &[Flag],
    cache: &'a ConfigCache,
) -> Result<Option<&'a ConfigFile>, CliError> {
    if let Some(parsed) = cache.get() {
        return Ok(parsed.as_ref());
    }
    let path = file.map(Path::to_owned).or_else(find_config_file);
    let is_local = file.is_none() && path.as_deref() == Some(Path::new(LOCAL_FILE));
    let parsed = path.map(|path| ConfigFile::parse(path, is_local, flags)).transpose()?;
    Ok(cache.get_or_init(|| parsed).as_ref())
}

impl ConfigFile {
    fn parse(path: PathBuf, is_local: bool, flags: &[Flag]) -> Result<Self, CliError> {
        let flags = flags.iter().map(|flag| (flag.setting.key.clone(), flag.action.clone()));
        let source = Source { path, keys_of_command: keys(flags), keys: LazyLock::new(|| keys(every_flag())) };
        if is_local {
            source.reject_untrusted()?;
        }
        let mut top = source.table()?;
        let tables =
            top.remove(CLUSTERS).map(|value| source.as_table("clusters must be a table", value)).transpose()?;
        let default = match top.remove(DEFAULT_CLUSTER) {
            Some(Toml::String(name)) => Some(name),
            Some(other) => return Err(source.wrong_type("default-cluster must be the name of a cluster", &other)),
            None => None,
        };
        let values = source.values(top, None)?;
        let mut clusters = BTreeMap::new();
        for (name, value) in tables.unwrap_or_default() {
            let table = source.as_table(&format!("{CLUSTERS}.{name} must be a table"), value)?;
            let cluster_values = source.values(table, Some(&name))?;
            clusters.insert(name, cluster_values);
        }
        let file = Self { source, is_local, values, clusters, default };
        file.refuse_shared_proof().map(|()| file)
    }

    /// A recording proves the pause of one cluster.
    fn refuse_shared_proof(&self) -> Result<(), CliError> {
        let mut clusters: BTreeMap<&str, &str> = BTreeMap::new();
        for (name, own) in &self.clusters {
            let Some(Value::Text(proof)) = own.get(PROOF).or_else(|| self.values.get(PROOF)) else { continue };
            if let Some(other) = clusters.insert(proof, name) {
                return Err(self.source.refuse(&format!(
                    "'{other}' and '{name}' have the same {PROOF}, but each cluster needs its own {PROOF}. Set it in {}",
                    table_of(name)
                )));
            }
        }
        Ok(())
    }

    /// Whether the cluster's table has `output`.
    pub(crate) fn has_own_output(&self, cluster: &str) -> bool {
        self.clusters.get(cluster).is_some_and(|own| own.contains_key(OUTPUT))
    }

    /// If `probes` is true and the file has several clusters, one must be selected.
    /// [`Settings::cluster`] is only set if the addresses come from that cluster's table.
    /// The values are those of the selected cluster. Top-level settings are its defaults.
    pub(crate) fn select(&self, selection: &Selection, probes: bool) -> Result<(Settings, Values), CliError> {
        let selected = match selection {
            Selection::All => self.clusters.keys().cloned().collect(),
            Selection::Pattern(patterns) => self.matching(patterns)?,
            Selection::Default | Selection::One(_) => Vec::new(),
        };
        let cluster = selection.text();
        let mut values = self.values.clone();
        let cluster = if selected.is_empty() {
            self.choose(cluster, probes)?
        } else {
            values.retain(|key, _| FOR_REPORTS.contains(&key.as_str()));
            None
        };
        let own = cluster.and_then(|name| self.clusters.get(name)).cloned().unwrap_or_default();
        // The name would be wrong for an address at the top of the file, which belongs to no cluster.
        let address =
            [ADDRESS, CONTROLLER_ADDRESS].into_iter().find(|key| own.contains_key(*key) || values.contains_key(*key));
        let cluster = cluster.filter(|_| address.is_none_or(|key| own.contains_key(key))).map(ToOwned::to_owned);
        values.extend(own);
        let ignored = if self.is_local { drop_unsafe(&mut values) } else { Vec::new() };
        let (file, has_several_clusters) = (Some(self.source.path.clone()), self.clusters.len() > 1);
        let mut settings = Settings { cluster, clusters: selected, file, has_several_clusters, ..Settings::default() };
        if !ignored.is_empty() {
            let message = sentence(ignored_keys(&ignored));
            settings.warnings.push(Warning { id: SettingsWarning::KeyIgnored.id(), subject: None, message });
        }
        Ok((settings, values))
    }

    /// The clusters in a list of names and patterns such as `prod-*`. Empty if the text is the name of one cluster.
    fn matching(&self, patterns: &str) -> Result<Vec<String>, CliError> {
        if self.clusters.contains_key(patterns) || !patterns.contains([',', '*']) {
            return Ok(Vec::new());
        }
        let mut names = BTreeSet::new();
        for pattern in patterns.split(',').map(str::trim).filter(|pattern| !pattern.is_empty()) {
            let known = names.len();
            names.extend(self.clusters.keys().filter(|name| *name == pattern || matches(name, pattern)).cloned());
            if names.len() == known {
                // Reports a name that the file doesn't have.
                self.choose(Some(pattern), true)?;
            }
        }
        Ok(names.into_iter().collect())
    }

    /// Commands that don't probe a cluster need no selection.
    fn choose<'a>(&'a self, cluster: Option<&'a str>, probes: bool) -> Result<Option<&'a str>, CliError> {
        let default = self.default.as_deref();
        let names = || self.clusters.keys().map(String::as_str);
        for (key, name) in [(DEFAULT_CLUSTER, default), ("--cluster", cluster)] {
            if let Some(name) = name.filter(|name| !self.clusters.contains_key(*name)) {
                let available = if self.clusters.is_empty() {
                    "The file has no clusters".to_owned()
                } else {
                    format!("The file has {}", names().collect::<Vec<_>>().join(", "))
                };
                let suggestion = did_you_mean(name, names()).unwrap_or(available);
                return Err(self.source.refuse(&format!("{key}: unknown cluster '{name}'. {suggestion}")));
            }
        }
        let selected = cluster.or(default.filter(|_| probes));
        if selected.is_some() || !probes || self.clusters.len() < 2 {
            return Ok(selected.or_else(|| names().next().filter(|_| probes)));
        }
        let names: Vec<String> = names().map(shell::quote).collect();
        Err(self.source.refuse(&format!(
            "several clusters. kraft-check status --all checks all. Select one with --cluster: {}",
            names.join(", ")
        )))
    }
}

/// The warning about keys of [`LOCAL_FILE`] that only a trusted file can set.
pub(crate) fn ignored_keys(keys: &[String]) -> String {
    format!("{LOCAL_FILE}: ignored {}. Set --config {LOCAL_FILE} if you trust the file", keys.join(", "))
}

/// Whether the name matches a pattern such as `prod-*`.
fn matches(name: &str, pattern: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return false };
    let Some(mut name) = name.strip_prefix(start) else { return false };
    let parts: Vec<&str> = rest.split('*').collect();
    let (last, inner) = parts.split_last().map_or(("", &[][..]), |(last, inner)| (*last, inner));
    for part in inner {
        let Some((_, after)) = name.split_once(part) else { return false };
        name = after;
    }
    name.ends_with(last)
}

/// What the client properties of this setting may read. A repository can contain [`LOCAL_FILE`] and the files that it
/// names, so these may only read files of the same directory until `--config` names the file.
pub(crate) fn scope(settings: &Settings, key: &str) -> Scope {
    let is_named = |setting: &Setting| setting.key == "config" && setting.origin != Origin::Default;
    let is_local = *settings.origin(key) == Origin::File(LOCAL_FILE.into());
    if is_local && !settings.selection.iter().any(is_named) { Scope::WorkingDirectory } else { Scope::Everything }
}

/// Removes settings that are unsafe in a file that `--config` doesn't name.
/// These are commands, output files, and credentials outside the working directory.
fn drop_unsafe(values: &mut Values) -> Vec<String> {
    let mut ignored = Vec::new();
    values.retain(|key, value| {
        let is_safe = match (key.as_str(), value) {
            ("output", Value::List(texts)) => {
                let original_len = texts.len();
                texts.retain(|text| !text.contains('='));
                if texts.len() < original_len {
                    ignored.push("output to a file".to_owned());
                }
                return !texts.is_empty();
            }
            ("on-slow" | "on-change" | "on-blocked" | "on-complete", _) => false,
            ("command-config" | "controller-command-config" | "metrics-config", Value::Text(text)) => {
                !is_outside(Path::new(text))
            }
            _ => true,
        };
        if !is_safe {
            ignored.push(key.clone());
        }
        is_safe
    });
    ignored
}

/// Also returns an unreadable file, so that it causes an error instead of being skipped.
pub(crate) fn find_config_file() -> Option<PathBuf> {
    let absolute_dir = |variable: &str| env::var_os(variable).map(PathBuf::from).filter(|folder| folder.is_absolute());
    let home = absolute_dir("XDG_CONFIG_HOME").or_else(|| absolute_dir("HOME").map(|home| home.join(".config")));
    let user_file = home.map(|home| home.join("kraft-check/config.toml"));
    let candidates = [Some(LOCAL_FILE.into()), user_file, Some("/etc/kraft-check/config.toml".into())];
    candidates.into_iter().flatten().find(|path| match path.symlink_metadata() {
        Ok(_) => true,
        Err(error) => !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory),
    })
}

type Keys = BTreeMap<String, ArgAction>;

fn keys(flags: impl IntoIterator<Item = (String, ArgAction)>) -> Keys {
    flags.into_iter().filter(|(flag, _)| is_key(flag)).collect()
}

struct Source {
    path: PathBuf,
    keys_of_command: Keys,
    /// Of all commands. Building every flag takes longer than reading the file, and few files need it.
    keys: LazyLock<Keys>,
}

impl Source {
    fn refuse(&self, reason: &str) -> CliError {
        config_error(format!("{}: {reason}", self.path.display()))
    }

    /// Reports only the actual type, because the value can be a secret.
    fn wrong_type(&self, expected: &str, actual: &Toml) -> CliError {
        let actual = match actual {
            Toml::String(_) => "a string",
            Toml::Integer(_) => "an integer",
            Toml::Float(_) => "a decimal number",
            Toml::Boolean(_) => "a boolean",
            Toml::Datetime(_) => "a date",
            Toml::Array(items) if items.iter().all(Toml::is_str) => "an array of strings",
            Toml::Array(_) => "an array with other values",
            Toml::Table(_) => "a table",
        };
        self.refuse(&format!("{expected}, not {actual}"))
    }

    /// Rejects a file that another user owns or can change.
    /// The next file in the search path isn't used instead, because it could name another cluster.
    fn reject_untrusted(&self) -> Result<(), CliError> {
        let user_id = rustix::process::geteuid().as_raw();
        // Reading the file later reports metadata errors.
        for metadata in [self.path.symlink_metadata(), self.path.metadata()].into_iter().flatten() {
            let hint = "set --config if you trust it";
            if ![0, user_id].contains(&metadata.uid()) {
                return Err(self.refuse(&format!("another user owns this file, so {hint}")));
            }
            if !metadata.is_symlink() && metadata.mode() & 0o022 != 0 {
                let fix = format!("Run chmod go-w {}, or {hint}", self.path.display());
                return Err(self.refuse(&format!("other users can change this file. {fix}")));
            }
        }
        Ok(())
    }

    /// Error messages contain keys and positions, but no values, because those can be secrets.
    fn table(&self) -> Result<Table, CliError> {
        let read_error = |error: std::io::Error| self.refuse(&format!("can't read the config file: {error}"));
        let mut bytes = Vec::new();
        let reader = File::open(&self.path).map_err(read_error)?;
        reader.take(LIMIT + 1).read_to_end(&mut bytes).map_err(read_error)?;
        if bytes.len() as u64 > LIMIT {
            return Err(self.refuse(&format!("the config file is larger than {LIMIT} bytes")));
        }
        let text = text::decode(&bytes).map_err(|reason| self.refuse(&reason))?;
        // No TOML file starts with a brace.
        if self.path.extension().is_some_and(|extension| extension == "json") || text.trim_start().starts_with('{') {
            let value = serde_json::from_str(text);
            let value: Toml = value.map_err(|error| {
                let hint = pasted(text, error.line());
                let error = error.to_string().replace("any valid TOML value", "a string, a number, true or false");
                self.refuse(&format!("invalid JSON: {error}{hint}"))
            })?;
            return self.as_table("the file must contain an object", value);
        }
        toml::from_str(text).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            let (line, column) =
                (before.matches('\n').count() + 1, before.chars().rev().take_while(|c| *c != '\n').count() + 1);
            let (reason, hint) = (error.message(), pasted(text, line));
            self.refuse(&format!("invalid TOML: {reason} at line {line} column {column}{hint}"))
        })
    }

    fn as_table(&self, expected: &str, value: Toml) -> Result<Table, CliError> {
        match value {
            Toml::Table(table) => Ok(table),
            other => Err(self.wrong_type(expected, &other)),
        }
    }

    /// What an unknown key could mean.
    fn meant(&self, key: &str, value: &Toml, cluster: Option<&str>) -> String {
        if key == DEFAULT_CLUSTER {
            return "Move the key above the first table".to_owned();
        }
        // `[cluster.east]` is a misspelled word.
        if value.is_table() && !["cluster", CLUSTERS].contains(&key.to_lowercase().as_str()) {
            let name = cluster.into_iter().chain([key]).chain(only_tables(value)).collect::<Vec<_>>().join(".");
            return format!("For a cluster called {name}, write {}", table_of(&name));
        }
        let top_level: &[&str] = if cluster.is_none() { &[CLUSTERS, DEFAULT_CLUSTER] } else { &[] };
        let known = self.keys.keys().map(String::as_str).chain(top_level.iter().copied());
        did_you_mean(key, known).unwrap_or_else(|| "kraft-check config -o json lists all keys".to_owned())
    }

    /// `cluster` is `None` for the top level of the file.
    fn values(&self, table: Table, cluster: Option<&str>) -> Result<Values, CliError> {
        let location = cluster.map_or_else(String::new, |name| format!(" in {}", table_of(name)));
        let to_value = |(key, value): (String, Toml)| {
            let key = if key == KEY.0 { KEY.1.to_owned() } else { key };
            let Some(action) = self.keys_of_command.get(&key).or_else(|| self.keys.get(&key)) else {
                let suggestion = self.meant(&key, &value, cluster);
                return Err(self.refuse(&format!("unknown key '{key}'{location}. {suggestion}")));
            };
            let (expected, converted) = match action {
                ArgAction::Append => ("must be a string or an array of strings", to_list(&value).map(Value::List)),
                ArgAction::Set if NODE_IDS.contains(&key.as_str()) => {
                    ("must be a string such as '1-3', or an array of ids", to_ids(&value).map(Value::Text))
                }
                ArgAction::Set => ("must be a string or an integer", to_text(&value).map(Value::Text)),
                _ => {
                    let truth = value.as_bool().or_else(|| earlier_names::truth(&key, value.as_str()?));
                    ("must be true or false", truth.map(Value::Truth))
                }
            };
            let value = converted.ok_or_else(|| self.wrong_type(&format!("{key}{location} {expected}"), &value))?;
            if let Value::Text(text) = &value
                && PAUSES.contains(&key.as_str())
                && is_bare_number(text)
            {
                let hint = format!("Write \"{text}h\" for hours or \"{text}d\" for days");
                return Err(self.refuse(&format!("{key}{location}: {text} has no unit. {hint}")));
            }
            Ok((key, value))
        };
        table.into_iter().map(to_value).collect()
    }
}

/// The names of tables that contain only the next table, as in `[clusters.prod.eu]`.
fn only_tables(mut value: &Toml) -> Vec<&str> {
    let mut names = Vec::new();
    while let Some((key, inner)) =
        value.as_table().filter(|table| table.len() == 1).and_then(|table| table.iter().next())
        && inner.is_table()
    {
        names.push(key.as_str());
        value = inner;
    }
    names
}

/// The heading of a cluster's table in TOML.
fn table_of(cluster: &str) -> String {
    let is_plain = !cluster.is_empty() && cluster.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    format!("[{CLUSTERS}.{}]", if is_plain { cluster.to_owned() } else { quoted(cluster) })
}

/// Names characters that come from a word processor or a web page, and look like others.
fn pasted(text: &str, line: usize) -> &'static str {
    let line = text.lines().nth(line.saturating_sub(1)).unwrap_or_default();
    if line.contains(['\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}', '\u{2019}']) {
        ". Replace the typographic quotes"
    } else if line.contains('\u{a0}') {
        ". Replace the no-break space"
    } else {
        ""
    }
}

fn to_text(value: &Toml) -> Option<String> {
    value.as_str().map(ToOwned::to_owned).or_else(|| value.as_integer().map(|number| number.to_string()))
}

/// `[1, 2, 3]` is the same as `1,2,3`.
fn to_ids(value: &Toml) -> Option<String> {
    let items: Option<Vec<String>> =
        value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice).iter().map(to_text).collect();
    Some(items?.join(","))
}

fn to_list(value: &Toml) -> Option<Vec<String>> {
    let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    items.iter().map(|item| item.as_str().map(ToOwned::to_owned)).collect()
}
