//! Properties of every recording: missing responses never complete a stage, and node order doesn't matter. All formats
//! agree, and damaged recordings cause no panic.

use kraft_check::framework::loss::Loss;
use kraft_check::kafka::ErrorKind;
use kraft_check::probe::snapshot::{Error, NodeKind, Response, Snapshot, recording};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::render::advice::fix_text;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::exit::for_report;
use kraft_check::report::{FindingStatus, Report, Verdict};
use kraft_check::rules::guards::GUARDS;
use proptest::prelude::*;
use proptest::sample::Index;
use serde_json::Value;
use support::random::{all_or_some, config};
use support::recordings::snapshots;

use crate::harness::schema;

const EVERYTHING: Style = Style {
    findings: true,
    every_finding: true,
    times: true,
    coloured: false,
    one_line: false,
    width: None,
};

fn forget<T>(answer: &mut Response<T>) {
    answer.result = Err(Error::new(ErrorKind::TimedOut, "no answer in time"));
}

/// Removes each response for which the closure returns true.
fn forget_where(snapshot: &mut Snapshot, mut forgotten: impl FnMut() -> bool) {
    for probe in &mut snapshot.probes {
        for node in &mut probe.nodes {
            if forgotten() {
                forget(&mut node.api_versions);
            }
            if forgotten() {
                forget(&mut node.metadata);
            }
            if forgotten() {
                forget(&mut node.quorum);
            }
            if forgotten() {
                forget(&mut node.cluster);
            }
            if forgotten() {
                forget(&mut node.configs);
            }
            if forgotten() {
                forget(&mut node.log);
            }
            if forgotten() {
                forget(&mut node.topics);
            }
        }
        for scrape in &mut probe.scrapes {
            if forgotten() {
                forget(&mut scrape.metrics);
            }
        }
    }
}

/// Whether all checks of the stage pass, ignoring guards.
fn all_checks_pass(report: &Report) -> bool {
    holds(report, |id| GUARDS.iter().all(|guard| guard.id != id))
}

fn required_checks_pass(report: &Report) -> bool {
    let checks = || {
        STAGES
            .iter()
            .filter(|stage| stage.id == report.subject_id())
            .flat_map(|stage| stage.checks)
    };
    holds(report, |id| checks().any(|check| check.id == id && !check.is_optional))
}

fn holds(report: &Report, counts: impl Fn(&str) -> bool) -> bool {
    let fails = |finding_status| matches!(finding_status, FindingStatus::NotYet | FindingStatus::Unknown);
    !report
        .findings
        .iter()
        .any(|finding| counts(finding.id) && fails(finding.status))
}

/// Each test case checks one of this many slices of the recordings.
const PARTS: usize = 8;

proptest! {
    #![proptest_config(config(32))]

    #[test]
    fn missing_responses_never_complete_a_stage(
        seed in prop::collection::vec(any::<bool>(), 64),
        part in 0..PARTS,
    ) {
        for (name, snapshot) in snapshots().iter().skip(part).step_by(PARTS) {
            let mut less = snapshot.clone();
            let mut bits = seed.iter().cycle();
            forget_where(&mut less, || *bits.next().expect("never ends"));
            for stage in STAGES {
                let before = evaluate(stage, snapshot);
                let after = evaluate(stage, &less);
                // With two leaders, no node counts as the leader and a check fails. Without one of them, the other is a
                // valid leader.
                let met = |finding_status| matches!(finding_status, FindingStatus::Blocked | FindingStatus::Unknown);
                let two_leaders = before.findings.iter().any(|it| it.id == "two-leaders" && met(it.status));
                let held = required_checks_pass(&before) || two_leaders;
                prop_assert!(held || after.verdict != Verdict::Complete, "{} of {}", stage.id, name);
            }
        }
    }

    #[test]
    fn node_order_does_not_change_the_report(from in any::<Index>(), turn in any::<Index>(), part in 0..PARTS) {
        for (name, snapshot) in snapshots().iter().skip(part).step_by(PARTS) {
            let mut turned = snapshot.clone();
            for probe in &mut turned.probes {
                let count = probe.nodes.len();
                probe.nodes.rotate_left(turn.index(count));
                probe.nodes.swap(from.index(count), 0);
                probe.scrapes.reverse();
            }
            for stage in STAGES {
                let said = |snapshot: &Snapshot| {
                    let report = evaluate(stage, snapshot);
                    let findings = report.findings.iter().map(|it| (it.id, it.subject, it.status)).collect::<Vec<_>>();
                    (report.verdict, report.stage.map(|stage| stage.position), findings)
                };
                prop_assert_eq!(said(snapshot), said(&turned), "{} of {}", stage.id, name);
            }
        }
    }

    #[test]
    fn damaged_recording_gives_an_error_or_a_valid_report(damage in prop::collection::vec((any::<Index>(), 0_usize..DAMAGES), 1..8)) {
        for (name, snapshot) in snapshots().iter().step_by(PARTS) {
            let mut document: Value = serde_json::from_str(&recording::write(snapshot)).expect("JSON");
            for (place, kind) in &damage {
                let count = leaves(&mut document, usize::MAX, *kind);
                leaves(&mut document, place.index(count), *kind);
            }
            if let Ok(damaged) = recording::read(&document.to_string()) {
                judge_and_render(&damaged, name);
            }
        }
    }
}

