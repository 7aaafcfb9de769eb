//! Notices about clients that can't work, although every partition is in sync.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::migration_state::is_migrated;
use crate::probe::controller_settings::REPLICATION_FACTOR;
use crate::probe::internal_topics::{INTERNAL_TOPICS, InternalTopic, replicas};
use crate::probe::node::ADVERTISED_LISTENERS;
use crate::rules::documentation;
use crate::rules::manual_steps::{ADVERTISED, REPLICATION_FACTORS};
use crate::rules::prelude::*;
use crate::rules::settings::reported::configs;

/// This is only a warning, because a new cluster starts one broker at a time.
pub(crate) const TOO_FEW_BROKERS: Notice = Notice {
    id: "too-few-brokers",
    bearing: Bearing::Effect,
    find: |view, _| {
        let brokers = count_brokers(view);
        let internal = INTERNAL_TOPICS
            .iter()
            .filter_map(|topic| internal_topic(topic, brokers, view));
        internal.chain(new_topics(brokers, view)).flat_map(warn).collect()
    },
    meaning: "Kafka can't create a topic with more replicas than there are brokers. Without \
        __consumer_offsets, consumer groups get no records, and no error.",
    manual_steps: &[REPLICATION_FACTORS],
    advice: "Start the other brokers. If the cluster is complete, lower the setting in the \
        properties files, and restart the nodes. Topics keep this number of replicas when you add \
        brokers later.",
    documentation: documentation::BROKER_SETTINGS,
};

/// The count includes brokers that are down, because lowering a setting is the wrong fix for an outage.
fn count_brokers(view: &ClusterView<'_>) -> usize {
    let assigned = view
        .topics()
        .into_iter()
        .flat_map(|(_, topics)| &topics.assigned)
        .flat_map(BTreeMap::keys);
    view.known_brokers.len() + assigned.filter(|id| !view.known_brokers.contains(id)).count()
}

fn internal_topic(topic: &InternalTopic, brokers: usize, view: &ClusterView<'_>) -> Option<String> {
    let is_missing = |node: &&Node| {
        node.missing_topics
            .result
            .iter()
            .flatten()
            .any(|name| &**name == topic.name)
    };
    let all_configs = view.brokers().filter(is_missing).flat_map(|node| &node.configs.result);
    let configs = all_configs.max_by_key(|configs| replicas(configs, topic.factor))?;
    let needed = replicas(configs, topic.factor).filter(|needed| *needed > brokers && brokers > 0)?;
    let min_isr = topic
        .min_isr
        .filter(|setting| replicas(configs, setting) > Some(brokers));
    let lines: Vec<String> = [topic.factor]
        .into_iter()
        .chain(min_isr)
        .map(|it| format!("{it}={brokers}"))
        .collect();
    let InternalTopic { name, users, .. } = topic;
    Some(format!(
        "{users} can't work, because {name} needs {needed} brokers, and the cluster has {brokers}. \
         Start more brokers, or set {}",
        lines.join(" and ")
    ))
}

/// The controllers' value applies to `CreateTopics`, and a broker's value to topics that are created automatically.
fn new_topics(brokers: usize, view: &ClusterView<'_>) -> Option<String> {
    let controllers_decide = is_migrated(view).is_proven() || view.phase().is_without_zookeeper();
    let mut nodes = Vec::new();
    if controllers_decide {
        nodes.extend(view.known_controllers.iter().copied().map(Subject::Controller));
    }
    nodes.extend(view.known_brokers.iter().copied().map(Subject::Broker));
    let factors = nodes
        .into_iter()
        .filter_map(|node| Some((node, replicas(configs(view, node).ok()?.0, REPLICATION_FACTOR)?)));
    let (nodes, factors): (Vec<Subject>, Vec<usize>) = factors.filter(|(_, factor)| *factor > brokers).unzip();
    let needed = factors.into_iter().max()?;
    if brokers == 0 {
        return None;
    }
    Some(format!(
        "new topics with default settings can't be created, because they need {needed} brokers, \
         and the cluster has {brokers}. Start more brokers, or set {REPLICATION_FACTOR}={brokers} \
         on {}",
        list(&nodes)
    ))
}

/// A ZooKeeper broker doesn't start with the address of another one, but a KRaft broker does.
pub(crate) const SAME_ADVERTISED_ADDRESS: Notice = Notice {
    id: "same-advertised-address",
    bearing: Bearing::Effect,
    find: |view, _| {
        let mut owners: BTreeMap<&str, BTreeSet<NodeId>> = BTreeMap::new();
        for configs in view.brokers().flat_map(|node| &node.configs.result) {
            for listener in advertised(configs) {
                owners.entry(listener).or_default().insert(configs.id);
            }
        }
        let describe = |(listener, ids): (&str, BTreeSet<NodeId>)| {
            let brokers = list(&ids.into_iter().map(Subject::Broker).collect::<Vec<_>>());
            format!("{brokers} advertise the same address, {listener}. Correct {ADVERTISED_LISTENERS}")
        };
        owners
            .into_iter()
            .filter(|(_, ids)| ids.len() > 1)
            .map(describe)
            .flat_map(warn)
            .collect()
    },
    meaning: "Clients of this listener reach only one of these brokers, so they can't use the \
        partitions of the others.",
    manual_steps: &[ADVERTISED],
    advice: "Give each broker its own address in advertised.listeners, unless a proxy routes each \
        request to its broker.",
    documentation: documentation::LISTENERS,
};

/// The advertised listeners, such as `OUT://host:9092`. Kafka replaces an empty host by the name of the machine, and
/// port 0 by a free one.
fn advertised(configs: &Configs) -> impl Iterator<Item = &str> {
    let entries = configs
        .value(ADVERTISED_LISTENERS)
        .into_iter()
        .flat_map(|value| value.split(','))
        .map(str::trim);
    entries.filter(|entry| !entry.is_empty() && !entry.contains("://:") && !entry.ends_with(":0"))
}
