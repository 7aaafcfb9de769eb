//! A small read-only Kafka client: codec, connections, TLS, SASL, `client.properties`.

pub mod client_properties;
pub mod connection;
pub mod endpoint;
pub mod error;
pub mod files;
pub mod io_errors;
pub mod metadata_version;
pub mod protocol;
pub mod read_tracker;
pub mod releases;
pub mod response;
pub mod responses;
pub mod sasl;
pub mod security;
pub mod shell;
pub mod target_release;
pub mod tcp;
pub mod text;
pub mod topics;

pub use endpoint::{Endpoint, NodeId};
pub use error::{Error, ErrorKind};
pub use target_release::TargetRelease;
