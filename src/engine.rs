//! Evaluates the checks, finds the problems, plans the advice, and concludes the report. The engine names no particular
//! check: `rules/purposes.rs` supplies those that it needs.

pub(crate) mod absence;
pub mod addendum;
pub mod advice;
pub mod assumptions;
pub(crate) mod changes;
pub mod check_result;
pub(crate) mod compare;
pub mod conclusion;
pub mod coverage;
pub mod dangers;
pub mod evaluator;
pub mod failed_requests;
pub mod gate;
pub mod gate_answer;
mod impact;
pub(crate) mod lasting;
mod lasting_doubts;
pub(crate) mod metadata_state;
pub(crate) mod nodes;
pub(crate) mod outages;
pub mod placeholders;
pub mod premises;
pub(crate) mod problems;
pub(crate) mod reliance;
pub mod safe_remedy;
pub mod summary;
pub(crate) mod symptoms;
