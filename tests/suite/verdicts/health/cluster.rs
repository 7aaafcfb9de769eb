//! A healthy cluster is reported as healthy in every phase, forward and back.
//! Each fault fails the check that covers it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use kraft_check::facts::subject::Subject;
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Expected, NodeId, Snapshot};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::second_probe::second_probe_delay;
use kraft_check::report::exit::{COMPLETE, DENIED, NOT_YET, UNKNOWN, for_report};
use kraft_check::report::{FindingStatus, Report, Verdict};
use kraft_check::simulator::{Broker, Cluster, Fault, Mode, NodeFault, SharedCluster, Version, phases};
use support::random::all_or_some;
use support::simulated::{Fate, Simulated, cluster, health_plan, two_probes};
use tokio::time::Instant;

use crate::simulator::partitions::{SETTLE_MS, five, leader, migrated_metadata, on_kraft};

pub(crate) const FIVE: [NodeId; 5] = [1, 2, 3, 4, 5];
pub(crate) const QUORUM: [NodeId; 3] = [3001, 3002, 3003];

fn plan_and_expected(brokers: &[NodeId], controllers: &[NodeId]) -> (Plan, Expected) {
    let ids = |ids: &[NodeId]| ids.iter().copied().collect::<BTreeSet<_>>();
    let plan = health_plan(&ids(brokers), &ids(controllers), true);
    let controllers = (!controllers.is_empty()).then(|| ids(controllers));
    (
        plan,
        Expected {
            brokers: Some(ids(brokers)),
            controllers,
            ..Expected::default()
        },
    )
}

async fn probe_with_plan(plan: &Plan, expected: &Expected, cluster: &SharedCluster) -> Snapshot {
    let network = Arc::new(ConnectionPool::new(Simulated::new(
        cluster.clone(),
        Box::new(|| Fate::Calm),
    )));
    let both = two_probes(&network, plan, expected).await;
    let first = Snapshot {
        probes: both.probes[..1].to_vec(),
        ..both.clone()
    };
    if second_probe_delay(&first, false).is_none() {
        first
    } else {
        both
    }
}

/// Runs one or two probes, as the program does.
pub(crate) async fn probe_as_needed(cluster: &SharedCluster, brokers: &[NodeId], controllers: &[NodeId]) -> Snapshot {
    let (plan, expected) = plan_and_expected(brokers, controllers);
    probe_with_plan(&plan, &expected, cluster).await
}

fn evaluated(snapshot: &Snapshot) -> Report {
    health(snapshot)
}

/// Returns the failed findings, each as `status id subject`.
fn failing(report: &Report) -> Vec<String> {
    let fails = |finding_status| {
        matches!(
            finding_status,
            FindingStatus::Blocked | FindingStatus::NotYet | FindingStatus::Unknown
        )
    };
    let findings = report.findings.iter().filter(|finding| fails(finding.status));
    let subject = |subject: Subject| match subject {
        Subject::Quorum => "quorum".to_owned(),
        Subject::Cluster => "cluster".to_owned(),
        node => node.to_string(),
    };
    findings
        .map(|it| format!("{} {} {}", it.status.word(), it.id, subject(it.subject)))
        .collect()
}

/// Five ZooKeeper brokers and a controller quorum that waits for them.
pub(crate) fn on_zookeeper() -> Cluster {
    let mut cluster = five(&[]);
    cluster.start_controllers();
    cluster.advance(SETTLE_MS);
    cluster
}

