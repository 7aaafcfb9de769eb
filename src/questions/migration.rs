//! The migration from ZooKeeper to KRaft: its four stages, their gates, and `status`.

pub mod driver;
pub mod gates;
pub mod position;
pub mod stages;
pub mod status;
pub mod status_checks;
