//! Reads the small text files in which a broker keeps the offsets of its partitions.
//!
//! They show what the disk must have without any other node, so also after a power failure.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use crate::kafka::files::read_start;
use crate::probe::snapshot::trial::{Damage, DamagedPath};

/// A broker creates these two files in each log directory at its start.
pub(super) const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
pub(super) const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
const OTHERS: [&str; 2] = ["log-start-offset-checkpoint", "cleaner-offset-checkpoint"];
/// Each partition has this file, with the first offset of each leader epoch.
pub(super) const LEADER_EPOCHS: &str = "leader-epoch-checkpoint";
/// A broker writes this file after it has flushed all logs.
const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";

/// The limit for a checkpoint file, in bytes. It has room for 200,000 replicas with the longest names.
const FILE_MAX: u64 = 64 * 1024 * 1024;

/// Where the log of a partition ended when its broker stopped.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Ends {
    /// A power failure takes no record below this offset.
    pub(super) flushed: i64,
    /// Consumers could read the records below this offset.
    pub(super) committed: i64,
}

#[derive(Default)]
pub(super) struct Checkpoints {
    /// Each key has the form `TOPIC-INDEX`.
    pub(super) ends: BTreeMap<String, Ends>,
    pub(super) damaged: Vec<DamagedPath>,
}

impl Checkpoints {
    pub(super) fn of(log_dirs: &[&str]) -> Self {
        let mut checkpoints = Self::default();
        for log_dir in log_dirs {
            checkpoints.add(Path::new(log_dir));
        }
        checkpoints
    }

    fn add(&mut self, log_dir: &Path) {
        let recovery_points = self.read(&log_dir.join(RECOVERY_POINTS));
        let may_lack_tail = recovery_points.is_some() && !log_dir.join(CLEAN_SHUTDOWN).exists();
        for (partition, offset) in recovery_points.unwrap_or_default() {
            let ends = self.ends.entry(partition).or_default();
            ends.flushed = ends.flushed.max(offset);
        }
        for (partition, offset) in self.read(&log_dir.join(HIGH_WATERMARKS)).unwrap_or_default() {
            let ends = self.ends.entry(partition).or_default();
            ends.committed = ends.committed.max(offset);
            if !may_lack_tail {
                ends.flushed = ends.flushed.max(offset);
            }
        }
        for name in OTHERS {
            self.read(&log_dir.join(name));
        }
    }

    fn read(&mut self, file: &Path) -> Option<Vec<(String, i64)>> {
        let entries = read(file);
        let damage = entries.as_ref().err().and_then(damage_of_file);
        self.damaged.extend(damage.map(|damage| DamagedPath::new(file, damage)));
        entries.ok()
    }
}

/// `None` if the file is missing, because Kafka then writes a new one.
pub(super) fn damage_of_file(error: &io::Error) -> Option<Damage> {
    match error.kind() {
        io::ErrorKind::NotFound => None,
        io::ErrorKind::PermissionDenied => Some(Damage::NotRead),
        _ => Some(Damage::Malformed),
    }
}

/// The key and the offset of each entry. A key is a leader epoch, or has the form `TOPIC-INDEX`.
pub(super) fn read(file: &Path) -> io::Result<Vec<(String, i64)>> {
    let text = read_start(file, FILE_MAX)?;
    parse(&text).ok_or_else(|| io::ErrorKind::InvalidData.into())
}

/// The entries follow a line with the version and a line with their number (`CheckpointFile.java`).
fn parse(text: &str) -> Option<Vec<(String, i64)>> {
    let mut lines = text.lines();
    if lines.next().is_some_and(|version| version != "0") {
        return None;
    }
    let count = lines.next().map_or(Ok(0), str::parse::<usize>).ok()?;
    let entry = |line: &str| {
        let (key, offset) = line.rsplit_once(' ')?;
        Some((key.replace(' ', "-"), offset.parse().ok()?))
    };
    let entries: Vec<_> = lines.map(entry).collect::<Option<_>>()?;
    (entries.len() == count).then_some(entries)
}
