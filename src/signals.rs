//! Signals that several subjects share. They build on the facts: the state of topics and settings, and what a step would do.

pub mod attempt;
pub mod certificates;
pub mod configuration;
pub mod content;
pub mod controller_settings;
pub mod deltas;
pub mod disks;
pub mod dual_write;
pub mod dynamic_settings;
pub mod elections;
pub mod inter_broker_protocol;
pub mod mechanisms;
pub mod min_isr;
pub mod old_metadata;
pub mod process;
pub mod quorum;
pub mod reversibility;
pub mod server_file;
pub mod split_quorum;
pub mod stop;
pub mod throttles;
pub mod topic_ids;
pub mod topics;
pub mod turn;
pub mod unmigrated;
