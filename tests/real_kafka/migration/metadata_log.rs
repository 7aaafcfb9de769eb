//! Reads the metadata log of real clusters, also during elections, and checks that this has no side effects.
//! All probes use one broker address and no metrics, so only the log shows the migration state.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use crate::harness::ask;
use crate::harness::binary::Snapshot;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::BrokerMode;
use crate::harness::phases::{Expected, PhaseTable, STAGES, by_one_address, run};
use crate::harness::polling::{eventually, require};
use crate::harness::sampling::probe_while;
use crate::harness::verdict::Verdict;
use crate::harness::verdict::Verdict::{Complete, NotYet, Unknown};
use crate::{KAFKA, PRE_MIGRATION};

/// In half of the probes the log has a snapshot.
const LOOKS: usize = 50;
const A_WHILE: Duration = Duration::from_secs(5);
/// Tolerance in records per second. An idle quorum writes two records per second.
const ABOUT: f64 = 0.8;

/// A machine that pauses for two seconds also causes an election, but hardly three times in a row.
const ATTEMPTS: usize = 3;

#[test]
fn fifty_probes_have_no_side_effects() {
    thread::scope(|scope| {
        for version in [KAFKA, "3.5.2"] {
            scope.spawn(move || assert_no_side_effects(version));
        }
    });
}

fn assert_no_side_effects(version: &str) {
    let kafka = Distribution::fetch(version);
    let stays = (0..ATTEMPTS).any(|_attempt| {
        let shape = Shape {
            controllers: 3,
            topics: true,
            snapshot_bytes: Some(50_000),
            ..SMALLEST
        };
        let mut cluster = Cluster::migrating(&kafka, shape);
        let before = cluster.quorum_state();
        let looked = catch_unwind(AssertUnwindSafe(|| run_fifty_probes(&cluster, version, before.0)));
        let after = cluster.quorum_state();
        let epoch_before = before.1;
        let epoch = after.1;
        if epoch != epoch_before {
            println!("{version}: an election, from epoch {epoch_before} to {epoch}");
            return false;
        }
        looked.unwrap_or_else(|why| resume_unwind(why));
        assert_eq!(after, before, "leader, epoch, voters and observers");
        true
    });
    assert!(stays, "{version}: an election happened in every attempt");
}

fn run_fifty_probes(cluster: &Cluster, version: &str, leader: i32) {
    let at = cluster.endpoint(leader);
    assert_eq!(
        ask::log::snapshot(at).expect("an answer"),
        None,
        "the log already has a snapshot"
    );
    let errors = cluster.errors();
    let idle = records_per_second(cluster, leader, || sleep(A_WHILE));
    let busy = records_per_second(cluster, leader, || probe(cluster, LOOKS / 2, false));
    grow_metadata_log(cluster, leader, 60_000);
    // Kafka 3.4 and 3.5 still serve their log from the beginning.
    let served = version == KAFKA;
    await_snapshot(cluster, leader, served);
    let with_snapshot = records_per_second(cluster, leader, || probe(cluster, LOOKS - LOOKS / 2, served));
    println!("{version}: {idle:.2} records a second, {busy:.2} while looking, {with_snapshot:.2} over a snapshot");
    assert!(
        (busy - idle).abs() < ABOUT && (with_snapshot - idle).abs() < ABOUT,
        "the high watermark advances"
    );
    assert_eq!(cluster.errors(), errors, "probes cause errors in the controller logs");
}

/// Records per second by which the high watermark advances during `doing`.
fn records_per_second(cluster: &Cluster, leader: i32, doing: impl FnOnce()) -> f64 {
    let high_watermark = || ask::log::high_watermark(cluster.endpoint(leader)).expect("a high watermark");
    let began = Instant::now();
    let first = high_watermark();
    doing();
    let records = i32::try_from(high_watermark() - first).expect("a few records");
    f64::from(records) / began.elapsed().as_secs_f64()
}

/// Each probe reads the log to its end.
fn probe(cluster: &Cluster, times: usize, over_a_snapshot: bool) {
    let began = Instant::now();
    for number in 1.. {
        let snapshot = Snapshot::new();
        let flags = [by_one_address(cluster), vec![snapshot.flag()]].concat();
        let document = run(&["status"], &flags);
        let log = snapshot
            .log()
            .unwrap_or_else(|error| panic!("the log was not read: {error}\n{document:#}"));
        assert_eq!(log["snapshot_end"].is_null(), !over_a_snapshot, "{log:#}");
        // A rate needs a minimum duration.
        if number >= times && began.elapsed() > A_WHILE {
            return;
        }
    }
}

/// Waits until the leader has written a snapshot. If `served`, also waits until Fetch refers to it.
fn await_snapshot(cluster: &Cluster, leader: i32, served: bool) {
    eventually(Duration::from_secs(20), || {
        let written = cluster.metadata_log(leader).1.is_some();
        let sent = ask::log::snapshot(cluster.endpoint(leader))
            .expect("an answer")
            .is_some();
        require(written && sent == served, || {
            format!("no snapshot: written {written}, served {sent}")
        })
    });
}

