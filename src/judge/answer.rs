//! Completes a report with what every answer has.

use std::rc::Rc;

use crate::checks::dynamic_settings::RESTORE_SETTINGS;
use crate::checks::notice::{self, Notice, Occasion, WarningText};
use crate::checks::shared::notices::NOTICES;
use crate::checks::{Check, unique};
use crate::judge::check_result::CheckResult;
use crate::judge::evaluator::Evaluator;
use crate::judge::failed_requests::{self, request_warnings};
use crate::judge::nodes;
use crate::judge::summary::progress;
use crate::probe::snapshot::{ErrorKind, Waiver};
use crate::report::action::Action;
use crate::report::summary::Summary;
use crate::report::text::sentence;
use crate::report::{Problem, Report, ReportKind, StageStatus, Verdict, Warning};
use crate::signals;
use crate::signals::brokers::metadata_lags;
use crate::signals::cluster::kafka_versions;
use crate::signals::leader::Leader;
use crate::signals::rollback_step::rollback;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

/// What a question has concluded from its checks.
pub(crate) struct ReportParts {
    pub(crate) kind: ReportKind,
    pub(crate) verdict: Verdict,
    pub(crate) summary: Summary,
    pub(crate) problems: Vec<Problem>,
    pub(crate) actions: Vec<Action>,
}

/// The stage, checks and notices that a report is about.
#[derive(Clone, Default)]
pub(crate) struct Coverage {
    pub(crate) stage: Option<StageStatus>,
    pub(crate) checks: Vec<&'static Check>,
    /// In addition to the notices that every answer has.
    pub(crate) notices: Vec<&'static Notice>,
    pub(crate) has_health: bool,
}

impl Coverage {
    /// Adds checks before the others. So they determine the progress, and win over a later check with the same id.
    pub(crate) fn after(self, checks: impl IntoIterator<Item = &'static Check>) -> Self {
        Self { checks: unique(checks.into_iter().chain(self.checks)), ..self }
    }
}

/// `nodes` are those in the question, and empty for the whole cluster.
pub(crate) fn build_report(
    ReportParts { kind, verdict, summary, problems, mut actions }: ReportParts,
    Coverage { stage, checks, notices, has_health }: Coverage,
    nodes: &[Subject],
    results: Vec<CheckResult>,
    evaluator: &Evaluator<'_>,
) -> Report {
    let view = &evaluator.view;
    let ids: Vec<&str> = problems.iter().map(|problem| problem.id).collect();
    let occasion = Occasion { nodes, checks: &checks, problems: &ids };
    let mut warnings = request_warnings(&problems, view);
    warnings.extend(find_warnings(NOTICES, occasion, view));
    if has_health {
        warnings.extend(failed_requests::missing_metrics(view));
    }
    warnings.extend(find_warnings(notice::unique(notices), occasion, view));
    let leader = view.live_leader().ok();
    for action in &mut actions {
        pass_on_waivers(action, view);
    }
    Report {
        kind,
        stage,
        rollback: rollback(view),
        upgrade_limit: signals::quorum::upgrade_limit(view),
        stages: stage.iter().map(|stage| (stage.id, stage.verdict)).collect(),
        only: if let [node] = nodes { Some(*node) } else { None },
        interrupted: None,
        rounds: None,
        comparisons: Vec::new(),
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
        began: evaluator.began,
        ended: view.probe.ended,
        recorded: None,
        wait: None,
    }
}

/// A precondition must not stay closed for what a person has accepted, or for lines that its action adds to the file.
fn pass_on_waivers(action: &mut Action, view: &ClusterView<'_>) {
    let mut waivers = view.declared.accepted.clone();
    waivers.extend((action.id == RESTORE_SETTINGS.id).then_some(Waiver::DynamicSettingsKept));
    if let Some(command) = action.only_if.as_mut().filter(|_| !waivers.is_empty()) {
        command.push(format!("--accept={}", waivers.into_iter().map(Waiver::id).collect::<Vec<_>>().join(",")));
    }
}

pub(crate) fn find_warnings(
    notices: impl IntoIterator<Item = &'static Notice>,
    occasion: Occasion<'_>,
    view: &ClusterView<'_>,
) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for notice in notices {
        for WarningText { node, clause } in (notice.find)(view, occasion) {
            warnings.push(Warning { id: notice.id, subject: node, message: sentence(clause) });
        }
    }
    warnings
}
