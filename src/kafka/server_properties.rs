//! The `server.properties` of a node. It contains secrets, so only [`settings::Settings`] leaves this module.

pub mod by_name;
pub(crate) mod derived;
pub mod edit;
pub mod image;
pub mod image_choice;
mod login_modules;
pub mod logins;
pub mod readers;
pub mod references;
pub mod settings;
pub mod super_users;
pub mod variables;
mod yaml;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

use crate::kafka::client_properties::config_providers::require_few_references;
use crate::kafka::client_properties::java_properties::{Properties, latin1, parse};
use crate::kafka::client_properties::kafka_opts::JvmOptions;
use crate::kafka::client_properties::keys::is_secret;
use crate::kafka::client_properties::parse_file;
use crate::kafka::files::read_limited;
use crate::kafka::releases;
use crate::kafka::releases::changed_settings::has_classes;
use crate::kafka::security::secret::{MASK, embeds_secret};
use crate::kafka::security::user;
use crate::kafka::server_properties::by_name::{ByName, Named};
use crate::kafka::server_properties::settings::{Line, OVERRIDE, Settings, is_needed, place, split_prefix};
use crate::kafka::server_properties::variables::VariableFile;
use crate::text::encoding::BYTE_ORDER_MARK;

/// Real files have a few hundred lines, including their comments.
const LINES_MAX: usize = 10_000;

/// The limit for the references in one value, and for the items of a list that rules compare with each other.
const ITEMS_MAX: usize = 500;

#[derive(Clone, Default)]
pub struct ServerProperties {
    bytes: Vec<u8>,
    /// The entries in the order of the file. If a name occurs several times, the last entry counts.
    entries: ByName<Entry>,
    /// The environment of the running node.
    variables: BTreeMap<String, String>,
    /// The options of the JVM with which the node will start.
    jvm: JvmOptions,
    /// Set for a file of environment variables.
    variable_file: Option<VariableFile>,
}

/// Why a part of a file doesn't work. The texts are clauses without secrets.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Obstacle {
    /// The node would fail, too.
    Fault(String),
    /// Only the JVM of the node can try it.
    NotTried(String),
}

#[derive(Clone)]
struct Entry {
    name: String,
    /// The value is trimmed, as in Kafka.
    value: String,
    is_padded: bool,
    /// Whether only the container knows the real value.
    is_unknown: bool,
    /// The variable that sets the value, in a file of variables.
    variable: Option<String>,
    number: usize,
    /// Includes continuation lines and the line end.
    span: Range<usize>,
}

impl std::fmt::Debug for ServerProperties {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(MASK)
    }
}

impl ServerProperties {
    /// The error is a clause without secrets.
    pub fn read(path: &Path) -> Result<Self, String> {
        let bytes = read_limited(path).map_err(|reason| format!("can't read the file ({reason})"))?;
        let is_text = |bytes: &[u8]| !bytes.contains(&0) && !bytes.trim_ascii_start().starts_with(b"{");
        if !is_text(&bytes) {
            return Err("this isn't a properties file in ASCII, ISO-8859-1 or UTF-8".to_owned());
        }
        if physical_lines(&bytes).count() > LINES_MAX {
            return Err(format!("the file has more than {LINES_MAX} lines"));
        }
        require_few_references(&bytes).map_err(|reason| format!("the file {reason}"))?;
        yaml::refuse(path, &bytes)?;
        let file = Self::parse(bytes)?;
        // The variables of a new controller can begin with only its keystore and its logins.
        if !file.is_of_container() && !file.entries.iter().any(|entry| is_needed(&entry.name)) {
            return Err("the file has no setting of a Kafka server, such as listeners or log.dirs".to_owned());
        }
        Ok(file)
    }

    /// Like Java, takes a byte order mark for a part of the first name.
    pub fn parse(bytes: Vec<u8>) -> Result<Self, String> {
        Self::parse_as(VariableFile::of(&bytes)?, bytes)
    }

    fn parse_as(variable_file: Option<VariableFile>, bytes: Vec<u8>) -> Result<Self, String> {
        let entries = variable_file
            .as_ref()
            .map_or_else(|| entries(&bytes), VariableFile::entries)?;
        entries.iter().try_for_each(Entry::require_few_items)?;
        Ok(Self {
            bytes,
            entries: entries.into_iter().collect(),
            variables: BTreeMap::new(),
            jvm: JvmOptions::default(),
            variable_file,
        })
    }

