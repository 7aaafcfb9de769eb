//! Parses the config file as TOML or JSON. A single invalid key rejects the whole file.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::LazyLock;

use clap::ArgAction;
use toml::{Table, Value as Toml};

use crate::cli::config::CliError;
use crate::cli::config::file::local::reject_untrusted;
use crate::cli::config::file::{ConfigFile, DEFAULT_CLUSTER, Values, refuse};
use crate::cli::config::keys::{NODE_IDS, PROOF, is_key};
use crate::cli::every_flag;
use crate::cli::flags::Flag;
use crate::cli::values::did_you_mean;
use crate::kafka::files::read_limited;
use crate::render::settings::quoted;
use crate::report::settings::Value;
use crate::text::encoding;

const CLUSTERS: &str = "clusters";

impl ConfigFile {
    pub(super) fn parse(path: PathBuf, is_local: bool, flags: &[Flag]) -> Result<Self, CliError> {
        let flags = flags.iter().map(|flag| (flag.setting.key.clone(), flag.action.clone()));
        let source = Source {
            path,
            keys_of_command: keys(flags),
            keys: LazyLock::new(|| keys(every_flag())),
        };
        if is_local {
            reject_untrusted(&source.path)?;
        }
        let mut top = source.table()?;
        let tables = top
            .remove(CLUSTERS)
            .map(|value| source.as_table("clusters must be a table", value))
            .transpose()?;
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
        let file = Self {
            path: source.path,
            is_local,
            values,
            clusters,
            default,
        };
        file.refuse_shared_proof().map(|()| file)
    }

    /// A snapshot proves the soak period of only one cluster, so two clusters can't share it.
    fn refuse_shared_proof(&self) -> Result<(), CliError> {
        let mut clusters: BTreeMap<&str, &str> = BTreeMap::new();
        for (name, own) in &self.clusters {
            let Some(Value::Text(proof)) = own.get(PROOF).or_else(|| self.values.get(PROOF)) else {
                continue;
            };
            if let Some(other) = clusters.insert(proof, name) {
                return Err(refuse(
                    &self.path,
                    &format!(
                        "'{other}' and '{name}' have the same {PROOF}, but each cluster needs its \
                         own {PROOF}. Set it in {}",
                        table_of(name)
                    ),
                ));
            }
        }
        Ok(())
    }
}

type Keys = BTreeMap<String, ArgAction>;

fn keys(flags: impl IntoIterator<Item = (String, ArgAction)>) -> Keys {
    flags.into_iter().filter(|(flag, _)| is_key(flag)).collect()
}

struct Source {
    path: PathBuf,
    keys_of_command: Keys,
    /// The keys of all commands. They are only built when needed, because that takes longer than reading the file.
    keys: LazyLock<Keys>,
}

