//! A broker is removed in three steps, and none of them loses a replica.

use std::sync::Arc;

use kraft_check::facts::subject::{Member, Subject};
use kraft_check::kafka::model::DYNAMIC_BROKER_CONFIG;
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Disk, Error, ErrorKind, Expected, Node, NodeId, Partition, Snapshot};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::membership::remove_broker::GATE;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, NodeFault, SharedCluster, Version, phases};
use serde_json::Value;
use support::simulated::{Fate, Simulated, cluster, endpoint, health_plan, two_probes};

use crate::harness::acceptance::closing_checks;
use crate::harness::gates::{membership, restart};
use crate::harness::worded::Worded;
use crate::verdicts::health::catching_up::throttled;
use crate::verdicts::migration::gates::matches_schema;

const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];

pub(crate) const GB: u64 = 1_000_000_000;

/// A cluster on Kafka 4 whose topics have three replicas of 2 GB, as `gate remove-broker` reads it for `leaving`.
pub(crate) async fn snapshot(brokers: NodeId, leaving: NodeId, change: impl FnOnce(&mut Cluster)) -> Snapshot {
    in_phase("upgrade-finalized", brokers, leaving, change).await
}

async fn in_phase(last: &str, brokers: NodeId, leaving: NodeId, change: impl FnOnce(&mut Cluster)) -> Snapshot {
    let mut cluster = cluster(Version::V3_9, brokers, 3, 1);
    let brokers: Vec<NodeId> = (1..=brokers).collect();
    for phase in phases(&brokers, &CONTROLLERS) {
        phase.enter(&mut cluster);
        if phase.id == last {
            break;
        }
    }
    change(&mut cluster);
    cluster.advance(15_000);
    let plan = Plan {
        leaving: Some(leaving),
        ..health_plan(&brokers.into_iter().collect(), &CONTROLLERS.into(), true)
    };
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

fn broker(snapshot: &mut Snapshot, id: NodeId) -> impl Iterator<Item = &mut Node> {
    snapshot
        .probes
        .iter_mut()
        .flat_map(|probe| &mut probe.nodes)
        .filter(move |node| node.endpoint == endpoint(id))
}

/// As with `kafka-configs.sh`.
pub(crate) fn set(snapshot: &mut Snapshot, id: NodeId, name: &str, value: &str) {
    for configs in broker(snapshot, id).flat_map(|node| &mut node.configs.result) {
        configs.properties.insert(0, (name.to_owned(), Some(value.to_owned())));
        configs.sources.insert(0, DYNAMIC_BROKER_CONFIG);
    }
}

/// Each disk has its total and its usable bytes.
pub(crate) fn with_disks(mut snapshot: Snapshot, id: NodeId, disks: &[(u64, u64)]) -> Snapshot {
    let disk = |(number, &(total, usable))| Disk {
        path: format!("/disk{number}"),
        total,
        usable,
    };
    for log_dirs in broker(&mut snapshot, id).flat_map(|node| &mut node.log_dirs.result) {
        log_dirs.disks = disks.iter().enumerate().map(disk).collect();
    }
    snapshot
}

pub(crate) fn warning<'a>(report: &'a Report, id: &str) -> Option<&'a str> {
    report
        .warnings
        .iter()
        .find(|warning| warning.id == id)
        .map(|warning| warning.message.as_str())
}

/// The entries of `plan.json`.
fn plan(report: &Report) -> Vec<Value> {
    let words = report.actions[0]
        .command_lines()
        .last()
        .and_then(|command| shlex::split(command))
        .expect("a command");
    let file: Value = serde_json::from_str(&words[2]).expect("JSON");
    file["partitions"].as_array().expect("a list").clone()
}

/// The replicas of each entry of the plan.
fn planned(report: &Report) -> Vec<Vec<NodeId>> {
    plan(report)
        .iter()
        .map(|entry| serde_json::from_value(entry["replicas"].clone()).expect("ids"))
        .collect()
}

/// Moves all replicas to other brokers.
fn emptied(id: NodeId, mut snapshot: Snapshot) -> Snapshot {
    for topics in snapshot
        .probes
        .iter_mut()
        .flat_map(|probe| &mut probe.nodes)
        .flat_map(|node| &mut node.topics.result)
    {
        topics
            .assigned
            .as_mut()
            .expect("the assigned replicas")
            .remove(&id)
            .expect("replicas on this broker");
        topics.loads.as_mut().expect("their number").remove(&id);
        topics.retain_degraded(|_| false);
    }
    snapshot
}