    /// The same kind of file with other bytes.
    fn with_content(self, bytes: Vec<u8>) -> Result<Self, String> {
        Self::parse_as(self.variable_file.map(|file| file.with_content(&bytes)), bytes)
    }

    /// Whether a byte order mark hides the setting in the first line from Java.
    pub(crate) fn loses_first_line(&self) -> bool {
        let rest = self.bytes.strip_prefix(BYTE_ORDER_MARK);
        !self.is_of_container() && rest.and_then(<[u8]>::first).is_some_and(u8::is_ascii_alphabetic)
    }

    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the properties without resolving their references to config providers.
    pub fn properties(&self) -> Properties {
        self.entries
            .iter()
            .map(|entry| (entry.name.clone(), entry.value.clone()))
            .collect()
    }

    fn entry(&self, name: &str) -> Option<&Entry> {
        self.entries.named(name)
    }

    /// Adds the defaults of the image, the overrides and the environment of a process. They aren't in the bytes of the
    /// file, so an edit would lose them: edit the file first.
    #[must_use]
    pub fn started_with(mut self, overrides: &[(String, String)], variables: BTreeMap<String, String>) -> Self {
        self.entries.extend(self.entries_of_image());
        Self { variables, ..self }.with_overrides(overrides)
    }

    pub(crate) fn with_overrides(mut self, overrides: &[(String, String)]) -> Self {
        self.entries.extend(
            overrides
                .iter()
                .map(|(name, value)| Entry::new(name.clone(), value.trim(), OVERRIDE, 0..0)),
        );
        self
    }

    /// As with [`Self::started_with`], an edit would lose the options.
    pub(crate) fn in_jvm(self, jvm: JvmOptions) -> Self {
        Self { jvm, ..self }
    }

    /// The entries that count, in the order of the file.
    fn effective(&self) -> impl Iterator<Item = &Entry> {
        let mut names = BTreeSet::new();
        let last_first: Vec<&Entry> = self.entries.iter().rev().filter(|it| names.insert(&it.name)).collect();
        last_first.into_iter().rev()
    }

    /// The names with another value in `next`, including those of secrets.
    pub(crate) fn changed_names(&self, next: &Self) -> BTreeSet<String> {
        self.differences(next)
            .into_iter()
            .map(|it| it.name)
            .filter(|name| is_name(name))
            .collect()
    }

    /// Keeps the values that kraft-check needs, and those for which `is_public` holds.
    pub fn settings(&self, is_public: impl Fn(&str) -> bool) -> Settings {
        let lines = self
            .effective()
            .map(|entry| self.line_without_secret(entry, &is_public));
        Settings { lines: lines.collect() }
    }

    fn line_without_secret(&self, entry: &Entry, is_public: impl Fn(&str) -> bool) -> Line {
        let value = if keeps_value(&entry.name, is_public) {
            self.resolve(entry).ok().filter(|value| !embeds_secret(value))
        } else {
            None
        };
        let name = if is_name(&entry.name) {
            entry.name.clone()
        } else {
            String::new()
        };
        Line {
            number: entry.number,
            name,
            is_padded: entry.is_padded && value.is_some(),
            value,
        }
    }
}

/// Whether [`Settings`] keeps the value of this setting.
fn keeps_value(name: &str, is_public: impl Fn(&str) -> bool) -> bool {
    is_needed(name)
        || split_prefix(name).1 == settings::TRUSTSTORE
        || user::default(split_prefix(name).1).is_some()
        || is_number(name)
        || (is_known(name) || is_public(name)) && !is_secret(name)
}

/// A name such as `password.encoder.iterations` only looks like that of a secret.
fn is_number(name: &str) -> bool {
    let limits = releases::limits(split_prefix(name).1, releases::newest());
    limits.is_some_and(|(kind, _)| releases::needed_type(kind, "").is_some())
}

/// Whether the value is a number, a fixed word or a class.
fn is_known(name: &str) -> bool {
    let newest = releases::newest();
    let (_, setting) = split_prefix(name);
    releases::limits(setting, newest).is_some()
        || !releases::refused(setting, newest).is_empty()
        || is_name(name) && has_classes(name)
}

