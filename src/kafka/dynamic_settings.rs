//! Settings of a broker from `kafka-configs.sh`, and whether a KRaft broker accepts them when it starts.
//!
//! A KRaft broker starts with its file, and then validates these settings like a change. If one of them fails, the
//! broker drops all of them (KAFKA-20890).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::kafka::server_properties::settings::without_listener;

pub const UNCLEAN_ELECTIONS: &str = "unclean.leader.election.enable";

/// Unlike brokers, a controller doesn't remove blanks from these values. It fails on the first one, and reads the
/// second one as false (`getTopicEffectiveMinIsr` and `uncleanLeaderElectionEnabledForTopic` of Kafka 3.9).
pub const READ_WITH_BLANKS: [&str; 2] = ["min.insync.replicas", UNCLEAN_ELECTIONS];

pub const CLEANER_THREADS: &str = "log.cleaner.threads";
/// Without a cleaner, Kafka doesn't validate [`CLEANER_THREADS`].
pub const CLEANER_ENABLE: &str = "log.cleaner.enable";
const NETWORK_THREADS: &str = "num.network.threads";

/// One change may at most double or halve these. The sources are `validateReconfiguration` of `DynamicThreadPool`,
/// `DataPlaneAcceptor`, `LogCleaner` and `DynamicRemoteLogConfig`, in Kafka 3.9 to 4.4.
pub const THREAD_COUNTS: [&str; 10] = [
    "num.io.threads",
    "num.replica.fetchers",
    "num.recovery.threads.per.data.dir",
    "background.threads",
    NETWORK_THREADS,
    CLEANER_THREADS,
    "remote.log.reader.threads",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.follower.thread.pool.size",
];

/// Only a ZooKeeper broker can advertise other listeners than those in its file (`DynamicListenerConfig`).
pub const LISTENERS: [&str; 3] = ["listeners", "advertised.listeners", "listener.security.protocol.map"];

/// A broker that drops these deletes records.
pub const RETENTION: [&str; 3] = ["log.retention.ms", "log.retention.bytes", "log.cleanup.policy"];

/// A change of one of these makes the broker compute the defaults of its topics again (`ServerTopicConfigSynonyms`, up to
/// Kafka 3.8). So does a setting that begins with `compression.`.
const OF_LOGS: [&str; 26] = [
    "log.cleaner.delete.retention.ms",
    "log.cleaner.max.compaction.lag.ms",
    "log.cleaner.min.cleanable.ratio",
    "log.cleaner.min.compaction.lag.ms",
    "log.cleanup.policy",
    "log.flush.interval.messages",
    "log.flush.interval.ms",
    "log.index.interval.bytes",
    "log.index.size.max.bytes",
    "log.local.retention.bytes",
    "log.local.retention.ms",
    "log.message.downconversion.enable",
    "log.message.timestamp.after.max.ms",
    "log.message.timestamp.before.max.ms",
    "log.message.timestamp.difference.max.ms",
    "log.message.timestamp.type",
    "log.preallocate",
    "log.retention.bytes",
    "log.retention.ms",
    "log.roll.jitter.ms",
    "log.roll.ms",
    "log.segment.bytes",
    "log.segment.delete.delay.ms",
    "message.max.bytes",
    "min.insync.replicas",
    "unclean.leader.election.enable",
];

pub(crate) fn is_of_logs(name: &str) -> bool {
    OF_LOGS.contains(&name) || name.starts_with("compression.")
}

/// A dynamic setting, read from the synonyms in `DescribeConfigs`. Secrets are left out, because Kafka hides their
/// values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DynamicSetting {
    pub name: String,
    /// The dynamic value for this broker, or else the dynamic value for all brokers.
    pub value: String,
    /// The value that the broker uses. `None` if it has none.
    pub applied: Option<String>,
    /// The value for all brokers.
    pub cluster_default: Option<String>,
    /// The value in the file with which the broker started, or else Kafka's default.
    pub at_start: Option<String>,
    /// The value of the line with this very name. `at_start` can be from a synonym with another unit. Since format 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_file: Option<String>,
}

impl DynamicSetting {
    /// A reference to a config provider counts as applied, because only the broker can resolve it.
    pub fn is_applied(&self) -> bool {
        self.value.contains("${") || is_same(&self.value, self.applied.as_deref().unwrap_or_default())
    }

