//! With unclean elections, the broker with the last in-sync replica starts first.

use std::sync::Arc;

use kraft_check::facts::subject::Subject::Broker;
use kraft_check::kafka::model::STATIC_BROKER_CONFIG;
use kraft_check::probe::snapshot::{NodeId, NodeKind, Snapshot, TopicSetting, Waiver};
use kraft_check::questions::migration::status::status;
use kraft_check::report::{UnattendedStart, Verdict};
use kraft_check::simulator::{Cluster, Fault};
use support::simulated::hosts::on_host;
use support::simulated::situations::happen;

use crate::harness::acceptance::assert_needs_acceptance;
use crate::harness::gates::restart;
use crate::verdicts::restart::lost_disks::{action_ids, text};
use crate::verdicts::restart::step_by_start::{in_phase, observe};
use crate::verdicts::upgrade::to_kafka_4::{nodes, set};

const UNCLEAN: &str = "unclean.leader.election.enable";
const PHASES: [&str; 2] = ["nothing-begun", "finalized"];

/// Brokers 1 and 2 have the topic `orders`, and stop in this order.
fn after_both_stopped(phase: &str) -> Cluster {
    let mut cluster = in_phase(phase);
    let topics = Arc::make_mut(&mut cluster.topics).iter_mut();
    for partition in topics
        .filter(|it| it.name == "orders")
        .flat_map(|it| &mut it.partitions)
    {
        (partition.replicas, partition.in_sync, partition.leader) = (vec![1, 2], vec![1, 2], Some(1));
    }
    happen(&[(2, Fault::Down)], &happen(&[(1, Fault::Down)], &cluster))
}

async fn with_topic_setting(cluster: &Cluster, value: Option<&str>) -> Snapshot {
    let mut snapshot = observe(cluster).await;
    for node in nodes(&mut snapshot, NodeKind::Broker) {
        if let Ok(settings) = &mut node.unclean_elections.result {
            settings.extend(value.map(|value| TopicSetting {
                topic: "orders".into(),
                name: UNCLEAN.to_owned(),
                value: value.to_owned(),
            }));
        }
    }
    snapshot
}

fn on_host_of(id: NodeId, snapshot: &Snapshot, phase: &str, now: &Cluster) -> Snapshot {
    on_host(snapshot.clone(), id, &in_phase(phase), now)
}

#[tokio::test(start_paused = true)]
async fn outdated_broker_waits_for_the_last_replica() {
    for phase in PHASES {
        let cluster = after_both_stopped(phase);
        let snapshot = with_topic_setting(&cluster, Some("true")).await;
        let outdated = on_host_of(1, &snapshot, phase, &cluster);
        let ask = |snapshot: &Snapshot| restart(&[Broker(1)], snapshot);
        assert_needs_acceptance(ask, &outdated, Verdict::NotYet, Waiver::Id("no-outdated-leader"));
        let closed = ask(&outdated);
        assert_eq!(closed.unattended_start, Some(UnattendedStart::Refused));
        assert_eq!(
            (closed.actions[0].id, &*closed.actions[0].nodes),
            ("start-last-replicas", &[Broker(2)][..])
        );
        let last = restart(&[Broker(2)], &on_host_of(2, &snapshot, phase, &cluster));
        assert_eq!(last.verdict, Verdict::Complete, "{}", last.summary);

        let advice = status(&snapshot, None);
        assert_eq!(advice.actions[0].nodes, [Broker(2)], "{}", text(&advice));
        assert!(text(&advice).contains("Don't start broker 1"), "{}", text(&advice));
    }
}

#[tokio::test(start_paused = true)]
async fn setting_of_the_topic_replaces_that_of_the_nodes_that_elect() {
    for (phase, kind) in PHASES.into_iter().zip([NodeKind::Broker, NodeKind::Controller]) {
        let cluster = after_both_stopped(phase);
        for (of_topic, default, expected) in [
            (None, "false", Verdict::Complete),
            (None, "true", Verdict::NotYet),
            (Some("false"), "true", Verdict::Complete),
        ] {
            let mut snapshot = with_topic_setting(&cluster, of_topic).await;
            for node in nodes(&mut snapshot, kind).filter(|it| it.configs.result.is_ok()) {
                set(node, UNCLEAN, default, STATIC_BROKER_CONFIG);
            }
            let answer = restart(&[Broker(1)], &on_host_of(1, &snapshot, phase, &cluster));
            assert_eq!(
                answer.verdict, expected,
                "{phase}, {of_topic:?}, {default}: {}",
                answer.summary
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn brokers_that_wait_for_each_other_get_one_step_without_a_loss() {
    let mut cluster = after_both_stopped("finalized");
    let orders = Arc::make_mut(&mut cluster.topics)
        .iter_mut()
        .find(|it| it.name == "orders");
    orders.expect("a topic").partitions[0].in_sync = vec![1];
    let cluster = happen(&[], &cluster);
    let snapshot = with_topic_setting(&cluster, Some("true")).await;
    let gates = [1, 2].map(|id| restart(&[Broker(id)], &on_host_of(id, &snapshot, "finalized", &cluster)));
    for answer in gates.into_iter().chain([status(&snapshot, None)]) {
        assert_eq!(action_ids(&answer)[0], "forbid-unclean-elections", "{}", text(&answer));
        assert!(text(&answer).contains("unclean.leader.election.enable=false"));
    }
}

#[tokio::test(start_paused = true)]
async fn unknown_order_is_a_warning() {
    let two_down = after_both_stopped("finalized");
    for (cluster, expected) in [(happen(&[(3, Fault::Down)], &two_down), true), (two_down, false)] {
        let answer = restart(
            &[Broker(1)],
            &on_host_of(1, &observe(&cluster).await, "finalized", &cluster),
        );
        let is_warned = answer.warnings.iter().any(|it| it.id == "order-of-starts-unknown");
        assert_eq!(
            (answer.verdict, is_warned),
            (Verdict::Complete, expected),
            "{}",
            text(&answer)
        );
    }
}
