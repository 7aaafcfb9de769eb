//! Conditions under which a check applies.

use crate::facts::brokers::{ANSWERS_AS_BROKER, BROKER_ON_ZOOKEEPER};
use crate::facts::cluster::CLUSTER_MATCH;
use crate::facts::leadership::LIVE_LEADER;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::BROKER_MODE;
use crate::facts::subject::Subject;
use crate::facts::truth::{all, any, not};
use crate::facts::values::{BrokerMode, ClusterMatch, Phase, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::is_readable;
use crate::facts::{SignalResult, measured};
use crate::probe::snapshot::{ErrorKind, Node, NodeId, NodeKind};
use crate::signals::configuration::configs;
use crate::signals::topics::TOPIC_COUNT;

#[derive(Debug, Clone, Copy)]
pub struct Condition {
    /// Follows `applies only`.
    pub text: &'static str,
    pub holds: fn(&ClusterView<'_>, Subject) -> SignalResult<bool>,
    /// If the condition is false, a check without subjects is skipped instead of unknown.
    pub allows_no_subjects: bool,
    /// Whether another check fails or is unknown whenever this condition is unknown. Then this check is skipped.
    pub is_reported_elsewhere: bool,
}

pub(crate) const fn applies(
    text: &'static str,
    holds: fn(&ClusterView<'_>, Subject) -> SignalResult<bool>,
) -> Condition {
    Condition { text, holds, allows_no_subjects: false, is_reported_elsewhere: false }
}

/// A registration is only left over once no broker runs on ZooKeeper.
pub(crate) static NO_BROKER_ON_ZOOKEEPER: Condition =
    applies("once no broker uses ZooKeeper", |view, subject| not(BROKER_ON_ZOOKEEPER.read(view, subject)));

/// Every table has a check that fails, or is unknown, for a broker that doesn't respond.
pub(crate) static BROKER_ANSWERS: Condition =
    applies("to brokers that respond", |view, subject| measured(ANSWERS_AS_BROKER.read(view, subject).is_ok(), None));

pub(crate) static BROKERS_DECLARED: Condition =
    applies("with --expect-brokers", |view, _| measured(view.declared.brokers.is_some(), None));

pub(crate) static BROKERS_AND_LEADER: Condition = Condition {
    // `quorum-has-leader` reports why the condition is unknown.
    is_reported_elsewhere: true,
    ..applies("if a broker is known and the controller quorum has a leader", |view, subject| {
        all([measured(!view.known_brokers.is_empty(), None), LIVE_LEADER.read(view, subject)])
    })
};

pub(crate) static CONTROLLERS_DECLARED: Condition =
    applies("with --expect-controllers", |view, _| measured(view.declared.controllers.is_some(), None));

/// A cluster that hasn't started the migration has no controllers.
pub(crate) static CONTROLLERS_EXPECTED: Condition = Condition {
    allows_no_subjects: true,
    ..applies("once a controller is running or a broker has joined the migration", |view, _| {
        measured(view.declared.controllers.is_some() || view.phase() != Phase::OnZookeeper, None)
    })
};

/// A recording can be older than the request for log directories. Then only `GlobalTopicCount` reveals hidden topics.
pub(crate) static TOPICS_COMPARED: Condition =
    applies("if the brokers or controllers report how many topics exist", |view, subject| {
        let is_asked = view.brokers().any(|node| !node.log_dirs.was_skipped());
        measured(is_asked || TOPIC_COUNT.read(view, subject).is_ok(), None)
    });

/// Also skips the check before a quorum exists, when there are no voters.
pub(crate) static CONTROLLERS_DECLARED_IF_ANY: Condition =
    Condition { allows_no_subjects: true, ..CONTROLLERS_DECLARED };

/// Brokers in `--expect-brokers` are checked individually, but an unidentified address might be another broker.
pub(crate) static BROKER_LIST_INCOMPLETE: Condition =
    applies("without --expect-brokers, or if an address in -b belongs to an unknown broker", |view, _| {
        let is_responding_broker = |node: &Node| node.node_kind == NodeKind::Broker && node.responds();
        let has_unknown = || view.index.unidentified.iter().any(|(node, _)| is_responding_broker(node));
        measured(view.declared.brokers.is_none() || has_unknown(), None)
    });

pub(crate) static CLUSTER_DECLARED: Condition =
    applies("with --expect-cluster-id", |view, _| measured(view.declared.cluster_id.is_some(), None));

/// Kafka before 3.7 doesn't report the configuration of a controller.
pub(crate) static CONFIGURATION_REPORTED: Condition = Condition {
    allows_no_subjects: true,
    ..applies("to controllers that report their configuration, if the quorum has a leader", |view, subject| {
        // `quorum-has-leader` reports a leader that is missing or unknown.
        let has_leader = LIVE_LEADER.truth(view, subject).is_proven();
        match reports_configuration(view, subject) {
            // A stage doesn't need DescribeConfigs, and the other questions report the missing permission.
            Err(failure) if failure.error.kind.is_access_denied() => measured(false, None),
            is_reported => all([measured(has_leader, None), is_reported]),
        }
    })
};

/// A missing permission or a lost response isn't a reason to skip a check.
pub(crate) fn reports_configuration(view: &ClusterView<'_>, node: Subject) -> SignalResult<bool> {
    let is_missing = |kind| matches!(kind, ErrorKind::NotListed | ErrorKind::NotAsked);
    match configs(view, node) {
        Ok((_, evidence)) => measured(true, evidence),
        // `controller-answers` reports a node that is down.
        Err(failure) if is_missing(failure.error.kind) || view.node(node).is_err() => measured(false, None),
        Err(failure) => Err(failure),
    }
}

/// Otherwise, the last offset of the quorum belongs to another log.
pub(crate) static USES_QUORUM: Condition = Condition {
    // `broker-answers` and `same-cluster` report why the condition is unknown.
    is_reported_elsewhere: true,
    ..applies("to KRaft brokers, if brokers and controllers belong to the same cluster", |view, subject| {
        all([
            BROKER_MODE.is(BrokerMode::Kraft).holds(view, subject),
            CLUSTER_MATCH.is(ClusterMatch::Same).holds(view, subject),
        ])
    })
};

pub(crate) static DUAL_WRITE_CHECKED: Condition = applies(
    "while a broker uses ZooKeeper and the metadata has been migrated, if ZooKeeper can be reached",
    |view, subject| {
        all([
            // `quorum-has-leader` reports a missing leader.
            measured(view.phase() != Phase::OnZookeeper && view.live_leader().is_ok(), None),
            BROKER_ON_ZOOKEEPER.read(view, subject),
            MIGRATION_STATE.is(ZkMigrationState::Migration).holds(view, subject),
            is_readable(view),
        ])
    },
);

/// A broker can't start without ZooKeeper, and gets no new partition leaders from the controllers.
pub(crate) static BROKER_NEEDS_ZOOKEEPER: Condition = applies("while a broker uses ZooKeeper", |view, subject| {
    // A broker that is down keeps its registration.
    let used_it = |id: &NodeId| view.mode(*id).last() == Some(BrokerMode::Migration);
    let uses_it = BROKER_ON_ZOOKEEPER.read(view, subject);
    if uses_it.is_err() && view.known_brokers.iter().any(used_it) { measured(true, None) } else { uses_it }
});

/// Before the metadata migration, brokers correctly follow the ZooKeeper controller.
pub(crate) static MIGRATED_AND_ON_ZOOKEEPER: Condition =
    applies("to brokers in migration mode, once the metadata has been migrated", |view, subject| {
        all([
            BROKER_MODE.is(BrokerMode::Migration).holds(view, subject),
            MIGRATION_STATE.at_least(ZkMigrationState::Migration).holds(view, subject),
        ])
    });

/// Afterwards, the controllers can't be set up again without going back.
pub(crate) static NO_BROKER_IN_MIGRATION: Condition =
    applies("before the first broker is in migration mode", |view, _| {
        let has_joined = |id: &NodeId| BROKER_MODE.at_least(BrokerMode::Migration).holds(view, Subject::Broker(*id));
        not(any(view.known_brokers.iter().map(has_joined)))
    });

pub(crate) static AWAITS_MIGRATION: Condition = applies("before the metadata has been migrated", |view, subject| {
    MIGRATION_STATE.at_most(ZkMigrationState::PreMigration).holds(view, subject)
});
