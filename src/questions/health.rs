//! Whether the cluster, or a single node, is healthy.

pub mod node;
pub mod releases;
pub mod restarted;
