//! What happens if a set of nodes stops, for every spelling and every gate.

use std::sync::Arc;

use kraft_check::facts::brokers::ADVERTISES_LOOPBACK;
use kraft_check::facts::subject::Subject;
use kraft_check::facts::subject::Subject::{Broker, Controller};
use kraft_check::facts::view::ClusterView;
use kraft_check::kafka::model::STATIC_BROKER_CONFIG;
use kraft_check::kafka::model::topics::Replicas;
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{self, Expected, MinIsr, Node, NodeId, Peer, Snapshot, recording};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{FindingStatus, Report, Verdict};
use kraft_check::simulator::topics::{Partition, Topic};
use kraft_check::simulator::{Cluster, Fault, NodeFault, SharedCluster, Version, phases};
use support::simulated::{Fate, Simulated, cluster, gate_plan, probe_at, two_probes};
use tokio::time::Instant;

use crate::harness::gates::{gate, restart};
use crate::simulator::rehearsed::HeldRehearsal;
use crate::verdicts::upgrade::to_kafka_4::set;

const BROKERS: [NodeId; 4] = [1, 2, 3, 4];
const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];

fn topic(name: String, replicas: &[NodeId], min_in_sync: usize) -> Topic {
    let leader = Some(replicas[0]);
    let replicas = replicas.to_vec();
    let partitions = vec![Partition {
        leader,
        in_sync: replicas.clone(),
        replicas,
        ..Partition::default()
    }];
    Topic {
        name: name.leak(),
        min_in_sync,
        partitions,
    }
}

fn cluster_at(phase: &str, topics: Vec<Topic>) -> Cluster {
    let mut cluster = cluster(Version::V3_9, 4, 3, 1);
    let phases = phases(&BROKERS, &CONTROLLERS);
    let last = phases.iter().position(|it| it.id == phase).expect("a phase");
    phases.iter().take(last + 1).for_each(|phase| phase.enter(&mut cluster));
    cluster.topics = Arc::new(topics);
    cluster.advance(20_000);
    cluster
}

fn pool(cluster: Cluster) -> Arc<ConnectionPool> {
    Arc::new(ConnectionPool::new(Simulated::new(
        SharedCluster::new(cluster),
        Box::new(|| Fate::Calm),
    )))
}

fn plan() -> Plan {
    Plan {
        interruptions: true,
        ..gate_plan(&BROKERS.into(), &CONTROLLERS.into(), false)
    }
}

async fn snapshot(phase: &str, topics: Vec<Topic>) -> Snapshot {
    two_probes(&pool(cluster_at(phase, topics)), &plan(), &Expected::default()).await
}

fn nodes(snapshot: &mut Snapshot) -> impl Iterator<Item = &mut Node> {
    snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes)
}

fn read_only(report: &Report) -> &[String] {
    let interrupted = report
        .interrupted
        .as_ref()
        .unwrap_or_else(|| panic!("{}", report.summary));
    assert!(interrupted.is_complete, "{:?}", report.warnings);
    &interrupted.read_only
}

fn two_pairs() -> Vec<Topic> {
    vec![
        topic("left".to_owned(), &[1, 2], 2),
        topic("right".to_owned(), &[3, 4], 2),
    ]
}

#[tokio::test(start_paused = true)]
async fn list_means_down_together() {
    let snapshot = snapshot("finalized", two_pairs()).await;
    let problem = |nodes: &[Subject]| {
        let report = restart(nodes, &snapshot);
        (report.verdict, report.problems.first().map(|problem| problem.id))
    };
    assert_eq!(
        problem(&[Broker(1), Broker(2)]),
        (Verdict::Blocked, Some("no-shared-partition"))
    );
    assert_eq!(
        problem(&[Controller(3001), Controller(3002)]),
        (Verdict::Blocked, Some("majority-remains"))
    );
    let open = restart(&[Broker(1), Broker(3), Controller(3002), Broker(1)], &snapshot);
    assert_eq!(read_only(&open), ["left", "right"]);
    let expected =
        "Open: you can restart brokers 1 and 3 and controller 3002 together now, but 2 topics will be interrupted.";
    assert_eq!(open.summary.to_string(), expected);
}

