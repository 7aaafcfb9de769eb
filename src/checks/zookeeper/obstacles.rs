//! What makes each new active controller stop writing to ZooKeeper. Then a restart doesn't help, but does the harm.

use crate::checks::bearing::Bearing;
use crate::checks::manual_steps::{
    ACLS_LISTED, MIGRATION_ZNODE, PARTITION_ZNODES, SUBSCRIPTIONS_LISTED, TO_BROKERS_LOG,
};
use crate::checks::notice::{Notice, warn};
use crate::checks::remedies::shared::GIVE_UP_CONTROLLERS;
use crate::checks::remedies::zookeeper::{CREATE_ZNODES, DELETE_UNSTORABLE, RESTORE_MIGRATION_ZNODES};
use crate::checks::scope::Scope::Quorum;
use crate::checks::span::Span;
use crate::checks::{Check, Definition, Failure, Severity, check, documentation};
use crate::facts::control::{MIGRATION_FORGOTTEN, can_refill_zookeeper};
use crate::facts::period::Period;
use crate::signals::content::{TOPICS_WITHOUT_ZNODES, UNSTORABLE, unstorable};

const DONT_RESTART: &str = "Don't restart the active controller before that, because the next one would write nothing \
    to ZooKeeper.";

pub(crate) const ZOOKEEPER_KNOWS_MIGRATION: Check = check(Definition {
    id: "zookeeper-knows-migration",
    scope: Quorum,
    span: Span::Always,
    assertion: MIGRATION_FORGOTTEN.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "has its metadata migration in ZooKeeper",
    passed: "nothing shows that ZooKeeper was restored or replaced",
    failed: "ZooKeeper was restored or replaced, or /migration was deleted, so it gets no more changes from the controllers",
    unknown: "can't tell whether ZooKeeper was restored or replaced",
    because: "The metadata log has the metadata migration, but /migration has no offset. Every active controller then \
        gives up writing to ZooKeeper, and no longer commands the brokers that use it.",
    source: "KRaftMigrationDriver.java: WaitForControllerQuorumEvent; observed on 3.9.2",
    manual_steps: &[MIGRATION_ZNODE, TO_BROKERS_LOG],
    remedy: GIVE_UP_CONTROLLERS,
})
.or_cheaper(can_refill_zookeeper, RESTORE_MIGRATION_ZNODES)
.never("Don't restart a broker before that, because it would take its topics from the old ZooKeeper.");

/// Where it closes a gate, waiting doesn't help.
pub(crate) const ZOOKEEPER_NOT_RESTORED: Check =
    Check { failure: Failure::Blocker(Severity::Critical), ..ZOOKEEPER_KNOWS_MIGRATION };

pub(crate) const ZOOKEEPER_CAN_STORE: Check = check(Definition {
    id: "zookeeper-can-store",
    scope: Quorum,
    span: Span::Between(Period::DualWrite, Period::DualWrite),
    assertion: UNSTORABLE.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has only metadata that ZooKeeper can store",
    passed: "ZooKeeper can store all ACLs and settings",
    failed: "ZooKeeper can't store some metadata{examples}, so it gets no more changes after an election",
    unknown: "can't tell whether ZooKeeper can store all ACLs and settings",
    because: "ZooKeeper can't store a subscription to client metrics, an ACL whose resource has a slash in its name, \
        or an ACL whose principal has no type. A new active controller tries it forever, and writes nothing else.",
    source: "KRaftMigrationZkWriter.java, ZkAclMigrationClient.scala; observed on 3.9.2",
    manual_steps: &[ACLS_LISTED, SUBSCRIPTIONS_LISTED],
    remedy: DELETE_UNSTORABLE,
})
.optional()
.never(DONT_RESTART);

pub(crate) const ZOOKEEPER_HAS_PARTITIONS: Check = check(Definition {
    id: "zookeeper-has-partitions",
    scope: Quorum,
    span: Span::Between(Period::DualWrite, Period::DualWrite),
    assertion: TOPICS_WITHOUT_ZNODES.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has a znode for each partition",
    passed: "ZooKeeper has a znode for each partition",
    failed: "ZooKeeper lacks the znodes of new partitions{examples}, so it gets no more changes after an election",
    unknown: "can't tell whether ZooKeeper has a znode for each partition",
    because: "A new active controller only updates the znodes of partitions, and never creates them. It tries that \
        forever, and writes nothing else.",
    source: "KAFKA-21142; observed on 3.9.2",
    manual_steps: &[PARTITION_ZNODES],
    remedy: CREATE_ZNODES,
})
.optional()
.never(DONT_RESTART);

/// For the answers that don't have the check.
pub(crate) const UNSTORABLE_METADATA: Notice = Notice {
    id: "unstorable-metadata",
    bearing: Bearing::Effect,
    find: |view, occasion| match unstorable(view) {
        Some([first, ..]) if !occasion.problems.contains(&ZOOKEEPER_CAN_STORE.id) => warn(format!(
            "ZooKeeper can't store {first}, so it gets no more changes after an election (kraft-check status)"
        )),
        _ => Vec::new(),
    },
    meaning: "ZooKeeper can't store an ACL or a subscription to client metrics. A new active controller then writes \
        nothing to ZooKeeper, so a rollback would lose all later changes.",
    manual_steps: &[ACLS_LISTED, SUBSCRIPTIONS_LISTED],
    advice: "Run kraft-check status, which prints the commands that delete it. If you finalize the migration now, you \
        can keep it.",
    documentation: documentation::MIGRATION,
};
