//! Known Kafka defects are reported when a migration is stuck although all requirements are met.

use kraft_check::facts::subject::Subject;
use kraft_check::kafka::releases::metadata_version::level_name;
use kraft_check::probe::snapshot::{Depth, Probe, Snapshot};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::complete::{Options, evaluate, evaluate_with};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::render::explain::find;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::Verdict;
use support::answers::{NOW, snapshot};

use crate::verdicts::migration::driver::{
    BROKER, configured, evaluated, log_of, set_release, unmet_requirement, waiting,
};

/// All requirements have been met for two minutes on Kafka 3.`minor`.
/// `changed` is the number of seconds since the last log change, if known.
fn all_requirements_met(minor: i16, changed: Option<i64>) -> impl FnOnce(&mut Probe) {
    move |probe| {
        set_release(probe, minor);
        let level = log_of(probe).features[0].1;
        probe.nodes[BROKER..]
            .iter_mut()
            .for_each(|node| node.configs = configured(1, &level_name(level)));
        log_of(probe)
            .brokers
            .iter_mut()
            .for_each(|broker| broker.at = NOW - 120_000);
        log_of(probe).last_change = changed.map(|seconds| NOW - seconds * 1000);
    }
}

#[test]
fn driver_is_stalled_after_a_minute_without_log_changes() {
    let clause = |minor, changed| unmet_requirement(all_requirements_met(minor, changed)).0;
    // The last change may be the election of a new leader, whose driver starts over.
    assert_eq!(clause(9, Some(60)), "driver-polls");
    assert_eq!(clause(9, Some(61)), "driver-stalled");
    // Without metadata transactions, a running metadata migration only shows as log changes.
    // Older recordings don't contain the time of the last change.
    assert_eq!(
        [Some(60), Some(61), None].map(|changed| clause(5, changed)),
        ["", "driver-stalled", ""]
    );
    assert_eq!(clause(9, None), "driver-stalled");
}

#[test]
fn explanation_of_a_stalled_driver_lists_known_defects() {
    for minor in 5..=9 {
        assert_eq!(
            unmet_requirement(all_requirements_met(minor, Some(120))).0,
            "driver-stalled",
            "3.{minor}"
        );
    }
    let fixes = find("driver-stalled").expect("a topic").fix.join("\n");
    for defect in [
        "KAFKA-15369 (fixed in 3.7.0): ",
        "KAFKA-16171 (fixed in 3.6.2): ",
        "KAFKA-16216 (fixed in 3.6.2): ",
        "KAFKA-16563 (fixed in 3.7.1): ",
        "KAFKA-16667 (fixed in 3.9.0): ",
        "KAFKA-17146: ",
        "KAFKA-17506 (fixed in 3.8.1): ",
        "KAFKA-19480: ",
    ] {
        assert!(fixes.contains(defect), "{defect} is missing in {fixes}");
    }
}

#[test]
fn causes_are_short_enough_to_never_be_truncated() {
    let check = STAGES[1]
        .checks
        .iter()
        .find(|check| check.id == "metadata-copied")
        .expect("the check exists");
    for cause in check.causes {
        let clause = cause.driver_condition.expect("a clause").remedy;
        // Text from peers is truncated at 256 characters, and these texts come before it.
        assert!(
            clause.advice.chars().count() <= 256 && cause.text.chars().count() <= 128,
            "{}",
            clause.id
        );
    }
}

#[test]
fn status_begins_with_the_reason_why_the_metadata_is_not_migrated() {
    let report = status(&evaluated(|probe| log_of(probe).brokers.truncate(1)), None);
    let text = render(&report, Format::Human, Style::default(), &[]);
    let first = text.lines().next().expect("a line");
    let expected = "Kafka has not migrated the metadata, because ";
    assert!(
        first.starts_with(expected) && first.contains("broker 2 isn't registered"),
        "{text}"
    );
    assert_eq!(report.actions.len(), 1, "the advice for the cause is enough: {text}");
}

#[test]
fn broker_has_only_joined_once_it_is_registered() {
    let snapshot = evaluated(|probe| log_of(probe).brokers.truncate(1));
    let of_node = |id| {
        evaluate_with(
            STAGES[1],
            Options {
                only: Some(Subject::Broker(id)),
                with_health: false,
            },
            &snapshot,
        )
    };
    assert_eq!(
        [1, 2].map(|id| of_node(id).verdict),
        [Verdict::Complete, Verdict::NotYet]
    );
    assert!(
        health(&snapshot)
            .problems
            .iter()
            .any(|problem| problem.id == "broker-registered")
    );
}

#[test]
fn status_and_health_warn_about_defects_until_finalized() {
    let warned = |minor: i16, state: i8| {
        let mut probe = waiting();
        set_release(&mut probe, minor);
        log_of(&mut probe)
            .states
            .push(kraft_check::probe::snapshot::StateRecord {
                offset: Some(8),
                at: NOW,
                state,
            });
        let snapshot = Snapshot {
            depth: Depth::Health,
            ..snapshot(&[], &[3001, 3002], [probe])
        };
        let is_it = |note: &kraft_check::report::Warning| note.id == "release-with-defects";
        let by_status = status(&snapshot, None).warnings.iter().any(is_it);
        let by_health = health(&snapshot).warnings.iter().any(is_it);
        let by_stage = evaluate(STAGES[1], &snapshot).warnings.iter().any(is_it);
        [by_status, by_health, by_stage]
    };
    for minor in [5, 6, 7, 8] {
        assert_eq!(warned(minor, 2), [true, true, false], "3.{minor}");
        assert_eq!(warned(minor, 3), [false; 3], "3.{minor}: the migration is finalized");
    }
    assert_eq!(warned(9, 2), [false; 3]);
}
