//! The brokers that have responded earlier in a wait. They matter while a restart hides them from a probe.

use std::collections::BTreeMap;

use crate::facts::view::ClusterView;
use crate::framework::question::QuestionKind;
use crate::probe::Address;
use crate::probe::snapshot::{Depth, Endpoint, NodeId, Snapshot};
use crate::report::{Report, Verdict};

#[derive(Debug, Default)]
pub struct FormerBrokers(BTreeMap<NodeId, Endpoint>);

impl FormerBrokers {
    pub fn remember(&mut self, snapshot: &Snapshot) {
        let view = ClusterView::latest(snapshot);
        let responding = view
            .index
            .brokers
            .keys()
            .filter_map(|id| Some((*id, view.broker(*id).ok()?.0)));
        self.0.extend(responding.map(|(id, node)| (id, node.endpoint.clone())));
    }

    /// The addresses for another probe, if no broker has responded, or if a stage counts too few brokers. A broker that
    /// has been removed for good never turns a yes into a no.
    pub fn complete(&self, configured: &[Address], report: &Report, snapshot: &Snapshot) -> Option<Vec<Address>> {
        let counts_brokers = matches!(report.question.kind, QuestionKind::Stage(_))
            && report.verdict == Verdict::NotYet
            && snapshot.depth == Depth::Stage;
        if !(is_cut_off(snapshot) && report.verdict != Verdict::Complete || counts_brokers) {
            return None;
        }
        self.add_missing(configured, snapshot)
    }

    /// The configured addresses, plus those of the former brokers that the snapshot lacks. `None` if it lacks none.
    pub(crate) fn add_missing(&self, configured: &[Address], snapshot: &Snapshot) -> Option<Vec<Address>> {
        let view = ClusterView::latest(snapshot);
        let is_unused = |endpoint: &Endpoint| configured.iter().all(|it| it.endpoint != *endpoint || it.id.is_none());
        let missing = self
            .0
            .iter()
            .filter(|(id, endpoint)| !view.index.brokers.contains_key(id) && is_unused(endpoint));
        let missing: Vec<Address> = missing
            .map(|(id, endpoint)| Address {
                id: Some(*id),
                endpoint: endpoint.clone(),
            })
            .collect();
        let others = configured
            .iter()
            .filter(|address| missing.iter().all(|it| it.endpoint != address.endpoint));
        (!missing.is_empty()).then(|| others.chain(&missing).cloned().collect())
    }
}

pub(crate) fn is_cut_off(snapshot: &Snapshot) -> bool {
    ClusterView::latest(snapshot).brokers().all(|node| !node.responds())
}
