//! The releases of the controllers. Kafka 4 has no ZooKeeper client, so it must not run before the migration is
//! finalized.

use crate::facts::migration_state::UNFINISHED_MIGRATION_OBSERVED;
use crate::facts::mode::{LAST_KNOWN_BROKER_MODE, mode_of};
use crate::facts::{api_versions_evidence, controller_id, generation};
use crate::probe::snapshot::Generation;
use crate::rules::manual_steps::{BROKER_APIS, KAFKA_VERSION, STATE};
use crate::rules::migration::flag::registered_flag;
use crate::rules::prelude::*;

pub(crate) const ZOOKEEPER_BESIDE_KAFKA_4: Check = guard(Danger {
    id: "zookeeper-beside-kafka-4",
    scope: KnownBrokers,
    conditions: &[
        LAST_KNOWN_BROKER_MODE.at_most(BrokerMode::Migration),
        KAFKA_4_CONTROLLER.is(true),
    ],
    message: "{node} still uses ZooKeeper and gets no more metadata, because a controller runs Kafka 4",
    because: "Kafka 4 doesn't support ZooKeeper brokers. Its controllers start without a warning, and ignore them.",
    source: "KIP-896, Kafka 4.0 upgrade notes; observed on 4.0.2: no broker serves topics that are \
        created afterwards",
    manual_steps: &[KAFKA_VERSION, BROKER_APIS],
    remedy: Remedy::new(
        "reinstall-kafka-3",
        "Stop all automation, and don't change any topic. Then install Kafka 3.9 on the \
         controllers again, so that {nodes} can get metadata.",
    ),
})
.start_excuses(Excuse::Doubt)
.never("Don't create, change or delete topics before that, because only a part of the cluster would know.");

pub const KAFKA_4_CONTROLLER: Signal<bool> = signal("any controller on Kafka 4", |view, _| {
    let mut controllers = view.probe.nodes_of(NodeKind::Controller);
    if let Some(node) = controllers.find(|node| generation(node) == Some(Generation::KraftOnly)) {
        return measured(true, api_versions_evidence(node, "ApiKeys"));
    }
    let results = view.known_controllers.iter().map(|id| runs_kafka_4(view, *id));
    let no_controller = unknown(ErrorKind::NoAddress, "no controller is known", None);
    results.reduce(Result::and).unwrap_or(no_controller)
});

pub(crate) fn runs_kafka_4(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    match (view.controller(id), registered_flag(view, id)) {
        (Ok(node), _) => measured(
            generation(node) == Some(Generation::KraftOnly),
            api_versions_evidence(node, "ApiKeys"),
        ),
        // Kafka 4 can't register with the migration flag, so such a registration proves an older release.
        (Err(_), Some(flag)) if flag.value => measured(false, flag.evidence),
        (Err(failure), _) => Err(failure),
    }
}

pub(crate) const KAFKA_4_BEFORE_THE_END: Check = guard(Danger {
    id: "kafka-4-before-the-end",
    scope: Controllers,
    conditions: &[RUNS_KAFKA_4.is(true), UNFINISHED_MIGRATION_OBSERVED.is(true)],
    message: "{node} runs Kafka 4, but the migration isn't finalized",
    because: "If a controller with Kafka 4 is elected, the migration ends at once, even if brokers \
        still use ZooKeeper.",
    source: "ActivationRecordsGenerator.java of 4.0; observed on 4.0.2",
    manual_steps: &[KAFKA_VERSION, STATE],
    remedy: Remedy::new(
        "downgrade-controllers",
        "Install the previous release of Kafka 3 on {nodes} again{in_turn}. Finalize the migration \
         before you upgrade to Kafka 4.",
    )
    .stops(Pace::InTurn),
})
.start_excuses(Excuse::Doubt)
.never("Don't upgrade another controller or restart the active controller before that.");

pub const RUNS_KAFKA_4: Signal<bool> = signal("controller on Kafka 4", |view, subject| {
    runs_kafka_4(view, controller_id(subject)?)
});

/// Reads the limit from the registrations. `None` if unknown: controllers only register from `metadata.version` 3.7 on.
pub(crate) fn upgrade_limit(view: &ClusterView<'_>) -> Option<UpgradeLimit> {
    let log = view.log().ok()?;
    if log.records.controllers.is_empty() {
        return None;
    }
    let controllers = log.records.controllers.iter();
    let controllers = controllers.map(|it| Some((Subject::Controller(it.id), it.metadata_version?.1)));
    // A broker in migration mode registers the version that it was configured with.
    let brokers = log
        .records
        .brokers
        .iter()
        .filter(|broker| mode_of(broker) == BrokerMode::Kraft);
    let brokers = brokers.map(|it| Some((Subject::Broker(it.id), it.metadata_version?.1)));
    let supported: Vec<(Subject, i16)> = controllers.chain(brokers).collect::<Option<_>>()?;
    let highest = supported.iter().map(|it| it.1).min()?;
    let newest = supported.iter().map(|it| it.1).max()?;
    let limits = supported.iter().filter(|it| it.1 == highest && highest < newest);
    Some(UpgradeLimit {
        current: log.metadata_version()?,
        highest,
        limited_by: limits.map(|it| it.0).collect(),
    })
}

/// How far `metadata.version` can be upgraded, by the registrations of all nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UpgradeLimit {
    pub current: i16,
    pub highest: i16,
    /// The nodes that support less than others. Empty if all support the same.
    pub limited_by: Vec<Subject>,
}
