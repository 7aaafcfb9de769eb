//! Reads the state of the migration from the metadata log on the disk of a node.
//!
//! The newest snapshot begins with the features and the state (`FeaturesImage.java`). A later state is in the segments.
//! The state only moves forward, so the segments are only read while the migration is unfinished.

use std::fs::File;
use std::io::{BufReader, Read};
use std::iter;
use std::path::Path;

use super::disks::entries;
use crate::kafka::protocol::{Batch, Record, batch_size};
use crate::probe::snapshot::log::{MIGRATION, NONE, PRE_MIGRATION};
use crate::probe::snapshot::trial::METADATA_LOG;

/// The base offset and the length of a batch.
const BATCH_PREFIX: usize = 12;

/// Kafka's number for the last state. `None` if the directory has no readable record.
pub(super) fn read(directory: &Path) -> Option<i8> {
    let mut files = entries(&directory.join(METADATA_LOG));
    // Each name begins with an offset of 20 digits.
    files.sort();
    let with_extension = |extension: &'static str| {
        files
            .iter()
            .filter(move |it| it.extension().is_some_and(|own| own == extension))
    };
    let mut state = with_extension("checkpoint")
        .rev()
        .find_map(|file| state_in_snapshot(file));
    if state.is_some_and(|state| !is_unfinished(state)) {
        return state;
    }
    for record in with_extension("log").flat_map(|file| records(file)) {
        match record {
            Record::ZkMigrationState(next) if !is_unfinished(next) => return Some(next),
            Record::ZkMigrationState(next) => state = Some(next),
            _ => {}
        }
    }
    state
}

/// The level of `metadata.version` that `kafka-storage.sh format` has written.
pub(super) fn formatted_for(directory: &Path) -> Option<i16> {
    records(&directory.join("bootstrap.checkpoint")).find_map(|record| match record {
        Record::FeatureLevel { name, level } if name == "metadata.version" => Some(level),
        _ => None,
    })
}

fn is_unfinished(state: i8) -> bool {
    [PRE_MIGRATION, MIGRATION].contains(&state)
}

/// `None` for the snapshot of `kafka-storage.sh format`, which has no broker and no controller. Kafka 4 writes no state.
fn state_in_snapshot(file: &Path) -> Option<i8> {
    records(file).find_map(|record| match record {
        Record::ZkMigrationState(state) => Some(state),
        Record::RegisterBroker(_) | Record::RegisterController(_) => Some(NONE),
        _ => None,
    })
}

/// The records up to the first damaged batch, at which Kafka also cuts the log. Unknown versions of a record are skipped.
fn records(file: &Path) -> impl Iterator<Item = Record> + use<> {
    let mut reader = File::open(file).ok().map(BufReader::new);
    let next_batch = move || {
        let reader = reader.as_mut()?;
        let mut bytes = vec![0; BATCH_PREFIX];
        reader.read_exact(&mut bytes).ok()?;
        bytes.resize(batch_size(&bytes).ok()??, 0);
        reader.read_exact(bytes.get_mut(BATCH_PREFIX..)?).ok()?;
        let batch = Batch::read(&bytes).ok()?;
        let records = batch.records().filter_map(|raw| Record::read(&batch, &raw.ok()?).ok());
        Some(records.collect::<Vec<_>>())
    };
    iter::from_fn(next_batch).flatten()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::kafka::protocol::{RegisterBroker, encode_batch};
    use crate::probe::snapshot::log::POST_MIGRATION;

    const OLD_SNAPSHOT: &str = "00000000000000000009-0000000001.checkpoint";
    const NEW_SNAPSHOT: &str = "00000000000000000010-0000000001.checkpoint";
    const FIRST_SEGMENT: &str = "00000000000000000000.log";
    const NEXT_SEGMENT: &str = "00000000000000000020.log";

    fn batch(record: Record) -> Vec<u8> {
        encode_batch(0, 1, 0, &[record], 21)
    }

    fn states(states: &[i8]) -> Vec<u8> {
        states
            .iter()
            .flat_map(|state| batch(Record::ZkMigrationState(*state)))
            .collect()
    }

    fn state_of(files: &[(&str, Vec<u8>)]) -> Option<i8> {
        let directory = tempfile::tempdir().expect("a directory");
        let log = directory.path().join(METADATA_LOG);
        fs::create_dir(&log).expect("a directory");
        for (name, bytes) in files {
            fs::write(log.join(name), bytes).expect("a file");
        }
        read(directory.path())
    }

    #[test]
    fn the_last_state_counts() {
        assert_eq!(state_of(&[]), None);
        assert_eq!(
            state_of(&[(FIRST_SEGMENT, states(&[PRE_MIGRATION, MIGRATION]))]),
            Some(MIGRATION)
        );
        let snapshots = [
            (OLD_SNAPSHOT, states(&[PRE_MIGRATION])),
            (NEW_SNAPSHOT, states(&[MIGRATION])),
        ];
        assert_eq!(state_of(&snapshots), Some(MIGRATION));
        let finalized = [
            (NEW_SNAPSHOT, states(&[MIGRATION])),
            (NEXT_SEGMENT, states(&[POST_MIGRATION])),
        ];
        assert_eq!(state_of(&finalized), Some(POST_MIGRATION));
    }

    #[test]
    fn a_snapshot_without_a_state_outdates_the_segments() {
        let of_kafka_4 = batch(Record::RegisterBroker(RegisterBroker::default()));
        assert_eq!(
            state_of(&[(NEW_SNAPSHOT, of_kafka_4), (FIRST_SEGMENT, states(&[MIGRATION]))]),
            Some(NONE)
        );
        let formatted = batch(Record::KraftVersion(1));
        assert_eq!(
            state_of(&[(OLD_SNAPSHOT, formatted), (FIRST_SEGMENT, states(&[MIGRATION]))]),
            Some(MIGRATION)
        );
    }

    #[test]
    fn a_torn_batch_ends_its_segment() {
        let mut torn = states(&[MIGRATION, POST_MIGRATION]);
        torn.pop();
        assert_eq!(state_of(&[(FIRST_SEGMENT, torn)]), Some(MIGRATION));
    }
}
