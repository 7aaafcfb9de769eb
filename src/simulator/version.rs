//! Differences between Kafka releases: the APIs of each listener and the metadata versions.
//! `tests/suite/simulator/simulator_vs_recordings.rs` compares them with recordings of every release.

use std::str::FromStr;

use strum::{Display, IntoStaticStr};

use crate::probe::snapshot::Role;

/// Kafka releases that support the migration and report its state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Display, IntoStaticStr)]
pub enum Version {
    #[strum(to_string = "3.5")]
    V3_5,
    #[strum(to_string = "3.6")]
    V3_6,
    #[strum(to_string = "3.7")]
    V3_7,
    #[strum(to_string = "3.8")]
    V3_8,
    #[strum(to_string = "3.9")]
    V3_9,
}

/// The highest `metadata.version` of Kafka 4.4.
pub(crate) const KAFKA_4_LEVEL: i16 = 33;

impl Version {
    pub const ALL: [Self; 5] = [Self::V3_5, Self::V3_6, Self::V3_7, Self::V3_8, Self::V3_9];

    /// The previous release, or 3.6 for 3.5.
    pub(crate) fn neighbour(self) -> Self {
        match self {
            Self::V3_6 => Self::V3_5,
            Self::V3_5 | Self::V3_7 => Self::V3_6,
            Self::V3_8 => Self::V3_7,
            Self::V3_9 => Self::V3_8,
        }
    }

    /// The highest `metadata.version` of the release (`MetadataVersion.java`). A new quorum finalizes it.
    pub(crate) fn metadata_level(self) -> i16 {
        match self {
            Self::V3_5 => 11,
            Self::V3_6 => 14,
            Self::V3_7 => 19,
            Self::V3_8 => 20,
            Self::V3_9 => 21,
        }
    }

    /// API keys with their highest versions. The lowest version is always 0.
    pub(crate) fn apis(self, role: Role) -> impl Iterator<Item = (i16, i16)> {
        let is_supported = move |key| first_version(role, key).is_some_and(|first| first <= self);
        let highest = move |(key, in_3_9)| {
            let older = BEFORE_3_9.iter().find(|(other, _)| *other == key);
            (
                key,
                older
                    .and_then(|(_, highest)| highest.get(self as usize))
                    .copied()
                    .unwrap_or(in_3_9),
            )
        };
        (0..)
            .zip(IN_3_9)
            .filter(move |(key, _)| is_supported(*key))
            .map(highest)
    }
}

impl FromStr for Version {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let version = Self::ALL.into_iter().find(|version| <&str>::from(version) == text);
        version.ok_or_else(|| format!("not one of {}", Self::ALL.map(<&str>::from).join(", ")))
    }
}

/// The first release that supports the API on this listener, from `listeners` in the `*Request.json` files.
fn first_version(role: Role, key: i16) -> Option<Version> {
    let version = match (role, key) {
        (Role::ZookeeperBroker, 0..=51 | 56..=58 | 60..=61 | 65..=67)
        | (Role::KraftBroker, 0..=3 | 8..=37 | 42..=51 | 55 | 57 | 60..=61 | 64..=66)
        | (Role::Controller, 1 | 7 | 17..=20 | 29..=31 | 33 | 36..=37 | 43..=46 | 49..=59 | 62..=64 | 67) => {
            Version::V3_5
        }
        (Role::KraftBroker | Role::Controller, 38..=41) => Version::V3_6,
        (Role::ZookeeperBroker, 68) | (Role::KraftBroker, 68 | 74) | (Role::Controller, 32 | 60 | 70 | 73) => {
            Version::V3_7
        }
        (Role::ZookeeperBroker, 69) | (Role::KraftBroker, 69 | 75) => Version::V3_8,
        (Role::KraftBroker, 80..=81) | (Role::Controller, 80..=82) => Version::V3_9,
        _ => return None,
    };
    Some(version)
}

/// Highest version of each API in 3.9, by key. −1 for APIs that clients don't use.
#[rustfmt::skip]
const IN_3_9: [i16; 83] = [
    11, 17, 9, 12, 7, 4, 8, 3, 9, 9, 6, 9, 4, 5, 5, 5, 5, 1, 4, 7, // 0 to 19
    6, 2, 5, 4, 5, 4, 4, 1, 4, 3, 3, 3, 4, 2, 2, 4, 2, 3, 3, 2, // 20 to 39
    2, 3, 2, 2, 1, 0, 0, 0, 1, 1, 0, 0, 1, 1, 1, 2, 3, 1, 0, 1, // 40 to 59
    1, 0, 4, 1, 0, 0, 1, 0, 0, 0, 0, -1, -1, 0, 0, 0, -1, -1, -1, -1, // 60 to 79
    0, 0, 0, // 80 to 82
];

/// Highest versions in 3.5, 3.6, 3.7 and 3.8 where they differ from 3.9.
const BEFORE_3_9: &[(i16, [i16; 4])] = &[
    (0, [9, 9, 10, 11]),
    (1, [15, 15, 16, 16]),
    (2, [8, 8, 8, 8]),
    (8, [8, 8, 9, 9]),
    (9, [8, 8, 9, 9]),
    (10, [4, 4, 4, 5]),
    (16, [4, 4, 4, 5]),
    (18, [3, 3, 3, 3]),
    (22, [4, 4, 4, 5]),
    (24, [3, 4, 4, 5]),
    (25, [3, 3, 3, 4]),
    (26, [3, 3, 3, 4]),
    (28, [3, 3, 3, 4]),
    (52, [0, 0, 0, 0]),
    (53, [0, 0, 0, 0]),
    (54, [0, 0, 0, 0]),
    (55, [1, 1, 1, 1]),
    (59, [0, 0, 0, 0]),
    (60, [0, 0, 1, 1]),
    (62, [1, 1, 3, 3]),
    (63, [0, 0, 1, 1]),
    (66, [0, 0, 0, 1]),
];
