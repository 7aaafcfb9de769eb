//! Compares checks with a probe, finds the problems, plans what to do, and answers a gate. Knows no subject.

pub mod actions;
pub mod answer;
pub mod check_result;
pub(crate) mod compare;
pub mod dangers;
pub mod evaluator;
pub mod failed_requests;
pub mod gate;
pub(crate) mod nodes;
pub(crate) mod outages;
pub mod placeholders;
pub(crate) mod plan;
pub(crate) mod problems;
pub mod question;
pub mod recovery;
pub mod stage_order;
pub mod summary;
