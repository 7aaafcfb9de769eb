//! Jolokia 1 and 2: JMX over HTTP.
//!
//! Errors come with HTTP 200 and a status in the JSON. Responses are matched by bean name, not by position.

use serde_json::{Value, json};

use crate::probe::metrics::{ensure_ok_status, not_metrics, number};
use crate::probe::network::{HttpRequest, HttpResponse, Network};
use crate::probe::snapshot::{Error, ErrorKind, Gauge, Metrics, RequestMetrics, Sample, Timestamp};

/// Patterns of beans with the attribute to read, and the name of the metric without rules.
const REQUEST_BEANS: [(&str, &str, &str); 4] = [
    ("java.lang:type=Runtime", "StartTime", ""),
    (
        "kafka.network:type=RequestMetrics,name=RequestsPerSec,*",
        "Count",
        "kafka_network_RequestMetrics_Count",
    ),
    (
        "kafka.network:type=RequestMetrics,name=DeprecatedRequestsPerSec,*",
        "Count",
        "kafka_network_RequestMetrics_Count",
    ),
    (
        "kafka.server:type=socket-server-metrics,clientSoftwareName=*,*",
        "connections",
        "kafka_server_socket_server_metrics_connections",
    ),
];

/// The beans that show how far a broker has started. Each is read as a pattern, because a bean can have further keys.
const STATE_BEANS: [&str; 2] = [
    "kafka.server:type=KafkaServer,name=BrokerState",
    "kafka.log:type=LogManager,name=remainingLogsToRecover",
];

const OK: u64 = 200;
const UNAUTHORIZED: u64 = 401;
const FORBIDDEN: u64 = 403;

/// Base URL of the agent, if the path ends with `/jolokia`. Without the trailing slash, the agent returns 404.
pub(crate) fn base(url: &str) -> Option<String> {
    let base = path(url);
    base.ends_with("/jolokia").then(|| format!("{base}/"))
}

/// The URL without the query and without a final slash.
pub(crate) fn path(url: &str) -> &str {
    url.split(['?', '#']).next().unwrap_or(url).trim_end_matches('/')
}

/// One response object. `code` is Jolokia's status, not the HTTP status.
pub(crate) struct Reply<'a> {
    answer: &'a Value,
    code: u64,
}

impl<'a> Reply<'a> {
    pub(crate) fn of(answer: &'a Value) -> Option<Self> {
        let code = answer.get("status")?.as_u64()?;
        let has_request = answer
            .get("request")
            .is_some_and(|request| request.get("type").is_some());
        let is_jolokia = has_request || answer.get("error_type").is_some();
        is_jolokia.then_some(Self { answer, code })
    }

    /// The bean in the request, unless the request was for the agent itself.
    pub(crate) fn bean(&self) -> Option<&'a str> {
        self.answer.get("request")?.get("mbean")?.as_str()
    }

    fn gauge(&self) -> Option<Gauge> {
        let bean = keys(self.bean()?);
        Gauge::ALL.into_iter().find(|gauge| keys(&gauge.object_name()) == bean)
    }

    fn denies(&self) -> bool {
        [UNAUTHORIZED, FORBIDDEN].contains(&self.code)
    }

    /// Jolokia returns the value directly, or as the attribute `Value` of an object.
    fn value(&self) -> Option<String> {
        let value = self.answer.get("value")?;
        number(value.get("Value").unwrap_or(value))
    }

    /// The samples in the response to a pattern from [`STATE_BEANS`]. Empty for any other response.
    fn state_samples(&self) -> Vec<Sample> {
        let beans = self.answer.get("value").and_then(Value::as_object);
        let to_sample = |(bean, attributes): (&String, &Value)| {
            let name = STATE_BEANS.into_iter().find(|known| keys(known).0 == keys(bean).0)?;
            Some(Sample {
                name: name.to_owned(),
                labels: Vec::new(),
                value: number(attributes.get("Value")?)?,
            })
        };
        beans.into_iter().flatten().filter_map(to_sample).collect()
    }

    /// Ignores unknown beans and beans that don't exist.
    fn add_to(&self, metrics: &mut Metrics) -> Result<(), Error> {
        let Some(gauge) = self.gauge() else { return Ok(()) };
        if self.denies() {
            metrics.denied.push(gauge);
        } else if self.code == OK {
            let value = self.value();
            let not_a_number = || not_metrics(format!("the Jolokia value of {} isn't a number", gauge.bean()));
            let value = value.ok_or_else(not_a_number)?;
            metrics.samples.push(Sample {
                name: gauge.object_name(),
                labels: Vec::new(),
                value,
            });
        }
        Ok(())
    }
}

/// Domain and sorted keys of an object name. Jolokia reorders the keys.
fn keys(bean: &str) -> (&str, Vec<&str>) {
    let (domain, keys) = bean.split_once(':').unwrap_or((bean, ""));
    let mut keys: Vec<&str> = keys.split(',').collect();
    keys.sort_unstable();
    (domain, keys)
}

