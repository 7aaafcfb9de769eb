//! Who keeps the metadata. The span of a check is a range of these periods.

use std::ops::RangeInclusive;

use crate::facts::migration_state::migration_state;
use crate::facts::values::{Phase, ZkMigrationState};
use crate::facts::view::ClusterView;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Period {
    /// Before the first controller, and at the end of a rollback.
    Zookeeper,
    /// The controllers run, but ZooKeeper still has the metadata.
    Preparation,
    DualWrite,
    Kraft,
}

impl Period {
    fn of(state: ZkMigrationState) -> Self {
        match state {
            ZkMigrationState::None | ZkMigrationState::PreMigration => Self::Preparation,
            ZkMigrationState::Migration => Self::DualWrite,
            _ => Self::Kraft,
        }
    }
}

/// The periods that the cluster can be in. The range has several if the responses leave the choice open.
pub(crate) fn possible_periods(view: &ClusterView<'_>) -> RangeInclusive<Period> {
    match (view.phase(), migration_state(view)) {
        (Phase::OnZookeeper | Phase::GoingBack, _) => Period::Zookeeper..=Period::Zookeeper,
        (phase, _) if phase.is_without_zookeeper() => Period::Kraft..=Period::Kraft,
        (_, Ok(state)) => Period::of(state.value)..=Period::of(state.upper_bound()),
        (_, Err(_)) => Period::Zookeeper..=Period::Kraft,
    }
}
