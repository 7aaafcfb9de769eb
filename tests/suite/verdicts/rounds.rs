//! `--at-once`: the plan of the rounds, and the turn of a broker while others are down.

use std::sync::Arc;

use kraft_check::engine::addendum::Addendum;
use kraft_check::facts::subject::Subject;
use kraft_check::framework::remedy::Pace;
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Depth, Expected, NodeId, Snapshot};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::restart::restart_in_rounds;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::topics::{Partition, Topic};
use kraft_check::simulator::{Cluster, Fault, Mode, NodeFault, SharedCluster, Version};
use support::random::all_or_some;
use support::simulated::{Fate, Simulated, cluster, gate_plan, two_probes};

use crate::harness::acceptance::OF_RELEASES;
use crate::harness::gates::{gate, rollback, upgrade};
use crate::harness::worded::Worded;

const MINUTE_MS: u64 = 60_000;

/// On ZooKeeper, with running controllers. Brokers 1, 4, 7 and so on are in rack `a`, and share no partition.
pub(crate) fn in_three_racks(brokers: NodeId) -> Cluster {
    let mut cluster = cluster(Version::V3_9, brokers, 3, 7);
    for ((_, broker), rack) in cluster.brokers.iter_mut().zip(["a", "b", "c"].into_iter().cycle()) {
        broker.rack = Some(rack.to_owned());
    }
    cluster.start_controllers();
    cluster.advance(MINUTE_MS);
    cluster
}

/// The metadata is migrated, and broker 1 runs in KRaft mode.
pub(crate) fn after_first_broker(brokers: NodeId) -> Cluster {
    let mut cluster = in_three_racks(brokers);
    cluster.restart_brokers(Mode::Migration);
    cluster.advance(5 * MINUTE_MS);
    cluster.restart_broker(1, Mode::Kraft);
    cluster.advance(5 * MINUTE_MS);
    cluster
}

fn add_topic(cluster: &mut Cluster, replicas: impl IntoIterator<Item = Vec<NodeId>>) {
    let partition = |replicas: Vec<NodeId>| Partition {
        leader: Some(replicas[0]),
        in_sync: replicas.clone(),
        replicas,
        ..Partition::default()
    };
    Arc::make_mut(&mut cluster.topics).push(Topic {
        name: "added",
        min_in_sync: 1,
        partitions: replicas.into_iter().map(partition).collect(),
    });
}

pub(crate) async fn snapshot(cluster: &Cluster, at_once: usize) -> Snapshot {
    let brokers = cluster.brokers.keys().copied().collect();
    let plan = Plan {
        depth: Depth::Upgrade,
        interruptions: true,
        ..gate_plan(&brokers, &(3001..=3003).collect(), false)
    };
    let network = Simulated::new(SharedCluster::new(cluster.clone()), Box::new(|| Fate::Calm));
    let expected = Expected {
        brokers: Some(brokers),
        at_once: Some(at_once),
        ..Expected::default()
    };
    two_probes(&Arc::new(ConnectionPool::new(network)), &plan, &expected).await
}

fn rounds(report: &Report) -> Vec<Vec<NodeId>> {
    let rounds = report
        .rounds
        .as_ref()
        .unwrap_or_else(|| panic!("no rounds: {}", report.summary));
    rounds
        .iter()
        .map(|round| round.iter().filter_map(|node| node.id()).collect())
        .collect()
}

fn turn_of(id: NodeId, snapshot: &Snapshot) -> Report {
    gate(STAGES[2], Some(Subject::Broker(id)), snapshot)
}

fn open_for(snapshot: &Snapshot) -> Vec<NodeId> {
    let brokers = snapshot.expected.brokers.iter().flatten().copied();
    brokers
        .filter(|id| turn_of(*id, snapshot).verdict == Verdict::Complete)
        .collect()
}

#[tokio::test(start_paused = true)]
async fn first_broker_and_zookeeper_controller_restart_alone() {
    let cluster = in_three_racks(9);
    assert_eq!(cluster.zookeeper_controller, Some(1));
    let report = gate(STAGES[1], None, &snapshot(&cluster, 3).await);
    assert_eq!(
        rounds(&report),
        [vec![4], vec![7, 2], vec![5, 8], vec![3, 6, 9], vec![1]]
    );
    assert_eq!(
        report.summary.to_string(),
        "Open: you can restart the brokers in migration mode. The next round has broker 4 of rack a. 5 rounds remain."
    );
    let restart = report
        .actions
        .iter()
        .find(|action| action.stops_nodes)
        .expect("a restart");
    assert_eq!(restart.nodes, [Subject::Broker(4)]);
    assert!(
        restart
            .precondition()
            .is_some_and(|command| command.contains(&"--at-once=3".to_owned()))
    );
}

