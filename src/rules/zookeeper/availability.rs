//! ZooKeeper runs while a broker needs it.

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::zookeeper::{ZOOKEEPER_REFUSES, znodes};
use crate::rules::documentation;
use crate::rules::manual_steps::ZOOKEEPER_BROKERS;
use crate::rules::prelude::*;

pub(crate) const ZOOKEEPER_RUNS: Check = check(Definition {
    id: "zookeeper-runs",
    scope: Cluster,
    span: Span::Always,
    assertion: ZOOKEEPER_REFUSES.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "has a running ZooKeeper",
    passed: "ZooKeeper doesn't refuse connections",
    failed: "ZooKeeper is down{examples}",
    unknown: "can't tell whether ZooKeeper is down",
    because: "A broker that uses ZooKeeper can't stop or start without it. It also gets no new \
        partition leaders from the controllers.",
    source: "KRaftMigrationDriver.java; observed on 3.9.1: the broker hangs for a minute, and then can't start",
    manual_steps: &[ZOOKEEPER_BROKERS],
    remedy: START_ZOOKEEPER,
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&BROKER_NEEDS_ZOOKEEPER);

pub(crate) const START_ZOOKEEPER: Remedy = Remedy::new(
    "start-zookeeper",
    "Start ZooKeeper before you restart a node. If ZooKeeper is running, set its address with --zookeeper.",
)
.kind(RemedyKind::StartZookeeper);

/// A broker can't start without ZooKeeper, and gets no new partition leaders from the controllers.
pub(crate) static BROKER_NEEDS_ZOOKEEPER: Condition = applies("while a broker uses ZooKeeper", |view, subject| {
    // A broker that is down keeps its registration.
    let used_it = |id: &NodeId| view.mode(*id).last() == Some(BrokerMode::Migration);
    let uses_it = BROKER_ON_ZOOKEEPER.read(view, subject);
    if uses_it.is_err() && view.known_brokers.iter().any(used_it) {
        measured(true, None)
    } else {
        uses_it
    }
});

/// `zookeeper-runs` without its condition. It also applies while no running broker uses ZooKeeper, as in a rollback or
/// after a power failure.
pub(crate) const ZOOKEEPER_NEEDED: Check = Check {
    when: None,
    ..ZOOKEEPER_RUNS
};

pub(crate) const ZOOKEEPER_SERVER_FAILS: Notice = Notice {
    id: "zookeeper-server-fails",
    bearing: Bearing::Effect,
    find: |view, _| {
        let read = znodes(view, "/cluster/id").into_iter();
        read.flat_map(|(znodes, _)| &znodes.failing_servers)
            .flat_map(|(server, error)| {
                warn(format!(
                    "the ZooKeeper server {server} doesn't respond ({}), although others do. Repair it before \
                        ZooKeeper loses its majority",
                    error.message
                ))
            })
            .collect()
    },
    meaning: "ZooKeeper works, but one of its servers doesn't respond to this host. If further servers fail, the \
        brokers get no new partition leaders, and the controllers can stop writing to ZooKeeper.",
    manual_steps: &[&ManualStep {
        command: "echo srvr | nc HOST 2181",
        shows: "A server that works reports its Mode.",
    }],
    advice: "Start or restart this server. If it works, check the firewall between this host and the server.",
    documentation: documentation::MIGRATION,
};
