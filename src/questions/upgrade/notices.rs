//! What an open gate of an upgrade warns about.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::releases::{running, target};
use crate::kafka::releases::changed_settings::{METRIC_REPORTERS, plugins, reporters_with_jmx};
use crate::rules::brokers::protocol::uses_zookeeper;
use crate::rules::documentation;
use crate::rules::manual_steps::{NODE_SETTINGS, ZOOKEEPER_RELEASE};
use crate::rules::prelude::*;
use crate::rules::settings::reported::{configs, upgrade_responses};

pub(crate) const METRICS_LOST: Notice = Notice {
    id: "metrics-lost",
    bearing: Bearing::Effect,
    find: |view, _| {
        let Some(target) = target(view) else { return Vec::new() };
        let mut lines: BTreeMap<String, Vec<Subject>> = BTreeMap::new();
        for node in Scope::Nodes.resolve(view) {
            let line = configs(view, node)
                .ok()
                .and_then(|(it, _)| reporters_with_jmx(it, running(view, node), target));
            if let Some(line) = line {
                lines.entry(line).or_default().push(node);
            }
        }
        let describe = |(line, nodes): (String, Vec<Subject>)| {
            let nodes = list(&nodes);
            format!("most metrics of {nodes} disappear with Kafka 4. To keep them, set {METRIC_REPORTERS}={line}")
        };
        lines.into_iter().map(describe).flat_map(warn).collect()
    },
    meaning: "Kafka 4 no longer adds JmxReporter to metric.reporters. Without it, JMX and its \
        exporters lose all beans of kafka.server whose type ends with -metrics.",
    manual_steps: &[],
    advice: "Add org.apache.kafka.common.metrics.JmxReporter to metric.reporters. Kafka 3 accepts it, too.",
    documentation: documentation::UPGRADE,
};

pub(crate) const PLUGINS: Notice = Notice {
    id: "third-party-plugins",
    bearing: Bearing::Effect,
    find: |view, _| {
        let Some((major, minor)) = target(view) else {
            return Vec::new();
        };
        let mut users: BTreeMap<&str, BTreeSet<Subject>> = BTreeMap::new();
        for node in Scope::Nodes
            .resolve(view)
            .into_iter()
            .filter(|node| running(view, *node) < (major, minor))
        {
            for class in configs(view, node)
                .into_iter()
                .flat_map(|(configs, _)| plugins(configs))
            {
                users.entry(class).or_default().insert(node);
            }
        }
        let describe = |(class, nodes): (&str, BTreeSet<Subject>)| {
            let nodes = list(&Vec::from_iter(nodes));
            format!("the class {class} isn't part of Kafka. Install a version for Kafka {major}.{minor} on {nodes}")
        };
        users.into_iter().map(describe).flat_map(warn).collect()
    },
    meaning: "A plug-in often uses internal classes of Kafka, which change with each release. If \
        one is missing, the node exits with NoClassDefFoundError.",
    manual_steps: &[NODE_SETTINGS],
    advice: "Install a version of the plug-in that supports the new release, together with that \
        release. Or remove the class from the settings.",
    documentation: documentation::UPGRADE,
};

/// This is only a warning, because small clusters of Kafka 3.9 have worked with ZooKeeper 3.4.
pub(crate) const OLD_ZOOKEEPER: Notice = Notice {
    id: "old-zookeeper",
    bearing: Bearing::Effect,
    find: |view, _| {
        let has_config = upgrade_responses(view)
            .ok()
            .and_then(|(_, it)| it.zookeeper_has_config.result.as_ref().ok());
        let came_with_3_4 = |node: &Subject| uses_zookeeper(view, *node).is_proven() && running(view, *node) < (2, 4);
        match has_config {
            Some(false) => {
                warn("ZooKeeper is older than 3.5, which Kafka 3.9 doesn't support. Upgrade ZooKeeper first")
            }
            None if Scope::KnownBrokers.resolve(view).iter().any(came_with_3_4) => warn(
                "Kafka before 2.4 came with ZooKeeper 3.4, which Kafka 3.9 doesn't support. Make \
                 sure that ZooKeeper is 3.5 or later",
            ),
            _ => Vec::new(),
        }
    },
    meaning: "From Kafka 3.6 on, brokers have the client of ZooKeeper 3.8, which only supports \
        servers from 3.5 on (KIP-902).",
    manual_steps: &[ZOOKEEPER_RELEASE],
    advice: "Upgrade ZooKeeper to 3.5 before Kafka, because ZooKeeper 3.8 doesn't support the \
        brokers of Kafka before 2.4. A server without a snapshot file needs \
        snapshot.trust.empty=true for its first start (ZOOKEEPER-3056).",
    documentation: documentation::UPGRADE,
};
