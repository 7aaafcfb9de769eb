//! Finds the config file, and reads it once for all clusters.

pub(crate) mod local;
mod parse;
pub(crate) mod selection;

use std::collections::BTreeMap;
use std::env;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use crate::cli::config::file::local::LOCAL_FILE;
use crate::cli::config::{CliError, config_error};
use crate::cli::flags::Flag;
use crate::report::settings::Value;

const DEFAULT_CLUSTER: &str = "default-cluster";

pub(crate) type Values = BTreeMap<String, Value>;

/// A parsed config file.
pub struct ConfigFile {
    path: PathBuf,
    /// Whether the file is [`LOCAL_FILE`] and `--config` doesn't name it.
    is_local: bool,
    /// The defaults of all clusters.
    values: Values,
    clusters: BTreeMap<String, Values>,
    default: Option<String>,
}

/// The config file of a command, which is read once for all clusters. `None` if there is none.
pub type ConfigCache = OnceLock<Option<ConfigFile>>;

/// Reads `file`, or the first config file found. `flags` are those of the command.
pub(crate) fn read<'a>(
    file: Option<&Path>,
    flags: &[Flag],
    cache: &'a ConfigCache,
) -> Result<Option<&'a ConfigFile>, CliError> {
    if let Some(parsed) = cache.get() {
        return Ok(parsed.as_ref());
    }
    let path = file.map(Path::to_owned).or_else(find_config_file);
    let is_local = file.is_none() && path.as_deref() == Some(Path::new(LOCAL_FILE));
    let parsed = path.map(|path| ConfigFile::parse(path, is_local, flags)).transpose()?;
    Ok(cache.get_or_init(|| parsed).as_ref())
}

/// Also returns an unreadable file, so that it causes an error instead of being skipped.
pub(crate) fn find_config_file() -> Option<PathBuf> {
    let absolute_dir = |variable: &str| {
        env::var_os(variable)
            .map(PathBuf::from)
            .filter(|folder| folder.is_absolute())
    };
    let home = absolute_dir("XDG_CONFIG_HOME").or_else(|| absolute_dir("HOME").map(|home| home.join(".config")));
    let user_file = home.map(|home| home.join("kraft-check/config.toml"));
    let candidates = [
        Some(LOCAL_FILE.into()),
        user_file,
        Some("/etc/kraft-check/config.toml".into()),
    ];
    candidates
        .into_iter()
        .flatten()
        .find(|path| match path.symlink_metadata() {
            Ok(_) => true,
            Err(error) => !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory),
        })
}

fn refuse(path: &Path, reason: &str) -> CliError {
    config_error(format!("{}: {reason}", path.display()))
}
