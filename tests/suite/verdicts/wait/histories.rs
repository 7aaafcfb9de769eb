//! Tests for `wait` on simulated clusters with a paused clock.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use kraft_check::cli::config::client::ConfigMessages;
use kraft_check::cli::config::{Live, Waiting};
use kraft_check::commands::{Goal, Waiter};
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::security::ClientSecurity;
use kraft_check::probe::snapshot::{Expected, NodeId};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::wait::event::{Event, EventKind, Listener, ProgressChange, WaitProgress};
use kraft_check::questions::wait::{INTERVAL, Next, Rules};
use kraft_check::render::{Format, Style, json, render};
use kraft_check::report::exit::{self, Exit, for_report};
use kraft_check::report::wait::{WaitEnd, WaitSummary};
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, Mode, NodeFault, SharedCluster, Version, phases};
use support::answers::RULES;
use support::simulated::situations::happen;
use support::simulated::{Fate, Simulated, Weather, ZOOKEEPER_DOWN, cluster, health_plan, plan};
use tokio::time::{Instant, advance, sleep};

use crate::harness::schema;

const BROKERS: [NodeId; 2] = [1, 2];
const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];
const SECOND: Duration = Duration::from_secs(1);

/// Changes the cluster after each probe. The second argument is the number of the probe.
type Act<'a> = Box<dyn FnMut(&mut Cluster, u64) + 'a>;

/// Records all events, and changes the cluster after each probe.
struct Watch<'a> {
    cluster: SharedCluster,
    act: Act<'a>,
    events: Vec<Event>,
    /// Elapsed time, and whether any node responded to the previous probe. None means that there was no probe yet.
    ticks: Vec<(Duration, Option<bool>)>,
}

impl Listener for Watch<'_> {
    fn on_event(&mut self, event: &Event) {
        let line = json::event(event, &words());
        schema::holds(&serde_json::from_str(&line).expect("one JSON document per line"));
        if let (EventKind::Sample { .. }, Some(seen)) = (&event.kind, &event.last_probe) {
            self.cluster.with(|cluster| (self.act)(cluster, seen.probes));
        }
        self.events.push(event.clone());
    }

    fn on_tick(&mut self, now: WaitProgress<'_>) {
        self.ticks
            .push((now.elapsed, now.last_probe.map(|seen| seen.any_response)));
    }
}

fn words() -> Vec<String> {
    vec!["wait".to_owned(), "a-stage".to_owned()]
}

struct FinishedWait {
    report: Report,
    /// Whether the last report needed a second probe.
    confirmed: bool,
    events: Vec<Event>,
    ticks: Vec<(Duration, Option<bool>)>,
    waited: WaitSummary,
    exit: &'static Exit,
}

impl FinishedWait {
    fn named(&self, is: impl Fn(&EventKind) -> bool) -> Vec<&Event> {
        self.events.iter().filter(|event| is(&event.kind)).collect()
    }

    fn verdicts(&self) -> Vec<Verdict> {
        let samples = self.named(|what| matches!(what, EventKind::Sample { .. })).into_iter();
        samples
            .filter_map(|event| event.last_probe.as_ref())
            .map(|seen| seen.verdict)
            .collect()
    }
}

/// Runs the phases of `rehearse` up to this one.
fn enter(cluster: &mut Cluster, until: &str) {
    for phase in phases(&BROKERS, &CONTROLLERS) {
        phase.enter(cluster);
        if phase.id == until {
            return;
        }
    }
    panic!("no phase {until}");
}

/// Waits for a stage, starting in `phase`. `act` runs after each probe.
fn wait(stage: usize, rules: Rules, phase: &str, act: impl FnMut(&mut Cluster, u64)) -> FinishedWait {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .start_paused(true)
        .build();
    runtime.expect("an event loop").block_on(async {
        let shared = SharedCluster::new(cluster(Version::V3_9, 2, 3, 7));
        shared.with(|cluster| enter(cluster, phase));
        wait_for(stage, rules, &shared, Box::new(act)).await
    })
}

async fn wait_for(stage: usize, rules: Rules, shared: &SharedCluster, act: Act<'_>) -> FinishedWait {
    wait_with(
        stage,
        rules,
        plan(&BROKERS.into(), &CONTROLLERS.into(), true),
        shared,
        Box::new(|| Fate::Calm),
        act,
    )
    .await
}

