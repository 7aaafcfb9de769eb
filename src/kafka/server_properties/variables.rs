//! Files of environment variables, which a container image translates to `server.properties`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::image::Image;
use super::image_choice::{Basis, Candidates};
use super::readers::{Ambiguity, READERS, Reader, Statement, Value, Variable, statements, without_byte_order_mark};
use super::settings::{BROKER_ID, NODE_ID, VOTERS, is_needed};
use super::{Entry, ServerProperties};
use crate::kafka::client_properties::java_properties::{latin1, parse};
use crate::kafka::model::ReportedSetting;
use crate::kafka::releases::Minor;

const IMAGE_COMMENT: &str = "# kraft-check image:";
const READER_COMMENT: &str = "# kraft-check reader:";

/// Bitnami's image runs the values of these variables, and takes their output as the setting.
const COMMANDS: [(&str, &str); 4] = [
    ("BROKER_ID_COMMAND", BROKER_ID),
    ("KAFKA_BROKER_ID_COMMAND", BROKER_ID),
    ("KAFKA_NODE_ID_COMMAND", NODE_ID),
    ("KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND", VOTERS),
];

/// What the rules need to know about a file of variables. It contains no values.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Container {
    pub image: Image,
    pub basis: Basis,
    /// The ambiguities, by the number of their line.
    pub ambiguities: BTreeMap<usize, Ambiguity>,
    /// The settings for which the file doesn't use the usual variable, with the variable that it uses.
    pub aliases: BTreeMap<String, String>,
    /// The variables with the prefix `KAFKA_` that have a value, but don't become a setting.
    pub other_variables: BTreeSet<String>,
    /// Whether `KAFKA_OPTS` names a JAAS file.
    pub has_jaas_file: bool,
    /// The release in the tag of the image. Since format 15.
    #[serde(default)]
    pub release: Option<Minor>,
}

impl Container {
    /// Bitnami's image also takes a secret from the file that the variable with the suffix `_FILE` names.
    pub(crate) fn has_secret(&self, variable: &str) -> bool {
        self.other_variables.contains(variable) || self.other_variables.contains(&format!("{variable}_FILE"))
    }

    /// `None` if the image has no variable for this setting.
    pub(crate) fn variable(&self, name: &str) -> Option<String> {
        self.aliases.get(name).cloned().or_else(|| self.image.variable(name))
    }
}

#[derive(Clone)]
pub(super) struct VariableFile {
    pub(super) image: Image,
    basis: Basis,
    image_in_comment: Option<Image>,
    names_unknown_image: bool,
    release: Option<Minor>,
    pub(super) reader: Option<Reader>,
    statements: Vec<Statement>,
}

impl VariableFile {
    /// `None` for a properties file. Only the file decides about the image, until a node has been asked.
    pub(super) fn of(bytes: &[u8]) -> Result<Option<Self>, String> {
        let text = latin1(without_byte_order_mark(bytes));
        let image = comment(&text, IMAGE_COMMENT);
        let names: Vec<&str> = text.lines().filter_map(first_name).collect();
        let has_variables = image.is_some() || names.iter().any(|name| name.starts_with("KAFKA_"));
        if !has_variables || names.iter().any(|name| is_needed(name)) {
            return Ok(None);
        }
        let reader = comment(&text, READER_COMMENT).map(reader_named).transpose()?;
        let file = Self {
            image_in_comment: image.and_then(Image::named),
            names_unknown_image: image.is_some_and(|name| Image::named(name).is_none()),
            release: image.and_then(Image::release_in),
            reader,
            ..Self::empty()
        };
        Ok(Some(file.with_content(bytes).for_node(&[], false)))
    }

    fn empty() -> Self {
        Self {
            image: Image::ApacheOrConfluent,
            basis: Basis::Names,
            image_in_comment: None,
            names_unknown_image: false,
            release: None,
            reader: None,
            statements: Vec::new(),
        }
    }

    pub(super) fn with_content(self, bytes: &[u8]) -> Self {
        Self {
            statements: statements(bytes, self.reader),
            ..self
        }
    }

    fn for_node(self, reported: &[ReportedSetting], is_running: bool) -> Self {
        let names: Vec<&str> = self.variables().map(|variable| variable.name.as_str()).collect();
        let (image, basis) = Candidates::new(&names).choose(self.image_in_comment, reported, is_running);
        let basis = if self.names_unknown_image {
            Basis::UnknownImage
        } else {
            basis
        };
        Self { image, basis, ..self }
    }

    fn variables(&self) -> impl Iterator<Item = &Variable> {
        self.statements.iter().flat_map(|statement| &statement.variable)
    }

