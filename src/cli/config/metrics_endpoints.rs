//! Parses the URLs of metrics endpoints: a template for all nodes, or a URL for one node.

use std::collections::BTreeMap;

use crate::cli::config::{CliError, config_error, error_at};
use crate::cli::values::{InvalidValue, node_id};
use crate::kafka::endpoint::is_local;
use crate::kafka::security::secret::redact_url;
use crate::probe::snapshot::{Endpoint, MetricsOwner, NodeId};
use crate::probe::{Address, Plan, UrlTemplate};
use crate::report::settings::Origin;

/// Placeholders for hosts and ids that aren't known yet.
const ANY_HOST: &str = "any-host";
const ANY_ID: NodeId = 1_234_567_890;
const NO_SCHEME: &str = "the URL has no http://. Use http://HOST:PORT/metrics or ID=URL";

/// URLs for nodes, or a template without an id.
pub type MetricsUrls = Vec<(Option<NodeId>, String)>;

/// Parses a template or `ID=URL[,ID=URL]`. A comma only ends a URL if another `ID=` follows.
pub(crate) fn metrics_urls(text: &str) -> Result<MetricsUrls, InvalidValue> {
    if split_node_id(text).is_none() {
        check_template(text)?;
        return Ok(vec![(None, text.to_owned())]);
    }
    let mut urls: MetricsUrls = Vec::new();
    for part in text.split(',') {
        if let Some((id, url)) = split_node_id(part) {
            urls.push((Some(id), url.to_owned()));
        } else if let Some((_, previous_url)) = urls.last_mut() {
            previous_url.extend([",", part]);
        }
    }
    urls.into_iter().map(|(id, text)| Ok((id, url(&text)?))).collect()
}

/// Splits `ID=URL`. Returns `None` if the text doesn't begin with a node id.
fn split_node_id(text: &str) -> Option<(NodeId, &str)> {
    let (id, url) = text.split_once('=')?;
    Some((node_id(id)?, url))
}

/// Rejects a template that has the same URL for every broker.
pub(crate) fn broker_template(text: &str) -> Result<UrlTemplate, InvalidValue> {
    if let Some((id, _)) = text.split_once('=').filter(|(id, _)| node_id(id).is_some()) {
        return Err(InvalidValue(format!(
            "'{id}=' is for one broker. Use --metrics {id}=URL"
        )));
    }
    check_template(text)?;
    let first_url = example(text, 1);
    if first_url == example(text, 2) && !text.contains("{host}") && !text.contains("{port}") {
        return Err(InvalidValue(format!(
            "'{}' is the same for every broker. Use {{host}}, {{id}} or {{port}}, or --metrics ID=URL for one broker",
            redact_url(&first_url)
        )));
    }
    Ok(UrlTemplate(text.to_owned()))
}

fn check_template(text: &str) -> Result<(), InvalidValue> {
    match url(&example(text, 1)) {
        // The error would name a host of the example.
        Err(_) if !text.contains("://") => Err(InvalidValue(NO_SCHEME.to_owned())),
        result => result.map(|_| ()),
    }
}

fn example(template: &str, id: NodeId) -> String {
    UrlTemplate(template.to_owned()).of(
        Some(id),
        &Endpoint {
            host: "node.example".to_owned(),
            port: 9092,
        },
    )
}

/// Returns the endpoints of known nodes, and the template for controllers that are discovered later.
/// A URL for an id overrides the template.
pub(crate) fn scrapes(
    urls: &[MetricsUrls],
    controllers: &[Address],
    origin: &Origin,
) -> Result<(BTreeMap<MetricsOwner, String>, Option<UrlTemplate>), CliError> {
    let name = origin.name("metrics");
    let invalid = |reason: &str| error_at(origin, format!("{name}: {reason}"));
    let mut url_by_owner = BTreeMap::new();
    let mut template = None;
    for (id, url) in urls.iter().flatten() {
        match id {
            None if template.is_some() => {
                return Err(invalid(
                    "only one URL can be without an id. Use ID=URL for single nodes",
                ));
            }
            None => template = Some(UrlTemplate(url.clone())),
            Some(id) => {
                if url_by_owner.insert(MetricsOwner::Id(*id), url.clone()).is_some() {
                    return Err(config_error(format!("{name}: node {id} has two URLs")));
                }
            }
        }
    }
    if let Some(template) = &template {
        for Address { id, endpoint } in controllers {
            let node_url = template.of(*id, endpoint);
            if id.is_none() && node_url.contains("{id}") {
                return Err(invalid(&format!(
                    "{{id}} requires the id of {endpoint}. Use -C ID@{endpoint}"
                )));
            }
            let owner = id.map_or_else(|| MetricsOwner::Endpoint(endpoint.clone()), MetricsOwner::Id);
            url_by_owner
                .entry(owner)
                .or_insert(url(&node_url).map_err(|InvalidValue(reason)| invalid(&reason))?);
        }
    }
    let mut owners: BTreeMap<&String, &MetricsOwner> = BTreeMap::new();
    for (owner, url) in &url_by_owner {
        if let Some(other) = owners.insert(url, owner) {
            let other = words(other);
            let owner = words(owner);
            let url = redact_url(url);
            return Err(config_error(format!(
                "{name}: {other} and {owner} have the same URL, {url}"
            )));
        }
    }
    Ok((url_by_owner, template))
}

