//! Limits the trust in the config file of the working directory, unless `--config` names that file.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::cli::config::CliError;
use crate::cli::config::file::{Values, refuse};
use crate::kafka::client_properties::config_providers::{Scope, is_outside};
use crate::report::settings::{Origin, Setting, Settings, Value};

/// Config file in the working directory, where another user could have created it.
pub(crate) const LOCAL_FILE: &str = "kraft-check.toml";

/// The warning about keys of [`LOCAL_FILE`] that only a trusted file can set.
pub(crate) fn ignored_keys(keys: &[String]) -> String {
    format!(
        "{LOCAL_FILE}: ignored {}. Set --config {LOCAL_FILE} if you trust the file",
        keys.join(", ")
    )
}

/// What the client properties of this setting may read. A repository can contain [`LOCAL_FILE`] and the files that it
/// names, so these may only read files of the same directory until `--config` names the file.
pub(crate) fn scope(settings: &Settings, key: &str) -> Scope {
    let is_named = |setting: &Setting| setting.key == "config" && setting.origin != Origin::Default;
    let is_local = *settings.origin(key) == Origin::File(LOCAL_FILE.into());
    if is_local && !settings.selection.iter().any(is_named) {
        Scope::WorkingDirectory
    } else {
        Scope::Everything
    }
}

/// Removes settings that are unsafe in a file that `--config` doesn't name.
/// These are commands, output files, and credentials outside the working directory.
pub(super) fn drop_unsafe(values: &mut Values) -> Vec<String> {
    let mut ignored = Vec::new();
    values.retain(|key, value| {
        let is_safe = match (key.as_str(), value) {
            ("output", Value::List(texts)) => {
                let original_len = texts.len();
                texts.retain(|text| !text.contains('='));
                if texts.len() < original_len {
                    ignored.push("output to a file".to_owned());
                }
                return !texts.is_empty();
            }
            ("on-slow" | "on-change" | "on-blocked" | "on-complete", _) => false,
            ("command-config" | "controller-command-config" | "metrics-config", Value::Text(text)) => {
                !is_outside(Path::new(text))
            }
            _ => true,
        };
        if !is_safe {
            ignored.push(key.clone());
        }
        is_safe
    });
    ignored
}

/// Rejects a file that another user owns or can change.
/// The next file in the search path isn't used instead, because it could name another cluster.
pub(super) fn reject_untrusted(path: &Path) -> Result<(), CliError> {
    let user_id = rustix::process::geteuid().as_raw();
    // Reading the file later reports metadata errors.
    for metadata in [path.symlink_metadata(), path.metadata()].into_iter().flatten() {
        let hint = "set --config if you trust it";
        if ![0, user_id].contains(&metadata.uid()) {
            return Err(refuse(path, &format!("another user owns this file, so {hint}")));
        }
        if !metadata.is_symlink() && metadata.mode() & 0o022 != 0 {
            let fix = format!("Run chmod go-w {}, or {hint}", path.display());
            return Err(refuse(path, &format!("other users can change this file. {fix}")));
        }
    }
    Ok(())
}
