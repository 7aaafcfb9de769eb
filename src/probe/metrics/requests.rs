//! Finds the request metrics of a broker, whatever the rules of its exporter call them.

use std::time::Duration;

use crate::probe::snapshot::metrics::plain;
use crate::probe::snapshot::{RequestCount, RequestMetrics, Sample, Software, Timestamp};

/// The Java agent exports this metric itself.
const PROCESS_START: &str = "process_start_time_seconds";

pub(crate) fn can_be_relevant(name: &str) -> bool {
    let letters = plain(name);
    name == PROCESS_START || letters.contains("requestmetrics") || letters.contains("socketservermetrics")
}

pub(crate) fn is_relevant(sample: &Sample) -> bool {
    RequestMetrics::default().add(sample)
}

impl RequestMetrics {
    /// Returns false if the sample is another metric.
    pub(crate) fn add(&mut self, sample: &Sample) -> bool {
        if sample.name == PROCESS_START {
            self.started = started(&sample.value);
            return self.started.is_some();
        }
        // Most samples are other metrics, so this avoids building their names in lower case.
        if !labels(sample).any(|(label, _)| label.to_ascii_lowercase().contains("version")) {
            return false;
        }
        if let Some(connections) = connections(sample) {
            let known = self
                .connections
                .iter_mut()
                .find(|(software, _)| *software == connections.0);
            match known {
                Some((_, count)) => *count = count.saturating_add(connections.1),
                None => self.connections.push(connections),
            }
            return true;
        }
        match requests(sample) {
            Some((Bean::Requests, count)) => self.requests.push(count),
            Some((Bean::DeprecatedRequests, count)) => self.deprecated.push((software(sample), count)),
            None => return false,
        }
        true
    }
}

enum Bean {
    Requests,
    DeprecatedRequests,
}

/// The rules of an exporter replace `RequestsPerSec` by names such as `requests_total`. Without rules, the name is a
/// label and the metric ends with the attribute, `Count`.
fn requests(sample: &Sample) -> Option<(Bean, RequestCount)> {
    let (name, _) = sample.name.split_once("_request_").unwrap_or((&sample.name, ""));
    let name = plain(name);
    let (_, ending) = name.split_once("requestmetrics")?;
    let ending = ending.strip_suffix("total").unwrap_or(ending);
    let bean = match ending {
        "count" => plain(label(sample, "name")?),
        ending => ending.strip_suffix("count").unwrap_or(ending).to_owned(),
    };
    let bean = match bean.strip_suffix("persec").unwrap_or(&bean) {
        "requests" => Bean::Requests,
        "deprecatedrequests" => Bean::DeprecatedRequests,
        _ => return None,
    };
    let (request, version) = match (label(sample, "request"), label(sample, "version")) {
        (Some(request), Some(version)) => (request, version),
        _ => joined_labels(sample)?,
    };
    let count = RequestCount {
        request: request.to_owned(),
        version: version.parse().ok()?,
        count: count(sample)?,
    };
    Some((bean, count))
}

/// Common rules expect two labels, and `DeprecatedRequestsPerSec` has four. The first two then become part of the
/// metric's name, as with cp-ansible, or of the next label, as in
/// `request_Produce_version_2_clientSoftwareName="unknown"`.
fn joined_labels(sample: &Sample) -> Option<(&str, &str)> {
    let name = sample.name.split_once("_request_").map(|(_, labels)| labels);
    let mut labels = sample
        .labels
        .iter()
        .filter_map(|(label, _)| label.strip_prefix("request_"));
    let (request, rest) = name.or_else(|| labels.next())?.split_once("_version_")?;
    Some((request, rest.split('_').next()?))
}

fn connections(sample: &Sample) -> Option<(Software, u64)> {
    let name = plain(&sample.name);
    let (_, ending) = name.split_once("socketservermetrics")?;
    if !ending.starts_with("connections") || label(sample, "clientsoftwarename").is_none() {
        return None;
    }
    Some((software(sample), count(sample)?))
}

fn software(sample: &Sample) -> Software {
    // The first label can be joined with others.
    let name = labels(sample).find(|(label, _)| plain(label).ends_with("clientsoftwarename"));
    Software {
        name: name.map_or("unknown", |(_, name)| name).to_owned(),
        version: label(sample, "clientsoftwareversion").unwrap_or("unknown").to_owned(),
    }
}

/// `key` is in lower case and without punctuation.
fn label<'a>(sample: &'a Sample, key: &str) -> Option<&'a str> {
    labels(sample)
        .find(|(label, _)| plain(label) == key)
        .map(|(_, value)| value)
}

/// A rule such as `request=(.+)` also matches the labels that follow, as in `request="Produce, version=2"`. Kafka
/// allows no comma in any of them.
fn labels(sample: &Sample) -> impl Iterator<Item = (&str, &str)> {
    sample.labels.iter().flat_map(|(label, value)| {
        let (first, rest) = value.split_once(',').unwrap_or((value, ""));
        let rest = rest.split(',').filter_map(|label| label.trim().split_once('='));
        [(label.as_str(), first)].into_iter().chain(rest)
    })
}

/// The value of a counter. `None` if the sample is a rate.
fn count(sample: &Sample) -> Option<u64> {
    let count = Duration::try_from_secs_f64(sample.value.parse().ok()?).ok()?;
    (count.subsec_nanos() == 0).then_some(count.as_secs())
}

fn started(seconds: &str) -> Option<Timestamp> {
    let since_epoch = Duration::try_from_secs_f64(seconds.parse().ok()?).ok()?;
    // Round to the nearest millisecond, because a floating-point number is a little too low or too high.
    let rounded = since_epoch.saturating_add(Duration::from_micros(500));
    Some(Timestamp(u64::try_from(rounded.as_millis()).ok()?))
}
