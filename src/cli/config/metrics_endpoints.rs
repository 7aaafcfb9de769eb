//! Parses the URLs of metrics endpoints: a template for all nodes, or a URL for one node.

use std::collections::BTreeMap;

use crate::cli::config::{CliError, config_error, error_at};
use crate::cli::values::{InvalidValue, node_id};
use crate::kafka::endpoint::is_local;
use crate::kafka::security::secret::redact_url;
use crate::probe::snapshot::{Endpoint, NodeId, PageOwner};
use crate::probe::{Address, PageTemplate, Plan};
use crate::report::settings::Origin;

/// Placeholders for hosts and ids that aren't known yet.
const ANY_HOST: &str = "any-host";
const ANY_ID: NodeId = 1_234_567_890;
const NO_SCHEME: &str = "the URL has no http://. Use http://HOST:PORT/metrics or ID=URL";

/// URLs for nodes, or a template without an id.
pub type MetricsUrls = Vec<(Option<NodeId>, String)>;

/// Parses a template or `ID=URL[,ID=URL]`. A comma only ends a URL if another `ID=` follows.
pub(crate) fn metrics_urls(text: &str) -> Result<MetricsUrls, InvalidValue> {
    let by_id = |text: &str| text.split_once('=').and_then(|(id, page)| Some((Some(node_id(id)?), page.to_owned())));
    if by_id(text).is_none() {
        check_template(text)?;
        return Ok(vec![(None, text.to_owned())]);
    }
    let mut pages: MetricsUrls = Vec::new();
    for part in text.split(',') {
        match (by_id(part), pages.last_mut()) {
            (None, Some((_, page))) => page.extend([",", part]),
            (page, _) => pages.extend(page),
        }
    }
    pages.into_iter().map(|(id, page)| Ok((id, url(&page)?))).collect()
}

/// Rejects a template that has the same URL for every broker.
pub(crate) fn broker_template(text: &str) -> Result<PageTemplate, InvalidValue> {
    if let Some((id, _)) = text.split_once('=').filter(|(id, _)| node_id(id).is_some()) {
        return Err(InvalidValue(format!("'{id}=' is for one broker. Use --metrics {id}=URL")));
    }
    check_template(text)?;
    let page = example(text, 1);
    if page == example(text, 2) && !text.contains("{host}") && !text.contains("{port}") {
        return Err(InvalidValue(format!(
            "'{}' is the same for every broker. Use {{host}}, {{id}} or {{port}}, or --metrics ID=URL for one broker",
            redact_url(&page)
        )));
    }
    Ok(PageTemplate(text.to_owned()))
}

fn check_template(text: &str) -> Result<(), InvalidValue> {
    match url(&example(text, 1)) {
        // The error would name a host of the example.
        Err(_) if !text.contains("://") => Err(InvalidValue(NO_SCHEME.to_owned())),
        result => result.map(|_| ()),
    }
}

fn example(template: &str, id: NodeId) -> String {
    PageTemplate(template.to_owned()).of(Some(id), &Endpoint { host: "node.example".to_owned(), port: 9092 })
}

/// Returns the endpoints of known nodes, and the template for controllers that are discovered later.
/// A URL for an id overrides the template.
pub(crate) fn pages(
    urls: &[MetricsUrls],
    controllers: &[Address],
    origin: &Origin,
) -> Result<(BTreeMap<PageOwner, String>, Option<PageTemplate>), CliError> {
    let name = origin.name("metrics");
    let invalid = |reason: &str| error_at(origin, format!("{name}: {reason}"));
    let mut pages = BTreeMap::new();
    let mut template = None;
    for (id, page) in urls.iter().flatten() {
        match id {
            None if template.is_some() => {
                return Err(invalid("only one URL can be without an id. Use ID=URL for single nodes"));
            }
            None => template = Some(PageTemplate(page.clone())),
            Some(id) => {
                if pages.insert(PageOwner::Id(*id), page.clone()).is_some() {
                    return Err(config_error(format!("{name}: node {id} has two URLs")));
                }
            }
        }
    }
    if let Some(template) = &template {
        for Address { id, endpoint } in controllers {
            let page = template.of(*id, endpoint);
            if id.is_none() && page.contains("{id}") {
                return Err(invalid(&format!("{{id}} requires the id of {endpoint}. Use -C ID@{endpoint}")));
            }
            let owner = id.map_or_else(|| PageOwner::Endpoint(endpoint.clone()), PageOwner::Id);
            pages.entry(owner).or_insert(url(&page).map_err(|InvalidValue(reason)| invalid(&reason))?);
        }
    }
    let mut owners: BTreeMap<&String, &PageOwner> = BTreeMap::new();
    for (owner, page) in &pages {
        if let Some(other) = owners.insert(page, owner) {
            let (other, owner, page) = (words(other), words(owner), redact_url(page));
            return Err(config_error(format!("{name}: {other} and {owner} have the same URL, {page}")));
        }
    }
    Ok((pages, template))
}

/// Returns the hosts that can receive credentials.
/// A host that only another node reported isn't included.
pub(crate) fn hosts(plan: &Plan) -> Vec<String> {
    let host_pattern = |template: &PageTemplate| {
        let placeholder = Endpoint { host: ANY_HOST.to_owned(), port: 1 };
        // Other nodes report the value of {host}, so the template must end with a fixed domain.
        let pattern = host(&template.of(Some(ANY_ID), &placeholder))?.replace(&ANY_ID.to_string(), "*");
        match pattern.split_once(ANY_HOST) {
            None => Some(pattern),
            Some((start, end)) => end.starts_with('.').then(|| format!("{start}*{end}")),
        }
    };
    let nodes = plan.brokers.iter().chain(&plan.controllers).map(|address| address.endpoint.host.clone());
    let templates = plan.broker_pages.iter().chain(&plan.controller_pages).filter_map(host_pattern);
    nodes.chain(plan.pages.values().filter_map(|url| host(url))).chain(templates).collect()
}

/// Whether any known metrics endpoint on a remote host uses http.
pub(crate) fn are_unencrypted(plan: &Plan) -> bool {
    let templates = plan.broker_pages.iter().chain(&plan.controller_pages);
    let broker_urls =
        templates.flat_map(|page| plan.brokers.iter().map(|broker| page.of(Some(ANY_ID), &broker.endpoint)));
    let is_unencrypted = |url: &str| url.starts_with("http://") && host(url).is_some_and(|host| !is_local(&host));
    plan.pages.values().cloned().chain(broker_urls).any(|url| is_unencrypted(&url))
}

pub(crate) fn are_all_encrypted(plan: &Plan) -> bool {
    let templates = plan.broker_pages.iter().chain(&plan.controller_pages).map(|PageTemplate(text)| text);
    templates.chain(plan.pages.values()).all(|url| url.starts_with("https://"))
}

/// Returns an IPv6 address without brackets.
fn host(url: &str) -> Option<String> {
    Some(reqwest::Url::parse(url).ok()?.host_str()?.trim_matches(['[', ']']).to_owned())
}

fn words(owner: &PageOwner) -> String {
    match owner {
        PageOwner::Id(id) => id.to_string(),
        PageOwner::Endpoint(endpoint) => endpoint.to_string(),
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
        Err(reason) => return error(format!("invalid URL ({reason}). Use http://HOST:PORT/metrics or ID=URL")),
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
