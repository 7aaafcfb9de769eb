//! What a new release makes of the settings of a node.
//!
//! [`releases`] has what the classes of each release tell. Here is what only people know: add it for a new release.

use crate::kafka::TargetRelease;
use crate::kafka::model::{Configs, DEFAULT_CONFIG};
use crate::kafka::releases::{self, ADDED, Minor, REFUSED, REMOVED, REMOVED_CLASSES, Refused};
use crate::kafka::server_properties::settings::split_prefix;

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

/// Removed settings, or their beginnings, that a node can do without. All others are reported.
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

/// What replaces a removed class that has no namesake.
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

/// A patch release that harms a cluster.
#[derive(Debug)]
pub struct Defect {
    minor: Minor,
    patch: u8,
    /// The first release without the defect.
    pub fixed: &'static str,
    pub effect: &'static str,
}

static DEFECTS: &[Defect] = &[
    Defect {
        minor: (4, 0),
        patch: 0,
        fixed: "4.0.1",
        effect: "old consumers can't join their group (KAFKA-19444), and a controller that was \
            formatted before 3.3 might not start",
    },
    Defect {
        minor: (4, 2),
        patch: 0,
        fixed: "4.2.1",
        effect: "transactions hang until all brokers are upgraded (KAFKA-20322)",
    },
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
    /// The node doesn't start unless something holds that no node reports.
    Unreadable,
}

/// A setting that must change before the upgrade.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// As in the properties file, also with the prefix of a listener.
    pub name: String,
    pub effect: Effect,
    /// Begins with the name.
    pub message: String,
    /// New lines. `None` if a person must choose the value.
    pub set: Vec<(String, Option<String>)>,
    /// The new name, with the same value.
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
}

/// What must change in the settings of a node before it gets the new release. `running` is its present one.
pub fn changes(configs: &Configs, running: Minor, target: Minor) -> Vec<Change> {
    let mut changes = Vec::new();
    for (name, value) in set_properties(configs) {
        let (prefix, base) = split_prefix(name);
        changes.extend(refusal(name, base, value, running, target));
        changes.extend(value.and_then(|value| removed_class(name, value, target)));
        if prefix.is_empty() {
            changes.extend(removal(base, value, configs, running, target));
        }
        if base == JWKS_URL && running < (4, 4) && target >= (4, 4) {
            changes.extend(
                TOKEN_CHECKS
                    .iter()
                    .filter_map(|check| token_check(name, prefix, check, configs)),
            );
        }
        if [JWKS_URL, TOKEN_URL].contains(&base) && running < (4, 0) && target >= (4, 0) {
            let url = value.map_or_else(|| format!("<{name}>"), ToOwned::to_owned);
            changes.push(Change::new(
                name,
                Effect::Unreadable,
                &format!("needs -D{ALLOWED_URLS}={url} in KAFKA_OPTS"),
            ));
        }
    }
    changes
}

/// The defect of this patch release. Without a patch release, that of the first one.
pub fn defect(release: TargetRelease) -> Option<&'static Defect> {
    let patch = release.patch.unwrap_or_default();
    DEFECTS
        .iter()
        .find(|defect| defect.minor == release.minor() && defect.patch == patch)
}

/// Names and values that aren't defaults. Kafka hides some values.
fn set_properties(configs: &Configs) -> impl Iterator<Item = (&str, Option<&str>)> {
    let properties = configs.properties.iter().zip(&configs.sources);
    let set = properties.filter(|(_, source)| **source != DEFAULT_CONFIG);
    set.map(|((name, value), _)| (name.as_str(), value.as_deref()))
}

pub fn is_set(configs: &Configs, name: &str) -> bool {
    configs.source(name).is_some_and(|source| source != DEFAULT_CONFIG)
}

