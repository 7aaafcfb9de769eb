//! The upgrade to Kafka 4, which follows the migration.

pub mod changes;
pub mod client_advice;
pub mod clients;
pub mod gates;
pub mod notices;
pub mod old_clients;
pub(crate) mod patch;
pub mod signals;
pub mod to_kafka_3_9;
pub mod to_kafka_4;
pub mod topic_settings;
