//! What an open gate of an upgrade warns about.

use std::collections::BTreeMap;

use crate::checks::documentation;
use crate::checks::notice::{Notice, warn};
use crate::checks::scope::Scope;
use crate::kafka::releases::changed_settings::{METRIC_REPORTERS, reporters_with_jmx};
use crate::signals::configuration::configs;
use crate::signals::releases::{running, target};
use crate::signals::subject::{Subject, list};

pub(crate) const METRICS_LOST: Notice = Notice {
    id: "metrics-lost",
    find: |view, _| {
        let Some(target) = target(view) else { return Vec::new() };
        let mut lines: BTreeMap<String, Vec<Subject>> = BTreeMap::new();
        for node in Scope::Nodes.resolve(view) {
            let line = configs(view, node).ok().and_then(|(it, _)| reporters_with_jmx(it, running(view, node), target));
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
    meaning: "Kafka 4 no longer adds JmxReporter to metric.reporters. Without it, JMX and its exporters lose all beans \
        of kafka.server whose type ends with -metrics.",
    manual_steps: &[],
    advice: "Add org.apache.kafka.common.metrics.JmxReporter to metric.reporters. Kafka 3 accepts it, too.",
    documentation: documentation::UPGRADE,
};
