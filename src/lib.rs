//! Checks how far an Apache Kafka cluster has migrated from ZooKeeper to KRaft.
//!
//! The library API is unstable before 1.0. Exit codes, verdicts and stage ids are stable.

#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing)
)]

pub mod cli;
pub mod commands;
pub mod engine;
pub mod facts;
pub mod framework;
pub mod kafka;
pub mod probe;
pub mod questions;
pub mod render;
pub mod report;
pub mod rules;
pub mod simulator;
pub mod text;
