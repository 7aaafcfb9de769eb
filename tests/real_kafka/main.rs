//! Tests the built binary during migrations of real Apache Kafka clusters. Needs Java and Maven.

#![forbid(unsafe_code)]

mod ansible;
mod authentication;
mod back;
mod by_actions;
mod clients;
mod copy_blocked;
mod everyday;
mod figures;
mod forward;
mod gates;
mod guards;
mod health;
mod interruptions;
mod jolokia;
mod kafka_4;
mod kerberos;
mod kerberos_setups;
mod leaving_nodes;
mod log;
mod lost_disks;
mod lost_metadata;
mod membership;
mod misconfigured;
mod node_identity;
mod quorum_health;
mod record;
mod sampling;
mod secured;
mod secured_zookeeper;
mod sidecar;
mod single_nodes;
mod stops;
mod transients;
mod upgrade;
mod verdicts;
mod versions;
mod waiting;
mod zookeeper_outages;

// Test harness.
mod ask;
mod by_hand;
mod class_archive;
mod cluster;
#[path = "../suite/support/decoded.rs"]
mod decoded;
mod distribution;
#[path = "../suite/support/errors.rs"]
mod errors;
mod exporter;
mod jvm;
mod lab;
mod node;
mod ports;
#[expect(dead_code, reason = "tests/consumers uses the rest")]
#[path = "../consumers/programs.rs"]
mod programs;
mod properties;
#[path = "../suite/support/secrets.rs"]
mod secrets;
mod security;
mod settings;
mod tools;
#[path = "../suite/support/verify_page.rs"]
mod verify_page;
mod waiter;
mod zookeeper;

/// The newest 3.9 release.
const KAFKA: &str = "3.9.2";
/// Values of `ZkMigrationState` in 3.5 to 3.9.
const MIGRATION: i32 = 1;
const PRE_MIGRATION: i32 = 2;
const POST_MIGRATION: i32 = 3;
