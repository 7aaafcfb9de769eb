//! Parsers for single values of settings, such as durations, node ids and addresses.
//!
//! A value can come from a flag, the environment or the config file, and the same parser reads all three. An error
//! therefore gives only the reason, and the caller adds the name of the setting. An error usually quotes the value and
//! shows a valid one, but it omits a value that can contain a secret.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::facts::subject::{Member, Subject};
use crate::kafka::TargetRelease;
use crate::kafka::client_properties::{config_providers, keys};
use crate::kafka::security::secret::MASK;
use crate::probe::snapshot::{Endpoint, Gauge, MetricName, NodeId, ShortCode, Waiver};
use crate::probe::{Address, ConnectString};
use crate::questions::migration::soak::receipt::Receipt;
use crate::questions::{every_variant, every_waiver};
use crate::text::time::parse_duration;

/// A program and its arguments.
pub type Argv = Vec<String>;

/// The maximum number of ids in a list. It catches typos such as 1-2000000000.
const IDS_MAX: usize = 10_000;
/// Minimum Jaro similarity of a suggestion, from 0 to 1. clap uses the same value.
const SIMILARITY_MIN: f64 = 0.7;
const SUGGESTIONS_MAX: usize = 3;

/// Why a value is invalid. The text doesn't name the setting, because that name depends on where the value was set.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidValue(pub String);

/// Parses `500ms`, `90s` or `15m`. A number without a unit is in seconds. The maximum is one day.
pub(crate) fn duration(text: &str) -> Result<Duration, InvalidValue> {
    duration_up_to(Duration::from_hours(24), text).ok_or_else(|| {
        InvalidValue(format!(
            "'{text}' is not a duration from 1ms to 24h, such as 90s or 15m"
        ))
    })
}

/// Parses a long duration, such as the soak period. The maximum is 90 days, because no migration should stay
/// unfinished for longer.
pub(crate) fn pause(text: &str) -> Result<Duration, InvalidValue> {
    duration_up_to(Duration::from_hours(90 * 24), text).ok_or_else(|| {
        InvalidValue(format!(
            "'{text}' is not a duration up to 90days, such as 72h or 14days"
        ))
    })
}

pub(crate) fn pause_or_zero(text: &str) -> Result<Duration, InvalidValue> {
    if ["0", "0s"].contains(&text) {
        Ok(Duration::ZERO)
    } else if is_bare_number(text) {
        Err(InvalidValue(format!(
            "{text} has no unit. Write \"{text}h\" for hours or \"{text}d\" for days"
        )))
    } else {
        pause(text)
    }
}

pub(crate) fn receipt(text: &str) -> Result<Receipt, InvalidValue> {
    Receipt::parse(text)
        .ok_or_else(|| InvalidValue(format!("'{text}' is not a receipt that gate finalized has printed")))
}

/// Whether the text is a positive number without a unit, which a duration reads as seconds.
pub(crate) fn is_bare_number(text: &str) -> bool {
    text.parse::<u32>().is_ok_and(|seconds| seconds > 0)
}

fn duration_up_to(max: Duration, text: &str) -> Option<Duration> {
    let duration = match text.parse::<u32>() {
        Ok(seconds) => Duration::from_secs(u64::from(seconds)),
        Err(_) => parse_duration(text)?,
    };
    if duration.is_zero() || duration > max {
        return None;
    }
    Some(duration)
}

pub(crate) fn duration_or_zero(text: &str) -> Result<Duration, InvalidValue> {
    if ["0", "0s"].contains(&text) {
        Ok(Duration::ZERO)
    } else {
        duration(text)
    }
}

/// Accepts only digits, at most 2³¹−1, like Kafka.
pub(crate) fn node_id(text: &str) -> Option<NodeId> {
    let text = text.trim();
    if !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    text.parse().ok()
}