#[tokio::test(start_paused = true)]
async fn healthy_cluster_passes_in_every_phase() {
    for version in all_or_some(Version::ALL.into_iter().rev()) {
        let shared = SharedCluster::new(cluster(version, 3, 3, 1));
        for phase in phases(&[1, 2, 3], &QUORUM) {
            shared.with(|cluster| phase.enter(cluster));
            let with_quorum = evaluated(&probe_as_needed(&shared, &[1, 2, 3], &QUORUM).await);
            let without = evaluated(&probe_as_needed(&shared, &[1, 2, 3], &[]).await);
            let (quorum_runs, beyond_zookeeper) = shared.with(|cluster| {
                let beyond = |broker: &Broker| broker.mode != Mode::Zookeeper;
                (
                    cluster.quorum.controllers.values().any(|controller| controller.up),
                    cluster.brokers.values().any(beyond),
                )
            });
            // Health requires the quorum if it is configured or if the brokers refer to it.
            // Controllers that no broker knows might not have been installed yet.
            let without_quorum = if beyond_zookeeper {
                Verdict::NotYet
            } else {
                Verdict::Unknown
            };
            let told = |holds| if holds { Verdict::Complete } else { without_quorum };
            let place = format!("{} of Kafka {version}", phase.id);
            assert_eq!(
                with_quorum.verdict,
                told(quorum_runs),
                "{place}: {:?}",
                failing(&with_quorum)
            );
            assert_eq!(
                without.verdict,
                told(!beyond_zookeeper || quorum_runs),
                "{place}: {:?}",
                failing(&without)
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn unconfigured_quorum_is_not_required_before_the_migration() {
    let report = evaluated(&probe_as_needed(&SharedCluster::new(five(&[])), &FIVE, &[]).await);
    assert_eq!(report.verdict, Verdict::Complete);
    let of_quorum = [
        "controller-answers",
        "quorum-has-leader",
        "controller-votes",
        "voter-caught-up",
        "leader-unchanged",
        "voter-fetches",
        "no-unexpected-voter",
        "no-metadata-error",
        "no-fenced-broker",
        "zookeeper-keeps-up",
        "zookeeper-lag-steady",
        "same-cluster",
    ];
    for id in of_quorum {
        let mut findings = report.findings.iter().filter(|finding| finding.id == id);
        assert!(findings.all(|finding| finding.status == FindingStatus::Skipped), "{id}");
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum AffectedNodes {
    Broker1,
    Broker4,
    EveryBroker,
    Leader,
    Standby,
    Everybody,
}

impl AffectedNodes {
    pub(crate) fn of(self, cluster: &Cluster) -> Vec<NodeId> {
        match self {
            Self::Broker1 => vec![1],
            Self::Broker4 => vec![4],
            Self::EveryBroker => FIVE.into(),
            Self::Leader => vec![leader(cluster)],
            Self::Standby => vec![standby(cluster)],
            Self::Everybody => FIVE.into_iter().chain(QUORUM).collect(),
        }
    }
}

fn standby(cluster: &Cluster) -> NodeId {
    QUORUM.into_iter().find(|id| *id != leader(cluster)).expect("a standby")
}

type Phase = (&'static str, fn() -> Cluster);

pub(crate) const PHASES: [Phase; 3] = [
    ("on ZooKeeper", on_zookeeper),
    ("after the metadata migration", || migrated_metadata(&[])),
    ("on KRaft", || on_kraft(&[])),
];

/// Failed checks on ZooKeeper with a quorum, after the metadata migration, and on KRaft.
/// `STANDBY` replaces the id of the affected standby.
pub(crate) type Fails = [&'static [&'static str]; 3];

const NOTHING: &[&str] = &[];
const MOVING: &[&str] = &["not_yet no-reassignment cluster", "not_yet no-under-replicated cluster"];
const BEHIND: &[&str] = &["not_yet no-under-replicated cluster"];
const OFFLINE: &[&str] = &[
    "not_yet no-failed-disk cluster",
    "not_yet no-offline-partition cluster",
    "not_yet no-under-replicated cluster",
    "not_yet no-under-min-isr cluster",
];
const FENCED: &[&str] = &[
    "not_yet broker-listed broker 4",
    "not_yet no-under-replicated cluster",
    "not_yet no-fenced-broker cluster",
];
const HIDDEN: &[&str] = &["unknown topics-shown cluster", "unknown all-topics-shown cluster"];
const UNTOLD: &[&str] = &["unknown no-reassignment cluster"];
const BEHIND_ZOOKEEPER: &[&str] = &[
    "not_yet zookeeper-keeps-up quorum",
    "not_yet zookeeper-lag-steady quorum",
];
const ELECTED: &[&str] = &[
    "not_yet leader-unchanged quorum",
    "unknown voter-fetches controller 3001",
    "unknown voter-fetches controller 3002",
    "unknown voter-fetches controller 3003",
];
const LEADERLESS_BEFORE: &[&str] = &[
    "not_yet quorum-has-leader quorum",
    "unknown controller-votes controller 3001",
    "unknown controller-votes controller 3002",
    "unknown controller-votes controller 3003",
    "unknown voter-has-disk quorum",
    "unknown no-unexpected-voter quorum",
    "unknown voter-caught-up quorum",
    "unknown leader-unchanged quorum",
    "unknown voter-fetches quorum",
];
const LEADERLESS: &[&str] = &[
    "not_yet quorum-has-leader quorum",
    "unknown no-reassignment cluster",
    "unknown controller-votes controller 3001",
    "unknown controller-votes controller 3002",
    "unknown controller-votes controller 3003",
    "unknown voter-has-disk quorum",
    "unknown no-unexpected-voter quorum",
    "unknown voter-caught-up quorum",
    "unknown leader-unchanged quorum",
    "unknown voter-fetches quorum",
];

/// Fault, affected nodes, age in milliseconds, and the checks that fail.
#[rustfmt::skip]
pub(crate) const CASES: [(Fault, AffectedNodes, u64, Fails); 25] = [
    (Fault::Reassigning, AffectedNodes::Broker4, 5_000, [MOVING; 3]),
    (Fault::UnderReplicated, AffectedNodes::Broker4, 5_000, [BEHIND; 3]),
    (Fault::Offline, AffectedNodes::Broker4, 5_000, [OFFLINE; 3]),
    (Fault::Fenced, AffectedNodes::Broker4, 5_000, [NOTHING, FENCED, FENCED]),
    // The probe sends this request to two brokers, and the other one lists all topics.
    (Fault::TopicsHidden, AffectedNodes::Broker1, 0, [NOTHING; 3]),
    (Fault::TopicsHidden, AffectedNodes::EveryBroker, 0, [HIDDEN; 3]),
    (Fault::SomeTopicsHidden, AffectedNodes::Broker1, 0, [NOTHING; 3]),
    (Fault::SomeTopicsHidden, AffectedNodes::EveryBroker, 0, [&["unknown all-topics-shown cluster"]; 3]),
    (Fault::TopicDeletion, AffectedNodes::Broker4, 0, [&["not_yet no-topic-deletion cluster"], NOTHING, NOTHING]),
    (Fault::MetadataErrors, AffectedNodes::Leader, 0, [&["not_yet no-metadata-error quorum"]; 3]),
    (Fault::MetadataErrors, AffectedNodes::Standby, 0, [NOTHING; 3]),
    (Fault::WriteBehind, AffectedNodes::Leader, 0, [NOTHING, BEHIND_ZOOKEEPER, BEHIND_ZOOKEEPER]),
    (Fault::EpochMoves, AffectedNodes::Leader, 5_000, [ELECTED; 3]),
    (Fault::NotFetching, AffectedNodes::Standby, 3_000, [&["not_yet voter-fetches controller STANDBY"]; 3]),
    (Fault::NotFetching, AffectedNodes::Standby, 15_000, [&["not_yet voter-caught-up controller STANDBY", "not_yet voter-fetches controller STANDBY"]; 3]),
    (Fault::Lagging, AffectedNodes::Standby, 15_000, [&["not_yet voter-caught-up controller STANDBY"]; 3]),
    // Before the migration, the ZooKeeper controller knows all reassignments.
    (Fault::NoLeader, AffectedNodes::Standby, 5_000, [LEADERLESS_BEFORE, LEADERLESS, LEADERLESS]),
    (Fault::Refuse, AffectedNodes::Broker4, 0, [&["not_yet broker-answers broker 4"]; 3]),
    (Fault::Refuse, AffectedNodes::Standby, 0, [&["not_yet controller-answers controller STANDBY"]; 3]),
    (Fault::Silent, AffectedNodes::Broker4, 0, [&["unknown broker-answers broker 4"]; 3]),
    (Fault::Silent, AffectedNodes::Standby, 0, [&["unknown controller-answers controller STANDBY"]; 3]),
    // Before the metadata migration, the ZooKeeper controller reports reassignments.
    // After it, the leader does, and brokers that can forward the request to the leader.
    (Fault::ReassignmentsSilent, AffectedNodes::Leader, 0, [NOTHING, NOTHING, UNTOLD]),
    (Fault::ReassignmentsSilent, AffectedNodes::Everybody, 0, [UNTOLD; 3]),
    (Fault::ReassignmentsDenied, AffectedNodes::Leader, 0, [NOTHING, NOTHING, UNTOLD]),
    // A broker that allows DescribeLogDirs can only deny this request for the controllers.
    (Fault::ReassignmentsDenied, AffectedNodes::Everybody, 0, [
        UNTOLD, &["not_yet controllers-admit-user cluster", "unknown no-reassignment cluster"], UNTOLD,
    ]),
];

#[tokio::test(start_paused = true)]
async fn each_fault_fails_exactly_the_expected_checks() {
    for (fault, befalls, ago_ms, expected) in CASES {
        for ((phase, begin), expected) in PHASES.into_iter().zip(expected) {
            let mut cluster = begin();
            let standby = standby(&cluster).to_string();
            for node in befalls.of(&cluster) {
                cluster.faults.add(NodeFault { node, fault });
            }
            cluster.advance(ago_ms);
            let report = evaluated(&probe_as_needed(&SharedCluster::new(cluster), &FIVE, &QUORUM).await);
            let expected: Vec<String> = expected.iter().map(|line| line.replace("STANDBY", &standby)).collect();
            let place = format!("{} of {befalls:?} {phase}", fault.name());
            assert_eq!(failing(&report), expected, "{place}");
            let some = |word: &str| expected.iter().any(|line| line.starts_with(word));
            let denied = [Fault::ReassignmentsDenied, Fault::TopicsHidden, Fault::SomeTopicsHidden].contains(&fault);
            let exit = match (some("not_yet"), some("unknown")) {
                (true, _) => &NOT_YET,
                (false, true) if denied => &DENIED,
                (false, true) => &UNKNOWN,
                (false, false) => &COMPLETE,
            };
            assert_eq!(for_report(&report).code, exit.code, "{place}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn mixed_kafka_versions_are_only_a_warning() {
    for befalls in [AffectedNodes::Broker4, AffectedNodes::Standby] {
        for mut cluster in [on_zookeeper(), migrated_metadata(&[]), on_kraft(&[])] {
            for node in befalls.of(&cluster) {
                cluster.faults.add(NodeFault {
                    node,
                    fault: Fault::OtherRelease,
                });
            }
            let report = evaluated(&probe_as_needed(&SharedCluster::new(cluster), &FIVE, &QUORUM).await);
            assert_eq!((report.verdict, failing(&report)), (Verdict::Complete, vec![]));
            let mixed = report.warnings.iter().find(|note| note.id == "mixed-versions");
            assert!(
                mixed.is_some_and(|note| note.message.contains("3.8")),
                "{befalls:?}: {:?}",
                report.warnings
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn unexpected_broker_fails_the_health_check() {
    for controllers in [&[][..], &QUORUM] {
        let mut cluster = five(&[]);
        if !controllers.is_empty() {
            cluster = on_kraft(&[]);
        }
        let report = evaluated(&probe_as_needed(&SharedCluster::new(cluster), &FIVE[..4], controllers).await);
        assert_eq!(failing(&report), ["not_yet no-unexpected-broker broker 5"]);
    }
}

#[tokio::test(start_paused = true)]
async fn reassignment_requests_have_a_short_timeout() {
    for mut cluster in [on_zookeeper(), migrated_metadata(&[]), on_kraft(&[])] {
        for node in FIVE.into_iter().chain(QUORUM) {
            cluster.faults.add(NodeFault {
                node,
                fault: Fault::ReassignmentsSilent,
            });
        }
        let (plan, expected) = plan_and_expected(&FIVE, &QUORUM);
        let patient = Plan {
            request_timeout: Duration::from_secs(9),
            ..plan
        };
        let began = Instant::now();
        let report = evaluated(&probe_with_plan(&patient, &expected, &SharedCluster::new(cluster)).await);
        assert_eq!(failing(&report), UNTOLD);
        let took = began.elapsed();
        assert!(
            took < Duration::from_millis(2 * 3_000 + 1_000 + 100),
            "two probes of 3 s each, 1 s apart: {took:?}"
        );
    }
}

/// The second probe costs a second, and only unsteady clusters need it.
#[tokio::test(start_paused = true)]
async fn one_probe_decides_unless_the_leader_was_just_elected() {
    let count = |cluster: Cluster| async {
        let snapshot = probe_as_needed(&SharedCluster::new(cluster), &FIVE, &QUORUM).await;
        assert_eq!(evaluated(&snapshot).verdict, Verdict::Complete);
        snapshot.probes.len()
    };
    let after = |ms| {
        let mut cluster = on_kraft(&[]);
        cluster.advance(60_000);
        let leader = leader(&cluster);
        cluster.restart_controller(leader, true);
        cluster.advance(ms);
        cluster
    };
    assert_eq!(count(after(60_000)).await, 1);
    assert_eq!(count(after(6_000)).await, 2);
}
