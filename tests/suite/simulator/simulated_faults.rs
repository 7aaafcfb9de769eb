//! Tests for simulated reassignments, metrics endpoints, and faults that no stage checks for.

use std::time::Duration;

use bytes::Bytes;
use kafka_protocol::messages::{
    ApiVersionsRequest, DescribeQuorumRequest, ListPartitionReassignmentsRequest,
    describe_quorum_response::PartitionData,
};
use kraft_check::kafka::protocol;
use kraft_check::probe::snapshot::NodeId;
use kraft_check::simulator::{Cluster, Fault, Mode, Rehearsal, SharedCluster, Version, serve_connection};
use support::recordings::decode;
use support::simulated::cluster;
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use crate::simulator::partitions::{
    SETTLE_MS, ask, degraded_partitions, five, gauges, leader, migrated_metadata, min_in_sync, on_kraft, out_of_sync,
    reassigned, restart, topics,
};

/// The error code, the number of topics and the response time in seconds. None means no response within two minutes.
async fn list_reassignments(cluster: &SharedCluster, id: NodeId) -> Option<(i16, usize, u64)> {
    let (mut ours, theirs) = duplex(64 * 1024);
    tokio::spawn(serve_connection(theirs, cluster.clone(), id));
    let request = ListPartitionReassignmentsRequest::default().with_topics(None);
    ours.write_all(&protocol::encode(&request, 0, 1, protocol::CLIENT_ID).expect("a request"))
        .await
        .expect("an open connection");
    let began = Instant::now();
    let length = timeout(Duration::from_mins(2), ours.read_u32())
        .await
        .ok()?
        .expect("an answer");
    let mut frame = vec![0; length as usize];
    ours.read_exact(&mut frame).await.expect("the complete response");
    let said = decode::<ListPartitionReassignmentsRequest>(&Bytes::from(frame), 0);
    Some((said.error_code, said.topics.len(), began.elapsed().as_secs()))
}

/// The responses of brokers 1 to 5 and controllers 3001 to 3003.
async fn list_reassignments_on_all_nodes(cluster: Cluster) -> [Option<(i16, usize, u64)>; 8] {
    let shared = SharedCluster::new(cluster);
    let mut all = [None; 8];
    for (id, said) in [1, 2, 3, 4, 5, 3001, 3002, 3003].into_iter().zip(&mut all) {
        *said = list_reassignments(&shared, id).await;
    }
    all
}

const MOVED: Option<(i16, usize, u64)> = Some((0, 1, 0));
const NOTHING: Option<(i16, usize, u64)> = Some((0, 0, 0));
const NOT_CONTROLLER: Option<(i16, usize, u64)> = Some((41, 0, 0));

#[tokio::test(start_paused = true)]
async fn simulated_nodes_list_reassignments_like_real_ones() {
    let moving = |mut cluster: Cluster| {
        cluster.begin_reassignment("orders", 0, &[1, 2, 3]);
        cluster
    };
    let with_controllers = || {
        let mut cluster = moving(five(&[]));
        cluster.start_controllers();
        cluster.advance(SETTLE_MS);
        cluster
    };
    let n = NOTHING;
    let other = NOT_CONTROLLER;
    // Only the ZooKeeper controller knows the reassignment. The KRaft controllers have no metadata yet.
    assert_eq!(
        list_reassignments_on_all_nodes(with_controllers()).await,
        [MOVED, other, other, other, other, n, n, n]
    );
    // Broker 2 has the migration flag on and forwards the request to a controller that doesn't respond.
    let mut some_flagged = with_controllers();
    restart(&mut some_flagged, 2, Mode::Migration);
    assert_eq!(
        list_reassignments_on_all_nodes(some_flagged).await,
        [MOVED, None, other, other, other, n, n, n]
    );
    // Now the ZooKeeper controller also has the migration flag on.
    let mut controller_flagged = with_controllers();
    controller_flagged.migration_delayed = true;
    controller_flagged.restart_brokers(Mode::Migration);
    controller_flagged.advance(SETTLE_MS);
    assert_eq!(
        list_reassignments_on_all_nodes(controller_flagged).await,
        [MOVED, MOVED, MOVED, MOVED, MOVED, n, n, n]
    );
    // After the metadata migration, every node knows the reassignment.
    assert_eq!(
        list_reassignments_on_all_nodes(moving(migrated_metadata(&[]))).await,
        [MOVED; 8]
    );
    let mut mixed = moving(migrated_metadata(&[]));
    restart(&mut mixed, 1, Mode::Kraft);
    assert_eq!(list_reassignments_on_all_nodes(mixed).await, [MOVED; 8]);
    assert_eq!(list_reassignments_on_all_nodes(moving(on_kraft(&[]))).await, [MOVED; 8]);
}