#[tokio::test(start_paused = true)]
async fn action_is_the_next_round() {
    let report = gate(STAGES[2], None, &snapshot(&after_first_broker(9), 2).await);
    let [restart] = report.actions.as_slice() else {
        panic!("{:?}", report.actions)
    };
    assert_eq!(
        (restart.nodes.as_slice(), restart.pace),
        (&[4, 7].map(Subject::Broker)[..], Pace::Together)
    );
    let text = restart.text();
    assert!(text.starts_with("Restart brokers 4 and 7 in KRaft mode"), "{text}");
    assert!(text.contains("together") && !text.contains("at a time"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn gate_opens_beside_a_broker_that_is_down() {
    let mut cluster = after_first_broker(9);
    let before = snapshot(&cluster, 2).await;
    assert_eq!(
        (open_for(&before), &rounds(&gate(STAGES[2], None, &before))[0]),
        (vec![4, 7], &vec![4, 7])
    );
    cluster.stop(4);
    for wait_ms in [0, MINUTE_MS] {
        cluster.advance(wait_ms);
        let snapshot = snapshot(&cluster, 2).await;
        assert_eq!(
            open_for(&snapshot),
            [7],
            "after {wait_ms} ms: {}",
            turn_of(7, &snapshot).summary
        );
        let report = turn_of(7, &snapshot);
        assert!(
            report.summary.to_string().contains("shares no partition with broker 4"),
            "{}",
            report.summary
        );
        assert!(
            report
                .nodes
                .iter()
                .any(|node| node.node == Some(Subject::Broker(4)) && node.presence.has_failed())
        );
        assert_ne!(gate(STAGES[2], None, &snapshot).verdict, Verdict::Complete);
    }
}

#[tokio::test(start_paused = true)]
async fn partitions_decide_and_not_racks() {
    let mut cluster = after_first_broker(9);
    add_topic(&mut cluster, [vec![4, 7]]);
    let snapshot = snapshot(&cluster, 2).await;
    assert_eq!(open_for(&snapshot), [4]);
    let summary = turn_of(7, &snapshot).summary.to_string();
    assert!(
        summary.contains("it shares partitions with broker 4, which comes first"),
        "{summary}"
    );
}

#[tokio::test(start_paused = true)]
async fn other_faults_close_the_gate_beside_a_broker_that_is_down() {
    type Disturb = fn(&mut Cluster);
    let faults: [(&str, Disturb); 5] = [
        ("a controller is down", |cluster| cluster.stop(3003)),
        ("a partition has lost two replicas", |cluster| cluster.stop(3)),
        ("a broker with a common partition is down", |cluster| cluster.stop(8)),
        ("a reassignment runs", |cluster| {
            cluster.begin_reassignment("orders", 0, &[1, 2, 3]);
        }),
        ("topics are hidden", |cluster| {
            (1..=9).for_each(|node| {
                cluster.faults.add(NodeFault {
                    node,
                    fault: Fault::SomeTopicsHidden,
                });
            });
        }),
    ];
    for (name, disturb) in faults {
        let mut cluster = after_first_broker(9);
        cluster.stop(4);
        disturb(&mut cluster);
        cluster.advance(MINUTE_MS);
        assert_eq!(open_for(&snapshot(&cluster, 5).await), [0; 0], "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn answer_says_why_there_are_no_batches() {
    let mut cluster = after_first_broker(5);
    cluster.brokers.values_mut().for_each(|broker| broker.rack = None);
    let report = gate(STAGES[2], None, &snapshot(&cluster, 3).await);
    assert_eq!(rounds(&report), [[2], [3], [4], [5]]);
    assert!(
        report
            .summary
            .to_string()
            .ends_with("they share partitions. They have no broker.rack."),
        "{}",
        report.summary
    );
}

#[tokio::test(start_paused = true)]
async fn rollback_and_upgrade_have_rounds() {
    let mut cluster = after_first_broker(6);
    cluster.restart_brokers(Mode::Kraft);
    cluster.advance(5 * MINUTE_MS);
    assert_eq!(
        rounds(&rollback(None, &snapshot(&cluster, 2).await)),
        [vec![1], vec![4], vec![2, 5], vec![3, 6]]
    );
    cluster.restart_controllers(false);
    cluster.advance(5 * MINUTE_MS);
    let mut snapshot = snapshot(&cluster, 2).await;
    snapshot.expected.accepted = OF_RELEASES.into();
    let planned = rounds(&upgrade(Some("4.1".parse().expect("a release")), None, &snapshot));
    assert!(
        planned[..3].iter().all(|round| matches!(round[..], [3001..=3003])),
        "{planned:?}"
    );
    assert_eq!(planned[3..], [vec![1], vec![4], vec![2, 5], vec![3, 6]]);
}

/// Kafka puts the three replicas of a partition into three racks, so every broker can share one with each broker of
/// another rack. This test has that worst case.
#[tokio::test(start_paused = true)]
async fn three_racks_need_at_most_13_rounds_with_a_tenth_at_once() {
    for brokers in all_or_some([50, 200]) {
        let mut cluster = after_first_broker(brokers);
        cluster.restart_brokers(Mode::Migration);
        cluster.topics = Arc::default();
        let pairs = (1..=brokers).flat_map(|one| (1..one).map(move |other| vec![one, other]));
        add_topic(&mut cluster, pairs.filter(|pair| pair[0] % 3 != pair[1] % 3));
        cluster.advance(5 * MINUTE_MS);
        let at_once = usize::try_from(brokers / 10).expect("a count");
        let mut planned = rounds(
            &restart_in_rounds(at_once, Addendum::default(), &snapshot(&cluster, at_once).await).expect("a plan"),
        );
        planned.retain(|round| round[0] <= brokers);
        assert!(planned.len() <= 13, "{brokers} brokers: {planned:?}");
        assert!(
            planned
                .iter()
                .all(|round| round.len() <= at_once && round.iter().all(|id| id % 3 == round[0] % 3))
        );
        assert_eq!(planned.concat().len(), cluster.brokers.len());
    }
}

#[tokio::test(start_paused = true)]
async fn second_broker_of_a_rack_waits_until_the_first_one_has_finished() {
    let snapshot = snapshot(&in_three_racks(9), 2).await;
    let reports = (1..=9).map(|id| gate(STAGES[1], Some(Subject::Broker(id)), &snapshot));
    let (open, closed): (Vec<Report>, Vec<Report>) = reports.partition(|report| report.verdict.is_yes());
    assert_eq!(open.len(), 1);
    let names_reason = |report: &Report| report.summary.to_string().contains("the first broker restarts alone");
    assert!(closed.iter().any(names_reason));
}
