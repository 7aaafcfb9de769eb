//! Source of a measurement. Derived from the responses, so recordings don't contain it.

use crate::probe::snapshot::{Endpoint, Timestamp};

#[derive(Debug, Clone, PartialEq)]
pub struct Evidence {
    pub source: Source,
    /// `None` for metrics endpoints, whose URL is in `source`.
    pub endpoint: Option<Endpoint>,
    /// When the response arrived or the request failed.
    pub at: Timestamp,
    pub latency_us: u64,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Source {
    Api {
        api: &'static str,
        version: i16,
        field: &'static str,
    },
    /// Inferred from several fields, which the text describes.
    Derived(&'static str),
    Metrics {
        url: String,
        /// Name as the endpoint spells it, or the bean's name if the metric is missing.
        metric: String,
        labels: Vec<(String, String)>,
    },
}
