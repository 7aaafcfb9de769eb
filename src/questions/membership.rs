//! Nodes that join the cluster, leave it, or are replaced.

pub mod changes;
pub mod controllers;
mod copied_file;
pub mod dynamic_quorum;
pub mod removal;
pub mod remove_broker;
pub mod signals;