/// Parses a list of ids and ranges, such as `1-50,60`.
pub(crate) fn node_ids(text: &str) -> Result<BTreeSet<NodeId>, InvalidValue> {
    let mut ids = BTreeSet::new();
    for part in text.split(',') {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let range = node_id(first).zip(node_id(last)).filter(|(first, last)| first <= last);
        let Some((first, last)) = range else {
            return Err(InvalidValue(format!(
                "'{part}' is not an id or a range, such as 1-50,60"
            )));
        };
        if ids.len() + usize::try_from(last - first).unwrap_or(usize::MAX) >= IDS_MAX {
            return Err(InvalidValue(format!("'{part}' exceeds the limit of {IDS_MAX} ids")));
        }
        ids.extend(first..=last);
    }
    Ok(ids)
}

/// The node that a question is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Selector {
    Node(Subject),
    /// The broker or controller with this id.
    Id(NodeId),
    /// All brokers with this `broker.rack`.
    Rack(String),
}

pub(crate) fn node(text: &str) -> Result<Selector, InvalidValue> {
    let (kind, id) = text.split_once('/').map_or((None, text), |(kind, id)| (Some(kind), id));
    match (kind, node_id(id)) {
        (None, Some(id)) => Ok(Selector::Id(id)),
        (Some("broker"), Some(id)) => Ok(Selector::Node(Subject::Broker(id))),
        (Some("controller"), Some(id)) => Ok(Selector::Node(Subject::Controller(id))),
        (Some("rack"), _) if !id.is_empty() => Ok(Selector::Rack(id.to_owned())),
        _ => Err(InvalidValue(format!(
            "'{text}' is not a node, such as 7, broker/7 or controller/3001"
        ))),
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(node) => f.write_str(&node.path()),
            Self::Id(id) => write!(f, "{id}"),
            Self::Rack(rack) => write!(f, "rack/{rack}"),
        }
    }
}

/// A word after the name of a gate.
#[derive(Debug, Clone, PartialEq, Eq, strum::Display)]
pub enum GateArgument {
    #[strum(transparent)]
    Node(Selector),
    /// A controller with a new address, such as `3004@HOST:PORT`.
    #[strum(transparent)]
    NewNode(Member),
    #[strum(transparent)]
    Release(TargetRelease),
    /// Any other word. Only `wait` accepts it, because there the name of a gate or stage can come first.
    #[strum(transparent)]
    Word(String),
}

#[expect(clippy::unnecessary_wraps, reason = "clap needs a result")]
pub(crate) fn word_or_gate_argument(text: &str) -> Result<GateArgument, InvalidValue> {
    Ok(gate_argument(text).unwrap_or_else(|_| GateArgument::Word(text.to_owned())))
}

pub(crate) fn gate_argument(text: &str) -> Result<GateArgument, InvalidValue> {
    if text.contains([':', '@']) && !text.starts_with("rack/") {
        let Address { id, endpoint } = text.parse()?;
        let id = id.ok_or_else(|| InvalidValue(format!("'{text}' has no node id. Use ID@{text}")))?;
        return Ok(GateArgument::NewNode(Member {
            id,
            endpoint: Some(endpoint),
        }));
    }
    if text.contains('.') && text.starts_with(|first: char| first.is_ascii_digit()) {
        return text
            .parse::<TargetRelease>()
            .map(GateArgument::Release)
            .map_err(|error| InvalidValue(error.to_string()));
    }
    node(text).map(GateArgument::Node)
}

/// Parses `ID`, `ID:NODE` for a waiver that can name a node, or `ID:CODE`. A missing or an old code isn't a mistake in
/// the command: it has no effect, and the gate prints the right one.
pub fn waiver(text: &str) -> Result<Waiver, InvalidValue> {
    let (id, node) = text.split_once(':').map_or((text, None), |(id, node)| (id, Some(node)));
    let of_checks = every_variant().filter(|it| it.risk.is_some_and(|risk| risk.flaws.is_some()));
    let whole = every_waiver()
        .chain(of_checks.map(|it| Waiver::Id(it.id)))
        .find(|it| it.id() == id);
    if let (Some(Waiver::Id(check)), Some(code)) = (whole, node.and_then(ShortCode::parse)) {
        return Ok(Waiver::Coded { check, code });
    }
    let Some(waiver) = whole else {
        return Err(InvalidValue(format!(
            "'{text}' can't be waived. Use the id that a closed answer prints after --accept"
        )));
    };
    let node_id = node.and_then(|node| node.parse::<NodeId>().ok()).filter(|id| *id >= 0);
    match waiver {
        Waiver::BrokerAnswers(_) | Waiver::ControllerAnswers(_) if node_id.is_some() => Ok(waiver.of_node(node_id)),
        Waiver::BrokerAnswers(_) if node.is_none() => Ok(waiver),
        Waiver::BrokerAnswers(_) | Waiver::ControllerAnswers(_) => Err(InvalidValue(format!(
            "'{text}' needs the id of one node after a colon, such as {id}:3"
        ))),
        _ if node.is_some() => Err(InvalidValue(format!(
            "{id} isn't about a node. Copy the value that the gate prints after --accept"
        ))),
        _ => Ok(waiver),
    }
}

