//! Runs `kraft-check wait` during real migrations and checks when it ends.
//! A condition becomes true after the last step has started, and before the cluster has settled.

use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;
use support::errors::errors;

use crate::harness::ask;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases::{STAGES, whole};
use crate::harness::verdict::Verdict;
use crate::harness::waiter::{Probe, WaitResult, Waiter};
use crate::{KAFKA, MIGRATION, POST_MIGRATION};

const PATIENT: [&str; 4] = ["--interval", "2s", "--timeout", "10m"];
const OUTAGE: Duration = Duration::from_secs(15);
/// How late a busy machine may wake a process.
const LATE: Duration = Duration::from_secs(5);

/// The period in which a condition became true.
struct Truth {
    after: Instant,
    by: Instant,
}

impl Truth {
    /// The condition must be true when `last_step` returns.
    fn of(last_step: impl FnOnce()) -> Self {
        let after = Instant::now();
        last_step();
        Self {
            after,
            by: Instant::now(),
        }
    }

    /// Checks that the wait ends neither too early nor too late.
    fn ends(&self, waiter: Waiter) -> WaitResult {
        let over = waiter.over();
        let [after, by, ended] =
            [self.after, self.by, over.ended].map(|moment| moment.saturating_duration_since(over.began).as_secs_f64());
        println!(
            "{:<22} true between {after:.1} s and {by:.1} s, ended at {ended:.1} s, {}",
            over.goal,
            over.summary()
        );
        assert_ends_complete(&over);
        let complete = |probe: &&Probe| probe.verdict == Verdict::Complete;
        let too_early = over
            .probes
            .iter()
            .filter(complete)
            .find(|probe| probe.ended < self.after);
        assert!(too_early.is_none(), "{}: {too_early:?}", over.goal);
        let late = over.probes.iter().filter(|probe| probe.began >= self.by).count() as u64;
        assert!(
            late <= over.rule("samples"),
            "{}: {late} probes after the condition was true",
            over.goal
        );
        over
    }
}

#[test]
fn wait_ends_on_time_for_every_stage_of_a_migration() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            brokers: 2,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    let [first, second, third, fourth] = STAGES;
    let mut waiters = [first, second, third, fourth].map(|goal| Waiter::begin(goal, &whole(&cluster), &PATIENT));
    for waiter in &mut waiters {
        assert_ne!(waiter.await_next_probe().verdict, Verdict::Complete);
    }
    let [provisioned, in_migration, migrated, finalized] = waiters;

    let truth = Truth::of(|| cluster.provision_controllers());
    truth.ends(provisioned);

    cluster.restart_broker(1, BrokerMode::Migration);
    cluster.stop(2);
    let mut healthy = Waiter::begin("health", &whole(&cluster), &PATIENT);
    assert_ne!(healthy.await_next_probe().verdict, Verdict::Complete);
    let truth = Truth::of(|| {
        cluster.restart_broker(2, BrokerMode::Migration);
        cluster.await_state(MIGRATION);
    });
    truth.ends(in_migration);
    assert_ends_complete(&healthy.over());

    restart_broker_between_two_probes(&mut cluster);
    let delayed = stop_broker_during_the_rolling_restart(&mut cluster);
    cluster.stop(2);
    let truth = Truth::of(|| cluster.restart_broker(2, BrokerMode::Kraft));
    truth.ends(migrated);
    assert_slow_hook_ran(&truth.ends(delayed), &cluster);

    let last = *cluster.controller_ids().end();
    for id in cluster.controller_ids().filter(|id| *id != last) {
        cluster.restart_controller(id, ControllerMode::Finalized);
    }
    cluster.stop(last);
    let truth = Truth::of(|| {
        cluster.restart_controller(last, ControllerMode::Finalized);
        cluster.await_state(POST_MIGRATION);
    });
    truth.ends(finalized);
}

/// Restarts broker 1 while the wait is suspended with an open connection to it.
/// The next probe must reconnect. After SIGTERM the wait must report its last result.
fn restart_broker_between_two_probes(cluster: &mut Cluster) {
    let mut steady = Waiter::begin(STAGES[1], &whole(cluster), &["--interval", "1s", "--stable-for", "5m"]);
    let before = [steady.await_next_probe(), steady.await_next_probe()];
    steady.hold(true);
    let truth = Truth::of(|| cluster.restart_broker(1, BrokerMode::Kraft));
    steady.hold(false);
    let met = [steady.await_next_probe(), steady.await_next_probe()];
    for probe in before.iter().chain(&met) {
        assert_eq!(probe.verdict, Verdict::Complete, "{probe:?}");
    }
    // The state between the two probes is unknown, so the stable time starts at zero.
    assert!(
        before[1].stable > Duration::ZERO && met[0].stable == Duration::ZERO,
        "{before:?}, {met:?}"
    );

    let asked = Instant::now();
    steady.terminate();
    let over = steady.over();
    let took = over.ended.saturating_duration_since(asked);
    let restart = truth.by.saturating_duration_since(truth.after).as_secs_f64();
    println!("a broker was restarted in {restart:.1} s between two looks; over {took:?} after SIGTERM");
    assert!(took < LATE, "{took:?}");
    let report = &over.report;
    assert_eq!(over.exit.signal(), Some(15), "{report:#}");
    assert_eq!(report["exit_code"], 143);
    assert_eq!(
        (&report["verdict"], &report["wait"]["ended_by"]),
        (&"complete".into(), &"interrupted".into())
    );
    assert_eq!(
        (&report["problems"], errors(report)),
        (&Value::Array(Vec::new()), Vec::new())
    );
    assert_eq!(over.named("interrupted").len(), 1);
}

