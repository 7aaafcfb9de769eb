//! Changes single lines of a `server.properties`, and keeps all other bytes.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::kafka::client_properties::keys::is_secret;
use crate::kafka::security::secret::{MASK, embeds_secret};
use crate::kafka::server_properties::settings::Settings;
use crate::kafka::server_properties::{Entry, ServerProperties, physical_lines, without_end};

#[derive(Debug, Clone)]
pub enum Edit {
    Set { name: String, value: String },
    Rename { from: &'static str, to: &'static str },
    Remove(&'static str),
}

impl Edit {
    pub(crate) fn touches(&self, setting: &str) -> bool {
        match self {
            Self::Set { name, .. } => name == setting,
            Self::Rename { from, to } => [*from, *to].contains(&setting),
            Self::Remove(name) => *name == setting,
        }
    }
}

impl Settings {
    /// Like [`ServerProperties::edited`], for the values that a node has reported.
    pub(crate) fn edited(&self, edits: &[Edit]) -> Self {
        let mut values: BTreeMap<&str, _> = self
            .lines
            .iter()
            .map(|line| (line.name.as_str(), line.value.as_deref()))
            .collect();
        for edit in edits {
            match edit {
                Edit::Set { name, value } => values.insert(name, Some(value)),
                Edit::Rename { from, to } => values.remove(from).and_then(|value| values.insert(to, value)),
                Edit::Remove(name) => values.remove(name),
            };
        }
        Self::of_values(values)
    }
}

/// One change between two files, without secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Difference {
    pub name: String,
    /// `None` if the file doesn't have the property.
    pub before: Option<String>,
    pub after: Option<String>,
}

impl ServerProperties {
    /// An edit that the file already has changes nothing.
    pub fn edited(&self, edits: &[Edit]) -> Result<Self, String> {
        edits.iter().try_fold(self.clone(), Self::apply)
    }

    fn apply(self, edit: &Edit) -> Result<Self, String> {
        let image = self.image;
        let line = |name: &str, value: &str| match image {
            Some(image) => image.variable(name).map(|variable| line(&variable, value)),
            None => Ok(line(name, value)),
        };
        match edit {
            Edit::Remove(name) => self.replace(name, None),
            Edit::Set { name, value } if self.entry(name).is_some_and(|it| it.value == *value && !it.is_padded) => {
                Ok(self)
            }
            Edit::Set { name, value } if self.entry(name).is_some() => self.replace(name, Some(&line(name, value)?)),
            Edit::Set { name, value } => self.append(&line(name, value)?),
            Edit::Rename { from, to } => match self.entry(from).map(|entry| entry.value.clone()) {
                Some(value) => self.replace(to, None)?.replace(from, Some(&line(to, &value)?)),
                None => Ok(self),
            },
        }
    }

    /// The text takes the place of the entry that counts. Earlier entries with this name go.
    fn replace(self, name: &str, mut text: Option<&str>) -> Result<Self, String> {
        let mut bytes = self.bytes.clone();
        for Entry { span, .. } in self.entries.iter().rev().filter(|entry| entry.name == name) {
            match text.take() {
                Some(text) => _ = bytes.splice(self.text_of(span), text.bytes()),
                None => _ = bytes.drain(span.clone()),
            }
        }
        Self::parse_as(self.image, bytes)
    }

    /// The span without its last line end.
    fn text_of(&self, span: &Range<usize>) -> Range<usize> {
        span.start..span.start + without_end(self.bytes.get(span.clone()).unwrap_or_default()).len()
    }

    fn append(self, text: &str) -> Result<Self, String> {
        let (end, mut bytes) = (self.line_end(), self.bytes.clone());
        if bytes.last().is_some_and(|byte| !b"\r\n".contains(byte)) {
            bytes.extend(end);
        }
        // A final backslash would continue with the new line, so an empty line follows it.
        let text_length = without_end(&bytes).len();
        if without_end(&bytes).ends_with(b"\\") {
            bytes.extend_from_within(text_length..);
        }
        Self::parse_as(self.image, [&bytes, text.as_bytes(), end].concat())
    }

    /// That of the first line.
    fn line_end(&self) -> &[u8] {
        let first = physical_lines(&self.bytes).next().unwrap_or_default();
        self.bytes
            .get(self.text_of(&first).end..first.end)
            .filter(|end| !end.is_empty())
            .unwrap_or(b"\n")
    }

    /// In the order of the lines.
    pub fn differences(&self, next: &Self) -> Vec<Difference> {
        let mut differences: Vec<Difference> = Vec::new();
        for Entry { name, .. } in self.entries.iter().chain(&next.entries) {
            let [before, after] = [self, next].map(|file| file.entry(name).map(|entry| entry.value.as_str()));
            let masked = |value: &str| {
                if is_secret(name) || embeds_secret(value) {
                    MASK
                } else {
                    value
                }
                .to_owned()
            };
            if before != after && differences.iter().all(|known| known.name != *name) {
                differences.push(Difference {
                    name: name.clone(),
                    before: before.map(masked),
                    after: after.map(masked),
                });
            }
        }
        differences
    }
}

/// Escapes the line for `java.util.Properties`, so that it is ASCII.
fn line(name: &str, value: &str) -> String {
    let mut text = String::new();
    let mut push = |part: &str, special: &str| {
        for c in part.chars() {
            match c {
                c if c == '\\' || special.contains(c) => text.extend(['\\', c]),
                ' '..='~' => text.push(c),
                // Writing to a string can't fail.
                _ => c
                    .encode_utf16(&mut [0; 2])
                    .iter()
                    .for_each(|unit| _ = write!(text, "\\u{unit:04x}")),
            }
        }
    };
    push(name, " =:#!");
    push("=", "");
    push(value, "");
    text
}