fn refusal(name: &str, base: &str, value: Option<&str>, running: Minor, target: Minor) -> Option<Change> {
    let is_new = |since: Minor| since > running && since <= target;
    if releases::is_removed(base, target) {
        return None;
    }
    let Some(value) = value else {
        // Judged together with the setting that needs it.
        if TOKEN_CHECKS.iter().any(|(_, allowed, _)| *allowed == base) {
            return None;
        }
        let added = ADDED.iter().any(|(since, added)| *added == base && is_new(*since));
        let limited = REFUSED
            .iter()
            .any(|(since, limited, _)| *limited == base && is_new(*since));
        let message = "has a hidden value, which the new release might refuse";
        return (added || limited).then(|| Change::new(name, Effect::Unreadable, message));
    };
    let reason = releases::refused(base, target)
        .iter()
        .find(|refused| refused.contains(value))?;
    let (message, value) = correction(*reason, value);
    let change = Change::new(name, Effect::Refused, &message);
    Some(if *reason == Refused::Empty {
        Change { remove: true, ..change }
    } else {
        change.set(name, value)
    })
}

/// What is wrong with the value, and the nearest one that the release accepts.
pub(crate) fn correction(refused: Refused, value: &str) -> (String, Option<String>) {
    let entries = || value.split(',').map(str::trim).filter(|entry| !entry.is_empty());
    let keep = |is_kept: &dyn Fn(usize, &str) -> bool| {
        let kept = entries()
            .enumerate()
            .filter(|(index, entry)| is_kept(*index, entry))
            .map(|(_, entry)| entry);
        Some(kept.collect::<Vec<_>>().join(",")).filter(|value| !value.is_empty())
    };
    match refused {
        Refused::Outside(intervals) => {
            let number = value.parse::<f64>().unwrap_or_default();
            let higher = intervals.iter().map(|(low, _)| *low).find(|low| *low > number);
            let (bound, limit) = match higher {
                Some(low) => (low, "at least"),
                None => (intervals.last().map_or(number, |(_, high)| *high), "at most"),
            };
            (
                format!("is {value}, and must be {limit} {bound}"),
                Some(bound.to_string()),
            )
        }
        Refused::OtherThan(words) | Refused::OtherThanAnyCase(words) => (
            format!("is {value}, and must be one of {}", words.join(", ")),
            keep(&|_, entry| words.contains(&entry)),
        ),
        Refused::Words(words) => (
            format!("must not contain {}", words.join(", ")),
            keep(&|_, entry| !words.contains(&entry)),
        ),
        Refused::Empty => ("must not be empty".to_owned(), None),
        Refused::EmptyEntry => ("has an empty entry".to_owned(), keep(&|_, _| true)),
        Refused::Repeated => (
            "has an entry twice".to_owned(),
            keep(&|index, entry| entries().take(index).all(|it| it != entry)),
        ),
    }
}

pub(crate) fn removed_class(name: &str, value: &str, target: Minor) -> Option<Change> {
    let find = |entry: &str| {
        REMOVED_CLASSES
            .iter()
            .find(|(since, class, _)| *since <= target && *class == entry)
    };
    let (_, class, moved) = value.split(',').find_map(|entry| find(entry.trim()))?;
    let replaced = || {
        REPLACED_CLASSES
            .iter()
            .find(|(old, _)| old == class)
            .map(|(_, new)| *new)
    };
    let new = moved.or_else(replaced).map(|new| value.replace(class, new));
    Some(Change::new(name, Effect::Refused, &format!("names {class}, which no longer exists")).set(name, new))
}

fn is_harmless(name: &str) -> bool {
    HARMLESS
        .iter()
        .any(|harmless| name == *harmless || harmless.ends_with('.') && name.starts_with(harmless))
}

