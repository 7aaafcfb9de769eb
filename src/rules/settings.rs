//! Rules about the settings that running nodes report, and the changes that a restart makes to them.

pub mod changes;
pub mod controllers;
pub(crate) mod duties;
pub mod dynamic;
pub mod kraft_mode;
pub(crate) mod protections;
pub mod reported;
pub mod retention;
pub(crate) mod strictness;
pub mod zookeeper_mode;