    /// For a thread count that the broker can refuse at its start, the value that its file needs.
    pub fn threads_for_file(&self) -> Option<i64> {
        let of_listener = self.name.starts_with("listener.name.") && self.name.ends_with(NETWORK_THREADS);
        if !of_listener && !THREAD_COUNTS.contains(&self.name.as_str()) {
            return None;
        }
        let number = |text: Option<&str>| text?.trim().parse::<i32>().ok().map(i64::from);
        let threads = number(Some(&self.value)).or_else(|| number(self.applied.as_deref()))?;
        let cluster_default = number(self.cluster_default.as_deref());
        let is_accepted = |at_start: i64| starts_with_threads(at_start, cluster_default, threads);
        if is_accepted(number(self.at_start.as_deref())?) {
            return None;
        }
        // Kafka rounds down, so it accepts a cluster default of 2 after 5, but not 5 after 2.
        Some(if is_accepted(threads) { threads } else { threads + 1 })
    }

    /// A KRaft broker opens its listeners with the keystores of its file, which can be gone or expired.
    pub fn changes_login(&self) -> bool {
        let is_about_login = |name: &str| name.contains("ssl.") || name.contains("sasl.");
        without_listener(&self.name).is_some_and(is_about_login)
            && !is_same(&self.value, self.at_start.as_deref().unwrap_or_default())
    }

    pub fn changes_listeners(&self) -> bool {
        LISTENERS.contains(&self.name.as_str()) && !is_same(&self.value, self.at_start.as_deref().unwrap_or_default())
    }
}

/// The broker applies the cluster defaults and its own settings in an undefined order (`DynamicConfigPublisher.scala`).
fn starts_with_threads(at_start: i64, cluster_default: Option<i64>, threads: i64) -> bool {
    let may_change = |old: i64, new: i64| (old / 2..=old * 2).contains(&new);
    let intermediate = cluster_default.filter(|value| may_change(at_start, *value));
    may_change(at_start, threads) && intermediate.is_none_or(|value| may_change(value, threads))
}

/// Kafka reports the raw text of a dynamic value, but normalizes the applied one.
fn is_same(one: &str, other: &str) -> bool {
    let entries = |text: &str| -> BTreeSet<String> {
        let entries = text.split(',').map(str::trim).filter(|entry| !entry.is_empty());
        entries
            .map(|it| {
                it.parse::<f64>()
                    .map_or_else(|_| it.to_lowercase(), |number| number.to_string())
            })
            .collect()
    };
    one == other || entries(one) == entries(other)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn for_file(name: &str, at_start: i32, cluster_default: Option<i32>, value: i32) -> Option<i64> {
        let setting = DynamicSetting {
            name: name.to_owned(),
            value: value.to_string(),
            cluster_default: cluster_default.map(|value| value.to_string()),
            at_start: Some(at_start.to_string()),
            ..DynamicSetting::default()
        };
        setting.threads_for_file()
    }

    #[test]
    fn threads_may_double_or_halve() {
        let needed = [3, 4, 16, 17].map(|threads| for_file("num.io.threads", 8, None, threads));
        assert_eq!(needed, [Some(3), None, None, Some(17)]);
        assert_eq!(for_file("listener.name.out.num.network.threads", 3, None, 12), Some(12));
        assert_eq!(for_file("log.retention.ms", 1, None, 100), None);
    }

    #[test]
    fn cluster_default_can_come_first() {
        assert_eq!(for_file("num.io.threads", 8, Some(4), 16), Some(16));
        assert_eq!(for_file("num.io.threads", 8, Some(64), 16), None);
    }

    #[test]
    fn value_for_the_file_is_always_accepted() {
        for (at_start, value) in (1..20).flat_map(|at_start| (1..20).map(move |value| (at_start, value))) {
            for cluster_default in (1..20).map(Some).chain([None]) {
                let Some(needed) = for_file("num.io.threads", at_start, cluster_default, value) else {
                    continue;
                };
                let needed = i32::try_from(needed).expect("a small number");
                assert_eq!(for_file("num.io.threads", needed, cluster_default, value), None);
            }
        }
    }

    #[test]
    fn spelling_is_no_difference() {
        for (typed, parsed) in [
            ("TRUE", "true"),
            ("compact, delete", "compact,delete"),
            (" 1e6", "1000000.0"),
        ] {
            assert!(is_same(typed, parsed), "{typed}");
        }
        assert!(!is_same("compact,delete", "delete") && !is_same("4", ""));
    }
}