/// Kafka generates 22 characters of URL-safe base64, but accepts other ids.
pub(crate) fn cluster_id(text: &str) -> Result<String, InvalidValue> {
    // One generated id in 64 starts with a dash. Anything else that does is a flag.
    let is_flag = text.starts_with('-') && text.len() != 22;
    if !text.is_empty() && !is_flag && text.chars().all(|c| c.is_ascii_graphic()) {
        return Ok(text.to_owned());
    }
    Err(InvalidValue(format!(
        "'{text}' is not a cluster id. Copy the id from meta.properties"
    )))
}

pub(crate) fn zookeeper(text: &str) -> Result<ConnectString, InvalidValue> {
    let shown = if text.contains('@') { MASK } else { text };
    let error = || {
        InvalidValue(format!(
            "'{shown}' is not an address of ZooKeeper, such as zk1:2181,zk2:2181/kafka"
        ))
    };
    ConnectString::parse(text).ok_or_else(error)
}

/// Splits a command like a shell. Error messages omit the command, because it can contain a secret.
pub(crate) fn hook(text: &str) -> Result<Argv, InvalidValue> {
    let argv = shlex::split(text)
        .ok_or_else(|| InvalidValue("unclosed quotation mark, or a backslash at the end".to_owned()))?;
    match argv.first() {
        Some(program) if !program.is_empty() => Ok(argv),
        _ => Err(InvalidValue("no command given".to_owned())),
    }
}

/// Rejects secrets, because every user on the host can read command lines.
pub(crate) fn property(text: &str) -> Result<(String, String), InvalidValue> {
    let error = |reason: &str| Err(InvalidValue(reason.to_owned()));
    let Some((key, value)) = text.split_once('=') else {
        return error("use KEY=VALUE, such as ssl.protocol=TLSv1.2");
    };
    let key = key.trim();
    let value = value.trim();
    if key.is_empty() || key.contains(|c: char| c.is_whitespace() || c.is_control()) {
        return error("invalid key. Use KEY=VALUE, such as ssl.protocol=TLSv1.2");
    }
    if keys::is_secret(key) && !value.is_empty() && !config_providers::is_reference(value) {
        return error(&format!(
            "{key} is a secret, and every user on this host can read command lines. Set it in the \
             file of --command-config, or use {key}=${{file:PATH:KEY}}"
        ));
    }
    Ok((key.to_owned(), value.to_owned()))
}

/// Whether `name://` is the name of a listener, as in `PLAINTEXT://HOST:PORT`. Kafka ignores such a prefix.
fn is_listener(name: &str) -> bool {
    let is_url_scheme = ["http", "https"].iter().any(|scheme| name.eq_ignore_ascii_case(scheme));
    !is_url_scheme && !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c))
}

/// Whether the text is a directory id, which follows the port in `--initial-controllers` of `kafka-storage.sh`.
/// It has 22 characters, so it can't be a port.
fn is_directory_id(text: &str) -> bool {
    text.len() == 22 && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
}

/// An entry in a list of addresses. It is `None` if empty, because scripts that join lists can leave a trailing comma.
pub type ListedAddress = Option<Address>;

pub(crate) fn listed_address(text: &str) -> Result<ListedAddress, InvalidValue> {
    if text.trim().is_empty() {
        Ok(None)
    } else {
        text.parse().map(Some)
    }
}

