//! Warns about the lasting checks that fail, if the question doesn't require them.

use std::collections::BTreeSet;

use crate::engine::check_result::{CheckResult, evaluate_subject, fails};
use crate::engine::coverage::Coverage;
use crate::facts::period::Period;
use crate::facts::view::ClusterView;
use crate::framework::check::Check;
use crate::framework::span::Span;
use crate::kafka::server_properties::settings::Mode;
use crate::report::Warning;
use crate::report::text::sentence;
use crate::rules::lasting::warning_checks;

/// Returns one warning for each lasting check that fails, unless it already closes the gate in `results`.
pub(super) fn warnings(results: &[CheckResult], coverage: &Coverage, view: &ClusterView<'_>) -> Vec<Warning> {
    let reported: BTreeSet<&str> = results
        .iter()
        .filter(|it| it.closes_gate())
        .map(|it| it.check.id)
        .collect();
    let checks = warning_checks().filter(|check| {
        check.span.may_apply(view) && !reported.contains(check.id) && !is_ending(check, coverage, view)
    });
    checks.filter_map(|check| warning(check, "status", view)).collect()
}

/// The finalization ends the dual write on purpose, so the checks of that period need no warning.
fn is_ending(check: &Check, coverage: &Coverage, view: &ClusterView<'_>) -> bool {
    let is_finalizing = coverage.is_finalizing || view.proposal.mode == Some(Mode::Controller);
    is_finalizing && check.span == Span::Between(Period::DualWrite, Period::DualWrite)
}

/// `command` prints the repair.
pub(crate) fn warning(check: &'static Check, command: &str, view: &ClusterView<'_>) -> Option<Warning> {
    let subject = check
        .scope
        .resolve(view)
        .into_iter()
        .find(|subject| fails(check, view, *subject))?;
    let text = &evaluate_subject(check, view, subject).finding.text;
    Some(Warning {
        id: check.id,
        subject: subject.id().map(|_| subject),
        message: sentence(format!("{text}. Run kraft-check {command} for the repair")),
    })
}
