//! The type and the range of each value, by the tables of the release that will start.

use crate::kafka::releases::changed_settings::{correction, removed_class};
use crate::kafka::releases::conflicts::{conflicts, number};
use crate::kafka::releases::metadata_version::level;
use crate::kafka::releases::{self, Minor, Refused};
use crate::kafka::security::mapping_rules::{MAPPING_RULES, MappingRules, Unmapped};
use crate::kafka::server_properties::settings::{
    AUTHORIZER, Line, Mode, PROTOCOL_VERSION, split_prefix, without_listener,
};
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::Flaw;
use crate::rules::server_file::other_nodes::of_controllers;

/// Kafka's tables allow lower values, but the node then doesn't start or loses its connections (observed on 3.9.2).
const MINIMUMS: [(&str, i64); 7] = [
    ("zookeeper.session.timeout.ms", 100),
    ("zookeeper.connection.timeout.ms", 100),
    ("initial.broker.registration.timeout.ms", 1_000),
    ("socket.request.max.bytes", 1_024),
    ("log.index.size.max.bytes", 12),
    ("max.connections", 1),
    ("offsets.commit.required.acks", -1),
];

/// The settings that only Java parses, when a listener opens. Each has a list of the values that every JVM supports.
const OF_JAVA: [(&str, &[&str]); 8] = [
    ("ssl.protocol", &["TLS", "TLSv1.2", "TLSv1.3"]),
    ("ssl.enabled.protocols", &["TLSv1.2", "TLSv1.3"]),
    ("ssl.cipher.suites", &[]),
    ("ssl.keymanager.algorithm", &["SunX509", "PKIX"]),
    ("ssl.trustmanager.algorithm", &["SunX509", "PKIX"]),
    ("ssl.secure.random.implementation", &["SHA1PRNG", "NativePRNG"]),
    ("ssl.endpoint.identification.algorithm", &["https", "HTTPS"]),
    ("sasl.kerberos.principal.to.local.rules", &["DEFAULT"]),
];

/// A rule for one line. It gets the name and the value of the setting.
type JudgeValue = fn(NextFile<'_, '_>, &str, &str) -> Option<Flaw>;

const RULES: [JudgeValue; 9] = [
    kind,
    range,
    single_name,
    class,
    version,
    minimum,
    without_range,
    of_java,
    mapping_rules,
];

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let lines = file
        .settings
        .lines
        .iter()
        .filter(|line| !releases::is_removed(setting(file, &line.name), file.release()));
    let judge = |line: &Line| {
        RULES
            .iter()
            .find_map(|rule| rule(file, &line.name, line.value.as_deref()?))
    };
    let conflicts = conflicts(file.settings, file.release()).into_iter().map(|it| Flaw {
        remove: Vec::from_iter(it.can_remove.then_some(it.name)),
        ..file.flaw(it.name, it.clause)
    });
    let heartbeat = hasty_heartbeat(file).or_else(|| late_heartbeat(file));
    let of_lines = lines.filter_map(judge).map(Flaw::of_value);
    of_lines.chain(conflicts).chain(heartbeat).collect()
}

/// The name of the setting in the tables of the release. Kafka only parses the lines of a listener that it uses
/// (`AbstractConfig.valuesWithPrefixOverride`).
fn setting<'a>(file: NextFile<'_, '_>, name: &'a str) -> &'a str {
    if file.settings.is_of_used_listener(name) {
        split_prefix(name).1
    } else {
        name
    }
}

/// Checks the type of the value. For a setting that the tables lack, such as a vendor's, the node reports the type.
fn kind(file: NextFile<'_, '_>, name: &str, value: &str) -> Option<Flaw> {
    let known = releases::limits(setting(file, name), file.release()).map(|(kind, _)| kind);
    let needed = releases::needed_type(known.or_else(|| Some(file.trial.reported(name)?.kind))?, value)?;
    Some(file.flaw(name, format!("must be {needed}")))
}

/// Releases before 3.9 accept more, so only their new values are judged.
fn range(file: NextFile<'_, '_>, name: &str, value: &str) -> Option<Flaw> {
    let release = file.release();
    let limits = releases::limits(setting(file, name), release).map(|(_, refused)| refused);
    let of_lists = releases::refused(setting(file, name), release)
        .iter()
        .filter(|it| !matches!(it, Refused::Outside(_)));
    let refused = limits
        .into_iter()
        .flatten()
        .chain(of_lists)
        .find(|refused| refused.contains(value))?;
    let (clause, nearest) = correction(*refused, value);
    let flaw = file.flaw(name, clause).set(name, nearest);
    Some(if release < (3, 9) { flaw.only_if_new() } else { flaw })
}

/// Java looks up the whole value, so a comma becomes a part of the name.
fn single_name(file: NextFile<'_, '_>, name: &str, value: &str) -> Option<Flaw> {
    let is_class = [".class", ".class.name"].iter().any(|end| name.ends_with(end));
    let is_algorithm = ["ssl.protocol", "manager.algorithm"]
        .iter()
        .any(|end| name.ends_with(end));
    let is_wrong = value.contains(',') || value.is_empty() && name != AUTHORIZER;
    let flaw = || Flaw {
        value: Some(value.to_owned()),
        ..file.flaw(name, "must be one name, without a comma")
    };
    ((is_class || is_algorithm) && is_wrong).then(|| flaw().only_if_new())
}