/// Parses `[ID@]HOST:PORT`.
impl FromStr for Address {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let text = text.trim();
        let address = without_listener(text)?;
        if address.contains(|c: char| c == ';' || c.is_whitespace()) {
            return Err(InvalidValue(
                "addresses must be separated by a comma, not by a blank or ;".to_owned(),
            ));
        }
        let (id, host_port) = split_node_id(address)?;
        if let Some((endpoint, directory)) = host_port.rsplit_once(':')
            && is_directory_id(directory)
        {
            let id = id.map_or_else(String::new, |id| format!("{id}@"));
            return Err(InvalidValue(format!(
                "'{address}' ends with the directory id {directory}. Use {id}{endpoint}"
            )));
        }
        let error = |reason: &str| InvalidValue(format!("'{text}' has {reason}. Use [ID@]HOST:PORT"));
        let missing_port = || error("no port");
        let (host, port) = host_port.rsplit_once(':').ok_or_else(missing_port)?;
        let host = match host.strip_prefix('[') {
            Some(inner) => inner.strip_suffix(']').ok_or_else(missing_port)?,
            None if host.contains(':') => {
                return Err(InvalidValue(format!(
                    "'{address}' needs brackets around the IPv6 address, as in [::1]:9092"
                )));
            }
            None => host,
        };
        let port = port.parse().ok().filter(|port| *port > 0);
        let port = port.ok_or_else(|| error("no port from 1 to 65535"))?;
        if !is_host(host) {
            return Err(error("no valid host name"));
        }
        Ok(Address {
            id,
            endpoint: Endpoint {
                host: host.to_ascii_lowercase(),
                port,
            },
        })
    }
}

/// Removes a prefix such as `PLAINTEXT://`, and rejects a URL.
fn without_listener(text: &str) -> Result<&str, InvalidValue> {
    match text.split_once("://") {
        None => Ok(text),
        Some((name, address)) if is_listener(name) => Ok(address),
        // The message omits the URL, because it can contain a password.
        Some(_) => Err(InvalidValue(
            "a URL is not the address of a node. Use [ID@]HOST:PORT".to_owned(),
        )),
    }
}

/// Splits `[ID@]HOST:PORT` into the node id and `HOST:PORT`.
fn split_node_id(text: &str) -> Result<(Option<NodeId>, &str), InvalidValue> {
    let Some((id, host_port)) = text.split_once('@') else {
        return Ok((None, text));
    };
    if id.contains(':') || host_port.contains('@') {
        // The message omits the text, because it can contain a password.
        return Err(InvalidValue(
            "an address can't contain a user or password. Use [ID@]HOST:PORT".to_owned(),
        ));
    }
    match node_id(id) {
        Some(id) => Ok((Some(id), host_port)),
        None => Err(InvalidValue(format!(
            "'{id}' in '{text}' is not a node id. Use ID@HOST:PORT"
        ))),
    }
}

fn is_host(host: &str) -> bool {
    !host.is_empty() && !host.contains(|c: char| c.is_whitespace() || c.is_control() || "/@[]".contains(c))
}

/// Merges duplicates. An id with two endpoints or an endpoint with two ids is an error.
pub(crate) fn merge_duplicates(addresses: &[Address]) -> Result<Vec<Address>, String> {
    let mut merged: Vec<Address> = Vec::new();
    let mut endpoint_by_id = BTreeMap::new();
    let mut index_by_endpoint = BTreeMap::new();
    for address in addresses {
        let Address { id, endpoint } = address;
        if let Some(id) = id
            && let Some(known_endpoint) = endpoint_by_id.insert(*id, endpoint)
            && known_endpoint != endpoint
        {
            return Err(format!("node {id} has two addresses, {known_endpoint} and {endpoint}"));
        }
        let index = *index_by_endpoint.entry(endpoint).or_insert(merged.len());
        let Some(known) = merged.get_mut(index) else {
            merged.push(address.clone());
            continue;
        };
        if let (Some(known_id), Some(id)) = (known.id, *id)
            && known_id != id
        {
            return Err(format!("{endpoint} is the address of two nodes, {known_id} and {id}"));
        }
        known.id = known.id.or(*id);
    }
    Ok(merged)
}