#[tokio::test(start_paused = true)]
async fn without_quorum_brokers_time_out_but_controllers_respond() {
    for (mut cluster, seconds) in [(migrated_metadata(&[]), 30), (on_kraft(&[]), 60)] {
        cluster.begin_reassignment("orders", 0, &[1, 2, 3]);
        cluster.advance(SETTLE_MS);
        cluster.stop(3001);
        cluster.stop(3002);
        let shared = SharedCluster::new(cluster);
        assert_eq!(list_reassignments(&shared, 1).await, Some((7, 0, seconds)));
        assert_eq!(list_reassignments(&shared, 3003).await, MOVED);
    }
}

#[tokio::test(start_paused = true)]
async fn reassignment_faults_cause_a_timeout_or_a_denial() {
    let faults = [
        (2, Fault::ReassignmentsSilent),
        (3002, Fault::ReassignmentsDenied),
        (4, Fault::Reassigning),
    ];
    let shared = SharedCluster::new(on_kraft(&faults));
    assert_eq!(list_reassignments(&shared, 2).await, None);
    assert_eq!(list_reassignments(&shared, 3002).await, Some((31, 0, 0)));
    assert_eq!(list_reassignments(&shared, 1).await, MOVED);
}

#[test]
fn reassigning_fault_never_completes_the_reassignment() {
    for mut cluster in [five(&[(4, Fault::Reassigning)]), on_kraft(&[(4, Fault::Reassigning)])] {
        cluster.advance(20 * SETTLE_MS);
        let said = reassigned(&mut cluster, 1);
        assert_eq!(
            (said.topics.len(), said.topics[0].partitions.len()),
            (1, 1),
            "one partition"
        );
        let moved = &said.topics[0].partitions[0];
        assert_eq!(moved.removing_replicas[0].0, 4);
        let shown = degraded_partitions(&mut cluster, 2);
        assert_eq!((shown.len(), shown[0].replicas.len()), (1, 4));
        assert_eq!(out_of_sync(&shown), [moved.adding_replicas[0].0]);
    }
    let mut two = cluster(Version::V3_9, 2, 1, 1);
    two.faults.add("1=reassigning".parse().expect("a fault"));
    two.advance(SETTLE_MS);
    let moved = &reassigned(&mut two, 1).topics[0].partitions[0];
    assert_eq!(
        (moved.adding_replicas.len(), moved.removing_replicas[0].0),
        (0, 1),
        "no other broker can take the replica"
    );
}

#[test]
fn under_replicated_broker_leads_no_partition() {
    for mut cluster in [
        five(&[(4, Fault::UnderReplicated)]),
        on_kraft(&[(4, Fault::UnderReplicated)]),
    ] {
        let behind = degraded_partitions(&mut cluster, 1);
        assert_eq!(out_of_sync(&behind), [4]);
        assert!(
            behind
                .iter()
                .all(|it| it.leader != 4 && it.leader > 0 && it.offline.is_empty()),
            "{behind:?}"
        );
        cluster.reset();
        cluster.advance(SETTLE_MS);
        assert!(
            degraded_partitions(&mut cluster, 1).iter().all(|it| it.leader > 0),
            "other brokers lead after a reset, too"
        );
    }
}

#[test]
fn offline_fault_leaves_partitions_without_a_leader() {
    for mut cluster in [five(&[(4, Fault::Offline)]), on_kraft(&[(4, Fault::Offline)])] {
        let lost = degraded_partitions(&mut cluster, 4);
        assert_ne!(lost, []);
        for partition in &lost {
            assert_eq!(
                (partition.leader, partition.error_code, partition.replicas[0]),
                (-1, 5, 4),
                "{partition:?}"
            );
            assert_eq!(partition.offline, partition.isr, "{partition:?}");
        }
        let controller = cluster.zookeeper_controller.unwrap_or_else(|| leader(&cluster));
        let counted = gauges(&cluster, controller)["offlinepartitionscount"];
        assert_eq!(counted, i64::try_from(lost.len()).expect("few"));
    }
}

