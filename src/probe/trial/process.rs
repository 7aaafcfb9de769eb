//! The process that holds the lock of a log directory, as Linux shows it in `/proc`.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::{major, minor};

use super::user::User;
use crate::kafka::server_properties::ServerProperties;

/// `USER_HZ` of Linux.
const TICKS_PER_SECOND: i64 = 100;

pub(super) struct Process {
    folder: PathBuf,
    /// When the lock file was created, in seconds and nanoseconds since the epoch.
    locked: (i64, i64),
    pub(super) arguments: Vec<String>,
}

impl Process {
    /// Finds the process that holds the lock. `None` if there is none, or if the process is in another container.
    pub(super) fn using(directory: &str) -> Option<Self> {
        let lock = fs::metadata(Path::new(directory).join(".lock")).ok()?;
        let file = format!(
            "{:02x}:{:02x}:{}",
            major(lock.dev() as _),
            minor(lock.dev() as _),
            lock.ino()
        );
        let locks = fs::read_to_string("/proc/locks").ok()?;
        let mut rows = locks.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        let folder = Path::new("/proc").join(rows.find(|row| row.get(5) == Some(&file.as_str()))?.get(4)?);
        let arguments = words(&folder.join("cmdline"))?;
        Some(Self {
            folder,
            locked: (lock.mtime(), lock.mtime_nsec()),
            arguments,
        })
    }

    pub(super) fn user(&self) -> Option<User> {
        let status = fs::read_to_string(self.folder.join("status")).ok()?;
        let numbers = |name: &str| -> Vec<u32> {
            status
                .lines()
                .filter_map(|line| line.strip_prefix(name))
                .flat_map(str::split_whitespace)
                .flat_map(str::parse)
                .collect()
        };
        Some(User {
            id: *numbers("Uid:").last()?,
            groups: Some([numbers("Gid:"), numbers("Groups:")].concat()),
        })
    }

    /// The environment variables of the process. Empty unless this user is root or the user of the process.
    pub(super) fn variables(&self) -> BTreeMap<String, String> {
        words(&self.folder.join("environ"))
            .iter()
            .flatten()
            .filter_map(|word| assignment(word))
            .collect()
    }

    pub(super) fn overrides(&self) -> Vec<(String, String)> {
        let after_file = self.of_kafka().skip(1);
        after_file
            .filter_map(|word| assignment(word.strip_prefix("--override=").unwrap_or(word)))
            .collect()
    }

    /// The arguments after the main class.
    fn of_kafka(&self) -> impl Iterator<Item = &String> {
        self.arguments
            .iter()
            .skip_while(|word| *word != "kafka.Kafka" && !word.ends_with(".SupportedKafka"))
            .skip(1)
    }

    /// The file with which the process has started. `None` if the file has been written or replaced since the start.
    pub(super) fn started_file(&self) -> Option<ServerProperties> {
        let name = self.of_kafka().next()?;
        let path = self
            .folder
            .join(if name.starts_with('/') { "root" } else { "cwd" })
            .join(name.trim_start_matches('/'));
        // A start script can write the file before it becomes the JVM. A killed node leaves its lock file.
        let read_at = self.locked.max((self.started()?, 0));
        let is_older = |file: fs::Metadata| (file.ctime(), file.ctime_nsec()) <= read_at;
        let is_unchanged = is_older(fs::metadata(&path).ok()?) && is_older(fs::symlink_metadata(&path).ok()?);
        let file = ServerProperties::read(&path).ok().filter(|_| is_unchanged)?;
        Some(file.started_with(&self.overrides(), BTreeMap::new()))
    }

    /// The start time, in seconds since the epoch. It is rounded up, and the time of the boot is only known to the
    /// second.
    fn started(&self) -> Option<i64> {
        let (own, of_host) = (
            fs::read_to_string(self.folder.join("stat")).ok()?,
            fs::read_to_string("/proc/stat").ok()?,
        );
        let ticks: i64 = own.rsplit_once(')')?.1.split_whitespace().nth(19)?.parse().ok()?;
        let boot: i64 = of_host
            .lines()
            .find_map(|line| line.strip_prefix("btime "))?
            .parse()
            .ok()?;
        Some(boot + ticks / TICKS_PER_SECOND + 2)
    }
}

fn words(path: &Path) -> Option<Vec<String>> {
    Some(
        String::from_utf8_lossy(&fs::read(path).ok()?)
            .split('\0')
            .map(ToOwned::to_owned)
            .collect(),
    )
}

fn assignment(word: &str) -> Option<(String, String)> {
    word.split_once('=')
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
}
