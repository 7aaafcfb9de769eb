//! Changes single lines of a `server.properties`, and keeps all other bytes.
//!
//! Each entry knows its span of bytes, with its continuation lines and its line end. An edit replaces or deletes such
//! spans, or appends a line. Then the file is parsed again, so that the next edit works with valid spans.
//!
//! - Comments, blank lines and the entries of other settings remain unchanged.
//! - If a name occurs several times, Java uses the last entry. A new value therefore replaces the last entry, and the
//!   earlier entries are deleted.
//! - A replaced entry keeps its line end. An appended line gets the line end of the first line.
//! - In a file of environment variables, a new line has the name of the container image's variable for the setting.
//!   A replaced line keeps its variable, and a renamed line keeps the text of its value.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::kafka::client_properties::keys::is_secret;
use crate::kafka::security::secret::{MASK, embeds_secret};
use crate::kafka::server_properties::readers::assignment;
use crate::kafka::server_properties::settings::{ADDED, Settings};
use crate::kafka::server_properties::{Entry, ServerProperties, physical_lines, without_end};

#[derive(Debug, Clone)]
pub enum Edit {
    Set { name: String, value: String },
    Rename { from: &'static str, to: &'static str },
    Copy { from: String, to: String },
    Remove(&'static str),
}

impl Edit {
    pub(crate) fn touches(&self, setting: &str) -> bool {
        match self {
            Self::Set { name, .. } | Self::Copy { to: name, .. } => name == setting,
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
                Edit::Set { name, value } => {
                    values.insert(name, Some(value));
                }
                Edit::Rename { from, to } => {
                    if let Some(value) = values.remove(from) {
                        values.insert(to, value);
                    }
                }
                Edit::Copy { from, to } => {
                    if let Some(value) = values.get(from.as_str()).copied() {
                        values.insert(to, value);
                    }
                }
                Edit::Remove(name) => {
                    values.remove(name);
                }
            }
        }
        Self::of_values(values)
    }
}

/// One change between two files, without secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Difference {
    pub name: String,
    /// The name in a file of variables.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub variable: Option<String>,
    /// `None` if the file doesn't have the property.
    pub before: Option<String>,
    pub after: Option<String>,
}

impl Difference {
    /// The lines of a diff, such as `+ node.id=1`.
    pub(crate) fn lines(&self) -> impl Iterator<Item = String> {
        let name = self.variable.as_ref().unwrap_or(&self.name);
        let sides = [('-', &self.before), ('+', &self.after)].into_iter();
        sides.filter_map(move |(sign, value)| Some(format!("{sign} {name}={}", value.as_ref()?)))
    }
}

impl ServerProperties {
    /// Applies the edits in their order. An edit that the file already has changes nothing.
    pub fn edited(&self, edits: &[Edit]) -> Result<Self, String> {
        let mut edited = edits.iter().try_fold(self.clone(), Self::apply)?;
        // A closed gate doesn't write the result, so its messages must name the lines of this file.
        if !edits.is_empty() && self.variable_file.is_none() {
            let renumber = |entry: &Entry| Entry {
                number: self.entry(&entry.name).map_or(ADDED, |original| original.number),
                ..entry.clone()
            };
            edited.entries = edited.entries.iter().map(renumber).collect();
        }
        Ok(edited)
    }

    fn apply(self, edit: &Edit) -> Result<Self, String> {
        match edit {
            Edit::Set { name, value } => self.set_entry(name, value),
            Edit::Rename { from, to } => self.rename_entry(from, to),
            Edit::Copy { from, to } => self.copy_entry(from, to),
            Edit::Remove(name) => self.remove_entries(name),
        }
    }

    fn set_entry(self, name: &str, value: &str) -> Result<Self, String> {
        let Some(entry) = self.entry(name) else {
            let line = self.line_for(name, value)?;
            return self.append(line.as_bytes());
        };
        if entry.value == value && !entry.is_padded && !entry.is_unknown {
            return Ok(self);
        }
        let line = self.line_for(name, value)?;
        self.replace(name, Some(line.as_bytes()))
    }

    /// Moves the value to the new name, whose existing entries are deleted. Does nothing if `from` isn't set.
    fn rename_entry(self, from: &str, to: &str) -> Result<Self, String> {
        let Some(entry) = self.entry(from) else {
            return Ok(self);
        };
        let line = self.line_with_name(entry, to)?;
        self.remove_entries(to)?.replace(from, Some(&line))
    }

    /// Does nothing if `from` isn't set, or if `to` is.
    fn copy_entry(self, from: &str, to: &str) -> Result<Self, String> {
        let (Some(entry), None) = (self.entry(from), self.entry(to)) else {
            return Ok(self);
        };
        let line = self.line_with_name(entry, to)?;
        self.append(&line)
    }

    fn line_with_name(&self, entry: &Entry, name: &str) -> Result<Vec<u8>, String> {
        Ok(match &entry.variable {
            Some(variable) => self.with_other_variable(entry, variable, &self.variable_for(name)?),
            None => escaped_line(name, &entry.value).into_bytes(),
        })
    }

