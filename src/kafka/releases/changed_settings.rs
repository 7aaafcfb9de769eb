//! Finds the settings of a node that must change before the node is upgraded to a new release.
//!
//! [`changes`] applies these rules, in this order, to each setting that isn't a default:
//!
//! 1. The target release refuses the value (`refusal`).
//! 2. The value names a class that the target release no longer has (`removed_class`).
//! 3. The upgrade removes the setting, and the node can't do without it (`removal`).
//! 4. The setting is an OAuth URL, for which Kafka 4.4 requires more settings (`token_check`), and Kafka 4.0 a Java
//!    property (`allowed_url`).
//!
//! Kafka hides the values of passwords, and of settings that the running release doesn't know. If the result depends on
//! such a value, the change has the effect [`Effect::Unreadable`].
//!
//! The tables in [`releases`] are generated from the classes of each release. The tables in this file have what the
//! classes don't reveal, such as the replacement of a removed setting. Extend them by hand for each new release.
//!
//! In this file, `name` is the full name of a setting, and `base` is the name without the prefix of a listener.

use crate::kafka::model::{Configs, DEFAULT_CONFIG};
use crate::kafka::releases::conflicts::{conflicts, is_compared};
use crate::kafka::releases::{self, ADDED, Minor, REFUSED, REMOVED, REMOVED_CLASSES, Refused};
use crate::kafka::security::user;
use crate::kafka::server_properties::settings::{Settings, split_prefix};

/// Removed settings that had an effect, and what replaces them.
static REPLACED: &[(&str, &[&str])] = &[
    ("delegation.token.master.key", &["delegation.token.secret.key"]),
    (
        "log.message.timestamp.difference.max.ms",
        &[
            "log.message.timestamp.before.max.ms",
            "log.message.timestamp.after.max.ms",
        ],
    ),
];

/// Removed parts of an address: the host, the port, and the setting that replaces both.
static ADDRESSES: [[&str; 3]; 2] = [
    ["host.name", "port", "listeners"],
    ["advertised.host.name", "advertised.port", "advertised.listeners"],
];

/// Removed quotas, and the dynamic ones that replace them.
static QUOTAS: [(&str, &str); 2] = [
    ("quota.producer.default", "producer_byte_rate"),
    ("quota.consumer.default", "consumer_byte_rate"),
];

/// Removed settings, or prefixes that end with a dot, that a node can do without. All others are reported.
static HARMLESS: &[&str] = &[
    "alter.config.policy.kraft.compatibility.enable",
    "auto.include.jmx.reporter",
    "broker.id.generation.enable",
    "control.plane.listener.name",
    "controlled.shutdown.",
    "eligible.leader.replicas.enable",
    "group.coordinator.new.enable",
    "group.share.enable",
    "group.share.max.groups",
    "inter.broker.protocol.version",
    "internal.",
    "leader.imbalance.per.broker.percentage",
    "log.message.downconversion.enable",
    "log.message.format.version",
    "metadata.log.segment.min.bytes",
    "offsets.commit.required.acks",
    "password.encoder.",
    "reserved.broker.max.id",
    "share.fetch.max.fetch.records",
    "zookeeper.",
];

/// Removed classes that haven't just moved to another package, and the classes that replace them.
static REPLACED_CLASSES: &[(&str, &str)] = &[
    (
        "kafka.security.auth.SimpleAclAuthorizer",
        "kafka.security.authorizer.AclAuthorizer",
    ),
    (
        "org.apache.kafka.common.security.auth.DefaultPrincipalBuilder",
        "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
    ),
    (
        "kafka.security.authorizer.AclAuthorizer",
        "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    ),
];

const JWKS_URL: &str = "sasl.oauthbearer.jwks.endpoint.url";
const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
/// Kafka 4 connects only to URLs in this Java property (`BrokerSecurityConfigs.java`).
const ALLOWED_URLS: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";
/// From 4.4 on, tokens need an expected value, or the permission to ignore it (`BrokerJwtValidator.java`,
/// CVE-2026-110952).
static TOKEN_CHECKS: [(&str, &str, &str); 2] = [
    (
        "sasl.oauthbearer.expected.audience",
        "sasl.oauthbearer.allow.unverified.audience",
        "<audience of your tokens>",
    ),
    (
        "sasl.oauthbearer.expected.issuer",
        "sasl.oauthbearer.allow.unverified.issuer",
        "<issuer of your tokens>",
    ),
];

pub const METRIC_REPORTERS: &str = "metric.reporters";
/// Kafka 3 adds this class without being told to (`auto.include.jmx.reporter`).
pub const JMX_REPORTER: &str = "org.apache.kafka.common.metrics.JmxReporter";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The node doesn't start.
    Refused,
    /// The setting no longer applies.
    Ignored,
    /// The node doesn't start unless a condition holds that kraft-check can't read from the node.
    Unreadable,
}

