//! A cluster that never stands still gets the answers of a quiet one.

use std::collections::BTreeSet;
use std::sync::Arc;

use kraft_check::facts::subject::Subject::{Broker, Controller};
use kraft_check::kafka::model::STATIC_BROKER_CONFIG;
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Depth, Expected, NodeKind, Snapshot, Waiver};
use kraft_check::probe::{ContentPlan, Plan};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::exit::{for_plugin, for_report};
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, NodeFault, SharedCluster, Topic};
use support::simulated::situations::{BROKERS, CONTROLLERS, clusters};
use support::simulated::{Fate, Simulated, health_plan, two_probes};

use crate::harness::gates::{gate, restart};
use crate::unknown::hidden::questions;
use crate::verdicts::upgrade::to_kafka_4::{nodes, problems, set};

const PHASES: [&str; 5] = [
    "nothing-begun",
    "quorum-up",
    "metadata-copied",
    "broker-2-on-kraft",
    "finalized",
];
/// Each probe then sees several changes.
const PERCENT: u8 = 5;

fn in_phase(phase: &str) -> Cluster {
    clusters().into_iter().find(|(id, _)| id == phase).expect("a phase").1
}

/// Also returns the number of changes during the probes.
async fn observe(cluster: &Cluster) -> (Snapshot, u64) {
    let shared = SharedCluster::new(cluster.clone());
    let network = Simulated::new(shared.clone(), Box::new(|| Fate::Calm));
    let plan = Plan {
        depth: Depth::Upgrade,
        interruptions: true,
        topic_ids: true,
        content: ContentPlan::Always,
        ..health_plan(&BROKERS.into(), &CONTROLLERS.into(), true)
    };
    let expected = Expected {
        brokers: Some(BROKERS.into()),
        ..Expected::default()
    };
    let snapshot = two_probes(&Arc::new(ConnectionPool::new(network)), &plan, &expected).await;
    (snapshot, shared.with(|it| it.life.changes))
}

/// The exit code, the states for Nagios and for a pager, and the warnings.
fn outcome(report: &Report) -> (u8, [u8; 2], BTreeSet<&'static str>) {
    let for_pager = Report {
        alerts_only_outages: true,
        ..report.clone()
    };
    let states = [report, &for_pager].map(|it| for_plugin(it).nagios_code());
    let warnings = report.warnings.iter().map(|warning| warning.id).collect();
    (for_report(report).code, states, warnings)
}

/// The questions whose outcome differs from that of the quiet cluster.
async fn differences(quiet: &Cluster, seeds: std::ops::Range<u64>) -> Vec<String> {
    let questions = questions();
    let (snapshot, _) = observe(quiet).await;
    let expected = questions
        .iter()
        .map(|it| outcome(&(it.ask)(&snapshot)))
        .collect::<Vec<_>>();
    let mut found = Vec::new();
    for seed in seeds {
        let mut busy = quiet.clone();
        (busy.life.percent, busy.life.seed) = (PERCENT, seed);
        let (snapshot, changes) = observe(&busy).await;
        assert!(changes > 0, "seed {seed}");
        for (question, expected) in questions.iter().zip(&expected) {
            let report = (question.ask)(&snapshot);
            if outcome(&report) != *expected {
                let (command, summary) = (&question.command, &report.summary);
                found.push(format!(
                    "seed {seed}, {command}: {:?} instead of {expected:?}: {summary}",
                    outcome(&report)
                ));
            }
        }
    }
    found
}