async fn wait_with(
    stage: usize,
    rules: Rules,
    plan: Plan,
    shared: &SharedCluster,
    weather: Weather,
    act: Act<'_>,
) -> FinishedWait {
    let live = Live {
        access: ClientSecurity::default(),
        notices: ConfigMessages::default(),
        plan,
        expected: Expected {
            brokers: Some(BROKERS.into()),
            controllers: Some(CONTROLLERS.into()),
            ..Expected::default()
        },
        timeout: Duration::from_secs(30),
    };
    let waiting = Waiting {
        live,
        rules,
        hooks: Vec::new(),
    };
    let network = Arc::new(ConnectionPool::new(Simulated::new(shared.clone(), weather)));
    let mut watch = Watch {
        cluster: shared.clone(),
        act,
        events: Vec::new(),
        ticks: Vec::new(),
    };
    let began = Instant::now();
    let mut waiter = Waiter::new(Goal::stage(STAGES[stage], false), waiting, words());
    let ended_by = waiter.run(&network, &mut watch).await.expect("no ambiguous node");
    let (report, snapshot) = waiter.into_report(ended_by).expect("a probe");
    let confirmed = snapshot.probes.len() > 1;
    let ticks = watch.ticks;
    FinishedWait {
        confirmed,
        ticks,
        ..over(report, watch.events, began.elapsed(), rules)
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_last_probe_before_the_migration_reads_topic_ids() {
    for (stage, phase, warnings) in [(0, "quorum-up", [0, 0, 1]), (1, "metadata-copied", [0, 0, 0])] {
        let mut held = cluster(Version::V3_9, 2, 3, 7);
        enter(&mut held, phase);
        let shared = SharedCluster::new(happen(&[(1, Fault::TopicIdLost)], &held));
        let network = Arc::new(ConnectionPool::new(Simulated::new(
            shared.clone(),
            Box::new(|| Fate::Calm),
        )));
        // With its jitter, a pause takes 8 to 12 seconds. So these timeouts allow one, two and three probes.
        for (seconds, expected) in [7, 15, 27].into_iter().zip(warnings) {
            let live = Live {
                access: ClientSecurity::default(),
                notices: ConfigMessages::default(),
                plan: health_plan(&BROKERS.into(), &CONTROLLERS.into(), false),
                expected: Expected::default(),
                timeout: Duration::from_secs(30),
            };
            let rules = Rules {
                samples: 3,
                interval: 10 * SECOND,
                is_interval_fixed: true,
                timeout: SECOND * seconds,
                ..RULES
            };
            let waiting = Waiting {
                live,
                rules,
                hooks: Vec::new(),
            };
            let mut watch = Watch {
                cluster: shared.clone(),
                act: Box::new(|_, _| ()),
                events: Vec::new(),
                ticks: Vec::new(),
            };
            let mut waiter = Waiter::new(Goal::stage(STAGES[stage], true), waiting, words());
            let ended_by = waiter.run(&network, &mut watch).await.expect("no ambiguous node");
            let (report, _) = waiter.into_report(ended_by).expect("a probe");
            let found = report.warnings.iter().filter(|it| it.id == "zookeeper-has-topic-ids");
            assert_eq!(
                found.count(),
                expected,
                "{phase}, {:?}: {}",
                report.wait,
                report.summary
            );
        }
    }
}

/// A cluster on which the third stage is complete.
fn migrated() -> SharedCluster {
    let shared = SharedCluster::new(cluster(Version::V3_9, 2, 3, 7));
    shared.with(|cluster| enter(cluster, "broker-2-on-kraft"));
    shared
}

fn patient_plan(request_timeout: Duration) -> Plan {
    Plan {
        request_timeout,
        ..plan(&BROKERS.into(), &CONTROLLERS.into(), false)
    }
}

/// While a node restarts, something else can accept its connections, such as a load balancer.
#[tokio::test(start_paused = true)]
async fn connections_that_never_get_a_response_do_not_delay_the_end() {
    let began = Instant::now();
    let silence = 7 * SECOND;
    let weather = move || {
        if began.elapsed() < silence {
            Fate::Lost(0)
        } else {
            Fate::Calm
        }
    };
    let rules = Rules {
        interval: SECOND,
        ..RULES
    };
    let act = Box::new(|_: &mut Cluster, _| ());
    let over = wait_with(2, rules, patient_plan(5 * SECOND), &migrated(), Box::new(weather), act).await;
    assert_eq!(over.waited.ended_by, WaitEnd::Complete);
    assert!(over.waited.elapsed <= silence + 2 * SECOND, "{:?}", over.waited);
}

/// Otherwise, ZooKeeper seems to differ from the leader, which only a second probe can disprove.
#[tokio::test(start_paused = true)]
async fn slow_broker_does_not_require_a_second_probe() {
    let shared = migrated();
    shared.with(|cluster| {
        cluster.faults.add(NodeFault {
            node: 2,
            fault: Fault::Slow(6 * SECOND),
        });
    });
    let rules = Rules { samples: 1, ..RULES };
    let act = Box::new(|_: &mut Cluster, _| ());
    let over = wait_with(
        2,
        rules,
        patient_plan(8 * SECOND),
        &shared,
        Box::new(|| Fate::Calm),
        act,
    )
    .await;
    assert_eq!(
        (over.waited.ended_by, over.confirmed),
        (WaitEnd::Complete, false),
        "{:?}",
        over.waited
    );
}

#[tokio::test(start_paused = true)]
async fn suspension_during_a_probe_is_not_stable_time() {
    let shared = migrated();
    let suspended = 12 * SECOND;
    shared.with(|cluster| {
        cluster.faults.add(NodeFault {
            node: 2,
            fault: Fault::Slow(2 * SECOND),
        });
    });
    let suspend = move |_: &mut Cluster, probes| {
        if probes == 1 {
            // The second probe begins after a second and takes more than two.
            tokio::spawn(async move {
                sleep(2 * SECOND).await;
                advance(suspended).await;
            });
        }
    };
    let rules = Rules {
        interval: SECOND,
        stable_for: 10 * SECOND,
        ..RULES
    };
    let plan = patient_plan(20 * SECOND);
    let over = wait_with(2, rules, plan, &shared, Box::new(|| Fate::Calm), Box::new(suspend)).await;
    assert!(
        over.verdicts().iter().all(|verdict| *verdict == Verdict::Complete),
        "{:?}",
        over.verdicts()
    );
    let first = over.named(|what| matches!(what, EventKind::Sample { .. }))[0].elapsed;
    // A delay of up to 750 ms is normal on a busy machine.
    assert!(
        first + over.waited.stable + suspended <= over.waited.elapsed + SECOND,
        "{:?}",
        over.waited
    );
}

/// Health needs two probes, and the timeout can prevent the second one.
#[test]
fn timeout_between_two_probes_keeps_the_last_confirmed_result() {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .start_paused(true)
        .build();
    runtime.expect("an event loop").block_on(async {
        let shared = SharedCluster::new(cluster(Version::V3_9, 2, 3, 7));
        shared.with(|cluster| {
            enter(cluster, "broker-1-on-kraft");
            cluster.faults.add(NodeFault {
                node: 2,
                fault: Fault::UnderReplicated,
            });
        });
        for timeout_ms in (8_000..10_000).step_by(100) {
            let live = Live {
                access: ClientSecurity::default(),
                notices: ConfigMessages::default(),
                plan: health_plan(&BROKERS.into(), &CONTROLLERS.into(), false),
                expected: Expected {
                    brokers: Some(BROKERS.into()),
                    ..Expected::default()
                },
                timeout: Duration::from_secs(30),
            };
            let rules = Rules {
                timeout: Duration::from_millis(timeout_ms),
                interval: SECOND,
                ..RULES
            };
            let network = Arc::new(ConnectionPool::new(Simulated::new(
                shared.clone(),
                Box::new(|| Fate::Calm),
            )));
            let mut watch = Watch {
                cluster: shared.clone(),
                act: Box::new(|_, _| ()),
                events: Vec::new(),
                ticks: Vec::new(),
            };
            let mut waiter = Waiter::new(
                Goal::healthy(),
                Waiting {
                    live,
                    rules,
                    hooks: Vec::new(),
                },
                words(),
            );
            let ended_by = waiter.run(&network, &mut watch).await.expect("no ambiguous node");
            let (report, _) = waiter.into_report(ended_by).expect("at least one probe");
            assert_eq!(
                report.verdict,
                Verdict::NotYet,
                "timeout {timeout_ms} ms: {}",
                report.summary
            );
        }
    });
}

/// Checks the conditions that every wait must meet.
fn over(report: Report, events: Vec<Event>, elapsed: Duration, rules: Rules) -> FinishedWait {
    let waited = report.wait.expect("a wait summary");
    assert!(elapsed <= rules.timeout, "the wait exceeded its timeout: {elapsed:?}");
    assert_eq!(waited.elapsed.as_millis(), elapsed.as_millis());
    assert!(matches!(events.first().map(|event| &event.kind), Some(EventKind::Started(with)) if *with == rules));
    let samples = || {
        events
            .iter()
            .filter(|event| matches!(event.kind, EventKind::Sample { .. }))
    };
    assert_eq!(samples().count() as u64, waited.probes);
    assert_eq!(
        samples()
            .next_back()
            .expect("a look")
            .last_probe
            .as_ref()
            .expect("a probe summary")
            .verdict,
        report.verdict
    );
    assert!(
        events.windows(2).all(|two| two[0].elapsed <= two[1].elapsed),
        "events are not in chronological order"
    );
    let exit = for_report(&report);
    let text = render(&report.clone(), Format::Json, Style::default(), &words());
    let document: serde_json::Value = serde_json::from_str(&text).expect("JSON");
    schema::holds(&document);
    assert_eq!(
        (&document["exit_code"], &document["wait"]["probes"]),
        (&exit.code.into(), &waited.probes.into())
    );
    assert_eq!(document["wait"]["ended_by"], waited.ended_by.word());
    FinishedWait {
        report,
        confirmed: false,
        events,
        ticks: Vec::new(),
        waited,
        exit,
    }
}

#[test]
fn zookeeper_that_stops_responding_during_a_wait_is_unknown() {
    let ended = wait(
        1,
        Rules { samples: 2, ..RULES },
        "metadata-copied",
        |cluster, probes| {
            if probes == 1 {
                cluster.zookeeper_connect = format!("{ZOOKEEPER_DOWN}:2181");
            }
        },
    );
    assert_eq!(
        ended.verdicts()[..3],
        [Verdict::Complete, Verdict::Unknown, Verdict::Unknown]
    );
    assert_eq!(ended.waited.ended_by, WaitEnd::Deadline);
}

#[test]
fn wait_ends_when_a_running_migration_completes() {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .start_paused(true)
        .build();
    let (over, truth) = runtime.expect("an event loop").block_on(async {
        let shared = SharedCluster::new(cluster(Version::V3_9, 2, 3, 7));
        let began = Instant::now();
        let migration = shared.clone();
        let truth = tokio::spawn(async move {
            for phase in phases(&BROKERS, &CONTROLLERS) {
                migration.with(|cluster| phase.enter(cluster));
                if phase.id == "finalized" {
                    break;
                }
                sleep(20 * SECOND).await;
            }
            began.elapsed()
        });
        let default = Rules {
            interval: INTERVAL,
            is_interval_fixed: false,
            ..RULES
        };
        let slow = Rules {
            slow_after: Some(60 * SECOND),
            slow_repeat: Some(60 * SECOND),
            ..default
        };
        let rules = Rules {
            no_progress: Some(30 * SECOND),
            ..slow
        };
        let over = wait_for(3, rules, &shared, Box::new(|_, _| ())).await;
        (over, truth.await.expect("it is finalized"))
    });
    assert_eq!((over.waited.ended_by, over.exit), (WaitEnd::Complete, &exit::COMPLETE));
    // The first probe after the end is at most one pause late, and the second one confirms the result.
    assert!(
        over.waited.elapsed >= truth && over.waited.elapsed <= truth + 2 * SECOND,
        "{:?}",
        over.waited
    );
    assert!(over.waited.stable >= SECOND.mul_f64(0.8), "{:?}", over.waited);
    let moved =
        over.named(|what| matches!(what, EventKind::Progress(moved) if moved.contains(&ProgressChange::Situation)));
    assert!(moved.len() >= 7, "too few progress events: {}", moved.len());
    let slow = over.named(|what| *what == EventKind::Slow);
    let expected = over.waited.elapsed.as_secs() / 64;
    assert!(
        slow.len() as u64 >= expected && slow.len() as u64 <= over.waited.elapsed.as_secs() / 60,
        "{}",
        slow.len()
    );
}

#[test]
fn wait_ends_after_the_no_progress_timeout() {
    // The metadata migration never completes, but the quorum writes a record every half second.
    let rules = Rules {
        no_progress: Some(90 * SECOND),
        ..RULES
    };
    let over = wait(1, rules, "broker-2-in-migration-mode", |_, _| ());
    assert_eq!((over.waited.ended_by, over.exit), (WaitEnd::NoProgress, &exit::TIMEOUT));
    assert_eq!(over.report.verdict, Verdict::NotYet);
    assert_eq!(over.waited.elapsed.as_secs(), 90);
    assert!(
        over.named(|what| matches!(what, EventKind::Progress(_))).is_empty(),
        "{:?}",
        over.events
    );
    assert_eq!(
        over.named(|what| *what == EventKind::Deadline(WaitEnd::NoProgress))
            .len(),
        1
    );
}

/// Stops broker 2 after odd probes and restarts it after even ones.
fn flap(cluster: &mut Cluster, probe: u64) {
    if probe % 2 == 1 {
        cluster.stop(2);
    } else {
        cluster.restart_broker(2, Mode::Migration);
    }
}

#[test]
fn flapping_broker_is_neither_stable_nor_progress() {
    let over = wait(1, RULES, "metadata-copied", flap);
    assert_eq!((over.waited.ended_by, over.exit), (WaitEnd::Deadline, &exit::TIMEOUT));
    let verdicts = over.verdicts();
    let complete = verdicts.iter().filter(|verdict| **verdict == Verdict::Complete).count();
    assert!(
        complete > 60 && complete < verdicts.len(),
        "the stage was complete {complete} times"
    );
    assert!(
        verdicts.windows(2).all(|two| two != [Verdict::Complete; 2]),
        "the stage was complete twice in a row"
    );

    let over = wait(
        1,
        Rules {
            no_progress: Some(90 * SECOND),
            ..RULES
        },
        "metadata-copied",
        flap,
    );
    assert_eq!((over.waited.ended_by, over.exit), (WaitEnd::NoProgress, &exit::TIMEOUT));
    // The last pause is shortened to the remaining time. A probe may then find a broker that has just restarted, which
    // is a third situation.
    let situations: BTreeSet<&str> = over.verdicts().into_iter().map(Verdict::word).collect();
    let moved = over.named(|what| matches!(what, EventKind::Progress(_)));
    assert_eq!(
        moved.len(),
        situations.len() - 1,
        "each situation is progress only once: {situations:?}, {moved:?}"
    );
    let last = moved.last().expect("at least one progress event");
    // A complete stage needs no progress. The wait then ends after the next probe.
    let still = over.waited.elapsed.saturating_sub(last.elapsed).as_secs();
    assert!((90..97).contains(&still), "{still} s of {:?}", over.waited);
}

#[test]
fn temporarily_complete_stage_does_not_end_the_wait() {
    let rules = Rules {
        samples: 3,
        timeout: 120 * SECOND,
        ..RULES
    };
    let over = wait(2, rules, "broker-2-on-kraft", |cluster, probe| {
        if probe == 2 {
            cluster.restart_broker(2, Mode::Migration);
        }
    });
    let verdicts = over.verdicts();
    assert_eq!(
        (&verdicts[..2], verdicts[2]),
        (&[Verdict::Complete; 2][..], Verdict::NotYet)
    );
    assert_eq!(
        (over.waited.ended_by, over.report.verdict),
        (WaitEnd::Deadline, Verdict::NotYet)
    );
    assert_eq!(over.waited.stable, Duration::ZERO);
}

#[test]
fn wait_backs_off_while_no_node_responds() {
    let rules = Rules {
        interval: SECOND,
        timeout: 60 * SECOND,
        ..RULES
    };
    let over = wait(2, rules, "broker-1-on-kraft", |cluster, probe| {
        if probe == 1 {
            BROKERS.into_iter().chain(CONTROLLERS).for_each(|id| cluster.stop(id));
        }
        if probe == 9 {
            cluster.restart_controller(3001, true);
        }
        if probe == 10 {
            cluster.stop(3001);
        }
    });
    assert_eq!((over.waited.ended_by, over.exit), (WaitEnd::Deadline, &exit::TIMEOUT));
    assert_eq!(over.report.verdict, Verdict::Unknown);
    let samples = over.named(|what| matches!(what, EventKind::Sample { .. }));
    let pauses = samples.iter().filter_map(|event| match event.kind {
        EventKind::Sample {
            next: Next::Probe(pause),
            ..
        } => Some(pause.as_secs_f64()),
        _ => None,
    });
    for (pause, expected) in pauses.zip([1.0, 1.0, 2.0, 4.0, 5.0, 5.0, 5.0, 5.0, 5.0, 1.0, 1.0, 2.0]) {
        assert!(
            (expected * 0.8..=expected * 1.2).contains(&pause),
            "{pause} for {expected}"
        );
    }
    // A pause that would end after the deadline is skipped.
    assert!(over.waited.elapsed + 6 * SECOND >= rules.timeout, "{:?}", over.waited);
}

#[test]
fn blocked_stage_ends_the_wait_after_blocked_samples() {
    let lose_flag = |cluster: &mut Cluster, probe: u64| {
        if probe == 1 {
            cluster.restart_broker(2, Mode::Zookeeper);
        }
    };
    let over = wait(
        2,
        Rules {
            blocked_samples: 3,
            ..RULES
        },
        "metadata-copied",
        lose_flag,
    );
    assert_eq!((over.waited.ended_by, over.exit), (WaitEnd::Blocked, &exit::BLOCKED));
    assert_eq!(
        over.verdicts(),
        [Verdict::NotYet, Verdict::Blocked, Verdict::Blocked, Verdict::Blocked]
    );
    let over = wait(2, RULES, "metadata-copied", lose_flag);
    assert_eq!(over.verdicts(), [Verdict::NotYet, Verdict::Blocked]);
}

#[test]
fn wait_timeout_is_shown_in_nagios_and_human_output() {
    let over = wait(
        2,
        Rules {
            timeout: 20 * SECOND,
            ..RULES
        },
        "metadata-copied",
        |_, _| (),
    );
    let as_text = |format| render(&over.report, format, Style::default(), &words());
    let nagios = as_text(Format::Nagios);
    let begin = "KRAFT UNKNOWN - simulated: timed out. Not yet: 0 of 2 brokers run KRaft.";
    assert!(nagios.starts_with(begin), "{nagios}");
    assert_eq!(over.exit.nagios_code(), 3);
    let human = as_text(Format::Human);
    let lines: Vec<&str> = human.lines().collect();
    assert_eq!(lines[0], "simulated: Not yet: 0 of 2 brokers run KRaft.");
    assert!(
        lines[2].starts_with("Waited 1") && lines[2].ends_with(" probes): timed out."),
        "{human}"
    );
}

#[test]
fn wait_progress_is_updated_during_slow_probes() {
    let silent = |cluster: &mut Cluster, probe: u64| {
        if probe == 1 {
            BROKERS.into_iter().chain(CONTROLLERS).for_each(|id| cluster.stop(id));
        }
    };
    let over = wait(
        2,
        Rules {
            timeout: 120 * SECOND,
            ..RULES
        },
        "metadata-copied",
        silent,
    );
    let (times, answered): (Vec<Duration>, Vec<_>) = over.ticks.into_iter().unzip();
    assert_eq!(
        (times[0], answered[0]),
        (Duration::ZERO, None),
        "the first tick comes before the first probe"
    );
    let most = times
        .windows(2)
        .map(|two| two[1].saturating_sub(two[0]))
        .max()
        .expect("several");
    assert!(most <= Duration::from_millis(300), "{most:?}");
    assert!(
        *times.last().expect("a tick") + SECOND / 2 >= over.waited.elapsed,
        "the last tick comes shortly before the end"
    );
    let seen = Some(true);
    let blind = Some(false);
    assert!(
        answered.contains(&seen) && answered.ends_with(&[blind]),
        "ticks report whether nodes responded"
    );
}
