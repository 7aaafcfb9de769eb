//! Tests the built binary during migrations of real Apache Kafka clusters. Needs Java and Maven.

#![forbid(unsafe_code)]

mod at_once;
mod authentication;
mod back;
mod broker_settings;
mod busy;
mod by_actions;
mod certificates;
mod clients;
mod containers;
mod content;
mod controller_addresses;
mod copy_blocked;
mod diagnosis;
mod emergencies;
mod emptying;
mod epochs;
mod everyday;
mod evidence;
mod explorer;
mod figures;
mod forward;
mod gates;
mod given_up;
mod guards;
mod health;
mod interruptions;
mod jolokia;
mod kafka_4;
mod kerberos;
mod kerberos_setups;
mod leaving_nodes;
mod log;
mod loops;
mod lost_disks;
mod lost_metadata;
mod membership;
mod misconfigured;
mod networks;
mod new_brokers;
mod next_files;
mod node_identity;
mod own_certificates;
mod pager;
mod pasted_logins;
mod plans;
mod procedures;
mod quorum_health;
mod repeated_migrations;
mod replacements;
mod secured;
mod secured_migration;
mod secured_zookeeper;
mod sidecar;
mod sidecar_starts;
mod single_nodes;
mod slices;
mod stops;
mod stuck_leaders;
mod takeovers;
mod topic_ids;
mod transients;
mod upgrade;
mod versions;
mod waiting;
mod zookeeper_outages;

/// Starts clusters and kraft-check, and queries clusters without kraft-check. It imports nothing from the tests.
mod harness {
    pub(crate) mod advice;
    pub(crate) mod answers;
    pub(crate) mod ask;
    pub(crate) mod bench;
    pub(crate) mod binary;
    pub(crate) mod by_hand;
    pub(crate) mod class_archive;
    pub(crate) mod client;
    pub(crate) mod cluster;
    pub(crate) mod distribution;
    pub(crate) mod exporter;
    pub(crate) mod hosts;
    pub(crate) mod jolokia;
    pub(crate) mod jvm;
    pub(crate) mod lab;
    pub(crate) mod life;
    pub(crate) mod logging;
    pub(crate) mod network;
    pub(crate) mod node;
    pub(crate) mod operator;
    pub(crate) mod partition_epochs;
    pub(crate) mod phases;
    pub(crate) mod polling;
    pub(crate) mod ports;
    pub(crate) mod properties;
    pub(crate) mod record;
    pub(crate) mod sampling;
    pub(crate) mod security;
    pub(crate) mod settings;
    pub(crate) mod site;
    pub(crate) mod tally;
    pub(crate) mod tools;
    pub(crate) mod two_brokers;
    pub(crate) mod verdict;
    pub(crate) mod waiter;
    pub(crate) mod zookeeper;
}

/// The newest 3.9 release.
const KAFKA: &str = "3.9.2";
/// Values of `ZkMigrationState` in 3.5 to 3.9.
const MIGRATION: i32 = 1;
const PRE_MIGRATION: i32 = 2;
const POST_MIGRATION: i32 = 3;
