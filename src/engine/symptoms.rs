//! Puts the cause of a failure before its symptoms.

use std::collections::BTreeSet;

use crate::engine::check_result::{CheckResult, worst_first};
use crate::engine::evaluator::Evaluator;
use crate::framework::check::unique;
use crate::report::FindingStatus;

/// Adds the causes that explain a failure, even if the question doesn't ask for them, and lists them first. The verdict
/// stays the same, because a symptom has already failed.
pub(crate) fn add_causes(results: &mut Vec<CheckResult>, evaluator: &Evaluator<'_>) {
    let symptoms = results.iter().filter(|it| it.has_failed());
    let checks = unique(symptoms.flat_map(|it| it.check.symptom_of));
    let mut causes = evaluator.results(checks);
    causes.retain(is_fault);
    let of_causes = unique(causes.iter().flat_map(|it| it.check.symptom_of));
    let mut deeper = evaluator.results(of_causes);
    deeper.retain(is_fault);
    causes.retain(|cause| deeper.iter().all(|it| it.check.id != cause.check.id));
    causes.splice(0..0, deeper);
    // A gate can have its own copy of a cause that blocks. That result stays, and the cause isn't added again.
    causes.retain(|cause| {
        !results
            .iter()
            .any(|it| it.finding.status == FindingStatus::Blocked && it.check.id == cause.check.id)
    });
    if causes.is_empty() {
        return;
    }
    results.retain(|it| !it.has_failed() || causes.iter().all(|cause| cause.check.id != it.check.id));
    results.splice(0..0, causes);
    worst_first(results);
}

/// The ids of the checks whose failure can explain that of another check.
pub(crate) fn faulty_checks(results: &[CheckResult]) -> BTreeSet<&'static str> {
    results.iter().filter(|it| is_fault(it)).map(|it| it.check.id).collect()
}

/// A step that is merely due explains nothing.
fn is_fault(result: &CheckResult) -> bool {
    let of_driver = || result.finding.unmet_driver_condition()?.0.severity;
    result.has_failed() && result.check.severity().or_else(of_driver).is_some()
}

/// The ids of the checks that can explain one of the failures.
pub(crate) fn possible_causes(results: &[CheckResult]) -> BTreeSet<&'static str> {
    let symptoms = results.iter().filter(|it| it.has_failed());
    symptoms
        .flat_map(|it| it.check.symptom_of)
        .map(|cause| cause.id)
        .collect()
}
