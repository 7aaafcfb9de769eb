//! The rollback of a migration that isn't finalized.

pub mod gate;
