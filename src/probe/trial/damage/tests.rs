use std::fs::{self, File};

use tempfile::TempDir;

use super::*;

const BATCH_BYTES: usize = 100;
/// Each batch has two records.
const BATCHES: i64 = 5;
const ID: &str = "version: 0\ntopic_id: MkU3OEVBNTcwNTJENDM2Qg";
const LAST: &str = "a/orders-0/00000000000000000020";

fn batch(offset: i64) -> Vec<u8> {
    let length = i32::try_from(BATCH_BYTES - 12).unwrap();
    let header = [
        &offset.to_be_bytes()[..],
        &length.to_be_bytes(),
        &[0; 4],
        &[2],
        &[0; 6],
        &1_i32.to_be_bytes(),
    ];
    let mut bytes = header.concat();
    bytes.resize(BATCH_BYTES, 1);
    bytes
}

/// Two log directories. The first one has a partition with the offsets 0 to 29 in three segments, and the metadata log.
struct Disk(TempDir);

impl Disk {
    fn after_clean_stop() -> Self {
        let disk = Self(tempfile::tempdir().unwrap());
        for log in ["orders-0", METADATA_LOG] {
            for base in [0, 10, 20] {
                let segment = format!("a/{log}/{base:020}");
                let batches = (0..BATCHES).flat_map(|number| batch(base + 2 * number));
                let index = [[5, 200], [7, 300]]
                    .as_flattened()
                    .iter()
                    .flat_map(|it: &i32| it.to_be_bytes());
                disk.write(&format!("{segment}.log"), Vec::from_iter(batches));
                disk.write(&format!("{segment}.index"), Vec::from_iter(index));
                disk.write(&format!("{segment}.timeindex"), [1; 12]);
            }
            disk.write(&format!("a/{log}/{LEADER_EPOCHS}"), "0\n2\n0 0\n1 20\n");
            disk.write(&format!("a/{log}/partition.metadata"), ID);
        }
        disk.write("a/.kafka_cleanshutdown", "");
        disk.write("b/meta.properties", "");
        disk.checkpoints(30, 30);
        disk
    }

    fn after_crash(flushed: i64) -> Self {
        let disk = Self::after_clean_stop();
        disk.remove("a/.kafka_cleanshutdown");
        disk.checkpoints(flushed, 30);
        disk.resize(&format!("{LAST}.index"), 4_096);
        disk
    }

    fn checkpoints(&self, flushed: i64, committed: i64) {
        self.write(
            "a/recovery-point-offset-checkpoint",
            format!("0\n1\norders 0 {flushed}\n"),
        );
        self.write(
            "a/replication-offset-checkpoint",
            format!("0\n2\norders 0 {committed}\nunused 0 0\n"),
        );
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let file = self.0.path().join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, content).unwrap();
    }

    fn resize(&self, name: &str, size: u64) {
        let file = File::options().write(true).open(self.0.path().join(name));
        file.unwrap().set_len(size).unwrap();
    }

    fn rename(&self, from: &str, to: &str) {
        fs::rename(self.0.path().join(from), self.0.path().join(to)).unwrap();
    }

    fn remove(&self, name: &str) {
        let path = self.0.path().join(name);
        if path.is_dir() {
            fs::remove_dir_all(path)
        } else {
            fs::remove_file(path)
        }
        .unwrap();
    }

    fn remove_segment(&self, segment: &str) {
        for extension in ["log", "index", "timeindex"] {
            self.remove(&format!("{segment}.{extension}"));
        }
    }

    fn inspect(&self, is_stopped: bool, supplied: &[&str], lines: &[(&str, &str)]) -> String {
        let root = self.0.path().display();
        let log_dirs = format!("{root}/a,{root}/b");
        let own = [("process.roles", "broker"), ("log.dirs", &log_dirs)];
        let inspection = Inspection {
            settings: &Settings::of_values(own.iter().chain(lines).map(|(name, value)| (*name, Some(*value)))),
            is_stopped,
            supplied_topics: &supplied.iter().copied().collect(),
        };
        let Findings { lost, damaged } = inspection.run();
        let damaged = damaged.iter().map(|it| format!("{} {:?}", it.name(), it.damage));
        Vec::from_iter(lost.iter().map(|name| format!("{name} Lost")).chain(damaged)).join(", ")
    }

    fn stopped(&self) -> String {
        self.inspect(true, &[], &[])
    }
}

