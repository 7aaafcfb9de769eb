//! Tests for the output of `wait`: events, progress on standard error, and the final report.

use std::ffi::OsString;
use std::fs;
use std::process::Command;
use std::time::Duration;

use kraft_check::cli::streams::{CapturedOutput, Terminal};
use kraft_check::commands::invoke::{CommandResult, invoke_with};
use kraft_check::probe::snapshot::Timestamp;
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::wait::Next;
use kraft_check::questions::wait::event::{Event, EventKind, HookResult, ProbeSummary, Trigger};
use kraft_check::report::wait::{WaitEnd, WaitSummary};
use kraft_check::report::{Report, Verdict};
use serde_json::Value;
use support::answers::RULES;
use support::answers::snapshot;

use crate::cli::hooks::waiting;
use crate::harness::binary::run;
use crate::harness::schema;
use crate::simulator::rehearsed::HeldRehearsal;

pub(crate) fn event(seconds: u64, probes: u64, kind: EventKind) -> Event {
    let seen = ProbeSummary {
        probes,
        in_a_row: 0,
        stable: Duration::ZERO,
        any_response: true,
        verdict: Verdict::NotYet,
        summary: "Not yet: 1 of 3 brokers run KRaft.".to_owned(),
        progress: None,
        failing_check: None,
        at: Timestamp(1_700_000_000_000),
    };
    Event {
        elapsed: Duration::from_secs(seconds),
        kind,
        last_probe: (probes > 0).then_some(seen),
    }
}

pub(crate) fn sample(seconds: u64, probes: u64, changed: bool) -> Event {
    event(
        seconds,
        probes,
        EventKind::Sample {
            changed,
            next: Next::Probe(Duration::from_secs(5)),
        },
    )
}

/// Runs `wait` with exactly these events.
fn run_with_events(flags: &str, events: &[Event]) -> (CommandResult, CapturedOutput) {
    let line = format!("kraft-check wait brokers-migrated -b h:1 {flags}");
    let args: Vec<OsString> = line.split_whitespace().map(OsString::from).collect();
    let mut kept = CapturedOutput::default();
    let outcome = invoke_with(&args, Terminal::default(), &mut kept, |_, _, listener| {
        for event in events {
            listener.on_event(event);
        }
        let wait = WaitSummary {
            ended_by: WaitEnd::Deadline,
            probes: 1,
            elapsed: RULES.timeout,
            stable: Duration::ZERO,
        };
        let report = Report {
            wait: Some(wait),
            ..evaluate(STAGES[2], &snapshot(&[1], &[3001], []))
        };
        Ok(report.into())
    });
    (outcome, kept)
}

#[test]
fn wait_logs_changes_and_one_line_per_minute() {
    let begin = [event(0, 0, EventKind::Started(RULES)), sample(1, 1, false)];
    let still = (2..40).map(|probe| sample(probe * 5 - 4, probe, false));
    let mut other = sample(201, 41, true);
    other
        .last_probe
        .iter_mut()
        .for_each(|probe| probe.summary = "Not yet: 2 of 3 brokers run KRaft.".to_owned());
    let change = [sample(200, 40, true), other, event(202, 41, EventKind::Slow)];
    let hook = |came_to| event(203, 41, EventKind::Hook(Trigger::Slow, came_to));
    let hooks = [
        hook(HookResult::Code(0)),
        hook(HookResult::Code(1)),
        hook(HookResult::TimedOut),
        hook(HookResult::Killed),
    ];
    let events: Vec<Event> = begin.into_iter().chain(still).chain(change).chain(hooks).collect();
    let (outcome, kept) = run_with_events("", &events);
    let lines: Vec<&str> = kept.stderr.lines().collect();
    let not_yet = "Not yet: 1 of 3 brokers run KRaft.";
    assert_eq!(
        lines,
        [
            "[0:00]  waiting for up to 15m, one probe every 5s",
            &format!("[0:01]  {not_yet}"),
            "[1:01]  no change",
            "[2:01]  no change",
            "[3:01]  no change",
            "[3:21]  Not yet: 2 of 3 brokers run KRaft.",
            &format!("[3:22]  slow: still {not_yet}"),
            "[3:23]  --on-slow: exit code 1",
            "[3:23]  --on-slow: killed after its timeout",
            "[3:23]  --on-slow: killed by a signal",
        ]
    );
    assert_eq!(kept.stdout, "", "standard output contains only the report");
    assert!(
        outcome.stdout.starts_with("Can't reach any ") && outcome.stderr.is_empty(),
        "{outcome:?}"
    );
    let (outcome, kept) = run_with_events("-q -o jsonl", &events);
    assert_eq!(
        (kept.stdout + &kept.stderr, outcome.stdout, outcome.exit.code),
        (String::new(), String::new(), 124)
    );
}

