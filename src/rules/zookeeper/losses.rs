//! What a rollback would lose, because ZooKeeper doesn't have it.

use crate::facts::control::{all_follow_quorum, must_give_up_controllers};
use crate::facts::mode::any_in_mode;
use crate::rules::content::{
    TOPICS_LACKING_IN_ZOOKEEPER, WRITES_GO_ON, have_writes_stopped, served_topics, with_zookeeper,
};
use crate::rules::manual_steps::{CONTROLLER_ZNODE, MIGRATION_ZNODE, STATUS, TOPIC_ZNODES, TOPICS};
use crate::rules::prelude::*;
use crate::rules::replicas::in_sync::UNDER_REPLICATED;
use crate::rules::replicas::reassignments::NO_REASSIGNMENT;
use crate::rules::zookeeper::differences::ZOOKEEPER_HAS_CONTENT;
use crate::rules::zookeeper::dual_write::{WAIT_FOR_ZOOKEEPER, ZOOKEEPER_GETS_CHANGES};
use crate::rules::zookeeper::lag::{BOTH_SIDES_READ, MISSING_IN_ZOOKEEPER, are_changes_at_stake, is_zookeeper_current};
use crate::rules::zookeeper::obstacles::{ZOOKEEPER_CAN_STORE, ZOOKEEPER_HAS_PARTITIONS, ZOOKEEPER_NOT_RESTORED};
use crate::rules::zookeeper::switch::{self, SAME_ACCESS_IN_ROLLBACK, SAME_RETENTION_IN_ROLLBACK};

pub(crate) const LATER_CHANGES_LOST: &str = "ZooKeeper got its last change at {since}. Later \
    changes of topics, settings, ACLs, quotas and partition leaders are lost.";

/// The other checks of this module need what this one requires.
pub(crate) const ZOOKEEPER_COMPARED: Check = check(Definition {
    id: "zookeeper-compared",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: BOTH_SIDES_READ.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "can be compared with ZooKeeper",
    passed: "the metadata log and ZooKeeper were both read",
    failed: "the metadata log wasn't compared with ZooKeeper",
    unknown: "can't tell what a rollback would lose",
    because: "A rollback keeps only what ZooKeeper has, and only the metadata log shows what it should have.",
    source: "KRaftMigrationDriver.java",
    manual_steps: &[MIGRATION_ZNODE, TOPIC_ZNODES],
    remedy: Remedy::new(
        "make-log-readable",
        "Make the metadata log and ZooKeeper readable. {question} shows what is wrong.",
    )
    .refers_to(|_| Question::status()),
})
.when(&CHANGES_AT_STAKE)
.acceptable(Risk::of_doubt(Loss::Data, LATER_CHANGES_LOST))
.protects(&[Change::ReturnsToZookeeper, Change::BrokersTakeOver])
.reads(Data::BothSides);

/// Replaces every repair that needs the controllers, once they must not take over again.
pub(crate) const SAVE_CHANGES: Remedy = Remedy::new(
    "save-changes",
    "Don't start or restart the controllers, because they would undo later changes. If you need \
     what ZooKeeper lacks, copy it while the brokers still serve it.",
)
.on(Targets::Nobody)
.when(When::TopicsNeeded);

// These failures block a rollback. In `status`, they are only problems, because the migration can continue.
const BLOCKS: Failure = Failure::Blocker(Severity::Error);

/// This risk can't be accepted, because the repair needs no more than the rollback does, and loses nothing.
pub(crate) const NOT_RESTORED: Check = ZOOKEEPER_NOT_RESTORED.when(&BROKERS_FOLLOW_QUORUM);

static BROKERS_FOLLOW_QUORUM: Condition =
    applies("while all running brokers follow the KRaft controllers", |view, _| {
        measured(all_follow_quorum(view).is_proven(), None)
    });

pub(crate) const CAN_STORE: Check = Check {
    failure: BLOCKS,
    ..ZOOKEEPER_CAN_STORE
}
.unless(must_give_up_controllers, SAVE_CHANGES)
.when(&ANY_COMPARISON)
.acceptable(Risk::of_failure(Loss::Data, "What ZooKeeper can't store is lost."))
.protects(&[Change::ReturnsToZookeeper, Change::BrokersTakeOver]);

pub(crate) const HAS_PARTITIONS: Check = Check {
    failure: BLOCKS,
    ..ZOOKEEPER_HAS_PARTITIONS
}
.when(&COMPARED)
.acceptable(Risk::of_failure(
    Loss::Data,
    "Partitions without a znode can lose their records.",
));

/// This check also fails during a large change, because an unconfirmed result would skip it.
pub(crate) const DUAL_WRITE_CONTINUES: Check = Check {
    failure: BLOCKS,
    assertion: WRITES_GO_ON.is(true),
    ..ZOOKEEPER_GETS_CHANGES
}
.unless(must_give_up_controllers, SAVE_CHANGES)
.when(&COMPARED)
.optional()
.acceptable(Risk::of_failure(Loss::Data, LATER_CHANGES_LOST));