/// Evaluates the response to the read URL of a single bean.
pub(crate) fn one(reply: &Reply<'_>) -> Result<Metrics, Error> {
    if reply.bean().is_some_and(|bean| bean.contains('*')) {
        return Err(not_metrics(
            "the Jolokia URL has a wildcard. Use the URL of the agent, which ends with /jolokia",
        ));
    }
    let Some(gauge) = reply.gauge() else {
        return Err(not_metrics(
            "the Jolokia URL reads a bean that isn't in kafka.controller:type=KafkaController",
        ));
    };
    let mut metrics = Metrics::default();
    reply.add_to(&mut metrics)?;
    if !metrics.denied.is_empty() {
        return Err(Error::new(
            ErrorKind::Denied,
            format!("the Jolokia policy denies {}", gauge.bean()),
        ));
    }
    if metrics.samples.is_empty() {
        let message = format!(
            "Jolokia has no {}, so the node is starting or has another role",
            gauge.bean()
        );
        return Err(Error::new(ErrorKind::WithoutMetric, message));
    }
    Ok(metrics)
}

/// Reads all gauges with one POST. If the agent's policy denies POST, sends one GET per gauge.
pub(crate) async fn read_all(network: &dyn Network, base: &str) -> Result<Metrics, Error> {
    if let Some(metrics) = bulk_read(network, base).await? {
        return Ok(metrics);
    }
    let mut metrics = Metrics::default();
    for gauge in Gauge::ALL {
        let url = format!("{base}read/{}/Value", gauge.object_name());
        let response = network.scrape(&HttpRequest::get(url)).await?;
        match reply_in(&response)? {
            Some(reply) => Reply::of(&reply).map_or(Ok(()), |reply| reply.add_to(&mut metrics))?,
            None if response.code == 403 => metrics.denied.push(gauge),
            None => {
                return Err(ensure_ok_status(&response)
                    .err()
                    .unwrap_or_else(|| not_metrics("the response isn't from Jolokia")));
            }
        }
    }
    readable(metrics)
}

/// Reads the request metrics of a broker with one POST. Names and labels are those of an exporter without rules.
pub(crate) async fn request_metrics(network: &dyn Network, base: &str) -> Result<RequestMetrics, Error> {
    let reads =
        REQUEST_BEANS.map(|(bean, attribute, _)| json!({"type": "read", "mbean": bean, "attribute": attribute}));
    let request = HttpRequest {
        body: Some(Value::from(reads.to_vec()).to_string()),
        ..HttpRequest::get(base)
    };
    let response = network.scrape(&request).await?;
    ensure_ok_status(&response)?;
    let Some(Value::Array(replies)) = crate::probe::metrics::json(&response.text)? else {
        return Err(not_metrics("the response to a bulk request isn't from Jolokia"));
    };
    let mut metrics = RequestMetrics::default();
    for ((bean, attribute, name), reply) in REQUEST_BEANS.into_iter().zip(&replies) {
        match (reply.get("status").and_then(Value::as_u64), reply.get("value")) {
            (Some(UNAUTHORIZED | FORBIDDEN), _) => {
                return Err(Error::new(
                    ErrorKind::Denied,
                    format!("the Jolokia policy denies {bean}"),
                ));
            }
            (Some(OK), Some(Value::Object(beans))) => {
                for (bean, attributes) in beans {
                    let labels = keys(bean).1.into_iter().filter_map(|key| key.split_once('='));
                    let labels = labels.map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
                    let value = attributes.get(attribute).and_then(number).unwrap_or_default();
                    metrics.add(&Sample {
                        name: name.to_owned(),
                        labels,
                        value,
                    });
                }
            }
            (Some(OK), Some(milliseconds)) => metrics.started = milliseconds.as_u64().map(Timestamp),
            // No client has sent a deprecated request.
            _ => {}
        }
    }
    Ok(metrics)
}

/// Returns `None` if the agent rejects the bulk request. Single requests might still work.
async fn bulk_read(network: &dyn Network, base: &str) -> Result<Option<Metrics>, Error> {
    let to_request = |bean: String| {
        // The response names its bean, even if the agent's default is includeRequest=false.
        let config = json!({"includeRequest": "true"});
        json!({"type": "read", "mbean": bean, "attribute": "Value", "config": config})
    };
    let patterns = STATE_BEANS.map(|bean| format!("{bean},*"));
    let beans = Gauge::ALL.map(Gauge::object_name).into_iter().chain(patterns);
    let body = beans.map(to_request).collect::<Value>().to_string();
    let response = network
        .scrape(&HttpRequest {
            body: Some(body),
            ..HttpRequest::get(base)
        })
        .await?;
    if let 403..=405 = response.code {
        return Ok(None);
    }
    ensure_ok_status(&response)?;
    let Some(Value::Array(replies)) = crate::probe::metrics::json(&response.text)? else {
        return match reply_in(&response)? {
            Some(_) => Ok(None),
            None => Err(not_metrics("the response isn't from Jolokia")),
        };
    };
    let mut metrics = Metrics::default();
    for reply in replies.iter().filter_map(Reply::of) {
        reply.add_to(&mut metrics)?;
        metrics.samples.extend(reply.state_samples());
    }
    // A policy without POST denies every bean in the request, with HTTP 200.
    Ok((!metrics.samples.is_empty() || metrics.denied.is_empty()).then_some(metrics))
}

fn reply_in(response: &HttpResponse) -> Result<Option<Value>, Error> {
    Ok(crate::probe::metrics::json(&response.text)?.filter(|reply| Reply::of(reply).is_some()))
}

/// Fails if the policy denies every gauge.
fn readable(metrics: Metrics) -> Result<Metrics, Error> {
    if metrics.samples.is_empty() && Gauge::ALL.iter().all(|gauge| metrics.denied.contains(gauge)) {
        return Err(Error::new(
            ErrorKind::Denied,
            "the Jolokia policy denies all beans of KafkaController",
        ));
    }
    Ok(metrics)
}
