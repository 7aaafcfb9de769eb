//! The number of partitions decides nothing: harmless ones neither hide a loss nor close a gate.

use std::sync::Arc;

use kraft_check::facts::subject::Subject;
use kraft_check::probe::snapshot::{NodeId, Snapshot, recording};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Verdict, exit};
use kraft_check::simulator::topics::{Partition, Topic};
use kraft_check::simulator::{Cluster, Mode};
use support::random::{cases, seed};

use crate::harness::gates::{gate, restart};
use crate::verdicts::rounds::{after_first_broker, in_three_racks, snapshot};

const BROKERS: NodeId = 9;
/// More degraded partitions than any sample or batch of a probe has.
const MANY: usize = 10_500;

fn topic(name: &'static str, min_in_sync: usize, replicas: impl Iterator<Item = Vec<NodeId>>) -> Topic {
    let partition = |replicas: Vec<NodeId>| Partition {
        leader: Some(replicas[0]),
        in_sync: replicas.clone(),
        replicas,
        ..Partition::default()
    };
    Topic {
        name,
        min_in_sync,
        partitions: replicas.map(partition).collect(),
    }
}

/// Each partition has one replica in each rack, so it survives the loss of a rack. All of them are on broker 4.
fn harmless(partitions: usize, random: &mut fastrand::Rng) -> Topic {
    let replicas = (0..partitions).map(|_| vec![2 + 3 * random.i32(0..3), 3 + 3 * random.i32(0..3), 4]);
    topic("harmless", 1, replicas)
}

/// What a script or a pager acts on.
#[derive(Debug, PartialEq)]
struct Answers {
    offline: usize,
    read_only: usize,
    pager: u8,
    gates: Vec<Verdict>,
}

fn answers(snapshot: &Snapshot) -> Answers {
    let mut report = health(snapshot);
    report.alerts_only_outages = true;
    let impact = report.impact.as_ref().expect("an impact");
    // Broker 4 can be down, broker 7 is in its rack, and broker 5 in another one.
    let nodes = [4, 7, 5].map(Subject::Broker);
    let of_step = nodes.map(|node| gate(STAGES[2], Some(node), snapshot).verdict);
    let of_restart = nodes.map(|node| restart(&[node], snapshot).verdict);
    Answers {
        offline: impact.offline.count,
        read_only: impact.read_only.count,
        pager: exit::for_plugin(&report).code,
        gates: [of_step, of_restart].concat(),
    }
}

fn losses() -> [Option<Topic>; 3] {
    [
        Some(topic("only-replica", 1, [vec![4]].into_iter())),
        Some(topic("needs-all", 3, [vec![4, 5, 6]].into_iter())),
        None,
    ]
}

async fn with_topics(mut cluster: Cluster, topics: Vec<Topic>, is_stopped: bool) -> Snapshot {
    Arc::make_mut(&mut cluster.topics).splice(0..0, topics);
    if is_stopped {
        cluster.stop(4);
    }
    cluster.advance(60_000);
    snapshot(&cluster, 3).await
}

#[tokio::test(start_paused = true)]
async fn harmless_partitions_change_no_answer() {
    let mut random = fastrand::Rng::with_seed(seed());
    let mut on_kraft = after_first_broker(BROKERS);
    on_kraft.restart_brokers(Mode::Kraft);
    on_kraft.advance(300_000);
    let clusters = [after_first_broker(BROKERS), in_three_racks(BROKERS), on_kraft];
    for case in 0..cases(12).max(3) as usize {
        // The first cases are the largest, with each loss once.
        let (cluster, is_stopped, partitions) = if case < 3 {
            (&clusters[0], true, MANY)
        } else {
            (&clusters[random.usize(0..3)], random.bool(), random.usize(2..2_500))
        };
        let loss = &losses()[case % 3];
        let mut found = Vec::new();
        for partitions in [9, partitions] {
            let mut topics = vec![harmless(partitions, &mut random)];
            topics.extend(loss.clone());
            found.push(answers(&with_topics(cluster.clone(), topics, is_stopped).await));
        }
        assert_eq!(found[0], found[1], "case {case} with {partitions} partitions");
        match case {
            0 => assert_eq!((found[1].offline, found[1].pager), (1, 2)),
            1 => assert_eq!((found[1].read_only, found[1].pager), (1, 2)),
            2 => assert_eq!((found[1].gates[1], found[1].pager), (Verdict::Complete, 0)),
            _ => {}
        }
    }
}

#[tokio::test(start_paused = true)]
async fn snapshot_with_a_cut_list_proves_a_loss_but_never_its_absence() {
    for (loss, pager) in losses().into_iter().zip([2, 2, 3]) {
        let whole = with_topics(after_first_broker(BROKERS), Vec::from_iter(loss), true).await;
        let cut = recording::write(&whole).replace(r#""not_whole":"#, r#""more_not_whole":1,"not_whole":"#);
        let answers = answers(&recording::read(&cut).expect("a snapshot"));
        assert_eq!(answers.pager, pager);
        assert!(!answers.gates.contains(&Verdict::Complete), "{answers:?}");
    }
}
