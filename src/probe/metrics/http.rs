//! HTTP client for metrics endpoints.

use std::io;
use std::sync::OnceLock;

use reqwest::header::{ACCEPT, AGE, AUTHORIZATION, CACHE_CONTROL, CONTENT_TYPE, HeaderValue};
use reqwest::{Client, Response, Url};
use rustls::ClientConfig;

use crate::kafka::io_errors::{from_io_error, not_tls};
use crate::kafka::security::http::{client, innermost};
use crate::kafka::security::observed::Observations;
use crate::kafka::security::tls::TlsSettings;
use crate::kafka::security::{Secret, tls};
use crate::probe::metrics::{AGE_MAX, JSON_LIMIT, Lines, is_json, json_too_large};
use crate::probe::security::MetricsSecurity;
use crate::probe::snapshot::{Error, ErrorKind, MetricName};
use crate::text::encoding::BYTE_ORDER_MARK;

/// Error responses are truncated to this size, in bytes.
const ERROR_BODY_LIMIT: usize = 64 * 1024;

/// `Accept` header: the Prometheus text format, or JSON from Jolokia or Strimzi's agent.
const ACCEPTED_TYPES: &str = "text/plain; version=0.0.4, application/json; q=0.5";

/// Maximum size of a response, in bytes. An unfiltered exporter on a broker with 20,000 partitions returns 8 MB.
pub const RESPONSE_LIMIT: usize = 32 * 1024 * 1024;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpRequest {
    pub url: String,
    /// JSON to send with POST. `None` sends a GET.
    pub body: Option<String>,
    /// Custom metric names. An implementation can drop all lines that match neither these names nor a known gauge.
    pub metric_names: Vec<MetricName>,
    /// Whether to keep the request metrics, too.
    pub requests: bool,
}