/// Parses `METRIC=NAME{LABEL=VALUE,…}`. Quotes around label values are optional.
pub(crate) fn metric_name(text: &str) -> Result<MetricName, InvalidValue> {
    let error = |reason: &str| {
        InvalidValue(format!(
            "'{text}' {reason}. Use zk-migration-state=migration_phase{{what=\"state\"}}"
        ))
    };
    let (gauge, series) = text.split_once('=').ok_or_else(|| error("has no '='"))?;
    let Some(gauge) = Gauge::ALL.into_iter().find(|known| gauge_id(*known) == gauge) else {
        return Err(InvalidValue(format!(
            "unknown metric '{gauge}'. Use one of {}",
            Gauge::ALL.map(gauge_id).join(", ")
        )));
    };
    let (name, labels) = match series.split_once('{') {
        None => (series, ""),
        Some((name, rest)) => (name, rest.strip_suffix('}').ok_or_else(|| error("has no closing }"))?),
    };
    if !is_prometheus_name(name) {
        return Err(error("has no metric name"));
    }
    let labels = labels.split(',').map(str::trim).filter(|text| !text.is_empty());
    let labels: Option<Vec<(String, String)>> = labels.map(parse_label).collect();
    let labels = labels.ok_or_else(|| error("has a label that is not LABEL=VALUE"))?;
    Ok(MetricName {
        gauge,
        name: name.to_owned(),
        labels,
    })
}

/// Whether the text can be the name of a metric or of a label.
fn is_prometheus_name(name: &str) -> bool {
    let has_valid_characters = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == ':');
    has_valid_characters && name.starts_with(|c: char| !c.is_ascii_digit())
}

/// Parses `LABEL=VALUE` or `LABEL="VALUE"`.
fn parse_label(text: &str) -> Option<(String, String)> {
    let (label, value) = text.split_once('=')?;
    let label = label.trim();
    let value = match value.strip_prefix('"') {
        Some(quoted) => quoted.strip_suffix('"')?,
        None => value,
    };
    if !is_prometheus_name(label) {
        return None;
    }
    Some((label.to_owned(), value.to_owned()))
}

/// Returns `zk-migration-state` for `ZkMigrationState`.
fn gauge_id(gauge: Gauge) -> String {
    let mut id = String::new();
    for c in gauge.bean().chars() {
        if c.is_ascii_uppercase() {
            id.push('-');
        }
        id.push(c.to_ascii_lowercase());
    }
    id.trim_start_matches('-').to_owned()
}

/// Suggests the known values that are most similar to `word`. Returns `None` if no value is similar enough.
pub(crate) fn did_you_mean<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> Option<String> {
    // A word that is ten times as long is never similar enough, and the comparison could take seconds.
    let known = known.filter(|known| word.len() <= 10 * known.len());
    let similarities = known.map(|known| (strsim::jaro(word, known), known));
    let mut similar: Vec<(f64, &str)> = similarities
        .filter(|(similarity, _)| *similarity > SIMILARITY_MIN)
        .collect();
    similar.sort_by(|(one, _), (other, _)| other.total_cmp(one));
    let similar: Vec<String> = similar
        .into_iter()
        .take(SUGGESTIONS_MAX)
        .map(|(_, known)| format!("'{known}'"))
        .collect();
    if similar.is_empty() {
        return None;
    }
    Some(format!("Did you mean {}?", similar.join(" or ")))
}

/// Joins the values as in `a, b or c`.
pub(crate) fn one_of(values: &[String]) -> String {
    match values {
        [first @ .., last] if !first.is_empty() => format!("{} or {last}", first.join(", ")),
        _ => values.concat(),
    }
}

/// A value of `--override`. It is empty for the word `none`.
#[derive(Debug, Clone)]
pub struct Override(pub Option<(String, String)>);

pub(crate) fn node_override(text: &str) -> Result<Override, InvalidValue> {
    match text.split_once('=') {
        None if text == "none" => Ok(Override(None)),
        Some((key, value)) if keys::is_secret(key) && !config_providers::is_reference(value) => Err(InvalidValue(
            format!("{key} is a secret, and every user on this host can read command lines. Set it in the file"),
        )),
        Some((key, value)) if !key.is_empty() => Ok(Override(Some((key.to_owned(), value.to_owned())))),
        _ => Err(InvalidValue("use KEY=VALUE, such as broker.id=5, or none".to_owned())),
    }
}
