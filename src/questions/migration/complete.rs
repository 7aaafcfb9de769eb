//! Evaluates a snapshot against stages, health checks and guards.
//!
//! The worst status decides the verdict: blocked, not yet, unknown, complete. Unknown never counts as complete.

use crate::checks::health::HEALTH;
use crate::checks::step::Stage;
use crate::judge::answer::{ReportParts, report};
use crate::judge::check_result::{CheckResult, verdict};
use crate::judge::evaluator::{Evaluator, evaluate_checks};
use crate::judge::summary::{failing_clause, first_clause, no_response, stage_clause, summarize, summarize_node};
use crate::judge::{outages, problems, stage_order};
use crate::probe::snapshot::Snapshot;
use crate::questions::health::cluster::healthy;
use crate::questions::migration::position::stage_status;
use crate::questions::migration::stages::{self, STAGES};
use crate::report::summary::{Clause, Summary};
use crate::report::{Problem, Report, ReportKind, Verdict};
use crate::signals::migration_state::MIGRATION_STATE;
use crate::signals::subject::Subject;
use crate::signals::values::ZkMigrationState;
use crate::signals::view::ClusterView;

/// Evaluates one stage and all guards against the last probe. An earlier probe confirms guards and shows changes.
#[must_use]
pub fn evaluate(stage: &'static Stage, snapshot: &Snapshot) -> Report {
    evaluate_tables(&[stage], None, snapshot)
}

/// `only` limits the stage checks to one node. Health checks and guards always cover the whole cluster.
#[must_use]
pub fn evaluate_tables(tables: &[&'static Stage], only: Option<Subject>, snapshot: &Snapshot) -> Report {
    judge_tables(tables, &Evaluator::of(snapshot), only)
}

/// One report per stage, in the order of the migration.
#[must_use]
pub fn evaluate_stages(snapshot: &Snapshot) -> Vec<Report> {
    let results = Evaluator::of(snapshot);
    STAGES.iter().map(|stage| judge_tables(&[stage], &results, None)).collect()
}

fn judge_tables(tables: &[&'static Stage], view: &Evaluator<'_>, only: Option<Subject>) -> Report {
    let first_table = tables.first().copied().unwrap_or(&HEALTH);
    let checks = stages::checks_of(tables.iter().copied());
    let with_health = tables.iter().any(|table| table.id == HEALTH.id);
    let results = evaluate_checks(&checks, with_health, view, only);
    let verdict = verdict(results.iter().map(|it| it.finding.status));
    let outages = outages::outages(view);
    let problems = problems::problems(verdict == Verdict::Unknown, &results, &outages, view);
    let stage = stage_status(first_table, &results, view);
    let answer = ReportParts {
        question: if first_table.id == HEALTH.id { ReportKind::Health } else { ReportKind::Stage },
        verdict,
        summary: match only {
            None => summary(first_table, verdict, &results, &problems, view),
            Some(node) => summarize_node(node, verdict, &results, &problems),
        },
        stage,
        stages: stage.iter().map(|stage| (stage.id, stage.verdict)).collect(),
        problems,
        actions: stage_order::actions(stage.and(Some(first_table)), with_health, &results, &outages, view),
        notices: Vec::new(),
    };
    report(answer, tables, only.as_slice(), results, view)
}

fn summary(
    stage: &Stage,
    verdict: Verdict,
    results: &[CheckResult],
    problems: &[Problem],
    view: &ClusterView<'_>,
) -> Summary {
    if let Some(summary) = no_response(view) {
        return summary;
    }
    let is_health = stage.id == HEALTH.id;
    let first_problem = || first_clause(problems);
    let clause = match verdict {
        Verdict::Complete if is_health => Some(Clause::new(healthy(view))),
        // Its brokers can belong to another cluster than the one that is being migrated.
        Verdict::Complete if never_used_zookeeper(view) => Some(Clause::new("this cluster has never used ZooKeeper")),
        Verdict::Complete | Verdict::Done => stage_clause(stage.checks, verdict, results),
        Verdict::NotYet if !is_health => failing_clause(stage.checks, results).or_else(first_problem),
        Verdict::NotYet | Verdict::Blocked | Verdict::Unknown => first_problem(),
    };
    summarize(is_health, verdict, clause.unwrap_or_default())
}

fn never_used_zookeeper(view: &ClusterView<'_>) -> bool {
    let state = MIGRATION_STATE.read(view, Subject::Quorum);
    state.is_ok_and(|state| state.upper.is_none() && state.value == ZkMigrationState::BornInKraft)
}
