//! Compares rules with a probe, and plans what to do about the failed ones. Knows no stage and no gate.

pub(crate) mod compare;
pub(crate) mod evaluated;
pub mod failed_requests;
pub mod gate;
pub(crate) mod guards;
pub(crate) mod nodes;
pub(crate) mod notices;
pub(crate) mod outages;
pub(crate) mod plan;
pub(crate) mod problems;
pub(crate) mod results;
pub mod sentences;
pub mod stage_order;
pub mod summary;
