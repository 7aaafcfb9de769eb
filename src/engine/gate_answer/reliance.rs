//! Finds the acceptances that the answer of a gate rests on.
//!
//! An acceptance can change a fact, and with it the step or the result of any check. So the gate is evaluated again
//! without one acceptance after the other. An acceptance whose absence changes nothing stays away in the following
//! evaluations, because two acceptances can cover the same broker.

use std::collections::BTreeSet;
use std::rc::Rc;

use crate::engine::check_result::CheckResult;
use crate::engine::gate::GateQuery;
use crate::engine::gate_answer::evaluation::GateEvaluation;
use crate::engine::reliance::{Reliance, brokers_given_up_by};
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::probe::snapshot::Waiver;
use crate::report::{FindingStatus, Verdict};

pub(super) fn find(query: &GateQuery<'_>, evaluation: &GateEvaluation) -> Reliance {
    let view = query.view();
    let mut reliance = Reliance::default();
    let mut needed = view.accepted.clone();
    for acceptance in view.accepted.waivers() {
        let rest = needed.without(acceptance);
        let without = GateEvaluation::new(&query.accepting(rest.clone()));
        let reasons = further_reasons(&without, evaluation);
        if shapes_interruptions(acceptance, evaluation, view) {
            reliance.add_fact(acceptance, None);
        } else if reasons.is_empty() {
            needed = rest;
        }
        for reason in reasons {
            let finding = Rc::clone(&reason.finding);
            if reason.waiver() == Some(acceptance) {
                reliance.add(acceptance, finding);
            } else {
                reliance.add_fact(acceptance, Some(finding));
            }
        }
    }
    reliance
}

/// The results that only close the gate in `other`. A blocked gate doesn't report its doubts, so these don't count.
fn further_reasons<'a>(other: &'a GateEvaluation, evaluation: &GateEvaluation) -> Vec<&'a CheckResult> {
    let known: BTreeSet<_> = evaluation.reasons().map(identity).collect();
    let is_blocked = other.verdict() == Verdict::Blocked && evaluation.verdict() == Verdict::Blocked;
    let is_hidden = |result: &CheckResult| is_blocked && result.finding.status == FindingStatus::Unknown;
    let further = other
        .reasons()
        .filter(|it| !known.contains(&identity(it)) && !is_hidden(it));
    further.collect()
}

/// The topics that the stop of a broker interrupts depend on the other brokers that count as stopped.
fn shapes_interruptions(acceptance: Waiver, evaluation: &GateEvaluation, view: &ClusterView<'_>) -> bool {
    let stopping = view.proposal.stop.ids();
    evaluation.stopping.is_some()
        && stopping.iter().any(|id| view.broker(*id).is_ok())
        && !brokers_given_up_by(acceptance, view).is_subset(&stopping)
}

fn identity(result: &CheckResult) -> (&str, Subject, &str) {
    (result.finding.id, result.finding.subject, &result.finding.text)
}