/// A setting that must change before the upgrade.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// The name as in the properties file, including the prefix of a listener.
    pub name: String,
    pub effect: Effect,
    /// What is wrong. The text begins with the name of the setting.
    pub message: String,
    /// The names and values to set. A value is `None` if a person must choose it.
    pub set: Vec<(String, Option<String>)>,
    /// The new name of the setting, which keeps its value.
    pub rename: Option<&'static str>,
    pub remove: bool,
}

impl Change {
    fn new(name: &str, effect: Effect, message: &str) -> Self {
        let message = format!("{name} {message}");
        Self {
            name: name.to_owned(),
            effect,
            message,
            set: Vec::new(),
            rename: None,
            remove: false,
        }
    }

    fn set(mut self, name: impl Into<String>, value: Option<String>) -> Self {
        self.set.push((name.into(), value));
        self
    }

    fn remove_setting(self) -> Self {
        Self { remove: true, ..self }
    }
}

/// Whether an upgrade from `running` to `target` brings the changes of `release`.
fn is_new_in_upgrade(release: Minor, running: Minor, target: Minor) -> bool {
    running < release && release <= target
}

/// What must change in the settings of a node before it is upgraded from `running` to `target`.
pub fn changes(configs: &Configs, running: Minor, target: Minor) -> Vec<Change> {
    let mut changes = Vec::new();
    for (name, value) in set_properties(configs) {
        let (prefix, base) = split_prefix(name);
        changes.extend(refusal(name, base, value, running, target));
        changes.extend(value.and_then(|value| removed_class(name, value, target)));
        if prefix.is_empty() {
            changes.extend(removal(base, value, configs, running, target));
        }
        if base == JWKS_URL && is_new_in_upgrade((4, 4), running, target) {
            for check in &TOKEN_CHECKS {
                changes.extend(token_check(name, prefix, check, configs));
            }
        }
        if [JWKS_URL, TOKEN_URL].contains(&base) && is_new_in_upgrade((4, 0), running, target) {
            changes.push(allowed_url(name, value));
        }
    }
    changes.extend(new_conflicts(configs, running, target));
    changes
}

/// The settings that only the target release refuses together.
fn new_conflicts(configs: &Configs, running: Minor, target: Minor) -> impl Iterator<Item = Change> {
    let settings = Settings::of_values(set_properties(configs));
    let known = conflicts(&settings, running);
    let new = conflicts(&settings, target)
        .into_iter()
        .filter(move |it| !known.contains(it));
    new.map(|it| Change {
        remove: it.can_remove,
        ..Change::new(it.name, Effect::Refused, &it.clause)
    })
}

/// Asks for the URL in [`ALLOWED_URLS`]. The Java property isn't among the settings that a node reports.
fn allowed_url(name: &str, url: Option<&str>) -> Change {
    let url = url.map_or_else(|| format!("<{name}>"), ToOwned::to_owned);
    let message = format!("needs -D{ALLOWED_URLS}={url} in KAFKA_OPTS");
    Change::new(name, Effect::Unreadable, &message)
}

/// The names and values of the settings that aren't defaults. A value that Kafka hides is `None`.
fn set_properties(configs: &Configs) -> impl Iterator<Item = (&str, Option<&str>)> {
    let properties = configs.properties.iter().zip(&configs.sources);
    let set = properties.filter(|(_, source)| **source != DEFAULT_CONFIG);
    set.map(|((name, value), _)| (name.as_str(), value.as_deref()))
}

pub fn is_set(configs: &Configs, name: &str) -> bool {
    configs.source(name).is_some_and(|source| source != DEFAULT_CONFIG)
}

