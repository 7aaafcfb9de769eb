//! The settings of a node that keep records or keep users out, and the direction in which a change does harm that can't
//! be undone.
//!
//! The names, the defaults and the order of the units are from `ServerLogConfigs`, `CleanerConfig`, `ReplicationConfigs`,
//! `GroupCoordinatorConfig`, `TransactionStateManagerConfig`, `RemoteLogManagerConfig`, `KRaftConfigs`, `ServerConfigs`
//! and `ZkConfigs`. `tests/reviewed/changed-settings.txt` has the answer for every setting of Kafka.
//!
//! A setting that only decides how soon Kafka deletes what has already expired isn't listed, such as `log.segment.bytes`.

use std::fmt;

use crate::framework::loss::Loss;
use crate::kafka::model::DEFAULT_CONFIG;
use crate::kafka::server_properties::settings::{Mode, Settings, TIERED_STORAGE, ZOOKEEPER_ACLS, items};
use crate::probe::snapshot::Configs;

#[derive(Debug)]
pub(crate) struct Protection {
    /// The first of these lines that a file has counts. Each has the factor that converts its unit.
    names: &'static [(&'static str, i64)],
    /// The default of the last name.
    default: &'static str,
    /// The name of the same setting in a topic.
    of_topic: Option<&'static str>,
    weaker: Weaker,
    /// Whether a node in this mode applies the setting.
    applies: fn(Mode) -> bool,
    pub(crate) loss: Loss,
    /// What a weaker value does, as a clause.
    pub(crate) effect: &'static str,
}

#[derive(Debug, Clone, Copy)]
enum Weaker {
    /// A negative number means that there is no limit.
    Lower,
    /// The list has a word that it didn't have.
    AnotherWord,
    Becomes(&'static str),
}

const fn records(names: &'static [(&'static str, i64)], default: &'static str, effect: &'static str) -> Protection {
    Protection {
        names,
        default,
        of_topic: None,
        weaker: Weaker::Lower,
        applies: Mode::is_broker,
        loss: Loss::Data,
        effect,
    }
}

/// The active controller checks the requests of administrators.
const fn access(names: &'static [(&'static str, i64)], default: &'static str, effect: &'static str) -> Protection {
    Protection {
        weaker: Weaker::Becomes(default),
        applies: |mode| mode != Mode::KraftBroker,
        loss: Loss::Irreversible,
        ..records(names, default, effect)
    }
}

const DELETES: &str = "Kafka deletes records that it keeps now";
const COMPACTS: &str = "compaction deletes records that it keeps now";
const FORGETS_METADATA: &str = "Kafka deletes older parts of the metadata log";

