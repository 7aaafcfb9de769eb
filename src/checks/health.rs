//! The health checks, which must pass before every step. They need a probe at health depth.
//!
//! Each check belongs to a group. A gate gets every group that it doesn't omit, so a new check protects all gates.

pub mod brokers;
pub mod controllers;
pub mod metadata;
pub mod partitions;
pub mod zookeeper;

use strum::{Display, VariantArray};

use crate::checks::Check;
use crate::checks::lasting::security::ACLS_ENFORCED;

/// The name of all groups together, for `wait` and `explain`.
pub const HEALTH: &str = "health";

/// The texts follow `doesn't check`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Display, VariantArray)]
pub enum Health {
    #[strum(to_string = "the brokers")]
    Brokers,
    #[strum(to_string = "reassignments")]
    Reassignments,
    #[strum(to_string = "the partitions")]
    Partitions,
    #[strum(to_string = "the metadata of the brokers")]
    Metadata,
    #[strum(to_string = "the controllers")]
    Controllers,
    #[strum(to_string = "the stability of the quorum")]
    Quorum,
    #[strum(to_string = "ZooKeeper")]
    Zookeeper,
    #[strum(to_string = "the writes to ZooKeeper")]
    DualWrite,
    #[strum(to_string = "the authorizer of the controllers")]
    Authorizer,
}

impl Health {
    pub const ALL: &[Self] = Self::VARIANTS;
    /// The groups that a cluster without KRaft controllers can't pass.
    pub(crate) const OF_CONTROLLERS: &[Self] =
        &[Self::Metadata, Self::Controllers, Self::Quorum, Self::DualWrite, Self::Authorizer];
}

impl Health {
    pub(crate) fn checks(self) -> &'static [Check] {
        match self {
            Self::Brokers => brokers::CHECKS,
            Self::Reassignments => &[partitions::NO_REASSIGNMENT],
            Self::Partitions => partitions::PARTITIONS,
            Self::Metadata => metadata::METADATA,
            Self::Controllers => controllers::CONTROLLERS,
            Self::Quorum => controllers::QUORUM,
            Self::Zookeeper => zookeeper::ZOOKEEPER,
            Self::DualWrite => zookeeper::DUAL_WRITE,
            Self::Authorizer => ACLS_ENFORCED,
        }
    }
}

pub fn health_checks() -> impl Iterator<Item = &'static Check> {
    health_checks_except(&[])
}

pub(crate) fn health_checks_except(omitted: &[Health]) -> impl Iterator<Item = &'static Check> {
    Health::ALL.iter().filter(|group| !omitted.contains(group)).flat_map(|group| group.checks())
}