#[tokio::test(start_paused = true)]
async fn life_changes_no_answer_of_a_healthy_cluster() {
    let first = support::random::seed() * 1_000;
    for phase in PHASES {
        let found = differences(&in_phase(phase), first..first + 6).await;
        assert!(found.is_empty(), "{phase}: {found:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn life_hides_no_fault_and_adds_none() {
    let faults = [
        Fault::Down,
        Fault::UnderReplicated,
        Fault::Offline,
        Fault::TopicDeletion,
    ];
    for (phase, fault) in ["quorum-up", "metadata-copied"]
        .into_iter()
        .flat_map(|it| faults.map(|fault| (it, fault)))
    {
        let mut cluster = with_life(in_phase(phase));
        if fault == Fault::Down {
            cluster.stop(3);
        } else {
            cluster.faults.add(NodeFault { node: 3, fault });
        }
        cluster.advance(20_000);
        let found = differences(&cluster, 0..1).await;
        assert!(found.is_empty(), "{phase}, {fault:?}: {found:#?}");
    }
}

/// A cluster that has topics to delete. It is quiet again.
fn with_life(mut cluster: Cluster) -> Cluster {
    cluster.life.percent = 100;
    let shared = SharedCluster::new(cluster);
    while shared.with(|it| it.topics.len()) < 9 {
        shared.with(|it| it.advance(100));
    }
    shared.with(|it| {
        it.life.percent = 0;
        it.clone()
    })
}

#[tokio::test(start_paused = true)]
async fn directory_is_only_stray_if_it_stays() {
    let mut cluster = in_phase("quorum-up");
    let deleted = Topic {
        name: "deleted",
        ..cluster.topics[0].clone()
    };
    for (remaining_ms, verdict) in [(2_500, Verdict::Complete), (60_000, Verdict::Blocked)] {
        cluster.life.former = vec![(deleted.clone(), cluster.now + remaining_ms)];
        let report = gate(STAGES[1], Some(Broker(1)), &observe(&cluster).await.0);
        assert_eq!(report.verdict, verdict, "{}", report.summary);
    }
}

#[tokio::test(start_paused = true)]
async fn broker_that_keeps_up_with_a_stream_isnt_behind() {
    let (quiet, _) = observe(&in_phase("finalized")).await;
    for (lags, verdict) in [([1_000, 500], Verdict::Complete), ([1_000, 900], Verdict::NotYet)] {
        let mut snapshot = quiet.clone();
        for (probe, lag) in snapshot.probes.iter_mut().zip(lags) {
            let features = &mut probe.nodes[0].api_versions.result.as_mut().expect("a broker").features;
            features.epoch = features.epoch.map(|applied| applied - lag);
        }
        assert_eq!(health(&snapshot).verdict, verdict, "{lags:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn broker_is_back_when_it_has_loaded_its_groups() {
    let mut cluster = in_phase("metadata-copied");
    cluster.life.loading.insert(1);
    let (mut snapshot, _) = observe(&cluster).await;
    let closed = [
        health(&snapshot),
        restart(&[Broker(1)], &snapshot),
        restart(&[Broker(2)], &snapshot),
        gate(STAGES[2], None, &snapshot),
    ];
    for report in closed {
        assert_eq!(
            (report.verdict, problems(&report)),
            (Verdict::NotYet, vec!["coordinators-loaded"])
        );
    }
    assert_eq!(restart(&[Controller(3002)], &snapshot).verdict, Verdict::Complete);
    let of_status = status(&snapshot, None);
    assert_eq!(outcome(&of_status).1, [1, 0], "a restart never pages");
    let impact = of_status.impact.expect("an impact");
    assert!(impact.can_groups_commit().may_be() && !impact.can_groups_commit().is_proven());

    snapshot.expected.accepted.insert(Waiver::Id("coordinators-loaded"));
    assert_eq!(restart(&[Broker(2)], &snapshot).verdict, Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn transactions_count_too_unless_the_release_cant_answer() {
    let (mut snapshot, _) = observe(&in_phase("nothing-begun")).await;
    let unsupported = Err(Error::new(ErrorKind::NotListed, "an old release"));
    for (result, verdict) in [(Ok(true), Verdict::NotYet), (unsupported, Verdict::Complete)] {
        for node in nodes(&mut snapshot, NodeKind::Broker) {
            let coordinators = node.coordinators.as_mut().expect("the broker was asked");
            coordinators.loads_transactions.result = result.clone();
        }
        assert_eq!(health(&snapshot).verdict, verdict);
    }
}

#[tokio::test(start_paused = true)]
async fn slow_broker_is_named_without_advice_about_ports() {
    let (mut snapshot, _) = observe(&in_phase("nothing-begun")).await;
    for node in nodes(&mut snapshot, NodeKind::Broker).filter(|node| node.min_isr.result.is_ok()) {
        node.min_isr.result = Err(Error::new(ErrorKind::TimedOut, "no answer within 5 s"));
    }
    let text = render(&restart(&[Broker(2)], &snapshot), Format::Human, Style::default(), &[]);
    assert!(text.contains("roker 1 is slow") && !text.contains("port"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn pager_keeps_the_numbers_next_to_long_paths() {
    let mut cluster = in_phase("nothing-begun");
    cluster.faults.add(NodeFault {
        node: 3,
        fault: Fault::Offline,
    });
    cluster.advance(1_000);
    let (mut snapshot, _) = observe(&cluster).await;
    for log_dirs in nodes(&mut snapshot, NodeKind::Broker).flat_map(|node| &mut node.log_dirs.result) {
        log_dirs.failed = vec![format!("/srv/{}/data", "kafka-".repeat(20))];
    }
    let text = render(&status(&snapshot, None), Format::Nagios, Style::default(), &[]);
    let line = text.lines().next().expect("a line");
    assert!(
        line.contains("Failed log directories: 3 (... on broker 1") && line.contains("4 partitions are offline"),
        "{text}"
    );
}

#[tokio::test(start_paused = true)]
async fn listeners_that_werent_asked_are_named() {
    let (mut snapshot, _) = observe(&in_phase("nothing-begun")).await;
    assert_eq!(health(&snapshot).reach.background, [""; 0]);
    for node in nodes(&mut snapshot, NodeKind::Broker) {
        let listeners = format!("INTERNAL://{},CLIENTS://b:9094", node.endpoint);
        set(node, "advertised.listeners", &listeners, STATIC_BROKER_CONFIG);
    }
    let expected = ["whether clients can use the listener CLIENTS of the brokers"];
    let background = health(&snapshot).reach.background;
    assert_eq!(background, expected);
}