impl Source {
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
        refuse(&self.path, &format!("{expected}, not {actual}"))
    }

    /// Error messages contain keys and positions, but no values, because those can be secrets.
    fn table(&self) -> Result<Table, CliError> {
        let bytes = read_limited(&self.path)
            .map_err(|reason| refuse(&self.path, &format!("can't read the config file: {reason}")))?;
        let text = encoding::decode(&bytes).map_err(|reason| refuse(&self.path, &reason))?;
        // No TOML file starts with a brace.
        if self.path.extension().is_some_and(|extension| extension == "json") || text.trim_start().starts_with('{') {
            let value = serde_json::from_str(text);
            let value: Toml = value.map_err(|error| {
                let hint = pasted(text, error.line());
                let error = error
                    .to_string()
                    .replace("any valid TOML value", "a string, a number, true or false");
                refuse(&self.path, &format!("invalid JSON: {error}{hint}"))
            })?;
            return self.as_table("the file must contain an object", value);
        }
        toml::from_str(text).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            let line = before.matches('\n').count() + 1;
            let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
            let reason = error.message();
            let hint = pasted(text, line);
            refuse(
                &self.path,
                &format!("invalid TOML: {reason} at line {line} column {column}{hint}"),
            )
        })
    }

    fn as_table(&self, expected: &str, value: Toml) -> Result<Table, CliError> {
        match value {
            Toml::Table(table) => Ok(table),
            other => Err(self.wrong_type(expected, &other)),
        }
    }

    /// Suggests what the user could have meant by an unknown key.
    fn meant(&self, key: &str, value: &Toml, cluster: Option<&str>) -> String {
        if key == DEFAULT_CLUSTER {
            return "Move the key above the first table".to_owned();
        }
        // TOML reads Kafka's `bootstrap.servers = …` as a table.
        let inner = value
            .as_table()
            .and_then(|table| table.keys().next())
            .filter(|it| !self.keys.contains_key(*it));
        let dotted = inner.map(|inner| format!("{key}-{inner}"));
        if let Some(known) = self.keys.keys().find(|it| {
            dotted
                .as_ref()
                .is_some_and(|key| key.starts_with(*it) && it.contains('-'))
        }) {
            return format!("Did you mean '{known}'?");
        }
        // `[cluster.east]` is a misspelling of `clusters`, so it gets the suggestion for a key below.
        if value.is_table() && !["cluster", CLUSTERS].contains(&key.to_lowercase().as_str()) {
            let name = cluster
                .into_iter()
                .chain([key])
                .chain(only_tables(value))
                .collect::<Vec<_>>()
                .join(".");
            return format!("For a cluster called {name}, write {}", table_of(&name));
        }
        let top_level: &[&str] = if cluster.is_none() {
            &[CLUSTERS, DEFAULT_CLUSTER]
        } else {
            &[]
        };
        let known = self.keys.keys().map(String::as_str).chain(top_level.iter().copied());
        did_you_mean(key, known).unwrap_or_else(|| "kraft-check config -o json lists all keys".to_owned())
    }

    /// `cluster` is `None` for the top level of the file.
    fn values(&self, table: Table, cluster: Option<&str>) -> Result<Values, CliError> {
        let location = cluster.map_or_else(String::new, |name| format!(" in {}", table_of(name)));
        let to_value = |(key, value): (String, Toml)| {
            let Some(action) = self.keys_of_command.get(&key).or_else(|| self.keys.get(&key)) else {
                let suggestion = self.meant(&key, &value, cluster);
                return Err(refuse(
                    &self.path,
                    &format!("unknown key '{key}'{location}. {suggestion}"),
                ));
            };
            let (expected, converted) = match action {
                ArgAction::Append => (
                    "must be a string or an array of strings",
                    to_list(&value).map(Value::List),
                ),
                ArgAction::Set if NODE_IDS.contains(&key.as_str()) => (
                    "must be a string such as '1-3', or an array of ids",
                    to_ids(&value).map(Value::Text),
                ),
                ArgAction::Set => ("must be a string or an integer", to_text(&value).map(Value::Text)),
                _ => ("must be true or false", value.as_bool().map(Value::Truth)),
            };
            let value = converted.ok_or_else(|| self.wrong_type(&format!("{key}{location} {expected}"), &value))?;
            Ok((key, value))
        };
        table.into_iter().map(to_value).collect()
    }
}

/// The names of tables that contain only the next table, as in `[clusters.prod.eu]`.
fn only_tables(mut value: &Toml) -> Vec<&str> {
    let mut names = Vec::new();
    while let Some((key, inner)) = value
        .as_table()
        .filter(|table| table.len() == 1)
        .and_then(|table| table.iter().next())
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
    format!(
        "[{CLUSTERS}.{}]",
        if is_plain { cluster.to_owned() } else { quoted(cluster) }
    )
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
    value
        .as_str()
        .map(expand_home)
        .or_else(|| value.as_integer().map(|number| number.to_string()))
}

/// Replaces a leading `~/` with the home directory, as the shell does for the value of a flag.
fn expand_home(text: &str) -> String {
    match (text.strip_prefix("~/"), std::env::var("HOME")) {
        (Some(path), Ok(home)) if !home.is_empty() => format!("{home}/{path}"),
        _ => text.to_owned(),
    }
}

/// `[1, 2, 3]` is the same as `1,2,3`.
fn to_ids(value: &Toml) -> Option<String> {
    let items: Option<Vec<String>> = value
        .as_array()
        .map_or(std::slice::from_ref(value), Vec::as_slice)
        .iter()
        .map(to_text)
        .collect();
    Some(items?.join(","))
}

fn to_list(value: &Toml) -> Option<Vec<String>> {
    let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    items.iter().map(|item| item.as_str().map(ToOwned::to_owned)).collect()
}