pub(crate) static PROTECTIONS: [Protection; 18] = [
    records(
        &[
            ("log.retention.ms", 1),
            ("log.retention.minutes", 60_000),
            ("log.retention.hours", 3_600_000),
        ],
        "168",
        DELETES,
    )
    .of_topic("retention.ms"),
    records(&[("log.retention.bytes", 1)], "-1", DELETES).of_topic("retention.bytes"),
    records(&[("log.cleanup.policy", 1)], "delete", DELETES)
        .if_it(Weaker::AnotherWord)
        .of_topic("cleanup.policy"),
    records(&[("log.cleaner.enable", 1)], "true", COMPACTS).if_it(Weaker::Becomes("true")),
    records(&[("log.cleaner.min.compaction.lag.ms", 1)], "0", COMPACTS).of_topic("min.compaction.lag.ms"),
    records(&[("log.cleaner.delete.retention.ms", 1)], "86400000", COMPACTS).of_topic("delete.retention.ms"),
    records(
        &[("log.message.timestamp.type", 1)],
        "CreateTime",
        "Kafka deletes new records with an old timestamp at once",
    )
    .if_it(Weaker::Becomes("CreateTime"))
    .of_topic("message.timestamp.type"),
    records(
        &[(TIERED_STORAGE, 1)],
        "false",
        "clients can't read the records in tiered storage",
    )
    .if_it(Weaker::Becomes("false")),
    records(
        &[("min.insync.replicas", 1)],
        "1",
        "fewer failures can lose acknowledged records",
    )
    .of_topic("min.insync.replicas"),
    records(
        &[("unclean.leader.election.enable", 1)],
        "false",
        "an outdated replica can become the leader, and the others then delete their newer records",
    )
    .if_it(Weaker::Becomes("true"))
    .on(|_| true)
    .of_topic("unclean.leader.election.enable"),
    records(
        &[("offsets.retention.minutes", 1)],
        "10080",
        "Kafka deletes the offsets of idle consumer groups sooner",
    ),
    records(
        &[("transactional.id.expiration.ms", 1)],
        "604800000",
        "Kafka deletes the state of idle transactional producers sooner",
    ),
    records(&[("metadata.max.retention.ms", 1)], "604800000", FORGETS_METADATA).on(Mode::uses_quorum),
    records(&[("metadata.max.retention.bytes", 1)], "104857600", FORGETS_METADATA).on(Mode::uses_quorum),
    access(&[("delete.topic.enable", 1)], "true", "users can delete topics"),
    access(
        &[("create.topic.policy.class.name", 1)],
        "",
        "no policy checks new topics",
    ),
    access(
        &[("alter.config.policy.class.name", 1)],
        "",
        "no policy checks changes of settings",
    ),
    access(
        &[(ZOOKEEPER_ACLS, 1)],
        "false",
        "every client of ZooKeeper can read and change new znodes",
    )
    .on(Mode::uses_zookeeper),
];

/// The line that decides about a [`Protection`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Applied<'a> {
    pub(crate) name: &'static str,
    /// `None` if only the node can resolve the value.
    pub(crate) value: Option<&'a str>,
    pub(crate) is_default: bool,
    factor: i64,
}

/// A change of a [`Protection`] that does harm, or that can do harm if a value is unknown.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Weakening<'a> {
    pub(crate) protection: &'static Protection,
    pub(crate) before: Applied<'a>,
    pub(crate) after: Applied<'a>,
}

impl Weakening<'_> {
    /// Both values, for the code of an acceptance.
    pub(crate) fn key(&self) -> String {
        let [before, after] =
            [self.before, self.after].map(|it| format!("{}={}", it.name, it.value.unwrap_or_default()));
        format!("{before} {after}")
    }
}

impl Protection {
    const fn of_topic(self, name: &'static str) -> Self {
        Self {
            of_topic: Some(name),
            ..self
        }
    }

    const fn if_it(self, weaker: Weaker) -> Self {
        Self { weaker, ..self }
    }

    const fn on(self, applies: fn(Mode) -> bool) -> Self {
        Self { applies, ..self }
    }

    /// The names in the order of their precedence.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.names.iter().map(|(name, _)| *name)
    }

    /// The protection that a dynamic setting of a topic or a broker has.
    pub(crate) fn named(name: &str) -> Option<&'static Self> {
        let has_name = |it: &&Self| it.of_topic == Some(name) || it.names().any(|own| own == name);
        PROTECTIONS.iter().find(has_name)
    }

    /// Compares two dynamic values. `None` stands for the value of `broker`, and an unknown one can be weaker.
    pub(crate) fn is_weakened(&self, before: Option<&str>, after: Option<&str>, broker: Option<&Settings>) -> bool {
        let default = broker.and_then(|broker| self.applied(broker));
        let default = default.and_then(|it| Some((it.value?, it.factor)));
        let [before, after] = [before, after].map(|value| value.map(|value| (value, 1)).or(default));
        before
            .zip(after)
            .is_none_or(|(before, after)| self.weaker.holds(before, after))
    }

    fn applied<'a>(&self, settings: &'a Settings) -> Option<Applied<'a>> {
        let with_line = self.names.iter().find(|(name, _)| settings.has(name));
        let &(name, factor) = with_line.or(self.names.last())?;
        let line = settings.line(name);
        Some(Applied {
            name,
            value: line.map_or(Some(self.default), |line| line.value.as_deref()),
            is_default: line.is_none(),
            factor,
        })
    }

    fn weakening<'a>(&'static self, before: &'a Settings, after: &'a Settings) -> Option<Weakening<'a>> {
        let (before, after) = (self.applied(before)?, self.applied(after)?);
        let is_weaker = match before.value.zip(after.value) {
            Some((old, new)) => self.weaker.holds((old, before.factor), (new, after.factor)),
            None => true,
        };
        is_weaker.then_some(Weakening {
            protection: self,
            before,
            after,
        })
    }
}

