//! Takes each restart that a gate allows: the node comes back, and writes fail only for the topics that the answer
//! names.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;

use crate::harness::ask;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::BrokerMode;
use crate::harness::phases::{run, whole};
use crate::harness::polling::{eventually, poll, require};
use crate::{KAFKA, MIGRATION};

/// Name, replicas and `min.insync.replicas`.
const TOPICS: [(&str, i16, i32); 5] = [
    ("one-of-1", 1, 1),
    ("one-of-2", 2, 1),
    ("two-of-2", 2, 2),
    ("two-of-3", 3, 2),
    ("all-of-3", 3, 3),
];
const PARTITIONS: i32 = 3;
const PATIENCE: Duration = Duration::from_mins(1);
/// For the election of new partition leaders.
const ELECTION: Duration = Duration::from_secs(5);

const SHAPE: Shape = Shape {
    brokers: 3,
    controllers: 3,
    ..SMALLEST
};

#[test]
#[ignore = "many restarts, so only a slice runs it"]
fn restarts_in_dual_write_interrupt_only_what_the_gate_names() {
    let mut cluster = Cluster::start(&Distribution::fetch(KAFKA), SHAPE);
    create_topics(&mut cluster);
    cluster.provision_controllers();
    cluster.restart_brokers(BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    for id in cluster.broker_ids() {
        stop_when_allowed(&mut cluster, &format!("broker/{id}"), "brokers-migrated");
        cluster.restart_broker(id, BrokerMode::Kraft);
    }
    for id in cluster.controller_ids() {
        stop_when_allowed(&mut cluster, &format!("controller/{id}"), "restart");
        cluster.start_again(id);
    }
}

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn restarts_on_kafka_4_interrupt_only_what_the_gate_names() {
    let mut cluster = Cluster::born_in_kraft(&Distribution::fetch("4.4.0"), SHAPE);
    create_topics(&mut cluster);
    for id in cluster.broker_ids().chain(cluster.controller_ids()) {
        let role = if cluster.broker_ids().contains(&id) {
            "broker"
        } else {
            "controller"
        };
        stop_when_allowed(&mut cluster, &format!("{role}/{id}"), "restart");
        cluster.start_again(id);
    }
    cluster.stop(3);
    let exit = |id: i32| ask_gate(&cluster, &format!("broker/{id}"), "restart")["exit_code"].clone();
    assert_eq!([exit(1), exit(2), exit(3)], [1, 1, 0], "another broker is down");
}

fn create_topics(cluster: &mut Cluster) {
    let controller = ask::metadata(cluster.endpoint(1)).expect("metadata").controller_id.0;
    for (name, replicas, min_isr) in TOPICS {
        ask::create_topic_with(cluster.endpoint(controller), name, PARTITIONS, replicas, Some(min_isr))
            .expect("a topic");
    }
    cluster.await_topics(&TOPICS.map(|(name, ..)| (name, PARTITIONS)));
}

fn ask_gate(cluster: &Cluster, node: &str, gate: &str) -> Value {
    run(&["gate", gate, node], &whole(cluster))
}

/// Stops the node as soon as the gate is open, and compares the named topics with those that refuse writes.
fn stop_when_allowed(cluster: &mut Cluster, node: &str, gate: &str) {
    let answer = poll(PATIENCE, Duration::ZERO, || {
        let answer = ask_gate(cluster, node, gate);
        if answer["exit_code"] == 0 {
            Ok(answer)
        } else {
            Err(answer)
        }
    });
    let answer = answer.unwrap_or_else(|answer| panic!("{node}: {answer:#}"));
    let warnings = answer["warnings"].as_array().expect("a list").iter();
    let warnings: Vec<&str> = warnings.filter_map(|warning| warning["message"].as_str()).collect();
    let named: BTreeSet<&str> = TOPICS
        .map(|(name, ..)| name)
        .into_iter()
        .filter(|name| warnings.iter().any(|it| it.contains(name)))
        .collect();
    let (_, id) = node.split_once('/').expect("a node");
    let id: i32 = id.parse().expect("an id");
    cluster.stop(id);
    let other = cluster.broker_ids().find(|other| *other != id).expect("another broker");
    let refusing = || {
        TOPICS
            .map(|(name, ..)| name)
            .into_iter()
            .filter(|name| refuses_writes(cluster, other, name))
            .collect()
    };
    eventually(ELECTION, || {
        let refused: BTreeSet<&str> = refusing();
        require(refused == named, || {
            format!("{node}: {refused:?} refuse writes, not {named:?}: {warnings:?}")
        })
    });
    println!("{node}: interrupts {named:?}");
}

/// Whether any partition refuses a record with `acks=all`.
fn refuses_writes(cluster: &Cluster, broker: i32, topic: &str) -> bool {
    let metadata = ask::metadata(cluster.endpoint(broker)).expect("metadata");
    let topic_metadata = metadata
        .topics
        .iter()
        .find(|it| it.name.as_ref().is_some_and(|name| name.as_str() == topic));
    let partitions = &topic_metadata.expect("the topic").partitions;
    partitions.iter().any(|partition| {
        let leader = partition.leader_id.0;
        leader < 0
            || !ask::produce(cluster.endpoint(leader), topic, partition.partition_index).is_ok_and(|error| error == 0)
    })
}
