//! Selects clusters of the config file by name or by pattern.

use std::collections::BTreeSet;

use wildmatch::WildMatchPattern;

use crate::cli::config::CliError;
use crate::cli::config::file::local::{drop_unsafe, ignored_keys};
use crate::cli::config::file::{ConfigFile, DEFAULT_CLUSTER, Values, refuse};
use crate::cli::config::keys::{ADDRESS, CONTROLLER_ADDRESS, FOR_REPORTS, LOGIN, OUTPUT};
use crate::cli::values::did_you_mean;
use crate::report::settings::{Settings, Value};
use crate::report::text::sentence;
use crate::report::warning::SettingsWarning;
use crate::text::shell;

/// The clusters that a command is about.
pub(crate) enum Selection {
    Default,
    All,
    /// A name, or a pattern for several.
    Pattern(String),
    /// A single cluster out of several that the command checks.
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

impl ConfigFile {
    /// Whether the cluster's table has `output`.
    pub(crate) fn has_own_output(&self, cluster: &str) -> bool {
        self.clusters.get(cluster).is_some_and(|own| own.contains_key(OUTPUT))
    }

    /// The name of a cluster that has a login, and one of these brokers.
    pub(crate) fn secured_cluster_with(&self, brokers: &Value) -> Option<&str> {
        let brokers = endpoints(brokers);
        let has_broker = |own: &Value| !endpoints(own).is_disjoint(&brokers);
        let mut clusters = self.clusters.iter();
        let (name, _) =
            clusters.find(|(_, own)| own.contains_key(LOGIN) && own.get(ADDRESS).is_some_and(has_broker))?;
        Some(name)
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
        let own = cluster
            .and_then(|name| self.clusters.get(name))
            .cloned()
            .unwrap_or_default();
        // The name would be wrong for an address at the top of the file, which belongs to no cluster.
        let address = [ADDRESS, CONTROLLER_ADDRESS]
            .into_iter()
            .find(|key| own.contains_key(*key) || values.contains_key(*key));
        let has_own_address = address.is_none_or(|key| own.contains_key(key));
        let cluster = if has_own_address {
            cluster.map(ToOwned::to_owned)
        } else {
            None
        };
        values.extend(own);
        let ignored = if self.is_local {
            drop_unsafe(&mut values)
        } else {
            Vec::new()
        };
        let file = Some(self.path.clone());
        let has_several_clusters = self.clusters.len() > 1;
        let mut settings = Settings {
            cluster,
            clusters: selected,
            file,
            has_several_clusters,
            ..Settings::default()
        };
        if !ignored.is_empty() {
            let message = sentence(ignored_keys(&ignored));
            settings.warnings.push(SettingsWarning::KeyIgnored.with(message));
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
            names.extend(self.clusters.keys().filter(|name| matches(name, pattern)).cloned());
            if names.len() == known {
                // This call returns an error if the file has no cluster with this name.
                self.choose(Some(pattern), true)?;
            }
        }
        Ok(names.into_iter().collect())
    }

    /// Returns the name of the selected cluster. Commands that don't probe a cluster need no selection.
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
                return Err(refuse(
                    &self.path,
                    &format!("{key}: unknown cluster '{name}'. {suggestion}"),
                ));
            }
        }
        if !probes {
            return Ok(cluster);
        }
        let selected = cluster.or(default);
        if selected.is_some() || self.clusters.len() < 2 {
            return Ok(selected.or_else(|| names().next()));
        }
        let names: Vec<String> = names().map(shell::quote).collect();
        Err(refuse(
            &self.path,
            &format!(
                "several clusters. kraft-check status --all checks all. Select one with --cluster: {}",
                names.join(", ")
            ),
        ))
    }
}

/// The addresses in a value of `bootstrap-server`, without their ids.
fn endpoints(value: &Value) -> BTreeSet<&str> {
    let texts = match value {
        Value::Text(text) => std::slice::from_ref(text),
        Value::List(texts) => texts,
        Value::Truth(_) => &[],
    };
    let addresses = texts.iter().flat_map(|text| text.split(','));
    addresses
        .filter_map(|address| address.trim().rsplit('@').next())
        .collect()
}

/// Whether the name matches a pattern such as `prod-*`. `*` is the only wildcard.
fn matches(name: &str, pattern: &str) -> bool {
    WildMatchPattern::<'*', '\0'>::new(pattern).matches(name)
}
