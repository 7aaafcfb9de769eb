//! What kraft-check knows about Kafka, with a folder for each subject.
//!
//! A rule has its check, its signal and its remedy in one file. `health.rs`, `guards.rs`, `lasting.rs`, `protective.rs`
//! and `notices.rs` list the rules that questions get without asking for them.

pub mod brokers;
pub mod cluster_id;
pub mod commands;
pub mod conditions;
pub mod content;
pub mod documentation;
pub mod guards;
pub mod health;
pub mod impact;
pub mod lasting;
pub mod manual_steps;
pub mod migration;
pub mod notices;
pub(crate) mod prelude;
pub mod protective;
pub mod purposes;
pub mod quorum;
pub mod replicas;
pub mod restarts;
pub mod security;
pub mod server_file;
pub mod settings;
pub mod topics;
pub mod zookeeper;
