//! The ACLs and the passwords of the cluster survive the migration.

use crate::checks::conditions::{CONFIGURATION_REPORTED, Condition, applies};
use crate::checks::manual_steps::{BROKER_CONFIGURATION, CONTROLLER_CONFIGURATION};
use crate::checks::remedies::caution::Caution;
use crate::checks::remedies::config_changes::{ENCODER_SECRET, add_settings};
use crate::checks::remedies::{ConfigChange, Pace, Remedy};
use crate::checks::scope::Scope;
use crate::checks::scope::Scope::Controllers;
use crate::checks::span::Span;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::facts::migration_state::is_migrated;
use crate::facts::mode::ZK_MIGRATION_READY;
use crate::facts::period::{Period, possible_periods};
use crate::facts::subject::Subject;
use crate::facts::truth::all;
use crate::facts::view::ClusterView;
use crate::facts::{Measurement, Signal, measured, signal};
use crate::kafka::model::STATIC_BROKER_CONFIG;
use crate::kafka::server_properties::settings::{AUTHORIZER, STANDARD_AUTHORIZER};
use crate::probe::snapshot::{Configs, NodeId};
use crate::signals::configuration::{HAS_AUTHORIZER_OF_BROKERS, any_broker_has_authorizer, configs, dynamic_passwords};

pub(crate) const CONTROLLER_HAS_AUTHORIZER: Check = check(Definition {
    id: "controller-has-authorizer",
    scope: Controllers,
    span: Span::Between(Period::Preparation, Period::Kraft),
    assertion: HAS_AUTHORIZER_OF_BROKERS.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have an authorizer if the brokers have one",
    passed: "{node} has an authorizer if the brokers have one",
    failed: "{node} has no authorizer, but the brokers have one",
    unknown: "can't read authorizer.class.name of {node}",
    because: "From the metadata migration on, the controllers manage the ACLs, and decide who may change a topic.",
    source: "AclControlManager.java; KafkaConfig.scala",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    remedy: Remedy::new(
        "add-authorizer",
        "Set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users on \
         {nodes}. Then {restart}. Otherwise, every user can change topics once the metadata is migrated, and \
         no user can change ACLs (Security features are disabled).",
    )
    .config(add_authorizer)
    .stops(Pace::LeaderLast),
})
.when(&CONFIGURATION_REPORTED);

/// For health. Before the metadata migration, the brokers still enforce all ACLs.
pub(crate) static ACLS_ENFORCED: &[Check] = &[CONTROLLER_HAS_AUTHORIZER.outside_gate().when(&CONTROLLERS_DECIDE)];

static CONTROLLERS_DECIDE: Condition = Condition {
    allows_no_subjects: true,
    ..applies("to controllers that report their configuration, once they have the metadata", |view, subject| {
        all([
            measured(*possible_periods(view).end() >= Period::DualWrite, None),
            (CONFIGURATION_REPORTED.holds)(view, subject),
        ])
    })
};

/// Without the brokers' `super.users`, the controller would deny the requests of the other nodes.
fn add_authorizer(view: &ClusterView<'_>, controller: Subject) -> ConfigChange {
    let mut set = add_settings(view, controller).set;
    set.insert(AUTHORIZER, Some(STANDARD_AUTHORIZER.to_owned()));
    ConfigChange { set, ..ConfigChange::default() }
}

/// Health only warns, because a rolling restart that adds or removes the authorizer looks the same.
pub(crate) const BROKERS_HAVE_AUTHORIZER: Check = check(Definition {
    id: "brokers-have-authorizer",
    scope: Scope::Cluster,
    span: Span::Between(Period::DualWrite, Period::DualWrite),
    assertion: BROKERS_WITHOUT_AUTHORIZER.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has an authorizer on all brokers or on none",
    passed: "no broker lacks an authorizer that other brokers have",
    failed: "a broker has no authorizer{examples}, so every user can read and write its partitions",
    unknown: "can't read authorizer.class.name of the brokers",
    because: "KRaft needs another authorizer than ZooKeeper. Without the line, the broker starts and ignores all ACLs.",
    source: "KIP-801; observed on 3.9.2",
    manual_steps: &[BROKER_CONFIGURATION],
    remedy: Remedy::new(
        "restore-authorizer",
        "Set authorizer.class.name in the file of each such broker, and restart it after gate restart allows it. A KRaft \
         broker needs org.apache.kafka.metadata.authorizer.StandardAuthorizer.",
    ),
})
.optional();

const BROKERS_WITHOUT_AUTHORIZER: Signal<u64> = signal("number of brokers without an authorizer", |view, _| {
    let lacks_it =
        |id: &NodeId| configs(view, Subject::Broker(*id)).is_ok_and(|(it, _)| it.value(AUTHORIZER).is_none());
    let is_needed = any_broker_has_authorizer(view)?;
    let brokers = view.known_brokers.iter().copied().filter(|id| is_needed && lacks_it(id));
    Ok(Measurement::count(&brokers.map(Subject::Broker).collect::<Vec<_>>(), None))
});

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
    because: "The controllers take the encrypted text for the password. A KRaft broker then drops its dynamic settings.",
    source: "ZkMigrationClient.scala; observed on 3.9.1: Per-broker configs could not be applied",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    remedy: Remedy::new("add-encoder-secret", "Copy password.encoder.secret from a broker to {nodes}. Then {restart}.")
        .config(|_, _| ConfigChange { set: [(ENCODER_SECRET, None)].into_iter().collect(), ..ConfigChange::default() })
        .cautions(|view, _| Vec::from_iter(is_migrated(view).may_be().then(set_passwords_again)))
        .stops(Pace::LeaderLast),
})
.optional()
.when(&CONFIGURATION_REPORTED);

fn set_passwords_again() -> Caution {
    Caution::repair(
        "set-passwords-again",
        "Then set each dynamic password again, because KRaft has its encrypted text.",
    )
}

const HAS_SECRET: Signal<bool> =
    signal("password.encoder.secret, if a broker has dynamic passwords", |view, subject| {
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
    });