const DAMAGES: usize = 6;

/// Damages the leaf with this index. Returns the number of leaves up to it, or of all leaves if there are fewer.
fn leaves(value: &mut Value, number: usize, kind: usize) -> usize {
    let children: Vec<&mut Value> = match value {
        Value::Array(values) => values.iter_mut().collect(),
        Value::Object(values) => values.values_mut().collect(),
        _ => Vec::new(),
    };
    if !children.is_empty() {
        let mut count = 0;
        for child in children {
            if count > number {
                break;
            }
            count += leaves(child, number - count, kind);
        }
        return count;
    }
    if number == 0 {
        *value = match kind {
            0 => Value::Null,
            1 => Value::from(i32::MAX),
            2 => Value::from(i64::MIN),
            3 => Value::from(u64::MAX),
            4 => Value::from("\u{1b}[2J|\n\u{202e}"),
            _ => Value::Array(Vec::new()),
        };
    }
    1
}

fn judge_and_render(snapshot: &Snapshot, name: &str) {
    for stage in STAGES {
        let report = evaluate(stage, snapshot);
        let write = |format| render(&report, format, EVERYTHING, &[]);
        let json: Value = serde_json::from_str(&write(Format::Json)).expect("one document");
        let exit = for_report(&report);
        schema::holds(&json);
        assert_eq!(json["exit_code"], exit.code, "{name}");
        assert_eq!(json["verdict"], report.verdict.word(), "{name}");
        let human = write(Format::Human);
        let word = human
            .split(':')
            .next()
            .expect("a word")
            .to_lowercase()
            .replace(' ', "_");
        let same = if word.starts_with("can't") {
            "unknown"
        } else {
            word.as_str()
        };
        assert_eq!(same, report.verdict.word(), "{name}");
        assert!(
            !human.contains('\u{1b}') && !human.contains('\u{202e}'),
            "{name}: {human}"
        );
        assert_eq!(exit.retryable, matches!(exit.code, 1 | 3));
    }
}

/// Also if nothing proves that brokers and controllers belong to the same cluster, as after a mistyped `-C`.
#[test]
fn problems_advise_deleting_data_only_if_an_action_does() {
    let mut dangerous = 0;
    for (name, snapshot) in snapshots() {
        let mut unproved = snapshot.clone();
        for node in unproved.probes.iter_mut().flat_map(|probe| &mut probe.nodes) {
            node.cluster = Response::default();
            node.cluster_check = Response::default();
            node.configs = Response::default();
            node.log = Response::default();
        }
        for snapshot in [snapshot, &unproved] {
            for report in STAGES
                .iter()
                .map(|stage| evaluate(stage, snapshot))
                .chain([status(snapshot, None)])
            {
                let deletes = report.actions.iter().any(|action| action.loss == Loss::Data);
                let fixes = report.problems.iter().map(|problem| fix_text(problem, &report));
                let deleting: Vec<String> = fixes
                    .filter(|fix| fix.contains("delete the controllers' data"))
                    .collect();
                assert!(
                    deletes || deleting.is_empty(),
                    "{} of {name}: {deleting:?}",
                    report.subject_id()
                );
                dangerous += usize::from(deletes);
            }
        }
    }
    assert!(dangerous > 0, "no recording has an action that deletes data");
}

