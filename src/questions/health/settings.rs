//! Notices about settings that differ between the nodes, or that put new topics at risk.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::migration_state::is_migrated;
use crate::facts::values::MinIsrs;
use crate::probe::controller_settings::REPLICATION_FACTOR;
use crate::rules::documentation;
use crate::rules::manual_steps::{CLUSTER_DEFAULTS, CONTROLLER_SETTINGS_LISTED, TOPIC_REPLICAS};
use crate::rules::prelude::*;
use crate::rules::settings::controllers::{CONTROLLER_HAS_SETTINGS, Difference, differences};

pub(crate) const SETTINGS_DIFFER: Notice = Notice {
    id: "controller-settings-differ",
    bearing: Bearing::Requirement("controller-is-as-strict"),
    find: |view, occasion| {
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
            warn(format!(
                "{} {verb} other settings than the brokers: {text}",
                list(&controllers)
            ))
        };
        groups.into_iter().flat_map(of_group).collect()
    },
    meaning: "The controllers have other values of settings that they take over from the brokers. \
        After the metadata migration, the controllers' values apply.",
    manual_steps: &[CONTROLLER_SETTINGS_LISTED],
    advice: "If you didn't choose these values, copy those of the brokers to the files of the \
        controllers. Restart one controller at a time, the active controller last.",
    documentation: documentation::MIGRATION,
};

/// Topics that were created with one replica keep it, even after the controller has got the missing setting.
pub(crate) const TOPICS_WITH_ONE_REPLICA: Notice = Notice {
    id: "topics-with-one-replica",
    bearing: Bearing::Effect,
    find: |view, _| {
        let lacks_factor = |controller| {
            let differences = differences(view, controller).unwrap_or_default();
            differences
                .iter()
                .any(|it| it.is_missing && it.broker.setting.name == REPLICATION_FACTOR)
        };
        if !is_migrated(view).is_proven() || !Controllers.resolve(view).into_iter().any(lacks_factor) {
            return Vec::new();
        }
        let sets = view.topics().into_iter().flat_map(|(_, topics)| topics.replica_sets());
        let alone: BTreeSet<String> = sets
            .filter(|set| set.replicas.len() == 1)
            .map(|set| set.topic.to_string())
            .collect();
        let alone = Vec::from_iter(alone);
        if alone.is_empty() {
            Vec::new()
        } else {
            warn(format!("topics with a single replica: {}", join(&alone)))
        }
    },
    meaning: "A controller lacks default.replication.factor of the brokers, so topics that were \
        created without an own value have a single replica. They lose their data with its disk.",
    manual_steps: &[TOPIC_REPLICAS],
    advice: "Add replicas with kafka-reassign-partitions.sh, unless a single replica is intended.",
    documentation: documentation::REPLICATION_FACTOR,
};

pub(crate) const MIN_ISR_DIFFERS: Notice = Notice {
    id: "min-isr-differs",
    bearing: Bearing::Effect,
    find: |view, _| {
        let mut brokers_by_value: BTreeMap<u32, Vec<Subject>> = BTreeMap::new();
        for (id, value) in MinIsrs::of(view).of_brokers() {
            brokers_by_value.entry(value).or_default().push(Subject::Broker(id));
        }
        if brokers_by_value.len() < 2 {
            return Vec::new();
        }
        let values: Vec<String> = brokers_by_value
            .iter()
            .map(|(value, brokers)| format!("{value} on {}", list(brokers)))
            .collect();
        warn(format!(
            "min.insync.replicas differs between the brokers: {}",
            values.join(", ")
        ))
    },
    meaning: "A topic without a value of its own gets the value of each partition's leader, so it \
        changes with elections.",
    manual_steps: &[CLUSTER_DEFAULTS],
    advice: "Set the same min.insync.replicas on all brokers.",
    documentation: documentation::BROKER_SETTINGS,
};
