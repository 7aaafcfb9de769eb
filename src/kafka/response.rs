//! The result of a request, and when it was received.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::kafka::{Error, ErrorKind};

/// Milliseconds since the Unix epoch, by the local clock.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Timestamp(pub u64);

impl Timestamp {
    /// Zero if the clock was set back in between.
    pub fn since(self, earlier: Self) -> Duration {
        Duration::from_millis(self.0.saturating_sub(earlier.0))
    }

    pub(crate) fn now() -> Self {
        // A clock before 1970 reads as 1970. No verdict depends on it.
        let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Self(u64::try_from(since_epoch.as_millis()).unwrap_or(u64::MAX))
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Response<T> {
    pub at: Timestamp,
    #[serde(rename = "took_us")]
    pub latency_us: u64,
    /// API version of the request. 0 for metrics endpoints and for skipped requests.
    pub version: i16,
    #[serde(rename = "outcome", with = "Outcome")]
    #[serde(bound(serialize = "T: Serialize", deserialize = "T: Deserialize<'de>"))]
    pub result: Result<T, Error>,
}

impl<T> Response<T> {
    pub fn was_skipped(&self) -> bool {
        matches!(&self.result, Err(error) if error.kind == ErrorKind::NotAsked)
    }
}

impl<T> Default for Response<T> {
    fn default() -> Self {
        let result = Err(Error::new(ErrorKind::NotAsked, "not requested"));
        Self {
            at: Timestamp::default(),
            latency_us: 0,
            version: 0,
            result,
        }
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Stopwatch(Instant);

impl Stopwatch {
    pub(crate) fn start() -> Self {
        Self(Instant::now())
    }

    /// Sets the timing of a response that took more than one request, or a new connection.
    pub(crate) fn answer<T>(self, response: Response<T>) -> Response<T> {
        self.finish(response.version, response.result)
    }

    pub(crate) fn error<T>(self, error: Error) -> Response<T> {
        self.finish(0, Err(error))
    }

    pub(crate) fn finish<T>(self, version: i16, result: Result<T, Error>) -> Response<T> {
        let latency_us = u64::try_from(self.0.elapsed().as_micros()).unwrap_or(u64::MAX);
        Response {
            at: Timestamp::now(),
            latency_us,
            version,
            result,
        }
    }
}

/// Serializes a result with the keys `said` and `missed` instead of `Ok` and `Err`.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Result")]
enum Outcome<T, E> {
    #[serde(rename = "said")]
    Ok(T),
    #[serde(rename = "missed")]
    Err(E),
}
