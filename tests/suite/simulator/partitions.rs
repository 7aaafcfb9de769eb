//! Tests for the topics, replicas and reassignments that simulated nodes report.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{
    DescribeConfigsRequest, ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, MetadataRequest,
    TopicName,
};
use kafka_protocol::protocol::StrBytes;
use kraft_check::kafka::model::topics::Replicas;
use kraft_check::kafka::protocol;
use kraft_check::kafka::protocol::{ApiRequest, RawRequest, metadata};
use kraft_check::probe::snapshot::{NodeId, Partition, Topics};
use kraft_check::simulator::{Cluster, Fault, Mode, NodeFault, Version, answer, phases, scrape};
use support::recordings::decode;
use support::simulated::cluster;

pub(crate) const SETTLE_MS: u64 = 5_000;
const METADATA: i16 = 12;

/// Five brokers on ZooKeeper and three stopped controllers.
pub(crate) fn five(faults: &[(NodeId, Fault)]) -> Cluster {
    let mut five = cluster(Version::V3_9, 5, 3, 1);
    for (node, fault) in faults {
        five.faults.add(NodeFault {
            node: *node,
            fault: *fault,
        });
    }
    five.advance(SETTLE_MS);
    five
}

/// Five brokers in migration mode, after the metadata migration.
pub(crate) fn migrated_metadata(faults: &[(NodeId, Fault)]) -> Cluster {
    let mut cluster = five(faults);
    cluster.start_controllers();
    cluster.advance(SETTLE_MS);
    (1..=5).for_each(|id| restart(&mut cluster, id, Mode::Migration));
    cluster
}

pub(crate) fn on_kraft(faults: &[(NodeId, Fault)]) -> Cluster {
    let mut cluster = migrated_metadata(faults);
    (1..=5).for_each(|id| restart(&mut cluster, id, Mode::Kraft));
    cluster
}

pub(crate) fn restart(cluster: &mut Cluster, id: NodeId, mode: Mode) {
    cluster.restart_broker(id, mode);
    cluster.advance(SETTLE_MS);
}

/// The response without its length prefix.
fn frame<A: ApiRequest>(cluster: &mut Cluster, id: NodeId, request: &A, version: i16) -> Bytes {
    let asked = protocol::encode(request, version, 1, protocol::CLIENT_ID).expect("a request");
    let asked = RawRequest::read(asked.slice(4..)).expect("a whole request");
    answer(cluster, id, &asked).expect("an answer").slice(4..)
}

pub(crate) fn ask<A: ApiRequest>(cluster: &mut Cluster, id: NodeId, request: &A, version: i16) -> A::Response {
    decode::<A>(&frame(cluster, id, request, version), version)
}

pub(crate) fn topics(cluster: &mut Cluster, id: NodeId) -> Topics {
    let all = MetadataRequest::default().with_topics(None);
    protocol::read_response::<MetadataRequest, _>(&frame(cluster, id, &all, METADATA), METADATA, 1, metadata::topics)
        .expect("topics")
}

pub(crate) fn degraded_partitions(cluster: &mut Cluster, id: NodeId) -> Vec<Partition> {
    topics(cluster, id).degraded.to_vec()
}

/// Brokers that are a replica of a partition but missing from its ISR.
pub(crate) fn out_of_sync(partitions: &[Partition]) -> Vec<i32> {
    let missing = partitions
        .iter()
        .flat_map(|it| it.replicas.iter().filter(|id| !it.isr.contains(id)));
    let mut missing: Vec<i32> = missing.copied().collect();
    missing.sort_unstable();
    missing.dedup();
    missing
}

pub(crate) fn reassigned(cluster: &mut Cluster, id: NodeId) -> ListPartitionReassignmentsResponse {
    ask(
        cluster,
        id,
        &ListPartitionReassignmentsRequest::default().with_topics(None),
        0,
    )
}