/// The change for a value with which the target release doesn't start.
fn refusal(name: &str, base: &str, value: Option<&str>, running: Minor, target: Minor) -> Option<Change> {
    if releases::is_removed(base, target) {
        return None;
    }
    let Some(value) = value else {
        return hidden_value(name, base, running, target);
    };
    let reason = releases::refused(base, target)
        .iter()
        .find(|refused| refused.contains(value))?;
    let (message, corrected) = correction(*reason, value);
    let change = Change::new(name, Effect::Refused, &message);
    if *reason == Refused::Empty {
        Some(change.remove_setting())
    } else {
        Some(change.set(name, corrected))
    }
}

/// A hidden value only matters if the upgrade adds the setting, or adds a limit for its value.
fn hidden_value(name: &str, base: &str, running: Minor, target: Minor) -> Option<Change> {
    // `token_check` judges these settings, together with the URL that needs them.
    if TOKEN_CHECKS.iter().any(|(_, allowed, _)| *allowed == base) {
        return None;
    }
    let is_added = ADDED
        .iter()
        .any(|(since, added)| *added == base && is_new_in_upgrade(*since, running, target));
    let is_limited = REFUSED
        .iter()
        .any(|(since, limited, _)| *limited == base && is_new_in_upgrade(*since, running, target));
    if !is_added && !is_limited {
        return None;
    }
    let message = "has a hidden value, which the new release might refuse";
    Some(Change::new(name, Effect::Unreadable, message))
}

/// Returns what is wrong with the value, and the nearest value that the release accepts, if there is one.
pub(crate) fn correction(refused: Refused, value: &str) -> (String, Option<String>) {
    match refused {
        Refused::Outside(intervals) => number_correction(intervals, value),
        Refused::OtherThan(words) | Refused::OtherThanAnyCase(words) => (
            format!("is {value}, and must be one of {}", words.join(", ")),
            join_entries(list_entries(value).filter(|entry| words.contains(entry))),
        ),
        Refused::Words(words) => (
            format!("must not contain {}", words.join(", ")),
            join_entries(list_entries(value).filter(|entry| !words.contains(entry))),
        ),
        Refused::Empty => ("must not be empty".to_owned(), None),
        Refused::EmptyEntry => ("has an empty entry".to_owned(), join_entries(list_entries(value))),
        Refused::Repeated => ("has an entry twice".to_owned(), join_entries(distinct_entries(value))),
    }
}

/// Raises the number to the start of the next interval. Above the last interval, lowers it to the end of that interval.
fn number_correction(intervals: &[(f64, f64)], value: &str) -> (String, Option<String>) {
    let number = value.parse::<f64>().unwrap_or_default();
    let next_start = intervals.iter().map(|(low, _)| *low).find(|low| *low > number);
    let (bound, limit) = match next_start {
        Some(low) => (low, "at least"),
        None => (intervals.last().map_or(number, |(_, high)| *high), "at most"),
    };
    let message = format!("is {value}, and must be {limit} {bound}");
    (message, Some(bound.to_string()))
}

/// The trimmed entries of a comma-separated list, without the empty ones.
fn list_entries(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|entry| !entry.is_empty())
}

/// The first occurrence of each entry of a list.
fn distinct_entries(list: &str) -> impl Iterator<Item = &str> {
    list_entries(list)
        .enumerate()
        .filter(move |(index, entry)| list_entries(list).take(*index).all(|earlier| earlier != *entry))
        .map(|(_, entry)| entry)
}

/// Returns `None` instead of an empty list.
fn join_entries<'a>(entries: impl Iterator<Item = &'a str>) -> Option<String> {
    let list = entries.collect::<Vec<_>>().join(",");
    if list.is_empty() { None } else { Some(list) }
}

/// The change for the first class in the value that the target release no longer has.
pub(crate) fn removed_class(name: &str, value: &str, target: Minor) -> Option<Change> {
    let (_, class, moved) = value.split(',').map(str::trim).find_map(|entry| {
        REMOVED_CLASSES
            .iter()
            .find(|(since, class, _)| *since <= target && *class == entry)
    })?;
    let new_class = moved.or_else(|| replacing_class(class));
    let new_value = new_class.map(|new_class| value.replace(class, new_class));
    let message = format!("names {class}, which no longer exists");
    Some(Change::new(name, Effect::Refused, &message).set(name, new_value))
}

fn replacing_class(class: &str) -> Option<&'static str> {
    REPLACED_CLASSES
        .iter()
        .find(|(old, _)| *old == class)
        .map(|(_, new)| *new)
}

