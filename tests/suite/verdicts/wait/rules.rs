use std::time::Duration;

use kraft_check::facts::subject::Subject;
use kraft_check::kafka::ErrorKind;
use kraft_check::probe::snapshot::{Error, Node, Timestamp};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::wait::addresses::AddressCheck;
use kraft_check::questions::wait::event::{EventKind, ProgressChange};
use kraft_check::questions::wait::{
    BACK_OFF_MAX, INTERVAL, LARGE_CLUSTER_INTERVAL, Next, ProbeTaken, Rules, SHORT_PAUSE, Wait,
};
use kraft_check::report::wait::WaitEnd;
use kraft_check::report::{Finding, FindingStatus, Progress, Report, Value, Verdict};
use proptest::prelude::*;
use support::answers::{ON_KRAFT, RULES, broker, probe, probe_response, silent, snapshot};
use support::random::config;

/// No jitter: every pause is exactly the interval.
const EVEN: f64 = 0.5;

fn report(verdict: Verdict) -> Report {
    let mut report = evaluate(STAGES[0], &snapshot(&[1], &[3001], []));
    report.findings.clear();
    Report {
        verdict,
        any_response: true,
        ..report
    }
}

fn failing(finding_status: FindingStatus, observed: Value) -> Finding {
    let mut finding = evaluate(STAGES[0], &snapshot(&[1], &[3001], [])).findings.remove(0);
    (finding.status, finding.observed, finding.subject) = (finding_status, Some(observed), Subject::Controller(3002));
    finding
}

fn at_once(at: Duration, report: &Report) -> ProbeTaken<'_> {
    ProbeTaken {
        began: at,
        ended: at,
        suspended: Duration::ZERO,
        report,
        size: 4,
        chance: EVEN,
    }
}

/// Drives a wait with probes that take no time.
struct WaitDriver {
    wait: Wait,
    what: Vec<EventKind>,
}

impl WaitDriver {
    fn by(rules: Rules) -> Self {
        Self {
            wait: Wait::new(rules),
            what: Vec::new(),
        }
    }

    fn at(&mut self, seconds: u64, report: &Report) -> Next {
        let at = Duration::from_secs(seconds);
        let (next, events) = self.wait.after(&at_once(at, report));
        self.what = events.into_iter().map(|event| event.kind).collect();
        next
    }

    fn progress_at(&mut self, seconds: u64, report: &Report) -> Vec<ProgressChange> {
        self.at(seconds, report);
        let moved = |what: &EventKind| {
            if let EventKind::Progress(moved) = what {
                moved.clone()
            } else {
                Vec::new()
            }
        };
        self.what.iter().flat_map(moved).collect()
    }
}

fn pause(seconds: u64) -> Next {
    Next::Probe(Duration::from_secs(seconds))
}

#[test]
fn complete_requires_enough_samples_and_time() {
    let complete = report(Verdict::Complete);
    let mut driver = WaitDriver::by(RULES);
    assert_eq!(driver.at(0, &complete), pause(5));
    assert_eq!(driver.at(5, &complete), Next::End(WaitEnd::Complete));

    let mut driver = WaitDriver::by(Rules {
        stable_for: Duration::from_secs(12),
        ..RULES
    });
    for seconds in [0, 5, 10] {
        assert_eq!(driver.at(seconds, &complete), pause(5), "{seconds}");
    }
    assert_eq!(driver.at(15, &complete), Next::End(WaitEnd::Complete));

    let mut driver = WaitDriver::by(Rules { samples: 1, ..RULES });
    assert_eq!(driver.at(0, &complete), Next::End(WaitEnd::Complete));
}

