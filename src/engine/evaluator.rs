//! Evaluates each check and each guard once for the last probe. Every question about this probe shares the results.

use std::cell::{OnceCell, RefCell};
use std::rc::Rc;

use crate::engine::check_result::{CheckResult, evaluate_scope, verdict, without_value, worst_first};
use crate::engine::dangers::find_danger;
use crate::facts::accepted::Accepted;
use crate::facts::direction::needs_no_controllers;
use crate::facts::identity::wrong_id;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::check::Check;
use crate::probe::snapshot::{Snapshot, Timestamp};
use crate::report::{FindingStatus, Verdict};
use crate::rules::guards::GUARDS;
use crate::rules::purposes;

pub(crate) struct Evaluator<'a> {
    pub(crate) view: ClusterView<'a>,
    /// When the first probe of the snapshot began.
    pub(crate) began: Timestamp,
    checks: RefCell<Vec<(&'static Check, Vec<CheckResult>)>>,
    guards: OnceCell<Vec<CheckResult>>,
}

impl<'a> Evaluator<'a> {
    pub(crate) fn new(snapshot: &'a Snapshot) -> Self {
        Self::accepting(snapshot, Accepted::of(&snapshot.expected))
    }

    pub(crate) fn accepting(snapshot: &'a Snapshot, accepted: Accepted) -> Self {
        let view = ClusterView::latest_accepting(snapshot, accepted);
        let began = snapshot.probes.first().unwrap_or(view.probe).began;
        Self {
            view,
            began,
            checks: RefCell::default(),
            guards: OnceCell::new(),
        }
    }

    /// One result for each subject of each check, in the order of the checks and without the guards.
    pub(crate) fn results(&self, checks: impl IntoIterator<Item = &'static Check>) -> Vec<CheckResult> {
        let mut cache = self.checks.borrow_mut();
        let mut results = Vec::new();
        for check in checks {
            if let Some((_, known)) = cache.iter().find(|(other, _)| is_same(check, other)) {
                results.extend_from_slice(known);
            } else {
                let new = evaluate_scope(check, &self.view);
                results.extend_from_slice(&new);
                cache.push((check, new));
            }
        }
        results
    }

    /// The results so far that a person has accepted.
    pub(crate) fn accepted_results(&self) -> Vec<CheckResult> {
        let cache = self.checks.borrow();
        let results = cache.iter().flat_map(|(_, results)| results);
        results.filter(|it| it.accepted_by.is_some()).cloned().collect()
    }

    /// The verdict of these checks, without the guards.
    pub(crate) fn verdict(&self, checks: impl IntoIterator<Item = &'static Check>) -> Verdict {
        verdict(&self.results(checks))
    }

    /// The results of these checks and of all guards, worst first.
    pub(crate) fn evaluate(&self, checks: impl IntoIterator<Item = &'static Check>) -> Vec<CheckResult> {
        self.add_guards(self.results(checks), None)
    }

    /// Adds the results of all guards, and sorts worst first. `only` is set if the question is about one node.
    pub(crate) fn add_guards(&self, mut results: Vec<CheckResult>, only: Option<Subject>) -> Vec<CheckResult> {
        let view = &self.view;
        results.extend_from_slice(
            self.guards
                .get_or_init(|| GUARDS.iter().flat_map(|it| find_danger(it, view)).collect()),
        );
        // Without controllers, no guard can trigger. If the question is about one node, a hidden danger at another
        // node doesn't change what this node has done.
        let has_no_controllers = needs_no_controllers(view);
        for result in results.iter_mut().filter(|it| it.may_hide_danger) {
            let subject = result.finding.subject;
            if has_no_controllers || only.is_some_and(|only| subject != only && subject != Subject::Quorum) {
                result.may_hide_danger = false;
                result.skip();
            }
        }
        results.extend(wrong_ids(view));
        if verdict(results.iter().filter(|it| !it.may_hide_danger)) != Verdict::Complete {
            // Another finding already prevents completion.
            results
                .iter_mut()
                .filter(|it| it.may_hide_danger)
                .for_each(CheckResult::skip);
        }
        worst_first(&mut results);
        results
    }
}

/// The id alone doesn't identify a check, because several lists contain a copy of it, and some copies have another
/// condition, failure or risk.
pub(crate) fn is_same(one: &Check, other: &Check) -> bool {
    let variant = |check: &Check| {
        (
            check.id,
            check.when.map(std::ptr::from_ref),
            check.is_optional,
            check.failure,
            check.waiver(),
        )
    };
    variant(one) == variant(other)
}

/// An address with a wrong id hides the node that has this id.
fn wrong_ids(view: &ClusterView<'_>) -> impl Iterator<Item = CheckResult> {
    view.index.unidentified.iter().filter_map(|(node, ids)| {
        let error = wrong_id(node, ids)?;
        let check = purposes::of_wrong_id(node.node_kind);
        let message = format!("{}: {}: {}", check.unknown, node.endpoint, error.message);
        let mut result = without_value(check, FindingStatus::Unknown, Subject::Cluster, &message);
        Rc::make_mut(&mut result.finding).says_unknown = true;
        Some(CheckResult {
            may_hide_danger: true,
            ..result
        })
    })
}