/// `min.insync.replicas` of a topic, or the Kafka error code.
pub(crate) fn min_in_sync(cluster: &mut Cluster, id: NodeId, topic: &'static str) -> Result<String, i16> {
    let text = StrBytes::from_static_str;
    let resource = DescribeConfigsResource::default()
        .with_resource_type(2)
        .with_resource_name(text(topic));
    let resource = resource.with_configuration_keys(Some(vec![text("min.insync.replicas")]));
    let said = ask(
        cluster,
        id,
        &DescribeConfigsRequest::default().with_resources(vec![resource]),
        4,
    );
    match said.results[0].error_code {
        protocol::NO_ERROR => Ok(said.results[0].configs[0].value.clone().expect("a value").to_string()),
        error => Err(error),
    }
}

/// Gauges by bean name in lower case, independent of the exporter's format.
pub(crate) fn gauges(cluster: &Cluster, id: NodeId) -> BTreeMap<String, i64> {
    let lines = scrape(cluster, id).to_lowercase();
    let gauge = |line: &str| {
        let (name, value) = line.strip_prefix("kafka_controller_")?.rsplit_once(' ')?;
        let bean = match name.split_once("name=\"") {
            Some((_, bean)) => bean.split('"').next()?,
            None => name.strip_prefix("kafkacontroller_")?,
        };
        Some((bean.to_owned(), value.strip_suffix(".0")?.parse().ok()?))
    };
    lines.lines().filter_map(gauge).collect()
}

pub(crate) fn leader(cluster: &Cluster) -> NodeId {
    cluster.quorum.active_id().expect("a leader")
}

#[test]
fn metadata_returns_all_no_or_only_requested_topics() {
    for mut cluster in [five(&[]), migrated_metadata(&[]), on_kraft(&[])] {
        for id in 1..=5 {
            let said = topics(&mut cluster, id);
            assert_eq!(
                (said.topics, said.partitions, said.degraded.to_vec()),
                (4, 12, Vec::new()),
                "{id}"
            );
        }
        let named = |name: &'static str| {
            MetadataRequestTopic::default().with_name(Some(TopicName(StrBytes::from_static_str(name))))
        };
        for (asked, shown) in [(vec![], 0), (vec![named("orders")], 1)] {
            let request = MetadataRequest::default().with_topics(Some(asked));
            for version in MetadataRequest::SUPPORTED_VERSIONS.take_while(|version| *version <= METADATA) {
                assert_eq!(
                    ask(&mut cluster, 1, &request, version).topics.len(),
                    shown,
                    "v{version}"
                );
            }
        }
        assert_eq!(min_in_sync(&mut cluster, 3, "orders"), Ok("1".to_owned()));
        assert_eq!(min_in_sync(&mut cluster, 3, "payments"), Ok("2".to_owned()));
        assert_eq!(min_in_sync(&mut cluster, 3, "invoices"), Err(3));
    }
}

#[test]
fn restarting_broker_returns_no_topics() {
    let mut cluster = five(&[]);
    cluster.restart_broker(2, Mode::Zookeeper);
    assert_eq!(topics(&mut cluster, 2).topics, 0);
    cluster.advance(500);
    assert_eq!(topics(&mut cluster, 2).topics, 4);
}

#[test]
fn single_broker_has_healthy_partitions() {
    let mut alone = cluster(Version::V3_9, 1, 1, 1);
    assert_eq!(
        (topics(&mut alone, 1).partitions, degraded_partitions(&mut alone, 1)),
        (12, Vec::new())
    );
    assert_eq!(
        min_in_sync(&mut alone, 1, "payments"),
        Ok("1".to_owned()),
        "min.insync.replicas is limited by the number of brokers"
    );
}

