//! How systemd will start a node that has no process. Its unit then stands in for the process.

use std::collections::BTreeMap;
use std::fs;
use std::path::{self, Path, PathBuf};

use super::former_file::FileTime;
use super::process::after_boot;
use super::restart::{command, systemd};
use super::user::User;
use crate::kafka::client_properties::kafka_opts::JvmOptions;
use crate::kafka::files::read_limited;
use crate::kafka::server_properties::readers::systemd_variables;

const UNIT_DIRECTORIES: [&str; 3] = ["/etc/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"];

/// The JVM reads these variables before its command line.
const READ_FIRST: [&str; 2] = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"];

/// What leads to the unit of a node.
#[derive(Clone, Copy, Default)]
pub struct ServiceHints<'a> {
    pub restart_command: Option<&'a str>,
    /// The properties files that the unit might start.
    pub files: [Option<&'a Path>; 3],
}

pub(super) struct ServiceStart {
    pub(super) options: JvmOptions,
    /// The directory of `server.log`.
    pub(super) server_logs: Option<String>,
    /// `None` for root, and for a user that only a directory service knows.
    pub(super) user: Option<User>,
    /// The properties file on the command line.
    pub(super) file: Option<PathBuf>,
    pub(super) started: Option<FileTime>,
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
        let mut variables = unit.variables();
        for file in unit.environment_files() {
            variables.extend(systemd_variables(&read_limited(Path::new(file)).unwrap_or_default()));
        }
        let mut start = Self::of(&variables, unit.start_command(), unit.user());
        start.started = unit.started().and_then(after_boot).map(|seconds| (seconds, 0));
        if let Some(user) = start.user.as_mut().filter(|_| unit.adds_groups()) {
            user.groups = None;
        }
        Some(start)
    }

    /// A start script can take options of Java from any variable. The command can also set one, as in
    /// `env KAFKA_OPTS=-Dname=value`.
    fn of(variables: &BTreeMap<String, String>, command: &str, user: &str) -> Self {
        let (early, late): (Vec<_>, Vec<_>) = variables
            .iter()
            .partition(|(name, _)| READ_FIRST.contains(&name.as_str()));
        let values = early.into_iter().chain(late).map(|(_, value)| value.as_str());
        let words = values.chain([command]).flat_map(str::split_whitespace);
        let words: Vec<String> = words.map(|word| word.replace(['"', '\''], "")).collect();
        let option = |word: &String| {
            word.find("=-D")
                .map_or_else(|| word.clone(), |at| word.split_at(at + 1).1.to_owned())
        };
        let of_command = words.iter().rev().find_map(|word| word.strip_prefix("LOG_DIR="));
        Self {
            options: JvmOptions::among(&words.iter().map(option).collect::<Vec<_>>()),
            server_logs: of_command
                .map(ToOwned::to_owned)
                .or_else(|| variables.get("LOG_DIR").cloned()),
            user: User::named(user).filter(|user| user.id != 0),
            file: (command.split_whitespace().map(|word| word.trim_matches(['"', '\''])))
                .find(|word| word.starts_with('/') && word.ends_with(".properties"))
                .map(PathBuf::from),
            started: None,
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
    fn last_value_of_each_variable_counts() {
        let jaas_file = |text: &str, command: &str| {
            let text = text.replace("JAAS", "-Djava.security.auth.login.config");
            let command = command.replace("JAAS", "-Djava.security.auth.login.config");
            let start = ServiceStart::of(&systemd_variables(text.as_bytes()).collect(), &command, "root");
            start.options.jaas_file().map(|file| file.display().to_string())
        };
        for (text, command, file) in [
            ("KAFKA_OPTS=\"-Xmx1g JAAS=/b\"", "", Some("/b")),
            ("JAVA_TOOL_OPTIONS=JAAS=/a\nEXTRA_ARGS='JAAS=/b'", "", Some("/b")),
            ("KAFKA_OPTS=JAAS=/a", "env KAFKA_OPTS=JAAS=/b start", Some("/b")),
            ("KAFKA_OPTS=JAAS=/a\nKAFKA_OPTS=-Xmx1g", "", None),
            ("; KAFKA_OPTS=JAAS=/a\n# KAFKA_OPTS=JAAS=/b", "", None),
        ] {
            assert_eq!(jaas_file(text, command).as_deref(), file, "{text}");
        }
    }
}
