//! Whether the passwords in the dynamic settings of the brokers survive the migration.

use crate::facts::migration_state::is_migrated;
use crate::facts::mode::ZK_MIGRATION_READY;
use crate::kafka::model::STATIC_BROKER_CONFIG;
use crate::rules::manual_steps::CONTROLLER_CONFIGURATION;
use crate::rules::prelude::*;
use crate::rules::settings::changes::ENCODER_SECRET;
use crate::rules::settings::reported::{CONFIGURATION_REPORTED, configs, dynamic_passwords};

pub(crate) const CONTROLLER_HAS_SECRET: Check = check(Definition {
    id: "controller-has-secret",
    scope: Controllers,
    span: Span::Between(Period::Preparation, Period::DualWrite),
    assertion: HAS_SECRET.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have password.encoder.secret if they need it",
    passed: "{node} has password.encoder.secret, or doesn't need it",
    failed: "{node} has no password.encoder.secret, so it can't read the passwords in ZooKeeper",
    unknown: "can't tell whether {node} needs password.encoder.secret",
    because: "The controllers take the encrypted text for the password. A KRaft broker then drops \
        its dynamic settings.",
    source: "ZkMigrationClient.scala; observed on 3.9.1: Per-broker configs could not be applied",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    remedy: Remedy::new(
        "add-encoder-secret",
        "Copy password.encoder.secret from a broker to {nodes}. Then {restart}.",
    )
    .config(|_, _| ConfigChange {
        set: [(ENCODER_SECRET, None)].into_iter().collect(),
        ..ConfigChange::default()
    })
    .cautions(|view, _| Vec::from_iter(is_migrated(view).may_be().then(set_passwords_again)))
    .stops(Pace::LeaderLast),
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&CONFIGURATION_REPORTED);

fn set_passwords_again() -> Caution {
    Caution::repair(
        "set-passwords-again",
        "Then set each dynamic password again, because KRaft has its encrypted text.",
    )
}

const HAS_SECRET: Signal<bool> = signal(
    "password.encoder.secret, if a broker has dynamic passwords",
    |view, subject| {
        let (own, evidence) = configs(view, subject)?;
        let has_secret = |configs: &Configs| configs.source(ENCODER_SECRET) == Some(STATIC_BROKER_CONFIG);
        let uses_it = |broker| {
            configs(view, broker).is_ok_and(|(it, _)| has_secret(it)) && !dynamic_passwords(view, broker).is_empty()
        };
        let is_finalizing = ZK_MIGRATION_READY.truth(view, subject).is_ruled_out();
        measured(
            has_secret(own) || is_finalizing || !view.known_brokers.iter().copied().map(Subject::Broker).any(uses_it),
            evidence,
        )
    },
);
