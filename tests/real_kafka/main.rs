//! Tests the built binary during migrations of real Apache Kafka clusters. Needs Java and Maven.

#![forbid(unsafe_code)]

mod explorer;
mod figures;
mod loops;
mod procedures;
mod search;
mod server_properties;
mod slices;

/// From ZooKeeper to KRaft: every stage, and what can go wrong on the way.
mod migration {
    mod all_stages;
    mod by_advice;
    mod changes;
    pub(crate) mod gates;
    mod guards;
    mod harm;
    mod metadata_log;
    mod misconfigured;
    pub(crate) mod new_brokers;
    pub(crate) mod node_identity;
    mod plans;
    mod repeated;
    mod replacements;
    mod slow_zookeeper;
    mod stalls;
    mod starts;
    pub(crate) mod stuck_leaders;
    pub(crate) mod topic_ids;
    mod versions;
    mod zookeeper_differs;
}

/// Back to ZooKeeper, also from broken states.
mod rollback {
    mod emergencies;
    mod epochs;
    mod foreign_evidence;
    mod second_migration;
    mod slow_starts;
    pub(crate) mod takeovers;
}

/// `health` and `status` name each fault, and nothing else.
mod health {
    mod busy;
    mod causes;
    pub(crate) mod diagnosis;
    mod lost_disks;
    mod lost_metadata;
    mod many_partitions;
    mod networks;
    mod problems;
    mod quorum;
    mod replaced_disks;
    mod single_nodes;
    mod slow_elections;
    mod transients;
    mod zookeeper_outages;
}

/// `gate restart` says who is interrupted.
mod restarts {
    mod dead_brokers;
    mod interruptions;
    mod random_stops;
    mod without_migration;
}

/// Nodes join, move and leave.
mod membership {
    mod controller_addresses;
    mod leaving_nodes;
    mod removed_brokers;
    mod replaced_controllers;
}

/// To Kafka 3.9, and to Kafka 4.
mod upgrade {
    mod broker_settings;
    mod by_advice;
    mod kafka_4;
    mod old_clients;
    mod old_protocol;
    mod patch_release;
}

/// Logins, certificates and permissions.
mod security {
    pub(crate) mod expired_certificates;
    pub(crate) mod first_attempt;
    mod kerberos;
    mod kerberos_setups;
    mod logins;
    mod own_certificates;
    mod pasted_logins;
    mod permissions;
    mod strangers;
    mod zookeeper;
}

/// What watches a cluster: waits, Nagios and metrics.
mod monitoring {
    mod jolokia;
    mod pager;
    pub(crate) mod waiting;
}

/// `scripts/sidecar.sh` on every node.
mod sidecars {
    mod stopped_nodes;
    pub(crate) mod two_at_once;
    pub(crate) mod whole_migration;
}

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