fn class(file: NextFile<'_, '_>, name: &str, value: &str) -> Option<Flaw> {
    let change = removed_class(name, value, file.release())?;
    Some(Flaw {
        clause: change.message,
        set: change.set,
        ..file.flaw(name, "")
    })
}

fn version(file: NextFile<'_, '_>, name: &str, value: &str) -> Option<Flaw> {
    let is_known = |minor: Minor| {
        minor <= file.release()
            && if minor < (3, 1) {
                matches!(minor, (0, 8..=11) | (1, 0..=1) | (2, 0..=8) | (3, 0))
            } else {
                level(value).is_some()
            }
    };
    let is_version = [PROTOCOL_VERSION, "log.message.format.version"].contains(&name) && !value.is_empty();
    let is_refused = is_version && !releases::minor(value).is_some_and(is_known);
    let (major, minor) = file.release();
    is_refused.then(|| file.flaw(name, format!("must be a release of Kafka up to {major}.{minor}")))
}

fn minimum(file: NextFile<'_, '_>, name: &str, value: &str) -> Option<Flaw> {
    let is_used = file.settings.mode().uses_zookeeper() || !name.starts_with("zookeeper.");
    let (_, minimum) = MINIMUMS
        .iter()
        .find(|(known, _)| *known == setting(file, name) && is_used)?;
    (value.parse::<i64>().ok()? < *minimum).then(|| file.flaw(name, format!("must be at least {minimum}")))
}

/// Kafka uses a number without a range unchecked. For example, a negative buffer size fails in every new connection.
fn without_range(file: NextFile<'_, '_>, name: &str, value: &str) -> Option<Flaw> {
    let number = value.parse::<i64>().ok()?;
    let (_, refused) = releases::limits(setting(file, name), file.release())?;
    // -1 usually means a default or no limit.
    let is_unusual = number < -1 || number == 0 && matches!(name.rsplit('.').next(), Some("bytes" | "size"));
    let is_unchecked = !refused.iter().any(|it| it.contains("-1000")) && !name.contains("retention");
    let flaw = || {
        file.flaw(
            name,
            format!("is {number}, which Kafka doesn't check before it uses the value"),
        )
        .doubt()
    };
    (is_unusual && is_unchecked).then(flaw)
}

fn of_java(file: NextFile<'_, '_>, name: &str, value: &str) -> Option<Flaw> {
    let (_, words) = OF_JAVA
        .iter()
        .find(|(known, _)| *known == without_listener(name).unwrap_or(name))?;
    let is_secured = file
        .settings
        .listeners()
        .iter()
        .any(|it| file.settings.protocol(&it.name) != Some("PLAINTEXT"));
    let is_unproved = is_secured && Refused::OtherThan(words).contains(value);
    is_unproved.then(|| file.flaw(name, "has a new value that only Java can check").doubt())
}

/// Kafka parses the rules for each listener with the protocol SSL that it opens or connects to.
fn mapping_rules(file: NextFile<'_, '_>, name: &str, value: &str) -> Option<Flaw> {
    let settings = file.settings;
    let own = settings.listeners().into_iter().map(|it| it.name);
    let mut listeners = own
        .chain(settings.controller_listeners())
        .chain([settings.inter_broker_listener()]);
    let uses_line = |it: String| settings.protocol(&it) == Some("SSL") && settings.name_for(&it, MAPPING_RULES) == name;
    if !name.ends_with(MAPPING_RULES) || !listeners.any(uses_line) {
        return None;
    }
    Some(match MappingRules::parse(value).err()? {
        Unmapped::Refused => file.flaw(name, "must have entries such as RULE:PATTERN/NAME/ or DEFAULT"),
        Unmapped::Unknown => file.flaw(name, "has a new value that only Java can check").doubt(),
    })
}

const HEARTBEAT_INTERVAL: (&str, i64) = ("broker.heartbeat.interval.ms", 2_000);
/// With 0, a broker never registers. With 5, it fails on a busy host.
const HEARTBEAT_INTERVAL_MIN: i64 = 10;

/// A broker drops a request to the controllers that it can't send within one interval.
fn hasty_heartbeat(file: NextFile<'_, '_>) -> Option<Flaw> {
    let registers = matches!(
        file.settings.mode(),
        Mode::Migration | Mode::KraftBroker | Mode::Combined
    );
    let interval = number(file.settings, HEARTBEAT_INTERVAL)?;
    let clause = format!("must be at least {HEARTBEAT_INTERVAL_MIN}, or the registration of the broker can time out");
    (registers && interval < HEARTBEAT_INTERVAL_MIN).then(|| file.flaw(HEARTBEAT_INTERVAL.0, clause))
}

/// The controllers fence a broker whose heartbeats come too late.
fn late_heartbeat(file: NextFile<'_, '_>) -> Option<Flaw> {
    let timeout: i64 = of_controllers(file, "broker.session.timeout.ms")?.parse().ok()?;
    let is_late = matches!(file.settings.mode(), Mode::Migration | Mode::KraftBroker)
        && number(file.settings, HEARTBEAT_INTERVAL)? >= timeout;
    is_late.then(|| {
        file.flaw(
            HEARTBEAT_INTERVAL.0,
            format!("must be below {timeout}, broker.session.timeout.ms of the controllers"),
        )
    })
}
