//! The controllers find the brokers and ZooKeeper, and the brokers find the controllers.

use crate::checks::conditions::{AWAITS_MIGRATION, CONFIGURATION_REPORTED};
use crate::checks::manual_steps::{CONTROLLER_CONFIGURATION, MIGRATION_ZNODE, ZOOKEEPER_LOG};
use crate::checks::remedies::zookeeper::{zookeeper_login, zookeeper_shell};
use crate::checks::remedies::{Pace, Remedy, Targets};
use crate::checks::scope::Scope::{Controllers, Quorum};
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::facts::zookeeper::{CONTROLLERS_USE_ZOOKEEPER, MIGRATION_ZNODE_LEFT};
use crate::signals::configuration::INTER_BROKER_LISTENER_MATCHES;

pub(crate) const CONTROLLER_KNOWS_LISTENER: Check = check(Definition {
    id: "controller-knows-listener",
    scope: Controllers,
    assertion: INTER_BROKER_LISTENER_MATCHES.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have inter.broker.listener.name of the brokers",
    passed: "{node} has the same inter.broker.listener.name as the brokers",
    failed: "{node} has another inter.broker.listener.name{examples}",
    unknown: "can't read inter.broker.listener.name of {node}",
    because: "The controllers connect to the brokers through this listener.",
    source: "ClusterControlManager.java; observed on 3.9.1: the migration never begins",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    remedy: Remedy::new(
        "correct-listener",
        "Copy inter.broker.listener.name and its entry in listener.security.protocol.map from a broker to \
         {nodes}. Then {restart}. Otherwise, the controllers reject every \
         broker: Broker does not have the current inter.broker.listener.",
    )
    .stops(Pace::LeaderLast),
})
.when(&CONFIGURATION_REPORTED);

pub(crate) const CONNECT_TO_ZOOKEEPER: &str = "Give {controllers} every zookeeper.* property of the brokers, and their \
    login (-Djava.security.auth.login.config). Then {restart}.";

pub(crate) const CONTROLLERS_REACH_ZOOKEEPER: Check = check(Definition {
    id: "controllers-use-zookeeper",
    scope: Quorum,
    assertion: CONTROLLERS_USE_ZOOKEEPER.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "can write to ZooKeeper",
    passed: "the controllers can write to ZooKeeper",
    failed: "the controllers can't write to ZooKeeper",
    unknown: "can't tell whether the controllers can write to ZooKeeper",
    because: "Controllers that can't write to ZooKeeper never migrate the metadata.",
    source: "KRaftMigrationDriver.java: RecoverMigrationStateFromZKEvent; observed on 3.9.2: NoAuth",
    manual_steps: &[MIGRATION_ZNODE, ZOOKEEPER_LOG],
    remedy: Remedy::new("connect-controllers", CONNECT_TO_ZOOKEEPER).stops(Pace::LeaderLast).on(Targets::Controllers),
})
.optional()
.when(&AWAITS_MIGRATION);

pub(crate) const NO_MIGRATION_ZNODE: Check = check(Definition {
    id: "no-migration-znode",
    scope: Quorum,
    assertion: MIGRATION_ZNODE_LEFT.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "finds no progress of an earlier attempt in ZooKeeper",
    passed: "ZooKeeper has no /migration of an earlier attempt",
    failed: "/migration in ZooKeeper is left over from an earlier attempt",
    unknown: "can't tell whether /migration is left over from an earlier attempt",
    because: "New controllers would assume that the metadata has been migrated, and would never migrate it.",
    source: "KAFKA-17146, KAFKA-19480",
    manual_steps: &[MIGRATION_ZNODE],
    remedy: Remedy::new("delete-migration-znode", "Delete /migration with {command}.")
        .commands(|view, _| vec![zookeeper_shell(view, &["delete", "/migration"])])
        .cautions(|view, _| Vec::from_iter(zookeeper_login(view))),
})
.optional()
.never("Don't delete /controller, because it belongs to a running broker.");
