//! The controllers have registered each broker in migration mode, and no such registration is left over.

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::leader::FETCH_MAX;
use crate::facts::migration_state::{MIGRATING_BROKERS, MIGRATION_STATE};
use crate::facts::mode::{BROKER_MODE, is_registered_in};
use crate::framework::cause::{Cause, CauseStatus, confirmed};
use crate::rules::brokers::members::finish_removal;
use crate::rules::brokers::protocol::PROTOCOL_FITS_CONTROLLERS;
use crate::rules::manual_steps::{BROKERS, REPLICATION, STATE, ZOOKEEPER_BROKERS};
use crate::rules::migration::connections::CONTROLLER_KNOWS_LISTENER;
use crate::rules::migration::joining::{BROKER_HAS_CONTROLLER_PROTOCOL, BROKER_HAS_VOTERS};
use crate::rules::prelude::*;

/// Why the controllers don't register a broker in migration mode.
pub(crate) const REGISTRATION_OBSTACLES: &[Check] = &[
    PROTOCOL_FITS_CONTROLLERS.outside_gate(),
    CONTROLLER_KNOWS_LISTENER.outside_gate(),
    BROKER_HAS_VOTERS,
    BROKER_HAS_CONTROLLER_PROTOCOL,
];

pub(crate) const BROKER_REGISTERED: Check = check(Definition {
    id: "broker-registered",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: IS_REGISTERED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "are registered with the controllers",
    passed: "{node} is registered with the controllers",
    failed: "{node} is in migration mode, but isn't registered with the controllers{examples}",
    unknown: "can't tell whether {node} is registered with the controllers",
    because: "A broker in migration mode serves its clients even if it never reaches a controller. \
        With the same file, every other broker would need another restart, too.",
    source: "RegisterBrokerRecord of the metadata log: IsMigratingZkBroker; observed on 3.9.2",
    manual_steps: &[REPLICATION, BROKERS],
    remedy: Remedy::new(
        "register-broker",
        "Check the addresses, TLS settings and login for the controllers in the file of {nodes}. \
         On its host, {question} tries them if you add --server-properties FILE. A broker that has \
         just started needs some seconds to register.",
    )
    .refers_to(|node| Question::gate("restart").about_id(node)),
})
.start_excuses(Excuse::Failure)
.when(&AWAITS_METADATA)
.symptom_of(REGISTRATION_OBSTACLES);

/// Before the metadata migration, a registration outlives its process. So it only counts while the broker fetches.
const IS_REGISTERED: Signal<bool> = signal("registration as a ZooKeeper broker", |view, subject| {
    let log = view.log()?;
    let leader = view.live_leader()?;
    let id = broker_id(subject)?;
    if !leader.observed_within(id, FETCH_MAX) {
        let reason = "it isn't connected to them".to_owned();
        return Ok(Measurement::new(false, leader.evidence("Observers")).with_examples([reason]));
    }
    measured(
        is_registered_in(view, id, BrokerMode::Migration).is_proven(),
        log.evidence("RegisterBrokerRecord"),
    )
});

/// After the metadata migration, `no-fenced-broker` and `broker-follows-quorum` report a missing registration.
static AWAITS_METADATA: Condition = applies(
    "to brokers in migration mode, before the metadata migration, if the metadata log was read",
    |view, node| {
        let is_in_migration = BROKER_MODE
            .satisfies(view, node, |mode| mode.value == BrokerMode::Migration)
            .is_proven();
        let state = MIGRATION_STATE.read(view, Subject::Quorum);
        let is_before = state.is_ok_and(|state| state.upper_bound() == ZkMigrationState::PreMigration);
        measured(is_in_migration && is_before && view.log().is_ok(), None)
    },
);

pub(crate) const NO_REGISTRATION_LEFT: Check = check(Definition {
    id: "no-registration-left",
    scope: Quorum,
    span: Span::SinceStage,
    assertion: MIGRATING_BROKERS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no registered ZooKeeper broker",
    passed: "no ZooKeeper broker is registered",
    failed: "a ZooKeeper broker is still registered{examples}",
    unknown: "can't tell whether a ZooKeeper broker is still registered",
    because: "The registration belongs to a broker that never ran KRaft. It might be down.",
    source: "RegisterBrokerRecord of the metadata log: IsMigratingZkBroker; \
        ControllerMetadataMetrics.java: MigratingZkBrokerCount, Kafka 3.6 to 3.9",
    manual_steps: &[STATE, ZOOKEEPER_BROKERS],
    remedy: Remedy::new("move-or-unregister", "Start the registered broker in KRaft mode.")
        .cautions(|_, _| vec![finish_removal("If you have removed this broker, follow {question}.")]),
})
.optional()
.when(&NO_BROKER_ON_ZOOKEEPER)
.causes(REGISTRATION_REMAINS)
.never(
    "Don't unregister a broker that is running or has replicas. Don't finalize the migration while \
     a ZooKeeper broker is registered.",
);

/// A registration is only left over once no broker runs on ZooKeeper.
pub(crate) static NO_BROKER_ON_ZOOKEEPER: Condition = applies("once no broker uses ZooKeeper", |view, subject| {
    not(BROKER_ON_ZOOKEEPER.read(view, subject))
});

pub(crate) static REGISTRATION_REMAINS: &[Cause] = &[
    Cause {
        text: "an expected broker is down that used ZooKeeper before",
        identified_by: "an expected broker doesn't respond",
        assess: |view, _| {
            let unknown_brokers = brokers(view, |mode| mode.is_none());
            if unknown_brokers.is_empty() {
                CauseStatus::RuledOut("every expected broker runs KRaft")
            } else {
                confirmed(brokers_that(
                    &unknown_brokers,
                    "is not responding",
                    "are not responding",
                ))
            }
        },
        driver_condition: None,
    },
    Cause {
        text: "a broker that is no longer in the cluster was never moved to KRaft",
        identified_by: "every expected broker runs KRaft, but a ZooKeeper broker is still registered",
        assess: |view, _| {
            if all_modes_known(view) {
                confirmed("a former broker was never moved to KRaft")
            } else {
                CauseStatus::Possible
            }
        },
        driver_condition: None,
    },
];

/// The brokers whose mode matches. Those missing in `--expect-brokers` count, because they also delay the metadata
/// migration.
pub(crate) fn brokers(view: &ClusterView<'_>, is_match: impl Fn(Option<BrokerMode>) -> bool) -> Vec<i32> {
    let subjects = Scope::KnownBrokers.resolve(view).into_iter();
    let matching = subjects.filter(|subject| is_match(BROKER_MODE.read(view, *subject).ok().map(|mode| mode.value)));
    matching
        .filter_map(|subject| {
            if let Subject::Broker(id) = subject {
                Some(id)
            } else {
                None
            }
        })
        .collect()
}

/// The brokers with the verb in the right number, such as `brokers 3 and 4 are down`.
pub(crate) fn brokers_that(ids: &[i32], singular: &str, plural: &str) -> String {
    let brokers: Vec<Subject> = ids.iter().copied().map(Subject::Broker).collect();
    format!("{} {}", list(&brokers), if ids.len() == 1 { singular } else { plural })
}

/// Whether the mode of every known broker is known.
pub(crate) fn all_modes_known(view: &ClusterView<'_>) -> bool {
    brokers(view, |mode| mode.is_none()).is_empty()
}