#[test]
fn large_clusters_are_probed_less_often_by_default() {
    let progress = Some(Progress { passed: 1, of: 3 });
    let complete = report(Verdict::Complete);
    let not_yet = Report {
        progress,
        ..report(Verdict::NotYet)
    };
    let pauses = |rules: Rules, nodes: usize| {
        let mut wait = Wait::new(rules);
        let mut at = Duration::ZERO;
        [&not_yet, &complete].map(|report| {
            let Next::Probe(pause) = wait
                .after(&ProbeTaken {
                    size: nodes,
                    ..at_once(at, report)
                })
                .0
            else {
                panic!("the wait ended")
            };
            at += pause;
            pause.as_millis()
        })
    };
    let default = Rules {
        interval: INTERVAL,
        is_interval_fixed: false,
        ..RULES
    };
    assert_eq!(pauses(default, 20), [500, 1_000]);
    assert_eq!(
        pauses(default, 21),
        [5_000, 1_000],
        "the second probe confirms the first one soon"
    );
    assert_eq!(pauses(RULES, 21), [5_000, 5_000]);
    assert_eq!(
        pauses(
            Rules {
                interval: INTERVAL,
                ..RULES
            },
            21
        ),
        [1_000, 1_000]
    );
}

#[test]
fn the_last_node_is_awaited_with_short_pauses_unless_probes_are_slow() {
    let last_node = Report {
        progress: Some(Progress { passed: 99, of: 100 }),
        ..report(Verdict::NotYet)
    };
    for (took_ms, pause_ms) in [(10, 500), (400, 2_000), (3_000, 5_000)] {
        let mut wait = Wait::new(Rules {
            interval: INTERVAL,
            is_interval_fixed: false,
            ..RULES
        });
        let ended = Duration::from_millis(took_ms);
        let (next, _) = wait.after(&ProbeTaken {
            size: 100,
            ended,
            ..at_once(Duration::ZERO, &last_node)
        });
        assert_eq!(next, Next::Probe(Duration::from_millis(pause_ms)));
    }
}

#[test]
fn other_verdicts_restart_the_complete_streak() {
    let complete = report(Verdict::Complete);
    for verdict in [Verdict::Unknown, Verdict::NotYet] {
        let mut driver = WaitDriver::by(RULES);
        driver.at(0, &complete);
        assert_eq!(driver.at(5, &report(verdict)), pause(5));
        assert_eq!(driver.at(10, &complete), pause(5));
        assert_eq!(driver.at(15, &complete), Next::End(WaitEnd::Complete));
    }
}

#[test]
fn gaps_over_three_intervals_restart_the_complete_streak() {
    let complete = report(Verdict::Complete);
    for (second, end) in [(15, true), (16, false)] {
        let mut driver = WaitDriver::by(RULES);
        driver.at(0, &complete);
        assert_eq!(
            driver.at(second, &complete) == Next::End(WaitEnd::Complete),
            end,
            "{second}"
        );
    }
    // A slow probe isn't a gap.
    let mut driver = WaitDriver::by(RULES);
    let began = Duration::from_secs(5);
    driver.at(0, &complete);
    let slow = ProbeTaken {
        ended: began + Duration::from_secs(25),
        ..at_once(began, &complete)
    };
    assert_eq!(driver.wait.after(&slow).0, Next::End(WaitEnd::Complete));
    // While the machine is suspended, the monotonic clock stops but the wall clock continues.
    for (asleep_ms, end) in [(9_000, true), (11_000, false)] {
        let mut driver = WaitDriver::by(RULES);
        driver.at(0, &complete);
        let later = Report {
            ended: Timestamp(complete.ended.0 + 5_000 + asleep_ms),
            ..complete.clone()
        };
        assert_eq!(driver.at(5, &later) == Next::End(WaitEnd::Complete), end, "{asleep_ms}");
    }
}

#[test]
fn time_without_probes_is_not_stable() {
    let complete = report(Verdict::Complete);
    // The process was suspended for eight seconds in addition to the pause of five.
    let mut driver = WaitDriver::by(Rules {
        stable_for: Duration::from_secs(12),
        ..RULES
    });
    driver.at(0, &complete);
    for seconds in [13, 18] {
        assert_eq!(driver.at(seconds, &complete), pause(5), "{seconds}");
    }
    assert_eq!(driver.at(23, &complete), Next::End(WaitEnd::Complete));
}

#[test]
fn suspension_during_a_probe_is_not_stable_time() {
    let complete = report(Verdict::Complete);
    let mut driver = WaitDriver::by(Rules {
        stable_for: Duration::from_secs(20),
        ..RULES
    });
    driver.at(0, &complete);
    let began = Duration::from_secs(5);
    let suspended = Duration::from_secs(12);
    let probe = ProbeTaken {
        ended: began + Duration::from_secs(15),
        suspended,
        ..at_once(began, &complete)
    };
    assert_eq!(driver.wait.after(&probe).0, pause(5), "stable for 8 seconds");
    assert_eq!(
        (driver.at(25, &complete), driver.at(30, &complete)),
        (pause(5), pause(5))
    );
    assert_eq!(driver.at(32, &complete), Next::End(WaitEnd::Complete));
}

