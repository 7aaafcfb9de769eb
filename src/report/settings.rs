//! The effective settings and their origins. Secrets are redacted here, not in the renderers.

#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::time::Duration;

use serde::Serialize;

use crate::kafka::security::secret::{MASK, SECRET_WORDS, redact_url};
use crate::report::Warning;
use crate::report::connection::ConnectionFlag;

/// The long name of `-X`. Its values are client properties (`KEY=VALUE`), which can be secrets.
pub(crate) const PROPERTY: &str = "property";
/// The prefix of settings that are commands. Their arguments can contain secrets.
const HOOK: &str = "on-";
/// Flags that set the soak period and name its proof.
const SOAK: [(&str, &str); 3] = [("soak", "--soak"), ("soak-proof", "--soak-proof"), ("since", "--since")];
/// Flags that select a cluster and connect to it: their keys, and their names on the command line.
const CONNECTION: [(&str, &str); 15] = [
    ("bootstrap-server", "-b"),
    ("bootstrap-controller", "-C"),
    ("cluster", "--cluster"),
    ("config", "--config"),
    ("command-config", "--command-config"),
    ("controller-command-config", "--controller-command-config"),
    (PROPERTY, "-X"),
    ("expect-brokers", "--expect-brokers"),
    ("expect-controllers", "--expect-controllers"),
    ("expect-cluster-id", "--expect-cluster-id"),
    ("zookeeper", "--zookeeper"),
    ("metrics-config", "--metrics-config"),
    ("metrics", "--metrics"),
    ("broker-metrics", "--broker-metrics"),
    ("metric", "--metric"),
];

#[derive(Debug, Default)]
pub struct Settings {
    /// The name of the cluster in the config file, if its addresses come from there.
    pub cluster: Option<String>,
    pub file: Option<PathBuf>,
    /// Whether the config file has other clusters, so that each answer must name its own.
    pub has_several_clusters: bool,
    /// Set instead of `cluster` if the command checks several.
    pub clusters: Vec<String>,
    /// Whether the same command also checks other clusters, whose results would wait for this one.
    pub is_one_of_several: bool,
    /// How many clusters the command then checks at the same time.
    pub clusters_at_once: usize,
    /// The soak period of the config file, even if a flag or a variable sets another one.
    pub soak_in_file: Option<Duration>,
    /// The warnings about the settings, such as ignored keys and variables.
    pub warnings: Vec<Warning>,
    /// `--config` and `--cluster`, which aren't keys of the config file.
    pub selection: Vec<Setting>,
    /// All keys of the config file, in the order of the flags.
    pub all: Vec<Setting>,
    /// All flags on the command line.
    pub typed: Vec<Setting>,
}

impl Settings {
    /// The name with which each answer begins, if the config file has several clusters.
    pub fn label(&self) -> Option<&str> {
        if self.has_several_clusters {
            self.cluster.as_deref()
        } else {
            None
        }
    }

    pub fn origin(&self, key: &str) -> &Origin {
        self.all
            .iter()
            .find(|setting| setting.key == key)
            .map_or(&Origin::Default, |setting| &setting.origin)
    }

    /// The flags with which another kraft-check command queries the same cluster from the same directory and
    /// environment. Flags with secrets are left out.
    pub fn connection_flags(&self) -> Vec<ConnectionFlag> {
        self.typed_flags(&CONNECTION)
    }

    /// The flags with which another kraft-check command requires the same soak period.
    pub(crate) fn soak_flags(&self) -> Vec<ConnectionFlag> {
        if *self.origin("soak") == Origin::Default {
            return Vec::new();
        }
        self.typed_flags(&SOAK)
    }

