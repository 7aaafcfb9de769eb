//! Compares recorded metadata logs with the output of Kafka's own decoder. Both are in `protocol-fixtures`.

use std::fs;

use support::decoded::{Kinds, agrees};
use support::recordings::files;

/// Record types that matter for a migration. The recordings must contain all of them.
const REQUIRED_RECORDS: &[&str] = &[
    "ZK_MIGRATION_STATE_RECORD",
    "REGISTER_BROKER_RECORD",
    "BROKER_REGISTRATION_CHANGE_RECORD",
    "REGISTER_CONTROLLER_RECORD",
    "FEATURE_LEVEL_RECORD",
    "BEGIN_TRANSACTION_RECORD",
    "END_TRANSACTION_RECORD",
    "NO_OP_RECORD",
    "LeaderChange",
    "SnapshotHeader",
    "SnapshotFooter",
];

#[test]
fn metadata_log_decoder_matches_kafkas_own_decoder() {
    let mut met = Kinds::new();
    let mut versions = Vec::new();
    for extension in ["log", "checkpoint"] {
        for (name, path) in files(extension) {
            let bytes = fs::read(&path).expect("a readable file");
            let dump = fs::read_to_string(path.with_added_extension("dump")).expect("the output of Kafka's decoder");
            for (kind, count) in agrees(&name, &bytes, &dump) {
                *met.entry(kind).or_default() += count;
            }
            versions.extend(name.split('/').next().map(ToOwned::to_owned));
        }
    }
    for kind in REQUIRED_RECORDS {
        assert!(met.contains_key(*kind), "no recording contains {kind}");
    }
    versions.sort();
    versions.dedup();
    assert_eq!(
        versions,
        ["3.4.1", "3.5.2", "3.6.2", "3.7.2", "3.8.1", "3.9.2", "4.0.2", "4.4.0"]
    );
}
