//! Compares checks with a probe, and finds the problems. Knows no subject.

pub mod addendum;
pub mod check_result;
pub(crate) mod compare;
pub mod dangers;
pub mod evaluator;
pub mod failed_requests;
pub(crate) mod nodes;
pub(crate) mod outages;
pub mod placeholders;
pub(crate) mod problems;
pub mod question;
pub(crate) mod symptoms;