fn is_harmless(name: &str) -> bool {
    HARMLESS
        .iter()
        .any(|harmless| name == *harmless || harmless.ends_with('.') && name.starts_with(harmless))
}

/// The change for a setting that the upgrade removes. Returns `None` if the setting is harmless, or if its replacement
/// is already set.
fn removal(name: &str, value: Option<&str>, configs: &Configs, running: Minor, target: Minor) -> Option<Change> {
    let is_removed = REMOVED
        .iter()
        .any(|(since, removed)| *removed == name && is_new_in_upgrade(*since, running, target));
    if !is_removed || is_harmless(name) {
        return None;
    }
    let change = Change::new(name, Effect::Ignored, "no longer has an effect");
    if let Some(address) = ADDRESSES.iter().find(|address| address.contains(&name)) {
        return replace_address(change, address, configs);
    }
    if let Some((_, quota)) = QUOTAS.iter().find(|(removed, _)| *removed == name) {
        let message = format!("no longer has an effect, so first set {quota} for all clients with kafka-configs.sh");
        return Some(Change::new(name, Effect::Ignored, &message).remove_setting());
    }
    replace_setting(change, value, configs)
}

/// Turns a removed host and port into a listener. The advertised address falls back to `host.name` and `port`.
fn replace_address(change: Change, address: &[&str; 3], configs: &Configs) -> Option<Change> {
    let [host_setting, port_setting, listeners_setting] = *address;
    if is_set(configs, listeners_setting) {
        return None;
    }
    let host = explicit_value(configs, host_setting)
        .or_else(|| explicit_value(configs, "host.name"))
        .unwrap_or_default();
    let port = explicit_value(configs, port_setting)
        .or_else(|| explicit_value(configs, "port"))
        .unwrap_or("9092");
    let listener = format!("PLAINTEXT://{host}:{port}");
    Some(change.set(listeners_setting, Some(listener)).remove_setting())
}

/// The value of a setting, unless it is a default.
fn explicit_value<'a>(configs: &'a Configs, name: &str) -> Option<&'a str> {
    if is_set(configs, name) {
        configs.value(name)
    } else {
        None
    }
}

/// Gives the value of a removed setting to its replacements in [`REPLACED`], unless one of them is already set.
fn replace_setting(mut change: Change, value: Option<&str>, configs: &Configs) -> Option<Change> {
    let Some(&(_, replacements)) = REPLACED.iter().find(|(replaced, _)| *replaced == change.name) else {
        return Some(change.remove_setting());
    };
    if replacements.iter().any(|replacement| is_set(configs, replacement)) {
        return None;
    }
    if let [replacement] = replacements {
        change.rename = Some(*replacement);
        return Some(change);
    }
    for replacement in replacements {
        change = change.set(*replacement, value.map(ToOwned::to_owned));
    }
    Some(change.remove_setting())
}

/// Applies one row of [`TOKEN_CHECKS`] to the JWKS URL in the setting `name`, whose listener has this `prefix`.
fn token_check(
    name: &str,
    prefix: &str,
    (expected, allowed, placeholder): &(&str, &str, &str),
    configs: &Configs,
) -> Option<Change> {
    if name_in_use(configs, prefix, expected).is_some() {
        return None;
    }
    if let Some(allowed) = name_in_use(configs, prefix, allowed) {
        // Older releases hide the value of a setting that they don't know.
        let Some(value) = configs.value(&allowed) else {
            let message = "has a hidden value, and must be true";
            return Some(Change::new(&allowed, Effect::Unreadable, message));
        };
        if value == "true" {
            return None;
        }
    }
    let missing = format!("{prefix}{expected}");
    let change = Change::new(name, Effect::Refused, &format!("requires {missing}"));
    Some(change.set(missing, Some((*placeholder).to_owned())))
}

/// The name under which `base` is set: with the prefix of the listener, or else without it.
fn name_in_use(configs: &Configs, prefix: &str, base: &str) -> Option<String> {
    let names = [format!("{prefix}{base}"), base.to_owned()];
    names.into_iter().find(|name| is_set(configs, name))
}

