//! How systemd will start a node that has no process. Its unit then stands in for the process.

use std::fs;
use std::path::{self, Path};

use super::restart::{command, systemd};
use super::user::User;
use crate::kafka::client_properties::kafka_opts::JvmOptions;
use crate::kafka::files::read_limited;

const UNIT_DIRECTORIES: [&str; 3] = ["/etc/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"];

/// What leads to the unit of a node.
#[derive(Clone, Copy, Default)]
pub struct ServiceHints<'a> {
    pub restart_command: Option<&'a str>,
    /// The properties files that the unit might start.
    pub files: [Option<&'a Path>; 2],
}

pub(super) struct ServiceStart {
    pub(super) options: JvmOptions,
    /// The directory of `server.log`.
    pub(super) server_logs: Option<String>,
    /// `None` for root, and for a user that only a directory service knows.
    pub(super) user: Option<User>,
}

impl ServiceStart {
    /// `None` unless exactly one unit starts the file, or else the restart command names exactly one.
    pub(super) async fn find(hints: ServiceHints<'_>) -> Option<Self> {
        let mut names = units_that_start(&hints.files);
        if names.len() != 1 {
            names = command::named_units(hints.restart_command?).units;
        }
        let [name] = names.as_slice() else { return None };
        let unit = systemd::unit(name).await?;
        let mut words = unit.words_of_start();
        for file in unit.environment_files() {
            let text = read_limited(Path::new(file)).unwrap_or_default();
            let text = String::from_utf8_lossy(&text);
            let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
            words.extend(lines.flat_map(str::split_whitespace).map(ToOwned::to_owned));
        }
        let mut start = Self::of(&words, unit.user());
        if let Some(user) = start.user.as_mut().filter(|_| unit.adds_groups()) {
            user.groups = None;
        }
        Some(start)
    }

    /// A word is an option of Java, or the beginning of a variable, such as `KAFKA_OPTS="-Dname=value`.
    fn of(words: &[String], user: &str) -> Self {
        let words: Vec<String> = words.iter().map(|word| word.replace(['"', '\''], "")).collect();
        let option = |word: &String| {
            word.find("=-D")
                .map_or_else(|| word.clone(), |at| word.split_at(at + 1).1.to_owned())
        };
        let last = |name: &str| words.iter().rev().find_map(|word| word.strip_prefix(name));
        Self {
            options: JvmOptions::among(&words.iter().map(option).collect::<Vec<_>>()),
            server_logs: last("LOG_DIR=").map(ToOwned::to_owned),
            user: User::named(user).filter(|user| user.id != 0),
        }
    }
}

/// systemd doesn't load a unit that is stopped and disabled, so this reads the files.
fn units_that_start(files: &[Option<&Path>]) -> Vec<String> {
    let files: Vec<_> = files.iter().flatten().flat_map(path::absolute).collect();
    let starts_file = |line: &str| {
        let mut words = line.split_whitespace().map(|word| word.trim_matches(['"', '\'']));
        line.starts_with("ExecStart=") && words.any(|word| files.iter().any(|file| file == Path::new(word)))
    };
    let entries = UNIT_DIRECTORIES.iter().flat_map(fs::read_dir).flatten().flatten();
    let mut names = Vec::new();
    for entry in entries {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_new = name.ends_with(".service") && !names.contains(&name);
        if is_new && fs::read_to_string(entry.path()).is_ok_and(|text| text.lines().any(starts_file)) {
            names.push(name);
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_jaas_file_counts_in_any_variable_and_with_any_quotes() {
        for text in [
            "KAFKA_OPTS=-Djava.security.auth.login.config=/b LOG_DIR=/log",
            "\"KAFKA_OPTS=-Xmx1g -Djava.security.auth.login.config=/b\" LOG_DIR='/log'",
            "LOG_DIR=/log A=-Djava.security.auth.login.config=/a JAVA_TOOL_OPTIONS=\"-Djava.security.auth.login.config=/b\"",
        ] {
            let start = ServiceStart::of(&text.split(' ').map(ToOwned::to_owned).collect::<Vec<_>>(), "root");
            assert_eq!(start.options.jaas_file(), Some("/b".into()), "{text}");
            assert!(start.server_logs.as_deref() == Some("/log") && start.user.is_none());
        }
    }
}
