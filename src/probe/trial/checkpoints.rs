//! Finds the partitions that a broker had at its stop, but whose records aren't on its disk any more.
//!
//! This needs no other node, so it also works after a power failure.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Read as _};
use std::path::Path;

use super::disks::{HIGH_WATERMARKS, entries, name};

/// The limit for a checkpoint file, in bytes. It has room for 200,000 replicas with the longest names.
const FILE_MAX: u64 = 64 * 1024 * 1024;

/// Each name has the form `TOPIC-INDEX`.
pub(super) fn lost_partitions(log_dirs: &[&str]) -> BTreeSet<String> {
    let children = log_dirs.iter().flat_map(|log_dir| entries(Path::new(log_dir)));
    let renamed: BTreeSet<String> = children.filter_map(|it| former_name(&name(&it))).collect();
    let is_lost = |(partition, end): &(String, u64)| {
        let mut places = log_dirs.iter().map(|log_dir| Path::new(log_dir).join(partition));
        *end > 0 && !renamed.contains(partition) && places.all(|place| lacks_records(&place, *end))
    };
    let checkpointed = log_dirs.iter().flat_map(|log_dir| high_watermarks(Path::new(log_dir)));
    checkpointed.filter(is_lost).map(|(partition, _)| partition).collect()
}

/// After two lines of a header, each line has a topic, an index and an offset (`OffsetCheckpointFile`).
fn high_watermarks(log_dir: &Path) -> impl Iterator<Item = (String, u64)> + use<> {
    let file = File::open(log_dir.join(HIGH_WATERMARKS)).into_iter();
    let lines = file.flat_map(|file| BufReader::new(file.take(FILE_MAX)).lines().map_while(Result::ok));
    lines.filter_map(|line| match *line.split(' ').collect::<Vec<_>>() {
        [topic, index, offset] => Some((format!("{topic}-{index}"), offset.parse().ok()?)),
        _ => None,
    })
}

/// The name of a directory before Kafka has set it aside, for a deletion or as a stray.
fn former_name(name: &str) -> Option<String> {
    let stem = name.strip_suffix("-delete").or_else(|| name.strip_suffix("-stray"))?;
    Some(stem.rsplit_once('.')?.0.to_owned())
}

/// If the retention has deleted all records, an empty segment remains, whose name is the next offset.
fn lacks_records(partition: &Path, end: u64) -> bool {
    let is_sign_of_records = |segment: &fs::DirEntry| {
        let name = name(&segment.path());
        let base = name.strip_suffix(".log").and_then(|base| base.parse::<u64>().ok());
        base.is_some_and(|base| base >= end || segment.metadata().is_ok_and(|it| it.len() > 0))
    };
    match fs::read_dir(partition) {
        Ok(segments) => !segments.flatten().any(|it| is_sign_of_records(&it)),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_partitions_without_their_records_are_lost() {
        let root = std::env::temp_dir().join(format!("kraft-check-checkpoints-{}", std::process::id()));
        let files = [
            ("a/whole-0/00000000000000000000.log", "records"),
            ("b/moved-0/00000000000000000000.log", "records"),
            ("a/expired-0/00000000000000000020.log", ""),
            ("a/emptied-0/00000000000000000000.log", ""),
            ("a/uncopied-0/partition.metadata", ""),
            ("a/de.leted-0.0123abcd-delete/00000000000000000000.log", "records"),
            (
                "a/replication-offset-checkpoint",
                "0\n8\nwhole 0 20\nmoved 0 20\nexpired 0 20\nemptied 0 20\nuncopied 0 20\nde.leted 0 20\n\
                 unused 0 0\ngone 1 20\n",
            ),
        ];
        for (name, content) in files {
            let file = root.join(name);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, content).unwrap();
        }
        let [a, b] = ["a", "b"].map(|name| root.join(name).display().to_string());
        let lost = lost_partitions(&[&a, &b]);
        fs::remove_dir_all(root).unwrap();
        assert_eq!(Vec::from_iter(lost), ["emptied-0", "gone-1", "uncopied-0"]);
    }
}
