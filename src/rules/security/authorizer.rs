//! Whether the ACLs of the cluster are still enforced after the migration.

use crate::facts::mode::BROKER_MODE;
use crate::facts::period::possible_periods;
use crate::kafka::server_properties::settings::{AUTHORIZER, STANDARD_AUTHORIZER};
use crate::rules::manual_steps::{BROKER_CONFIGURATION, CONTROLLER_CONFIGURATION};
use crate::rules::prelude::*;
use crate::rules::security::rights::CONTROLLERS_ADMIT_USER;
use crate::rules::settings::controllers::add_settings;
use crate::rules::settings::reported::{CONFIGURATION_REPORTED, configs};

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
        "Set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and \
         super.users on {nodes}. Then {restart}. Otherwise, every user can change topics once the \
         metadata is migrated, and no user can change ACLs (Security features are disabled).",
    )
    .config(add_authorizer)
    .stops(Pace::LeaderLast),
})
.start_excuses(Excuse::Doubt)
.when(&CONFIGURATION_REPORTED)
.protects(&[Change::BeginsMigration]);

/// Without an authorizer, the controllers reject every change of an ACL.
pub const HAS_AUTHORIZER_OF_BROKERS: Signal<bool> =
    signal("authorizer.class.name, if the brokers have one", |view, subject| {
        let (configs, evidence) = configs(view, subject)?;
        measured(
            configs.value(AUTHORIZER).is_some() || !any_broker_has_authorizer(view)?,
            evidence,
        )
    });

/// Only the brokers that report their settings count. The result is unknown if none does.
pub(crate) fn any_broker_has_authorizer(view: &ClusterView<'_>) -> Known<bool> {
    let responses = || view.responding(NodeKind::Broker).map(|node| &node.configs.result);
    if responses().any(Result::is_ok) {
        return Ok(responses().flatten().any(|configs| configs.value(AUTHORIZER).is_some()));
    }
    let error = responses().find_map(|result| result.as_ref().err()).cloned();
    unavailable(
        error.unwrap_or_else(|| Error::new(ErrorKind::NotAsked, "no broker has reported its configuration")),
        None,
    )
}

/// Without the brokers' `super.users`, the controller would deny the requests of the other nodes.
fn add_authorizer(view: &ClusterView<'_>, controller: Subject) -> ConfigChange {
    let mut set = add_settings(view, controller).set;
    set.insert(AUTHORIZER, Some(STANDARD_AUTHORIZER.to_owned()));
    ConfigChange {
        set,
        ..ConfigChange::default()
    }
}

/// Health only checks the controllers from the metadata migration on. Before it, the brokers still enforce all ACLs.
pub(crate) static ACLS_ENFORCED: &[Check] = &[
    CONTROLLER_HAS_AUTHORIZER.outside_gate().when(&CONTROLLERS_DECIDE),
    CONTROLLERS_ADMIT_USER,
];

static CONTROLLERS_DECIDE: Condition = Condition {
    allows_no_subjects: true,
    ..applies(
        "to controllers that report their configuration, once they have the metadata",
        |view, subject| {
            all([
                measured(*possible_periods(view).end() >= Period::DualWrite, None),
                (CONFIGURATION_REPORTED.holds)(view, subject),
            ])
        },
    )
};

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
        "Set authorizer.class.name in the file of each such broker, and restart it after gate \
         restart allows it. A KRaft broker needs \
         org.apache.kafka.metadata.authorizer.StandardAuthorizer.",
    ),
})
.optional();

/// The file that has cost one broker its authorizer is about to reach the next one. If only the KRaft brokers have an
/// authorizer, the step adds it instead.
pub(crate) const NO_AUTHORIZER_LOST: Check = Check {
    assertion: KRAFT_BROKERS_WITHOUT_AUTHORIZER.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    ..BROKERS_HAVE_AUTHORIZER
}
.acceptable(Risk::of_failure(
    Loss::Irreversible,
    "Every user can read and write the partitions of each broker without an authorizer.",
))
.protects(&[Change::LeavesZookeeper]);

const BROKERS_WITHOUT_AUTHORIZER: Signal<u64> = signal("number of brokers without an authorizer", |view, _| {
    Ok(Measurement::count(&without_authorizer(view)?, None))
});

const KRAFT_BROKERS_WITHOUT_AUTHORIZER: Signal<u64> =
    signal("number of KRaft brokers without an authorizer", |view, _| {
        let mut brokers = without_authorizer(view)?;
        brokers.retain(|broker| BROKER_MODE.is(BrokerMode::Kraft).truth(view, *broker).is_proven());
        Ok(Measurement::count(&brokers, None))
    });

/// Empty if no broker has an authorizer.
fn without_authorizer(view: &ClusterView<'_>) -> Known<Vec<Subject>> {
    let is_needed = any_broker_has_authorizer(view)?;
    let lacks_it = |broker: &Subject| configs(view, *broker).is_ok_and(|(it, _)| it.value(AUTHORIZER).is_none());
    let brokers = view.known_brokers.iter().copied().map(Subject::Broker);
    Ok(brokers.filter(|broker| is_needed && lacks_it(broker)).collect())
}
