//! Resolves `${file:PATH:KEY}`, `${env:NAME}` and `${directory:DIR:FILE}` like Kafka's config providers.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::path::{Component, Path};
use std::{env, fs};

use crate::kafka::client_properties::java_properties::{Properties, latin1};
use crate::kafka::client_properties::{parse_file, resolve_path};
use crate::kafka::files::{LIMIT, read_limited};
use crate::text::encoding;

/// Which secrets outside of the properties a source of properties can refer to.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Scope {
    #[default]
    Everything,
    /// References can read files in the working directory, but no other files and no environment variables. Otherwise,
    /// a cloned repository could send the user's secrets to its own host.
    WorkingDirectory,
}

impl Scope {
    pub(crate) fn check_file(self, path: &Path) -> Result<(), String> {
        if self == Self::Everything || !is_outside(path) {
            Ok(())
        } else {
            Err(not_allowed(&path.display()))
        }
    }
}

fn not_allowed(secret: &dyn Display) -> String {
    format!("./kraft-check.toml isn't allowed to use {secret}. If you trust the file, set --config kraft-check.toml")
}

/// Whether the path leads out of the working directory, also through a link or `$CREDENTIALS_DIRECTORY`.
pub(crate) fn is_outside(path: &Path) -> bool {
    match (
        env::current_dir().and_then(fs::canonicalize),
        fs::canonicalize(resolve_path(path)),
    ) {
        (Ok(folder), Ok(file)) => !file.starts_with(folder),
        // The file doesn't exist.
        _ => path
            .components()
            .any(|component| !matches!(component, Component::Normal(_) | Component::CurDir)),
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Provider {
    File,
    Env,
    Directory,
}

const OWN: [(&str, &str, Provider); 3] = [
    ("file", "FileConfigProvider", Provider::File),
    ("env", "EnvVarConfigProvider", Provider::Env),
    ("directory", "DirectoryConfigProvider", Provider::Directory),
];

#[derive(Debug)]
pub(crate) struct Providers(Vec<(String, Provider)>);

impl Providers {
    /// Kafka's own providers are also available under their usual names without a declaration.
    /// An error consists of the invalid key and the reason.
    pub(crate) fn from_properties(properties: &Properties) -> Result<Self, (String, String)> {
        let names = properties.get("config.providers").map_or("", String::as_str);
        let mut providers = Vec::new();
        for name in names.split(',').map(str::trim).filter(|name| !name.is_empty()) {
            let key = format!("config.providers.{name}.class");
            let Some(class) = properties.get(&key) else {
                return Err(("config.providers".to_owned(), format!("'{name}' requires {key}")));
            };
            let Some(provider) = Provider::of_class(class) else {
                let supported = OWN.map(|(_, known, _)| known).join(", ");
                return Err((key, format!("must be one of {supported}, not '{class}'")));
            };
            providers.push((name.to_owned(), provider));
        }
        for (name, _, provider) in OWN {
            if providers.iter().all(|(declared_name, _)| declared_name != name) {
                providers.push((name.to_owned(), provider));
            }
        }
        Ok(Self(providers))
    }

    /// As in Kafka, resolved values aren't resolved again, and `${…}` without a colon is plain text.
    /// Adds the names of all environment variables that were read to `variables`.
    pub(crate) fn resolve(&self, text: &str, scope: Scope, variables: &mut BTreeSet<String>) -> Result<String, String> {
        require_few_references(text.as_bytes())?;
        let mut resolved = String::new();
        let mut rest = text;
        while let Some((before, remainder)) = rest.split_once("${") {
            resolved.push_str(before);
            match remainder.split_once('}') {
                Some((reference, after)) if reference.contains(':') => {
                    resolved.push_str(&self.value(reference, scope, variables)?);
                    require_short(&resolved)?;
                    rest = after;
                }
                _ => {
                    resolved.push_str("${");
                    rest = remainder;
                }
            }
        }
        resolved.push_str(rest);
        Ok(resolved)
    }

    fn value(&self, reference: &str, scope: Scope, variables: &mut BTreeSet<String>) -> Result<String, String> {
        let (name, argument) = reference.split_once(':').unwrap_or((reference, ""));
        let Some((_, provider)) = self.0.iter().find(|(known, _)| known == name) else {
            // Don't quote the reference: it could be part of a password.
            return Err("contains a ${…:…} reference to an unknown config provider".to_owned());
        };
        let (path, key) = argument.split_once(':').unwrap_or(("", argument));
        match provider {
            Provider::Env if scope == Scope::WorkingDirectory => {
                return Err(not_allowed(&format_args!("the environment variable {key}")));
            }
            Provider::Env => {
                variables.insert(key.to_owned());
            }
            Provider::File => scope.check_file(Path::new(path))?,
            Provider::Directory => scope.check_file(&Path::new(path).join(key))?,
        }
        provider.read(path, key)
    }
}

impl Provider {
    pub(crate) fn of_class(class: &str) -> Option<Self> {
        OWN.iter()
            .find(|(_, known, _)| class.rsplit('.').next() == Some(known))
            .map(|(.., provider)| *provider)
    }

    pub(crate) fn read(self, path: &str, key: &str) -> Result<String, String> {
        let decode = |bytes: Vec<u8>| encoding::decode(&bytes).map(ToOwned::to_owned);
        match self {
            Self::Env => env::var(key).map_err(|_| format!("the environment variable {key} isn't set")),
            Self::File => {
                let bytes = read_limited(&resolve_path(Path::new(path)));
                // `FileConfigProvider` reads UTF-8, unlike Kafka's tools.
                let utf8 = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap_or_else(|_| latin1(bytes));
                let properties = bytes.and_then(|bytes| parse_file(&bytes, utf8));
                let mut properties = properties.map_err(|reason| format!("can't read {path} ({reason})"))?;
                properties
                    .remove(key)
                    .ok_or_else(|| format!("{path} has no property '{key}'"))
            }
            Self::Directory => {
                let file = Path::new(path).join(key);
                let is_name = !key.is_empty() && !key.contains('/') && key != "..";
                let text = if is_name {
                    read_limited(&resolve_path(&file))
                } else {
                    Err("invalid file name".to_owned())
                };
                let text = text
                    .and_then(decode)
                    .map_err(|reason| format!("can't read {} ({reason})", file.display()))?;
                // Editors add a line feed at the end of the file, which isn't part of the password.
                Ok(text.trim_end_matches(['\r', '\n']).to_owned())
            }
        }
    }
}

/// Each reference can read a file.
pub(crate) fn require_few_references(text: &[u8]) -> Result<(), String> {
    const REFERENCES_MAX: usize = 10_000;
    if text.windows(2).filter(|pair| pair == b"${").count() > REFERENCES_MAX {
        return Err(format!("has more than {REFERENCES_MAX} references with ${{"));
    }
    Ok(())
}

/// A value may be as long as a file.
pub(crate) fn require_short(resolved: &str) -> Result<(), String> {
    if resolved.len() as u64 > LIMIT {
        return Err(format!(
            "is larger than {LIMIT} bytes with the values of its references"
        ));
    }
    Ok(())
}

pub(crate) fn is_reference(text: &str) -> bool {
    let inner = text.strip_prefix("${").and_then(|text| text.strip_suffix('}'));
    inner.is_some_and(|inner| inner.contains(':') && !inner.contains('}'))
}