impl HttpRequest {
    pub fn get(url: impl Into<String>) -> Self {
        Self {
            url: url.into(),
            body: None,
            metric_names: Vec::new(),
            requests: false,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpResponse {
    pub code: u16,
    /// Can be truncated unless `code` is 200.
    pub text: String,
}

impl HttpResponse {
    pub fn ok(text: impl Into<String>) -> Self {
        Self {
            code: 200,
            text: text.into(),
        }
    }
}

/// Separate clients for `http://` and `https://`, so that plain HTTP loads no certificates.
pub(crate) struct Http {
    security: MetricsSecurity,
    plain: OnceLock<Result<Client, Error>>,
    tls: OnceLock<Result<Client, Error>>,
}

impl Http {
    pub(crate) fn new(security: MetricsSecurity) -> Self {
        Self {
            security,
            plain: OnceLock::new(),
            tls: OnceLock::new(),
        }
    }

    pub(crate) async fn send(&self, request: &HttpRequest) -> Result<HttpResponse, Error> {
        let is_tls = request.url.starts_with("https:");
        let client = if is_tls {
            self.tls.get_or_init(|| self.over_tls())
        } else {
            self.plain.get_or_init(|| build_client(None))
        };
        let client = client.as_ref().map_err(Clone::clone)?;
        let mut builder = match &request.body {
            None => client.get(&request.url),
            Some(body) => client
                .post(&request.url)
                .header(CONTENT_TYPE, "application/json")
                .body(body.clone()),
        };
        builder = builder.header(ACCEPT, ACCEPTED_TYPES).header(CACHE_CONTROL, "no-cache");
        let url = Url::parse(&request.url).ok();
        let host = url
            .as_ref()
            .and_then(Url::host_str)
            .unwrap_or_default()
            .trim_matches(['[', ']']);
        let is_trusted = self.security.hosts.include(host);
        if is_trusted && let Some(authorization) = self.security.authorization.as_ref() {
            builder = builder.header(AUTHORIZATION, sensitive(authorization)?);
        }
        let response = builder.send().await.map_err(|error| from_reqwest_error(&error))?;
        let code = response.status().as_u16();
        if !is_trusted && self.security.authorization.is_some() && matches!(code, 401 | 403) {
            let message =
                format!("credentials for metrics endpoints aren't sent to {host}, because it isn't in auth.hosts");
            return Err(Error::new(ErrorKind::Denied, message));
        }
        let age = response
            .headers()
            .get(AGE)
            .and_then(|age| age.to_str().ok()?.trim().parse().ok());
        if let Some(age) = age.filter(|age: &u64| *age > AGE_MAX.as_secs()) {
            return Err(Error::new(
                ErrorKind::NotMetrics,
                format!("a proxy returned metrics that are {age} s old"),
            ));
        }
        let text = if code == 200 {
            read(response, request).await?
        } else {
            error_body(response).await
        };
        Ok(HttpResponse { code, text })
    }

    fn over_tls(&self) -> Result<Client, Error> {
        if let Some(config) = &self.security.tls {
            return build_client(Some(config));
        }
        let settings = TlsSettings {
            truststore: None,
            keystore: None,
            verifies_hostname: true,
            enabled_protocols: None,
            cipher_suites: None,
            observations: Observations::default(),
        };
        let (config, _) = tls::client_config(&settings).map_err(|error| {
            Error::new(
                ErrorKind::TlsFailed,
                format!("can't configure TLS ({}: {})", error.property, error.why),
            )
        })?;
        build_client(Some(&config))
    }
}

fn build_client(tls: Option<&ClientConfig>) -> Result<Client, Error> {
    client(tls).map_err(|reason| Error::new(ErrorKind::Internal, reason))
}

fn sensitive(authorization: &Secret) -> Result<HeaderValue, Error> {
    let mut value = HeaderValue::from_str(authorization.expose()).map_err(|_| {
        Error::new(
            ErrorKind::NotAsked,
            "the credentials for metrics endpoints have characters that HTTP headers don't allow",
        )
    })?;
    value.set_sensitive(true);
    Ok(value)
}

/// Returns the relevant lines of Prometheus text, or the complete JSON.
async fn read(mut response: Response, request: &HttpRequest) -> Result<String, Error> {
    let lines = Lines::new(&request.metric_names, request.requests);
    let mut received_bytes = 0;
    let mut json = Vec::new();
    let mut lines = lines;
    while let Some(chunk) = response.chunk().await.map_err(|error| from_reqwest_error(&error))? {
        let mark = if received_bytes == 0 { BYTE_ORDER_MARK } else { &[] };
        let chunk = chunk.strip_prefix(mark).unwrap_or(&chunk);
        received_bytes += chunk.len();
        if received_bytes > RESPONSE_LIMIT {
            return Err(Error::new(
                ErrorKind::TooLarge,
                format!("the response is larger than {} MiB", RESPONSE_LIMIT >> 20),
            ));
        }
        if !json.is_empty() || received_bytes == chunk.len() && is_json(chunk) {
            json.extend_from_slice(chunk);
        } else {
            lines.add(chunk)?;
        }
        if json.len() > JSON_LIMIT {
            return Err(json_too_large());
        }
    }
    if json.is_empty() {
        return Ok(lines.text());
    }
    String::from_utf8(json).map_err(|_| Error::new(ErrorKind::NotMetrics, "the response isn't text"))
}

async fn error_body(mut response: Response) -> String {
    let mut body = Vec::new();
    while let Ok(Some(chunk)) = response.chunk().await {
        body.extend_from_slice(chunk.get(..ERROR_BODY_LIMIT - body.len()).unwrap_or(&chunk));
        if body.len() >= ERROR_BODY_LIMIT {
            break;
        }
    }
    String::from_utf8_lossy(&body).into_owned()
}

fn from_reqwest_error(error: &reqwest::Error) -> Error {
    let mut cause: Option<&(dyn std::error::Error + 'static)> = Some(error);
    while let Some(inner) = cause {
        if let Some(io) = inner.downcast_ref::<io::Error>() {
            return match from_io_error(io) {
                // A plain TCP connect never ends with `Closed`, so this is the TLS handshake.
                Error {
                    kind: ErrorKind::Closed,
                    ..
                } if error.is_connect() => not_tls(),
                error => error,
            };
        }
        cause = inner.source();
    }
    if error.is_connect() {
        Error::new(ErrorKind::Unreachable, innermost(error))
    } else {
        Error::new(
            ErrorKind::Closed,
            format!("the response is incomplete ({})", innermost(error)),
        )
    }
}
