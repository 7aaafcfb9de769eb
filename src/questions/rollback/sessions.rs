//! Whether the brokers can elect a controller among themselves.

use crate::checks::conditions::{Condition, applies};
use crate::checks::manual_steps::ZOOKEEPER_BROKERS;
use crate::checks::scope::Scope::ExpectedBrokers;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::probe::snapshot::{DiscoveredVia, ErrorKind};
use crate::questions::rollback::signals::ROLLING_RESTART_POSSIBLE;
use crate::remedies::caution::When;
use crate::remedies::{Pace, Remedy};
use crate::signals::brokers::is_on_zookeeper;
use crate::signals::control::is_controlled_by;
use crate::signals::subject::Subject;
use crate::signals::values::Control;
use crate::signals::view::ClusterView;
use crate::signals::zookeeper::znodes;
use crate::signals::{Signal, broker_id, measured, signal, unknown};

pub(super) const BROKER_HAS_SESSION: Check = check(Definition {
    id: "broker-has-session",
    scope: ExpectedBrokers,
    assertion: IS_REGISTERED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "have a session in ZooKeeper",
    passed: "{node} has a session in ZooKeeper",
    failed: "{node} has no session in ZooKeeper, so it can't take over from the KRaft controllers",
    unknown: "can't tell whether {node} has a session in ZooKeeper",
    because: "Only a broker with a session can become the controller, or get partitions from it. A ZooKeeper that was \
        restored refuses every client that has seen later changes, until that client restarts.",
    source: "KafkaController.scala; ZooKeeperServer.java: processConnectRequest; observed on 3.9.2",
    manual_steps: &[ZOOKEEPER_BROKERS],
    remedy: Remedy::new(
        "renew-session",
        "Check the connection from {nodes} to ZooKeeper. If it works, {restart} without changing the configuration.",
    )
    .stops(Pace::InTurn)
    .when(When::NoCauseFound),
})
.optional()
.when(&NEEDS_SESSION)
.or_cheaper(lacks_working_controller, RENEW_TOGETHER);

/// The first broker with a session would take the others for dead, while they still lead their partitions.
const RENEW_TOGETHER: Remedy = Remedy::new(
    "renew-sessions-together",
    "Check the connection from {nodes} to ZooKeeper. If it works, stop all of these brokers, and then start them with \
     the same configuration. Their partitions are offline until a broker is the controller.",
)
.pace(Pace::Together)
.when(When::NoCauseFound);

fn lacks_working_controller(view: &ClusterView<'_>) -> bool {
    !ROLLING_RESTART_POSSIBLE.read(view, Subject::Quorum).is_ok_and(|is_possible| is_possible.value)
}

static NEEDS_SESSION: Condition =
    applies("to running brokers that use ZooKeeper, until one of them is the controller", |view, subject| {
        measured(is_on_zookeeper(view, broker_id(subject)?) && !is_controlled_by(view, Control::Broker), None)
    });

const IS_REGISTERED: Signal<bool> = signal("entry in /brokers/ids", |view, subject| {
    let (id, node) = (broker_id(subject)?, view.node(subject)?);
    let (znodes, evidence) = znodes(view, "/brokers/ids")?;
    // ZooKeeper was read before the metadata log revealed the address of such a broker.
    let was_asked = node.found != Some(DiscoveredVia::Log) && node.own_id() == Some(id);
    match znodes.brokers.as_ref().filter(|_| was_asked) {
        Some(brokers) => measured(brokers.contains_key(&id), evidence),
        None => unknown(ErrorKind::NotAsked, "/brokers/ids wasn't read for this broker", evidence),
    }
});
