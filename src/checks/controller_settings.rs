//! Whether the controllers have the settings that they take over from the brokers.

use crate::checks::conditions::{Condition, applies, reports_configuration};
use crate::checks::manual_steps::CONTROLLER_SETTINGS_LISTED;
use crate::checks::remedies::config_changes::add_settings;
use crate::checks::remedies::{Pace, Remedy};
use crate::checks::scope::Scope::Controllers;
use crate::checks::span::Span;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::facts::assertion::Assertion;
use crate::facts::measured;
use crate::facts::period::Period;
use crate::probe::snapshot::ErrorKind;
use crate::signals::controller_settings::{MISSING_CRITICAL_SETTINGS, MISSING_SETTINGS, configs_with_sources};

/// Closes the gate, because no topic suffers before the metadata migration.
pub(crate) const CONTROLLER_HAS_SETTINGS: Check =
    settings_check(MISSING_SETTINGS.at_most(0), Failure::Blocker(Severity::Error));

pub(crate) const CONTROLLER_HAS_CRITICAL_SETTINGS: Check =
    settings_check(MISSING_CRITICAL_SETTINGS.at_most(0), Failure::Problem(Severity::Error));

const fn settings_check(assertion: Assertion, failure: Failure) -> Check {
    check(Definition {
        id: "controller-has-settings",
        scope: Controllers,
        span: Span::Between(Period::Preparation, Period::Kraft),
        assertion,
        failure,
        predicate: "have the settings of the brokers",
        passed: "{node} has the settings of the brokers",
        failed: "{node} lacks settings that the brokers have{examples}",
        unknown: "can't compare the settings of {node} with those of the brokers",
        because: "Once the metadata has been migrated, the controllers' files decide, although the brokers still \
            report the old values. New topics can have a single replica, for example.",
        source: "KAFKA-18886, KAFKA-19655; ControllerServer.scala; observed on 3.9.1",
        manual_steps: &[CONTROLLER_SETTINGS_LISTED],
        remedy: Remedy::new("add-settings", "Add {settings} to the properties file of {nodes}. Then {restart}.")
            .config(add_settings)
            .stops(Pace::LeaderLast),
    })
    .when(&SETTINGS_REPORTED)
}

/// Controllers before Kafka 3.7 don't report their configuration, and recordings can be older than this check.
static SETTINGS_REPORTED: Condition = Condition {
    allows_no_subjects: true,
    ..applies("to controllers that report their configuration", |view, controller| {
        match configs_with_sources(view, controller) {
            Err(failure) if failure.error.kind == ErrorKind::NotShown => measured(false, None),
            _ => reports_configuration(view, controller),
        }
    })
};