/// A setting that the release no longer has, unless the new names are already set.
fn removal(name: &str, value: Option<&str>, configs: &Configs, running: Minor, target: Minor) -> Option<Change> {
    REMOVED
        .iter()
        .find(|(since, removed)| *removed == name && *since > running && *since <= target)?;
    if is_harmless(name) {
        return None;
    }
    let change = Change::new(name, Effect::Ignored, "no longer has an effect");
    if let Some([host, port, new]) = ADDRESSES.iter().find(|address| address.contains(&name)) {
        let own = |name: &str| configs.value(name).filter(|_| is_set(configs, name));
        let host = own(host).or_else(|| own("host.name")).unwrap_or_default();
        let port = own(port).or_else(|| own("port")).unwrap_or("9092");
        let change = Change {
            remove: true,
            ..change.set(*new, Some(format!("PLAINTEXT://{host}:{port}")))
        };
        return (!is_set(configs, new)).then_some(change);
    }
    if let Some((_, quota)) = QUOTAS.iter().find(|(removed, _)| *removed == name) {
        let message = format!("no longer has an effect, so first set {quota} for all clients with kafka-configs.sh");
        return Some(Change {
            remove: true,
            ..Change::new(name, Effect::Ignored, &message)
        });
    }
    let others = REPLACED
        .iter()
        .find(|(replaced, _)| *replaced == name)
        .map_or(&[][..], |(_, others)| *others);
    if others.iter().any(|other| is_set(configs, other)) {
        return None;
    }
    Some(match others {
        [] => Change { remove: true, ..change },
        [other] => Change {
            rename: Some(other),
            ..change
        },
        others => {
            let set = others
                .iter()
                .map(|other| ((*other).to_owned(), value.map(ToOwned::to_owned)))
                .collect();
            Change {
                set,
                remove: true,
                ..change
            }
        }
    })
}

fn token_check(
    name: &str,
    prefix: &str,
    (expected, allowed, placeholder): &(&str, &str, &str),
    configs: &Configs,
) -> Option<Change> {
    let names = |base: &str| [format!("{prefix}{base}"), base.to_owned()];
    if names(expected).iter().any(|name| is_set(configs, name)) {
        return None;
    }
    let allowed = names(allowed).into_iter().find(|name| is_set(configs, name));
    match allowed.as_ref().map(|allowed| configs.value(allowed)) {
        Some(Some("true")) => None,
        // Older releases hide the value of a setting that they don't know.
        Some(None) => Some(Change::new(
            &allowed?,
            Effect::Unreadable,
            "has a hidden value, and must be true",
        )),
        _ => {
            let missing = format!("{prefix}{expected}");
            let change = Change::new(name, Effect::Refused, &format!("requires {missing}"));
            Some(change.set(missing, Some((*placeholder).to_owned())))
        }
    }
}

/// `metric.reporters` with the class that Kafka 4 no longer adds. Without it, the node exports no metrics of `kafka.server`
/// that end with `-metrics`.
pub fn reporters_with_jmx(configs: &Configs, running: Minor, target: Minor) -> Option<String> {
    // An empty list replaces the default, too.
    let reporters = configs
        .reported(METRIC_REPORTERS)
        .filter(|_| is_set(configs, METRIC_REPORTERS))?;
    let is_lost = running < (4, 0)
        && target >= (4, 0)
        && !reporters.contains(JMX_REPORTER)
        && configs.value("auto.include.jmx.reporter") != Some("false");
    let others = reporters
        .split(',')
        .map(str::trim)
        .filter(|reporter| !reporter.is_empty());
    is_lost.then(|| others.chain([JMX_REPORTER]).collect::<Vec<_>>().join(","))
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

/// The value of a setting with `class.path` is a list of files.
pub(crate) fn has_classes(name: &str) -> bool {
    names_classes(split_prefix(name).1) && !name.contains("class.path")
}

/// An assignor can also be the name of a built-in one.
pub(crate) fn classes<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    let is_class = |entry: &&str| entry.contains('.') || !entry.is_empty() && !name.ends_with("assignors");
    value
        .split(',')
        .map(str::trim)
        .filter(|_| has_classes(name))
        .filter(is_class)
        .collect()
}

/// The name as in the tables, for settings without the prefix of a listener.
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

/// Whether a recording keeps the value. Values of other settings could be secrets of plugins.
pub(crate) fn needs_value(name: &str) -> bool {
    let (_, base) = split_prefix(name);
    names_classes(base) || known_name(base).is_some()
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
