//! Resolves `${PROVIDER:PATH:KEY}` as a node does (`ConfigTransformer.java`).

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::{Entry, Obstacle, ServerProperties, is_name};
use crate::kafka::client_properties::config_providers::{Provider, require_short};
use crate::kafka::files;
use crate::kafka::server_properties::settings::items;

struct Reference<'a> {
    /// Where the whole reference is in the value, including its braces.
    place: Range<usize>,
    /// `None` for a plug-in.
    provider: Option<Provider>,
    path: &'a str,
    key: &'a str,
}

impl Reference<'_> {
    fn file(&self) -> Option<PathBuf> {
        match self.provider? {
            Provider::File => Some(self.path.into()),
            Provider::Directory => Some(Path::new(self.path).join(self.key)),
            Provider::Env => None,
        }
    }
}

impl ServerProperties {
    /// Kafka only replaces a reference if the file declares the provider.
    fn references<'a>(&self, value: &'a str) -> impl Iterator<Item = Reference<'a>> {
        let declared = items(self.entry("config.providers").map_or("", |entry| &entry.value));
        value.match_indices("${").filter_map(move |(start, _)| {
            let text = value.get(start..)?.split_inclusive('}').next()?;
            let (name, argument) = text.strip_prefix("${")?.strip_suffix('}')?.split_once(':')?;
            let class = self.entry(&format!("config.providers.{name}.class"))?;
            if !declared.contains(&name) {
                return None;
            }
            let (path, key) = argument.split_once(':').unwrap_or(("", argument));
            Some(Reference {
                place: start..start + text.len(),
                provider: Provider::of_class(&class.value),
                path,
                key,
            })
        })
    }

    pub(super) fn resolve(&self, entry: &Entry) -> Result<String, Obstacle> {
        if entry.is_unknown {
            return Err(Obstacle::NotTried(format!(
                "only the container knows {}",
                entry.name_in_file()
            )));
        }
        let mut resolved = String::new();
        let mut position = 0;
        for reference in self.references(&entry.value) {
            // A reference inside another one is plain text.
            let Some(before) = entry.value.get(position..reference.place.start) else {
                continue;
            };
            resolved.extend([before, &self.value_of(&reference, entry)?]);
            require_short(&resolved).map_err(|reason| Obstacle::NotTried(format!("{} {reason}", entry.place())))?;
            position = reference.place.end;
        }
        Ok(resolved + entry.value.get(position..).unwrap_or_default())
    }

    fn value_of(&self, reference: &Reference<'_>, entry: &Entry) -> Result<String, Obstacle> {
        let place = entry.place();
        let provider = reference
            .provider
            .ok_or_else(|| Obstacle::NotTried(format!("{place}: its config provider is a plug-in")))?;
        let read = provider
            .read(reference.path, reference.key)
            .map_err(|reason| format!("{place}: {reason}"));
        let Some(file) = reference.file() else {
            return read.or_else(|reason| {
                self.variables
                    .get(reference.key)
                    .cloned()
                    .ok_or(Obstacle::NotTried(reason))
            });
        };
        let is_denied = files::open(&file).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied);
        read.map_err(if is_denied || file.is_relative() {
            Obstacle::NotTried
        } else {
            Obstacle::Fault
        })
    }

    /// The settings whose references can't be resolved on this host.
    pub(crate) fn unresolved(&self) -> BTreeMap<String, Obstacle> {
        let entries = self
            .effective()
            .filter(|entry| is_name(&entry.name) && !entry.is_unknown);
        entries
            .filter_map(|entry| Some((entry.name.clone(), self.resolve(entry).err()?)))
            .collect()
    }

    /// The files that the providers read.
    pub(crate) fn referenced_files(&self) -> impl Iterator<Item = PathBuf> {
        self.effective()
            .flat_map(|entry| self.references(&entry.value))
            .filter_map(|it| it.file())
    }
}
