//! A small read-only Kafka client: codec, connections, TLS, SASL, `client.properties`.

pub mod client_properties;
mod cluster_action;
pub mod connection;
pub mod content;
pub mod dial;
pub mod dns;
pub mod dynamic_settings;
pub mod endpoint;
pub mod error;
pub mod files;
pub mod io_errors;
pub mod model;
pub mod protocol;
pub mod read_tracker;
pub mod releases;
pub mod response;
pub(crate) mod rights;
pub mod sasl;
pub mod security;
pub mod server_log;
pub mod server_properties;
pub mod stream;
pub mod tcp;

pub use endpoint::{Endpoint, NodeId};
pub use error::{Error, ErrorKind};
pub use releases::target::TargetRelease;