    /// The entries, ordered so that the last one of a name counts.
    pub(super) fn entries(&self) -> Result<Vec<Entry>, String> {
        let mut entries = Vec::new();
        for Statement {
            number, span, variable, ..
        } in &self.statements
        {
            let Some(variable) = variable else { continue };
            let Some(name) = self.image.setting(&variable.name) else {
                continue;
            };
            let entry = match &variable.value {
                Value::Text(text) => {
                    // The image copies the value into a properties file, so a backslash begins an escape.
                    let parsed = parse(&format!("value={text}"))
                        .map_err(|_| format!("line {number} has an invalid \\u escape. In a path, write \\\\ or /"))?;
                    Entry::new(
                        name,
                        parsed.get("value").map_or("", String::as_str),
                        *number,
                        span.clone(),
                    )
                }
                Value::WithPlaceholder(text) => Entry {
                    is_unknown: true,
                    ..Entry::new(name, text, *number, span.clone())
                },
                Value::Inherited => {
                    return Err(format!("line {number} has no value. Write each variable as NAME=VALUE"));
                }
            };
            entries.push(Entry {
                variable: Some(variable.name.clone()),
                ..entry
            });
        }
        entries.sort_by_key(|entry| self.image.precedence(entry.name_in_file()));
        Ok(entries)
    }

    /// The settings that the image computes with a command.
    pub(super) fn computed_settings(&self) -> impl Iterator<Item = &'static str> {
        self.variables().filter_map(|variable| self.computed_by(variable))
    }

    fn computed_by(&self, variable: &Variable) -> Option<&'static str> {
        let (_, name) = COMMANDS.into_iter().find(|(known, _)| *known == variable.name)?;
        (self.image == Image::Bitnami && !is_empty(variable)).then_some(name)
    }

    fn ambiguity_of_value(&self, variable: &Variable) -> Option<Ambiguity> {
        if self.computed_by(variable).is_some() {
            return Some(Ambiguity::Command);
        }
        self.image.setting(&variable.name)?;
        match &variable.value {
            Value::Text(text) => (!is_one_property(text)).then_some(Ambiguity::LineBreak),
            Value::WithPlaceholder(_) | Value::Inherited => Some(Ambiguity::Placeholder),
        }
    }
}

fn comment<'a>(text: &'a str, start: &str) -> Option<&'a str> {
    text.lines()
        .find_map(|line| Some(line.trim().strip_prefix(start)?.trim()))
}

fn reader_named(name: &str) -> Result<Reader, String> {
    let reader = READERS.into_iter().find(|it| it.to_string().eq_ignore_ascii_case(name));
    reader.ok_or_else(|| format!("the comment \"{READER_COMMENT}\" must name docker, compose or systemd"))
}

fn first_name(line: &str) -> Option<&str> {
    let name = line
        .split([' ', '\t', '=', ':'])
        .find(|word| !["", "export"].contains(word));
    name.filter(|name| !name.starts_with('#'))
}

fn is_empty(variable: &Variable) -> bool {
    variable.value == Value::Text(String::new())
}

/// Whether a line with this value neither adds a property nor swallows the next line.
fn is_one_property(value: &str) -> bool {
    parse(&format!("first={value}\nsecond=")).is_ok_and(|properties| properties.keys().eq(["first", "second"]))
}

fn names_jaas_file(variable: &Variable) -> bool {
    match &variable.value {
        _ if variable.name != "KAFKA_OPTS" => false,
        Value::Text(text) => text.contains("java.security.auth.login.config"),
        Value::WithPlaceholder(_) | Value::Inherited => true,
    }
}

impl ServerProperties {
    /// The configuration of a container that has no variables yet.
    pub fn of_container() -> Self {
        Self {
            variable_file: Some(VariableFile::empty()),
            ..Self::default()
        }
    }

    pub(crate) fn is_of_container(&self) -> bool {
        self.variable_file.is_some()
    }

    /// Reads a file of variables as the image of the node does. `reported` is from the node itself if it is running,
    /// and otherwise from another broker.
    pub fn for_node(&self, reported: &[ReportedSetting], is_running: bool) -> Result<Self, String> {
        match self.variable_file.clone() {
            Some(file) => Self::parse_as(Some(file.for_node(reported, is_running)), self.bytes.clone()),
            None => Ok(self.clone()),
        }
    }

    /// `None` for a properties file.
    pub fn container(&self) -> Option<Container> {
        let file = self.variable_file.as_ref()?;
        let ambiguities = file.statements.iter().filter_map(|statement| {
            let ambiguity = statement
                .ambiguity
                .or_else(|| file.ambiguity_of_value(statement.variable.as_ref()?))?;
            Some((statement.number, ambiguity))
        });
        let aliases = self
            .effective()
            .filter(|entry| entry.variable != file.image.variable(&entry.name))
            .filter_map(|entry| Some((entry.name.clone(), entry.variable.clone()?)));
        let others = file
            .variables()
            .filter(|it| it.name.starts_with("KAFKA_") && !is_empty(it) && file.image.setting(&it.name).is_none());
        // Apache's image can't run a ZooKeeper broker.
        let needs_confluent = file.image == Image::ApacheOrConfluent && !self.settings(|_| false).mode().is_kraft();
        Some(Container {
            image: if needs_confluent { Image::Confluent } else { file.image },
            basis: file.basis,
            ambiguities: ambiguities.collect(),
            aliases: aliases.collect(),
            other_variables: others.map(|it| it.name.clone()).collect(),
            has_jaas_file: file.variables().any(names_jaas_file),
            release: file.release,
        })
    }
}