#[test]
fn wait_ends_after_enough_blocked_samples() {
    let blocked = report(Verdict::Blocked);
    assert_eq!(WaitDriver::by(RULES).at(0, &blocked), Next::End(WaitEnd::Blocked));
    let mut driver = WaitDriver::by(Rules {
        blocked_samples: 2,
        ..RULES
    });
    assert_eq!(driver.at(0, &blocked), pause(5));
    assert_eq!(driver.at(5, &report(Verdict::NotYet)), pause(5));
    assert_eq!(driver.at(10, &blocked), pause(5));
    assert_eq!(driver.at(15, &blocked), Next::End(WaitEnd::Blocked));
}

#[test]
fn wait_ends_after_two_access_denials_in_a_row() {
    let refused = Report {
        access_denied: true,
        ..report(Verdict::Unknown)
    };
    let mut driver = WaitDriver::by(RULES);
    assert_eq!(driver.at(0, &refused), pause(5));
    assert_eq!(
        driver.at(5, &report(Verdict::Unknown)),
        pause(5),
        "a starting node loads its users later"
    );
    assert_eq!(driver.at(10, &refused), pause(5));
    assert_eq!(driver.at(15, &refused), Next::End(WaitEnd::Refused));
}

#[test]
fn pauses_grow_only_without_responses() {
    let blind = Report {
        any_response: false,
        ..report(Verdict::Unknown)
    };
    let mut driver = WaitDriver::by(Rules {
        interval: INTERVAL,
        ..RULES
    });
    let mut at = 0;
    let mut pauses = Vec::new();
    for seen in [
        &blind,
        &blind,
        &blind,
        &blind,
        &blind,
        &report(Verdict::Unknown),
        &blind,
    ] {
        let Next::Probe(pause) = driver.at(at, seen) else {
            panic!("the wait ended")
        };
        pauses.push(pause.as_secs());
        at += pause.as_secs();
    }
    assert_eq!(pauses, [1, 2, 4, 5, 5, 1, 1]);
    // An interval longer than the maximum backoff doesn't change.
    let mut driver = WaitDriver::by(Rules {
        interval: Duration::from_mins(1),
        ..RULES
    });
    assert_eq!((driver.at(0, &blind), driver.at(60, &blind)), (pause(60), pause(60)));
}

#[test]
fn wait_ends_if_the_next_probe_would_miss_the_deadline() {
    let not_yet = report(Verdict::NotYet);
    let mut driver = WaitDriver::by(Rules {
        timeout: Duration::from_secs(12),
        ..RULES
    });
    assert_eq!((driver.at(0, &not_yet), driver.at(5, &not_yet)), (pause(5), pause(5)));
    assert_eq!(driver.at(10, &not_yet), Next::End(WaitEnd::Deadline));
    assert_eq!(driver.what.last(), Some(&EventKind::Deadline(WaitEnd::Deadline)));
}

const STALLS: Rules = Rules {
    no_progress: Some(Duration::from_secs(12)),
    ..RULES
};

#[test]
fn wait_ends_exactly_at_the_no_progress_limit() {
    let not_yet = report(Verdict::NotYet);
    let mut driver = WaitDriver::by(STALLS);
    assert_eq!((driver.at(0, &not_yet), driver.at(5, &not_yet)), (pause(5), pause(5)));
    assert_eq!(driver.at(10, &not_yet), pause(2), "one last probe at the limit");
    assert_eq!(driver.at(12, &not_yet), Next::End(WaitEnd::NoProgress));
    assert_eq!(driver.what.last(), Some(&EventKind::Deadline(WaitEnd::NoProgress)));
}

