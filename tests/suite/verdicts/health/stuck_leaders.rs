//! Only a broker that ran in migration mode when the controllers took over can be a stuck leader.

use kraft_check::probe::snapshot::{LogEnd, NodeKind, Snapshot, Timestamp};
use kraft_check::questions::health::cluster::health;
use kraft_check::render::advice::fix_text;
use kraft_check::simulator::Fault;
use support::simulated::endpoint;
use support::simulated::situations::{Addresses, clusters, happen, snapshot};

use crate::simulator::rehearsed::HeldRehearsal;
use crate::verdicts::upgrade::to_kafka_4::{nodes, problems};

#[test]
fn guide_is_only_recommended_while_the_leader_can_be_stuck() {
    for (phase, can_be_stuck) in [
        ("nothing-begun", false),
        ("broker-2-in-migration-mode", false),
        ("metadata-copied", true),
        ("broker-3-on-kraft", false),
    ] {
        let answer = HeldRehearsal::at(phase, "--brokers 3 --fault 3=under-replicated").ask("health");
        let action = &answer["next_actions"][0];
        assert_eq!(action["id"], "wait-for-replicas", "{answer:#}");
        let cautions = action["cautions"].as_array().expect("cautions");
        let is_recommended = cautions.iter().any(|it| it["id"] == "read-stuck-leader");
        assert_eq!(is_recommended, can_be_stuck, "{answer:#}");
    }
}

/// Broker 3 is out of sync, although it has all records in two probes that are 20 seconds apart.
pub(crate) async fn follower_that_keeps_up() -> Snapshot {
    let (_, cluster) = clusters()
        .into_iter()
        .find(|it| it.0 == "metadata-copied")
        .expect("a phase");
    let cluster = happen(&[(3, Fault::UnderReplicated)], &cluster);
    let mut snapshot = snapshot(&cluster, Addresses::All, None).await.expect("a snapshot");
    let began = snapshot.probes[0].began.0;
    for (number, probe) in (0_u32..).zip(&mut snapshot.probes) {
        probe.began = Timestamp(began + 20_000 * u64::from(number));
        probe.ended = probe.began;
        let end = LogEnd {
            topic: "audit".into(),
            index: 0,
            offset: 100 + i64::from(number),
            newest: None,
        };
        for node in &mut probe.nodes {
            let ends = if node.endpoint == endpoint(3) {
                &mut node.ends_as_follower
            } else {
                &mut node.ends_as_leader
            };
            ends.result = Ok(vec![end.clone()]);
        }
    }
    snapshot
}

fn is_stuck(snapshot: &Snapshot) -> bool {
    problems(&health(snapshot)).contains(&"leader-adds-followers")
}

#[tokio::test(start_paused = true)]
async fn fix_of_the_problem_names_the_same_broker_as_the_action() {
    let report = health(&follower_that_keeps_up().await);
    let start = format!("Restart {}, because", report.actions[0].nodes[0]);
    let fix = fix_text(&report.problems[0], &report);
    assert!(fix.starts_with(&start), "{fix}");
}

#[tokio::test(start_paused = true)]
async fn proof_needs_the_same_partition_in_every_response() {
    let stuck = follower_that_keeps_up().await;

    let mut other_topic = stuck.clone();
    for node in nodes(&mut other_topic, NodeKind::Broker) {
        let ends = node
            .ends_as_follower
            .result
            .iter_mut()
            .chain(&mut node.ends_as_leader.result);
        ends.flatten().for_each(|end| end.topic = "other".into());
    }
    assert!(!is_stuck(&other_topic));

    let mut joined = stuck;
    let of_broker = nodes(&mut joined, NodeKind::Broker).filter(|node| node.endpoint == endpoint(2));
    for topics in of_broker.flat_map(|node| &mut node.topics.result) {
        topics.retain_degraded(|it| (&*it.topic, it.index) != ("audit", 0));
    }
    assert!(!is_stuck(&joined), "broker 2 knows that the follower is back");
}

#[tokio::test(start_paused = true)]
async fn follower_that_shuts_down_doesnt_make_its_leader_stuck() {
    let stuck = follower_that_keeps_up().await;
    assert!(is_stuck(&stuck));
    for probe in [0, 1] {
        let mut snapshot = stuck.clone();
        let logs = snapshot.probes[probe]
            .nodes
            .iter_mut()
            .flat_map(|node| &mut node.log.result);
        let follower = logs.flat_map(|log| &mut log.brokers).find(|it| it.id == 3);
        follower.expect("a registration").in_controlled_shutdown = true;
        assert!(!is_stuck(&snapshot), "probe {probe}");
    }
}