#[test]
fn stopped_node_needs_whole_logs_and_files_that_parse() {
    type Damage = fn(&Disk);
    let cases: [(Damage, &str); 22] = [
        (|_| (), ""),
        (|it| it.rename("a/orders-0", "b/orders-0"), ""),
        (|it| it.rename("a/orders-0", "a/orders-0.0123abcd-delete"), ""),
        (|it| it.remove(&format!("{LAST}.index")), ""),
        (|it| it.remove("a/orders-0/leader-epoch-checkpoint"), ""),
        (|it| it.write("b/orders-0/00000000000000000000.index", ""), ""),
        (|it| it.remove("a/orders-0"), "orders-0 Lost"),
        (|it| it.remove_segment(LAST), "orders-0 Shortened"),
        (|it| it.resize(&format!("{LAST}.log"), 499), "orders-0 Shortened"),
        (|it| it.resize(&format!("{LAST}.log"), 400), "orders-0 Shortened"),
        (|it| it.write(&format!("{LAST}.log"), [0; 500]), "orders-0 Shortened"),
        (|it| it.remove("a/orders-0/00000000000000000010.log"), "orders-0 Gap"),
        (|it| it.resize("a/orders-0/00000000000000000010.log", 0), "orders-0 Gap"),
        (
            |it| it.remove_segment("a/orders-0/00000000000000000000"),
            "orders-0 Gap",
        ),
        (|it| it.remove("a/orders-0/partition.metadata"), "orders-0 MissingId"),
        (
            |it| it.resize("a/orders-0/partition.metadata", 30),
            "orders-0 MalformedId",
        ),
        (|it| it.write("b/orders-0/partition.metadata", ID), "orders-0 Duplicate"),
        (
            |it| it.resize("a/orders-0/leader-epoch-checkpoint", 8),
            "leader-epoch-checkpoint Malformed",
        ),
        (
            |it| it.write("b/cleaner-offset-checkpoint", [0; 4]),
            "cleaner-offset-checkpoint Malformed",
        ),
        (
            |it| it.write("a/__cluster_metadata-0/quorum-state", "{"),
            "quorum-state Malformed",
        ),
        (
            |it| it.remove("a/__cluster_metadata-0"),
            "__cluster_metadata-0 Shortened",
        ),
        (
            |it| it.resize("a/__cluster_metadata-0/00000000000000000020.log", 250),
            "__cluster_metadata-0 Shortened",
        ),
    ];
    for (number, (damage, expected)) in cases.into_iter().enumerate() {
        let disk = Disk::after_clean_stop();
        damage(&disk);
        assert_eq!(disk.stopped(), expected, "case {number}");
    }
}

#[test]
fn power_failure_only_takes_what_was_not_flushed() {
    for (flushed, size, expected) in [
        (20, 500, ""),
        (20, 0, "orders-0 UnflushedTail"),
        (24, 250, "orders-0 UnflushedTail"),
        (26, 250, "orders-0 Shortened"),
    ] {
        let disk = Disk::after_crash(flushed);
        disk.resize(&format!("{LAST}.log"), size);
        assert_eq!(disk.stopped(), expected, "{flushed}, {size}");
    }
    let unflushed_segment = Disk::after_crash(10);
    unflushed_segment.resize("a/orders-0/00000000000000000010.log", 0);
    assert_eq!(unflushed_segment.stopped(), "");

    let deleted = Disk::after_crash(20);
    deleted.remove(&format!("{LAST}.log"));
    assert_eq!(deleted.stopped(), "orders-0 Shortened");

    let uncopied = Disk::after_crash(0);
    for base in [0, 10, 20] {
        uncopied.remove_segment(&format!("a/orders-0/{base:020}"));
    }
    assert_eq!(uncopied.stopped(), "orders-0 Lost");
}

#[test]
fn what_kafka_deletes_itself_is_no_gap() {
    let first = "a/orders-0/00000000000000000000";
    let deleting = Disk::after_clean_stop();
    deleting.rename(&format!("{first}.log"), &format!("{first}.log.deleted"));
    assert_eq!(deleting.stopped(), "");

    let expired = Disk::after_clean_stop();
    expired.remove(&format!("{first}.log"));
    expired.write("a/orders-0/leader-epoch-checkpoint", "0\n1\n0 10\n");
    assert_eq!(expired.stopped(), "");

    let compacted = Disk::after_clean_stop();
    compacted.resize(&format!("{first}.log"), 0);
    compacted.resize(&format!("{first}.timeindex"), 0);
    assert_eq!(compacted.stopped(), "");

    let tiered = Disk::after_clean_stop();
    tiered.remove_segment(first);
    assert_eq!(tiered.inspect(true, &[], &[(TIERED_STORAGE, "true")]), "");
}

#[test]
fn end_only_matters_without_another_source() {
    let disk = Disk::after_clean_stop();
    disk.remove(&format!("{LAST}.log"));
    assert_eq!(disk.inspect(true, &["orders"], &[]), "");
    disk.remove("a/orders-0/00000000000000000000.log");
    assert_eq!(disk.inspect(true, &["orders"], &[]), "orders-0 Gap");
}

#[test]
fn running_node_is_judged_by_what_its_restart_would_change() {
    let disk = Disk::after_clean_stop();
    disk.remove_segment("a/orders-0/00000000000000000000");
    disk.write("a/replication-offset-checkpoint", "x");
    assert_eq!(disk.inspect(false, &[], &[]), "");
    disk.remove("a/orders-0/partition.metadata");
    assert_eq!(disk.inspect(false, &[], &[]), "orders-0 MissingId");
    disk.remove(&format!("{LAST}.log"));
    assert_eq!(disk.inspect(false, &[], &[]), "orders-0 Shortened");
}
