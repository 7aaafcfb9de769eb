//! The output of `config`, as a config file and as JSON.

use std::fmt::Write as _;

use crate::render::json::{line, object};
use crate::render::{Document, Style, sanitize};
use crate::report::settings::{Settings, Value};
use crate::text::shell::is_invisible;

impl Document for Settings {
    fn human(&self, _: Style) -> String {
        // A config file with the same effect. The settings of the selected cluster are at the top level.
        let mut text = String::new();
        if let Some(file) = &self.file {
            let cluster = self
                .cluster
                .as_ref()
                .map_or_else(String::new, |name| format!(", cluster {name}"));
            // Writing to a string cannot fail, here and below.
            let _ = writeln!(
                text,
                "# {}{}",
                sanitize(&file.display().to_string()),
                sanitize(&cluster)
            );
        }
        for setting in &self.all {
            let Some(value) = setting.redacted() else { continue };
            let value = match value {
                Value::Truth(truth) => truth.to_string(),
                Value::Text(text) => quoted(&text),
                Value::List(texts) => {
                    format!(
                        "[{}]",
                        texts.iter().map(|text| quoted(text)).collect::<Vec<_>>().join(", ")
                    )
                }
            };
            let _ = writeln!(
                text,
                "{} = {value} # {}",
                setting.key,
                sanitize(&setting.origin.words())
            );
        }
        text
    }

    fn json(&self, command: &[String], _: bool) -> String {
        let all = self.all.iter().map(|setting| {
            object! {
                key: &setting.key,
                value: setting.redacted(),
                origin: setting.origin.words(),
            }
        });
        let body = object! {
            cluster: object! { name: &self.cluster },
            file: self.file.as_ref().map(|file| file.display().to_string()),
            settings: all.collect::<Vec<_>>(),
        };
        line(command, Some(self.exit()), "config", body)
    }
}

/// A TOML string on one line. It isn't truncated, so that the output works as a config file.
pub(crate) fn quoted(text: &str) -> String {
    let mut output = "\"".to_owned();
    for c in text.chars() {
        match c {
            '"' | '\\' => output.extend(['\\', c]),
            _ if c.is_control() || is_invisible(c) => {
                let _ = write!(output, "\\U{:08X}", u32::from(c));
            }
            _ => output.push(c),
        }
    }
    output.push('"');
    output
}
