//! Chooses the remedy of a failed check, and guards against deleting the data of another cluster.

use crate::engine::check_result::CheckResult;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::remedy::Remedy;
use crate::report::action::Action;
use crate::rules::purposes;

pub(crate) struct ChosenRemedy {
    pub(crate) remedy: &'static Remedy,
    /// The topic for `explain`.
    pub(crate) explain: &'static str,
    pub(crate) subject: Subject,
}

/// Returns the remedy that fits this cluster. A remedy that deletes data needs proof that all nodes belong to one
/// cluster.
pub(crate) fn safe_remedy(result: &CheckResult, view: &ClusterView<'_>) -> ChosenRemedy {
    let CheckResult { finding, check, .. } = result;
    let alternative = check
        .alternative
        .as_ref()
        .filter(|alternative| (alternative.only_where)(view));
    let remedy = alternative
        .map_or(&check.remedy, |alternative| &alternative.remedy)
        .for_cluster(view);
    if remedy.deletes_data
        && let Some(check) = purposes::against_deletion(view)
    {
        return ChosenRemedy {
            remedy: &check.remedy,
            explain: check.id,
            subject: Subject::Quorum,
        };
    }
    ChosenRemedy {
        remedy,
        explain: finding.id,
        subject: finding.subject,
    }
}

/// The fix of a problem. Only the actions of a report have a configuration and commands.
pub(crate) fn fix(result: &CheckResult, view: &ClusterView<'_>) -> Action {
    let ChosenRemedy { remedy, subject, .. } = safe_remedy(result, view);
    Action::new(
        &Remedy {
            config: None,
            commands: None,
            procedure: None,
            ..*remedy
        },
        &subject.as_nodes(),
        view,
    )
}
