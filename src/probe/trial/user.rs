//! The user of a node, and what the modes of the files allow that user. kraft-check often runs as root instead.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

pub(super) const READ: u32 = 4;
pub(super) const WRITE: u32 = 2;
pub(super) const SEARCH: u32 = 1;

#[derive(Clone)]
pub(super) struct User {
    pub(super) id: u32,
    /// The ids of the user's groups. `None` if only a directory service knows them.
    pub(super) groups: Option<Vec<u32>>,
}

impl User {
    /// The owner of the path. `None` for root, because `sudo` leaves such files on the host of any user.
    pub(super) fn owning(path: &Path) -> Option<Self> {
        let file = fs::metadata(path).ok().filter(|file| file.uid() != 0)?;
        // A service can add the group of the data. The group root only remains from a `chown` without a group.
        let of_data = Some(file.gid()).filter(|id| *id != 0);
        let groups = account(file.uid()).map(|account| groups_of(account).chain(of_data).collect());
        Some(Self { id: file.uid(), groups })
    }

    pub(super) fn named(name: &str) -> Option<Self> {
        let account = table("/etc/passwd").into_iter().find(|[own, ..]| own == name)?;
        let [_, _, id, _] = &account;
        Some(Self {
            id: id.parse().ok()?,
            groups: Some(groups_of(account).collect()),
        })
    }

    pub(super) fn name(&self) -> String {
        account(self.id).map_or_else(|| self.id.to_string(), |[name, ..]| name)
    }

    /// The path itself or a directory above it, if its mode keeps this user out.
    pub(super) fn obstacle(&self, path: &Path, rights: u32) -> Option<String> {
        let real = fs::canonicalize(path).ok()?;
        let above = path
            .ancestors()
            .skip(1)
            .chain(real.ancestors().skip(1))
            .find(|it| self.lacks(it, SEARCH));
        above
            .or_else(|| self.lacks(path, rights).then_some(path))
            .map(|it| it.display().to_string())
    }

    pub(super) fn lacks(&self, path: &Path, rights: u32) -> bool {
        fs::metadata(path).is_ok_and(|file| self.lacks_for(&file, || path.to_owned(), rights))
    }

    /// Like [`User::lacks`], but the kernel needn't resolve the whole path.
    pub(super) fn lacks_entry(&self, entry: &fs::DirEntry, rights: u32) -> bool {
        match entry.metadata() {
            Ok(file) if !file.is_symlink() => self.lacks_for(&file, || entry.path(), rights),
            _ => self.lacks(&entry.path(), rights),
        }
    }

    fn lacks_for(&self, file: &fs::Metadata, path: impl FnOnce() -> PathBuf, rights: u32) -> bool {
        if self.id == 0 {
            return false;
        }
        let mode = file.mode();
        let granted = match &self.groups {
            _ if file.uid() == self.id => mode >> 6,
            Some(groups) if groups.contains(&file.gid()) => mode >> 3,
            Some(_) if !has_acl(&path()) => mode,
            // With an ACL, the bits of the group limit all its entries.
            _ => mode >> 3 | mode,
        };
        granted & rights != rights
    }
}

fn groups_of([name, _, _, primary]: [String; 4]) -> impl Iterator<Item = u32> {
    let further = table("/etc/group")
        .into_iter()
        .filter(move |[.., members]| members.split(',').any(|it| it == name));
    further
        .map(|[_, _, id, _]| id)
        .chain([primary])
        .flat_map(|id| id.parse())
}

fn has_acl(path: &Path) -> bool {
    rustix::fs::getxattr(path, "system.posix_acl_access", &mut [0_u8; 0]).is_ok()
}

/// An account such as `kafka` or `cp-kafka`.
pub(super) fn account_of_kafka() -> Option<String> {
    table("/etc/passwd")
        .into_iter()
        .map(|[name, ..]| name)
        .find(|name| name.ends_with("kafka"))
}

fn account(id: u32) -> Option<[String; 4]> {
    table("/etc/passwd")
        .into_iter()
        .find(|[_, _, own, _]| own.parse() == Ok(id))
}

/// The first four fields of each line. A static binary can't ask the name services of the host.
fn table(path: &str) -> Vec<[String; 4]> {
    let fields = |line: &str| {
        line.split(':')
            .take(4)
            .map(ToOwned::to_owned)
            .collect::<Vec<_>>()
            .try_into()
            .ok()
    };
    fs::read_to_string(path)
        .unwrap_or_default()
        .lines()
        .filter_map(fields)
        .collect()
}