/// Stops and restarts broker 2. The wait must continue after the outage.
fn stop_broker_during_the_rolling_restart(cluster: &mut Cluster) -> Waiter {
    let hook = format!("sh -c 'cat > \"$1\"' hook '{}'", slow_event_file(cluster).display());
    let more = [
        "--interval",
        "1s",
        "--timeout",
        "10m",
        "--slow-after",
        "10s",
        "--on-slow",
        &hook,
    ];
    let mut delayed = Waiter::begin(STAGES[2], &whole(cluster), &more);
    let before = delayed.await_next_probe();
    assert_eq!(before.verdict, Verdict::NotYet, "{before:?}");
    cluster.stop(2);
    let stopped = Instant::now();
    let during = delayed.await_probe_begun_after(stopped);
    assert_eq!(during.verdict, Verdict::Unknown, "{during:?}");
    sleep(OUTAGE.saturating_sub(stopped.elapsed()));
    cluster.start_again(2);
    let back = delayed.await_probe_begun_after(Instant::now());
    assert_eq!(back.verdict, Verdict::NotYet, "{back:?}");
    delayed
}

fn assert_slow_hook_ran(over: &WaitResult, cluster: &Cluster) {
    let told: Value =
        serde_json::from_slice(&fs::read(slow_event_file(cluster)).expect("the event that the hook received"))
            .expect("JSON");
    assert_eq!(
        over.named("slow"),
        [&told],
        "the hook receives the same event as the output"
    );
    assert_eq!((&told["kind"], &told["verdict"]), (&"event".into(), &"unknown".into()));
    let hook = &over.named("hook")[0]["hook"];
    assert_eq!((&hook["name"], &hook["exit_code"]), (&"on-slow".into(), &0.into()));
    let at = told["elapsed_ms"].as_u64().expect("a time");
    println!("said to be slow after {at} ms");
    assert!(at >= 10_000, "{told:#}");
}

/// The metadata migration must be stuck, and the quorum idle.
pub(crate) fn assert_wait_ends_without_progress(cluster: &mut Cluster) {
    let leader = cluster.leader();
    let controller = cluster.endpoint(leader);
    let high_watermark = || ask::quorum(controller).expect("the quorum").high_watermark;
    let from = high_watermark();
    let began = Instant::now();
    let more = ["--interval", "1s", "--no-progress", "15s", "--timeout", "1m"];
    let over = Waiter::begin(STAGES[1], &whole(cluster), &more).over();
    let grown = high_watermark() - from;
    let seconds = began.elapsed().as_secs_f64();
    let last_new = over
        .events
        .iter()
        .rfind(|event| event["event"] == "progress" || event["probes"] == 1);
    let last_new = last_new.expect("a first probe")["elapsed_ms"].as_u64().expect("a time");
    let elapsed = over.report["wait"]["elapsed_ms"].as_u64().expect("a time");
    println!(
        "stalled: {}; something new at {last_new} ms, ended at {elapsed} ms",
        over.summary()
    );
    println!("the log grew by {grown} records in {seconds:.1} s meanwhile");
    assert_eq!(over.exit.code(), Some(124), "{:#}", over.report);
    let report = &over.report;
    assert_eq!(
        (&report["verdict"], &report["wait"]["ended_by"]),
        (&"not_yet".into(), &"no_progress".into())
    );
    assert_eq!(
        (&report["exit_code"], &report["retryable"]),
        (&124.into(), &true.into())
    );
    let last_look = over.probes.last().expect("looks").took();
    let stood_still = Duration::from_millis(elapsed - last_new);
    assert!(stood_still >= Duration::from_secs(15), "{stood_still:?}");
    assert!(
        stood_still <= Duration::from_secs(15) + last_look + LATE,
        "{stood_still:?}, {last_look:?}"
    );
    // Even an idle quorum writes records, which don't count as progress.
    assert!(grown > 15, "{grown} records");
    assert!(
        over.probes.iter().all(|probe| probe.verdict == Verdict::NotYet),
        "{:?}",
        over.probes
    );
}

/// Checks that the wait succeeded after the first two complete probes in a row, and was never blocked.
fn assert_ends_complete(over: &WaitResult) {
    let WaitResult {
        goal, report, probes, ..
    } = over;
    assert_eq!(over.exit.code(), Some(0), "{goal}: {report:#}");
    assert_eq!(
        (&report["verdict"], &report["wait"]["ended_by"]),
        (&"complete".into(), &"complete".into()),
        "{goal}"
    );
    assert_eq!(report["exit_code"], 0, "{goal}");
    assert_eq!(
        (&report["wait"]["probes"], over.rule("samples")),
        (&probes.len().into(), 2),
        "{goal}"
    );
    assert!(
        probes.iter().all(|probe| probe.verdict != Verdict::Blocked),
        "{goal}: {probes:?}"
    );
    let in_a_row = |pair: &[Probe]| pair.iter().all(|probe| probe.verdict == Verdict::Complete);
    let enough = probes.windows(2).position(in_a_row);
    assert_eq!(enough, probes.len().checked_sub(2), "{goal}: {probes:?}");
}

fn slow_event_file(cluster: &Cluster) -> PathBuf {
    cluster.folder().join("slow.json")
}