#[test]
fn fenced_broker_appears_offline_only_on_kraft() {
    let fault = [(4, Fault::Fenced)];
    assert_eq!(
        degraded_partitions(&mut five(&fault), 1),
        [],
        "ZooKeeper has no fencing"
    );
    let mut cluster = on_kraft(&fault);
    let hidden = degraded_partitions(&mut cluster, 1);
    assert_eq!(out_of_sync(&hidden), [4]);
    assert!(hidden.iter().all(|it| *it.offline == [4]), "{hidden:?}");
    for id in [3001, 3002, 3003] {
        let page = gauges(&cluster, id);
        assert_eq!((page["activebrokercount"], page["fencedbrokercount"]), (4, 1), "{id}");
    }
    assert!(cluster.is_listening(4));
}

#[test]
fn hidden_topic_faults_omit_topics_from_metadata() {
    let mut cluster = on_kraft(&[(2, Fault::TopicsHidden), (3, Fault::SomeTopicsHidden)]);
    assert_eq!([1, 2, 3].map(|id| topics(&mut cluster, id).topics), [4, 0, 3]);
    assert_eq!(
        [1, 2, 3].map(|id| min_in_sync(&mut cluster, id, "audit").is_ok()),
        [true, false, false]
    );
    assert_eq!(min_in_sync(&mut cluster, 2, "audit"), Err(29));
    assert_eq!(gauges(&cluster, 3001)["globaltopiccount"], 4);
}

#[test]
fn only_controllers_with_metadata_report_topic_counts() {
    let counts = |cluster: &Cluster, id| {
        let page = gauges(cluster, id);
        ["globaltopiccount", "globalpartitioncount", "activecontrollercount"].map(|bean| page[bean])
    };
    let mut before = five(&[]);
    before.start_controllers();
    before.advance(SETTLE_MS);
    assert_eq!(
        [1, 2].map(|id| counts(&before, id)),
        [[4, 12, 1], [0; 3]],
        "before the migration, only the ZooKeeper controller reports topics"
    );
    assert_eq!(
        counts(&before, 3001)[..2],
        [0; 2],
        "KRaft controllers have no topics before the metadata migration"
    );
    let mut after = migrated_metadata(&[]);
    assert_eq!([1, 2].map(|id| counts(&after, id)), [[0; 3]; 2]);
    assert_eq!(
        [3001, 3002, 3003].map(|id| counts(&after, id)[..2] == [4, 12]),
        [true; 3]
    );
    assert_eq!(
        gauges(&after, 1)["zkmigrationstate"],
        4,
        "ZooKeeper brokers always report 4"
    );
    restart(&mut after, 1, Mode::Kraft);
    assert!(gauges(&after, 1).is_empty(), "KRaft brokers don't have this gauge");
    assert!(
        !gauges(&cluster(Version::V3_5, 1, 1, 1), 1).contains_key("zkmigrationstate"),
        "brokers report the gauge since 3.6"
    );
}

#[test]
fn faults_appear_in_controller_metrics() {
    let deleting = five(&[(4, Fault::TopicDeletion)]);
    let counted = |id| ["topicstodeletecount", "replicastodeletecount"].map(|bean| gauges(&deleting, id)[bean]);
    assert_eq!(
        [1, 4].map(counted),
        [[1; 2], [0; 2]],
        "only the controller reports the pending deletion"
    );

    let wrong = [
        (3001, Fault::WriteBehind),
        (3002, Fault::WriteBehind),
        (3003, Fault::WriteBehind),
    ];
    let mut cluster = migrated_metadata(&[&wrong[..], &[(3002, Fault::MetadataErrors)]].concat());
    assert_eq!(
        [3001, 3002, 3003].map(|id| gauges(&cluster, id)["metadataerrorcount"]),
        [0, 1, 0]
    );
    let lag = |cluster: &Cluster| [3001, 3002, 3003].map(|id| gauges(cluster, id)["zkwritebehindlag"]);
    let before: i64 = lag(&cluster).iter().sum();
    cluster.advance(2_000);
    let after = lag(&cluster);
    assert!(
        (2..=3).contains(&(after.iter().sum::<i64>() - before)),
        "two of three changes stay unwritten, with four changes"
    );
    assert_eq!(
        after.iter().filter(|lag| **lag > 0).count(),
        1,
        "only the leader reports the lag: {after:?}"
    );
}

