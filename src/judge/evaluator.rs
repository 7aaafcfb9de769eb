//! Compares each check and each guard with the last probe, once. Every question about this probe uses the same results.

use std::cell::{OnceCell, RefCell};
use std::ops::Deref;
use std::sync::LazyLock;

use crate::checks::Check;
use crate::checks::guards::GUARDS;
use crate::checks::health::HEALTH;
use crate::checks::shared::{BROKERS_KNOWN, CONTROLLERS_KNOWN};
use crate::judge::check_result::{CheckResult, evaluate_node, evaluate_scope, verdict, without_value, worst_first};
use crate::judge::dangers::find_danger;
use crate::kafka::TargetRelease;
use crate::probe::snapshot::{Endpoint, NodeKind, Probe, Snapshot, Timestamp};
use crate::report::{FindingStatus, Verdict};
use crate::signals::identity::wrong_id;
use crate::signals::rollback_step::{RollbackStep, rollback_step};
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

/// The last probe with its results.
pub(crate) struct Evaluator<'a> {
    pub(crate) began: Timestamp,
    view: ClusterView<'a>,
    of_checks: RefCell<Vec<(&'static Check, Vec<CheckResult>)>>,
    of_guards: OnceCell<Vec<CheckResult>>,
}

impl<'a> Deref for Evaluator<'a> {
    type Target = ClusterView<'a>;

    fn deref(&self) -> &ClusterView<'a> {
        &self.view
    }
}

impl<'a> Evaluator<'a> {
    pub(crate) fn of(snapshot: &'a Snapshot) -> Self {
        static NOTHING: LazyLock<Probe> = LazyLock::new(Probe::default);
        let (last, earlier) = snapshot.probes.split_last().unwrap_or((&*NOTHING, &[]));
        let earlier = earlier.last().map(|probe| Box::new(ClusterView::new(snapshot, probe)));
        Self {
            began: snapshot.probes.first().unwrap_or(last).began,
            view: ClusterView { earlier, ..ClusterView::new(snapshot, last) },
            of_checks: RefCell::default(),
            of_guards: OnceCell::new(),
        }
    }

    /// The last probe of the recording is the earlier one.
    pub(crate) fn since(recorded: &'a Snapshot, current: &'a Snapshot) -> Self {
        let current = Self::of(current);
        Self { view: ClusterView { earlier: Some(Box::new(Self::of(recorded).view)), ..current.view }, ..current }
    }

    pub(crate) fn for_upgrade(self, upgrade_to: Option<TargetRelease>) -> Self {
        Self { view: ClusterView { upgrade_to, ..self.view }, ..self }
    }

    pub(crate) fn for_address(self, new_address: Option<Endpoint>) -> Self {
        Self { view: ClusterView { new_address, ..self.view }, ..self }
    }

    pub(crate) fn for_stop_of(self, nodes: &[Subject]) -> Self {
        let stopping_together = nodes.iter().filter_map(|node| node.id()).filter(|_| nodes.len() > 1).collect();
        Self { view: ClusterView { stopping_together, ..self.view }, ..self }
    }

    /// One result for each subject of the check.
    pub(crate) fn of_check(&self, check: &'static Check) -> Vec<CheckResult> {
        let known = self.of_checks.borrow().iter().find(|(other, _)| is_same(check, other)).map(|it| it.1.clone());
        known.unwrap_or_else(|| {
            let results = evaluate_scope(check, &self.view);
            self.of_checks.borrow_mut().push((check, results.clone()));
            results
        })
    }

    fn of_guards(&self) -> &[CheckResult] {
        self.of_guards.get_or_init(|| GUARDS.iter().flat_map(|guard| find_danger(guard, &self.view)).collect())
    }
}

/// Several lists contain a copy of the same check, and some of them with another condition or failure.
pub(crate) fn is_same(one: &Check, other: &Check) -> bool {
    let variant = |check: &Check| (check.id, check.when.map(std::ptr::from_ref), check.is_optional, check.failure);
    variant(one) == variant(other)
}

/// Evaluates all checks and guards, worst result first.
pub(crate) fn evaluate_checks(
    checks: &[&'static Check],
    with_health: bool,
    evaluator: &Evaluator<'_>,
    only: Option<Subject>,
) -> Vec<CheckResult> {
    let mut results: Vec<CheckResult> = match only {
        None => checks.iter().flat_map(|check| evaluator.of_check(check)).collect(),
        Some(node) => {
            let is_health_check =
                |check: &&'static Check| with_health && HEALTH.checks.iter().any(|other| other.id == check.id);
            let (health_checks, stage_checks): (Vec<_>, Vec<_>) = checks.iter().copied().partition(is_health_check);
            health_checks
                .into_iter()
                .flat_map(|check| evaluator.of_check(check))
                .chain(evaluate_node(&stage_checks, evaluator, node))
                .collect()
        }
    };
    results.extend_from_slice(evaluator.of_guards());
    // Without controllers, no guard triggers. And what another node may hide doesn't change what one node has done.
    let has_no_controllers = are_controllers_absent(evaluator);
    let is_other = |subject| only.is_some_and(|only| subject != only && subject != Subject::Quorum);
    for doubt in results.iter_mut().filter(|it| it.is_doubt && (has_no_controllers || is_other(it.finding.subject))) {
        doubt.is_doubt = false;
        doubt.skip();
    }
    results.extend(wrong_ids(evaluator));
    let certain_statuses = results.iter().filter(|it| !it.is_doubt).map(|it| it.finding.status);
    if verdict(certain_statuses) != Verdict::Complete {
        // Another finding already prevents completion.
        results.iter_mut().filter(|it| it.is_doubt).for_each(CheckResult::skip);
    }
    worst_first(&mut results);
    results
}

/// Whether the controllers aren't set up yet, or have left on the way back to ZooKeeper. Before a broker is the controller
/// again, only a person knows that they were stopped.
fn are_controllers_absent(view: &ClusterView<'_>) -> bool {
    let mut controllers = view.probe.nodes_of(NodeKind::Controller);
    let needs_none = |step| match step {
        RollbackStep::LeaveKraft | RollbackStep::StopControllers => false,
        RollbackStep::DeleteZnodes => view.declared.controllers_stopped,
        RollbackStep::LeaveMigration | RollbackStep::Done => true,
    };
    !controllers.any(|node| node.api_versions.result.is_ok()) && rollback_step(view).is_ok_and(needs_none)
}

/// An address with a wrong id hides the node that has this id.
fn wrong_ids(view: &ClusterView<'_>) -> impl Iterator<Item = CheckResult> {
    view.index.unidentified.iter().filter_map(|(node, ids)| {
        let error = wrong_id(node, ids)?;
        let check = if node.node_kind == NodeKind::Broker { &BROKERS_KNOWN } else { &CONTROLLERS_KNOWN };
        let message = format!("{}: {}: {}", check.unknown, node.endpoint, error.message);
        Some(CheckResult { is_doubt: true, ..without_value(check, FindingStatus::Unknown, Subject::Cluster, &message) })
    })
}
