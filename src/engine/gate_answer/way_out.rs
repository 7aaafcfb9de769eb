//! What doesn't close a way out of a broken cluster: dangers that it cures, and outages that its checks don't need.

use crate::engine::check_result::CheckResult;
use crate::facts::outages::Outage;
use crate::facts::view::ClusterView;
use crate::framework::step::WayOut;
use crate::probe::snapshot::NodeKind;
use crate::rules::quorum::elections::stable_log;

pub(super) fn excuse_guards(way_out: WayOut, results: &mut [CheckResult], view: &ClusterView<'_>) {
    let is_cured = |it: &CheckResult| way_out.cures.iter().any(|guard| guard.id == it.check.id);
    for result in results.iter_mut().filter(|it| it.check.is_guard() && it.closes_gate()) {
        if is_cured(result) || is_part_of_the_trouble(result, view) {
            result.may_hide_danger = false;
            result.skip();
        }
    }
}

/// A guard is unknown if its node is down, or if the metadata log of the controllers can't be read. The step has its
/// own checks for both cases.
fn is_part_of_the_trouble(guard: &CheckResult, view: &ClusterView<'_>) -> bool {
    let subject = guard.finding.subject;
    let is_about_silent_node = subject.id().is_some() && view.node(subject).is_err();
    guard.may_hide_danger && (is_about_silent_node || stable_log(view).is_err())
}

/// In a way out, an outage is only a problem if it is that of a broker that closes the gate, or if no broker responds.
pub(super) fn is_in_the_way(outage: &Outage, results: &[CheckResult], view: &ClusterView<'_>) -> bool {
    let closes_gate = |it: &CheckResult| it.closes_gate() && Some(it.finding.subject) == outage.node;
    let hides_brokers = view.known_brokers.iter().all(|id| view.broker(*id).is_err());
    outage.kind == NodeKind::Broker && (hides_brokers || results.iter().any(closes_gate))
}
