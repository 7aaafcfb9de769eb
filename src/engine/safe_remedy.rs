//! Chooses the remedy of a failed check and its nodes, and guards against deleting the data of another cluster.

use crate::engine::check_result::CheckResult;
use crate::facts::mode::ZK_MIGRATION_READY;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::loss::Loss;
use crate::framework::remedy::{Remedy, Targets};
use crate::framework::scope::Scope;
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
    if remedy.loss == Loss::Data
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

/// The nodes that the remedy for a finding about `subject` applies to.
pub(crate) fn targets(subject: Subject, remedy: &Remedy, view: &ClusterView<'_>) -> Vec<Subject> {
    let has_flag = |node: &Subject| ZK_MIGRATION_READY.truth(view, *node).is_proven();
    match remedy.on {
        Targets::Failing => subject.as_nodes(),
        Targets::Leader => Vec::from_iter(leader(view)),
        Targets::Controllers => {
            let controllers = Scope::Controllers.resolve(view).into_iter();
            controllers
                .filter(|node| remedy.config.is_none() || has_flag(node))
                .collect()
        }
        Targets::Brokers(find) => find(view).into_iter().map(Subject::Broker).collect(),
        Targets::Nobody => Vec::new(),
    }
}

pub(crate) fn leader(view: &ClusterView<'_>) -> Option<Subject> {
    view.live_leader().ok().map(|leader| Subject::Controller(leader.id()))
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
        &targets(subject, remedy, view),
        view,
    )
}
