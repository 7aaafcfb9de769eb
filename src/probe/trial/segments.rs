//! What the names, the sizes and the end of the segments in one directory show about its log.
//!
//! Only a few headers of the last segment are read, so other damage inside a segment stays unnoticed.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use crate::kafka::protocol::reader::Reader;

/// An entry of an offset index has an offset relative to its segment, and a position in it (`OffsetIndex.java`).
const ENTRY_BYTES: u64 = 8;
/// A batch up to the end of its `LastOffsetDelta`.
const HEADER_BYTES: usize = 27;
/// The base offset and the length of a batch.
const BATCH_PREFIX: u64 = 12;
/// An index has an entry for every 4 KiB, so only a segment without its index has more batches after an entry.
const BATCHES_MAX: usize = 1_000;

pub(super) struct Segments<'a> {
    directory: &'a Path,
    /// The base offsets of the segments.
    logs: BTreeSet<i64>,
    /// Those of the segments that Kafka is deleting or replacing.
    leaving: BTreeSet<i64>,
    /// Those of the indexes.
    indexes: BTreeSet<i64>,
}

impl<'a> Segments<'a> {
    pub(super) fn of(directory: &'a Path) -> io::Result<Self> {
        let mut segments = Self {
            directory,
            logs: BTreeSet::new(),
            leaving: BTreeSet::new(),
            indexes: BTreeSet::new(),
        };
        for entry in fs::read_dir(directory)? {
            let name = entry?.file_name();
            let (base, extension) = name.to_str().and_then(|it| it.split_once('.')).unwrap_or_default();
            let bases = match extension {
                "log" => &mut segments.logs,
                "log.deleted" | "log.swap" => &mut segments.leaving,
                "index" | "timeindex" => &mut segments.indexes,
                _ => continue,
            };
            bases.extend(base.parse::<i64>().ok());
        }
        Ok(segments)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.logs.is_empty()
    }

    pub(super) fn has_bytes(&self) -> bool {
        self.logs.iter().any(|base| self.size(*base, "log") > 0)
    }

    /// Whether the last segment has only left its index.
    pub(super) fn has_index_after_end(&self) -> bool {
        self.indexes.last() > self.logs.last().max(self.leaving.last())
    }

    pub(super) fn has_index_before_start(&self) -> bool {
        self.indexes.first().is_some_and(|base| self.begins_after(*base))
    }

    /// Whether an earlier segment has only left its index. `start` is the first offset of the log, if it is known.
    /// Such an index below that offset is what an interrupted deletion leaves.
    pub(super) fn has_index_without_segment(&self, start: Option<i64>) -> bool {
        let first = self.first().unwrap_or_default();
        let is_in_log = |base: &&i64| **base >= first || start.is_some_and(|start| start < first);
        let last = self.logs.last().copied().unwrap_or_default();
        let mut indexes = self.indexes.range(..last).filter(is_in_log);
        indexes.any(|base| !self.logs.contains(base) && !self.leaving.contains(base))
    }

    pub(super) fn begins_after(&self, offset: i64) -> bool {
        self.first().is_some_and(|first| first > offset)
    }

    /// Whether a segment that ends below `flushed` is empty, although its time index has seen records. Compaction
    /// empties both files.
    pub(super) fn has_emptied_segment(&self, flushed: i64) -> bool {
        let mut closed = self.logs.iter().zip(self.logs.iter().skip(1));
        closed.any(|(base, end)| *end <= flushed && self.size(*base, "log") == 0 && self.size(*base, "timeindex") > 0)
    }

    /// The offset after the last one that the index of the last segment has.
    pub(super) fn indexed_end(&self) -> Option<i64> {
        let base = *self.logs.last()?;
        let (relative, _) = self.last_entry_below(base, i64::MAX)?;
        Some(base.saturating_add(relative).saturating_add(1))
    }

    /// Whether the log isn't known to end below this offset.
    pub(super) fn reaches(&self, end: i64) -> io::Result<bool> {
        let Some(&base) = self.logs.last().filter(|base| **base < end) else {
            return Ok(end <= 0 || !self.is_empty());
        };
        let log = File::open(self.file(base, "log"))?;
        let size = log.metadata()?.len();
        let (_, mut position) = self
            .last_entry_below(base, end.saturating_sub(base))
            .unwrap_or_default();
        for _ in 0..BATCHES_MAX {
            match batch_at(&log, position).filter(|(_, next)| *next <= size) {
                Some((last_offset, _)) if last_offset >= end - 1 => return Ok(true),
                Some((_, next)) => position = next,
                None => return Ok(false),
            }
        }
        Ok(true)
    }

    /// The relative offset and the position. After a crash, an index ends with zeros.
    fn last_entry_below(&self, base: i64, limit: i64) -> Option<(i64, u64)> {
        let index = File::open(self.file(base, "index")).ok()?;
        let entry = |number: u64| {
            let mut bytes = [0; 8];
            index.read_exact_at(&mut bytes, number * ENTRY_BYTES).ok()?;
            let mut reader = Reader::new(&bytes);
            let (relative, position) = (i64::from(reader.int().ok()?), u64::try_from(reader.int().ok()?).ok()?);
            (position > 0 && relative < limit).then_some((relative, position))
        };
        let (mut low, mut high) = (0, index.metadata().ok()?.len() / ENTRY_BYTES);
        // After a clean stop, the last entry is the result, so the search begins there.
        let mut middle = high.checked_sub(1)?;
        let mut found = None;
        while low < high {
            match entry(middle) {
                Some(below) => (found, low) = (Some(below), middle + 1),
                None => high = middle,
            }
            middle = low.midpoint(high);
        }
        found
    }

    fn first(&self) -> Option<i64> {
        self.logs.first().into_iter().chain(self.leaving.first()).min().copied()
    }

    fn size(&self, base: i64, extension: &str) -> u64 {
        fs::metadata(self.file(base, extension)).map_or(0, |file| file.len())
    }

    fn file(&self, base: i64, extension: &str) -> PathBuf {
        self.directory.join(format!("{base:020}.{extension}"))
    }
}

/// The last offset of the batch, and the position after it. Before magic 2, a batch begins with its last offset.
fn batch_at(log: &File, position: u64) -> Option<(i64, u64)> {
    let mut header = [0; HEADER_BYTES];
    log.read_exact_at(&mut header, position).ok()?;
    let mut reader = Reader::new(&header);
    let offset = reader.long().ok()?;
    let length = u64::try_from(reader.int().ok()?).ok().filter(|length| *length > 0)?;
    reader.take(4).ok()?; // PartitionLeaderEpoch
    let magic = reader.byte().ok()?;
    reader.take(6).ok()?; // CRC, Attributes
    let delta = if magic < 2 { 0 } else { reader.int().ok()? };
    Some((offset.checked_add(delta.into())?, position + BATCH_PREFIX + length))
}