#[test]
fn wait_events_precede_the_report() {
    let events = [
        event(0, 0, EventKind::Started(RULES)),
        sample(1, 1, false),
        event(2, 1, EventKind::Slow),
    ];
    let (streamed, kept) = run_with_events("-o jsonl", &events);
    let on_stdout = kept.stdout + &streamed.stdout;
    let (filed, kept) = run_with_events("-o jsonl=events -o json=report", &events);
    assert_eq!(kept.stdout, "");
    let in_files: Vec<(&str, &str)> = filed
        .files
        .iter()
        .map(|(file, text)| (file.to_str().expect("a name"), text.as_str()))
        .collect();
    let report = on_stdout.lines().last().expect("a report");
    assert_eq!(
        in_files,
        [
            ("events", on_stdout.as_str()),
            ("report", format!("{report}\n").as_str())
        ]
    );
    let kinds = on_stdout.lines().map(|line| {
        let document: Value = serde_json::from_str(line).expect("one JSON document per line");
        schema::holds(&document);
        document
            .get("event")
            .unwrap_or(&document["kind"])
            .as_str()
            .expect("a word")
            .to_owned()
    });
    assert_eq!(kinds.collect::<Vec<_>>(), ["started", "sample", "slow", "report"]);
}

#[test]
fn an_unknown_host_is_reported_at_once_and_the_wait_continues() {
    let ran = run("wait finalized -b no-such-host.invalid:9092 -t 3s -o json");
    assert_eq!(ran.code, 124);
    let warning = "kraft-check: no-such-host.invalid:9092: unknown host\n";
    assert_eq!(ran.stderr.matches(warning).count(), 1, "{}", ran.stderr);
}

#[test]
fn wait_snapshot_replays_the_final_report() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    let flags = [
        "-t",
        "1s",
        "--snapshot",
        "last.json",
        "-o",
        "jsonl=events.jsonl",
        "-o",
        "json",
    ];
    let output = waiting(&held, "brokers-migrated", &flags)
        .wait_with_output()
        .expect("an end");
    assert_eq!(output.status.code(), Some(124));
    let waited: Value = serde_json::from_slice(&output.stdout).expect("one document");
    let again = held.ask("stage brokers-migrated --from last.json");
    let summary = again["summary"].as_str().and_then(|it| it.split_once(" Recorded "));
    assert_eq!(
        (summary.map(|it| it.0), &again["wait"]),
        (waited["summary"].as_str(), &Value::Null)
    );
    assert_eq!(again["probed_at"], waited["probed_at"]);
    let events = fs::read_to_string(held.host.path("work/events.jsonl")).expect("a file");
    let last: Value = serde_json::from_str(events.lines().last().expect("a line")).expect("JSON");
    assert_eq!(last, waited);
}

#[test]
fn wait_ignores_a_closed_pipe_but_reports_a_full_disk() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    let code = |redirect: &str| {
        let tool = env!("CARGO_BIN_EXE_kraft-check");
        let line = format!("{tool} wait brokers-in-migration --interval 200ms -o jsonl {redirect}");
        let mut bash = Command::new("bash");
        bash.current_dir(held.host.path("work"))
            .args(["-c", &line])
            .output()
            .expect("bash runs")
            .status
            .code()
    };
    assert_eq!(code("| head -n 1; exit ${PIPESTATUS[0]}"), Some(0));
    assert_eq!(code("> /dev/full"), Some(74));
}