#[test]
fn restarted_broker_leaves_and_rejoins_the_isr() {
    for (mut cluster, mode) in [
        (five(&[]), Mode::Zookeeper),
        (migrated_metadata(&[]), Mode::Migration),
        (on_kraft(&[]), Mode::Kraft),
    ] {
        let leaders = |cluster: &Cluster| {
            let partitions = cluster.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.filter(|partition| partition.leader == Some(2)).count()
        };
        assert_ne!(leaders(&cluster), 0);
        cluster.restart_broker(2, mode);
        cluster.advance(500);
        let behind = degraded_partitions(&mut cluster, 1);
        assert_eq!(out_of_sync(&behind), [2], "{mode:?}");
        assert!(
            behind
                .iter()
                .all(|it| it.isr.contains(&it.leader) && it.offline.is_empty()),
            "{behind:?}"
        );
        assert_eq!(leaders(&cluster), 0, "other brokers lead its partitions");
        cluster.advance(2_000);
        assert_eq!(degraded_partitions(&mut cluster, 1), [], "{mode:?}");
    }
}

#[test]
fn stopped_broker_leaves_the_isr_immediately_only_on_kraft() {
    for (mut cluster, missed_after) in [
        (five(&[]), 3_000),
        (migrated_metadata(&[]), 3_000),
        (on_kraft(&[]), 500),
    ] {
        cluster.stop(4);
        if missed_after > 500 {
            cluster.advance(missed_after - 500);
            assert_eq!(
                degraded_partitions(&mut cluster, 1),
                [],
                "the session has not expired yet"
            );
            cluster.advance(500);
        } else {
            cluster.advance(missed_after);
        }
        let error = degraded_partitions(&mut cluster, 1);
        assert_eq!(out_of_sync(&error), [4]);
        assert!(
            error
                .iter()
                .all(|it| *it.offline == [4] && it.leader != 4 && it.leader > 0),
            "{error:?}"
        );
        let counts = cluster
            .topics
            .iter()
            .flat_map(|topic| &topic.partitions)
            .map(|it| it.in_sync.len());
        assert_eq!(counts.min(), Some(2));
    }
}

#[test]
fn offline_partition_recovers_only_with_its_last_isr_member() {
    let mut cluster = on_kraft(&[]);
    for id in [1, 2, 3] {
        cluster.stop(id);
        cluster.advance(1_000);
    }
    let first = |cluster: &mut Cluster| {
        degraded_partitions(cluster, 4)
            .into_iter()
            .find(|it| &*it.topic == "audit" && it.index == 0)
            .expect("partition 0")
    };
    let dead = first(&mut cluster);
    assert_eq!(
        (dead.replicas, dead.leader, dead.error_code),
        (Replicas::from([1, 2, 3]), -1, 5)
    );
    assert_eq!(
        (dead.isr, dead.offline),
        (Replicas::from([3]), Replicas::from([1, 2, 3]))
    );
    assert_ne!(gauges(&cluster, leader(&cluster))["offlinepartitionscount"], 0);
    restart(&mut cluster, 1, Mode::Kraft);
    assert_eq!(first(&mut cluster).leader, -1, "broker 1 was not in the last ISR");
    restart(&mut cluster, 3, Mode::Kraft);
    let led = first(&mut cluster);
    assert_eq!(
        (led.leader, led.isr, led.offline),
        (3, Replicas::from([1, 3]), Replicas::from([2]))
    );
    assert_eq!(gauges(&cluster, leader(&cluster))["offlinepartitionscount"], 0);
}

#[test]
fn metadata_does_not_change_without_a_quorum() {
    let mut cluster = on_kraft(&[]);
    for id in [3001, 3002] {
        cluster.stop(id);
    }
    cluster.stop(2);
    cluster.advance(SETTLE_MS);
    assert_eq!(degraded_partitions(&mut cluster, 1), []);
    cluster.start_controllers();
    cluster.advance(SETTLE_MS);
    assert_eq!(out_of_sync(&degraded_partitions(&mut cluster, 1)), [2]);
}

