//! A broker is removed in three steps, and none of them loses a replica.

use std::sync::Arc;

use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Expected, NodeId, Snapshot};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::membership::remove_broker::GATE;
use kraft_check::report::{Report, Verdict};
use kraft_check::signals::subject::{Member, Subject};
use kraft_check::simulator::{Cluster, Fault, NodeFault, SharedCluster, Version, phases};

use crate::harness::gates::{membership, restart};
use crate::harness::simulated::{Fate, Simulated, cluster, content_plan, two_probes};
use crate::verdicts::migration::gates::matches_schema;

const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];

/// A cluster on Kafka 4 whose topics have three replicas.
async fn snapshot(brokers: NodeId, change: impl FnOnce(&mut Cluster)) -> Snapshot {
    let mut cluster = cluster(Version::V3_9, brokers, 3, 1);
    let brokers: Vec<NodeId> = (1..=brokers).collect();
    for phase in phases(&brokers, &CONTROLLERS) {
        phase.enter(&mut cluster);
        if phase.id == "upgrade-finalized" {
            break;
        }
    }
    change(&mut cluster);
    cluster.advance(15_000);
    let plan = content_plan(&brokers.into_iter().collect(), &CONTROLLERS.into(), true);
    let network = Simulated::new(SharedCluster::new(cluster), Box::new(|| Fate::Calm));
    two_probes(&Arc::new(ConnectionPool::new(network)), &plan, &Expected::default()).await
}

fn ask(id: NodeId, snapshot: &Snapshot) -> Report {
    let report = membership(&GATE, &Member { id, endpoint: None }, snapshot);
    matches_schema(&report, "remove-broker");
    report
}

fn answer(id: NodeId, snapshot: &Snapshot) -> (Verdict, Vec<&'static str>) {
    let report = ask(id, snapshot);
    (report.verdict, report.actions.iter().map(|action| action.id).collect())
}

/// Moves all replicas to other brokers.
fn emptied(id: NodeId, mut snapshot: Snapshot) -> Snapshot {
    for topics in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes).flat_map(|node| &mut node.topics.result)
    {
        topics.assigned.as_mut().expect("the assigned replicas").remove(&id).expect("replicas on this broker");
        topics.loads.as_mut().expect("their number").remove(&id);
        topics.degraded.clear();
    }
    snapshot
}

#[tokio::test(start_paused = true)]
async fn a_broker_leaves_step_by_step() {
    let running = snapshot(4, |_| ()).await;
    let report = ask(3, &running);
    assert_eq!((report.verdict, report.actions[0].id), (Verdict::NotYet, "move-replicas"));
    let summary = "Not yet: broker 3 still has replicas (audit, orders, payments and 1 more).";
    assert_eq!(report.summary.to_string(), summary);
    assert!(report.actions[0].commands.iter().any(|command| command.contains("--broker-list 1,2,4 ")), "{report:?}");

    let both_steps = vec!["stop-broker", "unregister-broker"];
    assert_eq!(answer(3, &emptied(3, running.clone())), (Verdict::Complete, both_steps));

    let stopped = emptied(3, snapshot(4, |cluster| cluster.stop(3)).await);
    assert_eq!(answer(3, &stopped), (Verdict::Complete, vec!["unregister-broker"]));
    assert_eq!(restart(&[Subject::Broker(1)], &stopped).verdict, Verdict::Complete);
    let health = health(&stopped);
    assert!(health.actions[0].text.contains("kraft-check gate remove-broker 3"), "{}", health.actions[0].text);

    assert_eq!(answer(9, &running), (Verdict::Done, vec![]));
    assert_eq!(answer(3001, &running), (Verdict::Blocked, vec!["correct-broker-id"]));
}

#[tokio::test(start_paused = true)]
async fn enough_brokers_remain_for_the_replicas() {
    let few = snapshot(3, |_| ()).await;
    let report = ask(3, &few);
    let reason = "the other brokers can't take the replicas of broker 3 (audit needs 3 replicas, but only 2 brokers would \
                  remain).";
    assert_eq!(report.summary.to_string(), format!("Not yet: {reason}"));
    assert_eq!(answer(3, &few), (Verdict::NotYet, vec!["add-broker"]));
    // Its own replicas have moved to others before.
    assert_eq!(answer(3, &emptied(3, few)).0, Verdict::Complete);
}

/// The new replicas are added before the old ones are removed.
#[tokio::test(start_paused = true)]
async fn running_reassignment_is_not_started_again() {
    let moving = snapshot(4, |cluster| cluster.faults.add(NodeFault { node: 3, fault: Fault::Reassigning })).await;
    let (verdict, actions) = answer(3, &moving);
    assert_eq!(verdict, Verdict::NotYet);
    assert!(actions.contains(&"wait-for-reassignment"), "{actions:?}");
    assert!(!actions.contains(&"move-replicas") && !actions.contains(&"add-broker"), "{actions:?}");
}

/// Without its replicas, a topic could lose its last one.
#[tokio::test(start_paused = true)]
async fn a_stopped_broker_with_replicas_stays_registered() {
    assert_eq!(ask(3, &snapshot(4, |cluster| cluster.stop(3)).await).verdict, Verdict::NotYet);
}
