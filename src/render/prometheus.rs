//! Metrics in the text format of Prometheus, for the textfile collector of `node_exporter`.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::probe::snapshot::Timestamp;
use crate::render::sanitize;
use crate::report::exit::Exit;
use crate::report::{NodeStatus, Report, Verdict};
use crate::rules::impact::Impact;

/// Returns the metrics of a report. Unknown values are omitted. Samples have no timestamp, because the collector
/// rejects those that do.
pub(crate) fn report(report: &Report, exit: &Exit) -> String {
    let cluster = report.cluster_name.as_ref().or(report.cluster_id.as_ref());
    let mut metrics = Metrics {
        text: String::new(),
        cluster: cluster.map_or("", String::as_str),
    };
    metrics.add(
        "exit_code",
        "Exit code of the last run. For status: 0 ok, 1 problem, 2 blocked, 3 unknown, 77 denied.",
        [(vec![], exit.code.to_string())],
    );
    let ended = seconds(report.ended.since(Timestamp(0)));
    metrics.add("last_run_timestamp_seconds", "Time of the last run.", [(vec![], ended)]);
    let duration = seconds(report.ended.since(report.began));
    metrics.add(
        "run_duration_seconds",
        "Duration of the last run.",
        [(vec![], duration)],
    );
    let stage = report
        .stage
        .map(|stage| (vec![("stage", stage.id.to_owned())], stage.number.to_string()));
    metrics.add("stage", "Number of the stage that was checked, from 1 to 4.", stage);
    let known_stages = report.stages.iter().filter(|(_, verdict)| *verdict != Verdict::Unknown);
    let stages = known_stages.map(|(stage, verdict)| {
        (
            vec![("stage", (*stage).to_owned())],
            u8::from(*verdict == Verdict::Complete).to_string(),
        )
    });
    metrics.add("stage_complete", "Whether the stage is complete.", stages);
    let problems = report.faults().map(|problem| {
        let severity: &str = problem.urgency().into();
        let labels = vec![("id", problem.id.to_owned()), ("severity", severity.to_owned())];
        (labels, problem.nodes.len().max(1))
    });
    metrics.add("problem", "Number of nodes with this problem.", counts(problems));
    let brokers = report
        .nodes
        .iter()
        .filter(|node| matches!(node.node, Some(Subject::Broker(_))));
    let brokers = brokers.map(|broker| (vec![("mode", mode(broker).to_owned())], 1));
    metrics.add("brokers", "Number of brokers in this mode.", counts(brokers));
    if let Some(impact) = &report.impact {
        add_impact(&mut metrics, impact);
    }
    metrics.text
}

fn add_impact(metrics: &mut Metrics<'_>, impact: &Impact) {
    let partitions = impact
        .known_counts()
        .map(|(state, count)| (vec![("state", state.to_owned())], count.to_string()));
    metrics.add(
        "unavailable_partitions",
        "Number of partitions that are offline, or that refuse writes with acks=all.",
        partitions,
    );
    let sample = |truth: Truth| truth.into_known().map(|it| (vec![], u8::from(it).to_string()));
    metrics.add(
        "groups_can_commit",
        "Whether all consumer groups can commit offsets.",
        sample(impact.can_groups_commit()),
    );
    metrics.add(
        "has_controller",
        "Whether a controller can elect partition leaders.",
        sample(impact.has_controller),
    );
}

pub(crate) fn seconds(duration: Duration) -> String {
    format!("{:.3}", duration.as_secs_f64())
}

fn mode(broker: &NodeStatus) -> &'static str {
    match broker.mode {
        _ if broker.presence.has_failed() => "down",
        Some(mode) => mode.into(),
        None => "unknown",
    }
}

pub(crate) type Labels = Vec<(&'static str, String)>;

/// Adds up samples with the same labels, which Prometheus would refuse.
fn counts(samples: impl Iterator<Item = (Labels, usize)>) -> impl Iterator<Item = (Labels, String)> {
    let mut counts: BTreeMap<Labels, usize> = BTreeMap::new();
    for (labels, count) in samples {
        *counts.entry(labels).or_default() += count;
    }
    counts.into_iter().map(|(labels, count)| (labels, count.to_string()))
}

pub(crate) struct Metrics<'a> {
    pub(crate) text: String,
    pub(crate) cluster: &'a str,
}

impl Metrics<'_> {
    pub(crate) fn add(&mut self, name: &str, help: &str, samples: impl IntoIterator<Item = (Labels, String)>) {
        // Writing to a string cannot fail.
        let _ = writeln!(
            self.text,
            "# HELP kraft_check_{name} {help}\n# TYPE kraft_check_{name} gauge"
        );
        for (labels, value) in samples {
            let labels = [("cluster", self.cluster.to_owned())].into_iter().chain(labels);
            let labels = labels.map(|(label, value)| format!("{label}=\"{}\"", escape(&value)));
            let labels = labels.collect::<Vec<_>>().join(",");
            let _ = writeln!(self.text, "kraft_check_{name}{{{labels}}} {value}");
        }
    }
}

/// The format has an escape for a line feed, but not for other control characters.
fn escape(value: &str) -> String {
    let lines = value
        .split('\n')
        .map(|line| sanitize(line).replace('\\', "\\\\").replace('"', "\\\""));
    lines.collect::<Vec<_>>().join("\\n")
}
