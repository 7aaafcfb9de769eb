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

pub(super) fn find(query: &GateQuery<'_>, evaluation: &GateEvaluation) -> Reliance {
    let accepted = &query.view().accepted;
    let known: BTreeSet<_> = evaluation.reasons().map(identity).collect();
    let mut reliance = Reliance::default();
    let mut needed = accepted.clone();
    for acceptance in accepted.waivers() {
        let rest = needed.without(acceptance);
        let without = GateEvaluation::new(&query.accepting(rest.clone()));
        let further = without.reasons().filter(|it| !known.contains(&identity(it)));
        let reasons = further.collect::<Vec<_>>();
        if reasons.is_empty() {
            needed = rest;
        }
        for reason in reasons {
            let finding = Rc::clone(&reason.finding);
            if reason.waiver() == Some(acceptance) {
                reliance.add(acceptance, finding);
            } else {
                reliance.add_consequence(acceptance, finding);
            }
        }
    }
    reliance
}

fn identity(result: &CheckResult) -> (&str, Subject, &str) {
    (result.finding.id, result.finding.subject, &result.finding.text)
}
