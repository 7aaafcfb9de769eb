//! A simulated Kafka cluster that migrates to KRaft and back, with configurable faults.
//! Tests compare its responses with recordings of real clusters.

pub mod clients;
pub mod cluster;
pub mod content;
mod divergence;
pub mod fault;
pub mod fetch;
pub mod life;
pub mod log;
pub mod metrics;
pub mod node;
pub mod phases;
pub mod quorum;
pub mod records;
pub mod serve;
pub mod settings;
pub mod topic_responses;
pub mod topics;
pub mod types;
pub mod version;
pub mod zookeeper;

pub use crate::simulator::cluster::{Broker, Cluster, MetadataCache};
pub use crate::simulator::fault::{Fault, FaultTarget, Faults, NodeFault};
pub use crate::simulator::metrics::text as scrape;
pub use crate::simulator::node::answer;
pub use crate::simulator::phases::{Phase, phases};
pub use crate::simulator::quorum::{Controller, Quorum};
pub use crate::simulator::serve::{Rehearsal, SharedCluster, node_ids, serve_connection, serve_zookeeper};
pub use crate::simulator::topics::{Partition, Topic};
pub use crate::simulator::types::{MetadataSource, MigrationState, Mode, STEP_MS};
pub use crate::simulator::version::Version;
