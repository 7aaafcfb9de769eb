//! Whether the cluster, or a single node, is healthy.

pub mod clients;
pub mod cluster;
pub mod node;
pub mod quorum;
pub mod releases;
pub mod restarted;
pub mod settings;
