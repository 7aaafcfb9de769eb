//! The snapshots that a client saves and names. They live as long as the server, so the tools change no file of a user.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Component, Path, PathBuf};
use std::sync::OnceLock;
use std::{env, io, process};

#[derive(Default)]
pub(super) struct Snapshots {
    /// The directory of the snapshots, which is created for the first one.
    folder: OnceLock<io::Result<PathBuf>>,
}

impl Snapshots {
    /// Where to save the snapshot with this name.
    pub(super) fn destination(&self, name: &str) -> Result<PathBuf, String> {
        if name.is_empty() || name.starts_with('.') || name.contains('/') {
            return Err("use a name without a directory, such as before".to_owned());
        }
        let folder = self.folder.get_or_init(|| {
            let folder = env::temp_dir().join(format!("kraft-check-mcp-{}-{:x}", process::id(), fastrand::u64(..)));
            DirBuilder::new().mode(0o700).create(&folder).map(|()| folder)
        });
        folder
            .as_ref()
            .map(|folder| folder.join(name))
            .map_err(|error| format!("can't save it: {error}"))
    }

    /// A saved snapshot, or else a file below the working directory. The advice names a saved snapshot by its path.
    pub(super) fn source(&self, name: &str) -> Result<PathBuf, String> {
        let folder = self.folder.get().and_then(|folder| folder.as_ref().ok());
        let in_folder = folder.and_then(|folder| Path::new(name).strip_prefix(folder).ok());
        let path = in_folder.unwrap_or(Path::new(name));
        let is_below = path.components().all(|part| matches!(part, Component::Normal(_)));
        let saved = folder.map(|folder| folder.join(path)).into_iter();
        let found = saved.chain([path.into()]).find(|file| is_below && file.is_file());
        found.ok_or_else(|| format!("there is no snapshot '{name}'. Save it first with the parameter snapshot"))
    }
}

impl Drop for Snapshots {
    fn drop(&mut self) {
        if let Some(Ok(folder)) = self.folder.get() {
            // The client has disconnected, so an error can't be reported.
            let _ = fs::remove_dir_all(folder);
        }
    }
}