#[test]
fn simulated_reassignment_matches_real_clusters() {
    let mut cluster = cluster(Version::V3_9, 3, 3, 1);
    cluster.begin_reassignment("orders", 1, &[1, 2]);
    cluster.end_reassignment("orders", 1);
    cluster.advance(SETTLE_MS);
    assert_eq!(
        degraded_partitions(&mut cluster, 1),
        [],
        "a replication factor of 2 is healthy"
    );
    cluster.begin_reassignment("orders", 1, &[2, 3]);
    cluster.advance(SETTLE_MS);
    let moving = reassigned(&mut cluster, 1);
    assert_eq!((moving.error_code, moving.topics.len()), (0, 1));
    let partition = &moving.topics[0].partitions[0];
    let ids = |ids: &[kafka_protocol::messages::BrokerId]| ids.iter().map(|id| id.0).collect::<Vec<_>>();
    assert_eq!(
        (moving.topics[0].name.as_str(), partition.partition_index),
        ("orders", 1)
    );
    assert_eq!(
        [
            &partition.replicas,
            &partition.adding_replicas,
            &partition.removing_replicas
        ]
        .map(|it| ids(it)),
        [vec![2, 3, 1], vec![3], vec![1]]
    );
    let shown = degraded_partitions(&mut cluster, 2);
    assert_eq!(
        (shown.len(), &shown[0].replicas, out_of_sync(&shown)),
        (1, &Replicas::from([2, 3, 1]), vec![3])
    );

    cluster.end_reassignment("orders", 1);
    cluster.advance(SETTLE_MS);
    assert_eq!(
        reassigned(&mut cluster, 1).topics,
        [] as [kafka_protocol::messages::list_partition_reassignments_response::OngoingTopicReassignment; 0]
    );
    assert_eq!(degraded_partitions(&mut cluster, 2), []);
}

#[test]
fn all_partitions_are_in_sync_in_every_migration_phase() {
    let mut cluster = cluster(Version::V3_9, 3, 3, 1);
    for phase in phases(&[1, 2, 3], &[3001, 3002, 3003]) {
        phase.enter(&mut cluster);
        for id in [1, 2, 3] {
            let said = topics(&mut cluster, id);
            assert_eq!(
                (said.topics, said.degraded.to_vec()),
                (4, Vec::new()),
                "{} by {id}",
                phase.id
            );
            assert!(reassigned(&mut cluster, id).topics.is_empty(), "{}", phase.id);
        }
    }
}

#[test]
fn only_isr_members_ever_lead_a_partition() {
    for seed in 0..200 {
        let mut cluster = [five, on_kraft][usize::from(seed % 2 == 0)](&[]);
        let mut random = fastrand::Rng::with_seed(seed);
        let mut was = Arc::clone(&cluster.topics);
        for _ in 0..30 {
            let id = random.i32(1..=5);
            let mode = cluster.brokers[&1].mode;
            match random.u8(0..5) {
                0 => cluster.stop(id),
                1 => cluster.restart_broker(id, mode),
                2 => cluster.begin_reassignment("orders", random.usize(0..3), &[id, id % 5 + 1]),
                3 => cluster.end_reassignment("orders", random.usize(0..3)),
                _ => {}
            }
            cluster.advance(random.u64(0..3_000));
            let now = Arc::clone(&cluster.topics);
            let pairs = was.iter().zip(now.iter());
            for (before, it) in pairs.flat_map(|(was, now)| was.partitions.iter().zip(&now.partitions)) {
                let story = format!("seed {seed}: {before:?} became {it:?}");
                assert!(
                    !it.in_sync.is_empty() && it.in_sync.iter().all(|id| it.replicas.contains(id)),
                    "{story}"
                );
                assert!(it.leader.is_none_or(|id| it.in_sync.contains(&id)), "{story}");
                assert!(it.epoch >= before.epoch, "{story}");
                assert!(it.epoch > before.epoch || it.leader == before.leader, "{story}");
            }
            was = now;
        }
        for id in 1..=5 {
            let mode = cluster.brokers[&id].mode;
            cluster.restart_broker(id, mode);
        }
        cluster.advance(SETTLE_MS);
        (0..3).for_each(|index| cluster.end_reassignment("orders", index));
        // Wait until the brokers have received the new metadata.
        cluster.advance(500);
        assert_eq!(degraded_partitions(&mut cluster, 1), [], "seed {seed}");
    }
}
