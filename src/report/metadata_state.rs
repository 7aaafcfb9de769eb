//! The state of the metadata during a migration.

use strum::IntoStaticStr;

#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum MetadataState {
    NotMigrated,
    DualWriteWorks,
    DualWriteFails,
    DualWriteUnknown,
    Finalized,
}

impl MetadataState {
    /// The value in the row `metadata` of a table.
    pub(crate) fn words(self) -> &'static str {
        match self {
            Self::NotMigrated => "not migrated yet",
            Self::DualWriteWorks => "migrated, dual write works",
            Self::DualWriteFails => "migrated, dual write fails",
            Self::DualWriteUnknown => "migrated, dual write not confirmed",
            Self::Finalized => "only in KRaft, migration finalized",
        }
    }

    /// The sentence that the summary of a complete stage or a healthy cluster adds.
    pub(crate) fn sentence(self) -> Option<&'static str> {
        Some(match self {
            Self::NotMigrated => return None,
            Self::DualWriteWorks => "The metadata is migrated, and the dual write works",
            Self::DualWriteFails => "The metadata is migrated, but the dual write fails",
            Self::DualWriteUnknown => "The metadata is migrated, but the dual write isn't confirmed",
            Self::Finalized => "The migration is finalized",
        })
    }
}
