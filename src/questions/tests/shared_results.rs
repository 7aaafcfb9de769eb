//! Several tables contain some checks, whose results are shared.

use crate::checks::Check;
use crate::checks::health::HEALTH;
use crate::judge::evaluator::is_same;
use crate::questions::GATES;
use crate::questions::migration::stages::STAGES;
use crate::questions::migration::status_checks::STATUS;

#[test]
fn checks_that_share_results_ask_the_same() {
    let stages = STAGES.iter().chain([&HEALTH, &STATUS]).flat_map(|stage| stage.checks);
    let gates = GATES.iter().flat_map(|question| question.steps).flat_map(|gate| gate.checks.iter().chain(gate.done));
    let checks: Vec<&Check> = stages.chain(gates).collect();
    let content = |it: &Check| {
        let Check { scope, assertion, failure, passed, failed, unknown, remedy, .. } = it;
        format!("{scope:?} {assertion} {failure:?} {passed} {failed} {unknown} {}", remedy.id)
    };
    for (one, other) in checks.iter().flat_map(|one| checks.iter().map(move |other| (one, other))) {
        assert!(!is_same(one, other) || content(one) == content(other), "{} has two meanings", one.id);
    }
}
