//! Whether the user of a node can read its properties file. Root can, so opening the file proves nothing.

use std::path::{self, Path};

use super::user::{READ, User};
use crate::probe::snapshot::trial::{FilePurpose, NodeProcess, UnreadableFile};

/// `tried` is the file in `--server-properties`. A file that kraft-check writes gets the same owner and mode.
pub(super) fn unreadable(user: &User, process: Option<&NodeProcess>, tried: Option<&Path>) -> Option<UnreadableFile> {
    let installed = process.and_then(|process| process.file.as_deref());
    if let Some(obstacle) = installed.and_then(|file| user.obstacle(Path::new(file), READ)) {
        let purpose = FilePurpose::Installed;
        return Some(UnreadableFile { obstacle, purpose });
    }
    let tried = path::absolute(tried?).ok()?;
    let purpose = if process.is_some() || is_temporary(&tried) {
        FilePurpose::Draft
    } else {
        FilePurpose::Unknown
    };
    let obstacle = user.obstacle(&tried, READ)?;
    Some(UnreadableFile { obstacle, purpose })
}

/// Puppet appends random characters to the name, and Ansible uses a hidden name or none with an extension.
pub(super) fn is_temporary(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with('.') || !name.ends_with(".properties") || file.parent() == Some(Path::new("/tmp"))
}
