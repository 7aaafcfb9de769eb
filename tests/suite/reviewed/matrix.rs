//! The verdicts of each stage and of health for every recording, with and without metrics endpoints.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::OnceLock;

use kraft_check::probe::snapshot::{Depth, Snapshot, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Finding, FindingStatus, Position, Report, Verdict};
use kraft_check::rules::guards::GUARDS;
use support::recordings::accidents;

use crate::harness::acceptance::accepting;
use crate::harness::gates::gate;
use crate::reviewed::hold;
use crate::reviewed::recorded::{Accident, Recorded, recorded, recorded_accidents};

/// The first and last rows must never be complete.
const NOTHING_BEGUN: &str = "3.9.2/forward/01-pure-zookeeper";
const NOBODY_ANSWERS: &str = "3.9.2/forward/14-nobody-answers";

#[test]
fn every_recording_has_the_reviewed_verdicts() {
    hold("verdict-matrix.txt", matrix());
}

#[test]
fn first_and_last_matrix_rows_are_never_complete() {
    let matrix = matrix();
    let checks: Vec<&str> = matrix.lines().filter(|line| !line.starts_with('#')).collect();
    let whole = checks.split(|check| check.is_empty()).next().expect("the first part");
    for (check, name) in [(whole.first(), NOTHING_BEGUN), (whole.last(), NOBODY_ANSWERS)] {
        let check = check.expect("a row");
        assert!(check.contains(name), "{check} is not {name}");
        assert!(!check.contains("complete"), "{check}");
    }
}

#[test]
fn every_guard_blocks_in_a_real_recording() {
    // No series has this guard. `verdicts/membership/controllers.rs` triggers it with an edited snapshot.
    let mut met = BTreeSet::from(["separate-quorums"]);
    for Recorded { reports, .. } in recorded() {
        let blocked = reports[0]
            .findings
            .iter()
            .filter(|finding| finding.status == FindingStatus::Blocked);
        met.extend(blocked.map(|finding| finding.id));
    }
    assert_eq!(met, GUARDS.iter().map(|guard| guard.id).collect());
}

#[test]
fn single_probe_of_an_incident_never_blocks_a_stage() {
    for (name, probes) in accidents() {
        assert_eq!(probes.len(), 20, "{name}");
        for (number, probe) in probes.iter().enumerate() {
            let mut once = probe.clone();
            once.probes.truncate(1);
            for stage in STAGES {
                assert_ne!(
                    evaluate(stage, &once).verdict,
                    Verdict::Blocked,
                    "{} of {name}, probe {number}",
                    stage.id
                );
            }
        }
    }
}

#[test]
fn removing_metrics_hides_only_metrics_based_findings() {
    for Recorded {
        name, reports, blind, ..
    } in recorded()
    {
        for (stage, (seeing, blind)) in STAGES.iter().zip(reports.iter().zip(blind)) {
            let contradicts = blind.verdict == Verdict::Complete && seeing.verdict != Verdict::Complete;
            // Only metrics show leftover registrations and brokers that were left out.
            let witnessed = seeing.findings.iter().any(|finding| {
                let told_by_a_page = ["no-registration-left", "broker-set-complete"].contains(&finding.id);
                told_by_a_page && finding.status == FindingStatus::NotYet
            });
            assert!(
                !contradicts || witnessed || seeing.verdict == Verdict::Blocked,
                "{} of {name}",
                stage.id
            );
        }
    }
}

fn matrix() -> &'static str {
    static MADE: OnceLock<String> = OnceLock::new();
    MADE.get_or_init(make)
}

fn make() -> String {
    let mut recorded: Vec<&Recorded> = recorded().iter().collect();
    let rank = |name: &str| i8::from(name == NOBODY_ANSWERS) - i8::from(name == NOTHING_BEGUN);
    recorded.sort_by_key(|it| rank(it.name));
    let mut text = head("recording");
    for Recorded { name, reports, .. } in &recorded {
        check(&mut text, name, |stage| cell(&reports[stage]));
    }
    text += "\n\n# Health, of the recordings that go so deep, and what ails the cluster";
    for Recorded { name, snapshot, .. } in recorded.iter().filter(|it| it.snapshot.depth == Depth::Health) {
        let report = health(snapshot);
        let ails = |finding: &&Finding| matches!(finding.status, FindingStatus::NotYet | FindingStatus::Unknown);
        let ailments: BTreeSet<&str> = report.findings.iter().filter(ails).map(|finding| finding.id).collect();
        let ailments = ailments.into_iter().collect::<Vec<_>>().join(" ");
        let _ = write!(text, "\n{name:<70} {:<20} {ailments}", report.verdict.word());
    }
    text += "\n\n# Gates, of the same recordings\n";
    text += &head("recording");
    for Recorded { name, snapshot, .. } in recorded.iter().filter(|it| it.snapshot.depth == Depth::Health) {
        // The recorded controllers had their metadata in /tmp.
        let snapshot = &accepting(Snapshot::clone(snapshot), [Waiver::Id("metadata-is-durable")]);
        check(&mut text, name, |stage| {
            gate(STAGES[stage], None, snapshot).verdict_word().to_owned()
        });
    }
    text += "\n\n# Twenty looks at each accident while it developed: every verdict that was met\n";
    text += &head("accident");
    for Accident { name, reports } in recorded_accidents() {
        check(&mut text, name, |stage| {
            let verdicts: BTreeSet<Verdict> = reports.iter().map(|probe| probe[stage].verdict).collect();
            verdicts
                .iter()
                .map(|verdict| verdict.word())
                .collect::<Vec<_>>()
                .join(" ")
        });
    }
    text += "\n\n# The same recordings without the controllers' pages, where that makes a difference\n";
    text += &head("recording");
    for Recorded {
        name, reports, blind, ..
    } in &recorded
    {
        let cells = |reports: &[Report]| reports.iter().map(cell).collect::<Vec<String>>();
        let blind = cells(blind);
        if cells(reports) != blind {
            check(&mut text, name, |stage| blind[stage].clone());
        }
    }
    let lines: Vec<&str> = text.lines().map(str::trim_end).collect();
    lines.join("\n") + "\n"
}

fn head(of: &str) -> String {
    let mut head = format!("# {of:<68}");
    for stage in STAGES {
        let _ = write!(head, " {:<20}", stage.id);
    }
    head
}

fn check(text: &mut String, name: &str, cell: impl Fn(usize) -> String) {
    let _ = write!(text, "\n{name:<70}");
    for stage in 0..STAGES.len() {
        let _ = write!(text, " {:<20}", cell(stage));
    }
}

fn cell(report: &Report) -> String {
    let position = match report.stage.and_then(|stage| stage.position) {
        Some(Position::Past) => "past",
        Some(Position::Current) => "current",
        Some(Position::Future) => "future",
        None => "?",
    };
    format!("{}, {position}", report.verdict.word())
}
