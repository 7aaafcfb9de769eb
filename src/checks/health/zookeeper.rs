//! ZooKeeper runs while a broker needs it, and gets the changes of the controllers.

use crate::checks::conditions::DUAL_WRITE_CHECKED;
use crate::checks::manual_steps::GAUGES;
use crate::checks::remedies::Remedy;
use crate::checks::scope::Scope::Quorum;
use crate::checks::shared::{DUAL_WRITE_WORKS, ZOOKEEPER_RUNS};
use crate::checks::span::Span;
use crate::checks::zookeeper::identity::{BROKERS_DEPEND_ON_IT, ZOOKEEPER_HAS_CLUSTER};
use crate::checks::zookeeper::obstacles::ZOOKEEPER_NOT_RESTORED;
use crate::checks::zookeeper::sessions::BROKER_HAS_SESSION;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::signals::deltas::ZK_WRITE_BEHIND_GROWS;
use crate::signals::topics::ZK_WRITE_BEHIND;

/// In records. On an idle cluster, the dual write to ZooKeeper lags by fewer than ten records.
/// Without ZooKeeper, the lag grows by two records per second.
const WRITE_BEHIND_MAX: u64 = 50;

const CHECK_ZOOKEEPER: &str = "Make sure that ZooKeeper is running, and that the active controller can reach it.";

const ZOOKEEPER_IS_BEHIND: &str = "Changes that are missing in ZooKeeper are lost if you roll back to ZooKeeper. Brokers \
    that still use ZooKeeper don't get them either.";

const KEEP_KRAFT: &str = "Don't roll back to ZooKeeper before ZkWriteBehindLag is 0.";

pub(super) static ZOOKEEPER: &[Check] = &[ZOOKEEPER_RUNS, ZOOKEEPER_HAS_CLUSTER.when(&BROKERS_DEPEND_ON_IT)];

pub(super) static DUAL_WRITE: &[Check] = &[
    ZOOKEEPER_NOT_RESTORED.when(&DUAL_WRITE_CHECKED),
    DUAL_WRITE_WORKS,
    BROKER_HAS_SESSION,
    ZOOKEEPER_KEEPS_UP,
    ZOOKEEPER_LAG_STEADY,
];

const ZOOKEEPER_KEEPS_UP: Check = check(Definition {
    id: "zookeeper-keeps-up",
    scope: Quorum,
    span: Span::Always,
    assertion: ZK_WRITE_BEHIND.at_most(WRITE_BEHIND_MAX),
    failure: Failure::Problem(Severity::Error),
    predicate: "keeps ZooKeeper up to date",
    passed: "ZooKeeper is up to date",
    failed: "ZooKeeper is {value} metadata records behind the controllers",
    unknown: "can't tell whether ZooKeeper is up to date",
    because: ZOOKEEPER_IS_BEHIND,
    source: "QuorumControllerMetrics.java: ZkWriteBehindLag, Kafka 3.6 to 3.9, of a leader with the flag",
    manual_steps: &[GAUGES],
    remedy: Remedy::new("check-zookeeper", CHECK_ZOOKEEPER),
})
.optional()
.never(KEEP_KRAFT);

const ZOOKEEPER_LAG_STEADY: Check = check(Definition {
    id: "zookeeper-lag-steady",
    scope: Quorum,
    span: Span::Always,
    assertion: ZK_WRITE_BEHIND_GROWS.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "isn't falling behind with writes to ZooKeeper",
    passed: "ZooKeeper isn't falling behind the controllers",
    failed: "ZooKeeper is falling further behind the controllers{examples}",
    unknown: "can't tell whether ZooKeeper is falling behind the controllers",
    because: ZOOKEEPER_IS_BEHIND,
    source: "QuorumControllerMetrics.java: ZkWriteBehindLag, Kafka 3.6 to 3.9, of a leader with the flag",
    manual_steps: &[GAUGES],
    remedy: Remedy::new("check-zookeeper", CHECK_ZOOKEEPER),
})
.optional()
.never(KEEP_KRAFT);
