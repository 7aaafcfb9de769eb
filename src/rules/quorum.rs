//! Rules about the KRaft controllers: their voters, their leader and their metadata log.

pub mod dynamic;
pub mod elections;
pub mod lag;
pub mod leader;
pub mod metadata_log;
pub(crate) mod missing_flags;
pub mod releases;
pub mod split;
pub(crate) mod temporary;
pub mod voters;