#[test]
fn no_migration_step_is_advised_before_earlier_stages_pass() {
    for (name, snapshot) in all_or_some(snapshots()) {
        let reports: Vec<Report> = STAGES.iter().map(|stage| evaluate(stage, snapshot)).collect();
        for (number, report) in reports.iter().enumerate() {
            let too_early = reports.iter().take(number).any(|earlier| !all_checks_pass(earlier));
            let advised: Vec<&str> = report.actions.iter().map(|action| action.id).collect();
            let place = format!("{} of {name}: {advised:?}", report.subject_id());
            // Checks without a severity fail until the next step of the migration.
            let steps = || {
                STAGES
                    .iter()
                    .flat_map(|stage| stage.checks)
                    .filter(|check| check.severity().is_none())
            };
            let has_step = advised.iter().any(|id| steps().any(|check| check.remedy.id == *id));
            // A broker that has lost the migration flag must get it back at once.
            let is_cure = report.verdict == Verdict::Blocked && advised == ["restart-in-migration-mode"];
            assert!(!too_early || !has_step || is_cure, "{place}");
            if report.verdict < Verdict::NotYet {
                // None of these actions restarts a running node.
                let harmless = [
                    "start-node",
                    "choose-direction",
                    "give-up-controllers",
                    "provision-controllers",
                    "add-flag",
                    "solve-problem",
                ];
                assert!(advised.iter().all(|id| harmless.contains(id)), "{place}");
            } else {
                assert!(!advised.is_empty() || !report.problems.is_empty(), "{place}");
            }
        }
    }
}

#[test]
fn all_formats_agree_on_every_recording() {
    for (name, snapshot) in all_or_some(snapshots()) {
        judge_and_render(snapshot, name);
    }
}

#[test]
fn replayed_recording_gives_the_same_report() {
    for (name, snapshot) in all_or_some(snapshots()) {
        let again = recording::read(&recording::write(snapshot)).expect("a recording");
        for stage in STAGES {
            let write = |snapshot: &Snapshot| {
                let report = evaluate(stage, snapshot);
                render(&report, Format::Json, EVERYTHING, &[])
            };
            assert_eq!(write(snapshot), write(&again), "{} of {name}", stage.id);
        }
    }
}

#[test]
fn stage_is_never_complete_without_its_data_sources() {
    let complete = |stage, snapshot: &Snapshot| evaluate(stage, snapshot).verdict == Verdict::Complete;
    let mut seen = [0; 4];
    for (name, snapshot) in snapshots() {
        for (number, stage) in STAGES.iter().enumerate().filter(|(_, stage)| complete(stage, snapshot)) {
            seen[number] += 1;
            for (what, without) in without_one_source(snapshot) {
                // quorum-provisioned needs no broker. Only finalized needs the metrics endpoints or the log.
                let rests_on_it = match what {
                    // Kafka 4 has neither the migration state nor its gauge.
                    "pages and log" => number == 3 && !name.starts_with("4.") && !name.contains("to-4"),
                    "quorum answers" | "controllers" => true,
                    _ => number > 0,
                };
                assert!(
                    !rests_on_it || !complete(stage, &without),
                    "{} of {name} without {what}",
                    stage.id
                );
            }
        }
    }
    assert!(
        seen.iter().all(|count| *count > 0),
        "a stage is complete in no recording: {seen:?}"
    );
}

/// The snapshot without one source at a time. Metrics endpoints and the log count as one, because both report the
/// migration state.
fn without_one_source(snapshot: &Snapshot) -> Vec<(&'static str, Snapshot)> {
    let without = |what, forget_of: &dyn Fn(&mut Snapshot)| {
        let mut less = snapshot.clone();
        forget_of(&mut less);
        (what, less)
    };
    let of_role = |role: NodeKind| {
        move |snapshot: &mut Snapshot| {
            let nodes = snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
            for node in nodes.filter(|node| node.node_kind == role) {
                forget(&mut node.api_versions);
                forget(&mut node.metadata);
                forget(&mut node.quorum);
                forget(&mut node.cluster);
                forget(&mut node.configs);
            }
        }
    };
    vec![
        without("pages and log", &|snapshot| {
            snapshot
                .probes
                .iter_mut()
                .flat_map(|probe| &mut probe.scrapes)
                .for_each(|scrape| forget(&mut scrape.metrics));
            snapshot
                .probes
                .iter_mut()
                .flat_map(|probe| &mut probe.nodes)
                .for_each(|node| forget(&mut node.log));
        }),
        without("quorum answers", &|snapshot| {
            snapshot
                .probes
                .iter_mut()
                .flat_map(|probe| &mut probe.nodes)
                .for_each(|node| forget(&mut node.quorum));
        }),
        without("brokers", &of_role(NodeKind::Broker)),
        without("controllers", &of_role(NodeKind::Controller)),
    ]
}
