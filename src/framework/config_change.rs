//! What a remedy changes in the properties file of a node.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::framework::caution::Caution;
use crate::kafka::server_properties::edit::{Edit, escaped_line};

/// Changes to the properties file of a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct ConfigChange {
    pub set: Assignments,
    /// Maps the old name of a property to its new name. The value stays.
    pub rename: BTreeMap<&'static str, &'static str>,
    pub remove: Vec<&'static str>,
    /// For unknown values in `set` that no other node has: their form, with placeholders such as `<password>`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub templates: BTreeMap<String, &'static str>,
    /// Maps a new property to the property whose value it gets. Only `-o properties` can copy a secret.
    #[serde(skip)]
    pub copy: BTreeMap<String, String>,
    /// Whether `set` is a complete new file instead of changes to an existing one.
    #[serde(rename = "new_file", skip_serializing_if = "std::ops::Not::not")]
    pub is_new_file: bool,
    /// The variable for each property, if the file has the variables of a container.
    #[serde(skip)]
    pub variables: BTreeMap<String, String>,
    /// What no value can express, such as a third-party authorizer.
    #[serde(skip)]
    pub cautions: Vec<Caution>,
}

impl ConfigChange {
    pub fn is_empty(&self) -> bool {
        self.set.is_empty() && self.rename.is_empty() && self.remove.is_empty()
    }

    pub(crate) fn name_in_file<'a>(&'a self, name: &'a str) -> &'a str {
        self.variables.get(name).map_or(name, String::as_str)
    }

    /// The line to paste into the file. Java reads a backslash as an escape, and the file as ISO-8859-1.
    pub(crate) fn line(&self, name: &str, value: &str) -> String {
        escaped_line(self.name_in_file(name), value)
    }

    /// The changes as edits of a file, without the values that are unknown or have a placeholder.
    pub(crate) fn edits(&self) -> Vec<Edit> {
        let known = self
            .set
            .iter()
            .filter_map(|(name, value)| Some((name.clone(), value.clone()?)));
        let assignments = known
            .filter(|(_, value)| !value.contains('<'))
            .map(|(name, value)| Edit::Set { name, value });
        let renames = self.rename.iter().map(|(from, to)| Edit::Rename { from, to });
        let copies = self.copy.clone().into_iter().map(|(to, from)| Edit::Copy { from, to });
        renames
            .chain(copies)
            .chain(self.remove.iter().map(|name| Edit::Remove(name)))
            .chain(assignments)
            .collect()
    }
}

/// Properties with their values. A value is `None` if it can't be read from a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Assignments(BTreeMap<String, Option<String>>);

impl Assignments {
    pub(crate) fn insert(&mut self, name: impl Into<String>, value: Option<String>) {
        self.0.insert(name.into(), value);
    }

    pub(crate) fn remove(&mut self, name: &str) {
        self.0.remove(name);
    }

    pub(crate) fn extend<N: Into<String>>(&mut self, lines: impl IntoIterator<Item = (N, Option<String>)>) {
        self.0
            .extend(lines.into_iter().map(|(name, value)| (name.into(), value)));
    }
}

impl std::ops::Deref for Assignments {
    type Target = BTreeMap<String, Option<String>>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl IntoIterator for Assignments {
    type Item = (String, Option<String>);
    type IntoIter = std::collections::btree_map::IntoIter<String, Option<String>>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<N: Into<String>> FromIterator<(N, Option<String>)> for Assignments {
    fn from_iter<I: IntoIterator<Item = (N, Option<String>)>>(lines: I) -> Self {
        Self(lines.into_iter().map(|(name, value)| (name.into(), value)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::ConfigChange;
    use crate::kafka::server_properties::ServerProperties;

    #[test]
    fn pasted_line_has_its_value() {
        for value in [r"User:CN=a\, b", "User:CN=Müller", r"RULE:^CN=(.*?)\.x$/$1/"] {
            let line = ConfigChange::default().line("ssl.principal.mapping.rules", value);
            let settings = ServerProperties::parse(line.into_bytes())
                .expect("a file")
                .settings(|_| true);
            assert_eq!(settings.value("ssl.principal.mapping.rules"), Some(value));
        }
    }
}
