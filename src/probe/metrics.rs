//! Reads metrics endpoints: Prometheus exporters, Jolokia and Strimzi's agent.
//!
//! The response determines the kind of endpoint.

pub mod http;
pub mod jolokia;
pub mod prometheus;
pub mod requests;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::time::Duration;

use serde_json::Value;

pub(crate) use crate::probe::metrics::prometheus::Lines;
use crate::probe::network::{HttpRequest, HttpResponse, Network};
use crate::probe::snapshot::{Error, ErrorKind, Gauge, MetricName, Metrics, Sample, Timestamp};

/// Older metrics are rejected, because the migration might have advanced since then.
pub(crate) const AGE_MAX: Duration = Duration::from_mins(1);

/// In bytes. All gauges with a Java stack trace each take less than 100 KB. Parsed JSON needs many times its size.
pub(crate) const JSON_LIMIT: usize = 256 * 1024;

/// Strimzi's agent returns this text with status 404 if the gauge doesn't exist (`KafkaAgent.java`, 0.41 to 0.45).
const STRIMZI_WITHOUT_GAUGE: &str = "migration state metric not found";

/// Whether to read the request metrics, too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Requests {
    No,
    /// The other metrics are still returned if Jolokia's policy denies the request metrics.
    IfPossible,
    Required,
}

/// Reads the metrics at this URL. Jolokia can need further requests.
pub(crate) async fn read(
    network: &dyn Network,
    url: &str,
    names: &[MetricName],
    requests: Requests,
) -> Result<Metrics, Error> {
    if let Some(base) = jolokia::base(url) {
        return read_jolokia(network, &base, requests).await;
    }
    let with_requests = requests != Requests::No;
    let request = HttpRequest {
        metric_names: names.to_vec(),
        requests: with_requests,
        ..HttpRequest::get(url)
    };
    let response = network.scrape(&request).await?;
    if let 300..=401 = response.code {
        ensure_ok_status(&response)?;
    }
    let value = match json(&response.text) {
        Ok(value) => value,
        // The body of an error response can be truncated, so the HTTP status takes precedence over the JSON error.
        Err(error) => return Err(ensure_ok_status(&response).err().unwrap_or(error)),
    };
    if let Some(object) = value.filter(Value::is_object) {
        if let Some(reply) = jolokia::Reply::of(&object) {
            if reply.bean().is_some() {
                return jolokia::one(&reply);
            }
            // The response can come from a Jolokia agent that isn't served at `/jolokia`.
            let path = jolokia::path(url);
            let base = format!("{}/", path.strip_suffix("/version").unwrap_or(path));
            return read_jolokia(network, &base, requests).await;
        }
        ensure_ok_status(&response)?;
        return strimzi(&object)
            .ok_or_else(|| not_metrics("the JSON response is from neither Jolokia nor the Strimzi agent"));
    }
    ensure_ok_status(&response)?;
    prometheus::read(&response.text, names, with_requests, Timestamp::now())
}

async fn read_jolokia(network: &dyn Network, base: &str, requests: Requests) -> Result<Metrics, Error> {
    let gauges = jolokia::read_all(network, base).await?;
    let requests = match requests {
        Requests::No => None,
        Requests::IfPossible => jolokia::request_metrics(network, base).await.ok(),
        Requests::Required => Some(jolokia::request_metrics(network, base).await?),
    };
    Ok(Metrics {
        requests: requests.map(Box::new),
        ..gauges
    })
}

/// Parses the response of Strimzi's agent to `/v1/kraft-migration/`, which is exactly `{"state":N}`.
fn strimzi(object: &Value) -> Option<Metrics> {
    let object = object.as_object().filter(|object| object.len() == 1)?;
    let value = number(object.get("state")?)?;
    let labels = vec![("field".to_owned(), "state".to_owned())];
    let sample = Sample {
        name: Gauge::ZkMigrationState.object_name(),
        labels,
        value,
    };
    Some(Metrics {
        samples: vec![sample],
        ..Metrics::default()
    })
}

fn ensure_ok_status(response: &HttpResponse) -> Result<(), Error> {
    let code = response.code;
    Err(match code {
        200 => return Ok(()),
        401 => unauthorized(),
        403 => Error::new(ErrorKind::Denied, "the metrics endpoint denies access (HTTP 403)"),
        300..=399 => not_metrics(format!("the metrics endpoint redirects to another URL (HTTP {code})")),
        404 if response.text.contains(STRIMZI_WITHOUT_GAUGE) => Error::new(
            ErrorKind::WithoutMetric,
            "the Strimzi agent has no ZkMigrationState, so the node isn't a controller of Kafka 3.5 to 3.9",
        ),
        _ => not_metrics(format!("the metrics endpoint returned HTTP {code}")),
    })
}

pub(crate) fn unauthorized() -> Error {
    let message = "the metrics endpoint requires valid credentials (HTTP 401), such as \
        basic.auth.user.info in the file for --metrics-config";
    Error::new(ErrorKind::Denied, message)
}

fn not_metrics(message: impl Into<Cow<'static, str>>) -> Error {
    Error::new(ErrorKind::NotMetrics, message)
}

/// Whether the text starts like JSON. Only the first character is checked.
pub(crate) fn is_json(text: &[u8]) -> bool {
    text.trim_ascii_start().starts_with(b"{") || text.trim_ascii_start().starts_with(b"[")
}

/// Returns `None` if the text doesn't start like JSON.
fn json(text: &str) -> Result<Option<Value>, Error> {
    if !is_json(text.as_bytes()) {
        return Ok(None);
    }
    if text.len() > JSON_LIMIT {
        return Err(json_too_large());
    }
    match serde_json::from_str(text) {
        Ok(value) => Ok(Some(value)),
        Err(error) => {
            let line = error.line();
            let column = error.column();
            Err(not_metrics(format!(
                "the response isn't valid JSON (line {line}, column {column})"
            )))
        }
    }
}

pub(crate) fn json_too_large() -> Error {
    Error::new(
        ErrorKind::TooLarge,
        format!("the JSON response is larger than {JSON_LIMIT} bytes"),
    )
}

/// Accepts a JSON number or a string that contains a number. Returns the original text.
fn number(value: &Value) -> Option<String> {
    let text = match value {
        Value::Number(number) => number.to_string(),
        Value::String(text) => text.clone(),
        _ => return None,
    };
    text.parse::<f64>().is_ok().then_some(text)
}
