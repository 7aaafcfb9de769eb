//! The features that `kafka-features.sh upgrade --release-version` raises together with `metadata.version`.
//!
//! The levels are from `kafka-features.sh version-mapping` of Kafka 4.4.0. `kraft.version` has its own stage.

use std::collections::BTreeMap;

/// The highest `metadata.version` of a release, and a feature whose default rises there.
const DEFAULTS: [(i16, &str, i16); 6] = [
    (25, "group.version", 1),
    (25, "transaction.version", 2),
    (27, "eligible.leader.replicas.version", 1),
    (29, "share.version", 1),
    (29, "streams.version", 1),
    (33, "share.version", 2),
];

/// The default level of each feature for this `metadata.version`.
pub fn defaults(metadata_version: i16) -> BTreeMap<&'static str, i16> {
    let reached = DEFAULTS.into_iter().filter(|(since, ..)| *since <= metadata_version);
    reached.map(|(_, name, level)| (name, level)).collect()
}
