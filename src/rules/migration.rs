//! Rules about the migration itself: what keeps Kafka from migrating, and what endangers a migration that has begun.

pub mod attempt;
pub mod connections;
pub mod flag;
pub mod formatted_disks;
pub mod joining;
pub mod known_defects;
pub mod open_listeners;
pub mod remedies;
pub mod reversibility;
pub mod skipped;
pub mod stored_values;
pub mod takeover;
pub mod zookeeper_read;
