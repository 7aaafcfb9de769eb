//! Whether the controllers have the settings that they take over from the brokers.

use std::collections::BTreeMap;

use std::collections::BTreeSet;

use crate::checks::Subjects::Controllers;
use crate::checks::conditions::{applies, reports_configuration};
use crate::checks::config_changes::{ENCODER_SECRET, EXIT_WITH_OTHER_SECRET, add_settings};
use crate::checks::manual_steps::{BROKER_CONFIGURATION, CONTROLLER_SETTINGS, TOPIC_REPLICAS};
use crate::checks::{AppliesWhen, Assertion, Check, Severity, check, documentation, notice, remark};
use crate::kafka::model::STATIC_BROKER_CONFIG;
use crate::probe::controller_settings::REPLICATION_FACTOR;
use crate::probe::snapshot::ErrorKind;
use crate::signals::configuration::broker_configs;
use crate::signals::controller_settings::{
    Difference, MISSING_CRITICAL_SETTINGS, MISSING_SETTINGS, broker_settings, configs_with_sources, differences,
};
use crate::signals::measured;
use crate::signals::migration_state::is_migrated;
use crate::signals::subject::{Subject, join, list};

/// Closes the gate, because no topic suffers before the metadata migration.
pub(crate) const CONTROLLER_HAS_SETTINGS: Check =
    settings_check(Assertion::Count(MISSING_SETTINGS.at_most(0))).blocks();

pub(crate) const CONTROLLER_HAS_CRITICAL_SETTINGS: Check =
    settings_check(Assertion::Count(MISSING_CRITICAL_SETTINGS.at_most(0)));

const fn settings_check(demand: Assertion) -> Check {
    check("controller-has-settings", Controllers, demand)
        .when(SETTINGS_REPORTED)
        .severity(Severity::Error)
        .predicate("have the settings of the brokers")
        .texts(
            "{node} has the settings of the brokers",
            "{node} lacks settings that the brokers have{examples}",
            "can't compare the settings of {node} with those of the brokers",
        )
        .because(
            "Once the metadata has been migrated, the controllers' files decide, although the brokers still report the old \
             values. New topics can have a single replica, for example.",
        )
        .source("KAFKA-18886, KAFKA-19655; ControllerServer.scala; observed on 3.9.1")
        .manual_steps(&[CONTROLLER_SETTINGS])
        .remedy(
            "add-settings",
            "Add the settings below to the properties file of {nodes}. Restart one controller at a time, the leader last.",
        )
        .config(add_settings)
        .one_at_a_time()
}

/// Controllers before Kafka 3.7 don't report their configuration, and recordings can be older than this check.
const SETTINGS_REPORTED: AppliesWhen = AppliesWhen {
    allows_no_subjects: true,
    ..applies("to controllers that report their configuration", |view, controller| {
        match configs_with_sources(view, controller) {
            Err(failure) if failure.error.kind == ErrorKind::NotShown => measured(false, None),
            _ => reports_configuration(view, controller),
        }
    })
};

pub(crate) const SETTINGS_DIFFER: Check = notice("controller-settings-differ", |view, occasion| {
    let is_problem = occasion.problems.contains(&CONTROLLER_HAS_SETTINGS.id);
    let describe = |Difference { broker, value, .. }: &Difference<'_>| {
        let name = broker.setting.name;
        match (value, broker.known_value()) {
            (Some(value), Some(of_brokers)) => format!("{name}={value} instead of {of_brokers}"),
            (Some(value), None) => format!("{name}={value}"),
            (None, _) => format!("no {name}"),
        }
    };
    let mut groups: BTreeMap<String, Vec<Subject>> = BTreeMap::new();
    for controller in Controllers.resolve(view) {
        let differences = differences(view, controller).unwrap_or_default();
        let others = differences.iter().filter(|it| !(is_problem && it.is_missing));
        let text = others.map(describe).collect::<Vec<_>>().join(", ");
        groups.entry(text).or_default().push(controller);
    }
    groups.remove("");
    let of_group = |(text, controllers): (String, Vec<Subject>)| {
        let verb = if controllers.len() == 1 { "has" } else { "have" };
        remark(format!("{} {verb} other settings than the brokers: {text}", list(&controllers)))
    };
    groups.into_iter().flat_map(of_group).collect()
})
.because(
    "The controllers have other values of settings that they take over from the brokers. After the metadata \
     migration, the controllers' values apply.",
)
.manual_steps(&[CONTROLLER_SETTINGS])
.advice(
    "If you didn't choose these values, copy those of the brokers to the files of the controllers. Restart one \
     controller at a time, the leader last.",
)
.documentation(documentation::MIGRATION);

