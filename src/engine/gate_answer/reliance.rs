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
use crate::engine::reliance::Reliance;
use crate::facts::subject::Subject;
use crate::probe::snapshot::Waiver;

pub(super) fn find(query: &GateQuery<'_>, evaluation: &GateEvaluation) -> Reliance {
    let accepted = &query.view().accepted;
    let known: BTreeSet<_> = evaluation.reasons().map(identity).collect();
    let mut reliance = Reliance::default();
    let mut needed = accepted.clone();
    for acceptance in accepted.waivers() {
        let rest = needed.without(acceptance);
        let without = GateEvaluation::new(&query.accepting(rest.clone()));
        let further = without.reasons().filter(|it| !known.contains(&identity(it)));
        let reasons = most_direct(further.collect(), acceptance);
        if reasons.is_empty() {
            needed = rest;
        }
        for reason in reasons {
            reliance.add(acceptance, Rc::clone(&reason.finding));
        }
    }
    reliance
}

fn identity(result: &CheckResult) -> (&str, Subject, &str) {
    (result.finding.id, result.finding.subject, &result.finding.text)
}

/// The results that the acceptance names, if there are any. The others are then their consequences.
fn most_direct(reasons: Vec<&CheckResult>, acceptance: Waiver) -> Vec<&CheckResult> {
    let (named, others): (Vec<_>, Vec<_>) = reasons.into_iter().partition(|it| it.waiver() == Some(acceptance));
    if named.is_empty() { others } else { named }
}
