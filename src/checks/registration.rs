//! A broker has only joined the migration once the controllers have registered it.

use crate::checks::conditions::{Condition, applies};
use crate::checks::lasting::REGISTRATION_OBSTACLES;
use crate::checks::manual_steps::{BROKERS, REPLICATION};
use crate::checks::question::Question;
use crate::checks::remedies::Remedy;
use crate::checks::scope::Scope::ExpectedBrokers;
use crate::checks::span::Span;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::facts::leader::FETCH_MAX;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::{BROKER_MODE, is_registered_in};
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, ZkMigrationState};
use crate::facts::{Measurement, Signal, broker_id, measured, signal};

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
    because: "A broker in migration mode serves its clients even if it never reaches a controller. With the same file, \
        every other broker would need another restart, too.",
    source: "RegisterBrokerRecord of the metadata log: IsMigratingZkBroker; observed on 3.9.2",
    manual_steps: &[REPLICATION, BROKERS],
    remedy: Remedy::new(
        "register-broker",
        "Check the addresses, TLS settings and login for the controllers in the file of {nodes}. On its host, {question} \
         tries them if you add --server-properties FILE. A broker that has just started needs some seconds to register.",
    )
    .refers_to(|node| Question::gate("restart").about_id(node)),
})
.when(&AWAITS_METADATA)
.symptom_of(REGISTRATION_OBSTACLES);

/// Before the metadata migration, a registration outlives its process. So it only counts while the broker fetches.
const IS_REGISTERED: Signal<bool> = signal("registration as a ZooKeeper broker", |view, subject| {
    let (log, leader, id) = (view.log()?, view.live_leader()?, broker_id(subject)?);
    if !leader.observed_within(id, FETCH_MAX) {
        let reason = "it isn't connected to them".to_owned();
        return Ok(Measurement::new(false, leader.evidence("Observers")).with_examples([reason]));
    }
    measured(is_registered_in(view, id, BrokerMode::Migration).is_proven(), log.evidence("RegisterBrokerRecord"))
});

/// Afterward, `no-fenced-broker` and `broker-follows-quorum` report the same.
static AWAITS_METADATA: Condition = applies(
    "to brokers in migration mode, before the metadata migration, if the metadata log was read",
    |view, node| {
        let is_in_migration = BROKER_MODE.satisfies(view, node, |mode| mode.value == BrokerMode::Migration).is_proven();
        let state = MIGRATION_STATE.read(view, Subject::Quorum);
        let is_before = state.is_ok_and(|state| state.upper_bound() == ZkMigrationState::PreMigration);
        measured(is_in_migration && is_before && view.log().is_ok(), None)
    },
);