    fn typed_flags(&self, known: &[(&'static str, &'static str)]) -> Vec<ConnectionFlag> {
        let mut flags = Vec::new();
        for &(key, name) in known {
            let values = match self.typed_without_secret(key) {
                Some(Value::Text(text)) => std::slice::from_ref(text),
                Some(Value::List(texts)) => texts,
                Some(Value::Truth(_)) | None => &[],
            };
            flags.extend(values.iter().map(|value| ConnectionFlag {
                key,
                name,
                value: value.clone(),
            }));
        }
        flags
    }

    /// [`Settings::connection_flags`] as words of a command line.
    pub fn connection_args(&self) -> Vec<String> {
        self.connection_flags()
            .into_iter()
            .flat_map(|flag| [flag.name.to_owned(), flag.value])
            .collect()
    }

    fn typed_without_secret(&self, key: &str) -> Option<&Value> {
        let mut settings = self.selection.iter().chain(&self.all).chain(&self.typed);
        let setting = settings.find(|setting| setting.key == key && setting.origin == Origin::Flag)?;
        setting
            .value
            .as_ref()
            .filter(|value| setting.redacted().as_ref() == Some(*value))
    }

    /// The flags as typed, without secrets.
    pub fn typed_args(&self) -> Vec<String> {
        let args = |setting: &Setting| to_args(&format!("--{}", setting.key), setting.redacted().as_ref());
        self.typed.iter().flat_map(args).collect()
    }
}

fn to_args(flag: &str, value: Option<&Value>) -> Vec<String> {
    match value {
        Some(Value::Text(text)) => vec![flag.to_owned(), text.clone()],
        Some(Value::List(texts)) => texts.iter().flat_map(|text| [flag.to_owned(), text.clone()]).collect(),
        Some(Value::Truth(true)) => vec![flag.to_owned()],
        Some(Value::Truth(false)) | None => Vec::new(),
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setting {
    /// The long flag without `--`.
    pub key: String,
    pub value: Option<Value>,
    pub origin: Origin,
}

impl Setting {
    pub fn redacted(&self) -> Option<Value> {
        let is_secret = |key: &str| SECRET_WORDS.iter().any(|word| key.contains(word));
        let hide = |text: &String| match text.split_once('=') {
            _ if is_secret(&self.key) => MASK.to_owned(),
            _ if self.key.starts_with(HOOK) => redact_command(text),
            // `${...}` refers to a secret but doesn't contain it.
            Some((key, value))
                if self.key == PROPERTY && is_secret(&key.to_ascii_lowercase()) && !value.starts_with("${") =>
            {
                format!("{key}={MASK}")
            }
            _ => redact_url(text),
        };
        self.value.as_ref().map(|value| match value {
            Value::Truth(truth) => Value::Truth(*truth),
            Value::Text(text) => Value::Text(hide(text)),
            Value::List(texts) => Value::List(texts.iter().map(hide).collect()),
        })
    }
}

/// Masks the arguments of a command. A program with a space is masked too, because it can be a whole command that was
/// quoted once too often.
fn redact_command(text: &str) -> String {
    let Some((start, _)) = text.trim().split_once(char::is_whitespace) else {
        return text.to_owned();
    };
    match shlex::split(start).as_deref() {
        Some([program]) if !program.is_empty() => format!("{start} {MASK}"),
        _ => MASK.to_owned(),
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Value {
    Truth(bool),
    Text(String),
    /// The values of a flag that can be repeated.
    List(Vec<String>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Origin {
    Flag,
    /// The name of the variable.
    Environment(String),
    File(PathBuf),
    Default,
}

impl Origin {
    /// The name of the setting at its origin, for use in messages.
    pub fn name(&self, key: &str) -> String {
        match self {
            Self::Flag | Self::Default => format!("--{key}"),
            Self::Environment(variable) => variable.clone(),
            Self::File(file) => format!("{}: {key}", file.display()),
        }
    }

    pub fn words(&self) -> String {
        match self {
            Self::Flag => "flag".to_owned(),
            Self::Environment(variable) => format!("environment {variable}"),
            Self::File(file) => file.display().to_string(),
            Self::Default => "default".to_owned(),
        }
    }
}