/// The new value of `metric.reporters`, if the upgrade would lose [`JMX_REPORTER`], which Kafka 4 no longer adds.
/// Without that class, the node exports no metrics of `kafka.server` that end with `-metrics`.
pub fn reporters_with_jmx(configs: &Configs, running: Minor, target: Minor) -> Option<String> {
    // `reported` also returns an empty list, which replaces the default like any other list.
    let reporters = configs.reported(METRIC_REPORTERS)?;
    if !is_set(configs, METRIC_REPORTERS) {
        return None;
    }
    let loses_jmx = is_new_in_upgrade((4, 0), running, target)
        && !reporters.contains(JMX_REPORTER)
        && configs.value("auto.include.jmx.reporter") != Some("false");
    if !loses_jmx {
        return None;
    }
    join_entries(list_entries(reporters).chain([JMX_REPORTER]))
}

/// Settings whose values are classes, although their names don't say so.
const CLASS_LISTS: [&str; 5] = [
    METRIC_REPORTERS,
    "kafka.metrics.reporters",
    "security.providers",
    "group.consumer.assignors",
    "group.share.assignors",
];

fn names_classes(base: &str) -> bool {
    CLASS_LISTS.contains(&base) || base.split('.').any(|part| part.starts_with("class"))
}

pub fn is_from_kafka(class: &str) -> bool {
    class.starts_with("org.apache.kafka.") || class.starts_with("kafka.")
}

/// The classes in the settings that aren't part of Kafka.
pub fn plugins(configs: &Configs) -> impl Iterator<Item = &str> {
    let all = set_properties(configs).flat_map(|(name, value)| classes(name, value.unwrap_or_default()));
    all.filter(|class| !is_from_kafka(class))
}

/// Whether the value of the setting names classes. A setting with `class.path` lists files instead.
pub(crate) fn has_classes(name: &str) -> bool {
    names_classes(split_prefix(name).1) && !name.contains("class.path")
}

/// The classes that the value of this setting names.
pub(crate) fn classes<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    if !has_classes(name) {
        return Vec::new();
    }
    list_entries(value)
        .filter(|entry| !is_built_in_assignor(name, entry))
        .collect()
}

/// Besides classes, a list of assignors can contain the names of built-in assignors, which have no dot.
fn is_built_in_assignor(name: &str, entry: &str) -> bool {
    !entry.contains('.') && name.ends_with("assignors")
}

/// The name as a static string, if the tables know this setting. `name` must not have the prefix of a listener.
pub fn known_name(name: &str) -> Option<&'static str> {
    let tables = REFUSED
        .iter()
        .map(|(_, name, _)| *name)
        .chain(ADDED.iter().chain(REMOVED).map(|(_, name)| *name));
    let checks = TOKEN_CHECKS
        .iter()
        .flat_map(|(expected, allowed, _)| [*expected, *allowed]);
    let replacements = REPLACED.iter().flat_map(|(_, others)| others.iter().copied());
    let replacements = replacements.chain(ADDRESSES.iter().flatten().copied());
    let others = [
        JWKS_URL,
        TOKEN_URL,
        METRIC_REPORTERS,
        "authorizer.class.name",
        "principal.builder.class",
    ];
    tables
        .chain(checks)
        .chain(replacements)
        .chain(others)
        .find(|known| *known == name)
}

