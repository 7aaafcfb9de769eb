//! Tests that need neither Kafka nor Java.

#![forbid(unsafe_code)]

mod architecture;
mod reviewed;

/// What is sent to nodes and read from them: connections, logins, metrics endpoints, and peers that can't be trusted.
mod wire {
    mod client_properties;
    pub(crate) mod connect;
    mod connection_reuse;
    mod doctor_logins;
    mod early_certificates;
    mod heavy_logs;
    pub(crate) mod hostile_peers;
    mod https;
    mod jolokia;
    mod kdc_search;
    pub(crate) mod kerberos;
    mod kerberos_setups;
    mod lockout;
    pub(crate) mod login;
    pub(crate) mod logins_set;
    mod logs;
    pub(crate) mod memory_limits;
    mod pages;
    mod requests_sent;
    mod saved_files;
    mod stores;
    mod timeouts;
    mod tls;
    mod tokens;
    mod topic_configs;
    mod untrusted;
}

/// Which nodes belong to the cluster, and that nothing is concluded from silence.
mod cluster {
    mod bootstrap;
    mod discovery;
    mod lost_answers;
    mod missing_responses;
    pub(crate) mod silent_nodes;
    mod two_clusters;
}

/// Stages, gates, health, `wait` and the next actions are right, for recordings and for random clusters.
mod verdicts {
    mod clients;
    mod defects;
    pub(crate) mod driver;
    mod everyday;
    pub(crate) mod gates;
    mod health_histories;
    pub(crate) mod healthy;
    mod hidden;
    pub(crate) mod histories;
    mod lost_disks;
    mod membership;
    mod nodes;
    mod older_recordings;
    mod operator;
    mod properties;
    mod remove_broker;
    mod restart;
    mod rollback;
    mod sidecars;
    mod since;
    mod slow_stages;
    mod stops;
    mod upgrade;
    mod upgrade_to_3_9;
    mod waits;
}

/// Arguments, configuration, exit codes, hooks, signals and saved snapshots.
mod cli {
    mod check_kraft;
    mod cloned;
    mod command_line;
    mod configuration;
    mod doctor;
    mod fleet;
    mod fuzz_argv;
    pub(crate) mod hooks;
    mod mcp;
    mod replay;
    pub(crate) mod signals;
    mod wait_interrupted;
    mod watch;
}

/// Texts, formats and documents.
mod output {
    mod commands;
    mod documents;
    pub(crate) mod nagios;
    mod outputs;
    mod quoted_words;
    mod schema;
    mod verify_page;
    pub(crate) mod wait_output;
}

/// The simulated cluster behaves like Kafka.
mod simulator {
    pub(crate) mod partitions;
    pub(crate) mod rehearsed;
    mod simulated_faults;
    mod simulated_log;
    mod simulator_vs_recordings;
}

/// What the tests have in common.
mod support {
    pub(crate) mod authority;
    pub(crate) mod binary;
    pub(crate) mod decoded;
    pub(crate) mod errors;
    pub(crate) mod gates;
    pub(crate) mod health_truth;
    pub(crate) mod host;
    pub(crate) mod in_memory_network;
    pub(crate) mod kdc;
    pub(crate) mod loopback;
    pub(crate) mod sasl_server;
    pub(crate) mod schema;
    pub(crate) mod secrets;
    pub(crate) mod simulated;
    pub(crate) mod truth;
    pub(crate) mod verify_page;
}

/// What they share with the tests next to the code.
#[path = "../../src/testing"]
mod testing {
    pub(crate) mod answers;
    pub(crate) mod random;
    pub(crate) mod recordings;
}

use support::{
    authority, binary, decoded, errors, health_truth, host, in_memory_network, kdc, loopback, sasl_server, schema,
    secrets, simulated, truth, verify_page,
};
use testing::{answers, random, recordings};