#[test]
fn repeated_situations_are_not_progress() {
    let lags = |ms| {
        let findings = vec![failing(FindingStatus::NotYet, Value::Millis(ms))];
        Report {
            findings,
            ..report(Verdict::NotYet)
        }
    };
    let unseen = Report {
        findings: vec![failing(FindingStatus::Unknown, Value::Bool(false))],
        ..report(Verdict::Unknown)
    };
    let counts = |count| {
        let findings = vec![failing(FindingStatus::NotYet, Value::Number(count))];
        Report {
            findings,
            ..report(Verdict::NotYet)
        }
    };
    let mut driver = WaitDriver::by(STALLS);
    assert_eq!(driver.progress_at(0, &lags(11_000)), [], "nothing to compare with");
    assert_eq!(
        driver.progress_at(5, &lags(16_000)),
        [],
        "a duration differs in every probe"
    );
    assert_eq!(driver.progress_at(10, &counts(3)), [ProgressChange::Situation]);
    assert_eq!(
        driver.progress_at(15, &counts(2)),
        [ProgressChange::Situation],
        "a number doesn't"
    );
    assert_eq!(driver.progress_at(20, &unseen), [ProgressChange::Situation]);
    assert_eq!(driver.progress_at(25, &counts(3)), [], "the situation is known");
    assert!(
        driver.what.contains(&EventKind::Sample {
            changed: true,
            next: pause(5)
        }),
        "but it is a change"
    );
    assert_eq!(driver.progress_at(30, &unseen), []);
    assert_eq!(
        driver.what.last(),
        Some(&EventKind::Sample {
            changed: true,
            next: pause(2)
        })
    );
    assert_eq!(
        driver.at(32, &counts(3)),
        Next::End(WaitEnd::NoProgress),
        "repeated situations don't count"
    );
}

#[test]
fn new_situations_stop_counting_as_progress_after_65536() {
    let mut wait = Wait::new(Rules {
        timeout: Duration::MAX,
        ..STALLS
    });
    let template = Report {
        findings: vec![failing(FindingStatus::NotYet, Value::Number(0))],
        ..report(Verdict::NotYet)
    };
    let ended = (0..u64::MAX).find(|probe| {
        let mut seen = template.clone();
        seen.findings[0].observed = Some(Value::Number(*probe));
        let at = Duration::from_secs(probe * 5);
        matches!(wait.after(&at_once(at, &seen)).0, Next::End(_))
    });
    assert!(
        ended.is_some_and(|probes| (65_536..65_546).contains(&probes)),
        "{ended:?}"
    );
}

#[test]
fn offsets_are_progress_only_above_the_idle_rate() {
    let with = |high_watermark, lagging: &[(i32, u64)]| Report {
        high_watermark,
        lagging: lagging.to_vec(),
        ..report(Verdict::NotYet)
    };
    let mut driver = WaitDriver::by(RULES);
    assert_eq!(driver.progress_at(0, &with(Some(1_000), &[])), []);
    assert_eq!(
        driver.progress_at(5, &with(Some(1_010), &[])),
        [],
        "two records per second"
    );
    assert_eq!(driver.progress_at(10, &with(None, &[])), [], "no leader");
    assert_eq!(
        driver.progress_at(15, &with(Some(1_040), &[])),
        [],
        "an election writes several records"
    );
    let grown = ProgressChange::HighWatermark { from: 1_040, to: 1_200 };
    assert_eq!(driver.progress_at(20, &with(Some(1_200), &[])), [grown]);
    assert_eq!(
        driver.progress_at(25, &with(Some(3), &[])),
        [],
        "the log of another quorum"
    );

    let nearer = |from, to| ProgressChange::Voter { id: 3002, from, to };
    assert_eq!(driver.progress_at(30, &with(None, &[(3002, 500), (3003, 10)])), []);
    assert_eq!(
        driver.progress_at(35, &with(None, &[(3002, 400), (3003, 20)])),
        [nearer(500, 400)]
    );
    assert_eq!(driver.progress_at(40, &with(None, &[(3002, 450), (3003, 30)])), []);
    assert_eq!(
        driver.progress_at(45, &with(None, &[(3002, 410), (3003, 40)])),
        [],
        "the lag was lower before"
    );
    assert_eq!(
        driver.progress_at(50, &with(None, &[(3002, 399), (3003, 50)])),
        [nearer(400, 399)]
    );
    assert_eq!(
        driver.progress_at(55, &with(None, &[(3003, 60)])),
        [],
        "3002 has caught up"
    );
    assert_eq!(driver.progress_at(60, &with(None, &[(3002, 900), (3003, 70)])), []);
    assert_eq!(
        driver.progress_at(65, &with(None, &[(3002, 800), (3003, 80)])),
        [nearer(900, 800)]
    );
}

