//! Checks how far an Apache Kafka cluster has migrated from ZooKeeper to KRaft.
//!
//! The library API is unstable before 1.0. Exit codes, verdicts and stage ids are stable.

#![cfg_attr(not(test), deny(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing))]

pub mod checks;
pub mod cli;
pub mod commands;
pub mod judge;
pub mod kafka;
pub mod probe;
pub mod questions;
pub mod render;
pub mod report;
pub mod signals;
pub mod simulator;

// Shared with tests/suite.
#[cfg(test)]
extern crate self as kraft_check;
#[cfg(test)]
use testing::{answers, random, recordings};

#[cfg(test)]
#[expect(dead_code, reason = "tests/suite uses the rest")]
mod testing {
    pub(crate) mod answers;
    pub(crate) mod random;
    pub(crate) mod recordings;
}