#[tokio::test(start_paused = true)]
async fn every_topic_counts_however_many_there_are() {
    let ordinary = (0..2_000).map(|index| topic(format!("ordinary-{index}"), &[1, 2, 3], 2));
    let strict = (0..1_200).map(|index| topic(format!("strict-{index}"), &[1, 2, 3], 3));
    let snapshot = snapshot("finalized", ordinary.chain(strict).collect()).await;
    let saved = recording::read(&recording::write(&snapshot)).expect("a recording");
    for snapshot in [snapshot, saved] {
        assert_eq!(read_only(&restart(&[Broker(2)], &snapshot)).len(), 1_200);
        assert_eq!(read_only(&restart(&[Broker(4)], &snapshot)), [""; 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn value_of_every_possible_leader_counts() {
    let mut snapshot = snapshot("finalized", vec![topic("drift".to_owned(), &[3, 2], 1)]).await;
    for node in nodes(&mut snapshot) {
        node.min_isr
            .result
            .iter_mut()
            .flatten()
            .for_each(|value| value.is_inherited = true);
        if let Ok(configs) = &mut node.configs.result {
            let value = if node.endpoint.port == 3 { "2" } else { "1" };
            configs.properties.retain(|(name, _)| name != "min.insync.replicas");
            configs
                .properties
                .push(("min.insync.replicas".to_owned(), Some(value.to_owned())));
        }
    }
    assert_eq!(read_only(&restart(&[Broker(2)], &snapshot)), ["drift"]);
    assert_eq!(read_only(&restart(&[Broker(3)], &snapshot)), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn unread_value_is_unknown_in_every_gate() {
    let mut snapshot = snapshot("metadata-copied", two_pairs()).await;
    snapshot.expected.without_interruption = true;
    let verdicts = |snapshot: &Snapshot| {
        [
            restart(&[Broker(1)], snapshot),
            gate(STAGES[2], Some(Broker(1)), snapshot),
        ]
        .map(|it| (it.verdict, it.access_denied))
    };
    assert_eq!(verdicts(&snapshot), [(Verdict::Blocked, false); 2]);
    nodes(&mut snapshot)
        .flat_map(|node| node.min_isr.result.iter_mut().flatten())
        .for_each(|it| it.min_isr = None);
    assert_eq!(verdicts(&snapshot), [(Verdict::Unknown, true); 2]);
}

#[tokio::test(start_paused = true)]
async fn broker_in_controlled_shutdown_counts_as_stopped() {
    let mut snapshot = snapshot("finalized", two_pairs()).await;
    let registrations = nodes(&mut snapshot)
        .flat_map(|node| &mut node.log.result)
        .flat_map(|log| &mut log.brokers);
    registrations
        .filter(|broker| broker.id == 1)
        .for_each(|broker| broker.in_controlled_shutdown = true);
    let summary = restart(&[Broker(3)], &snapshot).summary.to_string();
    assert_eq!(
        summary,
        "Not yet: broker 3 must not stop yet (broker 1 is shutting down)."
    );
}

#[tokio::test(start_paused = true)]
async fn replica_on_a_removed_broker_blocks_until_its_topic_is_ignored() {
    let mut snapshot = snapshot("finalized", vec![topic("junk".to_owned(), &[1, 9], 1)]).await;
    let verdicts = |snapshot: &Snapshot| {
        let reports = [
            health(snapshot),
            restart(&[Broker(1)], snapshot),
            restart(&[Broker(2)], snapshot),
        ];
        reports.map(|report| report.verdict)
    };
    assert_eq!(
        verdicts(&snapshot),
        [Verdict::Blocked, Verdict::Blocked, Verdict::Complete]
    );
    snapshot.expected.ignored_topics.insert("junk".to_owned());
    assert_eq!(verdicts(&snapshot.without_ignored_topics()), [Verdict::Complete; 3]);
}

#[tokio::test(start_paused = true)]
async fn frozen_node_uses_up_one_timeout() {
    let mut cluster = cluster_at("finalized", two_pairs());
    cluster.faults.add(NodeFault {
        node: 2,
        fault: Fault::Silent,
    });
    let pool = pool(cluster);
    let plan = plan();
    let began = Instant::now();
    let probes = [probe_at(&pool, &plan).await, probe_at(&pool, &plan).await];
    assert!(
        began.elapsed() < plan.request_timeout * 3 / 2,
        "on the paused clock: {:?}",
        began.elapsed()
    );
    let [first, second] = probes.map(|probe| probe.nodes[1].api_versions.result.clone().expect_err("no response"));
    assert_eq!(first, second);
}

#[test]
fn wait_gives_the_same_answer_as_the_gate() {
    let held = HeldRehearsal::at("finalized", "--brokers 1");
    for (flags, code) in [
        ("", 0),
        (" --without-interruption", 2),
        (
            " --without-interruption --ignore-topic orders,payments,audit,__consumer_offsets",
            0,
        ),
    ] {
        let [gate, wait] =
            ["gate restart", "wait gate restart"].map(|goal| held.host.run(&[], &format!("{goal} 1{flags}")));
        assert_eq!((gate.code, wait.code), (code, code), "{gate:?} {wait:?}");
        assert!(
            wait.stdout.contains(gate.stdout.lines().next().expect("an answer")),
            "{gate:?} {wait:?}"
        );
    }
}

#[test]
fn health_flag_adds_the_cluster_to_every_goal() {
    let held = HeldRehearsal::at("finalized", "--brokers 3 --fault 3=under-replicated");
    for goal in ["health 3", "gate restart 3"] {
        let ran = held.host.run(&[], &format!("wait {goal} --health -t 4s"));
        assert!(
            ran.code == 124 && ran.stdout.contains("nder-replicated partitions"),
            "{ran:?}"
        );
    }
    assert_eq!(held.host.run(&[], "wait gate restart 3 -t 30s").code, 0);
}

/// A broker that is down doesn't report its rack.
#[test]
fn unknown_rack_is_only_a_usage_error_if_all_brokers_respond() {
    for (flags, code) in [("--brokers 3", 64), ("--brokers 3 --fault 3=down", 3)] {
        let ran = HeldRehearsal::at("finalized", flags)
            .host
            .run(&[], "gate restart rack/x");
        assert!(
            ran.code == code && ran.stderr.contains("no running broker has broker.rack=x"),
            "{ran:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn known_loss_counts_although_another_topic_is_unread() {
    let mut snapshot = snapshot("finalized", vec![topic("orders".to_owned(), &[1, 2, 3], 2)]).await;
    for node in nodes(&mut snapshot) {
        let min_isr = MinIsr {
            topic: "orders".into(),
            min_isr: Some(2),
            is_inherited: false,
        };
        node.min_isr.result = Ok(vec![min_isr]);
        if let Ok(topics) = &mut node.topics.result {
            Arc::make_mut(&mut topics.degraded).extend(["orders", "unread"].map(|topic| snapshot::Partition {
                topic: topic.into(),
                index: 0,
                error_code: 0,
                leader: 1,
                replicas: Replicas::from([1, 2, 3]),
                isr: Replicas::from([1]),
                offline: Replicas::new(),
            }));
        }
    }
    let report = health(&snapshot);
    let finding = report.findings.iter().find(|it| it.id == "no-under-min-isr");
    assert_eq!(finding.expect("a finding").status, FindingStatus::NotYet);
}

#[tokio::test(start_paused = true)]
async fn loopback_address_is_only_wrong_if_a_running_follower_stays_away() {
    let healthy = snapshot("nothing-begun", Vec::new()).await;
    let is_wrong = |leader: NodeId, offline: &[NodeId]| {
        let mut snapshot = healthy.clone();
        for node in nodes(&mut snapshot).filter(|node| node.configs.result.is_ok()) {
            set(
                node,
                "advertised.listeners",
                "PLAINTEXT://localhost:9092",
                STATIC_BROKER_CONFIG,
            );
            node.peer = Some(Peer {
                address: format!("10.0.0.{}:9092", node.endpoint.port),
                server_name: None,
            });
            if let Ok(topics) = &mut node.topics.result {
                Arc::make_mut(&mut topics.degraded).push(snapshot::Partition {
                    topic: "orders".into(),
                    index: 0,
                    error_code: 0,
                    leader,
                    replicas: Replicas::from([leader, 3]),
                    isr: Replicas::from([leader]),
                    offline: offline.into(),
                });
            }
        }
        let read = ADVERTISES_LOOPBACK.read(&ClusterView::latest(&snapshot), Broker(1));
        read.expect("a value").value
    };
    assert_eq!(
        [is_wrong(1, &[]), is_wrong(1, &[3]), is_wrong(2, &[])],
        [true, false, false]
    );
}

#[tokio::test(start_paused = true)]
async fn gate_of_a_whole_step_says_that_only_some_restarts_interrupt_a_topic() {
    let snapshot = snapshot("metadata-copied", vec![topic("single".to_owned(), &[2], 1)]).await;
    let report = gate(STAGES[2], None, &snapshot);
    let warning = report.warnings.iter().find(|it| it.id == "topics-unavailable");
    let message = &warning.expect("a warning").message;
    assert!(
        message.starts_with("During some of the restarts, clients can't"),
        "{message}"
    );
}