#[test]
fn complete_does_not_require_progress() {
    let complete = report(Verdict::Complete);
    let mut driver = WaitDriver::by(Rules {
        stable_for: Duration::from_mins(1),
        ..STALLS
    });
    for seconds in (0..60).step_by(5) {
        assert_eq!(driver.at(seconds, &complete), pause(5), "{seconds}");
    }
    assert_eq!(driver.at(60, &complete), Next::End(WaitEnd::Complete));
}

#[test]
fn slow_is_reported_once_or_repeatedly() {
    let not_yet = report(Verdict::NotYet);
    let slow = |rules: Rules| {
        let mut driver = WaitDriver::by(rules);
        let said = (0..60).step_by(5).filter(|seconds| {
            driver.at(*seconds, &not_yet);
            driver.what.contains(&EventKind::Slow)
        });
        said.collect::<Vec<_>>()
    };
    let once = Rules {
        slow_after: Some(Duration::from_secs(12)),
        ..RULES
    };
    assert_eq!(slow(once), [15]);
    assert_eq!(
        slow(Rules {
            slow_repeat: Some(Duration::from_secs(20)),
            ..once
        }),
        [15, 35, 55]
    );
    assert_eq!(slow(RULES), [] as [u64; 0]);
}

#[test]
fn wrong_addresses_and_ids_are_reported_once() {
    let error = Error::new(ErrorKind::UnknownHost, "unknown host");
    let unresolved = Node {
        api_versions: probe_response(Err(error)),
        ..broker(1, ON_KRAFT, false)
    };
    let unresolved = Node {
        metadata: silent(),
        ..unresolved
    };
    let only = Some(Subject::Broker(7));
    let mut check = AddressCheck::default();
    let first = snapshot(&[1, 9], &[], [probe([unresolved], [])]);
    assert_eq!(check.after(&first, only), ["node.example:1: unknown host"]);
    assert_eq!(check.after(&first, only), Vec::<String>::new());
    assert!(!check.are_unusable(Duration::from_secs(29)) && check.are_unusable(Duration::from_secs(30)));
    let second = snapshot(&[1, 9], &[], [probe([broker(1, ON_KRAFT, false)], [])]);
    assert_eq!(
        check.after(&second, only),
        [7, 9].map(|id| { format!("waiting for broker {id} to join the cluster") })
    );
    assert!(!check.are_unusable(Duration::from_hours(1)));
}

/// A generated probe. `late_ms` is the delay of its start.
#[derive(Debug, Clone)]
struct GeneratedProbe {
    verdict: Verdict,
    answered: bool,
    took_ms: u64,
    late_ms: u64,
    chance: f64,
    nodes: usize,
    high_watermark: i64,
}

fn generated_probe() -> impl Strategy<Value = GeneratedProbe> {
    let verdict = prop_oneof![6 => Just(Verdict::Complete), 3 => Just(Verdict::NotYet), 2 => Just(Verdict::Unknown), 1 => Just(Verdict::Blocked)];
    let late = prop_oneof![20 => Just(0), 1 => 0..60_000_u64];
    (
        verdict,
        any::<bool>(),
        0..40_000_u64,
        late,
        0.0..=1.0,
        1..40_usize,
        0..1_000_000_i64,
    )
        .prop_map(
            |(verdict, answered, took_ms, late_ms, chance, nodes, high_watermark)| GeneratedProbe {
                verdict,
                answered,
                took_ms,
                late_ms,
                chance,
                nodes,
                high_watermark,
            },
        )
}

