//! What the metrics of a broker say about the requests of its clients.

use serde::{Deserialize, Serialize};

use crate::kafka::response::Timestamp;

/// All counters start at 0 when the broker starts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestMetrics {
    /// `process_start_time_seconds`. `None` if the endpoint doesn't export it.
    pub started: Option<Timestamp>,
    /// `RequestsPerSec` by request and version (KIP-272, Kafka 2.0 and newer).
    pub requests: Vec<RequestCount>,
    /// `DeprecatedRequestsPerSec`, which also names the client library (KIP-896, Kafka 3.7 to 3.9).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deprecated: Vec<(Software, RequestCount)>,
    /// Open connections of each client library (KIP-511, Kafka 2.5 and newer).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub connections: Vec<(Software, u64)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestCount {
    /// The name as in the metrics, such as `Produce` or `FetchConsumer`.
    pub request: String,
    pub version: i16,
    pub count: u64,
}

/// The client library, as it introduces itself in `ApiVersions` 3 and newer. Kafka replaces missing names by `unknown`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Software {
    pub name: String,
    pub version: String,
}
