//! JSON output. `docs/schema.json` describes the documents.
//!
//! Unknown values are null, names contain the unit, and times are RFC 3339 in UTC.

pub(crate) mod action;
pub mod event;
mod roadmap;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use serde::Serialize;

use crate::facts::evidence::Source;
use crate::kafka::server_log::LatestStart;
use crate::probe::snapshot::Timestamp;
use crate::questions::migration::stages::STAGES;
use crate::render::advice::{Wording, fix_text};
use crate::render::headline::{recorded, summary};
use crate::render::impact::describe_gap;
use crate::render::sanitize;
use crate::report::Assumption;
use crate::report::exit::Exit;
use crate::report::text::sentence;
use crate::report::wait::WaitSummary;
use crate::report::{Finding, FindingCause, NodeStatus, Problem, Report, ServerLog, StageStatus, Warning};
use crate::rules::impact::{Impact, Partitions};
use crate::text::shell::is_invisible;

pub use crate::render::json::event::event;
pub(crate) use crate::report::text::time;

pub(crate) const SCHEMA_VERSION: &str = "1.0";
/// Nothing in a migration changes faster than a broker restarts.
const RETRY_AFTER: Duration = Duration::from_secs(15);

/// A value that serializes as a JSON object with these keys, in this order. The type parameters are named like the
/// fields, so that every field can have any type.
macro_rules! object {
    ($($(#[$attribute:meta])* $key:ident $(: $value:expr)?),+ $(,)?) => {{
        #[derive(serde::Serialize)]
        struct Object<$($key),+> {
            $($(#[$attribute])* $key: $key,)+
        }
        Object { $($key $(: $value)?,)+ }
    }};
}
pub(crate) use object;

/// Returns one line. `exit` is `None` for events, because they don't end the process.
pub(crate) fn line(command: &[String], exit: Option<&Exit>, kind: &str, body: impl Serialize) -> String {
    let document = object! {
        schema_version: SCHEMA_VERSION,
        kind,
        tool: object! { name: env!("CARGO_PKG_NAME"), version: env!("CARGO_PKG_VERSION") },
        command,
        exit_code: exit.map(|exit| exit.code),
        retryable: exit.map(|exit| exit.retryable),
        #[serde(flatten)]
        body,
    };
    // This can't fail, because all keys are strings and no serializer returns errors. If it did, readers would reject
    // the empty document.
    let mut text = visible(serde_json::to_string(&document).unwrap_or_default());
    text.push('\n');
    text
}

/// Escapes control characters and invisible characters, so that readers get the original text and terminals don't.
/// They occur only in strings.
pub(crate) fn visible(json: String) -> String {
    let is_hidden = |c: char| c != '\n' && c.is_control() || is_invisible(c);
    if !json.contains(is_hidden) {
        return json;
    }
    let mut text = String::with_capacity(json.len());
    for c in json.chars() {
        if is_hidden(c) {
            for unit in c.encode_utf16(&mut [0; 2]) {
                // Writing to a string can't fail.
                let _ = write!(text, "\\u{unit:04x}");
            }
        } else {
            text.push(c);
        }
    }
    text
}

pub(crate) fn error(exit: &Exit, message: &str, usage: impl Serialize) -> impl Serialize {
    object! { verdict: (), error: object! { id: exit.name, message: sanitize(message), usage } }
}

pub(crate) fn report(report: &Report, exit: &Exit, with_findings: bool) -> impl Serialize {
    let findings = if with_findings {
        report.findings.iter()
    } else {
        [].iter()
    };
    object! {
        verdict: report.verdict_word(),
        retry_after_seconds: exit.retryable.then(|| report.opens_in.unwrap_or_default().max(RETRY_AFTER).as_secs()),
        summary: sanitize(&(summary(report) + &recorded(report))),
        cluster: object! {
            id: report.cluster_id.as_deref().map(sanitize),
            name: &report.cluster_name,
            kafka_versions: &report.kafka_versions,
            metadata_version: report.upgrade_limit.as_ref().map(|limit| object! {
                current: limit.current,
                highest: limit.highest,
                limited_by: &limit.limited_by,
            }),
            source: if report.recorded.is_some() { "recording" } else { "live" },
        },
        only: report.only,
        impact: report.impact.as_ref().map(impact),
        interrupted_topics: report.interrupted.as_ref(),
        next: super::next::nodes(report).map(|(node, host)| object! { node, host }).collect::<Vec<_>>(),
        rounds: &report.rounds,
        server_properties: &report.reach.file,
        server_log: report.server_log.as_ref().map(server_log),
        not_tried: report.reach.not_tried.iter().chain(&report.reach.background).map(|part| sanitize(part)).collect::<Vec<_>>(),
        plan: report.roadmap.as_ref().map(|it| roadmap::roadmap(it, Wording::of(report))),
        comparisons: &report.comparisons,
        stage: report.stage.map(stage),
        rollback: report.rollback.map(<&str>::from),
        metadata_state: report.metadata_state.map(<&str>::from),
        problems: report.problems.iter().map(|it| problem(it, report)).collect::<Vec<_>>(),
        nodes: report.nodes.iter().map(node).collect::<Vec<_>>(),
        stages: report.stages.iter().map(|(id, verdict)| object! { id, verdict: verdict.word() }).collect::<Vec<_>>(),
        findings: findings.map(finding).collect::<Vec<_>>(),
        next_actions: report.actions.iter().map(|it| action::action(it, Wording::of(report))).collect::<Vec<_>>(),
        assumptions: report.assumptions.iter().map(assumption).collect::<Vec<_>>(),
        accepted: report.accepted.iter().map(ToString::to_string).collect::<Vec<_>>(),
        soak_receipt: &report.soak_receipt,
        warnings: notes(&report.warnings),
        wait: report.wait.map(|WaitSummary { ended_by, probes, elapsed, stable }| object! {
            ended_by: ended_by.word(),
            probes,
            elapsed_ms: whole_ms(elapsed),
            stable_ms: whole_ms(stable),
        }),
        #[serde(flatten)]
        times: times(report.began, report.ended),
    }
}

fn stage(
    StageStatus {
        id,
        number,
        verdict,
        position,
        next,
    }: StageStatus,
) -> impl Serialize {
    object! { id, number, of: STAGES.len(), verdict: verdict.word(), position, next }
}

fn impact(impact: &Impact) -> impl Serialize {
    let partitions = |it: &Partitions| {
        let topics: Vec<String> = it.topics.iter().map(|topic| sanitize(topic)).collect();
        object! { partitions: it.count, topics }
    };
    object! {
        clients_affected: (impact.affects_clients() || impact.is_complete()).then_some(impact.affects_clients()),
        offline: partitions(&impact.offline),
        read_only: partitions(&impact.read_only),
        groups_can_commit: impact.can_groups_commit().into_known(),
        has_controller: impact.has_controller.into_known(),
        unknown: impact.gap.map(|gap| sentence(describe_gap(gap))),
    }
}

fn server_log(log: &ServerLog) -> impl Serialize {
    object! {
        path: &log.path,
        unread: log.start.as_ref().err().map(|unread| &unread.reason),
        #[serde(flatten)]
        start: log.start.clone().unwrap_or_else(|unread| LatestStart {
            context: unread.last_lines,
            ..LatestStart::default()
        }),
    }
}

fn assumption(assumption: &Assumption) -> impl Serialize {
    object! { id: assumption.id, nodes: &assumption.nodes, message: sanitize(&assumption.message) }
}

fn problem(problem: &Problem, report: &Report) -> impl Serialize {
    object! {
        id: problem.id,
        severity: <&str>::from(problem.urgency()),
        nodes: &problem.nodes,
        topics: problem.topics.iter().map(|topic| sanitize(topic)).collect::<Vec<_>>(),
        message: sanitize(&problem.message),
        fix: fix_text(problem, report),
    }
}

fn node(node: &NodeStatus) -> impl Serialize {
    object! {
        node: node.node,
        endpoint: node.endpoint.as_ref().map(|endpoint| sanitize(&endpoint.to_string())),
        reachable: node.reachable,
        presence: <&str>::from(node.presence),
        mode: node.mode.map(<&str>::from),
        role: node.role.map(<&str>::from),
        kafka_version: &node.kafka_version,
        rack: node.rack.as_deref().map(sanitize),
    }
}

fn finding(finding: &Finding) -> impl Serialize {
    let evidence = finding.evidence.as_ref();
    let endpoint = evidence.and_then(|evidence| evidence.endpoint.as_ref());
    let causes = finding.causes.iter().map(|FindingCause { cause, status }| {
        object! {
            id: cause.driver_condition.map(|condition| condition.remedy.id),
            nodes: status.subjects(),
            text: cause.text,
            status: status.word(),
            proof: status.proof().as_deref().map(sanitize),
        }
    });
    object! {
        id: finding.id,
        status: finding.status.word(),
        subject: finding.subject,
        endpoint: endpoint.map(|endpoint| sanitize(&endpoint.to_string())),
        message: sanitize(&finding.message()),
        expected: finding.expected,
        observed: finding.observed,
        source: evidence.map(|evidence| source(&evidence.source)),
        observed_at: evidence.map(|evidence| time(evidence.at)),
        latency_ms: evidence.map(|evidence| milliseconds(evidence.latency_us)),
        causes: causes.collect::<Vec<_>>(),
    }
}

/// Readers distinguish the variants by their keys.
#[derive(Serialize)]
#[serde(untagged)]
enum JsonSource {
    Api {
        api: &'static str,
        version: i16,
        field: &'static str,
    },
    Derived {
        derived: &'static str,
    },
    Metrics {
        endpoint: String,
        metric: String,
        labels: BTreeMap<String, String>,
    },
}

fn source(source: &Source) -> JsonSource {
    match source {
        Source::Api { api, version, field } => JsonSource::Api {
            api,
            version: *version,
            field,
        },
        Source::Derived(basis) => JsonSource::Derived { derived: basis },
        Source::Metrics { url, metric, labels } => JsonSource::Metrics {
            endpoint: sanitize(url),
            metric: sanitize(metric),
            labels: labels
                .iter()
                .map(|(name, value)| (sanitize(name), sanitize(value)))
                .collect(),
        },
    }
}

pub(crate) fn notes(notes: &[Warning]) -> impl Serialize {
    let to_json = |note: &Warning| object! { id: note.id, node: note.subject, message: sanitize(&note.message) };
    notes.iter().map(to_json).collect::<Vec<_>>()
}

pub(crate) fn times(began: Timestamp, ended: Timestamp) -> impl Serialize {
    object! { probed_at: time(ended), duration_ms: whole_ms(ended.since(began)) }
}

fn whole_ms(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Rounds to 0.1 ms.
fn milliseconds(latency_us: u64) -> f64 {
    (Duration::from_micros(latency_us).as_secs_f64() * 10_000.0).round() / 10.0
}
