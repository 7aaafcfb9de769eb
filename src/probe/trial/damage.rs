//! Finds what Kafka wouldn't load from the disk of a node, or would load without some of its records.
//!
//! A running node changes its files, and writes its checkpoints again when it stops. So only the names of its segments
//! and its topic ids count, and only if a second look finds the same damage.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use serde::de::IgnoredAny;

use super::checkpoints::{self, Checkpoints, Ends, LEADER_EPOCHS, damage_of_file};
use super::disks::name;
use super::partitions::{TOPIC_ID, partition, subdirectories, topic_id};
use super::segments::Segments;
use crate::kafka::files::read_start;
use crate::kafka::server_properties::settings::{Settings, TIERED_STORAGE};
use crate::probe::snapshot::trial::{Damage, DamagedPath, METADATA_LOG};

const QUORUM_STATE: &str = "quorum-state";
/// The limit for `quorum-state`, in bytes. Kafka writes about 200.
const STATE_MAX: u64 = 64 * 1024;

pub(super) struct Inspection<'a> {
    pub(super) settings: &'a Settings,
    pub(super) is_stopped: bool,
    /// The topics whose replicas the broker would copy from other brokers, so that their ends needn't be read.
    pub(super) supplied_topics: &'a BTreeSet<&'a str>,
}

#[derive(Default)]
pub(super) struct Findings {
    /// The partitions that had records, and have none now. Each name has the form `TOPIC-INDEX`.
    pub(super) lost: BTreeSet<String>,
    pub(super) damaged: Vec<DamagedPath>,
}

