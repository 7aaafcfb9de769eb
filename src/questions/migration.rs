//! The migration from ZooKeeper to KRaft: its four stages, their gates, and `status`.

mod broker_copy;
pub mod changes;
pub mod checks;
pub(crate) mod clean_up;
pub(crate) mod comparison;
pub mod complete;
pub mod conditions;
pub mod direction;
pub mod driver;
pub mod gates;
pub mod next_step;
pub mod notices;
pub mod position;
pub(crate) mod prerequisites;
pub(crate) mod roadmap;
pub mod signals;
pub mod slow_stage;
pub mod soak;
pub mod stages;
pub mod starts;
pub mod status;
pub(crate) mod status_file;