fn rules() -> impl Strategy<Value = Rules> {
    let maybe = || prop::option::of((1..200_000_u64).prop_map(Duration::from_millis));
    let times = (1..1_000_000_u64, 1..60_000_u64, 0..60_000_u64);
    (times, any::<bool>(), 1..5_u16, 1..4_u16, maybe(), maybe(), maybe()).prop_map(
        |(
            (timeout, interval, stable_for),
            is_interval_fixed,
            samples,
            blocked_samples,
            no_progress,
            slow_after,
            slow_repeat,
        )| Rules {
            timeout: Duration::from_millis(timeout),
            interval: if is_interval_fixed {
                Duration::from_millis(interval)
            } else {
                INTERVAL
            },
            is_interval_fixed,
            stable_for: Duration::from_millis(stable_for),
            samples,
            blocked_samples,
            no_progress,
            slow_after,
            slow_repeat,
        },
    )
}

proptest! {
    #![proptest_config(config(4_000))]

    #[test]
    fn wait_never_ends_early_or_sleeps_past_its_deadline(rules in rules(), probes in prop::collection::vec(generated_probe(), 1..60)) {
        let template = report(Verdict::NotYet);
        let mut wait = Wait::new(rules);
        let (mut now, mut paused, mut taken) = (Duration::ZERO, Duration::ZERO, Vec::new());
        let mut last_end = None;
        for made in &probes {
            now += Duration::from_millis(made.late_ms);
            let (began, ended) = (now, now + Duration::from_millis(made.took_ms));
            let seen = Report {
                verdict: made.verdict,
                any_response: made.answered,
                high_watermark: Some(made.high_watermark),
                ..template.clone()
            };
            let (next, events) = wait.after(&ProbeTaken { ended, size: made.nodes, chance: made.chance, ..at_once(began, &seen) });
            let interval = if rules.is_interval_fixed { rules.interval } else { LARGE_CLUSTER_INTERVAL };
            let gap = last_end.is_some_and(|end| began > end + interval * 3);
            taken.push((made.verdict, ended, gap));
            last_end = Some(ended);
            prop_assert!(events.iter().all(|event| event.elapsed == ended));
            match next {
                Next::Probe(pause) => {
                    prop_assert!(ended + pause < rules.timeout, "the pause exceeds the timeout");
                    prop_assert!(pause <= rules.interval.max(BACK_OFF_MAX).mul_f64(1.2));
                    let cut = rules.no_progress.is_some();
                    let shortest = if rules.is_interval_fixed { rules.interval } else { SHORT_PAUSE };
                    prop_assert!(cut || pause >= shortest.mul_f64(0.8));
                    paused += pause;
                    now = ended + pause;
                }
                Next::End(by) => {
                    assert_deserved(by, &rules, &taken);
                    break;
                }
            }
        }
        let spent: Duration = probes.iter().take(taken.len()).map(|it| Duration::from_millis(it.took_ms + it.late_ms)).sum();
        prop_assert!(taken.last().is_some_and(|(_, ended, _)| *ended <= spent + paused), "more time than probes and pauses took");
        prop_assert_eq!(wait.ended(WaitEnd::Deadline, now).probes, taken.len() as u64);
    }
}

/// Asserts that the probes justify this end. `taken` has the verdict, the end time and whether the probe was late.
fn assert_deserved(by: WaitEnd, rules: &Rules, taken: &[(Verdict, Duration, bool)]) {
    let in_a_row = |verdict| taken.iter().rev().take_while(move |(other, ..)| *other == verdict);
    let (_, ended, _) = taken.last().expect("a probe");
    match by {
        WaitEnd::Complete => {
            let check: Vec<_> = in_a_row(Verdict::Complete).collect();
            let unbroken = check
                .iter()
                .position(|(.., late)| *late)
                .map_or(check.len(), |late| late + 1);
            assert!(unbroken >= usize::from(rules.samples), "too few probes: {taken:?}");
            assert!(
                *ended >= check[unbroken - 1].1 + rules.stable_for,
                "not stable for long enough: {taken:?}"
            );
        }
        WaitEnd::Blocked => assert!(in_a_row(Verdict::Blocked).count() >= usize::from(rules.blocked_samples)),
        WaitEnd::Deadline => {
            let longest = rules.interval.max(BACK_OFF_MAX).mul_f64(1.2);
            assert!(
                *ended + longest >= rules.timeout,
                "the timeout was not reached: {taken:?}"
            );
        }
        WaitEnd::NoProgress => assert!(rules.no_progress.is_some_and(|time| *ended >= time)),
        other => panic!("unexpected end: {other:?}"),
    }
}
