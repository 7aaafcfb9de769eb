use std::time::Duration;

use kraft_check::facts::subject::Subject;
use kraft_check::framework::step::Stage;
use kraft_check::probe::snapshot::{NodeId, Timestamp};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::wait::event::{FailingCheck, ProbeSummary, WaitProgress};
use kraft_check::questions::wait::{Next, ProbeTaken, Rules, Wait};
use kraft_check::render::status_line;
use kraft_check::report::{Finding, FindingStatus, Progress, Report, Verdict};
use proptest::prelude::*;
use support::answers::{RULES, snapshot};
use support::random::config;

/// One column of an ordinary terminal stays free.
const ROOM: usize = 79;

fn seen(verdict: Verdict, progress: Option<(usize, usize)>, held: impl Into<Option<FailingCheck>>) -> ProbeSummary {
    ProbeSummary {
        probes: 3,
        in_a_row: 1,
        stable: Duration::ZERO,
        any_response: true,
        verdict,
        summary: String::new(),
        progress: progress.map(|(holding, of)| Progress { passed: holding, of }),
        failing_check: held.into(),
        at: Timestamp(1_700_000_000_000),
    }
}

fn nodes(by: &'static str, of: fn(NodeId) -> Subject, ids: impl IntoIterator<Item = NodeId>) -> FailingCheck {
    let mut nodes: Vec<Subject> = ids.into_iter().map(of).collect();
    let count = nodes.len();
    nodes.truncate(8);
    FailingCheck { by, nodes, count }
}

fn check(by: &'static str) -> FailingCheck {
    FailingCheck {
        by,
        nodes: Vec::new(),
        count: 0,
    }
}

/// The line after two minutes.
fn line(seen: &ProbeSummary, rules: Rules, room: usize) -> String {
    status_line(
        WaitProgress {
            rules,
            elapsed: Duration::from_millis(130_900),
            last_probe: Some(seen),
        },
        room,
    )
}

#[test]
fn status_line_shows_progress_times_and_the_failing_check() {
    for (seen, expected) in [
        (
            seen(
                Verdict::NotYet,
                Some((5, 9)),
                nodes("broker-runs-kraft", Subject::Broker, 6..=9),
            ),
            "[#####-----] 5/9 | 2m 10s of 15m | not yet: brokers 6, 7, 8, 9",
        ),
        (
            seen(
                Verdict::NotYet,
                Some((2, 3)),
                nodes("voter-caught-up", Subject::Controller, [3002]),
            ),
            "[######----] 2/3 | 2m 10s of 15m | not yet: controller 3002",
        ),
        (
            seen(Verdict::NotYet, Some((9, 9)), check("metadata-copied")),
            "[##########] 9/9 | 2m 10s of 15m | not yet: metadata-copied",
        ),
        (
            seen(
                Verdict::Unknown,
                Some((999, 1000)),
                nodes("broker-runs-kraft", Subject::Broker, [1000]),
            ),
            "[#########-] 999/1000 | 2m 10s of 15m | unknown: broker 1000",
        ),
        (
            seen(Verdict::Unknown, None, check("quorum-has-leader")),
            "2m 10s of 15m | unknown: quorum-has-leader",
        ),
        (seen(Verdict::Unknown, None, None), "2m 10s of 15m | unknown"),
        (
            seen(
                Verdict::Blocked,
                Some((1, 2)),
                nodes("broker-lost-flag", Subject::Broker, [2]),
            ),
            "[#####-----] 1/2 | 2m 10s of 15m | blocked: broker 2",
        ),
        (
            seen(
                Verdict::NotYet,
                Some((0, 1000)),
                nodes("broker-runs-kraft", Subject::Broker, 1..=1000),
            ),
            "[----------] 0/1000 | 2m 10s of 15m | not yet: brokers 1, 2, 3, 4 and 996 more",
        ),
    ] {
        assert_eq!(line(&seen, RULES, ROOM), expected);
    }
    let blind = ProbeSummary {
        any_response: false,
        ..seen(Verdict::Unknown, Some((0, 9)), check("broker-answers"))
    };
    assert_eq!(
        line(&blind, RULES, ROOM),
        "[----------] 0/9 | 2m 10s of 15m | no node responds"
    );
}

#[test]
fn only_the_time_is_shown_before_the_first_probe() {
    let at = |ms| {
        status_line(
            WaitProgress {
                rules: RULES,
                elapsed: Duration::from_millis(ms),
                last_probe: None,
            },
            ROOM,
        )
    };
    assert_eq!(
        (at(0), at(2_999)),
        (
            "0s of 15m | first probe".to_owned(),
            "2s of 15m | first probe".to_owned()
        )
    );
    assert_eq!(
        at(899_999),
        "14m 59s of 15m | first probe",
        "the elapsed time is rounded down"
    );
}

