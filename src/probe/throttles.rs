//! The settings that limit how fast replicas catch up (KIP-73). A throttle needs both a rate on a broker and a list of
//! replicas on a topic. `kafka-reassign-partitions.sh --throttle` sets both, and only `--verify` removes them.

use crate::kafka::model::{Configs, DEFAULT_CONFIG, STATIC_BROKER_CONFIG};

/// The names for one end of the replication, from `QuotaConfig.java`.
#[derive(Debug, Clone, Copy)]
pub struct Side {
    /// A setting of brokers, in bytes per second.
    pub rate: &'static str,
    /// A setting of topics: `*`, or a list of `PARTITION:BROKER`.
    pub replicas: &'static str,
}

pub const LEADER: Side = Side {
    rate: "leader.replication.throttled.rate",
    replicas: "leader.replication.throttled.replicas",
};
pub const FOLLOWER: Side = Side {
    rate: "follower.replication.throttled.rate",
    replicas: "follower.replication.throttled.replicas",
};

impl Side {
    /// Kafka ignores a rate in the properties file. Some releases hide the value like that of a password.
    pub(crate) fn is_limited(self, configs: &Configs) -> bool {
        let is_dynamic = |source| ![STATIC_BROKER_CONFIG, DEFAULT_CONFIG].contains(&source);
        configs.source(self.rate).is_some_and(is_dynamic) && self.limit(configs) != Some(i64::MAX.unsigned_abs())
    }

    pub(crate) fn limit(self, configs: &Configs) -> Option<u64> {
        configs.value(self.rate)?.parse().ok()
    }
}

pub(crate) fn has_rate(configs: &Configs) -> bool {
    LEADER.is_limited(configs) || FOLLOWER.is_limited(configs)
}
