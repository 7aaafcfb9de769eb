//! The rollback of a migration that isn't finalized.

pub(crate) mod advice;
pub mod changes;
pub(crate) mod checks;
mod comparison;
mod dead_brokers;
pub mod gate;
mod partition_states;
pub mod signals;
