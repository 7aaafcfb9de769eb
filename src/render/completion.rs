//! The completion table of a stage: what was read from which nodes, in Kafka's own words.

use std::collections::BTreeMap;

use strum::IntoEnumIterator;

use crate::facts::evidence::Source;
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, ZkMigrationState};
use crate::framework::check::Check;
use crate::framework::question::QuestionKind;
use crate::questions::migration::checks::{BROKER_FLAG_OFF, BROKER_RUNS_KRAFT, METADATA_MIGRATED};
use crate::questions::migration::stages::STAGES;
use crate::questions::migration::stages::brokers_in_migration::BROKER_IN_MIGRATION;
use crate::questions::migration::stages::finalized::{CONTROLLER_FLAG_OFF, MIGRATION_FINALIZED};
use crate::questions::migration::stages::quorum_provisioned::QUORUM_CAN_MIGRATE;
use crate::render::roadmap;
use crate::report::{Finding, FindingStatus, Report, Value};
use crate::rules::quorum::lag::VOTER_CAUGHT_UP;
use crate::rules::quorum::voters::CONTROLLER_VOTES;

pub(crate) const HEADER: [&str; 4] = ["nodes", "inspected", "expected", "observed"];

/// The cells of a row that follow its nodes.
type Cells = [String; 3];

type Describe = fn(&Finding) -> Cells;

/// The checks that define the stages, in the order of the rows.
static CHECKS: [(&Check, Describe); 9] = [
    (&CONTROLLER_VOTES, role_in_quorum),
    (&VOTER_CAUGHT_UP, lag),
    (&BROKER_IN_MIGRATION, migration_mode),
    (&BROKER_RUNS_KRAFT, kraft_mode),
    (&BROKER_FLAG_OFF, flag),
    (&CONTROLLER_FLAG_OFF, flag),
    (&QUORUM_CAN_MIGRATE, migration_state),
    (&METADATA_MIGRATED, migration_state),
    (&MIGRATION_FINALIZED, migration_state),
];

const FLAG: &str = "ApiVersions.zkMigrationReady";
const UNKNOWN: &str = "unknown";

/// Nodes with equal cells share a row. Empty unless the question is about a stage of the migration.
pub(crate) fn rows(report: &Report) -> Vec<[String; 4]> {
    let stage = STAGES
        .iter()
        .find(|stage| report.question.kind == QuestionKind::Stage(stage.id));
    if !report.any_response {
        return Vec::new();
    }
    let Some(stage) = stage else {
        return Vec::new();
    };
    CHECKS
        .iter()
        .filter(|(check, _)| stage.checks.iter().any(|own| own.id == check.id))
        .flat_map(|(check, describe)| rows_of_check(check, *describe, report))
        .collect()
}

fn rows_of_check(check: &Check, describe: Describe, report: &Report) -> Vec<[String; 4]> {
    let mut groups: BTreeMap<Cells, Vec<Subject>> = BTreeMap::new();
    for finding in &report.findings {
        if finding.id == check.id && finding.status != FindingStatus::Skipped {
            groups
                .entry(describe(finding))
                .or_default()
                .extend(node_of(finding, report));
        }
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|(_, nodes)| nodes.iter().min().copied());
    groups
        .into_iter()
        .map(|([inspected, expected, observed], nodes)| {
            let nodes = if nodes.is_empty() {
                check.scope.noun().to_owned()
            } else {
                roadmap::nodes(&nodes)
            };
            [nodes, inspected, expected, observed]
        })
        .collect()
}

/// For a value of the whole quorum, this is the node that has reported it.
fn node_of(finding: &Finding, report: &Report) -> Option<Subject> {
    if finding.subject.id().is_some() {
        return Some(finding.subject);
    }
    let endpoint = finding.evidence.as_ref()?.endpoint.as_ref()?;
    report
        .nodes
        .iter()
        .find(|node| node.endpoint.as_ref() == Some(endpoint))?
        .node
}

fn role_in_quorum(finding: &Finding) -> Cells {
    [
        "DescribeQuorum.currentVoters".to_owned(),
        text(finding.expected),
        text(finding.observed),
    ]
}

fn lag(finding: &Finding) -> Cells {
    let expected = format!("at most {}", text(finding.expected));
    [
        "DescribeQuorum.lastCaughtUpTimestamp".to_owned(),
        expected,
        text(finding.observed),
    ]
}

/// A KRaft broker has passed this stage, although it no longer has the migration flag.
fn migration_mode(finding: &Finding) -> Cells {
    if has_mode(finding, BrokerMode::Kraft) {
        return kraft_mode(finding);
    }
    let observed = finding
        .observed
        .map(|_| Value::Bool(has_mode(finding, BrokerMode::Migration)));
    [source_of_flag(finding), "true".to_owned(), text(observed)]
}

/// Only a broker that uses ZooKeeper accepts the commands of a controller, such as `LeaderAndIsr`.
fn kraft_mode(finding: &Finding) -> Cells {
    let observed = match finding.observed {
        None => UNKNOWN,
        Some(_) if has_mode(finding, BrokerMode::Kraft) => "KRaft",
        Some(_) => "ZooKeeper",
    };
    ["ApiVersions.apiKeys", "KRaft", observed].map(String::from)
}

fn has_mode(finding: &Finding, mode: BrokerMode) -> bool {
    finding.observed == Some(Value::Name(mode.into()))
}

fn flag(finding: &Finding) -> Cells {
    [source_of_flag(finding), text(finding.expected), text(finding.observed)]
}

/// Kafka 3.4 only reports the migration flag among its settings.
fn source_of_flag(finding: &Finding) -> String {
    match source(finding) {
        Some(Source::Api {
            api: "DescribeConfigs",
            field,
            ..
        }) => (*field).to_owned(),
        _ => FLAG.to_owned(),
    }
}

fn migration_state(finding: &Finding) -> Cells {
    let origin = match source(finding) {
        _ if finding.observed.is_none() => String::new(),
        None => String::new(),
        Some(Source::Api { api: "Fetch", .. }) => " (metadata log)".to_owned(),
        Some(Source::Metrics { .. }) => " (metrics)".to_owned(),
        Some(Source::Derived(facts) | Source::Api { api: facts, .. }) => format!(" (inferred from {facts})"),
    };
    let is_later = finding.status == FindingStatus::Pass && finding.observed != finding.expected;
    let expected = state(finding.expected) + if is_later { " or later" } else { "" };
    [format!("ZkMigrationState{origin}"), expected, state(finding.observed)]
}

fn source(finding: &Finding) -> Option<&Source> {
    finding.evidence.as_ref().map(|evidence| &evidence.source)
}

fn state(value: Option<Value>) -> String {
    let state = ZkMigrationState::iter().find(|state| value == Some(Value::Name(state.into())));
    state.map_or_else(|| UNKNOWN.to_owned(), |state| state.to_string())
}

fn text(value: Option<Value>) -> String {
    match value {
        None => UNKNOWN.to_owned(),
        Some(Value::Bool(value)) => value.to_string(),
        Some(Value::Number(value)) => value.to_string(),
        Some(Value::Millis(age)) => format!("{}s ago", age / 1000),
        Some(Value::Name(name)) => name.to_owned(),
    }
}
