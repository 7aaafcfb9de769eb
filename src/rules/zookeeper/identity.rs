//! ZooKeeper still has the cluster. Brokers keep serving their clients without it, so only their next start shows the
//! loss.

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::control::{can_refill_zookeeper, is_migration_forgotten};
use crate::facts::zookeeper::ZOOKEEPER_LOST_CLUSTER;
use crate::rules::manual_steps::{CLUSTER_ID_IN_ZOOKEEPER, CLUSTER_ID_ON_DISK};
use crate::rules::prelude::*;
use crate::rules::zookeeper::obstacles::RESTORE_MIGRATION_ZNODES;

pub(crate) const ZOOKEEPER_HAS_CLUSTER: Check = check(Definition {
    id: "zookeeper-has-cluster",
    scope: Cluster,
    span: Span::Always,
    assertion: ZOOKEEPER_LOST_CLUSTER.is(false),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "has its id in ZooKeeper",
    passed: "ZooKeeper has this cluster",
    failed: "ZooKeeper has lost this cluster, so no broker can start with it{examples}",
    unknown: "can't tell whether ZooKeeper has this cluster",
    because: "A broker exits at its start if ZooKeeper lacks the cluster id of its disk. Without \
        meta.properties, it would start, but in a cluster without topics.",
    source: "KafkaServer.scala: getOrGenerateClusterId; observed on 3.9.2: Invalid cluster.id",
    manual_steps: &[CLUSTER_ID_IN_ZOOKEEPER, CLUSTER_ID_ON_DISK],
    remedy: RESTORE_ZOOKEEPER,
})
.start_excuses(Excuse::Doubt)
.optional()
.unless(can_refill_zookeeper, RESTORE_MIGRATION_ZNODES)
.never("Don't delete or change meta.properties, because the brokers would then start without their topics.");

const RESTORE_ZOOKEEPER: Remedy = Remedy::new(
    "restore-zookeeper",
    "Restart no broker, and keep meta.properties. Restore the data of ZooKeeper from its former disk or from a backup.",
)
.kind(RemedyKind::Exclusive)
.on(Targets::Nobody)
.cautions(|_, _| {
    let template = "First make sure that zookeeper.connect has the right servers and path. If its \
        names lead to another ZooKeeper from this host, set --zookeeper.";
    vec![Caution::repair("check-zookeeper-address", template)]
});

/// During the dual write, `zookeeper-knows-migration` reports an empty ZooKeeper.
pub(crate) static BROKERS_DEPEND_ON_IT: Condition = applies(
    "while a broker might use ZooKeeper, unless the controllers have migrated its metadata",
    |view, _| {
        let is_needed = BROKER_ON_ZOOKEEPER.truth(view, Subject::Quorum).may_be();
        measured(is_needed && !is_migration_forgotten(view).is_proven(), None)
    },
);

pub(crate) static STARTS_WITH_ZOOKEEPER: Condition = applies("to brokers that might use ZooKeeper", |view, node| {
    let may_use_it = matches!(node, Subject::Broker(id) if view.mode(id).last() != Some(BrokerMode::Kraft));
    measured(may_use_it, None)
});