fn entries(bytes: &[u8]) -> Result<Vec<Entry>, String> {
    let mut entries = Vec::new();
    for (number, span) in logical_lines(bytes) {
        let text = latin1(bytes.get(span.clone()).unwrap_or_default());
        for (name, raw) in parse(&text).map_err(|reason| format!("line {number}: {reason}"))? {
            entries.push(Entry::new(name, &raw, number, span.clone()));
        }
    }
    Ok(entries)
}

impl Named for Entry {
    fn name(&self) -> &str {
        &self.name
    }
}

impl Entry {
    fn new(name: String, raw: &str, number: usize, span: Range<usize>) -> Self {
        let value = raw.trim_matches(|c| c <= ' ').to_owned();
        Self {
            name,
            is_padded: value != raw,
            is_unknown: false,
            variable: None,
            value,
            number,
            span,
        }
    }

    fn require_few_items(&self) -> Result<(), String> {
        let is_compared = is_needed(&self.name) || self.name == "config.providers";
        if is_compared && self.value.split(',').count() > ITEMS_MAX || self.value.matches("${").count() > ITEMS_MAX {
            return Err(format!("line {} has more than {ITEMS_MAX} items", self.number));
        }
        Ok(())
    }

    fn place(&self) -> String {
        format!("{}, {}", place(self.number), self.name_in_file())
    }

    fn name_in_file(&self) -> &str {
        self.variable.as_ref().unwrap_or(&self.name)
    }
}

/// Whether the text looks like the name of a setting. Any other text can be the rest of a secret, whose first line
/// lacks the backslash.
pub(crate) fn is_name(text: &str) -> bool {
    let is_word = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    text.starts_with(|c: char| c.is_ascii_lowercase()) && text.split('.').all(is_word) && text.contains('.')
        || [settings::LISTENERS, "port"].contains(&text)
}

/// The number of the first line of each entry, and its bytes.
fn logical_lines(bytes: &[u8]) -> Vec<(usize, Range<usize>)> {
    let mut lines: Vec<(usize, Range<usize>)> = Vec::new();
    let mut is_continued = false;
    for (number, span) in (1..).zip(physical_lines(bytes)) {
        let line = without_end(bytes.get(span.clone()).unwrap_or_default()).trim_ascii_start();
        match lines.last_mut() {
            Some((_, entry)) if is_continued => entry.end = span.end,
            _ if matches!(line.first(), None | Some(b'#' | b'!')) => continue,
            _ => lines.push((number, span)),
        }
        is_continued = line.iter().rev().take_while(|byte| **byte == b'\\').count() % 2 == 1;
    }
    lines
}

/// A line ends with CR, LF or both.
fn physical_lines(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    let mut start = 0;
    std::iter::from_fn(move || {
        let rest = bytes.get(start..).filter(|rest| !rest.is_empty())?;
        let text = rest
            .iter()
            .position(|byte| b"\r\n".contains(byte))
            .unwrap_or(rest.len());
        let end = if rest.get(text..text + 2) == Some(b"\r\n") {
            text + 2
        } else {
            rest.len().min(text + 1)
        };
        start += end;
        Some(start - end..start)
    })
}

fn without_end(line: &[u8]) -> &[u8] {
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    line.strip_suffix(b"\r").unwrap_or(line)
}

/// `meta.properties` of a log directory (`MetaProperties.java`).
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Meta {
    /// 0 from a ZooKeeper broker, and 1 from `kafka-storage.sh format`.
    pub version: u32,
    pub cluster_id: Option<String>,
    pub node_id: Option<crate::kafka::NodeId>,
    /// Only Kafka 3.7 and newer write this id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory_id: Option<String>,
}

impl Meta {
    pub(crate) fn read(file: &Path) -> Result<Self, String> {
        let properties = parse_file(&read_limited(file)?, latin1)?;
        let value = |name: &str| properties.get(name).map(|value| value.trim());
        let version = value("version")
            .unwrap_or("0")
            .parse()
            .map_err(|_| "its version isn't a number")?;
        Ok(Self {
            version,
            cluster_id: value("cluster.id").map(ToOwned::to_owned),
            directory_id: value("directory.id").map(ToOwned::to_owned),
            node_id: value(if version == 0 { "broker.id" } else { "node.id" }).and_then(|id| id.parse().ok()),
        })
    }
}