fn grow_metadata_log(cluster: &Cluster, leader: i32, bytes: usize) {
    const TOPICS: [&str; 2] = ["orders", "payments"];
    const EACH: usize = 30_000;
    for number in 0..bytes.div_ceil(TOPICS.len() * EACH) {
        ask::log::write_configurations(cluster.endpoint(leader), &TOPICS, EACH, number)
            .unwrap_or_else(|error| panic!("configurations: {error}"));
    }
}

const ON_KRAFT: [Verdict; 4] = [Complete, Complete, Complete, NotYet];

#[test]
#[ignore = "takes minutes, so only a slice runs it"]
fn leader_changes_during_log_reads_never_block_a_stage() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::migrating(
        &kafka,
        Shape {
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.restart_brokers(BrokerMode::Kraft);
    // More than fits into one response, so that a probe needs several requests.
    let leader = cluster.leader();
    grow_metadata_log(&cluster, leader, 20 * 1024 * 1024);
    let one = by_one_address(&cluster);
    assert_eq!(evaluated(&one), ON_KRAFT);
    let probes = probe_while(&one, 20, || {
        for _ in 0..4 {
            let leader = cluster.leader();
            cluster.stop(leader);
            assert_ne!(cluster.leader(), leader, "the stopped controller is still the leader");
            cluster.start_again(leader);
        }
    });
    let mut read = 0;
    for probe in &probes {
        let [.., finalized] = &probe.documents;
        assert_eq!(
            Verdict::of(finalized),
            if probe.snapshot.log().is_ok() {
                NotYet
            } else {
                Verdict::of(finalized)
            },
            "{finalized:#}"
        );
        assert_ne!(Verdict::of(finalized), Complete, "{finalized:#}");
        assert!(
            probe
                .documents
                .iter()
                .all(|document| Verdict::of(document) != Verdict::Blocked),
            "{:#}",
            probe.documents[0]
        );
        read += usize::from(probe.snapshot.log().is_ok());
    }
    println!(
        "{} looks while leaders stop, of which {read} read the log to its end",
        probes.len()
    );
    assert!(probes.len() >= 20 && read > 0);
    assert_eq!(evaluated(&one), ON_KRAFT);
}

fn evaluated(flags: &[String]) -> [Verdict; 4] {
    STAGES.map(|stage| Verdict::of(&run(&["stage", stage], flags)))
}

const REGISTERED: &[Expected] = &[
    Expected {
        phase: "one broker flagged",
        verdicts: [Complete, NotYet, NotYet, NotYet],
        why: "the others have not begun",
    },
    Expected {
        phase: "all in migration mode",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "the snapshot contains the migration state",
    },
    Expected {
        phase: "all brokers on KRaft",
        verdicts: ON_KRAFT,
        why: "no other broker is registered in the log",
    },
    Expected {
        phase: "a broker is killed",
        verdicts: [Unknown, Unknown, Unknown, NotYet],
        why: "the broker is registered in the log, but its current mode is unknown",
    },
    Expected {
        phase: "its registration is deleted",
        verdicts: ON_KRAFT,
        why: "the broker has neither a registration nor replicas",
    },
];

#[test]
#[ignore = "takes minutes, so only a slice runs it"]
fn dead_and_unregistered_brokers_are_read_from_a_snapshot() {
    let kafka = Distribution::fetch(KAFKA);
    let mut walk = PhaseTable::along("registered", REGISTERED, by_one_address);
    let shape = Shape {
        brokers: 3,
        snapshot_bytes: Some(300),
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&kafka, shape);
    cluster.provision_controllers();
    cluster.await_state(PRE_MIGRATION);
    cluster.restart_broker(1, BrokerMode::Migration);
    judge_with_log_snapshot(&mut walk, "one broker flagged", &cluster);
    let report = run(&["status", "--slow-after", "1ms"], &by_one_address(&cluster));
    assert!(report["problems"].to_string().contains("stage-slow"), "{report:#}");
    for id in [2, 3] {
        cluster.restart_broker(id, BrokerMode::Migration);
    }
    cluster.await_state(crate::MIGRATION);
    judge_with_log_snapshot(&mut walk, "all in migration mode", &cluster);
    cluster.restart_brokers(BrokerMode::Kraft);
    judge_with_log_snapshot(&mut walk, "all brokers on KRaft", &cluster);
    cluster.kill(3);
    cluster.await_fenced(3);
    judge_with_log_snapshot(&mut walk, "a broker is killed", &cluster);
    let leader = cluster.leader();
    ask::log::unregister(cluster.endpoint(leader), 3).expect("an unregistered broker");
    sleep(Duration::from_secs(1));
    judge_with_log_snapshot(&mut walk, "its registration is deleted", &cluster);
    walk.end(1 + 2 + 3 + 3);
}

fn judge_with_log_snapshot(walk: &mut PhaseTable, phase: &str, cluster: &Cluster) {
    let leader = *cluster.controller_ids().start();
    await_snapshot(cluster, leader, true);
    walk.judge(phase, cluster);
}
