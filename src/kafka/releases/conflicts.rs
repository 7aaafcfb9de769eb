//! Settings that a release accepts alone, but refuses together (`KafkaConfig.validateValues` and the configurations of
//! the coordinators, Kafka 3.9 to 4.4). `rules/server_file/validity.rs` has the rules about listeners and roles that
//! all releases share.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use crate::kafka::releases::{Minor, Order, is_removed, orders};
use crate::kafka::server_properties::settings::{
    CONTROL_PLANE_LISTENER, CONTROLLER_LISTENERS, INTER_BROKER_LISTENER, Mode, Settings, TIERED_STORAGE,
};

const AUTO_JOIN: &str = "controller.quorum.auto.join.enable";
const CLEANER_BUFFER: (&str, i64) = ("log.cleaner.dedupe.buffer.size", 134_217_728);
const CLEANER_THREADS: (&str, i64) = ("log.cleaner.threads", 1);
const MIB: i64 = 1024 * 1024;

/// The generated table lacks these, because it takes three or more lines to break one of them.
const HEARTBEATS: [(Minor, Order); 3] = [
    (
        (4, 0),
        below(
            "group.consumer.heartbeat.interval.ms",
            "group.consumer.session.timeout.ms",
        ),
    ),
    (
        (4, 0),
        below("group.share.heartbeat.interval.ms", "group.share.session.timeout.ms"),
    ),
    (
        (4, 1),
        below(
            "group.streams.heartbeat.interval.ms",
            "group.streams.session.timeout.ms",
        ),
    ),
];

/// `LogConfig.validateBrokerLogConfigValues` has these. The generated table only knows `KafkaConfig`.
const COMPACTION_LAGS: Order = at_most(
    ("log.cleaner.min.compaction.lag.ms", 0),
    "log.cleaner.max.compaction.lag.ms",
);
const LOCAL_RETENTIONS: [Order; 2] = [
    at_most(("log.local.retention.bytes", -2), "log.retention.bytes"),
    at_most(("log.local.retention.ms", -2), "log.retention.ms"),
];

