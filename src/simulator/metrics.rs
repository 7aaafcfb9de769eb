//! The metrics of a simulated node, in three common formats of the Prometheus JMX exporter.

use crate::probe::snapshot::NodeId;
use crate::simulator::clients;
use crate::simulator::cluster::Cluster;
use crate::simulator::fault::Fault;
use crate::simulator::quorum::Controller;
use crate::simulator::topics::{Partition, Topic};
use crate::simulator::types::Mode;
use crate::simulator::version::Version;
use crate::simulator::zookeeper::write_behind;

pub fn text(cluster: &Cluster, id: NodeId) -> String {
    // The nodes use different formats, so that each rehearsal covers all three.
    let index = cluster.quorum.controllers.keys().position(|other| *other == id);
    let format = index.or(usize::try_from(id).ok()).unwrap_or(0) % 3;
    let line = |bean: &str, value: f64| match format {
        // `jmx_prometheus_javaagent` 0.20 without rules. Its label list ends with a comma.
        0 => format!("kafka_controller_KafkaController_Value{{name=\"{bean}\",}} {value:?}\n"),
        // `jmx_prometheus_javaagent` 1.0 with lower-case names.
        1 => format!("kafka_controller_kafkacontroller_value{{name=\"{bean}\"}} {value:?}\n"),
        // `jmx_prometheus_javaagent` 0.20 with the rule from Kafka's examples.
        _ => format!("kafka_controller_kafkacontroller_{} {value:?}\n", bean.to_lowercase()),
    };
    let mut scrape = "# HELP jvm_threads_current Current thread count of a JVM\n# TYPE jvm_threads_current gauge\n\
                    jvm_threads_current 34.0\n"
        .to_owned();
    for (bean, value) in gauges(cluster, id) {
        let has = |fault| bean == "ZkMigrationState" && cluster.faults.has(id, fault);
        if has(Fault::PageWithoutMetric) {
            continue;
        }
        let value = if has(Fault::PageNotLoaded) { -1.0 } else { value };
        scrape.push_str(&line(bean, value));
        if has(Fault::PageTwoValues) {
            scrape.push_str(&line(bean, value + 1.0));
        }
    }
    scrape + &clients::metrics(cluster, id, format)
}

/// The gauges of the `KafkaController` bean. KRaft brokers don't have this bean, so their list is empty.
fn gauges(cluster: &Cluster, id: NodeId) -> Vec<(&'static str, f64)> {
    match (cluster.quorum.controllers.get(&id), cluster.brokers.get(&id)) {
        (Some(controller), _) => controller_gauges(cluster, id, controller),
        (None, Some(broker)) if broker.mode != Mode::Kraft => zookeeper_broker_gauges(cluster, id),
        _ => Vec::new(),
    }
}

/// Unless this broker is the active controller, all gauges except `ZkMigrationState` are 0.
fn zookeeper_broker_gauges(cluster: &Cluster, id: NodeId) -> Vec<(&'static str, f64)> {
    let is_controller = cluster.zookeeper_controller == Some(id);
    let topics: &[Topic] = if is_controller { &cluster.topics } else { &[] };
    let alive_brokers = cluster
        .brokers
        .values()
        .filter(|broker| broker.up && is_controller)
        .count();
    let is_deleting = is_controller && cluster.faults.any(Fault::TopicDeletion).is_some();
    let is_deleting_briefly = is_controller && cluster.life.former_topics(cluster.now).next().is_some();
    let mut gauges = vec![
        ("ActiveBrokerCount", count(alive_brokers)),
        ("ActiveControllerCount", f64::from(is_controller)),
        ("ControllerState", 0.0),
        // ZooKeeper-based controllers don't fence brokers.
        ("FencedBrokerCount", 0.0),
        ("ReplicasIneligibleToDeleteCount", 0.0),
        ("ReplicasToDeleteCount", f64::from(is_deleting)),
        // A replica of the topic is unreachable.
        ("TopicsIneligibleToDeleteCount", f64::from(is_deleting)),
        ("TopicsToDeleteCount", f64::from(is_deleting || is_deleting_briefly)),
    ];
    gauges.extend(topic_gauges(topics));
    if cluster.release(id) >= Version::V3_6 {
        // Added by KAFKA-15196. The value is constant, whatever the migration flag says.
        gauges.push(("ZkMigrationState", 4.0));
    }
    gauges
}

/// Gauges that ZooKeeper-based and KRaft controllers have in common.
fn topic_gauges(topics: &[Topic]) -> [(&'static str, f64); 4] {
    let partitions = || topics.iter().flat_map(|topic| &topic.partitions);
    let is_imbalanced = |partition: &&Partition| partition.leader != partition.replicas.first().copied();
    [
        ("GlobalPartitionCount", count(partitions().count())),
        ("GlobalTopicCount", count(topics.len())),
        (
            "OfflinePartitionsCount",
            count(partitions().filter(|partition| partition.leader.is_none()).count()),
        ),
        (
            "PreferredReplicaImbalanceCount",
            count(partitions().filter(is_imbalanced).count()),
        ),
    ]
}

fn count(number: usize) -> f64 {
    u32::try_from(number).map_or(f64::MAX, f64::from)
}

fn controller_gauges(cluster: &Cluster, id: NodeId, controller: &Controller) -> Vec<(&'static str, f64)> {
    let has = |fault| cluster.faults.has(id, fault);
    let end = controller.published.unwrap_or(0);
    let image = cluster.quorum.log.image_at(end);
    let state = image.state.map_or(-1.0, |state| f64::from(state as u8));
    let fenced = image.brokers.values().filter(|broker| broker.fenced).count();
    let migrating = image
        .brokers
        .values()
        .filter(|broker| broker.is_migrating_zk_broker)
        .count();
    let number = |value: i64| f64::from(i32::try_from(value).unwrap_or(i32::MAX));
    let offset = number(end - 1);
    let mut gauges = vec![
        ("ActiveBrokerCount", count(image.brokers.len() - fenced)),
        ("ActiveControllerCount", f64::from(controller.leads.is_some())),
        ("FencedBrokerCount", count(fenced)),
        ("LastAppliedRecordLagMs", 0.0),
        ("LastAppliedRecordOffset", offset),
        ("LastAppliedRecordTimestamp", 0.0),
        ("LastCommittedRecordOffset", offset),
        ("MetadataErrorCount", f64::from(has(Fault::MetadataErrors))),
        ("ZkMigrationState", state),
    ];
    gauges.extend(topic_gauges(&cluster.topics_at(end)));
    if cluster.release(id) >= Version::V3_6 {
        gauges.extend([
            ("EventQueueOperationsStartedCount", offset),
            ("EventQueueOperationsTimedOutCount", 0.0),
            ("MigratingZkBrokerCount", count(migrating)),
            ("NewActiveControllersCount", f64::from(cluster.quorum.epoch)),
            ("TimedOutBrokerHeartbeatCount", 0.0),
        ]);
        // Only controllers with the migration flag on run a migration driver.
        if controller.flag {
            let is_behind = has(Fault::WriteBehind) && controller.leads.is_some() && cluster.quorum.is_migrated_at(end);
            gauges.push((
                "ZkWriteBehindLag",
                if is_behind { number(write_behind(end - 1)) } else { 0.0 },
            ));
        }
    }
    gauges
}
