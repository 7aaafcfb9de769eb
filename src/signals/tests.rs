//! Signals, read from constructed responses.

mod cluster_match;
mod identity;
mod log_vs_gauges;
mod quorum;
