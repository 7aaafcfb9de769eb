//! Tests that need neither Kafka nor Java.

#![forbid(unsafe_code)]

mod architecture;
mod reviewed;
mod slices;

/// What is sent to nodes and read from them: the protocol, connections, logins, metrics endpoints, and hostile peers.
mod wire {
    mod client_properties;
    pub(crate) mod connect;
    mod connection_reuse;
    mod doctor_logins;
    mod early_certificates;
    mod expiry;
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
    pub(crate) mod names;
    mod pages;
    pub(crate) mod protocol {
        mod decode;
        mod fetch;
        mod frames;
        mod records;
        pub(crate) mod second_opinion;
    }
    mod requests_sent;
    mod round_trips;
    mod saved_files;
    mod stores;
    mod timeouts;
    mod tls;
    mod tokens;
    mod topic_configs;
    mod untrusted;
}

/// Which nodes belong to the cluster.
mod cluster {
    mod bootstrap;
    mod discovery;
    mod recordings;
    mod two_clusters;
}

/// Signals, read from constructed responses.
mod signals {
    mod cluster_match;
    mod identity;
    mod log_vs_gauges;
    mod quorum;
}

/// The answers are right, for recordings and for random clusters. The folders are those of `src/questions`.
mod verdicts {
    mod acceptances;
    mod added_checks;
    mod advice;
    mod broker_settings;
    mod confirmation;
    pub(crate) mod content;
    mod emergencies;
    mod every_gate;
    mod large_clusters;
    pub(crate) mod rounds;
    mod slow_zookeeper;
    /// No gate is open before harm that can't be undone.
    pub(crate) mod harm {
        mod changed_lines;
        mod changes;
        mod controllers;
        mod every_setting;
        mod former_values;
        mod installed;
        mod new_controllers;
        mod next_file;
        mod retention;
        mod scale;
        mod zookeeper;
    }
    pub(crate) mod health {
        mod busy;
        pub(crate) mod catching_up;
        mod checks;
        pub(crate) mod cluster;
        mod everyday;
        mod heading;
        mod histories;
        mod impact;
        pub(crate) mod lost_disks;
        pub(crate) mod stuck_leaders;
    }
    pub(crate) mod membership {
        mod controllers;
        mod histories;
        pub(crate) mod remove_broker;
        mod replacements;
    }
    pub(crate) mod migration {
        mod any_order;
        mod checks;
        mod config_changes;
        mod defects;
        pub(crate) mod driver;
        pub(crate) mod gates;
        pub(crate) mod histories;
        mod images;
        mod kerberos;
        mod logins;
        mod nodes;
        pub(crate) mod refusals;
        mod repairs;
        mod rights;
        mod sidecars;
        mod slow_stage_recorded;
        mod slow_stages;
        mod spans;
        mod versions;
    }
    mod operator;
    mod partial_views;
    mod procedure;
    mod restart {
        mod connections;
        mod damaged_disks;
        mod first_step;
        mod lone_leaders;
        pub(crate) mod lost_disks;
        mod on_host;
        mod one_node;
        mod outdated_replicas;
        mod reruns;
        mod several_nodes;
        pub(crate) mod step_by_start;
        mod stopped_node;
        mod unattended_start;
    }
    mod epochs;
    mod evidence;
    pub(crate) mod networks;
    mod next;
    mod rollback;
    mod since;
    mod takeovers;
    pub(crate) mod upgrade {
        mod clients;
        mod removed_requests;
        mod to_kafka_3_9;
        pub(crate) mod to_kafka_4;
    }
    mod wait {
        mod histories;
        mod rules;
    }
}

/// Less information never improves an answer.
mod unknown {
    mod facts;
    pub(crate) mod hidden;
    mod lost_answers;
    mod missing_responses;
    mod older_recordings;
    mod permits;
    mod properties;
    pub(crate) mod silent_nodes;
}

/// Arguments, configuration, exit codes, hooks, signals and saved snapshots.
mod cli {
    pub(crate) mod broker_copy;
    mod check_kraft;
    mod cloned;
    mod command_line;
    mod configuration;
    mod containers;
    mod doctor;
    mod fleet;
    mod fuzz_argv;
    pub(crate) mod hooks;
    mod host_trouble;
    mod loop_flags;
    mod loops;
    mod mcp;
    mod mcp_sizes;
    mod mixed_cluster_ids;
    mod on_host;
    mod plan;
    mod released;
    mod replay;
    mod server_properties;
    pub(crate) mod signals;
    mod soak;
    mod stopped_nodes;
    mod wait_interrupted;
    mod watch;
}

/// Texts, formats and documents.
mod output {
    mod brevity;
    mod commands;
    mod completion;
    mod documents;
    pub(crate) mod nagios;
    mod outputs;
    mod quoted_words;
    mod schema;
    mod secrets;
    mod status_line;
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

/// Mocks and helpers that only this suite needs.
mod harness {
    pub(crate) mod acceptance;
    pub(crate) mod authority;
    pub(crate) mod binary;
    pub(crate) mod gates;
    pub(crate) mod health_truth;
    pub(crate) mod host;
    pub(crate) mod in_memory_network;
    pub(crate) mod kdc;
    pub(crate) mod loopback;
    pub(crate) mod next_file;
    pub(crate) mod sasl_server;
    pub(crate) mod schema;
    pub(crate) mod truth;
    pub(crate) mod waits;
    pub(crate) mod worded;
}
