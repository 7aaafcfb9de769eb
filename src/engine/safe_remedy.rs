//! Chooses the remedy of a failed check, and guards against deleting the data of another cluster.

use crate::engine::check_result::CheckResult;
use crate::facts::cluster::is_one_cluster;
use crate::facts::subject::Subject;
use crate::facts::values::BrokerMode;
use crate::facts::view::ClusterView;
use crate::framework::remedy::Remedy;
use crate::report::action::Action;
use crate::rules::cluster_id::SAME_CLUSTER;

pub(crate) struct ChosenRemedy {
    pub(crate) remedy: &'static Remedy,
    /// The topic for `explain`.
    pub(crate) explain: &'static str,
    pub(crate) subject: Subject,
}

/// A remedy that deletes data needs proof that all nodes belong to one cluster, because a mistyped `-C` would otherwise
/// delete the data of another cluster.
pub(crate) fn safe_remedy(result: &CheckResult, view: &ClusterView<'_>) -> ChosenRemedy {
    let CheckResult { finding, check, .. } = result;
    let cheaper = check.cheaper.as_ref().filter(|cheaper| (cheaper.only_where)(view));
    let remedy = cheaper.map_or(&check.remedy, |cheaper| &cheaper.remedy).for_cluster(view);
    if !remedy.deletes_data || !has_kraft_broker(view) && is_one_cluster(view).is_proven() {
        ChosenRemedy { remedy, explain: finding.id, subject: finding.subject }
    } else {
        ChosenRemedy { remedy: &SAME_CLUSTER.remedy, explain: SAME_CLUSTER.id, subject: Subject::Quorum }
    }
}

/// The fix of a problem. Only the actions of a report have a configuration and commands.
pub(crate) fn fix(result: &CheckResult, view: &ClusterView<'_>) -> Action {
    let ChosenRemedy { remedy, subject, .. } = safe_remedy(result, view);
    Action::new(&Remedy { config: None, commands: None, procedure: None, ..*remedy }, &subject.as_nodes(), view)
}

/// Such a broker loses its replicas with the controllers' data, also if it is down now.
fn has_kraft_broker(view: &ClusterView<'_>) -> bool {
    view.known_brokers.iter().any(|id| view.mode(*id).last() == Some(BrokerMode::Kraft))
}