/// Such topics keep their single replica after the controller has got the setting.
pub(crate) const TOPICS_WITH_ONE_REPLICA: Check = notice("topics-with-one-replica", |view, _| {
    let lacks_factor = |controller| {
        let differences = differences(view, controller).unwrap_or_default();
        differences.iter().any(|it| it.is_missing && it.broker.setting.name == REPLICATION_FACTOR)
    };
    if !is_migrated(view) || !Controllers.resolve(view).into_iter().any(lacks_factor) {
        return Vec::new();
    }
    let sets = view.topics().into_iter().flat_map(|(_, topics)| topics.replica_sets());
    let alone: BTreeSet<String> = sets.filter(|set| set.replicas.len() == 1).map(|set| set.topic.to_string()).collect();
    let alone = Vec::from_iter(alone);
    if alone.is_empty() { Vec::new() } else { remark(format!("topics with a single replica: {}", join(&alone))) }
})
.because(
    "A controller lacks default.replication.factor of the brokers, so topics that were created without an own \
     value have a single replica. They lose their data with its disk.",
)
.manual_steps(&[TOPIC_REPLICAS])
.advice("Add replicas with kafka-reassign-partitions.sh, unless a single replica is intended.")
.documentation(documentation::MIGRATION);

pub(crate) const CONTROLLERS_NOT_CHECKED: Check = notice("controllers-not-checked", |view, _| {
    let mut controllers = Controllers.resolve(view);
    controllers.retain(|controller| view.node(*controller).is_ok_and(|node| node.configs.result.is_err()));
    if controllers.is_empty() {
        return Vec::new();
    }
    let settings: Vec<String> = broker_settings(view)
        .iter()
        .map(|it| it.known_value().map_or(it.setting.name.to_owned(), |value| format!("{}={value}", it.setting.name)))
        .collect();
    let to_compare = if settings.is_empty() { "those of the brokers".to_owned() } else { join(&settings) };
    remark(format!(
        "can't check the configuration of {}. Compare their files with {to_compare}, because the controllers' settings \
         apply once the metadata has been migrated",
        list(&controllers)
    ))
})
.because(
    "kraft-check can't compare the controllers' configuration with that of the brokers. Controllers before \
     Kafka 3.7 don't report it.",
)
.advice("Compare zookeeper.connect, inter.broker.listener.name and authorizer.class.name in the properties files.")
.documentation(documentation::MIGRATION);

pub(crate) const SECRET_NOT_COMPARED: Check = notice("secret-not-compared", |view, occasion| {
    let has_secret =
        broker_configs(view).is_ok_and(|configs| configs.source(ENCODER_SECRET) == Some(STATIC_BROKER_CONFIG));
    if !has_secret || !occasion.nodes.is_empty() {
        return Vec::new();
    }
    remark(format!(
        "compare {ENCODER_SECRET} of the controllers with the brokers' files, because Kafka hides it. With another value, \
         {EXIT_WITH_OTHER_SECRET}"
    ))
})
.because("The brokers' passwords in ZooKeeper are encrypted with password.encoder.secret. A controller that can't decode \
     them exits when the metadata migration starts.")
.manual_steps(&[BROKER_CONFIGURATION])
.advice("Compare password.encoder.secret in the properties files of the controllers and brokers.")
.documentation(documentation::MIGRATION);