fn quorum(cluster: &mut Cluster) -> PartitionData {
    let id = leader(cluster);
    ask(cluster, id, &DescribeQuorumRequest::default(), 1).topics[0].partitions[0].clone()
}

#[test]
fn epoch_moves_fault_changes_the_epoch_every_second() {
    let mut cluster = migrated_metadata(&[(3002, Fault::EpochMoves)]);
    let epoch = quorum(&mut cluster).leader_epoch;
    for _ in 0..3 {
        cluster.advance(1_000);
        let said = quorum(&mut cluster);
        assert_eq!(said.leader_id.0, 3002);
        assert!(
            said.current_voters.iter().all(|voter| voter.last_fetch_timestamp > 0),
            "every voter fetches"
        );
    }
    assert_eq!(quorum(&mut cluster).leader_epoch, epoch + 3);
}

#[test]
fn not_fetching_fault_freezes_the_last_fetch_time() {
    let mut cluster = migrated_metadata(&[]);
    let id = [3001, 3002]
        .into_iter()
        .find(|id| *id != leader(&cluster))
        .expect("a standby");
    cluster
        .faults
        .add(format!("{id}=not-fetching").parse().expect("a fault"));
    let fetched = |cluster: &mut Cluster| {
        let said = quorum(cluster);
        said.current_voters
            .iter()
            .find(|it| it.replica_id.0 == id)
            .expect("a voter")
            .last_fetch_timestamp
    };
    let before = fetched(&mut cluster);
    cluster.advance(3_000);
    assert_eq!(fetched(&mut cluster), before);
}

#[test]
fn other_release_fault_changes_the_supported_versions() {
    let mut mixed = on_kraft(&[(2, Fault::OtherRelease), (3002, Fault::OtherRelease)]);
    let fetch = |cluster: &mut Cluster, id| {
        let said = ask(cluster, id, &ApiVersionsRequest::default(), 3);
        let highest = said.api_keys.iter().find(|it| it.api_key == 1).map(|it| it.max_version);
        let feature = |levels: Option<i16>| levels.expect("a feature");
        let supported = said
            .supported_features
            .iter()
            .find(|it| it.name.as_str() == "metadata.version");
        let finalized = said.finalized_features.first().map(|it| it.max_version_level);
        (highest, feature(supported.map(|it| it.max_version)), feature(finalized))
    };
    let new = (Some(17), 21, 20);
    let old = (Some(16), 20, 20);
    assert_eq!([1, 2, 3001, 3002].map(|id| fetch(&mut mixed, id)), [new, old, new, old]);
}

async fn http_get(url: &str) -> String {
    let (address, path) = url.trim_start_matches("http://").split_once('/').expect("a path");
    let mut stream = TcpStream::connect(address).await.expect("it listens");
    stream
        .write_all(format!("GET /{path} HTTP/1.1\r\nHost: x\r\n\r\n").as_bytes())
        .await
        .expect("a request");
    let mut text = String::new();
    stream.read_to_string(&mut text).await.expect("text");
    text
}

#[tokio::test]
async fn rehearsal_serves_broker_metrics() {
    let mut rehearsal = Rehearsal::start(Version::V3_9, 3, 1, &[]).await.expect("ports");
    let page_of = |id: i32| rehearsal.broker_metrics_url().replace("{id}", &id.to_string());
    let second = page_of(2);
    for id in [1, 2, 3] {
        let page = http_get(&page_of(id)).await;
        assert!(
            page.starts_with("HTTP/1.1 200 OK\r\n") && page.to_lowercase().contains("topicstodelete"),
            "{page}"
        );
        assert_eq!(
            page.matches(" 12.0\n").count(),
            usize::from(id == 1),
            "only the controller reports partitions: {page}"
        );
    }
    rehearsal.act(|cluster| cluster.stop(2)).await.expect("ports");
    assert_eq!(http_get(&second).await, "", "a stopped broker has no metrics endpoint");
}