#[tokio::test(start_paused = true)]
async fn a_broker_leaves_step_by_step() {
    let running = snapshot(4, 3, |_| ()).await;
    let report = ask(3, &running);
    assert_eq!(
        (report.verdict, report.actions[0].id),
        (Verdict::NotYet, "move-replicas")
    );
    let summary = "Not yet: broker 3 still has replicas (audit, orders, payments and 1 more).";
    assert_eq!(report.summary.to_string(), summary);
    let text = "Move the replicas of broker 3 to other brokers. The plan copies 18 GB to brokers 1, 2 and 4. Raise \
        --throttle if producers write more than 50 MB/s to a broker.";
    assert_eq!(report.actions[0].text(), text);
    let lines = report.actions[0].command_lines();
    let [cordon, execute] = lines.as_slice() else {
        panic!("{report:?}")
    };
    assert!(
        cordon.ends_with("'cordoned.log.dirs=*'") && execute.ends_with("--throttle 50000000"),
        "{report:?}"
    );
    assert!(report.warnings.is_empty(), "{:?}", report.warnings);

    let both_steps = vec!["stop-broker", "unregister-broker"];
    assert_eq!(answer(3, &emptied(3, running.clone())), (Verdict::Complete, both_steps));

    let stopped = emptied(3, snapshot(4, 3, |cluster| cluster.stop(3)).await);
    assert_eq!(answer(3, &stopped), (Verdict::Complete, vec!["unregister-broker"]));
    assert_eq!(restart(&[Subject::Broker(1)], &stopped).verdict, Verdict::Complete);
    let health = health(&stopped);
    assert!(
        health.actions[0].text().contains("kraft-check gate remove-broker 3"),
        "{}",
        health.actions[0].text()
    );

    assert_eq!(answer(9, &running), (Verdict::Done, vec![]));
    assert_eq!(answer(3001, &running), (Verdict::Blocked, vec!["correct-broker-id"]));
}

#[tokio::test(start_paused = true)]
async fn enough_brokers_remain_for_the_replicas() {
    let few = snapshot(3, 3, |_| ()).await;
    let report = ask(3, &few);
    let reason = "the other brokers can't take the replicas of broker 3 (audit needs 3 replicas, \
        but only 2 brokers would remain).";
    assert_eq!(report.summary.to_string(), format!("Not yet: {reason}"));
    assert_eq!(answer(3, &few), (Verdict::NotYet, vec!["add-broker"]));
    // Its own replicas have moved to others before.
    assert_eq!(answer(3, &emptied(3, few)).0, Verdict::Complete);
}

/// The new replicas are added before the old ones are removed.
#[tokio::test(start_paused = true)]
async fn running_reassignment_is_not_started_again() {
    let moving = snapshot(4, 3, |cluster| {
        cluster.faults.add(NodeFault {
            node: 3,
            fault: Fault::Reassigning,
        });
    })
    .await;
    let (verdict, actions) = answer(3, &moving);
    assert_eq!(verdict, Verdict::NotYet);
    assert!(actions.contains(&"wait-for-reassignment"), "{actions:?}");
    assert!(
        !actions.contains(&"move-replicas") && !actions.contains(&"add-broker"),
        "{actions:?}"
    );
}

/// Without its replicas, a topic could lose its last one.
#[tokio::test(start_paused = true)]
async fn a_stopped_broker_with_replicas_stays_registered() {
    let report = ask(3, &snapshot(4, 3, |cluster| cluster.stop(3)).await);
    assert_eq!((report.verdict, plan(&report).len()), (Verdict::NotYet, 9));
    // Kafka's tools would send both settings to the stopped broker.
    let commands = report.actions[0].command_lines().concat();
    assert!(
        !commands.contains("cordoned") && !commands.contains("--throttle"),
        "{commands}"
    );
}

/// The number of planned replicas on this broker.
fn count(report: &Report, id: NodeId) -> usize {
    planned(report).iter().filter(|replicas| replicas.contains(&id)).count()
}

