//! When `--slow-after` reports a stage as slow.

use std::time::Duration;

use kraft_check::probe::snapshot::{MetadataLog, Registration};
use kraft_check::questions::migration::slow_stage::SLOW_STAGE;
use kraft_check::questions::migration::status::status;
use kraft_check::report::Verdict;
use support::answers::{NOW, ON_KRAFT, ON_ZOOKEEPER, broker, leader, log, probe, registered, snapshot};

const ZOOKEEPER: (&[i16], bool) = (ON_ZOOKEEPER, false);
const MIGRATION: (&[i16], bool) = (ON_ZOOKEEPER, true);
const KRAFT: (&[i16], bool) = (ON_KRAFT, false);
const HOUR: Duration = Duration::from_hours(1);
const THREE_HOURS_AGO: i64 = NOW - 10_800_000;

type SlowStage = (usize, Verdict, Option<String>);

/// The current stage, its verdict, and the problem. The brokers registered three hours ago.
fn judge(modes: [(&[i16], bool); 2], states: &[i8], change: impl FnOnce(&mut MetadataLog)) -> SlowStage {
    let [one, two] = modes;
    let registrations = [(1, one), (2, two)].into_iter().filter(|(_, mode)| *mode != ZOOKEEPER);
    let registrations: Vec<Registration> = registrations
        .map(|(id, mode)| Registration {
            at: THREE_HOURS_AGO,
            ..registered(id, mode == MIGRATION)
        })
        .collect();
    let mut leading = leader(3001, &[]);
    leading.log = log(states, registrations);
    change(leading.log.result.as_mut().expect("a log"));
    let nodes = [leading, broker(1, one.0, one.1), broker(2, two.0, two.1)];
    let report = status(&snapshot(&[1, 2], &[3001], [probe(nodes, [])]), Some(HOUR));
    let stage = report.stage.expect("a stage");
    let problem = report.problems.into_iter().find(|problem| problem.id == SLOW_STAGE);
    (stage.number, stage.verdict, problem.map(|problem| problem.message))
}

fn slow(number: usize, id: &str) -> SlowStage {
    let message = format!("Stage {number} of 4, {id}, has made no progress for 3 hours.");
    (number, Verdict::NotYet, Some(message))
}

#[test]
fn an_incomplete_stage_is_slow_after_its_last_registration() {
    assert_eq!(
        judge([MIGRATION, ZOOKEEPER], &[2], |_| ()),
        slow(2, "brokers-in-migration")
    );
    assert_eq!(judge([KRAFT, MIGRATION], &[2, 1], |_| ()), slow(3, "brokers-migrated"));
    let recently = |log: &mut MetadataLog| log.brokers[0].at = NOW - 3_600_000;
    assert_eq!(
        judge([MIGRATION, ZOOKEEPER], &[2], recently),
        (2, Verdict::NotYet, None)
    );
    let unregistered = |log: &mut MetadataLog| log.brokers.clear();
    assert_eq!(
        judge([MIGRATION, ZOOKEEPER], &[2], unregistered),
        (2, Verdict::NotYet, None)
    );
}

#[test]
fn a_pause_between_two_stages_is_never_slow() {
    assert_eq!(
        judge([MIGRATION, MIGRATION], &[2, 1], |_| ()),
        (2, Verdict::Complete, None)
    );
    assert_eq!(judge([KRAFT, KRAFT], &[2, 1], |_| ()), (3, Verdict::Complete, None));
    // The restarts of the controllers have just begun, some days after the last broker's.
    assert_eq!(judge([KRAFT, KRAFT], &[2, 1, 3], |_| ()), (4, Verdict::NotYet, None));
}

#[test]
fn log_snapshot_time_does_not_count_as_registration_time() {
    let in_snapshot = |log: &mut MetadataLog| log.snapshot_end = Some(8);
    assert_eq!(
        judge([MIGRATION, ZOOKEEPER], &[2], in_snapshot),
        (2, Verdict::NotYet, None)
    );
    let with_time = |log: &mut MetadataLog| {
        log.snapshot_end = Some(8);
        log.brokers[0].at = NOW;
        log.newest_registration = Some(THREE_HOURS_AGO);
    };
    assert_eq!(
        judge([MIGRATION, ZOOKEEPER], &[2], with_time),
        slow(2, "brokers-in-migration")
    );
}
