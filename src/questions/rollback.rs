//! The rollback of a migration that isn't finalized.

pub mod changes;
pub mod gate;
pub mod signals;
