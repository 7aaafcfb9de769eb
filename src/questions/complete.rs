//! Evaluates a snapshot against stages, health checks and guards.
//!
//! The worst status decides the verdict: blocked, not yet, unknown, complete. Unknown never counts as complete.

pub mod summary;

use std::rc::Rc;

use crate::checks::health::HEALTH;
use crate::checks::notices::NOTICES;
use crate::checks::step::Stage;
use crate::checks::{Check, Occasion};
use crate::judge::evaluated::{Evaluated, verdict};
use crate::judge::results::{Results, evaluate_checks};
use crate::judge::summary::{of_node, progress};
use crate::judge::{failed_requests, nodes, notices, outages, problems, stage_order};
use crate::probe::snapshot::{ErrorKind, Snapshot};
use crate::questions::migration::position;
use crate::questions::migration::stages::{self, STAGES, earlier};
use crate::report::summary::Summary;
use crate::report::{Action, Problem, Question, Report, StageStatus, Verdict};
use crate::signals;
use crate::signals::brokers::metadata_lags;
use crate::signals::cluster::kafka_versions;
use crate::signals::leader::Leader;
use crate::signals::rollback_step::rollback;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

/// Evaluates one stage and all guards against the last probe. An earlier probe confirms guards and shows changes.
#[must_use]
pub fn evaluate(stage: &'static Stage, snapshot: &Snapshot) -> Report {
    evaluate_tables(&[stage], None, snapshot)
}

/// `only` limits the stage checks to one node. Health checks and guards always cover the whole cluster.
#[must_use]
pub fn evaluate_tables(tables: &[&'static Stage], only: Option<Subject>, snapshot: &Snapshot) -> Report {
    judge_tables(tables, &Results::of(snapshot), only)
}

/// One report per stage, in the order of the migration.
#[must_use]
pub fn evaluate_stages(snapshot: &Snapshot) -> Vec<Report> {
    let results = Results::of(snapshot);
    STAGES.iter().map(|stage| judge_tables(&[stage], &results, None)).collect()
}

/// What a report says about the evaluated checks.
pub(crate) struct Answer {
    pub(crate) question: Question,
    pub(crate) verdict: Verdict,
    pub(crate) summary: Summary,
    pub(crate) stage: Option<StageStatus>,
    pub(crate) stages: Vec<(&'static str, Verdict)>,
    pub(crate) problems: Vec<Problem>,
    pub(crate) actions: Vec<Action>,
    /// In addition to those of the tables.
    pub(crate) notices: Vec<&'static Check>,
}

fn judge_tables(tables: &[&'static Stage], view: &Results<'_>, only: Option<Subject>) -> Report {
    let first_table = tables.first().copied().unwrap_or(&HEALTH);
    let checks = stages::checks_of(tables.iter().copied());
    let with_health = tables.iter().any(|table| table.id == HEALTH.id);
    let evaluated = evaluate_checks(&checks, with_health, view, only);
    let verdict = verdict(evaluated.iter().map(|evaluated| evaluated.finding.status));
    let outages = outages::outages(view);
    let problems = problems::problems(verdict == Verdict::Unknown, &evaluated, &outages, view);
    let stage = stage_status(first_table, &evaluated, view);
    let answer = Answer {
        question: if first_table.id == HEALTH.id { Question::Health } else { Question::Stage },
        verdict,
        summary: match only {
            None => summary::summary(first_table, verdict, &evaluated, &problems, view),
            Some(node) => of_node(node, verdict, &evaluated, &problems),
        },
        stage,
        stages: stage.iter().map(|stage| (stage.id, stage.verdict)).collect(),
        problems,
        actions: stage_order::actions(stage.and(Some(first_table)), with_health, &evaluated, &outages, view),
        notices: Vec::new(),
    };
    report(answer, tables, only.as_slice(), evaluated, view)
}

pub(crate) fn report(
    answer: Answer,
    tables: &[&'static Stage],
    nodes: &[Subject],
    evaluated: Vec<Evaluated>,
    view: &Results<'_>,
) -> Report {
    let Answer { question, verdict, summary, stage, stages, problems, actions, notices } = answer;
    let checks = stages::checks_of(tables.iter().copied());
    let ids: Vec<&str> = problems.iter().map(|problem| problem.id).collect();
    let occasion = Occasion { nodes, checks: &checks, problems: &ids };
    let mut warnings = failed_requests::errors(&problems, view);
    warnings.extend(notices::warnings(NOTICES, occasion, view));
    if tables.iter().any(|table| table.id == HEALTH.id) {
        warnings.extend(failed_requests::missing_metrics(view));
    }
    let notices = stages::unique(tables.iter().flat_map(|table| table.notices).chain(notices));
    warnings.extend(notices::warnings(notices, occasion, view));
    let leader = view.live_leader().ok();
    Report {
        question,
        stage,
        rollback: rollback(view),
        upgrade_limit: signals::quorum::upgrade_limit(view),
        stages,
        only: single(nodes),
        interrupted: None,
        verdict,
        access_denied: verdict == Verdict::Unknown
            && evaluated.iter().any(|evaluated| evaluated.error_kind().is_some_and(ErrorKind::is_access_denied)),
        summary,
        nodes: nodes::nodes(view),
        progress: progress(&checks, &evaluated),
        voters_lag_max: leader.and_then(|leader| leader.record_lags().map(|(_, lag)| lag).max()),
        high_watermark: leader.map(|leader| leader.quorum_info.high_watermark),
        lagging: leader.map(Leader::lagging).unwrap_or_default(),
        any_response: view.any_response(),
        latencies: failed_requests::latencies(view),
        metadata_lag: metadata_lags(view),
        warnings,
        problems,
        actions,
        findings: evaluated.into_iter().map(|evaluated| Rc::unwrap_or_clone(evaluated.finding)).collect(),
        cluster_name: None,
        cluster_id: failed_requests::cluster_id(view),
        kafka_versions: kafka_versions(view).into_keys().collect(),
        began: view.began,
        ended: view.probe.ended,
        recorded: None,
        wait: None,
    }
}

pub(crate) fn single(nodes: &[Subject]) -> Option<Subject> {
    if let [node] = nodes { Some(*node) } else { None }
}

/// `None` for health. The verdict leaves health checks out.
pub(crate) fn stage_status(
    stage: &'static Stage,
    evaluated: &[Evaluated],
    view: &ClusterView<'_>,
) -> Option<StageStatus> {
    stage.step.as_ref()?;
    let is_relevant = |it: &&Evaluated| it.check.is_guard() || stage.checks.iter().any(|other| other.id == it.check.id);
    let certain = evaluated.iter().filter(|evaluated| !evaluated.is_doubt).filter(is_relevant);
    let verdict = match verdict(certain.map(|evaluated| evaluated.finding.status)) {
        // A failed health check has skipped these doubts, but it doesn't count here.
        Verdict::Complete if evaluated.iter().any(|evaluated| evaluated.is_doubt) => Verdict::Unknown,
        verdict => verdict,
    };
    Some(StageStatus {
        id: stage.id,
        number: earlier(stage).len() + 1,
        verdict,
        position: position::position(stage, view),
        next: stages::next(stage).map(|next| next.id),
    })
}
