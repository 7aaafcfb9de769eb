//! Completes a report with what every answer has.

use std::rc::Rc;

use crate::checks::health::HEALTH;
use crate::checks::notice::{self, Notice, Occasion};
use crate::checks::shared::notices::NOTICES;
use crate::checks::step::Stage;
use crate::judge::check_result::CheckResult;
use crate::judge::evaluator::Evaluator;
use crate::judge::failed_requests::{self, request_warnings};
use crate::judge::summary::progress;
use crate::judge::{nodes, notices};
use crate::probe::snapshot::ErrorKind;
use crate::questions::migration::stages;
use crate::report::summary::Summary;
use crate::report::{Action, Problem, Report, ReportKind, StageStatus, Verdict};
use crate::signals;
use crate::signals::brokers::metadata_lags;
use crate::signals::cluster::kafka_versions;
use crate::signals::leader::Leader;
use crate::signals::rollback_step::rollback;
use crate::signals::subject::Subject;

/// What a report says about the evaluated checks.
pub(crate) struct ReportParts {
    pub(crate) question: ReportKind,
    pub(crate) verdict: Verdict,
    pub(crate) summary: Summary,
    pub(crate) stage: Option<StageStatus>,
    pub(crate) stages: Vec<(&'static str, Verdict)>,
    pub(crate) problems: Vec<Problem>,
    pub(crate) actions: Vec<Action>,
    /// In addition to those of the tables.
    pub(crate) notices: Vec<&'static Notice>,
}

pub(crate) fn report(
    answer: ReportParts,
    tables: &[&'static Stage],
    nodes: &[Subject],
    results: Vec<CheckResult>,
    view: &Evaluator<'_>,
) -> Report {
    let ReportParts { question, verdict, summary, stage, stages, problems, actions, notices } = answer;
    let checks = stages::checks_of(tables.iter().copied());
    let ids: Vec<&str> = problems.iter().map(|problem| problem.id).collect();
    let occasion = Occasion { nodes, checks: &checks, problems: &ids };
    let mut warnings = request_warnings(&problems, view);
    warnings.extend(notices::warnings(NOTICES, occasion, view));
    if tables.iter().any(|table| table.id == HEALTH.id) {
        warnings.extend(failed_requests::missing_metrics(view));
    }
    let notices = notice::unique(tables.iter().flat_map(|table| table.notices).chain(notices));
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
            && results.iter().any(|it| it.error_kind().is_some_and(ErrorKind::is_access_denied)),
        summary,
        nodes: nodes::nodes(view),
        progress: progress(&checks, &results),
        voters_lag_max: leader.and_then(|leader| leader.record_lags().map(|(_, lag)| lag).max()),
        high_watermark: leader.map(|leader| leader.quorum_info.high_watermark),
        lagging: leader.map(Leader::lagging).unwrap_or_default(),
        any_response: view.any_response(),
        latencies: failed_requests::latencies(view),
        metadata_lag: metadata_lags(view),
        warnings,
        problems,
        actions,
        findings: results.into_iter().map(|it| Rc::unwrap_or_clone(it.finding)).collect(),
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