const fn at_most(low: (&'static str, i64), high: &'static str) -> Order {
    Order {
        low,
        high: (high, i64::MAX),
        gap: 0,
        off: -1,
    }
}

const fn below(heartbeat: &'static str, session: &'static str) -> Order {
    Order {
        low: (heartbeat, 5_000),
        high: (session, 45_000),
        gap: 1,
        off: i64::MIN,
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Conflict {
    pub(crate) name: &'static str,
    /// The text follows the name.
    pub(crate) clause: String,
    /// Whether the node starts without the line, and loses nothing.
    pub(crate) can_remove: bool,
}

pub(crate) fn conflicts(settings: &Settings, release: Minor) -> Vec<Conflict> {
    let of_tiers = LOCAL_RETENTIONS.iter().filter(|_| settings.is_true(TIERED_STORAGE));
    let of_logs = of_tiers
        .chain([&COMPACTION_LAGS])
        .filter(|_| settings.mode().is_broker());
    let mut conflicts: Vec<Conflict> = all_orders(release)
        .chain(of_logs)
        .filter_map(|it| disorder(settings, it))
        .collect();
    let mut add = |is_due: bool, name, clause: &str, can_remove| {
        conflicts.extend(is_due.then(|| Conflict {
            name,
            clause: clause.to_owned(),
            can_remove,
        }));
    };
    let mode = settings.mode();
    let between_brokers = settings.inter_broker_listener();
    let names_own_listener =
        settings.is_set(INTER_BROKER_LISTENER) && settings.controller_listeners().contains(&between_brokers);
    add(
        release >= (4, 0) && !mode.is_broker() && names_own_listener,
        INTER_BROKER_LISTENER,
        &format!("must be removed, because it is in {CONTROLLER_LISTENERS}"),
        true,
    );
    add(
        release >= (4, 2) && mode == Mode::KraftBroker && settings.is_true(AUTO_JOIN),
        AUTO_JOIN,
        "must be removed, because the node isn't a controller",
        true,
    );
    add(
        !is_removed(CONTROL_PLANE_LISTENER, release) && settings.is_control_plane(&between_brokers),
        CONTROL_PLANE_LISTENER,
        "must not be the listener between the brokers",
        false,
    );
    let threads = number(settings, CLEANER_THREADS).filter(|threads| *threads > 1);
    let share = number(settings, CLEANER_BUFFER)
        .zip(threads)
        .map(|(all, threads)| all / threads);
    add(
        share.is_some_and(|bytes| bytes <= MIB),
        CLEANER_BUFFER.0,
        "must be above 1 MiB for each of log.cleaner.threads",
        false,
    );
    conflicts
}

/// Whether a rule that is new after Kafka 3.9 reads this setting.
pub(super) fn is_compared(name: &str) -> bool {
    // A probe asks this for every line of every node.
    static NAMES: LazyLock<BTreeSet<&str>> = LazyLock::new(|| {
        let of_orders = all_orders(super::newest()).flat_map(|it| [it.low.0, it.high.0]);
        of_orders.chain([AUTO_JOIN]).collect()
    });
    NAMES.contains(name)
}

fn all_orders(release: Minor) -> impl Iterator<Item = &'static Order> {
    let heartbeats = HEARTBEATS.iter().filter(move |(since, _)| *since <= release);
    orders(release).chain(heartbeats.map(|(_, order)| order))
}

/// The value of a setting, or else its default. `None` if it is hidden or isn't a number.
pub(crate) fn number(settings: &Settings, (name, default): (&str, i64)) -> Option<i64> {
    if settings.has(name) {
        settings.value(name)?.parse().ok()
    } else {
        Some(default)
    }
}

fn disorder(settings: &Settings, order: &Order) -> Option<Conflict> {
    let low = number(settings, order.low)?;
    let high = number(settings, order.high)?;
    let relation = if order.gap > 0 { "be below" } else { "not be above" };
    (high > order.off && low.saturating_add(order.gap) > high).then(|| Conflict {
        name: order.low.0,
        clause: format!("is {low}, and must {relation} {}, which is {high}", order.high.0),
        can_remove: false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn release_refuses_settings_together() {
        let of_controller = "process.roles=controller controller.listener.names=C inter.broker.listener.name=C";
        let slow_heartbeat =
            "group.consumer.heartbeat.interval.ms=45000 group.consumer.max.heartbeat.interval.ms=45000";
        for (lines, first_release) in [
            (of_controller, Some((4, 0))),
            (slow_heartbeat, Some((4, 0))),
            (
                "process.roles=broker controller.quorum.auto.join.enable=true",
                Some((4, 2)),
            ),
            ("process.roles=controller controller.quorum.auto.join.enable=true", None),
            (
                "log.cleaner.threads=2 log.cleaner.dedupe.buffer.size=2097152",
                Some((3, 9)),
            ),
            ("control.plane.listener.name=PLAINTEXT", Some((3, 9))),
            (
                "log.cleaner.min.compaction.lag.ms=9 log.cleaner.max.compaction.lag.ms=8",
                Some((3, 9)),
            ),
            ("log.cleaner.min.compaction.lag.ms=9", None),
            (
                "remote.log.storage.system.enable=true log.local.retention.ms=9 log.retention.ms=8",
                Some((3, 9)),
            ),
            (
                "remote.log.storage.system.enable=true log.local.retention.ms=9 log.retention.ms=-1",
                None,
            ),
            ("log.local.retention.ms=9 log.retention.ms=8", None),
        ] {
            let values = lines.split(' ').filter_map(|line| line.split_once('='));
            let settings = Settings::of_values(values.map(|(name, value)| (name, Some(value))));
            let mut releases = [(3, 9), (4, 0), (4, 1), (4, 2), (4, 4)].into_iter();
            assert_eq!(
                releases.find(|it| !conflicts(&settings, *it).is_empty()),
                first_release,
                "{lines}"
            );
        }
    }
}