impl Inspection<'_> {
    pub(super) fn run(&self) -> Findings {
        let mode = self.settings.mode();
        let mut findings = Findings::default();
        if mode.is_broker() {
            findings = self.partitions(&self.settings.log_directories());
        }
        // A broker in migration mode deletes its metadata log when it starts.
        if let Some(directory) = self.settings.metadata_directory().filter(|_| mode.is_kraft()) {
            let log = Path::new(directory).join(METADATA_LOG);
            findings
                .damaged
                .extend(self.confirmed(&log, || self.metadata_log(&log)));
        }
        findings
    }

    fn partitions(&self, log_dirs: &[&str]) -> Findings {
        let Checkpoints { mut ends, mut damaged } = if self.is_stopped {
            Checkpoints::of(log_dirs)
        } else {
            Checkpoints::default()
        };
        let mut lost = BTreeSet::new();
        let mut set_aside = BTreeSet::new();
        let mut replicas: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
        for directory in subdirectories(log_dirs) {
            let name = name(&directory);
            set_aside.extend(name_before_removal(&name).map(ToOwned::to_owned));
            if name != METADATA_LOG && directory.is_dir() {
                replicas.entry(name).or_default().push(directory);
            }
        }
        for (name, copies) in replicas {
            let Some((topic, _)) = partition(&name) else { continue };
            let mut loaded = self.loaded_copies(copies).into_iter();
            let Some(directory) = loaded.next() else { continue };
            damaged.extend(loaded.map(|other| DamagedPath::new(&other, Damage::Duplicate)));
            let ends = ends.remove(&name).unwrap_or_default();
            match self.confirmed(&directory, || self.replica(&directory, topic, ends)) {
                Some(found) if found.damage == Damage::Shortened && self.is_stopped && !has_records(&directory) => {
                    lost.insert(name);
                }
                found => damaged.extend(found),
            }
        }
        let had_records = ends
            .into_iter()
            .filter(|(_, ends)| ends.committed.max(ends.flushed) > 0);
        let without_directory = had_records.map(|(name, _)| name);
        lost.extend(without_directory.filter(|name| !set_aside.contains(name)));
        Findings { lost, damaged }
    }

    /// Of several directories with one name, a KRaft broker sets those without an id aside.
    fn loaded_copies(&self, mut copies: Vec<PathBuf>) -> Vec<PathBuf> {
        let has_id = |copy: &PathBuf| copy.join(TOPIC_ID).exists();
        if copies.len() > 1 && self.settings.mode().is_kraft() && copies.iter().any(has_id) {
            copies.retain(has_id);
        }
        copies
    }

    /// A directory that has vanished was deleted or moved by the running broker.
    fn confirmed(
        &self,
        directory: &Path,
        inspect: impl Fn() -> io::Result<Option<DamagedPath>>,
    ) -> Option<DamagedPath> {
        let look = || {
            let unread =
                |error: io::Error| damage_of_file(&error).map(|_| DamagedPath::new(directory, Damage::NotRead));
            inspect().unwrap_or_else(unread)
        };
        look().filter(|found| self.is_stopped || look().as_ref() == Some(found))
    }

    /// The worst damage of a partition directory.
    fn replica(&self, directory: &Path, topic: &str, ends: Ends) -> io::Result<Option<DamagedPath>> {
        let segments = Segments::of(directory)?;
        // The disk of a running node is busy, above all during a recovery, so it gets no needless read.
        let epochs = if self.is_stopped || segments.has_index_before_start() {
            checkpoints::read(&directory.join(LEADER_EPOCHS))
        } else {
            Ok(Vec::new())
        };
        let needs_end = !self.supplied_topics.contains(topic);
        let found = |damage| Ok(Some(DamagedPath::new(directory, damage)));
        // A power failure can empty a segment, but doesn't delete it.
        let flushed = if segments.is_empty() { ends.committed } else { 0 }.max(ends.flushed);
        if self.has_gap(&segments, &epochs, flushed) {
            return found(Damage::Gap);
        }
        if needs_end && (segments.has_index_after_end() || !segments.reaches(flushed)?) {
            return found(Damage::Shortened);
        }
        match topic_id(directory).err().map(|error| damage_of_file(&error)) {
            Some(Some(Damage::NotRead)) => return found(Damage::NotRead),
            Some(Some(_)) => return found(Damage::MalformedId),
            // Kafka writes the id before the first record.
            Some(None) if segments.has_bytes() => return found(Damage::MissingId),
            _ => {}
        }
        if let Some(file) = self.damaged_file(&directory.join(LEADER_EPOCHS), &epochs) {
            return Ok(Some(file));
        }
        if needs_end && ends.committed > flushed && !segments.reaches(ends.committed)? {
            return found(Damage::UnflushedTail);
        }
        Ok(None)
    }

    /// A node flushes each append to this log, so it must reach whatever its index and its epochs have.
    fn metadata_log(&self, log: &Path) -> io::Result<Option<DamagedPath>> {
        let found = |damage| Ok(Some(DamagedPath::new(log, damage)));
        if !log.try_exists()? {
            return found(Damage::Shortened);
        }
        let segments = Segments::of(log)?;
        let epochs = checkpoints::read(&log.join(LEADER_EPOCHS));
        let last_epoch = epochs.iter().flatten().map(|(_, start)| *start).max();
        let end = last_epoch.max(segments.indexed_end()).unwrap_or_default();
        if self.has_gap(&segments, &epochs, end) {
            return found(Damage::Gap);
        }
        if segments.is_empty() || segments.has_index_after_end() || !segments.reaches(end)? {
            return found(Damage::Shortened);
        }
        let state = log.join(QUORUM_STATE);
        let of_state = self.damaged_file(&state, &parse_state(&state));
        let of_id = self.damaged_file(&log.join(TOPIC_ID), &topic_id(log));
        Ok(self
            .damaged_file(&log.join(LEADER_EPOCHS), &epochs)
            .or(of_state)
            .or(of_id))
    }

    /// The first epoch begins at the first offset of the log. With tiered storage, that offset can be in another store.
    fn has_gap(&self, segments: &Segments<'_>, epochs: &io::Result<Vec<(String, i64)>>, flushed: i64) -> bool {
        let start = epochs.iter().flatten().next().map(|(_, start)| *start);
        let start = start.filter(|_| !self.settings.is_true(TIERED_STORAGE));
        // A node that runs has already loaded its log without these records.
        let is_cut =
            || start.is_some_and(|start| segments.begins_after(start)) || segments.has_emptied_segment(flushed);
        segments.has_index_without_segment(start) || self.is_stopped && is_cut()
    }

    fn damaged_file<T>(&self, file: &Path, content: &io::Result<T>) -> Option<DamagedPath> {
        let damage = damage_of_file(content.as_ref().err().filter(|_| self.is_stopped)?)?;
        Some(DamagedPath::new(file, damage))
    }
}

fn has_records(directory: &Path) -> bool {
    Segments::of(directory).is_ok_and(|segments| segments.has_bytes())
}

fn parse_state(file: &Path) -> io::Result<IgnoredAny> {
    let text = read_start(file, STATE_MAX)?;
    Ok(serde_json::from_str(&text)?)
}

/// The name of a directory before Kafka has set it aside, for a deletion or as a stray.
fn name_before_removal(name: &str) -> Option<&str> {
    let stem = name.strip_suffix("-delete").or_else(|| name.strip_suffix("-stray"))?;
    Some(stem.rsplit_once('.')?.0)
}

#[cfg(test)]
mod tests;