/// The retention of a broker with these lines, in milliseconds. `None` if only the node can resolve it.
pub(crate) fn retention_ms(settings: &Settings) -> Option<i64> {
    let applied = Protection::named("log.retention.ms")?.applied(settings)?;
    limit((applied.value?, applied.factor))
}

/// The protections that a node reports with another value than the default of Kafka. It reports `log.retention.ms`
/// without a value, but with the source of the hours.
pub(crate) fn protecting_lines(configs: &Configs) -> Settings {
    let names = PROTECTIONS.iter().flat_map(Protection::names);
    let own = names.filter(|name| configs.source(name).is_some_and(|source| source != DEFAULT_CONFIG));
    let lines = own.map(|name| (name, configs.value(name)));
    Settings::of_values(lines.filter(|(name, value)| value.is_some() || !name.starts_with("log.retention.")))
}

pub(crate) fn weakenings<'a>(before: &'a Settings, after: &'a Settings) -> impl Iterator<Item = Weakening<'a>> {
    let applies = |it: &&Protection| (it.applies)(before.mode()) && (it.applies)(after.mode());
    PROTECTIONS
        .iter()
        .filter(applies)
        .filter_map(|it| it.weakening(before, after))
}

/// Compares the protections that a broker takes over from the controllers when it returns to ZooKeeper.
pub(crate) fn weaker_duties<'a>(
    controllers: &'a Settings,
    broker: &'a Settings,
) -> impl Iterator<Item = Weakening<'a>> {
    let changes_hands = |it: &&Protection| (it.applies)(Mode::Migration) && !(it.applies)(Mode::KraftBroker);
    PROTECTIONS
        .iter()
        .filter(changes_hands)
        .filter_map(|it| it.weakening(controllers, broker))
}

impl Weaker {
    /// Each value has the factor of its unit. A value that Kafka refuses isn't weaker, because the node doesn't start.
    fn holds(self, before: (&str, i64), after: (&str, i64)) -> bool {
        let (old, new) = (before.0.trim(), after.0.trim());
        match self {
            Self::Lower => limit(after).zip(limit(before)).is_some_and(|(new, old)| new < old),
            Self::AnotherWord => items(new).iter().any(|word| !items(old).contains(word)),
            Self::Becomes(value) => new.eq_ignore_ascii_case(value) && !old.eq_ignore_ascii_case(value),
        }
    }
}

fn limit((text, factor): (&str, i64)) -> Option<i64> {
    let number: i64 = text.trim().parse().ok()?;
    Some(if number < 0 {
        i64::MAX
    } else {
        number.saturating_mul(factor)
    })
}

impl Weakening<'_> {
    pub(crate) fn is_proven(&self) -> bool {
        self.before.value.is_some() && self.after.value.is_some()
    }
}

impl fmt::Display for Weakening<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { before, after, .. } = self;
        let effect = self.protection.effect;
        if self.is_proven() {
            write!(f, "{after} replaces {before}, so {effect}")
        } else {
            let name = after.name;
            write!(f, "only the node can resolve {name}, and with a weaker value, {effect}")
        }
    }
}

impl fmt::Display for Applied<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let default = if self.is_default { "the default " } else { "" };
        write!(f, "{default}{}={}", self.name, self.value.unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::probe::node::keeps_value;

    #[test]
    fn a_gate_keeps_every_default_of_a_topic() {
        let of_topics = PROTECTIONS.iter().filter(|it| it.of_topic.is_some());
        let lost: Vec<&str> = of_topics
            .flat_map(Protection::names)
            .filter(|name| !keeps_value(name))
            .collect();
        assert_eq!(lost, [""; 0]);
    }
}
