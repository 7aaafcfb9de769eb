//! Whether a stage is complete.

use crate::checks::health::health_checks;
use crate::checks::step::Stage;
use crate::judge::answer::{Coverage, ReportParts, build_report};
use crate::judge::check_result::{CheckResult, evaluate_node, verdict};
use crate::judge::evaluator::Evaluator;
use crate::judge::outages::outages;
use crate::judge::problems::find_problems;
use crate::judge::stage_order::advise_in_order;
use crate::judge::summary::{failing_clause, first_clause, no_response, stage_clause, summarize, summarize_node};
use crate::probe::snapshot::Snapshot;
use crate::questions::health::cluster::{fail_stopped_nodes, health_coverage};
use crate::questions::migration::position::stage_status_from;
use crate::questions::migration::stages::STAGES;
use crate::report::summary::Clause;
use crate::report::{Problem, Report, ReportKind, Verdict};
use crate::signals::migration_state::MIGRATION_STATE;
use crate::signals::subject::Subject;
use crate::signals::values::ZkMigrationState;
use crate::signals::view::ClusterView;

/// Evaluates the stage and all guards against the last probe. An earlier probe confirms guards and shows changes.
pub fn evaluate(stage: &'static Stage, snapshot: &Snapshot) -> Report {
    evaluate_with(stage, Options::default(), snapshot)
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Options {
    /// Limits the checks of the stage to one node. Health checks and guards always cover the whole cluster.
    pub only: Option<Subject>,
    /// Whether the cluster must also be healthy.
    pub with_health: bool,
}

pub fn evaluate_with(stage: &'static Stage, options: Options, snapshot: &Snapshot) -> Report {
    answer(stage, options, &Evaluator::new(snapshot))
}

/// One report per stage, in the order of the migration.
pub fn evaluate_stages(snapshot: &Snapshot) -> Vec<Report> {
    let evaluator = Evaluator::new(snapshot);
    STAGES.iter().map(|stage| answer(stage, Options::default(), &evaluator)).collect()
}

fn answer(stage: &'static Stage, Options { only, with_health }: Options, evaluator: &Evaluator<'_>) -> Report {
    let view = &evaluator.view;
    let mut coverage = if with_health { health_coverage() } else { Coverage::default() }.after(stage.checks);
    let mut results = match only {
        None => evaluator.evaluate(coverage.checks.clone()),
        Some(node) => {
            let (of_cluster, of_node): (Vec<_>, Vec<_>) =
                coverage.checks.iter().partition(|check| with_health && health_checks().any(|it| it.id == check.id));
            evaluator.add_guards([evaluator.results(of_cluster), evaluate_node(&of_node, view, node)].concat(), only)
        }
    };
    coverage.stage = stage_status_from(stage, &results, view);
    let outages = outages(view);
    if with_health && view.any_response() {
        fail_stopped_nodes(&mut results, &outages);
    }
    let verdict = verdict(&results);
    let problems = find_problems(verdict, &results, &outages, view);
    let summary = match only {
        None => {
            no_response(view).unwrap_or_else(|| summarize(verdict, describe(stage, verdict, &results, &problems, view)))
        }
        Some(node) => summarize_node(node, verdict, &results, &problems),
    };
    let actions = advise_in_order(coverage.stage.and(Some(stage)), with_health, &results, &outages, evaluator);
    let parts = ReportParts { kind: ReportKind::Stage, verdict, summary, problems, actions };
    build_report(parts, coverage, only.as_slice(), results, evaluator)
}

fn describe(
    stage: &Stage,
    verdict: Verdict,
    results: &[CheckResult],
    problems: &[Problem],
    view: &ClusterView<'_>,
) -> Clause {
    let clause = match verdict {
        // Such brokers can belong to another cluster than the one that is being migrated.
        Verdict::Complete if never_used_zookeeper(view) => Some(Clause::new("this cluster has never used ZooKeeper")),
        Verdict::Complete | Verdict::Done => stage_clause(stage.checks, verdict, results),
        Verdict::NotYet => failing_clause(stage.checks, results).or_else(|| first_clause(problems)),
        Verdict::Blocked | Verdict::Unknown => first_clause(problems),
    };
    clause.unwrap_or_default()
}

fn never_used_zookeeper(view: &ClusterView<'_>) -> bool {
    let state = MIGRATION_STATE.read(view, Subject::Quorum);
    state.is_ok_and(|state| state.upper.is_none() && state.value == ZkMigrationState::BornInKraft)
}