pub(crate) const ZOOKEEPER_HAS_CHANGES: Check = check(Definition {
    id: "zookeeper-has-changes",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: MISSING_IN_ZOOKEEPER.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has written all changes to ZooKeeper",
    passed: "ZooKeeper has all metadata changes",
    failed: "ZooKeeper doesn't have the latest metadata changes yet[: {value}]",
    unknown: "can't tell whether ZooKeeper has all metadata changes",
    because: "Changes that ZooKeeper doesn't have are lost in a rollback, such as new topics.",
    source: "KRaftMigrationDriver.java; observed on 3.9.1",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE, STATUS],
    remedy: WAIT_FOR_ZOOKEEPER,
})
.when(&WRITES_CONTINUE)
.never("Don't stop the controllers before that, because new topics would be lost.");

pub(crate) const HAS_CONTENT: Check = ZOOKEEPER_HAS_CONTENT
    .unless(must_give_up_controllers, SAVE_CHANGES)
    .when(&switch::COMPARED)
    .acceptable(Risk::of_failure(
        Loss::Data,
        "Everything that the comparison lists as missing or different in ZooKeeper is lost.",
    ))
    .protects(&[Change::ReturnsToZookeeper, Change::BrokersTakeOver])
    .reads(Data::BothSides);

pub(crate) const NO_ACCESS_RETURNS: Check = SAME_ACCESS_IN_ROLLBACK.unless(must_give_up_controllers, SAVE_CHANGES);

pub(crate) const NO_RETENTION_RETURNS: Check =
    SAME_RETENTION_IN_ROLLBACK.unless(must_give_up_controllers, SAVE_CHANGES);

pub(crate) const HAS_TOPICS: Check = check(Definition {
    id: "zookeeper-has-topics",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: TOPICS_LACKING_IN_ZOOKEEPER.at_most(0),
    failure: BLOCKS,
    predicate: "has every topic of the brokers in ZooKeeper",
    passed: "ZooKeeper has every topic of the brokers",
    failed: "a rollback would lose topics that only the brokers have{examples}",
    unknown: "can't compare the topics of the brokers with ZooKeeper",
    because: "Running brokers keep serving a topic that never reached ZooKeeper, or that old \
        controllers have deleted there. The next controller doesn't know it.",
    source: "Metadata: Topics; observed on 3.9.2 after the controllers of an earlier attempt came back",
    manual_steps: &[TOPICS, TOPIC_ZNODES],
    remedy: Remedy::new(
        "copy-topics",
        "If you need these topics, copy their records while the brokers still serve them.",
    )
    .when(When::TopicsNeeded),
})
.when(&TOPICS_COMPARED)
.acceptable(Risk::of_failure(
    Loss::Data,
    "The topics that the comparison lists as missing in ZooKeeper are lost.",
));

/// If ZooKeeper has missed that a replica fell behind, that replica can become the leader.
pub(crate) const KNOWS_REPLICAS: Check = check(Definition {
    id: "zookeeper-knows-replicas",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: UNDER_REPLICATED.at_most(0),
    failure: BLOCKS,
    predicate: "has no replica that is out of sync",
    passed: "every replica is in sync, so each can become the leader",
    failed: "ZooKeeper might not know that some replicas are out of sync{examples}",
    unknown: "can't tell whether every replica is in sync",
    because: "After the rollback, the leaders come from the in-sync replicas in ZooKeeper. An \
        outdated replica that leads makes the others delete their newer records.",
    source: "KafkaController.scala; KRaftMigrationZkWriter.java",
    manual_steps: &[TOPICS],
    remedy: Remedy::new(
        "sync-replicas",
        "Get these replicas in sync first if you can. {question} shows what is wrong.",
    )
    .refers_to(|_| Question::status()),
})
.when(&ZOOKEEPER_MAY_BE_BEHIND)
.acceptable(Risk::of_both(
    Loss::Data,
    "These partitions can lose the records that were acknowledged after {since}.",
));

pub(crate) const NOTHING_IS_REASSIGNED: Check = NO_REASSIGNMENT.when(&COMPARED).acceptable(Risk::of_both(
    Loss::Data,
    "A reassignment doesn't continue on ZooKeeper, so its partitions keep the old and the new replicas.",
));

static CHANGES_AT_STAKE: Condition = applies(
    "while the KRaft controllers can have newer metadata than ZooKeeper",
    |view, _| measured(are_changes_at_stake(view), None),
);

static COMPARED: Condition = applies("if the metadata log and ZooKeeper can be compared", |view, _| {
    measured(is_compared(view), None)
});

static WRITES_CONTINUE: Condition = applies("while the controllers write to ZooKeeper", |view, _| {
    measured(is_compared(view) && !have_writes_stopped(view).is_proven(), None)
});

static ANY_COMPARISON: Condition = applies("if the metadata log and ZooKeeper can be compared", |view, _| {
    measured(is_compared(view) || with_zookeeper(view).is_ok(), None)
});

static TOPICS_COMPARED: Condition = applies(
    "if the brokers can have topics that the metadata log doesn't show",
    |view, _| measured(served_topics(view).is_ok(), None),
);

static ZOOKEEPER_MAY_BE_BEHIND: Condition = applies(
    "if KRaft brokers can have newer in-sync replicas than ZooKeeper",
    |view, _| {
        measured(
            any_in_mode(view, BrokerMode::Kraft).is_proven() && !is_zookeeper_current(view).is_proven(),
            None,
        )
    },
);

fn is_compared(view: &ClusterView<'_>) -> bool {
    are_changes_at_stake(view) && BOTH_SIDES_READ.read(view, Subject::Quorum).is_ok()
}
