//! Rules about ZooKeeper, and about the copy of the metadata that the KRaft controllers write to it.

pub mod availability;
pub mod commands;
pub mod differences;
pub mod dual_write;
pub mod identity;
pub mod lag;
pub(crate) mod losses;
pub mod obstacles;
pub mod sessions;
pub(crate) mod switch;