#[test]
fn complete_shows_its_duration_or_number_of_probes() {
    let complete = |in_a_row, ms| ProbeSummary {
        in_a_row,
        stable: Duration::from_millis(ms),
        ..seen(Verdict::Complete, Some((9, 9)), None)
    };
    let stable = Rules {
        stable_for: Duration::from_secs(30),
        ..RULES
    };
    let begin = "[##########] 9/9 | 2m 10s of 15m | complete";
    assert_eq!(line(&complete(1, 0), RULES, ROOM), format!("{begin} in 1 of 2 probes"));
    assert_eq!(
        line(&complete(2, 5_400), stable, ROOM),
        format!("{begin} for 5s of 30s")
    );
    // Complete for long enough, but not in enough probes.
    let often = Rules { samples: 9, ..stable };
    assert_eq!(
        line(&complete(7, 30_000), often, ROOM),
        format!("{begin} in 7 of 9 probes")
    );
}

#[test]
fn blocked_shows_the_number_of_confirming_probes() {
    let blocked = seen(
        Verdict::Blocked,
        None,
        nodes("broker-lost-flag", Subject::Broker, [2, 3]),
    );
    let rules = Rules {
        blocked_samples: 3,
        ..RULES
    };
    assert_eq!(
        line(&blocked, rules, ROOM),
        "2m 10s of 15m | blocked in 1 of 3 probes: brokers 2, 3"
    );
}

#[test]
fn node_names_are_shortened_first_on_narrow_terminals() {
    let many = seen(
        Verdict::NotYet,
        Some((5, 9)),
        nodes("broker-runs-kraft", Subject::Broker, 106..=109),
    );
    for (room, expected) in [
        (
            70,
            "[#####-----] 5/9 | 2m 10s of 15m | not yet: brokers 106, 107, 108, 109",
        ),
        (69, "[#####-----] 5/9 | 2m 10s of 15m | not yet: brokers 106 and 3 more"),
        (65, "[#####-----] 5/9 | 2m 10s of 15m | not yet: 4 brokers"),
        (52, "[#####-----] 5/9 | 2m 10s of 15m | not yet: 4 bro..."),
        (20, "[#####-----] 5/9 ..."),
        (2, ".."),
        (0, ""),
    ] {
        assert_eq!(line(&many, RULES, room), expected, "{room}");
    }
}

/// A wait for two brokers that do not respond.
/// Without a stage, the wait is for health.
fn status_line_after_one_probe(stage: Option<&'static Stage>, change: impl FnOnce(&mut Report)) -> String {
    let snapshot = snapshot(&[1, 2], &[3001], []);
    let mut report = stage.map_or_else(|| health(&snapshot), |stage| evaluate(stage, &snapshot));
    report.any_response = true;
    change(&mut report);
    let mut wait = Wait::new(RULES);
    let at = Duration::from_secs(1);
    let (next, _) = wait.after(&ProbeTaken {
        began: at,
        ended: at,
        suspended: Duration::ZERO,
        report: &report,
        size: 1,
        chance: 0.5,
    });
    assert!(matches!(next, Next::Probe(_)));
    status_line(wait.progress(at), ROOM)
}

#[test]
fn status_line_names_the_first_failing_check() {
    let unknown = status_line_after_one_probe(Some(STAGES[2]), |_| ());
    assert_eq!(unknown, "[----------] 0/2 | 1s of 15m | unknown: brokers 1, 2");
    let health = status_line_after_one_probe(None, |_| ());
    assert_eq!(health, "[----------] 0/2 | 1s of 15m | unknown: brokers 1, 2");
    let moving = |report: &mut Report| {
        report.findings.truncate(2);
        let [first, second] = report.findings.as_mut_slice() else {
            panic!("two findings")
        };
        let not_yet = |finding: &mut Finding, id, subject| {
            (finding.id, finding.status, finding.subject) = (id, FindingStatus::NotYet, subject);
        };
        not_yet(first, "no-reassignment", Subject::Cluster);
        not_yet(second, "voter-fetches", Subject::Controller(3001));
        (report.verdict, report.progress) = (Verdict::NotYet, Some(Progress { passed: 2, of: 2 }));
    };
    assert_eq!(
        status_line_after_one_probe(None, moving),
        "[##########] 2/2 | 1s of 15m | not yet: no-reassignment"
    );
    let nobody = status_line_after_one_probe(None, |report| report.any_response = false);
    assert_eq!(nobody, "[----------] 0/2 | 1s of 15m | no node responds");
}

proptest! {
    #![proptest_config(config(256))]

    #[test]
    fn status_line_never_exceeds_the_width(
        room in 0_usize..200,
        (holding, of) in (0_usize..=20_000).prop_flat_map(|of| (0..=of, Just(of))),
        verdict in prop_oneof![Just(Verdict::NotYet), Just(Verdict::Blocked), Just(Verdict::Unknown), Just(Verdict::Complete)],
        ids in prop::collection::vec(0..i32::MAX, 0..30),
        seconds in 0_u64..10_000_000,
    ) {
        let seen = seen(verdict, Some((holding, of)), nodes("broker-runs-kraft", Subject::Broker, ids));
        let rules = Rules { timeout: Duration::from_secs(seconds), ..RULES };
        let line = status_line(WaitProgress { rules, elapsed: Duration::from_secs(seconds), last_probe: Some(&seen) }, room);
        prop_assert!(line.len() <= room, "{}", line);
        prop_assert!(line.chars().all(|c| c.is_ascii_graphic() || c == ' '), "{}", line);
        let is_full = line.starts_with("[##########]");
        prop_assert!(!is_full || holding == of, "{}", line);
    }
}
