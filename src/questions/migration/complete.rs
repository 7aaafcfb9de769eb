//! Whether a stage is complete.

use crate::engine::addendum::Addendum;
use crate::engine::advice::stage_order::advise_in_order;
use crate::engine::check_result::{CheckResult, evaluate_node};
use crate::engine::conclusion::{Case, Inquiry, Judgement, conclude};
use crate::engine::coverage::Coverage;
use crate::engine::evaluator::Evaluator;
use crate::engine::lasting;
use crate::engine::metadata_state::{metadata_state, with_state};
use crate::engine::summary::{
    clause_with_remaining, first_clause, no_response, stage_clause, summarize, summarize_node,
};
use crate::facts::migration_state::{MIGRATION_STATE, is_migrated};
use crate::facts::outages::outages;
use crate::questions::health::cluster::health_coverage;
use crate::questions::migration::position::stage_status_from;
use crate::questions::migration::stages::STAGES;
use crate::questions::migration::stages::brokers_in_migration::{BROKERS_IN_MIGRATION, ENTER_MIGRATION};
use crate::questions::migration::stages::finalized::FINALIZED;
use crate::questions::migration::stages::quorum_provisioned::QUORUM_PROVISIONED;
use crate::report::action::Action;
use crate::report::metadata_state::MetadataState;
use crate::report::summary::{Clause, Summary};
use crate::report::{Problem, Report, Verdict, Warning};
use crate::rules::health::health_checks;
use crate::rules::migration::stored_values::VALUES_NOT_CHECKED;
use crate::rules::prelude::*;
use crate::rules::topics::ids::TOPIC_IDS_NOT_CHECKED;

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
    STAGES
        .iter()
        .map(|stage| answer(stage, Options::default(), &evaluator))
        .collect()
}

fn answer<'a>(stage: &'static Stage, Options { only, with_health }: Options, evaluator: &'a Evaluator<'a>) -> Report {
    let view = &evaluator.view;
    let mut coverage = if with_health {
        health_coverage()
    } else {
        Coverage::default()
    }
    .after(stage.checks);
    let results = match only {
        None => evaluator.evaluate(coverage.checks.clone()),
        Some(node) => {
            let (of_cluster, of_node): (Vec<_>, Vec<_>) = coverage
                .checks
                .iter()
                .partition(|check| with_health && health_checks().any(|it| it.id == check.id));
            evaluator.add_guards(
                [evaluator.results(of_cluster), evaluate_node(&of_node, view, node)].concat(),
                only,
            )
        }
    };
    coverage.stage = stage_status_from(stage, &results, view);
    coverage.is_finalizing = stage.id == FINALIZED.id && matches!(only, Some(Subject::Controller(_)));
    let mut addendum = Addendum::default();
    if with_health && can_precede_migration(stage) && is_migrated(view).is_ruled_out() {
        coverage.notices.extend([&VALUES_NOT_CHECKED, &TOPIC_IDS_NOT_CHECKED]);
        addendum.warnings = obstacles_of_migration(view);
    }
    let case = Case {
        question: Question {
            with_health,
            ..Question::stage(stage.id).about(only.as_slice())
        },
        nodes: Vec::from_iter(only),
        coverage,
        results,
        outages: outages(view),
        needs_running_nodes: with_health && view.any_response(),
        evaluator,
    };
    conclude(case, &StageInquiry(stage), addendum)
}

/// Whether the next restart after this answer can begin the metadata migration. Many scripts ask no gate before it.
pub(crate) fn can_precede_migration(stage: &Stage) -> bool {
    [QUORUM_PROVISIONED.id, BROKERS_IN_MIGRATION.id].contains(&stage.id)
}

/// Warns of the failed checks that only the gate has. Health warns of those that last.
fn obstacles_of_migration(view: &ClusterView<'_>) -> Vec<Warning> {
    let checks = ENTER_MIGRATION.own_checks().into_iter();
    checks
        .filter(|check| check.span == Span::Only(Moment::Entry))
        .filter_map(|check| lasting::warning(check, "gate brokers-in-migration", view))
        .collect()
}

struct StageInquiry(&'static Stage);

impl Inquiry for StageInquiry {
    fn summarize(&self, case: &Case<'_>, Judgement { verdict, problems }: &Judgement) -> Summary {
        if let Some(node) = case.nodes.first() {
            return summarize_node(*node, *verdict, &case.results, problems);
        }
        let clause = describe(self.0, *verdict, &case.results, problems, case.view());
        no_response(case.view()).unwrap_or_else(|| summarize(*verdict, clause))
    }

    fn advise(&self, case: &Case<'_>, _: &Judgement) -> Vec<Action> {
        let of_migration = case.coverage.stage.and(Some(self.0));
        advise_in_order(
            of_migration,
            case.question.with_health,
            &case.results,
            &case.outages,
            case.evaluator,
        )
    }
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
        Verdict::Complete | Verdict::Done => {
            stage_clause(stage.checks, verdict, results).map(|it| with_state(it, changed_state(stage, view)))
        }
        Verdict::NotYet => clause_with_remaining(stage.checks, results).or_else(|| first_clause(problems)),
        Verdict::Blocked | Verdict::Unknown => first_clause(problems),
    };
    clause.unwrap_or_default()
}

fn never_used_zookeeper(view: &ClusterView<'_>) -> bool {
    let state = MIGRATION_STATE.read(view, Subject::Quorum);
    state.is_ok_and(|state| state.upper.is_none() && state.value == ZkMigrationState::BornInKraft)
}

fn changed_state(stage: &Stage, view: &ClusterView<'_>) -> Option<MetadataState> {
    [BROKERS_IN_MIGRATION.id, FINALIZED.id]
        .contains(&stage.id)
        .then(|| metadata_state(view))?
}
