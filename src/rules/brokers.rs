//! Rules about the brokers: which ones exist, whether they know each other, and whether a controller commands them.

pub mod control;
pub mod controller_lists;
pub mod coordinators;
pub mod epochs;
pub mod first_start;
pub mod listing;
pub mod members;
pub mod old_metadata;
pub mod other_listeners;
pub mod protocol;
pub mod registration;
pub mod retired;
