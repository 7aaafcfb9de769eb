//! What a report shows besides its verdict: the stage, the progress and the warnings.

use crate::engine::failed_requests::{missing_metrics, request_warnings};
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::check::{Check, unique};
use crate::framework::notice::{self, Notice, Occasion, WarningText};
use crate::probe::snapshot::Waiver;
use crate::report::text::sentence;
use crate::report::{Problem, StageStatus, Verdict, Warning};
use crate::rules::notices::NOTICES;

/// The stage, checks and notices that a report is about.
#[derive(Clone, Default)]
pub(crate) struct Coverage {
    pub(crate) stage: Option<StageStatus>,
    /// All stages that were evaluated. `None` if there is only `stage`.
    pub(crate) stages: Option<Vec<StageStatus>>,
    pub(crate) checks: Vec<&'static Check>,
    /// The notices of this question, in addition to those that every answer has.
    pub(crate) notices: Vec<&'static Notice>,
    pub(crate) has_health: bool,
    /// Whether the question confirms a restart of the finalization.
    pub(crate) is_finalizing: bool,
}

impl Coverage {
    /// Adds checks before the others, so that they determine the progress, and win over a later check with the same id.
    pub(crate) fn after(self, checks: impl IntoIterator<Item = &'static Check>) -> Self {
        Self {
            checks: unique(checks.into_iter().chain(self.checks)),
            ..self
        }
    }

    pub(super) fn stage_verdicts(&self) -> Vec<(&'static str, Verdict)> {
        let stages = self.stages.as_deref().unwrap_or(self.stage.as_slice());
        stages.iter().map(|stage| (stage.id, stage.verdict)).collect()
    }

    pub(super) fn warnings(
        &self,
        nodes: &[Subject],
        problems: &[Problem],
        accepted: &[Waiver],
        view: &ClusterView<'_>,
    ) -> Vec<Warning> {
        let ids: Vec<&str> = problems.iter().map(|problem| problem.id).collect();
        let occasion = Occasion {
            nodes,
            checks: &self.checks,
            problems: &ids,
            accepted,
        };
        let mut warnings = request_warnings(problems, view);
        warnings.extend(find_warnings(NOTICES, occasion, view));
        if self.has_health {
            warnings.extend(missing_metrics(view));
        }
        warnings.extend(find_warnings(
            notice::unique(self.notices.iter().copied()),
            occasion,
            view,
        ));
        warnings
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
            warnings.push(Warning {
                id: notice.id,
                subject: node,
                message: sentence(clause),
            });
        }
    }
    warnings
}
