//! The snapshots that a client saves and names. They live as long as the server, so the tools change no file of a user.

use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::OnceLock;

use tempfile::TempDir;

use crate::cli::streams::private_directory;

#[derive(Default)]
pub(super) struct Snapshots {
    /// The directory of the snapshots, which is created for the first one.
    folder: OnceLock<io::Result<TempDir>>,
}

impl Snapshots {
    /// Where to save the snapshot with this name.
    pub(super) fn destination(&self, name: &str) -> Result<PathBuf, String> {
        if name.is_empty() || name.starts_with('.') || name.contains('/') {
            return Err("use a name without a directory, such as before".to_owned());
        }
        let folder = self.folder.get_or_init(private_directory);
        folder
            .as_ref()
            .map(|folder| folder.path().join(name))
            .map_err(|error| format!("can't save it: {error}"))
    }

    /// A saved snapshot, or else a file below the working directory. The advice names a saved snapshot by its path.
    pub(super) fn source(&self, name: &str) -> Result<PathBuf, String> {
        let folder = self
            .folder
            .get()
            .and_then(|folder| folder.as_ref().ok())
            .map(TempDir::path);
        let in_folder = folder.and_then(|folder| Path::new(name).strip_prefix(folder).ok());
        let path = in_folder.unwrap_or(Path::new(name));
        let is_below = path.components().all(|part| matches!(part, Component::Normal(_)));
        let saved = folder.map(|folder| folder.join(path)).into_iter();
        let found = saved.chain([path.into()]).find(|file| is_below && file.is_file());
        found.ok_or_else(|| format!("there is no snapshot '{name}'. Save it first with the parameter snapshot"))
    }
}