/// Whether a recording keeps the value. The values of other settings could be secrets of plugins.
pub(crate) fn needs_value(name: &str) -> bool {
    let (_, base) = split_prefix(name);
    names_classes(base) || known_name(base).is_some() || is_compared(base) || user::default(base).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kafka::model::STATIC_BROKER_CONFIG;

    fn configs(properties: &[(&str, Option<&str>)]) -> Configs {
        let own = |(name, value): &(&str, Option<&str>)| ((*name).to_owned(), value.map(ToOwned::to_owned));
        let sources = vec![STATIC_BROKER_CONFIG; properties.len()];
        Configs {
            id: 1,
            properties: properties.iter().map(own).collect(),
            sources,
            is_whole: true,
            ..Configs::default()
        }
    }

    /// The effects, and the new lines.
    fn judge(properties: &[(&str, Option<&str>)], running: Minor, target: Minor) -> Vec<(Effect, Vec<String>)> {
        let lines = |change: Change| {
            let set = change
                .set
                .iter()
                .map(|(name, value)| format!("{name}={}", value.as_deref().unwrap_or_default()));
            (change.effect, set.collect())
        };
        changes(&configs(properties), running, target)
            .into_iter()
            .map(lines)
            .collect()
    }

    #[test]
    fn every_removed_setting_is_harmless_or_replaced() {
        for (release, name) in REMOVED {
            let is_replaced = REPLACED.iter().any(|(replaced, _)| replaced == name)
                || ADDRESSES.iter().any(|address| address.contains(name))
                || QUOTAS.iter().any(|(removed, _)| removed == name);
            assert!(
                is_replaced != is_harmless(name),
                "{name} isn't in {release:?}: add it to REPLACED or to HARMLESS"
            );
        }
    }

    #[test]
    fn empty_entries_are_removed() {
        let lists = [
            ("log.dirs", Some("/a,/b,")),
            ("listener.name.tls.ssl.enabled.protocols", Some("TLSv1.3,")),
        ];
        let expected = ["log.dirs=/a,/b", "listener.name.tls.ssl.enabled.protocols=TLSv1.3"];
        let expected = expected.map(|line| (Effect::Refused, vec![line.to_owned()]));
        assert_eq!(judge(&lists, (4, 1), (4, 2)), expected);
        assert_eq!(judge(&lists, (3, 9), (4, 1)), []);
    }

    #[test]
    fn moved_classes_are_found_in_every_setting() {
        let name = "listener.name.oauth.oauthbearer.sasl.server.callback.handler.class";
        let class = "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler";
        let line = format!("{name}={}", class.replace("secured.", ""));
        assert_eq!(
            judge(&[(name, Some(class))], (3, 9), (4, 0)),
            [(Effect::Refused, vec![line])]
        );
        let authorizer = [("authorizer.class.name", Some("kafka.security.auth.SimpleAclAuthorizer"))];
        let line = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer".to_owned();
        assert_eq!(judge(&authorizer, (2, 8), (3, 9)), [(Effect::Refused, vec![line])]);
    }

    #[test]
    fn tokens_need_a_java_property_and_checks() {
        let prefix = "listener.name.oauth.oauthbearer.";
        let url = format!("{prefix}{JWKS_URL}");
        assert_eq!(judge(&[(&url, None)], (3, 9), (4, 0)), [(Effect::Unreadable, vec![])]);
        let missing = |name| {
            (
                Effect::Refused,
                vec![format!(
                    "{prefix}sasl.oauthbearer.expected.{name}=<{name} of your tokens>"
                )],
            )
        };
        assert_eq!(
            judge(&[(&url, None)], (4, 3), (4, 4)),
            [missing("audience"), missing("issuer")]
        );
        let [audience, issuer] = TOKEN_CHECKS.map(|(expected, ..)| expected);
        assert_eq!(
            judge(
                &[(&url, None), (audience, Some("a")), (issuer, Some("i"))],
                (4, 3),
                (4, 4)
            ),
            []
        );
        let allowed = [
            (JWKS_URL, Some("https://idp.example")),
            (TOKEN_CHECKS[0].1, Some("true")),
            (issuer, Some("i")),
        ];
        assert_eq!(judge(&allowed, (4, 3), (4, 4)), []);
    }

    #[test]
    fn old_addresses_become_listeners() {
        let old = [("port", Some("9095")), ("advertised.host.name", Some("b1.example"))];
        let lines = [
            "listeners=PLAINTEXT://:9095",
            "advertised.listeners=PLAINTEXT://b1.example:9095",
        ];
        assert_eq!(
            judge(&old, (2, 8), (3, 9)),
            lines.map(|line| (Effect::Ignored, vec![line.to_owned()]))
        );
        assert_eq!(
            judge(
                &[("port", Some("1")), ("listeners", Some("PLAINTEXT://:2"))],
                (2, 8),
                (3, 9)
            ),
            []
        );
    }

    #[test]
    fn metrics_reporters_need_jmx() {
        let own = configs(&[(METRIC_REPORTERS, Some("example.Reporter"))]);
        let line = Some(format!("example.Reporter,{JMX_REPORTER}"));
        assert_eq!(reporters_with_jmx(&own, (3, 9), (4, 0)), line);
        assert_eq!(reporters_with_jmx(&own, (4, 0), (4, 4)), None);
        let empty = configs(&[(METRIC_REPORTERS, Some(""))]);
        assert_eq!(
            reporters_with_jmx(&empty, (3, 9), (4, 0)),
            Some(JMX_REPORTER.to_owned())
        );
    }
}