#[tokio::test(start_paused = true)]
async fn plan_only_replaces_this_broker_and_never_connects_to_it() {
    let running = snapshot(6, 1, |_| ()).await;
    let report = ask(1, &running);
    let leaving = running.probes[1]
        .nodes
        .iter()
        .find_map(|node| node.leaving.result.as_ref().ok())
        .expect("partitions");
    assert_eq!((plan(&report).len(), leaving.partitions.len()), (6, 6));
    for (entry, after) in plan(&report).iter().zip(planned(&report)) {
        let is_same = |it: &&Partition| entry["topic"] == *it.topic && entry["partition"] == it.index;
        let before = &leaving
            .partitions
            .iter()
            .find(is_same)
            .expect("a partition of the broker")
            .replicas;
        let is_kept = |(old, new): (&NodeId, &NodeId)| if *old == 1 { !before.contains(new) } else { old == new };
        assert!(
            before.len() == after.len() && before.iter().zip(&after).all(is_kept),
            "{before:?} to {after:?}"
        );
    }
    let mut empty = throttled(
        emptied(1, running.clone()),
        1,
        "leader.replication.throttled.replicas",
        "0:1,0:2",
    );
    set(&mut empty, 1, "cordoned.log.dirs", "*");
    assert_eq!(
        answer(1, &empty),
        (
            Verdict::Complete,
            vec!["remove-throttle", "stop-broker", "unregister-broker"]
        )
    );
    let open = ask(1, &empty);
    assert!(
        open.actions[2].command_lines()[0].ends_with("--entity-name 1 --delete-config cordoned.log.dirs"),
        "{open:?}"
    );
    for command in report
        .actions
        .iter()
        .chain(&open.actions)
        .flat_map(Worded::command_lines)
    {
        assert!(!command.contains(&endpoint(1).to_string()), "{command}");
    }
    // The snapshot doesn't have the partitions of another broker.
    let other = ask(2, &running);
    assert!(
        other.actions[0].commands.is_empty() && other.actions[0].text().contains("has no plan"),
        "{other:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn replicas_only_go_where_they_fit() {
    // Three partitions lack only broker 4.
    let few = snapshot(4, 3, |_| ()).await;
    let report = ask(3, &with_disks(few.clone(), 4, &[(100 * GB, 10 * GB)]));
    let reason = "6 GB must move to broker 4, where 10 GB are free and 5 GB must stay free";
    let summary = format!("Blocked: the replicas of broker 3 don't fit on the other brokers ({reason}).");
    assert_eq!((report.summary.to_string(), report.actions.len()), (summary, 1));
    // Kafka can put all new replicas into one directory.
    let split = ask(3, &with_disks(few.clone(), 4, &[(100 * GB, 10 * GB); 2]));
    assert!(
        split.actions[0]
            .text()
            .contains("It covers 8 of 9 replicas, so ask again afterwards."),
        "{split:?}"
    );
    assert_eq!(plan(&split).len(), 8);
    assert!(
        ask(3, &with_disks(few, 4, &[])).actions[0]
            .text()
            .contains("First check the free disk space")
    );

    let mut uneven = snapshot(6, 1, |_| ()).await;
    for id in 2..=6 {
        uneven = with_disks(uneven, id, &[(100 * GB, 90 * GB), (100 * GB, 6 * GB)]);
    }
    let blocked = ask(1, &uneven);
    assert_eq!(blocked.verdict, Verdict::Blocked);
    assert!(
        blocked
            .summary
            .to_string()
            .contains("fullest directory, with 6 GB of 100 GB free in /disk1"),
        "{blocked:?}"
    );
    set(&mut uneven, 4, "cordoned.log.dirs", "/disk1");
    assert!(planned(&ask(1, &uneven)).iter().all(|replicas| replicas.contains(&4)));

    let many = snapshot(6, 1, |_| ()).await;
    assert_eq!(
        [many.clone(), with_disks(many, 4, &[(100 * GB, 6 * GB)])].map(|it| count(&ask(1, &it), 4) > 0),
        [true, false]
    );
}

#[tokio::test(start_paused = true)]
async fn racks_stay_apart_or_the_loss_is_named() {
    let with_racks = async |racks: &[&str]| {
        let change = |cluster: &mut Cluster| {
            for (broker, rack) in cluster.brokers.values_mut().zip(racks) {
                broker.rack = Some((*rack).to_owned());
            }
        };
        ask(1, &snapshot(racks.len().try_into().expect("a few"), 1, change).await)
    };
    let apart = with_racks(&["a", "b", "c", "a", "b", "c"]).await;
    assert_eq!((count(&apart, 4), warning(&apart, "fewer-racks")), (6, None));
    assert_eq!(warning(&with_racks(&["a"; 4]).await, "fewer-racks"), None);
    let last = with_racks(&["c", "a", "b", "a"]).await;
    assert!(
        warning(&last, "fewer-racks").is_some_and(|it| it.contains("payments in rack a")),
        "{last:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn brokers_that_are_leaving_get_no_replicas() {
    let many = snapshot(6, 1, |_| ()).await;
    let mut cordoned = many.clone();
    set(&mut cordoned, 4, "cordoned.log.dirs", "/var/lib/kafka");
    let empty = ask(1, &emptied(4, many));
    assert_eq!([count(&ask(1, &cordoned), 4), count(&empty, 4)], [0, 0]);
    assert!(empty.actions[0].text().contains("It leaves out broker 4"), "{empty:?}");

    let mut few = emptied(4, snapshot(4, 3, |_| ()).await);
    assert!(
        ask(3, &few).actions[0]
            .text()
            .contains("Don't run it if you are also removing broker 4")
    );
    set(&mut few, 4, "cordoned.log.dirs", "*");
    assert_eq!(answer(3, &few), (Verdict::NotYet, vec!["add-broker"]));
}

#[tokio::test(start_paused = true)]
async fn replication_factors_that_need_the_broker_are_named() {
    let mut few = emptied(3, snapshot(3, 3, |_| ()).await);
    // Only the first of the two topics exists.
    set(&mut few, 1, "offsets.topic.replication.factor", "3");
    set(&mut few, 1, "transaction.state.log.replication.factor", "3");
    let message = "Without broker 3, only 2 brokers remain, so new topics \
        (default.replication.factor=3) and transactions \
        (transaction.state.log.replication.factor=3) fail. Add a broker, or lower the values.";
    assert_eq!(warning(&ask(3, &few), "too-few-brokers-remain"), Some(message));
}

#[tokio::test(start_paused = true)]
async fn broker_stays_while_no_command_can_unregister_it() {
    let migrating = in_phase("metadata-copied", 4, 3, |_| ()).await;
    assert_eq!(
        answer(3, &migrating),
        (Verdict::NotYet, vec!["migrate-brokers-first", "move-replicas"])
    );
    assert_eq!(
        answer(3, &emptied(3, migrating)),
        (Verdict::NotYet, vec!["migrate-brokers-first"])
    );
    // The controllers don't know the broker yet.
    let before = emptied(3, in_phase("quorum-up", 4, 3, |_| ()).await);
    assert_eq!(answer(3, &before), (Verdict::Complete, vec!["stop-broker"]));
    let after = emptied(3, in_phase("broker-4-on-kraft", 4, 3, |_| ()).await);
    assert_eq!(
        answer(3, &after),
        (Verdict::Complete, vec!["stop-broker", "unregister-broker"])
    );
}

#[tokio::test(start_paused = true)]
async fn no_replica_moves_while_nobody_can_accept_the_command() {
    let stop_controllers = |cluster: &mut Cluster| CONTROLLERS.into_iter().for_each(|id| cluster.stop(id));
    assert_eq!(answer(4, &snapshot(4, 4, stop_controllers).await).1, ["start-node"]);
    let mut on_zookeeper = in_phase("nothing-begun", 4, 4, |_| ()).await;
    assert_eq!(answer(4, &on_zookeeper).1, ["move-replicas"]);
    for kind in [ErrorKind::Refused, ErrorKind::TimedOut] {
        for probe in &mut on_zookeeper.probes {
            probe.zookeeper.result = Err(Error::new(kind, "no response"));
        }
        let (_, actions) = answer(4, &on_zookeeper);
        assert!(
            actions[0] == "start-zookeeper" && !actions.contains(&"move-replicas"),
            "{kind:?}: {actions:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn unregistered_broker_isnt_removed_while_it_has_replicas() {
    let mut snapshot = snapshot(4, 3, |cluster| cluster.stop(3)).await;
    let nodes = snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
    for log in nodes.flat_map(|node| &mut node.log.result) {
        log.brokers.retain(|broker| broker.id != 3);
    }
    let report = ask(3, &snapshot);
    assert!(closing_checks(&report).contains(&"broker-exists"), "{}", report.summary);
}
