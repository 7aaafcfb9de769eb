//! The types that rules are made of. This folder has no rule about Kafka: those are in `rules/` and in `questions/`.
//!
//! A [`check::Check`] compares a signal with what is expected, and has a [`remedy::Remedy`] for its failure. A
//! [`notice::Notice`] only warns. A [`step::Stage`] and a [`step::Step`] list the checks that they require.

pub mod bearing;
pub mod cause;
pub mod caution;
pub mod check;
pub mod condition;
pub mod config_change;
pub mod excuse;
pub mod loss;
pub mod manual_step;
pub mod notice;
pub mod question;
pub mod remedy;
pub mod risk;
pub mod scope;
pub mod severity;
pub mod span;
pub mod step;
pub mod stop_check;
pub mod tool_command;
