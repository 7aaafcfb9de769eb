//! What an open gate of an upgrade warns about.

use std::collections::BTreeMap;

use crate::checks::notice::{notice, remark};
use crate::checks::scope::Subjects;
use crate::checks::{Check, documentation};
use crate::kafka::releases::changed_settings::{METRIC_REPORTERS, reporters_with_jmx};
use crate::signals::configuration::configs;
use crate::signals::releases::{running, target};
use crate::signals::subject::{Subject, list};

pub(crate) const METRICS_LOST: Check = notice("metrics-lost", |view, _| {
    let Some(target) = target(view) else { return Vec::new() };
    let mut lines: BTreeMap<String, Vec<Subject>> = BTreeMap::new();
    for node in Subjects::Nodes.resolve(view) {
        let line = configs(view, node).ok().and_then(|(it, _)| reporters_with_jmx(it, running(view, node), target));
        if let Some(line) = line {
            lines.entry(line).or_default().push(node);
        }
    }
    let describe = |(line, nodes): (String, Vec<Subject>)| {
        let nodes = list(&nodes);
        format!("most metrics of {nodes} disappear with Kafka 4. To keep them, set {METRIC_REPORTERS}={line}")
    };
    lines.into_iter().map(describe).flat_map(remark).collect()
})
.because(
    "Kafka 4 no longer adds JmxReporter to metric.reporters. Without it, JMX and its exporters lose all beans of \
     kafka.server whose type ends with -metrics.",
)
.advice("Add org.apache.kafka.common.metrics.JmxReporter to metric.reporters. Kafka 3 accepts it, too.")
.documentation(documentation::UPGRADE);