    /// The lines of the entry with another name. Its quotes and placeholders remain unchanged.
    fn with_other_variable(&self, entry: &Entry, old: &str, new: &str) -> Vec<u8> {
        let mut lines = self
            .bytes
            .get(self.without_line_end(&entry.span))
            .unwrap_or_default()
            .to_vec();
        if let Some(start) = lines.windows(old.len()).position(|bytes| bytes == old.as_bytes()) {
            lines.splice(start..start + old.len(), new.bytes());
        }
        lines
    }

    fn remove_entries(self, name: &str) -> Result<Self, String> {
        self.replace(name, None)
    }

    /// The line that sets this value in this kind of file, without a line end.
    fn line_for(&self, name: &str, value: &str) -> Result<String, String> {
        let Some(file) = &self.variable_file else {
            return Ok(escaped_line(name, value));
        };
        // The image copies the value into a properties file.
        let mut escaped = String::new();
        push_escaped(&mut escaped, value, "");
        Ok(assignment(&self.variable_for(name)?, &escaped, file.reader))
    }

    fn variable_for(&self, name: &str) -> Result<String, String> {
        self.entry(name)
            .and_then(|entry| entry.variable.clone())
            .or_else(|| self.variable_file.as_ref()?.image.variable(name))
            .ok_or_else(|| format!("the image has no variable for {name}, so mount a server.properties"))
    }

    /// Replaces the last entry with this name by `text`, and deletes the earlier ones. Without `text`, deletes all.
    fn replace(self, name: &str, text: Option<&[u8]>) -> Result<Self, String> {
        let entries = self.entries.iter().filter(|entry| entry.name == name);
        let mut spans: Vec<Range<usize>> = entries.map(|entry| entry.span.clone()).collect();
        spans.sort_by_key(|span| span.start);
        if let Some(last) = spans.last_mut()
            && text.is_some()
        {
            *last = self.without_line_end(last);
        }
        let mut bytes = Vec::new();
        let mut position = 0;
        for span in spans {
            bytes.extend(self.bytes.get(position..span.start).unwrap_or_default());
            position = span.end;
        }
        bytes.extend(text.unwrap_or_default());
        bytes.extend(self.bytes.get(position..).unwrap_or_default());
        self.with_content(bytes)
    }

    /// The span without its last line end.
    fn without_line_end(&self, span: &Range<usize>) -> Range<usize> {
        let lines = self.bytes.get(span.clone()).unwrap_or_default();
        span.start..span.start + without_end(lines).len()
    }

    fn append(self, text: &[u8]) -> Result<Self, String> {
        let line_end = self.line_end();
        let mut bytes = self.bytes.clone();
        let lacks_final_line_end = bytes.last().is_some_and(|byte| !b"\r\n".contains(byte));
        if lacks_final_line_end {
            bytes.extend(line_end);
        }
        // A final backslash would join the new line to the last entry. Repeating the line end puts an empty line
        // between them.
        let text_length = without_end(&bytes).len();
        if without_end(&bytes).ends_with(b"\\") {
            bytes.extend_from_within(text_length..);
        }
        bytes.extend([text, line_end].concat());
        self.with_content(bytes)
    }

    /// The line end of the first line, or LF if the file has no line end.
    fn line_end(&self) -> &[u8] {
        let first_line = physical_lines(&self.bytes).next().unwrap_or_default();
        let text_end = self.without_line_end(&first_line).end;
        match self.bytes.get(text_end..first_line.end) {
            Some(line_end) if !line_end.is_empty() => line_end,
            _ => b"\n",
        }
    }

    /// The settings that have another value in `next`, in the order of this file. Those that `next` adds come last.
    pub fn differences(&self, next: &Self) -> Vec<Difference> {
        let mut differences = Vec::new();
        let mut names = BTreeSet::new();
        for Entry { name, .. } in self.entries.iter().chain(next.entries.iter()) {
            let before = self.entry(name).map(|entry| entry.value.as_str());
            let after = next.entry(name).map(|entry| entry.value.as_str());
            if before != after && names.insert(name) {
                differences.push(Difference {
                    name: name.clone(),
                    variable: next.entry(name).or(self.entry(name)).and_then(|it| it.variable.clone()),
                    before: before.map(|value| mask_secret(name, value)),
                    after: after.map(|value| mask_secret(name, value)),
                });
            }
        }
        differences
    }
}

fn mask_secret(name: &str, value: &str) -> String {
    if is_secret(name) || embeds_secret(value) {
        MASK.to_owned()
    } else {
        value.to_owned()
    }
}

/// `name=value` in ASCII, with the escapes of `java.util.Properties`.
pub(crate) fn escaped_line(name: &str, value: &str) -> String {
    let mut line = String::new();
    // These characters would end the name, or begin a comment.
    push_escaped(&mut line, name, " =:#!");
    line.push('=');
    push_escaped(&mut line, value, "");
    line
}

/// Puts a backslash before each backslash and each `special` character. Characters other than printable ASCII become
/// `\uXXXX`.
fn push_escaped(line: &mut String, text: &str, special: &str) {
    for character in text.chars() {
        if character == '\\' || special.contains(character) {
            line.extend(['\\', character]);
        } else if matches!(character, ' '..='~') {
            line.push(character);
        } else {
            let mut buffer = [0; 2];
            for unit in character.encode_utf16(&mut buffer) {
                // Writing to a string can't fail.
                _ = write!(line, "\\u{unit:04x}");
            }
        }
    }
}
