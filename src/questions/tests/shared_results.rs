//! Several tables contain some checks, whose results are shared.

use crate::engine::evaluator::is_same;
use crate::framework::check::Check;
use crate::questions::{GATES, every_stage};
use crate::rules::health::health_checks;
use crate::rules::lasting::lasting_checks;
use crate::rules::protective::PROTECTIVE;

#[test]
fn checks_that_share_results_ask_the_same() {
    let stages = every_stage()
        .flat_map(|stage| stage.checks)
        .chain(health_checks())
        .chain(lasting_checks());
    let gates = GATES
        .iter()
        .flat_map(|gate| gate.steps.all())
        .flat_map(|step| step.checks.iter().chain(step.done))
        .chain(PROTECTIVE);
    let checks: Vec<&Check> = stages.chain(gates).collect();
    let content = |it: &Check| {
        let Check {
            scope,
            assertion,
            failure,
            passed,
            failed,
            unknown,
            remedy,
            ..
        } = it;
        format!(
            "{scope:?} {assertion} {failure:?} {passed} {failed} {unknown} {}",
            remedy.id
        )
    };
    for (one, other) in checks
        .iter()
        .flat_map(|one| checks.iter().map(move |other| (one, other)))
    {
        assert!(
            !is_same(one, other) || content(one) == content(other),
            "{} has two meanings",
            one.id
        );
    }
}
