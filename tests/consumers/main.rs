//! Tests kraft-check together with Ansible, Nagios, Prometheus, Kubernetes, MCP clients, the shell, Java's properties
//! files and keystores, and Kafka's parsers. Also runs the linters for everything but Rust.

#![forbid(unsafe_code)]

mod advisories;
mod ansible;
mod busybox;
mod containers;
mod java;
mod kubernetes;
mod linters;
mod logins;
mod mcp;
mod nagios;
mod openssl_stores;
mod prometheus;
mod release_script;
mod releases;
mod scripts;
mod server_files;
mod shell;
mod slices;
mod stores;
mod tls_logins;

mod recorded;