/// Returns the hosts that can receive credentials.
/// A host that only another node reported isn't included.
pub(crate) fn hosts(plan: &Plan) -> Vec<String> {
    let nodes = plan
        .brokers
        .iter()
        .chain(&plan.controllers)
        .map(|address| address.endpoint.host.clone());
    let templates = plan
        .broker_metrics_url
        .iter()
        .chain(&plan.controller_metrics_url)
        .filter_map(host_pattern);
    nodes
        .chain(plan.scrapes.values().filter_map(|url| host(url)))
        .chain(templates)
        .collect()
}

/// Returns the host of a template, with `*` for its placeholders.
fn host_pattern(template: &UrlTemplate) -> Option<String> {
    let placeholder = Endpoint {
        host: ANY_HOST.to_owned(),
        port: 1,
    };
    // Other nodes report the value of {host}, so the template must end with a fixed domain.
    let pattern = host(&template.of(Some(ANY_ID), &placeholder))?.replace(&ANY_ID.to_string(), "*");
    match pattern.split_once(ANY_HOST) {
        None => Some(pattern),
        Some((start, end)) => end.starts_with('.').then(|| format!("{start}*{end}")),
    }
}

/// Whether any known metrics endpoint on a remote host uses http.
pub(crate) fn are_unencrypted(plan: &Plan) -> bool {
    let templates = plan.broker_metrics_url.iter().chain(&plan.controller_metrics_url);
    let broker_urls = templates.flat_map(|template| {
        plan.brokers
            .iter()
            .map(|broker| template.of(Some(ANY_ID), &broker.endpoint))
    });
    let is_unencrypted = |url: &str| url.starts_with("http://") && host(url).is_some_and(|host| !is_local(&host));
    plan.scrapes
        .values()
        .cloned()
        .chain(broker_urls)
        .any(|url| is_unencrypted(&url))
}

pub(crate) fn are_all_encrypted(plan: &Plan) -> bool {
    let templates = plan
        .broker_metrics_url
        .iter()
        .chain(&plan.controller_metrics_url)
        .map(|UrlTemplate(text)| text);
    templates
        .chain(plan.scrapes.values())
        .all(|url| url.starts_with("https://"))
}

/// Returns an IPv6 address without brackets.
fn host(url: &str) -> Option<String> {
    Some(
        reqwest::Url::parse(url)
            .ok()?
            .host_str()?
            .trim_matches(['[', ']'])
            .to_owned(),
    )
}

fn words(owner: &MetricsOwner) -> String {
    match owner {
        MetricsOwner::Id(id) => id.to_string(),
        MetricsOwner::Endpoint(endpoint) => endpoint.to_string(),
    }
}

/// Error messages omit the URL, because it can contain a password.
fn url(text: &str) -> Result<String, InvalidValue> {
    let error = |reason: String| Err(InvalidValue(reason));
    if text.contains(['{', '}']) {
        return error("unknown placeholder. Use {host}, {id} or {port}".to_owned());
    }
    let url = match reqwest::Url::parse(text) {
        Ok(url) => url,
        Err(_) if !text.contains("://") => return error(NO_SCHEME.to_owned()),
        Err(reason) => {
            return error(format!(
                "invalid URL ({reason}). Use http://HOST:PORT/metrics or ID=URL"
            ));
        }
    };
    if !url.username().is_empty() || url.password().is_some() {
        return error("a URL can't contain a user or password. Use --metrics-config".to_owned());
    }
    match url.scheme() {
        "http" | "https" => Ok(url.into()),
        _ if !text.contains("://") => error(NO_SCHEME.to_owned()),
        other => error(format!("unsupported protocol '{other}'. Use http:// or https://")),
    }
}
