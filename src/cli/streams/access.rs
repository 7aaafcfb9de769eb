//! Who may use a file: its owner, its mode, its ACL and its label for `SELinux`.

use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::Path;

use rustix::fs::{XattrFlags, fgetxattr, fremovexattr, fsetxattr, getxattr};

/// With an ACL, the mode has its mask in place of the rights of the group. So the mode alone would allow too much.
const ACL: &str = "system.posix_acl_access";
const LABEL: &str = "security.selinux";
/// `XATTR_SIZE_MAX` of Linux.
const VALUE_BYTES_MAX: usize = 65_536;

pub(super) struct Access {
    metadata: Metadata,
    acl: Option<Vec<u8>>,
    label: Option<Vec<u8>>,
}

impl Access {
    pub(super) fn of(file: &Path) -> io::Result<Self> {
        Ok(Self {
            metadata: fs::metadata(file)?,
            acl: read_value(|buffer| getxattr(file, ACL, buffer)),
            label: read_value(|buffer| getxattr(file, LABEL, buffer)),
        })
    }

    /// Gives the file as much of this access as this user can, and never allows more.
    pub(super) fn imitate(&self, file: &File) -> io::Result<()> {
        // Only root can give a file to another user.
        let _ = fchown(file, Some(self.metadata.uid()), Some(self.metadata.gid()));
        let _ = self.keep_label(file);
        // The file can have inherited an ACL from its directory.
        set_value(file, ACL, self.acl.as_deref()).map_err(|error| cannot_keep("ACL", error))?;
        file.set_permissions(self.metadata.permissions())
    }

    /// Fails if a node might be unable to read the file, although it can read the original.
    pub(super) fn keep_readers(&self, file: &File) -> io::Result<()> {
        self.imitate(file)?;
        self.keep_label(file)?;
        let old = &self.metadata;
        let new = file.metadata()?;
        let is_public = old.mode() & 0o004 != 0;
        if (new.uid(), new.gid()) == (old.uid(), old.gid()) || is_public {
            return Ok(());
        }
        Err(io::Error::other(
            "this user can't keep the owner and group of the old file, so run kraft-check as root",
        ))
    }

    fn keep_label(&self, file: &File) -> io::Result<()> {
        match &self.label {
            Some(label) => set_value(file, LABEL, Some(label)).map_err(|error| cannot_keep("SELinux label", error)),
            None => Ok(()),
        }
    }
}

/// `None` if the file lacks the attribute, or its file system has none.
fn read_value(read: impl FnOnce(&mut [u8]) -> rustix::io::Result<usize>) -> Option<Vec<u8>> {
    let mut value = vec![0; VALUE_BYTES_MAX];
    let length = read(&mut value).ok()?;
    value.truncate(length);
    Some(value)
}

/// A value that is already right needs no permission.
fn set_value(file: &File, name: &str, value: Option<&[u8]>) -> rustix::io::Result<()> {
    if read_value(|buffer| fgetxattr(file, name, buffer)).as_deref() == value {
        return Ok(());
    }
    match value {
        Some(value) => fsetxattr(file, name, value, XattrFlags::empty()),
        None => fremovexattr(file, name),
    }
}

fn cannot_keep(attribute: &str, error: rustix::io::Errno) -> io::Error {
    io::Error::other(format!("can't keep the {attribute} of the old file: {error}"))
}
