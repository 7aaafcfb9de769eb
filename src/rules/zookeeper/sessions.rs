//! The sessions of the brokers in ZooKeeper, which they don't need to serve clients under KRaft controllers.

use crate::facts::control::is_controlled_by;
use crate::facts::mode::is_on_zookeeper;
use crate::facts::zookeeper::znodes;
use crate::probe::snapshot::DiscoveredVia;
use crate::rules::manual_steps::ZOOKEEPER_BROKERS;
use crate::rules::prelude::*;

pub(crate) const BROKER_HAS_SESSION: Check = check(Definition {
    id: "broker-has-session",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: IS_REGISTERED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "have a session in ZooKeeper",
    passed: "{node} has a session in ZooKeeper",
    failed: "{node} has no session in ZooKeeper, so it misses new settings and ACLs, and can't become the controller",
    unknown: "can't tell whether {node} has a session in ZooKeeper",
    because: "Only a broker with a session can become the controller, or get partitions from it. A \
        ZooKeeper that was restored refuses every client that knows a later transaction, until \
        that client restarts.",
    source: "KafkaController.scala; ZooKeeperServer.java: processConnectRequest; observed on 3.9.2",
    manual_steps: &[ZOOKEEPER_BROKERS],
    remedy: Remedy::new(
        "renew-session",
        "If that lasts for a minute, restart {nodes}{in_turn}. Keep the configuration.",
    )
    .cautions(|_, _| vec![check_connection()])
    .stops(Pace::InTurn)
    .cures(Waiver::Id("broker-has-session"))
    .when(When::NoCauseFound),
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&UNDER_CONTROLLERS);

fn check_connection() -> Caution {
    let template =
        "First check the connection from each of these hosts to ZooKeeper, because a broker can't start without it.";
    Caution::repair("check-connections", template)
}

/// The brokers restart together, because the first one with a session would take the others for dead, while they still
/// lead their partitions.
pub(crate) const RENEW_TOGETHER: Remedy = Remedy::new(
    "renew-sessions-together",
    "If that lasts for a minute, stop {nodes}. Then start all of them with the same configuration. \
     Their partitions are offline meanwhile.",
)
.cautions(|_, _| vec![check_connection()])
.pace(Pace::Together)
.when(When::NoCauseFound);

/// A broker that is the controller drops a broker without a session from all lists, which other checks report.
static UNDER_CONTROLLERS: Condition = applies(
    "to running brokers that use ZooKeeper, while the KRaft controllers are in charge",
    |view, subject| {
        measured(
            is_on_zookeeper(view, broker_id(subject)?).is_proven()
                && is_controlled_by(view, Control::Controllers).is_proven(),
            None,
        )
    },
);

const IS_REGISTERED: Signal<bool> = signal("entry in /brokers/ids", |view, subject| {
    let id = broker_id(subject)?;
    let node = view.node(subject)?;
    let (znodes, evidence) = znodes(view, "/brokers/ids")?;
    // ZooKeeper was read before the metadata log revealed the address of such a broker.
    let was_asked =
        !matches!(node.found, Some(DiscoveredVia::Log | DiscoveredVia::Zookeeper)) && node.own_id() == Some(id);
    match &znodes.brokers {
        Some(brokers) if was_asked => measured(brokers.contains_key(&id), evidence),
        _ => unknown(
            ErrorKind::NotAsked,
            "/brokers/ids wasn't read for this broker",
            evidence,
        ),
    }
});
